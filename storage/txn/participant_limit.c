/* participant_limit.c: limits the memory that the transactions of one account keep in a store (M5).
 *
 * An account may grow while it has at most a multiple of the memory that no account has taken. This
 * is the dynamic threshold of Choudhury and Hahne (IEEE/ACM Transactions on Networking, 1998). The
 * share shrinks as more accounts become greedy, so some memory always stays free for the others.
 * It is checked before each request, so an account can exceed it by the work of one request.
 */
#include "base/planted.h"
#include "storage/rows/fragment_spill.h"
#include "storage/txn/run.h"
#include "wire/txn_limit.h"

enum {
    CAPACITY_PERCENT = 80, /* of the row memory that is not pinned */
    /* The multiples. An account's large transactions stop before its small ones. */
    LARGE_FACTOR = 2,
    SMALL_FACTOR = 8,
    SMALL_TXN_BYTES = 16 * KIB,
    SMALL_ACCOUNT_BYTES = 128 * KIB, /* An account with less is never refused. */
    LOCK_BYTES = 36,                 /* a lock and its share of the hash table */
    SEARCHED_REQUESTS_MAX = 256,     /* The search for waiters covers the oldest requests. */
    RELEASE_US = 1000000,  /* Requests wait while transactions of their account end this often. */
    REFUSAL_US = 10000000, /* how long the status shows a refusal */
};

/* ---- charges ---- */

/* Estimates the memory that only the transaction's end can free. A large transaction's rows and
 * their locks can leave for the disk (L11), and it waits for that (ROWS-MEMORY-6). */
static uint64_t txn_kept_bytes(const struct shard *shard, const struct shard_txn *txn) {
    const struct writer_slot *writer = writer_at(shard->writers, txn->slot);
    const uint64_t row_bytes = writer->bytes + writer->replaced_bytes;
    const uint64_t lock_bytes = lock_count_of(shard->locks, txn->slot) * LOCK_BYTES;
    const uint64_t written_lock_bytes = MIN(writer->write_count * LOCK_BYTES, row_bytes);
    uint64_t bytes = sizeof *txn + lock_bytes - MIN(lock_bytes, written_lock_bytes) +
                     lock_range_bytes_of(shard->locks, txn->slot) +
                     writer_kept_bytes(shard->fragments, txn->slot) +
                     MIN(row_bytes, memory_large_bytes(&shard->store->memory));
    const struct request *request = txn->suspended;
    if (request != NULL && request->ops == NULL && request->wait != REQUEST_MEMORY)
        bytes += message_size(request->message);
    return bytes;
}

static void charge_set(struct store_common *store, struct shard_txn *txn, uint64_t bytes) {
    store->accounts.bytes += bytes - txn->charged_bytes;
    txn->account->bytes += bytes - txn->charged_bytes;
    txn->charged_bytes = bytes;
}

void txn_charge(struct shard *shard, struct shard_txn *txn) {
    if (txn->account != NULL) charge_set(shard->store, txn, txn_kept_bytes(shard, txn));
}

void txn_leave_account(struct shard *shard, struct shard_txn *txn) {
    struct store_common *store = shard->store;
    struct store_account *account = txn->account;
    if (account == NULL) return;
    if (txn->charged_bytes > SMALL_TXN_BYTES) account->released_us = store->now_us;
    if (account->is_awaited) store->memory.compaction.room_count++;
    account->is_awaited = false;
    charge_set(store, txn, 0);
    store_accounts_leave(&store->accounts, account);
    txn->account = NULL;
}

/* ---- shares ---- */

static uint64_t capacity_bytes(const struct memory *memory) {
    const uint64_t pinned = MIN(memory->pinned_bytes, memory_pin_bytes(memory, MEMORY_PINS_MAX));
    return (memory_limit_bytes(memory) - pinned) / 100 * CAPACITY_PERCENT;
}

/* Returns whether the transaction stays small even if its request has to wait. */
static bool txn_stays_small(const struct run *run) {
    const struct message *message = run->message;
    const bool may_drop =
        message->header.kind == MESSAGE_WRITE && message->write.resend != RESEND_NEVER;
    const size_t bytes = may_drop ? 0 : message_size(message);
    return run->txn->charged_bytes + bytes <= SMALL_TXN_BYTES;
}

static bool txn_blocks_request(const struct shard *shard, const struct shard_txn *txn) {
    if (lock_count_of(shard->locks, txn->slot) == 0) return false;
    uint32_t count = 0;
    LIST_EACH(link, &shard->participants->requests.all) {
        const struct request *request = CONTAINER_OF(link, struct request, all_link);
        if (request->wait == REQUEST_LOCK &&
            lock_waits_for(shard->locks, request->writer_slot, txn->slot))
            return true;
        if (++count == SEARCHED_REQUESTS_MAX) break;
    }
    return false;
}

enum status txn_check_limit(struct run *run, uint64_t account_hash) {
    struct store_common *store = run->shard->store;
    struct shard_txn *txn = run->txn;
    if (txn->account == NULL) txn->account = store_accounts_enter(&store->accounts, account_hash);
    const struct store_account *account = txn->account;
    if (account->bytes <= SMALL_ACCOUNT_BYTES || PLANTED(IGNORE_SHARE)) return STATUS_OK;
    txn_charge(run->shard, txn);
    const uint64_t capacity = capacity_bytes(&store->memory);
    const uint64_t left = capacity - MIN(capacity, store->accounts.bytes - account->bytes);
    uint64_t share = left / (LARGE_FACTOR + 1) * LARGE_FACTOR;
    /* The waiters for a lock may have taken that share, and only its holder can release them. */
    if (account->bytes > share && (txn_stays_small(run) || txn_blocks_request(run->shard, txn)))
        share = left / (SMALL_FACTOR + 1) * SMALL_FACTOR;
    if (account->bytes <= share) return STATUS_OK;
    run->limit_detail = TXN_LIMIT_DETAIL | (uint32_t)(share / MIB);
    return STATUS_FULL;
}

bool txn_may_wait_for_share(const struct run *run) {
    if ((run->limit_detail & TXN_LIMIT_DETAIL) == 0) return false;
    struct store_account *account = run->txn->account;
    account->is_awaited = true;
    if (run->request == NULL || run->request->renewal_count == 0) return account->txn_count > 1;
    return run->shard->store->now_us < account->released_us + RELEASE_US;
}

/* ---- status ---- */

void txn_note_refusal(const struct run *run) {
    struct store_common *store = run->shard->store;
    if (run->exceeds_pins || (run->limit_detail & ROW_LIMIT_DETAIL)) return;
    store->refuses_until_us = store->now_us + REFUSAL_US;
}

bool participant_refuses_writes(const struct store_common *store) {
    const struct memory *memory = &store->memory;
    if (memory_eviction_is_futile(memory) && !memory_has_pages(memory, 1, MEMORY_GROW)) return true;
    /* A refusal no longer counts when the transactions that have caused it are over. */
    return store->now_us < store->refuses_until_us &&
           (memory_is_short(memory) || store->accounts.bytes > capacity_bytes(memory) / 2);
}
