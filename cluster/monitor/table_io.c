/* table_io.c: counts the rows that this daemon reads and writes, by table and index.
 *
 * The counts are kept by the ids of the table and the index. They therefore survive a RENAME and
 * an ALTER in place, and begin at zero after TRUNCATE or a rebuild.
 *
 *   (TABLE-IO-1) Memory is bounded by the dictionary. Each new table's entry frees those of a few
 *       dropped tables, and each new index's entry frees those of the table's dropped indexes.
 */
#include "cluster/cluster_private.h"
#include "cluster/monitor/tables.h"

#define EXAMINED_AT_ONCE 4

struct table_counts {
    uint32_t count;
    struct index_io indexes[];
};

static size_t counts_bytes(uint32_t count) {
    return sizeof(struct table_counts) + count * sizeof(struct index_io);
}

static void counts_free(struct cluster *cluster, struct table_counts *counts) {
    struct chunk_source *source = cluster->options.source;
    if (counts == NULL) return;
    memset(cluster->recent_io, 0, sizeof cluster->recent_io); /* It may point into `counts`. */
    source->give(source, counts, counts_bytes(counts->count));
}

/* TABLE-IO-1 */
static void forget_dropped_tables(struct cluster *cluster) {
    const struct schema *schema = schema_current(cluster);
    for (uint32_t i = 0; i < EXAMINED_AT_ONCE && schema != NULL; i++) {
        uint64_t id;
        if (map_next(&cluster->table_io, &cluster->table_io_cursor, &id) == NULL)
            cluster->table_io_cursor = 0;
        else if (schema_table_by_id(schema, id) == NULL)
            counts_free(cluster, map_remove(&cluster->table_io, id));
    }
}

/* An index that is newer than the definition is not dropped, because ids only rise. */
static bool is_dropped(const struct table_definition *definition, uint32_t index_id) {
    bool has_newer = false;
    for (uint32_t i = 0; i < definition->index_count; i++) {
        if (definition->indexes[i].id == index_id) return false;
        has_newer |= definition->indexes[i].id > index_id;
    }
    return has_newer;
}

/* Replaces the table's entry, which may be NULL, by one that also has this index. */
static struct index_io *index_add(struct cluster *cluster,
                                  const struct table_definition *definition,
                                  const struct table_counts *old, uint32_t index_id) {
    struct chunk_source *source = cluster->options.source;
    const uint32_t old_count = old == NULL ? 0 : old->count;
    uint32_t count = 1;
    for (uint32_t i = 0; i < old_count; i++)
        count += !is_dropped(definition, old->indexes[i].index_id);
    if (old == NULL) forget_dropped_tables(cluster);
    struct table_counts *counts = source->take(source, counts_bytes(count));
    counts->count = 0;
    for (uint32_t i = 0; i < old_count; i++)
        if (!is_dropped(definition, old->indexes[i].index_id))
            counts->indexes[counts->count++] = old->indexes[i];
    counts->indexes[counts->count++] = (struct index_io){.index_id = index_id};
    counts_free(cluster, map_put(&cluster->table_io, definition->id, counts));
    return &counts->indexes[count - 1];
}

static struct index_io *index_find(struct cluster *cluster,
                                   const struct table_definition *definition, uint32_t index_id) {
    struct table_counts *counts = map_find(&cluster->table_io, definition->id);
    for (uint32_t i = 0; counts != NULL && i < counts->count; i++)
        if (counts->indexes[i].index_id == index_id) return &counts->indexes[i];
    return index_add(cluster, definition, counts, index_id);
}

/* Every statement comes here, so the usual case avoids the map. No table has the id 0. */
static struct index_io *index_of(struct cluster *cluster, const struct table_definition *definition,
                                 uint32_t index_id) {
    const uint64_t key = definition->id << 32 | index_id;
    struct recent_io *recent =
        &cluster->recent_io[(definition->id * 5 + index_id) % ARRAY_COUNT(cluster->recent_io)];
    if (recent->key != key)
        *recent = (struct recent_io){key, index_find(cluster, definition, index_id)};
    return recent->io;
}

void io_summary_merge(struct io_summary *summary, const struct io_summary *more) {
    if (more->row_count == 0) return;
    if (summary->row_count == 0 || more->row_ns_min < summary->row_ns_min)
        summary->row_ns_min = more->row_ns_min;
    summary->row_ns_max = MAX(summary->row_ns_max, more->row_ns_max);
    summary->row_count += more->row_count;
    summary->total_us += more->total_us;
}

void cluster_count_io(struct cluster *cluster, const struct table_io *io) {
    if (io->row_count == 0 || table_is_temporary(io->table) || io->table->past != NULL) return;
    const struct table_definition *definition = io->table->definition;
    const uint32_t id = io->index == IO_NO_INDEX ? IO_NO_INDEX : definition->indexes[io->index].id;
    const uint64_t row_ns = io->waited_us * 1000 / io->row_count;
    io_summary_merge(&index_of(cluster, definition, id)->of[io->kind],
                     &(struct io_summary){io->row_count, io->waited_us, row_ns, row_ns});
}

uint32_t cluster_table_io(const struct cluster *cluster, uint64_t table_id,
                          const struct index_io **indexes_out) {
    const struct table_counts *counts = map_find(&cluster->table_io, table_id);
    *indexes_out = counts == NULL ? NULL : counts->indexes;
    return counts == NULL ? 0 : counts->count;
}

void cluster_reset_io(struct cluster *cluster) {
    uint64_t cursor = 0;
    for (void *counts; (counts = map_next(&cluster->table_io, &cursor, NULL)) != NULL;)
        counts_free(cluster, counts);
    map_close(&cluster->table_io);
    cluster->table_io_cursor = 0;
}
