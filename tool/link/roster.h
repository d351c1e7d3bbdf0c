/* tool/link/roster.h: the daemons of all hosts, for commands that talk to each of them. */
#ifndef TOOL_LINK_ROSTER_H
#define TOOL_LINK_ROSTER_H

#include "server/process/deployment.h"
#include "wire/message.h"

struct roster_daemon {
    const char *name, *address;
    uint16_t node;
    bool is_live; /* The controller believes that it runs. */
};

struct roster_host {
    const char *name;
    bool is_own; /* The command runs on this host. */
    struct roster_daemon *daemons;
    uint32_t daemon_count;
};

/* A cluster without host records has one host here, whose name is empty. */
struct roster {
    const struct deployment *deployment;
    struct arena *arena;
    struct roster_host *hosts;
    uint32_t host_count;
};

/* Gets the list from a daemon of this host. Returns false after printing a message. */
bool roster_fetch(const struct deployment *deployment, struct arena *arena,
                  struct roster *roster_out);
/* Returns whether the daemon answers a request for its status. */
bool roster_reaches(const struct roster *roster, const struct roster_daemon *daemon);
/* Returns whether each daemon of the host is declared dead or refuses connections. A timeout
 * proves nothing, so the call waits for at most one. */
bool roster_host_is_down(const struct roster *roster, const struct roster_host *host);
/* Gives a command to the daemon. It returns like request_command. */
MUST_USE enum status roster_command(const struct roster *roster, const struct roster_daemon *daemon,
                                    const struct admin *command);

#endif
