/* replica_alter.c: the forms of ALTER TABLE that MySQL would refuse, or would run differently.
 *
 *     the difference                    Tessera as the source       Tessera as MySQL's replica
 *     KEY places a string elsewhere     TRUNCATE deletes the rows,  stops
 *                                       and EXCHANGE warns
 *     a copy recomputes STORED columns  warns                       recomputes them too
 *     no EXCHANGE after an instant      logs ALTER TABLE .. FORCE
 *     ADD COLUMN or DROP COLUMN         first
 *     CONVERT TO keeps members' bytes   warns                       keeps them too
 *     a FLOAT default keeps six digits  warns                       rounds it too
 *     a setting is not in the binlog    warns                       writes a warning to the log
 *     MySQL refuses the combination     warns
 *
 * The first two look at the rows, so that they neither warn nor stop without a cause.
 */
#include "base/text.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "row/table/partition.h"
#include "row/text/collation.h"
#include "row/text/mysql_hash.h"
#include "row/type/convert.h"
#include "row/type/member_bytes.h"
#include "sql/catalog/storage_option.h"
#include "sql/common/foreign_key.h"
#include "sql/common/quote.h"
#include "sql/ddl/alter.h"
#include "sql/ddl/replica.h"
#include "sql/parse/ast_make.h"
#include "sql/parse/parse.h"
#include "sql/query/transaction.h"
#include "sql/session/server.h"

static bool concerns_mysql(struct session *session) {
    return session->frame->repeats_mysql || (ddl_is_logged(session) && !ddl_is_replicated(session));
}

enum status ddl_find_row(struct session *session, const struct table_definition *table,
                         struct slice condition) {
    struct arena *arena = session->frame->arena;
    struct buffer text = buffer_of(arena);
    buffer_printf(&text, "SELECT 1 FROM t WHERE ");
    buffer_append(&text, condition);
    buffer_printf(&text, " LIMIT 1");
    const struct parse_input input = {.text = buffer_slice(&text)};
    struct parse_result parsed;
    if (parse_single_statement(arena, &input, &parsed) != STATUS_OK) return STATUS_OK;
    parsed.statement->query->body->select->from.items[0]->name = catalog_name_of(table, arena);
    struct recorder rows;
    struct diagnostics ignored;
    recorder_open(&rows, arena, 1);
    diagnostics_open(&ignored, arena, 0);
    frame_push_system(session)->diagnostics = &ignored;
    enum status status =
        query_record_query(session, &(struct query){.ast = parsed.statement}, &rows);
    frame_pop(session);
    transaction_roll_back(session);
    if (status == STATUS_OK) return rows.row_count > 0 ? STATUS_OK : STATUS_END;
    return status == STATUS_INVALID ? STATUS_OK
                                    : diagnostics_status(session->frame->diagnostics, status);
}

/* ---- PARTITION BY KEY ---- */

/* Returns the condition for the rows that MySQL may have in other partitions, or an empty text. */
static struct slice misplaced_rows_of(const struct table_definition *table, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    for (const struct partitioning *level = table->partitioning; level != NULL; level = level->sub)
        for (uint32_t i = 0; level->kind == PARTITION_BY_KEY && i < level->column_count; i++) {
            const struct column_definition *column = &table->columns[level->columns[i]];
            if (level->count == 1 || !column_kind_is_text(column->type.kind)) continue;
            const enum mysql_hash_match match = mysql_hash_match_of(column->type.collation);
            if (match == MYSQL_HASH_ALL) continue;
            if (match == MYSQL_HASH_NONE) return SLICE_LITERAL("TRUE");
            buffer_printf(&out, "%sREGEXP_LIKE(", out.size > 0 ? " OR " : "");
            quote_name(&out, column->name);
            buffer_printf(&out, ", _utf8mb4'[^ -~]', _utf8mb4'c')");
        }
    return buffer_slice(&out);
}

enum status alter_compare_placement(struct session *session, const struct table_definition *table,
                                    const struct table_definition *rows) {
    if (!concerns_mysql(session)) return STATUS_OK;
    const struct slice condition = misplaced_rows_of(table, session->frame->arena);
    const enum status status =
        condition.size == 0 ? STATUS_END : ddl_find_row(session, rows, condition);
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    return ddl_report_divergence(session, "find the same rows in a partition, because PARTITION BY "
                                          "KEY hashes some of these strings differently in MySQL");
}

static enum status delete_partitions(const struct ddl_alter *alter,
                                     const struct ast_identifiers *names) {
    struct session *session = alter->table.session;
    const struct ast_name table = catalog_name_of(alter->old, alter->table.arena);
    struct ast_statement *statement = ast_make_delete(alter->table.arena, &table);
    statement->delete->tables.items[0]->partitions = *names;
    struct answer answer = {0};
    struct frame *frame = frame_push_system(session);
    frame->answer = &answer;
    frame->truncates = true;
    enum status status = query_run_tree(session, statement);
    if (status == STATUS_OK)
        status = transaction_commit_implicitly(session);
    else
        transaction_roll_back(session);
    frame_pop(session);
    return status;
}

static bool names_hashed_partition(const struct partitioning *partitioning,
                                   const struct ast_identifiers *names) {
    for (uint32_t i = 0; i < names->count; i++)
        if (partitioning->sub == NULL ||
            partition_find(partitioning, names->items[i]) == PARTITION_NONE)
            return true;
    return false;
}

enum status alter_truncate_by_rows(struct ddl_alter *alter, const struct ast_alter *action) {
    struct session *session = alter->table.session;
    if (action->kind != AST_ALTER_TRUNCATE_PARTITIONS || !concerns_mysql(session) ||
        misplaced_rows_of(alter->old, alter->table.arena).size == 0 ||
        !names_hashed_partition(alter->old->partitioning, &action->names))
        return STATUS_OK;
    alter->based_on = schema_version(session->schema);
    if (ddl_is_replicated(session)) return alter_compare_placement(session, alter->old, alter->old);
    const enum status status = delete_partitions(alter, &action->names);
    return status == STATUS_OK ? STATUS_END : status;
}

/* ---- EXCHANGE PARTITION ---- */

static bool adds_or_drops_column(const struct ddl_alter *alter) {
    for (uint32_t i = 0; i < alter->table.column_count; i++)
        if (alter->sources[i] < 0) return true;
    return alter->table.column_count != table_visible_column_count(alter->old);
}

void alter_note_instant_columns(const struct ddl_alter *alter, struct table_definition *wanted) {
    const enum storage_option option = STORAGE_OPTION_INSTANT_COLUMNS;
    if (ddl_is_logged(alter->table.session) && adds_or_drops_column(alter))
        storage_option_set(wanted, option, SLICE_LITERAL("1"), alter->table.arena);
    else if (alter->is_forced && storage_option_get(wanted, option).size > 0)
        storage_option_set(wanted, option, SLICE_EMPTY, alter->table.arena);
}

/* Runs an ALTER TABLE .. FORCE, which enters the binlog as a statement of its own. */
static enum status force_rebuild(struct session *session, const struct table_definition *table) {
    struct buffer text = buffer_of(session->frame->arena);
    buffer_printf(&text, "ALTER TABLE ");
    quote_name(&text, table->database);
    buffer_append_byte(&text, '.');
    quote_name(&text, table->name);
    buffer_printf(&text, " FORCE");
    struct parse_result result;
    enum status status = parse_single_statement(
        text.arena, &(struct parse_input){.text = buffer_slice(&text)}, &result);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    struct frame *frame = frame_push(session);
    frame->statement = result.statement;
    frame->source = result.statement->source;
    status = ddl_alter_table_run(session, result.statement);
    frame_pop(session);
    return status == STATUS_OK ? STATUS_OLD_SCHEMA : status;
}

enum status alter_prepare_exchange(struct session *session,
                                   const struct table_definition *partitioned,
                                   const struct table_definition *plain) {
    if (!ddl_is_logged(session) || ddl_is_replicated(session)) return STATUS_OK;
    const struct table_definition *tables[] = {partitioned, plain};
    for (size_t i = 0; i < ARRAY_COUNT(tables); i++)
        if (storage_option_get(tables[i], STORAGE_OPTION_INSTANT_COLUMNS).size > 0)
            return force_rebuild(session, tables[i]);
    return STATUS_OK;
}

/* ---- generated columns ---- */

static bool calls_session_function(struct slice text) {
    static const char *const calls[] = {"week(",        "dayname(",       "monthname(",
                                        "date_format(", "from_unixtime(", "unix_timestamp("};
    for (size_t i = 0; i < ARRAY_COUNT(calls); i++)
        if (text_mentions(text, calls[i])) return true;
    return false;
}

/* Returns the condition for the rows with a STORED value that the ALTER keeps, but that this
 * session would compute differently. It is empty if no such column depends on the session. */
static struct slice stale_rows_of(const struct ddl_alter *alter, const int32_t *copied) {
    const struct ddl_table *table = &alter->table;
    uint8_t *varies = arena_alloc_zeroed(table->arena, table->column_count);
    struct buffer out = buffer_of(table->arena);
    for (uint32_t i = 0; i < table->column_count; i++)
        varies[i] = table->columns[i].type.kind == COLUMN_TIMESTAMP;
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct column_definition *column = &table->columns[i];
        if ((column->options & COLUMN_GENERATED) == 0) continue;
        varies[i] =
            varies[i] || calls_session_function(column->default_text) ||
            (table->session->frame->repeats_mysql && text_mentions(column->default_text, "/")) ||
            ddl_text_find_column(table, column->default_text, varies) >= 0;
        if (!varies[i] || copied[i] < 0 || column_is_virtual(column)) continue;
        buffer_printf(&out, "%sNOT (", out.size > 0 ? " OR " : "");
        quote_name(&out, alter->old->columns[copied[i]].name);
        buffer_printf(&out, " <=> (");
        buffer_append(&out, column->default_text);
        buffer_printf(&out, "))");
    }
    return buffer_slice(&out);
}

/* Returns the name of a variable that no Query event has, and with which MySQL may compute the
 * column differently, or NULL. A session of a MySQL source may have had any value. */
static const char *unlogged_setting(const struct session *session,
                                    const struct column_definition *column) {
    const bool is_unknown = session->frame->repeats_mysql;
    if ((is_unknown || session->settings->week_format != 0) &&
        text_mentions(column->default_text, "week("))
        return "default_week_format";
    if ((is_unknown || session->settings->division_scale != DECIMAL_DIV_INCREMENT) &&
        text_mentions(column->default_text, "/"))
        return "div_precision_increment";
    return NULL;
}

/* A replica does not stop, because the source has nearly always used the same value. */
static void report_unlogged_settings(const struct ddl_alter *alter, const int32_t *copied) {
    const struct ddl_table *table = &alter->table;
    struct session *session = table->session;
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct column_definition *column = &table->columns[i];
        const bool is_stored = (column->options & COLUMN_GENERATED_STORED) != 0;
        if (column_is_virtual(column) || (copied[i] >= 0 && !is_stored)) continue;
        const char *setting = unlogged_setting(session, column);
        if (setting == NULL) continue;
        if (!session->frame->repeats_mysql)
            ddl_note_obstacle(session,
                              arena_printf(session->frame->arena,
                                           "compute a column with this session's %s", setting));
        else if (session->server->options.log != NULL)
            session->server->options.log(arena_printf(
                table->arena,
                "Replica: the column '%s.%s.%s' may differ from the source's after ALTER TABLE, "
                "because MySQL does not log %s. Check the table with `tessera compare`.",
                ddl_text(table, alter->old->database), ddl_text(table, alter->old->name),
                ddl_text(table, column->name), setting));
    }
}

/* Like ddl_find_row for the table before the ALTER. No row satisfies an empty condition. */
static enum status find_old_row(struct ddl_alter *alter, struct slice condition) {
    if (condition.size == 0) return STATUS_END;
    if (alter->based_on == 0) alter->based_on = schema_version(alter->table.session->schema);
    return ddl_find_row(alter->table.session, alter->old, condition);
}

static enum status compare_generated(struct ddl_alter *alter,
                                     const struct table_definition *wanted) {
    struct session *session = alter->table.session;
    const int32_t *copied = alter_copied_sources(alter, wanted);
    report_unlogged_settings(alter, copied);
    const enum status status = find_old_row(alter, stale_rows_of(alter, copied));
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    alter->table.recomputes = session->frame->repeats_mysql;
    ddl_note_obstacle(session, "keep the values of a STORED column. It computes them again with "
                               "this session's time zone and locale, and gets other results");
    return STATUS_OK;
}

/* ---- FLOAT defaults ---- */

static bool states_default(const struct ast_alters *actions, struct slice name) {
    for (uint32_t i = 0; i < actions->count; i++) {
        const struct ast_alter *action = &actions->items[i];
        if (action->column != NULL && slice_equal_nocase(action->column->name, name)) return true;
        if (action->kind == AST_ALTER_SET_DEFAULT && slice_equal_nocase(action->name, name))
            return true;
    }
    return false;
}

void ddl_compare_float_defaults(struct ddl_table *table, const struct ast_alters *actions) {
    struct session *session = table->session;
    for (uint32_t i = 0; concerns_mysql(session) && i < table->column_count; i++) {
        struct column_definition *column = &table->columns[i];
        struct value *value = &column->default_value;
        if (value->kind != VALUE_FLOAT || states_default(actions, column->name)) continue;
        uint8_t text[VALUE_TEXT_BYTES_MAX];
        const size_t size = float_to_text(value->d, value->scale, text);
        double shown;
        if (text_to_double(slice_of(text, size), &shown) != STATUS_OK ||
            (float)shown == (float)value->d)
            continue;
        if (session->frame->repeats_mysql)
            value->d = (float)shown;
        else
            ddl_note_obstacle(session, "keep more than six digits of a FLOAT column's default, "
                                       "unless the statement sets that default again");
    }
}

/* ---- combinations that MySQL refuses ---- */

static bool is_in_foreign_key(const struct ddl_alter *alter, uint32_t place) {
    const struct ddl_table *table = &alter->table;
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        for (uint32_t p = 0; p < table->foreign_keys[i].part_count; p++)
            if (table->foreign_keys[i].columns[p] == place) return true;
    const struct table *old = schema_table_by_id(table->session->schema, alter->old->id);
    const struct slice name = alter->old->columns[alter->sources[place]].name;
    for (uint32_t i = 0; old != NULL && i < old->child_key_count; i++) {
        const struct table *child =
            schema_table_by_id(table->session->schema, old->child_keys[i].table_id);
        if (child == NULL) continue;
        const struct foreign_key_definition *key =
            &child->definition->foreign_keys[old->child_keys[i].foreign_key];
        for (uint32_t p = 0; p < key->part_count; p++)
            if (slice_equal_nocase(key->parent_columns[p], name)) return true;
    }
    return false;
}

static bool renames_foreign_key_column(const struct ddl_alter *alter) {
    for (uint32_t i = 0; i < alter->table.column_count; i++) {
        const int32_t source = alter->sources[i];
        if (source >= 0 &&
            !slice_equal_nocase(alter->old->columns[source].name, alter->table.columns[i].name) &&
            is_in_foreign_key(alter, i))
            return true;
    }
    return false;
}

/* InnoDB loses track of such a column if the same statement gives columns other positions. */
static bool moves_columns(const struct ddl_alter *alter) {
    for (uint32_t i = 0; i < alter->table.column_count; i++)
        if (alter->sources[i] >= 0 && alter->sources[i] != (int32_t)i) return true;
    return false;
}

/* CONVERT TO keeps the bytes of an ENUM's or SET's members in MySQL, and their characters here. */
static bool converts_members(const struct ddl_alter *alter) {
    for (uint32_t i = 0; alter->converts_charset && i < alter->table.column_count; i++) {
        if (alter->sources[i] < 0) continue;
        const struct column_type *from = &alter->old->columns[alter->sources[i]].type;
        const struct column_type *to = &alter->table.columns[i].type;
        if (from->collation != to->collation && from->kind == to->kind &&
            from->member_count == to->member_count &&
            !members_have_same_bytes(from, to, alter->table.arena))
            return true;
    }
    return false;
}

/* Returns the condition for the rows with an ill-formed member that the ALTER converts by name. */
static struct slice ill_formed_rows_of(const struct ddl_alter *alter) {
    struct buffer out = buffer_of(alter->table.arena);
    for (uint32_t i = 0; i < alter->table.column_count; i++) {
        if (alter->sources[i] < 0) continue;
        const struct column_definition *old = &alter->old->columns[alter->sources[i]];
        const struct column_type *from = &old->type, *to = &alter->table.columns[i].type;
        if (column_kind_is_numeric(to->kind) ||
            (from->collation == to->collation && !column_takes_names(to, from)))
            continue;
        for (uint32_t m = 0; m < from->member_count; m++) {
            const struct slice name = from->members[m];
            if (charset_check(collation_charset(from->collation)->id, name) == name.size) continue;
            if (out.size > 0) buffer_append_text(&out, " OR ");
            quote_name(&out, old->name);
            buffer_printf(&out, from->kind == COLUMN_ENUM ? " = %u + 1" : " & (1 << %u)", m);
        }
    }
    return buffer_slice(&out);
}

static enum status compare_members(struct ddl_alter *alter) {
    struct session *session = alter->table.session;
    if (!session->frame->repeats_mysql && converts_members(alter))
        ddl_note_obstacle(
            session,
            "convert the members of an ENUM or SET alike, because MySQL keeps their bytes");
    const enum status status = find_old_row(alter, ill_formed_rows_of(alter));
    if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    return ddl_report_divergence(session, "convert an ill-formed member of an ENUM or SET alike");
}

/* A strict copy refuses a stored zero date, and the value of a VIRTUAL column that does not fit. */
static bool may_have_lax_values(const struct ddl_table *table) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if (column_is_virtual(&table->columns[i]) || ddl_has_date(&table->columns[i].type))
            return true;
    return false;
}

static const char *engine_obstacle(const struct ddl_alter *alter,
                                   const struct table_definition *wanted) {
    if ((alter->old->shard_clause != NULL && wanted->partitioning != NULL &&
         !alter->repartitions) ||
        (alter->old->partitioning != NULL && wanted->shard_clause != NULL))
        return "follow a change between partitions and NDB's PARTITION BY KEY";
    return NULL;
}

enum status alter_compare_with_mysql(struct ddl_alter *alter,
                                     const struct table_definition *wanted) {
    struct session *session = alter->table.session;
    if (!concerns_mysql(session)) return STATUS_OK;
    ddl_note_obstacle(session, engine_obstacle(alter, wanted));
    if (renames_foreign_key_column(alter) && (alter->is_copied_by_mysql || moves_columns(alter)))
        ddl_note_obstacle(session, "rename a column of a foreign key in a statement that moves "
                                   "columns or copies the table. Use two statements");
    if (!alter->is_copied_by_mysql) return STATUS_OK;
    session->frame->needs_lax_mode =
        (session->settings->eval_mode & EVAL_STRICT) != 0 && may_have_lax_values(&alter->table);
    const enum status status = compare_members(alter);
    return status == STATUS_OK ? compare_generated(alter, wanted) : status;
}
