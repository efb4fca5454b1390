/**
 * Checks the invariant behind recovery tickets at every grant of the default lock, so that a violation does not need
 * the additional bad luck of a bootstrap at the wrong moment.
 */
import type { HolderMs } from "../../../src/base/types.ts";
import type { GroupRecord } from "../../../src/ports/group-lease.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import { check, ROUNDING_MS } from "./violation.ts";
import type { CheckContext } from "./checks.ts";

export class TicketChecks {
  readonly #context: CheckContext;
  #record: GroupRecord | null = null;

  constructor(context: CheckContext) {
    this.#context = context;
  }

  onGroupLease(record: GroupRecord | null): void {
    this.#record = record;
  }

  /** The pledge for every usable ticket must outlast the deadline, with the worst clock rates on both sides (R2). */
  onGrant(holder: NodeProcess, end: HolderMs): void {
    const { machines, clocksInBound, driftBound } = this.#context;
    const { groupId, tickets } = this.#record ?? {};
    if (tickets === undefined || groupId !== holder.groupId || !clocksInBound) return;
    const neededMs = (end - holder.machine.holderNow()) / (1 - driftBound);
    for (const { sidecar, position } of machines) {
      const ticket = sidecar?.node.replica?.core.ticket;
      if (sidecar === null || sidecar === holder || ticket === undefined || !tickets.includes(ticket.id)) continue;
      const pledgedMs = (ticket.pledgeEnd - sidecar.clock.monotonic()) / (1 + driftBound);
      check(
        pledgedMs >= neededMs - ROUNDING_MS,
        "pledge",
        () => `n${holder.machine.position} may act for ${neededMs} ms, but n${position} has pledged ${pledgedMs} ms`,
      );
    }
  }
}
