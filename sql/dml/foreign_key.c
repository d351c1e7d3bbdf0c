/* foreign_key.c: enforces foreign keys for a batch of writes, and runs referential actions.
 *
 * When a child row is written, we read its parent by key with a shared lock, which is held until
 * the transaction ends. When a parent key is deleted or changed, we read its children through the
 * child's index on the foreign key. RESTRICT requires that there are none. CASCADE and SET NULL
 * lock them exclusively and write them in a separate batch. sql/dml/README.md explains why this
 * needs no gap locks.
 *
 *   (FOREIGN-KEY-1) The parent lookups are sent together with the write of the children, which
 *       saves a round trip. In a self-referencing table they follow the write, because a row's
 *       parent may be in the same batch.
 *   (FOREIGN-KEY-2) Children are looked up after the parent is written. The scan sees all earlier
 *       writes of the transaction, but not the rows that the actions write while it runs.
 *   (FOREIGN-KEY-3) A batch counts as one change, so rows that reference each other can be inserted
 *       or deleted together.
 *   (FOREIGN-KEY-4) An ON UPDATE action acts as RESTRICT if the same cascade has already changed
 *       the child table. A cascade may be 15 actions deep.
 *   (FOREIGN-KEY-5) The keys of at most PIECE_WRITES writes are looked up at a time, because every
 *       request of a scan carries the whole list of keys.
 *   (FOREIGN-KEY-6) A foreign key that ALTER TABLE is still adding may yet be removed, so it must
 *       change no rows: all its actions are RESTRICT. A write that sets a value for a key in state
 *       CONSTRAINT_UNUSED waits until the key has been added or removed.
 *   (FOREIGN-KEY-7) While a statement waits for a parent, the child's primary key is locked but the
 *       child is not written. InnoDB has not entered the child into the foreign key's index at that
 *       point, so the transaction that holds the parent can search that index without a deadlock.
 *       An update therefore locks its parents first. An insert is written at once, and is undone
 *       before it waits for a parent (X16).
 */
#include "sql/dml/foreign_key.h"

#include <stdlib.h>

#include "base/grow.h"
#include "base/yielding_copy.h"
#include "row/text/collation.h"
#include "sql/common/foreign_key.h"
#include "sql/dml/copy.h"

#define DEPTH_MAX    15
#define PIECE_WRITES 1000u /* The most writes whose keys are looked up at a time (FOREIGN-KEY-5). */

struct dml_foreign_keys {
    struct execution *execution;
    const struct table *table;
    const struct dml_foreign_keys *cause;
    uint32_t depth;
    /* The table's own foreign keys, and the foreign keys that reference the table. */
    struct resolved_foreign_key *parents, *children;
    uint32_t parent_count, child_count;
    /* For each entry of `children`, the batch of writes that its CASCADE or SET NULL makes to the
     * child table. Created on first use. */
    struct dml_batch **batches;
    struct arena *arena; /* Holds the keys that are being looked up. */
};

/* ---- collecting the foreign keys of a table ---- */

static void open_parents(struct dml_foreign_keys *foreign_keys) {
    const struct table *table = foreign_keys->table;
    uint32_t count = table->definition->foreign_key_count;
    foreign_keys->parents =
        arena_array(foreign_keys->execution->arena, struct resolved_foreign_key, count);
    foreign_keys->parent_count = count;
    for (uint32_t i = 0; i < count; i++) {
        struct resolved_foreign_key *constraint = &foreign_keys->parents[i];
        bool has_parent = foreign_key_resolve_tables(foreign_keys->execution->context->schema,
                                                     table, i, constraint);
        /* The parent table or its index is missing, so no row can have a parent. */
        if (!has_parent) constraint->parent = NULL;
    }
}

static void open_children(struct dml_foreign_keys *foreign_keys) {
    const struct table *table = foreign_keys->table;
    const struct schema *schema = foreign_keys->execution->context->schema;
    struct arena *arena = foreign_keys->execution->arena;
    foreign_keys->children =
        arena_array(arena, struct resolved_foreign_key, table->child_key_count);
    foreign_keys->batches = arena_array(arena, struct dml_batch *, table->child_key_count);
    for (uint32_t i = 0; i < table->child_key_count; i++) {
        const struct table_child_key *child_key = &table->child_keys[i];
        const struct table *child = schema_table_by_id(schema, child_key->table_id);
        struct resolved_foreign_key *constraint =
            &foreign_keys->children[foreign_keys->child_count];
        bool is_resolved = child != NULL && foreign_key_resolve_tables(
                                                schema, child, child_key->foreign_key, constraint);
        if (is_resolved) foreign_keys->batches[foreign_keys->child_count++] = NULL;
    }
}

struct dml_foreign_keys *dml_foreign_keys_open(struct execution *execution,
                                               const struct table *table,
                                               const struct dml_foreign_keys *cause) {
    const struct exec_context *context = execution->context;
    bool has_some = table->definition->foreign_key_count + table->child_key_count > 0;
    bool is_due = context->copy != NULL ? context->copy->checks_foreign_keys != 0
                                        : context->checks_foreign_keys != 0;
    if (!has_some || !is_due) return NULL;
    struct dml_foreign_keys *foreign_keys = arena_new(execution->arena, struct dml_foreign_keys);
    *foreign_keys = (struct dml_foreign_keys){.execution = execution,
                                              .table = table,
                                              .cause = cause,
                                              .depth = cause == NULL ? 0 : cause->depth + 1,
                                              .arena = exec_arena_open(execution)};
    open_parents(foreign_keys);
    open_children(foreign_keys);
    return foreign_keys;
}

/* ---- errors ---- */

/* Formats the foreign key for an error message: "`db`.`child`, CONSTRAINT ..". */
static const char *constraint_text(struct execution *execution,
                                   const struct resolved_foreign_key *constraint) {
    const struct table_definition *child = constraint->child->definition;
    const struct exec_copy *copy = execution->context->copy;
    return foreign_key_text(child, copy != NULL ? copy->shown_table : child->name,
                            constraint->foreign_key, execution->eval->arena);
}

#define VIOLATION_WITHOUT_DETAILS "Cannot %s row: a foreign key constraint fails"

/* Returns whether a message may quote the key's definition. It may not if the account has no
 * privilege on the other table, because the definition names that table and its columns. */
static bool may_quote(const struct execution *execution, enum mysql_error error,
                      const struct resolved_foreign_key *constraint) {
    const struct table *other =
        error == ER_NO_REFERENCED_ROW_2 ? constraint->parent : constraint->child;
    return other == NULL ||
           execution->context->may_see(execution->eval->session, other->definition);
}

static const char *refused_change(enum mysql_error error) {
    return error == ER_NO_REFERENCED_ROW_2 ? "add or update a child" : "delete or update a parent";
}

/* Fails the statement because of a violated foreign key. */
static enum status report_violation(struct execution *execution, enum mysql_error error,
                                    const struct resolved_foreign_key *constraint) {
    struct diagnostics *diagnostics = execution->eval->diagnostics;
    if (may_quote(execution, error, constraint))
        return diagnostics_error(diagnostics, error, constraint_text(execution, constraint));
    if (error != ER_NO_REFERENCED_ROW_2) error = ER_ROW_IS_REFERENCED_2;
    return diagnostics_error_text(diagnostics, error, VIOLATION_WITHOUT_DETAILS,
                                  refused_change(error));
}

/* Adds the warning for a row that IGNORE skips because of a foreign key. */
static void warn_of_violation(struct execution *execution, enum mysql_error error,
                              const struct resolved_foreign_key *constraint) {
    struct diagnostics *diagnostics = execution->eval->diagnostics;
    if (may_quote(execution, error, constraint))
        diagnostics_warn(diagnostics, CONDITION_WARNING, error,
                         constraint_text(execution, constraint));
    else
        diagnostics_warn_text(diagnostics, error, VIOLATION_WITHOUT_DETAILS, refused_change(error));
}

/* ---- keys ---- */

/* Returns the writes of `spec` from index `at` on, but at most PIECE_WRITES, which is how many keys
 * one foreign key lookup may carry (FOREIGN-KEY-5). */
static struct write_spec piece_at(const struct write_spec *spec, uint32_t at) {
    struct write_spec piece = *spec;
    piece.writes = spec->writes + at;
    piece.count = MIN(spec->count - at, PIECE_WRITES);
    return piece;
}

/* A key to look up in the other table, and the write that needs it. */
struct lookup_key {
    struct slice key;
    uint32_t write; /* The index of the write in its batch. */
};
struct lookup_keys {
    struct lookup_key *items;
    uint32_t count, capacity;
    /* The distinct keys, encoded as the list of points or ranges that a scan reads. */
    struct slice positions;
    uint32_t position_count;
    /* For each distinct key, the index of its first entry in the sorted `items`. One extra entry at
     * the end holds `count`. */
    uint32_t *firsts;
};

static int lookup_key_compare(const void *a, const void *b) {
    const struct lookup_key *left = a, *right = b;
    int order = slice_compare(left->key, right->key);
    return order != 0 ? order : (left->write > right->write) - (left->write < right->write);
}

/* Sorts the keys and encodes each distinct key for a scan, either as a point or as the range of all
 * keys with that prefix. */
static void keys_finish(struct lookup_keys *keys, enum position_kind kind, struct arena *arena) {
    struct buffer positions = buffer_of(arena);
    keys->firsts = arena_array(arena, uint32_t, keys->count + 1);
    if (keys->count > 1) qsort(keys->items, keys->count, sizeof *keys->items, lookup_key_compare);
    for (uint32_t i = 0; i < keys->count; i++) {
        struct slice key = keys->items[i].key;
        if (i > 0 && slice_equal(keys->items[i - 1].key, key)) continue;
        const struct pack_range range = {RANGE_UPPER_PREFIX, key, key};
        if (kind == POSITION_POINTS)
            scan_add_point(&positions, key);
        else
            scan_add_range(&positions, &range);
        keys->firsts[keys->position_count++] = i;
    }
    keys->firsts[keys->position_count] = keys->count;
    keys->positions = buffer_slice(&positions);
}

/* Describes how columns of a row form a key prefix in an index of the other table. */
struct key_source {
    const struct row_layout *layout;
    const uint16_t *columns;
    uint16_t count;
    const struct key_layout *key; /* NULL if there is no such index. */
};

/* Encodes the row's columns as a key of the other table's index. Returns NOT_FOUND if a column is
 * NULL, and INVALID if the index is missing or cannot hold the values. */
static enum status key_for_other_table(const struct key_source *source, struct slice row,
                                       struct arena *arena, struct slice *key_out) {
    struct value values[INDEX_PART_COUNT_MAX];
    struct buffer key = buffer_of(arena);
    for (uint16_t i = 0; i < source->count; i++) {
        values[i] = row_value(source->layout, row, source->columns[i], arena);
        if (value_is_null(&values[i])) return STATUS_NOT_FOUND;
    }
    if (source->key == NULL) return STATUS_INVALID;
    enum status status = key_of_values(source->key, values, source->count, &key);
    *key_out = buffer_slice(&key);
    return status == STATUS_OK ? STATUS_OK : STATUS_INVALID;
}

static void key_add(struct lookup_keys *keys, struct slice key, uint32_t write,
                    struct arena *arena) {
    keys->items = array_grow(arena, keys->items, keys->count, &keys->capacity, sizeof *keys->items);
    keys->items[keys->count++] = (struct lookup_key){key, write};
}

/* Returns whether an update leaves the bytes of the key's string columns unchanged. InnoDB compares
 * bytes here, so a change from 'gb' to 'GB' cascades to the children even though the collation
 * treats both as the same key. */
static bool has_same_strings(const struct key_source *source, const struct row_write *write,
                             struct arena *arena) {
    for (uint16_t i = 0; i < source->count; i++) {
        struct value before = row_value(source->layout, write->old_row, source->columns[i], arena);
        struct value after = row_value(source->layout, write->row, source->columns[i], arena);
        if (before.kind == VALUE_STRING && !slice_equal(value_slice(&before), value_slice(&after)))
            return false;
    }
    return true;
}

static bool is_same_key(const struct key_source *source, const struct row_write *write,
                        struct arena *arena) {
    struct slice before, after;
    if (write->kind != ROW_UPDATE) return false;
    enum status old_status = key_for_other_table(source, write->old_row, arena, &before);
    enum status new_status = key_for_other_table(source, write->row, arena, &after);
    if (old_status != new_status) return false;
    if (old_status != STATUS_OK) return true;
    return slice_equal(before, after) && has_same_strings(source, write, arena);
}

/* ---- parents ---- */

/* A lookup of the parents that one foreign key requires for a batch of writes. */
struct parent_lookup {
    const struct resolved_foreign_key *constraint;
    struct lookup_keys keys;
    struct scan *scan;   /* NULL if there are no keys to look up. */
    uint8_t *is_found;   /* For each distinct key that is looked up, whether the parent exists. */
    uint8_t *is_refused; /* For each write, whether its parent is missing. */
    uint32_t refused_count;
};

/* Returns the layout in which parent keys are encoded. If the parent table is missing, the child's
 * own index serves, because we still need to know whether an update changes the key. */
static const struct key_layout *parent_key_layout(const struct resolved_foreign_key *constraint) {
    if (constraint->parent != NULL) return constraint->parent->index_keys[constraint->parent_index];
    int32_t own = index_on_columns(constraint->child->definition, constraint->foreign_key->columns,
                                   constraint->foreign_key->part_count, INDEX_WANT_FIRST);
    return own < 0 ? NULL : constraint->child->index_keys[own];
}

static void parent_keys(const struct write_spec *spec, struct parent_lookup *lookup,
                        struct arena *arena) {
    const struct resolved_foreign_key *constraint = lookup->constraint;
    const struct foreign_key_definition *foreign_key = constraint->foreign_key;
    const struct key_source source = {constraint->child->layout, foreign_key->columns,
                                      foreign_key->part_count, parent_key_layout(constraint)};
    lookup->is_refused = arena_alloc_zeroed(arena, spec->count);
    for (uint32_t i = 0; i < spec->count; i++) {
        const struct row_write *write = &spec->writes[i];
        struct slice key;
        if (write->kind == ROW_DELETE || is_same_key(&source, write, arena)) continue;
        enum status status = key_for_other_table(&source, write->row, arena, &key);
        if (status == STATUS_NOT_FOUND) continue;
        bool may_be_there = status == STATUS_OK && constraint->parent != NULL;
        if (may_be_there) key_add(&lookup->keys, key, i, arena);
        lookup->is_refused[i] = !may_be_there;
        lookup->refused_count += !may_be_there;
    }
    keys_finish(&lookup->keys, POSITION_POINTS, arena);
}

/* Returns whether foreign key checks may wait for locks. They may not between txn_begin_attempt and
 * its end, because an upsert writes speculatively there and undoes its work instead of waiting
 * (ON-DUPLICATE-1). */
static enum wait_policy wait_policy_of(const struct txn *txn) {
    return txn_is_in_attempt(txn) ? WAIT_NOWAIT : WAIT_TIMEOUT;
}

static enum status parent_open(struct txn *txn, struct parent_lookup *lookup,
                               enum lock_mode lock_mode, struct arena *arena) {
    struct lookup_keys *keys = &lookup->keys;
    lookup->is_found = arena_alloc_zeroed(arena, keys->position_count + 1);
    if (keys->position_count == 0) return STATUS_OK;
    const struct scan_spec spec = {.table = lookup->constraint->parent,
                                   .index = lookup->constraint->parent_index,
                                   .position_kind = POSITION_POINTS,
                                   .positions = keys->positions,
                                   .position_count = keys->position_count,
                                   .lock_mode = lock_mode,
                                   .wait_policy = wait_policy_of(txn),
                                   /* Under READ COMMITTED, this flag leaves no lock on the key of a
                                    * missing parent. */
                                   .locks_ranges = txn_releases_rejected(txn),
                                   .flags = READ_KEYS_ONLY};
    return scan_open(txn, &spec, arena, &lookup->scan);
}

static enum status parent_lookup_start(struct dml_foreign_keys *foreign_keys, struct txn *txn,
                                       struct parent_lookup *lookup) {
    const struct resolved_foreign_key *constraint = lookup->constraint;
    bool has_values = lookup->keys.position_count + lookup->refused_count > 0;
    /* ALTER TABLE is still adding this foreign key and may yet remove it. OLD_SCHEMA makes the
     * statement wait for the next dictionary version and run again (FOREIGN-KEY-6). */
    if (has_values && constraint->foreign_key->state == CONSTRAINT_UNUSED) return STATUS_OLD_SCHEMA;
    /* In an ALTER by copy of a self-referencing table, the parent is the old table, which is
     * frozen: it accepts no writes during the copy. Its rows cannot be locked, but they cannot
     * change either. */
    bool is_frozen = foreign_keys->execution->context->copy != NULL && constraint->parent != NULL &&
                     (constraint->parent->definition->options & TABLE_FROZEN) != 0;
    return parent_open(txn, lookup, is_frozen ? LOCK_NONE : LOCK_SHARED, foreign_keys->arena);
}

/* Marks as refused all writes that need the distinct key with index `position`. */
static void mark_refused(const struct lookup_keys *keys, uint32_t position, uint8_t *is_refused) {
    for (uint32_t i = keys->firsts[position]; i < keys->firsts[position + 1]; i++)
        is_refused[keys->items[i].write] = 1;
}

static enum status parent_lookup_finish(struct parent_lookup *lookup) {
    struct scan_batch batch;
    enum status status = STATUS_END;
    while (lookup->scan != NULL && (status = scan_next(lookup->scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++) lookup->is_found[batch.rows[i].ordinal] = 1;
    for (uint32_t i = 0; i < lookup->keys.position_count && status == STATUS_END; i++) {
        if (lookup->is_found[i]) continue;
        mark_refused(&lookup->keys, i, lookup->is_refused);
        lookup->refused_count++;
    }
    return status == STATUS_END ? STATUS_OK : status;
}

static void lookups_close(struct parent_lookup *lookups, uint32_t count) {
    for (uint32_t i = 0; i < count; i++)
        if (lookups[i].scan != NULL) scan_close(lookups[i].scan);
}

enum parent_tables { PARENTS_IN_OTHER_TABLES, PARENTS_IN_SAME_TABLE };

/* Starts the parent lookups, either those in other tables or those in the table itself. The latter
 * must follow the write, because a row's parent may be in the same batch (FOREIGN-KEY-1). */
static enum status parent_lookups_start(struct dml_foreign_keys *foreign_keys,
                                        const struct dml_sending *sending,
                                        const struct write_spec *spec,
                                        enum parent_tables parent_tables,
                                        struct parent_lookup *lookups) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < foreign_keys->parent_count && status == STATUS_OK; i++) {
        const struct resolved_foreign_key *constraint = &foreign_keys->parents[i];
        bool is_self_reference = constraint->parent == foreign_keys->table;
        if (is_self_reference != (parent_tables == PARENTS_IN_SAME_TABLE)) continue;
        lookups[i].constraint = constraint;
        parent_keys(spec, &lookups[i], foreign_keys->arena);
        status = parent_lookup_start(foreign_keys, sending->txn, &lookups[i]);
    }
    return status;
}

static enum status parent_lookups_finish(struct dml_foreign_keys *foreign_keys,
                                         struct parent_lookup *lookups) {
    for (uint32_t i = 0; i < foreign_keys->parent_count; i++) {
        enum status status = parent_lookup_finish(&lookups[i]);
        if (status != STATUS_OK) return status;
        if (lookups[i].refused_count > 0)
            return report_violation(foreign_keys->execution, ER_NO_REFERENCED_ROW_2,
                                    lookups[i].constraint);
    }
    return STATUS_OK;
}

enum status dml_parents_find(struct txn *txn, const struct resolved_foreign_key *constraint,
                             const struct write_spec *spec, struct arena *arena) {
    enum status status = STATUS_OK;
    for (uint32_t at = 0; at < spec->count && status == STATUS_OK; at += PIECE_WRITES) {
        const struct write_spec piece = piece_at(spec, at);
        struct parent_lookup lookup = {.constraint = constraint};
        parent_keys(&piece, &lookup, arena);
        status = parent_open(txn, &lookup, LOCK_NONE, arena);
        if (status == STATUS_OK) status = parent_lookup_finish(&lookup);
        lookups_close(&lookup, 1);
        if (status == STATUS_OK && lookup.refused_count > 0) status = STATUS_NOT_FOUND;
    }
    return status;
}

/* ---- children ---- */

/* Returns whether the current cascade has already changed `table`. An ON UPDATE action on such a
 * table acts as RESTRICT (FOREIGN-KEY-4). */
static bool is_changed_already(const struct dml_foreign_keys *foreign_keys,
                               const struct table *table) {
    for (; foreign_keys != NULL; foreign_keys = foreign_keys->cause)
        if (foreign_keys->table == table) return true;
    return false;
}

static uint8_t action_of(const struct dml_foreign_keys *foreign_keys,
                         const struct resolved_foreign_key *constraint, enum row_write_kind kind) {
    /* ALTER TABLE is still adding the foreign key and may yet remove it, so the key must not change
     * any rows (FOREIGN-KEY-6). */
    if (constraint->foreign_key->state != CONSTRAINT_PUBLIC) return FOREIGN_KEY_RESTRICT;
    if (kind == ROW_DELETE) return constraint->foreign_key->on_delete;
    uint8_t action = constraint->foreign_key->on_update;
    return is_changed_already(foreign_keys, constraint->child) ? (uint8_t)FOREIGN_KEY_RESTRICT
                                                               : action;
}

/* Collects the parent keys that the writes delete or change, encoded for the child's index. */
static void keys_of_children(struct dml_foreign_keys *foreign_keys,
                             const struct resolved_foreign_key *constraint,
                             const struct write_spec *spec, struct lookup_keys *keys) {
    const struct key_source source = {foreign_keys->table->layout, constraint->parent_columns,
                                      constraint->foreign_key->part_count,
                                      constraint->child->index_keys[constraint->child_index]};
    for (uint32_t i = 0; i < spec->count; i++) {
        const struct row_write *write = &spec->writes[i];
        struct slice key;
        if (write->kind == ROW_INSERT || is_same_key(&source, write, foreign_keys->arena)) continue;
        if (key_for_other_table(&source, write->old_row, foreign_keys->arena, &key) != STATUS_OK)
            continue;
        key_add(keys, key, i, foreign_keys->arena);
    }
    keys_finish(keys, POSITION_RANGES, foreign_keys->arena);
}

static enum status children_open(struct dml_foreign_keys *foreign_keys,
                                 const struct resolved_foreign_key *constraint,
                                 const struct lookup_keys *keys, enum lock_mode lock_mode,
                                 struct scan **scan_out) {
    /* An ALTER by copy is still filling the child table, so the statement waits until it is done.
     */
    if ((constraint->child->definition->options & TABLE_HIDDEN) != 0) return STATUS_OLD_SCHEMA;
    const struct scan_spec spec = {.table = constraint->child,
                                   .index = constraint->child_index,
                                   .position_kind = POSITION_RANGES,
                                   .positions = keys->positions,
                                   .position_count = keys->position_count,
                                   .lock_mode = lock_mode,
                                   .wait_policy =
                                       wait_policy_of(foreign_keys->execution->context->txn),
                                   .flags = lock_mode == LOCK_SHARED ? READ_KEYS_ONLY : 0,
                                   .needs_entry_only = lock_mode == LOCK_SHARED,
                                   .sees_statement = 1};
    return scan_open(foreign_keys->execution->context->txn, &spec, foreign_keys->arena, scan_out);
}

/* Fails with `error` if one of the keys has a child. This implements RESTRICT and the limit on the
 * depth of a cascade. */
static enum status children_refuse(struct dml_foreign_keys *foreign_keys,
                                   const struct resolved_foreign_key *constraint,
                                   const struct lookup_keys *keys, enum mysql_error error) {
    struct execution *execution = foreign_keys->execution;
    struct scan *scan;
    struct scan_batch batch;
    enum status status = children_open(foreign_keys, constraint, keys, LOCK_SHARED, &scan);
    if (status != STATUS_OK) return status;
    status = scan_next(scan, &batch);
    scan_close(scan);
    if (status == STATUS_END) return STATUS_OK;
    if (status != STATUS_OK) return status;
    if (error == ER_FK_DEPTH_EXCEEDED)
        return diagnostics_error(execution->eval->diagnostics, error, DEPTH_MAX);
    return report_violation(execution, error, constraint);
}

static struct dml_batch *child_batch(struct dml_foreign_keys *foreign_keys, uint32_t place) {
    struct execution *execution = foreign_keys->execution;
    if (foreign_keys->batches[place] != NULL) return foreign_keys->batches[place];
    struct dml_batch *batch = arena_new(execution->arena, struct dml_batch);
    const struct table *child = foreign_keys->children[place].child;
    dml_batch_open(batch, execution, child);
    batch->arena = exec_arena_open(execution);
    batch->foreign_keys = dml_foreign_keys_open(execution, child, foreign_keys);
    foreign_keys->batches[place] = batch;
    return batch;
}

/* Makes `write` an update that sets the child's foreign key columns to the parent's new key, or to
 * NULL if `parent` is NULL. */
static enum status child_update(struct dml_foreign_keys *foreign_keys,
                                const struct resolved_foreign_key *constraint,
                                const struct row_write *parent, struct arena *arena,
                                struct row_write *write) {
    const struct row_layout *layout = constraint->child->layout;
    struct value *values = arena_array(arena, struct value, layout->column_count);
    row_values(layout, write->old_row, arena, values);
    for (uint16_t i = 0; i < constraint->foreign_key->part_count; i++)
        values[constraint->foreign_key->columns[i]] =
            parent == NULL ? value_null()
                           : row_value(foreign_keys->table->layout, parent->row,
                                       constraint->parent_columns[i], arena);
    enum status status = dml_arrays_complete(constraint->child, values, arena);
    if (status != STATUS_OK) return status;
    write->kind = ROW_UPDATE;
    return dml_encode(foreign_keys->execution, layout, values, arena, &write->row);
}

/* Adds to the child table's batch the delete or update that CASCADE or SET NULL makes of one child
 * row. */
static enum status child_add(struct dml_foreign_keys *foreign_keys, uint32_t place,
                             const struct row_write *parent, struct slice row) {
    const struct resolved_foreign_key *constraint = &foreign_keys->children[place];
    struct dml_batch *batch = child_batch(foreign_keys, place);
    uint8_t action = action_of(foreign_keys, constraint, parent->kind);
    struct waiter *waiter = foreign_keys->execution->context->waiter;
    struct row_write write = {.kind = ROW_DELETE,
                              .old_row = yielding_arena_copy(waiter, batch->arena, row)};
    enum status status = STATUS_OK;
    if (action == FOREIGN_KEY_SET_NULL)
        status = child_update(foreign_keys, constraint, NULL, batch->arena, &write);
    else if (parent->kind == ROW_UPDATE)
        status = child_update(foreign_keys, constraint, parent, batch->arena, &write);
    if (status != STATUS_OK) return status;
    dml_batch_add(batch, &write);
    return dml_batch_is_full(batch) ? dml_batch_flush(batch, WRITE_PART) : STATUS_OK;
}

/* Runs CASCADE or SET NULL on all children of the keys. */
static enum status children_change(struct dml_foreign_keys *foreign_keys, uint32_t place,
                                   const struct write_spec *spec, const struct lookup_keys *keys) {
    const struct resolved_foreign_key *constraint = &foreign_keys->children[place];
    struct scan *scan;
    struct scan_batch batch;
    enum status status = children_open(foreign_keys, constraint, keys, LOCK_EXCLUSIVE, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK) {
        for (uint32_t i = 0; i < batch.count && status == STATUS_OK; i++) {
            const struct lookup_key *key = &keys->items[keys->firsts[batch.rows[i].ordinal]];
            status = child_add(foreign_keys, place, &spec->writes[key->write], batch.rows[i].bytes);
            if (status == STATUS_OK) status = exec_yield(foreign_keys->execution);
        }
    }
    scan_close(scan);
    if (status != STATUS_END) return status;
    struct dml_batch *written = foreign_keys->batches[place];
    return written == NULL ? STATUS_OK : dml_batch_flush(written, WRITE_PART);
}

/* Enforces each foreign key that references the table, after the writes of `spec` have deleted or
 * changed parent rows. */
static enum status run_actions(struct dml_foreign_keys *foreign_keys,
                               const struct write_spec *spec) {
    for (uint32_t i = 0; i < foreign_keys->child_count; i++) {
        struct lookup_keys keys = {0};
        const struct resolved_foreign_key *constraint = &foreign_keys->children[i];
        keys_of_children(foreign_keys, constraint, spec, &keys);
        if (keys.position_count == 0) continue;
        /* A batch never mixes deletes with updates, and inserts contribute no keys. So the first
         * write with a key decides between the ON DELETE and the ON UPDATE action. */
        enum row_write_kind kind = spec->writes[keys.items[0].write].kind;
        uint8_t action = action_of(foreign_keys, constraint, kind);
        bool changes_children = action == FOREIGN_KEY_CASCADE || action == FOREIGN_KEY_SET_NULL;
        enum mysql_error error = changes_children ? ER_FK_DEPTH_EXCEEDED : ER_ROW_IS_REFERENCED_2;
        enum status status = changes_children && foreign_keys->depth < DEPTH_MAX
                                 ? children_change(foreign_keys, i, spec, &keys)
                                 : children_refuse(foreign_keys, constraint, &keys, error);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

/* ---- IGNORE ---- */

/* Removes the refused writes from `spec`, with a warning for each. */
static void drop_refused(struct dml_foreign_keys *foreign_keys,
                         const struct resolved_foreign_key *constraint, enum mysql_error error,
                         const uint8_t *is_refused, struct write_spec *spec) {
    struct row_write *writes = (struct row_write *)(uintptr_t)spec->writes;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < spec->count; i++) {
        if (is_refused[i])
            warn_of_violation(foreign_keys->execution, error, constraint);
        else
            writes[kept++] = writes[i];
    }
    spec->count = kept;
}

/* Returns whether the row references itself. A lookup cannot find such a parent, because the row is
 * not written yet. */
static bool is_own_parent(const struct resolved_foreign_key *constraint, struct slice row,
                          struct arena *arena) {
    const struct foreign_key_definition *foreign_key = constraint->foreign_key;
    struct key_source source = {constraint->child->layout, foreign_key->columns,
                                foreign_key->part_count, parent_key_layout(constraint)};
    struct slice wanted, own;
    if (key_for_other_table(&source, row, arena, &wanted) != STATUS_OK) return false;
    source.columns = constraint->parent_columns;
    return key_for_other_table(&source, row, arena, &own) == STATUS_OK && slice_equal(wanted, own);
}

static enum status filter_by_parent(struct dml_foreign_keys *foreign_keys,
                                    const struct resolved_foreign_key *constraint,
                                    struct write_spec *spec) {
    struct parent_lookup lookup = {.constraint = constraint};
    parent_keys(spec, &lookup, foreign_keys->arena);
    enum status status =
        parent_lookup_start(foreign_keys, foreign_keys->execution->context->txn, &lookup);
    if (status == STATUS_OK) status = parent_lookup_finish(&lookup);
    lookups_close(&lookup, 1);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; constraint->parent == foreign_keys->table && i < spec->count; i++)
        if (lookup.is_refused[i] &&
            is_own_parent(constraint, spec->writes[i].row, foreign_keys->arena))
            lookup.is_refused[i] = 0;
    drop_refused(foreign_keys, constraint, ER_NO_REFERENCED_ROW_2, lookup.is_refused, spec);
    return STATUS_OK;
}

static enum status filter_by_children(struct dml_foreign_keys *foreign_keys,
                                      const struct resolved_foreign_key *constraint,
                                      struct write_spec *spec) {
    struct lookup_keys keys = {0};
    struct scan *scan;
    struct scan_batch batch;
    keys_of_children(foreign_keys, constraint, spec, &keys);
    if (keys.position_count == 0) return STATUS_OK;
    uint8_t action = action_of(foreign_keys, constraint, spec->writes[keys.items[0].write].kind);
    if (action == FOREIGN_KEY_CASCADE || action == FOREIGN_KEY_SET_NULL) return STATUS_OK;
    uint8_t *is_refused = arena_alloc_zeroed(foreign_keys->arena, spec->count);
    enum status status = children_open(foreign_keys, constraint, &keys, LOCK_SHARED, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++)
            mark_refused(&keys, batch.rows[i].ordinal, is_refused);
    scan_close(scan);
    if (status != STATUS_END) return status;
    drop_refused(foreign_keys, constraint, ER_ROW_IS_REFERENCED_2, is_refused, spec);
    return STATUS_OK;
}

static enum status filter_piece(struct dml_foreign_keys *foreign_keys, struct write_spec *piece) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < foreign_keys->parent_count && status == STATUS_OK; i++)
        status = filter_by_parent(foreign_keys, &foreign_keys->parents[i], piece);
    for (uint32_t i = 0; i < foreign_keys->child_count && status == STATUS_OK; i++)
        status = filter_by_children(foreign_keys, &foreign_keys->children[i], piece);
    arena_reset(foreign_keys->arena);
    return status;
}

enum status dml_foreign_keys_filter(struct dml_foreign_keys *foreign_keys, struct row_write *writes,
                                    uint32_t *count_io) {
    const struct write_spec all = {.writes = writes, .count = *count_io};
    enum status status = STATUS_OK;
    uint32_t kept = 0;
    for (uint32_t at = 0; at < all.count && status == STATUS_OK; at += PIECE_WRITES) {
        struct write_spec piece = piece_at(&all, at);
        status = filter_piece(foreign_keys, &piece);
        memmove(writes + kept, writes + at, piece.count * sizeof *writes);
        kept += piece.count;
    }
    *count_io = kept;
    if (status == STATUS_OK || status == STATUS_LOCK_NOWAIT) return status;
    return exec_report_failure(foreign_keys->execution, status);
}

bool dml_is_self_referencing(const struct dml_foreign_keys *foreign_keys) {
    for (uint32_t i = 0; i < foreign_keys->parent_count; i++)
        if (foreign_keys->parents[i].parent == foreign_keys->table) return true;
    return false;
}

bool dml_has_delete_action(const struct dml_foreign_keys *foreign_keys) {
    for (uint32_t i = 0; i < foreign_keys->child_count; i++) {
        uint8_t action = action_of(foreign_keys, &foreign_keys->children[i], ROW_DELETE);
        if (action == FOREIGN_KEY_CASCADE || action == FOREIGN_KEY_SET_NULL) return true;
    }
    return false;
}

/* ---- detecting cycles ---- */

static void visit_children(struct value_table *seen, const struct table *table) {
    for (uint32_t i = 0; i < table->child_key_count; i++) {
        const struct value id = value_of_uint(table->child_keys[i].table_id);
        uint64_t hash = value_table_hash(seen, &id);
        if (value_table_find(seen, hash, &id) == ROW_NONE) value_table_add(seen, hash, &id, 1);
    }
}

/* A breadth-first search over the child tables, which visits each table once. */
enum status dml_foreign_keys_find_cycle(struct dml_foreign_keys *foreign_keys,
                                        bool *has_cycle_out) {
    static const uint16_t of_id = COLLATION_BINARY;
    *has_cycle_out = false;
    if (foreign_keys == NULL || foreign_keys->child_count == 0) return STATUS_OK;
    const struct schema *schema = foreign_keys->execution->context->schema;
    struct value_table seen;
    value_table_open(&seen, foreign_keys->arena, &of_id, 1, 0);
    visit_children(&seen, foreign_keys->table);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < seen.count && status == STATUS_OK && !*has_cycle_out; i++) {
        const struct table *child = schema_table_by_id(schema, seen.rows[i]->u);
        *has_cycle_out = child == foreign_keys->table;
        if (child != NULL) visit_children(&seen, child);
        status = exec_yield(foreign_keys->execution);
    }
    arena_reset(foreign_keys->arena);
    return status;
}

bool dml_is_child_of(const struct dml_foreign_keys *child, const struct table *parent) {
    for (uint32_t i = 0; child != NULL && i < child->parent_count; i++)
        if (child->parents[i].parent == parent && parent != child->table) return true;
    return false;
}

/* ---- writing a batch ---- */

/* Checks and locks the parents of `piece`. Unless `unwritten` is NULL, those writes are sent while
 * the lookups are in flight (FOREIGN-KEY-1). */
static enum status check_parents(struct dml_foreign_keys *foreign_keys,
                                 const struct dml_sending *sending, const struct write_spec *piece,
                                 const struct write_spec *unwritten) {
    struct parent_lookup *lookups =
        arena_array(foreign_keys->arena, struct parent_lookup, foreign_keys->parent_count + 1);
    memset(lookups, 0, (foreign_keys->parent_count + 1) * sizeof *lookups);
    enum status status =
        parent_lookups_start(foreign_keys, sending, piece, PARENTS_IN_OTHER_TABLES, lookups);
    if (status == STATUS_OK && unwritten != NULL)
        status = txn_write(sending->txn, unwritten, sending->arena);
    if (status == STATUS_OK)
        status = parent_lookups_start(foreign_keys, sending, piece, PARENTS_IN_SAME_TABLE, lookups);
    if (status == STATUS_OK) status = parent_lookups_finish(foreign_keys, lookups);
    lookups_close(lookups, foreign_keys->parent_count);
    return status;
}

/* Takes an exclusive lock on the primary key of the first write's row. */
static enum status lock_key(const struct dml_sending *sending, const struct write_spec *spec) {
    struct buffer key = buffer_of(sending->arena), positions = key;
    key_of_row(spec->table->index_keys[0], spec->writes[0].row, &key);
    scan_add_point(&positions, buffer_slice(&key));
    const struct scan_spec wanted = {.table = spec->table,
                                     .position_kind = POSITION_POINTS,
                                     .positions = buffer_slice(&positions),
                                     .position_count = 1,
                                     .lock_mode = LOCK_EXCLUSIVE,
                                     .flags = READ_KEYS_ONLY};
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(sending->txn, &wanted, sending->arena, &scan);
    if (status != STATUS_OK) return status;
    status = scan_next(scan, &batch);
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

/* Writes one child row. It waits for locks on its keys and for a range lock on the primary index.
 * If it first meets a range lock on a secondary index, it returns LOCK_NOWAIT, so that the caller
 * can lock the parent before it waits. This is InnoDB's order of waits: the primary index, then the
 * parent, then the foreign key's index. */
static enum status write_outside_ranges(const struct dml_sending *sending,
                                        const struct write_spec *spec) {
    struct txn *txn = sending->txn;
    txn_begin_attempt(txn);
    enum status status = txn_write(txn, spec, sending->arena);
    if (status != STATUS_LOCK_NOWAIT) {
        txn_end_attempt(txn);
        return status;
    }
    txn_undo_attempt(txn);
    return txn_error(txn)->met_range == MET_RANGE_OTHER ? status
                                                        : txn_write(txn, spec, sending->arena);
}

/* Writes one row, and checks its parents without waiting. Returns LOCK_NOWAIT if a parent is
 * locked. The write is then undone, but its primary key stays locked. */
static enum status try_row(const struct dml_sending *sending, const struct write_spec *spec) {
    struct txn *txn = sending->txn;
    const struct txn_outer outer = txn_enter_statement(txn);
    enum status status = write_outside_ranges(sending, spec);
    bool is_written = status == STATUS_OK;
    if (is_written) {
        txn_begin_attempt(txn);
        status = check_parents(sending->foreign_keys, sending, spec, NULL);
        arena_reset(sending->foreign_keys->arena);
        txn_end_attempt(txn);
    }
    if (is_written && status == STATUS_LOCK_NOWAIT) {
        status = txn_fail_statement(txn);
        if (status == STATUS_OK) status = lock_key(sending, spec);
        if (status == STATUS_OK) status = STATUS_LOCK_NOWAIT;
    }
    txn_leave_statement(txn, &outer);
    return status;
}

/* Checks and locks the parents of all writes, PIECE_WRITES at a time. Unless `unwritten` is NULL,
 * those writes are sent together with the first lookups. */
static enum status check_all_parents(const struct dml_sending *sending,
                                     const struct write_spec *spec,
                                     const struct write_spec *unwritten) {
    enum status status = STATUS_OK;
    for (uint32_t at = 0; at < spec->count && status == STATUS_OK; at += PIECE_WRITES) {
        const struct write_spec piece = piece_at(spec, at);
        status = check_parents(sending->foreign_keys, sending, &piece, at == 0 ? unwritten : NULL);
        arena_reset(sending->foreign_keys->arena);
    }
    return status;
}

/* Sends the writes and checks their parents, in an order that waits for locks as InnoDB does
 * (FOREIGN-KEY-7). */
static enum status send_children(const struct dml_sending *sending, const struct write_spec *spec) {
    struct txn *txn = sending->txn;
    if (sending->foreign_keys->parent_count == 0 || spec->count == 0 || txn_is_in_attempt(txn) ||
        dml_is_self_referencing(sending->foreign_keys))
        return check_all_parents(sending, spec, spec);
    if (spec->count > 1 || spec->writes[0].kind == ROW_INSERT) txn_begin_optimistic_locking(txn);
    if (spec->writes[0].kind == ROW_UPDATE) {
        enum status status = check_all_parents(sending, spec, NULL);
        return status == STATUS_OK ? txn_write(txn, spec, sending->arena) : status;
    }
    if (spec->count > 1 || !txn_is_row_by_row(txn)) return check_all_parents(sending, spec, spec);
    enum status status = try_row(sending, spec);
    if (status != STATUS_LOCK_NOWAIT) return status;
    status = check_all_parents(sending, spec, NULL);
    return status == STATUS_OK ? txn_write(txn, spec, sending->arena) : status;
}

/* Refuses the update of one row before it is written if a RESTRICT child references its old key.
 * InnoDB checks the children before it inserts the new key, so such an update must not wait for
 * that key. The check after the write is still needed, because a child may arrive in between. */
static enum status restrict_early(const struct dml_sending *sending,
                                  const struct write_spec *spec) {
    struct dml_foreign_keys *foreign_keys = sending->foreign_keys;
    if (spec->count != 1 || spec->writes[0].kind != ROW_UPDATE || txn_is_in_attempt(sending->txn))
        return STATUS_OK;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < foreign_keys->child_count && status == STATUS_OK; i++) {
        const struct resolved_foreign_key *constraint = &foreign_keys->children[i];
        uint8_t action = action_of(foreign_keys, constraint, ROW_UPDATE);
        if (action == FOREIGN_KEY_CASCADE || action == FOREIGN_KEY_SET_NULL) continue;
        /* In a self-referencing table, the same write may also change the child. */
        if (constraint->child == foreign_keys->table) continue;
        struct lookup_keys keys = {0};
        keys_of_children(foreign_keys, constraint, spec, &keys);
        if (keys.position_count > 0)
            status = children_refuse(foreign_keys, constraint, &keys, ER_ROW_IS_REFERENCED_2);
    }
    arena_reset(foreign_keys->arena);
    return status;
}

static enum status send_with_foreign_keys(const struct dml_sending *sending,
                                          const struct write_spec *spec) {
    struct dml_foreign_keys *foreign_keys = sending->foreign_keys;
    struct write_spec whole = *spec;
    whole.extent = WRITE_PART;
    enum status status = restrict_early(sending, spec);
    if (status == STATUS_OK) status = send_children(sending, &whole);
    /* Ends a caller's speculative attempt, in which nothing waits for locks, because CASCADE and
     * SET NULL may have to wait. */
    if (status == STATUS_OK) txn_end_attempt(sending->txn);
    for (uint32_t at = 0; at < spec->count && status == STATUS_OK; at += PIECE_WRITES) {
        const struct write_spec piece = piece_at(spec, at);
        status = run_actions(foreign_keys, &piece);
        arena_reset(foreign_keys->arena);
    }
    return status;
}

enum status dml_send(const struct dml_sending *sending, const struct write_spec *spec) {
    return sending->foreign_keys == NULL ? txn_write(sending->txn, spec, sending->arena)
                                         : send_with_foreign_keys(sending, spec);
}
