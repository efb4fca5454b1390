package tenure;

import java.io.IOException;
import java.net.SocketTimeoutException;
import tenure.internal.Clock;

/** Tracks failures to reach the sidecar, and logs them after 3 s and then once a minute. Not thread-safe. */
final class Outage {
    static final long RETRY_DELAY = 100 * Clock.MS;
    static final long LOG_INTERVAL = 60 * Clock.SECOND;

    private final Address address;
    private String problem;
    private long logAt;

    Outage(Address address) {
        this.address = address;
    }

    /** Returns the description of the current outage, or null if the sidecar is responding. */
    String problem() {
        return problem;
    }

    void record(IOException error) {
        long now = Clock.now();
        if (problem == null) logAt = now + (error instanceof SocketTimeoutException ? 0 : 3 * Clock.SECOND);
        problem = "the sidecar at " + address + " is unreachable: " + error.getMessage();
        if (now < logAt) return;
        logAt = now + LOG_INTERVAL;
        Log.warn(problem + ". Retrying; TENURE_URL sets the address");
    }

    void end() {
        problem = null;
    }
}
