/* server/front/open_work.h: lists the connections for which a planned change may have to wait. */
#ifndef SERVER_FRONT_OPEN_WORK_H
#define SERVER_FRONT_OPEN_WORK_H

struct admin;
struct front;
struct json_builder;

/* Adds the member "open_work" to the daemon's status. It has the connections with the oldest open
 * transactions, locks and statements, oldest first. */
void open_work_describe(const struct front *front, struct json_builder *json);
/* Carries out ADMIN_FIND_BLOCKERS or ADMIN_KILL_BLOCKERS, and lists some of the sessions under
 * "blockers". */
void open_work_find_blockers(struct front *front, const struct admin *request,
                             struct json_builder *json);

#endif
