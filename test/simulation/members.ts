/**
 * Every incarnation that ever was: where it lived, what its disk had, and when that was emptied. The disk of a dead one
 * is kept, because what it said still counts.
 */
import type { MemberId } from "../../src/base/types.ts";
import type { Machine } from "./machine.ts";
import type { Disk } from "./ports/storage-port.ts";

export interface Incarnation {
  readonly machine: Machine;
  readonly disk: Disk;
  /** When its disk was emptied, in true time; null while it can come back. */
  diedAtMs: number | null;
}

export class Members {
  readonly #byId = new Map<MemberId, Incarnation>();

  born(machine: Machine, disk: Disk, id: MemberId): void {
    this.#byId.set(id, { machine, disk, diedAtMs: null });
  }

  died(id: MemberId, atMs: number): void {
    const incarnation = this.#byId.get(id);
    if (incarnation !== undefined) incarnation.diedAtMs = atMs;
  }

  of(id: MemberId): Incarnation | null {
    return this.#byId.get(id) ?? null;
  }
}
