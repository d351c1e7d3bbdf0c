/* change_text.c: the statement with which an evaluated change enters the local binlog.
 *
 * A MySQL replica of this cluster runs that statement with all privileges. It is the source's own
 * statement if that still says what the change does. It is printed from the change if the filter
 * has renamed or removed something, or if the client could have forged it (CHANGE-2).
 */
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "row/table/backup_item.h"
#include "sql/catalog/event.h"
#include "sql/common/quote.h"
#include "sql/statement/logged.h"
#include "sql/statement/replica/change.h"
#include "sql/statement/show.h"
#include "sql/statement/statement.h"

static void put_name(struct buffer *out, const char *before, const struct change_name *name) {
    buffer_append_text(out, before);
    quote_name(out, name->database);
    buffer_append_byte(out, '.');
    quote_name(out, name->name);
}

static void put_alter(const struct replayed_change *change, struct buffer *out) {
    const struct change_item *items = change->local.items;
    const struct table *local =
        schema_table(change->session->schema, items[0].entry.database, items[0].entry.name);
    struct table_definition before = *change->table.before;
    struct buffer rename = buffer_of(out->arena);
    before.foreign_keys = local->definition->foreign_keys;
    before.foreign_key_count = local->definition->foreign_key_count;
    if (change->local.count > 1) put_name(&rename, "RENAME TO ", &items[1].other);
    put_name(out, "ALTER TABLE ", &items[0].entry);
    show_alter_clauses(
        change->session,
        &(struct shown_alter){&before, change->table.after, buffer_slice(&rename),
                              (change->table.details.flags & ALTER_DETAIL_REBUILDS) != 0},
        out);
}

/* An event that is renamed to or from a database that is filtered out goes or comes. */
static void put_event(struct replayed_change *change, struct buffer *out) {
    const struct change_item *item = &change->local.items[0];
    struct reader reader = reader_of(item->after);
    struct stored_routine event;
    change->query.time_zone = SLICE_LITERAL("+00:00");
    if (routine_decode(&reader, out->arena, &event)) {
        buffer_append(out, event_show_create(&event, NULL, out->arena));
        return;
    }
    buffer_append_text(out, "DROP EVENT IF EXISTS ");
    quote_name(out, backup_item_name(ITEM_EVENT, item->entry.name));
}

static struct slice printed_text(struct replayed_change *change) {
    const struct change_item *items = change->local.items;
    const struct table_definition *after = change->table.after;
    struct buffer out = buffer_of(change->session->frame->arena);
    switch ((int)items[0].kind) {
    case CHANGE_CREATE_TABLE:
        return logged_definition(change->session, after, after->auto_increment);
    case CHANGE_ALTER_TABLE: put_alter(change, &out); break;
    case CHANGE_FINISH_TABLE: put_name(&out, "ALTER TABLE ", &items[0].entry); break;
    case CHANGE_TRUNCATE_TABLE: put_name(&out, "TRUNCATE TABLE ", &items[0].entry); break;
    case CHANGE_DROP_TABLE:
        for (uint32_t i = 0; i < change->local.count; i++)
            put_name(&out, i == 0 ? "DROP TABLE " : ", ", &items[i].entry);
        break;
    case CHANGE_RENAME:
        for (uint32_t i = 0; i < change->local.count; i++) {
            put_name(&out, i == 0 ? "RENAME TABLE " : ", ", &items[i].entry);
            put_name(&out, " TO ", &items[i].other);
        }
        break;
    case CHANGE_EXCHANGE:
        put_name(&out, "ALTER TABLE ", &items[0].entry);
        buffer_append_text(&out, " EXCHANGE PARTITION ");
        quote_name(&out, items[0].details);
        put_name(&out, " WITH TABLE ", &items[0].other);
        break;
    default: put_event(change, &out);
    }
    return buffer_slice(&out);
}

static bool parse(struct replayed_change *change, struct slice text, uint32_t mode) {
    struct session *session = change->session;
    const struct parse_input input = {
        .text = text, .mode = mode | PARSE_NO_PARAMETERS, .waiter = session->waiter};
    struct parse_result result;
    const bool is_parsed =
        parse_single_statement(session->frame->arena, &input, &result) == STATUS_OK &&
        statement_is_ddl(result.statement);
    if (is_parsed) change->statement = *result.statement;
    return is_parsed;
}

static enum status choose_printed(struct replayed_change *change) {
    struct binlog_query *query = &change->query;
    query->text = printed_text(change);
    query->database = change->session->frame->database = change->local.items[0].entry.database;
    query->options = BINLOG_OPTION_NO_FOREIGN_KEY_CHECKS;
    query->sql_mode = change->session->settings->sql_mode &
                      ~(uint64_t)(SQL_MODE_NO_BACKSLASH_ESCAPES | SQL_MODE_NO_ENGINE_SUBSTITUTION);
    query->client_collation = COLLATION_DEFAULT;
    query->explicit_defaults_for_timestamp = BINLOG_ON;
    query->invoker_user = query->invoker_host = SLICE_EMPTY;
    query->suppresses_use = false;
    query->error_code = 0;
    const uint32_t mode = change->session->settings->parse_mode & ~PARSE_NO_BACKSLASH_ESCAPES;
    return parse(change, query->text, mode) ? STATUS_OK : STATUS_UNSUPPORTED;
}

/* The text of a view or a stored program cannot be printed from a list of objects, so it gets the
 * local names like a statement of MySQL. */
static enum status choose_renamed(struct replayed_change *change, struct slice text) {
    struct session *session = change->session;
    const struct filter *filter = &change->options->filter;
    struct binlog_query *query = &change->query;
    const struct filtered_statement source = {&change->statement, text, query->database};
    const enum status status = filter_statement(filter, session, &source, &query->text);
    if (status != STATUS_OK) return status;
    query->database = filter_database(filter, query->database);
    query->client_collation = COLLATION_DEFAULT;
    return parse(change, query->text, session->settings->parse_mode) ? STATUS_OK
                                                                     : STATUS_UNSUPPORTED;
}

enum status change_choose_text(struct replayed_change *change) {
    const struct filter *filter = &change->options->filter;
    const struct change_item *first = &change->local.items[0];
    const struct slice text = statement_in_utf8(change->session, change->query.text);
    const bool is_same = change->is_trusted && !change->is_partial && !filter_renames(filter);
    const bool moves_event = change->is_partial && routine_key_is_of(first->entry.name, AST_EVENT);
    if (first->kind == CHANGE_FINISH_TABLE) {
        const enum status status = choose_printed(change);
        change->query.text = LOGGED_FINISH;
        return status;
    }
    if (!is_same && (change_is_of_table(first->kind) || moves_event)) return choose_printed(change);
    if (parse(change, text, change->session->settings->parse_mode))
        return is_same ? STATUS_OK : choose_renamed(change, text);
    /* A change that means nothing to MySQL, such as that of a tablespace, comes with a FLUSH. */
    change->statement = (struct ast_statement){
        .kind = AST_BINLOG,
        .source = text,
        .binlog = arena_new(change->session->frame->arena, struct ast_binlog)};
    return is_same || slice_has_prefix(text, SLICE_LITERAL("FLUSH ")) ? STATUS_OK
                                                                      : STATUS_UNSUPPORTED;
}
