/** Tests the chart on a real cluster from installation to removal, including how the leader is published. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { beforeAll, describe, expect, it } from "vitest";
import { recipe } from "../support/chart/recipes.ts";
import { Group } from "./support/group.ts";
import { clusterSkipReason, type Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { expectNoViolation } from "../support/violation.ts";
import { waitFor } from "../support/timeout.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = clusterSkipReason();
/** The two workload kinds run concurrently, but the tests of each run in sequence. */
const SEQUENTIAL = { concurrent: false };

/** Runs the documented commands for `kubectl`, which ignores the annotations that keep the permissions. */
async function removeWithKubectl(namespace: Namespace): Promise<void> {
  const script = recipe("remove", "manifests/README.md")
    .replace("-n worker statefulset/worker", `-n ${namespace.name} statefulset/app`)
    .replace("-k manifests/example", `-n ${namespace.name} -f -`);
  // The commands must not reach the example's namespace, in a cluster that has one.
  expect(script).not.toMatch(/worker|example/u);
  const manifests = await namespace.helm("get", "manifest", "app");
  const removal = promisify(execFile)("sh", ["-c", script]);
  removal.child.stdin?.end(manifests);
  expect((await removal).stdout).toContain('serviceaccount "app" deleted');
}

describe.skipIf(reason !== null).each(["StatefulSet", "Deployment"] as const)(
  `the chart as a %s${reason === null ? "" : ` (${reason})`}`,
  { concurrent: true },
  (kind) => {
    const defer = cleanUpAfterAll();
    let group: Group;

    beforeAll(async () => {
      group = await Group.prepare(`tenure-${kind.toLowerCase()}`);
      defer(() => group.checkAndRemove());
    });

    const field = (object: string, path: string): Promise<string> =>
      group.namespace.kubectl("get", object, "-o", `jsonpath={${path}}`);

    it("installs and elects one leader", SEQUENTIAL, async () => {
      await group.install(kind, "--wait", TIMEOUT_FLAG);
      const holder = await group.nextHolder(null);
      await waitFor(async () => {
        expect(await field("lease/app-peers", ".spec.holderIdentity")).toBe(holder.name);
      });
      await group.expectHelmTest(3);
    });

    it("announces the leader in an Event and routes the leader Service to it", SEQUENTIAL, async () => {
      const holder = await group.nextHolder(null);
      const events = await group.namespace.kubectl("events", "--for=lease/app-peers");
      expect(events).toContain(`${holder.name} became leader`);
      await waitFor(async () => {
        expect(
          await field(
            "endpointslices",
            ".items[?(@.metadata.labels.kubernetes\\.io/service-name=='app-leader')].endpoints[*].targetRef.name",
          ),
        ).toBe(holder.name);
      });
    });

    it("has a leader and no violation after a rollout", SEQUENTIAL, async () => {
      await group.namespace.kubectl("rollout", "restart", `${kind}/app`);
      await group.namespace.kubectl("rollout", "status", `${kind}/app`, TIMEOUT_FLAG);
      await group.nextHolder(null);
      expectNoViolation(await group.violations());
    });

    it("elects a leader without waiting for the group lease when it is reinstalled", SEQUENTIAL, async () => {
      const last = await group.nextHolder(null);
      if (kind === "StatefulSet") await removeWithKubectl(group.namespace);
      await group.namespace.helm("uninstall", "app", "--wait");
      await group.namespace.kubectl("wait", "--for=delete", "pod", "-l", "tenure/group=app", TIMEOUT_FLAG);
      await group.install(kind);
      await group.nextHolder(last);
      expectNoViolation(await group.violations());
    });
  },
);
