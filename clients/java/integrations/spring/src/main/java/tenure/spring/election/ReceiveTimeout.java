package tenure.spring.election;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.support.AbstractApplicationContext;

/**
 * Warns once of a JMS receive timeout that delays each handover. A stopped container keeps the lock until its receive
 * call returns, because that call withholds messages from the next leader.
 */
final class ReceiveTimeout {
    /** A container does not reveal its own timeout. */
    private static final String PROPERTY = "spring.jms.listener.receive-timeout";
    /** Half of the default drain timeout. */
    private static final Duration LONGEST = Duration.ofSeconds(5);

    private final AbstractApplicationContext context;
    private volatile boolean isChecked;

    ReceiveTimeout(AbstractApplicationContext context) {
        this.context = context;
    }

    /** Checks only if the grant starts a JMS container, because one that runs in every pod delays no handover. */
    void checkAround(Runnable publishGrant) {
        List<?> earlier = runningContainers();
        publishGrant.run();
        if (isChecked || earlier.containsAll(runningContainers())) return;
        isChecked = true;

        Duration timeout = Binder.get(context.getEnvironment()).bind(PROPERTY, Duration.class).orElse(LONGEST);
        if (!timeout.isZero() && timeout.compareTo(LONGEST) <= 0) return;
        String length = timeout.isZero() ? "unlimited" : timeout.toMillis() + " ms";
        Campaign.LOG.log(Level.WARNING, "tenure: " + PROPERTY + " is " + length + ", so an idle JMS listener can delay "
                + "the next leader for that long in every handover and shutdown. Set the property to 1s");
    }

    private List<?> runningContainers() {
        return new ListenerContainers(context.getBeanFactory()).ofJms();
    }
}
