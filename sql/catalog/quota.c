/* quota.c: the exemption of administrators from shares. */
#include "sql/catalog/quota.h"

#include "sql/catalog/account.h"
#include "sql/catalog/privilege.h"

bool quota_is_administrator(const struct holders *holders) {
    uint64_t held = 0;
    for (uint32_t i = 0; i < holders->count; i++) held |= holders->items[i]->global;
    return (held & (PRIVILEGE(CONNECTION_ADMIN) | PRIVILEGE(SUPER))) != 0;
}
