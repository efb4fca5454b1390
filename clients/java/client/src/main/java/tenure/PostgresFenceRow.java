package tenure;

import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.HexFormat;
import java.util.regex.Pattern;

/** The fence's SQL for PostgreSQL. It leaves no state in the session, so it works through a transaction pooler. */
final class PostgresFenceRow extends FenceRow {
    private static final String UNDEFINED_TABLE = "42P01";
    private static final String FAILED_TRANSACTION = "25P02";
    private static final String MUST_WAIT = "TN004";
    // These outcomes of TRY_CLAIM leave the token as it was.
    private static final long CONTENDED = 0;
    private static final long DECLINED = -1;
    private static final Pattern PARAMETER = Pattern.compile("\\$([123])");
    /** The guard trigger tests {@code tenure.fenced}. */
    private static final String LOCK = """
            SELECT token, extract(epoch FROM CAST(current_setting('idle_in_transaction_session_timeout') AS interval)),
                set_config('tenure.fenced', 'on', true), set_config('tenure.checked', 'on', true),
                set_config('idle_in_transaction_session_timeout', '%s', true), %s
            FROM tenure_fence WHERE scope = $1 AND resource = $2 FOR SHARE""";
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
        long outcome = tryClaim(token, true);
        if (outcome == DECLINED) outcome = tryClaimAtReadCommitted(token);
        if (outcome == CONTENDED) awaitClaim(token);
    }

    private long tryClaim(long token, boolean mayDecline) throws SQLException {
        String sql = FenceStatements.TRY_CLAIM
                .replace("{may_decline}", Boolean.toString(mayDecline))
                .replace("{idle_ms}", Long.toString(idleTimeout.toMillis()));
        return queryRow(sql, token);
    }

    /** Stays in auto-commit mode. Otherwise, the driver's autosave would set a savepoint, which fixes the level. */
    private long tryClaimAtReadCommitted(long token) throws SQLException {
        execute("BEGIN ISOLATION LEVEL READ COMMITTED");
        long outcome;
        try {
            outcome = tryClaim(token, false);
        } catch (SQLException | RuntimeException error) {
            try {
                execute("ROLLBACK");
            } catch (SQLException rollbackError) {
                error.addSuppressed(rollbackError);
            }
            throw error;
        }
        execute("COMMIT");
        return outcome;
    }

    private void awaitClaim(long token) throws SQLException {
        String block = FenceStatements.AWAIT_CLAIM
                .replace("{scope_hex}", hexOf(scope))
                .replace("{resource_hex}", hexOf(resource))
                .replace("{token}", Long.toString(token))
                .replace("{idle_ms}", Long.toString(idleTimeout.toMillis()))
                .replace("{may_commit}", "true");
        try {
            execute(block.replace("{level}", "EXCEPTION"));
        } catch (SQLException error) {
            if (!MUST_WAIT.equals(error.getSQLState())) throw error;
            Log.inCaller(Level.WARNING, error.getMessage().replaceAll("^.*?tenure: |\n.*", ""));
            execute(block.replace("{level}", "WARNING"));
        }
    }

    @Override
    long lock(long ownToken) throws SQLException {
        return queryRow(LOCK.formatted(idleTimeout.toMillis(), FenceStatements.SHARE_TOKEN), ownToken);
    }

    /** Runs a query whose parameters $1, $2 and $3 are the scope, the resource and the token. */
    private long queryRow(String sql, long token) throws SQLException {
        Object[] values = {scope, resource, token};
        Object[] parameters =
                PARAMETER.matcher(sql).results().map(match -> values[Integer.parseInt(match.group(1)) - 1]).toArray();
        return queryToken(PARAMETER.matcher(sql).replaceAll("?"), parameters);
    }

    private static String hexOf(String name) {
        return HexFormat.of().formatHex(name.getBytes(StandardCharsets.UTF_8));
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
