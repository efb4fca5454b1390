package tenure;

import static tenure.Reflection.call;
import static tenure.Reflection.has;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/** Loads copies of a Hibernate session's entities into a second session, which shares its database transaction. */
final class StoredEntities implements AutoCloseable {
    private static final int BATCH_SIZE = 100;

    /** Is never flushed. Its errors do not mark the application's transaction for rollback. */
    final Object session;
    private final Connection connection;

    StoredEntities(Object original) {
        Object logical = call(call(original, "getJdbcCoordinator"), "getLogicalConnection");
        connection = (Connection) call(logical, "getPhysicalConnection");
        session = call(call(call(original, "sessionWithOptions"), "connection", connection), "openSession");
        call(session, "setCacheMode", sibling(call(session, "getCacheMode"), "IGNORE"));
        call(session, "setHibernateFlushMode", sibling(call(session, "getHibernateFlushMode"), "MANUAL"));
        if (has(session, "setFetchBatchSize")) call(session, "setFetchBatchSize", BATCH_SIZE);
        Map<?, ?> filters = (Map<?, ?>) call(call(original, "getLoadQueryInfluencers"), "getEnabledFilters");
        filters.forEach((name, filter) -> {
            Object copy = call(session, "enableFilter", name);
            ((Map<?, ?>) call(filter, "getParameters")).forEach((parameter, value) ->
                    call(copy, value instanceof Collection ? "setParameterList" : "setParameter", parameter, value));
        });
    }

    /** Returns a copy or null for each ID. */
    List<?> load(Object entityName, List<?> ids) {
        return (List<?>) call(call(session, "byMultipleIds", entityName), "multiLoad", ids);
    }

    /** Like {@link #load}, but returns null if the table or a column is missing, or this role may not read it. */
    List<?> tryToLoad(Object entityName, List<?> ids) throws SQLException {
        // In PostgreSQL, an error would abort the whole transaction.
        Savepoint savepoint = connection.setSavepoint();
        List<?> copies = null;
        try {
            copies = load(entityName, ids);
        } catch (FenceException failure) {
            if (!isSyntaxOrAccessError(failure)) throw failure;
            connection.rollback(savepoint);
            Log.warnOnce("unreadable", "join does not refresh the entities " + entityName + ": " + failure.getCause());
        }
        connection.releaseSavepoint(savepoint);
        return copies;
    }

    @Override
    public void close() {
        call(session, "close");
    }

    private static boolean isSyntaxOrAccessError(Throwable error) {
        if (error instanceof SQLException sql) return String.valueOf(sql.getSQLState()).startsWith("42");
        return error != null && isSyntaxOrAccessError(error.getCause());
    }

    private static Object sibling(Object constant, String name) {
        return Arrays.stream(((Enum<?>) constant).getDeclaringClass().getEnumConstants())
                .filter(each -> each.name().equals(name))
                .findAny()
                .orElseThrow();
    }
}
