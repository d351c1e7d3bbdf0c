/* tessera.c: the main program of `tessera`, the command-line tool that manages a cluster. */
#include <stdio.h>
#include <string.h>

#include "bench/workloads/command.h"
#include "server/process/suggestion.h"
#include "tool/console/console.h"
#include "tool/tool.h"

static const char usage[] =
    "Usage: tessera COMMAND [options]\n"
    "\n"
    "Creates and manages a Tessera cluster, or this machine's part of one.\n"
    "\n"
    "  up           Create a cluster, or restart one from its data directory.\n"
    "  plan         Show which daemons `up` would start, and why.\n"
    "  invite       Print the command with which another machine joins this cluster.\n"
    "  join         Add this machine to a cluster, and start its daemons.\n"
    "  down         Stop all daemons.\n"
    "  status       Say whether the cluster is healthy, and show the state of each daemon.\n"
    "  top          Watch the running statements, their waits and the costliest statements.\n"
    "  replicas     Change the number of copies of each row, while the cluster serves.\n"
    "  scale        Change the numbers of this host's daemons, while the cluster serves.\n"
    "  leave        Move the rows of a running or dead host elsewhere, and remove the host.\n"
    "  zone         Put a host into a zone, or choose the zone of the primaries.\n"
    "  binlog       Turn the cluster's MySQL binlog on or off, or show its state.\n"
    "  switchover   Make a standby cluster the primary, and let the old primary follow it.\n"
    "  backup       Write a consistent backup to a directory or S3, or list or verify backups.\n"
    "  restore      Load a backup, or one database or table of it, into the cluster.\n"
    "  sql          Run the MySQL command-line client on the cluster.\n"
    "  import       Move a running MySQL server into the cluster.\n"
    "  bench        Run a benchmark against the cluster, MySQL or Redis, and check its results.\n"
    "  logs         Print the daemons' logs, merged by time.\n"
    "  diagnose     Write an archive of logs, status and settings for a bug report.\n"
    "  restart      Stop one daemon or all of them, and start them again.\n"
    "  upgrade      Restart the daemons into the installed programs, while the cluster serves.\n"
    "  start        Start one daemon, or all that are down, and wait until they serve.\n"
    "  stop         Stop a daemon. It stays down until you start it.\n"
    "  kill         Stop a daemon with SIGKILL. It stays down until you start it.\n"
    "  pause        Freeze a daemon with SIGSTOP.\n"
    "  resume       Continue a paused daemon.\n"
    "  pid          Print a daemon's process id.\n"
    "  reset-root   Give root@localhost a new password, and unlock or recreate the account.\n"
    "  recover      Repair a cluster whose controller or a needed replica has lost its files.\n"
    "  supervise    Run one daemon, and restart it whenever it exits.\n"
    "  etcd-member  Run this host's member of the cluster's etcd. `up` starts it.\n"
    "  archiver     Carry out this host's backup schedule. `backup schedule` starts it.\n"
    "  console      Serve this host's web console and /metrics. `up` starts it.\n"
    "  demo         Kill a node of a temporary cluster under load, and check that nothing is "
    "lost.\n"
    "\n"
    "`tessera COMMAND --help` lists the options of a command.\n"
    "`tessera --version` prints the version.\n";

static const struct {
    const char *name;
    int (*run)(int argument_count, char **arguments);
} commands[] = {
    {"invite", tool_invite},
    {"join", tool_join},
    {"up", tool_up},
    {"plan", tool_plan},
    {"down", tool_down},
    {"status", tool_status},
    {"sql", tool_sql},
    {"logs", tool_logs},
    {"diagnose", tool_diagnose},
    {"restart", tool_restart},
    {"start", tool_start},
    {"stop", tool_node},
    {"kill", tool_node},
    {"pause", tool_node},
    {"resume", tool_node},
    {"pid", tool_node},
    {"reset-root", tool_reset_root},
    {"recover", tool_recover},
    {"supervise", tool_supervise},
    {"demo", tool_demo},
    {"etcd-member", tool_etcd_member},
    {"archiver", tool_archiver},
    {"console", console_command},
    {"top", tool_top},
    {"replicas", tool_replicas},
    {"scale", tool_scale},
    {"leave", tool_leave},
    {"zone", tool_zone},
    {"import", tool_import},
    {"binlog", tool_binlog},
    {"switchover", tool_switchover},
    {"upgrade", tool_upgrade},
    {"backup", tool_backup},
    {"restore", tool_restore},
    {"bench", tool_bench},
};

static int refuse_command(const char *name) {
    struct suggestion suggestion = suggestion_open(slice_of_text(name));
    for (size_t i = 0; i < ARRAY_COUNT(commands); i++)
        suggestion_offer(&suggestion, commands[i].name);
    if (suggestion.best != NULL)
        log_error("unknown command %s. Did you mean `tessera %s`?", name, suggestion.best);
    else
        log_error("unknown command %s. See `tessera --help`.", name);
    return 1;
}

int main(int argument_count, char **arguments) {
    if (argument_count < 2) {
        fputs(usage, stderr);
        return 1;
    }
    if (strcmp(arguments[1], "--version") == 0) {
        setting_print_version("tessera");
        return 0;
    }
    if (setting_is_help(arguments[1]) || strcmp(arguments[1], "help") == 0) {
        fputs(usage, stdout);
        return 0;
    }
    for (size_t i = 0; i < ARRAY_COUNT(commands); i++)
        if (strcmp(arguments[1], commands[i].name) == 0)
            return commands[i].run(argument_count - 1, arguments + 1);
    return refuse_command(arguments[1]);
}
