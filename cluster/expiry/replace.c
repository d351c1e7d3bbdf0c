/* replace.c: writes to a table with a time to live, in which an expired row holds no key (X17).
 *
 * An expired row is stored until the purge deletes it, and so are its entries in unique indexes. A
 * write that needs one of its keys deletes the row first. That delete is an ordinary one, so the
 * binlog has it, and a replica that knows nothing of expiry can apply the write.
 *
 *     write without waiting --refused--> lock and delete the expired holders --> write
 *                                                   ^                              | duplicate
 *                                                   +------------------------------+
 *
 *   (REPLACE-1) Most writes meet no stored key, and cost no more than in any other table.
 *   (REPLACE-2) The first try is a lock attempt, which leaves no lock behind. A failed insert would
 *       keep a shared lock on the expired row, and two writers of the same key would deadlock when
 *       both need the exclusive one.
 *   (REPLACE-3) A row may be expired when it is written, and a later write of the same batch may
 *       need its key. The batch is then sent in pieces, but still succeeds or fails as a whole.
 */
#include <stdlib.h>

#include "base/grow.h"
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/transaction.h"
#include "cluster/txn/txn.h"
#include "row/format/key_list.h"

struct replacer {
    struct txn *txn;
    const struct write_spec *spec;
    struct arena *arena;
    struct expiry_filter filter;
    struct write_list made; /* All writes so far, including the deletions of expired rows. */
    uint32_t replaced_count;
    /* The piece of spec->writes that is being sent (REPLACE-3). */
    uint32_t first, count;
};

/* ---- the keys that a piece needs ---- */

struct wanted_keys {
    struct slice *items;
    uint32_t count, capacity;
};

static void wanted_add(struct wanted_keys *keys, struct slice key, struct arena *arena) {
    keys->items = array_grow(arena, keys->items, keys->count, &keys->capacity, sizeof *keys->items);
    keys->items[keys->count++] = key;
}

/* Adds the keys that the write needs in a unique index. */
static void wanted_add_write(struct wanted_keys *keys, const struct table *table, uint32_t index,
                             const struct row_write *write, struct arena *arena) {
    const struct index_definition *definition = &table->definition->indexes[index];
    const struct key_layout *layout = table->index_keys[index];
    if (write->kind == ROW_DELETE) return;
    if (index_is_multi_valued(definition)) {
        struct key_list_reader list = key_list_of_unique(definition, layout, write->row, arena);
        for (struct key_list_item item; key_list_next(&list, &item);)
            wanted_add(keys, item.key, arena);
        return;
    }
    if (key_row_has_null(layout, write->row)) return;
    struct buffer key = buffer_of(arena), old_key = buffer_of(arena);
    key_of_row(layout, write->row, &key);
    if (write->kind == ROW_UPDATE) key_of_row(layout, write->old_row, &old_key);
    if (!slice_equal(buffer_slice(&key), buffer_slice(&old_key)))
        wanted_add(keys, buffer_slice(&key), arena);
}

static int key_order(const void *a, const void *b) {
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* Adds the key to the positions of a scan. Only the primary key is read by points, because the
 * lookup of a missing unique key would lock that key. */
static void position_add(const struct scan_spec *spec, struct slice key, struct buffer *positions) {
    if (spec->index == 0) {
        scan_add_point(positions, key);
        return;
    }
    struct key_range range = key_range_prefix(key, positions->arena);
    if (index_is_multi_valued(&spec->table->definition->indexes[spec->index]))
        range = key_list_entries(range, positions->arena);
    const uint8_t flags = range.upper.size == 0 ? RANGE_UPPER_NONE : RANGE_UPPER_OPEN;
    scan_add_range(positions, &(struct pack_range){flags, range.lower, range.upper});
}

/* Sets the positions of the scan to the distinct keys that the piece needs in its index. */
static void choose_positions(const struct replacer *replacer, struct scan_spec *spec) {
    struct wanted_keys keys = {0};
    struct buffer positions = buffer_of(replacer->arena);
    for (uint32_t i = 0; i < replacer->count; i++)
        wanted_add_write(&keys, spec->table, spec->index,
                         &replacer->spec->writes[replacer->first + i], replacer->arena);
    if (keys.count > 1) qsort(keys.items, keys.count, sizeof *keys.items, key_order);
    for (uint32_t i = 0; i < keys.count; i++) {
        if (i > 0 && slice_equal(keys.items[i - 1], keys.items[i])) continue;
        position_add(spec, keys.items[i], &positions);
        spec->position_count++;
    }
    spec->position_kind = spec->index == 0 ? POSITION_POINTS : POSITION_RANGES;
    spec->positions = buffer_slice(&positions);
}

/* ---- deleting their expired holders ---- */

static enum status send_and_note(struct replacer *replacer, const struct write_spec *spec) {
    const struct arena_mark mark = arena_mark(replacer->arena);
    const enum status status = txn_write_stored(replacer->txn, spec, replacer->arena);
    arena_release(replacer->arena, &mark);
    for (uint32_t i = 0; i < spec->count && status == STATUS_OK; i++)
        if (replacer->spec->made_out != NULL)
            write_list_add(&replacer->made, &spec->writes[i], replacer->arena);
    return status;
}

static enum status free_keys_in(struct replacer *replacer, uint32_t index) {
    struct scan_spec spec = expiry_scan_spec(replacer->spec->table, &replacer->filter);
    spec.index = index;
    spec.wait_policy = txn_is_in_attempt(replacer->txn) ? WAIT_NOWAIT : WAIT_TIMEOUT;
    spec.sees_statement = 1;
    choose_positions(replacer, &spec);
    if (spec.position_count == 0) return STATUS_OK;
    struct scan *scan;
    struct write_list deletes = {0};
    enum status status = scan_open(replacer->txn, &spec, replacer->arena, &scan);
    if (status == STATUS_OK) status = expiry_collect(scan, replacer->arena, &deletes);
    if (status != STATUS_OK || deletes.count == 0) return status;
    replacer->replaced_count += deletes.count;
    return send_and_note(replacer, &(struct write_spec){.table = spec.table,
                                                        .writes = deletes.items,
                                                        .count = deletes.count,
                                                        .restater = replacer->spec->restater});
}

/* A unique index that ALTER TABLE is still adding refuses no write (WRITE-9), and neither does one
 * that takes no entries any more. */
static bool index_refuses(const struct replacer *replacer, uint32_t index) {
    const struct table_definition *table = replacer->spec->table->definition;
    const struct index_definition *definition = &table->indexes[index];
    if (index == 0) return table_row_id_column(table) < 0;
    return definition->kind == INDEX_UNIQUE && definition->state != INDEX_DELETE_ONLY &&
           !index_is_uncommitted(definition) && !PLANTED(KEEP_EXPIRED_KEYS);
}

/* Deletes the expired rows that hold keys of the piece. Returns NOT_FOUND if there are none. */
static enum status free_keys(struct replacer *replacer) {
    const uint32_t count_before = replacer->replaced_count;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < replacer->spec->table->definition->index_count; i++)
        if (status == STATUS_OK && index_refuses(replacer, i)) status = free_keys_in(replacer, i);
    return status == STATUS_OK && replacer->replaced_count == count_before ? STATUS_NOT_FOUND
                                                                           : status;
}

/* ---- the batch ---- */

static enum status piece_send(struct replacer *replacer) {
    struct write_spec piece = *replacer->spec;
    piece.writes += replacer->first;
    piece.count = replacer->count;
    if (replacer->first + replacer->count < replacer->spec->count) piece.extent = WRITE_PART;
    return send_and_note(replacer, &piece);
}

/* Writes the piece, and frees its keys as long as that may help. `refusal` is the error with which
 * the piece has already been refused, or has the status OK. */
static enum status piece_write(struct replacer *replacer, struct txn_error refusal) {
    for (;;) {
        enum status status = free_keys(replacer);
        if (status == STATUS_NOT_FOUND && refusal.status != STATUS_OK) {
            txn_set_error(replacer->txn, &refusal);
            return refusal.status;
        }
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) return status;
        status = piece_send(replacer);
        if (status != STATUS_DUPLICATE) return status;
        /* The write may have waited for a transaction that has left an expired row. */
        refusal = *txn_error(replacer->txn);
    }
}

/* Returns whether one of the piece's first `count` writes stores a row that has expired already. */
static bool piece_writes_expired(const struct replacer *replacer, uint32_t count) {
    const struct row_write *writes = replacer->spec->writes + replacer->first;
    for (uint32_t i = 0; i < count; i++)
        if (writes[i].kind != ROW_DELETE &&
            expiry_has_come(&replacer->filter, replacer->spec->table->layout, writes[i].row))
            return true;
    return false;
}

/* REPLACE-3 */
static enum status write_pieces(struct replacer *replacer, struct txn_error refusal) {
    while (replacer->count > 0) {
        const enum status status = piece_write(replacer, refusal);
        const uint32_t op = txn_error(replacer->txn)->op;
        refusal = (struct txn_error){0};
        if (status == STATUS_DUPLICATE && piece_writes_expired(replacer, op)) {
            replacer->count = op;
            continue;
        }
        if (status != STATUS_OK) return status;
        replacer->first += replacer->count;
        replacer->count = MIN(2 * replacer->count, replacer->spec->count - replacer->first);
    }
    return STATUS_OK;
}

static enum status write_replacing(struct replacer *replacer, struct txn_error refusal) {
    struct txn *txn = replacer->txn;
    const uint32_t statement_first = txn_coming_batch(txn);
    const enum status status = write_pieces(replacer, refusal);
    if (status != STATUS_OK) {
        txn->error.op += replacer->first;
        txn_undo_from(txn, statement_first);
        return status;
    }
    txn->cluster->expiry.counts.replaced_rows += replacer->replaced_count;
    if (replacer->spec->made_out != NULL) *replacer->spec->made_out = replacer->made;
    return STATUS_OK;
}

static bool is_refusal_of_key(enum status status) {
    /* An insert that must not wait reports a duplicate primary key as a locked one. */
    return status == STATUS_DUPLICATE || status == STATUS_LOCK_NOWAIT;
}

static bool only_deletes(const struct write_spec *spec) {
    for (uint32_t i = 0; i < spec->count; i++)
        if (spec->writes[i].kind != ROW_DELETE) return false;
    return true;
}

enum status expiry_write(struct txn *txn, const struct write_spec *spec, struct arena *arena) {
    if (only_deletes(spec)) return txn_write_stored(txn, spec, arena);
    const bool is_own_attempt = !txn_is_in_attempt(txn);
    struct replacer replacer = {.txn = txn, .spec = spec, .arena = arena, .count = spec->count};
    enum status status = expiry_await_time(txn, spec->table);
    if (status == STATUS_OK) status = insert_limit_await(txn, spec);
    if (status != STATUS_OK) return status;
    replacer.filter = expiry_filter_at(spec->table->definition, EXPIRY_EXPIRED_ROWS,
                                       expiry_statement_time_us(txn));
    expiry_note_renewals(txn, spec);
    if (is_own_attempt) txn_begin_attempt(txn); /* REPLACE-2 */
    status = txn_write_stored(txn, spec, arena);
    if (is_own_attempt && is_refusal_of_key(status)) txn_undo_attempt(txn);
    if (is_own_attempt) txn_end_attempt(txn);
    if (!is_refusal_of_key(status)) return status;
    return write_replacing(&replacer, is_own_attempt ? (struct txn_error){0} : *txn_error(txn));
}
