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
  /** The ID of the client that reports, or null if it is unknown. */
  #sender: string | null = null;
  #latest: (ReportedHealth & { readonly token: FencingToken; readonly atMs: number }) | null = null;

  /** Before 0.11.0, `tenure-run` has an ordinary client ID, and only its reports tell it from a library. */
  is(client: string | null): boolean {
    return client !== null && (client.endsWith(SUPERVISOR_ID_SUFFIX) || client === this.#sender);
  }

  healthUnder(token: FencingToken): ReportedHealth | null {
    return this.#latest?.token === token ? this.#latest : null;
  }

  /** @param owner the client that holds the report's token, or null if that tenure has ended */
  onProgramReport({ token, state, startTimeoutMs }: OwnProgramReport, owner: string | null, nowMs: number): void {
    this.reportedAtMs = nowMs;
    if (owner !== null) this.#sender = owner;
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
   * Records a report that a standby sends too. It has no token, so it identifies a client only if the pod has no other.
   * A library that is taken for `tenure-run` could never pass its trial.
   *
   * @param clients the connected clients of the default lock
   */
  onOtherReport(clients: readonly string[], nowMs: number): void {
    this.reportedAtMs = nowMs;
    const [first] = clients;
    if (first !== undefined) this.#sender = clients.length === 1 ? first : null;
  }
}
