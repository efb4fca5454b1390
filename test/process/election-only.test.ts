/** The election needs none of the features: real sidecars run here with an empty list of them. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { expectAfterDeadline, expectHigherToken, journalOf, startGroup } from "../support/process-test.ts";

const PROGRAM = join(import.meta.dirname, "support", "election-only.ts");
/** The harness passes the Node.js binary as the next argument. */
const command = () => ["sh", "-c", 'exec "$1" "$0"', PROGRAM];

it("sidecars without features elect a leader, fail over, hand over and export metrics", async () => {
  const group = await startGroup({ size: 3, command, env: { TENURE_DRAIN_TIMEOUT: "0s" } });
  const journal = journalOf(group);
  const first = await group.untilAgreed();
  const last = await first.leader();
  expect(last).toMatchObject({ isLeader: true, name: first.name, reason: "holder" });
  for (const path of ["/locks", "/session", "/jobs", "/cluster/locks", "/program"]) {
    expect((await first.request("GET", path)).status, path).toBe(404);
  }

  await first.crash();
  const second = await group.holder(first.name);
  const next = await journal.tenure((await second.leader()).token);
  expectHigherToken(next.token, last.token);
  expectAfterDeadline(await second.leader(), last);

  const { text } = await second.ops("/metrics");
  expect(text).toContain("\ntenure_is_leader 1\n");
  expect(text).toContain("\ntenure_failover_duration_seconds_count 1\n");
  expect(text).not.toMatch(/tenure_(?:locks_held|job|program|revision)/u);

  await group.startMember(first.name);
  await group.untilAgreed();
  second.kill("SIGTERM");
  expect(await second.exited).toStrictEqual({ code: 0, signal: null });
  expect((await (await group.holder(second.name)).leader()).isLeader).toBe(true);
});
