package tenure.spring;

import java.lang.reflect.Method;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ReactiveAdapter;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Rejects reactive {@code @Scheduled} methods that have {@code @SchedulerLock}. Spring calls such a method only once,
 * and subscribes to its result for each run, so ShedLock locks none of the runs.
 */
final class ReactiveMethods {
    private static final String SCHEDULER_LOCK = "net.javacrumbs.shedlock.spring.annotation.SchedulerLock";

    private ReactiveMethods() {}

    static void rejectLocked(ConfigurableListableBeanFactory beans) {
        for (String name : beans.getSingletonNames()) {
            Class<?> type = AutoProxyUtils.determineTargetClass(beans, name);
            if (type == null || !AnnotationUtils.isCandidateClass(type, Scheduled.class)) continue;
            ReflectionUtils.doWithMethods(ClassUtils.getUserClass(type), ReactiveMethods::rejectIfLocked);
        }
    }

    private static void rejectIfLocked(Method method) {
        if (!isReactive(method)) return;
        MergedAnnotations annotations = MergedAnnotations.from(method, SearchStrategy.TYPE_HIERARCHY);
        if (!annotations.isPresent(Scheduled.class) || !annotations.isPresent(SCHEDULER_LOCK)) return;

        throw new IllegalStateException("tenure: ShedLock cannot lock the reactive @Scheduled method "
                + ClassUtils.getQualifiedMethodName(method) + ", so it would run in every pod. Make the method return "
                + "void, and wait for its work with block(), blockLast() or runBlocking");
    }

    private static boolean isReactive(Method method) {
        if (KotlinDetector.isSuspendingFunction(method)) return true;
        ReactiveAdapter adapter = ReactiveAdapterRegistry.getSharedInstance().getAdapter(method.getReturnType());
        return adapter != null && adapter.getDescriptor().isDeferred();
    }
}
