/* tool/members/join_client.h: asks a cluster to admit this host. */
#ifndef TOOL_MEMBERS_JOIN_CLIENT_H
#define TOOL_MEMBERS_JOIN_CLIENT_H

#include "tool/host/host.h"

enum join_outcome {
    JOIN_ADMITTED,
    JOIN_REFUSED, /* This request has certainly added no host. */
    JOIN_UNKNOWN, /* The request was sent, but no leader has answered it. */
};

/* Sends the request to the controller at `endpoint`, or to the leader that it names. It fills in
 * the masked token, and talks only to a server whose CA the token names. Any other outcome than
 * JOIN_ADMITTED is explained by a message. The grant is allocated in `arena`. */
enum join_outcome join_client_ask(const char *endpoint, const struct invite_token *token,
                                  const struct join_request *request, struct arena *arena,
                                  struct join_grant *grant_out);

#endif
