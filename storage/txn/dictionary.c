/* dictionary.c: the system shard's side of the data dictionary (V7).
 *
 * The dictionary and its history are ordinary tables (row/table/dictionary_table.h), and a change
 * is an ordinary single-shard transaction. Versions, replication and checkpoints therefore need no
 * code for them. The shard runs that transaction for the controller, which is the only writer.
 * One shard of each other node group stores a copy in the same way, but without a history (R16).
 *
 *     part 0: compare the head row, begin -> more parts -> head row, history rows -> COMMIT
 *
 * The dictionary holds name-value pairs, and the head row is the one named `epoch`. Every write
 * replaces it:
 *
 *     | u64 dictionary id | u32 epoch | u64 revision | u64 first history id | u64 next history id |
 *     | u64 bytes of history |
 *
 *   (TXN-DICTIONARY-1) The pair (epoch, revision) rises with every commit and identifies the write.
 *       A repeated write that finds its own pair has committed, and gets OK. A write that finds a
 *       higher pair can never commit.
 *   (TXN-DICTIONARY-2) At most one such transaction is open, and a new one aborts an unfinished
 *       one. It takes no row locks, so a locking read by a session cannot delay a schema change.
 *   (TXN-DICTIONARY-3) A write may use the memory reserve, because DROP TABLE has to work at all
 *       times. The dictionary is never evicted, so it may grow only to a fixed share
 *       (ROWS-MEMORY-6).
 */
#include "storage/txn/dictionary.h"

#include "row/table/dictionary_drop.h"
#include "row/table/dictionary_table.h"
#include "row/text/collation.h"
#include "storage/rows/fragment_cache.h"
#include "storage/system/stored_dictionary.h"
#include "storage/system/system_shard.h"
#include "storage/txn/run.h"

#define HEAD_NAME SLICE_LITERAL("epoch")
/* The DDL history takes at most this many bytes, and at most this share of the store's memory. */
#define HISTORY_BYTES_MAX    (4 * MIB)
#define HISTORY_MEMORY_SHARE 128
/* A row of the DDL history counts with this many bytes in addition to its texts. */
#define HISTORY_ROW_BYTES 128
#define READ_ROWS_MAX     (STEP_ROWS_MAX / 2)
#define READ_BYTES_MAX    (256 * KIB)

static const struct writer_id controller_id = {RECORD_DICTIONARY_INCARNATION, 0};

struct dictionary_head {
    uint64_t dictionary_id;
    uint32_t epoch;
    uint64_t revision;
    uint64_t history_first, history_next, history_bytes;
};

/* The state of the controller's open transaction, in the transaction's arena. */
struct dictionary_txn {
    struct dictionary_head head; /* the dictionary's epoch and revision after this commit */
    uint32_t next_part;
    enum memory_need need;
    struct slice history; /* the packed DDL history entries from the write's last message */
    uint64_t history_id;  /* The id of the first of them. */
    bool has_drop;        /* It drops a table or a column, so a restore point precedes it (H5). */
};

/* A handle on the dictionary table or its history table. `txn` is NULL for a read. */
struct access {
    struct shard_table *table;
    struct shard_txn *txn;
    struct arena *arena;
};

static struct access access_of(struct shard *shard, uint32_t table_id, struct shard_txn *txn,
                               struct effects *out) {
    struct shard_table *table = schema_find(&shard->schema, table_id);
    CHECK(table != NULL);
    if (txn != NULL) txn_note_table(txn, table);
    return (struct access){table, txn, out->arena};
}

/* ---- rows ---- */

/* Returns the primary key of the row that begins with these values, which must fit their types. */
static struct fragment_key key_of(const struct access *access, const struct value *values) {
    const struct key_layout *primary = access->table->layout->primary;
    struct buffer key = buffer_of(access->arena);
    enum status status = key_of_values(primary, values, primary->part_count, &key);
    CHECK(status == STATUS_OK);
    return fragment_key_of(buffer_slice(&key));
}

/* Reads the committed row whose key is at the beginning of `values_io`, and stores all its columns
 * there. Returns false if there is none. */
static bool row_get(const struct access *access, struct value *values_io) {
    const struct fragment_key key = key_of(access, values_io);
    const struct version_view view = {SNAPSHOT_DECIDED, WRITER_NONE, UINT32_MAX, false, false};
    struct version_read read;
    if (fragment_read(access->table->fragment, &key, &view, &read) != VERSION_VISIBLE) return false;
    row_values(access->table->layout->row, version_row(read.version), access->arena, values_io);
    return true;
}

static enum status row_write(const struct access *access, enum write_kind kind,
                             const struct value *values) {
    struct fragment_write write = {.key = key_of(access, values),
                                   .kind = kind,
                                   .writer = access->txn->slot,
                                   .statement = 1,
                                   .need = access->txn->dictionary->need};
    struct buffer row = buffer_of(access->arena);
    if (kind != WRITE_DELETE &&
        row_encode(access->table->layout->row, values, &row, &write.row) != STATUS_OK)
        return STATUS_TOO_LARGE;
    return fragment_write(access->table->fragment, &write);
}

/* Stores one piece of a dictionary value, which spans rows. A short piece is the last, so the
 * pieces after it are deleted. An empty one is not stored itself. */
static enum status piece_write(const struct access *pairs, const struct pack_piece *piece) {
    if (piece->name.size > DICTIONARY_NAME_BYTES_MAX) return STATUS_TOO_LARGE;
    struct value values[PAIR_COLUMN_COUNT] = {
        value_of_binary(piece->name), value_of_uint(piece->number), value_of_binary(piece->bytes)};
    enum status status = piece->bytes.size == 0 ? STATUS_OK : row_write(pairs, WRITE_PUT, values);
    if (status != STATUS_OK || piece->bytes.size == DICTIONARY_PIECE_BYTES) return status;
    uint32_t number = piece->number + (piece->bytes.size > 0);
    do {
        values[PAIR_PIECE] = value_of_uint(number++);
        status = row_write(pairs, WRITE_DELETE, values);
    } while (status == STATUS_OK);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static struct dictionary_head head_read(const struct access *pairs) {
    struct value values[PAIR_COLUMN_COUNT] = {value_of_binary(HEAD_NAME), value_of_uint(0)};
    struct dictionary_head head = {.history_first = 1, .history_next = 1};
    if (!row_get(pairs, values)) return head;
    struct reader reader = reader_of(value_slice(&values[PAIR_VALUE]));
    head.dictionary_id = reader_u64(&reader);
    head.epoch = reader_u32(&reader);
    head.revision = reader_u64(&reader);
    head.history_first = reader_u64(&reader);
    head.history_next = reader_u64(&reader);
    head.history_bytes = reader_u64(&reader);
    return head;
}

static enum status head_write(const struct access *pairs, const struct dictionary_head *head) {
    struct buffer value = buffer_of(pairs->arena);
    pack_u64(&value, head->dictionary_id);
    pack_u32(&value, head->epoch);
    pack_u64(&value, head->revision);
    pack_u64(&value, head->history_first);
    pack_u64(&value, head->history_next);
    pack_u64(&value, head->history_bytes);
    return piece_write(pairs, &(struct pack_piece){HEAD_NAME, 0, buffer_slice(&value)});
}

/* ---- the DDL history ---- */

/* Assigns ids to the new DDL history entries, and deletes the oldest ones to make room. */
static enum status history_reserve(const struct access *history, uint64_t bytes_max) {
    struct dictionary_txn *own = history->txn->dictionary;
    struct dictionary_head *head = &own->head;
    struct reader entries = reader_of(own->history);
    own->history_id = head->history_next;
    for (struct pack_history entry; unpack_history(&entries, &entry); head->history_next++)
        head->history_bytes += HISTORY_ROW_BYTES + entry.database.size + entry.statement.size;
    if (entries.failed) return STATUS_CORRUPT;
    for (uint32_t count = 0; count < STEP_ROWS_MAX; count++) {
        if (head->history_bytes <= bytes_max || head->history_first == own->history_id) break;
        struct value values[HISTORY_COLUMN_COUNT] = {value_of_uint(head->history_first++)};
        if (!row_get(history, values)) return STATUS_CORRUPT;
        head->history_bytes -=
            HISTORY_ROW_BYTES + values[HISTORY_DATABASE].size + values[HISTORY_STATEMENT].size;
        enum status status = row_write(history, WRITE_DELETE, values);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

enum status shard_dictionary_seal(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    if (shard->system == NULL) return STATUS_OK;
    if (txn->dictionary->has_drop) system_before_drop(shard, out);
    txn->dictionary->has_drop = false;
    uint64_t fresh = system_fresh_timestamp(shard, out);
    if (fresh == 0) return STATUS_BUSY;
    txn->floor = MAX(txn->floor, fresh);
    uint64_t timestamp = txn_propose_timestamp(shard, txn), id = txn->dictionary->history_id;
    const struct access history = access_of(shard, DICTIONARY_HISTORY_TABLE_ID, txn, out);
    struct reader entries = reader_of(txn->dictionary->history);
    enum status status = STATUS_OK;
    for (struct pack_history entry; status == STATUS_OK && unpack_history(&entries, &entry);) {
        const struct value values[HISTORY_COLUMN_COUNT] = {
            value_of_uint(id++), value_of_uint(entry.version), value_of_uint(timestamp),
            value_of_string(entry.database, COLLATION_DEFAULT),
            value_of_string(entry.statement, COLLATION_DEFAULT)};
        status = row_write(&history, WRITE_PUT, values);
    }
    return status;
}

/* ---- writes ---- */

/* Logs the creation of the dictionary and DDL history tables. Returns BUSY, because they exist only
 * once the replicas have confirmed the records, or FULL. Applying such a record twice is
 * harmless. */
static enum status tables_create(struct shard *shard, struct effects *out) {
    if (!fragments_have_slots(shard->fragments, MEMORY_APPLY) ||
        !fragments_have_room(shard->fragments, MEMORY_SHRINK, DICTIONARY_PIECE_BYTES))
        return STATUS_FULL;
    if (shard->log.applied < shard->participants->dictionary_created_at) return STATUS_BUSY;
    for (uint32_t id = DICTIONARY_TABLE_ID; id <= DICTIONARY_HISTORY_TABLE_ID; id++) {
        struct record record = {
            .kind = RECORD_SCHEMA,
            .schema = {SCHEMA_REPLACE, id, 1, 0, dictionary_table_encoded(id, out->arena)}};
        shard->participants->dictionary_created_at = replica_append(shard, &record, out);
    }
    return STATUS_BUSY;
}

/* Compares a write's epoch and revision with the stored ones, to detect a duplicate or a deposed
 * controller (TXN-DICTIONARY-1). Returns END if it may proceed, or else the reply's status. */
static enum status head_compare(const struct dictionary_head *head,
                                const struct dictionary_write *write) {
    if (head->dictionary_id != 0 && head->dictionary_id != write->dictionary_id)
        return STATUS_DENIED;
    if (head->epoch > write->epoch) return STATUS_OUT_OF_RANGE;
    bool is_same_epoch = head->epoch == write->epoch;
    if (is_same_epoch && head->revision == write->revision) return STATUS_OK;
    if (is_same_epoch && head->revision > write->revision) return STATUS_OLD_SCHEMA;
    if (write->based_on == 0) return STATUS_END;
    return is_same_epoch && head->revision == write->based_on ? STATUS_END : STATUS_OLD_SCHEMA;
}

/* Begins the transaction for the first message of a dictionary write. Returns END if it has begun,
 * and otherwise the status of the reply. */
static enum status write_begin(struct run *run) {
    struct shard *shard = run->shard;
    const struct dictionary_write *write = &run->message->dictionary_write;
    if (shard_dictionary_is_missing(shard)) return tables_create(shard, run->out);
    const struct access pairs = access_of(shard, DICTIONARY_TABLE_ID, NULL, run->out);
    struct dictionary_head head = head_read(&pairs);
    struct shard_txn *earlier = participant_find(shard, controller_id);
    /* An earlier write is committing and will change the revision, so the controller must retry. */
    if (earlier != NULL && earlier->machine.state != TXN_ACTIVE) return STATUS_BUSY;
    enum status status = head_compare(&head, write);
    if (status != STATUS_END) return status;
    if (earlier != NULL) participant_end(shard, earlier, STATUS_ABORTED, run->out);
    if (participant_find(shard, controller_id) != NULL) return STATUS_BUSY;
    if (txn_begin(run, controller_id) != STATUS_OK) return STATUS_BUSY;
    head.dictionary_id = write->dictionary_id;
    head.epoch = write->epoch;
    head.revision = write->revision;
    run->txn->dictionary = arena_new(&run->txn->transaction_arena, struct dictionary_txn);
    *run->txn->dictionary = (struct dictionary_txn){
        .head = head, .need = write->is_growth ? MEMORY_SHRINK : MEMORY_APPLY};
    return STATUS_END;
}

/* Finds the open transaction for a later message of a multi-part write. Returns END if found. */
static enum status write_continue(struct run *run) {
    const struct dictionary_write *write = &run->message->dictionary_write;
    struct shard_txn *txn = run->txn = participant_find(run->shard, controller_id);
    if (txn == NULL || txn->machine.state != TXN_ACTIVE) return STATUS_WRONG_ORDER;
    const struct dictionary_txn *own = txn->dictionary;
    bool is_next = own->head.epoch == write->epoch && own->head.revision == write->revision &&
                   own->next_part == write->part;
    return is_next ? STATUS_END : STATUS_WRONG_ORDER;
}

/* Returns whether this message of a multi-message dictionary write is a duplicate. */
static bool part_is_repeated(struct shard *shard, const struct dictionary_write *write) {
    const struct shard_txn *txn = participant_find(shard, controller_id);
    if (txn == NULL || txn->machine.state != TXN_ACTIVE || !write->has_more) return false;
    const struct dictionary_txn *own = txn->dictionary;
    return own->head.epoch == write->epoch && own->head.revision == write->revision &&
           write->part < own->next_part;
}

static enum status write_part(struct run *run) {
    struct shard *shard = run->shard;
    const struct dictionary_write *write = &run->message->dictionary_write;
    struct dictionary_txn *own = run->txn->dictionary;
    const struct access pairs = access_of(shard, DICTIONARY_TABLE_ID, run->txn, run->out);
    struct reader pieces = reader_of(write->pieces);
    enum status status = STATUS_OK;
    own->next_part++;
    for (struct pack_piece piece; status == STATUS_OK && unpack_piece(&pieces, &piece);) {
        own->has_drop |=
            piece.bytes.size > 0 && (slice_has_prefix(piece.name, DICTIONARY_DROP_PREFIX) ||
                                     slice_equal(piece.name, DICTIONARY_KEY_LAST_DROP));
        status = piece_write(&pairs, &piece);
    }
    if (pieces.failed) return STATUS_CORRUPT;
    if (write->is_growth && memory_pins_exceed(&shard->store->memory, MEMORY_PINS_MAX))
        return STATUS_FULL;
    if (status != STATUS_OK || write->has_more) return status;
    const struct access history = access_of(shard, DICTIONARY_HISTORY_TABLE_ID, run->txn, run->out);
    uint64_t share_bytes = shard->store->options.memory_bytes / HISTORY_MEMORY_SHARE;
    own->history = arena_copy(&run->txn->transaction_arena, write->history);
    status = history_reserve(&history, MIN(HISTORY_BYTES_MAX, share_bytes));
    return status == STATUS_OK ? head_write(&pairs, &own->head) : status;
}

void shard_dictionary_on_write(struct shard *shard, const struct message *message,
                               struct effects *out) {
    const struct dictionary_write *write = &message->dictionary_write;
    struct run run = {.shard = shard, .message = message, .out = out};
    participant_begin_step(shard);
    if (shard_dictionary_is_cold(shard)) {
        participant_answer_done(&run, controller_id, STATUS_BUSY, 0);
        return;
    }
    if (part_is_repeated(shard, write)) {
        participant_answer_done(&run, controller_id, STATUS_END, 0);
        return;
    }
    enum status status = write->part == 0 ? write_begin(&run) : write_continue(&run);
    if (status != STATUS_END) {
        participant_answer_done(&run, controller_id, status, 0);
        return;
    }
    status = write_part(&run);
    if (status == STATUS_OK && !write->has_more) {
        run.txn->reply_kind = MESSAGE_DONE;
        participant_commit(&run);
        return;
    }
    if (status != STATUS_OK) participant_end(shard, run.txn, STATUS_ABORTED, out);
    participant_answer_done(&run, controller_id, status == STATUS_OK ? STATUS_END : status, 0);
}

/* ---- reads ---- */

/* Serves a read with the epoch 0, which asks only for the head row (R16). */
static void head_answer(struct shard *shard, const struct message *message,
                        const struct access *pairs, struct effects *out) {
    struct value values[PAIR_COLUMN_COUNT] = {value_of_binary(HEAD_NAME), value_of_uint(0)};
    struct buffer pieces = buffer_of(out->arena);
    if (row_get(pairs, values))
        pack_piece(&pieces, &(struct pack_piece){HEAD_NAME, 0, value_slice(&values[PAIR_VALUE])});
    shard_answer(shard, message, MESSAGE_DICTIONARY_ROWS, out)->dictionary_rows =
        (struct dictionary_rows){.pieces = buffer_slice(&pieces)};
}

/* The reply needs neither a snapshot nor proof that this is still the primary. The controller reads
 * after one of its own writes has committed, and nothing else writes until a later epoch refuses
 * that controller. */
void shard_dictionary_on_read(struct shard *shard, const struct message *message,
                              struct effects *out) {
    if (shard_dictionary_is_missing(shard) || shard_dictionary_is_cold(shard)) {
        shard_refuse(shard, message,
                     !shard_dictionary_is_missing(shard) ? STATUS_BUSY : STATUS_OLD_SCHEMA, out);
        return;
    }
    const struct access pairs = access_of(shard, DICTIONARY_TABLE_ID, NULL, out);
    const struct dictionary_head head = head_read(&pairs);
    const struct dictionary_read *read = &message->dictionary_read;
    if (read->epoch == 0) {
        head_answer(shard, message, &pairs, out);
        return;
    }
    if (head.epoch != read->epoch || head.revision != read->revision) {
        shard_refuse(shard, message, STATUS_OLD_SCHEMA, out);
        return;
    }
    const struct fragment_scan scan = {
        .fragment = pairs.table->fragment,
        .direction = SCAN_FORWARD,
        .want = SCAN_VISIBLE,
        .range_flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE,
        .view = {SNAPSHOT_DECIDED, WRITER_NONE, UINT32_MAX, false, false},
        .resume = read->resume};
    uint32_t count = MIN(shard->store->step_rows, (uint32_t)READ_ROWS_MAX);
    struct fragment_batch batch = {.rows = arena_array(out->arena, struct fragment_row, count),
                                   .row_capacity = count,
                                   .examine_max = count,
                                   .bytes_max = READ_BYTES_MAX,
                                   .arena = out->arena};
    enum scan_result result = fragment_scan_next(&scan, &batch);
    CHECK(result != SCAN_MUST_WAIT);
    struct buffer pieces = buffer_of(out->arena);
    for (uint32_t i = 0; i < batch.row_count; i++) {
        struct value values[PAIR_COLUMN_COUNT];
        row_values(pairs.table->layout->row, batch.rows[i].row, out->arena, values);
        pack_piece(&pieces, &(struct pack_piece){value_slice(&values[PAIR_NAME]),
                                                 (uint32_t)values[PAIR_PIECE].u,
                                                 value_slice(&values[PAIR_VALUE])});
    }
    shard_answer(shard, message, MESSAGE_DICTIONARY_ROWS, out)->dictionary_rows =
        (struct dictionary_rows){result == SCAN_MORE, buffer_slice(&pieces),
                                 arena_copy(out->arena, batch.resume)};
}
