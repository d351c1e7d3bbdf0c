/* recovery_load.c: the phase of recovery that loads a checkpoint.
 *
 *   (RECOVERY-LOAD-1) The blocks must be in order, intact, and belong to this checkpoint. The first
 *       must begin with HEAD and the last must end with TAIL. Otherwise the file is damaged, and
 *       recovery tries an older one (RECOVERY-1). Only complete files are published, so a crash
 *       cannot explain such damage.
 *   (RECOVERY-LOAD-2) The items of a block go to the sink as soon as the block is verified. If a
 *       later block is damaged, the sink discards everything.
 *   (RECOVERY-LOAD-3) If there is no checkpoint, the log must be complete from its very first LSN.
 *   (RECOVERY-LOAD-4) An intact block with an unknown item or format is not damage. Recovery
 *       refuses the files, instead of trying an older checkpoint.
 */
#include "storage/log/recovery_private.h"

static void replay_from(struct recovery *recovery, uint64_t lsn, struct effects *out) {
    CHECK(lsn > 0);
    recovery->lsn = recovery->end_lsn = lsn;
    recovery->is_first = true;
    recovery->epoch = 0;
    recovery->last_file = UINT32_MAX;
    machine_move(&recovery->machine, RECOVERY_REPLAYING);
    recovery_replay(recovery, out);
}

/* Continues when no usable checkpoint is left. If there never was one, replays the log from its
 * beginning (RECOVERY-LOAD-3). Otherwise reports damage. */
static void without_checkpoint(struct recovery *recovery, uint32_t bad_count, struct effects *out) {
    recovery->checkpoint_file = recovery->file_count;
    recovery->place.file_index = recovery->file_count;
    const struct recovery_sink *sink = &recovery->options.sink;
    if (bad_count > 0 && sink->tolerate != NULL && sink->tolerate(sink->context)) {
        for (uint32_t i = 0; i < recovery->file_count; i++)
            if (recovery->files[i].file.kind == DISK_CHECKPOINT) recovery->files[i].is_bad = false;
        recovery->totals.checkpoints_damaged = 0;
        recovery_load(recovery, out);
        return;
    }
    if (bad_count > 0) {
        recovery_damaged(recovery, "every checkpoint is damaged or incomplete");
        return;
    }
    for (uint32_t i = 0; i < recovery->file_count; i++) {
        const struct found_file *file = &recovery->files[i];
        CHECK(file->file.kind == DISK_LOG);
        replay_from(recovery, recovery->options.redo->map.segment_bytes, out);
        return;
    }
    if (recovery->has_sorted_files) {
        recovery_damaged(recovery, "the redo log and the checkpoints are missing");
        return;
    }
    recovery->end_lsn = 0; /* the directory is empty */
    recovery->last_file = UINT32_MAX;
    recovery_log_done(recovery);
}

static void load_read(struct recovery *recovery, struct effects *out) {
    CHECK(recovery->machine.state == RECOVERY_LOADING);
    recovery->place.size = MAX(recovery->bytes_wanted, RECOVERY_READ_BYTES);
    CHECK(recovery->place.file_index == recovery->checkpoint_file);
    recovery_read(recovery, out);
}

void recovery_load(struct recovery *recovery, struct effects *out) {
    uint32_t best = recovery->file_count;
    uint32_t bad_count = 0;
    machine_move(&recovery->machine, RECOVERY_LOADING);
    for (uint32_t i = 0; i < recovery->file_count; i++) {
        const struct found_file *file = &recovery->files[i];
        CHECK(file->file.number > 0);
        if (file->file.kind != DISK_CHECKPOINT) continue;
        bad_count += file->is_bad;
        if (file->is_bad) continue;
        if (best == recovery->file_count || recovery->files[best].file.number < file->file.number) {
            best = i;
        }
    }
    recovery->head = (struct item_head){0};
    recovery->tail = (struct item_tail){0};
    recovery->block_index = 0;
    recovery->bytes_wanted = 0;
    recovery->is_in_shard = false;
    recovery->end_lsn = 0;
    if (best == recovery->file_count) {
        without_checkpoint(recovery, bad_count, out);
        return;
    }
    recovery->checkpoint_file = best;
    recovery->place = (struct recovery_place){.file_index = best};
    load_read(recovery, out);
}

static void load_failed(struct recovery *recovery, struct effects *out) {
    CHECK(!recovery->files[recovery->checkpoint_file].is_bad);
    recovery->files[recovery->checkpoint_file].is_bad = true;
    recovery->place.file_index = recovery->checkpoint_file;
    recovery_restart(recovery, out);
}

static enum status begin_shard(struct recovery *recovery, const struct item_shard *shard) {
    struct redo *redo = recovery->options.redo;
    if (recovery->is_in_shard) return STATUS_CORRUPT;
    recovery->is_in_shard = true;
    recovery->shard = shard->shard;
    CHECK(redo->writer.state == REDO_RECOVERING);
    return redo_recovered_shard(redo, shard->shard, shard->term, shard->position);
}

static enum status end_shard(struct recovery *recovery, const struct item_shard_end *end) {
    if (!recovery->is_in_shard || recovery->shard != end->shard) return STATUS_CORRUPT;
    recovery->is_in_shard = false;
    return redo_recovered_reach(recovery->options.redo, end->shard, end->position);
}

static enum status take_head(struct recovery *recovery, const struct item_head *head) {
    const struct disk_file *file = &recovery->files[recovery->checkpoint_file].file;
    CHECK(file->kind == DISK_CHECKPOINT);
    if (head->format != FORMAT_LEVEL) return STATUS_UNSUPPORTED;
    bool fits = head->number == file->number && head->start_lsn > 0 && recovery->head.number == 0;
    if (!fits) return STATUS_CORRUPT;
    recovery->head = *head;
    return STATUS_OK;
}

static enum status take_item(struct recovery *recovery, const struct item *item) {
    const struct recovery_sink *sink = &recovery->options.sink;
    if (item->kind == ITEM_HEAD) return take_head(recovery, &item->head);
    /* Every item must lie between the checkpoint's header and trailer (RECOVERY-LOAD-1). */
    if (recovery->head.number == 0 || recovery->tail.end_lsn != 0) return STATUS_CORRUPT;
    CHECK(item->kind != 0);
    enum status status = STATUS_OK;
    switch ((enum item_kind)item->kind) {
    case ITEM_TAIL:
        recovery->tail = item->tail;
        return recovery->is_in_shard || item->tail.end_lsn == 0 ? STATUS_CORRUPT : STATUS_OK;
    case ITEM_FLOOR: return redo_recovered_floor(recovery->options.redo, &item->floor);
    case ITEM_SHARD: status = begin_shard(recovery, &item->shard); break;
    case ITEM_SHARD_END: status = end_shard(recovery, &item->shard_end); break;
    case ITEM_FILE:
        if (recovery->is_in_shard) break;
        return checkpoint_adopt_older_file(recovery->options.checkpoint, &item->file);
    case ITEM_HEAD:
    case ITEM_TABLE:
    case ITEM_PREPARED:
    case ITEM_PART:
    case ITEM_CHAIN:
    case ITEM_OUTCOME:
    case ITEM_LOW_WATERMARK:
    case ITEM_ENDED:
    case ITEM_TERM:
    case ITEM_PAST:
    case ITEM_PAST_LIMITS:
    case ITEM_COUNTER:
    case ITEM_NAMED_LOCK:
    case ITEM_INHERITED_RANGES:
    case ITEM_MOVE:
    case ITEM_BINLOG:
    case ITEM_SEQUENCE: status = recovery->is_in_shard ? STATUS_OK : STATUS_CORRUPT; break;
    case ITEM_IDENTITY:
    case ITEM_REVISION: status = recovery->is_in_shard ? STATUS_CORRUPT : STATUS_OK; break;
    }
    if (status != STATUS_OK) return status;
    recovery->totals.item_count++;
    bool is_of_store = item->kind == ITEM_REVISION || item->kind == ITEM_IDENTITY;
    return sink->apply_item(sink->context, is_of_store ? 0 : recovery->shard, item);
}

/* Decompresses a verified checkpoint block and passes its items to the shards, through the
 * callbacks of the recovery sink (RECOVERY-LOAD-2). */
static enum status take_block(struct recovery *recovery, const struct block *block,
                              struct slice bytes) {
    struct slice items;
    struct item item;
    CHECK(block->index == recovery->block_index);
    arena_reset(&recovery->block_arena);
    enum status status =
        block_unpack(block, bytes, recovery->compressor, &recovery->block_arena, &items);
    while (status == STATUS_OK) {
        status = item_next(&items, &item);
        if (status == STATUS_END) break;
        if (status == STATUS_OK) status = take_item(recovery, &item);
    }
    if (recovery_is_refusal(status)) return status;
    if (status != STATUS_END) return STATUS_CORRUPT;
    recovery->block_index++;
    bool has_tail = recovery->tail.end_lsn != 0;
    if (has_tail != (block->is_last == 1)) return STATUS_CORRUPT;
    if (has_tail && recovery->tail.block_count != recovery->block_index) return STATUS_CORRUPT;
    CHECK(recovery->head.number != 0 || recovery->block_index > 0);
    return STATUS_OK;
}

/* Loads the complete blocks in `bytes`. Returns OK after the checkpoint's last block, END if more
 * bytes must be read, CORRUPT for damage, or the sink's status if it has no room. */
static enum status take_blocks(struct recovery *recovery, struct slice bytes) {
    while (recovery->tail.end_lsn == 0) {
        struct block block;
        recovery->bytes_wanted = BLOCK_HEADER_BYTES;
        if (bytes.size < BLOCK_HEADER_BYTES) return STATUS_END;
        if (block_read_header(bytes, &block) != STATUS_OK) return STATUS_CORRUPT;
        const struct disk_file *file = &recovery->files[recovery->checkpoint_file].file;
        if (block.number != file->number || block.index != recovery->block_index) {
            return STATUS_CORRUPT;
        }
        recovery->bytes_wanted = BLOCK_HEADER_BYTES + (uint64_t)block.stored_bytes;
        if (bytes.size < recovery->bytes_wanted) return STATUS_END;
        if (!block_is_intact(&block, bytes)) return STATUS_CORRUPT;
        enum status status = take_block(recovery, &block, bytes);
        if (status != STATUS_OK) return status;
        CHECK(recovery->bytes_wanted > BLOCK_HEADER_BYTES);
        recovery->place.offset += recovery->bytes_wanted;
        bytes = slice_part(bytes, recovery->bytes_wanted, bytes.size - recovery->bytes_wanted);
    }
    return STATUS_OK;
}

void recovery_on_block(struct recovery *recovery, const struct disk_done *done,
                       struct effects *out) {
    CHECK(recovery->place.file_index == recovery->checkpoint_file);
    if (done->status != STATUS_OK) {
        load_failed(recovery, out);
        return;
    }
    bool at_end = done->bytes.size < recovery->place.size;
    enum status status = take_blocks(recovery, done->bytes);
    if (recovery_is_refusal(status)) {
        recovery_refuse(recovery, status);
    } else if (status == STATUS_CORRUPT || (status == STATUS_END && at_end)) {
        load_failed(recovery, out); /* the file is damaged or truncated (RECOVERY-LOAD-1) */
    } else if (status == STATUS_END) {
        load_read(recovery, out);
    } else {
        CHECK(recovery->tail.end_lsn > 0);
        machine_move(&recovery->machine, RECOVERY_RESTORING);
    }
}

void recovery_on_restored(struct recovery *recovery, enum status status, struct effects *out) {
    if (status == STATUS_OK)
        replay_from(recovery, recovery->head.start_lsn, out);
    else
        load_failed(recovery, out); /* The older checkpoint may not need the damaged file. */
}
