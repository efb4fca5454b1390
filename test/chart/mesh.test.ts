/**
 * Renders each row of the documented table of service meshes, and starts its pods in a model of the mesh's injector. No
 * injector is run. test/process/mesh.test.ts covers the redirect rules.
 */
import { describe, expect, it } from "vitest";
import { meshRow } from "../support/mesh-table.ts";
import { findingsOf, GROUP, injected, workload as manifest } from "../support/chart/inject-manifests.ts";
import {
  at,
  CHART,
  type KubeObject,
  needs,
  podOf,
  podSpecOf,
  render,
  runHelm,
  sidecarOf,
} from "../support/chart/helm.ts";

type Annotations = Readonly<Record<string, string>>;

interface Injector {
  readonly proxyUser: number;
  readonly exclusion: string;
  /** A native proxy precedes the pod's init containers. Any other starts after all of them. */
  isProxyNative(annotations: Annotations): boolean;
  /** Whether the HTTP probes of all containers, including init containers, go to the proxy. */
  rewritesProbes(annotations: Annotations): boolean;
}

/** The layouts follow native-sidecar-opt-in and native-sidecar-old-version in Istio's pkg/kube/inject/testdata. */
function istio(minor: number): Injector {
  return {
    proxyUser: 1337,
    exclusion: "traffic.sidecar.istio.io/excludeInboundPorts",
    // This assumes Kubernetes 1.33 or later, without which no version defaults to a native proxy.
    isProxyNative: (annotations) =>
      minor >= 27 || (minor >= 24 && annotations["sidecar.istio.io/nativeSidecar"] === "true"),
    rewritesProbes: (annotations) => annotations["sidecar.istio.io/rewriteAppHTTPProbers"] !== "false",
  };
}

/** The layout follows inject_emojivoto_deployment in Linkerd 2.19's cli/cmd/testdata. The proxy of 2.20 is native. */
const LINKERD: Injector = {
  proxyUser: 2102,
  exclusion: "config.linkerd.io/skip-inbound-ports",
  isProxyNative: () => false,
  rewritesProbes: () => false,
};

const LINKERD_ROW = "Linkerd 2.15 to 2.19, or with the policy `all-authenticated`";

function problemsOf(workload: KubeObject, injector: Injector): readonly string[] {
  const annotations = at(podOf(workload), "metadata", "annotations") as Annotations;
  const initContainers = (at(podSpecOf(workload), "initContainers") ?? []) as readonly unknown[];
  const awaitsProbe = initContainers.some((container) => at(container, "startupProbe", "httpGet") !== undefined);
  const excluded = annotations[injector.exclusion]?.split(",") ?? [];
  const ports = at(sidecarOf(workload), "ports") as readonly { containerPort: number }[];
  // A witness is a regular container itself, and has no application that must stop first.
  const isWitness = at(podOf(workload), "metadata", "labels", "tenure/witness") !== undefined;
  const isBypassing = at(sidecarOf(workload), "securityContext", "runAsUser") === injector.proxyUser;
  const checks = {
    "stays in Init": awaitsProbe && injector.rewritesProbes(annotations) && !injector.isProxyNative(annotations),
    "outlives the proxy that it connects through": !isBypassing && !isWitness && !injector.isProxyNative(annotations),
    "accepts through the proxy":
      isBypassing && !ports.every(({ containerPort }) => excluded.includes(String(containerPort))),
  };
  return Object.entries(checks).flatMap(([problem, isFound]) =>
    isFound ? [`${workload.metadata.name} ${problem}`] : [],
  );
}

function install(values: readonly string[], podAnnotations: Annotations, injector: Injector) {
  const args = [...values, "witness.enabled=true", "witness.service=true"].map((value) => `--set=${value}`);
  const input = { workload: { podAnnotations } };
  const rendering = render({ values: input, args });
  const { stdout } = runHelm(["install", "app", CHART, "--dry-run=client", "-f", "-", ...args], JSON.stringify(input));
  return {
    problems: [rendering.get("StatefulSet"), rendering.get("Deployment")].flatMap((each) => problemsOf(each, injector)),
    warnings: stdout.match(/^Warning: .*/gmu) ?? [],
  };
}

describe("the table of service meshes", () => {
  needs("helm");

  it.each([
    ["Istio from 1.24, with a regular proxy", istio(24)],
    ["Istio before 1.24", istio(23)],
    ["Istio before 1.24, with injection", istio(23)],
    [LINKERD_ROW, LINKERD],
  ])("lets the pods and the witnesses start and connect with %s", (mesh, injector) => {
    const { values, annotations } = meshRow(mesh, "7400,9465");
    expect(install([...values, "sidecar.ports.ops=9465"], annotations, injector)).toEqual({
      problems: [],
      warnings: [],
    });
  });

  it("is needed only if the proxy is a regular container", () => {
    expect(install([], {}, istio(27))).toEqual({ problems: [], warnings: [] });
    expect(install([], {}, istio(26)).problems).toContain("app stays in Init");
    expect(install([], {}, LINKERD).problems).toEqual(["app outlives the proxy that it connects through"]);
  });

  it("is not applied by default, because Linkerd rejects some pods that request a native proxy", () => {
    const rendering = render({ values: { witness: { enabled: true } } });
    const metadata = ["StatefulSet", "Deployment"].map((kind) => at(podOf(rendering.get(kind)), "metadata"));
    expect(JSON.stringify(metadata)).not.toMatch(/istio|linkerd/u);
  });

  it("is needed for a regular Istio proxy, and the notes say so", () => {
    const { annotations } = meshRow("Istio before 1.24");
    expect(install(["sidecar.securityContext.runAsUser=1337"], annotations, istio(26))).toEqual({
      problems: ["app stays in Init"],
      warnings: [expect.stringContaining("the pods stay in Init")],
    });
  });

  it("is needed for the configured operations port, and the notes say so", () => {
    const { values, annotations } = meshRow(LINKERD_ROW);
    expect(install([...values, "sidecar.ports.ops=9465"], annotations, LINKERD)).toEqual({
      problems: ["app accepts through the proxy"],
      warnings: [expect.stringContaining("scrapes from outside the mesh")],
    });
  });

  it("is needed for the peer port, and the notes say so", () => {
    expect(install(meshRow(LINKERD_ROW).values, {}, LINKERD)).toEqual({
      problems: ["app accepts through the proxy"],
      warnings: [expect.stringContaining("rejects their connections")],
    });
  });
});

describe("tenure inject", () => {
  const ISTIO = { "sidecar.istio.io/inject": "true" };
  const MESHED = { "linkerd.io/inject": "enabled" };

  it.each<readonly [labels: Annotations, annotations: Annotations, isNamed: boolean]>([
    [{}, {}, false],
    [ISTIO, {}, true],
    [{}, ISTIO, true],
    [{ "istio.io/rev": "canary" }, {}, true],
    [{ "istio.io/rev": "canary", "sidecar.istio.io/inject": "false" }, {}, false],
    [ISTIO, meshRow("Istio from 1.24, with a regular proxy").annotations, false],
    [ISTIO, meshRow("Istio before 1.24, with injection").annotations, false],
    [{}, MESHED, true],
    [{}, { "linkerd.io/inject": "disabled" }, false],
    [{}, { ...MESHED, ...meshRow(LINKERD_ROW).annotations }, false],
    [{}, { ...MESHED, "config.linkerd.io/proxy-enable-native-sidecar": "true" }, false],
    [{}, { ...MESHED, "config.beta.linkerd.io/proxy-enable-native-sidecar": "true" }, false],
    [{}, { ...MESHED, "config.alpha.linkerd.io/proxy-enable-native-sidecar": "true" }, false],
    [{}, { ...MESHED, "config.linkerd.io/proxy-enable-native-sidecar": "false" }, true],
  ])("names a pod with the labels %j and the annotations %j: %s", async (labels, annotations, isNamed) => {
    const { report } = await injected([manifest({ labels, annotations })], GROUP);
    expect(findingsOf(report).includes("service-mesh")).toBe(isNamed);
  });
});
