package tenure.spring.election;

import java.util.Collection;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.springframework.beans.factory.config.SingletonBeanRegistry;
import org.springframework.context.Lifecycle;
import org.springframework.util.ClassUtils;

/**
 * The message listener containers that were running before an event. Their {@code stop()} can return during a
 * message, and Spring's shutdown skips a stopped container. Their public methods are called by name, because JMS and
 * Kafka are optional.
 */
final class ListenerContainers {
    private static final String JMS_COUNT = "getActiveConsumerCount";
    private static final String KAFKA_FLAG = "isChildRunning";

    private final List<Lifecycle> containers = new CopyOnWriteArrayList<>();

    ListenerContainers(SingletonBeanRegistry beans) {
        for (String name : beans.getSingletonNames()) {
            if (!(beans.getSingleton(name) instanceof Lifecycle bean)) continue;
            if (call(bean, "getListenerContainers") instanceof Collection<?> members) members.forEach(this::add);
            else add(bean);
        }
    }

    /** Forgets a container that is still running, so call this only after the revocation's listeners. */
    List<?> unfinished() {
        containers.removeIf(container -> container.isRunning() || !hasConsumers(container));
        return List.copyOf(containers);
    }

    List<?> ofJms() {
        return containers.stream().filter(container -> ClassUtils.hasMethod(container.getClass(), JMS_COUNT)).toList();
    }

    private void add(Object bean) {
        boolean isContainer = ClassUtils.hasMethod(bean.getClass(), JMS_COUNT)
                || ClassUtils.hasMethod(bean.getClass(), KAFKA_FLAG);
        if (isContainer && bean instanceof Lifecycle container && container.isRunning()) containers.add(container);
    }

    private static boolean hasConsumers(Lifecycle container) {
        return call(container, JMS_COUNT) instanceof Integer count && count > 0
                || Boolean.TRUE.equals(call(container, KAFKA_FLAG));
    }

    private static Object call(Object bean, String method) {
        try {
            return bean.getClass().getMethod(method).invoke(bean);
        } catch (ReflectiveOperationException e) {
            return null;
        }
    }
}
