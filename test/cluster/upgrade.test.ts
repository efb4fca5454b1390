/**
 * Upgrades an installation of the last release, rolls it back and upgrades it again, while an application in each pod
 * polls for leadership. The commands are those of docs/operations/upgrading.md.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { CHART } from "../support/chart/helm.ts";
import type { Claim } from "../support/oracle.ts";
import { releasedPath } from "../support/last-release.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, IMAGE, loadLastRelease, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { expectNoViolation } from "../support/violation.ts";
import { expectWithin, waitFor } from "../support/timeout.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = faultSkipReason();
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
/** The bound in docs/operations/upgrading.md, plus 1 s because API server timestamps are whole seconds. */
const NEW_GROUP_MS = 10_000 + 1_000;

describe.skipIf(reason !== null)(`an upgrade from the last release${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let group: Group;
  const pods = "--selector=tenure/group=app";
  const kubectl = (...args: readonly string[]): Promise<string> => group.namespace.kubectl(...args);
  const identities = (): Promise<string> =>
    kubectl("get", "statefulset/app", "secret/app-peers-tls", "-o", "jsonpath={.items[*].metadata.uid}");

  const upgrade = async (): Promise<void> => {
    const tag = IMAGE.split(":").at(-1) ?? "";
    await group.namespace.helm(
      "upgrade",
      "app",
      CHART,
      "--reset-then-reuse-values",
      `--set=image.tag=${tag}`,
      "--wait",
      TIMEOUT_FLAG,
    );
  };

  /**
   * Returns when the last old pod was gone. A StatefulSet creates a pod only after its predecessor has been deleted.
   */
  const replacedMs = async (): Promise<number> => {
    const made = await kubectl("get", "pods", pods, "-o", "jsonpath={.items[*].metadata.creationTimestamp}");
    return Math.max(...made.split(" ").map((at) => Date.parse(at))) - Date.now() + nowMs();
  };

  const holder = (): Promise<Claim> =>
    waitFor(
      async () => {
        const startMs = nowMs();
        const claim = (await group.claims()).find(({ untilMs }) => untilMs > startMs);
        if (claim === undefined) throw new Error("there is no holder");
        return claim;
      },
      CLUSTER_TIMEOUT_MS,
      500,
    );

  const expectHolder = async (): Promise<void> => {
    const sinceMs = await replacedMs();
    expectWithin("electing a leader after the rollout", (await holder()).fromMs - sinceMs, NEW_GROUP_MS);
    const claims = await group.claims();
    const pausesMs = claims.slice(1).map(({ fromMs }, index) => fromMs - (claims[index]?.untilMs ?? 0));
    expectWithin("the longest handover", Math.max(0, ...pausesMs), 5_000);
  };

  beforeAll(async () => {
    group = await Group.prepare("tenure-upgrade");
    defer(() => group.checkAndRemove());
    const tag = await loadLastRelease();
    const chart = releasedPath("chart.tar.gz");
    await group.installChart(chart, "StatefulSet", `--set=image.tag=${tag}`, "--wait", TIMEOUT_FLAG);
    await group.nextHolder(null);
  });

  it("preserves the existing objects, and has a leader soon after the last pod is replaced", async () => {
    const before = await identities();
    await upgrade();
    await expectHolder();
    expect(await identities()).toBe(before);
  });

  it("can be rolled back", async () => {
    const last = await group.nextHolder(null);
    await group.namespace.helm("rollback", "app", "1", "--wait", TIMEOUT_FLAG);
    await kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG);
    await group.nextHolder(last, CLUSTER_TIMEOUT_MS);
  });

  it("succeeds again after the rollback", async () => {
    await upgrade();
    await expectHolder();
  });

  it("never has two holders or a token that does not increase", async () => {
    const claims = await group.claims();
    expectNoViolation(await group.violations());
    expect(claims.length).toBeGreaterThan(3);
  });
});
