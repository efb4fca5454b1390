package tenure;

/**
 * The base type of the exceptions that report the state of a lock. Incorrect use of the client throws the standard
 * {@link IllegalArgumentException} or {@link IllegalStateException} instead.
 */
public abstract class TenureException extends RuntimeException {
    private static final long serialVersionUID = 1;

    TenureException(String message) {
        super(message);
    }
}
