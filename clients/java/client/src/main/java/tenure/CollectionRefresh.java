package tenure;

import static tenure.Reflection.call;
import static tenure.Reflection.has;
import static tenure.Reflection.is;

import java.lang.reflect.Array;
import java.util.ArrayList;
import java.util.Collection;
import java.util.ConcurrentModificationException;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedList;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/** Compares a loaded Hibernate collection with a copy from the database, and gives it the elements of that copy. */
final class CollectionRefresh {
    /** The key is a map's key, the ID in a bag that has IDs, or null. */
    private record Row(Object key, Object element) {}

    private final EntityValues values;
    private final Object collection;
    private final Object copy;
    private final Object entry;
    private final Object persister;
    private final Object elementType;
    /** Is null unless the collection is a map. */
    private final Object keyType;
    private final List<Row> stored;

    /** Both collections are instances of {@code PersistentCollection}. */
    CollectionRefresh(EntityValues values, Object collection, Object copy) {
        this.values = values;
        this.collection = collection;
        this.copy = copy;
        entry = call(values.context, "getCollectionEntry", collection);
        persister = call(entry, "getLoadedPersister");
        elementType = call(persister, "getElementType");
        keyType = collection instanceof Map ? call(persister, "getIndexType") : null;
        call(copy, "forceInitialization");
        // Unlike its snapshot, a set or map has the order of the query.
        stored = rowsOf(copy instanceof Set || copy instanceof Map ? copy : call(copy, "getSnapshot", persister));
    }

    boolean isOutdated() {
        Object snapshot = call(entry, "getSnapshot");
        List<Row> loaded = rowsOf(snapshot != null ? snapshot : call(collection, "getSnapshot", persister));
        if (loaded.size() != stored.size()) return true;
        boolean isList = !(collection instanceof Set || collection instanceof Map || snapshot instanceof Map);
        if (isList && (is(persister, "hasIndex") || is(persister, "hasOrdering"))) {
            return IntStream.range(0, stored.size()).anyMatch(i -> !isSame(loaded.get(i), stored.get(i)));
        }
        Map<Integer, List<Row>> remaining = index(loaded);
        return stored.stream().anyMatch(row -> take(remaining, row) == null);
    }

    boolean hasPendingChanges() {
        return hasPendingChanges(collection, entry, persister);
    }

    static boolean hasPendingChanges(Object collection, Object entry, Object persister) {
        if (is(collection, "isDirty")) return true;
        // Like Hibernate, compare only if a change can bypass that flag. A set's snapshot has outdated hash codes.
        if (!is(persister, "isMutable")) return false;
        Object elementType = call(persister, "getElementType");
        if (!is(collection, "isDirectlyAccessible") && !is(elementType, "isMutable")) return false;
        Object snapshot = call(entry, "getSnapshot");
        return snapshot != null && is(collection, "wasInitialized") && !is(collection, "equalsSnapshot", persister);
    }

    /** Whether Hibernate saves a change by deleting all rows, including those of other transactions. */
    boolean isSavedWhole() {
        return is(collection, "needsRecreate", persister);
    }

    /**
     * Gives the collection new storage, so that an open iterator continues over the earlier elements.
     *
     * @return whether the application has since modified the earlier storage or an outdated element
     */
    BooleanSupplier replaceElements(Object owner) {
        Object otherSession = call(copy, "getSession");
        List<Object> state = new ArrayList<>();
        Map<Integer, List<Row>> earlier = index(rowsOf(call(collection, "getValue")));
        for (Row row : stored) {
            Row kept = take(earlier, row);
            Object element =
                    kept != null ? kept.element() : values.adopt(elementType, row.element(), otherSession, owner);
            Object key = keyType == null ? row.key() : values.adopt(keyType, row.key(), otherSession, owner);
            state.add(key == null ? element : new Object[] {key, element});
        }
        List<BooleanSupplier> watches = new ArrayList<>();
        earlier.values().forEach(rows -> rows.forEach(row -> watches.add(values.watch(elementType, row.element()))));
        BooleanSupplier storage = watchStorage();
        call(collection, "beginRead");
        try {
            call(collection, "injectLoadedState", call(persister, "getAttributeMapping"), state);
            watches.add(storage);
        } catch (FenceException failure) {
            // With assertions enabled, Hibernate accepts a state only once. Hibernate 5 lacks the method.
            if (!(failure.getCause() instanceof AssertionError) && has(collection, "injectLoadedState")) throw failure;
            if (keyType == null && stored.stream().anyMatch(row -> row.key() != null)) throw failure;
            refill(state);
        }
        call(collection, "endRead");
        call(collection, "clearDirty");
        try {
            call(entry, "postInitialize", collection, values.session);
        } catch (FenceException failure) {
            if (!(failure.getCause() instanceof NoSuchMethodException)) throw failure;
            call(entry, "postInitialize", collection);
        }
        return () -> watches.stream().anyMatch(BooleanSupplier::getAsBoolean);
    }

    @SuppressWarnings("unchecked")
    private void refill(List<Object> state) {
        if (collection instanceof Map<?, ?> map) {
            map.clear();
            for (Object row : state) ((Map<Object, Object>) map).put(((Object[]) row)[0], ((Object[]) row)[1]);
        } else {
            ((Collection<?>) collection).clear();
            ((Collection<Object>) collection).addAll(state);
        }
    }

    /** Views and iterators keep referring to the storage that the collection has when they are created. */
    private BooleanSupplier watchStorage() {
        Object view = collection instanceof Map<?, ?> map ? map.values()
                : collection instanceof List<?> list ? list.subList(0, list.size())
                : collection instanceof Set ? List.of() : call(collection, "getValue");
        List<?> before = elementsOf(view);
        Iterator<?> probe = (Iterator<?>) call(collection, "entries", persister);
        return () -> {
            try {
                if (!elementsOf(view).equals(before)) return true;
                probe.next();
                return false;
            } catch (NoSuchElementException | IndexOutOfBoundsException end) {
                return false;
            } catch (ConcurrentModificationException modified) {
                return true;
            }
        };
    }

    private List<Row> rowsOf(Object contents) {
        if (!(contents instanceof Map<?, ?> map)) {
            return elementsOf(contents).stream().map(element -> new Row(null, element)).toList();
        }
        // The snapshot of a set maps each element to itself.
        return map.entrySet().stream()
                .map(each -> new Row(collection instanceof Set ? null : each.getKey(), each.getValue()))
                .toList();
    }

    private static List<?> elementsOf(Object contents) {
        if (contents instanceof Collection<?> elements) return new ArrayList<>(elements);
        return IntStream.range(0, Array.getLength(contents)).mapToObj(i -> Array.get(contents, i)).toList();
    }

    private Map<Integer, List<Row>> index(List<Row> rows) {
        Map<Integer, List<Row>> index = new HashMap<>();
        for (Row row : rows) index.computeIfAbsent(hash(row), hash -> new LinkedList<>()).add(row);
        return index;
    }

    /** Removes a row that is the same from the index, and returns it or null. */
    private Row take(Map<Integer, List<Row>> index, Row row) {
        for (Iterator<Row> each = index.getOrDefault(hash(row), List.of()).iterator(); each.hasNext(); ) {
            Row candidate = each.next();
            if (!isSame(candidate, row)) continue;
            each.remove();
            return candidate;
        }
        return null;
    }

    private boolean isSame(Row first, Row second) {
        return values.isSame(elementType, first.element(), second.element())
                && (keyType == null || values.isSame(keyType, first.key(), second.key()));
    }

    private int hash(Row row) {
        return keyType == null ? values.hash(elementType, row.element()) : values.hash(keyType, row.key());
    }
}
