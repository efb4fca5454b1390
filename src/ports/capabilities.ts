/** What a peer supports, as derived from the revision of the peer protocol in its handshake. */

/** The first protocol revision with each capability. */
const FIRST_REVISIONS = {
  twoVoters: 2,
  locks: 2,
  shares: 3,
  tickets: 4,
  jobs: 4,
  operator: 4,
  jobOutcomes: 5,
  /** An older member would pass a stretched TTL on to its clients, which derive their stop time from it (L9). */
  stretch: 5,
  /** Waiters are served in FIFO order, and lease expiries are transferred with the lock table. */
  fairness: 5,
  permits: 5,
  /** The leader renews holds before it knows them by name (N12). */
  largeTables: 5,
  /** The leader forgets a job only if its last run is the one that the request names. */
  namedForget: 6,
  programs: 6,
  verdicts: 6,
  /** The member makes a pledge in response to a snapshot (R2). */
  snapshotPledge: 7,
  /** The leader starts a trial even if no proven revision has pods. */
  everyTrial: 7,
  /** An older successor would not wait for the deadline of its predecessor (L11). */
  earlyHandover: 8,
  /** An older leader would remove a member that is still draining. */
  draining: 8,
  /** An older acceptor would close a connection that is pinged only every STANDBY_PING_TICKS. */
  standby: 8,
  /** The peer supports TENURE_MAX_MEMBERS, and refuses a pod for which it has no place. */
  places: 9,
  jobAttempts: 9,
  locations: 10,
};

export type Capability = keyof typeof FIRST_REVISIONS;

export interface Capabilities {
  has(capability: Capability): boolean;
}

/**
 * The backward-compatible revision of the peer protocol. It increases whenever senders need to know that a field or
 * kind is supported. Revision 0 rejects everything except the original fields of protocol 4. Later revisions ignore
 * unknown fields and kinds.
 */
export const PROTOCOL_REVISION = Math.max(...Object.values(FIRST_REVISIONS));

const ALL = new Set(Object.keys(FIRST_REVISIONS));
const OF_OLDER_REVISIONS = Array.from(
  { length: PROTOCOL_REVISION },
  (_, revision) => new Set(Object.entries(FIRST_REVISIONS).flatMap(([name, first]) => (first <= revision ? name : []))),
);

export function capabilitiesOf(protocolRevision: number): Capabilities {
  return OF_OLDER_REVISIONS[protocolRevision] ?? ALL;
}
