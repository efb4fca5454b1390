/**
 * One sidecar process's connection to the group lease. A request may be delayed, be lost, or take effect after it has
 * timed out, and the API server may be unreachable from one node or from all.
 */
import type { GroupLeaseStore, GroupObject, GroupRecord } from "../../../src/ports/group-lease.ts";
import { AWAY, type Journey } from "./memory-group-lease.ts";
import type { Life } from "../node-process.ts";
import type { Environment } from "../environment.ts";

export class SimulatedGroupLease implements GroupLeaseStore {
  readonly #sidecar: Life;
  readonly #env: Environment;
  readonly #store: GroupLeaseStore;
  /** Whether the request that is being sent would bootstrap a new group. */
  #isBootstrap = false;

  constructor(sidecar: Life, env: Environment) {
    this.#sidecar = sidecar;
    this.#env = env;
    this.#store = env.groupLease.connect((request) => {
      const timing = timingOf(sidecar, env, request === "write" && this.#isBootstrap);
      env.spectator.asked(sidecar.machine.position, request, timing);
      return timing;
    });
  }

  read(): Promise<GroupObject | null> {
    return this.#whenAwake(this.#store.read());
  }

  write(record: GroupRecord, version: string | null): Promise<string | null> {
    const { object } = this.#env.groupLease;
    const isNewGroup = record.groupId !== this.#sidecar.groupId && record.groupId !== object?.record?.groupId;
    this.#isBootstrap = isNewGroup && version === (object?.version ?? null);
    return this.#whenAwake(this.#store.write(record, version));
  }

  close(): void {
    this.#store.close();
  }

  async #whenAwake<T>(response: Promise<T>): Promise<T> {
    await Promise.allSettled([response]);
    await new Promise<void>((resolve) => this.#sidecar.machine.whenAwake(this.#sidecar, resolve));
    return response;
  }
}

function timingOf({ machine }: Life, env: Environment, isBootstrap: boolean): Journey {
  const { prng, stormy: isFaultPhase, swarm, counters, api } = env;
  if (machine.apiTiming !== null) return machine.apiTiming;
  const timeoutMs = swarm.groupLeaseMs / 20;
  if (api.isAway || api.cutOff.has(machine.position)) return { ...AWAY, patienceMs: timeoutMs };
  const oneWayMs = (): number => Math.min(prng.exponential(timeoutMs / 20), timeoutMs / 3);
  if (isBootstrap) env.onRiskyMoment("bootstrapWrite", machine);
  if (isBootstrap && isFaultPhase && prng.happens(swarm.bootstrapFault)) {
    counters.bootstrapResponseLost += 1;
    // A response is often lost because the connection has failed, and then the next requests fail as well.
    if (prng.happens(0.7)) env.cutFromApi(machine);
    return { thereMs: oneWayMs(), backMs: Infinity, patienceMs: timeoutMs };
  }
  if (!isFaultPhase || !prng.happens(swarm.apiFault))
    return { thereMs: oneWayMs(), backMs: oneWayMs(), patienceMs: timeoutMs };
  const fault = prng.pick(["apiLost", "apiResponseLost", "apiLate"] as const);
  counters[fault] += 1;
  switch (fault) {
    case "apiLost":
      return { ...AWAY, patienceMs: timeoutMs };
    case "apiResponseLost":
      return { thereMs: oneWayMs(), backMs: Infinity, patienceMs: timeoutMs };
    case "apiLate":
      return { thereMs: timeoutMs + prng.exponential(swarm.groupLeaseMs / 2), backMs: 0, patienceMs: timeoutMs };
  }
}
