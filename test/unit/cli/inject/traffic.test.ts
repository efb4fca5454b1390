/** Tests the warnings of `tenure inject` about a singleton's clients: its Service, its probes and its scrapes. */
import { describe, expect, it } from "vitest";
import { runInject } from "../../../support/inject.ts";
import {
  CHECK,
  findingsOf,
  GROUP,
  injected,
  LABELS,
  NO_SERVICE,
  object,
  service,
  SINGLETON,
  workload,
} from "../../../support/chart/inject-manifests.ts";

const ARGS = SINGLETON.filter((argument) => argument !== NO_SERVICE);
const POLICY = { "tenure/inject": "lock", "tenure/singleton": "true" };
const SERVICE = { ...service({ name: "web", targetPort: "http" }), metadata: { name: "wiki", labels: { a: "b" } } };

type Case = readonly [string, readonly object[], boolean, (readonly string[])?];

async function expectFinding(finding: string, [, input, isExpected, args = ARGS]: Case): Promise<void> {
  const { status, stderr } = await runInject(input, args);
  expect([status, findingsOf(stderr)], stderr).toEqual([0, isExpected ? [finding] : []]);
}

describe("no-service", () => {
  const CASES: readonly Case[] = [
    ["a port without a Service", [workload()], true],
    ["a Service of other pods", [workload(), service({}, { selector: { a: "b" } })], true],
    ["the policy without a relay", [workload({ labels: POLICY })], true, CHECK],
    ["a Service", [workload(), SERVICE], false],
    ["no port", [workload({ container: { ports: null } })], false],
    ["the sidecar alone", [workload()], false, GROUP],
  ];

  it.for(CASES)("is judged for %s", (each) => expectFinding("no-service", each));

  it("is replaced by a line of the report if the Service omits a port", async () => {
    const ports = [{ name: "http", containerPort: 8080 }, { containerPort: 6060 }];
    const { report } = await injected([workload({ container: { ports } }), SERVICE], ARGS);
    expect([findingsOf(report), report]).toEqual([[], expect.stringContaining("added no relay for port 6060,")]);
  });
});

describe("the delay of the probes", () => {
  const probe = (timing: object): object => ({ tcpSocket: { port: "http" }, ...timing });
  const SLOW = { readinessProbe: probe({ initialDelaySeconds: 30, successThreshold: 5 }) };
  const NONE = "only until the program responds";

  it.each<readonly [object, readonly string[], string | undefined, boolean]>([
    [SLOW, [], "for at least 70 s", true],
    [SLOW, ["--probe-early"], NONE, false],
    [SLOW, ["--probe-early=false"], "for at least 70 s", true],
    [SLOW, ['--readiness-probe={"tcpSocket":{"port":1}}'], NONE, false],
    [{ readinessProbe: probe({ initialDelaySeconds: 10 }) }, [], "for at least 10 s", false],
    [{ readinessProbe: probe({ periodSeconds: 3, successThreshold: 2 }) }, [], "for at least 3 s", false],
    [
      { startupProbe: probe({ initialDelaySeconds: 11 }), readinessProbe: probe({ initialDelaySeconds: 5 }) },
      [],
      "for at least 11 s",
      true,
    ],
    [{ livenessProbe: probe({ initialDelaySeconds: 600 }) }, [], undefined, false],
  ])("%j with %j is reported as %s", async (container, options, duration, isWarning) => {
    const args = [...ARGS, ...options.map((option) => `--run-option=${option}`)];
    const { report } = await injected([workload({ container }), SERVICE], args);
    expect(/the probes hold clients (.*)/u.exec(report)?.[1]).toBe(duration);
    expect(findingsOf(report)).toEqual(isWarning ? ["probe-delay"] : []);
  });

  it.each([
    [{}, true],
    [{ "tenure/run-options": "--probe-early --stop-time 1s" }, false],
    [{ "tenure/probes": "off" }, false],
  ])("is judged for the policy with %j", (own, isExpected) => {
    const input = [workload({ container: SLOW, labels: POLICY, annotations: { "tenure/relay": "http", ...own } })];
    return expectFinding("probe-delay", ["", input, isExpected, CHECK]);
  });
});

describe("repeated-metrics", () => {
  const monitor = (kind: string, spec: object): object => object("monitoring.coreos.com/v1", kind, spec);
  const ofService = (port: string, matchLabels: object = { a: "b" }): object =>
    monitor("ServiceMonitor", { selector: { matchLabels }, endpoints: [{ port }] });
  const ofPods = (endpoint: object, spec: object = {}): object =>
    monitor("PodMonitor", { selector: { matchLabels: LABELS }, podMetricsEndpoints: [endpoint], ...spec });
  const inNamespace = (namespace: string, each: object): object => ({ ...each, metadata: { name: "wiki", namespace } });
  const elsewhere = (spec: object): object[] => [
    inNamespace("a", workload()),
    inNamespace("monitoring", ofPods({ port: "http" }, spec)),
    SERVICE,
  ];
  const SCRAPE = { "prometheus.io/scrape": "true" };
  const BASE = [workload(), SERVICE];
  const RULE = { action: "drop", sourceLabels: ["__meta_kubernetes_pod_label_tenure_leader"] };

  const CASES: readonly Case[] = [
    ["a ServiceMonitor", [...BASE, ofService("web")], true],
    ["a PodMonitor", [...BASE, ofPods({ port: "http" })], true],
    ["a monitor that watches the namespace", elsewhere({ namespaceSelector: { matchNames: ["a"] } }), true],
    ["a pod's annotation", [workload({ annotations: SCRAPE }), SERVICE], true],
    ["a Service's annotation", [workload(), { ...SERVICE, metadata: { name: "wiki", annotations: SCRAPE } }], true],
    ["a rule for a label that no pod gets", [...BASE, ofPods({ port: "http", relabelings: [RULE] })], true],
    ["a monitor of another namespace", elsewhere({}), false],
    ["a monitor of another Service", [...BASE, ofService("web", { a: "c" })], false],
    ["a monitor of another port", [...BASE, ofService("metrics")], false],
    ["a monitor of the sidecar", [...BASE, ofPods({ port: "ops" })], false],
    ["a malformed monitor", [...BASE, monitor("PodMonitor", { selector: 1, podMetricsEndpoints: {} })], false],
    ["one pod", [...BASE, ofService("web")], false, [...ARGS, "--replicas=1"]],
    ["the sidecar alone", [...BASE, ofService("web")], false, GROUP],
  ];

  it.for(CASES)("is judged for %s", (each) => expectFinding("repeated-metrics", each));
});
