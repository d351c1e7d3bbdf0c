/* storage/rows/version_private.h: the layout of write sets, shared by version.c, fragment*.c and
 * inspect.c. */
#ifndef STORAGE_ROWS_VERSION_PRIVATE_H
#define STORAGE_ROWS_VERSION_PRIVATE_H

#include "storage/rows/version.h"

/* One chunk of a transaction's write set, with its entries in the order of the writes. Most
 * transactions write few rows, so the first chunk is only one cache line. */
struct writer_chunk {
    uint32_t older, newer; /* handles of the neighbouring chunks */
    uint32_t count;        /* entries used */
    uint32_t room;
    struct writer_entry entries[];
};

enum { WRITER_CHUNK_ENTRIES_FIRST = 3, WRITER_CHUNK_ENTRIES = 63 };

static inline size_t writer_chunk_bytes(uint32_t room) {
    return sizeof(struct writer_chunk) + room * sizeof(struct writer_entry);
}
static_assert(sizeof(struct writer_entry) == 16, "63 entries and a header are 1024 bytes");

#define WRITER_CHUNK_BYTES                                                                         \
    (sizeof(struct writer_chunk) + WRITER_CHUNK_ENTRIES * sizeof(struct writer_entry))
#define VERSION_OLDER_SHIFT 28
#define VERSION_FLAGS_SHIFT 60

/* Returns the next entry of the write set in the order of the writes, or NULL at the end. Set
 * *chunk_io and *index_io to 0 before the first call. */
struct writer_entry *writer_entry_next(const struct writers *writers, uint32_t slot,
                                       uint32_t *chunk_io, uint32_t *index_io);
/* Moves the oldest entry of a COMMITTED writer's write set into entry_out. Returns NOT_FOUND if the
 * set is empty. */
MUST_USE enum status writer_take_oldest(struct writers *writers, uint32_t slot,
                                        struct writer_entry *entry_out);
/* Frees the write sets of all writers without touching their rows. It is used when the whole shard
 * is closed. */
void writers_abandon(struct writers *writers);

#endif
