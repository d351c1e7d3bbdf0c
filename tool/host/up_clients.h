/* tool/host/up_clients.h: the options and the output of `tessera up` that concern clients. */
#ifndef TOOL_HOST_UP_CLIENTS_H
#define TOOL_HOST_UP_CLIENTS_H

#include "server/process/deployment.h"

struct up_clients {
    struct client_options options;
    bool was_given[CLIENT_SETTING_COUNT];
    /* The options come from a file, so those that it omits return to their defaults. Otherwise
     * removing a line such as bind-address would leave the cluster exposed. */
    bool is_complete;
};

void up_clients_settings(struct up_clients *clients, struct setting rows_out[CLIENT_SETTING_COUNT]);
/* Checks the given values, and brings them into the stored form. Returns false after printing a
 * message. */
bool up_clients_check(struct up_clients *clients);
/* Changes the options of an existing cluster. Returns false after printing a message if a running
 * SQL daemon prevents that. */
bool up_clients_apply(struct up_clients *clients, struct deployment *deployment);
enum up_output { UP_ADDRESSES, UP_NOTES_ONLY };
/* Prints how to connect to a cluster that serves. `given_directory` is --data, or NULL. */
void up_clients_print(const struct deployment *deployment, const char *given_directory,
                      enum up_output output);
/* Prints the Redis and HTTP ports of a SQL daemon, or the shared ones if `node` is NULL. */
void up_clients_print_optional(const struct deployment *deployment,
                               const struct deployment_node *node);

#endif
