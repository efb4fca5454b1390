package jobs;

import java.time.Instant;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import tenure.Hold;
import tenure.shedlock.TenureLockProvider;
import tenure.spring.DueTimeConfigurer;

/** An application of Spring, for each pod: every two seconds, one of them writes the report. */
@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "10m")
public class Jobs {
    public static void main(String[] args) {
        SpringApplication.run(Jobs.class, args);
    }

    // [readme]
    @Bean
    LockProvider lockProvider() {
        return new TenureLockProvider();
    }

    @Bean
    DueTimeConfigurer dueTimeConfigurer() {
        return new DueTimeConfigurer();
    }

    @Scheduled(cron = "*/2 * * * * *")
    @SchedulerLock(name = "report", lockAtLeastFor = "1s")
    void report() {
        System.out.println(Instant.now() + " writes the report with token " + Hold.current().token());
    }
    // [/readme]
}
