/**
 * Tests the Node-RED recipe of examples/kubernetes/README.md. Injection makes the unmodified program a singleton,
 * and a client sends continuous requests to the program's own Service.
 */
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { toolSkipReason } from "../../scripts/tools.ts";
import { CHART, ROOT } from "../support/chart/helm.ts";
import { claimsOf, violationsOf } from "../support/oracle.ts";
import { checkSafety } from "../support/safety.ts";
import { waitFor } from "../support/timeout.ts";
import { installInjection } from "./support/injection.ts";
import { before, CLUSTER_TIMEOUT_MS, faultSkipReason, IMAGE, Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { loadNodeRed } from "./support/node-red.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = faultSkipReason() ?? before(34) ?? toolSkipReason("node-red");
const EXAMPLE = join(ROOT, "examples", "kubernetes", "node-red.yaml");
const WRITERS = 2;
/** The number of writes that a program must acknowledge before it counts as serving. */
const WRITES = 10;
const POLL_MS = 1_000;
/** Sends a signal to Node-RED, from within its container. */
const SEND_SIGNAL = `
  const isNodeRed = (pid) => Number(pid) > 0 && fs.readFileSync("/proc/" + pid + "/comm", "utf8") === "node-red\\n";
  process.kill(Number(fs.readdirSync("/proc").find(isNodeRed)), process.argv[1]);`;

/** A line that writer.mjs has logged. */
type Outcome =
  | { readonly kind: "acknowledged"; readonly id: string; readonly token: number }
  | { readonly kind: "refused" | "interrupted"; readonly cause: string };

const writesOf = (outcomes: readonly Outcome[]) => outcomes.filter((outcome) => outcome.kind === "acknowledged");
const lastTokenOf = (outcomes: readonly Outcome[]): number => Math.max(0, ...writesOf(outcomes).map((w) => w.token));

describe.skipIf(reason !== null)(`Node-RED as an injected singleton${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let namespace: Namespace;
  let address = "";

  const readOutcomes = async (): Promise<readonly Outcome[]> =>
    // The last line is empty or incomplete.
    (await namespace.kubectl("logs", "writer"))
      .split("\n")
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Outcome);
  const readLogs = (): Promise<string> =>
    namespace.kubectl("logs", "--selector=app=node-red", "--container=node-red", "--prefix", "--tail=-1");
  const rollout = (): Promise<string> => namespace.kubectl("rollout", "status", "deployment/node-red", TIMEOUT_FLAG);

  /** Waits until a program with a token above `token` has acknowledged further writes, and returns all outcomes. */
  async function servedAfter(token: number): Promise<readonly Outcome[]> {
    const start = (await readOutcomes()).length;
    return waitFor(
      async () => {
        const outcomes = await readOutcomes();
        const writes = writesOf(outcomes.slice(start)).filter((write) => write.token > token);
        expect(writes.length, JSON.stringify(outcomes.slice(-5))).toBeGreaterThanOrEqual(WRITES);
        return outcomes;
      },
      CLUSTER_TIMEOUT_MS,
      POLL_MS,
    );
  }

  async function podWith(token: number): Promise<string> {
    const logs = await readLogs();
    const [, pod] =
      new RegExp(String.raw`^\[pod/([^/]+)/.*acquired the lock with token ${token} `, "mu").exec(logs) ?? [];
    if (pod === undefined) throw new Error(`no pod has logged the token ${token}:\n${logs}`);
    return pod;
  }

  /**
   * A writer sends one request at a time, so it must never see an older program after a newer one. The position of a
   * write serves as its time.
   */
  async function findViolations(): Promise<readonly string[]> {
    const writers = Map.groupBy(writesOf(await readOutcomes()), ({ id }) => id.split("_")[0]);
    return [...writers].flatMap(([writer, writes]) =>
      violationsOf(
        claimsOf(writes.map(({ token }, atMs) => ({ name: `the server of writer ${writer}`, token, atMs }))),
      ),
    );
  }

  beforeAll(async () => {
    namespace = await Namespace.create("tenure-node-red");
    defer(() => namespace.remove());
    installInjection();
    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const values = `inject=true,image.repository=${repository},image.tag=${tag},lease.duration=10s`;
    await Promise.all([
      loadNodeRed("docker.io/nodered/node-red:5.0.12"),
      namespace.kubectl("create", "serviceaccount", "node-red"),
      namespace.helm(
        "install",
        "node-red-lock",
        CHART,
        `--set=${values},stopping.applicationSeconds=120,serviceAccount.name=node-red`,
      ),
    ]);
    // The API server loads the policies and the group asynchronously.
    const trial = ["run", "trial", "--image=pause:1", "--labels=tenure/inject=node-red-lock", "--dry-run=server"];
    const account = `--overrides=${JSON.stringify({ spec: { serviceAccountName: "node-red" } })}`;
    await waitFor(
      async () => expect(await namespace.kubectl(...trial, account, "-o=json")).toContain("tenure-data"),
      CLUSTER_TIMEOUT_MS,
    );
    await namespace.kubectl("apply", "--filename", EXAMPLE);
    await rollout();
    address = await namespace.kubectl("get", "service/node-red", "-o=jsonpath={.spec.clusterIP}");
    // Held connections would suspend the liveness probe, and thereby lengthen the first test.
    await waitFor(async () => expect(await readLogs()).toContain("Started flows"), CLUSTER_TIMEOUT_MS, POLL_MS);
    await namespace.start("writer", [address, String(WRITERS)]);
    defer(() => checkSafety(findViolations));
  });

  it.each([
    ["hang", "SIGSTOP", "its liveness probe failed"],
    ["crash", "SIGKILL", "acquired the lock"],
  ])("resumes service after a %s", async (_, signal, message) => {
    const token = lastTokenOf(await servedAfter(0));
    const pod = await podWith(token);
    const restarts = async (): Promise<number> =>
      Number(await namespace.kubectl("get", "pod", pod, "-o=jsonpath={.status.containerStatuses[0].restartCount}"));
    const count = await restarts();
    await namespace.kubectl("exec", pod, "--container=node-red", "--", "node", "-e", SEND_SIGNAL, signal);
    await servedAfter(token);
    await waitFor(async () => expect(await restarts()).toBeGreaterThan(count), CLUSTER_TIMEOUT_MS, POLL_MS);
    await namespace.kubectl("wait", "--for=condition=Ready", `pod/${pod}`, TIMEOUT_FLAG);
    expect(await namespace.kubectl("logs", pod, "--container=node-red", "--previous")).toContain(message);
  });

  const transfer = (pod: string): Promise<unknown> =>
    namespace.kubectl("exec", pod, "--container=tenure", "--", "tenure", "transfer");
  async function update(): Promise<void> {
    const old = await namespace.kubectl("get", "pods", "--selector=app=node-red", "-o=name");
    await namespace.kubectl("set", "env", "deployment/node-red", "REVISION=2");
    await rollout();
    await namespace.kubectl("wait", "--for=delete", ...old.trim().split("\n"), TIMEOUT_FLAG);
  }

  it.each([
    ["a transfer", transfer],
    ["a rolling update", update],
  ])("refuses no connection and loses no acknowledged write in %s", async (_, disturb) => {
    const earlier = await servedAfter(0);
    const token = lastTokenOf(earlier);
    await disturb(await podWith(token));
    const outcomes = (await servedAfter(token)).slice(earlier.length);
    const writes = writesOf(outcomes);

    expect(outcomes.filter(({ kind }) => kind === "refused")).toEqual([]);
    // Node-RED keeps these writes in a cache, which it saves only every 30 s and when it is stopped. A stall
    // can end its tenure before it has saved them, so their loss is not a Violation.
    const list = `fetch("http://${address}/items").then((response) => response.text()).then(console.log)`;
    const stored = new Set(JSON.parse(await namespace.kubectl("exec", "writer", "--", "node", "-e", list)) as string[]);
    const acknowledged = [...writesOf(earlier).filter((write) => write.token === token), ...writes];
    expect(acknowledged.filter(({ id }) => !stored.has(id))).toEqual([]);
    // Node-RED does not finish its requests when it stops, so each writer can lose one per handover.
    const handovers = new Set([token, ...writes.map((write) => write.token)]).size - 1;
    const interrupted = outcomes.filter(({ kind }) => kind === "interrupted");
    expect(interrupted.length, JSON.stringify(interrupted)).toBeLessThanOrEqual(WRITERS * handovers);
  });
});
