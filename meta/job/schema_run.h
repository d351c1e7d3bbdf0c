/* meta/job/schema_run.h: sends a list of schema changes to a set of shards, with retries. */
#ifndef META_JOB_SCHEMA_RUN_H
#define META_JOB_SCHEMA_RUN_H

#include "meta/state/state.h"

/* The contents of one SCHEMA message, which tells a shard to create, alter, backfill or drop a
 * table. */
struct schema_item {
    uint8_t change; /* enum schema_change */
    uint32_t table_id, version;
    uint16_t index_id;
    struct slice definition;
    uint64_t revision;
};

/* The progress of one shard through a list of schema changes (struct schema_run). */
struct run_shard {
    uint16_t shard;
    uint32_t item;       /* The index of the next message that the shard has to acknowledge. */
    uint64_t request_id; /* The request in flight, or 0. */
    uint64_t again_us;   /* When to resend that message. */
    uint32_t term;       /* The shard's term when that message was last sent. */
    bool was_loading;    /* At the last send, the shard was new and still lacked some tables. */
};

/* The schema changes go to all shards, the system shard, or new shards that lack tables. */
enum run_scope { RUN_TO_ALL, RUN_TO_SYSTEM, RUN_TO_LOADING };

/* A list of schema changes that the controller sends to a set of shards. Each shard must process
 * them in order. */
struct schema_run {
    struct arena run_arena;
    struct schema_item *items;
    uint32_t item_count, item_capacity;
    struct run_shard *shards;
    uint32_t shard_count;
    enum run_scope scope;
    /* `shards` is rebuilt when this configuration revision or the highest new shard id changes. */
    uint64_t revision;
    uint16_t last_shard;
    bool is_active;
    bool has_met_missing; /* A new shard has answered that it does not have the table yet. */
    bool has_met_busy;    /* A shard has answered that it cannot accept a change yet. */
    enum status failed;   /* A shard's refusal that a retry would not change, or STATUS_OK. */
};

void run_open(struct schema_run *run, struct chunk_source *source);
void run_close(struct schema_run *run);
/* Starts an empty list of schema changes for the shards. Add them with run_add. */
void run_begin(struct controller *controller, struct schema_run *run, enum run_scope scope);
/* Appends a schema change. Its table definition must be in run_arena or outlive `run`. */
void run_add(struct schema_run *run, const struct schema_item *item);
bool run_is_done(const struct schema_run *run);
void run_work(struct controller *controller, struct schema_run *run);
/* Schedules the unanswered messages for a node to be sent again, because its connection is new. */
void run_on_open(struct controller *controller, struct schema_run *run, uint16_t node);
/* Handles a shard's reply. Returns false if it answers none of the messages in `run`. */
bool run_on_done(struct controller *controller, struct schema_run *run,
                 const struct message *message);
uint64_t run_deadline(const struct schema_run *run);

/* Describes the SCHEMA messages that bring the shards from the table definition `before`, which may
 * be NULL, to `definition`. A partition or other physical table that is new gets the change `make`.
 * An existing one gets the change `alter`, unless that is 0 or the table is the internal table of a
 * unique index. */
struct physical_change {
    const struct table_definition *definition, *before;
    uint8_t make, alter; /* enum schema_change */
};

void physical_enter(struct controller *controller, struct schema_run *run,
                    const struct physical_change *change);

#endif
