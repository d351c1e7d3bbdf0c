/* sql/expr/json/table.h: JSON_TABLE: a document as rows.
 *
 *   COLUMNS ( a PATH .., NESTED PATH '$.list[*]' COLUMNS ( b PATH .. ), NESTED PATH .. )
 *
 * Each COLUMNS is a level with a path that names its places below the place of the level around it.
 * A level gives a row for each row of the first level in it, then for each of the second and so on,
 * the columns of the others being NULL; and one row for a place below which there is none.
 */
#ifndef SQL_EXPR_JSON_TABLE_H
#define SQL_EXPR_JSON_TABLE_H

#include "sql/expr/json/column.h"

#define JSON_TABLE_LEVELS_MAX 17 /* as in MySQL: 16 NESTED */

enum json_table_column_kind { JSON_TABLE_ORDINALITY, JSON_TABLE_VALUE, JSON_TABLE_EXISTS };

struct json_table_column {
    enum json_table_column_kind kind;
    uint32_t place;          /* in the table */
    struct json_column read; /* of ORDINALITY the type alone */
};

struct json_table_level {
    struct json_path path;
    struct json_table_column *columns;
    uint32_t column_count, column_capacity;
    uint32_t nested[JSON_TABLE_LEVELS_MAX]; /* places in json_table.levels */
    uint32_t nested_count;
};

struct json_table {
    struct json_table_level levels[JSON_TABLE_LEVELS_MAX]; /* the outermost first */
    uint32_t level_count;
    uint32_t column_count;
};

/* The document is the only arg of a call of this function. */
const struct function *json_table_function(void);

/* Where the reading of one document stands. */
struct json_level_cursor {
    const struct json_table_level *level;
    /* Of the places that it names below the one around it; of the columns at the place at hand. */
    struct arena *places_arena, *values_arena;
    struct json_places places;
    uint32_t at;     /* the place at hand; places.count: over */
    uint32_t nested; /* the level in it that gives rows now; nested_count: none is left */
    bool is_begun;   /* the place at hand has its values */
    bool has_given;  /* some row */
};
struct json_table_cursor {
    const struct json_table *table;
    struct json_level_cursor levels[JSON_TABLE_LEVELS_MAX];
    struct value *row; /* by the table's columns */
    uint32_t mark;
};
/* Each level's arenas are given by the caller and reset as it goes on. */
void json_table_open(struct json_table_cursor *cursor, const struct json_table *table,
                     struct arena *arena);
/* Begins with this document, which is marked while it is read. */
void json_table_start(struct json_table_cursor *cursor, struct json *document,
                      struct eval_context *context);
/* The next row is in cursor->row until the one after it; STATUS_END. */
MUST_USE enum status json_table_next(struct json_table_cursor *cursor,
                                     struct eval_context *context);

#endif
