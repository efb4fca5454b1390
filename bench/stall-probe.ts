/** Preloaded into a sidecar. On SIGUSR2, it logs what the event loop has done since the previous signal. */
export interface ProbeReport {
  readonly event: "probe";
  readonly serial: number;
  /** The longest time between two ticks of a timer, less its interval. */
  readonly stallMs: number;
  /** The most CPU time between two ticks, which other processes do not inflate. */
  readonly stallCpuMs: number;
  readonly cpuMs: number;
}

const TICK_MS = 10;

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

let last = { atMs: performance.now(), cpuMs: cpuMs() };
let period = { serial: 1, stallMs: 0, stallCpuMs: 0, startCpuMs: last.cpuMs };

function tick(): void {
  const now = { atMs: performance.now(), cpuMs: cpuMs() };
  period.stallMs = Math.max(period.stallMs, now.atMs - last.atMs - TICK_MS);
  period.stallCpuMs = Math.max(period.stallCpuMs, now.cpuMs - last.cpuMs);
  last = now;
}

setInterval(tick, TICK_MS).unref();
process.on("SIGUSR2", () => {
  tick();
  const { startCpuMs, ...longest } = period;
  const report: ProbeReport = { event: "probe", ...longest, cpuMs: last.cpuMs - startCpuMs };
  console.log(JSON.stringify(report));
  period = { serial: period.serial + 1, stallMs: 0, stallCpuMs: 0, startCpuMs: last.cpuMs };
});
