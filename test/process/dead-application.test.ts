/** Tests a group in which only some sidecars have an application that polls them. */
import { setTimeout as delay } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { startGroup } from "../support/process-test.ts";
import type { Leader, Sidecar } from "../support/sidecar.ts";

const TIMEOUT_MS = 2_000;

/** Starts an application that sends consecutive long polls until the test ends. */
function startApplication(beside: Sidecar): () => Leader | null {
  let last: Leader | null = null;
  const stop = new AbortController();
  const polling = (async () => {
    while (!stop.signal.aborted) {
      const query = last === null ? "" : `?index=${last.index}&wait=500ms`;
      const { text } = await beside.request("GET", `/leader${query}`);
      last = JSON.parse(text) as Leader;
    }
  })();
  onTestFinished(async () => {
    stop.abort();
    await polling;
  });
  return () => last;
}

/** Reads `/cluster` as `tenure status` does, which does not count as application activity. */
async function clusterOf(
  member: Sidecar,
): Promise<{ readonly holder: string | null; readonly trouble: string | null }> {
  const { text } = await member.request("GET", "/cluster");
  return JSON.parse(text) as { holder: string | null; trouble: string | null };
}

it("leadership stays put while no application polls, then moves to the first pod whose application does", async () => {
  // The sidecar watches its own tenures to update the leader Service (which does not exist here). That must not count
  // as application activity.
  const env = { TENURE_APPLICATION_TIMEOUT: `${TIMEOUT_MS}ms`, TENURE_LEADER_SERVICE: "app-leader" };
  const group = await startGroup({ size: 3, env });
  const [first] = group.members;
  const name = await group.until("a holder", async () =>
    first === undefined ? null : (await clusterOf(first)).holder,
  );
  const holder = group.member(name);

  await delay(2 * TIMEOUT_MS);
  const { holder: still, trouble } = await clusterOf(holder);
  expect(still).toBe(name);
  expect(trouble).toMatch(
    /^this pod's application has not requested the lock for \d+ s\. Is it running\? This pod keeps/u,
  );
  expect(await holder.metric("tenure_application_silent_seconds")).toBeGreaterThan(TIMEOUT_MS / 1_000);

  const [active, dead] = group.othersThan(holder);
  if (active === undefined || dead === undefined) throw new Error("expected three members");
  const last = startApplication(active);
  await group.until("the lock to go to the pod with an application", () => (last()?.isLeader === true ? true : null));
  expect((await clusterOf(active)).trouble).not.toMatch(/Is it running\?$/u);
  expect((await clusterOf(dead)).trouble).toMatch(/Is it running\?$/u);
  const drained = await holder.logged(({ event }) => event === "draining");
  expect(drained).toMatchObject({ cause: "silence" });
});
