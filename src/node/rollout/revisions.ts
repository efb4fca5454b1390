/**
 * This pod's copy of the verdicts, and the readiness that follows from them (docs/internals/rollouts.md). It outlives
 * the group, and is restored after a restart.
 *
 * Invariant: the list stays empty, and nothing is sent or saved, until some pod of the group verifies its rollouts.
 */
import { TenureError } from "../../base/errors.ts";
import type { RevisionStatus, RolloutView, StoredVerdicts } from "../../ports/rollout.ts";
import {
  findRecord,
  type Judgement,
  mergeLists,
  protectedBy,
  type RevisionRecord,
  standingOf,
  type VerdictList,
  withRevision,
} from "../../succession/verdicts.ts";
import type { NodeOptions } from "../options.ts";
import { revisionInName, workloadInName } from "../revision.ts";

/**
 * A pod stays unready for this long after the last proven pod has left the group. That pod may only be restarting, or
 * moving to another node, or the group may have been replaced.
 */
export const PROTECTION_GRACE_MS = 60_000;

export type RevisionsOptions = Pick<
  NodeOptions,
  "clock" | "locksOnly" | "name" | "observer" | "podRevision" | "podWorkload" | "verdictStore" | "verifyRollouts"
>;

export class Revisions {
  /** This pod's revision. */
  readonly revision: string | null;
  /** Whether this pod's revision has to be proven. */
  readonly isVerified: boolean;
  readonly #options: RevisionsOptions;
  #records: VerdictList = [];
  #view: RolloutView | null = null;
  #protectedAtMs = -Infinity;
  /** The JSON that was last saved, or is being saved. */
  #saved = "";
  #saving: Promise<void> = Promise.resolve();

  constructor(options: RevisionsOptions) {
    const { podRevision, name, verifyRollouts = false, locksOnly = false } = options;
    this.#options = options;
    this.revision = podRevision ?? revisionInName(name);
    this.isVerified = verifyRollouts && !locksOnly && this.revision !== null;
    if (this.isVerified) this.#records = this.#withOwn([]);
  }

  get records(): VerdictList {
    return this.#records;
  }

  /** Null until a Raft leader has described the group to this process. */
  get view(): RolloutView | null {
    return this.#view;
  }

  /** The record of this pod's revision, if that has to be proven. */
  get own(): RevisionRecord | undefined {
    return this.isVerified ? findRecord(this.#records, this.revision) : undefined;
  }

  get statuses(): readonly RevisionStatus[] {
    return this.#records.map(({ revision, workload, verdict, reason, pod, trials }) => {
      const pods = this.#view?.presence.find((each) => each.revision === revision)?.pods ?? [];
      return { revision, workload, verdict, reason, pod, trials, pods };
    });
  }

  /** The revisions that rank below the others as successors. */
  get standings(): ReadonlyMap<string, number> {
    const [records, presence] = [this.#records, this.#view?.presence ?? []];
    const all = records.map((record) => [record.revision, standingOf(record, records, presence)] as const);
    return new Map(all.filter(([, standing]) => standing < 0));
  }

  protectedBy(record: RevisionRecord): VerdictList {
    return protectedBy(record, this.#records, this.#view?.presence ?? []);
  }

  /**
   * Why the pod must not be ready, or null.
   *
   * @param expectsView A Raft leader is about to describe the group, if it has not yet.
   * @param isCutOff The group may be running without this pod, so proven pods may exist.
   */
  objection(expectsView: boolean, isCutOff: boolean): string | null {
    const { own } = this;
    if (own === undefined || own.verdict === "proven") return null;
    const mayProtect = this.#view === null || this.protectedBy(own).length > 0;
    if (!this.#isHeld && !(isCutOff && mayProtect) && !(expectsView && this.#view === null)) return null;
    const problem = own.verdict === "failed" ? `failed: ${own.reason}` : "has not led successfully yet";
    return `revision ${own.revision} ${problem}`;
  }

  async restore(): Promise<void> {
    const { verdictStore, clock, verifyRollouts = false, observer } = this.#options;
    if (verifyRollouts && this.revision === null) observer.observe({ kind: "revisionUnknown" });
    const stored = (await verdictStore?.load().catch((error: unknown) => this.#report(error))) ?? null;
    if (stored === null) return;
    if (stored.heldRevision === this.revision) this.#protectedAtMs = clock.monotonic();
    this.merge(stored.records);
  }

  /** Resolves once everything has been saved. */
  flush(): Promise<void> {
    return this.#saving;
  }

  /** A pod that does not verify its rollouts counts as proven. Call this while its application requests leadership. */
  noteDemand(): void {
    const isIdle = this.#records.length === 0 || this.#options.locksOnly === true;
    if (!isIdle && findRecord(this.#records, this.revision) === undefined) this.#set(this.#withOwn(this.#records));
  }

  merge(records: VerdictList, view?: RolloutView): void {
    const nowMs = this.#options.clock.monotonic();
    const own = findRecord(this.#records, this.revision);
    const merged = mergeLists(this.#records, records);
    this.#view = view ?? this.#view;
    this.#records = own === undefined ? merged : this.#withOwn(merged);
    const record = this.own;
    if (view !== undefined && record !== undefined && this.protectedBy(record).length > 0) this.#protectedAtMs = nowMs;
    this.#set(this.#records);
  }

  /** Records a verdict of this pod, unless a later tenure has reached another. */
  judge(record: RevisionRecord, judgement: Omit<Judgement, "pod">): void {
    if (judgement.token < record.token) return;
    const { name: pod, observer } = this.#options;
    this.merge([{ ...record, ...judgement, pod, serial: record.serial + 1 }]);
    const example = this.#view?.presence.find(({ revision }) => revision === record.revision)?.pods[0];
    const { revision } = record;
    const subject = revision === this.revision ? pod : (example ?? pod);
    observer.observe({
      kind: "revisionJudged",
      revision,
      verdict: judgement.verdict,
      reason: judgement.reason,
      pod: subject,
    });
  }

  get #isHeld(): boolean {
    return this.#options.clock.monotonic() - this.#protectedAtMs < PROTECTION_GRACE_MS;
  }

  #withOwn(records: VerdictList): VerdictList {
    const { revision, isVerified } = this;
    if (revision === null) return records;
    const workload = this.#options.podWorkload ?? workloadInName(this.#options.name, revision);
    return withRevision(records, revision, workload, isVerified ? "untried" : "proven", this.#view?.presence);
  }

  #set(records: VerdictList): void {
    const { verdictStore } = this.#options;
    this.#records = records;
    const isWaiting = this.#isHeld && this.own?.verdict !== "proven";
    const stored: StoredVerdicts = { records, heldRevision: isWaiting ? this.revision : null };
    const text = JSON.stringify(stored);
    if (verdictStore === undefined || text === this.#saved) return;
    this.#saved = text;
    this.#saving = this.#saving.then(async () => {
      if (text === this.#saved) await verdictStore.save(stored).catch((error: unknown) => this.#report(error));
    });
  }

  /** The other members have the verdicts too, so the pod keeps running without its own copy. */
  #report(error: unknown): void {
    if (!(error instanceof TenureError)) throw error;
    this.#options.observer.observe({
      kind: "fault",
      code: error.code,
      where: "the verdicts on revisions",
      message: error.message,
    });
  }
}
