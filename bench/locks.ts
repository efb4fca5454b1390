/**
 * Compares named locks with etcd's locks. Three sidecars and three etcd members run at the same time on the same disk,
 * and are measured alternately. Clients are spread over the three members, and shift by one member each round.
 */
import { setTimeout as delay } from "node:timers/promises";
import { pauseMs } from "./http-client.ts";
import { hasEtcd, withEtcd } from "./etcd.ts";
import { type LockClient, type LockService, LOCKS_OF_ETCD, locksOfGroup } from "./lock-service.ts";
import { median, percentile, type Row, rowOf, scalarRow } from "./statistics.ts";
import { withGroup } from "./leader-changes.ts";

const CLIENTS = [1, 16, 64];
const QUEUE_LENGTH = 1_000;
const ROUNDS = 3;
const POLL_MS = 10;

type Measure = (service: LockService, round: number) => Promise<readonly number[]>;

export async function compareLocks(quick: boolean, log: (text: string) => void): Promise<readonly Row[]> {
  const cycleMs = quick ? 500 : 2_000;
  const compare = async (services: readonly LockService[]): Promise<readonly Row[]> => {
    const rows: Row[] = [];
    // Warm up, because the first acquisitions in a new group take seconds.
    for (const service of services) for (const ms of [1, 2 * cycleMs]) await cycle(service, 0, 16, ms);
    for (const clients of CLIENTS) {
      const clientCount = clients === 1 ? "1 client" : `${clients} clients`;
      log(`named locks, ${clientCount} …`);
      const locked = await alternate(services, ROUNDS, (service, round) => cycle(service, round, clients, cycleMs));
      const rates = locked.map((durations) => (durations.length * 1_000) / (ROUNDS * cycleMs));
      const runs = (quick ? 4 : 20) / (clients === 1 ? 1 : 4);
      const moved = await alternate(services, ROUNDS, (service, round) => handOver(service, round, clients, runs));
      rows.push(
        ...comparisonRows(`acquire a free lock, ${clientCount}`, services, locked, "0.5 x"),
        ...services.map(({ name }, at) =>
          scalarRow(`cycles, ${clientCount}: ${name}`, `${rates[at]?.toFixed(0)} /s`, "", ROUNDS),
        ),
        ...ratioOf(`cycles, ${clientCount}`, rates, rates, "3 x"),
        ...comparisonRows(`handover to a waiter, ${clientCount}`, services, moved, "tenure 1 ms"),
      );
    }
    log(`named locks, ${QUEUE_LENGTH} clients in one queue …`);
    return [
      ...rows,
      ...comparisonRows(`handover in a queue of ${QUEUE_LENGTH}`, services, await alternate(services, 1, queue), ""),
    ];
  };
  return withGroup(false, (group) => {
    const tenure = locksOfGroup(group);
    return hasEtcd() ? withEtcd(() => compare([tenure, LOCKS_OF_ETCD])) : compare([tenure]);
  });
}

/** Alternates between the services, and returns the durations of all rounds for each service. */
async function alternate(
  services: readonly LockService[],
  rounds: number,
  measure: Measure,
): Promise<readonly (readonly number[])[]> {
  const durations = services.map((): (readonly number[])[] => []);
  for (let round = 0; round < rounds; round += 1) {
    for (const [at, service] of services.entries()) durations[at]?.push(await measure(service, round));
  }
  return durations.map((each) => each.flat());
}

function connectAll(service: LockService, first: number, clients: number): Promise<readonly LockClient[]> {
  return Promise.all(Array.from({ length: clients }, (_, at) => service.connect(first + at)));
}

/** Each client acquires and releases its own lock in a tight loop. Returns the acquisition latencies in ms. */
async function cycle(
  service: LockService,
  round: number,
  clients: number,
  durationMs: number,
): Promise<readonly number[]> {
  const durations: number[] = [];
  const all = await connectAll(service, round, clients);
  const end = performance.now() + durationMs;
  const work = async (client: LockClient, lock: string): Promise<void> => {
    while (performance.now() < end) {
      const requestedAt = performance.now();
      durations.push((await client.lock(lock)) - requestedAt);
      await client.unlock(lock);
    }
    client.close();
  };
  await Promise.all(all.map((client, at) => work(client, `own-${at}`)));
  return durations;
}

/** Rotates each lock among three clients, one per member. Returns the milliseconds from release to the next grant. */
async function handOver(service: LockService, round: number, locks: number, runs: number): Promise<readonly number[]> {
  const move = async (lock: string, index: number): Promise<readonly number[]> => {
    const durations: number[] = [];
    const connect = (at: number): Promise<LockClient> => service.connect(index + at);
    let [holder, next, last] = await Promise.all([connect(0), connect(1), connect(2)]);
    await holder.lock(lock);
    for (let run = 0; run < runs; run += 1) {
      const held = next.lock(lock);
      await delay(pauseMs());
      const sentAt = performance.now();
      const unlocked = holder.unlock(lock);
      durations.push((await held) - sentAt);
      await unlocked;
      [holder, next, last] = [next, last, holder];
    }
    await holder.unlock(lock);
    for (const client of [holder, next, last]) client.close();
    return durations;
  };
  const all = await Promise.all(Array.from({ length: locks }, (_, at) => move(`moves-${at}`, round + at)));
  return all.flat();
}

/** All clients queue for one lock and release it immediately. Returns the milliseconds between consecutive grants. */
async function queue(service: LockService): Promise<readonly number[]> {
  const lock = "queue";
  const [holder, ...others] = await connectAll(service, 0, 1 + QUEUE_LENGTH);
  await holder?.lock(lock);
  const grants = others.map(async (client) => {
    const heldAt = await client.lock(lock);
    await client.unlock(lock);
    client.close();
    return heldAt;
  });
  while ((await service.waiting(lock)) < QUEUE_LENGTH) await delay(POLL_MS);
  const startedAt = performance.now();
  await holder?.unlock(lock);
  holder?.close();
  const heldAt = (await Promise.all(grants)).toSorted((a, b) => a - b);
  return heldAt.map((at, index) => at - (heldAt[index - 1] ?? startedAt));
}

function comparisonRows(
  label: string,
  services: readonly LockService[],
  durations: readonly (readonly number[])[],
  goal: string,
): readonly Row[] {
  const rows = services.map(({ name }, at) => rowOf(`${label}: ${name}`, durations[at] ?? [], "ms", ""));
  return [
    ...rows,
    ...ratioOf(
      label,
      durations.map(median),
      durations.map((each) => percentile(each, 0.99)),
      goal,
    ),
  ];
}

/** Returns the row with the ratio of tenure to etcd, or no row if etcd is not installed. */
function ratioOf(label: string, p50: readonly number[], p99: readonly number[], goal: string): readonly Row[] {
  const show = ([ours = 0, theirs = 0]: readonly number[]): string => `${(ours / theirs).toFixed(2)} x`;
  return p50.length < 2 ? [] : [{ ...scalarRow(`${label}: tenure / etcd`, show(p50), goal), p99: show(p99) }];
}
