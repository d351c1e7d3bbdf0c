/* server/front/side.h: the thread that does the side work of statements (base/wait.h). */
#ifndef SERVER_FRONT_SIDE_H
#define SERVER_FRONT_SIDE_H

#include "base/wait.h"
#include "io/io.h"

struct side_thread *side_open(struct loop *loop);
/* After the fibers are gone. Waits for the work that has begun, and drops the rest. */
void side_close(struct side_thread *thread);

#endif
