package tenure;

/** This process has lost the lock, or is about to. So nothing new begins. */
public sealed class LockLostException extends TenureException permits SupersededException {
    private static final long serialVersionUID = 1;

    LockLostException() {
        super("the lock is lost, or the process is stopping");
    }

    LockLostException(String name) {
        super(Names.describe(name) + " expired before it was released, so another process may have held it meanwhile");
    }

    LockLostException(String name, String problem) {
        super(Names.describe(name) + " " + problem);
    }
}
