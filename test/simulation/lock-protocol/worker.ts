/**
 * A client that repeatedly acquires a named lock, works until it is done or reaches its deadline, and releases the
 * lock. If it crashes, its pod releases the lock when the last issued deadline has passed.
 */
import type { FencingToken, MonotonicMs } from "../../../src/base/types.ts";
import { lockTopic } from "../../../src/lock-protocol/interest.ts";
import type { LockPod } from "./pod.ts";

interface Work {
  readonly token: FencingToken;
  readonly endsMs: number;
  deadline: MonotonicMs;
}

export class Worker {
  readonly name: string;
  readonly pod: LockPod;
  /** The lock that the client requests or holds, if any. */
  #lock: string | null = null;
  #requestedAtMs = 0;
  #work: Work | null = null;

  constructor(pod: LockPod, name: string) {
    this.pod = pod;
    this.name = name;
  }

  waitsFor(changed: ReadonlySet<string>): boolean {
    return this.#lock !== null && this.#work === null && changed.has(lockTopic(this.#lock));
  }

  /** How long the client has waited for the lock, in true time, or null if it is not waiting for it. */
  waitedMs(lock: string): number | null {
    return this.#lock === lock && this.#work === null ? this.pod.world.agenda.nowMs - this.#requestedAtMs : null;
  }

  /** Requests a random lock after a random idle time. */
  start(): void {
    const { agenda, prng, options } = this.pod.world;
    agenda.after(prng.exponential(options.idleMs), () => {
      if (this.#lock !== null || !this.pod.isRunning) return this.start();
      this.#lock = `lock-${prng.below(options.locks)}`;
      this.#requestedAtMs = agenda.nowMs;
      this.#request();
    });
  }

  #request(): void {
    if (this.#lock === null || this.#work !== null) return;
    const { agenda, options } = this.pod.world;
    // The request is repeated, because the sidecar may have restarted.
    this.pod.stepLocks({ kind: "request", interest: { kind: "lock", name: this.#lock, client: this.name } });
    agenda.after(options.pollMs, () => this.#request());
    this.poll();
  }

  poll(): void {
    const { world, isRunning } = this.pod;
    const { agenda, prng, options } = world;
    if (this.#lock === null || !isRunning) return;
    const interest = { kind: "lock", name: this.#lock, client: this.name } as const;
    const { isLeader, token, deadline } = this.pod.locks.issueStatus(interest, this.pod.now);
    if (!isLeader || token === null || deadline === null) return;
    if (this.#work !== null) {
      if (token === this.#work.token) this.#work.deadline = deadline;
      return this.#act();
    }
    this.#work = { token, deadline, endsMs: agenda.nowMs + prng.exponential(options.workMs) };
    world.onAcquire(this.#lock, this, token, agenda.nowMs - this.#requestedAtMs);
    this.#act();
    this.#continueWork();
  }

  /** The client may act until its deadline, whatever happens to its sidecar. */
  #act(): void {
    if (this.#lock === null || this.#work === null) return;
    const { world, clock } = this.pod;
    world.onDeadline(this.#lock, this, clock.whenMonotonic(this.#work.deadline, world.agenda.nowMs));
  }

  #continueWork(): void {
    const { agenda, prng, options } = this.pod.world;
    const work = this.#work;
    if (work === null) return;
    const deadlineMs = this.pod.clock.whenMonotonic(work.deadline, agenda.nowMs);
    const crashes = prng.happens(options.crashes);
    agenda.at(Math.min(deadlineMs, Math.max(agenda.nowMs, Math.min(work.endsMs, agenda.nowMs + 200))), () => {
      const isOver = agenda.nowMs >= deadlineMs || agenda.nowMs >= work.endsMs;
      if (!isOver) {
        this.poll();
        return this.#continueWork();
      }
      // A crashed client must be assumed to act until its deadline.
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
    world.onStop(lock, this, work.token);
    const keepMs = world.prng.happens(world.options.keeps) ? 300 : 0;
    world.onKeep(lock, keepMs);
    this.pod.stepLocks({ kind: "release", name: lock, token: work.token, keepMs });
    this.start();
  }
}
