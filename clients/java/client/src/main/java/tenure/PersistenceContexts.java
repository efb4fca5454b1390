package tenure;

import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.stream.IntStream;

/**
 * Keeps JPA from serving entities that predate a {@link Fence}'s lock. With Spring's open-in-view, a persistence
 * context outlives its transactions, and answers reads without the database. Clearing it would detach the caller's
 * objects, so they are refreshed instead. JPA cannot list them, so this class calls Hibernate, by reflection.
 */
final class PersistenceContexts {
    private static final String HOLDER = "org.springframework.orm.jpa.EntityManagerHolder";
    private static final String KEY = "org.hibernate.engine.spi.CollectionKey";
    private static final String REMEDY =
            "Load entities only after join, and set spring.jpa.open-in-view=false or clear the EntityManager before it";
    /** Covers a few helper methods between {@code doWork} and the fence. */
    private static final int MAX_FRAMES = 16;
    private static final int MANY_ENTITIES = 100;
    /** The key of each session's latest join. No other holder can have written since, if that key joins again. */
    private static final Map<Object, Object> REFRESHED = Collections.synchronizedMap(new WeakHashMap<>());

    private PersistenceContexts() {}

    /**
     * Refreshes the entities of a transaction that has just passed the fence.
     *
     * @param resources what Spring has bound to this thread
     * @param key identifies the hold and the fence's row
     */
    static void refresh(Collection<?> resources, Object key) {
        for (Object resource : resources.toArray()) {
            if (!isHolder(resource.getClass())) continue;
            // Spring's proxy of the entity manager does not report a transaction that its manager has begun.
            Object session = call(call(resource, "getEntityManager"), "getDelegate");
            if (!session.getClass().getName().startsWith("org.hibernate.")) {
                Log.warnOnce("provider", "join can refresh only the entities of Hibernate. " + REMEDY);
            } else if ((boolean) call(session, "isJoinedToTransaction") && !key.equals(REFRESHED.get(session))) {
                refreshSession(session);
                REFRESHED.put(session, key);
            }
        }
    }

    /** This is not an error, because a function that uses only JDBC, or flushes, is correct. */
    static void warnInsideDoWork() {
        boolean isInside = StackWalker.getInstance().walk(frames ->
                frames.limit(MAX_FRAMES).anyMatch(frame -> frame.getClassName().startsWith("org.hibernate.jdbc.")));
        if (!isInside) return;
        Log.warnOnce("doWork", "Fence.transaction was called in Hibernate's doWork. It cannot fence entities that are "
                + "loaded before its function, or flushed after it. Use Fence.join under Spring, or on PostgreSQL "
                + "call the SQL function tenure_fence in Hibernate's own transaction");
    }

    private static boolean isHolder(Class<?> type) {
        return type != null && (type.getName().equals(HOLDER) || isHolder(type.getSuperclass()));
    }

    private static void refreshSession(Object session) {
        Map.Entry<?, ?>[] entities = entitiesOf(session);
        if (entities.length == 0) return;
        if (entities.length > MANY_ENTITIES) {
            Log.warnOnce("entities", "join is slow, because it refreshes " + entities.length + " entities. " + REMEDY);
        }
        for (Map.Entry<?, ?> each : entities) preventLostUpdate(session, each.getKey(), each.getValue());
        // Refreshing would discard pending changes.
        call(session, "flush");
        entities = entitiesOf(session);
        Set<Object> deleted = Collections.newSetFromMap(new IdentityHashMap<>());
        Map<Object, Object> versions = new IdentityHashMap<>();
        for (Map.Entry<?, ?> each : entities) {
            versions.put(each.getKey(), call(each.getValue(), "getVersion"));
            if (readRow(session, each.getValue()) == null) deleted.add(each.getKey());
        }
        Map<Object, Object[]> earlier = new IdentityHashMap<>();
        for (Map.Entry<?, ?> each : entities) {
            earlier.put(each.getKey(), unlink(each.getKey(), each.getValue(), deleted));
        }
        for (Object entity : deleted) call(session, "detach", entity);
        for (Map.Entry<?, ?> each : entities) {
            if ((boolean) call(session, "contains", each.getKey())) call(session, "refresh", each.getKey());
        }
        for (Map.Entry<?, ?> each : entitiesOf(session)) {
            if (!earlier.containsKey(each.getKey())) continue;
            keepVersion(each.getKey(), each.getValue(), versions.get(each.getKey()));
            keepReferences(session, each.getKey(), each.getValue(), earlier.get(each.getKey()));
        }
    }

    /** Removes references to deleted rows, because a refresh fails if it cascades to one. Returns the properties. */
    private static Object[] unlink(Object entity, Object entry, Set<Object> deleted) {
        Object persister = call(entry, "getPersister");
        Object[] values = (Object[]) call(persister, "getPropertyValues", entity);
        for (int i = 0; i < values.length; i++) {
            if (deleted.contains(values[i])) {
                values[i] = null;
                call(persister, "setPropertyValues", entity, values);
            } else if (!deleted.isEmpty() && isCollection(values[i]) && (boolean) call(values[i], "wasInitialized")) {
                Object elements = values[i] instanceof Map<?, ?> map ? map.values() : values[i];
                ((Collection<?>) elements).removeIf(deleted::contains);
            }
        }
        return values;
    }

    private static boolean isCollection(Object value) {
        return value != null && value.getClass().getName().startsWith("org.hibernate.collection.");
    }

    /**
     * A refresh replaces an entity's collections and mutable values, and Hibernate would ignore changes through the
     * caller's references. The originals are therefore put back, unless a value is outdated.
     */
    private static void keepReferences(Object session, Object entity, Object entry, Object[] earlier) {
        Object persister = call(entry, "getPersister");
        Object[] values = (Object[]) call(persister, "getPropertyValues", entity);
        Object[] loaded = (Object[]) call(entry, "getLoadedState");
        Object[] types = (Object[]) call(persister, "getPropertyTypes");
        for (int i = 0; i < values.length; i++) {
            if (values[i] == earlier[i] || values[i] == null || !values[i].getClass().isInstance(earlier[i])) continue;
            if (isCollection(values[i])) {
                replace(call(session, "getPersistenceContext"), values[i], earlier[i]);
                if (loaded != null) loaded[i] = earlier[i];
            } else if (!(boolean) call(types[i], "isMutable")
                    || !(boolean) call(types[i], "isEqual", values[i], earlier[i])) {
                continue;
            }
            values[i] = earlier[i];
            call(persister, "setPropertyValues", entity, values);
        }
    }

    /** Gives the target the state of the source, which is a collection, and its place in the persistence context. */
    private static void replace(Object context, Object source, Object target) {
        Object entry = call(context, "removeCollectionEntry", source);
        Object persister = call(entry, "getLoadedPersister");
        call(call(context, "getBatchFetchQueue"), "removeBatchLoadableCollection", entry);
        try {
            for (Constructor<?> key : Class.forName(KEY, true, context.getClass().getClassLoader()).getConstructors()) {
                if (key.getParameterCount() != 2) continue;
                call(context, "removeCollectionByKey", key.newInstance(persister, call(source, "getKey")));
            }
            for (Class<?> type = source.getClass(); type != null; type = type.getSuperclass()) {
                for (Field field : type.getDeclaredFields()) {
                    if (Modifier.isStatic(field.getModifiers())) continue;
                    field.trySetAccessible();
                    field.set(target, field.get(source));
                }
            }
        } catch (ReflectiveOperationException failure) {
            throw new FenceException("could not refresh a collection in join: " + failure + ". " + REMEDY, failure);
        }
        String state = (boolean) call(target, "wasInitialized") ? "Initialized" : "Uninitialized";
        call(context, "add" + state + "DetachedCollection", persister, target);
    }

    /** The application may rely on the version to reject a change that it has computed from the earlier state. */
    private static void keepVersion(Object entity, Object entry, Object version) {
        if (version == null || version.equals(call(entry, "getVersion"))) return;
        if (call(entry, "getLoadedState") == null) return; // The entity is read-only.
        Object lockMode = call(entry, "getLockMode");
        call(entry, "forceLocked", entity, version);
        call(entry, "setLockMode", lockMode);
    }

    /** Returns each entity with its {@code EntityEntry}. */
    private static Map.Entry<?, ?>[] entitiesOf(Object session) {
        return ((Map.Entry<?, ?>[]) call(call(session, "getPersistenceContext"), "reentrantSafeEntityEntries")).clone();
    }

    /** A pending change must not overwrite what others have stored meanwhile. With a version, Hibernate checks. */
    private static void preventLostUpdate(Object session, Object entity, Object entry) {
        Object loaded = call(entry, "getLoadedState");
        if (loaded == null || !(boolean) call(entry, "isExistsInDatabase") || call(entry, "getVersion") != null) return;
        Object persister = call(entry, "getPersister");
        Object[] current = (Object[]) call(persister, "getPropertyValues", entity);
        int[] own = (int[]) call(persister, "findDirty", current, loaded, entity, session);
        if (own == null) return;
        Object[] row = (Object[]) readRow(session, entry);
        if (row == null) throw conflict(entry);
        int[] others = (int[]) call(persister, "findModified", row, loaded, entity, session);
        if (others == null) return;
        if (IntStream.of(own).anyMatch(i -> IntStream.of(others).anyMatch(j -> i == j))) throw conflict(entry);
        if ((boolean) call(call(persister, "getEntityMetamodel"), "isDynamicUpdate")) return;
        // Hibernate writes every column. Only for a basic type does the row have the value of the property.
        Object[] types = (Object[]) call(persister, "getPropertyTypes");
        for (int i : others) {
            if ((boolean) call(types[i], "isAssociationType") || (boolean) call(types[i], "isComponentType")) {
                throw conflict(entry);
            }
            current[i] = row[i];
        }
        call(persister, "setPropertyValues", entity, current);
    }

    private static FenceException conflict(Object entry) {
        return new FenceException("an entity " + call(entry, "getEntityName") + " was modified before join, and its "
                + "row has changed since it was loaded. " + REMEDY);
    }

    /** Returns null if the row has been deleted. */
    private static Object readRow(Object session, Object entry) {
        return call(call(entry, "getPersister"), "getDatabaseSnapshot", call(entry, "getId"), session);
    }

    /** Finds the method by its arguments, because the declared types differ between versions of Hibernate. */
    private static Object call(Object target, String name, Object... arguments) {
        try {
            for (Method method : target.getClass().getMethods()) {
                if (method.getName().equals(name) && accepts(method, arguments)) {
                    method.trySetAccessible(); // The method is public, but its class may not be.
                    return method.invoke(target, arguments);
                }
            }
            throw new NoSuchMethodException(target.getClass().getName() + "." + name);
        } catch (ReflectiveOperationException failure) {
            Throwable cause = failure instanceof InvocationTargetException ? failure.getCause() : failure;
            // The application may handle this error of its own changes, such as a conflict of versions.
            if (name.equals("flush") && cause instanceof RuntimeException error) throw error;
            throw new FenceException("could not refresh the entities in join: " + cause + ". " + REMEDY, cause);
        }
    }

    private static boolean accepts(Method method, Object[] arguments) {
        Class<?>[] types = method.getParameterTypes();
        return types.length == arguments.length
                && IntStream.range(0, types.length).allMatch(i -> types[i].isInstance(arguments[i]));
    }
}
