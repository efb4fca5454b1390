import java.util.function.Consumer;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.event.EventListener;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.jms.config.JmsListenerEndpointRegistry;
import tenure.spring.election.LeadershipGrantedEvent;
import tenure.spring.election.LeadershipRevokedEvent;

/** The README's listener that runs only in the leader. */
class OrderListener {
    @Autowired
    Consumer<String> orders;

    // [readme]
    @Autowired
    JmsListenerEndpointRegistry registry;

    @JmsListener(id = "orders", destination = "orders")
    void handle(String order) {
        orders.accept(order);
    }

    @EventListener(LeadershipGrantedEvent.class)
    void start() {
        registry.getListenerContainer("orders").start();
    }

    @EventListener(LeadershipRevokedEvent.class)
    void stop() {
        registry.getListenerContainer("orders").stop();
    }
    // [/readme]
}
