/* tool/import/import.h: the parts of `tessera import`, which moves MySQL into a cluster.
 *
 * The command talks to both servers only by SQL. A function that returns bool returns false after
 * it has printed why it failed.
 */
#ifndef TOOL_IMPORT_IMPORT_H
#define TOOL_IMPORT_IMPORT_H

#include "tool/link/sql_link.h"

#define IMPORT_CHANNEL  "import"
#define IMPORT_DATABASE "tessera_import" /* Holds the progress, until the cut-over. */
enum { IMPORT_THREADS_MAX = 64, IMPORT_DATABASES_MAX = 256 };

/* ---- query.c ---- */

enum import_side { SIDE_SOURCE, SIDE_TARGET };
struct import_link {
    struct sql_link link;
    enum import_side side;
    struct arena *arena; /* Receives statements and results. */
};
/* A whole result, as NUL-terminated text. A NULL is the empty text. */
struct import_rows {
    const char **cells;
    uint32_t count, column_count;
};
static inline const char *import_cell(const struct import_rows *rows, uint32_t row,
                                      uint32_t column) {
    return rows->cells[(size_t)row * rows->column_count + column];
}

/* Connects to one of the servers, beginning with the one at `index`, and prepares the session. */
bool import_link_open(struct import_link *link, const struct sql_servers *servers, uint32_t index);
/* Prints the link's last error, with the beginning of the statement. Returns false. */
bool import_link_report(const struct import_link *link, const char *statement);
bool import_run(struct import_link *link, const char *format, ...) PRINTF_LIKE(2, 3);
/* Runs a query, and keeps the first rows_io->column_count columns of its rows. */
bool import_query(struct import_link *link, struct import_rows *rows_io, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* Runs a query that returns one value. It is the empty text if there is no row. */
bool import_value(struct import_link *link, const char **value_out, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* Appends the bytes in single quotes, with backslash escapes. */
void import_put_string(struct buffer *out, struct slice bytes);
/* These return a string literal, a name in backticks, and `database`.`name`. */
const char *import_string(struct arena *arena, const char *text);
const char *import_name(struct arena *arena, const char *name);
const char *import_full_name(struct arena *arena, const char *database, const char *name);

/* ---- catalog.c: what the source has ---- */

/* The kinds of definitions, in the order in which they are created. */
enum object_kind {
    OBJECT_DATABASE,
    OBJECT_TABLE,
    OBJECT_FUNCTION,
    OBJECT_PROCEDURE,
    OBJECT_VIEW,
    OBJECT_ACCOUNT,
    OBJECT_GRANT,
    OBJECT_TRIGGER,
    OBJECT_EVENT,
    OBJECT_KIND_COUNT
};
struct import_object {
    enum object_kind kind;
    const char *database; /* The default database of the statement, or NULL. */
    const char *title;    /* The object's quoted name. */
    const char *settings; /* The session variables that the statement needs, for SET. */
    const char *statement;
    bool is_enabled; /* An event runs on the source. The statement creates it disabled. */
};

enum value_form { FORM_NUMBER, FORM_TEXT, FORM_BYTES };
struct import_column {
    const char *name;       /* quoted */
    const char *expression; /* Selects the value so that its text loses nothing. */
    enum value_form form;
};
struct import_table {
    const char *database, *name, *title;
    const char *engine;
    struct import_column *columns; /* Generated columns are left out. */
    uint32_t column_count;
    const char *key; /* The quoted first column of the primary key if it is an integer, or NULL. */
    struct import_rows parents; /* The database and name of each table that it references. */
    uint64_t estimated_rows, estimated_bytes;
    bool is_copied;
};

struct import_catalog {
    struct import_object *objects;
    struct import_table *tables;
    const char **databases;
    uint32_t object_count, object_capacity, table_count, table_capacity, database_count;
    uint64_t fingerprint; /* A hash of all definitions. */
};

/* A point in the source's binlog. `file` is NULL if the channel follows by GTID. */
struct import_position {
    const char *gtids, *file;
    uint64_t offset;
};

struct importer {
    struct arena *arena;
    struct sql_servers source_servers, target_servers;
    struct import_link source, target;
    const char *databases[IMPORT_DATABASES_MAX]; /* The databases to move. None means all. */
    uint32_t database_count;
    uint32_t thread_count;
    bool has_accounts;
    struct import_catalog catalog;
};

/* Replaces import->catalog by the source's present definitions. */
bool catalog_read(struct importer *import);
/* Returns the table with this name, or NULL. */
struct import_table *catalog_table_named(const struct import_catalog *catalog, const char *database,
                                         const char *name);
const char *object_kind_name(enum object_kind kind);

/* ---- definitions.c ---- */

/* These print a line for each obstacle to the move, and count it. The first examines the source's
 * settings and the account. The second examines the catalog, and sets *has_room_out if the target
 * has none of its databases yet. */
bool definitions_check_source(struct importer *import, uint32_t *obstacle_count_io);
bool definitions_check_catalog(struct importer *import, uint32_t *obstacle_count_io,
                               bool *has_room_out);
/* Creates the objects of the kinds from `first` to `last`. It prints and counts those that the
 * target refuses, and goes on. */
bool definitions_create(struct importer *import, enum object_kind first, enum object_kind last,
                        uint32_t *obstacle_count_io);
bool definitions_enable_events(struct importer *import);

/* ---- crew.c: the threads that copy and compare ---- */

struct crew;
/* Connects import->thread_count threads to both servers. Returns NULL after printing a message. */
struct crew *crew_open(struct importer *import);
void crew_close(struct crew *crew);
/* Gives all threads one snapshot of the source, and returns its position. */
bool crew_snapshot_source(struct crew *crew, struct import_position *position_out);
/* Gives each thread a snapshot of the target. Nothing may change the target meanwhile. */
bool crew_snapshot_target(struct crew *crew);
/* Copies the tables that are not copied yet, and records each in the progress table. */
bool crew_copy(struct crew *crew);
/* Compares the checksums of all tables. It fails if any differ, and names those tables. */
bool crew_compare(struct crew *crew);

/* ---- channel.c: the replication channel from the source ---- */

enum channel_scope { CHANNEL_ALL_TABLES, CHANNEL_COPIED_TABLES };
/* Defines the channel, or redefines it, and leaves it stopped. */
bool channel_define(struct importer *import, enum channel_scope scope);
/* Reads the position after the source's last transaction. */
bool channel_source_position(struct importer *import, struct import_position *position_out);
/* Tells the target that it has the transactions up to the position. */
bool channel_set_position(struct importer *import, const struct import_position *position);
bool channel_start(struct importer *import);
bool channel_stop(struct importer *import);
/* Runs the stopped channel until the target is exactly at the position, and stops it again. */
bool channel_run_until(struct importer *import, const struct import_position *position);
/* Waits until the target has what the source has now, and returns how long that took. */
bool channel_catch_up(struct importer *import, uint64_t *duration_us_out);

/* ---- progress.c: the record from which an interrupted import resumes ---- */

enum import_stage { STAGE_NOT_BEGUN, STAGE_DEFINING, STAGE_COPYING, STAGE_FOLLOWING };
struct import_progress {
    enum import_stage stage;
    const char *source;   /* Identifies the source and the choice of databases. */
    uint64_t fingerprint; /* of the definitions that were created */
};
/* Reads the progress, and keeps other imports away until the command ends. */
bool progress_open(struct importer *import, struct import_progress *progress_out);
/* Records STAGE_DEFINING, and the catalog's databases as belonging to the import. */
bool progress_begin(struct importer *import, const char *source);
bool progress_set_stage(struct importer *import, enum import_stage stage);
/* Records a table as copied, through any link to the target. */
bool progress_add_table(struct import_link *link, const struct import_table *table);
/* Sets is_copied in the catalog's tables. */
bool progress_mark_tables(struct importer *import);
/* Drops the databases that belong to the import. */
bool progress_drop_databases(struct importer *import);
bool progress_remove(struct importer *import);

#endif
