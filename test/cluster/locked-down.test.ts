/**
 * The installation page's chart, with every option switched on, in a locked-down namespace. This cluster does not
 * enforce NetworkPolicies, so the tests evaluate them against the connections that the nodes have seen.
 */
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { at, Rendering } from "../support/chart/helm.ts";
import { type Connection, type Endpoint, isAllowed } from "../chart/support/network-policy.ts";
import { recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { NODES, recordConnections, type Recording } from "./support/connections.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, machine, Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { createLockedChart, lockDown, prepareCluster } from "./support/lockdown.ts";

const NAME = "shop-tenure";
const POLL_MS = 3_000;
const ROLES = ["group", "witness", "certificates", "test"];

function roleOf({ pod }: Endpoint): string {
  return ROLES.find((role) => pod?.labels[`tenure/${role}`] === NAME) ?? pod?.namespace ?? "host";
}

const summarize = ({ from, to, port }: Connection): string => `${roleOf(from)} > ${roleOf(to)}:${port}`;
const reason = faultSkipReason();

describe.skipIf(reason !== null)(`a locked-down namespace${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  /** Has the journal, in an unrestricted namespace. */
  let group: Group;
  let namespace: Namespace;
  let chart: readonly string[];
  let recording: Recording;
  let firstCa = "";

  const kubectl = (...args: readonly string[]): Promise<string> => namespace.kubectl(...args);
  const deploy = (values: string): Promise<string> =>
    namespace.helm("upgrade", "--install", "shop", ...chart, `--set=${values}`);
  const untilReady = (): Promise<string> => kubectl("rollout", "status", "deployment", TIMEOUT_FLAG);
  const readCas = async (): Promise<string> =>
    atob(await kubectl("get", "secret", `${NAME}-peers-tls`, String.raw`-o=jsonpath={.data.ca\.crt}`));
  const readPolicies = async (): Promise<readonly object[]> =>
    at(JSON.parse(await kubectl("get", "networkpolicies", "-o=json")), "items") as readonly object[];
  /** The application's own traffic is not the chart's concern. */
  const readConnections = async (): Promise<readonly Connection[]> =>
    (await recording.connections()).filter(({ to }) => to.address !== group.journal);

  async function expectDiagnosis(text: string): Promise<void> {
    const [, ...args] = recipe("certificate-job", "docs/operations/troubleshooting.md").trim().split(" ");
    await waitFor(async () => expect(await kubectl(...args)).toContain(text), WAIT_TIMEOUT_MS, POLL_MS);
  }

  async function replaceLeader(...options: readonly string[]): Promise<void> {
    const holder = await group.nextHolder(null);
    await kubectl("delete", "pod", holder.name, ...options);
    await waitFor(async () => expect((await group.nextHolder(holder)).name).not.toBe(holder.name));
    await untilReady();
  }

  beforeAll(async () => {
    group = await Group.prepareWithPod("tenure-locked-journal");
    defer(() => group.checkAndRemove());
    namespace = await Namespace.create("tenure-locked");
    defer(() => namespace.remove());
    await prepareCluster(namespace, defer);
    await lockDown(namespace, defer);

    const directory = await createTemporaryDirectory();
    defer(() => directory.remove());
    const format = "-o=jsonpath={.items[0].spec.clusterIP} {.items[1].endpoints[0].addresses[0]}";
    const addresses = await kubectl("get", "service,endpointslice", "kubernetes", "--namespace=default", format);
    const [apiService = "", apiEndpoint = ""] = addresses.split(" ");
    chart = await createLockedChart(directory.path, { journal: group.journal, apiService, apiEndpoint });

    recording = recordConnections(namespace.name);
    defer(() => recording.stop());
  });

  it.each([
    ["the quota", "sidecar.resources.limits.cpu=100", "exceeded quota"],
    ["a taint", "jobs.tolerations[0].key=other", "untolerated taint"],
  ])("shows with the troubleshooting command that %s stops the certificate Job", async (_, value, diagnosis) => {
    await deploy(`replicaCount=0,tenure.${value}`);
    await expectDiagnosis(diagnosis);
  });

  it("shows with the same command that the Job cannot reach the API server", async () => {
    const rule = ["FORWARD", "--protocol", "tcp", "--syn", "--dport", "6443", "--jump", "DROP"];
    const change = async (action: string): Promise<void> => {
      await Promise.all(NODES.map((node) => machine("in", node, "iptables", action, ...rule)));
    };
    await change("--insert");
    onTestFinished(() => change("--delete"));

    await deploy("replicaCount=3");
    await expectDiagnosis("kubernetes_unreachable");
  });

  it("elects a leader once that obstacle is gone", async () => {
    firstCa = await waitFor(readCas, CLUSTER_TIMEOUT_MS, POLL_MS);
    // The rotation takes minutes, so the following tests run during it.
    await kubectl("create", "job", "rotate-now", `--from=cronjob/${NAME}-certs`);

    await untilReady();
    await group.nextHolder(null);
    const output = await namespace.helm("test", "shop", "--logs", "--filter=!name=shop-test-connection");
    expect(output).toContain("leaders: 1 of");
  });

  it("has two witnesses that vote, on the stable nodes and in their Service", async () => {
    const witnesses = (field: string): Promise<string> =>
      kubectl("get", "pods", "--selector=tenure/witness", "--sort-by=.spec.nodeName", `-o=jsonpath={..${field}}`);
    expect(await witnesses("spec.nodeName")).toBe("node-2 node-3");

    const slices = ["endpointslices", `--selector=kubernetes.io/service-name=${NAME}-witness`];
    const listed = await kubectl("get", ...slices, "-o=jsonpath={..addresses[0]}");
    expect(new Set(listed.split(" "))).toEqual(new Set((await witnesses("status.podIP")).split(" ")));

    const status = (): Promise<string> => kubectl("exec", "deployment/shop", "-c=tenure", "--", "tenure", "status");
    const haveVotes = async (): Promise<void> =>
      expect((await status()).match(/^\S+-witness-.* voter /gmu)).toHaveLength(2);
    await waitFor(haveVotes, CLUSTER_TIMEOUT_MS, POLL_MS);
  });

  it("has rules, a dashboard, and a monitor that selects the application's sidecars", async () => {
    const monitor: unknown = JSON.parse(await kubectl("get", "podmonitor", NAME, "-o=json"));
    const [[key, value] = []] = Object.entries(at(monitor, "spec", "selector", "matchLabels") as object);
    const port = String(at(monitor, "spec", "podMetricsEndpoints", 0, "port"));
    const format = `-o=jsonpath={..ports[?(@.name=="${port}")].containerPort}`;
    expect(await kubectl("get", "pods", `--selector=${key}=${value}`, format)).toBe("9465 9465 9465");

    expect(await kubectl("get", "prometheusrules", "--selector=release=prometheus", "-o=yaml")).toContain("NoHolder");
    expect(await kubectl("get", "configmaps", "--selector=grafana_dashboard", "-o=name")).toContain(NAME);
  });

  it("rejects the same pod with an automatic token", async () => {
    const spec = JSON.parse(await kubectl("get", "job/rotate-now", "-o=jsonpath={.spec.template.spec}")) as object;
    const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "trial" } };
    const creation = namespace.create({ ...pod, spec: { ...spec, automountServiceAccountToken: true } });
    await expect(creation).rejects.toThrow("automountServiceAccountToken");
  });

  it("fails over", () => replaceLeader("--force", "--grace-period=0"));

  it("rotates the certificates, and admits a pod that trusts only the new CA", async () => {
    await waitFor(async () => expect(await readCas()).not.toContain(firstCa), CLUSTER_TIMEOUT_MS, POLL_MS);
    await replaceLeader();
  });

  it("has policies that allow every connection of its pods", async () => {
    const hooks = new Rendering(await namespace.helm("get", "hooks", "shop")).all("NetworkPolicy");
    const policies = [...(await readPolicies()), ...hooks];
    const connections = await readConnections();

    expect(connections.filter((each) => !isAllowed(policies, each))).toEqual([]);
    expect(connections.map(summarize)).toEqual(
      expect.arrayContaining([
        "certificates > host:6443",
        "group > group:7400",
        "group > host:6443",
        "group > kube-system:53",
        "witness > group:7400",
        "test > group:9465",
      ]),
    );
  });

  it("releases the group in an uninstall, and keeps the policy that allows that", async () => {
    await namespace.helm("uninstall", "shop");
    const remaining = (): Promise<string> => kubectl("get", "pods", "--selector=tenure/egress", "-o=name");
    await waitFor(async () => expect(await remaining()).toBe(""), CLUSTER_TIMEOUT_MS, POLL_MS);
    const released = "-o=jsonpath={.metadata.annotations.tenure/released}";
    expect(await kubectl("get", "lease", `${NAME}-peers`, released)).toBe("true");

    const policies = await readPolicies();
    const denied = (await readConnections()).filter((each) => !isAllowed(policies, each));
    expect(new Set(denied.map(({ from }) => roleOf(from)))).toEqual(new Set(["certificates", "test"]));
  });
});
