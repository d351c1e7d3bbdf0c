/* temp_table_write.c: writes the rows of temporary tables, and undoes the writes.
 *
 * Each change of an index entry is logged before it is made:
 *
 *     key:  | struct undo_head | the entry's key |      value:  the entry's old value
 *
 * A batch that exceeds a limit of memory or disk fails with FULL and is undone. A batch that only
 * deletes may use memory in place of the disk, so that a full table can be emptied. temp_table.h
 * has the invariants.
 */
#include "base/meter.h"
#include "cluster/temp_table/temp_table.h"

#define UNRESERVED_BYTES_MAX MIB /* A smaller undo is not worth a file (TEMP-TABLE-4). */

struct undo_head {
    uint8_t number[8];  /* Big-endian, so that the newest record is the last. */
    uint64_t row_count; /* The table's rows before the change. */
    uint32_t statement, index;
};

/* An empty value stands for an absent entry. Neither a row nor a primary key is ever empty. */
struct entry_change {
    uint32_t index;
    struct slice key, before, after;
};

static enum status entry_set(struct spill_tree *index, struct slice key, struct slice value) {
    return value.size > 0 ? spill_tree_put(index, key, value) : spill_tree_remove(index, key);
}

/* ---- the undo log ---- */

/* Discards the log, and also the pages of a table without rows. */
static void log_discard(struct temp_table *table) {
    spill_pages_clear(&table->undo_pages);
    table->undo = spill_tree_of(&table->undo_pages);
    table->undo_from = TEMP_NO_UNDO;
    table->removed_bytes = 0;
    if (table->statistics.rows > 0) return;
    spill_pages_clear(&table->pages);
    for (uint32_t i = 0; i < table->table.definition->index_count; i++)
        table->indexes[i] = spill_tree_of(&table->pages);
}

static void log_begin_batch(struct temp_table *table, uint32_t statement) {
    table->last_statement = statement;
    if (list_holds(&table->link)) return;
    list_push_last(&table->temp_tables->changed, &table->link);
    table->first_statement = statement;
    table->first_row_count = table->statistics.rows;
}

static enum status entry_change(struct temp_table *table, struct entry_change change) {
    struct undo_head head = {.row_count = table->statistics.rows,
                             .statement = table->last_statement,
                             .index = change.index};
    store_be64(head.number, table->undo_number++);
    buffer_replace(&table->key, slice_of(&head, sizeof head));
    buffer_append(&table->key, change.key);
    const enum status status =
        spill_tree_put(&table->undo, buffer_slice(&table->key), change.before);
    if (status != STATUS_OK) return status;
    if (change.after.size == 0) table->removed_bytes += table->key.size + change.before.size;
    return entry_set(&table->indexes[change.index], change.key, change.after);
}

/* Undoes the newest change, or returns END if that must stay. It can be repeated after an error. */
static enum status undo_one(struct temp_table *table) {
    struct spill_cursor cursor;
    struct slice key, before;
    struct undo_head head;
    enum status status =
        spill_tree_seek(&table->undo, (struct spill_bound){.side = SPILL_AFTER_PREFIX}, &cursor);
    if (status == STATUS_OK) status = spill_cursor_step(&cursor, SPILL_BACKWARD, &key);
    if (status != STATUS_OK) return status;
    memcpy(&head, key.data, sizeof head);
    if (head.statement < table->undo_from) return STATUS_END;
    status = spill_cursor_value(&cursor, &before);
    if (status == STATUS_OK)
        status =
            entry_set(&table->indexes[head.index], slice_part(key, sizeof head, key.size), before);
    if (status != STATUS_OK) return status;
    table->statistics.rows = head.row_count;
    buffer_replace(&table->key, key);
    return spill_tree_remove(&table->undo, buffer_slice(&table->key));
}

enum status temp_table_use(struct temp_table *table, struct waiter *waiter) {
    table->pages.options.waiter = table->undo_pages.options.waiter = waiter;
    if (table->undo_from == TEMP_NO_UNDO) return STATUS_OK;
    enum status status = STATUS_OK;
    table->pages.may_overdraw = true;
    while (status == STATUS_OK)
        status = waiter_must_stop(waiter) ? STATUS_CANCELLED : undo_one(table);
    table->pages.may_overdraw = false;
    if (status != STATUS_END) return status;
    table->undo_from = TEMP_NO_UNDO;
    if (!list_holds(&table->link)) log_discard(table);
    return STATUS_OK;
}

void temp_undo_from(struct temp_tables *temp_tables, uint32_t statement) {
    LIST_EACH(link, &temp_tables->changed) {
        struct temp_table *table = CONTAINER_OF(link, struct temp_table, link);
        if (statement > table->last_statement) continue;
        table->undo_from = MIN(table->undo_from, statement);
        if (statement > table->first_statement) continue;
        list_remove(link);
        table->statistics.rows = table->first_row_count;
        if (table->first_row_count == 0) log_discard(table);
    }
}

void temp_commit(struct temp_tables *temp_tables) {
    LIST_EACH(link, &temp_tables->changed) {
        struct temp_table *table = CONTAINER_OF(link, struct temp_table, link);
        list_remove(link);
        if (table->undo_from == TEMP_NO_UNDO) log_discard(table);
    }
}

/* ---- rows ---- */

/* Returns an empty key for an empty row. */
static struct slice key_build(struct buffer *key, const struct key_layout *layout,
                              struct slice row) {
    key->size = 0;
    if (row.size > 0) key_of_row(layout, row, key);
    return buffer_slice(key);
}

/* Returns DUPLICATE if the index is unique and has the row's key (TEMP-TABLE-3). */
static enum status check_unique(struct temp_table *table, uint32_t index, struct slice row) {
    const struct key_layout *layout = table->table.index_keys[index];
    if (table->table.definition->indexes[index].kind == INDEX_ORDERED ||
        key_row_has_null(layout, row))
        return STATUS_OK;
    const struct spill_bound bound = {key_build(&table->key, layout, row), SPILL_BEFORE};
    struct spill_cursor cursor;
    struct slice next;
    enum status status = spill_tree_seek(&table->indexes[index], bound, &cursor);
    if (status == STATUS_OK) status = spill_cursor_step(&cursor, SPILL_FORWARD, &next);
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    return slice_has_prefix(next, bound.key) ? STATUS_DUPLICATE : STATUS_OK;
}

/* Moves a row's entry in one index from its old key to its new one. Only the first change of the
 * primary index reads `old_row`, which may therefore lie in a page (SPILL-TREE-2). */
static enum status index_write(struct temp_table *table, uint32_t index, struct slice old_row,
                               struct slice row) {
    const struct temp_keys *keys = &table->keys[index], *primary = &table->keys[0];
    const struct slice from = buffer_slice(&keys->before), to = buffer_slice(&keys->after);
    const struct slice before = index == 0 ? old_row : buffer_slice(&primary->before);
    const struct slice after = index == 0 ? row : buffer_slice(&primary->after);
    if (slice_equal(from, to))
        return index == 0 ? entry_change(table, (struct entry_change){0, to, before, after})
                          : STATUS_OK;
    enum status status = STATUS_OK;
    if (from.size > 0)
        status = entry_change(table, (struct entry_change){index, from, before, SLICE_EMPTY});
    if (status != STATUS_OK || to.size == 0) return status;
    status = check_unique(table, index, row);
    if (status != STATUS_OK) return status;
    return entry_change(table, (struct entry_change){index, to, SLICE_EMPTY, after});
}

/* After an error, *index_out is the index that failed, and the caller must undo the batch. */
static enum status write_one(struct temp_table *table, const struct row_write *write,
                             uint32_t *index_out) {
    const uint32_t index_count = table->table.definition->index_count;
    const struct slice row = write->kind == ROW_DELETE ? SLICE_EMPTY : write->row;
    struct slice old_row = SLICE_EMPTY;
    enum status status = STATUS_OK;
    if (write->kind != ROW_INSERT)
        status =
            spill_tree_get(&table->indexes[0],
                           key_build(&table->key, table->keys[0].layout, write->old_row), &old_row);
    /* NOT_FOUND means that the statement has already deleted the row. */
    if (status != STATUS_OK) return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    for (uint32_t i = 0; i < index_count; i++) {
        key_build(&table->keys[i].before, table->keys[i].layout, old_row);
        key_build(&table->keys[i].after, table->keys[i].layout, row);
    }
    table->undo_pages.may_overdraw = write->kind == ROW_DELETE;
    for (uint32_t i = 0; i < index_count; i++) {
        *index_out = i;
        status = index_write(table, i, old_row, row);
        if (status != STATUS_OK) return status;
    }
    if (write->kind == ROW_INSERT) table->statistics.rows++;
    if (write->kind == ROW_DELETE) table->statistics.rows--;
    return STATUS_OK;
}

/* ---- batches ---- */

static void pages_shed(struct spill_pages *pages, struct waiter *waiter) {
    const uint64_t cache_bytes = pages->options.cache_bytes;
    pages->options.waiter = waiter;
    pages->options.cache_bytes = 0;
    const enum status status = spill_pages_trim(pages);
    (void)status; /* A failed file is reported to the next user of its own table. */
    pages->options.cache_bytes = cache_bytes;
    waiter_count(waiter, sizeof *pages);
}

/* Returns the table's caches to their size. If memory is still short, the session's other tables
 * give up theirs. */
static enum status caches_trim(struct temp_table *table, struct waiter *waiter) {
    const struct temp_tables *temp_tables = table->temp_tables;
    enum status status = spill_pages_trim(&table->undo_pages);
    if (status == STATUS_OK) status = spill_pages_trim(&table->pages);
    uint32_t cursor = 0;
    for (struct temp_table *other;
         status == STATUS_OK && temp_tables->source->is_short &&
         (other = slice_map_next(&temp_tables->tables, &cursor, NULL)) != NULL;) {
        if (other == table) continue;
        pages_shed(&other->undo_pages, waiter);
        pages_shed(&other->pages, waiter);
    }
    return status;
}

/* TEMP-TABLE-4 */
static enum status undo_reserve(struct temp_table *table) {
    struct spill_pages *pages = &table->pages;
    /* A rollback to a savepoint does not lower removed_bytes. */
    const uint64_t bytes = MIN(table->removed_bytes, table->undo_pages.end) * 3 / 2;
    if (bytes <= UNRESERVED_BYTES_MAX) return STATUS_OK;
    const enum status status = spill_pages_reserve(pages, bytes);
    if (status != STATUS_OK && status != STATUS_FULL) return status;
    if (status == STATUS_OK && list_is_empty(&table->undo_pages.refused)) return STATUS_OK;
    const uint64_t reserved_bytes = pages->file_size - MIN(pages->file_size, pages->end);
    return meter_has_room(pages->options.source, bytes - MIN(bytes, reserved_bytes)) ? STATUS_OK
                                                                                     : STATUS_FULL;
}

enum status temp_write(struct txn *txn, const struct write_spec *spec) {
    struct temp_table *table = temp_table_of(spec->table);
    const uint32_t statement = txn_next_batch(txn);
    struct txn_error error = {.table = spec->table};
    bool only_deletes = true;
    txn->temp_tables = table->temp_tables;
    enum status status = temp_table_use(table, txn->waiter);
    if (status == STATUS_OK) log_begin_batch(table, statement);
    for (uint32_t i = 0; i < spec->count && status == STATUS_OK; i++) {
        only_deletes &= spec->writes[i].kind == ROW_DELETE;
        error.op = i;
        status = write_one(table, &spec->writes[i], &error.index);
    }
    if (status == STATUS_OK) status = caches_trim(table, txn->waiter);
    if (status == STATUS_OK) status = undo_reserve(table);
    if (status == STATUS_OK && !only_deletes && !meter_has_room(table->temp_tables->source, 0))
        status = STATUS_FULL;
    if (status == STATUS_OK) return STATUS_OK;
    error.status = status;
    if (status == STATUS_DUPLICATE) error.row = spec->writes[error.op].row;
    txn_set_error(txn, &error);
    txn_undo_from(txn, statement);
    return status;
}
