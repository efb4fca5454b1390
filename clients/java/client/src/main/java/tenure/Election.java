package tenure;

import java.util.Objects;
import java.util.function.Consumer;
import tenure.internal.Clock;

/**
 * Takes part in a leader election in the background, for a service that keeps serving while it is not the leader.
 * Start one with {@link Tenure#elect} or {@link TenureLock#elect}.
 */
public final class Election implements AutoCloseable {
    /** The delay after a callback has failed in a term that was ending anyway. */
    private static final long FAILURE_DELAY = Clock.SECOND;
    /** The pauses after consecutive failed terms, in seconds. The last one repeats. */
    private static final int[] PAUSES = {1, 1, 1, 2, 4, 8, 15};
    /** A term that lasts this long starts the pauses over, even if it ends in a failure. */
    private static final long GOOD_TERM = 15 * Clock.SECOND;

    private final Options options;
    private final Consumer<Hold> onElected;
    private final Runnable onRevoked;
    private final Thread thread;
    /** Keeps {@link #close} from missing a loop that is being replaced. */
    private final Object loopLock = new Object();
    private LeaderLoop loop;
    private volatile HoldState term;
    private boolean hasFailed;
    private int failedTerms;

    private Election(Options options, Consumer<Hold> onElected, Runnable onRevoked) {
        this.onElected = Objects.requireNonNull(onElected, "onElected");
        this.onRevoked = Objects.requireNonNull(onRevoked, "onRevoked");
        this.options = options;
        loop = new LeaderLoop(options, 0, options.onOverrunOrWarn());
        thread = Threads.newDaemon("tenure-election", this::campaign);
    }

    static Election start(Options options, Consumer<Hold> onElected, Runnable onRevoked) {
        Election election = new Election(options, onElected, onRevoked);
        election.thread.start();
        return election;
    }

    /** Whether this process is the leader. Each call compares the clock with the deadline, and sends no request. */
    public boolean isLeader() {
        HoldState current = term;
        return current != null && current.isValid();
    }

    /**
     * Leaves the election. If this process is the leader, waits for {@code onRevoked} and releases the lock. A call
     * from one of the callbacks does not wait.
     */
    @Override
    public void close() {
        synchronized (loopLock) {
            loop.stop();
        }
        if (Thread.currentThread() != thread) Threads.uninterruptibly(thread::join);
    }

    private void campaign() {
        try {
            do {
                serveUntilFailure();
            } while (rejoin());
        } catch (InterruptedException | RuntimeException e) {
            Log.error("this process has left the election because of an error", e);
        }
        Log.flush();
    }

    /** Ends the request after a failed term, because a lock that is granted during the pause would go unused. */
    private void serveUntilFailure() throws InterruptedException {
        hasFailed = false;
        try {
            while (loop.serveNext(this::lead)) {
                if (hasFailed) loop.sleep(FAILURE_DELAY);
                hasFailed = false;
            }
        } finally {
            loop.close();
        }
    }

    /** Pauses, and requests the lock again. Returns false if the election is closed. */
    private boolean rejoin() throws InterruptedException {
        if (loop.isStopped()) return false;
        int seconds = PAUSES[Math.min(failedTerms, PAUSES.length) - 1];
        Log.warn("rejoining the election in " + seconds + " s (consecutive failures: " + failedTerms + ")");
        loop.sleep(seconds * Clock.SECOND);

        synchronized (loopLock) {
            if (loop.isStopped()) return false;
            loop = new LeaderLoop(options, 0, options.onOverrunOrWarn());
            return true;
        }
    }

    /** Returns whether a failure ended the term. */
    private boolean lead(HoldState state) {
        long startedAt = Clock.now();
        term = state;
        Throwable failure = invoke("onElected", () -> onElected.accept(state.hold));
        if (failure != null && !state.isLost()) state.fail(failure);
        state.awaitLoss();
        term = null;
        // The loss interrupts this thread in order to end a blocking onElected, but onRevoked must run undisturbed.
        Thread.interrupted();
        invoke("onRevoked", onRevoked);
        Thread.interrupted();

        boolean isFailure = state.lease.hasFailed();
        if (!isFailure || Clock.now() - startedAt >= GOOD_TERM) failedTerms = 0;
        if (isFailure) failedTerms++;
        return isFailure;
    }

    /** Returns the callback's exception, or null. */
    private Throwable invoke(String name, Runnable callback) {
        try {
            callback.run();
            return null;
        } catch (Exception | Error e) {
            Log.error(name + " failed, which ends this term of leadership", e);
            hasFailed = true;
            return e;
        }
    }
}
