/* demo.c: `tessera demo`, which shows that a failover loses no acknowledged commit.
 *
 *     start a cluster -> load -> kill a storage daemon -> load -> audit -> remove the cluster
 *
 * The cluster belongs to a child process, which runs `tessera up` in the foreground. The kernel
 * sends it SIGTERM if this process dies, so no daemon outlives the demonstration.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tool/demo/demo_ledger.h"
#include "tool/host/foreground.h"
#include "tool/status/status_report.h"
#include "tool/tool.h"

enum { TRANSFERS_MAX = 100000, LOOK_NS = 5000000, END_TIMEOUT_MS = 60000 };
/* The clients go on while a step is in progress, so they may attempt more than they must. */
enum { SPARE_ATTEMPTS = 200000 };
#define STALL_US 60000000

struct demo {
    char directory[DEPLOYMENT_PATH_BYTES_MAX], socket_path[DEPLOYMENT_PATH_BYTES_MAX];
    int up_pid; /* 0 once the process is reaped. */
    struct deployment deployment;
    struct ledger *ledger;
    uint64_t transfer_count;
    sigset_t stop_signals;
};

/* Sleeps briefly. Returns false after printing a message if the user has pressed Ctrl-C. */
static bool demo_pause(const struct demo *demo) {
    const struct timespec pause = {.tv_nsec = LOOK_NS};
    if (sigtimedwait(&demo->stop_signals, NULL, &pause) <= 0) return true;
    log_error("interrupted");
    return false;
}

static _Noreturn void demo_run_up(struct demo *demo) {
    char words[][20] = {"up",      "--port=0",      "--storage=2",  "--replicas=2", "--shards=2",
                        "--sql=1", "--memory=512M", "--no-console", "--data"};
    char *arguments[ARRAY_COUNT(words) + 1];
    int nothing = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (nothing < 0 || dup2(nothing, STDOUT_FILENO) < 0) die_errno("cannot open /dev/null");
    (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    (void)setpgid(0, 0); /* Ctrl-C goes to the parent alone, which stops the clients first. */
    for (size_t i = 0; i < ARRAY_COUNT(words); i++) arguments[i] = words[i];
    arguments[ARRAY_COUNT(words)] = demo->directory;
    _exit(tool_up((int)ARRAY_COUNT(arguments), arguments));
}

static bool demo_start_cluster(struct demo *demo) {
    char path[DEPLOYMENT_PATH_BYTES_MAX + 16];
    struct deployment_node sql;
    printf("1. Starting a temporary cluster with two copies of each row in %s\n", demo->directory);
    fflush(stdout);
    demo->up_pid = fork();
    if (demo->up_pid < 0) die_errno("cannot start a process");
    if (demo->up_pid == 0) demo_run_up(demo);
    snprintf(path, sizeof path, "%s/" FOREGROUND_LOCK_FILE, demo->directory);
    /* `tessera up` takes this lock when all daemons serve, and it has its own timeout. */
    while (file_lock_holder(path) == 0) {
        if (waitpid(demo->up_pid, NULL, WNOHANG) != 0) demo->up_pid = 0;
        if (demo->up_pid == 0 || !demo_pause(demo)) return false;
    }
    if (deployment_read(demo->directory, &demo->deployment) != STATUS_OK ||
        !deployment_find(&demo->deployment, "sql1", &sql))
        return false;
    deployment_client_socket(&demo->deployment, &sql, demo->socket_path);
    return true;
}

/* Waits until the clients have committed transfer_count more transfers. */
static bool demo_await_transfers(struct demo *demo) {
    uint64_t count = ledger_counts(demo->ledger).acknowledged, goal = count + demo->transfer_count;
    uint64_t advanced_us = clock_monotonic_us();
    fflush(stdout);
    while (count < goal) {
        if (!demo_pause(demo)) return false;
        uint64_t before = count;
        count = ledger_counts(demo->ledger).acknowledged;
        if (count > before) advanced_us = clock_monotonic_us();
        if (clock_monotonic_us() < advanced_us + STALL_US) continue;
        log_error("no transfer has committed for a minute. Check the load of this machine.");
        return false;
    }
    return true;
}

/* Returns whether all shards have both copies, and then the primary of the first shard. */
static bool demo_find_victim(const struct demo *demo, struct deployment_node *victim_out) {
    struct status_report *report = report_survey_directory(&demo->deployment);
    const struct node_state *primary = NULL;
    bool is_whole = json_array_length(report->shards) > 0;
    for (uint32_t i = json_array_length(report->shards); i-- > 0;) {
        const struct json *shard = &report->shards->items[i];
        is_whole &= json_array_length(json_get(shard, "in_sync")) == demo->deployment.replicas;
        primary = report_find(report, json_get_number(shard, "primary"));
    }
    if (primary != NULL) *victim_out = primary->node;
    report_free(report);
    return is_whole && primary != NULL;
}

static bool demo_kill(struct demo *demo, struct deployment_node *victim_out) {
    /* On a very busy machine, a slow backup may be out of sync for a moment. */
    uint64_t end_us = clock_monotonic_us() + STALL_US;
    while (!demo_find_victim(demo, victim_out)) {
        if (!demo_pause(demo)) return false;
        if (clock_monotonic_us() < end_us) continue;
        log_error("the replicas do not stay in sync. Check the load of this machine.");
        return false;
    }
    printf("3. Killing %s, the primary of shard 1, with SIGKILL after %u transfers\n",
           victim_out->name, ledger_counts(demo->ledger).acknowledged);
    return supervisor_end(&demo->deployment, victim_out, SUPERVISOR_KILL_NODE);
}

static bool demo_audit(struct demo *demo, const struct deployment_node *victim) {
    struct ledger_audit audit;
    ledger_stop(demo->ledger);
    struct ledger_counts counts = ledger_counts(demo->ledger);
    printf("   The clients went on. The longest pause between two commits was %lu ms.\n"
           "   Attempts that ended in an error, and were replaced by new ones: %u\n"
           "4. Checking the ledger while %s is still down\n",
           (unsigned long)(counts.pause_us_max / 1000), counts.failed, victim->name);
    fflush(stdout);
    if (!ledger_audit(demo->ledger, &audit)) return false;
    printf("   %u of %u acknowledged transfers are stored.\n"
           "   %u of %u balances match the stored transfers.\n",
           counts.acknowledged - audit.missing_count, counts.acknowledged,
           LEDGER_ACCOUNT_COUNT - audit.wrong_count, LEDGER_ACCOUNT_COUNT);
    bool is_intact = audit.missing_count == 0 && audit.wrong_count == 0;
    puts(is_intact ? "Nothing acknowledged was lost."
                   : "The ledger is damaged. Please report this.");
    return is_intact;
}

static bool demo_run(struct demo *demo) {
    struct deployment_node victim;
    if (!demo_start_cluster(demo)) return false;
    printf("2. Running %u clients that transfer money between %u accounts\n", LEDGER_CLIENT_COUNT,
           LEDGER_ACCOUNT_COUNT);
    demo->ledger =
        demo_ledger_open(demo->socket_path, 2 * (uint32_t)demo->transfer_count + SPARE_ATTEMPTS);
    return demo->ledger != NULL && demo_await_transfers(demo) && demo_kill(demo, &victim) &&
           demo_await_transfers(demo) && demo_audit(demo, &victim);
}

static void demo_clean_up(struct demo *demo) {
    if (demo->ledger != NULL) ledger_close(demo->ledger);
    if (demo->up_pid != 0) (void)process_end(demo->up_pid, SIGTERM, END_TIMEOUT_MS);
    if (!directory_remove(demo->directory))
        log_warning("cannot remove %s. Remove it yourself.", demo->directory);
}

int tool_demo(int argument_count, char **arguments) {
    struct demo demo = {.transfer_count = 2000};
    const struct setting setting = {
        .name = "transfers",
        .kind = SETTING_NUMBER,
        .value = &demo.transfer_count,
        .least = 1,
        .greatest = TRANSFERS_MAX,
        .what = "N",
        .help = "The number of transfers before the kill, and again after it. Default: 2000."};
    struct program_options program = {
        .name = "tessera demo",
        .group = "demo",
        .usage = "tessera demo [--transfers N]\n\n"
                 "Starts a temporary replicated cluster, runs bank transfers, and kills a storage "
                 "daemon.\nThen it checks that no acknowledged transfer is lost, and removes the "
                 "cluster.",
        .settings = &setting,
        .setting_count = 1};
    enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    setting_close(&program);
    if (outcome != SETTING_RUN) return outcome == SETTING_SHOWN ? 0 : 1;
    sigemptyset(&demo.stop_signals);
    sigaddset(&demo.stop_signals, SIGINT);
    sigaddset(&demo.stop_signals, SIGTERM);
    sigprocmask(SIG_BLOCK, &demo.stop_signals, NULL);
    signal(SIGPIPE, SIG_IGN);
    const char *parent = getenv("TMPDIR");
    snprintf(demo.directory, sizeof demo.directory, "%.400s/tessera-demo-XXXXXX",
             parent != NULL && parent[0] != '\0' ? parent : "/tmp");
    if (mkdtemp(demo.directory) == NULL) die_errno("cannot create %s", demo.directory);
    bool has_succeeded = demo_run(&demo);
    fflush(stdout);
    demo_clean_up(&demo);
    return has_succeeded ? 0 : 1;
}
