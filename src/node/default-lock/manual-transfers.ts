/**
 * The transfers that an operator requests. The leader's application is interrupted only once the named pod is a voter
 * and has the log. If the pod does not get there, the request fails and the leader stays.
 */
import { TenureError } from "../../base/errors.ts";
import type { FencingToken } from "../../base/types.ts";
import type { LeaseTiming } from "../../lease/timing.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Core } from "../../raft/core.ts";
import type { PeerView } from "../../raft/view.ts";
import type { SeatRequests } from "../membership/seat-requests.ts";
import { Sleeper } from "../timers.ts";
import { CATCH_UP_LEASES, type CatchUp } from "./catch-up.ts";
import type { DefaultLock } from "./default-lock.ts";
import { notHolderError } from "./status.ts";

export interface ManualTransfersOptions {
  readonly core: Core;
  readonly clock: Clock;
  readonly timing: LeaseTiming;
  readonly lock: DefaultLock;
  readonly seats: SeatRequests;
  readonly catchUp: CatchUp;
  readonly fail: (error: unknown) => void;
}

export class ManualTransfers {
  readonly #options: ManualTransfersOptions;
  /** The transfers that `poll` has started, by token and target: null while one runs, or the reason for its failure. */
  readonly #attempts = new Map<string, TenureError | null>();

  constructor(options: ManualTransfersOptions) {
    this.#options = options;
  }

  /** Resolves once the lock is released. If the target is ready, the drain starts synchronously. */
  async run(to: string | null): Promise<void> {
    if (to !== null && this.#needsPreparation(to)) await this.#prepare(to);
    await this.#options.lock.transfer(to);
  }

  /**
   * Like `run`, for a command that its sender repeats and that needs an immediate response. Rejects if the transfer
   * has failed.
   *
   * @param retentionMs How long a failure is kept, so that a retransmitted command does not start another attempt.
   */
  async poll(token: FencingToken, to: string | null, retentionMs: number): Promise<void> {
    const { lock, fail } = this.#options;
    const key = `${token} ${to}`;
    const attempt = this.#attempts.get(key);
    if (attempt === null) return;
    if (attempt !== undefined) throw attempt;
    if (to !== null && this.#needsPreparation(to)) return void this.#attempt(key, to, retentionMs).catch(fail);
    const wasDraining = lock.draining;
    const released = lock.transfer(to);
    // An accepted transfer starts its drain synchronously, and a rejected one settles immediately. A drain that is
    // running continues even if its target has failed since.
    if (!wasDraining && !lock.draining) return released;
    released.catch((error: unknown) => {
      if (!(error instanceof TenureError)) fail(error);
    });
  }

  async #attempt(key: string, to: string, retentionMs: number): Promise<void> {
    this.#attempts.set(key, null);
    try {
      await this.run(to);
    } catch (error) {
      if (!(error instanceof TenureError)) throw error;
      this.#attempts.set(key, error);
      await new Sleeper(this.#options.clock).sleep(retentionMs);
    } finally {
      this.#attempts.delete(key);
    }
  }

  /** A drain that is running waits for its target when it ends. */
  #needsPreparation(to: string): boolean {
    const { lock, seats, catchUp } = this.#options;
    return seats.needsSeat(to) || (!lock.draining && catchUp.isLagging(to));
  }

  #requireContact(to: string): void {
    const { core, clock } = this.#options;
    const now = clock.now();
    const { peers, leaderLeaseMs } = core.view(now);
    const isSilent = ({ lastContactAt }: PeerView): boolean =>
      lastContactAt !== null && now.monotonicMs - lastContactAt > leaderLeaseMs;
    if (peers.filter(({ member }) => member.name === to).every(isSilent))
      throw new TenureError("unknown_target", `"${to}" is not responding to the leader; name another pod`);
  }

  async #prepare(to: string): Promise<void> {
    const { core, clock, timing, lock, seats, catchUp } = this.#options;
    const heldToken = (): FencingToken | undefined => core.lockView(clock.now()).held?.tenure.token;
    const token = heldToken();
    if (token === undefined) return;
    this.#requireContact(to);
    const wasDraining = lock.draining;
    await seats.request(to);
    const hasCaughtUp = await catchUp.wait(to, () => heldToken() === token && !lock.draining);
    // A request ends at most the tenure in which it was made.
    if (heldToken() !== token) throw notHolderError(lock.status(clock.now()).name);
    const advice = "check its disk and its network connection";
    if (seats.needsSeat(to))
      throw new TenureError(
        "unknown_target",
        `"${to}" is a learner and could not be promoted; ${advice}, and that no voter is down`,
      );
    // Redirecting that handover to a lagging pod would leave the group without a leader in the meantime.
    if (!wasDraining && lock.draining && catchUp.isLagging(to))
      throw new TenureError("unknown_target", `another handover started before "${to}" had caught up; try again`);
    if (hasCaughtUp) return;
    const seconds = (CATCH_UP_LEASES * timing.leaseDurationMs) / 1_000;
    throw new TenureError(
      "unknown_target",
      `"${to}" has not caught up with the leader's log in ${seconds} s; ${advice}`,
    );
  }
}
