/** Real sidecars in two namespaces of one cluster, of which the second is a copy of the first. */
import { randomUUID } from "node:crypto";
import { cp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { SERVICE_ACCOUNT_DIRECTORY } from "../../src/adapters/kubernetes/pod-files.ts";
import { present } from "../../src/base/assert.ts";
import { issue, makeCa, writeTlsDir } from "../support/ca.ts";
import { startDnsServer } from "../support/dns-server.ts";
import { startKubernetesServer } from "../support/kubernetes-server.ts";
import { unpackProgram } from "../support/last-release.ts";
import { serviceAccountEnv } from "../support/service-account.ts";
import { Sidecar } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";

const serviceIn = (namespace: string): string => `app-peers.${namespace}.svc.cluster.local`;
const leaseIn = (namespace: string): string => `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases/app-peers`;

interface PodOptions {
  /** Defaults to the Service in `prod`, as in a copy of the chart's pods. */
  readonly service?: string;
  /** The Service that lists the pod. Defaults to the one in the pod's namespace. */
  readonly listedIn?: string;
  readonly lease?: string;
  readonly main?: string | undefined;
}

/** Every pod has an address of its own, and the same certificate, which names the Service in `certified`. */
async function createCluster(certified = "prod") {
  const { path: root, remove } = await createTemporaryDirectory();
  const [api, dns, ca] = await Promise.all([startKubernetesServer(root), startDnsServer(), makeCa()]);
  await writeTlsDir(join(root, "tls"), ca, await issue(ca, { dnsNames: [`*.${serviceIn(certified)}`] }));
  const pods: { readonly sidecar: Sidecar; readonly host: string; readonly listedIn: string }[] = [];
  onTestFinished(async () => {
    for (const { sidecar } of pods) sidecar.kill("SIGKILL");
    await Promise.all([...pods.map(({ sidecar }) => sidecar.exited), api.close(), dns.close()]);
    await remove();
  });

  const publish = (service: string): void => {
    const listed = pods.filter(({ sidecar, listedIn }) => sidecar.running && listedIn === service);
    dns.setPeers(
      service,
      listed.map(({ sidecar, host }) => ({ name: sidecar.name, host, port: sidecar.ports.peers })),
    );
  };
  const start = async (namespace: string, name: string, options: PodOptions = {}): Promise<Sidecar> => {
    const { service = serviceIn("prod"), listedIn = serviceIn(namespace), lease = "app-peers", main } = options;
    const [home, host] = [join(root, randomUUID()), `127.0.0.${pods.length + 2}`];
    await cp(root + SERVICE_ACCOUNT_DIRECTORY, home + SERVICE_ACCOUNT_DIRECTORY, { recursive: true });
    await writeFile(join(home, SERVICE_ACCOUNT_DIRECTORY, "namespace"), namespace);
    const env = {
      ...api.env,
      ...serviceAccountEnv(home),
      TENURE_NAME: name,
      TENURE_SERVICE: service,
      TENURE_GROUP_LEASE: lease,
      TENURE_DATA_DIR: join(home, "data"),
      TENURE_TLS_DIR: join(root, "tls"),
      TENURE_DNS_SERVER: dns.address,
      TENURE_PEER_HOST: host,
      TENURE_PEER_PORT: "0",
      TENURE_HTTP_PORT: "0",
      TENURE_OPS_HOST: "127.0.0.1",
      TENURE_OPS_PORT: "0",
    };
    const sidecar = new Sidecar(name, env, [], main);
    pods.push({ sidecar, host, listedIn });
    await sidecar.listening();
    publish(listedIn);
    return sidecar;
  };
  return { root, api, start, publish };
}

const untilLeads = (pod: Sidecar): Promise<void> =>
  waitFor(async () => expect(await pod.leader()).toMatchObject({ isLeader: true }));
const membersOf = async (pod: Sidecar): Promise<readonly string[]> =>
  (await pod.cluster()).members.map(({ name }) => name).toSorted();
const untilMembers = (pod: Sidecar, names: readonly string[]): Promise<void> =>
  waitFor(async () => expect(await membersOf(pod)).toEqual(names));

describe.each([
  ["names the original's Service, as the chart's pods do", serviceIn("prod")],
  ["takes the namespace of its Service from the pod, as with Kustomize", serviceIn("staging")],
])("a copy that %s", (_, service) => {
  it.each([
    ["without the Lease", false],
    ["with a Lease that names the original's leader", true],
  ])("forms its own group beside an original of the last release, %s", async (_title, copiesLease) => {
    const { root, api, start } = await createCluster();
    const original = await start("prod", "prod-0", { main: await unpackProgram(root) });
    await untilLeads(original);
    if (copiesLease) {
      const lease = await waitFor(() => {
        const written = present(api.objects.get(leaseIn("prod")), "the original must have created its Lease");
        expect(JSON.stringify(written)).toContain(`:${original.ports.peers}"`);
        return written;
      });
      // A shorter duration shortens the copy's wait.
      api.objects.set(leaseIn("staging"), { ...lease, spec: { holderIdentity: "prod-0", leaseDurationSeconds: 4 } });
    }

    const first = await start("staging", "copy-0", { service });
    await first.logged(({ event }) => event === "founded" || event === "joined");
    const members = await membersOf(original);
    assertSafety(() => expect(members).toEqual(["prod-0"]));
    await untilLeads(first);
    const second = await start("staging", "copy-1", { service });
    await untilMembers(second, ["copy-0", "copy-1"]);
    expect(await second.cluster()).toMatchObject({ namespace: "staging", faults: [] });
    expect(await original.cluster()).toMatchObject({ holder: "prod-0", members: [{ name: "prod-0" }], faults: [] });
    expect(first.log.some(({ event }) => event === "serviceInOtherNamespace")).toBe(service === serviceIn("prod"));
  });
});

it.each([
  ["lists the pods", serviceIn("shared")],
  ["does not exist", serviceIn("prod")],
])("joins a pod of the last release whose Service in another namespace %s", async (_, listedIn) => {
  const { root, start } = await createCluster("shared");
  const options = { service: serviceIn("shared"), listedIn };
  await untilLeads(await start("prod", "app-0", { ...options, main: await unpackProgram(root) }));
  await untilMembers(await start("prod", "app-1", options), ["app-0", "app-1"]);
});

it("refuses a pod of its Service that uses another Lease, and forms no second group while that pod runs", async () => {
  const { start, publish } = await createCluster();
  const former = await start("prod", "app-0");
  await untilLeads(former);
  const renamed = await start("prod", "app-1", { lease: "renamed" });
  const refusal = await renamed.logged(({ code, event }) => code === "peer_group" || event === "joined");
  expect(JSON.stringify(refusal)).toContain("different Leases, prod/app-peers and prod/renamed");
  await waitFor(async () => expect((await renamed.cluster()).wait?.reason).toContain("waiting for the replacement"));
  assertSafety(() => expect(renamed.log.filter(({ event }) => event === "founded")).toEqual([]));
  expect(await membersOf(former)).toEqual(["app-0"]);

  former.kill("SIGKILL");
  await former.exited;
  publish(serviceIn("prod"));
  await untilLeads(renamed);
});
