/* listed_ddl.c: finds the tables of a schema change, and lists it in the history (H4). */
#include "sql/statement/listed_ddl.h"

#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/catalog.h"
#include "sql/query/query.h"
#include "sql/query/risk.h"

#define PARENT_DEPTH_MAX 16 /* Foreign keys may form a cycle. */

/* Returns the name of a statement's one object. It has no `object` if that is not a table or a
 * view, so that the privileges on the database decide who sees the change. */
static struct ast_name name_of(const struct ast_statement *statement) {
    const enum ast_kind kind = statement->kind;
    if (kind == AST_CREATE_TRIGGER) return statement->routine->table;
    if (kind >= AST_CREATE_PROCEDURE && kind <= AST_DROP_EVENT)
        return (struct ast_name){.schema = statement->routine->name.schema};
    if (kind >= AST_CREATE_DATABASE && kind <= AST_DROP_DATABASE)
        return (struct ast_name){.schema = statement->database->name};
    switch ((int)kind) {
    case AST_CREATE_TABLE: return statement->create_table->table;
    case AST_ALTER_TABLE: return statement->alter_table->table;
    case AST_CREATE_INDEX: return statement->create_index->table;
    case AST_DROP_INDEX: return statement->drop_index->table;
    case AST_CREATE_VIEW:
    case AST_ALTER_VIEW: return statement->create_view->name;
    case AST_CLONE: return statement->clone->target;
    case AST_FLASHBACK: return statement->flashback->target;
    }
    return (struct ast_name){0};
}

static void table_add(struct session *session, const struct ast_name *name,
                      struct past_detail *detail) {
    const struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
    const bool is_table = name->object.size > 0;
    if (is_table && temporary_find(session, database, name->object) != NULL) return;
    const struct table *table =
        is_table ? schema_table(session->schema, database, name->object) : NULL;
    /* DROP .. IF EXISTS does nothing to a missing object. */
    if (detail->kind == PAST_OF_DROP &&
        (is_table ? table == NULL : !built_in_or_stored_database(session, database)))
        return;
    if (database.size > 0)
        detail->tables[detail->table_count++] =
            (struct past_changed_table){table == NULL ? 0 : table->definition->id, 0,
                                        arena_copy(session->frame->arena, database), name->object};
}

/* Returns the index of a later table in the list that is a parent of table `at`, or else `at`. */
static uint32_t later_parent(const struct schema *schema, const struct past_detail *detail,
                             uint32_t at) {
    const struct table_definition *child =
        schema_table_by_id(schema, detail->tables[at].id)->definition;
    for (uint32_t i = 0; i < child->foreign_key_count; i++) {
        const struct foreign_key_definition *key = &child->foreign_keys[i];
        const struct table *parent = schema_table(schema, key->database, key->table);
        for (uint32_t j = at + 1; parent != NULL && j < detail->table_count; j++)
            if (detail->tables[j].id == parent->definition->id) return j;
    }
    return at;
}

/* Sorts dropped tables into the order in which FLASHBACK TABLE can bring them back. */
static void parents_put_first(const struct schema *schema, struct past_detail *detail) {
    for (uint32_t i = 0; i < detail->table_count; i++) {
        for (uint32_t depth = 0; depth < PARENT_DEPTH_MAX; depth++) {
            const uint32_t parent = later_parent(schema, detail, i);
            if (parent == i) break;
            const struct past_changed_table child = detail->tables[i];
            detail->tables[i] = detail->tables[parent];
            detail->tables[parent] = child;
        }
    }
}

static struct past_detail detail_of(struct session *session,
                                    const struct ast_statement *statement) {
    const enum ast_kind kind = statement->kind;
    struct ast_name one = name_of(statement);
    struct ast_names names = {.items = &one, .count = 1};
    const bool drops_tables = kind == AST_DROP_TABLE || kind == AST_TRUNCATE;
    if (drops_tables || kind == AST_DROP_VIEW) names = statement->drop->names;
    if (kind == AST_RENAME_TABLE) names = statement->rename->from;
    struct past_detail detail = {
        .kind = drops_tables || kind == AST_DROP_DATABASE ? PAST_OF_DROP : PAST_OF_SCHEMA,
        .tables = arena_array(session->frame->arena, struct past_changed_table, names.count)};
    for (uint32_t i = 0; i < names.count; i++) table_add(session, &names.items[i], &detail);
    if (kind == AST_DROP_TABLE) parents_put_first(session->schema, &detail);
    return detail;
}

struct listed_ddl listed_ddl_begin(struct session *session, const struct ast_statement *statement) {
    struct cluster *cluster = session_cluster(session);
    const enum ast_kind kind = statement->kind;
    const bool is_of_data = kind >= AST_CREATE_TABLE && kind < AST_CREATE_USER &&
                            (kind < AST_CREATE_TABLESPACE || kind > AST_DROP_LOGFILE_GROUP);
    /* An import or a restore would fill the list with tables that it has only just made. */
    if (!is_of_data || session->record->is_of_tool || !risk_is_listed(session))
        return (struct listed_ddl){0};
    struct listed_ddl listed = {.detail = detail_of(session, statement)};
    if (listed.detail.table_count == 0) return listed;
    listed.detail.label = risk_label_of(session, statement, statement->parse_mode);
    listed.change = past_change_begin(cluster, session->waiter, PAST_BEGIN_DDL);
    /* Statements that destroy no rows form one series, so that the list forgets them first. */
    listed.change.series = listed.detail.kind != PAST_OF_DROP && kind != AST_ALTER_TABLE;
    return listed;
}

void listed_ddl_end(struct session *session, const struct listed_ddl *listed, enum status status) {
    /* The point before a schema change is logged at once, so a failure leaves nothing to end. */
    if (status == STATUS_OK)
        past_change_end(session_cluster(session), session->waiter, listed->change, &listed->detail);
}
