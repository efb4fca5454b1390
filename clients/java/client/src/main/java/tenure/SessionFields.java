package tenure;

import java.util.Collection;
import java.util.StringJoiner;
import tenure.internal.JobResult.Outcome;
import tenure.internal.Lease;
import tenure.internal.Transport;

/** Formats the optional fields of the session's messages. Each result is empty or starts with a comma. */
final class SessionFields {
    private SessionFields() {}

    static String ofAcquire(Transport.Spec spec) {
        if (spec.job() != null) return ",\"job\":" + describe(spec.job());
        if (spec.isSemaphore()) return field("permits", spec.permits()) + flag("try", spec.isTry());
        return flag("fifo", spec.isFifo()) + flag("try", spec.isTry());
    }

    static String ofShare(Transport.Spec spec, boolean acceptsMore, Collection<Lease> resumed) {
        StringJoiner held = new StringJoiner(",", ",\"held\":{", "}").setEmptyValue("");
        StringJoiner stopping = new StringJoiner(",", ",\"stopping\":{", "}").setEmptyValue("");
        for (Lease lease : resumed) {
            (lease.isLost() ? stopping : held).add(Json.quote(lease.name()) + ":" + lease.token());
        }
        return field("of", spec.partitions()) + field("more", acceptsMore ? null : false) + held + stopping;
    }

    static String ofJobRelease(long keepMs, Outcome outcome) {
        return field("keepMs", keepMs == Transport.Request.KEEP_UNCHANGED ? null : keepMs)
                + field("outcome", outcome == null ? null : Json.quote(outcome.toString()));
    }

    private static String describe(Transport.Job job) {
        return "{\"run\":" + Json.quote(job.run()) + field("calledAt", job.calledAt()) + field("keepMs", job.keepMs())
                + field("dueAt", job.dueAt()) + field("periodMs", job.periodMs())
                + flag("retryFailed", job.retryFailed()) + field("attemptsLeft", job.attemptsLeft()) + "}";
    }

    private static String flag(String name, boolean isSet) {
        return isSet ? field(name, true) : "";
    }

    /** Omits the field if its value is null. */
    private static String field(String name, Object value) {
        return value == null ? "" : ",\"" + name + "\":" + value;
    }
}
