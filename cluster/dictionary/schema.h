/* cluster/dictionary/schema.h: versions of the dictionary, as pushed by meta.
 *
 *   - A version is immutable and counted; what is equal is shared between versions and counted,
 *     too (cluster/dictionary/cow_map.h).
 *   (DICTIONARY-SCHEMA-1) The newest version is held by the cluster handle itself.
 *   (DICTIONARY-SCHEMA-2) in_use, the oldest version that anybody holds, is reported to meta when
 *       it or the newest one rises (V3).
 *   (DICTIONARY-SCHEMA-3) A table is bytes until somebody looks it up. When many are open, the
 *       newest version is begun anew with all of them closed; the old one, of the same number, goes
 *       with its last holder.
 *   (DICTIONARY-SCHEMA-4) A foreign key stands in the child's definition alone. Who refers to a
 *       table is kept beside it, by the parent's name; when that changes, the parent begins anew,
 *       closed, so an open table knows its referrers in every version that shares it.
 */
#ifndef CLUSTER_DICTIONARY_SCHEMA_H
#define CLUSTER_DICTIONARY_SCHEMA_H

#include "base/list.h"
#include "cluster/cluster.h"
#include "cluster/dictionary/cow_map.h"

/* The hidden table of a unique index, from the base's definition. */
struct hidden_table {
    const struct table_definition *definition; /* NULL: the index is not unique */
    const struct row_layout *layout;
    const struct key_layout *key;       /* over `layout` */
    const struct key_layout *partition; /* over `layout` */
    const uint16_t *base_columns;       /* of each hidden column */
};

struct schema_table {
    struct table table;          /* what others see */
    struct hidden_table *hidden; /* by place in definition->indexes */
    bool has_unique;
    struct schema_counts *counts;
    struct arena table_arena;
};
void schema_table_close(struct schema_table *table);

struct schema {
    struct list_link link; /* in schemas->versions, rising */
    uint32_t version;
    uint32_t foreign_key_count;
    struct schemas *schemas;
    struct cow_map tables, ids; /* the same, by name and by id */
    struct cow_map databases, objects;
    struct cow_map constraints; /* their names, each with its table's id */
    struct cow_map child_keys;  /* DICTIONARY-SCHEMA-4 */
};

struct schemas {
    struct chunk_source *source;
    struct list versions;
    struct schema *newest; /* NULL before the first */
    /* A transfer of the whole dictionary (meta/dictionary_push.c). */
    struct schema *partial; /* the parts so far; NULL: none is under way */
    uint64_t transfer_id;
    uint32_t partial_next; /* the number of the next part */
    bool skips_changes;    /* a planted fault of the simulator */
    uint32_t opened_count; /* tables opened in the newest one since it was begun anew */
    uint32_t reported_version, reported_in_use;
    struct schema_counts counts;
};

void schemas_open(struct schemas *schemas, struct chunk_source *source);
void schemas_close(struct schemas *schemas);
/* Takes a DICTIONARY message with its header's request_id. Returns
 *   OK          the newest version is the message's, or a later one
 *   BUSY        it was a part of a transfer; ask for the part `partial_next`
 *   END         a transfer is under way, and there is nothing to answer
 *   OLD_SCHEMA  a message is missing; ask for the whole dictionary
 *   CORRUPT */
MUST_USE enum status schemas_take(struct schemas *schemas, const struct dictionary *dictionary,
                                  uint64_t transfer_id);
uint32_t schemas_in_use(const struct schemas *schemas);

/* A hidden table as a table of its own: to read and lock entries. It stays where it was opened. */
struct entry_table {
    struct schema_table schema_table;
    struct hidden_table no_hidden;
    const struct key_layout *keys[1];
};
void entry_table_open(struct entry_table *entry, const struct table *table, uint32_t index);

static inline const struct schema_table *schema_table_of(const struct table *table) {
    return CONTAINER_OF((struct table *)(uintptr_t)table, struct schema_table, table);
}

#endif
