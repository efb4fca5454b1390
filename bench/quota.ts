/**
 * Whether held locks outlast a change of leader if each sidecar has a CPU limit. One application holds every lock
 * through the TypeScript client, and its pod ends up as the leader. That is the worst case, because one sidecar then
 * does both sides of the recovery. Each run has a new group, which gets its limit once the locks are held.
 */
import { setTimeout as delay } from "node:timers/promises";
import { MAX_LOCKS } from "../src/base/limits.ts";
import { Throttle, throttleRoot } from "../test/chaos/throttle.ts";
import { LockHolder } from "../test/process/support/lock-holder.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import type { Sidecar } from "../test/support/sidecar.ts";
import { withGroup } from "./group.ts";
import { type Row, scalarRow } from "./statistics.ts";

const MILLICORES = [100, 250, 500] as const;
const SMALL_TABLE = 1_600;
/** In each direction. */
const DELAY_MS = 5;
/** A burst of all locks could stretch the lease, which would give the holder more time than it usually has. */
const BATCH = 1_024;
/** Longer than the TTL of a named lock, so that a hold that was not renewed after the last event has expired. */
const SETTLE_MS = 6_000;

interface Pods {
  readonly leader: Sidecar;
  readonly holder: Sidecar;
  readonly third: Sidecar;
}

type Event = (pods: Pods) => Promise<unknown>;

const handOver = (from: Sidecar, to: Sidecar): Promise<unknown> =>
  from.request("POST", "/resign", { body: { to: to.name } });

/** An ineligible voter campaigns only after the others. */
const optOut = (pod: Sidecar): Promise<unknown> => pod.request("PUT", "/eligibility", { body: { eligible: false } });

const EVENTS: Readonly<Record<string, Event>> = {
  crash: async ({ leader, third }) => {
    await optOut(third);
    await leader.crash();
  },
  handover: ({ leader, holder }) => handOver(leader, holder),
  "crash 1 s after a handover": async ({ leader, third }) => {
    await handOver(leader, third);
    await Promise.all([optOut(leader), delay(1_000)]);
    await third.crash();
  },
};

async function fill(group: LocalGroup, application: LockHolder, size: number): Promise<void> {
  const names = Array.from({ length: size }, (_, at) => `tenants/${crypto.randomUUID()}-${at}`);
  for (let from = 0; from < size; from += BATCH) {
    const count = Math.min(size, from + BATCH);
    application.send({ do: "acquire", names: names.slice(from, count) });
    await group.until(`${count} locks`, () => application.tokens.size === count || null);
  }
}

function limit(pod: Sidecar, millicores: number): Throttle {
  const { pid } = pod.child;
  if (pid === undefined) throw new Error(`${pod.name} is not running`);
  const throttle = new Throttle(`tenure-bench-${pid}`, millicores / 1_000);
  throttle.starve(pid);
  return throttle;
}

/** Returns the number of locks that the application has lost. */
async function runUnderQuota(size: number, event: string, millicores: number): Promise<number> {
  const throttles: Throttle[] = [];
  const run = async (group: LocalGroup): Promise<number> => {
    const leader = await group.untilFormed();
    const [holder, third] = group.othersThan(leader);
    if (holder === undefined || third === undefined) throw new Error("expected two followers");
    const application = new LockHolder(holder, () => undefined);

    try {
      await fill(group, application, size);
      await delay(1_500);
      throttles.push(...group.members.map((pod) => limit(pod, millicores)));
      // The event falls anywhere between two renewals.
      await delay(500 + Math.random() * 1_000);
      await EVENTS[event]?.({ leader, holder, third });
      await delay(SETTLE_MS);
      if (!application.running) throw new Error(`the application has exited: ${application.failure}`);
      return size - application.tokens.size;
    } finally {
      await application.crash();
    }
  };

  try {
    return await withGroup(run, { delayMs: DELAY_MS });
  } finally {
    for (const throttle of throttles) throttle.remove();
  }
}

async function measureCell(size: number, event: string, millicores: number, runs: number): Promise<Row> {
  const losses: number[] = [];
  while (losses.length < runs) losses.push(await runUnderQuota(size, event, millicores));
  return scalarRow(`${size} locks, ${event}, ${millicores} millicores: lost`, losses.join(", "), "0", runs);
}

export async function measureUnderQuota(isQuick: boolean, log: (text: string) => void): Promise<Row[]> {
  if (throttleRoot() === null || process.getuid?.() !== 0) {
    log("skipping the CPU limits, which need root and the cgroup controller cpu");
    return [];
  }

  const rows: Row[] = [];
  for (const size of [SMALL_TABLE, MAX_LOCKS]) {
    const fullRuns = size === MAX_LOCKS ? 5 : 2;
    for (const event of Object.keys(EVENTS)) {
      for (const millicores of MILLICORES) {
        const row = await measureCell(size, event, millicores, isQuick ? 1 : fullRuns);
        log(`${row.label} ${row.p50}`);
        rows.push(row);
      }
    }
  }
  return rows;
}
