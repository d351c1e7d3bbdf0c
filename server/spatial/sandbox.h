/* server/spatial/sandbox.h: the system call filter of tessera-spatial. */
#ifndef SERVER_SPATIAL_SANDBOX_H
#define SERVER_SPATIAL_SANDBOX_H

#include <stdbool.h>

#include "base/check.h"

/* Restricts the process, which must have one thread, to reading its standard input, writing its
 * standard output and managing its own memory. Returns false if that is impossible. */
MUST_USE bool sandbox_enter(void);

#endif
