/* base/fiber.h: fibers, which are coroutines with a stack of their own.
 *
 * fiber_resume runs a fiber until the fiber suspends or its entry function returns. A switch takes
 * about two dozen instructions and no system call. A fiber may resume another one. Each fiber
 * remembers its resumer, and returns there when it suspends. A fiber must always be resumed by the
 * same thread.
 *
 * A fiber keeps its memory in an arena and owns nothing else, so a suspended fiber can be discarded
 * without unwinding it. After fiber_abandon, its stack may be reused or unmapped. io/memory.c puts
 * a guard region below each stack.
 */
#ifndef BASE_FIBER_H
#define BASE_FIBER_H

#include "base/limits.h"
#include "base/machine.h"

/* The saved context of one side of a switch: the fiber itself, or its resumer. */
struct fiber_side {
    /* While this side is not running, its callee-saved registers are stored here. */
    void *stack_pointer;
    void *fake_stack;      /* AddressSanitizer's separate stack for the locals of this side. */
    void *thread_handle;   /* ThreadSanitizer's handle for this side. */
    const void *stack_low; /* The lowest address of the stack. */
    size_t stack_size;
};

struct fiber {
    struct machine machine;
    struct fiber_side own, resumer;
    void (*entry)(struct fiber *fiber, void *argument);
    void *argument;
};

/* Prepares a fiber without running it. The fiber borrows `stack` until it is done or abandoned.
 * stack_size must be at least FIBER_STACK_BYTES_MIN. The struct must not move afterwards. */
void fiber_open(struct fiber *fiber, void *stack, size_t stack_size,
                void (*entry)(struct fiber *fiber, void *argument), void *argument);
/* Runs the fiber. Returns true if it has suspended, and false if its entry function has returned. A
 * finished fiber must be opened again before it is reused. */
bool fiber_resume(struct fiber *fiber);
/* Suspends the calling fiber, and returns when it is resumed. */
void fiber_suspend(struct fiber *self);
/* Discards a fiber that is not running. No code on its stack runs again. */
void fiber_abandon(struct fiber *fiber);

/* Returns whether the fiber has neither finished nor been abandoned. */
bool fiber_is_live(const struct fiber *fiber);
/* Returns the free stack space in bytes, so that a recursion can stop in time. The caller must be
 * running on this fiber. */
size_t fiber_stack_left(const struct fiber *self);

#endif
