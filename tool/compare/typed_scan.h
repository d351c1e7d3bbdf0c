/* tool/compare/typed_scan.h: reads a table's rows by SQL, as exactly the values that it stores. */
#ifndef TOOL_COMPARE_TYPED_SCAN_H
#define TOOL_COMPARE_TYPED_SCAN_H

#include "tool/compare/listing.h"

/* The caller sets the fields up to `virtual_indexes`, and zeroes the others. */
struct typed_scan {
    struct query_link *link; /* Its character_set_results must be binary. */
    const struct server_table *table;
    const char *condition; /* It calls the table `t`. */
    /* NULL, or for each column NULL or the quoted name of an index. A VIRTUAL column is read from
     * that index, which needs a primary key. The other VIRTUAL columns are not read. */
    const char *const *virtual_indexes;
    struct value *values; /* The present row. A column that is not read is NULL. */
    struct slice *fields;
    uint32_t field_count;
};

/* Sends the query. Returns false after printing a message. */
bool typed_scan_open(struct typed_scan *scan);
bool typed_scan_reads(const struct typed_scan *scan, uint32_t column);
/* Reads the next row into scan->values, which borrow from `arena` and from the link. Returns OK,
 * END, or another status after printing a message. */
MUST_USE enum status typed_scan_next(struct typed_scan *scan, struct arena *arena);

#endif
