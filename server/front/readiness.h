/* server/front/readiness.h: the health check of a load balancer, which GET /ready reports. */
#ifndef SERVER_FRONT_READINESS_H
#define SERVER_FRONT_READINESS_H

#include "base/wait.h"

struct front;
struct readiness;

struct readiness *readiness_open(struct front *front);
void readiness_close(struct readiness *readiness);
/* (fiber) Returns whether this daemon can reach all data, and waits at most 1.5 s to find out. The
 * line says "ready", or why not. It is valid until the fiber next waits. */
bool readiness_check(struct readiness *readiness, struct waiter *waiter, const char **line_out);

#endif
