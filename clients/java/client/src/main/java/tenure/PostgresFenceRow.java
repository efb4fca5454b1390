package tenure;

import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;

/** The fence's SQL for PostgreSQL. It leaves no state in the session, so it works through a transaction pooler. */
final class PostgresFenceRow extends FenceRow {
    private static final String UNDEFINED_TABLE = "42P01";
    private static final String FAILED_TRANSACTION = "25P02";
    /** Unlike an upsert, this does not lock a row that already has the token. */
    private static final String RAISE = """
            WITH raised AS (UPDATE tenure_fence SET token = ? WHERE scope = ? AND resource = ? AND token < ?)
            INSERT INTO tenure_fence (scope, resource, token) SELECT ?, ?, ?
            WHERE NOT EXISTS (SELECT 1 FROM tenure_fence WHERE scope = ? AND resource = ?) ON CONFLICT DO NOTHING""";
    /**
     * The guard trigger tests {@code tenure.fenced}. A server that is blocked in sending a result is not idle, so that
     * wait needs {@code tcp_user_timeout}, which is missing before PostgreSQL 12.
     */
    private static final String LOCK = """
            SELECT token, extract(epoch FROM CAST(current_setting('idle_in_transaction_session_timeout') AS interval)),
                set_config('tenure.fenced', 'on', true), set_config('tenure.checked', 'on', true),
                set_config('idle_in_transaction_session_timeout', '%1$s', true),
                CASE WHEN CAST(current_setting('tcp_user_timeout', true) AS int) NOT BETWEEN 1 AND %1$s
                    THEN set_config('tcp_user_timeout', '%1$s', true) END
            FROM tenure_fence WHERE scope = ? AND resource = ? FOR SHARE""";
    /** Other code may set {@code tenure.fenced}, but not this setting. */
    private static final String IS_FENCED = "SELECT 1 WHERE current_setting('tenure.checked', true) = 'on'";
    /** The driver's own interface, or null if this class cannot see it. */
    private static final Class<?> DRIVER_CONNECTION = findDriverConnection();

    PostgresFenceRow(Connection connection, String scope, String resource, Duration idleTimeout) {
        super(connection, scope, resource, idleTimeout);
    }

    @Override
    String definition() {
        return "CREATE TABLE tenure_fence (scope TEXT, resource TEXT, token BIGINT NOT NULL, "
                + "PRIMARY KEY (scope, resource))";
    }

    @Override
    boolean isMissingTable(SQLException error) {
        return UNDEFINED_TABLE.equals(error.getSQLState());
    }

    @Override
    boolean isInTransaction() throws SQLException {
        String state = driverState();
        if (state != null) return !state.equals("IDLE");
        return !connection.getAutoCommit() && isTooLateFor("SET TRANSACTION NOT DEFERRABLE");
    }

    @Override
    void raise(long token) throws SQLException {
        update(RAISE, token, scope, resource, token, scope, resource, token, scope, resource);
    }

    @Override
    long lock() throws SQLException {
        return queryToken(LOCK.formatted(idleTimeout.toMillis()), scope, resource);
    }

    /**
     * PostgreSQL answers the commit of a failed transaction with a rollback, and the driver reports success. After a
     * commit or rollback, the driver begins a new transaction, which is not fenced. The setting is on only in the
     * original one.
     */
    @Override
    boolean isIntact() throws SQLException {
        try (Statement statement = connection.createStatement(); ResultSet rows = statement.executeQuery(IS_FENCED)) {
            return rows.next();
        } catch (SQLException error) {
            if (FAILED_TRANSACTION.equals(error.getSQLState())) return false;
            throw error;
        }
    }

    /** Returns IDLE, OPEN or FAILED without a round trip, or null if the driver does not tell. */
    private String driverState() throws SQLException {
        if (DRIVER_CONNECTION == null || !connection.isWrapperFor(DRIVER_CONNECTION)) return null;
        try {
            Object driver = connection.unwrap(DRIVER_CONNECTION);
            return DRIVER_CONNECTION.getMethod("getTransactionState").invoke(driver).toString();
        } catch (ReflectiveOperationException error) {
            return null;
        }
    }

    private static Class<?> findDriverConnection() {
        try {
            return Class.forName("org.postgresql.core.BaseConnection");
        } catch (ClassNotFoundException error) {
            return null;
        }
    }
}
