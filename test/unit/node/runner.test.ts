/** The runner executes the effects of the Raft core under the durability rules of src/core/raft/effect.ts. */
import { describe, expect, it } from "vitest";
import { MAX_INPUT_QUEUE } from "../../../src/base/limits.ts";
import { holderMs, logIndex, type MonotonicMs, monotonicMs, type Now, term } from "../../../src/base/types.ts";
import { CoreRunner, MAX_SLEEP_MS } from "../../../src/node/runner.ts";
import type { Clock } from "../../../src/ports/clock.ts";
import type { Append } from "../../../src/ports/storage.ts";
import { Core } from "../../../src/core/raft/core.ts";
import type { AppendRequest, Message } from "../../../src/core/raft/message.ts";
import type { Effects } from "../../../src/core/raft/effect.ts";
import { memberAt, TOKEN_BASE } from "../../support/cluster.ts";
import { noop } from "../../support/entries.ts";
import { appendReply, appendRequest as anyAppendRequest } from "../../support/messages.ts";
import { FOREVER, WITHOUT_FAST_RECOVERY } from "../../support/timing.ts";

const TIMING = { leaseDurationMs: 1_000, clockDrift: 0.1, heartbeatIntervalMs: 100 };

function appendRequest(inTerm: number, fields: Parameters<typeof anyAppendRequest>[1] = {}): AppendRequest {
  return anyAppendRequest(inTerm, { leaseDurationMs: TIMING.leaseDurationMs, ...fields });
}

class ManualClock implements Clock {
  nowMs = 0;
  readonly wakes: { at: MonotonicMs; callback: () => void; isAwaited: boolean }[] = [];

  now(): Now {
    return { monotonicMs: monotonicMs(this.nowMs), holderMs: holderMs(this.nowMs) };
  }
  monotonic(): MonotonicMs {
    return monotonicMs(this.nowMs);
  }
  toMonotonicNs(instant: MonotonicMs): bigint {
    return BigInt(Math.floor(instant)) * 1_000_000n;
  }
  wallSeconds(): number {
    return 0;
  }
  wakeAt(at: MonotonicMs, callback: () => void, isAwaited = false): () => void {
    const wake = { at, callback, isAwaited };
    this.wakes.push(wake);
    return () => this.cancel(wake);
  }
  cancel(wake: object): void {
    const position = this.wakes.findIndex((each) => each === wake);
    if (position >= 0) this.wakes.splice(position, 1);
  }
}

interface Fixture {
  readonly runner: CoreRunner;
  readonly clock: ManualClock;
  readonly trace: string[];
  readonly sent: Message[];
  readonly failures: unknown[];
  finishSync: (error?: Error) => void;
}

/** One voter of a group, whose disk syncs complete only when the test calls `finishSync`. */
function createFixture(voters = 3, largestPromiseMs = 0): Fixture {
  const clock = new ManualClock();
  const trace: string[] = [];
  const failures: unknown[] = [];
  const sent: Message[] = [];
  const members = Array.from({ length: voters }, (_, position) => memberAt(position));
  const core = new Core({
    self: memberAt(0),
    timing: TIMING,
    priority: 0,
    seed: 1,
    base: { index: logIndex(0), term: term(0), configuration: { voters: members, learners: [] } },
    tokenBase: TOKEN_BASE,
    ticketPolicy: WITHOUT_FAST_RECOVERY,
    lock: [],
    removed: [],
    hardState: { term: term(0), votedFor: null, largestPromiseMs },
    entries: [],
    bootedAt: clock.now(),
    groupLeaseEnd: FOREVER,
  });
  const fixture: Fixture = {
    clock,
    trace,
    sent,
    failures,
    finishSync: () => undefined,
    runner: new CoreRunner({
      maxInputQueue: MAX_INPUT_QUEUE,
      core,
      clock,
      timing: TIMING,
      storage: {
        append: (batch: Append) => {
          trace.push(`sync ${batch.hardState?.term ?? "-"} ${batch.entries.length}`);
          return new Promise<void>((resolve, reject) => {
            fixture.finishSync = (error) => (error === undefined ? resolve() : reject(error));
          });
        },
      },
      saveSnapshot: async () => undefined,
      send: (to, message) => {
        trace.push(`send ${to.name} ${message.kind}`);
        sent.push(message);
      },
      onAcquired: () => trace.push("holds"),
      afterBatch: (batch) => trace.push(`done ${batch.length}`),
      fail: (error) => failures.push(error),
    }),
  };
  return fixture;
}

function voteRequest(from: number, inTerm: number): Parameters<CoreRunner["offer"]>[0] {
  const message = { kind: "voteRequest", term: term(inTerm), lastIndex: logIndex(0), lastTerm: term(0) } as const;
  return { kind: "message", from: memberAt(from), message };
}

async function turn(): Promise<void> {
  await new Promise((resolve) => {
    setImmediate(resolve);
  });
}

/** Runs an election up to the step in which the node becomes the Raft leader. */
async function elect(fixture: Fixture, remainingMs = 0): Promise<void> {
  const { runner, clock, trace } = fixture;
  const from = memberAt(1);
  const granted = { term: term(1), granted: true };
  clock.nowMs = 3_000;
  runner.offer({ kind: "tick" });
  await turn();
  runner.offer({ kind: "message", from, message: { kind: "preVoteReply", ...granted } });
  await turn();
  fixture.finishSync();
  await turn();
  trace.length = 0;
  runner.offer({
    kind: "message",
    from,
    message: { kind: "voteReply", ...granted, remainingMs },
  });
  await turn();
}

async function receive({ runner }: Fixture, message: Message): Promise<void> {
  runner.offer({ kind: "message", from: memberAt(1), message });
  await turn();
}

/** A follower of m1 in term 1, with nothing left to sync. */
async function follower(): Promise<Fixture> {
  const fixture = createFixture(3, 1_000);
  await receive(fixture, appendRequest(1));
  fixture.finishSync();
  await turn();
  fixture.sent.length = 0;
  return fixture;
}

/** Advances the clock and fires the timers that are due. */
async function advance({ clock }: Fixture, durationMs: number): Promise<void> {
  clock.nowMs += durationMs;
  for (const wake of clock.wakes.filter(({ at }) => at <= clock.nowMs)) {
    clock.cancel(wake);
    wake.callback();
  }
  await turn();
}

function entryKindsOf(message: Message): readonly string[] {
  return message.kind === "appendRequest" ? message.entries.map(({ kind }) => kind) : [];
}

describe("CoreRunner", () => {
  it("replicates a leader's entries in parallel with its write, but a membership change only afterwards", async () => {
    const fixture = createFixture(3, 1_000);
    await elect(fixture);
    expect(fixture.trace).toEqual(["send m1 appendRequest", "send m2 appendRequest", "sync - 2", "done 1"]);
    fixture.finishSync();
    await turn();
    fixture.runner.offer({ kind: "message", from: memberAt(1), message: appendReply(1, { matchIndex: 2 }) });
    await turn();
    expect(fixture.trace.slice(-4)).toEqual(["holds", "send m1 appendRequest", "send m2 appendRequest", "done 1"]);
    fixture.runner.offer({ kind: "change", change: { kind: "addLearner", member: memberAt(3) } });
    await turn();
    expect(fixture.trace.slice(-3)).toEqual(["done 1", "sync - 1", "done 1"]);
    fixture.sent.length = 0;
    await advance(fixture, 10);
    expect(fixture.sent.flatMap(entryKindsOf)).not.toContain("config");
    expect(fixture.sent).toHaveLength(3);
    fixture.finishSync();
    await turn();
    expect(fixture.sent.slice(3).map((message) => entryKindsOf(message).at(-1))).toEqual(Array(3).fill("config"));
  });

  it("sends heartbeats but no entries during a sync with two voters", async () => {
    const fixture = createFixture(2, 1_000);
    await elect(fixture);
    expect(fixture.trace).toEqual(["sync - 2", "done 1"]);
    fixture.sent.length = 0;
    for (const stepMs of [10, 90, 10]) await advance(fixture, stepMs);
    fixture.finishSync();
    await turn();
    expect(fixture.sent).toMatchObject([
      { round: 1, entries: [] },
      { round: 2, entries: [] },
      { round: 2, entries: [{ kind: "noop" }, { kind: "claim" }] },
    ]);
  });

  it("acknowledges rounds during a sync, and entries only once they are durable", async () => {
    const fixture = await follower();
    await receive(fixture, appendRequest(1, { round: 2, entries: [noop(1, 1)] }));
    await advance(fixture, 10);
    await receive(fixture, appendRequest(1, { round: 3, entries: [noop(1, 1), noop(2, 1)] }));
    await advance(fixture, 10);
    for (let syncs = 0; syncs < 2; syncs += 1) {
      fixture.finishSync();
      await turn();
    }
    expect(fixture.sent).toMatchObject([
      { round: 2, matchIndex: 0 },
      { round: 3, matchIndex: 0 },
      { round: 3, matchIndex: 1 },
      { round: 3, matchIndex: 2 },
    ]);
  });

  it("sends one reply if the sync is fast, with the latest status", async () => {
    const fixture = await follower();
    await receive(fixture, appendRequest(1, { round: 2, entries: [noop(1, 1)] }));
    await fixture.runner.perform({ kind: "leave" });
    fixture.finishSync();
    await turn();
    await advance(fixture, 10);
    expect(fixture.sent).toMatchObject([{ round: 2, matchIndex: 1, leaving: true }]);
  });

  it("acknowledges a longer lease only once the promise is durable", async () => {
    const fixture = await follower();
    await receive(fixture, appendRequest(1, { round: 2, leaseDurationMs: 4_000 }));
    await advance(fixture, 10);
    expect(fixture.sent).toEqual([]);
    fixture.finishSync();
    await turn();
    expect(fixture.sent).toMatchObject([{ round: 2, accepted: true }]);
  });

  it("acknowledges a stretched round before the longer promise is durable, but not the entry with it", async () => {
    const fixture = await follower();
    const stretched = { leaseDurationMs: 4_000, baseLeaseMs: 1_000 };
    await receive(fixture, { ...appendRequest(1, { round: 2, entries: [noop(1, 1)] }), ...stretched });
    await advance(fixture, 10);
    expect(fixture.sent).toMatchObject([{ round: 2, matchIndex: 0 }]);
  });

  it("falls silent when a sync has taken three lease durations", async () => {
    const fixture = await follower();
    await receive(fixture, appendRequest(1, { round: 2, entries: [noop(1, 1)] }));
    for (let round = 3; round < 10; round += 1) {
      await advance(fixture, 700);
      await receive(fixture, appendRequest(1, { round }));
    }
    expect(fixture.sent.at(-1)).toMatchObject({ round: 6 });
  });

  it("completes the writes in progress before it stops", async () => {
    const fixture = await follower();
    await receive(fixture, appendRequest(1, { round: 2, entries: [noop(1, 1)] }));
    void fixture.runner.stop().then(() => fixture.trace.push("stopped"));
    await turn();
    fixture.finishSync();
    await turn();
    expect(fixture.trace.slice(-2)).toEqual(["send m1 appendReply", "stopped"]);
  });

  it("sends a vote only once it is durable", async () => {
    const fixture = createFixture();
    fixture.runner.offer(voteRequest(1, 1));
    await turn();
    expect(fixture.trace, "the sync has not completed").toEqual(["sync 1 0"]);
    fixture.finishSync();
    await turn();
    expect(fixture.trace).toEqual(["sync 1 0", "send m1 voteReply", "done 1"]);
  });

  it("updates the remaining promise and the origin timestamp at send time", async () => {
    const fixture = createFixture(3, 1_000);
    fixture.runner.offer(voteRequest(1, 1));
    fixture.runner.offer({ kind: "message", from: memberAt(1), message: appendRequest(1, { leaseDurationMs: 1_100 }) });
    await turn();
    fixture.clock.nowMs += 400;
    fixture.finishSync();
    await turn();
    fixture.clock.nowMs += 50;
    fixture.finishSync();
    await turn();
    expect(fixture.sent).toMatchObject([{ remainingMs: 600 }, { origin: { at: fixture.clock.nowMs } }]);
  });

  it("batches the inputs that arrive during a sync, and syncs once for them", async () => {
    const fixture = createFixture();
    fixture.runner.offer(voteRequest(1, 1));
    await turn();
    fixture.runner.offer(voteRequest(2, 2));
    fixture.runner.offer(voteRequest(1, 3));
    fixture.finishSync();
    await turn();
    expect(fixture.trace).toEqual(["sync 1 0", "send m1 voteReply", "done 1", "sync 3 0"]);
    fixture.finishSync();
    await turn();
    expect(fixture.trace.slice(4)).toEqual(["send m2 voteReply", "send m1 voteReply", "done 2"]);
  });

  it("stops without sending anything when the disk fails", async () => {
    const fixture = createFixture();
    fixture.runner.offer(voteRequest(1, 1));
    await turn();
    const error = new Error("EIO");
    fixture.finishSync(error);
    await turn();
    fixture.runner.offer(voteRequest(2, 2));
    await turn();
    expect(fixture.failures).toEqual([error]);
    expect(fixture.trace).toEqual(["sync 1 0"]);
  });

  it("reports the duration of the current sync", async () => {
    const fixture = createFixture();
    fixture.runner.offer(voteRequest(1, 1));
    await turn();
    fixture.clock.nowMs = 700;
    expect(fixture.runner.syncingMs(fixture.clock.monotonic())).toBe(700);
    fixture.finishSync();
    await turn();
    expect(fixture.runner.syncingMs(fixture.clock.monotonic())).toBe(0);
  });

  it("does not count a slow sync of its vote toward the election timeout", async () => {
    const fixture = createFixture(3, 1_000);
    fixture.clock.nowMs = 3_000;
    fixture.runner.offer({ kind: "tick" });
    await receive(fixture, { kind: "preVoteReply", term: term(1), granted: true });
    fixture.clock.nowMs += 900;
    fixture.finishSync();
    await turn();
    for (let passedMs = 0; passedMs < 1_300; passedMs += 100) await advance(fixture, 100);
    expect(fixture.sent.at(-1)?.kind).toBe("voteRequest");
  });

  it("keeps a single timer armed", async () => {
    const fixture = createFixture();
    fixture.runner.start();
    expect(fixture.clock.wakes).toHaveLength(1);
    fixture.runner.offer(voteRequest(1, 1));
    await turn();
    fixture.finishSync();
    await turn();
    expect(fixture.clock.wakes).toHaveLength(1);
  });

  it("wakes every MAX_SLEEP_MS to expose stalls, without stepping the core", async () => {
    // The node has an outstanding promise, and does not campaign before it expires.
    const { runner, clock, trace } = createFixture(3, 1_000);
    const wake = async (): Promise<number> => {
      const [next] = clock.wakes.splice(0);
      clock.nowMs = next?.at ?? Number.NaN;
      next?.callback();
      await turn();
      return clock.nowMs;
    };
    runner.start();
    expect(await wake()).toBe(MAX_SLEEP_MS);
    expect(trace).toEqual([]);
    expect(await wake()).toBeGreaterThan(MAX_SLEEP_MS);
    expect(trace).toContain("done 1");
  });

  it("requests a precise timer once only the wait for the previous lease remains", async () => {
    const fixture = createFixture();
    await elect(fixture, 50);
    fixture.finishSync();
    await turn();
    expect(fixture.clock.wakes).toMatchObject([{ at: 3_050, isAwaited: false }]);
    fixture.runner.offer({ kind: "message", from: memberAt(1), message: appendReply(1, { matchIndex: 2 }) });
    await turn();
    expect(fixture.clock.wakes).toMatchObject([{ at: 3_050, isAwaited: true }]);
  });
});

describe("CoreRunner with an input offered from a callback", () => {
  it("queues the input, so that writes never overlap", async () => {
    const clock = new ManualClock();
    let writing = 0;
    let maxConcurrentWrites = 0;
    // Every second step produces a write.
    let steps = 0;
    const core = {
      step: (): Effects => {
        steps += 1;
        const persist = steps % 2 === 0 ? { entries: [] } : null;
        return { persist, snapshot: null, send: [], apply: [], events: [] };
      },
      wakeAt: () => monotonicMs(1_000_000),
      hardState: { term: term(0), votedFor: null, largestPromiseMs: 0 },
    };
    const runner: CoreRunner = new CoreRunner({
      maxInputQueue: MAX_INPUT_QUEUE,
      core: core as unknown as Core,
      clock,
      timing: TIMING,
      storage: {
        append: async () => {
          writing += 1;
          maxConcurrentWrites = Math.max(maxConcurrentWrites, writing);
          await turn();
          writing -= 1;
        },
      },
      saveSnapshot: async () => undefined,
      send: () => undefined,
      onAcquired: () => undefined,
      afterBatch: () => {
        if (steps < 10) runner.offer({ kind: "tick" });
      },
      fail: (error) => {
        throw error;
      },
    });
    await Promise.all([runner.perform({ kind: "tick" }), runner.perform({ kind: "tick" })]);
    for (let turns = 0; turns < 100; turns += 1) await turn();
    expect(steps).toBe(10);
    expect(maxConcurrentWrites).toBe(1);
  });
});
