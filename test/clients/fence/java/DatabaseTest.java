import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import tenure.Fence;
import tenure.FenceException;
import tenure.Hold;
import tenure.TenureLock;
import tenure.testing.FakeSidecar;

/** Gives each test a fake sidecar, and empty tables in the database that the property "database" names. */
@Timeout(value = 90, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
abstract class DatabaseTest {
    static final String URL = System.getProperty("database");
    static final boolean IS_POSTGRES = URL.startsWith("jdbc:postgresql:");
    /** Behind PgBouncer, no setting outlasts a transaction. */
    static final boolean HAS_SESSIONS = !URL.contains("prepareThreshold");

    static final String LOCK = "accounts/1";
    static final String FENCE_TABLE = IS_POSTGRES
            ? "CREATE TABLE tenure_fence (scope TEXT, resource TEXT, token BIGINT NOT NULL, "
                    + "PRIMARY KEY (scope, resource))"
            : "CREATE TABLE tenure_fence (scope VARBINARY(255), resource VARBINARY(1024), token BIGINT NOT NULL, "
                    + "PRIMARY KEY (scope, resource)) ENGINE=InnoDB";
    static final String IDLE_TIMEOUT =
            IS_POSTGRES ? "SHOW idle_in_transaction_session_timeout" : "SELECT @@session.wait_timeout";
    static final String TEN_SECONDS = IS_POSTGRES ? "10s" : "10";
    static final String DEPOSIT = "INSERT INTO deposits VALUES (1)";

    final FakeSidecar sidecar = FakeSidecar.install();
    final Fence fence = new Fence("billing");
    /** Sees only what other connections have committed. */
    Connection observer;
    private final List<Connection> connections = new CopyOnWriteArrayList<>();

    @BeforeEach
    final void createTables() throws SQLException {
        observer = connect();
        execute(observer, "DROP TABLE IF EXISTS tenure_fence, deposits");
        execute(observer, FENCE_TABLE);
        execute(observer, "CREATE TABLE deposits (amount INT NOT NULL)");
    }

    @AfterEach
    final void disconnect() throws SQLException {
        sidecar.close();
        for (Connection connection : connections) connection.close();
    }

    final Connection connect() throws SQLException {
        Connection connection = DriverManager.getConnection(URL);
        connections.add(connection);
        return connection;
    }

    final int deposits() throws SQLException {
        return Integer.parseInt(query(observer, "SELECT count(*) FROM deposits"));
    }

    static Hold acquire(String name) throws InterruptedException {
        return new TenureLock(name).interruptOnLoss(false).acquire();
    }

    static int execute(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            return statement.executeUpdate(sql);
        }
    }

    /** Returns the first column of the first row, or null if there is no row. */
    static String query(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement(); ResultSet rows = statement.executeQuery(sql)) {
            return rows.next() ? rows.getString(1) : null;
        }
    }

    static void assertRefused(String expected, Executable call) {
        String message = assertThrows(FenceException.class, call).getMessage();
        assertTrue(message.contains(expected), message);
    }
}
