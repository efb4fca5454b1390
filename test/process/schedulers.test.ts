/** Runs the same scheduled job in three pods with each supported scheduler. Each run must happen in only one pod. */
import { afterAll, beforeAll, describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { LocalGroup } from "../support/local-group.ts";
import { Singleton } from "../support/singletons.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { INSTALL_TIMEOUT_MS } from "./support/python-packages.ts";
import { SCHEDULER_EXAMPLES } from "./support/scheduler-examples.ts";
import { checkSafetyAtEnd, retryTimeouts } from "../support/safety.ts";
import { waitFor } from "../support/timeout.ts";

retryTimeouts();

/** The examples schedule their job every 2 s. */
const INTERVAL_MS = 2_000;
/** Long enough to start three Spring applications on a busy machine. */
const START_MS = 90_000;
/** The tolerance for a timer that fires early. */
const EARLY_MS = 100;
const RUN = /(?<at>\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d[.,\d]*Z?).*(?:writes the report|Sending due task report)/gu;

const runsOf = ({ output }: Singleton): readonly number[] =>
  [...output.matchAll(RUN)].map(({ groups }) => Date.parse(groups?.["at"]?.replace(",", ".") ?? ""));

describe("a job that is scheduled in three pods runs in only one, and continues when that pod is killed", () => {
  let group: LocalGroup;
  beforeAll(async () => {
    group = await LocalGroup.start({ size: 3, leaseDuration: "2s" });
  });
  afterAll(() => group.stop());

  it.for(SCHEDULER_EXAMPLES)("with $name", { timeout: 2 * INSTALL_TIMEOUT_MS }, async (example, context) => {
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const missing = missingProgram(example.needs);
    const why = missing === null ? await example.install(directory.path) : `needs ${missing}`;
    context.skip(why !== null, why ?? "");
    const command = example.command(directory.path);
    const schedulers = group.members.map(({ ports }) => new Singleton(command, `http://127.0.0.1:${ports.api}`));
    onTestFinished(async () => void (await Promise.all(schedulers.map((each) => each.stop()))));
    onTestFailed(() => console.error(schedulers.map(({ output }) => output).join("\n---\n")));

    checkSafetyAtEnd(() => {
      const planned = schedulers.flatMap(runsOf).map((at) => Math.floor((at + EARLY_MS) / INTERVAL_MS));
      const repeated = planned.filter((run, index) => planned.indexOf(run) !== index);
      return repeated.map((run) => `the job that was due at ${run * INTERVAL_MS} ran more than once`);
    });

    const running = (): Singleton => schedulers.find((each) => runsOf(each).length > 0) ?? expect.fail("no job runs");
    const killed = await waitFor(running, START_MS);
    killed.kill("SIGKILL");
    await killed.exited;
    const runsElsewhere = (): number => schedulers.flatMap((each) => (each === killed ? [] : runsOf(each))).length;
    const before = runsElsewhere();
    await group.until("the job to run in another pod", () => runsElsewhere() > before + 1 || null);
  });
});
