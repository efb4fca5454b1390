/** Rolls broken and working releases of a program under tenure-run out to real sidecars. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { startGroup } from "../support/process-test.ts";
import { unpackProgram } from "../support/last-release.ts";
import { MAIN, type Sidecar } from "../support/sidecar.ts";
import { waitFor } from "../support/timeout.ts";
import { NEEDS, startTenureRun, urlOf } from "./support/tenure-run.ts";

const SLEEPER = ["sleep", "1000"];
/** Longer than a probe of `probeOf` allows. */
const MIGRATION_MS = 11_000;

const probeOf = (kind: string, ...command: readonly string[]): string =>
  `--${kind}-probe=${JSON.stringify({ exec: { command }, periodSeconds: 1, timeoutSeconds: 4, failureThreshold: 2 })}`;

async function untilReadiness(pod: Sidecar, text: string): Promise<void> {
  const status = text === "ok" ? 200 : 503;
  await waitFor(async () => expect(await pod.ops("/readyz?recovering")).toMatchObject({ status, text: `${text}\n` }));
}

async function untilServing(pod: Sidecar): Promise<void> {
  await waitFor(async () => expect((await pod.cluster()).program).toMatchObject({ pod: pod.name, state: "ready" }));
}

async function verdictsOf(pod: Sidecar): Promise<readonly string[]> {
  const { revisions = [] } = await pod.cluster();
  return revisions.map(({ revision, verdict }) => `${revision} ${verdict}`).toSorted();
}

async function terminate(pod: Sidecar): Promise<void> {
  pod.kill("SIGTERM");
  await pod.exited;
}

describe.skipIf(NEEDS !== "")(`a verified rollout${NEEDS}`, () => {
  it("stops at a release that fails, waits for one that is alive, and completes with one that works", async () => {
    let [revision, main] = ["v1", MAIN];
    const group = await startGroup({
      size: 1,
      main: () => main,
      env: () => ({ TENURE_VERIFY_ROLLOUTS: "true", TENURE_TRIAL_DURATION: "1s", POD_TEMPLATE_HASH: revision }),
    });
    const old = await group.holder();
    startTenureRun(urlOf(old), SLEEPER);
    await waitFor(async () => expect(await old.metric('tenure_revision_state{state="proven"}')).toBe(1));
    const release = async (next: string): Promise<Sidecar> => {
      revision = next;
      const pod = await group.startMember("app-1");
      await waitFor(async () => expect((await pod.ops("/readyz?wait&recovering")).status).toBe(200));
      return pod;
    };

    const crashing = await release("v2");
    await untilReadiness(crashing, "revision v2 has not led successfully yet");
    expect(await startTenureRun(urlOf(crashing), ["sh", "-c", "exit 2"]).exited).toBe(2);
    await untilReadiness(crashing, "revision v2 failed: the program exited with status 2");
    expect(await crashing.metric('tenure_revision_state{state="failed"}')).toBe(1);
    await untilServing(old);
    await terminate(crashing);

    const hanging = await release("v3");
    const dead = join(group.directory, "dead");
    const probes = [probeOf("readiness", "false"), probeOf("liveness", "test", "!", "-e", dead)];
    const run = startTenureRun(urlOf(hanging), [...probes, ...SLEEPER]);
    await waitFor(async () => expect((await old.cluster()).trial).toEqual({ revision: "v3", pod: "app-1" }));
    await delay(MIGRATION_MS);
    await untilReadiness(hanging, "revision v3 has not led successfully yet");
    writeFileSync(dead, "");
    await untilReadiness(hanging, "revision v3 failed: the program failed a probe and exited with status 143");
    await untilServing(old);
    await run.stop();
    await terminate(hanging);

    // The program ignores SIGTERM, and its grace period outlasts this test.
    const stuck = await release("stuck");
    const probe = { exec: { command: ["false"] }, periodSeconds: 1, terminationGracePeriodSeconds: 3_600 };
    const stubborn = [`--startup-probe=${JSON.stringify(probe)}`, "sh", "-c", "trap '' TERM; exec sleep 1000"];
    const stuckRun = startTenureRun(urlOf(stuck), stubborn);
    await untilReadiness(stuck, "revision stuck failed: the program failed a probe and exited with status 137");
    await untilServing(old);
    await stuckRun.stop();
    await terminate(stuck);

    const working = await release("v4");
    const last = startTenureRun(urlOf(working), SLEEPER);
    await untilReadiness(working, "ok");
    await untilServing(working);
    await last.stop();
    await terminate(working);
    await terminate(old);

    // The verdicts outlive the group, and the last release reads their file even in a directory without a WAL.
    const alone = await release("v4");
    const verdicts = await verdictsOf(alone);
    expect(verdicts).toEqual(["stuck failed", "v1 proven", "v2 failed", "v3 failed", "v4 proven"]);
    await terminate(alone);
    rmSync(join(group.dataDir("app-1"), "wal"), { force: true });
    main = await unpackProgram(group.directory);
    const rolledBack = await release("v4");
    await untilReadiness(rolledBack, "ok");
    expect(await verdictsOf(rolledBack)).toEqual(verdicts);
  });
});
