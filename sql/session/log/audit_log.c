/* audit_log.c: the audit log of logins, privilege changes, DDL and global settings, in JSON lines.
 *
 *   (AUDIT-LOG-1) Everything that a client chooses is a JSON string, in which line breaks and
 *       quotes are escaped. A client can therefore neither add an entry nor change a field of one.
 *   (AUDIT-LOG-2) A daemon numbers its entries from 1, so a gap shows that entries were dropped.
 *   (AUDIT-LOG-3) Only the passwords are removed from a statement, and not the text after them. A
 *       client could otherwise hide the rest of a statement behind a comment that names a password.
 *   (AUDIT-LOG-4) The text is split into tokens exactly as the parser did. A client could otherwise
 *       change sql_mode between PREPARE and EXECUTE, so that a part of it looks like a comment.
 */
#include "row/json/json_build.h"
#include "sql/parse/secrets.h"
#include "sql/session/log/query_log.h"

/* JSON needs at most six bytes for one. */
#define STATEMENT_BYTES_MAX (512 * KIB)
#define GLOBAL_BYTES_MAX    200
static_assert(6 * (STATEMENT_BYTES_MAX + VARIABLE_COUNT * GLOBAL_BYTES_MAX) + 128 * KIB <
                  QUERY_LOG_ENTRY_BYTES_MAX,
              "no entry is too large");

static struct json_builder entry_begin(struct sql_server *server, const char *event,
                                       uint64_t connection_id) {
    struct arena *arena = query_log_begin(server);
    struct json_builder entry = json_build_object(arena);
    struct buffer time = buffer_of(arena);
    query_log_append_time(server, server->wall_us, &time);
    json_add_slice(&entry, "time", buffer_slice(&time));
    json_add_number(&entry, "server_id", server->options.node);
    json_add_number(&entry, "sequence", ++server->logs->audit_sequence); /* AUDIT-LOG-2 */
    json_add_text(&entry, "event", event);
    json_add_number(&entry, "connection_id", connection_id);
    return entry;
}

static void entry_end(struct sql_server *server, const struct json_builder *entry) {
    struct buffer line = buffer_of(entry->arena);
    buffer_append(&line, json_build_text(entry)); /* AUDIT-LOG-1 */
    buffer_append_byte(&line, '\n');
    query_log_write(server, QUERY_LOG_AUDIT, buffer_slice(&line));
}

static void add_account(struct json_builder *entry, const char *key,
                        const struct account_name *account) {
    struct buffer text = buffer_of(entry->arena);
    buffer_append(&text, account->user);
    buffer_append_byte(&text, '@');
    buffer_append(&text, account->host);
    json_add_slice(entry, key, buffer_slice(&text));
}

/* ---- logins ---- */

static void access_log(struct sql_server *server, const char *event,
                       const struct sql_access *access) {
    const struct session *session = access->session;
    if (!query_log_is_on(server, QUERY_LOG_AUDIT)) return;
    struct json_builder entry = entry_begin(server, event, access->connection_id);
    json_add_slice(&entry, "user", access->user);
    json_add_slice(&entry, "host", access->host);
    if (session != NULL) add_account(&entry, "account", &session->identity->account);
    if (access->database.size > 0) json_add_slice(&entry, "database", access->database);
    json_add_text(&entry, "protocol", access->protocol);
    json_add_bool(&entry, "tls", access->is_encrypted);
    json_add_text(&entry, "outcome", access->refusal == NULL ? "success" : "failure");
    if (access->refusal != NULL) {
        json_add_number(&entry, "error", access->refusal->error);
        json_add_text(&entry, "message", access->refusal->text);
    }
    entry_end(server, &entry);
}

void sql_log_login(struct sql_server *server, const struct sql_access *access) {
    struct sql_access bounded = *access;
    bounded.user = slice_part(access->user, 0, IDENTIFIER_BYTES_MAX);
    bounded.database = slice_part(access->database, 0, IDENTIFIER_BYTES_MAX);
    general_log_login(server, &bounded);
    access_log(server, "login", &bounded);
}

void sql_log_logout(struct sql_server *server, const struct sql_access *access) {
    struct sql_access named = *access;
    named.user = slice_part(access->session->identity->user, 0, IDENTIFIER_BYTES_MAX);
    general_log_logout(server, &named);
    access_log(server, "logout", &named);
}

/* ---- statements ---- */

bool audit_log_is_global(const struct ast_setting *setting) {
    return setting->kind == AST_SET_SYSTEM && setting->scope != AST_SCOPE_NONE &&
           setting->scope != AST_SCOPE_SESSION;
}

/* Adds the global values that the variables of a SET have now. The statement's text may not show
 * them, and a SET in a stored program has no text of its own. */
static void add_globals(struct json_builder *entry, const struct sql_server *server,
                        const struct ast_set *set) {
    struct json_builder globals = json_build_object(entry->arena);
    bool is_added[VARIABLE_COUNT + 1] = {[VARIABLE_COUNT] = true};
    for (uint32_t i = 0; i < set->count; i++) {
        if (!audit_log_is_global(&set->items[i])) continue;
        const enum variable variable = variable_find(set->items[i].name);
        if (is_added[variable]) continue;
        is_added[variable] = true;
        const struct value value = settings_global(server, variable);
        const struct slice text = variable_text(variable, &value, entry->arena);
        json_add_slice(&globals, variable_info(variable)->name,
                       slice_part(text, 0, GLOBAL_BYTES_MAX));
    }
    json_add(entry, "globals", &globals.value);
}

static struct json_builder statement_entry_begin(struct session *session,
                                                 const struct ast_statement *statement,
                                                 enum audit_class class) {
    static const char *const events[] = {
        [AUDIT_DDL] = "ddl", [AUDIT_PRIVILEGE] = "privilege", [AUDIT_SETTING] = "setting"};
    const struct identity *identity = session->identity;
    const struct principal *principal = session_principal(session);
    struct json_builder entry = entry_begin(session->server, events[class], session->id);
    json_add_slice(&entry, "user", identity->user);
    json_add_slice(&entry, "host", identity->host);
    add_account(&entry, "account", &identity->account);
    if (principal->kind == PRINCIPAL_DEFINER) add_account(&entry, "definer", &principal->account);
    if (session->is_applier) json_add_bool(&entry, "replicated", true);
    if (session->frame->database.size > 0)
        json_add_slice(&entry, "database", session->frame->database);
    json_add_text(&entry, "command", ast_statement_name(statement));
    struct buffer text = buffer_of(entry.arena);
    struct lexer lexer = lexer_of(statement->source, 0, statement->parse_mode); /* AUDIT-LOG-4 */
    lexer.in_executable = statement->begins_in_comment;
    secrets_append_without(lexer, STATEMENT_BYTES_MAX, &text);
    json_add_slice(&entry, "statement", slice_part(buffer_slice(&text), 0, STATEMENT_BYTES_MAX));
    if (text.size >= STATEMENT_BYTES_MAX) json_add_bool(&entry, "truncated", true);
    if (statement->kind == AST_SET) add_globals(&entry, session->server, statement->set);
    return entry;
}

void audit_log_statement(struct session *session, const struct ast_statement *statement,
                         enum audit_class class, enum status status) {
    if (!query_log_is_on(session->server, QUERY_LOG_AUDIT)) return;
    struct json_builder entry = statement_entry_begin(session, statement, class);
    const char *failure = session->is_in_doubt ? "unknown" : "failure";
    json_add_text(&entry, "outcome", status == STATUS_OK ? "success" : failure);
    if (status != STATUS_OK)
        json_add_number(&entry, "error", session->frame->diagnostics->error.number);
    entry_end(session->server, &entry);
}

void audit_log_attempt(struct session *session, const struct ast_statement *statement) {
    if (!query_log_is_on(session->server, QUERY_LOG_AUDIT)) return;
    struct json_builder entry = statement_entry_begin(session, statement, AUDIT_SETTING);
    json_add_text(&entry, "outcome", "attempt");
    entry_end(session->server, &entry);
}
