/* tool/status/top/top.h: the parts of `tessera top`. */
#ifndef TOOL_STATUS_TOP_TOP_H
#define TOOL_STATUS_TOP_TOP_H

#include "tool/link/sql_link.h"
#include "tool/tool.h"

/* ---- snapshot.c ---- */

/* The orders of the digests. The key that selects one is the first letter of its name. */
#define TOP_ORDER_NAMES "time|calls|p99|rows|locks|errors"
enum top_order {
    TOP_BY_TIME,
    TOP_BY_CALLS,
    TOP_BY_P99,
    TOP_BY_ROWS,
    TOP_BY_LOCKS,
    TOP_BY_ERRORS,
    TOP_ORDER_COUNT,
};
const char *top_order_name(enum top_order order);

enum { TOP_COLUMNS_MAX = 10, TOP_ROWS_MAX = 200 };

struct top_table {
    const char *title;
    const char *problem; /* Why the table could not be read, or NULL. */
    const char *warning; /* Why it may lack rows, or NULL. */
    uint32_t column_count, row_count;
    bool is_number[TOP_COLUMNS_MAX];
    const char *cells[1 + TOP_ROWS_MAX][TOP_COLUMNS_MAX]; /* The first row has the headings. */
};

enum { TOP_BLOCKERS, TOP_RUNNING, TOP_DIGESTS, TOP_TABLE_COUNT };

struct top_snapshot {
    const char *health, *load; /* One line each. */
    bool has_tables;           /* It is false if no SQL daemon answers. */
    bool is_complete;          /* Every statement has succeeded. */
    struct top_table tables[TOP_TABLE_COUNT];
};

/* The cluster's totals of statements at one moment. */
struct top_totals {
    uint64_t taken_us; /* 0 if they are unknown. */
    double statements, errors, rows_sent, rows_changed;
};

/* The cluster that is watched. It must start zeroed, except for the first four fields. */
struct top_source {
    const struct sql_options *options;
    const struct deployment *deployment; /* NULL if the options name hosts. */
    uint32_t rows_max;
    enum top_order order;
    struct sql_servers servers;
    struct sql_link link;
    bool is_refused; /* The options or the account are wrong, and link.error may say how. */
    struct top_totals totals;
    /* This command's own part of the load since then. */
    uint32_t own_statement_count, own_row_count;
};

/* Connects if necessary, and returns the present state of the cluster. */
struct top_snapshot *top_snapshot_take(struct top_source *source, struct arena *arena);

/* ---- screen.c ---- */

/* The size of the terminal in characters. Both are 0 if the output goes to a file. */
struct top_size {
    uint32_t width, height;
};
/* Returns the text of one screen. Only that for a terminal has escape sequences. */
struct slice top_screen_draw(const struct top_snapshot *snapshot, struct top_size size,
                             struct arena *arena);

/* ---- terminal.c ---- */

/* Takes the terminal over. A signal that ends the process gives it back too. */
void top_terminal_open(void);
void top_terminal_close(void);
struct top_size top_terminal_size(void);
enum { TOP_KEY_NONE = -1, TOP_KEY_END = -2 };
/* Waits for a key. Returns TOP_KEY_NONE after the timeout or a change of the terminal's size, and
 * TOP_KEY_END if the input has ended. */
int top_terminal_key(uint64_t timeout_us);

#endif
