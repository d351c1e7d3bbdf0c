/* pushed_join.h: joins that run in a shard, between a scan's filter and its aggregates or top-n.
 *
 *     scanned row --filter--> join --> join --> .. --> program_collect
 *
 * The joins form a left-deep chain of nested loops, whose outer row is the scanned one. Each join
 * finds candidates by key and tests them with its condition. A co-located join searches an index
 * of the shard. A broadcast join searches a hash table that comes with the request.
 * All programs of the chain have the scanned row as their input, and share one list of parameters.
 * A join stores the columns of its current inner row in some of these parameters, so the
 * interpreter needs to know nothing about joins.
 *
 *   (PUSHED-JOIN-1) An outer row contributes all of its joined rows or none. A cursor between two
 *       outer rows is therefore enough to resume a scan.
 *   (PUSHED-JOIN-2) A key only selects candidates. The condition must contain the equalities too.
 *   (PUSHED-JOIN-3) An outer row is left to the SQL daemon if it exceeds the work budget, meets a
 *       long row, or makes an expression fail. The SQL daemon can name that expression.
 *
 * The joins of a request are encoded one after the other, with all numbers little endian:
 *
 *   kind u8 | key count u8 | column count u16 | keys: operand u16, collation u16 |
 *   columns: column u16, parameter u16 | condition, filter: size u32, program |
 *   hash table: size u32, bytes | and only if that is empty, the index:
 *   table id u32 | schema version u32 | index id u16 | expiry: kind u8, column u16, threshold u64
 */
#ifndef ROW_PROGRAM_PUSHED_JOIN_H
#define ROW_PROGRAM_PUSHED_JOIN_H

#include "row/program/program.h"
#include "row/table/expiry.h"

#define PUSHED_JOIN_COUNT_MAX     8
#define PUSHED_JOIN_KEY_COUNT_MAX 16
/* The most inner columns that all joins of a chain read together. */
#define PUSHED_JOIN_COLUMN_COUNT_MAX 64

/* The numbers are sent in messages, so they never change. */
enum pushed_join_kind {
    PUSHED_JOIN_INNER = 0,
    PUSHED_JOIN_LEFT = 1,
    PUSHED_JOIN_SEMI = 2,
    PUSHED_JOIN_ANTI = 3,
};

/* A column of the inner rows, and the parameter that receives its value. The rows of a hash table
 * have exactly the listed columns, so `column` is then ignored. */
struct pushed_join_column {
    uint16_t column, param;
};

struct pushed_join_index {
    uint32_t table_id, schema_version;
    uint16_t index_id;
    struct expiry_filter expiry;
};

struct pushed_join {
    enum pushed_join_kind kind;
    /* The keys of the hash table, or the leading parts of the index. Each is a column of the
     * scanned row or a parameter. If one is NULL, there are no candidates. */
    program_operand keys[PUSHED_JOIN_KEY_COUNT_MAX];
    uint16_t collations[PUSHED_JOIN_KEY_COUNT_MAX]; /* Those in which string keys are hashed. */
    uint32_t key_count;
    const struct pushed_join_column *columns;
    uint32_t column_count;
    /* Two programs of which only the filter is used. `condition` decides whether a candidate
     * matches. `filter` may be empty, and tests the join's result, even a NULL-extended row. */
    struct slice condition, filter;
    /* The inner rows of a broadcast join (broadcast_table.h). If it is empty, `index` applies. */
    struct slice hash_table;
    struct pushed_join_index index;
};

struct pushed_joins {
    struct pushed_join items[PUSHED_JOIN_COUNT_MAX];
    uint32_t count;
};

void pushed_join_encode(const struct pushed_join *join, struct buffer *out);
/* Returns CORRUPT unless `bytes` has at least one join and is within the limits. The result borrows
 * `bytes`. */
MUST_USE enum status pushed_joins_decode(struct slice bytes, struct arena *arena,
                                         struct pushed_joins *out);

/* The shard's access to the indexes. `place` is the position of a join in the chain. */
struct pushed_join_reader {
    const struct row_layout *layouts[PUSHED_JOIN_COUNT_MAX];
    /* Begins a search for the rows with these keys, none of which is NULL. */
    enum status (*seek)(struct pushed_join_reader *reader, uint32_t place,
                        const struct value *keys);
    /* Returns the next row of the search, or END. The row must stay valid until the outer row is
     * finished. Both functions return BUSY to leave the outer row to the SQL daemon. */
    enum status (*next)(struct pushed_join_reader *reader, uint32_t place, struct slice *row_out);
};

struct pushed_join_run;

/* Verifies the joins against the run's program, which must collect its rows, and against the
 * reader's layouts. Returns CORRUPT if they do not fit. All arguments must outlive the result. */
MUST_USE enum status pushed_join_start(const struct pushed_joins *joins, struct program_run *run,
                                       struct pushed_join_reader *reader, struct arena *arena,
                                       struct pushed_join_run **out);
/* Returns whether the joins may use the value of a column of the outer row. */
bool pushed_join_uses_value(const struct pushed_join_run *run, uint32_t column);
/* Works like program_collect for all joined rows of an outer row that has passed the filter.
 * Returns BUSY if the SQL daemon must join the row (PUSHED-JOIN-3), or the status of the reader.
 * Nothing has been collected in these cases. After any other failure, the run is unusable. */
MUST_USE enum status pushed_join_collect(struct pushed_join_run *run, struct slice row);

#endif
