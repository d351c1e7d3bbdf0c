/* partition_alter.c: the ALTER TABLE actions that add, drop and reorganize partitions.
 *
 * DROP, TRUNCATE, and ADD for RANGE or LIST only change the dictionary, so their cost does not
 * depend on the number of rows. PARTITION BY, REMOVE PARTITIONING, REORGANIZE, COALESCE, and ADD
 * for HASH or KEY move rows between partitions, and copy the whole table.
 *
 * The controller treats a partition whose table_id is 0 as new, so TRUNCATE just clears that id.
 * Subpartitions are added and dropped with their partition. TRUNCATE and REBUILD may also name
 * single subpartitions.
 */
#include "row/table/partition.h"
#include "sql/ddl/ndb.h"

static enum status refuse(const struct ddl_alter *alter, enum mysql_error error) {
    return diagnostics_error(alter->table.diagnostics, error);
}

static bool is_hashed(const struct partitioning *partitioning) {
    return partitioning->kind < PARTITION_BY_RANGE;
}

/* Replaces the list of partitions by a writable copy with room for `more` entries. */
static struct partition_definition *items_copy(struct ddl_alter *alter, uint32_t more) {
    struct partitioning *made = &alter->table.partitioning->made;
    struct partition_definition *items =
        arena_array(alter->table.arena, struct partition_definition, made->count + more);
    memcpy(items, made->items, made->count * sizeof *items);
    made->items = items;
    return items;
}

/* Marks the named partitions and subpartitions, or all of them if the list is empty. Returns the
 * first unknown name, or an empty slice. */
static struct slice mark_named(const struct ddl_alter *alter, const struct ast_identifiers *names,
                               uint8_t *marks) {
    const struct partitioning *made = &alter->table.partitioning->made;
    memset(marks, names->count == 0, made->count);
    for (uint32_t i = 0; i < names->count; i++)
        if (!partition_mark_name(made, names->items[i], marks)) return names->items[i];
    return SLICE_EMPTY;
}

/* Marks the named partitions with all their subpartitions. Fails if a name is unknown or repeated.
 * `verb` names the action in the error message. */
static enum status mark_whole(const struct ddl_alter *alter, const struct ast_identifiers *names,
                              const char *verb, uint8_t *marks) {
    const struct partitioning *made = &alter->table.partitioning->made;
    for (uint32_t i = 0; i < names->count; i++) {
        int32_t place = partition_find(made, names->items[i]);
        if (place == PARTITION_NONE || marks[place])
            return diagnostics_error(alter->table.diagnostics, ER_DROP_PARTITION_NON_EXISTENT,
                                     verb);
        memset(marks + place, 1, partitioning_width(made));
    }
    return STATUS_OK;
}

/* ---- adding and dropping single partitions ---- */

static enum status drop_partitions(struct ddl_alter *alter, const struct ast_alter *action) {
    struct partitioning *made = &alter->table.partitioning->made;
    uint8_t *marks = arena_alloc_zeroed(alter->table.arena, made->count);
    if (is_hashed(made))
        return diagnostics_error(alter->table.diagnostics, ER_ONLY_ON_RANGE_LIST_PARTITION, "DROP");
    enum status status = mark_whole(alter, &action->names, "DROP", marks);
    if (status != STATUS_OK) return status;
    struct partition_definition *items = items_copy(alter, 0);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < made->count; i++)
        if (!marks[i]) items[kept++] = items[i];
    if (kept == 0) return refuse(alter, ER_DROP_LAST_PARTITION);
    made->count = (uint16_t)kept;
    return STATUS_OK;
}

static enum status truncate_partitions(struct ddl_alter *alter, const struct ast_alter *action) {
    const struct partitioning *made = &alter->table.partitioning->made;
    uint8_t *marks = arena_alloc_zeroed(alter->table.arena, made->count);
    struct slice unknown = mark_named(alter, &action->names, marks);
    if (unknown.size > 0)
        return diagnostics_error(alter->table.diagnostics, ER_UNKNOWN_PARTITION,
                                 ddl_text(&alter->table, unknown),
                                 ddl_text(&alter->table, alter->table.definition.name));
    struct partition_definition *items = items_copy(alter, 0);
    for (uint32_t i = 0; i < made->count; i++)
        if (marks[i]) items[i].table_id = 0;
    return STATUS_OK;
}

/* Inserts new partitions before entry `at` of the list, and checks the resulting list. */
static enum status insert_partitions(struct ddl_alter *alter, const struct ast_partitions *ast,
                                     uint32_t at) {
    struct ddl_partitioning *own = alter->table.partitioning;
    struct ddl_partitioning added = *own;
    enum status status = ddl_partitions_make(&alter->table, ast, &added);
    if (status != STATUS_OK) return status;
    if (own->made.count + (uint32_t)added.made.count > PARTITION_COUNT_MAX)
        return refuse(alter, ER_TOO_MANY_PARTITIONS_ERROR);
    struct partition_definition *items = items_copy(alter, added.made.count);
    memmove(items + at + added.made.count, items + at, (own->made.count - at) * sizeof *items);
    memcpy(items + at, added.made.items, added.made.count * sizeof *items);
    own->made.count = (uint16_t)(own->made.count + added.made.count);
    return ddl_partitions_check(&alter->table, own);
}

/* ---- HASH and KEY, where the number of partitions determines each row's partition ---- */

/* Appends `count` partitions with generated names such as p4 and p5. Only a statement that a
 * cluster has already accepted skips the names that exist. */
static enum status add_counted(struct ddl_alter *alter, uint64_t count) {
    struct partitioning *made = &alter->table.partitioning->made;
    if (count > (uint64_t)(PARTITION_COUNT_MAX - made->count))
        return refuse(alter, ER_TOO_MANY_PARTITIONS_ERROR);
    struct partition_definition *items = items_copy(alter, (uint32_t)count);
    for (uint32_t number = made->count; count > 0; number++) {
        struct slice name =
            slice_of_text(arena_printf(alter->table.arena, "p%u", (unsigned)number));
        if (partition_find(made, name) != PARTITION_NONE) {
            if (ddl_was_accepted(&alter->table)) continue;
            return diagnostics_error(alter->table.diagnostics, ER_SAME_NAME_PARTITION,
                                     ddl_text(&alter->table, name));
        }
        items[made->count++] = (struct partition_definition){.name = name};
        count--;
    }
    return STATUS_OK;
}

static enum status add_partitions(struct ddl_alter *alter, const struct ast_alter *action) {
    struct partitioning *made = &alter->table.partitioning->made;
    bool has_list = action->partitions.count > 0;
    if (!is_hashed(made) && !has_list)
        return diagnostics_error(alter->table.diagnostics, ER_PARTITIONS_MUST_BE_DEFINED_ERROR,
                                 made->kind == PARTITION_BY_RANGE ? "RANGE" : "LIST");
    if (!has_list && action->number == 0) return refuse(alter, ER_ADD_PARTITION_NO_NEW_PARTITION);
    made->flags &= (uint8_t)~PARTITIONING_COUNT_OMITTED;
    alter->needs_copy |= is_hashed(made);
    if (!has_list) return add_counted(alter, action->number);
    uint32_t listed = action->partitions.items[0]->subpartitions.count;
    if (made->sub != NULL && listed != 0 && listed != made->sub->count)
        return refuse(alter, ER_ADD_PARTITION_SUBPART_ERROR);
    bool is_full =
        made->kind == PARTITION_BY_RANGE && made->items[made->count - 1].value_count == 0;
    if (is_full) return refuse(alter, ER_PARTITION_MAXVALUE_ERROR);
    made->flags &= (uint8_t)~PARTITIONING_COUNTED;
    return insert_partitions(alter, &action->partitions, made->count);
}

static enum status coalesce(struct ddl_alter *alter, uint64_t count) {
    struct partitioning *made = &alter->table.partitioning->made;
    if (!is_hashed(made)) return refuse(alter, ER_COALESCE_ONLY_ON_HASH_PARTITION);
    if (count == 0) return refuse(alter, ER_COALESCE_PARTITION_NO_PARTITION);
    if (count >= made->count) return refuse(alter, ER_DROP_LAST_PARTITION);
    made->count = (uint16_t)(made->count - count);
    alter->needs_copy = true;
    return STATUS_OK;
}

/* ---- REORGANIZE ---- */

/* Compares the upper bounds of two RANGE partitions. A missing value stands for MAXVALUE. */
static int bounds_compare(const struct partition_definition *a,
                          const struct partition_definition *b) {
    for (uint32_t i = 0; i < MIN(a->value_count, b->value_count); i++) {
        int order = value_compare_total(&a->values[i], &b->values[i], a->values[i].collation);
        if (order != 0) return order;
    }
    return (int)b->value_count - (int)a->value_count;
}

/* Replaces adjacent partitions by the statement's new ones. With RANGE, the new partitions must end
 * at the same bound as the old ones. The last partitions of the table may also end above it. */
static enum status reorganize(struct ddl_alter *alter, const struct ast_alter *action) {
    struct partitioning *made = &alter->table.partitioning->made;
    uint8_t *marks = arena_alloc_zeroed(alter->table.arena, made->count);
    uint32_t width = partitioning_width(made), first = 0, count = action->names.count * width;
    /* Without names, a table gets InnoDB's default number of partitions, which is 1. */
    if (count == 0 && (made->flags & PARTITIONING_COUNTED))
        return made->count == 1 ? STATUS_OK : coalesce(alter, made->count - 1u);
    if (count == 0) return refuse(alter, ER_REORG_NO_PARAM_ERROR);
    if (count > made->count) return refuse(alter, ER_REORG_PARTITION_NOT_EXIST);
    enum status status = mark_whole(alter, &action->names, "REORGANIZE", marks);
    if (status != STATUS_OK) return status;
    if (is_hashed(made) && count != action->partitions.count)
        return refuse(alter, ER_REORG_HASH_ONLY_ON_SAME_NO);
    while (!marks[first]) first++;
    for (uint32_t i = first; i < first + count; i++)
        if (i >= made->count || !marks[i]) return refuse(alter, ER_CONSECUTIVE_REORG_PARTITIONS);
    const struct partition_definition last = made->items[first + count - 1];
    struct partition_definition *items = items_copy(alter, 0);
    memmove(items + first, items + first + count, (made->count - first - count) * sizeof *items);
    made->count = (uint16_t)(made->count - count);
    bool is_at_end = first == made->count;
    alter->needs_copy = true;
    status = insert_partitions(alter, &action->partitions, first);
    if (status != STATUS_OK || made->kind != PARTITION_BY_RANGE) return status;
    int order = bounds_compare(&last, &made->items[first + action->partitions.count * width - 1]);
    bool is_kept = order == 0 || (is_at_end && order < 0);
    return is_kept ? STATUS_OK : refuse(alter, ER_REORG_OUTSIDE_RANGE);
}

/* Runs REBUILD PARTITION. It only checks the names, because a rebuild would not improve the
 * storage. */
static enum status rebuild_partitions(struct ddl_alter *alter, const struct ast_alter *action) {
    uint8_t *marks = arena_alloc_zeroed(alter->table.arena, alter->table.partitioning->made.count);
    if (mark_named(alter, &action->names, marks).size == 0) return STATUS_OK;
    return diagnostics_error(alter->table.diagnostics, ER_DROP_PARTITION_NON_EXISTENT, "REBUILD");
}

/* ---- the action ---- */

enum status ddl_partitions_alter(struct ddl_alter *alter, const struct ast_alter *action) {
    if (action->kind == AST_ALTER_PARTITION_BY) {
        alter->needs_copy = alter->repartitions = true;
        return ddl_partition_by(&alter->table, action->partitioning);
    }
    const bool has_only_shards = alter->table.partitioning == NULL
                                     ? alter->table.definition.is_ndb
                                     : ddl_has_shard_clause(&alter->table);
    if (has_only_shards && action->kind != AST_ALTER_REMOVE_PARTITIONING)
        return ddl_shard_clause_alter(&alter->table, action);
    if (alter->table.partitioning == NULL)
        return refuse(alter, ER_PARTITION_MGMT_ON_NONPARTITIONED);
    switch ((int)action->kind) {
    case AST_ALTER_REMOVE_PARTITIONING:
        alter->table.partitioning = NULL;
        alter->needs_copy = alter->repartitions = true;
        return STATUS_OK;
    case AST_ALTER_ADD_PARTITIONS: return add_partitions(alter, action);
    case AST_ALTER_DROP_PARTITIONS: return drop_partitions(alter, action);
    case AST_ALTER_TRUNCATE_PARTITIONS: return truncate_partitions(alter, action);
    case AST_ALTER_COALESCE_PARTITION: return coalesce(alter, action->number);
    case AST_ALTER_REORGANIZE_PARTITIONS: return reorganize(alter, action);
    case AST_ALTER_MAINTAIN_PARTITIONS: return rebuild_partitions(alter, action);
    }
    UNREACHABLE();
}

enum status ddl_partitions_check_column(const struct ddl_alter *alter, uint32_t place) {
    const struct ddl_table *table = &alter->table;
    if (table->partitioning == NULL) return STATUS_OK;
    struct slice name = table->columns[place].name;
    uint8_t *only = arena_alloc_zeroed(table->arena, table->column_count);
    only[place] = 1;
    if (!ddl_partitions_read(table, only)) return STATUS_OK;
    return diagnostics_error(table->diagnostics, ER_DEPENDENT_BY_PARTITION_FUNC,
                             ddl_text(table, name));
}
