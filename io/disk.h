/* io/disk.h: asynchronous file I/O in one directory, done by a dedicated thread.
 *
 * A `struct disk` is one such thread. Files that must not wait for each other use separate ones,
 * even in the same directory. So fdatasync never blocks the event loop (D2). A failed write or sync
 * ends the process, because the redo log could no longer be trusted (D3). The exception is a write
 * that finds the disk full, which continues with space from the directory's reserve (D6).
 *
 * A name is a file in the directory, or "subdirectory/file" in a subdirectory that the caller has
 * created and checked. A name that ends in ".new" is not published yet, and DISK_JOB_LIST skips it.
 */
#ifndef IO_DISK_H
#define IO_DISK_H

#include "base/bytes.h"
#include "base/status.h"
#include "io/liveness.h"
#include "io/loop.h"
#include "io/mailbox.h"
#include "io/reserve.h"

struct disk;

#define DISK_NAME_BYTES_MAX 64

enum disk_job_kind {
    DISK_JOB_LIST, /* Lists the directory, and the subdirectories in `name`, as in "a:b". */
    DISK_JOB_READ, /* Reads up to `size` bytes at `offset`. */
    /* Writes `bytes` at `offset`. A missing file is created, and its directory is synced. */
    DISK_JOB_WRITE,
    DISK_JOB_WRITE_SYNC, /* Writes, and makes the file durable. */
    DISK_JOB_SYNC,
    DISK_JOB_PUBLISH, /* Syncs name.new, renames it to `name`, and syncs the directory. */
    DISK_JOB_REMOVE,  /* Removes `name` and name.new. */
    DISK_JOB_RESERVE, /* Resizes the directory's reserve (io/reserve.h) to `size` bytes. */
};

struct disk_entry {
    char name[DISK_NAME_BYTES_MAX];
    uint64_t size;
};

/* One disk operation. The caller fills in the fields before `status`, keeps the job until done() is
 * called, and then frees read_bytes and entries. A write may change `offset` and `bytes`. */
struct disk_job {
    struct mail mail;
    void (*done)(struct disk_job *job); /* Called on the loop's thread. */
    enum disk_job_kind kind;
    char name[DISK_NAME_BYTES_MAX];
    uint64_t offset, size;
    struct slice bytes;
    /* A write that may fail leaves `size` bytes in the reserve, and gives STATUS_FULL if it does
     * not fit then. Any other write waits until there is space. */
    bool may_fail;
    /* The result. A read, sync or publish gives STATUS_NOT_FOUND for a missing file, and
     * STATUS_CORRUPT for an unreadable one. */
    enum status status;
    uint8_t *read_bytes; /* The size_read bytes that were read, from malloc. */
    uint64_t size_read;
    struct disk_entry *entries; /* The files that were listed, from malloc. */
    uint32_t entry_count;
    struct reserve_state reserve; /* The result of DISK_JOB_RESERVE. */
    bool drops_cache;             /* It is private to disk.c. */
};

/* Starts a disk thread for an existing directory. The thread joins `liveness_page` unless that is
 * NULL. */
struct disk *disk_open(struct loop *loop, const char *directory,
                       struct liveness_page *liveness_page);
/* Finishes the submitted jobs without calling their done(), and stops the thread. */
void disk_close(struct disk *disk);
/* Queues a job. Jobs start in order, and a sync covers all earlier writes to its file. Only one
 * `struct disk` may write a file. Any of them may read it, or remove it once it is no longer
 * written. */
void disk_submit(struct disk *disk, struct disk_job *job);
/* Tries to do a small DISK_JOB_WRITE on the calling thread, without waiting for a sync that is in
 * progress. Returns true if the write is done, and done() is then not called. After false, the
 * caller must use disk_submit. It must not be used for a file that will be renamed. */
bool disk_write_inline(struct disk *disk, const struct disk_job *job);

/* ---- for other threads that may block ---- */

/* Call this after a failed open. If descriptors have run out, it waits a moment and returns true,
 * because the event loop will close connections. *has_logged_io starts as false. */
bool disk_awaits_descriptor(const char *directory, bool *has_logged_io);
/* Frees the space of an unlinked file in pieces (IO-DISK-5), and closes its writable descriptor. */
void disk_free_unlinked(int fd);

#endif
