package tenure.internal;

import java.util.Locale;

/** How the work of a job ended, as far as the client or a scheduler integration has observed it. */
public final class JobResult {
    private static final ThreadLocal<JobResult> LATEST = new ThreadLocal<>();

    /** The outcomes that the group records. */
    public enum Outcome {
        SUCCEEDED,
        FAILED,
        INTERRUPTED;

        /** Returns the value in the session protocol. */
        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private volatile Outcome outcome;

    private JobResult() {}

    /** Creates the result of a job whose lock the current thread has just acquired. */
    public static JobResult begin() {
        JobResult result = new JobResult();
        LATEST.set(result);
        return result;
    }

    /** Returns the result that the current thread has most recently begun, or null if it has already been taken. */
    public static JobResult take() {
        JobResult result = LATEST.get();
        LATEST.remove();
        return result;
    }

    /** Records the end of the work, in the thread that ran it. The error is null if the work returned. */
    public void end(Throwable error) {
        boolean isInterrupted = error instanceof InterruptedException || Thread.currentThread().isInterrupted();
        outcome = isInterrupted ? Outcome.INTERRUPTED : error == null ? Outcome.SUCCEEDED : Outcome.FAILED;
    }

    /** Returns null if the end of the work was not observed. */
    public Outcome outcome() {
        return outcome;
    }
}
