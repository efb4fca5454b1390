package tenure.spring.election;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.springframework.context.support.AbstractApplicationContext;
import tenure.Election;
import tenure.Hold;
import tenure.Leader;
import tenure.LeaderWatch;
import tenure.TenureLock;
import tenure.internal.Transport;

/** Runs the election from one start of the application to its stop, and keeps each lock until the work has stopped. */
final class Campaign {
    static final String STOP_TIMEOUT = "spring.lifecycle.timeout-per-shutdown-phase";
    static final Logger LOG = System.getLogger("tenure");
    /** Lets another pod take over before this one is a candidate again. */
    private static final long YIELD_PAUSE_MS = 1_000;
    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

    private final AbstractApplicationContext context;
    private final Duration stopTimeout;
    private final ReceiveTimeout receiveTimeout;
    private final Transport fake = Transport.OVERRIDE.get();
    private final LeaderWatch watch = new TenureLock().watchLeader(leader -> {});
    private final Semaphore leaveRequests = new Semaphore(0);
    /** Completes when the last event has been delivered. */
    private final CompletableFuture<Void> notified = new CompletableFuture<>();
    private final CompletableFuture<Void> ended = new CompletableFuture<>();

    /** The time of each thread's latest check, if that check found this application to be the leader. */
    private final Map<Thread, Long> leaderChecks = Collections.synchronizedMap(new WeakHashMap<>());

    private volatile Election current;
    /** The runs that have outlasted their term and keep this application out of the election, or null. */
    private volatile ScheduledRuns overdue;
    private volatile Hold latestHold;
    private volatile Thread listenerThread;
    private volatile ListenerContainers containers;
    private volatile boolean hasExpired;
    private volatile boolean isShuttingDown;
    private volatile boolean haveBeansStopped;
    private volatile boolean haveMessagesTimedOut;

    Campaign(AbstractApplicationContext context, Duration stopTimeout) {
        this.context = context;
        this.stopTimeout = stopTimeout;
        this.receiveTimeout = new ReceiveTimeout(context);
    }

    void start() {
        // The first election is created in this thread, so that it uses the same fake as the watch.
        Election first = elect();
        Thread thread = new Thread(() -> run(first), "tenure-campaign");
        // A standby without a web server may have no other thread that keeps the JVM alive.
        thread.setDaemon(false);
        thread.start();
    }

    Optional<Hold> hold() {
        Optional<Hold> hold = Optional.ofNullable(latestHold).filter(latest -> !latest.isLost());
        if (hold.isPresent()) leaderChecks.put(Thread.currentThread(), System.nanoTime());
        else leaderChecks.remove(Thread.currentThread());
        return hold;
    }

    Optional<Leader> leader() {
        return watch.leader();
    }

    boolean hasFakeChanged() {
        return fake != Transport.OVERRIDE.get();
    }

    /** Ends the current term without a failure, and does not wait. */
    void yieldTerm() {
        if (hold().isPresent()) leaveRequests.release();
    }

    /** Leaves the election and waits for the listeners, but keeps the lock until {@link #end}. */
    void beginShutdown() {
        isShuttingDown = true;
        leaveRequests.release();
        if (isStoppedByListener()) return;
        notified.completeOnTimeout(null, stopTimeout.toMillis(), TimeUnit.MILLISECONDS).join();
    }

    /** Delays the shutdown even if the lock has expired, because a message handler needs the other beans. */
    void awaitMessages() {
        long startedAtNs = System.nanoTime();
        while (containers != null && !containers.unfinished().isEmpty() && !haveMessagesTimedOut) {
            LockSupport.parkNanos(POLL_INTERVAL.toNanos());
            haveMessagesTimedOut = System.nanoTime() - startedAtNs > stopTimeout.toNanos();
        }
        if (haveMessagesTimedOut) warnOfTimeout("continuing the shutdown", containers.unfinished());
    }

    /** Leaves the election and allows the release of the lock. Returns what the caller should wait for. */
    CompletableFuture<Void> end() {
        haveBeansStopped = true;
        isShuttingDown = true;
        leaveRequests.release();
        return isStoppedByListener() || haveMessagesTimedOut ? CompletableFuture.completedFuture(null) : ended;
    }

    private Election elect() {
        return current = new TenureLock().onOverrun(this::onOverrun).elect(this::onElected, this::onRevoked);
    }

    private void run(Election first) {
        try (watch) {
            for (Election election = first; election != null; election = isShuttingDown ? null : elect()) {
                leaveRequests.acquireUninterruptibly();
                election.close();

                leaveRequests.drainPermits();
                pause();
            }
        } catch (InterruptedException e) {
            LOG.log(Level.ERROR, "tenure: this application has left the election because of an interrupt", e);
        } finally {
            notified.complete(null);
            ended.complete(null);
        }
    }

    private void pause() throws InterruptedException {
        while (!isShuttingDown) {
            leaveRequests.tryAcquire(YIELD_PAUSE_MS, TimeUnit.MILLISECONDS);
            if (overdue == null || overdue.matching(this::actsAsLeader).isEmpty()) break;
        }
        if (overdue != null && !isShuttingDown) LOG.log(Level.INFO, "tenure: rejoining the election");
        overdue = null;
    }

    private void onElected(Hold hold) {
        listenerThread = Thread.currentThread();
        latestHold = hold;
        hasExpired = false;

        LOG.log(Level.INFO, "tenure: leadership was granted with token " + hold.token());
        receiveTimeout.checkAround(() -> Events.publish(context, new LeadershipGrantedEvent(hold)));
    }

    private void onRevoked() {
        LOG.log(Level.INFO, "tenure: leadership was revoked");
        containers = new ListenerContainers(context.getBeanFactory());
        try {
            Events.publishDespiteFailures(context, new LeadershipRevokedEvent(latestHold));
        } finally {
            awaitWork();
        }
    }

    private void onOverrun() {
        // This runs in a thread of its own, so the next term may have begun.
        if (hold().isEmpty()) hasExpired = true;
        LOG.log(Level.WARNING, "tenure: the application was still stopping its work at the last deadline of its "
                + "leadership, so another pod may now lead. A planned handover waits for at most TENURE_DRAIN_TIMEOUT");
    }

    /**
     * The end of the process limits the wait in a shutdown. Otherwise it needs a timeout, or a method that never
     * returns would leave the group with a leader that does no work.
     */
    private void awaitWork() {
        long startedAtNs = System.nanoTime();
        ScheduledRuns runs = new ScheduledRuns(context);
        List<?> work = unfinished(runs);
        if (!work.isEmpty()) LOG.log(Level.INFO, "tenure: keeping the lock until this work has ended: " + work);

        while (!hasExpired && (!work.isEmpty() || isShuttingDown && !haveBeansStopped)) {
            if (isShuttingDown) {
                notified.complete(null);
            } else if (System.nanoTime() - startedAtNs > stopTimeout.toNanos()) {
                warnOfTimeout("releasing the lock", work);
                break;
            }
            LockSupport.parkNanos(POLL_INTERVAL.toNanos());
            work = unfinished(runs);
        }
        if (!isShuttingDown) leaveIfOccupied(runs);
    }

    /**
     * A stuck thread could not do the work of the next term. A long run is no reason to leave if it has never
     * acted as the leader, or has noticed the revocation, because such a method runs in every replica.
     */
    private void leaveIfOccupied(ScheduledRuns runs) {
        List<String> stuck = runs.matching(this::actsAsLeader);
        if (stuck.isEmpty()) return;

        LOG.log(Level.WARNING, "tenure: leaving the election until these runs have ended: " + stuck);
        overdue = runs;
        // The campaign's thread would close the election only after it had requested the lock again.
        current.close();
        leaveRequests.release();
    }

    /** A pool reuses its threads, so a check from before the run's start was made by another run. */
    private boolean actsAsLeader(Run run) {
        Long checkedAtNs = leaderChecks.get(run.thread());
        return checkedAtNs != null && checkedAtNs - run.startedAtNs() >= 0;
    }

    /** In a shutdown, an executor's own settings decide whether Spring waits for its asynchronous runs. */
    private List<?> unfinished(ScheduledRuns runs) {
        return Stream.concat(runs.unfinished(!isShuttingDown).stream(), containers.unfinished().stream()).toList();
    }

    private static void warnOfTimeout(String action, List<?> work) {
        LOG.log(Level.WARNING, "tenure: " + action + " although this work is still running: " + work
                + ". To wait longer, raise " + STOP_TIMEOUT);
    }

    /** A listener that closes the context or calls System.exit cannot return while the shutdown waits for it. */
    private boolean isStoppedByListener() {
        Thread thread = listenerThread;
        if (thread == null) return false;
        return thread == Thread.currentThread() || Arrays.stream(thread.getStackTrace()).anyMatch(frame ->
                frame.getClassName().equals("java.lang.Runtime") && frame.getMethodName().equals("exit"));
    }
}
