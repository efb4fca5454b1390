package tenure.spring.election;

import java.lang.System.Logger.Level;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.scheduling.SchedulingAwareRunnable;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.ConcurrentTaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.config.TaskSchedulerRouter;

/** Records each scheduled run with its thread, because Spring reports only a task's latest run, and no thread. */
final class OverlappingRuns implements SchedulingConfigurer {
    /** The runs in progress, by their invocation or observation. */
    final Map<Object, Run> running = new ConcurrentHashMap<>();
    private final ConfigurableListableBeanFactory beans;

    OverlappingRuns(ConfigurableListableBeanFactory beans) {
        this.beans = beans;
    }

    @Override
    public void configureTasks(ScheduledTaskRegistrar registrar) {
        ReactiveRuns.record(registrar, running);
        AsyncRuns.record(beans, running);

        TaskScheduler selected = registrar.getScheduler();
        if (selected == null) return;
        Collection<TaskScheduler> schedulers = selected instanceof TaskSchedulerRouter
                ? BeanFactoryUtils.beansOfTypeIncludingAncestors(beans, TaskScheduler.class, false, true).values()
                : List.of(selected);
        if (!schedulers.stream().allMatch(OverlappingRuns::acceptsWrappedTasks)) {
            var tasks = Stream.of(
                    registrar.getFixedRateTaskList(), registrar.getCronTaskList(), registrar.getTriggerTaskList());
            if (tasks.allMatch(List::isEmpty) || schedulers.stream().allMatch(OverlappingRuns::isPool)) return;
            Campaign.LOG.log(Level.WARNING, "tenure: leadership can move during a scheduled run that overlaps the next "
                    + "one, because a scheduler is proxied or has a custom class: " + schedulers + ". Use fixedDelay, "
                    + "a ThreadPoolTaskScheduler or a plain SimpleAsyncTaskScheduler");
            return;
        }

        registrar.setTaskScheduler(intercept(TaskScheduler.class, selected, call -> {
            Object[] arguments = call.getArguments();
            if (arguments.length > 0 && arguments[0] instanceof Runnable task) arguments[0] = recorded(task);
            return call.proceed();
        }));
    }

    /** Preserves the task's description, and the qualifier that selects its scheduler. */
    private Runnable recorded(Runnable task) {
        Class<? extends Runnable> type =
                task instanceof SchedulingAwareRunnable ? SchedulingAwareRunnable.class : Runnable.class;
        return intercept(type, task, call -> {
            if (call.getMethod().getName().equals("run")) running.put(call, new Run(task, Thread.currentThread(), false));
            try {
                return call.proceed();
            } finally {
                running.remove(call);
            }
        });
    }

    /** A pool starts a task's next run only after the previous one has ended. */
    private static boolean isPool(TaskScheduler scheduler) {
        Class<?> type = AopProxyUtils.ultimateTargetClass(scheduler);
        return ThreadPoolTaskScheduler.class.isAssignableFrom(type)
                || ConcurrentTaskScheduler.class.isAssignableFrom(type);
    }

    /** Other code may inspect a task. ShedLock's proxy, for example, would run a wrapped one without its lock. */
    private static boolean acceptsWrappedTasks(TaskScheduler scheduler) {
        return !AopUtils.isAopProxy(scheduler) && scheduler.getClass().getName().startsWith("org.springframework.");
    }

    private static <T> T intercept(Class<T> type, Object target, MethodInterceptor interceptor) {
        ProxyFactory proxy = new ProxyFactory(type, interceptor);
        proxy.setTarget(target);
        return type.cast(proxy.getProxy(OverlappingRuns.class.getClassLoader()));
    }
}
