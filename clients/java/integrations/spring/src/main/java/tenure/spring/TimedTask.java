package tenure.spring;

import org.springframework.scheduling.SchedulingAwareRunnable;
import tenure.shedlock.internal.Timing;

/** Runs a scheduled task with the {@link Timing} of each occurrence. */
abstract class TimedTask implements SchedulingAwareRunnable {
    private final Runnable task;

    TimedTask(Runnable task) {
        this.task = task;
    }

    /** Returns the timing of the run that is starting, or null if it has none. */
    abstract Timing takeTiming();

    @Override
    public final void run() {
        Timing timing = takeTiming();
        if (timing == null) task.run();
        else timing.run(task);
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
