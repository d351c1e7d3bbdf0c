/* tablespace.c: CREATE, ALTER and DROP of tablespaces and log file groups.
 *
 * A statement edits a copy of all entries (sql/catalog/tablespace.h) and stores it, and starts
 * again if another session has stored its own copy first. The errors are those of MySQL with NDB,
 * which reports most failures under one number for each verb. Their messages add the reason.
 */
#include "sql/catalog/tablespace.h"
#include "base/grow.h"
#include "cluster/kept/kept.h"
#include "cluster/table.h"
#include "sql/catalog/storage_option.h"
#include "sql/common/engine.h"
#include "sql/ddl/ndb.h"

#define ATTEMPTS_MAX        100
#define FILE_NAME_BYTES_MAX 512
#define TABLE_WORK          256 /* The cost of reading one definition, for waiter_count. */
/* NDB's defaults. */
#define INITIAL_BYTES_DEFAULT     (128 * (uint64_t)MIB)
#define EXTENT_BYTES_DEFAULT      ((uint64_t)MIB)
#define UNDO_BUFFER_BYTES_DEFAULT (8 * (uint64_t)MIB)

struct edit {
    struct session *session;
    struct diagnostics *diagnostics;
    struct arena *arena;
    enum ast_kind kind;
    const struct ast_tablespace *ast;
    const struct engine *engine; /* NULL if the statement names none. */
    struct tablespaces all;
};

static const char *text_of(const struct edit *edit, struct slice text) {
    return arena_text(edit->arena, text);
}

/* Fails with the error for the statement's verb. `reason` is a predicate of `name`. */
static enum status refuse(const struct edit *edit, const char *reason, struct slice name) {
    const bool is_create =
        edit->kind == AST_CREATE_TABLESPACE || edit->kind == AST_CREATE_LOGFILE_GROUP;
    const bool is_drop = edit->kind == AST_DROP_TABLESPACE || edit->kind == AST_DROP_LOGFILE_GROUP;
    const char *object = edit->kind >= AST_CREATE_LOGFILE_GROUP ? "LOGFILE GROUP" : "TABLESPACE";
    return diagnostics_error(
        edit->diagnostics,
        is_create ? ER_CREATE_FILEGROUP_FAILED
        : is_drop ? ER_DROP_FILEGROUP_FAILED
                  : ER_ALTER_FILEGROUP_FAILED,
        arena_printf(edit->arena, "%s, because '%.192s' %s", object, text_of(edit, name), reason));
}

static uint64_t size_of(const struct edit *edit, enum ast_file_size size, uint64_t otherwise) {
    return edit->ast->sizes[size] != 0 ? edit->ast->sizes[size] : otherwise;
}

/* ---- files ---- */

static struct tablespace_file *file_find(const struct tablespace *entry, struct slice name) {
    for (uint32_t i = 0; i < entry->file_count; i++)
        if (slice_equal(entry->files[i].name, name)) return &entry->files[i];
    return NULL;
}

static enum status file_add(struct edit *edit, struct tablespace *entry, struct slice name) {
    if (name.size == 0 || name.size > FILE_NAME_BYTES_MAX ||
        charset_check(CHARSET_UTF8MB4, name) != name.size)
        return diagnostics_error(edit->diagnostics, ER_WRONG_FILE_NAME, text_of(edit, name));
    uint32_t count = 0;
    for (uint32_t i = 0; i < edit->all.count; i++) {
        count += edit->all.items[i].file_count;
        if (file_find(&edit->all.items[i], name) == NULL) continue;
        if (tablespace_is_group(entry)) return refuse(edit, "is a file that exists", name);
        return diagnostics_error(edit->diagnostics, ER_TABLESPACE_DUP_FILENAME,
                                 text_of(edit, entry->name));
    }
    if (count == TABLESPACE_FILE_COUNT_MAX)
        return diagnostics_unsupported_count(edit->diagnostics, TABLESPACE_FILE_COUNT_MAX,
                                             "data files and undo files");
    entry->files = array_grow(edit->arena, entry->files, entry->file_count, &entry->file_capacity,
                              sizeof *entry->files);
    const uint64_t usual_bytes = entry->kind == TABLESPACE_OF_INNODB ? 0 : INITIAL_BYTES_DEFAULT;
    entry->files[entry->file_count++] =
        (struct tablespace_file){name, size_of(edit, AST_SIZE_INITIAL, usual_bytes)};
    ddl_note_difference(edit->diagnostics,
                        arena_printf(edit->arena,
                                     "The file '%.192s' is listed in information_schema.FILES, but "
                                     "is not created. Tessera manages its own files",
                                     text_of(edit, name)));
    return STATUS_OK;
}

static enum status file_drop(struct edit *edit, struct tablespace *entry, struct slice name) {
    struct tablespace_file *file = file_find(entry, name);
    if (file == NULL)
        return diagnostics_error(edit->diagnostics, ER_MISSING_TABLESPACE_FILE,
                                 text_of(edit, entry->name), text_of(edit, name));
    entry->file_count--;
    memmove(file, file + 1, (entry->file_count - (size_t)(file - entry->files)) * sizeof *file);
    return STATUS_OK;
}

/* ---- entries ---- */

static enum status check_name(const struct edit *edit, struct slice name) {
    if (tablespace_name_is_plain(name) && !tablespace_name_is_reserved(name))
        return ddl_name_fits(edit->session, name);
    return diagnostics_error(edit->diagnostics, ER_WRONG_TABLESPACE_NAME, text_of(edit, name));
}

static enum status check_unused_name(const struct edit *edit, struct slice name) {
    if (tablespaces_find(&edit->all, name) == NULL) return check_name(edit, name);
    return diagnostics_error(edit->diagnostics, ER_TABLESPACE_EXISTS, text_of(edit, name));
}

/* Appends the entry, with the statement's file. */
static enum status entry_add(struct edit *edit, const struct tablespace *entry) {
    struct tablespaces *all = &edit->all;
    if (all->count == TABLESPACE_COUNT_MAX)
        return diagnostics_unsupported_count(edit->diagnostics, TABLESPACE_COUNT_MAX,
                                             "tablespaces and log file groups");
    all->items = array_grow(edit->arena, all->items, all->count, &all->capacity, sizeof *entry);
    all->items[all->count++] = *entry;
    if (edit->ast->action == AST_FILE_NONE) return STATUS_OK;
    return file_add(edit, &all->items[all->count - 1], edit->ast->file);
}

static enum status entry_drop(struct edit *edit, struct tablespace *entry) {
    struct tablespaces *all = &edit->all;
    all->count--;
    memmove(entry, entry + 1, (all->count - (size_t)(entry - all->items)) * sizeof *entry);
    return STATUS_OK;
}

/* ---- log file groups ---- */

static enum status edit_group(struct edit *edit) {
    const struct slice name = edit->ast->name;
    struct tablespace *group = tablespaces_find_group(&edit->all, name);
    if (edit->kind == AST_CREATE_LOGFILE_GROUP) {
        if (group != NULL) return refuse(edit, "exists", name);
        const struct tablespace made = {
            .kind = TABLESPACE_LOGFILE_GROUP,
            .name = name,
            .unit_bytes = size_of(edit, AST_SIZE_UNDO_BUFFER, UNDO_BUFFER_BYTES_DEFAULT)};
        enum status status = check_name(edit, name);
        return status == STATUS_OK ? entry_add(edit, &made) : status;
    }
    if (group == NULL) return refuse(edit, "does not exist", name);
    if (edit->kind == AST_ALTER_LOGFILE_GROUP) return file_add(edit, group, edit->ast->file);
    for (uint32_t i = 0; i < edit->all.count; i++)
        if (slice_equal(edit->all.items[i].group, name))
            return refuse(edit, "is a tablespace that uses it", edit->all.items[i].name);
    return entry_drop(edit, group);
}

/* ---- tablespaces ---- */

static enum status create_tablespace(struct edit *edit) {
    const struct ast_tablespace *ast = edit->ast;
    const bool is_ndb = edit->engine != NULL
                            ? edit->engine->kind == ENGINE_NDB
                            : ast->group.size > 0 || ddl_engine_default_is_ndb(edit->session);
    enum status status = check_unused_name(edit, ast->name);
    if (status != STATUS_OK) return status;
    if (is_ndb && ast->group.size == 0)
        return refuse(edit, "is missing", SLICE_LITERAL("USE LOGFILE GROUP"));
    if (is_ndb && tablespaces_find_group(&edit->all, ast->group) == NULL)
        return refuse(edit, "is not a log file group", ast->group);
    const struct tablespace made = {.kind = is_ndb ? TABLESPACE_OF_NDB : TABLESPACE_OF_INNODB,
                                    .name = ast->name,
                                    .group = ast->group,
                                    .unit_bytes =
                                        size_of(edit, AST_SIZE_EXTENT, EXTENT_BYTES_DEFAULT)};
    return entry_add(edit, &made);
}

/* Fails with ER_TABLESPACE_IS_NOT_EMPTY (3120) if a table names the tablespace. */
static enum status check_empty(const struct edit *edit, struct slice name) {
    const struct session *session = edit->session;
    for (const struct table *table = schema_table_after(session->schema, 0); table != NULL;
         table = schema_table_after(session->schema, table->definition->id)) {
        if (slice_equal(storage_option_get(table->definition, STORAGE_OPTION_TABLESPACE), name))
            return diagnostics_error(edit->diagnostics, ER_TABLESPACE_IS_NOT_EMPTY,
                                     text_of(edit, name));
        waiter_count(session->waiter, TABLE_WORK);
        if (waiter_must_stop(session->waiter))
            return diagnostics_status(edit->diagnostics, STATUS_CANCELLED);
    }
    return STATUS_OK;
}

static enum status alter_tablespace(struct edit *edit, struct tablespace *entry) {
    const struct ast_tablespace *ast = edit->ast;
    if (ast->action != AST_FILE_NONE && entry->kind == TABLESPACE_OF_INNODB)
        return diagnostics_error(edit->diagnostics, ER_CHECK_NOT_IMPLEMENTED,
                                 ast->action == AST_FILE_ADD ? "ALTER TABLESPACE ADD DATAFILE"
                                                             : "ALTER TABLESPACE DROP DATAFILE");
    if (ast->action == AST_FILE_ADD) return file_add(edit, entry, ast->file);
    if (ast->action == AST_FILE_DROP) return file_drop(edit, entry, ast->file);
    if (ast->new_name.size == 0) {
        ddl_note_difference(edit->diagnostics, "The sizes of a tablespace have no effect, because "
                                               "Tessera manages its own files");
        return STATUS_OK;
    }
    /* Tables refer to their tablespace by its name, so only an empty one can get another. A
 * channel must go on nevertheless, and leaves the tables without one (TABLESPACE-2). */
    enum status status = check_unused_name(edit, ast->new_name);
    if (status == STATUS_OK && !edit->session->is_applier) status = check_empty(edit, entry->name);
    entry->name = ast->new_name;
    return status;
}

static enum status edit_tablespace(struct edit *edit) {
    if (edit->kind == AST_CREATE_TABLESPACE) return create_tablespace(edit);
    const char *name = text_of(edit, edit->ast->name);
    struct tablespace *entry = tablespaces_find(&edit->all, edit->ast->name);
    if (entry == NULL)
        return diagnostics_error(edit->diagnostics, ER_TABLESPACE_MISSING_WITH_NAME, name);
    const bool is_ndb = entry->kind == TABLESPACE_OF_NDB;
    if (edit->engine != NULL && (edit->engine->kind == ENGINE_NDB) != is_ndb)
        return diagnostics_error(edit->diagnostics, ER_TABLESPACE_ENGINE_MISMATCH,
                                 edit->engine->name, is_ndb ? ENGINE_NDB_NAME : ENGINE_INNODB_NAME,
                                 name);
    if (edit->kind == AST_ALTER_TABLESPACE) return alter_tablespace(edit, entry);
    enum status status = check_empty(edit, entry->name);
    if (status != STATUS_OK) return status;
    if (!is_ndb || entry->file_count == 0) return entry_drop(edit, entry);
    return refuse(edit, "is still one of its files; use ALTER TABLESPACE .. DROP DATAFILE",
                  entry->files[0].name);
}

/* ---- the statement ---- */

/* Finds the statement's engine, and refuses the options that promise what Tessera does not do. */
static enum status options_check(struct edit *edit) {
    const struct ast_tablespace *ast = edit->ast;
    edit->engine = ast->engine.size == 0 ? NULL : engine_find(ast->engine);
    if (ast->engine.size > 0 && edit->engine == NULL)
        return diagnostics_error(edit->diagnostics, ER_UNKNOWN_STORAGE_ENGINE,
                                 text_of(edit, ast->engine));
    const bool needs_ndb = edit->kind >= AST_CREATE_LOGFILE_GROUP || ast->group.size > 0;
    if (edit->engine != NULL && edit->engine->kind != ENGINE_NDB &&
        (needs_ndb || edit->engine->kind != ENGINE_INNODB))
        return diagnostics_error(edit->diagnostics, ER_ILLEGAL_HA_CREATE_OPTION, edit->engine->name,
                                 needs_ndb ? "LOGFILE GROUP" : "TABLESPACE");
    if (ast->engine_attribute.size > 0)
        return diagnostics_error(edit->diagnostics, ER_ENGINE_ATTRIBUTE_NOT_SUPPORTED,
                                 edit->engine == NULL ? ENGINE_INNODB_NAME : edit->engine->name);
    return ddl_storage_check_encryption(edit->session, ast->encryption);
}

enum status ddl_tablespace_run(struct session *session, const struct ast_statement *statement) {
    struct edit edit = {.session = session,
                        .diagnostics = session->frame->diagnostics,
                        .arena = session->frame->arena,
                        .kind = statement->kind,
                        .ast = statement->tablespace};
    enum status status = options_check(&edit);
    if (status != STATUS_OK) return status;
    status = STATUS_OLD_SCHEMA;
    for (uint32_t i = 0; i < ATTEMPTS_MAX && status == STATUS_OLD_SCHEMA; i++) {
        edit.all = tablespaces_read(session);
        status = edit.kind >= AST_CREATE_LOGFILE_GROUP ? edit_group(&edit) : edit_tablespace(&edit);
        if (status == STATUS_OK) status = tablespaces_write(session, &edit.all);
    }
    return status == STATUS_OK ? STATUS_OK : ddl_refused(session, status);
}
