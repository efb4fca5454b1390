package tenure.spring.election;

import tenure.Hold;

/**
 * Published after each {@link LeadershipGrantedEvent}, when that term ends. A listener must not return until its work
 * has stopped, because the lock is then released.
 *
 * @param hold the term of leadership that is ending
 */
public record LeadershipRevokedEvent(Hold hold) {}
