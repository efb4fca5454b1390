/**
 * Members change one step at a time, each on top of a committed one, and a removed member never comes back
 * (dissertation, 4.1).
 */
import { MAX_VOTERS, MEMBER_EVICTION_TIMEOUT_MS } from "../../../src/base/limits.ts";
import type { MemberId } from "../../../src/base/types.ts";
import type { Configuration, Entry } from "../../../src/raft/entry.ts";
import type { CoreView } from "../../../src/raft/view.ts";
import type { Observed, Scene } from "./checks.ts";
import type { Life } from "../node-process.ts";
import type { LogChecks } from "./log-checks.ts";
import { check } from "../violation.ts";

export class MemberChecks {
  readonly #scene: Scene;
  readonly #log: LogChecks;

  constructor(scene: Scene, log: LogChecks) {
    this.#scene = scene;
    this.#log = log;
  }

  stepped(life: Life, { effects, before, view, now }: Observed): void {
    for (const entry of effects.persist?.entries ?? []) {
      const isOwn = view.role === "leader" && entry.term === view.term;
      if (entry.kind !== "config" || !isOwn || before === null) continue;
      this.#appended(life, before.configuration, entry);
      this.#checkRemoval(life, before, entry.configuration, now.monotonicMs);
    }
  }

  #appended(life: Life, before: Configuration, { configuration, term }: Extract<Entry, { kind: "config" }>): void {
    const { position } = life.machine;
    const committed = this.#log.committedConfiguration(life.groupId, term);
    check(
      committed === null || sameVoters(committed, before),
      "change",
      () => `n${position} changes the members before the last change of voters is committed`,
    );
    const [old, next] = [idsOf(before.voters), idsOf(configuration.voters)];
    const changed = old.filter((id) => !next.includes(id)).length + next.filter((id) => !old.includes(id)).length;
    check(changed <= 1, "change", () => `n${position} changes ${changed} voters at once`);
    const everyone = idsOf([...configuration.voters, ...configuration.learners]);
    check(new Set(everyone).size === everyone.length, "change", () => `n${position} takes a member in twice`);
    const known = idsOf([...before.voters, ...before.learners]);
    const back = everyone.find((id) => !known.includes(id) && this.#log.wasMember(life.groupId, id));
    check(back === undefined, "change", () => `n${position} takes a removed incarnation in again`);
    const came = next.find((id) => !old.includes(id));
    check(
      came === undefined || known.includes(came),
      "change",
      () => `n${position} lets somebody vote who has not listened first`,
    );
    const isGrowing = next.length > old.length;
    check(
      !isGrowing || next.length <= MAX_VOTERS,
      "change",
      () => `n${position} makes ${next.length} voters, ${MAX_VOTERS} are enough`,
    );
  }

  /**
   * A voter goes by its own wish, when its disk is lost, or when its leader has not heard it for long. A leader that
   * stops has less patience.
   */
  #checkRemoval({ machine, leaving }: Life, before: CoreView, after: Configuration, nowMs: number): void {
    const { members } = this.#scene;
    const stay = idsOf([...after.voters, ...after.learners]);
    for (const { id, name } of before.configuration.voters) {
      if (stay.includes(id)) continue;
      const incarnation = members.of(id);
      const isLeft = incarnation?.diedAtMs !== null || incarnation.machine.wasToldToGo;
      const heardAt = before.peers.find(({ member }) => member.id === id)?.heardAt ?? before.leaderSeenAt ?? nowMs;
      const isGone = isLeft || leaving || nowMs - heardAt > MEMBER_EVICTION_TIMEOUT_MS;
      check(isGone, "removal", () => `n${machine.position} removes ${name}, which is neither gone nor silent for long`);
    }
  }
}

function idsOf(members: Configuration["voters"]): readonly MemberId[] {
  return members.map(({ id }) => id);
}

function sameVoters(one: Configuration, other: Configuration): boolean {
  return idsOf(one.voters).join(" ") === idsOf(other.voters).join(" ");
}
