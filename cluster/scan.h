/* cluster/scan.h: a scan inside cluster/: its parts, one a shard. */
#ifndef CLUSTER_SCAN_H
#define CLUSTER_SCAN_H

#include "cluster/txn.h"

enum part_state {
    PART_IDLE,  /* to be asked, at the next call */
    PART_ASKED, /* a READ is on its way */
    PART_FULL,  /* rows are there */
    PART_DONE,
};

struct scan_part {
    struct list_link link; /* in cluster->free_parts */
    struct scan *scan;
    struct ask ask;
    struct arena part_arena;  /* what the last answer said; keeps a chunk over its lives */
    struct arena given_arena; /* (SCAN-11) the answer before */
    enum part_state state;
    uint16_t shard;
    uint16_t partition; /* place from 1; 0: the table has none */
    bool has_more;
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
    struct scan_row head; /* ordered scans: the next row */
    struct slice row_key; /* of the row that was read last, with has_keys */
    uint64_t since_us;    /* of repetitions; 0: none */
};

/* How the shards' rows become one stream. */
enum scan_merge {
    MERGE_NOT,        /* as they come */
    MERGE_BY_ORDINAL, /* points of the primary key */
    MERGE_BY_KEY,     /* rows bring their index keys (READ_WITH_KEYS) */
    MERGE_UNDECIDED,  /* by key, unless a part's first answer is too short (SCAN-5) */
};

/* When a locking scan has found no row: whether one may come behind it. */
enum scan_absence {
    ABSENCE_SETTLED,  /* that is the shards' affair, or nobody's */
    ABSENCE_OF_KEY,   /* it must not: a key of a unique index, see absent.h */
    ABSENCE_OF_RANGE, /* it must not: SCAN-7 */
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
    bool is_newest; /* T8 */
    enum scan_absence absence;
    struct scan_part **parts;
    struct scan_part *parts_inline[4];
    uint32_t part_count;
    uint32_t rows_given;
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
