/* storage_option.c: checks the table options that describe how MySQL's engines store a table.
 *
 * Dumps and the schemas that products ship for InnoDB and NDB carry these options. An option that
 * only tunes an engine is checked as MySQL checks it, and is kept in the definition
 * (sql/common/storage_option.h). An option that promises something which Tessera does not do, such
 * as encryption without a master key, is refused.
 */
#include "sql/catalog/storage_option.h"
#include "sql/catalog/tablespace.h"
#include "sql/common/byte_size.h"
#include "sql/common/engine.h"
#include "sql/ddl/ndb.h"
#include "sql/session/encryption.h"

/* Returns the entry of the NULL-terminated list `words` that equals `word` in any case, or NULL. */
static const char *find_word(struct slice word, const char *const *words) {
    while (*words != NULL && !slice_is_word(word, *words)) words++;
    return *words;
}

static enum status keep(struct ddl_table *table, enum storage_option option, const char *value) {
    storage_option_set(&table->definition, option, slice_of_text(value), table->arena);
    return STATUS_OK;
}

static enum status report_syntax(struct ddl_table *table, struct slice word) {
    return diagnostics_error_text(table->diagnostics, ER_PARSE_ERROR,
                                  "You have an error in your SQL syntax near '%.80s'",
                                  ddl_text(table, word));
}

static enum status report_illegal(struct ddl_table *table) {
    return diagnostics_error(table->diagnostics, ER_ILLEGAL_HA,
                             ddl_text(table, table->definition.name));
}

/* Stores a numeric option. The value 0 removes it. */
static enum status keep_number(struct ddl_table *table, enum storage_option option,
                               uint64_t number) {
    return keep(table, option,
                number == 0 ? "" : arena_printf(table->arena, "%llu", (unsigned long long)number));
}

/* Stores an option whose value is 0, 1 or DEFAULT. */
static enum status keep_switch(struct ddl_table *table, enum storage_option option,
                               const struct ast_option *ast) {
    if (ast->number > 1) return report_syntax(table, ast->value);
    return keep(table, option, ast->value.size == 0 ? "" : ast->number == 0 ? "0" : "1");
}

static enum status keep_row_format(struct ddl_table *table, struct slice name) {
    static const char *const names[] = {"DYNAMIC", "COMPACT", "COMPRESSED", "REDUNDANT",
                                        "FIXED",   "DEFAULT", NULL};
    const char *format = find_word(name, names);
    if (format == NULL) return report_syntax(table, name);
    return keep(table, STORAGE_OPTION_ROW_FORMAT, strcmp(format, "DEFAULT") == 0 ? "" : format);
}

static enum status keep_compression(struct ddl_table *table, struct slice name) {
    static const char *const names[] = {"", "none", "zlib", "lz4", NULL};
    if (find_word(name, names) == NULL) return report_illegal(table);
    return keep(table, STORAGE_OPTION_COMPRESSION, ddl_text(table, name));
}

/* MySQL has no way to remove this option from a table, so DEFAULT is an extension. */
static enum status keep_storage(struct ddl_table *table, struct slice name) {
    static const char *const names[] = {"DISK", "MEMORY", "DEFAULT", NULL};
    const char *storage = find_word(name, names);
    if (storage == NULL) return report_syntax(table, name);
    table->definition.options &= ~(uint32_t)(TABLE_STORAGE_MEMORY | TABLE_STORAGE_DISK);
    if (storage == names[2]) return keep(table, STORAGE_OPTION_STORAGE, "");
    table->definition.options |= storage == names[0] ? TABLE_STORAGE_DISK : TABLE_STORAGE_MEMORY;
    return keep(table, STORAGE_OPTION_STORAGE, storage);
}

static enum status keep_autoextend_size(struct ddl_table *table, struct slice text) {
    uint64_t bytes;
    if (byte_size_parse(text, &bytes) != STATUS_OK) return report_syntax(table, text);
    return keep_number(table, STORAGE_OPTION_AUTOEXTEND_SIZE, bytes);
}

enum status ddl_storage_check_tablespace(struct ddl_table *table, struct slice name) {
    /* A replica or a restore of one database may have filtered out CREATE TABLESPACE, and must go
     * on nevertheless (TABLESPACE-2). Only their statements have a tag. */
    const bool is_applied = table->session->history_tag.size > 0 &&
                            !tablespace_name_is_reserved(name) && tablespace_name_is_plain(name);
    if (is_applied || tablespace_exists(table->session, name)) return STATUS_OK;
    if (slice_equal(name, SLICE_LITERAL("innodb_system")) ||
        slice_equal(name, SLICE_LITERAL("innodb_file_per_table")))
        return STATUS_OK;
    if (slice_equal(name, SLICE_LITERAL("mysql")))
        return diagnostics_error(table->diagnostics, ER_RESERVED_TABLESPACE_NAME,
                                 ddl_text(table, table->definition.name), "mysql");
    if (!slice_equal(name, SLICE_LITERAL("innodb_temporary")))
        return diagnostics_error(table->diagnostics, ER_TABLESPACE_MISSING_WITH_NAME,
                                 ddl_text(table, name));
    if ((table->definition.options & TABLE_TEMPORARY) != 0) return STATUS_OK;
    return diagnostics_error_text(
        table->diagnostics, ER_ILLEGAL_HA_CREATE_OPTION,
        "InnoDB: Tablespace `innodb_temporary` can only contain TEMPORARY tables.");
}

static enum status keep_tablespace(struct ddl_table *table, struct slice name) {
    enum status status = ddl_storage_check_tablespace(table, name);
    return status == STATUS_OK ? keep(table, STORAGE_OPTION_TABLESPACE, ddl_text(table, name))
                               : status;
}

enum status ddl_storage_check_encryption(struct session *session, struct slice value) {
    if (value.size == 0 || slice_equal_nocase(value, SLICE_LITERAL("N"))) return STATUS_OK;
    bool is_wanted = slice_equal_nocase(value, SLICE_LITERAL("Y"));
    if (is_wanted && encryption_is_on(session->server)) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, is_wanted ? ER_CANNOT_FIND_KEY_IN_KEYRING
                                                                    : ER_INVALID_ENCRYPTION_OPTION);
}

/* Accepts an option of an unsupported feature only with the value `off`, which disables that
 * feature. */
static enum status check_unused(struct ddl_table *table, const struct ast_option *option,
                                const char *off) {
    if (option->tables.count == 0 && slice_is_word(option->value, off)) return STATUS_OK;
    return diagnostics_unsupported(table->diagnostics, "this table option");
}

enum status ddl_storage_option(struct ddl_table *table, const struct ast_option *option) {
    uint64_t number = option->number;
    switch ((int)option->kind) {
    case AST_OPTION_MIN_ROWS: return keep_number(table, STORAGE_OPTION_MIN_ROWS, number);
    case AST_OPTION_MAX_ROWS: return keep_number(table, STORAGE_OPTION_MAX_ROWS, number);
    case AST_OPTION_AVG_ROW_LENGTH:
        return keep_number(table, STORAGE_OPTION_AVG_ROW_LENGTH, number);
    case AST_OPTION_STATS_SAMPLE_PAGES:
        return keep_number(table, STORAGE_OPTION_STATS_SAMPLE_PAGES, number);
    case AST_OPTION_KEY_BLOCK_SIZE:
        return keep_number(table, STORAGE_OPTION_KEY_BLOCK_SIZE, number);
    case AST_OPTION_CHECKSUM: return keep_number(table, STORAGE_OPTION_CHECKSUM, number != 0);
    case AST_OPTION_DELAY_KEY_WRITE:
        return keep_number(table, STORAGE_OPTION_DELAY_KEY_WRITE, number != 0);
    case AST_OPTION_PACK_KEYS: return keep_switch(table, STORAGE_OPTION_PACK_KEYS, option);
    case AST_OPTION_STATS_PERSISTENT:
        return keep_switch(table, STORAGE_OPTION_STATS_PERSISTENT, option);
    case AST_OPTION_STATS_AUTO_RECALC:
        return keep_switch(table, STORAGE_OPTION_STATS_AUTO_RECALC, option);
    case AST_OPTION_ROW_FORMAT: return keep_row_format(table, option->value);
    case AST_OPTION_COMPRESSION: return keep_compression(table, option->value);
    case AST_OPTION_STORAGE: return keep_storage(table, option->value);
    case AST_OPTION_AUTOEXTEND_SIZE: return keep_autoextend_size(table, option->value);
    case AST_OPTION_TABLESPACE: return keep_tablespace(table, option->value);
    case AST_OPTION_ENCRYPTION: return ddl_storage_check_encryption(table->session, option->value);
    case AST_OPTION_INDEX_DIRECTORY: return report_illegal(table);
    case AST_OPTION_INSERT_METHOD: return check_unused(table, option, "NO");
    case AST_OPTION_SECONDARY_ENGINE: return check_unused(table, option, "NULL");
    case AST_OPTION_UNION:
    case AST_OPTION_CONNECTION:
    case AST_OPTION_PASSWORD:
    case AST_OPTION_SECONDARY_ENGINE_ATTRIBUTE: return check_unused(table, option, "");
    case AST_OPTION_ENGINE_ATTRIBUTE:
        if (option->value.size == 0) return STATUS_OK;
        return diagnostics_error(table->diagnostics, ER_ENGINE_ATTRIBUTE_NOT_SUPPORTED,
                                 engine_name_of(&table->definition));
    default: return diagnostics_unsupported(table->diagnostics, "this table option");
    }
}

enum status ddl_storage_column_hints(struct ddl_table *table, const struct ast_column *column,
                                     uint8_t *hints_out) {
    static const char *const formats[] = {"", "DEFAULT", "FIXED", "DYNAMIC", NULL};
    static const char *const storages[] = {"", "DEFAULT", "DISK", "MEMORY", NULL};
    if (find_word(column->format, formats) == NULL) return report_syntax(table, column->format);
    if (find_word(column->storage, storages) == NULL) return report_syntax(table, column->storage);
    *hints_out = 0;
    if (slice_is_word(column->format, "FIXED")) *hints_out |= COLUMN_HINT_FIXED;
    if (slice_is_word(column->format, "DYNAMIC")) *hints_out |= COLUMN_HINT_DYNAMIC;
    if (slice_is_word(column->storage, "DISK")) *hints_out |= COLUMN_HINT_DISK;
    if (slice_is_word(column->storage, "MEMORY")) *hints_out |= COLUMN_HINT_MEMORY;
    return STATUS_OK;
}
