/** The entry point of `npm run verify -- chaos`, which injects faults into real processes. See `--help`. */
import { constants } from "node:os";
import { join } from "node:path";
import { messageOf } from "../../src/base/errors.ts";
import { buildDist, isStale } from "../../scripts/build.ts";
import { type CampaignRequest, HELP, readArguments } from "./arguments.ts";
import { runCampaign } from "./campaign.ts";
import { describe, roundsOf } from "./schedule.ts";

const EXIT_VIOLATION = 1;
const EXIT_USAGE = 2;
const PLANNED_ROUNDS = 20;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
const BUNDLE = join(import.meta.dirname, "..", "..", "dist", "main.js");

const print = (text: string): void => void process.stdout.write(`${text}\n`);

/** Aborts on the first signal. A second signal exits immediately, and the cleanup process removes what is left. */
function abortOnSignals(): AbortSignal {
  const controller = new AbortController();
  for (const signal of SIGNALS) {
    process.on(signal, () => {
      if (controller.signal.aborted) process.exit(128 + constants.signals[signal]);
      controller.abort(signal);
    });
  }
  // Stop when the reader closes the pipe, as `| head` does.
  process.stdout.on("error", () => controller.abort("SIGHUP"));
  return controller.signal;
}

async function bundleOf({ bundle }: CampaignRequest): Promise<string> {
  if (bundle !== null) return bundle;
  if (isStale()) await buildDist();
  return BUNDLE;
}

function printPlan(request: CampaignRequest): void {
  for (const round of roundsOf(request)) {
    if (round.number > (request.rounds ?? PLANNED_ROUNDS)) return;
    print(describe(round));
  }
}

async function main(): Promise<number> {
  const request = readArguments(process.argv.slice(2));
  if (request.kind === "help") {
    process.stdout.write(HELP);
    return 0;
  }
  if (request.kind === "error") {
    process.stderr.write(`chaos: ${request.message}\n\n${HELP}`);
    return EXIT_USAGE;
  }
  if (request.kind === "plan") {
    printPlan(request);
    return 0;
  }
  const { seed, nodes, leaseMs, minutes } = request;
  print(`seed ${seed}, ${nodes} pods, lease ${leaseMs} ms, up to ${minutes} minutes`);
  const signal = abortOnSignals();
  const { passed, interrupted } = await runCampaign(request, await bundleOf(request), signal, print);
  if (!passed) return EXIT_VIOLATION;
  return interrupted ? 128 + constants.signals.SIGINT : 0;
}

try {
  // Exit explicitly, because keep-alive sockets would keep the process running.
  process.exit(await main());
} catch (error) {
  process.stderr.write(`chaos: ${messageOf(error)}\n`);
  process.exit(EXIT_VIOLATION);
}
