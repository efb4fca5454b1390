import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import tenure.Hold;
import tenure.TenureLock;
import tenure.shedlock.Occurrence;
import tenure.shedlock.TenureLockProvider;
import tenure.spring.DueTimeConfigurer;
import tenure.testing.FakeSidecar;

/** Tests the ShedLock provider and the Spring integration against the in-memory sidecar. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class ShedLockTest {
    private static final TenureLockProvider PROVIDER = new TenureLockProvider();
    private static final Instant MIDNIGHT = Instant.parse("2026-01-01T00:00:00Z");
    private static final Duration DAY = Duration.ofDays(1);

    private final FakeSidecar sidecar = FakeSidecar.install();

    /** A cron task that reports when it has taken its lock. */
    static final class Report {
        final BlockingQueue<Boolean> results = new LinkedBlockingQueue<>();
        final Instant createdAt = Instant.now();

        @Scheduled(cron = "* * * * * *", scheduler = "reports")
        void write() {
            // Each run has the same creation time, so only its due time distinguishes it from a duplicate.
            boolean hasRun = runs("report", createdAt, Duration.ofSeconds(1));
            results.add(hasRun && Thread.currentThread().getName().startsWith("reports"));
        }
    }

    @AfterEach
    void uninstall() {
        sidecar.close();
    }

    @Test
    void lockAtLeastForCountsFromTheCreationOfTheConfiguration() {
        Duration keep = Duration.ofHours(23);
        assertTrue(runs("daily", MIDNIGHT, keep));
        assertFalse(runs("daily", MIDNIGHT.plus(Duration.ofHours(22)), keep));
        assertTrue(runs("daily", MIDNIGHT.plus(DAY), keep));
    }

    @Test
    void extendReplacesLockAtLeastFor() {
        SimpleLock lock = lock("job", Instant.now(), Duration.ZERO).orElseThrow();
        lock.extend(DAY, Duration.ofHours(2)).orElseThrow().unlock();
        assertFalse(runs("job", Instant.now().plus(Duration.ofHours(1)), Duration.ZERO));
        assertTrue(runs("job", Instant.now().plus(Duration.ofHours(3)), Duration.ZERO));
    }

    @Test
    void anExtensionFollowsAFrozenClock() {
        lock("job", MIDNIGHT, Duration.ZERO).orElseThrow().extend(DAY, Duration.ofHours(2)).orElseThrow().unlock();
        assertFalse(runs("job", MIDNIGHT.plus(Duration.ofHours(1)), Duration.ZERO));
        assertTrue(runs("job", MIDNIGHT.plus(Duration.ofHours(3)), Duration.ZERO));
    }

    @Test
    void invalidNamesAreShortenedDeterministically() {
        String name = "report\t" + "x".repeat(200);
        lock(name, MIDNIGHT, Duration.ZERO).orElseThrow();
        assertTrue(Hold.current().name().matches("report_x{56}-[0-9a-f]{64}"), Hold.current().name());
        assertFalse(runs(name, MIDNIGHT, Duration.ZERO));
        assertTrue(runs(name + "x", MIDNIGHT, Duration.ZERO));
    }

    @Test
    void theDueTimeAppliesOnlyToTheFirstLock() {
        List<Boolean> results = new ArrayList<>();
        for (int pod = 0; pod < 2; pod++) {
            Occurrence.run(MIDNIGHT, MIDNIGHT.plus(DAY), () -> {
                results.add(runs("job", Instant.now(), Duration.ZERO));
                results.add(runs("item", Instant.now(), Duration.ZERO));
            });
        }
        assertEquals(List.of(true, true, false, true), results);
    }

    @Test
    void aLongLockAtLeastForStillSuppressesOccurrences() {
        List<Boolean> results = new ArrayList<>();
        for (Instant due : List.of(MIDNIGHT, MIDNIGHT.plusSeconds(60))) {
            Occurrence.run(due, due.plusSeconds(60), () -> results.add(runs("job", due, Duration.ofHours(1))));
        }
        assertEquals(List.of(true, false), results);
    }

    @Test
    void springSuppliesDueTimesWithAThreadPool() throws InterruptedException {
        ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
        scheduler.setThreadNamePrefix("reports");
        expectDueTimes(scheduler);
    }

    @Test
    void springSuppliesDueTimesWithAThreadPerRun() throws InterruptedException {
        SimpleAsyncTaskScheduler scheduler = new SimpleAsyncTaskScheduler();
        scheduler.setThreadNamePrefix("reports");
        scheduler.setConcurrencyLimit(1);
        expectDueTimes(scheduler);
    }

    private static void expectDueTimes(TaskScheduler scheduler) throws InterruptedException {
        Report report = new Report();
        try (AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext()) {
            context.registerBean(ScheduledAnnotationBeanPostProcessor.class);
            context.registerBean(DueTimeConfigurer.class);
            context.registerBean("taskScheduler", ThreadPoolTaskScheduler.class);
            context.registerBean("reports", TaskScheduler.class, () -> scheduler);
            context.registerBean(Report.class, () -> report);
            context.refresh();
            assertEquals(List.of(true, true), List.of(report.results.take(), report.results.take()));
        }
        // No run may have claimed an occurrence that is not due yet.
        Instant next = Instant.ofEpochSecond(Instant.now().plusMillis(10).getEpochSecond() + 1);
        assertTrue(new TenureLock("report").due(next).tryRun(hold -> {}));
    }

    private static Optional<SimpleLock> lock(String name, Instant createdAt, Duration lockAtLeastFor) {
        return PROVIDER.lock(new LockConfiguration(createdAt, name, DAY, lockAtLeastFor));
    }

    private static boolean runs(String name, Instant createdAt, Duration lockAtLeastFor) {
        Optional<SimpleLock> lock = lock(name, createdAt, lockAtLeastFor);
        lock.ifPresent(SimpleLock::unlock);
        return lock.isPresent();
    }
}
