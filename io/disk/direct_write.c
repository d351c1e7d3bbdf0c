/* direct_write.c: submits synced appends to the kernel, and collects their outcomes. The
 * invariants are in direct_write.h. */
#include "io/disk/direct_write.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <unistd.h>

#include "io/disk/uring.h"
#include "io/file.h"

/* Some file systems decline every write. So this many in a row are followed by a rest. */
enum { DECLINED_COUNT_MAX = 4, RESTING_COUNT = 256 };

void direct_write_open(struct direct_write *direct, struct loop *loop,
                       void (*done)(struct direct_write *direct, enum direct_outcome outcome)) {
    *direct = (struct direct_write){.done = done, .loop = loop};
}

void direct_write_stop(struct direct_write *direct) {
    direct->is_refused = true;
    if (direct->ring == NULL) return;
    uring_close(direct->ring);
    loop_watch_close(&direct->doorbell);
    close(direct->doorbell.fd);
}

void direct_write_close(struct direct_write *direct) {
    free(direct->plain);
    free(direct->encrypted);
}

/* ---- whole pages ---- */

static uint64_t page_floor(uint64_t offset) { return offset - offset % DIRECT_PAGE_BYTES; }

/* Returns whether a write that begins or ends here can be extended to the page's boundary. */
static bool edge_is_known(const struct direct_write *direct, uint64_t offset) {
    return offset == page_floor(offset) ||
           (direct->has_page && direct->page_offset == page_floor(offset));
}

static uint8_t *buffer_take(uint8_t **buffer_io) {
    if (*buffer_io == NULL) *buffer_io = aligned_alloc(DIRECT_PAGE_BYTES, DIRECT_BYTES_MAX);
    if (*buffer_io == NULL) die_no_memory("a direct write");
    return *buffer_io;
}

bool direct_write_widen(struct direct_write *direct, struct file_range *range_io) {
    const uint64_t offset = range_io->offset, end = offset + range_io->bytes.size;
    const uint64_t first = page_floor(offset);
    const uint64_t size = page_floor(end + DIRECT_PAGE_BYTES - 1) - first;
    if (direct->is_refused || end == offset || size > DIRECT_BYTES_MAX) return false;
    if (!edge_is_known(direct, offset) || !edge_is_known(direct, end)) return false;
    uint8_t *pages = buffer_take(&direct->plain);
    if (direct->has_page && direct->page_offset >= first && direct->page_offset < first + size)
        memcpy(pages + (direct->page_offset - first), direct->page, DIRECT_PAGE_BYTES);
    memcpy(pages + (offset - first), range_io->bytes.data, range_io->bytes.size);
    *range_io = (struct file_range){first, slice_of(pages, size)};
    return true;
}

void direct_write_remember(struct direct_write *direct, struct file_range range) {
    if (range.bytes.size == 0) return;
    const uint64_t end = range.offset + range.bytes.size, last = page_floor(end - 1);
    const uint64_t from = MAX(range.offset, last);
    direct->has_page = edge_is_known(direct, from) && edge_is_known(direct, end);
    direct->page_offset = last;
    memcpy(direct->page + (from - last), range.bytes.data + (from - range.offset), end - from);
}

void direct_write_forget(struct direct_write *direct, uint64_t offset, uint64_t size) {
    if (offset < direct->page_offset + DIRECT_PAGE_BYTES && offset + size > direct->page_offset)
        direct->has_page = false;
}

/* ---- the write in flight ---- */

/* `result` is the number of bytes that were written, or a negated error number. */
static enum direct_outcome direct_write_end(struct direct_write *direct, int32_t result) {
    const bool is_whole = result == (int32_t)direct->size;
    errno = result < 0 ? -result : 0;
    direct->size = 0;
    direct->declined_count = is_whole ? 0 : (direct->declined_count + 1) % DECLINED_COUNT_MAX;
    if (!is_whole && direct->declined_count == 0) direct->resting_count = RESTING_COUNT;
    const bool may_repeat = result >= 0 || errno == EAGAIN || errno == EINVAL ||
                            errno == EOPNOTSUPP || errno == ENOMEM || errno == ENOSPC ||
                            errno == EDQUOT;
    return is_whole ? DIRECT_DURABLE : may_repeat ? DIRECT_DECLINED : DIRECT_FAILED;
}

static void direct_write_on_doorbell(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct direct_write *direct = CONTAINER_OF(watch, struct direct_write, doorbell);
    int32_t result;
    if (uring_take(direct->ring, &result)) direct->done(direct, direct_write_end(direct, result));
}

static bool doorbell_open(struct direct_write *direct) {
    const int fd = eventfd(0, EFD_CLOEXEC);
    if (fd < 0) return false;
    direct->ring = uring_open(fd);
    direct->is_refused = direct->ring == NULL;
    if (direct->is_refused)
        close(fd);
    else
        loop_doorbell_open(&direct->doorbell, direct->loop, fd, direct_write_on_doorbell);
    return !direct->is_refused;
}

void direct_write_await_earlier(int fd) {
    while (flock(fd, LOCK_EX) != 0 && errno == EINTR) {}
}

bool direct_write_lock(int fd) { return flock(fd, LOCK_SH | LOCK_NB) == 0; }

bool direct_write_is_worth_trying(struct direct_write *direct) {
    if (direct->resting_count == 0) return direct->ring != NULL || doorbell_open(direct);
    direct->resting_count--;
    return false;
}

bool direct_write_start(struct direct_write *direct, struct data_file file,
                        struct file_range pages) {
    CHECK(direct->size == 0 && direct->ring != NULL && pages.bytes.data == direct->plain);
    const uint8_t *bytes = pages.bytes.data;
    if (data_file_is_encrypted()) {
        data_file_encrypt(file, pages.offset, pages.bytes, buffer_take(&direct->encrypted));
        bytes = direct->encrypted;
    }
    direct->size = pages.bytes.size;
    if (uring_write(direct->ring, file.fd, pages.offset, slice_of(bytes, direct->size)))
        return true;
    (void)direct_write_end(direct, 0); /* Nothing was written, whatever the error is. */
    return false;
}
