/* info_sizes.c: the sizes of tables and indexes, in the tables of MySQL and in tessera.sizes.
 *
 * A size is the memory of one replica, which the primaries report when the query runs. While a
 * table is visited, row->context points to its struct table_size, or is NULL if that is unknown.
 */
#include "cluster/monitor/tables.h"
#include "cluster/table.h"
#include "sql/catalog/monitor/table_window.h"
#include "sql/session/session.h"

#define INNODB_PAGE_BYTES 16384

static bool is_complete(const struct table_size *size) {
    for (uint32_t shard = 0; size != NULL && shard < size->shard_count; shard++)
        if (!size->has_answered[shard]) return false;
    return size != NULL;
}

static void window_warn(struct info_row *row, struct table_window *window, const char *reason) {
    if (window->has_warned) return;
    window->has_warned = true;
    diagnostics_warn_text(row->session->frame->diagnostics, ER_UNKNOWN_ERROR,
                          "Some sizes are unknown, because %s", reason);
}

static enum status sizes_handle(struct info_row *row, struct table_window *window) {
    struct session *session = row->session;
    struct table_size *sizes = arena_array(window->arena, struct table_size, window->count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < window->count; i++)
        if (window->tables[i].base != NULL) sizes[count++].table = window->tables[i].base;
    const enum status fetched = count == 0
                                    ? STATUS_OK
                                    : cluster_table_sizes(session_cluster(session), session->waiter,
                                                          sizes, count, window->arena);
    if (fetched == STATUS_CANCELLED)
        return diagnostics_status(session->frame->diagnostics, fetched);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < window->count && status == STATUS_OK; i++) {
        const struct listed_table *listed = &window->tables[i];
        row->context = listed->base != NULL && fetched == STATUS_OK ? sizes++ : NULL;
        if (listed->base != NULL && !is_complete(row->context))
            window_warn(row, window, "a shard has not answered");
        status = window->visit(row, listed->definition, listed->base);
    }
    return status;
}

enum status info_each_sized_table(struct info_row *row, info_on_table *visit) {
    return table_window_each(row, sizes_handle, visit);
}

/* Sums the indexes from `first` to before `end` over all shards. */
static struct index_size sum_of(const struct table_size *size, uint32_t partition, uint32_t first,
                                uint32_t end) {
    struct index_size sum = {0};
    const uint32_t partition_end =
        partition == ALL_PARTITIONS ? size->partition_count : partition + 1;
    for (uint32_t p = partition == ALL_PARTITIONS ? 0 : partition; p < partition_end; p++) {
        for (uint32_t index = first; index < end; index++) {
            for (uint32_t shard = 0; shard < size->shard_count; shard++) {
                sum.row_count += table_size_cell(size, p, index, shard)->row_count;
                sum.bytes += table_size_cell(size, p, index, shard)->bytes;
            }
        }
    }
    return sum;
}

void info_put_sizes(struct info_row *row, uint32_t partition) {
    const struct table_size *size = row->context;
    if (!is_complete(size)) {
        info_nulls(row, SIZE_COLUMN_COUNT);
        return;
    }
    const struct index_size rows = sum_of(size, partition, 0, 1);
    info_uint(row, rows.row_count);
    info_uint(row, rows.row_count == 0 ? 0 : rows.bytes / rows.row_count);
    info_uint(row, rows.bytes);
    info_uint(row, 0); /* MAX_DATA_LENGTH */
    info_uint(row, sum_of(size, partition, 1, size->index_count).bytes);
    info_uint(row, 0); /* DATA_FREE: a table keeps no free memory for itself. */
}

/* ---- tessera.sizes ---- */

static void put_partition_name(struct info_row *row, const struct table_definition *definition,
                               uint32_t partition) {
    if (definition->partitioning == NULL) {
        info_nulls(row, 2);
        return;
    }
    info_text(row, definition->partitioning->items[partition].name);
    info_text_or_null(row, definition->partitioning->items[partition].sub_name);
}

static enum status shards_emit(struct info_row *row, const struct table_size *size,
                               uint32_t partition, uint32_t index) {
    const struct table_definition *definition = size->table->definition;
    enum status status = STATUS_OK;
    for (uint32_t shard = 0; shard < size->shard_count && status == STATUS_OK; shard++) {
        const struct index_size *cell = table_size_cell(size, partition, index, shard);
        info_text(row, definition->database);
        info_text(row, definition->name);
        put_partition_name(row, definition, partition);
        info_text(row, index == 0 ? SLICE_LITERAL("PRIMARY") : definition->indexes[index].name);
        info_uint(row, size->shards[shard]);
        if (index == 0 && size->has_answered[shard])
            info_uint(row, cell->row_count);
        else
            info_null(row);
        if (size->has_answered[shard])
            info_uint(row, cell->bytes);
        else
            info_null(row);
        status = info_emit(row);
    }
    return status;
}

static enum status sizes_emit(struct info_row *row, const struct table_definition *definition,
                              const struct table *base) {
    const struct table_size *size = row->context;
    enum status status = STATUS_OK;
    (void)definition, (void)base;
    for (uint32_t partition = 0; size != NULL && partition < size->partition_count; partition++)
        for (uint32_t index = 0; index < size->index_count && status == STATUS_OK; index++)
            status = shards_emit(row, size, partition, index);
    return status;
}

enum status info_tessera_sizes(struct info_row *row) {
    return info_each_sized_table(row, sizes_emit);
}

/* ---- mysql.innodb_table_stats and mysql.innodb_index_stats ---- */

static uint64_t pages_of(const struct table_size *size, uint32_t partition, uint32_t first,
                         uint32_t end) {
    return (sum_of(size, partition, first, end).bytes + INNODB_PAGE_BYTES - 1) / INNODB_PAGE_BYTES;
}

/* Adds the database and InnoDB's name for the table or its partition. */
static void put_innodb_name(struct info_row *row, const struct table_definition *definition,
                            uint32_t partition) {
    struct buffer name = buffer_of(row->arena);
    buffer_append(&name, definition->name);
    if (definition->partitioning != NULL) {
        const struct partition_definition *item = &definition->partitioning->items[partition];
        buffer_append(&name, SLICE_LITERAL("#p#"));
        buffer_append(&name, item->name);
        if (item->sub_name.size > 0) buffer_append(&name, SLICE_LITERAL("#sp#"));
        buffer_append(&name, item->sub_name);
    }
    info_text(row, definition->database);
    info_text(row, buffer_slice(&name));
}

static enum status table_stats_emit(struct info_row *row, const struct table_definition *definition,
                                    const struct table *base) {
    const struct table_size *size = row->context;
    enum status status = STATUS_OK;
    if (base == NULL || !is_complete(size)) return STATUS_OK;
    for (uint32_t p = 0; p < size->partition_count && status == STATUS_OK; p++) {
        put_innodb_name(row, definition, p);
        info_time(row, row->session->server->wall_us);
        info_uint(row, sum_of(size, p, 0, 1).row_count);
        info_uint(row, pages_of(size, p, 0, 1));
        info_uint(row, pages_of(size, p, 1, size->index_count));
        status = info_emit(row);
    }
    return status;
}

enum status info_innodb_table_stats(struct info_row *row) {
    return info_each_sized_table(row, table_stats_emit);
}

static enum status index_stats_emit(struct info_row *row, const struct table_definition *definition,
                                    const struct table *base) {
    const struct table_size *size = row->context;
    enum status status = STATUS_OK;
    if (base == NULL || !is_complete(size)) return STATUS_OK;
    for (uint32_t p = 0; p < size->partition_count; p++) {
        for (uint32_t index = 0; index < size->index_count && status == STATUS_OK; index++) {
            const bool is_row_id = index == 0 && table_row_id_column(definition) >= 0;
            put_innodb_name(row, definition, p);
            info_text(row, is_row_id ? SLICE_LITERAL("GEN_CLUST_INDEX")
                                     : definition->indexes[index].name);
            info_time(row, row->session->server->wall_us);
            info_literal(row, "size");
            info_uint(row, pages_of(size, p, index, index + 1));
            info_null(row); /* sample_size */
            info_literal(row, "Number of pages in the index");
            status = info_emit(row);
        }
    }
    return status;
}

enum status info_innodb_index_stats(struct info_row *row) {
    return info_each_sized_table(row, index_stats_emit);
}
