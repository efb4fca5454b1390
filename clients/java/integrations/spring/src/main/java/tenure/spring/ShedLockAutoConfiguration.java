package tenure.spring;

import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.context.annotation.Bean;
import tenure.shedlock.TenureLockProvider;

/** Rejects the methods that ShedLock cannot lock, also in an application that has no {@link DueTimeConfigurer}. */
@AutoConfiguration
@ConditionalOnClass(name = "net.javacrumbs.shedlock.spring.annotation.SchedulerLock")
final class ShedLockAutoConfiguration {
    @Bean
    SmartInitializingSingleton tenureReactiveMethodCheck(ConfigurableListableBeanFactory beans) {
        return () -> {
            var providers = beans.getBeansOfType(LockProvider.class, false, true).values();
            if (providers.stream().anyMatch(TenureLockProvider.class::isInstance)) ReactiveMethods.rejectLocked(beans);
        };
    }
}
