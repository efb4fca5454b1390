package tenure;

import java.time.Duration;
import tenure.internal.Clock;

/** One piece of work, with one time limit for all of it. */
public final class Step {
    final Thread thread = Thread.currentThread();
    final long end;
    final Interrupt interrupt = new Interrupt();
    private final long token;
    private volatile boolean isTimeUp;

    Step(long token, long end) {
        this.token = token;
        this.end = end;
    }

    /** Send it with each write, to a store that refuses older ones. */
    public long token() {
        return token;
    }

    /** What is left of its time. Pass it on to what takes no notice of an interrupt, such as a query of JDBC. */
    public Duration remaining() {
        return Duration.ofNanos(Math.max(0, end - Clock.now()));
    }

    boolean isTimeUp() {
        return isTimeUp;
    }

    /** Breaks it off, once. */
    void timeIsUp() {
        if (isTimeUp) return;
        isTimeUp = true; // first: the thread looks at it when it is interrupted
        interrupt.raise();
    }

    /**
     * What {@link Hold#step} does.
     *
     * @param <E> what it throws
     */
    @FunctionalInterface
    public interface Work<E extends Exception> {
        /** Its thread is interrupted when the time of the step is up. */
        void run(Step step) throws E;
    }
}
