/* inspect_rows.c: digests and counts that cover both the resident and the cold rows. */
#include "storage/inspect_rows.h"

#include <stdlib.h>

#include "base/hash.h"
#include "row/format/stub.h"
#include "storage/inspect.h"
#include "storage/node/store_private.h"

/* The result has no version if all of the row's versions are pending. */
static struct lsm_history resident_history(const struct memory *memory, uint32_t row,
                                           struct arena *arena) {
    const struct row_anchor *anchor = row_at(memory, row);
    uint32_t first = anchor->newest, count = 0;
    while (first != MEMORY_NONE && version_is_pending(version_at(memory, first)))
        first = version_older(version_at(memory, first));
    for (uint32_t at = first; at != MEMORY_NONE; count++)
        at = version_older(version_at(memory, at));
    struct lsm_version *versions = arena_array(arena, struct lsm_version, count);
    for (uint32_t i = 0, at = first; i < count; i++) {
        const struct version *version = version_at(memory, at);
        versions[i] = (struct lsm_version){version_timestamp(version), version_position(version),
                                           version_row(version), version_is_tombstone(version)};
        at = version_older(version);
    }
    return (struct lsm_history){{.bytes = row_key(anchor)}, versions, count};
}

enum status inspect_rows_of(const struct fragment *fragment, struct task_disk *disk,
                            struct arena *arena, struct lsm_histories *rows_out) {
    const struct fragment_index *primary = &fragment->indexes[0];
    struct lsm_histories files = {0};
    if (fragment_has_cold_rows(fragment)) {
        CHECK(disk != NULL);
        const enum status status =
            lsm_inspect_files(fragment->owner->tree, primary->space, disk, arena, &files);
        if (status != STATUS_OK) return status;
    }
    struct lsm_history *list =
        arena_array(arena, struct lsm_history, files.count + primary->tree.entry_count);
    uint32_t count = 0, next = 0;
    struct ordered_cursor cursor;
    for (bool more = ordered_seek_first(&primary->tree, &cursor); more;
         more = ordered_next(&cursor)) {
        const struct lsm_history row =
            resident_history(fragment_memory(fragment), ordered_row(&cursor), arena);
        for (; next < files.count; next++) {
            const int order = slice_compare(files.list[next].key.bytes, row.key.bytes);
            if (order > 0) break;
            if (order < 0) list[count++] = files.list[next];
        }
        if (row.version_count > 0) list[count++] = row;
    }
    while (next < files.count) list[count++] = files.list[next++];
    *rows_out = (struct lsm_histories){list, count};
    return STATUS_OK;
}

/* ---- digests ---- */

static uint64_t rows_digest(const struct fragment *fragment, struct lsm_histories rows,
                            struct arena *arena) {
    uint64_t digest = fragment->table_id;
    for (uint32_t i = 0; i < rows.count; i++) {
        const struct lsm_version *newest = &rows.list[i].versions[0];
        const struct slice key = rows.list[i].key.bytes;
        if (newest->is_tombstone) continue;
        const struct slice bytes = fragment_newest_form(fragment, key, newest->value, arena);
        if (bytes.size == 0) continue;
        digest = hash_bytes_seeded(bytes, hash_bytes_seeded(key, digest));
        digest = hash_pair(digest, hash_pair(newest->timestamp, newest->position & POSITION_MASK));
    }
    return digest;
}

uint64_t inspect_stored_digest(const struct fragment *fragment, struct task_disk *disk) {
    struct arena scratch;
    arena_open(&scratch, fragment->owner->arena->source, 0);
    struct lsm_histories rows;
    const enum status status = inspect_rows_of(fragment, disk, &scratch, &rows);
    CHECK(status == STATUS_OK);
    const uint64_t digest = rows_digest(fragment, rows, &scratch);
    arena_close(&scratch);
    return digest;
}

uint64_t inspect_fragment_digest(const struct fragment *fragment) {
    return inspect_stored_digest(fragment, NULL);
}

/* ---- the contents of a replica ---- */

static int key_compare_history(const void *key, const void *history) {
    return slice_compare(*(const struct slice *)key,
                         ((const struct lsm_history *)history)->key.bytes);
}

/* Skips the parts of dropped columns, which replicas free independently (STUB-4). */
static void count_parts(const struct row_layout *layout, struct lsm_histories rows,
                        struct arena *arena, struct inspect_contents *counts) {
    struct buffer part_key = buffer_of(arena);
    for (uint32_t i = 0; i < rows.count; i++) {
        const struct slice key = rows.list[i].key.bytes, bytes = rows.list[i].versions[0].value;
        counts->part_count += row_is_part(bytes) && !stub_part_is_dropped(layout, key);
        if (!row_is_stub(bytes)) continue;
        const struct stub stub = stub_open(bytes);
        for (struct stub_part part = {0}; stub_next_part(&stub, &part); part_key.size = 0) {
            stub_part_key(&stub, key, &part, &part_key);
            const struct slice name = buffer_slice(&part_key);
            if (stub_part_is_dropped(layout, name)) continue;
            const struct lsm_history *found =
                bsearch(&name, rows.list, rows.count, sizeof *found, key_compare_history);
            counts->named_part_count++;
            counts->found_part_count +=
                found != NULL && stub_has_part(&stub, name, found->versions[0].value);
        }
    }
}

/* A purge leaves its own tombstones until they are flushed, and the dead keys of the files. */
static uint64_t foreign_row_count(const struct shard *shard, const struct fragment *fragment,
                                  struct lsm_histories rows) {
    if (!fragment->schema->is_movable || shard->store->configuration == NULL) return 0;
    const struct bucket_set owned = ownership_owned(shard);
    uint64_t count = 0;
    for (uint32_t i = 0; i < rows.count; i++) {
        const struct lsm_version *newest = &rows.list[i].versions[0];
        const struct slice key = rows.list[i].key.bytes;
        if (bucket_set_has(&owned, fragment_bucket_of(fragment->schema, key))) continue;
        count += !newest->is_tombstone ||
                 (newest->timestamp != TIMESTAMP_LOWEST && inspect_is_resident(fragment, key));
    }
    return count;
}

bool inspect_contents_at(const struct store *store, uint32_t place, struct task_disk *disk,
                         struct arena *scratch, struct inspect_contents *contents_out) {
    struct shard *shard = store->shards[place];
    *contents_out = (struct inspect_contents){0};
    for (uint32_t i = 0; i < shard->fragments->place_count; i++) {
        const struct shard_table *table =
            schema_find(&shard->schema, shard->fragments->places[i].table_id);
        if (table == NULL) continue; /* Each replica frees a dropped table at its own pace. */
        const struct arena_mark mark = arena_mark(scratch);
        struct lsm_histories rows;
        if (inspect_rows_of(table->fragment, disk, scratch, &rows) != STATUS_OK) return false;
        contents_out->digest = hash_pair(hash_pair(contents_out->digest, table->version),
                                         rows_digest(table->fragment, rows, scratch));
        count_parts(table->fragment->schema->row, rows, scratch, contents_out);
        contents_out->foreign_row_count += foreign_row_count(shard, table->fragment, rows);
        arena_release(scratch, &mark);
    }
    return true;
}
