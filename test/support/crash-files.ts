/**
 * An in-memory replacement for src/adapters/storage/files.ts that can simulate power loss.
 *
 * After a power loss, a file retains any prefix of its unsynced writes. The last one may be torn: truncated, or zeroed
 * from a sector boundary. The directory retains any prefix of its unsynced renames or, without a journal, any subset. A
 * failed sync marks its pages clean, as Linux does: readers still see them, but no later sync writes them.
 */
import { syncFailed, unreadable } from "../../src/adapters/storage/failures.ts";
import type { Files, OpenFile } from "../../src/adapters/storage/files.ts";

const SECTOR_BYTES = 512;

/** Picks an integer from 0 to `max`, which determines how much unsynced data reached the disk. */
export type SurvivalPicker = (max: number) => number;

export const NOTHING_SURVIVES: SurvivalPicker = () => 0;
export const EVERYTHING_SURVIVES: SurvivalPicker = (max) => max;

/** Cycles through `picks`. */
export function pickerOf(picks: readonly number[]): SurvivalPicker {
  let at = 0;
  return (max) => (picks[at++ % picks.length] ?? 0) % (max + 1);
}

interface Write {
  readonly position: number;
  readonly bytes: Buffer;
}

interface Node {
  cached: Buffer;
  durable: Buffer;
  unsynced: Write[];
}

type Names = Map<string, Node>;

export type Step = "create" | "write" | "sync" | "rename" | "remove" | "syncDirectory";

/** Decides whether each file operation succeeds, fails or is interrupted by a power loss. */
export type Script = (step: Step, name: string, count: number) => "go" | "fail" | "powerCut";

export class CrashDisk {
  readonly #names: Names = new Map();
  #durableNames: Names = new Map();
  #unsyncedNames: ((names: Names) => void)[] = [];

  /** The files as a process sees them through the page cache. */
  contents(): ReadonlyMap<string, Buffer> {
    return new Map([...this.#names].map(([name, node]) => [name, Buffer.from(node.cached)]));
  }

  /** The length of a file in the page cache, without the copy that `contents` makes. */
  sizeOf(name: string): number {
    return this.#names.get(name)?.cached.length ?? 0;
  }

  /** A disk with these files, all of them synced. */
  static of(contents: ReadonlyMap<string, Buffer>): CrashDisk {
    const disk = new CrashDisk();
    for (const [name, bytes] of contents) {
      disk.#names.set(name, { cached: Buffer.from(bytes), durable: Buffer.from(bytes), unsynced: [] });
    }
    disk.#durableNames = new Map(disk.#names);
    return disk;
  }

  /** Returns a copy of this disk as it would be after a power loss. */
  afterPowerLoss(pick: SurvivalPicker, order: "journal" | "none" = "journal"): CrashDisk {
    const names = new Map(this.#durableNames);
    const changes = this.#unsyncedNames;
    const kept =
      order === "journal" ? changes.slice(0, pick(changes.length)) : changes.filter(() => pick(1_000) % 2 === 1);
    for (const change of kept) change(names);
    return CrashDisk.of(new Map([...names].map(([name, node]) => [name, survivor(node, pick)])));
  }

  /** Opens the directory for one process. `script` injects faults into its operations. */
  open(script: Script = () => "go"): Files {
    let count = 0;
    let dead = false;
    const step = (kind: Step, name: string): void => {
      const outcome = dead ? "powerCut" : script(kind, name, count);
      count += 1;
      dead ||= outcome === "powerCut";
      if (outcome === "go") return;
      const cause = new Error(dead ? "the power is off" : "a fault was injected");
      throw kind === "sync" || kind === "syncDirectory" ? syncFailed(name, cause) : unreadable(kind, name, cause);
    };
    return {
      pathOf: (name) => `/data/${name}`,
      list: async () => [...this.#names.keys()],
      read: async (name) => {
        const node = this.#names.get(name);
        return node === undefined ? null : Buffer.from(node.cached);
      },
      create: async (name) => {
        step("create", name);
        const node: Node = { cached: Buffer.alloc(0), durable: Buffer.alloc(0), unsynced: [] };
        this.#rename((names) => names.set(name, node));
        return this.#openFile(name, node, step, () => dead);
      },
      rename: async (from, to) => {
        step("rename", to);
        this.#rename((names) => {
          const node = names.get(from);
          if (node === undefined) return;
          names.delete(from);
          names.set(to, node);
        });
      },
      remove: async (name) => {
        step("remove", name);
        this.#rename((names) => names.delete(name));
      },
      syncDirectory: async () => {
        step("syncDirectory", "/data");
        this.#durableNames = new Map(this.#names);
        this.#unsyncedNames = [];
      },
    };
  }

  #rename(change: (names: Names) => void): void {
    change(this.#names);
    this.#unsyncedNames.push(change);
  }

  #openFile(name: string, node: Node, step: (kind: Step, name: string) => void, isDead: () => boolean): OpenFile {
    const sync = async (): Promise<void> => {
      try {
        step("sync", name);
      } catch (error) {
        if (!isDead()) node.unsynced = [];
        throw error;
      }
      for (const write of node.unsynced) node.durable = written(node.durable, write);
      node.unsynced = [];
    };
    return {
      write: (bytes) => {
        step("write", name);
        const write = { position: node.cached.length, bytes: Buffer.from(bytes) };
        node.cached = written(node.cached, write);
        node.unsynced.push(write);
      },
      sync,
      dataSync: sync,
      isLinked: () => [...this.#names.values()].includes(node),
      close: async () => undefined,
    };
  }
}

function survivor(node: Node, pick: SurvivalPicker): Buffer {
  const whole = pick(node.unsynced.length);
  let bytes = node.durable;
  for (const write of node.unsynced.slice(0, whole)) bytes = written(bytes, write);
  const torn = node.unsynced[whole];
  return torn === undefined ? bytes : written(bytes, tear(torn, pick));
}

/** Tears a write: either truncates it at any byte, or keeps its length and zeroes it from a sector boundary. */
function tear({ position, bytes }: Write, pick: SurvivalPicker): Write {
  const kept = pick(bytes.length);
  if (pick(1) === 0) return { position, bytes: bytes.subarray(0, kept) };
  const boundary = Math.floor((position + kept) / SECTOR_BYTES) * SECTOR_BYTES;
  const zeroed = Buffer.from(bytes);
  zeroed.fill(0, Math.max(0, boundary - position));
  return { position, bytes: zeroed };
}

function written(bytes: Buffer, write: Write): Buffer {
  if (write.bytes.length === 0) return bytes;
  const result = Buffer.alloc(Math.max(bytes.length, write.position + write.bytes.length));
  bytes.copy(result);
  write.bytes.copy(result, write.position);
  return result;
}
