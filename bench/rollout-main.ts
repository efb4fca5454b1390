/** The entry point of `npm run verify -- rollout`. */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { readOptions } from "../test/support/options.ts";
import { type ChangeCost, measureRollout } from "./rollout.ts";
import { median, percentile } from "./statistics.ts";

const MUTEX_TIMEOUT_MS = 2_000;
/** The costs are reported as medians over ranges of this many sizes. */
const SIZES_PER_ROW = 10;
const SHOWN_PROBLEMS = 10;
const NS_PER_MS = 1e6;

const { number } = readOptions({
  name: "rollout",
  about: `
Takes a group of real sidecars with TLS through a rolling update, while every pod calls mutexes with a
timeout of 2 s. Reports the errors, the leader changes, and what joining and leaving cost at each size.
`,
  exit: "0 if no mutex call failed and no sidecar logged a warning; 1 otherwise",
  options: {
    size: { type: "string", takes: "N", default: "50", about: "number of pods" },
    surge: { type: "string", takes: "N", default: "1", about: "number of pods that are replaced at once" },
    pause: { type: "string", takes: "MS", default: "2000", about: "pause of each pod between two mutex calls" },
    "min-ready": { type: "string", takes: "S", default: "10", about: "wait before a voter is stopped" },
  },
});

function costRows(change: string, costs: readonly ChangeCost[]): readonly object[] {
  const bySize = costs.toSorted((a, b) => a.size - b.size);
  return [...Map.groupBy(bySize, ({ size }) => Math.ceil(size / SIZES_PER_ROW)).values()].map((range) => {
    const medianOf = (key: keyof ChangeCost, unit = 1): number =>
      Math.round(median(range.map((cost) => cost[key])) / unit);
    return {
      change,
      members: `${range[0]?.size} to ${range.at(-1)?.size}`,
      "duration (ms)": medianOf("durationMs"),
      "leader CPU (ms)": medianOf("leaderCpuMs"),
      "leader output (KiB)": medianOf("leaderWrittenBytes", 1_024),
    };
  });
}

const size = number("size", 2);
// All applications run in this process, so its stalls show whether the machine was overloaded.
const stalls = monitorEventLoopDelay();
stalls.enable();
const [surge, pauseMs] = [number("surge", 1), number("pause", 0)];
const minReadyMs = 1_000 * number("min-ready", 0);
const result = await measureRollout({ size, surge, pauseMs, minReadyMs, mutexTimeoutMs: MUTEX_TIMEOUT_MS });
const { durationMs, waitsMs, errors, violations, leaderChanges, warnings, joins, leaves } = result;
const [p50, p99, max] = [0.5, 0.99, 1].map((part) => percentile(waitsMs, part).toFixed(0));
console.log(`rolling update of ${size} pods in ${(durationMs / 1_000).toFixed(1)} s`);
console.log(`leader changes: ${leaderChanges}`);
console.log(`mutex calls: ${waitsMs.length}; wait p50 ${p50} ms, p99 ${p99} ms, max ${max} ms`);
console.log(`errors: ${errors.length}; violations of exclusion: ${violations}; warnings: ${warnings.length}`);
console.log(`longest stall of the applications: ${(stalls.max / NS_PER_MS).toFixed(0)} ms`);
for (const problem of [...errors.slice(0, SHOWN_PROBLEMS), ...warnings.slice(0, SHOWN_PROBLEMS)]) console.log(problem);
console.table([...costRows("join", joins), ...costRows("leave", leaves)]);
process.exitCode = errors.length + violations + warnings.length === 0 ? 0 : 1;
