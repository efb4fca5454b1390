package tenure.spring.election;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.context.support.AbstractApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import tenure.Hold;
import tenure.Leader;

/**
 * The application's part in the leader election. This bean campaigns once the application is ready, and publishes
 * {@link LeadershipGrantedEvent} and {@link LeadershipRevokedEvent}.
 */
public final class Leadership implements SmartLifecycle {
    /** Stops after web servers, message listeners and executors, and after plain Lifecycle beans in phase 0. */
    private static final int PHASE = -1;

    final boolean isEnabled;
    private final AbstractApplicationContext context;
    private final Duration stopTimeout;

    private volatile Campaign campaign;
    private boolean isRunning;
    private boolean isReady;
    private boolean isClosing;

    Leadership(AbstractApplicationContext context, boolean isEnabled, Duration stopTimeout) {
        this.context = context;
        this.isEnabled = isEnabled;
        this.stopTimeout = stopTimeout;
    }

    /** Whether this application is the leader. Each call compares the clock with the deadline. */
    public boolean isLeader() {
        return hold().isPresent();
    }

    /** The current term with its fencing token, or empty if this application is not the leader. */
    public Optional<Hold> hold() {
        return campaign().flatMap(Campaign::hold);
    }

    /** The pod that leads, if it is known. It is a hint for routing, and never a permission to act as the leader. */
    public Optional<Leader> leader() {
        return campaign().flatMap(Campaign::leader);
    }

    @Override
    public synchronized void start() {
        isRunning = true;
        campaignIfReady();
    }

    @Override
    public void stop() {
        endCampaign().join();
    }

    @Override
    public void stop(Runnable callback) {
        endCampaign().thenRun(callback);
    }

    @Override
    public synchronized boolean isRunning() {
        return isRunning;
    }

    @Override
    public int getPhase() {
        return PHASE;
    }

    /** Spring Boot reports readiness after the runners, and after all listeners of ApplicationReadyEvent. */
    @EventListener
    synchronized void onReadiness(AvailabilityChangeEvent<ReadinessState> event) {
        if (event.getSource() != context || event.getState() != ReadinessState.ACCEPTING_TRAFFIC) return;
        isReady = true;
        campaignIfReady();
    }

    /**
     * Revokes leadership before anything stops, because Spring waits for the tasks of its executors, and a task may run
     * until leadership is revoked. A standby must also not be elected while its beans are stopping.
     */
    @EventListener
    @Order(Ordered.HIGHEST_PRECEDENCE)
    void onClose(ContextClosedEvent event) {
        if (event.getApplicationContext() != context) return;
        synchronized (this) {
            isClosing = true;
        }
        campaign().ifPresent(Campaign::beginShutdown);
    }

    /** Follows the application's own listeners, because a message handler may run until one of them signals it. */
    @EventListener
    void afterClose(ContextClosedEvent event) {
        if (event.getApplicationContext() == context) campaign().ifPresent(Campaign::awaitMessages);
    }

    Optional<Campaign> campaign() {
        return Optional.ofNullable(campaign);
    }

    synchronized void campaignIfReady() {
        if (!isEnabled || !isRunning || !isReady || isClosing || campaign != null) return;
        campaign = new Campaign(context, stopTimeout);
        campaign.start();
    }

    /** Leaves the election until {@link #campaignIfReady}, without stopping this bean. */
    void leave() {
        detachCampaign().completeOnTimeout(null, stopTimeout.toMillis(), TimeUnit.MILLISECONDS).join();
    }

    private synchronized CompletableFuture<Void> endCampaign() {
        isRunning = false;
        return detachCampaign();
    }

    private synchronized CompletableFuture<Void> detachCampaign() {
        Campaign ending = campaign;
        campaign = null;
        return ending == null ? CompletableFuture.completedFuture(null) : ending.end();
    }
}
