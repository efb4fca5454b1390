import static java.util.logging.Level.INFO;
import static java.util.logging.Level.WARNING;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TimeZone;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledFuture;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock.InterceptMode;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.Advised;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.SimpleTriggerContext;
import tenure.Hold;
import tenure.TenureLock;
import tenure.shedlock.Occurrence;
import tenure.shedlock.TenureLockProvider;
import tenure.spring.DueTimeConfigurer;
import tenure.testing.FakeSidecar;

/** Runs an annotated task in two Spring contexts, which stand for two pods, under a frozen clock. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class SpringTest {
    private static final ZoneId BERLIN = ZoneId.of("Europe/Berlin");
    private static final Instant START = Instant.parse("2025-06-01T00:10:00Z");
    /** Much longer than lockAtLeastFor, so that only the due time identifies a duplicate. */
    private static final Duration DELAY = Duration.ofMinutes(5);

    private final FakeSidecar sidecar = FakeSidecar.install();
    private final CapturedLog log = new CapturedLog();
    private final List<AnnotationConfigApplicationContext> contexts = new ArrayList<>();
    private final List<String> runs = new ArrayList<>();
    private Class<?> report = CronReport.class;
    private Runnable action = () -> {};
    private String cron = "0 0 * * * *";
    private String lockAtLeastFor = "1s";

    @EnableScheduling
    @EnableSchedulerLock(defaultLockAtMostFor = "10h")
    static class ProxyMethod {}

    @EnableScheduling
    @EnableSchedulerLock(defaultLockAtMostFor = "10h", interceptMode = InterceptMode.PROXY_SCHEDULER)
    @SuppressWarnings({"deprecation", "removal"})
    static class ProxyScheduler {}

    /** Records its runs, and then performs the action. */
    record Work(List<String> runs, Runnable action) {
        void run() {
            runs.add(Hold.current() == null ? "unlocked" : ClockProvider.now().atZone(BERLIN).toOffsetDateTime() + "");
            action.run();
        }
    }

    static class CronReport {
        @Autowired
        private Work work;

        @Scheduled(cron = "${cron}", zone = "Europe/Berlin")
        @SchedulerLock(name = "report", lockAtLeastFor = "${lockAtLeastFor}")
        public void write() {
            work.run();
        }
    }

    static class DefaultZoneReport {
        @Autowired
        private Work work;

        @Scheduled(cron = "0 30 2 * * *")
        @SchedulerLock(name = "report")
        public void write() {
            work.run();
        }
    }

    static class FixedRateReport {
        @Autowired
        private Work work;

        @Scheduled(fixedRateString = "PT1H")
        @SchedulerLock(name = "report", lockAtLeastFor = "${lockAtLeastFor}")
        public void write() {
            work.run();
        }
    }

    static class FutureReport {
        @SchedulerLock(name = "report")
        public CompletableFuture<Void> write() {
            return new CompletableFuture<>();
        }
    }

    /** Runs its one task when the test calls {@link #fire}. */
    static class ManualScheduler extends ThreadPoolTaskScheduler {
        private static final long serialVersionUID = 1;

        private transient Runnable task;
        private transient Trigger trigger;
        private Instant due;

        @Override
        public ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
            this.task = task;
            this.trigger = trigger;
            due = trigger.nextExecution(new SimpleTriggerContext(frozenAt(ClockProvider.now())));
            return null;
        }

        @Override
        public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Duration period) {
            return schedule(task, context -> due == null ? ClockProvider.now() : due.plus(period));
        }

        @Override
        public Clock getClock() {
            return new Clock() {
                @Override
                public Instant instant() {
                    return ClockProvider.now();
                }

                @Override
                public ZoneId getZone() {
                    return ZoneOffset.UTC;
                }

                @Override
                public Clock withZone(ZoneId zone) {
                    throw new UnsupportedOperationException();
                }
            };
        }

        void fire(Duration delay) {
            Instant now = due.plus(delay);
            SimpleTriggerContext context = new SimpleTriggerContext(frozenAt(now));
            ClockProvider.setClock(context.getClock());
            try {
                task.run();
            } finally {
                context.update(due, now, now);
                due = trigger.nextExecution(context);
            }
        }
    }

    @AfterEach
    void uninstall() {
        contexts.forEach(AnnotationConfigApplicationContext::close);
        ClockProvider.setClock(Clock.systemUTC());
        sidecar.close();
        log.close();
    }

    @ParameterizedTest
    @ValueSource(classes = {ProxyMethod.class, ProxyScheduler.class})
    void eachOccurrenceRunsOnceUnderItsLock(Class<?> mode) {
        fire(2, startPod(mode, START, null), startPod(mode, START, null));
        assertEquals(List.of("2025-06-01T03:00+02:00", "2025-06-01T04:00+02:00"), runs);
        assertEquals(0, log.count(WARNING, ""));
    }

    @ParameterizedTest
    @ValueSource(classes = {ProxyMethod.class, ProxyScheduler.class})
    void aLaterConfigurerCanSelectASchedulerBean(Class<?> mode) {
        fire(1, startPod(mode, START, this::selectBean), startPod(mode, START, this::selectBean));
        assertEquals(List.of("2025-06-01T03:00+02:00"), runs);
    }

    @Test
    void aLaterConfigurerCanCreateItsOwnScheduler() {
        ManualScheduler punctual = new ManualScheduler();
        ManualScheduler late = new ManualScheduler();
        startPod(ProxyMethod.class, START, registrar -> registrar.setScheduler(punctual));
        startPod(ProxyMethod.class, START, registrar -> registrar.setScheduler(late));
        fire(1, punctual, late);
        assertEquals(List.of("2025-06-01T03:00+02:00"), runs);
    }

    @Test
    void aSchedulerThatShedLockCannotProxyIsReported() {
        startPod(ProxyScheduler.class, START, registrar -> registrar.setScheduler(new ManualScheduler()));
        assertEquals(1, log.count(WARNING, "may have no locks"));
    }

    @ParameterizedTest
    @CsvSource({
        "0 30 * * * *, 2025-03-30T01:00+01:00, 2025-03-30T01:30+01:00 2025-03-30T03:30+02:00 2025-03-30T04:30+02:00",
        "0 30 * * * *, 2025-10-26T02:00+02:00, 2025-10-26T02:30+02:00 2025-10-26T02:30+01:00 2025-10-26T03:30+01:00",
        "0 0 12 * * *, 2025-03-29T00:00+01:00, 2025-03-29T12:00+01:00 2025-03-30T12:00+02:00 2025-03-31T12:00+02:00",
        "0 0 12 * * *, 2025-10-25T00:00+02:00, 2025-10-25T12:00+02:00 2025-10-26T12:00+01:00 2025-10-27T12:00+01:00",
        // Spring omits a local time that does not exist.
        "0 30 2 * * *, 2025-03-29T00:00+01:00, 2025-03-29T02:30+01:00 2025-03-31T02:30+02:00 2025-04-01T02:30+02:00",
    })
    void eachOccurrenceRunsOnceAcrossADaylightSavingChange(String expression, OffsetDateTime start, String expected) {
        cron = expression;
        ManualScheduler punctual = startPod(ProxyMethod.class, start.toInstant(), null);
        ManualScheduler late = startPod(ProxyScheduler.class, start.toInstant(), null);
        fire(1, punctual, late);
        // This pod starts between two occurrences, and must agree with the others on the following due times.
        fire(2, punctual, late, startPod(ProxyMethod.class, ClockProvider.now(), null));
        assertEquals(List.of(expected.split(" ")), runs);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', value = {
        "0 30 2 * * *     | 3 | 02:30+02:00 02:30+01:00/27",
        "0 30 2,14 * * *  | 3 | 02:30+02:00 14:30+01:00",
        "0 30 1-3 * * *   | 4 | 01:30+02:00 02:30+02:00 03:30+01:00",
        "0 0,30 2 * * *   | 5 | 02:00+02:00 02:30+02:00 02:00+01:00/27",
        // An expression with * or a step in its minute or hour follows elapsed time.
        "0 */30 2 * * *   | 4 | 02:00+02:00 02:30+02:00 02:00+01:00 02:30+01:00",
        "0 30 2/12 * * *  | 3 | 02:30+02:00 02:30+01:00 14:30+01:00",
        "@hourly          | 3 | 01:00+02:00 02:00+02:00 02:00+01:00",
    })
    void aRepeatedTimeRunsOnceUnlessTheExpressionFollowsElapsedTime(String expression, int calls, String expected) {
        cron = expression;
        Instant start = Instant.parse("2025-10-25T22:10:00Z");
        fire(calls, startPod(ProxyMethod.class, start, null), startPod(ProxyScheduler.class, start, null));
        List<String> times = runs.stream().map(run -> run.substring(11) + (run.contains("-27T") ? "/27" : "")).toList();
        assertEquals(List.of(expected.split(" ")), times);
        assertEquals(0, log.count(WARNING, ""));
    }

    @Test
    void anHourWithMoreOccurrencesThanTheGroupListsIsNotRepeated() {
        cron = "0 0-19 2 * * *";
        ManualScheduler pod = startPod(ProxyMethod.class, Instant.parse("2025-10-25T22:00:00Z"), null);
        fire(40, pod);
        assertEquals(20, runs.size());
    }

    @Test
    void aRepeatedTimeRunsIfNoPodRanItTheFirstTime() {
        cron = "0 30 2 * * *";
        fire(1, startPod(ProxyMethod.class, Instant.parse("2025-10-26T00:40:00Z"), null));
        assertEquals(List.of("2025-10-26T02:30+01:00"), runs);
    }

    @Test
    void aRepeatedTimeRunsOnceInTheDefaultZone() {
        TimeZone original = TimeZone.getDefault();
        TimeZone.setDefault(TimeZone.getTimeZone(BERLIN));
        try {
            report = DefaultZoneReport.class;
            fire(3, startPod(ProxyMethod.class, Instant.parse("2025-10-25T22:00:00Z"), null));
        } finally {
            TimeZone.setDefault(original);
        }
        assertEquals(List.of("2025-10-26T02:30+02:00", "2025-10-27T02:30+01:00"), runs);
    }

    @Test
    void lockAtLeastForSuppressesTheRepeatedHour() {
        cron = "0 30 2 * * *";
        lockAtLeastFor = "2h";
        ManualScheduler first = startPod(ProxyMethod.class, Instant.parse("2025-10-25T22:00:00Z"), null);
        fire(1, first);
        fire(2, first, startPod(ProxyMethod.class, ClockProvider.now(), null));
        assertEquals(List.of("2025-10-26T02:30+02:00", "2025-10-27T02:30+01:00"), runs);
    }

    @ParameterizedTest
    @ValueSource(classes = {ProxyMethod.class, ProxyScheduler.class})
    void aFixedRateTaskRunsOncePerInterval(Class<?> mode) {
        report = FixedRateReport.class;
        fire(2, startPod(mode, START, this::selectBean), startPod(mode, START.plusSeconds(1_200), this::selectBean));
        assertEquals(List.of("2025-06-01T02:10+02:00", "2025-06-01T03:10+02:00"), runs);
    }

    @Test
    void jitterAtTheEndOfAnIntervalDoesNotDropAFixedRateRun() {
        report = FixedRateReport.class;
        ManualScheduler pod = startPod(ProxyMethod.class, Instant.parse("2025-06-01T00:59:00Z"), this::selectBean);
        pod.fire(DELAY);
        pod.fire(Duration.ZERO);
        assertEquals(2, runs.size());
    }

    @Test
    void aLongLockAtLeastForStillSpacesOutFixedRateRuns() {
        report = FixedRateReport.class;
        lockAtLeastFor = "55m";
        ManualScheduler first = startPod(ProxyMethod.class, Instant.parse("2025-06-01T00:50:00Z"), this::selectBean);
        fire(1, first, startPod(ProxyMethod.class, Instant.parse("2025-06-01T01:05:00Z"), this::selectBean));
        assertEquals(List.of("2025-06-01T02:50+02:00"), runs);
    }

    @Test
    void fixedRateTasksThatShareALockNameAllRun() {
        report = FixedRateReport.class;
        ManualScheduler pod = startPod(ProxyMethod.class, START, this::selectBean);
        Runnable first = pod.task;
        contexts.get(0).getAutowireCapableBeanFactory().createBean(FixedRateReport.class);
        first.run();
        ClockProvider.setClock(frozenAt(START.plus(DELAY)));
        pod.task.run();
        assertEquals(2, runs.size());
    }

    @Test
    void theOutcomeOfAnAnnotatedMethodIsRecorded() {
        ManualScheduler pod = startPod(ProxyMethod.class, START, null);
        TenureLock retry = new TenureLock("report").retryFailed(true);
        pod.fire(Duration.ZERO);
        assertFalse(retry.due(ClockProvider.now()).tryRun(hold -> {}));
        assertEquals(1, log.count(INFO, "has already succeeded"));
        action = () -> {
            throw new IllegalStateException("a failure that the test expects");
        };
        assertThrows(IllegalStateException.class, () -> pod.fire(Duration.ZERO));
        assertTrue(retry.due(ClockProvider.now()).tryRun(hold -> {}));
    }

    @Test
    void aMethodThatReturnsAFutureHasNoOutcome() {
        report = FutureReport.class;
        startPod(ProxyMethod.class, START, null);
        Occurrence.run(START, null, contexts.get(0).getBean(FutureReport.class)::write);
        assertOutcomeIsUnknown();
    }

    @Test
    void aMethodThatOtherAdviceSkipsOrDefersHasNoOutcome() {
        MethodInterceptor skip = invocation -> null;
        SchedulingConfigurer advise = registrar -> ((Advised) contexts.get(0).getBean(report)).addAdvice(skip);
        startPod(ProxyMethod.class, START, advise).fire(Duration.ZERO);
        assertOutcomeIsUnknown();
    }

    @Test
    void aNestedMethodDoesNotReportTheOutcomeOfItsCaller() {
        startPod(ProxyMethod.class, START, null);
        Runnable caller = () -> {
            contexts.get(0).getBean(CronReport.class).write();
            throw new IllegalStateException("a failure that the test expects");
        };
        LockConfiguration lock = new LockConfiguration(START, "report", DELAY, Duration.ZERO);
        Runnable job = () -> new DefaultLockingTaskExecutor(new TenureLockProvider()).executeWithLock(caller, lock);
        assertThrows(IllegalStateException.class, () -> Occurrence.run(START, null, job));
        assertOutcomeIsUnknown();
    }

    private void assertOutcomeIsUnknown() {
        assertFalse(new TenureLock("report").due(ClockProvider.now()).tryRun(hold -> {}));
        assertEquals(1, log.count(INFO, "this occurrence has already run"));
    }

    /** Fires the next occurrences in all pods, each pod later than the previous one. */
    private void fire(int occurrences, ManualScheduler... pods) {
        for (int count = 0; count < occurrences; count++) {
            for (int index = 0; index < pods.length; index++) pods[index].fire(DELAY.multipliedBy(index));
        }
        assertTrue(sidecar.held().isEmpty());
    }

    /** Returns the pod's scheduler bean. The configurer, which may be null, is registered after tenure's. */
    private ManualScheduler startPod(Class<?> mode, Instant now, SchedulingConfigurer configurer) {
        ClockProvider.setClock(frozenAt(now));
        ManualScheduler scheduler = new ManualScheduler();
        AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
        contexts.add(context);
        Map<String, Object> properties = Map.of("cron", cron, "lockAtLeastFor", lockAtLeastFor);
        context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", properties));
        context.register(mode, report, DueTimeConfigurer.class);
        context.registerBean(TenureLockProvider.class, () -> new TenureLockProvider());
        context.registerBean("taskScheduler", TaskScheduler.class, () -> scheduler);
        context.registerBean(Work.class, () -> new Work(runs, () -> action.run()));
        if (configurer != null) context.registerBean(SchedulingConfigurer.class, () -> configurer);
        context.refresh();
        return scheduler;
    }

    /** Bypasses Spring's router, which hides the clock of the scheduler bean. */
    private void selectBean(ScheduledTaskRegistrar registrar) {
        registrar.setScheduler(contexts.get(contexts.size() - 1).getBean(TaskScheduler.class));
    }

    private static Clock frozenAt(Instant time) {
        return Clock.fixed(time, ZoneId.systemDefault());
    }
}
