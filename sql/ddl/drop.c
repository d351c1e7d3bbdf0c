/* drop.c: DROP TABLE, TRUNCATE and RENAME TABLE.
 *
 * A DROP TABLE or RENAME TABLE is one dictionary change, however many tables it names. If one of
 * them is dropped or gets a new child table while the request waits in the controller's queue, the
 * statement starts again.
 */
#include "base/slice_map.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/routine.h"
#include "sql/catalog/system_table.h"
#include "sql/catalog/unfinished.h"
#include "sql/common/foreign_key.h"
#include "sql/common/quote.h"
#include "sql/ddl/ddl.h"
#include "sql/query/query.h"
#include "sql/query/transaction.h"

#define ATTEMPTS_MAX 100
/* The cost of resolving a name, for waiter_count. */
#define RESOLVE_WORK 512

static struct ddl_change change_of(struct session *session, enum ddl_kind kind,
                                   struct slice database, struct slice name) {
    return (struct ddl_change){.kind = kind,
                               .database = arena_copy(session->frame->arena, database),
                               .name = arena_copy(session->frame->arena, name)};
}

/* One name of a DROP TABLE. It is resolved once, so the table that is dropped is the one that was
 * checked. */
struct drop_target {
    struct slice database;
    const struct table *temporary;
    bool is_stored; /* The name is a table in the dictionary, and the account may drop it. */
};

/* Builds one lock request for all tables of the statement. */
static struct ddl_lock lock_of(struct session *session, const struct ast_names *names,
                               const struct drop_target *targets) {
    struct arena *arena = session->frame->arena;
    struct table_access *tables = arena_array(arena, struct table_access, names->count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < names->count; i++)
        if (targets[i].is_stored)
            tables[count++] = (struct table_access){targets[i].database, names->items[i].object,
                                                    TABLE_LOCK_WRITE};
    return (struct ddl_lock){DDL_LOCK_WHOLE, tables, count};
}

enum status ddl_check_distinct(struct session *session, const struct ast_names *names) {
    struct arena *arena = session->frame->arena;
    struct slice_map seen;
    enum status status = STATUS_OK;
    slice_map_open(&seen, session_source(session), random_u64(&session->server->random));
    for (uint32_t i = 0; i < names->count && status == STATUS_OK; i++) {
        struct ast_name *name = &names->items[i];
        struct buffer key = buffer_of(arena);
        waiter_count(session->waiter, RESOLVE_WORK);
        quote_name(&key, name->schema.size > 0 ? name->schema : session->frame->database);
        buffer_append_byte(&key, '.');
        buffer_append(&key, name->object);
        if (slice_map_put(&seen, buffer_slice(&key), name) != NULL)
            status = diagnostics_error(session->frame->diagnostics, ER_NONUNIQ_TABLE,
                                       arena_text(arena, name->object));
    }
    slice_map_close(&seen);
    return status;
}

static void append_name(struct buffer *names, struct slice database, struct slice name) {
    if (names->size > 0) buffer_append_byte(names, ',');
    buffer_append(names, database);
    buffer_append_byte(names, '.');
    buffer_append(names, name);
}

/* Fails with ER_BAD_TABLE_ERROR (1051), listing all missing tables. With IF EXISTS it adds a note
 * instead. */
static enum status report_missing(struct session *session, const struct ast_drop *drop,
                                  struct buffer *missing) {
    if (missing->size == 0) return STATUS_OK;
    const char *names = arena_text(session->frame->arena, buffer_slice(missing));
    if (!drop->if_exists)
        return diagnostics_error(session->frame->diagnostics, ER_BAD_TABLE_ERROR, names);
    diagnostics_warn(session->frame->diagnostics, CONDITION_NOTE, ER_BAD_TABLE_ERROR, names);
    return STATUS_OK;
}

/* Fails with ER_FK_CANNOT_DROP_PARENT (3730) if the table has a child table that the statement does
 * not drop. */
static enum status check_parent(struct session *session, const struct ast_names *names,
                                uint32_t place) {
    const struct ast_name *name = &names->items[place];
    const struct foreign_key_definition *foreign_key;
    struct arena *arena = session->frame->arena;
    struct slice database;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK) return status;
    if (schema_table(session->schema, database, name->object) == NULL) return STATUS_OK;
    const struct table *child =
        ddl_referring_table(session, database, name->object, names, &foreign_key);
    if (child == NULL) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_FK_CANNOT_DROP_PARENT,
                             arena_text(arena, name->object), arena_text(arena, foreign_key->name),
                             arena_text(arena, child->definition->name));
}

/* Drops the statement's stored tables together with their triggers. Returns OLD_SCHEMA, without an
 * error, if the statement must start again. */
static enum status drop_stored(struct session *session, const struct ast_names *names,
                               const struct drop_target *targets) {
    struct dictionary_list list = dictionary_list_of(session);
    for (uint32_t i = 0; i < names->count; i++) {
        if (!targets[i].is_stored) continue;
        enum status status = check_parent(session, names, i);
        if (status != STATUS_OK) return status;
        struct slice name = names->items[i].object;
        dictionary_list_add(
            &list, &(struct pack_change){DDL_DROP_TABLE, list.version, targets[i].database, name,
                                         routine_key(session->frame->arena, AST_TRIGGER, name)});
    }
    if (list.count == 0) return STATUS_OK;
    const struct ddl_lock lock = lock_of(session, names, targets);
    struct ddl_change change = dictionary_list_change(&list);
    enum status status = table_lock_change(session, &lock, &change);
    return status == STATUS_OK || status == STATUS_OLD_SCHEMA ? status
                                                              : ddl_refused(session, status);
}

static enum status resolve_target(struct session *session, const struct ast_drop *drop,
                                  const struct ast_name *name, struct drop_target *out) {
    *out = (struct drop_target){0};
    enum status status = catalog_database(session, name->schema, &out->database);
    if (status != STATUS_OK) return status;
    out->temporary = temporary_find(session, out->database, name->object);
    if (out->temporary != NULL && query_uses_temporary(session, out->temporary))
        return diagnostics_error(session->frame->diagnostics, ER_CANT_REOPEN_TABLE,
                                 arena_text(session->frame->arena, name->object));
    if (out->temporary != NULL && session->transaction->branch_phase != BRANCH_IS_NONE)
        return diagnostics_error(session->frame->diagnostics, ER_XA_TEMP_TABLE);
    if (out->temporary != NULL || drop->is_temporary) return STATUS_OK;
    status = ddl_name(session, name, PRIVILEGE(DROP), &out->database);
    out->is_stored =
        status == STATUS_OK && schema_table(session->schema, out->database, name->object) != NULL;
    return status;
}

static enum status drop_once(struct session *session, const struct ast_drop *drop) {
    const struct ast_names *names = &drop->names;
    struct arena *arena = session->frame->arena;
    struct buffer missing = buffer_of(arena);
    struct drop_target *targets = arena_array(arena, struct drop_target, names->count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < names->count && status == STATUS_OK; i++) {
        waiter_count(session->waiter, RESOLVE_WORK);
        status = resolve_target(session, drop, &names->items[i], &targets[i]);
        if (targets[i].temporary == NULL && !targets[i].is_stored)
            append_name(&missing, targets[i].database, names->items[i].object);
    }
    if (status == STATUS_OK && (missing.size == 0 || drop->if_exists))
        status = drop_stored(session, names, targets);
    if (status == STATUS_OK) status = report_missing(session, drop, &missing);
    /* The temporary tables go last, because dropping them cannot fail. */
    for (uint32_t i = 0; i < names->count && status == STATUS_OK; i++)
        if (targets[i].temporary != NULL) temporary_drop(session, targets[i].temporary);
    return status;
}

enum status ddl_drop_table_run(struct session *session, const struct ast_statement *statement) {
    enum status status = ddl_check_distinct(session, &statement->drop->names);
    if (status != STATUS_OK) return status;
    status = STATUS_OLD_SCHEMA;
    for (uint32_t i = 0; i < ATTEMPTS_MAX && status == STATUS_OLD_SCHEMA; i++)
        status = drop_once(session, statement->drop);
    return status == STATUS_OLD_SCHEMA ? ddl_refused(session, status) : status;
}

static enum status check_truncate(struct session *session, struct slice database,
                                  struct slice name) {
    const struct foreign_key_definition *foreign_key;
    const struct table *child = ddl_referring_table(session, database, name, NULL, &foreign_key);
    if (child == NULL) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_TRUNCATE_ILLEGAL_FK,
                             foreign_key_text(child->definition, child->definition->name,
                                              foreign_key, session->frame->arena));
}

/* Truncates a temporary table by replacing it with an empty one. */
static enum status truncate_temporary(struct session *session, const struct table *table) {
    const struct table *empty;
    struct buffer bytes = buffer_of(session->frame->arena);
    struct table_definition *definition;
    table_encode(table->definition, &bytes);
    enum status status = table_decode(buffer_slice(&bytes), session->frame->arena, &definition);
    CHECK(status == STATUS_OK);
    definition->auto_increment = 0;
    temporary_drop(session, table);
    return temporary_create(session, definition, &empty);
}

enum status ddl_truncate_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_name *name = &statement->drop->names.items[0];
    const struct table *table;
    struct slice database;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK) return status;
    const struct table *own = temporary_find(session, database, name->object);
    if (own != NULL) return truncate_temporary(session, own);
    status = ddl_name(session, name, PRIVILEGE(DROP), &database);
    if (status != STATUS_OK) return status;
    status = STATUS_OLD_SCHEMA;
    for (uint32_t i = 0; i < ATTEMPTS_MAX && status == STATUS_OLD_SCHEMA; i++) {
        status = catalog_table(session, name, &table);
        if (status == STATUS_OK) status = check_truncate(session, database, name->object);
        if (status != STATUS_OK) return status;
        struct ddl_change change = change_of(session, DDL_TRUNCATE_TABLE, database, name->object);
        status = ddl_change_locked(session, DDL_LOCK_FIRST_STEP, name->object, &change);
        /* Another statement has just dropped or renamed the table. */
        if (status == STATUS_NOT_FOUND) status = STATUS_OLD_SCHEMA;
    }
    return status == STATUS_OK ? STATUS_OK : ddl_refused(session, status);
}

/* ---- RENAME ---- */

enum status ddl_check_new_name(struct session *session, const struct ast_name *name,
                               struct slice *database_out) {
    enum status status =
        ddl_name(session, name, PRIVILEGE(CREATE) | PRIVILEGE(INSERT), database_out);
    return status == STATUS_OK ? ddl_check_table_name(session, name->object) : status;
}

enum status ddl_check_database(struct session *session, struct slice database) {
    if (schema_has_database(session->schema, database)) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_BAD_DB_ERROR,
                             arena_text(session->frame->arena, database));
}

/* Resolves the names of one "old TO new" pair of RENAME TABLE, and checks the privileges on them.
 * The controller checks which tables exist, because an earlier pair may have taken or freed a name.
 */
static enum status rename_name(struct session *session, const struct ast_name *from,
                               const struct ast_name *to, struct ddl_rename *rename_out) {
    struct arena *arena = session->frame->arena;
    struct slice database, new_database;
    enum status status = ddl_name(session, from, PRIVILEGE(ALTER) | PRIVILEGE(DROP), &database);
    if (status == STATUS_OK) status = ddl_check_table_name(session, from->object);
    if (status == STATUS_OK) status = ddl_check_new_name(session, to, &new_database);
    if (status != STATUS_OK) return status;
    *rename_out = (struct ddl_rename){.database = arena_copy(arena, database),
                                      .name = from->object,
                                      .new_database = arena_copy(arena, new_database),
                                      .new_name = to->object};
    return STATUS_OK;
}

static enum status rename_refused(struct session *session, const struct ddl_rename *rename,
                                  enum status status) {
    struct arena *arena = session->frame->arena;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (status == STATUS_DUPLICATE)
        return diagnostics_error(diagnostics, ER_TABLE_EXISTS_ERROR,
                                 arena_text(arena, rename->new_name));
    if (status == STATUS_NOT_FOUND)
        return diagnostics_error(diagnostics, ER_NO_SUCH_TABLE, arena_text(arena, rename->database),
                                 arena_text(arena, rename->name));
    return ddl_refused(session, status);
}

/* Follows the table that pair `first` of a RENAME TABLE renames through the later pairs, and sets
 * *last to its final name. Returns false if an earlier pair has already renamed the same table,
 * because it was followed from there. */
static bool follow_renames(const struct ddl_change *change, uint32_t first, struct slice *last) {
    const struct ddl_rename *renames = change->renames;
    for (uint32_t i = 0; i < first; i++)
        if (slice_equal(renames[i].new_database, renames[first].database) &&
            slice_equal(renames[i].new_name, renames[first].name))
            return false;
    *last = renames[first].new_name;
    for (uint32_t i = first + 1; i < change->rename_count; i++)
        if (slice_equal(renames[i].database, renames[first].database) &&
            slice_equal(renames[i].name, *last))
            *last = renames[i].new_name;
    return true;
}

/* Takes a name as it is after the first `count` pairs of a RENAME TABLE, and returns the name that
 * its table or view had before the statement. The result is empty if an earlier pair has vacated
 * the name. */
static struct ast_name origin_of(const struct ddl_rename *renames, uint32_t count,
                                 struct slice database, struct slice name) {
    for (uint32_t i = count; i > 0; i--) {
        const struct ddl_rename *rename = &renames[i - 1];
        if (slice_equal(rename->new_database, database) && slice_equal(rename->new_name, name)) {
            database = rename->database;
            name = rename->name;
        } else if (slice_equal(rename->database, database) && slice_equal(rename->name, name)) {
            return (struct ast_name){0};
        }
    }
    return (struct ast_name){.schema = database, .object = name};
}

static bool is_view_name(struct session *session, const struct ast_name *name) {
    struct view view;
    return name->object.size > 0 && view_find(session, name->schema, name->object, &view);
}

static bool is_name_in_use(struct session *session, const struct ast_name *name) {
    return schema_table(session->schema, name->schema, name->object) != NULL ||
           is_view_name(session, name);
}

/* Replaces the error of pair `failed` of a RENAME TABLE if MySQL would report another one first.
 * MySQL checks the pairs in order, and begins each with its new name. A missing or taken name is
 * otherwise left to the controller, because it may change while the statement waits for its locks.
 */
static enum status report_first_error(struct session *session, const struct ddl_rename *renames,
                                      uint32_t failed, enum status status) {
    for (uint32_t i = 0; i <= failed; i++) {
        const struct ddl_rename *rename = &renames[i];
        const struct ast_name from = origin_of(renames, i, rename->database, rename->name);
        const struct ast_name to = origin_of(renames, i, rename->new_database, rename->new_name);
        bool is_taken = is_name_in_use(session, &to);
        if (!is_taken && (i == failed || is_name_in_use(session, &from))) continue;
        diagnostics_clear(session->frame->diagnostics);
        return rename_refused(session, rename, is_taken ? STATUS_DUPLICATE : STATUS_NOT_FOUND);
    }
    return status;
}

/* Returns whether the table's new name would send statements to other shards than those that have
 * its rows. The tables of the database `mysql` are all in the system shard. System tables are
 * refused later, with an error of their own. */
static bool changes_shards(struct session *session, const struct ast_name *from,
                           const struct ddl_rename *rename) {
    return slice_equal(rename->database, SYSTEM_DATABASE) !=
               slice_equal(rename->new_database, SYSTEM_DATABASE) &&
           schema_table(session->schema, from->schema, from->object) != NULL &&
           !system_table_is_named(rename->database, rename->name) &&
           !system_table_is_named(rename->new_database, rename->new_name);
}

/* Builds the dictionary change that renames the view, or moves the table's triggers, for pair
 * `place` of a RENAME TABLE. The controller treats a view as an opaque object, so clashes with view
 * names are checked here. */
static enum status rename_object(struct session *session, const struct ddl_change *change,
                                 uint32_t place, struct ddl_moved *out) {
    const struct ddl_rename *renames = change->renames, *rename = &renames[place];
    struct arena *arena = session->frame->arena;
    const struct ast_name from = origin_of(renames, place, rename->database, rename->name);
    const struct ast_name to = origin_of(renames, place, rename->new_database, rename->new_name);
    bool is_view = is_view_name(session, &from);
    /* The controller does not know that a copy hides an unfinished table (A4). */
    if (unfinished_find_visible(session, from.schema, from.object) !=
        schema_table(session->schema, from.schema, from.object))
        return rename_refused(session, rename, STATUS_NOT_FOUND);
    if (is_view_name(session, &to)) return rename_refused(session, rename, STATUS_DUPLICATE);
    enum status status = ddl_check_database(session, rename->database);
    if (status == STATUS_OK) status = ddl_check_database(session, rename->new_database);
    if (status == STATUS_OK)
        status = ddl_triggers_check_move(session, from.schema, from.object, rename->new_database);
    if (status != STATUS_OK) return status;
    if (is_view && !slice_equal(rename->database, rename->new_database))
        return diagnostics_error(session->frame->diagnostics, ER_FORBID_SCHEMA_CHANGE,
                                 arena_text(arena, rename->database),
                                 arena_text(arena, rename->new_database));
    if (!is_view && changes_shards(session, &from, rename))
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "renaming a table into or out of the database mysql");
    const struct table *table = schema_table(session->schema, from.schema, from.object);
    if (table != NULL) status = ddl_expressions_check_rename(session, table->definition, rename);
    if (status != STATUS_OK) return status;
    struct slice last;
    if (follow_renames(change, place, &last))
        *out = is_view ? ddl_view_move(session, rename, last)
                       : ddl_triggers_move(session, rename, last);
    out->is_alone = is_view;
    return STATUS_OK;
}

/* Checks the foreign keys whose missing parent has the name that pair `place` of a RENAME TABLE
 * gives to a table. A name that is in use has no such keys, because they follow its table. */
static enum status check_orphans(struct session *session, const struct ddl_rename *renames,
                                 uint32_t place) {
    const struct ddl_rename *rename = &renames[place];
    const struct ast_name from = origin_of(renames, place, rename->database, rename->name);
    const struct table *table = schema_table(session->schema, from.schema, from.object);
    if (table == NULL ||
        schema_table(session->schema, rename->new_database, rename->new_name) != NULL)
        return STATUS_OK;
    return ddl_foreign_keys_check_rename(session, table->definition, rename->new_database,
                                         rename->new_name);
}

enum status ddl_rename_plan(struct session *session, const struct ast_rename *rename,
                            struct ddl_change *change_out) {
    uint32_t count = rename->from.count;
    struct ddl_rename *renames = arena_array(session->frame->arena, struct ddl_rename, count);
    struct ddl_moved *moved = arena_array(session->frame->arena, struct ddl_moved, count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++)
        status = rename_name(session, &rename->from.items[i], &rename->to.items[i], &renames[i]);
    *change_out = (struct ddl_change){
        .kind = DDL_RENAME_TABLE, .renames = renames, .moved = moved, .rename_count = count};
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        status = rename_object(session, change_out, i, &moved[i]);
        if (status != STATUS_OK) status = report_first_error(session, renames, i, status);
    }
    return status;
}

/* Renames all pairs in one dictionary change, so other sessions see all of them or none. Returns
 * OLD_SCHEMA, without an error, if the triggers have changed meanwhile. */
static enum status rename_once(struct session *session, const struct ast_rename *rename) {
    uint32_t count = rename->from.count, refused = 0;
    struct ddl_change change;
    enum status status = ddl_rename_plan(session, rename, &change);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        status = check_orphans(session, change.renames, i);
        if (status != STATUS_OK) status = report_first_error(session, change.renames, i, status);
    }
    if (status != STATUS_OK) return status;
    const struct ddl_rename *renames = change.renames;
    change.refused_out = &refused;
    struct table_access *tables = arena_array(session->frame->arena, struct table_access, count);
    for (uint32_t i = 0; i < count; i++)
        tables[i] = (struct table_access){renames[i].database, renames[i].name, TABLE_LOCK_WRITE};
    status = table_lock_change(session, &(struct ddl_lock){DDL_LOCK_WHOLE, tables, count}, &change);
    if (status == STATUS_OK || status == STATUS_OLD_SCHEMA) return status;
    return rename_refused(session, &renames[MIN(MAX(refused, 1u), count) - 1], status);
}

enum status ddl_rename_table_run(struct session *session, const struct ast_statement *statement) {
    enum status status;
    do status = rename_once(session, statement->rename);
    while (status == STATUS_OLD_SCHEMA);
    return status;
}
