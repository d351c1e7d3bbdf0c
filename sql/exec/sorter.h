/* sql/exec/sorter.h: a stable sort of rows that spills to disk when memory is full. */
#ifndef SQL_EXEC_SORTER_H
#define SQL_EXEC_SORTER_H

#include "sql/exec/spill.h"

struct sort_key {
    uint16_t collation;
    uint8_t is_descending;
};

/* Selects whether all rows with equal keys are returned, or only the one that was added first. */
enum sorter_repeats { SORTER_ALL, SORTER_FIRST };

struct sorter_spec {
    const struct sort_key *keys;
    uint32_t key_count;
    uint32_t value_count; /* values per row, of which the first key_count are the keys */
    uint64_t keep;        /* return only this many rows; UINT64_MAX returns all */
    enum sorter_repeats repeats;
};

struct sorter;
/* Opens a sorter that lives as long as the execution. sorter_reset reuses its memory. */
struct sorter *sorter_open(struct execution *execution, const struct sorter_spec *spec);
/* Discards all rows and sets a new limit. */
void sorter_reset(struct sorter *sorter, uint64_t keep);
/* Adds a row. The values are copied. */
MUST_USE enum status sorter_add(struct sorter *sorter, const struct value *values);
/* Ends the input. It must be called before sorter_next. */
MUST_USE enum status sorter_finish(struct sorter *sorter);
/* Returns the next row in order, or STATUS_END after the last one. The values are valid until the
 * next call. */
MUST_USE enum status sorter_next(struct sorter *sorter, const struct value **values_out);

#endif
