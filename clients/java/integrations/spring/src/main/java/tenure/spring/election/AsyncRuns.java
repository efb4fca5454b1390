package tenure.spring.election;

import java.lang.reflect.Method;
import java.util.Map;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.ComposablePointcut;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.StaticMethodMatcher;
import org.springframework.beans.factory.config.SingletonBeanRegistry;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.scheduling.annotation.AsyncAnnotationAdvisor;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.Schedules;
import org.springframework.util.ClassUtils;

/**
 * Records the runs of methods that have both {@code @Scheduled} and {@code @Async}. Their task ends as soon as it has
 * passed the call to an executor, but advice that follows Spring's own runs in that executor's thread.
 */
final class AsyncRuns implements MethodInterceptor {
    private final Map<Object, Run> running;

    private AsyncRuns(Map<Object, Run> running) {
        this.running = running;
    }

    /** Keeps each run of the existing singletons in {@code running} for its duration. */
    static void record(SingletonBeanRegistry beans, Map<Object, Run> running) {
        AsyncRuns recorder = new AsyncRuns(running);
        for (String name : beans.getSingletonNames()) recorder.advise(beans.getSingleton(name));
    }

    @Override
    public Object invoke(MethodInvocation call) throws Throwable {
        running.put(call, new Run(ClassUtils.getQualifiedMethodName(call.getMethod()), Thread.currentThread(), true));
        try {
            return call.proceed();
        } finally {
            running.remove(call);
        }
    }

    private void advise(Object bean) {
        if (!(bean instanceof Advised proxy) || proxy.isFrozen()) return;
        Advisor[] advisors = proxy.getAdvisors();
        for (int index = 0; index < advisors.length; index++) {
            if (advisors[index] instanceof AsyncAnnotationAdvisor async) {
                var methods = new ComposablePointcut(async.getPointcut()).intersection(new IsScheduled());
                proxy.addAdvisor(index + 1, new DefaultPointcutAdvisor(methods, this));
                return;
            }
        }
        advise(AopProxyUtils.getSingletonTarget(proxy));
    }

    private static final class IsScheduled extends StaticMethodMatcher {
        @Override
        public boolean matches(Method method, Class<?> type) {
            Method specific = AopUtils.getMostSpecificMethod(method, type);
            MergedAnnotations annotations = MergedAnnotations.from(specific, SearchStrategy.TYPE_HIERARCHY);
            return annotations.isPresent(Scheduled.class) || annotations.isPresent(Schedules.class);
        }
    }
}
