package tenure;

import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import tenure.internal.Control;

/** Follows the leader in the background without requesting leadership. Start one with {@link Tenure#watchLeader}. */
public final class LeaderWatch implements AutoCloseable {
    private final Consumer<Optional<Leader>> onChange;
    private final Runnable stop;
    private volatile Leader leader;
    private volatile boolean isClosed;

    LeaderWatch(Control control, Consumer<Optional<Leader>> onChange) {
        this.onChange = Objects.requireNonNull(onChange, "onChange");
        stop = control.watchLeader(this::publish);
    }

    /** Empty until the first response, while the group has no leader, and while the sidecar is unreachable. */
    public Optional<Leader> leader() {
        return Optional.ofNullable(isClosed ? null : leader);
    }

    /** Ends the watch. It does not wait for a callback that has already started. */
    @Override
    public void close() {
        isClosed = true;
        stop.run();
    }

    private void publish(Leader latest) {
        if (isClosed || Objects.equals(latest, leader)) return;
        leader = latest;
        try {
            onChange.accept(Optional.ofNullable(latest));
        } catch (Exception | Error e) {
            Log.error("the callback of watchLeader failed", e);
        }
    }
}
