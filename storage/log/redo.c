/* redo.c: the writer of the redo log, with group commit and double buffering.
 *
 * Records collect in one buffer while the other buffer is written as one batch (redo_batch.h). All
 * commits in a batch share one sync, which is group commit (DeWitt et al., "Implementation
 * Techniques for Main Memory Database Systems", SIGMOD 1984). The stream and the states of the
 * writer are:
 *
 *     ...synced_lsn | written, not synced | being written | append_lsn: the next batch comes here
 *
 *     recovering -> settling -> opening -> idle <-> writing
 *                                          idle <-> write-syncing
 *                                          idle <-> switching (syncs the old segment)
 *
 *   - A batch is written once, and never over a valid batch. At most one batch write is in flight.
 *     In the `replicated` durability mode a background sync may run beside it, which covers what
 *     was written when the sync began.
 *   (REDO-1) Only the last segment holds bytes that are not durable, because the writer syncs a
 *       segment before it begins the next. Syncing one file is therefore enough, even after
 *       recovery.
 *   (REDO-2) A position is reported as synced only when a sync that covers its batch has completed.
 *       Each shard's slot remembers its position from when the write or the sync began.
 *   (REDO-3) An epoch is one run of the store. Its first batch (OPENED) is synced before a second
 *       one is written, so that leftovers of an earlier run are recognized (REDO-BATCH-1).
 *   (REDO-4) Truncating (CUT) or discarding (RESET) a shard's log removes the records that it voids
 *       from the buffer. Any void records on disk therefore lie in earlier batches.
 *   (REDO-5) A SCHEMA record counts as stored only once it is synced, in every durability mode. The
 *       dictionary refers to the change from then on, and a shard that lost it could not serve the
 *       table. The same holds for a COMMIT that changes the dictionary (V7), and for a bucket
 *       move's record, on which another shard relies (E5).
 *   (REDO-6) At most REDO_SYNC_US worth of records are written but not synced (D5). A background
 *       sync begins shortly before that limit. If it has not completed at the limit, the next batch
 *       waits for it. A background sync begins earlier if redo_sync_early has asked for one.
 *
 * redo_space.c preallocates the file space for batches.
 */
#include "base/deadline.h"
#include "base/planted.h"
#include "row/json/json_build.h"
#include "storage/log/redo_private.h"

#define FILL_BYTES       ((size_t)64 * KIB) /* initial size of a buffer */
#define NOTE_BYTES_MAX   (RECORD_HEADER_BYTES + 8)
#define FILL_SPARE_BYTES (REDO_SLOTS_MAX * NOTE_BYTES_MAX + BATCH_SECTOR_BYTES)
/* A background sync begins this long before the oldest unsynced record reaches the age limit
 * REDO_SYNC_US (REDO-6). */
#define SYNC_LEAD_US 2000

static_assert(BATCH_HEADER_BYTES < FILL_BYTES, "an empty buffer has its header");

static const struct machine_state writer_states[] = {
    [REDO_RECOVERING] = {"recovering", TO(REDO_SETTLING) | TO(REDO_OPENING)},
    [REDO_SETTLING] = {"settling", TO(REDO_OPENING)},
    [REDO_OPENING] = {"opening", TO(REDO_IDLE)},
    [REDO_IDLE] = {"idle", TO(REDO_WRITING) | TO(REDO_WRITE_SYNCING) | TO(REDO_SWITCHING)},
    [REDO_WRITING] = {"writing", TO(REDO_IDLE)},
    [REDO_WRITE_SYNCING] = {"write-syncing", TO(REDO_IDLE)},
    [REDO_SWITCHING] = {"switching", TO(REDO_IDLE)},
};

/* ---- batch buffers ---- */

static void fill_clear(struct redo_fill *fill) {
    CHECK(fill->capacity >= BATCH_HEADER_BYTES);
    fill->size = BATCH_HEADER_BYTES;
    fill->record_count = 0;
    fill->must_sync = fill->is_due = fill->is_awaited = false;
}

static void fill_take(struct redo *redo, struct redo_fill *fill, size_t capacity) {
    struct chunk_source *source = redo->options.source;
    fill->bytes = source->take(source, capacity);
    fill->capacity = capacity;
    CHECK(fill->bytes != NULL);
}

static void fill_give(struct redo *redo, struct redo_fill *fill) {
    struct chunk_source *source = redo->options.source;
    CHECK(fill->bytes != NULL);
    source->give(source, fill->bytes, fill->capacity);
    fill->bytes = NULL;
}

/* Grows the active buffer to fit `more` bytes plus notes of applied positions and padding. Returns
 * where the next record goes. */
static uint8_t *fill_reserve(struct redo *redo, size_t more) {
    struct redo_fill *fill = &redo->fills[redo->filling];
    size_t needed = fill->size + more + FILL_SPARE_BYTES + REDO_PAGE_BYTES;
    if (needed > fill->capacity) {
        struct redo_fill old = *fill;
        fill_take(redo, fill, MAX(needed, 2 * old.capacity));
        memcpy(fill->bytes, old.bytes, old.size);
        fill_give(redo, &old);
    }
    return fill->bytes + fill->size;
}

/* Empties a buffer whose write has completed. Shrinks it if a large record made it grow. */
static void fill_done(struct redo *redo, struct redo_fill *fill) {
    if (fill->capacity > 2 * REDO_BUFFER_BYTES) {
        fill_give(redo, fill);
        fill_take(redo, fill, FILL_BYTES);
    }
    fill_clear(fill);
}

static void fill_add_note(struct redo_fill *fill, const struct record *note) {
    CHECK(record_is_local(note));
    struct writer writer = writer_of(fill->bytes + fill->size, fill->capacity - fill->size);
    record_encode(&writer, note);
    size_t size = writer_written(&writer).size;
    CHECK(size <= NOTE_BYTES_MAX);
    fill->size += size;
}

/* Adds a CONFIRMED record to the batch for each shard that has applied more of its log since its
 * last such record. It tells recovery up to which position the shard's records may be applied. */
static void fill_add_confirmed(struct redo *redo, struct redo_fill *fill) {
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        struct redo_slot *slot = &redo->slots[i];
        CHECK(slot->noted <= slot->applied);
        if (slot->noted == slot->applied) continue;
        struct record note = {.kind = RECORD_CONFIRMED,
                              .shard = slot->shard,
                              .term = slot->term,
                              .position = slot->applied};
        fill_add_note(fill, &note);
        slot->noted = slot->applied;
    }
    redo->has_applied = false;
}

/* Removes from the buffer the shard's records above `position`, because the shard's log is being
 * truncated there. That includes earlier truncation (CUT) records that refer to such positions
 * (REDO-4). */
static void fill_drop(struct redo_fill *fill, uint16_t shard, uint64_t position) {
    size_t from = BATCH_HEADER_BYTES, to = BATCH_HEADER_BYTES;
    while (from < fill->size) {
        struct slice rest = slice_of(fill->bytes + from, fill->size - from), bytes;
        struct record record;
        enum status status = record_next(&rest, &bytes, &record);
        CHECK(status == STATUS_OK);
        bool voids = !record_is_local(&record) || record.kind == RECORD_CUT;
        bool dropped = voids && record.shard == shard && record.position > position;
        if (!dropped) {
            memmove(fill->bytes + to, fill->bytes + from, bytes.size);
            to += bytes.size;
        } else {
            fill->record_count--;
        }
        from += bytes.size;
    }
    CHECK(from == fill->size);
    fill->size = to;
}

/* ---- opening the log and registering shards ---- */

struct redo *redo_open(struct arena *arena, const struct redo_options *options) {
    struct redo *redo = arena_new(arena, struct redo);
    redo->options = *options;
    if (options->segment_bytes == 0) redo->options.segment_bytes = REDO_SEGMENT_BYTES;
    if (options->held_bytes == 0) redo->options.held_bytes = UINT64_MAX;
    redo->room_bytes = UINT64_MAX;
    uint32_t segment_bytes = redo->options.segment_bytes;
    CHECK(segment_bytes >= REDO_SEGMENT_BYTES_MIN && segment_bytes % REDO_PAGE_BYTES == 0);
    CHECK(segment_bytes / 4 + redo_record_bytes_max(redo) + BATCH_HEADER_BYTES + FILL_SPARE_BYTES <=
          segment_bytes);
    redo_map_open(&redo->map, arena, segment_bytes);
    machine_open(&redo->writer, writer_states, REDO_RECOVERING);
    for (int i = 0; i < 2; i++) {
        fill_take(redo, &redo->fills[i], FILL_BYTES);
        fill_clear(&redo->fills[i]);
    }
    redo->extend_bytes = MIN(REDO_EXTEND_BYTES, segment_bytes / 4);
    redo->zeros = options->source->take(options->source, redo->extend_bytes);
    memset(redo->zeros, 0, redo->extend_bytes);
    return redo;
}

void redo_close(struct redo *redo) {
    CHECK(redo->zeros != NULL);
    for (int i = 0; i < 2; i++) fill_give(redo, &redo->fills[i]);
    redo->options.source->give(redo->options.source, redo->zeros, redo->extend_bytes);
    redo->zeros = NULL;
}

struct redo_slot *redo_slot_of(const struct redo *redo, uint16_t shard) {
    CHECK(redo->slot_count <= REDO_SLOTS_MAX);
    uint32_t hint = redo->slot_hints[(uint8_t)shard];
    if (hint < redo->slot_count && redo->slots[hint].shard == shard)
        return (struct redo_slot *)&redo->slots[hint];
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        if (redo->slots[i].shard == shard) return (struct redo_slot *)&redo->slots[i];
    }
    return NULL;
}

struct disk_file redo_file(uint64_t file_number) {
    CHECK(file_number > 0);
    return (struct disk_file){.kind = DISK_LOG, .number = file_number};
}

enum status redo_shard_add(struct redo *redo, uint16_t shard) {
    if (redo_slot_of(redo, shard) != NULL) return STATUS_OK;
    if (redo->slot_count == REDO_SLOTS_MAX) return STATUS_BUSY;
    redo->slot_hints[(uint8_t)shard] = (uint8_t)redo->slot_count;
    struct redo_slot *slot = &redo->slots[redo->slot_count++];
    *slot = (struct redo_slot){.shard = shard, .durability = DURABILITY_SYNC};
    if (redo->writer.state != REDO_RECOVERING) {
        slot->readable_from = 1;
        slot->start_lsn = redo->append_lsn;
    }
    CHECK(redo_slot_of(redo, shard) == slot);
    return STATUS_OK;
}

void redo_set_durability(struct redo *redo, uint16_t shard, enum durability durability) {
    struct redo_slot *slot = redo_slot_of(redo, shard);
    CHECK(slot != NULL);
    CHECK(durability == DURABILITY_SYNC || durability == DURABILITY_REPLICATED);
    slot->durability = (uint8_t)durability;
}

/* ---- appending ---- */

static size_t fill_limit(const struct redo *redo) {
    CHECK(redo->options.segment_bytes > 0);
    const uint64_t bytes = redo->options.buffer_bytes;
    return MIN(bytes == 0 ? REDO_BUFFER_BYTES : bytes, redo->options.segment_bytes / 4);
}

size_t redo_record_bytes_max(const struct redo *redo) {
    CHECK(redo->options.segment_bytes > 0);
    return MIN(RECORD_BYTES_MAX, redo->options.segment_bytes / 2);
}

bool redo_has_room(const struct redo *redo) {
    CHECK(redo->writer.state != REDO_RECOVERING);
    return redo->fills[redo->filling].size < fill_limit(redo);
}

/* Returns whether a record counts as stored only once it is synced (REDO-5). */
static bool record_must_sync(uint8_t kind, struct slice record) {
    if (kind != RECORD_COMMIT)
        return kind == RECORD_SCHEMA || kind == RECORD_MOVE || kind == RECORD_BULK_END ||
               kind == RECORD_PAST;
    struct reader body = reader_of(slice_part(record, RECORD_HEADER_BYTES, sizeof(uint32_t)));
    return reader_u32(&body) == RECORD_DICTIONARY_INCARNATION && !PLANTED(UNSYNCED_DICTIONARY);
}

static void slot_must_sync(struct redo_slot *slot, uint64_t position) {
    if (slot->synced >= slot->strict_last) slot->strict_first = position;
    slot->strict_last = position;
}

enum status redo_append(struct redo *redo, struct slice record) {
    CHECK(record.size >= RECORD_HEADER_BYTES && record_frame(record) == record.size);
    if (record.size > redo_record_bytes_max(redo)) return STATUS_TOO_LARGE;
    if (!redo_has_room(redo)) return STATUS_BUSY;
    struct reader header = reader_of(slice_part(record, 8, RECORD_HEADER_BYTES - 8));
    uint8_t kind = reader_u8(&header), format = reader_u8(&header);
    struct redo_slot *slot = redo_slot_of(redo, reader_u16(&header));
    uint32_t term = reader_u32(&header);
    uint64_t position = reader_u64(&header);
    CHECK(kind < RECORD_LOCAL_FIRST && format == FORMAT_LEVEL);
    CHECK(slot != NULL);
    CHECK(position == slot->appended + 1);
    CHECK(term >= slot->term);
    uint8_t *to = fill_reserve(redo, record.size);
    struct redo_fill *fill = &redo->fills[redo->filling];
    memcpy(to, record.data, record.size);
    fill->size += record.size;
    fill->record_count++;
    /* No commit waits for a PART record, which holds early changes of a large transaction. It is
     * therefore synced with a later record, or within REDO_SYNC_US. */
    bool is_waited_for = slot->durability == DURABILITY_SYNC && kind != RECORD_PART;
    bool must_sync = record_must_sync(kind, record);
    if (is_waited_for || kind == RECORD_COUNTER || must_sync) fill->must_sync = true;
    if (slot->durability == DURABILITY_REPLICATED) fill->is_awaited = true;
    if (must_sync) slot_must_sync(slot, position);
    slot->appended = position;
    slot->term = term;
    /* Shard 0 holds the store's own records. They are not replicated, so they count as applied at
     * once. */
    if (slot->shard == 0) slot->applied = position;
    redo->has_applied |= slot->shard == 0;
    return STATUS_OK;
}

void redo_applied(struct redo *redo, uint16_t shard, uint64_t position) {
    struct redo_slot *slot = redo_slot_of(redo, shard);
    CHECK(slot != NULL);
    CHECK(position <= slot->appended);
    redo->has_applied |= position > slot->applied;
    slot->applied = MAX(slot->applied, position);
}

void redo_reached(struct redo *redo, uint16_t shard, uint64_t position) {
    struct redo_slot *slot = redo_slot_of(redo, shard);
    CHECK(slot != NULL && position <= slot->appended);
    slot->reach = MAX(slot->reach, position);
}

static void slot_limit(struct redo_slot *slot, uint32_t term, uint64_t position) {
    slot->appended = position;
    slot->term = term;
    slot->writing = MIN(slot->writing, position);
    slot->written = MIN(slot->written, position);
    slot->syncing = MIN(slot->syncing, position);
    slot->synced = MIN(slot->synced, position);
    slot->strict_first = MIN(slot->strict_first, position);
    slot->strict_last = MIN(slot->strict_last, position);
    slot->urgent_first = MIN(slot->urgent_first, position);
    slot->urgent_last = MIN(slot->urgent_last, position);
    CHECK(slot->synced <= slot->appended);
}

/* Records in memory that the shard's records above `position` are void wherever they lie before
 * append_lsn, so that readers skip them. */
static void slot_add_cut(struct redo *redo, struct redo_slot *slot, uint64_t position) {
    uint32_t index = (uint32_t)(slot - redo->slots);
    CHECK(index < redo->slot_count);
    struct redo_cut cut = {.slot = index, .lsn = redo->append_lsn, .position = position}, forgotten;
    redo_map_add_cut(&redo->map, &cut, &forgotten);
    if (forgotten.lsn != 0) {
        struct redo_slot *other = &redo->slots[forgotten.slot];
        other->readable_lsn = MAX(other->readable_lsn, forgotten.lsn);
    }
    redo_reader_on_cut(redo, index, position);
}

/* Returns the LSN at which the batch before the buffered one will end, which becomes the buffered
 * batch's `follows` field. Right after recovery, that preceding batch is the one-sector batch with
 * the OPENED record, which is not written yet. */
static uint64_t fill_follows(const struct redo *redo) {
    const struct redo_segment *segment = redo_map_last(&redo->map);
    if (redo->writer.state != REDO_SETTLING) return redo->append_lsn;
    CHECK(segment != NULL);
    uint64_t end = (segment->number + 1) * redo->map.segment_bytes;
    CHECK(redo->append_lsn <= end);
    bool fits = redo->append_lsn + BATCH_SECTOR_BYTES <= end;
    return (fits ? redo->append_lsn : end) + BATCH_SECTOR_BYTES;
}

/* Appends a CUT record (a truncation of one shard's log) or a RESET record (which voids the shard's
 * whole log), after removing the buffered records that it voids. Returns BUSY if the batch would no
 * longer fit in a segment. */
static enum status redo_add_void(struct redo *redo, const struct record *note) {
    CHECK(note->kind == RECORD_CUT || note->kind == RECORD_RESET);
    struct redo_fill *fill = &redo->fills[redo->filling];
    if (fill->size + NOTE_BYTES_MAX + FILL_SPARE_BYTES > redo->options.segment_bytes)
        return STATUS_BUSY;
    struct redo_slot *slot = redo_slot_of(redo, note->shard);
    uint64_t valid = note->kind == RECORD_CUT ? note->position : 0;
    fill_drop(fill, note->shard, valid);
    fill_reserve(redo, NOTE_BYTES_MAX);
    fill_add_note(fill, note);
    fill->record_count++;
    if (slot->durability == DURABILITY_SYNC) fill->must_sync = true;
    slot_add_cut(redo, slot, valid);
    return STATUS_OK;
}

enum status redo_cut(struct redo *redo, uint16_t shard, uint32_t term, uint64_t position) {
    struct redo_slot *slot = redo_slot_of(redo, shard);
    CHECK(slot != NULL);
    CHECK(position <= slot->appended && position >= slot->applied);
    if (position == slot->appended) return STATUS_OK;
    struct record note = {.kind = RECORD_CUT, .shard = shard, .term = term, .position = position};
    enum status status = redo_add_void(redo, &note);
    if (status != STATUS_OK) return status;
    slot_limit(slot, term, position);
    return STATUS_OK;
}

enum status redo_reset(struct redo *redo, uint16_t shard, uint32_t term, uint64_t position) {
    struct redo_slot *slot = redo_slot_of(redo, shard);
    CHECK(slot != NULL);
    struct record note = {.kind = RECORD_RESET, .shard = shard, .term = term, .position = position};
    note.reset.number = redo->reset_number + 1;
    enum status status = redo_add_void(redo, &note);
    if (status != STATUS_OK) return status;
    slot->floor_lsn = fill_follows(redo);
    slot->floor_number = ++redo->reset_number;
    slot_limit(slot, term, 0);
    slot->appended = slot->writing = slot->written = slot->syncing = slot->synced = position;
    slot->applied = slot->noted = position;
    slot->reach = 0;
    slot->readable_from = position + 1;
    CHECK(slot->applied <= slot->appended);
    return STATUS_OK;
}

/* ---- writing ---- */

static bool redo_is_writing(const struct redo *redo) { return redo->writer.state != REDO_IDLE; }

/* Returns whether any record is written but not yet durable. */
static bool redo_is_unsynced(const struct redo *redo) {
    return MIN(redo->record_lsn, redo->written_lsn) > redo->synced_lsn;
}

/* Returns whether an idle log should write one more batch, to record that earlier batches are
 * synced (REDO-BATCH-3) or that more records are confirmed. */
static bool redo_has_note(const struct redo *redo) {
    if (redo->record_lsn > redo->header_synced_lsn && redo->synced_lsn >= redo->record_lsn)
        return true;
    for (uint32_t i = 0; redo->has_applied && i < redo->slot_count; i++) {
        if (redo->slots[i].noted < redo->slots[i].applied) return true;
    }
    return false;
}

static void redo_sync(struct redo *redo, enum redo_tag tag, struct effects *out) {
    struct redo_segment *segment = redo_map_last(&redo->map);
    CHECK(segment != NULL);
    struct disk_op op = {
        .kind = DISK_SYNC, .tag = redo_tag(tag, 0), .file = redo_file(segment->file_number)};
    effects_disk(out, &op);
}

static void redo_sync_in_background(struct redo *redo, struct effects *out) {
    CHECK(redo->syncing_lsn == 0 && redo->written_lsn > redo->synced_lsn);
    redo->syncing_lsn = redo->written_lsn;
    redo->syncing_us = redo->now_us;
    for (uint32_t i = 0; i < redo->slot_count; i++) redo->slots[i].syncing = redo->slots[i].written;
    redo_sync(redo, REDO_TAG_BACKGROUND_SYNC, out);
}

/* Chooses the segment and the LSN for a batch of `bytes` bytes, and begins a new segment if needed.
 * Returns NULL if the batch must wait for a sync, for preallocation, or for the log to be trimmed.
 */
static struct redo_segment *redo_place_batch(struct redo *redo, uint64_t bytes, uint64_t *lsn_out,
                                             struct effects *out) {
    uint32_t segment_bytes = redo->map.segment_bytes;
    struct redo_segment *segment = redo_map_last(&redo->map);
    CHECK(bytes <= segment_bytes);
    *lsn_out = redo->append_lsn;
    if (segment != NULL && !redo->is_segment_wanted &&
        redo->append_lsn + bytes <= (segment->number + 1) * segment_bytes) {
        uint64_t end = redo->append_lsn + bytes - segment->number * segment_bytes;
        bool overlaps = redo->extending_to != 0 && redo->extending_number == segment->number &&
                        end > segment->file_bytes;
        return overlaps ? NULL : segment; /* wait for the preallocation (REDO-SPACE-1) */
    }
    /* Sync the old segment before the next one begins (REDO-1). */
    if (segment != NULL && redo->written_lsn > redo->synced_lsn) {
        if (redo->syncing_lsn != 0) return NULL;
        redo_sync(redo, REDO_TAG_SYNC, out);
        machine_move(&redo->writer, REDO_SWITCHING);
        return NULL;
    }
    if (redo_map_is_full(&redo->map)) return NULL;
    uint64_t number = redo->append_lsn / segment_bytes;
    if (segment != NULL) number = MAX(number, segment->number + 1);
    segment = redo_map_add_segment(&redo->map, number);
    redo->is_segment_wanted = false;
    *lsn_out = number * segment_bytes;
    CHECK(*lsn_out >= redo->append_lsn);
    return segment;
}

static void redo_index_batch(struct redo *redo, uint64_t lsn) {
    struct redo_index_entry *entry = redo_map_add_index_entry(&redo->map, lsn);
    if (entry == NULL) return;
    CHECK(entry->lsn == lsn);
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        entry->next_position[i] = redo->slots[i].writing + 1;
    }
}

/* Starts writing the records in `fill` as the batch at `lsn`. The caller changes the writer's
 * state. */
static void redo_write_batch(struct redo *redo, struct redo_fill *fill, uint64_t lsn,
                             enum disk_op_kind kind, struct effects *out) {
    struct redo_segment *segment = redo_map_segment(&redo->map, lsn);
    CHECK(segment != NULL && segment == redo_map_last(&redo->map));
    struct batch batch = {.lsn = lsn,
                          .follows = redo->append_lsn,
                          .synced_lsn = redo->synced_lsn,
                          .epoch = redo->epoch,
                          .payload_bytes = (uint32_t)(fill->size - BATCH_HEADER_BYTES),
                          .record_count = fill->record_count};
    CHECK(batch_bytes(&batch) + REDO_PAGE_BYTES <= fill->capacity);
    batch_seal(&batch, fill->bytes);
    if (!redo_is_unsynced(redo)) redo->unsynced_us = redo->now_us;
    redo->write_us = redo->now_us;
    redo->header_synced_lsn = redo->synced_lsn;
    redo->last_batch_lsn = lsn;
    redo->append_lsn = redo->writing_lsn = segment->end = batch_end(&batch);
    if (fill->record_count > 0) redo->record_lsn = redo->append_lsn;
    uint64_t offset = lsn - segment->number * redo->map.segment_bytes;
    struct disk_op op = {.kind = kind,
                         .tag = redo_tag(REDO_TAG_WRITE, 0),
                         .file = redo_file(segment->file_number),
                         .offset = offset,
                         .is_awaited = fill->is_awaited,
                         .bytes =
                             redo_space_take(segment, offset, fill->bytes, batch_bytes(&batch))};
    effects_disk(out, &op);
    redo_space_extend(redo, segment, out);
}

/* Starts writing the active buffer and swaps the buffers. Returns without writing if the batch
 * cannot be placed yet. */
static void redo_write(struct redo *redo, struct effects *out) {
    CHECK(redo->writer.state == REDO_IDLE);
    struct redo_fill *fill = &redo->fills[redo->filling];
    fill_reserve(redo, 0);
    size_t most = fill->size + REDO_SLOTS_MAX * NOTE_BYTES_MAX;
    uint64_t lsn;
    if (redo_place_batch(redo, batch_align(most), &lsn, out) == NULL) return;
    /* Index the batch first, while each shard's `writing` position still excludes the batch's
     * records. */
    redo_index_batch(redo, lsn);
    fill_add_confirmed(redo, fill);
    for (uint32_t i = 0; i < redo->slot_count; i++)
        redo->slots[i].writing = redo->slots[i].appended;
    bool syncs = (fill->must_sync || redo->is_sync_wanted) && !PLANTED(SKIP_SYNC);
    machine_move(&redo->writer, syncs ? REDO_WRITE_SYNCING : REDO_WRITING);
    redo->is_sync_wanted = redo->is_batch_wanted = false;
    redo->filling = 1 - redo->filling;
    CHECK(redo->fills[redo->filling].record_count == 0);
    redo_write_batch(redo, fill, lsn, syncs ? DISK_WRITE_SYNC : DISK_WRITE, out);
}

static void redo_flush_now(struct redo *redo, struct effects *out) {
    struct redo_fill *fill = &redo->fills[redo->filling];
    fill->is_due |= fill->record_count > 0 && (!redo->holds_records || redo->is_sync_wanted);
    if (redo_is_writing(redo)) return; /* the completion of that write flushes again (D2) */
    if (redo->syncing_lsn != 0 && redo->now_us >= redo->unsynced_us + REDO_SYNC_US)
        return; /* the background sync is overdue, so wait for it (REDO-6) */
    if ((fill->is_due && fill->record_count > 0) || redo->is_batch_wanted) {
        redo_write(redo, out);
    } else if (redo->is_sync_wanted) {
        CHECK(redo->written_lsn >= redo->synced_lsn);
        if (redo->syncing_lsn != 0) return;
        redo->is_sync_wanted = false;
        if (redo->written_lsn > redo->synced_lsn) redo_sync_in_background(redo, out);
    }
}

void redo_flush(struct redo *redo, uint64_t now_us, struct effects *out) {
    CHECK(now_us >= redo->now_us);
    redo->now_us = now_us;
    if (PLANTED(COMMIT_TIMER) && now_us % REDO_SYNC_US != 0)
        effects_deadline(out, now_us - now_us % REDO_SYNC_US + REDO_SYNC_US);
    else
        redo_flush_now(redo, out);
    effects_deadline(out, redo_deadline_us(redo));
}

void redo_hold(struct redo *redo) { redo->holds_records = true; }
void redo_release(struct redo *redo) { redo->holds_records = false; }

void redo_want_sync(struct redo *redo) {
    CHECK(redo->writer.state != REDO_RECOVERING);
    redo->is_sync_wanted = true;
}

static bool slot_is_urgent(const struct redo_slot *slot) {
    return slot->synced < MIN(slot->urgent_last, slot->written) &&
           slot->written >= slot->urgent_first;
}

void redo_sync_early(struct redo *redo, uint16_t shard, uint64_t position) {
    struct redo_slot *slot = redo_slot_of(redo, shard);
    CHECK(slot != NULL);
    if (position <= slot->urgent_last) return;
    if (MAX(slot->synced, slot->syncing) >= slot->urgent_last) slot->urgent_first = position;
    slot->urgent_last = position;
    redo->is_sync_urgent |= slot_is_urgent(slot);
}

void redo_want_probe(struct redo *redo) {
    redo_want_sync(redo);
    redo->is_batch_wanted = true;
}

struct redo_progress redo_progress(const struct redo *redo) {
    bool is_waiting = redo_is_writing(redo) || redo->syncing_lsn != 0 || redo->extending_to != 0;
    return (struct redo_progress){is_waiting, redo->done_count, redo->sync_count,
                                  redo->synced_at_us, redo->sync_us};
}

/* ---- completion events ---- */

static void redo_time_sync(struct redo *redo, uint64_t began_us) {
    redo->synced_at_us = redo->now_us;
    redo->sync_us = redo->now_us - began_us;
}

static void redo_on_written(struct redo *redo) {
    CHECK(redo->writer.state == REDO_WRITING || redo->writer.state == REDO_WRITE_SYNCING ||
          redo->writer.state == REDO_OPENING);
    bool synced = redo->writer.state != REDO_WRITING;
    redo->written_lsn = redo->writing_lsn;
    if (synced) redo->synced_lsn = redo->written_lsn;
    redo->sync_count += synced;
    if (redo->writer.state == REDO_WRITE_SYNCING) redo_time_sync(redo, redo->write_us);
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        struct redo_slot *slot = &redo->slots[i];
        CHECK(slot->writing <= slot->appended);
        slot->written = MAX(slot->written, slot->writing);
        /* this write was also a sync (REDO-2) */
        if (synced || PLANTED(SKIP_SYNC)) slot->synced = slot->written;
    }
    fill_done(redo, &redo->fills[1 - redo->filling]);
    machine_move(&redo->writer, REDO_IDLE);
}

static void redo_on_background_synced(struct redo *redo) {
    CHECK(redo->syncing_lsn != 0 && redo->syncing_lsn <= redo->written_lsn);
    redo->synced_lsn = MAX(redo->synced_lsn, redo->syncing_lsn);
    for (uint32_t i = 0; i < redo->slot_count; i++) {
        struct redo_slot *slot = &redo->slots[i];
        /* The sync covers only the records that were written when it began (REDO-2). */
        slot->synced = MAX(slot->synced, slot->syncing);
        CHECK(slot->synced <= slot->written);
    }
    redo->syncing_lsn = 0;
    redo->unsynced_us = redo->syncing_us;
    redo_time_sync(redo, redo->syncing_us);
}

/* Writes and syncs the first batch of this run of the store (epoch), so that a later recovery can
 * tell this run's batches from the leftovers of earlier runs (REDO-3). It uses the inactive buffer,
 * because the active one may already hold records. */
static void redo_write_opening(struct redo *redo, struct effects *out) {
    uint64_t lsn;
    struct redo_fill *fill = &redo->fills[1 - redo->filling];
    struct redo_segment *segment = redo_place_batch(redo, BATCH_SECTOR_BYTES, &lsn, out);
    CHECK(segment != NULL);
    CHECK(fill->size == BATCH_HEADER_BYTES);
    struct record note = {.kind = RECORD_OPENED};
    fill_add_note(fill, &note);
    fill->record_count = 1;
    redo_index_batch(redo, lsn);
    machine_move(&redo->writer, REDO_OPENING);
    redo_write_batch(redo, fill, lsn, DISK_WRITE_SYNC, out);
}

/* Handles the completed sync of the whole last segment, after recovery or before a switch to the
 * next segment. */
static void redo_on_synced(struct redo *redo, struct effects *out) {
    redo->synced_lsn = redo->written_lsn;
    CHECK(redo->syncing_lsn == 0);
    if (redo->writer.state == REDO_SETTLING) {
        redo_write_opening(redo, out);
        return;
    }
    for (uint32_t i = 0; i < redo->slot_count; i++) redo->slots[i].synced = redo->slots[i].written;
    machine_move(&redo->writer, REDO_IDLE);
}

void redo_settle(struct redo *redo, struct effects *out) {
    const struct redo_segment *segment = redo_map_last(&redo->map);
    CHECK(redo->writer.state == REDO_RECOVERING);
    CHECK(redo->append_lsn == redo->written_lsn);
    bool unsynced = segment != NULL &&
                    redo->append_lsn > segment->number * redo->map.segment_bytes &&
                    redo->append_lsn <= (segment->number + 1) * redo->map.segment_bytes;
    if (!unsynced) { /* the log is new, so there is nothing to sync */
        redo->synced_lsn = redo->append_lsn;
        redo_write_opening(redo, out);
        return;
    }
    redo_sync(redo, REDO_TAG_SYNC, out);
    machine_move(&redo->writer, REDO_SETTLING);
}

static void redo_on_done(struct redo *redo, const struct disk_done *done, struct effects *out) {
    CHECK(disk_tag_owner(done->tag) == DISK_TAG_REDO);
    switch ((enum redo_tag)(done->tag >> 32 & 0xff)) {
    case REDO_TAG_WRITE: redo_on_written(redo); break;
    case REDO_TAG_SYNC: redo_on_synced(redo, out); break;
    case REDO_TAG_BACKGROUND_SYNC: redo_on_background_synced(redo); break;
    case REDO_TAG_EXTEND: redo_space_on_extended(redo); break;
    case REDO_TAG_REMOVE: redo->removals_done++; return;
    case REDO_TAG_READ: redo_reader_on_read(redo, (uint32_t)done->tag, done, out); return;
    }
    redo->done_count++;
    redo->is_sync_urgent = false;
    for (uint32_t i = 0; i < redo->slot_count; i++)
        redo->is_sync_urgent |= slot_is_urgent(&redo->slots[i]);
}

/* ---- deadlines ---- */

static uint64_t redo_sync_due_us(const struct redo *redo) {
    bool can = redo->writer.state == REDO_IDLE || redo->writer.state == REDO_WRITING;
    if (!can || redo->syncing_lsn != 0 || !redo_is_unsynced(redo)) return UINT64_MAX;
    CHECK(redo->unsynced_us <= redo->now_us);
    if (redo->is_sync_urgent) return redo->now_us;
    return redo->unsynced_us + REDO_SYNC_US - SYNC_LEAD_US;
}

static uint64_t redo_quiet_due_us(const struct redo *redo) {
    if (redo->writer.state != REDO_IDLE || redo->extending_to != 0) return UINT64_MAX;
    if (redo->syncing_lsn != 0 || redo_map_is_full(&redo->map)) return UINT64_MAX;
    if (redo->fills[redo->filling].record_count > 0 || !redo_has_note(redo)) return UINT64_MAX;
    CHECK(redo->write_us <= redo->now_us);
    return redo->write_us + REDO_QUIET_US;
}

uint64_t redo_deadline_us(const struct redo *redo) {
    CHECK(redo != NULL);
    return deadline_min(redo_sync_due_us(redo), redo_quiet_due_us(redo));
}

void redo_step(struct redo *redo, const struct event *event, struct effects *out) {
    CHECK(event->now_us >= redo->now_us);
    redo->now_us = event->now_us;
    if (event->kind == EVENT_DISK_DONE && disk_tag_owner(event->disk_done.tag) == DISK_TAG_REDO) {
        redo_on_done(redo, &event->disk_done, out);
        if (redo->writer.state == REDO_IDLE) redo_flush_now(redo, out);
    }
    if (redo_sync_due_us(redo) <= redo->now_us) redo_sync_in_background(redo, out);
    if (redo_quiet_due_us(redo) <= redo->now_us) redo_write(redo, out);
    effects_deadline(out, redo_deadline_us(redo));
}

/* ---- positions and LSNs ---- */

uint64_t redo_appended_position(const struct redo *redo, uint16_t shard) {
    const struct redo_slot *slot = redo_slot_of(redo, shard);
    return slot == NULL ? 0 : slot->appended;
}
uint32_t redo_appended_term(const struct redo *redo, uint16_t shard) {
    const struct redo_slot *slot = redo_slot_of(redo, shard);
    return slot == NULL ? 0 : slot->term;
}

uint64_t redo_synced_position(const struct redo *redo, uint16_t shard) {
    const struct redo_slot *slot = redo_slot_of(redo, shard);
    return slot == NULL ? 0 : slot->synced;
}
uint64_t redo_kept_position(const struct redo *redo, uint16_t shard) {
    const struct redo_slot *slot = redo_slot_of(redo, shard);
    if (slot == NULL) return 0;
    CHECK(slot->synced <= slot->written && slot->written <= slot->appended);
    if (slot->durability == DURABILITY_SYNC) return slot->synced;
    /* In the `replicated` mode, a written record counts as stored. The exception is an unsynced
     * change of the schema, before which the result must stop (REDO-5). */
    if (slot->synced >= slot->strict_last) return slot->written;
    return MAX(slot->synced, MIN(slot->written, slot->strict_first - 1));
}
uint64_t redo_applied_position(const struct redo *redo, uint16_t shard) {
    const struct redo_slot *slot = redo_slot_of(redo, shard);
    return slot == NULL ? 0 : slot->applied;
}
uint64_t redo_appended_lsn(const struct redo *redo) { return redo->append_lsn; }
uint64_t redo_written_lsn(const struct redo *redo) { return redo->written_lsn; }
uint64_t redo_synced_lsn(const struct redo *redo) { return redo->synced_lsn; }

void redo_describe(const struct redo *redo, struct json_builder *json) {
    uint64_t file_bytes = 0;
    for (uint32_t i = 0; i < redo->map.segment_count; i++)
        file_bytes += redo->map.segments[i].file_bytes;
    json_add_number(json, "redo_bytes", file_bytes);
    json_add_text(json, "redo_state", machine_state_name(&redo->writer));
    json_add_number(json, "redo_epoch", redo->epoch);
    json_add_number(json, "redo_appended_lsn", redo->append_lsn);
    json_add_number(json, "redo_synced_lsn", redo->synced_lsn);
    json_add_number(json, "redo_segments", redo->map.segment_count);
}
