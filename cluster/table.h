/* cluster/table.h: a table as statements use it, with its definition and its row and key
 * layouts. */
#ifndef CLUSTER_TABLE_H
#define CLUSTER_TABLE_H

#include "row/format/key.h"

struct partition_rule;
struct table_past;

/* A foreign key that references a table, as seen from that parent table. `table_id` is the child
 * table, which may be the parent itself. */
struct table_child_key {
    uint64_t table_id;
    uint32_t foreign_key; /* The index into the child's definition->foreign_keys. */
};

struct table {
    const struct table_definition *definition;
    const struct row_layout *layout;
    const struct key_layout *const *index_keys; /* Parallel to definition->indexes. */
    const struct key_layout *partition_key;
    /* The number of the map that assigns the table's hash buckets to shards. It is MAP_SYSTEM for
     * the tables of the `mysql` database and for fully replicated tables, and otherwise
     * MAP_DEFAULT. */
    uint32_t map_number;
    uint32_t child_key_count;
    const struct table_child_key *child_keys;
    /* The table's PARTITION BY rule, or NULL. Shards store each partition as a table of its own.
     * Scans and writes hide that, so sql/ needs the rule only for partition pruning. */
    const struct partition_rule *partitions;
    const struct table_past *past; /* If it is not NULL, scans read a restore point (past.h). */
};

static inline bool table_is_temporary(const struct table *table) {
    return (table->definition->options & TABLE_TEMPORARY) != 0;
}

#endif
