/* copy.c: gives an empty stream node the checkpoint and the files of the other node.
 *
 *     fetching -> requesting <-> writing
 *                     +-> storing
 *
 * The node fetches the newest checkpoint, and then all files up to their sizes in that checkpoint,
 * one piece at a time. The spill files come first, because the peer keeps them only while it lends
 * the checkpoint. The node stores the checkpoint last, and then recovers as after a crash. An
 * interrupted copy has no checkpoint, so it is erased and begun again.
 */
#include "base/backoff.h"
#include "binlog/file/private.h"

/* The wait for a reply doubles each time that it expires, so that a slow link makes progress. */
#define WAIT_US_MIN          1000000
#define WAIT_US_MAX          32000000
#define CHECKPOINT_BYTES_MAX (16 * GIB)

enum copy_state { FETCHING, REQUESTING, WRITING, STORING };
static const struct machine_state states[] = {
    [FETCHING] = {"fetching", TO(REQUESTING)},
    [REQUESTING] = {"requesting", TO(WRITING) | TO(STORING)},
    [WRITING] = {"writing", TO(REQUESTING)},
    [STORING] = {"storing", 0},
};

void copy_begin(struct binlog_files *files, uint16_t peer) {
    files->copy =
        (struct peer_copy){.peer = peer,
                           .wait_us = WAIT_US_MIN,
                           .file = {DISK_CHECKPOINT, 0},
                           .received = buffer_of(&files->checkpoints.arena),
                           .piece = arena_alloc(&files->stream_arena, BINLOG_READ_BYTES_MAX)};
    machine_open(&files->copy.machine, states, FETCHING);
    files_log(files, LOG_LEVEL_INFO, "copying the binlog from stream%u",
              peer - NODE_STREAM_FIRST + 1u);
}

/* Moves on to the next spill file, or after the last one to the first file of the binlog. */
static void spill_choose(struct binlog_files *files) {
    struct peer_copy *copy = &files->copy;
    copy->file = (struct disk_file){DISK_BINLOG, files_number(files, files->table.list[0].file)};
    copy->offset = 0;
    if (copy->spill == NULL) return;
    const struct binlog_spill *spill = CONTAINER_OF(copy->spill, struct binlog_spill, link);
    copy->file = (struct disk_file){DISK_BINLOG_SPILL, spill->number};
    copy->size = spill->size;
    copy->spill = list_next(&files->spills.all, copy->spill);
}

/* Moves on to the next file with bytes to copy, if the present one is complete or purged. Returns
 * false after the last one. */
static bool file_choose(struct binlog_files *files) {
    struct peer_copy *copy = &files->copy;
    for (; copy->file.kind == DISK_BINLOG_SPILL; spill_choose(files))
        if (copy->offset < copy->size) return true;
    for (;;) {
        const struct binlog_file *file = files_find(files, (uint32_t)copy->file.number);
        if (file == NULL) return false;
        copy->size = files_size_of(files, file, copy->file.kind);
        if (file->file >= files_binlog(files)->first_file && copy->offset < copy->size) return true;
        copy->file.number += copy->file.kind == DISK_BINLOG_INDEX;
        copy->file.kind = copy->file.kind == DISK_BINLOG ? DISK_BINLOG_INDEX : DISK_BINLOG;
        copy->offset = copy->request_id = copy->again_us = 0;
    }
}

static void on_checkpoint_piece(struct binlog_files *files, const struct binlog_copied *copied) {
    struct peer_copy *copy = &files->copy;
    copy->file.number = copied->number;
    buffer_append(&copy->received, copied->bytes);
    copy->offset = copy->received.size;
    if (copy->offset < MIN(copied->size, CHECKPOINT_BYTES_MAX)) return;
    files->checkpoints.bytes = buffer_slice(&copy->received);
    if (checkpoint_decode(files) != STATUS_OK) {
        files_reopen(files);
        return;
    }
    machine_move(&copy->machine, REQUESTING);
    copy->spill = list_first(&files->spills.all);
    spill_choose(files);
}

static void on_file_piece(struct binlog_files *files, struct slice bytes) {
    struct peer_copy *copy = &files->copy;
    bytes = slice_part(bytes, 0, MIN(copy->size - copy->offset, (uint64_t)BINLOG_READ_BYTES_MAX));
    memcpy(copy->piece, bytes.data, bytes.size);
    copy->piece_size = (uint32_t)bytes.size;
    machine_move(&copy->machine, WRITING);
    files_disk(files, TAG_COPY,
               (struct disk_op){.kind = copy->offset + bytes.size == copy->size ? DISK_WRITE_SYNC
                                                                                : DISK_WRITE,
                                .file = copy->file,
                                .offset = copy->offset,
                                .bytes = slice_of(copy->piece, bytes.size)});
}

void copy_on_reply(struct binlog_files *files, const struct message *message) {
    struct peer_copy *copy = &files->copy;
    const struct binlog_copied *copied = &message->binlog_copied;
    if (message->header.from_node != copy->peer || copy->request_id == 0 ||
        message->header.request_id != copy->request_id ||
        message->header.to_incarnation != files->membership.incarnation)
        return;
    const bool is_fetching = copy->machine.state == FETCHING;
    const bool has_bytes = copied->status == STATUS_OK && copied->bytes.size > 0;
    copy->request_id = 0;
    copy->wait_us = MAX(copy->wait_us - copy->wait_us / 8, (uint64_t)WAIT_US_MIN);
    copy->again_us = has_bytes ? 0 : files->now_us + FILES_RETRY_US;
    if (has_bytes && is_fetching)
        on_checkpoint_piece(files, copied);
    else if (has_bytes)
        on_file_piece(files, copied->bytes);
    else if (is_fetching ? copy->offset > 0
                         : copy->file.kind == DISK_BINLOG_SPILL && copied->status != STATUS_BUSY)
        files_reopen(files); /* The peer no longer has that checkpoint. */
}

void copy_on_connected(struct binlog_files *files, uint16_t node) {
    if (node == files->copy.peer) files->copy.request_id = files->copy.again_us = 0;
}

void copy_on_written(struct binlog_files *files, enum status status) {
    struct peer_copy *copy = &files->copy;
    machine_move(&copy->machine, REQUESTING);
    if (status != STATUS_OK) {
        copy->again_us = files->write_at_us;
        return;
    }
    copy->offset += copy->piece_size;
    copy->total_bytes += copy->piece_size;
}

static void piece_request(struct binlog_files *files) {
    struct peer_copy *copy = &files->copy;
    struct message *message = binlog_files_message(files, MESSAGE_BINLOG_COPY, copy->peer);
    if (copy->request_id != 0)
        copy->wait_us = backoff_next(copy->wait_us, WAIT_US_MIN, WAIT_US_MAX);
    message->header.request_id = copy->request_id = ++files->requests.tag_last;
    message->binlog_copy = (struct binlog_copy){files->generation, (uint8_t)copy->file.kind,
                                                copy->file.number, copy->offset};
    copy->again_us = files->now_us + copy->wait_us;
}

void copy_work(struct binlog_files *files) {
    struct peer_copy *copy = &files->copy;
    if (copy->machine.state == REQUESTING && !file_choose(files)) {
        machine_move(&copy->machine, STORING);
        checkpoint_store(files);
    }
    if (copy->machine.state == WRITING) return;
    if (copy->machine.state == STORING) {
        if (!binlog_files_is_checkpointing(files)) files_reopen(files);
        return;
    }
    if (files_peer(files) != copy->peer) {
        files_reopen(files);
        return;
    }
    if (files->now_us >= copy->again_us) piece_request(files);
    effects_deadline(files->out, copy->again_us);
}
