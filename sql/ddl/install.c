/* install.c: checks and renames the dictionary entries that come from another cluster.
 *
 *   (INSTALL-1) The readers of the dictionary trust what DDL has written there. A foreign entry
 *       must therefore have each property on which they rely for their safety. A property that only
 *       decides whether a statement succeeds, such as the existence of a view's table, is not
 *       checked, because the source may lack it too.
 *   (INSTALL-2) An entry has the name under which it is stored. Otherwise it could pose as an
 *       account or a routine for which no privilege was checked.
 */
#include "sql/ddl/install.h"

#include "base/hash.h"
#include "cluster/cluster.h"
#include "row/table/dictionary_table.h"
#include "row/table/table_settle.h"
#include "sql/catalog/account.h"
#include "sql/catalog/named_grant.h"
#include "sql/catalog/persisted.h"
#include "sql/catalog/routine.h"
#include "sql/catalog/storage_option.h"
#include "sql/catalog/tablespace.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/user.h"
#include "sql/expr/full_text.h"
#include "sql/function/function.h"
#include "sql/parse/lexer.h"

enum status install_refuse(struct session *session) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (waiter_must_stop(session->waiter)) return diagnostics_status(diagnostics, STATUS_CANCELLED);
    return diagnostics_error_text(diagnostics, ER_WRONG_ARGUMENTS,
                                  "The definition is damaged, or its name is illegal");
}

static bool name_is_legal(struct slice name) {
    return charset_check(CHARSET_UTF8MB4, name) == name.size &&
           charset_length(CHARSET_UTF8MB4, name) <= IDENTIFIER_CHARS_MAX;
}

/* The server's own databases and tables have names that end with a space. */
static bool table_name_is_legal(struct slice name) {
    return name.size > 0 && name.data[name.size - 1] != ' ' &&
           memchr(name.data, 0, name.size) == NULL && name_is_legal(name);
}

static struct slice name_or(struct slice name, struct slice otherwise) {
    return name.size > 0 ? name : otherwise;
}

/* Definitions are printed into dumps and for MySQL replicas. There a word without quotes, or a
 * comment in a text, could turn a part of the definition into further clauses. */
static bool word_is_plain(struct slice word) {
    for (size_t i = 0; i < word.size; i++) {
        const uint8_t byte = word.data[i], lower = byte | 0x20;
        if (byte != '_' && (byte < '0' || byte > '9') && (lower < 'a' || lower > 'z')) return false;
    }
    return true;
}

static bool has_comment(struct slice text) {
    struct lexer lexer = lexer_of(text, 0, 0);
    while (lexer.at < lexer.end && lexer_next(&lexer).size > 0) continue;
    return lexer.saw_comment || lexer.saw_executable;
}

/* ---- tables ---- */

static const struct ast_expr *expression_of(struct session *session, struct slice text) {
    const struct parse_input input = {.text = text, .waiter = session->waiter};
    struct parse_result result;
    if (parse_expression(session->frame->arena, &input, &result) != STATUS_OK) return NULL;
    return ddl_expression_is_harmless(result.expr) && !has_comment(text) ? result.expr : NULL;
}

static bool key_list_is_sound(struct session *session, const struct table_definition *table,
                              const struct index_definition *index) {
    const struct column_definition *list = &table->columns[index_list_column(index)];
    const struct ast_expr *expr = expression_of(session, list->default_text);
    struct full_text_rules rules;
    if (expr == NULL || (list->options & COLUMN_HIDDEN) == 0) return false;
    if (index->kind != INDEX_INVERTED) return expr->kind == AST_EXPR_CAST && expr->cast.is_array;
    for (uint32_t i = 1; i < index->part_count; i++)
        if (!column_kind_is_text(table->columns[index->parts[i].column].type.kind)) return false;
    return index->part_count > 1 && expr->arg_count == index->part_count &&
           full_text_rules_of(list->default_text, &rules);
}

static bool primary_is_sound(const struct table_definition *table) {
    const struct index_definition *primary = table_primary(table);
    const int32_t row_id = table_row_id_column(table);
    for (uint32_t i = 0; i < primary->part_count; i++) {
        const uint16_t column = primary->parts[i].column;
        if (row_id < 0 ? (table->columns[column].options & COLUMN_HIDDEN) != 0 : column != row_id)
            return false;
    }
    return row_id < 0 || (table->columns[row_id].type.kind == COLUMN_BIGINT &&
                          (table->columns[row_id].type.flags & COLUMN_UNSIGNED) != 0);
}

/* Checks what the SQL layer needs beyond table_check (INSTALL-1). */
static bool table_is_sound(struct session *session, const struct table_definition *table) {
    const uint32_t visible_count = table_visible_column_count(table);
    bool is_sound = visible_count > 0 && table->base_table_id == 0 && table_is_published(table) &&
                    table_name_is_legal(table->name) && primary_is_sound(table) &&
                    table->collation_weights_version == COLLATION_WEIGHTS_VERSION;
    for (uint32_t i = 0; i < table->column_count && is_sound; i++) {
        const struct column_definition *column = &table->columns[i];
        if ((column->options & COLUMN_GENERATED) || column->default_kind == DEFAULT_EXPRESSION)
            is_sound = expression_of(session, column->default_text) != NULL;
        if (i >= visible_count)
            is_sound &= column->default_kind <= DEFAULT_VALUE &&
                        (column->options & (COLUMN_AUTO_INCREMENT | COLUMN_ON_UPDATE_NOW)) == 0;
    }
    for (enum storage_option option = 0; option < STORAGE_OPTION_COUNT; option++) {
        const struct slice value = storage_option_get(table, option);
        is_sound &= word_is_plain(value) ||
                    (option == STORAGE_OPTION_TABLESPACE && tablespace_name_is_plain(value));
    }
    for (uint32_t i = 0; i < table->check_count && is_sound; i++)
        is_sound = expression_of(session, table->checks[i].text) != NULL;
    for (uint32_t i = 1; i < table->index_count && is_sound; i++)
        is_sound = !index_has_key_list(&table->indexes[i]) ||
                   key_list_is_sound(session, table, &table->indexes[i]);
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        for (uint32_t p = 0; p < table->foreign_keys[i].part_count; p++)
            is_sound &= table->foreign_keys[i].columns[p] < visible_count;
    return is_sound;
}

static void table_rename(struct table_definition *table, const struct install_target *target,
                         struct arena *arena) {
    const struct slice database = name_or(target->database, table->database);
    const struct slice name = name_or(target->table, table->name);
    if (target->is_copy) table->foreign_key_count = 0;
    struct foreign_key_definition *keys =
        arena_array(arena, struct foreign_key_definition, table->foreign_key_count);
    for (uint32_t i = 0; i < table->foreign_key_count; i++) {
        keys[i] = table->foreign_keys[i];
        if (keys[i].ordinal != 0)
            keys[i].name = table_foreign_key_name(name, keys[i].ordinal, arena);
        if (!slice_equal(keys[i].database, table->database)) continue;
        keys[i].database = database;
        if (slice_equal(keys[i].table, table->name)) keys[i].table = name;
    }
    struct check_definition *checks =
        arena_array(arena, struct check_definition, table->check_count);
    for (uint32_t i = 0; i < table->check_count; i++) {
        checks[i] = table->checks[i];
        if (target->is_copy) checks[i].ordinal = i + 1;
        if (checks[i].ordinal != 0)
            checks[i].name = table_check_name(name, checks[i].ordinal, arena);
    }
    table->foreign_keys = keys;
    table->checks = checks;
    table->database = database;
    table->name = name;
}

enum status install_table(struct session *session, struct slice bytes,
                          const struct install_target *target,
                          struct table_definition **definition_out) {
    struct arena *arena = session->frame->arena;
    struct table_definition *table;
    const uint16_t *sources;
    if (table_decode(bytes, arena, &table) != STATUS_OK) return install_refuse(session);
    *definition_out = table = table_settle(table, arena, &sources);
    table_rename(table, target, arena);
    if (table_check(table) != STATUS_OK || !table_is_sound(session, table))
        return install_refuse(session);
    return STATUS_OK;
}

/* ---- views and stored programs ---- */

/* A text that does not parse is safe, because the binder takes it for an invalid view. */
static bool query_is_sound(struct session *session, struct slice text) {
    struct parse_input input = {.text = text, .waiter = session->waiter};
    struct parse_result parsed;
    const enum status status = parse_statement(session->frame->arena, &input, &parsed);
    if (status != STATUS_OK) return status == STATUS_INVALID || status == STATUS_UNSUPPORTED;
    input.mode = PARSE_NO_PARAMETERS;
    return parse_single_statement(session->frame->arena, &input, &parsed) == STATUS_OK &&
           parsed.statement->kind == AST_SELECT;
}

static bool view_map(struct session *session, const struct install_target *target,
                     struct pack_change *change) {
    struct arena *arena = session->frame->arena;
    struct slice user, host;
    struct view view;
    if (!table_name_is_legal(backup_item_name(ITEM_VIEW, change->name)) ||
        !view_decode(change->object, arena, &view) || !name_is_legal(view.database))
        return false;
    struct buffer definer = buffer_of(arena);
    view_definer(&view, arena, &user, &host);
    role_put_name(&definer, user, host);
    if (host.size == 0 || !word_is_plain(view.algorithm) ||
        !slice_equal(buffer_slice(&definer), view.definer) || !query_is_sound(session, view.text))
        return false;
    if (slice_equal(view.database, change->database))
        view.database = name_or(target->database, view.database);
    change->object = view_encode(&view, arena);
    return true;
}

/* A text that does not parse is safe, because each call then fails with the parser's error. */
static bool program_is_sound(struct session *session, const struct stored_routine *program) {
    bool is_sound = name_is_legal(program->name) && program->access <= AST_DATA_ACCESS_UNSET &&
                    program->time <= AST_AFTER && program->event <= AST_ON_DELETE &&
                    collation_find_name(program->connection_collation) != NULL &&
                    collation_find_name(program->database_collation) != NULL;
    for (uint32_t i = 0; i < program->parameter_count; i++)
        is_sound &= program->parameters[i].mode <= AST_PARAMETER_INOUT;
    const struct ast_routine *ast = is_sound ? routine_parse(session, program) : NULL;
    if (ast == NULL) return is_sound && !waiter_must_stop(session->waiter);
    const bool is_inner = program->kind == AST_FUNCTION || program->kind == AST_TRIGGER;
    return ast->parameter_count == program->parameter_count && !(is_inner && ast->has_result_set);
}

static void schedule_map(struct stored_schedule *schedule, const struct install_target *target,
                         struct slice database) {
    /* Two events with one id would take each other's runs. */
    if (!slice_equal(name_or(target->database, database), database))
        schedule->id = hash_bytes_seeded(target->database, schedule->id);
    if (target->events == INSTALL_EVENTS_DISABLED) schedule->status = AST_EVENT_DISABLED;
    if (target->events == INSTALL_EVENTS_ON_REPLICA && schedule->status != AST_EVENT_DISABLED)
        schedule->status = AST_EVENT_DISABLED_ON_REPLICA;
}

static bool programs_map(struct session *session, const struct install_target *target,
                         struct pack_change *change) {
    struct arena *arena = session->frame->arena;
    struct reader reader = reader_of(change->object);
    struct buffer out = buffer_of(arena);
    struct stored_routine program;
    do {
        if (!routine_decode(&reader, arena, &program) || program.kind > AST_EVENT) return false;
        const enum ast_routine_kind kind = (enum ast_routine_kind)program.kind;
        const struct slice key =
            routine_key(arena, kind, kind == AST_TRIGGER ? program.table : program.name);
        if (!slice_equal(key, change->name) || !program_is_sound(session, &program)) return false;
        if (kind == AST_TRIGGER) program.table = name_or(target->table, program.table);
        if (kind == AST_EVENT) schedule_map(&program.schedule, target, change->database);
        routine_encode(&program, &out);
    } while (program.kind == AST_TRIGGER && reader_left(&reader) > 0);
    change->object = buffer_slice(&out);
    return reader_left(&reader) == 0;
}

/* ---- all objects ---- */

static bool account_is_sound(const struct pack_change *change, struct arena *arena) {
    struct account account;
    if (account_decode(change->object, arena, &account) != STATUS_OK) return false;
    for (uint32_t i = 0; i < account.routine_count; i++)
        if (account.routines[i].kind > AST_FUNCTION) return false;
    for (uint32_t i = 0; i < account.named_count; i++) {
        const struct named_grant *grant = &account.named[i];
        if (grant->kind > NAMED_RESTRICTION ||
            (grant->kind == NAMED_DYNAMIC && !word_is_plain(grant->name)))
            return false;
    }
    return word_is_plain(account.plugin) && account.tls <= ACCOUNT_TLS_SPECIFIED &&
           password_is_hash_of(account.plugin, account.stored) &&
           slice_equal(change->name, account_object_name(account.user, account.host, arena));
}

bool install_kind_of(struct slice database, struct slice key, enum backup_item_kind *kind_out) {
    const bool is_system = slice_equal(database, SYSTEM_DATABASE);
    const bool matches[] = {[ITEM_TABLESPACES] = is_system && slice_equal(key, TABLESPACES_OBJECT),
                            [ITEM_DATABASE] = key.size == 0,
                            [ITEM_VIEW] = slice_has_prefix(key, VIEW_PREFIX),
                            [ITEM_PROCEDURE] = routine_key_is_of(key, AST_PROCEDURE),
                            [ITEM_FUNCTION] = routine_key_is_of(key, AST_FUNCTION),
                            [ITEM_TRIGGERS] = routine_key_is_of(key, AST_TRIGGER),
                            [ITEM_EVENT] = routine_key_is_of(key, AST_EVENT),
                            [ITEM_ACCOUNT] = is_system && slice_has_prefix(key, ACCOUNT_PREFIX),
                            [ITEM_VARIABLE] = is_system && slice_has_prefix(key, PERSISTED_PREFIX)};
    for (size_t i = 0; i < ARRAY_COUNT(matches); i++) {
        *kind_out = (enum backup_item_kind)i;
        if (matches[i]) return true;
    }
    return false;
}

static bool object_map(struct session *session, const struct install_target *target,
                       enum backup_item_kind kind, struct pack_change *change) {
    struct arena *arena = session->frame->arena;
    struct tablespaces tablespaces;
    switch ((int)kind) {
    case ITEM_TABLESPACES: return tablespaces_decode(change->object, arena, &tablespaces);
    case ITEM_VIEW: return view_map(session, target, change);
    case ITEM_ACCOUNT: return account_is_sound(change, arena);
    /* The readers of these two ignore what they cannot use. */
    case ITEM_DATABASE: return true;
    case ITEM_VARIABLE:
        change->object = persisted_restamp(session, change->object);
        return change->object.size > 0;
    }
    return programs_map(session, target, change);
}

enum status install_object(struct session *session, const struct install_target *target,
                           struct pack_change *change_io) {
    const struct slice database = name_or(target->database, change_io->database);
    enum backup_item_kind kind;
    if (!table_name_is_legal(database) || catalog_is_virtual(database) ||
        !install_kind_of(database, change_io->name, &kind) ||
        (change_io->kind != DDL_DROP_OBJECT && !object_map(session, target, kind, change_io)))
        return install_refuse(session);
    change_io->database = database;
    if (kind == ITEM_TRIGGERS && target->table.size > 0)
        change_io->name = routine_key(session->frame->arena, AST_TRIGGER, target->table);
    return STATUS_OK;
}
