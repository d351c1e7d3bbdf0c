/* cluster/dictionary/schema.h: the SQL daemon's cache of the data dictionary.
 *
 * The controller pushes dictionary versions. Each version is immutable and reference-counted, and
 * versions share their unchanged entries (cluster/dictionary/cow_map.h).
 *
 *   (DICTIONARY-SCHEMA-1) The cluster handle itself holds a reference to the newest version.
 *   (DICTIONARY-SCHEMA-2) The daemon reports its newest version to the controller, together with
 *       the tables whose outdated definitions are still pinned (pin.c). The controller waits for
 *       these reports between the steps of a schema change (V3).
 *   (DICTIONARY-SCHEMA-3) A table's definition is decoded at its first lookup. When too many tables
 *       are decoded, the newest version is replaced by a copy with the same number and no decoded
 *       table. The old copy is freed with its last reference.
 *   (DICTIONARY-SCHEMA-4) A foreign key is stored only in the child table's definition, so a
 *       separate map lists the foreign keys by the name of their parent. When that list changes,
 *       the parent gets a new, undecoded entry. A decoded table therefore has the right list of
 *       child keys in every version that shares it.
 */
#ifndef CLUSTER_DICTIONARY_SCHEMA_H
#define CLUSTER_DICTIONARY_SCHEMA_H

#include "base/list.h"
#include "cluster/dictionary.h"
#include "cluster/dictionary/cow_map.h"
#include "cluster/pins.h"
#include "cluster/table.h"

struct dictionary;

/* The internal table of a UNIQUE or GLOBAL index. It is sharded by the index's key, and each row
 * holds such a key and the primary key of the base row. It is derived from the base table's
 * definition. */
struct index_table {
    const struct table_definition *definition; /* NULL if the index has no such table. */
    const struct row_layout *layout;
    /* The layout of the index table's primary key. For a GLOBAL index, that is the index's key
     * followed by the row's primary key. */
    const struct key_layout *key;
    /* The layout of the key by which the index table is sharded. */
    const struct key_layout *partition;
    /* Builds, from an entry, the key by which the entry's row is sharded in the base table. It is
     * NULL if lookups do not use the index table. That is so for a multi-valued index, and for one
     * that contains the shard key, because its keys name their shards themselves (K1). */
    const struct key_layout *row_partition;
    /* For each column of the index table, the column of the base table. */
    const uint16_t *base_columns;
};

struct schema_table {
    struct table table;               /* The public part, which sql/ sees. */
    struct index_table *index_tables; /* Parallel to definition->indexes. */
    bool has_index_tables;
    bool is_index_table; /* It is the view of an index table (entry_table_open). */
    /* Whether a pin of each kind is outdated in the dictionary version `compared_version`. */
    bool is_outdated[PIN_KIND_COUNT];
    uint32_t compared_version;
    uint32_t pin_counts[PIN_KIND_COUNT];
    struct list_link pinned_link; /* In schemas->pinned while the table has pins. */
    struct schema_entry *entry;   /* The entry from which the table was decoded. */
    struct schema_counts *counts;
    struct arena table_arena;
};
void schema_table_close(struct schema_table *table);
/* Decodes a table that need not be in `schema` into `arena`, or returns NULL if the bytes are
 * invalid. The table can be scanned, but not pinned. */
const struct table *schema_table_decode(const struct schema *schema, struct slice bytes,
                                        struct arena *arena);

struct schema {
    struct list_link link; /* In schemas->versions. */
    uint32_t version;
    uint32_t serial; /* See schema_serial. It is 0 unless the copy is or was the newest one. */
    uint32_t ref_count;
    struct schemas *schemas;
    struct cow_map tables, ids; /* The same entries, sorted by name and by table id. */
    struct cow_map databases, objects;
    /* Maps the name of each CHECK and FOREIGN KEY constraint to the id of its table. */
    struct cow_map constraints;
    /* The foreign keys, sorted by the name of their parent table (DICTIONARY-SCHEMA-4). */
    struct cow_map child_keys;
    struct cow_map expiring; /* The ids of the tables that have a time to live. */
};

struct schemas {
    struct chunk_source *source;
    struct list versions;
    struct list pinned;    /* The tables that have pins (struct schema_table). */
    struct schema *newest; /* NULL until the first dictionary has arrived. */
    struct schema *old;    /* The version that was last read from a restore point, or NULL. */
    /* The next three fields track a transfer of the whole dictionary
     * (meta/dictionary/dictionary_push.c). */
    struct schema *partial; /* The parts received so far, or NULL if no transfer is in progress. */
    uint64_t transfer_id;
    uint32_t partial_next; /* The number of the next expected part. */
    /* The number of table definitions that were decoded since the newest dictionary version was
     * created. */
    uint32_t opened_count;
    uint32_t serial_last;
    uint32_t reported_version; /* 0 if a report is due. */
    struct schema_counts counts;
};

void schemas_open(struct schemas *schemas, struct chunk_source *source);
void schemas_close(struct schemas *schemas);
/* Applies a DICTIONARY message. transfer_id is the request_id of its header. Returns
 *     OK          the newest version is now the message's, or a later one
 *     BUSY        the message was a part of a transfer; request the part `partial_next`
 *     END         a transfer is in progress, and the message needs no reply
 *     OLD_SCHEMA  an earlier message is missing; request the whole dictionary
 *     CORRUPT     the message is malformed
 */
MUST_USE enum status schemas_take(struct schemas *schemas, const struct dictionary *dictionary,
                                  uint64_t transfer_id);
/* Takes a reference to a version that is in memory, or returns NULL. */
struct schema *schemas_share_version(struct schemas *schemas, uint32_t version);
/* These build an older version from its stored pairs (meta/state/state.h). The caller holds it. */
struct schema *schemas_begin_old(struct schemas *schemas);
MUST_USE enum status schema_add_pair(struct schema *schema, struct slice key, struct slice value);
void schemas_end_old(struct schema *schema, uint32_t version);
/* Encodes the field `outdated` of a LEARNED message in `arena` (pin.c). */
struct slice schemas_list_outdated(struct schemas *schemas, struct arena *arena);
/* Releases the pins of fibers that will never run again. */
void schemas_drop_pins(struct schemas *schemas);

/* Presents the internal table that enforces a unique index as a struct table, so that scans and
 * writes can address it directly. This struct points into itself, so it must not be moved after
 * entry_table_open. */
struct entry_table {
    struct schema_table schema_table;
    struct index_table no_index_table;
    const struct key_layout *keys[1];
};
void entry_table_open(struct entry_table *entry, const struct table *table, uint32_t index);

static inline const struct schema_table *schema_table_of(const struct table *table) {
    return CONTAINER_OF((struct table *)(uintptr_t)table, struct schema_table, table);
}

#endif
