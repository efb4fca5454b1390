/**
 * Verified rollouts as a trigger of handovers (docs/internals/rollouts.md). The holder judges its own application,
 * starts the trial of an untried revision, and yields if its own revision has failed.
 */
import { MAX_TRIALS } from "../../base/limits.ts";
import type { FencingToken, Now } from "../../base/types.ts";
import type { ChangeCause } from "../../ports/application.ts";
import { describeProgram, hasCompleted, hasFailed } from "../../ports/program.ts";
import type { Core } from "../../raft/core.ts";
import type { Input } from "../../raft/effect.ts";
import type { CoreView } from "../../raft/view.ts";
import type { Intent } from "../../succession/causes.ts";
import {
  type Candidate,
  type Conduct,
  type Finding,
  replacementOf,
  STOP_SIGNAL_WAIT_MS,
  Trial,
} from "../../succession/trial.ts";
import { findRecord, type RevisionRecord } from "../../succession/verdicts.ts";
import type { NodeOptions } from "../options.ts";
import type { PodState } from "../pod-state.ts";
import type { VerdictExchange } from "../rollout/exchange.ts";
import type { DefaultLock } from "./default-lock.ts";

const DEFAULT_TRIAL_DURATION_MS = 10_000;
/** The pause after a trial, in which its verdict reaches the next leader. */
const PAUSE_MS = 2 * STOP_SIGNAL_WAIT_MS;

export interface TrialsOptions {
  readonly node: Pick<NodeOptions, "drainTimeoutMs" | "timing" | "trialDurationMs">;
  readonly name: string;
  readonly pod: PodState;
  readonly core: Core;
  readonly lock: DefaultLock;
  readonly exchange: VerdictExchange;
  /** Why the current tenure began, in whichever pod. */
  readonly cause: () => ChangeCause | null;
  readonly offer: (input: Input) => boolean;
}

interface Tenure {
  readonly trial: Trial;
  readonly sinceMs: number;
  /** An operator has made this pod the leader, which gives a failed revision another trial. */
  readonly isRetry: boolean;
  /** Kept here, because the pod remembers only how its latest tenure ended. */
  ending: Conduct["ending"];
}

export class Trials {
  readonly #options: TrialsOptions;
  /** This pod's current tenure comes first. The others have just ended, and may still get a finding. */
  #tenures: readonly Tenure[] = [];
  #token: FencingToken | null = null;
  #isOnTrial = false;
  #candidates: readonly Candidate[] = [];
  #intent: Intent | null = null;
  /** The revision that `#intent` would try, until that trial has been counted. */
  #uncounted: string | null = null;
  #offered = "";
  #nextSampleAtMs = -Infinity;
  #nextAttemptAtMs = -Infinity;
  /** Begins with the first tick, because a trial may have ended just before it. */
  #trialSeenAtMs: number | null = null;

  constructor(options: TrialsOptions) {
    this.#options = options;
  }

  /** The handover that is due, if any. */
  get intent(): Intent | null {
    return this.#intent;
  }

  /** Whether a working leader may hand over to this pod on its own initiative. */
  permits(target: string | null): boolean {
    const standing = this.#candidates.find(({ member }) => member.name === target)?.standing ?? 0;
    return !this.#isOnTrial && standing >= this.#standingOf(this.#options.pod.revisions.revision);
  }

  tick(now: Now): void {
    const { node, name, pod, core, lock, exchange, cause } = this.#options;
    const { revisions } = pod;
    this.#trialSeenAtMs ??= now.monotonicMs;
    if (revisions.records.length === 0) return;
    const { token } = lock.status(now);
    // A trial can end before any list of verdicts has been exchanged, but its cause comes with the first heartbeat.
    const isTrial = cause() === "trial" || (revisions.view?.trial ?? null) !== null;
    if (token === null && isTrial) this.#trialSeenAtMs = now.monotonicMs;
    if (token === this.#token && now.monotonicMs < this.#nextSampleAtMs) return;
    // A sample visits every member, and each member replies only once per heartbeat.
    this.#nextSampleAtMs = now.monotonicMs + node.timing.heartbeatIntervalMs / 2;
    this.#token = token;
    if (pod.activity.wantsLock(now.monotonicMs)) revisions.noteDemand();
    this.#judge(token, now);
    const view = core.view(now);
    const { revision } = revisions;
    exchange.update(view, this.#isOnTrial && revision !== null ? { revision, pod: name } : null, now);
    this.#offerStandings();
    // A drain keeps its target.
    if (lock.draining) return;
    this.#candidates = this.#candidatesOf(view, now);
    this.#intent = token === null || this.#isOnTrial ? null : this.#nextIntent(token, now.monotonicMs);
  }

  /** Counts the trial once it has interrupted the application. */
  onDraining(nowMs: number): void {
    this.#trialSeenAtMs = nowMs;
    const { revisions } = this.#options.pod;
    const record = findRecord(revisions.records, this.#uncounted);
    this.#uncounted = null;
    if (record !== undefined) revisions.merge([{ ...record, trials: record.trials + 1 }]);
  }

  /** An attempt that has failed is not repeated at once. */
  onSettled(hasFailedAttempt: boolean, nowMs: number): void {
    this.#intent = null;
    if (hasFailedAttempt) this.#nextAttemptAtMs = nowMs + this.#options.node.timing.leaseDurationMs;
  }

  #judge(token: FencingToken | null, now: Now): void {
    const { node, pod, lock, cause } = this.#options;
    const nowMs = now.monotonicMs;
    if (!pod.revisions.isVerified) return;
    if (token !== null && token !== this.#tenures[0]?.trial.token) {
      const trial = new Trial(token, node.trialDurationMs ?? DEFAULT_TRIAL_DURATION_MS);
      this.#tenures = [{ trial, sinceMs: nowMs, isRetry: cause() === "transfer", ending: null }, ...this.#tenures];
    }
    for (const tenure of this.#tenures) {
      if (lock.wasResigned(tenure.trial.token)) tenure.ending ??= "resigned";
      else if (pod.failure?.token === tenure.trial.token) tenure.ending ??= "crashed";
      const finding = tenure.trial.update(this.#conductIn(tenure, now), nowMs);
      if (finding !== null) this.#record(finding, tenure);
    }
    this.#tenures = this.#tenures.filter(({ trial }) => trial.token === token || !trial.isOver(nowMs));
    const [current, verdict] = [this.#tenures[0], pod.revisions.own?.verdict];
    const isUndecided = verdict === "untried" || (verdict === "failed" && current?.isRetry === true);
    this.#isOnTrial = isUndecided && current?.trial.token === token && current.trial.isOpen;
  }

  #conductIn({ trial: { token }, sinceMs, ending }: Tenure, now: Now): Conduct {
    const { pod, lock } = this.#options;
    const { activity, programs } = pod;
    const nowMs = now.monotonicMs;
    const status = lock.status(now);
    const run = programs.runOf(token);
    const hasExitStatus = (run?.exit ?? null) !== null;
    const isCrash =
      run !== null && hasExitStatus && (hasFailed(run) || (hasCompleted(run) && programs.hasCompletedRepeatedly));
    const anonymousIdleMs =
      activity.sessions.hasSeenClient || !activity.hasSeenRequest ? Infinity : activity.idleMs(nowMs);
    const idleMs = status.client === null ? anonymousIdleMs : activity.sessions.idleMs(status.client, nowMs);
    return {
      isLeading: status.token === token,
      isPodStopping: pod.stopping,
      wantsLock: activity.wantsLock(nowMs) || activity.isPollingWithoutTimeout,
      requestedAtMs: nowMs - activity.idleMs(nowMs),
      activeAtMs: nowMs - idleMs >= sinceMs ? nowMs - idleMs : null,
      hasClientId: status.client !== null,
      program: run && {
        readySinceMs: run.state === "ready" ? nowMs - run.forMs : null,
        timeoutMs: programs.startTimeoutMs,
        failure: isCrash ? `the program ${describeProgram(run)}` : null,
      },
      ending: hasExitStatus ? null : ending,
    };
  }

  #record(finding: Finding, { trial: { token }, isRetry }: Tenure): void {
    const { revisions } = this.#options.pod;
    const { own } = revisions;
    if (own === undefined) return;
    if (finding.kind === "healthy") {
      if (own.verdict !== "proven") revisions.judge(own, { verdict: "proven", reason: null, token });
    } else if (own.verdict !== "proven") {
      if (own.verdict === "untried" || isRetry)
        revisions.judge(own, { verdict: "failed", reason: finding.reason, token });
    } else if (finding.kind === "crashed" && revisions.protectedBy(own).some((other) => other.token < own.token)) {
      // An old pod usually takes over, and leads until the rollout removes it. A second crash would come too late.
      revisions.judge(own, { verdict: "failed", reason: `${finding.reason} after a successful trial`, token });
    }
  }

  #offerStandings(): void {
    const { pod, offer } = this.#options;
    const { standings, isVerified } = pod.revisions;
    const text = JSON.stringify([...standings]);
    if (text !== this.#offered && offer({ kind: "setStandings", standings, prefersOwnRevision: isVerified }))
      this.#offered = text;
  }

  /** The best successor comes first. */
  #candidatesOf({ peers, configuration }: CoreView, now: Now): readonly Candidate[] {
    const { core, pod } = this.#options;
    const { standings } = pod.revisions;
    if (standings.size === 0) return [];
    const ready = peers.filter((peer) => peer.eligible && peer.wantsLock && !peer.isSilent);
    const ranked = core.ranking(now).flatMap(({ id }) => ready.filter(({ member }) => member.id === id));
    return ranked.map(({ member, revision, hasClientId }) => {
      const isVoter = configuration.voters.some(({ id }) => id === member.id);
      return { member, revision, hasClientId, isVoter, standing: standings.get(revision ?? "") ?? 0 };
    });
  }

  #nextIntent(token: FencingToken, nowMs: number): Intent | null {
    const { node, pod } = this.#options;
    const { revisions } = pod;
    const { drainTimeoutMs } = node;
    if (nowMs < this.#nextAttemptAtMs) return null;
    if (revisions.own?.verdict === "failed") {
      const target = replacementOf(this.#candidates, this.#standingOf(revisions.revision))?.member.name;
      return target === undefined ? null : { cause: "trial_failed", target, drainTimeoutMs };
    }
    if (nowMs - (this.#trialSeenAtMs ?? nowMs) < PAUSE_MS) return null;
    for (const { member, revision, standing, hasClientId } of this.#candidates) {
      const record = findRecord(revisions.records, revision);
      if (standing === 0 || record?.verdict !== "untried") continue;
      if (!hasClientId && this.#replacesClients(record)) continue;
      if (record.trials < MAX_TRIALS) {
        this.#uncounted = record.revision;
        return { cause: "trial", target: member.name, drainTimeoutMs };
      }
      revisions.judge(record, { verdict: "failed", reason: `its trial was interrupted ${record.trials} times`, token });
    }
    return null;
  }

  /** If the proven revisions send a client ID, a pod's anonymous requests are only a health check. */
  #replacesClients(record: RevisionRecord): boolean {
    const { revisions, activity } = this.#options.pod;
    const self = { revision: revisions.revision, hasClientId: activity.sessions.hasSeenClient };
    const proven = revisions.protectedBy(record);
    return [self, ...this.#candidates].some((pod) => pod.hasClientId && findRecord(proven, pod.revision) !== undefined);
  }

  #standingOf(revision: string | null): number {
    return this.#options.pod.revisions.standings.get(revision ?? "") ?? 0;
  }
}
