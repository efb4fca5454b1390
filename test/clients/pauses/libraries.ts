/** The worker of each client library, with the checks that it offers and the pauses that it can suffer. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { compileProgram } from "../java.ts";
import { driverPath, type Language } from "../languages.ts";

export type Cause =
  | "a frozen process"
  | "a blocked event loop"
  | "a loop that never yields"
  | "a held interpreter lock"
  | "busy threads";

export interface Library extends Language {
  /** The first check is the one that a plain loop uses. */
  readonly checks: readonly [string, ...string[]];
  /** The instant from which the worker counts the offset of a pause. */
  readonly reference: "stop time" | "deadline";
  /** Whether a leader announces continuous renewal by default. */
  readonly isContinuous?: true;
  /** The causes that prevent every renewal. */
  readonly stoppedBy: readonly Cause[];
  /** The causes during which the library must keep renewing. */
  readonly hinderedBy: readonly Cause[];
}

const pathOf = (file: string): string => join(import.meta.dirname, file);
const PYTHON = { needs: ["python3"], checks: ["lost", "wait", "step"], reference: "stop time" } as const;

export const LIBRARIES: readonly Library[] = [
  {
    name: "go",
    needs: ["go"],
    command(directory) {
      execFileSync("go", ["build", "-o", join(directory, "worker"), "."], { cwd: pathOf("go") });
      return [join(directory, "worker")];
    },
    checks: ["Err", "step"],
    reference: "deadline",
    isContinuous: true,
    stoppedBy: ["a frozen process"],
    hinderedBy: ["busy threads"],
  },
  {
    name: "java",
    needs: ["javac"],
    command: () => compileProgram(driverPath("PausedWorker.java")),
    checks: ["isLost", "remaining", "step"],
    reference: "stop time",
    isContinuous: true,
    stoppedBy: ["a frozen process"],
    // The kernel schedules Java's threads, so busy ones would starve the other tests as much as the library.
    hinderedBy: [],
  },
  {
    ...PYTHON,
    name: "python",
    command: () => ["python3", pathOf("worker.py")],
    stoppedBy: ["a frozen process", "a held interpreter lock"],
    hinderedBy: ["busy threads"],
  },
  {
    ...PYTHON,
    name: "python asyncio",
    command: () => ["python3", pathOf("worker.py"), "asyncio"],
    stoppedBy: ["a frozen process", "a held interpreter lock"],
    hinderedBy: ["a blocked event loop"],
  },
  {
    name: "typescript",
    needs: [],
    command: () => [process.execPath, pathOf("worker.ts")],
    checks: ["lost", "wait", "step"],
    reference: "deadline",
    stoppedBy: ["a frozen process", "a blocked event loop"],
    hinderedBy: ["a loop that never yields"],
  },
];
