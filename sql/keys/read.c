/* read.c: runs consecutive reads of a key batch with one scan for each table.
 *
 *     operations --> a reader for each target --> a key scan for each table --> rows
 *
 * A reader checks the privileges and finds the columns of one target. A key scan takes the cached
 * plan of `SELECT <the columns of all its readers> FROM t`, which supplies the table lock, the
 * projection for the shards and the virtual columns. It runs that plan's scan on its own list of
 * keys, so one plan serves any number of keys, and no key is evaluated as an expression.
 *
 *   (KEYS-READ-1) Scans without locks are all opened before the first is read, so their requests
 *       travel together (KEY-BATCH-2).
 *   (KEYS-READ-2) Locking scans run one after the other in the order of the table ids, and each
 *       locks its keys in index order (X15). Two such steps therefore cannot deadlock.
 *   (KEYS-READ-3) A wait for a table lock replaces the session's dictionary version, to which
 *       all readers and scans refer. The step then begins again.
 */
#include "cluster/dictionary.h"
#include "sql/keys/private.h"

#include "base/abbreviated_sort.h"
#include "base/grow.h"
#include "base/planted.h"
#include "base/yielding_copy.h"
#include "sql/catalog/privilege.h"
#include "sql/common/quote.h"
#include "sql/exec/execution.h"
#include "sql/query/transaction.h"
#include "sql/session/plan_cache.h"

/* A step ends at any of these limits. The next step reads at the same snapshot. */
#define STEP_KEYS_MAX      65536
#define STEP_KEY_BYTES_MAX (8 * MIB)
#define STEP_READERS_MAX   256
/* The work that a key or a row counts as, in addition to its bytes (WAIT-7). */
#define KEY_WORK 128

struct target_reader;

/* One operation's key in a scan. */
struct lookup {
    struct key_operation *operation;
    const struct target_reader *reader;
    struct slice key;    /* It is set only if the scan sorts its keys. */
    struct lookup *same; /* The next lookup of the same key in a sorted scan, or NULL. */
};

/* The keys of one length that the step reads in one table. */
struct key_scan {
    const struct table *table;
    const struct key_target *named; /* One of the targets that name the table. */
    bool is_prefix;
    bool is_sorted; /* Locks and ranges need their keys in order and without repeats. */
    bool *is_read;  /* For each column of the table, whether a reader returns it. */
    struct lookup *lookups;
    uint32_t lookup_count, lookup_capacity;
    struct buffer positions;
    struct plan_entry *entry; /* The frame that the scan has pushed owns it (FRAME-2). */
    struct plan_scan plan;
    struct access_path path;
    struct eval_context eval;
    struct exec_context context;
    struct execution execution;
    struct scan *scan;
};

struct target_reader {
    struct resolved_target target;
    const struct key_error *error; /* The error of every operation with this target, or NULL. */
    struct key_scan *scan;
    const struct key_columns *described;
    uint32_t *columns; /* The positions of the result columns in the table. */
    bool needs_presenting;
};

struct read_step {
    struct key_run *run;
    struct session *session;
    struct arena *arena;
    enum key_operation_kind kind;
    struct target_reader *readers[STEP_READERS_MAX];
    struct key_scan *scans[STEP_READERS_MAX];
    uint32_t reader_count, scan_count;
    struct buffer key; /* The key that is being encoded. */
    size_t key_bytes;
};

/* ---- readers ---- */

static enum status check_named_columns(struct session *session,
                                       const struct resolved_target *target) {
    const struct key_target *given = target->given;
    const struct ast_name table = {.schema = given->database, .object = given->table};
    struct slice key_names[INDEX_PART_COUNT_MAX];
    for (uint32_t part = 0; part < given->key_count; part++)
        key_names[part] = key_part_column(target->table, part)->name;
    enum status status =
        privilege_check_columns(session, PRIVILEGE(SELECT), &table, key_names, given->key_count);
    if (status != STATUS_OK || given->columns == NULL) return status;
    return privilege_check_columns(session, PRIVILEGE(SELECT), &table, given->columns,
                                   given->column_count);
}

/* Lists the columns of SELECT *. As in SQL, a refusal does not name the forbidden column. */
static enum status find_all_columns(struct session *session, struct target_reader *reader,
                                    uint32_t *count_out) {
    const struct table_definition *table = reader->target.table->definition;
    bool may_read_all =
        (privilege_table(session, table->database, table->name) & PRIVILEGE(SELECT)) != 0;
    reader->columns = arena_array(session->frame->arena, uint32_t, table->column_count);
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct column_definition *column = &table->columns[i];
        if ((column->options & (COLUMN_HIDDEN | COLUMN_INVISIBLE)) != 0) continue;
        if (!may_read_all &&
            (privilege_column(session, table->database, table->name, column->name) &
             PRIVILEGE(SELECT)) == 0)
            return privilege_refuse_table(session, "SELECT", table->name);
        reader->columns[(*count_out)++] = i;
    }
    return STATUS_OK;
}

static enum status find_named_columns(struct session *session, struct target_reader *reader,
                                      uint32_t *count_out) {
    const struct key_target *given = reader->target.given;
    const struct table_definition *table = reader->target.table->definition;
    struct arena *arena = session->frame->arena;
    reader->columns = arena_array(arena, uint32_t, given->column_count);
    for (uint32_t i = 0; i < given->column_count; i++) {
        int32_t column = table_find_column(table, given->columns[i]);
        waiter_count(session->waiter, table->column_count);
        if (column < 0 || (table->columns[column].options & COLUMN_HIDDEN) != 0)
            return diagnostics_error(session->frame->diagnostics, ER_BAD_FIELD_ERROR,
                                     arena_text(arena, slice_part(given->columns[i], 0, KIB)),
                                     "field list");
        reader->columns[(*count_out)++] = (uint32_t)column;
    }
    return STATUS_OK;
}

static struct key_scan *scan_for(struct read_step *step, const struct resolved_target *target) {
    const struct table_definition *table = target->table->definition;
    uint32_t at = 0;
    for (; at < step->scan_count && step->scans[at]->table->definition->id <= table->id; at++)
        if (step->scans[at]->table == target->table &&
            step->scans[at]->named->key_count == target->given->key_count)
            return step->scans[at];
    struct key_scan *scan = arena_new(step->arena, struct key_scan);
    scan->table = target->table;
    scan->named = target->given;
    scan->is_prefix = target->given->key_count < table_primary(table)->part_count;
    scan->is_sorted = scan->is_prefix || step->kind != KEY_READ;
    scan->is_read = arena_array(step->arena, bool, table->column_count);
    scan->positions = buffer_of(step->arena);
    for (uint32_t i = step->scan_count++; i > at; i--) step->scans[i] = step->scans[i - 1];
    step->scans[at] = scan; /* The scans stay in the order of their tables (KEYS-READ-2). */
    return scan;
}

static enum status reader_open(struct read_step *step, const struct key_target *given,
                               struct target_reader *reader) {
    struct session *session = step->session;
    struct arena *results = step->run->arena;
    uint32_t count = 0;
    if (given->column_count > TABLE_COLUMN_COUNT_MAX)
        return diagnostics_error(session->frame->diagnostics, ER_TOO_MANY_FIELDS);
    enum status status = key_resolve_target(session, given, &reader->target);
    if (status == STATUS_OK) status = check_named_columns(session, &reader->target);
    if (status == STATUS_OK)
        status = given->columns == NULL ? find_all_columns(session, reader, &count)
                                        : find_named_columns(session, reader, &count);
    if (status != STATUS_OK) return status;
    reader->scan = scan_for(step, &reader->target);
    struct key_column *items = arena_alloc(results, count * sizeof *items);
    for (uint32_t i = 0; i < count; i++) {
        items[i] =
            key_describe_column(reader->target.table->definition, reader->columns[i], results);
        reader->needs_presenting |= key_needs_presenting(&items[i].type);
        reader->scan->is_read[reader->columns[i]] = true;
    }
    struct key_columns *described = arena_alloc(results, sizeof *described);
    *described = (struct key_columns){items, count};
    reader->described = described;
    return STATUS_OK;
}

/* Finds or opens the reader of a target. Returns END if the step has no room for another. */
static enum status reader_for(struct read_step *step, const struct key_target *given,
                              struct target_reader **reader_out) {
    for (uint32_t i = step->reader_count; i > 0; i--) {
        *reader_out = step->readers[i - 1];
        if (key_targets_equal((*reader_out)->target.given, given)) return STATUS_OK;
        waiter_count(step->session->waiter, 8);
    }
    if (step->reader_count == STEP_READERS_MAX) return STATUS_END;
    struct target_reader *reader = arena_new(step->arena, struct target_reader);
    *reader_out = step->readers[step->reader_count++] = reader;
    reader->target.given = given;
    enum status status = reader_open(step, given, reader);
    if (status == STATUS_OK) return STATUS_OK;
    status = key_take_error(step->run, status);
    reader->error = step->run->error;
    return status;
}

/* ---- keys ---- */

static enum status add_lookup(struct read_step *step, const struct target_reader *reader,
                              struct key_operation *operation) {
    struct key_scan *scan = reader->scan;
    struct value values[INDEX_PART_COUNT_MAX];
    if (reader->error != NULL) return key_set_error(step->run, operation, reader->error);
    step->key.size = 0;
    enum status status = key_convert(step->session, &reader->target, operation->key, values);
    if (status == STATUS_OK)
        status =
            key_of_values(scan->table->index_keys[0], values, scan->named->key_count, &step->key);
    if (status != STATUS_OK) return key_fail(step->run, operation, status);
    scan->lookups = array_grow(step->arena, scan->lookups, scan->lookup_count,
                               &scan->lookup_capacity, sizeof *scan->lookups);
    struct lookup *lookup = &scan->lookups[scan->lookup_count++];
    *lookup = (struct lookup){.operation = operation, .reader = reader};
    if (scan->is_sorted)
        lookup->key = arena_copy(step->arena, buffer_slice(&step->key));
    else
        scan_add_point(&scan->positions, buffer_slice(&step->key));
    operation->columns = reader->described;
    step->key_bytes += step->key.size;
    return STATUS_OK;
}

/* Distributes the leading reads of one kind among the scans, and counts them in *count_out. */
static enum status add_lookups(struct read_step *step, struct key_span rest, uint32_t *count_out) {
    const struct key_target *target = NULL;
    struct target_reader *reader = NULL;
    enum status status = STATUS_OK;
    uint32_t count = 0;
    for (; count < MIN(rest.count, (uint32_t)STEP_KEYS_MAX) && status == STATUS_OK; count++) {
        struct key_operation *operation = &rest.items[count];
        if (operation->kind != step->kind || step->key_bytes > STEP_KEY_BYTES_MAX) break;
        if (reader == NULL || operation->target != target)
            status = reader_for(step, operation->target, &reader);
        if (status != STATUS_OK) break;
        target = operation->target;
        operation->error = NULL; /* The step may have begun before (KEYS-READ-3). */
        status = add_lookup(step, reader, operation);
        waiter_count(step->session->waiter, KEY_WORK + step->key.size);
    }
    *count_out = count;
    return status == STATUS_END ? STATUS_OK : status;
}

static int lookup_order(const void *a, const void *b, void *of) {
    (void)of;
    return slice_compare(((const struct lookup *)a)->key, ((const struct lookup *)b)->key);
}

/* Leaves one lookup for each distinct key, in key order, and lists the keys for the shards. */
static void sort_lookups(struct key_scan *scan, struct arena *arena) {
    const uint32_t count = scan->lookup_count;
    struct abbreviated_item *items = arena_alloc(arena, 2 * (size_t)count * sizeof *items);
    for (uint32_t i = 0; i < count; i++)
        items[i] =
            (struct abbreviated_item){slice_abbreviate(scan->lookups[i].key), &scan->lookups[i]};
    abbreviated_sort(items, items + count, count, &(struct full_key_order){lookup_order, NULL});
    scan->lookups = arena_alloc(arena, count * sizeof *scan->lookups);
    scan->lookup_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct lookup *lookup = items[i].item;
        struct lookup *last = i > 0 ? &scan->lookups[scan->lookup_count - 1] : NULL;
        if (last != NULL && slice_equal(last->key, lookup->key)) {
            lookup->same = last->same;
            last->same = lookup;
            continue;
        }
        scan->lookups[scan->lookup_count++] = *lookup;
        if (!scan->is_prefix) {
            scan_add_point(&scan->positions, lookup->key);
            continue;
        }
        const struct key_range range = key_range_prefix(lookup->key, arena);
        uint8_t flags = range.upper.size == 0 ? RANGE_UPPER_NONE : RANGE_UPPER_OPEN;
        scan_add_range(&scan->positions, &(struct pack_range){flags, range.lower, range.upper});
    }
}

/* ---- plans ---- */

static struct slice select_text(const struct read_step *step, const struct key_scan *scan) {
    const struct table_definition *table = scan->table->definition;
    struct buffer text = buffer_of(step->arena);
    buffer_reserve(&text, 256);
    buffer_append(&text, SLICE_LITERAL("SELECT 1"));
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (!scan->is_read[i]) continue;
        buffer_append_byte(&text, ',');
        quote_name(&text, table->columns[i].name);
    }
    buffer_append(&text, SLICE_LITERAL(" FROM "));
    key_print_table(&text, scan->named);
    if (step->kind == KEY_READ_SHARED) buffer_append(&text, SLICE_LITERAL(" FOR SHARE"));
    if (step->kind == KEY_READ_FOR_UPDATE) buffer_append(&text, SLICE_LITERAL(" FOR UPDATE"));
    return buffer_slice(&text);
}

/* Copies the scan of the plan, and directs it at the primary key. */
static enum status take_plan(struct session *session, struct key_scan *scan) {
    const struct plan_node *node = scan->entry->plan->query->root;
    while (node->kind != PLAN_SCAN && node->input != NULL) node = node->input;
    if (node->kind != PLAN_SCAN || node->scan->bound->base != scan->table)
        return diagnostics_unsupported(session->frame->diagnostics, "access to this table by key");
    scan->path = (struct access_path){.kind = scan->is_prefix ? ACCESS_RANGE : ACCESS_POINT,
                                      .table = scan->table};
    scan->plan = *node->scan;
    scan->plan.path = &scan->path;
    scan->plan.is_whole_statement = 1;
    return STATUS_OK;
}

/* Pushes a frame that owns the scan's plan. Returns END if the dictionary has changed. */
static enum status plan_scan(struct read_step *step, struct key_scan *scan) {
    struct session *session = step->session;
    const uint32_t serial = schema_serial(session->schema), pin_count = session->pins.count;
    const struct slice text = select_text(step, scan);
    const struct query query = {
        .text = text, .key = text, .parse_mode = session->settings->parse_mode};
    struct frame *frame = frame_push(session);
    struct plan_entry *entry;
    enum status status = entry_open(session, &query, &entry);
    if (status == STATUS_OK) scan->entry = frame->entry = entry;
    /* A read of the primary key needs no pin, and must hold none while it waits for a table. */
    schema_unpin(session_cluster(session), &session->pins, pin_count);
    bool is_renewed = schema_serial(session->schema) != serial;
    if (status == STATUS_OK && !is_renewed) status = take_plan(session, scan);
    if (status == STATUS_OK) return is_renewed ? STATUS_END : STATUS_OK;
    status = key_take_error(step->run, status);
    if (status == STATUS_OK && is_renewed) return STATUS_END;
    for (uint32_t i = 0; i < scan->lookup_count && status == STATUS_OK; i++)
        status = key_set_error(step->run, scan->lookups[i].operation, step->run->error);
    scan->lookup_count = 0;
    return status;
}

/* Plans the scans that have keys, and drops the others. */
static enum status plan_scans(struct read_step *step) {
    uint32_t kept_count = 0;
    for (uint32_t i = 0; i < step->scan_count; i++) {
        struct key_scan *scan = step->scans[i];
        enum status status = scan->lookup_count > 0 ? plan_scan(step, scan) : STATUS_OK;
        if (status != STATUS_OK) return status;
        if (scan->lookup_count > 0) step->scans[kept_count++] = scan;
    }
    step->scan_count = kept_count;
    return STATUS_OK;
}

/* ---- rows ---- */

static enum status scan_start(struct read_step *step, struct key_scan *scan) {
    struct session *session = step->session;
    if (scan->is_sorted) sort_lookups(scan, step->arena);
    query_context(session, step->arena, &scan->eval);
    scan->eval.mode &= ~(uint32_t)EVAL_STRICT;
    scan->eval.arena = step->run->arena; /* The values of a row are part of the results. */
    scan->context = (struct exec_context){.plan = scan->entry->plan,
                                          .txn = session->transaction->txn,
                                          .cluster = session_cluster(session),
                                          .schema = session->schema,
                                          .waiter = session->waiter,
                                          .arena = step->arena,
                                          .eval = &scan->eval,
                                          .statement_extent = session->transaction->is_single &&
                                                              step->scan_count == 1};
    enum status status = execution_open(&scan->execution, &scan->context);
    if (status != STATUS_OK) return status;
    session->counts.executed.keys_read += scan->lookup_count;
    const struct access_positions positions = {.kind = scan->is_prefix ? POSITION_RANGES
                                                                       : POSITION_POINTS,
                                               .count = scan->lookup_count,
                                               .packed = buffer_slice(&scan->positions)};
    const struct scan_run run = {.positions = &positions,
                                 .order = scan->is_sorted ? SCAN_INDEX_ORDER : SCAN_ANY_ORDER,
                                 .arena = step->arena,
                                 .reads_ahead = step->kind == KEY_READ};
    struct scan *opened;
    status = exec_scan_start(&scan->execution, &scan->plan, &run, &opened);
    if (status == STATUS_OK) scan->scan = opened;
    return status;
}

/* Returns room for the operation's next row. The rows move whenever their number doubles. */
static struct value *add_row(struct key_operation *operation, struct arena *arena) {
    const size_t width = operation->columns->count, count = operation->row_count++;
    struct value *rows = (struct value *)operation->rows;
    if ((count & (count - 1)) == 0) {
        rows = arena_alloc(arena, MAX(2 * count, (size_t)1) * width * sizeof *rows);
        if (count > 0) memcpy(rows, operation->rows, count * width * sizeof *rows);
        operation->rows = rows;
    }
    return rows + count * width;
}

/* Gives the row in the slots to one operation. */
static void give_row(struct key_run *run, const struct key_scan *scan,
                     const struct lookup *lookup) {
    const struct target_reader *reader = lookup->reader;
    const uint32_t count = reader->described->count;
    struct bound_column *const *columns = scan->plan.bound->columns;
    struct value *row = add_row(lookup->operation, run->arena);
    for (uint32_t i = 0; i < count; i++)
        row[i] = scan->execution.slots[columns[reader->columns[i]]->slot];
    for (uint32_t i = 0; reader->needs_presenting && i < count; i++)
        if (row[i].kind != VALUE_TIMESTAMP || !reader->target.given->keeps_timestamps)
            row[i] = key_present_value(run, &row[i],
                                       &scan->table->definition->columns[reader->columns[i]].type);
}

static enum status take_row(struct read_step *step, struct key_scan *scan,
                            const struct scan_row *row) {
    struct key_run *run = step->run;
    bool passes;
    if (row->ordinal >= scan->lookup_count) return STATUS_CORRUPT;
    enum status status = key_check_room(run, row->bytes.size);
    if (status != STATUS_OK) return status;
    const struct slice bytes = yielding_arena_copy(step->session->waiter, run->arena, row->bytes);
    status = exec_load_row(&scan->execution, &scan->plan, bytes, &passes);
    for (const struct lookup *lookup = &scan->lookups[row->ordinal];
         lookup != NULL && status == STATUS_OK; lookup = lookup->same) {
        give_row(run, scan, lookup);
        waiter_count(step->session->waiter, KEY_WORK);
        if (lookup->same != NULL) status = key_check_room(run, 0);
    }
    return status;
}

static enum status scan_finish(struct read_step *step, struct key_scan *scan) {
    struct scan_batch batch;
    enum status status;
    while ((status = scan_next(scan->scan, &batch)) == STATUS_OK) {
        for (uint32_t i = 0; i < batch.count && status == STATUS_OK; i++)
            status = take_row(step, scan, &batch.rows[i]);
        if (status != STATUS_OK) return status;
        if (waiter_must_stop(step->session->waiter)) return STATUS_CANCELLED;
    }
    return status == STATUS_END ? STATUS_OK : exec_report_failure(&scan->execution, status);
}

static enum status run_scans(struct read_step *step) {
    const bool overlaps = step->kind == KEY_READ; /* KEYS-READ-1, KEYS-READ-2 */
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < step->scan_count && overlaps && status == STATUS_OK; i++)
        status = scan_start(step, step->scans[i]);
    for (uint32_t i = 0; i < step->scan_count && status == STATUS_OK; i++) {
        if (!overlaps) status = scan_start(step, step->scans[i]);
        if (status == STATUS_OK) status = scan_finish(step, step->scans[i]);
    }
    for (uint32_t i = 0; i < step->scan_count; i++) {
        struct key_scan *scan = step->scans[i];
        if (scan->scan != NULL) scan_close(scan->scan);
        if (scan->execution.context != NULL) execution_close(&scan->execution);
    }
    return status;
}

/* Runs the scans as one statement of the transaction. */
static enum status run_statement(struct read_step *step) {
    struct session *session = step->session;
    enum status status = transaction_begin_statement(
        session, step->kind == KEY_READ_FOR_UPDATE ? TRANSACTION_WRITES : TRANSACTION_READS);
    if (status != STATUS_OK) return status;
    session->counts.tallies[TALLY_select]++;
    transaction_set_reads(session, READS_SNAPSHOT);
    if (session->settings->reads_nearest) txn_read_nearest(session->transaction->txn);
    time_limit_begin(session, step->scans[0]->entry->ast);
    status = time_limit_end(session, run_scans(step));
    return transaction_end_statement(session, status);
}

static enum status run_step(struct read_step *step, struct key_span rest, uint32_t *count_out) {
    struct key_run *run = step->run;
    /* With the planted fault, each read is a transaction of its own. */
    bool is_apart = PLANTED(SPLIT_KEY_READS) && step->kind == KEY_READ;
    if (is_apart) rest.count = 1;
    enum status status = add_lookups(step, rest, count_out);
    if (status == STATUS_OK && !is_apart)
        status = key_begin_only_statement(run, (struct key_span){rest.items, *count_out});
    if (status == STATUS_OK) status = plan_scans(step);
    if (status != STATUS_OK || step->scan_count == 0) return status;
    status = run_statement(step);
    if (status == STATUS_OK) return STATUS_OK;
    status = key_take_error(run, status);
    for (uint32_t i = 0; i < *count_out && status == STATUS_OK; i++)
        if (rest.items[i].error == NULL) status = key_set_error(run, &rest.items[i], run->error);
    return status;
}

enum status key_read(struct key_run *run, struct key_span rest, uint32_t *count_out) {
    struct session *session = run->session;
    const struct frame *const below = session->frame;
    struct read_step step;
    enum status status;
    do { /* KEYS-READ-3 */
        key_step_begin(run);
        step.run = run;
        step.session = session;
        step.arena = session->frame->arena;
        step.kind = rest.items[0].kind;
        step.reader_count = step.scan_count = 0;
        step.key = buffer_of(step.arena);
        step.key_bytes = 0;
        status = run_step(&step, rest, count_out);
        for (; session->frame != below; frame_pop(session)) {
            struct frame *frame = session->frame;
            if (frame->entry != NULL) plan_cache_release(session->server->plans, frame->entry);
            frame->entry = NULL;
        }
    } while (status == STATUS_END);
    return status;
}
