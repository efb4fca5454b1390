/**
 * Every bound of the program, with its name and its reason.
 *
 * A queue, list, frame, body, connection count, retry delay or log line that could grow has its bound here.
 */

/** The longest frame between peers. The largest legal one is an append of MAX_APPEND_ENTRIES small entries. */
export const MAX_FRAME_BYTES = 1_048_576;
/** With more frames in one chunk, other connections come first: it is a flood. A member sends a few in each round. */
export const MAX_FRAMES_AT_ONCE = 256;
/** Entries in one append: a follower far behind is caught up in steps, so that no frame comes near its limit. */
export const MAX_APPEND_ENTRIES = 128;
/**
 * The text of the entries in one append: below MAX_FRAME_BYTES by far, because a configuration of MAX_MEMBERS long
 * names takes 40 KiB and an append could have a hundred of them.
 */
export const MAX_APPEND_CHARACTERS = 262_144;
/**
 * Committed entries in the log before a snapshot stands for them: the log on disk and what a restart reads stay small,
 * and a snapshot (two syncs) is written once in so many changes of holder.
 */
export const COMPACT_AFTER_ENTRIES = 256;
/** Bytes that may wait for one slow peer before further messages to it are dropped; the protocol sends again. */
export const MAX_PEER_QUEUE_BYTES = 4 * MAX_FRAME_BYTES;
/** The longest frame before the handshake is done: a hello has four short names, and strangers get no more memory. */
export const MAX_HANDSHAKE_FRAME_BYTES = 4_096;
/** Handshaken connections on the peer port: room for each of 50 replicas twice over, and for a flood to be refused. */
export const MAX_PEER_CONNECTIONS = 128;
/**
 * Connections on the peer port that have not finished the handshake, on top of those that have: room for a whole group
 * that starts at once. A stranger that says nothing takes one of these, never one of a peer's.
 */
export const MAX_PEER_PENDING = 64;
/** Connections that the kernel holds until they are accepted: a burst of strangers must not make it drop a peer's. */
export const PEER_BACKLOG = 2_048;
/**
 * Bytes read from the other end before TLS is done: a hello of 1.6 KB, a chain of certificates, its signature. Each
 * 1.4 KB of an invented chain cost 8 ms of CPU.
 */
export const MAX_TLS_HANDSHAKE_BYTES = 8_192;
/** The certificates of tls.crt together: what the above leaves for them. */
export const MAX_CERTIFICATE_CHAIN_BYTES = 5_632;
/** The part of the time that TLS handshakes of strangers may take: heartbeats and answers need the rest. */
export const PEER_HANDSHAKE_SHARE = 0.2;
/** Handshakes may take this long before that part counts: a group of 50 that starts at once does not wait. */
export const PEER_HANDSHAKE_BURST_MS = 100;
/** The most that one step of a handshake counts: a pause of the process must not keep peers apart for long after it. */
export const PEER_HANDSHAKE_STEP_MS = 250;
/** Addresses whose wasted handshakes are remembered: many times the pods that a stranger runs. */
export const MAX_RATIONED_ADDRESSES = 1_024;
/** How long a new connection may take to finish TLS and the handshake, either side. */
export const PEER_HANDSHAKE_TIMEOUT_MS = 2_000;
/**
 * How long a dialled address may take to accept: with the longest backoff below 2 s, so that a dead one is soon left.
 */
export const PEER_CONNECT_TIMEOUT_MS = 700;
/**
 * Questions who listens at an address: how many at once, and how long each may take. A pod that starts calls every
 * address that the service lists before it founds a group.
 */
export const MAX_CONCURRENT_PROBES = 64;
export const PROBE_TIMEOUT_MS = 1_000;
/** Peers whose last address is remembered: above any real group. Others have the one in the configuration. */
export const MAX_KNOWN_PEERS = 256;
/** How long an orderly close may take to flush what was sent before the connection is cut. */
export const PEER_CLOSE_TIMEOUT_MS = 500;
/**
 * The first and the longest wait before a peer is dialled again. 1 s keeps "found again within 2 s of a right record".
 */
export const PEER_BACKOFF_MIN_MS = 20;
export const PEER_BACKOFF_MAX_MS = 1_000;
/**
 * A connection is pinged this often, and closed when it was silent for PEER_SILENCE_MS: no FIN comes from a dead host.
 */
export const PEER_PING_INTERVAL_MS = 1_500;
export const PEER_SILENCE_MS = 2_500;
/**
 * How often the certificate files are compared with those in use; kubelet updates a mounted secret about once a
 * minute.
 */
export const TLS_RELOAD_INTERVAL_MS = 5_000;

/**
 * How long one DNS query may take, and how often it is tried: two tries stay below the 2 s within which peers are
 * found again.
 */
export const DNS_TIMEOUT_MS = 700;
export const DNS_TRIES = 2;
/** Addresses taken from DNS: above any real group; the rest of a poisoned answer is dropped. */
export const MAX_DNS_RECORDS = 256;
/** Names asked for at once: one answer of 4,000 addresses takes some ms of the event loop. */
export const MAX_DNS_QUERIES = 2;

/** The longest body of a request to the lock API: its largest legal body is one pod name. */
export const MAX_BODY_BYTES = 4_096;
/** Long polls and watchers of the default lock at once. */
export const MAX_WAITERS = 1_024;
/**
 * Pending requests for named locks and shares at once. They have their own limit so that they cannot crowd out
 * `/leader`, and both limits together leave a quarter of MAX_HTTP_CONNECTIONS for requests that do not wait.
 */
export const MAX_LOCK_WAITERS = 2_048;
/**
 * Client names that one connection keeps connected. A pooled connection may carry a new name with every request, so the
 * least recently used name counts as disconnected.
 */
export const MAX_CLIENTS_PER_CONNECTION = 64;
/** Requests of one connection that wait for the answer before theirs: no client of these APIs sends more than a few. */
export const MAX_PIPELINED_REQUESTS = 64;
/** The longest `wait` of a long poll, and the one taken when none is given. */
export const MAX_WAIT_MS = 300_000;
export const DEFAULT_WAIT_MS = 30_000;
/** A watcher that has not read this much is cut off. */
export const MAX_WATCH_QUEUE_BYTES = 65_536;
/** A comment line is sent to watchers this often, so that both ends notice a dead connection. */
export const WATCH_COMMENT_INTERVAL_MS = 15_000;
/** Connections to the lock API; those above are closed at once. An idle one costs 13 KiB. */
export const MAX_HTTP_CONNECTIONS = 4_096;
/** Connections to the operations port, which the whole cluster can reach: scrapers and probes, many times over. */
export const MAX_OPS_CONNECTIONS = 512;
/** What is read of a request to that port at once: a dozen of the shortest requests, half a ms. */
export const HTTP_PIECE_BYTES = 256;
/** How long a client of that port may take to send its request and to read the answer. */
export const OPS_EXCHANGE_TIMEOUT_MS = 10_000;
/** For so long, `/readyz?wait` waits for a pod that starts: an answer of "not yet" is a warning event of the pod. */
export const READY_WAIT_MS = 8_000;
/** Metrics are written at most this often, a few ms each: scrapes that come in between share one text. */
export const SCRAPE_INTERVAL_MS = 100;
/** How long an idle kept-alive HTTP connection stays: longer than the usual scrape and poll intervals. */
export const HTTP_KEEP_ALIVE_TIMEOUT_MS = 65_000;
/** How long a client may take to send a whole request, body included. It does not touch the wait for an answer. */
export const HTTP_REQUEST_TIMEOUT_MS = 10_000;
/** How often connections are checked against the timeouts above: what a slow client can add to them. */
export const HTTP_TIMEOUT_CHECK_MS = 5_000;
/** The longest headers of a request: no client of these APIs sends a tenth of it. */
export const MAX_HTTP_HEADER_BYTES = 8_192;
/** How long a closing HTTP port waits for answers that are on their way; the connections are cut after it. */
export const HTTP_CLOSE_GRACE_MS = 1_000;

/** How long a command waits for an answer that waits for nothing: far above any pause of a healthy sidecar. */
export const COMMAND_TIMEOUT_MS = 5_000;
/** The longest answer that a command reads: `/cluster` of MAX_MEMBERS with the longest names is a tenth of it. */
export const MAX_COMMAND_ANSWER_BYTES = 1_048_576;
/** How long a command looks out for the next holder after a release, on top of three lease durations. */
export const SUCCESSOR_WATCH_MS = 5_000;

/** Past tenures kept for `/history`. */
export const MAX_HISTORY = 128;
/** The longest group or pod name: that of a DNS label or subdomain in Kubernetes. */
export const MAX_NAME_LENGTH = 253;
/** The name that a process of a pod gives itself: its program, its pid and 128 random bits fit twice. */
export const MAX_CLIENT_LENGTH = 64;
/** Voters of a group: five survive two failures, and more only make each commit slower. The rest are learners. */
export const MAX_VOTERS = 5;
/**
 * A silent member is removed after this, and an even number of voters is made odd. A pod that is replaced in a rolling
 * update is back sooner, and the group need not change twice for it.
 */
export const MEMBER_EVICTION_TIMEOUT_MS = 60_000;
/**
 * How far above the end of its log a group reserves fencing tokens in the Lease. The reservation has to last through an
 * API server outage: half of it, which is always left, lets one lock be acquired 7,000 times a second for the default
 * five minutes. A successor group starts above it, which puts tokens at most one second ahead of the wall clock.
 */
export const TOKEN_HEADROOM = 2 ** 22;
/** The token range of a group whose Lease names no ceiling, because a version before 0.6.0 wrote it. */
export const LEGACY_TOKEN_RANGE = 2 ** 36;
/** The largest token base: it leaves its group the legacy range below 2^53. */
export const MAX_TOKEN_BASE = 2 ** 53 - LEGACY_TOKEN_RANGE;
/** Voters and learners of one configuration together: as many as can be connected. */
export const MAX_MEMBERS = 128;
/**
 * Removed incarnations that are remembered, so that one which comes back learns that it is out. A forgotten one is not
 * let in either: it stays alone until its directory is emptied.
 */
export const MAX_REMOVED = 256;
/** The longest version text of a peer, and the longest reason it may give for a refusal; both end up in logs. */
export const MAX_VERSION_LENGTH = 64;
export const MAX_REFUSAL_LENGTH = 512;
/** Inputs waiting for the core. Peers are the only unbounded source; above this their messages are dropped. */
export const MAX_INPUT_QUEUE = 4_096;
/** Heartbeat rounds whose acknowledgement may still count; older ones cannot move a lease any more. */
export const MAX_OPEN_ROUNDS = 1_024;
/** A fault that repeats is logged once at `warn`, then at `debug` until this long has passed. */
export const REPEATED_FAULT_QUIET_MS = 60_000;
/** Faults told apart by the rule above: code and place. Beyond it the oldest is forgotten, and warns again. */
export const MAX_REPEATED_FAULTS = 256;
/** Log lines that wait for a slow reader of stdout; beyond it lines are dropped, because an observer never blocks. */
export const MAX_LOG_BUFFER_BYTES = 1_048_576;
/** The longest text of a log line that comes from outside (a message, an address); what is longer is cut. */
export const MAX_LOG_TEXT_LENGTH = 1_024;
/** Peers told apart in metrics between two scrapes: twice the largest group, for names that come and go. */
export const MAX_METRIC_PEERS = 100;
/**
 * The longest that a member of a group sleeps. A stall of the process makes its timer late, and a metric shows that.
 * Each waking costs 0.2 ms of CPU; a shorter stall costs no lease.
 */
export const MAX_SLEEP_MS = 500;
/**
 * A delay of the event loop is shown for this long. A scrape that timed out because of that very delay, or another
 * scraper's, must not take it along unseen.
 */
export const LATENESS_WINDOW_MS = 120_000;

/** The shortest lease duration: below it, timers and syncs of a busy machine cannot keep a lease. */
export const MIN_LEASE_DURATION_MS = 300;
/** The longest lease duration: a crash would stop the application for as long. */
export const MAX_LEASE_DURATION_MS = 3_600_000;
/** The shortest group lease: a Lease object counts whole seconds, and a write at the API server may take one. */
export const MIN_GROUP_LEASE_DURATION_MS = 2_000;
/** The longest group lease: nobody holds the lock for as long when all pods are lost at once. */
export const MAX_GROUP_LEASE_DURATION_MS = 3_600_000;
/** The shortest heartbeat interval: below it, timers and syncs decide when heartbeats go out, not the setting. */
export const MIN_HEARTBEAT_INTERVAL_MS = 10;
/** The longest drain: an hour is far above the grace period of any pod (30 s unless it says otherwise). */
export const MAX_DRAIN_TIMEOUT_MS = 3_600_000;
/** The longest time that an application may be silent: ten of the longest leases, the default for these. */
export const MAX_APPLICATION_TIMEOUT_MS = 10 * MAX_LEASE_DURATION_MS;
/** The largest priority. Candidates share one election window, so finer steps could not be told apart in time. */
export const MAX_PRIORITY = 100;

/** The longest name of a lock, in UTF-8: it is in each row. Schedulers name a lock after a function or a path. */
export const MAX_LOCK_NAME_BYTES = 128;
/** Locks of a group that somebody has or asks for: a new leader hears all of them, in some tens of ms. */
export const MAX_LOCKS = 4_096;
/**
 * A peer for whom more than this waits is told nothing of named locks: a full queue would drop heartbeats, and all of
 * it is said again.
 */
export const MAX_QUEUE_BEFORE_LOCKS_BYTES = 262_144;
/** Rows of a message about locks: with the longest names half a quarter of a frame, so that heartbeats get through. */
export const MAX_LOCK_ROWS = 256;
/** Processes of members that a leader knows of: all members, and as many that have restarted or left lately. */
export const MAX_LOCK_PEERS = 2 * MAX_MEMBERS;
/** Members waiting for one lock that a leader names to its successor: more cannot get it before they ask again. */
export const MAX_TRANSFERRED_WAITERS = 4;
/**
 * Entries of the log that are held ready as tokens: one is used when a lock moves, and one serves all locks. Half of
 * them last for the time of a commit.
 */
export const LOCK_TOKEN_RESERVE = 128;
/** A process that has not asked for so long waits for a lock no more: longer than any pause between two requests. */
export const WAITER_TIMEOUT_MS = 2_000;
/**
 * Who stands in line for a lock hears of other holders no sooner than this after it has asked. All of a long queue
 * would ask again each time the lock moves on.
 */
export const WAITER_NOTIFY_DELAY_MS = 1_000;
/** Into how many locks a set is shared out at most: a quarter of all, and some KiB in each answer. */
export const MAX_SHARED_LOCKS = 1_024;
/**
 * A set is spread evenly once no process has come for so long, so that pods that start together cost no moves. Where
 * processes come all the time, it does not wait for longer than the second.
 */
export const REBALANCE_DELAY_MS = 3_000;
export const MAX_REBALANCE_DELAY_MS = 10_000;
/** A lock that was given back is kept for nobody for an hour at most: longer than clocks differ. */
export const MAX_LOCK_KEEP_MS = 3_600_000;

/** The longest path of a Unix socket: `sun_path` holds 108 bytes with its closing zero (unix(7)). */
export const MAX_SOCKET_PATH_BYTES = 107;
/** The longest path of a directory: PATH_MAX of Linux with its closing zero. */
export const MAX_PATH_BYTES = 4_095;
/** The longest part of a faulty setting that a message repeats: enough to find it by. */
export const MAX_GIVEN_LENGTH = 120;

/**
 * The log file is rewritten by the append that would make it longer than this, if it is then several times as long
 * as when it was last written whole. Only hard states and entries that were cut off get it there: a log that commits is
 * compacted long before. It is some ten thousand elections that nobody won, and a start reads it in some tens of ms.
 */
export const WAL_REWRITE_BYTES = 1_048_576;
export const WAL_REWRITE_FACTOR = 4;
/**
 * The longest record of the log on disk: the entries of one frame, written as JSON with every character escaped at
 * worst. A longer one that is read is damage.
 */
export const MAX_WAL_RECORD_BYTES = 8 * MAX_FRAME_BYTES;

/** The longest answer of the Kubernetes API server. We ask for single objects only, and they have a few KiB. */
export const MAX_KUBERNETES_ANSWER_BYTES = 1_048_576;
/** An idle connection to the API server is closed after this long: before load balancers on the way forget it. */
export const KUBERNETES_IDLE_MS = 30_000;
/** A group makes at most one Event in each interval of this length: the API server keeps them for an hour. */
export const EVENT_INTERVAL_MS = 10_000;

/** The longest file with a group lease: its longest names take a fifth of it. */
export const MAX_GROUP_FILE_BYTES = 4_096;

/** A request to the API server has failed after this long: a busy one may keep it in its queue for 15 s. */
export const KUBERNETES_TIMEOUT_MS = 20_000;
/** One without an answer is sent again after this long, beside the first: it may be lost. Healthy servers need ms. */
export const KUBERNETES_REPEAT_MS = 3_000;

/**
 * Certificates that the chart's Job makes are good for two years. It renews them twice a year, so that there is time to
 * notice when it fails.
 */
export const CERTIFICATE_LIFE_MS = 730 * 86_400_000;
/** One that ends sooner, as that of an earlier version may, could end before the next renewal, 184 days later. */
export const CERTIFICATE_REST_MS = 200 * 86_400_000;
/** New certificates are good from an hour ago: clocks of other nodes may be behind. */
export const CLOCK_SKEW_MS = 3_600_000;
/** After this long, every pod uses a changed Secret: kubelets need up to two minutes. */
export const SECRET_SPREAD_MS = 180_000;
