/* manifest.c: the capture of a tree's files, and the restoration of a tree from them.
 *
 * A capture holds the files that the tree has at that moment, and adds the outputs of the frozen
 * buffers as new runs. Compactions go on meanwhile, and do not affect it.
 *
 *     description:  | varint height of the run | u8 flags | varint log position, if flagged |
 *                   | the file's own (sorted_file.h) |
 */
#include "storage/lsm/manifest.h"

#include "base/planted.h"
#include "storage/lsm/private.h"
#include "storage/lsm/source_array.h"

enum { FLAG_STALE = 1, FLAG_DAMAGED = 2, FLAG_POSITION = 4 };

struct manifest_entry {
    struct sorted_file *file;
    uint32_t height;
};

struct lsm_manifest {
    struct lsm *lsm;
    struct list_link link;          /* In the manifests of its tree, or in those of the daemon. */
    struct manifest_entry *entries; /* They ascend by height, and then by key. */
    uint32_t count, capacity;
    uint64_t awaited_generation; /* It is 0 once the manifest is complete. */
    uint64_t space_end;
};

struct lsm_manifest *lsm_manifest_open(struct lsm *lsm) {
    struct lsm_manifest *manifest = lsm_take_zeroed(lsm, sizeof *manifest);
    manifest->lsm = lsm;
    list_push_last(&lsm->manifests, &manifest->link);
    return manifest;
}

void lsm_manifest_release(struct lsm_manifest *manifest) {
    struct lsm *lsm = manifest->lsm;
    for (uint32_t i = 0; i < manifest->count; i++)
        file_set_release(lsm, (struct sorted_run){&manifest->entries[i].file, 1});
    source_array_free(lsm->options.source, manifest->entries, manifest->capacity,
                      sizeof *manifest->entries);
    list_remove(&manifest->link);
    lsm_give(lsm, manifest, sizeof *manifest);
}

void manifest_release_all(struct lsm *lsm) {
    LIST_EACH(link, &lsm->manifests) {
        lsm_manifest_release(CONTAINER_OF(link, struct lsm_manifest, link));
    }
}

static void manifest_append(struct lsm_manifest *manifest, uint32_t height,
                            struct sorted_run files) {
    manifest->entries = source_array_reserve(manifest->lsm->options.source, manifest->entries,
                                             manifest->count + files.count, &manifest->capacity,
                                             sizeof *manifest->entries);
    for (uint32_t i = 0; i < files.count; i++)
        manifest->entries[manifest->count++] = (struct manifest_entry){files.files[i], height};
    file_set_hold(manifest->lsm, files);
}

/* Returns the height of a new run of level 0. */
static uint32_t manifest_next_height(const struct lsm_manifest *manifest) {
    if (manifest->count == 0) return LEVEL_COUNT;
    return MAX(manifest->entries[manifest->count - 1].height + 1, (uint32_t)LEVEL_COUNT);
}

/* ---- capturing ---- */

struct lsm_manifest *lsm_manifest_capture(struct lsm_tree *tree) {
    struct lsm_manifest *manifest = lsm_manifest_open(tree->lsm);
    manifest->space_end = tree->space_end;
    for (uint32_t height = 0; height < tree->run_count; height++)
        manifest_append(manifest, height, tree_run(tree, height));
    flush_freeze(tree);
    if (tree->newest_frozen == NULL || PLANTED(SKIP_MANIFEST_FLUSH)) return manifest;
    bool is_first = list_is_empty(&tree->manifests);
    LIST_EACH(link, &tree->lsm->frozen) {
        struct lsm_job *job = CONTAINER_OF(link, struct lsm_job, link);
        /* An earlier retention keeps at least as much as the present one (LSM-MANIFEST-2). */
        if (job->tree == tree && job != tree->lsm->flush && (is_first || !job->has_retention))
            job_set_retention(job);
    }
    manifest->awaited_generation = tree->newest_frozen->generation;
    list_remove(&manifest->link);
    list_push_last(&tree->manifests, &manifest->link);
    return manifest;
}

void manifest_on_flushed(struct lsm_tree *tree, struct sorted_run outputs) {
    LIST_EACH(link, &tree->manifests) {
        struct lsm_manifest *manifest = CONTAINER_OF(link, struct lsm_manifest, link);
        manifest_append(manifest, manifest_next_height(manifest), outputs);
        if (tree->flushed_generation < manifest->awaited_generation) continue;
        manifest->awaited_generation = 0;
        list_remove(link);
        list_push_last(&tree->lsm->manifests, link);
    }
}

bool lsm_manifest_is_complete(const struct lsm_manifest *manifest) {
    return manifest->awaited_generation == 0;
}

uint32_t lsm_manifest_file_count(const struct lsm_manifest *manifest) { return manifest->count; }

uint64_t lsm_manifest_bytes(const struct lsm_manifest *manifest) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < manifest->count; i++) bytes += manifest->entries[i].file->size;
    return bytes;
}

struct lsm_manifest_file lsm_manifest_file(const struct lsm_manifest *manifest, uint32_t index,
                                           struct arena *arena) {
    CHECK(index < manifest->count);
    struct sorted_file *file = manifest->entries[index].file;
    struct buffer description = buffer_of(arena);
    buffer_append_varint(&description, manifest->entries[index].height);
    uint8_t flags = lsm_file_of(file)->is_stale ? FLAG_STALE : 0;
    if (manifest->lsm->files.may_repair) /* E7 */
        flags |= FLAG_POSITION | (file->is_damaged ? FLAG_DAMAGED : 0);
    buffer_append_byte(&description, flags);
    if ((flags & FLAG_POSITION) != 0)
        buffer_append_varint(&description, lsm_file_of(file)->position);
    sorted_file_encode(file, &description);
    return (struct lsm_manifest_file){file->number, file->size, file->fingerprint,
                                      buffer_slice(&description)};
}

uint64_t lsm_manifest_space_end(const struct lsm_manifest *manifest) { return manifest->space_end; }

/* ---- restoring ---- */

enum status lsm_manifest_add(struct lsm_manifest *manifest, const struct lsm_manifest_file *named) {
    struct reader reader = reader_of(named->description);
    uint64_t height = reader_varint(&reader);
    const uint8_t flags = reader_u8(&reader);
    const uint64_t position = (flags & FLAG_POSITION) != 0 ? reader_varint(&reader) : 0;
    if (reader.failed || height >= UINT32_MAX || named->size == 0) return STATUS_CORRUPT;
    struct lsm_file *file = map_find(&manifest->lsm->files.by_number, named->number);
    const bool is_missing = file == NULL || file->sorted.size != named->size;
    if (is_missing) {
        if (!manifest->lsm->files.accepts_missing || manifest->lsm->files.is_recovered ||
            (file != NULL && file->is_described))
            return STATUS_DAMAGED;
        file = file_set_add(manifest->lsm, named->number, 0);
        file->sorted.size = named->size;
        file->is_listed = true;
    }
    enum status status =
        file_set_describe(manifest->lsm, file, reader_take(&reader, reader_left(&reader)));
    if (status != STATUS_OK) return status;
    struct sorted_file *sorted = &file->sorted;
    file->is_stale |= (flags & FLAG_STALE) != 0;
    if (file->tree_count == 0) file->position = position;
    sorted->is_damaged |= is_missing || (flags & FLAG_DAMAGED) != 0;
    manifest->space_end = MAX(manifest->space_end, full_key_space(sorted->last_key) + 1);
    manifest_append(manifest, (uint32_t)height, (struct sorted_run){&sorted, 1});
    return STATUS_OK;
}

static bool manifest_is_ordered(const struct lsm_manifest *manifest) {
    if (manifest->count > 0 && manifest->entries[0].height > LEVEL_COUNT) return false;
    for (uint32_t i = 1; i < manifest->count; i++) {
        const struct manifest_entry *entry = &manifest->entries[i], *previous = entry - 1;
        if (entry->height < previous->height) return false;
        if (entry->height > MAX(previous->height + 1, (uint32_t)LEVEL_COUNT)) return false;
        if (entry->height == previous->height &&
            slice_compare(previous->file->last_key, entry->file->first_key) >= 0)
            return false;
    }
    return true;
}

enum status lsm_tree_restore(struct lsm_tree *tree, const struct lsm_manifest *manifest,
                             uint64_t space_end) {
    CHECK(tree->view_count == 0);
    if (!manifest_is_ordered(manifest)) return STATUS_CORRUPT;
    tree->dead.count = 0;
    struct arena list_arena;
    arena_open(&list_arena, tree->lsm->options.source, 0);
    struct sorted_file **files = arena_array(&list_arena, struct sorted_file *, manifest->count);
    for (uint32_t i = 0; i < manifest->count;) {
        uint32_t height = manifest->entries[i].height, count = 0;
        while (i < manifest->count && manifest->entries[i].height == height)
            files[count++] = manifest->entries[i++].file;
        if (height == tree->run_count) tree_push_run(tree);
        tree_insert(tree, height, (struct sorted_run){files, count});
    }
    arena_close(&list_arena);
    tree->space_end = MAX(tree->space_end, MAX(space_end, manifest->space_end));
    tree_on_changed(tree);
    return STATUS_OK;
}
