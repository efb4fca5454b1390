package tenure;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.function.Consumer;

/** The settings of a {@link TenureLock} for one call. An option that has not been set is null or has its default. */
final class Settings {
    String url = System.getenv("TENURE_URL");
    boolean isDefaultUrl = true;
    int permits = 1;
    boolean interruptsOnLoss = true;
    boolean retriesFailed;
    Duration maxHold;
    Instant due;
    Duration period;
    Instant calledAt;
    Duration keep;
    Duration atMost;
    Duration stopTime;
    Runnable onOverrun;

    /** Returns the names of the options that are set and apply only to jobs. */
    List<String> jobOptions() {
        List<String> names = new ArrayList<>();
        if (due != null) names.add("due");
        if (period != null) names.add("period");
        if (calledAt != null) names.add("calledAt");
        if (keep != null) names.add("keep");
        if (atMost != null) names.add("atMost");
        if (retriesFailed) names.add("retryFailed");
        return names;
    }

    /**
     * The options that have been set on one lock, by name. A change applies to later calls in all threads. Until the
     * next call of the thread that made it, it also takes precedence in that thread, so that a concurrent
     * {@code lock.due(time).tryRun(work)} cannot replace its due time.
     */
    static final class Store {
        private final Map<String, Consumer<Settings>> latest = new HashMap<>();
        private final Map<Thread, Map<String, Consumer<Settings>>> pending = new WeakHashMap<>(2);

        synchronized void set(String option, Consumer<Settings> change) {
            latest.put(option, change);
            pending.computeIfAbsent(Thread.currentThread(), thread -> new HashMap<>()).put(option, change);
        }

        /** Returns the settings for a call that the current thread starts now. */
        synchronized Settings take() {
            Settings settings = new Settings();
            latest.values().forEach(change -> change.accept(settings));
            Map<String, Consumer<Settings>> own = pending.remove(Thread.currentThread());
            if (own != null) own.values().forEach(change -> change.accept(settings));
            return settings;
        }
    }
}
