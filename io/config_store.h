/* io/config_store.h: the controller's key-value store with compare-and-set.
 *
 * The interface has two implementations. config_store.c keeps the pairs in a SQLite database, which
 * only one process can have open. server/etcd/etcd_store.h keeps them in etcd, where several
 * controllers share them. Results arrive through the event loop. Reads are linearizable, and a
 * change that returns STATUS_OK is durable. Revisions grow, but may have gaps.
 */
#ifndef IO_CONFIG_STORE_H
#define IO_CONFIG_STORE_H

#include "base/arena.h"
#include "base/status.h"
#include "io/loop.h"
#include "io/mailbox.h"

enum config_job_kind { CONFIG_READ, CONFIG_CHANGE };

struct config_pair {
    struct slice key, value; /* In a change, an empty value deletes the key. */
    /* A read returns the revision of the key's last change. In a change, this is the expected
     * revision, where 0 means that the key must be absent and UINT64_MAX accepts any. */
    uint64_t revision;
};

/* The caller fills in the fields before the results, and keeps the job until done() is called. The
 * pairs that done() receives are valid until it returns. */
struct config_job {
    struct mail mail;
    void (*done)(struct config_job *job, const struct config_pair *pairs, uint32_t pair_count);
    enum config_job_kind kind;
    struct slice prefix;       /* CONFIG_READ returns all keys with this prefix. */
    struct config_pair *pairs; /* CONFIG_CHANGE writes these pairs atomically. */
    uint32_t pair_count;
    /* The result. A change returns STATUS_INVALID if an expected revision did not match,
     * STATUS_FULL if the disk is full, STATUS_TOO_LARGE if it exceeds etcd's limits, and
     * STATUS_UNAVAILABLE for other errors. Nothing was changed in those cases. After
     * STATUS_UNKNOWN_OUTCOME, the change may have been made, and it may still be made later. */
    enum status status;
    uint64_t revision; /* The store's revision after the job. */
};

/* An implementation embeds this, and fills it in when it is opened. */
struct config_store {
    void (*submit)(struct config_store *store, struct config_job *job);
    void (*close)(struct config_store *store);
};

/* Starts a job. Its done() is never called before this function has returned. */
static inline void config_store_submit(struct config_store *store, struct config_job *job) {
    CHECK(job->done != NULL);
    store->submit(store, job);
}
/* Closes the store. It does not call done() for the jobs in progress, which may still take effect.
 */
static inline void config_store_close(struct config_store *store) { store->close(store); }

/* Opens a store on a SQLite database, and creates the file if it is missing. Returns STATUS_CORRUPT
 * if the file is not such a database, and STATUS_BUSY if another process has it open. It can also
 * return STATUS_DENIED and STATUS_FULL. */
MUST_USE enum status config_store_open(struct loop *loop, const char *path,
                                       struct config_store **store_out);

#endif
