/* tests/unit/storage/log_history.h: a model of one shard's log, which can compute the rows at any
 * position. */
#ifndef TESTS_UNIT_STORAGE_LOG_HISTORY_H
#define TESTS_UNIT_STORAGE_LOG_HISTORY_H

#include "wire/record.h"

#define WORLD_KEYS 24

struct world_row {
    uint64_t position, value; /* position 0 means that the row is absent */
    uint32_t size;            /* the row's size; its bytes are generated from `value` */
};
struct world_record {
    uint32_t term;
    uint8_t key;
    bool deletes;
    uint64_t value;
    uint32_t size;
};
/* The rows at base_position, and the records after it. records[0] has position base_position + 1.
 */
struct world_history {
    uint64_t base_position;
    uint32_t base_term;
    struct world_row base_rows[WORLD_KEYS];
    struct world_record *records;
    uint64_t count, capacity;
};

uint64_t history_end(const struct world_history *history);
void history_add(struct world_history *history, const struct world_record *record);
struct world_history history_copy(const struct world_history *history);
uint32_t history_term(const struct world_history *history, uint64_t position);
void history_apply(struct world_row *rows, const struct world_record *record, uint64_t position);
void history_rows(const struct world_history *history, uint64_t position, struct world_row *rows);
bool history_same(const struct world_record *a, const struct world_record *b);
struct slice history_row_bytes(struct arena *arena, uint64_t value, uint32_t size);
struct slice history_record_bytes(struct arena *arena, uint16_t shard, uint64_t position,
                                  const struct world_record *from);
struct world_record history_record_of(const struct record *record);

#endif
