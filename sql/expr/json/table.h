/* table.h: JSON_TABLE, which turns a JSON document into rows.
 *
 *   COLUMNS ( a PATH .., NESTED PATH '$.list[*]' COLUMNS ( b PATH .. ), NESTED PATH .. )
 *
 * Each COLUMNS clause is a level. Its path is applied to each match of the enclosing level. For one
 * match, a level produces the rows of its first nested level, then those of the second, and so on.
 * The columns of the other nested levels are NULL meanwhile. If no nested level has a row, the
 * match gives one row.
 */
#ifndef SQL_EXPR_JSON_TABLE_H
#define SQL_EXPR_JSON_TABLE_H

#include "sql/expr/json/column.h"

#define JSON_TABLE_LEVELS_MAX 17 /* the outermost and 16 NESTED, as in MySQL */

enum json_table_column_kind { JSON_TABLE_ORDINALITY, JSON_TABLE_VALUE, JSON_TABLE_EXISTS };

struct json_table_column {
    enum json_table_column_kind kind;
    uint32_t place;          /* position among the table's columns */
    struct json_column read; /* FOR ORDINALITY uses only its type. */
};

struct json_table_level {
    struct json_path path;
    struct json_table_column *columns;
    uint32_t column_count, column_capacity;
    uint32_t nested[JSON_TABLE_LEVELS_MAX]; /* positions in json_table.levels */
    uint32_t nested_count;
};

struct json_table {
    struct json_table_level levels[JSON_TABLE_LEVELS_MAX]; /* the outermost first */
    uint32_t level_count;
    uint32_t column_count;
};

/* Returns the placeholder function whose call wraps JSON_TABLE's document as its only argument. */
const struct function *json_table_function(void);

/* The position of one COLUMNS level in the current document. */
struct json_level_cursor {
    const struct json_table_level *level;
    /* The caller provides both arenas. They hold the level's matches, and the column values of the
     * current match. */
    struct arena *places_arena, *values_arena;
    struct json_places places;
    uint32_t at;     /* the current match, or places.count at the end */
    uint32_t nested; /* the nested level that is producing rows, or nested_count at the end */
    bool is_begun;   /* The current match's column values are computed. */
    bool has_given;  /* The current match has produced a row. */
};
struct json_table_cursor {
    const struct json_table *table;
    struct json_level_cursor levels[JSON_TABLE_LEVELS_MAX];
    struct value *row; /* the current row, indexed by column position */
    uint32_t mark;
};
/* Initializes a cursor. The caller must also set the two arenas of each level, which the cursor
 * resets as it advances. */
void json_table_open(struct json_table_cursor *cursor, const struct json_table *table,
                     struct arena *arena);
/* Starts the cursor on a document. The document is not const, because path searches stamp the nodes
 * that they match. */
void json_table_start(struct json_table_cursor *cursor, struct json *document,
                      struct eval_context *context);
/* Puts the next row into cursor->row, where it is valid until the next call. Returns STATUS_END
 * after the last row. */
MUST_USE enum status json_table_next(struct json_table_cursor *cursor,
                                     struct eval_context *context);

#endif
