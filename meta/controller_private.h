/* meta/controller_private.h: the controller from inside.
 *
 * Matters wait in lists until a decision takes them; the decision is one CHANGE of the store; when
 * the store has taken it, the state is changed and everybody concerned is told.
 */
#ifndef META_CONTROLLER_PRIVATE_H
#define META_CONTROLLER_PRIVATE_H

#include "base/list.h"
#include "base/machine.h"
#include "meta/state.h"

struct controller;

/* ---- who is there (membership.c) ---- */

struct member_store {
    uint16_t shard;
    uint32_t term;
    uint64_t position;
};
/* A transfer of the whole dictionary to one SQL daemon (dictionary_push.c). */
struct transfer {
    uint64_t id;        /* 0: none is under way */
    uint32_t next_part; /* the part that the daemon will ask for */
    struct reader keys; /* of the entries that have not been sent yet */
    struct arena keys_arena;
};
/* What is known of a node beside the store: gone when the controller is. */
struct member {
    uint16_t node;
    bool is_connected;
    bool is_registered;        /* in this controller's life, with the incarnation in the store */
    bool is_back;              /* heard of while the store says that it is not live */
    uint32_t dead_incarnation; /* proved dead; 0: none */
    uint64_t proved_us;        /* when */
    uint64_t closed_since_us;  /* UINT64_MAX: connected */
    uint64_t suspect_since_us; /* UINT64_MAX: not suspected */
    uint64_t heard_us, beat_us;
    uint64_t answer_us;     /* that the slowest of its last answers to BEAT took, less with each */
    uint64_t seen_revision; /* it logged that revision (R6) */
    uint32_t learned_version, in_use_version; /* SQL daemons: of the dictionary */
    struct member_store *stores;              /* what its logs held when it registered */
    uint32_t store_count;
    struct transfer transfer;
};

struct member *member_of(struct controller *controller, uint16_t node);
void members_on_message(struct controller *controller, const struct message *message);
void members_on_peer(struct controller *controller, const struct peer *peer);
void members_on_answer(struct controller *controller, const struct message *message);
void members_on_suspect(struct controller *controller, const struct suspect *suspect);
/* The store was read: nodes that it calls live have a while to come back. */
void members_on_load(struct controller *controller);
/* Time passed that this controller did not see: nobody is to blame for it. */
void members_forgive(struct controller *controller);
void members_on_deadline(struct controller *controller);
uint64_t members_deadline(const struct controller *controller);
bool incarnation_is_ended(const struct placement *placement, uint32_t incarnation);
/* Why a node of the store is taken for dead. */
const char *member_evidence(struct controller *controller, const struct meta_node *node);
/* Into the decision: nodes that are dead, or back. */
void members_decide(struct controller *controller, struct decision *decision);
/* Every live SQL daemon plans with `version` or a later one; and uses none below it. */
bool members_have_learned(struct controller *controller, uint32_t version);
bool members_have_left(struct controller *controller, uint32_t version);

/* A NOTE for each node and shard that the decision changes; before it is applied (news.c). */
void news_tell(struct controller *controller, const struct decision *decision);

/* ---- who leads (placement.c) ---- */

void placement_decide(struct controller *controller, struct decision *decision);
/* LIST, UNLIST, SYNC: what DECIDED says. */
MUST_USE enum status placement_propose(struct controller *controller, struct decision *decision,
                                       const struct message *message);
/* Whether a primary had better move (PLACEMENT-5). */
bool placement_is_unbalanced(const struct placement *placement);
uint64_t placement_deadline(const struct controller *controller);

/* ---- matters to decide (inbox) ---- */

struct pending_request {
    struct list_link link;
    struct arena pending_request_arena;
    struct message *message; /* REGISTER, PROPOSE or DDL; a copy */
    bool is_decided;         /* by the CHANGE under way */
    enum status status;      /* that its answer will have */
    struct ddl_done done;    /* DDL: the answer */
    uint64_t since_us;       /* it waits */
};

/* ---- the dictionary (dictionary.c, job.c) ---- */

/* SCHEMA messages for all shards of a map, one after the other in each. */
struct schema_item {
    uint8_t change; /* enum schema_change */
    uint32_t table_id, version;
    uint16_t index_id;
    struct slice definition;
    uint64_t revision;
};
struct run_shard {
    uint16_t shard;
    uint32_t item;       /* to be done next */
    uint64_t request_id; /* 0: nothing is under way */
    uint64_t again_us;   /* ask again then */
    uint32_t term;       /* asked in */
};
struct schema_run {
    struct arena run_arena;
    struct schema_item *items;
    uint32_t item_count, item_capacity;
    struct run_shard *shards;
    uint32_t shard_count;
    bool is_active;
    enum status failed; /* a refusal that repeating does not change */
};

enum job_phase {
    JOB_SHARDS = 1, /* a definition enters every shard */
    JOB_DRAIN = 2, /* it is in the dictionary; until nobody uses the version before, and what is new
                       in it is filled */
};
/* Where a job of some kinds is; each step has its phases. */
enum job_step {
    ALTER_BACK = 4,      /* what some shards have taken goes back (JOB-4) */
    REBUILD_FREEZE = 1,  /* the old table becomes read only */
    REBUILD_COPY = 2,    /* nobody writes to it any more; the new one is there and is filled */
    REBUILD_THAW = 3,    /* it did not work: the old one takes writes again */
    EXCHANGE_SETTLE = 5, /* it is made; both tables are still frozen (EXCHANGE-2) */
};
/* The schema change under way, as kept under `job`. */
struct job {
    uint8_t kind; /* enum ddl_kind; 0: none */
    uint8_t phase;
    uint8_t step;   /* enum job_step; 0: another kind */
    uint8_t status; /* of the answer when it ends */
    uint64_t nonce;
    uint16_t node; /* requester */
    uint32_t incarnation;
    uint32_t table_id, old_table_id; /* TRUNCATE, REBUILD: the one that goes */
    uint32_t version;                /* of `current` */
    uint32_t next_index_id;
    uint32_t first_index_id; /* ALTER: the indexes that it adds have this id or a later one */
    struct slice current;    /* definition that is entering, or has entered, the shards */
    struct slice target;     /* that it shall come to */
    /* A REBUILD that is an exchange: what the other table shall come to (else empty), and the place
     * of its partition. */
    struct slice partitioned;
    uint16_t partition;
    uint8_t holds_lock; /* the step that is entering the shards relies on the requester's lock */
};

struct changes {
    struct list queue;   /* struct pending_request: DDL not begun */
    struct list answers; /* struct pending_request: until everybody has learned done.version */
    struct arena job_arena;
    struct job job;
    struct message_header job_request; /* whom to answer; request_id 0: nobody has asked yet */
    bool is_backfilled;                /* DRAIN: the shards have done their part */
    /* of the requester: that the rows meet new constraints */
    bool needs_validation;
    bool is_fill_asked;
    uint8_t fill_answer;  /* 0: none yet; DDL_FILLED, DDL_UNFILLABLE */
    enum status given_up; /* CANCELLED: by the requester (JOB-4) */
    uint64_t since_us;    /* the step began */
    uint32_t wait_s;      /* that it may wait for others; 0: without an end */
    struct schema_run job_run, drop_run, fence_run;
    bool is_fence_due; /* a SQL daemon was declared dead, and some shard may not know it (V5) */
    uint32_t drop_table_id; /* 0: none under way */
    uint64_t request_sequence;
    uint32_t transfer_count; /* begun in this controller's life */
};

void dictionary_open(struct controller *controller);
void dictionary_close(struct controller *controller);
void dictionary_on_load(struct controller *controller);
/* The store has taken a decision that ends the incarnation of a SQL daemon. */
void dictionary_on_daemon_ended(struct controller *controller);
void dictionary_on_ddl(struct controller *controller, const struct message *message);
void dictionary_on_done(struct controller *controller, const struct message *message);
/* Sends what is due; whoever waits for others' LEARNED is answered. */
void dictionary_work(struct controller *controller);
void dictionary_on_peer(struct controller *controller, const struct peer *peer);
uint64_t dictionary_deadline(const struct controller *controller);
void dictionary_decide(struct controller *controller, struct decision *decision);
/* The pairs of a decision were applied. */
void dictionary_on_decided(struct controller *controller);
void dictionary_describe(const struct controller *controller, struct json_builder *json);
void dictionary_answer(struct controller *controller, const struct message_header *request,
                       const struct ddl_done *done);

/* A DDL, put into the decision, or its first step. RENAME: *refused_out counts those looked at. */
MUST_USE enum status ddl_decide(struct decision *decision, const struct message *request,
                                uint32_t *refused_out);

/* ---- the dictionary's way to SQL daemons (dictionary_push.c) ---- */

/* Sends the entries that a decision changes. Call it before the decision is applied. Returns false
 * if they are too large for one message: the caller then calls dictionary_push_to_all after it has
 * applied the decision. */
bool dictionary_push(struct controller *controller, const struct decision *decision);
/* These begin a transfer of the whole dictionary, which replaces one that is under way. */
void dictionary_push_whole(struct controller *controller, uint16_t node);
void dictionary_push_to_all(struct controller *controller);
void dictionary_on_next(struct controller *controller, const struct message *message);
void transfer_end(struct transfer *transfer);

/* The most bytes of definitions that a rename may write anew. The controller holds them several
 * times while it decides. */
#define RENAME_BYTES_MAX (DEFINITION_BYTES_MAX + DEFINITION_BYTES_MAX / 2)

/* ---- one schema change (job_begin.c, job.c) ---- */

/* CREATE, ALTER, TRUNCATE TABLE: checked, and its first step put into the decision. */
MUST_USE enum status job_begin(struct decision *decision, const struct message *request);
/* The next step, if the last one is done. Whether it put anything into the decision. */
bool job_decide(struct controller *controller, struct decision *decision);
/* The store's job is another one, or at another step. */
void job_on_decided(struct controller *controller);
void job_work(struct controller *controller);
/* For rebuild.c. A definition in a job was checked when it came. */
struct table_definition *job_definition(struct slice bytes, struct arena *arena);
struct slice job_definition_bytes(const struct table_definition *definition, struct arena *arena);
/* Foreign keys that name a table whose names change (foreign_key.c): those of one definition,
 * whether there are any; those of all other tables. */
bool foreign_keys_follow(struct table_definition *child, const struct table_definition *before,
                         const struct table_definition *after, struct arena *arena);
void foreign_keys_rename(struct decision *decision, const struct table_definition *before,
                         const struct table_definition *after);
/* The bytes of the definitions that foreign_keys_rename would write. */
uint64_t foreign_keys_rename_bytes(const struct decision *decision,
                                   const struct table_definition *before,
                                   const struct table_definition *after);
/* Has a table that refers to the request's one changed since the requester looked? */
bool foreign_keys_are_newer(const struct decision *decision, const struct ddl *ddl);
uint32_t job_map_of(const struct table_definition *definition);
struct job job_open(const struct message *request);
struct slice job_encode(const struct job *job, struct arena *arena);
/* Ids of a definition that came from outside (JOB-2). `before`: whose ids it may have already, or
 * NULL. */
void job_number(struct decision *decision, struct table_definition *definition,
                const struct table_definition *before, uint32_t *next_index_id);
/* The definition, with the job's version, is what enters the shards next. */
void job_put(struct decision *decision, struct job *job, struct table_definition *definition);
void job_finish(struct decision *decision, const struct job *job);
/* (JOB-4) CANCELLED, TIMEOUT: its requester waits no more. */
MUST_USE enum status job_given_up(const struct controller *controller);
/* When it has waited long enough. */
uint64_t job_late_at(const struct changes *changes);
/* Whether no statement that was planned with a version before the job's can still write. */
bool job_is_drained(struct controller *controller);
/* The requester lives. */
bool job_is_wanted(const struct controller *controller, const struct job *job);

/* ---- the definitions between the one of `now` and an ALTER's target (alter.c) ---- */

/* Rows stay as they are. UNSUPPORTED: they would not read the same under the target. */
MUST_USE enum status alter_check(const struct table_definition *now,
                                 const struct table_definition *target);
/* The definition after the next step, in the arena; false: `now` is there. */
bool alter_next(const struct table_definition *now, const struct table_definition *target,
                struct arena *arena, struct table_definition *next_out);
bool alter_is_done(const struct table_definition *now, const struct table_definition *target);
/* Does `now` have all indexes of the target in public? */
bool alter_has_indexes(const struct table_definition *now, const struct table_definition *target);
/* Has it one of that kind that is written to, and still to be filled? */
bool alter_has_unfilled(const struct table_definition *now, const struct table_definition *target,
                        enum index_kind kind);
/* Not the primary key; NULL: it has none with that id. */
const struct index_definition *alter_index(const struct table_definition *definition, uint32_t id);

/* ---- constraints that an ALTER adds to rows that are there (constraint.c) ---- */

/* `next` has the target's constraints and the indexes of the step behind `now`: the constraints get
 * their states of that step. Whether that is a change. */
bool constraints_step(struct table_definition *next, const struct table_definition *now,
                      const struct table_definition *target, struct arena *arena);
/* Is it a step of constraints, and of nothing else? */
bool constraints_step_alone(const struct table_definition *before,
                            const struct table_definition *after, struct arena *arena);
/* Whether the transactions are over that may have written without a look at those of `current`. The
 * job's run is used for it. */
bool constraints_await(struct controller *controller, const struct table_definition *current,
                       struct arena *arena);

/* ---- the tables that shards have of a definition (stored.c) ---- */

/* A definition's partitions become an array of its own. */
struct partition_definition *stored_own_partitions(struct table_definition *definition,
                                                   struct arena *arena);
/* Partitions, and their unique indexes, that `before` (or NULL) does not have get numbers. */
void stored_number(struct decision *decision, struct table_definition *definition,
                   const struct table_definition *before);
/* `definition` is the target's with other indexes, some of which `now` still has: the numbers,
 * which are by an index's place, follow. */
void stored_follow(struct table_definition *definition, const struct table_definition *target,
                   const struct table_definition *now, struct arena *arena);
/* Partitions and indexes that have numbers lose them: all are new. */
void stored_forget(struct table_definition *definition, struct arena *arena);
/* What shards are told of a definition: `make` for tables that `before` (or NULL) does not have,
 * `alter` for the others that have rows; 0: nothing. */
struct stored_change {
    const struct table_definition *definition, *before;
    uint8_t make, alter; /* enum schema_change */
};
void stored_enter(struct schema_run *run, const struct stored_change *change);
/* Returns the size of the definitions that stored_enter would make in one shard. It stops counting
 * once they are too large. */
uint64_t stored_bytes(const struct table_definition *definition, struct arena *arena);
/* Returns false if the definitions that stored_enter would make are too large together. */
bool stored_fit(const struct table_definition *definition, struct arena *arena);
/* Nothing but partitions is different. */
bool stored_are_kept(const struct table_definition *before, const struct table_definition *after,
                     struct arena *arena);
/* Without a row being written: those of the partitions that stay belong where they are, and their
 * unique keys, which the requester would fill, are the same. */
bool stored_may_change(const struct table_definition *before, const struct table_definition *after);
/* A partition goes, with its rows. */
bool stored_rows_go(const struct table_definition *before, const struct table_definition *after);

/* ---- a change that copies rows (rebuild.c) ---- */

MUST_USE enum status rebuild_begin(struct decision *decision, const struct message *request);
void rebuild_begin_shards(struct controller *controller);
bool rebuild_decide(struct controller *controller, struct decision *decision);
/* The first step, of a job that has its ids and its target. */
void rebuild_freeze(struct decision *decision, struct job *job, const struct table_definition *old);
/* Into the dictionary under a name that no statement can mean; not in any list. */
void rebuild_publish_copy(struct decision *decision, struct table_definition *copy,
                          uint32_t next_index_id);

/* ---- what the steps of a rebuild do beside, when it is an exchange (exchange.c) ---- */

static inline bool job_is_exchange(const struct job *job) { return job->partitioned.size > 0; }
MUST_USE enum status exchange_begin(struct decision *decision, const struct message *request);
/* Is it one that makes no new tables? */
bool exchange_is_swap(const struct job *job, struct arena *arena);
/* `alter`: what the table's shards are told at this step. */
void exchange_begin_shards(struct controller *controller, uint8_t alter);
void exchange_publish(struct decision *decision, const struct job *job);
void exchange_drop_copy(struct decision *decision, const struct job *job);
void exchange_switch(struct controller *controller, struct decision *decision);
/* Whether it put anything into the decision. */
bool exchange_settle(struct controller *controller, struct decision *decision);

/* ---- SCHEMA to all shards (schema_run.c) ---- */

void run_open(struct schema_run *run, struct chunk_source *source);
void run_close(struct schema_run *run);
/* For the shards of this map; items are added next. */
void run_begin(struct controller *controller, struct schema_run *run, uint32_t map_number);
/* The definition's bytes are in run_arena, or outlive the run. */
void run_add(struct schema_run *run, const struct schema_item *item);
bool run_is_done(const struct schema_run *run);
void run_work(struct controller *controller, struct schema_run *run);
/* A connection to the node is new: what it was asked is asked again. */
void run_on_open(struct controller *controller, struct schema_run *run, uint16_t node);
/* false: the answer is not for this run. */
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
    uint64_t retry_at_us, expected_us;
    uint64_t full_since_us; /* the store's disk has no room; 0: it has */
    uint64_t operation_tag; /* of the store operation under way */
    uint64_t tag_last;
    struct arena load_arena; /* of the decision under way */
    struct decision decision;
    bool is_decision_wanted;
    bool is_unbalanced; /* as of the last change of the placement */
    struct list inbox;  /* struct pending_request: REGISTER, PROPOSE */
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
