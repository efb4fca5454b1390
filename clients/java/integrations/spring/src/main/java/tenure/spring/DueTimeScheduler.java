package tenure.spring;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.ScheduledFuture;
import org.springframework.scheduling.SchedulingAwareRunnable;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.TriggerContext;
import org.springframework.scheduling.support.CronTrigger;
import org.springframework.scheduling.support.SimpleTriggerContext;
import tenure.shedlock.Occurrence;

/**
 * Runs each cron task as an {@link Occurrence}. Other tasks are passed on unchanged, because their due times depend on
 * when each pod started.
 */
final class DueTimeScheduler implements TaskScheduler {
    private final TaskScheduler delegate;

    DueTimeScheduler(TaskScheduler delegate) {
        this.delegate = delegate;
    }

    @Override
    public Clock getClock() {
        return delegate.getClock();
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
        if (!(trigger instanceof CronTrigger cron)) return delegate.schedule(task, trigger);
        CronJob job = new CronJob(task, cron);
        return delegate.schedule(job, job::nextExecution);
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, Instant startTime) {
        return delegate.schedule(task, startTime);
    }

    @Override
    public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Instant startTime, Duration period) {
        return delegate.scheduleAtFixedRate(task, startTime, period);
    }

    @Override
    public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Duration period) {
        return delegate.scheduleAtFixedRate(task, period);
    }

    @Override
    public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Instant startTime, Duration delay) {
        return delegate.scheduleWithFixedDelay(task, startTime, delay);
    }

    @Override
    public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Duration delay) {
        return delegate.scheduleWithFixedDelay(task, delay);
    }

    private static final class CronJob implements SchedulingAwareRunnable {
        private final Runnable task;
        private final CronTrigger trigger;
        private Clock clock;
        /** The last two times that the trigger has returned. Each is cleared when a run takes it. */
        private Instant previous;
        private Instant latest;

        CronJob(Runnable task, CronTrigger trigger) {
            this.task = task;
            this.trigger = trigger;
        }

        synchronized Instant nextExecution(TriggerContext context) {
            clock = context.getClock();
            previous = latest;
            latest = trigger.nextExecution(context);
            return latest;
        }

        @Override
        public void run() {
            Instant due = takeDueTime();
            if (due == null) task.run();
            else Occurrence.run(due, trigger.nextExecution(new SimpleTriggerContext(due, due, due)), task);
        }

        /** A scheduler that starts a thread per run may already have requested the time of the following run. */
        private synchronized Instant takeDueTime() {
            boolean isTriggerAhead = previous != null && (latest == null || latest.isAfter(clock.instant()));
            Instant due = isTriggerAhead ? previous : latest;
            previous = null;
            if (!isTriggerAhead) latest = null;
            return due;
        }

        @Override
        public boolean isLongLived() {
            return task instanceof SchedulingAwareRunnable aware && aware.isLongLived();
        }

        /** Preserves the scheduler that {@code @Scheduled} selects. */
        @Override
        public String getQualifier() {
            return task instanceof SchedulingAwareRunnable aware ? aware.getQualifier() : null;
        }

        @Override
        public String toString() {
            return task.toString();
        }
    }
}
