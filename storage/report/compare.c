/* compare.c: the background comparison of a shard's replicas by checksums (R11).
 *
 * The primary walks through all rows in key order, one small range at a time. It hashes the
 * range in one step, and sends the checksums with its applied log position to the in-sync backups.
 * Each backup hashes the same range at the moment when it has applied exactly that position.
 * Percona's pt-table-checksum compares replicas in the same way. It needs no snapshot and no log
 * record.
 *
 *   (COMPARE-1) A replica hashes its rows only while they contain the log up to the position and
 *       nothing after it. A backup that has missed that moment answers BUSY, and the primary tries
 *       the range again.
 *   (COMPARE-2) A checksum covers the key, the commit timestamp and the newest form of each row. It
 *       omits what replicas do at their own pace: old versions, tombstones, the values of dropped
 *       columns, rows that wait to be purged after a move, and index entries.
 *   (COMPARE-3) A range costs the primary at most half the rows of one step. The backup may examine
 *       more entries, because it may have more tombstones in the range.
 *   (COMPARE-4) A difference stays in the status until a whole pass has found none on that backup,
 *       or until the backup has restarted or left the in-sync set.
 *   (COMPARE-5) Cold rows are hashed in the block cache and stay cold. The primary ends a range at
 *       the first block that it lacks. A backup reads the whole range without holding up its log,
 *       so the primary may have to repeat the range at a later position.
 *   (COMPARE-6) Each heartbeat allows one range, and further ones up to a number of bytes if
 *       the daemon has no clients.
 */
#include "storage/report/compare.h"

#include "base/hash.h"
#include "row/json/json_build.h"
#include "storage/move/move.h"
#include "storage/replica/backup_replica.h"
#include "storage/rows/fragment_persist.h"
#include "storage/state/message.h"
#include "storage/txn/participant.h"

#define RANGE_BYTES_MAX ((size_t)256 << 10)
#define TABLE_ROWS      16 /* the work budget charged for each table, in rows */
#define BATCH_ROWS      64
#define BACKUP_FACTOR   4  /* a backup replica's budget is larger, as it may have more tombstones */
#define ENTRY_BYTES     12 /* a table id and its checksum */
#define ATTEMPTS_MAX    5  /* a key range is skipped after this many failed comparisons */
/* A heartbeat allows this many bytes for each row of a step, which gives a daemon 10 MiB a second.
 * Each examined entry and each table counts as some bytes too. */
#define BEAT_BYTES_PER_ROW 1024
#define ENTRY_COST_BYTES   128
#define TABLE_COST_BYTES   16384
/* A comparison of all rows begins this long after the primary or the in-sync set has changed. */
#define SETTLE_US 5000000
#define REMEDY    "Rebuild the wrong replica: see docs/operating/disks.md."

struct compared_backup {
    struct configuration_replica replica;
    bool has_answered; /* whether this backup has compared the current key range */
    bool is_reading;   /* whether it is reading that range from its disk */
    /* Whether its rows differ from the primary's, whether this pass saw that, and in which
     * table. */
    bool differs, differs_in_pass;
    uint32_t table_id;
};

enum disk_wait { WAITS_NOT, WAITS_AS_PRIMARY, WAITS_AS_BACKUP };

struct comparison {
    /* On a primary, the request to compare the current key range, or NULL between two passes. On a
     * backup, the request that waits until the log is applied up to its position. */
    const struct message *request;
    struct arena request_arena;
    enum disk_wait disk_wait; /* whether that request waits for blocks */
    uint64_t request_id;      /* the last one that this primary has used */
    size_t beat_bytes_left;   /* COMPARE-6 */
    uint32_t term, version;   /* the configuration for which `backups` was listed */
    struct compared_backup backups[GROUP_NODES_MAX];
    uint32_t backup_count;
    uint32_t attempt_count;
    uint64_t due_us; /* when the next pass begins */
    uint64_t pass_count, skipped_count;
    bool has_skipped;   /* this pass has skipped a range */
    uint64_t logged_us; /* when this backup replica last logged a difference */
};

struct comparison *compare_open(struct shard *shard) {
    struct comparison *comparison = arena_new(&shard->store->store_arena, struct comparison);
    arena_open(&comparison->request_arena, shard->store->options.source, 0);
    return comparison;
}

void compare_close(struct comparison *comparison) { arena_close(&comparison->request_arena); }

/* Replaces the saved request by a copy of `request`, which may be NULL but must not alias it. */
static void request_keep(struct comparison *comparison, const struct message *request) {
    comparison->disk_wait = WAITS_NOT;
    arena_reset(&comparison->request_arena);
    comparison->request =
        request == NULL ? NULL : message_copy(&comparison->request_arena, request);
}

/* ---- hashing a range ---- */

struct walk {
    struct shard *shard;
    struct arena *arena;
    /* The range to hash. If the budget ends first, the walk moves the end to where it stopped. */
    struct compare range;
    size_t rows_left, bytes_left;
    size_t cost_bytes;
    struct buffer checksums;
};

static uint64_t batch_hash(struct walk *walk, const struct fragment *fragment,
                           const struct fragment_batch *batch, uint64_t checksum) {
    for (uint32_t i = 0; i < batch->row_count; i++) {
        const struct fragment_row *row = &batch->rows[i];
        struct slice bytes = fragment_newest_form(fragment, row->key, row->row, walk->arena);
        if (bytes.size == 0 || move_row_is_stale(walk->shard, fragment, row->key)) continue;
        checksum = hash_bytes_seeded(bytes, hash_bytes_seeded(row->key, checksum));
        checksum = hash_pair(checksum, row->timestamp);
        walk->range.row_count++;
    }
    walk->rows_left -= MIN(walk->rows_left, (size_t)batch->examined + batch->chain_work);
    walk->bytes_left -= MIN(walk->bytes_left, batch->bytes);
    walk->cost_bytes += batch->bytes + (size_t)batch->examined * ENTRY_COST_BYTES;
    return checksum;
}

/* Hashes one table's part of the range. *last_out gets the last key that is done, if any. */
static enum scan_result walk_table(struct walk *walk, const struct shard_table *table,
                                   struct slice *last_out) {
    const struct compare *range = &walk->range;
    bool has_end = table->table_id == range->last_table && range->last.size > 0;
    struct fragment_scan scan = {.fragment = table->fragment,
                                 .direction = SCAN_FORWARD,
                                 .want = SCAN_VISIBLE,
                                 .range_flags = RANGE_LOWER_NONE | (has_end ? 0 : RANGE_UPPER_NONE),
                                 .has_parts = true,
                                 .is_long = true,
                                 .upper = range->last,
                                 .view = {SNAPSHOT_DECIDED, WRITER_NONE, UINT32_MAX, false, false},
                                 .resume = table->table_id == range->first_table ? range->after
                                                                                 : SLICE_EMPTY};
    uint32_t row_count = range->row_count;
    uint64_t checksum = table->table_id;
    enum scan_result result;
    do {
        struct fragment_row rows[BATCH_ROWS];
        struct fragment_batch batch = {.rows = rows,
                                       .row_capacity = BATCH_ROWS,
                                       .examine_max = (uint32_t)MAX(walk->rows_left, (size_t)1),
                                       .bytes_max = MAX(walk->bytes_left, (size_t)1),
                                       .arena = walk->arena};
        result = fragment_scan_next(&scan, &batch);
        CHECK(result != SCAN_MUST_WAIT);
        checksum = batch_hash(walk, table->fragment, &batch, checksum);
        scan.resume = batch.resume;
    } while (result == SCAN_MORE && walk->rows_left > 0 && walk->bytes_left > 0);
    uint8_t entry[ENTRY_BYTES];
    store_le32(entry, table->table_id);
    store_le64(entry + 4, checksum);
    if (range->row_count > row_count)
        buffer_append(&walk->checksums, slice_of(entry, sizeof entry));
    *last_out = scan.resume;
    return result;
}

/* Hashes the range. Unless it returns SCAN_END, it has shortened the range. */
static enum scan_result walk_range(struct walk *walk) {
    struct shard_schema *schema = &walk->shard->schema;
    struct compare *range = &walk->range;
    range->row_count = 0;
    walk->checksums = buffer_of(walk->arena);
    store_want_turn_end(walk->shard->store); /* the end of the turn evicts the tables loaded here */
    const struct shard_table *table = schema_next(schema, range->first_table);
    while (table != NULL && table->table_id <= range->last_table) {
        uint32_t table_id = table->table_id;
        struct slice last;
        const enum scan_result result = walk_table(walk, schema_find(schema, table_id), &last);
        if (result != SCAN_END) {
            range->last_table = last.size > 0 ? table_id : table_id - 1;
            range->last = last;
            return result;
        }
        if (table_id == range->last_table) break;
        walk->rows_left -= MIN(walk->rows_left, (size_t)TABLE_ROWS);
        walk->cost_bytes += TABLE_COST_BYTES;
        if (walk->rows_left == 0 || walk->bytes_left == 0) {
            range->last_table = table_id;
            range->last = SLICE_EMPTY;
            return SCAN_MORE;
        }
        table = schema_next(schema, table_id + 1);
    }
    return SCAN_END;
}

static bool range_is_empty(const struct compare *range) {
    if (range->last_table != range->first_table) return range->last_table < range->first_table;
    return range->last.size > 0 && slice_equal(range->last, range->after);
}

/* Returns whether the rows contain no change after the applied position (COMPARE-1). The caller
 * must know that the next record is not partly applied. */
static bool rows_are_exact(const struct shard *shard) {
    return backup_replica_is_complete(shard) && shard->log.reach <= shard->log.applied;
}

/* Returns a table's name for people, in `arena`. */
static const char *table_text(struct shard *shard, uint32_t table_id, struct arena *arena) {
    const struct shard_table *table = schema_find(&shard->schema, table_id);
    if (table == NULL) return arena_printf(arena, "table %u", table_id);
    const struct table_definition *definition = table->layout->definition;
    return arena_printf(arena, "table %.*s.%.*s", (int)definition->database.size,
                        (const char *)definition->database.data, (int)definition->name.size,
                        (const char *)definition->name.data);
}

/* ---- the backup ---- */

/* Returns the first table whose checksum differs in the two lists, which are not equal. */
static uint32_t first_difference(struct slice a, struct slice b) {
    size_t at = 0;
    while (at + ENTRY_BYTES <= MIN(a.size, b.size) &&
           memcmp(a.data + at, b.data + at, ENTRY_BYTES) == 0)
        at += ENTRY_BYTES;
    uint32_t in_a = at + ENTRY_BYTES <= a.size ? load_le32(a.data + at) : UINT32_MAX;
    uint32_t in_b = at + ENTRY_BYTES <= b.size ? load_le32(b.data + at) : UINT32_MAX;
    return MIN(in_a, in_b);
}

static struct compared backup_compare(struct shard *shard, const struct message *request,
                                      struct arena *arena) {
    const struct compare *theirs = &request->compare;
    bool is_current = shard->role.state == SHARD_BACKUP && shard->term == request->header.term;
    if (!is_current || !rows_are_exact(shard)) return (struct compared){.status = STATUS_BUSY};
    struct walk walk = {.shard = shard,
                        .arena = arena,
                        .range = *theirs,
                        .rows_left =
                            BACKUP_FACTOR * ((size_t)shard->store->even_rows / 2 + TABLE_ROWS),
                        .bytes_left = BACKUP_FACTOR * RANGE_BYTES_MAX};
    const enum scan_result result = walk_range(&walk);
    if (result == SCAN_MUST_READ)
        return (struct compared){.status = (uint8_t)fragments_await_tree(shard->fragments)};
    if (result == SCAN_DAMAGED ||
        (result == SCAN_MORE && walk.range.row_count <= theirs->row_count))
        return (struct compared){.status = STATUS_BUSY};
    struct slice ours = buffer_slice(&walk.checksums);
    if (slice_equal(ours, theirs->checksums)) return (struct compared){.status = STATUS_OK};
    return (struct compared){STATUS_CORRUPT, first_difference(ours, theirs->checksums)};
}

static void backup_answer(struct shard *shard, const struct message *request,
                          struct compared compared, struct effects *out) {
    struct comparison *comparison = shard->comparison;
    shard_answer(shard, request, MESSAGE_COMPARED, out)->compared = compared;
    if (compared.status != STATUS_CORRUPT) return;
    uint64_t now_us = shard->store->now_us, pause_us = shard->store->options.compare_pause_us;
    if (comparison->logged_us != 0 && now_us < comparison->logged_us + pause_us) return;
    comparison->logged_us = now_us;
    const char *text = arena_printf(
        out->arena, "shard %u: %s differs between this secondary and the primary. " REMEDY,
        shard->id, table_text(shard, compared.table_id, out->arena));
    effects_log(out, LOG_LEVEL_ERROR, slice_of_text(text));
}

static bool log_is_exactly_at(const struct shard_log *log, uint64_t position) {
    return log->applied == position && log->confirmed == position;
}

void compare_on_compare(struct shard *shard, const struct message *message, struct effects *out) {
    const struct shard_log *log = &shard->log;
    uint64_t position = message->compare.position;
    if (shard->role.state != SHARD_BACKUP || message->header.term != shard->term) return;
    if (log->applied >= position && !log_is_exactly_at(log, position)) {
        backup_answer(shard, message, (struct compared){.status = STATUS_BUSY}, out);
        return;
    }
    request_keep(shard->comparison, message);
    shard->compare_position = position;
    if (log->applied == position) compare_on_applied(shard, out);
}

void compare_on_applied(struct shard *shard, struct effects *out) {
    struct comparison *comparison = shard->comparison;
    CHECK(shard->log.applied == shard->compare_position);
    shard->compare_position = 0;
    const struct compared compared = backup_compare(shard, comparison->request, out->arena);
    backup_answer(shard, comparison->request, compared, out);
    if (compared.status == STATUS_NOT_CACHED)
        comparison->disk_wait = WAITS_AS_BACKUP;
    else
        request_keep(comparison, NULL);
}

static void backup_on_tree(struct shard *shard, struct effects *out) {
    const struct message *request = shard->comparison->request;
    struct compared compared = backup_compare(shard, request, out->arena);
    if (compared.status == STATUS_NOT_CACHED) return;
    /* If the log has moved on, the walk has only filled the cache (COMPARE-1). */
    if (!log_is_exactly_at(&shard->log, request->compare.position))
        compared = (struct compared){.status = STATUS_BUSY};
    backup_answer(shard, request, compared, out);
    request_keep(shard->comparison, NULL);
}

/* ---- the primary ---- */

static struct compared_backup *backup_find(struct comparison *comparison, uint16_t node,
                                           uint32_t incarnation) {
    for (uint32_t i = 0; i < comparison->backup_count; i++) {
        const struct configuration_replica *replica = &comparison->backups[i].replica;
        if (replica->node == node && replica->incarnation == incarnation)
            return &comparison->backups[i];
    }
    return NULL;
}

static const char *backup_name(const struct shard *shard, const struct compared_backup *backup,
                               struct arena *arena) {
    const struct configuration_node *node =
        configuration_node_find(shard->store->configuration, backup->replica.node);
    return node == NULL ? "a secondary" : arena_text(arena, node->name);
}

/* Lists the in-sync backups anew and schedules a pass, after the configuration has changed. */
static void primary_follow_configuration(struct shard *shard) {
    struct comparison *comparison = shard->comparison;
    struct compared_backup backups[GROUP_NODES_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < shard->configured.replica_count; i++) {
        const struct configuration_replica *replica = &shard->configured.replicas[i];
        if (replica->node == shard->store->options.node) continue;
        const struct compared_backup *known =
            backup_find(comparison, replica->node, replica->incarnation);
        bool is_known = known != NULL && comparison->term == shard->term;
        backups[count++] = is_known ? *known : (struct compared_backup){.replica = *replica};
    }
    memcpy(comparison->backups, backups, count * sizeof *backups);
    comparison->backup_count = count;
    comparison->term = shard->term;
    comparison->version = shard->version;
    comparison->due_us =
        shard->store->now_us + MIN(shard->store->options.compare_pause_us, (uint64_t)SETTLE_US);
    shard->compare_position = 0;
    request_keep(comparison, NULL);
}

/* Remembers a range whose first row cannot be read. After damage, its table is skipped. */
static void primary_hold(struct shard *shard, const struct compare *range,
                         enum scan_result result) {
    struct comparison *comparison = shard->comparison;
    const struct message unsent = {.header.kind = MESSAGE_COMPARE,
                                   .compare = {.first_table = range->first_table,
                                               .after = range->after,
                                               .last_table = range->first_table}};
    request_keep(comparison, &unsent);
    if (result == SCAN_DAMAGED)
        comparison->attempt_count = ATTEMPTS_MAX;
    else if (fragments_await_tree(shard->fragments) == STATUS_NOT_CACHED)
        comparison->disk_wait = WAITS_AS_PRIMARY;
}

/* Hashes the next key range, which starts after the key `after`, and sends it to the backup
 * replicas. */
static void primary_send(struct shard *shard, uint32_t table_id, struct slice after,
                         struct effects *out) {
    struct comparison *comparison = shard->comparison;
    struct walk walk = {.shard = shard,
                        .arena = out->arena,
                        .range = {.position = shard->log.applied,
                                  .first_table = table_id,
                                  .after = arena_copy(out->arena, after),
                                  .last_table = UINT32_MAX},
                        .rows_left = shard->store->even_rows / 2 + 1,
                        .bytes_left = RANGE_BYTES_MAX};
    const enum scan_result result = walk_range(&walk);
    for (uint32_t i = 0; i < comparison->backup_count; i++)
        comparison->backups[i].has_answered = comparison->backups[i].is_reading = false;
    if (range_is_empty(&walk.range)) {
        primary_hold(shard, &walk.range, result);
        return;
    }
    comparison->beat_bytes_left -= MIN(comparison->beat_bytes_left, walk.cost_bytes);
    comparison->request_id = MAX(comparison->request_id + 1, shard->store->now_us);
    walk.range.checksums = buffer_slice(&walk.checksums);
    comparison->attempt_count++;
    struct message *message = NULL;
    for (uint32_t i = 0; i < comparison->backup_count; i++) {
        struct compared_backup *backup = &comparison->backups[i];
        message = shard_message(shard, MESSAGE_COMPARE, backup->replica.node, shard->id, out);
        message->header.to_incarnation = backup->replica.incarnation;
        message->header.request_id = comparison->request_id;
        message->compare = walk.range;
    }
    request_keep(comparison, message);
}

static void primary_end_pass(struct shard *shard) {
    struct comparison *comparison = shard->comparison;
    for (uint32_t i = 0; i < comparison->backup_count && !comparison->has_skipped; i++)
        comparison->backups[i].differs = comparison->backups[i].differs_in_pass;
    comparison->pass_count++;
    comparison->due_us = shard->store->now_us + shard->store->options.compare_pause_us;
    request_keep(comparison, NULL);
}

static bool all_have_answered(const struct comparison *comparison) {
    for (uint32_t i = 0; i < comparison->backup_count; i++)
        if (!comparison->backups[i].has_answered) return false;
    return true;
}

static bool any_is_reading(const struct comparison *comparison) {
    for (uint32_t i = 0; i < comparison->backup_count; i++)
        if (comparison->backups[i].is_reading) return true;
    return false;
}

/* Repeats the current range until all backup replicas have compared it, and then moves on. */
static void primary_continue(struct shard *shard, struct effects *out) {
    struct comparison *comparison = shard->comparison;
    const struct compare *range = &comparison->request->compare;
    const bool is_compared = all_have_answered(comparison);
    comparison->attempt_count -= any_is_reading(comparison); /* A slow disk is no failure. */
    if (!is_compared && comparison->attempt_count < ATTEMPTS_MAX) {
        primary_send(shard, range->first_table, range->after, out);
        return;
    }
    comparison->has_skipped |= !is_compared;
    comparison->skipped_count += !is_compared;
    comparison->attempt_count = 0;
    if (range->last.size > 0)
        primary_send(shard, range->last_table, range->last, out);
    else if (range->last_table < UINT32_MAX)
        primary_send(shard, range->last_table + 1, SLICE_EMPTY, out);
    else
        primary_end_pass(shard);
}

static void primary_advance(struct shard *shard, struct effects *out) {
    struct comparison *comparison = shard->comparison;
    if (!shard_is_primary(shard) || shard->store->options.compare_pause_us == 0) return;
    if (comparison->term != shard->term || comparison->version != shard->version)
        primary_follow_configuration(shard);
    bool is_exact = shard->log.applied == shard->log.confirmed && rows_are_exact(shard);
    if (comparison->backup_count == 0 || !is_exact) return;
    if (comparison->request != NULL) {
        primary_continue(shard, out);
    } else if (shard->store->now_us >= comparison->due_us) {
        for (uint32_t i = 0; i < comparison->backup_count; i++)
            comparison->backups[i].differs_in_pass = false;
        comparison->has_skipped = false;
        comparison->attempt_count = 0;
        primary_send(shard, 0, SLICE_EMPTY, out);
    }
}

void compare_on_beat(struct shard *shard, struct effects *out) {
    shard->comparison->beat_bytes_left = (size_t)shard->store->even_rows * BEAT_BYTES_PER_ROW;
    primary_advance(shard, out);
}

void compare_on_tree(struct shard *shard, struct effects *out) {
    if (shard->comparison->disk_wait == WAITS_AS_PRIMARY) primary_advance(shard, out);
    if (shard->comparison->disk_wait == WAITS_AS_BACKUP) backup_on_tree(shard, out);
}

static void primary_note_difference(struct shard *shard, struct compared_backup *backup,
                                    uint32_t table_id, struct effects *out) {
    bool is_news = !backup->differs_in_pass || backup->table_id != table_id;
    backup->differs = backup->differs_in_pass = true;
    backup->table_id = table_id;
    if (!is_news) return;
    const char *text = arena_printf(
        out->arena, "shard %u: %s differs between this primary and %s. " REMEDY, shard->id,
        table_text(shard, backup->table_id, out->arena), backup_name(shard, backup, out->arena));
    effects_log(out, LOG_LEVEL_ERROR, slice_of_text(text));
}

static bool primary_may_continue(struct shard *shard) { /* COMPARE-6 */
    return shard->comparison->beat_bytes_left > 0 && !job_limits(shard->store).yields;
}

void compare_on_compared(struct shard *shard, const struct message *message, struct effects *out) {
    struct comparison *comparison = shard->comparison;
    const struct message_header *header = &message->header;
    struct compared_backup *backup =
        backup_find(comparison, header->from_node, header->from_incarnation);
    if (!shard_is_primary(shard) || comparison->term != shard->term || backup == NULL) return;
    bool is_current =
        comparison->request != NULL && comparison->request->header.request_id == header->request_id;
    const enum status status = (enum status)message->compared.status;
    if (status == STATUS_CORRUPT)
        primary_note_difference(shard, backup, message->compared.table_id, out);
    if (!is_current || backup->has_answered) return;
    const bool was_reading = backup->is_reading;
    backup->has_answered = status == STATUS_OK || status == STATUS_CORRUPT;
    backup->is_reading = status == STATUS_NOT_CACHED;
    /* A range that the backups have just read is repeated while their caches still have it. */
    const bool goes_on = all_have_answered(comparison)
                             ? primary_may_continue(shard)
                             : was_reading && status == STATUS_BUSY && !any_is_reading(comparison);
    if (goes_on) primary_advance(shard, out);
}

void compare_describe(struct shard *shard, struct json_builder *json) {
    const struct comparison *comparison = shard->comparison;
    struct json_builder differences = json_build_array(json->arena);
    bool is_current = shard_is_primary(shard) && comparison->term == shard->term;
    for (uint32_t i = 0; is_current && i < comparison->backup_count; i++) {
        const struct compared_backup *backup = &comparison->backups[i];
        if (!backup->differs) continue;
        struct json_builder difference = json_build_object(json->arena);
        json_add_text(&difference, "backup", backup_name(shard, backup, json->arena));
        json_add_text(&difference, "table", table_text(shard, backup->table_id, json->arena));
        json_add(&differences, NULL, &difference.value);
    }
    json_add_number(json, "comparisons", comparison->pass_count);
    json_add_number(json, "ranges_not_compared", comparison->skipped_count);
    json_add(json, "differences", &differences.value);
}
