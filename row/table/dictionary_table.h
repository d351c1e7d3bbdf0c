/* dictionary_table.h: the two tables in which the system shard stores the data dictionary (V7).
 *
 *     mysql.tessera_dictionary          (name, piece) -> value
 *     mysql.tessera_dictionary_history  (id) -> version, commit_timestamp, database_name, statement
 *
 * The first table holds the key-value pairs that meta/state/state.h lists. A long value is cut into
 * pieces, so that no row is too long for a log record. The second table has a row for each recent
 * statement that has changed the dictionary. Both definitions are fixed, because the dictionary
 * cannot describe the tables from which it is loaded.
 */
#ifndef ROW_TABLE_DICTIONARY_TABLE_H
#define ROW_TABLE_DICTIONARY_TABLE_H

#include "row/table/table.h"

/* The controller stops assigning table ids far below these two. */
#define DICTIONARY_TABLE_ID         0xffffff00u
#define DICTIONARY_HISTORY_TABLE_ID 0xffffff01u

#define DICTIONARY_TABLE_NAME         SLICE_LITERAL("tessera_dictionary")
#define DICTIONARY_HISTORY_TABLE_NAME SLICE_LITERAL("tessera_dictionary_history")

#define DICTIONARY_NAME_BYTES_MAX 3000
/* Every piece of a value but the last has this size. It is part of the stored format. */
#define DICTIONARY_PIECE_BYTES 8000
/* The history keeps only the beginning of a longer statement. */
#define DICTIONARY_STATEMENT_BYTES_MAX 60000

enum { PAIR_NAME, PAIR_PIECE, PAIR_VALUE, PAIR_COLUMN_COUNT };
enum {
    HISTORY_ID,
    HISTORY_VERSION,
    HISTORY_TIMESTAMP,
    HISTORY_DATABASE,
    HISTORY_STATEMENT,
    HISTORY_COLUMN_COUNT
};

/* The controller writes these two pairs for the binlog (S5):
 *
 *     stream/statement  u8 enum stream_statement_kind, the origin and the events of this change
 *     stream/tables     u32 generation of a stream, u32 highest table id that has been repeated for
 *                       it, (u32 table id, definition with a varint size) ..
 */
#define DICTIONARY_KEY_STREAM_STATEMENT SLICE_LITERAL("stream/statement")
#define DICTIONARY_KEY_STREAM_TABLES    SLICE_LITERAL("stream/tables")
#define STREAM_TABLES_COMPLETE          UINT32_MAX /* The highest id after the last repetition. */
/* This object of the database `mysql` exists while all data has the GTIDs of other servers (S10).
 * The controller repeats it together with the definitions. */
#define ONLY_FOLLOWS_NAME           "only_follows"
#define DICTIONARY_KEY_ONLY_FOLLOWS SLICE_LITERAL("object/mysql\0" ONLY_FOLLOWS_NAME)
/* This object of the database `mysql` exists once a backup of the cluster has been completed. */
#define HAS_BACKUP_NAME "has_backup"
/* From FORMAT_LEVEL_0_12 on, this replaces the origin and the events under sql_log_bin = 0 (B5). */
#define STREAM_EVENT_UNLOGGED SLICE_LITERAL("U")
enum stream_statement_kind {
    STREAM_STATEMENT_EVENT = 1,
    STREAM_STATEMENT_LOST = 2, /* The change has no statement that a consumer could run. */
};

#define DICTIONARY_KEY_COUNTERS SLICE_LITERAL("dictionary")
#define DICTIONARY_DROP_PREFIX  SLICE_LITERAL("drop/")
/* Returns the decimal number with which a key such as "drop/0000000017" ends. */
static inline uint64_t dictionary_key_number(struct slice key) {
    uint64_t number = 0;
    for (size_t i = 0; i < key.size; i++)
        number = key.data[i] >= '0' && key.data[i] <= '9' ? 10 * number + (key.data[i] - '0') : 0;
    return number;
}
/* The system shard reads the window of the history from the stored value of its variable (H1). The
 * u64 follows the object's version and three bytes (sql/catalog/persisted.c). */
#define DICTIONARY_KEY_PAST_WINDOW SLICE_LITERAL("object/mysql\0variable/tessera_history_seconds")
#define PAST_WINDOW_OFFSET         7
#define PAST_WINDOW_S_DEFAULT      86400

/* Returns whether the table's rows are in the binlog and in backups. That excludes the copy of an
 * ALTER TABLE and the server's own tables. It includes the table that a CREATE TABLE .. SELECT is
 * filling, although that is still hidden. */
bool table_name_is_published(struct slice database, struct slice name);
static inline bool table_is_published(const struct table_definition *table) {
    return table_name_is_published(table->database, table->name);
}

static inline bool table_id_is_dictionary(uint32_t table_id) {
    return table_id >= DICTIONARY_TABLE_ID;
}

/* Builds the definition of the table with one of the two ids, in `arena`. */
struct table_definition *dictionary_table_definition(uint32_t table_id, struct arena *arena);
/* Returns the same definition in the format of table_encode. */
struct slice dictionary_table_encoded(uint32_t table_id, struct arena *arena);

#endif
