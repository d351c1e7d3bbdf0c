/* scan_merge.c: merges the replies of a scan's shards into batches of rows.
 *
 * An ordered scan is a k-way merge with a binary heap (Knuth, The Art of Computer Programming, vol.
 * 3, section 5.4.1). In an unordered scan the parts take turns, each with one whole reply. Either
 * way the order of the rows does not depend on which shard answers first, so a client that pages
 * through an unchanged table sees each row once. The invariants SCAN-n are in scan.c.
 *
 *   parts:  | done done | the group: merged, or taking turns | later partitions |
 *                       part_first                           part_end
 */
#include "cluster/scan/scan.h"

#include "base/planted.h"

/* ---- groups of parts ---- */

void scan_merge_begin_group(struct scan *scan) {
    uint32_t end = scan->part_count;
    if (scan->merge == MERGE_NOT) end = MIN(end, scan->part_first + SCAN_PARTS_AT_ONCE);
    if (scan_goes_by_partition(scan)) {
        end = scan->part_first;
        while (end < scan->part_count &&
               scan->parts[end]->partition == scan->parts[scan->part_first]->partition)
            end++;
    }
    scan->part_end = end;
    scan->turn = scan->part_first;
}

bool scan_merge_advance(struct scan *scan) {
    if (scan->part_end == scan->part_count) return false;
    scan->part_first = scan->part_end;
    scan_merge_begin_group(scan);
    return true;
}

static void scan_yield(struct scan *scan) {
    if (++scan->turn == scan->part_end) scan->turn = scan->part_first;
}

bool scan_merge_is_ready(struct scan *scan) {
    bool has_rows = false;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        enum scan_part_state state = scan->parts[i]->state;
        if (scan->merge != MERGE_NOT && (state == PART_IDLE || state == PART_REQUESTED))
            return false;
        has_rows |= state == PART_FULL;
    }
    if (!has_rows || scan->merge != MERGE_NOT) return has_rows;
    while (scan->parts[scan->turn]->state == PART_DONE ||
           scan->parts[scan->turn]->state == PART_DEFERRED)
        scan_yield(scan);
    return scan->parts[scan->turn]->state == PART_FULL;
}

/* ---- rows of one part ---- */

static void scan_make_room(struct scan *scan, uint32_t count) {
    if (count <= scan->row_capacity) return;
    scan->row_capacity = MAX(count, MAX(2 * scan->row_capacity, 16u));
    scan->rows = arena_alloc(&scan->scan_arena, scan->row_capacity * sizeof *scan->rows);
}

/* Strips the optional prefixes from a row, which are its index key and the hash of its lock. */
static void part_take_prefixes(struct scan_part *part, struct scan_row *row) {
    struct reader reader = reader_of(row->bytes);
    if (part->has_keys) {
        part->row_key = reader_take(&reader, reader_u16(&reader));
        part->row_key_head = slice_abbreviate(part->row_key);
    }
    if ((part->scan->lock_flags & READ_WITH_LOCK_HASH) != 0)
        row->lock_hash = part->head.lock_hash = reader_u64(&reader);
    row->bytes = reader_take(&reader, reader_left(&reader));
}

static inline bool part_next_row(const struct scan *scan, uint32_t place,
                                 struct scan_row *row_out) {
    struct scan_part *part = scan->parts[place];
    struct pack_row row;
    if (!unpack_row(&part->rows, &row)) return false;
    row_out->bytes = row.bytes;
    row_out->part = part->number;
    row_out->lock_hash = 0;
    row_out->ordinal = part->ordinals != NULL && row.ordinal < part->position_count
                           ? part->ordinals[row.ordinal]
                           : row.ordinal;
    if (part->has_keys || scan->lock_flags != 0) part_take_prefixes(part, row_out);
    return true;
}

/* Fills the batch of an unordered scan with the whole reply of the shard whose turn it is. It takes
 * only one row if the reply has long rows whose values must still be fetched (SCAN-10). Returns the
 * number of rows. */
static uint32_t scan_give_turn(struct scan *scan) {
    const uint32_t place = scan->turn;
    struct scan_part *part = scan->parts[place];
    uint32_t count_max = part->is_unfinished ? 1 : part->row_count;
    scan_make_room(scan, count_max);
    uint32_t count = 0;
    while (count < count_max && part_next_row(scan, place, &scan->rows[count])) count++;
    if (part->is_unfinished && count > 0) {
        scan->unfinished = part;
        return count;
    }
    scan_part_drained(part);
    scan_yield(scan);
    return count;
}

/* ---- the heap ---- */

/* Decodes the next row of one shard's reply into part->head. Returns false if the reply has no
 * further row. */
static bool part_load_head(const struct scan *scan, uint32_t place) {
    struct scan_part *part = scan->parts[place];
    if (!part->has_head) part->has_head = part_next_row(scan, place, &part->head);
    return part->has_head;
}

/* Compares the next rows from two shards, in the order of the scan. */
static inline int part_order(const struct scan *scan, const struct scan_part *a,
                             const struct scan_part *b) {
    if (a->partition != b->partition && scan_goes_by_partition(scan))
        return a->partition < b->partition ? -1 : 1;
    if (a->head.ordinal != b->head.ordinal) return a->head.ordinal < b->head.ordinal ? -1 : 1;
    if (scan->merge != MERGE_BY_KEY) return 0;
    const bool is_descending = (scan->spec.flags & READ_DESCENDING) != 0;
    if (a->row_key_head != b->row_key_head)
        return (a->row_key_head < b->row_key_head) != is_descending ? -1 : 1;
    return is_descending ? slice_compare(b->row_key, a->row_key)
                         : slice_compare(a->row_key, b->row_key);
}

/* Returns whether the next row of scan->parts[a] comes before that of scan->parts[b]. Ties go to
 * the lower index. */
static inline bool heap_is_before(const struct scan *scan, uint32_t a, uint32_t b) {
    int order = part_order(scan, scan->parts[a], scan->parts[b]);
    return order != 0 ? order < 0 : a < b;
}

/* Moves the element at index `at` of the merge heap down until the heap is in order again. */
static void heap_sink(struct scan *scan, uint32_t at) {
    uint32_t *heap = scan->heap, part = heap[at];
    for (uint32_t child; (child = 2 * at + 1) < scan->heap_count; at = child) {
        if (child + 1 < scan->heap_count && heap_is_before(scan, heap[child + 1], heap[child]))
            child++;
        if (!heap_is_before(scan, heap[child], part)) break;
        heap[at] = heap[child];
    }
    heap[at] = part;
}

/* Builds the merge heap from the shards whose current reply has a next row. */
static void heap_build(struct scan *scan) {
    if (scan->heap == NULL) scan->heap = arena_array(&scan->scan_arena, uint32_t, scan->part_count);
    scan->heap_count = 0;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++)
        if (scan->parts[i]->state == PART_FULL && part_load_head(scan, i))
            scan->heap[scan->heap_count++] = i;
    for (uint32_t i = scan->heap_count / 2; i > 0; i--) heap_sink(scan, i - 1);
}

/* Replaces the merge heap's top row by the next row from the same shard's reply. Returns false if
 * that reply has none. */
static bool heap_advance(struct scan *scan) {
    scan->parts[scan->heap[0]]->has_head = false;
    bool has_next = part_load_head(scan, scan->heap[0]);
    if (!has_next) scan->heap[0] = scan->heap[--scan->heap_count];
    if (scan->heap_count > 0) heap_sink(scan, 0);
    return has_next;
}

/* ---- cursors ---- */

bool scan_has_row_cursors(const struct scan *scan) {
    const struct scan_spec *spec = &scan->spec;
    /* A loose scan that resumes after a row may return another one of its range, which does no harm
     * (PARTICIPANT-SKIP-1). */
    return spec->lock_mode == LOCK_NONE && spec->position_kind == POSITION_RANGES &&
           !spec->is_collected && scan->entries_of == NULL &&
           (spec->prefix_parts > 0 || (spec->flags & READ_ONE_OF_EACH) == 0) &&
           !scan->keeps_program &&
           !index_has_key_list(&spec->table->definition->indexes[spec->index]);
}

void scan_part_resume_after_rows(struct scan_part *part) {
    struct reader rows = part->rows;
    struct pack_row row, last = {0};
    while (unpack_row(&rows, &row)) last = row;
    struct reader bytes = reader_of(last.bytes);
    struct buffer cursor = buffer_of(&part->part_arena);
    pack_u32(&cursor, last.ordinal);
    buffer_append(&cursor, reader_take(&bytes, reader_u16(&bytes)));
    part->resume = buffer_slice(&cursor);
    part->has_more = !PLANTED(END_AT_ROW_LIMIT);
}

/* Finds the earliest cursor of the parts that await a reply. Returns false if there is none. */
static bool scan_find_bound(const struct scan *scan, struct scan_cursor *bound_out) {
    bool is_found = false;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        const struct scan_part *part = scan->parts[i];
        if (part->state != PART_IDLE && part->state != PART_REQUESTED) continue;
        const struct scan_split split = scan_split_of_part(part);
        const struct scan_cursor cursor = scan_split_cursor(&split, part->resume);
        if (!is_found || scan_cursor_compare(scan, cursor, *bound_out) < 0) *bound_out = cursor;
        is_found = true;
    }
    return is_found;
}

static bool head_is_before(const struct scan_part *part, struct scan_cursor bound) {
    const struct scan_cursor head = {part->head.ordinal, part->row_key};
    return scan_cursor_compare(part->scan, head, bound) < 0;
}

bool scan_merge_is_ahead(struct scan *scan) {
    struct scan_cursor bound;
    /* A scan that reads ahead needs all rows, and its requests should leave early. */
    if (scan->merge != MERGE_BY_KEY || scan->spec.reads_ahead || scan->unites_parts ||
        scan->spec.prefix_parts > 0 || !scan_has_row_cursors(scan) ||
        !scan_find_bound(scan, &bound))
        return false;
    bool is_ahead = false;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        if (scan->parts[i]->state != PART_FULL) continue;
        if (!part_load_head(scan, i)) return false;
        is_ahead |= head_is_before(scan->parts[i], bound);
    }
    return is_ahead;
}

/* ---- merging ---- */

/* Returns an upper bound for the number of rows in the current replies. Returns 0 if a shard's
 * reply is used up although the shard has more rows, because the next row in order may be in its
 * next reply (SCAN-2). */
static uint32_t scan_count_rows(struct scan *scan) {
    uint32_t count = 0;
    bool is_dry = false;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        struct scan_part *part = scan->parts[i];
        if (part->state != PART_FULL) continue;
        if (part_load_head(scan, i)) {
            count += part->row_count;
            continue;
        }
        scan_part_drained(part);
        is_dry |= part->state != PART_DONE;
    }
    return is_dry ? 0 : count;
}

static uint32_t scan_give_merged(struct scan *scan) {
    uint32_t count = 0, count_max = scan_count_rows(scan);
    scan_make_room(scan, count_max);
    heap_build(scan);
    struct scan_cursor bound;
    const bool has_bound = scan_find_bound(scan, &bound); /* SCAN-2 */
    while (scan->heap_count > 0 && count < count_max) {
        struct scan_part *first = scan->parts[scan->heap[0]];
        if (has_bound && !head_is_before(first, bound) && !PLANTED(MERGE_PAST_CURSOR)) break;
        /* A long row whose values must still be fetched gets a batch of its own (SCAN-10). */
        if (first->is_unfinished && count > 0) break;
        scan->rows[count++] = first->head;
        if (first->is_unfinished) {
            first->has_head = false;
            scan->unfinished = first;
            break;
        }
        if (heap_advance(scan)) continue;
        scan_part_drained(first);
        /* End the batch if this shard has more rows to send, because the next row in order may be
         * in its next reply (SCAN-2). */
        if (first->state != PART_DONE) break;
    }
    return count;
}

uint32_t scan_merge_rows(struct scan *scan) {
    if (scan->merge == MERGE_UNDECIDED) scan->merge = MERGE_BY_KEY;
    return scan->merge == MERGE_NOT ? scan_give_turn(scan) : scan_give_merged(scan);
}

bool scan_merge_find_row(struct scan *scan, uint32_t row_count, struct scan_cursor *cursor_out) {
    if (scan->merge == MERGE_NOT) return false;
    heap_build(scan);
    for (; row_count > 1 && scan->heap_count > 0; row_count--) (void)heap_advance(scan);
    const struct scan_part *last = scan->heap_count > 0 ? scan->parts[scan->heap[0]] : NULL;
    if (last != NULL)
        *cursor_out = last->has_keys ? (struct scan_cursor){last->head.ordinal, last->row_key}
                                     : (struct scan_cursor){last->head.ordinal + 1, SLICE_EMPTY};
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        struct scan_part *part = scan->parts[i];
        if (part->state != PART_FULL) continue;
        part->rows = reader_of(part->rpc.answer.rows.rows);
        part->has_head = false;
    }
    return last != NULL;
}

/* ---- one row for each unique key (SCAN-14) ---- */

/* Returns whether the scan could find two rows for one key of a unique index (SCAN-14). */
static bool scan_may_repeat_keys(const struct scan *scan) {
    const struct scan_spec *spec = &scan->spec;
    if (spec->position_kind != POSITION_POINTS || spec->index == 0) return false;
    if (spec->is_collected || spec->lock_mode != LOCK_NONE) return false;
    for (uint32_t i = 0; i < scan->txn->shard_count; i++)
        if ((scan->txn->shards[i].written_tables & txn_table_bit(spec->table)) != 0) return true;
    return false;
}

void scan_merge_watch_keys(struct scan *scan) {
    struct scan_spec *spec = &scan->spec;
    spec->gives_one_row_per_key = spec->gives_one_row_per_key && scan_may_repeat_keys(scan);
    if (spec->gives_one_row_per_key) {
        /* The rows of a key must be adjacent, and the shards must not count the dropped ones. */
        if (spec->order != SCAN_USUAL_ORDER) spec->order = SCAN_INDEX_ORDER;
        spec->row_limit = 0;
    }
    scan->ordinal_given = UINT32_MAX;
}

uint32_t scan_merge_drop_repeated(struct scan *scan, uint32_t count) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (scan->rows[i].ordinal == scan->ordinal_given) continue;
        scan->ordinal_given = scan->rows[i].ordinal;
        scan->rows[kept++] = scan->rows[i];
    }
    return kept;
}
