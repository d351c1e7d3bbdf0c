/* command.c: the options and the main loop of `tessera top`. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/log.h"
#include "io/memory.h"
#include "tool/status/top/top.h"

/* A rate needs two snapshots, so the first screen follows an earlier one by this time. */
#define FIRST_INTERVAL_US 500000

enum { OWN_SETTING_COUNT = 5, BATCH_ROWS_DEFAULT = 20 };

static const char usage[] =
    "tessera top [--data DIR | --host HOST[:PORT],..] [options]\n\n"
    "Shows the cluster's health and load, the connections that block others, the running "
    "statements\n"
    "with their waits, and the costliest statements of the last five minutes. The key q quits, "
    "and\n"
    "the first letter of an order of --sort selects that order. The account needs PROCESS, and\n"
    "SELECT on performance_schema, sys and tessera.";

struct top {
    struct sql_options options;
    uint64_t interval_s, screen_count, order, rows_max;
    bool is_batch;
    struct node_call call;
    struct top_source source;
    struct heap heap;
    struct arena arena;
};

static struct setting top_number_setting(const char *name, uint64_t *value, uint64_t greatest,
                                         const char *help) {
    return (struct setting){.name = name,
                            .kind = SETTING_NUMBER,
                            .value = value,
                            .least = 1,
                            .greatest = greatest,
                            .what = "N",
                            .help = help};
}

static void top_settings(struct top *top, struct setting rows_out[OWN_SETTING_COUNT]) {
    const struct setting rows[OWN_SETTING_COUNT] = {
        top_number_setting("interval", &top->interval_s, 3600,
                           "The seconds between two screens. Default: 2."),
        {.name = "sort",
         .kind = SETTING_CHOICE,
         .value = &top->order,
         .choices = TOP_ORDER_NAMES,
         .help = "The order of the costliest statements. Default: time."},
        tool_flag_setting("batch", &top->is_batch,
                          "Print one screen after the other as plain text, and read no keys. This "
                          "is the default without a terminal."),
        top_number_setting("count", &top->screen_count, UINT32_MAX,
                           "Exit after this many screens."),
        top_number_setting(
            "rows", &top->rows_max, TOP_ROWS_MAX,
            "The most rows of each table. Default: as many as fit, or 20 with --batch."),
    };
    memcpy(rows_out, rows, sizeof rows);
}

static void top_draw(struct top *top, const struct top_snapshot *snapshot) {
    const struct arena_mark mark = arena_mark(&top->arena);
    const struct slice text = top_screen_draw(
        snapshot, top->is_batch ? (struct top_size){0} : top_terminal_size(), &top->arena);
    fwrite(text.data, 1, text.size, stdout);
    fflush(stdout);
    arena_release(&top->arena, &mark);
}

/* Waits until the next screen is due. Returns false if the user quits. */
static bool top_wait(struct top *top, const struct top_snapshot *snapshot) {
    if (top->is_batch) return sleep((unsigned)top->interval_s) == 0 && !ferror(stdout);
    const uint64_t until_us = clock_monotonic_us() + top->interval_s * 1000000;
    for (uint64_t now_us; (now_us = clock_monotonic_us()) < until_us; top_draw(top, snapshot)) {
        const int key = top_terminal_key(until_us - now_us);
        if (key == 'q' || key == TOP_KEY_END) return false;
        for (enum top_order order = 0; order < TOP_ORDER_COUNT; order++) {
            if (key != top_order_name(order)[0]) continue;
            top->source.order = order;
            return true;
        }
    }
    return true;
}

/* Returns whether the last screen was complete. */
static bool top_loop(struct top *top) {
    for (uint64_t count = 1;; count++) {
        arena_reset(&top->arena);
        const struct top_snapshot *snapshot = top_snapshot_take(&top->source, &top->arena);
        if (top->source.is_refused) return false;
        top_draw(top, snapshot);
        if (count == top->screen_count || !top_wait(top, snapshot)) return snapshot->is_complete;
    }
}

static int top_run(struct top *top) {
    top->is_batch |= !isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO);
    if (top->rows_max == 0) top->rows_max = top->is_batch ? BATCH_ROWS_DEFAULT : TOP_ROWS_MAX;
    top->call = (struct node_call){.takes = CALL_WITHOUT_NODE, .directory = top->options.directory};
    if (top->options.hosts == NULL && !tool_read_cluster(&top->call)) return 1;
    top->source.options = &top->options;
    top->source.deployment = top->options.hosts == NULL ? &top->call.deployment : NULL;
    top->source.rows_max = (uint32_t)top->rows_max;
    top->source.order = (enum top_order)top->order;
    (void)top_snapshot_take(&top->source, &top->arena);
    bool is_complete = false;
    if (!top->source.is_refused) {
        usleep(FIRST_INTERVAL_US);
        if (!top->is_batch) top_terminal_open();
        is_complete = top_loop(top);
        if (!top->is_batch) top_terminal_close();
    }
    if (!top->source.is_refused) return is_complete || !top->is_batch ? 0 : 1;
    if (top->source.link.error[0] != '\0')
        log_error("cannot log in: %s. Check --user and --password-file.", top->source.link.error);
    return 1;
}

int tool_top(int argument_count, char **arguments) {
    struct setting settings[SQL_SETTING_COUNT + OWN_SETTING_COUNT];
    struct top *top = calloc(1, sizeof *top);
    if (top == NULL) die_no_memory("the command");
    top->interval_s = 2;
    heap_open(&top->heap);
    arena_open(&top->arena, &top->heap.source, 0);
    sql_options_settings(&top->options, settings);
    top_settings(top, settings + SQL_SETTING_COUNT);
    struct program_options program = {.name = "tessera top",
                                      .group = "top",
                                      .usage = usage,
                                      .settings = settings,
                                      .setting_count = ARRAY_COUNT(settings)};
    const enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    const int exit_status = outcome == SETTING_RUN     ? top_run(top)
                            : outcome == SETTING_SHOWN ? 0
                                                       : 1;
    sql_link_close(&top->source.link);
    setting_close(&program);
    arena_close(&top->arena);
    heap_close(&top->heap);
    free(top);
    return exit_status;
}
