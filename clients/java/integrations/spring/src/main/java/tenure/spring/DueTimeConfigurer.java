package tenure.spring;

import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;

/**
 * Declare this class as a bean to pass the due time of every {@code @Scheduled} cron task to the ShedLock provider.
 * The group then starts each occurrence once, however late a pod reaches it. Requires Spring 6.1 or later.
 *
 * <p>The tasks still run on the application's own scheduler. If another SchedulingConfigurer sets that scheduler, give
 * it an {@code @Order} so that it is applied first.
 */
public final class DueTimeConfigurer implements SchedulingConfigurer {
    /** Creates the configurer, which has no settings. */
    public DueTimeConfigurer() {}

    @Override
    public void configureTasks(ScheduledTaskRegistrar registrar) {
        TaskScheduler scheduler = registrar.getScheduler();
        if (scheduler == null) {
            throw new IllegalStateException("tenure: DueTimeConfigurer requires Spring 6.1 or later");
        }
        registrar.setTaskScheduler(new DueTimeScheduler(scheduler));
    }
}
