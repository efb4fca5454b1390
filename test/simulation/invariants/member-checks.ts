/**
 * Checks single-server membership changes (Raft dissertation, 4.1): each change builds on a committed configuration and
 * alters at most one voter, and a removed member never returns. Only a sole voter may retract an uncommitted promotion.
 */
import { MAX_VOTERS, MEMBER_EVICTION_TIMEOUT_MS } from "../../../src/base/limits.ts";
import type { MemberId } from "../../../src/base/types.ts";
import type { Configuration, Entry } from "../../../src/core/raft/entry.ts";
import type { CoreView } from "../../../src/core/raft/view.ts";
import type { ObservedStep, CheckContext } from "./checks.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import type { LogChecks } from "./log-checks.ts";
import { check } from "./violation.ts";

export class MemberChecks {
  readonly #context: CheckContext;
  readonly #log: LogChecks;

  constructor(context: CheckContext, log: LogChecks) {
    this.#context = context;
    this.#log = log;
  }

  onStep(sidecar: NodeProcess, { effects, before, view, now }: ObservedStep): void {
    for (const entry of effects.persist?.entries ?? []) {
      const isOwn = view.role === "leader" && entry.term === view.term;
      if (entry.kind !== "config" || !isOwn || before === null) continue;
      this.#appended(sidecar, before.configuration, entry);
      this.#checkRemoval(sidecar, before, entry.configuration, now.monotonicMs);
      this.#checkSeats(sidecar, before, entry.configuration);
    }
    check(
      view.held === null || !sidecar.node.pod.locksOnly,
      "seats",
      () => `n${sidecar.machine.position} holds the default lock although it is locks-only`,
    );
  }

  /** Only a leaving leader promotes a member that it knows to be locks-only. */
  #checkSeats({ machine, leaving }: NodeProcess, before: CoreView, after: Configuration): void {
    const { counters } = this.#context;
    const [old, next] = [idsOf(before.configuration.voters), idsOf(after.voters)];
    const demoted = idsOf(after.learners).find((id) => old.includes(id));
    if (demoted !== undefined && old.length > MAX_VOTERS) counters.seatSwapped += 1;
    for (const { member } of before.peers.filter(({ locksOnly }) => locksOnly)) {
      if (member.id === demoted) counters.locksOnlyDemoted += 1;
      if (old.includes(member.id) || !next.includes(member.id)) continue;
      counters.locksOnlyPromoted += 1;
      check(leaving, "seats", () => `n${machine.position} promotes ${member.name}, which is locks-only`);
    }
  }

  #appended(
    sidecar: NodeProcess,
    before: Configuration,
    { configuration, term }: Extract<Entry, { kind: "config" }>,
  ): void {
    const { position } = sidecar.machine;
    const committed = this.#log.committedConfiguration(sidecar.groupId, term);
    const isRetraction =
      committed?.voters.length === 1 && before.voters.length === 2 && sameVoters(committed, configuration);
    if (isRetraction) this.#context.counters.promotionRetracted += 1;
    check(
      committed === null || sameVoters(committed, before) || isRetraction,
      "change",
      () => `n${position} changes the members before the last change of voters is committed`,
    );
    const [old, next] = [idsOf(before.voters), idsOf(configuration.voters)];
    const changed = old.filter((id) => !next.includes(id)).length + next.filter((id) => !old.includes(id)).length;
    check(changed <= 1, "change", () => `n${position} changes ${changed} voters in one step`);
    const allMembers = idsOf([...configuration.voters, ...configuration.learners]);
    check(new Set(allMembers).size === allMembers.length, "change", () => `n${position} admits a member twice`);
    const known = idsOf([...before.voters, ...before.learners]);
    const readmitted = allMembers.find((id) => !known.includes(id) && this.#log.wasMember(sidecar.groupId, id));
    check(readmitted === undefined, "change", () => `n${position} readmits a removed incarnation`);
    const promoted = next.find((id) => !old.includes(id));
    check(
      promoted === undefined || known.includes(promoted),
      "change",
      () => `n${position} adds a voter that was not a learner`,
    );
    const isGrowing = next.length > old.length;
    check(
      !isGrowing || next.length <= MAX_VOTERS + 1,
      "change",
      () => `n${position} configures ${next.length} voters; the limit is ${MAX_VOTERS} and one for a swap`,
    );
  }

  /**
   * A voter may be removed only if it was shut down, lost its disk, or exceeded the eviction timeout. A leader that is
   * shutting down may evict sooner.
   */
  #checkRemoval({ machine, leaving }: NodeProcess, before: CoreView, after: Configuration, nowMs: number): void {
    const { members } = this.#context;
    const remaining = idsOf([...after.voters, ...after.learners]);
    for (const { id, name } of before.configuration.voters) {
      if (remaining.includes(id)) continue;
      const incarnation = members.of(id);
      const hasLeft = incarnation?.diedAtMs !== null || incarnation.machine.receivedSigterm;
      const lastContactAt =
        before.peers.find(({ member }) => member.id === id)?.lastContactAt ?? before.leaderSeenAt ?? nowMs;
      const isGone = hasLeft || leaving || nowMs - lastContactAt > MEMBER_EVICTION_TIMEOUT_MS;
      check(isGone, "removal", () => `n${machine.position} removes ${name}, which has neither left nor timed out`);
    }
  }
}

function idsOf(members: Configuration["voters"]): readonly MemberId[] {
  return members.map(({ id }) => id);
}

function sameVoters(one: Configuration, other: Configuration): boolean {
  return idsOf(one.voters).join(" ") === idsOf(other.voters).join(" ");
}
