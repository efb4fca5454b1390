package tenure.spring.election;

import tenure.Hold;

/**
 * Published when this application becomes the leader. A listener should start its work and return. An exception from a
 * listener ends the term.
 *
 * @param hold the term of leadership that has begun
 */
public record LeadershipGrantedEvent(Hold hold) {}
