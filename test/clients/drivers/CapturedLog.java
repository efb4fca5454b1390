import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/** Collects the client's log messages until it is closed. */
final class CapturedLog extends Handler {
    private final Logger logger = Logger.getLogger("tenure");
    private final List<LogRecord> records = new CopyOnWriteArrayList<>();

    CapturedLog() {
        logger.addHandler(this);
    }

    /** Returns the number of messages of this level that contain the text. */
    long count(Level level, String text) {
        return records.stream().filter(each -> each.getLevel() == level && each.getMessage().contains(text)).count();
    }

    @Override
    public void publish(LogRecord record) {
        records.add(record);
    }

    @Override
    public void flush() {}

    @Override
    public void close() {
        logger.removeHandler(this);
    }
}
