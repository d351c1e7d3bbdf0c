/* tool/link/admin_request.h: sends a command to the leading controller, and awaits the reply. */
#ifndef TOOL_LINK_ADMIN_REQUEST_H
#define TOOL_LINK_ADMIN_REQUEST_H

#include "row/json/json.h"
#include "server/process/deployment.h"
#include "wire/admin_command.h"
#include "wire/message.h"

struct admin_result {
    /* The controller's status, or TIMEOUT if no leader has answered. After TIMEOUT, the command may
     * or may not have been carried out. */
    enum status status;
    const char *reason; /* Sentences for the operator if the status is not OK. It is never NULL. */
    struct slice payload;
};

/* Sends the command, under a fresh nonce, to each controller in turn until the leader answers. It
 * gives up after about ADMIN_WAIT_US. The controllers are those of the deployment, and those that
 * its running daemons know. The result is allocated in `arena`. */
#define ADMIN_WAIT_US 10000000
struct admin_result admin_request(const struct deployment *deployment, const struct admin *request,
                                  struct arena *arena);
/* Returns the status of the leading controller (ADMIN_DESCRIBE), or NULL if no leader answers. */
const struct json *admin_describe(const struct deployment *deployment, struct arena *arena);

#endif
