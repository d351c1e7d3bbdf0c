/* user_change.c: collects the changes that a statement makes to accounts, and commits them at once.
 *
 * The statement works on private copies of the accounts. Its later names see the effects of its
 * earlier ones, so RENAME USER can swap two accounts. All copies then go to the controller in one
 * request. If another session has changed one of the accounts meanwhile, nothing is stored and the
 * statement starts again (optimistic concurrency control).
 */
#include "row/text/collation.h"
#include "sql/ddl/user.h"

/* The state of one account name at the current point of the statement. */
struct changed_user {
    struct slice stored_name; /* The dictionary object before the statement, or empty. */
    struct account *account;  /* NULL if no account has the name now. */
};

/* Returns the key of an account name. Host names match in any case. */
static struct slice key_of(const struct user_changes *changes, struct slice user,
                           struct slice host) {
    struct arena *arena = changes->session->frame->arena;
    return account_object_name(user, charset_lower_name(host, arena), arena);
}

static const struct account_list *stored_accounts(const struct user_changes *changes) {
    account_list_renew(changes->session->server->accounts, changes->session->schema);
    return changes->session->server->accounts;
}

/* Returns the entry for a name. The first call for a name copies its stored account. */
static struct changed_user *entry_of(struct user_changes *changes, struct slice user,
                                     struct slice host) {
    struct arena *arena = changes->session->frame->arena;
    struct slice key = key_of(changes, user, host);
    struct changed_user *entry = slice_map_find(&changes->by_name, key);
    if (entry != NULL) return entry;
    const struct account *stored = account_list_find(stored_accounts(changes), user, host);
    entry = arena_new(arena, struct changed_user);
    if (stored != NULL)
        *entry = (struct changed_user){account_object_name(stored->user, stored->host, arena),
                                       account_copy(stored, arena)};
    (void)slice_map_put(&changes->by_name, key, entry);
    return entry;
}

const struct account *user_changes_find(const struct user_changes *changes,
                                        const struct ast_account *ast) {
    struct slice user, host;
    user_name(changes->session, ast, &user, &host);
    const struct changed_user *entry =
        slice_map_find(&changes->by_name, key_of(changes, user, host));
    return entry != NULL ? entry->account : user_find(changes->session, ast);
}

struct account *user_changes_edit(struct user_changes *changes, const struct account *account) {
    return entry_of(changes, account->user, account->host)->account;
}

void user_changes_add(struct user_changes *changes, struct account *account) {
    entry_of(changes, account->user, account->host)->account = account;
}

void user_changes_drop(struct user_changes *changes, const struct account *account) {
    entry_of(changes, account->user, account->host)->account = NULL;
}

/* Adds the dictionary changes for one name to the list. The stored spelling of the host may differ
 * from the new one, and then the old object is dropped. */
static void list_entry(struct user_changes *changes, const struct changed_user *entry) {
    struct arena *arena = changes->session->frame->arena;
    struct account *account = entry->account;
    struct slice name =
        account == NULL ? SLICE_EMPTY : account_object_name(account->user, account->host, arena);
    bool is_replaced = slice_equal(name, entry->stored_name);
    uint32_t version = changes->list.version;
    if (entry->stored_name.size > 0 && !is_replaced)
        dictionary_list_add(&changes->list,
                            &(struct pack_change){DDL_DROP_OBJECT, version, SYSTEM_DATABASE,
                                                  entry->stored_name, SLICE_EMPTY});
    if (account == NULL) return;
    struct buffer bytes = buffer_of(arena);
    account_tidy(account);
    account_encode(account, &bytes);
    dictionary_list_add(&changes->list, &(struct pack_change){
                                            is_replaced ? DDL_PUT_OBJECT : DDL_ADD_OBJECT, version,
                                            SYSTEM_DATABASE, name, buffer_slice(&bytes)});
}

static enum status attempt(struct session *session, const struct ast_statement *statement,
                           user_statement *collect) {
    struct user_changes changes = {.session = session, .list = dictionary_list_of(session)};
    slice_map_open(&changes.by_name, session_source(session), random_u64(&session->server->random));
    enum status status = collect(&changes, statement);
    uint32_t cursor = 0;
    for (const struct changed_user *entry;
         status == STATUS_OK && (entry = slice_map_next(&changes.by_name, &cursor, NULL)) != NULL;)
        list_entry(&changes, entry);
    slice_map_close(&changes.by_name);
    if (status != STATUS_OK) return status;
    status = dictionary_list_commit(&changes.list);
    if (status == STATUS_OK && changes.password_demand != PASSWORD_DEMAND_KEPT)
        session->must_change_password = changes.password_demand == PASSWORD_DEMAND_BEGINS;
    if (status == STATUS_OK) return password_send_generated(&changes);
    return status == STATUS_OLD_SCHEMA ? status : ddl_refused(session, status);
}

enum status user_changes_run(struct session *session, const struct ast_statement *statement,
                             user_statement *collect) {
    const struct diagnostics before = *session->frame->diagnostics;
    enum status status;
    while ((status = attempt(session, statement, collect)) == STATUS_OLD_SCHEMA)
        *session->frame->diagnostics = before; /* The next attempt repeats the notes. */
    return status;
}
