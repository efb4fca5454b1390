import static java.util.logging.Level.SEVERE;
import static java.util.logging.Level.WARNING;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import tenure.Schedule;
import tenure.ScheduleBuilder;
import tenure.Tenure;
import tenure.TenureLock;
import tenure.testing.FakeSidecar;

/** Tests schedules against the in-memory sidecar. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class ScheduleTest {
    private static final Instant MIDNIGHT = Instant.parse("2026-01-01T00:00:00Z");

    private final FakeSidecar sidecar = FakeSidecar.install();
    private final CapturedLog log = new CapturedLog();
    private final List<Object> events = new CopyOnWriteArrayList<>();
    private final ScheduleBuilder daily = Tenure.schedule("report", "@daily");

    /** A run lasts until the test lets it finish. */
    static final class Reports implements AutoCloseable {
        final List<String> events = new CopyOnWriteArrayList<>();
        final CountDownLatch started = new CountDownLatch(1);
        final CountDownLatch mayFinish = new CountDownLatch(1);

        void write(Instant due) throws InterruptedException {
            started.countDown();
            mayFinish.await();
            events.add("written for " + due);
        }

        @Override
        public void close() {
            events.add("closed");
        }
    }

    static final class Jobs {
        // [readme]
        @Bean
        Schedule nightlyReport(Reports reports) {
            return Tenure.schedule("report", "30 2 * * *")
                    .timeZone("Europe/Berlin")
                    .attempts(3)
                    .start((hold, due) -> reports.write(due));
        }
        // [/readme]
    }

    @AfterEach
    void uninstall() {
        sidecar.close();
        log.close();
    }

    @Test
    void aBeanFinishesItsRunBeforeItsDependenciesClose() throws Exception {
        var context = new AnnotationConfigApplicationContext(Reports.class, Jobs.class);
        Reports reports = context.getBean(Reports.class);
        inThread(() -> runOccurrence());
        reports.started.await();

        Thread closing = inThread(() -> {
            context.close();
            return null;
        });
        awaitWaiting(closing);
        assertEquals(Set.of("report"), sidecar.held());
        reports.mayFinish.countDown();
        closing.join();

        assertEquals(List.of("written for " + MIDNIGHT, "closed"), reports.events);
        assertEquals(Set.of(), sidecar.held());
    }

    @Test
    void anOccurrenceIsRepeatedUntilItsAttemptsAreUsedUp() throws Exception {
        Schedule schedule = daily.attempts(2).start((hold, due) -> {
            events.add(due);
            throw new IOException("a failure that the test expects");
        });
        for (int call = 0; call < 3; call++) runOccurrence();
        schedule.close();

        assertEquals(List.of(MIDNIGHT, MIDNIGHT), events);
        assertEquals(2, log.count(SEVERE, "job \"report\" has failed for " + MIDNIGHT));
    }

    @Test
    void aLossInterruptsTheRunButNotTheSchedule() throws Exception {
        Schedule schedule = daily.attempts(3).start((hold, due) -> {
            events.add(due);
            if (events.size() > 1) return;
            sidecar.revoke("report");
            Thread.sleep(60_000);
        });
        for (int call = 0; call < 3; call++) runOccurrence();
        schedule.close();

        assertEquals(2, events.size());
        assertEquals(1, log.count(WARNING, ""));
        assertEquals(0, log.count(SEVERE, ""));
    }

    @Test
    void anInterruptThatTheFunctionLeavesDoesNotEndTheSchedule() throws Exception {
        Schedule schedule = daily.start((hold, due) -> {
            events.add(due);
            Thread.currentThread().interrupt();
        });
        sidecar.runSchedule("report");
        sidecar.runSchedule("report");
        schedule.close();
        assertEquals(2, events.size());
    }

    @Test
    void anInterruptEndsRunOnceTheRunInProgressHasFinished() throws Exception {
        Reports reports = new Reports();
        Thread caller = inThread(() -> {
            daily.run((hold, due) -> reports.write(due));
            return reports.events.add("interrupted: " + Thread.currentThread().isInterrupted());
        });
        inThread(() -> runOccurrence());
        reports.started.await();

        caller.interrupt();
        awaitWaiting(caller);
        reports.mayFinish.countDown();
        caller.join();
        assertEquals(List.of("written for " + MIDNIGHT, "interrupted: true"), reports.events);
    }

    @Test
    void aFunctionCanCloseItsOwnSchedule() throws Exception {
        CompletableFuture<Schedule> schedule = new CompletableFuture<>();
        schedule.complete(daily.start((hold, due) -> {
            schedule.get().close();
            events.add(Thread.currentThread().isInterrupted());
        }));
        runOccurrence();

        assertEquals(List.of(false), events);
        assertThrows(IllegalStateException.class, this::runOccurrence);
    }

    @Test
    void aDeniedRunIsNotLogged() throws Exception {
        sidecar.deny("report");
        Schedule schedule = daily.start((hold, due) -> events.add(due));
        runOccurrence();
        schedule.close();

        assertTrue(events.isEmpty());
        assertEquals(0, log.count(WARNING, ""));
    }

    @Test
    void aRejectionAfterTheStartIsLogged() throws Exception {
        daily.start((hold, due) -> {});
        sidecar.close();
        while (log.count(SEVERE, "the schedule of job \"report\" has ended") == 0) Thread.sleep(5);
    }

    @Test
    void theOptionsOfOtherCallsAreRejected() {
        List<TenureLock> locks = List.of(new TenureLock(), new TenureLock("report").period(Duration.ofHours(1)),
                new TenureLock("report").permits(2), new TenureLock().share("report", 2));
        for (TenureLock lock : locks) assertThrows(IllegalStateException.class, () -> lock.schedule("@daily"));
        assertThrows(IllegalArgumentException.class, () -> Tenure.schedule("", "@daily").start((hold, due) -> {}));
    }

    private Void runOccurrence() throws InterruptedException {
        sidecar.runSchedule("report", MIDNIGHT);
        return null;
    }

    /** Only the wait for a run in progress has a timeout. */
    private static void awaitWaiting(Thread thread) throws InterruptedException {
        while (thread.isAlive() && thread.getState() != Thread.State.TIMED_WAITING) Thread.sleep(5);
    }

    private static Thread inThread(Callable<?> task) {
        Thread thread = new Thread(new FutureTask<>(task));
        thread.start();
        return thread;
    }
}
