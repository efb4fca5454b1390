package tenure;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;

/** One row of the table {@code tenure_fence}, as one connection sees it. Each subclass has the SQL of a database. */
abstract class FenceRow {
    /** Stands for the token of a row that does not exist, and is lower than any other. */
    private static final long NO_TOKEN = Long.MIN_VALUE;
    private static final String SERIALIZATION_FAILURE = "40001";
    private static final String DEADLOCK = "40P01";
    private static final String ACTIVE_TRANSACTION = "25001";

    final Connection connection;
    final String scope;
    final String resource;
    final Duration idleTimeout;

    FenceRow(Connection connection, String scope, String resource, Duration idleTimeout) {
        this.connection = connection;
        this.scope = scope;
        this.resource = resource;
        this.idleTimeout = idleTimeout;
    }

    static FenceRow of(Connection connection, String scope, String resource, Duration idleTimeout) throws SQLException {
        String product = connection.getMetaData().getDatabaseProductName();
        return switch (product) {
            case "PostgreSQL" -> new PostgresFenceRow(connection, scope, resource, idleTimeout);
            case "MySQL", "MariaDB" -> new MySqlFenceRow(connection, scope, resource, idleTimeout);
            default -> throw new FenceException("a fence needs PostgreSQL, MySQL or MariaDB, not " + product);
        };
    }

    /** Whether the statement may succeed in a new transaction. MySQL reports a deadlock as a serialization failure. */
    static boolean isConflict(SQLException error) {
        return SERIALIZATION_FAILURE.equals(error.getSQLState()) || DEADLOCK.equals(error.getSQLState());
    }

    /** Returns the statement that creates the table. */
    abstract String definition();

    abstract boolean isMissingTable(SQLException error);

    /** Whether the connection is in a transaction that has run a statement. */
    abstract boolean isInTransaction() throws SQLException;

    /** Stores the token, unless the row has a higher one. */
    abstract void raise(long token) throws SQLException;

    /** Returns the stored token, and keeps it from changing until the transaction ends. */
    abstract long lock(long ownToken) throws SQLException;

    /** Whether the transaction that called {@link #lock} can still commit. */
    abstract boolean isIntact() throws SQLException;

    /** Applies the settings that the database cannot limit to a transaction. */
    void prepareSession() throws SQLException {}

    /** Undoes {@link #prepareSession}. */
    void restoreSession() throws SQLException {}

    /** Returns the stored token without locking the row. */
    final long read() throws SQLException {
        return queryToken("SELECT token FROM tenure_fence WHERE scope = ? AND resource = ?", scope, resource);
    }

    /** Runs a {@code SET TRANSACTION} statement, and returns whether the transaction was too far along for it. */
    final boolean isTooLateFor(String sql) throws SQLException {
        return failsWith(sql, ACTIVE_TRANSACTION);
    }

    final boolean failsWith(String sql, String sqlState) throws SQLException {
        try {
            execute(sql);
            return false;
        } catch (SQLException error) {
            if (sqlState.equals(error.getSQLState())) return true;
            throw error;
        }
    }

    final void execute(String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    final void update(String sql, Object... parameters) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            bind(statement, parameters);
            statement.executeUpdate();
        }
    }

    /** A second column is the session's own idle timeout in seconds. */
    final long queryToken(String sql, Object... parameters) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            bind(statement, parameters);
            try (ResultSet rows = statement.executeQuery()) {
                if (!rows.next()) return NO_TOKEN;
                if (rows.getMetaData().getColumnCount() > 1) warnOfShorterTimeout(rows.getBigDecimal(2));
                return rows.getLong(1);
            }
        }
    }

    /** The session's timeout is not kept, because a transaction may rely on the fence's default. */
    private void warnOfShorterTimeout(BigDecimal seconds) {
        if (!idleTimeout.equals(Fence.DEFAULT_IDLE_TIMEOUT) || seconds == null) return;
        if (seconds.signum() == 0 || seconds.longValue() >= idleTimeout.toSeconds()) return;
        Log.warnOnce("idle", "the fence's default replaces the connection's idle timeout of "
                + seconds.stripTrailingZeros().toPlainString() + " s. To keep that, pass it to the constructor");
    }

    private static void bind(PreparedStatement statement, Object[] parameters) throws SQLException {
        for (int i = 0; i < parameters.length; i++) statement.setObject(i + 1, parameters[i]);
    }

    @Override
    public final String toString() {
        return "resource " + Json.quote(resource) + " in scope " + Json.quote(scope);
    }
}
