/**
 * Promises and waits, compared with a model of L2 to L7 that sees only what goes in and out of a node. It does not
 * cover a group of one, which makes promises to nobody.
 */
import type { MemberId, Term } from "../../../src/base/types.ts";
import { majoritySize } from "../../../src/lease/majority.ts";
import type { Input } from "../../../src/raft/effect.ts";
import type { Handover, VoteReply } from "../../../src/raft/message.ts";
import { isMemberOf } from "../../../src/raft/entry.ts";
import { type Append, isAppend } from "../appends.ts";
import type { Observed } from "./checks.ts";
import type { Life } from "../node-process.ts";
import { check, ROUNDING_MS } from "../violation.ts";

/** How this node came to lead a term, or tries to. */
interface Campaign {
  readonly term: Term;
  readonly voters: readonly MemberId[];
  /** Of each who has voted for it, on this node's CLOCK_MONOTONIC. */
  readonly promisedUntil: Map<MemberId, number>;
}

interface Model {
  /** On this node's CLOCK_MONOTONIC. */
  deadline: number;
  round: { readonly term: Term; readonly number: number } | null;
  campaign: Campaign | null;
}

export class PromiseChecks {
  readonly #models = new WeakMap<Life, Model>();

  /** L4: what a life before may have promised counts from now on. Who founds a group knows what it has promised. */
  starts(life: Life): void {
    const { largestPromiseMs } = life.machine.disk.hardState;
    const before = largestPromiseMs > 0 ? this.#models.get(life) : undefined;
    const isRestart = !life.node.replicas.isChanging;
    const deadline = before?.deadline ?? life.clock.monotonic() + (isRestart ? largestPromiseMs : 0);
    this.#models.set(life, { deadline, round: null, campaign: null });
  }

  /** A node that was removed, or whose group is over, takes no promise into a group that it bootstraps later. */
  leftGroup(life: Life): void {
    this.#models.delete(life);
  }

  /** Until when it stands by a leader, on its CLOCK_MONOTONIC; null before it is in a group. */
  deadlineOf(life: Life): number | null {
    return this.#models.get(life)?.deadline ?? null;
  }

  stepped(life: Life, observed: Observed): void {
    const model = this.#models.get(life);
    if (model === undefined) return;
    const { position } = life.machine;
    const { input, effects, before, view, now } = observed;
    const self = life.node.self?.id;
    if (self === undefined) return;
    if (view.term !== before?.term) this.#campaigns(model, self, observed);
    else if (input.kind === "message" && input.message.kind === "handover") this.#takesOver(model, self, observed);
    else this.#hearsBallot(model, observed);
    for (const { to, message } of effects.send) {
      if (message.kind === "voteReply") this.#checkReply(position, model, message, now.monotonicMs);
      // The last message to a removed member opens no round; it has the number of the last one.
      if (isAppend(message) && isMemberOf(view.configuration, to.id)) this.#opensRound(model, message, now.monotonicMs);
      if (message.kind === "handover") this.#checkHandover(life, model, message, view.commitIndex, now.monotonicMs);
      if (message.kind === "appendReply" && message.accepted) this.#accepts(model, input, now.monotonicMs);
    }
    if (effects.events.some(({ kind }) => kind === "holding")) this.#checkWait(life, model, observed, "wait", "holds");
    const ownChange = effects.persist?.entries.some(({ kind, term }) => kind === "config" && term === view.term);
    if (ownChange === true && view.role === "leader") {
      this.#checkWait(life, model, observed, "change", "changes the members");
    }
  }

  /**
   * L5. A claim may be appended, and even committed, while its leader waits: it binds nobody. What counts is the moment
   * from which an application may act on it.
   */
  #checkWait(life: Life, { campaign }: Model, { view, now }: Observed, rule: "wait" | "change", act: string): void {
    const who = `n${life.machine.position} ${act} in t${view.term}`;
    check(life.mirror?.termAt(view.commitIndex) === view.term, rule, () => `${who} before it has committed anything`);
    check(campaign !== null && campaign.term === view.term, rule, () => `${who} without a campaign`);
    check(isWaitOver(campaign, now.monotonicMs), rule, () => `${who} at ${now.monotonicMs}; ${promisesOf(campaign)}`);
  }

  /** L5: a new term in which this node is a candidate, or was one for a moment. */
  #campaigns(model: Model, self: MemberId, { view }: Observed): void {
    model.campaign = null;
    if (view.role !== "candidate" && view.role !== "leader") return;
    const voters = view.configuration.voters.map(({ id }) => id);
    model.campaign = { term: view.term, voters, promisedUntil: new Map([[self, model.deadline]]) };
  }

  /** L7: who hands over has waited for both. */
  #takesOver(model: Model, self: MemberId, { view, now }: Observed): void {
    if (view.role !== "leader") return;
    model.campaign = { term: view.term, voters: [self], promisedUntil: new Map([[self, now.monotonicMs]]) };
  }

  /** Also after it has won. */
  #hearsBallot({ campaign }: Model, { input, now }: Observed): void {
    if (campaign === null || input.kind !== "message" || input.message.kind !== "voteReply") return;
    const { term, granted, remainingMs } = input.message;
    if (!granted || term !== campaign.term || campaign.promisedUntil.has(input.from.id)) return;
    campaign.promisedUntil.set(input.from.id, now.monotonicMs + remainingMs);
  }

  /** L5: exactly what was promised. Less would be unsafe, more a needless wait. */
  #checkReply(position: number, model: Model, { remainingMs }: VoteReply, nowMs: number): void {
    const expectedMs = Math.max(0, model.deadline - nowMs);
    check(
      Math.abs(remainingMs - expectedMs) <= ROUNDING_MS,
      "promise",
      () => `n${position} reports ${remainingMs} ms of its promise, it has ${expectedMs} ms left`,
    );
  }

  /** L7: the next leader waits for nobody, and its first claim for no commit. */
  #checkHandover({ machine, mirror }: Life, model: Model, message: Handover, committed: number, nowMs: number): void {
    const { campaign } = model;
    const { term, lastIndex } = message;
    const who = `n${machine.position} hands t${term} over`;
    const waited = campaign?.term === term && isWaitOver(campaign, nowMs);
    check(waited, "handover", () => `${who} at ${nowMs}; ${promisesOf(campaign)}`);
    const all = mirror?.lastIndex === lastIndex && committed === lastIndex;
    check(
      all,
      "handover",
      () => `${who} at ${lastIndex}, its log ends at ${mirror?.lastIndex}, ${committed} committed`,
    );
  }

  /** L3. */
  #opensRound(model: Model, { term, round, leaseDurationMs }: Append, nowMs: number): void {
    if (model.round !== null && model.round.term === term && round <= model.round.number) return;
    model.round = { term, number: round };
    model.deadline = Math.max(model.deadline, nowMs + leaseDurationMs);
  }

  /** L2. */
  #accepts(model: Model, input: Input, nowMs: number): void {
    if (input.kind !== "message" || !isAppend(input.message)) return;
    model.deadline = Math.max(model.deadline, nowMs + input.message.leaseDurationMs);
  }
}

/** L5: nobody of some majority stands by an earlier leader any more. */
function isWaitOver(campaign: Campaign | null, nowMs: number): boolean {
  if (campaign === null) return false;
  const { voters, promisedUntil } = campaign;
  const free = voters.filter((id) => (promisedUntil.get(id) ?? Infinity) <= nowMs + ROUNDING_MS);
  return free.length >= majoritySize(voters.length);
}

function promisesOf(campaign: Campaign | null): string {
  const known = [...(campaign?.promisedUntil.values() ?? [])].join(", ");
  return `its ${campaign?.voters.length} voters have promised until ${known}`;
}
