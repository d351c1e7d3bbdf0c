/* server/tool/status_request.h: fetches the status of a running daemon for the command-line tool.
 */
#ifndef SERVER_TOOL_STATUS_REQUEST_H
#define SERVER_TOOL_STATUS_REQUEST_H

#include "row/json/json.h"
#include "server/process/deployment.h"

/* Fetches the daemon's status as a JSON object in `arena`. It can fail with TIMEOUT, UNAVAILABLE or
 * CORRUPT. It returns NOT_FOUND if the secret's file is missing, DENIED if the daemon has another
 * secret, and INVALID if the daemon runs another release, whose handshake or reply differs. A
 * daemon that is exiting can also cause DENIED or INVALID. */
MUST_USE enum status request_state(const struct deployment *deployment,
                                   const struct deployment_node *node, uint32_t timeout_ms,
                                   struct arena *arena, const struct json **json_out);

#endif
