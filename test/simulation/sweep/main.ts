/** `npm run verify -- sweep` injects a fault at each step of each history. `--help` lists the options. */
import { matchesGlob } from "node:path";
import { readOptions } from "../../support/options.ts";
import { CONDITIONS } from "./conditions.ts";
import { HISTORIES } from "./histories.ts";
import type { Variant } from "./play.ts";
import { closestOf, commandOf, failuresOf, FAULT_NAMES, type Replay, replay, sweep, variantsOf } from "./sweep.ts";

const SHOWN_FAILURES = 3;

const { values, number, refuse } = readOptions({
  name: "sweep",
  about: `
Plays each history, in which authority moves while an old holder with a valid grant is absent, and then replays it with
one fault at each of its steps. Prints the history's smallest margins: the time from a holder's last deadline to the
next grant, of leadership and of a named lock. Also counts the plays in which the old holder's lock never moved while
the faults lasted. Once they have ended, both locks must be granted again in the documented time. The whole sweep takes
hours.

The first five options take names that are separated by commas, in which * matches any text. By default, they select
everything.

Histories: ${Object.keys(HISTORIES).join(", ")}.

Faults: ${FAULT_NAMES.join(", ")}.
`,
  options: {
    history: { type: "string", takes: "NAMES", about: "the histories" },
    lease: { type: "string", takes: "NAMES", about: `the old lease: ${CONDITIONS.lease.join(", ")}` },
    absence: { type: "string", takes: "NAMES", about: `how the old holder is lost: ${CONDITIONS.absence.join(", ")}` },
    clocks: { type: "string", takes: "NAMES", about: `the clock rates: ${CONDITIONS.clocks.join(", ")}` },
    fault: { type: "string", takes: "NAMES", about: "the faults" },
    seed: { type: "string", takes: "S", default: "1", about: "determines latencies, election timeouts and the sample" },
    sample: { type: "string", takes: "N", about: "inject only N faults for each history and set of conditions" },
    step: { type: "string", takes: "N", about: 'print the replay with one fault at step N; "none" lists the steps' },
  },
  exit: "0 if no guarantee was violated, otherwise 1",
});

type Filter = "history" | "fault" | keyof typeof CONDITIONS;

function select<Name extends string>(option: Filter, names: readonly Name[]): readonly Name[] {
  const selected = (values[option] ?? "*").split(",").flatMap((text) => {
    const matches = names.filter((name) => matchesGlob(name, text));
    return matches.length > 0 ? matches : refuse(`--${option} has nothing that matches "${text}"`);
  });
  return [...new Set(selected)];
}

function selectVariants(): readonly Variant[] {
  const leases = select("lease", CONDITIONS.lease);
  const absences = select("absence", CONDITIONS.absence);
  const rates = select("clocks", CONDITIONS.clocks);
  const variants = select("history", Object.keys(HISTORIES))
    .flatMap((history) => variantsOf(history, number("seed", 0)))
    .filter(
      ({ lease, absence, clocks }) => leases.includes(lease) && absences.includes(absence) && rates.includes(clocks),
    );
  return variants.length > 0 ? variants : refuse("these conditions apply to none of these histories");
}

function formatMargin(marginMs: number): string {
  return marginMs === Infinity ? "none" : `${marginMs.toFixed(1)} ms`;
}

async function showOne(variants: readonly Variant[]): Promise<void> {
  const [variant] = variants;
  const [fault, ...otherFaults] = select("fault", FAULT_NAMES);
  if (variant === undefined || variants.length > 1)
    return refuse("--step needs one --history, --lease, --absence and --clocks");
  const { steps } = await replay(variant, null);
  const step = values.step === "none" ? null : number("step", 0);
  if (fault === undefined || (step !== null && otherFaults.length > 0)) return refuse("--step needs one --fault");
  if (step !== null && step >= steps.length) return refuse(`the last step is ${steps.length - 1}`);

  const { transcript, margins, violation } = await replay(variant, step === null ? null : { step, fault });
  console.log(`${transcript()}\n`);
  if (step === null) {
    for (const [index, { atMs, pod, description }] of steps.entries())
      console.log(`step ${index}, after ${atMs.toFixed(1)} ms: ${pod} ${description}`);
  }
  console.log(`margins: leadership ${formatMargin(margins.leadership)}, named lock ${formatMargin(margins.named)}`);
  if (violation !== null) console.log(`FAILED: ${violation.message}`);
  if (violation !== null) process.exitCode = 1;
}

function describeUnmoved(unmoved: number, plays: number): string {
  return `${unmoved} (${Math.round((100 * unmoved) / plays)}%) in which the lock never moved`;
}

function countUnmoved(replays: readonly Replay[]): number {
  return replays.filter(({ outcome }) => !outcome.hasMoved).length;
}

function report(history: string, replays: readonly Replay[]): void {
  const failures = failuresOf(replays);
  const unmoved = describeUnmoved(countUnmoved(replays), replays.length);
  console.log(`${history}: ${replays.length} plays, ${unmoved}, ${failures.length} violations`);
  for (const kind of ["leadership", "named"] as const) {
    const closest = closestOf(replays, kind);
    if (closest === undefined) continue;
    console.log(
      `  ${kind.padEnd(10)} ${formatMargin(closest.outcome.margins[kind]).padStart(10)}  ${commandOf(closest)}`,
    );
  }
  for (const failure of failures.slice(0, SHOWN_FAILURES)) console.log(`FAILED: ${failure}`);
}

async function sweepAll(variants: readonly Variant[]): Promise<void> {
  const selection = { faults: select("fault", FAULT_NAMES), sample: number("sample", 0) };
  let plays = 0;
  let unmoved = 0;
  let violations = 0;
  for (const [history, own] of Map.groupBy(variants, (variant) => variant.history)) {
    const replays: Replay[] = [];
    for (const variant of own) replays.push(...(await sweep(variant, selection)));
    report(history, replays);
    plays += replays.length;
    unmoved += countUnmoved(replays);
    violations += failuresOf(replays).length;
  }
  const cpuSeconds = (process.cpuUsage().user / 1e6).toFixed(0);
  console.log(
    `${plays} plays in ${cpuSeconds} s of CPU time, ${describeUnmoved(unmoved, plays)}, ${violations} violations`,
  );
  if (violations > 0) process.exitCode = 1;
}

await (values.step === undefined ? sweepAll(selectVariants()) : showOne(selectVariants()));
