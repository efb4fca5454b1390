package tenure.internal;

import java.time.Duration;

/** The monotonic clock, in nanoseconds since this class was loaded, so that times can be compared directly. */
public final class Clock {
    public static final long MS = 1_000_000;
    public static final long SECOND = 1_000 * MS;
    public static final long NEVER = Long.MAX_VALUE;

    private static final long ORIGIN = System.nanoTime();
    private static final Duration CENTURY = Duration.ofDays(36_500);

    private Clock() {}

    public static long now() {
        return System.nanoTime() - ORIGIN;
    }

    /** Converts a reading of {@link System#nanoTime}, which is CLOCK_MONOTONIC on Linux. */
    public static long fromNanoTime(long nanoTime) {
        return nanoTime - ORIGIN;
    }

    /** Adds without overflow. A null duration means no limit, and a negative one counts as zero. */
    public static long after(long time, Duration duration) {
        if (duration == null || duration.compareTo(CENTURY) > 0) return NEVER;
        return duration.isNegative() ? time : time + duration.toNanos();
    }
}
