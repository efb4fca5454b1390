package tenure.internal;

import java.util.function.Consumer;
import tenure.Leader;

/** The operations of a sidecar that request no lock. */
public interface Control {
    /**
     * The result of a request for more time.
     *
     * @param remaining the time left, counted from the start of the call, or 0 after a failure
     * @param isFinal whether a further call cannot extend the deadline
     */
    record Extension(long remaining, boolean isFinal) {}

    /** Requests more time for a lost lease whose work is stopping. */
    Extension extend(Lease lease);

    /** Reports that the work under a lease has failed, which starts a handover. Returns false without a response. */
    boolean fail(Lease lease);

    /** Opens a schedule without blocking. */
    Planner planner(Planner.Spec spec);

    /** Reports the leader or null, possibly without a change, until the returned action is run. Does not block. */
    Runnable watchLeader(Consumer<Leader> listener);

    void setPriority(int priority) throws InterruptedException;
}
