/* copy_fetch.c: the learner's side of the transfer of a full copy.
 *
 * Each of COPY_LANES lanes takes one file at a time. It requests the next piece only after it has
 * written the previous one, so the slowest of the two disks and the network sets the pace.
 *
 *     idle -> requesting <-> writing -> publishing -> verifying -> idle
 *     idle -> verifying                 if the directory already has a file with that fingerprint
 *
 *   (COPY-FETCH-1) Whole files are kept when an attempt fails, until the next attempt has listed
 *       the files that it needs.
 *   (COPY-FETCH-2) The daemon's checkpoints name those files, so that they also survive a restart.
 *       A long transfer asks for checkpoints, which free the replica's old files too.
 *   (COPY-FETCH-3) A copy takes nothing from the disk's reserve. It waits while the disk is full,
 *       and begins a new attempt now and then. Dropping a table can thus make the copy fit, and
 *       frees the files that the primary has kept for it.
 */
#include "storage/replica/copy_fetch.h"

#include "row/json/json_build.h"
#include "storage/lsm/transfer.h"
#include "storage/replica/backup_replica.h"

#define REPEAT_US     200000 /* A request is repeated after this time, and then ever more rarely. */
#define REPEAT_US_MAX 1600000
#define ALIVE_US      50000
#define CHECKPOINT_US 10000000
#define FULL_WAIT_US  10000000
#define WHOLE_RESERVE (UINT64_MAX / 2)
/* The items are a part of what the shard keeps in memory, so they exceed the rows' budget only by
 * the state that lies outside it. */
#define ITEMS_EXTRA_BYTES (256 * MIB)

enum lane_state {
    LANE_IDLE,
    LANE_REQUESTING,
    LANE_WRITING,
    LANE_PUBLISHING,
    LANE_VERIFYING,
    LANE_REMOVING
};

static const struct machine_state states[] = {
    [LANE_IDLE] = {"idle", TO(LANE_REQUESTING) | TO(LANE_VERIFYING)},
    [LANE_REQUESTING] = {"requesting", TO(LANE_WRITING) | TO(LANE_REMOVING)},
    [LANE_WRITING] = {"writing", TO(LANE_REQUESTING) | TO(LANE_PUBLISHING)},
    [LANE_PUBLISHING] = {"publishing", TO(LANE_VERIFYING) | TO(LANE_REMOVING)},
    [LANE_VERIFYING] = {"verifying", TO(LANE_IDLE)},
    [LANE_REMOVING] = {"removing", TO(LANE_IDLE)},
};

struct copy_part {
    struct list_link link;
    struct slice items;
};

struct copy_file {
    struct list_link link;         /* In attempt.files. */
    struct list_link missing_link; /* In attempt.missing, until a lane takes it. */
    struct item_file item;         /* Its number is that of the local file, or 0. */
    uint32_t index;
};

struct lane {
    struct machine machine; /* enum lane_state */
    struct copy_file *file; /* It is NULL if the attempt has ended. */
    uint64_t number, offset;
    uint32_t piece_size;
    uint64_t request_us, repeat_us; /* When the next request is due, and the pause after it. */
    struct arena piece_arena;
    struct lsm_manifest *verified; /* It holds the file during the verification. */
    struct verify_task verify;
};

/* The copy that answers one JOIN. */
struct attempt {
    uint64_t join_id; /* It is 0 if there is none. */
    struct list parts, files, missing;
    struct lsm_manifest *found; /* The local files that the parts so far have named, or NULL. */
    uint32_t file_count, ready_count;
    uint64_t file_bytes, ready_bytes;
    uint64_t end_us; /* It is 0 until a write finds the disk full (COPY-FETCH-3). */
};

struct copy_fetch {
    struct shard *shard;
    struct attempt attempt;
    struct arena attempt_arena;
    struct lane lanes[COPY_LANES];
    struct lsm_manifest *kept; /* COPY-FETCH-1 */
    uint64_t alive_us, checkpoint_us;
};

static struct copy_fetch *fetch_open(struct shard *shard) {
    struct store_common *store = shard->store;
    struct chunk_source *source = store->options.source;
    struct copy_fetch *fetch = source->take(source, sizeof *fetch);
    *fetch = (struct copy_fetch){.shard = shard, .kept = lsm_manifest_open(store->lsm)};
    arena_open(&fetch->attempt_arena, source, 0);
    for (uint32_t i = 0; i < COPY_LANES; i++) {
        machine_open(&fetch->lanes[i].machine, states, LANE_IDLE);
        arena_open(&fetch->lanes[i].piece_arena, source, 0);
    }
    return fetch;
}

static void attempt_end(struct copy_fetch *fetch) {
    if (fetch->attempt.found != NULL) lsm_manifest_release(fetch->attempt.found);
    fetch->attempt = (struct attempt){0};
    arena_reset(&fetch->attempt_arena);
    for (uint32_t i = 0; i < COPY_LANES; i++) fetch->lanes[i].file = NULL;
}

static void attempt_end_if_stale(struct copy_fetch *fetch) {
    const struct following *following = fetch->shard->following;
    const bool is_current = fetch->attempt.join_id == following->joined_us &&
                            following->copy_stage >= COPY_RECEIVING &&
                            following->copy_stage <= COPY_LOADING;
    if (fetch->attempt.join_id != 0 && !is_current) attempt_end(fetch);
}

static void attempt_fail(struct copy_fetch *fetch, enum status status, struct effects *out) {
    attempt_end(fetch);
    backup_replica_end_copy(fetch->shard, status, out);
}

void copy_fetch_close(struct shard *shard) {
    struct copy_fetch *fetch = shard->following->fetch;
    if (fetch == NULL) return;
    attempt_end(fetch);
    for (uint32_t i = 0; i < COPY_LANES; i++) {
        if (fetch->lanes[i].verified != NULL) lsm_manifest_release(fetch->lanes[i].verified);
        arena_close(&fetch->lanes[i].piece_arena);
    }
    lsm_manifest_release(fetch->kept);
    arena_close(&fetch->attempt_arena);
    struct chunk_source *source = shard->store->options.source;
    source->give(source, fetch, sizeof *fetch);
    shard->following->fetch = NULL;
}

/* ---- the items ---- */

static void attempt_begin(struct copy_fetch *fetch) {
    struct attempt *attempt = &fetch->attempt;
    attempt_end(fetch);
    attempt->join_id = fetch->shard->following->joined_us;
    attempt->found = lsm_manifest_open(fetch->shard->store->lsm);
    list_open(&attempt->parts);
    list_open(&attempt->files);
    list_open(&attempt->missing);
}

static void attempt_add_file(struct copy_fetch *fetch, const struct item_file *item) {
    struct attempt *attempt = &fetch->attempt;
    const struct lsm *lsm = fetch->shard->store->lsm;
    struct copy_file *file = arena_new(&fetch->attempt_arena, struct copy_file);
    *file = (struct copy_file){.item = *item, .index = attempt->file_count++};
    list_push_last(&attempt->files, &file->link);
    attempt->file_bytes += item->size;
    file->item.number = lsm_file_find(lsm, item->fingerprint);
    if (file->item.number != 0 && item_claim_file(&file->item, attempt->found) != STATUS_OK)
        file->item.number = 0;
    if (file->item.number == 0 || !lsm_file_is_verified(lsm, file->item.number)) {
        list_push_last(&attempt->missing, &file->missing_link);
        return;
    }
    attempt->ready_count++;
    attempt->ready_bytes += item->size;
}

static enum status attempt_add_part(struct copy_fetch *fetch, struct slice items) {
    if (items.size == 0) return STATUS_OK;
    if (fetch->attempt_arena.used_bytes >
        fetch->shard->store->options.memory_bytes + ITEMS_EXTRA_BYTES)
        return STATUS_FULL;
    struct copy_part *part = arena_new(&fetch->attempt_arena, struct copy_part);
    struct slice rest = part->items = arena_copy(&fetch->attempt_arena, items);
    list_push_last(&fetch->attempt.parts, &part->link);
    while (rest.size > 0) {
        struct item item;
        if (item_next(&rest, &item) != STATUS_OK) return STATUS_CORRUPT;
        if (item.kind != ITEM_FILE) continue;
        if (item.file.size == 0) return STATUS_CORRUPT;
        attempt_add_file(fetch, &item.file);
    }
    return STATUS_OK;
}

void copy_fetch_on_part(struct shard *shard, const struct message *message, struct effects *out) {
    struct following *following = shard->following;
    const struct copy *part = &message->copy;
    if (!backup_replica_hears_copy(shard, message) || following->copy_stage != COPY_RECEIVING)
        return;
    /* After a lost part, the primary falls silent and the learner joins again. */
    if (part->part_number != following->copy_part + 1) return;
    if (following->fetch == NULL) following->fetch = fetch_open(shard);
    struct copy_fetch *fetch = following->fetch;
    if (++following->copy_part == 1) attempt_begin(fetch);
    enum status status = attempt_add_part(fetch, part->items);
    if (status != STATUS_OK) {
        attempt_fail(fetch, status, out);
    } else if (!part->last) {
        backup_replica_copy_message(shard, MESSAGE_COPIED, out)->copied.part_number =
            part->part_number;
    } else {
        lsm_manifest_release(fetch->kept);
        fetch->kept = fetch->attempt.found;
        fetch->attempt.found = NULL;
        following->copy_stage = COPY_FETCHING;
        store_want_turn_end(shard->store);
    }
}

enum status copy_fetch_next_item(struct shard *shard, struct item *item_out) {
    CHECK(shard->following->copy_stage == COPY_LOADING);
    struct attempt *attempt = &shard->following->fetch->attempt;
    if (list_is_empty(&attempt->parts)) return STATUS_END;
    struct copy_part *part = CONTAINER_OF(list_first(&attempt->parts), struct copy_part, link);
    if (item_next(&part->items, item_out) != STATUS_OK) UNREACHABLE(); /* It was decoded before. */
    if (part->items.size == 0) list_remove(&part->link);
    if (item_out->kind == ITEM_FILE)
        item_out->file =
            CONTAINER_OF(list_pop_first(&attempt->files), struct copy_file, link)->item;
    return STATUS_OK;
}

/* ---- the files ---- */

static void lane_submit(struct copy_fetch *fetch, struct lane *lane, enum lane_state state,
                        struct disk_op op, struct effects *out) {
    const uint64_t shard_bits = (uint64_t)fetch->shard->id << COPY_TAG_SHARD_SHIFT;
    op.tag = disk_tag(DISK_TAG_COPY_FETCH, shard_bits | (uint64_t)(lane - fetch->lanes));
    op.file = (struct disk_file){DISK_SORTED, lane->number};
    effects_disk(out, &op);
    machine_move(&lane->machine, (uint8_t)state);
}

/* Removes the lane's unfinished file, and lets a lane begin it again if it is still needed. */
static void lane_abandon(struct copy_fetch *fetch, struct lane *lane, struct effects *out) {
    if (lane->file != NULL) list_push_last(&fetch->attempt.missing, &lane->file->missing_link);
    lane->file = NULL;
    lane_submit(fetch, lane, LANE_REMOVING, (struct disk_op){.kind = DISK_REMOVE}, out);
}

static enum status lane_claim(const struct lane *lane, struct lsm_manifest *manifest) {
    struct item_file item = lane->file->item;
    item.number = lane->number;
    return item_claim_file(&item, manifest);
}

/* Returns false if the file's description is malformed. */
static bool lane_verify(struct copy_fetch *fetch, struct lane *lane, struct effects *out) {
    struct lsm *lsm = fetch->shard->store->lsm;
    struct lsm_manifest *manifest = lsm_manifest_open(lsm);
    if (lane_claim(lane, manifest) != STATUS_OK) {
        lsm_manifest_release(manifest);
        return false;
    }
    lane->verified = manifest;
    lane->verify = lsm_file_verify_task(lsm, lane->number);
    lane_submit(fetch, lane, LANE_VERIFYING,
                (struct disk_op){.kind = DISK_TASK, .task = &lane->verify.task}, out);
    return true;
}

/* The pieces of a daemon with many shards are smaller, because all of them share one connection. */
static uint64_t piece_bytes(const struct store_common *store) {
    const uint64_t share =
        (uint64_t)2 * COPY_PIECE_BYTES_MAX * store->even_rows / store->options.step_rows;
    const uint64_t bytes =
        store->options.part_bytes != 0 ? store->options.part_bytes : MAX(share, 32 * KIB);
    return MIN(bytes, (uint64_t)COPY_PIECE_BYTES_MAX);
}

static void lane_want_piece(struct copy_fetch *fetch, struct lane *lane, uint64_t at_us) {
    machine_move(&lane->machine, LANE_REQUESTING);
    lane->request_us = at_us;
    lane->repeat_us = REPEAT_US;
    if (lane->file != NULL)
        lane->piece_size =
            (uint32_t)MIN(lane->file->item.size - lane->offset, piece_bytes(fetch->shard->store));
}

static void lane_take_file(struct copy_fetch *fetch, struct lane *lane, struct effects *out) {
    struct list_link *link = list_pop_first(&fetch->attempt.missing);
    if (link == NULL) return;
    lane->file = CONTAINER_OF(link, struct copy_file, missing_link);
    lane->number = lane->file->item.number;
    lane->offset = 0;
    if (lane->number != 0) {
        if (!lane_verify(fetch, lane, out)) UNREACHABLE(); /* `kept` has claimed the same item. */
        return;
    }
    lane->number = lsm_file_number_take(fetch->shard->store->lsm);
    lane_want_piece(fetch, lane, 0);
}

static void lane_work(struct copy_fetch *fetch, struct lane *lane, struct effects *out) {
    struct shard *shard = fetch->shard;
    if (lane->machine.state == LANE_IDLE && shard->following->copy_stage == COPY_FETCHING)
        lane_take_file(fetch, lane, out);
    if (lane->machine.state != LANE_REQUESTING) return;
    if (lane->file == NULL) {
        lane_abandon(fetch, lane, out);
    } else if (shard->store->now_us >= lane->request_us) {
        lane->request_us = shard->store->now_us + lane->repeat_us;
        lane->repeat_us = MIN(2 * lane->repeat_us, (uint64_t)REPEAT_US_MAX);
        backup_replica_copy_message(shard, MESSAGE_COPY_READ, out)->copy_read =
            (struct copy_read){STATUS_OK, lane->file->index, lane->offset, lane->piece_size};
    }
}

void copy_fetch_on_piece(struct shard *shard, const struct message *message, struct effects *out) {
    const struct copy_piece *piece = &message->copy_piece;
    struct copy_fetch *fetch = shard->following->fetch;
    if (!backup_replica_hears_copy(shard, message) || shard->following->copy_stage != COPY_FETCHING)
        return;
    for (struct lane *lane = fetch->lanes; lane < fetch->lanes + COPY_LANES; lane++) {
        if (lane->machine.state != LANE_REQUESTING || lane->file == NULL) continue;
        if (lane->file->index != piece->file_index || lane->offset != piece->offset) continue;
        if (piece->bytes.size == 0) attempt_fail(fetch, STATUS_DAMAGED, out);
        if (piece->bytes.size != lane->piece_size) return;
        const struct disk_op write = {.kind = DISK_WRITE,
                                      .offset = lane->offset,
                                      .size = WHOLE_RESERVE, /* COPY-FETCH-3 */
                                      .bytes = arena_copy(&lane->piece_arena, piece->bytes)};
        lane_submit(fetch, lane, LANE_WRITING, write, out);
    }
}

static void attempt_on_full_disk(struct copy_fetch *fetch, struct effects *out) {
    const uint64_t now_us = fetch->shard->store->now_us;
    if (fetch->attempt.end_us == 0) fetch->attempt.end_us = now_us + FULL_WAIT_US;
    if (now_us >= fetch->attempt.end_us) attempt_fail(fetch, STATUS_BUSY, out);
}

static void lane_on_written(struct copy_fetch *fetch, struct lane *lane, enum status status,
                            struct effects *out) {
    arena_reset(&lane->piece_arena);
    if (status == STATUS_OK) lane->offset += lane->piece_size;
    if (status != STATUS_OK && lane->file != NULL) attempt_on_full_disk(fetch, out);
    if (lane->file != NULL && lane->offset == lane->file->item.size)
        lane_submit(fetch, lane, LANE_PUBLISHING, (struct disk_op){.kind = DISK_PUBLISH}, out);
    else
        lane_want_piece(fetch, lane,
                        status == STATUS_OK ? 0 : fetch->shard->store->now_us + REPEAT_US);
}

static void lane_on_published(struct copy_fetch *fetch, struct lane *lane, enum status status,
                              struct effects *out) {
    if (lane->file != NULL && status == STATUS_OK) {
        lsm_file_received(fetch->shard->store->lsm, lane->number, lane->offset);
        if (lane_verify(fetch, lane, out)) return;
        attempt_fail(fetch, STATUS_CORRUPT, out);
    }
    lane_abandon(fetch, lane, out);
}

static void lane_end_file(struct copy_fetch *fetch, const struct lane *lane, enum status status,
                          struct effects *out) {
    struct copy_file *file = lane->file;
    const bool is_fetched = file->item.number == 0;
    if (status == STATUS_OK && is_fetched) status = lane_claim(lane, fetch->kept);
    file->item.number = status == STATUS_OK ? lane->number : 0;
    if (status == STATUS_OK) {
        fetch->attempt.ready_count++;
        fetch->attempt.ready_bytes += file->item.size;
    } else if (is_fetched) {
        backup_replica_copy_message(fetch->shard, MESSAGE_COPY_READ, out)->copy_read =
            (struct copy_read){.status = STATUS_DAMAGED, .file_index = file->index};
        attempt_fail(fetch, STATUS_DAMAGED, out);
    } else {
        list_push_last(&fetch->attempt.missing, &file->missing_link);
    }
}

static void lane_on_verified(struct copy_fetch *fetch, struct lane *lane, enum status status,
                             struct effects *out) {
    lsm_file_on_verified(fetch->shard->store->lsm, lane->number, status);
    if (lane->file != NULL) lane_end_file(fetch, lane, status, out);
    lsm_manifest_release(lane->verified);
    lane->verified = NULL;
    lane->file = NULL;
    machine_move(&lane->machine, LANE_IDLE);
}

void copy_fetch_on_disk_done(struct shard *shard, const struct disk_done *done,
                             struct effects *out) {
    struct copy_fetch *fetch = shard->following->fetch;
    struct lane *lane = &fetch->lanes[(uint32_t)done->tag];
    attempt_end_if_stale(fetch);
    store_want_turn_end(shard->store);
    switch ((enum lane_state)lane->machine.state) {
    case LANE_WRITING: lane_on_written(fetch, lane, done->status, out); return;
    case LANE_PUBLISHING: lane_on_published(fetch, lane, done->status, out); return;
    case LANE_VERIFYING: lane_on_verified(fetch, lane, done->status, out); return;
    case LANE_REMOVING: machine_move(&lane->machine, LANE_IDLE); return;
    case LANE_IDLE:
    case LANE_REQUESTING: break;
    }
    UNREACHABLE();
}

static void attempt_work(struct copy_fetch *fetch, struct effects *out) {
    struct shard *shard = fetch->shard;
    const uint64_t now_us = shard->store->now_us;
    if (now_us >= fetch->alive_us) {
        fetch->alive_us = now_us + ALIVE_US;
        backup_replica_copy_message(shard, MESSAGE_COPY_READ, out)->copy_read.file_index =
            COPY_NO_FILE;
    }
    if (fetch->attempt.ready_count == fetch->attempt.file_count) {
        shard->following->copy_stage = COPY_LOADING;
    } else if (now_us >= fetch->checkpoint_us) {
        /* The times are aligned, so that one checkpoint serves all shards (COPY-FETCH-2). */
        if (fetch->checkpoint_us != 0) store_want_checkpoint(shard->store);
        fetch->checkpoint_us = (now_us / CHECKPOINT_US + 1) * CHECKPOINT_US;
    }
}

void copy_fetch_work(struct shard *shard, struct effects *out) {
    struct copy_fetch *fetch = shard->following->fetch;
    const enum copy_stage stage = shard->following->copy_stage;
    bool is_idle = true;
    attempt_end_if_stale(fetch);
    for (uint32_t i = 0; i < COPY_LANES; i++) {
        lane_work(fetch, &fetch->lanes[i], out);
        is_idle &= fetch->lanes[i].machine.state == LANE_IDLE;
    }
    if (stage == COPY_FETCHING || stage == COPY_LOADING) attempt_work(fetch, out);
    if (stage == COPY_COMPLETE && is_idle) copy_fetch_close(shard);
}

const struct lsm_manifest *copy_fetch_files(const struct shard *shard) {
    const struct copy_fetch *fetch = shard->following->fetch;
    return fetch == NULL || backup_replica_follows_log(shard) ? NULL : fetch->kept;
}

uint64_t copy_fetch_received_bytes(const struct shard *shard) {
    const struct copy_fetch *fetch = shard->following->fetch;
    if (fetch == NULL) return 0;
    uint64_t bytes = fetch->attempt.ready_bytes;
    for (uint32_t i = 0; i < COPY_LANES; i++)
        if (fetch->lanes[i].file != NULL) bytes += fetch->lanes[i].offset;
    return bytes;
}

void copy_fetch_describe(const struct shard *shard, struct json_builder *json) {
    if (shard->following->fetch == NULL) return;
    json_add_number(json, "copy_bytes", shard->following->fetch->attempt.file_bytes);
    json_add_number(json, "copy_received_bytes", copy_fetch_received_bytes(shard));
}
