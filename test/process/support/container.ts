/** A container for one program: a PID namespace with either the program or tenure-run as its first process. */
import { execFile, spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFailed, onTestFinished } from "vitest";
import type { Sidecar } from "../../support/sidecar.ts";
import { Singleton } from "../../support/singletons.ts";
import { waitFor } from "../../support/timeout.ts";
import { startTenureRun, urlOf } from "./tenure-run.ts";

export const UNSHARE = ["unshare", "--pid", "--ipc", "--fork", "--kill-child", "--mount-proc"];

export const hasNamespaces = spawnSync("unshare", [...UNSHARE.slice(1), "true"]).status === 0;

/** The fields of a container in a pod spec. Commands run in the container's directory. */
export interface Spec {
  readonly command: readonly string[];
  /** The image's STOPSIGNAL, which is also passed to tenure-run. */
  readonly stopSignal?: NodeJS.Signals;
  readonly postStart?: readonly string[];
  readonly preStop?: readonly string[];
  /** Further options of tenure-run. */
  readonly options?: readonly string[];
}

/** Without tenure, or with tenure-run and one of the two planned stops. */
export type Setting =
  | { readonly kind: "plain" }
  | { readonly kind: "deletion" | "handover"; readonly sidecar: Sidecar };

export class Container {
  readonly directory: string;
  readonly isPlain: boolean;
  readonly #setting: Setting;
  #running: { readonly spec: Spec; readonly process: Singleton } | null = null;

  constructor(setting: Setting, parent: string) {
    this.#setting = setting;
    this.isPlain = setting.kind === "plain";
    this.directory = mkdtempSync(join(parent, `${setting.kind}-`));
    chmodSync(this.directory, 0o777);
  }

  get #current(): { readonly spec: Spec; readonly process: Singleton } {
    if (this.#running === null) throw new Error("the container has not been started");
    return this.#running;
  }

  get output(): string {
    return this.#current.process.output;
  }

  get exited(): Promise<number | null> {
    return this.#current.process.exited;
  }

  async start(spec: Spec): Promise<void> {
    const within = [...UNSHARE, `--wd=${this.directory}`];
    if (this.#setting.kind === "plain") {
      const plain = new Singleton([...within, ...spec.command], "");
      onTestFinished(() => plain.kill("SIGKILL"));
      onTestFailed(() => console.error(plain.output));
      this.#running = { spec, process: plain };
      if (spec.postStart !== undefined) await this.exec(...spec.postStart);
      return;
    }
    const hooks = Object.entries({ "post-start": spec.postStart, "pre-stop": spec.preStop });
    const options = [
      ...(spec.stopSignal === undefined ? [] : [`--stop-signal=${spec.stopSignal}`]),
      ...hooks.flatMap(([name, command]) =>
        command ? [`--${name}-hook=${JSON.stringify({ exec: { command } })}`] : [],
      ),
      ...(spec.options ?? []),
    ];
    const { sidecar } = this.#setting;
    await sidecar.request("PUT", "/eligibility", { body: { eligible: true } });
    const args = ["--then=exit", ...options, "--", ...spec.command];
    this.#running = { spec, process: startTenureRun(urlOf(sidecar), args, { TENURE_POD_IP: "127.0.0.1" }, within) };
  }

  /** Begins a planned stop. In a plain container, it does what the kubelet does. */
  async stop(): Promise<void> {
    const { preStop, stopSignal = "SIGTERM" } = this.#current.spec;
    if (this.#setting.kind === "handover") {
      // The request completes only after the drain.
      this.#setting.sidecar.request("PUT", "/eligibility", { body: { eligible: false } }).catch(() => null);
      return;
    }
    if (this.isPlain && preStop !== undefined) await this.exec(...preStop);
    process.kill(await this.#init(), stopSignal);
  }

  /** Ends every process at once, as the loss of a node does. */
  async crash(): Promise<void> {
    process.kill(await this.#init(), "SIGKILL");
    await this.exited;
  }

  /** Runs a command like `kubectl exec`, and returns its output. */
  async exec(...command: readonly string[]): Promise<string> {
    const enter = [`--target=${await this.#init()}`, "--pid", "--mount", `--wd=${this.directory}`];
    return (await promisify(execFile)("nsenter", [...enter, ...command])).stdout;
  }

  write(file: string, content: string | Uint8Array = ""): void {
    writeFileSync(join(this.directory, file), content);
  }

  lines(file: string): readonly string[] {
    const path = join(this.directory, file);
    return existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];
  }

  async untilLine(file: string, line: string): Promise<void> {
    await waitFor(() => expect(this.lines(file)).toContain(line));
  }

  async untilOutput(text: string): Promise<void> {
    await waitFor(() => expect(this.output).toContain(text));
  }

  /** Returns the ID of the first process outside the namespace. */
  #init(): Promise<number> {
    return waitFor(() => {
      const pid = Number(spawnSync("pgrep", ["-P", String(this.#current.process.pid)]).stdout.toString());
      expect(pid).toBeGreaterThan(0);
      return pid;
    });
  }
}
