/* ring.c: keeps the last N rows of each key in a table with the option MAX_ROWS_PER_PK.
 *
 * The last column of the primary key has a row's number. The rows that agree in the other columns
 * form a ring. README.md in this folder gives the reasons for the design.
 *
 *     lock the rings --> read their newest rows --> number --> lock the oldest --> insert, delete
 *
 *   (DML-RING-1) The numbers of a ring are positive and differ by less than N. The newest number
 *       thus tells which rows to evict, and no write counts rows or passes the tombstones of
 *       earlier evictions. Expired rows count while they are stored.
 *   (DML-RING-2) A transaction that adds a row to a ring first locks the ring's number 0, which no
 *       row has. A batch locks its rings in key order, so two batches do not deadlock.
 *   (DML-RING-3) The lock on the newest row is released at once. A scan that has locked the oldest
 *       row and comes to the newest would otherwise deadlock with the insert. DML-RING-1 still
 *       holds, because other transactions can only remove numbers.
 *   (DML-RING-4) Only an INSERT evicts. An UPDATE fails instead, because it may have read the old
 *       row for a later write, and so does the copy of an ALTER TABLE (DDL-RING-2).
 *   (DML-RING-5) Evictions follow the inserts, so a refused insert evicts nothing.
 */
#include "sql/dml/ring.h"

#include "base/planted.h"
#include "base/yielding_sort.h"
#include "cluster/expiry/expiry.h"
#include "row/table/expiry.h"

/* More evicted rows than this are not kept until the inserts are sent, but are read again. */
#define EVICTED_BYTES_MAX MIB

struct ring {
    struct slice prefix; /* The primary key without the number. */
    /* The largest number before and after the writes, or 0. */
    int64_t newest_stored, newest;
    int64_t oldest_written;
};

/* A write that inserts a row into a ring, or changes its primary key. */
struct arrival {
    struct slice prefix;
    struct row_write *write;
    struct ring *ring;
};

struct ring_writer {
    struct dml_batch *batch;
    const struct dml_sending *sending;
    const struct column_definition *column; /* The ring index. */
    int64_t size;                           /* N */
    bool may_evict;                         /* DML-RING-4 */
    bool evicts_later;                      /* The evictions exceed EVICTED_BYTES_MAX. */
    struct write_spec spec;
    struct write_list writes; /* A copy of the caller's writes, followed by evictions. */
    struct arrival *arrivals; /* They are in the order of the writes. */
    struct ring *rings;       /* They are in key order. */
    uint32_t arrival_count, ring_count;
};

/* ---- numbers and keys ---- */

static int64_t number_max(const struct ring_writer *writer) {
    if (writer->column->type.kind == COLUMN_BIGINT) return INT64_MAX;
    return column_type_is_unsigned(&writer->column->type) ? UINT32_MAX : INT32_MAX;
}

/* An unsigned number above INT64_MAX counts as negative, and so is refused. */
static int64_t number_of(const struct table *table, struct slice row, struct arena *arena) {
    return (int64_t)row_value(table->layout, row, table_ring_column(table->definition), arena).u;
}

static struct value number_value(const struct ring_writer *writer, int64_t number) {
    return column_type_is_unsigned(&writer->column->type) ? value_of_uint((uint64_t)number)
                                                          : value_of_int(number);
}

static struct slice key_of_number(const struct ring_writer *writer, struct slice prefix,
                                  int64_t number) {
    struct buffer key = buffer_of(writer->sending->arena);
    const struct value value = number_value(writer, number);
    buffer_append(&key, prefix);
    const enum status status = key_append_value(&writer->column->type, &value, 0, &key);
    CHECK(status == STATUS_OK);
    return buffer_slice(&key);
}

static struct slice primary_key(const struct ring_writer *writer, struct slice row) {
    struct buffer key = buffer_of(writer->sending->arena);
    key_of_row(writer->spec.table->index_keys[0], row, &key);
    return buffer_slice(&key);
}

static enum status refuse(const struct dml_batch *batch, int64_t number, const char *reason) {
    const struct table_definition *table = batch->table->definition;
    const struct eval_context *eval = batch->execution->eval;
    return diagnostics_error_text(
        eval->diagnostics, ER_CHECK_CONSTRAINT_VIOLATED,
        "MAX_ROWS_PER_PK=%u is violated, because the number %lld in "
        "column '%s' %s",
        table->ring_size, (long long)number,
        arena_text(eval->arena, table->columns[table_ring_column(table)].name), reason);
}

static enum status refuse_old(const struct dml_batch *batch, int64_t number) {
    return refuse(batch, number,
                  "is too far below the largest of its key; delete or omit the older rows");
}

static enum status check_positive(const struct dml_batch *batch, int64_t number) {
    return number > 0 ? STATUS_OK : refuse(batch, number, "is not positive");
}

/* ---- the rings of a batch ---- */

static int arrival_compare(const void *a, const void *b, void *unused) {
    (void)unused;
    return slice_compare(((const struct arrival *)a)->prefix, ((const struct arrival *)b)->prefix);
}

static void arrivals_find(struct ring_writer *writer) {
    const size_t number_bytes = key_of_number(writer, SLICE_EMPTY, 0).size;
    writer->arrivals = arena_array(writer->sending->arena, struct arrival, writer->writes.count);
    for (uint32_t i = 0; i < writer->writes.count; i++) {
        struct row_write *write = &writer->writes.items[i];
        if (write->kind == ROW_DELETE) continue;
        const struct slice key = primary_key(writer, write->row);
        if (write->kind == ROW_UPDATE && slice_equal(key, primary_key(writer, write->old_row)))
            continue;
        writer->may_evict &= write->kind == ROW_INSERT;
        writer->arrivals[writer->arrival_count++] =
            (struct arrival){slice_part(key, 0, key.size - number_bytes), write, NULL};
    }
}

static enum status rings_find(struct ring_writer *writer) {
    struct arena *arena = writer->sending->arena;
    struct yielding_sort sort = {.items = arena_array(arena, const void *, writer->arrival_count),
                                 .count = writer->arrival_count,
                                 .compare = arrival_compare,
                                 .arena = arena,
                                 .waiter = writer->batch->execution->context->waiter};
    for (uint32_t i = 0; i < sort.count; i++) sort.items[i] = &writer->arrivals[i];
    const enum status status = yielding_sort(&sort);
    writer->rings = arena_array(arena, struct ring, sort.count);
    for (uint32_t i = 0; i < sort.count && status == STATUS_OK; i++) {
        const struct arrival *arrival = sort.items[i];
        if (i == 0 || arrival_compare(sort.items[i - 1], arrival, NULL) != 0)
            writer->rings[writer->ring_count++] =
                (struct ring){.prefix = arrival->prefix, .oldest_written = INT64_MAX};
        writer->arrivals[arrival - writer->arrivals].ring = &writer->rings[writer->ring_count - 1];
    }
    return status;
}

static enum status writer_open(struct ring_writer *writer, struct dml_batch *batch,
                               const struct dml_sending *sending, const struct write_spec *spec) {
    const struct table_definition *table = batch->table->definition;
    *writer = (struct ring_writer){.batch = batch,
                                   .sending = sending,
                                   .column = &table->columns[table_ring_column(table)],
                                   .size = table->ring_size,
                                   .may_evict = batch->execution->context->copy == NULL,
                                   .spec = *spec};
    for (uint32_t i = 0; i < spec->count; i++)
        write_list_add(&writer->writes, &spec->writes[i], sending->arena);
    writer->writes.bytes = 0; /* Only evictions count towards EVICTED_BYTES_MAX. */
    arrivals_find(writer);
    return rings_find(writer);
}

/* ---- reads ---- */

/* Returns an exclusive read without positions. Inside a lock attempt, nothing may wait. */
static struct scan_spec read_spec(const struct ring_writer *writer) {
    static const struct expiry_filter all_rows = {.kind = EXPIRY_ALL_ROWS};
    struct scan_spec spec = expiry_scan_spec(writer->spec.table, &all_rows);
    spec.wait_policy = txn_is_in_attempt(writer->sending->txn) ? WAIT_NOWAIT : WAIT_TIMEOUT;
    spec.sees_statement = 1;
    return spec;
}

static void range_add(const struct ring_writer *writer, const struct ring *ring, int64_t first,
                      int64_t last, struct buffer *positions) {
    scan_add_range(positions, &(struct pack_range){0, key_of_number(writer, ring->prefix, first),
                                                   key_of_number(writer, ring->prefix, last)});
}

static enum status read_run(struct ring_writer *writer, const struct scan_spec *spec,
                            enum status (*visit)(struct ring_writer *, const struct scan_batch *)) {
    struct scan *scan;
    struct scan_batch found;
    if (spec->position_count == 0) return STATUS_OK;
    enum status status = scan_open(writer->sending->txn, spec, writer->sending->arena, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &found)) == STATUS_OK)
        if (visit != NULL) status = visit(writer, &found);
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status rings_lock(struct ring_writer *writer) { /* DML-RING-2 */
    struct buffer positions = buffer_of(writer->sending->arena);
    for (uint32_t i = 0; i < writer->ring_count; i++)
        scan_add_point(&positions, key_of_number(writer, writer->rings[i].prefix, 0));
    struct scan_spec spec = read_spec(writer);
    spec.position_kind = POSITION_POINTS;
    spec.positions = buffer_slice(&positions);
    spec.position_count = writer->ring_count;
    spec.intends_insert = 1; /* The owner of a range lock on the ring may want to insert too. */
    /* A restarted statement would lock its rings in the order of its rows (X16). */
    txn_forbid_restart(writer->sending->txn);
    return PLANTED(SKIP_RING_LOCK) ? STATUS_OK : read_run(writer, &spec, NULL);
}

/* A ring that is spread over several shards has a row from each. */
static enum status newest_note(struct ring_writer *writer, const struct scan_batch *found) {
    for (uint32_t i = 0; i < found->count; i++) {
        struct ring *ring = &writer->rings[found->rows[i].ordinal];
        const int64_t number =
            number_of(writer->spec.table, found->rows[i].bytes, writer->sending->arena);
        ring->newest = ring->newest_stored = MAX(ring->newest_stored, number);
    }
    return STATUS_OK;
}

static enum status newest_read(struct ring_writer *writer) {
    struct txn *txn = writer->sending->txn;
    struct buffer positions = buffer_of(writer->sending->arena);
    for (uint32_t i = 0; i < writer->ring_count; i++)
        range_add(writer, &writer->rings[i], 1, number_max(writer), &positions);
    struct scan_spec spec = read_spec(writer);
    spec.positions = buffer_slice(&positions);
    spec.position_count = writer->ring_count;
    spec.lock_mode = LOCK_SHARED;
    spec.flags = READ_DESCENDING | READ_ONE_OF_EACH;
    spec.takes_stubs = 1;
    if (txn_is_in_attempt(txn)) return read_run(writer, &spec, newest_note);
    txn_begin_attempt(txn);
    const enum status status = read_run(writer, &spec, newest_note);
    txn_undo_attempt(txn); /* DML-RING-3 */
    return status;
}

/* ---- numbering ---- */

static enum status row_set_number(const struct ring_writer *writer, int64_t number,
                                  struct value *values, struct slice *row_io) {
    const struct table *table = writer->spec.table;
    struct arena *arena = writer->sending->arena;
    row_values(table->layout, *row_io, arena, values);
    values[table_ring_column(table->definition)] = number_value(writer, number);
    const enum status status = dml_arrays_complete(table, values, arena);
    if (status != STATUS_OK) return status;
    return dml_encode(writer->batch->execution, table->layout, values, arena, row_io);
}

static enum status refuse_overflow(const struct ring_writer *writer) {
    return diagnostics_error_text(writer->batch->execution->eval->diagnostics,
                                  ER_WARN_DATA_OUT_OF_RANGE,
                                  "Out of range value for column '%s', because a key has used its "
                                  "largest number; make it a BIGINT, or delete the key's rows",
                                  arena_text(writer->sending->arena, writer->column->name));
}

/* Gives a new row the next number of its ring, or checks the one that it has (DML-RING-1). */
static enum status arrival_number(struct ring_writer *writer, const struct arrival *arrival,
                                  struct value *values) {
    struct ring *ring = arrival->ring;
    int64_t number = number_of(writer->spec.table, arrival->write->row, writer->sending->arena);
    const bool is_generated = number == 0 && writer->may_evict;
    if (is_generated && ring->newest == number_max(writer)) return refuse_overflow(writer);
    if (is_generated) number = ring->newest + 1;
    writer->spec.has_generated_number |= is_generated;
    const enum status status = is_generated
                                   ? row_set_number(writer, number, values, &arrival->write->row)
                                   : check_positive(writer->batch, number);
    if (status != STATUS_OK) return status;
    ring->newest = MAX(ring->newest, number);
    ring->oldest_written = MIN(ring->oldest_written, number);
    writer->batch->ring_number = number_value(writer, number);
    const int64_t oldest_kept = writer->may_evict ? number : ring->oldest_written;
    if (oldest_kept <= ring->newest - writer->size) return refuse_old(writer->batch, oldest_kept);
    return exec_yield(writer->batch->execution);
}

static enum status arrivals_number(struct ring_writer *writer) {
    struct value *values =
        arena_array(writer->sending->arena, struct value, writer->spec.table->layout->column_count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < writer->arrival_count && status == STATUS_OK; i++)
        status = arrival_number(writer, &writer->arrivals[i], values);
    return status;
}

/* ---- eviction ---- */

/* Returns the read of the rows that the new numbers make too old. */
static struct scan_spec evicted_spec(const struct ring_writer *writer) {
    struct buffer positions = buffer_of(writer->sending->arena);
    struct scan_spec spec = read_spec(writer);
    for (uint32_t i = 0; i < writer->ring_count; i++) {
        const struct ring *ring = &writer->rings[i];
        const int64_t first = MAX(ring->newest_stored - writer->size + 1, (int64_t)1);
        if (first > ring->newest - writer->size) continue;
        range_add(writer, ring, first, ring->newest - writer->size, &positions);
        spec.position_count++;
    }
    spec.positions = buffer_slice(&positions);
    return spec;
}

/* Appends the deletes of the rows to the writes, and ends the read if they have become too many. */
static enum status evicted_keep(struct ring_writer *writer, const struct scan_batch *found) {
    struct arena *arena = writer->sending->arena;
    if (!writer->may_evict)
        return refuse_old(writer->batch,
                          number_of(writer->spec.table, found->rows[0].bytes, arena));
    for (uint32_t i = 0; i < found->count; i++) {
        const struct slice row = found->rows[i].bytes;
        writer->evicts_later |= writer->writes.bytes + row.size > EVICTED_BYTES_MAX;
        if (writer->evicts_later) return STATUS_END;
        const struct row_write write = {.kind = ROW_DELETE, .old_row = arena_copy(arena, row)};
        write_list_add(&writer->writes, &write, arena);
    }
    return STATUS_OK;
}

static enum status evicted_delete(struct ring_writer *writer, const struct scan_batch *found) {
    struct arena *arena = writer->sending->arena;
    const struct arena_mark mark = arena_mark(arena);
    struct row_write *writes = arena_array(arena, struct row_write, found->count);
    for (uint32_t i = 0; i < found->count; i++)
        writes[i] = (struct row_write){.kind = ROW_DELETE, .old_row = found->rows[i].bytes};
    struct write_spec spec = {.table = writer->spec.table, .writes = writes, .count = found->count};
    enum status status = dml_logging_prepare(writer->batch->logging, &spec);
    if (status == STATUS_OK) status = dml_send(writer->sending, &spec);
    arena_release(arena, &mark);
    return status;
}

/* Returns whether the inserts may change which rows there are to evict. They may be too old
 * themselves, or delete an expired row in order to take its unique key (X17). */
static bool inserts_affect_evictions(const struct ring_writer *writer) {
    const struct table_definition *table = writer->spec.table->definition;
    for (uint32_t i = 1; i < table->index_count && table_expires(table); i++)
        if (table->indexes[i].kind == INDEX_UNIQUE) return true;
    for (uint32_t i = 0; i < writer->ring_count && !PLANTED(KEEP_OWN_ROWS); i++)
        if (writer->rings[i].oldest_written <= writer->rings[i].newest - writer->size) return true;
    return false;
}

/* The oldest rows are locked before the new ones in any case, because scans lock in that order. */
static enum status send_and_evict(struct ring_writer *writer) { /* DML-RING-5 */
    struct scan_spec evicted = evicted_spec(writer);
    struct write_spec *spec = &writer->spec;
    enum status status = read_run(writer, &evicted, evicted_keep);
    if (status != STATUS_OK) return status;
    spec->writes = writer->writes.items;
    if (evicted.position_count > 0 && (writer->evicts_later || inserts_affect_evictions(writer))) {
        spec->extent = WRITE_PART;
        status = dml_send(writer->sending, spec);
        if (status != STATUS_OK) return status;
        txn_end_attempt(writer->sending->txn); /* The inserts stay, so the deletes must wait. */
        evicted.wait_policy = WAIT_TIMEOUT;
        return read_run(writer, &evicted, evicted_delete);
    }
    struct write_spec deletes = {.writes = spec->writes + spec->count,
                                 .count = writer->writes.count - spec->count};
    status = dml_logging_prepare(writer->batch->logging, &deletes);
    spec->count = writer->writes.count;
    return status == STATUS_OK ? dml_send(writer->sending, spec) : status;
}

/* ---- the batch ---- */

/* The binlog of RonDB has a row with the number 0 for each ring, which must not become visible. */
static enum status send_verbatim(const struct dml_batch *batch, const struct dml_sending *sending,
                                 const struct write_spec *spec) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < spec->count && status == STATUS_OK; i++)
        if (spec->writes[i].kind != ROW_DELETE)
            status =
                check_positive(batch, number_of(spec->table, spec->writes[i].row, sending->arena));
    return status == STATUS_OK ? dml_send(sending, spec) : status;
}

enum status dml_ring_send(struct dml_batch *batch, const struct dml_sending *sending,
                          const struct write_spec *spec) {
    if (!table_has_rings(spec->table->definition)) return dml_send(sending, spec);
    if (batch->is_verbatim) return send_verbatim(batch, sending, spec);
    struct ring_writer writer;
    enum status status = writer_open(&writer, batch, sending, spec);
    if (status == STATUS_OK && writer.ring_count == 0) return dml_send(sending, spec);
    if (status == STATUS_OK) status = rings_lock(&writer);
    if (status == STATUS_OK) status = newest_read(&writer);
    if (status == STATUS_OK) status = arrivals_number(&writer);
    return status == STATUS_OK ? send_and_evict(&writer) : status;
}

enum status dml_ring_lock(struct dml_batch *batch) {
    const struct dml_sending sending = {.txn = batch->execution->context->txn,
                                        .arena = batch->arena};
    const struct write_spec spec = {
        .table = batch->table, .writes = batch->writes, .count = batch->count};
    struct ring_writer writer;
    enum status status = writer_open(&writer, batch, &sending, &spec);
    if (status == STATUS_OK) status = rings_lock(&writer);
    return status == STATUS_OK ? STATUS_OK : exec_report_failure(batch->execution, status);
}
