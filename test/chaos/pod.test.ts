/** Tests that a witness can be restarted at any point in its sidecar's lifecycle. */
import { expect, it, onTestFinished } from "vitest";
import { MAIN } from "../support/sidecar.ts";
import { Testbed } from "./testbed.ts";
import { within } from "./wait.ts";

/** Covers startup, bootstrap and one lease on a busy machine. */
const TIMEOUT_MS = 20_000;

it("passes the API port to a witness that starts before its sidecar is listening", async () => {
  const testbed = await Testbed.create({
    seed: 1,
    nodes: 1,
    leaseMs: 500,
    heartbeatMs: 100,
    kinds: [],
    loopback: true,
    namedLocks: false,
    slowRate: 1,
    bundle: MAIN,
    print: () => undefined,
  });
  onTestFinished(() => testbed.close());
  const [pod] = testbed.pods;
  if (pod === undefined) throw new Error("expected one pod");
  // Wait for a leader first. A sidecar that is killed during bootstrap would have to wait for its group lease to
  // expire.
  expect(await within(TIMEOUT_MS, () => testbed.claims.length > 0)).toBe(true);
  pod.expectsExit = true;
  await Promise.all([pod.running.crash(), pod.witness?.crash()]);
  const started = testbed.startPod(pod);
  pod.startWitness();
  await started;
  const first = testbed.claims.length;
  expect(await within(TIMEOUT_MS, () => testbed.claims.length > first), JSON.stringify(pod.lastResponse)).toBe(true);
  expect(testbed.violations).toEqual([]);
});
