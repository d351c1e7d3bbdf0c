/* sql/plan/access.h: access paths: the keys or key ranges of an index that a scan reads.
 *
 * At planning, access_of_index examines the conjuncts (the conditions that are combined by AND) and
 * finds a list of intervals for each leading part of the index. A point is an interval of one
 * value. At execution, access_positions evaluates the bounds of the intervals and packs the
 * resulting "positions", which are the sorted keys or key ranges that one request carries. A bound
 * is a statement constant or an expression over the current outer row. In the second case the
 * positions are computed again for each outer row.
 *
 *   (ACCESS-1) The positions contain every row that satisfies the conjuncts. The conjuncts listed
 *       in `covered` are true of all rows in the positions, so they need no filter.
 *   (ACCESS-2) A bound that does not fit the column's type is moved to the nearest value that does,
 *       and becomes open or closed as the comparison requires. So `int_column > 5.5` reads the keys
 *       above 5, and `int_column = 5.5` reads nothing.
 *   (ACCESS-3) Positions are sorted by key and do not overlap, so that no row is returned twice.
 */
#ifndef SQL_PLAN_ACCESS_H
#define SQL_PLAN_ACCESS_H

#include "cluster/table.h"
#include "row/table/access_mode.h"

struct bound_array;
struct bound_table;
struct eval_context;
struct expr;
struct range_counter;
struct table_statistics;

#define ASSUMED_TABLE_ROWS 1000.0 /* assumed size of a table that has no statistics */
/* most intervals for one index column; a longer IN list is evaluated as a filter instead */
#define ACCESS_INTERVALS_MAX 131072
/* most branches that an OR may have to be turned into key ranges */
#define ACCESS_ARMS_MAX 16384
/* Most keys or key ranges of one access path. A path that would have more uses fewer columns of the
 * index. */
#define ACCESS_POSITIONS_MAX 131072
/* An index is not used merely to lock fewer rows if it would read more than this fraction of them.
 * MySQL then scans the table too, and applications see its rows in the order of the primary key. */
#define ACCESS_SELECTIVE_MAX 0.3

enum access_interval_flag {
    ACCESS_LOW_OPEN = 1,
    ACCESS_HIGH_OPEN = 2,
    ACCESS_IS_NULL = 4,   /* the interval is the single value NULL */
    ACCESS_NULL_SAFE = 8, /* from <=>, so a NULL bound matches NULL keys */
    ACCESS_LIKE = 16,     /* low is a LIKE pattern */
    ACCESS_NOT_NULL = 32, /* no bounds: all values but NULL */
    ACCESS_SEVERAL = 64,  /* `low` is a JSON document that may hold several array elements */
    ACCESS_EXCEPT = 128,  /* all values but NULL and the arguments of `low`, which is an EXPR_ROW */
    /* The value is compared in a stricter collation than the column's (ACCESS-INTERVAL-7). */
    ACCESS_STRICTER = 256,
    ACCESS_PADDED = 512, /* the value `low` with any number of trailing spaces */
};
struct access_interval {
    /* A NULL pointer means that this side is unbounded. If both are the same expression, the
     * interval is a point. */
    const struct expr *low, *high;
    uint16_t flags;
    uint16_t escape; /* the escape character, with ACCESS_LIKE */
    /* For the array column of a multi-valued index, the condition that searches the array, such as
     * MEMBER OF. `low` and `high` are then the argument that it searches for. */
    const struct expr *search;
    /* If not NULL, the interval covers all values, but is read only in executions in which this
     * constant condition is true. An example is `? IS NULL` in `? IS NULL OR c = ?`. */
    const struct expr *only_if;
};

bool access_interval_is_point(const struct access_interval *interval);
/* Returns whether the interval can contain NULL keys in some execution. */
static inline bool access_interval_has_null(const struct access_interval *interval) {
    return (interval->flags & (ACCESS_IS_NULL | ACCESS_NULL_SAFE)) != 0 ||
           interval->only_if != NULL;
}

struct access_part {
    struct access_interval *intervals; /* a key must lie in one of these intervals */
    uint32_t interval_count;
    uint8_t is_points; /* every interval is a single value */
    /* Set for b in (a, b) IN ((1, 2), ..). The n-th value of this index column is combined only
     * with the n-th value of the previous column, and not with all of them. */
    uint8_t is_paired;
    const struct expr *rows; /* the row-valued IN that gave the points, or NULL */
    /* The intervals may span most of the index, as those of `c <> 5` do (ACCESS-INTERVAL-3). */
    uint8_t is_broad;
    /* The intervals of a further conjunct, in which a key must lie too (ACCESS-INTERVAL-2). */
    struct access_part *next;
};

bool access_part_has_null(const struct access_part *part);
/* Returns how many keys or ranges an execution computes for the part and its `next` ones. */
uint32_t access_part_size(const struct access_part *part);
/* Adds the slots that the part's bounds read to `set`. */
void access_part_slots(const struct access_part *part, uint64_t *set);
/* Returns whether `test` is true of some bound of the part. */
bool access_part_has_bound(const struct access_part *part, bool (*test)(const struct expr *));

enum access_kind {
    ACCESS_POINT, /* complete keys of the primary key or a unique index, without NULL parts */
    ACCESS_RANGE, /* key ranges, given by some leading parts of the index */
    ACCESS_FULL,  /* the whole index */
};
struct access_path {
    enum access_kind kind;
    const struct table *table;
    uint32_t index;      /* position in definition->indexes */
    uint32_t part_count; /* leading parts that have intervals; only the last may have ranges */
    struct access_part *parts;
    /* Bit i is set if condition i of the scan is true of every row in the path's key ranges, so
     * that it needs no filter (ACCESS-1). Only the first 64 conditions can be marked. */
    uint64_t covered;
    uint32_t used_columns; /* number of leading parts that are compared for equality */
    double rows;           /* estimated rows that one execution of the path reads */
    /* The rows that the histogram shows in the path's ranges, or 0 if it is not `is_sampled`. For a
     * rare value this is far below `rows`, which is at least the average of all values. */
    double histogram_rows;
    /* What reading from disk adds to the cost of each row, and of each key or range. Both are 0 if
     * the table is in memory. */
    double cold_row_cost, cold_key_cost;
    uint8_t skips; /* A skip scan: exec/skip.c enumerates the values of the first index part. */
    /* `rows` was estimated from the actual bounds and a sample of the index's keys. */
    uint8_t is_sampled;
    /* The path may read most of the table, so it has no advantage over a full scan that can stop
     * early. */
    uint8_t is_broad;
    /* `rows`, scaled up as if the table had at least ASSUMED_TABLE_ROWS rows. Paths are compared by
     * this figure, because a cached plan stays in use while a small table grows. */
    double weight;
    /* For an OR of ANDs, one path per arm, all through the same index. The path then reads the
     * union of the arms and has no `parts`. */
    struct access_path **arms;
    uint32_t arm_count;
    /* The entries of one index key are ordered by primary key. If the path has one whole key, this
     * is the range of the primary key that the conditions allow, or NULL. It narrows the positions
     * only if the outermost path has `takes_primary`, and it covers no condition. */
    const struct access_path *primary;
    uint8_t takes_primary;
    /* For a full-text search, `match` is the MATCH whose words are looked up in the inverted index.
     * If the condition is MATCH .. > x, `match_above` is that comparison, because a negative x also
     * admits rows without the words. */
    const struct expr *match, *match_above;
    const struct bound_array *array; /* the array of a multi-valued index; NULL for a full scan */
};

/* Returns whether reading the whole path is known to be long work (WAIT-9). The estimate of a range
 * does not count, because a cached plan also runs with other bounds. */
static inline bool access_is_large(const struct access_path *path) {
    return path->kind == ACCESS_FULL && path->rows > 10 * ASSUMED_TABLE_ROWS;
}

static inline bool access_part_is_single(const struct access_path *path, uint32_t part) {
    return part < path->part_count && path->parts[part].is_points &&
           path->parts[part].interval_count == 1;
}

/* The access paths whose estimated number of rows depends on the statement's literals or
 * parameters. The plan cache keeps one plan for each combination of these estimates, rounded to
 * coarse classes (plan/range.c). */
#define ACCESS_RANGES_MAX 16
struct access_ranges {
    const struct access_path *items[ACCESS_RANGES_MAX];
    uint32_t count;
};

/* The width of a band join's range (RANGE-6). It is the sum of `constant` and of up to two
 * parameters, each multiplied by its sign. A sign of 0 means that there is no such parameter. */
struct access_band {
    double constant;
    uint32_t ordinals[2];
    int32_t signs[2];
};
#define ACCESS_BANDS_MAX 4
struct access_bands {
    struct access_band items[ACCESS_BANDS_MAX];
    uint32_t count;
};

/* The rows that an unfinished execution has read from one table, a lower bound for the next plan.
 */
struct access_observation {
    uint32_t index, part_count; /* those of the access path */
    uint64_t key_count;         /* the keys that a join has looked up, or 0 for a scan */
    uint64_t row_count;         /* the rows that have satisfied the pushed-down conditions */
};

struct access_input {
    struct arena *arena, *sets;
    const struct bound_table *table;
    /* The table whose indexes are considered. It is table->base, except in partition pruning, which
     * makes up an index on the partitioning columns (plan/partition.c). */
    const struct table *base;
    struct expr **conjuncts;
    uint32_t conjunct_count;
    /* The columns of outer tables that have values before this table is read, as a bit set of
     * slots. The bounds of key ranges may read them. */
    const uint64_t *known_slots;
    uint32_t slot_words;
    const struct table_statistics *statistics; /* NULL if the table has no statistics yet */
    struct range_counter *counter;             /* supplies index dives (RANGE-5); may be NULL */
    const struct access_observation *observed; /* NULL unless the statement is planned again */
    struct eval_context *eval; /* supplies values for bounds; NULL if there are none yet */
    /* If not NULL, access_best adds the paths whose size it estimated from the statement's values
     * and a sample of keys. The plan is cached only for values that give similar sizes. */
    struct access_ranges *weighed;
    /* Receives the bands whose width an estimate has used. If it is NULL, no width is used. */
    struct access_bands *bands;
    /* Counts the conjuncts examined for the arms of ORs, to bound the planning time (ACCESS-7). It
     * is NULL outside an OR. */
    uint32_t *arm_work;
    uint8_t takes_invisible; /* INVISIBLE indexes may be used */
    /* The session's time zone has a fixed offset, so a local time can be converted into one key of
     * a TIMESTAMP index (ACCESS-INTERVAL-5). */
    uint8_t has_fixed_zone;
    uint8_t locks; /* The statement may lock the rows that it reads from the table. */
};

/* Adds the slots that the path's bounds read to `set`. These hold the values of outer rows. */
void access_path_slots(const struct access_path *path, uint64_t *set);
bool access_reads_no_slot(const struct access_path *path, const struct access_input *input);

/* Returns whether a full scan is worth avoiding, because the table is large or would be locked. */
bool access_scan_is_costly(const struct access_input *input);

/* Returns the best path through one index. If no conjunct restricts the index, the path is
 * ACCESS_FULL. */
struct access_path *access_of_index(const struct access_input *input, uint32_t index);
/* Returns the cheapest path over all indexes that the index hints allow. The order of the rows is
 * not considered here (see plan/order.c). */
struct access_path *access_best(const struct access_input *input);
/* Returns the path for a skip scan, with intervals for the parts after the first one. Returns NULL
 * if no conjunct restricts the second part. */
struct access_path *access_for_skip_scan(const struct access_input *input, uint32_t index);
/* Returns a path with intervals for the index parts from `first` on. The caller fills in the
 * earlier parts. */
struct access_path *access_from_part(const struct access_input *input, uint32_t index,
                                     uint32_t first);
/* Returns whether the index is fully built, is not INVISIBLE, and is not excluded by a hint. */
bool access_allows_index(const struct access_input *input, uint32_t index);
/* Returns the rows that a join has found for each value of the column, or 0 if `seen` is NULL or
 * about other columns. */
double access_observed_key_rows(const struct access_observation *seen, const struct table *table,
                                uint32_t column);
/* Returns the rows that the path reads for average values. The table must have statistics. */
double access_average_rows(const struct access_path *path,
                           const struct table_statistics *statistics);
/* The fraction of an index's entries that a path reads. */
struct access_size {
    double selectivity;
    bool is_counted; /* The shards have counted the entries (RANGE-5). */
};
/* Estimates that fraction for the statement's current
 * values (plan/range.c). Returns false if the path depends on outer rows or has too many keys or
 * ranges, or if the index has no sample. */
bool access_selectivity(const struct access_path *path, const struct access_input *input,
                        struct access_size *size_out);
/* Estimates the rows in a range such as `c BETWEEN x AND x + 3` (RANGE-6), and returns INFINITY for
 * any other path. It assumes that every integer of the range occurs, so it tends to overestimate.
 * The table must have statistics and rows. */
double access_band_rows(const struct access_path *path, const struct access_input *input);
/* Returns whether each index column that the path uses equals a single value. The keys of two outer
 * rows are then equal or disjoint, so even a locking request can carry those of many outer rows. */
bool access_is_batched(const struct access_path *path);
/* Returns about how many keys or ranges one execution of the path reads at most. */
double access_position_count(const struct access_path *path);
/* Returns whether the path reads one whole key of a unique index, and only a <=> keeps it from
 * being ACCESS_POINT. */
bool access_is_null_safe_key(const struct access_path *path);
/* Returns how many leading parts of the index every arm of the path compares for equality. */
uint32_t access_equal_part_count(const struct access_path *path);
/* Returns whether the path uses a full-text or multi-valued index. Such an index has several
 * entries per row, so it returns rows in no useful order. */
static inline bool access_is_inverted(const struct access_path *path) {
    return index_has_key_list(&path->table->definition->indexes[path->index]);
}

/* One key or key range. For ACCESS_POINT the key is `lower`. Otherwise the range includes `lower`
 * and excludes `upper`. */
struct access_position {
    struct slice lower, upper;
    bool has_no_upper;
};
/* The keys or key ranges that one execution of an access path reads, sorted by key and without
 * overlap (ACCESS-3). */
struct access_list {
    enum access_kind kind;
    struct access_position *items;
    uint32_t count; /* 0 means that no row can satisfy the conditions */
};
struct access_positions {
    enum position_kind kind;
    uint32_t count;
    struct slice packed;
};
/* Evaluates the path's bounds for the current row of `context`, and returns the keys or key ranges
 * to read, allocated in `arena`. */
MUST_USE enum status access_find(const struct access_path *path, struct eval_context *context,
                                 struct arena *arena, struct access_list *out);
/* Works like access_find for a path from access_from_part. The ranges lack the bytes of the index
 * parts before `first`. */
MUST_USE enum status access_find_suffixes(const struct access_path *path, uint32_t first,
                                          struct eval_context *context, struct arena *arena,
                                          struct access_list *out);
/* Works like access_find, but returns a point for a unique key that <=> compares with values other
 * than NULL. Only a point is limited to one row (SCAN-14). The point is also a valid range. */
MUST_USE enum status access_search(const struct access_path *path, struct eval_context *context,
                                   struct arena *arena, struct access_list *out);
struct match_query;
/* Returns the ranges of a full-text index that lead to every row that the query can match. */
void access_of_search(const struct match_query *query, struct arena *arena,
                      struct access_list *out);
/* Reverses the list of keys or ranges for a descending scan, because shards read them in the order
 * given. */
void access_reverse(struct access_list *list);
/* Encodes the keys or key ranges in the form that a scan request carries. */
void access_pack(const struct access_list *list, struct arena *arena, struct access_positions *out);
/* Calls access_search and then access_pack. */
MUST_USE enum status access_positions(const struct access_path *path, struct eval_context *context,
                                      struct arena *arena, struct access_positions *out);

#endif
