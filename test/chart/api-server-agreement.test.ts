/**
 * Runs one table of programs through the chart, the admission policy and `tenure inject`. A real API server fills in
 * the defaults of the three pods, which must then agree.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { pathOf, toolSkipReason } from "../../scripts/tools.ts";
import { runInject } from "../support/inject.ts";
import { waitFor } from "../support/timeout.ts";
import { ApiServer } from "./support/api-server.ts";
import { at, CHART, podOf, render, Rendering, ROOT } from "../support/chart/helm.ts";
import { AWKWARD_TEXT, optionsOf } from "../support/chart/run-options.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const NAMESPACE = "shop";
const FLAGS = [
  "--feature-gates=MutatingAdmissionPolicy=true",
  "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
];
const PORTS = [
  { name: "http", containerPort: 8080 },
  { name: "metrics", containerPort: 9090 },
];
/** Only the command sets this option by default. In the others, it would break existing blue-green deployments. */
const ISOLATE = "--relay-isolate";
/** The values of each group. */
// The policy cannot give a singleton its longer lease, so the group `lock` sets it.
const GROUPS = {
  lock: { lease: { duration: "5s" } },
  tuned: {
    image: { repository: "registry.example.com/tenure", pullSecrets: [{ name: "registry" }] },
    lease: { duration: "10s" },
    sidecar: { ports: { lock: 4141, relay: 7501 }, env: [{ name: "TENURE_DRAIN_TIMEOUT", value: "5s" }] },
  },
};

interface Program {
  readonly group?: keyof typeof GROUPS;
  readonly isSingleton?: boolean;
  /** Fields that a container and the chart's `workload` have in common. */
  readonly fields?: object;
  /** The names of the ports that a Service exposes. */
  readonly served?: readonly string[];
  readonly stopSignal?: string;
}

const PROBES = {
  startupProbe: { tcpSocket: { port: "metrics" }, failureThreshold: 60 },
  livenessProbe: { exec: { command: ["sh", "-c", AWKWARD_TEXT] }, terminationGracePeriodSeconds: 2 },
  readinessProbe: { httpGet: { port: "http", path: "/$(A)", httpHeaders: [{ name: "A", value: "b" }] } },
};
const HOOKS = { lifecycle: { postStart: { httpGet: { port: "http" } }, preStop: { exec: { command: ["a", "$B"] } } } };

const PROGRAMS: readonly (readonly [string, Program])[] = [
  ["the sidecar alone", { isSingleton: false, fields: PROBES }],
  ["a singleton", { fields: { args: ["--a", "$(B)"] } }],
  ["probes", { fields: PROBES }],
  ["the relay", { fields: PROBES, served: ["http", "metrics"] }],
  ["hooks and a stop signal", { fields: HOOKS, served: ["http"], stopSignal: "SIGQUIT" }],
  ["other values", { group: "tuned", fields: PROBES, served: ["metrics"] }],
];

const containerOf = ({ fields }: Program): object => ({ image: "web", command: ["web"], ports: PORTS, ...fields });
const templateOf = (program: Program, labels: object = {}, annotations: object = {}): object => ({
  metadata: { labels: { app: "web", ...labels }, annotations },
  spec: { containers: [{ name: "app", ...containerOf(program) }], automountServiceAccountToken: false },
});

function fromChart(program: Program): unknown {
  const { group = "lock", isSingleton = true, served = false, stopSignal = "SIGTERM" } = program;
  const stopping = isSingleton ? { stopSignal, hooks: "program" } : {};
  const runOptions = served ? [ISOLATE] : [];
  const workload = { ...containerOf(program), singleton: isSingleton, relay: served, runOptions, ...stopping };
  const values = { ...GROUPS[group], workload, verifyRollouts: isSingleton };
  // The chart's own workload would also get a leader Service.
  const { text } = render({ release: group, values, args: [`--namespace=${NAMESPACE}`] });
  return podOf(new Rendering(text.replace(/^.*TENURE_LEADER_SERVICE\n.*\n/mu, "")).get("StatefulSet"));
}

function forPolicy(program: Program): object {
  const { group = "lock", isSingleton = true, served, stopSignal = "SIGTERM" } = program;
  const stopping = isSingleton ? { "tenure/stop-signal": stopSignal, "tenure/hooks": "program" } : {};
  const labels = {
    "tenure/inject": group,
    "tenure/singleton": String(isSingleton),
    "tenure/verify-rollouts": isSingleton ? "true" : undefined,
  };
  const relaying = served && { "tenure/relay": served.join(), "tenure/run-options": ISOLATE };
  const template = templateOf(program, labels, { ...relaying, ...stopping });
  const ownerReferences = [{ apiVersion: "apps/v1", kind: "StatefulSet", name: group, uid: "1", controller: true }];
  return { ...template, metadata: { ...(at(template, "metadata") as object), ownerReferences } };
}

/** The policy sees probes and hooks with their defaults, whereas tenure-run supplies them for the other two. */
function withoutDefaults(option: string): unknown {
  const [, flag, json] = /^(--[a-z-]+)=(\{.*)$/su.exec(option) ?? [];
  if (json === undefined) return option;
  const defaults = {
    periodSeconds: 10,
    timeoutSeconds: 1,
    successThreshold: 1,
    failureThreshold: 3,
    scheme: "HTTP",
    path: "/",
  };
  return [flag, JSON.parse(json, (key, value: unknown) => (at(defaults, key) === value ? undefined : value))];
}

/** The parts of a pod that tenure determines. The order of the options has no meaning. */
function essenceOf(pod: unknown): object {
  const {
    command,
    securityContext: _,
    imagePullPolicy: __,
    ...app
  } = at(pod, "spec", "containers", 0) as Record<string, unknown>;
  const words = command as readonly string[];
  const options = words.includes("--") ? optionsOf({ command }).toSorted().map(withoutDefaults) : [];
  const keys = ["initContainers", "volumes", "imagePullSecrets", "terminationGracePeriodSeconds"];
  const sidecars = at(pod, "spec", "initContainers") as readonly {
    readonly env?: readonly { readonly name: string }[];
  }[];
  return {
    app: { lifecycle: {}, ...app, command: [words[0], ...options, ...words.slice(words.indexOf("--"))] },
    ...Object.fromEntries(keys.map((key) => [key, at(pod, "spec", key)])),
    initContainers: sidecars.map((each) => ({
      ...each,
      env: each.env?.toSorted((a, b) => a.name.localeCompare(b.name)),
    })),
    labels: ["tenure/group", "tenure/relay", "tenure/verify-rollouts"].map((key) => at(pod, "metadata", "labels", key)),
    eviction: at(pod, "metadata", "annotations", "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"),
  };
}

const skipReason = toolSkipReason("helm", "etcd", "kube-apiserver");

describe.skipIf(skipReason !== null)(
  `the chart, the policy and the command${skipReason ? ` (${skipReason})` : ""}`,
  () => {
    const defer = cleanUpAfterAll();
    let server: ApiServer;

    async function admit(template: unknown): Promise<object> {
      const pod = {
        metadata: { ...(at(template, "metadata") as object), name: "web" },
        spec: { ...(at(template, "spec") as object), serviceAccountName: "default" },
      };
      const path = `/api/v1/namespaces/${NAMESPACE}/pods?dryRun=All&fieldValidation=Strict`;
      const { status, body } = await server.request("POST", path, pod);
      expect(status, body).toBe(201);
      return JSON.parse(JSON.stringify(essenceOf(JSON.parse(body)))) as object;
    }

    async function fromCommand(program: Program): Promise<Rendering> {
      const { group = "lock", isSingleton = true, served = [], stopSignal = "SIGTERM" } = program;
      const metadata = { name: group, namespace: NAMESPACE };
      const spec = { selector: { matchLabels: { app: "web" } }, template: templateOf(program) };
      const ports = served.map((name, index) => ({ name, port: 80 + index, targetPort: name }));
      const input = [
        { apiVersion: "apps/v1", kind: "Deployment", metadata, spec },
        ...(served.length === 0
          ? []
          : [{ apiVersion: "v1", kind: "Service", metadata, spec: { selector: { app: "web" }, ports } }]),
      ];
      const args = [
        `--group=${group}`,
        ...(isSingleton ? ["--singleton", `--stop-signal=${stopSignal}`] : []),
        ...(group === "lock" && isSingleton ? [] : [`--values=${join(server.directory, group)}`]),
      ];
      const { status, stdout, stderr } = await runInject(input, args, {
        HELM_BIN: pathOf("helm"),
        HOME: server.directory,
      });
      expect(status, stderr).toBe(0);
      return new Rendering(stdout);
    }

    beforeAll(async () => {
      server = await ApiServer.start(FLAGS);
      defer(() => server.stop());
      await server.request("POST", "/api/v1/namespaces", { metadata: { name: NAMESPACE } });
      await server.request("POST", `/api/v1/namespaces/${NAMESPACE}/serviceaccounts`, {
        metadata: { name: "default" },
      });
      server.helm(NAMESPACE, "install", "tenure-inject", join(ROOT, "charts", "tenure-inject"));
      for (const [group, values] of Object.entries(GROUPS)) {
        writeFileSync(join(server.directory, group), JSON.stringify(values));
        server.helm(
          NAMESPACE,
          "install",
          "--no-hooks",
          group,
          CHART,
          "--set=inject=true,serviceAccount.name=default",
          `--values=${join(server.directory, group)}`,
        );
      }
      // The API server loads policies and their parameters asynchronously.
      await waitFor(() => admit(forPolicy({ group: "tuned" })));
    });

    it.each(PROGRAMS)("agree on %s", async (_, program) => {
      const pod = await admit(podOf((await fromCommand(program)).get("Deployment")));
      expect(pod).toEqual(await admit(forPolicy(program)));
      // The chart knows which part of the grace period belongs to the program. The other two give it the whole period.
      const grace = String(at(pod, "terminationGracePeriodSeconds"));
      const programShare = new RegExp(
        `(?<=Seconds":)${grace}(?=\\}\\])|(?<=DRAIN_TIMEOUT","value":")${grace}(?=s")`,
        "gu",
      );
      expect(JSON.parse(JSON.stringify(pod).replaceAll(programShare, "30"))).toEqual(await admit(fromChart(program)));
    });

    it("accept every object that the command writes, without a warning", async () => {
      for (const object of (await fromCommand({ served: ["http"] })).objects) {
        const renamed = { ...object, metadata: { ...object.metadata, name: `new-${object.metadata.name}` } };
        const { status, warnings, body } = await server.create(renamed, NAMESPACE, { dryRun: true });
        expect({ status, warnings }, body).toEqual({ status: 201, warnings: [] });
      }
    });
  },
);
