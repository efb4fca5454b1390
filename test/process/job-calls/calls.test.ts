/** Runs every row of table.ts with this checkout, and with the last release's tenure-run and sidecar. */
import { join } from "node:path";
import { beforeAll, describe, it, type TestContext, vi } from "vitest";
import { buildTenureRun } from "../../../scripts/build.ts";
import { RELEASED_VERSION, unpackClients, unpackProgram } from "../../support/last-release.ts";
import { MAIN } from "../../support/sidecar.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";
import { NEEDS, TENURE_RUN } from "../support/tenure-run.ts";
import { type Programs, Scenario } from "./scenario.ts";
import { DIFFERENCES, type Result, type Row, ROWS, type Situation } from "./table.ts";

const CURRENT: Programs = { sidecar: MAIN, tenureRun: TENURE_RUN };
const USUAL_PAUSES_SECONDS = [25, 40];

// The rows spend their time waiting for real minutes, so all of them run side by side.
vi.setConfig({ maxConcurrency: ROWS.length, testTimeout: 2 * HANG_TIMEOUT_MS });

/** These rows must finish their attempts within a minute, so they begin only after all sidecars have started. */
const hasDeadline = ({ situation: { every, event, job } }: Row): boolean =>
  every === "minute" && event === "-" && job !== "hangs";

/** The other rows start with the longest. */
function rankOf(row: Row): number {
  const { attempts, every } = row.situation;
  if (hasDeadline(row)) return 2;
  return Number(attempts) > 1 || every === "minute" ? 0 : 1;
}

const IN_ORDER = ROWS.toSorted((a, b) => rankOf(a) - rankOf(b));

/** Starting a sidecar is the main cost. Only this many groups start at once, so that they do not stall the others. */
const starting: Promise<unknown>[] = Array.from({ length: 4 }, () => Promise.resolve());

async function start(situation: Situation, programs: Programs, context: TestContext): Promise<Scenario> {
  const scenario = await Scenario.create(situation, programs);
  context.onTestFinished(() => scenario.stop());
  context.onTestFailed(() => console.error(scenario.logs));

  const started = Promise.allSettled(starting.splice(0, 1)).then(() => scenario.startSidecars());
  starting.push(started);
  await started;
  return scenario;
}

function withListedDifferences(name: string, result: Result): Result {
  const listed = { ...result };
  for (const { release, rows } of DIFFERENCES) if (release === RELEASED_VERSION) Object.assign(listed, rows[name]);
  return listed;
}

describe.skipIf(NEEDS !== "")(`a job's call${NEEDS}`, () => {
  let lastRelease: Programs;

  beforeAll(async () => {
    const { path, remove } = await createTemporaryDirectory();
    unpackClients(path);
    if (!buildTenureRun(path)) throw new Error("building the tenure-run of the last release needs a recent Go");
    lastRelease = { sidecar: await unpackProgram(path), tenureRun: join(path, "dist", "tenure-run") };
    return remove;
  });

  it.concurrent.for(IN_ORDER.map((row) => [row.name, row] as const))("%s", async ([name, row], context) => {
    const { expect } = context;
    const [newer, older] = await Promise.all([
      start(row.situation, CURRENT, context),
      start(row.situation, lastRelease, context),
    ]);
    if (hasDeadline(row)) await Promise.allSettled(starting);
    const [result, released] = await Promise.all([newer.play(), older.play()]);

    expect.soft(result, "a difference from the table").toEqual(row.result);
    expect.soft(released, `an unlisted difference in ${RELEASED_VERSION}`).toEqual(withListedDifferences(name, result));

    if (row.situation.every !== "minute") {
      const short = newer.pausesSeconds.filter((seconds, index) => seconds < (USUAL_PAUSES_SECONDS[index] ?? 0));
      expect(short, "the pauses that are shorter than usual").toEqual([]);
    }
  });
});
