import java.time.Duration;
import java.util.concurrent.Semaphore;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock.InterceptMode;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Profile;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import tenure.Election;
import tenure.Hold;
import tenure.Tenure;
import tenure.TenureException;
import tenure.shedlock.TenureLockProvider;
import tenure.spring.DueTimeConfigurer;

/**
 * A Spring Boot web application with a mutex, an election and a scheduled job. Its profile selects ShedLock's
 * intercept mode, and it prints a line for each event.
 */
@EnableAutoConfiguration
@EnableScheduling
@RestController
public class BootApp {
    private final Semaphore releases = new Semaphore(0);

    @Profile("PROXY_METHOD")
    @EnableSchedulerLock(defaultLockAtMostFor = "10m")
    static class ProxyMethod {}

    @Profile("PROXY_SCHEDULER")
    @EnableSchedulerLock(defaultLockAtMostFor = "10m", interceptMode = InterceptMode.PROXY_SCHEDULER)
    @SuppressWarnings({"deprecation", "removal"})
    static class ProxyScheduler {}

    public static void main(String[] args) {
        String port = SpringApplication.run(BootApp.class, args).getEnvironment().getProperty("local.server.port");
        System.out.println("listening " + port);
    }

    @Bean
    LockProvider lockProvider() {
        return new TenureLockProvider();
    }

    @Bean
    DueTimeConfigurer dueTimeConfigurer() {
        return new DueTimeConfigurer();
    }

    @Bean
    Election election() {
        return Tenure.elect(hold -> System.out.println("elected " + hold.token()), () -> System.out.println("revoked"));
    }

    @Scheduled(cron = "* * * * * *")
    @SchedulerLock(name = "report/${spring.profiles.active}")
    public void report() {
        System.out.println(Hold.current() == null ? "unlocked" : "reported " + Hold.current().token());
    }

    /** Holds the mutex until {@link #release} is called. */
    @PostMapping("/hold")
    public String hold() throws InterruptedException {
        try (Hold hold = Tenure.acquire("orders/7")) {
            System.out.println("holding " + hold.token());
            releases.acquire();
            return "released";
        }
    }

    @PostMapping("/release")
    public void release() {
        releases.release();
    }

    @PostMapping("/try")
    public String tryLock() throws InterruptedException {
        try (Hold hold = Tenure.acquire("orders/7", Duration.ZERO)) {
            return "acquired " + hold.token();
        } catch (TenureException e) {
            return e.getMessage();
        }
    }
}
