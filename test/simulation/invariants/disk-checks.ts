/**
 * A process says nothing when its disk has failed or was never read. An incarnation says nothing when its disk is gone.
 */
import type { PeerMessage } from "../../../src/ports/transport.ts";
import type { Life } from "../node-process.ts";
import { check } from "../violation.ts";

export class DiskChecks {
  sends({ machine, storage, transport }: Life, { kind }: PeerMessage): void {
    check(!storage.failed, "stopped disk", () => `n${machine.position} sends a ${kind} after its disk has failed`);
    check(storage.loaded, "amnesiac", () => `n${machine.position} sends a ${kind} without having read its disk`);
    const { identity } = machine.disk;
    check(
      identity !== null && identity.id === transport.local?.self.id,
      "amnesiac",
      () => `n${machine.position} sends a ${kind} as somebody whom its disk does not know`,
    );
  }
}
