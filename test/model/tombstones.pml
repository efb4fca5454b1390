/*
 * The member's side of rule N7 (docs/internals/named-locks.md): a member accepts each grant once, although it evicts
 * the token of a released lock (src/features/locks/protocol/member/tombstones.ts). named-locks.pml assumes this result.
 *
 * There is one lock, one member process, and LEADERS successive leaderships. The network holds up to UPDATES updates
 * and REPORTS reports, which can be delayed, reordered or lost. Updates can also be duplicated.
 *
 * Where the implementation relies on time, the model allows the worst case:
 * - An update never expires, and a token may be evicted as soon as its release is acknowledged. The result therefore
 *   holds for every TTL and every retention time.
 * - An update echoes the current reading of the member's clock, which is the latest that a leader can have received.
 * - The leader may expire a hold or grant a free lock at any time, and the member may open a new session at any time.
 * - A new session accepts updates from every earlier leadership, as if one node had led them all in the same term.
 *
 * The model assumes that no two reports have the same timestamp, and that tokens rise across leaderships (N9).
 *
 * Checked: every grant that the member accepts has a higher token than all grants that it has accepted before.
 *
 * MUTANT_* breaks the rule and must be refuted. REACH_* denies something that must be possible.
 */
#ifndef LEADERS
#define LEADERS 2
#endif
#ifndef TOKENS
#define TOKENS 2
#endif
#ifndef TICKS
#define TICKS 3 /* the last reading of the member's clock */
#endif
#ifndef UPDATES
#define UPDATES 2
#endif
#ifndef REPORTS
#define REPORTS 1
#endif
/* Leaderships, tokens and timestamps start at 1. */
#define NONE 0

typedef Update {
  byte leadership; /* NONE: the slot is empty */
  byte origin;
  /* Replaces the echoed report timestamp, which matters only while that report is in flight. */
  bool acknowledgesReport;
  byte token; /* NONE: the update has no row that names the member as the holder */
  /* Replaces the sequence number: the session has received this row or a later one. */
  bool isStale
}

typedef Report {
  byte sentAt; /* NONE: the slot is empty */
  byte token; /* NONE: the report has no row for the lock */
  bool isHeld
}

/* Updates are stored in the order in which they were sent. */
Update updates[UPDATES];
Report reports[REPORTS];

/* The current leader. */
byte leadership = 1;
byte lastIssuedToken = NONE;
byte tableToken = NONE;
bool isMemberHolder = false;
byte lastReportAt = NONE;

/* The member. */
byte clock = 1;
byte token = NONE;
bool isHeld = false;
byte acknowledgedAt = NONE;
byte watermark = NONE;

/* The member's session. */
byte sessionLeadership = NONE; /* NONE until the first update arrives */
bool isQueued = false;
byte inFlightAt = NONE; /* the timestamp of the unacknowledged report, if that report contains the lock */

/* The history for the assertion. */
byte highestAccepted = NONE;

/* The loop index. It is reset after each loop, so that it does not multiply the states. */
byte i;

inline grant() {
  lastIssuedToken++;
  tableToken = lastIssuedToken;
  isMemberHolder = true;
  printf("leader %d grants token %d\n", leadership, tableToken)
}

/* The update in the given slot is lost, which makes room for the new one. */
inline sendUpdate(slot, rowToken) {
  for (i : slot .. UPDATES - 2) {
    updates[i].leadership = updates[i + 1].leadership;
    updates[i].origin = updates[i + 1].origin;
    updates[i].acknowledgesReport = updates[i + 1].acknowledgesReport;
    updates[i].token = updates[i + 1].token;
    updates[i].isStale = updates[i + 1].isStale
  }
  i = 0;
  updates[UPDATES - 1].leadership = leadership;
  updates[UPDATES - 1].origin = clock;
  updates[UPDATES - 1].acknowledgesReport = inFlightAt != NONE && lastReportAt >= inFlightAt;
  updates[UPDATES - 1].token = rowToken;
  updates[UPDATES - 1].isStale = false;
  printf("leader %d sends an update: token %d, origin %d, ack %d\n", leadership, rowToken, clock, lastReportAt)
}

#ifdef MUTANT_OVERTAKEN_REPORT
#define IS_CURRENT(report) (report.sentAt != NONE)
#else
#define IS_CURRENT(report) (report.sentAt > lastReportAt)
#endif

inline discard(report) {
  report.sentAt = NONE;
  report.token = NONE;
  report.isHeld = false
}

inline receiveReport(report) {
  printf("leader %d receives report %d\n", leadership, report.sentAt);
  lastReportAt = report.sentAt;
  if
  :: isMemberHolder && !report.isHeld && report.token >= tableToken -> isMemberHolder = false
  :: !isMemberHolder && report.isHeld && report.token > tableToken ->
    isMemberHolder = true;
    tableToken = report.token
  :: else
  fi;
  discard(report)
}

/* A leader ignores the reports that were sent before its leadership began. */
inline changeLeader(inheritsTable) {
  leadership++;
  lastReportAt = NONE;
  tableToken = (inheritsTable -> tableToken : NONE);
  isMemberHolder = inheritsTable && isMemberHolder;
  for (i : 0 .. REPORTS - 1) {
    discard(reports[i])
  }
  i = 0;
  printf("leader %d takes over; inherits the table: %d\n", leadership, inheritsTable)
}

inline clearInFlight() {
  inFlightAt = NONE;
  for (i : 0 .. UPDATES - 1) {
    updates[i].acknowledgesReport = false
  }
  i = 0
}

/* A report replaces the one in flight. If it has no room for the lock, the lock is queued again. */
inline sendReport(report, hasRow) {
  clock++;
  report.sentAt = clock;
  report.token = (hasRow -> token : NONE);
  report.isHeld = hasRow && isHeld;
  isQueued = !hasRow && (isQueued || inFlightAt != NONE);
  clearInFlight();
  inFlightAt = (hasRow -> clock : NONE);
  printf("the member sends report %d: token %d, held %d\n", clock, report.token, report.isHeld)
}

inline openSession() {
#ifdef MUTANT_SESSION_DROPS_RELEASE
  isQueued = isQueued || isHeld;
#else
  isQueued = isQueued || isHeld || inFlightAt != NONE;
#endif
#ifdef MUTANT_WATERMARK_PER_SESSION
  watermark = NONE;
#endif
  clearInFlight();
  sessionLeadership = NONE;
  for (i : 0 .. UPDATES - 1) {
    updates[i].isStale = false
  }
  i = 0;
  printf("the member opens a new session\n")
}

#if defined(MUTANT_NO_WATERMARK)
#define PREDATES_EVICTION(origin) false
#elif defined(MUTANT_EXCLUSIVE_WATERMARK)
#define PREDATES_EVICTION(origin) (origin < watermark)
#else
#define PREDATES_EVICTION(origin) (origin <= watermark)
#endif

#define IS_ADMITTED(update) \
  (update.leadership != NONE && update.leadership >= sessionLeadership && !update.isStale && \
   !PREDATES_EVICTION(update.origin))

inline applyGrant(granted) {
  if
  :: isHeld
  :: !isHeld && granted <= token -> isQueued = true
  :: else ->
    printf("the member accepts token %d\n", granted);
    assert(granted > highestAccepted);
#ifdef REACH_GRANT_AFTER_EVICTION
    assert(watermark == NONE);
#endif
    highestAccepted = granted;
    token = granted;
    isHeld = true;
    isQueued = true
  fi
}

inline receiveUpdate(slot) {
  printf("the member receives an update: token %d, origin %d\n", updates[slot].token, updates[slot].origin);
  if
  :: sessionLeadership != NONE && updates[slot].leadership > sessionLeadership -> openSession()
  :: else
  fi;
  sessionLeadership = updates[slot].leadership;
  if
  :: updates[slot].acknowledgesReport ->
    printf("report %d is acknowledged at %d\n", inFlightAt, clock);
    clearInFlight();
#ifdef MUTANT_FIRST_ACKNOWLEDGEMENT
    acknowledgedAt = (acknowledgedAt == NONE -> clock : acknowledgedAt)
#else
    acknowledgedAt = clock
#endif
  :: else
  fi;
  if
  :: updates[slot].token != NONE ->
    for (i : 0 .. slot) {
      updates[i].isStale = updates[i].token != NONE
    }
    i = 0;
    applyGrant(updates[slot].token)
  :: else
  fi
}

#ifdef MUTANT_EVICTS_UNACKNOWLEDGED
/* Even the highest possible watermark does not make up for the missing acknowledgement. */
#define MAY_EVICT true
#define EVICTION_WATERMARK clock
#else
#define MAY_EVICT (acknowledgedAt != NONE && !isQueued && inFlightAt == NONE)
#define EVICTION_WATERMARK acknowledgedAt
#endif

inline evict() {
  watermark = (EVICTION_WATERMARK > watermark -> EVICTION_WATERMARK : watermark);
  printf("the member evicts token %d; the watermark is %d\n", token, watermark);
  token = NONE;
  acknowledgedAt = NONE
}

/* Each slot of the network has a process for the steps that use it. */
active [UPDATES] proctype updateSlot() {
end:
  do
  :: d_step { isMemberHolder -> sendUpdate(_pid, tableToken) }
  :: d_step { sendUpdate(_pid, NONE) }
  :: d_step { IS_ADMITTED(updates[_pid]) -> receiveUpdate(_pid) }
  od
}

#define REPORT reports[_pid - UPDATES]

active [REPORTS] proctype reportSlot() {
end:
  do
  :: d_step { clock < TICKS -> sendReport(REPORT, true) }
  :: d_step { clock < TICKS -> sendReport(REPORT, false) }
  :: d_step { IS_CURRENT(REPORT) -> receiveReport(REPORT) }
  od
}

active proctype leader() {
end:
  do
  :: d_step { !isMemberHolder && lastIssuedToken < TOKENS -> grant() }
  :: d_step { isMemberHolder -> isMemberHolder = false; printf("leader %d expires the hold\n", leadership) }
  :: d_step { leadership < LEADERS -> changeLeader(true) }
  :: d_step { leadership < LEADERS -> changeLeader(false) }
  od
}

active proctype member() {
end:
  do
  :: d_step { clock < TICKS -> clock++ }
  :: d_step { isHeld -> isHeld = false; isQueued = true; printf("the member releases token %d\n", token) }
  :: d_step { token != NONE && !isHeld && MAY_EVICT -> evict() }
  :: d_step { openSession() }
  od
}
