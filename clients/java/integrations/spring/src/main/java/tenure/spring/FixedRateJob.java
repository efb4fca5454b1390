package tenure.spring;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import tenure.shedlock.internal.Timing;

/**
 * A task with a fixed rate. Its ticks count from the start of each process, so the pods agree only on the period since
 * the Unix epoch into which a tick falls.
 */
final class FixedRateJob extends TimedTask {
    private final Clock clock;
    private final long startMs;
    private final Duration period;

    /** A null start time means now. */
    FixedRateJob(Runnable task, LockNames names, Clock clock, Instant start, Duration period) {
        super(task, names);
        this.clock = clock;
        this.period = period;
        startMs = start == null ? clock.millis() : Math.max(start.toEpochMilli(), clock.millis());
    }

    @Override
    Timing takeTiming() {
        long periodMs = period.toMillis();
        if (periodMs < 1) return null;
        // The actual time would not do: near the end of a period, jitter could put two runs into the same one.
        long ticks = Math.floorDiv(clock.millis() - startMs + periodMs / 10, periodMs);
        Instant tick = Instant.ofEpochMilli(startMs + ticks * periodMs);
        return (lock, name, lockAtLeastFor) -> {
            // Tasks share a name in order to exclude each other. With a period, only one of them would ever run.
            if (names.isShared(name)) return true;
            // Runs in two consecutive periods can be close together, which a long lockAtLeastFor is meant to prevent.
            if (lockAtLeastFor.compareTo(period.dividedBy(2)) < 0) lock.period(period).calledAt(tick);
            return true;
        };
    }
}
