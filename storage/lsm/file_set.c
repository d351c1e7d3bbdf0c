/* file_set.c: the sorted files of a directory, with their references (L8) and their verification.
 *
 *     listed or received -> unclaimed -> used -> obsolete -> removed
 *
 * Until recovery has claimed its files, a listed file that loses its last reference is unclaimed
 * again, because an older checkpoint may name it too.
 */
#include "base/planted.h"
#include "storage/lsm/manifest.h"
#include "storage/lsm/private.h"
#include "storage/lsm/transfer.h"

#define REMOVALS_MAX 8 /* The removals in flight. */
/* Verification pauses after each file, so that it reads at most 4 MB a second. */
#define VERIFY_PAUSE_US     10000000
#define VERIFY_BYTES_PER_US 4
#define VERIFY_SKIPPED_MAX  1024 /* In one step. */

void file_set_open(struct lsm *lsm) {
    struct lsm_files *files = &lsm->files;
    map_open(&files->by_number, lsm->options.source);
    map_open(&files->by_fingerprint, lsm->options.source);
    list_open(&files->unclaimed);
    list_open(&files->used);
    list_open(&files->obsolete);
    files->next_number = 1;
}

static void file_free(struct lsm *lsm, struct lsm_file *file) {
    list_remove(&file->link);
    hole_forget_all(lsm, file);
    if (file->is_described) sorted_file_close(&file->sorted, lsm->options.source);
    lsm_give(lsm, file, sizeof *file);
}

void file_set_close(struct lsm *lsm) {
    struct lsm_files *files = &lsm->files;
    list_append(&files->obsolete, &files->unclaimed);
    list_append(&files->obsolete, &files->used);
    LIST_EACH(link, &files->obsolete) { file_free(lsm, CONTAINER_OF(link, struct lsm_file, link)); }
    map_close(&files->by_number);
    map_close(&files->by_fingerprint);
}

struct lsm_file *file_set_add(struct lsm *lsm, uint64_t number, uint64_t size) {
    struct lsm_file *file = map_find(&lsm->files.by_number, number);
    if (file != NULL) return file;
    file = lsm_take_zeroed(lsm, sizeof *file);
    file->sorted = (struct sorted_file){.number = number, .size = size};
    map_put(&lsm->files.by_number, number, file);
    list_push_last(&lsm->files.unclaimed, &file->link);
    lsm->files.next_number = MAX(lsm->files.next_number, number + 1);
    return file;
}

enum status file_set_describe(struct lsm *lsm, struct lsm_file *file, struct slice description) {
    struct sorted_file sorted;
    enum status status = sorted_file_open(description, lsm->options.source, &sorted);
    if (status != STATUS_OK) return status;
    bool is_same = (file->sorted.size == 0 || sorted.size == file->sorted.size) &&
                   (!file->is_described || sorted.fingerprint == file->sorted.fingerprint);
    if (file->is_described || !is_same) {
        sorted_file_close(&sorted, lsm->options.source);
        return is_same ? STATUS_OK : STATUS_DAMAGED;
    }
    sorted.number = file->sorted.number;
    file->sorted = sorted;
    file->is_described = true;
    map_put(&lsm->files.by_fingerprint, sorted.fingerprint, file);
    return STATUS_OK;
}

static void file_move(struct lsm_file *file, struct list *list) {
    list_remove(&file->link);
    list_push_last(list, &file->link);
}

void file_set_discard(struct lsm *lsm, struct lsm_file *file) {
    CHECK(file->reference_count == 0);
    map_remove(&lsm->files.by_number, file->sorted.number);
    if (map_find(&lsm->files.by_fingerprint, file->sorted.fingerprint) == file)
        map_remove(&lsm->files.by_fingerprint, file->sorted.fingerprint);
    file_move(file, &lsm->files.obsolete);
    lsm_wake(lsm, 0);
}

void file_set_hold(struct lsm *lsm, struct sorted_run files) {
    for (uint32_t i = 0; i < files.count; i++) {
        struct lsm_file *file = lsm_file_of(files.files[i]);
        if (file->reference_count++ > 0) continue;
        lsm->files.used_bytes += file->sorted.size;
        file_move(file, &lsm->files.used);
    }
}

void file_set_release(struct lsm *lsm, struct sorted_run files) {
    for (uint32_t i = 0; i < files.count; i++) {
        struct lsm_file *file = lsm_file_of(files.files[i]);
        CHECK(file->reference_count > file->tree_count);
        if (--file->reference_count > 0) continue;
        lsm->files.used_bytes -= file->sorted.size;
        if (file->is_listed && !lsm->files.is_recovered)
            file_move(file, &lsm->files.unclaimed);
        else
            file_set_discard(lsm, file);
    }
}

void lsm_on_listed(struct lsm *lsm, const struct disk_listed *listed, uint32_t count) {
    for (uint32_t i = 0; i < count; i++)
        if (listed[i].file.kind == DISK_SORTED)
            file_set_add(lsm, listed[i].file.number, listed[i].size)->is_listed = true;
}

void lsm_on_recovered(struct lsm *lsm) {
    if (lsm->files.is_recovered) return;
    lsm->files.is_recovered = true;
    LIST_EACH(link, &lsm->files.unclaimed) {
        struct lsm_file *file = CONTAINER_OF(link, struct lsm_file, link);
        if (file->is_listed) file_set_discard(lsm, file);
    }
}

uint64_t lsm_file_number_take(struct lsm *lsm) { return lsm->files.next_number++; }

void lsm_file_received(struct lsm *lsm, uint64_t number, uint64_t size) {
    file_set_add(lsm, number, size);
}

static void removal_begin(struct lsm *lsm, uint64_t number, struct effects *out) {
    lsm->files.removals_begun++;
    effects_disk(out, &(struct disk_op){.kind = DISK_REMOVE,
                                        .tag = lsm_tag(lsm, LSM_TAG_REMOVE),
                                        .file = {DISK_SORTED, number}});
}

/* ---- damage ---- */

void file_set_on_damaged(struct lsm *lsm, uint64_t number, struct effects *out) {
    struct lsm_file *file = map_find(&lsm->files.by_number, number);
    CHECK(file != NULL); /* The task that has read it holds it. */
    file->sorted.is_damaged = true;
    file->sorted.is_surveyed = false;
    if (file->tree_count > 0) lsm->files.damaged_number = number;
    const char *text =
        arena_printf(out->arena, "sorted file %llu is damaged", (unsigned long long)number);
    effects_log(out, LOG_LEVEL_ERROR, slice_of_text(text));
}

static uint64_t damage_find(const struct lsm_files *files) {
    LIST_EACH(link, &files->used) {
        const struct lsm_file *file = CONTAINER_OF(link, struct lsm_file, link);
        if (file->sorted.is_damaged && file->tree_count > 0) return file->sorted.number;
    }
    return 0;
}

static void damage_search(struct lsm *lsm) {
    struct lsm_files *files = &lsm->files;
    files->cache_damage_count = *lsm->cache_damage_count;
    files->is_damage_outdated = false;
    files->damaged_number = damage_find(files);
}

uint64_t lsm_damaged_file(const struct lsm *lsm) {
    /* A reader that has got DAMAGED in this step must be able to name the file. */
    if (lsm->files.is_damage_outdated || lsm->files.cache_damage_count != *lsm->cache_damage_count)
        return damage_find(&lsm->files);
    return lsm->files.damaged_number;
}

void lsm_verify_all(struct lsm *lsm) {
    lsm->files.urgent_count = lsm->files.by_number.count;
    lsm_wake(lsm, 0);
}

bool lsm_has_verified_all(const struct lsm *lsm) {
    const struct lsm_files *files = &lsm->files;
    return files->urgent_count == 0 &&
           (files->verified == NULL || files->verify.task.queue != TASK_LONG_READ);
}

/* Returns the next intact file of a tree, or NULL. Often most files belong only to checkpoints. */
static struct lsm_file *verify_take_next(struct lsm_files *files) {
    for (uint32_t i = 0; i < VERIFY_SKIPPED_MAX && i < files->by_number.count; i++) {
        struct lsm_file *file = CONTAINER_OF(list_first(&files->used), struct lsm_file, link);
        file_move(file, &files->used);
        files->urgent_count -= files->urgent_count > 0;
        if (file->tree_count > 0 && !file->sorted.is_damaged) return file;
    }
    return NULL;
}

static void verify_advance(struct lsm *lsm, struct effects *out) {
    struct lsm_files *files = &lsm->files;
    if (list_is_empty(&files->used)) files->urgent_count = 0;
    if (files->verified != NULL || list_is_empty(&files->used)) return;
    const bool is_urgent = files->urgent_count > 0;
    if (is_urgent) lsm_wake(lsm, 0); /* This step may only skip files. */
    if (files->verify_us == 0) files->verify_us = lsm->now_us + VERIFY_PAUSE_US;
    if (!is_urgent && lsm->now_us < files->verify_us) return; /* The next tick is early enough. */
    struct lsm_file *file = verify_take_next(files);
    if (file == NULL) return;
    struct sorted_file *sorted = &file->sorted;
    files->verify_us = lsm->now_us + MAX(VERIFY_PAUSE_US, sorted->size / VERIFY_BYTES_PER_US);
    file_set_hold(lsm, (struct sorted_run){&sorted, 1});
    files->verified = file;
    files->verify = (struct verify_task){
        .task = {.queue = is_urgent ? TASK_LONG_READ : TASK_COMPACTION, .run = verify_task_run},
        .file = sorted};
    effects_disk(out, &(struct disk_op){.kind = DISK_TASK,
                                        .tag = lsm_tag(lsm, LSM_TAG_VERIFY),
                                        .task = &files->verify.task});
}

void file_set_on_verified(struct lsm *lsm, enum status status, struct effects *out) {
    struct sorted_file *sorted = &lsm->files.verified->sorted;
    lsm->files.verified = NULL;
    if (status == STATUS_OK) lsm->counters.verified_bytes += sorted->size;
    if (status == STATUS_DAMAGED) file_set_on_damaged(lsm, sorted->number, out);
    file_set_release(lsm, (struct sorted_run){&sorted, 1});
}

/* The planted fault of L8: a file goes as soon as its tree no longer needs it. */
static void remove_pinned_files(struct lsm *lsm, struct effects *out) {
    if (!lsm->files.is_recovered || lsm->files.removals_begun > lsm->files.removals_done) return;
    LIST_EACH(link, &lsm->files.used) {
        struct lsm_file *file = CONTAINER_OF(link, struct lsm_file, link);
        if (file->tree_count > 0 || file->live_space_count == 0) continue;
        file->live_space_count = 0;
        removal_begin(lsm, file->sorted.number, out);
    }
}

void file_set_advance(struct lsm *lsm, struct effects *out) {
    struct lsm_files *files = &lsm->files;
    if (PLANTED(REMOVE_PINNED_FILE)) remove_pinned_files(lsm, out);
    LIST_EACH(link, &files->obsolete) {
        if (files->removals_begun - files->removals_done >= REMOVALS_MAX) break;
        struct lsm_file *file = CONTAINER_OF(link, struct lsm_file, link);
        removal_begin(lsm, file->sorted.number, out);
        file_free(lsm, file);
    }
    if (files->is_damage_outdated || files->cache_damage_count != *lsm->cache_damage_count)
        damage_search(lsm);
    verify_advance(lsm, out);
}

/* ---- the copy of a shard ---- */

static struct lsm_file *held_file(const struct lsm *lsm, uint64_t number) {
    struct lsm_file *file = map_find(&lsm->files.by_number, number);
    CHECK(file != NULL && file->reference_count > 0);
    return file;
}

uint64_t lsm_file_find(const struct lsm *lsm, uint64_t fingerprint) {
    const struct lsm_file *file = map_find(&lsm->files.by_fingerprint, fingerprint);
    return file == NULL || file->tree_count > 0 || file->sorted.is_damaged ? 0
                                                                           : file->sorted.number;
}

bool lsm_file_is_in_tree(const struct lsm *lsm, uint64_t number) {
    return held_file(lsm, number)->tree_count > 0;
}

struct verify_task lsm_file_verify_task(const struct lsm *lsm, uint64_t number) {
    return (struct verify_task){.task = {.queue = TASK_LONG_READ, .run = verify_task_run},
                                .file = &held_file(lsm, number)->sorted};
}

void lsm_file_on_verified(struct lsm *lsm, uint64_t number, enum status status) {
    struct lsm_file *file = held_file(lsm, number);
    file->is_verified = status == STATUS_OK;
    file->sorted.is_damaged |= status != STATUS_OK;
}

bool lsm_file_is_verified(const struct lsm *lsm, uint64_t number) {
    return held_file(lsm, number)->is_verified;
}

void lsm_file_suspect(struct lsm *lsm, uint64_t number) {
    struct lsm_file *file = held_file(lsm, number);
    list_remove(&file->link);
    list_push_first(&lsm->files.used, &file->link);
    lsm->files.urgent_count++;
    lsm_wake(lsm, 0);
}
