/* server/tool/status_request.h: fetches the status of a running daemon for the command-line tool.
 */
#ifndef SERVER_TOOL_STATUS_REQUEST_H
#define SERVER_TOOL_STATUS_REQUEST_H

#include "row/json/json.h"
#include "server/process/deployment.h"
#include "wire/message.h"

struct status_target {
    const char *address; /* The address at which the daemon accepts other daemons. */
    uint16_t node;
    struct slice secret; /* Empty if the secret's file is missing. */
};

/* Fetches the daemon's status as a JSON object in `arena`, and waits for a few seconds at most. It
 * can fail with TIMEOUT, UNAVAILABLE or CORRUPT. It returns NOT_FOUND if the secret is empty,
 * DENIED if the daemon has another secret, and INVALID if the daemon runs another release, whose
 * handshake or reply differs. A daemon that is exiting can also cause DENIED or INVALID. */
MUST_USE enum status request_status(const struct status_target *target, struct arena *arena,
                                    const struct json **json_out);
/* Sends any one message to the daemon, and copies its reply to `arena`. It fails like
 * request_status. */
MUST_USE enum status request_exchange(const struct status_target *target,
                                      const struct message *query, struct arena *arena,
                                      const struct message **reply_out);
/* Works like request_status, for a node of a cluster on this machine. */
MUST_USE enum status request_state(const struct deployment *deployment,
                                   const struct deployment_node *node, struct arena *arena,
                                   const struct json **json_out);

#endif
