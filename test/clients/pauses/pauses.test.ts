/** Sweeps pauses across the stop time and the deadline, in every client library. Select one with `-t LANGUAGE`. */
import { afterAll, describe, expect, it } from "vitest";
import { missingProgram } from "../../support/example-worker.ts";
import { LocalGroup } from "../../support/local-group.ts";
import { checkSafety } from "../../support/safety.ts";
import type { Sidecar } from "../../support/sidecar.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";
import { waitFor } from "../../support/timeout.ts";
import { Driver } from "../driver.ts";
import { LIBRARIES } from "./libraries.ts";
import { APPLICATION_TIMEOUT_MS, hindrances, leaderSweep, losses, namedSweep } from "./plans.ts";
import { type Plan, type Subject, Trial } from "./trial.ts";
import { findFailures, findViolations } from "./verdict.ts";

const ENV = {
  TENURE_APPLICATION_TIMEOUT: `${APPLICATION_TIMEOUT_MS}ms`,
  TENURE_RENEWAL_TIMEOUT: "4s",
  TENURE_MAX_LEASE_STRETCH: "1",
};
const LOG_TIMEOUT_MS = 5_000;

const directory = await createTemporaryDirectory();
afterAll(() => directory.remove());

let lastStart: Promise<unknown> = Promise.resolve();

/** Starting all sidecars at once would stall the machine. */
function startGroupInTurn(): Promise<LocalGroup> {
  const start = lastStart.then(() => LocalGroup.start({ size: 1, defaultTiming: true, env: ENV }));
  lastStart = start.catch(() => null);
  return start;
}

/** A job does not wait for a sidecar that has only just started or resumed. */
async function untilGranting(sidecar: Sidecar): Promise<void> {
  await waitFor(async () => {
    expect((await sidecar.request("PUT", "/locks/ready/leader?client=test&try=2s")).status).toBe(200);
  });
}

describe.concurrent.each(LIBRARIES)("the client for $name", (library) => {
  let program: readonly string[] | undefined;

  it.for([...library.stoppedBy, ...library.hinderedBy])("handles %s", async (cause, context) => {
    const missing = missingProgram(library.needs);
    context.skip(missing !== null, `needs ${missing}`);
    const command = (program ??= library.command(directory.path));
    const group = await startGroupInTurn();
    context.onTestFinished(() => group.stop());
    const sidecar = group.member("app-0");
    const startWorker = (): Subject => {
      const worker = new Driver(command, `http://127.0.0.1:${sidecar.ports.api}`);
      context.onTestFinished(() => worker.kill("SIGKILL"));
      return { library, cause, sidecar, worker };
    };

    const trials: Trial[] = [];
    const failures: string[] = [];
    context.onTestFinished(() => checkSafety(() => trials.flatMap((trial) => findViolations(trial))));
    context.onTestFinished(() => expect(failures).toEqual([]));
    const play = async (subject: Subject, plans: readonly Plan[]): Promise<void> => {
      for (const plan of plans) {
        if (plan.loops.some(({ call }) => call === "job")) await untilGranting(sidecar);
        const trial = new Trial(subject, plan);
        trials.push(trial);
        await trial.run();
        // A library logs from another thread, so on a busy machine the warning can follow the end of the call.
        if (plan.threat === "a successor") {
          await waitFor(() => expect(findFailures(trial)).toEqual([]), LOG_TIMEOUT_MS).catch(() => null);
        }
        failures.push(...findFailures(trial));
      }
    };

    const subject = startWorker();
    if (library.stoppedBy.includes(cause)) {
      await Promise.all([play(subject, namedSweep(library)), play(startWorker(), leaderSweep(library))]);
      await play(subject, losses(library));
    } else await play(subject, hindrances(library));
  });
});
