/* merge.c: decides which entries a flush or a compaction keeps (L6), and where its files end.
 *
 * The task holds one block of each input and of the output, however many versions a key has. A
 * tombstone that hides nothing in older files is deferred, and is written only if an older row of
 * the same key turns out to be needed.
 */
#include "storage/lsm/merge.h"

#include "base/grow.h"
#include "base/planted.h"
#include "row/format/dropped.h"
#include "row/table/expiry.h"
#include "storage/lsm/file_writer.h"
#include "storage/lsm/merge_input.h"

/* The expiry of a row that cannot be interpreted. It makes a purge look at the file. */
#define EXPIRY_UNKNOWN 1
/* The fixed cost of an entry, for task_note_work. */
#define ENTRY_WORK_BYTES 64

struct current_space {
    uint64_t id;
    bool is_live, is_large;
    const struct table_definition *table; /* It is NULL if the values are only copied. */
    const struct row_layout *layout;
    bool removes_dropped;
    uint16_t expiry_slot_number; /* As in struct lsm_expiry. */
};

struct merge {
    const struct merge_task *task;
    struct arena arena, space_arena, row_arena;
    struct merge_input *input;
    struct current_space space;
    uint32_t space_index; /* The first of task->spaces that is not below the current one. */

    /* The current key. */
    uint64_t newer_timestamp;
    bool is_key_written;
    struct lsm_version *deferred;
    uint32_t deferred_count, deferred_capacity;

    struct file_writer *writer;
    struct buffer *descriptions;
    struct sorted_file *output; /* It is NULL before the first entry. */
    uint32_t output_count;
    uint64_t output_large_space; /* The key space that has the output to itself, or 0. */
    uint32_t overlap_index;      /* The first file of older[0] that the keys have not passed. */
    uint64_t overlap_bytes;
};

/* ---- outputs ---- */

static bool overlap_is_excessive(struct merge *merge, struct slice key) {
    const struct merge_task *task = merge->task;
    if (task->overlap_bytes_max == 0 || task->older_count == 0) return false;
    for (; merge->overlap_index < task->older[0].count; merge->overlap_index++) {
        const struct sorted_file *file = task->older[0].files[merge->overlap_index];
        if (slice_compare(file->last_key, key) >= 0) break;
        merge->overlap_bytes += file->size;
    }
    return merge->overlap_bytes >= task->overlap_bytes_max;
}

/* Each file keeps its first and its last key in memory, so long keys get larger files. */
static uint64_t output_bytes_max(const struct merge_task *task, struct slice key) {
    const uint64_t key_bytes_usual = 256, scaled_bytes_max = 8 * MIB;
    const uint64_t scaled_bytes = task->file_bytes * (1 + key.size / key_bytes_usual);
    return MAX(task->file_bytes, MIN(scaled_bytes, scaled_bytes_max));
}

/* Begins a new output if one is due before this key. */
static enum status output_choose(struct merge *merge, struct slice key) {
    const struct merge_task *task = merge->task;
    const uint64_t large_space = merge->space.is_large ? merge->space.id : 0;
    const bool overlaps_much = overlap_is_excessive(merge, key);
    if (merge->output != NULL) {
        const bool is_due = overlaps_much || large_space != merge->output_large_space ||
                            merge->output->plain_bytes >= output_bytes_max(task, key);
        if (!is_due || merge->output_count == task->number_count) return STATUS_OK;
        const enum status status = file_writer_finish(merge->writer, merge->descriptions);
        if (status != STATUS_OK) return status;
    }
    CHECK(merge->output_count < task->number_count);
    merge->output = file_writer_begin(merge->writer, task->first_number + merge->output_count++);
    merge->output_large_space = large_space;
    merge->overlap_bytes = 0;
    return STATUS_OK;
}

/* Writes the deferred tombstones, and then the entry. */
static enum status output_add(struct merge *merge, const struct file_entry *entry) {
    enum status status = merge->is_key_written ? STATUS_OK : output_choose(merge, entry->full_key);
    struct file_entry written = *entry;
    for (uint32_t i = 0; status == STATUS_OK && i <= merge->deferred_count; i++) {
        written.version = i < merge->deferred_count ? merge->deferred[i] : entry->version;
        written.has_newer = merge->is_key_written;
        merge->is_key_written = true;
        status = file_writer_add(merge->writer, &written);
    }
    merge->deferred_count = 0;
    return status;
}

/* ---- key spaces and rows ---- */

static void space_enter(struct merge *merge, uint64_t id) {
    const struct merge_task *task = merge->task;
    struct current_space *space = &merge->space;
    *space = (struct current_space){.id = id};
    uint32_t *index = &merge->space_index;
    while (*index < task->space_count && task->spaces[*index].space < id) ++*index;
    space->is_live = *index < task->space_count && task->spaces[*index].space == id;
    if (!space->is_live) return;
    space->is_large = merge_input_space_reaches(merge->input, task->large_space_bytes);

    const struct slice definition = task->spaces[*index].definition;
    if (definition.size == 0) return;
    arena_reset(&merge->space_arena);
    struct table_definition *table;
    const enum status status = table_decode(definition, &merge->space_arena, &table);
    CHECK(status == STATUS_OK); /* The shard uses the same definition. */
    space->table = table;
    space->layout = row_layout_of_table(table, &merge->space_arena);
    space->removes_dropped = dropped_may_be_removed(table);
    if ((table->options & TABLE_EXPIRES) != 0)
        space->expiry_slot_number =
            (uint16_t)(space->layout->columns[table->expiry_column].slot + 1);
}

/* Removes the dropped columns of a row (V8), and returns its expiry (X17). A part of such a column
 * becomes a tombstone, because an older file may have it too. */
static int64_t row_rewrite(struct merge *merge, struct file_entry *entry) {
    const struct current_space *space = &merge->space;
    const struct slice key = file_entry_key(entry).bytes;
    struct slice *row = &entry->version.value;
    const bool is_part = row_is_part(*row);
    const bool is_valid = is_part ? key.size > STUB_KEY_SUFFIX_BYTES
                                  : stub_verify_stored(space->layout, *row) == STATUS_OK;
    if (!is_valid) return EXPIRY_UNKNOWN;
    if (space->removes_dropped) {
        arena_reset(&merge->row_arena);
        *row = dropped_remove(space->layout, key, *row, &merge->row_arena);
        entry->version.is_tombstone = row->size == 0;
    }
    if (space->expiry_slot_number == 0 || is_part || entry->has_newer) return 0;
    return expiry_value_of(space->layout, *row, space->table->expiry_column);
}

/* ---- versions (L6) ---- */

/* Returns whether a snapshot or a restore point may be at least `from` and below `until`. */
static bool snapshot_may_exist(const struct lsm_horizon *horizon, uint64_t from, uint64_t until) {
    if (until > lsm_horizon_open_from(horizon)) return true;
    if (!PLANTED(LSM_IGNORE_POINT) &&
        timestamps_have(horizon->points.timestamps, horizon->points.count, from, until))
        return true;
    return !PLANTED(LSM_IGNORE_SNAPSHOT) &&
           timestamps_have(horizon->snapshots, horizon->snapshot_count, from, until);
}

static bool older_may_have(const struct merge_task *task, struct slice key) {
    if (PLANTED(LSM_DROP_TOMBSTONE)) return false;
    if (task->keeps_tombstones) return true;
    for (uint32_t i = 0; i < task->older_count; i++) {
        const struct sorted_run *run = &task->older[i];
        const uint32_t at = sorted_run_find(run, key);
        if (at < run->count && slice_compare(run->files[at]->first_key, key) <= 0) return true;
    }
    return false;
}

static void tombstone_defer(struct merge *merge, const struct lsm_version *version) {
    merge->deferred = array_grow(&merge->arena, merge->deferred, merge->deferred_count,
                                 &merge->deferred_capacity, sizeof *merge->deferred);
    merge->deferred[merge->deferred_count++] = (struct lsm_version){
        .timestamp = version->timestamp, .position = version->position, .is_tombstone = true};
}

static enum status merge_entry(struct merge *merge, struct file_entry *entry) {
    const uint64_t space = full_key_space(entry->full_key);
    if (space != merge->space.id) space_enter(merge, space);
    if (!merge->space.is_live) return STATUS_OK;
    const struct lsm_version *version = &entry->version;
    const uint64_t until = merge->newer_timestamp;
    merge->newer_timestamp = version->timestamp;
    if (!entry->has_newer) {
        merge->is_key_written = false;
        merge->deferred_count = 0;
        if (merge->task->dead != NULL &&
            !lsm_version_is_dead(version, lsm_horizon_oldest(&merge->task->horizon)))
            dead_ranges_cut(merge->task->dead, entry->full_key);
    } else if (!snapshot_may_exist(&merge->task->horizon, version->timestamp, until)) {
        return STATUS_OK;
    }
    struct lsm_expiry expiry = {.slot_number = merge->space.expiry_slot_number};
    if (merge->space.table != NULL && !version->is_tombstone)
        expiry.value = row_rewrite(merge, entry);
    if (version->is_tombstone && !older_may_have(merge->task, entry->full_key)) {
        tombstone_defer(merge, version);
        return STATUS_OK;
    }
    const enum status status = output_add(merge, entry);
    if (expiry.slot_number != 0) file_writer_note_expiry(merge->writer, expiry);
    return status;
}

/* ---- the task ---- */

static enum status merge_all(struct merge *merge, struct task_disk *disk) {
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        struct file_entry entry;
        status = merge_input_next(merge->input, &entry);
        if (status != STATUS_OK) break;
        task_note_work(disk, ENTRY_WORK_BYTES + entry.full_key.size + entry.version.value.size);
        status = merge_entry(merge, &entry);
    }
    if (status != STATUS_END) return status;
    if (merge->output == NULL) return STATUS_OK;
    return file_writer_finish(merge->writer, merge->descriptions);
}

enum status merge_task_run(struct disk_task *task, struct task_disk *disk, struct buffer *result) {
    struct merge merge = {.task = CONTAINER_OF(task, struct merge_task, task),
                          .descriptions = result};
    arena_open(&merge.arena, disk->source, 0);
    arena_open(&merge.space_arena, disk->source, 0);
    arena_open(&merge.row_arena, disk->source, 0);
    merge.input = merge_input_open(merge.task, disk, &merge.arena);
    merge.writer = file_writer_open(disk, merge.task->block_bytes, &merge.arena);
    if (merge.task->summarizes) file_writer_summarize(merge.writer);
    const enum status status = merge_all(&merge, disk);
    if (status != STATUS_OK) {
        result->size = 0;
        buffer_append_le64(result, merge.output_count);
        buffer_append_le64(result, merge_input_damaged(merge.input));
    }
    merge_input_close(merge.input);
    arena_close(&merge.row_arena);
    arena_close(&merge.space_arena);
    arena_close(&merge.arena);
    return status;
}

struct merge_failure merge_failure_of(struct slice result) {
    struct reader reader = reader_of(result);
    const uint64_t begun_count = reader_u64(&reader);
    return (struct merge_failure){begun_count, reader_u64(&reader)};
}
