/**
 * What this sidecar knows about the `tenure-run` in its own pod: which client it is, and what its reports have
 * confirmed. Its renewals reveal nothing about the program, so a trial relies on these reports alone.
 */
import type { FencingToken } from "../../base/types.ts";
import type { OwnProgramReport } from "./api.ts";

/** `tenure-run` repeats its reports at this interval, so one report describes the program for no longer than that. */
export const REPORT_INTERVAL_MS = 2_000;
/** Ends the client ID with which `tenure-run` requests the default lock, in case none of its reports arrives. */
export const SUPERVISOR_ID_SUFFIX = ".tenure-run";

/** The reports under one token. */
export interface ReportedHealth {
  /** The time that consecutive `ready` reports have covered, or null if the latest report had another state. */
  readonly readyMs: number | null;
  /** When the latest report ceases to describe the program. */
  readonly knownUntilMs: number;
  /** The time that the program has to become ready, or null if the latest report set none. */
  readonly startTimeoutMs: number | null;
}

export class Supervisor {
  /** The arrival of the latest report of any kind. */
  reportedAtMs = -Infinity;
  /** The client that reports. Its ID is null if it has reported only while it waited for the lock. */
  #sender: { readonly client: string | null } | null = null;
  #latest: (ReportedHealth & { readonly token: FencingToken; readonly atMs: number }) | null = null;

  /** Before 0.11.0, `tenure-run` has an ordinary client ID, and only its reports tell it from a library. */
  is(client: string | null): boolean {
    if (client === null) return false;
    return (
      client.endsWith(SUPERVISOR_ID_SUFFIX) || (this.#sender !== null && (this.#sender.client ?? client) === client)
    );
  }

  healthUnder(token: FencingToken): ReportedHealth | null {
    return this.#latest?.token === token ? this.#latest : null;
  }

  /** @param owner the client that holds the report's token, or null if that tenure has ended */
  onProgramReport({ token, state, startTimeoutMs }: OwnProgramReport, owner: string | null, nowMs: number): void {
    this.reportedAtMs = nowMs;
    // The next client may be the service that follows a task in an init container.
    if (owner !== null) this.#sender = { client: owner };
    const latest = this.#latest;
    if (latest !== null && token < latest.token) return;
    const isRepeated = latest?.token === token && latest.readyMs !== null;
    const coveredMs = isRepeated ? latest.readyMs + Math.min(nowMs, latest.knownUntilMs) - latest.atMs : 0;
    this.#latest = {
      token,
      atMs: nowMs,
      readyMs: state === "ready" ? coveredMs : null,
      knownUntilMs: nowMs + REPORT_INTERVAL_MS,
      startTimeoutMs: startTimeoutMs ?? null,
    };
  }

  /**
   * Records a report that a standby sends too, and that therefore does not identify its client.
   *
   * @param idleMsOf returns the time since a client's last request for the lock
   */
  onOtherReport(idleMsOf: (client: string) => number, nowMs: number): void {
    this.reportedAtMs = nowMs;
    const client = this.#sender?.client ?? null;
    if (client === null || idleMsOf(client) > REPORT_INTERVAL_MS) this.#sender = { client: null };
  }
}
