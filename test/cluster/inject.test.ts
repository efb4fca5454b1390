/**
 * Tests docs/install/admission-policy.md: labels add leader election to an unmodified chart from `helm create`, whose
 * program is also unaware of tenure.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { CHART } from "../support/chart/helm.ts";
import { HeartbeatJournal } from "./support/heartbeat-journal.ts";
import { installInjection } from "./support/injection.ts";
import { before, CODE, faultSkipReason, IMAGE, Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { waitFor } from "../support/timeout.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = faultSkipReason() ?? before(34);
const VOLUMES = [{ name: "code", configMap: { name: "code" } }, HeartbeatJournal.volume];

describe.skipIf(reason !== null)(
  `sidecar injection into a third-party chart${reason === null ? "" : ` (${reason})`}`,
  () => {
    const defer = cleanUpAfterAll();
    const directory = mkdtempSync(join(tmpdir(), "tenure-vendor-"));
    const vendor = join(directory, "shop");
    let namespace: Namespace;
    let heartbeats: HeartbeatJournal;

    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const group = (name: string, ...values: readonly string[]): Promise<string> =>
      namespace.helm(
        "install",
        name,
        CHART,
        `--set=inject=true,image.repository=${repository},image.tag=${tag}`,
        ...values,
      );
    const release = (name: string, ...values: readonly string[]): Promise<string> =>
      namespace.helm("upgrade", "--install", name, vendor, "--set=replicaCount=3", ...values);

    beforeAll(async () => {
      defer(() => rmSync(directory, { recursive: true }));
      namespace = await Namespace.create("tenure-inject");
      defer(() => namespace.remove());
      await namespace.helm("create", vendor);
      installInjection();
      heartbeats = await HeartbeatJournal.prepare(namespace);
      defer(() => heartbeats.checkAndRemove());
    });

    it("runs the program in one pod at a time when the singleton label is set", async () => {
      await group("lock", "--set=serviceAccount.name=web-shop,lease.duration=10s");
      await release(
        "web",
        `--set=image.repository=${repository},image.tag=${tag}`,
        "--set=podLabels.tenure/inject=lock,podLabels.tenure/singleton=yes",
        // The program serves no HTTP, so the chart's probes would restart it.
        "--set=podAnnotations.tenure/probes=off",
        `--set=podAnnotations.tenure/command=node ${CODE}/stubborn.mjs`,
        `--set-json=volumes=${JSON.stringify(VOLUMES)}`,
        `--set-json=volumeMounts=${JSON.stringify([{ name: "code", mountPath: CODE }, HeartbeatJournal.mount])}`,
      );
      await namespace.kubectl("rollout", "status", "deployment/web-shop", TIMEOUT_FLAG);
      const { pod } = await heartbeats.next();
      // The program ignores SIGTERM, so it uses the whole grace period.
      await namespace.kubectl("delete", "pod", pod, "--wait=false", "--grace-period=5");
      expect((await heartbeats.next()).pod).not.toBe(pod);
    });

    it("injects a sidecar with the settings of the group that the label names", async () => {
      await group("slow", "--set=serviceAccount.name=other-shop,lease.duration=9s");
      const image = "image.repository=pause,image.tag=1,livenessProbe=null,readinessProbe=null";
      await release("other", `--set=${image},podLabels.tenure/inject=slow`, "--wait", TIMEOUT_FLAG);
      const holder = await waitFor(async () => {
        const name = await namespace.kubectl("get", "lease/slow-peers", "-o", "jsonpath={.spec.holderIdentity}");
        expect(name).toContain("other-shop-");
        return name;
      });
      const status = await namespace.kubectl("exec", holder, "-c", "tenure", "--", "node", "dist/main.js", "status");
      expect(status).toContain("group     slow");
      const settings = await namespace.kubectl("get", "pod", holder, "-o", "jsonpath={.spec.initContainers[0].env}");
      expect(settings).toContain('{"name":"TENURE_LEASE_DURATION","value":"9s"}');
    });

    it("rejects a pod if the group does not exist or does not allow its service account", async () => {
      const wrong = release("other", "--reuse-values", "--set=podLabels.tenure/inject=lokc");
      await expect(wrong).rejects.toThrow('tenure/inject is "lokc"');
      const foreign = release("other", "--reuse-values", "--set=podLabels.tenure/inject=lock");
      await expect(foreign).rejects.toThrow('no group of this name for the service account "other-shop"');
      const pod = ["run", "alone", "--image=pause:1", "--labels=tenure/inject=lokc"];
      await expect(namespace.kubectl(...pod)).rejects.toThrow("get podtemplates -l tenure/inject");
    });
  },
);
