import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.event.EventListener;
import tenure.spring.election.LeadershipGrantedEvent;
import tenure.spring.election.LeadershipRevokedEvent;

/** An application that has no thread of its own and no optional dependency, and exits when it loses leadership. */
@EnableAutoConfiguration
public class Worker {
    public static void main(String[] args) {
        SpringApplication.run(Worker.class, args);
    }

    @EventListener
    void onGranted(LeadershipGrantedEvent event) {
        System.out.println("event granted " + event.hold().token() + " " + System.nanoTime() / 1e6);
    }

    @EventListener
    void onRevoked(LeadershipRevokedEvent event) {
        System.exit(3);
    }
}
