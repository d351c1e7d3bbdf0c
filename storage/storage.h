/* storage/storage.h: all that the rest of the tree may know about storage.
 *
 * A store is the state machine of a storage node: its shards, their one redo log, and the
 * node's agent (registration, configuration, liveness). Open it, then carry out its first
 * effects: they begin recovery (DISK_LIST). It registers with meta once recovered, serves once a
 * configuration says so.
 *
 * A deadline at or before now is the end of a
 * turn: it is stepped once the messages that are there have been delivered; then the log is flushed
 * and appends and confirm rounds leave (D2, T10).
 */
#ifndef STORAGE_STORAGE_H
#define STORAGE_STORAGE_H

#include "wire/configuration.h"
#include "wire/step.h"

struct json_builder;

struct store;

/* Faults planted for the simulator's checkers (docs/CORE.md: What the simulator checks); 0 in every
 * real run. */
enum planted_fault {
    FAULT_NONE = 0,
    FAULT_SKIP_SYNC,          /* confirm before the sync is done */
    FAULT_SKIP_TERM_CHECK,    /* accept messages of an older term */
    FAULT_ANSWER_EARLY,       /* answer a commit before every replica confirmed */
    FAULT_SERVE_UNCONFIRMED,  /* newest reads without proof of still being primary */
    FAULT_FORGET_OUTCOME,     /* forget outcomes before the mark passed */
    FAULT_RAISE_TO_COMMIT,    /* raise M to a commit timestamp (T3) */
    FAULT_KEEP_PLAN,          /* a SQL daemon runs old plans in its next incarnation (V5) */
    FAULT_IGNORE_USERS,       /* a table lock does not wait for open transactions (V4) */
    FAULT_OPEN_RANGES,        /* lock rows only, not what lies between them (X12) */
    FAULT_HIDE_HOSTS,         /* nodes do not tell meta which host they are on (R8) */
    FAULT_FALSE_LEADER_CHECK, /* a backup vouches for a term that it knows to be over (T10) */
    FAULT_READ_UNCOVERED,     /* a backup reads what it has, without asking its primary (T11) */
    FAULT_PASS_PREPARES,      /* a backup reads past undecided prepares (T11) */
    /* a backup that takes over leaves its pledge standing (T10) */
    FAULT_KEEP_PUBLISHED_TERM,
    FAULT_OLD_FLOOR,           /* a commit takes no new value of the counter as its floor (T4) */
    FAULT_UNPROVEN_PROMISE,    /* a deposed primary lets readers pass an XA branch (X13) */
    FAULT_FORGET_BRANCH_OWNER, /* a backup does not keep the owner of an XA branch (X13) */
    FAULT_FORGET_ENTRY_OWNERS, /* a controller starts without the dictionary's owners */
    FAULT_FORGET_NAMED_LOCKS,  /* a new system primary starts without named locks (X14) */
    FAULT_UNFENCED_HOLDER,     /* a dead daemon's named locks are freed while it can write (X14) */
    FAULT_WAIT_IN_BATCH,       /* a join waits for a lock instead of restarting (X16) */
    FAULT_KEEP_TENTATIVE,      /* a shard keeps the locks of a round that is taken back (X15) */
    FAULT_FORGET_ESCALATION,   /* a prepared range stops covering its rows at a fail-over (X12) */
    FAULT_SKIP_CHANGES,        /* a SQL daemon ignores DDL during a dictionary transfer (V6) */
    FAULT_COUNT
};

struct store_options {
    uint16_t node;      /* this storage node's id */
    uint16_t meta_node; /* where to register */
    struct slice node_name, node_address, node_host;
    uint64_t registration_nonce; /* random, new at each start */
    uint8_t *memory;             /* rows and indexes: reserved by the caller, touched on use */
    size_t memory_bytes;
    size_t memory_spare_bytes;   /* behind them: store_spare_bytes, or less; 0: none */
    struct chunk_source *source; /* for everything else; bounded tables are taken once, at open */
    uint32_t transaction_count;  /* at a time and shard; 0: default */
    uint32_t table_count;        /* of a shard, hidden ones included; 0: default */
    uint32_t log_segment_bytes;  /* 0: default */
    uint32_t tail_bytes; /* of a shard's log, kept in memory for peers that were away; 0: default */
    /* of a copy's part, a checkpoint's block, a long transaction's record; 0: defaults */
    uint32_t part_bytes;
    uint64_t checkpoint_log_bytes; /* log between two checkpoints, at least; 0: default */
    uint64_t log_held_bytes; /* of log, kept on disk for peers that catch up, at most; 0: default */
    uint32_t pace_look_us;   /* between two looks at who catches up; 0: default */
    uint64_t log_gap_bytes;  /* who has missed more gets a copy; 0: whatever the log has is read */
    uint32_t step_work;      /* of a program in one step (base/work_budget.h); 0: STEP_WORK_MAX */
    uint32_t step_rows;      /* of work in one step of a shard; 0: STEP_ROWS_MAX */
    uint64_t seed;           /* for hash seeds and jitter; chance is an argument */
    enum planted_fault fault;
};

/* What a store wants behind its memory, untouched until then: while rows go, what their going
 * takes, and a page for each size of cells, though it may have one row. */
size_t store_spare_bytes(size_t memory_bytes);
/* Never fails: a lost disk is an effect (STOP). Everything lives in chunks of options->source. */
struct store *store_open(const struct store_options *options, uint64_t now_us, struct effects *out);
void store_step(struct store *store, const struct event *event, struct effects *out);
/* Gives all chunks back; a crash in the simulator is just that. */
void store_close(struct store *store);
/* The node's state as JSON object members, for status and metrics. */
void store_describe(const struct store *store, struct json_builder *json);

#endif
