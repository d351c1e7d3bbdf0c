/* exec/asked.c: which rows does an index have for each of many outer rows?
 *
 *   (ASKED-1) The input finds its slots as it left them: its next row may share half of them with
 *       its last one.
 *   - Where a LIMIT may end it, batches grow from ASKING_FIRST to ASKING_MAX rows: little is read
 *     in vain.
 *   (ASKED-2) Only a path of single points is asked by several rows at once: its positions are
 *       equal or apart. Others are asked for one outer row at a time, since ranges of two rows may
 *       overlap.
 */
#include "sql/exec/asked.h"

#include <stdlib.h>

#include "base/grow.h"
#include "base/lengthy.h"

#define RADIX_SORTED_MIN 64
#define EXACT_BATCHES    64          /* see asking_size */
#define ASKING_BYTES_MAX (16u << 20) /* of outer rows that wait for their answers */

/* ---- outer rows ---- */

void asking_open(struct asking *asking, struct execution *execution, const struct plan_node *node) {
    uint32_t size_max = cluster_batch_rows(execution->context->cluster, ASKING_MAX);
    *asking =
        (struct asking){.arena = exec_arena_open(execution),
                        .waiter = execution->context->waiter,
                        .size = node->is_hasty ? MIN(size_max, (uint32_t)ASKING_FIRST) : size_max,
                        .size_max = size_max};
    slot_image_open(&asking->left, execution->arena, node->input);
}

/* Rows that are locked are not read ahead of the demand, unless many batches have not met it. */
static uint32_t asking_size(struct asking *asking, const struct execution *execution,
                            const struct stage *input) {
    if (txn_is_row_by_row(execution->context->txn)) return 1;
    if (input->demand == 0) return asking->size;
    uint32_t growth =
        ++asking->demanded_count > EXACT_BATCHES ? asking->demanded_count - EXACT_BATCHES : 0;
    return MIN(asking->size, MAX(input->demand, growth));
}

enum status asking_read(struct asking *asking, struct execution *execution, struct stage *input) {
    arena_reset(asking->arena);
    row_store_open(&asking->rows, asking->arena, asking->left.slots, asking->left.slot_count);
    slot_image_restore(&asking->left, execution->slots);
    const uint32_t size = asking_size(asking, execution, input);
    if (asking->keeps_sources)
        asking->sources = arena_array(asking->arena, struct scan_source, size);
    while (asking->rows.count < size && !asking->is_input_done &&
           asking->arena->used_bytes < ASKING_BYTES_MAX) {
        if (input->demand != 0) exec_demand(input, size - asking->rows.count);
        enum status status = stage_step(input, execution);
        if (status == STATUS_END) {
            asking->is_input_done = true;
            break;
        }
        if (status == STATUS_OK && asking->keeps_sources)
            asking->sources[asking->rows.count] = *input->source;
        if (status == STATUS_OK)
            row_store_add(&asking->rows, execution->slots, execution->context->waiter);
        exec_forget(execution);
        if (status == STATUS_OK) status = exec_pause(execution);
        if (status != STATUS_OK) return status;
    }
    slot_image_take(&asking->left, execution->slots);
    return asking->rows.count > 0 ? STATUS_OK : STATUS_END;
}

void asking_rewind(struct asking *asking) { asking->is_input_done = asking->left.is_taken = false; }

/* ---- what they ask for ---- */

static uint64_t prefix_of(struct slice key) {
    uint64_t prefix = 0;
    for (size_t i = 0; i < MIN(key.size, sizeof prefix); i++)
        prefix |= (uint64_t)key.data[i] << (56 - 8 * i);
    return prefix;
}

static int wanted_order(const void *a, const void *b) {
    const struct wanted *left = a, *right = b;
    if (left->prefix != right->prefix) return left->prefix < right->prefix ? -1 : 1;
    int order = slice_compare(left->position.lower, right->position.lower);
    return order != 0 ? order : (left->outer > right->outer) - (left->outer < right->outer);
}

static bool wanted_are_sorted(const struct wanted *wanted, uint32_t count) {
    for (uint32_t i = 1; i < count; i++)
        if (wanted_order(&wanted[i - 1], &wanted[i]) > 0) return false;
    return true;
}

/* Often the outer rows come by the same keys. */
static void wanted_sort_compared(struct wanted *wanted, uint32_t count) {
    if (!wanted_are_sorted(wanted, count)) qsort(wanted, count, sizeof *wanted, wanted_order);
}

/* One pass of a radix sort: stable, by the prefix's byte at `shift`. */
static void wanted_spread(const struct wanted *from, uint32_t count, uint32_t shift,
                          struct wanted *to) {
    uint32_t places[256 + 1] = {0};
    for (uint32_t i = 0; i < count; i++) places[(from[i].prefix >> shift & 0xff) + 1]++;
    for (uint32_t i = 1; i < 256; i++) places[i] += places[i - 1];
    for (uint32_t i = 0; i < count; i++) to[places[from[i].prefix >> shift & 0xff]++] = from[i];
}

/* Many are sorted by the bytes in which prefixes differ, two or three of most keys; then only those
 * of one prefix are compared. */
static void wanted_sort(struct asked *asked, struct arena *arena) {
    const uint32_t count = asked->wanted_count;
    if (count < RADIX_SORTED_MIN) {
        wanted_sort_compared(asked->wanted, count);
        return;
    }
    if (wanted_are_sorted(asked->wanted, count)) return;
    struct wanted *wanted = asked->wanted, *spare = arena_array(arena, struct wanted, count);
    uint64_t differing = 0;
    for (uint32_t i = 1; i < count; i++) differing |= wanted[i].prefix ^ wanted[0].prefix;
    for (uint32_t shift = 0; shift < 64; shift += 8) {
        if ((differing >> shift & 0xff) == 0) continue;
        wanted_spread(wanted, count, shift, spare);
        asked->wanted = spare;
        spare = wanted;
        wanted = asked->wanted;
    }
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        while (end < count && wanted[end].prefix == wanted[first].prefix) end++;
        wanted_sort_compared(wanted + first, end - first);
    }
}

/* Positions of all outer rows, in `wanted`. */
static enum status collect_wanted(struct asked *asked, const struct asking *asking,
                                  struct execution *execution, const struct access_path *path) {
    bool is_batched = access_is_batched(path);
    for (uint32_t row = 0; row < asking->rows.count; row++) {
        row_store_load(&asking->rows, row, execution->slots);
        struct access_list list;
        enum status status = access_find(path, execution->eval, asking->arena, &list);
        if (status != STATUS_OK) return status;
        if (row == 0) {
            uint64_t room = is_batched ? asking->rows.count : list.count;
            asked->wanted = arena_array(asking->arena, struct wanted, room + 1);
        }
        CHECK(is_batched ? list.count <= 1 : asking->rows.count == 1); /* ASKED-2 */
        for (uint32_t i = 0; i < list.count; i++) {
            const struct access_position *position = &list.items[i];
            asked->wanted[asked->wanted_count++] =
                (struct wanted){*position, prefix_of(position->lower), row};
        }
        exec_forget(execution);
    }
    wanted_sort(asked, asking->arena);
    return STATUS_OK;
}

/* Equal positions are asked for once; firsts[ordinal] leads back to those who want it. */
static void unique_positions(struct asked *asked, struct arena *arena) {
    struct access_list *list = &asked->positions;
    list->items = arena_array(arena, struct access_position, asked->wanted_count + 1);
    asked->firsts = arena_array(arena, uint32_t, asked->wanted_count + 1);
    for (uint32_t i = 0; i < asked->wanted_count; i++) {
        const struct access_position *position = &asked->wanted[i].position;
        bool is_new =
            list->count == 0 || !slice_equal(list->items[list->count - 1].lower, position->lower);
        if (!is_new) continue;
        asked->firsts[list->count] = i;
        list->items[list->count++] = *position;
    }
    asked->firsts[list->count] = asked->wanted_count;
}

enum status asked_find(struct asked *asked, const struct asking *asking,
                       struct execution *execution, const struct access_path *path) {
    *asked = (struct asked){.positions.kind = path->kind};
    enum status status = collect_wanted(asked, asking, execution, path);
    if (status == STATUS_OK) unique_positions(asked, asking->arena);
    return status;
}

/* ---- what was found ---- */

static enum status take_rows(struct waiter *waiter, struct scan *scan, struct arena *arena,
                             size_t bytes_max, struct scan_batch *taken_out) {
    struct scan_row *rows = NULL;
    uint32_t count = 0, capacity = 0;
    size_t bytes = 0;
    enum status status = STATUS_OK;
    while (bytes <= bytes_max) {
        struct scan_batch batch;
        status = scan_next(scan, &batch);
        if (status != STATUS_OK) break;
        for (uint32_t i = 0; i < batch.count; i++) {
            rows = array_grow(arena, rows, count, &capacity, sizeof *rows);
            rows[count] = batch.rows[i];
            rows[count++].bytes = lengthy_keep(waiter, arena, batch.rows[i].bytes);
            bytes += batch.rows[i].bytes.size + sizeof *rows;
        }
    }
    *taken_out = (struct scan_batch){.rows = rows, .count = count};
    return status;
}

/* Rows of one ordinal stay in the order in which they came. */
static void sort_by_ordinal(struct answered *answered, struct arena *arena,
                            uint32_t ordinal_count) {
    const struct scan_batch *taken = &answered->taken;
    answered->rows = arena_array(arena, struct scan_row, taken->count + 1);
    answered->firsts = arena_alloc_zeroed(arena, (ordinal_count + 2) * sizeof *answered->firsts);
    uint32_t *places = answered->firsts + 1; /* ends as the firsts of those behind */
    for (uint32_t i = 0; i < taken->count; i++) places[taken->rows[i].ordinal + 1]++;
    for (uint32_t i = 0; i < ordinal_count; i++) places[i + 1] += places[i];
    for (uint32_t i = 0; i < taken->count; i++)
        answered->rows[places[taken->rows[i].ordinal]++] = taken->rows[i];
}

enum status answered_take(struct answered *answered, const struct asked *asked,
                          const struct asking *asking, struct scan *scan) {
    struct arena *arena = asking->arena;
    *answered = (struct answered){0};
    enum status status =
        take_rows(asking->waiter, scan, arena, asking->found_bytes_max, &answered->taken);
    answered->is_whole = status == STATUS_END;
    if (status != STATUS_END) return status;
    uint32_t ordinal_count = asked->positions.count, outer_count = (uint32_t)asking->rows.count;
    sort_by_ordinal(answered, arena, ordinal_count);
    answered->ordinals = arena_array(arena, uint32_t, outer_count + 1);
    memset(answered->ordinals, 0xff, (outer_count + 1) * sizeof *answered->ordinals);
    for (uint32_t ordinal = 0; ordinal < ordinal_count; ordinal++)
        for (uint32_t i = asked->firsts[ordinal]; i < asked->firsts[ordinal + 1]; i++)
            answered->ordinals[asked->wanted[i].outer] = ordinal;
    return STATUS_OK;
}

struct scan_batch answered_rows(const struct answered *answered, uint32_t outer) {
    uint32_t ordinal = answered->ordinals[outer];
    if (ordinal == ROW_NONE) return (struct scan_batch){0};
    uint32_t first = answered->firsts[ordinal];
    return (struct scan_batch){.rows = answered->rows + first,
                               .count = answered->firsts[ordinal + 1] - first};
}
