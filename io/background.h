/* io/background.h: lets a thread with long work leave the processor and the disk to short work.
 *
 * A low priority cannot do that. It counts only within a session or a cgroup, it does not shorten a
 * time slice that has begun, and a thread without privileges cannot raise it again when its work
 * becomes urgent. So the thread runs in quanta, like the long work of an event loop.
 *
 *   (BACKGROUND-1) A paced thread sleeps after each SCHEDULER_QUANTUM_US of CPU time. It has the
 *       policy SCHED_BATCH, so it preempts no other thread when it wakes.
 *   (BACKGROUND-2) It does not sleep while it has had less than a fifth of the recent time, or a
 *       twelfth if it backs off. It then competes on equal terms, so neither clients nor other
 *       programs can starve it.
 *   (BACKGROUND-3) A writer has at most two pieces of a file outstanding. A sync of the redo log
 *       would otherwise wait until the device has written the whole file.
 *   (BACKGROUND-4) A thread that backs off sleeps longer while it wakes late. Short sleeps would
 *       keep it runnable on a crowded host, and many such threads would outnumber the event loops.
 *
 * All functions concern the calling thread, which is unpaced at first.
 */
#ifndef IO_BACKGROUND_H
#define IO_BACKGROUND_H

#include "base/check.h"

enum background_pace {
    BACKGROUND_UNPACED,
    BACKGROUND_YIELDING,    /* The sleeps are as short as the kernel allows. */
    BACKGROUND_BACKING_OFF, /* They are as short while a processor is free (BACKGROUND-4). */
    BACKGROUND_RESTING,     /* The thread backs off, and runs for at most two fifths of the time. */
};

/* Begins a piece of work. The time for which the thread was idle does not count as starvation. */
void background_begin(enum background_pace pace);
/* Sets the pace, and sleeps if a quantum is over. The caller must hold no lock. */
void background_yield(enum background_pace pace);

/* Returns the size of a piece. That of a paced thread is small, which costs it some bandwidth. */
size_t background_piece_bytes(void);
/* Waits for the file's previous writeback, and begins that of its dirty pages from `offset` on
 * (BACKGROUND-3). This makes nothing durable. Returns false with errno set on failure. The caller
 * must treat that as a failed sync, because the kernel will not report the error to fsync again. */
MUST_USE bool background_write_back(int fd, uint64_t offset);

#endif
