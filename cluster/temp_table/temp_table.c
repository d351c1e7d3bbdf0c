/* temp_table.c: creates temporary tables, writes their rows, and undoes the writes.
 *
 * The temporary tables of a session share a memory budget, and their memory source may have a limit
 * too. A batch of writes that exceeds either fails with ER_RECORD_FILE_FULL (1114) and is undone. A
 * batch that only deletes is exempt, so that a full table can be emptied. temp_table.h has the
 * invariants.
 */
#include "cluster/temp_table/temp_table.h"

#include "base/meter.h"
#include "cluster/cluster_private.h"
#include "cluster/counters.h"
#include "cluster/temp_tables.h"

/* The ids of temporary tables start above those of all dictionary tables. */
#define TEMP_ID_FIRST  ((uint64_t)1 << 40)
#define ROW_WORK       128 /* The cost of undoing or committing a row (WAIT-7). */
#define TEMP_BYTES_MAX (256 * MIB)

/* ---- tables ---- */

struct temp_tables *temp_tables_open(struct cluster *cluster, struct chunk_source *source) {
    struct temp_tables *temp_tables = source->take(source, sizeof *temp_tables);
    *temp_tables = (struct temp_tables){.cluster = cluster, .source = source};
    slice_map_open(&temp_tables->tables, source, random_u64(&cluster->random));
    list_open(&temp_tables->changed);
    return temp_tables;
}

static void table_close(struct temp_table *table) {
    struct temp_tables *temp_tables = table->temp_tables;
    temp_tables->bytes -= table->counted_bytes;
    if (list_holds(&table->link)) list_remove(&table->link);
    temp_heap_close(&table->heap);
    /* Copy the arena first, because the table that contains it is allocated in it. */
    struct arena arena = table->table_arena;
    arena_close(&arena);
}

void temp_tables_close(struct temp_tables *temp_tables) {
    struct chunk_source *source = temp_tables->source;
    uint32_t cursor = 0;
    for (struct temp_table *table;
         (table = slice_map_next(&temp_tables->tables, &cursor, NULL)) != NULL;)
        table_close(table);
    slice_map_close(&temp_tables->tables);
    source->give(source, temp_tables, sizeof *temp_tables);
}

static struct slice name_of(struct arena *arena, struct slice database, struct slice name) {
    struct buffer whole = buffer_of(arena);
    buffer_reserve(&whole, database.size + name.size + 1);
    buffer_append(&whole, database);
    buffer_append_byte(&whole, 0);
    buffer_append(&whole, name);
    return buffer_slice(&whole);
}

/* Copies a definition for a temporary table. The copy gets a table id, and its indexes get ids and
 * are usable at once, without a backfill. */
static struct table_definition *definition_copy(struct cluster *cluster, struct arena *arena,
                                                const struct table_definition *from) {
    struct buffer bytes = buffer_of(arena);
    struct table_definition *definition;
    table_encode(from, &bytes);
    enum status status = table_decode(buffer_slice(&bytes), arena, &definition);
    CHECK(status == STATUS_OK); /* The caller has validated the definition. */
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, definition->index_count);
    for (uint32_t i = 0; i < definition->index_count; i++) {
        indexes[i] = definition->indexes[i];
        indexes[i].id = i;
        indexes[i].state = INDEX_PUBLIC;
    }
    definition->indexes = indexes;
    definition->id = TEMP_ID_FIRST + ++cluster->temp_table_count;
    definition->options |= TABLE_TEMPORARY;
    return definition;
}

static void table_open_indexes(struct temp_table *table) {
    const struct table_definition *definition = table->table.definition;
    struct arena *arena = &table->table_arena;
    uint32_t count = definition->index_count;
    const struct key_layout **keys = arena_array(arena, const struct key_layout *, count);
    table->entry_keys = arena_array(arena, const struct key_layout *, count);
    table->indexes = arena_array(arena, struct temp_index, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct row_layout *layout = table->table.layout;
        keys[i] = key_layout_of_index(definition, i, layout, KEY_INDEX_PARTS, arena);
        table->entry_keys[i] =
            i == 0 ? keys[i] : key_layout_of_index(definition, i, layout, KEY_WITH_PRIMARY, arena);
        temp_index_open(&table->indexes[i], &table->heap, &table->random);
    }
    table->table.index_keys = keys;
}

/* Charges the table's growth to the session, and returns FULL if it exceeds a limit. The table's
 * arena never shrinks, so a retry of a refused batch would fit into the space that the first try
 * left free. To refuse the retry too, the limits are also checked whenever the bytes in use reach a
 * new high. */
static enum status count_bytes(struct temp_table *table) {
    struct temp_tables *temp_tables = table->temp_tables;
    uint64_t bytes = table->heap.arena.used_bytes + table->table_arena.used_bytes;
    uint64_t more = bytes - table->counted_bytes;
    table->counted_bytes = table->statistics.bytes = bytes;
    temp_tables->bytes += more;
    if (more == 0 && table->heap.live_bytes <= table->allowed_bytes) return STATUS_OK;
    if (temp_tables->bytes > TEMP_BYTES_MAX || !meter_has_room(temp_tables->source, 0))
        return STATUS_FULL;
    table->allowed_bytes = MAX(table->allowed_bytes, table->heap.live_bytes);
    return STATUS_OK;
}

const struct table *temp_table_create(struct temp_tables *temp_tables,
                                      const struct table_definition *definition) {
    struct cluster *cluster = temp_tables->cluster;
    struct arena arena;
    arena_open(&arena, temp_tables->source, 0);
    struct temp_table *table = arena_new(&arena, struct temp_table);
    table->temp_tables = temp_tables;
    table->table_arena = arena;
    struct arena *own = &table->table_arena;
    struct table_definition *copy = definition_copy(cluster, own, definition);
    struct row_layout *layout = row_layout_of_table(copy, own);
    table->name = name_of(own, copy->database, copy->name);
    table->table = (struct table){.definition = copy,
                                  .layout = layout,
                                  .partition_key = key_layout_of_partition(copy, layout, own)};
    table->key = buffer_of(own);
    table->next_value = MAX(copy->auto_increment, (uint64_t)1);
    table->next_row_id = 1;
    random_open(&table->random, copy->id);
    temp_heap_open(&table->heap, temp_tables->source);
    table_open_indexes(table);
    if (count_bytes(table) != STATUS_OK) {
        table_close(table);
        return NULL;
    }
    void *before = slice_map_put(&temp_tables->tables, table->name, table);
    CHECK(before == NULL);
    return &table->table;
}

void temp_table_drop(struct temp_tables *temp_tables, const struct table *table) {
    struct temp_table *own = temp_table_of(table);
    void *removed = slice_map_remove(&temp_tables->tables, own->name);
    CHECK(removed == own);
    table_close(own);
}

void temp_table_rename(struct temp_tables *temp_tables, const struct table *table,
                       struct slice database, struct slice name) {
    struct temp_table *own = temp_table_of(table);
    /* The table owns its copy of the definition, so it may change it. */
    struct table_definition *definition = (struct table_definition *)(uintptr_t)table->definition;
    slice_map_remove(&temp_tables->tables, own->name);
    definition->database = arena_copy(&own->table_arena, database);
    definition->name = arena_copy(&own->table_arena, name);
    own->name = name_of(&own->table_arena, database, name);
    void *before = slice_map_put(&temp_tables->tables, own->name, own);
    CHECK(before == NULL);
}

const struct table *temp_table_find(const struct temp_tables *temp_tables, struct slice database,
                                    struct slice name) {
    uint8_t memory[2 * IDENTIFIER_BYTES_MAX + 1];
    if (temp_tables->tables.count == 0 || database.size + name.size >= sizeof memory) return NULL;
    struct writer writer = writer_of(memory, sizeof memory);
    writer_bytes(&writer, database);
    writer_u8(&writer, 0);
    writer_bytes(&writer, name);
    const struct temp_table *table = slice_map_find(&temp_tables->tables, writer_written(&writer));
    return table == NULL ? NULL : &table->table;
}

/* ---- rows ---- */

static struct slice key_of(struct temp_table *table, const struct key_layout *layout,
                           const struct temp_row *row) {
    table->key.size = 0;
    key_of_row(layout, temp_row_bytes(row), &table->key);
    return buffer_slice(&table->key);
}

static void row_put(struct temp_table *table, struct temp_row *row) {
    for (uint32_t i = 0; i < table->table.definition->index_count; i++)
        temp_index_put(&table->indexes[i], key_of(table, table->entry_keys[i], row), row);
    table->statistics.rows++;
}

/* Removes the row from all indexes, without freeing it. */
static void row_take(struct temp_table *table, struct temp_row *row) {
    for (uint32_t i = 0; i < table->table.definition->index_count; i++) {
        struct temp_row *taken =
            temp_index_take(&table->indexes[i], key_of(table, table->entry_keys[i], row));
        CHECK(taken == row);
    }
    table->statistics.rows--;
}

static void row_free(struct temp_table *table, struct temp_row *row) {
    if (row != NULL) temp_heap_give(&table->heap, row, sizeof *row + row->size);
}

static struct temp_row *row_new(struct temp_table *table, struct slice bytes) {
    struct temp_row *row = temp_heap_take(&table->heap, sizeof *row + bytes.size);
    row->size = (uint32_t)bytes.size;
    memcpy(row->bytes, bytes.data, bytes.size);
    return row;
}

static struct temp_row *row_find(struct temp_table *table, struct slice bytes) {
    table->key.size = 0;
    key_of_row(table->entry_keys[0], bytes, &table->key);
    struct slice key = buffer_slice(&table->key);
    struct temp_entry *entry = temp_index_seek(&table->indexes[0], key, TEMP_BEFORE)->next[0];
    return entry != NULL && slice_equal(temp_entry_key(entry), key) ? entry->row : NULL;
}

/* Returns the first unique index that already contains the row's key, or -1. */
static int32_t find_duplicate(struct temp_table *table, const struct temp_row *row) {
    const struct table_definition *definition = table->table.definition;
    for (uint32_t i = 0; i < definition->index_count; i++) {
        const struct key_layout *layout = table->table.index_keys[i];
        if (definition->indexes[i].kind == INDEX_ORDERED) continue;
        if (key_row_has_null(layout, temp_row_bytes(row))) continue;
        struct slice key = key_of(table, layout, row);
        struct temp_entry *next = temp_index_seek(&table->indexes[i], key, TEMP_BEFORE)->next[0];
        if (next != NULL && slice_equal(slice_part(temp_entry_key(next), 0, key.size), key))
            return (int32_t)i;
    }
    return -1;
}

/* ---- writing ---- */

static void note(struct temp_table *table, struct temp_row *taken, struct temp_row *put,
                 uint32_t statement) {
    struct temp_undo *undo = temp_heap_take(&table->heap, sizeof *undo);
    *undo = (struct temp_undo){table->undo, taken, put, statement};
    table->undo = undo;
    if (!list_holds(&table->link)) list_push_last(&table->temp_tables->changed, &table->link);
}

/* Applies one write and logs its undo record. After DUPLICATE, *index_out is the violated index. */
static enum status write_one(struct temp_table *table, const struct row_write *write,
                             uint32_t statement, uint32_t *index_out) {
    struct temp_row *old = NULL, *made = NULL;
    if (write->kind != ROW_INSERT) {
        old = row_find(table, write->old_row);
        if (old == NULL) return STATUS_OK; /* The statement has already deleted the row. */
        row_take(table, old);
    }
    if (write->kind != ROW_DELETE) {
        made = row_new(table, write->row);
        int32_t duplicate = find_duplicate(table, made);
        if (duplicate >= 0) {
            row_free(table, made);
            if (old != NULL) row_put(table, old);
            *index_out = (uint32_t)duplicate;
            return STATUS_DUPLICATE;
        }
        row_put(table, made);
    }
    note(table, old, made, statement);
    return STATUS_OK;
}

enum status temp_write(struct txn *txn, const struct write_spec *spec) {
    struct temp_table *table = temp_table_of(spec->table);
    struct temp_tables *temp_tables = table->temp_tables;
    uint32_t statement = txn_next_batch(txn), at = 0, index = 0;
    enum status status = STATUS_OK;
    bool only_deletes = true;
    txn->temp_tables = temp_tables;
    for (; at < spec->count; at++) {
        only_deletes &= spec->writes[at].kind == ROW_DELETE;
        status = write_one(table, &spec->writes[at], statement, &index);
        if (status != STATUS_OK) break;
    }
    enum status room = count_bytes(table);
    if (status == STATUS_OK && !only_deletes) status = room;
    if (status == STATUS_OK) return STATUS_OK;
    struct txn_error error = {.status = status, .table = spec->table, .index = index, .op = at};
    if (status == STATUS_DUPLICATE) error.row = spec->writes[at].row;
    txn_set_error(txn, &error);
    txn_undo_from(txn, statement);
    return status;
}

void temp_undo_from(struct temp_tables *temp_tables, uint32_t statement, struct waiter *waiter) {
    LIST_EACH(link, &temp_tables->changed) {
        struct temp_table *table = CONTAINER_OF(link, struct temp_table, link);
        while (table->undo != NULL && table->undo->statement >= statement) {
            struct temp_undo *undo = table->undo;
            if (undo->put != NULL) row_take(table, undo->put);
            if (undo->taken != NULL) row_put(table, undo->taken);
            row_free(table, undo->put);
            table->undo = undo->older;
            temp_heap_give(&table->heap, undo, sizeof *undo);
            waiter_count(waiter, ROW_WORK);
        }
        if (table->undo == NULL) list_remove(link);
    }
}

void temp_commit(struct temp_tables *temp_tables, struct waiter *waiter) {
    LIST_EACH(link, &temp_tables->changed) {
        struct temp_table *table = CONTAINER_OF(link, struct temp_table, link);
        while (table->undo != NULL) {
            struct temp_undo *undo = table->undo;
            row_free(table, undo->taken);
            table->undo = undo->older;
            temp_heap_give(&table->heap, undo, sizeof *undo);
            waiter_count(waiter, ROW_WORK);
        }
        list_remove(link);
    }
}

/* ---- counters ---- */

enum status temp_sequence_next(const struct sequence_draw *draw, uint64_t *first_out) {
    struct temp_table *table = temp_table_of(draw->table);
    uint64_t *next = draw->kind == SEQUENCE_ROW_ID ? &table->next_row_id : &table->next_value;
    if (UINT64_MAX - *next < draw->count) return STATUS_OUT_OF_RANGE;
    *first_out = *next;
    *next += draw->count;
    return STATUS_OK;
}

void temp_sequence_raise(const struct table *table, uint64_t used) {
    struct temp_table *own = temp_table_of(table);
    if (used >= own->next_value) own->next_value = used == UINT64_MAX ? used : used + 1;
}

/* Distinct keys are not counted. A non-unique index is assumed to have ten rows for each key. */
const struct table_statistics *temp_statistics(const struct table *table) {
    struct temp_table *own = temp_table_of(table);
    struct table_statistics *statistics = &own->statistics;
    for (uint32_t i = 0; i < table->definition->index_count; i++) {
        bool is_unique = table->definition->indexes[i].kind != INDEX_ORDERED;
        statistics->distinct[i] = is_unique ? statistics->rows : statistics->rows / 10 + 1;
    }
    return statistics;
}
