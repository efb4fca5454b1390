/** The ways in which authority moves. In each history, an old holder with a valid grant is absent meanwhile. */
import type { LockKind } from "./application.ts";
import { CONDITIONS, type Conditions } from "./conditions.ts";
import type { Script } from "./script.ts";

export interface History {
  /** The pods that join the first leader before the history begins. */
  readonly group: readonly string[];
  readonly lock?: LockKind;
  /** The pods that run the old release. */
  readonly oldPods?: readonly string[];
  /** An operator ends the wait for the group, after the old grant has expired. No pod may be cut off or frozen. */
  readonly isRecovered?: true;
  /** Under the default lease, the protocol takes another path, which a different history plays. */
  readonly needsLongLease?: true;
  /** Under these leases, the protocol's own waits can delay the last successor until the old grant has expired. */
  readonly outwaitsGrant?: readonly Conditions["lease"][];
  play(script: Script): void;
}

const election: History = {
  group: ["b", "c"],
  play(script) {
    script.lose("first");
    script.awaitLeader("b", "c");
  },
};

const handover: History = {
  group: ["b", "c", "holder"],
  play(script) {
    script.lose("holder");
    script.delete("first");
    script.awaitLeader("b", "c");
  },
};

const ticket: History = {
  group: ["b"],
  play(script) {
    script.lose("first");
    script.awaitTicketRecovery();
  },
};

const release: History = {
  group: ["holder"],
  play(script) {
    script.lose("holder");
    script.release("first");
    script.found("b");
  },
};

const witnesses: History = {
  group: ["witness-1"],
  play(script) {
    script.lose("first");
    script.until("the witnesses release the group", () => script.isReleased, 45_000);
    script.found("b");
  },
};

const FIVE = ["b", "c", "d", "e"];

/** Continues a history. */
function extend(history: History, sequel: (script: Script) => void): History {
  return {
    ...history,
    play(script) {
      history.play(script);
      sequel(script);
    },
  };
}

export const HISTORIES: Readonly<Record<string, History>> = {
  election,
  "election-then-handover": extend(election, (script) => {
    const winner = script.successor;
    script.wait(1_000);
    script.delete(winner);
    script.awaitLeader(winner === "b" ? "c" : "b");
  }),

  handover,
  "early-handover": {
    group: ["b", "holder"],
    play(script) {
      script.lose("holder");
      script.evict("first");
      script.awaitLeader("b");
    },
  },
  "handover-then-ticket": extend({ ...handover, outwaitsGrant: CONDITIONS.lease }, (script) => {
    script.wait(1_000);
    script.powerOff(script.successor);
    script.awaitTicketRecovery();
  }),
  "handover-then-release": {
    group: ["b", "holder"],
    play(script) {
      script.lose("holder");
      script.delete("first");
      script.release("b");
      script.found("c");
    },
  },

  "restart-alone": {
    group: ["holder"],
    play(script) {
      script.lose("holder");
      script.restart("first");
    },
  },
  "restart-of-followers": {
    group: ["b", "c"],
    play(script) {
      script.lose("first");
      script.restart("b");
      script.restart("c");
      script.awaitLeader("b", "c");
    },
  },

  "ticket-of-two": ticket,
  "ticket-of-three": {
    group: ["b", "c"],
    outwaitsGrant: CONDITIONS.lease,
    play(script) {
      script.lose("first", "c");
      script.awaitTicketRecovery();
    },
  },
  // The survivor of a quorum loss is stopping, so it releases the group with its ticket (R6).
  "ticket-release": {
    group: ["b"],
    play(script) {
      script.lose("first");
      script.release("b");
      script.found("c");
    },
  },
  "ticket-then-release": extend(ticket, (script) => {
    script.release("b");
    script.found("c");
  }),

  release,
  "release-twice": extend(release, (script) => {
    script.release("b");
    script.found("c");
  }),
  "release-then-ticket": extend(release, (script) => {
    script.join("c");
    script.powerOff("b");
    script.awaitTicketRecovery();
  }),
  "release-then-handover": extend(release, (script) => {
    script.join("c");
    script.delete("b");
    script.awaitLeader("c");
  }),
  "release-then-election": extend(release, (script) => {
    script.join("c", "d");
    script.powerOff("b");
    script.awaitLeader("c", "d");
  }),

  // The leader's application hangs, and its node dies just after the notice (G9). Under the default lease, its deadline
  // passes before the silent holder has been removed, so a release takes the place of the notice.
  notice: {
    group: ["holder"],
    needsLongLease: true,
    outwaitsGrant: CONDITIONS.lease,
    play(script) {
      script.lose("holder");
      script.evict("first", 30_000);
      script.until("the leader gives notice", () => script.hasNotice);
      script.powerOff("first");
      script.found("b");
    },
  },
  "notice-then-release": {
    group: ["holder"],
    needsLongLease: true,
    outwaitsGrant: ["shortened"],
    play(script) {
      script.lose("holder");
      script.evict("first", 30_000);
      script.until("the leader gives notice", () => script.hasNotice);
      script.until("the leader releases the group", () => script.isReleased);
      script.found("b");
    },
  },

  "one-witness": witnesses,
  "two-witnesses": { ...witnesses, group: ["witness-1", "witness-2"], outwaitsGrant: CONDITIONS.lease },

  // The old leader keeps a follower, so that it still receives replies.
  "five-election": {
    group: FIVE,
    play(script) {
      script.lose("first", "e");
      script.awaitLeader("b", "c", "d");
    },
  },
  "five-handover": {
    group: [...FIVE, "holder"],
    play(script) {
      script.lose("holder", "e");
      script.delete("first");
      script.awaitLeader("b", "c", "d");
    },
  },
  // The old leader keeps its quorum, but cannot revoke the tickets of the other two voters.
  "five-ticket": {
    group: FIVE,
    outwaitsGrant: CONDITIONS.lease,
    play(script) {
      script.lose("first", "d", "e");
      script.awaitTicketRecovery();
    },
  },

  "semaphore-election": { ...election, lock: "semaphore" },
  "semaphore-handover": { ...handover, lock: "semaphore" },
  "semaphore-ticket": { ...ticket, lock: "semaphore" },
  "semaphore-release": { ...release, lock: "semaphore" },

  "job-election": { ...election, lock: "job" },
  "job-handover": { ...handover, lock: "job" },
  "job-ticket": { ...ticket, lock: "job" },
  "job-release": { ...release, lock: "job" },

  "recover-from-total-loss": {
    group: ["b", "c"],
    isRecovered: true,
    play(script) {
      script.powerOff("first", "b", "c");
      script.add("d");
      script.recover("d");
      script.awaitLeader("d");
    },
  },
  // The command allows one survivor, which here is the old holder.
  "recover-beside-survivor": {
    group: ["holder"],
    isRecovered: true,
    play(script) {
      script.powerOff("first");
      script.add("b");
      script.recover("b");
    },
  },

  "upgrade-election": { ...election, oldPods: ["first"] },
  "upgrade-handover": { ...handover, oldPods: ["first", "holder"] },
  "upgrade-ticket": { ...ticket, oldPods: ["first"] },
  "upgrade-release": { ...release, oldPods: ["first", "holder", "rolled"] },

  "rollback-election": { ...election, oldPods: ["b", "c"] },
  "rollback-handover": { ...handover, oldPods: ["b", "c"] },
  "rollback-ticket": { ...ticket, oldPods: ["b"] },
  "rollback-release": { ...release, oldPods: ["b"] },
};
