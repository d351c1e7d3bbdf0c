/* logs.c: `tessera logs`, which prints the last lines of the nodes' text logs.
 *
 * Every line begins with its time in a format that sorts as text, so the logs of several nodes are
 * merged by sorting. A line without a time, such as a sanitizer's, stays after its predecessor.
 */
#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "io/log.h"
#include "io/log_file.h"
#include "io/ownership.h"
#include "tool/tool.h"

enum { LINE_BYTES_MAX = 4200, LINES_MAX = 100000, FOLLOW_NS = 200000000 };
#define TIME_BYTES (sizeof "2026-03-14T09:26:53.589Z" - 1)

struct log_line {
    char time[TIME_BYTES];
    uint64_t serial; /* The order in which the lines were read. */
    char *text;
};

struct log_reader {
    struct deployment_node node;
    FILE *file;            /* NULL while the log does not exist. */
    char time[TIME_BYTES]; /* The time of the last line that had one. */
};

struct logs {
    const struct deployment *deployment;
    struct log_reader readers[DEPLOYMENT_NODES_MAX];
    uint32_t reader_count;
    struct log_line *lines; /* It has room for twice `keep_count` lines. */
    size_t line_count, keep_count;
    uint64_t serial;
};

/* Shape fixed by qsort. */
static int line_compare(const void *left, const void *right) {
    const struct log_line *a = left, *b = right;
    int order = memcmp(a->time, b->time, TIME_BYTES);
    return order != 0 ? order : (a->serial > b->serial) - (a->serial < b->serial);
}

/* Sorts the lines, and drops all but the newest keep_count. */
static void logs_trim(struct logs *logs) {
    size_t dropped_count = logs->line_count - MIN(logs->line_count, logs->keep_count);
    qsort(logs->lines, logs->line_count, sizeof *logs->lines, line_compare);
    for (size_t i = 0; i < dropped_count; i++) free(logs->lines[i].text);
    logs->line_count -= dropped_count;
    memmove(logs->lines, logs->lines + dropped_count, logs->line_count * sizeof *logs->lines);
}

static void logs_add(struct logs *logs, struct log_reader *reader, char *text) {
    /* The daemons escape control characters, but anything may have written to their stderr. */
    for (char *at = text; *at != '\0'; at++)
        if (iscntrl((unsigned char)*at) && *at != '\n' && *at != '\t') *at = '?';
    if (strlen(text) > TIME_BYTES && isdigit((unsigned char)text[0]) && text[TIME_BYTES - 1] == 'Z')
        memcpy(reader->time, text, TIME_BYTES);
    if (logs->line_count == 2 * logs->keep_count) logs_trim(logs);
    struct log_line *line = &logs->lines[logs->line_count++];
    *line = (struct log_line){.serial = logs->serial++, .text = strdup(text)};
    if (line->text == NULL) die_no_memory("a line of a log");
    memcpy(line->time, reader->time, TIME_BYTES);
}

static void logs_print(struct logs *logs) {
    logs_trim(logs);
    for (size_t i = 0; i < logs->line_count; i++) {
        fputs(logs->lines[i].text, stdout);
        free(logs->lines[i].text);
    }
    logs->line_count = 0;
    fflush(stdout);
}

/* Reads the open file to its end. */
static void reader_drain(struct logs *logs, struct log_reader *reader) {
    char text[LINE_BYTES_MAX];
    if (reader->file == NULL) return;
    clearerr(reader->file);
    while (fgets(text, sizeof text, reader->file) != NULL) logs_add(logs, reader, text);
}

/* Reads the rest of the open file, and then the node's file `name` unless that is the same one.
 * They differ after a rotation. */
static void reader_read(struct logs *logs, struct log_reader *reader, const char *name) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    struct stat opened, named;
    deployment_path(logs->deployment, &reader->node, name, path);
    if (!ownership_check_entry(path)) _exit(EXIT_FAILED);
    int fd = ownership_open(path, O_RDONLY);
    reader_drain(logs, reader);
    if (fd < 0) return;
    if (fstat(fd, &named) != 0) die_errno("cannot read %s", path);
    if (reader->file != NULL && fstat(fileno(reader->file), &opened) == 0 &&
        opened.st_ino == named.st_ino) {
        close(fd);
        return;
    }
    if (reader->file != NULL) fclose(reader->file);
    reader->file = fdopen(fd, "r");
    if (reader->file == NULL) die_errno("cannot read %s", path);
    reader_drain(logs, reader);
}

static void logs_read_current(struct logs *logs) {
    for (uint32_t i = 0; i < logs->reader_count; i++)
        reader_read(logs, &logs->readers[i], LOG_FILE_NAME);
}

static struct logs *logs_open(const struct node_call *call) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    struct logs *logs = calloc(1, sizeof *logs);
    struct log_line *lines = calloc(2 * (size_t)LINES_MAX, sizeof *lines);
    if (logs == NULL || lines == NULL) die_no_memory("the command");
    logs->deployment = &call->deployment;
    logs->lines = lines;
    logs->reader_count = call->has_node ? 1 : deployment_nodes_with_etcd(&call->deployment, nodes);
    for (uint32_t i = 0; i < logs->reader_count; i++)
        logs->readers[i].node = call->has_node ? call->node : nodes[i];
    return logs;
}

static void logs_close(struct logs *logs) {
    for (uint32_t i = 0; i < logs->reader_count; i++)
        if (logs->readers[i].file != NULL) fclose(logs->readers[i].file);
    free(logs->lines);
    free(logs);
}

int tool_logs(int argument_count, char **arguments) {
    const struct timespec pause = {.tv_nsec = FOLLOW_NS};
    uint64_t line_count = 50;
    bool follows = false;
    struct node_call call = {
        .name = "tessera logs",
        .usage = "tessera logs [DAEMON] [--data DIR] [--lines N] [--follow]\n\n"
                 "Prints the end of one daemon's log, or of all logs merged by time.",
        .takes = CALL_WITH_ANY_NODE,
        .takes_any_level = true,
        .own = {{.name = "lines",
                 .kind = SETTING_NUMBER,
                 .value = &line_count,
                 .least = 1,
                 .greatest = LINES_MAX,
                 .what = "N",
                 .help = "The number of lines to print. Default: 50."},
                tool_flag_setting("follow", &follows, "Go on printing new lines until Ctrl-C.")}};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    struct logs *logs = logs_open(&call);
    logs->keep_count = line_count;
    for (uint32_t i = 0; i < logs->reader_count; i++)
        reader_read(logs, &logs->readers[i], LOG_FILE_NAME ".1");
    logs_read_current(logs);
    logs_print(logs);
    logs->keep_count = LINES_MAX;
    while (follows && !ferror(stdout)) {
        nanosleep(&pause, NULL);
        logs_read_current(logs);
        logs_print(logs);
    }
    logs_close(logs);
    return 0;
}
