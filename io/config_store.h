/* io/config_store.h: the controller's key-value store with compare-and-set, on SQLite.
 *
 * Only one process can have the database open. A separate thread executes the jobs, and their
 * results arrive through the event loop. A change that returns STATUS_OK is durable.
 */
#ifndef IO_CONFIG_STORE_H
#define IO_CONFIG_STORE_H

#include "base/arena.h"
#include "base/status.h"
#include "io/loop.h"
#include "io/mailbox.h"

struct config_store;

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
     * STATUS_FULL if the disk is full, and STATUS_UNAVAILABLE for other errors of SQLite. Nothing
     * was changed in those cases. */
    enum status status;
    uint64_t revision; /* The store's revision after the job. */
};

/* Opens the database, and creates it if it is missing. Returns STATUS_CORRUPT if the file is not
 * such a database, and STATUS_BUSY if another process has it open. It can also return STATUS_DENIED
 * and STATUS_FULL. */
MUST_USE enum status config_store_open(struct loop *loop, const char *path,
                                       struct config_store **store_out);
/* Finishes the submitted jobs without calling their done(), and closes the store. */
void config_store_close(struct config_store *store);
void config_store_submit(struct config_store *store, struct config_job *job);

#endif
