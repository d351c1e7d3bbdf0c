/* recovery.c: the state machine of crash recovery.
 *
 *   listing -> probing -> loading -> restoring -> replaying -> searching -> completing -> finished
 *                            ^-----------'         v     ^
 *                                                  applying         any -> refusing or damaged
 *
 * recovery_load.c loads the checkpoint. recovery_replay.c replays the log and searches past its end
 * for evidence of damage. This file lists and probes the files, and finally hands them to the redo
 * log and the checkpoint writer.
 *
 *   (RECOVERY-1) Recovery uses the newest intact checkpoint. If a checkpoint turns out to be
 *       damaged, recovery starts again with an older one. The log must reach back to that
 *       checkpoint, or else the store is damaged.
 *   - Damage is never skipped. A successful recovery has restored everything that was synced.
 *   - Data that exceeds a limit, such as --memory, is not damage. Recovery refuses to start and
 *     says which limit it was.
 *   - Only one read is in flight. Recovery needs memory for that read and for one decompressed
 *     block.
 */
#include "storage/log/recovery_private.h"

#include <inttypes.h>

#define TO_FAILURE (TO(RECOVERY_REFUSING) | TO(RECOVERY_DAMAGED))

static const struct machine_state states[] = {
    [RECOVERY_LISTING] = {"listing", TO(RECOVERY_PROBING) | TO(RECOVERY_DAMAGED)},
    [RECOVERY_PROBING] = {"probing", TO(RECOVERY_LOADING) | TO(RECOVERY_REFUSING)},
    [RECOVERY_LOADING] = {"loading", TO(RECOVERY_RESTORING) | TO(RECOVERY_REPLAYING) |
                                         TO(RECOVERY_LOADING) | TO(RECOVERY_COMPLETING) |
                                         TO_FAILURE},
    [RECOVERY_RESTORING] = {"restoring",
                            TO(RECOVERY_REPLAYING) | TO(RECOVERY_LOADING) | TO_FAILURE},
    [RECOVERY_APPLYING] = {"applying", TO(RECOVERY_REPLAYING) | TO_FAILURE},
    [RECOVERY_REPLAYING] = {"replaying",
                            TO(RECOVERY_APPLYING) | TO(RECOVERY_SEARCHING) | TO_FAILURE},
    [RECOVERY_SEARCHING] = {"searching", TO(RECOVERY_COMPLETING) | TO_FAILURE},
    [RECOVERY_COMPLETING] = {"completing", TO(RECOVERY_FINISHED) | TO_FAILURE},
    [RECOVERY_FINISHED] = {"finished", 0},
    [RECOVERY_REFUSING] = {"refusing", 0},
    [RECOVERY_DAMAGED] = {"damaged", 0},
};

struct recovery *recovery_open(struct arena *arena, const struct recovery_options *options,
                               struct effects *out) {
    CHECK(options->redo != NULL && options->checkpoint != NULL);
    struct recovery *recovery = arena_new(arena, struct recovery);
    recovery->options = *options;
    recovery->arena = arena;
    recovery->compressor = compressor_open(options->source);
    arena_open(&recovery->block_arena, options->source, 0);
    machine_open(&recovery->machine, states, RECOVERY_LISTING);
    struct disk_op op = {.kind = DISK_LIST, .tag = disk_tag(DISK_TAG_RECOVERY, 0)};
    effects_disk(out, &op);
    return recovery;
}

void recovery_close(struct recovery *recovery) {
    CHECK(recovery->compressor != NULL);
    arena_close(&recovery->block_arena);
    compressor_close(recovery->compressor);
    recovery->compressor = NULL;
}

void recovery_read(struct recovery *recovery, struct effects *out) {
    struct recovery_place *place = &recovery->place;
    CHECK(place->file_index < recovery->file_count);
    CHECK(place->size > 0);
    struct disk_op op = {.kind = DISK_READ,
                         .tag = disk_tag(DISK_TAG_RECOVERY, 0),
                         .file = recovery->files[place->file_index].file,
                         .offset = place->offset,
                         .size = place->size};
    effects_disk(out, &op);
}

void recovery_damaged(struct recovery *recovery, const char *text) {
    CHECK(recovery->reason == NULL);
    if (recovery->place.file_index < recovery->file_count) {
        const struct disk_file *file = &recovery->files[recovery->place.file_index].file;
        const char *kind = file->kind == DISK_LOG ? "redo" : "checkpoint";
        recovery->reason = arena_printf(
            recovery->arena,
            "%s (%s file %" PRIu64 " near byte %" PRIu64 ", end of the log at LSN %" PRIu64 ")",
            text, kind, file->number, recovery->place.offset, recovery->end_lsn);
    } else {
        recovery->reason = text;
    }
    machine_move(&recovery->machine, RECOVERY_DAMAGED);
    CHECK(recovery->reason != NULL);
}

void recovery_refuse(struct recovery *recovery, enum status status) {
    CHECK(recovery->reason == NULL);
    switch (status) {
    case STATUS_FULL:
        recovery->reason = "the data dictionary needs more memory than this daemon has. Start it "
                           "with a larger --memory.";
        break;
    case STATUS_BUSY:
        recovery->reason = "the redo log holds more prepared transactions or tables than the "
                           "limits of this release allow. Run the release that wrote it.";
        break;
    case STATUS_TOO_LARGE:
        recovery->reason =
            "a stored row is larger than this release supports. Run the release that wrote it.";
        break;
    case STATUS_UNSUPPORTED:
        recovery->reason = "the redo log or the checkpoint has another format than this release "
                           "reads. Nothing was changed. Run the release that wrote it.";
        break;
    default: UNREACHABLE(); /* any other status is one that recovery_is_refusal rejects */
    }
    recovery->refusal = status;
    machine_move(&recovery->machine, RECOVERY_REFUSING);
}

bool recovery_met_other_format(const struct recovery *recovery) {
    return recovery->refusal == STATUS_UNSUPPORTED;
}

/* ---- listing and probing the files ---- */

static bool probe_next(struct recovery *recovery, struct effects *out) {
    struct recovery_place *place = &recovery->place;
    while (place->file_index < recovery->file_count &&
           recovery->files[place->file_index].file.kind != DISK_LOG) {
        place->file_index++;
    }
    if (place->file_index == recovery->file_count) return false;
    place->offset = 0;
    place->size = BATCH_HEADER_BYTES;
    recovery_read(recovery, out);
    CHECK(place->file_index < recovery->file_count);
    return true;
}

static void on_listed(struct recovery *recovery, const struct disk_done *done,
                      struct effects *out) {
    CHECK(done->kind == DISK_LIST);
    if (done->status != STATUS_OK) {
        recovery_damaged(recovery, "the folder redo is missing or unreadable");
        return;
    }
    recovery->files = arena_array(recovery->arena, struct found_file, done->listed_count + 1);
    for (uint32_t i = 0; i < done->listed_count; i++) {
        const struct disk_listed *listed = &done->listed[i];
        recovery->has_sorted_files |= listed->file.kind == DISK_SORTED;
        if (listed->file.kind == DISK_SORTED) continue;
        recovery->files[recovery->file_count++] =
            (struct found_file){.file = listed->file, .bytes = listed->size};
        recovery->totals.file_bytes += listed->size;
    }
    recovery->place = (struct recovery_place){0};
    machine_move(&recovery->machine, RECOVERY_PROBING);
    if (!probe_next(recovery, out)) recovery_load(recovery, out);
    CHECK(recovery->machine.state != RECOVERY_LISTING);
}

/* Resolves the case that `file` and another log file both claim to hold the same segment. The file
 * of the later epoch (run of the store) wins. The other one is left over from an incomplete write
 * at the log's end, which an earlier recovery discarded. */
static void drop_duplicate_segment(struct recovery *recovery, struct found_file *file) {
    for (uint32_t i = 0; i < recovery->file_count; i++) {
        struct found_file *other = &recovery->files[i];
        if (other == file || other->first.lsn != file->first.lsn) continue;
        if (other->is_bad || other->file.kind != DISK_LOG) continue;
        CHECK(other->first.lsn > 0);
        struct found_file *older = other->first.epoch > file->first.epoch ? file : other;
        older->is_bad = true;
    }
}

static void on_probed(struct recovery *recovery, const struct disk_done *done,
                      struct effects *out) {
    struct found_file *file = &recovery->files[recovery->place.file_index];
    uint32_t segment_bytes = recovery->options.redo->map.segment_bytes;
    CHECK(file->file.kind == DISK_LOG);
    file->is_bad = true;
    if (done->status == STATUS_OK && done->bytes.size >= BATCH_HEADER_BYTES) {
        struct batch first;
        enum status status = batch_read_header(done->bytes, &first);
        if (status == STATUS_UNSUPPORTED) {
            /* A newer format is not damage (RECOVERY-REPLAY-5). */
            recovery_refuse(recovery, status);
            return;
        }
        if (status == STATUS_OK && first.lsn % segment_bytes == 0 && first.lsn > 0) {
            file->first = first;
            file->is_bad = false;
            recovery->epoch_max = MAX(recovery->epoch_max, first.epoch);
            drop_duplicate_segment(recovery, file);
        }
    }
    recovery->place.file_index++;
    if (!probe_next(recovery, out)) recovery_load(recovery, out);
}

/* ---- finishing ---- */

static uint64_t log_file_number_max(const struct recovery *recovery) {
    uint64_t number = 0;
    for (uint32_t i = 0; i < recovery->file_count; i++) {
        const struct disk_file *file = &recovery->files[i].file;
        CHECK(file->number > 0);
        if (file->kind == DISK_LOG) number = MAX(number, file->number);
    }
    return number;
}

/* Sets the end LSN of each segment. It comes from the next segment's first batch, whose `follows`
 * field is the LSN at which the preceding batch ended. */
static void set_segment_ends(struct recovery *recovery) {
    struct redo_map *map = &recovery->options.redo->map;
    for (uint32_t i = 0; i < recovery->file_count; i++) {
        const struct found_file *file = &recovery->files[i];
        if (file->is_bad || file->first.lsn == 0) continue;
        struct redo_segment *before = redo_map_segment(map, file->first.follows - 1);
        if (before == NULL || redo_map_segment(map, file->first.lsn) == NULL) continue;
        CHECK(before->number * map->segment_bytes < file->first.lsn);
        if (before->number + 1 == file->first.lsn / map->segment_bytes) {
            before->end = file->first.follows;
        }
    }
    CHECK(map->segment_count <= recovery->file_count);
}

/* Gives the segments up to the end of the log to the redo log. Every other file except the loaded
 * checkpoint is obsolete, and is removed when the next checkpoint is published. */
static void hand_over_files(struct recovery *recovery) {
    struct redo_map *map = &recovery->options.redo->map;
    uint64_t last = recovery->end_lsn == 0 ? 0 : (recovery->end_lsn - 1) / map->segment_bytes;
    map->file_number_next = log_file_number_max(recovery) + 1;
    for (uint32_t i = 0; i < recovery->file_count; i++) {
        const struct found_file *file = &recovery->files[i];
        struct redo_segment segment = {.number = file->first.lsn / map->segment_bytes,
                                       .file_number = file->file.number,
                                       .file_bytes = file->bytes,
                                       .end = file->first.lsn + map->segment_bytes};
        bool is_live = file->file.kind == DISK_LOG && !file->is_bad && segment.number <= last &&
                       file->bytes <= map->segment_bytes;
        if (i == recovery->last_file) segment.end = recovery->end_lsn;
        if (is_live && redo_map_adopt_segment(map, &segment)) continue;
        bool is_taken =
            file->file.kind == DISK_CHECKPOINT && file->file.number == recovery->head.number;
        if (!is_taken)
            checkpoint_adopt_obsolete(recovery->options.checkpoint, file->file, file->bytes);
    }
    set_segment_ends(recovery);
    CHECK(map->file_number_next > log_file_number_max(recovery));
}

static void finish(struct recovery *recovery, struct effects *out) {
    struct redo *redo = recovery->options.redo;
    CHECK(recovery->reason == NULL);
    if (recovery->head.number > 0) {
        uint64_t bytes = recovery->files[recovery->checkpoint_file].bytes;
        checkpoint_adopt(recovery->options.checkpoint, &recovery->head, bytes);
    } else {
        checkpoint_adopt_log(recovery->options.checkpoint, redo->map.segment_bytes);
    }
    hand_over_files(recovery);
    uint64_t lsn = recovery->end_lsn > 0 ? recovery->end_lsn : redo->map.segment_bytes;
    machine_move(&recovery->machine, RECOVERY_FINISHED);
    redo_start(redo, lsn, recovery->epoch_max + 1, out);
    CHECK(redo->epoch > recovery->epoch);
}

/* Tells the shards, through a made-up CONFIRMED record, that they may apply their logs up to the
 * newest position in the checkpoint. That is safe, because a checkpoint holds only changes that all
 * in-sync replicas had stored. */
static enum status confirm_items(struct recovery *recovery) {
    const struct recovery_sink *sink = &recovery->options.sink;
    struct redo *redo = recovery->options.redo;
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        struct record note;
        if (!redo_recovered_confirmed(redo, i, &note)) continue;
        enum status status = sink->apply_record(sink->context, &note, SLICE_EMPTY);
        if (status != STATUS_OK) return status;
        CHECK(note.position <= redo_appended_position(redo, note.shard));
    }
    return STATUS_OK;
}

void recovery_log_done(struct recovery *recovery) {
    struct redo *redo = recovery->options.redo;
    if (!redo_recovered_is_whole(redo)) {
        recovery_damaged(recovery,
                         "the redo log is damaged: it lacks records that the checkpoint contains");
        return;
    }
    enum status status = confirm_items(recovery);
    if (recovery_is_refusal(status)) {
        recovery_refuse(recovery, status);
        return;
    }
    if (status != STATUS_OK) {
        recovery_damaged(recovery, "the redo log is damaged: a record cannot be applied");
        return;
    }
    machine_move(&recovery->machine, RECOVERY_COMPLETING);
}

void recovery_restart(struct recovery *recovery, struct effects *out) {
    CHECK(recovery->place.file_index < recovery->file_count);
    CHECK(recovery->files[recovery->place.file_index].is_bad);
    recovery->totals.checkpoints_damaged++;
    recovery->options.sink.forget(recovery->options.sink.context);
    checkpoint_forget_loaded(recovery->options.checkpoint);
    redo_recovered_forget(recovery->options.redo);
    recovery_load(recovery, out);
}

/* ---- events ---- */

static enum recovery_outcome outcome(const struct recovery *recovery) {
    CHECK(recovery->machine.state <= RECOVERY_DAMAGED);
    if (recovery->machine.state == RECOVERY_FINISHED) return RECOVERY_DONE;
    if (recovery->machine.state == RECOVERY_REFUSING) return RECOVERY_REFUSED;
    return recovery->machine.state == RECOVERY_DAMAGED ? RECOVERY_CORRUPT : RECOVERY_RUNNING;
}

static void on_done(struct recovery *recovery, const struct disk_done *done, struct effects *out) {
    CHECK(done->kind == DISK_LIST || done->kind == DISK_READ);
    recovery->totals.read_bytes += done->bytes.size;
    switch ((enum recovery_state)recovery->machine.state) {
    case RECOVERY_LISTING: on_listed(recovery, done, out); break;
    case RECOVERY_PROBING: on_probed(recovery, done, out); break;
    case RECOVERY_LOADING: recovery_on_block(recovery, done, out); break;
    case RECOVERY_REPLAYING: recovery_on_batch(recovery, done, out); break;
    case RECOVERY_SEARCHING: recovery_on_searched(recovery, done, out); break;
    case RECOVERY_RESTORING:
    case RECOVERY_APPLYING:
    case RECOVERY_COMPLETING:
    case RECOVERY_FINISHED:
    case RECOVERY_REFUSING:
    case RECOVERY_DAMAGED: break;
    }
}

static bool awaits_sink(const struct recovery *recovery) {
    const enum recovery_state state = recovery->machine.state;
    return state == RECOVERY_RESTORING || state == RECOVERY_APPLYING ||
           state == RECOVERY_COMPLETING;
}

static void drive_sink(struct recovery *recovery, struct effects *out) {
    const struct recovery_sink *sink = &recovery->options.sink;
    const enum status status = recovery->sink_status = sink->catch_up(sink->context);
    if (status == STATUS_END || status == STATUS_NOT_CACHED) return;
    if (recovery_is_refusal(status)) {
        recovery_refuse(recovery, status);
    } else if (recovery->machine.state == RECOVERY_RESTORING) {
        recovery_on_restored(recovery, status, out);
    } else if (status != STATUS_OK) {
        recovery_damaged(recovery, "the redo log is damaged: a record cannot be applied");
    } else if (recovery->machine.state == RECOVERY_APPLYING) {
        machine_move(&recovery->machine, RECOVERY_REPLAYING);
        recovery_read(recovery, out);
    } else {
        finish(recovery, out);
    }
}

enum recovery_outcome recovery_step(struct recovery *recovery, const struct event *event,
                                    struct effects *out) {
    CHECK(recovery->compressor != NULL);
    if (event->kind == EVENT_DISK_DONE && disk_tag_owner(event->disk_done.tag) == DISK_TAG_RECOVERY)
        on_done(recovery, &event->disk_done, out);
    if (awaits_sink(recovery)) drive_sink(recovery, out);
    return outcome(recovery);
}

uint64_t recovery_deadline_us(const struct recovery *recovery) {
    return awaits_sink(recovery) && recovery->sink_status != STATUS_NOT_CACHED ? 0 : UINT64_MAX;
}

const char *recovery_reason(const struct recovery *recovery) {
    return recovery->reason == NULL ? "" : recovery->reason;
}

struct recovery_totals recovery_totals(const struct recovery *recovery) {
    CHECK(recovery != NULL);
    return recovery->totals;
}
