/**
 * Measures the same number of real sidecars with and without TENURE_MAX_MEMBERS, one group after the other. Each has a
 * client that long-polls for leadership, is probed and scraped, and uses a mock API server over TLS. For comparison,
 * `--node` adds a group without the setting on another Node.js binary, and `--baseline` one of another build.
 *
 *     node bench/waiting-pods.ts [--pods 50] [--max-members 16] [--seconds 60] [--node FILE] [--baseline FILE]
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { build } from "esbuild";
import { startKubernetesServer } from "../test/support/kubernetes-server.ts";
import { LocalGroup } from "../test/support/local-group.ts";
import { type Leader, MAIN, type Sidecar, UNCACHED } from "../test/support/sidecar.ts";
import { createTemporaryDirectory } from "../test/support/temporary-directory.ts";
import { anonymousMiB, cpuMs, pidOf } from "./footprint.ts";
import { probeAndScrape } from "./probes.ts";
import { median } from "./statistics.ts";

const { values } = parseArgs({
  options: {
    pods: { type: "string", default: "50" },
    "max-members": { type: "string", default: "16" },
    seconds: { type: "string", default: "60" },
    node: { type: "string" },
    baseline: { type: "string" },
  },
});
const [pods, durationMs] = [Number(values.pods), 1_000 * Number(values.seconds)];
const NODES = 12;
const ZONES = 3;

/** The leader considers the locations of all members when it assigns the votes. */
function locationOf(name: string): Readonly<Record<string, string>> {
  const index = Number(name.split("-").at(-1));
  return { POD_NODE_NAME: `node-${index % NODES}`, POD_ZONE: `zone-${index % ZONES}` };
}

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

/** Compiles the module that redirects the service account. Stripping its types at run time would cost memory. */
async function compiledServiceAccountEnv(root: string): Promise<Readonly<Record<string, string>>> {
  const outfile = join(root, "service-account.mjs");
  await build({ entryPoints: [join(import.meta.dirname, "../test/support/service-account.ts")], outfile });
  return { NODE_OPTIONS: `--import=${outfile}`, SERVICE_ACCOUNT_ROOT: root };
}

interface Variant {
  readonly maxMembers?: string;
  readonly main?: string;
  readonly node?: string;
}

async function measure({ maxMembers, main = MAIN, node = process.execPath }: Variant): Promise<void> {
  const version = execFileSync(node, ["--version"]).toString().trim();
  const title = `${main === MAIN ? "this build" : "baseline"} on ${version}`;
  const directory = await createTemporaryDirectory();
  const server = await startKubernetesServer(directory.path);
  const env = {
    ...UNCACHED,
    ...server.env,
    ...(await compiledServiceAccountEnv(directory.path)),
    TENURE_GROUP_LEASE: "app",
    ...(maxMembers !== undefined && { TENURE_MAX_MEMBERS: maxMembers }),
  };
  const group = await LocalGroup.create({
    size: pods,
    secure: true,
    defaultTiming: true,
    main: () => main,
    // A wrapper receives this process's binary as its first argument.
    command: () => ["sh", "-c", 'shift; exec "$0" "$@"', node],
    env: (name) => ({ ...env, ...locationOf(name) }),
  });
  try {
    for (const name of group.names) {
      const sidecar = await group.startMember(name);
      probeAndScrape(sidecar);
      void requestLeadership(sidecar);
    }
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
      const memory = sidecars.map(({ child }) => anonymousMiB(pidOf(child)));
      const cpu = sidecars.reduce((sum, each) => sum + millicores(each), 0) / sidecars.length;
      const cells = [title, maxMembers ?? "none", role, sidecars.length, cpu.toFixed(1), median(memory).toFixed(0)];
      console.log(`| ${cells.join(" | ")} |`);
    }
  } finally {
    await group.stop();
    await server.close();
    await directory.remove();
  }
}

console.log("| Sidecar | TENURE_MAX_MEMBERS | Role | Pods | Mean millicores | Median anonymous MiB |");
console.log("| --- | --- | --- | --- | --- | --- |");
await measure({});
if (values.node !== undefined) await measure({ node: values.node });
if (values.baseline !== undefined) await measure({ main: values.baseline });
await measure({ maxMembers: values["max-members"] });
