/**
 * All pods are force-deleted. Whether they release their group in time depends on the load of the nodes and on the API
 * server's token cache, so test/integration/force-delete.test.ts checks the release, in simulated time.
 */
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import { Group } from "./support/group.ts";
import { clusterSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";

const reason = clusterSkipReason();
const FORCE_DELETE = ["delete", "pod", "--selector=tenure/group=app", "--force", "--grace-period=0"];
const ROLLOUT = ["rollout", "status", "statefulset/app", TIMEOUT_FLAG];
const STARTUP_MS = 60_000;
/** Longer than the 10 s for which the API server caches a verified token. */
const TOKEN_CACHE_MS = 11_000;
const TOKEN_SECRET = {
  apiVersion: "v1",
  kind: "Secret",
  type: "kubernetes.io/service-account-token",
  metadata: { name: "app-token", annotations: { "kubernetes.io/service-account.name": "app" } },
};

/** Each test has its own group, whose whole history is checked for two holders and for tokens that do not rise. */
async function prepare(name: string): Promise<Group> {
  const group = await Group.prepare(name);
  onTestFinished(() => group.checkAndRemove());
  return group;
}

describe.skipIf(reason !== null)(`force-deleted pods${reason === null ? "" : ` (${reason})`}`, () => {
  it("are replaced by a new group, at the latest when the default group lease expires", async () => {
    const group = await prepare("tenure-forced");
    const { namespace } = group;
    await group.install("StatefulSet", "--set=replicas=3");
    await namespace.kubectl(...ROLLOUT);
    const holder = await group.nextHolder(null);
    await namespace.kubectl(...FORCE_DELETE);
    const seconds = await namespace.kubectl("get", "lease", "app-peers", "-o", "jsonpath={.spec.leaseDurationSeconds}");
    expect((await group.currentHolder(1_000 * Number(seconds) + STARTUP_MS)).token).toBeGreaterThan(holder.token);
    await namespace.kubectl(...ROLLOUT);
  });

  it("have a token that stays valid with serviceAccount.tokenSecret", async () => {
    const group = await prepare("tenure-token");
    const { namespace } = group;
    await group.install("StatefulSet", "--set=replicas=0", "--set=serviceAccount.tokenSecret=app-token");
    await namespace.create(TOKEN_SECRET);
    await namespace.kubectl("scale", "statefulset/app", "--replicas=1");
    await group.nextHolder(null);
    const print = 'process.stdout.write(fs.readFileSync("/var/run/secrets/kubernetes.io/serviceaccount/token"))';
    const token = await namespace.kubectl("exec", "app-0", "-c", "tenure", "--", "node", "-e", print);
    await namespace.kubectl(...FORCE_DELETE);
    await delay(TOKEN_CACHE_MS);
    const review = { apiVersion: "authentication.k8s.io/v1", kind: "TokenReview", spec: { token } };
    expect(await namespace.create(review, "-o", "jsonpath={.status.authenticated}")).toBe("true");
  });
});
