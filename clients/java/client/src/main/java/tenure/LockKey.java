package tenure;

import tenure.internal.Transport;

/** Identifies a lock among all sidecars that this process uses. The default lock has the name null. */
record LockKey(Transport transport, String name) {}
