/* log_history.c: the model of a shard's log, against which log_world.c checks recovery. */
#include "tests/unit/storage/log_history.h"

#include <stdlib.h>

uint64_t history_end(const struct world_history *history) {
    return history->base_position + history->count;
}

void history_add(struct world_history *history, const struct world_record *record) {
    if (history->count == history->capacity) {
        history->capacity = MAX(64u, 2 * history->capacity);
        history->records = realloc(history->records, history->capacity * sizeof(*record));
    }
    history->records[history->count++] = *record;
}

struct world_history history_copy(const struct world_history *history) {
    struct world_history copy = *history;
    copy.capacity = MAX(history->count, 1u);
    copy.records = malloc(copy.capacity * sizeof(*copy.records));
    if (history->count > 0)
        memcpy(copy.records, history->records, history->count * sizeof(*copy.records));
    return copy;
}

uint32_t history_term(const struct world_history *history, uint64_t position) {
    if (position == history->base_position) return history->base_term;
    return history->records[position - history->base_position - 1].term;
}

void history_apply(struct world_row *rows, const struct world_record *record, uint64_t position) {
    struct world_row *row = &rows[record->key];
    if (row->position >= position) return; /* skip a record that the row already includes (D4) */
    *row = (struct world_row){position, record->value, record->size};
    if (record->deletes) *row = (struct world_row){0};
}

void history_rows(const struct world_history *history, uint64_t position, struct world_row *rows) {
    memcpy(rows, history->base_rows, sizeof(history->base_rows));
    for (uint64_t at = history->base_position + 1; at <= position; at++) {
        history_apply(rows, &history->records[at - history->base_position - 1], at);
    }
}

bool history_same(const struct world_record *a, const struct world_record *b) {
    return a->term == b->term && a->key == b->key && a->deletes == b->deletes &&
           a->value == b->value && a->size == b->size;
}

/* ---- rows and records as bytes ---- */

struct slice history_row_bytes(struct arena *arena, uint64_t value, uint32_t size) {
    uint8_t *bytes = arena_alloc(arena, size);
    for (uint32_t at = 0; at < size; at += 8) {
        memcpy(bytes + at, &value, MIN(8u, size - at));
        value = value * 6364136223846793005u + 1;
    }
    return slice_of(bytes, size);
}

struct slice history_record_bytes(struct arena *arena, uint16_t shard, uint64_t position,
                                  const struct world_record *from) {
    struct buffer ops = buffer_of(arena), bytes = buffer_of(arena);
    struct record_op op = {.table_id = 7,
                           .kind = from->deletes ? RECORD_OP_DELETE : RECORD_OP_PUT,
                           .key = slice_of(&from->key, 1)};
    if (!from->deletes) op.row = history_row_bytes(arena, from->value, from->size);
    record_op_append(&ops, &op);
    struct record record = {
        .kind = RECORD_COMMIT, .shard = shard, .term = from->term, .position = position};
    record.commit = (struct record_commit){.incarnation = 1,
                                           .txn_number = position,
                                           .timestamp = from->value,
                                           .op_count = 1,
                                           .ops = buffer_slice(&ops)};
    return record_append(&bytes, &record);
}

struct world_record history_record_of(const struct record *record) {
    struct reader ops = reader_of(record->commit.ops);
    struct record_op op = {.table_id = 0};
    bool found = record_op_next(&ops, &op);
    CHECK(found && op.table_id == 7 && op.key.size == 1);
    return (struct world_record){.term = record->term,
                                 .key = op.key.data[0],
                                 .deletes = op.kind == RECORD_OP_DELETE,
                                 .value = record->commit.timestamp,
                                 .size = (uint32_t)op.row.size};
}
