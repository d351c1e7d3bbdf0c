/* meta/controller_private.h: the controller's internal structures and functions.
 *
 * Requests wait in lists until the controller includes them in a decision, which is one
 * compare-and-set on the configuration store. When the store has committed it, the controller
 * updates its in-memory state and notifies the affected nodes.
 */
#ifndef META_CONTROLLER_PRIVATE_H
#define META_CONTROLLER_PRIVATE_H

#include "base/list.h"
#include "base/machine.h"
#include "meta/state.h"

struct controller;

/* ---- membership and failure detection (membership.c) ---- */

/* The end of one shard's log on a storage node, as reported when the node registered. */
struct member_store {
    uint16_t shard;
    uint32_t term;
    uint64_t position;
};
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
    bool is_back; /* The node has sent a message although it was declared dead. */
    /* The node's registration number (incarnation) whose process is known to have exited, or 0. */
    uint32_t dead_incarnation;
    /* When the controller learned that the process of dead_incarnation had exited. */
    uint64_t exit_noticed_us;
    uint64_t closed_since_us; /* When the connection closed. UINT64_MAX while it is open. */
    /* When the node came under suspicion. UINT64_MAX if it is not suspected. */
    uint64_t suspect_since_us;
    /* When the node's last message arrived, and when the last heartbeat was sent to it. */
    uint64_t heard_us, beat_us;
    uint64_t answer_us; /* A decaying maximum of the node's heartbeat round-trip times. */
    /* The revision of the cluster configuration that the node had logged when it registered. A
     * revision above the controller's shows that the configuration store is an old copy (R6). */
    uint64_t seen_revision;
    uint64_t refused_nonce; /* The last registration whose refusal was logged. */
    /* The newest dictionary version that a SQL daemon has, and the oldest one that its statements
     * still use. */
    uint32_t learned_version, in_use_version;
    struct member_store *stores; /* The log positions that the node reported when it registered. */
    uint32_t store_count;
    struct transfer transfer;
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
/* Returns whether no live SQL daemon still uses a dictionary version below `version`. */
bool members_have_left(struct controller *controller, uint32_t version);

/* Logs a line for each node and shard that the decision changes. Call it before the decision is
 * applied (decision_log.c). */
void decision_log(struct controller *controller, const struct decision *decision);

/* ---- primaries and in-sync sets (placement.c) ---- */

/* Forms the node groups, replaces dead primaries, and balances the primaries among the nodes. */
void placement_decide(struct controller *controller, struct decision *decision);
/* Decides a primary's proposal to add or remove an in-sync replica, or to switch its shard to
 * `sync` mode. Returns the status for the DECIDED reply. */
MUST_USE enum status placement_propose(struct controller *controller, struct decision *decision,
                                       const struct message *message);
/* Returns whether moving some primary would spread the primaries more evenly (PLACEMENT-5). */
bool placement_is_unbalanced(const struct placement *placement);
uint64_t placement_deadline(const struct controller *controller);

/* ---- requests that wait for a decision ---- */

struct pending_request {
    struct list_link link;
    struct arena pending_request_arena;
    struct message *message; /* A copy of the REGISTER, PROPOSE or DDL message. */
    /* The request's decision is part of the write to the configuration store that is in flight. */
    bool is_decided;
    enum status status;   /* The status for the reply to a REGISTER or PROPOSE. */
    struct ddl_done done; /* The reply to a DDL request. */
    uint64_t since_us;    /* When the request arrived. */
};

/* ---- the data dictionary (dictionary.c, job.c) ---- */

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
};
/* A list of SCHEMA messages that the controller sends to a set of shards. Each shard must process
 * them in order. */
struct schema_run {
    struct arena run_arena;
    struct schema_item *items;
    uint32_t item_count, item_capacity;
    struct run_shard *shards;
    uint32_t shard_count;
    bool is_active;
    enum status failed; /* A shard's refusal that a retry would not change, or STATUS_OK. */
};

enum job_phase {
    /* The table definition of the schema change's current step is being sent to every shard. */
    JOB_SHARDS = 1,
    /* The table definition of the current step is in the dictionary. The schema change waits until
     * no statement uses the previous dictionary version, and until new indexes are filled. */
    JOB_DRAIN = 2,
};
/* The named steps of a schema change job. A step goes through the phases of enum job_phase. */
enum job_step {
    /* An ALTER TABLE is being rolled back, so the shards return to the table definition that the
     * dictionary has (JOB-4). */
    ALTER_BACK = 4,
    REBUILD_FREEZE = 1, /* The table that is to be copied becomes read-only. */
    /* The old table has no writers left, and its rows are copied to the new table. */
    REBUILD_COPY = 2,
    REBUILD_THAW = 3, /* The copy has failed, and the old table becomes writable again. */
    /* EXCHANGE PARTITION has swapped the table and the partition. Both stay read-only until the
     * statements from before the swap have ended (EXCHANGE-2). */
    EXCHANGE_SETTLE = 5,
};
/* The schema change in progress. It is stored under the key `job`, so it survives a restart of the
 * controller. */
struct job {
    uint8_t kind; /* An enum ddl_kind, or 0 if there is no job. */
    uint8_t phase;
    uint8_t step;   /* An enum job_step, or 0 for a step that has no name. */
    uint8_t status; /* The status that the requester gets when the job ends. */
    uint64_t nonce;
    uint16_t node; /* The SQL daemon that requested the change. */
    uint32_t incarnation;
    /* For TRUNCATE and a rebuild, old_table_id is the table that is replaced. */
    uint32_t table_id, old_table_id;
    uint32_t version; /* The dictionary version of the current step. */
    uint32_t next_index_id;
    uint32_t first_index_id; /* The indexes that an ALTER adds have this id or a higher one. */
    struct slice current;    /* The encoded definition of the current step. */
    struct slice target;     /* The encoded definition that the table has when the job succeeds. */
    /* For EXCHANGE PARTITION, the target definition of the partitioned table and the index of the
     * partition. The definition is empty for all other jobs. */
    struct slice partitioned;
    uint16_t partition;
    /* The session that requested the change holds a table lock, and the step that is being sent to
     * the shards relies on that lock to keep transactions away. */
    uint8_t holds_lock;
};

/* The controller's volatile state for DDL requests. */
struct changes {
    struct list queue; /* The DDL requests that have not started (struct pending_request). */
    /* Finished DDL requests whose reply waits until all SQL daemons have the new dictionary version
     * (struct pending_request). */
    struct list answers;
    struct arena job_arena;
    struct job job;
    /* The header of the DDL request that gets the running schema change's reply. Its request_id is
     * 0 if no SQL daemon is waiting for one. */
    struct message_header job_request;
    /* In the phase JOB_DRAIN, the shards have finished backfilling new indexes, or have finished
     * waiting for older transactions before a constraint is validated. */
    bool is_backfilled;
    /* The SQL daemon that requested the change must check that the existing rows satisfy the new
     * constraints. */
    bool needs_validation;
    /* The SQL daemon that requested the change has been told to backfill unique indexes, copy rows
     * or validate constraints. */
    bool is_fill_requested;
    /* The result that the requesting SQL daemon has reported for its backfill, copy or validation.
     * It is DDL_FILLED for success, DDL_UNFILLABLE for failure, or 0 for none yet. */
    uint8_t fill_answer;
    enum status given_up; /* STATUS_CANCELLED if the requester has cancelled the job (JOB-4). */
    uint64_t since_us;    /* When the current phase of the job began. */
    /* How long a phase may wait for other sessions, in seconds. 0 means no limit. */
    uint32_t wait_s;
    struct schema_run job_run, drop_run, fence_run;
    /* A SQL daemon was declared dead, and some shard may not know it yet (V5). */
    bool is_fence_due;
    uint32_t drop_table_id; /* The table whose rows the shards are dropping, or 0. */
    uint64_t request_sequence;
    /* The number of dictionary transfers that this controller process has started. */
    uint32_t transfer_count;
};

void dictionary_open(struct controller *controller);
void dictionary_close(struct controller *controller);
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
void dictionary_describe(const struct controller *controller, struct json_builder *json);
void dictionary_answer(struct controller *controller, const struct message_header *request,
                       const struct ddl_done *done);

/* Adds a DDL request's dictionary changes to the decision, or the first step if the change needs
 * several. If a RENAME fails, *refused_out is the number of its renames that were examined. With
 * STATUS_DENIED, it is the exceeded limit (enum ddl_excess). */
MUST_USE enum status ddl_decide(struct decision *decision, const struct message *request,
                                uint32_t *refused_out);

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

/* The most bytes of table definitions that a rename may rewrite. The limit bounds the controller's
 * memory, because a decision holds several copies of them. */
#define RENAME_BYTES_MAX (DEFINITION_BYTES_MAX + DEFINITION_BYTES_MAX / 2)

/* ---- schema change jobs (job_begin.c, job.c) ---- */

/* Validates a CREATE, ALTER or TRUNCATE TABLE request, and adds the first step of its job to the
 * decision. */
MUST_USE enum status job_begin(struct decision *decision, const struct message *request);
/* Advances the running schema change if its current phase is complete. Returns whether it added
 * anything to the decision, which is the next write to the configuration store. */
bool job_decide(struct controller *controller, struct decision *decision);
/* Reloads the running schema change from the configuration store's state, and starts its new phase
 * if that has changed. */
void job_on_decided(struct controller *controller);
void job_work(struct controller *controller);
/* Decodes a definition that is part of a job. Decoding cannot fail, because the definition was
 * validated when its request arrived. */
struct table_definition *job_definition(struct slice bytes, struct arena *arena);
struct slice job_definition_bytes(const struct table_definition *definition, struct arena *arena);
/* Updates the foreign keys of `child` when their parent table or its columns are renamed from
 * `before` to `after`. Returns whether `child` references that parent (foreign_key.c). */
bool foreign_keys_follow(struct table_definition *child, const struct table_definition *before,
                         const struct table_definition *after, struct arena *arena);
/* Adds to the decision the new definitions of all other tables that reference a renamed parent. */
void foreign_keys_rename(struct decision *decision, const struct table_definition *before,
                         const struct table_definition *after);
/* Returns the size in bytes of the definitions that foreign_keys_rename would write. */
uint64_t foreign_keys_rename_bytes(const struct decision *decision,
                                   const struct table_definition *before,
                                   const struct table_definition *after);
/* Returns whether a table with a foreign key to the DDL request's table has changed since the
 * dictionary version on which the request is based. */
bool foreign_keys_are_newer(const struct decision *decision, const struct ddl *ddl);
/* Returns the number of the map that assigns a table's hash buckets to shards. Tables of the
 * database `mysql` live in the system shard. */
uint32_t job_map_of(const struct table_definition *definition);
struct job job_open(const struct message *request);
struct slice job_encode(const struct job *job, struct arena *arena);
/* Assigns ids to the new indexes, index tables and partitions of a requested definition (JOB-2).
 * `before` is the table's previous definition, whose ids are kept, or NULL. */
void job_assign_ids(struct decision *decision, struct table_definition *definition,
                    const struct table_definition *before, uint32_t *next_index_id);
/* Makes `definition` the table definition of the schema change's current step, and stamps it with
 * job->version. It then adds the job's new state to the next write to the configuration store. */
void job_put(struct decision *decision, struct job *job, struct table_definition *definition);
/* Deletes the job and records its result, so that a repeated request gets the same reply. */
void job_finish(struct decision *decision, const struct job *job);
/* Returns STATUS_OK while the job should continue. Returns CANCELLED, TIMEOUT or ABORTED if its
 * requester has cancelled it, has waited too long, or died before it validated the rows (JOB-4). */
MUST_USE enum status job_given_up(const struct controller *controller);
/* Returns the time at which the job's current phase times out, or UINT64_MAX. */
uint64_t job_timeout_at(const struct changes *changes);
/* Returns whether no statement can write any more that was planned with a dictionary version from
 * before the schema change's current step. */
bool job_is_drained(struct controller *controller);
/* Returns whether the SQL daemon that requested the schema change is still live, and has not
 * registered anew since. */
bool job_requester_is_live(const struct controller *controller, const struct job *job);

/* ---- the intermediate definitions of an online ALTER TABLE (alter.c) ---- */

/* Returns STATUS_OK if the stored rows are also valid under `target`. Returns STATUS_UNSUPPORTED if
 * they would have to be rewritten. */
MUST_USE enum status alter_check(const struct table_definition *now,
                                 const struct table_definition *target);
/* Computes in the arena the table definition for the next step of an online ALTER TABLE from `now`
 * to `target`. Returns false if no index or constraint changes its state in that step. */
bool alter_next(const struct table_definition *now, const struct table_definition *target,
                struct arena *arena, struct table_definition *next_out);
bool alter_is_done(const struct table_definition *now, const struct table_definition *target);
/* Returns whether all indexes of the definition `target` are fully built and readable in the
 * definition `now`. */
bool alter_has_indexes(const struct table_definition *now, const struct table_definition *target);
/* Returns whether `now` has a new index of this kind that is write-only and still needs a backfill.
 */
bool alter_has_unfilled(const struct table_definition *now, const struct table_definition *target,
                        enum index_kind kind);
/* Returns the secondary index with this id, or NULL. */
const struct index_definition *alter_index(const struct table_definition *definition, uint32_t id);

/* ---- adding constraints to a table that has rows (constraint.c) ---- */

/* Sets the states of the new constraints in `next`, which is the table definition for the step
 * after `now` in an online ALTER TABLE. On entry, `next` has the constraints of the final
 * definition `target`, and its own index states. Returns whether constraints begin or cease to
 * await validation in this step. */
bool constraints_step(struct table_definition *next, const struct table_definition *now,
                      const struct table_definition *target, struct arena *arena);
/* Returns whether the step from `before` to `after` changes constraints and nothing else. */
bool constraints_step_alone(const struct table_definition *before,
                            const struct table_definition *after, struct arena *arena);
/* Returns whether all transactions have ended that may have written without checking the new
 * constraints of `current`. Until then, it uses the job's schema_run to ask the shards. */
bool constraints_await(struct controller *controller, const struct table_definition *current,
                       struct arena *arena);

/* ---- the physical tables that shards store for a definition (stored.c) ---- */

/* Gives the definition a private copy of its partition array, and returns it for modification. */
struct partition_definition *stored_own_partitions(struct table_definition *definition,
                                                   struct arena *arena);
/* Assigns table ids to those partitions of `definition`, and to those internal tables of its unique
 * indexes, that the previous definition `before` does not have. `before` may be NULL. */
void stored_assign_ids(struct decision *decision, struct table_definition *definition,
                       const struct table_definition *before);
/* Updates each partition's array of index table ids to match the index list of `definition`. An
 * index table is the internal table that enforces a unique index. `definition` is an intermediate
 * step of an ALTER TABLE from `now` to `target`, and each id comes from `target`, or else from
 * `now`. */
void stored_follow(struct table_definition *definition, const struct table_definition *target,
                   const struct table_definition *now, struct arena *arena);
/* Clears the ids of all partitions and indexes, so that they get new ones. */
void stored_clear_ids(struct table_definition *definition, struct arena *arena);
/* Describes the SCHEMA messages that bring the shards from the table definition `before`, which may
 * be NULL, to `definition`. A partition or other physical table that is new gets the change `make`.
 * An existing one gets the change `alter`, unless that is 0 or the table is the internal table of a
 * unique index. */
struct stored_change {
    const struct table_definition *definition, *before;
    uint8_t make, alter; /* enum schema_change */
};
void stored_enter(struct schema_run *run, const struct stored_change *change);
/* Returns the total size of the definitions that one shard would store for this table, which has
 * one for each partition and unique index. It stops counting once they are too large. */
uint64_t stored_bytes(const struct table_definition *definition, struct arena *arena);
/* Returns false if the definitions that a shard would store for this table's partitions and unique
 * indexes are too large together. */
bool stored_fit(const struct table_definition *definition, struct arena *arena);
/* Returns whether two definitions of a partitioned table differ only in their partitions. */
bool stored_are_kept(const struct table_definition *before, const struct table_definition *after,
                     struct arena *arena);
/* Returns whether the change of partitions needs no row to be written. That requires that the rows
 * of each remaining partition still belong there, and that a partitioned table gets no new unique
 * index. */
bool stored_may_change(const struct table_definition *before, const struct table_definition *after);
/* Returns whether the change drops a partition, and thus its rows. */
bool stored_drops_partition(const struct table_definition *before,
                            const struct table_definition *after);

/* ---- ALTER TABLE by copying the rows (rebuild.c) ---- */

MUST_USE enum status rebuild_begin(struct decision *decision, const struct message *request);
void rebuild_begin_shards(struct controller *controller);
bool rebuild_decide(struct controller *controller, struct decision *decision);
/* Adds the first step of a table copy to the decision, which makes the old table read-only. The job
 * must already have its table ids and its target definition. */
void rebuild_freeze(struct decision *decision, struct job *job, const struct table_definition *old);
/* Adds the new table of a rebuild to the dictionary, as a hidden table whose name no statement can
 * refer to. */
void rebuild_publish_copy(struct decision *decision, struct table_definition *copy,
                          uint32_t next_index_id);

/* ---- the additional work of a rebuild for EXCHANGE PARTITION (exchange.c) ---- */

static inline bool job_is_exchange(const struct job *job) { return job->partitioned.size > 0; }
MUST_USE enum status exchange_begin(struct decision *decision, const struct message *request);
/* Returns whether the job is an EXCHANGE PARTITION that only swaps the ids of the table and the
 * partition, and so copies no rows. */
bool exchange_is_swap(const struct job *job, struct arena *arena);
/* Adds the SCHEMA messages for the exchanged partition to the current step of an EXCHANGE
 * PARTITION. `alter` is the enum schema_change that the unpartitioned table gets in this step. */
void exchange_begin_shards(struct controller *controller, uint8_t alter);
void exchange_publish(struct decision *decision, const struct job *job);
void exchange_drop_copy(struct decision *decision, const struct job *job);
void exchange_switch(struct controller *controller, struct decision *decision);
/* Finishes an EXCHANGE PARTITION that has swapped table ids, once the statements from before the
 * swap have ended. Returns whether it added anything to the decision. */
bool exchange_settle(struct controller *controller, struct decision *decision);

/* ---- sending SCHEMA messages to all shards (schema_run.c) ---- */

void run_open(struct schema_run *run, struct chunk_source *source);
void run_close(struct schema_run *run);
/* Starts an empty list of SCHEMA messages for all shards that the bucket-to-shard map `map_number`
 * uses. Add the messages with run_add. */
void run_begin(struct controller *controller, struct schema_run *run, uint32_t map_number);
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

/* ---- the controller ---- */

struct controller {
    struct controller_options options;
    struct arena controller_arena;
    struct machine machine;
    struct meta_state state;
    struct effects *out;
    uint64_t now_us;
    uint64_t failure_us;
    /* When to read the configuration store again, and when the next call of controller_step is
     * expected. A much later call shows that the controller has stalled. */
    uint64_t retry_at_us, expected_us;
    uint64_t full_since_us; /* When the store's disk became full, or 0 if it has space. */
    uint64_t operation_tag; /* The tag of the store operation in flight, or 0. */
    uint64_t tag_last;
    struct arena load_arena; /* The memory of the current decision. */
    struct decision decision;
    bool is_decision_wanted;
    /* The primaries were unevenly spread after the last change of the placement. */
    bool is_unbalanced;
    struct list inbox; /* The waiting REGISTER and PROPOSE requests (struct pending_request). */
    struct list free_pending_requests;
    struct member *members;
    uint32_t member_count;
    uint64_t placement_changed_us, beat_at_us;
    struct changes changes;
};

struct message *controller_message(struct controller *controller, enum message_kind kind,
                                   uint16_t to_node);
struct message *controller_message_to_shard(struct controller *controller, enum message_kind kind,
                                            const struct configuration_shard *shard);
struct pending_request *pending_request_take(struct controller *controller,
                                             const struct message *message);
void pending_request_give(struct controller *controller, struct pending_request *pending_request);
void controller_push_configuration(struct controller *controller, uint16_t node);

#endif
