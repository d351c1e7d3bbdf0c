/* reader.c: reads the stored dictionary, which may be ahead of the copy in this daemon. */
#include "cluster/dictionary/reader.h"

#include "cluster/cluster_private.h"
#include "cluster/transaction.h"
#include "cluster/txn/txn.h"
#include "row/table/dictionary_table.h"
#include "row/text/collation.h"

/* A read waits this long for the outcome of a prepared transaction (T7). */
#define PREPARE_WAIT_MS 50000
#define CATCH_UP_US     10000000

struct txn *dictionary_reader_open(struct cluster *cluster, struct waiter *waiter) {
    const struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ,
                                        .kind = TXN_EXPLICIT,
                                        .access = TXN_READ_ONLY,
                                        .lock_wait_ms = PREPARE_WAIT_MS};
    struct txn *txn = txn_open(cluster, waiter, &options);
    txn->is_kept = true;
    txn_begin_statement(txn);
    return txn;
}

void dictionary_reader_close(struct txn *txn) {
    uint64_t floor;
    txn_rollback(txn, &floor);
}

static enum status pairs_scan_open(struct txn *txn, struct slice first, struct slice last,
                                   const struct pair_search *search, struct scan **scan_out) {
    const struct table *table = search->table;
    struct arena *arena = search->arena;
    const struct value names[2] = {value_of_binary(first), value_of_binary(last)};
    struct buffer keys[2] = {buffer_of(arena), buffer_of(arena)}, range = buffer_of(arena);
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        const enum status status = key_of_values(table->index_keys[0], &names[i], 1, &keys[i]);
        CHECK(status == STATUS_OK);
    }
    pack_range(&range, &(struct pack_range){RANGE_UPPER_PREFIX, buffer_slice(&keys[0]),
                                            buffer_slice(&keys[1])});
    const struct scan_spec spec = {.table = table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&range),
                                   .position_count = 1,
                                   .order = SCAN_INDEX_ORDER};
    return scan_open(txn, &spec, arena, scan_out);
}

/* Joins the pieces of each value whose key lies between `first` and `last`. */
static enum status pairs_visit(struct txn *txn, struct slice first, struct slice last,
                               const struct pair_search *search) {
    const struct table *table = search->table;
    struct arena *arena = search->arena;
    struct buffer key = buffer_of(arena), value = buffer_of(arena);
    struct scan *scan;
    struct scan_batch batch;
    enum status status = pairs_scan_open(txn, first, last, search, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK) {
        for (uint32_t i = 0; i < batch.count && status == STATUS_OK; i++) {
            const struct value name =
                row_value(table->layout, batch.rows[i].bytes, PAIR_NAME, arena);
            const struct value piece =
                row_value(table->layout, batch.rows[i].bytes, PAIR_VALUE, arena);
            if (!slice_equal(value_slice(&name), buffer_slice(&key))) {
                if (key.size > 0)
                    status =
                        search->on_pair(search->context, buffer_slice(&key), buffer_slice(&value));
                buffer_replace(&key, value_slice(&name));
                value.size = 0;
            }
            buffer_append(&value, value_slice(&piece));
        }
    }
    scan_close(scan);
    if (status != STATUS_END) return status;
    return key.size > 0 ? search->on_pair(search->context, buffer_slice(&key), buffer_slice(&value))
                        : STATUS_OK;
}

enum status dictionary_pairs_visit(struct txn *txn, struct slice prefix,
                                   const struct pair_search *search) {
    struct buffer last = buffer_of(search->arena);
    buffer_append(&last, prefix);
    buffer_append_byte(&last, UINT8_MAX); /* No name has this byte, because names are UTF-8. */
    return pairs_visit(txn, prefix, buffer_slice(&last), search);
}

static enum status value_keep(void *value_out, struct slice key, struct slice value) {
    (void)key;
    *(struct slice *)value_out = value;
    return STATUS_OK;
}

enum status dictionary_pair_read(struct txn *txn, struct slice name, struct arena *arena,
                                 struct slice *value_out) {
    const struct table *table = schema_table_decode(
        txn->cluster->schemas.newest, dictionary_table_encoded(DICTIONARY_TABLE_ID, arena), arena);
    CHECK(table != NULL);
    *value_out = SLICE_EMPTY;
    return pairs_visit(txn, name, name, &(struct pair_search){table, arena, value_keep, value_out});
}

enum status dictionary_state_read(struct txn *txn, struct dictionary_state *state_out) {
    struct call_arena *call = call_arena_take(txn->cluster);
    struct slice head = SLICE_EMPTY, counters = SLICE_EMPTY;
    enum status status = dictionary_pair_read(txn, SLICE_LITERAL("epoch"), &call->arena, &head);
    if (status == STATUS_OK)
        status = dictionary_pair_read(txn, SLICE_LITERAL("dictionary"), &call->arena, &counters);
    struct reader of_head = reader_of(head), of_counters = reader_of(counters);
    state_out->cluster_id = reader_u64(&of_head);
    state_out->version = reader_u32(&of_counters);
    state_out->table_id_end = reader_u32(&of_counters);
    call_arena_give(txn->cluster, call);
    bool is_missing = of_head.failed || of_counters.failed;
    return status == STATUS_OK && is_missing ? STATUS_SNAPSHOT_ENDED : status;
}

enum status schema_catch_up(struct cluster *cluster, struct waiter *waiter) {
    struct txn *txn = dictionary_reader_open(cluster, waiter);
    struct dictionary_state stored = {0};
    enum status status = txn_need_snapshot(txn);
    if (status == STATUS_OK) status = dictionary_state_read(txn, &stored);
    dictionary_reader_close(txn);
    const uint64_t until_us = cluster->now_us + CATCH_UP_US;
    while (status == STATUS_OK) {
        const struct schema *newest = schema_current(cluster);
        if (newest != NULL && newest->version >= stored.version) break;
        if (cluster->now_us >= until_us) return STATUS_UNAVAILABLE;
        status = cluster_wait_change(cluster, waiter, WAIT_SCHEMA_CHANGE, until_us);
    }
    return status;
}
