/** A group installed by the chart, with an application in each pod that reports its claims to a journal. */
import { setTimeout as delay } from "node:timers/promises";
import { expect } from "vitest";
import { CHART } from "../../support/chart/helm.ts";
import { Claims } from "../../chaos/claims.ts";
import { type Claim, violationsOf } from "../../support/oracle.ts";
import type { Report } from "../../chaos/application-protocol.ts";
import { CODE, IMAGE, MACHINE, machine, Namespace } from "./kubernetes.ts";
import { checkSafety } from "../../support/safety.ts";
import { expectWithin, WAIT_TIMEOUT_MS, waitFor } from "../../support/timeout.ts";

/** The TTL in machine/addons.yaml. */
const DNS_TTL_MS = 30_000;

export class Group {
  readonly namespace: Namespace;
  /** The IP address of the journal pod, or the path of a file that all nodes share. */
  readonly journal: string;

  private constructor(namespace: Namespace, journal: string) {
    this.namespace = namespace;
    this.journal = journal;
  }

  /** Creates the namespace and starts the journal pod. `journalNode` must be a node that the test does not disrupt. */
  static async prepareWithPod(name: string, journalNode?: string): Promise<Group> {
    const namespace = await Namespace.create(name);
    return new Group(namespace, await namespace.start("journal", [], journalNode));
  }

  /** On the project's test cluster, the journal is a file, which survives every fault and is cheaper to read. */
  static async prepare(name: string): Promise<Group> {
    if (MACHINE === "") return Group.prepareWithPod(name);
    const namespace = await Namespace.create(name);
    const journal = `/tmp/journal-${namespace.name}`;
    await machine("in", "control", "install", "--mode=666", "/dev/null", journal);
    return new Group(namespace, journal);
  }

  get #isOnDisk(): boolean {
    return this.journal.startsWith("/");
  }

  async install(kind: "StatefulSet" | "Deployment", ...args: readonly string[]): Promise<void> {
    await this.installChart(CHART, kind, ...args);
  }

  async installChart(chart: string, kind: "StatefulSet" | "Deployment", ...args: readonly string[]): Promise<void> {
    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const files = this.#isOnDisk ? [this.journal] : [];
    const values = {
      image: { repository, tag },
      workload: {
        kind,
        image: IMAGE,
        command: ["node", `${CODE}/application.mjs`],
        env: [
          { name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
          { name: "JOURNAL", value: this.journal },
        ],
        ports: [{ name: "http", containerPort: 8080 }],
        volumes: [
          { name: "code", configMap: { name: "code" } },
          ...files.map((path) => ({ name: "journal", hostPath: { path } })),
        ],
        volumeMounts: [
          { name: "code", mountPath: CODE },
          ...files.map((mountPath) => ({ name: "journal", mountPath })),
        ],
        minReadySeconds: 0,
      },
    };
    const json = Object.entries(values).flatMap(([key, value]) => ["--set-json", `${key}=${JSON.stringify(value)}`]);
    await this.namespace.helm("install", "app", chart, ...json, ...args);
  }

  /** Returns the journal's records that have this field. The caller knows which program wrote them. */
  async records<T>(field: string): Promise<readonly T[]> {
    const text = this.#isOnDisk
      ? machine("in", "control", "cat", this.journal)
      : this.namespace.kubectl("logs", "journal");
    // The last line is empty or incomplete.
    const lines = (await text).split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line) as T & object).filter((record) => field in record);
  }

  /** Returns one claim per tenure, in chronological order. */
  async claims(): Promise<readonly Claim[]> {
    const claims = new Claims();
    // Written by application.mjs.
    for (const report of await this.records<Report & { readonly name: string }>("report")) {
      claims.record(report.name, report);
    }
    return claims.all.toSorted((a, b) => a.fromMs - b.fromMs);
  }

  /** Waits for a claim with a higher token than `before`, and returns it. */
  async nextHolder(before: Claim | null, timeoutMs = WAIT_TIMEOUT_MS): Promise<Claim> {
    return waitFor(
      async () => {
        const last = (await this.claims()).at(-1);
        if (last === undefined || last.token <= (before?.token ?? 0)) throw new Error("there is no new holder");
        return last;
      },
      timeoutMs,
      500,
    );
  }

  /** Waits for the next holder, and checks the time during which no application could act. */
  async expectSuccessor(before: Claim, limitMs: number): Promise<Claim> {
    const next = await this.nextHolder(before);
    const last = (await this.claims()).findLast(({ token }) => token < next.token);
    const vacantMs = next.fromMs - (last?.untilMs ?? 0);
    console.log(`${next.name} became the leader ${Math.round(vacantMs)} ms after the tenure of ${last?.name}`);
    expectWithin("the change of leader", vacantMs, limitMs);
    return next;
  }

  /**
   * Waits for a leader that runs in a current pod. A force-deleted pod can lead for a moment longer, and `kubectl exec`
   * can still reach it under the name of its replacement, so only the IP address distinguishes the two.
   */
  currentHolder(timeoutMs: number): Promise<Claim> {
    return waitFor(
      async () => {
        const claim = await this.nextHolder(null);
        const response = await this.namespace.get(claim.name, "/leader");
        const address = await this.namespace.kubectl("get", "pod", claim.name, "-o", "jsonpath={.status.podIP}");
        expect(response).toMatchObject({ isLeader: true, token: claim.token, address });
        return claim;
      },
      timeoutMs,
      1_000,
    );
  }

  /** `helm test` finds the pods through DNS, and each DNS server may have cached an answer that lacks the newest. */
  async expectHelmTest(pods: number): Promise<void> {
    await delay(DNS_TTL_MS);
    expect(await this.namespace.helm("test", "app", "--logs")).toContain(`leaders: 1 of ${pods} responding pods`);
  }

  /** Checks the whole history, then deletes the namespace. Call it in afterAll, which also runs after a timeout. */
  async checkAndRemove(): Promise<void> {
    try {
      await checkSafety(() => this.violations());
    } finally {
      await this.namespace.remove();
    }
  }

  /** Describes each violation of mutual exclusion or token order. */
  async violations(): Promise<readonly string[]> {
    return violationsOf(await this.claims());
  }
}
