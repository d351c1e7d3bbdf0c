/* server/tool/status_request.h: a tool asks a running daemon for its state. */
#ifndef SERVER_TOOL_STATUS_REQUEST_H
#define SERVER_TOOL_STATUS_REQUEST_H

#include "server/process/deployment.h"

/* The JSON members that the daemon tells of itself, malloc'ed; TIMEOUT, UNAVAILABLE, CORRUPT.
 * Returns NOT_FOUND if the secret's file is missing, DENIED if the daemon has another secret, and
 * INVALID if it does not understand the handshake. A daemon that is ending can cause the last two
 * as well. */
MUST_USE enum status request_state(const struct deployment *deployment,
                                   const struct deployment_node *node, uint32_t timeout_ms,
                                   struct slice *json_out);

#endif
