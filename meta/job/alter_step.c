/* alter_step.c: the intermediate table definitions of an ALTER TABLE that rewrites no rows.
 *
 * The change has one commit point. The steps before it do everything that can fail, and add only
 * things that no client sees. The steps after it only remove what no client sees any more. Any two
 * adjacent definitions are compatible, because SQL daemons may use both at the same time (V3). The
 * index states are those of F1 (Rae et al., "Online, Asynchronous Schema Change in F1", PVLDB
 * 2013). job_alter.c executes the steps.
 *
 *                        prepare                                   commit       clean up
 *     new ordered index  write-only ------------------> (built)    public
 *     new unique index   delete-only -> write-only ---> (built)    public
 *       on a large table loading -----> write-only ---> (built)    public
 *     new constraint                                    pending    public
 *     new column         (hidden, if a new index needs it)         public
 *     dropped index      public                                    write-only   delete-only, absent
 *     everything else    unchanged                                 changed
 *
 * A GLOBAL index has the states of a unique one, because it has an index table too.
 * An index is built only while new constraints are validated. A rollback is a cleanup without a
 * commit, which removes the new constraints, and then the new indexes.
 *
 *   (ALTER-STEP-1) A definition before the commit shows exactly the table from before the ALTER.
 *   (ALTER-STEP-2) A hidden new column is generated from a constant, its value in the existing
 *       rows. Writers therefore maintain it like the expression of a functional index.
 *   (ALTER-STEP-3) An index that is not public is invisible exactly if the commit has dropped it.
 *       Writers can thus tell it from a new index, which refuses no write (V12).
 *   (ALTER-STEP-4) A rollback leaves the hidden new columns. Dropping a column invalidates the
 *       plans of running statements, so it needs the table lock, which a rollback does not have.
 *       The next ALTER TABLE drops them (ALTER-SLOTS-1).
 */
#include <inttypes.h>

#include "meta/job/job.h"
#include "meta/state/physical_table.h"

/* Gives the definition a private array of indexes with room for `more`, and returns it. */
static struct index_definition *own_indexes(struct table_definition *definition, uint32_t more,
                                            struct arena *arena) {
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, definition->index_count + more);
    memcpy(indexes, definition->indexes, definition->index_count * sizeof *indexes);
    definition->indexes = indexes;
    return indexes;
}

/* ---- the columns of a definition ---- */

/* Takes column numbers of `from`, and returns the numbers that the same columns have in `to`. */
static const uint16_t *columns_moved(const uint16_t *columns, uint32_t count,
                                     const struct table_definition *from,
                                     const struct table_definition *to, struct arena *arena) {
    uint16_t *moved = arena_array(arena, uint16_t, count);
    for (uint32_t i = 0; i < count; i++)
        moved[i] = (uint16_t)table_same_column(from, columns[i], to);
    return moved;
}

/* Turns a new column into a hidden one that is generated from its default, so that it can be
 * indexed before the commit. Returns false if the default has no exact literal. */
static bool hide_column(struct column_definition *column, uint32_t slot, struct arena *arena) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    const struct value *value = &column->absent_value;
    bool is_null = value_is_null(value);
    if ((column->options & COLUMN_GENERATED) != 0) return false;
    if (!is_null && !column_kind_is_integer(column->type.kind)) return false;
    *column = (struct column_definition){
        .name = slice_of_text(arena_printf(arena, COLUMN_UNCOMMITTED_PREFIX "%" PRIu32, slot)),
        .type = column->type,
        .options = COLUMN_HIDDEN | COLUMN_GENERATED_STORED,
        .default_value = value_null(),
        .absent_value = *value,
        .default_text =
            is_null ? SLICE_LITERAL("NULL") : arena_copy(arena, value_text(value, memory))};
    return true;
}

/* Gives `next`, a copy of `now`, the listed columns. They keep the positions that they have in
 * `now`, except for the row id, which stays last. Returns false if the row format is full. */
static bool set_columns(struct table_definition *next, const struct table_definition *now,
                        const struct column_definition *columns, const int32_t *sources,
                        struct arena *arena) {
    next->columns = columns;
    if (table_inherit_slots(next, now, sources, arena) != STATUS_OK) return false;
    struct index_definition *indexes = own_indexes(next, 0, arena);
    indexes[0] = alter_index_moved(&indexes[0], now, next, arena);
    return true;
}

/* Adds all new columns of `target` to `next` as hidden ones, at the positions in the stored row
 * that `target` gives them. Returns false if that is not possible. */
static bool add_hidden_columns(struct table_definition *next, const struct table_definition *now,
                               const struct table_definition *target, struct arena *arena) {
    /* A rollback must be able to drop the columns again, which needs a free row format version. */
    if (table_row_version(target) != table_row_version(now) ||
        table_row_version(now) == TABLE_ROW_VERSIONS_MAX)
        return false;
    uint32_t first_slot = table_slot_count(now), count = table_slot_count(target) - first_slot;
    uint32_t first = now->column_count - (table_row_id_column(now) >= 0);
    next->column_count = (uint16_t)(now->column_count + count);
    struct column_definition *columns =
        arena_array(arena, struct column_definition, next->column_count);
    int32_t *sources = arena_array(arena, int32_t, next->column_count);
    for (uint32_t i = 0; i < now->column_count; i++) {
        columns[i < first ? i : i + count] = now->columns[i];
        sources[i < first ? i : i + count] = (int32_t)i;
    }
    for (uint32_t i = 0; i < target->column_count; i++) {
        uint32_t slot = table_slot_of(target, i), place = first + slot - first_slot;
        if (slot < first_slot) continue;
        columns[place] = target->columns[i];
        sources[place] = -1;
        if (!hide_column(&columns[place], slot, arena)) return false;
    }
    return set_columns(next, now, columns, sources, arena);
}

/* ---- the steps before the commit point ---- */

static bool is_missing(const struct table_definition *now, const struct index_definition *index) {
    return table_secondary_index(now, index->id) == NULL;
}

static bool needs_new_columns(const struct table_definition *now,
                              const struct table_definition *target) {
    for (uint32_t i = 1; i < target->index_count; i++)
        for (uint32_t p = 0; p < target->indexes[i].part_count; p++)
            if (table_same_column(target, target->indexes[i].parts[p].column, now) < 0) return true;
    return false;
}

/* Appends the new indexes of `target` to `next`, which is a copy of `now`, in their first states.
 * Returns false if their columns cannot be added before the commit. */
static bool add_indexes(struct table_definition *next, const struct table_definition *now,
                        const struct table_definition *target, struct arena *arena) {
    if (needs_new_columns(now, target) && !add_hidden_columns(next, now, target, arena))
        return false;
    struct index_definition *indexes = own_indexes(next, target->index_count, arena);
    for (uint32_t i = 1; i < target->index_count; i++) {
        if (!is_missing(now, &target->indexes[i])) continue;
        struct index_definition *index = &indexes[next->index_count++];
        *index = alter_index_moved(&target->indexes[i], target, next, arena);
        index->state = index_has_table(index) ? INDEX_DELETE_ONLY : INDEX_WRITE_ONLY;
        index->is_invisible = 0; /* Until it is public, this flag would mean "being dropped". */
    }
    return true;
}

/* Moves the new indexes that are in the state `from` to the state `to`. Returns whether there are
 * any. */
static bool move_indexes(struct table_definition *next, const struct table_definition *target,
                         enum index_state from, enum index_state to, struct arena *arena) {
    struct index_definition *indexes = own_indexes(next, 0, arena);
    bool has_moved = false;
    for (uint32_t i = 1; i < next->index_count; i++) {
        if (indexes[i].state != from || is_missing(target, &indexes[i])) continue;
        indexes[i].state = (uint8_t)to;
        has_moved = true;
    }
    return has_moved;
}

static void add_checks(struct table_definition *next, const struct table_definition *target,
                       struct arena *arena) {
    struct check_definition *checks =
        arena_array(arena, struct check_definition, next->check_count + target->check_count);
    for (uint32_t i = 0; i < next->check_count; i++) checks[i] = next->checks[i];
    for (uint32_t i = 0; i < target->check_count; i++) {
        const struct check_definition *check = &target->checks[i];
        if (check->state == CONSTRAINT_PUBLIC) continue;
        /* With is_enforced unset, this is ALTER CHECK .. ENFORCED, so replace the old check. */
        uint32_t place = check->is_enforced ? next->check_count : 0;
        while (place < next->check_count && !slice_equal(checks[place].name, check->name)) place++;
        if (place == next->check_count) next->check_count++;
        checks[place] = *check;
    }
    next->checks = checks;
}

static void add_foreign_keys(struct table_definition *next, const struct table_definition *target,
                             struct arena *arena) {
    struct foreign_key_definition *keys = arena_array(
        arena, struct foreign_key_definition, next->foreign_key_count + target->foreign_key_count);
    for (uint32_t i = 0; i < next->foreign_key_count; i++) keys[i] = next->foreign_keys[i];
    for (uint32_t i = 0; i < target->foreign_key_count; i++) {
        struct foreign_key_definition key = target->foreign_keys[i];
        if (key.state == CONSTRAINT_PUBLIC || key.state == CONSTRAINT_TRUSTED) continue;
        key.columns = columns_moved(key.columns, key.part_count, target, next, arena);
        keys[next->foreign_key_count++] = key;
    }
    next->foreign_keys = keys;
}

static bool lacks_indexes(const struct table_definition *now,
                          const struct table_definition *target) {
    for (uint32_t i = 1; i < target->index_count; i++)
        if (is_missing(now, &target->indexes[i])) return true;
    return false;
}

/* Returns whether all statements must enforce the new constraints before the ALTER commits. */
static bool enforces_early(const struct table_definition *target) {
    return table_has_constraint(target, CONSTRAINT_UNVALIDATED) ||
           table_has_constraint(target, CONSTRAINT_UNUSED);
}

bool alter_prepare(const struct table_definition *now, const struct table_definition *target,
                   struct arena *arena, struct table_definition *next_out) {
    *next_out = *now;
    if (lacks_indexes(now, target)) {
        bool is_added = add_indexes(next_out, now, target, arena);
        CHECK(is_added); /* alter_may_prepare checked this when the job began. */
        physical_follow(next_out, target, now, arena);
        return true;
    }
    if (move_indexes(next_out, target, INDEX_DELETE_ONLY, INDEX_WRITE_ONLY, arena)) return true;
    if (move_indexes(next_out, target, INDEX_LOADING, INDEX_WRITE_ONLY, arena)) return true;
    if (!enforces_early(target) || table_has_pending_constraints(now)) return false;
    (void)move_indexes(next_out, target, INDEX_WRITE_ONLY, INDEX_BUILT, arena);
    add_checks(next_out, target, arena);
    add_foreign_keys(next_out, target, arena);
    return true;
}

void alter_prepare_load(struct table_definition *next, const struct table_definition *target,
                        struct arena *arena) {
    (void)move_indexes(next, target, INDEX_DELETE_ONLY, INDEX_LOADING, arena);
}

bool alter_has_unfilled(const struct table_definition *now, const struct table_definition *target,
                        enum index_filler filler) {
    bool has_some = false;
    for (uint32_t i = 1; i < now->index_count; i++) {
        const struct index_definition *index = &now->indexes[i];
        if (is_missing(target, index)) continue;
        if (index->state == INDEX_LOADING) return filler == FILLER_REQUESTER;
        /* No backfill starts until all new indexes are write-only. */
        if (index->state == INDEX_DELETE_ONLY) return false;
        bool is_own =
            filler == FILLER_SHARDS ? index->kind != INDEX_INVERTED : index_has_table(index);
        has_some |= is_own && index->state == INDEX_WRITE_ONLY;
    }
    return has_some;
}

/* ---- whether new indexes and constraints can be built before the commit ---- */

/* Returns whether a column's values compare and sort alike under both types. */
static bool order_is_kept(const struct column_type *from, const struct column_type *to) {
    return from->flags == to->flags && from->collation == to->collation;
}

/* Returns whether each new index has the same keys before and after the commit. */
static bool keys_are_kept(const struct table_definition *now,
                          const struct table_definition *target) {
    for (uint32_t i = 1; i < target->index_count; i++)
        for (uint32_t p = 0; p < target->indexes[i].part_count; p++) {
            uint32_t column = target->indexes[i].parts[p].column;
            int32_t old = table_same_column(target, column, now);
            if (old >= 0 && !order_is_kept(&now->columns[old].type, &target->columns[column].type))
                return false;
        }
    return true;
}

static bool name_is_kept(const struct table_definition *now, const struct table_definition *target,
                         int32_t column) {
    int32_t old = column < 0 ? -1 : table_same_column(target, (uint32_t)column, now);
    return old >= 0 && slice_equal(now->columns[old].name, target->columns[column].name) &&
           now->columns[old].type.collation == target->columns[column].type.collation &&
           slice_equal(now->columns[old].default_text, target->columns[column].default_text);
}

/* Returns whether the column names in the new constraints mean the same before the commit. The
 * controller cannot parse a CHECK condition, so it assumes that one names every column. */
static bool names_are_kept(const struct table_definition *now,
                           const struct table_definition *target) {
    bool has_check = false;
    for (uint32_t i = 0; i < target->check_count; i++)
        has_check |= target->checks[i].state != CONSTRAINT_PUBLIC;
    for (uint32_t i = 0; has_check && i < table_visible_column_count(target); i++)
        if (!name_is_kept(now, target, (int32_t)i)) return false;
    for (uint32_t i = 0; i < target->foreign_key_count; i++) {
        const struct foreign_key_definition *key = &target->foreign_keys[i];
        bool is_early = key->state != CONSTRAINT_PUBLIC && key->state != CONSTRAINT_TRUSTED;
        bool is_own_parent =
            slice_equal(key->database, now->database) && slice_equal(key->table, now->name);
        for (uint32_t p = 0; is_early && p < key->part_count; p++) {
            /* If the column is renamed too, a violation's error would show the wrong name. */
            if (key->state == CONSTRAINT_UNVALIDATED && !name_is_kept(now, target, key->columns[p]))
                return false;
            if (is_own_parent &&
                !name_is_kept(now, target, table_find_column(target, key->parent_columns[p])))
                return false;
        }
    }
    return true;
}

static uint32_t partition_count(const struct table_definition *table) {
    return table->partitioning == NULL ? 0 : table->partitioning->count;
}

bool alter_may_prepare(const struct table_definition *now, const struct table_definition *target,
                       struct arena *arena) {
    struct table_definition prepared = *now;
    if (!lacks_indexes(now, target) && !enforces_early(target)) return true;
    if (partition_count(now) != partition_count(target) || !keys_are_kept(now, target) ||
        !names_are_kept(now, target) || !add_indexes(&prepared, now, target, arena) ||
        table_slot_count(&prepared) == TABLE_SLOT_COUNT_MAX)
        return false;
    add_checks(&prepared, target, arena);
    add_foreign_keys(&prepared, target, arena);
    return table_check(&prepared) == STATUS_OK;
}

/* ---- committing and cleaning up ---- */

/* Moves an index that is being dropped to its next state. Returns false if it disappears. */
static bool index_recede(struct index_definition *index) {
    bool is_complete = index->state == INDEX_PUBLIC || index->state == INDEX_BUILT;
    if (index->state == INDEX_DELETE_ONLY || index->state == INDEX_LOADING ||
        (!is_complete && !index_has_table(index)))
        return false;
    index->state = is_complete ? INDEX_WRITE_ONLY : INDEX_DELETE_ONLY;
    return true;
}

struct table_definition alter_commit(const struct table_definition *now,
                                     const struct table_definition *target, struct arena *arena) {
    struct table_definition next = table_with_pending(target, arena);
    struct index_definition *indexes = own_indexes(&next, now->index_count, arena);
    for (uint32_t i = 1; i < now->index_count; i++) {
        if (!is_missing(target, &now->indexes[i])) continue;
        indexes[next.index_count] = alter_index_moved(&now->indexes[i], now, target, arena);
        /* The flag lets writers tell a dropped index from one that is being built. */
        indexes[next.index_count].is_invisible = 1;
        next.index_count += index_recede(&indexes[next.index_count]);
    }
    physical_follow(&next, target, now, arena);
    return next;
}

bool alter_clean_up(const struct table_definition *now, uint32_t first_gone_id, struct arena *arena,
                    struct table_definition *next_out) {
    *next_out = table_without_pending(now, arena);
    if (table_has_pending_constraints(now)) return true;
    struct index_definition *indexes = own_indexes(next_out, 0, arena);
    uint32_t going_count = 0;
    next_out->index_count = 1;
    for (uint32_t i = 1; i < now->index_count; i++) {
        struct index_definition index = now->indexes[i];
        bool is_going = index.state != INDEX_PUBLIC || index.id >= first_gone_id;
        going_count += is_going;
        if (is_going && !index_recede(&index)) continue;
        indexes[next_out->index_count++] = index;
    }
    physical_follow(next_out, now, now, arena);
    return going_count > 0;
}
