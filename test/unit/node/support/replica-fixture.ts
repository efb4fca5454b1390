/** One `Life` of m0 without a node around it: what it says and saves is kept in order, and time stands still. */
import { holderMs, type Member, memberId, monotonicMs } from "../../../../src/base/types.ts";
import { PodState } from "../../../../src/node/pod-state.ts";
import { Replica } from "../../../../src/node/replica.ts";
import type { NodeOptions } from "../../../../src/node/options.ts";
import type { Clock } from "../../../../src/ports/clock.ts";
import type { Snapshot, Storage, StoredState } from "../../../../src/ports/storage.ts";
import type { PeerMessage, Transport } from "../../../../src/ports/transport.ts";
import { baseOf, configurationOf, hardStateOf } from "../../../support/entries.ts";
import { MemoryGroupLease } from "../../../simulation/ports/memory-group-lease.ts";
import { FOREVER, TIMING } from "../../../support/timing.ts";

export const GROUP_ID = "b".repeat(32);
export const BENCH_TOKEN_BASE = 7_000_000;

export function lifeOf(position: number): Member {
  return { id: memberId(String(position).padStart(32, "0")), name: `m${position}` };
}

function raise(error: unknown): never {
  throw error;
}

export interface LifeBench {
  readonly life: Replica;
  readonly said: { readonly to: string; readonly message: PeerMessage }[];
  readonly saved: Snapshot[];
  readonly clock: Clock & { nowMs: number };
}

export interface LifeBenchOptions {
  readonly snapshot?: Partial<Snapshot>;
  readonly state?: Partial<Pick<StoredState, "hardState" | "entries">>;
}

/** m0 of three, unless the snapshot says otherwise; not started. */
export function lifeBench({ snapshot = {}, state = {} }: LifeBenchOptions = {}): LifeBench {
  const said: LifeBench["said"] = [];
  const saved: Snapshot[] = [];
  const clock = stillClock();
  const formed = { ...baseOf(configurationOf([0, 1, 2])), lock: [], removed: [], groupId: GROUP_ID };
  const node: NodeOptions = {
    group: "app",
    name: "m0",
    podUid: null,
    timing: TIMING,
    groupLeaseDurationMs: null,
    priority: 0,
    drainTimeoutMs: 0,
    applicationTimeoutMs: 0,
    version: "test",
    clock,
    storage: diskThatNotes(saved),
    transport: mute(said),
    groupLease: new MemoryGroupLease().connect(),
    addresses: () => Promise.resolve([]),
    entropy: { id: () => lifeOf(0).id, seed: () => 1 },
    observer: { observe: () => undefined },
    fatal: raise,
  };
  const life = new Replica({
    node,
    pod: new PodState(clock, 0, 1_000),
    self: lifeOf(0),
    snapshot: { ...formed, tokenBase: BENCH_TOKEN_BASE, ...snapshot },
    state: { hardState: hardStateOf(0), entries: [], ...state },
    groupLeaseEnd: FOREVER,
    promisedUntil: null,
    observe: () => undefined,
    after: () => undefined,
    changed: () => undefined,
    fail: raise,
  });
  return { life, said, saved, clock };
}

function stillClock(): Clock & { nowMs: number } {
  return {
    nowMs: 1_000,
    now() {
      return { monotonicMs: monotonicMs(this.nowMs), holderMs: holderMs(this.nowMs) };
    },
    monotonic() {
      return monotonicMs(this.nowMs);
    },
    toMonotonicNs: (instant) => BigInt(Math.floor(instant)) * 1_000_000n,
    wallSeconds: () => 0,
    wakeAt: () => () => undefined,
  };
}

function diskThatNotes(saved: Snapshot[]): Storage {
  const done = (): Promise<void> => Promise.resolve();
  const nothing: StoredState = { identity: null, snapshot: null, hardState: hardStateOf(0), entries: [] };
  return {
    load: () => Promise.resolve(nothing),
    saveIdentity: done,
    saveSnapshot: (snapshot) => Promise.resolve(void saved.push(snapshot)),
    append: done,
    wipe: done,
    close: done,
  };
}

function mute(said: LifeBench["said"]): Transport {
  const note = (to: string, message: PeerMessage): boolean => said.push({ to, message }) > 0;
  return {
    address: "10.0.0.1:7400",
    start: () => Promise.resolve(),
    ask: () => Promise.resolve(null),
    setLocal: () => undefined,
    setPeers: () => undefined,
    sendTo: note,
    send: ({ name }, message) => note(name, message),
    connectedId: () => null,
    close: () => Promise.resolve(),
  };
}
