/* sim/core/backup_store.h: a backup store in memory, behind tool/backup/archive/archive.h.
 *
 * Each request is atomic (ARCHIVE-1). Before it, the store calls its client back, which may suspend
 * its fiber, and which decides whether the request or its reply is lost.
 */
#ifndef SIM_CORE_BACKUP_STORE_H
#define SIM_CORE_BACKUP_STORE_H

#include "tool/backup/archive/archive.h"

/* Zero it and set the arena, which keeps all objects that were ever written. */
struct backup_store {
    struct arena *arena;
    struct stored_object *objects;
    uint32_t count, capacity;
    uint64_t change_count;
};

enum store_fate { STORE_SERVES, STORE_LOSES_REQUEST, STORE_LOSES_REPLY };

struct backup_store_client {
    struct backup_store *store;
    enum store_fate (*on_request)(struct backup_store_client *client); /* NULL means no faults. */
};

/* The client must outlive the result, which archive_close frees. */
struct archive *backup_store_connect(struct backup_store_client *client);

#endif
