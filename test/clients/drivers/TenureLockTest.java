import static java.util.logging.Level.WARNING;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.Timeout;
import tenure.Election;
import tenure.Hold;
import tenure.LockLostException;
import tenure.LockTimeoutException;
import tenure.LockUnknownException;
import tenure.Tenure;
import tenure.TenureException;
import tenure.TenureLock;
import tenure.testing.FakeSidecar;

/** Tests the options of a lock, and the messages about their incorrect use. */
@Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class TenureLockTest {
    private static final Instant MIDNIGHT = Instant.parse("2026-01-01T00:00:00Z");
    private static final Duration HOUR = Duration.ofHours(1);

    private final FakeSidecar sidecar = FakeSidecar.install();
    private final CapturedLog log = new CapturedLog();

    @AfterEach
    void uninstall() {
        sidecar.close();
        log.close();
    }

    @Test
    void aCallUsesTheOptionsThatItsOwnThreadHasSet() throws Exception {
        TenureLock shared = new TenureLock("report");
        TenureLock mine = shared.due(MIDNIGHT);
        assertTrue(inOtherThread(() -> shared.due(MIDNIGHT.plus(HOUR)).tryRun(hold -> {})));
        assertTrue(mine.tryRun(hold -> {}));
        assertFalse(new TenureLock("report").due(MIDNIGHT).tryRun(hold -> {}));
    }

    @Test
    void anOptionChangesTheLockForLaterCallsInAllThreads() throws Exception {
        TenureLock shared = new TenureLock("exports");
        assertSame(shared, shared.permits(2));
        assertEquals("exports/0", shared.acquire().name());
        assertEquals("exports/1", inOtherThread(shared::acquire).name());
        inOtherThread(() -> shared.permits(3));
        assertEquals("exports/2", shared.acquire(Duration.ZERO).name());
    }

    @Test
    void aTickThatIsRoundedUpCountsAsCalledAtItsDueTime() {
        TenureLock tick = new TenureLock("report").period(HOUR).keep(Duration.ofMinutes(10));
        assertTrue(tick.calledAt(MIDNIGHT.minusSeconds(4)).tryRun(hold -> {}));
        TenureLock manual = new TenureLock("report").keep(Duration.ofMinutes(10));
        assertFalse(manual.calledAt(MIDNIGHT.plusSeconds(598)).tryRun(hold -> {}));
    }

    @Test
    void theWaitForTheComingOccurrenceDoesNotUseUpAtMost() throws Exception {
        long dueAt = System.currentTimeMillis() + 1_000;
        TenureLock lock = new TenureLock("report").period(Duration.ofMillis(dueAt)).atMost(Duration.ofMillis(100));
        try (Hold hold = lock.tryHold().orElseThrow()) {
            while (!hold.isLost()) Thread.sleep(10);
        }
        assertTrue(System.currentTimeMillis() >= dueAt);
    }

    @Test
    void jobOptionsOutsideAJobAreRejected() {
        TenureLock lock = new TenureLock("digest").due(MIDNIGHT).period(HOUR).keep(HOUR).atMost(HOUR);
        lock.calledAt(MIDNIGHT).retryFailed(true);
        List<Executable> calls =
                List.of(lock::acquire, () -> lock.run(hold -> {}), () -> lock.elect(hold -> {}, () -> {}));
        for (Executable call : calls) {
            String message = assertThrows(IllegalStateException.class, call).getMessage();
            assertTrue(message.contains("due or period or calledAt or keep or atMost or retryFailed"), message);
        }
    }

    @Test
    void aJobThatWasInterruptedIsNotRetried() {
        TenureLock job = new TenureLock("import").retryFailed(true);
        assertThrows(InterruptedException.class, () -> job.due(MIDNIGHT).tryRun(hold -> {
            throw new InterruptedException();
        }));
        assertFalse(job.tryRun(hold -> {}));
        assertTrue(job.due(MIDNIGHT.plus(HOUR)).tryRun(hold -> Thread.currentThread().interrupt()));
        assertTrue(Thread.interrupted());
        assertFalse(job.tryRun(hold -> {}));
        assertEquals(2, log.count(WARNING, "\"import\": this occurrence has already started and was interrupted"));
    }

    @Test
    void aJobThatEndsWithAnErrorHasFailed() {
        TenureLock job = new TenureLock("import").due(MIDNIGHT).retryFailed(true);
        assertThrows(StackOverflowError.class, () -> job.tryRun(hold -> {
            throw new StackOverflowError();
        }));
        assertTrue(job.tryRun(hold -> {}));
    }

    @Test
    void aFunctionThatClosesItsHoldEarlyDoesNotClaimSuccess() {
        TenureLock job = new TenureLock("import").due(MIDNIGHT).retryFailed(true);
        assertTrue(job.tryRun(Hold::close));
        assertFalse(job.tryRun(hold -> {}));
        assertEquals(1, log.count(WARNING, "this occurrence has already run"));
    }

    @Test
    void closingAJobsHoldDoesNotClaimSuccess() {
        TenureLock job = new TenureLock("import").due(MIDNIGHT);
        job.tryHold().orElseThrow().close();
        assertFalse(job.retryFailed(true).tryRun(hold -> {}));
        assertEquals(1, log.count(WARNING, "this occurrence has already run"));
    }

    @Test
    void aTimeoutNamesAHolderInThisProcess() throws Exception {
        Tenure.acquire("orders/31");
        assertTrue(timeoutOf(new TenureLock("orders/31")).endsWith("already holds it, and locks are not reentrant"));
        assertTrue(inOtherThread(() -> timeoutOf(new TenureLock("orders/31"))).endsWith("call in this process"));

        TenureLock exports = new TenureLock("exports").permits(2);
        exports.acquire();
        exports.acquire();
        assertTrue(timeoutOf(exports).endsWith("not reentrant"));

        new TenureLock("quotes/6").interruptOnLoss(false).acquire();
        assertTrue(timeoutOf(new TenureLock("quotes/6")).endsWith("call in this process"));
    }

    @Test
    void waitingIndefinitelyForAnOwnLockIsReported() throws Exception {
        Hold first = Tenure.acquire("orders/32");
        CompletableFuture.runAsync(() -> {
            while (sidecar.waiters("orders/32") == 0) Thread.yield();
            first.close();
        });
        Tenure.acquire("orders/32").close();
        assertEquals(1, log.count(WARNING, "\"orders/32\", which may never end: this thread already holds it"));
    }

    @Test
    void aSecondElectionForOneLockIsReported() {
        TenureLock lock = new TenureLock("mailer");
        lock.elect(hold -> {}, () -> {}).close();
        Election first = lock.elect(hold -> {}, () -> {});
        new TenureLock("indexer").elect(hold -> {}, () -> {}).close();
        assertEquals(0, log.count(WARNING, "already"));
        lock.elect(hold -> {}, () -> {}).close();
        assertEquals(1, log.count(WARNING, "already takes part in the election for the lock \"mailer\""));
        first.close();
    }

    @Test
    void theExceptionsHaveACommonBaseType() {
        for (Class<?> type : List.of(LockLostException.class, LockTimeoutException.class, LockUnknownException.class)) {
            assertEquals(TenureException.class, type.getSuperclass());
        }
    }

    private static String timeoutOf(TenureLock lock) {
        return assertThrows(LockTimeoutException.class, () -> lock.acquire(Duration.ofMillis(10))).getMessage();
    }

    private static <T> T inOtherThread(Callable<T> task) throws Exception {
        FutureTask<T> future = new FutureTask<>(task);
        new Thread(future).start();
        return future.get();
    }
}
