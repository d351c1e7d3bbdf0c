/* user.c: CREATE, ALTER, DROP and RENAME USER, and SET PASSWORD.
 *
 * An account is an entry of the dictionary. A statement changes all its accounts or none
 * (user_change.c), and returns once every SQL daemon uses the changes.
 */
#include "sql/ddl/user.h"
#include "base/codec/hex.h"
#include "row/text/collation.h"
#include "sql/catalog/account.h"

void user_name(const struct session *session, const struct ast_account *ast, struct slice *user_out,
               struct slice *host_out) {
    if (ast->is_current) {
        *user_out = session_principal(session)->account.user;
        *host_out = session_principal(session)->account.host;
        return;
    }
    *user_out = ast->user;
    *host_out = ast->host.size > 0 ? ast->host : SLICE_LITERAL("%");
}

const char *user_text(struct session *session, const struct ast_account *ast) {
    struct slice user, host;
    struct arena *arena = session->frame->arena;
    user_name(session, ast, &user, &host);
    return arena_printf(arena, "'%s'@'%s'", arena_text(arena, user), arena_text(arena, host));
}

const struct account *user_find(struct session *session, const struct ast_account *ast) {
    struct slice user, host;
    /* In a channel, CURRENT_USER is the account that ran the statement on the source. */
    if (ast->is_current && !session->is_applier) return role_own_account(session);
    user_name(session, ast, &user, &host);
    account_list_renew(session->server->accounts, session->schema);
    return account_list_find(session->server->accounts, user, host);
}

enum status user_yield(struct session *session) {
    if (waiter_wait(session->waiter, WAIT_YIELD) != WAIT_CANCELLED) return STATUS_OK;
    return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
}

/* ---- the clauses of CREATE USER and ALTER USER ---- */

/* Returns the numeric field of the account that an option sets, or ACCOUNT_NUMBER_COUNT if there is
 * none. */
static enum account_number number_of(enum ast_user_option_kind kind) {
    switch ((int)kind) {
    case AST_USER_MAX_QUERIES: return ACCOUNT_QUERIES;
    case AST_USER_MAX_UPDATES: return ACCOUNT_UPDATES;
    case AST_USER_MAX_CONNECTIONS: return ACCOUNT_CONNECTIONS;
    case AST_USER_MAX_USER_CONNECTIONS: return ACCOUNT_USER_CONNECTIONS;
    case AST_USER_FAILED_LOGINS: return ACCOUNT_FAILED_LOGINS;
    case AST_USER_LOCK_DAYS: return ACCOUNT_LOCK_DAYS;
    case AST_USER_PASSWORD_EXPIRE_DAYS: return ACCOUNT_LIFETIME_DAYS;
    case AST_USER_PASSWORD_HISTORY: return ACCOUNT_HISTORY;
    case AST_USER_PASSWORD_REUSE: return ACCOUNT_REUSE_DAYS;
    case AST_USER_PASSWORD_REQUIRE_CURRENT: return ACCOUNT_REQUIRES_CURRENT;
    }
    return ACCOUNT_NUMBER_COUNT;
}

static enum status put_number(struct session *session, struct account *account,
                              const struct ast_user_option *option) {
    enum account_number number = number_of(option->kind);
    /* A password policy is stored as its value plus one, because 0 means that the global variable
     * applies. */
    bool is_policy = number >= ACCOUNT_LIFETIME_DAYS;
    bool is_attempts = number == ACCOUNT_FAILED_LOGINS || number == ACCOUNT_LOCK_DAYS;
    uint64_t max = is_policy ? 65535 : is_attempts ? 32767 : UINT32_MAX;
    bool is_endless = number == ACCOUNT_LOCK_DAYS && option->number == UINT64_MAX;
    bool is_nothing = option->kind == AST_USER_PASSWORD_EXPIRE_DAYS && option->number == 0;
    if ((option->number > max && !is_endless) || is_nothing)
        return diagnostics_error(
            session->frame->diagnostics, ER_WRONG_VALUE, "DAY",
            arena_printf(session->frame->arena, "%llu", (unsigned long long)option->number));
    account->numbers[number] = option->is_default ? 0 : option->number + is_policy;
    return STATUS_OK;
}

/* Runs the query `format`, with the two strings inserted as hexadecimal literals, and returns its
 * one value. NULL becomes the empty string. */
static enum status compute_json(struct session *session, const char *format, struct slice one,
                                struct slice other, struct slice *out) {
    struct arena *arena = session->frame->arena;
    struct buffer hex[2] = {buffer_of(arena), buffer_of(arena)};
    const struct slice texts[] = {one, other};
    struct recorder recorder;
    for (size_t t = 0; t < ARRAY_COUNT(texts); t++) hex_append(texts[t], HEX_UPPER, &hex[t]);
    const char *text = arena_printf(arena, format, arena_text(arena, buffer_slice(&hex[0])),
                                    arena_text(arena, buffer_slice(&hex[1])));
    recorder_open(&recorder, arena, 1);
    enum status status = query_record(session, slice_of_text(text), &recorder);
    if (status != STATUS_OK) return status;
    const struct value *value = &recorder.rows[0][0];
    *out = value_is_null(value) ? SLICE_EMPTY : arena_copy(arena, value_slice(value));
    return STATUS_OK;
}

/* Merges ATTRIBUTE or COMMENT into the account's JSON attributes. A comment is stored as the member
 * "comment". */
static enum status put_attribute(struct session *session, struct account *account,
                                 const struct ast_user_option *option) {
    struct slice kind, patch = option->text;
    struct slice before = account->attribute.size > 0 ? account->attribute : SLICE_LITERAL("{}");
    enum status status;
    if (option->kind == AST_USER_COMMENT) {
        status = compute_json(
            session, "SELECT CAST(JSON_OBJECT('comment', _utf8mb4 X'%s') AS CHAR CHARSET utf8mb4)",
            option->text, SLICE_EMPTY, &patch);
    } else {
        status = compute_json(
            session, "SELECT IF(JSON_VALID(_utf8mb4 X'%s'), JSON_TYPE(_utf8mb4 X'%s'), '')",
            option->text, option->text, &kind);
        if (status == STATUS_OK && !slice_equal(kind, SLICE_LITERAL("OBJECT")))
            return diagnostics_error(session->frame->diagnostics, ER_INVALID_USER_ATTRIBUTE_JSON);
    }
    if (status != STATUS_OK) return status;
    return compute_json(
        session,
        "SELECT CAST(JSON_MERGE_PATCH(_utf8mb4 X'%s', _utf8mb4 X'%s') AS CHAR CHARSET utf8mb4)",
        before, patch, &account->attribute);
}

/* Applies the REQUIRE clause, which replaces all earlier requirements. */
static void put_tls(struct account *account, const struct ast_user_options *options) {
    struct slice texts[ACCOUNT_TLS_TEXT_COUNT] = {0};
    for (uint32_t i = 0; i < options->count; i++) {
        const struct ast_user_option *option = &options->items[i];
        if (option->kind > AST_USER_REQUIRE_SUBJECT) continue;
        if (option->kind >= AST_USER_REQUIRE_CIPHER)
            texts[option->kind - AST_USER_REQUIRE_CIPHER] = option->text;
        account->tls = option->kind == AST_USER_REQUIRE_NONE   ? ACCOUNT_TLS_NONE
                       : option->kind == AST_USER_REQUIRE_SSL  ? ACCOUNT_TLS_ANY
                       : option->kind == AST_USER_REQUIRE_X509 ? ACCOUNT_TLS_X509
                                                               : ACCOUNT_TLS_SPECIFIED;
        memcpy(account->tls_texts, texts, sizeof texts);
    }
}

static enum status apply_option(struct session *session, struct account *account,
                                const struct ast_user_option *option) {
    switch (option->kind) {
    case AST_USER_PASSWORD_EXPIRE: account->is_expired = 1; return STATUS_OK;
    case AST_USER_PASSWORD_EXPIRE_DEFAULT:
    case AST_USER_PASSWORD_EXPIRE_NEVER:
        account->numbers[ACCOUNT_LIFETIME_DAYS] = option->kind == AST_USER_PASSWORD_EXPIRE_NEVER;
        return STATUS_OK;
    case AST_USER_ACCOUNT_LOCK: account->is_locked = 1; return STATUS_OK;
    case AST_USER_ACCOUNT_UNLOCK:
        account->is_locked = 0;
        account->numbers[ACCOUNT_UNLOCKED_US] = session->server->wall_us;
        return STATUS_OK;
    case AST_USER_COMMENT:
    case AST_USER_ATTRIBUTE: return put_attribute(session, account, option);
    case AST_USER_MAX_QUERIES:
    case AST_USER_MAX_UPDATES:
    case AST_USER_MAX_CONNECTIONS:
    case AST_USER_MAX_USER_CONNECTIONS:
    case AST_USER_PASSWORD_HISTORY:
    case AST_USER_PASSWORD_REUSE:
    case AST_USER_PASSWORD_REQUIRE_CURRENT:
    case AST_USER_FAILED_LOGINS:
    case AST_USER_LOCK_DAYS:
    case AST_USER_PASSWORD_EXPIRE_DAYS: return put_number(session, account, option);
    case AST_USER_REQUIRE_NONE:
    case AST_USER_REQUIRE_SSL:
    case AST_USER_REQUIRE_X509:
    case AST_USER_REQUIRE_CIPHER:
    case AST_USER_REQUIRE_ISSUER:
    case AST_USER_REQUIRE_SUBJECT: return STATUS_OK; /* See put_tls. */
    }
    UNREACHABLE();
}

static enum status refuse_long_password(struct session *session, const char *operation,
                                        const struct account *account) {
    const struct ast_account name = {.user = account->user, .host = account->host};
    return diagnostics_error(session->frame->diagnostics, ER_CANNOT_USER, operation,
                             user_text(session, &name));
}

/* Returns whether the clause names a plugin but no password, which empties the password. An emptied
 * password also expires, so that it does not leave an existing account open. */
static bool empties_password(const struct ast_user_spec *spec) {
    return spec->plugin.size > 0 && spec->password_kind == AST_PASSWORD_NONE;
}

static bool has_password_expire(const struct ast_user *ast) {
    for (uint32_t i = 0; i < ast->options.count; i++)
        if (ast->options.items[i].kind == AST_USER_PASSWORD_EXPIRE) return true;
    return false;
}

/* Applies the options and the password to *account. The options come first, so that a new password
 * policy already applies to the new password. */
static enum status apply(struct user_changes *changes, struct account *account,
                         const struct ast_user *ast, const struct ast_user_spec *spec) {
    struct session *session = changes->session;
    struct ast_user_spec password = *spec;
    const struct ast_account self = {.is_current = true};
    bool is_own = user_find(session, &spec->account) == user_find(session, &self);
    enum status status = password_generate(changes, account, &password);
    put_tls(account, &ast->options);
    for (uint32_t i = 0; i < ast->options.count && status == STATUS_OK; i++)
        if (ast->options.items[i].kind != AST_USER_PASSWORD_EXPIRE)
            status = apply_option(session, account, &ast->options.items[i]);
    if (status == STATUS_OK)
        status = password_put(session, account, &password,
                              is_own ? PASSWORD_IS_OWN : PASSWORD_IS_OTHERS);
    if (status == STATUS_TOO_LARGE) {
        bool is_new = user_find(session, &spec->account) == NULL;
        return refuse_long_password(session, is_new ? "CREATE USER" : "ALTER USER", account);
    }
    bool is_emptied = empties_password(spec) && user_find(session, &spec->account) != NULL;
    if (is_emptied || has_password_expire(ast)) account->is_expired = 1;
    if (status == STATUS_OK && !account_is_verifiable(account))
        diagnostics_warn_text(session->frame->diagnostics, ER_NOT_SUPPORTED_YET,
                              "%s cannot log in, because Tessera lacks its password plugin",
                              user_text(session, &spec->account));
    return status;
}

/* ---- CREATE, ALTER, DROP ---- */

static enum status tell_failed(struct session *session, const char *operation,
                               struct buffer *names) {
    return diagnostics_error(session->frame->diagnostics, ER_CANNOT_USER, operation,
                             arena_text(session->frame->arena, buffer_slice(names)));
}

static void append_name(struct buffer *names, const char *name) {
    if (names->size > 0) buffer_append_byte(names, ',');
    buffer_append_text(names, name);
}

enum status user_check_lengths(struct session *session, const struct ast_account *ast) {
    struct slice user, host;
    user_name(session, ast, &user, &host);
    const char *text = arena_text(session->frame->arena, user);
    if (charset_length(CHARSET_UTF8MB4, user) > USER_CHARS_MAX)
        return diagnostics_error(session->frame->diagnostics, ER_WRONG_STRING_LENGTH, text,
                                 "user name", USER_CHARS_MAX);
    if (host.size > HOST_CHARS_MAX)
        return diagnostics_error(session->frame->diagnostics, ER_WRONG_STRING_LENGTH,
                                 arena_text(session->frame->arena, host), "host name",
                                 HOST_CHARS_MAX);
    return STATUS_OK;
}

/* Applies the DEFAULT ROLE clause. `found` is the existing account, or NULL for a new one. */
static enum status apply_roles(struct session *session, const struct ast_user *ast,
                               const struct account *found, struct account *account) {
    struct ast_set_role choice = {.choice = AST_ROLES_LISTED, .roles = ast->default_roles};
    if (ast->default_role_all) choice.choice = AST_ROLES_ALL;
    if (ast->default_role_none) choice.choice = AST_ROLES_NONE;
    if (choice.choice == AST_ROLES_LISTED && choice.roles.count == 0) return STATUS_OK;
    return found == NULL ? role_put_first(session, &choice.roles, account)
                         : role_put_default(session, found, &choice, account);
}

/* Sets the account's name. Host names are stored in lower case, as in MySQL. */
static void name_account(struct session *session, const struct ast_account *ast,
                         struct account *account) {
    user_name(session, ast, &account->user, &account->host);
    account->host = charset_lower_name(account->host, session->frame->arena);
}

static enum status create_one(struct user_changes *changes, const struct ast_statement *statement,
                              const struct ast_user_spec *spec) {
    struct session *session = changes->session;
    bool is_role = statement->kind == AST_CREATE_ROLE;
    struct account *account = arena_new(session->frame->arena, struct account);
    *account = (struct account){.plugin = SLICE_LITERAL("caching_sha2_password"),
                                .is_role = is_role,
                                .is_locked = is_role,
                                .is_expired = is_role};
    account->numbers[ACCOUNT_ID] = random_u64(&session->server->random);
    name_account(session, &spec->account, account);
    enum status status = apply(changes, account, statement->user, spec);
    if (status != STATUS_OK) return status;
    /* A GRANT that raced with DROP ROLE may have left this name as a role in other accounts. It is
     * revoked, or they would get the new account's privileges (DDL-ROLE-1). */
    if (account_list_has_lost_roles(session->server->accounts))
        role_forget(changes, account->user, account->host);
    user_changes_add(changes, account);
    return apply_roles(session, statement->user, NULL, account);
}

static enum status alter_one(struct user_changes *changes, const struct ast_user *ast,
                             const struct ast_user_spec *spec) {
    struct session *session = changes->session;
    struct account *account =
        user_changes_edit(changes, user_changes_find(changes, &spec->account));
    enum status status = apply(changes, account, ast, spec);
    if (status != STATUS_OK) return status;
    /* Hashing a password may yield, so the list of accounts may have been rebuilt. */
    const struct account *found = user_find(session, &spec->account);
    if (found == NULL) return STATUS_OK; /* The account was dropped, so the commit will fail. */
    if (found == user_find(session, &(struct ast_account){.is_current = true})) {
        if (spec->password_kind != AST_PASSWORD_NONE)
            changes->password_demand = PASSWORD_DEMAND_ENDS;
        /* A session that expires the password of its own account must change that password before
         * it can run other statements. */
        if ((empties_password(spec) || has_password_expire(ast)) &&
            found == role_client_account(session))
            changes->password_demand = PASSWORD_DEMAND_BEGINS;
    }
    return apply_roles(session, ast, found, account);
}

static enum status drop_one(struct user_changes *changes, const struct account *account) {
    struct session *session = changes->session;
    if (role_is_mandatory(session, account)) {
        struct buffer name = buffer_of(session->frame->arena);
        role_put_name(&name, account->user, account->host);
        return diagnostics_error(session->frame->diagnostics, ER_MANDATORY_ROLE,
                                 arena_text(session->frame->arena, buffer_slice(&name)));
    }
    role_forget(changes, account->user, account->host);
    user_changes_drop(changes, account);
    return STATUS_OK;
}

/* Applies the statement to one of its names. If the account exists although it is to be created, or
 * is missing otherwise, the name is appended to *refused, or noted with IF [NOT] EXISTS. */
static enum status collect_user(struct user_changes *changes, const struct ast_statement *statement,
                                const struct ast_user_spec *spec, struct buffer *refused) {
    struct session *session = changes->session;
    bool creates = statement->kind == AST_CREATE_USER || statement->kind == AST_CREATE_ROLE;
    bool drops = statement->kind == AST_DROP_USER || statement->kind == AST_DROP_ROLE;
    if ((user_changes_find(changes, &spec->account) == NULL) == creates) {
        if (creates) return create_one(changes, statement, spec);
        return drops ? drop_one(changes, user_find(session, &spec->account))
                     : alter_one(changes, statement->user, spec);
    }
    if (!creates && statement->user->default_role_all)
        return role_refuse_unknown(session, &spec->account);
    const char *name = user_text(session, &spec->account);
    if (statement->user->if_exists)
        diagnostics_warn(session->frame->diagnostics, CONDITION_NOTE,
                         creates ? ER_USER_ALREADY_EXISTS : ER_USER_DOES_NOT_EXIST, name);
    else
        append_name(refused, name);
    return STATUS_OK;
}

static enum status collect_users(struct user_changes *changes,
                                 const struct ast_statement *statement) {
    struct session *session = changes->session;
    const struct ast_user *ast = statement->user;
    struct buffer refused = buffer_of(session->frame->arena);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < ast->users.count && status == STATUS_OK; i++)
        status = user_check_lengths(session, &ast->users.items[i].account);
    for (uint32_t i = 0; i < ast->users.count && status == STATUS_OK; i++) {
        status = i == 0 ? STATUS_OK : user_yield(session);
        if (status == STATUS_OK)
            status = collect_user(changes, statement, &ast->users.items[i], &refused);
    }
    if (status != STATUS_OK || refused.size == 0) return status;
    return tell_failed(session, ast_statement_name(statement), &refused);
}

enum status user_run(struct session *session, const struct ast_statement *statement) {
    return user_changes_run(session, statement, collect_users);
}

/* Renames the pairs in order, so a later pair may use a name that an earlier one has freed. */
static enum status collect_renames(struct user_changes *changes,
                                   const struct ast_statement *statement) {
    struct session *session = changes->session;
    const struct ast_rename_user *rename = statement->rename_user;
    struct buffer refused = buffer_of(session->frame->arena);
    for (uint32_t i = 0; i < rename->from.count; i++) {
        enum status status = user_check_lengths(session, &rename->to.items[i]);
        if (status == STATUS_OK && i > 0) status = user_yield(session);
        if (status != STATUS_OK) return status;
        const struct account *found = user_changes_find(changes, &rename->from.items[i]);
        if (found != NULL && role_is_granted(session, found))
            return diagnostics_error(session->frame->diagnostics, ER_RENAME_ROLE);
        if (found == NULL || user_changes_find(changes, &rename->to.items[i]) != NULL) {
            append_name(&refused, user_text(session, &rename->from.items[i]));
            continue;
        }
        struct account *account = user_changes_edit(changes, found);
        user_changes_drop(changes, account);
        name_account(session, &rename->to.items[i], account);
        user_changes_add(changes, account);
    }
    return refused.size == 0 ? STATUS_OK : tell_failed(session, "RENAME USER", &refused);
}

enum status rename_user_run(struct session *session, const struct ast_statement *statement) {
    return user_changes_run(session, statement, collect_renames);
}

/* As in MySQL, SET PASSWORD without FOR means the client's account, even in a stored program that
 * runs as its definer. The definer then needs the privilege to change that password. */
static enum status collect_password(struct user_changes *changes,
                                    const struct ast_statement *statement) {
    struct session *session = changes->session;
    const struct ast_set_password *set = statement->set_password;
    const struct ast_account self = {.is_current = true};
    struct ast_user_spec spec = {.password_kind =
                                     set->is_random ? AST_PASSWORD_RANDOM : AST_PASSWORD_TEXT,
                                 .password = set->password,
                                 .has_replaced = set->has_replaced,
                                 .replaced = set->replaced,
                                 .retain_current = set->retain_current};
    account_list_renew(session->server->accounts, session->schema);
    const struct account *found =
        set->has_account ? user_find(session, &set->account) : role_client_account(session);
    bool is_own = found == user_find(session, &self);
    if (found == NULL) return diagnostics_error(session->frame->diagnostics, ER_PASSWORD_NO_MATCH);
    struct account *account = user_changes_edit(changes, found);
    enum status status = password_generate(changes, account, &spec);
    if (status == STATUS_OK)
        status =
            password_put(session, account, &spec, is_own ? PASSWORD_IS_OWN : PASSWORD_IS_OTHERS);
    if (status == STATUS_TOO_LARGE) return refuse_long_password(session, "SET PASSWORD", account);
    if (is_own) changes->password_demand = PASSWORD_DEMAND_ENDS;
    return status;
}

enum status set_password_run(struct session *session, const struct ast_statement *statement) {
    return user_changes_run(session, statement, collect_password);
}
