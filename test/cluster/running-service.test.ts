/** Follows the installation page into and out of a running service, and counts the rows that were written twice. */
import { appendFileSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { parse, stringify } from "yaml";
import { pathOf } from "../../scripts/tools.ts";
import { changeDeployment, createChart, createPlainChart, edit } from "../chart/support/created-chart.ts";
import { recipe } from "../support/chart/recipes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { assertSafety } from "../support/violation.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import {
  CLUSTER_TIMEOUT_MS,
  CODE,
  faultSkipReason,
  IMAGE,
  machine,
  Namespace,
  TIMEOUT_FLAG,
} from "./support/kubernetes.ts";

const reason = faultSkipReason();
const PAGE = "docs/install/running-service.md";
const REPLICAS = 2;
const POLL_MS = 1_000;
const KINDS = "all,serviceaccount,role,rolebinding,networkpolicy,secret,lease,pdb,configmap";

/** `helm create` has no values for these. */
const COMMAND = `           imagePullPolicy: {{ .Values.image.pullPolicy }}
+          command: [node, ${CODE}/outbox.mjs]
+          env: [{ name: DATA, value: /data }, { name: LOCKS, value: {{ .Values.locks | quote }} }]
`;

type Locks = "" | "old" | "old+tenure" | "tenure";

interface Row {
  readonly row: number;
  readonly name: string;
}

describe.skipIf(reason !== null)(`a running service${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let namespace: Namespace;
  let data = "";
  let plain = "";
  let wrapped = "";

  /** Puts the values into the chart, because the page's commands pass none. */
  function chartFor(locks: Locks): string {
    const chart = locks.includes("tenure") ? wrapped : plain;
    edit(join(chart, "values.yaml"), (text) => text.replace(/^locks: .*/mu, `locks: "${locks}"`));
    return chart;
  }

  function adapt(chart: string): string {
    changeDeployment(chart, COMMAND);
    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const file = join(chart, "values.yaml");
    const values = parse(readFileSync(file, "utf8")) as { readonly tenure?: object };
    const own = {
      replicaCount: REPLICAS,
      image: { repository, tag, pullPolicy: "IfNotPresent" },
      service: { type: "ClusterIP", port: 8080 },
      livenessProbe: null,
      readinessProbe: { tcpSocket: { port: "http" }, periodSeconds: 1 },
      volumes: [
        { name: "code", configMap: { name: "code" } },
        { name: "data", hostPath: { path: data } },
      ],
      volumeMounts: [
        { name: "code", mountPath: CODE },
        { name: "data", mountPath: "/data" },
      ],
      tenure: { ...values.tenure, image: { repository, tag } },
    };
    edit(file, () => stringify({ ...values, ...own }));
    appendFileSync(file, 'locks: ""\n');
    return chart;
  }

  async function readRows(): Promise<Row[]> {
    // The last line is empty or incomplete.
    const lines = (await machine("in", "control", "cat", `${data}/rows`)).split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line) as Row);
  }

  /** Runs the step, waits until only new pods are left and have worked, and returns the number of new duplicates. */
  async function duplicatesOf(title: string, step: () => Promise<unknown>, works = true): Promise<number> {
    const count = (rows: readonly Row[]): number => rows.length - new Set(rows.map(({ row }) => row)).size;
    const before = await readRows();
    await step();
    await namespace.kubectl("rollout", "status", "deployment/shop", TIMEOUT_FLAG);

    const hasSettled = async (): Promise<readonly Row[]> => {
      const names = await namespace.kubectl("get", "pods", "--selector=app.kubernetes.io/name=shop", "-o=name");
      const rows = await readRows();
      expect(names.trim().split("\n")).toHaveLength(REPLICAS);
      if (works) expect(names).toContain(`pod/${rows.at(-1)?.name}`);
      return rows;
    };
    const after = await waitFor(hasSettled, CLUSTER_TIMEOUT_MS, POLL_MS);
    console.log(`${title}: ${count(after) - count(before)} duplicates in ${after.length - before.length} rows`);
    return count(after) - count(before);
  }

  async function expectNoDuplicates(title: string, step: () => Promise<unknown>, works = true): Promise<void> {
    const duplicates = await duplicatesOf(title, step, works);
    assertSafety(() => expect(duplicates, title).toBe(0));
  }

  const upgrade = (locks: Locks) => (): Promise<string> =>
    namespace.helm("upgrade", "--install", "shop", chartFor(locks));
  const replace = (locks: Locks) => (): Promise<void> =>
    namespace.shell(recipe("replace", PAGE), dirname(chartFor(locks)));
  const rollBack = (revision: number) => (): Promise<string> => namespace.helm("rollback", "shop", String(revision));
  const revision = async (): Promise<number> =>
    Number(/^REVISION: (\d+)/mu.exec(await namespace.helm("status", "shop"))?.[1]);
  /** The objects that do not depend on the revision. */
  const objects = async (): Promise<readonly string[]> =>
    (await namespace.kubectl("get", KINDS, "-o=name"))
      .split("\n")
      .filter((name) => !/^(?:pod\/shop-\w+-\w+$|replicaset|secret\/sh\.helm)/u.test(name));

  beforeAll(async () => {
    const directory = await createTemporaryDirectory();
    defer(() => directory.remove());
    namespace = await Namespace.create("tenure-running-service");
    defer(() => namespace.remove());
    data = `/tmp/outbox-${namespace.name}`;
    await machine("in", "control", "install", "--directory", "--mode=777", data);
    await machine("in", "control", "install", "--mode=666", "/dev/null", `${data}/rows`);
    plain = adapt(createPlainChart(join(directory.path, "plain")));
    wrapped = adapt(createChart(join(directory.path, "wrapped")));
    await duplicatesOf("the installation", upgrade(""), false);
  });

  it("adds new work, removes it again, and is left with its own objects", async () => {
    const before = await objects();
    await expectNoDuplicates("adding new work", upgrade("tenure"));
    await expectNoDuplicates("removing that work", upgrade(""), false);
    expect(await objects()).toContain("role.rbac.authorization.k8s.io/shop-tenure");
    await namespace.shell(recipe("clean", PAGE));
    await waitFor(async () => expect(await objects()).toEqual(before), CLUSTER_TIMEOUT_MS, POLL_MS);
  });

  it("replaces another lock through a release that holds both, and rolls back through it", async () => {
    await expectNoDuplicates("the old lock", upgrade("old"));
    const first = await revision();
    await expectNoDuplicates("both locks", upgrade("old+tenure"));
    await expectNoDuplicates("only tenure", upgrade("tenure"));
    await expectNoDuplicates("back to both locks", rollBack(first + 1));
    await expectNoDuplicates("back to the old lock", rollBack(first));
  });

  it("replaces another lock, and returns to it, by stopping the old pods first", async () => {
    await expectNoDuplicates("stopping for tenure", replace("tenure"));
    await expectNoDuplicates("stopping for the old lock", replace("old"));
  });

  it("duplicates rows if one rolling update replaces the lock", async () => {
    expect(await duplicatesOf("one rolling update", upgrade("tenure"))).toBeGreaterThan(0);
  });

  it("rolls forward to tenure under Helm 3 at the second attempt", async () => {
    const helm3 = (...args: readonly string[]): Promise<string> => namespace.run(pathOf("helm3"), ...args);
    const adopted = String(await revision());
    await helm3("upgrade", "shop", chartFor(""));
    await expect(helm3("rollback", "shop", adopted)).rejects.toThrow("no ServiceAccount with the name");
    await expectNoDuplicates("the second rollback", () => helm3("rollback", "shop", adopted));
  });
});
