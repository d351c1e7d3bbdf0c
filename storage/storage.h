/* storage/storage.h: the public interface of the storage engine.
 *
 * A store is the state machine of one storage daemon. It contains the daemon's shard replicas, the
 * redo log that they share, and the agent that talks to the controller. It performs no I/O itself:
 * store_step takes one event, and returns effects that the caller carries out. The effects of
 * store_open begin recovery. The store then registers with the controller, and serves once it has
 * received a configuration.
 *
 * A store asks for a deadline of "now" to mark the end of a turn of the event loop. The caller
 * first delivers all messages that have arrived, and then that deadline. The store then flushes the
 * log and sends its batched records and leader checks (D2, T10).
 */
#ifndef STORAGE_STORAGE_H
#define STORAGE_STORAGE_H

#include "wire/configuration.h"
#include "wire/step.h"

struct json_builder;

struct store;

/* When rows leave memory. Only tests choose another mode than the first. They also assert L2. */
enum eviction_mode {
    EVICT_WHEN_SHORT,
    EVICT_AT_RANDOM, /* some rows, after some steps */
    EVICT_ALWAYS,    /* every eligible row after each step, and changes are flushed promptly */
};

/* A daemon cannot stay within a smaller budget than this. */
#define STORE_HELD_BYTES_MIN (96 * MIB)

/* The length of a backup's promise (T15). It is shorter than the detection of a silent host, so
 * that such a failover never waits for it. */
#define STORE_PROMISE_US 150000
/* The length of a primary's lease, which leaves a margin for the drift of clocks. */
#define STORE_LEASE_US 135000

struct store_options {
    uint16_t node; /* this storage node's id */
    struct slice node_name, node_address, node_host;
    struct slice directory; /* names the disk in messages */
    /* Stores with the same id share a file system, so one cannot help the other when it stalls. 0
     * means that the file system is unknown. */
    uint64_t disk_id;
    /* The disk space that is reserved for the redo log (D6). With 0, the store neither reserves nor
     * measures space. */
    uint64_t disk_reserve_bytes;
    /* The pause between two comparisons of a shard's replicas (R11). With 0, there are none. */
    uint64_t compare_pause_us;
    /* random and new at each start; identifies this process to the controller */
    uint64_t registration_nonce;
    /* The region for rows and indexes, of memory_bytes + memory_spare_bytes. The caller reserves
     * it, and pages are touched on use. */
    uint8_t *memory;
    size_t memory_bytes;       /* the budget for all resident memory (storage/state/budget.h) */
    size_t memory_spare_bytes; /* at most store_spare_bytes */
    size_t process_bytes; /* the part of the budget that the caller needs for code and threads */
    /* Returns free pages of the region to the operating system. It may be NULL. */
    void (*discard_pages)(uint8_t *pages, size_t size);
    /* Announces that these pages of the region will be used soon. It may be NULL. */
    void (*prefault_pages)(uint8_t *pages, size_t size);
    /* Returns the bytes of the messages that wait in the link to a node (M2). It may be NULL. */
    size_t (*unsent_bytes)(void *links, uint16_t node);
    void *links;
    struct chunk_source *source; /* allocator for everything except rows and indexes */
    /* Limit of open transactions in a shard. In this and the following fields, 0 selects the
     * default. */
    uint32_t transaction_count;
    uint32_t table_count;       /* limit of tables in a shard, including index tables */
    uint32_t log_segment_bytes; /* size of a redo log segment */
    uint32_t tail_bytes;        /* applied log that each shard keeps in memory for lagging peers */
    /* The size in bytes of four kinds of piece: a message of a shard's copy to a learner, a block
     * of a checkpoint, a log record with early writes of a large transaction, and a part of a
     * transaction's claim. */
    uint32_t part_bytes;
    uint64_t checkpoint_log_bytes; /* minimum amount of log between two checkpoints */
    uint64_t log_held_bytes; /* maximum log that is retained on disk for peers that catch up */
    uint32_t pace_look_us;   /* how often the lag of catching-up replicas is measured */
    /* A replica that has missed more log bytes than this gets a full copy of the shard instead. 0
     * means no limit. */
    uint64_t log_gap_bytes;
    /* The work that a filter or expression pushed down by a SQL daemon may do in one step
     * (base/work_budget.h). */
    uint32_t step_work;
    uint32_t
        row_lock_count; /* limit of a transaction's locks on unwritten rows in a shard (X12a) */
    uint32_t step_rows; /* rows that a shard may process in one step */
    uint32_t waiting_ops_bytes;  /* the operations that waiting WRITE requests may keep (M3) */
    uint64_t write_buffer_bytes; /* size of each of the two write buffers of the LSM trees */
    uint32_t sorted_block_bytes; /* size of a block of a sorted file, before compression */
    uint64_t seed;               /* the store's only source of randomness */
    uint8_t format_level_max;    /* Tests set this to stand in for another release. */
    uint32_t timeout_scale;      /* The factor for all failure timeouts (N7). 0 means 1. */
    /* How long a primary trusts a leader check: STORE_LEASE_US, or 0 for no leases (T15). The
     * simulator sets more, to stand in for wrong clocks. */
    uint32_t lease_us;
    bool clock_may_stop; /* This host may be paused without its clock counting the pause (T18). */
    enum eviction_mode eviction_mode;
    bool spills_only_large; /* Without it, the tests' eviction modes spill small transactions. */
    /* Tests set this pause between the stages of a checkpoint, to stand in for a large shard. */
    uint32_t capture_pause_us;
    /* Tests set this pause between the steps of a long read, whose work takes no simulated time. */
    uint32_t long_read_pause_us;
    bool compacts_always; /* Tests set this to move rows in memory all the time. */
    bool pairs_writes;    /* It enables storage/state/pairing.h. */
    bool gathers_always;  /* Tests set this to let commits wait for others under any load. */
};

/* Returns the address space that the caller should map after `memory_bytes`. Only changes that are
 * already decided can touch it, such as a failed peer's large prepared transaction. */
size_t store_spare_bytes(size_t memory_bytes);
/* Creates a store and begins recovery. It never fails, because a fatal error is reported as a STOP
 * effect. All memory except the rows comes from options->source. */
struct store *store_open(const struct store_options *options, uint64_t now_us, struct effects *out);
/* Handles one event (a message, a finished disk operation or a deadline), and appends the resulting
 * effects to `out`. */
void store_step(struct store *store, const struct event *event, struct effects *out);
/* Tells the store what to add to an event's now_us to get the microseconds since 1970. It serves
 * only the times in the binlog (S6). The driver calls it whenever
 * store_wants_wall_offset returns true, which is once a second. */
bool store_wants_wall_offset(const struct store *store, uint64_t now_us);
void store_set_wall_offset(struct store *store, uint64_t now_us, uint64_t offset_us);
/* Tells the store which share of the time the host's processors have lately been idle (D2). The
 * driver calls it before each step for which store_wants_host_load returns true. */
bool store_wants_host_load(const struct store *store, uint64_t now_us);
void store_set_host_load(struct store *store, uint64_t now_us, uint32_t idle_percent);
/* Returns whether commits wait for the next deadline, which should then not come late. */
bool store_holds_commits(const struct store *store);
/* Reports the resident memory of the process and its budget, between steps (M1). Returns whether
 * the row cache is smaller than usual until the next call. It needs discard_pages. */
bool store_set_resident(struct store *store, uint64_t bytes, uint64_t budget_bytes);
/* Returns the scheduler of the store's long work. The deadline of a step does not cover that work.
 * The driver passes EVENT_QUANTUM while a quantum of this scheduler lasts (base/scheduler.h). */
struct scheduler *store_scheduler(struct store *store);
/* Tells the store how long its last step took, for the size of quanta and for CPU quotas. The
 * driver calls it after each step before which store_wants_step_time has returned true. */
bool store_wants_step_time(const struct store *store, const struct event *event);
void store_set_step_time(struct store *store, uint64_t step_ns);
/* Makes the store pass its primary roles to backups and leave the in-sync sets, in the following
 * steps. A further call can only shorten the time. The process may exit as soon as store_is_drained
 * returns true, which it does in the first step from `until_us` on at the latest. */
void store_drain(struct store *store, uint64_t now_us, uint64_t until_us, struct effects *out);
bool store_is_drained(const struct store *store);
/* Returns whether the store is ready for an announced rolling restart: it has no primary left. */
bool store_is_prepared(const struct store *store);
/* Frees the store without writing anything. The simulator uses this as a crash. */
void store_close(struct store *store);
/* Adds the node's state to a JSON object, for `tessera status --json`. */
void store_describe(const struct store *store, struct json_builder *json);

#endif
