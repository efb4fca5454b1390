import java.io.IOException;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.Scanner;
import tenure.Hold;
import tenure.TenureLock;

/** Makes the call that its first argument selects, for the lock that the second names, and prints its progress. */
public final class JobProgram {
    private JobProgram() {}

    public static void main(String[] args) throws Exception {
        // The shutdown removes only the log handlers that already exist.
        System.getLogger("program").log(System.Logger.Level.INFO, "starting");
        TenureLock lock = new TenureLock(args[1]).interruptOnLoss(false);
        switch (args[0]) {
            case "schedule" -> lock.schedule(args[2]).timeZone(ZoneOffset.UTC).start((hold, due) -> work(hold));
            case "tryRun" -> lock.keep(Duration.ofHours(1)).tryRun(JobProgram::work);
            case "tryHold" -> {
                try (Hold hold = lock.keep(Duration.ofHours(1)).tryHold().orElse(null)) {
                    if (hold != null) work(hold);
                }
            }
            case "acquire" -> {
                try (Hold hold = lock.acquire()) {
                    work(hold);
                }
            }
            case "elect" -> elect(args[1]);
            default -> throw new IllegalArgumentException(args[0]);
        }
        say("returned");
    }

    /** The revocation fails during the shutdown of the JVM. */
    private static void elect(String name) throws InterruptedException {
        var election = new TenureLock(name).elect(hold -> say("working"), () -> {
            throw new IllegalStateException("the flush failed");
        });
        Runtime.getRuntime().addShutdownHook(new Thread(election::close));
        Thread.currentThread().join();
    }

    /** Obeys the commands on standard input. */
    private static void work(Hold hold) throws IOException {
        say("working");
        Scanner input = new Scanner(System.in);
        String command;
        while ((command = input.nextLine()).contains("reports")) hold.fail(new IOException("the export is stuck"));
        if (command.contains("exits")) System.exit(3);
        if (command.contains("fails")) throw new IOException("the flush failed");
    }

    private static void say(String event) {
        System.out.println("{\"seen\":\"" + event + "\"}");
    }
}
