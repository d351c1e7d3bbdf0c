/* sql/exec/row_set.h: a hash table of rows that may exceed memory.
 *
 * It serves operators that must answer each lookup at once, and so cannot partition their input as
 * hash_spill.c does. Errors are reported in the diagnostics.
 */
#ifndef SQL_EXEC_ROW_SET_H
#define SQL_EXEC_ROW_SET_H

#include "base/spill_tree.h"
#include "sql/exec/sorter.h"

/* Selects whether a row is added although the set has one with the same keys. */
enum row_set_repeats { ROW_SET_ALL, ROW_SET_DISTINCT };

struct row_set_spec {
    const uint16_t *collations;
    uint32_t key_count, value_count; /* The keys are the first values of a row. */
    enum row_set_repeats repeats;
};

struct row_set {
    struct execution *execution;
    struct row_set_spec spec;
    /* The rows, until they spill. The owner may call value_table_expect on it. */
    struct value_table memory;
    struct row_set_file *file; /* It is NULL until the rows first spill. */
    uint64_t count;            /* It is too low during a load. */
    bool is_spilling;
    /* The state of the one search that may be in progress. */
    const struct value *keys;
    uint64_t hash;
    uint32_t next_row;
    bool has_sought;
};

/* Opens a set that lives as long as the execution. */
void row_set_open(struct row_set *set, struct execution *execution,
                  const struct row_set_spec *spec);
void row_set_clear(struct row_set *set);
/* Adds a copy of the row, and ends any search. set->count tells whether it was a repetition. */
MUST_USE enum status row_set_add(struct row_set *set, const struct value *values);
/* Adds many rows faster. They can be found only after row_set_finish_load. */
MUST_USE enum status row_set_load(struct row_set *set, const struct value *values);
MUST_USE enum status row_set_finish_load(struct row_set *set);
/* Begins a search for the rows with these keys, or for all rows if `keys` is NULL. */
void row_set_search(struct row_set *set, const struct value *keys);
/* Returns the search's next row, which is valid until the next call, or STATUS_END. */
MUST_USE enum status row_set_next(struct row_set *set, const struct value **row_out);

#endif
