/* recovery_replay.c: the phase of recovery that replays the redo log and tells a torn tail from
 * damage.
 *
 * Replay follows the batches from the checkpoint's start, segment by segment. The log ends where no
 * intact batch follows, unless another segment continues from exactly that LSN. Alagappan et al.
 * describe why a crash must be told apart from corruption ("Protocol-Aware Recovery for
 * Consensus-Based Storage", FAST 2018).
 *
 *   (RECOVERY-REPLAY-1) A batch is valid if it is intact, lies at the LSN that it names, follows
 *       the previous batch, and is not from an earlier epoch than that batch (REDO-BATCH-1,
 *       REDO-BATCH-2).
 *   (RECOVERY-REPLAY-2) The log is damaged if there is evidence that more of it was once durable.
 *       The evidence is the checkpoint's end_lsn, or the synced_lsn in any batch header past the
 *       end (REDO-BATCH-3). The search reads every sector past the end in the last segment and in
 *       later segments, and all log files whose segment is unknown.
 *   (RECOVERY-REPLAY-3) Without such evidence, the bytes past the end count as a torn tail that was
 *       never reported as synced, and are discarded.
 *   (RECOVERY-REPLAY-4) An unreadable sector counts as a batch that is not intact. The search reads
 *       around it.
 *   (RECOVERY-REPLAY-5) An intact batch header or record of another format is neither a torn tail
 *       nor damage, because it may hold commits. Recovery refuses the log and leaves it unchanged.
 */
#include "storage/log/recovery_private.h"

/* Returns the index of the log file that holds segment `number`, or file_count if there is none. */
static uint32_t find_segment(const struct recovery *recovery, uint64_t number) {
    uint32_t segment_bytes = recovery->options.redo->map.segment_bytes;
    CHECK(segment_bytes > 0);
    for (uint32_t i = 0; i < recovery->file_count; i++) {
        const struct found_file *file = &recovery->files[i];
        if (file->file.kind != DISK_LOG) continue;
        if (!file->is_bad && file->first.lsn == number * segment_bytes) return i;
    }
    return recovery->file_count;
}

/* ---- searching past the end of the log ---- */

static bool search_file_counts(const struct recovery *recovery, uint32_t index) {
    const struct found_file *file = &recovery->files[index];
    CHECK(index < recovery->file_count);
    if (file->file.kind != DISK_LOG) return false;
    if (file->is_bad || index == recovery->last_file) return true;
    return file->first.lsn + recovery->options.redo->map.segment_bytes > recovery->end_lsn;
}

static void search_read(struct recovery *recovery, struct effects *out) {
    while (recovery->search_file < recovery->file_count &&
           !search_file_counts(recovery, recovery->search_file)) {
        recovery->search_file++;
    }
    if (recovery->search_file == recovery->file_count) {
        /* No file shows that the log was ever durable past its present end, so any bytes there are
         * only an incomplete write (RECOVERY-REPLAY-3). */
        recovery_log_done(recovery);
        return;
    }
    uint32_t segment_bytes = recovery->options.redo->map.segment_bytes;
    if (recovery->place.file_index != recovery->search_file) {
        const struct found_file *file = &recovery->files[recovery->search_file];
        uint64_t offset = 0;
        bool holds_end = !file->is_bad && recovery->end_lsn > file->first.lsn &&
                         recovery->end_lsn < file->first.lsn + segment_bytes;
        if (holds_end) offset = recovery->end_lsn - file->first.lsn;
        CHECK(offset % BATCH_SECTOR_BYTES == 0);
        recovery->place = (struct recovery_place){
            .file_index = recovery->search_file, .offset = offset, .size = RECOVERY_READ_BYTES};
    }
    CHECK(recovery->place.size > 0);
    recovery_read(recovery, out);
}

static void search(struct recovery *recovery, struct effects *out) {
    CHECK(recovery->machine.state == RECOVERY_REPLAYING);
    /* The checkpoint proves that more of the log was durable (RECOVERY-REPLAY-2). */
    if (recovery->tail.end_lsn > recovery->end_lsn) {
        recovery_damaged(recovery,
                         "the redo log is damaged: it ends before the end of the checkpoint");
        return;
    }
    machine_move(&recovery->machine, RECOVERY_SEARCHING);
    recovery->search_file = 0;
    recovery->place.file_index = recovery->file_count;
    search_read(recovery, out);
}

/* Returns whether a sector in `bytes` holds a batch header that proves that the log was once
 * durable past its present end (RECOVERY-REPLAY-2). */
static bool proves_damage(struct recovery *recovery, struct slice bytes) {
    for (size_t at = 0; at + BATCH_HEADER_BYTES <= bytes.size; at += BATCH_SECTOR_BYTES) {
        struct batch batch;
        if (batch_read_header(slice_part(bytes, at, bytes.size), &batch) != STATUS_OK) continue;
        CHECK(batch.lsn % BATCH_SECTOR_BYTES == 0);
        recovery->epoch_max = MAX(recovery->epoch_max, batch.epoch);
        if (batch.synced_lsn > recovery->end_lsn) return true;
    }
    return false;
}

/* Returns whether a sector in `bytes` starts a batch of another format that lies past the end of
 * the log (RECOVERY-REPLAY-5). */
static bool has_newer_format(const struct recovery *recovery, struct slice bytes) {
    for (size_t at = 0; at + BATCH_HEADER_BYTES <= bytes.size; at += BATCH_SECTOR_BYTES) {
        struct batch batch;
        enum status status = batch_read_header(slice_part(bytes, at, bytes.size), &batch);
        if (status == STATUS_UNSUPPORTED && batch.lsn >= recovery->end_lsn) return true;
    }
    return false;
}

void recovery_on_searched(struct recovery *recovery, const struct disk_done *done,
                          struct effects *out) {
    struct recovery_place *place = &recovery->place;
    CHECK(place->file_index == recovery->search_file);
    if (done->status == STATUS_CORRUPT && place->size > BATCH_SECTOR_BYTES) {
        /* Some sector is unreadable, so continue sector by sector (RECOVERY-REPLAY-4). */
        place->size = BATCH_SECTOR_BYTES;
        recovery_read(recovery, out);
        return;
    }
    if (done->status == STATUS_OK && has_newer_format(recovery, done->bytes)) {
        recovery_refuse(recovery, STATUS_UNSUPPORTED);
        return;
    }
    if (done->status == STATUS_OK && proves_damage(recovery, done->bytes)) {
        recovery_damaged(recovery, "the redo log is damaged: a part that was synced is unreadable");
        return;
    }
    uint64_t file_bytes = recovery->files[place->file_index].bytes;
    place->offset += place->size;
    if (place->offset % RECOVERY_READ_BYTES == 0) place->size = RECOVERY_READ_BYTES;
    CHECK(place->offset % BATCH_SECTOR_BYTES == 0);
    if (place->offset >= file_bytes) recovery->search_file++;
    search_read(recovery, out);
}

/* ---- replaying ---- */

/* Prepares the next read, which begins when the sink has caught up. */
static void replay_read(struct recovery *recovery) {
    CHECK(recovery->machine.state == RECOVERY_REPLAYING);
    CHECK(recovery->place.file_index < recovery->file_count);
    uint64_t offset = recovery->lsn - recovery->files[recovery->place.file_index].first.lsn;
    uint64_t left = recovery->options.redo->map.segment_bytes - offset;
    recovery->place.offset = offset;
    recovery->place.size = MIN(left, MAX(recovery->bytes_wanted, RECOVERY_READ_BYTES));
    machine_move(&recovery->machine, RECOVERY_APPLYING);
}

/* Handles the case that no intact batch is at recovery->lsn. Continues in the next segment if that
 * follows the last batch. Otherwise the log has ended, and the search for damage begins. */
static void replay_gap(struct recovery *recovery, struct effects *out) {
    uint32_t segment_bytes = recovery->options.redo->map.segment_bytes;
    uint64_t number = recovery->end_lsn / segment_bytes;
    bool at_border = recovery->end_lsn % segment_bytes == 0;
    uint32_t next = find_segment(recovery, at_border ? number : number + 1);
    CHECK(recovery->lsn >= recovery->end_lsn);
    if (next == recovery->file_count || recovery->files[next].first.lsn <= recovery->lsn ||
        recovery->files[next].first.follows != recovery->end_lsn) {
        search(recovery, out);
        return;
    }
    recovery->place.file_index = next;
    recovery->lsn = recovery->files[next].first.lsn;
    recovery->bytes_wanted = 0;
    replay_read(recovery);
}

void recovery_replay(struct recovery *recovery, struct effects *out) {
    uint32_t segment_bytes = recovery->options.redo->map.segment_bytes;
    uint64_t number = recovery->lsn / segment_bytes;
    uint32_t file = find_segment(recovery, number);
    CHECK(recovery->is_first);
    recovery->bytes_wanted = 0;
    if (file < recovery->file_count) {
        recovery->last_file = recovery->place.file_index = file;
        replay_read(recovery);
        return;
    }
    /* No file holds the segment in which the replay starts. Without a checkpoint that is not
     * damage, because the log's very first batch may never have become durable. */
    bool is_begin = recovery->head.number == 0;
    bool at_border = recovery->lsn % segment_bytes == 0;
    if (!is_begin && at_border) recovery->last_file = find_segment(recovery, number - 1);
    recovery->place.file_index = recovery->file_count;
    if (!is_begin && (!at_border || recovery->last_file == recovery->file_count)) {
        recovery_damaged(
            recovery, "the redo log is damaged: the files that follow the checkpoint are missing");
        return;
    }
    search(recovery, out);
}

static enum status replay_records(struct recovery *recovery, const struct batch *batch,
                                  struct slice payload) {
    const struct recovery_sink *sink = &recovery->options.sink;
    struct slice rest = payload, bytes;
    CHECK(payload.size == batch->payload_bytes);
    while (rest.size > 0) {
        struct redo_place place = {.batch_lsn = batch->lsn, .follows = batch->follows};
        place.lsn = batch->lsn + BATCH_HEADER_BYTES + (payload.size - rest.size);
        struct record record;
        enum status status = record_next(&rest, &bytes, &record);
        if (status == STATUS_OK) {
            status = redo_recovered_record(recovery->options.redo, &place, &record);
        }
        if (status == STATUS_END) continue;
        if (status == STATUS_UNSUPPORTED) return status; /* a newer format, and not damage */
        if (status != STATUS_OK) return STATUS_CORRUPT;
        recovery->totals.record_count++;
        if (record_is_local(&record)) bytes = SLICE_EMPTY;
        status = sink->apply_record(sink->context, &record, bytes);
        if (recovery_is_refusal(status)) return status;
        if (status != STATUS_OK) return STATUS_CORRUPT;
    }
    CHECK(rest.size == 0);
    return STATUS_OK;
}

/* Returns whether a batch header belongs at the current LSN (RECOVERY-REPLAY-1). The caller
 * verifies the payload's checksum. */
static bool batch_fits(const struct recovery *recovery, const struct batch *batch) {
    uint32_t segment_bytes = recovery->options.redo->map.segment_bytes;
    CHECK(segment_bytes > 0);
    if (batch->lsn != recovery->lsn) return false;
    if (batch->epoch < recovery->epoch) return false;
    if (!recovery->is_first && batch->follows != recovery->end_lsn) return false;
    return batch->lsn % segment_bytes + batch_bytes(batch) <= segment_bytes;
}

static enum status replay_batch(struct recovery *recovery, const struct batch *batch,
                                struct slice bytes) {
    struct redo *redo = recovery->options.redo;
    recovery->is_first = false;
    redo_recovered_batch(redo, batch->lsn);
    struct slice payload = slice_part(bytes, BATCH_HEADER_BYTES, batch->payload_bytes);
    enum status status = replay_records(recovery, batch, payload);
    recovery->epoch = batch->epoch;
    recovery->epoch_max = MAX(recovery->epoch_max, batch->epoch);
    recovery->last_file = recovery->place.file_index;
    recovery->lsn = recovery->end_lsn = batch_end(batch);
    CHECK(recovery->end_lsn > batch->lsn);
    return status;
}

/* Replays the complete batches in `bytes`. Returns OK if reading should continue at recovery->lsn,
 * END if no valid batch is there, or the error from applying a record. */
static enum status replay_batches(struct recovery *recovery, struct slice bytes) {
    CHECK(recovery->lsn >= recovery->end_lsn);
    while (bytes.size >= BATCH_HEADER_BYTES) {
        struct batch batch;
        enum status status = batch_read_header(bytes, &batch);
        if (status == STATUS_UNSUPPORTED && batch.lsn == recovery->lsn) return status;
        if (status != STATUS_OK) return STATUS_END;
        if (!batch_fits(recovery, &batch)) return STATUS_END;
        recovery->bytes_wanted = batch_bytes(&batch);
        if (bytes.size < recovery->bytes_wanted)
            return recovery->is_at_end ? STATUS_END : STATUS_OK;
        if (!batch_is_intact(&batch, bytes)) return STATUS_END;
        status = replay_batch(recovery, &batch, bytes);
        if (status != STATUS_OK) return status;
        bytes = slice_part(bytes, recovery->bytes_wanted, bytes.size - recovery->bytes_wanted);
        recovery->bytes_wanted = 0;
    }
    CHECK(bytes.size < BATCH_HEADER_BYTES);
    return recovery->is_at_end ? STATUS_END : STATUS_OK;
}

/* Retries a failed read with half the size, to get the bytes before an unreadable sector. Returns
 * false if the read is already down to one sector, or to the batch that is known to start there. */
static bool replay_read_less(struct recovery *recovery, struct effects *out) {
    struct recovery_place *place = &recovery->place;
    uint64_t least = MAX(recovery->bytes_wanted, BATCH_SECTOR_BYTES);
    CHECK(place->size > 0);
    if (place->size <= least) return false;
    uint64_t half = place->size / 2 / BATCH_SECTOR_BYTES * BATCH_SECTOR_BYTES;
    place->size = MAX(half, least);
    recovery_read(recovery, out);
    return true;
}

void recovery_on_batch(struct recovery *recovery, const struct disk_done *done,
                       struct effects *out) {
    CHECK(recovery->place.file_index < recovery->file_count);
    /* A large read can fail because of an unreadable sector that lies past the log's end and does
     * not matter. Retry with a smaller read (RECOVERY-REPLAY-4). */
    if (done->status == STATUS_CORRUPT && replay_read_less(recovery, out)) return;
    if (done->status != STATUS_OK) {
        replay_gap(recovery, out);
        return;
    }
    uint64_t segment_bytes = recovery->options.redo->map.segment_bytes;
    uint64_t file_end = recovery->place.offset + recovery->place.size;
    recovery->is_at_end = done->bytes.size < recovery->place.size || file_end == segment_bytes;
    uint64_t lsn = recovery->lsn, wanted = recovery->bytes_wanted;
    enum status status = replay_batches(recovery, done->bytes);
    bool is_stuck = recovery->lsn == lsn && recovery->bytes_wanted <= wanted;
    if (recovery_is_refusal(status)) {
        recovery_refuse(recovery, status);
    } else if (status == STATUS_CORRUPT) {
        recovery_damaged(recovery, "the redo log is damaged: its records are out of sequence");
    } else if (status == STATUS_END || is_stuck) {
        replay_gap(recovery, out);
    } else {
        CHECK(recovery->lsn > lsn || recovery->bytes_wanted > wanted);
        replay_read(recovery);
    }
}
