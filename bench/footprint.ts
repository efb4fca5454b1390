/**
 * Measures a sidecar's memory, CPU usage and startup time against a bare node:http process, using /proc. The sidecar
 * belongs to a real group of three, and is polled, probed and scraped beforehand, as it would be in a pod.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import type { LocalGroup } from "../test/support/local-group.ts";
import type { Sidecar } from "../test/support/sidecar.ts";

const KIB_PER_MIB = 1_024;
const NS_PER_MS = 1_000_000;
const SETTLE_MS = 5_000;
const POLL_MS = 100;
const BARE = "require('http').createServer((q, r) => r.end('x')).listen(0, () => console.log('up'))";

export interface Footprint {
  /**
   * Memory above the bare process, in MiB: the leader before any request, the leader after the load, and a follower.
   */
  readonly freshMiB: number;
  readonly holderMiB: number;
  readonly followerMiB: number;
  readonly bareMiB: number;
  /** The memory that the pods of a node cannot share. */
  readonly anonymousMiB: { readonly holder: number; readonly follower: number; readonly bare: number };
  /** Percent of one core. */
  readonly holderCpu: number;
  readonly followerCpu: number;
  /** The highest CPU usage and memory among the comparison processes, or null if there are none. */
  readonly others: { readonly cpu: number; readonly residentMiB: number } | null;
}

export function pidOf(child: ChildProcess): number {
  if (child.pid === undefined) throw new Error("the process did not start");
  return child.pid;
}

export function residentMiB(pid: number): number {
  return statusMiB(pid, /VmRSS:\s+(\d+)/);
}

export function peakResidentMiB(pid: number): number {
  return statusMiB(pid, /VmHWM:\s+(\d+)/);
}

export function anonymousMiB(pid: number): number {
  return statusMiB(pid, /RssAnon:\s+(\d+)/);
}

function statusMiB(pid: number, field: RegExp): number {
  const found = field.exec(readFileSync(`/proc/${pid}/status`, "utf8"));
  return Number(found?.[1] ?? Number.NaN) / KIB_PER_MIB;
}

/** The CPU time of all threads. This reads schedstat, because /proc/PID/stat has a resolution of only 10 ms. */
export function cpuMs(pid: number): number {
  const durations = readdirSync(`/proc/${pid}/task`).map((thread) => {
    const [ns] = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(" ");
    return Number(ns) / NS_PER_MS;
  });
  return durations.reduce((sum, duration) => sum + duration, 0);
}

async function startBare(): Promise<{ readonly child: ChildProcess; readonly startMs: number }> {
  const startedAt = performance.now();
  const child = spawn(process.execPath, ["-e", BARE], { stdio: ["ignore", "pipe", "inherit"] });
  if (child.stdout !== null) await once(child.stdout, "data");
  return { child, startMs: performance.now() - startedAt };
}

async function applyLoad(members: readonly Sidecar[], durationMs: number): Promise<void> {
  const end = performance.now() + durationMs;
  while (performance.now() < end) {
    await Promise.all(
      members.map(async (member) => {
        await member.leader();
        for (const path of ["/healthz", "/readyz", "/metrics"]) await member.ops(path);
      }),
    );
    await delay(POLL_MS);
  }
}

/**
 * Applies load for `durationMs`, then measures the idle group for the same duration.
 *
 * @param others The IDs of idle processes to compare with.
 */
export async function measureFootprint(
  group: LocalGroup,
  durationMs: number,
  others: readonly number[],
): Promise<Footprint> {
  const holder = await group.untilFormed();
  const { child } = await startBare();
  try {
    await delay(SETTLE_MS);
    const members = [holder, ...group.othersThan(holder)];
    const all = [...members.map((member) => pidOf(member.child)), pidOf(child)];
    const freshMiB = residentMiB(pidOf(holder.child));
    await applyLoad(members, durationMs);
    const before = [...all, ...others].map(cpuMs);
    await delay(durationMs);
    const cpu = [...all, ...others].map((pid, index) => ((cpuMs(pid) - (before[index] ?? 0)) / durationMs) * 100);
    const memory = all.map(residentMiB);
    const bareMiB = memory.at(-1) ?? Number.NaN;
    const anonymous = all.map(anonymousMiB);
    return {
      freshMiB: freshMiB - bareMiB,
      holderMiB: (memory[0] ?? Number.NaN) - bareMiB,
      followerMiB: Math.max(...memory.slice(1, -1)) - bareMiB,
      bareMiB,
      anonymousMiB: {
        holder: anonymous[0] ?? Number.NaN,
        follower: Math.max(...anonymous.slice(1, -1)),
        bare: anonymous.at(-1) ?? Number.NaN,
      },
      holderCpu: cpu[0] ?? Number.NaN,
      followerCpu: Math.max(...cpu.slice(1, members.length)),
      others:
        others.length === 0
          ? null
          : { cpu: Math.max(...cpu.slice(all.length)), residentMiB: Math.max(...others.map(residentMiB)) },
    };
  } finally {
    child.kill();
  }
}

/** Measures the milliseconds from process start to listening, for a sidecar and for the bare server. */
export async function measureStarts(
  group: LocalGroup,
  runs: number,
): Promise<{ readonly sidecar: readonly number[]; readonly bare: readonly number[] }> {
  const sidecar: number[] = [];
  const bare: number[] = [];
  const [name = ""] = group.names;
  for (let run = 0; run < runs; run += 1) {
    const member: Sidecar = group.member(name);
    await member.stop();
    const startedAt = performance.now();
    await group.startMember(name);
    sidecar.push(performance.now() - startedAt);
    const { child, startMs } = await startBare();
    bare.push(startMs);
    child.kill();
  }
  return { sidecar, bare };
}
