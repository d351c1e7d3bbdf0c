/* meta/job/job.h: schema change jobs, which change a table in several steps (job.c). */
#ifndef META_JOB_JOB_H
#define META_JOB_JOB_H

#include "meta/core/request.h"
#include "meta/job/schema_run.h"

struct ddl_state;

enum job_phase {
    /* The table definition of the schema change's current step is being sent to every shard. */
    JOB_SHARDS = 1,
    /* The table definition of the current step is in the dictionary. The schema change waits until
     * no statement uses the table's previous definition, and until new indexes are filled. */
    JOB_DRAIN = 2,
};
/* The named steps of a schema change job. A step goes through the phases of enum job_phase. */
enum job_step {
    /* An ALTER TABLE is being rolled back, so the shards return to the table definition that the
     * dictionary has (JOB-4). */
    ALTER_BACK = 4,
    ALTER_COMMIT = 8, /* The step that makes all changes of an ALTER TABLE visible (JOB-ALTER-1). */
    REBUILD_FREEZE = 1, /* The table that is to be copied becomes read-only. */
    /* An online rebuild creates the new table. Writers mirror only their deletes to it so far. */
    REBUILD_DELETE_ONLY = 16,
    /* These two come before and after that step if the requester fills the table by a bulk load. */
    REBUILD_LOAD = 17,
    REBUILD_CATCH_UP = 18,
    /* The rows are copied to the new table. The old table either has no writers left, or all of
     * them maintain the new table. */
    REBUILD_COPY = 2,
    REBUILD_THAW = 3, /* The copy has failed, and the old table becomes writable again. */
    /* EXCHANGE PARTITION has swapped the table and the partition. Both stay read-only until the
     * statements from before the swap have ended (EXCHANGE-2). */
    EXCHANGE_SETTLE = 5,
};
/* A schema change in progress. It is stored under the key of its slot (meta/state/state.h), so it
 * survives a restart of the controller. */
struct schema_job {
    uint16_t slot; /* The job's index among the META_JOBS_MAX that may run at once. */
    uint8_t kind;  /* An enum ddl_kind, or 0 if the slot is free. */
    uint8_t phase;
    uint8_t step;   /* An enum job_step, or 0 for a step that has no name. */
    uint8_t status; /* The result that the DDL statement gets when the job ends. */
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
    uint8_t confirms;     /* The commit waits for the requesting SQL daemon's go-ahead. */
    uint8_t is_committed; /* The change is visible to clients, so the job cannot fail any more. */
    struct slice rename;  /* The encoded RENAME TO clause that the commit applies, or empty. */
    uint64_t owner_hash;  /* Identifies the requesting account, or is 0 if that is not known. */
};

/* A job and the controller's volatile knowledge of its progress. */
struct running_job {
    struct arena phase_arena; /* Holds the bytes of `job`, and is reset when a new phase begins. */
    struct schema_job job;
    /* The header of the DDL request that gets the job's reply. Its request_id is
     * 0 if no SQL daemon is waiting for one. */
    struct message_header request;
    /* The shards have finished this step, so the SQL daemon may backfill, copy or validate. */
    bool is_ready;
    /* The job cannot commit without the SQL daemon that requested it. */
    bool needs_requester;
    bool is_online_rebuild; /* The job rebuilds a table while others write to it. */
    /* The SQL daemon that requested the change has been told to backfill unique indexes, copy rows
     * or validate constraints. */
    bool is_fill_requested;
    /* The result that the requesting SQL daemon has reported for its backfill, copy or validation.
     * It is DDL_FILLED for success, DDL_UNFILLABLE for failure, or 0 for none yet. */
    uint8_t fill_answer;
    enum status given_up; /* STATUS_CANCELLED if the DDL statement was cancelled (JOB-4). */
    enum status refusal;  /* Why the system shard could not store the next step, or OK (JOB-5). */
    uint64_t since_us;    /* When the current phase of the job began. */
    /* How long the DDL statement has waited for other sessions since the last reply to it. */
    uint64_t blocked_us;
    /* How long a phase may wait for other sessions, in seconds. 0 means no limit. */
    uint32_t wait_s;
    struct claims claims;
    /* The tables whose outdated definitions must not be in use when the next step begins. */
    uint32_t *drained_ids;
    uint32_t drained_count;
    /* The table's qualified name, and the dictionary quota for its final definition (OWNER-4). */
    struct slice reserved_key;
    uint64_t reserved_bytes;
    struct schema_run run;     /* The messages to the shards in the current phase. */
    uint64_t overdue_again_us; /* When a job that has timed out may next ask for a decision. */
};

/* The most bytes of table definitions that a rename may rewrite. The limit bounds the controller's
 * memory, because a decision holds several copies of them. */
#define RENAME_BYTES_MAX (DEFINITION_BYTES_MAX + DEFINITION_BYTES_MAX / 2)

/* ---- locks on names, which let schema changes run concurrently (claim.c) ---- */

struct claims claims_of_request(const struct controller *controller, const struct ddl *ddl,
                                struct arena *arena);
struct claims claims_of_job(const struct controller *controller, const struct schema_job *job,
                            struct arena *arena);
/* Returns a name lock of `wanted` that conflicts with one of `held`, or NULL. */
const struct claim *claims_conflict(const struct claims *wanted, const struct claims *held);
/* Adds to `to` those locks of `from` that cover a whole database or the whole dictionary. */
void claims_add_wide(struct claims *to, const struct claims *from, struct arena *arena);
/* Records that the dictionary version `version` changes the exclusively locked names. */
void claims_note_change(struct controller *controller, const struct claims *claims,
                        uint32_t version);
/* Assumes that `version` has changed every name, because earlier changes are not known. */
void claims_forget_changes(struct ddl_state *ddl_state, uint32_t version);
/* Returns whether a name that the SQL daemon validated may have changed after `since_version`. */
bool claims_have_changed(const struct ddl_state *ddl_state, const struct claims *claims,
                         uint32_t since_version);

/* ---- the steps of an online rebuild (rebuild_online.c) ---- */

/* Starts an online rebuild by creating the hidden new table. job->target must be set. */
void rebuild_online_begin(struct decision *decision, struct schema_job *job,
                          const struct table_definition *old, struct slice conversion);
bool rebuild_online_decide(struct controller *controller, struct running_job *running,
                           struct decision *decision);
/* Replaces the old table with the new one and finishes the job, in one atomic write (REBUILD-2). */
void rebuild_switch(struct controller *controller, struct running_job *running,
                    struct decision *decision);
/* Drops the new table of a failed rebuild, whether or not it is in the dictionary yet. */
void rebuild_drop_copy(struct controller *controller, struct decision *decision,
                       const struct schema_job *job);

/* ---- schema change jobs (job_begin.c, job.c) ---- */

/* Validates a CREATE, ALTER or TRUNCATE TABLE request, and adds the first step of its job to the
 * decision. */
MUST_USE enum status job_begin(struct decision *decision, const struct message *request);
/* Advances the running schema change if its current phase is complete. Returns whether it added
 * anything to the decision, which is the next write of the dictionary. */
bool job_decide(struct controller *controller, struct running_job *running,
                struct decision *decision);
/* Reloads the running schema change from the stored state, and starts its new phase
 * if that has changed. */
void job_on_decided(struct controller *controller, struct running_job *running);
void job_work(struct controller *controller, struct running_job *running);
/* Decodes a definition that is part of a job. Decoding cannot fail, because the definition was
 * validated when its request arrived. */
struct table_definition *job_definition(struct slice bytes, struct arena *arena);
/* Returns the flags of a table after an ALTER TABLE. The statement's `target` decides those that a
 * user declares, and the controller keeps the others. */
uint32_t job_options_of(const struct table_definition *now, const struct table_definition *target);
/* Adds to the decision the new definitions of all other tables that reference a renamed parent or
 * its renamed columns (foreign_key.c). */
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
/* Returns the shards that have the table's definition. */
enum run_scope job_scope_of(const struct table_definition *definition);
/* Returns a new job for the request, in a free slot. */
struct schema_job job_open(const struct decision *decision, const struct message *request);
void job_store(struct decision *decision, const struct schema_job *job);
/* Assigns ids to the new indexes, index tables and partitions of a requested definition (JOB-2).
 * `before` is the table's previous definition, whose ids are kept, or NULL. */
void job_assign_ids(struct decision *decision, struct table_definition *definition,
                    const struct table_definition *before, uint32_t *next_index_id);
/* Makes `definition` the table definition of the schema change's current step, and stamps it with
 * job->version. It then adds the job's new state to the next write of the dictionary. */
void job_put(struct decision *decision, struct schema_job *job,
             struct table_definition *definition);
/* Deletes the job and records its result, so that a repeated request gets the same reply. */
void job_finish(struct decision *decision, const struct schema_job *job);
/* Returns STATUS_OK while the job should continue. Returns CANCELLED, TIMEOUT or ABORTED if the DDL
 * statement was killed, timed out, or lost its SQL daemon before validating the rows (JOB-4). */
MUST_USE enum status job_given_up(const struct controller *controller,
                                  const struct running_job *running);
/* Returns the time at which the job's current phase times out, or UINT64_MAX. */
uint64_t job_timeout_at(const struct running_job *running);
/* Returns whether all statements that could write with an older definition of the job's tables have
 * ended or are fenced off, so that the next step may begin. */
bool job_is_drained(struct controller *controller, struct running_job *running);
/* Returns whether the SQL daemon has finished this step's backfill or copy, and those rows are on
 * disk. If commits do not wait for fsync, it asks the shards to sync them (V9). */
bool job_is_filled(struct controller *controller, struct running_job *running);
/* Returns whether the SQL daemon that requested the schema change is still live, and has not
 * registered anew since. */
bool job_requester_is_live(const struct controller *controller, const struct schema_job *job);

/* ---- whether an ALTER TABLE must rewrite rows (alter.c) ---- */

/* Returns STATUS_OK if the stored rows are also valid under `target`. Returns STATUS_UNSUPPORTED if
 * they would have to be rewritten. */
MUST_USE enum status alter_check(const struct table_definition *now,
                                 const struct table_definition *target, struct arena *arena);
/* Returns an index of `now` with its columns numbered as in `target`, which must have them. */
struct index_definition alter_index_moved(const struct index_definition *index,
                                          const struct table_definition *now,
                                          const struct table_definition *target,
                                          struct arena *arena);

/* ---- the intermediate definitions of an ALTER TABLE in place (alter_step.c) ---- */

/* Returns whether the new indexes and constraints of `target` can be prepared while the table stays
 * as it is in `now`. */
bool alter_may_prepare(const struct table_definition *now, const struct table_definition *target,
                       struct arena *arena);
/* Computes the next definition before the commit. Returns false if the commit comes next. */
bool alter_prepare(const struct table_definition *now, const struct table_definition *target,
                   struct arena *arena, struct table_definition *next_out);
/* Lets the new indexes of such a step begin with a bulk load, instead of delete-only (V15). */
void alter_prepare_load(struct table_definition *next, const struct table_definition *target,
                        struct arena *arena);
/* Returns the definition at the commit point: `target`, plus the dropped indexes in hidden form. */
struct table_definition alter_commit(const struct table_definition *now,
                                     const struct table_definition *target, struct arena *arena);
/* Computes the next definition after the commit or a failure. It removes what clients do not see,
 * and the indexes whose id is at least `first_gone_id`. Returns false if nothing is left to remove.
 */
bool alter_clean_up(const struct table_definition *now, uint32_t first_gone_id, struct arena *arena,
                    struct table_definition *next_out);
/* A new index is backfilled by each shard for its own rows, or by the SQL daemon that runs the
 * ALTER for the internal table of a UNIQUE or GLOBAL index. */
enum index_filler { FILLER_SHARDS, FILLER_REQUESTER };
/* Returns whether `now` has a new index that is write-only and still needs a backfill by `filler`.
 */
bool alter_has_unfilled(const struct table_definition *now, const struct table_definition *target,
                        enum index_filler filler);

/* ---- the job for an ALTER TABLE in place (job_alter.c) ---- */

/* Returns whether the job's result is decided, so that only its cleanup is left. */
bool job_alter_is_settled(const struct schema_job *job);
/* Begins the step after the definition `now`: the next hidden preparation, or else the commit. */
void job_alter_advance(struct decision *decision, struct schema_job *job,
                       const struct table_definition *now);
/* Continues the job once `decision` writes its step's table definition to the dictionary. */
void job_alter_published(struct decision *decision, struct schema_job *job);
/* Undoes a step that only shards have seen, by sending them the dictionary's definition again. */
void job_alter_go_back(struct decision *decision, struct schema_job *job, enum status status);
/* Advances an ALTER TABLE whose step is in the dictionary. Returns whether it changed anything. */
bool job_alter_decide(struct controller *controller, struct running_job *running,
                      struct decision *decision);

/* ---- the job for CREATE TABLE .. SELECT (job_select.c) ---- */

bool job_is_select(const struct schema_job *job);
/* Shows the new table once it is filled, or drops it on failure. Returns whether it did either. */
bool job_select_decide(struct controller *controller, struct running_job *running,
                       struct decision *decision);

/* ---- DDL requests and renames (ddl.c) ---- */

/* Adds a DDL request's dictionary changes to the decision, or the first step if the change needs
 * several. If a RENAME fails, *refused_out is the number of its renames that were examined. With
 * STATUS_DENIED, it is the exceeded limit (enum ddl_excess). */
MUST_USE enum status ddl_decide(struct decision *decision, const struct message *request,
                                uint32_t *refused_out);

/* Adds the job's rename, if it has one, to the decision that commits it. Call it after the decision
 * has got the table's new definition. */
void rename_with_job(struct decision *decision, struct schema_job *job);

/* ---- adding constraints to a table that has rows (constraint.c) ---- */

/* Returns whether the step from `before` to `after` changes constraints and nothing else. */
bool constraints_step_alone(const struct table_definition *before,
                            const struct table_definition *after, struct arena *arena);
/* Returns whether all transactions have ended that may have written without checking the new
 * constraints of `current`. Until then, it uses the job's schema_run to ask the shards. */
bool constraints_await(struct controller *controller, struct running_job *running,
                       const struct table_definition *current, struct arena *arena);
/* Queues a request that each shard answers once the open transactions that have written to the
 * table have ended. `round` distinguishes several such waits within one step. */
void job_await_writers(struct running_job *running, const struct table_definition *definition,
                       uint16_t round);

/* ---- ALTER TABLE by copying the rows (rebuild.c) ---- */

MUST_USE enum status rebuild_begin(struct decision *decision, const struct message *request);
void rebuild_begin_shards(struct controller *controller, struct running_job *running);
bool rebuild_decide(struct controller *controller, struct running_job *running,
                    struct decision *decision);
/* Adds the first step of a table copy to the decision, which makes the old table read-only. The job
 * must already have its table ids and its target definition. */
void rebuild_freeze(struct decision *decision, struct schema_job *job,
                    const struct table_definition *old);
/* Adds the new table of a rebuild to the dictionary, as a hidden table whose name no statement can
 * refer to. */
void rebuild_publish_copy(struct decision *decision, struct table_definition *copy,
                          uint32_t next_index_id);

/* ---- the additional work of a rebuild for EXCHANGE PARTITION (exchange.c) ---- */

static inline bool job_is_exchange(const struct schema_job *job) {
    return job->partitioned.size > 0;
}
MUST_USE enum status exchange_begin(struct decision *decision, const struct message *request);
/* Returns whether the job is an EXCHANGE PARTITION that only swaps the ids of the table and the
 * partition, and so copies no rows. */
bool exchange_is_swap(const struct schema_job *job, struct arena *arena);
/* Adds the shards' messages for the exchanged partition to the current step of an EXCHANGE
 * PARTITION. `alter` is the enum schema_change that the unpartitioned table gets in this step. */
void exchange_begin_shards(struct controller *controller, struct running_job *running,
                           uint8_t alter);
void exchange_publish(struct decision *decision, const struct schema_job *job);
void exchange_drop_copy(struct decision *decision, const struct schema_job *job);
void exchange_switch(struct running_job *running, struct decision *decision);
/* Finishes an EXCHANGE PARTITION that has swapped table ids, once the statements from before the
 * swap have ended. Returns whether it added anything to the decision. */
bool exchange_settle(struct controller *controller, struct running_job *running,
                     struct decision *decision);

/* ---- DDL requests that wait for other sessions (wait_list.c) ---- */

/* Replies with the DDL requests that wait for other sessions, for SHOW PROCESSLIST. */
void wait_list_answer(struct controller *controller, const struct message *message);
/* Adds the time since the controller's last event to each job that waits for other sessions. */
void wait_list_count_time(struct controller *controller, uint64_t now_us);
/* Sends a job's reply to the SQL daemon, with the time that it waited for other sessions. */
void wait_list_answer_job(struct controller *controller, struct running_job *running,
                          struct ddl_done done);

#endif
