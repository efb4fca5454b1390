/** Checks that requests beyond the limit of locks in a group are refused promptly. */
import { WAITER_TIMEOUT_MS } from "../../../src/base/limits.ts";
import { ApiConnection } from "../workloads/api-connection.ts";
import { describeNodes } from "../invariants/liveness.ts";
import { isServed, responseMs, ROUND_TRIPS_MS } from "../invariants/lock-service.ts";
import { KEEP_PACES } from "../workloads/lock-user.ts";
import type { Machine } from "../engine/machine.ts";
import { check } from "../invariants/violation.ts";
import type { World } from "../engine/world.ts";

/**
 * Fills the table with new locks from all pods in turn, and continues until each pod has been refused with each kind
 * of request. Every request must be granted or refused promptly, and exactly `maxLocks` must be granted.
 */
export function checkLimit(world: World): void {
  const { scheduler, machines, swarm } = world;
  const boundMs = responseMs(world);
  world.runUntil(scheduler.nowMs + (KEEP_PACES * swarm.paceMs + WAITER_TIMEOUT_MS) / (1 - swarm.driftBound) + boundMs);
  const served = machines.filter((machine) => isServed(world, machine));
  // The leader retains the requests of members that it cannot reach or that are ineligible, and those count as well.
  // That includes a pod that has been replaced, until the leader evicts it.
  const members = machines.find(({ leads }) => leads)?.sidecar?.core?.members.length;
  const isExact = served.length === machines.length && served.length === members;
  let [requests, granted] = [0, 0];
  const request = (machine: Machine, kind: ProbeKind): boolean => {
    requests += 1;
    const outcome = probe(world, machine, kind, `probe-${requests}`, boundMs);
    const isRight = outcome === "granted" ? granted < swarm.maxLocks : granted === swarm.maxLocks || !isExact;
    check(
      outcome !== null && isRight,
      "lock limit",
      () =>
        `with ${granted} of ${swarm.maxLocks} locks held, a ${kind} request on n${machine.position} is ` +
        `${outcome ?? `neither granted nor refused within ${boundMs.toFixed(0)} ms`}; ${describeNodes(world)}`,
    );
    if (outcome === "granted") granted += 1;
    if (outcome === "refused") world.counters.limitProbed += 1;
    return outcome === "granted";
  };
  for (let count = 0; count < swarm.maxLocks; count += 1) {
    const machine = served[count % served.length];
    if (machine === undefined || !request(machine, "lock")) break;
  }
  if (granted < swarm.maxLocks) return;
  for (const machine of served) for (const kind of PROBE_KINDS) request(machine, kind);
}

const PROBE_KINDS = ["lock", "try-lock", "share"] as const;
type ProbeKind = (typeof PROBE_KINDS)[number];

/** Requests a new lock or set. A granted lock stays held, because its connection stays open. */
function probe(
  world: World,
  { sidecar }: Machine,
  kind: ProbeKind,
  name: string,
  boundMs: number,
): "granted" | "refused" | null {
  const { scheduler } = world;
  if (sidecar === null) return null;
  const connection = new ApiConnection(sidecar, name);
  const result: { outcome: "granted" | "refused" | null } = { outcome: null };
  const onResponse: Parameters<ApiConnection["share"]>[3] & Parameters<ApiConnection["acquire"]>[2] = (response) => {
    if (response.kind === "refused") result.outcome = "refused";
    else if (response.kind === "ok" && response.deadline !== null) result.outcome = "granted";
    // A request without a try timeout returns after WAITER_TIMEOUT_MS, which may be less than the bound.
    else if (scheduler.nowMs < untilMs && scheduler.nowMs > sentAtMs) scheduler.after(0, send);
  };
  const untilMs = scheduler.nowMs + boundMs;
  let sentAtMs = scheduler.nowMs;
  const send = (): void => {
    sentAtMs = scheduler.nowMs;
    if (kind === "share") connection.share(name, 2, null, onResponse);
    else connection.acquire(name, { tryMs: kind === "try-lock" ? 2 * boundMs : null, poll: null }, onResponse);
  };
  scheduler.after(0, send);
  while (result.outcome === null && scheduler.nowMs < untilMs) world.runUntil(scheduler.nowMs + ROUND_TRIPS_MS / 10);
  if (result.outcome !== "granted") connection.close();
  return result.outcome;
}
