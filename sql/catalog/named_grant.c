/* named_grant.c: the list of an account's named grants.
 *
 * The list is sorted by kind and name. Partial revokes come last, so a privilege check of an
 * account without any looks at one entry.
 */
#include "sql/catalog/named_grant.h"

static const char *const built_in[] = {"AUDIT_ADMIN",
                                       "AUTHENTICATION_POLICY_ADMIN",
                                       "BINLOG_ENCRYPTION_ADMIN",
                                       "CLONE_ADMIN",
                                       "ENCRYPTION_KEY_ADMIN",
                                       "FIREWALL_EXEMPT",
                                       "GROUP_REPLICATION_ADMIN",
                                       "GROUP_REPLICATION_STREAM",
                                       "INNODB_REDO_LOG_ARCHIVE",
                                       "INNODB_REDO_LOG_ENABLE",
                                       "PASSWORDLESS_USER_ADMIN",
                                       "RESOURCE_GROUP_ADMIN",
                                       "RESOURCE_GROUP_USER",
                                       "SENSITIVE_VARIABLES_OBSERVER",
                                       "SERVICE_CONNECTION_ADMIN",
                                       "TELEMETRY_LOG_ADMIN"};

static int compare(const struct named_grant *a, const struct named_grant *b) {
    int order = a->kind - b->kind;
    if (order == 0) order = slice_compare(a->name, b->name);
    return order != 0 ? order : slice_compare(a->host, b->host);
}

static struct named_grant *find(const struct account *account, const struct named_grant *key) {
    for (uint32_t i = 0; i < account->named_count; i++)
        if (compare(&account->named[i], key) == 0) return &account->named[i];
    return NULL;
}

uint64_t named_grant_held(const struct account *account, const struct named_grant *key) {
    const struct named_grant *found = find(account, key);
    return found == NULL ? 0 : found->privileges;
}

void named_grant_add(struct account *account, const struct named_grant *grant,
                     struct arena *arena) {
    struct named_grant *found = find(account, grant);
    if (found != NULL) found->privileges |= grant->privileges;
    if (found != NULL || grant->privileges == 0) return;
    uint32_t place = account->named_count++;
    struct named_grant *all = arena_array(arena, struct named_grant, place + 1);
    if (place > 0) memcpy(all, account->named, place * sizeof *all);
    for (; place > 0 && compare(&all[place - 1], grant) > 0; place--) all[place] = all[place - 1];
    all[place] = *grant;
    account->named = all;
}

void named_grant_remove(struct account *account, const struct named_grant *grant) {
    struct named_grant *found = find(account, grant);
    if (found != NULL) found->privileges &= ~grant->privileges;
}

const char *named_grant_built_in(uint32_t place) {
    return place < ARRAY_COUNT(built_in) ? built_in[place] : NULL;
}

static void add_dynamic(struct account *account, const char *name, uint64_t privileges,
                        struct arena *arena) {
    const struct named_grant grant = {NAMED_DYNAMIC, slice_of_text(name), SLICE_EMPTY, privileges};
    named_grant_add(account, &grant, arena);
}

void named_grant_add_built_in(struct account *account, uint64_t privileges, struct arena *arena) {
    for (size_t i = 0; i < ARRAY_COUNT(built_in); i++)
        add_dynamic(account, built_in[i], privileges, arena);
}

uint32_t named_grant_list_dynamic(const struct account *account, struct arena *arena,
                                  const struct named_grant **list_out) {
    struct account all = {0};
    for (uint32_t i = 0; i < account->named_count; i++)
        if (account->named[i].kind == NAMED_DYNAMIC)
            named_grant_add(&all, &account->named[i], arena);
    for (enum privilege_place i = PRIVILEGE_STATIC_COUNT; i < PRIVILEGE_COUNT; i++) {
        const uint64_t option = (account_grantable(account) >> i & 1) != 0 ? PRIVILEGE(GRANT) : 0;
        if ((account->global >> i & 1) != 0)
            add_dynamic(&all, privilege_info(i)->text, NAMED_HELD | option, arena);
    }
    *list_out = all.named;
    return all.named_count;
}

uint64_t named_grant_unrestricted(const struct account *account, const struct slice *database) {
    uint64_t held = account->global;
    for (uint32_t i = account->named_count; i > 0; i--) {
        const struct named_grant *grant = &account->named[i - 1];
        if (grant->kind != NAMED_RESTRICTION) break;
        if (database == NULL || slice_equal(grant->name, *database)) held &= ~grant->privileges;
    }
    return held;
}
