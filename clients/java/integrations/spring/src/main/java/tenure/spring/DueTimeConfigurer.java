package tenure.spring;

import java.lang.System.Logger.Level;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;

/**
 * Declare this class as a bean to pass the due time of every {@code @Scheduled} task with a cron expression or a fixed
 * rate to the ShedLock provider. The group then starts each occurrence once, however late a pod reaches it. In
 * ShedLock's default mode, the group also records whether a task succeeded.
 *
 * <p>The tasks still run on the application's own scheduler, including one that another SchedulingConfigurer sets.
 * Both of ShedLock's intercept modes are supported.
 */
public final class DueTimeConfigurer implements SchedulingConfigurer, BeanFactoryAware, SmartInitializingSingleton {
    private static final String LAST_CONFIGURER = DueTimeConfigurer.class.getName() + ".last";

    private ConfigurableListableBeanFactory beans;

    /** Creates the configurer, which has no settings. */
    public DueTimeConfigurer() {}

    @Override
    public void setBeanFactory(BeanFactory beanFactory) {
        if (beanFactory instanceof ConfigurableListableBeanFactory listable) beans = listable;
    }

    /**
     * Another configurer can replace the scheduler, and no order sorts after a configurer that has none. Spring applies
     * such configurers in order of registration, so one that is registered now comes last.
     */
    @Override
    public void afterSingletonsInstantiated() {
        if (beans == null || beans.containsLocalBean(LAST_CONFIGURER)) return;
        ReactiveMethods.rejectLocked(beans);
        beans.registerSingleton(LAST_CONFIGURER, (SchedulingConfigurer) this::install);
    }

    @Override
    public void configureTasks(ScheduledTaskRegistrar registrar) {
        if (beans == null) {
            throw new IllegalStateException("tenure: DueTimeConfigurer is not a bean, so it cannot detect other "
                    + "configurers, and would disable locking in ShedLock's PROXY_SCHEDULER mode. "
                    + "Declare it as a bean");
        }
        if (!beans.containsLocalBean(LAST_CONFIGURER)) install(registrar);
    }

    private void install(ScheduledTaskRegistrar registrar) {
        TaskScheduler scheduler = registrar.getScheduler();
        if (scheduler == null) {
            throw new IllegalStateException("tenure: DueTimeConfigurer requires Spring 6.2.5 or later, and other "
                    + "configurers must not set the scheduler to null");
        }
        LockedMethods.advise(beans);
        if (LockingSchedulers.areUsed(beans, scheduler)) LockingSchedulers.advise(beans, scheduler);
        else registrar.setTaskScheduler(new DueTimeScheduler(scheduler));
    }

    static void warn(String message) {
        System.getLogger("tenure").log(Level.WARNING, "tenure: " + message);
    }
}
