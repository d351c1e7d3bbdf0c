/* replication.pml: a model of one shard's replication, failover, leader checks and leases, for the model checker Spin.
 *
 * The model covers the rules R1 to R4, T9 to T11, T15 and T16 of docs/internals/protocol/. Labels such as LOAN-2 refer to
 * storage/replica/loan.h. check.py lists the instances and the planted faults.
 *
 * Each d_step is one step of a daemon or of the controller. Spin tries the steps in every order, and any step may be put
 * off forever. That covers paused daemons and lost messages. A backup reads a message straight from the primary's state.
 * The delay of its reply is the time until the primary's next step.
 *
 * The shard has one key. A log is the set of its records, so "is a prefix of" becomes "is a subset of". A primary has
 * one round at a time. A round sends its whole log to the backups, and is also a leader check.
 *
 *                    new term                R4, T15    
 *        BACKUP ------------> TAKING_OVER ------------> SERVING
 *         ^  ^                     |                       |
 *         |  '---------------------+---- a higher term ----'
 *         '---- restart ---- DOWN <----- a crash, in any role
 *
 * Source: Lin, Yang, Zhang and Zhou, "PacificA: Replication in Log-Based Distributed Storage Systems", 2008.
 */

/* check.py defines these bounds of an instance:
 *   REPLICAS      2 or 3. Replica 0 begins as the primary.
 *   LEARNERS      The number of replicas that begin outside the in-sync set.
 *   WRITES        The number of records.
 *   CHANGES       The number of the controller's decisions.
 *   CRASHES       The number of crashes.
 *   LEASE         The length of a lease in ticks, or 0 for no leases.
 *   LOANS         If it is 1, a primary lends its lease to backups.
 *   DRIFT         The errors of all clocks add up to at most this many ticks, which is also the margin of a lease.
 *   WRONG_CLOCKS  If it is 1, any clock may stand still or race. Only reads under a lease or a loan may then be stale.
 *   FAULT         One of the planted faults, or NO_FAULT. */
mtype:fault = {
    NO_FAULT,
    REQUIRE_LEARNER_LATE, DROP_SILENT_BACKUP, SKIP_COMPARE_AND_SET, SKIP_TERM_CHECK, APPLY_UNCONFIRMED, SERVE_UNEQUAL,
    SKIP_FENCE, COUNT_EARLIER_REPLY, SKIP_READ_INDEX,
    LEASE_FROM_REPLY, SKIP_MARGIN, JUDGE_BEFORE_PAUSE, SERVE_DURING_PROMISE, FORGET_PROMISE, TRUST_SUSPICION,
    EXIT_ENDS_EARLIER_PROMISE, HAND_OVER_KEEPS_LEASE, KEEP_LEASE_FOR_LEARNER, LEASE_CHECKS_FENCE,
    BORROWER_IGNORES_LOG, REMOVE_BORROWER, FORGET_LOANS, FORGET_BORROWERS, LEND_BEFORE_ROUND, PROPOSE_DURING_LOAN
};
#define planted(fault) (FAULT == fault)

#define MARGIN (planted(SKIP_MARGIN) -> 0 : DRIFT)
#define PROMISE (LEASE > 0 -> LEASE + MARGIN : 0)

/* Sets of replicas and of records are bit masks. */
#define only(member) (1 << (member))
#define has(set, member) (((set) & only(member)) != 0)
#define is_subset(small, large) (((small) & ~(large)) == 0)
#define max(a, b) ((a) > (b) -> (a) : (b))
#define ALL (only(REPLICAS) - 1)

mtype:role = { DOWN, BACKUP, TAKING_OVER, SERVING };

typedef replica_state {
    mtype:role role = BACKUP;
    byte term = 1;
    bool has_newest_version = true; /* The replica knows the controller's newest configuration version. */
    byte log;
    byte applied;
    byte holder;                    /* The last primary from which the replica has accepted a message. */
    byte promise_ticks;             /* The promise to `holder`. */
    byte earlier_promise_ticks;     /* The promises to all earlier primaries. */
    byte loan_ticks;
    byte borrowers;                 /* The other replicas that may have a loan, for at most `borrower_ticks`. */
    byte borrower_ticks;
};

/* A replica clears all of this when it stops being the primary. */
typedef primary_state {
    byte in_sync;            /* The backups in the primary's view of the configuration. */
    byte learners;           /* The primary waits for these too, so that it can propose them (R1). */
    byte proposed;           /* The controller may add this learner at any time. */
    byte confirmed_round;    /* The required replicas that have stored the whole log since the round began. */
    byte confirmed_term;     /* The replicas that have confirmed a message while this primary takes over. */
    byte round_ticks;        /* The rest of the lease that the round will give. */
    byte lease_ticks;
    byte named_borrowers;    /* The borrowers that the round of the lease has named (LOAN-2). */
    bool knows_fence;        /* No fence was raised since the last successful leader check began (T9). */
    bool round_knows_fence;
    bool saw_lease;          /* Only JUDGE_BEFORE_PAUSE remembers an earlier reading of the clock. */
    byte read_must_see;      /* The value of `acknowledged` when the round began. Only the checks read it. */
};

replica_state replicas[REPLICAS];
primary_state primaries[REPLICAS];

/* The controller's configuration. */
byte term = 1, primary = 0, in_sync = only(REPLICAS - LEARNERS) - 1;

byte acknowledged; /* The records that a client has been told of, by a commit or by a read. */
byte write_count, change_count, crash_count, drift_count;
byte i; /* Each loop resets it, so that it adds no states. */

/* Spin names the property in its message when a check fails. */
bool no_lost_commit = true, no_undone_record = true, no_stale_read = true;
inline check(property, holds) {
    property = (holds);
    assert(property)
}

#define me replicas[self]
#define lead primaries[self]
#define is_primary(r) (replicas[r].role == TAKING_OVER || replicas[r].role == SERVING)

/* ---- Roles ---- */

/* A replica gives up its lease and its loan when it learns of a higher term. */
inline enter_term(new_term) {
    me.borrowers = (planted(FORGET_LOANS) && me.role == SERVING -> 0 : me.borrowers);
    me.role = BACKUP;
    me.term = new_term;
    me.loan_ticks = 0;
    lead.lease_ticks = (planted(HAND_OVER_KEEPS_LEASE) && has(in_sync, self) -> lead.lease_ticks : 0);
    lead.in_sync = 0; lead.learners = 0; lead.proposed = 0; lead.named_borrowers = 0;
    lead.confirmed_round = 0; lead.confirmed_term = 0; lead.round_ticks = 0; lead.read_must_see = 0;
    lead.knows_fence = false; lead.round_knows_fence = false; lead.saw_lease = false
}

/* T15. The lease counts from now. A read that waits for this round has arrived just before. */
inline begin_round() {
    lead.confirmed_round = 0;
    lead.round_ticks = LEASE;
    lead.round_knows_fence = true;
    lead.read_must_see = acknowledged
}

/* A new version also means that the primary's proposal can no longer succeed (R2). */
inline learn_configuration() {
    me.has_newest_version = true;
    if
    :: me.term < term && primary != self -> enter_term(term)
    :: me.term < term && primary == self -> enter_term(term); me.role = TAKING_OVER; begin_round()
    :: else
    fi;
    lead.in_sync = (is_primary(self) -> in_sync & ~only(self) : 0);
    lead.learners = 0;
    lead.proposed = 0
}

inline crash() {
    crash_count++;
    enter_term(me.term);
    me.role = DOWN;
    me.holder = 0; me.promise_ticks = 0; me.earlier_promise_ticks = 0; me.borrowers = 0; me.borrower_ticks = 0
}

/* T15. The daemon cannot know what it has promised before its restart. */
inline restart() {
    me.role = BACKUP;
    me.earlier_promise_ticks = (planted(FORGET_PROMISE) -> 0 : PROMISE)
}

/* ---- Replication ---- */

/* R1 */
#define required(p) ((planted(DROP_SILENT_BACKUP) -> 0 : primaries[p].in_sync) | \
                     (planted(REQUIRE_LEARNER_LATE) && primaries[p].proposed -> 0 : primaries[p].learners))

inline append_record() {
    me.log = me.log | only(write_count);
    write_count++;
    begin_round()
}

#define may_receive_from(p) (p != self && me.role != DOWN && is_primary(p) && \
                             (replicas[p].term >= me.term || planted(SKIP_TERM_CHECK) && me.role == BACKUP))

inline list_borrowers(r, members) {
    replicas[r].borrowers = replicas[r].borrowers | (members);
    replicas[r].borrower_ticks = ((members) != 0 -> PROMISE : replicas[r].borrower_ticks)
}

/* The backup makes its log equal to the primary's (R4), applies what is confirmed (R3), and promises (T15).
 * A primary that serves has waited for all earlier leases. */
inline receive_from(p) {
    if
    :: replicas[p].term > me.term -> enter_term(replicas[p].term)
    :: else
    fi;
    check(no_undone_record, is_subset(me.applied, replicas[p].log));
    me.log = replicas[p].log;
    me.applied = me.applied | (planted(APPLY_UNCONFIRMED) -> me.log : replicas[p].applied);
    me.earlier_promise_ticks = max(me.earlier_promise_ticks, (me.holder == p -> 0 : me.promise_ticks));
    me.earlier_promise_ticks = (replicas[p].role == SERVING -> 0 : me.earlier_promise_ticks);
    me.holder = (LEASE > 0 -> p : 0);
    me.promise_ticks = PROMISE;
    list_borrowers(self, (planted(FORGET_BORROWERS) -> 0 : replicas[p].borrowers & ~only(self)));
    primaries[p].confirmed_round = primaries[p].confirmed_round | only(self) & required(p);
    primaries[p].confirmed_term = primaries[p].confirmed_term | (replicas[p].role == TAKING_OVER -> only(self) : 0)
}

/* LOAN-2. A backup's request begins a round, which names it. */
#define may_name_borrower(b) (LOANS && me.role == SERVING && has(lead.in_sync, b) && !has(me.borrowers, b))
inline name_borrower(b) {
    list_borrowers(self, only(b));
    lead.named_borrowers = lead.named_borrowers | (planted(LEND_BEFORE_ROUND) -> only(b) : 0);
    begin_round()
}

#define may_borrow_from(p) (LOANS && may_receive_from(p) && replicas[p].term == me.term && primaries[p].lease_ticks > 0 && \
                            has(primaries[p].named_borrowers & primaries[p].in_sync, self))

/* LOAN-1. A real backup counts the loan from its request, so a delay only shortens the loan. */
inline borrow_from(p) {
    me.loan_ticks = primaries[p].lease_ticks;
    list_borrowers(p, only(self))
}

/* The learner's promise may be older than the lease, so the lease ends (T15). A loan cannot be taken back, so with
 * borrowers only the end of a round proposes the learner (LOAN-4). */
#define may_add_learner(l) (me.role == SERVING && l != self && lead.learners == 0 && !has(lead.in_sync, l))
#define has_confirmed_log(l) (replicas[l].term == me.term && replicas[l].log == me.log)
inline add_learner(l) {
    lead.learners = only(l);
    lead.confirmed_round = lead.confirmed_round & ~only(l);
    lead.lease_ticks = (planted(KEEP_LEASE_FOR_LEARNER) -> lead.lease_ticks : 0);
    lead.proposed = ((me.borrowers == 0 || planted(PROPOSE_DURING_LOAN)) && has_confirmed_log(l) -> only(l) : 0)
}

/* ---- The end of a round ---- */

/* T15. A replica holds no lease of an earlier term if it has confirmed this term, or if it is provably dead. */
#define holds_nothing(r) (r == self || has(lead.confirmed_term, r) || replicas[r].role == DOWN || \
                          planted(TRUST_SUSPICION) && !has(in_sync, r))
#define promise_has_ended (me.promise_ticks == 0 || holds_nothing(me.holder))
#define earlier_promise_has_ended (me.earlier_promise_ticks == 0 || \
                                   planted(EXIT_ENDS_EARLIER_PROMISE) && replicas[me.holder].role == DOWN)
#define old_leases_have_ended (promise_has_ended && earlier_promise_has_ended || planted(SERVE_DURING_PROMISE))

#define round_is_confirmed (is_subset(required(self), lead.confirmed_round) || planted(SERVE_UNEQUAL) && me.role == TAKING_OVER)
/* LOAN-3 */
#define is_left_out(r) (r < REPLICAS && has(me.borrowers & ~required(self), r) && replicas[r].role != DOWN)
#define awaits_borrower ((is_left_out(0) || is_left_out(1) || is_left_out(2)) && !planted(REMOVE_BORROWER))
#define may_end_round (is_primary(self) && round_is_confirmed && !awaits_borrower && (me.role == SERVING || old_leases_have_ended))

/* T9. No lease takes the place of the leader check that a higher fence asks for. */
inline raise_fence() {
    for (i : 0 .. REPLICAS - 1) {
        primaries[i].knows_fence = primaries[i].knows_fence && planted(SKIP_FENCE) ||
                                   primaries[i].lease_ticks > 0 && planted(LEASE_CHECKS_FENCE);
        primaries[i].round_knows_fence = false
    };
    i = 0
}

/* The round answers the read that has waited for it (T10), or gives the log as a read index (T11). A new primary ends
 * its first round with the fence (T9), and then serves. */
inline end_round() {
    me.applied = me.log;
    acknowledged = acknowledged | me.log;
    check(no_stale_read, is_subset(lead.read_must_see, me.log));
    lead.proposed = lead.learners;
    lead.named_borrowers = me.borrowers;
    lead.lease_ticks = (planted(LEASE_FROM_REPLY) -> LEASE : lead.round_ticks);
    lead.saw_lease = planted(JUDGE_BEFORE_PAUSE) && lead.lease_ticks > 0;
    lead.knows_fence = lead.round_knows_fence;
    if
    :: me.role == TAKING_OVER ->
        me.role = SERVING; me.promise_ticks = 0; me.earlier_promise_ticks = 0; lead.confirmed_term = 0;
        raise_fence()
    :: else
    fi;
    begin_round()
}

#define first_peer ((self + 1) % REPLICAS)
#define second_peer ((self + REPLICAS - 1) % REPLICAS)

proctype replica(byte self) {
    do
    :: d_step { me.role != DOWN && !me.has_newest_version -> learn_configuration() }
    :: d_step { me.role != DOWN && crash_count < CRASHES -> crash() }
    :: d_step { me.role == DOWN -> restart() }

    :: d_step { may_receive_from(first_peer) -> receive_from(first_peer) }
    :: d_step { may_receive_from(second_peer) -> receive_from(second_peer) }
    :: d_step { may_borrow_from(first_peer) -> borrow_from(first_peer) }
    :: d_step { may_borrow_from(second_peer) -> borrow_from(second_peer) }

    :: d_step { is_primary(self) -> begin_round() }
    :: d_step { me.role == SERVING && write_count < WRITES -> append_record() }
    :: d_step { may_name_borrower(first_peer) -> name_borrower(first_peer) }
    :: d_step { may_name_borrower(second_peer) -> name_borrower(second_peer) }
    :: d_step { may_end_round -> end_round() }
    :: d_step { may_add_learner(first_peer) -> add_learner(first_peer) }
    :: d_step { may_add_learner(second_peer) -> add_learner(second_peer) }
    :: d_step { planted(COUNT_EARLIER_REPLY) && me.role == SERVING -> lead.read_must_see = acknowledged }
    od
}

/* ---- The controller ---- */

inline raise_version() {
    change_count++;
    for (i : 0 .. REPLICAS - 1) { replicas[i].has_newest_version = false };
    i = 0
}

#define may_accept_proposal(p) (p < REPLICAS && primaries[p].proposed != 0 && \
                                (replicas[p].has_newest_version || planted(SKIP_COMPARE_AND_SET)))
inline accept_proposal(p) {
    in_sync = in_sync | primaries[p].proposed;
    raise_version()
}

/* The controller may suspect any replica at any time. A failover removes the old primary, and a hand-over keeps it. */
#define may_choose(leader, members) (has(members, leader) && is_subset(members, in_sync) && \
                                     (leader != primary || members != in_sync))
inline choose(leader, members) {
    if
    :: leader != primary -> term++; primary = leader
    :: else
    fi;
    in_sync = members;
    raise_version()
}

#define may_change (change_count < CHANGES)
#define CHOOSE(leader, members) d_step { may_change && may_choose(leader, members) -> choose(leader, members) }
#define ACCEPT(p) d_step { may_change && may_accept_proposal(p) -> accept_proposal(p) }

proctype controller() {
    do
    :: CHOOSE(0, 1) :: CHOOSE(0, 3) :: CHOOSE(0, 5) :: CHOOSE(0, 7)
    :: CHOOSE(1, 2) :: CHOOSE(1, 3) :: CHOOSE(1, 6) :: CHOOSE(1, 7)
    :: CHOOSE(2, 4) :: CHOOSE(2, 5) :: CHOOSE(2, 6) :: CHOOSE(2, 7)
    :: ACCEPT(0) :: ACCEPT(1) :: ACCEPT(2)
    od
}

/* ---- The clocks ---- */

#define less_one(ticks) (ticks > 0 -> ticks - 1 : 0)

inline advance_clocks(hosts) {
    for (i : 0 .. REPLICAS - 1) {
        if
        :: has(hosts, i) ->
            replicas[i].promise_ticks = less_one(replicas[i].promise_ticks);
            replicas[i].earlier_promise_ticks = less_one(replicas[i].earlier_promise_ticks);
            replicas[i].holder = (replicas[i].promise_ticks > 0 -> replicas[i].holder : 0);
            replicas[i].loan_ticks = less_one(replicas[i].loan_ticks);
            primaries[i].round_ticks = less_one(primaries[i].round_ticks);
            primaries[i].lease_ticks = less_one(primaries[i].lease_ticks);
            replicas[i].borrower_ticks = less_one(replicas[i].borrower_ticks);
            replicas[i].borrowers = (replicas[i].borrower_ticks > 0 -> replicas[i].borrowers : 0);
            primaries[i].named_borrowers = primaries[i].named_borrowers & replicas[i].borrowers
        :: else
        fi
    };
    i = 0
}

/* When the clocks drift, one of them misses a tick, or has one more than the others. */
#define DRIFTING(hosts) d_step { WRONG_CLOCKS || drift_count < DRIFT -> drift_count = drift_count + !WRONG_CLOCKS; \
                                 advance_clocks(hosts) }

proctype clocks() {
    LEASE > 0;
    do
    :: d_step { advance_clocks(ALL) }
    :: DRIFTING(1) :: DRIFTING(2) :: DRIFTING(3) :: DRIFTING(4) :: DRIFTING(5) :: DRIFTING(6)
    od
}

/* ---- The reads that need no message ---- */

/* A primary waits for its unconfirmed records (T6), and a borrower for those that it has not applied (T16). */
#define is_settled(r) (replicas[r].log == replicas[r].applied)
#define answers_newest(r) ((primaries[r].lease_ticks > 0 || primaries[r].saw_lease) && is_settled(r) || \
                           replicas[r].loan_ticks > 0 && (is_settled(r) || planted(BORROWER_IGNORES_LOG)))
#define answers_at_new_snapshot(r) (primaries[r].knows_fence && is_settled(r))
/* A primary with a lease gives a read index at once, and the backup answers when it has applied that far (T11). */
#define gives_index(p, r) (p < REPLICAS && primaries[p].lease_ticks > 0 && \
                           (is_subset(replicas[p].log, replicas[r].applied) || planted(SKIP_READ_INDEX)))
#define is_stale(r) (r < REPLICAS && replicas[r].applied != acknowledged && \
                     (answers_at_new_snapshot(r) || \
                      !WRONG_CLOCKS && (answers_newest(r) || gives_index(0, r) || gives_index(1, r) || gives_index(2, r))))

/* The controller may promote any member of the in-sync set, so each of them must have every acknowledged record. */
#define lacks_commit(r) (r < REPLICAS && has(in_sync, r) && !is_subset(acknowledged, replicas[r].log))

proctype invariants() {
    if
    :: d_step { is_stale(0) || is_stale(1) || is_stale(2) -> check(no_stale_read, false) }
    :: d_step { lacks_commit(0) || lacks_commit(1) || lacks_commit(2) -> check(no_lost_commit, false) }
    fi
}

init {
    atomic {
        replicas[primary].role = SERVING;
        primaries[primary].in_sync = in_sync & ~only(primary);
        for (i : 0 .. REPLICAS - 1) { run replica(i) };
        i = 0;
        run controller(); run clocks(); run invariants()
    }
}
