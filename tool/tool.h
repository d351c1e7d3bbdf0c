/* tool/tool.h: the commands of `tessera`. Each returns the exit status of the program. */
#ifndef TOOL_TOOL_H
#define TOOL_TOOL_H

#include "server/process/deployment.h"
#include "server/process/layout.h"
#include "server/process/process.h"
#include "server/process/setting.h"

/* The exit statuses of a command that finds the cluster unhealthy. */
enum { EXIT_DEGRADED = 5, EXIT_UNAVAILABLE = 6 };
enum { EXIT_DIFFERENT = 10 }; /* `tessera compare` has found a difference. */

int tool_up(int argument_count, char **arguments);
int tool_run(int argument_count, char **arguments);
int tool_invite(int argument_count, char **arguments);
int tool_join(int argument_count, char **arguments);
int tool_plan(int argument_count, char **arguments);
int tool_down(int argument_count, char **arguments);
int tool_status(int argument_count, char **arguments);
int tool_health(int argument_count, char **arguments);
int tool_top(int argument_count, char **arguments);
int tool_start(int argument_count, char **arguments);
int tool_restart(int argument_count, char **arguments);
int tool_sql(int argument_count, char **arguments);
int tool_logs(int argument_count, char **arguments);
int tool_diagnose(int argument_count, char **arguments);
int tool_demo(int argument_count, char **arguments);
int tool_reset_root(int argument_count, char **arguments);
int tool_recover(int argument_count, char **arguments);
int tool_replicas(int argument_count, char **arguments);
int tool_scale(int argument_count, char **arguments);
int tool_leave(int argument_count, char **arguments);
int tool_import(int argument_count, char **arguments);
int tool_compare(int argument_count, char **arguments);
int tool_rotate_key(int argument_count, char **arguments);
int tool_rotate_secret(int argument_count, char **arguments);
int tool_zone(int argument_count, char **arguments);
int tool_repair(int argument_count, char **arguments);
int tool_binlog(int argument_count, char **arguments);
int tool_switchover(int argument_count, char **arguments);
int tool_backup(int argument_count, char **arguments);
int tool_restore(int argument_count, char **arguments);
int tool_undo(int argument_count, char **arguments);
int tool_upgrade(int argument_count, char **arguments);
/* Runs stop, kill, pause, resume or pid, as named by arguments[0]. */
int tool_node(int argument_count, char **arguments);
int tool_etcd_member(int argument_count, char **arguments);
int tool_archiver(int argument_count, char **arguments);
int tool_supervise(int argument_count, char **arguments);

/* Returns the definition of the option --data. */
struct setting tool_data_setting(char **value);
/* The options that size a cluster or a host: --storage, --replicas, and so on. */
enum tool_size {
    TOOL_SIZE_STORAGE,
    TOOL_SIZE_REPLICAS,
    TOOL_SIZE_SHARDS,
    TOOL_SIZE_META,
    TOOL_SIZE_SQL,
    TOOL_SIZE_HOSTS,
    TOOL_SIZE_MEMORY,
};
/* These return the definition of such an option, and of an option without a value. */
struct setting tool_size_setting(enum tool_size size, uint64_t *value, const char *help);
struct setting tool_flag_setting(const char *name, bool *value, const char *help);
/* Returns the definition of an option that takes any text. `what` stands for it in --help. */
struct setting tool_text_setting(const char *name, char **value, const char *what,
                                 const char *help);
/* Parses an option's time such as 90s, 30m, 12h or 7d. `text` is NULL if the option was not given.
 * Returns false after printing a message. */
bool duration_option(const char *name, const char *text, uint64_t otherwise_s,
                     uint64_t *seconds_out);
/* Returns the data directory: `given` unless it is NULL, or else $TESSERA_DATA or the default. */
const char *tool_data_directory(const char *given);
enum { TOOL_DATA_OPTION_BYTES_MAX = 4 * DEPLOYMENT_PATH_BYTES_MAX + 16 };
/* Writes the end of a suggested command: " --data DIR" quoted for a shell, or nothing if `given` is
 * NULL. */
void tool_data_option(const char *given, char option_out[TOOL_DATA_OPTION_BYTES_MAX]);

#define TOOL_CONTROLLER_NOTE                                                                       \
    "note: the controller (meta1) has no replica. Failover, DDL and LOCK TABLES need it.\n"

/* ---- commands for an existing cluster: "tessera COMMAND [NODE] [--data DIR]" ---- */

enum { CALL_OWN_MAX = 11 };
struct node_call {
    const char *name, *usage;
    enum { CALL_WITHOUT_NODE, CALL_WITH_ANY_NODE, CALL_WITH_NODE } takes;
    struct setting own[CALL_OWN_MAX]; /* The command's own options. Unused entries have no name. */
    /* The command only observes or stops daemons, so it accepts any format level. */
    bool takes_any_level;
    /* tool_read_call fills in the remaining fields. */
    char *directory;       /* The value of --data, or NULL. */
    const char *node_name; /* The argument NODE, or NULL. */
    struct deployment deployment;
    struct deployment_node node;
    bool has_node;
    int exit_status;
};
/* Parses the arguments and reads cluster.conf. Returns false after printing help or an error, and
 * the command must then return call->exit_status. */
bool tool_read_call(struct node_call *call, int argument_count, char **arguments);
/* These are the two halves of tool_read_call. */
bool tool_read_options(struct node_call *call, int argument_count, char **arguments);
bool tool_read_cluster(struct node_call *call);

/* Computes the layout for a machine. Returns false after printing a message if the options cannot
 * be satisfied. */
bool tool_make_layout(const struct topology *topology, const struct layout_options *options,
                      struct layout *layout_out);

/* Returns the definition of the option --safe-mode. */
struct setting tool_safe_mode_setting(bool *value);
/* Returns the definition of the option --timeout, for deployment.start_timeout_s. */
struct setting tool_timeout_setting(uint64_t *value);
/* Prints which SQL daemons run in safe mode, if any do, and how to leave it. */
void tool_print_safe_mode(const struct deployment *deployment);

/* Stops all running nodes, the SQL daemons first, and prints the progress. Returns whether all have
 * stopped. */
bool tool_end_all(const struct deployment *deployment);
/* Does the same for a host that starts again at once, and so never makes the others wait (E16). */
bool tool_end_for_restart(const struct deployment *deployment);

/* Prints the warning of `tessera status` about indispensable hosts, if there is one. */
void tool_print_hosts_warning(const struct deployment *deployment);

/* The progress of the nodes that do not serve yet. It must start zeroed. */
struct tool_progress {
    /* Rises whenever a node has recovered or copied more than ever before. A node that crashes and
     * starts over thus makes no progress. */
    uint64_t advance_count;
    struct node_progress {
        uint64_t read_bytes_max, row_count_max, cpu_us_max;
        uint64_t
            position; /* Its last catch_up_position, which counts only for the first process. */
        int first_pid;
    } nodes[DEPLOYMENT_NODES_MAX];
    uint64_t printed_hash;
};
/* Updates `progress`, and prints why nodes do not serve yet, unless the text is the same as in the
 * previous call. */
void tool_print_reasons(const struct deployment *deployment, struct tool_progress *progress);

#endif
