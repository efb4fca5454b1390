/** A group that the chart has installed, with an application in each pod that tells what it believes. */
import { expect } from "vitest";
import { CHART } from "../../chart/support/helm.ts";
import { Claims } from "../../chaos/claims.ts";
import { violationsOf } from "../../chaos/oracle.ts";
import type { Claim } from "../../chaos/record.ts";
import type { Report } from "../../chaos/witness-talk.ts";
import { CODE, IMAGE, Namespace } from "./kubernetes.ts";
import { checkSafety } from "../../support/safety.ts";
import { waitFor } from "../../support/timeout.ts";

const SHORT_MS = 60_000;

export class Group {
  readonly namespace: Namespace;
  readonly #journal: string;

  private constructor(namespace: Namespace, journal: string) {
    this.namespace = namespace;
    this.#journal = journal;
  }

  /** Makes the namespace, and what the applications need there: a journal, on a node that is not broken meanwhile. */
  static async prepare(name: string, journalNode?: string): Promise<Group> {
    const namespace = await Namespace.create(name);
    return new Group(namespace, await namespace.start("journal", [], journalNode));
  }

  async install(kind: "StatefulSet" | "Deployment", ...args: readonly string[]): Promise<void> {
    await this.installChart(CHART, kind, ...args);
  }

  async installChart(chart: string, kind: "StatefulSet" | "Deployment", ...args: readonly string[]): Promise<void> {
    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const values = {
      image: { repository, tag },
      workload: {
        kind,
        image: IMAGE,
        command: ["node", `${CODE}/application.mjs`],
        env: [
          { name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
          { name: "JOURNAL", value: this.#journal },
        ],
        ports: [{ name: "http", containerPort: 8080 }],
        volumes: [{ name: "code", configMap: { name: "code" } }],
        volumeMounts: [{ name: "code", mountPath: CODE }],
        minReadySeconds: 0,
      },
    };
    const json = Object.entries(values).flatMap(([key, value]) => ["--set-json", `${key}=${JSON.stringify(value)}`]);
    await this.namespace.helm("install", "app", chart, ...json, ...args);
  }

  /** One for each tenure, in their order. */
  async claims(): Promise<readonly Claim[]> {
    const claims = new Claims();
    for (const line of (await this.namespace.kubectl("logs", "journal")).split("\n")) {
      if (line === "") continue;
      // Written by application.mjs.
      const report = JSON.parse(line) as Report & { readonly name: string };
      claims.take(report.name, report);
    }
    return claims.all.toSorted((a, b) => a.fromMs - b.fromMs);
  }

  /** Waits until somebody holds who did not before, and returns that claim. */
  async nextHolder(before: Claim | null, timeoutMs = SHORT_MS): Promise<Claim> {
    return waitFor(
      async () => {
        const last = (await this.claims()).at(-1);
        if (last === undefined || last.token <= (before?.token ?? 0)) throw new Error("nobody new holds");
        return last;
      },
      timeoutMs,
      500,
    );
  }

  /** Waits for a leader that runs in a current pod. A force-deleted pod can lead for a moment longer. */
  currentHolder(timeoutMs: number): Promise<Claim> {
    const request = 'fetch("http://127.0.0.1:4040/leader").then((response) => response.text()).then(console.log)';
    return waitFor(
      async () => {
        const claim = await this.nextHolder(null);
        const response = await this.namespace.kubectl("exec", claim.name, "-c", "tenure", "--", "node", "-e", request);
        expect(JSON.parse(response)).toMatchObject({ isLeader: true, token: claim.token });
        return claim;
      },
      timeoutMs,
      1_000,
    );
  }

  /** Checks the whole history, then deletes the namespace. Call it in afterAll, which also runs after a timeout. */
  async checkAndRemove(): Promise<void> {
    try {
      await checkSafety(() => this.violations());
    } finally {
      await this.namespace.remove();
    }
  }

  /** Everything in which exclusion or the order of tokens has failed. */
  async violations(): Promise<readonly string[]> {
    return violationsOf(await this.claims());
  }
}
