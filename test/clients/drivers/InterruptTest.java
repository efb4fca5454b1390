import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tenure.Hold;
import tenure.LockLostException;
import tenure.Step;
import tenure.Tenure;
import tenure.TenureLock;
import tenure.Work;
import tenure.internal.Lease;
import tenure.testing.FakeSidecar;

/** Tests how holds and steps share the interrupt status of their thread with each other and with the application. */
@Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class InterruptTest {
    private final FakeSidecar sidecar = FakeSidecar.install();

    @AfterEach
    void uninstall() {
        sidecar.close();
    }

    @ParameterizedTest
    @CsvSource({"outer, inner, false", "inner, outer, false", "outer, inner, true", "inner, outer, true"})
    void anOuterHoldStaysInterrupted(String first, String second, boolean consumes) throws Exception {
        Hold outer = Tenure.acquire("outer");
        Hold inner = Tenure.acquire("inner");
        sidecar.revoke(first);
        if (consumes) assertTrue(Thread.interrupted());
        sidecar.revoke(second);
        if (consumes) assertTrue(Thread.interrupted());
        assertThrows(LockLostException.class, inner::close);
        assertTrue(Thread.currentThread().isInterrupted());
        assertThrows(LockLostException.class, outer::close);
        assertFalse(Thread.currentThread().isInterrupted());
    }

    @Test
    void anEarlierInterruptFromTheApplicationIsPreserved() throws Exception {
        Hold outer = Tenure.acquire("outer");
        Hold inner = Tenure.acquire("inner");
        Thread.currentThread().interrupt();
        sidecar.revoke("inner");
        sidecar.revoke("outer");
        assertThrows(LockLostException.class, inner::close);
        assertThrows(LockLostException.class, outer::close);
        assertTrue(Thread.interrupted());
    }

    @Test
    void aHandledLossDoesNotInterruptTheCodeAfterALaterHold() throws Exception {
        Tenure.acquire("earlier");
        sidecar.revoke("earlier");
        assertTrue(Thread.interrupted());
        Hold later = Tenure.acquire("later");
        sidecar.revoke("later");
        assertThrows(LockLostException.class, later::close);
        assertFalse(Thread.interrupted());
    }

    @Test
    void aStepThatTimesOutPreservesTheInterruptOfAnotherHold() throws Exception {
        Tenure.acquire("outer");
        Hold inner = new TenureLock("inner").maxHold(Duration.ofSeconds(1)).interruptOnLoss(false).acquire();
        inner.step(step -> {
            assertThrows(InterruptedException.class, () -> Thread.sleep(20_000));
            sidecar.revoke("outer");
        });
        assertTrue(Thread.interrupted());
    }

    @Test
    void runStartsAgainAlthoughItsFunctionLeftALostHoldOpen() throws Exception {
        List<Long> tokens = new ArrayList<>();
        Tenure.run("leader", hold -> {
            tokens.add(hold.token());
            if (tokens.size() > 1) return;
            Tenure.acquire("background");
            sidecar.revoke("leader");
            sidecar.revoke("background");
        });
        assertEquals(2, tokens.size());
    }

    @Test
    void interruptsCanBeTurnedOff() throws Exception {
        List<Hold> holds = List.of(
                new TenureLock("mutex").interruptOnLoss(false).acquire(),
                new TenureLock("job").interruptOnLoss(false).tryHold().orElseThrow());
        CountDownLatch notified = new CountDownLatch(holds.size());
        for (Hold hold : holds) {
            hold.onLost(notified::countDown);
            sidecar.revoke(hold.name());
            assertTrue(hold.isLost());
        }
        assertFalse(Thread.interrupted());
        notified.await();
    }

    @Test
    void aWrappedInterruptIsNotAFailure() throws Exception {
        assertFalse(reportsFailure(IllegalStateException.class, hold -> {
            throw new IllegalStateException(new InterruptedException());
        }));
    }

    @Test
    void anExceptionInAnInterruptedThreadIsNotAFailure() throws Exception {
        assertFalse(reportsFailure(IllegalStateException.class, hold -> {
            Thread.currentThread().interrupt();
            throw new IllegalStateException();
        }));
        assertTrue(Thread.interrupted());
    }

    @Test
    void aStepThatTimesOutIsAFailure() throws Exception {
        // The fake's leases do not expire, so the test takes the place of the step's timer.
        Method timeIsUp = Step.class.getDeclaredMethod("timeIsUp");
        timeIsUp.setAccessible(true);
        assertTrue(reportsFailure(TimeoutException.class, hold -> hold.step(step -> {
            timeIsUp.invoke(step);
            Thread.sleep(20_000);
        })));
    }

    /** Runs work that throws as the leader, and returns whether its lease was released as failed. */
    private static boolean reportsFailure(Class<? extends Exception> thrown, Work<Exception> work) throws Exception {
        List<Hold> holds = new ArrayList<>();
        assertThrows(thrown, () -> Tenure.run(hold -> {
            holds.add(hold);
            work.run(hold);
        }));
        return ((Lease) read(read(holds.get(0), "state"), "lease")).hasFailed();
    }

    private static Object read(Object owner, String name) throws ReflectiveOperationException {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(owner);
    }
}
