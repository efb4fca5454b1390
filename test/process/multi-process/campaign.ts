/** Injects seeded rounds of faults into the application processes of several pods. */
import { setTimeout as delay } from "node:timers/promises";
import { present } from "../../../src/base/assert.ts";
import { Prng } from "../../simulation/engine/prng.ts";
import type { LocalGroup } from "../../support/local-group.ts";
import { monotonicMs } from "../../support/process-test.ts";
import type { Kind } from "./kinds.ts";
import { type Pod, signal } from "./pod.ts";
import type { Store, Write } from "./store.ts";

const FAULTS_OF_ROUND = 2;
/** This long after a write, a process that runs programs/work.py is in the middle of its next write. */
const NEXT_WRITE_MS = 35;

export interface CampaignOptions {
  readonly group: LocalGroup;
  readonly pods: readonly Pod[];
  readonly store: Store;
  readonly seed: number;
  readonly leaseMs: number;
}

export class Campaign {
  readonly #group: LocalGroup;
  readonly #pods: readonly Pod[];
  readonly #store: Store;
  readonly #prng: Prng;
  readonly #leaseMs: number;
  readonly #paused = new Set<number>();
  /** The time without an active process after each SIGKILL. */
  readonly gapsMs: number[] = [];

  constructor({ group, pods, store, seed, leaseMs }: CampaignOptions) {
    this.#group = group;
    this.#pods = pods;
    this.#store = store;
    this.#prng = new Prng(seed);
    this.#leaseMs = leaseMs;
  }

  /** Starts a program in each pod, and waits until each pod has been active. */
  async begin(kinds: readonly Kind[]): Promise<void> {
    for (const [index, pod] of this.#pods.entries())
      pod.start(present(kinds[index], "there is a program kind at this index"));
    for (const pod of this.#pods) await this.#worksIn(pod);
  }

  /** Starts this program in one pod, kills its active process, pauses the successor, and then injects random faults. */
  async round(number: number, kind: Kind): Promise<void> {
    const pod = present(this.#pods[number % this.#pods.length], "there is at least one pod");
    await pod.stop();
    pod.start(kind);
    const { pid, token } = await this.#worksIn(pod);
    const killedMs = monotonicMs();
    signal(pid, "SIGKILL");
    const next = await this.works((write) => write.token > token);
    this.gapsMs.push(Math.round(next.atMs - killedMs));
    if (this.#activePod?.kind?.detectsPauses === true) {
      this.#resume();
      await delay(NEXT_WRITE_MS);
      signal(next.pid, "SIGSTOP");
      await this.works((write) => write.token > next.token);
      signal(next.pid, "SIGCONT");
    }
    for (let count = 0; count < FAULTS_OF_ROUND; count += 1) {
      this.#disturb();
      await delay(this.#prng.between(100, this.#leaseMs / 2));
    }
  }

  works(fits: (write: Write) => boolean): Promise<Write> {
    return this.#group.until("an active process", () => (fits(this.#store.last) ? this.#store.last : null));
  }

  async #worksIn(pod: Pod): Promise<Write> {
    return this.#group.until(`work in ${pod.name} by ${pod.kind?.name}`, async () => {
      if (pod.has(this.#store.last.pid)) return this.#store.last;
      const answers = await Promise.all(this.#group.members.map((member) => member.leader()));
      const holder = answers.find(({ isLeader }) => isLeader)?.self ?? pod.name;
      if (holder !== pod.name)
        await this.#group.member(holder).request("POST", "/transfer", { body: { to: pod.name } });
      return null;
    });
  }

  get #activePod(): Pod | undefined {
    return this.#pods.find((pod) => pod.has(this.#store.last.pid));
  }

  /** Kills or pauses the active process in half of the cases, and a random process otherwise. */
  #disturb(): void {
    const activePod = this.#activePod;
    const isActive = activePod !== undefined && this.#prng.happens(0.5);
    const pod = isActive ? activePod : this.#prng.pick(this.#pods);
    const { kind, pids } = pod;
    if (kind === null || pids.length === 0) return;
    const victim = isActive ? this.#store.last.pid : this.#prng.pick(pids);
    const roll = this.#prng.next();
    if (roll < 0.3 || !kind.detectsPauses) return signal(victim, "SIGKILL");
    if (roll < 0.4) return pod.kill();
    for (const pid of roll < 0.8 ? [victim] : pids) {
      signal(pid, "SIGSTOP");
      this.#paused.add(pid);
    }
    setTimeout(() => this.#resume(), this.#prng.between(100, 2 * this.#leaseMs));
  }

  #resume(): void {
    for (const pid of this.#paused) signal(pid, "SIGCONT");
    this.#paused.clear();
  }
}
