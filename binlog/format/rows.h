/* rows.h: the table maps, row images and values of MySQL's row-based binlog.
 *
 *   Table_map  | table id: u48 | flags | database | name | types | metadata | nullable | options |
 *   rows event | table id: u48 | flags | extra | column count | columns present .. | image .. |
 *   image      | a NULL bit for each column present | the values that are not NULL |
 *
 * An update has two images for each row. Values have no length or type of their own, so an image
 * can be read only with the latest Table_map of its table id. The decoders accept any bytes.
 */
#ifndef BINLOG_FORMAT_ROWS_H
#define BINLOG_FORMAT_ROWS_H

#include "binlog/format/event.h"
#include "row/table/table.h"

/* The type codes that only the binlog has, besides those of enum mysql_type. */
enum { BINLOG_TYPE_TIMESTAMP2 = 17, BINLOG_TYPE_DATETIME2 = 18, BINLOG_TYPE_TIME2 = 19 };

struct binlog_column {
    /* An enum mysql_type or BINLOG_TYPE_*. It is ENUM or SET where the event hides those in STRING.
     */
    uint8_t type;
    uint8_t precision; /* NEWDECIMAL: its digits; BIT: its bits */
    uint8_t scale;     /* NEWDECIMAL: the digits after the point; temporal types: the fsp */
    /* STRING, VARCHAR: the most bytes of a value. ENUM, SET: the bytes of a value. BLOB, JSON,
     * GEOMETRY: the bytes of a value's length. */
    uint32_t size;
    bool is_nullable;
    /* The rest is optional metadata. The name, the members and is_invisible need
     * binlog_row_metadata = FULL. */
    uint8_t is_unsigned; /* enum binlog_setting */
    uint8_t geometry;    /* enum geometry_type */
    bool is_invisible;
    uint16_t collation; /* 0 if the event does not say */
    uint32_t member_count;
    const struct slice *members; /* in the native encoding of the column's character set */
    struct slice name;
};
struct binlog_key_part {
    uint32_t column, prefix_chars;
};
struct binlog_table {
    uint64_t id; /* below 2^48 */
    struct slice database, name;
    uint32_t column_count, key_part_count;
    struct binlog_column *columns;
    const struct binlog_key_part *key_parts; /* the primary key, with full metadata */
    bool has_invisible_key; /* The first column is a generated invisible primary key. */
};

/* --- table maps --- */

/* Describes a table as MySQL would: its declared columns, without hidden ones. The result borrows
 * from the definition. */
struct binlog_table binlog_table_of(const struct table_definition *table, uint64_t id,
                                    struct arena *arena);
/* Appends a Table_map with full metadata. */
void binlog_put_table_map(struct binlog_writer *writer, const struct binlog_table *table);
/* Reads only the names from the body of a TABLE_MAP event. Returns OK or CORRUPT. */
MUST_USE enum status binlog_table_names(struct slice body, struct slice *database_out,
                                        struct slice *name_out);
/* Decodes the body of a Table_map, from which the result borrows. Returns CORRUPT, or UNSUPPORTED
 * for a type that MySQL 8.4 does not write. */
MUST_USE enum status binlog_table_decode(struct slice body, struct arena *arena,
                                         struct binlog_table *table_out);
/* Takes the signedness and the collation from the replica's column, where the event has none. */
void binlog_column_complete(struct binlog_column *column, const struct column_type *local);
/* Returns whether the source's column has the replica's type, or one whose values all fit it. */
bool binlog_column_fits(const struct binlog_column *column, const struct column_type *local);

/* --- values --- */

/* Appends a value that is not NULL and fits the column. Returns CORRUPT for a damaged JSON value,
 * and TOO_LARGE for a value that MySQL cannot hold. It allocates in `scratch`. */
MUST_USE enum status binlog_value_encode(const struct binlog_column *column,
                                         const struct value *value, struct arena *scratch,
                                         struct buffer *out);
/* Reads a value. A string has the column's collation, or the binary one if that is unknown. ENUM
 * and SET are numbers. Pass the result through value_convert before storing it. Returns CORRUPT,
 * UNSUPPORTED for a collation that Tessera lacks, or FULL if a document exceeds the arena's budget.
 */
MUST_USE enum status binlog_value_decode(const struct binlog_column *column, struct reader *reader,
                                         struct arena *arena, struct value *value_out);
/* Applies the changes of a BINLOG_CELL_JSON_DIFF to a VALUE_JSON. Returns CORRUPT, FULL, or
 * NOT_FOUND if a path is not in the document, which is ER_COULD_NOT_APPLY_JSON_DIFF (3648). */
MUST_USE enum status binlog_json_apply(const struct value *document, struct slice diff,
                                       struct arena *arena, struct value *value_out);

/* --- row images --- */

enum binlog_cell_kind {
    BINLOG_CELL_ABSENT,    /* The image lacks the column (binlog_row_image = MINIMAL or NOBLOB). */
    BINLOG_CELL_VALUE,     /* The value may be NULL. */
    BINLOG_CELL_JSON_DIFF, /* The value is a binary string for binlog_json_apply. */
};
struct binlog_cell {
    uint8_t kind; /* enum binlog_cell_kind */
    struct value value;
};
/* Each image has a cell for each column of the table map. An insert has no `before`, and a delete
 * no `after`. */
struct binlog_row {
    struct binlog_cell *before, *after;
};
/* Decodes the next row into `arena` and removes it from rows->images. Returns END after the last
 * one, or a status of binlog_value_decode. */
MUST_USE enum status binlog_rows_next(struct binlog_rows *rows, const struct binlog_table *table,
                                      struct arena *arena, struct binlog_row *row_out);

/* Begins a rows event with the fields of `rows`, except its images. Append those with
 * binlog_image_encode, and pass the result to binlog_event_end. */
size_t binlog_rows_begin(struct binlog_writer *writer, const struct binlog_rows *rows);
/* Changes the flags of a rows event that has not been ended. */
void binlog_rows_set_flags(struct binlog_writer *writer, size_t start, uint16_t flags);
/* Appends the image of the columns in the bitmap. `values` has one for each column of the table.
 * The statuses and `scratch` are those of binlog_value_encode. */
MUST_USE enum status binlog_image_encode(const struct binlog_table *table, struct slice columns,
                                         const struct value *values, struct arena *scratch,
                                         struct buffer *out);

/* --- limits --- */

/* A row that is no longer than this always fits into an event. */
#define BINLOG_ROW_BYTES_SAFE UINT16_MAX
/* The most that the images of one row may take. The rest of an event is for its header, the earlier
 * rows, and the lengths and NULL bits. */
#define BINLOG_IMAGES_BYTES_MAX (BINLOG_EVENT_BYTES_MAX - MIB)
/* Returns an upper bound of the size of a row's strings and documents in an image, or UINT64_MAX if
 * a document has no binary form. It yields during a long document, unless `waiter` is NULL. */
uint64_t binlog_image_bytes_max(const struct table_definition *table, const struct value *values,
                                struct waiter *waiter);
/* Returns the reason for which no event can carry the row, or NULL. */
const char *binlog_row_refusal(const struct table_definition *table, const struct value *values,
                               struct waiter *waiter);

#endif
