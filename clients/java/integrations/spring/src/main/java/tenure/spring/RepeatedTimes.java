package tenure.spring;

import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import org.springframework.scheduling.support.CronTrigger;

/**
 * Recognizes the local times that a cron trigger reaches twice when the clocks go back. As in cron, an expression with
 * {@code *} or a step in its minute or hour follows elapsed time, so none of its times is a repetition.
 */
final class RepeatedTimes {
    private final boolean hasDefaultZone;
    private final ZoneId namedZone;

    RepeatedTimes(CronTrigger trigger) {
        String expression = trigger.getExpression();
        String[] fields = expression.strip().split("\\s+");
        boolean isFixed = fields.length > 2 && !(fields[1] + fields[2]).matches(".*[*/].*");
        List<ZoneId> zones = isFixed ? zonesOf(trigger) : List.of();
        hasDefaultZone = isFixed && zones.isEmpty() && trigger.equals(new CronTrigger(expression));
        namedZone = zones.size() == 1 ? zones.get(0) : null;
    }

    /** Returns the first instant with the same local time if this one repeats it, and otherwise the argument. */
    Instant firstInstantOf(Instant due, ZoneId defaultZone) {
        ZoneId zone = hasDefaultZone ? defaultZone : namedZone;
        return zone == null ? due : due.atZone(zone).withEarlierOffsetAtOverlap().toInstant();
    }

    /** A trigger has no getter for its zone, but compares it. If it matches several zones, its own remains unknown. */
    private static List<ZoneId> zonesOf(CronTrigger trigger) {
        return ZoneId.getAvailableZoneIds().stream()
                .map(ZoneId::of)
                .filter(zone -> trigger.equals(new CronTrigger(trigger.getExpression(), zone)))
                .toList();
    }
}
