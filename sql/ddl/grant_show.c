/* grant_show.c: SHOW GRANTS and SHOW CREATE USER.
 *
 * Both print an account as the statements that would create it again. grant.c runs GRANT and
 * REVOKE.
 */
#include "sql/catalog/named_grant.h"
#include "sql/catalog/routine.h"
#include "sql/common/quote.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/user.h"

static void put_names(struct buffer *out, uint64_t privileges, uint64_t all) {
    privileges &= ~PRIVILEGE(GRANT);
    all &= ~PRIVILEGE(GRANT);
    bool is_first = true;
    if (privileges == 0) buffer_append(out, SLICE_LITERAL("USAGE"));
    if (all != 0 && privileges == all) {
        buffer_append(out, SLICE_LITERAL("ALL PRIVILEGES"));
        return;
    }
    for (uint32_t i = 0; i < PRIVILEGE_COUNT; i++) {
        if ((privileges >> i & 1) == 0) continue;
        if (!is_first) buffer_append(out, SLICE_LITERAL(", "));
        buffer_append_text(out, privilege_info((enum privilege_place)i)->text);
        is_first = false;
    }
}

/* Prints the privileges of a table with column grants. MySQL lists them in a fixed order, each
 * followed by its columns. */
static void put_with_columns(struct buffer *out, const struct account_table *table) {
    const char *separator = "";
    for (uint32_t p = 0; p < PRIVILEGE_COUNT; p++) {
        const char *name = privilege_info((enum privilege_place)p)->text;
        bool is_open = false;
        if (p != PRIVILEGE_PLACE_GRANT && (table->privileges >> p & 1) != 0) {
            buffer_printf(out, "%s%s", separator, name);
            separator = ", ";
        }
        for (uint32_t c = 0; c < table->column_count; c++) {
            if ((table->columns[c].privileges >> p & 1) == 0) continue;
            buffer_append_text(out, separator);
            if (!is_open) buffer_printf(out, "%s (", name);
            quote_name(out, table->columns[c].name);
            is_open = true;
            separator = ", ";
        }
        if (is_open) buffer_append_byte(out, ')');
    }
}

static enum status send_line(struct session *session, struct buffer *out,
                             const struct account *account, uint64_t privileges) {
    buffer_append(out, SLICE_LITERAL(" TO "));
    role_put_name(out, account->user, account->host);
    if (privileges & PRIVILEGE(GRANT)) buffer_append(out, SLICE_LITERAL(" WITH GRANT OPTION"));
    struct value row = value_of_system_text(buffer_slice(out));
    return answer_row(session, &row, 1);
}

/* Sends the dynamic privileges whose GRANT OPTION equals `option`. */
static enum status send_dynamic(struct session *session, const struct account *account,
                                uint64_t option) {
    struct buffer line = buffer_of(session->frame->arena);
    const struct named_grant *grants;
    const uint32_t count = named_grant_list_dynamic(account, line.arena, &grants);
    for (uint32_t i = 0; i < count; i++) {
        if ((grants[i].privileges & PRIVILEGE(GRANT)) != option) continue;
        buffer_append_text(&line, line.size == 0 ? "GRANT " : ",");
        buffer_append(&line, grants[i].name);
    }
    if (line.size == 0) return STATUS_OK;
    buffer_append(&line, SLICE_LITERAL(" ON *.*"));
    return send_line(session, &line, account, option);
}

static enum status send_global(struct session *session, const struct account *account) {
    struct buffer line = buffer_of(session->frame->arena);
    buffer_append(&line, SLICE_LITERAL("GRANT "));
    /* MySQL lists the global privileges one by one and never prints ALL PRIVILEGES for them. */
    put_names(&line, account->global & ~PRIVILEGES_DYNAMIC, 0);
    buffer_append(&line, SLICE_LITERAL(" ON *.*"));
    enum status status = send_line(session, &line, account, account->global);
    if (status == STATUS_OK) status = send_dynamic(session, account, 0);
    return status == STATUS_OK ? send_dynamic(session, account, PRIVILEGE(GRANT)) : status;
}

static enum status send_database(struct session *session, const struct account *account,
                                 const struct account_database *database) {
    struct buffer line = buffer_of(session->frame->arena);
    buffer_append(&line, SLICE_LITERAL("GRANT "));
    put_names(&line, database->privileges, privilege_of_level(PRIVILEGE_DATABASE));
    buffer_append(&line, SLICE_LITERAL(" ON "));
    session_quote_name(session, &line, database->pattern);
    buffer_append(&line, SLICE_LITERAL(".*"));
    return send_line(session, &line, account, database->privileges);
}

static enum status send_table(struct session *session, const struct account *account,
                              const struct account_table *table) {
    struct buffer line = buffer_of(session->frame->arena);
    const uint64_t all = privilege_of_level(PRIVILEGE_TABLE);
    buffer_append(&line, SLICE_LITERAL("GRANT "));
    if (table->column_count == 0 || (table->privileges | PRIVILEGE(GRANT)) == all)
        put_names(&line, table->privileges, all);
    else
        put_with_columns(&line, table);
    buffer_append(&line, SLICE_LITERAL(" ON "));
    session_quote_name(session, &line, table->database);
    buffer_append_byte(&line, '.');
    session_quote_name(session, &line, table->table);
    return send_line(session, &line, account, table->privileges);
}

static enum status send_routine(struct session *session, const struct account *account,
                                const struct account_routine *routine) {
    struct buffer line = buffer_of(session->frame->arena);
    buffer_append(&line, SLICE_LITERAL("GRANT "));
    put_names(&line, routine->privileges, 0);
    buffer_printf(&line, " ON %s ", routine_kind_name((enum ast_routine_kind)routine->kind));
    session_quote_name(session, &line, routine->database);
    buffer_append_byte(&line, '.');
    session_quote_name(session, &line, routine->name);
    return send_line(session, &line, account, routine->privileges);
}

static enum status send_restriction(struct session *session, const struct account *account,
                                    const struct named_grant *grant) {
    struct buffer line = buffer_of(session->frame->arena);
    if (grant->kind != NAMED_RESTRICTION || grant->privileges == 0) return STATUS_OK;
    buffer_append(&line, SLICE_LITERAL("REVOKE "));
    put_names(&line, grant->privileges, 0);
    if ((grant->privileges & PRIVILEGE(GRANT)) != 0) buffer_append_text(&line, ", GRANT OPTION");
    buffer_append(&line, SLICE_LITERAL(" ON "));
    session_quote_name(session, &line, grant->name);
    buffer_append(&line, SLICE_LITERAL(".* FROM "));
    role_put_name(&line, account->user, account->host);
    struct value row = value_of_system_text(buffer_slice(&line));
    return answer_row(session, &row, 1);
}

static enum status send_proxy(struct session *session, const struct account *account,
                              const struct named_grant *grant) {
    struct buffer line = buffer_of(session->frame->arena);
    if (grant->kind != NAMED_PROXY) return STATUS_OK;
    buffer_append(&line, SLICE_LITERAL("GRANT PROXY ON "));
    role_put_name(&line, grant->name, grant->host);
    return send_line(session, &line, account, grant->privileges);
}

static enum status send_roles(struct session *session, const struct account *account,
                              const struct role_set *roles, const char *option) {
    struct buffer line = buffer_of(session->frame->arena);
    if (roles->count == 0) return STATUS_OK;
    buffer_append(&line, SLICE_LITERAL("GRANT "));
    for (uint32_t i = 0; i < roles->count; i++) {
        if (i > 0) buffer_append_byte(&line, ',');
        role_put_name(&line, roles->items[i].user, roles->items[i].host);
    }
    buffer_append(&line, SLICE_LITERAL(" TO "));
    role_put_name(&line, account->user, account->host);
    buffer_append_text(&line, option);
    struct value row = value_of_system_text(buffer_slice(&line));
    return answer_row(session, &row, 1);
}

static enum status find_shown(struct session *session, const struct ast_show *show,
                              const struct account **account_out) {
    static const struct ast_account self = {.is_current = true};
    const struct ast_account *who = show->has_account ? &show->account : &self;
    const struct account *found = user_find(session, who);
    *account_out = found;
    if (found != NULL) return STATUS_OK;
    struct slice user, host;
    user_name(session, who, &user, &host);
    return diagnostics_error(session->frame->diagnostics, ER_NONEXISTING_GRANT,
                             arena_text(session->frame->arena, user),
                             arena_text(session->frame->arena, host));
}

static void send_header(struct session *session, const char *text, const struct account *account) {
    struct arena *arena = session->frame->arena;
    struct result_column column = {.type = column_type_varchar(1024, COLLATION_UTF8MB3_GENERAL_CI)};
    column.name =
        slice_of_text(arena_printf(arena, "%s %s@%s", text, arena_text(arena, account->user),
                                   arena_text(arena, account->host)));
    answer_columns(session, &column, 1);
}

enum status grant_send_privileges(struct session *session, const struct account *account) {
    send_header(session, "Grants for", account);
    enum status status = send_global(session, account);
    for (uint32_t i = 0; i < account->database_count && status == STATUS_OK; i++)
        status = send_database(session, account, &account->databases[i]);
    for (uint32_t i = 0; i < account->named_count && status == STATUS_OK; i++)
        status = send_restriction(session, account, &account->named[i]);
    for (uint32_t i = 0; i < account->table_count && status == STATUS_OK; i++)
        status = send_table(session, account, &account->tables[i]);
    for (uint32_t i = 0; i < account->routine_count && status == STATUS_OK; i++)
        status = send_routine(session, account, &account->routines[i]);
    for (uint32_t i = 0; i < account->named_count && status == STATUS_OK; i++)
        status = send_proxy(session, account, &account->named[i]);
    return status;
}

enum status grant_show(struct session *session, const struct ast_show *show) {
    const struct account *found;
    struct role_shown shown;
    enum status status = find_shown(session, show, &found);
    if (status == STATUS_OK) status = role_show(session, show, found, &shown);
    if (status != STATUS_OK) return status;
    const struct account *account = shown.account;
    status = grant_send_privileges(session, account);
    if (status == STATUS_OK) status = send_roles(session, account, &shown.plain, "");
    if (status == STATUS_OK)
        status = send_roles(session, account, &shown.given, " WITH ADMIN OPTION");
    return status;
}

static void put_text(struct buffer *out, struct slice text) {
    buffer_append_byte(out, '\'');
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\'' || text.data[i] == '\\') buffer_append_byte(out, '\\');
        buffer_append_byte(out, text.data[i]);
    }
    buffer_append_byte(out, '\'');
}

static void put_default_roles(struct buffer *out, const struct account *account) {
    const char *before = " DEFAULT ROLE ";
    for (uint32_t i = 0; i < account->role_count; i++) {
        if ((account->roles[i].flags & ACCOUNT_ROLE_DEFAULT) == 0) continue;
        buffer_append_text(out, before);
        role_put_name(out, account->roles[i].user, account->roles[i].host);
        before = ",";
    }
}

static void put_tls(struct buffer *out, const struct account *account) {
    static const char *const kinds[] = {" NONE", " SSL", " X509"};
    static const char *const words[ACCOUNT_TLS_TEXT_COUNT] = {" CIPHER ", " ISSUER ", " SUBJECT "};
    buffer_printf(out, " REQUIRE%s", account->tls < ARRAY_COUNT(kinds) ? kinds[account->tls] : "");
    for (uint32_t i = ACCOUNT_TLS_TEXT_COUNT; i-- > 0;) {
        if (account->tls_texts[i].size == 0) continue;
        buffer_append_text(out, words[i]);
        put_text(out, account->tls_texts[i]);
    }
}

static void put_limits(struct buffer *out, const struct account *account) {
    static const struct {
        enum account_number number;
        const char *text;
    } limits[] = {{ACCOUNT_QUERIES, "MAX_QUERIES_PER_HOUR"},
                  {ACCOUNT_UPDATES, "MAX_UPDATES_PER_HOUR"},
                  {ACCOUNT_CONNECTIONS, "MAX_CONNECTIONS_PER_HOUR"},
                  {ACCOUNT_USER_CONNECTIONS, "MAX_USER_CONNECTIONS"}};
    const char *before = " WITH";
    for (size_t i = 0; i < ARRAY_COUNT(limits); i++) {
        uint64_t number = account->numbers[limits[i].number];
        if (number == 0) continue;
        buffer_printf(out, "%s %s %llu", before, limits[i].text, (unsigned long long)number);
        before = "";
    }
}

/* Prints a password policy such as " PASSWORD HISTORY 5". `number` is the value plus one, and 0
 * means DEFAULT. */
static void put_policy(struct buffer *out, const char *what, uint64_t number, const char *unit) {
    if (number == 0)
        buffer_printf(out, " %s DEFAULT", what);
    else
        buffer_printf(out, " %s %llu%s", what, (unsigned long long)number - 1, unit);
}

static void put_policies(struct buffer *out, const struct account *account) {
    const uint64_t *numbers = account->numbers;
    uint64_t lifetime = numbers[ACCOUNT_LIFETIME_DAYS], current = numbers[ACCOUNT_REQUIRES_CURRENT];
    uint64_t lock_days = numbers[ACCOUNT_LOCK_DAYS];
    if (account->is_expired)
        buffer_append(out, SLICE_LITERAL(" PASSWORD EXPIRE"));
    else if (lifetime == 1)
        buffer_append(out, SLICE_LITERAL(" PASSWORD EXPIRE NEVER"));
    else
        put_policy(out, lifetime == 0 ? "PASSWORD EXPIRE" : "PASSWORD EXPIRE INTERVAL", lifetime,
                   " DAY");
    buffer_printf(out, " ACCOUNT %s", account->is_locked ? "LOCK" : "UNLOCK");
    put_policy(out, "PASSWORD HISTORY", numbers[ACCOUNT_HISTORY], "");
    put_policy(out, "PASSWORD REUSE INTERVAL", numbers[ACCOUNT_REUSE_DAYS], " DAY");
    buffer_printf(out, " PASSWORD REQUIRE CURRENT%s",
                  current == 0   ? " DEFAULT"
                  : current == 1 ? " OPTIONAL"
                                 : "");
    if (numbers[ACCOUNT_FAILED_LOGINS] != 0)
        buffer_printf(out, " FAILED_LOGIN_ATTEMPTS %llu",
                      (unsigned long long)numbers[ACCOUNT_FAILED_LOGINS]);
    if (lock_days == UINT64_MAX)
        buffer_append(out, SLICE_LITERAL(" PASSWORD_LOCK_TIME UNBOUNDED"));
    else if (lock_days != 0)
        buffer_printf(out, " PASSWORD_LOCK_TIME %llu", (unsigned long long)lock_days);
    if (account->attribute.size == 0) return;
    buffer_append(out, SLICE_LITERAL(" ATTRIBUTE "));
    put_text(out, account->attribute);
}

struct slice grant_create_user_text(struct session *session, const struct account *account) {
    struct buffer out = buffer_of(session->frame->arena);
    buffer_append(&out, SLICE_LITERAL("CREATE USER "));
    role_put_name(&out, account->user, account->host);
    buffer_append(&out, SLICE_LITERAL(" IDENTIFIED WITH '"));
    buffer_append(&out, account->plugin);
    buffer_append_byte(&out, '\'');
    if (account->stored.size > 0) {
        buffer_append(&out, SLICE_LITERAL(" AS "));
        /* The password hash is shown only with SELECT on mysql.user. Otherwise an attacker who has
         * hijacked a session could read its hash and guess the password offline. */
        uint64_t held = privilege_table(session, SYSTEM_DATABASE, SLICE_LITERAL("user"));
        put_text(&out,
                 (held & PRIVILEGE(SELECT)) != 0 ? account->stored : SLICE_LITERAL("<secret>"));
    }
    put_default_roles(&out, account);
    put_tls(&out, account);
    put_limits(&out, account);
    put_policies(&out, account);
    return buffer_slice(&out);
}

enum status grant_show_create_user(struct session *session, const struct ast_show *show) {
    const struct account *found;
    enum status status = find_shown(session, show, &found);
    if (status != STATUS_OK) return status;
    const struct account *account = account_copy(found, session->frame->arena);
    const struct slice text = grant_create_user_text(session, account);
    send_header(session, "CREATE USER for", account);
    struct value row = value_of_system_text(text);
    return answer_row(session, &row, 1);
}
