package tenure.shedlock.internal;

import java.time.Duration;
import tenure.TenureLock;

/** Identifies the occurrence that the current thread is running to the provider, which ShedLock itself does not do. */
@FunctionalInterface
public interface Timing {
    ThreadLocal<Timing> CURRENT = new ThreadLocal<>();

    /** The timing of a call that repeats an earlier occurrence. */
    Timing SKIP = (lock, name, lockAtLeastFor) -> false;

    /**
     * Sets the lock's due time or period, unless {@code lockAtLeastFor} is meant to space out the runs. Returns false if
     * the task must not run.
     */
    boolean applyTo(TenureLock lock, String name, Duration lockAtLeastFor);

    /** Runs a task with this timing, which applies only to the first lock that the task requests. */
    default void run(Runnable task) {
        CURRENT.set(this);
        try {
            task.run();
        } finally {
            CURRENT.remove();
        }
    }

    /** Applies the timing of the current task, if there is one and it has not been applied yet. */
    static boolean applyCurrent(TenureLock lock, String name, Duration lockAtLeastFor) {
        Timing timing = CURRENT.get();
        CURRENT.remove();
        return timing == null || timing.applyTo(lock, name, lockAtLeastFor);
    }
}
