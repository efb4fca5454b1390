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
    private final RepeatedTimes repeatedTimes;
    private volatile Clock clock;
    /** The last two times that the trigger has returned. Each is cleared when a run takes it. */
    private Instant previous;
    private Instant latest;

    CronJob(Runnable task, LockNames names, CronTrigger trigger) {
        super(task, names);
        this.trigger = trigger;
        repeatedTimes = new RepeatedTimes(trigger);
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
        Instant firedFor = takeDueTime();
        if (firedFor == null) return null;

        // A repeated time is the same occurrence, which runs now only if no pod ran it the first time.
        Instant due = repeatedTimes.firstInstantOf(firedFor, clock.getZone());
        // The group lists only a job's latest occurrences, so it cannot decide that for an hour that has many.
        if (!due.equals(firedFor) && !firedFor.equals(nextAfter(due))) return Timing.SKIP;
        return (lock, name, lockAtLeastFor) -> {
            // A lockAtLeastFor that reaches from one occurrence to another is meant to suppress the later one.
            Instant earlier = nextAfter(due.minus(lockAtLeastFor));
            Instant next = nextAfter(due);
            boolean followsClosely = earlier != null && earlier.isBefore(due);
            boolean precedesClosely = next != null && next.isBefore(due.plus(lockAtLeastFor));
            if (!followsClosely && !precedesClosely) lock.due(due);
            return true;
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
