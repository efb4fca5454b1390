/**
 * One sidecar process's connection to the group lease. A request may be delayed, be lost, or take effect after it has
 * timed out, and the API server may be unreachable from one node or from all.
 */
import type { GroupLeaseStore, VersionedGroupRecord, GroupRecord } from "../../../../src/ports/group-lease.ts";
import { UNREACHABLE, type RequestTiming } from "./memory-group-lease.ts";
import type { NodeProcess } from "../node-process.ts";
import type { Environment } from "../environment.ts";

export class SimulatedGroupLease implements GroupLeaseStore {
  readonly #sidecar: NodeProcess;
  readonly #env: Environment;
  readonly #store: GroupLeaseStore;
  /** Whether the request that is being sent would bootstrap a new group. */
  #isBootstrap = false;

  constructor(sidecar: NodeProcess, env: Environment) {
    this.#sidecar = sidecar;
    this.#env = env;
    this.#store = env.groupLease.connect((request) => {
      const timing = timingOf(sidecar, env, request, request === "write" && this.#isBootstrap);
      env.spectator.onApiRequest(sidecar.machine.position, request, timing);
      return timing;
    });
  }

  read(): Promise<VersionedGroupRecord | null> {
    return this.#whenAwake(this.#store.read());
  }

  write(record: GroupRecord, version: string | null): Promise<string | null> {
    const { object } = this.#env.groupLease;
    const isNewGroup = record.groupId !== this.#sidecar.groupId && record.groupId !== object?.record?.groupId;
    this.#isBootstrap = isNewGroup && version === (object?.version ?? null);
    if (record.isReleased && this.#env.checks.groups.isRaisePending)
      this.#env.onRiskyMoment("tokenRaise", this.#sidecar.machine);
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

function timingOf(
  { machine }: NodeProcess,
  env: Environment,
  request: "read" | "write",
  isBootstrap: boolean,
): RequestTiming {
  const { prng, isFaultPhase, swarm, counters, api } = env;
  if (machine.apiTiming !== null) return machine.apiTiming;
  const timeoutMs = swarm.groupLeaseMs / 20;
  if (api.isAway || api.cutOff.has(machine.position)) return { ...UNREACHABLE, timeoutMs };
  if (api.timing !== null) return api.timing(request);
  const oneWayMs = (): number => Math.min(prng.exponential(timeoutMs / 20), timeoutMs / 3);
  if (isBootstrap) env.onRiskyMoment("bootstrapWrite", machine);
  if (isBootstrap && isFaultPhase && prng.happens(swarm.bootstrapFault)) {
    counters.bootstrapResponseLost += 1;
    // A response is often lost because the connection has failed, and then the next requests fail as well.
    if (prng.happens(0.7)) env.cutFromApi(machine);
    return { requestMs: oneWayMs(), responseMs: Infinity, timeoutMs };
  }
  if (!isFaultPhase || !prng.happens(swarm.apiFault))
    return { requestMs: oneWayMs(), responseMs: oneWayMs(), timeoutMs };
  const fault = prng.pick(["apiLost", "apiResponseLost", "apiLate"] as const);
  counters[fault] += 1;
  switch (fault) {
    case "apiLost":
      return { ...UNREACHABLE, timeoutMs };
    case "apiResponseLost":
      return { requestMs: oneWayMs(), responseMs: Infinity, timeoutMs };
    case "apiLate":
      return { requestMs: timeoutMs + prng.exponential(swarm.groupLeaseMs / 2), responseMs: 0, timeoutMs };
  }
}
