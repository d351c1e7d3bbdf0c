/* alter.c: the intermediate table definitions of an online ALTER TABLE.
 *
 * This file decides whether a change can leave the stored rows as they are, and computes the
 * sequence of definitions that leads to the target. Any two adjacent definitions are compatible,
 * because SQL daemons may use both at the same time (V3). The index states are those of F1 (Rae et
 * al., "Online, Asynchronous Schema Change in F1", PVLDB 2013). job.c executes the steps.
 *
 *     new ordered index    write-only ---(shards backfill)--------------------> public
 *     new unique index     delete-only -> write-only -(shards, SQL daemon)----> public
 *     dropped index        write-only -> (unique: delete-only) -> absent
 *     columns and options  change in the first step
 *     new constraints      follow their indexes (constraint.c)
 */
#include "meta/job_private.h"
#include "row/text/collation.h"

/* ---- changes that need no copy of the rows ---- */

/* Rows store ENUM and SET values by position, so new members may only be appended. */
static bool members_are_kept(const struct column_type *from, const struct column_type *to) {
    if (from->member_count > to->member_count) return false;
    for (uint32_t i = 0; i < from->member_count; i++) {
        if (!slice_equal(from->members[i], to->members[i])) return false;
    }
    return true;
}

/* Returns whether the values of `from` have the same stored bytes and the same index keys in `to`.
 */
static bool type_is_kept(const struct column_type *from, const struct column_type *to) {
    return from->kind == to->kind && from->flags == to->flags && from->precision == to->precision &&
           from->scale == to->scale && from->collation == to->collation && from->srid == to->srid &&
           from->length <= to->length && members_are_kept(from, to);
}

static bool fixed_width_is_kept(const struct column_type *from, const struct column_type *to) {
    if (from->kind == COLUMN_BINARY || from->kind == COLUMN_BIT) return from->length == to->length;
    if (from->kind == COLUMN_ENUM) return (from->member_count < 256) == (to->member_count < 256);
    if (from->kind == COLUMN_SET) return (from->member_count + 7) / 8 == (to->member_count + 7) / 8;
    return true;
}

/* Returns whether a column of `now` is part of an index or chooses the partition. */
static bool column_is_keyed(const struct table_definition *now, uint32_t column) {
    for (uint32_t i = 0; i < now->index_count; i++)
        for (uint32_t p = 0; p < now->indexes[i].part_count; p++)
            if (now->indexes[i].parts[p].column == column) return true;
    return partitioning_has_column(now->partitioning, column);
}

/* Returns whether every string of the type `from` has the same bytes in the collation of `to`. */
static bool text_is_kept(const struct column_type *from, const struct column_type *to) {
    if (!column_kind_is_text(from->kind) || from->kind != to->kind) return false;
    uint8_t before = collation_charset(from->collation)->id;
    uint8_t after = collation_charset(to->collation)->id;
    return before == after || (before == CHARSET_UTF8MB3 && after == CHARSET_UTF8MB4);
}

/* Returns whether the stored values of a column are valid for the type `to`. Nullability and the
 * collation are part of index keys, so only a column without keys may change them. */
static bool column_is_kept(const struct table_definition *now, uint32_t column,
                           const struct column_type *to) {
    struct column_type from = now->columns[column].type;
    if (!column_is_keyed(now, column)) {
        if (column_type_is_nullable(to)) from.flags &= (uint8_t)~COLUMN_NOT_NULL;
        if (text_is_kept(&from, to)) from.collation = to->collation;
    }
    return type_is_kept(&from, to) && fixed_width_is_kept(&from, to);
}

/* Returns whether `target` can read the stored rows. A column that has an index cannot be dropped,
 * because the index must be maintained until the last step, in case the change is rolled back. */
static bool columns_are_kept(const struct table_definition *now,
                             const struct table_definition *target, struct arena *arena) {
    int32_t *sources = arena_array(arena, int32_t, target->column_count);
    for (uint32_t i = 0; i < target->column_count; i++) {
        sources[i] = table_same_column(target, i, now);
        const struct column_definition *column = &target->columns[i];
        bool is_readable =
            sources[i] >= 0
                ? column_is_kept(now, (uint32_t)sources[i], &column->type)
                : column_type_is_nullable(&column->type) || !value_is_null(&column->absent_value);
        if (!is_readable) return false;
    }
    for (uint32_t i = 0; i < now->column_count; i++)
        if (table_same_column(now, i, target) < 0 && column_is_keyed(now, i)) return false;
    struct table_definition expected = *target;
    return table_inherit_slots(&expected, now, sources, arena) == STATUS_OK &&
           table_same_slots(&expected, target);
}

/* Returns the index of `now` with its columns numbered as in `target`, which must have them. */
static struct index_definition index_in_target(const struct index_definition *index,
                                               const struct table_definition *now,
                                               const struct table_definition *target,
                                               struct arena *arena) {
    struct index_definition moved = *index;
    struct index_part *parts = arena_array(arena, struct index_part, index->part_count);
    for (uint32_t i = 0; i < index->part_count; i++) {
        int32_t column = table_same_column(now, index->parts[i].column, target);
        CHECK(column >= 0);
        parts[i] = index->parts[i];
        parts[i].column = (uint16_t)column;
    }
    moved.parts = parts;
    return moved;
}

enum status alter_check(const struct table_definition *now, const struct table_definition *target,
                        struct arena *arena) {
    if (!columns_are_kept(now, target, arena)) return STATUS_UNSUPPORTED;
    const struct index_definition from = index_in_target(table_primary(now), now, target, arena);
    const struct index_definition *to = table_primary(target);
    if (from.part_count != to->part_count ||
        now->partition_part_count != target->partition_part_count)
        return STATUS_UNSUPPORTED;
    return memcmp(from.parts, to->parts, from.part_count * sizeof *from.parts) == 0
               ? STATUS_OK
               : STATUS_UNSUPPORTED;
}

/* ---- steps ---- */

const struct index_definition *alter_index(const struct table_definition *definition, uint32_t id) {
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (definition->indexes[i].id == id) return &definition->indexes[i];
    return NULL;
}

bool alter_has_indexes(const struct table_definition *now, const struct table_definition *target) {
    for (uint32_t i = 1; i < target->index_count; i++) {
        const struct index_definition *index = alter_index(now, target->indexes[i].id);
        if (index == NULL || index->state != INDEX_PUBLIC) return false;
    }
    return true;
}

/* Returns the next state of an index that the target definition has. `now` is the index in the
 * current definition, or NULL if it is new. */
static uint8_t state_towards(const struct index_definition *wanted,
                             const struct index_definition *now) {
    bool is_unique = wanted->kind == INDEX_UNIQUE;
    if (now == NULL) return is_unique ? INDEX_DELETE_ONLY : INDEX_WRITE_ONLY;
    return now->state == INDEX_DELETE_ONLY ? INDEX_WRITE_ONLY : INDEX_PUBLIC;
}

/* Computes the next state of an index that is being dropped. Returns false if the index disappears
 * in this step. */
static bool state_away(const struct index_definition *now, uint8_t *state_out) {
    if (now->state == INDEX_DELETE_ONLY) return false;
    if (now->state != INDEX_PUBLIC && now->kind != INDEX_UNIQUE) return false;
    *state_out = now->state == INDEX_PUBLIC ? INDEX_WRITE_ONLY : INDEX_DELETE_ONLY;
    return true;
}

/* Computes the table definition for the next step of an online ALTER TABLE from `now` to `target`.
 * It has the target's columns and options. Its index list has the target's indexes in their next
 * states, followed by the indexes that are still being dropped. */
bool alter_next(const struct table_definition *now, const struct table_definition *target,
                struct arena *arena, struct table_definition *next_out) {
    uint32_t count_max = (uint32_t)now->index_count + target->index_count;
    struct index_definition *indexes = arena_array(arena, struct index_definition, count_max);
    uint32_t count = 0;
    bool is_changed = false;
    indexes[count++] = target->indexes[0];
    for (uint32_t i = 1; i < target->index_count; i++) {
        const struct index_definition *before = alter_index(now, target->indexes[i].id);
        indexes[count] = target->indexes[i];
        indexes[count].state = state_towards(&target->indexes[i], before);
        is_changed |= before == NULL || before->state != indexes[count].state;
        count++;
    }
    for (uint32_t i = 1; i < now->index_count; i++) {
        if (alter_index(target, now->indexes[i].id) != NULL) continue;
        uint8_t state;
        is_changed = true;
        if (!state_away(&now->indexes[i], &state)) continue;
        indexes[count] = index_in_target(&now->indexes[i], now, target, arena);
        indexes[count++].state = state;
    }
    *next_out = *target;
    next_out->indexes = indexes;
    next_out->index_count = (uint16_t)count;
    stored_follow(next_out, target, now, arena);
    return constraints_step(next_out, now, target, arena) || is_changed;
}

bool alter_is_done(const struct table_definition *now, const struct table_definition *target) {
    if (now->index_count != target->index_count || table_has_pending_constraints(now)) return false;
    for (uint32_t i = 1; i < now->index_count; i++)
        if (now->indexes[i].state != INDEX_PUBLIC) return false;
    return true;
}

bool alter_has_unfilled(const struct table_definition *now, const struct table_definition *target,
                        enum index_kind kind) {
    for (uint32_t i = 1; i < now->index_count; i++) {
        const struct index_definition *index = &now->indexes[i];
        bool is_coming = alter_index(target, index->id) != NULL;
        if (is_coming && index->kind == kind && index->state == INDEX_WRITE_ONLY) return true;
    }
    return false;
}
