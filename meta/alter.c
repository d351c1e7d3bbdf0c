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

/* ---- changes that need no copy of the rows ---- */

/* Rows store ENUM and SET values by position, so new members may only be appended. */
static bool members_are_kept(const struct column_type *from, const struct column_type *to) {
    if (from->member_count > to->member_count) return false;
    for (uint32_t i = 0; i < from->member_count; i++) {
        if (!slice_equal(from->members[i], to->members[i])) return false;
    }
    return true;
}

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

enum status alter_check(const struct table_definition *now, const struct table_definition *target) {
    if (target->column_count < now->column_count) return STATUS_UNSUPPORTED;
    if (target->column_count > now->column_count && table_row_id_column(now) >= 0)
        return STATUS_UNSUPPORTED; /* The hidden row id column must stay last. */
    for (uint32_t i = 0; i < now->column_count; i++) {
        const struct column_type *from = &now->columns[i].type, *to = &target->columns[i].type;
        if (!type_is_kept(from, to) || !fixed_width_is_kept(from, to)) return STATUS_UNSUPPORTED;
    }
    const struct index_definition *from = &now->indexes[0], *to = &target->indexes[0];
    if (from->part_count != to->part_count ||
        now->partition_part_count != target->partition_part_count)
        return STATUS_UNSUPPORTED;
    return memcmp(from->parts, to->parts, from->part_count * sizeof *from->parts) == 0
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
        indexes[count] = now->indexes[i];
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
