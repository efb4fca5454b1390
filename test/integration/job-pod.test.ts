/** A client learns that it runs in the pod of a Kubernetes Job, where lost work must not start again. */
import { expect, it } from "vitest";
import { NodeApplication } from "../../src/node/services/application.ts";
import { LockPods } from "./support/lock-pods.ts";
import { SessionClient } from "./support/session-client.ts";

it.each([
  ["export-1", true],
  [null, undefined],
])("with the Job %j, a session and a poll report isJobPod as %j", async (jobName, expected) => {
  const pods = await LockPods.start(1, { jobName });

  expect(new SessionClient(pods, 0, "worker").all("hello")[0]?.isJobPod).toBe(expected);
  expect(new NodeApplication(pods.world.node(0)).leader("worker").isJobPod).toBe(expected);
});
