/**
 * `npm run verify -- fuzz` runs coverage-guided fuzzing on all parsers of external input. `--help` lists the options.
 *
 * If an invariant is violated, it writes the shrunk input to a file, prints the replay command and exits with status 1.
 */
import { mkdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { readOptions } from "../support/options.ts";
import { Coverage } from "./engine/coverage.ts";
import { fuzz, type Failure, type Progress } from "./engine/loop.ts";
import { minimizeCorpus } from "./engine/minimize.ts";
import { failureOf } from "./engine/shrink.ts";
import type { Target } from "./engine/target.ts";
import { readInputs, toLine, writeInputs } from "./engine/corpus-file.ts";
import { startWatchdog } from "./engine/watchdog.ts";
import { isTargetName, TARGET_NAMES, TARGETS, type TargetName } from "./targets/index.ts";

const ROOT = dirname(dirname(import.meta.dirname));
const REPORT_EVERY_MS = 5_000;
const DEFAULT_SECONDS = 30;

const { values, number, refuse } = readOptions({
  name: "fuzz",
  about: `
Feeds mutated inputs to the parsers of external input, keeps those that reach new code or produce a new outcome, and
shrinks and saves each input that violates an invariant.

Targets: ${TARGET_NAMES.join(", ")}.
`,
  options: {
    target: { type: "string", takes: "NAME", default: "all", about: "one of the targets above" },
    seconds: {
      type: "string",
      takes: "S",
      about: `time for each target (default: ${DEFAULT_SECONDS}, or unlimited with --inputs)`,
    },
    inputs: { type: "string", takes: "N", about: "stop after this many inputs; unlimited by default" },
    seed: { type: "string", takes: "S", default: "1", about: "seed of the mutations" },
    "no-coverage": { type: "boolean", default: false, about: "use only outcomes as feedback, which is faster" },
    keep: { type: "boolean", default: false, about: "add the newly kept inputs to the corpus" },
    minimize: {
      type: "boolean",
      default: false,
      about: "reduce the corpus while preserving its coverage and outcomes",
    },
    replay: { type: "string", takes: "FILE", about: "run the inputs in this file once" },
  },
  exit: "0 if no invariant was violated, otherwise 1",
});

function namesOf(given: string): readonly TargetName[] {
  if (given === "all") return TARGET_NAMES;
  if (isTargetName(given)) return [given];
  return refuse(`unknown target "${given}"`);
}

const names = namesOf(values.target);
const seed = number("seed", 0);
const limit = number("inputs", 0);
const isLong = values.seconds !== undefined || values.inputs !== undefined;
const forSeconds = isLong ? number("seconds", 0, "any") : DEFAULT_SECONDS;

function corpusOf(name: string): string {
  return join(import.meta.dirname, "corpus", `${name}.txt`);
}

function regressionsOf(name: string): string {
  return join(import.meta.dirname, "regressions", `${name}.txt`);
}

function isCounted(target: Target): (path: string) => boolean {
  return (path) => target.covers.some((prefix) => relative(ROOT, path).startsWith(prefix));
}

function reportFailure(name: string, { input, message }: Failure, at: number): void {
  const directory = join(tmpdir(), "tenure-fuzz");
  mkdirSync(directory, { recursive: true });
  const path = join(directory, `${name}-${process.pid}-${at}.txt`);
  writeInputs(path, [input]);
  console.log(`\n${name} FAILED: ${message}`);
  console.log(`  input   ${toLine(input).slice(0, 400)}`);
  console.log(`  replay  npm run verify -- fuzz --target ${name} --replay ${path}\n`);
  process.exitCode = 1;
}

async function campaign(name: TargetName): Promise<void> {
  // Coverage must start before the target is loaded, so the filter is set afterward from `covers`.
  let counts: (path: string) => boolean = () => false;
  const coverage = values["no-coverage"] ? null : new Coverage((path) => counts(path));
  await coverage?.start();
  const target = await TARGETS[name]();
  counts = isCounted(target);
  const corpus = [...readInputs(regressionsOf(name)), ...readInputs(corpusOf(name))];
  const startMs = performance.now();
  const untilMs = startMs + 1_000 * forSeconds;
  let reportedMs = startMs;
  const line = ({ inputs, kept, outcomes, findings }: Progress): string => {
    const seconds = (performance.now() - startMs) / 1_000;
    const covered = coverage === null ? "not measured" : `${(100 * coverage.fraction).toFixed(1)} %`;
    const { user, system } = process.cpuUsage();
    const cpuSeconds = (user + system) / 1e6;
    const rate = `${(inputs / seconds).toFixed(0)}/s, ${(inputs / cpuSeconds).toFixed(0)} per CPU second`;
    const found = `${outcomes} outcomes, ${kept} kept, ${findings} findings`;
    return `${name}: ${inputs} inputs in ${seconds.toFixed(0)} s (${rate}), blocks reached ${covered}, ${found}`;
  };
  const watchdog = startWatchdog(name);
  const result = await fuzz({
    target,
    seed,
    corpus,
    coverage,
    watch: (input) => (input === null ? watchdog.idle() : watchdog.watch(input)),
    isOver: (inputs) => inputs >= limit || performance.now() >= untilMs,
    progress: (progress) => {
      if (performance.now() - reportedMs < REPORT_EVERY_MS) return;
      reportedMs = performance.now();
      console.log(line(progress));
    },
  });
  for (const [at, found] of result.failures.entries()) reportFailure(name, found, at);
  console.log(
    `${line(result)}, seed ${seed}, slowest ${result.slowestMs.toFixed(1)} ms: ${toLine(result.slowest).slice(0, 80)}`,
  );
  if (values.keep) writeInputs(corpusOf(name), [...corpus, ...result.fresh]);
  await watchdog.stop();
  await target.close?.();
  coverage?.stop();
}

async function replay(name: TargetName, path: string): Promise<void> {
  const inputs = readInputs(path);
  if (inputs.length === 0) return refuse(`${path} is missing or has no input`);
  const target = await TARGETS[name]();
  for (const input of inputs) {
    const message = await failureOf(target, input);
    console.log(message ?? `ok: ${await target.run(input)}`);
    if (message !== null) process.exitCode = 1;
  }
  await target.close?.();
}

async function minimize(name: TargetName): Promise<void> {
  let counts: (path: string) => boolean = () => false;
  const coverage = new Coverage((path) => counts(path));
  await coverage.start();
  const target = await TARGETS[name]();
  counts = isCounted(target);
  const inputs = readInputs(corpusOf(name));
  const fewer = await minimizeCorpus(target, inputs, coverage);
  writeInputs(corpusOf(name), fewer);
  console.log(`${name}: reduced ${inputs.length} inputs to ${fewer.length}`);
  await target.close?.();
  coverage.stop();
}

for (const name of names) {
  if (values.replay !== undefined) await replay(name, values.replay);
  else if (values.minimize) await minimize(name);
  else await campaign(name);
}
