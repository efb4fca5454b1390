package tenure.testing;

import java.util.TreeMap;
import tenure.internal.Clock;
import tenure.internal.JobResult.Outcome;
import tenure.internal.Transport.Denial;
import tenure.internal.Transport.Job;

/**
 * The fake's record of one job, with the rules of docs/internals/jobs.md. It compares only the times in the requests,
 * so it follows any clock that a test supplies. Times are in milliseconds since the Unix epoch.
 */
final class JobRecord {
    private static final int MAX_OCCURRENCES = 8;

    /** The runs of the latest occurrences, by due time. */
    private final TreeMap<Long, Run> occurrences = new TreeMap<>();
    /** The latest due time that is no longer listed. */
    private long floor = Long.MIN_VALUE;
    private Run latest;

    /** One run of the job. */
    final class Run {
        private final Job job;
        private long keepUntil;
        private boolean isRunning = true;
        private Outcome outcome;
        /** The state to restore if the run is withdrawn. */
        private Run previous = latest;
        private Run retried;

        private Run(Job job) {
            this.job = job;
            keepUntil = job.calledAt() + job.keepMs();
        }

        /** Applies the run's release, whose arguments are those of {@code Request.close}. */
        void end(long keepMs, Outcome result) {
            if (keepMs > 0) keepUntil = job.calledAt() + (Clock.now() - job.requestedAt()) / Clock.MS + keepMs;
            if (keepMs == 0) withdraw();
            isRunning = false;
            outcome = result;
            previous = null;
            retried = null;
        }

        private void withdraw() {
            if (latest == this) latest = previous;
            if (job.dueAt() != null && occurrences.remove(job.dueAt(), this) && retried != null) {
                occurrences.put(job.dueAt(), retried);
            }
        }

        /** The request's own keep time applies if it is shorter than this run's, and not 0. */
        private long keepEndFor(Job request) {
            return request.keepMs() == 0 ? keepUntil : keepUntil - Math.max(0, job.keepMs() - request.keepMs());
        }

        private boolean isRetriedBy(Job request) {
            if (request.attemptsLeft() == null) return request.retryFailed() && outcome == Outcome.FAILED;
            boolean isUnfinished = outcome == Outcome.FAILED || outcome == Outcome.INTERRUPTED;
            return isUnfinished && job.attemptsLeft() != null && request.attemptsLeft() < job.attemptsLeft();
        }
    }

    /** Whether the occurrence is too old to determine if it has run. */
    boolean hasForgotten(Job job) {
        return job.dueAt() != null && job.dueAt() <= floor;
    }

    /** Returns how many of a schedule's attempts the occurrence has left. */
    int attemptsLeft(long dueAt, int attempts) {
        Run run = occurrences.get(dueAt);
        return run == null || run.job.attemptsLeft() == null ? attempts : run.job.attemptsLeft();
    }

    /** Returns null if the request is not a duplicate. */
    Denial findDuplicate(Job job) {
        if (job.dueAt() == null) {
            if (latest == null || latest.keepEndFor(job) <= Math.max(job.calledAt(), latest.job.calledAt())) return null;
            if (latest.job.dueAt() == null && latest.isRetriedBy(job)) return null;
            return duplicate("the call is within the keep time of the last run", false);
        }
        Run run = occurrences.get(job.dueAt());
        if (run == null || run.isRetriedBy(job)) return null;
        if (run.isRunning) return duplicate("this occurrence is already running", true);
        if (run.outcome == null) return duplicate("this occurrence has already run", !job.retryFailed());
        String verb = run.outcome == Outcome.INTERRUPTED ? "started and was interrupted" : run.outcome.toString();
        return duplicate("this occurrence has already " + verb, run.outcome == Outcome.SUCCEEDED);
    }

    Run start(Job job) {
        latest = new Run(job);
        if (job.dueAt() != null) latest.retried = occurrences.put(job.dueAt(), latest);
        if (occurrences.size() > MAX_OCCURRENCES) floor = occurrences.pollFirstEntry().getKey();
        return latest;
    }

    private static Denial duplicate(String message, boolean isRoutine) {
        return new Denial(FakeSidecar.THIS_POD, "already-ran", message, isRoutine);
    }
}
