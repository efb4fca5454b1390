/**
 * `workload.singleton` runs an unmodified program in one pod at a time, even if the sidecar is killed or paused, or the
 * node is partitioned.
 */
import { beforeAll, describe, it } from "vitest";
import { CHART } from "../support/chart/helm.ts";
import { HeartbeatJournal } from "./support/heartbeat-journal.ts";
import { CODE, faultSkipReason, IMAGE, machine, Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = faultSkipReason();
const SIDECAR = "/app/dist/main.js";

describe.skipIf(reason !== null)(`workload.singleton${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let namespace: Namespace;
  let heartbeats: HeartbeatJournal;

  beforeAll(async () => {
    namespace = await Namespace.create("tenure-singleton");
    defer(() => namespace.remove());
    heartbeats = await HeartbeatJournal.prepare(namespace);
    defer(() => heartbeats.checkAndRemove());
    defer(() => machine("up"));
    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const workload = {
      singleton: true,
      image: IMAGE,
      command: ["node", `${CODE}/stubborn.mjs`],
      volumes: [{ name: "code", configMap: { name: "code" } }, HeartbeatJournal.volume],
      volumeMounts: [{ name: "code", mountPath: CODE }, HeartbeatJournal.mount],
      whenUnsatisfiable: "DoNotSchedule",
    };
    // The program ignores SIGTERM, so it uses the whole stop timeout.
    const values = ["--set=stopping.applicationSeconds=2", `--set-json=image=${JSON.stringify({ repository, tag })}`];
    await namespace.helm("install", "app", CHART, ...values, "--set-json", `workload=${JSON.stringify(workload)}`);
    await healthy();
  });

  const healthy = (): Promise<string> => namespace.kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG);

  it("restarts the program after each failure, and never runs two instances", async () => {
    const killed = await heartbeats.next();
    await machine("in", killed.node, "pkill", "-KILL", "-f", SIDECAR);
    const paused = await heartbeats.next();
    await healthy();
    await machine("in", paused.node, "pkill", "-STOP", "-f", SIDECAR);
    const cut = await heartbeats.next();
    await machine("in", paused.node, "pkill", "-CONT", "-f", SIDECAR);
    await healthy();
    await machine("cut", cut.node);
    const deleted = await heartbeats.next();
    await machine("heal", cut.node);
    await healthy();
    await namespace.kubectl("delete", "pod", deleted.pod);
    await heartbeats.next();
  });
});
