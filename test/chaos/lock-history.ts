/** The history of claims and fenced writes for one lock: the default lock, a named lock or a partition. */
import { Claims } from "./claims.ts";
import { Ledger } from "./ledger.ts";
import { holderName } from "./record.ts";
import type { Report } from "./application-protocol.ts";

/** The reports that concern one lock. */
export type LockReport = Extract<Report, { readonly report: "claim" | "stop" | "write" }>;

export class LockHistory {
  readonly claims = new Claims();
  /** Tokens are ordered per lock, so each lock has its own fenced store. */
  readonly ledger = new Ledger();

  record(pod: string, report: LockReport, receivedMs: number): void {
    const name = holderName(pod, report.client);
    if (report.report !== "write") return this.claims.record(name, report);
    const { token, decidedAtMs, untilMs, late } = report;
    this.ledger.write({ name, token, atMs: receivedMs, decidedAtMs, untilMs, late });
  }
}
