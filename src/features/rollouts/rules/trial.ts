/** Judges the application during one tenure, and chooses the pod for the next trial (docs/internals/rollouts.md). */
import type { FencingToken } from "../../../base/types.ts";
import type { PeerView } from "../../../core/raft/view.ts";

/** The time to become healthy, unless `tenure-run` reports another. */
const DEFAULT_TIMEOUT_MS = 60_000;
/** Missing reports prove nothing, but may hide an outage. This is the default progress deadline of a Deployment. */
const SILENCE_TIMEOUT_MS = 600_000;
/**
 * An application that ends without an exit status may have been stopped with its pod. A native sidecar receives its own
 * SIGTERM within this time.
 */
export const STOP_SIGNAL_WAIT_MS = 5_000;
/** Without a client ID, a restart shows only as a pause between requests. One this short goes unnoticed. */
const UNNOTICED_PAUSE_MS = 3_000;
/** The kubelet's backoff doubles, so a pause that exceeds the earlier ones by this factor may be another restart. */
const PAUSE_GROWTH = 1.5;
/** A slow start lengthens every pause and hides that factor, but the backoff still grows by at least twice this. */
const MAX_PAUSE_GROWTH_MS = 5_000;

/** What the reports of `tenure-run` have confirmed in a tenure. */
interface ReportedHealth {
  /** Null unless the latest report was `ready`. */
  readonly readyMs: number | null;
  /** When the latest report ceases to describe the program. */
  readonly knownUntilMs: number;
  readonly startTimeoutMs: number | null;
}

/** What the sidecar knows about the application in a tenure. */
export interface Conduct {
  /** Whether the tenure continues, and is not being drained. */
  readonly isLeading: boolean;
  readonly isPodStopping: boolean;
  /** Whether these requests would get a revision its trial. Sporadic ones do not, so they must not prove it either. */
  readonly wantsLock: boolean;
  /** When the application last showed that it is running as the leader. Null if it has not used the tenure. */
  readonly activeAtMs: number | null;
  readonly hasClientId: boolean;
  /** Null unless the application runs under `tenure-run`. */
  readonly program: {
    /** Null until a report under this token has arrived. */
    readonly health: ReportedHealth | null;
    /** Describes an exit that was a failure. */
    readonly failure: string | null;
  } | null;
  /** Whether the application has failed without an exit status. */
  readonly hasFailed: boolean;
}

/** `crashed` ends the tenure. After `timedOut` or `silent`, the application can still become `healthy`. */
export type Finding =
  | { readonly kind: "healthy" }
  | { readonly kind: "crashed" | "timedOut" | "silent"; readonly reason: string };

export class Trial {
  readonly token: FencingToken;
  readonly #durationMs: number;
  readonly #reported = new Set<Finding["kind"]>();
  #startedAtMs: number | null = null;
  #firstActiveAtMs: number | null = null;
  #lastActiveAtMs: number | null = null;
  #toleratedPauseMs = UNNOTICED_PAUSE_MS;
  #endedAtMs: number | null = null;

  constructor(token: FencingToken, durationMs: number) {
    this.token = token;
    this.#durationMs = durationMs;
  }

  /** Whether the application has requested the lock, and nothing has been found yet. */
  get isOpen(): boolean {
    return this.#startedAtMs !== null && this.#reported.size === 0;
  }

  /** Whether no further finding can follow. */
  isOver(nowMs: number): boolean {
    return nowMs - (this.#endedAtMs ?? Infinity) >= STOP_SIGNAL_WAIT_MS;
  }

  /** Returns each kind of failure once, but health repeatedly, because another pod's verdict can arrive late. */
  update(conduct: Conduct, nowMs: number): Finding | null {
    if (conduct.isPodStopping) return null;
    if (!conduct.isLeading) this.#endedAtMs ??= nowMs;
    const finding = this.#failureOf(conduct, nowMs) ?? (conduct.isLeading ? this.#healthOf(conduct, nowMs) : null);
    if (finding === null || (finding.kind !== "healthy" && this.#reported.has(finding.kind))) return null;
    this.#reported.add(finding.kind);
    return finding;
  }

  #failureOf({ program, hasFailed }: Conduct, nowMs: number): Finding | null {
    if (program !== null && program.failure !== null) return { kind: "crashed", reason: program.failure };
    const reason = "the application failed, exited or stopped responding";
    return hasFailed && this.isOver(nowMs) ? { kind: "crashed", reason } : null;
  }

  #healthOf(conduct: Conduct, nowMs: number): Finding | null {
    const { wantsLock, program } = conduct;
    if (wantsLock) this.#startedAtMs ??= nowMs;
    this.#recordActivity(conduct);
    if (this.#startedAtMs === null) return null;
    const finding =
      program === null
        ? this.#judgeRequests(conduct, this.#startedAtMs, nowMs)
        : this.#judgeReports(program.health, this.#startedAtMs, nowMs);
    return finding?.kind !== "healthy" && this.#reported.has("healthy") ? null : finding;
  }

  #judgeRequests({ activeAtMs, hasClientId, wantsLock }: Conduct, startedAtMs: number, nowMs: number): Finding | null {
    const sinceMs = this.#firstActiveAtMs;
    // The kubelet's first restart is immediate, so two runs of a poller can look like one.
    const requiredMs = hasClientId ? this.#durationMs : 2 * this.#durationMs + UNNOTICED_PAUSE_MS;
    if (sinceMs !== null && activeAtMs !== null && activeAtMs - sinceMs >= requiredMs) return { kind: "healthy" };

    // A connected client may be blocked in its work for the whole application timeout, which then ends its tenure.
    if (hasClientId && wantsLock && activeAtMs !== null) return null;
    if (nowMs - (activeAtMs ?? startedAtMs) < DEFAULT_TIMEOUT_MS) return null;
    const reason = `the application did not use its leadership within ${DEFAULT_TIMEOUT_MS / 1_000} s`;
    return { kind: "timedOut", reason };
  }

  /** A time that no report describes counts neither for the program nor against it. */
  #judgeReports(health: ReportedHealth | null, startedAtMs: number, nowMs: number): Finding | null {
    const readyMs = health?.readyMs ?? null;
    if (readyMs !== null && readyMs >= this.#durationMs) return { kind: "healthy" };
    const knownUntilMs = health?.knownUntilMs ?? startedAtMs;
    const timeoutMs = health?.startTimeoutMs ?? DEFAULT_TIMEOUT_MS;
    if (readyMs === null && Math.min(nowMs, knownUntilMs) - startedAtMs >= timeoutMs)
      return { kind: "timedOut", reason: `the program was not ready within ${timeoutMs / 1_000} s` };
    const silenceMs = Math.max(SILENCE_TIMEOUT_MS, timeoutMs);
    if (nowMs - knownUntilMs < silenceMs) return null;
    return { kind: "silent", reason: `no report of tenure-run arrived for ${silenceMs / 1_000} s` };
  }

  #recordActivity({ activeAtMs, hasClientId }: Conduct): void {
    if (activeAtMs === null) return;
    const pauseMs = activeAtMs - (this.#lastActiveAtMs ?? activeAtMs);
    if (!hasClientId && pauseMs > this.#toleratedPauseMs) {
      this.#toleratedPauseMs = Math.min(PAUSE_GROWTH * pauseMs, pauseMs + MAX_PAUSE_GROWTH_MS);
      this.#firstActiveAtMs = null;
    }
    this.#firstActiveAtMs ??= activeAtMs;
    this.#lastActiveAtMs = activeAtMs;
  }
}

/** A member that is responsive and eligible, and requests leadership. */
export interface Candidate extends Pick<PeerView, "hasClientId" | "member" | "revision"> {
  readonly standing: number;
  readonly isVoter: boolean;
}

/** The pod to which a failed revision yields. A voter is preferred, because the service is down in the meantime. */
export function replacementOf(ranked: readonly Candidate[], ownStanding: number): Candidate | undefined {
  const better = ranked.filter(({ standing }) => standing > ownStanding);
  return better.toSorted((a, b) => b.standing - a.standing || Number(b.isVoter) - Number(a.isVoter))[0];
}
