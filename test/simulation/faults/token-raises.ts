/** An operator who runs `raise-tokens` in random pods during the fault phase, with faults at each step that follows. */
import { TenureError } from "../../../src/base/errors.ts";
import { type RaiseResult, raiseTokens } from "../../../src/cli/raise-tokens.ts";
import { tokenBaseOf } from "../../../src/core/lease/token.ts";
import { NodeOverview } from "../../../src/node/services/overview.ts";
import type { GroupLeaseStore } from "../../../src/ports/group-lease.ts";
import { unixMs } from "../../../src/ports/wall-clock.ts";
import { longestGroupLeaseMs } from "../configuration/scenario.ts";
import type { Swarm } from "../configuration/swarm.ts";
import type { Environment } from "../engine/environment.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import { UNREACHABLE } from "../engine/ports/memory-group-lease.ts";
import type { Prng } from "../engine/prng.ts";
import type { World } from "../engine/world.ts";
import { longestLeaseMs, waitUntil } from "../invariants/liveness.ts";

export const YEAR_SECONDS = 365 * 86_400;
/** Allowance for the pods to discover each other, and for the leader to read the Lease. */
const ARRIVAL_MS = 30_000;

export function withTokenRaises(swarm: Swarm, prng: Prng): Swarm {
  if (!prng.happens(0.2)) return swarm;
  const raiseEveryMs = swarm.paceMs * prng.logUniform(5, 30);
  return { ...swarm, raiseEveryMs, riskyMoments: [...swarm.riskyMoments, "tokenRaise"] };
}

/** Confirms a token from a clock that is a year ahead. */
export const nextYear = (nowMs: number): string => String(new Date(nowMs + 1_000 * YEAR_SECONDS).getUTCFullYear());

/** Runs the command in the sidecar's container. It fails while the sidecar is paused, and once that has exited. */
export function runRaiseTokens(
  { scheduler }: Pick<Environment, "scheduler">,
  sidecar: NodeProcess,
  store: GroupLeaseStore,
  token: number,
  confirmation = nextYear(unixMs(sidecar.clock)),
): Promise<RaiseResult> {
  const overview = new NodeOverview(sidecar.node, sidecar.application);
  return raiseTokens({
    store,
    token,
    confirmation,
    cluster: () =>
      sidecar.ended || sidecar.machine.paused
        ? Promise.reject(new TenureError("sidecar_unreachable", "the sidecar does not respond"))
        : Promise.resolve(overview.cluster()),
    sleep: (durationMs) => new Promise((resolve) => scheduler.after(durationMs, resolve)),
    wallMs: () => unixMs(sidecar.clock),
    onProgress: () => undefined,
  });
}

export function scheduleTokenRaises(env: Environment): void {
  const { scheduler, prng, swarm, machines, transcript } = env;
  if (swarm.raiseEveryMs === 0) return;
  scheduler.after(prng.exponential(swarm.raiseEveryMs), () => {
    if (!env.isFaultPhase) return;
    scheduleTokenRaises(env);

    // Sometimes two operators act at once.
    for (const { sidecar, position } of [prng.pick(machines), prng.pick(machines)].slice(prng.happens(0.2) ? 0 : 1)) {
      if (sidecar === null) continue;
      // After a reinstall, only the wall clock orders the tokens.
      const aheadSeconds = swarm.every.reinstall === undefined ? prng.pick([0, 0, YEAR_SECONDS]) : 0;
      const token = tokenBaseOf(sidecar.clock.wallSeconds() + aheadSeconds);
      transcript.add(scheduler.nowMs, position, 0, () => `an operator raises the tokens above ${token}`);
      runRaiseTokens(env, sidecar, connect(env, sidecar), token).catch((error: unknown) => {
        if (!(error instanceof TenureError)) env.fail(error);
      });
    }
  });
}

/** The command's own connection to the Lease. The end of the fault phase ends the command. */
function connect(env: Environment, { machine }: NodeProcess): GroupLeaseStore {
  const { prng, swarm, api } = env;
  return env.groupLease.connect((request) => {
    const timeoutMs = requestTimeoutMs(swarm);
    if (!env.isFaultPhase || api.isAway || api.cutOff.has(machine.position)) return { ...UNREACHABLE, timeoutMs };
    if (request === "write") env.onRiskyMoment("tokenRaise", machine);
    const responseMs = prng.happens(swarm.apiFault) ? Infinity : prng.between(0, timeoutMs / 10);
    return { requestMs: prng.between(0, timeoutMs / 10), responseMs, timeoutMs };
  });
}

const requestTimeoutMs = ({ groupLeaseMs }: Swarm): number => groupLeaseMs / 20;

/** G8: whatever has happened since a request, a new group follows it without another command. */
export function awaitTokenRaises(world: World): void {
  const { scheduler, swarm, checks } = world;
  if (swarm.raiseEveryMs === 0) return;
  world.runUntil(Math.max(scheduler.nowMs + requestTimeoutMs(swarm), world.network.lastArrivalMs));
  const boundMs = (2.5 * longestGroupLeaseMs(swarm) + 20 * longestLeaseMs(world)) / (1 - swarm.driftBound);
  const wait = { untilMs: scheduler.nowMs + boundMs + ARRIVAL_MS, stepMs: swarm.paceMs / 10 };
  waitUntil(world, () => !checks.groups.isRaisePending, { ...wait, rule: "heals", missing: "the raised tokens" });
}
