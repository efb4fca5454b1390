import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import tenure.Fence;
import tenure.FenceException;
import tenure.Hold;
import tenure.SupersededException;
import tenure.Tenure;

/** Tests the fence with plain JDBC. */
final class FenceTest extends DatabaseTest {
    private static final Fence.Body<Void, RuntimeException> MUST_NOT_RUN = () -> fail("the body ran");
    private static final String STORED_TOKEN = "SELECT max(token) FROM tenure_fence";

    private Connection connection;
    private Hold hold;

    @BeforeEach
    void acquireLock() throws Exception {
        connection = connect();
        hold = acquire(LOCK);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void commitsOrRollsBackAndRestoresTheConnection(boolean autoCommit) throws Exception {
        if (!IS_POSTGRES) execute(connection, "SET SESSION wait_timeout = 1234");
        String before = query(connection, IDLE_TIMEOUT);
        connection.setAutoCommit(autoCommit);
        IOException failure = new IOException();
        assertSame(failure, assertThrows(IOException.class, () -> fence.transaction(connection, hold, () -> {
            execute(connection, DEPOSIT);
            throw failure;
        })));
        assertEquals(0, deposits());
        assertEquals(Long.toString(hold.token()), query(observer, STORED_TOKEN));
        assertEquals(1, deposit(fence, hold));
        assertEquals(1, deposits());
        assertEquals(TEN_SECONDS, fence.transaction(connection, hold, () -> query(connection, IDLE_TIMEOUT)));
        assertEquals(autoCommit, connection.getAutoCommit());
        assertEquals(before, query(connection, IDLE_TIMEOUT));
    }

    @Test
    void refusesAReleasedOrExpiredHold() throws Exception {
        hold.close();
        assertThrows(SupersededException.class, () -> fence.transaction(connection, hold, MUST_NOT_RUN));
        Hold expired = acquire(LOCK);
        sidecar.revoke(LOCK);
        assertThrows(SupersededException.class, () -> fence.transaction(connection, expired, MUST_NOT_RUN));
    }

    @Test
    void allowsAFinalTransactionUntilASuccessorHasClaimed() throws Exception {
        sidecar.drain(LOCK);
        assertTrue(hold.isLost());
        deposit(fence, hold);
        assertEquals(1, deposits());
        execute(observer, "UPDATE tenure_fence SET token = token + 1");
        assertThrows(SupersededException.class, () -> fence.transaction(connection, hold, MUST_NOT_RUN));
        assertTrue(connection.getAutoCommit());
    }

    @Test
    void reportsTwoLocksOnOneResource() throws Exception {
        Hold other = acquire("other");
        fence.transaction(connection, other, LOCK, () -> null);
        assertRefused("has token " + other.token() + ", but the lock is still held with token " + hold.token(),
                () -> fence.transaction(connection, hold, MUST_NOT_RUN));
        fence.transaction(connection, hold, "another resource", () -> execute(connection, DEPOSIT));
        deposit(new Fence("another scope"), hold);
        assertEquals(2, deposits());
    }

    @Test
    void explainsHowToCreateAMissingTable() throws Exception {
        execute(observer, "DROP TABLE tenure_fence");
        assertRefused(FENCE_TABLE, () -> fence.transaction(connection, hold, MUST_NOT_RUN));
        execute(observer, FENCE_TABLE);
        assertEquals(1, deposit(fence, hold));
    }

    @Test
    void leavesATransactionInProgressAlone() throws Exception {
        connection.setAutoCommit(false);
        query(connection, "SELECT count(*) FROM deposits");
        assertRefused("already in a transaction", () -> fence.transaction(connection, hold, MUST_NOT_RUN));
        execute(connection, DEPOSIT);
        assertRefused("already in a transaction", () -> fence.transaction(connection, hold, MUST_NOT_RUN));
        assertEquals(0, deposits());
        connection.commit();
        assertEquals(1, deposits());
    }

    static List<String> endings() {
        return System.getenv("FENCE_ENDINGS").lines().toList();
    }

    @ParameterizedTest
    @MethodSource("endings")
    void failsIfTheTransactionEndsInTheBody(String ending) throws Exception {
        List<String> fields = List.of(ending.split("\t"));
        execute(observer, "UPDATE endings SET amount = 0");
        List<Future<Boolean>> rivals = new ArrayList<>();
        Class<? extends Exception> expected = fields.get(1).equals("fence") ? FenceException.class : Exception.class;
        assertThrows(expected, () -> fence.transaction(connection, hold, () -> {
            for (String step : fields.subList(3, fields.size())) {
                String[] parts = step.split(" ", 2);
                switch (parts[0]) {
                    case "rival" -> rivals.add(start(() -> succeeds(observer, parts[1])));
                    case "run", "fail" -> assertEquals(parts[0].equals("run"), succeeds(connection, parts[1]), step);
                    case "try" -> succeeds(connection, parts[1]);
                    default -> {} // These drivers do not reconnect.
                }
            }
            return null;
        }));
        for (Future<Boolean> rival : rivals) assertTrue(rival.get());
        assertEquals(fields.get(2), query(observer, "SELECT sum(amount) FROM endings"));
    }

    @Test
    void replacesAShorterIdleTimeoutAndWarnsIfItsOwnIsTheDefault() throws Exception {
        if (!HAS_SESSIONS) return;
        execute(connection, IS_POSTGRES ? "SET idle_in_transaction_session_timeout = '7s'" : "SET wait_timeout = 7");
        String sending = IS_POSTGRES ? "SHOW tcp_user_timeout" : "SELECT @@net_write_timeout";
        Fence.Body<String, RuntimeException> read =
                () -> query(connection, IDLE_TIMEOUT) + " " + query(connection, sending);
        List<String> messages = new ArrayList<>();
        Logger logger = Logger.getLogger("tenure");
        logger.setFilter(record -> !messages.add(record.getMessage()));
        String chosen = new Fence("billing", Duration.ofSeconds(8)).transaction(connection, hold, read);
        assertEquals(List.of(), messages);
        String byDefault = fence.transaction(connection, hold, read);
        logger.setFilter(null);
        assertEquals(IS_POSTGRES ? "8s 0, 10s 0" : "8 60, 10 60", chosen + ", " + byDefault);
        assertTrue(messages.toString().contains("idle timeout of 7 s"), messages.toString());
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void doesNotCommitStatementsThatFollowTheEndOfItsTransaction(boolean commits) throws Exception {
        deposit(fence, hold);
        assertRefused("failed or ended", () -> fence.transaction(connection, hold, () -> {
            if (commits) connection.commit();
            else connection.rollback();
            execute(observer, "UPDATE tenure_fence SET token = token + 1");
            return execute(connection, DEPOSIT);
        }));
        assertEquals(1, deposits());
    }

    @Test
    void canRollBackToASavepoint() throws Exception {
        fence.transaction(connection, hold, () -> {
            Savepoint savepoint = connection.setSavepoint();
            assertThrows(SQLException.class, () -> execute(connection, "INSERT INTO deposits VALUES (NULL)"));
            connection.rollback(savepoint);
            return execute(connection, DEPOSIT);
        });
        assertEquals(1, deposits());
    }

    @Test
    void worksWithAConnectionThatHidesItsDriver() throws Exception {
        Connection driver = connection;
        InvocationHandler handler = (proxy, method, arguments) -> {
            try {
                return method.getName().equals("isWrapperFor") ? false : method.invoke(driver, arguments);
            } catch (InvocationTargetException error) {
                throw error.getCause();
            }
        };
        Class<?>[] types = {Connection.class};
        connection = (Connection) Proxy.newProxyInstance(getClass().getClassLoader(), types, handler);
        connection.setAutoCommit(false);
        deposit(fence, hold);
        assertRefused("failed or ended", () -> fence.transaction(connection, hold, this::spoilTransaction));
        query(connection, "SELECT count(*) FROM deposits");
        assertRefused("already in a transaction", () -> fence.transaction(connection, hold, MUST_NOT_RUN));
        assertEquals(1, deposits());
    }

    @ParameterizedTest
    @ValueSource(ints = {
        Connection.TRANSACTION_READ_COMMITTED,
        Connection.TRANSACTION_REPEATABLE_READ,
        Connection.TRANSACTION_SERIALIZABLE
    })
    void overlapsTheTransactionsOfOneHolder(int isolation) throws Exception {
        CyclicBarrier barrier = new CyclicBarrier(8);
        List<Future<Void>> workers = new ArrayList<>();
        for (int i = 0; i < barrier.getParties(); i++) {
            Connection own = connect();
            own.setTransactionIsolation(isolation);
            workers.add(start(() -> {
                for (String resource : List.of("first", "second", "first")) {
                    barrier.await(30, TimeUnit.SECONDS);
                    fence.transaction(own, hold, resource, () -> {
                        execute(own, DEPOSIT);
                        return barrier.await(30, TimeUnit.SECONDS);
                    });
                }
                return null;
            }));
        }
        for (Future<Void> worker : workers) worker.get();
        assertEquals(24, deposits());
    }

    @Test
    void makesASuccessorWaitUntilAFrozenHolderHasTimedOut() throws Exception {
        Connection second = connect();
        Fence impatient = new Fence("billing", Duration.ofMillis(1_500));
        assertThrows(SQLException.class, () -> impatient.transaction(connection, hold, () -> {
            execute(connection, DEPOSIT);
            sidecar.revoke(LOCK);
            Hold successor = acquire(LOCK);
            return start(() -> fence.transaction(second, successor, () -> execute(second, DEPOSIT)))
                    .get(30, TimeUnit.SECONDS);
        }));
        assertEquals(1, deposits());
        assertEquals(Long.toString(hold.token() + 1), query(observer, STORED_TOKEN));
    }

    @Test
    void endsAFormerHolderAfterTheIdleTimeoutOfItsSuccessor() throws Exception {
        if (!IS_POSTGRES) return;
        Fence patient = new Fence("billing", Duration.ofHours(1));
        assertThrows(SQLException.class, () -> patient.transaction(connection, hold, () -> succeed(connect())));
        assertEquals(1, deposits());
    }

    @Test
    void logsWhyASuccessorKeepsWaitingForAnotherRole() throws Exception {
        if (!IS_POSTGRES || !HAS_SESSIONS) return;
        Connection second = connect();
        execute(second, "GRANT ALL ON tenure_fence, deposits TO pg_monitor; SET ROLE pg_monitor");
        List<String> messages = new ArrayList<>();
        Logger logger = Logger.getLogger("tenure");
        logger.setFilter(record -> !messages.add(record.getMessage()));
        Fence patient = new Fence("billing", Duration.ofSeconds(3));
        assertThrows(SQLException.class, () -> patient.transaction(connection, hold, () -> succeed(second)));
        logger.setFilter(null);
        assertEquals(1, deposits());
        assertTrue(messages.toString().contains("the role pg_monitor may not end the session"), messages.toString());
    }

    /** Takes the lock over, and makes a deposit with a short idle timeout. */
    private int succeed(Connection second) throws Exception {
        sidecar.revoke(LOCK);
        Hold successor = acquire(LOCK);
        Fence impatient = new Fence("billing", Duration.ofMillis(500));
        return start(() -> impatient.transaction(second, successor, () -> execute(second, DEPOSIT)))
                .get(30, TimeUnit.SECONDS);
    }

    @Test
    void claimsAgainAfterItsRowIsDeleted() throws Exception {
        deposit(fence, hold);
        execute(observer, "DELETE FROM tenure_fence");
        deposit(fence, hold);
        assertEquals(Long.toString(hold.token()), query(observer, STORED_TOKEN));
    }

    @Test
    void keepsUnusualNamesApart() throws Exception {
        List<String> names = List.of("a", "A", "a ", "ä", "'; DROP TABLE deposits; --", "?\\%$1", "🔒", "🔑");
        for (String name : names) {
            Hold named = acquire(name);
            deposit(fence, named);
            deposit(new Fence(name), hold);
        }
        new Fence("s".repeat(255)).transaction(connection, hold, "r".repeat(1024), () -> null);
        assertEquals(Integer.toString(2 * names.size() + 1), query(observer, "SELECT count(*) FROM tenure_fence"));
    }

    @Test
    void storesTheDefaultLockAsTheEmptyResource() throws Exception {
        Tenure.run(leadership -> {
            deposit(fence, leadership);
            Thread.currentThread().interrupt();
        });
        Thread.interrupted();
        assertEquals("1", query(observer, "SELECT count(*) FROM tenure_fence WHERE resource = ''"));
    }

    @Test
    void rejectsInvalidArguments() throws Exception {
        assertThrows(IllegalArgumentException.class, () -> new Fence(""));
        assertThrows(IllegalArgumentException.class, () -> new Fence("ä".repeat(128)));
        assertThrows(IllegalArgumentException.class, () -> new Fence("billing", Duration.ZERO));
        assertThrows(IllegalArgumentException.class,
                () -> fence.transaction(connection, hold, "r".repeat(1025), MUST_NOT_RUN));
    }

    private int deposit(Fence through, Hold holder) throws SQLException {
        return through.transaction(connection, holder, () -> execute(connection, DEPOSIT));
    }

    /** Leaves the transaction as an SQL error does that the application swallows. In MySQL, that takes a deadlock. */
    private Void spoilTransaction() throws SQLException {
        execute(connection, DEPOSIT);
        if (IS_POSTGRES) {
            assertThrows(SQLException.class, () -> execute(connection, "INSERT INTO deposits VALUES (NULL)"));
        } else {
            execute(connection, "ROLLBACK");
            execute(connection, DEPOSIT);
        }
        return null;
    }

    private static boolean succeeds(Connection connection, String sql) {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
            return true;
        } catch (SQLException error) {
            return false;
        }
    }

    private static <T> Future<T> start(Callable<T> work) {
        FutureTask<T> task = new FutureTask<>(work);
        new Thread(task).start();
        return task;
    }
}
