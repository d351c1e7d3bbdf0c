/* accounts.c: the table of the accounts that have open transactions in a store. */
#include "storage/state/accounts.h"

void store_accounts_open(struct store_accounts *accounts, struct chunk_source *source) {
    *accounts = (struct store_accounts){0};
    map_open(&accounts->by_hash, source);
}

void store_accounts_close(struct store_accounts *accounts) {
    struct chunk_source *source = accounts->by_hash.source;
    struct store_account *account;
    for (uint64_t cursor = 0; (account = map_next(&accounts->by_hash, &cursor, NULL)) != NULL;)
        source->give(source, account, sizeof *account);
    map_close(&accounts->by_hash);
}

static void forget_if_unused(struct store_accounts *accounts, struct store_account *account) {
    if (account == NULL || account->txn_count > 0 || account == accounts->recent) return;
    CHECK(account->bytes == 0);
    map_remove(&accounts->by_hash, account->hash);
    accounts->by_hash.source->give(accounts->by_hash.source, account, sizeof *account);
}

struct store_account *store_accounts_enter(struct store_accounts *accounts, uint64_t hash) {
    struct store_account *before = accounts->recent, *account = before;
    if (before == NULL || before->hash != hash) account = map_find(&accounts->by_hash, hash);
    if (account == NULL) {
        account = accounts->by_hash.source->take(accounts->by_hash.source, sizeof *account);
        *account = (struct store_account){.hash = hash};
        map_put(&accounts->by_hash, hash, account);
    }
    account->txn_count++;
    accounts->recent = account;
    forget_if_unused(accounts, before);
    return account;
}

void store_accounts_leave(struct store_accounts *accounts, struct store_account *account) {
    account->txn_count--;
    forget_if_unused(accounts, account);
}
