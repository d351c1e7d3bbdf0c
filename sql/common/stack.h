/* sql/common/stack.h: the check that keeps a statement from overrunning its fiber's stack.
 *
 *   high | checked recursion ...  | reserve: one walk of a tree, libraries | guard region | low
 *                                 ^ floor
 *
 *   (STACK-1) A recursion whose depth is not bounded by one tree checks the stack at each level and
 *       fails with ER_STACK_OVERRUN_NEED_MORE (1436) below the floor. The binder, the planner,
 *       operators and stored programs do so. They share one stack, so their depths cannot add up
 *       unnoticed.
 *   (STACK-2) A recursion that only descends a tree needs no check, because every kind of tree has
 *       its depth measured and limited where it is built, and the reserve covers the deepest one.
 *       The evaluator, the printers and the rewrite rules rely on this.
 *
 * tests/lint/recursion.py finds the recursions in the source and lists the kinds of trees.
 */
#ifndef SQL_COMMON_STACK_H
#define SQL_COMMON_STACK_H

#include "base/wait.h"
#include "sql/common/error.h"

/* Returns the lowest stack address at which a checked recursion may continue. Without a waiter
 * there is no fiber, and so no limit. */
static inline uintptr_t stack_floor(const struct waiter *waiter) {
    return waiter == NULL ? 0 : (uintptr_t)waiter->fiber->own.stack_low + FIBER_STACK_RESERVE_BYTES;
}

static inline bool stack_is_below(uintptr_t floor) {
    return (uintptr_t)__builtin_frame_address(0) < floor;
}

/* Sets ER_STACK_OVERRUN_NEED_MORE (1436) for a caller that has used up its part of the stack. */
MUST_USE enum status stack_report_overrun(struct diagnostics *diagnostics);
/* Sets ER_STACK_OVERRUN_NEED_MORE (1436) for a tree that is deeper than `depth_max`. `tree` names
 * the kind of tree in the message. */
MUST_USE enum status stack_report_depth(struct diagnostics *diagnostics, const char *tree,
                                        uint32_t depth_max);

/* Fails with ER_STACK_OVERRUN_NEED_MORE (1436) if only the reserve of the fiber's stack is left. An
 * unbounded recursion calls this at each level (STACK-1). */
MUST_USE static inline enum status stack_check(const struct waiter *waiter,
                                               struct diagnostics *diagnostics) {
    return stack_is_below(stack_floor(waiter)) ? stack_report_overrun(diagnostics) : STATUS_OK;
}

#endif
