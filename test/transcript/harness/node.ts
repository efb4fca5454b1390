/** One member of a transcript, which a script can also pause and inspect. */
import { assert, present } from "../../../src/base/assert.ts";
import type { Input } from "../../../src/core/raft/effect.ts";
import type { TicketPlan } from "../../../src/core/raft/ticket-state.ts";
import { CoreDriver } from "../../support/core-driver.ts";
import { voteRequest } from "../../support/messages.ts";
import { memberNamed } from "./args.ts";

export class Node extends CoreDriver {
  paused = false;
  /** The inputs that arrived during a pause, oldest first. */
  waiting: Input[] = [];

  override crash(): void {
    super.crash();
    this.paused = false;
    this.waiting = [];
  }

  ticketPlan(nowMs: number): TicketPlan {
    return present(this.core.ticketPlan(this.at(nowMs)), "only a leader with a lease has a plan");
  }

  /** Returns the remaining promise that this node would report to a candidate. */
  promisedMs(nowMs: number): number {
    const request: Input = { kind: "message", from: memberNamed("m99"), message: voteRequest(0) };
    const reply = present(this.replay().step(request, this.at(nowMs)).send[0]?.message, "a vote request gets a reply");
    assert(reply.kind === "voteReply", "the reply to a vote request is a vote reply");
    return reply.remainingMs;
  }
}
