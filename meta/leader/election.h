/* meta/leader/election.h: the choice of the leading controller (N3).
 *
 *     claiming -> leading          the store has committed this controller's epoch
 *        ^ |         |
 *        | v         |             the store has a later epoch, or is out of reach
 *      standby <-----'
 *
 * A controller leads from the compare-and-set that writes its epoch into the placement. The epoch
 * is its election term, a number that it gives itself in that write. Safety rests on this write
 * alone: the next write of the old leader fails, and the nodes and the dictionary refuse its epoch.
 * The timers and polls only prevent needless elections, like Raft's pre-vote (Ongaro, "Consensus:
 * Bridging Theory and Practice", 2014, section 9.6).
 *
 *   (ELECTION-1) A standby polls all nodes. It tries that write when it has missed the leader
 *       for 300 ms, and so have most nodes that answer and most controllers of the cluster.
 *   (ELECTION-2) Without most controllers, a standby may be the one that is cut off. It then also
 *       waits until the stored value has not changed for three seconds. A leader that has lost a
 *       standby rewrites the value every second.
 *   (ELECTION-3) A controller that is the leader in the store claims it at once when it starts.
 *   (ELECTION-4) A leader that becomes a standby forgets everything except its connections. A
 *       change of leader is thus the same as a restart, for the controller and for the nodes.
 *   (ELECTION-5) The unanswered polls count as evidence against a node, so that the failure of the
 *       old leader's host is detected only once. They do not count if the standby has itself been
 *       cut off lately.
 *   (ELECTION-6) A controller stops if the store has an earlier epoch than one that it had heard of
 *       before it began to read, because the store must then be an old copy (R6).
 *   (ELECTION-7) While a controller rebuilds the placement, all others that hear it are standbys
 *       and claim nothing, because no log may grow while it compares them (RECOVER-1).
 *   (ELECTION-8) A meta.sqlite that records no move to etcd may be an old copy. If it lists other
 *       controllers, it is claimed only after they have all polled. If they stay silent, or if the
 *       files are a copy, the operator must confirm it, unless a daemon of this host has run since
 *       it was written. It is given up as soon as another controller leads, or knows of the move.
 *   (ELECTION-9) A leader that hears no other controller reads the store before it removes a
 *       replica from an in-sync set. If its host sends packets but receives none, all other hosts
 *       seem dead, and its write could still commit and leave the only in-sync replica on that
 *       host. The read fails there, because it needs replies from a quorum of etcd.
 *
 * takeover.h has the one case in which a standby replaces a leader that it hears.
 */
#ifndef META_LEADER_ELECTION_H
#define META_LEADER_ELECTION_H

#include "base/machine.h"
#include "meta/leader/abdication.h"
#include "meta/leader/takeover.h"
#include "meta/state/state.h"
#include "wire/leader.h"

struct controller;

/* The state of the leader election. It is kept when the leader becomes a standby. */
struct election {
    struct machine machine;
    struct leader leader;
    uint32_t epoch_seen; /* The highest epoch (election term) that any node has reported. */
    /* epoch_seen when the last read of the store began. A lower stored term shows an old copy. */
    uint32_t read_epoch;
    /* The election term of a leader that has asked this standby to succeed it, or 0. */
    uint32_t nominated_epoch;
    struct abdication abdication;
    uint64_t missed_since_us;
    uint64_t tick_us;      /* When to next send heartbeats, or ask who still hears the leader. */
    uint64_t last_read_us; /* When the last read of the store finished, or 0. */
    /* The store's last revision, and since when it is unchanged. A live leader would rewrite it. */
    uint64_t quiet_revision, quiet_since_us;
    bool has_stood_by, has_logged_no_store;
    bool awaits_confirmation;    /* It has reported that its meta.sqlite may be an old copy. */
    bool has_heard_of_migration; /* Some node has reported that the placement is in etcd. */
    /* Until then, a starting controller waits to hear whether its meta.sqlite is outdated. */
    uint64_t asks_until_us;
    struct takeover takeover;
    /* A standby's registration with the leader. */
    uint64_t nonce, register_at_us;
    /* The newest configuration that a standby knows, and its number of controllers. */
    struct arena configuration_arena;
    struct configuration configuration;
    uint32_t controller_count;
};

/* Starts the controller as a candidate or as a standby, and begins to read the store. */
void election_open(struct controller *controller);
void election_close(struct controller *controller);
bool election_is_standby(const struct controller *controller);
/* Sees each message first. Returns false if the rest of the controller must not handle it. */
bool election_on_message(struct controller *controller, const struct message *message);
void election_on_read_begun(struct controller *controller);
/* Called when meta.sqlite turns out to say that the placement has migrated to etcd. */
void election_on_mark(struct controller *controller);
void election_on_read_failed(struct controller *controller);
/* Called when the configuration store was read. Returns whether this controller may write to it. */
bool election_on_loaded(struct controller *controller);
/* Called when a configuration change is committed and applied, before any node hears of it. */
void election_on_committed(struct controller *controller);
/* Returns whether neither another controller nor a read of the store has lately shown that this
 * host receives packets (ELECTION-9). Call it only while the placement is loaded. */
bool election_may_be_isolated(const struct controller *controller);
/* Turns the leader into a standby, and asks `nominee` to take over (ABDICATION-3). */
void election_nominate(struct controller *controller, uint16_t nominee);
/* Deposes this controller, because a later leader has written the dictionary. */
void election_on_fenced(struct controller *controller);
/* Called after this process was paused, so that the pause does not count as others' silence. */
void election_on_stall(struct controller *controller);
/* Sends the due heartbeats (leader) or pre-vote requests (standby). It may depose the leader. */
void election_work(struct controller *controller);
uint64_t election_deadline(const struct controller *controller);
/* Refuses a command of the tool, because this controller does not lead. A joining host also gets
 * the addresses of all controllers, so that it can find the leader. */
void election_redirect_admin(struct controller *controller, const struct message *request);
void election_describe(const struct controller *controller, struct json_builder *json);

#endif
