import static java.util.logging.Level.WARNING;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tenure.Hold;
import tenure.LockLostException;
import tenure.Tenure;
import tenure.TenureLock;
import tenure.Work;
import tenure.testing.FakeSidecar;

/** Tests that work which fails or is cut short is reported, in the ways that are specific to Java. */
@Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class EndingsTest {
    private final FakeSidecar sidecar = FakeSidecar.install();
    private final CapturedLog log = new CapturedLog();

    @AfterEach
    void uninstall() {
        sidecar.close();
        log.close();
    }

    @Test
    void runDoesNotLogACancellation() throws Exception {
        runAfterDrain(hold -> Thread.sleep(60_000));
        runAfterDrain(hold -> hold.step(step -> {}));
        runAfterDrain(hold -> {
            throw new IOException(new CancellationException());
        });
        assertEquals(0, log.count(WARNING, ""));
    }

    @Test
    void runLogsAResourceThatFailsToCloseDuringACancellation() throws Exception {
        Closeable buffer = () -> {
            throw new IOException("a failure that the test expects");
        };
        runAfterDrain(hold -> {
            try (buffer) {
                Thread.sleep(60_000);
            }
        });
        assertEquals(1, log.count(WARNING, "has failed after it was told to stop"));
    }

    @Test
    void aShareLogsTheErrorThatItCannotThrow() {
        CyclicBarrier started = new CyclicBarrier(2);
        assertThrows(AssertionError.class, () -> new TenureLock().share("orders", 2).interruptOnLoss(false).run(hold -> {
            started.await();
            throw new AssertionError("a failure that the test expects");
        }));
        assertEquals(1, log.count(WARNING, "has had a further error"));
    }

    @Test
    void aMutexFailsIfRemainingHasReportedTheLoss() throws Exception {
        Hold hold = Tenure.acquire("export");
        sidecar.drain("export");
        assertEquals(Duration.ZERO, hold.remaining());
        assertThrows(LockLostException.class, hold::close);
    }

    @Test
    void aMutexFailsIfAStepHasReportedTheLoss() throws Exception {
        Hold hold = Tenure.acquire("export");
        sidecar.drain("export");
        assertThrows(LockLostException.class, () -> hold.step(step -> {}));
        assertThrows(LockLostException.class, hold::close);
    }

    @Test
    void aMutexThrowsTheFailureThatItsWorkHasReported() throws Exception {
        Hold hold = Tenure.acquire("export");
        RuntimeException failure = new IllegalStateException("a failure that the test expects");
        hold.fail(failure);
        assertSame(failure, assertThrows(CompletionException.class, hold::close).getCause());
    }

    @Test
    void aMutexReportsAnOverrunAfterAFailure() throws Exception {
        Hold hold = Tenure.acquire("export");
        RuntimeException failure = new IllegalStateException("a failure that the test expects");
        hold.fail(failure);
        sidecar.revoke("export");
        assertSame(failure, assertThrows(LockLostException.class, hold::close).getCause());
    }

    @Test
    void aJobWhoseWorkHasReportedAFailureHasFailed() {
        TenureLock job = new TenureLock("import").due(Instant.EPOCH).retryFailed(true);
        RuntimeException failure = new IllegalStateException("a failure that the test expects");
        assertSame(failure, assertThrows(IllegalStateException.class, () -> job.tryRun(hold -> hold.fail(failure))));
        assertTrue(job.tryRun(hold -> {}));
    }

    /** Calls the function in a first term that is draining. The second term ends the call. */
    private void runAfterDrain(Work<Exception> work) throws Exception {
        AtomicBoolean hasRun = new AtomicBoolean();
        Tenure.run("worker", hold -> {
            if (hasRun.getAndSet(true)) return;
            sidecar.drain("worker");
            work.run(hold);
        });
    }
}
