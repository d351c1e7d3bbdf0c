/* meta/controller_private.h: the controller's internal structures and functions.
 *
 * Requests wait in lists until the controller includes them in a decision, which is one
 * compare-and-set on the configuration store or one transaction of the system shard. When that has
 * committed, the controller updates its in-memory state and notifies the affected nodes.
 */
#ifndef META_CONTROLLER_PRIVATE_H
#define META_CONTROLLER_PRIVATE_H

#include "base/list.h"
#include "base/machine.h"
#include "meta/admin.h"
#include "meta/core/event_log.h"
#include "meta/core/placement_store.h"
#include "meta/dictionary/dictionary_store.h"
#include "meta/leader/election.h"
#include "meta/member/clocks.h"
#include "meta/member/reachability.h"
#include "meta/member/registration.h"
#include "meta/member/upgrade.h"
#include "meta/member/zones.h"
#include "meta/placement/binlog.h"
#include "meta/placement/bucket_map.h"
#include "meta/placement/move.h"
#include "meta/placement/recover.h"
#include "meta/placement/shape.h"
#include "meta/state/state.h"

struct controller;

/* ---- membership and failure detection (membership.c) ---- */

/* A transfer of the whole dictionary to one SQL daemon (dictionary_push.c). */
struct transfer {
    uint64_t id;        /* 0 if no transfer is in progress. */
    uint32_t next_part; /* The part that the daemon will request next. */
    struct reader keys; /* The keys of the entries that have not been sent yet. */
    struct arena keys_arena;
};
/* The controller's volatile knowledge about a node. It is not stored, so a controller that restarts
 * has to rebuild it. */
struct member {
    uint16_t node;
    bool is_connected;
    /* The node has registered with this controller process, and its registration number
     * (incarnation) is the one that the configuration store has. */
    bool is_registered;
    /* A notice of death has ended is_connected, but the connection has not closed since. */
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
    /* The newest DDL request from the node, and the incarnation that sent it (DICTIONARY-6). */
    uint64_t ddl_request_id;
    uint32_t ddl_incarnation;
    uint32_t learned_version; /* The newest dictionary version that a SQL daemon has. */
    /* The set of table ids of which its statements still use a definition from before that version.
     */
    struct map outdated;
    /* A backup reads the tables with ids below kept_table_id_end as they were in this dictionary
     * version (B1). Both are 0 if the daemon keeps no snapshot. */
    uint32_t kept_version, kept_table_id_end;
    struct member_clock clock;
    struct member_directory directory; /* Only for a storage node. */
    struct transfer transfer;
    struct member_reach reach;
    struct member_vote vote;
    struct member_move move;
    struct member_program program;
    struct binlog_report binlog_report; /* A stream node's report that awaits a decision. */
};

/* Returns the entry of a node, and creates it if necessary. Returns NULL if the table is full. */
struct member *member_of(struct controller *controller, uint16_t node);
void members_on_message(struct controller *controller, const struct message *message);
void members_on_peer(struct controller *controller, const struct peer *peer);
void members_on_answer(struct controller *controller, const struct message *message);
void members_on_suspect(struct controller *controller, const struct suspect *suspect);
/* Called after the configuration store was loaded. Gives the nodes that it records as live a grace
 * period in which to reconnect. */
void members_on_load(struct controller *controller);
/* A standby that claims the placement calls one of these two before members_on_load. The first
 * counts the time for which each node has not answered its polls, and the second does not
 * (ELECTION-5). */
void members_on_claim(struct controller *controller);
void members_forget_failures(struct controller *controller);
/* Takes over what an earlier role of this process knew about a node's connection (ELECTION-4). */
void member_keep_connection(struct controller *controller, const struct member *old);
/* Restarts the failure timers after the controller itself has stalled, so that no node is declared
 * dead because of that pause. */
void members_restart_timers(struct controller *controller);
void members_on_deadline(struct controller *controller);
uint64_t members_deadline(const struct controller *controller);
/* Returns whether this registration (incarnation) of a SQL daemon was declared dead or has been
 * replaced by a later one. */
bool incarnation_is_ended(const struct placement *placement, uint32_t incarnation);
/* Returns the reason why a node is declared dead, as a phrase for the log. */
const char *member_evidence(struct controller *controller, const struct meta_node *node);
/* Adds to the decision the nodes that are now dead, and those that are live again. */
void members_decide(struct controller *controller, struct decision *decision);
/* Returns whether every live SQL daemon has dictionary version `version` or a later one. */
bool members_have_learned(struct controller *controller, uint32_t version);
/* Returns whether no statement of a live SQL daemon uses, or will use, a definition of one of these
 * tables that the dictionary version `version` no longer has (V3). */
bool members_have_left(struct controller *controller, uint32_t version, const uint32_t *table_ids,
                       uint32_t count);
/* Returns whether a backup may still read the rows or columns that a drop would free (B1). */
bool members_keep(struct controller *controller, const struct meta_drop *drop);
/* Records a SQL daemon's report of its dictionary version and its outdated definitions. */
void member_on_learned(struct controller *controller, struct member *member,
                       const struct learned *learned);

/* Logs a line for each node and shard that the decision changes. Call it before the decision is
 * applied (decision_log.c). */
void decision_log(struct controller *controller, const struct decision *decision);

/* ---- primaries and in-sync sets (placement.c) ---- */

/* Returns whether this incarnation is the node's present one, and is not declared dead. */
bool replica_is_live(const struct placement *placement, uint16_t node, uint32_t incarnation);
/* Returns whether the shard exists and has such a primary. `shard` may be NULL. */
bool shard_has_live_primary(const struct placement *placement,
                            const struct configuration_shard *shard);
/* Forms the node groups, replaces dead primaries, and balances the primaries among the nodes. */
void placement_decide(struct controller *controller, struct decision *decision);
/* Decides a primary's proposal to add or remove an in-sync replica, or to switch its shard to
 * `sync` mode. Returns the status for the DECIDED reply. */
MUST_USE enum status placement_propose(struct controller *controller, struct decision *decision,
                                       const struct message *message);
/* Asks the shard's primary to pass its role and its open transactions to an in-sync backup (E2).
 * It changes nothing in the placement, and may be repeated until the primary has changed. */
void hand_over_request(struct controller *controller, const struct configuration_shard *shard,
                       const struct configuration_replica *successor);
/* Returns whether moving some primary would spread the primaries more evenly (PLACEMENT-5). */
bool placement_is_unbalanced(const struct placement *placement);
uint64_t placement_deadline(const struct controller *controller);

/* ---- requests that wait for a decision ---- */

enum claim_flag {
    CLAIM_EXCLUSIVE = 1, /* Without this flag, the claim is shared. */
    CLAIM_CHECKED = 2,   /* The requester has checked its definition against the name (CLAIM-2). */
    CLAIM_WIDE = 4,      /* The claim excludes all jobs of a database, or of the dictionary. */
};
struct claim {
    uint64_t key;      /* The hash of a name. */
    uint64_t database; /* The key of the name's database. */
    uint8_t flags;
};
/* The names on which a request or job depends, sorted by key (claim.c). */
struct claims {
    struct claim *items;
    uint32_t count;
};

struct pending_request {
    struct list_link link;
    struct arena pending_request_arena;
    struct message *message; /* A copy of the REGISTER, PROPOSE, ADMIN or DDL message. */
    /* The request's decision is part of the write that is in flight. */
    bool is_decided;
    enum status status; /* The status for the reply to a REGISTER, PROPOSE or ADMIN. */
    /* The reply to a storage node that gets no incarnation. `reason` may be NULL. */
    enum node_verdict verdict;
    const char *reason;
    struct slice payload; /* The result of an ADMIN request. */
    struct ddl_done done; /* The reply to a DDL request. */
    uint64_t since_us;    /* When the request arrived. */
    /* Since when a schema change job has been in the way of this DDL request, or 0. */
    uint64_t blocked_since_us;
    uint64_t blocked_us; /* How long its finished job has waited for other sessions. */
    /* The claim of a blocked request that last met a conflict, and its claims with CLAIM_WIDE. They
     * spare the queue the computation of all claims at every decision (DICTIONARY-9). */
    struct claim blocked_claim;
    struct claims wide_claims;
};

/* ---- the data dictionary (dictionary.c) ---- */

/* The contents of one SCHEMA message, which tells a shard to create, alter, backfill or drop a
 * table. */
struct schema_item {
    uint8_t change; /* enum schema_change */
    uint32_t table_id, version;
    uint16_t index_id;
    struct slice definition;
    uint64_t revision;
};
/* The progress of one shard through a list of SCHEMA messages (struct schema_run). */
struct run_shard {
    uint16_t shard;
    uint32_t item;       /* The index of the next item that the shard has to acknowledge. */
    uint64_t request_id; /* The request in flight, or 0. */
    uint64_t again_us;   /* When to send the item again. */
    uint32_t term;       /* The shard's term when the item was last sent. */
    bool was_loading;    /* The shard was still loading then. */
};
/* The shards to which a list of SCHEMA messages goes. */
enum run_scope { RUN_TO_ALL, RUN_TO_SYSTEM, RUN_TO_LOADING };
/* A list of SCHEMA messages that the controller sends to a set of shards. Each shard must process
 * them in order. */
struct schema_run {
    struct arena run_arena;
    struct schema_item *items;
    uint32_t item_count, item_capacity;
    struct run_shard *shards;
    uint32_t shard_count;
    enum run_scope scope;
    /* The placement's revision and shard_load.last_shard from which `shards` was made. */
    uint64_t revision;
    uint16_t last_shard;
    bool is_active;
    bool has_met_missing; /* A loading shard lacks a table that an item changes (SHARD-LOAD-2). */
    bool has_met_busy;    /* A shard has answered that it cannot accept an item yet. */
    enum status failed;   /* A shard's refusal that a retry would not change, or STATUS_OK. */
};

/* Gives new shards the definitions of all tables (shard_load.c). */
struct shard_load {
    struct machine machine;
    uint64_t revision;   /* The last placement that was searched for loading shards. */
    uint16_t last_shard; /* The loading shards up to this id are being served. */
    struct schema_run run;
    /* The tables of the run, and the dictionary version from which their definitions are. */
    uint32_t *run_ids;
    uint32_t run_id_count, run_id_capacity, run_version;
    struct arena pass_arena;
    /* The tables that are left of this pass, and the dictionary version at which it began. */
    uint32_t *pass_ids;
    uint32_t pass_id_count, pass_version;
    uint64_t again_us;   /* When to try again after a refusal, or 0. */
    enum status refusal; /* The last refusal of a shard, until a run succeeds. */
};

#define NAME_VERSION_COUNT 4096

/* The controller's volatile state for DDL requests. */
struct changes {
    struct list queue; /* The DDL requests that have not started (struct pending_request). */
    /* Finished DDL requests whose reply waits until all SQL daemons have the new dictionary version
     * (struct pending_request). */
    struct list answers;
    struct running_job *jobs; /* One for each of the META_JOBS_MAX slots (meta/job/job.h). */
    uint32_t turn; /* The slot that is served first in the next decision, or else the queue. */
    struct running_job *deciding; /* The job whose step the current decision has, or NULL. */
    /* For each hash of a name, the last dictionary version that may have changed it (CLAIM-2). */
    uint32_t name_versions[NAME_VERSION_COUNT];
    /* Maps the key of a database to the last version that has changed one of its names (CLAIM-4).
     * For the other databases, that version is at most forgotten_version. */
    struct map database_versions;
    struct arena versions_arena;
    uint32_t forgotten_version;
    struct schema_run drop_run, fence_run;
    struct shard_load load;
    struct schema_run stream_run; /* Waits until the system shard keeps its log (stream.c). */
    /* A SQL daemon was declared dead, and some shard may not know it yet (V5). */
    bool is_fence_due;
    uint32_t drop_table_id; /* The table whose rows the shards are dropping, or 0. */
    /* The place of the current pass in the map of drops, and when the next pass may begin. */
    uint64_t drop_cursor, drop_again_us;
    uint64_t request_sequence;
    /* The number of dictionary transfers that this controller process has started. */
    uint32_t transfer_count;
};

void dictionary_open(struct controller *controller);
void dictionary_close(struct controller *controller);
/* Answers LOCK_WAITS with the DDL requests that wait for other sessions (wait_list.c). */
void wait_list_answer(struct controller *controller, const struct message *message);
/* Charges the time from the previous step to `now_us` to the jobs that wait for other sessions. */
void wait_list_count_time(struct controller *controller, uint64_t now_us);
/* Sends a job's reply to its requester, with the time for which the job was blocked. */
void wait_list_answer_job(struct controller *controller, struct running_job *running,
                          struct ddl_done done);
void dictionary_on_load(struct controller *controller);
/* Called when the configuration store has committed a decision that declares a SQL daemon dead or
 * replaces its registration. */
void dictionary_on_daemon_ended(struct controller *controller);
void dictionary_on_ddl(struct controller *controller, const struct message *message);
void dictionary_on_done(struct controller *controller, const struct message *message);
/* Sends the SCHEMA messages that are due. Also answers the DDL requests that have timed out, and
 * those whose result all SQL daemons have received. */
void dictionary_work(struct controller *controller);
void dictionary_on_peer(struct controller *controller, const struct peer *peer);
uint64_t dictionary_deadline(const struct controller *controller);
void dictionary_decide(struct controller *controller, struct decision *decision);
/* Called after a decision that changed the dictionary has been applied to the in-memory state. */
void dictionary_on_decided(struct controller *controller);
/* Fails the requests of a decision that the system shard could not store. Returns whether there
 * were any. A job that has not committed rolls back (JOB-5). */
bool dictionary_on_refused(struct controller *controller, enum status status);
/* Called while the system shard does not answer. Ends the waits of the running jobs' requesters,
 * and of the requests that arrived before `since_us`. */
void dictionary_on_stalled(struct controller *controller, uint64_t since_us);
void dictionary_describe(const struct controller *controller, struct json_builder *json);
void dictionary_answer(struct controller *controller, const struct message_header *request,
                       const struct ddl_done *done);

/* Adds a DDL request's dictionary changes to the decision, or the first step if the change needs
 * several. If a RENAME fails, *refused_out is the number of its renames that were examined. With
 * STATUS_DENIED, it is the exceeded limit (enum ddl_excess). */
MUST_USE enum status ddl_decide(struct decision *decision, const struct message *request,
                                uint32_t *refused_out);

/* ---- requests with a list of changes (ddl_list.c) ---- */

/* An iterator over the changes of a request. A request that is not a DDL_LIST has one change. */
struct ddl_parts {
    const struct ddl *request;
    struct reader reader;
    uint32_t count; /* The number of changes so far. */
};
struct ddl_parts ddl_parts_of(const struct ddl *request);
/* Returns the next change in the form of a request of its own, or false after the last one. */
bool ddl_parts_next(struct ddl_parts *parts, struct ddl *part_out);
/* Adds all changes of the request to the decision, or refuses it and adds none. */
MUST_USE enum status ddl_list_decide(struct decision *decision, const struct ddl *request);

/* ---- sending the dictionary to SQL daemons (dictionary_push.c) ---- */

/* Sends the entries that a decision changes. Call it before the decision is applied. Returns false
 * if they are too large for one message: the caller then calls dictionary_push_to_all after it has
 * applied the decision. */
bool dictionary_push(struct controller *controller, const struct decision *decision);
/* These begin a transfer of the whole dictionary, which replaces one that is under way. */
void dictionary_push_whole(struct controller *controller, uint16_t node);
void dictionary_push_to_all(struct controller *controller);
void dictionary_on_next(struct controller *controller, const struct message *message);
void transfer_end(struct transfer *transfer);

/* ---- sending SCHEMA messages to all shards (schema_run.c) ---- */

void run_open(struct schema_run *run, struct chunk_source *source);
void run_close(struct schema_run *run);
/* Starts an empty list of SCHEMA messages. Add the messages with run_add. */
void run_begin(struct controller *controller, struct schema_run *run, enum run_scope scope);
/* Appends an item. The bytes of its definition must be in run_arena or outlive the run. */
void run_add(struct schema_run *run, const struct schema_item *item);
bool run_is_done(const struct schema_run *run);
void run_work(struct controller *controller, struct schema_run *run);
/* Schedules the unanswered messages for a node to be sent again, because its connection is new. */
void run_on_open(struct controller *controller, struct schema_run *run, uint16_t node);
/* Handles a shard's reply. Returns false if it does not answer one of the SCHEMA messages in `run`.
 */
bool run_on_done(struct controller *controller, struct schema_run *run,
                 const struct message *message);
uint64_t run_deadline(const struct schema_run *run);

/* ---- giving new shards the table definitions (shard_load.c) ---- */

void shard_load_open(struct controller *controller);
void shard_load_close(struct controller *controller);
/* Begins anew, because the dictionary has been loaded again. */
void shard_load_reset(struct controller *controller);
/* Call this only while no write of the dictionary is in flight, and before any other run works. */
void shard_load_work(struct controller *controller);
uint64_t shard_load_deadline(const struct controller *controller);
/* Ends the stage is_loading of the shards that have all definitions. */
void shard_load_decide(const struct controller *controller, struct decision *decision);

/* ---- the controller ---- */

struct controller {
    struct controller_options options;
    struct arena process_arena;
    struct effects *out;
    uint64_t now_us;
    uint64_t failure_us;
    uint64_t tag_last;
    struct election election;
    struct placement_store placement_store;
    uint32_t failing_members; /* The last mask of controller_set_failing_members. */
    struct event_log *event_log;
    /* controller_start_over clears all fields from here on. */
    struct arena controller_arena;
    struct machine machine;
    struct meta_state state;
    /* When to read the configuration store again, and when the next call of controller_step is
     * expected. A much later call shows that the controller has stalled. */
    uint64_t retry_at_us, expected_us;
    uint64_t resumed_us;     /* When the controller last went on after such a stall. */
    const char *stop_reason; /* Why the placement must not be used, or NULL. */
    struct log_floors log_floors;
    struct recover recover;
    uint64_t full_since_us;  /* When the store's disk became full, or 0 if it has space. */
    uint64_t operation_tag;  /* The tag of the store operation in flight, or 0. */
    struct arena load_arena; /* The memory of the current placement decision. */
    struct decision decision;
    /* Something has happened that may need a decision of either kind. The wish is moved to
     * is_placement_due and to dictionary_store, which decide when their last write has ended. */
    bool is_decision_wanted;
    bool is_placement_due;
    struct dictionary_store dictionary_store;
    /* The primaries were unevenly spread after the last change of the placement. */
    bool is_unbalanced;
    struct list inbox; /* The waiting REGISTER and PROPOSE requests (struct pending_request). */
    struct list free_pending_requests;
    struct member *members;
    uint32_t member_count;
    struct map member_by_node;
    uint64_t reviewed_us; /* When a step last looked at all members (controller_defers_review). */
    uint64_t placement_changed_us, beat_at_us;
    struct clocks clocks;
    uint64_t balance_tried_us; /* When balancing last looked for a primary to move. */
    uint32_t balance_place;    /* The index of the shard at which it looks first next time. */
    uint64_t lease_until_us;   /* When the lease on restarts ends, or 0 if that is unknown. */
    struct reachability reachability;
    struct zones zones;
    struct moves moves;
    uint64_t binlog_tick_us; /* When to look at the dead members of the binlog again. */
    struct shape shape;
    struct bucket_map bucket_map;
    struct bucket_orders bucket_orders;
    struct changes changes;
};

/* Drops all requests and all state, as a restart would (ELECTION-4). */
void controller_start_over(struct controller *controller);
struct message *controller_message(struct controller *controller, enum message_kind kind,
                                   uint16_t to_node);
struct message *controller_message_to_shard(struct controller *controller, enum message_kind kind,
                                            const struct configuration_shard *shard);
struct pending_request *pending_request_take(struct controller *controller,
                                             const struct message *message);
void pending_request_give(struct controller *controller, struct pending_request *pending_request);
void controller_push_configuration(struct controller *controller, uint16_t node);
/* Makes both kinds of decision due if is_decision_wanted is set, and clears it. */
void controller_take_decision_wish(struct controller *controller);
/* Tells the registered SQL daemons the version of the dictionary that has just been loaded (V5). */
void controller_confirm_registrations(struct controller *controller);

#endif
