package tenure;

import java.time.Duration;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Objects;
import tenure.internal.Planner;

/**
 * The options of a {@link Schedule}. The sidecar validates them.
 *
 * <pre>{@code
 * Tenure.schedule("report", "30 2 * * *").timeZone("Europe/Berlin").attempts(3).start((hold, due) -> report(due));
 * }</pre>
 */
public final class ScheduleBuilder {
    private final String name;
    private final Settings settings;
    private final String cron;
    private String timeZone = "UTC";
    private int attempts = 1;
    private Duration maxDelay;

    ScheduleBuilder(String name, Settings settings, String cron) {
        this.name = name;
        this.settings = settings;
        this.cron = Objects.requireNonNull(cron, "cron");
    }

    /** Sets the time zone of the expression, such as {@code Europe/Berlin}. The default is UTC. */
    public ScheduleBuilder timeZone(String zone) {
        timeZone = Objects.requireNonNull(zone, "timeZone");
        return this;
    }

    /** Like {@link #timeZone(String)}. */
    public ScheduleBuilder timeZone(ZoneId zone) {
        return timeZone(zone.normalized().equals(ZoneOffset.UTC) ? "UTC" : zone.getId());
    }

    /** Sets how often an occurrence may start if it fails or is interrupted, from 1 to 100. The default is 1. */
    public ScheduleBuilder attempts(int count) {
        attempts = count;
        return this;
    }

    /** Sets how late an occurrence may start before it is missed. The default is one hour, and the minimum 10 s. */
    public ScheduleBuilder maxDelay(Duration delay) {
        maxDelay = delay;
        return this;
    }

    /**
     * Starts the schedule in a thread of its own. Each occurrence runs in one of the processes that have the schedule.
     * An exception from {@code work} is logged and recorded, and the schedule continues.
     *
     * <p>If the sidecar is unreachable, the call returns, and the schedule waits for the sidecar. A later rejection is
     * logged as an error, and ends the schedule.
     *
     * @throws IllegalArgumentException if the name, the expression or an option is invalid, or the stop time is too long
     * @throws LockUnknownException if the address has no lock API, or the sidecar rejects schedules in this pod
     */
    public Schedule start(Schedule.Work work) {
        return start(work, true);
    }

    /**
     * Like {@link #start}, but waits, and also throws a later rejection. Returns when the JVM shuts down or the thread
     * is interrupted, once a run in progress has finished. The thread then stays interrupted.
     */
    public void run(Schedule.Work work) {
        if (!Thread.currentThread().isInterrupted()) start(work, false).await();
    }

    private Schedule start(Schedule.Work work, boolean isBackground) {
        Objects.requireNonNull(work, "work");
        Planner.Spec spec = new Planner.Spec(name, cron, timeZone, attempts, maxDelay);
        return Schedule.start(Options.of(name, settings), spec, work, isBackground);
    }
}
