/* tessera.c: the main program of `tessera`, the command-line tool that manages a cluster. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "io/log.h"
#include "server/process/program.h"
#include "server/process/suggestion.h"
#include "tool/console/console.h"
#include "tool/tool.h"

/* The benchmarks are a program of their own, so that no supervisor loads their libraries. */
static int start_bench(int argument_count, char **arguments) {
    (void)argument_count;
    char path[PATH_MAX];
    program_path("tessera-bench", path);
    arguments[0] = path;
    execv(path, arguments);
    log_error("cannot run %s: %s. Install it beside `tessera`.", path, strerror(errno));
    return 1;
}

/* The help lists the commands by task. It omits the internal ones, which only `tessera` starts. */
enum command_group { START, OBSERVE, CHANGE, COPY, KEYS, DAEMON, REPAIR, TRY, INTERNAL };

static const char *const group_titles[INTERNAL] = {
    [START] = "Start, connect and stop",
    [OBSERVE] = "Observe",
    [CHANGE] = "Grow, shrink and upgrade",
    [COPY] = "Undo, back up and move data",
    [DAEMON] = "Control single daemons",
    [REPAIR] = "Repair",
    [KEYS] = "Replace keys",
    [TRY] = "Measure, and try failures",
};

static const struct {
    const char *name;
    int (*run)(int argument_count, char **arguments);
    enum command_group group;
    const char *summary;
} commands[] = {
    {"up", tool_up, START, "Create a cluster, or restart one from its data directory."},
    {"run", tool_run, START, "Run one host of a declared cluster in the foreground."},
    {"sql", tool_sql, START, "Run the MySQL command-line client on the cluster."},
    {"down", tool_down, START, "Stop all daemons."},
    {"plan", tool_plan, START, "Show which daemons `up` would start, and why."},
    {"status", tool_status, OBSERVE,
     "Say whether the cluster is healthy, and show the state of each daemon."},
    {"health", tool_health, OBSERVE, "Check whether this host is alive, ready or safe to stop."},
    {"top", tool_top, OBSERVE,
     "Watch the running statements, their waits and the costliest statements."},
    {"logs", tool_logs, OBSERVE, "Print the daemons' logs, merged by time."},
    {"diagnose", tool_diagnose, OBSERVE,
     "Write an archive of logs, status and settings for a bug report."},
    {"invite", tool_invite, CHANGE,
     "Print the command with which another machine joins this cluster."},
    {"join", tool_join, CHANGE, "Add this machine to a cluster, and start its daemons."},
    {"leave", tool_leave, CHANGE,
     "Move the rows of a running or dead host elsewhere, and remove the host."},
    {"scale", tool_scale, CHANGE,
     "Change the numbers of this host's daemons, while the cluster serves."},
    {"replicas", tool_replicas, CHANGE,
     "Change the number of copies of each row, while the cluster serves."},
    {"zone", tool_zone, CHANGE, "Put a host into a zone, or choose the zone of the primaries."},
    {"repair", tool_repair, CHANGE, "Show, delay or suspend the replacement of dead hosts."},
    {"upgrade", tool_upgrade, CHANGE,
     "Restart the daemons into the installed programs, while the cluster serves."},
    {"rotate-key", tool_rotate_key, KEYS,
     "Change the master key of the encryption, while the cluster serves."},
    {"rotate-secret", tool_rotate_secret, KEYS,
     "Replace the secret and the CA, while the cluster serves."},
    {"undo", tool_undo, COPY, "List the recent risky changes, or take one of them back."},
    {"backup", tool_backup, COPY,
     "Write a consistent backup to a directory or S3, or list or verify backups."},
    {"restore", tool_restore, COPY,
     "Load a backup, or one database or table of it, into the cluster."},
    {"import", tool_import, COPY, "Load a dump or a CSV file, or move a running MySQL server in."},
    {"compare", tool_compare, COPY,
     "Compare the cluster with a MySQL server, a standby or a backup."},
    {"binlog", tool_binlog, COPY, "Turn the cluster's MySQL binlog on or off, or show its state."},
    {"switchover", tool_switchover, COPY,
     "Make a standby cluster the primary, and let the old primary follow it."},
    {"start", tool_start, DAEMON,
     "Start one daemon, or all that are down, and wait until they serve."},
    {"stop", tool_node, DAEMON, "Stop a daemon. It stays down until you start it."},
    {"restart", tool_restart, DAEMON, "Stop one daemon or all of them, and start them again."},
    {"pid", tool_node, DAEMON, "Print a daemon's process id."},
    {"recover", tool_recover, REPAIR,
     "Repair a cluster whose controller or a needed replica has lost its files."},
    {"reset-root", tool_reset_root, REPAIR,
     "Give root@localhost a new password, and unlock or recreate the account."},
    {"bench", start_bench, TRY,
     "Run a benchmark against the cluster, MySQL or Redis, and check its results."},
    {"demo", tool_demo, TRY,
     "Kill a daemon of a temporary cluster under load, and check that nothing is lost."},
    {"kill", tool_node, TRY, "Stop a daemon with SIGKILL. It stays down until you start it."},
    {"pause", tool_node, TRY, "Freeze a daemon with SIGSTOP."},
    {"resume", tool_node, TRY, "Continue a paused daemon."},
    {"supervise", tool_supervise, INTERNAL, NULL},
    {"etcd-member", tool_etcd_member, INTERNAL, NULL},
    {"archiver", tool_archiver, INTERNAL, NULL},
    {"console", console_command, INTERNAL, NULL},
};

static void print_usage(FILE *file) {
    fputs("Usage: tessera COMMAND [options]\n\n"
          "Creates and manages a Tessera cluster, or this host's part of one.\n",
          file);
    for (enum command_group group = 0; group < INTERNAL; group++) {
        fprintf(file, "\n%s:\n", group_titles[group]);
        for (size_t i = 0; i < ARRAY_COUNT(commands); i++)
            if (commands[i].group == group)
                fprintf(file, "  %-13s  %s\n", commands[i].name, commands[i].summary);
    }
    fputs("\n`tessera COMMAND --help` lists the options of a command.\n"
          "`tessera --version` prints the version.\n",
          file);
}

static int refuse_command(const char *name) {
    struct suggestion suggestion = suggestion_open(slice_of_text(name));
    for (size_t i = 0; i < ARRAY_COUNT(commands); i++)
        if (commands[i].group != INTERNAL) suggestion_offer(&suggestion, commands[i].name);
    if (suggestion.best != NULL)
        log_error("unknown command %s. Did you mean `tessera %s`?", name, suggestion.best);
    else
        log_error("unknown command %s. See `tessera --help`.", name);
    return 1;
}

int main(int argument_count, char **arguments) {
    if (argument_count < 2) {
        print_usage(stderr);
        return 1;
    }
    if (strcmp(arguments[1], "--version") == 0) {
        setting_print_version("tessera");
        return 0;
    }
    if (setting_is_help(arguments[1]) || strcmp(arguments[1], "help") == 0) {
        print_usage(stdout);
        return 0;
    }
    for (size_t i = 0; i < ARRAY_COUNT(commands); i++)
        if (strcmp(arguments[1], commands[i].name) == 0)
            return commands[i].run(argument_count - 1, arguments + 1);
    return refuse_command(arguments[1]);
}
