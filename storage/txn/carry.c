/* carry.c: encodes the open transactions for the next primary, and restores them there. The
 * invariants are in carry.h.
 *
 * The string is a sequence of entries, each of which begins with a u8 kind. The entries after a
 * TRANSACTION belong to it, and come in the order of this list:
 *
 *     TRANSACTION  u32 incarnation, u64 number, u16 node, u32 requests, u64 unused
 *     STATEMENT    u32 statement number, u32 its first request
 *     TABLE        u32 id of a table that it has written to
 *     RANGE        u32 round, u32 table, u32 index, u8 row mode, and twice: u8 side, key
 *     LOCK         u32 round, u32 table, u64 hash, u8 mode, u16 history
 *     ROUND        u32 its current lock round
 *     REPLACED     u32 row locks for which its ranges stand, u32 those of the current round
 *     VERSION      u32 request, u32 table, u8 enum version_flags, key, row
 *     ENDED        u32 incarnation, u64 number
 *
 * A round numbers the locks that were taken without waiting and can be released together. ENDED
 * names a transaction that ended without a log record. Keys and rows have a u32 length. A row has
 * one VERSION for each request that wrote it, so the transaction can still roll back to a
 * savepoint.
 */
#include "storage/txn/carry.h"

#include "base/grow.h"
#include "base/hash.h"
#include "base/planted.h"
#include "row/format/stub.h"
#include "row/table/dictionary_table.h"
#include "storage/rows/fragment_spill.h"
#include "storage/rows/lock_copy.h"
#include "storage/state/rows.h"
#include "storage/txn/chain.h"
#include "storage/txn/participant_restore.h"
#include "storage/txn/participant_stamp.h"
#include "storage/txn/run.h"
#include "wire/pack.h"

enum entry_kind {
    ENTRY_TRANSACTION = 1,
    ENTRY_STATEMENT = 2,
    ENTRY_TABLE = 3,
    ENTRY_RANGE = 4,
    ENTRY_LOCK = 5,
    ENTRY_ROUND = 6,
    ENTRY_VERSION = 7,
    ENTRY_ENDED = 8,
    ENTRY_REPLACED = 9, /* since FORMAT_LEVEL_0_10 */
    ENTRY_KIND_END,
};

enum { ITEM_BYTES = 24, OUTCOMES_PER_ITEM = 16 };
enum { TRANSACTION_DETAIL_BYTES = 2 + 4 + 8 }; /* the fields of that entry after the id */
/* A transaction is large if it takes an eighth of what a non-urgent primary change may move. */
enum { LARGE_SHARE = 8 };
/* The most serialized state that a new primary accepts. The margin is for ended transactions. */
#define COLLECTED_BYTES_MAX (4 * CARRY_BYTES_MAX)

/* ---- measuring ---- */

static struct carry_size txn_size(const struct shard *shard, const struct shard_txn *txn) {
    const struct writer_slot *writer = writer_at(shard->writers, txn->slot);
    uint64_t items = 1 + writer->write_count + lock_count_of(shard->locks, txn->slot) +
                     txn->statement_count + txn->table_count;
    items += writer->spilled_count; /* Their locks are carried too. */
    const uint64_t bytes = writer->bytes + writer_spilled_bytes(shard->fragments, txn->slot);
    return (struct carry_size){bytes + ITEM_BYTES * items, items};
}

static void size_add(struct carry_size *sum, struct carry_size size) {
    sum->bytes += size.bytes;
    sum->items += size.items;
}

struct carry_load carry_measure(const struct shard *shard) {
    struct carry_load load = {.open.items = outcome_count(&shard->outcomes) / OUTCOMES_PER_ITEM};
    uint64_t largest_weight = 0;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn->slot == WRITER_NONE || txn->machine.state == TXN_STAMPING) continue;
        const struct carry_size own = txn_size(shard, txn);
        if (txn->machine.state == TXN_ACTIVE || txn_awaits_append(txn)) size_add(&load.open, own);
        uint64_t weight =
            MAX(own.bytes, own.items * (CARRY_PROMPT_BYTES_MAX / CARRY_PROMPT_ITEMS_MAX));
        if (weight < CARRY_PROMPT_BYTES_MAX / LARGE_SHARE) continue;
        size_add(&load.large, own);
        if (weight > largest_weight) load.largest = txn->id;
        largest_weight = MAX(largest_weight, weight);
    }
    return load;
}

/* A ROLL_BACK is counted when it arrives, so it cannot be returned to its daemon (CARRY-1). */
static bool txn_has_queued_roll_back(const struct shard_txn *txn) {
    LIST_EACH(link, &txn->queued) {
        if (CONTAINER_OF(link, struct request, link)->message->header.kind == MESSAGE_ROLL_BACK)
            return true;
    }
    return false;
}

/* Returns whether the transaction will be carried, but has rows on disk. */
static bool txn_must_load(const struct shard *shard, const struct shard_txn *txn) {
    return txn->machine.state == TXN_ACTIVE && !writer_has_copied(shard->fragments, txn->slot) &&
           carry_fits(txn_size(shard, txn));
}

void carry_load_spilled(struct shard *shard) {
    if (!fragments_have_spilled(shard->fragments)) return;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (!txn_must_load(shard, txn) || txn->undo_from != 0) continue;
        const enum status status = writer_copy_spilled(shard->fragments, txn->slot);
        if (status == STATUS_NOT_CACHED) (void)shard_take_ticket(shard);
        if (status == STATUS_END) store_want_turn_end(shard->store);
    }
}

/* Returns whether a waiting request has had effects, so that it cannot be sent again (CARRY-1). */
static bool txn_is_amid_request(const struct shard_txn *txn) {
    const struct request *request = txn->suspended;
    return request != NULL &&
           (request->change != NULL || request->message->header.kind == MESSAGE_ROLL_BACK);
}

bool carry_is_settled(const struct shard *shard) {
    if (!list_is_empty(&shard->participants->requests.ready)) return false;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn_awaits_append(txn) || txn_has_queued_roll_back(txn)) return false;
        if (txn->machine.state == TXN_ACTIVE && txn->undo_from != 0) return false;
        if (txn_must_load(shard, txn) || txn_is_amid_request(txn)) return false;
    }
    return true;
}

struct slice carry_written_keys(const struct shard *shard, struct arena *arena) {
    struct record record = {.kind = RECORD_PART,
                            .shard = shard->id,
                            .term = shard->term,
                            .position = shard->log.appended};
    struct buffer ops = buffer_of(arena), encoded = buffer_of(arena);
    uint64_t left = 2 * CARRY_PROMPT_ITEMS_MAX;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn->machine.state != TXN_ACTIVE) continue;
        const uint64_t write_count = writer_at(shard->writers, txn->slot)->write_count;
        if (write_count > left) continue;
        left -= write_count;
        struct fragment_written_cursor cursor = {0};
        struct fragment_written row;
        while (ops.size < CARRY_PROMPT_BYTES_MAX &&
               fragment_written_next(shard->fragments, txn->slot, &cursor, &row)) {
            const struct record_op op = {row.table_id, RECORD_OP_DELETE, row.key, SLICE_EMPTY};
            record_op_append(&ops, &op);
            record.part.op_count++;
        }
    }
    record.part.ops = buffer_slice(&ops);
    return record_append(&encoded, &record);
}

/* ---- encoding ---- */

static void put_bytes(struct buffer *out, struct slice bytes) {
    pack_u32(out, (uint32_t)bytes.size);
    if (bytes.size > 0) buffer_append(out, bytes);
}

static void put_id(struct buffer *out, enum entry_kind kind, struct writer_id id) {
    buffer_append_byte(out, (uint8_t)kind);
    pack_u32(out, id.incarnation);
    pack_u64(out, id.txn_number);
}

static void put_entry(struct buffer *out, enum entry_kind kind, uint32_t number) {
    buffer_append_byte(out, (uint8_t)kind);
    pack_u32(out, number);
}

struct carried_versions {
    const struct fragment_pending *list;
    uint64_t count;
};

static void put_lock(struct buffer *out, const struct lock_copy *lock) {
    put_entry(out, ENTRY_LOCK, lock->lock_round);
    pack_u32(out, lock->name.table_id);
    pack_u64(out, lock->name.key_hash);
    buffer_append_byte(out, (uint8_t)lock->mode);
    pack_u16(out, lock->history);
}

/* A spilled row gets its exclusive lock back, in place of any that was requested later. */
static void put_row_locks(struct buffer *out, struct lock_copies *copies,
                          struct carried_versions versions) {
    struct map spilled;
    map_open(&spilled, out->arena->source);
    for (uint64_t i = 0; i < versions.count; i++) {
        if (!versions.list[i].is_lock) continue;
        const struct lock_name name = {versions.list[i].table_id, key_hash(versions.list[i].key)};
        const struct lock_copy lock = lock_copy_of_implicit(name);
        put_lock(out, &lock);
        copies->replaced.count -= MIN(copies->replaced.count, 1u);
        map_put(&spilled, hash_pair(name.table_id, name.key_hash), out);
    }
    for (uint32_t i = 0; i < copies->lock_count; i++) {
        const struct lock_name name = copies->locks[i].name;
        if (map_find(&spilled, hash_pair(name.table_id, name.key_hash)) == NULL)
            put_lock(out, &copies->locks[i]);
    }
    map_close(&spilled);
}

static void put_locks(struct buffer *out, const struct shard *shard, const struct shard_txn *txn,
                      struct carried_versions versions) {
    struct lock_copies copies = lock_copies_of(shard->locks, txn->slot, out->arena);
    for (uint32_t i = 0; i < copies.range_count; i++) {
        const struct range_held *held = &copies.ranges[i].held;
        put_entry(out, ENTRY_RANGE, copies.ranges[i].lock_round);
        pack_u32(out, held->place.table_id);
        pack_u32(out, held->place.index_id);
        buffer_append_byte(out, (uint8_t)held->row_mode);
        buffer_append_byte(out, (uint8_t)held->lower.side);
        put_bytes(out, held->lower.key);
        buffer_append_byte(out, (uint8_t)held->upper.side);
        put_bytes(out, held->upper.key);
    }
    put_row_locks(out, &copies, versions);
    put_entry(out, ENTRY_ROUND, copies.lock_round);
    if (copies.replaced.count == 0) return;
    put_entry(out, ENTRY_REPLACED, copies.replaced.count);
    pack_u32(out, copies.replaced.round_count);
}

static void put_versions(struct buffer *out, const struct fragment_pending *versions,
                         uint64_t count) {
    for (uint64_t i = 0; i < count; i++) {
        put_entry(out, ENTRY_VERSION, versions[i].statement);
        pack_u32(out, versions[i].table_id);
        buffer_append_byte(out, (versions[i].is_delete ? VERSION_TOMBSTONE : 0) |
                                    (versions[i].restates ? VERSION_RESTATES : 0));
        put_bytes(out, versions[i].key);
        put_bytes(out, versions[i].row);
    }
}

static void put_transaction(struct buffer *out, const struct shard *shard,
                            const struct shard_txn *txn) {
    CHECK(txn->undo_from == 0); /* carry_is_settled has waited for any running rollback */
    bool uncounts = txn->suspended != NULL; /* a waiting request will be resent (CARRY-1) */
    put_id(out, ENTRY_TRANSACTION, txn->id);
    pack_u16(out, txn->daemon_node);
    pack_u32(out, txn->request_count - uncounts);
    pack_u64(out, 0);
    for (uint32_t i = 0; i < txn->statement_count; i++) {
        put_entry(out, ENTRY_STATEMENT, txn->statements[i].statement_number);
        pack_u32(out, txn->statements[i].first_request);
    }
    for (uint32_t i = 0; i < txn->table_count; i++) put_entry(out, ENTRY_TABLE, txn->tables[i]);
    struct carried_versions versions;
    versions.list = fragment_pending_of(shard->fragments, txn->slot, out->arena, &versions.count);
    if (!PLANTED(FORGET_CARRIED_LOCKS) || versions.count > 0) put_locks(out, shard, txn, versions);
    if (!PLANTED(FORGET_CARRIED_ROWS)) put_versions(out, versions.list, versions.count);
}

/* Lists the transactions that ended without a log record, so that a delayed request cannot restart
 * one on the new primary (CARRY-2). */
static void put_ended(struct buffer *out, const struct shard *shard) {
    uint64_t cursor = 0;
    const struct outcome_daemon *daemon;
    while ((daemon = outcome_daemon_next(&shard->outcomes, &cursor)) != NULL) {
        LIST_EACH(link, &daemon->outcomes) {
            const struct outcome_entry *outcome = CONTAINER_OF(link, struct outcome_entry, link);
            if (outcome->kind == OUTCOME_KIND_ENDED) put_id(out, ENTRY_ENDED, outcome->id);
        }
    }
}

struct carry_encoded carry_encode(const struct shard *shard, struct arena *arena) {
    struct carry_encoded encoded = {0};
    struct buffer out = buffer_of(arena);
    uint64_t items = 0;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        /* Skip a dictionary change, because the controller retries it on the new primary. */
        if (txn->machine.state != TXN_ACTIVE || txn->dictionary != NULL) continue;
        const struct carry_size own = txn_size(shard, txn);
        size_t before = out.size;
        if (carry_fits((struct carry_size){before + own.bytes, items + own.items}))
            put_transaction(&out, shard, txn);
        /* The estimate does not include the keys of ranges, so the result is checked too. */
        if (out.size > before && out.size <= CARRY_BYTES_MAX) {
            items += own.items;
            encoded.carried_count++;
            continue;
        }
        out.size = before;
        put_id(&out, ENTRY_ENDED, txn->id);
        encoded.omitted_count++;
    }
    put_ended(&out, shard);
    encoded.bytes = buffer_slice(&out);
    return encoded;
}

uint64_t carry_log(struct shard *shard, const struct configuration_replica *successor,
                   struct slice bytes, struct effects *out) {
    uint32_t option = shard->store->options.part_bytes;
    size_t part_bytes = MIN(option == 0 ? CHAIN_PART_BYTES : option, txn_op_bytes_max(shard));
    for (size_t at = 0;; at += part_bytes) {
        bool is_last = bytes.size - at <= part_bytes;
        struct record record = {.kind = RECORD_HAND_OVER};
        record.hand_over = (struct record_hand_over){
            .node = successor->node,
            .incarnation = successor->incarnation,
            .state = is_last ? PART_LAST : PART_MORE,
            .offset = at,
            .part = bytes.size == 0 ? SLICE_EMPTY
                                    : slice_of(bytes.data + at, MIN(part_bytes, bytes.size - at)),
        };
        uint64_t position = replica_append(shard, &record, out);
        if (is_last) return position;
    }
}

/* ---- collecting the old primary's serialized transactions from the log (CARRY-3) ---- */

enum carried_stage {
    CARRIED_NOTHING,
    CARRIED_PARTIAL,   /* more records with serialized transactions will follow */
    CARRIED_WHOLE,     /* all have arrived; the next primary is not known yet */
    CARRIED_RESTORING, /* this replica became primary, and restores the transactions */
};

struct carried {
    enum carried_stage stage;
    struct arena carried_arena;
    struct buffer bytes;
    size_t restored_bytes;
    /* The transaction that is being restored. It is looked up in each step, because it may end. */
    struct writer_id current;
    uint32_t current_request; /* The request that has written its last restored version, or 0. */
    uint32_t restored_term;
    uint64_t restored_us;
    uint32_t later_count; /* commits and prepares logged after the serialized transactions */
};

struct carried *carried_open(struct shard *shard) {
    struct carried *carried = arena_new(&shard->store->store_arena, struct carried);
    CHECK(carried->stage == CARRIED_NOTHING);
    return carried;
}

void carried_forget(struct shard *shard) {
    struct carried *carried = shard->carried;
    if (carried->stage != CARRIED_NOTHING) arena_close(&carried->carried_arena);
    carried->stage = CARRIED_NOTHING;
}

void carried_apply_record(struct shard *shard, const struct record_hand_over *record) {
    struct carried *carried = shard->carried;
    const struct store_common *store = shard->store;
    if (record->state == PART_VOID && PLANTED(RESTORE_VOIDED)) return;
    if (record->offset == 0) carried_forget(shard);
    bool is_ours = record->node == store->options.node && store->incarnation != 0 &&
                   record->incarnation == store->incarnation;
    if (!is_ours || record->state == PART_VOID) return;
    if (record->offset == 0) {
        arena_open(&carried->carried_arena, store->options.source, 0);
        carried->bytes = buffer_of(&carried->carried_arena);
        carried->stage = CARRIED_PARTIAL;
        carried->later_count = 0;
    }
    if (carried->stage != CARRIED_PARTIAL || record->offset != carried->bytes.size ||
        record->offset + record->part.size > COLLECTED_BYTES_MAX) {
        carried_forget(shard);
        return;
    }
    if (record->part.size > 0) buffer_append(&carried->bytes, record->part);
    if (record->state == PART_LAST) carried->stage = CARRIED_WHOLE;
}

void carried_note_change(struct shard *shard) {
    shard->carried->later_count += shard->carried->stage == CARRIED_WHOLE;
}

bool carried_was_outdated(const struct shard *shard) {
    return carried_restored_us(shard) != 0 && shard->carried->later_count > 0;
}

void carried_apply_term(struct shard *shard, uint64_t position) {
    struct carried *carried = shard->carried;
    if (carried->stage != CARRIED_WHOLE || position != shard->term_position) {
        carried_forget(shard);
        return;
    }
    carried->stage = CARRIED_RESTORING;
    carried->restored_bytes = 0;
    carried->current = (struct writer_id){0};
}

/* ---- restoring ---- */

static struct writer_id take_id(struct reader *in) {
    uint32_t incarnation = reader_u32(in);
    struct writer_id id = {incarnation, reader_u64(in)};
    if (id.incarnation == 0 || id.txn_number == 0) reader_fail(in);
    return id;
}

static bool id_is_unknown(const struct shard *shard, struct writer_id id) {
    return participant_find(shard, id) == NULL && !outcome_is_over(&shard->outcomes, id) &&
           outcome_find(&shard->outcomes, id) == NULL;
}

static void restore_ended(struct shard *shard, struct writer_id id) {
    const struct outcome_entry ended = {.id = id, .kind = OUTCOME_KIND_ENDED};
    if (id_is_unknown(shard, id)) (void)!outcome_put(&shard->outcomes, &ended);
}

/* Returns the new transaction, or NULL if its entries must be skipped. */
static struct shard_txn *restore_transaction(struct shard *shard, struct reader *in) {
    const struct writer_id id = take_id(in);
    uint16_t daemon_node = reader_u16(in);
    uint32_t request_count = reader_u32(in);
    (void)reader_u64(in);
    if (daemon_node < NODE_SQL_FIRST || daemon_node >= NODE_SQL_FIRST + SQL_NODES_MAX ||
        request_count == UINT32_MAX)
        reader_fail(in);
    shard->carried->current_request = 0;
    if (in->failed || !id_is_unknown(shard, id)) return NULL;
    struct shard_txn *txn = txn_new(shard);
    if (txn != NULL) txn_set_id(shard, txn, id);
    if (txn == NULL || txn_give_slot(shard, txn) != STATUS_OK) {
        if (txn != NULL) txn_free(shard, txn);
        restore_ended(shard, id);
        return NULL;
    }
    txn->daemon_node = daemon_node;
    txn->request_count = request_count;
    return txn;
}

/* The following functions read the rest of an entry, and apply it unless `txn` is NULL. */

static enum status restore_statement(struct shard_txn *txn, uint32_t number, struct reader *in) {
    const struct txn_statement statement = {number, reader_u32(in)};
    if (txn == NULL || in->failed) return STATUS_OK;
    const struct txn_statement *last =
        txn->statement_count == 0 ? NULL : &txn->statements[txn->statement_count - 1];
    if (statement.first_request == 0 ||
        (last != NULL &&
         (number <= last->statement_number || statement.first_request < last->first_request)))
        return STATUS_CORRUPT;
    txn->statements = array_grow(&txn->transaction_arena, txn->statements, txn->statement_count,
                                 &txn->statement_capacity, sizeof *txn->statements);
    txn->statements[txn->statement_count++] = statement;
    return STATUS_OK;
}

static struct range_end take_range_end(struct reader *in) {
    uint8_t side = reader_u8(in);
    if (side > RECORD_RANGE_SIDE_MAX) reader_fail(in);
    return (struct range_end){reader_slice32(in), (enum ordered_side)side};
}

static enum status restore_range(struct shard *shard, struct shard_txn *txn, uint32_t lock_round,
                                 struct reader *in) {
    struct range_copy copy = {.lock_round = lock_round};
    copy.held.place.table_id = reader_u32(in);
    copy.held.place.index_id = reader_u32(in);
    copy.held.row_mode = (enum lock_mode)reader_u8(in);
    if (copy.held.row_mode > LOCK_EXCLUSIVE) reader_fail(in);
    copy.held.lower = take_range_end(in);
    copy.held.upper = take_range_end(in);
    if (txn == NULL || in->failed) return STATUS_OK;
    txn_note_intention(txn, copy.held.place.table_id,
                       MAX(copy.held.row_mode, (enum lock_mode)LOCK_SHARED));
    return range_copy_restore(shard->locks, txn->slot, &copy);
}

static enum status restore_lock(struct shard *shard, struct shard_txn *txn, uint32_t lock_round,
                                struct reader *in) {
    struct lock_copy copy = {.lock_round = lock_round};
    copy.name.table_id = reader_u32(in);
    copy.name.key_hash = reader_u64(in);
    copy.mode = reader_u8(in) == LOCK_SHARED ? LOCK_SHARED : LOCK_EXCLUSIVE;
    copy.history = reader_u16(in);
    if (lock_is_gate(&copy.name)) reader_fail(in);
    if (txn == NULL || in->failed) return STATUS_OK;
    txn_note_intention(txn, copy.name.table_id, copy.mode);
    return lock_copy_restore(shard->locks, txn->slot, &copy);
}

struct carried_version {
    uint32_t table_id;
    uint8_t flags;
    struct slice key, row;
};

static struct carried_version take_version(struct reader *in) {
    struct carried_version version = {.table_id = reader_u32(in)};
    version.flags = reader_u8(in);
    version.key = reader_slice32(in);
    version.row = reader_slice32(in);
    return version;
}

static bool version_is_valid(const struct shard_table *table, const struct fragment_write *write) {
    if (write->key.bytes.size == 0 || write->key.bytes.size > KEY_ENCODED_BYTES_MAX) return false;
    if (write->kind == WRITE_DELETE) return true;
    return row_is_part(write->row) || stub_verify(table->layout->row, write->row) == STATUS_OK;
}

static enum status restore_version(struct shard *shard, struct shard_txn *txn,
                                   uint32_t request_number, struct reader *in) {
    const struct carried_version version = take_version(in);
    const uint32_t table_id = version.table_id, flags = version.flags;
    if (txn == NULL || in->failed) return STATUS_OK;
    if (request_number < MAX(shard->carried->current_request, 1u) ||
        request_number > txn->request_count || table_id_is_dictionary(table_id))
        return STATUS_CORRUPT;
    shard->carried->current_request = request_number;
    struct shard_table *table = schema_find(&shard->schema, table_id);
    if (table == NULL) return STATUS_OK; /* The table has been dropped. */
    struct fragment_write write = {.key = fragment_key_of(version.key),
                                   .kind = flags & VERSION_TOMBSTONE ? WRITE_DELETE : WRITE_PUT,
                                   .restates = (flags & VERSION_RESTATES) != 0,
                                   .row = version.row,
                                   .writer = txn->slot,
                                   .statement = request_number,
                                   .need = MEMORY_APPLY};
    if (!version_is_valid(table, &write)) return STATUS_CORRUPT;
    write.lacks_lock = lock_held(shard->locks, (struct lock_name){table_id, write.key.hash},
                                 txn->slot) != LOCK_EXCLUSIVE;
    txn_note_table(txn, table);
    enum status status = fragment_load(table->fragment, &write.key, MEMORY_APPLY);
    if (status == STATUS_OK) status = fragment_write(table->fragment, &write);
    if (status == STATUS_FULL) status = txn_make_room(shard);
    /* A request that has inserted a row and deleted it again needs no version. */
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status restore_detail(struct shard *shard, struct shard_txn *txn, uint8_t kind,
                                  struct reader *in) {
    uint32_t number = reader_u32(in);
    switch (kind) {
    case ENTRY_STATEMENT: return restore_statement(txn, number, in);
    case ENTRY_TABLE: {
        struct shard_table *table = schema_find(&shard->schema, number);
        if (txn != NULL && table != NULL) txn_note_table(txn, table);
        return STATUS_OK;
    }
    case ENTRY_RANGE: return restore_range(shard, txn, number, in);
    case ENTRY_LOCK: return restore_lock(shard, txn, number, in);
    case ENTRY_ROUND:
        if (txn != NULL) lock_enter_round(shard->locks, txn->slot, number);
        return STATUS_OK;
    case ENTRY_REPLACED: {
        const struct replaced_locks replaced = {number, reader_u32(in)};
        if (txn != NULL) lock_copy_restore_replaced(shard->locks, txn->slot, replaced);
        return STATUS_OK;
    }
    case ENTRY_VERSION: return restore_version(shard, txn, number, in);
    default: return STATUS_CORRUPT;
    }
}

/* Waits for a row, and requests those of the entries in `rest` (STATE-ROWS-2). */
static void entries_await_blocks(struct shard *shard, struct reader rest) {
    uint32_t budget = shard_prefetch_budget(shard);
    for (uint32_t left = 8 * budget;
         left > 0 && budget > 0 && reader_left(&rest) > 0 && !rest.failed; left--) {
        const uint8_t kind = reader_u8(&rest);
        if (kind == ENTRY_TRANSACTION || kind == ENTRY_ENDED) {
            (void)take_id(&rest);
            if (kind == ENTRY_TRANSACTION) (void)reader_take(&rest, TRANSACTION_DETAIL_BYTES);
        } else if (kind == ENTRY_VERSION) {
            (void)reader_u32(&rest);
            const struct carried_version version = take_version(&rest);
            if (!rest.failed) shard_prefetch_row(shard, version.table_id, version.key, &budget);
        } else if (restore_detail(shard, NULL, kind, &rest) != STATUS_OK) {
            break;
        }
    }
    shard_log_await_blocks(shard, 0);
}

/* Restores one entry. *txn_io is the transaction to which the next entry belongs, or NULL. Returns
 * END or NOT_CACHED, and leaves the entry unread, if a later step has to repeat it. */
static enum status restore_entry(struct shard *shard, struct shard_txn **txn_io, struct reader *in,
                                 struct effects *out) {
    const struct reader before = *in;
    uint8_t kind = reader_u8(in);
    if (kind == ENTRY_TRANSACTION) {
        *txn_io = restore_transaction(shard, in);
        return STATUS_OK;
    }
    if (kind == ENTRY_ENDED) {
        const struct writer_id id = take_id(in);
        if (!in->failed) restore_ended(shard, id);
        *txn_io = NULL;
        return STATUS_OK;
    }
    if (kind == 0 || kind >= ENTRY_KIND_END) reader_fail(in);
    const enum status status = restore_detail(shard, *txn_io, kind, in);
    if (status == STATUS_OK || *txn_io == NULL) return STATUS_OK;
    if (status == STATUS_NOT_CACHED) entries_await_blocks(shard, *in);
    if (status == STATUS_NOT_CACHED || status == STATUS_END) {
        *in = before;
        return status;
    }
    participant_end(shard, *txn_io, STATUS_ABORTED, out); /* only this transaction (CARRY-4) */
    *txn_io = NULL;
    return STATUS_OK;
}

enum status carried_restore(struct shard *shard, struct effects *out) {
    struct carried *carried = shard->carried;
    if (carried->stage != CARRIED_RESTORING) return STATUS_OK;
    if (!participant_unlock_decided(shard)) return STATUS_END;
    struct reader in = reader_of(buffer_slice(&carried->bytes));
    if (carried->restored_bytes > 0) (void)reader_take(&in, carried->restored_bytes);
    struct shard_txn *txn =
        carried->current.txn_number == 0 ? NULL : participant_find(shard, carried->current);
    if (txn != NULL && txn->machine.state != TXN_ACTIVE) txn = NULL;
    enum status status = STATUS_OK;
    for (uint32_t i = 0;
         i < shard->store->step_rows && status == STATUS_OK && reader_left(&in) > 0 && !in.failed;
         i++)
        status = restore_entry(shard, &txn, &in, out);
    carried->current = txn == NULL ? (struct writer_id){0} : txn->id;
    carried->restored_bytes = carried->bytes.size - reader_left(&in);
    if (reader_left(&in) > 0 && !in.failed) return status == STATUS_OK ? STATUS_END : status;
    if (in.failed) {
        carried_abort_all(shard, out);
    } else {
        carried->restored_term = shard->term;
        carried->restored_us = MAX(shard->store->now_us, (uint64_t)1);
    }
    carried_forget(shard);
    return STATUS_OK;
}

void carried_abort_all(struct shard *shard, struct effects *out) {
    CHECK(shard->role.state == SHARD_RESTORING);
    LIST_EACH(link, &shard->participants->transactions) {
        struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn->machine.state == TXN_ACTIVE) participant_end(shard, txn, STATUS_ABORTED, out);
    }
}

uint64_t carried_restored_us(const struct shard *shard) {
    return shard->carried->restored_term == shard->term ? shard->carried->restored_us : 0;
}
