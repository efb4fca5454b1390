/**
 * Measures the load that pods outside a full group put on a struggling API server. Real sidecars use a mock server,
 * which shows one fault after another. The members have a second mock with the same faults, so that their requests are
 * counted separately. `--main` selects another build of the sidecar, for comparison.
 *
 *     node bench/api-overload.ts [--pods 10] [--seconds 60] [--main dist/main.js]
 */
import type { ServerResponse } from "node:http";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type KubernetesServer, startKubernetesServer } from "../test/support/kubernetes-server.ts";
import { LocalGroup } from "../test/support/local-group.ts";
import { serviceAccountEnv } from "../test/support/service-account.ts";
import { MAIN } from "../test/support/sidecar.ts";
import { createTemporaryDirectory } from "../test/support/temporary-directory.ts";

const { values } = parseArgs({
  options: {
    pods: { type: "string", default: "10" },
    seconds: { type: "string", default: "60" },
    main: { type: "string", default: MAIN },
  },
});
const [pods, seconds] = [Number(values.pods), Number(values.seconds)];
const MEMBERS = 3;
const FLEET = 1_000;
const LATENCY_MS = 40;
/** Lets the requests of one fault end before the next begins. */
const RECOVERY_MS = 20_000;
const STATUS = JSON.stringify({ kind: "Status", message: "the storage has no leader" });

interface Fault {
  readonly queueMs?: number;
  readonly refuse?: (response: ServerResponse) => void;
}

const FAULTS: Readonly<Record<string, Fault>> = {
  Healthy: {},
  "429 with `Retry-After: 1`": { refuse: (response) => response.writeHead(429, { "retry-after": "1" }).end() },
  "429 with `Retry-After: 30`": { refuse: (response) => response.writeHead(429, { "retry-after": "30" }).end() },
  "Status 500": { refuse: (response) => response.writeHead(500).end(STATUS) },
  "After 14 s": { queueMs: 14_000 },
};

/** Applies the fault, and returns a function that counts what the server has received since. */
function impose(server: KubernetesServer, { queueMs = LATENCY_MS, refuse }: Fault) {
  const [connections, handled] = [server.connections(), server.requests.length];
  let requests = 0;
  server.queueMs = queueMs;
  server.intercept = (_request, response) => {
    requests += 1;
    for (const [path, object] of ofMembers.objects) ofWaiting.objects.set(path, object);
    if (refuse !== undefined) setTimeout(refuse, queueMs, response);
    return refuse !== undefined;
  };
  return () => ({
    requests,
    handshakes: server.connections() - connections,
    writes: server.requests.slice(handled).filter((request) => /^PATCH .*\/leases\//u.test(request)).length,
  });
}

const directory = await createTemporaryDirectory();
const [membersRoot, waitingRoot] = [join(directory.path, "members"), join(directory.path, "waiting")];
const [ofMembers, ofWaiting] = [await startKubernetesServer(membersRoot), await startKubernetesServer(waitingRoot)];
const isMember = (name: string): boolean => group.names.indexOf(name) < MEMBERS;
const group: LocalGroup = await LocalGroup.create({
  size: MEMBERS + pods,
  main: () => values.main,
  env: (name) => ({
    ...(isMember(name) ? ofMembers : ofWaiting).env,
    ...serviceAccountEnv(isMember(name) ? membersRoot : waitingRoot),
    TENURE_GROUP_LEASE: "app",
    TENURE_MAX_MEMBERS: String(MEMBERS),
  }),
});
try {
  impose(ofWaiting, {});
  for (const name of group.names) {
    const sidecar = await group.startMember(name);
    const metric = isMember(name) ? "tenure_ready" : "tenure_waiting_outside";
    await group.until(`${metric} in ${name}`, async () => (await sidecar.metric(metric)) === 1 || null);
  }
  const perSecond = (count: number): string => ((count * FLEET) / pods / seconds).toFixed(0);
  console.log("| Response | Requests per second | Handshakes per second | Members' handshakes | Members' writes |");
  console.log("| --- | --- | --- | --- | --- |");
  for (const [name, fault] of Object.entries(FAULTS)) {
    for (const server of [ofMembers, ofWaiting]) impose(server, {});
    await delay(RECOVERY_MS);
    const [countMembers, countWaiting] = [impose(ofMembers, fault), impose(ofWaiting, fault)];
    await delay(1_000 * seconds);
    const [members, waiting] = [countMembers(), countWaiting()];
    const cells = [
      name,
      perSecond(waiting.requests),
      perSecond(waiting.handshakes),
      members.handshakes,
      members.writes,
    ];
    console.log(`| ${cells.join(" | ")} |`);
  }
  const { text } = await group.member(group.names.at(-1) ?? "").ops("/metrics");
  console.log(`\nA waiting pod exports ${text.match(/^\w/gmu)?.length} series.`);
} finally {
  await group.stop();
  await Promise.all([ofMembers.close(), ofWaiting.close()]);
  await directory.remove();
}
