package tenure;

import java.lang.invoke.MethodType;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Calls Hibernate's public methods, so that the client has no dependency and works with the application's version. */
final class Reflection {
    private static final ClassValue<Map<String, List<Method>>> METHODS = new ClassValue<>() {
        @Override
        protected Map<String, List<Method>> computeValue(Class<?> type) {
            return Arrays.stream(type.getMethods()).collect(Collectors.groupingBy(Method::getName));
        }
    };

    private Reflection() {}

    static boolean has(Object target, String name) {
        return METHODS.get(target.getClass()).containsKey(name);
    }

    static boolean is(Object target, String name, Object... arguments) {
        return (boolean) call(target, name, arguments);
    }

    static Object[] array(Object target, String name, Object... arguments) {
        return (Object[]) call(target, name, arguments);
    }

    /** Finds the method by its arguments, because the declared types differ between versions of Hibernate. */
    static Object call(Object target, String name, Object... arguments) {
        try {
            for (Method method : METHODS.get(target.getClass()).getOrDefault(name, List.of())) {
                if (accepts(method, arguments)) {
                    method.trySetAccessible(); // The method is public, but its class may not be.
                    return method.invoke(target, arguments);
                }
            }
            throw new NoSuchMethodException(target.getClass().getName() + "." + name);
        } catch (ReflectiveOperationException failure) {
            Throwable cause = failure instanceof InvocationTargetException ? failure.getCause() : failure;
            // The application may handle this error of its own changes, such as a conflict of versions.
            if (name.equals("flush") && cause instanceof RuntimeException error) throw error;
            throw new FenceException(
                    "could not refresh the entities in join: " + cause + ". " + PersistenceContexts.REMEDY, cause);
        }
    }

    private static boolean accepts(Method method, Object[] arguments) {
        Class<?>[] types = method.getParameterTypes();
        if (types.length != arguments.length) return false;
        for (int i = 0; i < types.length; i++) {
            Class<?> type = types[i].isPrimitive() ? MethodType.methodType(types[i]).wrap().returnType() : types[i];
            if (arguments[i] != null && !type.isInstance(arguments[i])) return false;
        }
        return true;
    }
}
