/* sql/exec/lookup_batch.c: batching of outer rows, and matching of the rows found to their keys.
 *
 *   (LOOKUP-BATCH-1) Before the input is asked for more rows, the values of its latest row are
 *       restored. The input may be a join that changes only some of them for its next row.
 *   - If a LIMIT may stop the reader, batches grow from OUTER_BATCH_FIRST to OUTER_BATCH_MAX rows,
 *     so that few rows are read in vain. If its size is known, the first batch has about that size.
 *   (LOOKUP-BATCH-2) Equal keys or ranges of several outer rows are requested once. Ranges that
 *       only overlap stay apart, and the scan returns a row once for each of them. So a row's
 *       ordinal always names its outer rows, and a batch reads no more than separate scans would.
 *   (LOOKUP-BATCH-3) The rows of one outer row form a group, in which they keep the order of the
 *       scan. Outer rows with the same single key or range share their group.
 */
#include "sql/exec/lookup_batch.h"

#include <stdlib.h>

#include "base/grow.h"
#include "base/yielding_copy.h"
#include "cluster/cluster.h"

#define RADIX_SORTED_MIN 64
/* In a locking read that may stop early, this many batches take only as many rows as the consumer
 * still needs. Later batches grow, to save round trips. */
#define EXACT_BATCHES         64
#define OUTER_BATCH_BYTES_MAX (16u << 20) /* most bytes of outer rows in one batch */

/* ---- outer rows ---- */

void outer_batch_open(struct outer_batch *outer_batch, struct execution *execution,
                      const struct plan_node *node) {
    uint32_t size_max = cluster_batch_rows(execution->context->cluster, OUTER_BATCH_MAX);
    *outer_batch = (struct outer_batch){
        .arena = exec_arena_open(execution),
        .waiter = execution->context->waiter,
        .size = node->may_stop_early ? MIN(size_max, (uint32_t)OUTER_BATCH_FIRST) : size_max,
        .size_max = size_max};
    slot_image_open(&outer_batch->left, execution->arena, node->input);
}

/* Returns the size of the next batch. A locking read takes only as many rows as its consumer
 * demands. After EXACT_BATCHES such batches the size grows, to bound the number of round trips. */
static uint32_t outer_batch_size(struct outer_batch *outer_batch, const struct execution *execution,
                                 const struct stage *input) {
    if (txn_is_row_by_row(execution->context->txn)) return 1;
    if (input->demand == 0) return outer_batch->size;
    uint32_t growth = ++outer_batch->demanded_count > EXACT_BATCHES
                          ? outer_batch->demanded_count - EXACT_BATCHES
                          : 0;
    return MIN(outer_batch->size, MAX(input->demand, growth));
}

void outer_batch_grow(struct outer_batch *outer_batch, const struct stage *input) {
    const uint32_t growth = input->expected_rows > 0 ? EXPECTED_GROWTH : 2;
    outer_batch->size = MIN(outer_batch->size * growth, outer_batch->size_max);
}

/* Reads the input's next row. An input that pauses saves a round trip if the batch may already have
 * the rows that are expected. */
static enum status input_step(struct outer_batch *outer_batch, struct execution *execution,
                              struct stage *input) {
    const bool may_suffice =
        input->expected_rows > 0 && outer_batch->rows.count >= input->expected_rows;
    input->pause = may_suffice ? PAUSE_ALLOWED : PAUSE_FORBIDDEN;
    const enum status status = stage_step(input, execution);
    outer_batch->is_input_done = status == STATUS_END && input->pause != PAUSE_TAKEN;
    return status;
}

enum status outer_batch_read(struct outer_batch *outer_batch, struct execution *execution,
                             struct stage *input) {
    arena_reset(outer_batch->arena);
    row_store_open(&outer_batch->rows, outer_batch->arena, outer_batch->left.slots,
                   outer_batch->left.slot_count);
    slot_image_restore(&outer_batch->left, execution->slots);
    if (input->expected_rows > 0 && !outer_batch->left.is_taken)
        outer_batch->size = MIN(input->expected_rows + EXPECTED_ROWS_MORE, outer_batch->size_max);
    const uint32_t size = outer_batch_size(outer_batch, execution, input);
    if (outer_batch->keeps_sources)
        outer_batch->sources = arena_array(outer_batch->arena, struct scan_source, size);
    while (outer_batch->rows.count < size && !outer_batch->is_input_done &&
           outer_batch->arena->used_bytes < OUTER_BATCH_BYTES_MAX) {
        if (input->demand != 0) exec_demand(input, size - outer_batch->rows.count);
        enum status status = input_step(outer_batch, execution, input);
        if (status == STATUS_END) break;
        if (status == STATUS_OK && outer_batch->keeps_sources)
            outer_batch->sources[outer_batch->rows.count] = *input->source;
        if (status == STATUS_OK)
            row_store_add(&outer_batch->rows, execution->slots, execution->context->waiter);
        exec_free_temporaries(execution);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    slot_image_take(&outer_batch->left, execution->slots);
    return outer_batch->rows.count > 0 ? STATUS_OK : STATUS_END;
}

void outer_batch_rewind(struct outer_batch *outer_batch) {
    outer_batch->is_input_done = outer_batch->left.is_taken = false;
}

/* ---- the keys to look up ---- */

static uint64_t prefix_of(struct slice key) {
    uint64_t prefix = 0;
    for (size_t i = 0; i < MIN(key.size, sizeof prefix); i++)
        prefix |= (uint64_t)key.data[i] << (56 - 8 * i);
    return prefix;
}

static int position_order(const struct access_position *left, const struct access_position *right) {
    const int order = slice_compare(left->lower, right->lower);
    if (order != 0) return order;
    if (left->has_no_upper || right->has_no_upper) return left->has_no_upper - right->has_no_upper;
    return slice_compare(left->upper, right->upper);
}

static int lookup_key_order(const void *a, const void *b) {
    const struct lookup_key *left = a, *right = b;
    if (left->prefix != right->prefix) return left->prefix < right->prefix ? -1 : 1;
    int order = position_order(&left->position, &right->position);
    return order != 0 ? order : (left->outer > right->outer) - (left->outer < right->outer);
}

static bool lookup_keys_are_sorted(const struct lookup_key *requests, uint32_t count) {
    for (uint32_t i = 1; i < count; i++)
        if (lookup_key_order(&requests[i - 1], &requests[i]) > 0) return false;
    return true;
}

/* Sorts the keys by comparison, unless they are already sorted, as they often are. */
static void lookup_keys_sort_compared(struct lookup_key *requests, uint32_t count) {
    if (!lookup_keys_are_sorted(requests, count))
        qsort(requests, count, sizeof *requests, lookup_key_order);
}

/* Runs one stable pass of a radix sort, on the byte of the prefix at `shift`. */
static void lookup_keys_spread(const struct lookup_key *from, uint32_t count, uint32_t shift,
                               struct lookup_key *to) {
    uint32_t places[256 + 1] = {0};
    for (uint32_t i = 0; i < count; i++) places[(from[i].prefix >> shift & 0xff) + 1]++;
    for (uint32_t i = 1; i < 256; i++) places[i] += places[i - 1];
    for (uint32_t i = 0; i < count; i++) to[places[from[i].prefix >> shift & 0xff]++] = from[i];
}

/* Sorts the batch's keys. A large batch gets an LSD radix sort on the bytes in which the prefixes
 * differ, usually two or three. Only keys with equal prefixes are then compared. */
static void lookup_keys_sort(struct lookup_keys *lookup_keys, struct arena *arena) {
    const uint32_t count = lookup_keys->request_count;
    if (count < RADIX_SORTED_MIN) {
        lookup_keys_sort_compared(lookup_keys->requests, count);
        return;
    }
    if (lookup_keys_are_sorted(lookup_keys->requests, count)) return;
    struct lookup_key *requests = lookup_keys->requests,
                      *spare = arena_array(arena, struct lookup_key, count);
    uint64_t differing = 0;
    for (uint32_t i = 1; i < count; i++) differing |= requests[i].prefix ^ requests[0].prefix;
    for (uint32_t shift = 0; shift < 64; shift += 8) {
        if ((differing >> shift & 0xff) == 0) continue;
        lookup_keys_spread(requests, count, shift, spare);
        lookup_keys->requests = spare;
        spare = requests;
        requests = lookup_keys->requests;
    }
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        while (end < count && requests[end].prefix == requests[first].prefix) end++;
        lookup_keys_sort_compared(requests + first, end - first);
    }
}

/* Computes the keys of all outer rows into lookup_keys->requests, and sorts them. */
static enum status collect_lookup_keys(struct lookup_keys *lookup_keys,
                                       const struct outer_batch *outer_batch,
                                       struct execution *execution,
                                       const struct access_path *path) {
    uint32_t capacity = (uint32_t)outer_batch->rows.count;
    lookup_keys->requests = arena_array(outer_batch->arena, struct lookup_key, capacity);
    for (uint32_t row = 0; row < outer_batch->rows.count; row++) {
        if (outer_batch->is_skipped != NULL && outer_batch->is_skipped[row]) continue;
        row_store_load(&outer_batch->rows, row, execution->slots);
        struct access_list list;
        enum status status = access_search(path, execution->eval, outer_batch->arena, &list);
        if (status != STATUS_OK) return status;
        if (list.count > 0 && list.kind != ACCESS_POINT) lookup_keys->positions.kind = list.kind;
        lookup_keys->has_lists |= list.count > 1;
        for (uint32_t i = 0; i < list.count; i++) {
            const struct access_position *position = &list.items[i];
            lookup_keys->requests =
                array_grow(outer_batch->arena, lookup_keys->requests, lookup_keys->request_count,
                           &capacity, sizeof *lookup_keys->requests);
            lookup_keys->requests[lookup_keys->request_count++] =
                (struct lookup_key){*position, prefix_of(position->lower), row};
        }
        exec_free_temporaries(execution);
        status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    lookup_keys_sort(lookup_keys, outer_batch->arena);
    return STATUS_OK;
}

/* Builds the list of distinct keys from the sorted requests. firsts[i] is the first request with
 * key i, and so leads from a key back to the outer rows that need it. */
static void unique_positions(struct lookup_keys *lookup_keys, struct arena *arena) {
    struct access_list *list = &lookup_keys->positions;
    list->items = arena_array(arena, struct access_position, lookup_keys->request_count + 1);
    lookup_keys->firsts = arena_array(arena, uint32_t, lookup_keys->request_count + 1);
    for (uint32_t i = 0; i < lookup_keys->request_count; i++) {
        const struct access_position *position = &lookup_keys->requests[i].position;
        bool is_new =
            list->count == 0 || position_order(&list->items[list->count - 1], position) != 0;
        if (!is_new) continue;
        lookup_keys->firsts[list->count] = i;
        list->items[list->count++] = *position;
    }
    lookup_keys->firsts[list->count] = lookup_keys->request_count;
}

enum status lookup_keys_find(struct lookup_keys *lookup_keys, const struct outer_batch *outer_batch,
                             struct execution *execution, const struct access_path *path) {
    *lookup_keys = (struct lookup_keys){.positions.kind = ACCESS_POINT};
    enum status status = collect_lookup_keys(lookup_keys, outer_batch, execution, path);
    if (status == STATUS_OK) unique_positions(lookup_keys, outer_batch->arena);
    return status;
}

/* ---- the rows found ---- */

/* The groups to which the rows of one ordinal belong (LOOKUP-BATCH-3). */
static uint32_t group_count_of(const struct lookup_keys *lookup_keys, uint32_t ordinal) {
    return lookup_keys->has_lists ? lookup_keys->firsts[ordinal + 1] - lookup_keys->firsts[ordinal]
                                  : 1;
}

static uint32_t group_of(const struct lookup_keys *lookup_keys, uint32_t ordinal, uint32_t number) {
    return lookup_keys->has_lists
               ? lookup_keys->requests[lookup_keys->firsts[ordinal] + number].outer
               : ordinal;
}

static enum status take_rows(struct lookup_result *result, const struct lookup_keys *lookup_keys,
                             const struct outer_batch *outer_batch, struct scan *scan) {
    struct arena *arena = outer_batch->arena;
    struct scan_row *rows = (struct scan_row *)(uintptr_t)result->taken.rows;
    while (result->bytes <= outer_batch->found_bytes_max) {
        struct scan_batch batch;
        const enum status status = scan_next(scan, &batch);
        if (status != STATUS_OK) return status;
        for (uint32_t i = 0; i < batch.count; i++) {
            rows = array_grow(arena, rows, result->taken.count, &result->capacity, sizeof *rows);
            struct scan_row *row = &rows[result->taken.count++];
            *row = batch.rows[i];
            row->bytes = yielding_arena_copy(outer_batch->waiter, arena, row->bytes);
            result->bytes +=
                row->bytes.size + group_count_of(lookup_keys, row->ordinal) * sizeof *rows;
        }
        result->taken.rows = rows;
    }
    return STATUS_OK;
}

/* Sorts the rows by group, with a counting sort. The rows of one group keep their order. */
static void sort_by_group(struct lookup_result *lookup_result,
                          const struct lookup_keys *lookup_keys, struct arena *arena) {
    const struct scan_batch *taken = &lookup_result->taken;
    const uint32_t group_count = lookup_result->group_count;
    lookup_result->firsts =
        arena_alloc_zeroed(arena, (group_count + 2) * sizeof *lookup_result->firsts);
    /* places[i] starts at the first row of group i, and placing the rows advances it to the end of
     * that group. Since `places` is firsts + 1, that leaves the start of the next group in
     * firsts[i + 1]. */
    uint32_t *places = lookup_result->firsts + 1;
    for (uint32_t at = 0; at < taken->count; at++) {
        const struct scan_row *row = &taken->rows[at];
        for (uint32_t i = 0; i < group_count_of(lookup_keys, row->ordinal); i++)
            places[group_of(lookup_keys, row->ordinal, i) + 1]++;
    }
    for (uint32_t i = 0; i < group_count; i++) places[i + 1] += places[i];
    lookup_result->rows = arena_array(arena, struct scan_row, places[group_count] + 1);
    for (uint32_t at = 0; at < taken->count; at++) {
        const struct scan_row *row = &taken->rows[at];
        for (uint32_t i = 0; i < group_count_of(lookup_keys, row->ordinal); i++)
            lookup_result->rows[places[group_of(lookup_keys, row->ordinal, i)]++] = *row;
    }
}

enum status lookup_result_take(struct lookup_result *lookup_result,
                               const struct lookup_keys *lookup_keys,
                               const struct outer_batch *outer_batch, struct scan *scan) {
    struct arena *arena = outer_batch->arena;
    enum status status = take_rows(lookup_result, lookup_keys, outer_batch, scan);
    lookup_result->is_whole = status == STATUS_END;
    if (status != STATUS_END) return status;
    uint32_t ordinal_count = lookup_keys->positions.count,
             outer_count = (uint32_t)outer_batch->rows.count;
    lookup_result->group_count = lookup_keys->has_lists ? outer_count : ordinal_count;
    sort_by_group(lookup_result, lookup_keys, arena);
    lookup_result->groups = arena_array(arena, uint32_t, outer_count + 1);
    memset(lookup_result->groups, 0xff, (outer_count + 1) * sizeof *lookup_result->groups);
    for (uint32_t ordinal = 0; ordinal < ordinal_count; ordinal++) {
        for (uint32_t i = lookup_keys->firsts[ordinal]; i < lookup_keys->firsts[ordinal + 1]; i++) {
            const uint32_t outer = lookup_keys->requests[i].outer;
            lookup_result->groups[outer] = lookup_keys->has_lists ? outer : ordinal;
        }
    }
    return STATUS_OK;
}

struct scan_batch lookup_result_rows(const struct lookup_result *lookup_result, uint32_t outer) {
    uint32_t group = lookup_result->groups[outer];
    if (group == ROW_NONE) return (struct scan_batch){0};
    uint32_t first = lookup_result->firsts[group];
    return (struct scan_batch){.rows = lookup_result->rows + first,
                               .count = lookup_result->firsts[group + 1] - first};
}

static int position_search_order(const void *a, const void *b) { return position_order(a, b); }

struct lookup_result *lookup_result_share(const struct lookup_result *whole,
                                          const struct lookup_keys *fetched,
                                          const struct lookup_keys *wanted,
                                          const struct outer_batch *outer_batch) {
    const struct access_list *list = &fetched->positions;
    struct lookup_result *result = arena_new(outer_batch->arena, struct lookup_result);
    *result = *whole;
    result->groups = arena_array(outer_batch->arena, uint32_t, outer_batch->rows.count);
    memset(result->groups, 0xff, outer_batch->rows.count * sizeof *result->groups);
    for (uint32_t i = 0; i < wanted->request_count; i++) {
        const struct lookup_key *key = &wanted->requests[i];
        const struct access_position *found =
            bsearch(&key->position, list->items, list->count, sizeof *found, position_search_order);
        if (found == NULL) return NULL;
        result->groups[key->outer] = (uint32_t)(found - list->items);
    }
    return result;
}
