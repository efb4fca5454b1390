package tenure;

import java.util.Objects;
import java.util.function.Consumer;
import tenure.internal.Clock;

/**
 * Takes part in a leader election in the background, for a service that keeps serving while it is not the leader.
 * Start one with {@link Tenure#elect} or {@link TenureLock#elect}.
 */
public final class Election implements AutoCloseable {
    /** Prevents a callback that always fails from causing a tight loop of elections. */
    private static final long FAILURE_DELAY = Clock.SECOND;

    private final Consumer<Hold> onElected;
    private final Runnable onRevoked;
    private final LeaderLoop loop;
    private final Thread thread;
    private volatile HoldState term;
    private boolean hasFailed;

    private Election(Options options, Consumer<Hold> onElected, Runnable onRevoked) {
        this.onElected = Objects.requireNonNull(onElected, "onElected");
        this.onRevoked = Objects.requireNonNull(onRevoked, "onRevoked");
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
        loop.stop();
        if (Thread.currentThread() != thread) Threads.uninterruptibly(thread::join);
    }

    private void campaign() {
        try {
            while (loop.serveNext(this::lead)) {
                if (hasFailed) loop.sleep(FAILURE_DELAY);
                hasFailed = false;
            }
        } catch (InterruptedException | RuntimeException e) {
            Log.error("this process has left the election because of an error", e);
        } finally {
            loop.close();
        }
    }

    private boolean lead(HoldState state) {
        term = state;
        if (invoke("onElected", () -> onElected.accept(state.hold))) {
            state.awaitLoss();
        } else {
            if (!state.isLost()) state.lease.markFailed();
            state.signalLoss();
        }
        term = null;
        // The loss interrupts this thread in order to end a blocking onElected, but onRevoked must run undisturbed.
        Thread.interrupted();
        invoke("onRevoked", onRevoked);
        Thread.interrupted();
        return false;
    }

    private boolean invoke(String name, Runnable callback) {
        try {
            callback.run();
            return true;
        } catch (Exception | Error e) {
            Log.error(name + " failed, which ends this term of leadership", e);
            hasFailed = true;
            return false;
        }
    }
}
