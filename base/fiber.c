/* fiber.c: the states of a fiber, and stack switches with the annotations that sanitizers need.
 *
 *                     resume                 resume
 *      READY ------------------> RUNNING <------------> SUSPENDED
 *        |                          |        suspend        |
 *        | abandon                  | entry returns         | abandon
 *        v                          v                       v
 *    ABANDONED                    DONE                  ABANDONED
 *
 *   (FIBER-1) A fiber that is not running has its registers saved on top of its own stack, and
 *       own.stack_pointer points at them. While it runs, the same holds for its resumer and
 *       resumer.stack_pointer.
 *   (FIBER-2) A fiber that resumes another one stays RUNNING, so it cannot be resumed itself.
 *   - No instrumented function may be entered or left between a sanitizer annotation and the
 *     switch. The wrappers are therefore inlined, and the switch is written in assembly
 *     (fiber_switch.S).
 *
 * The first switch finds a new stack in this form. Stacks grow downwards.
 *
 *      low                                                     high
 *      | free ...                 | saved registers | entry | 0 |
 *                                 ^own.stack_pointer
 */
#include "base/fiber.h"

#include "base/sanitize.h"

enum { READY, RUNNING, SUSPENDED, DONE, ABANDONED };

static const struct machine_state states[] = {
    [READY] = {"ready", TO(RUNNING) | TO(ABANDONED)},
    [RUNNING] = {"running", TO(SUSPENDED) | TO(DONE)},
    [SUSPENDED] = {"suspended", TO(RUNNING) | TO(ABANDONED)},
    [DONE] = {"done", 0},
    [ABANDONED] = {"abandoned", 0},
};

/* Saves the callee-saved registers and the floating-point modes on the current stack, stores the
 * stack pointer in *save, and restores the same state from the stack `load`. It is defined in
 * fiber_switch.S. */
void fiber_switch(void **save, void *load);
/* Builds the frame that fiber_switch would have left on the stack that ends at `high`, so that the
 * first switch to it calls fiber_begin(fiber). `high` must be aligned to 16. Returns the stack
 * pointer. */
void *fiber_prepare(void *high, struct fiber *fiber);
/* The first function on each fiber. Only the assembly code calls it. */
_Noreturn void fiber_begin(struct fiber *fiber);

void fiber_open(struct fiber *fiber, void *stack, size_t stack_size,
                void (*entry)(struct fiber *fiber, void *argument), void *argument) {
    CHECK(stack != NULL && entry != NULL);
    CHECK(stack_size >= FIBER_STACK_BYTES_MIN);
    *fiber = (struct fiber){.entry = entry, .argument = argument};
    machine_open(&fiber->machine, states, READY);
    fiber->own.stack_low = stack;
    fiber->own.stack_size = stack_size;
    fiber->own.thread_handle = sanitize_fiber_create();
    uintptr_t high = ((uintptr_t)stack + stack_size) & ~(uintptr_t)15;
    fiber->own.stack_pointer = fiber_prepare((void *)high, fiber);
}

/* Switches from the running side to the other one. Returns when the other side switches back. */
static inline __attribute__((always_inline)) void fiber_switch_sides(struct fiber_side *from,
                                                                     struct fiber_side *to) {
    sanitize_stack_start(&from->fake_stack, to->stack_low, to->stack_size);
    sanitize_fiber_switch(to->thread_handle);
    /* Saves the registers on the stack that is being left (FIBER-1). */
    fiber_switch(&from->stack_pointer, to->stack_pointer);
}

bool fiber_resume(struct fiber *fiber) {
    /* The state machine fails a CHECK here if the fiber is running already (FIBER-2). */
    machine_move(&fiber->machine, RUNNING);
    fiber->resumer.thread_handle = sanitize_fiber_current();
    fiber_switch_sides(&fiber->resumer, &fiber->own);
    sanitize_stack_finish(fiber->resumer.fake_stack, NULL, NULL);
    if (fiber->machine.state == SUSPENDED) return true;
    CHECK(fiber->machine.state == DONE);
    sanitize_fiber_destroy(fiber->own.thread_handle);
    return false;
}

/* Tells AddressSanitizer that a switch to this fiber is complete. It records the bounds of the
 * resumer's stack each time, because the resumer can change. */
static void fiber_arrive(struct fiber *self) {
    CHECK(self->machine.state == RUNNING);
    sanitize_stack_finish(self->own.fake_stack, &self->resumer.stack_low,
                          &self->resumer.stack_size);
}

void fiber_suspend(struct fiber *self) {
    CHECK(fiber_stack_left(self) > 0);
    machine_move(&self->machine, SUSPENDED);
    fiber_switch_sides(&self->own, &self->resumer);
    fiber_arrive(self);
}

_Noreturn void fiber_begin(struct fiber *fiber) {
    fiber_arrive(fiber);
    fiber->entry(fiber, fiber->argument);
    machine_move(&fiber->machine, DONE);
    sanitize_stack_start(NULL, fiber->resumer.stack_low, fiber->resumer.stack_size);
    sanitize_fiber_switch(fiber->resumer.thread_handle);
    fiber_switch(&fiber->own.stack_pointer, fiber->resumer.stack_pointer);
    UNREACHABLE();
}

/* Frees the separate stack that AddressSanitizer keeps for a fiber's locals. AddressSanitizer frees
 * it only when a stack is left for good, so this function pretends to enter the fiber and to leave
 * it. The function is not instrumented, because its own locals must not be on such a stack. */
static __attribute__((no_sanitize_address, noinline)) void fiber_drop_fake(struct fiber *fiber) {
    sanitize_stack_start(&fiber->resumer.fake_stack, fiber->own.stack_low, fiber->own.stack_size);
    sanitize_stack_finish(fiber->own.fake_stack, &fiber->resumer.stack_low,
                          &fiber->resumer.stack_size);
    sanitize_stack_start(NULL, fiber->resumer.stack_low, fiber->resumer.stack_size);
    sanitize_stack_finish(fiber->resumer.fake_stack, NULL, NULL);
}

void fiber_abandon(struct fiber *fiber) {
    if (fiber->machine.state == SUSPENDED) fiber_drop_fake(fiber);
    machine_move(&fiber->machine, ABANDONED);
    sanitize_fiber_destroy(fiber->own.thread_handle);
    /* Clear the red zones (poisoned bytes around locals) that AddressSanitizer left in the
     * abandoned frames, so that the stack can be reused. */
    sanitize_unpoison(fiber->own.stack_low, fiber->own.stack_size);
}

bool fiber_is_live(const struct fiber *fiber) {
    return fiber->machine.state != DONE && fiber->machine.state != ABANDONED;
}

size_t fiber_stack_left(const struct fiber *self) {
    CHECK(self->machine.state == RUNNING);
    uintptr_t low = (uintptr_t)self->own.stack_low, here = (uintptr_t)__builtin_frame_address(0);
    CHECK(here > low && here < low + self->own.stack_size);
    return here - low;
}
