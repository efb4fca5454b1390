package tenure.spring;

import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.beans.factory.config.SingletonBeanRegistry;
import tenure.internal.JobResult;

/**
 * Observes the outcomes of {@code @SchedulerLock} methods in ShedLock's PROXY_METHOD mode. ShedLock does not pass a
 * method's exception to its provider, so an interceptor directly behind ShedLock's own reports it.
 */
final class LockedMethods {
    private static final String ADVISOR = "net.javacrumbs.shedlock.spring.aop.MethodProxy";

    private static final MethodInterceptor OBSERVE = invocation -> {
        JobResult result = JobResult.take();
        if (result == null) return invocation.proceed();
        try {
            Object value = invocation.proceed();
            // A value can be a future, whose work has yet to succeed or fail.
            if (value == null) result.end(null);
            return value;
        } catch (Throwable e) {
            result.end(e);
            throw e;
        }
    };

    private LockedMethods() {}

    /** Adds the interceptor to every existing singleton that ShedLock has proxied. */
    static void advise(SingletonBeanRegistry beans) {
        for (String name : beans.getSingletonNames()) advise(beans.getSingleton(name));
    }

    private static void advise(Object bean) {
        if (!(bean instanceof Advised proxy) || proxy.isFrozen() || proxy.indexOf(OBSERVE) >= 0) return;
        Advisor[] advisors = proxy.getAdvisors();
        for (int index = 0; index < advisors.length; index++) {
            if (advisors[index] instanceof PointcutAdvisor locks && locks.getClass().getName().startsWith(ADVISOR)) {
                proxy.addAdvisor(index + 1, new DefaultPointcutAdvisor(locks.getPointcut(), OBSERVE));
                return;
            }
        }
        advise(AopProxyUtils.getSingletonTarget(proxy));
    }
}
