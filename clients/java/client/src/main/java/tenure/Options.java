package tenure;

import java.time.Duration;
import tenure.internal.Transport;

/**
 * The settings that all calls share, as they were when the call began.
 *
 * @param name the name of the lock or set, or null for the default lock
 * @param stopTime the stop time, or null for a quarter of the lease
 * @param maxHold the maximum hold time, or null
 * @param onOverrun the application's overrun handler, or null
 */
record Options(Address address, Transport transport, String name, Duration stopTime, Duration maxHold,
        Runnable onOverrun, boolean interruptsOnLoss) {
    /** Validates the settings, and selects the test fake if one is installed and the address is the default. */
    static Options of(String name, Settings settings) {
        Address address = Address.of(settings.url);
        if (name != null) Names.validate(name);
        Duration maxHold = settings.maxHold;
        if (maxHold != null && (maxHold.isNegative() || maxHold.isZero())) {
            throw new IllegalArgumentException("tenure: maxHold must be positive, but is " + maxHold);
        }
        Transport fake = settings.isDefaultUrl ? Transport.OVERRIDE.get() : null;
        return new Options(address, fake != null ? fake : Session.of(address), name, settings.stopTime, maxHold,
                settings.onOverrun, settings.interruptsOnLoss);
    }

    /** Returns the application's overrun handler, or one that logs a warning. */
    Runnable onOverrunOrWarn() {
        if (onOverrun != null) return onOverrun;
        return () -> Log.warn("work was still running at the last deadline of " + Names.describe(name)
                + ", which another process may now hold");
    }
}
