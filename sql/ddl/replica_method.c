/* replica_method.c: the changes that InnoDB can make in place, but not on every table.
 *
 * When MySQL copies a table, it tests the stored values and computes the STORED columns again. The
 * binlog does not tell whether it has copied, so we must predict that (S5a). alter_method.c lists
 * the changes that always need a copy. Any other change that is not instant needs one if it:
 *
 *   - rebuilds a table that keeps a FULLTEXT index,
 *   - adds, drops or shifts a VIRTUAL column, and also changes more than non-unique indexes, or
 *     changes the order of such columns, or concerns a partitioned table, or
 *   - takes away the unique key that has served as the primary key.
 *
 * An expression in a key is a hidden VIRTUAL column after all other columns. See the MySQL manual,
 * "Online DDL Operations". tests/long/schema/alter_methods.py compares the prediction with MySQL.
 */
#include "row/table/spatial_key.h"
#include "sql/catalog/storage_option.h"
#include "sql/common/primary_key.h"
#include "sql/ddl/alter.h"

enum effect {
    ADDS_COLUMN = 1 << 0, /* The first three concern the columns that are not VIRTUAL. */
    DROPS_COLUMN = 1 << 1,
    SHIFTS_COLUMN = 1 << 2,
    ADDS_VIRTUAL = 1 << 3,
    DROPS_VIRTUAL = 1 << 4,
    SHIFTS_VIRTUAL = 1 << 5,
    REORDERS_VIRTUAL = 1 << 6, /* An old VIRTUAL column gets another one in front of it. */
    RENAMES_COLUMN = 1 << 7,
    CHANGES_INDEX = 1 << 8, /* A non-unique index is added or dropped. */
    CHANGES_OPTION = 1 << 9,
    CHANGES_METADATA = 1 << 10, /* a change that suits every method, such as a new default */
    CHANGES_OTHER = 1 << 11,    /* a change that is not instant, but needs no rebuild */
    REBUILDS = 1 << 12,
    LOCKS = 1 << 13, /* InnoDB can rebuild a FULLTEXT index if it blocks writers in any case. */

    OF_COLUMNS = ADDS_COLUMN | DROPS_COLUMN | SHIFTS_COLUMN,
    OF_VIRTUALS = ADDS_VIRTUAL | DROPS_VIRTUAL | SHIFTS_VIRTUAL | REORDERS_VIRTUAL,
};

static uint32_t effects_on_column(const struct column_definition *was,
                                  const struct column_definition *column) {
    uint32_t effects = slice_equal_nocase(was->name, column->name) ? 0 : RENAMES_COLUMN;
    if (column_type_is_nullable(&was->type) != column_type_is_nullable(&column->type))
        effects |= REBUILDS;
    if (column_kind_is_string(was->type.kind) &&
        (was->type.length != column->type.length || was->type.collation != column->type.collation))
        effects |= CHANGES_OTHER;
    return effects;
}

static uint32_t effects_on_columns(const struct ddl_alter *alter,
                                   const struct table_definition *wanted) {
    const struct table_definition *old = alter->old;
    const uint32_t old_count = table_visible_column_count(old);
    uint8_t *is_kept = arena_alloc_zeroed(alter->table.arena, old->column_count);
    uint32_t effects = 0;
    int32_t last_virtual = -1;
    for (uint32_t i = 0; i < alter->table.column_count; i++) {
        const struct column_definition *column = &wanted->columns[i];
        const bool is_virtual = column_is_virtual(column);
        const int32_t source = alter->sources[i];
        if (source < 0) {
            effects |= is_virtual ? ADDS_VIRTUAL : ADDS_COLUMN;
            continue;
        }
        is_kept[source] = true;
        effects |= effects_on_column(&old->columns[source], column);
        if (source != (int32_t)i) effects |= is_virtual ? SHIFTS_VIRTUAL : SHIFTS_COLUMN;
        if (!is_virtual) continue;
        if ((effects & ADDS_VIRTUAL) != 0 || source < last_virtual) effects |= REORDERS_VIRTUAL;
        last_virtual = source;
    }
    for (uint32_t i = 0; i < old_count; i++)
        if (!is_kept[i])
            effects |= column_is_virtual(&old->columns[i]) ? DROPS_VIRTUAL : DROPS_COLUMN;
    /* A VIRTUAL column that comes or goes does not move the others within the stored row. */
    if (effects & (ADDS_VIRTUAL | DROPS_VIRTUAL)) effects &= ~(uint32_t)SHIFTS_COLUMN;
    return effects;
}

static bool has_expression(const struct table_definition *table,
                           const struct index_definition *index) {
    if (index->kind == INDEX_INVERTED || spatial_key_is(table, index)) return false;
    for (uint32_t i = 0; i < index->part_count; i++)
        if (table->columns[index->parts[i].column].options & COLUMN_HIDDEN) return true;
    return false;
}

static uint32_t effect_of_index(const struct index_definition *index) {
    return index->kind == INDEX_UNIQUE ? CHANGES_OTHER : CHANGES_INDEX;
}

/* Adds the effects of the secondary indexes to those on the declared columns. */
static uint32_t effects_with_indexes(const struct table_definition *old,
                                     const struct table_definition *wanted, uint32_t effects) {
    for (uint32_t i = 1; i < wanted->index_count; i++) {
        const struct index_definition *index = &wanted->indexes[i];
        if (index->id == 0)
            effects |= effect_of_index(index) | (has_expression(wanted, index) ? ADDS_VIRTUAL : 0);
    }
    const bool shifts = table_visible_column_count(old) != table_visible_column_count(wanted);
    for (uint32_t i = 1; i < old->index_count; i++) {
        const struct index_definition *index = &old->indexes[i];
        if (table_secondary_index(wanted, index->id) == NULL)
            effects |= effect_of_index(index) | (has_expression(old, index) ? DROPS_VIRTUAL : 0);
        else if (has_expression(old, index))
            effects |= (effects & ADDS_VIRTUAL) ? REORDERS_VIRTUAL : shifts ? SHIFTS_VIRTUAL : 0;
    }
    return effects;
}

/* Returns the effects of an action that the two definitions need not show. */
static uint32_t effects_of_action(const struct ast_alter *action) {
    const enum ast_alter_kind kind = action->kind;
    if (kind == AST_ALTER_OPTION)
        return ast_option_has_trait(action->option.kind, OPTION_INNODB_REBUILDS) ? REBUILDS
                                                                                 : CHANGES_OPTION;
    if (kind == AST_ALTER_ADD_KEY) {
        if (action->key->kind == AST_KEY_SPATIAL) return LOCKS;
        if (action->key->kind == AST_KEY_PRIMARY) return REBUILDS;
        return action->key->kind == AST_KEY_FOREIGN ? CHANGES_OTHER : 0;
    }
    if (kind == AST_ALTER_FORCE) return REBUILDS;
    if (kind == AST_ALTER_CONVERT_CHARSET) return CHANGES_OPTION;
    if (kind == AST_ALTER_DROP_FOREIGN || kind == AST_ALTER_RENAME_KEY) return CHANGES_OTHER;
    if (kind == AST_ALTER_ADD_COLUMN) return action->column->is_primary ? REBUILDS : 0;
    if (kind == AST_ALTER_MODIFY_COLUMN || kind == AST_ALTER_CHANGE_COLUMN)
        return action->column->is_primary ? REBUILDS : CHANGES_METADATA;
    return kind == AST_ALTER_DROP_COLUMN || kind == AST_ALTER_DROP_KEY ? 0 : CHANGES_METADATA;
}

static bool has_full_text(const struct table_definition *table) {
    for (uint32_t i = 1; i < table->index_count; i++)
        if (table->indexes[i].kind == INDEX_INVERTED) return true;
    return false;
}

static bool has_only(uint32_t effects, uint32_t allowed) { return (effects & ~allowed) == 0; }

static bool is_instant(const struct table_definition *old, uint32_t effects) {
    if (has_only(effects, ADDS_VIRTUAL | DROPS_VIRTUAL | CHANGES_METADATA)) return true;
    if (!has_only(effects, OF_COLUMNS | OF_VIRTUALS | RENAMES_COLUMN | CHANGES_METADATA) ||
        has_full_text(old) || strcmp(storage_option_row_format(old), "Compressed") == 0)
        return false;
    return (effects & (ADDS_COLUMN | DROPS_VIRTUAL)) == ADDS_COLUMN ||
           (effects & (DROPS_COLUMN | REORDERS_VIRTUAL)) == DROPS_COLUMN;
}

static bool rebuilds(uint32_t effects) {
    if (has_only(effects, CHANGES_OPTION | CHANGES_METADATA)) return false;
    return (effects & (OF_COLUMNS | REBUILDS | CHANGES_OPTION)) != 0;
}

bool alter_innodb_falls_back(const struct ddl_alter *alter, const struct ast_alters *actions,
                             const struct table_definition *wanted, uint32_t changes) {
    const struct table_definition *old = alter->old;
    const struct index_definition *key = primary_key_presented(wanted);
    if (key == NULL && primary_key_presented(old) != NULL) return true;
    uint32_t effects = effects_with_indexes(old, wanted, effects_on_columns(alter, wanted));
    for (uint32_t i = 0; i < actions->count; i++) effects |= effects_of_action(&actions->items[i]);
    if (key != NULL && primary_key_presented(old) == NULL) effects |= REBUILDS;
    if (changes & ALTER_ADDS_COUNTER) effects |= LOCKS;
    if (is_instant(old, effects)) return false;
    if ((effects & OF_VIRTUALS) == 0)
        return rebuilds(effects) && (effects & LOCKS) == 0 && has_full_text(old) &&
               has_full_text(wanted);
    return !has_only(effects, ADDS_VIRTUAL | DROPS_VIRTUAL | SHIFTS_VIRTUAL | CHANGES_INDEX) ||
           wanted->partitioning != NULL || (has_full_text(wanted) && !has_full_text(old)) ||
           ((effects & DROPS_VIRTUAL) != 0 && (changes & ALTER_INDEXES_NEW_VIRTUAL) != 0);
}
