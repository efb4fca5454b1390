package tenure.shedlock;

import java.time.Instant;
import java.util.Objects;
import tenure.shedlock.internal.Timing;

/** Passes the due time of a scheduled task to {@link TenureLockProvider}, which ShedLock itself does not do. */
public final class Occurrence {
    private Occurrence() {}

    /**
     * Runs one occurrence of a task in the current thread. The due time applies only to the first lock that the task
     * requests, which is the lock of its annotation.
     *
     * @param due when this occurrence was due. All pods must compute the same time
     * @param nextDue when the following occurrence is due, or null if there is none
     * @param task the task, including its ShedLock interceptor
     */
    public static void run(Instant due, Instant nextDue, Runnable task) {
        Objects.requireNonNull(due, "due");
        Timing timing = (lock, name, lockAtLeastFor) -> {
            // A lockAtLeastFor that outlasts the interval is meant to suppress occurrences, which a due time prevents.
            if (nextDue == null || !due.plus(lockAtLeastFor).isAfter(nextDue)) lock.due(due);
            return true;
        };
        timing.run(task);
    }
}
