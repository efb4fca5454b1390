/**
 * What a large lock table costs on a busy node: the locks that are lost, and the time without a leader, after a stall
 * and after each handover. Each sidecar has the CPU weight of the chart's request and no limit, and competes with one
 * busy neighbor for each core. It needs root and cgroup v1.
 */
import { spawn } from "node:child_process";
import { mkdirSync, rmdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { LockHolder } from "../test/process/support/lock-holder.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { type Leader, MAIN, type Sidecar } from "../test/support/sidecar.ts";
import { withGroup } from "./group.ts";

const { values } = parseArgs({
  options: {
    locks: { type: "string", default: "10000" },
    handovers: { type: "string", default: "5" },
    millicores: { type: "string", default: "50" },
    main: { type: "string", default: MAIN },
  },
});
const ROOT = "/sys/fs/cgroup/cpu";
/** The kubelet's weight for a request of one core. */
const SHARES_PER_CORE = 1_024;
const BATCH = 1_024;
/** Longer than a fully stretched grant, so that a hold that was not renewed after a handover has expired. */
const SETTLE_MS = 18_000;
const QUIET_MS = 8_000;
const STALL_MS = 3_000;
/** The resolution of the time without a leader. Faster polls would take much of a sidecar's CPU time. */
const POLL_MS = 500;
const EVENTS = 2 + Number(values.handovers);
/** A neighbor ends by itself, even if this process is killed. */
const BUSY_LOOP = `for (const end = Date.now() + ${EVENTS * 2 * SETTLE_MS}; Date.now() < end; );`;

const cgroups: string[] = [];

function giveWeight(pid: number | undefined, millicores: number): void {
  if (pid === undefined) throw new Error("the process is not running");
  const path = join(ROOT, `tenure-bench-${pid}`);
  mkdirSync(path);
  cgroups.push(path);
  writeFileSync(join(path, "cpu.shares"), String(Math.floor((millicores * SHARES_PER_CORE) / 1_000)));
  writeFileSync(join(path, "cgroup.procs"), String(pid));
}

/** The first application holds all locks, and each of the others waits for all of them. */
async function fill(group: LocalGroup, holder: LockHolder, waiters: readonly LockHolder[]): Promise<void> {
  const names = Array.from({ length: Number(values.locks) }, (_, nth) => `account/${nth}`);
  for (let from = 0; from < names.length; from += BATCH) {
    const batch = names.slice(from, from + BATCH);
    holder.send({ do: "acquire", names: batch });
    await group.until("a batch of locks", () => holder.tokens.size === from + batch.length || null);
    for (const waiter of waiters) waiter.send({ do: "acquire", names: batch });
    await delay(300);
  }
}

/** Polls every sidecar as an application does, and records when some application may lead. */
class Leadership {
  readonly #terms: { readonly pod: Sidecar; readonly fromMs: number; untilMs: number }[] = [];
  #isPolling = true;

  constructor(pods: readonly Sidecar[]) {
    for (const pod of pods) void this.#poll(pod);
  }

  get leader(): Sidecar | undefined {
    return this.#terms.findLast(({ untilMs }) => untilMs > performance.now())?.pod;
  }

  /** The leader's application stops before it resigns. */
  resign(leader: Sidecar, successor: Sidecar | undefined): void {
    for (const term of this.#terms) term.untilMs = Math.min(term.untilMs, performance.now());
    void leader.request("POST", "/resign", { body: { to: successor?.name } }).catch(() => null);
  }

  leaderlessMsSince(startMs: number): number {
    let leaderlessMs = 0;
    let coveredUntilMs = startMs;
    for (const { fromMs, untilMs } of this.#terms) {
      leaderlessMs += Math.max(0, fromMs - coveredUntilMs);
      coveredUntilMs = Math.max(coveredUntilMs, fromMs, untilMs);
    }
    return leaderlessMs + Math.max(0, performance.now() - coveredUntilMs);
  }

  stop(): void {
    this.#isPolling = false;
  }

  async #poll(pod: Sidecar): Promise<void> {
    while (this.#isPolling) {
      const askedAtMs = performance.now();
      const reply = await pod.request("GET", "/leader?stretch=true").catch(() => null);
      const response = JSON.parse(reply?.text ?? "null") as Leader | null;
      const term = { pod, fromMs: performance.now(), untilMs: askedAtMs + (response?.remainingMs ?? 0) };
      if (response?.isLeader === true && term.untilMs > term.fromMs) this.#terms.push(term);
      await delay(POLL_MS);
    }
  }
}

/** Runs an event, which resolves to its description, and prints what the applications saw until `durationMs` later. */
type Measure = (durationMs: number, event: () => string | Promise<string>) => Promise<void>;

async function runEvents(pods: readonly Sidecar[], leadership: Leadership, measure: Measure): Promise<void> {
  await measure(QUIET_MS, () => "the neighbors alone");

  await measure(SETTLE_MS, async () => {
    const stalled = pods.at(leadership.leader === pods.at(-1) ? -2 : -1);
    await stalled?.pause();
    await delay(STALL_MS);
    stalled?.resume();
    return `a stall of ${STALL_MS / 1_000} s in the follower ${stalled?.name}`;
  });

  for (let nth = 1; nth <= Number(values.handovers); nth += 1) {
    await measure(SETTLE_MS, () => {
      const { leader } = leadership;
      if (leader === undefined) return "no handover, because no pod leads";
      const successor = pods[(pods.indexOf(leader) + 1) % pods.length];
      leadership.resign(leader, successor);
      return `a handover from ${leader.name} to ${successor?.name}`;
    });
  }
}

async function run(group: LocalGroup): Promise<void> {
  await group.untilFormed();
  const pods = [...group.members];
  const leadership = new Leadership(pods);
  let lost = 0;
  // An application requests a lost lock again, so that each event meets as many waiters.
  const applications = pods.map((pod) => {
    const application: LockHolder = new LockHolder(pod, ({ kind, name }) => {
      if (kind !== "lost") return;
      lost += 1;
      application.send({ do: "acquire", names: [name] });
    });
    return application;
  });

  const measure: Measure = async (durationMs, event) => {
    const startMs = performance.now();
    lost = 0;
    const description = await event();
    await delay(durationMs);
    const seconds = [leadership.leaderlessMsSince(startMs), performance.now() - startMs].map((ms) => ms / 1_000);
    const [leaderless, total] = seconds.map((each) => each.toFixed(1));
    const held = applications.reduce((sum, { tokens }) => sum + tokens.size, 0);
    console.log(
      `${description}: no leader for ${leaderless} s of ${total} s; ${lost} locks lost, and ${held} held now`,
    );
  };

  const neighbors = [];
  try {
    const [holder, ...waiters] = applications;
    if (holder === undefined) throw new Error("expected a pod");
    await fill(group, holder, waiters);
    await delay(3_000);

    for (const { child } of pods) giveWeight(child.pid, Number(values.millicores));
    for (let core = 0; core < availableParallelism(); core += 1) {
      const neighbor = spawn(process.execPath, ["-e", BUSY_LOOP], { stdio: "ignore" });
      neighbors.push(neighbor);
      giveWeight(neighbor.pid, 1_000);
    }
    console.log(`${holder.tokens.size} locks are held, beside ${neighbors.length} busy neighbors`);
    await runEvents(pods, leadership, measure);
  } finally {
    leadership.stop();
    for (const neighbor of neighbors) neighbor.kill("SIGKILL");
    await Promise.all(applications.map((application) => application.crash()));
  }
}

try {
  await withGroup(run, { main: values.main });
} finally {
  for (const path of cgroups) rmdirSync(path);
}
