package tenure;

import java.lang.System.Logger.Level;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Writes to the logger named "tenure" from a separate thread, so that a slow handler cannot delay a renewal. */
final class Log {
    private static final int MAX_PENDING = 1_000;
    private static final Executor WRITER = new ThreadPoolExecutor(0, 1, 10, TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(MAX_PENDING), task -> Threads.newDaemon("tenure-log", task),
            new ThreadPoolExecutor.DiscardPolicy());

    private Log() {}

    static void info(String message) {
        write(Level.INFO, message, null);
    }

    static void warn(String message) {
        write(Level.WARNING, message, null);
    }

    static void error(String message, Throwable cause) {
        write(Level.ERROR, message, cause);
    }

    private static void write(Level level, String message, Throwable cause) {
        WRITER.execute(() -> System.getLogger("tenure").log(level, "tenure: " + message, cause));
    }
}
