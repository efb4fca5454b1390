import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.annotation.Order;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.integration.leader.event.OnRevokedEvent;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import tenure.spring.election.LeadershipGrantedEvent;
import tenure.spring.election.LeadershipRevokedEvent;

/**
 * Handles messages in the leader. The first argument names the class that receives them, and the file "slow" in the
 * application's directory keeps the handler running.
 */
@EnableAutoConfiguration
public class OrderService implements Consumer<String> {
    private volatile long token;

    public static void main(String[] args) throws ClassNotFoundException {
        SpringApplication.run(new Class<?>[] {OrderService.class, Class.forName(args[0])}, args);
    }

    /** Uses the events that an application from Spring Cloud Kubernetes has. */
    static class Kafka {
        @Autowired
        Consumer<String> orders;
        @Autowired
        KafkaListenerEndpointRegistry registry;

        @KafkaListener(id = "orders", topics = "orders", autoStartup = "false")
        void handle(String order) {
            orders.accept(order);
        }

        @EventListener(OnGrantedEvent.class)
        void start() {
            registry.getListenerContainer("orders").start();
        }

        @EventListener(OnRevokedEvent.class)
        void stop() {
            registry.getListenerContainer("orders").stop();
        }
    }

    @Override
    public void accept(String order) {
        long ownToken = token;
        print("began", order);
        try {
            while (Files.exists(Path.of("slow"))) {
                print("reporting", ownToken);
                Thread.sleep(100);
            }
        } catch (InterruptedException e) {
            throw new IllegalStateException("the handler was interrupted", e);
        }
        print("ended", order);
        print("handled", ownToken);
    }

    @EventListener(ApplicationReadyEvent.class)
    void onReady() {
        print("ready", 0);
    }

    @EventListener
    @Order(0)
    void onGranted(LeadershipGrantedEvent event) {
        token = event.hold().token();
        print("granted", token);
    }

    @EventListener(LeadershipRevokedEvent.class)
    void onRevoked() {
        print("revoked", token);
    }

    private static void print(String event, Object value) {
        System.out.println("event " + event + " " + value + " " + System.nanoTime() / 1e6);
    }
}
