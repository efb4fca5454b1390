/**
 * Runs multi-process programs in which every process requests the lock. The processes are killed, paused, stopped and
 * replaced in random order, and only one may be active at a time. Set PROCESSES_SEED for another order, and
 * PROCESSES_ROUNDS to extend it.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { missingProgram } from "../../support/example-worker.ts";
import { LEASE_MS, monotonicMs, startGroup } from "../../support/process-test.ts";
import { MAIN } from "../../support/sidecar.ts";
import { workIntervalsOf } from "../../support/singletons.ts";
import { Campaign } from "./campaign.ts";
import { installPython } from "../../../scripts/python.ts";
import { WORKER_PACKAGES } from "../support/python-packages.ts";
import { checkJournalAtEnd } from "../support/work-journal.ts";
import { KINDS } from "./kinds.ts";
import { Pod } from "./pod.ts";
import { Store } from "./store.ts";
import { checkSafetyAtEnd } from "../../support/safety.ts";
import { expectWithin, HANG_TIMEOUT_MS } from "../../support/timeout.ts";

const { PROCESSES_SEED = 1, PROCESSES_ROUNDS = KINDS.length / 2 } = process.env;
const SEED = Number(PROCESSES_SEED);
const ROUNDS = Number(PROCESSES_ROUNDS);
/** After SIGKILL, the successor starts at the last deadline. The remainder is a margin for a busy machine. */
const NEXT_WITHIN_MS = 3 * LEASE_MS;
const HEALTH_CHECK_MS = 200;

/** The number of rounds is configurable, so the limit grows with it. */
const TIMEOUT_MS = HANG_TIMEOUT_MS + ROUNDS * 30_000;

describe("multi-process applications", () => {
  it.for([1, 3])(
    "have one active process at a time in a group of %i",
    { timeout: TIMEOUT_MS },
    async (size, context) => {
      context.skip(!existsSync(join(MAIN, "..", "tenure-run")), "needs go, and npm run build");
      const missing = missingProgram(["python3"]) ?? (await installPython(WORKER_PACKAGES));
      context.skip(missing !== null, missing ?? "");
      console.log(`PROCESSES_SEED=${SEED}`);
      const store = new Store();
      const port = await store.start();
      onTestFinished(() => store.close());
      // The lease is fixed, because the bound on a takeover counts from one lease.
      const env = { TENURE_APPLICATION_TIMEOUT: `${LEASE_MS}ms`, TENURE_MAX_LEASE_STRETCH: "1" };
      const group = await startGroup({ size, env });
      const journal = join(group.directory, "journal");
      checkJournalAtEnd(journal);
      checkSafetyAtEnd(() => store.violations());
      const pods = group.members.map(({ name, ports }) => {
        const url = `http://127.0.0.1:${ports.api}`;
        return new Pod(name, { HOME: group.directory, JOURNAL: journal, STORE_PORT: String(port), TENURE_URL: url });
      });
      onTestFinished(async () => void (await Promise.all(pods.map((pod) => pod.stop()))));
      onTestFailed(() => console.error(pods.map(({ name, output }) => `=== ${name}\n${output}`).join("\n")));
      const campaign = new Campaign({ group, pods, store, seed: SEED, leaseMs: LEASE_MS });
      await campaign.begin(KINDS);
      // A health check has no client ID, and must not keep the next process from acquiring the lock.
      const poll = (): void => group.members.forEach((member) => void member.leader().catch(() => null));
      const healthCheck = setInterval(poll, HEALTH_CHECK_MS);
      onTestFinished(() => clearInterval(healthCheck));

      for (let round = 0; round < (ROUNDS * size) / 3; round += 1) {
        await campaign.round(
          round,
          KINDS[(round + size) % KINDS.length] ?? expect.fail("there is a program kind at this index"),
        );
      }
      const endMs = monotonicMs();
      await campaign.works(({ atMs }) => atMs > endMs);
      await Promise.all(pods.map((pod) => pod.stop()));

      const spans = workIntervalsOf(journal);
      console.log(
        `${spans.length} tenures, ${store.refused} writes rejected; takeovers in ms: ${campaign.gapsMs.join(" ")}`,
      );
      expectWithin("the slowest takeover after kill -9", Math.max(...campaign.gapsMs), NEXT_WITHIN_MS);
    },
  );
});
