package tenure.spring.election;

import java.util.ArrayList;
import java.util.List;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.PayloadApplicationEvent;
import org.springframework.context.event.SimpleApplicationEventMulticaster;
import org.springframework.context.support.AbstractApplicationContext;
import org.springframework.util.ErrorHandler;
import org.springframework.util.ReflectionUtils;

/**
 * Delivers the election's events in the calling thread. The context's own multicaster may be asynchronous, and skips
 * the remaining listeners after an exception. Either would leave work running after the release of the lock.
 */
final class Events {
    private Events() {}

    /** Stops at the first listener that fails, and throws its exception. */
    static void publish(AbstractApplicationContext context, Object event) {
        multicast(context, event, ReflectionUtils::rethrowRuntimeException);
    }

    /** Calls every listener, and then throws the first exception. */
    static void publishDespiteFailures(AbstractApplicationContext context, Object event) {
        List<Throwable> failures = new ArrayList<>();
        multicast(context, event, failures::add);
        if (failures.isEmpty()) return;

        Throwable first = failures.get(0);
        failures.stream().filter(failure -> failure != first).forEach(first::addSuppressed);
        ReflectionUtils.rethrowRuntimeException(first);
    }

    private static void multicast(AbstractApplicationContext context, Object event, ErrorHandler onFailure) {
        if (!context.isActive()) return;

        var multicaster = new SimpleApplicationEventMulticaster(context.getBeanFactory());
        multicaster.setErrorHandler(onFailure);
        List.copyOf(context.getApplicationListeners()).forEach(multicaster::addApplicationListener);
        for (String name : context.getBeanNamesForType(ApplicationListener.class, true, false)) {
            multicaster.addApplicationListenerBean(name);
        }

        multicaster.multicastEvent(
                event instanceof ApplicationEvent own ? own : new PayloadApplicationEvent<>(context, event));
        if (context.getParent() instanceof AbstractApplicationContext parent) multicast(parent, event, onFailure);
    }
}
