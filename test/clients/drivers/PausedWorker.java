import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import tenure.Hold;
import tenure.LockLostException;
import tenure.TenureLock;

/** The Java worker of the pause sweep. ../pauses/trial.ts describes its commands and events. */
final class PausedWorker {
    private static final long ITEM_MS = 100;
    private static final Pattern FIELD = Pattern.compile("\"(\\w+)\":\"?([^\",}]*)");
    private static final Map<String, Long> PENDING_OFFSETS_MS = new ConcurrentHashMap<>();
    private static volatile long resumeMs;

    private final Map<String, String> command;
    private final String name;
    private boolean hasStarted;

    private PausedWorker(Map<String, String> command) {
        this.command = command;
        this.name = command.get("lock");
    }

    public static void main(String[] args) {
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).lines().forEach(line -> {
            Map<String, String> command =
                    FIELD.matcher(line).results().collect(Collectors.toMap(m -> m.group(1), m -> m.group(2)));
            if (command.get("program").equals("pause")) {
                PENDING_OFFSETS_MS.put(command.get("lock"), Long.valueOf(command.get("offsetMs")));
            } else {
                resumeMs = Long.MAX_VALUE;
                new Thread(new PausedWorker(command)::call).start();
            }
        });
        Runtime.getRuntime().halt(0);
    }

    private static long nowMs() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    private void emit(String seen, Object value) {
        System.out.println("{\"seen\":\"" + seen + "\",\"lock\":\"" + name + "\",\"value\":\"" + value + "\"}");
    }

    private void call() {
        Runnable onOverrun = () -> emit("overrun", 0);
        try {
            switch (command.get("call")) {
                case "leader" -> new TenureLock().onOverrun(onOverrun).run(this::work);
                case "run" -> new TenureLock(name).onOverrun(onOverrun).run(this::work);
                case "job" -> new TenureLock(name).onOverrun(onOverrun).tryRun(this::work);
                default -> {
                    try (Hold hold = new TenureLock(name).acquire()) {
                        work(hold);
                    }
                }
            }
            emit("returned", "ok");
        } catch (InterruptedException | RuntimeException e) {
            emit("returned", e.getClass().getName());
        }
    }

    private void work(Hold hold) {
        emit("started", hold.token());
        if (hasStarted) return;
        hasStarted = true;
        long heldMs = 0;
        while (true) {
            long beganMs = nowMs();
            if (!command.get("check").equals("none")) {
                if (!isHeld(hold)) break;
                heldMs = beganMs;
            }
            if (beganMs - Long.parseLong(command.get("workMs")) >= resumeMs) {
                emit("finished", 0);
                break;
            }
            processItem(hold);
        }
        emit("stopped", heldMs);
    }

    private boolean isHeld(Hold hold) {
        if (command.get("check").equals("isLost")) return !hold.isLost();
        if (command.get("check").equals("remaining")) return hold.remaining().compareTo(Duration.ZERO) > 0;
        try {
            hold.step(step -> {});
            return true;
        } catch (LockLostException | TimeoutException e) {
            return false;
        }
    }

    private void processItem(Hold hold) {
        long untilMs = nowMs() + ITEM_MS;
        Long offsetMs = PENDING_OFFSETS_MS.remove(name);
        if (offsetMs != null) {
            untilMs = hold.remaining().toMillis() + nowMs() + offsetMs;
            resumeMs = untilMs;
            emit("pausing", untilMs);
        }
        while (nowMs() < untilMs) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(untilMs - nowMs()));
            // Only a check may end the loop, so the item reports the interrupt and continues.
            if (Thread.interrupted()) emit("interrupted", 0);
        }
    }
}
