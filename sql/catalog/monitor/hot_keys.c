/* hot_keys.c: the table tessera.hot_keys, which merges the shards' most frequent keys.
 *
 * Each shard counts its own requests (storage/txn/hot_keys.c). A lookup in a secondary index may go
 * to all shards, so the counts of such a key are not added up. The largest one stands for them.
 */
#include "sql/catalog/monitor/lock_survey.h"

#include "base/grow.h"
#include "base/yielding_sort.h"
#include "row/type/temporal.h"

#define ROWS_MAX 1000

struct hot_key {
    struct reported_hot_key counts;
    uint16_t shard; /* 0 if several shards have reported the key. */
};

static void key_merge(struct hot_key *key, const struct reported_hot_key *more, uint16_t shard) {
    struct reported_hot_key *counts = &key->counts;
    counts->read_count = more->is_scattered ? MAX(counts->read_count, more->read_count)
                                            : counts->read_count + more->read_count;
    counts->write_count = more->is_scattered ? MAX(counts->write_count, more->write_count)
                                             : counts->write_count + more->write_count;
    counts->lock_wait_count += more->lock_wait_count;
    counts->window_us = MAX(counts->window_us, more->window_us);
    if (key->shard != shard) key->shard = 0;
}

/* Puts the keys with the most lock waits first, and then those with the most accesses. */
static int key_compare(const void *a, const void *b, void *unused) {
    const struct reported_hot_key *x = &((const struct hot_key *)a)->counts;
    const struct reported_hot_key *y = &((const struct hot_key *)b)->counts;
    const uint64_t x_count = x->read_count + x->write_count;
    const uint64_t y_count = y->read_count + y->write_count;
    (void)unused;
    if (x->lock_wait_count != y->lock_wait_count)
        return x->lock_wait_count > y->lock_wait_count ? -1 : 1;
    return (x_count < y_count) - (x_count > y_count);
}

static struct yielding_sort keys_merge(struct info_row *row, struct lock_reports *reports) {
    struct yielding_sort keys = {
        .compare = key_compare, .arena = row->arena, .waiter = row->session->waiter};
    struct map by_id;
    uint32_t capacity = 0;
    uint16_t shard;
    map_open(&by_id, session_source(row->session));
    for (struct report_item item; lock_reports_next(reports, &item, &shard);) {
        if (item.kind != REPORT_ITEM_HOT_KEY) continue;
        waiter_count(keys.waiter, sizeof item);
        struct hot_key *key = map_find(&by_id, item.hot_key.key_id);
        if (key != NULL) {
            key_merge(key, &item.hot_key, shard);
            continue;
        }
        key = arena_new(row->arena, struct hot_key);
        *key = (struct hot_key){item.hot_key, shard};
        map_put(&by_id, item.hot_key.key_id, key);
        keys.items = array_grow(row->arena, keys.items, keys.count, &capacity, sizeof *keys.items);
        keys.items[keys.count++] = key;
    }
    map_close(&by_id);
    return keys;
}

static enum status emit_key(struct info_row *row, const struct hot_key *key, struct map *places) {
    const struct reported_hot_key *counts = &key->counts;
    const struct lock_place *place =
        lock_place_find(row->session, places, counts->base_table_id, counts->table_id);
    if (place->definition == NULL) return STATUS_OK;
    info_text(row, place->database);
    info_text(row, place->table);
    info_text_or_null(row, place->subpartition.size > 0 ? place->subpartition : place->partition);
    info_text_or_null(row, lock_index_name(place, counts->index_id));
    info_text_or_null(row, place->shows_keys ? counts->data : SLICE_EMPTY);
    if (key->shard != 0)
        info_uint(row, key->shard);
    else
        info_null(row);
    info_uint(row, counts->read_count);
    info_uint(row, counts->write_count);
    info_uint(row, counts->lock_wait_count);
    info_uint(row, counts->window_us / US_PER_SECOND + 1);
    return info_emit(row);
}

enum status info_hot_keys(struct info_row *row) {
    struct lock_reports reports;
    enum status status = lock_reports_collect(row->session, LOCK_REPORT_HOT_KEYS, &reports);
    if (status != STATUS_OK) return status;
    struct yielding_sort keys = keys_merge(row, &reports);
    struct map places;
    map_open(&places, session_source(row->session));
    status = yielding_sort(&keys);
    for (uint32_t i = 0; i < MIN(keys.count, (uint32_t)ROWS_MAX) && status == STATUS_OK; i++)
        status = emit_key(row, keys.items[i], &places);
    map_close(&places);
    return status;
}
