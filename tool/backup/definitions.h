/* tool/backup/definitions.h: the definitions in a backup.
 *
 * They are the rows that tessera_backup_begin has sent, each as eleven fields with a u32 size.
 * sql/statement/backup_list.c writes them.
 */
#ifndef TOOL_BACKUP_DEFINITIONS_H
#define TOOL_BACKUP_DEFINITIONS_H

#include "tool/backup/manifest.h"

enum { ITEM_FIELD_COUNT = 11 };

enum backup_item_kind {
    ITEM_CLUSTER,
    ITEM_SNAPSHOT,
    ITEM_TIME,
    ITEM_LEVEL,
    /* Either `head` is an error, or the item has the file in `name`, the position in `number`, the
     * GTIDs in `text`, the count of transactions in `database`, and the stream's UUID in
     * `copy_text`. */
    ITEM_BINLOG,
    ITEM_BUCKETS,
    ITEM_DATABASE,
    ITEM_TABLE,
    ITEM_UNSHARDED_TABLE, /* The system shard had all of its rows. */
    /* The table of a running CREATE TABLE .. SELECT. Only a restore that goes on with the binlog
     * needs it. */
    ITEM_UNFINISHED_TABLE,
    ITEM_VIEW,
    ITEM_INVALID_VIEW, /* A table, column or function that it names was missing. */
    ITEM_ROUTINE,
    ITEM_TRIGGER, /* `name` is that of its table. */
    ITEM_EVENT,
    ITEM_ACCOUNT, /* `name` is quoted for SQL. */
    ITEM_GRANT,   /* It belongs to the last account before it. */
    /* One of the statements that create a tablespace or a log file group with its files. */
    ITEM_TABLESPACE,
    ITEM_VARIABLE, /* The value of a SET PERSIST. */
};

struct backup_item {
    enum backup_item_kind kind;
    struct slice database, name;
    uint64_t number; /* For a table, its id in the cluster. */
    /* The statement of a database, table or view is `head`, the name and `text`. Any other
     * statement is `text` alone. */
    struct slice head, text;
    struct slice copy_text; /* Unless it is empty, it replaces `text` under another name. */
    struct slice current_database, sql_mode, collation, zone;
};

struct definitions {
    struct backup_item *items;
    uint32_t *tables;      /* The places of the tables among the items. */
    struct slice *buckets; /* One set of buckets for each shard that the cluster had. */
    uint32_t item_count, table_count, bucket_set_count;
};

static inline bool item_is_table(const struct backup_item *item) {
    return item->kind >= ITEM_TABLE && item->kind <= ITEM_UNFINISHED_TABLE;
}
static inline const struct backup_item *definitions_table(const struct definitions *definitions,
                                                          uint32_t table) {
    return &definitions->items[definitions->tables[table]];
}

void definitions_append(struct buffer *out, const struct slice fields[ITEM_FIELD_COUNT]);
/* The result points into `bytes` and `arena`. Returns CORRUPT if a statement does not begin as its
 * kind demands, or if the sets of buckets do not have each bucket exactly once. */
MUST_USE enum status definitions_decode(struct slice bytes, struct arena *arena,
                                        struct definitions *definitions_out);
/* Begins the manifest of a backup with these definitions. */
struct manifest definitions_manifest(const struct definitions *definitions);

#endif
