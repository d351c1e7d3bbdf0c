/* fragment_bulk.c: appends the rows of a bulk load to the LSM tree, and makes them readable. */
#include "storage/rows/fragment_bulk.h"

#include "base/hash.h"
#include "base/planted.h"
#include "row/format/stub.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_private.h"
#include "wire/pack.h"

bool fragment_bulk_is_loading(const struct fragment *fragment) {
    return fragment->residency == RESIDENCY_BULK;
}

bool fragment_bulk_is_possible(const struct fragment *fragment) {
    if (fragment_bulk_is_loading(fragment)) return true;
    return fragment->bulk_number == 0 && fragment->indexes[0].space == 0 &&
           fragment->hash.entry_count == 0;
}

uint64_t fragment_bulk_number(const struct fragment *fragment) { return fragment->bulk_number; }

bool fragment_bulk_expects(const struct fragment *fragment, uint64_t number) {
    return number == fragment->bulk_number + 1 && fragment_bulk_is_possible(fragment);
}

static void sketches_add(struct fragment *fragment, struct slice row) {
    struct buffer *parts = &fragment->owner->key;
    for (uint32_t i = 1; i < fragment->index_count; i++) {
        struct distinct *sketch =
            index_is_inverted(fragment, i) ? NULL : index_distinct(fragment, &fragment->indexes[i]);
        if (sketch == NULL) continue;
        parts->size = 0;
        key_of_row(fragment->schema->parts[i], row, parts);
        distinct_add(sketch, hash_bytes(buffer_slice(parts)));
    }
}

void fragment_bulk_append(struct fragment *fragment, struct slice ops, uint64_t position) {
    fragments_tell_watchers(fragment->owner, fragment->table_id);
    fragment->bulk_number++;
    fragment->residency = RESIDENCY_BULK;
    fragment->awaited_generation = lsm_generation(fragment->owner->tree);
    /* No snapshot may read the table before it is published (V3), so all of them see these rows. */
    struct committed_change change = {.timestamp = TIMESTAMP_LOWEST, .position = position};
    struct reader reader = reader_of(ops);
    for (struct pack_op op; unpack_op(&reader, &op);) {
        change.key = op.key;
        change.after = op.row;
        fragment_persist(fragment, &change);
        if (!row_is_part(op.row)) sketches_add(fragment, op.row);
    }
}

enum status fragment_bulk_await_flush(struct fragment *fragment) {
    struct lsm_tree *tree = fragment->owner->tree;
    if (lsm_flushed(tree).generation >= fragment->awaited_generation ||
        PLANTED(BULK_ENDS_UNFLUSHED))
        return STATUS_OK;
    if (lsm_generation(tree) == fragment->awaited_generation) (void)lsm_want_flush(tree);
    return fragments_await_tree(fragment->owner);
}

void fragment_bulk_end(struct fragment *fragment) {
    fragments_tell_watchers(fragment->owner, fragment->table_id);
    fragment->bulk_number++;
    if (!fragment_bulk_is_loading(fragment)) return;
    fragment->residency = RESIDENCY_PARTIAL;
    fragment->row_count = fragment->cold_count = fragment->stored_count;
    for (uint32_t i = 0; i < fragment->index_count; i++)
        ordered_index_open_gap(&fragment->indexes[i].tree);
}
