package tenure;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import tenure.internal.Clock;

/** Helpers for the client's threads. */
final class Threads {
    private Threads() {}

    interface Blocking {
        void run() throws InterruptedException;
    }

    /** Starts a thread that neither keeps the JVM alive nor inherits the caller's thread-local values. */
    static Thread startDaemon(String name, Runnable task) {
        Thread thread = newDaemon(name, task);
        thread.start();
        return thread;
    }

    static Thread newDaemon(String name, Runnable task) {
        Thread thread = new Thread(null, task, name, 0, false);
        thread.setDaemon(true);
        return thread;
    }

    /** Whether the thread has called System.exit, which never returns. */
    static boolean isExiting(Thread thread) {
        for (StackTraceElement frame : thread.getStackTrace()) {
            if (frame.getClassName().equals("java.lang.Shutdown")) return true;
        }
        return false;
    }

    /** Repeats the action until it completes without an interrupt, and then restores the interrupt status. */
    static void uninterruptibly(Blocking action) {
        boolean wasInterrupted = Thread.interrupted();
        try {
            while (true) {
                try {
                    action.run();
                    return;
                } catch (InterruptedException e) {
                    wasInterrupted = true;
                }
            }
        } finally {
            if (wasInterrupted) Thread.currentThread().interrupt();
        }
    }

    static void awaitUninterruptibly(CountDownLatch latch, long timeout) {
        long deadline = Clock.now() + timeout;
        uninterruptibly(() -> latch.await(deadline - Clock.now(), TimeUnit.NANOSECONDS));
    }
}
