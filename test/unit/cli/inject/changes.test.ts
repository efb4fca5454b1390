/** Tests the changes that `tenure inject` makes. test/chart/api-server-agreement.test.ts checks whole pods. */
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { Environment } from "../../../../src/config/environment.ts";
import { at, podSpecOf, Rendering, sidecarOf } from "../../../support/chart/helm.ts";
import { KEPT } from "../../../support/chart/kept.ts";
import { optionsOf } from "../../../support/chart/run-options.ts";
import { runInject } from "../../../support/inject.ts";
import { createTemporaryDirectory } from "../../../support/temporary-directory.ts";
import {
  findingsOf,
  GROUP,
  injected,
  LABELS,
  NO_SERVICE,
  object,
  refused,
  service,
  SINGLETON,
  workload,
} from "../../../support/chart/inject-manifests.ts";

describe("the pods' service account", () => {
  const SYNC = "argocd.argoproj.io/sync-options";
  const pod = { serviceAccountName: "wiki" };
  const account = (metadata: object = {}): object => ({
    apiVersion: "v1",
    kind: "ServiceAccount",
    metadata: { name: "wiki", ...metadata },
  });

  it("survives an uninstall and pruning, like the group's permissions and unlike other accounts", async () => {
    const { output, report } = await injected([account({ name: "other" }), account(), workload({ pod })]);
    const annotated = output.objects.filter(({ metadata }) => metadata.annotations?.[SYNC] !== undefined);
    expect(annotated.map(({ kind, metadata }) => [kind, metadata.name, metadata.annotations])).toEqual([
      ["ServiceAccount", "wiki", KEPT],
      ["Role", "lock", KEPT],
      ["RoleBinding", "lock", KEPT],
    ]);
    expect(report).toContain("ServiceAccount/wiki: kept after an uninstall or pruning");
    expect(findingsOf(report)).toEqual([]);
  });

  it.each([
    [null, {}],
    [{ role: "writer" }, { role: "writer" }],
    [{ [SYNC]: "PruneLast=true" }, { [SYNC]: "PruneLast=true,Prune=false" }],
    [{ [SYNC]: "Replace=true, Prune=confirm" }, { [SYNC]: "Replace=true, Prune=confirm" }],
    [{ "kustomize.toolkit.fluxcd.io/prune": "enabled" }, { "kustomize.toolkit.fluxcd.io/prune": "enabled" }],
  ])("keeps its own annotations: %j", async (annotations, expected) => {
    const { output } = await injected([account({ annotations }), workload({ pod })]);
    expect(output.get("ServiceAccount", "wiki").metadata.annotations).toEqual({ ...KEPT, ...expected });
  });

  it("is reported if it is not in the input, unless it is the default account", async () => {
    const { report } = await injected([workload({ pod })]);
    expect(findingsOf(report)).toEqual(["unprotected-account"]);
    for (const [key, value] of Object.entries(KEPT)) expect(report).toContain(`"${key}: ${value}"`);
    expect(findingsOf((await injected([workload()])).report)).toEqual([]);
  });

  it.each([
    ["the command", {}, ["--group=lock", "--image=a"]],
    ["the admission policy", { "tenure/inject": "lock" }, ["--check"]],
  ])("is reported if it is the default account, for %s", async (_, labels, args) => {
    expect(findingsOf((await injected([workload({ labels })], args)).report)).toEqual(["default-account"]);
  });

  it("is checked for a workload that uses the admission policy", async () => {
    const labeled = workload({ pod, labels: { "tenure/inject": "lock" } });
    const check = async (annotations: object): Promise<string[]> =>
      findingsOf((await injected([account({ annotations }), labeled], ["--check"])).report);
    expect(await check({ "helm.sh/resource-policy": "keep" })).toEqual(["unprotected-account"]);
    expect(await check(KEPT)).toEqual([]);
  });
});

describe("the group", () => {
  it("is added for the workloads' service accounts, without anything that needs a cluster administrator", async () => {
    const input = [workload({ pod: { serviceAccountName: "wiki" } }), workload({ name: "agent", kind: "DaemonSet" })];
    const { output, container } = await injected(input, [...GROUP, "--workload=wiki", "--workload=agent"]);
    expect(at(output.get("RoleBinding", "lock"), "subjects")).toEqual(
      ["wiki", "default"].map((name) => ({ kind: "ServiceAccount", name })),
    );
    expect(sidecarOf(output.get("DaemonSet"))).toMatchObject({ image: "registry.example.com/tenure:latest" });
    expect(container).toMatchObject({ command: ["wiki"] });
    expect(output.text).not.toMatch(/podtemplate|placeholder|Cluster(?:Role|RoleBinding)|managed-by/iu);
  });

  it("uses the workload's namespace, or else leaves it to the kubelet", async () => {
    const named = await injected([{ ...workload(), metadata: { name: "wiki", namespace: "123" } }]);
    expect(new Set(named.output.objects.map(({ metadata }) => metadata.namespace))).toEqual(new Set(["123"]));
    expect(named.output.text).toContain("--service=lock-peers.123.svc");
    const { output } = await injected([workload()]);
    expect(at(podSpecOf(output.get("Job")), "containers", 0)).toMatchObject({
      args: expect.arrayContaining(["--service=lock-peers.$(POD_NAMESPACE).svc.cluster.local"]) as unknown,
      env: [{ name: "POD_NAMESPACE" }],
    });
  });

  it("gets a Job of another name when the Job's pod changes", async () => {
    const results = [await injected([workload()]), await injected([workload()], [...SINGLETON, "--image=other"])];
    const pulling = await injected([workload({ pod: { imagePullSecrets: [{ name: "a" }] } })]);
    expect(podSpecOf(pulling.output.get("Job"))).toMatchObject({ imagePullSecrets: [{ name: "a" }] });
    expect(new Set([...results, pulling].map(({ output }) => output.get("Job").metadata.name)).size).toBe(3);
    expect(pulling.report).toContain(` Job/${pulling.output.get("Job").metadata.name},`);
  });

  it("has a disruption budget unless the pods have one", async () => {
    const budget = object("policy/v1", "PodDisruptionBudget", { selector: { matchLabels: LABELS } });
    expect((await injected([workload()])).output.get("PodDisruptionBudget").metadata.name).toBe("lock");
    expect((await injected([workload(), budget])).output.get("PodDisruptionBudget").metadata.name).toBe("wiki");
  });
});

describe("scheduling", () => {
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ a: "b" }] } };
  const podAntiAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: "rack" }] };

  it.each<readonly [object, boolean]>([
    [{}, true],
    [{ topologySpreadConstraints: [], affinity: { podAffinity: null, podAntiAffinity: {}, nodeAffinity } }, true],
    [{ topologySpreadConstraints: [{ topologyKey: "rack" }] }, false],
    [{ affinity: { podAntiAffinity } }, false],
    [{ nodeName: "a" }, false],
  ])("with %j is spread: %s", async (fields, isSpread) => {
    const spec = at((await injected([workload({ pod: fields })])).pod, "spec");
    expect(JSON.stringify(spec).includes("kubernetes.io/hostname")).toBe(isSpread);
    expect(at(spec, "affinity", "nodeAffinity")).toEqual(at(fields, "affinity", "nodeAffinity"));
  });

  it("of the certificate jobs follows the workload's nodes, but not its rules about other pods", async () => {
    const nodes = { nodeSelector: { role: "" }, tolerations: [{ operator: "Exists" }], runtimeClassName: "sandbox" };
    const { output } = await injected([workload({ pod: { ...nodes, affinity: { nodeAffinity, podAntiAffinity } } })]);
    for (const kind of ["Job", "CronJob"]) {
      expect(podSpecOf(output.get(kind))).toMatchObject(nodes);
      expect(at(podSpecOf(output.get(kind)), "affinity")).toEqual({ nodeAffinity });
    }
  });

  it("leaves the types of its fields to the API server", async () => {
    const { output } = await injected([workload({ pod: { tolerations: {}, affinity: "", nodeSelector: [] } })]);
    expect(output.get("Job")).toEqual((await injected([workload()])).output.get("Job"));
  });
});

describe("a singleton", () => {
  it("gets replicas, and a selector that prevents a rollout from or to pods without the lock", async () => {
    const { output, report } = await injected([workload({ kind: "StatefulSet", spec: { replicas: 1 } })]);
    const selector = { matchLabels: { ...LABELS, "tenure/group": "lock" } };
    expect(at(output.get("StatefulSet"), "spec")).toMatchObject({
      replicas: 3,
      podManagementPolicy: "Parallel",
      selector,
    });
    expect(report).toContain("kubectl delete statefulset/wiki --cascade=foreground");
  });

  it.each([
    [0, [], 0],
    [1, ["--replicas=2"], 2],
  ])("with %i replicas and %j has %i", async (replicas, args, expected) => {
    const { output } = await injected([workload({ spec: { replicas } })], [...SINGLETON, ...args]);
    expect(at(output.get("Deployment"), "spec", "replicas")).toBe(expected);
  });

  it("runs its hooks under tenure-run", async () => {
    const lifecycle = {
      postStart: { httpGet: { port: "http" } },
      preStop: { exec: { command: ["a", "$(B)"] }, sleep: null },
    };
    const { container } = await injected([workload({ container: { lifecycle } })]);
    expect(optionsOf(container)).toEqual([
      '--post-start-hook={"httpGet":{"port":8080},"terminationGracePeriodSeconds":45}',
      '--pre-stop-hook={"exec":{"command":["a","$(B)"]},"terminationGracePeriodSeconds":45}',
      "--stop-signal=SIGTERM",
    ]);
    expect(container).not.toHaveProperty("lifecycle");
  });

  it("isolates its relay unless a later option overrides that, and leaves the wait to tenure-run", async () => {
    const readinessProbe = { tcpSocket: { port: 80 }, initialDelaySeconds: 60 };
    const { container } = await injected(
      [workload({ container: { readinessProbe } }), service({})],
      [...SINGLETON, "--run-option=--relay-isolate=false"],
    );
    const options = optionsOf(container).filter((option) => /wait|isolate/u.test(option));
    expect(options).toEqual(["--relay-isolate", "--relay-isolate=false"]);
  });
});

describe("the relay", () => {
  const NAMED = service({ targetPort: "http" }, {}, "named");
  const NUMERIC = service({ targetPort: 8080 });
  const HEADLESS = service({ targetPort: "http" }, { clusterIP: "None" }, "headless");
  const PROXY = {
    name: "proxy",
    image: "proxy",
    restartPolicy: "Always",
    ports: [{ name: "proxy", containerPort: 17400 }],
  };

  it.each<readonly [string, readonly object[], readonly string[], readonly unknown[], number]>([
    ["a port name", [NAMED], ["17400:8080"], ["http"], 17400],
    ["a number", [NUMERIC], ["17400:8080"], [17400], 8080],
    ["an implicit target port", [service({})], ["17400:80"], [17400], 8080],
    ["a name and a number for one port", [NAMED, NUMERIC], ["17400:8080"], ["http", 17400], 17400],
    ["a headless Service", [HEADLESS], ["8080"], ["http"], 8080],
    ["a headless and an ordinary Service", [HEADLESS, NAMED], ["17400:8080", "8080"], ["http", 17400], 8080],
    ["a Service that selects other pods too", [NUMERIC, workload({ name: "other" })], ["8080"], [8080], 8080],
    ["a Service without a selector", [service({ targetPort: 8080 }, { selector: null })], [], [8080], 8080],
  ])("is derived from %s", async (_, others, routes, targetPorts, namedPort) => {
    const { output, container } = await injected([workload(), ...others], [...SINGLETON, "--workload=wiki"]);
    expect(optionsOf(container).filter((option) => option.startsWith("--relay="))).toEqual(
      routes.map((route) => `--relay=${route}`),
    );
    const services = output.all("Service").filter(({ metadata }) => metadata.name !== "lock-peers");
    expect(services.map((each) => at(each, "spec", "ports", 0, "targetPort"))).toEqual(targetPorts);
    expect(at(container, "ports")).toContainEqual({ name: "http", containerPort: namedPort });
  });

  it("forwards the port of another container to the leader, from a free port", async () => {
    const { output, container } = await injected([
      workload({ pod: { initContainers: [PROXY] } }),
      service({ targetPort: "proxy" }),
    ]);
    expect(optionsOf(container)).toContain("--relay=17401:17400");
    expect(at(output.get("Service", "wiki"), "spec", "ports", 0, "targetPort")).toBe(17401);
  });

  it("ignores a Service in another namespace", async () => {
    const input = [workload(), NUMERIC].map((each, index) => ({
      ...each,
      metadata: { name: "wiki", namespace: `n${index}` },
    }));
    expect(optionsOf((await injected(input)).container)).toEqual(["--stop-signal=SIGTERM"]);
  });
});

describe("a second run", () => {
  it("changes nothing, and refuses another group", async () => {
    const { output } = await injected([workload(), service({})]);
    expect(await runInject(output.text, SINGLETON)).toMatchObject({ status: 0, stdout: output.text });
    expect(await refused(output.text, [...SINGLETON, "--group=other"])).toContain("already has the sidecar");
  });

  it("can make another workload a singleton in its own group", async () => {
    const { output } = await injected([workload(), workload({ name: "db" })], [...SINGLETON, "--workload=wiki"]);
    const { stdout } = await runInject(output.text, [...SINGLETON, "--workload=db", "--group=db-lock"]);
    expect(new Rendering(stdout).all("Deployment").map(sidecarOf)).toMatchObject([
      { name: "tenure" },
      { name: "tenure" },
    ]);
  });
});

describe("the image", () => {
  const ARGS = [...GROUP, "--singleton", NO_SERVICE];
  const CONFIG = { Entrypoint: ["/entry", "$(A)"], Cmd: ["serve"], StopSignal: "SIGQUIT" };
  const IMAGE = "a.example.com:5000/wiki:1@sha256:ab";
  const CALLS = {
    skopeo: "--override-os=linux inspect --config docker://a.example.com:5000/wiki@sha256:ab",
    crane: `config ${IMAGE}`,
    docker: `image inspect --format={"config":{{json .Config}}} ${IMAGE}`,
  };
  const input = (container: object = {}): object[] => [
    workload({ container: { image: IMAGE, command: null, ...container } }),
  ];

  /** Returns an environment whose PATH has only fake tools. A tool whose configuration is null fails. */
  async function install(tools: Partial<Record<keyof typeof CALLS, object | null>>): Promise<Environment> {
    const { path } = await createTemporaryDirectory();
    onTestFinished(() => rm(path, { recursive: true }));
    for (const [tool, config] of Object.entries(tools)) {
      const answer = `test "$*" = '${CALLS[tool as keyof typeof CALLS]}' && echo '${JSON.stringify({ config })}'`;
      await writeFile(join(path, tool), `#!/bin/sh\n${config === null ? "echo denied >&2; exit 1" : answer}\n`, {
        mode: 0o755,
      });
    }
    return { PATH: path };
  }

  it.each([{ skopeo: CONFIG }, { crane: CONFIG }, { skopeo: null, docker: CONFIG }])(
    "supplies the command and the stop signal (%#)",
    async (tools) => {
      const { container } = await injected(input(), ARGS, await install(tools));
      expect(at(container, "command")).toEqual([
        "/opt/tenure/tenure-run",
        "--stop-signal=SIGQUIT",
        "--",
        "/entry",
        "$$(A)",
        "serve",
      ]);
    },
  );

  it.each<readonly [string, object, readonly string[], object, readonly string[]]>([
    ["args replace its Cmd", { args: ["a"] }, [], { Entrypoint: ["/entry"], Cmd: ["b"] }, ["--", "/entry"]],
    ["args are the command if it has no Entrypoint", { args: ["a"] }, [], { Entrypoint: null, Cmd: ["b"] }, ["--"]],
    ["the container's command comes first", { command: ["a"] }, [], CONFIG, ["--stop-signal=SIGQUIT", "--", "a"]],
    [
      "the container's stop signal comes first",
      { lifecycle: { stopSignal: "SIGINT" } },
      ["--command=a"],
      CONFIG,
      ["--stop-signal=SIGINT", "--", "a"],
    ],
    [
      "flags come first",
      { command: ["a"] },
      [`--command=b "c d" 'e'\\ f`, "--stop-signal=TERM"],
      CONFIG,
      ["--stop-signal=TERM", "--", "b", "c d", "e f"],
    ],
    [
      "a SIGTERM that it declares is passed on",
      {},
      ["--command=a"],
      { StopSignal: "15" },
      ["--stop-signal=15", "--", "a"],
    ],
    [
      "--stop-signal=none overrides the image and the container",
      { lifecycle: { stopSignal: "SIGTERM" } },
      ["--stop-signal=none"],
      { Entrypoint: ["/start"], StopSignal: "SIGTERM" },
      ["--", "/start"],
    ],
    ["--command accepts JSON", {}, ['--command=["a b",""]'], {}, ["--", "a b", ""]],
  ])("%s", async (_, fields, args, config, expected) => {
    const { container } = await injected(input(fields), [...ARGS, ...args], await install({ crane: config }));
    expect(at(container, "command")).toEqual(["/opt/tenure/tenure-run", ...expected]);
  });

  it("leaves the stop signal open if it declares none, and the report gives the effect", async () => {
    const reportWith = async (...args: readonly string[]): Promise<string> =>
      (await injected(input({ command: ["a"] }), [...ARGS, ...args], await install({ crane: {} }))).report;
    expect(await reportWith()).toContain("child processes (--stop-signal=SIGTERM");
    expect(await reportWith("--stop-signal=SIGTERM")).not.toContain("child processes");
    expect(await reportWith("--run-option=--stop-signal=SIGTERM")).not.toContain("child processes");
  });

  it("may declare SIGTERM for a launcher, so the report names the option that removes it", async () => {
    const env = await install({ crane: { StopSignal: "SIGTERM" } });
    expect((await injected(input({ command: ["a"] }), ARGS, env)).report).toContain("pass --stop-signal=none");
    const { report } = await injected(input({ command: ["a"] }), [...ARGS, "--stop-signal=none"]);
    expect(report).toContain("also stops the program's child processes");
    expect(findingsOf(report)).toEqual([]);
  });

  it("is replaced by flags that the report names if it cannot be inspected", async () => {
    expect(await refused(input(), ARGS)).toContain("none of skopeo, crane and docker is installed). Pass --command");
    expect(await refused(input(), ARGS, await install({ crane: null }))).toContain("(crane: denied). Pass --command");
    expect(findingsOf((await injected(input({ command: ["a"] }), ARGS)).report)).toEqual(["stop-signal"]);
  });

  it("is refused if its entrypoint must be PID 1", async () => {
    expect(findingsOf(await refused(input(), ARGS, await install({ crane: { Entrypoint: ["/init"] } })))).toEqual([
      "pid-1",
    ]);
  });
});
