/** A pod of a simulated workload: a whole sidecar, an application with a scripted behavior, and the kubelet's part. */
import { TenureError } from "../../../src/base/errors.ts";
import type { FencingToken } from "../../../src/base/types.ts";
import type { NodeApplication } from "../../../src/node/services/application.ts";
import type { ProgramExit } from "../../../src/ports/program.ts";
import type { StoredVerdicts } from "../../../src/ports/rollout.ts";
import { nameOf, type NodeWorld, type PodOptions } from "../node-world.ts";
import { DEFAULT_TIMING } from "../scenario.ts";

export const TRIAL_MS = 5_000;
export const START_TIMEOUT_MS = 15_000;
const POLL_MS = 250;
const START_MS = 500;
const RESTART_MS = 3_000;
/** The kubelet's delays before the successive restarts of a container, with a second for its start. */
const BACKOFF_MS = [1_000, 11_000, 21_000, 41_000, 81_000];

export interface Template {
  readonly revision: string;
  /** What the application does as the leader. `crashesLater` does so just after its proof. */
  readonly behavior: "works" | "crashes" | "crashesLater" | "resigns" | "hangs" | "neverRequests";
  /** Default: "tenure-run", the only kind that can hang. A poller sends no client ID. */
  readonly kind?: "tenure-run" | "library" | "poller";
  /** How much longer than a second a poller takes to start again. */
  readonly startUpMs?: number;
  /** Whether the application keeps working until the drain has timed out. */
  readonly ignoresDrain?: boolean;
  readonly options?: PodOptions;
}

export class RolloutPod {
  readonly slot: number;
  readonly name: string;
  readonly workload: string;
  readonly template: Template;
  /** Overrides the template's behavior, as the repair of a dependency would. */
  behavior: Template["behavior"];
  isTerminating = false;
  /** The number of times that the application has started work. */
  starts = 0;
  readonly #world: NodeWorld;
  #stored: StoredVerdicts | null = null;
  #connection: { readonly api: NodeApplication; readonly close: () => void } | null = null;
  #run: { readonly token: FencingToken; readonly sinceMs: number } | null = null;
  #downUntilMs = 0;
  #processes = 0;

  constructor(world: NodeWorld, slot: number, workload: string, template: Template) {
    this.#world = world;
    this.slot = slot;
    this.name = nameOf(slot);
    this.workload = workload;
    this.template = template;
    this.behavior = template.behavior;
  }

  get api(): NodeApplication | null {
    return this.#world.machine(this.slot).sidecar?.application ?? null;
  }

  get isReady(): boolean {
    const { api } = this;
    return !this.isTerminating && api !== null && (api.ready() || api.recovering()) && api.objection() === null;
  }

  get isServing(): boolean {
    return this.#run !== null && this.behavior !== "hangs" && this.#world.clock.nowMs - this.#run.sinceMs >= START_MS;
  }

  async start(): Promise<void> {
    const save = (stored: StoredVerdicts): Promise<void> => Promise.resolve(void (this.#stored = stored));
    await this.#world.add(this.slot, {
      timing: DEFAULT_TIMING,
      applicationTimeoutMs: 10_000,
      drainTimeoutMs: 10_000,
      podRevision: this.template.revision,
      podWorkload: this.workload,
      verifyRollouts: true,
      trialDurationMs: TRIAL_MS,
      verdictStore: { load: () => Promise.resolve(this.#stored), save },
      ...this.template.options,
    });
    this.#poll();
  }

  /** As with a native sidecar, the application stops first. It may have no handler for SIGTERM. */
  terminate(isGraceful = true): void {
    if (this.isTerminating) return;
    this.isTerminating = true;
    if (isGraceful || this.#isSupervised) this.#resign({ status: 0, cause: "stop" });
    this.#exit(Infinity);
    const machine = this.#world.machine(this.slot);
    const remove = (): void => {
      machine.deletePod();
      machine.present = false;
    };
    this.#world.after(isGraceful ? 500 : 3_000, () => {
      if (machine.running) void this.#world.leave(this.slot, 1_000).then(() => this.#world.after(0, remove));
      else remove();
    });
  }

  /** Kills the sidecar, which the kubelet restarts. */
  restartSidecar(downMs = 1_000): void {
    const machine = this.#world.machine(this.slot);
    if (this.isTerminating) return;
    machine.crash();
    this.#world.after(downMs, () => this.isTerminating || machine.start());
  }

  get #isSupervised(): boolean {
    return (this.template.kind ?? "tenure-run") === "tenure-run";
  }

  #poll(): void {
    if (this.isTerminating) return;
    this.#world.after(POLL_MS, () => this.#poll());
    const { api } = this;
    const { nowMs } = this.#world.clock;
    if (this.#connection?.api !== api) this.#exit(this.#downUntilMs);
    if (api === null || this.behavior === "neverRequests" || nowMs < this.#downUntilMs) return;
    const client = this.template.kind === "poller" ? null : `process-${this.#processes}`;
    this.#connection ??= { api, close: client === null ? () => undefined : api.trackConnection(client) };
    const { token, reason } = api.leader(client);
    if (reason === "draining" && this.template.ignoresDrain === true) return;
    if (token !== this.#run?.token) this.#resign({ status: 0, cause: "stop" });
    if (token === null) return;
    if (this.#run === null) this.starts += 1;
    this.#run ??= { token, sinceMs: nowMs };
    this.#work(api, token, nowMs - this.#run.sinceMs);
  }

  #work(api: NodeApplication, token: FencingToken, forMs: number): void {
    const { behavior } = this;
    const state = this.isServing ? "ready" : "starting";
    if (this.#isSupervised) api.reportProgram({ token, state, exit: null, startTimeoutMs: START_TIMEOUT_MS });
    if (behavior === "works" || behavior === "hangs") return;
    if (forMs < (behavior === "crashesLater" ? TRIAL_MS + 3_000 : POLL_MS)) return;
    if (behavior === "resigns") return this.#resign({ status: 0, cause: "self" });
    if (this.#isSupervised) this.#resign({ status: 2, cause: "self" });
    const { kind, startUpMs = 0 } = this.template;
    const downMs = kind === "poller" ? (BACKOFF_MS[this.starts - 1] ?? Infinity) + startUpMs : RESTART_MS;
    this.#exit(this.#world.clock.nowMs + downMs);
  }

  #resign(exit: ProgramExit): void {
    const [token, api] = [this.#run?.token, this.#connection?.api];
    this.#run = null;
    if (token === undefined || api === undefined || api !== this.api) return;
    if (this.#isSupervised) api.reportProgram({ token, state: "exited", exit });
    api.resign(null, token).catch((error: unknown) => {
      if (!(error instanceof TenureError)) throw error;
    });
  }

  #exit(untilMs: number): void {
    if (this.#connection?.api === this.api) this.#connection.close();
    this.#connection = null;
    this.#run = null;
    this.#downUntilMs = untilMs;
    this.#processes += 1;
  }
}
