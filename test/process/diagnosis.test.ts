/** A wait that times out is a Violation if the state of the group explains it (LocalGroup.diagnose). */
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { LocalGroup } from "../support/local-group.ts";
import { Violation } from "../support/violation.ts";

const BUG = encodeURIComponent('process.on("SIGUSR2", () => { throw new Error("a planted bug"); });');

it("distinguishes a slow group and a forced exit from a split brain and from a crash", async () => {
  // Each pod has its own group name and group lease, so both of them lead.
  const group = await LocalGroup.create({
    size: 2,
    leaseDuration: "5s",
    env: (name): Record<string, string> => ({
      TENURE_SERVICE: `${name}.default.svc.cluster.local`,
      TENURE_GROUP_LEASE: `file:${join(group.directory, `lease-${name}`)}`,
      TENURE_DRAIN_TIMEOUT: "60s",
      NODE_OPTIONS: `--import=data:text/javascript,${BUG}`,
    }),
  });
  onTestFinished(() => group.stop());
  const first = await group.startMember("app-0");
  await group.holder();
  expect(await group.diagnose("timed out")).not.toBeInstanceOf(Violation);

  const second = await group.startMember("app-1");
  await group.holder("app-0");
  expect(await group.diagnose("timed out")).toBeInstanceOf(Violation);

  // A second signal during the drain makes the sidecar exit with status 1.
  second.kill("SIGTERM");
  await second.logged(({ event }) => event === "draining");
  second.kill("SIGTERM");
  expect(await second.exited).toMatchObject({ code: 1 });
  expect(await group.diagnose("timed out")).not.toBeInstanceOf(Violation);

  first.kill("SIGUSR2");
  await first.exited;
  await group.startMember("app-0");
  const { name, message } = await group.diagnose("timed out");
  expect([name, message]).toEqual(["Violation", expect.stringMatching(/^app-0 crashed .*a planted bug/su)]);
});
