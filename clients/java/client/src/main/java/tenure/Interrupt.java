package tenure;

import java.util.ArrayList;
import java.util.List;

/**
 * The interrupt with which one hold or step stops its work. A thread has a single interrupt status, which all of its
 * holds and steps share with the application, so each of them may clear the status only if it is the sole cause.
 */
final class Interrupt {
    private static final ThreadLocal<Causes> CAUSES = ThreadLocal.withInitial(Causes::new);

    /** The interrupts of one thread that have been raised and not withdrawn. Its monitor guards their state. */
    private static final class Causes {
        final List<Interrupt> raised = new ArrayList<>();
        volatile long raisedCount;
    }

    private final Thread thread = Thread.currentThread();
    private final Causes causes = CAUSES.get();
    private final long raisedCountAtStart = causes.raisedCount;
    /** The position among the interrupts that have been raised in the thread, from 1, or 0 if this one has not been. */
    private long position;
    /** Whether other code had already interrupted the thread. */
    private boolean hasForeignCause;

    /** Interrupts the thread that created this object. Only the first call has an effect. */
    void raise() {
        synchronized (causes) {
            if (position > 0) return;
            Interrupt other = overlapping();
            hasForeignCause = thread.isInterrupted() && (other == null || other.hasForeignCause);
            position = ++causes.raisedCount;
            causes.raised.add(this);
            thread.interrupt();
        }
    }

    /** Ends the interrupt together with its work, so that it does not affect the code that follows in the thread. */
    void withdraw() {
        synchronized (causes) {
            if (!causes.raised.remove(this) || thread != Thread.currentThread()) return;
            // The work may have consumed the other interrupt in the belief that it was this one.
            if (overlapping() != null) thread.interrupt();
            else if (!hasForeignCause) Thread.interrupted();
        }
    }

    /** Returns another interrupt that was raised during this one's work and has not been withdrawn, or null. */
    private Interrupt overlapping() {
        for (Interrupt other : causes.raised) {
            if (other.position > raisedCountAtStart) return other;
        }
        return null;
    }
}
