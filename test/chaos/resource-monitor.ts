/**
 * Monitors the resource usage of the sidecars during a campaign: memory, file descriptors, sockets and log volume. It
 * also records stalls of the machine itself.
 *
 * Peaks are tracked per pod. A slow leak shows only in a long-lived process, so use `--fault` to exclude the faults
 * that kill processes when looking for one.
 */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { machineMs } from "../../demo/machine-clock.ts";
import type { Pod } from "./pod.ts";
import type { Interval } from "./record.ts";

export interface Peak {
  readonly name: string;
  readonly residentMib: number;
  readonly descriptors: number;
  readonly sockets: number;
  readonly logBytes: number;
  readonly longestUptimeS: number;
}

/** Each limit is above the highest observed value, and low enough for a leak to reach it within an hour. */
export const MAX_RESIDENT_MIB = 192;
export const MAX_DESCRIPTORS = 160;
export const MAX_SOCKETS = 120;
/** The total for all sidecars, per fault. A log line is about 200 bytes. */
export const MAX_LOG_BYTES_PER_FAULT = 40_000;

const SAMPLE_MS = 2_000;
const TICK_MS = 20;
/** A timer that fires later than this indicates a stall of the machine. */
const SLACK_MS = 25;

export class ResourceMonitor {
  readonly #pods: readonly Pod[];
  readonly #peaks = new Map<string, Peak>();
  readonly #startTimes = new Map<number, number>();
  readonly #stalls: Interval[] = [];
  #sampler: NodeJS.Timeout | null = null;
  #ticker: NodeJS.Timeout | null = null;

  constructor(pods: readonly Pod[]) {
    this.#pods = pods;
  }

  start(): void {
    this.#sampler = setInterval(() => this.#sample(), SAMPLE_MS);
    let dueMs = machineMs() + TICK_MS;
    this.#ticker = setInterval(() => {
      const nowMs = machineMs();
      if (nowMs - dueMs > SLACK_MS) this.#stalls.push({ fromMs: dueMs, toMs: nowMs });
      dueMs = nowMs + TICK_MS;
    }, TICK_MS);
  }

  stop(): void {
    if (this.#sampler !== null) clearInterval(this.#sampler);
    if (this.#ticker !== null) clearInterval(this.#ticker);
  }

  get peaks(): readonly Peak[] {
    return this.#pods.flatMap((pod) => {
      const peak = this.#peaks.get(pod.name);
      return peak === undefined ? [] : [{ ...peak, logBytes: pod.logBytes }];
    });
  }

  get stalls(): readonly Interval[] {
    return this.#stalls;
  }

  /** Returns how long the machine was stalled during the interval, as observed by the test bed's own timer. */
  stalledMs({ fromMs, toMs }: Interval): number {
    return this.#stalls.reduce(
      (sum, stall) => sum + Math.max(0, Math.min(toMs, stall.toMs) - Math.max(fromMs, stall.fromMs)),
      0,
    );
  }

  /** Describes each limit that was exceeded. */
  violations(faults: number): readonly string[] {
    const found = this.peaks.flatMap(({ name, residentMib, descriptors, sockets }) => [
      ...(residentMib > MAX_RESIDENT_MIB ? [`${name} used ${residentMib.toFixed(0)} MiB of memory`] : []),
      ...(descriptors > MAX_DESCRIPTORS ? [`${name} had ${descriptors} descriptors open`] : []),
      ...(sockets > MAX_SOCKETS ? [`${name} had ${sockets} sockets open`] : []),
    ]);
    const logBytes = this.peaks.reduce((sum, peak) => sum + peak.logBytes, 0);
    const perFault = logBytes / Math.max(1, faults);
    return perFault <= MAX_LOG_BYTES_PER_FAULT
      ? found
      : [...found, `${perFault.toFixed(0)} bytes of log output per fault`];
  }

  #sample(): void {
    for (const pod of this.#pods) {
      const pid = pod.sidecar?.child.pid;
      if (pid === undefined) continue;
      try {
        this.#recordUsage(pod.name, pid);
      } catch {
        // The process has just exited.
      }
    }
  }

  #recordUsage(name: string, pid: number): void {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    const residentMib = Number(/^VmRSS:\s+(\d+) kB$/mu.exec(status)?.[1] ?? 0) / 1_024;
    const open = readdirSync(`/proc/${pid}/fd`);
    const sockets = open.filter((fd) => linkOf(pid, fd).startsWith("socket:")).length;
    const startedMs = this.#startTimes.get(pid) ?? machineMs();
    this.#startTimes.set(pid, startedMs);
    const before = this.#peaks.get(name);
    this.#peaks.set(name, {
      name,
      residentMib: Math.max(before?.residentMib ?? 0, residentMib),
      descriptors: Math.max(before?.descriptors ?? 0, open.length),
      sockets: Math.max(before?.sockets ?? 0, sockets),
      logBytes: 0,
      longestUptimeS: Math.max(before?.longestUptimeS ?? 0, (machineMs() - startedMs) / 1_000),
    });
  }
}

function linkOf(pid: number, fd: string): string {
  try {
    return readlinkSync(`/proc/${pid}/fd/${fd}`);
  } catch {
    return "";
  }
}
