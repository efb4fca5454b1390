package tenure.spring.election;

import java.time.Duration;
import java.util.Map;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.boot.actuate.info.InfoContributor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.support.AbstractApplicationContext;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;
import tenure.Leader;

/** Adds {@link Leadership} to a Spring Boot application that sets {@code tenure.election.enabled}. */
@AutoConfiguration
@Conditional(ElectionAutoConfiguration.PropertyIsSet.class)
public final class ElectionAutoConfiguration {
    private static final String ENABLED = "tenure.election.enabled";
    private static final Duration SPRING_BOOT_STOP_TIMEOUT = Duration.ofSeconds(30);

    ElectionAutoConfiguration() {}

    @Bean
    @ConditionalOnMissingBean
    Leadership tenureLeadership(AbstractApplicationContext context) {
        Binder properties = Binder.get(context.getEnvironment());
        boolean isEnabled = properties.bind(ENABLED, Boolean.class).orElse(false);
        Duration stopTimeout = properties.bind(Campaign.STOP_TIMEOUT, Duration.class).orElse(SPRING_BOOT_STOP_TIMEOUT);
        return new Leadership(context, isEnabled, stopTimeout);
    }

    /** Spring applies a configurer that has no bean definition after the application's, which may set a scheduler. */
    @Bean
    static BeanFactoryPostProcessor tenureOverlappingRuns(Environment environment) {
        return beans -> {
            if (!Binder.get(environment).bind(ENABLED, Boolean.class).orElse(false)) return;
            beans.registerSingleton(OverlappingRuns.class.getName(), new OverlappingRuns(beans));
        };
    }

    private static String role(Environment environment) {
        String fallback = environment.getProperty("spring.cloud.kubernetes.leader.role", "leader");
        return environment.getProperty("tenure.election.role", fallback);
    }

    /** Also matches false, so that a profile can turn the election off although other beans inject Leadership. */
    static final class PropertyIsSet implements Condition {
        @Override
        public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
            return context.getEnvironment().containsProperty(ENABLED);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "org.springframework.integration.leader.Context")
    static final class Integration {
        @Bean
        @ConditionalOnMissingBean
        IntegrationRole tenureIntegrationRole(AbstractApplicationContext context, Leadership leadership) {
            return new IntegrationRole(context, leadership, role(context.getEnvironment()));
        }
    }

    /** The property and the fields have the same names as in Spring Cloud Kubernetes. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "org.springframework.boot.actuate.info.InfoContributor")
    @ConditionalOnProperty(name = "management.info.leader.enabled", matchIfMissing = true)
    static final class Actuator {
        @Bean
        InfoContributor tenureLeaderInfo(Leadership leadership, Environment environment) {
            return info -> info.withDetail("leaderElection", Map.of(
                    "leaderId", leadership.leader().map(Leader::name).orElse("Unknown"),
                    "role", role(environment),
                    "isLeader", leadership.isLeader()));
        }
    }
}
