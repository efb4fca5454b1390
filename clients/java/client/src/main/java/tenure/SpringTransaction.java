package tenure;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import javax.sql.DataSource;
import tenure.PersistenceContexts.History;

/**
 * Ties a {@link FencedTransaction} to Spring's current transaction, as a {@code TransactionSynchronization}. It calls
 * Spring by reflection, so that the client has no dependency and works with the application's version.
 */
final class SpringTransaction implements InvocationHandler {
    interface Begin {
        FencedTransaction on(Connection connection) throws SQLException;
    }

    private static final String MANAGER = "transaction.support.TransactionSynchronizationManager";
    private static final String SYNCHRONIZATION = "transaction.support.TransactionSynchronization";

    private final Object key;
    /** Null if the fence has refused the transaction. */
    private FencedTransaction transaction;
    private List<History> histories = List.of();
    /** Whether {@link #join} has returned normally. */
    private boolean isJoined;

    private SpringTransaction(Object key) {
        this.key = key;
    }

    /**
     * Fences the current transaction, unless a call with an equal key has done so.
     *
     * @param refreshes whether the thread may have entities from before the transaction
     */
    static void join(DataSource dataSource, Object key, boolean refreshes, Begin begin) {
        if (!(boolean) call(MANAGER, "isActualTransactionActive")) {
            throw new FenceException("join needs a Spring transaction. Call it in a @Transactional method that is "
                    + "called from another bean, or in a TransactionTemplate");
        }
        if (hasJoined(key)) return;
        // Registering first keeps an application that catches the refusal from committing without the fence.
        SpringTransaction joined = new SpringTransaction(key);
        Class<?> type = load(SYNCHRONIZATION);
        Object synchronization = Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, joined);
        call(MANAGER, "registerSynchronization", type, synchronization);
        try {
            joined.transaction = begin.on(connectionOf(dataSource));
        } catch (SQLException error) {
            throw translate(error);
        }
        if (refreshes) {
            Map<?, ?> resources = (Map<?, ?>) call(MANAGER, "getResourceMap");
            joined.histories = PersistenceContexts.refresh(resources.values(), key);
        }
        joined.isJoined = true;
    }

    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        return switch (method.getName()) {
            case "beforeCommit" -> {
                verify();
                yield null;
            }
            // Spring still has the connection at these points.
            case "afterCommit", "afterCompletion" -> {
                histories.forEach(history -> history.pending.forget());
                if (transaction != null) transaction.restoreSession();
                yield null;
            }
            // The idle timeout must not apply to the application's own callbacks after the commit.
            case "getOrder" -> Integer.MIN_VALUE;
            case "equals" -> proxy == arguments[0];
            case "hashCode" -> hashCode();
            case "toString" -> toString();
            default -> InvocationHandler.invokeDefault(proxy, method, arguments);
        };
    }

    private void verify() {
        if (!isJoined) {
            throw new FenceException("the transaction cannot commit, because join failed. Let its exception propagate");
        }
        try {
            transaction.verify();
        } catch (SQLException error) {
            throw translate(error);
        }
        histories.forEach(History::verify);
    }

    private static boolean hasJoined(Object key) {
        return ((List<?>) call(MANAGER, "getSynchronizations")).stream()
                .anyMatch(each -> Proxy.isProxyClass(each.getClass())
                        && Proxy.getInvocationHandler(each) instanceof SpringTransaction joined
                        && joined.isJoined
                        && joined.key.equals(key));
    }

    private static Connection connectionOf(DataSource dataSource) throws SQLException {
        if ((boolean) call(MANAGER, "isCurrentTransactionReadOnly")) {
            throw new FenceException("a read-only transaction cannot be fenced. Remove readOnly, or the fence");
        }
        if ((boolean) call(MANAGER, "hasResource", Object.class, dataSource)) {
            Connection connection =
                    (Connection) call("jdbc.datasource.DataSourceUtils", "getConnection", DataSource.class, dataSource);
            if (!connection.getAutoCommit()) return connection;
        }
        throw new FenceException("Spring's transaction does not use this DataSource. Pass that of its manager");
    }

    private static RuntimeException translate(SQLException error) {
        Class<?>[] types = {String.class, String.class, SQLException.class};
        Object[] arguments = {"tenure fence", null, error};
        try {
            Class<?> translator = load("jdbc.support.SQLExceptionSubclassTranslator");
            Object instance = translator.getConstructor().newInstance();
            Object result = translator.getMethod("translate", types).invoke(instance, arguments);
            if (result == null) {
                result = load("jdbc.UncategorizedSQLException").getConstructor(types).newInstance(arguments);
            }
            return (RuntimeException) result;
        } catch (ReflectiveOperationException failure) {
            failure.addSuppressed(error);
            return unchecked(failure);
        }
    }

    private static Object call(String className, String method) {
        try {
            return load(className).getMethod(method).invoke(null);
        } catch (ReflectiveOperationException failure) {
            throw unchecked(failure);
        }
    }

    private static Object call(String className, String method, Class<?> type, Object argument) {
        try {
            return load(className).getMethod(method, type).invoke(null, argument);
        } catch (ReflectiveOperationException failure) {
            throw unchecked(failure);
        }
    }

    private static Class<?> load(String className) {
        try {
            return Class.forName("org.springframework." + className);
        } catch (ClassNotFoundException error) {
            throw new FenceException("join needs spring-jdbc. Without Spring, use Fence.transaction", error);
        }
    }

    private static RuntimeException unchecked(ReflectiveOperationException failure) {
        if (failure instanceof InvocationTargetException && failure.getCause() instanceof RuntimeException cause) {
            return cause;
        }
        return new FenceException("could not call Spring: " + failure, failure);
    }
}
