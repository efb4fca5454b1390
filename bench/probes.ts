/** The requests that the kubelet and Prometheus send to every sidecar. */
import type { Sidecar } from "../test/support/sidecar.ts";

/** The chart's probes, and a typical scrape interval. The kubelet opens a connection for each probe. */
const PROBES_MS = { "/readyz?recovering": 5_000, "/healthz": 10_000 };
const PROBE = { headers: { connection: "close" } };
const SCRAPE_MS = 15_000;

/** Repeats the request until the sidecar exits. An early exit fails the measurement, which reads files in /proc. */
export function repeatRequest(sidecar: Sidecar, request: () => Promise<unknown>, intervalMs: number): void {
  const timer = setInterval(() => void request().catch(() => null), intervalMs);
  void sidecar.exited.then(() => clearInterval(timer));
}

export function probeAndScrape(sidecar: Sidecar): void {
  for (const [path, ms] of Object.entries(PROBES_MS)) repeatRequest(sidecar, () => sidecar.ops(path, PROBE), ms);
  repeatRequest(sidecar, () => sidecar.ops("/metrics"), SCRAPE_MS);
}
