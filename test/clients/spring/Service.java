import java.nio.file.Files;
import java.nio.file.Path;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Profile;
import org.springframework.context.event.EventListener;
import org.springframework.integration.dsl.IntegrationFlow;
import org.springframework.integration.dsl.Pollers;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.integration.leader.event.OnRevokedEvent;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import tenure.spring.election.LeadershipGrantedEvent;

/**
 * A web service as one writes it for Spring Cloud Kubernetes, which uses tenure's own event only to print the token.
 * The file "slow" in its directory keeps the scheduled method running, and the file "broken" makes a listener fail.
 */
@EnableAutoConfiguration
@EnableScheduling
@Import(Readiness.class)
@RestController
public class Service {
    @Autowired
    private ApplicationContext application;
    private volatile Context context;
    private volatile long token;

    public static void main(String[] args) {
        SpringApplication.run(Service.class, args);
    }

    /** The scheduler that Spring Boot uses with virtual threads, but on platform threads. */
    @Bean
    @Profile("thread-per-run")
    static SimpleAsyncTaskScheduler taskScheduler() {
        return new SimpleAsyncTaskScheduler();
    }

    @Bean
    ApplicationRunner warmUp() {
        return args -> Thread.sleep(1_000);
    }

    @Bean
    IntegrationFlow flow(@Value("${spring.cloud.kubernetes.leader.role}") String role) {
        return IntegrationFlow
                .fromSupplier(() -> token, spec -> spec.role(role).autoStartup(false).poller(Pollers.fixedDelay(100)))
                .handle(message -> print("polled", message.getPayload()))
                .get();
    }

    @EventListener
    void onReady(ApplicationReadyEvent event) {
        print("ready", event.getApplicationContext().getEnvironment().getProperty("local.server.port"));
    }

    @EventListener
    void rememberToken(LeadershipGrantedEvent event) {
        token = event.hold().token();
    }

    @EventListener
    void onGranted(OnGrantedEvent event) {
        print("granted", token);
        if (Files.exists(Path.of("broken"))) throw new IllegalStateException("the broker is down");
        context = event.getContext();
    }

    @EventListener
    void onRevoked(OnRevokedEvent event) {
        context = null;
        print("revoked", token);
    }

    @Scheduled(fixedRate = 100)
    void report() throws InterruptedException {
        Context current = context;
        if (current == null || !current.isLeader()) return;

        long ownToken = token;
        while (Files.exists(Path.of("slow"))) {
            if (Thread.currentThread().isVirtual()) System.out.println("reporting in a virtual thread");
            print("reporting", ownToken);
            Thread.sleep(100);
        }
    }

    @PostMapping("/yield")
    void resign() {
        context.yield();
    }

    @PostMapping("/unready")
    void refuseTraffic() {
        AvailabilityChangeEvent.publish(application, ReadinessState.REFUSING_TRAFFIC);
    }

    private static void print(String event, Object value) {
        System.out.println("event " + event + " " + value + " " + System.nanoTime() / 1e6);
    }
}
