/* io/disk/uring.h: a minimal io_uring of Linux, for one write at a time from an event loop.
 *
 * Linux's older asynchronous I/O would block the loop while the file system is frozen for a
 * snapshot. So would io_uring before Linux 6.12, and such kernels are therefore refused.
 */
#ifndef IO_DISK_URING_H
#define IO_DISK_URING_H

#include "base/bytes.h"

struct uring;

/* Returns a ring that only the calling thread may use, or NULL if the kernel or a sandbox offers
 * none. The kernel signals the eventfd when a write may have ended. */
struct uring *uring_open(int event_fd);
/* Waits for the write in flight, and frees the ring. */
void uring_close(struct uring *ring);
/* Starts a write that fails with EAGAIN where it would have to block. Returns false if it has not
 * started. The bytes must stay valid until its end. */
bool uring_write(struct uring *ring, int fd, uint64_t offset, struct slice bytes);
/* Returns whether the write has ended. Its result is a number of bytes, or a negated errno. */
bool uring_take(struct uring *ring, int32_t *result_out);

#endif
