/* cluster/scan/scan.h: the state of a scan over several shards, which scan.c (requests),
 * scan_merge.c (row order) and lock_scan.c (lock order) share. A scan has one part for each shard
 * of each partition that it reads. */
#ifndef CLUSTER_SCAN_SCAN_H
#define CLUSTER_SCAN_SCAN_H

#include "cluster/txn/txn.h"

enum scan_part_state {
    PART_IDLE,  /* to be asked, at the next call */
    PART_ASKED, /* a READ is on its way */
    PART_FULL,  /* rows are there; the next READ may be on its way (SCAN-11) */
    PART_DONE,
};

struct scan_part {
    struct list_link link; /* in cluster->free_parts */
    struct scan *scan;
    struct rpc rpc;
    struct arena part_arena;  /* what the last answer said; keeps a chunk over its lives */
    struct arena given_arena; /* (SCAN-11) the answer before */
    bool is_charged;          /* Both arenas draw from the source of the statement. */
    enum scan_part_state state;
    uint16_t shard;
    uint16_t partition; /* place from 1; 0: the table has none */
    bool has_more;
    bool is_asked_ahead;  /* SCAN-11 */
    bool asks_keys;       /* its last request had READ_WITH_KEYS */
    bool has_keys;        /* its rows bring them */
    bool is_unfinished;   /* some of its rows are as they are stored (SCAN-10) */
    uint8_t replica_flag; /* of its last request: READ_AT_BACKUP or 0 */
    struct slice positions;
    uint32_t position_count;
    const uint32_t *ordinals; /* of its positions in the spec; NULL: the same */
    struct slice resume;      /* in part_arena */
    struct reader rows;       /* FULL: those not taken yet */
    uint32_t row_count;
    uint32_t statement_below; /* own writes that its last request saw */
    bool has_head;
    struct scan_row head;   /* ordered scans: the next row */
    struct slice row_key;   /* of the row that was read last, with has_keys */
    uint64_t row_key_head;  /* its first bytes as a number, which decides most comparisons */
    uint64_t since_us;      /* of repetitions; 0: none */
    struct buffer rejected; /* packed hashes of the locks that scan_reject has given up */
};

/* How the shards' rows become one stream. */
enum scan_merge {
    MERGE_NOT,        /* the parts take turns, each with a whole answer */
    MERGE_BY_ORDINAL, /* points of the primary key */
    MERGE_BY_KEY,     /* rows bring their index keys (READ_WITH_KEYS) */
    MERGE_UNDECIDED,  /* by key, unless a part's first answer is too short (SCAN-5) */
};

/* A place in the order of a scan: just after this index entry of a position, or before the
 * position if the entry is empty. `position` counts in the spec's positions. */
struct scan_cursor {
    uint32_t position;
    struct slice entry;
};

enum lock_round_kind {
    ROUND_NONE,      /* the scan does not go in rounds: each part waits for its own locks */
    ROUND_PROBE,     /* the parts lock nothing and report how far they could go */
    ROUND_TENTATIVE, /* the parts lock up to `until`, but stop at a locked row */
    ROUND_WAIT,      /* one part waits for the row before `until` */
};

/* The rounds of a scan that takes its locks in index order (lock_scan.c). */
struct lock_scan {
    enum lock_round_kind round; /* that is under way, or was the last */
    uint32_t lock_round;        /* of a tentative one */
    uint32_t row_limit;         /* of the round; 0: none */
    uint32_t demand;            /* scan_set_demand */
    uint32_t batch_count;
    struct scan_cursor from, until;
    struct buffer from_entry, until_entry; /* their bytes */
    struct scan_part *blocked;             /* whose row before `until` is locked; or NULL */
    bool has_preview;                      /* that row is the last one that the part has */
    bool is_long;                          /* the last round ended because an answer was full */
};

/* The spec's program, where it is run by this daemon. */
struct scan_program {
    const struct program *program; /* NULL: there is none, or it is not opened yet */
    struct value *values;          /* its parameters */
    uint32_t value_count;
};

struct scan {
    struct list_link link;    /* in cluster->free_scans */
    struct local_scan *local; /* of a table that its session has for itself; else NULL */
    struct txn *txn;
    struct scan_spec spec;
    struct arena *arena; /* the statement's */
    enum scan_merge merge;
    bool is_newest;        /* T8 */
    bool locks_absent_key; /* if it finds no row, it locks a key of a unique index (absent.h) */
    bool locks_unique_key; /* it has yet to lock the row of one unique key (SCAN-12) */
    uint8_t lock_flags;    /* enum read_lock_flags */
    struct lock_scan locking;
    struct scan_part **parts;
    struct scan_part *parts_inline[4];
    uint32_t part_count;
    uint32_t part_first, part_end; /* the parts whose rows are being given (SCAN-8) */
    uint32_t turn;                 /* MERGE_NOT: the part whose answer is given next */
    uint32_t rows_given;
    uint32_t rows_in_use;  /* of the last batch; the caller is done with them at its next call */
    uint32_t statement;    /* whose writes, and later ones, ranges leave out */
    enum status failed;    /* OK: not */
    struct scan_row *rows; /* of the batch */
    uint32_t row_capacity;
    uint32_t *heap; /* merging: places of parts that have a head, the next row's on top */
    uint32_t heap_count;
    struct scan_program home;
    bool keeps_program;           /* shards do not get it (OVERFLOW-3) */
    struct scan_part *unfinished; /* whose row the batch is, if it may need finishing; or NULL */
    struct arena scan_arena;      /* keeps a chunk over its lives */
    struct arena row_arena;       /* of the row that was finished last */
};

#define SCAN_PARTS_AT_ONCE 256 /* SCAN-8 */

/* Whether the scan reads one partition after the other (SCAN-5). */
static inline bool scan_goes_by_partition(const struct scan *scan) {
    return scan->merge == MERGE_BY_KEY && scan->spec.order != SCAN_INDEX_ORDER;
}
/* All rows of the part's answer are taken. */
static inline void scan_part_drained(struct scan_part *part) {
    part->state = part->is_asked_ahead ? PART_ASKED : part->has_more ? PART_IDLE : PART_DONE;
    part->is_asked_ahead = false;
}

/* ---- scan.c ---- */

/* (fiber) Asks the idle parts from part_first to part_end, and waits until all have answered. */
MUST_USE enum status scan_await_parts(struct scan *scan);

/* ---- scan_merge.c ---- */

/* Moves part_first and part_end past the parts that are done. Returns false if all are. */
bool scan_merge_advance(struct scan *scan);
/* Sets part_end to the end of the parts that are merged with the one at part_first. */
void scan_merge_begin_group(struct scan *scan);
/* Whether the answers that the next batch needs are there. */
bool scan_merge_is_ready(struct scan *scan);
/* Puts the next rows into scan->rows and returns their number, which may be 0. */
uint32_t scan_merge_rows(struct scan *scan);
/* Finds the cursor after the row_count'th row of the parts' answers, and takes none of them.
 * Returns false if they have fewer rows, or no common order. */
bool scan_merge_find_row(struct scan *scan, uint32_t row_count, struct scan_cursor *cursor_out);

/* ---- lock_scan.c ---- */

void lock_scan_open(struct scan *scan);
/* Sets the fields of a READ that depend on the round. */
void lock_scan_fill_read(const struct scan_part *part, struct read *read);
/* (fiber) Locks the next rows, once all earlier ones were given. Returns OK if the parts have new
 * answers, which may be empty, END, or the error that has failed the scan. */
MUST_USE enum status lock_scan_next(struct scan *scan);

/* Into scan->home, once; in the statement's arena. */
MUST_USE enum status scan_program_open(struct scan *scan);

/* An index as requests name it; 0: the primary key. */
static inline uint16_t scan_index_id(const struct table *table, uint32_t index) {
    return index == 0 ? 0 : (uint16_t)table->definition->indexes[index].id;
}

/* The table that the shards have of a partition: its place from 1; 0: there are none. */
static inline uint32_t scan_table_id(const struct table *table, uint32_t partition) {
    const struct table_definition *definition = table->definition;
    return (uint32_t)(partition == 0 ? definition->id
                                     : definition->partitioning->items[partition - 1].table_id);
}

/* Positions and the shards that they concern; in an arena. */
struct scan_split {
    uint16_t shard;
    uint16_t partition; /* as a part's */
    struct slice positions;
    uint32_t position_count;
    const uint32_t *ordinals;
};
/* What is to be split: a table's index, and positions on it. */
struct split_spec {
    const struct table *table;
    uint32_t index;
    enum position_kind position_kind;
    struct slice positions;
    uint32_t position_count;
    const struct partition_set *partitions; /* as a scan's */
};
/* Those without positions are left out; no partition, no split. `one` serves when it is one. */
const struct scan_split *scan_split(struct cluster *cluster, const struct split_spec *spec,
                                    struct arena *arena, struct scan_split *one,
                                    uint32_t *count_out);

/* Refusals that mean that the plan is old. */
MUST_USE enum status scan_plan_status(const struct cluster *cluster, const struct table *table,
                                      enum status status);

#endif
