package tenure.spring.election;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.scheduling.config.ScheduledTask;
import org.springframework.scheduling.config.ScheduledTaskHolder;
import org.springframework.scheduling.config.Task;
import org.springframework.scheduling.config.TaskExecutionOutcome;

/**
 * The runs of scheduled methods that were in progress at one moment. A lifecycle phase cannot replace this: a handover
 * stops no scheduler, and a scheduler with virtual threads or {@code await-termination} does not wait in its phase.
 */
final class ScheduledRuns {
    private final Map<Task, TaskExecutionOutcome> running = new HashMap<>();
    private final Map<Object, Run> overlapping = new HashMap<>();
    private OverlappingRuns recorder;

    ScheduledRuns(ConfigurableApplicationContext context) {
        if (!context.isActive()) return;
        for (Task task : tasksOf(context)) {
            TaskExecutionOutcome outcome = task.getLastExecutionOutcome();
            if (outcome.status() == TaskExecutionOutcome.Status.STARTED) running.put(task, outcome);
        }
        recorder = (OverlappingRuns) context.getBeanFactory().getSingleton(OverlappingRuns.class.getName());
        if (recorder != null) overlapping.putAll(recorder.running);
    }

    List<String> unfinished(boolean includesAsync) {
        running.entrySet().removeIf(run -> !run.getKey().getLastExecutionOutcome().equals(run.getValue()));
        Stream<Object> recorded = recordedRuns().filter(run -> includesAsync || !run.isAsync()).map(Run::task);
        return describe(Stream.concat(running.keySet().stream(), recorded));
    }

    /** Describes the recorded runs that are unfinished and meet the condition. */
    List<String> matching(Predicate<Run> condition) {
        return describe(recordedRuns().filter(condition).map(Run::task));
    }

    private Stream<Run> recordedRuns() {
        overlapping.keySet().removeIf(run -> !recorder.running.containsKey(run));
        return overlapping.values().stream();
    }

    private static List<String> describe(Stream<Object> tasks) {
        return tasks.map(Object::toString).distinct().toList();
    }

    private static List<Task> tasksOf(ConfigurableApplicationContext context) {
        return context.getBeansOfType(ScheduledTaskHolder.class, false, false).values().stream()
                .flatMap(holder -> holder.getScheduledTasks().stream())
                .map(ScheduledTask::getTask)
                .toList();
    }
}
