package tenure.spring.election;

import java.util.Map;
import org.springframework.context.event.EventListener;
import org.springframework.context.support.AbstractApplicationContext;
import org.springframework.core.annotation.Order;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.event.OnGrantedEvent;
import org.springframework.integration.leader.event.OnRevokedEvent;
import org.springframework.integration.support.SmartLifecycleRoleController;

/** Repeats the election's events as those of Spring Integration, which start and stop the endpoints of a role. */
final class IntegrationRole implements Context {
    private final AbstractApplicationContext context;
    private final Leadership leadership;
    private final String role;
    private volatile boolean isGranted;

    IntegrationRole(AbstractApplicationContext context, Leadership leadership, String role) {
        this.context = context;
        this.leadership = leadership;
        this.role = role;
    }

    @Override
    public boolean isLeader() {
        return leadership.isLeader();
    }

    @Override
    public void yield() {
        leadership.campaign().ifPresent(Campaign::yieldTerm);
    }

    @Override
    public String getRole() {
        return role;
    }

    @EventListener(LeadershipGrantedEvent.class)
    void onGranted() {
        isGranted = true;
        Events.publish(context, new OnGrantedEvent(leadership, this, role));
        context.getBeanProvider(SmartLifecycleRoleController.class).ifUnique(this::requireStarted);
    }

    /** The role starts after the application's own listeners, so it stops before them. */
    @EventListener(LeadershipRevokedEvent.class)
    @Order(0)
    void onRevoked() {
        if (!isGranted) return;
        isGranted = false;
        Events.publishDespiteFailures(context, new OnRevokedEvent(leadership, this, role));
    }

    /** Spring Integration only logs a failed start, so the pod would otherwise lead without doing any work. */
    private void requireStarted(SmartLifecycleRoleController controller) {
        Map<String, Boolean> endpoints = controller.getEndpointsRunningStatus(role);
        if (endpoints.isEmpty() || endpoints.containsValue(true)) return;
        throw new IllegalStateException("no endpoint of the role \"" + role + "\" has started: " + endpoints.keySet());
    }
}
