import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.availability.ApplicationAvailability;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.event.EventListener;
import tenure.spring.election.Leadership;
import tenure.spring.election.LeadershipGrantedEvent;

/** The README's listener that ends the term of an unready application. */
class Readiness {
    @Autowired
    ApplicationAvailability availability;
    @Autowired
    Leadership leadership;

    // [readme]
    @EventListener({AvailabilityChangeEvent.class, LeadershipGrantedEvent.class})
    void resignIfUnready() {
        // A web application also refuses traffic just before its shutdown, which must not count as a failure.
        CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS).execute(() -> {
            if (availability.getReadinessState() == ReadinessState.ACCEPTING_TRAFFIC) return;
            leadership.hold().ifPresent(hold -> hold.fail(new IllegalStateException("the application is not ready")));
        });
    }
    // [/readme]
}
