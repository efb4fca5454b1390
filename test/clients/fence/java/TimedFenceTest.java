import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;
import tenure.Fence;
import tenure.Hold;

/** Tests the default idle timeout. Unlike the other classes, it can fail if the machine stalls. */
final class TimedFenceTest extends DatabaseTest {
    @Test
    void replacesAShorterIdleTimeoutAndWarnsIfItsOwnIsTheDefault() throws Exception {
        Connection connection = connect();
        Hold hold = acquire(LOCK);
        execute(connection, IS_POSTGRES ? "SET idle_in_transaction_session_timeout = '7s'" : "SET wait_timeout = 7");
        String sending = IS_POSTGRES ? "SHOW tcp_user_timeout" : "SELECT @@net_write_timeout";
        Fence.Body<String, RuntimeException> read =
                () -> query(connection, IDLE_TIMEOUT) + " " + query(connection, sending);
        List<String> messages = new ArrayList<>();
        Logger logger = Logger.getLogger("tenure");
        logger.setFilter(record -> !messages.add(record.getMessage()));
        String chosen = new Fence("billing", Duration.ofSeconds(8)).transaction(connection, hold, read);
        assertEquals(List.of(), messages);
        String byDefault = new Fence("billing").transaction(connection, hold, read);
        logger.setFilter(null);
        assertEquals(IS_POSTGRES ? "8s 0, 10s 0" : "8 60, 10 60", chosen + ", " + byDefault);
        assertTrue(messages.toString().contains("idle timeout of 7 s"), messages.toString());
    }
}
