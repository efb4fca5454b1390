/**
 * Three pods as the chart runs them: sidecars with mutual TLS and the default timing, each beside an application.
 *
 * The tokens of each lock must rise, and no sidecar may crash, on a machine of any speed. On an idle machine, every
 * running sidecar must also respond on `/leader` and stay within the chart's memory limit, and no running application
 * may lose a lock. Each wait ends at the first such failure.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, onTestFinished } from "vitest";
import { parse } from "yaml";
import type { LocalGroup } from "../../support/local-group.ts";
import { type Claim, violationsByLock } from "../../support/oracle.ts";
import { startGroup } from "../../support/process-test.ts";
import { checkSafetyAtEnd } from "../../support/safety.ts";
import type { Sidecar } from "../../support/sidecar.ts";
import { type HolderEvent, LockHolder } from "./lock-holder.ts";

const POLL_MS = 100;
/** The default lease duration. A sidecar that is silent for this long cannot keep any leadership. */
const RESPONSE_TIMEOUT_MS = 2_000;
const MIB = 1_048_576;
const VALUES = join(import.meta.dirname, "..", "..", "..", "charts", "tenure", "values.yaml");

interface Values {
  readonly sidecar: { readonly resources: { readonly limits: { readonly memory: string } } };
}

function memoryLimitMib(): number {
  const { memory } = (parse(readFileSync(VALUES, "utf8")) as Values).sidecar.resources.limits;
  if (!/^\d+Mi$/u.test(memory)) throw new Error(`the chart's memory limit is ${memory}; expected a value in Mi`);
  return Number.parseInt(memory, 10);
}

export class LoadedGroup {
  readonly group: LocalGroup;
  readonly #applications = new Map<string, LockHolder>();
  /** The sidecars that the test has not stopped. */
  readonly #watched = new Set<Sidecar>();
  readonly #peakMib = new Map<string, number>();
  readonly #lostLocks = new Map<string, number>();
  readonly #acquisitions: (Claim & { readonly lock: string })[] = [];
  readonly #memoryLimitMib = memoryLimitMib();
  #unresponsive: Error | null = null;

  private constructor(group: LocalGroup) {
    this.group = group;
  }

  static async start(): Promise<LoadedGroup> {
    // The chart runs a native sidecar, which receives SIGTERM after the application has stopped.
    const group = await startGroup({ size: 3, secure: true, defaultTiming: true, env: { TENURE_SIGTERM: "handover" } });
    const pods = new LoadedGroup(group);
    onTestFinished(async () => {
      pods.#watched.clear();
      await Promise.all([...pods.#applications.values()].map((application) => application.crash()));
    });
    checkSafetyAtEnd(() => violationsByLock(pods.#acquisitions));
    onTestFinished(({ task }) => {
      // A wait that has failed has already reported the problem.
      if (task.result?.state !== "fail") pods.#expectNoProblem();
    });
    for (const sidecar of group.members) pods.#attach(sidecar);
    return pods;
  }

  application(pod: string): LockHolder {
    const application = this.#applications.get(pod);
    if (application === undefined) throw new Error(`${pod} has no application`);
    return application;
  }

  async until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const poll = async (): Promise<true | null> => {
      this.#expectNoProblem();
      if (await isDone()) return true;
      await delay(POLL_MS);
      return null;
    };
    await this.group.until(what, poll);
  }

  async crashPod(pod: string): Promise<void> {
    const sidecar = this.group.member(pod);
    this.#watched.delete(sidecar);
    await Promise.all([this.application(pod).crash(), sidecar.crash()]);
  }

  async stopApplication(pod: string): Promise<void> {
    const application = this.application(pod);
    application.terminate();
    await this.until(`the application in ${pod} to exit`, () => !application.running);
  }

  /** Stops the application and then the sidecar, as the kubelet does, and deletes the pod's data. */
  async deletePod(pod: string): Promise<void> {
    await this.stopApplication(pod);
    const sidecar = this.group.member(pod);
    this.#watched.delete(sidecar);
    sidecar.kill("SIGTERM");
    await this.until(`${pod} to exit`, () => !sidecar.running);
    expect(await sidecar.exited).toMatchObject({ code: 0 });
    await this.group.emptyDirectory(pod);
  }

  async startPod(pod: string): Promise<void> {
    this.#attach(await this.group.startMember(pod));
  }

  #attach(sidecar: Sidecar): void {
    this.#applications.set(sidecar.name, new LockHolder(sidecar, (event) => this.#record(sidecar.name, event)));
    this.#watched.add(sidecar);
    void this.#watch(sidecar);
  }

  async #watch(sidecar: Sidecar): Promise<void> {
    const { name } = sidecar;
    try {
      for (; this.#watched.has(sidecar); await delay(POLL_MS)) {
        const residentMib = (await sidecar.residentBytes()) / MIB;
        if (residentMib > (this.#peakMib.get(name) ?? 0)) this.#peakMib.set(name, residentMib);
        await sidecar.request("GET", "/leader", { signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) });
      }
    } catch (error) {
      if (!this.#watched.has(sidecar)) return;
      const message = `${name} did not respond on /leader within ${RESPONSE_TIMEOUT_MS} ms`;
      this.#unresponsive ??= new Error(message, { cause: error });
    }
  }

  #record(pod: string, { kind, name, token, heldAtMs }: HolderEvent): void {
    if (kind === "lost") this.#lostLocks.set(pod, (this.#lostLocks.get(pod) ?? 0) + 1);
    if (heldAtMs === null) return;
    this.#acquisitions.push({ lock: name, name: pod, token, fromMs: heldAtMs, untilMs: heldAtMs });
  }

  #expectNoProblem(): void {
    const problems = [
      ...[...this.#lostLocks].map(([pod, count]) => `the application in ${pod} lost ${count} locks`),
      ...[...this.#applications].flatMap(([pod, { failure }]) =>
        failure === null ? [] : [`the application in ${pod} failed: ${failure}`],
      ),
      ...[...this.#watched].filter(({ running }) => !running).map(({ name }) => `${name} exited unexpectedly`),
      ...[...this.#peakMib]
        .filter(([, mib]) => mib > this.#memoryLimitMib)
        .map(([pod, mib]) => `${pod} used ${Math.round(mib)} MiB; the chart's limit is ${this.#memoryLimitMib} MiB`),
    ];
    if (problems.length > 0) throw new Error(problems.join("\n"));
    if (this.#unresponsive !== null) throw this.#unresponsive;
  }
}
