/**
 * Checks that a change of voters does not rely on a member that failed before the change became due. A quorum of the
 * new voters, and a promoted member, must have acknowledged a round that is no older than the leader's previous change
 * of voters, or than the notice of the voter that is leaving.
 */
import type { MemberId } from "../../../src/base/types.ts";
import { majoritySize } from "../../../src/core/lease/majority.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import { check } from "./violation.ts";
import type { ObservedStep } from "./checks.ts";

interface Causes {
  changedAtMs: number;
  readonly noticeAtMs: Map<MemberId, number>;
  readonly lostAtMs: Map<MemberId, number>;
}

export class RollCallChecks {
  readonly #causes = new WeakMap<NodeProcess, Causes>();

  onStep(sidecar: NodeProcess, { input, before, view, now }: ObservedStep): void {
    if (view.role !== "leader" || before?.role !== "leader") return;
    const causes: Causes = this.#causes.get(sidecar) ?? {
      changedAtMs: -Infinity,
      noticeAtMs: new Map(),
      lostAtMs: new Map(),
    };
    this.#causes.set(sidecar, causes);
    const { leaseDurationMs } = sidecar.node.options.timing;
    for (const { member, leaving, lastContactAt } of view.peers) {
      const isLost = now.monotonicMs - (lastContactAt ?? view.leaderSeenAt ?? 0) > leaseDurationMs / 2;
      if (isLost) causes.lostAtMs.set(member.id, now.holderMs);
      if (!leaving || causes.noticeAtMs.has(member.id)) continue;
      // The removal of a lost member can be due before its notice arrives.
      const wasLost = now.holderMs - (causes.lostAtMs.get(member.id) ?? -Infinity) < 2 * leaseDurationMs;
      causes.noticeAtMs.set(member.id, wasLost ? -Infinity : now.holderMs);
    }
    const { voters } = view.configuration;
    if (input.kind !== "change" || input.change.kind === "addLearner") return;
    if (voters.length === before.configuration.voters.length) return;
    const { kind, id } = input.change;
    const sinceMs = Math.max(causes.changedAtMs, (kind === "remove" ? causes.noticeAtMs.get(id) : null) ?? -Infinity);
    causes.changedAtMs = now.holderMs;
    // Every quorum of an even number of voters contains a quorum of the rest.
    if (kind === "demote" && voters.length % 2 === 1) return;
    const recent = view.peers.filter(({ ackedRoundSentAt: atMs }) => atMs !== null && atMs >= sinceMs);
    const present = new Set(recent.map(({ member }) => member.id));
    const hasQuorum = 1 + voters.filter((voter) => present.has(voter.id)).length >= majoritySize(voters.length);
    check(
      hasQuorum && (kind !== "promote" || present.has(id)),
      "change",
      () => `n${sidecar.machine.position} relies on a member without a recent acknowledgement to ${kind} a voter`,
    );
  }
}
