/* cluster/replicated/copy_rows.h: the rows and indexes of one copy of a fully replicated table.
 *
 * The indexes are the B+ trees of temporary tables, so that temp_table_scan.c can read them. They
 * never spill, and each value is a struct slice that points to the row. Rows are only ever added,
 * in the order of the primary key. A changed table gets new copy_rows.
 */
#ifndef CLUSTER_REPLICATED_COPY_ROWS_H
#define CLUSTER_REPLICATED_COPY_ROWS_H

#include "cluster/temp_table/temp_table.h"

struct table_copy;

struct copy_rows {
    struct list_link link; /* In table_copies.rows. */
    /* The copy to which the rows belong. It is NULL once they are discarded, and they are then
     * freed when their last user has finished (TABLE-COPY-3). */
    struct table_copy *copy;
    uint32_t user_count; /* The open scans of these rows, and the fiber that loads them. */
    struct arena arena;  /* Holds the rows and this struct. */
    struct spill_pages pages;
    struct spill_tree *indexes; /* Parallel to definition->indexes. */
};

/* Returns whether a copy has the entries of this index. FULLTEXT and multi-valued indexes are left
 * to the shard. */
static inline bool copy_has_index(const struct index_definition *index) {
    return index->state == INDEX_PUBLIC && !index_has_key_list(index);
}
static inline uint64_t copy_rows_bytes(const struct copy_rows *rows) {
    return rows->arena.used_bytes + rows->pages.cached_bytes;
}

struct copy_rows *copy_rows_open(const struct table *table, struct chunk_source *source);
void copy_rows_close(struct copy_rows *rows);

/* The means to add rows. They are built for each part of a load, because they point into a table
 * definition that only the loading statement keeps alive. */
struct copy_builder {
    struct copy_rows *rows;
    uint32_t index_count;
    const struct key_layout **entry_keys; /* NULL for an index that the copy does not have. */
    struct buffer key;
};
struct copy_builder copy_builder_of(struct copy_rows *rows, const struct table *table,
                                    struct arena *arena);
void copy_builder_add(struct copy_builder *builder, struct slice row);
/* Returns the packed range of the primary keys after the last row that was added. */
struct slice copy_rows_rest(const struct copy_rows *rows, struct arena *arena);

#endif
