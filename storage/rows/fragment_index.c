/* fragment_index.c: maintenance of secondary index entries as row versions come and go.
 *
 * An entry (key, row) exists if and only if some version of the row has that key (FRAGMENT-1). A
 * new version therefore adds an entry to each index in which its key differs from the previous
 * version's. A version that leaves the chain removes its entries, unless another version has the
 * same key.
 *
 * Most updates change no indexed column. VERSION_SAME_KEYS marks a version whose secondary keys all
 * equal those of the next older version. Such a version is added and removed without touching any
 * index.
 *
 *   (FRAGMENT-INDEX-1) VERSION_SAME_KEYS may be missing where it would be true, but it is never set
 *       wrongly. It covers the indexes that existed when the version was linked and those that were
 *       backfilled since. A backfill clears the flag where the new index's keys differ.
 *   (FRAGMENT-INDEX-2) An index in state DELETE_ONLY gets no new entries, so a removal from it may
 *       find nothing.
 *   (FRAGMENT-INDEX-3) A pending version has a mark for each index to which it added a new entry,
 *       which proves that no older version has that key. Without the marks, removing a version
 *       would search the whole chain, and a transaction that changed one row n times would need n^2
 *       comparisons to end. A mark may be missing, but is never wrong. If several indexes share a
 *       mark's bit, it is set only if all of them got an entry.
 *   (FRAGMENT-INDEX-4) A collation can expand a key beyond the size of an entry. A write is then
 *       refused, but a row that is older than the index must still be loaded and applied. It gets
 *       no entry, and the primary reports that the backfill has failed.
 *   - A row's primary key never changes, so indexes[0] has one entry per row, which fragment_row.c
 *     maintains.
 */
#include "base/hash.h"
#include "row/format/dropped.h"
#include "row/format/shard_key.h"
#include "row/format/stub.h"
#include "row/table/dictionary_table.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_private.h"
#include "storage/rows/merge_cursor.h"

/* The most versions whose VERSION_SAME_KEYS flags row_keys_are_same examines. For a row with more
 * versions, comparing the index key is cheaper. */
#define SAME_VERSIONS_MAX 16

bool fragment_is_index_table(uint32_t options, struct slice name) {
    const struct slice unique = SLICE_LITERAL("$unique_"), global = SLICE_LITERAL("$global_");
    if ((options & TABLE_HIDDEN) == 0) return false;
    return slice_has_prefix(name, unique) || slice_has_prefix(name, global);
}

struct fragment_schema *fragment_schema_make(const struct table_definition *definition,
                                             struct arena *arena) {
    CHECK(definition->index_count > 0 && definition->index_count <= TABLE_INDEX_COUNT_MAX);
    struct fragment_schema *schema = arena_new(arena, struct fragment_schema);
    uint32_t count = definition->index_count;
    const struct key_layout **entries = arena_array(arena, const struct key_layout *, count);
    const struct key_layout **parts = arena_array(arena, const struct key_layout *, count);
    schema->definition = definition;
    schema->row = row_layout_of_table(definition, arena);
    for (uint32_t i = 0; i < count; i++) {
        if (index_has_key_list(&definition->indexes[i])) continue;
        parts[i] = key_layout_of_index(definition, i, schema->row, KEY_INDEX_PARTS, arena);
        entries[i] = parts[i];
        if (i > 0)
            entries[i] = key_layout_of_index(definition, i, schema->row, KEY_WITH_PRIMARY, arena);
    }
    schema->primary = parts[0];
    schema->parts = parts;
    schema->entries = entries;
    schema->may_reclaim = dropped_may_be_removed(definition);
    schema->is_movable = !table_is_in_system_shard(definition);
    schema->is_index_table = fragment_is_index_table(definition->options, definition->name);
    schema->shard_key = key_layout_of_partition(definition, schema->row, arena);
    CHECK(schema->primary != NULL);
    return schema;
}

uint32_t fragment_bucket_of(const struct fragment_schema *schema, struct slice key) {
    return shard_key_bucket_of_primary(schema->shard_key, key);
}

/* Stores the version's entry key for an index in `key`. Returns false for a tombstone, which has no
 * key. */
static bool version_key(const struct fragment *fragment, uint32_t index,
                        const struct version *version, struct buffer *key) {
    CHECK(index > 0 && index < fragment->index_count);
    key->size = 0;
    if (version_is_tombstone(version)) return false;
    key_of_row(fragment->schema->entries[index], version_row(version), key);
    return true;
}

void fragment_entry_key(const struct fragment *fragment, uint32_t index, struct slice row,
                        struct buffer *out) {
    CHECK(index < fragment->index_count);
    CHECK(row.size >= ROW_HEADER_BYTES);
    key_of_row(fragment->schema->entries[index], row, out);
}

bool fragment_entry_matches(const struct fragment *fragment, uint32_t index, struct slice row,
                            struct slice entry, struct arena *scratch) {
    if (index_is_inverted(fragment, index)) return inverted_has_entry(fragment, index, row, entry);
    struct buffer key = buffer_of(scratch);
    CHECK(entry.size > 0);
    fragment_entry_key(fragment, index, row, &key);
    return slice_equal(buffer_slice(&key), entry);
}

bool row_keys_are_same(const struct fragment *fragment, uint32_t row) {
    const struct memory *memory = fragment_memory(fragment);
    uint32_t at = row_at(memory, row)->newest;
    CHECK(at != MEMORY_NONE);
    for (uint32_t count = 0; count < SAME_VERSIONS_MAX; count++) {
        const struct version *version = version_at(memory, at);
        at = version_older(version);
        if (at == MEMORY_NONE) return true;
        if ((version_flags_of(version) & VERSION_SAME_KEYS) == 0) return false;
    }
    return false;
}

/* Returns the bit that marks a version as having added an entry to this index (FRAGMENT-INDEX-3).
 * It derives from the index id, because an index's position changes when another index is dropped.
 */
static uint32_t index_mark(const struct fragment *fragment, uint32_t index) {
    return 1u << fragment->indexes[index].id % VERSION_ADDED_BITS;
}

/* ---- adding entries ---- */

static bool index_takes_entries(const struct fragment *fragment, uint32_t index) {
    CHECK(index < fragment->index_count);
    /* An index in state DELETE_ONLY, the first stage of its creation and the last of its removal,
     * gets no new entries (FRAGMENT-INDEX-2). */
    return fragment->schema->definition->indexes[index].state != INDEX_DELETE_ONLY;
}

/* Returns the hash of the index's key parts without the primary key, for the sketch of distinct
 * keys. */
static uint64_t index_parts_hash(const struct fragment *fragment, uint32_t index, struct slice row,
                                 struct slice entry) {
    const struct key_layout *parts = fragment->schema->parts[index];
    if (parts->fixed_bytes != 0) return hash_bytes(slice_part(entry, 0, parts->fixed_bytes));
    struct buffer *key = &fragment->owner->other_key;
    CHECK(entry.data != key->data);
    key->size = 0;
    key_of_row(parts, row, key);
    return hash_bytes(buffer_slice(key));
}

struct distinct *index_distinct(struct fragment *fragment, struct fragment_index *at) {
    struct memory *memory = fragment_memory(fragment);
    if (at->distinct == MEMORY_NONE) {
        if (memory_take(memory, sizeof(struct distinct), MEMORY_GROW, &at->distinct) != STATUS_OK)
            return NULL;
        *(struct distinct *)memory_at(memory, at->distinct) = (struct distinct){0};
    }
    return memory_at(memory, at->distinct);
}

/* Adds the version's entry to an index. Returns DUPLICATE if the entry existed or none is needed.
 */
static enum status index_add(struct fragment *fragment, uint32_t index, uint32_t row,
                             const struct version *version, enum memory_need need) {
    struct buffer *key = &fragment->owner->key;
    struct fragment_index *at = &fragment->indexes[index];
    if (!index_takes_entries(fragment, index)) return STATUS_DUPLICATE;
    if (!version_key(fragment, index, version, key)) return STATUS_DUPLICATE;
    enum status status = ordered_index_insert(&at->tree, buffer_slice(key), row, need);
    if (status == STATUS_TOO_LARGE && need == MEMORY_APPLY)
        return STATUS_DUPLICATE; /* FRAGMENT-INDEX-4 */
    if (status != STATUS_OK) return status;
    struct distinct *distinct = index_distinct(fragment, at);
    if (distinct != NULL)
        distinct_add(distinct,
                     index_parts_hash(fragment, index, version_row(version), buffer_slice(key)));
    return STATUS_OK;
}

/* Adds to an inverted index the keys that the version has and the version below it lacks. On
 * failure, it removes the entries that it added. */
static enum status index_add_keys(struct fragment *fragment, uint32_t index,
                                  const struct inverted_row *row, enum memory_need need) {
    if (!index_takes_entries(fragment, index)) return STATUS_OK;
    enum status status = inverted_add(fragment, index, row, need);
    if (status != STATUS_OK) inverted_remove(fragment, index, row, INVERTED_SOME);
    return status;
}

static void index_remove(struct fragment *fragment, uint32_t index, struct slice key) {
    CHECK(index > 0);
    enum status status = ordered_index_remove(&fragment->indexes[index].tree, key);
    bool must_be_there = fragment->schema->definition->indexes[index].state == INDEX_PUBLIC;
    /* An index that is fully built (INDEX_PUBLIC) has an entry for every version's key
     * (FRAGMENT-1). */
    if (must_be_there && key.size <= ORDERED_KEY_BYTES_MAX) CHECK(status == STATUS_OK);
}

/* Returns whether two rows store the same bytes in all columns of a key. Their keys can be equal
 * without that, as under a collation that ignores case. */
static bool key_columns_are_identical(const struct key_layout *key, struct slice a,
                                      struct slice b) {
    for (uint32_t i = 0; i < key->part_count; i++) {
        const uint32_t column = key->parts[i].column;
        struct slice of_a, of_b;
        if (row_stored_bytes(key->row, a, column, &of_a) !=
                row_stored_bytes(key->row, b, column, &of_b) ||
            !slice_equal(of_a, of_b))
            return false;
        if (of_a.size == 0 && row_is_null(key->row, a, column) != row_is_null(key->row, b, column))
            return false;
    }
    return true;
}

bool index_keys_equal(const struct fragment *fragment, uint32_t index, const struct version *a,
                      const struct version *b) {
    if (index_is_inverted(fragment, index)) return inverted_is_same(fragment, index, a, b);
    /* Most updates change no indexed column, which is cheaper to see than to build both keys. */
    if (!version_is_tombstone(a) && !version_is_tombstone(b) &&
        key_columns_are_identical(fragment->schema->entries[index], version_row(a), version_row(b)))
        return true;
    struct buffer *key_a = &fragment->owner->key, *key_b = &fragment->owner->other_key;
    if (!version_key(fragment, index, a, key_a)) return false;
    if (!version_key(fragment, index, b, key_b)) return false;
    return slice_equal(buffer_slice(key_a), buffer_slice(key_b));
}

/* Removes the entries that were just added to the first `count` indexes, after a later index ran
 * out of memory. `added` has one bit per index. */
static void indexes_take_back(struct fragment *fragment, uint32_t count,
                              const struct inverted_row *row, const uint64_t *added) {
    while (--count > 0) {
        if ((added[count / 64] >> count % 64 & 1) == 0) continue;
        if (index_is_inverted(fragment, count)) {
            inverted_remove(fragment, count, row, INVERTED_SOME);
            continue;
        }
        version_key(fragment, count, row->version, &fragment->owner->key);
        index_remove(fragment, count, buffer_slice(&fragment->owner->key));
    }
}

/* Marks a pending version with the indexes to which it added an entry (FRAGMENT-INDEX-3). `added`
 * has one bit per index. */
static void version_mark_added(const struct fragment *fragment, struct version *version,
                               const uint64_t *added) {
    uint32_t with_entry = 0, without_entry = 0;
    for (uint32_t i = 1; i < fragment->index_count; i++) {
        if ((added[i / 64] >> i % 64 & 1) != 0)
            with_entry |= index_mark(fragment, i);
        else
            without_entry |= index_mark(fragment, i);
    }
    version_set_added(version, with_entry & ~without_entry);
}

enum status fragment_index_link(struct fragment *fragment, uint32_t row, uint32_t version_handle,
                                uint32_t older, enum memory_need need) {
    struct memory *memory = fragment_memory(fragment);
    struct version *version = version_at(memory, version_handle);
    if (version_is_tombstone(version) || anchor_is_part(row_at(memory, row))) return STATUS_OK;
    const struct version *below = older == MEMORY_NONE ? NULL : version_at(memory, older);
    const struct inverted_row own = {row, version, below};
    uint64_t added[(TABLE_INDEX_COUNT_MAX + 63) / 64] = {0};
    enum status status = STATUS_OK;
    bool all_same = below != NULL;
    uint32_t at = 1;
    for (; at < fragment->index_count && status == STATUS_OK; at++) {
        if (below != NULL && index_keys_equal(fragment, at, version, below)) continue;
        all_same = false;
        status = index_is_inverted(fragment, at) ? index_add_keys(fragment, at, &own, need)
                                                 : index_add(fragment, at, row, version, need);
        if (status == STATUS_OK) added[at / 64] |= (uint64_t)1 << at % 64;
        if (status == STATUS_DUPLICATE) status = STATUS_OK;
    }
    if (status == STATUS_OK) {
        if (all_same) version_set_flag(version, VERSION_SAME_KEYS);
        /* Record in the version which indexes got a new entry. Its removal then need not search
         * older versions for the same key. That pays off only if one transaction has stacked
         * several uncommitted versions on the row. */
        else if (below != NULL && version_is_pending(below) && version_is_pending(version))
            version_mark_added(fragment, version, added);
        return STATUS_OK;
    }
    indexes_take_back(fragment, at, &own, added);
    return status;
}

/* ---- removing entries ---- */

/* Returns whether a version of the row other than `version` has the entry key that is in the
 * scratch buffer owner->key. */
static bool row_carries_key(const struct fragment *fragment, uint32_t index, uint32_t row,
                            const struct version *version) {
    const struct memory *memory = fragment_memory(fragment);
    struct slice key = buffer_slice(&fragment->owner->key);
    struct buffer *other_key = &fragment->owner->other_key;
    CHECK(key.size > 0);
    bool is_first_with_key =
        version_is_pending(version) && (version_added(version) & index_mark(fragment, index)) != 0;
    struct version *other = NULL;
    for (uint32_t at = row_at(memory, row)->newest; at != MEMORY_NONE;) {
        struct version *newer = other;
        other = version_at(memory, at);
        at = version_older(other);
        /* The version added this entry, so no older one has the key (FRAGMENT-INDEX-3). */
        if (other == version && is_first_with_key) return false;
        fragment->owner->compared_count++;
        if (other == version || !version_key(fragment, index, other, other_key)) continue;
        if (!slice_equal(buffer_slice(other_key), key)) continue;
        /* The entry now stays for `other`. Flags from before the index existed must not let that
         * version go without removing it (FRAGMENT-INDEX-1). */
        if (fragment->schema->definition->indexes[index].state != INDEX_PUBLIC) {
            version_clear_flag(other, VERSION_SAME_KEYS);
            if (newer != NULL) version_clear_flag(newer, VERSION_SAME_KEYS);
        }
        return true;
    }
    return false;
}

void fragment_index_unlink(struct fragment *fragment, uint32_t row, uint32_t newer_handle,
                           uint32_t version_handle) {
    const struct memory *memory = fragment_memory(fragment);
    struct version *version = version_at(memory, version_handle), *newer = NULL;
    if (newer_handle != MEMORY_NONE) newer = version_at(memory, newer_handle);
    bool same_above = newer != NULL && (version_flags_of(newer) & VERSION_SAME_KEYS) != 0;
    bool has_below = version_older(version) != MEMORY_NONE;
    bool same_below = has_below && (version_flags_of(version) & VERSION_SAME_KEYS) != 0;
    CHECK(newer == NULL || version_older(newer) == version_handle);
    /* The next newer version gets a new older neighbour, whose index keys may differ from its own.
     * Its VERSION_SAME_KEYS flag may then no longer be true (FRAGMENT-INDEX-1). */
    if (newer != NULL && !same_below) version_clear_flag(newer, VERSION_SAME_KEYS);
    if (same_above || same_below || version_is_tombstone(version)) return;
    if (anchor_is_part(row_at(memory, row))) return;
    const struct inverted_row own = {row, version, NULL};
    for (uint32_t i = 1; i < fragment->index_count; i++) {
        if (index_is_inverted(fragment, i)) {
            bool is_whole = fragment->schema->definition->indexes[i].state == INDEX_PUBLIC;
            inverted_remove(fragment, i, &own, is_whole ? INVERTED_ALL : INVERTED_SOME);
            continue;
        }
        version_key(fragment, i, version, &fragment->owner->key);
        if (row_carries_key(fragment, i, row, version)) continue;
        index_remove(fragment, i, buffer_slice(&fragment->owner->key));
    }
}

void fragment_index_forget(struct fragment *fragment, uint32_t row, uint32_t version_handle) {
    const struct version *version = version_at(fragment_memory(fragment), version_handle);
    const struct inverted_row own = {row, version, NULL};
    struct slice key;
    if (version_is_tombstone(version) || anchor_is_part(row_at(fragment_memory(fragment), row)))
        return;
    for (uint32_t i = 1; i < fragment->index_count; i++) {
        if (index_is_inverted(fragment, i)) {
            inverted_remove(fragment, i, &own, INVERTED_SOME);
            continue;
        }
        version_key(fragment, i, version, &fragment->owner->key);
        if (row_carries_key(fragment, i, row, version)) continue;
        key = buffer_slice(&fragment->owner->key);
        enum status status = ordered_index_remove(&fragment->indexes[i].tree, key);
        CHECK(status == STATUS_OK || status == STATUS_NOT_FOUND);
    }
}

/* ---- creating and dropping indexes ---- */

/* Clears two hints in a row's versions where they do not hold for a new index: that a version has
 * the same keys as the next older one (FRAGMENT-INDEX-1), and that it was the first version with
 * its key (FRAGMENT-INDEX-3). */
static void backfill_clear_hints(struct fragment *fragment, uint32_t index, uint32_t row) {
    const struct memory *memory = fragment_memory(fragment);
    for (uint32_t at = row_at(memory, row)->newest; at != MEMORY_NONE;) {
        struct version *version = version_at(memory, at);
        if (version_is_pending(version))
            version_set_added(version, version_added(version) & ~index_mark(fragment, index));
        at = version_older(version);
        if ((version_flags_of(version) & VERSION_SAME_KEYS) == 0) continue;
        CHECK(at != MEMORY_NONE);
        if (!index_keys_equal(fragment, index, version, version_at(memory, at)))
            version_clear_flag(version, VERSION_SAME_KEYS);
    }
}

/* Adds entries for all versions of a row to a new index. The hints go first, because versions may
 * leave the row between a failure and the retry. */
static enum status backfill_row(struct fragment *fragment, uint32_t index, uint32_t row,
                                enum memory_need need) {
    const struct memory *memory = fragment_memory(fragment);
    uint32_t at = row_at(memory, row)->newest;
    CHECK(at != MEMORY_NONE);
    if (anchor_is_part(row_at(memory, row))) return STATUS_OK;
    backfill_clear_hints(fragment, index, row);
    while (at != MEMORY_NONE) {
        const struct version *version = version_at(memory, at);
        const struct inverted_row own = {row, version, NULL};
        enum status status = index_is_inverted(fragment, index)
                                 ? inverted_add(fragment, index, &own, need)
                                 : index_add(fragment, index, row, version, need);
        if (status != STATUS_OK && status != STATUS_DUPLICATE)
            return status; /* the entries added so far are valid; a retry skips them */
        struct table_intents *table =
            version_is_pending(version) && version_mark(version) == MARK_INTENT
                ? table_intents_find(fragment, version_writer(version))
                : NULL;
        if (table != NULL)
            intent_append_entries(table, index, row_key(row_at(memory, row)), version_row(version));
        at = version_older(version);
    }
    return STATUS_OK;
}

/* Appends the entries of a cold row's versions, oldest first (FRAGMENT-PERSIST-2). */
static void backfill_cold_row(struct fragment *fragment, uint32_t index,
                              const struct lsm_history *history,
                              const struct fragment_horizon *horizon) {
    struct committed_change change = {.key = history->key.bytes};
    for (uint32_t i = history_needed_count(history, horizon); i-- > 0;) {
        change.before = change.after;
        change.after = history->versions[i].value;
        change.timestamp = history->versions[i].timestamp;
        fragment_persist_backfill(fragment, index, &change);
    }
    if (change.after.size == 0 || row_is_part(change.after) || index_is_inverted(fragment, index))
        return;
    struct distinct *distinct = index_distinct(fragment, &fragment->indexes[index]);
    struct buffer *parts = &fragment->owner->key;
    parts->size = 0;
    key_of_row(fragment->schema->parts[index], change.after, parts);
    if (distinct != NULL) distinct_add(distinct, hash_bytes(buffer_slice(parts)));
}

enum status fragment_backfill(struct fragment *fragment, uint32_t index, uint32_t budget,
                              enum memory_need need, struct fragment_backfill *progress) {
    CHECK(index > 0 && index < fragment->index_count);
    CHECK(budget > 0);
    const struct fragment_horizon horizon = fragment_tree_horizon(fragment);
    struct arena scratch;
    arena_open(&scratch, fragment->owner->arena->source, 0);
    struct merge_cursor cursor; /* It stays valid, because the primary tree is unchanged. */
    merge_cursor_open_pass(&cursor, fragment, buffer_slice(&progress->resume), &scratch);
    merge_cursor_add_intents(&cursor, NULL);
    merge_cursor_omit_parts(&cursor);
    if (fragment->index_health == INDEXES_INCOMPLETE) cursor.range.passing = LSM_PASS_ALL;
    enum status status;
    for (uint64_t work = 0; (status = merge_cursor_next(&cursor)) == STATUS_OK && work < budget;) {
        const uint64_t entries_before = fragment->owner->appended_entry_count;
        if (cursor.row == MEMORY_NONE) {
            backfill_cold_row(fragment, index, &cursor.history, &horizon);
            for (uint32_t i = 0; i < cursor.intents.count; i++)
                intent_append_entries(cursor.intents.table, index, cursor.history.key.bytes,
                                      cursor.intents.versions[i].value);
        } else {
            status = backfill_row(fragment, index, cursor.row, need);
            if (status != STATUS_OK) break;
            row_persist_backfill(fragment, index, cursor.row);
        }
        const struct slice row = merge_cursor_newest(&cursor);
        work += MAX(fragment->owner->appended_entry_count - entries_before, (uint64_t)1) +
                row.size / BYTES_PER_WORK_ROW;
        progress->row_count += row.size > 0 && !row_is_part(row);
        buffer_replace(&progress->resume, buffer_slice(&cursor.key));
    }
    arena_close(&scratch);
    if (status != STATUS_END) return status;
    fragments_tell_watchers(fragment->owner, fragment->table_id);
    fragment->indexes[index].is_backfilling = false;
    return STATUS_END;
}

bool fragments_have_dropped_trees(const struct fragments *fragments) {
    return fragments->trees_first != MEMORY_NONE;
}

bool fragments_empty(struct fragments *fragments, uint32_t budget) {
    CHECK(budget > 0);
    while (fragments->trees_first != MEMORY_NONE) {
        struct fragment_trees *trees = memory_at(fragments->memory, fragments->trees_first);
        for (; trees->count > 0; trees->count--) {
            struct ordered_index *tree = &trees->trees[trees->count - 1];
            uint64_t before = tree->node_count;
            if (budget == 0 || !ordered_index_empty(tree, budget)) return false;
            budget -= (uint32_t)MIN(budget, before);
        }
        uint32_t allocation = fragments->trees_first;
        fragments->trees_first = trees->next;
        memory_give(fragments->memory, allocation, fragment_trees_bytes(trees->room));
    }
    return true;
}
