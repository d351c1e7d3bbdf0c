/* meta/job/ddl_state.h: the controller's in-memory state of all DDL requests and schema changes. */
#ifndef META_JOB_DDL_STATE_H
#define META_JOB_DDL_STATE_H

#include "base/machine.h"
#include "meta/job/schema_run.h"

/* Gives new shards the definitions of all tables (shard_load.c). */
struct shard_load {
    struct machine machine;
    uint64_t revision;   /* The configuration's revision at the last check for new shards. */
    uint16_t last_shard; /* The new shards up to this id are receiving the definitions. */
    struct schema_run run;
    /* The tables that `run` is sending, and the dictionary version of their definitions. */
    uint32_t *run_ids;
    uint32_t run_id_count, run_id_capacity, run_version;
    struct arena pass_arena;
    /* The tables still to send in this pass over the dictionary, and its version at the start. */
    uint32_t *pass_ids;
    uint32_t pass_id_count, pass_version;
    uint64_t again_us;   /* When to try again after a refusal, or 0. */
    enum status refusal; /* The error with which a shard last refused a definition, or OK. */
};

#define NAME_VERSION_COUNT 4096

/* The controller's volatile state for DDL requests. */
struct ddl_state {
    struct list queue; /* The DDL requests that have not started (struct pending_request). */
    /* Finished DDL requests whose reply waits until all SQL daemons have the new dictionary version
     * (struct pending_request). */
    struct list answers;
    struct map daemons;           /* Maps a node number to its struct sql_daemon. */
    struct running_job *jobs;     /* One for each of the META_JOBS_MAX slots (meta/job/job.h). */
    uint32_t turn;                /* The round-robin position among the job slots and the queue. */
    struct running_job *deciding; /* The job whose next step is being stored, or NULL. */
    /* For each hash of a name, the last dictionary version that may have changed it (CLAIM-2). */
    uint32_t name_versions[NAME_VERSION_COUNT];
    /* Maps the key of a database to the last version that has changed one of its names (CLAIM-4).
     * For the other databases, that version is at most forgotten_version. */
    struct map database_versions;
    struct arena versions_arena;
    uint32_t forgotten_version;
    struct schema_run drop_run, fence_run;
    struct shard_load load;
    /* Waits until the system shard retains its log for a new binlog. */
    struct schema_run stream_run;
    /* A SQL daemon was declared dead, and some shard may not know it yet (V5). */
    bool is_fence_due;
    uint32_t drop_table_id; /* The table whose rows the shards are dropping, or 0. */
    /* The cursor in the map of dropped tables, and when the next scan of that map may begin. */
    uint64_t drop_cursor, drop_again_us;
    uint32_t release_version; /* The next value of meta_dictionary.released_version, if higher. */
    uint64_t request_sequence;
    /* The number of dictionary transfers that this controller process has started. */
    uint32_t transfer_count;
};

#endif
