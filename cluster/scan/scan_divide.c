/* scan_divide.c: continues a scan whose buckets have moved to other shards (E3a).
 *
 * The parts of a scan are at different cursors, so the rows of a moved bucket cannot simply join
 * the part that reads its new shard. The refused part is divided instead:
 *
 *     shard 1, buckets {a b c}, at key 10  -->  shard 1, {a b}, at key 10
 *                                               shard 2, {c},   at key 10
 *     shard 2, buckets {d e},   at key 50  -->  shard 2, {d e}, at key 50
 *
 *   (DIVIDE-1) The pieces share the buckets of the part that can have its rows, and all continue at
 *       its cursor. So the scan sees each row of each bucket once.
 *   (DIVIDE-2) A part is divided only after all rows of its last reply have been returned. A scan
 *       that had a single part can therefore begin to merge, and to lock in rounds, at that cursor.
 *   (DIVIDE-3) The pieces take the part's place in scan->parts, which keeps the parts of a
 *       partition together. The part itself becomes the piece in its own shard if there is one. Its
 *       locked rows are there, because a bucket with a locked row does not move (E5).
 *   (DIVIDE-4) Each piece passes over all rows of its shard, so the parts in one shard are united
 *       again. Only the part with the earliest cursor sends requests, and the others are deferred.
 *       It reads up to the next cursor, and goes on from there with the buckets of both parts. A
 *       merge need not wait for a deferred part, because the rows of the earliest one come first.
 */
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/scan/scan.h"

struct scan_part *scan_part_of_row(const struct scan *scan, const struct scan_row *row) {
    CHECK(row->part < scan->part_count);
    uint32_t at = row->part;
    while (scan->parts[at]->number != row->part) at = (at + 1) % scan->part_count;
    return scan->parts[at];
}

static const struct bucket_set *part_buckets(const struct scan_part *part) {
    return part->buckets != NULL ? part->buckets : route_map_buckets(part->scan->map, part->shard);
}

/* ---- uniting (DIVIDE-4) ---- */

/* A locking scan keeps its buckets from moving, and a lookup of keys passes over no other rows. A
 * request with a row limit or for an inverted index cannot end at a cursor. */
static bool scan_may_unite(const struct scan *scan) {
    const struct scan_spec *spec = &scan->spec;
    return spec->lock_mode == LOCK_NONE && spec->position_kind == POSITION_RANGES &&
           spec->row_limit == 0 && scan->request_rows == 0 &&
           !index_has_key_list(&spec->table->definition->indexes[spec->index]);
}

static bool part_has_all_ranges(const struct scan_part *part) {
    return part->ordinals == NULL && part->position_count == part->scan->spec.position_count;
}

/* Returns whether `other` is another part that has yet to read the same ranges in that shard. */
static bool part_is_sibling(const struct scan_part *part, const struct scan_part *other) {
    const bool goes_on = other->state == PART_FULL ? other->has_more : other->state != PART_DONE;
    return goes_on && other != part && other->shard == part->shard &&
           other->partition == part->partition && part_has_all_ranges(other) &&
           part_has_all_ranges(part);
}

static int part_compare(const struct scan_part *a, const struct scan_part *b) {
    const struct scan_split first = scan_split_of_part(a), second = scan_split_of_part(b);
    return scan_cursor_compare(a->scan, scan_split_cursor(&first, a->resume),
                               scan_split_cursor(&second, b->resume));
}

bool scan_part_must_defer(const struct scan_part *part) {
    const struct scan *scan = part->scan;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        const struct scan_part *other = scan->parts[i];
        if (!part_is_sibling(part, other)) continue;
        /* A request in flight may run to the end. The pieces that arise meanwhile then share the
         * next pass. */
        if (other->state == PART_REQUESTED) return true;
        const int order = part_compare(other, part);
        if (order < 0 || (order == 0 && other->is_prefetching)) return true;
    }
    return false;
}

static void part_take_over(struct scan_part *part, struct scan_part *other) {
    struct bucket_set *both = arena_new(&part->scan->scan_arena, struct bucket_set);
    *both = *part_buckets(part);
    bucket_set_unite(both, part_buckets(other));
    part->buckets = both;
    other->has_more = false;
    if (other->state != PART_FULL) other->state = PART_DONE;
}

struct slice scan_unite_parts(struct scan_part *part) {
    const struct scan *scan = part->scan;
    const struct scan_part *nearest = NULL;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        struct scan_part *other = scan->parts[i];
        if (!part_is_sibling(part, other)) continue;
        if (part_compare(other, part) == 0 || (PLANTED(UNITE_EARLY) && !other->is_prefetching))
            part_take_over(part, other);
        else if (nearest == NULL || part_compare(other, nearest) < 0)
            nearest = other;
    }
    return nearest != NULL ? nearest->resume : SLICE_EMPTY;
}

/* ---- dividing ---- */

/* Inserts `piece` into the scan's parts, after `part` of the current group (DIVIDE-3). */
static void scan_insert_part(struct scan *scan, const struct scan_part *part,
                             struct scan_part *piece) {
    if (scan->part_count == scan->part_capacity) {
        scan->part_capacity *= 2;
        struct scan_part **parts =
            arena_array(&scan->scan_arena, struct scan_part *, scan->part_capacity);
        memcpy(parts, scan->parts, scan->part_count * sizeof *parts);
        scan->parts = parts;
    }
    uint32_t at = scan->part_count;
    for (; scan->parts[at - 1] != part; at--) scan->parts[at] = scan->parts[at - 1];
    CHECK(at > scan->part_first && at <= scan->part_end);
    scan->parts[at] = piece;
    piece->number = scan->part_count++;
    scan->part_end++;
    if (scan->turn >= at) scan->turn++;
    scan->heap = NULL; /* It is too small now. */
}

/* Makes `part` the piece `split`, whose next request continues at the cursor. */
static void part_become(struct scan_part *part, const struct scan_split *split,
                        struct scan_cursor cursor) {
    struct scan *scan = part->scan;
    part->shard = split->shard;
    part->positions = split->positions;
    part->position_count = split->position_count;
    part->ordinals = split->ordinals;
    part->buckets = split->buckets;
    if (PLANTED(FORGET_BUCKETS)) {
        struct bucket_set *all = arena_new(&scan->scan_arena, struct bucket_set);
        *all = *route_map_buckets(route_map_of(&scan->txn->cluster->route, scan->spec.table),
                                  split->shard);
        part->buckets = all;
    }
    part->resume = scan_split_resume(split, cursor, &part->part_arena);
    /* In a round of locking, the piece reads the round's interval. If the round waits for one row,
     * all pieces look for that row. */
    bool is_due = scan->locking.round == ROUND_NONE || lock_scan_covers(part);
    /* A scan for one unique key may wait in only one shard, so it searches again (SCAN-12). */
    if (scan->locks_unique_key && scan->spec.wait_policy == WAIT_TIMEOUT) is_due = false;
    part->state = is_due ? PART_IDLE : PART_DONE;
}

void scan_divide_part(struct scan_part *part) {
    struct scan *scan = part->scan;
    const struct split_spec spec = scan_split_spec(&scan->spec);
    struct scan_split refused = scan_split_of_part(part);
    const struct scan_cursor cursor = scan_split_cursor(&refused, part->resume);
    refused.buckets = part_buckets(part);
    scan_unlock_rejected(scan);
    uint32_t count, own = 0;
    const struct scan_split *pieces =
        scan_split_again(scan->txn->cluster, &spec, &refused, &scan->scan_arena, &count);
    const bool was_single = scan->part_count == 1;
    for (uint32_t i = 0; i < count; i++)
        if (pieces[i].shard == refused.shard) own = i;
    part_become(part, &pieces[own], cursor);
    for (uint32_t i = 0; i < count; i++) {
        if (i == own) continue;
        struct scan_part *piece = scan_take_part(scan, &pieces[i]);
        piece->reroute = part->reroute;
        part_become(piece, &pieces[i], cursor);
        scan_insert_part(scan, part, piece);
    }
    /* All siblings must be in the group of parts that the scan is reading (SCAN-8). */
    scan->unites_parts =
        scan_may_unite(scan) && (scan->merge != MERGE_NOT || scan->part_end == scan->part_count);
    if (!was_single || count == 1) return;
    scan->merge = scan_merge_of(scan); /* DIVIDE-2 */
    if (scan->orders_locks && scan->locking.round == ROUND_NONE) lock_scan_open_at(scan, cursor);
}
