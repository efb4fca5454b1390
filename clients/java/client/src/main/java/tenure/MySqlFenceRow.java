package tenure;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;

/** The fence's SQL for MySQL and MariaDB. */
final class MySqlFenceRow extends FenceRow {
    private static final int NO_SUCH_TABLE = 1146;
    /** The SQL state with which the server reports a savepoint that does not exist. */
    private static final String NO_SUCH_SAVEPOINT = "42000";
    private static final String RAISE = """
            INSERT INTO tenure_fence (scope, resource, token) VALUES (?, ?, ?)
            ON DUPLICATE KEY UPDATE token = GREATEST(token, ?)""";
    private static final String LOCK =
            "SELECT token, @tenure_wait_timeout FROM tenure_fence WHERE scope = ? AND resource = ? LOCK IN SHARE MODE";
    private static final String PREPARE = "SET @tenure_wait_timeout = @@session.wait_timeout, SESSION wait_timeout = ";
    private static final String RESTORE = "SET SESSION wait_timeout = @tenure_wait_timeout";

    private boolean hasChangedSession;

    MySqlFenceRow(Connection connection, String scope, String resource, Duration idleTimeout) {
        super(connection, scope, resource, idleTimeout);
    }

    @Override
    String definition() {
        return "CREATE TABLE tenure_fence (scope VARBINARY(255), resource VARBINARY(1024), token BIGINT NOT NULL, "
                + "PRIMARY KEY (scope, resource)) ENGINE=InnoDB";
    }

    @Override
    boolean isMissingTable(SQLException error) {
        return error.getErrorCode() == NO_SUCH_TABLE;
    }

    @Override
    boolean isInTransaction() throws SQLException {
        return isTooLateFor("SET TRANSACTION READ WRITE");
    }

    @Override
    void prepareSession() throws SQLException {
        execute(PREPARE + idleTimeout.plusSeconds(1).minusNanos(1).toSeconds());
        hasChangedSession = true;
    }

    @Override
    void restoreSession() throws SQLException {
        if (hasChangedSession) execute(RESTORE);
        hasChangedSession = false;
    }

    @Override
    void raise(long token) throws SQLException {
        update(RAISE, scope, resource, token, token);
    }

    @Override
    long lock(long ownToken) throws SQLException {
        long token = queryToken(LOCK, scope, resource);
        execute("SAVEPOINT tenure_fence");
        return token;
    }

    /**
     * After a deadlock, the server rolls back and runs later statements in a new transaction, which is not fenced. The
     * savepoint exists only in the original one.
     */
    @Override
    boolean isIntact() throws SQLException {
        return !failsWith("RELEASE SAVEPOINT tenure_fence", NO_SUCH_SAVEPOINT);
    }
}
