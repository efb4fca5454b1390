package tenure;

/** A {@link Fence} refused a transaction because its hold is over. The code of the transaction did not run. */
public final class SupersededException extends LockLostException {
    private static final long serialVersionUID = 1;

    SupersededException(Hold hold) {
        super(hold.name(), "is no longer held with token " + hold.token() + ", so the transaction did not run");
    }
}
