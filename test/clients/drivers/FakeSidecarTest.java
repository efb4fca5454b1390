import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tenure.Election;
import tenure.Hold;
import tenure.LockLostException;
import tenure.LockTimeoutException;
import tenure.LockUnknownException;
import tenure.Tenure;
import tenure.TenureLock;
import tenure.testing.FakeSidecar;

/** Tests the client's API and its test fake together, as an application's unit tests would use them. */
@Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class FakeSidecarTest {
    private final FakeSidecar sidecar = FakeSidecar.install();

    @AfterEach
    void uninstall() {
        sidecar.close();
    }

    @Test
    void servesCallersInOrderWithIncreasingTokens() throws Exception {
        Hold first = Tenure.acquire("orders/7");
        List<Future<Long>> tokens = new ArrayList<>();
        for (int count = 1; count <= 5; count++) {
            tokens.add(inThread(() -> {
                try (Hold hold = Tenure.acquire("orders/7")) {
                    return hold.token();
                }
            }));
            waitUntil(() -> sidecar.waiters("orders/7") == tokens.size());
        }
        assertEquals(Set.of("orders/7"), sidecar.held());
        first.close();
        long previous = first.token();
        for (Future<Long> token : tokens) {
            assertTrue(token.get() > previous);
            previous = token.get();
        }
        assertEquals(Set.of(), sidecar.held());
    }

    @Test
    void aDeniedLockTimesOutUntilItIsGranted() throws Exception {
        sidecar.deny("orders/7");
        Exception timeout =
                assertThrows(LockTimeoutException.class, () -> Tenure.acquire("orders/7", Duration.ofMillis(20)));
        assertTrue(timeout.getMessage().contains("\"orders/7\": it is held by other-pod"), timeout.getMessage());
        assertEquals(0, sidecar.waiters("orders/7"));
        assertFalse(Tenure.tryRun("orders/7", hold -> {}));
        Future<Hold> waiter = inThread(() -> Tenure.acquire("orders/7"));
        waitUntil(() -> sidecar.waiters("orders/7") == 1);
        sidecar.grant("orders/7");
        assertFalse(waiter.get().isLost());
    }

    @Test
    void aRevokedHoldInterruptsItsThreadAndFailsOnClose() throws Exception {
        Hold hold = Tenure.acquire("orders/7");
        CountDownLatch notified = new CountDownLatch(1);
        hold.onLost(notified::countDown);
        sidecar.revoke("orders/7");
        assertTrue(hold.isLost());
        assertTrue(Thread.currentThread().isInterrupted());
        assertThrows(LockLostException.class, () -> hold.step(step -> {}));
        assertThrows(LockLostException.class, hold::close);
        assertFalse(Thread.currentThread().isInterrupted());
        notified.await();
    }

    @Test
    void runStartsAgainAfterARevocationInsteadOfExiting() throws Exception {
        List<Long> tokens = new ArrayList<>();
        CountDownLatch overran = new CountDownLatch(1);
        new TenureLock().onOverrun(overran::countDown).run(hold -> {
            tokens.add(hold.token());
            if (tokens.size() > 1) return;
            sidecar.revoke(FakeSidecar.DEFAULT_LOCK);
            assertTrue(Thread.interrupted());
            Thread.sleep(200);
        });
        assertEquals(List.of(1L, 2L), tokens);
        assertEquals(1, overran.getCount());
    }

    @Test
    void theLockMovesOnAfterTheMaximumHoldTime() throws Exception {
        Hold stuck = inThread(() -> new TenureLock("report").maxHold(Duration.ofMillis(50)).acquire()).get();
        try (Hold next = Tenure.acquire("report")) {
            assertTrue(stuck.isLost());
            assertTrue(next.token() > stuck.token());
        }
    }

    @Test
    void aSemaphoreHasOneSlotPerPermit() throws Exception {
        TenureLock exports = new TenureLock("exports").permits(2);
        Hold first = exports.acquire();
        exports.acquire(Duration.ZERO);
        assertEquals(Set.of("exports/0", "exports/1"), sidecar.held());
        assertThrows(LockTimeoutException.class, () -> exports.acquire(Duration.ZERO));
        first.close();
        assertEquals(first.name(), exports.acquire().name());
        assertThrows(IllegalArgumentException.class, () -> exports.permits(65).acquire());
    }

    @Test
    void holdsCanBeClosedInAnyOrderAndNeedNoThreads() throws Exception {
        int threads = Thread.activeCount();
        List<Hold> holds = new ArrayList<>();
        for (int index = 0; index < 200; index++) holds.add(Tenure.acquire("orders/" + index));
        assertTrue(Thread.activeCount() <= threads + 1);
        Hold last = holds.remove(199);
        holds.forEach(Hold::close);
        assertSame(last, Hold.current());
        last.close();
        assertNull(Hold.current());
    }

    @Test
    void electionCallbacksAlternateEvenIfOneFails() throws Exception {
        BlockingQueue<String> events = new LinkedBlockingQueue<>();
        Election election = Tenure.elect(hold -> {
            events.add("elected " + hold.token());
            if (hold.token() == 1) throw new IllegalStateException("a failure that the test expects");
        }, () -> events.add("revoked"));
        for (String expected : List.of("elected 1", "revoked", "elected 2")) assertEquals(expected, events.take());
        assertTrue(election.isLeader());
        sidecar.deny(FakeSidecar.DEFAULT_LOCK);
        sidecar.revoke(FakeSidecar.DEFAULT_LOCK);
        assertFalse(election.isLeader());
        assertEquals("revoked", events.take());
        sidecar.grant(FakeSidecar.DEFAULT_LOCK);
        assertEquals("elected 3", events.take());
        election.close();
        assertEquals(List.of("revoked"), List.copyOf(events));
        assertEquals(Set.of(), sidecar.held());
    }

    @Test
    void jobsAreDeduplicatedByDueTimeOrKeepTime() {
        Instant due = Instant.parse("2026-01-01T00:00:00Z");
        assertTrue(new TenureLock("report").due(due).tryRun(hold -> {}));
        assertFalse(new TenureLock("report").due(due).tryRun(hold -> {}));
        assertTrue(new TenureLock("report").due(due.plusSeconds(1)).tryRun(hold -> {}));

        TenureLock daily = new TenureLock("daily").keep(Duration.ofHours(23));
        assertTrue(daily.calledAt(due).tryRun(hold -> {}));
        assertFalse(daily.calledAt(due.plus(Duration.ofHours(22))).tryRun(hold -> {}));
        assertTrue(daily.calledAt(due.plus(Duration.ofHours(24))).tryRun(hold -> {}));
        assertThrows(IllegalArgumentException.class, () -> daily.keep(Duration.ofDays(32)));
    }

    @Test
    void aShareRunsEachPartitionThatIsNotDenied() throws Exception {
        sidecar.deny("orders/1");
        List<String> started = new CopyOnWriteArrayList<>();
        Future<Object> share = inThread(() -> {
            new TenureLock().share("orders", 3).run(hold -> {
                started.add(hold.name());
                if (hold.name().equals("orders/1")) throw new IllegalStateException("ends the share");
                Thread.sleep(60_000);
            });
            return null;
        });
        waitUntil(() -> started.size() == 2);
        assertEquals(Set.of("orders/0", "orders/2"), sidecar.held());
        sidecar.grant("orders/1");
        assertEquals("ends the share", assertThrows(ExecutionException.class, share::get).getCause().getMessage());
        assertEquals(Set.of(), sidecar.held());
    }

    @Test
    void closingTheFakeFailsWaitingCalls() throws Exception {
        assertThrows(IllegalStateException.class, FakeSidecar::install);
        sidecar.deny("orders/7");
        Future<Hold> waiter = inThread(() -> Tenure.acquire("orders/7"));
        waitUntil(() -> sidecar.waiters("orders/7") == 1);
        sidecar.close();
        assertTrue(assertThrows(ExecutionException.class, waiter::get).getCause() instanceof LockUnknownException);
    }

    private static <T> Future<T> inThread(Callable<T> task) {
        FutureTask<T> future = new FutureTask<>(task);
        new Thread(future).start();
        return future;
    }

    private static void waitUntil(BooleanSupplier condition) throws InterruptedException {
        while (!condition.getAsBoolean()) Thread.sleep(5);
    }
}
