import java.time.Duration;
import java.time.Instant;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockExtender;
import net.javacrumbs.shedlock.core.LockingTaskExecutor;
import tenure.Hold;
import tenure.shedlock.TenureLockProvider;

/** Jobs of ShedLock beside a sidecar that gives them their lock: it says what they see. */
public final class Sheds {
    private static final TenureLockProvider PROVIDER = new TenureLockProvider();

    public static void main(String[] args) throws Throwable {
        LockingTaskExecutor executor = new DefaultLockingTaskExecutor(PROVIDER);
        executor.executeWithLock((LockingTaskExecutor.Task) () -> {
            System.out.println("token " + Hold.current().token());
            System.out.println("another job: " + PROVIDER.lock(times(60, 0)).isPresent());
        }, times(60, 20));
        executor.executeWithLock((LockingTaskExecutor.Task) () -> {
            LockExtender.extendActiveLock(Duration.ofSeconds(2), Duration.ZERO);
            Thread.sleep(1_200);
            System.out.println("lost when it is extended: " + Hold.current().isLost());
            while (!Hold.current().isLost()) Thread.sleep(10);
            PROVIDER.lock(times(60, 0)).orElseThrow();
            System.out.println("after lockAtMostFor, the job goes on beside another one");
        }, times(1, 1));
        System.exit(0); // the last lock is held
    }

    private static LockConfiguration times(int atMost, int atLeast) {
        return new LockConfiguration(Instant.now(), "job", Duration.ofSeconds(atMost), Duration.ofSeconds(atLeast));
    }
}
