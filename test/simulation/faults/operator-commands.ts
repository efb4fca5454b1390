/**
 * An operator who runs `revoke` and `transfer` in random pods during the fault phase. The clients ignore a revocation
 * as they ignore any other loss, so the mutual exclusion checks cover these commands.
 */
import { TenureError } from "../../../src/base/errors.ts";
import type { Operator } from "../../../src/features/operator/api.ts";
import type { Environment } from "../engine/environment.ts";
import { longestLeaseMs, waitUntil } from "../invariants/liveness.ts";
import { SESSION_CLIENT_PREFIX } from "../workloads/session-process.ts";
import { isChecked, Violation } from "../invariants/violation.ts";
import type { World } from "../engine/world.ts";

/** The documented errors of the two commands. */
const EXPECTED: ReadonlySet<string> = new Set(["not_holder", "unknown_target", "pod_unavailable", "too_many_waiters"]);
/** Besides the drain, a command may wait for a seat, for the log, for a lock's expiry and for its peer calls. */
const COMMAND_LEASES = 10;
const COMMAND_MS = 30_000;

export function scheduleOperatorCommands(env: Environment): void {
  const { scheduler, prng, swarm, machines } = env;
  if (swarm.operatorEveryMs === 0) return;
  scheduler.after(prng.exponential(swarm.operatorEveryMs), () => {
    if (!env.isFaultPhase) return;
    scheduleOperatorCommands(env);
    const { sidecar, paused, position } = prng.pick(machines);
    if (sidecar === null || sidecar.operator === null || paused) return;
    const command = prng.happens(0.85) ? revoke : transfer;
    sidecar.operatorRequests += 1;
    const finished = command(env, sidecar.operator, position).finally(() => (sidecar.operatorRequests -= 1));
    finished.catch((error: unknown) => {
      if (sidecar.ended || (error instanceof TenureError && EXPECTED.has(error.code))) return;
      if (isChecked("refusal")) env.fail(new Violation("refusal", `n${position}: ${String(error)}`, { cause: error }));
    });
  });
}

/** A command from the fault phase can still move a lock, so the checks for a stable leader wait until it returns. */
export function awaitOperatorCommands(world: World): void {
  const { scheduler, machines, swarm } = world;
  const haveReturned = (): boolean => machines.every(({ sidecar }) => (sidecar?.operatorRequests ?? 0) === 0);
  const untilMs = scheduler.nowMs + (swarm.drainTimeoutMs + COMMAND_LEASES * longestLeaseMs(world)) * 2 + COMMAND_MS;
  const missing = "the end of an operator's command";
  waitUntil(world, haveReturned, { untilMs, stepMs: swarm.unitMs / 4, rule: "liveness", missing });
}

/** Revokes a lock or a partition that is in use. In some pods, its holder starts that drain by reporting a failure. */
async function revoke(env: Environment, operator: Operator, position: number): Promise<void> {
  const { scheduler, prng, checks, transcript, counters } = env;
  const hold = prng.pickOrUndefined(checks.namedLocks.activeHolds);
  if (hold === undefined) return;
  if (hold.machine.variant % 4 === 2) return hold.machine.requests.failLock(hold.lock, hold.token);
  transcript.add(scheduler.nowMs, position, hold.lock.length, () => `an operator revokes ${hold.lock}`);
  const { client } = await operator.revoke(hold.lock, prng.happens(0.5) ? hold.token : null);
  counters[client?.startsWith(SESSION_CLIENT_PREFIX) === true ? "revokedFromSession" : "revokedFromPoller"] += 1;
}

async function transfer(env: Environment, operator: Operator, position: number): Promise<void> {
  const { scheduler, prng, machines, transcript, counters } = env;
  const to = prng.happens(0.5) ? null : prng.pick(machines).name;
  transcript.add(scheduler.nowMs, position, 0, () => `an operator transfers leadership to ${to ?? "any pod"}`);
  const { from } = await operator.transfer(to);
  if (from !== machines[position]?.name) counters.transferredRemotely += 1;
}
