/* io/background.h: lets a thread with long work leave the processor to short work.
 *
 * A low priority cannot do that. It counts only within a session or a cgroup, it does not shorten a
 * time slice that has begun, and a thread without privileges cannot raise it again when its work
 * becomes urgent. So the thread runs in quanta, like the long work of an event loop.
 *
 *   (BACKGROUND-1) A paced thread sleeps after each SCHEDULER_QUANTUM_US of CPU time. It has the
 *       policy SCHED_BATCH, so it preempts no other thread when it wakes.
 *   (BACKGROUND-2) It does not sleep while it has had less than a fifth of the recent time. It then
 *       competes on equal terms, so neither clients nor other programs can starve it.
 *
 * All functions concern the calling thread, which is unpaced at first.
 */
#ifndef IO_BACKGROUND_H
#define IO_BACKGROUND_H

#include "base/check.h"

enum background_pace {
    BACKGROUND_UNPACED,
    BACKGROUND_YIELDING, /* The sleeps are as short as the kernel allows. */
    BACKGROUND_RESTING,  /* The thread runs for at most two fifths of the time. */
};

/* Begins a piece of work. The time for which the thread was idle does not count as starvation. */
void background_begin(enum background_pace pace);
/* Sets the pace, and sleeps if a quantum is over. The caller must hold no lock. */
void background_yield(enum background_pace pace);

#endif
