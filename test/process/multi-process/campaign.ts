/** Rounds of faults for the processes of several pods, drawn from a seed. */
import { setTimeout as delay } from "node:timers/promises";
import { present } from "../../../src/base/assert.ts";
import { Chance } from "../../simulation/prng.ts";
import type { LocalGroup } from "../../support/local-group.ts";
import { monotonicMs } from "../../support/process-test.ts";
import type { Kind } from "./kinds.ts";
import { type Pod, signal } from "./pod.ts";
import type { Store, Write } from "./store.ts";

const FAULTS_OF_ROUND = 2;
/** After a write, a process of programs/work.py is in the middle of the next one. */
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
  readonly #chance: Chance;
  readonly #leaseMs: number;
  readonly #paused = new Set<number>();
  /** How long nobody worked after kill -9. */
  readonly gapsMs: number[] = [];

  constructor({ group, pods, store, seed, leaseMs }: CampaignOptions) {
    this.#group = group;
    this.#pods = pods;
    this.#store = store;
    this.#chance = new Chance(seed);
    this.#leaseMs = leaseMs;
  }

  /** Each pod gets a program, and works. */
  async begin(kinds: readonly Kind[]): Promise<void> {
    for (const [index, pod] of this.#pods.entries()) pod.start(present(kinds[index], "there are kinds"));
    for (const pod of this.#pods) await this.#worksIn(pod);
  }

  /** A pod gets this program. One of its processes works, and is killed; the next one is paused. Then come others. */
  async round(number: number, kind: Kind): Promise<void> {
    const pod = present(this.#pods[number % this.#pods.length], "there are pods");
    await pod.stop();
    pod.start(kind);
    const { pid, token } = await this.#worksIn(pod);
    const killedMs = monotonicMs();
    signal(pid, "SIGKILL");
    const next = await this.works((write) => write.token > token);
    this.gapsMs.push(Math.round(next.atMs - killedMs));
    if (this.#atWork?.kind?.knowsPauses === true) {
      this.#resume();
      await delay(NEXT_WRITE_MS);
      signal(next.pid, "SIGSTOP");
      await this.works((write) => write.token > next.token);
      signal(next.pid, "SIGCONT");
    }
    for (let count = 0; count < FAULTS_OF_ROUND; count += 1) {
      this.#disturb();
      await delay(this.#chance.between(100, this.#leaseMs / 2));
    }
  }

  works(fits: (write: Write) => boolean): Promise<Write> {
    return this.#group.until("a process at work", () => (fits(this.#store.last) ? this.#store.last : null));
  }

  async #worksIn(pod: Pod): Promise<Write> {
    return this.#group.until(`work in ${pod.name} by ${pod.kind?.name}`, async () => {
      if (pod.has(this.#store.last.pid)) return this.#store.last;
      const answers = await Promise.all(this.#group.members.map((member) => member.leader()));
      const holder = answers.find(({ isLeader }) => isLeader)?.self ?? pod.name;
      if (holder !== pod.name) await this.#group.member(holder).ask("POST", "/transfer", { body: { to: pod.name } });
      return null;
    });
  }

  get #atWork(): Pod | undefined {
    return this.#pods.find((pod) => pod.has(this.#store.last.pid));
  }

  /** Half of the time the process at work, else any. */
  #disturb(): void {
    const atWork = this.#atWork;
    const isAtWork = atWork !== undefined && this.#chance.happens(0.5);
    const pod = isAtWork ? atWork : this.#chance.pick(this.#pods);
    const { kind, pids } = pod;
    if (kind === null || pids.length === 0) return;
    const victim = isAtWork ? this.#store.last.pid : this.#chance.pick(pids);
    const lot = this.#chance.next();
    if (lot < 0.3 || !kind.knowsPauses) return signal(victim, "SIGKILL");
    if (lot < 0.4) return pod.kill();
    for (const pid of lot < 0.8 ? [victim] : pids) {
      signal(pid, "SIGSTOP");
      this.#paused.add(pid);
    }
    setTimeout(() => this.#resume(), this.#chance.between(100, 2 * this.#leaseMs));
  }

  #resume(): void {
    for (const pid of this.#paused) signal(pid, "SIGCONT");
    this.#paused.clear();
  }
}
