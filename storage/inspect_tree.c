/* inspect_tree.c: compares the LSM tree of a replica with its rows in memory.
 *
 * These must hold for each index, at each live snapshot:
 *
 *   - The files and the write buffers together have the entries of the resident rows, and those of
 *     the other rows in the files (L1, L3, L4, L6).
 *   - The files alone have the entries of the cold rows (L3, L4).
 *   - Each of those entries lies in a gap of the B+ tree (L5).
 *
 * Both sides add up the hashes of all that a snapshot sees. The sums do not depend on the order, so
 * the entries of a secondary index can be computed from the rows. Pending versions are ignored,
 * because the tree receives a version when it is stamped.
 */
#include "base/grow.h"
#include "base/hash.h"
#include "row/format/stub.h"
#include "storage/inspect.h"
#include "storage/inspect_rows.h"
#include "storage/lsm/merge.h"
#include "storage/lsm/view.h"
#include "storage/node/store_private.h"
#include "storage/replica/backup_replica.h"
#include "storage/rows/fragment_repair.h"

#define READ_WORK 64 /* Opening the files of a key space costs as much as this many rows. */

struct tree_check {
    struct task_disk *disk;
    struct arena *arena;
    uint64_t *snapshots; /* The last one sees the newest versions. */
    uint32_t snapshot_count;
    const struct fragment *fragment;
    struct lsm_histories rows;
    uint32_t index;
    uint64_t *sums; /* For each snapshot, the sum of the rows minus that of the tree. */
    uint64_t work;
};

static const char unreadable[] = "a file cannot be read";

static void choose_snapshots(struct tree_check *check, const struct lsm_tree *tree,
                             uint64_t newest) {
    const struct lsm_horizon horizon = lsm_tree_horizon(tree);
    const uint64_t oldest = horizon.complete_below;
    uint32_t count = 0;
    check->snapshots = arena_array(check->arena, uint64_t, horizon.snapshot_count + 3);
    for (; count < horizon.snapshot_count; count++)
        check->snapshots[count] = horizon.snapshots[count];
    check->snapshots[count++] = oldest;
    check->snapshots[count++] = (oldest + MAX(oldest, newest)) / 2;
    check->snapshots[count++] = TIMESTAMP_MAX;
    check->snapshot_count = count;
    check->sums = arena_array(check->arena, uint64_t, count);
}

/* ---- sums ---- */

/* Hashes the entries that a version of a row has in the index. Memory and the files lose dropped
 * columns at different times, so the hash ignores those. */
static uint64_t row_hash(struct tree_check *check, struct slice key,
                         const struct lsm_version *version) {
    if (check->index == 0) {
        const struct slice row =
            fragment_newest_form(check->fragment, key, version->value, check->arena);
        const uint64_t seed = hash_pair(version->timestamp, version->position & POSITION_MASK);
        check->work += row.size / 256;
        return row.size == 0 ? 0 : hash_bytes_seeded(row, hash_bytes_seeded(key, seed));
    }
    struct fragment_entries entries = {
        .fragment = check->fragment, .index = check->index, .key = key, .row = version->value};
    struct buffer *entry = &check->fragment->owner->key;
    uint64_t sum = 0;
    while (!row_is_part(version->value) && fragment_entries_next(&entries, entry))
        sum += hash_pair(hash_bytes(buffer_slice(entry)), hash_bytes(key));
    return sum;
}

/* Adds a hash for the snapshots that see a version. Returns whether there are any. */
static bool add_hash(struct tree_check *check, uint64_t hash, const struct lsm_history *history,
                     uint32_t version) {
    const uint64_t from = history->versions[version].timestamp;
    const uint64_t until = version == 0 ? UINT64_MAX : history->versions[version - 1].timestamp;
    bool is_seen = false;
    check->work++;
    for (uint32_t i = 0; i < check->snapshot_count; i++) {
        if (check->snapshots[i] < from || check->snapshots[i] >= until) continue;
        check->sums[i] += hash;
        is_seen = true;
    }
    return is_seen;
}

enum scope { ALL_ROWS, COLD_ROWS };

static void add_rows(struct tree_check *check, enum scope scope) {
    for (uint32_t i = 0; i < check->rows.count; i++) {
        const struct lsm_history *row = &check->rows.list[i];
        if (scope == COLD_ROWS && inspect_is_resident(check->fragment, row->key.bytes)) continue;
        for (uint32_t k = 0; k < row->version_count; k++)
            if (!row->versions[k].is_tombstone)
                add_hash(check, row_hash(check, row->key.bytes, &row->versions[k]), row, k);
    }
}

/* Returns whether a snapshot sees the entry. */
static bool subtract_entry(struct tree_check *check, const struct lsm_history *entry,
                           enum scope scope) {
    const struct slice key = entry->key.bytes;
    bool is_seen = false;
    for (uint32_t i = 0; i < entry->version_count; i++) {
        const struct lsm_version *version = &entry->versions[i];
        if (version->is_tombstone) continue;
        struct slice primary = check->index == 0 ? key : version->value;
        if (primary.size == 0) primary = slice_part(key, entry->key.prefix_size, key.size);
        if (scope == COLD_ROWS && inspect_is_resident(check->fragment, primary)) continue;
        const uint64_t hash = check->index == 0 ? row_hash(check, key, version)
                                                : hash_pair(hash_bytes(key), hash_bytes(primary));
        if (hash != 0) is_seen |= add_hash(check, -hash, entry, i);
    }
    return is_seen;
}

static bool sums_differ(const struct tree_check *check) {
    for (uint32_t i = 0; i < check->snapshot_count; i++)
        if (check->sums[i] != 0) return true;
    return false;
}

/* ---- comparisons ---- */

static const char *index_difference(struct tree_check *check) {
    const struct fragment *fragment = check->fragment;
    const uint64_t space = fragment->indexes[check->index].space;
    struct lsm_histories stored;
    if (lsm_inspect_space(fragment->owner->tree, space, check->disk, check->arena, &stored) !=
        STATUS_OK)
        return unreadable;
    check->work += space != 0 ? READ_WORK : 1;
    add_rows(check, ALL_ROWS);
    uint64_t row_count = 0, bytes = 0;
    for (uint32_t i = 0; i < stored.count; i++) {
        const struct lsm_version *newest = &stored.list[i].versions[0];
        subtract_entry(check, &stored.list[i], ALL_ROWS);
        row_count += check->index == 0 && !newest->is_tombstone && !row_is_part(newest->value);
        if (!newest->is_tombstone)
            bytes += stored.list[i].key.bytes.size + (check->index == 0 ? newest->value.size : 0);
    }
    if (check->sums[check->snapshot_count - 1] != 0) return "the newest versions differ";
    if (sums_differ(check)) return "a live snapshot sees other versions";
    if (fragment->index_health != INDEXES_SOUND) return NULL; /* The counts await a reindex. */
    if ((check->index > 0 || !fragment->has_dropped_columns) &&
        bytes != fragment->indexes[check->index].stored_bytes)
        return "the count of stored bytes is wrong"; /* FRAGMENT-PERSIST-4 */
    return check->index == 0 && row_count != fragment->stored_count ? "the row count is wrong"
                                                                    : NULL;
}

static const char *cold_difference(struct tree_check *check) {
    const struct fragment_index *index = &check->fragment->indexes[check->index];
    struct lsm_histories stored = check->rows;
    if (check->index > 0 && lsm_inspect_files(check->fragment->owner->tree, index->space,
                                              check->disk, check->arena, &stored) != STATUS_OK)
        return unreadable;
    check->work += READ_WORK;
    add_rows(check, COLD_ROWS);
    for (uint32_t i = 0; i < stored.count; i++) {
        const struct ordered_point place =
            ordered_point_of(stored.list[i].key.bytes, ORDERED_BEFORE);
        if (subtract_entry(check, &stored.list[i], COLD_ROWS) &&
            !ordered_index_meets_gap(&index->tree, &place, 1, 1))
            return "the entry of a cold row lies outside the gaps";
    }
    return sums_differ(check) ? "the files have other entries than their cold rows" : NULL;
}

/* Returns whether a bulk load has had a key twice, so that the fragment only waits to be dropped
 * (FRAGMENT-BULK-3). If it were published instead, its first commit would end this exception. */
static bool load_has_failed(const struct tree_check *check) {
    uint64_t row_count = 0;
    if (check->fragment->bulk_number == 0) return false;
    for (uint32_t i = 0; i < check->rows.count; i++) {
        const struct lsm_version *newest = &check->rows.list[i].versions[0];
        if (newest->timestamp > TIMESTAMP_LOWEST) return false;
        row_count += !newest->is_tombstone && !row_is_part(newest->value);
    }
    return row_count < check->fragment->stored_count;
}

static const char *fragment_difference(struct tree_check *check, const struct fragment *fragment) {
    check->fragment = fragment;
    check->index = 0;
    if (fragment->residency == RESIDENCY_BULK) return NULL; /* FRAGMENT-BULK-1 */
    if (inspect_rows_of(fragment, check->disk, check->arena, &check->rows) != STATUS_OK)
        return unreadable;
    if (load_has_failed(check)) return NULL;
    for (; check->index < fragment->index_count; check->index++) {
        if (fragment->schema->definition->indexes[check->index].state != INDEX_PUBLIC) continue;
        if (check->index > 0 && fragment->index_health != INDEXES_SOUND) break;
        const char *difference = index_difference(check);
        if (difference == NULL && fragment_has_cold_rows(fragment))
            difference = cold_difference(check);
        if (difference != NULL) return difference;
    }
    return NULL;
}

const char *inspect_tree_difference(const struct fragment *fragment, struct task_disk *disk,
                                    struct arena *arena) {
    struct tree_check check = {.disk = disk, .arena = arena};
    choose_snapshots(&check, fragment->owner->tree, fragment->changed_at);
    return fragment_difference(&check, fragment);
}

static const char *shard_difference(struct tree_check *check, struct shard *shard) {
    const char *difference = NULL;
    choose_snapshots(check, shard->fragments->tree, shard->times.max_commit_timestamp);
    for (uint32_t i = 0; i < shard->fragments->place_count && difference == NULL; i++) {
        const struct shard_table *table =
            schema_find(&shard->schema, shard->fragments->places[i].table_id);
        if (table == NULL) continue;
        const struct arena_mark mark = arena_mark(check->arena);
        difference = fragment_difference(check, table->fragment);
        arena_release(check->arena, &mark);
    }
    return difference;
}

struct inspect_trees inspect_trees_of(const struct store *store, struct task_disk *disk,
                                      struct arena *arena) {
    struct tree_check check = {.disk = disk, .arena = arena};
    for (uint32_t i = 0; i < store->shard_count && store->common.is_recovered; i++) {
        struct shard *shard = store->shards[i];
        if (!backup_replica_follows_log(shard)) continue;
        const char *difference = shard_difference(&check, shard);
        if (difference == NULL) continue;
        const char *text = arena_printf(arena, "shard %u, table %u, index %u: %s", shard->id,
                                        check.fragment->table_id, check.index, difference);
        return (struct inspect_trees){text, difference == unreadable, check.work};
    }
    return (struct inspect_trees){.work = check.work};
}

/* ---- damage ---- */

void inspect_verify_files(struct store *store) {
    if (store->common.is_recovered) lsm_verify_all(store->common.lsm);
}

static void file_add_losses(const struct shard *shard, struct sorted_file *file,
                            struct task_disk *disk, struct arena *arena,
                            struct inspect_losses *losses) {
    struct verify_task survey = {.file = file};
    struct buffer result = buffer_of(arena);
    const enum status status = survey_task_run(&survey.task, disk, &result);
    CHECK(status == STATUS_OK);
    for (struct reader blocks = reader_of(buffer_slice(&result)); reader_left(&blocks) > 0;) {
        const struct file_hole block = survey_result_next(&blocks);
        const struct slice lower = block.lower, upper = block.upper;
        for (uint64_t space = full_key_space(lower); space <= full_key_space(upper); space++) {
            const struct space_use use = fragments_find_space(shard->fragments, space);
            if (use.index > 0 || sorted_file_space(file, space).entry_count == 0) continue;
            struct inspect_loss loss = {.shard = shard->id,
                                        .table_id = use.table_id,
                                        .position_min = block.rows.position_min,
                                        .position_max = block.rows.position_max,
                                        .written = lsm_inspect_written(file),
                                        .has_tombstones = block.rows.has_tombstones};
            if (space == full_key_space(lower))
                loss.lower = slice_part(lower, FULL_KEY_SPACE_BYTES, lower.size);
            if (space == full_key_space(upper))
                loss.upper = slice_part(upper, FULL_KEY_SPACE_BYTES, upper.size);
            losses->list =
                array_grow(arena, losses->list, losses->count, &losses->capacity, sizeof loss);
            losses->list[losses->count++] = loss;
        }
    }
}

bool inspect_add_losses(const struct store *store, uint64_t file_number, struct task_disk *disk,
                        struct arena *arena, struct inspect_losses *losses_io) {
    for (uint32_t i = 0; i < store->shard_count; i++) {
        const struct lsm_view view = lsm_tree_view(store->shards[i]->tree);
        for (const struct sorted_run *run = view.runs;
             view.run_count > 0 && run < view.runs + view.run_count; run++) {
            for (uint32_t k = 0; k < run->count; k++) {
                if (run->files[k]->number != file_number) continue;
                file_add_losses(store->shards[i], run->files[k], disk, arena, losses_io);
                return true;
            }
        }
    }
    return false;
}
