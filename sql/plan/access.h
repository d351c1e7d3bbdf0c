/* sql/plan/access.h: which keys of an index can satisfy a list of conditions?
 *
 * At planning, access_of_index reads the conjuncts and finds for each leading part of the index a
 * list of intervals (a point is an interval of one value); at execution, access_positions evaluates
 * their bounds and packs the sorted keys or ranges that one request carries. Bounds are statement
 * constants, or expressions over the slots of outer rows (batched inner look-ups): then positions
 * are made once for each outer row.
 *
 *   (ACCESS-1) The positions cover every row that satisfies the conjuncts; those listed in
 *       `covered` need no filter any more.
 *   (ACCESS-2) A bound that does not fit the column's type is moved to the nearest value that does,
 *       open or closed as the comparison demands, so that `int_column > 5.5` means > 5 and `= 5.5`
 *       means nothing.
 *   (ACCESS-3) Positions are sorted by key, without repetition or overlap: no row comes twice.
 */
#ifndef SQL_PLAN_ACCESS_H
#define SQL_PLAN_ACCESS_H

#include "sql/bind/bound.h"

#define ROWS_SUPPOSED        1000.0 /* of a table about which nothing is known */
#define ACCESS_INTERVALS_MAX 131072 /* of one part, at planning; longer lists are filters */
#define ACCESS_ARMS_MAX      16384  /* of an OR of ANDs */
#define ACCESS_POSITIONS_MAX 131072 /* at execution: a longer product uses fewer parts */

enum access_interval_flag {
    ACCESS_LOW_OPEN = 1,
    ACCESS_HIGH_OPEN = 2,
    ACCESS_IS_NULL = 4,   /* the point NULL */
    ACCESS_NULL_SAFE = 8, /* <=>: NULL is a point as well */
    ACCESS_LIKE = 16,     /* low is a LIKE pattern */
    ACCESS_NOT_NULL = 32, /* no bounds: all values but NULL */
    ACCESS_SEVERAL = 64,  /* of a search: low is a document, which may have several elements */
};
struct access_interval {
    const struct expr *low, *high; /* NULL: no bound; the same expression twice: a point */
    uint8_t flags;
    uint16_t escape;           /* LIKE */
    const struct expr *search; /* of an array part: the condition; the point is one of its args */
    const struct expr
        *only_if; /* without bounds: there is the interval when this is true; or NULL */
};

bool access_interval_is_point(const struct access_interval *interval);
/* With some values of its expressions. */
static inline bool access_interval_has_null(const struct access_interval *interval) {
    return (interval->flags & (ACCESS_IS_NULL | ACCESS_NULL_SAFE)) != 0 ||
           interval->only_if != NULL;
}

struct access_part {
    struct access_interval *intervals; /* alternatives */
    uint32_t interval_count;
    uint8_t is_points; /* all of them */
    /* of (a, b) IN ((1, 2), ..): the n-th one goes with the n-th of the part before */
    uint8_t is_paired;
    const struct expr *rows; /* that IN, or NULL */
};

bool access_part_has_null(const struct access_part *part);

enum access_kind {
    ACCESS_POINT, /* whole keys of the primary key or a unique index, all parts NOT NULL points */
    ACCESS_RANGE, /* some leading parts */
    ACCESS_FULL,  /* the whole index */
};
struct access_path {
    enum access_kind kind;
    const struct table *table;
    uint32_t index;      /* place in definition->indexes */
    uint32_t part_count; /* parts that have intervals; the last may hold ranges */
    struct access_part *parts;
    /* bits of conjuncts (the first 64) that the positions decide alone (ACCESS-1) */
    uint64_t covered;
    uint32_t used_columns; /* equal leading parts, for costs */
    double rows;           /* estimate, for one set of positions */
    uint8_t skips;         /* all values of the first part: exec/skip.c finds them */
    uint8_t is_sampled;    /* it was made from the values of the bounds and a sample of the keys */
    double
        weight; /* the same if the table had ROWS_SUPPOSED at least: a plan outlives small tables */
    /* Of outer rows that the bounds read, as expr_slots, slot_words words; the planner's, in
     * `sets`. */
    uint64_t *slots;
    /* Or, instead of parts: what any of these finds in the same index. */
    struct access_path **arms;
    uint32_t arm_count;
    /* Or the entries of a search's words in an inverted index; of MATCH .. > x, where a row without
     * them may do, the comparison. */
    const struct expr *match, *match_above;
    const struct bound_array *array; /* of a multi-valued index, unless it is read as a whole */
};

static inline bool access_part_is_single(const struct access_path *path, uint32_t part) {
    return part < path->part_count && path->parts[part].is_points &&
           path->parts[part].interval_count == 1;
}

/* Paths whose size depends on values. */
#define ACCESS_RANGES_MAX 4
struct access_ranges {
    const struct access_path *items[ACCESS_RANGES_MAX];
    uint32_t count;
};

struct access_input {
    struct arena *arena, *sets;
    const struct bound_table *table;
    const struct table *base; /* whose indexes are asked; the table's own, or partition.c's */
    struct expr **conjuncts;
    uint32_t conjunct_count;
    /* Which slots have values before this table is read (outer tables): bounds may read these. */
    const uint64_t *known_slots;
    uint32_t slot_words;
    const struct table_statistics *statistics; /* or NULL */
    struct eval_context *eval;                 /* has values for bounds; NULL: there are none yet */
    struct access_ranges *weighed;             /* gets those that access_best looks at; or NULL */
    uint32_t *arm_work;                        /* ACCESS-7; NULL outside the arms of an OR */
    uint8_t takes_invisible;                   /* indexes that are not there for others */
    uint8_t has_fixed_zone;                    /* ACCESS-INTERVAL-5 */
};

/* Never fails: without usable conjuncts it is ACCESS_FULL. */
struct access_path *access_of_index(const struct access_input *input, uint32_t index);
/* The cheapest of all indexes that hints allow; a covering order may be asked for by the caller
 * comparing paths. */
struct access_path *access_best(const struct access_input *input);
/* What the conditions say about the parts behind the first one (plan/skip.c); NULL: nothing. */
struct access_path *access_behind_first(const struct access_input *input, uint32_t index);
/* The intervals of the parts from `first` on. The earlier parts are left for the caller to fill. */
struct access_path *access_from_part(const struct access_input *input, uint32_t index,
                                     uint32_t first);
/* Returns whether the index is public, visible and not excluded by a hint. */
bool access_allows_index(const struct access_input *input, uint32_t index);
/* The share of the index's entries that the path's positions hold with these values; false: it
 * reads outer rows, has too many positions, or nothing is known (plan/range.c). */
bool access_selectivity(const struct access_path *path, const struct access_input *input,
                        double *selectivity_out);
/* Only single points: those of two outer rows are equal or apart, so many can share a request. */
bool access_is_batched(const struct access_path *path);
/* Its entries have no order of rows. */
static inline bool access_is_inverted(const struct access_path *path) {
    return index_has_key_list(&path->table->definition->indexes[path->index]);
}

/* POINT: the key is `lower`. Else keys from lower to below upper. */
struct access_position {
    struct slice lower, upper;
    bool has_no_upper;
};
/* Sorted (ACCESS-3). */
struct access_list {
    enum access_kind kind;
    struct access_position *items;
    uint32_t count; /* 0: nothing can satisfy the conditions */
};
struct access_positions {
    enum position_kind kind;
    uint32_t count;
    struct slice packed;
};
/* Evaluates the bounds in `context`: the positions for one row of slots. */
MUST_USE enum status access_find(const struct access_path *path, struct eval_context *context,
                                 struct arena *arena, struct access_list *out);
struct match_query;
/* The entries through which every row is found that the search can find. */
void access_of_search(const struct match_query *query, struct arena *arena,
                      struct access_list *out);
/* For a descending scan: shards go through the positions in the order in which they come. */
void access_reverse(struct access_list *list);
void access_pack(const struct access_list *list, struct arena *arena, struct access_positions *out);
/* Both. */
MUST_USE enum status access_positions(const struct access_path *path, struct eval_context *context,
                                      struct arena *arena, struct access_positions *out);

#endif
