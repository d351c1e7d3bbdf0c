/* server/tool/tool.h: the commands of `tessera`. Each returns the exit status of the program. */
#ifndef SERVER_TOOL_TOOL_H
#define SERVER_TOOL_TOOL_H

#include "server/process/deployment.h"
#include "server/process/layout.h"
#include "server/process/process.h"
#include "server/process/setting.h"

int tool_up(int argument_count, char **arguments);
int tool_plan(int argument_count, char **arguments);
int tool_down(int argument_count, char **arguments);
int tool_status(int argument_count, char **arguments);
int tool_start(int argument_count, char **arguments);
int tool_reset_root(int argument_count, char **arguments);
/* One node: stop, kill, pause, resume, pid. */
int tool_node(int argument_count, char **arguments);
int tool_supervise(int argument_count, char **arguments);

/* The directory that commands take when none is named. */
#define TOOL_DATA_DEFAULT "tessera-data"

#define TOOL_CONTROLLER_NOTE                                                                       \
    "note: the controller (meta1) has no replica. Failover, DDL and LOCK TABLES need it.\n"

/* ---- commands about a cluster that is there: "tessera COMMAND [NODE] [--data DIR]" ---- */

enum { CALL_OWN_MAX = 3 };
struct node_call {
    const char *name, *usage;
    enum { CALL_WITHOUT_NODE, CALL_WITH_ANY_NODE, CALL_WITH_NODE } takes;
    struct setting own[CALL_OWN_MAX]; /* more options; without a name: none */
    /* What was read. */
    struct deployment deployment;
    struct deployment_node node;
    bool has_node;
    int exit_status;
};
/* False: the command is over, with call->exit_status; a message was printed. */
bool tool_read_call(struct node_call *call, int argument_count, char **arguments);

/* The layout of this machine; false, with a message: what is asked for cannot be. */
bool tool_make_layout(const struct topology *topology, const struct layout_wish *wish,
                      struct layout *layout_out);

/* The option --safe-mode of `up` and `start`. */
struct setting tool_safe_mode_setting(bool *value);
/* Tells which SQL daemons run in safe mode, if any do, and how to leave it. */
void tool_say_safe_mode(const struct deployment *deployment);

/* All nodes that run, in the reverse order of their start; progress to stdout. */
bool tool_end_all(const struct deployment *deployment);
/* Prints why nodes do not serve, unless that is what it said last; *said_io is 0 at first. */
void tool_say_reasons(const struct deployment *deployment, uint64_t *said_io);

#endif
