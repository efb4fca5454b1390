package tenure.spring;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Counts the tasks of one application that have each lock name, which becomes known at a task's first run. */
final class LockNames {
    private final Map<String, Integer> counts = new ConcurrentHashMap<>();

    void add(String name) {
        counts.merge(name, 1, Integer::sum);
    }

    boolean isShared(String name) {
        return counts.getOrDefault(name, 0) > 1;
    }
}
