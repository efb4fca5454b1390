/**
 * Process metrics, sampled at each scrape. prom-client's default metrics are not used because they add about 50 series
 * to every pod, and their event loop monitor would by default raise the CPU usage of an idle sidecar by more than half.
 */
import { readdirSync } from "node:fs";
import type { MetricFactory } from "./metric-factory.ts";

/** Registers the metrics, and returns a function that updates them. */
export function createProcessMetrics(factory: MetricFactory, version: string, isJobPod: boolean): () => void {
  const resident = factory.gauge("process_resident_memory_bytes", "Resident memory of the process, in bytes.");
  const cpu = factory.counter("process_cpu_seconds_total", "Total user and system CPU time, in seconds.");
  const openFds = factory.gauge("process_open_fds", "Number of open file descriptors.");

  const startTime = factory.gauge(
    "process_start_time_seconds",
    "Start time of the process, in seconds since the Unix epoch.",
  );
  const build = factory.gauge(
    "tenure_build_info",
    "Always 1. The labels give the versions of tenure and Node.js. The chart's monitors rename node to exported_node.",
    ["version", "node"],
  );
  build.set({ version, node: process.versions.node }, 1);
  factory.gauge("tenure_in_job", "1 if this pod belongs to a Kubernetes Job, 0 otherwise.").set(Number(isJobPod));
  startTime.set(Date.now() / 1_000 - process.uptime());

  return () => {
    resident.set(process.memoryUsage.rss());
    const used = process.cpuUsage();
    cpu.reset();
    cpu.inc((used.user + used.system) / 1_000_000);
    openFds.set(countOpenFds());
  };
}

/** Excludes the descriptor that reads the directory. Returns NaN if there is no /proc. */
function countOpenFds(): number {
  try {
    return readdirSync("/proc/self/fd").length - 1;
  } catch {
    return Number.NaN;
  }
}
