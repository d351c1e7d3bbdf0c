/* tool/console/history_store.h: the SQLite file with a host's copy of the cluster's last 14 days.
 *
 * A connection blocks, and belongs to one thread. history.sql has the tables and all statements.
 */
#ifndef TOOL_CONSOLE_HISTORY_STORE_H
#define TOOL_CONSOLE_HISTORY_STORE_H

#include <limits.h>

#include "io/data_file.h"
#include "row/json/json_build.h"

#define HISTORY_SPAN_S (14 * 86400)

struct history_file {
    char path[PATH_MAX];
    bool has_key; /* The texts in the file are encrypted. */
    uint8_t key[DATA_KEY_BYTES];
};

/* It must start zeroed. */
struct history_store {
    struct history_file file;
    struct sqlite3 *database; /* NULL while the connection is closed. */
    uint64_t deadline_us;
    /* The first failure, as a constant text without a path, or NULL. After a failure, all scripts
     * do nothing, so a caller need look only at the end. Closing rolls a transaction back. */
    const char *error;
};

/* Opens the file for writing. It is created anew if it is missing, or has another format. */
void history_store_open_writer(struct history_store *history, const struct history_file *file,
                               struct arena *arena);
/* Opens the file for reading. Scripts fail from the monotonic time `deadline_us` on. */
void history_store_open_reader(struct history_store *history, const struct history_file *file,
                               uint64_t deadline_us);
/* Keeps `error`. */
void history_store_close(struct history_store *history);

/* Runs a script of history.sql. `parameters` is NULL, an object, or an array of objects, for each
 * of which every statement runs once. A parameter without a member is NULL. */
void history_store_run(struct history_store *history, const char *script,
                       const struct json *parameters);
/* Runs a script like history_store_run, and returns an object with the arrays `columns` and
 * `rows`. */
struct json_builder history_store_query(struct history_store *history, const char *script,
                                        const struct json *parameters, struct arena *arena);
/* Returns a column of a result's first row, or 0. */
uint64_t history_store_number(const struct json_builder *result, uint32_t column);
/* Merges and deletes old rows. Call it every few minutes, outside a transaction. */
void history_store_thin(struct history_store *history, uint64_t now_s, struct arena *arena);

#endif
