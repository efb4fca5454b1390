/** A release of the chart in poller-chart.ts, and what its user sees: the pods, the work and the alerts. */
import { expect } from "vitest";
import { toolSkipReason } from "../../../scripts/tools.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";
import { expectWithin, WAIT_TIMEOUT_MS, waitFor } from "../../support/timeout.ts";
import { Group } from "./group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, machine, TIMEOUT_FLAG } from "./kubernetes.ts";
import { createPollerChart } from "./poller-chart.ts";
import { Prometheus } from "./prometheus.ts";

export const LABEL = "app.kubernetes.io/name=shop";
/** The README's two seconds, half a second until the successor's next poll, and one second for a busy machine. */
export const FAILOVER_MS = 3_500;
/** Covers the application timeout, a scrape, and the two minutes of a rule. */
const ALERT_TIMEOUT_MS = 210_000;
const POLLING_HISTORY = "group:tenure_application_polling:avg1d";
const POLL_MS = 1_000;
const STATUSES = { application: "containerStatuses", sidecar: "initContainerStatuses" };

export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
export const pollerSkipReason = (): string | null => faultSkipReason() ?? toolSkipReason("prometheus");

export function expectShortPauses(what: string, pausesMs: readonly number[], limitMs: number): void {
  console.log(`${what}: no work for ${pausesMs.map((each) => Math.round(each)).join(" and ")} ms`);
  expectWithin(`the pause in the work during ${what}`, Math.max(...pausesMs), limitMs);
}

export class PollerRelease {
  readonly group: Group;
  readonly #prometheus: Prometheus;
  readonly #chart: readonly string[];

  private constructor(group: Group, prometheus: Prometheus, chart: readonly string[]) {
    this.group = group;
    this.#prometheus = prometheus;
    this.#chart = chart;
  }

  /** @param defer the result of `cleanUpAfterAll` */
  static async prepare(name: string, defer: (step: () => unknown) => void): Promise<PollerRelease> {
    const group = await Group.prepare(name);
    defer(() => group.checkAndRemove());
    const directory = await createTemporaryDirectory();
    defer(() => directory.remove());
    const prometheus = await Prometheus.start();
    defer(() => prometheus.stop());
    return new PollerRelease(group, prometheus, await createPollerChart(directory.path, group.journal));
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return this.group.namespace.kubectl(...args);
  }

  /** Installs or upgrades the release. Values from earlier calls are kept. */
  async deploy(values: string): Promise<void> {
    const options = ["--install", "--reset-then-reuse-values", `--set=${values}`, "--wait", TIMEOUT_FLAG];
    await this.group.namespace.helm("upgrade", "shop", ...this.#chart, ...options);
    await this.waitForPods();
  }

  /** Waits until the pods are ready, and all former pods are gone. */
  async waitForPods(): Promise<void> {
    await this.kubectl("rollout", "status", "deployment/shop", TIMEOUT_FLAG);
    const replicas = Number(await this.kubectl("get", "deployment/shop", "-o=jsonpath={.spec.replicas}"));
    await waitFor(
      async () => expect(await this.ofPods(".metadata.name")).toHaveLength(replicas),
      CLUSTER_TIMEOUT_MS,
      POLL_MS,
    );
  }

  /** Returns a field of each pod, in alphabetical order. */
  async ofPods(path: string): Promise<readonly string[]> {
    const fields = await this.kubectl("get", "pods", `--selector=${LABEL}`, `-o=jsonpath={.items[*]${path}}`);
    return fields
      .split(" ")
      .filter((field) => field !== "")
      .toSorted();
  }

  /** The pod that has worked last. */
  async leader(): Promise<{ readonly name: string; readonly node: string }> {
    const { name } = await this.group.nextHolder(null);
    return { name, node: await this.kubectl("get", "pod", name, "-o=jsonpath={.spec.nodeName}") };
  }

  /** Kills the named containers of the leader's pod, and waits for their restart. */
  async crash(...containers: readonly (keyof typeof STATUSES)[]): Promise<void> {
    const { name, node } = await this.leader();
    const format = `-o=jsonpath=${containers.map((each) => `{.status.${STATUSES[each]}[0].containerID}`).join("")}`;
    const readIds = async (): Promise<readonly string[]> =>
      (await this.kubectl("get", "pod", name, format)).split("containerd://").slice(1);
    const killed = await readIds();
    const kill = ["ctr", "--namespace=k8s.io", "tasks", "kill", "--signal=SIGKILL"];
    await Promise.all(killed.map((id) => machine("in", node, ...kill, id)));
    const haveRestarted = async (): Promise<void> =>
      expect((await readIds()).filter((id) => !killed.includes(id))).toHaveLength(containers.length);
    await waitFor(haveRestarted, CLUSTER_TIMEOUT_MS, POLL_MS);
    await this.waitForPods();
  }

  /** The times that poller.mjs has recorded in this field since `sinceMs`, in chronological order. */
  async timesOf(field: "stepMs" | "startedMs", sinceMs: number): Promise<readonly number[]> {
    const times = (await this.group.records<Record<typeof field, number>>(field)).map((record) => record[field]);
    return times.filter((atMs) => atMs > sinceMs).toSorted((a, b) => a - b);
  }

  /** Waits for more work, and returns the longest time without any since `sinceMs`. */
  async longestPause(sinceMs: number): Promise<number> {
    const untilMs = nowMs();
    const hasWorked = async (): Promise<void> => expect(await this.timesOf("stepMs", untilMs)).not.toEqual([]);
    await waitFor(hasWorked, WAIT_TIMEOUT_MS, POLL_MS);
    const steps = await this.timesOf("stepMs", sinceMs);
    return Math.max(...steps.map((atMs, index) => atMs - (steps[index - 1] ?? sinceMs)));
  }

  async pauseDuring(action: () => Promise<unknown>): Promise<number> {
    const sinceMs = nowMs();
    await action();
    return this.longestPause(sinceMs);
  }

  /** Waits until Prometheus has scraped the current pods, and no critical alert is pending. None may have fired. */
  async expectNoPage(): Promise<void> {
    const pods = await this.ofPods(".metadata.name");
    const hasSettled = async (): Promise<void> => {
      expect(
        await this.#prometheus.labels("pod", `tenure_is_leader{namespace="${this.group.namespace.name}"}`),
      ).toEqual(pods);
      expect(await this.#prometheus.labels("alertname", this.#critical("pending"))).toEqual([]);
    };
    await waitFor(hasSettled, ALERT_TIMEOUT_MS, POLL_MS);
    expect(await this.#prometheus.labels("alertname", `max_over_time(${this.#critical("firing")}[1d])`)).toEqual([]);
  }

  /** Waits for the few minutes that the rules need to distinguish a new group from one that polls rarely. */
  async waitForPollingHistory(): Promise<void> {
    const { name } = this.group.namespace;
    const isRecorded = async (): Promise<void> =>
      expect(await this.#prometheus.labels("namespace", POLLING_HISTORY)).toContain(name);
    await waitFor(isRecorded, ALERT_TIMEOUT_MS, POLL_MS);
  }

  /** Waits until this alert fires as a warning. */
  async expectWarning(alert: string): Promise<void> {
    const warnings = `ALERTS{namespace="${this.group.namespace.name}",severity="warning",alertstate="firing"}`;
    const fires = async (): Promise<void> =>
      expect(await this.#prometheus.labels("alertname", warnings)).toContain(alert);
    await waitFor(fires, ALERT_TIMEOUT_MS, POLL_MS);
  }

  #critical(state: "pending" | "firing"): string {
    return `ALERTS{namespace="${this.group.namespace.name}",severity="critical",alertstate="${state}"}`;
  }
}
