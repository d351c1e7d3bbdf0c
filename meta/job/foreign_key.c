/* foreign_key.c: keeps foreign keys consistent when their parent table changes.
 *
 * A foreign key is part of the child's definition and refers to its parent by name. When the parent
 * or its columns are renamed, the same decision rewrites the children, so every dictionary version
 * is consistent. A column is recognized by its id, because the same statement may move it, give its
 * name to another column, or rebuild the table. Shards know nothing about foreign keys and keep
 * their definitions.
 *
 * The requesting SQL daemon checks whether the children allow a parent to be dropped, truncated or
 * altered. If a child has changed since that check, the controller refuses the request, and the
 * daemon checks again.
 */
#include "meta/job/job.h"

static bool foreign_key_names(const struct foreign_key_definition *foreign_key,
                              struct slice database, struct slice name) {
    return slice_equal(foreign_key->database, database) && slice_equal(foreign_key->table, name);
}

/* Updates the names in one foreign key after its parent table's definition has changed from
 * `before` to `after`. Returns whether a name has changed. */
static bool foreign_key_follow(struct foreign_key_definition *foreign_key,
                               const struct table_definition *before,
                               const struct table_definition *after, struct arena *arena) {
    if (!foreign_key_names(foreign_key, before->database, before->name)) return false;
    struct slice *columns = arena_array(arena, struct slice, foreign_key->part_count);
    bool is_changed = !foreign_key_names(foreign_key, after->database, after->name);
    for (uint16_t i = 0; i < foreign_key->part_count; i++) {
        int32_t place = table_follow_column(before, foreign_key->parent_columns[i], after);
        columns[i] = place >= 0 ? after->columns[place].name : foreign_key->parent_columns[i];
        is_changed |= !slice_equal(columns[i], foreign_key->parent_columns[i]);
    }
    foreign_key->database = after->database;
    foreign_key->table = after->name;
    foreign_key->parent_columns = columns;
    return is_changed;
}

static bool has_other_names(const struct table_definition *before,
                            const struct table_definition *after) {
    if (!slice_equal(before->database, after->database) || !slice_equal(before->name, after->name))
        return true;
    /* Only indexed columns can be referenced. */
    for (uint32_t i = 0; i < before->index_count; i++) {
        for (uint32_t p = 0; p < before->indexes[i].part_count; p++) {
            struct slice name = before->columns[before->indexes[i].parts[p].column].name;
            int32_t place = table_follow_column(before, name, after);
            if (place >= 0 && !slice_equal(name, after->columns[place].name)) return true;
        }
    }
    return false;
}

static bool foreign_keys_follow(struct table_definition *child,
                                const struct table_definition *before,
                                const struct table_definition *after, struct arena *arena) {
    struct foreign_key_definition *foreign_keys =
        arena_array(arena, struct foreign_key_definition, child->foreign_key_count);
    bool is_changed = false;
    for (uint32_t i = 0; i < child->foreign_key_count; i++) {
        foreign_keys[i] = child->foreign_keys[i];
        is_changed |= foreign_key_follow(&foreign_keys[i], before, after, arena);
    }
    child->foreign_keys = foreign_keys;
    return is_changed;
}

/* Returns the definition of `table` with its parent's new names, or NULL if it uses none of the
 * changed names. The SQL daemon has already updated the parent's references to itself. */
static struct table_definition *child_after(const struct meta_table *table,
                                            const struct table_definition *before,
                                            const struct table_definition *after,
                                            struct arena *arena) {
    if (table->id == before->id || table->id == after->id) return NULL;
    struct table_definition *child = meta_table_definition(table, arena);
    return foreign_keys_follow(child, before, after, arena) ? child : NULL;
}

static struct child_cursor children_of(const struct decision *decision,
                                       const struct table_definition *parent) {
    return child_index_seek(&decision->state->dictionary,
                            object_key(decision->arena, parent->database, parent->name));
}

void foreign_keys_rename(struct decision *decision, const struct table_definition *before,
                         const struct table_definition *after) {
    if (!has_other_names(before, after)) return;
    struct child_cursor cursor = children_of(decision, before);
    for (const struct meta_table *table; (table = child_index_next(&cursor)) != NULL;) {
        const struct table_definition *child = child_after(table, before, after, decision->arena);
        if (child == NULL) continue;
        decision_put_table(decision, table->id, table->next_index_id,
                           definition_bytes_of(child, decision->arena));
    }
}

uint64_t foreign_keys_rename_bytes(const struct decision *decision,
                                   const struct table_definition *before,
                                   const struct table_definition *after) {
    uint64_t bytes = 0;
    struct arena scratch;
    if (!has_other_names(before, after)) return 0;
    arena_open(&scratch, decision->state->source, 0);
    struct child_cursor cursor = children_of(decision, before);
    for (const struct meta_table *table; (table = child_index_next(&cursor)) != NULL;) {
        if (child_after(table, before, after, &scratch) != NULL)
            bytes += table->definition_bytes.size;
        arena_reset(&scratch);
    }
    arena_close(&scratch);
    return bytes;
}

bool foreign_keys_are_newer(const struct decision *decision, const struct ddl *ddl) {
    struct slice key = object_key(decision->arena, ddl->database, ddl->name);
    return ddl->based_on != 0 &&
           child_index_has_newer(&decision->state->dictionary, key, ddl->based_on);
}
