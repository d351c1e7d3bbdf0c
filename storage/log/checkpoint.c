/* checkpoint.c: the state machine that writes a fuzzy checkpoint while transactions continue.
 *
 * The algorithm is the fuzzy checkpoint of main-memory databases (Salem and Garcia-Molina,
 * "Checkpointing Memory-Resident Databases", ICDE 1989).
 *
 *   idle -> scanning -> settling -> finishing -> publishing -> idle
 *              |           |            |
 *              +-----------+------------+--> abandoning -> idle
 *
 *     scanning:   collects one block of items per step, with a few block writes in flight
 *     settling:   waits until the log is durable up to the newest change in the items
 *     finishing:  writes the last block, which holds end_lsn
 *     publishing: syncs the file and renames it
 *
 *   (CHECKPOINT-1) start_lsn is taken before the first item. Every change that the items lack is
 *       therefore in the log at or after start_lsn.
 *   (CHECKPOINT-2) An item may be newer than the durable log, so the file is published only after
 *       the log has caught up. end_lsn records how far a replay must get.
 *   (CHECKPOINT-3) A new checkpoint is published first. Then the log is trimmed to the start of the
 *       previous checkpoint, and older checkpoints are removed. If the newest checkpoint is
 *       damaged, recovery still has the previous one and all of its log. A nearly full disk
 *       gives up that redundancy (space.c).
 *   (CHECKPOINT-4) The file is synced every few blocks. Syncing a gigabyte at once would delay the
 *       log's syncs, and with them all commits. Only a few more blocks are made during a sync, so a
 *       slow disk slows the checkpoint down.
 *   (CHECKPOINT-5) Blocks are made on deadline events, which the event loop delivers when it has no
 *       other work. They are not made when a write completes, because several writes can complete
 *       in one loop iteration, and waiting requests would be delayed by as many new blocks.
 *   (CHECKPOINT-6) The sorted files of both kept checkpoints stay on disk (L8). A checkpoint also
 *       lists the files of the previous one, so that a restart need not read that.
 *   - The bytes of a block stay unchanged until its write completes (STEP-2).
 */
#include "row/json/json_build.h"
#include "storage/log/checkpoint_private.h"
#include "storage/log/redo_private.h"
#include "storage/lsm/manifest.h"

#define RETAINED_SHARE 8
#define KEPT_MAX       2    /* complete checkpoints kept on disk */
#define OBSOLETE_MAX   2048 /* the most obsolete files that are remembered for removal */

enum checkpoint_state { IDLE, SCANNING, SETTLING, FINISHING, PUBLISHING, ABANDONING };

static const struct machine_state states[] = {
    [IDLE] = {"idle", TO(SCANNING)},
    [SCANNING] = {"scanning", TO(SETTLING) | TO(ABANDONING)},
    [SETTLING] = {"settling", TO(FINISHING) | TO(ABANDONING)},
    [FINISHING] = {"finishing", TO(PUBLISHING) | TO(ABANDONING)},
    [PUBLISHING] = {"publishing", TO(IDLE)},
    [ABANDONING] = {"abandoning", TO(IDLE)},
};

/* The kind of a disk operation. Its tag is disk_tag(DISK_TAG_CHECKPOINT, kind << 32 | block slot).
 */
enum checkpoint_tag { TAG_BLOCK, TAG_PUBLISH, TAG_REMOVE };

enum block_place { BLOCK_INNER, BLOCK_LAST };

struct block_slot {
    uint8_t *bytes;
    size_t capacity;
    bool is_writing;
};
/* The manifests of one checkpoint's shards. */
struct pinned_manifests {
    struct lsm_manifest *list[SHARDS_MAX];
    uint32_t count;
    uint64_t file_bytes;
};
struct kept_checkpoint {
    uint64_t number, start_lsn, bytes;
    struct pinned_manifests manifests;
};

struct checkpoint {
    struct checkpoint_options options;
    struct checkpoint_source source; /* item source of the running checkpoint */
    struct machine machine;          /* enum checkpoint_state */
    struct compressor *compressor;
    struct arena block_arena; /* reset after each block */
    struct buffer items;
    struct block_slot slots[CHECKPOINT_BLOCKS_MAX];
    uint64_t number; /* number of the running checkpoint, or else of the last */
    uint64_t start_lsn;
    uint64_t bytes;          /* size of the current file so far */
    uint64_t unsynced_bytes; /* bytes written since the last sync */
    uint32_t block_index;
    enum status source_status;         /* the last result of source.next */
    uint32_t older_shard, older_file;  /* the next file of the previous checkpoint to be listed */
    struct pinned_manifests manifests; /* of the checkpoint that is being written or loaded */
    struct lsm_manifest *older_files;  /* of the checkpoint before the loaded one, or NULL */
    uint64_t unlogged_bytes;           /* since the last checkpoint began */
    /* For each shard, indexed like redo->slots, the log position that must be synced before the
     * checkpoint's last item (TAIL) is written (CHECKPOINT-2). */
    uint64_t settle_positions[REDO_SLOTS_MAX];
    uint64_t last_begin_lsn, last_bytes;
    uint64_t published_count;
    uint64_t failed_count;       /* checkpoints that did not fit on the disk */
    uint64_t reserve_kept_bytes; /* preallocated disk space that must remain for the log */
    uint64_t obsolete_bytes;
    struct kept_checkpoint kept[KEPT_MAX]; /* newest first */
    uint32_t kept_count, obsolete_count;
    struct disk_file *obsolete;
};

struct checkpoint *checkpoint_open(struct arena *arena, const struct checkpoint_options *options) {
    CHECK(options->redo != NULL && options->source != NULL);
    struct checkpoint *checkpoint = arena_new(arena, struct checkpoint);
    checkpoint->options = *options;
    if (options->block_bytes == 0) checkpoint->options.block_bytes = CHECKPOINT_BLOCK_BYTES;
    if (options->log_bytes_min == 0)
        checkpoint->options.log_bytes_min = options->redo->map.segment_bytes;
    machine_open(&checkpoint->machine, states, IDLE);
    checkpoint->compressor = compressor_open(options->source);
    checkpoint->obsolete = arena_alloc(arena, OBSOLETE_MAX * sizeof(struct disk_file));
    arena_open(&checkpoint->block_arena, options->source, 0);
    checkpoint->items = buffer_of(&checkpoint->block_arena);
    CHECK(checkpoint->compressor != NULL);
    return checkpoint;
}

static void manifests_release(struct pinned_manifests *manifests) {
    while (manifests->count > 0) lsm_manifest_release(manifests->list[--manifests->count]);
    manifests->file_bytes = 0;
}

static void release_older_files(struct checkpoint *checkpoint) {
    if (checkpoint->older_files != NULL) lsm_manifest_release(checkpoint->older_files);
    checkpoint->older_files = NULL;
}

void checkpoint_pin(struct checkpoint *checkpoint, struct lsm_manifest *manifest) {
    struct pinned_manifests *manifests = &checkpoint->manifests;
    CHECK(manifests->count < SHARDS_MAX);
    manifests->list[manifests->count++] = manifest;
    manifests->file_bytes += lsm_manifest_bytes(manifest);
}

void checkpoint_close(struct checkpoint *checkpoint) {
    CHECK(checkpoint->compressor != NULL);
    checkpoint_forget_loaded(checkpoint);
    for (uint32_t i = 0; i < checkpoint->kept_count; i++)
        manifests_release(&checkpoint->kept[i].manifests);
    struct chunk_source *source = checkpoint->options.source;
    for (uint32_t i = 0; i < CHECKPOINT_BLOCKS_MAX; i++) {
        struct block_slot *slot = &checkpoint->slots[i];
        if (slot->bytes != NULL) source->give(source, slot->bytes, slot->capacity);
        slot->bytes = NULL;
    }
    arena_close(&checkpoint->block_arena);
    compressor_close(checkpoint->compressor);
    checkpoint->compressor = NULL;
}

static struct disk_file checkpoint_file(uint64_t number) {
    CHECK(number > 0);
    return (struct disk_file){.kind = DISK_CHECKPOINT, .number = number};
}

static uint64_t checkpoint_tag(enum checkpoint_tag kind, uint32_t which) {
    return disk_tag(DISK_TAG_CHECKPOINT, (uint64_t)kind << 32 | which);
}

/* ---- scheduling ---- */

/* Returns by how many bytes the log must grow between two checkpoints. The amount grows with the
 * last checkpoint's size, which bounds the write amplification. */
static uint64_t log_bytes_due(const struct checkpoint *checkpoint) {
    uint64_t most = (uint64_t)checkpoint->options.redo->map.segment_bytes * REDO_SEGMENTS_MAX / 16;
    return MAX(MIN(checkpoint->options.log_bytes_min, most), checkpoint->last_bytes / 2);
}

static uint64_t log_bytes_since(const struct checkpoint *checkpoint) {
    uint64_t lsn = redo_appended_lsn(checkpoint->options.redo);
    CHECK(lsn >= checkpoint->last_begin_lsn);
    return lsn - checkpoint->last_begin_lsn;
}

bool checkpoint_is_running(const struct checkpoint *checkpoint) {
    return checkpoint->machine.state != IDLE;
}

bool checkpoint_is_due(const struct checkpoint *checkpoint) {
    if (checkpoint_is_running(checkpoint)) return false;
    return log_bytes_since(checkpoint) + checkpoint->unlogged_bytes >= log_bytes_due(checkpoint);
}

bool checkpoint_is_late(const struct checkpoint *checkpoint) {
    return checkpoint_is_running(checkpoint) &&
           log_bytes_since(checkpoint) >= log_bytes_due(checkpoint);
}

void checkpoint_note_unlogged(struct checkpoint *checkpoint, uint64_t bytes) {
    checkpoint->unlogged_bytes += bytes;
}

static struct block_slot *free_slot(struct checkpoint *checkpoint) {
    for (uint32_t i = 0; i < CHECKPOINT_BLOCKS_MAX; i++) {
        if (!checkpoint->slots[i].is_writing) return &checkpoint->slots[i];
    }
    return NULL;
}

static bool is_any_writing(const struct checkpoint *checkpoint) {
    for (uint32_t i = 0; i < CHECKPOINT_BLOCKS_MAX; i++) {
        if (checkpoint->slots[i].is_writing) return true;
    }
    return false;
}

/* Returns whether the log is durable up to the newest change that the items may contain
 * (CHECKPOINT-2). */
static bool is_settled(const struct checkpoint *checkpoint) {
    const struct redo *redo = checkpoint->options.redo;
    CHECK(checkpoint->machine.state == SETTLING);
    if (redo->writer.state == REDO_SETTLING || redo->writer.state == REDO_OPENING) return false;
    /* Wait until the log is synced up to where it ended when the checkpoint began, because the
     * checkpoint may tell recovery to begin a shard's replay there (FLOOR item). If a power failure
     * lost the log before that LSN, new records would reuse the space, and a replay would skip them
     * as too old. */
    if (redo->synced_lsn < checkpoint->last_begin_lsn) return false;
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        const struct redo_slot *slot = &redo->slots[i];
        if (slot->synced < checkpoint->settle_positions[i]) return false;
        bool is_note_open = slot->floor_lsn > 0 && slot->floor_lsn >= redo->synced_lsn;
        /* The checkpoint refers to an unsynced record that voided the shard's earlier log. */
        if (is_note_open) return false;
    }
    return true;
}

uint64_t checkpoint_deadline_us(const struct checkpoint *checkpoint) {
    const bool has_work = checkpoint->machine.state == SCANNING
                              ? checkpoint->source_status != STATUS_NOT_CACHED
                              : checkpoint->machine.state == SETTLING && is_settled(checkpoint);
    for (uint32_t i = 0; has_work && i < CHECKPOINT_BLOCKS_MAX; i++)
        if (!checkpoint->slots[i].is_writing) return 0;
    return UINT64_MAX;
}

/* ---- writing ---- */

static void add_head(struct checkpoint *checkpoint) {
    const struct redo *redo = checkpoint->options.redo;
    struct item head = {.kind = ITEM_HEAD};
    head.head = (struct item_head){
        .format = FORMAT_LEVEL, .number = checkpoint->number, .start_lsn = checkpoint->start_lsn};
    CHECK(checkpoint->items.size == 0);
    item_append(&checkpoint->items, &head);
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        const struct redo_slot *slot = &redo->slots[i];
        struct item floor = {.kind = ITEM_FLOOR};
        floor.floor = (struct item_floor){.shard = slot->shard,
                                          .lsn = slot->start_lsn,
                                          .reset_number = slot->floor_number,
                                          .reset_follows = slot->floor_lsn};
        if (slot->shard == 0) {
            floor.floor.term = slot->term;
            floor.floor.position = slot->appended;
        }
        CHECK(floor.floor.lsn >= checkpoint->start_lsn);
        item_append(&checkpoint->items, &floor);
    }
}

void checkpoint_begin(struct checkpoint *checkpoint, const struct checkpoint_source *source,
                      uint64_t now_us, struct effects *out) {
    CHECK(!checkpoint_is_running(checkpoint));
    CHECK(source->next != NULL);
    machine_move(&checkpoint->machine, SCANNING);
    checkpoint->source = *source;
    checkpoint->number++;
    /* Take the start of the replay before any item is scanned (CHECKPOINT-1). */
    checkpoint->start_lsn = redo_choose_start(checkpoint->options.redo);
    checkpoint->last_begin_lsn = redo_appended_lsn(checkpoint->options.redo);
    checkpoint->bytes = checkpoint->unsynced_bytes = checkpoint->unlogged_bytes = 0;
    checkpoint->block_index = checkpoint->older_shard = checkpoint->older_file = 0;
    checkpoint->source_status = STATUS_OK;
    arena_reset(&checkpoint->block_arena);
    checkpoint->items = buffer_of(&checkpoint->block_arena);
    add_head(checkpoint);
    effects_deadline(out, now_us);
}

static void slot_fit(struct checkpoint *checkpoint, struct block_slot *slot, size_t size) {
    struct chunk_source *source = checkpoint->options.source;
    CHECK(!slot->is_writing);
    if (slot->capacity >= size && slot->capacity <= MAX(2 * size, 2 * CHECKPOINT_BLOCK_BYTES))
        return;
    if (slot->bytes != NULL) source->give(source, slot->bytes, slot->capacity);
    slot->bytes = source->take(source, size);
    slot->capacity = size;
    CHECK(slot->bytes != NULL);
}

/* Compresses the collected items and starts writing them as one block. */
static void write_block(struct checkpoint *checkpoint, enum block_place place,
                        struct effects *out) {
    struct block_slot *slot = free_slot(checkpoint);
    CHECK(slot != NULL);
    slot_fit(checkpoint, slot, block_bytes_max(checkpoint->items.size));
    struct block block = {.number = checkpoint->number,
                          .index = checkpoint->block_index++,
                          .is_last = place == BLOCK_LAST};
    size_t size =
        block_seal(&block, checkpoint->compressor, buffer_slice(&checkpoint->items), slot->bytes);
    CHECK(size <= slot->capacity);
    checkpoint->unsynced_bytes += size;
    /* Sync every few blocks, so that no large sync delays the log's syncs (CHECKPOINT-4). */
    bool syncs = checkpoint->unsynced_bytes >=
                 (uint64_t)checkpoint->options.block_bytes * CHECKPOINT_SYNC_BLOCKS;
    if (syncs) checkpoint->unsynced_bytes = 0;
    struct disk_op op = {.kind = syncs ? DISK_WRITE_SYNC : DISK_WRITE,
                         .tag = checkpoint_tag(TAG_BLOCK, (uint32_t)(slot - checkpoint->slots)),
                         .file = checkpoint_file(checkpoint->number),
                         .offset = checkpoint->bytes,
                         .size = checkpoint->reserve_kept_bytes,
                         .bytes = slice_of(slot->bytes, size)};
    effects_disk(out, &op);
    slot->is_writing = true;
    checkpoint->bytes += size;
    arena_reset(&checkpoint->block_arena);
    checkpoint->items = buffer_of(&checkpoint->block_arena);
}

/* Ends the scan. Records the log positions that the rows have reached and requests a sync, because
 * those positions must be durable before the file is published (CHECKPOINT-2). */
static void settle(struct checkpoint *checkpoint, uint64_t now_us, struct effects *out) {
    struct redo *redo = checkpoint->options.redo;
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        checkpoint->settle_positions[i] = MAX(redo->slots[i].applied, redo->slots[i].reach);
        CHECK(checkpoint->settle_positions[i] <= redo->slots[i].appended);
    }
    for (uint32_t i = redo->slot_count; i < REDO_SLOTS_MAX; i++)
        checkpoint->settle_positions[i] = 0;
    machine_move(&checkpoint->machine, SETTLING);
    redo_want_sync(redo);
    redo_flush(redo, now_us, out);
}

/* Fills the block with files of the previous checkpoint (CHECKPOINT-6). Returns true at the end. */
static bool add_older_files(struct checkpoint *checkpoint) {
    const struct pinned_manifests *older = &checkpoint->kept[0].manifests;
    for (; checkpoint->older_shard < older->count; checkpoint->older_shard++) {
        const struct lsm_manifest *manifest = older->list[checkpoint->older_shard];
        while (checkpoint->older_file < lsm_manifest_file_count(manifest)) {
            if (checkpoint->items.size >= checkpoint->options.block_bytes) return false;
            item_append_file(&checkpoint->items, manifest, checkpoint->older_file++);
        }
        checkpoint->older_file = 0;
    }
    return true;
}

static void scan(struct checkpoint *checkpoint, uint64_t now_us, struct effects *out) {
    CHECK(checkpoint->machine.state == SCANNING);
    const struct checkpoint_source *source = &checkpoint->source;
    const uint32_t block_bytes = checkpoint->options.block_bytes;
    if (checkpoint->source_status != STATUS_END)
        checkpoint->source_status = source->next(source->context, &checkpoint->items, block_bytes);
    bool is_done = checkpoint->source_status == STATUS_END && add_older_files(checkpoint);
    if (checkpoint->items.size >= block_bytes / 2) write_block(checkpoint, BLOCK_INNER, out);
    if (is_done) settle(checkpoint, now_us, out);
}

static void finish(struct checkpoint *checkpoint, struct effects *out) {
    struct item tail = {.kind = ITEM_TAIL};
    tail.tail = (struct item_tail){.end_lsn = redo_synced_lsn(checkpoint->options.redo),
                                   .block_count = checkpoint->block_index + 1};
    CHECK(tail.tail.end_lsn > 0);
    item_append(&checkpoint->items, &tail);
    write_block(checkpoint, BLOCK_LAST, out);
    machine_move(&checkpoint->machine, FINISHING);
}

static void publish(struct checkpoint *checkpoint, struct effects *out) {
    CHECK(!is_any_writing(checkpoint));
    struct disk_op op = {.kind = DISK_PUBLISH,
                         .tag = checkpoint_tag(TAG_PUBLISH, 0),
                         .file = checkpoint_file(checkpoint->number)};
    effects_disk(out, &op);
    machine_move(&checkpoint->machine, PUBLISHING);
}

static void remove_file(struct checkpoint *checkpoint, struct disk_file file, struct effects *out) {
    CHECK(file.number > 0);
    struct disk_op op = {.kind = DISK_REMOVE, .tag = checkpoint_tag(TAG_REMOVE, 0), .file = file};
    effects_disk(out, &op);
    checkpoint->options.redo->removals_begun++;
}

/* Removes the obsolete files, and all complete checkpoints but the newest that is kept. */
static void remove_older(struct checkpoint *checkpoint, struct effects *out) {
    if (checkpoint->kept_count == KEPT_MAX) {
        uint64_t oldest = checkpoint->kept[--checkpoint->kept_count].number;
        remove_file(checkpoint, checkpoint_file(oldest), out);
        manifests_release(&checkpoint->kept[checkpoint->kept_count].manifests);
    }
    release_older_files(checkpoint);
    for (uint32_t i = 0; i < checkpoint->obsolete_count; i++) {
        remove_file(checkpoint, checkpoint->obsolete[i], out);
    }
    checkpoint->obsolete_count = 0;
    checkpoint->obsolete_bytes = 0;
}

static void add_kept(struct checkpoint *checkpoint, struct kept_checkpoint kept) {
    CHECK(checkpoint->kept_count < KEPT_MAX);
    CHECK(checkpoint->kept_count == 0 || checkpoint->kept[0].number < kept.number);
    memmove(checkpoint->kept + 1, checkpoint->kept, checkpoint->kept_count * sizeof(kept));
    checkpoint->kept[0] = kept;
    checkpoint->kept_count++;
    checkpoint->manifests = (struct pinned_manifests){0};
}

/* Returns the LSN below which the log may be trimmed (CHECKPOINT-3). Extra log is retained so that
 * a returning replica can catch up from it, up to the size at which a full copy would be cheaper.
 * Applying a record to a cold row costs far more than copying its bytes in a file, so that size is
 * a fraction of large trees. */
static uint64_t trim_lsn(const struct checkpoint *checkpoint) {
    const struct redo *redo = checkpoint->options.redo;
    uint64_t appended = redo_appended_lsn(redo);
    uint64_t most = (uint64_t)redo->map.segment_bytes * REDO_SEGMENTS_MAX / 4;
    uint64_t copy_bytes = checkpoint->bytes + checkpoint->manifests.file_bytes;
    copy_bytes = MAX(copy_bytes / RETAINED_SHARE, MIN(copy_bytes, (uint64_t)REDO_SEGMENT_BYTES));
    uint64_t retained =
        MIN(MAX(copy_bytes, checkpoint->options.retained_bytes_min), MIN(most, appended));
    uint64_t start =
        checkpoint->kept_count > 0 ? checkpoint->kept[0].start_lsn : checkpoint->start_lsn;
    return MIN(start, appended - retained);
}

static void on_published(struct checkpoint *checkpoint, struct effects *out) {
    CHECK(checkpoint->machine.state == PUBLISHING);
    struct kept_checkpoint kept = {checkpoint->number, checkpoint->start_lsn, checkpoint->bytes,
                                   checkpoint->manifests};
    redo_trim(checkpoint->options.redo, trim_lsn(checkpoint), out);
    remove_older(checkpoint, out);
    add_kept(checkpoint, kept);
    checkpoint->last_bytes = checkpoint->bytes;
    checkpoint->published_count++;
    machine_move(&checkpoint->machine, IDLE);
    CHECK(checkpoint->kept_count > 0);
}

/* ---- cancellation and events ---- */

static void abandon(struct checkpoint *checkpoint, struct effects *out) {
    CHECK(checkpoint->machine.state == ABANDONING);
    if (is_any_writing(checkpoint)) return;
    manifests_release(&checkpoint->manifests);
    if (checkpoint->bytes > 0) remove_file(checkpoint, checkpoint_file(checkpoint->number), out);
    machine_move(&checkpoint->machine, IDLE);
    CHECK(!checkpoint_is_running(checkpoint));
}

void checkpoint_abandon(struct checkpoint *checkpoint, struct effects *out) {
    switch ((enum checkpoint_state)checkpoint->machine.state) {
    case SCANNING:
    case SETTLING:
    case FINISHING:
        machine_move(&checkpoint->machine, ABANDONING);
        abandon(checkpoint, out);
        return;
    case IDLE:
    case PUBLISHING: /* too late to cancel; log replay covers what changed since the scan */
    case ABANDONING: return;
    }
    UNREACHABLE();
}

static void on_disk_full(struct checkpoint *checkpoint, struct effects *out) {
    if (checkpoint->machine.state == ABANDONING) return;
    checkpoint->failed_count++;
    checkpoint_abandon(checkpoint, out);
}

void checkpoint_on_flush_failed(struct checkpoint *checkpoint, struct effects *out) {
    if (checkpoint->machine.state == SCANNING) on_disk_full(checkpoint, out);
}

static void on_done(struct checkpoint *checkpoint, const struct disk_done *done,
                    struct effects *out) {
    CHECK(disk_tag_owner(done->tag) == DISK_TAG_CHECKPOINT);
    switch ((enum checkpoint_tag)(done->tag >> 32 & 0xff)) {
    case TAG_BLOCK: {
        uint32_t which = (uint32_t)done->tag;
        CHECK(which < CHECKPOINT_BLOCKS_MAX && checkpoint->slots[which].is_writing);
        checkpoint->slots[which].is_writing = false;
        slot_fit(checkpoint, &checkpoint->slots[which], 1); /* This frees an oversized buffer. */
        /* The source's wait may have ended while no slot was free. */
        if (checkpoint->source_status == STATUS_NOT_CACHED) checkpoint->source_status = STATUS_OK;
        if (done->status != STATUS_OK) on_disk_full(checkpoint, out);
        break;
    }
    case TAG_PUBLISH: on_published(checkpoint, out); break;
    case TAG_REMOVE: checkpoint->options.redo->removals_done++; break;
    }
}

void checkpoint_step(struct checkpoint *checkpoint, const struct event *event,
                     struct effects *out) {
    CHECK(checkpoint->compressor != NULL);
    if (event->kind == EVENT_DISK_DONE &&
        disk_tag_owner(event->disk_done.tag) == DISK_TAG_CHECKPOINT) {
        on_done(checkpoint, &event->disk_done, out);
    }
    /* A block is produced only on a deadline event, never when a disk write completes. Several
     * writes can complete at once, and producing a block for each would delay waiting requests
     * (CHECKPOINT-5). */
    if (event->kind == EVENT_DEADLINE && checkpoint->machine.state == SCANNING &&
        free_slot(checkpoint) != NULL) {
        scan(checkpoint, event->now_us, out);
    }
    if (checkpoint->machine.state == SETTLING && free_slot(checkpoint) != NULL &&
        is_settled(checkpoint)) {
        finish(checkpoint, out);
    }
    if (checkpoint->machine.state == FINISHING && !is_any_writing(checkpoint)) {
        publish(checkpoint, out);
    }
    if (checkpoint->machine.state == ABANDONING) abandon(checkpoint, out);
    effects_deadline(out, checkpoint_deadline_us(checkpoint));
}

uint64_t checkpoint_published_count(const struct checkpoint *checkpoint) {
    return checkpoint->published_count;
}

/* ---- disk space ---- */

static uint64_t newest_start_lsn(const struct checkpoint *checkpoint) {
    return checkpoint->kept_count > 0 ? checkpoint->kept[0].start_lsn : 0;
}

struct checkpoint_usage checkpoint_usage(const struct checkpoint *checkpoint) {
    struct redo *redo = checkpoint->options.redo;
    uint64_t older_bytes = checkpoint->kept_count == KEPT_MAX ? checkpoint->kept[1].bytes : 0;
    return (struct checkpoint_usage){
        .newest_bytes = checkpoint->last_bytes,
        .replay_bytes = redo_space_bytes_since(redo, newest_start_lsn(checkpoint)),
        .logged_bytes = redo_space_bytes_since(redo, checkpoint->last_begin_lsn),
        .written_bytes = checkpoint_is_running(checkpoint) ? checkpoint->bytes : 0,
        .spare_bytes = older_bytes + checkpoint->obsolete_bytes +
                       redo_space_spare_bytes(redo, newest_start_lsn(checkpoint))};
}

void checkpoint_release_spare(struct checkpoint *checkpoint, struct effects *out) {
    redo_space_release(checkpoint->options.redo, newest_start_lsn(checkpoint), out);
    remove_older(checkpoint, out);
}

void checkpoint_keep_reserve(struct checkpoint *checkpoint, uint64_t bytes) {
    checkpoint->reserve_kept_bytes = bytes;
}

uint64_t checkpoint_failed_count(const struct checkpoint *checkpoint) {
    return checkpoint->failed_count;
}

/* ---- files that recovery found ---- */

void checkpoint_adopt(struct checkpoint *checkpoint, const struct item_head *head, uint64_t bytes) {
    CHECK(!checkpoint_is_running(checkpoint));
    CHECK(checkpoint->kept_count == 0 && head->number > 0);
    add_kept(checkpoint,
             (struct kept_checkpoint){head->number, head->start_lsn, bytes, checkpoint->manifests});
    checkpoint->number = MAX(checkpoint->number, head->number);
    checkpoint->last_begin_lsn = head->start_lsn;
    checkpoint->last_bytes = bytes;
}

void checkpoint_adopt_obsolete(struct checkpoint *checkpoint, struct disk_file file,
                               uint64_t bytes) {
    CHECK(!checkpoint_is_running(checkpoint));
    if (file.kind == DISK_CHECKPOINT) checkpoint->number = MAX(checkpoint->number, file.number);
    CHECK(checkpoint->obsolete_count <= OBSOLETE_MAX);
    if (checkpoint->obsolete_count < OBSOLETE_MAX) {
        checkpoint->obsolete[checkpoint->obsolete_count++] = file;
        checkpoint->obsolete_bytes += bytes;
    }
}

enum status checkpoint_adopt_older_file(struct checkpoint *checkpoint,
                                        const struct item_file *file) {
    if (checkpoint->older_files == NULL)
        checkpoint->older_files = lsm_manifest_open(checkpoint->options.lsm);
    enum status status = item_claim_file(file, checkpoint->older_files);
    return status == STATUS_DAMAGED ? STATUS_OK : status; /* A full disk may have removed it. */
}

void checkpoint_forget_loaded(struct checkpoint *checkpoint) {
    manifests_release(&checkpoint->manifests);
    release_older_files(checkpoint);
}

void checkpoint_adopt_log(struct checkpoint *checkpoint, uint64_t lsn) {
    CHECK(!checkpoint_is_running(checkpoint));
    CHECK(lsn > 0);
    checkpoint->last_begin_lsn = lsn;
}

void checkpoint_describe(const struct checkpoint *checkpoint, struct json_builder *json) {
    json_add_text(json, "checkpoint_state", machine_state_name(&checkpoint->machine));
    json_add_number(json, "checkpoint_number", checkpoint->number);
    json_add_number(json, "checkpoint_bytes", checkpoint->bytes);
    json_add_number(json, "checkpoints_published", checkpoint->published_count);
}
