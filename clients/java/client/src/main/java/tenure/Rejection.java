package tenure;

import java.io.IOException;

/** An error response from a sidecar that is reachable. The message is the sidecar's explanation. */
final class Rejection extends IOException {
    static final String TOO_MANY_WAITERS = "too_many_waiters";

    private static final long serialVersionUID = 1;

    final String code;

    Rejection(String code, String message) {
        super(message);
        this.code = code;
    }

    /** Whether the code reports a capacity limit, so that a later request may succeed. */
    static boolean isLimit(String code) {
        return code != null && code.startsWith("too_many_");
    }
}
