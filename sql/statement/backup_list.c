/* backup_list.c: the result of tessera_backup_begin, which lists a snapshot's definitions (B1).
 *
 * Definitions travel as the statements that create them, so a restore passes through the same
 * checks as any DDL. Each row is one item, and its kind says what the other columns mean
 * (docs/internals/formats.md). A statement that a restore may give another name is sent as the text
 * before the name and the text after it.
 */
#include "cluster/binlog/client.h"
#include "cluster/cluster.h"
#include "cluster/counters.h"
#include "cluster/table.h"
#include "cluster/transaction.h"
#include "row/table/dictionary_table.h"
#include "row/text/collation.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/event.h"
#include "sql/catalog/persisted.h"
#include "sql/catalog/role.h"
#include "sql/catalog/system_table.h"
#include "sql/catalog/tablespace.h"
#include "sql/ddl/ddl.h"
#include "sql/statement/backup.h"
#include "sql/statement/show.h"

#define GRANT_LINES_MAX UINT32_MAX

struct item {
    const char *kind;
    struct slice database, name;
    uint64_t number;
    struct slice head, text;
    /* The text for a copy beside the original, which must not act on other tables. */
    struct slice copy_text;
    /* The settings under which the statement must run. Empty means any. */
    struct slice current_database, sql_mode, collation, zone;
};

struct listing {
    struct session *session;
    struct arena *arena; /* The frame's arena, which is released after each object. */
    const struct kept_name *name;
    uint32_t lease_ms;
};

static enum status item_send(const struct listing *listing, const struct item *item) {
    struct session *session = listing->session;
    enum status status =
        kept_renew(session_cluster(session), session->waiter, listing->name, listing->lease_ms);
    if (status != STATUS_OK) return backup_refuse(session, status);
    const char *number = arena_printf(listing->arena, "%llu", (unsigned long long)item->number);
    const struct slice fields[] = {slice_of_text(item->kind),
                                   item->database,
                                   item->name,
                                   slice_of_text(number),
                                   item->head,
                                   item->text,
                                   item->copy_text,
                                   item->current_database,
                                   item->sql_mode,
                                   item->collation,
                                   item->zone};
    struct value values[ARRAY_COUNT(fields)];
    for (size_t i = 0; i < ARRAY_COUNT(fields); i++) values[i] = value_of_binary(fields[i]);
    status = answer_row(session, values, ARRAY_COUNT(values));
    if (status != STATUS_OK) return status;
    waiter_count(session->waiter, ARENA_CHUNK_BYTES + item->text.size);
    if (!waiter_must_stop(session->waiter)) return STATUS_OK;
    return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
}

static enum status send_number(const struct listing *listing, const char *kind, uint64_t number) {
    return item_send(listing, &(struct item){.kind = kind, .number = number});
}

/* Returns what follows `head` and the quoted name in a statement of SHOW CREATE. */
static struct slice text_after_name(const struct listing *listing, struct slice statement,
                                    struct slice head, struct slice name) {
    struct buffer quoted = buffer_of(listing->arena);
    session_quote_name(listing->session, &quoted, name);
    return slice_part(statement, head.size + quoted.size, statement.size);
}

/* ---- the snapshot ---- */

/* Sends the snapshot's place in the binlog (S7). A backup must be possible while the stream daemons
 * are away, so their failure is sent as the item's head, and the tool warns of it. */
static enum status send_position(const struct listing *listing) {
    struct session *session = listing->session;
    struct txn *txn = kept_open_txn(session_cluster(session), session->waiter, listing->name);
    if (txn == NULL) return backup_refuse(session, STATUS_SNAPSHOT_ENDED);
    struct diagnostics own;
    struct binlog_status position;
    diagnostics_open(&own, listing->arena, 0);
    frame_push(session)->diagnostics = &own;
    const enum status status = binlog_position_at(session, txn, &position);
    frame_pop(session);
    uint64_t floor;
    txn_rollback(txn, &floor);
    if (status != STATUS_OK)
        return item_send(listing, &(struct item){.kind = "binlog", .head = own.error.message});
    const struct binlog_state *binlog = cluster_binlog(session_cluster(session));
    if (position.file.size == 0 || binlog == NULL) return STATUS_OK;
    struct buffer gtids = buffer_of(listing->arena), uuid = buffer_of(listing->arena);
    gtid_uuid_print(binlog->uuid, &uuid);
    gtid_set_print(&position.executed, &gtids);
    return item_send(
        listing, &(struct item){.kind = "binlog",
                                .database = slice_of_text(arena_printf(
                                    listing->arena, "%llu", (unsigned long long)position.count)),
                                .name = position.file,
                                .number = position.position,
                                .text = buffer_slice(&gtids),
                                .copy_text = buffer_slice(&uuid)});
}

static enum status send_snapshot(const struct listing *listing) {
    struct session *session = listing->session;
    struct cluster *cluster = session_cluster(session);
    enum status status = send_number(listing, "cluster", listing->name->cluster_id);
    if (status == STATUS_OK) status = send_number(listing, "snapshot", listing->name->snapshot);
    if (status == STATUS_OK) status = send_number(listing, "time", session->server->wall_us);
    if (status == STATUS_OK) status = send_number(listing, "level", cluster_format_level(cluster));
    struct slice *sets;
    const uint32_t count = cluster_bucket_sets(cluster, listing->arena, &sets);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++)
        status = item_send(listing, &(struct item){.kind = "buckets", .text = sets[i]});
    return status == STATUS_OK ? send_position(listing) : status;
}

/* ---- tablespaces and tables ---- */

static enum status send_tablespaces(const struct listing *listing) {
    const struct tablespaces all = tablespaces_read(listing->session);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < all.count; i++) {
        const struct tablespace *entry = &all.items[i];
        for (uint32_t n = 0; n < MAX(entry->file_count, 1u) && status == STATUS_OK; n++) {
            const struct item item = {.kind = "tablespace",
                                      .name = entry->name,
                                      .text = tablespace_statement(entry, n, listing->arena)};
            status = item_send(listing, &item);
        }
    }
    return status;
}

/* A copy has no foreign keys, and the names of its CHECK constraints are generated anew. */
static struct table_definition copy_of(const struct table_definition *definition,
                                       struct arena *arena) {
    struct table_definition copy = *definition;
    struct check_definition *checks =
        arena_array(arena, struct check_definition, definition->check_count);
    for (uint32_t i = 0; i < definition->check_count; i++) {
        checks[i] = definition->checks[i];
        checks[i].name = SLICE_EMPTY;
    }
    copy.checks = checks;
    copy.foreign_key_count = 0;
    return copy;
}

/* Reads the AUTO_INCREMENT counter after the snapshot, so that it is above all values there. */
static enum status counter_read(struct session *session, const struct table *table,
                                uint64_t *next_out) {
    *next_out = 0;
    if (table_auto_increment_column(table->definition) < 0) return STATUS_OK;
    /* This daemon's cached values may lie below those that other daemons have used. */
    cluster_sequence_forget(session_cluster(session), table);
    enum status status =
        cluster_sequence_peek(session_cluster(session), session->waiter, table, next_out);
    *next_out = catalog_limit_counter(table->definition, *next_out);
    return status == STATUS_OK ? STATUS_OK : backup_refuse(session, status);
}

static enum status send_table(const struct listing *listing, const struct table *table) {
    struct session *session = listing->session;
    const struct table_definition *definition = table->definition;
    uint64_t next;
    enum status status = counter_read(session, table, &next);
    if (status != STATUS_OK) return status;
    const char *kind = table_is_in_system_shard(definition) ? "unsharded table" : "table";
    if ((definition->options & TABLE_HIDDEN) != 0) kind = "unfinished table";
    struct item item = {.kind = kind,
                        .database = definition->database,
                        .name = definition->name,
                        .number = definition->id,
                        .head = SLICE_LITERAL("CREATE TABLE ")};
    item.text = text_after_name(listing, show_create_table_at(session, definition, next), item.head,
                                item.name);
    if (definition->check_count + definition->foreign_key_count > 0) {
        const struct table_definition copy = copy_of(definition, listing->arena);
        item.copy_text = text_after_name(listing, show_create_table_at(session, &copy, next),
                                         item.head, item.name);
    }
    return item_send(listing, &item);
}

bool backup_names_progress_table(struct slice name) {
    return slice_has_prefix(name, SLICE_LITERAL("tessera_restore_"));
}

static bool table_is_listed(const struct table_definition *definition) {
    if (!table_is_published(definition)) return false;
    if (!slice_equal(definition->database, SYSTEM_DATABASE)) return true;
    return !system_table_is_named(definition->database, definition->name) &&
           !backup_names_progress_table(definition->name);
}

static enum status send_tables(const struct listing *listing) {
    const struct schema *schema = listing->session->schema;
    enum status status = STATUS_OK;
    for (const struct table *table = schema_table_after(schema, 0);
         table != NULL && status == STATUS_OK;
         table = schema_table_after(schema, table->definition->id)) {
        const struct arena_mark mark = arena_mark(listing->arena);
        if (table_is_listed(table->definition)) status = send_table(listing, table);
        arena_release(listing->arena, &mark);
    }
    return status;
}

/* ---- views and stored programs ---- */

static enum status refuse_object(const struct listing *listing, struct slice database,
                                 struct slice key) {
    return diagnostics_error_text(listing->session->frame->diagnostics, ER_UNKNOWN_ERROR,
                                  "The definition of %s in the database %s cannot be read",
                                  arena_text(listing->arena, key),
                                  arena_text(listing->arena, database));
}

static enum status send_view(const struct listing *listing, struct slice database,
                             struct slice name) {
    struct session *session = listing->session;
    struct view view;
    if (!view_find(session, database, name, &view)) return refuse_object(listing, database, name);
    struct buffer head = buffer_of(listing->arena), text = buffer_of(listing->arena);
    view_put_head(&view, &head);
    view_put_tail(&view, &text);
    /* CREATE VIEW refuses a view whose tables are gone, so a restore must know to expect that. */
    bool is_valid = view_definition(session, database, name)->column_count > 0;
    const struct item item = {.kind = is_valid ? "view" : "invalid view",
                              .database = database,
                              .name = name,
                              .head = buffer_slice(&head),
                              .text = buffer_slice(&text),
                              .current_database = view.database,
                              .collation = slice_of_text(collation_find(view.collation)->name)};
    return item_send(listing, &item);
}

static enum status event_describe(const struct listing *listing, struct stored_routine event,
                                  struct item *item_io) {
    const struct time_zone *zone;
    if (settings_zone(listing->session->server, event.schedule.zone, listing->arena, &zone) !=
        STATUS_OK)
        return diagnostics_error(listing->session->frame->diagnostics, ER_UNKNOWN_TIME_ZONE,
                                 arena_text(listing->arena, event.schedule.zone));
    item_io->zone = event.schedule.zone;
    item_io->text = event_show_create(&event, zone, listing->arena);
    event.schedule.status = AST_EVENT_DISABLED;
    item_io->copy_text = event_show_create(&event, zone, listing->arena);
    return STATUS_OK;
}

static enum status send_program(const struct listing *listing, struct slice database,
                                const struct stored_routine *program) {
    static const char *const kinds[] = {[AST_PROCEDURE] = "routine",
                                        [AST_FUNCTION] = "routine",
                                        [AST_TRIGGER] = "trigger",
                                        [AST_EVENT] = "event"};
    struct item item = {.kind = kinds[program->kind],
                        .database = database,
                        /* A trigger is listed under the name of its table. */
                        .name = program->kind == AST_TRIGGER ? program->table : program->name,
                        .current_database = database,
                        .sql_mode = program->sql_mode,
                        .collation = program->connection_collation};
    enum status status = STATUS_OK;
    if (program->kind == AST_EVENT)
        status = event_describe(listing, *program, &item);
    else
        item.text = routine_show_create(program, listing->arena);
    return status == STATUS_OK ? item_send(listing, &item) : status;
}

static bool key_is_of(struct slice key, enum ast_routine_kind kind, struct arena *arena) {
    return slice_has_prefix(key, routine_key(arena, kind, SLICE_EMPTY));
}

/* Other objects, such as table locks and replication channels, are not part of a backup. */
static enum status send_object(const struct listing *listing, struct slice database,
                               struct slice key, struct slice bytes) {
    struct arena *arena = listing->arena;
    struct slice view;
    if (object_is_view(key, &view)) return send_view(listing, database, view);
    if (key_is_of(key, AST_TRIGGER, arena)) {
        struct stored_triggers triggers;
        enum status status = STATUS_OK;
        triggers_decode(bytes, arena, &triggers);
        for (uint32_t i = 0; i < triggers.count && status == STATUS_OK; i++)
            status = send_program(listing, database, &triggers.items[i]);
        return status;
    }
    if (!key_is_of(key, AST_PROCEDURE, arena) && !key_is_of(key, AST_FUNCTION, arena) &&
        !key_is_of(key, AST_EVENT, arena))
        return STATUS_OK;
    struct stored_routine program;
    struct reader reader = reader_of(bytes);
    if (!routine_decode(&reader, arena, &program)) return refuse_object(listing, database, key);
    return send_program(listing, database, &program);
}

/* ---- accounts ---- */

static enum status send_grant(const struct listing *listing, struct slice account,
                              struct slice text) {
    return item_send(listing, &(struct item){.kind = "grant", .name = account, .text = text});
}

static enum status send_privileges(const struct listing *listing, const struct account *account,
                                   struct slice name) {
    struct session *session = listing->session;
    struct recorder lines;
    recorder_open(&lines, listing->arena, GRANT_LINES_MAX);
    frame_push(session)->sink = &lines.sink;
    enum status status = grant_send_privileges(session, account);
    frame_pop(session);
    for (uint64_t i = 0; i < lines.row_count && status == STATUS_OK; i++)
        status = send_grant(listing, name, value_slice(&lines.rows[i][0]));
    return status;
}

static enum status send_roles(const struct listing *listing, const struct account *account,
                              struct slice name) {
    struct buffer defaults = buffer_of(listing->arena);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < account->role_count && status == STATUS_OK; i++) {
        const struct account_role *role = &account->roles[i];
        struct buffer line = buffer_of(listing->arena);
        if ((role->flags & ACCOUNT_ROLE_DEFAULT) != 0) {
            buffer_printf(&defaults, "%s", defaults.size == 0 ? "SET DEFAULT ROLE " : ", ");
            role_put_name(&defaults, role->user, role->host);
        }
        if ((role->flags & ACCOUNT_ROLE_GRANTED) == 0) continue;
        buffer_printf(&line, "GRANT ");
        role_put_name(&line, role->user, role->host);
        buffer_printf(&line, " TO ");
        buffer_append(&line, name);
        if ((role->flags & ACCOUNT_ROLE_ADMIN) != 0) buffer_printf(&line, " WITH ADMIN OPTION");
        status = send_grant(listing, name, buffer_slice(&line));
    }
    if (status != STATUS_OK || defaults.size == 0) return status;
    buffer_printf(&defaults, " TO ");
    buffer_append(&defaults, name);
    return send_grant(listing, name, buffer_slice(&defaults));
}

static enum status send_account(const struct listing *listing, struct slice key,
                                struct slice bytes) {
    struct account account;
    if (account_decode(bytes, listing->arena, &account) != STATUS_OK)
        return refuse_object(listing, SYSTEM_DATABASE, key);
    struct buffer name = buffer_of(listing->arena);
    role_put_name(&name, account.user, account.host);
    /* The roles may not exist yet when the account is created, so they follow as grants. */
    struct account alone = account;
    alone.role_count = 0;
    const struct item item = {.kind = "account",
                              .name = buffer_slice(&name),
                              .text = grant_create_user_text(listing->session, &alone)};
    enum status status = item_send(listing, &item);
    if (status == STATUS_OK) status = send_privileges(listing, &account, item.name);
    return status == STATUS_OK ? send_roles(listing, &account, item.name) : status;
}

/* ---- databases and variables ---- */

static enum status send_database(const struct listing *listing, struct slice database) {
    struct session *session = listing->session;
    const struct slice head = SLICE_LITERAL("CREATE DATABASE ");
    const struct slice statement = show_create_database(session, database, SHOW_PLAIN);
    const struct item item = {.kind = "database",
                              .database = database,
                              .text = text_after_name(listing, statement, head, database)};
    enum status status = item_send(listing, &item);
    const bool has_accounts = slice_equal(database, SYSTEM_DATABASE);
    struct schema_cursor cursor = {0};
    struct slice key, bytes;
    while (status == STATUS_OK &&
           schema_next_object(session->schema, database, &cursor, &key, &bytes)) {
        const struct arena_mark mark = arena_mark(listing->arena);
        status = has_accounts && slice_has_prefix(key, ACCOUNT_PREFIX)
                     ? send_account(listing, key, bytes)
                     : send_object(listing, database, key, bytes);
        if (status == STATUS_OK) arena_release(listing->arena, &mark);
    }
    return status;
}

static enum status send_variables(const struct listing *listing) {
    struct schema_cursor cursor = {0};
    struct item item = {.kind = "variable"};
    enum status status = STATUS_OK;
    while (status == STATUS_OK && persisted_next_statement(listing->session->schema, &cursor,
                                                           listing->arena, &item.name, &item.text))
        status = item_send(listing, &item);
    return status;
}

enum status backup_list(struct session *session, const struct kept_name *name, uint32_t lease_ms) {
    static const char *const columns[] = {"kind",     "database",  "name",      "number",
                                          "head",     "text",      "copy_text", "current_database",
                                          "sql_mode", "collation", "time_zone"};
    const struct listing listing = {session, session->frame->arena, name, lease_ms};
    backup_answer_columns(session, columns, ARRAY_COUNT(columns));
    enum status status = send_snapshot(&listing);
    if (status == STATUS_OK) status = send_tablespaces(&listing);
    if (status == STATUS_OK) status = send_tables(&listing);
    struct schema_cursor cursor = {0};
    struct slice database;
    while (status == STATUS_OK && schema_next_database(session->schema, &cursor, &database))
        status = send_database(&listing, database);
    return status == STATUS_OK ? send_variables(&listing) : status;
}
