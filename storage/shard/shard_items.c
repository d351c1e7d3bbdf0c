/* shard_items.c: serialization of a shard into items, for a checkpoint or for a new replica, and
 * the loading of such items (D4).
 *
 *     SHARD | TERM* | LOW_WATERMARK, ENDED, OUTCOME* | COUNTER, SEQUENCE*, NAMED_LOCK* | MOVE? |
 *     INHERITED_RANGES* | BINLOG? | (PART* PREPARED?)* | (TABLE ROW*)* | SHARD_END
 *
 * LOW_WATERMARK tells which transactions a SQL daemon has finished, and ENDED that the daemon is
 * dead. A PART holds some changes of a transaction that is too large for one log record.
 *
 * The stream is a fuzzy checkpoint. The first call captures the header, which is everything except
 * the rows and the undecided transactions. Later calls read some rows each, while commits continue,
 * and every row carries its log position. Replaying the log after the SHARD item's position makes
 * the state consistent.
 *
 *   (SHARD-ITEMS-1) A call exceeds the requested size by at most one item. A checkpoint block or a
 *       message therefore needs room for only one item of the largest size beyond that.
 *   (SHARD-ITEMS-2) A prepared transaction that is decided before the scan reaches it is left out.
 *       The rows are scanned later and contain its writes, so replaying its outcome changes
 *       nothing. The same holds for a transaction that is logged in parts, and a further PART item
 *       then cancels those that were already emitted.
 *   (SHARD-ITEMS-3) Only a replica that has discarded its data (COPY_EMPTY) has a log position
 *       without a term. A replica that loads such a checkpoint therefore knows that it needs a
 *       copy.
 *   (SHARD-ITEMS-4) A table that is altered while its rows are read gets another TABLE item. The
 *       later rows may have columns or a row version that the earlier definition cannot read.
 *   (SHARD-ITEMS-5) A row that is deleted during the scan may leave no item. A replica that loads
 *       the items must therefore refuse snapshots older than any commit logged before the scan
 *       ended.
 */
#include "storage/feed/feed.h"
#include "storage/log/redo.h"
#include "storage/move/move.h"
#include "storage/replica/backup_replica.h"
#include "storage/replica/replica.h"
#include "storage/shard/shard.h"
#include "storage/system/system_shard.h"
#include "storage/txn/chain.h"
#include "storage/txn/inherited_range.h"
#include "storage/txn/participant.h"

#define ITEMS_BATCH_ROWS 64
/* the work limit of one shard_items_next call, counted in rows */
#define ITEMS_WORK_MAX   (STEP_ROWS_MAX / 2)
#define ITEMS_ROW_BYTES  64 /* the assumed size of the smallest row item */
#define ITEMS_TABLE_ROWS 4  /* the cost of an item other than a row, in rows */

enum items_stage {
    ITEMS_BEGIN,
    ITEMS_HEAD,     /* emits the header that the first call captured */
    ITEMS_PREPARED, /* emits the undecided transactions (SHARD-ITEMS-2) */
    ITEMS_TABLES,
    ITEMS_ROWS,
    ITEMS_DONE
};

/* A transaction that was undecided when the scan began. */
struct items_open {
    struct writer_id id; /* txn_number is 0 if the transaction is only partly logged */
    /* The log position of the transaction's first PART record, or 0 if it has none. A long
     * transaction logs its changes in several PART records. */
    uint64_t chain_first;
    uint32_t part_count, part_next;
};

struct shard_items {
    struct shard *shard;
    enum items_stage stage;
    struct arena *arena;
    struct slice head; /* the part of the header that is not emitted yet */
    struct items_open *open;
    uint32_t open_count, open_next;
    uint32_t table_id;      /* the table being scanned, or a lower bound for the next table's id */
    uint32_t table_version; /* the schema version in that table's last TABLE item */
    struct buffer resume;   /* the key after which the row scan resumes */
};

struct shard_items *shard_items_begin(struct arena *arena, struct shard *shard) {
    struct shard_items *scan = arena_new(arena, struct shard_items);
    CHECK(shard != NULL);
    scan->shard = shard;
    scan->stage = ITEMS_BEGIN;
    scan->arena = arena;
    scan->resume = buffer_of(arena);
    return scan;
}

static void items_append_daemon(struct buffer *items, const struct outcome_daemon *daemon) {
    struct buffer exceptions = buffer_of(items->arena);
    for (uint32_t i = 0; i < daemon->exception_count; i++) {
        buffer_append_le64(&exceptions, daemon->exceptions[i]);
    }
    struct item low_watermark = {
        .kind = ITEM_LOW_WATERMARK,
        .low_watermark = {daemon->incarnation, daemon->low_watermark, buffer_slice(&exceptions)}};
    item_append(items, &low_watermark);
    if (daemon->state != OUTCOME_DAEMON_LIVE) {
        struct item ended = {
            .kind = ITEM_ENDED,
            .ended = {daemon->incarnation, daemon->state == OUTCOME_DAEMON_FORGOTTEN}};
        item_append(items, &ended);
    }
    for (const struct list_link *link = daemon->outcomes.head.next; link != &daemon->outcomes.head;
         link = link->next) {
        const struct outcome_entry *entry = CONTAINER_OF(link, struct outcome_entry, link);
        /* An entry of this kind exists only in this replica's memory and has no log record, so it
         * is left out of checkpoints and copies (OUTCOME-3). */
        if (entry->kind == OUTCOME_KIND_ENDED) continue;
        struct item outcome = {.kind = ITEM_OUTCOME,
                               .outcome = {entry->id.incarnation, entry->id.txn_number,
                                           entry->timestamp, entry->position, entry->matched,
                                           entry->changed}};
        item_append(items, &outcome);
    }
}

static void items_take_open(struct shard_items *scan) {
    uint32_t prepared_count, count = 0;
    struct writer_id *ids = participant_prepared(scan->shard, scan->arena, &prepared_count);
    LIST_EACH(link, &scan->shard->chains->all) count++;
    scan->open = arena_array(scan->arena, struct items_open, prepared_count + count + 1);
    for (uint32_t i = 0; i < prepared_count; i++) {
        const struct chain *chain = participant_find(scan->shard, ids[i])->chain;
        struct items_open *open = &scan->open[scan->open_count++];
        open->id = ids[i];
        if (chain == NULL) continue;
        open->chain_first = chain->first;
        open->part_count = chain->part_count;
    }
    LIST_EACH(link, &scan->shard->chains->all) {
        const struct chain *chain = CONTAINER_OF(link, struct chain, link);
        if (chain->is_claimed) continue;
        scan->open[scan->open_count++] =
            (struct items_open){.chain_first = chain->first, .part_count = chain->part_count};
    }
}

static void items_take_head(struct shard_items *scan) {
    CHECK(scan->stage == ITEMS_BEGIN);
    struct shard *shard = scan->shard;
    const struct shard_log *log = &shard->log;
    struct buffer head = buffer_of(scan->arena), *items = &head;
    struct item item = {.kind = ITEM_SHARD,
                        .shard = {.shard = shard->id,
                                  .term = shard_log_term(shard, log->applied),
                                  .position = log->applied,
                                  .decided = shard->times.max_commit_timestamp,
                                  .history = shard->times.history_start,
                                  .durability = shard->configured.durability}};
    item_append(items, &item);
    for (uint32_t i = 0; i < log->term_count; i++) {
        if (log->terms[i].first_position > log->applied) break;
        struct item term = {.kind = ITEM_TERM,
                            .term = {log->terms[i].term, log->terms[i].first_position}};
        item_append(items, &term);
    }
    uint64_t cursor = 0;
    const struct outcome_daemon *daemon;
    while ((daemon = outcome_daemon_next(&shard->outcomes, &cursor)) != NULL)
        items_append_daemon(items, daemon);
    system_items(shard, items);
    move_items(shard, items);
    inherited_range_items(shard, items);
    feed_items(shard, items);
    items_take_open(scan);
    scan->head = buffer_slice(&head);
    scan->stage = ITEMS_HEAD;
}

/* Appends whole items of the header until `room` bytes are used. */
static void items_append_head(struct shard_items *scan, struct buffer *items, size_t room) {
    struct slice rest = scan->head;
    struct item item;
    while (scan->head.size - rest.size < room) {
        enum status status = item_next(&rest, &item);
        CHECK(status == STATUS_OK || status == STATUS_END);
        if (status == STATUS_END) break;
    }
    buffer_append(items, slice_part(scan->head, 0, scan->head.size - rest.size));
    scan->head = rest;
    if (rest.size == 0) scan->stage = ITEMS_PREPARED;
}

/* Appends the next log record of a transaction that needs several. Returns false at the end. */
static bool items_append_part(struct shard_items *scan, struct items_open *open,
                              struct buffer *items) {
    if (open->part_next == open->part_count) return false;
    const struct chain *chain = chain_find(scan->shard->chains, open->chain_first);
    struct item item = {.kind = ITEM_PART};
    if (chain != NULL) {
        item.part.record = chain->parts[open->part_next++];
    } else {
        /* The transaction has ended since the scan began. Emit a record that cancels those of its
         * changes that were already emitted (SHARD-ITEMS-2). */
        struct buffer bytes = buffer_of(items->arena);
        struct record record = {.kind = RECORD_PART,
                                .shard = scan->shard->id,
                                .term = 1,
                                .position = open->chain_first + 1,
                                .part = {open->chain_first, PART_VOID, 0, SLICE_EMPTY}};
        item.part.record = record_append(&bytes, &record);
        open->part_next = open->part_count;
    }
    item_append(items, &item);
    return true;
}

static void items_append_open(struct shard_items *scan, struct buffer *items) {
    CHECK(scan->stage == ITEMS_PREPARED);
    if (scan->open_next == scan->open_count) {
        scan->stage = ITEMS_TABLES;
        return;
    }
    struct items_open *open = &scan->open[scan->open_next];
    if (items_append_part(scan, open, items)) return;
    if (open->id.txn_number != 0) participant_item(scan->shard, open->id, items);
    scan->open_next++;
}

static void items_append_definition(struct shard_items *scan, const struct shard_table *table,
                                    struct buffer *items) {
    struct item item = {.kind = ITEM_TABLE,
                        .table = {table->table_id, table->version,
                                  schema_definition_of(&scan->shard->schema, table)}};
    item_append(items, &item);
    scan->table_version = table->version;
}

static void items_append_table(struct shard_items *scan, struct buffer *items) {
    CHECK(scan->stage == ITEMS_TABLES);
    const struct shard_table *table = schema_next(&scan->shard->schema, scan->table_id);
    if (table == NULL) {
        const struct shard_log *log = &scan->shard->log;
        struct item end = {.kind = ITEM_SHARD_END,
                           /* Rows that were loaded from a checkpoint or a copy may contain changes
                            * after `applied`, up to `reach` (STATE-LOG-3). */
                           .shard_end = {scan->shard->id, MAX(log->applied, log->reach)}};
        item_append(items, &end);
        scan->stage = ITEMS_DONE;
        return;
    }
    items_append_definition(scan, table, items);
    scan->table_id = table->table_id;
    scan->resume.size = 0;
    scan->stage = ITEMS_ROWS;
}

static void items_append_batch(struct shard_items *scan, const struct fragment_batch *batch,
                               struct buffer *items) {
    uint64_t position_max = MAX(scan->shard->log.applied, scan->shard->log.reach);
    for (uint32_t i = 0; i < batch->row_count; i++) {
        const struct fragment_row *row = &batch->rows[i];
        /* A row version keeps only the low bits of its log position, so the full position is
         * reconstructed here. A very old row then gets a later position than its true one
         * (VERSION-5). That is harmless, because the row has not changed since. */
        uint64_t position = version_widen(row->position, POSITION_MASK, position_max);
        CHECK(position <= position_max); /* rows contain only confirmed changes (R3) */
        struct item item = {.kind = ITEM_ROW,
                            .row = {.table_id = scan->table_id,
                                    .term = shard_log_term(scan->shard, position),
                                    .position = position,
                                    .timestamp = row->timestamp,
                                    .key = row->key,
                                    .row = row->row}};
        item_append(items, &item);
    }
}

/* Appends the next batch of rows. Returns false if the table has no more. */
static bool items_append_rows(struct shard_items *scan, struct buffer *items, size_t room) {
    const struct shard_table *table = schema_peek(&scan->shard->schema, scan->table_id);
    if (table == NULL) return false; /* the table was dropped during the scan */
    if (table->version != scan->table_version) {
        /* later rows need the altered definition (SHARD-ITEMS-4) */
        items_append_definition(scan, table, items);
        return true;
    }
    struct fragment_row rows[ITEMS_BATCH_ROWS];
    struct fragment_scan rows_scan = {
        .fragment = table->fragment,
        .direction = SCAN_FORWARD,
        .want = SCAN_VISIBLE,
        .range_flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE,
        .has_parts = true,
        .view = {SNAPSHOT_DECIDED, WRITER_NONE, UINT32_MAX, false},
        .resume = buffer_slice(&scan->resume),
    };
    struct fragment_batch batch = {.rows = rows,
                                   .row_capacity =
                                       (uint32_t)MIN(room / ITEMS_ROW_BYTES + 1, ITEMS_BATCH_ROWS),
                                   /* bounds the size of the result (SHARD-ITEMS-1) */
                                   .bytes_max = room,
                                   .examine_max = STEP_ROWS_MAX / 4,
                                   .arena = items->arena};
    enum scan_result result = fragment_scan_next(&rows_scan, &batch);
    CHECK(result != SCAN_MUST_WAIT);
    items_append_batch(scan, &batch, items);
    scan->resume.size = 0;
    buffer_append(&scan->resume, batch.resume);
    return result == SCAN_MORE;
}

enum status shard_items_next(struct shard_items *scan, struct buffer *items, size_t bytes) {
    uint32_t work = 0;
    while (items->size < bytes && work < ITEMS_WORK_MAX) {
        work += scan->stage == ITEMS_ROWS ? ITEMS_BATCH_ROWS : ITEMS_TABLE_ROWS;
        switch (scan->stage) {
        case ITEMS_BEGIN: items_take_head(scan); break;
        case ITEMS_HEAD: items_append_head(scan, items, bytes - items->size); break;
        case ITEMS_PREPARED: items_append_open(scan, items); break;
        case ITEMS_TABLES: items_append_table(scan, items); break;
        case ITEMS_ROWS:
            if (items_append_rows(scan, items, bytes - items->size)) break;
            scan->stage = ITEMS_TABLES;
            scan->table_id++;
            break;
        case ITEMS_DONE: return STATUS_END;
        }
    }
    return scan->stage == ITEMS_DONE ? STATUS_END : STATUS_OK;
}

/* ---- loading items ---- */

static enum status apply_row_item(struct shard *shard, const struct item_row *row) {
    CHECK(shard->role.state < SHARD_EQUALISING);
    struct shard_table *table = schema_find(&shard->schema, row->table_id);
    if (table == NULL) return STATUS_CORRUPT;
    struct fragment_image image = {.key = fragment_key_of(row->key),
                                   .row = row->row,
                                   .timestamp = row->timestamp,
                                   .position = row->position};
    times_raise_max_commit(&shard->times, row->timestamp);
    shard->log.reach = MAX(shard->log.reach, row->position);
    /* A checkpoint or copy has only the newest version of each row, so this replica cannot serve
     * snapshots older than that version. */
    times_raise_history(&shard->times, row->timestamp);
    return fragment_apply(table->fragment, &image);
}

static enum status apply_shard_item(struct shard *shard, const struct item_shard *item) {
    if (item->shard != shard->id || item->durability > DURABILITY_REPLICATED) return STATUS_CORRUPT;
    times_raise_max_commit(&shard->times, item->decided);
    times_raise_history(&shard->times, MAX(item->history, item->decided));
    shard_log_begin_at(shard, item->position);
    return STATUS_OK;
}

enum status shard_apply_item(struct shard *shard, const struct item *item) {
    switch ((enum item_kind)item->kind) {
    case ITEM_SHARD: return apply_shard_item(shard, &item->shard);
    case ITEM_SHARD_END:
        times_end_scan(&shard->times, item->shard_end.position);
        /* A log position without any term means that the replica had discarded its data, so it must
         * request a full copy from the primary (SHARD-ITEMS-3). */
        if (shard->log.applied > 0 && shard->log.term_count == 0) backup_replica_give_up(shard);
        return STATUS_OK;
    case ITEM_TABLE:
        return schema_restore(&shard->schema, item->table.table_id, item->table.version,
                              item->table.definition);
    case ITEM_ROW: return apply_row_item(shard, &item->row);
    case ITEM_PREPARED: {
        struct record record;
        enum status status = record_decode(item->prepared.record, &record);
        if (status != STATUS_OK || record.kind != RECORD_PREPARE) return STATUS_CORRUPT;
        return participant_apply_prepare(shard, &record, item->prepared.record);
    }
    case ITEM_PART: {
        struct record record;
        enum status status = record_decode(item->part.record, &record);
        if (status != STATUS_OK || record.kind != RECORD_PART) return STATUS_CORRUPT;
        chain_apply_part(shard, &record, item->part.record);
        return STATUS_OK;
    }
    case ITEM_OUTCOME: {
        struct outcome_entry outcome = {
            .id = {item->outcome.incarnation, item->outcome.txn_number},
            .kind = item->outcome.timestamp == 0 ? OUTCOME_KIND_ABORTED : OUTCOME_KIND_COMMITTED,
            .timestamp = item->outcome.timestamp,
            .position = item->outcome.position,
            .matched = item->outcome.matched,
            .changed = item->outcome.changed};
        return outcome_put(&shard->outcomes, &outcome);
    }
    case ITEM_LOW_WATERMARK:
        return outcome_low_watermark(&shard->outcomes, item->low_watermark.incarnation,
                                     item->low_watermark.low_watermark,
                                     item->low_watermark.exceptions);
    case ITEM_ENDED:
        outcome_end_daemon(&shard->outcomes, item->ended.incarnation);
        if (item->ended.is_forgotten)
            outcome_forget_daemon(&shard->outcomes, item->ended.incarnation);
        return STATUS_OK;
    case ITEM_TERM:
        shard_log_begin_term(shard, item->term.term, item->term.first_position);
        return STATUS_OK;
    case ITEM_MOVE: return move_apply_item(shard, &item->move);
    case ITEM_INHERITED_RANGES: return inherited_range_apply_item(shard, &item->inherited_ranges);
    case ITEM_BINLOG: return feed_apply_item(shard, &item->binlog);
    case ITEM_COUNTER:
        system_apply_counter(shard, item->counter.reserved_below, item->counter.fence_count);
        return STATUS_OK;
    case ITEM_SEQUENCE:
        system_apply_sequence(shard, item->sequence.table_id, item->sequence.next_value);
        return STATUS_OK;
    case ITEM_NAMED_LOCK:
        return system_apply_named_lock(shard, item->named_lock.name, item->named_lock.incarnation,
                                       item->named_lock.owner);
    case ITEM_HEAD:
    case ITEM_FLOOR:
    case ITEM_TAIL:
    case ITEM_IDENTITY:
    /* these belong to the store or to the checkpoint file */
    case ITEM_REVISION: return STATUS_CORRUPT;
    }
    return STATUS_CORRUPT;
}

/* ---- a full copy of the shard for a replica that catches up (storage/replica/copy.h) ---- */

void shard_read_copies(struct shard *shard, struct effects *out) {
    struct replica_copy *copy = NULL;
    while ((copy = replica_copy_next(shard, copy)) != NULL) {
        if (copy->scan == NULL) copy->scan = shard_items_begin(copy->arena, shard);
        struct buffer items = buffer_of(out->arena);
        enum status status = shard_items_next(copy->scan, &items, replica_copy_part_bytes(shard));
        replica_copy_give(copy, buffer_slice(&items), status);
    }
}

/* Discards the replica's data, a bounded amount in each call. The log on disk is reset last, so
 * that a crash before that point leaves the old data intact. */
void shard_discard_data(struct shard *shard, struct effects *out) {
    CHECK(backup_replica_copy_stage(shard) == COPY_DISCARDING);
    struct redo *redo = shard->store->redo;
    uint64_t position = redo_appended_position(redo, shard->id);
    store_abandon_checkpoint(shard->store, out);
    bool is_empty = shard_empty(shard);
    if (is_empty && position > 0)
        is_empty =
            redo_reset(redo, shard->id, redo_appended_term(redo, shard->id), position) == STATUS_OK;
    store_want_turn_end(shard->store);
    if (!is_empty) return;
    shard_forget(shard);
    shard_log_begin_at(shard, position);
    backup_replica_on_emptied(shard);
}

/* Discards the replica's state and restarts its log at the copy's position. `item` must be the
 * SHARD item that begins the copy (BACKUP-REPLICA-4). */
static enum status copy_begin(struct shard *shard, const struct item *item, struct effects *out) {
    CHECK(backup_replica_copy_stage(shard) == COPY_RECEIVING);
    if (item->kind != ITEM_SHARD || item->shard.shard != shard->id) return STATUS_CORRUPT;
    store_abandon_checkpoint(shard->store, out);
    shard_forget(shard);
    return redo_reset(shard->store->redo, shard->id, item->shard.term, item->shard.position);
}

enum status shard_take_part(struct shard *shard, const struct copy *copy, struct effects *out) {
    CHECK(shard->role.state == SHARD_LEARNER);
    struct slice stream = copy->items;
    struct item item;
    enum status status = STATUS_OK;
    bool is_first = copy->part_number == 1;
    while (status == STATUS_OK) {
        status = item_next(&stream, &item);
        if (status != STATUS_OK) break;
        if (is_first) status = copy_begin(shard, &item, out);
        is_first = false;
        if (status == STATUS_OK) status = shard_apply_item(shard, &item);
    }
    return status == STATUS_END ? STATUS_OK : status;
}
