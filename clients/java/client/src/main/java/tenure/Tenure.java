package tenure;

import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The lock of this pod's group, and its locks with a name. {@link TenureLock} is the same with settings.
 *
 * <pre>{@code
 * Tenure.run(hold -> {
 *     while (!hold.isLost()) {
 *         writeReport(hold.token());
 *         Thread.sleep(1_000); // a lost lock interrupts it
 *     }
 * });
 * }</pre>
 */
public final class Tenure {
    private Tenure() {}

    /** Waits indefinitely for a named lock. See {@link TenureLock#acquire(Duration)}. */
    public static Hold acquire(String name) throws InterruptedException {
        return new TenureLock(name).acquire();
    }

    /** Waits for a named lock until the timeout. See {@link TenureLock#acquire(Duration)}. */
    public static Hold acquire(String name, Duration timeout) throws InterruptedException {
        return new TenureLock(name).acquire(timeout);
    }

    /** Joins the election for the default lock. See {@link TenureLock#elect}. */
    public static Election elect(Consumer<Hold> onElected, Runnable onRevoked) {
        return new TenureLock().elect(onElected, onRevoked);
    }

    /** Follows the leader without requesting leadership. See {@link TenureLock#watchLeader}. */
    public static LeaderWatch watchLeader(Consumer<Optional<Leader>> onChange) {
        return new TenureLock().watchLeader(onChange);
    }

    /** Sets the priority of this pod. See {@link TenureLock#setPriority}. */
    public static void setPriority(int priority) throws InterruptedException {
        new TenureLock().setPriority(priority);
    }

    /** {@link TenureLock#run} for the lock without a name. */
    public static <E extends Exception> void run(Work<E> work) throws E {
        new TenureLock().run(work);
    }

    /** {@link TenureLock#run} for the lock of this name. */
    public static <E extends Exception> void run(String name, Work<E> work) throws E {
        new TenureLock(name).run(work);
    }

    /** Describes a job that runs in one pod at the times of a cron expression. See {@link TenureLock#schedule}. */
    public static ScheduleBuilder schedule(String name, String cron) {
        return new TenureLock(name).schedule(cron);
    }

    /** {@link TenureLock#tryRun} for the lock of this name. */
    public static <E extends Exception> boolean tryRun(String name, Work<E> work) throws E {
        return new TenureLock(name).tryRun(work);
    }

    /** {@link TenureLock#tryHold} for the lock of this name. */
    public static Optional<Hold> tryHold(String name) {
        return new TenureLock(name).tryHold();
    }
}
