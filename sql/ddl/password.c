/* password.c: changes an account's password, with dual passwords and a password history.
 *
 *   new --> stored --(RETAIN CURRENT PASSWORD)--> second --(DISCARD OLD PASSWORD)--> gone
 *              |
 *              +--> past: for PASSWORD HISTORY and REUSE INTERVAL
 *
 *   (PASSWORD-1) A comparison with a salted hash takes about a millisecond, so the fiber yields
 *       after each one, and an account keeps at most PASSWORD_PAST_MAX old passwords.
 */
#include "base/codec/hex.h"
#include "base/grow.h"
#include "base/wait.h"
#include "cluster/cluster.h"
#include "sql/catalog/privilege.h"
#include "sql/ddl/user.h"

#define PLUGIN_SHA2       SLICE_LITERAL("caching_sha2_password")
#define PLUGIN_NATIVE     SLICE_LITERAL("mysql_native_password")
#define PLUGIN_SHA256     SLICE_LITERAL("sha256_password")
#define PASSWORD_PAST_MAX 256
#define DAY_US            ((uint64_t)86400 * 1000000)

/* Returns a password policy of the account. The account stores the value plus one, and 0 means that
 * the global variable applies. */
static uint64_t policy_of(const struct session *session, const struct account *account,
                          enum account_number number, enum variable variable) {
    uint64_t own = account->numbers[number];
    const struct value shared = settings_global(session->server, variable);
    return own != 0 ? own - 1 : shared.u;
}

static enum status matches(struct session *session, const struct account *account,
                           struct slice password, struct slice stored) {
    const struct sql_server_options *options = &session->server->options;
    if (password.size == 0 || stored.size == 0)
        return password.size == stored.size ? STATUS_OK : STATUS_DENIED;
    if (options->password_check == NULL) return STATUS_DENIED;
    return options->password_check(options->password_context, account->plugin, password, stored);
}

/* ---- REPLACE ---- */

static enum status check_replaced(struct session *session, const struct account *account,
                                  const struct ast_user_spec *spec, enum password_owner owner) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    bool is_own = owner == PASSWORD_IS_OWN;
    if (spec->has_replaced && !is_own)
        return diagnostics_error(diagnostics, ER_CURRENT_PASSWORD_NOT_REQUIRED);
    if (spec->has_replaced)
        return matches(session, account, spec->replaced, account->stored) == STATUS_OK
                   ? STATUS_OK
                   : diagnostics_error(diagnostics, ER_INCORRECT_CURRENT_PASSWORD);
    bool is_required = is_own && account->stored.size > 0 &&
                       policy_of(session, account, ACCOUNT_REQUIRES_CURRENT,
                                 VARIABLE_password_require_current) != 0;
    const uint64_t enough = PRIVILEGE(CREATE_USER) | PRIVILEGE(UPDATE);
    bool may_all = (privilege_database(session, SYSTEM_DATABASE) & enough) != 0;
    return is_required && !may_all ? diagnostics_error(diagnostics, ER_MISSING_CURRENT_PASSWORD)
                                   : STATUS_OK;
}

/* ---- RETAIN CURRENT PASSWORD ---- */

static enum status retain(struct session *session, struct account *account,
                          const struct ast_user_spec *spec) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct arena *arena = session->frame->arena;
    const char *user = arena_text(arena, account->user), *host = arena_text(arena, account->host);
    bool is_empty = spec->password_kind != AST_PASSWORD_NONE && spec->password.size == 0;
    if (is_empty && spec->retain_current)
        return diagnostics_error(diagnostics, ER_CURRENT_PASSWORD_CANNOT_BE_RETAINED, user, host);
    if (is_empty || spec->discard_old) account->second = SLICE_EMPTY;
    if (!spec->retain_current) return STATUS_OK;
    if (spec->plugin.size > 0 && !slice_equal(spec->plugin, account->plugin))
        return diagnostics_error(diagnostics, ER_PASSWORD_CANNOT_BE_RETAINED_ON_PLUGIN_CHANGE, user,
                                 host);
    if (account->stored.size == 0)
        return diagnostics_error(diagnostics, ER_SECOND_PASSWORD_CANNOT_BE_EMPTY, user, host);
    account->second = account->stored;
    return STATUS_OK;
}

/* ---- PASSWORD HISTORY, PASSWORD REUSE INTERVAL ---- */

struct history {
    /* A password may not be reused if it is among the last `count`, or was set at or after
     * since_us. */
    uint64_t count, since_us;
};

static struct history history_of(const struct session *session, const struct account *account) {
    uint64_t now_us = session->server->wall_us;
    uint64_t days =
        policy_of(session, account, ACCOUNT_REUSE_DAYS, VARIABLE_password_reuse_interval);
    return (struct history){
        .count = policy_of(session, account, ACCOUNT_HISTORY, VARIABLE_password_history),
        .since_us = days == 0 ? UINT64_MAX : now_us - MIN(now_us, days * DAY_US)};
}

static bool counts(const struct account *account, const struct history *history, uint32_t place) {
    return account->past_count - place <= history->count ||
           account->past[place].set_us >= history->since_us;
}

static enum status check_history(struct session *session, const struct account *account,
                                 struct slice password) {
    struct history history = history_of(session, account);
    if (password.size == 0) return STATUS_OK; /* As in MySQL, it can always be used again. */
    for (uint32_t i = 0; i < account->past_count; i++) {
        if (!counts(account, &history, i)) continue;
        if (matches(session, account, password, account->past[i].stored) == STATUS_OK)
            return diagnostics_error(session->frame->diagnostics,
                                     ER_CREDENTIALS_CONTRADICT_TO_HISTORY, (int)account->user.size,
                                     (const char *)account->user.data, (int)account->host.size,
                                     (const char *)account->host.data);
        /* Each comparison with a salted hash takes about a millisecond, so the fiber yields to
         * other sessions (PASSWORD-1). */
        if (waiter_wait(session->waiter, WAIT_YIELD) == WAIT_CANCELLED)
            return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
    }
    return STATUS_OK;
}

/* Appends the current password to the history, and drops the entries that no policy needs any more.
 */
static void remember(struct session *session, struct account *account) {
    struct history history = history_of(session, account);
    uint32_t kept = 0, count = account->past_count;
    if (account->stored.size == 0) return; /* It must not push a real password out. */
    struct account_password *past =
        arena_array(session->frame->arena, struct account_password, count + 1);
    if (count > 0) memcpy(past, account->past, count * sizeof *past);
    past[count] = (struct account_password){account->stored, session->server->wall_us};
    account->past = past;
    account->past_count = count + 1;
    for (uint32_t i = 0; i < account->past_count; i++)
        if (counts(account, &history, i) && account->past_count - i <= PASSWORD_PAST_MAX)
            past[kept++] = past[i];
    account->past_count = kept;
}

/* ---- RANDOM PASSWORD ---- */

struct generated_password {
    struct value values[4]; /* The row of the reply. */
};

enum status password_generate(struct user_changes *changes, const struct account *account,
                              struct ast_user_spec *spec_io) {
    /* There are 64 letters, so a random byte chooses each with the same probability. */
    static const char letters[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._";
    struct session *session = changes->session;
    struct arena *arena = session->frame->arena;
    if (spec_io->password_kind != AST_PASSWORD_RANDOM) return STATUS_OK;
    const size_t size =
        settings_read(session, AST_SCOPE_SESSION, VARIABLE_generated_random_password_length).u;
    uint8_t *text = arena_alloc(arena, size);
    random_bytes(&session->random, text, size);
    for (size_t i = 0; i < size; i++) text[i] = (uint8_t)letters[text[i] % (sizeof letters - 1)];
    spec_io->password_kind = AST_PASSWORD_TEXT;
    spec_io->password = slice_of(text, size);
    changes->generated = array_grow(arena, changes->generated, changes->generated_count,
                                    &changes->generated_capacity, sizeof *changes->generated);
    changes->generated[changes->generated_count++] = (struct generated_password){
        {value_of_system_text(account->user), value_of_system_text(account->host),
         value_of_system_text(spec_io->password), value_of_uint(1)}};
    return STATUS_OK;
}

enum status password_send_generated(const struct user_changes *changes) {
    const struct column_type text = column_type_varchar(255, COLLATION_UTF8MB3_GENERAL_CI);
    const struct result_column columns[] = {
        {.name = SLICE_LITERAL("user"), .type = text},
        {.name = SLICE_LITERAL("host"), .type = text},
        {.name = SLICE_LITERAL("generated password"), .type = text},
        {.name = SLICE_LITERAL("auth_factor"), .type = column_type_bigint(COLUMN_UNSIGNED)}};
    enum status status = STATUS_OK;
    if (changes->generated_count > 0)
        answer_columns(changes->session, columns, ARRAY_COUNT(columns));
    for (uint32_t i = 0; i < changes->generated_count && status == STATUS_OK; i++)
        status = answer_row(changes->session, changes->generated[i].values, ARRAY_COUNT(columns));
    return status;
}

/* ---- setting a password ---- */

static bool is_known(struct slice plugin) {
    return slice_equal(plugin, PLUGIN_SHA2) || slice_equal(plugin, PLUGIN_NATIVE) ||
           slice_equal(plugin, PLUGIN_SHA256);
}

static enum status refuse_plugin(struct session *session, struct slice plugin) {
    return diagnostics_error(session->frame->diagnostics, ER_PLUGIN_IS_NOT_LOADED,
                             session_text(session, plugin));
}

static enum status make(struct session *session, struct account *account, struct slice password) {
    const struct sql_server_options *options = &session->server->options;
    account->stored = SLICE_EMPTY;
    if (password.size == 0) return STATUS_OK;
    if (!is_known(account->plugin)) return refuse_plugin(session, account->plugin);
    if (options->password_make == NULL)
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "passwords on a server without password hashing");
    enum status status = options->password_make(options->password_context, account->plugin,
                                                password, session->frame->arena, &account->stored);
    if (status == STATUS_OK || status == STATUS_TOO_LARGE) return status;
    return diagnostics_status(session->frame->diagnostics, status);
}

/* Returns whether `hash` has the plugin's format. caching_sha2_password stores "$A$", the rounds, a
 * salt and a digest in 70 bytes, and sha256_password stores no rounds. mysql_native_password stores
 * "*" and a SHA-1 digest in hexadecimal. */
bool password_is_hash_of(struct slice plugin, struct slice hash) {
    if (hash.size == 0 || !is_known(plugin)) return true;
    if (slice_equal(plugin, PLUGIN_SHA2))
        return hash.size == 70 && slice_equal(slice_part(hash, 0, 3), SLICE_LITERAL("$A$"));
    if (slice_equal(plugin, PLUGIN_SHA256))
        return hash.size == 67 && slice_has_prefix(hash, SLICE_LITERAL("$5$"));
    if (hash.size != 41 || hash.data[0] != '*') return false;
    for (size_t i = 1; i < hash.size; i++)
        if (hex_value(hash.data[i]) < 0) return false;
    return true;
}

static enum status put_plugin(struct session *session, struct account *account,
                              struct slice plugin) {
    if (slice_equal_nocase(plugin, PLUGIN_SHA2)) plugin = PLUGIN_SHA2;
    if (slice_equal_nocase(plugin, PLUGIN_NATIVE)) plugin = PLUGIN_NATIVE;
    if (slice_equal_nocase(plugin, PLUGIN_SHA256)) plugin = PLUGIN_SHA256;
    /* The account of a source keeps any plugin, although it may be unable to log in here. */
    if (!is_known(plugin) && !session_follows_binlog(session))
        return refuse_plugin(session, plugin);
    bool is_same = slice_equal(plugin, account->plugin);
    account->plugin = plugin;
    account->stored = account->second = SLICE_EMPTY;
    /* The new plugin cannot compare a password with the old plugin's hashes. */
    if (!is_same) account->past_count = 0;
    return STATUS_OK;
}

enum status password_put(struct session *session, struct account *account,
                         const struct ast_user_spec *spec, enum password_owner owner) {
    bool is_new = spec->password_kind != AST_PASSWORD_NONE;
    /* Naming a plugin without a password empties the password. */
    bool is_replaced = is_new || spec->plugin.size > 0;
    enum status status = is_replaced ? check_replaced(session, account, spec, owner) : STATUS_OK;
    if (status == STATUS_OK) status = retain(session, account, spec);
    struct slice second = account->second;
    if (status == STATUS_OK && spec->plugin.size > 0)
        status = put_plugin(session, account, spec->plugin);
    if (spec->retain_current) account->second = second;
    if (status != STATUS_OK || !is_new) return status;
    if (spec->password_kind == AST_PASSWORD_TEXT) {
        status = check_history(session, account, spec->password);
        if (status == STATUS_OK) status = make(session, account, spec->password);
        if (status != STATUS_OK) return status;
    } else if (password_is_hash_of(account->plugin, spec->password)) {
        account->stored = spec->password;
    } else {
        return diagnostics_error(session->frame->diagnostics, ER_PASSWORD_FORMAT);
    }
    account->is_expired = 0;
    account->numbers[ACCOUNT_PASSWORD_US] = session->server->wall_us;
    remember(session, account);
    return STATUS_OK;
}
