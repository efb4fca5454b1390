import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tenure.Hold;
import tenure.TenureLock;

/** Generates lock traffic through the Java client. bench/load-program.ts describes its commands. */
public final class Load {
    private static final String PREFIX = "java-" + ProcessHandle.current().pid() + "-";
    private static final AtomicLong NAMES = new AtomicLong();

    private Load() {}

    public static void main(String[] servers) throws Exception {
        ExecutorService pool = Executors.newCachedThreadPool();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String command = input.readLine(); command != null; command = input.readLine()) {
            long end = System.nanoTime() + field(command, "ms") * 1_000_000L;
            List<Callable<List<Double>>> callers = new ArrayList<>();
            for (int caller = 0; caller < field(command, "callers"); caller++) {
                String url = servers[(field(command, "first") + caller) % servers.length];
                callers.add(() -> cycle(url, end));
            }
            List<Double> latencies = new ArrayList<>();
            for (Future<List<Double>> result : pool.invokeAll(callers)) {
                latencies.addAll(result.get());
            }
            System.out.println(latencies);
        }
        pool.shutdown();
    }

    private static List<Double> cycle(String url, long end) throws InterruptedException {
        List<Double> latencies = new ArrayList<>();
        for (long start = System.nanoTime(); start < end; start = System.nanoTime()) {
            Hold hold = new TenureLock(PREFIX + NAMES.incrementAndGet()).url(url).acquire();
            latencies.add((System.nanoTime() - start) / 1e6);
            hold.close();
        }
        return latencies;
    }

    private static int field(String command, String name) {
        Matcher matcher = Pattern.compile('"' + name + "\":(\\d+)").matcher(command);
        if (!matcher.find()) {
            throw new IllegalArgumentException("the command has no " + name + ": " + command);
        }
        return Integer.parseInt(matcher.group(1));
    }
}
