package tenure;

import java.nio.channels.ClosedByInterruptException;
import java.util.Arrays;
import java.util.concurrent.CancellationException;

/** Recognizes the exceptions with which work merely obeys a request to stop. */
final class Cancellations {
    /** A chain of causes can be cyclic. */
    private static final int MAX_DEPTH = 16;

    private Cancellations() {}

    /** A resource that fails to flush during a cancellation adds a suppressed exception, which is a real error. */
    static boolean isCancellation(Throwable error) {
        return isCancellation(error, 0);
    }

    private static boolean isCancellation(Throwable error, int depth) {
        if (error == null || depth > MAX_DEPTH) return false;
        if (!Arrays.stream(error.getSuppressed()).allMatch(each -> isCancellation(each, depth + 1))) return false;
        return error instanceof LockLostException || error instanceof InterruptedException
                || error instanceof ClosedByInterruptException || error instanceof CancellationException
                || isCancellation(error.getCause(), depth + 1);
    }
}
