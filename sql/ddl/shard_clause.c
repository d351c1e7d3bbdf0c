/* shard_clause.c: PARTITION BY KEY on an NDB table, where it only chooses the shard key.
 *
 * NDB's partitions are what Tessera calls shards: every table has them, and the clause names the
 * columns whose hash places a row. Such a table therefore gets no partitions of its own.
 *
 *     PRIMARY KEY (client, call, epoch) .. PARTITION BY KEY (epoch)
 *                  skipped  skipped  shard key
 *
 *   (SHARD-CLAUSE-1) The clause restricts neither unique nor foreign keys, because those work
 *       across shards in any table. As in NDB, the primary key must contain its columns, so that a
 *       row can be found from that key alone.
 *   (SHARD-CLAUSE-2) The number of partitions is only kept for SHOW CREATE TABLE. Their names are
 *       not kept, and no statement can address one of them.
 */
#include "sql/ddl/ndb.h"

static void note_count(struct ddl_table *table) {
    ddl_note_difference(table->diagnostics,
                        "An NDB table has no partitions of its own. Tessera spreads its rows over "
                        "all shards, and moves them by itself when the cluster changes");
}

static const struct shard_clause *clause_of(const struct ddl_table *table) {
    const struct ddl_partitioning *own = table->partitioning;
    struct shard_clause *clause = arena_new(table->arena, struct shard_clause);
    clause->flags = own->made.flags | PARTITIONING_COUNTED;
    clause->count = own->made.count;
    /* KEY () follows the primary key through later changes. */
    clause->column_count = own->made.flags & PARTITIONING_PRIMARY ? 0 : own->made.column_count;
    struct slice *columns = arena_array(table->arena, struct slice, clause->column_count);
    for (uint32_t i = 0; i < clause->column_count; i++)
        columns[i] = table->columns[ddl_table_find(table, own->names[i])].name;
    clause->columns = columns;
    return clause;
}

enum status ddl_shard_clause_finish(struct ddl_table *table, struct table_definition *definition) {
    const struct shard_clause *clause = definition->shard_clause = clause_of(table);
    const struct shard_clause *before = table->before == NULL ? NULL : table->before->shard_clause;
    if (clause->count > 1 && (before == NULL || before->count != clause->count)) note_count(table);
    if (clause->column_count == 0) return STATUS_OK;
    if (table->primary.part_count == 0) {
        ddl_note_difference(table->diagnostics,
                            "PARTITION BY KEY chooses the shard only in a table that has a primary "
                            "key. The rows of this table are spread by their hidden row id");
        return STATUS_OK;
    }
    uint32_t parts = 0;
    for (uint32_t i = 0; i < clause->column_count; i++) {
        const int32_t part = ddl_primary_part_of(table, clause->columns[i]);
        if (part < 0)
            return diagnostics_error(table->diagnostics, ER_UNIQUE_KEY_NEED_ALL_FIELDS_IN_PF,
                                     "PRIMARY KEY");
        parts |= 1u << part;
    }
    ddl_shard_key_set(definition, parts);
    return STATUS_OK;
}

/* Changes the declared number of partitions, if the table has a clause that declares one. */
static enum status count_change(struct ddl_table *table, uint64_t added, uint64_t removed) {
    if (table->partitioning == NULL) {
        note_count(table);
        return STATUS_OK;
    }
    struct partitioning *made = &table->partitioning->made;
    if (added > (uint64_t)(PARTITION_COUNT_MAX - made->count))
        return diagnostics_error(table->diagnostics, ER_TOO_MANY_PARTITIONS_ERROR);
    if (removed >= made->count)
        return diagnostics_error(table->diagnostics, ER_DROP_LAST_PARTITION);
    made->flags &= (uint8_t)~PARTITIONING_COUNT_OMITTED;
    ddl_partitions_count(table, (uint32_t)(made->count + added - removed), table->partitioning);
    return STATUS_OK;
}

enum status ddl_shard_clause_alter(struct ddl_table *table, const struct ast_alter *action) {
    const uint64_t count = MAX(action->number, (uint64_t)action->partitions.count);
    switch ((int)action->kind) {
    case AST_ALTER_ADD_PARTITIONS:
        if (count > 0) return count_change(table, count, 0);
        return diagnostics_error(table->diagnostics, ER_ADD_PARTITION_NO_NEW_PARTITION);
    case AST_ALTER_COALESCE_PARTITION:
        if (count > 0) return count_change(table, 0, count);
        return diagnostics_error(table->diagnostics, ER_COALESCE_PARTITION_NO_PARTITION);
    case AST_ALTER_DROP_PARTITIONS:
        return diagnostics_error(table->diagnostics, ER_ONLY_ON_RANGE_LIST_PARTITION, "DROP");
    /* NDB needs this action after it has got more data nodes. */
    case AST_ALTER_REORGANIZE_PARTITIONS:
        if (action->names.count > 0) break;
        note_count(table);
        return STATUS_OK;
    }
    return diagnostics_unsupported(table->diagnostics, "naming a partition of an NDB table");
}
