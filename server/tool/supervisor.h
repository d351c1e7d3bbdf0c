/* server/tool/supervisor.h: a node's keeper (supervisor.c), as tools see it. */
#ifndef SERVER_TOOL_SUPERVISOR_H
#define SERVER_TOOL_SUPERVISOR_H

#include "server/process/deployment.h"

struct supervisor_view {
    int pid;                         /* 0: there is none */
    char words[FILE_SAID_BYTES_MAX]; /* how the node ended last under it; empty: it never has */
};
void supervisor_look(const struct deployment *deployment, const struct deployment_node *node,
                     struct supervisor_view *view_out);

/* Ends the node, by its keeper if it has one, so that it stays down. False: it does not end. */
enum supervisor_end { SUPERVISOR_END_NODE, SUPERVISOR_KILL_NODE /* as a crash would */ };
bool supervisor_end(const struct deployment *deployment, const struct deployment_node *node,
                    enum supervisor_end way);

#endif
