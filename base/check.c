/* check.c: reports a failed assertion and aborts.
 *
 * The process's state can no longer be trusted, so nothing is allocated, flushed or freed here.
 * Committed data is safe without an exit handler, because it is in the redo log. The abort leaves a
 * core file.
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
