/**
 * Checks that a process sends nothing before it has read its disk, after its disk has failed, or under an identity
 * whose disk is gone, unless it has closed its group.
 */
import type { PeerMessage } from "../../../src/ports/transport.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import { check } from "./violation.ts";

export class DiskChecks {
  onSend({ machine, storage, transport, isOffDisk }: NodeProcess, { kind }: PeerMessage): void {
    check(!storage.failed, "stopped disk", () => `n${machine.position} sends a ${kind} after its disk has failed`);
    check(storage.loaded, "disk identity", () => `n${machine.position} sends a ${kind} without having read its disk`);
    const { identity } = machine.disk;
    check(
      isOffDisk || (identity !== null && identity.id === transport.local?.self.id),
      "disk identity",
      () => `n${machine.position} sends a ${kind} under an identity that is not on its disk`,
    );
  }
}
