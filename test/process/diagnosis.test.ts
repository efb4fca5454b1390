/** A wait that times out is retryable only if the state of the group does not explain it (LocalGroup.diagnose). */
import { join } from "node:path";
import { expect, it } from "vitest";
import { createGroup } from "../support/process-test.ts";
import { Timeout } from "../support/timeout.ts";
import { Violation } from "../support/violation.ts";

it("distinguishes a slow group from a split brain and from a crash", async () => {
  // Each pod has its own group name and group lease, so both of them lead.
  const group = await createGroup({
    size: 2,
    leaseDuration: "5s",
    env: (name): Record<string, string> => ({
      TENURE_SERVICE: `${name}.default.svc.cluster.local`,
      TENURE_GROUP_LEASE: `file:${join(group.directory, `lease-${name}`)}`,
      TENURE_DRAIN_TIMEOUT: "60s",
    }),
  });
  await group.startMember("app-0");
  await group.holder();
  expect(await group.diagnose("timed out")).toBeInstanceOf(Timeout);

  const second = await group.startMember("app-1");
  await group.holder("app-0");
  expect(await group.diagnose("timed out")).toBeInstanceOf(Violation);

  // A second signal during the drain makes the sidecar exit with status 1.
  second.kill("SIGTERM");
  await second.logged(({ event }) => event === "draining");
  second.kill("SIGTERM");
  await second.exited;
  const error = await group.diagnose("timed out");
  expect([error.name, error.message]).toEqual(["Error", expect.stringContaining("app-1 exited with an error")]);
});
