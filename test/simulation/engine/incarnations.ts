/**
 * A registry of every incarnation, with its machine and disk. The disk of a dead incarnation is retained, because its
 * past acknowledgements still count toward commits.
 */
import type { MemberId } from "../../../src/base/types.ts";
import type { Machine } from "./machine.ts";
import type { Disk } from "./ports/storage-port.ts";

export interface Incarnation {
  readonly machine: Machine;
  readonly disk: Disk;
  /** The true time at which its disk was wiped; null while it can still restart. */
  diedAtMs: number | null;
}

export class IncarnationRegistry {
  readonly #byId = new Map<MemberId, Incarnation>();

  register(machine: Machine, disk: Disk, id: MemberId): void {
    this.#byId.set(id, { machine, disk, diedAtMs: null });
  }

  markDead(id: MemberId, atMs: number): void {
    const incarnation = this.#byId.get(id);
    if (incarnation !== undefined) incarnation.diedAtMs = atMs;
  }

  of(id: MemberId): Incarnation | null {
    return this.#byId.get(id) ?? null;
  }
}
