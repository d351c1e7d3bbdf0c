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
/* Runs stop, kill, pause, resume or pid, as named by arguments[0]. */
int tool_node(int argument_count, char **arguments);
int tool_supervise(int argument_count, char **arguments);

/* The data directory that commands use without --data. */
#define TOOL_DATA_DEFAULT "tessera-data"

#define TOOL_CONTROLLER_NOTE                                                                       \
    "note: the controller (meta1) has no replica. Failover, DDL and LOCK TABLES need it.\n"

/* ---- commands for an existing cluster: "tessera COMMAND [NODE] [--data DIR]" ---- */

enum { CALL_OWN_MAX = 3 };
struct node_call {
    const char *name, *usage;
    enum { CALL_WITHOUT_NODE, CALL_WITH_ANY_NODE, CALL_WITH_NODE } takes;
    struct setting own[CALL_OWN_MAX]; /* The command's own options. Unused entries have no name. */
    /* tool_read_call fills in the remaining fields. */
    struct deployment deployment;
    struct deployment_node node;
    bool has_node;
    int exit_status;
};
/* Parses the arguments and reads cluster.conf. Returns false after printing help or an error, and
 * the command must then return call->exit_status. */
bool tool_read_call(struct node_call *call, int argument_count, char **arguments);

/* Computes the layout for a machine. Returns false after printing a message if the options cannot
 * be satisfied. */
bool tool_make_layout(const struct topology *topology, const struct layout_options *options,
                      struct layout *layout_out);

/* Returns the definition of the option --safe-mode. */
struct setting tool_safe_mode_setting(bool *value);
/* Prints which SQL daemons run in safe mode, if any do, and how to leave it. */
void tool_print_safe_mode(const struct deployment *deployment);

/* Stops all running nodes, the SQL daemons first, and prints the progress. Returns whether all have
 * stopped. */
bool tool_end_all(const struct deployment *deployment);
/* Prints why nodes do not serve yet, unless the text is the same as in the previous call.
 * *printed_hash_io holds a hash of that text, and must start at 0. */
void tool_print_reasons(const struct deployment *deployment, uint64_t *printed_hash_io);

#endif
