/*
 * A Raft core that runs ahead of its disk (the four rules in src/core/raft/effect.ts), for the model checker Spin. Nodes
 * campaign, append and truncate while their writes are in progress, and may crash at any time.
 *
 * Checked:
 * - A term is won at most once, even by the same node. An index and a term therefore identify an entry.
 * - A committed entry stays on the disks of a quorum, is in the log of every later leader, and is never replaced.
 * - With two voters, a leader that crashes can still win the vote of its follower, which may be leaving (rule 3).
 *
 * Abstractions:
 * - As in src/node/write-queue.ts, one write is in progress and all later ones are merged. A write is atomic.
 * - An append carries any prefix of what its leader has sent, and may arrive at any later time, repeatedly or never.
 *   One without new entries is a heartbeat. Rejected appends and PreVotes change no log, and are omitted.
 * - A reply arrives as soon as it may be sent, and a vote while both nodes are still in its term. A delay could only
 *   postpone or prevent a commit or an election.
 * - A batch has one input. Node 0 is the first to campaign. With STRETCH=n, node n also makes writes without entries.
 * - There are no leases, handovers, snapshots or membership changes, so rule 3 is not checked for configurations.
 *
 * A log is a number whose digits in base 4 are the terms of its entries, the first entry lowest. MUTANT_* breaks one
 * rule and must be refuted. REACH_* denies something that must be possible. See cases.ts.
 */
#ifndef N
#define N 3
#endif
/* At most 3 each. */
#ifndef TERMS
#define TERMS 2
#endif
#ifndef ENTRIES
#define ENTRIES 2
#endif
#define NOBODY N

#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define LENGTH(log) (((log) > 0) + ((log) > 3) + ((log) > 15))
#define PREFIX(log, length) ((log) & ((1 << 2 * (length)) - 1))
#define TERM_AT(log, index) ((((log) << 2) >> 2 * (index)) & 3)
#define LAST_TERM(log) TERM_AT(log, LENGTH(log))
#define EXTENDS(log, prefix) (PREFIX(log, LENGTH(prefix)) == (prefix))
/* The length of the common prefix of two different logs. */
#define COMMON(a, b) ((PREFIX((a) ^ (b), 1) == 0) + (PREFIX((a) ^ (b), 2) == 0))
/* Raft paper, 5.4.1 */
#define COVERS(a, b) (4 * LAST_TERM(a) + LENGTH(a) >= 4 * LAST_TERM(b) + LENGTH(b))
/* Two nodes are a quorum of two and of three. */
#define QUORUM(has) (has(0) + has(1) + (N == 3 && has(N - 1)) >= 2)

/* `untouched` is the index before the first entry of the writes that lead to this state from the previous one. */
typedef NodeState { byte term; byte vote = NOBODY; byte log; byte untouched = ENTRIES }
/* Per node: the durable state, the state after the write in progress, and the state after all queued writes. */
NodeState disk[N], writing[N], memory[N];
/* The write in progress holds only a stretched promise, which blocks no message (rule 1). */
bool writesStretch[N];
bool campaigns[N];

/* `sent` outlives the leader. Per node: the index in its held reply, and the index that the leader counts. */
typedef Leadership { bool won; byte leader = NOBODY; byte sent; byte held[N]; byte match[N] }
Leadership terms[TERMS + 1];
byte committed;
byte k, t;

#define SAME(a, b) (a.term == b.term && a.vote == b.vote && a.log == b.log)
#define IS_WRITING(n) (writesStretch[n] || !SAME(disk[n], writing[n]))
#define CURRENT(n) terms[memory[n].term]
#define LEADS(n) (CURRENT(n).leader == n)

/* Rule 1, `blocksMessages`. The runner processes no input and sends no new message until the disk has caught up. */
#if defined(MUTANT_VOTE_IN_BACKGROUND)
#define BLOCKED(n) (memory[n].term != disk[n].term)
#elif defined(MUTANT_TERM_IN_BACKGROUND)
#define BLOCKED(n) (memory[n].vote != disk[n].vote)
#else
#define BLOCKED(n) (memory[n].term != disk[n].term || memory[n].vote != disk[n].vote)
#endif

/* Rule 2, `upToDurableIndex` */
#if defined(MUTANT_ACKNOWLEDGES_MEMORY)
#define DURABLE_INDEX(n) ENTRIES
#elif defined(MUTANT_IGNORES_QUEUED_WRITES)
#define DURABLE_INDEX(n) writing[n].untouched
#elif defined(MUTANT_IGNORES_TRUNCATION)
#define DURABLE_INDEX(n) LENGTH(disk[n].log)
#else
#define DURABLE_INDEX(n) MIN(writing[n].untouched, memory[n].untouched)
#endif

/* Rule 3, `withoutUnsyncedEntries` */
#if N == 2 && !defined(MUTANT_SENDS_UNSYNCED)
#define SENDABLE(n) disk[n].log
#else
#define SENDABLE(n) memory[n].log
#endif

/* Rule 4, `onPersisted` */
#ifdef MUTANT_LEADER_COUNTS_MEMORY
#define PERSISTED(n) LENGTH(memory[n].log)
#else
#define PERSISTED(n) LENGTH(disk[n].log)
#endif

inline copy(to, from) { to.term = from.term; to.vote = from.vote; to.log = from.log }

inline startWrite(n) {
  copy(writing[n], memory[n]); writesStretch[n] = false;
  writing[n].untouched = memory[n].untouched; memory[n].untouched = ENTRIES
}

inline flush(n) { if :: !IS_WRITING(n) -> startWrite(n) :: else fi }

inline store(n, newLog) {
  memory[n].untouched = MIN(memory[n].untouched, COMMON(memory[n].log, newLog));
  memory[n].log = newLog
}

inline stepDown(n) {
  campaigns[n] = false;
  if
  :: LEADS(n) ->
    CURRENT(n).leader = NOBODY;
    for (k : 0 .. N - 1) { CURRENT(n).held[k] = 0; CURRENT(n).match[k] = 0 }
    k = 0
  :: else
  fi
}

inline enterTerm(n, newTerm) {
  if :: newTerm > memory[n].term -> stepDown(n); memory[n].term = newTerm; memory[n].vote = NOBODY :: else fi
}

inline appendAsLeader(n) {
  store(n, (memory[n].log | (memory[n].term << 2 * LENGTH(memory[n].log))));
  flush(n)
}

#define MATCHES(n) (terms[t].match[n] >= k)
#define LEADER_LOG memory[terms[t].leader].log

/* `advanceCommit` of the leader of term t. */
inline advanceCommit() {
  for (k : 1 .. ENTRIES) {
    if
    :: QUORUM(MATCHES) && TERM_AT(LEADER_LOG, k) == t && !EXTENDS(committed, PREFIX(LEADER_LOG, k)) ->
      printf("the leader of term %d commits index %d\n", t, k);
      assert(EXTENDS(LEADER_LOG, committed));
#ifdef REACH_COMMIT_BEFORE_LEADER_SYNC
      assert(LENGTH(disk[terms[t].leader].log) >= k);
#endif
      committed = PREFIX(LEADER_LOG, k)
    :: else
    fi
  }
  k = 0
}

/* Sends whatever the node's disk allows. As in held-messages.ts, a held reply survives a change of the term. */
inline release(n) {
  for (t : 1 .. TERMS) {
    if
    :: terms[t].leader == n -> terms[t].sent = SENDABLE(n); terms[t].match[n] = PERSISTED(n)
    :: terms[t].held[n] > 0 && disk[n].term >= t ->
#ifdef REACH_PARTIAL_REPLY
      assert(DURABLE_INDEX(n) <= terms[t].match[n] || DURABLE_INDEX(n) >= terms[t].held[n]);
#endif
      terms[t].match[n] = MAX(terms[t].match[n], MIN(terms[t].held[n], DURABLE_INDEX(n)));
      if :: terms[t].held[n] <= terms[t].match[n] -> terms[t].held[n] = 0 :: else fi
    :: else
    fi;
    if :: terms[t].leader != NOBODY -> advanceCommit() :: else fi
  }
  t = 0
}

proctype Node(byte i) {
  do
  :: d_step {
      !BLOCKED(i) && !LEADS(i) && memory[i].term < TERMS && (i == 0 || disk[0].term > 0) ->
      memory[i].term++; memory[i].vote = i; campaigns[i] = true; flush(i);
      printf("node %d campaigns in term %d\n", i, memory[i].term) }
  :: d_step {
      LEADS(i) && LENGTH(memory[i].log) < ENTRIES ->
      printf("node %d appends an entry\n", i); appendAsLeader(i); release(i) }
#ifdef STRETCH
  :: d_step { !IS_WRITING(i) && i == STRETCH -> printf("node %d writes a stretch\n", i); writesStretch[i] = true }
#endif
  :: d_step {
      IS_WRITING(i) ->
      printf("node %d completes a sync\n", i); copy(disk[i], writing[i]); startWrite(i); release(i) }
  /* A write that survives the crash counts as a completed sync. */
  :: d_step {
      printf("node %d crashes and restarts\n", i);
#if N == 2
      assert(!LEADS(i) || memory[1 - i].term > memory[i].term || COVERS(disk[i].log, memory[1 - i].log));
#endif
      stepDown(i); copy(memory[i], disk[i]); memory[i].untouched = ENTRIES; startWrite(i);
      for (t : 1 .. TERMS) { terms[t].held[i] = 0 }
      t = 0 }
  od
}

/* Node i and another node c, which may be a candidate. */
proctype Election(byte i; byte c) {
  do
  :: d_step {
      !BLOCKED(i) && !BLOCKED(c) && memory[c].term > memory[i].term ->
      printf("node %d learns of term %d\n", i, memory[c].term); enterTerm(i, memory[c].term); flush(i) }
  :: d_step {
      !BLOCKED(i) && !BLOCKED(c) && campaigns[c] && COVERS(memory[c].log, memory[i].log) &&
      (memory[c].term > memory[i].term || (memory[c].term == memory[i].term && memory[i].vote == NOBODY)) ->
      printf("node %d votes for node %d\n", i, c); enterTerm(i, memory[c].term); memory[i].vote = c; flush(i) }
  :: d_step {
      !BLOCKED(i) && !BLOCKED(c) && campaigns[c] && memory[i].term == memory[c].term && memory[i].vote == c ->
      printf("node %d wins term %d\n", c, memory[c].term);
      assert(!CURRENT(c).won);
      assert(EXTENDS(memory[c].log, committed));
      campaigns[c] = false; CURRENT(c).won = true; CURRENT(c).leader = c;
      if :: LENGTH(memory[c].log) < ENTRIES -> appendAsLeader(c) :: else fi;
      release(c) }
  od
}

#define RECEIVED PREFIX(terms[term].sent, length)

/* `onAppendRequest` */
proctype Append(byte i; byte term; byte length) {
  do
  :: d_step {
      !BLOCKED(i) && term >= memory[i].term && terms[term].leader != i && length <= LENGTH(terms[term].sent) ->
      printf("node %d accepts the log of term %d up to index %d\n", i, term, length);
      enterTerm(i, term); campaigns[i] = false;
      if
      :: !EXTENDS(memory[i].log, RECEIVED) ->
#ifdef REACH_TRUNCATION_DURING_SYNC
        assert(writing[i].log == disk[i].log || EXTENDS(RECEIVED, writing[i].log));
#endif
        assert(!EXTENDS(memory[i].log, committed) || EXTENDS(RECEIVED, committed));
        store(i, RECEIVED)
      :: else
      fi;
      flush(i);
      /* `supersede` */
      if :: terms[term].leader != NOBODY -> terms[term].held[i] = MAX(terms[term].held[i], length) :: else fi;
      release(i) }
  od
}

#define HAS_COMMITTED(n) EXTENDS(disk[n].log, committed)

init {
  byte n;
  atomic {
    for (n : 0 .. N - 1) {
      run Node(n);
      for (k : 1 .. N - 1) { run Election(n, (n + k) % N) }
      for (t : 1 .. TERMS) { for (k : 1 .. ENTRIES) { run Append(n, t, k) } }
    }
    k = 0; t = 0
  }
  d_step { !QUORUM(HAS_COMMITTED) -> printf("a committed entry is not durable on a quorum\n"); assert(false) }
}
