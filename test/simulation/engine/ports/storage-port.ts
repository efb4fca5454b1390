/**
 * A simulated disk, and the storage port through which one sidecar process uses it.
 *
 * A write is durable once its promise resolves. A write that is in flight during a crash is kept or lost atomically,
 * and the writes that the process has queued behind it are lost.
 * After its first failure, the storage rejects all writes but a wipe.
 * Torn records and checksums are tested with src/adapters/storage.
 */
import { assert } from "../../../../src/base/assert.ts";
import { TenureError } from "../../../../src/base/errors.ts";
import { type LogIndex, logIndex, type Term, term } from "../../../../src/base/types.ts";
import type { StoredRelease } from "../../../../src/ports/group-lease.ts";
import type { Append, HardState, Identity, Snapshot, Storage, StoredState } from "../../../../src/ports/storage.ts";
import type { Entry } from "../../../../src/core/raft/entry.ts";
import type { NodeProcess } from "../node-process.ts";
import type { Environment } from "../environment.ts";
import { check } from "../../invariants/violation.ts";

const NO_STATE: HardState = { term: term(0), votedFor: null, largestPromiseMs: 0 };

/**
 * src/adapters/storage replaces its file to save an identity or a snapshot, and syncs both the file and the directory.
 */
const REWRITE_SYNCS = 2;

/** The durable state, which is all that survives a restart. */
export class Disk {
  identity: Identity | null = null;
  release: StoredRelease | undefined;
  snapshot: Snapshot | null = null;
  hardState: HardState = NO_STATE;
  /** Contiguous, from the snapshot's index + 1 on. */
  entries: Entry[] = [];
  /** Whether the disk is corrupt, so that loading it fails until it is repaired. */
  damaged = false;
  /** Applies the write in flight, which a crash may keep or lose. */
  inFlight: (() => void) | null = null;

  get baseIndex(): number {
    return this.snapshot?.index ?? 0;
  }

  get lastIndex(): LogIndex {
    return logIndex(this.baseIndex + this.entries.length);
  }

  /** Returns null for an index that is beyond the log or compacted. */
  termAt(index: LogIndex): Term | null {
    if (index === this.baseIndex) return this.snapshot?.term ?? null;
    return this.entries[index - this.baseIndex - 1]?.term ?? null;
  }

  append({ hardState, truncateAfter, entries }: Append): void {
    if (hardState !== undefined) this.hardState = hardState;
    if (truncateAfter !== undefined) {
      assert(truncateAfter >= this.baseIndex && truncateAfter <= this.lastIndex, "a truncation must be within the log");
      this.entries.length = truncateAfter - this.baseIndex;
    }
    for (const entry of entries) {
      assert(entry.index === this.lastIndex + 1, "the log on disk must have no gaps");
      this.entries.push(entry);
    }
  }

  replaceSnapshot(snapshot: Snapshot): void {
    const covers = this.termAt(snapshot.index) === snapshot.term;
    this.entries = covers ? this.entries.slice(snapshot.index - this.baseIndex) : [];
    this.snapshot = snapshot;
    this.release = undefined;
  }
}

type WriteOutcome = "kept" | "full" | "syncFails";

export class SimulatedStorage implements Storage {
  readonly #sidecar: NodeProcess;
  #disk: Disk;
  readonly #env: Environment;
  #loaded = false;
  #busy = false;
  #closed = false;
  #isWiped = false;
  #failure: TenureError | null = null;

  constructor(sidecar: NodeProcess, disk: Disk, env: Environment) {
    this.#sidecar = sidecar;
    this.#disk = disk;
    this.#env = env;
  }

  get failed(): boolean {
    return this.#failure !== null;
  }

  get loaded(): boolean {
    return this.#loaded;
  }

  async load(): Promise<StoredState> {
    check(!this.#loaded, "storage", () => `n${this.#sidecar.machine.position} loads twice`);
    await this.#diskDelay();
    const { damaged, identity, release, snapshot, hardState, entries } = this.#disk;
    if (damaged) {
      this.#env.counters.unreadable += 1;
      this.#failure = new TenureError("storage_corrupt", "simulated disk corruption");
      throw this.#failure;
    }
    this.#loaded = true;
    const record = this.#env.groupLease.object?.record;
    if (record?.isReleased === false && record.groupId === release?.groupId) this.#env.counters.unfinishedRelease += 1;
    return { identity, ...(release !== undefined && { release }), snapshot, hardState, entries: [...entries] };
  }

  saveIdentity(identity: Identity, release?: StoredRelease): Promise<void> {
    return this.#write(() => {
      if (this.#disk.identity !== null) this.#disk = this.#sidecar.machine.wipe();
      this.#disk.identity = identity;
      this.#disk.release = release;
      this.#env.members.register(this.#sidecar.machine, this.#disk, identity.id);
    }, REWRITE_SYNCS);
  }

  saveSnapshot(snapshot: Snapshot): Promise<void> {
    return this.#write(() => {
      this.#disk.replaceSnapshot(snapshot);
      this.#env.checks.onSnapshot(this.#sidecar, snapshot);
    }, REWRITE_SYNCS);
  }

  append(batch: Append): Promise<void> {
    return this.#write(() => {
      this.#disk.append(batch);
      this.#env.checks.onPersist(this.#sidecar);
    });
  }

  wipe(): Promise<void> {
    check(!this.#isWiped, "storage", () => `n${this.#sidecar.machine.position} wipes its disk twice`);
    this.#isWiped = true;
    this.#failure = null;
    return this.#write(() => {
      this.#disk = this.#sidecar.machine.wipe();
    });
  }

  close(): Promise<void> {
    this.#closed = true;
    return Promise.resolve();
  }

  async #write(apply: () => void, syncs = 1): Promise<void> {
    const { machine } = this.#sidecar;
    check(this.#loaded, "disk identity", () => `n${machine.position} writes to a disk that it has not read`);
    check(!this.#closed, "storage", () => `n${machine.position} writes to a storage that it has closed`);
    check(!this.#busy, "storage", () => `n${machine.position} overlaps two calls to its storage`);
    if (this.#failure !== null) throw this.#failure;
    if (this.#sidecar.ended || machine.maybeCrash("crashBeforePersist")) return never();
    this.#busy = true;
    const outcome = this.#drawOutcome();
    if (outcome !== "full") this.#disk.inFlight = apply;
    await this.#diskDelay(syncs);
    this.#disk.inFlight = null;
    this.#busy = false;
    if (outcome === "kept") apply();
    else this.#fail(outcome, apply);
    if (machine.maybeCrash("crashBeforeSend")) return never();
  }

  #drawOutcome(): WriteOutcome {
    const { prng, swarm, isFaultPhase } = this.#env;
    if (!isFaultPhase || !prng.happens(swarm.diskFault)) return "kept";
    return prng.pick(["full", "syncFails"] as const);
  }

  #fail(outcome: "full" | "syncFails", apply: () => void): never {
    const { prng, counters } = this.#env;
    counters[outcome] += 1;
    // After a failed sync, the write may or may not be on the disk.
    if (outcome === "syncFails" && prng.happens(0.5)) apply();
    this.#failure =
      outcome === "full"
        ? new TenureError("storage_unreadable", "no space left on device")
        : new TenureError("storage_sync_failed", "sync failed");
    throw this.#failure;
  }

  /** Waits for one disk operation. It resolves late if the process is paused, and never if the process has exited. */
  #diskDelay(syncs = 1): Promise<void> {
    const { scheduler, prng, swarm, isFaultPhase, counters } = this.#env;
    const { machine } = this.#sidecar;
    const syncMs = machine.syncMs?.() ?? prng.exponential(isFaultPhase ? swarm.diskMs : Math.min(swarm.diskMs, 1));
    if (syncMs > 0.2 * swarm.unitMs) counters.slowDisk += 1;
    machine.diskBusyUntilMs = scheduler.nowMs + syncs * syncMs;
    return new Promise((resolve) => {
      scheduler.after(syncs * syncMs, () => machine.whenAwake(this.#sidecar, resolve));
    });
  }
}

function never(): Promise<never> {
  return new Promise(() => undefined);
}
