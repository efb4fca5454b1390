/**
 * A release of the latest version, and one of the first, whose pods cannot talk to those of today. Each is upgraded,
 * taken back, and upgraded once more, while an application in each pod asks for the lock. docs/operations/upgrading.md
 * has the same commands. test/process/released.test.ts does the same with the programs of all releases.
 */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CHART } from "../chart/support/helm.ts";
import type { Claim } from "../chaos/record.ts";
import { RELEASED, VERSIONS } from "../compat/released/support/versions.ts";
import { Group } from "./support/group.ts";
import { IMAGE, loadReleased, unbreakable } from "./support/kubernetes.ts";
import { expectNoViolation } from "../support/violation.ts";
import { expectWithin, waitFor } from "../support/timeout.ts";
import { retryTimeouts } from "../support/safety.ts";

retryTimeouts();

const reason = unbreakable();
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
/** What docs/operations/upgrading.md promises; and the API server writes whole seconds. */
const NEW_GROUP_MS = 10_000 + 1_000;
/** Both upgrades are tried at the same time. */
const IN_ORDER = { concurrent: false };

describe.skipIf(reason !== null).each([
  { version: "0.1.0-cf04f66", name: "app-tenure", how: "--reuse-values", staysOne: false },
  { version: VERSIONS.at(-1) ?? "", name: "app", how: "--reset-then-reuse-values", staysOne: true },
])(
  `an upgrade from $version${reason === null ? "" : ` (${reason})`}`,
  { concurrent: true },
  ({ version, name, how, staysOne }) => {
    let group: Group;
    const pods = `--selector=tenure/group=${name}`;
    const kubectl = (...args: readonly string[]): Promise<string> => group.namespace.kubectl(...args);
    const identities = (): Promise<string> =>
      kubectl("get", `statefulset/${name}`, `secret/${name}-peers-tls`, "-o", "jsonpath={.items[*].metadata.uid}");

    const upgrade = async (reuse: string): Promise<void> => {
      const tag = IMAGE.split(":").at(-1) ?? "";
      await group.namespace.helm("upgrade", "app", CHART, reuse, `--set=image.tag=${tag}`, "--wait", "--timeout=4m");
    };

    /** When the last pod of the version before was gone: a StatefulSet makes the next of the same name only then. */
    const replacedMs = async (): Promise<number> => {
      const made = await kubectl("get", "pods", pods, "-o", "jsonpath={.items[*].metadata.creationTimestamp}");
      return Math.max(...made.split(" ").map((at) => Date.parse(at))) - Date.now() + nowMs();
    };

    const holder = (): Promise<Claim> =>
      waitFor(
        async () => {
          const askedMs = nowMs();
          const claim = (await group.claims()).find(({ untilMs }) => untilMs > askedMs);
          if (claim === undefined) throw new Error("nobody holds");
          return claim;
        },
        60_000,
        500,
      );

    const expectHolder = async (): Promise<void> => {
      const sinceMs = await replacedMs();
      expectWithin("electing a leader after the rollout", (await holder()).fromMs - sinceMs, NEW_GROUP_MS);
      if (!staysOne) return;
      const claims = await group.claims();
      const pausesMs = claims.slice(1).map(({ fromMs }, index) => fromMs - (claims[index]?.untilMs ?? 0));
      expectWithin("the longest handover", Math.max(0, ...pausesMs), 5_000);
    };

    beforeAll(async () => {
      group = await Group.prepare(`tenure-from-${version.split("-").at(-1)?.replaceAll(".", "-")}`);
      const tag = await loadReleased(version);
      const chart = join(RELEASED, version, "chart.tar.gz");
      await group.installChart(chart, "StatefulSet", `--set=image.tag=${tag}`, "--wait", "--timeout=4m");
      await group.nextHolder(null);
    });

    afterAll(async () => {
      await group.checkAndRemove();
    });

    it("keeps what is there, and has a holder soon after the last pod was replaced", IN_ORDER, async () => {
      const before = await identities();
      await upgrade(how);
      await expectHolder();
      expect(await identities()).toBe(before);
    });

    it("can be taken back", IN_ORDER, async () => {
      const last = await group.nextHolder(null);
      await group.namespace.helm("rollback", "app", "1", ...(staysOne ? ["--wait", "--timeout=4m"] : []));
      if (!staysOne) await kubectl("delete", "pods", pods);
      await group.nextHolder(last, 120_000);
    });

    it("works once more", IN_ORDER, async () => {
      await upgrade("--reset-then-reuse-values");
      await expectHolder();
    });

    it("never had two holders, or a token that is not larger than the one before", IN_ORDER, async () => {
      const claims = await group.claims();
      expectNoViolation(await group.violations());
      expect(claims.length).toBeGreaterThan(3);
    });
  },
);
