/**
 * How a pod that hears no leader finds its peers: it asks the leader that the group lease names, and else everyone whom
 * the service lists. Answers are hints; the handshake decides who is there.
 */
import { messageOf } from "../../base/errors.ts";
import { hostPort, parseHostPort } from "../../base/host-port.ts";
import { type Member, monotonicMs, type Now } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import type { PeerAddress } from "../../ports/discovery.ts";
import type { ProbeResult, Transport, TransportHandlers } from "../../ports/transport.ts";
import type { LocalState } from "../group-lease/policy.ts";
import { Sleeper } from "../timers.ts";
import { IncompatiblePeers } from "./incompatible-peers.ts";

/** Between two rounds: a newcomer is to be a member within a second, and one that finds nobody should be no burden. */
const FIRST_PAUSE_MS = 50;
const LONGEST_PAUSE_MS = 1_000;
/**
 * For each address of the service: how long a slow leader is asked alone. Many pods that start at once would else keep
 * a busy machine at work with handshakes among each other, and none would get in.
 */
const ALONE_MS = 2_000;

export interface SearchOptions {
  readonly clock: Clock;
  readonly transport: Transport;
  /** What the service lists. */
  readonly addresses: () => Promise<readonly PeerAddress[]>;
  /** `host:port` of the leader, by the group lease; null: unknown. */
  readonly leader: () => string | null;
  /** Whether this pod hears no leader. */
  readonly isNeeded: () => boolean;
  /** Whether it founds no group for long, so that it need not know yet who else is there. */
  readonly hasTime: () => boolean;
  /** Members of a group that have answered. */
  readonly met: (members: readonly Member[]) => void;
  readonly leaseDurationMs: number;
  /** A round is over that has found nobody. */
  readonly foundNobody: () => void;
}

export class PeerSearch {
  readonly otherProtocol: IncompatiblePeers;
  readonly #options: SearchOptions;
  #isStopped = false;
  #isRunning = false;
  #isNobodyElse = false;
  #dnsTrouble: string | null = null;
  /** When everyone was asked last, or the search began. */
  #askedAllAt = monotonicMs(0);

  constructor(options: SearchOptions) {
    this.#options = options;
    this.otherProtocol = new IncompatiblePeers(options.leaseDurationMs);
  }

  /** What other pods tell and ask of pods of another protocol. */
  get handlers(): Pick<TransportHandlers, "met" | "outsider" | "waitMs"> {
    const { clock } = this.#options;
    return {
      met: ({ name }) => this.otherProtocol.replaced(name),
      outsider: (name) => this.otherProtocol.ruleOut(name, clock.monotonic()),
      waitMs: () => this.otherProtocol.waitMs(clock.monotonic()),
    };
  }

  situation({ monotonicMs: at }: Now): Pick<LocalState, "isNobodyElse" | "othersMayHold"> {
    return { isNobodyElse: this.#isNobodyElse, othersMayHold: this.otherProtocol.mayHold(at) };
  }

  /** Why the service's addresses are unknown; null: they are known. */
  get trouble(): string | null {
    return this.#dnsTrouble;
  }

  /** Searches until it is not needed any more; does nothing where it does already. */
  begin(): void {
    if (!this.#isRunning && !this.#isStopped && this.#options.isNeeded()) void this.#run();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #run(): Promise<void> {
    const { clock, foundNobody, isNeeded } = this.#options;
    this.#isRunning = true;
    this.otherProtocol.begin(clock.monotonic());
    this.#isNobodyElse = false;
    this.#askedAllAt = clock.monotonic();
    const sleeper = new Sleeper(clock);
    let pauseMs = FIRST_PAUSE_MS;
    while (!this.#isStopped && isNeeded()) {
      const leader = await this.#askLeader();
      if (!this.#heard([leader])) await this.#askAll(leader?.kind === "unclear");
      if (this.#isNobodyElse) foundNobody();
      await sleeper.sleep(pauseMs);
      pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
    }
    this.#isRunning = false;
  }

  async #askLeader(): Promise<ProbeResult | null> {
    const { leader, transport } = this.#options;
    const address = parseHostPort(leader() ?? "");
    return address === null || leader() === transport.address ? null : transport.ask(address);
  }

  /** @param mayWait the leader may only be slow */
  async #askAll(mayWait: boolean): Promise<void> {
    const { addresses, clock, hasTime, transport } = this.#options;
    let listed: readonly PeerAddress[];
    try {
      listed = await addresses();
      this.#dnsTrouble = null;
    } catch (error) {
      this.#dnsTrouble = messageOf(error);
      this.#isNobodyElse = false;
      return;
    }
    if (mayWait && hasTime() && clock.monotonic() < this.#askedAllAt + listed.length * ALONE_MS) {
      // Nothing is known of pods of another protocol, should the group be released now.
      return this.otherProtocol.begin(clock.monotonic());
    }
    const answers = new Map<string, ProbeResult | null>();
    const ask = async (address: PeerAddress): Promise<unknown> =>
      answers.set(hostPort(address), await transport.ask(address));
    await Promise.all(listed.map(ask));
    this.#askedAllAt = clock.monotonic();
    this.otherProtocol.answered(answers, this.#askedAllAt);
    this.#isNobodyElse = !this.#heard([...answers.values()]);
  }

  /** Whether a member of a group was among them. */
  #heard(answers: readonly (ProbeResult | null)[]): boolean {
    const members = answers.flatMap((answer) =>
      answer?.kind === "peer" && answer.groupId !== null ? [answer.member] : [],
    );
    if (members.length > 0 && !this.#isStopped) this.#options.met(members);
    return members.length > 0;
  }
}
