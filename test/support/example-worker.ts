/** Starts the workers in examples/ as a user would, and detects missing language toolchains. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { join } from "node:path";

const EXAMPLES = join(import.meta.dirname, "..", "..", "examples");
/** Compiles the Go worker offline, without downloading modules or a toolchain. */
const OFFLINE_GO = { GOFLAGS: "-mod=mod", GOPROXY: "off", GOTOOLCHAIN: "local" };

export interface Language {
  readonly name: string;
  readonly needs: readonly string[];
  /** Builds the worker in `directory` if necessary, and returns the command that starts it. */
  command(directory: string): readonly string[];
}

export const LANGUAGES: readonly Language[] = [
  { name: "shell", needs: ["bash", "curl"], command: () => ["bash", join(EXAMPLES, "shell", "worker.sh")] },
  { name: "python", needs: ["python3"], command: startPython },
  { name: "go", needs: ["go"], command: compileGo },
  { name: "typescript", needs: [], command: () => [process.execPath, join(EXAMPLES, "typescript", "worker.ts")] },
];

/** As after `pip install ./clients/python`. */
function startPython(): readonly string[] {
  const client = join(EXAMPLES, "..", "clients", "python", "src");
  return ["env", `PYTHONPATH=${client}`, "python3", join(EXAMPLES, "python", "worker.py")];
}

function compileGo(directory: string): readonly string[] {
  const binary = join(directory, "worker");
  const env = { ...process.env, ...OFFLINE_GO };
  const built = spawnSync("go", ["build", "-o", binary, "."], { cwd: join(EXAMPLES, "go"), env, encoding: "utf8" });
  if (built.status !== 0) throw new Error(`go build: ${built.stderr}`);
  return [binary];
}

/** Returns the first program that is not installed, or null if all are. */
export function missingProgram(programs: readonly string[]): string | null {
  const isMissing = (program: string): boolean =>
    spawnSync("/bin/sh", ["-c", 'command -v "$0"', program], { stdio: "ignore" }).status !== 0;
  return programs.find(isMissing) ?? null;
}

const children = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

export class ExampleWorker {
  readonly name: string;
  readonly exited: Promise<number | null>;
  readonly #child: ChildProcess;
  #output = "";

  constructor(name: string, command: readonly string[], env: Readonly<Record<string, string>>) {
    this.name = name;
    const [program = "", ...args] = command;
    this.#child = spawn(program, args, { env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "pipe"] });
    children.add(this.#child);
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.setEncoding("utf8").on("data", (text: string) => (this.#output += text));
    }
    this.exited = new Promise((resolve) => {
      this.#child.once("close", (status) => {
        children.delete(this.#child);
        resolve(status);
      });
    });
  }

  /** The combined standard output and standard error so far. */
  get output(): string {
    return this.#output;
  }

  /** SIGTERM, as from the kubelet; resolves with its exit status. */
  terminate(): Promise<number | null> {
    this.#child.kill("SIGTERM");
    return this.exited;
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  async stop(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.exited;
  }
}
