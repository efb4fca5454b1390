/**
 * Tests docs/install/sidecar-injection.md. A namespace administrator adopts a running program with `tenure inject`,
 * upgrades it and removes tenure again, while a client writes to it.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { runInject } from "../support/inject.ts";
import { claimsOf, violationsOf } from "../support/oracle.ts";
import { checkSafety } from "../support/safety.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { CLUSTER_TIMEOUT_MS, CODE, faultSkipReason, IMAGE, Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = faultSkipReason();
const USER = "--as=namespace-administrator";
const POLL_MS = 1_000;

/** The manifests of a program that is unaware of tenure. It acknowledges each write with its revision. */
function manifests(revision: number): object[] {
  const labels = { app: "store" };
  const container = {
    name: "store",
    image: IMAGE,
    command: ["node", `${CODE}/store.mjs`],
    env: [{ name: "REVISION", value: String(revision) }],
    ports: [{ name: "http", containerPort: 8080 }],
    readinessProbe: { httpGet: { port: "http" }, periodSeconds: 1, timeoutSeconds: 10 },
    volumeMounts: [
      { name: "code", mountPath: CODE },
      { name: "data", mountPath: "/data" },
    ],
  };
  const volumes = [
    { name: "code", configMap: { name: "code" } },
    { name: "data", persistentVolumeClaim: { claimName: "store" } },
  ];
  const template = { metadata: { labels }, spec: { containers: [container], volumes } };
  const object = (apiVersion: string, kind: string, spec: object): object => ({
    apiVersion,
    kind,
    metadata: { name: "store" },
    spec,
  });
  return [
    object("v1", "PersistentVolumeClaim", {
      accessModes: ["ReadWriteMany"],
      resources: { requests: { storage: "1Mi" } },
    }),
    object("v1", "Service", { selector: labels, ports: [{ port: 80, targetPort: 8080 }] }),
    object("apps/v1", "Deployment", { replicas: 1, selector: { matchLabels: labels }, template }),
  ];
}

async function injected(revision: number): Promise<string> {
  const args = ["--group=store-lock", "--singleton", `--image=${IMAGE}`, "--stop-signal=SIGTERM"];
  const { status, stdout, stderr } = await runInject(manifests(revision), args);
  expect(status, stderr).toBe(0);
  return stdout;
}

const plain = (revision: number): string =>
  JSON.stringify({ apiVersion: "v1", kind: "List", items: manifests(revision) });

/** A line that writer.mjs has logged. */
interface Outcome {
  readonly kind: string;
  readonly id: string;
  /** The revision. */
  readonly token: number;
}

describe.skipIf(reason !== null)(`adoption with tenure inject${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let namespace: Namespace;
  let directory: TemporaryDirectory;
  let address = "";
  /** The outcomes of a writer that has been replaced. */
  let previous: Outcome[] = [];

  const kubectl = (...args: readonly string[]): Promise<string> => namespace.kubectl(USER, ...args);
  const apply = async (text: string, ...args: readonly string[]): Promise<void> => {
    await writeFile(join(directory.path, "manifests"), text);
    await kubectl("apply", `--filename=${join(directory.path, "manifests")}`, ...args);
  };
  const deleteWorkload = (): Promise<string> => kubectl("delete", "deployment/store", "--cascade=foreground");
  const readOutcomes = async (): Promise<Outcome[]> =>
    // The last line is empty or incomplete.
    (await kubectl("logs", "writer"))
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Outcome);

  async function waitUntilServing(revision: number, replicas: number): Promise<void> {
    await kubectl("rollout", "status", "deployment/store", TIMEOUT_FLAG);
    await waitFor(
      async () => {
        expect((await kubectl("get", "pods", "--selector=app=store", "-o=name")).trim().split("\n")).toHaveLength(
          replicas,
        );
        expect((await readOutcomes()).filter(({ token }) => token === revision).length).toBeGreaterThan(10);
      },
      CLUSTER_TIMEOUT_MS,
      POLL_MS,
    );
  }

  async function findViolations(): Promise<string[]> {
    const acknowledged = [...previous, ...(await readOutcomes())].filter(({ kind }) => kind === "acknowledged");
    const read = `fetch("http://${address}/state").then((response) => response.text()).then(console.log)`;
    const state = await waitFor(() => kubectl("exec", "writer", "--", "node", "-e", read), CLUSTER_TIMEOUT_MS, POLL_MS);
    const { items, beats } = JSON.parse(state) as { items: string[]; beats: string };
    // Each writer starts with the same IDs, so every write needs an item of its own.
    const stored = Map.groupBy(items, (id) => id);
    // A plain pod has no token, so the position of a run's first beat serves as one. Positions also serve as times.
    const runs = beats.trim().split("\n");
    const actions = runs.map((name, atMs) => ({ name, token: runs.indexOf(name), atMs }));
    return [
      ...acknowledged
        .filter(({ id }) => stored.get(id)?.pop() === undefined)
        .map(({ id }) => `the write ${id} was lost`),
      ...violationsOf(claimsOf(actions)),
    ];
  }

  beforeAll(async () => {
    directory = await createTemporaryDirectory();
    defer(() => directory.remove());
    namespace = await Namespace.create("tenure-adoption");
    defer(() => namespace.remove());
    await namespace.kubectl("create", "rolebinding", "admin", "--clusterrole=admin", "--user=namespace-administrator");
    await apply(plain(1));
    address = await kubectl("get", "service/store", "-o=jsonpath={.spec.clusterIP}");
    await namespace.start("writer", [address, "2"]);
    defer(() => checkSafety(findViolations));
    await waitUntilServing(1, 1);
  });

  it("adopts the program only after its pod has stopped", async () => {
    await expect(apply(await injected(2))).rejects.toThrow("field is immutable");
    await deleteWorkload();
    await apply(await injected(2));
    await waitUntilServing(2, 3);
  });

  it("upgrades it without refusing a connection", async () => {
    // While the Service has no endpoints, most attempts to connect get no response. They can time out long after the
    // adoption, so a new writer counts the failures of the upgrade.
    previous = await readOutcomes();
    await kubectl("delete", "pod/writer");
    await namespace.start("writer", [address, "2"]);
    await waitUntilServing(2, 3);
    await apply(await injected(3));
    await waitUntilServing(3, 3);
    expect((await readOutcomes()).filter(({ kind }) => kind === "refused")).toEqual([]);
  });

  it("removes tenure only after the pods have stopped", async () => {
    await expect(apply(plain(4))).rejects.toThrow("field is immutable");
    await deleteWorkload();
    await apply(plain(4));
    const kinds = "service,pdb,job,cronjob,role,rolebinding,serviceaccount";
    const group = "--selector=app.kubernetes.io/name=tenure,app.kubernetes.io/instance=store-lock";
    await kubectl("delete", "deployment", group, "--cascade=foreground");
    await kubectl("delete", kinds, group);
    await waitUntilServing(4, 1);
    expect(await kubectl("get", kinds, "-o=name")).not.toContain("store-lock");
    await checkSafety(findViolations);
  });
});
