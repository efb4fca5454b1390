/** The commands that applications and operators send to a sidecar's API. */
import { TenureError } from "../../../src/base/errors.ts";
import type { FencingToken } from "../../../src/base/types.ts";
import { UNPROMOTED } from "../../../src/ports/rights.ts";
import type { Application } from "./application.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import type { Machine } from "../engine/machine.ts";
import type { Environment } from "../engine/environment.ts";
import { isChecked, Violation } from "../invariants/violation.ts";

const EXPECTED: ReadonlySet<string> = new Set(["not_holder", "unknown_target"]);

export class Requests {
  readonly #machine: Machine;
  readonly #env: Environment;
  #isIneligible = false;

  constructor(machine: Machine, env: Environment) {
    this.#machine = machine;
    this.#env = env;
  }

  /** Whether the sidecar has confirmed that it is ineligible. */
  get isIneligible(): boolean {
    return this.#isIneligible;
  }

  nodeStarted(): void {
    this.#isIneligible = false;
  }

  /**
   * `POST /resign`: the application has stopped. Occasionally it sends a stale request for an earlier tenure instead.
   * During the fault phase, it may report a failure, even in a drain.
   */
  resign(to: string | null): void {
    const { application } = this.#machine;
    if (application.ended) return;
    this.#send(({ application: api }) => {
      const { prng, swarm, counters, isFaultPhase } = this.#env;
      const { token, previousToken } = application;
      const isLate = previousToken !== null && prng.happens(0.1);
      if (application.name !== null && token === null) return Promise.resolve();
      if (!isLate) application.stop();
      const isNamed = application.name !== null || prng.happens(0.5);
      const hasFailed = isFaultPhase && prng.happens(swarm.failedResignation);
      if (hasFailed) counters.failureReported += 1;
      return api.resign(to, isLate ? previousToken : isNamed ? token : null, false, hasFailed);
    });
  }

  /** `POST /resign?expiring=true`. */
  resignExpiring(process: Application, token: FencingToken): void {
    process.stop();
    process.workToken = null;
    this.#send(({ application: api }) => api.resign(null, token, true));
  }

  /** `POST /resign?failed=true`, as a client library sends it when the leader's function throws. */
  resignFailed(process: Application, token: FencingToken): void {
    process.stop();
    process.workToken = null;
    this.#send(({ application: api }) => api.resign(null, token, false, true));
  }

  /** `POST /fail`: the application keeps working, and sends its latest token however old that is. */
  fail(): void {
    const { token } = this.#machine.application;
    if (token === null) return;
    this.#send(async ({ application: api }) => {
      api.fail(token);
      this.#env.counters.leaderFailedAtWork += 1;
    });
  }

  /** `POST /locks/NAME/fail`, likewise. */
  failLock(name: string, token: FencingToken): void {
    this.#send(async ({ locks }) => {
      locks.fail(name, token);
      this.#env.counters.holderFailedAtWork += 1;
    });
  }

  /** `POST /transfer`: an operator moves the lock, and the application drains. */
  transfer(to: string | null): void {
    this.#send((sidecar) => {
      sidecar.operatorRequests += 1;
      return sidecar.application.transfer(to).finally(() => (sidecar.operatorRequests -= 1));
    });
  }

  /** `PUT /eligibility`. */
  setEligible(eligible: boolean): void {
    this.#changeRights(({ application }) => application.setEligible(eligible));
  }

  /** A change of the label tenure/promoted. */
  setPromoted(isPromoted: boolean): void {
    this.#changeRights(({ application }) => application.setExcludedBy(isPromoted ? null : UNPROMOTED));
  }

  #changeRights(change: (sidecar: NodeProcess) => Promise<void>): void {
    this.#send(async (sidecar) => {
      this.#isIneligible = false;
      await change(sidecar);
      if (sidecar === this.#machine.sidecar) this.#isIneligible = !sidecar.application.eligible();
    });
  }

  #send(command: (sidecar: NodeProcess) => Promise<void>): void {
    const { sidecar } = this.#machine;
    if (sidecar === null) return;
    this.#machine.whenAwake(sidecar, () => {
      command(sidecar).catch((error: unknown) => this.#onError(sidecar, error));
    });
  }

  #onError(sidecar: NodeProcess, error: unknown): void {
    if (sidecar !== this.#machine.sidecar || (error instanceof TenureError && EXPECTED.has(error.code))) return;
    const { position } = this.#machine;
    if (isChecked("refusal"))
      this.#env.fail(new Violation("refusal", `n${position}: ${String(error)}`, { cause: error }));
  }
}
