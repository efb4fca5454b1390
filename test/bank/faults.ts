/** The faults of the bank test. Each strikes the holder of the lock at a chosen point, and requires work to resume. */
import { within } from "../chaos/wait.ts";
import type { Bank } from "./bank.ts";
import type { Pod } from "./pod.ts";
import { type Point, POINTS, type WorkerProcess } from "./worker-process.ts";

/** How long a successor may take to read the balance before it is assumed to be waiting for the fence. */
const BLOCKED_MS = 300;
/** The fence and the commit take at most this many requests, except with drivers that prepare each statement. */
const REQUESTS = 6;

export interface Fault {
  readonly kind: "pause" | "partition" | "kill" | "roll";
  /** The ordinal of the pod, or whichever pod reaches the point first. Among pollers, only the leader ever does. */
  readonly pod: number | "first";
  /** The first deposit of a hold claims the fence, and the second only checks it. */
  readonly deposit: number;
  readonly point: Point;
  /** If positive, the fault strikes while the nth request after the point is on its way to the database. */
  readonly request: number;
  /**
   * Whether a pause or a partition ends as soon as a successor has the lock, so that the two transactions overlap.
   * Otherwise it lasts until a successor has made a deposit.
   */
  readonly overlaps: boolean;
}

/**
 * The nth fault of the schedule. A round has eight faults: a pause at each point, a pause within the fence, a
 * partition, and a kill or a roll. Over successive rounds, every pod gets every variant.
 */
export function faultAt(index: number, pods: number): Fault {
  const [round, slot] = [Math.floor(index / 8), index % 8];
  const variant = Math.floor(round / pods) + slot;
  const common = {
    pod: (round + slot) % pods,
    deposit: 1 + (Math.floor(variant / 2) % 2),
    overlaps: variant % 2 === 0,
    request: 0,
  };
  const point = POINTS[slot];
  if (point !== undefined) return { ...common, kind: "pause", point };
  if (slot === 5) {
    const request = 1 + ((Math.floor(round / pods) + (round % pods)) % REQUESTS);
    return { ...common, kind: "pause", point: "locked", request };
  }
  const anywhere = POINTS[round % POINTS.length] ?? "read";
  const kind = slot === 6 ? "partition" : (round + Math.floor(round / pods)) % 2 === 0 ? "kill" : "roll";
  return { ...common, kind, point: anywhere };
}

/** Injects and heals a fault. Rejects unless the other pods take over, and every pod deposits again afterwards. */
export async function inject(bank: Bank, fault: Fault): Promise<void> {
  try {
    const pod = fault.pod === "first" ? await aimAtFirst(bank, fault) : bank.pods[fault.pod];
    if (pod === undefined) throw new Error(`there is no pod ${fault.pod}`);
    if (fault.pod !== "first") await aim(bank, pod, fault);
    await INJECTORS[fault.kind](bank, pod, fault);
    for (const { worker } of bank.pods) worker.proceed();
    await bank.untilWorking();
    // Another fault must not strike while the group is still short of a voter.
    if (fault.kind === "kill" || fault.kind === "roll") await bank.untilWhole();
  } catch (error) {
    throw new Error(`the bank failed in ${JSON.stringify(fault)}`, { cause: error });
  }
}

/** Resolves once the worker is stopped at the fault's point, or frozen in its request. */
async function aim(bank: Bank, { worker, options }: Pod, { point, deposit, request }: Fault): Promise<void> {
  let requests = 0;
  const onRequest = (): void => {
    requests += 1;
    if (requests < request) return;
    options.database.onRequest = null;
    worker.signal("SIGSTOP");
  };
  worker.proceed();
  worker.stopsAt = (reached) => {
    if (reached !== point || worker.deposit !== deposit) return false;
    if (request === 0) return true;
    worker.stopsAt = null;
    options.database.onRequest = onRequest;
    return false;
  };
  await bank.until("the worker to reach the point", () => (request === 0 ? worker.isStopped : requests === request));
}

/** Resolves with the first pod whose worker stops at the fault's point. */
async function aimAtFirst(bank: Bank, { point, deposit }: Fault): Promise<Pod | undefined> {
  for (const { worker } of bank.pods) {
    worker.proceed();
    worker.stopsAt = (reached) => reached === point && worker.deposit === deposit;
  }
  await bank.until("a worker to reach the point", () => bank.pods.some(({ worker }) => worker.isStopped));
  const first = bank.pods.find(({ worker }) => worker.isStopped);
  for (const pod of bank.pods) if (pod !== first) pod.worker.proceed();
  return first;
}

const INJECTORS: Record<Fault["kind"], (bank: Bank, pod: Pod, fault: Fault) => Promise<void>> = {
  async pause(bank, pod, fault) {
    pod.signal("SIGSTOP");
    await outlast(bank, pod, fault, () => pod.signal("SIGCONT"));
  },

  async partition(bank, pod, fault) {
    const { cables } = pod.options;
    for (const cable of cables) cable.cut();
    // The worker keeps running, and its next statement arrives when the partition heals.
    pod.worker.proceed();
    await outlast(bank, pod, fault, () => {
      for (const cable of cables) cable.heal();
    });
  },

  async kill(bank, pod) {
    await pod.kill();
    await bank.until("a successor to deposit", hasRisen(workersBesides(bank, pod), "acknowledged"));
    await pod.restart();
  },

  /** The sidecar drains while the worker finishes its hold. The replacement pod has an empty disk. */
  async roll(bank, pod) {
    const { worker, sidecar, options } = pod;
    sidecar?.kill("SIGTERM");
    worker.proceed();
    worker.stopsAt = (point) => point === "idle";
    await bank.until("the worker to finish its hold", () => worker.isStopped);
    await worker.kill();
    await bank.until("the sidecar to exit", () => sidecar?.running !== true);
    await options.group?.emptyDirectory(options.name);
    await pod.restart();
  },
};

/** Keeps a pod away until a successor has taken over, and then lets the former holder continue its deposit. */
async function outlast(bank: Bank, pod: Pod, { overlaps }: Fault, heal: () => void): Promise<void> {
  const { worker } = pod;
  const others = workersBesides(bank, pod);
  if (overlaps) {
    // The worst order: the successor reads, the former holder commits, and then the successor writes.
    for (const other of others) other.stopsAt = (point) => point === "read";
    await bank.until("a successor to start a deposit", () => others.some(({ isDepositing }) => isDepositing));
    await within(BLOCKED_MS, () => others.some(({ isStopped }) => isStopped));
  } else {
    await bank.until("a successor to deposit", hasRisen(others, "acknowledged"));
  }
  const hasEnded = hasRisen([worker], "attempts");
  heal();
  worker.proceed();
  await bank.until("the former holder to end its deposit", () => hasEnded() || worker.deposit === 0);
}

function workersBesides(bank: Bank, pod: Pod): readonly WorkerProcess[] {
  return bank.pods.filter((other) => other !== pod).map(({ worker }) => worker);
}

/** Returns a function that tells whether the counter has risen in any of the workers since this call. */
function hasRisen(workers: readonly WorkerProcess[], counter: "acknowledged" | "attempts"): () => boolean {
  const total = (): number => workers.reduce((sum, worker) => sum + worker[counter], 0);
  const before = total();
  return () => total() > before;
}
