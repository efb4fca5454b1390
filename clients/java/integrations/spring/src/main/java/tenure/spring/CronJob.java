package tenure.spring;

import java.time.Clock;
import java.time.Instant;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.TriggerContext;
import org.springframework.scheduling.support.CronTrigger;
import org.springframework.scheduling.support.SimpleTriggerContext;
import tenure.shedlock.internal.Timing;

/** Replaces both a cron task and its trigger, in order to learn the due time of each run. */
final class CronJob extends TimedTask implements Trigger {
    private final CronTrigger trigger;
    private Clock clock;
    /** The last two times that the trigger has returned. Each is cleared when a run takes it. */
    private Instant previous;
    private Instant latest;

    CronJob(Runnable task, LockNames names, CronTrigger trigger) {
        super(task, names);
        this.trigger = trigger;
    }

    @Override
    public synchronized Instant nextExecution(TriggerContext context) {
        clock = context.getClock();
        previous = latest;
        latest = trigger.nextExecution(context);
        return latest;
    }

    @Override
    Timing takeTiming() {
        Instant due = takeDueTime();
        if (due == null) return null;
        return (lock, name, lockAtLeastFor) -> {
            // A lockAtLeastFor that reaches from one occurrence to another is meant to suppress the later one.
            Instant earlier = nextAfter(due.minus(lockAtLeastFor));
            Instant next = nextAfter(due);
            boolean followsClosely = earlier != null && earlier.isBefore(due);
            boolean precedesClosely = next != null && next.isBefore(due.plus(lockAtLeastFor));
            if (!followsClosely && !precedesClosely) lock.due(due);
        };
    }

    private Instant nextAfter(Instant time) {
        return trigger.nextExecution(new SimpleTriggerContext(time, time, time));
    }

    /** A scheduler that starts a thread per run may already have requested the time of the following run. */
    private synchronized Instant takeDueTime() {
        boolean isTriggerAhead = previous != null && (latest == null || latest.isAfter(clock.instant()));
        Instant due = isTriggerAhead ? previous : latest;
        previous = null;
        if (!isTriggerAhead) latest = null;
        return due;
    }
}
