/**
 * The longest stall that a worker under tenure-run survives with the recommended lease, and whether it survives a
 * CPU quota. The second part needs root and a CPU cgroup. `--quick` only checks that the benchmark works.
 */
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { present } from "../src/base/assert.ts";
import { Throttle, throttleRoot } from "../test/chaos/throttle.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { MAIN, type Sidecar } from "../test/support/sidecar.ts";
import { Singleton } from "../test/support/singletons.ts";
import { pidOf } from "./footprint.ts";
import { withGroup } from "./group.ts";

const { quick } = parseArgs({ options: { quick: { type: "boolean", default: false } } }).values;

const LEASE = { TENURE_LEASE_DURATION: "5s" };
/** A stall costs the most just before a heartbeat, which comes every second. */
const WORST_PHASE_MS = 930;
/** The search halves this range in each step. A length counts as survived if every repetition was. */
const SEARCH = { shortestMs: 1_500, longestMs: 3_500, steps: quick ? 1 : 5, repetitions: quick ? 1 : 2 };
const STARVATION_MS = quick ? 3_000 : 15_000;

/** The sidecar, and the tenure-run and program beside it. */
interface Pod {
  readonly sidecar: Sidecar;
  readonly supervisor: Singleton;
}

type Target = "pod" | "sidecar";

const startsOf = ({ supervisor }: Pod): readonly number[] =>
  [...supervisor.output.matchAll(/^pid (?<pid>\d+)$/gmu)].map(({ groups }) => Number(groups?.["pid"]));

const stopsOf = ({ supervisor }: Pod): number => supervisor.output.match(/stopping |already expired/gu)?.length ?? 0;

function processesOf(pod: Pod, target: Target): readonly number[] {
  const others = [pod.supervisor.pid, startsOf(pod).at(-1)].map((pid) => present(pid, "the worker must be running"));
  return [pidOf(pod.sidecar.child), ...(target === "pod" ? others : [])];
}

async function withWorker<T>(group: LocalGroup, script: string, run: (pod: Pod) => Promise<T>): Promise<T> {
  const sidecar = await group.untilFormed();
  const command = [MAIN.replace(/main\.js$/u, "tenure-run"), "sh", "-c", `echo "pid $$"; ${script}`];
  const supervisor = new Singleton(command, `http://127.0.0.1:${sidecar.ports.api}`);
  try {
    return await run({ sidecar, supervisor });
  } finally {
    await supervisor.stop();
  }
}

async function untilWorking(group: LocalGroup, pod: Pod): Promise<void> {
  await group.until("the worker", () => (startsOf(pod).length > stopsOf(pod) ? true : null));
}

/** Returns the deadline of a renewal that has just happened. */
async function nextRenewal(sidecar: Sidecar): Promise<number> {
  const deadline = async (): Promise<number> => Number((await sidecar.leader()).deadlineMonotonicNs) / 1e6;
  const earlierMs = await deadline();
  for (;;) {
    const deadlineMs = await deadline();
    if (deadlineMs > earlierMs + 100) return deadlineMs;
    await delay(10);
  }
}

async function survivesStall(group: LocalGroup, pod: Pod, target: Target, stallMs: number): Promise<boolean> {
  await untilWorking(group, pod);
  const stops = stopsOf(pod);
  const pids = processesOf(pod, target);
  const deadlineMs = await nextRenewal(pod.sidecar);
  await delay(WORST_PHASE_MS);

  for (const pid of pids) process.kill(pid, "SIGSTOP");
  await delay(stallMs);
  // The program comes first, because tenure-run may kill it at once.
  for (const pid of pids.toReversed()) process.kill(pid, "SIGCONT");

  await delay(Math.max(0, deadlineMs - Number(process.hrtime.bigint()) / 1e6) + 200);
  return stopsOf(pod) === stops;
}

async function longestStall(group: LocalGroup, pod: Pod, target: Target): Promise<string> {
  let { shortestMs, longestMs } = SEARCH;
  for (let step = 0; step < SEARCH.steps; step += 1) {
    const stallMs = Math.round((shortestMs + longestMs) / 2);
    let hasSurvived = true;
    for (let run = 0; run < SEARCH.repetitions && hasSurvived; run += 1)
      hasSurvived = await survivesStall(group, pod, target, stallMs);
    if (hasSurvived) shortestMs = stallMs;
    else longestMs = stallMs;
  }

  const survived = shortestMs === SEARCH.shortestMs ? "no stall" : `${shortestMs} ms`;
  return `survives ${survived}${longestMs === SEARCH.longestMs ? "" : `, but not ${longestMs} ms`}`;
}

async function starve(group: LocalGroup, pod: Pod, target: Target, millicores: number): Promise<string> {
  await untilWorking(group, pod);
  const pids = processesOf(pod, target);
  const throttle = new Throttle(`tenure-bench-stalls-${process.pid}`, millicores / 1_000);
  try {
    for (const pid of pids) throttle.starve(pid);
    await delay(STARVATION_MS);
    const outcome = stopsOf(pod) === 0 ? "keeps running" : "is stopped";
    const stretch = pod.sidecar.log.some(({ event }) => event === "leaseStretched") ? "stretched" : "unchanged";
    return `${outcome} (${throttle.throttledPeriods} throttled periods, lease ${stretch})`;
  } finally {
    // A restarted worker has inherited the cgroup.
    for (const pid of [...pids, ...startsOf(pod).slice(-1)]) throttle.release(pid);
    throttle.remove();
  }
}

// Without stretching, every stall is like the first, so one group serves the whole search.
await withGroup(
  (group) =>
    withWorker(group, "exec sleep 1000", async (pod) => {
      for (const target of ["pod", "sidecar"] as const)
        console.log(`SIGSTOP of the ${target}: the worker ${await longestStall(group, pod, target)}`);
    }),
  { env: { ...LEASE, TENURE_MAX_LEASE_STRETCH: "1" } },
);

const QUOTAS = [
  ["pod", 100],
  ["pod", 20],
  ["sidecar", 10],
] as const;

if (throttleRoot() === null) throw new Error("CPU starvation needs a CPU cgroup; run the benchmark as root on Linux");
for (const [target, millicores] of QUOTAS) {
  const outcome = await withGroup(
    (group) => withWorker(group, "while :; do :; done", (pod) => starve(group, pod, target, millicores)),
    { env: LEASE },
  );
  console.log(`${millicores}m of CPU for the ${target}, for ${STARVATION_MS / 1_000} s: the busy worker ${outcome}`);
}
