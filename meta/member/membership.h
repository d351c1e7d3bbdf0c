/* meta/member/membership.h: the controller's in-memory record of each node, and the failure
 * detector. */
#ifndef META_MEMBER_MEMBERSHIP_H
#define META_MEMBER_MEMBERSHIP_H

#include "meta/member/clocks.h"
#include "meta/member/reachability.h"
#include "meta/member/registration.h"
#include "meta/member/upgrade.h"

/* The times of the first and last of consecutive reports of a network partition, or both 0. */
struct report_series {
    uint64_t first_us, last_us;
};

/* Evidence of a partition: the node does not hear the leader, or the leader does not hear it. */
struct member_partition {
    struct report_series misses_leader, is_missed;
};

/* A node's latest report on whether it hears the leading controller. It acts as a pre-vote. */
struct member_vote {
    uint64_t at_us;     /* When the report arrived, or 0 if there has been none. */
    uint64_t since_us;  /* Since when its reports have arrived without a long gap. */
    uint64_t opened_us; /* When the connection to the node last opened. */
    bool misses_leader;
    struct member_partition partition;
};

/* A storage node's disk use and primaries, from its heartbeats, for planning replica moves. */
struct member_storage {
    uint32_t incarnation; /* The process that has reported the disk figures. */
    uint64_t capacity_bytes, data_bytes;
    bool is_forced;  /* The operator accepts that this node's departure aborts transactions. */
    uint64_t led_us; /* When the node last reported that it is a primary. */
    struct led_shard {
        uint16_t shard;
        uint32_t term, version;
        bool is_synced;
    } * led; /* The shards of which the node is the primary. NULL, or SHARDS_MAX entries. */
    uint32_t led_count;
    uint32_t sealed_incarnation; /* The process that has reported its logs as sealed, or 0. */
    uint64_t queried_us; /* When these shards were last asked which hash buckets they own. */
    /* When the node began to copy a replica, or 0, and its disk use then, to estimate
     * progress. */
    uint64_t copy_since_us, copy_first_bytes;
};

/* The evidence that a node is slow or lost (meta/placement/repair.h). */
struct member_repair {
    uint64_t sync_us;     /* A moving average of the commit delays that it reports, or 0. */
    uint64_t sampled_us;  /* When it last reported one. */
    bool was_slow;        /* The placement then had it as slow. */
    uint64_t evidence_us; /* For how long its delays have contradicted that. */
    uint32_t slow_count;  /* How often it has become slow. */
    uint64_t failed_us;   /* Since when it has been dead or slow, or 0. */
    bool was_given_up;    /* It has been given up since then. */
};

/* The controller's volatile knowledge about a node. It is not stored, so a controller that restarts
 * has to rebuild it. */
struct member {
    uint16_t node;
    bool is_connected;
    /* The node has registered with this controller process, and its registration number
     * (incarnation) is the one that the configuration store has. */
    bool is_registered;
    /* A report that the process had exited cleared is_connected, but the socket is still open. */
    bool is_closed_by_notice;
    bool is_back; /* The node has sent a message although it was declared dead. */
    /* The node's registration number (incarnation) whose process is known to have exited, or 0. */
    uint32_t dead_incarnation;
    /* When the controller learned that the process of dead_incarnation had exited. */
    uint64_t exit_noticed_us;
    uint64_t closed_since_us; /* When the connection closed. UINT64_MAX while it is open. */
    /* When the node came under suspicion. UINT64_MAX if it is not suspected. */
    uint64_t suspect_since_us;
    /* The node is a SQL daemon that is suspected because a storage node of its host is. */
    bool is_suspected_with_host;
    /* When the node's last message arrived, and when the last heartbeat was sent to it. */
    uint64_t heard_us, beat_us;
    uint64_t answer_us; /* A decaying maximum of the node's heartbeat round-trip times. */
    struct member_clock clock;
    struct member_directory directory; /* The state of a storage node's data directory. */
    struct member_reach reach;
    struct member_vote vote;
    struct member_storage storage;
    struct member_repair repair;
    struct member_program program;
    /* A binlog node's latest, still unprocessed report of which binlog files it has. */
    struct binlog_report binlog_report;
};

/* Returns whether the node is registered and connected, and is not suspected. */
static inline bool member_is_responsive(const struct member *member) {
    return member->is_registered && member->closed_since_us == UINT64_MAX &&
           member->suspect_since_us == UINT64_MAX;
}

/* Returns the entry of a node, and creates it if necessary. Returns NULL if the table is full. */
struct member *member_of(struct controller *controller, uint16_t node);
void members_on_message(struct controller *controller, const struct message *message);
void members_on_peer(struct controller *controller, const struct peer *peer);
void members_on_answer(struct controller *controller, const struct message *message);
void members_on_suspect(struct controller *controller, const struct suspect *suspect);
/* Called after the configuration store was loaded. Gives the nodes that it records as live a grace
 * period in which to reconnect. */
void members_on_load(struct controller *controller);
/* A newly elected leader calls one of these two before members_on_load. The first counts a node's
 * silence during the election toward its failure timeout. The second restarts the timeouts, for a
 * controller that may itself have been cut off (ELECTION-5). */
void members_on_claim(struct controller *controller);
void members_forget_failures(struct controller *controller);
/* Copies a node's connection state from the record that a deposed leader is discarding. */
void member_keep_connection(struct controller *controller, const struct member *old);
/* Restarts the failure timers after the controller itself has stalled, so that no node is declared
 * dead because of that pause. */
void members_restart_timers(struct controller *controller);
void members_on_deadline(struct controller *controller);
uint64_t members_deadline(const struct controller *controller);
/* Returns the reason why a node is declared dead, as a phrase for the log. */
const char *member_evidence(struct controller *controller, const struct meta_node *node);
/* Adds to the decision the nodes that are now dead, and those that are live again. */
void members_decide(struct controller *controller, struct decision *decision);

#endif
