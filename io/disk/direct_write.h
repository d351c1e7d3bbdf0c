/* io/disk/direct_write.h: synced appends that the event loop hands to the device without a thread.
 *
 * It uses an io_uring on a descriptor with O_DIRECT and O_DSYNC. That saves the page
 * cache's work, and the two wakeups of a disk thread. loop_end.c decides which writes go this way.
 *
 *   (DIRECT-WRITE-1) A write covers whole pages inside the file. Otherwise ext4 would decline
 *       it, and a disk with large sectors would refuse it. The other bytes of its
 *       pages are stored again with their old values, so a torn write cannot damage them.
 *   (DIRECT-WRITE-2) The kernel declines a write for which it would have to block (RWF_NOWAIT), as
 *       for cached pages or a frozen file system. The caller then uses its thread.
 *   (DIRECT-WRITE-3) If O_DIRECT or the ring is refused, it is not asked for again.
 *   (DIRECT-WRITE-4) A write may outlive a killed process. Its descriptor therefore holds a lock,
 *       for which the next process waits before it reads or writes the file.
 */
#ifndef IO_DISK_DIRECT_WRITE_H
#define IO_DISK_DIRECT_WRITE_H

#include "io/data_file.h"
#include "io/loop.h"

enum { DIRECT_PAGE_BYTES = 4096, DIRECT_BYTES_MAX = 128 << 10 };

enum direct_outcome {
    DIRECT_DURABLE,
    DIRECT_DECLINED, /* The write must be repeated in another way. */
    DIRECT_FAILED,   /* The disk has failed, and errno says how. */
};

struct direct_write {
    void (*done)(struct direct_write *direct, enum direct_outcome outcome);
    struct loop *loop;
    struct loop_watch doorbell;
    struct uring *ring; /* It is NULL until the first write. */
    uint8_t *plain, *encrypted;
    size_t size; /* of the write in flight */
    /* The last page of the last synced write, if all of its bytes are known. */
    uint8_t page[DIRECT_PAGE_BYTES];
    uint64_t page_offset;
    bool has_page, is_refused;
    uint32_t declined_count, resting_count;
};

/* Bytes, and their place in a file. */
struct file_range {
    uint64_t offset;
    struct slice bytes;
};

void direct_write_open(struct direct_write *direct, struct loop *loop,
                       void (*done)(struct direct_write *direct, enum direct_outcome outcome));
/* Waits for the write in flight, whose outcome stays unknown, and refuses all later ones. */
void direct_write_stop(struct direct_write *direct);
/* Frees the widened pages, after direct_write_stop. */
void direct_write_close(struct direct_write *direct);

/* Extends a write to whole pages, which stay valid until the next call. Returns false if the other
 * bytes of those pages are unknown, or if the write is too large. */
bool direct_write_widen(struct direct_write *direct, struct file_range *range_io);
/* These keep track of the file's last page. Every write must be passed to one of them, in order. */
void direct_write_remember(struct direct_write *direct, struct file_range range);
void direct_write_forget(struct direct_write *direct, uint64_t offset, uint64_t size);

/* Waits until no write of an earlier process can reach this file any more (DIRECT-WRITE-4). */
void direct_write_await_earlier(int fd);
/* Takes the lock that such a descriptor must hold, and returns whether it has succeeded. */
bool direct_write_lock(int fd);

/* Returns whether to try the next write, which is pointless after many that were declined. */
bool direct_write_is_worth_trying(struct direct_write *direct);
/* Starts a widened write to a file with O_DIRECT and O_DSYNC. Returns false if it is declined at
 * once, and otherwise done() will be called. Only one write may be in flight. */
bool direct_write_start(struct direct_write *direct, struct data_file file,
                        struct file_range pages);

#endif
