package tenure;

/** What SIGTERM does to a function that runs: it is told to end, and the JVM waits until the lock is handed over. */
final class StopHook extends Thread {
    private final LeaderLoop client;
    private boolean isOver;

    private StopHook(LeaderLoop client) {
        super("tenure-stop");
        this.client = client;
    }

    static StopHook add(LeaderLoop client) {
        StopHook hook = new StopHook(client);
        try {
            Runtime.getRuntime().addShutdownHook(hook);
        } catch (IllegalStateException e) {
            client.stop(); // the JVM is ending already
        }
        return hook;
    }

    synchronized void remove() {
        isOver = true;
        notifyAll();
        try {
            Runtime.getRuntime().removeShutdownHook(this);
        } catch (IllegalStateException e) {
            // It runs.
        }
    }

    @Override
    public synchronized void run() {
        client.stop();
        Threads.uninterruptibly(() -> {
            while (!isOver && !client.isExiting()) wait(50);
        });
    }
}
