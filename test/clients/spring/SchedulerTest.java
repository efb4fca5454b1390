import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static tenure.testing.FakeSidecar.DEFAULT_LOCK;

import io.micrometer.observation.ObservationRegistry;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.task.TaskSchedulingAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.CronTask;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import tenure.Hold;
import tenure.shedlock.TenureLockProvider;
import tenure.spring.DueTimeConfigurer;
import tenure.spring.election.ElectionAutoConfiguration;
import tenure.spring.election.Leadership;
import tenure.testing.FakeSidecar;

/** The wait for scheduled runs that overlap, with the ways in which an application can configure its scheduler. */
@Timeout(value = 90, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@ExtendWith(OutputCaptureExtension.class)
class SchedulerTest {
    private static final String WARNING = "leadership can move during a scheduled run";
    private static final Set<String> EVENTS = ConcurrentHashMap.newKeySet();

    private final FakeSidecar sidecar = FakeSidecar.install();
    private ConfigurableApplicationContext context;

    @EnableScheduling
    @ImportAutoConfiguration({ElectionAutoConfiguration.class, TaskSchedulingAutoConfiguration.class})
    static class App {}

    /** The first run in a term is long. Each later one lasts until another begins, so some run is always active. */
    static class Job {
        private final AtomicInteger ticks = new AtomicInteger();
        @Autowired
        Leadership leadership;

        @Scheduled(fixedRate = 100)
        void run() {
            int tick = ticks.incrementAndGet();
            boolean isFirst = leadership.isLeader() && EVENTS.add("working");
            if (isFirst) await().forever().until(() -> EVENTS.contains("finish"));
            else await().forever().until(() -> ticks.get() > tick + 1 || EVENTS.contains("closing"));
        }
    }

    static class ReactiveJob {
        @Autowired
        Leadership leadership;

        @Scheduled(fixedRate = 100)
        Mono<Void> run() {
            Flux<Long> work = Flux.interval(Duration.ofMillis(20)).takeUntil(tick -> EVENTS.contains("finish"));
            return Mono.defer(() -> leadership.isLeader() && EVENTS.add("working") ? work.then() : Mono.empty());
        }
    }

    @EnableSchedulerLock(defaultLockAtMostFor = "1m")
    @Import(TenureLockProvider.class)
    static class ReactiveLock {
        @Scheduled(cron = "* * * * * *")
        @SchedulerLock(name = "report")
        Mono<Boolean> report() {
            return Mono.fromSupplier(() -> EVENTS.add("working"));
        }
    }

    @EnableAutoConfiguration
    static class AutoConfigured {}

    /** Spring Boot uses this scheduler with virtual threads. */
    static class ThreadPerRun {
        @Bean
        SimpleAsyncTaskScheduler taskScheduler() {
            return new SimpleAsyncTaskScheduler();
        }
    }

    @Import({ThreadPerRun.class, DueTimeConfigurer.class})
    static class DueTimes {}

    static class SetByConfigurer implements SchedulingConfigurer {
        @Override
        public void configureTasks(ScheduledTaskRegistrar registrar) {
            registrar.setScheduler(new SimpleAsyncTaskScheduler());
        }
    }

    static class Customized implements SchedulingConfigurer {
        private final ObservationRegistry observations = ObservationRegistry.create();

        @Bean
        ThreadPoolTaskScheduler taskScheduler() {
            return new ThreadPoolTaskScheduler();
        }

        @Bean
        SimpleAsyncTaskScheduler reports() {
            var scheduler = new SimpleAsyncTaskScheduler();
            scheduler.setThreadNamePrefix("reports-");
            scheduler.setTaskDecorator(task -> {
                if (task.toString().contains("Customized.run")) EVENTS.add("decorated");
                return task;
            });
            return scheduler;
        }

        @Override
        public void configureTasks(ScheduledTaskRegistrar registrar) {
            observations.observationConfig().observationHandler(observation -> true);
            registrar.setObservationRegistry(observations);
        }

        @Scheduled(fixedRate = 100, scheduler = "reports")
        void run() {
            if (Thread.currentThread().getName().startsWith("reports-")) EVENTS.add("qualified");
            if (observations.getCurrentObservation() != null) EVENTS.add("observed");
        }
    }

    @SuppressWarnings({"deprecation", "removal"})
    @EnableSchedulerLock(defaultLockAtMostFor = "1m", interceptMode = EnableSchedulerLock.InterceptMode.PROXY_SCHEDULER)
    static class LockingScheduler {
        @Bean
        LockProvider lockProvider() {
            return new TenureLockProvider();
        }

        @Scheduled(fixedRate = 100)
        @SchedulerLock(name = "report")
        void run() {
            EVENTS.add(Hold.current() == null ? "unlocked" : "locked");
        }
    }

    static class Pool {
        @Bean
        ThreadPoolTaskScheduler taskScheduler() {
            return new ThreadPoolTaskScheduler();
        }
    }

    static class OnlyFixedDelay {
        @Bean
        SimpleAsyncTaskScheduler taskScheduler() {
            return new SimpleAsyncTaskScheduler() {};
        }

        @Scheduled(fixedDelay = 100)
        void run() {}
    }

    static class AddsTasksLater implements SchedulingConfigurer {
        ScheduledTaskRegistrar registrar;

        @Override
        public void configureTasks(ScheduledTaskRegistrar registrar) {
            this.registrar = registrar;
        }
    }

    @AfterEach
    void cleanUp() {
        EVENTS.addAll(Set.of("finish", "closing"));
        if (context != null) context.close();
        sidecar.close();
        EVENTS.clear();
    }

    @ParameterizedTest
    @ValueSource(classes = {ThreadPerRun.class, DueTimes.class, SetByConfigurer.class})
    void waitsOnlyForTheRunsThatBeganBeforeTheRevocation(Class<?> scheduler, CapturedOutput output) {
        start(Job.class, scheduler);
        until(() -> EVENTS.contains("working"));

        sidecar.deny(DEFAULT_LOCK);
        sidecar.drain(DEFAULT_LOCK);
        await().during(Duration.ofSeconds(1)).until(() -> sidecar.held().contains(DEFAULT_LOCK));
        EVENTS.add("finish");
        until(() -> sidecar.held().isEmpty());
        assertThat(output).doesNotContain(WARNING);
    }

    @ParameterizedTest
    @ValueSource(classes = {ThreadPerRun.class, Pool.class})
    void waitsForAReactiveRun(Class<?> scheduler) {
        start(ReactiveJob.class, scheduler);
        until(() -> EVENTS.contains("working"));

        sidecar.deny(DEFAULT_LOCK);
        sidecar.drain(DEFAULT_LOCK);
        await().during(Duration.ofSeconds(1)).until(() -> sidecar.held().contains(DEFAULT_LOCK));
        EVENTS.add("finish");
        until(() -> sidecar.held().isEmpty());
    }

    @ParameterizedTest
    @ValueSource(classes = {DueTimeConfigurer.class, AutoConfigured.class})
    void doesNotStartWithAReactiveMethodThatShedLockCannotLock(Class<?> setUp) {
        assertThatThrownBy(() -> start(ReactiveLock.class, setUp))
                .hasMessageContainingAll("ReactiveLock.report", "block()");
        assertThat(EVENTS).isEmpty();
    }

    @Test
    void preservesQualifiersDecoratorsAndObservations(CapturedOutput output) {
        start(Customized.class);
        until(() -> EVENTS.containsAll(Set.of("qualified", "decorated", "observed")));
        assertThat(output).doesNotContain(WARNING);
    }

    @ParameterizedTest
    @ValueSource(classes = {ThreadPerRun.class, Pool.class})
    void preservesTheLocksOfAProxiedSchedulerAndWarnsIfRunsCanOverlap(Class<?> scheduler, CapturedOutput output) {
        start(LockingScheduler.class, scheduler);
        until(() -> !EVENTS.isEmpty());
        assertThat(EVENTS).containsExactly("locked");
        assertThat(output.getAll().contains(WARNING)).isEqualTo(scheduler == ThreadPerRun.class);
    }

    @Test
    void doesNotWarnOfTasksThatCannotOverlap(CapturedOutput output) {
        start(OnlyFixedDelay.class);
        assertThat(output).doesNotContain(WARNING);
    }

    /** In an executable jar, the threads of the common pool have such a class loader. */
    @Test
    void schedulesFromAThreadWhoseClassLoaderLacksSpring() {
        start(ThreadPerRun.class, AddsTasksLater.class);
        ScheduledTaskRegistrar registrar = context.getBean(AddsTasksLater.class).registrar;
        var task = new CronTask(() -> EVENTS.add("working"), "* * * * * *");

        Thread thread = new Thread(() -> registrar.scheduleCronTask(task));
        thread.setContextClassLoader(new ClassLoader(ClassLoader.getPlatformClassLoader()) {});
        thread.start();
        until(() -> EVENTS.contains("working"));
    }

    private void start(Class<?>... sources) {
        context = new SpringApplicationBuilder(App.class)
                .sources(sources)
                .web(WebApplicationType.NONE)
                .registerShutdownHook(false)
                .properties("tenure.election.enabled=true", "spring.lifecycle.timeout-per-shutdown-phase=1h")
                .run();
    }

    private static void until(Callable<Boolean> condition) {
        await().atMost(Duration.ofSeconds(20)).until(condition);
    }
}
