package tenure;

import java.time.Duration;
import java.util.concurrent.TimeoutException;

/**
 * The time for which this thread has the lock. It is renewed in the background.
 *
 * <p>When the lock is lost, the thread is interrupted: what it waits for throws an {@link InterruptedException}. A step
 * that is under way ends first.
 */
public final class Hold implements AutoCloseable {
    final HoldState state;

    Hold(HoldState state) {
        this.state = state;
    }

    /** The innermost one that this thread has, or null. With ShedLock, it is that of the job. */
    public static Hold current() {
        return HoldState.current();
    }

    /** That of the lock; null for the one without a name. In a share, it is such as {@code orders/5}. */
    public String name() {
        return state.lease.name();
    }

    /** Larger than that of every process that had the lock before. */
    public long token() {
        return state.lease.token();
    }

    /**
     * True when your function has to end: the lock is wanted elsewhere, or may soon be. After a pause of the process,
     * the call waits for the renewal; see "Pauses" in docs/reference/writing-a-client.md.
     */
    public boolean isLost() {
        return state.reportLoss();
    }

    /**
     * Registers a callback that runs once, in a new thread, when the lock is lost. Use it to cancel work that ignores
     * interrupts or runs in another thread. It is not called for a hold that ends normally.
     */
    public void onLost(Runnable callback) {
        state.onLost(callback);
    }

    /**
     * Reports that work in the background has failed. It logs the cause, signals a loss and starts a planned
     * handover, so the lock moves once the work has stopped, or at the drain timeout.
     *
     * <p>An election then rejoins after a pause, and a job is recorded as failed. {@code run} and {@code tryRun} throw
     * the cause, which they wrap in a {@link java.util.concurrent.CompletionException} unless it is a
     * {@link RuntimeException}. Closing a mutex always throws it wrapped, in a {@link LockLostException} if the work
     * has outlasted the deadline.
     *
     * <p>Any thread may call this method. It does not wait, and only logs the cause if the hold is lost or has ended.
     *
     * @param cause the error, or null if the work has stopped without one
     */
    public void fail(Throwable cause) {
        Throwable failure = cause != null ? cause : new IllegalStateException("the work has stopped");
        if (state.fail(failure)) Log.error("the work under " + Names.describe(name()) + " has failed", failure);
        else if (cause != null) state.logLateError(cause);
    }

    /** Another process is to have this lock of a share. Return when that suits: it is never taken from you. */
    public boolean isWanted() {
        return state.lease.isWanted();
    }

    /** The time until the lock is lost, as far as it is known now. It grows when the lock is renewed. */
    public Duration remaining() {
        return state.remaining();
    }

    /** {@link #step(Duration, Step.Work)} with any time that is left. */
    public <E extends Exception> void step(Step.Work<E> work) throws E, TimeoutException {
        step(Duration.ZERO, work);
    }

    /**
     * Does one piece of work. Throws a {@link LockLostException}, and begins nothing, once the lock is lost.
     *
     * @param atLeast do not begin with less time than this
     * @throws TimeoutException after an interrupt, because the time of the whole step is up. The function can go on
     */
    public <E extends Exception> void step(Duration atLeast, Step.Work<E> work) throws E, TimeoutException {
        Step step = state.beginStep(atLeast.toNanos());
        try {
            work.run(step);
        } catch (Exception e) {
            if (!step.isTimeUp()) throw e;
            TimeoutException timeout = new TimeoutException("the step timed out");
            timeout.initCause(e);
            throw timeout;
        } finally {
            state.endStep(step);
        }
    }

    /**
     * Counts both times from now, for the lock of {@link TenureLock#tryHold}.
     *
     * @param keep as in {@link TenureLock#keep}
     * @param atMost as in {@link TenureLock#atMost}
     * @return false if the lock is lost
     */
    public boolean extend(Duration keep, Duration atMost) {
        return state.extend(keep, atMost);
    }

    /**
     * Releases the lock of {@link TenureLock#acquire} or {@link TenureLock#tryHold}, once all steps have ended. Further
     * calls have no effect. {@code run}, {@code tryRun} and {@code elect} release their locks themselves.
     *
     * <p>In the hold's own thread, this clears the interrupt of a loss, unless the thread was already interrupted or
     * another of its holds is lost too. An interrupt that other code has sent since the loss is cleared with it.
     *
     * @throws LockLostException if the hold came from {@code acquire} and its last deadline has passed, or
     *     {@link #isLost}, {@link #remaining} or {@link #step} has reported a loss
     */
    @Override
    public void close() {
        state.close();
    }
}
