/* files.c: the life cycle of a stream node's files, from recovery to writing.
 *
 *   opening -> listing -> loading -> recovered -> writing <- founding
 *                 |          |                                  ^
 *                 +----------+-> erasing -> empty --------------+
 *                                             +-> copying -> opening
 *
 * Every state returns to `opening` when the stream or the node's membership changes.
 *
 *   (FILES-1) The binlog is a function of the shards' durable logs (S6). Bytes are therefore served
 *       before they are written, and recovery truncates nothing: the writer produces the bytes
 *       after the checkpoint again, and they overwrite whatever a crash has left.
 *   (FILES-2) A node leaves `opening` only when no disk operation is in flight, because writes
 *       borrow its memory, and because a late one could damage the files of the next attempt.
 *   (FILES-3) Erasing ends with an empty checkpoint. A removed file may return after a power loss,
 *       and an old checkpoint would then describe files that are being copied.
 */
#include <stdarg.h>
#include <stdio.h>

#include "base/grow.h"
#include "binlog/file/private.h"
#include "row/json/json_build.h"

#define PIECE_BYTES_DEFAULT (256 * KIB)
/* The writer pauses while this many pieces wait for the disk. */
enum { UNWRITTEN_PIECES_MAX = 64, TAG_BITS = 8, LOG_LINE_BYTES = 512 };

#define REOPEN TO(FILES_OPENING)
static const struct machine_state states[] = {
    [FILES_OPENING] = {"opening", REOPEN | TO(FILES_LISTING)},
    [FILES_LISTING] = {"listing", REOPEN | TO(FILES_LOADING) | TO(FILES_ERASING)},
    [FILES_LOADING] = {"loading", REOPEN | TO(FILES_RECOVERED) | TO(FILES_ERASING)},
    [FILES_ERASING] = {"erasing", REOPEN | TO(FILES_EMPTY)},
    [FILES_EMPTY] = {"empty", REOPEN | TO(FILES_COPYING) | TO(FILES_FOUNDING)},
    [FILES_COPYING] = {"copying", REOPEN},
    [FILES_FOUNDING] = {"founding", REOPEN | TO(FILES_WRITING)},
    [FILES_RECOVERED] = {"recovered", REOPEN | TO(FILES_WRITING)},
    [FILES_WRITING] = {"writing", REOPEN},
};

/* ---- helpers for this folder ---- */

const struct binlog_file *files_find(const struct binlog_files *files, uint32_t file) {
    const struct file_table *table = &files->table;
    if (table->count == 0 || file - table->list[0].file >= table->count) return NULL;
    return &table->list[file - table->list[0].file];
}

uint64_t files_size_of(const struct binlog_files *files, const struct binlog_file *file,
                       enum disk_file_kind kind) {
    if (kind == DISK_BINLOG) return file->size;
    uint64_t end = file == files_newest(files) ? files->table.txn_count : file[1].count_before;
    return (end - file->count_before) * INDEX_ENTRY_BYTES;
}

uint16_t files_peer(const struct binlog_files *files) {
    const struct binlog_state *binlog = files_binlog(files);
    for (uint32_t i = 0; i < binlog->member_count; i++)
        if (binlog->members[i].node != files->options.node && binlog->members[i].has_files)
            return binlog->members[i].node;
    return 0;
}

void files_disk(struct binlog_files *files, enum files_tag tag, struct disk_op op) {
    op.tag = op.tag << TAG_BITS | tag;
    files->operation_count++;
    effects_disk(files->out, &op);
}

void files_discard(struct binlog_files *files, struct disk_file file) {
    files->garbage = array_grow(&files->stream_arena, files->garbage, files->garbage_count,
                                &files->garbage_capacity, sizeof *files->garbage);
    files->garbage[files->garbage_count++] = file;
}

void files_log(struct binlog_files *files, enum log_level level, const char *format, ...) {
    char text[LOG_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    effects_log(files->out, level, arena_copy(files->out->arena, slice_of_text(text)));
}

void files_reopen(struct binlog_files *files) {
    machine_move(&files->machine, FILES_OPENING);
    files->requests.is_review_due = true;
}

/* ---- open and close ---- */

static void attempt_open(struct binlog_files *files) {
    struct chunk_source *source = files->options.source;
    const uint32_t piece_bytes = files->options.piece_bytes;
    size_t kept_bytes = offsetof(struct binlog_files, stream_arena);
    memset((uint8_t *)files + kept_bytes, 0, sizeof *files - kept_bytes);
    arena_open(&files->stream_arena, source, 0);
    tail_open(&files->events, source, DISK_BINLOG, piece_bytes);
    /* An entry of the index never spans two pieces. */
    tail_open(&files->index, source, DISK_BINLOG_INDEX,
              MAX(piece_bytes / INDEX_ENTRY_BYTES, 1u) * INDEX_ENTRY_BYTES);
    checkpoints_open(files);
    spills_open(files);
}

static void attempt_close(struct binlog_files *files) {
    spills_clear(files);
    checkpoints_close(files);
    tail_close(&files->events);
    tail_close(&files->index);
    arena_close(&files->stream_arena);
}

struct binlog_files *binlog_files_open(const struct binlog_files_options *options, uint64_t now_us,
                                       struct effects *out) {
    struct arena arena;
    arena_open(&arena, options->source, 0);
    struct binlog_files *files = arena_new(&arena, struct binlog_files);
    files->options = *options;
    files->options.node_name = arena_copy(&arena, options->node_name);
    files->options.node_address = arena_copy(&arena, options->node_address);
    files->options.node_host = arena_copy(&arena, options->node_host);
    if (options->piece_bytes == 0) files->options.piece_bytes = PIECE_BYTES_DEFAULT;
    files->node_arena = arena;
    files->out = out;
    files->now_us = now_us;
    machine_open(&files->machine, states, FILES_OPENING);
    attempt_open(files);
    requests_open(files);
    membership_open(files);
    return files;
}

void binlog_files_close(struct binlog_files *files) {
    requests_close(files);
    attempt_close(files);
    membership_close(files);
    struct arena arena = files->node_arena;
    arena_close(&arena);
}

/* ---- recovery ---- */

static uint32_t generation_wanted(const struct binlog_files *files) {
    const struct binlog_state *binlog = files_binlog(files);
    return binlog_member_find(binlog, files->options.node) == NULL ? 0 : binlog->generation;
}

static void listing_begin(struct binlog_files *files) {
    attempt_close(files);
    attempt_open(files);
    files->generation = generation_wanted(files);
    memcpy(files->uuid, files_binlog(files)->uuid, BINLOG_UUID_BYTES);
    machine_move(&files->machine, FILES_LISTING);
    files_disk(files, TAG_LIST, (struct disk_op){.kind = DISK_LIST});
}

static bool listed_is_newest_checkpoint(const struct binlog_files *files, struct disk_file file) {
    return file.kind == DISK_CHECKPOINT && file.number == files->checkpoints.durable_number;
}

static void erasing_begin(struct binlog_files *files) {
    machine_move(&files->machine, FILES_ERASING);
    files->table.count = 0;
    spills_clear(files);
    for (uint32_t i = 0; i < files->listed_count; i++)
        if (!listed_is_newest_checkpoint(files, files->listed[i].file))
            files_discard(files, files->listed[i].file);
    if (files->checkpoints.durable_number != 0) checkpoint_store_empty(files); /* FILES-3 */
}

static void on_listed(struct binlog_files *files, const struct disk_done *done) {
    struct checkpoints *checkpoints = &files->checkpoints;
    if (done->status != STATUS_OK) {
        effects_stop(files->out, "cannot list the directory of the binlog");
        return;
    }
    files->listed = arena_array(&files->stream_arena, struct disk_listed, done->listed_count);
    for (; files->listed_count < done->listed_count; files->listed_count++) {
        const struct disk_listed *listed = &done->listed[files->listed_count];
        files->listed[files->listed_count] = *listed;
        if (listed->file.kind != DISK_CHECKPOINT) continue;
        checkpoints->durable_number = listed->file.number;
        checkpoints->durable_size = listed->size;
    }
    if (files->must_erase || files->generation == 0 || checkpoints->durable_number == 0) {
        erasing_begin(files);
        return;
    }
    machine_move(&files->machine, FILES_LOADING);
    files_disk(files, TAG_LOAD,
               (struct disk_op){.kind = DISK_READ,
                                .file = {DISK_CHECKPOINT, checkpoints->durable_number},
                                .size = checkpoints->durable_size});
}

/* Returns the newest unpurged file that lacks bytes which the checkpoint covers, or 0. */
static uint32_t listed_newest_incomplete(const struct binlog_files *files) {
    const struct file_table *table = &files->table;
    uint64_t *present = arena_array(files->out->arena, uint64_t, table->count);
    for (uint32_t i = 0; i < files->listed_count; i++) {
        const struct disk_listed *listed = &files->listed[i];
        const struct binlog_file *file = files_find(files, (uint32_t)listed->file.number);
        if (files_is_binlog_or_index(listed->file.kind) && file != NULL &&
            listed->file.number == files_number(files, file->file))
            present[file - table->list] +=
                MIN(listed->size, files_size_of(files, file, listed->file.kind));
    }
    for (uint32_t i = table->count; i-- > 0;) {
        const struct binlog_file *file = &table->list[i];
        if (file->file >= files_binlog(files)->first_file &&
            present[i] < file->size + files_size_of(files, file, DISK_BINLOG_INDEX))
            return file->file;
    }
    return 0;
}

/* Returns whether the node can go on with the files that it has (RETENTION-4). */
static bool listed_suffice(struct binlog_files *files) {
    const uint32_t incomplete = listed_newest_incomplete(files);
    if (!spills_are_listed(files)) return false;
    if (incomplete == 0) return true;
    if (incomplete == files_newest(files)->file || files_peer(files) != 0) return false;
    retention_on_missing(files, incomplete);
    return true;
}

/* Later files than the checkpoint's stay, because they are written again (FILES-1). */
static void leftovers_discard(struct binlog_files *files) {
    for (uint32_t i = 0; i < files->listed_count; i++) {
        const struct disk_file file = files->listed[i].file;
        bool is_used = files_is_binlog_or_index(file.kind) &&
                       file.number >> 32 == files->generation &&
                       (uint32_t)file.number >= files->table.list[0].file;
        if (file.kind == DISK_BINLOG_SPILL) is_used = spill_find(files, file.number) != NULL;
        if (!is_used && !listed_is_newest_checkpoint(files, file)) files_discard(files, file);
    }
}

static void on_loaded(struct binlog_files *files, const struct disk_done *done) {
    files->checkpoints.bytes = arena_copy(&files->checkpoints.arena, done->bytes);
    enum status status = done->status == STATUS_OK ? checkpoint_decode(files) : STATUS_CORRUPT;
    if (status == STATUS_OK && !listed_suffice(files)) status = STATUS_CORRUPT;
    if (status == STATUS_CORRUPT)
        files_log(files, LOG_LEVEL_ERROR,
                  "a file of the binlog is damaged or missing, so this daemon discards its copy");
    if (status != STATUS_OK) {
        erasing_begin(files);
        return;
    }
    const struct binlog_file *newest = files_newest(files);
    files->checkpoints.durable_last_file = newest->file;
    tail_seek(&files->events, files_number(files, newest->file), newest->size);
    tail_seek(&files->index, files_number(files, newest->file),
              files_size_of(files, newest, DISK_BINLOG_INDEX));
    leftovers_discard(files);
    machine_move(&files->machine, FILES_RECOVERED);
}

/* ---- the writer's view ---- */

enum binlog_files_phase binlog_files_phase(const struct binlog_files *files) {
    if (files->machine.state == FILES_FOUNDING) return BINLOG_FILES_EMPTY;
    if (files->machine.state == FILES_RECOVERED) return BINLOG_FILES_RECOVERED;
    return files->machine.state == FILES_WRITING ? BINLOG_FILES_WRITING : BINLOG_FILES_WAITING;
}

bool binlog_files_serves(const struct binlog_files *files) {
    return files->machine.state == FILES_WRITING && files_binlog(files)->stage == BINLOG_RUNNING;
}

struct slice binlog_files_recovered(const struct binlog_files *files) {
    CHECK(files->machine.state == FILES_RECOVERED);
    return files->checkpoints.writer_state;
}

void binlog_files_resume(struct binlog_files *files) {
    CHECK(files->machine.state == FILES_RECOVERED);
    machine_move(&files->machine, FILES_WRITING);
    arena_reset(&files->checkpoints.arena);
    files_log(files, LOG_LEVEL_INFO, "the binlog continues after transaction %lu",
              (unsigned long)files->table.txn_count);
}

void binlog_files_lose(struct binlog_files *files, const char *reason) {
    files_log(files, LOG_LEVEL_ERROR, "this daemon cannot continue the binlog: %s", reason);
    files->must_erase = true;
    if (files_binlog(files)->stage == BINLOG_STARTING) files->failed_generation = files->generation;
    files_reopen(files);
}

bool binlog_files_has_room(const struct binlog_files *files) {
    return files->events.piece_count + files->index.piece_count < 2 * UNWRITTEN_PIECES_MAX &&
           tail_unwritten_bytes(&files->events) <
               (uint64_t)UNWRITTEN_PIECES_MAX * files->options.piece_bytes;
}

void binlog_files_note_closed(struct binlog_files *files, uint64_t timestamp) {
    CHECK(files->machine.state == FILES_WRITING);
    files->has_closed = true;
    files->closed_timestamp = MAX(files->closed_timestamp, timestamp);
    files->requests.is_review_due |= files->requests.wanted_timestamp != 0;
}

uint64_t binlog_files_wanted_timestamp(const struct binlog_files *files) {
    uint64_t wanted = files->requests.wanted_timestamp;
    if (!files->has_closed) return MAX(wanted, (uint64_t)1);
    return wanted > files->closed_timestamp ? wanted : 0;
}

/* ---- steps ---- */

static void on_disk_done(struct binlog_files *files, struct disk_done done) {
    const enum files_tag tag = (enum files_tag)(done.tag & UINT8_MAX);
    done.tag >>= TAG_BITS;
    files->operation_count--;
    if (tag != TAG_REQUEST && files->machine.state == FILES_OPENING) return; /* FILES-2 */
    if (done.status == STATUS_FULL) retention_on_full(files);
    switch (tag) {
    case TAG_LIST: on_listed(files, &done); return;
    case TAG_LOAD: on_loaded(files, &done); return;
    case TAG_REMOVE: files->is_removing = false; return;
    case TAG_EVENTS: tail_on_written(&files->events, done.status); return;
    case TAG_INDEX: tail_on_written(&files->index, done.status); return;
    case TAG_CHECKPOINT: checkpoints_on_done(files, &done); return;
    case TAG_COPY: copy_on_written(files, done.status); return;
    case TAG_REQUEST: requests_on_read(files, &done); return;
    case TAG_SPACE: retention_on_space(files, &done); return;
    case TAG_SPILL_READ: spills_on_read(files, &done); return;
    case TAG_SPILL_WRITE: spills_on_written(files, &done); return;
    }
    UNREACHABLE();
}

static void on_configuration(struct binlog_files *files) {
    files->requests.is_review_due = true;
    if (files->machine.state == FILES_OPENING) return;
    bool is_same = generation_wanted(files) == files->generation &&
                   memcmp(files->uuid, files_binlog(files)->uuid, BINLOG_UUID_BYTES) == 0;
    if (!is_same) files_reopen(files);
}

#define CASE_REQUEST(number, NAME, ...)                                                            \
    case MESSAGE_##NAME: requests_on_message(files, message); return false;
static bool on_message(struct binlog_files *files, const struct message *message) {
    if (!membership_on_message(files, message)) return false;
    switch (message->header.kind) {
        STREAM_NODE_MESSAGES(CASE_REQUEST)
    case MESSAGE_CONFIGURATION: on_configuration(files); return true;
    case MESSAGE_PEER:
        if (message->peer.peer_state != PEER_OPEN) requests_forget(files, message->peer.node);
        if (message->peer.peer_state == PEER_OPEN) copy_on_connected(files, message->peer.node);
        return true;
    case MESSAGE_BINLOG_COPIED:
        if (files->machine.state == FILES_COPYING) copy_on_reply(files, message);
        return false;
    }
    return true;
}

static void empty_leave(struct binlog_files *files) {
    if (files->generation == 0) return;
    if (files_binlog(files)->stage == BINLOG_STARTING) { /* BINLOG-STATE-1 */
        if (files->failed_generation != files->generation)
            machine_move(&files->machine, FILES_FOUNDING);
    } else if (files_peer(files) != 0) {
        machine_move(&files->machine, FILES_COPYING);
        copy_begin(files, files_peer(files));
    }
}

bool binlog_files_begin_step(struct binlog_files *files, const struct event *event,
                             struct effects *out) {
    files->out = out;
    files->now_us = event->now_us;
    bool is_for_writer = event->kind == EVENT_DEADLINE;
    if (event->kind == EVENT_MESSAGE) is_for_writer = on_message(files, event->message);
    if (event->kind == EVENT_DISK_DONE) on_disk_done(files, event->disk_done);
    if (files->machine.state == FILES_ERASING && files->garbage_count == 0 &&
        files->operation_count == 0 && !binlog_files_is_checkpointing(files)) {
        files->must_erase = false;
        machine_move(&files->machine, FILES_EMPTY);
    }
    if (files->machine.state == FILES_EMPTY) empty_leave(files);
    return is_for_writer;
}

static void disk_work(struct binlog_files *files) {
    struct disk_op op;
    spills_discard(files);
    if (!files->is_removing && files->garbage_count > 0) {
        files->is_removing = true;
        op = (struct disk_op){.kind = DISK_REMOVE, .file = files->garbage[--files->garbage_count]};
        files_disk(files, TAG_REMOVE, op);
    }
    if (files->now_us < files->write_at_us) {
        effects_deadline(files->out, files->write_at_us);
        return;
    }
    if (tail_next_write(&files->events, &op)) files_disk(files, TAG_EVENTS, op);
    if (tail_next_write(&files->index, &op)) files_disk(files, TAG_INDEX, op);
    spills_write(files);
}

void binlog_files_end_step(struct binlog_files *files) {
    requests_work(files);
    if (files->machine.state == FILES_COPYING) copy_work(files);
    if (files->machine.state == FILES_WRITING) retention_work(files);
    if (files->machine.state != FILES_OPENING) {
        checkpoints_work(files);
        disk_work(files);
    } else if (files->operation_count == 0 && binlog_files_configuration(files) != NULL) {
        listing_begin(files);
    }
    membership_work(files);
}

void binlog_files_describe(const struct binlog_files *files, struct json_builder *json) {
    json_add_text(json, "state", machine_state_name(&files->machine));
    json_add_number(json, "generation", files->generation);
    json_add_bool(json, "serves", binlog_files_serves(files));
    json_add_bool(json, "disk_is_full", files->retention.is_disk_full);
    json_add_number(json, "requests", files->requests.open_count);
    json_add_number(json, "spilled_bytes", files->spills.total_bytes);
    if (files->machine.state == FILES_COPYING)
        json_add_number(json, "copied_bytes", files->copy.total_bytes);
    if (files->machine.state != FILES_WRITING) return;
    char name[BINLOG_NAME_BYTES];
    const struct binlog_file *newest = files_newest(files);
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < files->table.count; i++) bytes += files->table.list[i].size;
    json_add_number(json, "transactions", files->table.txn_count);
    json_add_number(json, "closed_timestamp", files->closed_timestamp);
    json_add_number(json, "last_time", newest->last_time_s);
    json_add_number(json, "files", files->table.count);
    json_add_number(json, "bytes", bytes);
    json_add_slice(json, "file", binlog_file_name(files->generation, newest->file, name));
    json_add_number(json, "position", newest->size);
}
