package tenure;

/** The lock's state is unknown or the sidecar has reached a limit, so a job may not have run in any pod. */
public final class LockUnknownException extends TenureException {
    private static final long serialVersionUID = 1;

    LockUnknownException(String message) {
        super(message);
    }
}
