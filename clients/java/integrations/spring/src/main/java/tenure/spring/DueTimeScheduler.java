package tenure.spring;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.ScheduledFuture;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.support.CronTrigger;

/**
 * Runs each task with a cron expression or a fixed rate as a {@link TimedTask}. Other tasks are passed on unchanged,
 * because they have no occurrences that all pods share.
 */
final class DueTimeScheduler implements TaskScheduler {
    private final TaskScheduler delegate;
    private final LockNames names = new LockNames();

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
        CronJob job = new CronJob(task, names, cron);
        return delegate.schedule(job, job);
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, Instant startTime) {
        return delegate.schedule(task, startTime);
    }

    @Override
    public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Instant startTime, Duration period) {
        Runnable job = new FixedRateJob(task, names, getClock(), startTime, period);
        return delegate.scheduleAtFixedRate(job, startTime, period);
    }

    @Override
    public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Duration period) {
        return delegate.scheduleAtFixedRate(new FixedRateJob(task, names, getClock(), null, period), period);
    }

    @Override
    public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Instant startTime, Duration delay) {
        return delegate.scheduleWithFixedDelay(task, startTime, delay);
    }

    @Override
    public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Duration delay) {
        return delegate.scheduleWithFixedDelay(task, delay);
    }
}
