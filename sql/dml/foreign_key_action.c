/* foreign_key_action.c: the referential actions RESTRICT, CASCADE and SET NULL.
 *
 * When a parent key is deleted or changed, we read its children through the child's index on the
 * foreign key. The invariants FOREIGN-KEY-n are stated in foreign_key.c.
 */
#include "base/yielding_copy.h"
#include "cluster/dictionary.h"
#include "cluster/expiry/expiry.h"
#include "row/table/expiry.h"
#include "row/text/collation.h"
#include "row/type/convert.h"
#include "sql/dml/foreign_key_private.h"
#include "sql/dml/image.h"

#define DEPTH_MAX 15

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
                             const struct write_spec *spec, struct foreign_lookups *keys) {
    *keys = (struct foreign_lookups){.constraint = constraint, .target = LOOKUP_CHILDREN};
    for (uint32_t i = 0; i < spec->count; i++) {
        const struct row_write *write = &spec->writes[i];
        if (write->kind == ROW_INSERT ||
            lookup_key_is_unchanged(foreign_keys->table->layout, constraint->parent_columns,
                                    constraint->foreign_key->part_count, write,
                                    foreign_keys->arena))
            continue;
        enum status status = lookup_keys_add(keys, write->old_row, i, foreign_keys->arena);
        (void)status; /* A key that is not added can have no children. */
    }
    lookup_keys_finish(keys, foreign_keys->arena);
}

static enum status children_open(struct dml_foreign_keys *foreign_keys,
                                 const struct resolved_foreign_key *constraint,
                                 const struct foreign_lookups *keys, enum lock_mode lock_mode,
                                 struct scan **scan_out) {
    /* An ALTER by copy is still filling the child table, so the statement waits until it is done.
     */
    if ((constraint->child->definition->options & TABLE_HIDDEN) != 0) return STATUS_OLD_SCHEMA;
    struct scan_spec spec = lookup_keys_scan(keys, 0, keys->position_count, foreign_keys->arena);
    spec.lock_mode = lock_mode;
    spec.wait_policy = wait_policy_of(foreign_keys->execution->context->txn);
    if (lock_mode == LOCK_EXCLUSIVE) {
        static const struct expiry_filter all_rows = {.kind = EXPIRY_ALL_ROWS};
        spec.flags = 0;
        spec.expiry = &all_rows; /* FOREIGN-KEY-9 */
    }
    spec.needs_entry_only = spec.flags == READ_KEYS_ONLY;
    return scan_open(foreign_keys->execution->context->txn, &spec, foreign_keys->arena, scan_out);
}

/* Returns OK if the scan has a child of one of the keys, and otherwise END or an error. */
static enum status children_find(struct scan *scan, const struct foreign_lookups *keys,
                                 struct arena *arena) {
    struct scan_batch batch;
    enum status status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK) {
        for (uint32_t i = 0; i < batch.count; i++) {
            const struct scan_row *row = &batch.rows[i];
            struct lookup_match match = lookup_keys_match(keys, row->ordinal, row->bytes, arena);
            if (match.first < match.end) return STATUS_OK;
        }
    }
    return status;
}

/* Returns whether a child makes the write fail, by RESTRICT or by the depth of the cascade. */
static bool refuses_children(const struct dml_foreign_keys *foreign_keys, uint8_t action) {
    return !foreign_key_action_writes(action) || foreign_keys->depth >= DEPTH_MAX;
}

static enum status report_child(const struct dml_foreign_keys *foreign_keys,
                                const struct resolved_foreign_key *constraint, uint8_t action) {
    struct execution *execution = foreign_keys->execution;
    if (foreign_key_action_writes(action))
        return diagnostics_error(execution->eval->diagnostics, ER_FK_DEPTH_EXCEEDED, DEPTH_MAX);
    return dml_report_violation(execution, ER_ROW_IS_REFERENCED_2, constraint);
}

/* Fails if one of the keys has a child, for an action that refuses children. */
static enum status children_refuse(struct dml_foreign_keys *foreign_keys,
                                   const struct resolved_foreign_key *constraint,
                                   const struct foreign_lookups *keys, uint8_t action) {
    struct scan *scan;
    enum status status = children_open(foreign_keys, constraint, keys, LOCK_SHARED, &scan);
    if (status != STATUS_OK) return status;
    status = children_find(scan, keys, foreign_keys->arena);
    scan_close(scan);
    if (status == STATUS_END) return STATUS_OK;
    return status == STATUS_OK ? report_child(foreign_keys, constraint, action) : status;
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

/* Gets the value that a child takes from column `part` of its parent's new key. Returns false if
 * the child's column cannot hold it. */
static bool cascaded_value(const struct resolved_foreign_key *constraint, uint16_t part,
                           struct slice parent_row, struct arena *arena, struct value *out) {
    uint16_t column = constraint->parent_columns[part];
    const struct column_type *from = &constraint->parent->definition->columns[column].type;
    const struct column_type *to =
        &constraint->child->definition->columns[constraint->foreign_key->columns[part]].type;
    struct value value = *out = row_value(constraint->parent->layout, parent_row, column, arena);
    if (value_is_null(&value)) return column_type_is_nullable(to);
    if (!lookup_value_convert(from, to, arena, out)) return false;
    if (value_fits(out, to)) return true;
    /* A CHAR column stores the same value without its trailing spaces. */
    value = *out;
    return to->kind == COLUMN_CHAR && value_convert(&value, to, NULL, arena, out) == STATUS_OK;
}

/* Makes `write` an update that sets the child's foreign key columns to the parent's new key, or to
 * NULL if `parent` is NULL. As in InnoDB, CASCADE acts as RESTRICT if the new key does not fit. */
static enum status child_update(struct dml_foreign_keys *foreign_keys, uint32_t place,
                                const struct row_write *parent, struct arena *arena,
                                struct row_write *write) {
    const struct resolved_foreign_key *constraint = &foreign_keys->children[place];
    const struct row_layout *layout = constraint->child->layout;
    struct value *values = arena_array(arena, struct value, layout->column_count);
    row_values(layout, write->old_row, arena, values);
    for (uint16_t i = 0; i < constraint->foreign_key->part_count; i++) {
        struct value *value = &values[constraint->foreign_key->columns[i]];
        *value = value_null();
        if (parent != NULL && !cascaded_value(constraint, i, parent->row, arena, value))
            return dml_report_violation(foreign_keys->execution, ER_ROW_IS_REFERENCED_2,
                                        constraint);
    }
    enum status status = dml_child_generate(foreign_keys, place, arena, values);
    if (status == STATUS_OK) status = dml_arrays_complete(constraint->child, values, arena);
    if (status != STATUS_OK) return status;
    write->kind = ROW_UPDATE;
    return dml_encode_row(foreign_keys->execution, constraint->child, values, arena, &write->row);
}

/* Adds to the child table's batch the delete or update that CASCADE or SET NULL makes of one child
 * row. An expired child is deleted under any action (FOREIGN-KEY-9). */
static enum status child_add(struct dml_foreign_keys *foreign_keys, uint32_t place,
                             const struct row_write *parent, struct slice row) {
    const struct resolved_foreign_key *constraint = &foreign_keys->children[place];
    const struct exec_context *context = foreign_keys->execution->context;
    const uint8_t action = action_of(foreign_keys, constraint, parent->kind);
    const bool is_live = !txn_row_is_expired(context->txn, constraint->child, row);
    if (is_live && refuses_children(foreign_keys, action))
        return report_child(foreign_keys, constraint, action);
    struct dml_batch *batch = child_batch(foreign_keys, place);
    struct row_write write = {.kind = ROW_DELETE,
                              .old_row = yielding_arena_copy(context->waiter, batch->arena, row)};
    enum status status = STATUS_OK;
    if (is_live && action == FOREIGN_KEY_SET_NULL)
        status = child_update(foreign_keys, place, NULL, batch->arena, &write);
    else if (is_live && parent->kind == ROW_UPDATE)
        status = child_update(foreign_keys, place, parent, batch->arena, &write);
    if (status != STATUS_OK) return status;
    dml_batch_add(batch, &write);
    return dml_batch_is_full(batch) ? dml_batch_flush(batch, WRITE_PART) : STATUS_OK;
}

/* Locks all children of the keys, and runs the action on each. */
static enum status children_change(struct dml_foreign_keys *foreign_keys, uint32_t place,
                                   const struct write_spec *spec,
                                   const struct foreign_lookups *keys) {
    const struct resolved_foreign_key *constraint = &foreign_keys->children[place];
    struct scan *scan;
    struct scan_batch batch;
    enum status status = children_open(foreign_keys, constraint, keys, LOCK_EXCLUSIVE, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK) {
        for (uint32_t i = 0; i < batch.count && status == STATUS_OK; i++) {
            const struct scan_row *row = &batch.rows[i];
            struct lookup_match match =
                lookup_keys_match(keys, row->ordinal, row->bytes, foreign_keys->arena);
            if (match.first < match.end)
                status = child_add(foreign_keys, place,
                                   &spec->writes[keys->items[match.first].write], row->bytes);
            if (status == STATUS_OK) status = exec_yield(foreign_keys->execution);
        }
    }
    scan_close(scan);
    if (status != STATUS_END) return status;
    struct dml_batch *written = foreign_keys->batches[place];
    return written == NULL ? STATUS_OK : dml_batch_flush(written, WRITE_PART);
}

/* Fails if a child of one of the keys has no parent. Another row may have taken the key over. */
static enum status children_verify(struct dml_foreign_keys *foreign_keys,
                                   const struct resolved_foreign_key *constraint,
                                   const struct foreign_lookups *keys) {
    struct execution *execution = foreign_keys->execution;
    struct scan *scan;
    struct scan_batch batch;
    enum status status = children_open(foreign_keys, constraint, keys, LOCK_EXCLUSIVE, &scan);
    if (status != STATUS_OK) return status;
    while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK) {
        struct arena *arena = execution->eval->arena;
        struct row_write *writes = arena_array(arena, struct row_write, batch.count);
        struct write_spec children = {.table = constraint->child, .writes = writes};
        for (uint32_t i = 0; i < batch.count; i++) {
            const struct scan_row *row = &batch.rows[i];
            const struct lookup_match match =
                lookup_keys_match(keys, row->ordinal, row->bytes, arena);
            if (match.first < match.end)
                writes[children.count++] =
                    (struct row_write){.kind = ROW_INSERT, .row = row->bytes};
        }
        status =
            dml_parents_read(execution->context->txn, constraint, &children, LOCK_SHARED, arena);
        if (status == STATUS_NOT_FOUND)
            status = dml_report_violation(execution, ER_ROW_IS_REFERENCED_2, constraint);
        exec_free_temporaries(execution);
    }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

bool dml_children_follow_singly(const struct dml_foreign_keys *foreign_keys,
                                const struct write_spec *spec) {
    if (spec->count < 2 || spec->writes[0].kind != ROW_UPDATE || foreign_keys->only_verifies)
        return false;
    for (uint32_t i = 0; i < foreign_keys->child_count; i++) {
        const struct resolved_foreign_key *constraint = &foreign_keys->children[i];
        if (!constraint->is_parent_unique &&
            action_of(foreign_keys, constraint, ROW_UPDATE) == FOREIGN_KEY_CASCADE)
            return true;
    }
    return false;
}

/* Deletes the images in `batch` that reference one of the keys. */
static enum status images_delete(struct dml_foreign_keys *foreign_keys,
                                 const struct foreign_lookups *keys,
                                 const struct scan_batch *batch) {
    struct arena *arena = foreign_keys->arena;
    const struct arena_mark mark = arena_mark(arena);
    struct row_write *writes = arena_array(arena, struct row_write, batch->count);
    struct write_spec spec = {.table = keys->constraint->child, .writes = writes};
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct scan_row *row = &batch->rows[i];
        struct lookup_match match = lookup_keys_match(keys, row->ordinal, row->bytes, arena);
        if (match.first < match.end)
            writes[spec.count++] = (struct row_write){.kind = ROW_DELETE, .old_row = row->bytes};
    }
    enum status status = txn_write(foreign_keys->execution->context->txn, &spec, arena);
    arena_release(arena, &mark);
    return status;
}

/* Removes the images whose parents the writes have deleted or changed (MIRROR-5). */
static enum status shadow_follow(struct dml_foreign_keys *foreign_keys,
                                 const struct resolved_foreign_key *constraint,
                                 const struct write_spec *spec) {
    const struct exec_context *context = foreign_keys->execution->context;
    struct foreign_lookups keys;
    struct scan *scan;
    struct scan_batch batch;
    keys_of_children(foreign_keys, constraint, spec, &keys);
    if (keys.position_count == 0) return STATUS_OK;
    struct scan_spec wanted = lookup_keys_scan(&keys, 0, keys.position_count, foreign_keys->arena);
    wanted.lock_mode = LOCK_EXCLUSIVE;
    wanted.wait_policy = WAIT_NOWAIT;
    wanted.flags = 0;
    txn_begin_attempt(context->txn);
    enum status status = scan_open(context->txn, &wanted, foreign_keys->arena, &scan);
    if (status == STATUS_OK) {
        while (status == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK)
            status = images_delete(foreign_keys, &keys, &batch);
        scan_close(scan);
    }
    txn_end_attempt(context->txn);
    if (!image_is_refusal(context->txn, status)) return status == STATUS_END ? STATUS_OK : status;
    return image_mark_stale(context->cluster, context->waiter, constraint->child);
}

enum status dml_children_enforce(struct dml_foreign_keys *foreign_keys,
                                 const struct write_spec *spec) {
    for (uint32_t i = 0; i < foreign_keys->child_count; i++) {
        struct foreign_lookups keys;
        const struct resolved_foreign_key *constraint = &foreign_keys->children[i];
        keys_of_children(foreign_keys, constraint, spec, &keys);
        if (keys.position_count == 0) continue;
        if (foreign_keys->only_verifies) {
            const enum status verified = children_verify(foreign_keys, constraint, &keys);
            if (verified != STATUS_OK) return verified;
            continue;
        }
        /* A batch never mixes deletes with updates, and inserts contribute no keys. So the first
         * write with a key decides between the ON DELETE and the ON UPDATE action. */
        enum row_write_kind kind = spec->writes[keys.items[0].write].kind;
        uint8_t action = action_of(foreign_keys, constraint, kind);
        const bool refuses = refuses_children(foreign_keys, action);
        enum status status =
            refuses ? children_refuse(foreign_keys, constraint, &keys, action) : STATUS_OK;
        /* Expired children are locked and deleted only if no live one refuses (FOREIGN-KEY-9). */
        if (status == STATUS_OK && (!refuses || table_expires(constraint->child->definition)))
            status = children_change(foreign_keys, i, spec, &keys);
        if (status != STATUS_OK) return status;
    }
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < foreign_keys->shadow_count && status == STATUS_OK; i++)
        status = shadow_follow(foreign_keys, &foreign_keys->shadows[i], spec);
    return status;
}

enum status dml_children_restrict_early(const struct dml_sending *sending,
                                        const struct write_spec *spec) {
    struct dml_foreign_keys *foreign_keys = sending->foreign_keys;
    if (foreign_keys->child_count == 0 || spec->count == 0 || txn_is_in_attempt(sending->txn))
        return STATUS_OK;
    const enum row_write_kind kind = spec->writes[0].kind;
    /* The order matters to a DELETE only if it has to wait for one of its row's unique keys. So it
     * first tries without waiting, and pays for the early check only after it has met a lock. */
    if (kind == ROW_DELETE) txn_begin_optimistic_locking(sending->txn);
    const bool is_early =
        kind == ROW_UPDATE || (kind == ROW_DELETE && txn_is_row_by_row(sending->txn));
    if (spec->count != 1 || !is_early) return STATUS_OK;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < foreign_keys->child_count && status == STATUS_OK; i++) {
        const struct resolved_foreign_key *constraint = &foreign_keys->children[i];
        uint8_t action = action_of(foreign_keys, constraint, kind);
        /* A cascade may delete the children that a later foreign key would find. */
        if (foreign_key_action_writes(action) && kind == ROW_DELETE) break;
        if (foreign_key_action_writes(action)) continue;
        /* In a self-referencing table, the same write may also change the child. */
        if (constraint->child == foreign_keys->table) continue;
        struct foreign_lookups keys;
        keys_of_children(foreign_keys, constraint, spec, &keys);
        if (keys.position_count > 0)
            status = children_refuse(foreign_keys, constraint, &keys, action);
    }
    arena_reset(foreign_keys->arena);
    return status;
}

enum status dml_children_filter(struct dml_foreign_keys *foreign_keys,
                                const struct resolved_foreign_key *constraint,
                                struct write_spec *spec) {
    struct foreign_lookups keys;
    struct scan *scan;
    struct scan_batch batch;
    keys_of_children(foreign_keys, constraint, spec, &keys);
    if (keys.position_count == 0) return STATUS_OK;
    uint8_t action = action_of(foreign_keys, constraint, spec->writes[keys.items[0].write].kind);
    if (foreign_key_action_writes(action)) return STATUS_OK;
    uint8_t *is_refused = arena_alloc_zeroed(foreign_keys->arena, spec->count);
    enum status status = children_open(foreign_keys, constraint, &keys, LOCK_SHARED, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++)
            lookup_keys_mark(&keys,
                             lookup_keys_match(&keys, batch.rows[i].ordinal, batch.rows[i].bytes,
                                               foreign_keys->arena),
                             1, is_refused);
    scan_close(scan);
    if (status != STATUS_END) return status;
    dml_drop_refused(foreign_keys, constraint, ER_ROW_IS_REFERENCED_2, is_refused, spec);
    return STATUS_OK;
}

const struct table *dml_cascade_origin(const struct dml_foreign_keys *foreign_keys) {
    if (foreign_keys == NULL || foreign_keys->cause == NULL) return NULL;
    while (foreign_keys->cause != NULL) foreign_keys = foreign_keys->cause;
    return foreign_keys->table;
}

bool dml_has_delete_action(const struct dml_foreign_keys *foreign_keys) {
    for (uint32_t i = 0; i < foreign_keys->child_count; i++) {
        uint8_t action = action_of(foreign_keys, &foreign_keys->children[i], ROW_DELETE);
        if (foreign_key_action_writes(action)) return true;
    }
    return false;
}

bool dml_is_referenced(const struct execution *execution, const struct table *table,
                       uint32_t column) {
    struct slice name = table->definition->columns[column].name;
    for (uint32_t i = 0; i < table->child_key_count; i++) {
        const struct table_child_key *key = &table->child_keys[i];
        const struct table *child = schema_table_by_id(execution->context->schema, key->table_id);
        if (child == NULL) continue;
        const struct foreign_key_definition *foreign_key =
            &child->definition->foreign_keys[key->foreign_key];
        for (uint16_t p = 0; p < foreign_key->part_count; p++)
            if (slice_equal_nocase(foreign_key->parent_columns[p], name)) return true;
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
