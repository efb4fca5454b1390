package tenure.testing;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import tenure.internal.Clock;
import tenure.internal.Lease;
import tenure.internal.Transport;

/**
 * An in-memory sidecar for unit tests. While it is installed, it serves every call that does not set a URL. It grants
 * free locks immediately with increasing tokens, queues other callers in order, and skips duplicate runs of jobs.
 *
 * <pre>{@code
 * try (FakeSidecar sidecar = FakeSidecar.install()) {
 *     sidecar.deny("orders/7");
 *     assertThrows(LockTimeoutException.class, () -> service.charge(7));
 * }
 * }</pre>
 *
 * <p>One fake serves the whole JVM, so tests that install one cannot run in parallel.
 */
public final class FakeSidecar implements AutoCloseable {
    /** The name that stands for the default lock in the methods of this class. */
    public static final String DEFAULT_LOCK = "";

    /** Leases are never renewed, but outlast any test or debugging session. */
    private static final long LEASE = 7 * 24 * 3_600 * Clock.SECOND;
    private static final String THIS_POD = "test-pod";
    private static final String OTHER_POD = "other-pod";

    private final Transport transport = this::open;
    /** The open requests, in order of arrival. */
    private final Set<FakeRequest> requests = new LinkedHashSet<>();
    private final Map<String, Lease> held = new HashMap<>();
    private final Set<String> denied = new HashSet<>();
    private final Map<String, List<Run>> runs = new HashMap<>();
    private long lastToken;
    private boolean isClosed;

    /** A run of a job. Times are in milliseconds since the Unix epoch. */
    private record Run(Transport.Job job, long keepUntil) {
        boolean excludes(Transport.Job other) {
            if (job.dueAt() != null && other.dueAt() != null) return job.dueAt().equals(other.dueAt());
            return keepUntil > job.calledAt() && other.calledAt() < keepUntil;
        }
    }

    private FakeSidecar() {}

    /**
     * Installs a new fake until it is closed.
     *
     * @throws IllegalStateException if another fake is installed
     */
    public static FakeSidecar install() {
        FakeSidecar sidecar = new FakeSidecar();
        if (!Transport.OVERRIDE.compareAndSet(null, sidecar.transport)) {
            throw new IllegalStateException("tenure: another FakeSidecar is installed. Close it first");
        }
        return sidecar;
    }

    /** Undoes {@link #deny}, and grants the lock to the first waiter. */
    public synchronized void grant(String name) {
        denied.remove(name);
        assignLocks();
    }

    /**
     * Behaves as if another pod held the lock until {@link #grant} is called: callers wait, and jobs are skipped. A
     * current hold is not affected. The name of a set or a semaphore denies all of its numbered locks.
     */
    public synchronized void deny(String name) {
        denied.add(Objects.requireNonNull(name, "name"));
    }

    /**
     * Makes the current hold lose the lock as if its last deadline had passed, but never exits the process. The next
     * caller acquires the lock unless it is denied.
     *
     * @throws IllegalStateException if the lock is not held
     */
    public synchronized void revoke(String name) {
        Lease lease = held.remove(name);
        if (lease == null) throw new IllegalStateException("tenure: cannot revoke \"" + name + "\": it is not held");
        lease.simulateExpiry();
        assignLocks();
    }

    /** Returns a snapshot of the names of the held locks, in alphabetical order. */
    public synchronized Set<String> held() {
        return Collections.unmodifiableSet(new TreeSet<>(held.keySet()));
    }

    /** Returns the number of callers that are waiting for the lock. */
    public synchronized int waiters(String name) {
        return (int) requests.stream().filter(request -> request.isWaitingFor(name)).count();
    }

    /** Uninstalls the fake, revokes all holds and fails all waiting calls. */
    @Override
    public synchronized void close() {
        Transport.OVERRIDE.compareAndSet(transport, null);
        isClosed = true;
        held.values().forEach(Lease::simulateExpiry);
        held.clear();
        requests.forEach(FakeRequest::rejectAsClosed);
        requests.clear();
    }

    private synchronized Transport.Request open(Transport.Spec spec, Transport.Listener listener) {
        FakeRequest request = new FakeRequest(spec, listener);
        listener.onConnected();
        String name = request.names.get(0);
        String holder = held.containsKey(name) ? THIS_POD : isDenied(name) ? OTHER_POD : null;
        String reason = held.containsKey(name) ? "other-process" : "follower";
        if (isClosed) {
            request.rejectAsClosed();
        } else if (spec.isTry() && holder != null) {
            listener.onDenied(holder, reason);
        } else if (spec.job() != null && !recordRun(name, spec.job())) {
            listener.onDenied(THIS_POD, "already-ran");
        } else {
            if (holder != null) listener.onWaiting(holder, reason, null);
            requests.add(request);
            assignLocks();
        }
        return request;
    }

    private boolean recordRun(String name, Transport.Job job) {
        List<Run> previous = runs.computeIfAbsent(name, key -> new ArrayList<>());
        if (previous.stream().anyMatch(run -> run.excludes(job))) return false;
        return previous.add(new Run(job, job.calledAt() + job.keepMs()));
    }

    private boolean isDenied(String name) {
        return denied.contains(name) || denied.contains(name.replaceFirst("(?<=.)/\\d+$", ""));
    }

    private void assignLocks() {
        for (FakeRequest request : requests) {
            for (String name : request.names) {
                if (!held.containsKey(name) && request.isWaitingFor(name) && !isDenied(name)) request.grant(name);
            }
        }
    }

    private final class FakeRequest implements Transport.Request {
        final Transport.Spec spec;
        final Transport.Listener listener;
        final List<String> names = new ArrayList<>();
        /** The unreleased grants by name, including revoked ones. */
        final Map<String, Lease> leases = new HashMap<>();
        boolean acceptsMore = true;

        FakeRequest(Transport.Spec spec, Transport.Listener listener) {
            this.spec = spec;
            this.listener = listener;
            for (int index = 0; index < spec.partitions(); index++) names.add(spec.name() + "/" + index);
            if (!spec.isShare()) names.add(keyOf(spec.name()));
        }

        boolean isWaitingFor(String name) {
            return acceptsMore && !leases.containsKey(name) && names.contains(name);
        }

        void grant(String name) {
            Lease lease = new Lease(this, spec.name() == null ? null : name, ++lastToken, spec.stopTime(), LEASE);
            long now = Clock.now();
            lease.extend(now, LEASE, now + LEASE);
            leases.put(name, lease);
            held.put(name, lease);
            listener.onGranted(lease);
        }

        void rejectAsClosed() {
            listener.onRejected("closed", "the FakeSidecar was closed");
        }

        @Override
        public void release(Lease lease) {
            synchronized (FakeSidecar.this) {
                leases.remove(keyOf(lease.name()), lease);
                held.remove(keyOf(lease.name()), lease);
                if (requests.remove(this)) requests.add(this); // moves to the end of the queue
                assignLocks();
            }
        }

        @Override
        public void abandon(Lease lease) {
            synchronized (FakeSidecar.this) {
                if (held.get(keyOf(lease.name())) == lease) revoke(keyOf(lease.name()));
            }
        }

        @Override
        public void declineMore() {
            synchronized (FakeSidecar.this) {
                acceptsMore = false;
            }
        }

        @Override
        public void close(long keepMs) {
            synchronized (FakeSidecar.this) {
                if (!requests.remove(this)) return;
                leases.forEach(held::remove);
                if (spec.job() != null && keepMs != KEEP_UNCHANGED) {
                    List<Run> recorded = runs.get(spec.name());
                    recorded.removeIf(run -> run.job() == spec.job());
                    if (keepMs > 0) recorded.add(new Run(spec.job(), System.currentTimeMillis() + keepMs));
                }
                assignLocks();
            }
        }
    }

    private static String keyOf(String name) {
        return name == null ? DEFAULT_LOCK : name;
    }
}
