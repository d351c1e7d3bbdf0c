/* server/front/readiness.h: answers GET /ready, the health check of a load balancer. */
#ifndef SERVER_FRONT_READINESS_H
#define SERVER_FRONT_READINESS_H

struct front;
struct readiness;

/* Takes ownership of the listening socket. */
struct readiness *readiness_open(struct front *front, int listening_fd);
void readiness_close(struct readiness *readiness);

#endif
