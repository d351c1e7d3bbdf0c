/* foreign_key.c: writes a batch of rows, and checks that they have their parents.
 *
 * When a child row is written, we read its parent by key with a shared lock, which is held until
 * the transaction ends. When a parent key is deleted or changed, we read its children through the
 * child's index on the foreign key. RESTRICT requires that there are none. CASCADE and SET NULL
 * lock them exclusively and write them in a separate batch (foreign_key_action.c).
 * sql/dml/README.md explains why this needs no gap locks.
 *
 *   (FOREIGN-KEY-1) The parent lookups are sent together with the write of the children, which
 *       saves a round trip. In a self-referencing table they follow the write, because a row's
 *       parent may be in the same batch.
 *   (FOREIGN-KEY-2) Children are looked up after the parent is written. The scan sees all earlier
 *       writes of the transaction, but not the rows that the actions write while it runs.
 *   (FOREIGN-KEY-3) A batch counts as one change, so rows that reference each other can be inserted
 *       or deleted together. If such rows of an UPDATE or DELETE have spilled, all are written
 *       first. They are then read again to check their parents, and once more for their children.
 *   (FOREIGN-KEY-4) An ON UPDATE action acts as RESTRICT if the same cascade has already changed
 *       the child table. A cascade may be 15 actions deep.
 *   (FOREIGN-KEY-5) The keys of at most PIECE_WRITES writes are looked up at a time, because every
 *       request of a scan carries the whole list of keys.
 *   (FOREIGN-KEY-6) A foreign key that ALTER TABLE is still adding may yet be removed, so it must
 *       change no rows and refuse none. Each case in which it would is reported to the ALTER as a
 *       violation (V12). A write that sets a value for a key in state CONSTRAINT_UNUSED waits until
 *       the key has been added or removed.
 *   (FOREIGN-KEY-7) While a statement waits for a parent, the child's primary key is locked but the
 *       child is not written. InnoDB has not entered the child into the foreign key's index at that
 *       point, so the transaction that holds the parent can search that index without a deadlock.
 *       A row is therefore undone before it waits for a parent (X16). It is written first, because
 *       InnoDB waits for the row's keys and its old index entries before it locks the parent.
 *   (FOREIGN-KEY-8) If the referenced key is not unique, a child needs and locks any one parent.
 *       Deleting or changing a parent acts on all children with its key, even if another parent
 *       has that key too. Both are InnoDB's rules, and together they leave no child without a
 *       parent.
 *   (FOREIGN-KEY-9) A child may have a time to live, but a parent may not (X17). An expired child
 *       restricts nothing, and is deleted when its parent's key goes. A transaction with an earlier
 *       time could otherwise extend its life, and leave a child without a parent.
 *   (FOREIGN-KEY-10) An insert has no children to look for. If the table has no parents either, the
 *       write is the statement's last request, and may carry the commit (X24).
 *   (FOREIGN-KEY-11) An autocommit INSERT of one row locks its parents while it waits for its
 *       AUTO_INCREMENT value. The write is then the last request too. This order of locks cannot be
 *       observed, because the statement restarts at a conflict instead of waiting (X16). If a
 *       parent is missing, the row is written and checked as usual, so that the same error wins.
 */
#include "base/planted.h"
#include "cluster/counters.h"
#include "cluster/dictionary.h"
#include "cluster/expiry/expiry.h"
#include "sql/dml/copy.h"
#include "sql/dml/foreign_key_private.h"

#define PIECE_WRITES 1000u /* The most writes whose keys are looked up at a time (FOREIGN-KEY-5). */
/* The most parents for each key, on average, that a joint lookup of non-unique keys reads. */
#define PARENTS_PER_KEY 8u

/* ---- collecting the foreign keys of a table ---- */

static void open_parents(struct dml_foreign_keys *foreign_keys) {
    const struct table *table = foreign_keys->table;
    uint32_t count = table->definition->foreign_key_count;
    foreign_keys->parents =
        arena_array(foreign_keys->execution->arena, struct resolved_foreign_key, count);
    const struct exec_copy *copy = foreign_keys->execution->context->copy;
    for (uint32_t i = 0; i < count; i++) {
        if (copy != NULL && !copy->checked_keys[i]) continue;
        struct resolved_foreign_key *constraint =
            &foreign_keys->parents[foreign_keys->parent_count++];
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
    foreign_keys->virtuals = arena_array(arena, struct child_virtuals *, table->child_key_count);
    for (uint32_t i = 0; i < table->child_key_count; i++) {
        const struct table_child_key *child_key = &table->child_keys[i];
        const struct table *child = schema_table_by_id(schema, child_key->table_id);
        struct resolved_foreign_key *constraint =
            &foreign_keys->children[foreign_keys->child_count];
        bool is_resolved = child != NULL && foreign_key_resolve_tables(
                                                schema, child, child_key->foreign_key, constraint);
        if (!is_resolved) continue;
        if ((child->definition->options & TABLE_HIDDEN) == 0 ||
            constraint->foreign_key->state == CONSTRAINT_PUBLIC) {
            foreign_keys->batches[foreign_keys->child_count++] = NULL;
            continue;
        }
        if (foreign_keys->shadows == NULL)
            foreign_keys->shadows =
                arena_array(arena, struct resolved_foreign_key, table->child_key_count);
        foreign_keys->shadows[foreign_keys->shadow_count++] = *constraint;
    }
}

struct dml_foreign_keys *dml_foreign_keys_open(struct execution *execution,
                                               const struct table *table,
                                               const struct dml_foreign_keys *cause) {
    const struct exec_context *context = execution->context;
    bool has_some = table->definition->foreign_key_count + table->child_key_count > 0;
    bool is_due = context->copy != NULL ? context->copy->checked_keys != NULL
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

enum status dml_report_violation(struct execution *execution, enum mysql_error error,
                                 const struct resolved_foreign_key *constraint) {
    struct diagnostics *diagnostics = execution->eval->diagnostics;
    if (constraint->foreign_key->state == CONSTRAINT_UNVALIDATED) /* FOREIGN-KEY-6 */
        return txn_report_violation(execution->context->txn, constraint->child);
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

/* ---- parents ---- */

/* Returns the writes of `spec` from index `at` on, but at most PIECE_WRITES, which is how many keys
 * one foreign key lookup may carry (FOREIGN-KEY-5). */
static struct write_spec piece_at(const struct write_spec *spec, uint32_t at) {
    struct write_spec piece = *spec;
    piece.writes = spec->writes + at;
    piece.count = MIN(spec->count - at, PIECE_WRITES);
    return piece;
}

/* A lookup of the parents that one foreign key requires for a batch of writes. */
struct parent_lookup {
    struct foreign_lookups keys;
    struct txn *txn;
    struct arena *arena;
    enum lock_mode lock_mode;
    struct scan *scan;   /* NULL if there are no keys to look up. */
    uint32_t row_limit;  /* The limit of the scan, or 0. */
    uint8_t *is_refused; /* For each write, whether it needs a parent that was not found so far. */
    uint32_t write_count;
};

static void parent_keys(struct parent_lookup *lookup, const struct resolved_foreign_key *constraint,
                        const struct write_spec *spec, struct arena *arena) {
    const struct foreign_key_definition *foreign_key = constraint->foreign_key;
    *lookup = (struct parent_lookup){.keys = {.constraint = constraint, .target = LOOKUP_PARENTS},
                                     .arena = arena,
                                     .is_refused = arena_alloc_zeroed(arena, spec->count),
                                     .write_count = spec->count};
    for (uint32_t i = 0; i < spec->count; i++) {
        const struct row_write *write = &spec->writes[i];
        if (write->kind == ROW_DELETE ||
            lookup_key_is_unchanged(constraint->child->layout, foreign_key->columns,
                                    foreign_key->part_count, write, arena))
            continue;
        lookup->is_refused[i] =
            lookup_keys_add(&lookup->keys, write->row, i, arena) != STATUS_NOT_FOUND;
    }
    lookup_keys_finish(&lookup->keys, arena);
}

static bool lacks_parent(const struct parent_lookup *lookup) {
    return lookup->write_count > 0 && memchr(lookup->is_refused, 1, lookup->write_count) != NULL;
}

/* Opens the scan of `count` distinct positions from number `first` on. A non-unique key may have
 * any number of parents, so the scan is limited in order not to lock them all (FOREIGN-KEY-8). */
static enum status parent_scan_open(struct parent_lookup *lookup, uint32_t first, uint32_t count) {
    const struct foreign_lookups *keys = &lookup->keys;
    struct scan_spec spec = lookup_keys_scan(keys, first, count, lookup->arena);
    spec.lock_mode = lookup->lock_mode;
    spec.wait_policy = wait_policy_of(lookup->txn);
    /* Under READ COMMITTED, this flag leaves no lock on the key of a missing parent. */
    spec.locks_ranges = txn_releases_rejected(lookup->txn);
    if (!keys->constraint->is_parent_unique)
        spec.row_limit = count > 1 ? count * PARENTS_PER_KEY : lookup_keys_are_indexed(keys);
    lookup->row_limit = count > 1 ? spec.row_limit : 0;
    return scan_open(lookup->txn, &spec, lookup->arena, &lookup->scan);
}

static enum status parent_open(struct txn *txn, struct parent_lookup *lookup,
                               enum lock_mode lock_mode) {
    lookup->txn = txn;
    lookup->lock_mode = lock_mode;
    uint32_t count = lookup->keys.position_count;
    return count == 0 ? STATUS_OK : parent_scan_open(lookup, 0, count);
}

static enum status parent_lookup_start(struct txn *txn, struct parent_lookup *lookup) {
    const struct resolved_foreign_key *constraint = lookup->keys.constraint;
    /* ALTER TABLE is still adding this foreign key and may yet remove it. OLD_SCHEMA makes the
     * statement wait for the next dictionary version and run again (FOREIGN-KEY-6). */
    if (constraint->foreign_key->state == CONSTRAINT_UNUSED && lacks_parent(lookup))
        return STATUS_OLD_SCHEMA;
    return parent_open(txn, lookup, LOCK_SHARED);
}

static bool position_lacks_parent(const struct parent_lookup *lookup, uint32_t position) {
    const struct foreign_lookups *keys = &lookup->keys;
    for (uint32_t i = keys->firsts[position]; i < keys->firsts[position + 1]; i++)
        if (lookup->is_refused[keys->items[i].write]) return true;
    return false;
}

/* Reads and closes the scan that begins at distinct position `first`. Returns OK if the scan may
 * have stopped at its limit before it had reached all positions, and otherwise END or an error. */
static enum status parent_scan_read(struct parent_lookup *lookup, uint32_t first) {
    const struct foreign_lookups *keys = &lookup->keys;
    struct scan_batch batch;
    enum status status;
    uint64_t row_count = 0;
    while ((status = scan_next(lookup->scan, &batch)) == STATUS_OK) {
        for (uint32_t i = 0; i < batch.count; i++) {
            const struct scan_row *row = &batch.rows[i];
            lookup_keys_mark(
                keys, lookup_keys_match(keys, first + row->ordinal, row->bytes, lookup->arena), 0,
                lookup->is_refused);
        }
        row_count += batch.count;
    }
    scan_close(lookup->scan);
    lookup->scan = NULL;
    bool is_cut_short = lookup->row_limit != 0 && row_count >= lookup->row_limit;
    return status == STATUS_END && is_cut_short ? STATUS_OK : status;
}

/* Receives the parents. If some keys have so many that the scan has reached its limit, the keys
 * that are left are looked up one at a time. */
static enum status parent_lookup_finish(struct parent_lookup *lookup) {
    enum status status = lookup->scan == NULL ? STATUS_END : parent_scan_read(lookup, 0);
    for (uint32_t i = 0; i < lookup->keys.position_count && status == STATUS_OK; i++) {
        if (!position_lacks_parent(lookup, i)) continue;
        status = parent_scan_open(lookup, i, 1);
        if (status == STATUS_OK) status = parent_scan_read(lookup, i);
        if (status == STATUS_END) status = STATUS_OK;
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
        parent_keys(&lookups[i], constraint, spec, foreign_keys->arena);
        status = parent_lookup_start(sending->txn, &lookups[i]);
    }
    return status;
}

static enum status parent_lookups_finish(struct dml_foreign_keys *foreign_keys,
                                         struct parent_lookup *lookups) {
    for (uint32_t i = 0; i < foreign_keys->parent_count; i++) {
        enum status status = parent_lookup_finish(&lookups[i]);
        if (status == STATUS_OK && lacks_parent(&lookups[i]))
            status = dml_report_violation(foreign_keys->execution, ER_NO_REFERENCED_ROW_2,
                                          lookups[i].keys.constraint);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

static struct parent_lookup *lookups_new(const struct dml_foreign_keys *foreign_keys) {
    return arena_alloc_zeroed(foreign_keys->arena,
                              (foreign_keys->parent_count + 1) * sizeof(struct parent_lookup));
}

enum status dml_parents_read(struct txn *txn, const struct resolved_foreign_key *constraint,
                                const struct write_spec *spec, enum lock_mode lock_mode,
                                struct arena *arena) {
    enum status status = STATUS_OK;
    for (uint32_t at = 0; at < spec->count && status == STATUS_OK; at += PIECE_WRITES) {
        const struct write_spec piece = piece_at(spec, at);
        struct parent_lookup lookup;
        parent_keys(&lookup, constraint, &piece, arena);
        status = parent_open(txn, &lookup, lock_mode);
        if (status == STATUS_OK) status = parent_lookup_finish(&lookup);
        lookups_close(&lookup, 1);
        if (status == STATUS_OK && lacks_parent(&lookup)) status = STATUS_NOT_FOUND;
    }
    return status;
}

enum status dml_parents_find(struct txn *txn, const struct resolved_foreign_key *constraint,
                             const struct write_spec *spec, struct arena *arena) {
    return dml_parents_read(txn, constraint, spec, LOCK_NONE, arena);
}

enum status dml_parents_lock(struct txn *txn, const struct schema *schema,
                             const struct write_spec *spec, struct arena *arena,
                             uint32_t *violated_out) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < spec->table->definition->foreign_key_count && status == STATUS_OK;
         i++) {
        struct resolved_foreign_key constraint;
        if (!foreign_key_resolve_tables(schema, spec->table, i, &constraint))
            constraint.parent = NULL;
        status = dml_parents_read(txn, &constraint, spec, LOCK_SHARED, arena);
        *violated_out = i;
    }
    return status;
}

/* ---- parents that are locked before the write (FOREIGN-KEY-11) ---- */

bool dml_parents_are_known(const struct dml_foreign_keys *foreign_keys, uint32_t unknown_column) {
    for (uint32_t i = 0; i < foreign_keys->parent_count; i++) {
        const struct foreign_key_definition *key = foreign_keys->parents[i].foreign_key;
        if (key->state != CONSTRAINT_PUBLIC) return false; /* FOREIGN-KEY-6 */
        for (uint16_t part = 0; part < key->part_count; part++)
            if (key->columns[part] == unknown_column) return false;
    }
    return foreign_keys->parent_count > 0;
}

enum status dml_parents_begin(struct dml_foreign_keys *foreign_keys, struct slice row) {
    struct txn *txn = foreign_keys->execution->context->txn;
    const struct row_write write = {.kind = ROW_INSERT, .row = row};
    const struct write_spec spec = {.writes = &write, .count = 1};
    enum status status = STATUS_OK;
    foreign_keys->early_lookups = lookups_new(foreign_keys);
    for (uint32_t i = 0; i < foreign_keys->parent_count && status == STATUS_OK; i++) {
        struct parent_lookup *lookup = &foreign_keys->early_lookups[i];
        parent_keys(lookup, &foreign_keys->parents[i], &spec, foreign_keys->arena);
        status = parent_open(txn, lookup, LOCK_SHARED);
    }
    return status;
}

enum status dml_parents_end(struct dml_foreign_keys *foreign_keys, enum status status) {
    bool has_all = true;
    for (uint32_t i = 0; i < foreign_keys->parent_count && status == STATUS_OK; i++) {
        status = parent_lookup_finish(&foreign_keys->early_lookups[i]);
        has_all &= !lacks_parent(&foreign_keys->early_lookups[i]);
    }
    lookups_close(foreign_keys->early_lookups, foreign_keys->parent_count);
    arena_reset(foreign_keys->arena);
    foreign_keys->early_lookups = NULL;
    foreign_keys->holds_parents = status == STATUS_OK && has_all;
    return status;
}

/* ---- IGNORE ---- */

void dml_drop_refused(struct dml_foreign_keys *foreign_keys,
                      const struct resolved_foreign_key *constraint, enum mysql_error error,
                      const uint8_t *is_refused, struct write_spec *spec) {
    struct row_write *writes = (struct row_write *)(uintptr_t)spec->writes;
    uint32_t kept = 0;
    if (constraint->foreign_key->state == CONSTRAINT_UNVALIDATED) return; /* FOREIGN-KEY-6 */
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
    struct foreign_lookups wanted = {.constraint = constraint, .target = LOOKUP_PARENTS};
    /* A foreign key from the referenced columns to themselves yields the row's own key. */
    struct foreign_key_definition to_itself = *constraint->foreign_key;
    struct resolved_foreign_key reflexive = *constraint;
    to_itself.columns = constraint->parent_columns;
    reflexive.foreign_key = &to_itself;
    struct foreign_lookups own = {.constraint = &reflexive, .target = LOOKUP_PARENTS};
    return lookup_keys_add(&wanted, row, 0, arena) == STATUS_OK &&
           lookup_keys_add(&own, row, 0, arena) == STATUS_OK &&
           slice_equal(wanted.items->position, own.items->position) &&
           slice_equal(wanted.items->rest, own.items->rest);
}

static enum status filter_by_parent(struct dml_foreign_keys *foreign_keys,
                                    const struct resolved_foreign_key *constraint,
                                    struct write_spec *spec) {
    struct parent_lookup lookup;
    parent_keys(&lookup, constraint, spec, foreign_keys->arena);
    enum status status = parent_lookup_start(foreign_keys->execution->context->txn, &lookup);
    if (status == STATUS_OK) status = parent_lookup_finish(&lookup);
    lookups_close(&lookup, 1);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; constraint->parent == foreign_keys->table && i < spec->count; i++)
        if (lookup.is_refused[i] &&
            is_own_parent(constraint, spec->writes[i].row, foreign_keys->arena))
            lookup.is_refused[i] = 0;
    dml_drop_refused(foreign_keys, constraint, ER_NO_REFERENCED_ROW_2, lookup.is_refused, spec);
    return STATUS_OK;
}

static enum status filter_piece(struct dml_foreign_keys *foreign_keys, struct write_spec *piece) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < foreign_keys->parent_count && status == STATUS_OK; i++)
        status = filter_by_parent(foreign_keys, &foreign_keys->parents[i], piece);
    for (uint32_t i = 0; i < foreign_keys->child_count && status == STATUS_OK; i++)
        status = dml_children_filter(foreign_keys, &foreign_keys->children[i], piece);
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
    struct parent_lookup *lookups = lookups_new(foreign_keys);
    /* A write that meets an expired row undoes its first try, which would end waiting lookups. */
    const bool writes_first = unwritten != NULL && table_expires(unwritten->table->definition);
    enum status status =
        writes_first ? txn_write(sending->txn, unwritten, sending->arena) : STATUS_OK;
    if (status == STATUS_OK)
        status =
            parent_lookups_start(foreign_keys, sending, piece, PARENTS_IN_OTHER_TABLES, lookups);
    if (status == STATUS_OK && unwritten != NULL && !writes_first)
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
    if (spec->writes[0].kind != ROW_UPDATE && (spec->count > 1 || !txn_is_row_by_row(txn)))
        return check_all_parents(sending, spec, spec);
    enum status status = spec->count == 1 ? try_row(sending, spec) : STATUS_LOCK_NOWAIT;
    if (status != STATUS_LOCK_NOWAIT) return status;
    status = check_all_parents(sending, spec, NULL);
    return status == STATUS_OK ? txn_write(txn, spec, sending->arena) : status;
}

static enum status enforce_all_children(struct dml_foreign_keys *foreign_keys,
                                        const struct write_spec *spec) {
    enum status status = STATUS_OK;
    uint32_t step = dml_children_follow_singly(foreign_keys, spec) ? 1 : PIECE_WRITES;
    for (uint32_t at = 0; at < spec->count && status == STATUS_OK; at += step) {
        struct write_spec piece = piece_at(spec, at);
        piece.count = MIN(piece.count, step);
        status = dml_children_enforce(foreign_keys, &piece);
        arena_reset(foreign_keys->arena);
    }
    return status;
}

static bool only_inserts(const struct write_spec *spec) {
    for (uint32_t i = 0; i < spec->count; i++)
        if (spec->writes[i].kind != ROW_INSERT) return false;
    return true;
}

/* Writes and commits a row whose parents are locked (FOREIGN-KEY-11). If the commit aborts, the row
 * is written by a new transaction, which must lock the parents again. */
static enum status send_after_parents(const struct dml_sending *sending,
                                      const struct write_spec *spec) {
    struct txn *txn = sending->txn;
    const uint64_t holder = txn_numbers_of(txn).number;
    struct write_spec last = *spec;
    last.extent = WRITE_AFTER_LOCKS;
    const enum status status = txn_write(txn, &last, sending->arena);
    if (status != STATUS_OK || txn_may_have_committed(txn)) return status;
    if (txn_numbers_of(txn).number == holder || PLANTED(TRUST_LOST_PARENTS)) return STATUS_OK;
    return check_all_parents(sending, spec, NULL);
}

static enum status send_with_foreign_keys(const struct dml_sending *sending,
                                          const struct write_spec *spec) {
    struct dml_foreign_keys *foreign_keys = sending->foreign_keys;
    if (spec->extent == WRITE_WHOLE_STATEMENT && sending->mirror == NULL) {
        if (foreign_keys->holds_parents) return send_after_parents(sending, spec);
        if (foreign_keys->parent_count == 0 && only_inserts(spec))
            return txn_write(sending->txn, spec, sending->arena); /* FOREIGN-KEY-10 */
    }
    struct write_spec whole = *spec;
    whole.extent = WRITE_PART;
    enum status status = dml_children_restrict_early(sending, spec);
    if (status == STATUS_OK) status = send_children(sending, &whole);
    /* Ends a caller's speculative attempt, in which nothing waits for locks, because CASCADE and
     * SET NULL may have to wait. */
    if (status == STATUS_OK) txn_end_attempt(sending->txn);
    /* The images are written before the actions run, because those may change the same rows. */
    if (status == STATUS_OK && sending->mirror != NULL)
        status = dml_mirror_writes(sending->mirror, spec);
    return status == STATUS_OK ? enforce_all_children(foreign_keys, spec) : status;
}

static struct write_spec spec_of(const struct dml_batch *batch) {
    return (struct write_spec){
        .table = batch->table, .writes = batch->writes, .count = batch->count};
}

static enum status batch_check_parents(const struct dml_batch *batch) {
    const struct dml_sending sending = {batch->execution->context->txn, batch->foreign_keys,
                                        batch->arena, NULL};
    const struct write_spec spec = spec_of(batch);
    return check_all_parents(&sending, &spec, NULL);
}

static enum status visit_parents(struct dml_batch *batch) { return batch_check_parents(batch); }

static enum status visit_children(struct dml_batch *batch) {
    const struct write_spec spec = spec_of(batch);
    return enforce_all_children(batch->foreign_keys, &spec);
}

enum status dml_foreign_keys_catch_up(struct dml_batch *batch) {
    enum status status = dml_batch_revisit(batch, batch->unchecked, visit_parents);
    if (status == STATUS_OK) status = dml_batch_revisit(batch, batch->unchecked, visit_children);
    return status == STATUS_OK ? STATUS_OK : exec_report_failure(batch->execution, status);
}

enum status dml_foreign_keys_verify(const struct dml_batch *batch) {
    const struct write_spec spec = spec_of(batch);
    const enum status status = batch_check_parents(batch);
    batch->foreign_keys->only_verifies = true;
    return status == STATUS_OK ? enforce_all_children(batch->foreign_keys, &spec) : status;
}

static enum status send_mirrored(const struct dml_sending *sending, const struct write_spec *spec) {
    struct write_spec part = *spec;
    part.extent = WRITE_PART; /* The images must commit together with the rows. */
    enum status status = txn_write(sending->txn, &part, sending->arena);
    return status == STATUS_OK ? dml_mirror_writes(sending->mirror, spec) : status;
}

enum status dml_send(const struct dml_sending *sending, const struct write_spec *spec) {
    if (sending->foreign_keys == NULL && sending->mirror == NULL)
        return txn_write(sending->txn, spec, sending->arena);
    struct write_list made = {0};
    struct write_spec noted = *spec;
    noted.made_out = &made; /* The mirror repeats the deletions of expired rows too. */
    return sending->foreign_keys != NULL ? send_with_foreign_keys(sending, &noted)
                                         : send_mirrored(sending, &noted);
}
