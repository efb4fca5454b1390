/**
 * Whether held locks outlast a change of leader if each sidecar has a CPU limit. One application holds every lock
 * through the TypeScript client, and its pod leads before or after the change. That is the worst case, because one
 * sidecar then has the work of both sides. Each run has a new group, which gets its limit once the locks are held.
 */
import { setTimeout as delay } from "node:timers/promises";
import { MAX_LOCKS } from "../src/base/limits.ts";
import { Throttle, throttleRoot } from "../test/chaos/throttle.ts";
import { LockHolder } from "../test/process/support/lock-holder.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { MAIN, type Sidecar } from "../test/support/sidecar.ts";
import { peakResidentMiB, pidOf } from "./footprint.ts";
import { withGroup } from "./group.ts";
import { type Row, scalarRow } from "./statistics.ts";

/** Zero stands for no limit. */
const MILLICORES = [100, 250, 500, 0] as const;
const SMALL_TABLE = 1_600;
/** In each direction. */
const DELAY_MS = 5;
/** A burst of all locks could stretch the lease, which would give the holder more time than it usually has. */
const BATCH = 1_024;
/** Longer than the TTL of a named lock, so that a hold that was not renewed after the last event has expired. */
const SETTLE_MS = 6_000;
/** How much longer a run waits for a free lock. */
const FREE_LOCK_WAIT_MS = 20_000;
const FREE_LOCK = "free";

interface Pods {
  readonly leader: Sidecar;
  readonly successor: Sidecar;
  /** In a pair, this is the successor again. */
  readonly third: Sidecar;
}

interface Event {
  readonly sizes: readonly number[];
  readonly holder: keyof Pods;
  readonly inject: (pods: Pods) => Promise<unknown>;
}

interface Cell {
  readonly locks: number;
  readonly pods: number;
  readonly event: Event;
  readonly millicores: number;
}

interface Outcome {
  readonly lost: number;
  /** The time from the start of the event until the application has acquired a free lock, if it has. */
  readonly freeLockMs: number | null;
  /** A stretch before the event gives the holder more time than it usually has, and a later one delays free locks. */
  readonly stretch: "none" | "before" | "after";
  /** The peak resident memory of the largest sidecar that still runs. */
  readonly peakMib: number;
}

/** Each setting that is given selects part of the cells. */
export interface QuotaOptions {
  readonly locks: number | undefined;
  readonly pods: number | undefined;
  readonly millicores: number | undefined;
  /** The beginning of an event's name. */
  readonly event?: string;
  readonly runs: number | undefined;
  /** The bundle of another version, whose runs alternate with this one's. */
  readonly baseline?: string;
}

const handOver = (from: Sidecar, to: Sidecar): Promise<unknown> =>
  from.request("POST", "/resign", { body: { to: to.name } });

/** An ineligible voter campaigns only after the others. */
const optOut = (pod: Sidecar): Promise<unknown> => pod.request("PUT", "/eligibility", { body: { eligible: false } });

const hasStretched = ({ log }: Sidecar): boolean => log.some(({ event }) => event === "leaseStretched");

const EVENTS: Readonly<Record<string, Event>> = {
  "crash of the leader": {
    sizes: [3],
    holder: "successor",
    inject: async ({ leader, third }) => {
      await optOut(third);
      await leader.crash();
    },
  },
  "handover to the holder": {
    sizes: [3, 2],
    holder: "successor",
    inject: ({ leader, successor }) => handOver(leader, successor),
  },
  "handover from the holder": {
    sizes: [3, 2],
    holder: "leader",
    inject: ({ leader, successor }) => handOver(leader, successor),
  },
  "crash 1 s after a handover": {
    sizes: [3],
    holder: "successor",
    inject: async ({ leader, third }) => {
      await handOver(leader, third);
      await Promise.all([optOut(leader), delay(1_000)]);
      await third.crash();
    },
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

async function runUnderQuota({ locks, pods, event, millicores }: Cell, main: string): Promise<Outcome> {
  const throttles: Throttle[] = [];
  const run = async (group: LocalGroup): Promise<Outcome> => {
    const leader = await group.untilFormed();
    const [successor, third = successor] = group.othersThan(leader);
    if (successor === undefined || third === undefined) throw new Error("expected a follower");
    const members = [...group.members];
    const roles = { leader, successor, third };
    const acquired = Promise.withResolvers<number>();
    const application = new LockHolder(roles[event.holder], ({ kind, name }) => {
      if (kind === "acquired" && name === FREE_LOCK) acquired.resolve(performance.now());
    });

    try {
      // The free lock takes the last place in the table.
      await fill(group, application, locks - 1);
      await delay(1_500);
      if (millicores > 0) throttles.push(...members.map((pod) => limit(pod, millicores)));
      // The event falls anywhere between two renewals.
      await delay(500 + Math.random() * 1_000);

      const wasStretched = members.some(hasStretched);
      const startMs = performance.now();
      await event.inject(roles);
      application.send({ do: "acquire", names: [FREE_LOCK] });
      await delay(SETTLE_MS);
      const acquiredMs = await Promise.race([acquired.promise, delay(FREE_LOCK_WAIT_MS, null, { ref: false })]);
      if (!application.running) throw new Error(`the application has exited: ${application.failure}`);

      const held = [...application.tokens.keys()].filter((name) => name !== FREE_LOCK).length;
      const stretch = wasStretched ? "before" : members.some(hasStretched) ? "after" : "none";
      const peaks = members.filter(({ running }) => running).map(({ child }) => peakResidentMiB(pidOf(child)));
      const freeLockMs = acquiredMs === null ? null : acquiredMs - startMs;
      return { lost: locks - 1 - held, freeLockMs, stretch, peakMib: Math.max(...peaks) };
    } finally {
      await application.crash();
    }
  };

  try {
    return await withGroup(run, { size: pods, delayMs: DELAY_MS, main });
  } finally {
    for (const throttle of throttles) throttle.remove();
  }
}

async function measureCell(title: string, cell: Cell, runs: number, baseline: string | undefined): Promise<Row[]> {
  const versions = [{ label: title, main: MAIN, outcomes: [] as Outcome[] }];
  if (baseline !== undefined) versions.push({ label: `${title}, baseline`, main: baseline, outcomes: [] });
  for (let run = 0; run < runs; run += 1)
    for (const { main, outcomes } of versions) outcomes.push(await runUnderQuota(cell, main));

  return versions.flatMap(({ label, outcomes }) => {
    const waits = outcomes.map(({ freeLockMs }) => freeLockMs?.toFixed(0) ?? "none");
    return [
      scalarRow(`${label}: lost`, outcomes.map(({ lost }) => lost).join(", "), "0", runs),
      scalarRow(`${label}: ms until a free lock`, waits.join(", "), "", runs),
      scalarRow(`${label}: stretch of the lease`, outcomes.map(({ stretch }) => stretch).join(", "), "", runs),
      scalarRow(`${label}: peak MiB`, outcomes.map(({ peakMib }) => peakMib.toFixed(0)).join(", "), "256", runs),
    ];
  });
}

export async function measureUnderQuota(options: QuotaOptions, log: (text: string) => void): Promise<Row[]> {
  if (throttleRoot() === null || process.getuid?.() !== 0) {
    log("skipping the CPU limits, which need root and the cgroup controller cpu");
    return [];
  }

  const events = Object.entries(EVENTS).filter(([name]) => name.startsWith(options.event ?? ""));
  if (events.length === 0) throw new Error(`--event must begin one of these names: ${Object.keys(EVENTS).join(", ")}`);
  const tables = options.locks === undefined ? [SMALL_TABLE, MAX_LOCKS] : [options.locks];
  const limits = options.millicores === undefined ? MILLICORES : [options.millicores];
  const cells = tables.flatMap((locks) =>
    events.flatMap(([name, event]) =>
      event.sizes
        .filter((pods) => pods === (options.pods ?? pods))
        .flatMap((pods) => limits.map((millicores) => ({ name, locks, pods, event, millicores }))),
    ),
  );

  const rows: Row[] = [];
  for (const cell of cells) {
    const { name, locks, pods, millicores } = cell;
    const title = `${locks} locks, ${pods} pods, ${name}, ${millicores > 0 ? `${millicores} millicores` : "no limit"}`;
    const measured = await measureCell(title, cell, options.runs ?? (locks > SMALL_TABLE ? 5 : 2), options.baseline);
    for (const { label, p50 } of measured) log(`${label} ${p50}`);
    rows.push(...measured);
  }
  return rows;
}
