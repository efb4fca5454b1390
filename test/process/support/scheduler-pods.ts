/** Pods that each run a sidecar and every scheduler example, and the faults that can be injected into them. */
import { setTimeout as delay } from "node:timers/promises";
import type { LocalGroup } from "../../support/local-group.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../../support/timeout.ts";
import type { SchedulerExample } from "./scheduler-examples.ts";
import { SchedulerProcess } from "./scheduler-process.ts";

/** Each check parses the output of every process. */
const POLL_MS = 250;
/** Longer than the leader lease, so that a paused leader is replaced. */
const LEADER_PAUSE_MS = 2_500;
/** Longer than the lease of a named lock, so that a grant expires before the process reads it. */
const APPLICATION_PAUSE_MS = 5_000;

export class SchedulerPods {
  /** Every process that was started, including those that have exited. */
  readonly processes: SchedulerProcess[] = [];
  readonly #group: LocalGroup;
  readonly #commands: ReadonlyMap<SchedulerExample, readonly string[]>;

  constructor(group: LocalGroup, commands: ReadonlyMap<SchedulerExample, readonly string[]>) {
    this.#group = group;
    this.#commands = commands;
  }

  async start(): Promise<void> {
    await Promise.all(this.#group.names.map((pod) => this.#startApplications(pod)));
    await this.untilReady();
  }

  /** Waits until every running scheduler has requested an occurrence. */
  async untilReady(): Promise<void> {
    await waitFor(() => {
      const starting = this.processes.find(({ stoppedAt, requests }) => stoppedAt === null && requests.length === 0);
      if (starting !== undefined) throw new Error(`${starting.example.name} is not running in ${starting.pod}`);
    });
  }

  async killSidecar(pod: string): Promise<void> {
    await this.#group.member(pod).crash();
    await this.#group.startMember(pod);
  }

  async pauseSidecar(pod: string): Promise<void> {
    await this.#group.member(pod).pause();
    await delay(LEADER_PAUSE_MS);
    this.#group.member(pod).resume();
  }

  async killApplications(pod: string): Promise<void> {
    await Promise.all(this.#runningIn(pod).map((each) => each.stop("SIGKILL")));
    await this.#startApplications(pod);
  }

  async pauseApplications(pod: string): Promise<void> {
    for (const { program } of this.#runningIn(pod)) program.kill("SIGSTOP");
    await delay(APPLICATION_PAUSE_MS);
    for (const { program } of this.#runningIn(pod)) program.kill("SIGCONT");
  }

  /** Replaces one pod at a time. As in Kubernetes, the sidecar stops last and loses its data directory. */
  async rollingUpdate(): Promise<void> {
    for (const pod of this.#group.names) {
      await this.untilReady();
      await Promise.all(this.#runningIn(pod).map((each) => each.stop("SIGTERM")));
      this.#group.member(pod).kill("SIGTERM");
      await this.#group.member(pod).exited;
      await this.#group.emptyDirectory(pod);
      await this.#group.startMember(pod);
      await this.#group.untilFormed();
      await this.#startApplications(pod);
    }
  }

  /** Waits until every scheduler has started an occurrence that is not due yet. */
  async untilAllRun(): Promise<void> {
    const now = Date.now();
    await waitFor(
      () => {
        for (const example of this.#commands.keys()) {
          const starts = this.processesOf(example).flatMap((each) => each.starts);
          if (!starts.some((dueAt) => dueAt > now)) throw new Error(`${example.name} no longer starts its job`);
        }
      },
      WAIT_TIMEOUT_MS,
      POLL_MS,
    );
  }

  processesOf(example: SchedulerExample): readonly SchedulerProcess[] {
    return this.processes.filter((each) => each.example === example);
  }

  async stop(): Promise<void> {
    await Promise.all(this.processes.map((each) => each.stop("SIGKILL")));
  }

  #runningIn(pod: string): readonly SchedulerProcess[] {
    return this.processes.filter((each) => each.pod === pod && each.stoppedAt === null);
  }

  async #startApplications(pod: string): Promise<void> {
    for (const [example, command] of this.#commands) {
      this.processes.push(await SchedulerProcess.start(example, command, this.#group, pod));
    }
  }
}
