/**
 * A process that uses named locks: it asks for one, works until it is done or its deadline comes, and gives back. It
 * may crash at work; then its pod gives the lock back when the last deadline that it was told has passed.
 */
import type { FencingToken, MonotonicMs } from "../../../src/base/types.ts";
import type { LockPod } from "./pod.ts";

interface Work {
  readonly token: FencingToken;
  readonly endsMs: number;
  deadline: MonotonicMs;
}

export class Worker {
  readonly name: string;
  readonly pod: LockPod;
  /** The lock that it wants or has; null: none. */
  #lock: string | null = null;
  #askedMs = 0;
  #work: Work | null = null;

  constructor(pod: LockPod, name: string) {
    this.pod = pod;
    this.name = name;
  }

  waitsFor(changed: ReadonlySet<string>): boolean {
    return this.#lock !== null && this.#work === null && changed.has(this.#lock);
  }

  /** How long it has waited, in true time; null: it does not. */
  waitedMs(lock: string): number | null {
    return this.#lock === lock && this.#work === null ? this.pod.world.agenda.nowMs - this.#askedMs : null;
  }

  /** Begins to want something, now and then. */
  live(): void {
    const { agenda, chance, options } = this.pod.world;
    agenda.after(chance.exponential(options.idleMs), () => {
      if (this.#lock !== null || !this.pod.isRunning) return this.live();
      this.#lock = `lock-${chance.below(options.locks)}`;
      this.#askedMs = agenda.nowMs;
      this.#ask();
    });
  }

  #ask(): void {
    if (this.#lock === null || this.#work !== null) return;
    const { agenda, options } = this.pod.world;
    // Its sidecar may have restarted since.
    this.pod.ask({ kind: "ask", name: this.#lock, client: this.name, wants: "lock" });
    agenda.after(options.pollMs, () => this.#ask());
    this.look();
  }

  look(): void {
    const { world, isRunning } = this.pod;
    const { agenda, chance, options } = world;
    if (this.#lock === null || !isRunning) return;
    const { isLeader, token, deadline } = this.pod.locks.issueStatus(this.#lock, this.name, this.pod.now);
    if (!isLeader || token === null || deadline === null) return;
    if (this.#work !== null) {
      if (token === this.#work.token) this.#work.deadline = deadline;
      return this.#act();
    }
    this.#work = { token, deadline, endsMs: agenda.nowMs + chance.exponential(options.workMs) };
    world.begins(this.#lock, this, token, agenda.nowMs - this.#askedMs);
    this.#act();
    this.#workOn();
  }

  /** It acts until then, whatever becomes of its sidecar. */
  #act(): void {
    if (this.#lock === null || this.#work === null) return;
    const { world, clock } = this.pod;
    world.acts(this.#lock, this, clock.whenMonotonic(this.#work.deadline, world.agenda.nowMs));
  }

  #workOn(): void {
    const { agenda, chance, options } = this.pod.world;
    const work = this.#work;
    if (work === null) return;
    const deadlineMs = this.pod.clock.whenMonotonic(work.deadline, agenda.nowMs);
    const crashes = chance.happens(options.crashes);
    agenda.at(Math.min(deadlineMs, Math.max(agenda.nowMs, Math.min(work.endsMs, agenda.nowMs + 200))), () => {
      const isOver = agenda.nowMs >= deadlineMs || agenda.nowMs >= work.endsMs;
      if (!isOver) {
        this.look();
        return this.#workOn();
      }
      // Who has crashed acts until its deadline, for all that others know.
      if (crashes && agenda.nowMs < deadlineMs) agenda.at(deadlineMs, () => this.#stop());
      else this.#stop();
    });
  }

  #stop(): void {
    const { world } = this.pod;
    const [lock, work] = [this.#lock, this.#work];
    if (lock === null || work === null) return;
    this.#lock = null;
    this.#work = null;
    world.stops(lock, this, work.token);
    const keepMs = world.chance.happens(world.options.keeps) ? 300 : 0;
    this.pod.ask({ kind: "giveBack", name: lock, token: work.token, keepMs });
    this.live();
  }
}
