package tenure;

import java.lang.System.Logger.Level;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import tenure.internal.Clock;

/**
 * Writes to the logger named "tenure". The client's own threads do so through a separate thread, so that a slow handler
 * cannot delay a renewal.
 */
final class Log {
    private static final int MAX_PENDING = 1_000;
    private static final Executor WRITER = new ThreadPoolExecutor(0, 1, 10, TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(MAX_PENDING), task -> Threads.newDaemon("tenure-log", task),
            new ThreadPoolExecutor.DiscardPolicy());
    /** Limits the warnings about one mistake in the application, which can repeat it with any number of lock names. */
    private static final int MAX_WARNINGS_PER_KIND = 16;
    private static final Map<String, Set<String>> WARNED = new HashMap<>();
    /** A blocked handler must not keep a call from returning. */
    private static final long FLUSH_TIMEOUT = 2 * Clock.SECOND;

    /** Opens when the latest message with an exception has been written. */
    private static volatile CountDownLatch errorWritten = new CountDownLatch(0);

    private Log() {}

    static void info(String message) {
        write(Level.INFO, message, null);
    }

    static void warn(String message) {
        write(Level.WARNING, message, null);
    }

    static void warn(String message, Throwable cause) {
        write(Level.WARNING, message, cause);
    }

    static void error(String message, Throwable cause) {
        write(Level.ERROR, message, cause);
    }

    /** Waits until the exceptions that have been logged are written, because the process may exit next. */
    static void flush() {
        Threads.awaitUninterruptibly(errorWritten, FLUSH_TIMEOUT);
    }

    /** Logs in an application's thread, so that the message is not lost if the process exits right afterwards. */
    static void inCaller(Level level, String message) {
        emit(level, message, null);
    }

    /** Logs a warning {@link #inCaller}, unless it has been logged before. */
    static void warnOnce(String kind, String message) {
        synchronized (WARNED) {
            Set<String> messages = WARNED.computeIfAbsent(kind, key -> new HashSet<>());
            if (messages.size() >= MAX_WARNINGS_PER_KIND || !messages.add(message)) return;
        }
        inCaller(Level.WARNING, message);
    }

    private static void write(Level level, String message, Throwable cause) {
        CountDownLatch written = new CountDownLatch(1);
        if (cause != null) errorWritten = written;
        WRITER.execute(() -> {
            try {
                emit(level, message, cause);
            } finally {
                written.countDown();
            }
        });
    }

    /** java.util.logging removes its handlers when the JVM's shutdown begins, while the work is still stopping. */
    private static void emit(Level level, String message, Throwable cause) {
        if (level.getSeverity() < Level.WARNING.getSeverity() || !isShuttingDown()) {
            System.getLogger("tenure").log(level, "tenure: " + message, cause);
            return;
        }
        System.err.println("tenure: " + message);
        if (cause != null) cause.printStackTrace();
    }

    private static boolean isShuttingDown() {
        try {
            Runtime.getRuntime().removeShutdownHook(new Thread("tenure-probe"));
            return false;
        } catch (IllegalStateException e) {
            return true;
        }
    }
}
