/* inspect_tree.c: compares the LSM tree of a replica with its rows in memory (L3, L6).
 *
 * Both sides add up the hashes of all that a snapshot sees in an index. The sums do not depend on
 * the order, so the entries of a secondary index can be computed from the rows. Pending versions
 * are ignored, because the tree receives a version when it is stamped.
 */
#include "base/hash.h"
#include "row/format/stub.h"
#include "storage/inspect.h"
#include "storage/lsm/inspect.h"
#include "storage/node/store_private.h"
#include "storage/replica/backup_replica.h"
#include "storage/rows/fragment_private.h"

struct tree_check {
    struct task_disk *disk;
    struct arena *arena;
    uint64_t *snapshots; /* The last one sees the newest versions. */
    uint32_t snapshot_count;
    const struct fragment *fragment;
    uint32_t index;
    uint64_t *sums; /* For each snapshot, the sum of memory minus that of the tree. */
    uint64_t work;
};

static void choose_snapshots(struct tree_check *check, const struct shard *shard) {
    const struct fragment_horizon horizon = shard_horizon(shard);
    const uint64_t oldest = MAX(horizon.complete_below, shard->times.history_start);
    uint32_t count = 0;
    check->snapshots = arena_array(check->arena, uint64_t, horizon.snapshot_count + 3);
    for (; count < horizon.snapshot_count; count++)
        check->snapshots[count] = horizon.snapshots[count];
    check->snapshots[count++] = oldest;
    check->snapshots[count++] = (oldest + MAX(oldest, shard->times.max_commit_timestamp)) / 2;
    check->snapshots[count++] = TIMESTAMP_MAX;
    check->snapshot_count = count;
}

/* Memory and the files lose dropped columns at different times, so the hash ignores those. */
static uint64_t row_hash(struct tree_check *check, struct slice key,
                         const struct lsm_version *version) {
    const struct slice row =
        fragment_newest_form(check->fragment, key, version->value, check->arena);
    check->work += row.size / 256;
    if (row.size == 0) return 0;
    const uint64_t seed = hash_pair(version->timestamp, version->position & POSITION_MASK);
    return hash_bytes_seeded(row, hash_bytes_seeded(key, seed));
}

static uint64_t version_hash(struct tree_check *check, struct slice key,
                             const struct version *version) {
    const struct lsm_version seen = {version_timestamp(version), version_position(version),
                                     version_row(version), version_is_tombstone(version)};
    if (seen.is_tombstone) return 0;
    if (check->index == 0) return row_hash(check, key, &seen);
    struct fragment_entries entries = {
        .fragment = check->fragment, .index = check->index, .key = key, .row = seen.value};
    struct buffer *entry = &check->fragment->owner->key;
    uint64_t sum = 0;
    while (!row_is_part(seen.value) && fragment_entries_next(&entries, entry))
        sum += hash_pair(hash_bytes(buffer_slice(entry)), hash_bytes(key));
    return sum;
}

/* Adds a hash for the snapshots from `from` up to, but excluding, `until`. */
static void add_hash(struct tree_check *check, uint64_t hash, uint64_t from, uint64_t until) {
    check->work++;
    for (uint32_t i = 0; i < check->snapshot_count; i++)
        if (check->snapshots[i] >= from && check->snapshots[i] < until) check->sums[i] += hash;
}

static void add_memory(struct tree_check *check) {
    const struct memory *memory = fragment_memory(check->fragment);
    struct ordered_cursor cursor;
    bool more = ordered_seek_first(&check->fragment->indexes[0].tree, &cursor);
    for (; more; more = ordered_next(&cursor)) {
        const struct row_anchor *anchor = row_at(memory, ordered_row(&cursor));
        uint64_t until = UINT64_MAX;
        for (uint32_t at = anchor->newest; at != MEMORY_NONE;) {
            const struct version *version = version_at(memory, at);
            at = version_older(version);
            if (version_is_pending(version)) continue;
            add_hash(check, version_hash(check, row_key(anchor), version),
                     version_timestamp(version), until);
            until = version_timestamp(version);
        }
    }
}

static void subtract_history(struct tree_check *check, const struct lsm_history *history) {
    for (uint32_t i = 0; i < history->version_count; i++) {
        const struct lsm_version *version = &history->versions[i];
        const struct slice key = history->key.bytes;
        struct slice primary = version->value;
        if (primary.size == 0) primary = slice_part(key, history->key.prefix_size, key.size);
        uint64_t hash = 0;
        if (!version->is_tombstone)
            hash = check->index == 0 ? row_hash(check, key, version)
                                     : hash_pair(hash_bytes(key), hash_bytes(primary));
        add_hash(check, -hash, version->timestamp, i == 0 ? UINT64_MAX : version[-1].timestamp);
    }
}

static const char *index_difference(struct tree_check *check) {
    const struct fragment *fragment = check->fragment;
    const uint64_t space = fragment->indexes[check->index].space;
    struct lsm_histories stored = {0};
    if (space != 0 && lsm_inspect_space(fragment->owner->tree, space, check->disk, check->arena,
                                        &stored) != STATUS_OK)
        return "a file cannot be read";
    check->sums = arena_array(check->arena, uint64_t, check->snapshot_count);
    check->work += space != 0 ? 64 : 1;
    add_memory(check);
    uint64_t row_count = 0;
    for (uint32_t i = 0; i < stored.count; i++) {
        const struct lsm_version *newest = &stored.list[i].versions[0];
        subtract_history(check, &stored.list[i]);
        row_count += !newest->is_tombstone && !row_is_part(newest->value);
    }
    if (check->sums[check->snapshot_count - 1] != 0) return "the newest versions differ";
    for (uint32_t i = 0; i < check->snapshot_count; i++)
        if (check->sums[i] != 0) return "a live snapshot sees other versions";
    return check->index == 0 && row_count != fragment->stored_count ? "the row count is wrong"
                                                                    : NULL;
}

static const char *shard_difference(struct tree_check *check, struct shard *shard) {
    choose_snapshots(check, shard);
    for (uint32_t i = 0; i < shard->fragments->place_count; i++) {
        const struct shard_table *table =
            schema_find(&shard->schema, shard->fragments->places[i].table_id);
        if (table == NULL) continue;
        check->fragment = table->fragment;
        for (check->index = 0; check->index < table->fragment->index_count; check->index++) {
            if (table->layout->definition->indexes[check->index].state != INDEX_PUBLIC) continue;
            const struct arena_mark mark = arena_mark(check->arena);
            const char *difference = index_difference(check);
            arena_release(check->arena, &mark);
            if (difference != NULL)
                return arena_printf(check->arena, "shard %u, table %u, index %u: %s", shard->id,
                                    table->table_id, check->index, difference);
        }
    }
    return NULL;
}

struct inspect_trees inspect_trees_of(const struct store *store, struct task_disk *disk,
                                      struct arena *arena) {
    struct tree_check check = {.disk = disk, .arena = arena};
    const char *difference = NULL;
    for (uint32_t i = 0; i < store->shard_count && difference == NULL; i++) {
        struct shard *shard = store->shards[i];
        if (store->common.is_recovered && backup_replica_follows_log(shard) && !shard->is_loading)
            difference = shard_difference(&check, shard);
    }
    return (struct inspect_trees){difference, check.work};
}
