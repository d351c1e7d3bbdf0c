/* feed_disk.c: reads the redo log for a binlog node whose next records are no longer in memory.
 *
 *     closed --> open <--> reading
 *        ^--------'-----------'      the node has caught up, or asks for another position
 *
 * One read may return more records than one reply takes. The rest stays in memory, because a reader
 * cannot go back without scanning from an earlier entry of the log's sparse index.
 */
#include "storage/feed/private.h"

#include "storage/log/redo.h"

static const struct machine_state states[] = {
    [FEED_DISK_CLOSED] = {"closed", TO(FEED_DISK_OPEN)},
    [FEED_DISK_OPEN] = {"open", TO(FEED_DISK_READING) | TO(FEED_DISK_CLOSED)},
    [FEED_DISK_READING] = {"reading", TO(FEED_DISK_OPEN) | TO(FEED_DISK_CLOSED)},
};

void feed_disk_open(struct feed_disk *disk, struct chunk_source *source) {
    *disk = (struct feed_disk){0};
    machine_open(&disk->machine, states, FEED_DISK_CLOSED);
    arena_open(&disk->unsent_arena, source, 0);
}

void feed_disk_close(struct shard *shard, struct feed_disk *disk) {
    if (disk->machine.state == FEED_DISK_CLOSED) return;
    redo_reader_close(shard->store->redo, disk->reader);
    machine_move(&disk->machine, FEED_DISK_CLOSED);
    disk->unsent = SLICE_EMPTY;
    arena_close(&disk->unsent_arena);
    arena_open(&disk->unsent_arena, shard->store->options.source, 0);
}

/* Returns the leading records that lie in `range`. It is at least one, whatever its size. */
static struct slice records_within(struct slice records, const struct feed_range *range,
                                   uint32_t *count_out) {
    size_t size = 0;
    uint32_t count = 0;
    while (size < records.size && range->first + count <= range->last) {
        size_t next = record_frame(slice_part(records, size, records.size - size));
        CHECK(next > 0);
        if (count > 0 && size + next > range->bytes_max) break;
        size += next;
        count++;
    }
    *count_out = count;
    return slice_part(records, 0, size);
}

static enum status disk_begin(struct shard *shard, struct feed_disk *disk, uint64_t position) {
    enum status status = redo_reader_open(shard->store->redo, shard->id, position, &disk->reader);
    if (status != STATUS_OK) return status;
    redo_reader_hold_nothing(shard->store->redo, disk->reader);
    machine_move(&disk->machine, FEED_DISK_OPEN);
    disk->next = position;
    disk->has_read = false;
    return STATUS_OK;
}

/* Closes a reader that has failed. Returns OK if a new reader may still find the records. */
static enum status disk_fail(struct shard *shard, struct feed_disk *disk, enum status status,
                             struct effects *out) {
    bool has_read = disk->has_read;
    feed_disk_close(shard, disk);
    if (status == STATUS_END) return STATUS_BUSY;
    /* The log was trimmed or truncated during the read, but the wanted records may remain. */
    if (status == STATUS_NOT_FOUND) return has_read ? STATUS_OK : STATUS_NOT_FOUND;
    effects_log(out, LOG_LEVEL_ERROR,
                SLICE_LITERAL("a part of the redo log cannot be read back, so the binlog must get "
                              "it from another replica. Check this daemon's disk."));
    store_want_checkpoint(shard->store); /* Recovery must not need the damaged part. */
    return STATUS_NOT_FOUND;
}

/* Takes the result of the read in flight. Returns END if that has not completed. */
static enum status disk_take(struct shard *shard, struct feed_disk *disk, struct effects *out) {
    struct redo_piece piece;
    if (!redo_reader_take(shard->store->redo, disk->reader, &piece)) return STATUS_END;
    if (piece.status != STATUS_OK) return disk_fail(shard, disk, piece.status, out);
    machine_move(&disk->machine, FEED_DISK_OPEN);
    disk->has_read = true;
    if (piece.record_count == 0) return STATUS_OK;
    CHECK(piece.first_position == disk->next);
    /* Drop records that are not durable, because a new primary may replace them (LOG-FEED-1). */
    const struct feed_range range = {piece.first_position, disk->durable, SIZE_MAX};
    uint32_t count;
    arena_reset(&disk->unsent_arena);
    disk->unsent = arena_copy(&disk->unsent_arena, records_within(piece.records, &range, &count));
    disk->unsent_position = piece.first_position;
    disk->next += piece.record_count;
    return STATUS_OK;
}

void feed_disk_collect(struct shard *shard, struct feed_disk *disk, struct effects *out) {
    CHECK(disk->machine.state == FEED_DISK_READING);
    (void)disk_take(shard, disk, out); /* After a failure, the next request opens a new reader. */
}

enum status feed_disk_read(struct shard *shard, struct feed_disk *disk,
                           const struct feed_range *range, struct log_records *reply_out,
                           struct effects *out) {
    CHECK(range->first <= range->last);
    uint64_t offered = disk->unsent.size > 0 ? disk->unsent_position : disk->next;
    if (offered != range->first) feed_disk_close(shard, disk);
    disk->durable = range->last;
    /* The loop ends at the latest when it has started a read of the disk. */
    enum status status = STATUS_OK;
    while (status == STATUS_OK && disk->unsent.size == 0) {
        switch ((enum feed_disk_state)disk->machine.state) {
        case FEED_DISK_CLOSED: status = disk_begin(shard, disk, range->first); break;
        case FEED_DISK_OPEN:
            machine_move(&disk->machine, FEED_DISK_READING);
            redo_reader_next(shard->store->redo, disk->reader, out);
            break;
        case FEED_DISK_READING: status = disk_take(shard, disk, out); break;
        }
    }
    if (status != STATUS_OK) return status;
    struct slice records = records_within(disk->unsent, range, &reply_out->record_count);
    reply_out->records = arena_copy(out->arena, records);
    disk->unsent = slice_part(disk->unsent, records.size, disk->unsent.size - records.size);
    disk->unsent_position += reply_out->record_count;
    return STATUS_OK;
}
