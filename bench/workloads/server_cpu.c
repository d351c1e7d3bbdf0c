/* server_cpu.c: finds the server's processes through /proc, and reads their CPU clocks. */
#include "bench/workloads/server_cpu.h"

#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/text.h"
#include "io/log.h"

enum { TCP_LISTEN = 0x0a, LISTENERS_MAX = 8 };

uint64_t server_cpu_read_ns(int pid) {
    clockid_t clock;
    struct timespec used;
    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0) return 0;
    return (uint64_t)used.tv_sec * 1000000000 + (uint64_t)used.tv_nsec;
}

void server_cpu_sample(struct server_cpu *cpu) {
    for (uint32_t i = 0; i < cpu->count; i++) {
        struct server_process *process = &cpu->processes[i];
        const uint64_t now_ns = process->pid > 0 ? server_cpu_read_ns(process->pid) : 0;
        if (now_ns > process->seen_ns) process->used_ns += now_ns - process->seen_ns;
        process->seen_ns = now_ns;
        if (now_ns == 0 && cpu->has_deployment)
            process->pid = deployment_node_pid(&cpu->deployment, &process->node);
    }
}

void server_cpu_restart(struct server_cpu *cpu) {
    /* The first sample finds the daemons that were restarted, and the second reads their clocks. */
    server_cpu_sample(cpu);
    server_cpu_sample(cpu);
    for (uint32_t i = 0; i < cpu->count; i++) cpu->processes[i].used_ns = 0;
}

void server_cpu_watch_directory(struct server_cpu *cpu, const char *directory) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    if (deployment_read(directory, &cpu->deployment) != STATUS_OK) return;
    cpu->has_deployment = true;
    cpu->count = 0;
    for (uint32_t i = 0, count = deployment_nodes_with_etcd(&cpu->deployment, nodes); i < count;
         i++)
        if (nodes[i].role != DEPLOYMENT_ROLE_CONSOLE)
            cpu->processes[cpu->count++] = (struct server_process){.node = nodes[i]};
}

/* Reads the beginning of a process's file in /proc, and appends a NUL. Returns the size. */
static size_t proc_read(int pid, const char *name, char *text_out, size_t capacity) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t got = fd < 0 ? 0 : read(fd, text_out, capacity - 1);
    const size_t size = got < 0 ? 0 : (size_t)got;
    if (fd >= 0) close(fd);
    text_out[size] = '\0';
    return size;
}

static struct server_process process_of(int pid) {
    struct server_process process = {.pid = pid};
    proc_read(pid, "comm", process.node.name, sizeof process.node.name);
    process.node.name[strcspn(process.node.name, "\n")] = '\0';
    return process;
}

bool server_cpu_watch_pids(struct server_cpu *cpu, const char *list) {
    for (const char *at = list;; at++) {
        const size_t size = strcspn(at, ",");
        uint64_t pid;
        if (cpu->count == DEPLOYMENT_NODES_MAX ||
            text_parse_u64(slice_of(at, size), &pid) != STATUS_OK || pid == 0 || pid > INT_MAX ||
            server_cpu_read_ns((int)pid) == 0) {
            log_error("--pids takes the ids of up to %d running processes, separated by commas.",
                      DEPLOYMENT_NODES_MAX);
            return false;
        }
        cpu->processes[cpu->count++] = process_of((int)pid);
        at += size;
        if (*at == '\0') return true;
    }
}

/* ---- the process behind a port ---- */

struct listeners {
    unsigned long inodes[LISTENERS_MAX];
    uint32_t count;
};

static void listeners_add(struct listeners *listeners, const char *table_path, uint16_t port) {
    FILE *table = fopen(table_path, "re");
    char line[256];
    while (table != NULL && fgets(line, sizeof line, table) != NULL) {
        char local[64], state[8], inode[24];
        if (sscanf(line, "%*s %63s %*s %7s %*s %*s %*s %*s %*s %23s", local, state, inode) != 3)
            continue;
        const char *colon = strchr(local, ':');
        if (colon != NULL && strtoul(colon + 1, NULL, 16) == port &&
            strtoul(state, NULL, 16) == TCP_LISTEN && listeners->count < LISTENERS_MAX)
            listeners->inodes[listeners->count++] = strtoul(inode, NULL, 10);
    }
    if (table != NULL) fclose(table);
}

static bool process_listens(int pid, const struct listeners *listeners) {
    char pattern[64];
    glob_t found;
    bool listens = false;
    snprintf(pattern, sizeof pattern, "/proc/%d/fd/*", pid);
    if (glob(pattern, GLOB_NOSORT, NULL, &found) != 0) return false;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        char target[64] = "";
        if (readlink(found.gl_pathv[i], target, sizeof target - 1) < 0 ||
            strncmp(target, "socket:[", 8) != 0)
            continue;
        for (uint32_t k = 0; k < listeners->count; k++)
            listens |= strtoul(target + 8, NULL, 10) == listeners->inodes[k];
    }
    globfree(&found);
    return listens;
}

/* A SQL daemon's --data names its own subdirectory of the cluster's directory. */
static void watch_cluster_of(struct server_cpu *cpu, int pid) {
    char arguments[2 * DEPLOYMENT_PATH_BYTES_MAX];
    const size_t size = proc_read(pid, "cmdline", arguments, sizeof arguments);
    for (char *at = arguments; at < arguments + size; at += strlen(at) + 1) {
        if (strncmp(at, "--data=", 7) != 0) continue;
        server_cpu_watch_directory(cpu, dirname(at + 7));
        return;
    }
}

/* A proxy or a tunnel may listen too, and its CPU time must not pass for a server's. */
static bool is_server(const char *name) {
    static const char *const names[] = {"tessera-sqld", "mysqld", "mariadbd", "redis-server",
                                        "valkey-server"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (strcmp(name, names[i]) == 0) return true;
    return false;
}

void server_cpu_watch_address(struct server_cpu *cpu, const struct sql_address *address) {
    if (strcmp(address->name, "localhost") != 0 && strcmp(address->name, "::1") != 0 &&
        strncmp(address->name, "127.", 4) != 0)
        return;
    struct listeners listeners = {0};
    listeners_add(&listeners, "/proc/net/tcp", address->port);
    listeners_add(&listeners, "/proc/net/tcp6", address->port);
    glob_t found;
    if (glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &found) != 0) return;
    for (size_t i = 0; i < found.gl_pathc && cpu->count == 0; i++) {
        const int pid = (int)strtol(found.gl_pathv[i] + strlen("/proc/"), NULL, 10);
        const struct server_process process = process_of(pid);
        if (!is_server(process.node.name) || !process_listens(pid, &listeners)) continue;
        if (strcmp(process.node.name, "tessera-sqld") == 0)
            watch_cluster_of(cpu, pid);
        else
            cpu->processes[cpu->count++] = process;
    }
    globfree(&found);
}
