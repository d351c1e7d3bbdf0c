/* meta/member/hosts.h: the hosts of a cluster, and the tokens with which further hosts join it
 * (N4d).
 *
 * wire/admin_command.h describes the requests and their replies.
 */
#ifndef META_MEMBER_HOSTS_H
#define META_MEMBER_HOSTS_H

#include "meta/state/state.h"

struct controller;
struct pending_request;

/* These decide ADMIN_FOUND, ADMIN_INVITE and ADMIN_JOIN, and store the reply in `pending_request`.
 */
void hosts_decide_found(struct decision *decision, struct pending_request *pending_request);
void hosts_decide_invite(struct controller *controller, struct decision *decision,
                         struct pending_request *pending_request);
void hosts_decide_join(struct controller *controller, struct decision *decision,
                       struct pending_request *pending_request);

/* Decides ADMIN_SIZE_HOST. */
void hosts_decide_size(struct decision *decision, struct pending_request *pending_request);

/* Lets a running host succeed a voter that has left, if there are both. */
void hosts_decide_voter(struct decision *decision);

/* Returns the running host without a vote whose zone has the fewest voters, or NULL. */
const struct host_record *hosts_next_voter(const struct placement *placement);
/* Takes the controller away from a running host, for the host `new_voter`. Returns its number. */
uint16_t hosts_take_vote(struct decision *decision, const struct host_record *voter,
                         struct slice new_voter);
/* Stores the record of a host that has got a controller number (HOSTS-8). */
void hosts_promote(struct decision *decision, struct host_record *host);
/* Returns whether the placement in memory has given the controller's number to another host. */
bool hosts_own_vote_has_moved(const struct controller *controller);

/* Returns whether the placement in memory has removed the controller's own host (HOSTS-5). */
bool hosts_own_is_removed(const struct controller *controller);

/* Returns false after refusing a command that comes from a removed host (HOSTS-4). */
bool hosts_check_origin(const struct placement *placement, struct pending_request *pending_request);

/* Marks the host with this name as removed (HOST-1). It does nothing if there is none. */
void hosts_mark_removed(struct decision *decision, struct slice name);

#endif
