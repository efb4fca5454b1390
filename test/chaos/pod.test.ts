/** Tests that an application can be restarted at any point in its sidecar's lifecycle. */
import { expect, it, onTestFinished } from "vitest";
import { HEARTBEAT_MS, LEASE_MS } from "../support/process-test.ts";
import { checkSafetyAtEnd } from "../support/safety.ts";
import { MAIN } from "../support/sidecar.ts";
import { waitFor } from "../support/timeout.ts";
import { Testbed } from "./testbed.ts";

it("passes the API port to an application that starts before its sidecar is listening", async () => {
  const testbed = await Testbed.create({
    seed: 1,
    nodes: 1,
    leaseMs: LEASE_MS,
    heartbeatMs: HEARTBEAT_MS,
    kinds: [],
    loopback: true,
    namedLocks: false,
    slowRate: 1,
    bundle: MAIN,
    print: () => undefined,
  });
  onTestFinished(() => testbed.close());
  checkSafetyAtEnd(() => testbed.violations);
  const [pod] = testbed.pods;
  if (pod === undefined) throw new Error("expected one pod");
  // Wait for a leader first. A sidecar that is killed during bootstrap would have to wait for its group lease to
  // expire.
  await waitFor(() => expect(testbed.claims).not.toEqual([]));
  pod.expectsExit = true;
  await Promise.all([pod.running.crash(), pod.application?.crash()]);
  const started = testbed.startPod(pod);
  pod.startApplication();
  await started;
  const first = testbed.claims.length;
  await waitFor(() => expect(testbed.claims.length, JSON.stringify(pod.lastResponse)).toBeGreaterThan(first));
  expect(testbed.timeouts).toEqual([]);
});
