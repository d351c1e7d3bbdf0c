/* tests/unit/meta/fake_store.h: an in-memory configuration store that can lose changes or their
 * replies.
 *
 * Operations take effect, and complete, in the order in which they are submitted.
 */
#ifndef TESTS_UNIT_META_FAKE_STORE_H
#define TESTS_UNIT_META_FAKE_STORE_H

#include "wire/step.h"

struct fake_pair {
    /* Allocated with malloc. An empty value means that the key is absent. */
    struct slice key, value;
    uint64_t revision;
};
struct fake_completion {
    struct config_store_done done;
    /* An array from malloc. Its keys and values are valid until the store's next change. */
    struct config_store_pair *pairs;
};

/* The fault to inject into a change: none, losing its reply, or losing the change itself. */
enum fake_loss { LOSE_NOTHING, LOSE_ANSWER, LOSE_CHANGE };

struct fake_store {
    struct fake_pair *pairs;
    uint32_t pair_count, pair_capacity;
    uint64_t revision;
    struct fake_completion dones[64];
    uint32_t done_count;
    enum fake_loss loss;
    uint32_t lose_count; /* The number of upcoming changes to which `loss` applies. */
    uint64_t change_count, lost_count;
    bool is_full;       /* Changes fail with STATUS_FULL, but reads still work. */
    bool drops_replies; /* Operations take effect, but never complete. */
};

void fake_store_open(struct fake_store *store);
void fake_store_close(struct fake_store *store);
/* Executes the store operations among a step's effects. */
void fake_store_take(struct fake_store *store, const struct effects *effects);
/* Gets the next completion event, which is valid until the next call. Returns false if there is
 * none. */
bool fake_store_next(struct fake_store *store, struct event *event_out);
/* Discards the pending completions, as when the controller has crashed. */
void fake_store_forget(struct fake_store *store);
/* Returns the value of a key, which is empty if the key is absent. */
struct slice fake_store_value(const struct fake_store *store, const char *key);

#endif
