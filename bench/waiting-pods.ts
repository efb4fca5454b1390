/**
 * Measures the same number of real sidecars with and without TENURE_MAX_MEMBERS, one group after the other. Each has a
 * client that long-polls for leadership. The group lease is a file, so requests to the API server are not included.
 *
 *     node bench/waiting-pods.ts [--pods 50] [--max-members 16] [--seconds 60]
 */
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { LocalGroup } from "../test/support/local-group.ts";
import { type Leader, type Sidecar, UNCACHED } from "../test/support/sidecar.ts";
import { cpuMs, pidOf, residentMiB } from "./footprint.ts";
import { median } from "./statistics.ts";

const { values } = parseArgs({
  options: {
    pods: { type: "string", default: "50" },
    "max-members": { type: "string", default: "16" },
    seconds: { type: "string", default: "60" },
  },
});
const [pods, durationMs] = [Number(values.pods), 1_000 * Number(values.seconds)];

/** As a client library does, the leader's client renews with each heartbeat, and the others wait for a change. */
async function requestLeadership(sidecar: Sidecar): Promise<void> {
  let query = "";
  while (sidecar.running) {
    const response = await sidecar.request("GET", `/leader?client=bench${query}`).catch(() => null);
    if (response === null) return;
    const { index, isLeader } = JSON.parse(response.text) as Leader;
    query = `&index=${index}&wait=${isLeader ? "400ms" : "30s"}`;
  }
}

async function measure(maxMembers: string | null): Promise<void> {
  const env = { ...UNCACHED, ...(maxMembers !== null && { TENURE_MAX_MEMBERS: maxMembers }) };
  const group = await LocalGroup.create({ size: pods, secure: true, defaultTiming: true, env });
  try {
    for (const name of group.names) void requestLeadership(await group.startMember(name));
    for (const sidecar of group.members)
      await group.until(
        `${sidecar.name} to be ready`,
        async () => (await sidecar.metric("tenure_ready")) === 1 || null,
      );
    await delay(durationMs);
    const leader = await group.untilAgreed();
    const members = new Set((await leader.cluster()).members.map(({ name }) => name));
    const before = new Map(group.members.map((sidecar) => [sidecar, cpuMs(pidOf(sidecar.child))]));
    await delay(durationMs);
    if (!(await leader.leader()).isLeader) throw new Error("the leader changed during the measurement");
    const millicores = (sidecar: Sidecar): number =>
      (1_000 * (cpuMs(pidOf(sidecar.child)) - (before.get(sidecar) ?? 0))) / durationMs;
    const roleOf = (sidecar: Sidecar): string =>
      sidecar === leader ? "leader" : members.has(sidecar.name) ? "other member" : "waiting pod";
    for (const [role, sidecars] of Map.groupBy(group.members, roleOf)) {
      const memory = sidecars.map(({ child }) => residentMiB(pidOf(child)));
      const cpu = sidecars.reduce((sum, each) => sum + millicores(each), 0) / sidecars.length;
      const cells = [maxMembers ?? "none", role, sidecars.length, cpu.toFixed(1), median(memory).toFixed(0)];
      console.log(`| ${cells.join(" | ")} |`);
    }
  } finally {
    await group.stop();
  }
}

console.log("| TENURE_MAX_MEMBERS | Role | Pods | Mean millicores | Median resident MiB |");
console.log("| --- | --- | --- | --- | --- |");
await measure(null);
await measure(values["max-members"]);
