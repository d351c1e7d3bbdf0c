/* info_sizes.c: the sizes of tables and indexes, in the tables of MySQL and in tessera.sizes.
 *
 * A size is the memory of one replica, which the primaries report when the query runs. While a
 * table is visited, row->context points to its struct table_size, or is NULL if that is unknown.
 */
#include "cluster/monitor/tables.h"
#include "cluster/table.h"
#include "sql/catalog/monitor/table_window.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/storage_option.h"
#include "sql/catalog/tablespace.h"
#include "sql/common/engine.h"
#include "sql/session/encryption.h"
#include "sql/session/session.h"

#define INNODB_PAGE_BYTES 16384

static bool is_complete(const struct table_size *size) {
    for (uint32_t shard = 0; size != NULL && shard < size->shard_count; shard++)
        if (!size->has_answered[shard]) return false;
    return size != NULL;
}

static void window_warn(struct info_row *row, struct table_window *window, const char *text) {
    if (window->has_warned) return;
    window->has_warned = true;
    diagnostics_warn_text(row->session->frame->diagnostics, ER_UNKNOWN_ERROR, "Some sizes %s",
                          text);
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
        struct table_size *size = listed->base != NULL && fetched == STATUS_OK ? sizes++ : NULL;
        row->context = size;
        if (listed->base != NULL && !is_complete(size))
            window_warn(row, window, "are unknown, because a shard has not answered");
        else if (size != NULL && size->may_be_too_high)
            window_warn(row, window, "may be too high until a damaged file is repaired");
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

/* Appends InnoDB's name for the table or its partition. */
static void innodb_name_print(struct buffer *out, const struct table_definition *definition,
                              uint32_t partition) {
    buffer_append(out, definition->name);
    if (definition->partitioning == NULL) return;
    const struct partition_definition *item = &definition->partitioning->items[partition];
    buffer_append(out, SLICE_LITERAL("#p#"));
    buffer_append(out, item->name);
    if (item->sub_name.size > 0) buffer_append(out, SLICE_LITERAL("#sp#"));
    buffer_append(out, item->sub_name);
}

static void put_innodb_name(struct info_row *row, const struct table_definition *definition,
                            uint32_t partition) {
    struct buffer name = buffer_of(row->arena);
    innodb_name_print(&name, definition, partition);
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

/* ---- information_schema.INNODB_TABLES and INNODB_TABLESPACES ---- */

/* The system tablespace has the number 0, and the general ones follow. A table or partition outside
 * of these is a tablespace by itself, whose number is SPACE_SINGLE plus its id. */
enum { SPACE_SYSTEM = 0, SPACE_SINGLE = TABLESPACE_COUNT_MAX + 1 };

static uint32_t space_of(struct session *session, const struct table_definition *definition) {
    const struct slice name = storage_option_get(definition, STORAGE_OPTION_TABLESPACE);
    if (name.size == 0) return SPACE_SINGLE;
    if (slice_equal(name, SLICE_LITERAL("innodb_system"))) return SPACE_SYSTEM;
    const struct arena_mark mark = arena_mark(session->frame->arena);
    const struct tablespaces all = tablespaces_read(session);
    const struct tablespace *found = tablespaces_find(&all, name);
    const uint32_t space = found == NULL ? SPACE_SINGLE : (uint32_t)(found - all.items) + 1;
    arena_release(session->frame->arena, &mark);
    return space;
}

/* Returns how many tables InnoDB would have for this one, which is one for each partition. */
static uint32_t innodb_table_count(const struct table *base) {
    if (base == NULL || strcmp(engine_name_of(base->definition), ENGINE_INNODB_NAME) != 0) return 0;
    return base->definition->partitioning == NULL ? 1 : base->definition->partitioning->count;
}

static uint64_t id_of(const struct table_definition *definition, uint32_t partition) {
    const struct partitioning *partitioning = definition->partitioning;
    return partitioning == NULL ? definition->id : partitioning->items[partition].table_id;
}

static void put_innodb_path(struct info_row *row, const struct table_definition *definition,
                            uint32_t partition) {
    struct buffer path = buffer_of(row->arena);
    buffer_append(&path, definition->database);
    buffer_append_byte(&path, '/');
    innodb_name_print(&path, definition, partition);
    info_text(row, buffer_slice(&path));
}

/* N_COLS counts the stored columns, and the three that InnoDB adds to each table. */
static uint32_t innodb_column_count(const struct table_definition *definition) {
    uint32_t count = 3;
    for (uint32_t i = 0; i < definition->column_count; i++) {
        const struct column_definition *column = &definition->columns[i];
        count += (column->options & COLUMN_HIDDEN) == 0 && !column_is_virtual(column);
    }
    return count;
}

static enum status innodb_table_emit(struct info_row *row,
                                     const struct table_definition *definition,
                                     const struct table *base) {
    const uint32_t count = innodb_table_count(base), space = space_of(row->session, definition);
    enum status status = STATUS_OK;
    for (uint32_t p = 0; p < count && status == STATUS_OK; p++) {
        info_uint(row, id_of(definition, p));
        put_innodb_path(row, definition, p);
        info_null(row); /* FLAG */
        info_int(row, innodb_column_count(definition));
        info_int(row, (int64_t)(space == SPACE_SINGLE ? space + id_of(definition, p) : space));
        info_literal(row, storage_option_row_format(definition));
        info_null(row); /* ZIP_PAGE_SIZE */
        info_literal(row, space == SPACE_SINGLE   ? "Single"
                          : space == SPACE_SYSTEM ? "System"
                                                  : "General");
        info_null(row); /* INSTANT_COLS */
        info_int(row, table_row_version(definition));
        status = info_emit(row);
    }
    return status;
}

enum status info_innodb_tables(struct info_row *row) {
    const enum status status = privilege_check_global(row->session, PRIVILEGE(PROCESS));
    return status == STATUS_OK ? info_each_table(row, innodb_table_emit) : status;
}

/* Adds the columns after NAME. Those about InnoDB's pages and file headers are NULL. */
static enum status space_emit(struct info_row *row, const char *row_format, const char *type,
                              struct value bytes) {
    info_null(row);
    info_literal(row, row_format);
    info_nulls(row, 2);
    info_literal(row, type);
    info_null(row);
    info_value(row, &bytes); /* FILE_SIZE */
    info_value(row, &bytes); /* ALLOCATED_SIZE */
    info_nulls(row, 3);
    info_literal(row, encryption_is_on(row->session->server) ? "Y" : "N");
    info_literal(row, "normal");
    return info_emit(row);
}

static enum status single_spaces_emit(struct info_row *row,
                                      const struct table_definition *definition,
                                      const struct table *base) {
    const struct table_size *size = row->context;
    enum status status = STATUS_OK;
    if (space_of(row->session, definition) != SPACE_SINGLE) return STATUS_OK;
    for (uint32_t p = 0; p < innodb_table_count(base) && status == STATUS_OK; p++) {
        const struct value bytes = is_complete(size)
                                       ? value_of_uint(sum_of(size, p, 0, size->index_count).bytes)
                                       : value_null();
        info_uint(row, SPACE_SINGLE + id_of(definition, p));
        put_innodb_path(row, definition, p);
        status = space_emit(row, storage_option_row_format(definition), "Single", bytes);
    }
    return status;
}

enum status info_innodb_tablespaces(struct info_row *row) {
    enum status status = privilege_check_global(row->session, PRIVILEGE(PROCESS));
    const struct tablespaces all = tablespaces_read(row->session);
    for (uint32_t i = 0; i < all.count && status == STATUS_OK; i++) {
        if (all.items[i].kind != TABLESPACE_OF_INNODB) continue;
        info_uint(row, i + 1);
        info_text(row, all.items[i].name);
        status = space_emit(row, "Any", "General", value_of_uint(0));
    }
    return status == STATUS_OK ? info_each_sized_table(row, single_spaces_emit) : status;
}
