package tenure;

import static tenure.Reflection.array;
import static tenure.Reflection.call;
import static tenure.Reflection.has;
import static tenure.Reflection.is;

import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/** Compares and copies the values of properties between two Hibernate sessions. Each type is a Hibernate type. */
final class EntityValues {
    final Object session;
    final Object context;
    private final Object factory;

    EntityValues(Object session) {
        this.session = session;
        context = call(session, "getPersistenceContext");
        factory = call(session, "getFactory");
    }

    /** Bytecode enhancement puts a marker in place of a lazy value. */
    static boolean isUnfetched(Object value) {
        return value != null && value.getClass().getName().contains(".LazyPropertyInitializer$");
    }

    static boolean isEmbedded(Object type) {
        return is(type, "isComponentType") && !is(type, "isAnyType");
    }

    static Object unproxy(Object entity) {
        if (entity == null || !has(entity, "getHibernateLazyInitializer")) return entity;
        Object initializer = call(entity, "getHibernateLazyInitializer");
        return is(initializer, "isUninitialized") ? entity : call(initializer, "getImplementation");
    }

    /** Either may be null or a proxy. Hibernate would compare an inverse one-to-one by its reference to the owner. */
    boolean haveSameId(Object first, Object second) {
        if (first == null || second == null) return first == second;
        Object util = call(factory, "getPersistenceUnitUtil");
        return Objects.deepEquals(call(util, "getIdentifier", first), call(util, "getIdentifier", second));
    }

    /** Entities are the same if the keys that refer to them are. Collections are ignored. */
    boolean isSame(Object type, Object first, Object second) {
        if (first == second || is(type, "isCollectionType")) return true;
        if (isEmbedded(type)) {
            if (first != null && second != null && first.getClass() != second.getClass()) return false;
            Object[] types = array(type, "getSubtypes");
            Object[] left = first == null ? new Object[types.length] : parts(type, first);
            Object[] right = second == null ? new Object[types.length] : parts(type, second);
            return IntStream.range(0, types.length).allMatch(i -> isSame(types[i], left[i], right[i]));
        }
        if (first == null || second == null) return false;
        if (InverseValues.isInverse(type)) return haveSameId(first, second);
        if (is(type, "isAnyType")) return Arrays.equals(parts(type, first), parts(type, second));
        if (is(type, "isEqual", first, second, factory)) return true;
        // The class of a converted value may not define equals.
        String convert = "convertToRelationalValue";
        return has(type, convert) && Objects.deepEquals(call(type, convert, first), call(type, convert, second))
                || is(type, "isMutable") && haveSameText(type, first, second);
    }

    /** Hibernate disassembles an object that it stores as JSON or XML into that text. */
    private boolean haveSameText(Object type, Object first, Object second) {
        try {
            return call(type, "disassemble", first, session, null) instanceof String text
                    && text.equals(call(type, "disassemble", second, session, null));
        } catch (FenceException notCacheable) {
            return false;
        }
    }

    Object[] parts(Object type, Object composite) {
        return array(type, "getPropertyValues", composite, session);
    }

    void setParts(Object type, Object composite, Object[] parts) {
        // Only Hibernate 5 has entity modes.
        if (has(type, "getEntityMode")) call(type, "setPropertyValues", composite, parts, call(type, "getEntityMode"));
        else call(type, "setPropertyValues", composite, parts);
    }

    /** Is equal for values that are {@linkplain #isSame the same}. */
    int hash(Object type, Object value) {
        if (value != null && is(type, "isEntityType")) return (int) call(type, "getHashCode", value, factory);
        return value instanceof String ? value.hashCode() : 0;
    }

    Object copy(Object type, Object value) {
        return isUnfetched(value) ? value : call(type, "deepCopy", value, factory);
    }

    /** Returns whether the object has been modified since this call. */
    BooleanSupplier watch(Object type, Object value) {
        Object original = copy(type, value);
        return () -> !isSame(type, original, value);
    }

    /** Converts a value of the other session into one of the application's session. */
    Object adopt(Object type, Object value, Object otherSession, Object owner) {
        if (value == null) return null;
        if (is(type, "isEntityType")) {
            Object name = call(otherSession, "getEntityName", value);
            return call(session, "internalLoad", name, call(otherSession, "getIdentifier", value), true, true);
        }
        if (!is(type, "isComponentType")) return copy(type, value);
        return call(type, "replace", value, null, session, owner, new IdentityHashMap<>());
    }
}
