/* named_grant.h: the grants of an account that are stored by name instead of as a bit of
 * privilege.def: further dynamic privileges, PROXY grants and partial revokes. */
#ifndef SQL_CATALOG_NAMED_GRANT_H
#define SQL_CATALOG_NAMED_GRANT_H

#include "sql/catalog/account.h"
#include "sql/catalog/privilege.h"

/* The values are stored in the dictionary. */
enum named_grant_kind {
    /* A dynamic privilege for a feature that Tessera lacks. Its name is in upper case. */
    NAMED_DYNAMIC,
    /* PROXY on an account. It allows nothing, as in MySQL while check_proxy_users is off. */
    NAMED_PROXY,
    /* A partial revoke, which lists the global privileges that do not apply in a database. */
    NAMED_RESTRICTION,
};
/* A grant of the first two kinds has this bit in `privileges`, and may have PRIVILEGE(GRANT). */
#define NAMED_HELD ((uint64_t)1)

struct named_grant {
    uint8_t kind; /* enum named_grant_kind */
    struct slice name, host;
    uint64_t privileges;
};

/* Returns the privileges of the account's entry that has the kind and the names of `key`, or 0. */
uint64_t named_grant_held(const struct account *account, const struct named_grant *key);
/* Adds grant->privileges to that entry. The account then borrows the names. */
void named_grant_add(struct account *account, const struct named_grant *grant, struct arena *arena);
void named_grant_remove(struct account *account, const struct named_grant *grant);

/* Returns one of the NAMED_DYNAMIC privileges that every MySQL 8.4 has, or NULL past the last. */
const char *named_grant_built_in(uint32_t place);
void named_grant_add_built_in(struct account *account, uint64_t privileges, struct arena *arena);
/* Lists all dynamic privileges of the account by name, including those of privilege.def, and
 * returns their number. */
uint32_t named_grant_list_dynamic(const struct account *account, struct arena *arena,
                                  const struct named_grant **list_out);
/* Returns the account's global privileges that apply in the database, or in all databases if
 * `database` is NULL. */
uint64_t named_grant_unrestricted(const struct account *account, const struct slice *database);

#endif
