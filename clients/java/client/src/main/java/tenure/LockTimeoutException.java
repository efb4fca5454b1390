package tenure;

/** The lock was not acquired within the timeout. The caller has left the queue and holds nothing. */
public final class LockTimeoutException extends TenureException {
    private static final long serialVersionUID = 1;

    LockTimeoutException(String name, String cause) {
        super("timed out waiting for " + Names.describe(name) + ": " + cause);
    }
}
