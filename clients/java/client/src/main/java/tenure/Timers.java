package tenure;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import tenure.internal.Clock;

/** One thread that watches the deadlines of all holds. Its tasks never block and never run application code. */
final class Timers {
    /** While timers are pending, the thread wakes at least this often in order to detect pauses of the process. */
    private static final long HEARTBEAT = 50 * Clock.MS;
    private static final long MIN_PAUSE = 100 * Clock.MS;
    private static final long IDLE_TIMEOUT = 10 * Clock.SECOND;

    private static final TreeSet<Timer> PENDING = new TreeSet<>();
    /** The pauses that no later one is as long as, so the first is the longest. */
    private static final List<Pause> PAUSES = new ArrayList<>();
    private static long sequence;
    private static boolean isRunning;
    /** When the thread should next read the clock. A much later reading means that the process was paused. */
    private static long expectedAt;
    private static Pause latestPause;

    private Timers() {}

    /** A time during which the heartbeat was overdue, such as a long garbage collection. */
    record Pause(long start, long end) {
        long length() {
            return end - start;
        }
    }

    record Timer(long time, long order, Runnable task) implements Comparable<Timer> {
        @Override
        public int compareTo(Timer other) {
            return time != other.time ? Long.compare(time, other.time) : Long.compare(order, other.order);
        }
    }

    static synchronized Timer schedule(long time, Runnable task) {
        Timer timer = new Timer(time, sequence++, task);
        PENDING.add(timer);
        if (!isRunning) {
            expectedAt = Clock.now();
            Threads.startDaemon("tenure-timers", Timers::runTasks);
            isRunning = true;
        } else if (time < Clock.now() + HEARTBEAT) {
            Timers.class.notifyAll();
        }
        return timer;
    }

    static synchronized void cancel(Timer timer) {
        if (timer != null) PENDING.remove(timer);
    }

    /** Returns the latest pause of this process, or null. The caller may be the first thread to run after it. */
    static synchronized Pause latestPause() {
        if (isRunning) detectPause(Clock.now());
        return latestPause;
    }

    /** Returns the longest pause that ended at or after this time, or null. */
    static synchronized Pause longestPauseSince(long time) {
        if (isRunning) detectPause(Clock.now());
        for (Pause pause : PAUSES) {
            if (pause.end() >= time) return pause;
        }
        return null;
    }

    static boolean hasPausedSince(long time) {
        Pause pause = latestPause();
        return pause != null && pause.end() > time;
    }

    private static void detectPause(long now) {
        if (now - expectedAt <= MIN_PAUSE) return;
        // A pause continues until a heartbeat is on time.
        boolean continues = latestPause != null && expectedAt - latestPause.end() <= HEARTBEAT;
        latestPause = new Pause(continues ? latestPause.start() : expectedAt, now);
        while (!PAUSES.isEmpty() && PAUSES.get(PAUSES.size() - 1).length() <= latestPause.length()) {
            PAUSES.remove(PAUSES.size() - 1);
        }
        PAUSES.add(latestPause);
        expectedAt = now;
    }

    private static void runTasks() {
        for (Timer timer; (timer = awaitNext()) != null; ) {
            try {
                timer.task().run();
            } catch (RuntimeException | Error e) {
                // The deadlines of all other holds depend on this thread.
                Log.error("a timer failed", e);
            }
        }
    }

    private static synchronized Timer awaitNext() {
        long idleUntil = Clock.now() + IDLE_TIMEOUT;
        while (!PENDING.isEmpty() || Clock.now() < idleUntil) {
            long now = Clock.now();
            long next = PENDING.isEmpty() ? Clock.NEVER : PENDING.first().time();
            detectPause(now);
            long wait = Math.max(0, Math.min(HEARTBEAT, next - now));
            expectedAt = now + wait;
            if (wait == 0) return PENDING.pollFirst();
            Threads.uninterruptibly(() -> TimeUnit.NANOSECONDS.timedWait(Timers.class, wait));
        }
        isRunning = false;
        return null;
    }
}
