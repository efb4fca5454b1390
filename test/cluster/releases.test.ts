/** Deploys good and broken releases of workers with Helm 4, and judges them by the rows that the workers write. */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { createChart, edit, wrap } from "../chart/support/created-chart.ts";
import { workload } from "../chart/support/wrapped-chart.ts";
import { at, CHART, Rendering } from "../support/chart/helm.ts";
import { recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { releasedPath } from "../support/last-release.ts";
import { type Claim, claimsOf, violationsOf } from "../support/oracle.ts";
import { checkSafety } from "../support/safety.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { Group } from "./support/group.ts";
import {
  CLUSTER_TIMEOUT_MS,
  CODE,
  faultSkipReason,
  IMAGE,
  loadLastRelease,
  TIMEOUT_FLAG,
} from "./support/kubernetes.ts";

const reason = faultSkipReason();
const skipped = reason === null ? "" : ` (${reason})`;
const GUIDE = "docs/guides/high-availability.md";
const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
const TENURE = { image: { repository, tag }, sidecar: { env: [{ name: "TENURE_TRIAL_DURATION", value: "3s" }] } };
const POLL_MS = 1_000;

/** The progress deadline of a Deployment that has none of its own. */
const DEFAULT_DEADLINE_SECONDS = 600;
/** The test shortens the deadline by this time, so that the default would be 20 s, and the long task outlasts that. */
const SKIPPED_SECONDS = 580;
const LONG_TASK_MS = 30_000;

/** A line that rows.mjs has written. */
interface Row extends Claim {
  readonly worker: string;
  readonly release: string;
}

/** The fields with which a container runs rows.mjs, and the volumes of its pod. */
function programOf({ journal }: Group): { readonly container: object; readonly volumes: readonly object[] } {
  const volumes = [
    { name: "code", configMap: { name: "code" } },
    { name: "journal", hostPath: { path: journal } },
  ];
  const volumeMounts = [
    { name: "code", mountPath: CODE },
    { name: "journal", mountPath: journal },
  ];
  return { container: { image: IMAGE, env: [{ name: "JOURNAL", value: journal }], volumeMounts }, volumes };
}

async function rowsOf(group: Group, worker: string): Promise<Row[]> {
  return (await group.records<Row>("worker")).filter((row) => row.worker === worker);
}

/** Waits until these releases, and no others, have written the worker's rows in this order. */
async function expectReleases(group: Group, worker: string, expected: readonly string[]): Promise<void> {
  const check = async (): Promise<void> => {
    const releases = (await rowsOf(group, worker)).map(({ release }) => release);
    expect(releases.filter((each, index) => each !== releases[index - 1])).toEqual(expected);
  };
  await waitFor(check, CLUSTER_TIMEOUT_MS, POLL_MS);
}

async function violationsIn(group: Group, worker: string): Promise<readonly string[]> {
  const rows = await rowsOf(group, worker);
  return violationsOf(claimsOf(rows.flatMap((row) => [row.fromMs, row.untilMs].map((atMs) => ({ ...row, atMs })))));
}

async function prepare(name: string, defer: (step: () => unknown) => void): Promise<Group> {
  const group = await Group.prepare(name);
  defer(() => group.namespace.remove());
  for (const worker of ["mailer", "indexer"]) defer(() => checkSafety(() => violationsIn(group, worker)));
  return group;
}

describe.skipIf(reason !== null)(`the workers of a parent chart${skipped}`, () => {
  const defer = cleanUpAfterAll();
  let group: Group;
  let chart: string;

  function deploymentOf(worker: string, args: readonly string[], spec: object = {}): string {
    const { container, volumes } = programOf(group);
    const command = ["/opt/tenure/tenure-run", "--", "node", `${CODE}/rows.mjs`, worker, ...args];
    // As with the defaults, the probe takes longer to fail than a trial takes to pass.
    const livenessProbe = { tcpSocket: { port: 8080 }, periodSeconds: 4, failureThreshold: 5 };
    const containers = [{ ...container, name: worker, command, livenessProbe }];
    const pod = { serviceAccountName: "shop", terminationGracePeriodSeconds: 90, containers, volumes };
    return workload(worker, { spec: { replicas: 2, minReadySeconds: 0, ...spec }, pod });
  }

  const writeMailer = (args: readonly string[], spec?: object): void =>
    writeFileSync(join(chart, "templates", "deployment.yaml"), wrap(deploymentOf("mailer", args, spec)));

  function writeIndexer(release: string): void {
    const text = wrap(deploymentOf("indexer", [release]))
      .replace('define "shop.deployment"', 'define "shop.indexer"')
      .replace(/^.*tenure\.addSidecar.*\n/mu, recipe("second-template", GUIDE));
    writeFileSync(join(chart, "templates", "indexer.yaml"), text);
  }

  const values = (): string => {
    const hasAlias = readFileSync(join(chart, "Chart.yaml"), "utf8").includes("alias");
    const tenure = { ...TENURE, lease: { duration: "5s" }, verifyRollouts: true };
    return `--set-json=${JSON.stringify({ tenure, ...(hasAlias && { "indexer-tenure": TENURE }) })}`;
  };
  const deploy = (...flags: readonly string[]): Promise<string> =>
    group.namespace.helm("upgrade", "--install", "shop", chart, values(), ...flags);

  /** Waits until the worker has only its two pods, and returns their names. */
  async function podsOf(worker: string): Promise<string[]> {
    const read = async (): Promise<string[]> => {
      const text = await group.namespace.kubectl("get", "pods", `--selector=app=${worker}`, "-o=name");
      const names = text.trim().split("\n");
      expect(names).toHaveLength(2);
      return names;
    };
    return waitFor(read, CLUSTER_TIMEOUT_MS, POLL_MS);
  }

  /** The pods of a first installation are ready before their revision has passed its trial. */
  async function waitForProof(worker: string): Promise<void> {
    const [pod = ""] = await podsOf(worker);
    const check = async (): Promise<void> =>
      expect(await group.namespace.get(pod, "/cluster")).toMatchObject({ revisions: [{ verdict: "proven" }] });
    await waitFor(check, CLUSTER_TIMEOUT_MS, POLL_MS);
  }

  beforeAll(async () => {
    group = await prepare("tenure-releases", defer);
    const directory = await createTemporaryDirectory();
    defer(() => directory.remove());
    chart = createChart(directory.path);

    writeMailer(["1", String(LONG_TASK_MS)]);
    await deploy("--wait", TIMEOUT_FLAG);
    await waitForProof("mailer");
  });

  it("completes a good release, although the old task outlasts the default progress deadline", async () => {
    const deployed = new Rendering(await group.namespace.helm("get", "manifest", "shop")).get("Deployment");
    const seconds = Number(at(deployed, "spec", "progressDeadlineSeconds") ?? DEFAULT_DEADLINE_SECONDS);
    writeMailer(["2"], { progressDeadlineSeconds: seconds - SKIPPED_SECONDS });
    await deploy("--rollback-on-failure", TIMEOUT_FLAG);

    await expectReleases(group, "mailer", ["1", "2"]);
    const last = (await rowsOf(group, "mailer")).findLast(({ release }) => release === "1");
    expect(last && last.untilMs - last.fromMs).toBeGreaterThan((DEFAULT_DEADLINE_SECONDS - SKIPPED_SECONDS) * 1_000);
  });

  it("keeps the old pods, and rolls back, if the new worker runs but never opens its port", async () => {
    const before = await podsOf("mailer");
    writeMailer(["closed"], { progressDeadlineSeconds: 50 });
    await expect(deploy("--rollback-on-failure", TIMEOUT_FLAG)).rejects.toThrow("has been rolled back");

    await expectReleases(group, "mailer", ["1", "2", "closed", "2"]);
    expect(await podsOf("mailer")).toEqual(before);
  });

  it("runs the guide's second worker too, whose broken release leaves the first alone", async () => {
    const tokenOfMailer = async (): Promise<number | undefined> => (await rowsOf(group, "mailer")).at(-1)?.token;
    const token = await tokenOfMailer();

    edit(join(chart, "Chart.yaml"), (text) => text.replace(/^dependencies:[^]*/mu, recipe("second-dependency", GUIDE)));
    appendFileSync(join(chart, "values.yaml"), recipe("second-values", GUIDE));
    await group.namespace.helm("dependency", "update", "--skip-refresh", chart);
    writeMailer(["2"]);
    writeIndexer("1");
    await deploy("--wait", TIMEOUT_FLAG);
    await waitForProof("indexer");

    const before = await podsOf("indexer");
    writeIndexer("crash");
    await deploy();
    await expectReleases(group, "indexer", ["1", "crash", "1"]);
    await group.namespace.helm("rollback", "shop", "--wait", TIMEOUT_FLAG);
    expect(await podsOf("indexer")).toEqual(before);

    const written = (await rowsOf(group, "mailer")).length;
    const hasWorked = async (): Promise<void> =>
      expect((await rowsOf(group, "mailer")).length).toBeGreaterThan(written);
    await waitFor(hasWorked, CLUSTER_TIMEOUT_MS, POLL_MS);
    expect(await tokenOfMailer()).toBe(token);
  });
});

describe.skipIf(reason !== null)(`a standalone singleton of the last release${skipped}`, () => {
  const defer = cleanUpAfterAll();

  it("upgrades twice, and rolls back", async () => {
    const group = await prepare("tenure-releases-standalone", defer);
    const { container, volumes } = programOf(group);
    const deploy = async (chart: string, release: string, image: object): Promise<void> => {
      const command = ["node", `${CODE}/rows.mjs`, "mailer", release];
      const livenessProbe = { tcpSocket: { port: 8080 } };
      const own = { ...container, singleton: true, command, livenessProbe, volumes, minReadySeconds: 0 };
      const values = `--set-json=${JSON.stringify({ ...TENURE, image, replicas: 2, workload: own })}`;
      await group.namespace.helm("upgrade", "--install", "app", chart, values, "--wait", TIMEOUT_FLAG);
    };

    await deploy(releasedPath("chart.tar.gz"), "1", { repository, tag: await loadLastRelease() });
    await expectReleases(group, "mailer", ["1"]);
    await deploy(CHART, "2", TENURE.image);
    await deploy(CHART, "3", TENURE.image);
    await expectReleases(group, "mailer", ["1", "2", "3"]);

    await group.namespace.helm("rollback", "app", "1", "--wait", TIMEOUT_FLAG);
    await expectReleases(group, "mailer", ["1", "2", "3", "1"]);
  });
});
