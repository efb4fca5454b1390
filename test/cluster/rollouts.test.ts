/** Rolls out good and broken releases of a singleton with `verifyRollouts`, while clients send requests to it. */
import { hash } from "node:crypto";
import { beforeAll, describe, expect, it } from "vitest";
import type { ClusterResponse, HistoryResponse } from "../../src/ports/application.ts";
import { CHART } from "../support/chart/helm.ts";
import { expectWithin, waitFor } from "../support/timeout.ts";
import { CLUSTER_TIMEOUT_MS, clusterSkipReason, CODE, IMAGE, Namespace } from "./support/kubernetes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = clusterSkipReason();
const SETTINGS = "{}";
const POLL_MS = 1_000;
const CLIENT_INTERVAL_MS = 250;
const TRIAL_MS = 4_000;
/** What the startup probe allows. A good release must start within this time, also on a busy machine. */
const TRIAL_TIMEOUT_MS = 15_000;
/** How soon the old version must lead again. Its own startup time, which a busy machine multiplies, comes on top. */
const RETURN_MS = 5_000;

/** A line that writer.mjs has logged. */
interface Outcome {
  readonly kind: string;
  /** The release. */
  readonly token?: number;
  readonly atMs: number;
}

/** A line that client.mjs has logged. */
interface Change {
  readonly body: string | null;
  readonly atMs: number;
}

class Installation {
  readonly kind: string;
  readonly namespace: Namespace;
  readonly #configMaps = new Set<string>();

  constructor(kind: string, namespace: Namespace) {
    this.kind = kind;
    this.namespace = namespace;
  }

  /** `args` are those of release.mjs. Each version of the settings has its own ConfigMap, as the guide advises. */
  async deploy(args: readonly string[], settings: string, ...flags: readonly string[]): Promise<string> {
    const name = `settings-${hash("sha256", settings).slice(0, 8)}`;
    if (!this.#configMaps.has(name))
      await this.namespace.kubectl("create", "configmap", name, `--from-literal=settings.json=${settings}`);
    this.#configMaps.add(name);
    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const values = {
      verifyRollouts: true,
      leaderService: { ports: [{ name: "http", port: 8080 }] },
      image: { repository, tag },
      // Every change of leader here is planned, so the lease only has to outlast the stalls of a busy machine.
      lease: { duration: "5s" },
      sidecar: { env: [{ name: "TENURE_TRIAL_DURATION", value: `${TRIAL_MS}ms` }] },
      workload: {
        kind: this.kind,
        singleton: true,
        relay: true,
        image: IMAGE,
        command: ["node", `${CODE}/release.mjs`, ...args],
        ports: [{ name: "http", containerPort: 8080 }],
        startupProbe: {
          httpGet: { port: "http", path: "/ready" },
          periodSeconds: 1,
          failureThreshold: TRIAL_TIMEOUT_MS / 1_000,
        },
        volumes: [
          { name: "code", configMap: { name: "code" } },
          { name: "settings", configMap: { name } },
        ],
        volumeMounts: [
          { name: "code", mountPath: CODE },
          { name: "settings", mountPath: "/settings" },
        ],
        minReadySeconds: 0,
      },
    };
    return this.namespace.helm("upgrade", "--install", "app", CHART, `--set-json=${JSON.stringify(values)}`, ...flags);
  }

  /** The release of each pod that Kubernetes considers ready. */
  async readyReleases(): Promise<number[]> {
    const fields = '{.status.conditions[?(@.type=="Ready")].status} {.spec.containers[0].command}';
    const format = `-o=jsonpath={range .items[*]}${fields}{"\\n"}{end}`;
    const text = await this.namespace.kubectl("get", "pods", "--selector=tenure/group=app", format);
    return [...text.matchAll(/^True .*release\.mjs","(\d+)"/gmu)].map(([, release]) => Number(release));
  }

  /** Checks what a stalled rollout leaves. A StatefulSet has given up one old pod for the trial. */
  async expectOnlyOldPods(release: number): Promise<void> {
    const expected = Array.from({ length: this.kind === "StatefulSet" ? 2 : 3 }, () => release);
    const seen: number[] = [];
    // A pod of the previous rollout may still be terminating, and a busy machine can make a probe time out.
    const hasSettled = async (): Promise<void> => {
      const ready = await this.readyReleases();
      seen.push(...ready);
      expect(ready).toEqual(expected);
    };
    await waitFor(hasSettled, CLUSTER_TIMEOUT_MS, POLL_MS);
    expect(Math.max(...seen)).toBe(release);
  }

  status(pod: string): Promise<string> {
    return this.namespace.kubectl("exec", pod, "-c", "tenure", "--", "tenure", "status");
  }

  /** The leader's responses to the routes `/cluster` and `/history`. */
  state(): Promise<ClusterResponse & HistoryResponse> {
    const read = async (): Promise<ClusterResponse & HistoryResponse> => {
      const [, pod = ""] = (await this.lines<Change>("client")).at(-1)?.body?.split(" ") ?? [];
      // Loading `fetch` would take CPU time from the leader's sidecar.
      const request = `Promise.all(["cluster", "history"].map((route) => new Promise((resolve) =>
        http.get("http://127.0.0.1:4040/" + route, (body) => resolve(require("stream/consumers").json(body))))))
        .then(([a, b]) => console.log(JSON.stringify({ ...a, ...b })))`;
      const text = await this.namespace.kubectl("exec", pod, "-c", "tenure", "--", "node", "-e", request);
      return JSON.parse(text) as ClusterResponse & HistoryResponse;
    };
    return waitFor(read, CLUSTER_TIMEOUT_MS, POLL_MS);
  }

  /** The causes of the changes of leader since `before`, oldest first. */
  async causesAfter(before: HistoryResponse): Promise<unknown[]> {
    const tenures = (await this.state()).tenures.filter(({ token }) => token > (before.tenures[0]?.token ?? 0));
    return tenures.map(({ cause }) => cause).toReversed();
  }

  /** The time from the start of the latest trial until the next leader took over. */
  async trialMs(): Promise<number> {
    const { tenures } = await this.state();
    const index = tenures.findIndex(({ cause }) => cause === "trial");
    const durationMs = (tenures[index]?.firstSeenMs ?? Number.NaN) - (tenures[index - 1]?.firstSeenMs ?? Number.NaN);
    console.log(`${this.kind}: the old version led again after ${Math.round(durationMs)} ms`);
    return durationMs;
  }

  /** Waits until a revision that has pods has failed, and returns the reason and one of those pods. */
  failure(): Promise<{ readonly reason: string | null; readonly pod: string }> {
    const find = async (): Promise<{ reason: string | null; pod: string }> => {
      const { revisions = [] } = await this.state();
      const failed = revisions.find(({ verdict, pods }) => verdict === "failed" && pods.length > 0);
      if (failed === undefined) throw new Error(`no revision has failed: ${JSON.stringify(revisions)}`);
      return { reason: failed.reason, pod: failed.pods[0] ?? "" };
    };
    return waitFor(find, CLUSTER_TIMEOUT_MS, POLL_MS);
  }

  async lines<Line>(pod: string): Promise<Line[]> {
    // The last line is empty or incomplete.
    const lines = (await this.namespace.kubectl("logs", pod)).split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line) as Line);
  }

  /** Waits for a response of `release`, checks the requests since `sinceMs`, and logs the longest pause among them. */
  async expectNoFailedRequest(label: string, sinceMs: number, release: number): Promise<void> {
    const untilMs = Date.now();
    const read = async (): Promise<Outcome[]> => {
      const all = await this.lines<Outcome>("writer");
      expect(all.findLast(({ token }) => token !== undefined)).toSatisfy(
        ({ token, atMs }: Outcome) => token === release && atMs > untilMs,
      );
      return all;
    };
    const outcomes = (await waitFor(read, CLUSTER_TIMEOUT_MS, POLL_MS)).filter(({ atMs }) => atMs >= sinceMs);
    const times = [sinceMs, ...outcomes.map(({ atMs }) => atMs)];
    const longestMs = Math.max(...outcomes.map(({ atMs }, index) => atMs - (times[index] ?? atMs)));
    console.log(`${this.kind}, ${label}: ${longestMs} ms without a response, in ${outcomes.length} requests`);
    expect(outcomes.filter(({ kind }) => kind !== "acknowledged")).toEqual([]);
  }
}

describe.skipIf(reason !== null)(`verified rollouts${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let installations: Installation[] = [];
  let failure: PromiseRejectedResult | null = null;
  /** Each step needs the state that the previous one left, so a failure is repeated instead of causing others. */
  async function forBoth(step: (installation: Installation) => Promise<void>): Promise<void> {
    if (failure === null) {
      const results = await Promise.allSettled(installations.map(step));
      failure = results.find((result) => result.status === "rejected") ?? null;
    }
    if (failure !== null) throw failure.reason;
  }

  beforeAll(async () => {
    const create = async (kind: string): Promise<Installation> => {
      const namespace = await Namespace.create(`tenure-rollouts-${kind.toLowerCase()}`);
      defer(() => namespace.remove());
      return new Installation(kind, namespace);
    };
    installations = await Promise.all(["Deployment", "StatefulSet"].map(create));
    await forBoth(async (app) => {
      await app.deploy(["1"], SETTINGS, "--wait");
      // A name would cost a DNS lookup for every connection.
      const addressOf = (service: string): Promise<string> =>
        app.namespace.kubectl("get", "service", service, "-o=jsonpath={.spec.clusterIP}");
      const [relay, leader] = await Promise.all([addressOf("app-relay"), addressOf("app-leader")]);
      await Promise.all([
        app.namespace.start("writer", [relay, "1", "8080"]),
        app.namespace.start("client", [`http://${leader}:8080/`, String(CLIENT_INTERVAL_MS)]),
      ]);
      // The first installation has no pod to protect, so its pods are ready before their revision is proven.
      await waitFor(
        async () => expect((await app.state()).revisions).toMatchObject([{ verdict: "proven" }]),
        CLUSTER_TIMEOUT_MS,
        POLL_MS,
      );
    });
  });

  it("completes a good release with no more changes of leader than an ordinary rollout", () =>
    forBoth(async (app) => {
      const [sinceMs, before] = [Date.now(), await app.state()];
      await app.deploy(["2"], SETTINGS, "--wait");
      await app.expectNoFailedRequest("good release", sinceMs, 2);
      const causes = await app.causesAfter(before);
      // A StatefulSet stops its last pod before a new one exists.
      expect(causes.slice(before.holder === "app-2" ? 1 : 0)).toEqual(["trial"]);
      // The leader Service must not wait until the trial has made the new leader ready.
      const changes = (await app.lines<Change>("client")).filter(({ atMs }) => atMs > sinceMs);
      const servedMs = changes.find(({ body }) => body?.startsWith("2 "))?.atMs ?? Number.NaN;
      const firstMs = (await app.lines<Outcome>("writer")).find(({ token }) => token === 2)?.atMs ?? Number.NaN;
      console.log(`${app.kind}: the leader Service followed the relay after ${servedMs - firstMs} ms`);
      expectWithin("the leader Service's change", servedMs - firstMs, TRIAL_MS);
    }));

  it("returns to the old version when a release crashes on a typo in its settings, and lets Helm roll back", () =>
    forBoth(async (app) => {
      const [sinceMs, before] = [Date.now(), await app.state()];
      await expect(app.deploy(["3"], "{typo", "--wait", "--timeout=15s")).rejects.toThrow("UPGRADE FAILED");
      const { reason: why, pod } = await app.failure();
      expect(why).toContain("status 3");
      await waitFor(
        async () => expect(await app.namespace.kubectl("events")).toMatch(/RevisionFailed.*status 3/u),
        CLUSTER_TIMEOUT_MS,
        POLL_MS,
      );
      expect(await app.status(pod)).toContain(`tenure transfer --to ${pod}`);
      await app.expectNoFailedRequest("crash", sinceMs, 2);
      expectWithin("the trial", await app.trialMs(), RETURN_MS);
      await app.expectOnlyOldPods(2);
      expect((await app.causesAfter(before)).filter((cause) => cause === "trial")).toHaveLength(1);

      const [rollbackMs, stalled] = [Date.now(), await app.state()];
      await app.namespace.helm("rollback", "app", "--wait");
      await app.expectNoFailedRequest("rollback", rollbackMs, 2);
      expect(await app.causesAfter(stalled)).toEqual([]);
    }));

  it("returns to the old version when a release never becomes ready, and retries after an eviction", () =>
    forBoth(async (app) => {
      const sinceMs = Date.now();
      await expect(app.deploy(["4", "unready"], SETTINGS, "--wait", "--timeout=20s")).rejects.toThrow("UPGRADE FAILED");
      const { reason: why, pod } = await app.failure();
      expect(why).toContain("failed a probe");
      await app.expectNoFailedRequest("never ready", sinceMs, 2);
      expectWithin("the trial", await app.trialMs(), TRIAL_TIMEOUT_MS + RETURN_MS);
      await app.expectOnlyOldPods(2);

      // With a second pod unready, only its eviction policy lets the disruption budget release the failed pod.
      const stalled = await app.state();
      const standby = stalled.members.find(({ name }) => name !== stalled.holder && name !== pod)?.name ?? "";
      await app.namespace.kubectl("delete", "pod", standby);
      await app.namespace.evict(pod);
      // A Deployment replaces each pod with one of the same revision, but a StatefulSet uses the failed one for both.
      // An explicit partition of 0 cannot prevent that, because it is the default.
      const partition = "-o=jsonpath={.spec.updateStrategy.rollingUpdate.partition}";
      expect(await app.namespace.kubectl("get", `${app.kind}/app`, partition)).toBe(
        app.kind === "StatefulSet" ? "0" : "",
      );
      const failedPods = app.kind === "StatefulSet" ? 2 : 1;
      const hasReplacements = async (): Promise<void> => {
        const { members, revisions = [] } = await app.state();
        expect(members.filter(({ id }) => !stalled.members.some((each) => each.id === id))).toHaveLength(2);
        const failedAgain = revisions.filter(({ verdict, trials }) => verdict === "failed" && trials === 2);
        expect(failedAgain.flatMap(({ pods }) => pods)).toHaveLength(failedPods);
      };
      await waitFor(hasReplacements, CLUSTER_TIMEOUT_MS, POLL_MS);
      // A failed startup probe both times out the trial and stops the program, and either can end the tenure.
      const ending: unknown = expect.toBeOneOf(["failure", "trial_failed"]);
      const hasReturned = async (): Promise<void> =>
        expect((await app.causesAfter(stalled)).slice(-2)).toEqual(["trial", ending]);
      await waitFor(hasReturned, CLUSTER_TIMEOUT_MS, POLL_MS);
      expect((await app.causesAfter(stalled)).filter((cause) => cause === "trial")).toHaveLength(1);
    }));

  it("completes a fixed release without manual steps", () =>
    forBoth(async (app) => {
      const [sinceMs, before] = [Date.now(), await app.state()];
      await app.deploy(["5"], SETTINGS, "--wait");
      await app.expectNoFailedRequest("fixed release", sinceMs, 5);
      // This would also show a late repetition of the failed trial.
      expect(await app.causesAfter(before)).toEqual(["trial"]);
    }));
});
