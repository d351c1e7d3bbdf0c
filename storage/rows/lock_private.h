/* storage/rows/lock_private.h: the structures of the lock table, which lock.c, lock_queue.c,
 * range_lock.c and wait_graph.c share.
 */
#ifndef STORAGE_ROWS_LOCK_PRIVATE_H
#define STORAGE_ROWS_LOCK_PRIVATE_H

#include "base/deadline.h"
#include "storage/rows/lock.h"

#define OWNER_NONE  UINT32_MAX
#define RANGE_LISTS 64

/* How the owner came by a lock. It decides whether the lock may be released early. */
enum holding_origin {
    HOLDING_NEW,       /* one request has asked for it */
    HOLDING_REQUESTED, /* a second request has asked for it, and may rely on it */
    HOLDING_UNCLAIMED, /* a wait has been granted it, and the request has yet to ask again */
    HOLDING_UPGRADED,  /* it was shared until a tentative request made it exclusive */
};

/* What its owner knows of a lock: the second half of a claim, or of a lone lock. */
struct lock_holding {
    uint32_t owner;
    uint32_t next, previous; /* granted ones of the owner */
    uint8_t mode;            /* enum lock_mode */
    uint8_t origin : 2;      /* enum holding_origin */
    uint8_t round_tag : 6;   /* a hash of the lock round in which it was granted; 0: none */
    uint8_t is_written : 1;  /* lock_note_written */
    uint8_t was_shared : 1;  /* it became exclusive by an upgrade */
    uint8_t is_lone;
};

/* Lone: its only holder is in its cell. Else two lists of claims. Cells of 32 bytes in the store's
 * memory, named by handles. */
struct lock {
    uint64_t key_hash;
    uint32_t table_id;
    uint32_t next; /* in the bucket */
    union {
        struct lock_holding holding; /* lone */
        struct {
            uint32_t granted_first;
            uint32_t waiting_first, waiting_last;
            uint32_t granted_count; /* below LOCK_OWNERS_MAX: its last byte is that of is_lone */
        };
    };
};
static_assert(sizeof(struct lock) == 32, "two locks a cache line");
#define LOCK_OWNERS_MAX (1u << 24)

/* What one owner has of one lock, or waits for. */
struct lock_claim {
    uint32_t lock;
    uint32_t next, previous; /* granted or waiting ones of the lock */
    uint32_t upgrades;       /* waiting: the owner's granted claim, or MEMORY_NONE */
    struct lock_holding holding;
};
static_assert(sizeof(struct lock_claim) == 32, "as large as a lock: the one becomes the other");
static_assert(offsetof(struct lock, holding) == MEMORY_UNIT_BYTES &&
                  offsetof(struct lock_claim, holding) == MEMORY_UNIT_BYTES,
              "holding_at finds it without knowing which it is");

/* By writer slot. */
struct lock_owner {
    uint32_t first;   /* newest holding: a granted claim or a lone lock */
    uint32_t count;   /* holdings */
    uint32_t waiting; /* MEMORY_NONE: it does not wait */
    uint32_t weight;  /* of the request that waits */
    /* wait_graph.c: the last search that reached this owner, and the waiter that it came from */
    uint32_t mark, reached_from;
    uint32_t lock_mark; /* the last search that looked at the lock whose first waiter this is */
    uint64_t wait_id;
    uint64_t since_us; /* of the wait */
    uint64_t cookie;
    uint32_t grant_next, grant_previous; /* OWNER_NONE; in the list of grants not yet taken */
    bool has_grant;
    struct deadline deadline;
    /* range_lock.c: newest of its ranges; how many; beyond which they are joined */
    uint32_t range_first, range_count, range_max;
    uint64_t gate; /* 0: it has none (RANGE-LOCK-2) */
    /* While lock_round is not 0, all holdings but the oldest final_count are tentative. */
    uint32_t lock_round, final_count;
    uint32_t retract_next; /* the holding at which lock_retract goes on; or MEMORY_NONE */
};

struct lock_buckets {
    uint32_t *array; /* handles of locks */
    uint32_t cell;   /* that the array is in; MEMORY_NONE: it is the first one, in the arena */
    uint32_t count;
};

struct lock_table {
    struct memory *memory;
    struct lock_owner *owners;
    uint32_t owner_count;
    uint32_t waiting_count;
    uint64_t lock_count;
    struct lock_buckets buckets;
    struct lock_buckets old; /* while the table grows: buckets >= moved_count are still there */
    uint32_t moved_count;
    uint32_t grant_first, grant_last;
    uint64_t wait_id_last;
    uint32_t mark_last;
    uint32_t *reached; /* of wait_graph.c: owner_count entries */
    uint64_t visit_count;
    struct deadline_heap deadlines;
    uint32_t range_sets[RANGE_LISTS]; /* range_lock.c, by table; MEMORY_NONE: no range is there */
    uint64_t gate_last;
};

static inline struct lock *lock_at(const struct lock_table *table, uint32_t lock) {
    return memory_at(table->memory, lock);
}
static inline struct lock_claim *claim_at(const struct lock_table *table, uint32_t claim) {
    return memory_at(table->memory, claim);
}
/* Of a granted or waiting claim, or a lone lock. */
static inline struct lock_holding *holding_at(const struct lock_table *table, uint32_t cell) {
    return memory_at(table->memory, cell + 1);
}
static inline struct lock_owner *owner_at(const struct lock_table *table, uint32_t owner) {
    CHECK(owner < table->owner_count);
    return &table->owners[owner];
}

static inline uint32_t *bucket_in(const struct lock_buckets *buckets, struct lock_name name) {
    CHECK(buckets->count > 0);
    uint32_t number = (uint32_t)(name.key_hash >> 32) + name.table_id * 0x9e3779b9u;
    return &buckets->array[number & (buckets->count - 1)];
}

static inline uint32_t *bucket_of(const struct lock_table *table, struct lock_name name) {
    CHECK(table->moved_count <= table->old.count);
    if (table->old.count > 0) {
        uint32_t *bucket = bucket_in(&table->old, name);
        if (bucket - table->old.array >= table->moved_count) return bucket; /* LOCK-6 */
    }
    return bucket_in(&table->buckets, name);
}

/* Returns the lock of that name, or MEMORY_NONE. */
static inline uint32_t lock_find(const struct lock_table *table, struct lock_name name) {
    uint32_t at = *bucket_of(table, name);
    while (at != MEMORY_NONE) {
        const struct lock *lock = lock_at(table, at);
        if (lock->key_hash == name.key_hash && lock->table_id == name.table_id) return at;
        CHECK(lock->next != at);
        at = lock->next;
    }
    return MEMORY_NONE;
}

/* Returns the cell with the owner's holding of the lock, or MEMORY_NONE. The cell is in the lock's
 * list and in the owner's. Walking both at once costs only the shorter one, which matters for a row
 * that thousands share. */
static inline uint32_t granted_find(const struct lock_table *table, uint32_t lock, uint32_t owner) {
    const struct lock *here = lock_at(table, lock);
    if (here->holding.is_lone) return here->holding.owner == owner ? lock : MEMORY_NONE;
    uint32_t at = here->granted_first, own = owner_at(table, owner)->first;
    while (at != MEMORY_NONE && own != MEMORY_NONE) {
        if (claim_at(table, at)->holding.owner == owner) return at;
        if (!holding_at(table, own)->is_lone && claim_at(table, own)->lock == lock) return own;
        at = claim_at(table, at)->next;
        own = holding_at(table, own)->next;
    }
    return MEMORY_NONE;
}

/* ---- lock.c ---- */

/* Adds the claim to the holders of its lock and to the holdings of its owner. */
void lock_add_holder(struct lock_table *table, uint32_t claim);
/* Called after a claim has left the lock. Grants the first waiting claims as far as they are
 * compatible with the holders (LOCK-5), and frees the lock if it has no claim left. */
void lock_advance(struct lock_table *table, uint32_t lock);

/* ---- lock_queue.c ---- */

/* Puts the claim into the queue of its lock and arms the request's deadline. */
void lock_queue_wait(struct lock_table *table, uint32_t claim, const struct lock_request *wanted);
/* Makes the waiting claim a granted one. An upgrade makes its owner's S claim X instead. */
void lock_queue_grant(struct lock_table *table, uint32_t claim);

/* ---- range_lock.c ---- */

/* Releases up to *budget of the owner's ranges, and takes them off it; true when none is left. */
bool range_release(struct lock_table *table, uint32_t owner, uint32_t *budget);

/* Releases up to *budget of the ranges that the owner locked in its current round, and counts them
 * off the budget. Returns true when none is left. */
bool range_retract(struct lock_table *table, uint32_t owner, uint32_t *budget);
/* Whether the lock is the gate that the owner holds for its ranges. */
bool range_is_gate_of(const struct lock_table *table, uint32_t owner, struct lock_name name);
/* Lets the writers that wait for the owner's ranges look again, because some ranges are gone. */
void range_reopen_gate(struct lock_table *table, uint32_t owner);

#endif
