/* bench/workloads/server_cpu.h: measures the CPU time of the server's processes on this machine. */
#ifndef BENCH_WORKLOADS_SERVER_CPU_H
#define BENCH_WORKLOADS_SERVER_CPU_H

#include "server/process/deployment.h"
#include "tool/link/sql_link.h"

struct server_process {
    struct deployment_node node; /* Only its name is set, unless it belongs to a deployment. */
    int pid;
    uint64_t seen_ns; /* The process's CPU time at the last sample. */
    uint64_t used_ns; /* The CPU time since server_cpu_restart. */
};

/* A zeroed meter has no processes. */
struct server_cpu {
    struct server_process processes[DEPLOYMENT_NODES_MAX];
    uint32_t count;
    bool has_deployment;
    struct deployment deployment;
};

/* Adds all daemons in a cluster's directory, if it can be read. */
void server_cpu_watch_directory(struct server_cpu *cpu, const char *directory);
/* Adds the database server that listens on a loopback address, if this user may inspect it. For a
 * SQL daemon of Tessera, it adds all daemons of that directory. */
void server_cpu_watch_address(struct server_cpu *cpu, const struct sql_address *address);
/* Adds the processes of a list such as "17,18". Returns false after printing a message. */
bool server_cpu_watch_pids(struct server_cpu *cpu, const char *list);

void server_cpu_restart(struct server_cpu *cpu);
/* Updates each process's used_ns. A daemon that is restarted loses only the time since the previous
 * sample. */
void server_cpu_sample(struct server_cpu *cpu);
/* Returns the CPU time of a process with all its threads, or 0 if it is gone. 0 names this one. */
uint64_t server_cpu_read_ns(int pid);

#endif
