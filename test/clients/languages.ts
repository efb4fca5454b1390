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
  /** Builds the driver in this directory if necessary, and returns its command line. */
  command(directory: string): readonly string[];
}

const CLIENTS = join(import.meta.dirname, "..", "..", "clients");
const DRIVERS = join(import.meta.dirname, "drivers");

export const LANGUAGES: readonly Language[] = [
  { name: "typescript", needs: [], command: () => [process.execPath, join(DRIVERS, "driver.ts")] },
  // Go counts from the time of the request, so its deadline is early by the duration of a long poll.
  { name: "go", needs: ["go"], earlyMs: 700, command: compileGo },
  {
    name: "python",
    needs: ["python3"],
    lacksCancellation: true,
    command: () => ["python3", join(DRIVERS, "driver.py")],
  },
  { name: "java", needs: ["javac"], command: (directory) => compileJava(directory) },
  { name: "python asyncio", needs: ["python3"], command: () => ["python3", join(DRIVERS, "aio_driver.py")] },
];

function compileGo(directory: string): readonly string[] {
  const driver = join(directory, "driver");
  execFileSync("go", ["build", "-o", driver, "./internal/driver"], { cwd: join(CLIENTS, "go") });
  return [driver];
}

/**
 * Compiles a program in `drivers` together with the client, and returns its command line.
 *
 * @param shedLock the class path of ShedLock; if it is given, the ShedLock provider is compiled too
 */
export function compileJava(directory: string, program = "Driver", shedLock = ""): readonly string[] {
  const modules = join(CLIENTS, "java", shedLock === "" ? "client" : "*");
  const sources = globSync(join(modules, "src", "main", "java", "**", "*.java"));
  const classes = [directory, shedLock].join(delimiter);
  // Each driver runs for only a few seconds, so these options and those of the JVM minimize the startup time.
  const options = ["--release", "17", "-XDstringConcat=inline", "-d", directory, "-cp", classes];
  execFileSync("javac", [...options, join(DRIVERS, `${program}.java`), ...sources]);
  return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, program];
}
