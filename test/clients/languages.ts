/** How to build and start the driver of each client library. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { compileLibrary, compileProgram } from "./java.ts";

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

export const driverPath = (file: string, root = ROOT): string => join(root, "test", "clients", "drivers", file);

export const LANGUAGES: readonly Language[] = [
  { name: "typescript", needs: [], command: (_, root) => [process.execPath, driverPath("driver.ts", root)] },
  // Go counts from the time of the request, so a long poll without `waitedMs` makes its deadline early.
  { name: "go", needs: ["go"], earlyMs: 700, command: compileGo },
  {
    name: "python",
    needs: ["python3"],
    lacksCancellation: true,
    command: (_, root) => pythonCommand(driverPath("driver.py", root)),
  },
  {
    name: "java",
    needs: ["javac"],
    command: (_, root) => compileProgram(driverPath("Driver.java", root), compileLibrary({ root })),
  },
  {
    name: "python asyncio",
    needs: ["python3"],
    command: (_, root) => pythonCommand(driverPath("aio_driver.py", root)),
  },
];

function compileGo(directory: string, root = ROOT): readonly string[] {
  const driver = join(directory, "driver");
  execFileSync("go", ["build", "-o", driver, "./internal/driver"], { cwd: join(root, "clients", "go") });
  return [driver];
}

/**
 * The tests start hundreds of drivers. `python3` may be a slow wrapper script, so the command names the interpreter
 * itself. -S omits the installed packages, and -E caches bytecode even if the environment disables that.
 */
function pythonCommand(script: string): readonly string[] {
  const interpreter = execFileSync("python3", ["-c", "import sys; print(sys.executable)"], { encoding: "utf8" });
  return [interpreter.trim(), "-E", "-S", script];
}
