/* commit.pml: a model of timestamps and of the commit across shards, for the model checker Spin.
 *
 * The model covers the rules T1 to T4 and X3 to X7 of docs/internals/protocol/, with the parts of T6 to T9 and X1 that
 * they need. check.py lists the instances and the planted faults.
 *
 * Two shards have one row each. The first transaction writes both rows, and the second one writes any of them. One reader
 * takes snapshots. A shard is a single process here, because replication.pml shows that its replicas act as one.
 * A failover therefore keeps exactly the confirmed records.
 *
 * Each d_step is one step of a daemon. Spin tries the steps in every order, and any step may be put off forever.
 * A message stays available once it is sent, so it may arrive late, twice or never.
 *
 * The state of a transaction in one shard:
 *
 *     UNKNOWN --> LOCKED --> PREPARED --> COMMITTED --> (forgotten, X5)
 *        |          |           |
 *        '----------'-----------'-------> ABORTED ----> (forgotten, X5)
 *
 * Sources: Peng and Dabek, "Large-scale Incremental Processing Using Distributed Transactions and Notifications", 2010,
 * and Taft et al., "CockroachDB: The Resilient Geo-Distributed SQL Database", 2020.
 */

/* check.py defines these bounds of an instance:
 *   TXNS          1 or 2.
 *   SNAPSHOTS     The number of snapshots that the reader takes, one after the other.
 *   FAILOVERS     The number of new primaries.
 *   ORPHANS       If it is 1, the shards may resolve a transaction at any time, as if its SQL daemon had failed.
 *   LOANS         If it is 1, backups answer newest reads by themselves (T16).
 *   WRONG_CLOCKS  If it is 1, a replaced primary of the system shard trusts its lease, and hands out old floors.
 *                 Commits may then contradict real time, but each snapshot must be atomic and repeatable.
 *   FAULT         One of the planted faults, or NO_FAULT. */
mtype:fault = {
    NO_FAULT,
    KEEP_COUNTER, FORGET_READ, RAISE_TO_COMMIT, IGNORE_MAX_COMMIT, COMMIT_AT_OWN_PROPOSAL, OLD_FLOOR, SKIP_PREPARED,
    RESET_MAX_READ, BORROWER_SKIPS_PREPARED,
    ANSWER_FIRST_PREPARED, SKIP_ABORT_MARKER, ANSWER_UNCONFIRMED, FORGET_OUTCOME, SKIP_RESTORE, PRESUME_ABORT
};
#define planted(fault) (FAULT == fault)

#define SHARDS 2
#define only(member) (1 << (member))
#define has(set, member) (((set) & only(member)) != 0)
#define max(a, b) ((a) > (b) -> (a) : (b))

mtype:state = { UNKNOWN, LOCKED, PREPARED, COMMITTED, ABORTED };
mtype:phase = { RUNNING, COMMITTING, TOLD_OK, TOLD_ERROR, FINISHED };

typedef participant {
    mtype:state state = UNKNOWN;
    mtype:state confirmed = UNKNOWN; /* The state that survives a failover. */
    byte proposal;
    byte commit_timestamp;
    bool is_forgotten;               /* The shard has dropped the outcome, but not the row version. */
};

typedef transaction {
    participant in_shard[SHARDS];
    mtype:phase phase = RUNNING;     /* The SQL daemon's state. FINISHED is below the low watermark. */
    byte shards;
    byte locked_shards;              /* The shards that have answered its write. */
    byte floor;                      /* The first shard's floor, or 0 before it has arrived. */
    bool was_told_ok;
    byte predecessors;               /* The transactions that must be visible wherever this one is. Only the checks read it. */
};

transaction txns[TXNS];
byte max_read[SHARDS], max_commit[SHARDS];
byte counter = 1;

/* The reader's snapshot, and the transactions that it must and must not contain. Each read adds to both sets. */
byte snapshot, read_shards, must_see, must_not_see;

byte snapshot_count, failover_count;
byte i; /* Each loop resets it, so that it adds no states. */

/* Spin names the property in its message when a check fails. */
bool atomic_commit = true, honest_answer = true, exclusive_lock = true;
bool consistent_snapshot = true, commit_order = true, no_stale_read = true;
inline check(property, holds) {
    property = (holds);
    assert(property)
}

#define at(t, s) txns[t].in_shard[s]
#define takes_part(t, s) (t < TXNS && has(txns[t].shards, s))
#define is_alone(t) (txns[t].shards != 3)
#define is_decided(value) (value == COMMITTED || value == ABORTED)
#define holds_lock(t, s) (t < TXNS && (at(t, s).state == LOCKED || at(t, s).state == PREPARED))
#define acknowledged ((txns[0].was_told_ok -> 1 : 0) | (TXNS > 1 && txns[TXNS - 1].was_told_ok -> 2 : 0))
#define running ((txns[0].phase == RUNNING -> 1 : 0) | (TXNS > 1 && txns[TXNS - 1].phase == RUNNING -> 2 : 0))

/* ---- The SQL daemon of transaction t ---- */

inline issue_commit(t) {
    txns[t].phase = COMMITTING;
    txns[t].predecessors = txns[t].predecessors | (WRONG_CLOCKS -> 0 : acknowledged)
}

/* X3. A shard answers only from confirmed records. */
#define answer(t, s) (planted(ANSWER_UNCONFIRMED) -> at(t, s).state : at(t, s).confirmed)
#define says_prepared(t, s) (answer(t, s) == PREPARED || answer(t, s) == COMMITTED)
#define all_prepared(t) ((!takes_part(t, 0) || says_prepared(t, 0)) && (!takes_part(t, 1) || says_prepared(t, 1)))
#define largest_proposal(t) max(at(t, 0).proposal, at(t, 1).proposal)
#define may_tell_ok(t) (all_prepared(t) || planted(ANSWER_FIRST_PREPARED) && says_prepared(t, 0))

/* X7. A refusal after a failover proves nothing, so only a confirmed abort leads to an error. */
#define may_tell_error(t) (answer(t, 0) == ABORTED || answer(t, 1) == ABORTED || planted(PRESUME_ABORT) && failover_count > 0)

/* X5. */
#define has_outcome(t, s) (!takes_part(t, s) || is_decided(at(t, s).confirmed))

proctype sql_daemon(byte t) {
    d_step { txns[t].locked_shards == txns[t].shards -> issue_commit(t) };
    if
    :: d_step { may_tell_ok(t) -> txns[t].phase = TOLD_OK; txns[t].was_told_ok = true }
    :: d_step { may_tell_error(t) -> txns[t].phase = TOLD_ERROR }
    fi;
    d_step { ORPHANS && has_outcome(t, 0) && has_outcome(t, 1) -> txns[t].phase = FINISHED }
}

/* ---- Transaction t in shard s ---- */

#define me at(t, s)
#define peer (1 - s)
#define rival (TXNS - 1 - t)
#define is_first_shard (s == 0 || !takes_part(t, 0))

#define may_lock (me.state == UNKNOWN && !has(txns[t].locked_shards, s) && !holds_lock(rival, s) && \
                  (is_first_shard || has(txns[t].locked_shards, 0)))
inline lock() {
    me.state = LOCKED;
    txns[t].locked_shards = txns[t].locked_shards | only(s);
    txns[t].predecessors = txns[t].predecessors | (at(rival, s).state == COMMITTED -> only(rival) : 0)
}

/* T4. Only the first shard fetches a floor. */
#define may_fetch_floor (is_first_shard && me.state == LOCKED && txns[t].floor == 0 && \
                         (txns[t].phase != RUNNING || planted(OLD_FLOOR)))

/* T3. The proposal and the log record are one step (T7). */
#define may_prepare (me.state == LOCKED && txns[t].phase != RUNNING && (!is_first_shard || txns[t].floor > 0))
inline prepare() {
    me.state = PREPARED;
    me.proposal = max(max_read[s] + 1, (is_first_shard -> txns[t].floor : 0));
    me.proposal = max(me.proposal, (planted(IGNORE_MAX_COMMIT) -> 0 : max_commit[s]))
}

/* T3. The shard raises its max commit timestamp in the step that releases the lock. */
inline commit() {
    me.state = COMMITTED;
    me.commit_timestamp = (planted(COMMIT_AT_OWN_PROPOSAL) -> me.proposal : largest_proposal(t));
    max_commit[s] = max(max_commit[s], me.commit_timestamp);
    max_read[s] = max(max_read[s], (planted(RAISE_TO_COMMIT) -> me.commit_timestamp : 0))
}

/* The replicas confirm a record together with the outcomes before it. A commit in one shard is a single record, which
 * then becomes visible (T6). */
#define may_confirm (me.confirmed != me.state && me.state != LOCKED)
inline confirm() {
    if
    :: is_alone(t) && me.state == PREPARED -> commit()
    :: else
    fi;
    me.confirmed = me.state;
    at(rival, s).confirmed = (is_decided(at(rival, s).state) -> at(rival, s).state : at(rival, s).confirmed)
}

/* X4. The peer or the SQL daemon asks for the outcome, and the shard has no prepare record. */
#define may_mark_aborted (ORPHANS && txns[t].phase != RUNNING && (me.state == UNKNOWN || me.state == LOCKED))

/* X4. A shard that has forgotten a transaction has no record of it, but refuses to answer below the low watermark (X5). */
#define may_resolve (ORPHANS && me.state == PREPARED && me.confirmed == PREPARED && \
                     !(at(t, peer).is_forgotten && txns[t].phase == FINISHED))
#define peer_says_aborted (answer(t, peer) == ABORTED || at(t, peer).is_forgotten || \
                           planted(SKIP_ABORT_MARKER) && at(t, peer).state == LOCKED)
#define may_forget (is_decided(me.confirmed) && !me.is_forgotten && (txns[t].phase == FINISHED || planted(FORGET_OUTCOME)))

proctype shard_txn(byte t; byte s) {
    takes_part(t, s);
    do
    :: d_step { may_lock -> lock() }
    :: d_step { may_fetch_floor -> txns[t].floor = counter }
    :: d_step { may_fetch_floor && WRONG_CLOCKS -> txns[t].floor = 1 }
    :: d_step { may_prepare -> prepare() }
    :: d_step { may_confirm -> confirm() }
    /* The SQL daemon's COMPLETE (X3). */
    :: d_step { me.state == PREPARED && txns[t].phase == TOLD_OK -> commit() }
    :: d_step { me.state == PREPARED && txns[t].phase == TOLD_ERROR && !is_alone(t) -> me.state = ABORTED }

    :: d_step { may_mark_aborted -> me.state = ABORTED }
    :: d_step { may_resolve && !peer_says_aborted && says_prepared(t, peer) -> commit() }
    :: d_step { may_resolve && peer_says_aborted -> me.state = ABORTED }
    :: d_step { may_forget -> me.is_forgotten = true }
    od
}

/* ---- Failovers ---- */

/* The new primary restores the prepared transactions with their locks (X6). The other locks are lost (X1), unless the
 * move was planned (E2). */
inline fail_over(s, is_planned) {
    failover_count++;
    max_read[s] = (planted(RESET_MAX_READ) -> 0 : counter); /* T9 */
    counter++;
    max_commit[s] = 0;
    for (i : 0 .. TXNS - 1) {
        if
        :: !is_planned ->
            at(i, s).state = (planted(SKIP_RESTORE) && at(i, s).confirmed == PREPARED -> UNKNOWN : at(i, s).confirmed);
            at(i, s).proposal = (at(i, s).state == UNKNOWN -> 0 : at(i, s).proposal);
            at(i, s).commit_timestamp = (at(i, s).state == COMMITTED -> at(i, s).commit_timestamp : 0)
        :: else
        fi;
        max_commit[s] = max(max_commit[s], at(i, s).commit_timestamp)
    };
    i = 0
}

proctype controller() {
    do
    :: d_step { failover_count < FAILOVERS -> fail_over(0, false) }
    :: d_step { failover_count < FAILOVERS -> fail_over(1, false) }
    :: d_step { failover_count < FAILOVERS -> fail_over(0, true) }
    :: d_step { failover_count < FAILOVERS -> fail_over(1, true) }
    od
}

/* ---- The reader ---- */

/* T1. The snapshot contains every acknowledged commit (T3), and none that is issued later (T4). */
inline take_snapshot() {
    snapshot_count++;
    snapshot = counter;
    counter = counter + !planted(KEEP_COUNTER);
    read_shards = 0;
    must_see = acknowledged;
    must_not_see = (WRONG_CLOCKS -> 0 : running)
}

/* T7. */
#define blocks(t, s) (t < TXNS && at(t, s).state == PREPARED && at(t, s).proposal <= snapshot && !planted(SKIP_PREPARED))
#define can_read(s) (has(read_shards, s) && !blocks(0, s) && !blocks(1, s))
#define is_visible(t, s) (takes_part(t, s) && at(t, s).state == COMMITTED && at(t, s).commit_timestamp <= snapshot)
#define seen_in(s) ((is_visible(0, s) -> 1 : 0) | (is_visible(1, s) -> 2 : 0))
#define missed_in(s) (((takes_part(0, s) -> 1 : 0) | (takes_part(1, s) -> 2 : 0)) & ~seen_in(s))

/* T2. The read may then wait, and may be repeated at any time. */
inline begin_read(s) {
    read_shards = read_shards | only(s);
    max_read[s] = (planted(FORGET_READ) -> max_read[s] : max(max_read[s], snapshot))
}

inline end_read(s) {
    check(consistent_snapshot, (seen_in(s) & must_not_see) == 0 && (missed_in(s) & must_see) == 0);
    must_see = must_see | seen_in(s);
    must_not_see = must_not_see | missed_in(s)
}

proctype reader() {
    do
    :: d_step { snapshot_count < SNAPSHOTS -> take_snapshot() }
    :: d_step { snapshot > 0 && !has(read_shards, 0) -> begin_read(0) }
    :: d_step { snapshot > 0 && !has(read_shards, 1) -> begin_read(1) }
    :: d_step { can_read(0) -> end_read(0) }
    :: d_step { can_read(1) -> end_read(1) }
    od
}

/* ---- The invariants ---- */

#define is_in(t, s, wanted) (at(t, s).state == wanted)
#define is_anywhere(t, wanted) (is_in(t, 0, wanted) || is_in(t, 1, wanted))
#define timestamp_of(t) max(at(t, 0).commit_timestamp, at(t, 1).commit_timestamp)

#define is_torn(t) (is_anywhere(t, COMMITTED) && is_anywhere(t, ABORTED))
#define was_misinformed(t) (txns[t].was_told_ok && is_anywhere(t, ABORTED) || \
                            txns[t].phase == TOLD_ERROR && is_anywhere(t, COMMITTED))
#define precedes_predecessor(t) (txns[t].predecessors != 0 && timestamp_of(t) > 0 && timestamp_of(t) < timestamp_of(rival))
#define shares_lock(t, s) (rival != t && at(t, s).confirmed == PREPARED && !is_decided(at(t, s).state) && holds_lock(rival, s))

/* A backup under a loan has applied the confirmed records. It answers a newest read unless a transaction is prepared (T8). */
#define backup_is_stale(t, s) (takes_part(t, s) && txns[t].was_told_ok && at(t, s).confirmed != COMMITTED && \
                               (at(t, s).confirmed != PREPARED || planted(BORROWER_SKIPS_PREPARED)))

proctype invariants(byte t) {
    if
    :: d_step { is_torn(t) -> check(atomic_commit, false) }
    :: d_step { was_misinformed(t) -> check(honest_answer, false) }
    :: d_step { precedes_predecessor(t) -> check(commit_order, false) }
    :: d_step { shares_lock(t, 0) || shares_lock(t, 1) -> check(exclusive_lock, false) }
    :: d_step { LOANS && (backup_is_stale(t, 0) || backup_is_stale(t, 1)) -> check(no_stale_read, false) }
    fi
}

init {
    atomic {
        txns[0].shards = 3;
        if
        :: TXNS > 1 -> select (i : 1 .. 3); txns[TXNS - 1].shards = i
        :: else
        fi;
        for (i : 0 .. TXNS - 1) { run sql_daemon(i); run shard_txn(i, 0); run shard_txn(i, 1); run invariants(i) };
        i = 0;
        run controller(); run reader()
    }
}
