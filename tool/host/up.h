/* tool/host/up.h: the parts of `tessera up` that `tessera join` uses too. */
#ifndef TOOL_HOST_UP_H
#define TOOL_HOST_UP_H

#include "tool/host/up_clients.h"

#define UP_LOCK "up.lock"

enum { UP_PORT_DEFAULT = 3306 };

/* Returns the definition of the option --port. */
struct setting up_port_setting(uint64_t *value, bool *was_given);
/* Listens for clients on *port_io, or on a free port if that is 0. Returns the socket, or -1 after
 * printing a message. */
int up_port_bind(const struct deployment *deployment, uint64_t *port_io);
/* Creates the directory of a new host unless it exists, and enters it in the deployment. Returns
 * false after printing a message. */
bool up_make_directory(struct deployment *deployment, const char *directory);
/* Takes the lock that excludes a second `tessera up` or `join` (TOOL-UP-4). Returns false after
 * printing a message. */
bool up_lock_directory(const struct deployment *deployment, int *fd_out);
/* Removes a file, or a directory with its contents. */
void up_remove_tree(const char *path);

/* Returns whether this is a first host whose placement is not in etcd. */
bool up_takes_alone(const struct deployment *deployment);
/* Leaves the confirmation of --alone for the controller's next start, and stops a running one (R6).
 * Returns 0, or 1 after printing a message. */
int up_confirm_alone(const struct deployment *deployment);

/* Returns the definition of the option --master-key. */
struct setting up_key_setting(char **value);
/* Tries the value of that option, unless it is NULL, and enters it in the deployment. Returns false
 * after printing a message. */
bool up_key_choose(struct deployment *deployment, const char *directory, const char *given);
/* Returns false after printing a message if a daemon would refuse the key or its absence. */
bool up_key_check(const struct deployment *deployment);
/* Returns the path of the key's file or program if that does not exist, and otherwise NULL. */
const char *up_key_missing_path(const struct deployment *deployment);

/* The values of some options of `tessera up`. */
struct up_call {
    char *given_directory, *master_key;
    const char *listen; /* It may be NULL. */
    uint64_t port, timeout_s;
    bool gave_port;
    struct up_clients clients;
    struct etcd_options etcd;
};
/* Does what `tessera up --background` does in a directory that has a cluster.conf. */
int up_existing(const struct up_call *call);

#endif
