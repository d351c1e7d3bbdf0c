/* check.c: the last words of a process whose invariant broke.
 *
 * The state is not trustworthy any more, so nothing is allocated, flushed or released here: one
 * line to stderr, then abort, which leaves a core file. The redo log, not an exit handler, is what
 * saves data.
 */
#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>

/* This definition serves the simulator and the unit tests. It is weak, because io/log.c replaces it
 * in the server programs by one that writes a line of their log. */
__attribute__((weak)) _Noreturn void check_failed(const char *fact, const char *file, int line) {
    fprintf(stderr, "%s:%d: broken invariant: %s\n", file, line, fact);
    abort();
}
