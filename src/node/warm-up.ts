/**
 * Code runs slowly the first time, and a takeover runs while somebody waits for it. So each sidecar plays a few of them
 * as it starts, among three members in memory. They know no disk, no network and no clock: nothing else happens.
 */
import { setImmediate as turn } from "node:timers/promises";
import { holderMs, logIndex, type Member, memberId, monotonicMs, type Now, term } from "../base/types.ts";
import type { LeaseTiming } from "../lease/timing.ts";
import { isLockMessage, type LockMessage } from "../lock-protocol/message.ts";
import type { Clock } from "../ports/clock.ts";
import type { Snapshot } from "../ports/storage.ts";
import type { Message } from "../raft/message.ts";
import { Replica } from "./replica.ts";
import { PodState } from "./pod-state.ts";

/** From about then on, a takeover takes as long as any later one. */
const TAKEOVERS = 12;
const MAX_TICKS = 100;

const nothing = (): void => undefined;

/**
 * Returns how often a member took over from another one.
 *
 * @param carry what becomes of a message on its way
 */
export async function warmUp(timing: LeaseTiming, carry: (message: Message) => Message): Promise<number> {
  let now: Now = { monotonicMs: monotonicMs(0), holderMs: holderMs(0) };
  const clock: Clock = {
    now: () => now,
    monotonic: () => now.monotonicMs,
    toMonotonicNs: () => 0n,
    wallSeconds: () => 0,
    wakeAt: () => nothing,
  };
  const voters = ["a", "b", "c"].map((name): Member => ({ name, id: memberId(name.repeat(32)) }));
  const snapshot: Snapshot = {
    groupId: "",
    tokenBase: 0,
    index: logIndex(0),
    term: term(0),
    configuration: { voters, learners: [] },
    lock: [],
    removed: [],
  };
  const hardState = { term: term(0), votedFor: null, largestPromiseMs: 0 };
  const storage = { append: async () => undefined, saveSnapshot: async () => undefined };
  const lives = voters.map((self, seed) => {
    const send = (to: Member, message: Message | LockMessage): boolean => {
      const receiver = lives[voters.indexOf(to)];
      // Nobody asks for a named lock here.
      if (receiver === undefined || isLockMessage(message)) return false;
      return receiver.offer({ kind: "message", from: self, message: carry(message) });
    };
    const transport = { address: "", send, sendTo: () => false };
    const entropy = { id: () => self.id, seed: () => seed };
    const settings = { timing, priority: 0, drainTimeoutMs: 0, applicationTimeoutMs: 0, groupLeaseDurationMs: null };
    return new Replica({
      node: { ...settings, clock, storage, transport, entropy },
      pod: new PodState(clock, 0, timing.leaseDurationMs),
      self,
      snapshot,
      state: { hardState, entries: [] },
      promisedUntil: null,
      groupLeaseEnd: holderMs(Number.MAX_SAFE_INTEGER),
      observe: nothing,
      after: nothing,
      changed: nothing,
      fail: nothing,
    });
  });
  const holder = (): Replica | undefined => lives.find(({ lock }) => lock.status(now).isLeader);
  // The first leader is elected when time has passed; the others follow at once.
  for (let tick = 0; tick < MAX_TICKS && holder() === undefined; tick += 1) {
    const ms = Math.max(now.monotonicMs, Math.min(...lives.map(({ core }) => core.wakeAt(now))));
    now = { monotonicMs: monotonicMs(ms), holderMs: holderMs(ms) };
    for (const life of lives) life.offer({ kind: "tick" });
    await turn();
  }
  let takeovers = 0;
  while (takeovers < TAKEOVERS) {
    const before = holder();
    await before?.lock.resign(null, null);
    await turn();
    if (before === undefined || holder() === before) break;
    takeovers += 1;
  }
  await Promise.all(lives.map((life) => life.stop()));
  return takeovers;
}
