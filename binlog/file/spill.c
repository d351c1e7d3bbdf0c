/* spill.c: writes, reads and removes the files of large transactions. spill.h has the invariants.
 *
 * The unwritten pieces of all files share one queue, and one write or sync is in flight at a time.
 */
#include "binlog/file/spill.h"

#include "base/planted.h"
#include "binlog/file/private.h"

enum { QUEUED_PIECES_MAX = 16, FILE_PIECES_MAX = 4 };

struct spill_piece {
    struct list_link link;
    struct binlog_spill *spill;
    uint32_t size;
    uint8_t bytes[];
};

static struct binlog_spill *spill_of(struct list_link *link) {
    return CONTAINER_OF(link, struct binlog_spill, link);
}

struct binlog_spill *spill_find(const struct binlog_files *files, uint64_t number) {
    return map_find(&files->spills.by_number, number);
}

static struct binlog_spill *spill_add(struct binlog_files *files, uint64_t number) {
    struct binlog_spill *spill = files->options.source->take(files->options.source, sizeof *spill);
    *spill = (struct binlog_spill){.number = number};
    list_push_last(&files->spills.all, &spill->link);
    map_put(&files->spills.by_number, number, spill);
    return spill;
}

static void piece_give(struct binlog_files *files, struct spill_piece *piece) {
    list_remove(&piece->link);
    files->spills.piece_count--;
    files->options.source->give(files->options.source, piece,
                                sizeof *piece + files->options.piece_bytes);
}

static void spill_forget(struct binlog_files *files, struct binlog_spill *spill) {
    LIST_EACH(link, &files->spills.pieces) {
        struct spill_piece *piece = CONTAINER_OF(link, struct spill_piece, link);
        if (piece->spill == spill) piece_give(files, piece);
    }
    files->spills.total_bytes -= spill->size;
    list_remove(&spill->link);
    map_remove(&files->spills.by_number, spill->number);
    files->options.source->give(files->options.source, spill, sizeof *spill);
}

void spills_open(struct binlog_files *files) {
    list_open(&files->spills.all);
    list_open(&files->spills.pieces);
    map_open(&files->spills.by_number, files->options.source);
}

void spills_clear(struct binlog_files *files) {
    LIST_EACH(link, &files->spills.all) spill_forget(files, spill_of(link));
    map_close(&files->spills.by_number);
}

/* ---- the writer ---- */

void binlog_spill_append(struct binlog_files *files, uint64_t number, struct slice bytes) {
    const uint32_t piece_bytes = files->options.piece_bytes;
    struct binlog_spill *spill = spill_find(files, number);
    if (spill == NULL) spill = spill_add(files, number);
    spill->size += bytes.size;
    files->spills.total_bytes += bytes.size;
    while (bytes.size > 0) {
        struct spill_piece *piece = spill->open_piece;
        if (piece == NULL || piece->size == piece_bytes) {
            piece = spill->open_piece =
                files->options.source->take(files->options.source, sizeof *piece + piece_bytes);
            *piece = (struct spill_piece){.spill = spill};
            list_push_last(&files->spills.pieces, &piece->link);
            files->spills.piece_count++;
        }
        const uint32_t size = (uint32_t)MIN(bytes.size, (size_t)(piece_bytes - piece->size));
        memcpy(piece->bytes + piece->size, bytes.data, size);
        piece->size += size;
        bytes = slice_part(bytes, size, bytes.size);
    }
}

bool binlog_spills_have_room(const struct binlog_files *files) {
    return files->spills.piece_count < QUEUED_PIECES_MAX;
}

bool binlog_spill_has_room(const struct binlog_files *files, uint64_t number) {
    const struct binlog_spill *spill = spill_find(files, number);
    return spill == NULL ||
           spill->size - spill->written < (uint64_t)FILE_PIECES_MAX * files->options.piece_bytes;
}

enum status binlog_spill_read(struct binlog_files *files, const struct spill_range *range,
                              uint8_t *bytes_out) {
    struct spill_read *read = &files->spills.read;
    if (read->bytes != NULL) {
        CHECK(read->bytes == bytes_out);
        if (read->status != STATUS_BUSY) read->bytes = NULL;
        return read->status;
    }
    const struct binlog_spill *spill = spill_find(files, range->number);
    if (spill == NULL || range->offset + range->size > spill->size) return STATUS_CORRUPT;
    if (range->offset + range->size > spill->written) return STATUS_BUSY;
    *read = (struct spill_read){bytes_out, range->size, STATUS_BUSY};
    files_disk(files, TAG_SPILL_READ,
               (struct disk_op){.kind = DISK_READ,
                                .file = {DISK_BINLOG_SPILL, range->number},
                                .offset = range->offset,
                                .size = range->size});
    return STATUS_BUSY;
}

void spills_on_read(struct binlog_files *files, const struct disk_done *done) {
    struct spill_read *read = &files->spills.read;
    const bool is_whole = done->status == STATUS_OK && done->bytes.size == read->size;
    if (is_whole) memcpy(read->bytes, done->bytes.data, read->size);
    read->status = is_whole ? STATUS_OK : STATUS_CORRUPT;
    files->spills.progress_us = files->now_us;
}

void binlog_spill_release(struct binlog_files *files, uint64_t number) {
    struct binlog_spill *spill = spill_find(files, number);
    if (spill == NULL || binlog_files_phase(files) == BINLOG_FILES_WAITING) return;
    spill->is_released = files->spills.is_review_due = true;
    files->spills.awaits_checkpoint |= spill->last_checkpoint != 0;
}

bool binlog_spills_await_checkpoint(const struct binlog_files *files) {
    return files->spills.awaits_checkpoint;
}

/* ---- checkpoints (BINLOG-SPILL-1) ---- */

struct slice spills_save(struct binlog_files *files, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    files->spills.awaits_checkpoint = false;
    LIST_EACH(link, &files->spills.all) {
        struct binlog_spill *spill = spill_of(link);
        if (spill->is_released) continue;
        buffer_append_le64(&out, spill->number);
        buffer_append_le64(&out, spill->size);
        spill->last_checkpoint = files->checkpoints.durable_number + 1;
        if (spill->first_checkpoint == 0) spill->first_checkpoint = spill->last_checkpoint;
        if (PLANTED(UNSYNCED_SPILL)) continue;
        spill->saved = spill->size;
        files->spills.unsynced_count += spill->synced < spill->saved;
    }
    if (out.size > 0) buffer_append_le64(&out, 0);
    return buffer_slice(&out);
}

bool spills_load(struct binlog_files *files, struct reader *reader) {
    for (uint64_t number; (number = reader_u64(reader)) != 0;) {
        if (spill_find(files, number) != NULL) return false;
        struct binlog_spill *spill = spill_add(files, number);
        spill->size = spill->written = spill->synced = reader_u64(reader);
        spill->first_checkpoint = spill->last_checkpoint = files->checkpoints.durable_number;
        files->spills.total_bytes += spill->size;
    }
    return !reader->failed;
}

bool spills_are_listed(const struct binlog_files *files) {
    uint64_t count = 0;
    for (uint32_t i = 0; i < files->listed_count; i++) {
        const struct disk_listed *listed = &files->listed[i];
        const struct binlog_spill *spill = spill_find(files, listed->file.number);
        count +=
            listed->file.kind == DISK_BINLOG_SPILL && spill != NULL && listed->size >= spill->size;
    }
    return count == files->spills.by_number.count;
}

/* ---- the disk ---- */

/* BINLOG-SPILL-2 */
static bool spill_is_needed(const struct binlog_files *files, const struct binlog_spill *spill) {
    const struct checkpoints *checkpoints = &files->checkpoints;
    if (!spill->is_released || spill == files->spills.writing) return true;
    if (spill->last_checkpoint == 0) return false;
    return spill->last_checkpoint >= checkpoints->durable_number ||
           (spill->first_checkpoint <= checkpoints->lent_number &&
            checkpoints->lent_number <= spill->last_checkpoint);
}

void spills_discard(struct binlog_files *files) {
    if (!files->spills.is_review_due) return;
    files->spills.is_review_due = false;
    LIST_EACH(link, &files->spills.all) {
        if (spill_is_needed(files, spill_of(link))) continue;
        files_discard(files, (struct disk_file){DISK_BINLOG_SPILL, spill_of(link)->number});
        spill_forget(files, spill_of(link));
    }
}

static struct binlog_spill *spill_to_sync(const struct spills *spills) {
    if (spills->unsynced_count == 0) return NULL;
    LIST_EACH(link, &spills->all) {
        struct binlog_spill *spill = spill_of(link);
        if (spill->synced < spill->saved && spill->saved <= spill->written) return spill;
    }
    return NULL;
}

void spills_write(struct binlog_files *files) {
    struct spills *spills = &files->spills;
    /* A leftover that recovery is still removing may have the number of a new file. */
    spills->may_write |= binlog_files_phase(files) != BINLOG_FILES_WAITING &&
                         files->garbage_count == 0 && !files->is_removing;
    if (spills->writing != NULL || !spills->may_write) return;
    struct disk_op op = {.kind = DISK_SYNC};
    struct binlog_spill *spill = spill_to_sync(spills);
    if (spill == NULL) {
        if (spills->piece_count == 0) return;
        struct spill_piece *piece =
            CONTAINER_OF(list_first(&spills->pieces), struct spill_piece, link);
        spill = piece->spill;
        if (spill->open_piece == piece) spill->open_piece = NULL;
        op = (struct disk_op){.kind = DISK_WRITE,
                              .offset = spill->written,
                              .bytes = slice_of(piece->bytes, piece->size)};
    }
    op.file = (struct disk_file){DISK_BINLOG_SPILL, spill->number};
    spills->writing = spill;
    files_disk(files, TAG_SPILL_WRITE, op);
}

void spills_on_written(struct binlog_files *files, const struct disk_done *done) {
    struct spills *spills = &files->spills;
    struct binlog_spill *spill = spills->writing;
    spills->writing = NULL;
    spills->is_review_due |= spill->is_released;
    if (done->status == STATUS_FULL) return;
    if (done->status != STATUS_OK) {
        binlog_files_lose(files, "the file of a large transaction is missing");
    } else if (done->kind == DISK_SYNC) {
        spill->synced = spill->written;
        spills->unsynced_count--;
    } else {
        struct spill_piece *piece =
            CONTAINER_OF(list_first(&spills->pieces), struct spill_piece, link);
        spill->written += piece->size;
        spills->progress_us = files->now_us;
        piece_give(files, piece);
    }
}
