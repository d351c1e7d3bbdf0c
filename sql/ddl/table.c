/* table.c: CREATE TABLE, and the final checks of any table definition.
 *
 * The statement applies the table options, then adds the columns, the keys, the CHECK constraints
 * and the partitioning. ddl_table_finish checks the whole definition, and the controller publishes
 * it.
 *
 * A feature that MySQL has and Tessera lacks fails with ER_NOT_SUPPORTED_YET (1235). The table
 * options are checked in table_option.c.
 */
#include "cluster/table.h"
#include "cluster/dictionary.h"
#include "cluster/fault.h"
#include "row/text/unicode.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/unfinished.h"
#include "sql/common/engine.h"
#include "sql/common/error_reason.h"
#include "sql/common/primary_key.h"
#include "sql/ddl/ndb.h"
#include "sql/ddl/ndb_comment.h"
#include "sql/ddl/replica.h"
#include "sql/ddl/ring.h"
#include "sql/expr/node.h"
#include "sql/query/transaction.h"

const char *ddl_text(const struct ddl_table *table, struct slice text) {
    return arena_text(table->arena, text);
}

bool ddl_was_accepted(const struct ddl_table *table) { return ddl_is_repeated(table->session); }

uint8_t ddl_rules_level(const struct ddl_table *table) {
    return database_options_of(table->session->schema, table->definition.database).rules_level;
}

void ddl_table_open(struct ddl_table *table, struct session *session, struct slice database,
                    struct slice name) {
    *table = (struct ddl_table){.session = session,
                                .arena = session->frame->arena,
                                .diagnostics = session->frame->diagnostics};
    table->definition.database = arena_copy(table->arena, database);
    table->definition.name = arena_copy(table->arena, name);
    table->definition.collation_weights_version = COLLATION_WEIGHTS_VERSION;
    table->definition.created_epoch_s = (uint64_t)session->server->wall_us / 1000000;
    if (ddl_rules_level(table) >= FORMAT_LEVEL_0_12) table->definition.options = TABLE_RULES_0_12;
}

/* Renumbers the key parts of a stored index for editing. In a stored definition the hidden columns
 * of expressions follow the `named` ordinary columns. While it is edited, a key part refers to the
 * nth hidden column as EXPRESSION_PLACE + n. */
static void parts_to_expressions(struct ddl_table *table, uint32_t index, uint32_t named) {
    struct index_definition *key = &table->indexes[index];
    struct index_part *parts = arena_array(table->arena, struct index_part, key->part_count);
    for (uint32_t i = 0; i < key->part_count; i++) {
        parts[i] = key->parts[i];
        if (parts[i].column < named) continue;
        parts[i].column = (uint16_t)(EXPRESSION_PLACE + parts[i].column - named);
    }
    key->parts = parts;
}

void ddl_table_of(struct ddl_table *table, struct session *session,
                  const struct table_definition *stored) {
    const struct table_definition declared = table_with_spatial_keys(stored, session->frame->arena);
    const struct table_definition *definition = &declared;
    uint32_t columns = table_visible_column_count(definition);
    uint32_t indexes = 0;
    *table = (struct ddl_table){.session = session,
                                .arena = session->frame->arena,
                                .diagnostics = session->frame->diagnostics,
                                .definition = *definition};
    table->columns = arena_array(table->arena, struct column_definition, columns + 1);
    table->indexes = arena_array(table->arena, struct index_definition, definition->index_count);
    memcpy(table->columns, definition->columns, columns * sizeof *table->columns);
    /* An index that an ALTER TABLE is still adding or dropping is not part of the table. */
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (definition->indexes[i].state == INDEX_PUBLIC)
            table->indexes[indexes++] = definition->indexes[i];
    table->checks = arena_array(table->arena, struct check_definition, definition->check_count);
    table->check_count = table->check_capacity = definition->check_count;
    for (uint32_t i = 0; i < definition->check_count; i++) table->checks[i] = definition->checks[i];
    uint32_t foreign_keys = definition->foreign_key_count;
    table->foreign_keys = arena_array(table->arena, struct foreign_key_definition, foreign_keys);
    for (uint32_t i = 0; i < foreign_keys; i++)
        table->foreign_keys[i] = definition->foreign_keys[i];
    table->foreign_key_count = table->foreign_key_capacity = table->kept_foreign_key_count =
        foreign_keys;
    uint32_t hidden = definition->column_count - columns - (table_row_id_column(definition) >= 0);
    table->expressions = arena_array(table->arena, struct column_definition, hidden + 1);
    memcpy(table->expressions, definition->columns + columns, hidden * sizeof *table->expressions);
    table->expression_count = table->expression_capacity = hidden;
    table->column_count = table->column_capacity = columns;
    table->index_count = table->index_capacity = indexes;
    ddl_spatial_keys_open(table, definition);
    for (uint32_t i = 0; i < indexes; i++) parts_to_expressions(table, i, columns);
    if (table_row_id_column(definition) < 0) table->primary = definition->indexes[0];
    if (definition->options & TABLE_EXPIRES)
        table->expiry_column = definition->columns[definition->expiry_column].name;
    if (table_has_rings(definition))
        table->ring_column = definition->columns[table_ring_column(definition)].name;
    ddl_partitions_of(table, definition);
    ddl_shard_key_of(table, definition);
}

int32_t ddl_table_find(const struct ddl_table *table, struct slice column) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if (slice_equal_nocase(table->columns[i].name, column)) return (int32_t)i;
    if (charset_check(CHARSET_ASCII, column) == column.size) return -1;
    for (uint32_t i = 0; i < table->column_count; i++)
        if (unicode_equal_nocase(table->columns[i].name, column)) return (int32_t)i;
    return -1;
}

/* ---- finishing the definition ---- */

/* InnoDB needs an AUTO_INCREMENT column at the start of a key, and NDB and MyISAM anywhere in
 * one. MySQL has no partitioned MyISAM tables, and GROUP-COUNTER-1 could not lock them. */
static bool key_has_counter(const struct ddl_table *table, const struct index_definition *key,
                            uint32_t column) {
    const bool is_anywhere = table->definition.is_ndb ||
                             (strcmp(engine_name_of(&table->definition), ENGINE_MYISAM_NAME) == 0 &&
                              table->partitioning == NULL);
    for (uint32_t i = 0; i < key->part_count && (i == 0 || is_anywhere); i++)
        if (key->parts[i].column == column) return true;
    return false;
}

static bool counter_has_key(const struct ddl_table *table, uint32_t column) {
    for (uint32_t i = 0; i < table->index_count; i++)
        if (key_has_counter(table, &table->indexes[i], column)) return true;
    return key_has_counter(table, &table->primary, column);
}

static enum status check_auto_increment(struct ddl_table *table) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < table->column_count; i++) {
        if ((table->columns[i].options & COLUMN_AUTO_INCREMENT) == 0) continue;
        if (++count > 1 || !counter_has_key(table, i))
            return diagnostics_error(table->diagnostics, ER_WRONG_AUTO_KEY);
    }
    return STATUS_OK;
}

enum { KEY_RANK_ORDINARY = 4, KEY_RANK_FULL_TEXT = 5 };

/* Returns the rank by which MySQL sorts keys. Unique keys come first, and among them those without
 * nullable columns. Within each of these two groups, keys on whole columns precede those with a
 * prefix. */
static int key_rank(const struct ddl_table *table, const struct index_definition *index) {
    if (index->kind == INDEX_INVERTED) return KEY_RANK_FULL_TEXT;
    if (index->kind != INDEX_UNIQUE) return KEY_RANK_ORDINARY;
    bool is_nullable = false, has_prefix = false;
    for (uint32_t i = 0; i < index->part_count; i++) {
        is_nullable |= column_type_is_nullable(&ddl_part_column(table, &index->parts[i])->type);
        has_prefix |= index->parts[i].prefix_chars != 0;
    }
    return 2 * is_nullable + has_prefix;
}

/* Returns the secondary indexes in MySQL's order, with entry 0 left free for the primary key. The
 * sort is stable, and an existing index keeps its id when it moves. */
static struct index_definition *sorted_indexes(const struct ddl_table *table) {
    struct index_definition *sorted =
        arena_array(table->arena, struct index_definition, table->index_count + 1);
    uint32_t at = 1;
    for (int rank = 0; rank <= KEY_RANK_FULL_TEXT; rank++)
        for (uint32_t i = 0; i < table->index_count; i++)
            if (key_rank(table, &table->indexes[i]) == rank)
                sorted[at++] = ddl_spatial_key_stored(table->indexes[i]);
    CHECK(at == table->index_count + 1);
    return sorted;
}

/* Appends the hidden columns of key expressions after the named columns, and then those of
 * partitioning expressions. Unused expressions are left out. */
static void place_expressions(const struct ddl_table *table, struct index_definition *indexes,
                              struct table_definition *definition) {
    uint32_t named = table->column_count, count = named;
    struct column_definition *columns =
        arena_array(table->arena, struct column_definition, named + table->expression_count);
    uint16_t *places = arena_array(table->arena, uint16_t, table->expression_count);
    memcpy(columns, table->columns, named * sizeof *columns);
    for (uint32_t i = 1; i <= table->index_count; i++) {
        if (!ddl_index_has_expression(&indexes[i])) continue;
        struct index_part *parts =
            arena_array(table->arena, struct index_part, indexes[i].part_count);
        for (uint32_t p = 0; p < indexes[i].part_count; p++) {
            parts[p] = indexes[i].parts[p];
            if (!ddl_part_is_expression(&parts[p])) continue;
            uint32_t number = parts[p].column - EXPRESSION_PLACE;
            if (places[number] == 0) {
                places[number] = (uint16_t)count;
                columns[count++] = table->expressions[number];
            }
            parts[p].column = places[number];
        }
        indexes[i].parts = parts;
    }
    for (struct ddl_partitioning *level = table->partitioning; level != NULL; level = level->sub) {
        if (level->expression.size == 0) continue;
        if (places[level->number] == 0) {
            places[level->number] = (uint16_t)count;
            columns[count++] = table->expressions[level->number];
        }
        level->place = places[level->number];
    }
    definition->columns = columns;
    definition->column_count = (uint16_t)count;
}

static bool has_visible_column(const struct ddl_table *table) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if ((table->columns[i].options & COLUMN_INVISIBLE) == 0) return true;
    return false;
}

enum status ddl_table_finish(struct ddl_table *table, struct table_definition **definition_out) {
    if (table->column_count == 0)
        return diagnostics_error(table->diagnostics, ER_TABLE_MUST_HAVE_COLUMNS);
    if (!has_visible_column(table))
        return diagnostics_error(table->diagnostics, ER_TABLE_MUST_HAVE_A_VISIBLE_COLUMN);
    ddl_engine_finish(table);
    ddl_spatial_keys_refresh(table);
    enum status status = ddl_full_texts_refresh(table);
    if (status == STATUS_OK) status = ddl_spatial_check(table);
    if (status == STATUS_OK) status = ddl_indexes_finish(table);
    if (status == STATUS_OK) status = check_auto_increment(table);
    if (status == STATUS_OK) status = ddl_expressions_check(table, NULL);
    if (status == STATUS_OK) status = ddl_partitions_add_columns(table);
    if (status != STATUS_OK) return status;
    struct table_definition *definition = arena_new(table->arena, struct table_definition);
    struct index_definition *indexes = sorted_indexes(table);
    bool has_primary = table->primary.part_count > 0;
    if (!has_primary && table->session->settings->require_primary_key)
        return diagnostics_error(table->diagnostics, ER_TABLE_WITHOUT_PK);
    *definition = table->definition;
    definition->slots = NULL; /* An ALTER that keeps the stored rows sets them afterwards. */
    definition->skipped_key_parts = 0;
    definition->columns = table->columns;
    definition->column_count = (uint16_t)table->column_count;
    if (table->expression_count > 0) place_expressions(table, indexes, definition);
    indexes[0] = table->primary;
    definition->indexes = has_primary ? indexes : indexes + 1;
    definition->index_count = (uint16_t)(table->index_count + (has_primary ? 1u : 0u));
    if (has_primary)
        definition->partition_part_count = table->primary.part_count;
    else
        table_add_row_id(definition, table->arena);
    table_split_spatial_keys(definition, table->arena);
    const struct index_definition *presented = primary_key_presented(definition);
    if (presented != NULL && presented->is_invisible)
        return diagnostics_error(table->diagnostics, ER_PK_INDEX_CANT_BE_INVISIBLE);
    status = ddl_checks_finish(table, definition);
    if (status == STATUS_OK) status = ddl_global_indexes_check(table, definition);
    if (status == STATUS_OK) status = ddl_expiry_finish(table, definition);
    if (status == STATUS_OK) status = ddl_ring_finish(table, definition);
    if (status == STATUS_OK) status = ddl_foreign_keys_finish(table, definition);
    if (status == STATUS_OK) status = ddl_partitions_finish(table, definition);
    if (status == STATUS_OK) status = ddl_shard_key_finish(table, definition);
    if (status == STATUS_OK) status = ddl_replicated_check(table, definition);
    if (status == STATUS_OK) status = ddl_run_length_finish(table, definition);
    if (status != STATUS_OK) return status;
    if (table_check(definition) != STATUS_OK)
        return diagnostics_unsupported(table->diagnostics, "a table definition like this");
    *definition_out = definition;
    return STATUS_OK;
}

/* ---- names and errors ---- */

enum status ddl_name(struct session *session, const struct ast_name *name, uint64_t privileges,
                     struct slice *database_out) {
    enum status status = catalog_database(session, name->schema, database_out);
    if (status != STATUS_OK) return status;
    if (catalog_is_virtual(*database_out))
        return privilege_check_database(session, PRIVILEGES_ALL, *database_out);
    if (principal_is_system(session_principal(session))) return STATUS_OK; /* PRINCIPAL-2 */
    return privilege_check_table(session, privileges, *database_out, name->object);
}

enum status ddl_change_locked(struct session *session, enum ddl_lock_kind kind, struct slice table,
                              struct ddl_change *change) {
    const struct table_access access = {change->database, arena_copy(session->frame->arena, table),
                                        TABLE_LOCK_WRITE};
    return table_lock_change(session, &(struct ddl_lock){kind, &access, 1}, change);
}

enum status ddl_refused(struct session *session, enum status status) {
    /* Keep an error that is already reported, such as that of a failed wait for a table lock. */
    if (session->frame->diagnostics->error.number != 0) return status;
    struct cluster_reason reason;
    if (status == STATUS_UNAVAILABLE && !cluster_is_cut_off(session_cluster(session), &reason) &&
        !cluster_reaches_all_data(session_cluster(session), &reason))
        return diagnostics_error_because(session->frame->diagnostics, ER_LOCK_WAIT_TIMEOUT, NULL,
                                         "The data dictionary cannot be changed now, because %s",
                                         reason.text);
    if (status == STATUS_UNAVAILABLE)
        return diagnostics_error_because(
            session->frame->diagnostics, ER_LOCK_WAIT_TIMEOUT, NULL,
            "The data dictionary cannot be changed now, because the controller is unavailable or "
            "busy");
    if (status == STATUS_TIMEOUT)
        return diagnostics_error(session->frame->diagnostics, ER_LOCK_WAIT_TIMEOUT);
    if (status == STATUS_TOO_LARGE)
        return diagnostics_error_text(
            session->frame->diagnostics, ER_TOO_BIG_ROWSIZE,
            "The definitions that this statement would write to the dictionary are too large");
    if (status == STATUS_TRUNCATED) /* FRAGMENT-INDEX-4 */
        return diagnostics_error_text(
            session->frame->diagnostics, ER_TOO_LONG_KEY,
            "The collation expands a stored value to a key that is too long; index a prefix");
    if (status == STATUS_UNSUPPORTED)
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "this change to a table that already has rows");
    return diagnostics_status(session->frame->diagnostics, status);
}

/* ---- CREATE TABLE ---- */

#define CREATE_ATTEMPTS_MAX 100

static enum status add_elements(struct ddl_table *table, const struct ast_create_table *create) {
    const struct ast_table_elements *elements = &create->elements;
    enum status status = STATUS_OK;
    if (create->query != NULL) status = ddl_select_columns(table, create);
    for (uint32_t i = 0; i < elements->columns.count && status == STATUS_OK; i++)
        if (create->query == NULL) status = ddl_column_add(table, elements->columns.items[i]);
    for (uint32_t i = 0; i < elements->columns.count && status == STATUS_OK; i++)
        status = ddl_column_keys(table, elements->columns.items[i]);
    for (uint32_t i = 0; i < table->column_count && status == STATUS_OK; i++)
        status = ddl_column_imply_default(table, i);
    for (uint32_t i = 0; i < elements->keys.count && status == STATUS_OK; i++)
        status = ddl_index_add(table, elements->keys.items[i]);
    for (uint32_t i = 0; i < elements->columns.count && status == STATUS_OK; i++)
        status = ddl_column_check_null(table, elements->columns.items[i]);
    return status == STATUS_OK ? ddl_checks_create(table, elements) : status;
}

static enum status create_definition(struct ddl_table *table,
                                     const struct ast_create_table *create) {
    enum status status = STATUS_OK;
    table->definition.collation = database_collation(table->session, table->definition.database);
    for (uint32_t i = 0; i < create->options.count && status == STATUS_OK; i++)
        if (create->options.items[i].kind != AST_OPTION_COMMENT)
            status = ddl_table_option(table, &create->options.items[i]);
    /* The meaning of the comment may depend on ENGINE and PLAIN_COMMENT (NDB-COMMENT-3). */
    if (status == STATUS_OK) ndb_comment_judge_dump(table, &create->options);
    for (uint32_t i = 0; i < create->options.count && status == STATUS_OK; i++)
        if (create->options.items[i].kind == AST_OPTION_COMMENT)
            status = ddl_table_option(table, &create->options.items[i]);
    if (status == STATUS_OK) status = ddl_engine_defaults(table, &create->options);
    if (status == STATUS_OK) status = ddl_invisible_key_add(table, create);
    if (status == STATUS_OK) status = add_elements(table, create);
    if (status != STATUS_OK || create->partitioning == NULL) return status;
    return ddl_partition_by(table, create->partitioning);
}

/* Implements CREATE TABLE .. LIKE. It copies the columns, indexes and CHECK constraints, clears
 * their ids, and gives the constraints generated names. */
static enum status copy_definition(struct ddl_table *table, const struct ast_create_table *create) {
    const struct table *like;
    struct slice database = table->definition.database, name = table->definition.name;
    enum status status = catalog_base_table(table->session, &create->like, &like);
    if (status != STATUS_OK) return status;
    const struct table_definition shown = table_without_pending(like->definition, table->arena);
    ddl_table_of(table, table->session, &shown);
    ddl_compare_float_defaults(table, &(struct ast_alters){0});
    table->definition.database = database;
    table->definition.name = name;
    table->definition.id = table->definition.schema_version = table->definition.restore_id = 0;
    table->definition.auto_increment = table->definition.creation_version = 0;
    table->definition.options &= TABLE_DECLARED_MASK & ~(uint32_t)TABLE_PURGE_HELD;
    for (uint32_t i = 0; i < table->column_count; i++)
        table->columns[i].absent_value = value_null();
    for (uint32_t i = 0; i < table->index_count; i++)
        table->indexes[i].id = 0, table->indexes[i].index_table_id = 0;
    ddl_virtuals_mark_recorded(table->columns, table->column_count);
    /* As in MySQL, LIKE does not copy foreign keys. */
    table->foreign_key_count = table->kept_foreign_key_count = 0;
    const struct check_definition **sorted = table_checks_by_name(&shown, table->arena);
    for (uint32_t i = 0; i < table->check_count; i++) {
        table->checks[i] = *sorted[i];
        table->checks[i].ordinal = i + 1;
        table->checks[i].name = table_check_name(name, i + 1, table->arena);
    }
    return STATUS_OK;
}

static enum status table_exists(struct session *session, const struct ast_create_table *create) {
    const char *name = arena_text(session->frame->arena, create->table.object);
    /* As in MySQL, an error in the query is reported before the existing table. */
    enum status status = ddl_select_check(session, create);
    if (status != STATUS_OK) return status;
    if (!create->if_not_exists)
        return diagnostics_error(session->frame->diagnostics, ER_TABLE_EXISTS_ERROR, name);
    diagnostics_warn(session->frame->diagnostics, CONDITION_NOTE, ER_TABLE_EXISTS_ERROR, name);
    return STATUS_OK;
}

/* IF NOT EXISTS fails too, because a migration would otherwise never fill the table (A4). */
static enum status refuse_unfinished(struct session *session,
                                     const struct ast_create_table *create) {
    return diagnostics_error_text(
        session->frame->diagnostics, ER_TABLE_EXISTS_ERROR,
        "Table '%s' is hidden, because the source has not finished its CREATE TABLE .. SELECT; "
        "if the source is lost, remove it with DROP TABLE",
        arena_text(session->frame->arena, create->table.object));
}

enum status ddl_name_fits(struct session *session, struct slice name) {
    /* MySQL cannot parse such a name, and the dictionary's keys use the byte as a separator. */
    if (name.size > 0 && memchr(name.data, 0, name.size) != NULL)
        return diagnostics_error_text(session->frame->diagnostics, ER_PARSE_ERROR,
                                      "A name cannot contain a zero byte");
    struct arena *arena = session->frame->arena;
    if (charset_length(CHARSET_UTF8MB4, name) > IDENTIFIER_CHARS_MAX)
        return diagnostics_error(session->frame->diagnostics, ER_TOO_LONG_IDENT,
                                 arena_text(arena, name));
    /* A restore refuses such a name, so one account could spoil the backups of all. */
    const size_t valid = charset_check(CHARSET_UTF8MB4, name);
    if (valid == name.size) return STATUS_OK;
    return diagnostics_error(
        session->frame->diagnostics, ER_INVALID_CHARACTER_STRING, "utf8mb4",
        expr_bytes_shown(arena, CHARSET_UTF8MB4, slice_part(name, valid, name.size)));
}

bool ddl_name_is_malformed(struct slice name) {
    return name.size == 0 || name.data[name.size - 1] == ' ' ||
           (name.size > 3 * IDENTIFIER_CHARS_MAX &&
            charset_length(CHARSET_UTF8MB4, name) > IDENTIFIER_CHARS_MAX);
}

enum status ddl_check_table_name(struct session *session, struct slice name) {
    if (ddl_name_is_malformed(name))
        return diagnostics_error(session->frame->diagnostics, ER_WRONG_TABLE_NAME,
                                 arena_text(session->frame->arena, name));
    return ddl_name_fits(session, name);
}

/* Creates a temporary table. It exists only in this session, so the controller is not involved. */
static enum status create_temporary(struct session *session, const struct ast_create_table *create,
                                    struct slice database) {
    struct ddl_table table;
    struct table_definition *definition;
    if (temporary_find(session, database, create->table.object) != NULL)
        return table_exists(session, create);
    ddl_table_open(&table, session, database, create->table.object);
    table.definition.options = TABLE_TEMPORARY;
    enum status status =
        create->is_like ? copy_definition(&table, create) : create_definition(&table, create);
    table.definition.options = TABLE_TEMPORARY;
    if (status == STATUS_OK) status = ddl_table_finish(&table, &definition);
    const struct table *made;
    if (status == STATUS_OK) status = temporary_create(session, definition, &made);
    if (status != STATUS_OK) return status;
    return create->query == NULL ? STATUS_OK : ddl_select_temporary(&table, create, made);
}

static enum status create_table(struct session *session, const struct ast_statement *statement) {
    const struct ast_create_table *create = statement->create_table;
    struct ddl_table table;
    struct table_definition *definition;
    struct slice database, ignored;
    enum status status = catalog_database(session, create->table.schema, &database);
    if (status == STATUS_OK) status = ddl_check_table_name(session, create->table.object);
    if (status != STATUS_OK) return status;
    if (!schema_has_database(session->schema, database)) {
        status = ddl_select_check(session, create);
        if (status != STATUS_OK) return status;
        return diagnostics_error(session->frame->diagnostics, ER_BAD_DB_ERROR,
                                 arena_text(session->frame->arena, database));
    }
    if (create->is_temporary && session->transaction->branch_phase != BRANCH_IS_NONE)
        return diagnostics_error(session->frame->diagnostics, ER_XA_TEMP_TABLE);
    if (create->is_temporary) return create_temporary(session, create, database);
    const struct table *old = schema_table(session->schema, database, create->table.object);
    if (old != NULL && unfinished_is_marked(old->definition))
        return refuse_unfinished(session, create);
    /* A script that makes sure that MySQL's system tables exist must not hide them, and a table
     * that cannot hide its namesake could never be read (BUILT-IN-5). */
    const bool is_built_in = slice_equal(database, SYSTEM_DATABASE) &&
                             !ddl_is_replicated(session) &&
                             built_in_table(session, database, create->table.object) != NULL;
    if (old != NULL || catalog_view(session, database, create->table.object, &ignored) ||
        (is_built_in &&
         (create->if_not_exists || !built_in_has_name(session, database, create->table.object))))
        return table_exists(session, create);
    if (is_built_in)
        diagnostics_warn_text(session->frame->diagnostics, ER_TABLE_EXISTS_ERROR,
                              "The new table hides the system table mysql.%s until it is dropped",
                              session_text(session, create->table.object));
    ddl_table_open(&table, session, database, create->table.object);
    status = create->is_like ? copy_definition(&table, create) : create_definition(&table, create);
    if (status == STATUS_OK) status = ddl_table_finish(&table, &definition);
    if (status != STATUS_OK) return status;
    struct ddl_change change = {.kind = DDL_CREATE_TABLE,
                                .database = definition->database,
                                .name = definition->name,
                                .definition = definition};
    status = create->query == NULL ? dictionary_change(session, &change)
                                   : ddl_select_create(&table, create, &change);
    if (status == STATUS_DUPLICATE) return table_exists(session, create);
    return status == STATUS_OK || status == STATUS_OLD_SCHEMA ? status
                                                              : ddl_refused(session, status);
}

enum status ddl_create_table_run(struct session *session, const struct ast_statement *statement) {
    /* The controller refuses the definition if a parent table or the owner of a constraint name has
     * changed since it was checked (CLAIM-2). */
    enum status status = create_table(session, statement);
    for (uint32_t i = 1; status == STATUS_OLD_SCHEMA; i++) {
        if (i == CREATE_ATTEMPTS_MAX || session->frame->diagnostics->error.number != 0)
            return ddl_refused(session, status);
        status = create_table(session, statement);
    }
    return status;
}
