/** Evaluates the policies of networkPolicy.egress for each kind of pod, before, during and after a release. */
import { describe, expect, it } from "vitest";
import { at, type KubeObject, needs, podOf, render, renderError, type Rendering } from "../support/chart/helm.ts";
import { type Connection, denyAll, type Endpoint, isAllowed } from "./support/network-policy.ts";
import { parentChart } from "./support/parent-chart.ts";

const NAMESPACE = "default";
const networkPolicy = {
  enabled: true,
  egress: { enabled: true, apiServer: { to: [{ ipBlock: { cidr: "192.0.2.0/28" } }] } },
};

function endpointOf(workload: KubeObject): Endpoint {
  const labels = at(podOf(workload), "metadata", "labels") as Record<string, string>;
  return { pod: { namespace: NAMESPACE, labels } };
}

type Destinations = Readonly<Record<string, Omit<Connection, "from">>>;

const OUTSIDE: Destinations = {
  dns: { to: { pod: { namespace: "kube-system", labels: {} } }, protocol: "UDP", port: 53 },
  api: { to: { address: "192.0.2.1" }, protocol: "TCP", port: 6443 },
  internet: { to: { address: "198.51.100.1" }, protocol: "TCP", port: 443 },
  stranger: { to: { pod: { namespace: "other", labels: { "tenure/group": "app" } } }, protocol: "TCP", port: 7400 },
};

function reachedBy(workload: KubeObject, policies: readonly object[], inside: Destinations = {}): string[] {
  return Object.entries({ ...inside, ...OUTSIDE })
    .filter(([, destination]) => isAllowed(policies, { from: endpointOf(workload), ...destination }))
    .map(([name]) => name);
}

function policiesWith(annotation: string, rendering: Rendering): readonly object[] {
  return rendering.all("NetworkPolicy").filter(({ metadata }) => metadata.annotations?.[annotation] !== undefined);
}

function portsOf(rendering: Rendering): Destinations {
  const member = endpointOf(rendering.get("StatefulSet"));
  return {
    peer: { to: member, protocol: "TCP", port: 7400 },
    witness: { to: endpointOf(rendering.get("Deployment")), protocol: "TCP", port: 7400 },
    relay: { to: member, protocol: "TCP", port: 7401 },
    metrics: { to: member, protocol: "TCP", port: 9464 },
  };
}

describe("networkPolicy.egress", () => {
  needs("helm");
  const shop = parentChart("examples/shared-locks");
  const workload = {
    singleton: true,
    relay: true,
    image: "a",
    command: ["a"],
    ports: [{ name: "http", containerPort: 80 }],
  };
  const values = { networkPolicy, workload, witness: { enabled: true } };

  it("allows each pod only what it needs", () => {
    const rendering = render({ values });
    const policies = [denyAll(NAMESPACE), ...rendering.all("NetworkPolicy")];
    const reached = (kind: string): string[] => reachedBy(rendering.get(kind), policies, portsOf(rendering));

    expect(reached("StatefulSet")).toEqual(["peer", "witness", "relay", "dns", "api"]);
    expect(reached("Deployment")).toEqual(["peer", "witness", "dns", "api"]);
    expect(reached("Job")).toEqual(["dns", "api"]);
    expect(reached("CronJob")).toEqual(["dns", "api"]);
    expect(reached("Pod")).toEqual(["metrics", "dns"]);
  });

  it("lets the terminating pods release the group after an uninstall", () => {
    const rendering = render({ values });
    const policies = [denyAll(NAMESPACE), ...policiesWith("helm.sh/resource-policy", rendering)];
    for (const kind of ["StatefulSet", "Deployment"]) {
      expect(reachedBy(rendering.get(kind), policies, portsOf(rendering))).toEqual(["peer", "witness", "dns", "api"]);
    }
  });

  it("does not isolate the application unless it is enabled, even if it was before", () => {
    const rendering = render({ values: { networkPolicy: { enabled: true } } });
    const policies = [
      ...rendering.all("NetworkPolicy"),
      ...policiesWith("helm.sh/resource-policy", render({ values })),
    ];
    expect(reachedBy(rendering.get("StatefulSet"), policies)).toEqual(Object.keys(OUTSIDE));
  });

  it("leaves ingress alone without networkPolicy.enabled", () => {
    const policies = render({
      values: { networkPolicy: { egress: { enabled: true, apiServer: { anywhere: true } } } },
    }).all("NetworkPolicy");
    expect(new Set(policies.flatMap((policy) => at(policy, "spec", "policyTypes")))).toEqual(new Set(["Egress"]));
  });

  it.each([
    [1337, "labels", "sidecar.istio.io/inject", "false"],
    [2102, "annotations", "linkerd.io/inject", "disabled"],
  ])("gives witnesses of user %i no mesh proxy, whose control plane it would block", (runAsUser, field, key, off) => {
    const sidecar = { securityContext: { runAsUser } };
    const injection = (overrides: object): unknown =>
      at(podOf(render({ values: { ...values, ...overrides } }).get("Deployment")), "metadata", field, key);

    expect(injection({ sidecar })).toBe(off);
    expect(injection({ sidecar, networkPolicy: {} })).toBeUndefined();
    expect(injection({})).toBeUndefined();
  });

  it.each([
    ["cidr", { cidr: "192.0.2.1/32" }],
    ["podselector", { namespaceSelector: {}, podselector: { matchLabels: { app: "dns" } } }],
    ["matchLabel", { namespaceSelector: { matchLabel: { name: "dns" } } }],
    ["k8s-app", { podSelector: { "k8s-app": "kube-dns" } }],
    ["exclude", { ipBlock: { cidr: "192.0.2.0/24", exclude: ["192.0.2.9/32"] } }],
  ])("rejects a destination with the unknown key %s", (key, peer) => {
    for (const section of ["dns", "apiServer"]) {
      const egress = { enabled: true, [section]: { to: [peer] } };
      expect(renderError({ values: { networkPolicy: { egress } } })).toContain(`'${key}' not allowed`);
    }
  });

  it("covers the hooks that run before the first installation", () => {
    const rendering = render({ chart: shop(), values: { tenure: { networkPolicy } } });
    const policies = [denyAll(NAMESPACE), ...policiesWith("helm.sh/hook", rendering)];
    const hooks = rendering.all("Job").filter(({ metadata }) => metadata.annotations?.["helm.sh/hook"] !== undefined);

    expect(hooks).toHaveLength(2);
    for (const hook of hooks) expect(reachedBy(hook, policies)).toEqual(["dns", "api"]);
  });
});
