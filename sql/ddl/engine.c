/* engine.c: chooses whether a table follows the rules of InnoDB, of NDB or of MyISAM. */
#include "sql/common/engine.h"
#include "cluster/dictionary.h"
#include "sql/catalog/storage_option.h"
#include "sql/common/sql_mode.h"
#include "sql/ddl/ndb.h"
#include "sql/ddl/ndb_comment.h"

void ddl_note_difference(struct diagnostics *diagnostics, const char *text) {
    const struct condition note = {CONDITION_NOTE, ER_ILLEGAL_HA_CREATE_OPTION, "HY000",
                                   slice_of_text(text), SLICE_EMPTY};
    diagnostics_raise(diagnostics, &note);
}

/* Refuses to give a replaced engine to a table at either end of a foreign key (ENGINE-1). */
static enum status check_no_foreign_keys(struct ddl_table *table) {
    const struct table_definition *before = table->before;
    const struct table_child_key *keys;
    if (before == NULL || ddl_is_temporary(before) || engine_is_replaced(before)) return STATUS_OK;
    if (before->foreign_key_count == 0 &&
        schema_child_keys(table->session->schema, before->database, before->name, table->arena,
                          &keys) == 0)
        return STATUS_OK;
    return diagnostics_error(table->diagnostics, ER_FK_CANNOT_CHANGE_ENGINE);
}

enum status ddl_engine_option(struct ddl_table *table, struct slice name) {
    const struct engine *engine = engine_find(name);
    const char *text = ddl_text(table, name);
    if (engine == NULL && (table->session->settings->sql_mode & SQL_MODE_NO_ENGINE_SUBSTITUTION))
        return diagnostics_error(table->diagnostics, ER_UNKNOWN_STORAGE_ENGINE, text);
    if (engine == NULL)
        diagnostics_warn(table->diagnostics, CONDITION_WARNING, ER_UNKNOWN_STORAGE_ENGINE, text);
    const enum engine_kind kind = engine == NULL ? ENGINE_REPLACED : engine->kind;
    table->definition.is_ndb = kind == ENGINE_NDB;
    if (engine != NULL && kind == ENGINE_REPLACED && check_no_foreign_keys(table) != STATUS_OK)
        return STATUS_INVALID;
    if (engine != NULL)
        storage_option_set(&table->definition, STORAGE_OPTION_REPLACED_ENGINE,
                           slice_of_text(kind == ENGINE_REPLACED ? engine->name : ""),
                           table->arena);
    if (kind != ENGINE_INNODB && !table->definition.is_ndb)
        diagnostics_warn(table->diagnostics, CONDITION_WARNING, ER_WARN_USING_OTHER_HANDLER,
                         ENGINE_INNODB_NAME, ddl_text(table, table->definition.name));
    return STATUS_OK;
}

enum status ddl_engine_of_partition(struct ddl_table *table, struct slice name) {
    const uint8_t was_ndb = table->definition.is_ndb;
    enum status status = ddl_engine_option(table, name);
    table->definition.is_ndb |= was_ndb;
    return status;
}

bool ddl_engine_default_is_ndb(struct session *session) {
    const struct value name =
        settings_read(session, AST_SCOPE_SESSION, VARIABLE_default_storage_engine);
    return engine_value_is_ndb(&name);
}

static bool replicates_by_default(struct session *session) {
    return settings_read(session, AST_SCOPE_SESSION, VARIABLE_ndb_fully_replicated).i != 0;
}

/* Returns the engine of a table that names none, or NULL for InnoDB. A replicated statement does
 * not carry its source's default, and must not lose its foreign keys because of the local one. */
static const struct engine *default_engine(struct session *session) {
    const struct value name =
        settings_read(session, AST_SCOPE_SESSION, VARIABLE_default_storage_engine);
    const struct engine *engine = value_is_null(&name) ? NULL : engine_find(value_slice(&name));
    if (engine == NULL || engine->kind == ENGINE_INNODB) return NULL;
    return engine->kind == ENGINE_REPLACED && session_follows_binlog(session) ? NULL : engine;
}

enum status ddl_engine_defaults(struct ddl_table *table, const struct ast_options *options) {
    struct session *session = table->session;
    if (ddl_is_temporary(&table->definition)) return STATUS_OK;
    const struct engine *engine = default_engine(session);
    for (uint32_t i = 0; i < options->count; i++)
        if (options->items[i].kind == AST_OPTION_ENGINE) engine = NULL;
    const enum status status =
        engine == NULL ? STATUS_OK : ddl_engine_option(table, slice_of_text(engine->name));
    if (status != STATUS_OK || !table->definition.is_ndb || !replicates_by_default(session))
        return status;
    return ndb_comment_apply_default(table, "FULLY_REPLICATED");
}

void ddl_engine_finish(struct ddl_table *table) {
    struct table_definition *definition = &table->definition;
    if (definition->is_ndb) return;
    table->primary.names_hash = 0;
    for (uint32_t i = 0; i < table->index_count; i++) table->indexes[i].names_hash = 0;
    const struct slice format = storage_option_get(definition, STORAGE_OPTION_ROW_FORMAT);
    if (slice_equal(format, SLICE_LITERAL("FIXED")))
        storage_option_set(definition, STORAGE_OPTION_ROW_FORMAT, SLICE_EMPTY, table->arena);
}
