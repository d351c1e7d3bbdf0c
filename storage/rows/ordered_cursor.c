/* ordered_cursor.c: the cursors of the B+ tree in ordered_index.c, and the search for its gaps. */
#include "storage/rows/ordered_path.h"

/* ---- cursors ---- */

static const struct ordered_node *cursor_leaf(const struct ordered_cursor *cursor) {
    const struct ordered_node *leaf = node_at(cursor->index, cursor->leaf);
    CHECK(leaf->level == 0);
    return leaf;
}

static const struct ordered_slot *cursor_slot(const struct ordered_cursor *cursor) {
    const struct ordered_node *leaf = cursor_leaf(cursor);
    CHECK(cursor->at < leaf->slot_count);
    return &leaf->slots[cursor->at];
}

/* Moves a cursor that may be past the end of its leaf to the next entry, skipping empty leaves
 * (ORDERED-INDEX-3). Returns false at the end of the tree. */
static bool cursor_settle_right(struct ordered_cursor *cursor) {
    const struct ordered_node *leaf = cursor_leaf(cursor);
    while (cursor->at >= leaf->slot_count) {
        if (leaf->next == MEMORY_NONE) return false;
        cursor->leaf = leaf->next;
        cursor->at = 0;
        leaf = cursor_leaf(cursor);
    }
    __builtin_prefetch(memory_at(cursor->index->memory, leaf->next));
    return true;
}

/* Moves the cursor to the entry before its position, skipping empty leaves. Returns false at the
 * start of the tree. */
static bool cursor_settle_left(struct ordered_cursor *cursor) {
    while (cursor->at == 0) {
        uint32_t previous = cursor_leaf(cursor)->previous;
        if (previous == MEMORY_NONE) return false;
        cursor->leaf = previous;
        cursor->at = cursor_leaf(cursor)->slot_count;
    }
    cursor->at--;
    return true;
}

static bool cursor_place(const struct ordered_index *index, const struct ordered_point *point,
                         struct ordered_cursor *cursor) {
    *cursor = (struct ordered_cursor){.index = index};
    if (index->root == MEMORY_NONE) return false;
    struct path path;
    path_find(index, point, &path);
    cursor->leaf = path.leaf;
    cursor->at = ordered_node_search(index->memory, cursor_leaf(cursor), point);
    return true;
}

bool ordered_seek_right(const struct ordered_index *index, const struct ordered_point *point,
                        struct ordered_cursor *cursor_out) {
    return cursor_place(index, point, cursor_out) && cursor_settle_right(cursor_out);
}

bool ordered_seek_left(const struct ordered_index *index, const struct ordered_point *point,
                       struct ordered_cursor *cursor_out) {
    return cursor_place(index, point, cursor_out) && cursor_settle_left(cursor_out);
}

bool ordered_seek_first(const struct ordered_index *index, struct ordered_cursor *cursor_out) {
    struct ordered_point begin = ordered_point_of(SLICE_EMPTY, ORDERED_BEFORE);
    return ordered_seek_right(index, &begin, cursor_out);
}

bool ordered_seek_last(const struct ordered_index *index, struct ordered_cursor *cursor_out) {
    struct ordered_point end = ordered_point_of(SLICE_EMPTY, ORDERED_AFTER_PREFIX);
    return ordered_seek_left(index, &end, cursor_out);
}

bool ordered_seek_part(const struct ordered_index *index, uint32_t part, uint32_t parts,
                       struct ordered_cursor *cursor_out) {
    CHECK(part < parts);
    *cursor_out = (struct ordered_cursor){.index = index, .leaf = index->root};
    if (index->root == MEMORY_NONE) return false;
    double share = (double)part / parts;
    const struct ordered_node *node = node_at(index, cursor_out->leaf);
    for (; node->level > 0; node = node_at(index, cursor_out->leaf)) {
        double place = share * (node->slot_count + 1);
        uint32_t child = MIN((uint32_t)place, (uint32_t)node->slot_count);
        share = place - child;
        cursor_out->leaf = ordered_node_child(node, child);
    }
    cursor_out->at = (uint32_t)(share * node->slot_count);
    return cursor_settle_right(cursor_out);
}

bool ordered_next(struct ordered_cursor *cursor) {
    CHECK(cursor->at < cursor_leaf(cursor)->slot_count);
    cursor->at++;
    return cursor_settle_right(cursor);
}

bool ordered_previous(struct ordered_cursor *cursor) {
    CHECK(cursor->at < cursor_leaf(cursor)->slot_count);
    return cursor_settle_left(cursor);
}

uint32_t ordered_row(const struct ordered_cursor *cursor) { return cursor_slot(cursor)->child; }

bool ordered_is_left(const struct ordered_cursor *cursor, const struct ordered_point *point) {
    const struct ordered_point rest = ordered_node_point(cursor_leaf(cursor), point);
    return ordered_slot_is_left(cursor->index->memory, cursor_leaf(cursor), cursor_slot(cursor),
                                &rest);
}

void ordered_key(const struct ordered_cursor *cursor, struct buffer *out) {
    slot_append_key(cursor->index->memory, cursor_leaf(cursor), cursor_slot(cursor), out);
}

bool ordered_key_equals(const struct ordered_cursor *cursor, struct slice key) {
    const struct ordered_node *leaf = cursor_leaf(cursor);
    return slice_has_prefix(key, ordered_node_prefix(leaf)) &&
           ordered_slot_equals(cursor->index->memory, leaf, cursor_slot(cursor), key);
}

/* ---- gaps ---- */

void ordered_index_open_gap(struct ordered_index *index) {
    CHECK(index->entry_count == 0);
    index->may_have_gaps = index->ends_in_gap = true;
}

bool ordered_follows_gap(const struct ordered_cursor *cursor) {
    return cursor_slot(cursor)->follows_gap;
}

bool ordered_index_meets_gap(const struct ordered_index *index, const struct ordered_point *point,
                             int32_t step, uint32_t count) {
    if (count == 0 || !index->may_have_gaps) return false;
    struct ordered_cursor cursor;
    if (!cursor_place(index, point, &cursor)) return index->ends_in_gap;
    if (step < 0) {
        bool has_gap = gap_precedes(index, node_at(index, cursor.leaf), cursor.at);
        while (!has_gap && --count > 0 && cursor_settle_left(&cursor))
            has_gap = ordered_follows_gap(&cursor);
        return has_gap;
    }
    while (count > 0 && cursor_settle_right(&cursor)) {
        const struct ordered_node *leaf = cursor_leaf(&cursor);
        for (; count > 0 && cursor.at < leaf->slot_count; cursor.at++, count--)
            if (leaf->slots[cursor.at].follows_gap) return true;
    }
    return count > 0 && index->ends_in_gap;
}

void ordered_index_close_gaps(struct ordered_index *index, const struct ordered_point *lower,
                              const struct ordered_point *upper) {
    bool begins_inside = lower->key.size == 0 && lower->side == ORDERED_BEFORE;
    struct ordered_cursor cursor;
    for (bool more = ordered_seek_right(index, lower, &cursor); more;
         more = ordered_next(&cursor)) {
        if (!ordered_is_left(&cursor, upper)) return;
        if (begins_inside) node_at(index, cursor.leaf)->slots[cursor.at].follows_gap = false;
        begins_inside = true;
    }
    if (begins_inside && upper->key.size == 0 && upper->side == ORDERED_AFTER_PREFIX)
        index->ends_in_gap = false;
}

/* ---- batched reads with prefetching ---- */

enum { LINE_BYTES = 64, ROW_FETCHED_BYTES = 3 * LINE_BYTES };
static_assert(ORDERED_ROOM_BYTES / ORDERED_SLOT_BYTES <= ORDERED_RUN_MAX, "a run holds a leaf");

/* Prefetches the first `bytes` of an allocation. It must be inlined, because the compiler drops
 * calls to a function that only prefetches. */
__attribute__((always_inline)) static inline void
prefetch_allocation(const struct ordered_index *index, uint32_t allocation, size_t bytes) {
    const uint8_t *memory = memory_at(index->memory, allocation);
    for (size_t at = 0; at < bytes; at += LINE_BYTES) __builtin_prefetch(memory + at);
}

void ordered_run_read(const struct ordered_cursor *cursor, uint32_t count_max,
                      struct ordered_run *run) {
    const struct ordered_index *index = cursor->index;
    const struct ordered_node *leaf = cursor_leaf(cursor);
    const struct ordered_slot *first = cursor_slot(cursor);
    const bool is_rising = run->step > 0;
    const uint32_t in_leaf = is_rising ? leaf->slot_count - cursor->at : cursor->at + 1;
    const uint32_t wanted = MIN(count_max, in_leaf);
    const struct ordered_point *end = run->end;
    struct ordered_point rest;
    if (end != NULL && leaf->prefix_size > 0) {
        rest = ordered_node_point(leaf, end);
        end = &rest;
        /* This saves a tie with every slot. */
        if (is_rising && rest.key.size == 0 && rest.side == ORDERED_AFTER_PREFIX) end = NULL;
    }
    uint32_t count = 0;
    for (; count < wanted; count++) {
        const struct ordered_slot *slot = is_rising ? first + count : first - count;
        if (end != NULL && ordered_slot_is_left(index->memory, leaf, slot, end) != is_rising) break;
        run->rows[count] = slot->child;
        prefetch_allocation(index, slot->child, ROW_FETCHED_BYTES);
    }
    run->count = count;
    run->has_ended = count < wanted;
    uint32_t neighbour = is_rising ? leaf->next : leaf->previous;
    if (count == in_leaf && neighbour != MEMORY_NONE)
        prefetch_allocation(index, neighbour, ORDERED_NODE_BYTES);
}

void ordered_seek_many(const struct ordered_index *index, const struct ordered_point *points,
                       uint32_t count, struct ordered_cursor *cursors_out) {
    for (uint32_t i = 0; i < count; i++)
        cursors_out[i] = (struct ordered_cursor){.index = index, .leaf = index->root};
    /* All searches descend together, because the lowest two levels are seldom in the cache. */
    for (uint32_t level = index->level_count; level > 1; level--) {
        for (uint32_t i = 0, last = MEMORY_NONE; i < count; last = cursors_out[i++].leaf) {
            const struct ordered_node *node = node_at(index, cursors_out[i].leaf);
            cursors_out[i].leaf = ordered_node_child(
                node, ordered_node_search_child(index->memory, node, &points[i]));
            if (level <= 3 && cursors_out[i].leaf != last)
                prefetch_allocation(index, cursors_out[i].leaf, ORDERED_NODE_BYTES);
        }
    }
    for (uint32_t i = 0; i < count && index->root != MEMORY_NONE; i++) {
        struct ordered_cursor *cursor = &cursors_out[i];
        cursor->at = ordered_node_search(index->memory, cursor_leaf(cursor), &points[i]);
        if (!cursor_settle_right(cursor)) cursor->leaf = MEMORY_NONE;
    }
}

/* ---- verification ---- */

static bool slot_is_above(const struct ordered_index *index, const struct ordered_cursor *cursor,
                          struct slice last) {
    struct ordered_point point = ordered_point_of(last, ORDERED_AFTER);
    CHECK(cursor->index == index);
    return !ordered_is_left(cursor, &point);
}

void ordered_index_verify(const struct ordered_index *index) {
    uint8_t bytes[ORDERED_KEY_BYTES_MAX];
    struct ordered_cursor cursor;
    uint64_t count = 0, leaf_count = 0;
    struct slice last = SLICE_EMPTY;
    uint32_t leaf = MEMORY_NONE;
    for (bool more = ordered_seek_first(index, &cursor); more; more = ordered_next(&cursor)) {
        /* keys ascend strictly (ORDERED-INDEX-1) */
        if (count > 0) CHECK(slot_is_above(index, &cursor, last));
        if (cursor.leaf != leaf) leaf_count++;
        leaf = cursor.leaf;
        last =
            ordered_slot_copy_key(index->memory, cursor_leaf(&cursor), cursor_slot(&cursor), bytes);
        CHECK(ordered_index_find(index, last) == ordered_row(&cursor));
        count++;
    }
    CHECK(count == index->entry_count);
    CHECK(leaf_count <= index->node_count);
    for (bool more = ordered_seek_last(index, &cursor); more; more = ordered_previous(&cursor))
        count--;
    CHECK(count == 0);
}
