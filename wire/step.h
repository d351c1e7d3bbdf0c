/* wire/step.h: the interface of all state machines, which turn one event into a list of effects.
 *
 *     void shard_step(struct shard *shard, const struct event *event, struct effects *out);
 *
 * One such call is a step. A state machine does no I/O and reads no clock. Its driver carries out
 * the effects, with real sockets and disks in server/ and with simulated ones in sim/. The same
 * code can therefore run in a deterministic simulation.
 *
 *   (STEP-1) The effects of one step have no order. An action that must follow a write has to wait
 *       for that write's EVENT_DISK_DONE.
 *   (STEP-2) The slices in effects point into `out->arena`, which lives until the driver has
 *       carried them out. The bytes of a disk write are the exception. They belong to the state
 *       machine, which must not change them before the write is done.
 *   (STEP-3) deadline_us requests an EVENT_DEADLINE at that time or earlier, and UINT64_MAX
 *       requests none. The deadline of each step replaces that of the previous step.
 *
 * A message and all other slices in an event are valid only until the step returns. Every operation
 * on the disk or on the configuration store produces exactly one completion event with the same
 * tag. Completions arrive in any order.
 */
#ifndef WIRE_STEP_H
#define WIRE_STEP_H

#include "base/log_level.h"
#include "wire/message.h"

/* ---- disk ---- */

/* A state machine identifies a file by its kind and its number. The driver chooses the file name.
 */
enum disk_file_kind {
    DISK_LOG = 1,
    DISK_CHECKPOINT = 2,
    /* A stream node's files. They are written in place, like the log. The upper half of the number
     * is the generation, and the lower half the file (wire/binlog_state.h). */
    DISK_BINLOG = 3,
    DISK_BINLOG_INDEX = 4,
    /* An immutable file of an LSM tree. Like a checkpoint, it is visible once it is published. */
    DISK_SORTED = 5,
    DISK_BINLOG_SPILL = 6, /* A large transaction in a stream node (binlog/file/spill.h). */
};
struct disk_file {
    enum disk_file_kind kind;
    uint64_t number; /* A later file has a higher number. */
};

enum disk_op_kind {
    DISK_LIST, /* Lists all files with their sizes. */
    DISK_READ, /* Reads `size` bytes at `offset`, or fewer at the end of the file. */
    /* Writes `bytes` at `offset`, and creates the file if necessary. It completes when the
     * operating system has accepted the bytes. */
    DISK_WRITE,
    /* Writes like DISK_WRITE and then calls fdatasync, which also makes all earlier completed
     * writes to the file durable. */
    DISK_WRITE_SYNC,
    DISK_SYNC, /* Calls fdatasync, which makes all completed writes to the file durable. */
    /* Makes a finished checkpoint file visible to DISK_LIST. The driver syncs the file, renames it
     * from its temporary name, and syncs the directory. */
    DISK_PUBLISH,
    DISK_REMOVE, /* Unlinks the file. After a crash the file may exist again. */
    /* Resizes the reserve to `size` bytes, as far as the free space allows, and measures the free
     * space. The reserve is disk space that other programs cannot take. A write that finds the disk
     * full takes the space that it needs from the reserve (D6). */
    DISK_RESERVE,
    DISK_TASK, /* Runs `task` on another thread (wire/disk_task.h). */
};
struct disk_task;
struct disk_op {
    enum disk_op_kind kind;
    uint64_t tag; /* Chosen by the state machine and returned in struct disk_done. */
    struct disk_file file;
    uint64_t offset;
    /* The number of bytes for DISK_READ and DISK_RESERVE. For a write of a checkpoint, the bytes
     * that it must leave in the reserve. */
    uint64_t size;
    /* The data to write. It must stay unchanged until the write is done (STEP-2). */
    struct slice bytes;
    /* Commits wait for this DISK_WRITE, so the driver may do it on the event loop's thread. */
    bool is_awaited;
    struct disk_task *task; /* It must stay unchanged until it is done. */
};
struct disk_listed {
    struct disk_file file;
    uint64_t size;
};
/* The completion of a disk operation. The status is OK, NOT_FOUND for a read of a missing file, or
 * CORRUPT for unreadable data. If the disk and the reserve have no space left, a write of a
 * checkpoint completes with FULL, and a write of the log waits until there is space. Any other
 * failed write or sync is never reported, because the driver ends the process instead (D3). */
struct disk_done {
    uint64_t tag;
    enum disk_op_kind kind;
    enum status status;
    struct slice bytes;               /* The result of DISK_READ or DISK_TASK. */
    const struct disk_listed *listed; /* The result of DISK_LIST, sorted by kind and number. */
    uint32_t listed_count;
    uint64_t free_bytes, reserved_bytes; /* The result of DISK_RESERVE. */
};

/* ---- the configuration store, a key-value store for the controller's durable state ---- */

enum config_store_op_kind { STORE_READ, STORE_CHANGE };
enum config_store_place {
    STORE_OWN,    /* The store with which the process was started: SQLite, or an external etcd. */
    STORE_SHARED, /* The cluster's own etcd, to which the placement moves (N1). */
};
struct config_store_pair {
    struct slice key, value; /* In a STORE_CHANGE, an empty value deletes the key. */
    /* In the result of a read, the revision of the key's last change. In a change, the revision
     * that the key must have, where 0 means absent and UINT64_MAX means any. */
    uint64_t revision;
};
struct config_store_op {
    enum config_store_op_kind kind;
    enum config_store_place store;
    uint64_t tag;
    struct slice prefix; /* STORE_READ returns all keys with this prefix, which may be empty. */
    /* STORE_CHANGE writes these pairs in one atomic compare-and-set. */
    const struct config_store_pair *pairs;
    uint32_t pair_count;
};
/* The completion of an operation on the configuration store. The status is OK or one of these:
 *     INVALID          An expected revision did not match, and nothing was changed.
 *     UNKNOWN_OUTCOME  The reply to a change was lost, and the change may even commit later.
 *     UNAVAILABLE      Nothing was done.
 */
struct config_store_done {
    uint64_t tag;
    enum config_store_op_kind kind;
    enum status status;
    uint64_t revision; /* The revision of the store after the operation. */
    const struct config_store_pair *pairs;
    uint32_t pair_count;
};

/* ---- events and effects ---- */

enum event_kind {
    EVENT_DEADLINE,
    EVENT_MESSAGE,
    EVENT_DISK_DONE,
    EVENT_CONFIG_STORE_DONE,
    EVENT_QUANTUM, /* A machine with a scheduler may run one of its entries (base/scheduler.h). */
};
struct event {
    uint64_t now_us; /* Monotonic time. */
    /* With a BEAT or REGISTER, what turns now_us into the host's wall time. Otherwise 0 (X21). */
    int64_t wall_offset_us;
    enum event_kind kind;
    /* With EVENT_MESSAGE, the percentage of recent time in which this node was not idle. */
    uint8_t busy_percent;
    union {
        const struct message *message;
        struct disk_done disk_done;
        struct config_store_done config_store_done;
    };
};

/* A message for the daemon's text log. The driver adds the time and the node's name. */
struct log_message {
    enum log_level level;
    struct slice text;
};

enum effect_kind { EFFECT_SEND, EFFECT_DISK, EFFECT_STORE, EFFECT_LOG, EFFECT_STOP };
/* What should happen to a process after EFFECT_STOP. */
enum stop_kind {
    STOP_RESTART, /* It may be started again at once. */
    STOP_REFUSED, /* Another start would end in the same way, so an operator must act first. */
    STOP_REBUILD, /* It starts again with an empty disk, after its files have been set aside. */
    STOP_ERASE,   /* It starts again with an empty disk, after its files have been deleted. */
    STOP_REMOVED, /* It is no longer part of the cluster, and stays down. */
};
struct effect {
    enum effect_kind kind;
    enum stop_kind stop_kind; /* Only for EFFECT_STOP. */
    union {
        const struct message *message; /* The message is sent to message->header.to_node. */
        struct disk_op disk_op;
        struct config_store_op config_store_op;
        struct log_message log; /* A line for the daemon's text log. */
        /* The reason why the node must leave the cluster, for example that it has lost its disk, or
         * that another process has registered as the same node. */
        const char *stop_reason;
    };
};

struct effects {
    struct arena *arena;
    struct effect *list;
    uint32_t count, capacity;
    uint64_t deadline_us;
};

void effects_open(struct effects *effects, struct arena *arena);
/* Empties the list of effects. The owner of the arena resets it separately. */
void effects_clear(struct effects *effects);
/* Queues a new message of this kind and returns it. All other fields are 0, and the caller fills
 * them in during the same step. The message's slices must outlive the step, so copy them with
 * arena_copy(effects->arena, ...). */
struct message *effects_message(struct effects *effects, enum message_kind kind);
/* Queues a reply to `request`, like effects_message. It sets the sender, the receiver, the shard
 * and the request id. */
struct message *effects_answer(struct effects *effects, const struct message *request,
                               enum message_kind kind);
void effects_disk(struct effects *effects, const struct disk_op *op);
void effects_store(struct effects *effects, const struct config_store_op *op);
/* Adds a line for the daemon's text log. `text` must be in the arena of the effects. */
void effects_log(struct effects *effects, enum log_level level, struct slice text);
/* These end the process. `reason` must live as long as the state machine. The first is for
 * STOP_RESTART. */
void effects_stop(struct effects *effects, const char *reason);
void effects_stop_as(struct effects *effects, enum stop_kind kind, const char *reason);
/* Moves the deadline to `deadline_us` if that is earlier than the current deadline. */
void effects_deadline(struct effects *effects, uint64_t deadline_us);

#endif
