/* view.c: CREATE, ALTER and DROP VIEW.
 *
 * A view is the dictionary object "view/NAME". It holds the query as printed from its parse tree,
 * with qualified column names, and the default database for the names of tables. A statement
 * that reads the view binds this text like a derived table (sql/bind/view.c).
 */
#include "base/utf8.h"
#include "cluster/dictionary.h"
#include "row/text/collation.h"
#include "sql/bind/authorize.h"
#include "sql/catalog/privilege.h"
#include "sql/common/quote.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/user.h"
#include "sql/parse/ast_print.h"

/* MySQL's limits. */
enum { VIEW_COLUMNS_MAX = 4096, COLUMN_NAME_CHARS_MAX = 64 };

static struct slice view_key(struct session *session, struct slice name) {
    struct buffer key = buffer_of(session->frame->arena);
    buffer_append(&key, VIEW_PREFIX);
    buffer_append(&key, name);
    return buffer_slice(&key);
}

struct ddl_moved ddl_view_move(struct session *session, const struct ddl_rename *rename,
                               struct slice last) {
    struct view view;
    CHECK(view_find(session, rename->database, rename->name, &view));
    return (struct ddl_moved){.name = view_key(session, rename->name),
                              .new_name = view_key(session, last),
                              .object = view_encode(&view, session->frame->arena)};
}

static void append_account(struct buffer *out, const struct ast_create_view *ast,
                           const struct session *session) {
    bool is_given = ast->has_definer && !ast->definer.is_current;
    struct slice host = is_given ? ast->definer.host : session_principal(session)->account.host;
    quote_name(out, is_given ? ast->definer.user : session_principal(session)->account.user);
    buffer_append_byte(out, '@');
    quote_name(out, host.size > 0 ? host : SLICE_LITERAL("%"));
}

/* ---- CREATE and ALTER ---- */

static enum status check_other_definer(struct session *session, struct slice user,
                                       struct slice host) {
    if (principal_is_account(session_principal(session), &(struct account_name){user, host}))
        return STATUS_OK;
    enum status status =
        privilege_check_global(session, PRIVILEGE(SUPER) | PRIVILEGE(SET_ANY_DEFINER));
    return status == STATUS_OK ? privilege_check_system_definer(session, user, host) : status;
}

/* Naming another account as the definer lends that account's privileges to the object, so it needs
 * SET_ANY_DEFINER or SUPER. */
enum status ddl_check_definer(struct session *session, const struct ast_account *definer) {
    struct slice user, host;
    user_name(session, definer, &user, &host);
    enum status status = user_check_lengths(session, definer);
    if (status == STATUS_OK) status = check_other_definer(session, user, host);
    if (status != STATUS_OK || user_find(session, definer) != NULL) return status;
    status =
        privilege_check_global(session, PRIVILEGE(SUPER) | PRIVILEGE(ALLOW_NONEXISTENT_DEFINER));
    if (status == STATUS_OK)
        diagnostics_warn(session->frame->diagnostics, CONDITION_NOTE, ER_NO_SUCH_USER,
                         arena_text(session->frame->arena, user),
                         arena_text(session->frame->arena, host));
    return status;
}

/* Refuses a view that uses a variable of the stored program that creates it. Such a variable was
 * printed as `?`, so the text does not parse without parameters. */
static enum status check_no_variable(struct session *session, struct slice text) {
    struct parse_input input = {
        .text = text, .mode = PARSE_NO_PARAMETERS, .waiter = session->waiter};
    struct parse_result result;
    enum status status = parse_statement(session->frame->arena, &input, &result);
    if (status == STATUS_OK) return STATUS_OK;
    if (status == STATUS_CANCELLED) return diagnostics_status(session->frame->diagnostics, status);
    return diagnostics_error(session->frame->diagnostics, ER_VIEW_SELECT_VARIABLE);
}

static bool is_column_name(struct slice name) {
    return name.size > 0 && name.data[name.size - 1] != ' ' &&
           utf8_length(name) <= COLUMN_NAME_CHARS_MAX;
}

static enum status check_names(struct session *session, const struct ast_identifiers *names) {
    struct hash_index index = {0};
    const struct hashed_list list = {.items = names->items,
                                     .item_bytes = sizeof *names->items,
                                     .count = names->count,
                                     .arena = session->frame->arena,
                                     .waiter = session->waiter};
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (names->count > VIEW_COLUMNS_MAX) return diagnostics_error(diagnostics, ER_TOO_MANY_FIELDS);
    for (uint32_t i = 0; i < names->count; i++) {
        const struct slice name = names->items[i];
        if (!is_column_name(name))
            return diagnostics_error(diagnostics, ER_WRONG_COLUMN_NAME,
                                     arena_text(list.arena, name));
        if (hash_index_find_name(&index, list, name) != i)
            return diagnostics_error(diagnostics, ER_DUP_FIELDNAME, arena_text(list.arena, name));
    }
    return STATUS_OK;
}

static bool is_named_by_text(const struct ast_select_item *item) {
    return item->expr != NULL && !item->has_alias && item->expr->kind != AST_EXPR_COLUMN;
}

static struct slice numbered_name(struct arena *arena, struct slice name, uint32_t number) {
    struct buffer alias = buffer_of(arena);
    buffer_append(&alias, SLICE_LITERAL("Name_exp_"));
    if (number > 0) buffer_printf(&alias, "%u_", (unsigned)number);
    const size_t size = charset_offset(CHARSET_UTF8MB4, name, COLUMN_NAME_CHARS_MAX - alias.size);
    buffer_append(&alias, slice_part(name, 0, size));
    return buffer_slice(&alias);
}

/* Returns a copy of the items in which an expression without an alias is called Name_exp_TEXT or
 * Name_exp_N_TEXT if its text is already a column's name. MySQL does so for SELECT NULL, NULL. */
static struct ast_select_item *with_distinct_names(struct session *session,
                                                   const struct ast_select_items *items) {
    struct arena *arena = session->frame->arena;
    struct ast_select_item *copy = arena_array(arena, struct ast_select_item, items->count);
    struct slice *names = arena_array(arena, struct slice, items->count);
    uint32_t *repeat_counts = arena_array(arena, uint32_t, items->count);
    struct hash_index index = {0};
    struct hashed_list list = {
        .items = names, .item_bytes = sizeof *names, .arena = arena, .waiter = session->waiter};
    for (uint32_t i = 0; i < items->count; i++) {
        copy[i] = items->items[i];
        if (copy[i].expr != NULL && !is_named_by_text(&copy[i]))
            names[list.count++] = ast_select_item_name(&copy[i]);
    }
    for (uint32_t i = 0; i < items->count; i++) {
        if (!is_named_by_text(&copy[i])) continue;
        struct slice name = ast_select_item_name(&copy[i]);
        if (!is_column_name(name)) /* The printer names it after its position. */
            name = slice_of_text(arena_printf(arena, "Name_exp_%u", (unsigned)i + 1));
        const uint32_t first = hash_index_find_name(&index, list, name);
        struct slice unique = name;
        while (hash_index_find_name(&index, list, unique) != HASH_INDEX_NONE) {
            waiter_count(session->waiter, 4 * COLUMN_NAME_CHARS_MAX);
            copy[i].alias = unique = numbered_name(arena, name, repeat_counts[first]++);
            copy[i].has_alias = true;
        }
        names[list.count++] = unique;
    }
    return copy;
}

/* Gives the first select list of a query's body distinct names. It copies the nodes that it
 * changes, because the tree may belong to a stored program or a prepared statement. */
static void name_columns(struct session *session, struct ast_body **link) {
    struct arena *arena = session->frame->arena;
    while (link != NULL) {
        const struct ast_body *written = *link;
        struct ast_body *body = *link = arena_new(arena, struct ast_body);
        *body = *written;
        link = NULL;
        if (body->kind == AST_BODY_SELECT && body->select->items.count <= VIEW_COLUMNS_MAX) {
            body->select = arena_new(arena, struct ast_select);
            *body->select = *written->select;
            body->select->items.items = with_distinct_names(session, &written->select->items);
        } else if (body->kind == AST_BODY_QUERY) {
            body->query = arena_new(arena, struct ast_query);
            *body->query = *written->query;
            link = &body->query->body;
        } else if (body->kind == AST_BODY_SET) {
            body->set.arms = arena_array(arena, struct ast_set_arm, body->set.arm_count);
            memcpy(body->set.arms, written->set.arms, body->set.arm_count * sizeof *body->set.arms);
            link = &body->set.arms[0].body;
        }
    }
}

/* Checks that the view's query is valid now: its names resolve, the session has the privileges, and
 * its column names are distinct and match the column list in number. */
static enum status check_query(struct session *session, const struct view *view) {
    const struct query query = {.text = view->text, .purpose = QUERY_TO_DEFINE_VIEW};
    const struct result_column *columns;
    uint32_t count;
    enum status status = check_no_variable(session, view->text);
    if (status == STATUS_OK) status = query_describe(session, &query, &columns, &count);
    if (status != STATUS_OK) return status;
    if (view->columns.count > 0)
        return count == view->columns.count
                   ? check_names(session, &view->columns)
                   : diagnostics_error(session->frame->diagnostics, ER_VIEW_WRONG_LIST);
    struct ast_identifiers names = {
        .items = arena_array(session->frame->arena, struct slice, count), .count = count};
    for (uint32_t i = 0; i < count; i++) names.items[i] = columns[i].name;
    return check_names(session, &names);
}

/* Determines whether the view is updatable, which WITH CHECK OPTION requires. ALGORITHM = MERGE is
 * dropped with a warning if the view cannot be merged. */
static enum status check_use(struct session *session, const struct ast_name *made,
                             struct view *view) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct arena *arena = session->frame->arena;
    struct catalog catalog;
    enum bind_view_use use;
    catalog_open(&catalog, session);
    struct bind_input input = catalog_bind_input(&catalog, arena);
    input.database = made->schema;
    const struct bind_view as_found = view_as_found(session, view);
    enum status status = bind_new_view(&input, &as_found, &view->text, &use);
    if (status != STATUS_OK) return status;
    view->is_updatable = use == VIEW_IS_UPDATABLE;
    if (view->check != VIEW_CHECK_NONE && use != VIEW_IS_UPDATABLE)
        return diagnostics_error(diagnostics, ER_VIEW_NONUPD_CHECK, arena_text(arena, made->schema),
                                 arena_text(arena, made->object));
    if (use != VIEW_IS_KEPT || !slice_equal_nocase(view->algorithm, SLICE_LITERAL("MERGE")))
        return STATUS_OK;
    diagnostics_warn(diagnostics, CONDITION_WARNING, ER_WARN_VIEW_MERGE);
    view->algorithm = SLICE_EMPTY;
    return STATUS_OK;
}

static enum status check_view(struct session *session, const struct ast_name *made,
                              struct view *view) {
    frame_push(session)->made = made;
    enum status status = check_query(session, view);
    if (status == STATUS_OK) status = check_use(session, made, view);
    bool is_ring = status == STATUS_INVALID && session->frame->is_made_read;
    frame_pop(session);
    if (!is_ring) return status;
    diagnostics_clear(session->frame->diagnostics);
    return diagnostics_error(session->frame->diagnostics, ER_NO_SUCH_TABLE,
                             arena_text(session->frame->arena, made->schema),
                             arena_text(session->frame->arena, made->object));
}

static enum status require_any_privilege(const struct bind_catalog *base,
                                         const struct ast_name *name, uint32_t needed) {
    struct session *session =
        CONTAINER_OF((struct bind_catalog *)base, struct catalog, base)->session;
    const uint64_t held = privilege_column(session, name->schema, name->object, SLICE_EMPTY);
    if ((held & (NEED_SELECT | NEED_INSERT | NEED_UPDATE | NEED_DELETE)) != 0) return STATUS_OK;
    return privilege_check_columns(session, needed, name, NULL, 0);
}

/* As in MySQL, a forbidden definer is reported after a table that is hidden from the account or
 * missing, and before the other errors of the query. */
static enum status check_definer(struct session *session, const struct ast_create_view *ast,
                                 const struct view *view) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (ddl_check_definer(session, &ast->definer) == STATUS_OK) return STATUS_OK;
    diagnostics_clear(diagnostics);
    struct catalog catalog;
    catalog_open(&catalog, session);
    catalog.base.authorize_table = require_any_privilege;
    const struct bind_input input = catalog_bind_input(&catalog, session->frame->arena);
    const struct ast_statement select = {.kind = AST_SELECT, .query = ast->query};
    enum status status = bind_authorize_tables(&input, &select);
    if (status != STATUS_OK) return status;
    status = check_query(session, view);
    const uint16_t number = diagnostics->error.number;
    if (status != STATUS_OK && (number == ER_NO_SUCH_TABLE || number == ER_BAD_DB_ERROR))
        return status;
    diagnostics_clear(diagnostics);
    return ddl_check_definer(session, &ast->definer);
}

static enum status not_a_view(struct session *session, struct slice database, struct slice name) {
    struct arena *arena = session->frame->arena;
    return diagnostics_error(session->frame->diagnostics, ER_WRONG_OBJECT,
                             arena_text(arena, database), arena_text(arena, name), "VIEW");
}

/* Checks the view's name against existing tables and views. */
static enum status check_name(struct session *session, const struct ast_statement *statement,
                              struct slice database) {
    const struct ast_create_view *ast = statement->create_view;
    struct arena *arena = session->frame->arena;
    struct view old;
    bool is_alter = statement->kind == AST_ALTER_VIEW;
    bool is_table = schema_table(session->schema, database, ast->name.object) != NULL;
    bool is_view = view_find(session, database, ast->name.object, &old);
    enum status status = ddl_check_table_name(session, ast->name.object);
    if (status != STATUS_OK) return status;
    if (is_table && (is_alter || ast->or_replace))
        return not_a_view(session, database, ast->name.object);
    if ((is_table || is_view) && !is_alter && !ast->or_replace)
        return diagnostics_error(session->frame->diagnostics, ER_TABLE_EXISTS_ERROR,
                                 arena_text(arena, ast->name.object));
    if (is_alter && !is_view)
        return diagnostics_error(session->frame->diagnostics, ER_NO_SUCH_TABLE,
                                 arena_text(arena, database), arena_text(arena, ast->name.object));
    if (is_alter) {
        struct slice user, host;
        view_definer(&old, arena, &user, &host);
        return check_other_definer(session, user, host);
    }
    if (schema_has_database(session->schema, database)) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_BAD_DB_ERROR,
                             arena_text(arena, database));
}

/* ALTER VIEW keeps the definer, security and algorithm unless it names them. Otherwise the view
 * could get the privileges of an administrator by accident. */
static void keep_unnamed(struct session *session, const struct ast_create_view *ast,
                         struct slice database, struct view *view) {
    struct arena *arena = session->frame->arena;
    struct view old;
    if (!view_find(session, database, ast->name.object, &old)) return;
    if (!ast->has_definer) view->definer = arena_copy(arena, old.definer);
    if (ast->security == AST_VIEW_SECURITY_ABSENT) view->is_invoker = old.is_invoker;
    if (ast->algorithm.size == 0) view->algorithm = arena_copy(arena, old.algorithm);
}

/* The binlog of release 0.9.0 may have any word, which counts as UNDEFINED. */
static enum status check_algorithm_name(struct session *session, struct slice name) {
    if (name.size == 0 || variable_word_find("UNDEFINED,MERGE,TEMPTABLE", name) >= 0 ||
        session_follows_binlog(session))
        return STATUS_OK;
    return diagnostics_error_text(session->frame->diagnostics, ER_PARSE_ERROR,
                                  "The ALGORITHM of a view must be UNDEFINED, MERGE or TEMPTABLE");
}

bool ddl_keeps_stale(struct session *session) {
    return session->binlog_input != NULL &&
           settings_read(session, AST_SCOPE_SESSION, VARIABLE_pseudo_replica_mode).i != 0;
}

/* A source's view may use a table that is filtered out, or a table or function that only MySQL has.
 * No row depends on it, so a channel clears the error and stores it as an invalid view. */
static bool keeps_invalid(struct session *session) {
    const uint16_t number = session->frame->diagnostics->error.number;
    const bool keeps = (session->is_applier || ddl_keeps_stale(session)) &&
                       (number == ER_BAD_FIELD_ERROR || number == ER_NON_UNIQ_ERROR ||
                        number == ER_VIEW_RECURSIVE || number == ER_SP_WRONG_NO_OF_ARGS ||
                        number == ER_NO_SUCH_TABLE || number == ER_BAD_DB_ERROR ||
                        number == ER_UNKNOWN_TABLE || number == ER_SP_DOES_NOT_EXIST ||
                        number == ER_NOT_SUPPORTED_YET || number == ER_VIEW_INVALID);
    if (keeps) diagnostics_clear(session->frame->diagnostics);
    return keeps;
}

static enum status create_view(struct session *session, const struct ast_statement *statement) {
    const struct ast_create_view *ast = statement->create_view;
    struct arena *arena = session->frame->arena;
    bool replaces = ast->or_replace || statement->kind == AST_ALTER_VIEW;
    struct slice database;
    enum status status = catalog_database(session, ast->name.schema, &database);
    if (status == STATUS_OK) status = check_algorithm_name(session, ast->algorithm);
    if (status != STATUS_OK) return status;
    static const enum bind_view_check checks[] = {[AST_VIEW_CHECK_NONE] = VIEW_CHECK_NONE,
                                                  [AST_VIEW_CHECK_LOCAL] = VIEW_CHECK_LOCAL,
                                                  [AST_VIEW_CHECK_CASCADED] = VIEW_CHECK_CASCADED};
    struct buffer definer = buffer_of(arena), text = buffer_of(arena);
    append_account(&definer, ast, session);
    struct ast_query query = *ast->query;
    name_columns(session, &query.body);
    ast_print_query(&text, &query);
    struct view view = {.definer = buffer_slice(&definer),
                        .database = session->frame->database,
                        .algorithm = ast->algorithm,
                        .text = buffer_slice(&text),
                        .columns = ast->columns,
                        .collation = session->settings->connection_collation,
                        .check = checks[ast->check],
                        .is_invoker = ast->security == AST_VIEW_INVOKER};
    if (ast->has_definer && (status = check_definer(session, ast, &view)) != STATUS_OK)
        return status;
    if (statement->kind == AST_ALTER_VIEW) keep_unnamed(session, ast, database, &view);
    const struct ast_name made = {.schema = database, .object = ast->name.object};
    if (check_name(session, statement, database) != STATUS_OK) {
        /* As in MySQL, an error in the query is reported before an error in the name. */
        diagnostics_clear(session->frame->diagnostics);
        status = check_query(session, &view);
        return status == STATUS_OK ? check_name(session, statement, database) : status;
    }
    status = check_view(session, &made, &view);
    if (status != STATUS_OK && !keeps_invalid(session)) return status;
    struct ddl_change change = {.kind = replaces ? DDL_PUT_OBJECT : DDL_ADD_OBJECT,
                                .database = arena_copy(arena, database),
                                .name = view_key(session, ast->name.object),
                                .object = view_encode(&view, arena)};
    status = dictionary_change(session, &change);
    bool is_told = status == STATUS_OK || (!replaces && status == STATUS_OLD_SCHEMA);
    return is_told ? status : ddl_refused(session, status);
}

enum status ddl_create_view_run(struct session *session, const struct ast_statement *statement) {
    enum status status;
    do status = create_view(session, statement);
    /* OLD_SCHEMA means that another session has created the view first. The next try finds it and
     * reports that it exists. */
    while (status == STATUS_OLD_SCHEMA);
    return status;
}

/* ---- DROP ---- */

/* Checks one name of a DROP VIEW, and adds it to *missing if there is no such view. */
static enum status check_dropped(struct session *session, const struct ast_name *name,
                                 struct buffer *missing) {
    struct slice database;
    struct view view;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK) return status;
    if (schema_table(session->schema, database, name->object) != NULL)
        return not_a_view(session, database, name->object);
    if (view_find(session, database, name->object, &view)) {
        struct slice user, host;
        view_definer(&view, session->frame->arena, &user, &host);
        return privilege_check_system_definer(session, user, host);
    }
    if (missing->size > 0) buffer_append_byte(missing, ',');
    buffer_append(missing, database);
    buffer_append_byte(missing, '.');
    buffer_append(missing, name->object);
    return STATUS_OK;
}

static void list_dropped(struct dictionary_list *list, const struct ast_name *name) {
    struct session *session = list->session;
    struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
    struct view view;
    if (!view_find(session, database, name->object, &view)) return;
    dictionary_list_add(list, &(struct pack_change){DDL_DROP_OBJECT, list->version, database,
                                                    view_key(session, name->object), SLICE_EMPTY});
}

/* Drops all views of the statement in one change. Returns OLD_SCHEMA, without an error, if another
 * session has changed one of them meanwhile. */
static enum status drop_views(struct session *session, const struct ast_drop *drop) {
    struct buffer missing = buffer_of(session->frame->arena);
    struct dictionary_list list = dictionary_list_of(session);
    for (uint32_t i = 0; i < drop->names.count; i++) {
        enum status status = check_dropped(session, &drop->names.items[i], &missing);
        if (status != STATUS_OK) return status;
        list_dropped(&list, &drop->names.items[i]);
    }
    const char *names = arena_text(session->frame->arena, buffer_slice(&missing));
    if (missing.size > 0 && !drop->if_exists)
        return diagnostics_error(session->frame->diagnostics, ER_BAD_TABLE_ERROR, names);
    enum status status = dictionary_list_commit(&list);
    if (status == STATUS_OK && missing.size > 0)
        diagnostics_warn(session->frame->diagnostics, CONDITION_NOTE, ER_BAD_TABLE_ERROR, names);
    return status == STATUS_OK || status == STATUS_OLD_SCHEMA ? status
                                                              : ddl_refused(session, status);
}

enum status ddl_drop_view_run(struct session *session, const struct ast_statement *statement) {
    enum status status = ddl_check_distinct(session, &statement->drop->names);
    if (status != STATUS_OK) return status;
    do status = drop_views(session, statement->drop);
    while (status == STATUS_OLD_SCHEMA);
    return status;
}
