/**
 * Whether a handover loses locks of a large table on a busy node. Each sidecar has the CPU weight of the chart's
 * request and no limit, and competes with one busy neighbor for each core. It needs root and cgroup v1.
 */
import { spawn } from "node:child_process";
import { mkdirSync, rmdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { LockHolder } from "../test/process/support/lock-holder.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { MAIN, type Sidecar } from "../test/support/sidecar.ts";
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
/** No handover begins later, which ends the run within three minutes. */
const LAST_HANDOVER_MS = 130_000;
/** A neighbor ends by itself, even if this process is killed. */
const BUSY_LOOP = "for (const end = Date.now() + 170_000; Date.now() < end; );";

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

function count({ log }: Sidecar, event: string): number {
  return log.filter((line) => line.event === event).length;
}

async function handOver(pods: readonly Sidecar[], takeLost: () => number): Promise<void> {
  const total = (event: string): number => pods.reduce((sum, pod) => sum + count(pod, event), 0);
  for (let nth = 1; nth <= Number(values.handovers) && performance.now() < LAST_HANDOVER_MS; nth += 1) {
    const before = takeLost();
    const stretches = total("leaseStretched");
    const requests = pods.map((pod) => pod.leader().catch(() => null));
    const position = (await Promise.race([Promise.all(requests), delay(3_000, [])])).findIndex(
      (each) => each?.isLeader,
    );
    const [leader, successor] = [pods[position], pods[(position + 1) % pods.length]];
    void leader?.request("POST", "/resign", { body: { to: successor?.name } }).catch(() => null);

    await delay(SETTLE_MS);
    const event = leader === undefined ? "no leader responded" : `from ${leader.name} to ${successor?.name}`;
    const rises = total("leaseStretched") - stretches;
    console.log(
      `handover ${nth}, ${event}: lost ${takeLost()} locks, and ${before} before; ${rises} rises of the lease`,
    );
  }
}

async function run(group: LocalGroup): Promise<void> {
  await group.untilFormed();
  const pods = [...group.members];
  let lost = 0;
  const applications = pods.map((pod) => new LockHolder(pod, ({ kind }) => (lost += Number(kind === "lost"))));
  const takeLost = (): number => {
    const taken = lost;
    lost = 0;
    return taken;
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
    // Losses in this time are due to the neighbors alone.
    await delay(8_000);
    await handOver(pods, takeLost);
  } finally {
    for (const neighbor of neighbors) neighbor.kill("SIGKILL");
    await Promise.all(applications.map((application) => application.crash()));
  }
}

try {
  await withGroup(run, { main: values.main });
} finally {
  for (const path of cgroups) rmdirSync(path);
}
