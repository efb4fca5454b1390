package tenure.testing;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import tenure.Leader;
import tenure.internal.Control;
import tenure.internal.Lease;
import tenure.internal.Planner;

/** The leader, the priority and the schedules of a {@link FakeSidecar}. */
final class FakeControl implements Control {
    final FakePlanners planners = new FakePlanners();
    private final List<Consumer<Leader>> listeners = new CopyOnWriteArrayList<>();
    private Leader leader;
    private volatile int priority;

    /** There is nothing to add, because a lease outlasts the test. */
    @Override
    public Extension extend(Lease lease) {
        return new Extension(0, true);
    }

    /** The handover is that of {@link FakeSidecar#drain}. */
    @Override
    public boolean fail(Lease lease) {
        lease.lose();
        return true;
    }

    @Override
    public Planner planner(Planner.Spec spec) {
        return planners.open(spec);
    }

    @Override
    public synchronized Runnable watchLeader(Consumer<Leader> listener) {
        listeners.add(listener);
        listener.accept(leader);
        return () -> listeners.remove(listener);
    }

    @Override
    public void setPriority(int newPriority) {
        priority = newPriority;
    }

    int priority() {
        return priority;
    }

    synchronized void setLeader(Leader newLeader) {
        leader = newLeader;
        for (Consumer<Leader> listener : listeners) listener.accept(newLeader);
    }
}
