import static java.util.logging.Level.WARNING;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tenure.Hold;
import tenure.LockLostException;
import tenure.Tenure;
import tenure.TenureLock;
import tenure.internal.Clock;
import tenure.internal.Lease;
import tenure.shedlock.TenureLockProvider;
import tenure.testing.FakeSidecar;

/** Blocks the client's timer thread, as a pause or a busy machine does. Every result must still follow the clock. */
@Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class LateTimerTest {
    private static final Duration SHORT = Duration.ofMillis(50);
    private static final Duration DAY = Duration.ofDays(1);

    private final FakeSidecar sidecar = FakeSidecar.install();
    private final CapturedLog log = new CapturedLog();
    private final Semaphore resume = new Semaphore(0);

    @BeforeEach
    void blockTimers() throws Exception {
        Semaphore blocked = new Semaphore(0);
        Method schedule = Class.forName("tenure.Timers").getDeclaredMethod("schedule", long.class, Runnable.class);
        schedule.setAccessible(true);
        schedule.invoke(null, 0, (Runnable) () -> {
            blocked.release();
            resume.acquireUninterruptibly();
        });
        blocked.acquire();
    }

    @AfterEach
    void uninstall() {
        resume.release();
        sidecar.close();
        log.close();
    }

    @Test
    void aLockIsAvailableAfterLockAtMostForAndNotBefore() throws Exception {
        SimpleLock first = lock(DAY).orElseThrow();
        assertTrue(lock(DAY).isEmpty());
        first = first.extend(SHORT, Duration.ZERO).orElseThrow();
        outlast(SHORT);
        SimpleLock second = lock(DAY).orElseThrow();
        first.unlock();
        assertTrue(lock(DAY).isEmpty());
        second.extend(SHORT, Duration.ZERO).orElseThrow();
        outlast(SHORT);
        Tenure.acquire("job", Duration.ZERO).close();
    }

    @Test
    void aLockThatExpiresDuringItsAcquisitionIsReleasedAtOnce() {
        assertTrue(lock(Duration.ofNanos(1)).isPresent());
        assertEquals(Set.of(), sidecar.held());
    }

    @Test
    void aJobThatOutlastsItsMaximumHoldTimeIsInterrupted() throws Exception {
        new TenureLock("job").maxHold(SHORT).tryRun(hold -> outlast(SHORT));
        assertEquals(1, log.count(WARNING, "was interrupted: its maximum hold time has elapsed"));
        assertFalse(Thread.interrupted());
    }

    @Test
    void aCheckAndTheEndOfABlockWaitForTheRenewal() throws Exception {
        try (Hold hold = Tenure.acquire("kept")) {
            renewOnceWaiting(pausePastDeadline(hold));
            assertFalse(hold.isLost());
            renewOnceWaiting(pausePastDeadline(hold));
        }
        assertEquals(0, log.count(WARNING, "\"kept\""));
    }

    @Test
    void aCheckEndsWithoutARenewalAndThePauseIsLoggedOnce() throws Exception {
        Hold hold = Tenure.acquire("silent");
        pausePastDeadline(hold);
        assertTrue(hold.isLost());
        assertThrows(LockLostException.class, hold::close);
        assertEquals(1, log.count(WARNING, "the lock \"silent\" was lost after this process was paused or blocked"));
        assertEquals(1, log.count(WARNING, "No renewal arrived in time"));
    }

    /** Ends the lease now, and waits until the heartbeat is late. */
    private static Lease pausePastDeadline(Hold hold) throws Exception {
        Object state = field(hold, "state").get(hold);
        Lease lease = (Lease) field(state, "lease").get(state);
        field(lease, "deadline").set(lease, Clock.now());
        outlast(Duration.ofMillis(100));
        return lease;
    }

    private static void renewOnceWaiting(Lease lease) {
        Thread caller = Thread.currentThread();
        CompletableFuture.runAsync(() -> {
            while (caller.getState() != Thread.State.TIMED_WAITING && caller.isAlive()) Thread.yield();
            long ttl = 2 * lease.stopTime();
            lease.extend(Clock.now(), ttl, Clock.now() + ttl);
        });
    }

    private static Field field(Object owner, String name) throws NoSuchFieldException {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }

    private static void outlast(Duration time) throws InterruptedException {
        Thread.sleep(time.toMillis() + 1);
    }

    private static Optional<SimpleLock> lock(Duration lockAtMostFor) {
        return new TenureLockProvider().lock(new LockConfiguration(Instant.now(), "job", lockAtMostFor, Duration.ZERO));
    }
}
