/* admin.c: FLUSH, RESET PERSIST, ALTER INSTANCE, HELP, and table maintenance such as ANALYZE.
 *
 *   (ADMIN-1) FLUSH succeeds without doing anything if Tessera has no such cache or log, because
 *       its promise already holds. Privileges and table definitions, for example, are always read
 *       from the current dictionary.
 *   (ADMIN-2) A statement that only tunes MySQL changes no result, so refusing it would stop a dump
 *       or a script for nothing. It checks its names, and succeeds with a warning.
 */
#include "cluster/binlog/client.h"
#include "cluster/cluster.h"
#include "cluster/statistics.h"
#include "row/table/partition.h"
#include "row/text/collation.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/limit.h"
#include "sql/catalog/monitor/log_tables.h"
#include "sql/catalog/persisted.h"
#include "sql/catalog/replica_state.h"
#include "sql/common/engine.h"
#include "sql/common/quote.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/replica.h"
#include "sql/dml/recompute.h"
#include "sql/function/function.h"
#include "sql/query/read_only.h"
#include "sql/query/table_lock.h"
#include "sql/query/transaction.h"
#include "sql/session/plan_cache.h"
#include "sql/statement/authorize.h"
#include "sql/statement/logged.h"
#include "sql/statement/replica/replica.h"
#include "sql/statement/statement.h"

/* ---- FLUSH, RESET, ALTER INSTANCE ---- */

/* Both stream nodes must end their file at the same transaction (S6). The request therefore travels
 * through the log, as the statement of a dictionary change that has no other purpose. */
static enum status flush_binlog(struct session *session) {
    if (cluster_binlog(session_cluster(session)) == NULL) return STATUS_OK;
    struct ddl_change change = {.kind = DDL_PUT_OBJECT,
                                .database = SYSTEM_DATABASE,
                                .name = SLICE_LITERAL("binlog/flush"),
                                .object = SLICE_LITERAL(LOGGED_ROTATION)};
    const enum status status = dictionary_change(session, &change);
    return status == STATUS_OK ? STATUS_OK : ddl_refused(session, status);
}

static enum status flush_word(struct session *session, struct slice word) {
    if (slice_equal_nocase(word, SLICE_LITERAL("LOGS"))) {
        enum status status = log_tables_flush(session, BIT(QUERY_LOG_COUNT) - 1);
        return status == STATUS_OK ? flush_binlog(session) : status;
    }
    if (slice_equal_nocase(word, SLICE_LITERAL("BINARY LOGS"))) return flush_binlog(session);
    if (slice_equal_nocase(word, SLICE_LITERAL("SLOW LOGS")))
        return log_tables_flush(session, BIT(QUERY_LOG_SLOW));
    if (slice_equal_nocase(word, SLICE_LITERAL("GENERAL LOGS")))
        return log_tables_flush(session, BIT(QUERY_LOG_GENERAL));
    static const char *const accepted[] = {
        "PRIVILEGES", "STATUS", "HOSTS",          "ERROR LOGS",      "ENGINE LOGS",
        "TABLES",     "TABLE",  "USER_RESOURCES", "OPTIMIZER_COSTS", "RELAY LOGS"};
    if (slice_is_word(word, "OPTIMIZER_COSTS")) /* ADMIN-2 */
        diagnostics_no_effect(session->frame->diagnostics, "FLUSH OPTIMIZER_COSTS");
    /* These options succeed without any work here, because Tessera has no such cache or log to
     * flush (ADMIN-1). flush_run handles STATUS and USER_RESOURCES. */
    for (size_t i = 0; i < ARRAY_COUNT(accepted); i++)
        if (slice_is_word(word, accepted[i])) return STATUS_OK;
    return diagnostics_unsupported(
        session->frame->diagnostics,
        arena_printf(session->frame->arena, "FLUSH %s", arena_text(session->frame->arena, word)));
}

/* Runs FLUSH TABLES a, b WITH READ LOCK as LOCK TABLES .. READ. There is nothing to flush, because
 * a SQL daemon buffers no table data. */
static enum status flush_locked(struct session *session, const struct ast_names *tables) {
    const struct ast_statement statement = flush_as_lock_tables(session, tables);
    if (table_lock_is_held(session))
        return diagnostics_error(session->frame->diagnostics, ER_LOCK_OR_ACTIVE_TRANSACTION);
    return lock_tables_run(session, &statement);
}

enum status flush_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_flush *flush = statement->flush;
    if (flush->for_export)
        return diagnostics_unsupported(session->frame->diagnostics, "FLUSH TABLES .. FOR EXPORT");
    if (flush->with_read_lock && flush->tables.count > 0)
        return flush_locked(session, &flush->tables);
    if (flush->with_read_lock) return table_lock_all_read(session);
    enum status status = replica_check_channel(session, flush->channel);
    for (uint32_t i = 0; i < flush->what.count && status == STATUS_OK; i++) {
        bool is_uses = slice_equal(flush->what.items[i], SLICE_LITERAL("USER_RESOURCES"));
        status = flush_word(session, flush->what.items[i]);
        if (status == STATUS_OK && is_uses) status = limits_flush(session);
        if (slice_equal_nocase(flush->what.items[i], SLICE_LITERAL("STATUS")))
            session_flush_counts(session);
    }
    session->server->counters.flushes++;
    return status;
}

/* Without a binlog, the statement only forgets the GTIDs of other servers. */
static enum status reset_gtids(struct session *session) {
    if (cluster_binlog(session_cluster(session)) != NULL)
        return diagnostics_unsupported(
            session->frame->diagnostics,
            "RESET BINARY LOGS AND GTIDS while the binlog is on; run `tessera binlog off` first");
    enum status status = transaction_commit_implicitly(session);
    if (status == STATUS_OK) status = replica_require_stopped(session);
    return status == STATUS_OK ? foreign_gtids_reset(session) : status;
}

/* Runs RESET PERSIST or RESET BINARY LOGS AND GTIDS. */
enum status reset_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_flush *reset = statement->flush;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const char *name = arena_text(session->frame->arena, reset->channel);
    bool is_persist =
        reset->what.count == 1 && slice_equal(reset->what.items[0], SLICE_LITERAL("PERSIST"));
    if (reset->what.count == 1 && slice_equal(reset->what.items[0], SLICE_LITERAL("BINARY")))
        return reset_gtids(session);
    if (!is_persist || routine_is_inner(session))
        return diagnostics_unsupported(
            diagnostics, "RESET in a stored function or trigger, or of several things");
    enum status status = STATUS_OK;
    bool is_there = reset->channel.size == 0 || persisted_has(session, reset->channel);
    if (is_there) status = persisted_forget(session, reset->channel);
    if (is_there) return status == STATUS_OK ? STATUS_OK : ddl_refused(session, status);
    if (!reset->if_exists) return diagnostics_error(diagnostics, ER_VAR_DOES_NOT_EXIST, name);
    diagnostics_warn(diagnostics, CONDITION_WARNING, ER_VAR_DOES_NOT_EXIST, name);
    return STATUS_OK;
}

/* Runs ALTER INSTANCE. The redo log stays on (ADMIN-2). The only TLS channel is mysql_main. */
enum status alter_instance_run(struct session *session, const struct ast_statement *statement) {
    const struct sql_server_options *options = &session->server->options;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct slice action = statement->flush->what.items[0], channel = statement->flush->channel;
    if (slice_is_word(action, "ENABLE INNODB REDO_LOG") ||
        slice_is_word(action, "DISABLE INNODB REDO_LOG")) {
        diagnostics_no_effect(diagnostics, session_text(session, action));
        return STATUS_OK;
    }
    if (!slice_equal(action, SLICE_LITERAL("RELOAD TLS")) || options->tls_reload == NULL)
        return diagnostics_unsupported(diagnostics,
                                       arena_printf(session->frame->arena, "ALTER INSTANCE %s",
                                                    arena_text(session->frame->arena, action)));
    if (channel.size > 0 && !slice_equal_nocase(channel, SLICE_LITERAL("mysql_main")))
        return diagnostics_unsupported(diagnostics, "a TLS channel other than mysql_main");
    const char *cause = options->tls_reload(options->tls_context, session->waiter);
    return cause == NULL ? STATUS_OK
                         : diagnostics_error(diagnostics, ER_DA_SSL_LIBRARY_ERROR, cause);
}

/* ---- ANALYZE, CHECK, OPTIMIZE, REPAIR, CHECKSUM ---- */

static struct value text_value(const char *text) {
    return value_of_system_text(slice_of_text(text));
}

void maintain_columns(struct session *session) {
    static const char *const names[] = {"Table", "Op", "Msg_type", "Msg_text"};
    static const uint32_t lengths[] = {128, 10, 10, 1024};
    struct result_column *columns =
        arena_array(session->frame->arena, struct result_column, ARRAY_COUNT(names));
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        columns[i] = (struct result_column){
            .name = slice_of_text(names[i]),
            .type = column_type_varchar(lengths[i], COLLATION_UTF8MB3_GENERAL_CI)};
    answer_columns(session, columns, ARRAY_COUNT(names));
}

struct maintenance {
    const char *op;
    const char *failure; /* Why the named partitions or keys cannot be maintained, or NULL. */
    bool checks;         /* CHECK and REPAIR read the whole table. */
    bool counts;         /* ANALYZE refreshes the statistics. */
    bool salvages;       /* REPAIR .. USE_FRM gives up the rows that are lost to damage. */
    bool recomputes;     /* CHECK .. FOR UPGRADE and REPAIR .. EXTENDED evaluate the expressions. */
    bool is_inapplicable; /* The table's engine lacks the operation in MySQL. */
    bool has_lost;        /* The table had some that could not be read. */
    uint64_t lost_count;  /* How many rows fewer the shards count since then. */
};

/* Counts the table's rows through one of its indexes. */
static enum status count_rows(struct session *session, const struct table_definition *table,
                              uint32_t index, uint64_t *count_out) {
    struct arena *arena = session->frame->arena;
    struct buffer text = buffer_of(arena);
    struct recorder recorder;
    buffer_append(&text, SLICE_LITERAL("SELECT COUNT(*) FROM "));
    quote_name(&text, table->database);
    buffer_append_byte(&text, '.');
    quote_name(&text, table->name);
    if (index > 0) {
        buffer_append(&text, SLICE_LITERAL(" FORCE INDEX ("));
        quote_name(&text, table->indexes[index].name);
        buffer_append_byte(&text, ')');
    } else {
        buffer_append(&text, SLICE_LITERAL(" USE INDEX ()"));
    }
    recorder_open(&recorder, arena, 1);
    enum status status = query_record(session, buffer_slice(&text), &recorder);
    if (status == STATUS_OK) *count_out = recorder.rows[0][0].u;
    return status;
}

/* Copies the names of the table and its indexes. A wait for a table lock releases the session's
 * dictionary version, which frees the original definition. */
static const struct table_definition *names_copy(struct arena *arena,
                                                 const struct table_definition *definition) {
    struct table_definition *copy = arena_new(arena, struct table_definition);
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, definition->index_count);
    for (uint32_t i = 0; i < definition->index_count; i++)
        indexes[i] =
            (struct index_definition){.name = arena_copy(arena, definition->indexes[i].name)};
    *copy = (struct table_definition){.database = arena_copy(arena, definition->database),
                                      .name = arena_copy(arena, definition->name),
                                      .index_count = definition->index_count,
                                      .indexes = indexes};
    return copy;
}

/* Compares the index tables with the rows, at the snapshot that the session has just taken. */
static enum status check_index_tables(struct session *session, const struct table_definition *names,
                                      const char **damage_out) {
    struct arena *arena = session->frame->arena;
    const struct table *table = catalog_find(session, names->database, names->name);
    if (table != NULL && cluster_has_lost_entries(session_cluster(session), table)) {
        *damage_out = "index entries were lost with a node group; run REPAIR TABLE";
        return STATUS_OK;
    }
    for (uint32_t i = 1; table != NULL && i < table->definition->index_count; i++) {
        bool is_damaged;
        enum status status =
            txn_check_index_table(session->transaction->txn, table, i, arena, &is_damaged);
        if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
        if (is_damaged)
            *damage_out = arena_printf(arena, "the entries of index %s differ from the rows",
                                       arena_text(arena, table->definition->indexes[i].name));
    }
    return STATUS_OK;
}

/* Looks for rows whose expressions have other results than when they were written. */
static enum status check_expressions(struct session *session, const struct table_definition *names,
                                     const char **damage_out) {
    const struct table *table = catalog_find(session, names->database, names->name);
    if (table == NULL || !table_has_expressions(table->definition)) return STATUS_OK;
    struct eval_context eval;
    struct outdated_rows rows;
    struct catalog catalog;
    frame_push(session);
    catalog_open(&catalog, session);
    query_context(session, frame_add_arena(session), &eval);
    eval.regexps = regexps_open(frame_add_arena(session));
    struct row_evaluator evaluator = {.table = table,
                                      .input =
                                          catalog_bind_input(&catalog, frame_add_arena(session)),
                                      .row_arena = frame_add_arena(session)};
    const enum status status =
        dml_count_outdated_rows(&evaluator, &eval, session->transaction->txn, &rows);
    regexps_close(eval.regexps);
    frame_pop(session);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    if (rows.refused_count > 0)
        *damage_out = arena_printf(
            session->frame->arena,
            "a CHECK constraint or a generated column refuses %llu rows; change it or the rows",
            (unsigned long long)rows.refused_count);
    else if (rows.differing_count > 0)
        *damage_out =
            arena_printf(session->frame->arena,
                         "%llu rows have outdated generated values; run REPAIR TABLE .. EXTENDED",
                         (unsigned long long)rows.differing_count);
    return STATUS_OK;
}

/* Counts the rows through the primary key and through each index, and sets *damage_out if the
 * counts differ or a file is unreadable. All counts use one snapshot, because other sessions may
 * be writing. */
static enum status check_table(struct session *session, const struct maintenance *what,
                               const struct table *table, const char **damage_out) {
    const struct table_definition *definition =
        names_copy(session->frame->arena, table->definition);
    uint64_t rows = 0, found = 0;
    transaction_begin_reading(session);
    enum status status = count_rows(session, definition, 0, &rows);
    if (status == STATUS_OK && what->recomputes)
        status = check_expressions(session, definition, damage_out);
    if (status == STATUS_OK) status = check_index_tables(session, definition, damage_out);
    for (uint32_t i = 1; i < definition->index_count && status == STATUS_OK; i++) {
        status = count_rows(session, definition, i, &found);
        if (status == STATUS_OK && found != rows)
            *damage_out =
                arena_printf(session->frame->arena, "index %s has %llu rows, the table %llu",
                             arena_text(session->frame->arena, definition->indexes[i].name),
                             (unsigned long long)found, (unsigned long long)rows);
    }
    transaction_end_reading(session);
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (status == STATUS_OK || diagnostics->error.number != ER_ERROR_ON_READ) return status;
    const char *text = cluster_read_failure(session_cluster(session));
    *damage_out = arena_printf(session->frame->arena, "%s", text[0] != '\0' ? text : "Corrupt");
    diagnostics_clear(diagnostics);
    return STATUS_OK;
}

/* Runs CHECK TABLE for a view, by binding its query. `row` is the result for a valid view. */
static enum status check_view(struct session *session, const struct ast_name *name,
                              struct value row[4]) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct buffer text = buffer_of(session->frame->arena);
    const struct result_column *columns;
    uint32_t count;
    buffer_append_text(&text, "TABLE ");
    quote_name(&text, name->schema.size > 0 ? name->schema : session->frame->database);
    buffer_append_byte(&text, '.');
    quote_name(&text, name->object);
    const enum status status =
        query_describe(session, &(struct query){.text = buffer_slice(&text)}, &columns, &count);
    const uint16_t number = diagnostics->error.number;
    if (status == STATUS_OK || (number != ER_VIEW_INVALID && number != ER_NO_SUCH_USER))
        return status;
    const struct value error[] = {row[0], row[1], text_value("Error"),
                                  text_value(session_text(session, diagnostics->error.message))};
    diagnostics_clear(diagnostics);
    row[2] = text_value("error");
    row[3] = text_value("Corrupt");
    return answer_row(session, error, ARRAY_COUNT(error));
}

static enum status maintain_row(struct session *session, const struct maintenance *what,
                                const struct ast_name *name) {
    struct slice database;
    struct arena *arena = session->frame->arena;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK) return status;
    const char *table =
        arena_printf(arena, "%s.%s", arena_text(arena, database), arena_text(arena, name->object));
    const struct table *found = catalog_find(session, database, name->object);
    struct value row[] = {text_value(table), text_value(what->op), text_value("status"),
                          text_value("OK")};
    struct view view;
    const bool is_view = found == NULL && view_find(session, database, name->object, &view);
    if (is_view && strcmp(what->op, "check") == 0) {
        status = check_view(session, name, row);
        if (status != STATUS_OK) return status;
    } else if (what->is_inapplicable ||
               (found == NULL && built_in_table(session, database, name->object) != NULL)) {
        row[2] = text_value("note");
        row[3] = text_value(
            arena_printf(arena, "The storage engine for the table doesn't support %s", what->op));
    } else if (found == NULL || what->failure != NULL) {
        const char *text = is_view         ? arena_printf(arena, "'%s' is not BASE TABLE", table)
                           : found == NULL ? arena_printf(arena, "Table '%s' doesn't exist", table)
                                           : what->failure;
        const struct value error[] = {row[0], row[1], text_value("Error"), text_value(text)};
        status = answer_row(session, error, ARRAY_COUNT(error));
        if (status != STATUS_OK) return status;
        row[3] = text_value("Operation failed");
    } else if (what->checks) {
        const char *damage = NULL;
        status = check_table(session, what, found, &damage);
        const char *lost = arena_printf(arena,
                                        "About %lu rows that no replica could read were given up. "
                                        "The binlog has no events for them.",
                                        (unsigned long)what->lost_count);
        const struct value note[] = {row[0], row[1], text_value("warning"), text_value(lost)};
        if (status == STATUS_OK && what->has_lost)
            status = answer_row(session, note, ARRAY_COUNT(note));
        if (status != STATUS_OK) return status;
        if (damage != NULL) row[2] = text_value("error");
        if (damage != NULL) row[3] = text_value(damage);
    } else if (what->counts) {
        status = cluster_statistics_refresh(session_cluster(session), session->waiter, found);
        if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    }
    return answer_row(session, row, ARRAY_COUNT(row));
}

/* Returns why the names are no list of the table's partitions, or NULL. */
static const char *partitions_failure(struct arena *arena, const struct table *table,
                                      const struct ast_identifiers *names) {
    if (table->partitions == NULL)
        return "Partition management on a not partitioned table is not possible";
    const struct partitioning *partitioning = table->partitions->partitioning;
    uint8_t *marks = arena_alloc(arena, partitioning->count);
    for (uint32_t i = 0; i < names->count; i++)
        if (!partition_mark_name(partitioning, names->items[i], marks))
            return arena_printf(arena, "Error in list of partitions to %s.%s",
                                arena_text(arena, table->definition->database),
                                arena_text(arena, table->definition->name));
    return NULL;
}

/* Runs ALTER TABLE .. ANALYZE, CHECK, OPTIMIZE or REPAIR PARTITION. It validates the partition
 * names, and then works on the whole table. As in MySQL, a failure is reported in the result. */
static enum status maintain_partitions(struct session *session, const struct ast_name *name,
                                       const struct ast_alter *action) {
    static const struct {
        const char *op;
        enum ast_kind kind;
    } kinds[] = {{"analyze", AST_ANALYZE_TABLE},
                 {"check", AST_CHECK_TABLE},
                 {"optimize", AST_OPTIMIZE_TABLE},
                 {"repair", AST_REPAIR_TABLE}};
    size_t i = 0;
    while (i + 1 < ARRAY_COUNT(kinds) &&
           !slice_equal_nocase(action->word, slice_of_text(kinds[i].op)))
        i++;
    struct slice database;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK) return status;
    const struct table *table = catalog_find(session, database, name->object);
    const char *failure =
        table == NULL ? NULL : partitions_failure(session->frame->arena, table, &action->names);
    struct ast_maintain maintain = {.tables = {.items = (struct ast_name *)name, .count = 1}};
    if (failure == NULL)
        return maintain_run(session,
                            &(struct ast_statement){.kind = kinds[i].kind, .maintain = &maintain});
    maintain_columns(session);
    return maintain_row(session, &(struct maintenance){.op = kinds[i].op, .failure = failure},
                        name);
}

enum status alter_table_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_alter_table *alter = statement->alter_table;
    const struct ast_alter *first = alter->actions.count == 1 ? &alter->actions.items[0] : NULL;
    bool is_maintenance = first != NULL && first->kind == AST_ALTER_MAINTAIN_PARTITIONS &&
                          !slice_equal_nocase(first->word, SLICE_LITERAL("REBUILD"));
    return is_maintenance ? maintain_partitions(session, &alter->table, first)
                          : ddl_alter_table_run(session, statement);
}

static bool has_option(const struct ast_maintain *maintain, const char *word) {
    for (uint32_t i = 0; i < maintain->options.count; i++)
        if (slice_is_word(maintain->options.items[i], word)) return true;
    return false;
}

static struct slice force_text(const struct ast_name *name, struct arena *arena) {
    struct buffer text = buffer_of(arena);
    buffer_append_text(&text, "ALTER TABLE ");
    if (name->schema.size > 0) {
        quote_name(&text, name->schema);
        buffer_append_byte(&text, '.');
    }
    quote_name(&text, name->object);
    buffer_append_text(&text, " FORCE");
    return buffer_slice(&text);
}

/* The binlog omits REPAIR and OPTIMIZE. A rebuild that computes new values therefore becomes the
 * frame's statement, so that a standby and a point-in-time restore repeat it. */
static enum status force_run(struct session *session, struct ast_alter_table alter) {
    struct frame *frame = session->frame;
    const struct ast_statement *outer = frame->statement;
    struct ast_alter force = {.kind = AST_ALTER_FORCE};
    alter.actions = (struct ast_alters){.items = &force, .count = 1};
    const struct ast_statement statement = {.kind = AST_ALTER_TABLE,
                                            .source = force_text(&alter.table, frame->arena),
                                            .alter_table = &alter};
    enum status status = read_only_check(session);
    if (status == STATUS_OK && alter.recomputes) {
        frame->statement = &statement;
        status = binlog_admit_write(session);
    }
    if (status == STATUS_OK) status = table_lock_pass_ddl(session, &statement);
    if (status == STATUS_OK) status = ddl_alter_table_run(session, &statement);
    frame->statement = outer;
    frame->answer->info = SLICE_EMPTY;
    return status;
}

/* Copies a table without its lost rows (R17). The copy fails at damage for which the replicas are
 * still being asked, so it is tried a few times. The first attempt omits nothing. */
static enum status salvage_table(struct session *session, const struct ast_name *name,
                                 const struct table *table, bool *has_lost_out) {
    enum { ATTEMPTS_MAX = 5, PAUSE_US = 200000 };
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct cluster *cluster = session_cluster(session);
    const struct table_definition *names = names_copy(session->frame->arena, table->definition);
    struct ast_alter_table alter = {.table = *name, .algorithm = SLICE_LITERAL("COPY")};
    transaction_begin_reading(session);
    enum status status = count_rows(session, names, 0, &(uint64_t){0});
    transaction_end_reading(session);
    for (uint32_t attempt = 0;; attempt++) {
        *has_lost_out = alter.omits_lost = attempt > 0;
        if (status == STATUS_OK) status = force_run(session, alter);
        if (diagnostics->error.number != ER_ERROR_ON_READ || attempt == ATTEMPTS_MAX) return status;
        diagnostics_clear(diagnostics);
        const uint64_t until_us = session->waiter->now_us + ((uint64_t)PAUSE_US << attempt);
        for (status = STATUS_OK; status == STATUS_OK && session->waiter->now_us < until_us;)
            status = cluster_wait_change(cluster, session->waiter, WAIT_OTHER_COMMIT, until_us);
        if (status != STATUS_OK) return diagnostics_status(diagnostics, status);
    }
}

/* Returns the shards' count of a table's rows, which reads none and so includes the lost ones. */
static uint64_t stored_row_count(struct session *session, struct slice database,
                                 struct slice name) {
    struct cluster *cluster = session_cluster(session);
    const struct table *table = catalog_find(session, database, name);
    if (table == NULL || cluster_statistics_recount(cluster, session->waiter, table) != STATUS_OK)
        return 0;
    const struct table_statistics *statistics = cluster_statistics(cluster, table);
    return statistics == NULL ? 0 : statistics->rows;
}

/* Runs ALTER TABLE .. FORCE for REPAIR or OPTIMIZE if the table has lost index entries (R15).
 * REPAIR .. EXTENDED also does so if it has expressions, and OPTIMIZE if it has used row versions,
 * which a rebuild makes available again. Other tables have nothing to gain, because the shards
 * reclaim space continuously. */
static enum status rebuild_table(struct session *session, struct maintenance *what,
                                 const struct ast_name *name) {
    struct slice database;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK) return status;
    const struct table *table = catalog_find(session, database, name->object);
    if (table == NULL) return STATUS_OK;
    if (what->salvages) {
        const uint64_t count = stored_row_count(session, database, name->object);
        status = salvage_table(session, name, table, &what->has_lost);
        if (status == STATUS_OK && what->has_lost)
            what->lost_count =
                count - MIN(count, stored_row_count(session, database, name->object));
        return status;
    }
    /* A REPAIR in a binlog comes from MySQL, where it has changed no value. */
    const bool recomputes =
        what->recomputes && !ddl_is_replicated(session) && table_has_expressions(table->definition);
    if (!recomputes && !cluster_has_lost_entries(session_cluster(session), table) &&
        (what->checks || table_row_version(table->definition) == 0))
        return STATUS_OK;
    return force_run(session, (struct ast_alter_table){.table = *name, .recomputes = recomputes});
}

/* Runs ANALYZE, CHECK, OPTIMIZE or REPAIR TABLE. In InnoDB, REPAIR moves rows that are in the
 * wrong partition, but Tessera never stores a row in the wrong partition. */
enum status maintain_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_maintain *maintain = statement->maintain;
    const struct maintenance what = {
        .op = statement->kind == AST_ANALYZE_TABLE    ? "analyze"
              : statement->kind == AST_OPTIMIZE_TABLE ? "optimize"
              : statement->kind == AST_CHECK_TABLE    ? "check"
                                                      : "repair",
        .checks = statement->kind == AST_CHECK_TABLE || statement->kind == AST_REPAIR_TABLE,
        .counts = statement->kind == AST_ANALYZE_TABLE,
        .recomputes =
            has_option(maintain, statement->kind == AST_CHECK_TABLE ? "UPGRADE" : "EXTENDED"),
        .salvages = statement->kind == AST_REPAIR_TABLE && has_option(maintain, "USE_FRM")};
    if (maintain->update_histogram || maintain->drop_histogram)
        return histogram_run(session, statement);
    enum status status =
        statement->kind == AST_OPTIMIZE_TABLE ? read_only_check(session) : STATUS_OK;
    struct maintenance *tables =
        arena_array(session->frame->arena, struct maintenance, maintain->tables.count);
    for (uint32_t i = 0; i < maintain->tables.count; i++) tables[i] = what;
    for (uint32_t i = 0; i < maintain->tables.count && status == STATUS_OK; i++)
        if (statement->kind == AST_OPTIMIZE_TABLE || statement->kind == AST_REPAIR_TABLE)
            status = rebuild_table(session, &tables[i], &maintain->tables.items[i]);
    if (status != STATUS_OK) return status;
    maintain_columns(session);
    for (uint32_t i = 0; i < maintain->tables.count && status == STATUS_OK; i++)
        status = maintain_row(session, &tables[i], &maintain->tables.items[i]);
    if (what.counts) plan_cache_clear(session->server->plans);
    return status;
}

/* ---- CACHE INDEX and LOAD INDEX (ADMIN-2) ---- */

/* Only MyISAM has key caches, so MySQL checks the names of indexes for no other engine. */
static void key_cache_check(struct session *session, const struct table_definition *table,
                            const struct ast_identifiers *indexes, struct maintenance *what) {
    what->is_inapplicable = strcmp(engine_name_of(table), ENGINE_MYISAM_NAME) != 0;
    for (uint32_t i = 0; i < indexes->count && !what->is_inapplicable; i++) {
        waiter_count(session->waiter, table->index_count);
        if (table_find_index(table, indexes->items[i]) >= 0) continue;
        what->failure = arena_printf(session->frame->arena, "Key '%s' doesn't exist in table '%s'",
                                     session_text(session, indexes->items[i]),
                                     session_text(session, table->name));
        return;
    }
}

enum status key_cache_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_maintain *maintain = statement->maintain;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const bool assigns = statement->kind == AST_CACHE_INDEX;
    enum status status = ddl_check_distinct(session, &maintain->tables);
    if (status != STATUS_OK) return status;
    if (assigns && !slice_equal(maintain->key_cache, SLICE_LITERAL("default")))
        return diagnostics_error(diagnostics, ER_UNKNOWN_KEY_CACHE,
                                 session_text(session, maintain->key_cache));
    diagnostics_no_effect(diagnostics, ast_statement_name(statement));
    maintain_columns(session);
    for (uint32_t i = 0; i < maintain->tables.count && status == STATUS_OK; i++) {
        const struct ast_name *name = &maintain->tables.items[i];
        struct maintenance what = {.op = assigns ? "assign_to_keycache" : "preload_keys"};
        struct slice database;
        status = catalog_database(session, name->schema, &database);
        if (status != STATUS_OK) return status;
        const struct table *table = catalog_find(session, database, name->object);
        if (table != NULL && maintain->partitions != NULL)
            what.failure = partitions_failure(session->frame->arena, table, maintain->partitions);
        if (table != NULL && what.failure == NULL)
            key_cache_check(session, table->definition, &maintain->indexes.items[i], &what);
        status = maintain_row(session, &what, name);
    }
    return status;
}

/* ---- CHECKSUM TABLE ---- */

/* Builds the query that computes a table's checksum. It sums a hash of each row, so the order of
 * the rows does not matter. */
static struct slice checksum_text(const struct table_definition *table, struct arena *arena) {
    struct buffer text = buffer_of(arena);
    buffer_append(&text, SLICE_LITERAL("SELECT CAST(COALESCE(SUM(CRC32(CONCAT_WS(','"));
    for (uint32_t i = 0; i < table->column_count; i++) {
        if ((table->columns[i].options & COLUMN_HIDDEN) != 0) continue;
        buffer_append(&text, SLICE_LITERAL(", IFNULL(CRC32(CAST("));
        quote_name(&text, table->columns[i].name);
        buffer_append(&text, SLICE_LITERAL(" AS BINARY)), 'NULL')"));
    }
    buffer_append(&text, SLICE_LITERAL("))), 0) % 4294967296 AS UNSIGNED) FROM "));
    quote_name(&text, table->database);
    buffer_append_byte(&text, '.');
    quote_name(&text, table->name);
    return buffer_slice(&text);
}

static enum status checksum_row(struct session *session, const struct ast_maintain *maintain,
                                const struct ast_name *name, struct slice database) {
    struct arena *arena = session->frame->arena;
    struct recorder recorder;
    const char *table =
        arena_printf(arena, "%s.%s", arena_text(arena, database), arena_text(arena, name->object));
    struct value row[] = {text_value(table), value_null()};
    const struct table *found = catalog_find(session, database, name->object);
    if (found == NULL) {
        diagnostics_warn(session->frame->diagnostics, CONDITION_ERROR, ER_NO_SUCH_TABLE,
                         arena_text(arena, database), arena_text(arena, name->object));
        return answer_row(session, row, ARRAY_COUNT(row));
    }
    /* QUICK asks for a stored checksum, which no table has, so the result is NULL. */
    if (has_option(maintain, "QUICK")) return answer_row(session, row, ARRAY_COUNT(row));
    recorder_open(&recorder, arena, 1);
    enum status status = query_record(session, checksum_text(found->definition, arena), &recorder);
    if (status != STATUS_OK) return status;
    row[1] = recorder.rows[0][0];
    return answer_row(session, row, ARRAY_COUNT(row));
}

enum status checksum_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_names *tables = &statement->maintain->tables;
    struct arena *arena = session->frame->arena;
    struct slice *databases = arena_array(arena, struct slice, tables->count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < tables->count && status == STATUS_OK; i++)
        status = catalog_database(session, tables->items[i].schema, &databases[i]);
    if (status != STATUS_OK) return status;
    struct result_column *columns = arena_array(arena, struct result_column, 2);
    columns[0] =
        (struct result_column){.name = SLICE_LITERAL("Table"),
                               .type = column_type_varchar(128, COLLATION_UTF8MB3_GENERAL_CI)};
    columns[1] = (struct result_column){.name = SLICE_LITERAL("Checksum"),
                                        .type = column_type_bigint(COLUMN_UNSIGNED)};
    answer_columns(session, columns, 2);
    for (uint32_t i = 0; i < tables->count && status == STATUS_OK; i++)
        status = checksum_row(session, statement->maintain, &tables->items[i], databases[i]);
    return status;
}

/* ---- HELP ---- */

/* Runs HELP. Tessera has no help tables, so the result is always empty. */
enum status help_run(struct session *session, const struct ast_statement *statement) {
    (void)statement;
    struct result_column *columns = arena_array(session->frame->arena, struct result_column, 2);
    columns[0] =
        (struct result_column){.name = SLICE_LITERAL("name"),
                               .type = column_type_varchar(64, COLLATION_UTF8MB3_GENERAL_CI)};
    columns[1] =
        (struct result_column){.name = SLICE_LITERAL("is_it_category"),
                               .type = column_type_varchar(1, COLLATION_UTF8MB3_GENERAL_CI)};
    answer_columns(session, columns, 2);
    return STATUS_OK;
}
