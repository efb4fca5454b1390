package tenure.shedlock;

import java.time.Instant;
import java.util.Optional;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import tenure.Hold;
import tenure.LockUnknownException;
import tenure.TenureLock;
import tenure.shedlock.internal.Timing;

/**
 * Locks for ShedLock from the tenure sidecar of this pod, at TENURE_URL. No database is needed.
 *
 * <p>In a job, {@link Hold#current} has the fencing token. If the lock is lost before {@code lockAtMostFor}, because
 * the sidecar is away, the thread of the job is interrupted.
 *
 * <p>The holder's JVM enforces {@code lockAtMostFor}, which counts from the request for the lock. A frozen JVM keeps the
 * lock until it resumes or times out. A {@code lockAtLeastFor} that has been extended is recorded at the release.
 */
public final class TenureLockProvider implements ExtensibleLockProvider {
    @Override
    public Optional<SimpleLock> lock(LockConfiguration configuration) {
        // LockConfiguration has no getter for its creation time.
        Instant createdAt = configuration.getLockAtLeastUntil().minus(configuration.getLockAtLeastFor());
        TenureLock lock = new TenureLock(JobNames.toLockName(configuration.getName()))
                .calledAt(createdAt)
                .keep(configuration.getLockAtLeastFor())
                .atMost(configuration.getLockAtMostFor());
        boolean mayRun = Timing.applyCurrent(lock, configuration.getName(), configuration.getLockAtLeastFor());
        if (!mayRun) return Optional.empty();
        try {
            return lock.tryHold().map(hold -> new HeldLock(configuration, hold));
        } catch (LockUnknownException e) {
            throw new LockException("tenure: cannot lock " + configuration.getName() + ": " + e.getMessage(), e);
        }
    }

    private static final class HeldLock extends AbstractSimpleLock {
        private final Hold hold;

        HeldLock(LockConfiguration configuration, Hold hold) {
            super(configuration);
            this.hold = hold;
        }

        @Override
        protected void doUnlock() {
            hold.close();
        }

        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration next) {
            boolean isExtended = hold.extend(next.getLockAtLeastFor(), next.getLockAtMostFor());
            return isExtended ? Optional.of(new HeldLock(next, hold)) : Optional.empty();
        }
    }
}
