/* hidden.h: the event with the values of hidden columns, which only a Tessera applier reads (S4b).
 *
 * An expression in an index or in PARTITION BY is a hidden column. Its value may depend on the
 * writer's session, and MySQL's row images have no place for it. An ignorable event therefore
 * precedes each rows event that has after-images of such a table:
 *
 *   | "TSHV" | column count: u16 | a signature for each column: u64 | the values of each row .. |
 *
 * A table that was loaded from a dump may have its hidden columns in another order, so a signature
 * is a hash of the column's expression. The values have the form of value_encode.
 */
#ifndef BINLOG_FORMAT_HIDDEN_H
#define BINLOG_FORMAT_HIDDEN_H

#include "binlog/format/rows.h"

/* The hidden columns of a table that the event carries. */
struct hidden_columns {
    uint32_t count;
    uint16_t *columns;
    uint64_t *signatures;
};
struct hidden_columns hidden_columns_of(const struct table_definition *table, struct arena *arena);

/* Appends the hidden values of a row. `values` has one for each column of the table. */
void hidden_append_row(const struct hidden_columns *hidden, const struct value *values,
                       struct buffer *rows);
void hidden_put_event(struct binlog_writer *writer, const struct hidden_columns *hidden,
                      struct slice rows);

bool hidden_is_event(const struct binlog_event *event);
struct hidden_reader {
    struct slice signatures;
    struct reader rows;
};
/* Takes the body of such an event. An empty body gives a reader that has no values for any row. */
struct hidden_reader hidden_reader_of(struct slice body);
/* Reads the next row. `cells` has one for each of the local hidden columns, and those that the
 * source lacks stay unchanged. The values may be of any type. Returns OK or CORRUPT. */
MUST_USE enum status hidden_read_row(struct hidden_reader *reader,
                                     const struct hidden_columns *local, struct arena *arena,
                                     struct binlog_cell *cells);

#endif
