/** Starts sidecars with the settings of an earlier version, which had no group lease. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { createGroup } from "../support/process-test.ts";
import { assertSafety } from "../support/violation.ts";

it("three local sidecars form a group once all have started, and log the ignored settings", async () => {
  const group = await createGroup({ size: 3, env: { TENURE_GROUP_LEASE: "", TENURE_REPLICAS: "3" } });
  await group.startMember("app-0");
  await group.startMember("app-1");
  const waits = await group.member("app-0").logged(({ code }) => code === "group_lease_unavailable");
  expect(waits["message"]).toMatch(/^waiting for .*app-2 to start and register in /u);
  const early = await Promise.all(group.members.map((member) => member.leader()));
  assertSafety(() => expect(early).toMatchObject([{ name: null }, { name: null }]));

  await group.startMember("app-2");
  const holder = await group.untilFormed();
  expect(
    (await readdir(join(group.directory, "app-peers.group-lease"))).filter((name) => name.endsWith(".pod")),
  ).toEqual(["app-0.pod", "app-1.pod", "app-2.pod"]);
  expect(await holder.metric("tenure_replicas")).toBe(3);
  for (const { log } of group.members) {
    expect(log.filter(({ event }) => event === "settingIgnored")).toMatchObject([{ setting: "TENURE_REPLICAS" }]);
  }
  // The bootstrap event is also logged under its legacy name.
  const bootstraps = group.members.flatMap(({ log }) =>
    log.filter(({ event }) => event === "founded" || event === "formed"),
  );
  expect(bootstraps.map(({ event }) => event)).toEqual(["founded", "formed"]);
});
