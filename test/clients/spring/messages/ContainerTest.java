import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static tenure.testing.FakeSidecar.DEFAULT_LOCK;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.Lifecycle;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.jms.config.JmsListenerEndpointRegistry;
import org.springframework.jms.connection.SingleConnectionFactory;
import org.springframework.jms.core.JmsTemplate;
import tenure.spring.election.LeadershipRevokedEvent;
import tenure.testing.FakeSidecar;

/** The limits of the wait for a message, with ActiveMQ inside this JVM and the fake sidecar. */
@Timeout(value = 90, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@ExtendWith(OutputCaptureExtension.class)
class ContainerTest {
    private static final String RECEIVE_TIMEOUT_WARNING = "tenure: spring.jms.listener.receive-timeout is";
    private static final String BROKER = "vm://localhost?broker.persistent=false&broker.useJmx=false";
    private static final List<String> EVENTS = new CopyOnWriteArrayList<>();

    private final FakeSidecar sidecar = FakeSidecar.install();
    /** The broker stops with its last connection, and a listener's error resets the application's connections. */
    private final SingleConnectionFactory sender = new SingleConnectionFactory(new ActiveMQConnectionFactory(BROKER));
    private ConfigurableApplicationContext context;

    /** Each message names the event until which its handler runs. */
    @EnableAutoConfiguration
    static class App implements Consumer<String>, SmartLifecycle {
        @Override
        @JmsListener(id = "unrelated", destination = "unrelated")
        public void accept(String event) {
            EVENTS.add("working");
            try {
                while (!EVENTS.contains(event) && !EVENTS.contains("finish")) Thread.sleep(20);
            } catch (InterruptedException e) {
                throw new IllegalStateException("the handler was interrupted", e);
            }
            EVENTS.add("handled");
        }

        @EventListener(LeadershipRevokedEvent.class)
        void onRevoked() {
            EVENTS.add("revoked");
        }

        @EventListener(ContextClosedEvent.class)
        void onClose() {
            EVENTS.add("closing");
        }

        @Override
        public void start() {}

        @Override
        public void stop() {
            EVENTS.add("beans stopping");
        }

        @Override
        public boolean isRunning() {
            return true;
        }
    }

    @AfterEach
    void cleanUp() {
        EVENTS.add("finish");
        if (context != null) context.close();
        sender.destroy();
        sidecar.close();
        EVENTS.clear();
    }

    @ParameterizedTest
    @ValueSource(strings = {"revoked", "closing"})
    void shutsDownAfterAHandlerThatRunsUntil(String event) {
        startHandling("orders", event, "1h");
        context.close();
        assertThat(EVENTS).containsSubsequence(event, "handled", "beans stopping");
    }

    @Test
    void delaysTheShutdownAfterTheLockHasExpired() {
        startHandling("orders", "finish", "1h");
        sidecar.revoke(DEFAULT_LOCK);
        until(() -> EVENTS.contains("revoked"));

        CompletableFuture<Void> closed = CompletableFuture.runAsync(context::close);
        until(() -> EVENTS.contains("closing"));
        await().during(Duration.ofSeconds(1)).until(() -> !EVENTS.contains("beans stopping"));
        EVENTS.add("finish");
        closed.join();
        assertThat(EVENTS).containsSubsequence("handled", "beans stopping");
    }

    @Test
    void endsAHandoverAlthoughAHandlerNeverReturns() {
        startHandling("orders", "finish", "1s");
        sidecar.drain(DEFAULT_LOCK);
        until(() -> sidecar.held().isEmpty());
    }

    @Test
    void endsAShutdownAlthoughAHandlerNeverReturns() {
        startHandling("orders", "finish", "1s");
        context.close();
        assertThat(EVENTS).contains("beans stopping").doesNotContain("handled");
        until(() -> sidecar.held().isEmpty());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void ignoresAnUnrelatedContainerInAHandover(boolean wasStoppedEarlier) {
        startHandling("unrelated", "finish", "1h");
        if (wasStoppedEarlier) container("unrelated").stop();

        sidecar.drain(DEFAULT_LOCK);
        until(() -> sidecar.held().isEmpty());
        assertThat(container("unrelated").isRunning()).isEqualTo(!wasStoppedEarlier);
    }

    @Test
    void ignoresAnUnrelatedContainerInAShutdown() {
        startHandling("unrelated", "beans stopping", "1h");
        context.close();
        assertThat(EVENTS).containsSubsequence("revoked", "beans stopping", "handled");
    }

    /** IBM MQ's starter sets the property in camel case. */
    @ParameterizedTest
    @CsvSource({"receive-timeout=1s, 0", "receive-timeout=30s, 1", "receiveTimeout=30s, 1", "receive-timeout=0, 1"})
    void warnsOnceOfALongReceiveTimeout(String setting, int warnings, CapturedOutput output) {
        start(List.of(App.class, OrderListener.class), "spring.jms.listener." + setting);
        awaitMessageInProgress();
        sidecar.drain(DEFAULT_LOCK);
        until(() -> countLines(output, "leadership was granted") == 2);

        awaitMessageInProgress();
        context.close();
        assertThat(countLines(output, RECEIVE_TIMEOUT_WARNING)).isEqualTo(warnings);
    }

    @Test
    void ignoresTheReceiveTimeoutOfAnUnrelatedContainer(CapturedOutput output) {
        start(List.of(App.class), "spring.jms.listener.receive-timeout=6s", "spring.jms.listener.auto-startup=true");
        until(() -> countLines(output, "leadership was granted") > 0);
        sidecar.drain(DEFAULT_LOCK);
        until(() -> EVENTS.contains("revoked"));
        assertThat(countLines(output, RECEIVE_TIMEOUT_WARNING)).isZero();
    }

    /** The handler runs until the revocation, so that the end of the term does not wait for a receive call. */
    private void awaitMessageInProgress() {
        EVENTS.clear();
        new JmsTemplate(sender).convertAndSend("orders", "revoked");
        until(() -> EVENTS.contains("working"));
    }

    private static long countLines(CapturedOutput output, String text) {
        return output.getAll().lines().filter(line -> line.contains(text)).count();
    }

    private void start(List<Class<?>> sources, String... settings) {
        context = new SpringApplicationBuilder(sources.toArray(Class<?>[]::new))
                .registerShutdownHook(false)
                .properties("tenure.election.enabled=true", "spring.jms.listener.auto-startup=false",
                        "spring.activemq.broker-url=" + BROKER)
                .properties(settings)
                .run();
    }

    private void startHandling(String queue, String untilEvent, String timeout) {
        start(List.of(App.class, OrderListener.class), "spring.lifecycle.timeout-per-shutdown-phase=" + timeout);
        container("unrelated").start();
        until(container("orders")::isRunning);
        sidecar.deny(DEFAULT_LOCK);

        new JmsTemplate(sender).convertAndSend(queue, untilEvent);
        until(() -> EVENTS.contains("working"));
    }

    private Lifecycle container(String id) {
        return context.getBean(JmsListenerEndpointRegistry.class).getListenerContainer(id);
    }

    private static void until(Callable<Boolean> condition) {
        await().atMost(Duration.ofSeconds(20)).until(condition);
    }
}
