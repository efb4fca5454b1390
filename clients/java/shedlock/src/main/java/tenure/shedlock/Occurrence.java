package tenure.shedlock;

import java.time.Duration;
import java.time.Instant;
import java.util.Objects;

/** Passes the due time of a scheduled task to {@link TenureLockProvider}, which ShedLock itself does not do. */
public final class Occurrence {
    private static final ThreadLocal<Occurrence> CURRENT = new ThreadLocal<>();

    private final Instant due;
    private final Instant nextDue;

    private Occurrence(Instant due, Instant nextDue) {
        this.due = Objects.requireNonNull(due, "due");
        this.nextDue = nextDue;
    }

    /**
     * Runs one occurrence of a task in the current thread. The due time applies only to the first lock that the task
     * requests, which is the lock of its annotation.
     *
     * @param due when this occurrence was due. All pods must compute the same time
     * @param nextDue when the following occurrence is due, or null if there is none
     * @param task the task, including its ShedLock interceptor
     */
    public static void run(Instant due, Instant nextDue, Runnable task) {
        CURRENT.set(new Occurrence(due, nextDue));
        try {
            task.run();
        } finally {
            CURRENT.remove();
        }
    }

    /** Returns the due time for a lock request, or null if duplicates must be recognized by the keep time. */
    static Instant takeDueTime(Duration lockAtLeastFor) {
        Occurrence current = CURRENT.get();
        CURRENT.remove();
        if (current == null) return null;
        // A lockAtLeastFor that outlasts the interval is meant to suppress occurrences, and a due time would undo that.
        boolean isThrottled = current.nextDue != null && current.due.plus(lockAtLeastFor).isAfter(current.nextDue);
        return isThrottled ? null : current.due;
    }
}
