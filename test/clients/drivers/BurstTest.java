import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.lang.reflect.Field;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tenure.TenureLock;

/** The thread that renews needs the session's monitor, so a burst of calls must queue elsewhere. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class BurstTest {
    private static final int CALLERS = 10;

    @Test
    void onlyOneOfABurstOfCallersCompetesWithTheRenewal() throws Exception {
        // This sidecar never responds, so each caller waits until it is interrupted, and then withdraws its request.
        try (ServerSocket sidecar = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            String url = "http://127.0.0.1:" + sidecar.getLocalPort();
            List<Thread> callers = new ArrayList<>();
            Thread first = startCaller(url, "first");
            sidecar.accept().close();
            Object session = soleSession();
            synchronized (session) {
                for (int index = 0; index < CALLERS; index++) callers.add(startCaller(url, "burst/" + index));
                assertEquals(1, countBlockedOn(session, callers), "acquisitions");
            }
            for (Thread caller : callers) {
                while (caller.getState() == Thread.State.RUNNABLE || caller.getState() == Thread.State.BLOCKED) {
                    Thread.sleep(1);
                }
            }
            synchronized (session) {
                callers.forEach(Thread::interrupt);
                assertEquals(1, countBlockedOn(session, callers), "releases");
            }
            first.interrupt();
        }
    }

    private static Thread startCaller(String url, String name) {
        Thread caller = new Thread(() -> {
            try {
                new TenureLock(name).url(url).acquire().close();
            } catch (InterruptedException expected) {
                // The test ends every wait this way.
            }
        });
        caller.setDaemon(true);
        caller.start();
        return caller;
    }

    /** Waits until every thread is blocked in a method of the session, and counts those that wait for its monitor. */
    private static int countBlockedOn(Object session, List<Thread> threads) throws InterruptedException {
        int count = 0;
        for (Thread thread : threads) {
            ThreadInfo info;
            while (!isBlockedInSession(info = infoOf(thread))) Thread.sleep(1);
            if (info.getLockInfo().getIdentityHashCode() == System.identityHashCode(session)) count++;
        }
        return count;
    }

    private static boolean isBlockedInSession(ThreadInfo info) {
        return info.getThreadState() == Thread.State.BLOCKED
                && info.getStackTrace()[0].getClassName().startsWith("tenure.Session");
    }

    private static ThreadInfo infoOf(Thread thread) {
        assertTrue(thread.isAlive());
        return ManagementFactory.getThreadMXBean().getThreadInfo(thread.threadId(), 1);
    }

    private static Object soleSession() throws ReflectiveOperationException {
        Field sessions = Class.forName("tenure.Session").getDeclaredField("SESSIONS");
        sessions.setAccessible(true);
        return ((Map<?, ?>) sessions.get(null)).values().iterator().next();
    }
}
