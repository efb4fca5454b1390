package tenure;

import static tenure.Reflection.call;
import static tenure.Reflection.is;

import java.io.Serializable;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;

/**
 * Keeps JPA from serving entities that predate a {@link Fence}'s lock. With Spring's open-in-view, a persistence
 * context outlives its transactions, and answers reads without the database. Clearing it would detach the caller's
 * objects, so an {@link EntityRefresh} updates them instead. JPA cannot list them, so this works only with Hibernate.
 *
 * <p>This code is frozen, because {@code SpringFence} needs none of it. Answer a further corner case with a clear
 * failure, and not with more merging.
 */
final class PersistenceContexts {
    /** A way to lose a write that a refresh could not rule out. The fence tests it before the commit. */
    record Risk(String problem, BooleanSupplier hasOccurred) {}

    /** What the fence remembers about a session. It is a property of the session, and must be serializable. */
    static final class History implements Serializable {
        private static final long serialVersionUID = 1;

        /** Whether the rows of each entity name can be selected. The result of a native query may have no table. */
        final transient Map<Object, Boolean> isReadable = new HashMap<>();
        /** Changes from before the latest join that would overwrite those of another transaction. */
        final transient List<Risk> conflicts = new ArrayList<>();
        /** Objects that Hibernate no longer saves, although the application may still refer to them. */
        final transient List<Risk> abandoned = new ArrayList<>();
        final transient PendingChanges pending = new PendingChanges();
        /** The key of the latest join. No other holder can have written since, if that key joins again. */
        private transient Object key;

        private Object readResolve() {
            return new History();
        }

        /** Throws if the commit would lose a write. */
        void verify() {
            for (List<Risk> risks : List.of(conflicts, abandoned)) {
                for (Risk risk : risks) {
                    if (!risk.hasOccurred().getAsBoolean()) continue;
                    risks.remove(risk);
                    key = null;
                    throw new FenceException(risk.problem() + ". " + REMEDY);
                }
            }
            try {
                pending.verify();
            } catch (FenceException refusal) {
                key = null;
                throw refusal;
            }
        }
    }

    static final String REMEDY = "Replace join with SpringFence.transaction from tenure-spring, "
            + "set spring.jpa.open-in-view=false, and load entities inside that transaction";
    private static final String HOLDER = "org.springframework.orm.jpa.EntityManagerHolder";
    private static final String PROPERTY = "tenure.fence";
    /** Covers a few helper methods between {@code doWork} and the fence. */
    private static final int MAX_FRAMES = 16;

    private PersistenceContexts() {}

    /**
     * Refreshes the entities of a transaction that has just passed the fence.
     *
     * @param resources what Spring has bound to this thread
     * @param key identifies the hold and the fence's row
     * @return the history of each session, to verify before the commit
     */
    static List<History> refresh(Collection<?> resources, Object key) {
        List<History> histories = new ArrayList<>();
        for (Object resource : resources.toArray()) {
            if (!isHolder(resource.getClass())) continue;
            // Spring's proxy of the entity manager does not report a transaction that its manager has begun.
            Object session = call(call(resource, "getEntityManager"), "getDelegate");
            if (!session.getClass().getName().startsWith("org.hibernate.")) {
                Log.warnOnce("provider", "join can refresh only the entities of Hibernate. " + REMEDY
                        + ". With EclipseLink, also set eclipselink.cache.shared.default=false");
            } else if (is(session, "isJoinedToTransaction")) {
                histories.add(refreshSession(session, key));
            }
        }
        return histories;
    }

    /** This is not an error, because a function that uses only JDBC, or flushes, is correct. */
    static void warnInsideDoWork() {
        boolean isInside = StackWalker.getInstance().walk(frames ->
                frames.limit(MAX_FRAMES).anyMatch(frame -> frame.getClassName().startsWith("org.hibernate.jdbc.")));
        if (!isInside) return;
        Log.warnOnce("doWork", "Fence.transaction was called in Hibernate's doWork. It cannot fence entities that are "
                + "loaded before its function, or flushed after it. Use SpringFence under Spring, or on PostgreSQL "
                + "call the SQL function tenure_fence in Hibernate's own transaction");
    }

    private static boolean isHolder(Class<?> type) {
        return type != null && (type.getName().equals(HOLDER) || isHolder(type.getSuperclass()));
    }

    /** Returns null if the session has never joined a fence. */
    static History historyOf(Object session) {
        return ((Map<?, ?>) call(session, "getProperties")).get(PROPERTY) instanceof History known ? known : null;
    }

    private static History refreshSession(Object session, Object key) {
        if (historyOf(session) == null) call(session, "setProperty", PROPERTY, new History());
        History history = historyOf(session);
        boolean isEmpty = isEmpty(session);
        if (!isEmpty) {
            Log.warnOnce("context", "join found entities from before the fence. It can update them only through "
                    + "Hibernate's internals, and not in every case. " + REMEDY);
        }
        if (key.equals(history.key) && history.conflicts.isEmpty()) return history;
        history.conflicts.clear();
        if (!isEmpty) {
            if (!EntityRefresh.run(session, history)) {
                call(session, "flush");
                EntityRefresh.run(session, history);
            }
            history.pending.watch(session, EntityRefresh.modifiedEntities(session, history));
        }
        history.key = key;
        return history;
    }

    /** Uses only Hibernate's public API. A session without entities is dirty after the removal of a proxy. */
    private static boolean isEmpty(Object session) {
        return (int) call(call(session, "getStatistics"), "getEntityCount") == 0 && !is(session, "isDirty");
    }
}
