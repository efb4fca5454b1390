package tenure.spring.election;

import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationHandler;
import io.micrometer.observation.ObservationRegistry;
import java.util.Map;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.ScheduledTaskObservationContext;
import org.springframework.util.ClassUtils;

/**
 * Records the runs of reactive scheduled methods. The task of such a method ends as soon as it has subscribed, but
 * Spring's observation of the run lasts until the subscription ends.
 */
final class ReactiveRuns implements ObservationHandler<ScheduledTaskObservationContext> {
    private final Map<Object, Run> running;

    private ReactiveRuns(Map<Object, Run> running) {
        this.running = running;
    }

    /** Keeps the name of the method in {@code running} for the duration of each run. */
    static void record(ScheduledTaskRegistrar registrar, Map<Object, Run> running) {
        ObservationRegistry registry = registrar.getObservationRegistry();
        if (registry == null || registry == ObservationRegistry.NOOP) registry = ObservationRegistry.create();
        registry.observationConfig().observationHandler(new ReactiveRuns(running));
        registrar.setObservationRegistry(registry);
    }

    @Override
    public boolean supportsContext(Observation.Context context) {
        return context instanceof ScheduledTaskObservationContext run && run.getMethod().getReturnType() != void.class;
    }

    @Override
    public void onStart(ScheduledTaskObservationContext run) {
        running.put(run, new Run(ClassUtils.getQualifiedMethodName(run.getMethod()), null, false));
    }

    @Override
    public void onStop(ScheduledTaskObservationContext run) {
        running.remove(run);
    }
}
