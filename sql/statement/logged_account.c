/* logged_account.c: prints CREATE USER, ALTER USER and SET PASSWORD for the binlog.
 *
 * The text is built from the syntax tree and the stored accounts, and none of it is copied. So no
 * password can reach the binlog, and a replica gets the same salted hash that Tessera has.
 */
#include <inttypes.h>

#include "base/codec/hex.h"
#include "sql/statement/logged.h"

#include "sql/ddl/user.h"

/* MySQL's hash that no password has. It stands for the password of an account that IF EXISTS or IF
 * NOT EXISTS has skipped, in case that a replica does not skip it. */
#define HASH_UNUSABLE "$A$005$THISISACOMBINATIONOFINVALIDSALTANDPASSWORDTHATMUSTNEVERBRBEUSED"

enum argument { ARGUMENT_NONE, ARGUMENT_NUMBER, ARGUMENT_DAYS, ARGUMENT_TEXT };
/* MySQL's grammar wants the options in the order of these groups. */
enum group { GROUP_REQUIRE, GROUP_WITH, GROUP_PASSWORD, GROUP_ATTRIBUTE, GROUP_COUNT };

static const struct option_form {
    const char *words;
    enum group group;
    enum argument argument;
} forms[] = {
    [AST_USER_REQUIRE_NONE] = {"NONE", GROUP_REQUIRE, ARGUMENT_NONE},
    [AST_USER_REQUIRE_SSL] = {"SSL", GROUP_REQUIRE, ARGUMENT_NONE},
    [AST_USER_REQUIRE_X509] = {"X509", GROUP_REQUIRE, ARGUMENT_NONE},
    [AST_USER_REQUIRE_CIPHER] = {"CIPHER", GROUP_REQUIRE, ARGUMENT_TEXT},
    [AST_USER_REQUIRE_ISSUER] = {"ISSUER", GROUP_REQUIRE, ARGUMENT_TEXT},
    [AST_USER_REQUIRE_SUBJECT] = {"SUBJECT", GROUP_REQUIRE, ARGUMENT_TEXT},
    [AST_USER_MAX_QUERIES] = {"MAX_QUERIES_PER_HOUR", GROUP_WITH, ARGUMENT_NUMBER},
    [AST_USER_MAX_UPDATES] = {"MAX_UPDATES_PER_HOUR", GROUP_WITH, ARGUMENT_NUMBER},
    [AST_USER_MAX_CONNECTIONS] = {"MAX_CONNECTIONS_PER_HOUR", GROUP_WITH, ARGUMENT_NUMBER},
    [AST_USER_MAX_USER_CONNECTIONS] = {"MAX_USER_CONNECTIONS", GROUP_WITH, ARGUMENT_NUMBER},
    [AST_USER_PASSWORD_EXPIRE] = {"PASSWORD EXPIRE", GROUP_PASSWORD, ARGUMENT_NONE},
    [AST_USER_PASSWORD_EXPIRE_DEFAULT] = {"PASSWORD EXPIRE DEFAULT", GROUP_PASSWORD, ARGUMENT_NONE},
    [AST_USER_PASSWORD_EXPIRE_NEVER] = {"PASSWORD EXPIRE NEVER", GROUP_PASSWORD, ARGUMENT_NONE},
    [AST_USER_PASSWORD_EXPIRE_DAYS] = {"PASSWORD EXPIRE INTERVAL", GROUP_PASSWORD, ARGUMENT_DAYS},
    [AST_USER_PASSWORD_HISTORY] = {"PASSWORD HISTORY", GROUP_PASSWORD, ARGUMENT_NUMBER},
    [AST_USER_PASSWORD_REUSE] = {"PASSWORD REUSE INTERVAL", GROUP_PASSWORD, ARGUMENT_DAYS},
    [AST_USER_PASSWORD_REQUIRE_CURRENT] = {"PASSWORD REQUIRE CURRENT", GROUP_PASSWORD,
                                           ARGUMENT_NONE},
    [AST_USER_FAILED_LOGINS] = {"FAILED_LOGIN_ATTEMPTS", GROUP_PASSWORD, ARGUMENT_NUMBER},
    [AST_USER_LOCK_DAYS] = {"PASSWORD_LOCK_TIME", GROUP_PASSWORD, ARGUMENT_NUMBER},
    [AST_USER_ACCOUNT_LOCK] = {"ACCOUNT LOCK", GROUP_PASSWORD, ARGUMENT_NONE},
    [AST_USER_ACCOUNT_UNLOCK] = {"ACCOUNT UNLOCK", GROUP_PASSWORD, ARGUMENT_NONE},
    [AST_USER_COMMENT] = {"COMMENT", GROUP_ATTRIBUTE, ARGUMENT_TEXT},
    [AST_USER_ATTRIBUTE] = {"ATTRIBUTE", GROUP_ATTRIBUTE, ARGUMENT_TEXT},
};

static void put_string(struct buffer *out, struct slice text) {
    buffer_printf(out, " '");
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\'' || text.data[i] == '\\' || text.data[i] == 0)
            buffer_append_byte(out, '\\');
        buffer_append_byte(out, text.data[i] == 0 ? '0' : text.data[i]);
    }
    buffer_append_byte(out, '\'');
}

static void put_option(struct buffer *out, const struct ast_user_option *option) {
    const struct option_form *form = &forms[option->kind];
    buffer_printf(out, " %s", form->words);
    if (option->is_default)
        buffer_printf(out, " DEFAULT");
    else if (option->kind == AST_USER_PASSWORD_REQUIRE_CURRENT && option->number == 0)
        buffer_printf(out, " OPTIONAL");
    else if (option->kind == AST_USER_LOCK_DAYS && option->number == UINT64_MAX)
        buffer_printf(out, " UNBOUNDED");
    else if (form->argument == ARGUMENT_TEXT)
        put_string(out, option->text);
    else if (form->argument != ARGUMENT_NONE)
        buffer_printf(out, " %" PRIu64 "%s", option->number,
                      form->argument == ARGUMENT_DAYS ? " DAY" : "");
}

static void put_options(struct buffer *out, const struct ast_user_options *options) {
    static const char *const heads[GROUP_COUNT] = {" REQUIRE", " WITH", "", ""};
    for (enum group group = 0; group < GROUP_COUNT; group++) {
        const char *head = heads[group];
        for (uint32_t i = 0; i < options->count; i++) {
            if (forms[options->items[i].kind].group != group) continue;
            buffer_append_text(out, head);
            put_option(out, &options->items[i]);
            head = "";
        }
    }
}

/* A hash has a binary salt, so it is written in hexadecimal. */
static void put_hash(struct buffer *out, const struct account *account) {
    buffer_printf(out, " IDENTIFIED WITH");
    put_string(out, account->plugin);
    buffer_printf(out, account->stored.size == 0 ? " AS ''" : " AS 0x");
    hex_append(account->stored, HEX_UPPER, out);
}

struct stored_accounts {
    struct account *items;
    uint32_t count;
};

static struct stored_accounts accounts_of(const struct ddl_change *change, struct arena *arena) {
    struct stored_accounts all = {.items = arena_array(arena, struct account, change->part_count)};
    for (uint32_t i = 0; i < change->part_count; i++)
        if (change->parts[i].object.size > 0 &&
            account_decode(change->parts[i].object, arena, &all.items[all.count]) == STATUS_OK)
            all.count++;
    return all;
}

static void put_user(struct session *session, const struct ast_user_spec *spec,
                     const struct stored_accounts *stored, struct buffer *out) {
    const struct account skipped = {.plugin = SLICE_LITERAL("caching_sha2_password"),
                                    .stored = SLICE_LITERAL(HASH_UNUSABLE)};
    const struct account *account = &skipped;
    struct slice user, host;
    user_name(session, &spec->account, &user, &host);
    for (uint32_t i = 0; i < stored->count && account == &skipped; i++)
        if (slice_equal(stored->items[i].user, user) &&
            slice_equal_nocase(stored->items[i].host, host))
            account = &stored->items[i];
    logged_put_account(session, &spec->account, out);
    if (spec->password_kind != AST_PASSWORD_NONE) {
        put_hash(out, account);
    } else if (spec->plugin.size > 0) {
        buffer_printf(out, " IDENTIFIED WITH");
        put_string(out, spec->plugin);
    }
    if (spec->retain_current) buffer_printf(out, " RETAIN CURRENT PASSWORD");
    if (spec->discard_old) buffer_printf(out, " DISCARD OLD PASSWORD");
}

static void put_default_roles(const struct session *session, const struct ast_user *ast,
                              struct buffer *out) {
    if (ast->default_role_all) buffer_printf(out, " DEFAULT ROLE ALL");
    if (ast->default_role_none) buffer_printf(out, " DEFAULT ROLE NONE");
    for (uint32_t i = 0; i < ast->default_roles.count; i++) {
        buffer_printf(out, i == 0 ? " DEFAULT ROLE " : ", ");
        logged_put_account(session, &ast->default_roles.items[i], out);
    }
}

struct slice logged_account_print(struct session *session, const struct ast_statement *statement,
                                  const struct ddl_change *change) {
    struct buffer out = buffer_of(session->frame->arena);
    const struct stored_accounts stored = accounts_of(change, out.arena);
    bool is_new = statement->kind == AST_CREATE_USER;
    buffer_printf(&out, is_new ? "CREATE USER " : "ALTER USER ");
    if (statement->kind == AST_SET_PASSWORD) {
        CHECK(stored.count == 1); /* The statement has changed one account. */
        const struct ast_user_spec spec = {
            .account = {.user = stored.items[0].user, .host = stored.items[0].host},
            .password_kind = AST_PASSWORD_HASH,
            .retain_current = statement->set_password->retain_current};
        put_user(session, &spec, &stored, &out);
        return buffer_slice(&out);
    }
    const struct ast_user *ast = statement->user;
    if (ast->if_exists) buffer_printf(&out, is_new ? "IF NOT EXISTS " : "IF EXISTS ");
    for (uint32_t i = 0; i < ast->users.count; i++) {
        if (i > 0) buffer_printf(&out, ", ");
        put_user(session, &ast->users.items[i], &stored, &out);
    }
    put_default_roles(session, ast, &out);
    put_options(&out, &ast->options);
    return buffer_slice(&out);
}
