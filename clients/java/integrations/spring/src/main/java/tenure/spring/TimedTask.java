package tenure.spring;

import java.util.concurrent.atomic.AtomicBoolean;
import org.springframework.scheduling.SchedulingAwareRunnable;
import tenure.shedlock.internal.Timing;

/** Runs a scheduled task with the {@link Timing} of each occurrence. */
abstract class TimedTask implements SchedulingAwareRunnable {
    final LockNames names;
    private final Runnable task;
    private final AtomicBoolean hasName = new AtomicBoolean();

    TimedTask(Runnable task, LockNames names) {
        this.task = task;
        this.names = names;
    }

    /** Returns the timing of the run that is starting, or null if it has none. */
    abstract Timing takeTiming();

    @Override
    public final void run() {
        Timing timing = takeTiming();
        Timing counted = (lock, name, lockAtLeastFor) -> {
            if (!hasName.getAndSet(true)) names.add(name);
            return timing == null || timing.applyTo(lock, name, lockAtLeastFor);
        };
        counted.run(task);
    }

    @Override
    public final boolean isLongLived() {
        return task instanceof SchedulingAwareRunnable aware && aware.isLongLived();
    }

    /** Preserves the scheduler that {@code @Scheduled} selects. */
    @Override
    public final String getQualifier() {
        return task instanceof SchedulingAwareRunnable aware ? aware.getQualifier() : null;
    }

    @Override
    public final String toString() {
        return task.toString();
    }
}
