package tenure.spring;

import java.util.concurrent.atomic.AtomicBoolean;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.ProxyMethodInvocation;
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
    private static final String COMPLETED = LockedMethods.class.getName() + ".completed";

    /** Precedes ShedLock, which acquires no lock for a nested call. That call must not end the result of its caller. */
    private static final MethodInterceptor FORGET_EARLIER_JOB = invocation -> {
        JobResult.take();
        return invocation.proceed();
    };

    private static final MethodInterceptor OBSERVE = invocation -> {
        JobResult result = JobResult.take();
        if (result == null) return invocation.proceed();
        AtomicBoolean completed = new AtomicBoolean();
        ((ProxyMethodInvocation) invocation).setUserAttribute(COMPLETED, completed);
        try {
            Object value = invocation.proceed();
            if (completed.get()) result.end(null);
            return value;
        } catch (Throwable e) {
            result.end(e);
            throw e;
        }
    };

    /** Follows all other advice, which can skip the method, defer it or swallow its exception. */
    private static final MethodInterceptor MARK_COMPLETED = invocation -> {
        Object value = invocation.proceed();
        if (((ProxyMethodInvocation) invocation).getUserAttribute(COMPLETED) instanceof AtomicBoolean completed) {
            // A value can be a future, whose work has yet to succeed or fail.
            completed.set(value == null);
        }
        return value;
    };

    private LockedMethods() {}

    /** Adds the interceptors to every existing singleton that ShedLock has proxied. */
    static void advise(SingletonBeanRegistry beans) {
        for (String name : beans.getSingletonNames()) advise(beans.getSingleton(name));
    }

    private static void advise(Object bean) {
        if (!(bean instanceof Advised proxy) || proxy.isFrozen() || proxy.indexOf(OBSERVE) >= 0) return;
        Advisor[] advisors = proxy.getAdvisors();
        for (int index = 0; index < advisors.length; index++) {
            if (advisors[index] instanceof PointcutAdvisor locks && locks.getClass().getName().startsWith(ADVISOR)) {
                proxy.addAdvisor(index + 1, new DefaultPointcutAdvisor(locks.getPointcut(), OBSERVE));
                proxy.addAdvisor(index, new DefaultPointcutAdvisor(locks.getPointcut(), FORGET_EARLIER_JOB));
                proxy.addAdvisor(new DefaultPointcutAdvisor(locks.getPointcut(), MARK_COMPLETED));
                return;
            }
        }
        advise(AopProxyUtils.getSingletonTarget(proxy));
    }
}
