/* alter.c: ALTER TABLE, CREATE INDEX and DROP INDEX.
 *
 * The statement's actions are applied to a copy of the table's definition. The controller then
 * installs the new definition, either in place or by rebuilding the table. RENAME TO is part of the
 * same change, so the statement is atomic (V9).
 *
 * This file handles keys, constraints and options. Columns are in alter_column.c and partitions in
 * partition_alter.c. alter_method.c chooses how the new definition is installed, and
 * alter_install.c installs it.
 *
 *   (ALTER-1) Actions are applied in MySQL's order, not in the written order: dropped constraints
 *       and keys, dropped columns, renamed columns, added and changed columns, the rest, and
 *       finally new keys.
 *   (ALTER-2) If another session changes the definition meanwhile (OLD_SCHEMA), the statement
 *       starts again from the new definition.
 */
#include "sql/ddl/alter.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "row/text/unicode.h"
#include "sql/catalog/privilege.h"
#include "sql/common/engine.h"
#include "sql/ddl/replica.h"

#define COMPARE_WORK 16 /* The cost of comparing two names, for waiter_count. */

static enum status unsupported(struct ddl_alter *alter, const char *what) {
    return diagnostics_unsupported(alter->table.diagnostics, what);
}

static enum status no_such(struct ddl_alter *alter, struct slice name) {
    return diagnostics_error(alter->table.diagnostics, ER_CANT_DROP_FIELD_OR_KEY,
                             ddl_text(&alter->table, name));
}

/* ---- keys ---- */

static int32_t find_index(const struct ddl_alter *alter, struct slice name) {
    const struct ddl_table *table = &alter->table;
    for (uint32_t i = 0; i < table->index_count; i++)
        if (slice_equal_nocase(table->indexes[i].name, name)) return (int32_t)i;
    for (uint32_t i = 0; i < table->index_count; i++)
        if (unicode_equal_nocase(table->indexes[i].name, name)) return (int32_t)i;
    return -1;
}

static enum status drop_primary(struct ddl_alter *alter) {
    if (alter->table.primary.part_count == 0) return no_such(alter, SLICE_LITERAL("PRIMARY"));
    alter->table.primary = (struct index_definition){0};
    alter->needs_copy = true;
    return STATUS_OK;
}

static enum status drop_index(struct ddl_alter *alter, struct slice name) {
    struct ddl_table *table = &alter->table;
    int32_t place = find_index(alter, name);
    if (slice_equal_nocase(name, SLICE_LITERAL("PRIMARY"))) return drop_primary(alter);
    if (place < 0) return no_such(alter, name);
    for (uint32_t i = (uint32_t)place + 1; i < table->index_count; i++)
        table->indexes[i - 1] = table->indexes[i];
    table->index_count--;
    return STATUS_OK;
}

static enum status add_index(struct ddl_alter *alter, const struct ast_key *key) {
    if (key->kind == AST_KEY_PRIMARY) alter->needs_copy = true;
    if (key->kind == AST_KEY_FULLTEXT) alter->changes_full_text = true;
    alter->adds_foreign_key |= key->kind == AST_KEY_FOREIGN &&
                               alter->table.session->settings->checks_foreign_keys &&
                               !engine_is_replaced(&alter->table.definition);
    for (uint32_t i = 0; i < key->parts.count; i++)
        if (key->parts.items[i].expr != NULL) alter->needs_copy = true;
    return ddl_index_add(&alter->table, key);
}

static enum status no_index(struct ddl_table *table, struct slice name) {
    return diagnostics_error(table->diagnostics, ER_KEY_DOES_NOT_EXITS, ddl_text(table, name),
                             ddl_text(table, table->definition.name));
}

static enum status show_index(struct ddl_alter *alter, const struct ast_alter *action) {
    struct ddl_table *table = &alter->table;
    if (table->primary.part_count > 0 && slice_is_word(action->name, "PRIMARY"))
        return action->flag == AST_NO
                   ? diagnostics_error(table->diagnostics, ER_PK_INDEX_CANT_BE_INVISIBLE)
                   : STATUS_OK;
    int32_t place = find_index(alter, action->name);
    if (place < 0) return no_index(table, action->name);
    table->indexes[place].is_invisible = action->flag == AST_NO;
    return STATUS_OK;
}

/* All new names take effect at once, so two indexes can exchange theirs. ddl_indexes_finish finds
 * the duplicates. */
static enum status rename_indexes(struct ddl_alter *alter, const struct ast_alters *actions) {
    struct ddl_table *table = &alter->table;
    struct slice *names =
        arena_alloc_zeroed(table->arena, (table->index_count + 1) * sizeof *names);
    for (uint32_t i = 0; i < actions->count; i++) {
        const struct ast_alter *action = &actions->items[i];
        if (action->kind != AST_ALTER_RENAME_KEY) continue;
        const int32_t place = find_index(alter, action->name);
        enum status status =
            ddl_index_check_name(table, place < 0 ? action->name : action->new_name);
        if (status != STATUS_OK) return status;
        if (place < 0 || names[place].size > 0) return no_index(table, action->name);
        names[place] = action->new_name;
    }
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (names[i].size == 0) continue;
        table->indexes[i].name = names[i];
        table->indexes[i].is_implicit = 0; /* The user has adopted the index, as in MySQL. */
    }
    return STATUS_OK;
}

/* ---- constraints ---- */

/* Runs DROP CONSTRAINT. The name must identify exactly one primary key, unique key, foreign key or
 * CHECK constraint. */
static enum status drop_constraint(struct ddl_alter *alter, struct slice name) {
    struct ddl_table *table = &alter->table;
    bool is_primary = table->primary.part_count > 0 && slice_is_word(name, "PRIMARY");
    int32_t index = find_index(alter, name);
    uint32_t count = is_primary || (index >= 0 && table->indexes[index].kind == INDEX_UNIQUE);
    bool is_check = false, is_foreign_key = ddl_foreign_key_find(table, name) >= 0;
    for (uint32_t i = 0; i < table->check_count; i++)
        is_check |= slice_equal_nocase(table->checks[i].name, name);
    if (count + is_check + is_foreign_key > 1)
        return diagnostics_error(table->diagnostics, ER_MULTIPLE_CONSTRAINTS_WITH_SAME_NAME,
                                 ddl_text(table, name));
    if (count > 0) return drop_index(alter, name);
    if (is_check) return ddl_check_drop(table, name);
    if (is_foreign_key) return ddl_foreign_key_drop(table, name);
    return diagnostics_error(table->diagnostics, ER_CONSTRAINT_NOT_FOUND, ddl_text(table, name));
}

/* ---- actions ---- */

/* Records ALTER TABLE .. ORDER BY. As in MySQL, its names refer to the columns from before the
 * statement. */
static enum status note_order(struct ddl_alter *alter, const struct ast_orders *order) {
    for (uint32_t i = 0; i < order->count; i++)
        if (order->items[i].expr->kind != AST_EXPR_COLUMN)
            return diagnostics_error_text(
                alter->table.diagnostics, ER_PARSE_ERROR,
                "You have an error in your SQL syntax; ORDER BY takes only columns here");
    alter->order = order;
    return STATUS_OK;
}

/* Applies one action to the definition under construction. */
static enum status alter_apply(struct ddl_alter *alter, const struct ast_alter *action) {
    alter->converts_charset |= action->kind == AST_ALTER_CONVERT_CHARSET;
    switch (action->kind) {
    case AST_ALTER_ADD_COLUMN:
    case AST_ALTER_MODIFY_COLUMN:
    case AST_ALTER_CHANGE_COLUMN:
    case AST_ALTER_RENAME_COLUMN:
    case AST_ALTER_DROP_COLUMN:
    case AST_ALTER_SET_DEFAULT:
    case AST_ALTER_DROP_DEFAULT:
    case AST_ALTER_SET_VISIBLE:
    case AST_ALTER_CONVERT_CHARSET: return ddl_columns_alter(alter, action);
    case AST_ALTER_ADD_KEY: return add_index(alter, action->key);
    case AST_ALTER_DROP_KEY: return drop_index(alter, action->name);
    case AST_ALTER_DROP_PRIMARY: return drop_index(alter, SLICE_LITERAL("PRIMARY"));
    case AST_ALTER_RENAME_KEY: return STATUS_OK; /* rename_indexes has done it. */
    case AST_ALTER_KEY_VISIBLE: return show_index(alter, action);
    case AST_ALTER_RENAME_TABLE: return STATUS_OK; /* alter_try has noted the new name. */
    case AST_ALTER_OPTION:
        alter->names_counter |= action->option.kind == AST_OPTION_AUTO_INCREMENT;
        alter->is_forced |= action->option.kind == AST_OPTION_ENGINE;
        return ddl_table_option(&alter->table, &action->option);
    case AST_ALTER_FORCE: alter->is_forced = true; return STATUS_OK;
    /* InnoDB also ignores ENABLE KEYS and DISABLE KEYS. mysqldump writes them around the rows of
     * each table. */
    case AST_ALTER_ENABLE_KEYS:
    case AST_ALTER_DISABLE_KEYS: return STATUS_OK;
    case AST_ALTER_DROP_CHECK: return ddl_check_drop(&alter->table, action->name);
    case AST_ALTER_DROP_CONSTRAINT: return drop_constraint(alter, action->name);
    case AST_ALTER_ADD_CHECK: return ddl_check_add(&alter->table, action->check, SLICE_EMPTY);
    case AST_ALTER_CHECK_ENFORCED: return ddl_check_enforce(alter, action);
    case AST_ALTER_DROP_FOREIGN: return ddl_foreign_key_drop(&alter->table, action->name);
    case AST_ALTER_ORDER_BY: return note_order(alter, &action->order);
    case AST_ALTER_DISCARD_TABLESPACE:
    case AST_ALTER_IMPORT_TABLESPACE: return unsupported(alter, "tablespaces");
    case AST_ALTER_PARTITION_BY:
    case AST_ALTER_REMOVE_PARTITIONING:
    case AST_ALTER_ADD_PARTITIONS:
    case AST_ALTER_DROP_PARTITIONS:
    case AST_ALTER_TRUNCATE_PARTITIONS:
    case AST_ALTER_COALESCE_PARTITION:
    case AST_ALTER_REORGANIZE_PARTITIONS:
    case AST_ALTER_MAINTAIN_PARTITIONS: return ddl_partitions_alter(alter, action);
    case AST_ALTER_EXCHANGE_PARTITION:
        return diagnostics_error_text(alter->table.diagnostics, ER_PARSE_ERROR,
                                      "You have an error in your SQL syntax; EXCHANGE PARTITION "
                                      "cannot be combined with other changes");
    }
    UNREACHABLE();
}

/* ---- the statement ---- */

enum status alter_open(struct ddl_alter *alter, struct session *session,
                       const struct ast_name *name) {
    const struct table *old;
    *alter = (struct ddl_alter){0};
    struct slice database;
    enum status status = catalog_database(session, name->schema, &database);
    if (status == STATUS_OK && !catalog_is_virtual(database))
        status = ddl_check_database(session, database);
    if (status == STATUS_OK) status = catalog_base_table(session, name, &old);
    if (status != STATUS_OK) return status;
    struct buffer bytes = buffer_of(session->frame->arena);
    struct table_definition *copy;
    table_encode(old->definition, &bytes);
    status = table_decode(buffer_slice(&bytes), session->frame->arena, &copy);
    CHECK(status == STATUS_OK);
    /* Leaves out the indexes and constraints that another ALTER is still adding. If that ALTER
     * succeeds, the controller refuses our change, and this statement starts again (ALTER-2). */
    *copy = table_without_pending(copy, session->frame->arena);
    alter->old = copy;
    ddl_table_of(&alter->table, session, copy);
    alter->table.before = copy;
    return STATUS_OK;
}

/* Finishes the new definition and installs it. */
static enum status alter_send(struct ddl_alter *alter, const struct ast_alters *actions,
                              const struct alter_clauses *clauses) {
    struct table_definition *definition;
    ddl_place_identify(alter);
    ddl_virtuals_redefine(alter);
    ddl_shard_key_follow(alter);
    if (alter->is_forced) ddl_spatial_keys_renew(&alter->table);
    ddl_compare_float_defaults(&alter->table, actions);
    enum status status = ddl_invisible_key_check(alter);
    if (status == STATUS_OK) status = ddl_expressions_check(&alter->table, alter->old);
    if (status == STATUS_OK) status = ddl_table_finish(&alter->table, &definition);
    if (status == STATUS_OK && definition->partitioning != NULL &&
        ddl_invisible_key_is_guarded(alter))
        status = diagnostics_unsupported(alter->table.diagnostics,
                                         "partitioning table with generated invisible primary key");
    if (status == STATUS_OK) status = alter_inherit_slots(alter, clauses, definition);
    const struct ddl_rename *rename = alter->rename.renames;
    if (status == STATUS_OK && rename != NULL)
        status = ddl_foreign_keys_check_rename(alter->table.session, definition,
                                               rename->new_database, rename->new_name);
    return status == STATUS_OK ? alter_by_best_method(alter, actions, clauses, definition) : status;
}

/* Checks the name of RENAME TO. A temporary table needs the privileges on its new name too, since
 * it will hide any table of that name. */
static enum status check_new_name(const struct ddl_alter *alter) {
    struct session *session = alter->table.session;
    struct slice database;
    if (alter->rename_to == NULL) return STATUS_OK;
    const struct table_definition *old = alter->old;
    enum status status = ddl_check_new_name(session, alter->rename_to, &database);
    if (status == STATUS_OK && !ddl_is_temporary(old))
        status = privilege_check_table(session, PRIVILEGE(DROP), old->database, old->name);
    if (status == STATUS_OK && !ddl_is_temporary(old))
        status = ddl_triggers_check_move(session, old->database, old->name, database);
    if (status == STATUS_OK) status = ddl_check_database(session, database);
    if (status != STATUS_OK) return status;
    const struct table *other =
        ddl_is_temporary(alter->old)
            ? temporary_find(session, database, alter->rename_to->object)
            : schema_table(session->schema, database, alter->rename_to->object);
    struct view view;
    bool is_taken = other != NULL
                        ? other->definition->id != old->id
                        : !ddl_is_temporary(old) &&
                              view_find(session, database, alter->rename_to->object, &view);
    if (!is_taken) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_TABLE_EXISTS_ERROR,
                             ddl_text(&alter->table, alter->rename_to->object));
}

static struct ast_rename rename_of(const struct ddl_alter *alter, const struct ast_name *from) {
    return (struct ast_rename){.from = {.items = (struct ast_name *)from, .count = 1},
                               .to = {.items = (struct ast_name *)alter->rename_to, .count = 1}};
}

/* Prepares RENAME TO, so that it commits together with the other actions. */
static enum status plan_rename(struct ddl_alter *alter, const struct ast_name *from) {
    struct session *session = alter->table.session;
    struct slice database;
    enum status status = catalog_database(session, alter->rename_to->schema, &database);
    if (status != STATUS_OK) return status;
    if (slice_equal(database, alter->old->database) &&
        slice_equal(alter->rename_to->object, alter->old->name))
        alter->rename_to = NULL;
    if (alter->rename_to == NULL || ddl_is_temporary(alter->old)) return STATUS_OK;
    const struct ast_rename rename = rename_of(alter, from);
    return ddl_rename_plan(session, &rename, &alter->rename);
}

/* Renames a temporary table, or a table whose definition the statement does not change otherwise.
 */
static enum status alter_rename(struct ddl_alter *alter, const struct ast_name *from) {
    struct session *session = alter->table.session;
    struct ast_rename rename = rename_of(alter, from);
    const struct ast_statement statement = {.kind = AST_RENAME_TABLE, .rename = &rename};
    if (!ddl_is_temporary(alter->old)) return ddl_rename_table_run(session, &statement);
    struct slice database;
    enum status status = catalog_database(session, alter->rename_to->schema, &database);
    if (status != STATUS_OK) return status;
    temporary_rename(session, temporary_find(session, alter->old->database, alter->old->name),
                     database, alter->rename_to->object);
    return STATUS_OK;
}

/* The actions of an ALTER TABLE are applied in five passes, in MySQL's order and not in the written
 * one. pass_of gives each action's pass, and new keys come last (ALTER-1). */
enum { PASS_DROPPED_COLUMNS = 1, PASS_COLUMNS, PASS_KEYS = 4, PASS_COUNT };
static uint32_t pass_of(const struct ast_alter *action) {
    switch ((int)action->kind) {
    case AST_ALTER_DROP_FOREIGN:
    case AST_ALTER_DROP_CHECK:
    case AST_ALTER_DROP_CONSTRAINT:
    case AST_ALTER_DROP_KEY:
    case AST_ALTER_REMOVE_PARTITIONING:
    case AST_ALTER_DROP_PRIMARY: return 0;
    case AST_ALTER_DROP_COLUMN: return PASS_DROPPED_COLUMNS;
    case AST_ALTER_ADD_COLUMN:
    case AST_ALTER_MODIFY_COLUMN:
    case AST_ALTER_CHANGE_COLUMN:
    case AST_ALTER_RENAME_COLUMN: return PASS_COLUMNS;
    case AST_ALTER_ADD_CHECK:
    case AST_ALTER_ADD_KEY: return PASS_KEYS;
    }
    return 3;
}

/* Such an action also runs first, because new columns take the table's new collation, and new
 * comments depend on PLAIN_COMMENT. */
static bool affects_other_actions(const struct ast_alter *action) {
    return action->kind == AST_ALTER_OPTION && (action->option.kind == AST_OPTION_CHARSET ||
                                                action->option.kind == AST_OPTION_COLLATE ||
                                                action->option.kind == AST_OPTION_PLAIN_COMMENT);
}

/* Adds the keys and CHECK constraints that are written in a column's definition. */
static enum status column_extras(struct ddl_alter *alter, const struct ast_column *column) {
    if (column->is_primary) alter->needs_copy = true;
    enum status status = ddl_column_keys(&alter->table, column);
    for (uint32_t i = 0; i < column->checks.count && status == STATUS_OK; i++)
        status = ddl_check_add(&alter->table, &column->checks.items[i], column->name);
    return status;
}

/* An action searches the columns or constraints by name, and a statement may have any number of
 * actions. So it yields between them, and notices a KILL. */
static enum status alter_yield(struct ddl_alter *alter) {
    const struct ddl_table *table = &alter->table;
    struct waiter *waiter = table->session->waiter;
    waiter_count(waiter, COMPARE_WORK * (1 + (uint64_t)table->column_count + table->check_count));
    return waiter_must_stop(waiter) ? diagnostics_status(table->diagnostics, STATUS_CANCELLED)
                                    : STATUS_OK;
}

static enum status alter_actions(struct ddl_alter *alter, const struct ast_alters *actions) {
    enum status status = STATUS_OK;
    /* A partitioning that the statement replaces no longer protects its columns. */
    for (uint32_t i = 0; i < actions->count; i++)
        if (actions->items[i].kind == AST_ALTER_PARTITION_BY) alter->table.partitioning = NULL;
    for (uint32_t pass = 0; pass < PASS_COUNT; pass++) {
        if (pass == PASS_DROPPED_COLUMNS && status == STATUS_OK)
            status = rename_indexes(alter, actions);
        if (pass == PASS_COLUMNS && status == STATUS_OK)
            status = ddl_columns_rename(alter, actions);
        if (pass == PASS_KEYS && status == STATUS_OK) status = ddl_columns_check_reuse(alter);
        if (pass == PASS_KEYS && status == STATUS_OK) status = ddl_checks_keep(alter);
        if (pass == PASS_KEYS && status == STATUS_OK)
            status = ddl_columns_imply_defaults(alter, actions);
        for (uint32_t i = 0; i < actions->count && status == STATUS_OK; i++) {
            const struct ast_alter *action = &actions->items[i];
            status = alter_yield(alter);
            if (status == STATUS_OK &&
                (pass_of(action) == pass || (pass == 0 && affects_other_actions(action))))
                status = alter_apply(alter, action);
            bool has_column = action->kind == AST_ALTER_ADD_COLUMN ||
                              action->kind == AST_ALTER_MODIFY_COLUMN ||
                              action->kind == AST_ALTER_CHANGE_COLUMN;
            if (status == STATUS_OK && pass == PASS_KEYS && has_column)
                status = column_extras(alter, action->column);
        }
    }
    for (uint32_t i = 0; i < actions->count && status == STATUS_OK; i++)
        if (actions->items[i].column != NULL)
            status = ddl_column_check_null(&alter->table, actions->items[i].column);
    if (status == STATUS_OK && alter->table.column_count == 0)
        return diagnostics_error(alter->table.diagnostics, ER_CANT_REMOVE_ALL_FIELDS);
    return status;
}

static bool only_drops_keys(const struct ast_alters *actions) {
    for (uint32_t i = 0; i < actions->count; i++)
        if (actions->items[i].kind != AST_ALTER_DROP_KEY) return false;
    return true;
}

/* Returns the name in the statement's last RENAME TO, or NULL. */
static const struct ast_name *new_name_of(const struct ast_alters *actions) {
    for (uint32_t i = actions->count; i > 0; i--)
        if (actions->items[i - 1].kind == AST_ALTER_RENAME_TABLE)
            return &actions->items[i - 1].table;
    return NULL;
}

/* These fields of struct ddl_alter outlast one attempt at the statement. */
struct alter_attempts {
    bool leaves_columns, may_load;
};

static enum status alter_try(struct session *session, const struct ast_alter_table *ast,
                             struct alter_attempts *attempts) {
    struct ddl_alter alter;
    struct alter_clauses clauses = {0};
    enum status status = alter_clauses_of(session, ast, &clauses);
    if (status == STATUS_OK) status = alter_open(&alter, session, &ast->table);
    if (status != STATUS_OK) return status;
    if (ast->actions.count == 1 && ast->actions.items[0].kind == AST_ALTER_EXCHANGE_PARTITION) {
        status = alter_check_exchange(&alter, &clauses);
        if (status != STATUS_OK) return status;
        return ddl_partition_exchange(session, &ast->table, &ast->actions.items[0]);
    }
    alter.validates = ast->validation == AST_YES;
    alter.may_load = attempts->may_load;
    alter.table.recomputes = ast->recomputes;
    alter.omits_lost = ast->omits_lost;
    alter.only_drops_keys = only_drops_keys(&ast->actions);
    ddl_place_open(&alter, ast->actions.count);
    alter.rename_to = new_name_of(&ast->actions);
    status = check_new_name(&alter); /* MySQL checks the new name before the other actions. */
    if (status == STATUS_OK) status = alter_actions(&alter, &ast->actions);
    if (status == STATUS_OK && ast->actions.count == 1)
        status = alter_truncate_by_rows(&alter, &ast->actions.items[0]);
    if (status == STATUS_END) return STATUS_OK;
    if (status == STATUS_OK && alter.rename_to != NULL) status = plan_rename(&alter, &ast->table);
    if (status == STATUS_OK) status = alter_send(&alter, &ast->actions, &clauses);
    *attempts = (struct alter_attempts){alter.leaves_columns, alter.may_load};
    if (status == STATUS_OK && alter.rename_to != NULL) status = alter_rename(&alter, &ast->table);
    return status;
}

/* How often a statement starts again after a concurrent schema change (ALTER-2). */
#define ATTEMPTS_MAX 100

/* Runs an ALTER TABLE without actions, which drops the hidden columns that nothing uses. It is not
 * the client's statement, so it is neither in the dictionary's history nor in the binlog. */
static enum status alter_tidy(struct session *session, const struct ast_name *name) {
    const struct ast_alter_table nothing = {.table = *name};
    const struct slice source = session->frame->source;
    const struct slice tag = session->history_tag;
    session->frame->source = session->history_tag = SLICE_EMPTY;
    enum status status = alter_try(session, &nothing, &(struct alter_attempts){0});
    session->frame->source = source;
    session->history_tag = tag;
    return status;
}

/* Drops the hidden columns of indexes that are gone. The client's statement has already taken
 * effect, so an error is not reported (ALTER-SLOTS-1). */
void alter_drop_unused_columns(struct session *session, const struct ast_name *name) {
    if (alter_tidy(session, name) != STATUS_OK) diagnostics_clear(session->frame->diagnostics);
}

static bool has_uncommitted_columns(struct session *session, const struct ast_name *name) {
    struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
    const struct table *table = catalog_find(session, database, name->object);
    for (uint32_t i = 0; table != NULL && i < table->definition->column_count; i++)
        if (column_is_uncommitted(&table->definition->columns[i])) return true;
    return false;
}

/* Drops the hidden columns that a failed ALTER TABLE has left (ALTER-STEP-4). This is a change of
 * its own, because a statement that drops a column cannot build an index on a new one in place. */
static enum status drop_uncommitted_columns(struct session *session, const struct ast_name *name) {
    return has_uncommitted_columns(session, name) ? alter_tidy(session, name) : STATUS_OK;
}

static enum status alter_run(struct session *session, const struct ast_alter_table *ast) {
    enum status status = STATUS_OLD_SCHEMA;
    struct alter_attempts attempts = {.may_load = true};
    for (uint32_t i = 0; i < ATTEMPTS_MAX && status == STATUS_OLD_SCHEMA; i++) {
        status = drop_uncommitted_columns(session, &ast->table);
        if (status == STATUS_OK) status = alter_try(session, ast, &attempts);
    }
    if (status == STATUS_OLD_SCHEMA) return ddl_refused(session, status);
    if (status != STATUS_OK) return status;
    if (attempts.leaves_columns) alter_drop_unused_columns(session, &ast->table);
    session->frame->answer->info = slice_of_text(
        arena_printf(session->frame->arena, "Records: %llu  Duplicates: 0  Warnings: %u",
                     (unsigned long long)session->frame->answer->affected_rows,
                     session->frame->diagnostics->warning_count));
    return STATUS_OK;
}

enum status ddl_alter_table_run(struct session *session, const struct ast_statement *statement) {
    return alter_run(session, statement->alter_table);
}

enum status ddl_create_index_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_create_index *ast = statement->create_index;
    struct ast_alter add = {.kind = AST_ALTER_ADD_KEY, .key = ast->key};
    const struct ast_alter_table alter = {.table = ast->table,
                                          .actions = {.items = &add, .count = 1},
                                          .algorithm = ast->algorithm,
                                          .lock = ast->lock};
    return alter_run(session, &alter);
}

enum status ddl_drop_index_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_drop_index *ast = statement->drop_index;
    struct ast_alter drop = {.kind = AST_ALTER_DROP_KEY, .name = ast->name};
    const struct ast_alter_table alter = {.table = ast->table,
                                          .actions = {.items = &drop, .count = 1},
                                          .algorithm = ast->algorithm,
                                          .lock = ast->lock};
    return alter_run(session, &alter);
}
