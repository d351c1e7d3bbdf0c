/* uring.c: the queues that an io_uring shares with the kernel. The C library has no functions for
 * its system calls.
 *
 * The kernel touches the queues only inside io_uring_enter (DEFER_TASKRUN). So they need no memory
 * barriers, and a completion interrupts no other system call of the thread.
 */
#include "io/disk/uring.h"

#include <linux/io_uring.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "io/file.h"

/* IORING_FEAT_MIN_TIMEOUT, which came with Linux 6.12 and is missing from Debian 12's headers. */
#define FEATURE_OF_6_12 (1u << 15)

struct uring {
    int fd;
    struct io_uring_params layout;
    uint8_t *queues;
    size_t queues_bytes;
    struct io_uring_sqe *request; /* The ring has one entry. */
    bool is_writing;
};

static uint32_t *uring_word(const struct uring *ring, uint32_t offset) {
    return (uint32_t *)(void *)(ring->queues + offset);
}

static void *uring_map(const struct uring *ring, size_t size, off_t offset) {
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, ring->fd, offset);
    if (memory == MAP_FAILED) die_no_memory("an io_uring");
    return memory;
}

struct uring *uring_open(int event_fd) {
    struct io_uring_params layout = {.flags =
                                         IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN};
    const int fd = (int)syscall(SYS_io_uring_setup, 1L, &layout);
    if (fd < 0) return NULL;
    if ((layout.features & FEATURE_OF_6_12) == 0 ||
        syscall(SYS_io_uring_register, (long)fd, (long)IORING_REGISTER_EVENTFD, &event_fd, 1L) !=
            0) {
        close(fd);
        return NULL;
    }
    struct uring *ring = calloc(1, sizeof *ring);
    if (ring == NULL) die_no_memory("an io_uring");
    ring->fd = fd;
    ring->layout = layout;
    ring->queues_bytes = MAX(layout.sq_off.array + layout.sq_entries * sizeof(uint32_t),
                             layout.cq_off.cqes + layout.cq_entries * sizeof(struct io_uring_cqe));
    ring->queues = uring_map(ring, ring->queues_bytes, IORING_OFF_SQ_RING);
    ring->request = uring_map(ring, sizeof *ring->request, IORING_OFF_SQES);
    return ring;
}

static long uring_enter(const struct uring *ring, long submit_count, long wait_count) {
    const long flags = submit_count == 0 ? IORING_ENTER_GETEVENTS : 0;
    return syscall(SYS_io_uring_enter, (long)ring->fd, submit_count, wait_count, flags, NULL, 0L);
}

void uring_close(struct uring *ring) {
    for (int32_t result; ring->is_writing && !uring_take(ring, &result);)
        (void)uring_enter(ring, 0, 1);
    munmap(ring->request, sizeof *ring->request);
    munmap(ring->queues, ring->queues_bytes);
    close(ring->fd);
    free(ring);
}

bool uring_write(struct uring *ring, int fd, uint64_t offset, struct slice bytes) {
    CHECK(!ring->is_writing && bytes.size <= INT32_MAX);
    uint32_t *tail = uring_word(ring, ring->layout.sq_off.tail);
    *ring->request = (struct io_uring_sqe){.opcode = IORING_OP_WRITE,
                                           .fd = fd,
                                           .off = offset,
                                           .addr = (uintptr_t)bytes.data,
                                           .len = (uint32_t)bytes.size,
                                           .rw_flags = RWF_NOWAIT};
    ++*tail;
    ring->is_writing = uring_enter(ring, 1, 0) == 1;
    *tail -= !ring->is_writing;
    return ring->is_writing;
}

bool uring_take(struct uring *ring, int32_t *result_out) {
    const struct io_cqring_offsets *places = &ring->layout.cq_off;
    uint32_t *head = uring_word(ring, places->head);
    if (!ring->is_writing) return false;
    (void)uring_enter(ring, 0, 0);
    if (*head == *uring_word(ring, places->tail)) return false;
    const struct io_uring_cqe *results = (const void *)(ring->queues + places->cqes);
    *result_out = results[*head % ring->layout.cq_entries].res;
    ++*head;
    ring->is_writing = false;
    return true;
}
