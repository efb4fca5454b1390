package tenure;

import static tenure.EntityValues.isEmbedded;
import static tenure.EntityValues.isUnfetched;
import static tenure.EntityValues.unproxy;
import static tenure.Reflection.array;
import static tenure.Reflection.call;
import static tenure.Reflection.is;

import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * Compares and copies values that may be, or may embed, the inverse side of a one-to-one association. Such a property
 * has no column, so its loaded value stays outdated after Hibernate has saved the other side.
 */
final class InverseValues {
    private final EntityValues values;

    InverseValues(EntityValues values) {
        this.values = values;
    }

    static boolean isInverse(Object type) {
        return is(type, "isEntityType") && is(type, "isOneToOne");
    }

    static boolean embedsInverse(Object type) {
        return isEmbedded(type) && is(type, "isMutable")
                && Arrays.stream(array(type, "getSubtypes")).anyMatch(each -> isInverse(each) || embedsInverse(each));
    }

    /** An association without a column matters only if it adds an entity or leaves an orphan. */
    boolean mayCascade(Object cascade, Object loaded, Object current) {
        if (unproxy(current) == unproxy(loaded)) return false;
        if (current != null && !is(values.session, "contains", current)) return true;
        return loaded != null && is(cascade, "hasOrphanDelete")
                && (isUnfetched(loaded) || is(values.session, "contains", loaded));
    }

    /** Whether Hibernate has yet to save the difference between two values of any type. Collections are ignored. */
    boolean isPending(Object type, Object cascade, Object loaded, Object current) {
        if (isInverse(type)) return mayCascade(cascade, loaded, current);
        if (isUnfetched(loaded)) return true;
        if (!embedsInverse(type)) return !values.isSame(type, loaded, current);
        Object[] types = array(type, "getSubtypes");
        Object[] before = partsOf(type, loaded);
        Object[] after = partsOf(type, current);
        return IntStream.range(0, types.length)
                .anyMatch(i -> isPending(types[i], call(type, "getCascadeStyle", i), before[i], after[i]));
    }

    /** Returns the value with the inverse references of the source, which may be null. Neither is modified. */
    Object replace(Object type, Object value, Object source) {
        if (isInverse(type)) return source;
        if (!embedsInverse(type) || isUnfetched(value) || isUnfetched(source)) return value;
        if (value == null) return values.copy(type, source);
        Object copy = values.copy(type, value);
        Object[] types = array(type, "getSubtypes");
        Object[] parts = partsOf(type, copy);
        Object[] sources = partsOf(type, source);
        Arrays.setAll(parts, i -> replace(types[i], parts[i], sources[i]));
        values.setParts(type, copy, parts);
        return copy;
    }

    private Object[] partsOf(Object type, Object composite) {
        return composite == null ? new Object[array(type, "getSubtypes").length] : values.parts(type, composite);
    }
}
