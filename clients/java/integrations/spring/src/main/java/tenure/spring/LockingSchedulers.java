package tenure.spring;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collection;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.config.TaskSchedulerRouter;
import org.springframework.scheduling.support.CronTrigger;

/**
 * Supplies due times in ShedLock's PROXY_SCHEDULER mode, in which a proxy around each scheduler bean adds the lock to a
 * task. That proxy passes on any task that it does not recognize without a lock, so the task must reach it unchanged,
 * and the due time is added behind it.
 */
final class LockingSchedulers {
    /** The classes are matched by name, because ShedLock does not export its advisor. */
    private static final String ADVISOR = "net.javacrumbs.shedlock.spring.aop.SchedulerProxy";
    private static final String WRAPPER = "net.javacrumbs.shedlock.spring.LockableTaskScheduler";

    private LockingSchedulers() {}

    /** Whether a scheduler adds the locks, so that wrapping a task would remove its lock. */
    static boolean areUsed(ListableBeanFactory beans, TaskScheduler selected) {
        return beansOf(beans, Advisor.class).stream().anyMatch(LockingSchedulers::isAdvisor)
                || isWrapper(selected)
                || beansOf(beans, TaskScheduler.class).stream().anyMatch(LockingSchedulers::isWrapper);
    }

    /** Adds the due times to every scheduler bean that ShedLock has proxied. */
    static void advise(ListableBeanFactory beans, TaskScheduler selected) {
        LockNames names = new LockNames();
        for (TaskScheduler scheduler : beansOf(beans, TaskScheduler.class)) {
            Advised proxy = lockingProxyOf(scheduler);
            if (proxy == null) warnAbout(scheduler);
            else proxy.addAdvice((MethodInterceptor) invocation -> addTiming(invocation, names));
        }
        if (!(selected instanceof TaskSchedulerRouter) && lockingProxyOf(selected) == null) warnAbout(selected);
    }

    private static Object addTiming(MethodInvocation invocation, LockNames names) throws Throwable {
        Object[] arguments = invocation.getArguments();
        if (arguments.length < 2 || !(arguments[0] instanceof Runnable task)) return invocation.proceed();
        String method = invocation.getMethod().getName();
        if (method.equals("schedule") && arguments[1] instanceof CronTrigger cron) {
            CronJob job = new CronJob(task, names, cron);
            arguments[0] = job;
            arguments[1] = job;
        } else if (method.equals("scheduleAtFixedRate") && arguments[arguments.length - 1] instanceof Duration period) {
            Clock clock = ((TaskScheduler) invocation.getThis()).getClock();
            Instant start = arguments[1] instanceof Instant given ? given : null;
            arguments[0] = new FixedRateJob(task, names, clock, start, period);
        }
        return invocation.proceed();
    }

    private static void warnAbout(TaskScheduler scheduler) {
        DueTimeConfigurer.warn("the tasks of the scheduler " + scheduler + " have no due times, and may have no locks, "
                + "because ShedLock has not proxied it. Declare the scheduler as a plain TaskScheduler bean, or use "
                + "ShedLock's PROXY_METHOD mode");
    }

    private static Advised lockingProxyOf(Object scheduler) {
        if (!(scheduler instanceof Advised proxy)) return null;
        if (Arrays.stream(proxy.getAdvisors()).anyMatch(LockingSchedulers::isAdvisor)) return proxy;
        return lockingProxyOf(AopProxyUtils.getSingletonTarget(proxy));
    }

    private static boolean isAdvisor(Advisor advisor) {
        return advisor.getClass().getName().startsWith(ADVISOR);
    }

    private static boolean isWrapper(TaskScheduler scheduler) {
        return AopProxyUtils.ultimateTargetClass(scheduler).getName().equals(WRAPPER);
    }

    private static <T> Collection<T> beansOf(ListableBeanFactory beans, Class<T> type) {
        return BeanFactoryUtils.beansOfTypeIncludingAncestors(beans, type, false, true).values();
    }
}
