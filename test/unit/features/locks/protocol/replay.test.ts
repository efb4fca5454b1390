/** What a member reports to a new leader, and in which order. */
import { describe, expect, it } from "vitest";
import { MAX_LOCK_ROWS } from "../../../../../src/base/limits.ts";
import { fencingToken, term } from "../../../../../src/base/types.ts";
import type { LockUpdateRow } from "../../../../../src/features/locks/protocol/message.ts";
import { memberAt } from "../../../../support/cluster.ts";
import { LockFixture, updateOf } from "./support/fixture.ts";

const TOKEN = fencingToken(1_011);

function follower() {
  const fixture = new LockFixture();
  let [now, number] = [0, 0];
  const reply = (row: Partial<LockUpdateRow>): void =>
    void fixture.receive(now, memberAt(1), updateOf(now, row, { baseSeq: number, seq: (number += 1) }));
  const request = (name: string): void =>
    void fixture.step((now += 0.01), { kind: "request", interest: { kind: "lock", name, client: "a" } });
  const release = (name: string): void =>
    void fixture.step((now += 0.01), { kind: "release", name, token: TOKEN, keepMs: 0 });
  return {
    request,
    release,
    acknowledge: (name: string): void => reply({ name }),
    acquire(name: string): void {
      request(name);
      reply({ name, token: TOKEN, holder: "m0" });
    },
    loseLeader(): void {
      fixture.setView({ leader: null });
      fixture.step(now);
    },
    /** The names in the first message to a new leader. */
    elect(): readonly string[] {
      fixture.setView({ leader: memberAt(2), term: term(4) });
      const rows = fixture.step(now).send.flatMap(({ message }) => (message.kind === "lockReport" ? message.rows : []));
      return rows.map(({ name }) => name);
    },
  };
}

describe.each(["a handover", "an election"])("after %s, a member", (change) => {
  it("reports held locks first, and no release that was acknowledged", () => {
    const member = follower();
    for (let at = 0; at < 2 * MAX_LOCK_ROWS; at += 1) {
      member.acquire(`orders/${at}`);
      member.release(`orders/${at}`);
      member.acknowledge(`orders/${at}`);
    }
    member.request("requested");
    member.acknowledge("requested");
    member.acquire("held");
    if (change === "an election") member.loseLeader();
    expect(member.elect()).toEqual(["held", "requested"]);
  });

  it("reports the releases that were not acknowledged", () => {
    const member = follower();
    for (const name of ["early", "late"]) member.acquire(name);
    // Sends and acknowledges everything that is pending about the two locks.
    member.request("other");
    member.acknowledge("other");
    member.release("early");
    if (change === "an election") member.loseLeader();
    member.release("late");
    expect(member.elect()).toEqual(["early", "late", "other"]);
  });
});
