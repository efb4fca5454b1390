/** How to build and start the driver of each client library. */
import { execFileSync } from "node:child_process";
import { globSync } from "node:fs";
import { delimiter, join } from "node:path";

export interface Language {
  readonly name: string;
  /** The tests are skipped if one of these programs is missing. */
  readonly needs: readonly string[];
  /** How early the client may consider a deadline to have passed, if it cannot read the sidecar's clock. */
  readonly earlyMs?: number;
  /** Whether the language has no way to cancel a call that is waiting. */
  readonly lacksCancellation?: boolean;
  /**
   * Builds the driver in this directory if necessary, and returns its command line.
   *
   * @param root the source tree that contains the client and its driver; by default, this repository
   */
  command(directory: string, root?: string): readonly string[];
}

const ROOT = join(import.meta.dirname, "..", "..");

const driverPath = (file: string, root = ROOT): string => join(root, "test", "clients", "drivers", file);

export const LANGUAGES: readonly Language[] = [
  { name: "typescript", needs: [], command: (_, root) => [process.execPath, driverPath("driver.ts", root)] },
  // Go counts from the time of the request, so a long poll without `waitedMs` makes its deadline early.
  { name: "go", needs: ["go"], earlyMs: 700, command: compileGo },
  {
    name: "python",
    needs: ["python3"],
    lacksCancellation: true,
    command: (_, root) => ["python3", driverPath("driver.py", root)],
  },
  { name: "java", needs: ["javac"], command: (directory, root) => compileJava(directory, "Driver", "", root) },
  { name: "python asyncio", needs: ["python3"], command: (_, root) => ["python3", driverPath("aio_driver.py", root)] },
];

function compileGo(directory: string, root = ROOT): readonly string[] {
  const driver = join(directory, "driver");
  execFileSync("go", ["build", "-o", driver, "./internal/driver"], { cwd: join(root, "clients", "go") });
  return [driver];
}

/**
 * Compiles a program in `drivers` together with the client, and returns its command line.
 *
 * @param shedLock the class path of ShedLock; if it is given, the ShedLock provider is compiled too
 */
export function compileJava(directory: string, program = "Driver", shedLock = "", root = ROOT): readonly string[] {
  const modules = join(root, "clients", "java", shedLock === "" ? "client" : "*");
  const sources = globSync(join(modules, "src", "main", "java", "**", "*.java"));
  const classes = [directory, shedLock].join(delimiter);
  // The compiler and each driver run for only a few seconds, so these options minimize the startup time.
  const jvm = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];
  const options = ["--release", "17", "-XDstringConcat=inline", "-d", directory, "-cp", classes];
  const files = [driverPath(`${program}.java`, root), ...sources];
  execFileSync("javac", [...jvm.map((option) => `-J${option}`), ...options, ...files]);
  return ["java", ...jvm, "-cp", classes, program];
}
