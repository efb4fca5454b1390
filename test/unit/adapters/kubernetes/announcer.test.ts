/** Tests the leader Service and Events with a healthy and with a failing API server. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { fencingToken } from "../../../../src/base/types.ts";
import { type Announcer, startAnnouncer } from "../../../../src/adapters/kubernetes/announcer.ts";
import type { LabelSettings } from "../../../../src/adapters/kubernetes/leader-label.ts";
import { type KubernetesServer, startKubernetesServer } from "../../../support/kubernetes-server.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../../support/temporary-directory.ts";
import { programWarning } from "../../../../src/features/programs/log-lines.ts";
import { rolloutWarning } from "../../../../src/features/rollouts/log-lines.ts";
import type { NodeEvent } from "../../../../src/ports/observer.ts";

const SERVICE = "/api/v1/namespaces/test/services/app-leader";
const LEASE = "/apis/coordination.k8s.io/v1/namespaces/test/leases/app-tenure";
const EVENTS = "/api/v1/namespaces/test/events";

type Intercept = (request: IncomingMessage, response: ServerResponse) => boolean;
const status =
  (code: number): Intercept =>
  (_, response) => {
    response.writeHead(code).end('{"kind":"Status","message":"no"}');
    return true;
  };

/** The first token of a group. */
const FIRST_TOKEN = 1_000;

describe("Announcer", () => {
  let directory: TemporaryDirectory;
  let server: KubernetesServer;
  let announcers: Announcer[];
  let failures: string[];

  /** Returns a function that starts a tenure with a token, or ends it with null. */
  const start = (pod: string, isVacant = true, leaderLabel?: LabelSettings): ((token: number | null) => void) => {
    let held: number | null = null;
    const announcer = startAnnouncer({
      service: "app-leader",
      lease: "app-tenure",
      leaderLabel,
      pod,
      podUid: `uid-${pod}`,
      token: () => held,
      isVacant: () => isVacant,
      cause: () => (held === 6 ? "transfer" : held === FIRST_TOKEN ? "bootstrap" : null),
      replacement: () => "replaces an earlier group",
      onError: ({ code }, where) => failures.push(`${where}: ${code}`),
      root: directory.path,
    });
    announcers.push(announcer);
    return (token) => {
      held = token;
      announcer.notifyChanged();
    };
  };
  const messages = (): readonly unknown[] =>
    [...server.objects].filter(([path]) => path.startsWith(EVENTS)).map(([, event]) => event["message"]);
  /** Polls `check` while almost no fake time passes. */
  const eventually = (check: () => void): Promise<void> => vi.waitFor(check, { timeout: 10_000, interval: 10 });
  /** Polls `check`, advancing fake time by one second per attempt. */
  const eventuallyAdvancing = (check: () => void): Promise<void> =>
    eventually(() => {
      vi.advanceTimersByTime(1_000);
      check();
    });
  const expectSelected = (pod: string): Promise<void> =>
    eventually(() =>
      expect(server.objects.get(SERVICE)).toHaveProperty("spec.selector", {
        "statefulset.kubernetes.io/pod-name": pod,
      }),
    );

  // This import can take seconds on a busy machine, and should not count toward a test's timeout.
  beforeAll(() => import("@kubernetes/client-node/dist/config.js"), 60_000);
  beforeEach(async () => {
    directory = await createTemporaryDirectory();
    server = await startKubernetesServer(directory.path);
    for (const [name, value] of Object.entries(server.env)) vi.stubEnv(name, value);
    // Sockets keep using real timers.
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"], now: 1_800_000_000_000 });
    server.objects.set(SERVICE, { metadata: { name: "app-leader", uid: "s", resourceVersion: "1" }, spec: {} });
    server.objects.set(LEASE, { metadata: { name: "app-tenure", uid: "l", resourceVersion: "1" } });
    announcers = [];
    failures = [];
  });
  afterEach(async () => {
    for (const announcer of announcers) void announcer.stop();
    vi.useRealTimers();
    vi.unstubAllEnvs();
    await server.close();
    await directory.remove();
  });

  it("points the Service at each holder and creates an Event on the Lease", async () => {
    const [first, second] = [start("app-0", false), start("app-1")];
    first(5);
    await expectSelected("app-0");
    await eventually(() => expect(messages()).toEqual(["app-0 became leader, with token 5"]));
    expect([...server.objects.values()].at(-1)).toMatchObject({
      involvedObject: { kind: "Lease", name: "app-tenure", uid: "l" },
      reason: "LeaderElection",
    });
    first(null);
    second(6);
    await expectSelected("app-1");
    await eventuallyAdvancing(() => expect(messages()).toHaveLength(2));
    expect(messages()).toContain("app-1 became leader, with token 6 (cause: transfer)");
    expect(failures).toEqual([]);
  });

  it("names the predecessor in the first Event of a group", async () => {
    start("app-0")(FIRST_TOKEN);
    const message = "app-0 became leader, with token 1000 (cause: bootstrap). The group replaces an earlier group";
    await eventually(() => expect(messages()).toEqual([message]));
  });

  it("creates a warning on the pod for each problem of its program, at most one per interval", async () => {
    start("app-0");
    const [announcer] = announcers;
    const run = { kind: "programChanged", token: fencingToken(5), failed: false } as const;
    observe(announcer, { ...run, state: "not-ready" });
    observe(announcer, { ...run, state: "ready" });
    await eventually(() => expect(messages()).toEqual(["The leader's program in app-0 is not ready"]));
    observe(announcer, { ...run, state: "exited", status: 2, cause: "self", failed: true });
    observe(announcer, { ...run, state: "exited", status: 143, cause: "stop" });
    await eventuallyAdvancing(() => expect(messages()).toHaveLength(2));
    expect(Date.now()).toBeGreaterThanOrEqual(1_800_000_010_000);
    expect([...server.objects.values()].at(-1)).toMatchObject({
      involvedObject: { kind: "Pod", name: "app-0", uid: "uid-app-0" },
      type: "Warning",
      reason: "ProgramFailed",
      message: "The leader's program in app-0 exited with status 2",
    });
    expect(failures).toEqual([]);
  });

  it("points to shared configuration if the previous revision fails too", async () => {
    start("app-0");
    observe(announcers[0], {
      kind: "revisionJudged",
      revision: "v1",
      pod: "app-0",
      verdict: "proven",
      reason: "a crash",
    });
    await eventually(() =>
      expect(messages().join()).toMatch(/v1 .* now fails too: a crash\. If that persists, a rollback/u),
    );
  });

  it("creates a warning for a failed revision, beside the one for its program", async () => {
    start("app-0");
    const [announcer] = announcers;
    const judged = { kind: "revisionJudged", revision: "v2", pod: "app-0" } as const;
    observe(announcer, { kind: "programChanged", token: fencingToken(5), failed: false, state: "not-ready" });
    observe(announcer, { ...judged, verdict: "failed", reason: "the application resigned" });
    observe(announcer, { ...judged, verdict: "proven", reason: null });
    await eventually(() => expect(messages()).toHaveLength(2));
    expect(messages()).toContainEqual(
      expect.stringContaining('v2 failed: the application resigned. To retry it, run "tenure transfer --to app-0"'),
    );
    expect(failures).toEqual([]);
  });

  it("publishes a vacancy if no other pod acquires the lock", async () => {
    const tenure = start("app-0");
    tenure(5);
    await eventually(() => expect(messages()).toHaveLength(1));
    tenure(null);
    await expectSelected("app-0");
    await eventuallyAdvancing(() =>
      expect(server.objects.get(SERVICE)).toHaveProperty("spec.selector", { "tenure/member": "Nobody" }),
    );
    await eventuallyAdvancing(() => expect(messages()).toContain("app-0 stopped leading, and there is no new leader"));
  });

  describe("with a leader label and a deletion cost", () => {
    const COST = "controller.kubernetes.io/pod-deletion-cost";
    const UNMARKED = { labels: { app: "app" }, annotations: { note: "kept" } };
    const MARKED = { labels: { app: "app", "tenure/leader": "true" }, annotations: { note: "kept", [COST]: "1000" } };
    const pathOf = (pod: string): string => `/api/v1/namespaces/test/pods/${pod}/status`;
    const addPod = (name: string, metadata: object): void =>
      void server.objects.set(pathOf(name), { metadata: { name, uid: `uid-${name}`, ...metadata } });
    const marksOf = (pod: string): object => {
      const { labels, annotations } = server.objects.get(pathOf(pod))?.metadata ?? { name: pod };
      return { labels, annotations };
    };
    const startMarking = (pod: string, settings: Partial<LabelSettings> = {}): ReturnType<typeof start> =>
      start(pod, true, {
        label: true,
        deletionCost: 1_000,
        podUid: `uid-${pod}`,
        predecessor: () => null,
        holder: () => null,
        ...settings,
      });

    it("marks the pod while it leads, and keeps its other metadata", async () => {
      addPod("app-0", UNMARKED);
      const tenure = startMarking("app-0");
      tenure(5);
      await eventually(() => expect(marksOf("app-0")).toEqual(MARKED));
      tenure(null);
      await eventually(() => expect(marksOf("app-0")).toEqual(UNMARKED));
    });

    it("removes the label of an earlier process once the API server responds", async () => {
      addPod("app-0", MARKED);
      server.intercept = status(500);
      startMarking("app-0");
      await eventually(() =>
        expect(failures).toContain("the leader's label and deletion cost: kubernetes_unreachable"),
      );
      server.intercept = () => false;
      await eventuallyAdvancing(() => expect(marksOf("app-0")).toEqual(UNMARKED));
    });

    it("removes the label of the predecessor", async () => {
      addPod("app-0", MARKED);
      addPod("app-1", UNMARKED);
      startMarking("app-1", { predecessor: () => "app-0" })(6);
      await eventually(() => expect([marksOf("app-0"), marksOf("app-1")]).toEqual([UNMARKED, MARKED]));
    });

    it("removes the label of a failed leader that is not the predecessor in the history", async () => {
      addPod("app-0", MARKED);
      addPod("app-1", UNMARKED);
      let holder = "app-0";
      const tenure = startMarking("app-1", { holder: () => holder });
      tenure(null);
      holder = "web-0";
      tenure(null);
      holder = "app-1";
      tenure(7);
      await eventually(() => expect([marksOf("app-0"), marksOf("app-1")]).toEqual([UNMARKED, MARKED]));
    });

    it("removes the label of a leader that failed several short tenures ago", async () => {
      addPod("app-0", MARKED);
      addPod("app-1", UNMARKED);
      let holder = "";
      const tenure = startMarking("app-1", { holder: () => holder });
      for (holder of ["app-0", "web-0", "web-1", "web-0", "web-1", "web-0"]) tenure(null);
      holder = "app-1";
      tenure(7);
      await eventually(() => expect([marksOf("app-0"), marksOf("app-1")]).toEqual([UNMARKED, MARKED]));
    });

    it("removes a label that a failed predecessor's delayed write has added", async () => {
      addPod("app-0", MARKED);
      addPod("app-1", UNMARKED);
      startMarking("app-1", { predecessor: () => "app-0" })(6);
      await eventually(() => expect(marksOf("app-0")).toEqual(UNMARKED));
      addPod("app-0", MARKED);
      await eventuallyAdvancing(() => expect(marksOf("app-0")).toEqual(UNMARKED));
    });

    it("leaves the deletion cost alone if only the label is enabled", async () => {
      addPod("app-0", MARKED);
      startMarking("app-0", { deletionCost: null });
      await eventually(() => expect(marksOf("app-0")).toEqual({ ...MARKED, labels: UNMARKED.labels }));
    });
  });

  it("delays the shutdown of a former holder until the Service change has propagated", async () => {
    const tenure = start("app-0", false);
    start("app-1");
    tenure(5);
    tenure(null);
    const stopped: string[] = [];
    for (const [index, announcer] of announcers.entries())
      void announcer.stop().then(() => stopped.push(`app-${index}`));
    await vi.advanceTimersByTimeAsync(1_500);
    expect(stopped).toEqual(["app-1"]);
    await vi.advanceTimersByTimeAsync(500);
    expect(stopped).toEqual(["app-1", "app-0"]);
  });

  it("limits a flapping lock to one Event per ten seconds, and eventually announces the last holder", async () => {
    const tenures = [start("app-0", false), start("app-1", false)];
    const begin = Date.now();
    for (const token of [1, 2, 3, 4]) {
      tenures[token % 2]?.(token);
      tenures[(token + 1) % 2]?.(null);
      await expectSelected(`app-${token % 2}`);
    }
    expect(Date.now() - begin).toBeLessThan(10_000);
    await eventuallyAdvancing(() => expect(messages()).toContain("app-0 became leader, with token 4"));
    expect(messages()).toHaveLength(2);
    expect(failures).toEqual([]);
  });

  it.each<[string, Intercept]>([
    ["returns 500", status(500)],
    ["returns 403", status(403)],
  ])("reports the error and retries when the API server %s", async (_, intercept) => {
    server.intercept = intercept;
    start("app-0")(5);
    await eventually(() => expect(failures).toContain(`Service app-leader: leader_service_stale`));
    expect(announcers[0]?.serviceError()).toContain("Service app-leader may not point to the leader: ");
    server.intercept = () => false;
    await expectSelected("app-0");
    await eventually(() => expect(announcers[0]?.serviceError()).toBeNull());
  });

  it("recovers quickly after the API server has ignored requests", async () => {
    let unanswered = 0;
    server.intercept = () => (unanswered += 1) > 0;
    start("app-0")(5);
    await eventually(() => expect(unanswered).toBeGreaterThan(0));
    server.intercept = () => false;
    await expectSelected("app-0");
    expect(failures).toEqual([]);
  });

  it("repairs the Service after an external change", async () => {
    start("app-0")(5);
    await expectSelected("app-0");
    server.objects.set(SERVICE, { metadata: { name: "app-leader", uid: "s", resourceVersion: "9" }, spec: {} });
    await vi.advanceTimersByTimeAsync(30_000);
    await expectSelected("app-0");
  });

  it("abandons a forbidden Event but keeps updating the Service", async () => {
    server.intercept = (request, response) => request.method === "POST" && status(403)(request, response);
    start("app-0")(5);
    await expectSelected("app-0");
    const refused = ["Events of Lease app-tenure: kubernetes_forbidden"];
    await eventually(() => expect(failures).toEqual(refused));
    server.objects.set(SERVICE, { metadata: { name: "app-leader", uid: "s", resourceVersion: "9" }, spec: {} });
    await eventuallyAdvancing(() => expect(server.objects.get(SERVICE)).toHaveProperty("spec.selector"));
    expect(failures).toEqual(refused);
  });
});

function observe(announcer: Announcer | undefined, event: NodeEvent): void {
  const warning = programWarning(event, "app-0") ?? rolloutWarning(event);
  if (warning !== null) announcer?.warn(warning);
}
