/* info_schema.h: the virtual tables of the system schemas, such as information_schema.
 *
 * The SQL daemon generates their rows on demand. info_schema.def lists the tables and their
 * columns, and names the function that generates each table's rows. SHOW reads the same tables.
 */
#ifndef SQL_CATALOG_INFO_SCHEMA_H
#define SQL_CATALOG_INFO_SCHEMA_H

#include "cluster/dictionary.h"
#include "row/type/type.h"

struct account_name;
struct ast_statement;
struct info_schema;
struct session;
struct stored_routine;
struct table;
struct table_definition;
struct value;
struct virtual_table;
struct virtual_text;

/* Builds the definitions of all virtual tables in `arena`, once for each server. */
struct info_schema *info_schema_open(struct arena *arena);
/* Makes the columns that hold the names of databases and tables ignore case, as they do in MySQL
 * with lower_case_table_names = 1. No statement may have used the definitions yet. */
void info_schema_fold_names(struct info_schema *info);
/* Finds a virtual table, ignoring the case of both names. Returns NULL if there is none. A name
 * that a client has given goes through built_in_table instead. */
const struct virtual_table *info_schema_find(const struct info_schema *info, struct slice database,
                                             struct slice name);
/* Returns the virtual table at an index, or NULL past the last. */
const struct virtual_table *info_schema_at(const struct info_schema *info, uint32_t place);

/* Returns whether TRUNCATE TABLE accepts the table. Most such tables have counters. */
bool info_schema_can_truncate(const struct virtual_table *table);
/* Resets them. Fails with ER_TABLEACCESS_DENIED_ERROR (1142) without the privilege DROP. */
MUST_USE enum status info_schema_truncate(struct session *session,
                                          const struct virtual_table *table);

/* Returns whether the statement is one of the INSERTs that mysql_tzinfo_to_sql prints. */
bool info_time_zones_is_load(struct session *session, const struct ast_statement *statement);
/* Answers such a statement with a warning, and stores nothing (INFO-ZONES-1). Fails with
 * ER_UNKNOWN_TIME_ZONE (1298) if it names a zone that the server lacks. */
MUST_USE enum status info_time_zones_load(struct session *session,
                                          const struct ast_statement *statement);

/* ---- for the functions that generate rows ---- */

/* Checks that the session may read a table of performance_schema about all accounts' work. That
 * needs SELECT on it, as in MySQL, or PROCESS. Fails with ER_TABLEACCESS_DENIED_ERROR (1142). */
MUST_USE enum status info_check_performance_table(struct session *session, const char *table);

/* The state of generating a virtual table's rows. A generator adds one value for each column, from
 * left to right, and then calls info_emit. */
struct info_row {
    struct session *session;
    const struct table_definition
        *definition;     /* NULL if the rows are only for another generator. */
    struct arena *arena; /* The statement's arena. */
    enum status (*emit)(void *to, const struct value *values);
    void *to;
    /* The generator may skip other databases and tables. An empty name means all. */
    struct slice database, table;
    uint64_t columns; /* A bit for each column that the reader uses. */
    /* Tests a partial row against the query's conditions, as in struct virtual_reader. `known` has
     * a bit for each column that is set. NULL accepts all rows. */
    bool (*wants)(void *to, const struct value *values, uint64_t known);
    /* Finds the string to which the query limits a column, as in struct virtual_reader. */
    bool (*limits)(void *to, uint32_t column, struct virtual_text *text_out);
    /* The columns that hold a database's or a table's name, as bits for `wants`. */
    uint64_t database_columns, table_columns;
    struct value *values;
    uint32_t count, at;
    /* After this time the generator no longer waits for fresh statistics. 0 before the first wait.
     */
    uint64_t sizes_until_us;
    bool lacks_counters; /* A request for an AUTO_INCREMENT counter has failed. */
    void *context;       /* The generator's own state, for its visitors. */
};
/* Generates the table's rows. The caller has set the session, the filters and `emit` in `row`. */
MUST_USE enum status info_schema_rows(const struct virtual_table *table, struct info_row *row);
void info_text(struct info_row *row, struct slice text);
void info_literal(struct info_row *row, const char *text);
void info_copy(struct info_row *row,
               struct slice text); /* Copies text that may change while rows are sent. */
void info_uint(struct info_row *row, uint64_t number);
void info_int(struct info_row *row, int64_t number);
void info_double(struct info_row *row, double number);
/* Copies the text like info_copy, but adds NULL if it is empty. */
void info_text_or_null(struct info_row *row, struct slice text);
void info_null(struct info_row *row);
void info_nulls(struct info_row *row, uint32_t count);
/* Adds the three columns that name an object: its catalog, its database and its own name. */
void info_table_name(struct info_row *row, struct slice database, struct slice name);
bool info_sees_routine_text(struct session *session, const struct stored_routine *routine);
/* Returns whether ROUTINES lists the routine for the session. */
bool info_sees_routine(struct session *session, struct slice database,
                       const struct stored_routine *routine);
/* Adds a definer in the form user@host. */
void info_definer(struct info_row *row, const struct account_name *definer);
/* Adds microseconds since 1970 as a DATETIME in the session's time zone. 0 becomes NULL. */
void info_time(struct info_row *row, uint64_t wall_us);
/* Does the same with the microseconds, for a DATETIME column that has the length 6. */
void info_precise_time(struct info_row *row, uint64_t wall_us);
/* Adds the columns from CHARACTER_MAXIMUM_LENGTH to COLLATION_NAME for a type. */
void info_type(struct info_row *row, const struct column_type *type);
void info_value(struct info_row *row, const struct value *value);
/* Returns false if the query's conditions exclude all rows of this database or, unless `table` is
 * empty, of this table. A generator uses it to skip work. */
bool info_wants(struct info_row *row, struct slice database, struct slice table);
/* Does the same for a table whose first column is a name, such as that of a variable. */
bool info_wants_name(struct info_row *row, const char *name);
/* Sends the row, which must have a value for every column, and starts the next one. */
MUST_USE enum status info_emit(struct info_row *row);

/* ---- seeking in the dictionary ---- */

/* An iteration over those names in the dictionary that the query can want, in their order. The
 * caller sets the first two fields to iterate within a database, and zeroes the others. */
struct info_walk {
    struct slice database;
    /* The prefix of objects that are named after a table or view. It is empty for tables. */
    struct slice prefix;
    struct slice wanted; /* The wanted name after `prefix`, or the start of all wanted names. */
    bool is_exact;       /* `wanted` is a whole name. */
    struct schema_cursor cursor;
};
/* Finds the next name, without the prefix, or returns false. info_wants may still refuse it. */
bool info_walk_next(struct info_row *row, struct info_walk *walk, struct slice *name_out);

/* The visitor of info_each_table, which covers every table that the session may see. `base` is NULL
 * for a view or a virtual table. */
typedef enum status info_on_table(struct info_row *row, const struct table_definition *definition,
                                  const struct table *base);
MUST_USE enum status info_each_table(struct info_row *row, info_on_table *visit);
/* Visits the columns of those tables that the session may see. It uses row->context. */
typedef enum status info_on_column(struct info_row *row, const struct table_definition *definition,
                                   uint32_t place);
MUST_USE enum status info_each_column(struct info_row *row, info_on_column *visit);

typedef enum status info_rows(struct info_row *row);
typedef enum status info_truncate(struct session *session);
/* Declares the functions that info_schema.def names. */
#define TABLE(database, name, rows) extern info_rows rows;
#define TRUNCATE(truncate)          extern info_truncate truncate;
#define COLUMN(name, kind, length, flags)
#define MERGEABLE_VIEW
#define END
#include "sql/catalog/info_schema.def"
#undef TABLE
#undef TRUNCATE
#undef COLUMN
#undef MERGEABLE_VIEW
#undef END

#endif
