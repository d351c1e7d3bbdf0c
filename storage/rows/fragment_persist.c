/* fragment_persist.c: turns committed row versions into entries of the shard's LSM tree (L3).
 *
 *     UPDATE t SET k = 8 WHERE id = 1, at timestamp 5
 *
 *     primary key:  (1)    @5 the new row
 *     index on k:   (7, 1) @5 tombstone
 *                   (8, 1) @5
 *
 *   (FRAGMENT-PERSIST-1) The predecessor of a change is the version that was last appended for its
 *       key. Index entries and stored_count thus follow the rows, even while a replay takes a row
 *       through older versions again.
 *   (FRAGMENT-PERSIST-2) A backfill repeats the history of a row from its oldest kept version,
 *       which shadows whatever commits have appended to the new index so far (LSM-ENTRY-2).
 *   (FRAGMENT-PERSIST-3) An entry's key omits the primary key columns that the index has already,
 *       and sorts the others ascending. If the bytes after the index's own columns therefore differ
 *       from the primary key, the entry has the primary key as its value.
 *   (FRAGMENT-PERSIST-4) The stored_bytes of an index follow its entries in the same way as
 *       stored_count. During a backfill, a commit counts only if the cursor has passed its row.
 *       Dropped columns leave their rows without a change, so their bytes stay in the count.
 *   - An index gets its key space with its first entry, so empty tables cost the tree nothing.
 */
#include "storage/rows/fragment_persist.h"

#include "base/planted.h"
#include "row/format/stub.h"
#include "storage/lsm/estimate.h"
#include "storage/lsm/manifest.h"
#include "storage/rows/fragment_private.h"
#include "storage/rows/fragment_tally.h"
#include "storage/rows/memory_compact.h"

/* ---- key spaces ---- */

uint64_t fragment_space(const struct fragment *fragment, uint32_t index) {
    return fragment->indexes[index].space;
}

static void declare_table(struct fragment *fragment) {
    if (fragment->tree_needs_definition && fragment->indexes[0].space != 0)
        lsm_space_set_table(fragment->owner->tree, fragment->indexes[0].space, fragment->table_id);
}

void fragment_persist_schema(struct fragment *fragment) {
    const struct table_definition *definition = fragment->schema->definition;
    fragment->has_dropped_columns = table_row_version(definition) > 0;
    fragment->tree_needs_definition =
        fragment->has_dropped_columns || (definition->options & TABLE_EXPIRES) != 0;
    declare_table(fragment);
}

static uint64_t index_take_space(struct fragment *fragment, struct fragment_index *at) {
    if (at->space != 0) return at->space;
    at->space = lsm_space_create(fragment->owner->tree);
    if (at == &fragment->indexes[0]) declare_table(fragment);
    return at->space;
}

void index_drop_space(struct fragment *fragment, struct fragment_index *index) {
    if (index->space != 0) lsm_space_drop(fragment->owner->tree, index->space);
    index->space = 0;
}

void fragment_want_compaction(struct fragment *fragment) {
    const uint64_t space = fragment_space(fragment, 0);
    if (space != 0) lsm_space_want_compaction(fragment->owner->tree, space);
}

/* ---- appending ---- */

/* A part of a long value has no index entries, and does not count as a row. */
static bool is_table_row(struct slice row) { return row.size > 0 && !row_is_part(row); }

/* Returns how many bytes of an entry hold the index's own columns. */
static size_t entry_prefix_size(const struct fragment_entries *entries, struct slice entry) {
    const struct key_layout *parts = entries->fragment->schema->parts[entries->index];
    if (parts == NULL) return entry.size - entries->key.size;
    if (parts->fixed_bytes != 0) return parts->fixed_bytes;
    struct buffer *prefix = &entries->fragment->owner->prefix;
    prefix->size = 0;
    key_of_row(parts, entries->row, prefix);
    return prefix->size;
}

static size_t entry_append(struct fragment *fragment, struct fragment_index *target,
                           const struct fragment_entries *entries, struct slice key,
                           struct lsm_version version) {
    if (key.size > ORDERED_KEY_BYTES_MAX) { /* FRAGMENT-INDEX-4 */
        target->has_omitted_key |= !version.is_tombstone;
        return 0;
    }
    const uint16_t prefix_size = (uint16_t)entry_prefix_size(entries, key);
    if (!version.is_tombstone && !slice_equal(slice_part(key, prefix_size, key.size), entries->key))
        version.value = entries->key; /* FRAGMENT-PERSIST-3 */
    const struct lsm_entry entry = {{index_take_space(fragment, target), key, prefix_size},
                                    version};
    lsm_append(fragment->owner->tree, &entry);
    fragment->owner->appended_entry_count++;
    return key.size;
}

struct entry_bytes {
    size_t added, removed;
};

static void index_count(struct fragment_index *index, struct entry_bytes bytes) {
    index->stored_bytes += bytes.added;
    index->stored_bytes -= MIN(index->stored_bytes, (uint64_t)bytes.removed);
}

/* FRAGMENT-PERSIST-4 */
static bool index_counts_row(const struct fragment *fragment, uint32_t index, struct slice key) {
    return !fragment->indexes[index].is_backfilling || fragment->backfill == NULL ||
           slice_compare(key, buffer_slice(&fragment->backfill->resume)) <= 0;
}

/* Merges the sorted entries of both versions, and appends those that only one of them has. Returns
 * the bytes of their keys. */
static struct entry_bytes index_append(struct fragment *fragment, uint32_t index,
                                       struct fragment_index *target,
                                       const struct committed_change *change) {
    struct fragment_entries old = {.fragment = fragment, .index = index, .key = change->key};
    struct fragment_entries new = old;
    old.row = change->before;
    new.row = change->after;
    struct buffer *old_key = &fragment->owner->other_key, *new_key = &fragment->owner->key;
    const struct lsm_version present = {.timestamp = change->timestamp};
    const struct lsm_version absent = {.timestamp = change->timestamp, .is_tombstone = true};
    const bool takes_entries =
        fragment->schema->definition->indexes[index].state != INDEX_DELETE_ONLY;
    bool has_old = is_table_row(old.row) && fragment_entries_next(&old, old_key);
    bool has_new = is_table_row(new.row) && fragment_entries_next(&new, new_key);
    if (has_new && PLANTED(KEEP_OLD_ENTRY)) has_old = false;
    struct entry_bytes bytes = {0};
    while (has_old || has_new) {
        int order = has_old ? -1 : 1;
        if (has_old && has_new) order = slice_compare(buffer_slice(old_key), buffer_slice(new_key));
        if (order < 0)
            bytes.removed += entry_append(fragment, target, &old, buffer_slice(old_key), absent);
        if (order > 0 && takes_entries)
            bytes.added += entry_append(fragment, target, &new, buffer_slice(new_key), present);
        if (order <= 0) has_old = fragment_entries_next(&old, old_key);
        if (order >= 0) has_new = fragment_entries_next(&new, new_key);
    }
    return bytes;
}

static inline void row_count_change(const struct committed_change *change,
                                    struct fragment_index *primary, uint64_t *count_io) {
    *count_io += is_table_row(change->after);
    *count_io -= is_table_row(change->before);
    index_count(primary,
                (struct entry_bytes){
                    change->after.size == 0 ? 0 : change->key.size + change->after.size,
                    change->before.size == 0 ? 0 : change->key.size + change->before.size});
}

/* FRAGMENT-REINDEX-2 */
static inline bool reindex_has_passed(const struct fragment *fragment, struct slice key) {
    const struct fragment_reindex *reindex = fragment->owner->reindex;
    return reindex != NULL && reindex->table_id == fragment->table_id &&
           reindex->work != RECOUNT_CHECKS && reindex->index_count == fragment->index_count &&
           (reindex->generation != 0 || slice_compare(key, buffer_slice(&reindex->resume)) <= 0);
}

void fragment_persist_anew(struct fragment *fragment, const struct committed_change *change) {
    struct fragment_reindex *reindex = fragment->owner->reindex;
    row_count_change(change, &reindex->indexes[0], &reindex->row_count);
    if (reindex->work != REINDEX_BUILDS) return;
    for (uint32_t i = 1; i < fragment->index_count; i++)
        index_count(&reindex->indexes[i], index_append(fragment, i, &reindex->indexes[i], change));
}

void fragment_persist(struct fragment *fragment, const struct committed_change *change) {
    fragments_tell_watchers(fragment->owner, fragment->table_id);
    const struct lsm_entry entry = {
        {index_take_space(fragment, &fragment->indexes[0]), change->key,
         (uint16_t)change->key.size},
        {change->timestamp, change->position, change->after, change->after.size == 0}};
    lsm_append(fragment->owner->tree, &entry);
    row_count_change(change, &fragment->indexes[0], &fragment->stored_count);
    if (fragment->tally != NULL) fragment_tally_note(fragment, change);
    if (reindex_has_passed(fragment, change->key)) fragment_persist_anew(fragment, change);
    if (change->has_same_keys) return;
    if (PLANTED(SPLIT_CHANGE)) lsm_manifest_release(lsm_manifest_capture(fragment->owner->tree));
    for (uint32_t i = 1; i < fragment->index_count; i++) {
        const struct entry_bytes bytes = index_append(fragment, i, &fragment->indexes[i], change);
        /* The step must end after a heavy row, so that the next one waits for a flush (M4). */
        fragment->owner->copy_work += (bytes.added + bytes.removed) / KIB;
        if (index_counts_row(fragment, i, change->key)) index_count(&fragment->indexes[i], bytes);
    }
}

static struct entry_bytes index_append_unlogged(struct fragment *fragment, uint32_t index,
                                                const struct committed_change *change) {
    fragments_tell_watchers(fragment->owner, fragment->table_id);
    const struct entry_bytes bytes =
        index_append(fragment, index, &fragment->indexes[index], change);
    fragment->owner->unlogged_bytes += bytes.added + bytes.removed;
    return bytes;
}

void fragment_persist_index(struct fragment *fragment, uint32_t index,
                            const struct committed_change *change) {
    index_append_unlogged(fragment, index, change);
    if (reindex_has_passed(fragment, change->key) &&
        fragment->owner->reindex->work == REINDEX_BUILDS)
        index_append(fragment, index, &fragment->owner->reindex->indexes[index], change);
}

void fragment_persist_backfill(struct fragment *fragment, uint32_t index,
                               const struct committed_change *change) {
    const struct entry_bytes bytes = index_append_unlogged(fragment, index, change);
    if (fragment->indexes[index].is_backfilling) index_count(&fragment->indexes[index], bytes);
}

void fragment_follow_backfill(struct fragment *fragment, const struct fragment_backfill *backfill) {
    fragment->backfill = backfill;
}

void fragment_begin_backfill(struct fragment *fragment, uint32_t index) {
    fragments_tell_watchers(fragment->owner, fragment->table_id);
    fragment->indexes[index].stored_bytes = 0;
    fragment->indexes[index].is_backfilling = true;
}

uint64_t fragment_row_stored_bytes(struct fragment *fragment, struct slice key, struct slice row) {
    uint64_t bytes = key.size + row.size;
    for (uint32_t i = 1; i < fragment->index_count && is_table_row(row); i++) {
        struct fragment_entries entries = {
            .fragment = fragment, .index = i, .key = key, .row = row};
        while (fragment_entries_next(&entries, &fragment->owner->key))
            bytes += fragment->owner->key.size;
    }
    return bytes;
}

uint64_t fragment_stored_bytes(const struct fragment *fragment) {
    if (fragment->stored_count == 0) return 0;
    uint64_t bytes = fragment->indexes[0].stored_bytes;
    /* The count may include dropped columns, which the files lose when they are compacted. */
    if (fragment->has_dropped_columns) {
        const struct lsm_tree *tree = fragment->owner->tree;
        const uint64_t tree_bytes = lsm_space_size(tree, fragment->indexes[0].space).plain_bytes +
                                    lsm_disk_usage(lsm_of_tree(tree)).buffered_bytes;
        bytes = MIN(bytes, tree_bytes);
    }
    for (uint32_t i = 1; i < fragment->index_count; i++) bytes += fragment->indexes[i].stored_bytes;
    return bytes;
}

bool fragment_has_omitted_key(const struct fragment *fragment, uint32_t index_id) {
    for (uint32_t i = 1; i < fragment->index_count; i++)
        if (fragment->indexes[i].id == index_id) return fragment->indexes[i].has_omitted_key;
    return false;
}

uint64_t fragments_take_unlogged_bytes(struct fragments *fragments) {
    const uint64_t bytes = fragments->unlogged_bytes;
    fragments->unlogged_bytes = 0;
    return bytes;
}

/* ---- rows in memory ---- */

static struct committed_change change_of(const struct memory *memory, uint32_t row,
                                         const struct version *version) {
    const uint32_t older = version_older(version);
    return (struct committed_change){
        .key = row_key(row_at(memory, row)),
        .before = older == MEMORY_NONE ? SLICE_EMPTY : version_row(version_at(memory, older)),
        .after = version_row(version),
        .timestamp = version_timestamp(version),
        .has_same_keys = (version_flags_of(version) & VERSION_SAME_KEYS) != 0};
}

void row_persist_version(struct fragment *fragment, uint32_t row, const struct version *version,
                         uint64_t position) {
    struct committed_change change = change_of(fragment_memory(fragment), row, version);
    change.position = position;
    row_note_appended(fragment, row);
    fragment_persist(fragment, &change);
}

void row_persist_backfill(struct fragment *fragment, uint32_t index, uint32_t row) {
    const struct memory *memory = fragment_memory(fragment);
    struct buffer *chain = &fragment->owner->chain;
    for (uint32_t at = row_at(memory, row)->newest; at != MEMORY_NONE;
         at = version_older(version_at(memory, at)))
        if (!version_is_pending(version_at(memory, at))) buffer_append_le32(chain, at);
    while (chain->size > 0) { /* The oldest version comes first (FRAGMENT-PERSIST-2). */
        chain->size -= sizeof(uint32_t);
        const struct version *version = version_at(memory, load_le32(chain->data + chain->size));
        const struct committed_change change = change_of(memory, row, version);
        fragment_persist_backfill(fragment, index, &change);
    }
}

void row_erase_history(struct fragment *fragment, uint32_t row) {
    const struct memory *memory = fragment_memory(fragment);
    const struct version *version = version_at(memory, row_at(memory, row)->newest);
    struct committed_change change = {.key = row_key(row_at(memory, row)),
                                      .timestamp = TIMESTAMP_LOWEST};
    for (uint32_t n = 0; n < STEP_ROWS_MAX && version_older(version) != MEMORY_NONE; n++) {
        row_note_appended(fragment, row);
        version = version_at(memory, version_older(version));
        change.before = version_row(version);
        for (uint32_t i = 1; i < fragment->index_count; i++)
            fragment_persist_index(fragment, i, &change);
    }
}

void row_erase(struct fragment *fragment, uint32_t row, struct slice newest, uint64_t position) {
    const struct row_anchor *anchor = row_at(fragment_memory(fragment), row);
    const struct committed_change change = {.key = row_key(anchor),
                                            .before = newest,
                                            .timestamp = TIMESTAMP_LOWEST,
                                            .position = position};
    fragment->owner->unlogged_bytes += change.key.size * fragment->index_count;
    row_note_appended(fragment, row);
    if (!PLANTED(PURGE_ONLY_MEMORY)) fragment_persist(fragment, &change);
}

/* ---- waiting for the tree ---- */

enum status fragments_await_tree(struct fragments *fragments) {
    fragments->awaits_tree = true;
    return STATUS_NOT_CACHED;
}

bool fragments_take_waiting(struct fragments *fragments) {
    const bool awaits_tree = fragments->awaits_tree;
    fragments->awaits_tree = false;
    return awaits_tree;
}

enum status fragments_await_room(struct fragments *fragments, enum lsm_pressure limit) {
    if (lsm_pressure(lsm_of_tree(fragments->tree)) < limit) return STATUS_OK;
    return fragments_await_tree(fragments);
}

enum status fragments_await_flush(struct fragments *fragments, uint64_t *generation_io) {
    if (*generation_io == 0) *generation_io = lsm_want_flush(fragments->tree);
    if (lsm_flushed(fragments->tree).generation >= *generation_io) return STATUS_OK;
    return fragments_await_tree(fragments);
}

enum status fragments_await_eviction(struct fragments *fragments) {
    const struct memory *memory = fragments->writers.memory;
    if (fragments->forced_bytes <= 2 * memory_margin_bytes(memory) || PLANTED(OUTRUN_EVICTION))
        return STATUS_OK;
    const bool is_overdrawn = memory_attainable_pages(memory) <
                              memory->kept_page_count[MEMORY_SHRINK] + memory->lent_page_count;
    if (is_overdrawn && !lsm_disk_usage(lsm_of_tree(fragments->tree)).is_flush_failing &&
        fragments_await_flush(fragments, &fragments->forced_generation) != STATUS_OK)
        return STATUS_NOT_CACHED;
    fragments->forced_bytes = fragments->forced_generation = 0;
    return STATUS_OK;
}

/* ---- checkpoints ---- */

void fragment_save(const struct fragment *fragment, struct buffer *out) {
    static const struct distinct none;
    buffer_append_varint(out, fragment->stored_count);
    buffer_append_varint(out, fragment->bulk_number * 2 + (fragment->residency == RESIDENCY_BULK));
    for (uint32_t i = 0; i < fragment->index_count; i++) {
        const struct fragment_index *index = &fragment->indexes[i];
        const struct distinct *sketch = &none;
        if (index->distinct != MEMORY_NONE)
            sketch = memory_at(fragment_memory(fragment), index->distinct);
        buffer_append_varint(out, index->space);
        buffer_append_byte(out, index->has_omitted_key);
        buffer_append_varint(out, index->stored_bytes * 2 + index->is_backfilling);
        buffer_append_byte(out, (uint8_t)sketch->count);
        for (uint32_t k = 0; k < sketch->count; k++) buffer_append_le64(out, sketch->smallest[k]);
    }
    if (fragment->index_health != INDEXES_SOUND) buffer_append_byte(out, fragment->index_health);
}

enum status fragment_restore(struct fragment *fragment, struct slice saved) {
    struct reader reader = reader_of(saved);
    fragment->stored_count = reader_varint(&reader);
    const uint64_t bulk = reader_varint(&reader);
    const bool is_loading = bulk % 2 == 1; /* FRAGMENT-BULK-1 */
    fragment->bulk_number = bulk / 2;
    if (is_loading) fragment->residency = RESIDENCY_BULK;
    fragment->row_count = fragment->cold_count = is_loading ? 0 : fragment->stored_count;
    for (uint32_t i = 0; i < fragment->index_count; i++) {
        struct fragment_index *index = &fragment->indexes[i];
        index->space = reader_varint(&reader);
        index->has_omitted_key = reader_u8(&reader) != 0;
        const uint64_t counted = reader_varint(&reader);
        index->stored_bytes = counted / 2;
        index->is_backfilling = counted % 2 == 1;
        if (index->space != 0) lsm_space_restore(fragment->owner->tree, index->space);
        if (fragment->indexes[0].space != 0 && !is_loading) {
            fragment->residency = RESIDENCY_PARTIAL;
            ordered_index_open_gap(&index->tree);
        }
        for (uint32_t left = reader_u8(&reader); left > 0; left--) {
            const uint64_t hash = reader_u64(&reader);
            struct distinct *sketch = index_distinct(fragment, index);
            if (sketch != NULL) distinct_add(sketch, hash);
        }
    }
    declare_table(fragment);
    if (reader_left(&reader) > 0) {
        const uint8_t health = reader_u8(&reader);
        if (health == INDEXES_SOUND || health > INDEXES_INCOMPLETE) return STATUS_CORRUPT;
        fragment_want_reindex(fragment, health);
    }
    return reader.failed || reader_left(&reader) > 0 ? STATUS_CORRUPT : STATUS_OK;
}

void fragments_watch(struct fragments *fragments, struct fragment_watcher *watcher) {
    list_push_last(&fragments->watchers, &watcher->link);
}

void fragments_tell_watchers(struct fragments *fragments, uint32_t table_id) {
    LIST_EACH(link, &fragments->watchers) {
        struct fragment_watcher *watcher = CONTAINER_OF(link, struct fragment_watcher, link);
        watcher->before_change(watcher, table_id);
    }
}
