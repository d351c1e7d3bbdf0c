/* storage/state/accounts.h: the memory that the open transactions of each account keep in a store
 * (M5). storage/txn/participant_limit.c computes the charges and enforces the shares. */
#ifndef STORAGE_STATE_ACCOUNTS_H
#define STORAGE_STATE_ACCOUNTS_H

#include "base/map.h"

struct store_account {
    uint64_t hash, bytes;
    uint32_t txn_count;
    bool is_awaited;      /* A request waits until the account has less. */
    uint64_t released_us; /* When a transaction with a noticeable charge has last ended. */
};

/* An account exists while it has transactions. The one that was last entered stays, so that a
 * series of short transactions allocates nothing. */
struct store_accounts {
    struct map by_hash;
    struct store_account *recent;
    uint64_t bytes; /* of all accounts */
};

void store_accounts_open(struct store_accounts *accounts, struct chunk_source *source);
void store_accounts_close(struct store_accounts *accounts);
/* These add a transaction to an account, and remove one that has no charge left. */
struct store_account *store_accounts_enter(struct store_accounts *accounts, uint64_t hash);
void store_accounts_leave(struct store_accounts *accounts, struct store_account *account);

#endif
