package tenure;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import tenure.internal.Clock;
import tenure.internal.Lease;
import tenure.internal.Transport;

/** Calls a function for each grant of a long-lived request. It implements {@code run}, shares and elections. */
final class LeaderLoop {
    /** The active calls of {@code run}, each identified by its transport, its name and whether it is a share. */
    private static final Set<List<Object>> ACTIVE_RUNS = ConcurrentHashMap.newKeySet();
    /** The number of elections and calls of {@code run} in this process that compete for each single lock. */
    private static final Map<LockKey, Integer> CANDIDATES = new ConcurrentHashMap<>();

    /** The work under one hold. Returns true to end the loop, or false to wait for another grant. */
    interface Term<E extends Exception> {
        boolean serve(HoldState state) throws E;
    }

    private final Options options;
    private final Runnable onOverrun;
    private final Claim claim;
    private final Transport.Request request;
    private final boolean isShare;
    private final Set<HoldState> holds = ConcurrentHashMap.newKeySet();

    /** Sends the request. The caller must {@link #close} the loop. */
    LeaderLoop(Options options, int partitions, Runnable onOverrun) {
        this.options = options;
        this.onOverrun = onOverrun;
        isShare = partitions > 0;
        claim = new Claim(Claim.Kind.LOOP, options.address());
        Transport.Spec spec = new Transport.Spec(options.name(), partitions, 0, false, false, null, options.stopTime());
        request = options.transport().open(spec, claim);
        if (!isShare && CANDIDATES.merge(key(), 1, Integer::sum) > 1) {
            Log.warnOnce("candidates", "this process already takes part in the election for "
                    + Names.describe(options.name()) + ", and only one of its calls can lead at a time. Start all "
                    + "components from one election, or give each election its own lock name");
        }
    }

    /** Implements {@link TenureLock#run}. */
    static <E extends Exception> void run(Options options, int partitions, Work<E> work) throws E {
        if (partitions > 0) Names.validateSet(options.name(), partitions);
        if (Thread.currentThread().isInterrupted()) return;
        List<Object> key = List.of(options.transport(), options.name() == null ? "" : options.name(), partitions > 0);
        if (!ACTIVE_RUNS.add(key)) {
            throw new IllegalStateException("tenure: run is already active for " + Names.describe(options.name())
                    + " in this process. Use acquire to make threads take turns");
        }
        try {
            Runnable onOverrun = options.onOverrun() != null ? options.onOverrun() : LeaderLoop::halt;
            new LeaderLoop(options, partitions, onOverrun).runUntilShutdown(state -> call(work, state));
        } finally {
            ACTIVE_RUNS.remove(key);
        }
    }

    /** Waits for a grant and serves it. Returns false when the loop has ended. */
    <E extends Exception> boolean serveNext(Term<E> term) throws E, InterruptedException {
        Lease lease = claim.awaitGrant(Clock.NEVER);
        if (lease == null || serve(lease, term) || claim.isStopped()) return false;
        lease.request().release(lease);
        return true;
    }

    /** Sleeps for this many nanoseconds, or until the loop is stopped. */
    void sleep(long time) throws InterruptedException {
        claim.sleepUntil(Clock.now() + time);
    }

    /** Signals a loss to all running functions, and starts no others. */
    void stop() {
        if (isShare) request.declineMore();
        claim.stop();
        holds.forEach(HoldState::signalLoss);
    }

    boolean isStopped() {
        return claim.isStopped();
    }

    boolean isExiting() {
        return holds.stream().anyMatch(HoldState::isExiting);
    }

    /** Releases everything. All functions must have returned. */
    void close() {
        if (!isShare) CANDIDATES.compute(key(), (key, count) -> count == 1 ? null : count - 1);
        request.close();
        request.confirm();
    }

    private LockKey key() {
        return new LockKey(options.transport(), options.name());
    }

    private <E extends Exception> void runUntilShutdown(Term<E> term) throws E {
        StopHook hook = StopHook.add(this);
        try {
            if (isShare) serveShare(term);
            else while (serveNext(term)) continue;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            close();
            Log.flush();
            hook.remove();
        }
    }

    /** Returns true if the function completed its work. After a loss, its exceptions are only logged. */
    private static <E extends Exception> boolean call(Work<E> work, HoldState state) throws E {
        try {
            work.run(state.hold);
        } catch (Exception e) {
            if (!state.isLost()) {
                if (!isInterruption(e)) state.lease.markFailed();
                throw e;
            }
            state.logLateError(e);
        } catch (Error e) {
            if (!state.isLost()) state.lease.markFailed();
            throw e;
        }
        if (!state.isLost()) return true;

        state.throwFailure();
        return false;
    }

    private <E extends Exception> boolean serve(Lease lease, Term<E> term) throws E, InterruptedException {
        if (!claim.awaitStartable(lease, Clock.NEVER)) return false;
        HoldState state = HoldState.begin(lease, HoldState.Kind.MANAGED, options, onOverrun);
        holds.add(state);
        try {
            // A concurrent stop either finds the hold in the set, or is visible here.
            return !claim.isStopped() && term.serve(state);
        } finally {
            state.finish();
            holds.remove(state);
            state.awaitWarning();
        }
    }

    /** Serves each partition in its own thread until the loop is stopped, and then throws the first failure. */
    @SuppressWarnings("unchecked") // a partition's thread can fail only with E or an unchecked exception
    private <E extends Exception> void serveShare(Term<E> term) throws E {
        Map<String, Thread> threads = new HashMap<>();
        AtomicReference<Throwable> failure = new AtomicReference<>();
        try {
            for (Lease next; (next = claim.awaitGrant(Clock.NEVER)) != null; ) {
                Lease lease = next;
                Thread previous = threads.get(lease.name());
                Thread thread = new Thread(() -> servePartition(lease, previous, term, failure));
                thread.setName("tenure " + lease.name());
                thread.setDaemon(true);
                thread.start();
                threads.put(lease.name(), thread);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException e) {
            keepFirst(failure, e);
        } finally {
            stop();
            for (Thread thread : threads.values()) Threads.uninterruptibly(thread::join);
        }
        if (failure.get() instanceof Error error) throw error;
        if (failure.get() != null) throw (E) failure.get();
    }

    private void servePartition(Lease lease, Thread previous, Term<?> term, AtomicReference<Throwable> failure) {
        try {
            // The function may still be running under the partition's previous token.
            if (previous != null) Threads.uninterruptibly(previous::join);
            serve(lease, term);
        } catch (Exception | Error e) {
            keepFirst(failure, e);
            stop();
        }
        lease.request().release(lease);
    }

    /** The caller receives only the first failure of a share, so the others are logged. */
    private void keepFirst(AtomicReference<Throwable> failure, Throwable error) {
        if (failure.compareAndSet(null, error)) return;
        Log.warn("the share " + Json.quote(options.name()) + " is ending, and has had a further error", error);
    }

    /**
     * An interrupt is a request to stop, even if the work has wrapped it in another exception. The interrupt that ends
     * a step at its timeout is not.
     */
    private static boolean isInterruption(Exception e) {
        return Thread.currentThread().isInterrupted()
                || e instanceof InterruptedException
                || (e.getCause() instanceof InterruptedException && !(e instanceof TimeoutException));
    }

    private static void halt() {
        System.err.println("tenure: the function was still running at the lock's deadline. Exiting, because another "
                + "process may now hold the lock. Return from the function when its thread is interrupted. "
                + "A planned handover waits for at most TENURE_DRAIN_TIMEOUT.");
        Runtime.getRuntime().halt(1); // System.exit would wait for the function
    }
}
