import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static tenure.testing.FakeSidecar.DEFAULT_LOCK;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.availability.ApplicationAvailabilityAutoConfiguration;
import org.springframework.boot.autoconfigure.context.LifecycleAutoConfiguration;
import org.springframework.boot.autoconfigure.task.TaskExecutionAutoConfiguration;
import org.springframework.boot.autoconfigure.task.TaskSchedulingAutoConfiguration;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Profile;
import org.springframework.context.event.EventListener;
import org.springframework.core.annotation.Order;
import org.springframework.integration.config.EnableIntegration;
import org.springframework.integration.endpoint.AbstractEndpoint;
import org.springframework.integration.leader.event.OnRevokedEvent;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import tenure.spring.DueTimeConfigurer;
import tenure.spring.election.ElectionAutoConfiguration;
import tenure.spring.election.Leadership;
import tenure.spring.election.LeadershipGrantedEvent;
import tenure.spring.election.LeadershipRevokedEvent;
import tenure.testing.FakeSidecar;

/** The election in Spring Boot applications with different settings, beside the fake sidecar. */
@Timeout(value = 90, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class LeadershipTest {
    private static final String ENABLED = "tenure.election.enabled=true";
    private static final String TIMEOUT = "spring.lifecycle.timeout-per-shutdown-phase=";
    private static final List<String> EVENTS = new CopyOnWriteArrayList<>();
    private static volatile boolean mayFinish;

    private final FakeSidecar sidecar = FakeSidecar.install();
    private ConfigurableApplicationContext context;

    @ImportAutoConfiguration({ElectionAutoConfiguration.class, LifecycleAutoConfiguration.class,
            TaskExecutionAutoConfiguration.class, TaskSchedulingAutoConfiguration.class,
            ApplicationAvailabilityAutoConfiguration.class})
    static class App {
        @EventListener
        void onGranted(LeadershipGrantedEvent event) {
            EVENTS.add("granted");
        }

        @EventListener
        void onRevoked(LeadershipRevokedEvent event) {
            EVENTS.add("revoked");
        }
    }

    @EnableScheduling
    static class Job {
        @Autowired
        Leadership leadership;

        /** Spring Boot uses this scheduler with virtual threads. */
        @Bean
        @Profile("thread-per-run")
        static SimpleAsyncTaskScheduler taskScheduler() {
            return new SimpleAsyncTaskScheduler();
        }

        @Bean
        @Profile("due-times")
        static DueTimeConfigurer dueTimeConfigurer() {
            return new DueTimeConfigurer();
        }

        @Scheduled(fixedRate = 3_600_000)
        void run() {
            while (!leadership.isLeader()) LockSupport.parkNanos(1_000_000);
            EVENTS.add("working");
            await().forever().until(() -> mayFinish);
        }
    }

    @EnableAsync
    @EnableScheduling
    static class AsyncJob {
        @Autowired
        Leadership leadership;

        @Async
        @Scheduled(fixedRate = 3_600_000)
        void run() {
            while (!leadership.isLeader()) LockSupport.parkNanos(1_000_000);
            EVENTS.add("working");
            await().forever().until(() -> mayFinish);
        }
    }

    /** Every replica runs two endless methods, of which only one looks at leadership. */
    @EnableScheduling
    static class EndlessJobs {
        @Autowired
        Leadership leadership;

        @Scheduled(fixedDelay = 1)
        void follow() {
            await().forever().until(() -> mayFinish);
        }

        @Scheduled(fixedDelay = 1)
        void relay() {
            while (!mayFinish) {
                if (leadership.isLeader() && !EVENTS.contains("working")) EVENTS.add("working");
                LockSupport.parkNanos(1_000_000);
            }
        }
    }

    /** The only thread of the scheduler acts as the leader, and then runs a method that every replica runs. */
    @EnableScheduling
    static class ReusedThread {
        @Autowired
        Leadership leadership;

        @Scheduled(fixedDelay = 1)
        void prune() {
            if (leadership.isLeader() && !EVENTS.contains("working")) EVENTS.add("working");
        }

        @Scheduled(fixedDelay = 1)
        void follow() {
            if (!EVENTS.contains("working")) return;
            EVENTS.add("following");
            await().forever().until(() -> mayFinish);
        }
    }

    /** An endpoint whose first start fails, beside listeners that fail in every revocation. */
    @EnableIntegration
    static class FaultyRole extends AbstractEndpoint {
        private final AtomicBoolean hasFailed = new AtomicBoolean();

        FaultyRole() {
            setRole("mail");
            setAutoStartup(false);
        }

        @Override
        public String getComponentType() {
            return "mail-adapter";
        }

        @Override
        protected void doStart() {
            if (!hasFailed.getAndSet(true)) throw new IllegalStateException("the broker is down");
            EVENTS.add("started");
        }

        @Override
        protected void doStop() {
            EVENTS.add("stopped");
        }

        @EventListener({LeadershipRevokedEvent.class, OnRevokedEvent.class})
        @Order(-1)
        void fail() {
            throw new IllegalStateException("the cleanup failed");
        }
    }

    @EnableAsync
    static class FailingWork {
        @Async
        @EventListener
        void work(LeadershipGrantedEvent event) {
            event.hold().fail(new IllegalStateException("the broker is down"));
        }
    }

    static class Closer {
        @Autowired
        ConfigurableApplicationContext own;

        @EventListener(LeadershipRevokedEvent.class)
        void closeContext() {
            own.close();
        }
    }

    @AfterEach
    void cleanUp() {
        mayFinish = true;
        if (context != null) context.close();
        sidecar.close();
        mayFinish = false;
        EVENTS.clear();
    }

    @Test
    void addsNoBeanWithoutTheProperty() {
        start(App.class);
        assertThat(context.getBeanDefinitionNames()).noneMatch(name -> name.startsWith("tenure"));
    }

    @Test
    void neverLeadsIfDisabled() {
        start(App.class, "tenure.election.enabled=false");
        remains(() -> !leadership().isLeader() && sidecar.held().isEmpty());
    }

    @Test
    void rejectsAnInvalidValue() {
        assertThatThrownBy(() -> start(App.class, "tenure.election.enabled=ture"))
                .hasStackTraceContaining("tenure.election.enabled");
    }

    @Test
    void campaignsAgainAfterRestartWithLazyBeans() {
        start(App.class, ENABLED, "spring.main.lazy-initialization=true");
        untilEvents("granted");

        context.stop();
        assertThat(sidecar.held()).isEmpty();
        context.start();
        untilEvents("granted", "revoked", "granted");
    }

    @Test
    void ignoresChildContexts() {
        start(App.class, ENABLED);
        untilEvents("granted");

        new SpringApplicationBuilder(App.class).parent(context).web(WebApplicationType.NONE).run().close();
        remains(leadership()::isLeader);
    }

    @ParameterizedTest
    @ValueSource(strings = {"spring.profiles.active=default", "spring.profiles.active=thread-per-run",
            "spring.task.scheduling.shutdown.await-termination=true"})
    void keepsTheLockDuringAScheduledMethodInAShutdown(String setting) {
        start(Job.class, ENABLED, setting);
        until(() -> EVENTS.contains("working"));

        CompletableFuture<Void> closed = CompletableFuture.runAsync(context::close);
        expectReleaseAfterWork();
        closed.join();
    }

    @Test
    void keepsTheLockIfAScheduledMethodOutlastsTheShutdown() {
        start(Job.class, ENABLED, TIMEOUT + "1s", "spring.task.scheduling.shutdown.await-termination=true");
        until(() -> EVENTS.contains("working"));

        context.close();
        expectReleaseAfterWork();
    }

    @ParameterizedTest
    @ValueSource(strings = {"default", "thread-per-run", "due-times"})
    void keepsTheLockDuringAScheduledMethodInAHandover(String profile) {
        start(Job.class, ENABLED, "spring.profiles.active=" + profile);
        until(() -> EVENTS.contains("working"));

        sidecar.deny(DEFAULT_LOCK);
        sidecar.drain(DEFAULT_LOCK);
        expectReleaseAfterWork();
    }

    @Test
    void keepsTheLockDuringAnAsynchronousScheduledMethodInAHandover() {
        start(AsyncJob.class, ENABLED);
        until(() -> EVENTS.contains("working"));

        sidecar.deny(DEFAULT_LOCK);
        sidecar.drain(DEFAULT_LOCK);
        expectReleaseAfterWork();
    }

    @ParameterizedTest
    @ValueSource(strings = {"default", "thread-per-run", "due-times", "async"})
    void staysOutOfTheElectionWhileAMethodOfTheLeaderOverruns(String profile) {
        Class<?> job = profile.equals("async") ? AsyncJob.class : Job.class;
        start(job, ENABLED, TIMEOUT + "1s", "spring.profiles.active=" + profile);
        until(() -> EVENTS.contains("working"));

        sidecar.drain(DEFAULT_LOCK);
        until(() -> sidecar.held().isEmpty());
        await().during(Duration.ofSeconds(2)).until(() -> sidecar.held().isEmpty());
        mayFinish = true;
        until(leadership()::isLeader);
    }

    @Test
    void leadsAgainDespiteEndlessMethodsThatAreNotStuckAsTheLeader() {
        start(EndlessJobs.class, ENABLED, TIMEOUT + "1s", "spring.task.scheduling.pool.size=2");
        until(() -> EVENTS.contains("working"));

        sidecar.drain(DEFAULT_LOCK);
        until(() -> EVENTS.stream().filter("granted"::equals).count() == 2);
    }

    @Test
    void leadsAgainIfOnlyAnEarlierRunOfTheThreadWasTheLeader() {
        start(ReusedThread.class, ENABLED, TIMEOUT + "1s");
        until(() -> EVENTS.contains("following"));

        sidecar.drain(DEFAULT_LOCK);
        until(() -> EVENTS.stream().filter("granted"::equals).count() == 2);
    }

    @Test
    void endsAFailedTermAlthoughAScheduledMethodNeverReturns() {
        start(Job.class, ENABLED, TIMEOUT + "1s");
        until(() -> EVENTS.contains("working"));

        sidecar.deny(DEFAULT_LOCK);
        leadership().hold().orElseThrow().fail(new IllegalStateException("the consumer has died"));
        until(() -> sidecar.held().isEmpty());
    }

    @Test
    void revokesBeforeExecutorsStopAndReleasesAfterwards() {
        start(App.class, ENABLED, TIMEOUT + "1h");
        untilEvents("granted");
        occupyExecutor();

        CompletableFuture<Void> closed = CompletableFuture.runAsync(context::close);
        expectReleaseAfterWork();
        closed.join();
    }

    @Test
    void standbyLeavesTheElectionWhenTheShutdownBegins() {
        sidecar.deny(DEFAULT_LOCK);
        start(App.class, ENABLED, TIMEOUT + "1h");
        until(() -> sidecar.waiters(DEFAULT_LOCK) == 1);
        occupyExecutor();

        CompletableFuture<Void> closed = CompletableFuture.runAsync(context::close);
        until(() -> sidecar.waiters(DEFAULT_LOCK) == 0);
        assertThat(closed).isNotDone();
    }

    @Test
    void retriesARoleThatFailsToStartAndStopsItDespiteFailingListeners() {
        start(FaultyRole.class, ENABLED, "tenure.election.role=mail");
        untilEvents("granted", "revoked", "granted", "started");

        EVENTS.clear();
        sidecar.deny(DEFAULT_LOCK);
        sidecar.drain(DEFAULT_LOCK);
        untilEvents("stopped", "revoked");
    }

    @Test
    void letsAListenerCloseTheContext() {
        start(Closer.class, ENABLED, TIMEOUT + "1h");
        untilEvents("granted");

        sidecar.drain(DEFAULT_LOCK);
        until(() -> !context.isActive() && sidecar.held().isEmpty());
    }

    @Test
    void endsTheTermIfAsynchronousWorkReportsItsFailure() {
        start(FailingWork.class, ENABLED);
        until(() -> EVENTS.contains("revoked"));
    }

    @Test
    void keepsLeadingWhileUnready() {
        start(App.class, ENABLED);
        untilEvents("granted");

        AvailabilityChangeEvent.publish(context, ReadinessState.REFUSING_TRAFFIC);
        remains(leadership()::isLeader);
    }

    @Test
    void endsEveryTermWhileUnreadyWithTheListenerOfTheReadme() {
        start(Readiness.class, ENABLED);
        untilEvents("granted");

        AvailabilityChangeEvent.publish(context, ReadinessState.REFUSING_TRAFFIC);
        until(() -> EVENTS.stream().filter("revoked"::equals).count() >= 2);
    }

    private void start(Class<?> source, String... properties) {
        context = new SpringApplicationBuilder(App.class, source)
                .web(WebApplicationType.NONE)
                .registerShutdownHook(false)
                .properties(properties)
                .run();
    }

    private Leadership leadership() {
        return context.getBean(Leadership.class);
    }

    private void occupyExecutor() {
        context.getBean("applicationTaskExecutor", Executor.class).execute(() -> {
            EVENTS.add("working");
            await().forever().until(() -> mayFinish);
        });
        until(() -> EVENTS.contains("working"));
    }

    private void expectReleaseAfterWork() {
        until(() -> EVENTS.contains("revoked"));
        remains(() -> sidecar.held().contains(DEFAULT_LOCK));
        mayFinish = true;
        until(() -> sidecar.held().isEmpty());
    }

    private static void untilEvents(String... expected) {
        await().atMost(Duration.ofSeconds(20)).untilAsserted(() -> assertThat(EVENTS).containsExactly(expected));
    }

    private static void until(Callable<Boolean> condition) {
        await().atMost(Duration.ofSeconds(20)).until(condition);
    }

    private static void remains(Callable<Boolean> condition) {
        await().during(Duration.ofMillis(500)).until(condition);
    }
}
