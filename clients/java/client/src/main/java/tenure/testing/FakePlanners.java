package tenure.testing;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import tenure.internal.Clock;
import tenure.internal.Planner;

/** The schedules of a {@link FakeSidecar}. Each waits for its next plan until the test requests a run. */
final class FakePlanners {
    /** Allows for a schedule that another thread is still starting. */
    private static final long START_TIMEOUT = 5 * Clock.SECOND;

    private final List<FakePlanner> planners = new ArrayList<>();
    private boolean isClosed;

    synchronized Planner open(Planner.Spec spec) {
        FakePlanner planner = new FakePlanner(spec);
        planners.add(planner);
        notifyAll();
        return planner;
    }

    /** Passes a run to the oldest schedule of this name, and waits until that schedule has finished the run. */
    void run(String name, Function<Planner.Spec, Planner.Run> runOf) throws InterruptedException {
        FakePlanner planner = find(name);
        planner.execute(runOf.apply(planner.spec));
    }

    synchronized void close() {
        isClosed = true;
        notifyAll();
    }

    private synchronized FakePlanner find(String name) throws InterruptedException {
        for (long until = Clock.now() + START_TIMEOUT; Clock.now() < until; ) {
            for (FakePlanner planner : planners) {
                if (planner.spec.name().equals(name)) return planner;
            }
            TimeUnit.NANOSECONDS.timedWait(this, until - Clock.now());
        }
        throw new IllegalStateException("tenure: cannot run the schedule \"" + name + "\": it is not active. "
                + "Start it after you have installed this FakeSidecar");
    }

    /** The monitor of the enclosing object guards its state. */
    private final class FakePlanner implements Planner {
        final Spec spec;
        private final List<Run> requested = new ArrayList<>();
        /** The number of plans that the schedule has requested. Each request follows the end of the previous run. */
        private int questions;

        FakePlanner(Spec spec) {
            this.spec = spec;
        }

        void execute(Run run) throws InterruptedException {
            synchronized (FakePlanners.this) {
                requested.add(run);
                int plan = requested.size() + 1;
                FakePlanners.this.notifyAll();
                while (questions <= plan && planners.contains(this)) FakePlanners.this.wait();
            }
        }

        /** The first plan is empty, because the call that starts the schedule waits for it. */
        @Override
        public Plan next() throws InterruptedException {
            synchronized (FakePlanners.this) {
                int index = questions++ - 1;
                FakePlanners.this.notifyAll();
                while (!isClosed && index >= requested.size()) FakePlanners.this.wait();
                if (isClosed) throw new IllegalStateException("tenure: the FakeSidecar was closed");
                return new Plan(index < 0 ? null : requested.get(index), 0, FakeSidecar.LEASE / Clock.MS);
            }
        }

        @Override
        public void close() {
            synchronized (FakePlanners.this) {
                planners.remove(this);
                FakePlanners.this.notifyAll();
            }
        }
    }
}
