/** The manual's NetworkPolicies, which kube-router enforces on each node. Prometheus runs in a pod of its namespace. */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { beforeAll, describe, expect, it } from "vitest";
import { toolSkipReason } from "../../scripts/tools.ts";
import { denyAll } from "../chart/support/network-policy.ts";
import { faultSkipReason, type Namespace, TIMEOUT_FLAG } from "../cluster/support/kubernetes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { KUBECONFIG, kubectl, startComponent, until } from "./support/components.ts";
import { documented, GROUP, Shop, SIDECARS } from "./support/shop.ts";
import { Stack, STACK_TOOLS } from "./support/stack.ts";

const MEMBERS = `--selector=tenure/group=${GROUP}`;
const NODES = ["node-1", "node-2", "node-3"];
const FIREWALL_ONLY = ["--run-router=false", "--run-service-proxy=false", "--enable-cni=false"];

function kernelSkipReason(): string | null {
  if (spawnSync("ipset", ["--version"]).error !== undefined) return "needs ipset";
  const rule = "ipset create probe hash:ip && iptables --append FORWARD --match set --match-set probe src --jump NFLOG";
  return spawnSync("unshare", ["--net", "sh", "-c", rule]).status === 0
    ? null
    : "needs a kernel with IP sets and NFLOG";
}

const reason = faultSkipReason() ?? toolSkipReason("kube-router", ...STACK_TOOLS) ?? kernelSkipReason();

/** The documented block, with the addresses of this cluster's API server. */
async function documentedPolicies(): Promise<object> {
  const format = "-o=jsonpath={.items[0].spec.clusterIP} {.items[1].endpoints[0].addresses[0]}";
  const [service = "", endpoint = ""] = (await kubectl(["get", "service,endpointslice", "kubernetes", format])).split(
    " ",
  );
  const text = JSON.stringify(documented("policies"));
  return JSON.parse(text.replace("198.51.100.1", service).replace("192.0.2.0/24", `${endpoint}/32`)) as object;
}

/** The test connects from the control plane, which no policy admits. kube-router rejects such a connection. */
async function expectClosed(namespace: Namespace): Promise<void> {
  const running = ["pods", MEMBERS, "--field-selector=status.phase=Running"];
  const addresses = await namespace.kubectl("get", ...running, "-o=jsonpath={.items[*].status.podIP}");
  for (const address of addresses.split(" ")) {
    for (const port of [7400, 9464]) {
      const socket = connect(port, address);
      const attempt = once(socket, "connect").finally(() => socket.destroy());
      await expect(attempt, `${address}:${port}`).rejects.toThrow("ECONNREFUSED");
    }
  }
}

describe.skipIf(reason !== null).concurrent(`kube-router${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let stack: Stack;
  let shop: Shop;
  let values: readonly object[];
  let locked: Namespace;
  let standalone: Namespace;

  /** Judges by Prometheus, so that its scrapes must pass the policies too. */
  const untilWhole = ({ name }: Namespace, pods: number): Promise<void> =>
    until(async () => {
      expect(await stack.query(`tenure_voters_connected{namespace="${name}",pod!~".*witness.*"} >= 3`)).toHaveLength(
        pods,
      );
      expect(await stack.query(`tenure_program_state{namespace="${name}",state="ready"} == 1`)).toHaveLength(1);
    });

  beforeAll(async () => {
    for (const node of NODES) {
      const flags = [...FIREWALL_ONLY, `--kubeconfig=${KUBECONFIG}`, `--hostname-override=${node}`];
      startComponent(defer, "kube-router", flags, ["nsenter", `--net=/run/netns/tenure-${node}`]);
    }
    [stack, shop] = await Promise.all([Stack.prepare(), Shop.prepare(defer)]);
    values = [documented("monitoring"), await documentedPolicies(), { witness: { enabled: true } }];

    [locked, standalone] = await Promise.all([shop.createNamespace("denied"), shop.createNamespace("standalone")]);
    await locked.create(denyAll(locked.name));
    const ingress = [documented("monitoring"), { networkPolicy: { enabled: true } }];
    await Promise.all([
      shop.deploy(locked, "shop:1", values, TIMEOUT_FLAG),
      shop.installAlone(standalone, ["tenure-run", "--", "/app/worker"], ...ingress),
    ]);
    await stack.start(defer);
  });

  it("lets examples/service elect, be scraped, upgrade and release its group under a default denial", async () => {
    await untilWhole(locked, SIDECARS);
    await expectClosed(locked);
    await until(async () => {
      const status = await locked.kubectl("exec", "deployment/shop-worker", "-c=tenure", "--", "tenure", "status");
      expect(status.match(/^\S+-witness-.* voter /gmu)).toHaveLength(2);
    });
    expect(await locked.helm("test", "shop", "--logs")).toContain("leaders: 1 of");

    await shop.deploy(locked, "shop:2", values, "--wait", TIMEOUT_FLAG);

    await locked.helm("uninstall", "shop");
    const released = ["lease", `${GROUP}-peers`, "-o=jsonpath={.metadata.annotations.tenure/released}"];
    await until(async () => expect(await locked.kubectl("get", ...released)).toBe("true"));
  });

  it("admits Prometheus through the chart's own policy with the values for monitoring alone", async () => {
    await untilWhole(standalone, 3);
    await expectClosed(standalone);
  });
});
