package tenure;

import java.lang.System.Logger.Level;
import java.util.Locale;
import java.util.concurrent.CountDownLatch;
import tenure.internal.Clock;
import tenure.internal.Lease;

/**
 * Applies the rule for pauses in docs/reference/writing-a-client.md to one lease: the sidecar may have kept the lock
 * during a pause of this process, and gets time to renew it. The hold's monitor guards the state.
 */
final class PauseGrace {
    /** Enough for a round trip to the sidecar on a busy machine. */
    private static final long MIN_GRACE = 250 * Clock.MS;
    /** Bounds the time for which work that makes no checks continues without a valid lease. */
    private static final long MAX_GRACE = Clock.SECOND;
    /** A blocked log handler must not prevent the exit after an overrun. */
    private static final long WARNING_TIMEOUT = Clock.SECOND;

    private final Lease lease;
    /** The deadline to which the next field applies. */
    private long deadline = -1;
    private long latestEnd;
    private volatile CountDownLatch warned;

    PauseGrace(Lease lease) {
        this.lease = lease;
    }

    /** Returns the time from which the lock counts as lost unless it is renewed. */
    long end(long now) {
        // A concurrent renewal must not start the wait for its own deadline.
        long current = lease.deadline();
        long stopAt = current - lease.stopTime();
        if (now < stopAt && !lease.isLost()) return stopAt;
        Timers.Pause pause = observePause(current);
        if (pause == null || lease.isLost()) return now;
        long left = deadline - pause.end();
        long grace = left <= 0 ? MAX_GRACE : Math.max(MIN_GRACE, Math.min(MAX_GRACE, left / 2));
        return Math.min(pause.end() + grace, latestEnd);
    }

    /** Explains a loss if a pause lasted past the deadline. Otherwise no timeout of the sidecar can be the cause. */
    void warnOfLoss() {
        Timers.Pause pause = Timers.longestPauseSince(lease.deadline());
        if (pause == null || lease.isSimulatedExpiry()) return;
        double seconds = (double) pause.length() / Clock.SECOND;
        // Only the default lock is polled with continuous=true.
        String setting = lease.name() == null ? "TENURE_RENEWAL_TIMEOUT" : "TENURE_APPLICATION_TIMEOUT";
        // A timeout of the sidecar can be the cause only if the sidecar has ended the hold.
        String advice = lease.isLost()
                ? "To tolerate longer pauses, raise " + setting + " in the sidecar, "
                        + "and TENURE_LEASE_DURATION if the sidecar was paused too"
                : "No renewal arrived in time. "
                        + "Give this process and its sidecar more CPU, or request fewer locks at once";
        warned = new CountDownLatch(1);
        Threads.startDaemon("tenure-log", () -> {
            Log.inCaller(Level.WARNING, String.format(Locale.ROOT, "%s was lost after this process was paused or "
                    + "blocked for %.1f s. %s", Names.describe(lease.name()), seconds, advice));
            warned.countDown();
        });
    }

    /**
     * Waits until the warning has been logged, because the process may exit next. Returns false if there is none. Call
     * this without the hold's monitor.
     */
    boolean awaitWarning() {
        if (warned == null) return false;
        Threads.awaitUninterruptibly(warned, WARNING_TIMEOUT);
        return true;
    }

    private Timers.Pause observePause(long currentDeadline) {
        if (deadline != currentDeadline) {
            deadline = currentDeadline;
            latestEnd = Clock.now() + MAX_GRACE;
        }
        return Timers.latestPause();
    }
}
