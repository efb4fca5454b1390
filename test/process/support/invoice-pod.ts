/** A pod whose scheduler starts the job in examples/python/invoices.py; see invoices_pod.py. */
import { type ChildProcess, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

const ROOT = join(import.meta.dirname, "..", "..", "..");
const MODULES = [join(ROOT, "examples", "python"), join(ROOT, "clients", "python", "src")].join(":");

const EXAMPLE = readFileSync(join(ROOT, "examples", "python", "invoices.py"), "utf8");
/** The tables that the example uses. */
export const SCHEMA = /^SCHEMA = """(.*?)"""$/msu.exec(EXAMPLE)?.[1] ?? "";

const children = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

export class InvoicePod {
  /** The invoice that the pod is about to write, as a customer and a month. */
  pendingInvoice: string | null = null;
  /** The number of job runs that have finished or failed. */
  ended = 0;
  output = "";
  readonly #child: ChildProcess;

  constructor(python: string, env: Readonly<Record<string, string>>) {
    const program = join(import.meta.dirname, "invoices_pod.py");
    const child = spawn(python, [program], { env: { ...process.env, PYTHONPATH: MODULES, ...env }, stdio: "pipe" });
    this.#child = child;
    children.add(child);
    child.once("close", () => children.delete(child));
    child.stdin.on("error", () => undefined);
    child.stderr.setEncoding("utf8").on("data", (text: string) => (this.output += text));
    createInterface({ input: child.stdout }).on("line", (line) => {
      this.output += `${line}\n`;
      if (/^(?:over|failed)\b/u.test(line)) this.ended += 1;
      else this.pendingInvoice = line;
    });
  }

  /** Lets the pod write the pending invoice. */
  proceed(): void {
    this.pendingInvoice = null;
    this.#child.stdin?.write("\n");
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }
}
