/* stack.c: the errors of a statement that needs more stack than its fiber has. */
#include "sql/common/stack.h"

/* The message is our own, because MySQL's advises raising thread_stack, which Tessera cannot
 * change. */
enum status stack_report_overrun(struct diagnostics *diagnostics) {
    return diagnostics_error_text(
        diagnostics, ER_STACK_OVERRUN_NEED_MORE,
        "Thread stack overrun: nested statements and queries may use %ld bytes of stack",
        (long)(FIBER_STACK_BYTES - FIBER_STACK_RESERVE_BYTES));
}

enum status stack_report_depth(struct diagnostics *diagnostics, const char *tree,
                               uint32_t depth_max) {
    return diagnostics_error_text(diagnostics, ER_STACK_OVERRUN_NEED_MORE,
                                  "Thread stack overrun: %s is more than %u levels deep", tree,
                                  (unsigned)depth_max);
}
