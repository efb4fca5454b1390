/** Judges a trial by what the application saw: "Pauses" in docs/reference/writing-a-client.md. */
import { type History, type Trial, valueOf } from "./trial.ts";

function describe({ plan: { loops, phaseMs, end, threat } }: Trial, { call, check }: History): string {
  const [from, offsetMs] = end;
  const pause = `${loops[0].call}/${loops[0].check} from ${phaseMs} ms until ${offsetMs} ms after the ${from}`;
  return `${call}/${check}, with a pause in ${pause}${threat === undefined ? "" : ` and ${threat}`}`;
}

function judge(trial: Trial, find: (history: History) => Iterable<string>): readonly string[] {
  return trial.histories.flatMap((history) => [...find(history)].map((text) => `${describe(trial, history)}: ${text}`));
}

/** Finds the results that report success although the lock was lost. */
function* findConcealedLosses(trial: Trial, history: History): Iterable<string> {
  const { call, check, lostMs, outcome, workMs } = history;
  // The work may rightly succeed if the pause has missed its aim, so that the work could end before the loss.
  if (lostMs === null || Number(valueOf(trial.histories[0], "pausing")) + workMs < lostMs) return;
  if (outcome === "succeeded") yield "the job is recorded as succeeded";
  const endedLate = check === "none" || (trial.plan.threat === "a successor" && stopsRenewals(trial));
  if (call === "mutex" && endedLate && valueOf(history, "returned") === "ok") yield "the call reported no loss";
}

/**
 * Whether no delay can make a success right. On a slow machine, a mutex may stop early and in time, and a sidecar that
 * resumes may still renew the lock of work without checks.
 */
function cannotSucceed({ plan }: Trial, history: History): boolean {
  const hasOutlastedSuccessor = plan.threat === "a successor" && valueOf(history, "finished") !== undefined;
  return hasOutlastedSuccessor || (history.call === "job" && history.check !== "none");
}

/** Finds signs that a lost lock counted as held. No load on the machine excuses them. */
export function findViolations(trial: Trial): readonly string[] {
  return judge(trial, function* (history) {
    const lateMs = Number(valueOf(history, "stopped")) - (history.lostMs ?? Infinity);
    if (lateMs > 0) yield `a check succeeded ${Math.round(lateMs)} ms after the loss`;
    if (cannotSucceed(trial, history)) yield* findConcealedLosses(trial, history);
  });
}

/** Finds the faults that the rule excludes only if the machine keeps pace, such as needless and unexplained losses. */
export function findFailures(trial: Trial): readonly string[] {
  return judge(trial, function* (history) {
    if (!cannotSucceed(trial, history)) yield* findConcealedLosses(trial, history);
    const { call, events, lock, lostMs, outcome } = history;
    if (trial.plan.threat === "an unresponsive sidecar") return;
    const mustMove = trial.plan.threat === "a successor" && stopsRenewals(trial);
    if (mustMove !== (lostMs !== null)) yield mustMove ? "the lock did not move" : "the lock moved";
    else if (mustMove) {
      const isContinuous = call === "leader" && trial.subject.library.isContinuous === true;
      const setting = isContinuous ? "TENURE_RENEWAL_TIMEOUT" : "TENURE_APPLICATION_TIMEOUT";
      const warnings = trial.log.split("\n").filter((line) => {
        const named = trial.histories.find((other) => line.includes(other.lock));
        return /paused or blocked for [\d.]+ s/u.test(line) && named?.lock === (call === "leader" ? undefined : lock);
      });
      if (warnings.length !== 1 || !new RegExp(`${setting}.*TENURE_LEASE_DURATION`, "u").test(warnings.join(""))) {
        yield `expected one warning that names ${setting} and the lease, but the log has ${JSON.stringify(warnings)}`;
      }
    } else {
      const story = events
        .filter(({ seen }) => seen !== "pausing")
        .map(({ seen, value }) => (seen === "returned" ? value : seen))
        .join(", ");
      if (story !== "started, finished, stopped, ok") yield `the sidecar kept the lock, but the events were ${story}`;
      else if (call === "job" && outcome !== "succeeded") yield `the job finished, but is recorded as ${outcome}`;
    }
  });
}

function stopsRenewals({ subject: { library, cause } }: Trial): boolean {
  return library.stoppedBy.includes(cause);
}
