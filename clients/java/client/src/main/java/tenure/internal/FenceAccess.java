package tenure.internal;

import java.util.concurrent.atomic.AtomicReference;
import javax.sql.DataSource;
import tenure.Fence;
import tenure.FenceException;
import tenure.Hold;

/** Gives {@code SpringFence}, which is in another jar, the parts of the fence that are not public. */
public interface FenceAccess {
    /** Is set before the first {@link Fence} is created. */
    AtomicReference<FenceAccess> INSTANCE = new AtomicReference<>();

    /** Fences a transaction that Spring has just begun. */
    void enter(Fence fence, DataSource dataSource, Hold hold, String resource);

    FenceException refusal(String message);
}
