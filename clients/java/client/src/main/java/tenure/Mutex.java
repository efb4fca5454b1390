package tenure;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import tenure.internal.Clock;
import tenure.internal.Lease;
import tenure.internal.Transport;

/** Acquires a named lock, or one slot of a semaphore. */
final class Mutex {
    private static final int MAX_PERMITS = 64;
    /** How long a try waits for the state of the lock to be known. */
    private static final long TRY_TIMEOUT = 2 * Clock.SECOND;

    private final Options options;
    private final boolean isTry;
    private final long until;
    /** The latest attempt, which explains a timeout. */
    private Claim claim;

    private Mutex(Options options, Duration timeout) {
        this.options = options;
        isTry = timeout != null && (timeout.isZero() || timeout.isNegative());
        until = isTry ? Clock.now() + TRY_TIMEOUT : Clock.after(Clock.now(), timeout);
    }

    /** A null timeout waits indefinitely. */
    static Hold acquire(Options options, int permits, Duration timeout) throws InterruptedException {
        List<String> slots = slotsOf(options.name(), permits);
        if (Thread.interrupted()) throw new InterruptedException();
        Mutex mutex = new Mutex(options, timeout);
        Lease lease = mutex.isTry ? mutex.tryEach(slots) : mutex.acquireAny(slots);
        if (lease == null) throw new LockTimeoutException(options.name(), mutex.claim.explain());
        return HoldState.begin(lease, HoldState.Kind.MUTEX, options.maxHold(), options.onOverrun()).hold;
    }

    private static List<String> slotsOf(String name, int permits) {
        if (permits < 1 || permits > MAX_PERMITS) {
            throw new IllegalArgumentException("tenure: permits must be 1 to " + MAX_PERMITS + ", but is " + permits);
        }
        if (permits == 1) return List.of(name);
        Names.validateSet(name, permits);
        List<String> slots = new ArrayList<>();
        for (int slot = 0; slot < permits; slot++) slots.add(name + "/" + slot);
        return slots;
    }

    private Lease tryEach(List<String> slots) throws InterruptedException {
        for (String slot : slots) {
            Lease lease = acquireAny(List.of(slot));
            if (lease != null || !claim.isDenied()) return lease;
        }
        return null;
    }

    /** Requests all slots and keeps the first grant. Starts over if that grant is lost before it can be used. */
    private Lease acquireAny(List<String> slots) throws InterruptedException {
        do {
            claim = new Claim(Claim.Kind.MUTEX, options.address());
            List<Transport.Request> requests = new ArrayList<>();
            try {
                for (String slot : slots) {
                    Transport.Spec spec = new Transport.Spec(slot, 0, isTry, !isTry, null, options.stopTime());
                    requests.add(options.transport().open(spec, claim));
                }
                Lease lease = claim.awaitGrant(until);
                if (lease == null) return null;
                Transport.Request winner = requests.get(slots.indexOf(lease.name()));
                for (Transport.Request request : requests) {
                    if (request != winner) request.close(0);
                }
                if (claim.awaitStartable(lease, until)) {
                    requests.clear();
                    return lease;
                }
            } finally {
                for (Transport.Request request : requests) request.close(0);
                for (Transport.Request request : requests) request.flush();
            }
        } while (Clock.now() < until);
        return null;
    }
}
