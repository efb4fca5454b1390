package tenure;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;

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

    private final FencedTransaction transaction;

    private SpringTransaction(FencedTransaction transaction) {
        this.transaction = transaction;
    }

    /** Fences the transaction that {@code SpringFence} has just begun. The caller must roll back if this throws. */
    static void enter(DataSource dataSource, Begin begin) {
        if (!(boolean) call(MANAGER, "isActualTransactionActive")) {
            throw new FenceException("SpringFence needs transaction synchronization, which the transaction manager "
                    + "has turned off. Remove its setting SYNCHRONIZATION_NEVER");
        }
        Class<?> type = load(SYNCHRONIZATION);
        try {
            SpringTransaction fenced = new SpringTransaction(begin.on(connectionOf(dataSource)));
            Object synchronization = Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, fenced);
            call(MANAGER, "registerSynchronization", type, synchronization);
        } catch (SQLException error) {
            throw translate(error);
        }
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
                transaction.restoreSession();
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
        try {
            transaction.verify();
        } catch (SQLException error) {
            throw translate(error);
        }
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
            throw new FenceException("SpringFence needs spring-jdbc. Without Spring, use Fence.transaction", error);
        }
    }

    private static RuntimeException unchecked(ReflectiveOperationException failure) {
        if (failure instanceof InvocationTargetException && failure.getCause() instanceof RuntimeException cause) {
            return cause;
        }
        return new FenceException("could not call Spring: " + failure, failure);
    }
}
