/**
 * Takes a group of real sidecars with TLS through a rolling update under mutex load, and measures what joining and
 * leaving cost at each size. Every pod's application requests leadership, and alternates between a lock that all pods
 * share and one of its own. Pod scheduling and container startup are not included.
 */
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { run, withLock } from "../clients/typescript/src/index.ts";
import { LocalGroup } from "../test/support/local-group.ts";
import { type Claim, violationsOf } from "../test/support/oracle.ts";
import type { LogLine, Sidecar } from "../test/support/sidecar.ts";
import { cpuMs, pidOf } from "./footprint.ts";

export interface RolloutOptions {
  readonly size: number;
  /** The number of pods that are replaced at once. The default is that of a Deployment, 25%. */
  readonly surge?: number;
  /** Like `minReadySeconds`, but to save time the update waits only before it stops a voter. */
  readonly minReadyMs?: number;
  readonly mutexTimeoutMs: number;
  /** The pause of each application between two mutex calls. */
  readonly pauseMs?: number;
  /** Environment variables of every sidecar. */
  readonly env?: Readonly<Record<string, string>>;
}

/** One pod joining or leaving a group that is otherwise stable. */
export interface ChangeCost {
  /** The number of members, including that pod. */
  readonly size: number;
  /** From opening its ports until it is ready, or from SIGTERM until its exit. */
  readonly durationMs: number;
  /** What the leader used in that time, including its regular work. */
  readonly leaderCpuMs: number;
  readonly leaderWrittenBytes: number;
}

export interface RolloutResult {
  readonly durationMs: number;
  /** The wait of each successful mutex call during the update. */
  readonly waitsMs: readonly number[];
  readonly errors: readonly string[];
  /** How often the shared lock was entered while it was held, or with a token that had not increased. */
  readonly violations: number;
  readonly leaderChanges: number;
  /** The warnings that the sidecars logged during the update. */
  readonly warnings: readonly LogLine[];
  readonly joins: readonly ChangeCost[];
  readonly leaves: readonly ChangeCost[];
}

/** The default `maxSurge` of a Deployment. */
const SURGE = 0.25;
const PAUSE_MS = 500;
const HOLD_MS = 2;
/** The applications start in the order of their pods, as they would have while the group grew. */
const START_INTERVAL_MS = 200;
const READY_TIMEOUT_MS = 120_000;

/** The applications of all pods. */
class Applications {
  readonly waitsMs: number[] = [];
  readonly errors: string[] = [];
  /** The holds of the shared lock. */
  readonly claims: Claim[] = [];
  tenures = 0;
  readonly #timeoutMs: number;
  readonly #pauseMs: number;
  readonly #stops = new Map<Sidecar, () => Promise<unknown>>();

  constructor(timeoutMs: number, pauseMs: number) {
    this.#pauseMs = pauseMs;
    this.#timeoutMs = timeoutMs;
  }

  start(pod: Sidecar): void {
    const stop = new AbortController();
    const options = { url: urlOf(pod), signal: stop.signal };
    const onOverrun = (): void => void this.errors.push(`${pod.name}: the leader overran its deadline`);
    const leading = run(
      ({ lost }) => {
        this.tenures += 1;
        return new Promise((resolve) => lost.addEventListener("abort", resolve));
      },
      { ...options, onOverrun },
    );
    const done = Promise.all([leading, this.#callMutexes(pod, stop.signal)]);
    this.#stops.set(pod, () => {
      stop.abort();
      return done;
    });
  }

  async stop(pod: Sidecar): Promise<void> {
    await this.#stops.get(pod)?.();
    this.#stops.delete(pod);
  }

  async #callMutexes(pod: Sidecar, stop: AbortSignal): Promise<void> {
    for (let call = 0; !stop.aborted; call += 1) {
      const [isShared, startMs] = [call % 2 === 0, performance.now()];
      const work = async ({ token }: { readonly token: number }): Promise<void> => {
        this.waitsMs.push(performance.now() - startMs);
        if (isShared) await this.#useShared(pod.name, token);
      };
      await withLock(isShared ? "shared" : pod.name, work, { url: urlOf(pod), timeoutMs: this.#timeoutMs }).catch(
        (error: unknown) => this.errors.push(`${pod.name}: ${String(error)}`),
      );
      await delay(this.#pauseMs);
    }
  }

  async #useShared(name: string, token: number): Promise<void> {
    const fromMs = performance.now();
    await delay(HOLD_MS);
    this.claims.push({ name, token, fromMs, untilMs: performance.now() });
  }
}

/** Grows the group to its size, replaces every pod, and shrinks the group again. */
export async function measureRollout(options: RolloutOptions): Promise<RolloutResult> {
  const { size, surge = Math.ceil(size * SURGE), mutexTimeoutMs, pauseMs = PAUSE_MS, minReadyMs = 0, env } = options;
  const envOf = (name: string): Record<string, string> => ({
    TENURE_SIGTERM: "handover",
    POD_TEMPLATE_HASH: Number(name.slice("app-".length)) < size ? "old" : "new",
    ...env,
  });
  const settings = { size: 2 * size, secure: true, defaultTiming: true, env: envOf };
  // All applications run in this process, which would otherwise get no more CPU time than a single sidecar.
  const group = await LocalGroup.create({ ...settings, command: () => ["nice", "--adjustment=15"] });
  const applications = new Applications(mutexTimeoutMs, pauseMs);
  try {
    const first = await startPod(group, "app-0");
    // A new group grants no named lock until those of a predecessor would have expired.
    await withLock("warm-up", () => undefined, { url: urlOf(first), timeoutMs: READY_TIMEOUT_MS });
    const joins: ChangeCost[] = [];
    for (const name of group.names.slice(1, size)) {
      const pod = await group.startMember(name);
      joins.push(await costOf(first, group.members.length, () => untilReady(group, pod)));
    }
    const update = await replacePods(group, applications, { size, surge, minReadyMs });
    await Promise.all(group.members.map((pod) => applications.stop(pod)));
    const leaves: ChangeCost[] = [];
    while (group.members.length > 1) {
      const leader = await leaderOf(group);
      const [pod = leader] = group.othersThan(leader);
      leaves.push(await costOf(leader, group.members.length, () => stopPod(group, pod)));
    }
    const { waitsMs, errors, claims } = applications;
    return { ...update, waitsMs, errors, violations: violationsOf(claims).length, joins, leaves };
  } finally {
    await Promise.allSettled(group.members.map((pod) => applications.stop(pod)));
    await group.stop();
  }
}

/** Replaces the pods in waves, the newest first, as a Deployment with `maxUnavailable: 0` does. */
async function replacePods(
  group: LocalGroup,
  applications: Applications,
  { size, surge, minReadyMs }: Required<Pick<RolloutOptions, "size" | "surge" | "minReadyMs">>,
): Promise<Pick<RolloutResult, "durationMs" | "leaderChanges" | "warnings">> {
  const logged: LogLine[] = [];
  const startApplication = (pod: Sidecar): void => {
    pod.follow((line) => void (line.level === "warn" && logged.push({ pod: pod.name, ...line })));
    applications.start(pod);
  };
  const old = group.members.toReversed();
  for (const pod of group.members) {
    startApplication(pod);
    await delay(START_INTERVAL_MS);
  }
  await group.until("a leader", () => (applications.tenures > 0 ? true : null), READY_TIMEOUT_MS);
  const [startMs, tenures, earlierWarnings] = [performance.now(), applications.tenures, logged.length];
  for (let done = 0; done < size; done += surge) {
    const names = group.names.slice(size + done, size + done + surge);
    await Promise.all(names.map(async (name) => startApplication(await startPod(group, name))));
    const batch = old.slice(done, done + surge);
    if (await includesVoter(batch)) await delay(minReadyMs);
    // The kubelet stops a native sidecar after the application.
    const terminate = (pod: Sidecar): Promise<void> => applications.stop(pod).then(() => stopPod(group, pod));
    await Promise.all(batch.map(terminate));
  }
  await group.until("a new leader", () => (applications.tenures > tenures ? true : null), READY_TIMEOUT_MS);
  const leaderChanges = applications.tenures - tenures;
  return { durationMs: performance.now() - startMs, leaderChanges, warnings: logged.slice(earlierWarnings) };
}

async function includesVoter(pods: readonly Sidecar[]): Promise<boolean> {
  const members = (await pods[0]?.cluster())?.members ?? [];
  return members.some(({ name, voter }) => voter && pods.some((pod) => pod.name === name));
}

async function startPod(group: LocalGroup, name: string): Promise<Sidecar> {
  const pod = await group.startMember(name);
  await untilReady(group, pod);
  return pod;
}

async function untilReady(group: LocalGroup, pod: Sidecar): Promise<void> {
  const isReady = async (): Promise<true | null> => ((await pod.ops("/readyz")).status === 200 ? true : null);
  await group.until(`${pod.name} to be ready`, isReady, READY_TIMEOUT_MS);
}

async function stopPod(group: LocalGroup, pod: Sidecar): Promise<void> {
  pod.kill("SIGTERM");
  const { code } = await pod.exited;
  if (code !== 0) throw new Error(`${pod.name} exited with status ${code}\n${pod.tail()}`);
  group.publish();
}

/** Avoids `/leader`, because a request there would count as demand for leadership. */
function leaderOf(group: LocalGroup): Promise<Sidecar> {
  return group.until("a leader", async () => {
    const holder = (await group.members[0]?.cluster())?.holder ?? null;
    return group.members.find(({ name }) => name === holder) ?? null;
  });
}

async function costOf(leader: Sidecar, size: number, change: () => Promise<void>): Promise<ChangeCost> {
  const pid = pidOf(leader.child);
  const writtenBytes = (): number => Number(/^wchar: (\d+)$/mu.exec(readFileSync(`/proc/${pid}/io`, "utf8"))?.[1]);
  const [startMs, cpuBefore, bytesBefore] = [performance.now(), cpuMs(pid), writtenBytes()];
  await change();
  const durationMs = performance.now() - startMs;
  return { size, durationMs, leaderCpuMs: cpuMs(pid) - cpuBefore, leaderWrittenBytes: writtenBytes() - bytesBefore };
}

function urlOf({ ports }: Sidecar): string {
  return `http://127.0.0.1:${ports.api}`;
}
