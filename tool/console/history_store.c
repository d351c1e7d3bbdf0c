/* history_store.c: runs the scripts of history.sql, and keeps the file within its bounds.
 *
 *   (HISTORY-STORE-1) SQLite refuses to let the file grow beyond 256 MiB. Thinning keeps it below
 *       three quarters of that, if need be by dropping the statements of the oldest hours.
 *   (HISTORY-STORE-2) The file is only a record, so a connection that finds damage deletes it. The
 *       writer then begins a new one.
 *   (HISTORY-STORE-3) With a key, a text is encrypted with AES-256, and its HMAC is the
 *       initialization vector, as in SIV (RFC 5297). Ids are HMACs too, so they confirm no guess of
 *       a text.
 */
#include "tool/console/history_store.h"

#include <sqlite3.h>
#include <stdio.h>
#include <unistd.h>

#include "base/codec/cipher.h"
#include "base/codec/digest.h"
#include "io/file.h"
#include "io/loop.h"
#include "tool/console/embedded_files.h"

#define SCRIPT_MARK "\n-- name: "

enum {
    FORMAT_VERSION = 1,
    HOUR_S = 3600,
    BUSY_TIMEOUT_MS = 10000,
    STEPS_BETWEEN_CLOCK_READS = 100000,
    HALF_KEY_BYTES = DATA_KEY_BYTES / 2,
};

/* ---- the functions that the scripts call (HISTORY-STORE-3) ---- */

static struct slice value_bytes(sqlite3_value *value) {
    const void *data = sqlite3_value_blob(value);
    return data == NULL ? SLICE_EMPTY : slice_of(data, (size_t)sqlite3_value_bytes(value));
}

static void hmac_of(const struct history_file *file, struct slice bytes, uint8_t *out) {
    digest_hmac_sha256(slice_of(file->key + HALF_KEY_BYTES, HALF_KEY_BYTES), bytes, out);
}

/* Returns a hash of all arguments, which is positive and has 0 in its two lowest bits. */
static void function_id_of(sqlite3_context *context, int count, sqlite3_value **values) {
    uint8_t chain[2 * DIGEST_SHA256_BYTES] = {0}, *part = chain + DIGEST_SHA256_BYTES;
    for (int i = 0; i < count; i++) {
        hmac_of(sqlite3_user_data(context), value_bytes(values[i]), part);
        digest_sha256(&(struct slice){chain, sizeof chain}, 1, chain);
    }
    sqlite3_result_int64(context, (int64_t)(load_le64(chain) >> 3 << 2));
}

static void function_seal(sqlite3_context *context, int count, sqlite3_value **values) {
    const struct history_file *file = sqlite3_user_data(context);
    uint8_t iv[DIGEST_SHA256_BYTES];
    (void)count;
    if (!file->has_key || sqlite3_value_type(values[0]) == SQLITE_NULL) {
        sqlite3_result_value(context, values[0]);
        return;
    }
    const struct slice text = value_bytes(values[0]);
    uint8_t *sealed = sqlite3_malloc64(AES_BLOCK_BYTES + text.size);
    if (sealed == NULL) die_no_memory("the history");
    hmac_of(file, text, iv);
    memcpy(sealed, iv, AES_BLOCK_BYTES);
    cipher_encrypt(&(struct cipher){CIPHER_CFB128, slice_of(file->key, HALF_KEY_BYTES), iv, NULL},
                   text, sealed + AES_BLOCK_BYTES);
    sqlite3_result_blob64(context, sealed, AES_BLOCK_BYTES + text.size, sqlite3_free);
}

/* Returns NULL for a text that has another key. */
static void function_unseal(sqlite3_context *context, int count, sqlite3_value **values) {
    const struct history_file *file = sqlite3_user_data(context);
    uint8_t iv[DIGEST_SHA256_BYTES];
    size_t size = 0;
    (void)count;
    if (sqlite3_value_type(values[0]) != SQLITE_BLOB) {
        sqlite3_result_value(context, values[0]);
        return;
    }
    const struct slice sealed = value_bytes(values[0]);
    if (sealed.size < AES_BLOCK_BYTES) return;
    uint8_t *text = sqlite3_malloc64(sealed.size);
    if (text == NULL) die_no_memory("the history");
    const struct cipher cipher = {CIPHER_CFB128, slice_of(file->key, HALF_KEY_BYTES), sealed.data,
                                  NULL};
    const enum status status =
        cipher_decrypt(&cipher, slice_part(sealed, AES_BLOCK_BYTES, sealed.size), text, &size);
    hmac_of(file, slice_of(text, size), iv);
    if (status == STATUS_OK && memcmp(iv, sealed.data, AES_BLOCK_BYTES) == 0)
        sqlite3_result_text(context, (const char *)text, (int)size, SQLITE_TRANSIENT);
    sqlite3_free(text);
}

/* ---- scripts ---- */

static void history_check(struct history_store *history, int code) {
    if (history->error != NULL || code == SQLITE_OK || code == SQLITE_DONE) return;
    history->error = sqlite3_errstr(code);
    if (code == SQLITE_CORRUPT || code == SQLITE_NOTADB)
        (void)unlink(history->file.path); /* HISTORY-STORE-2 */
}

static void statement_bind(sqlite3_stmt *statement, const struct json *parameters) {
    for (int i = 1; i <= sqlite3_bind_parameter_count(statement); i++) {
        const struct json *value =
            json_get(parameters, sqlite3_bind_parameter_name(statement, i) + strlen(":"));
        const enum json_kind kind = value == NULL ? JSON_NULL : value->kind;
        if (kind == JSON_INT || kind == JSON_UINT)
            sqlite3_bind_int64(statement, i, value->i);
        else if (kind == JSON_DOUBLE)
            sqlite3_bind_double(statement, i, value->d);
        else if (kind == JSON_STRING)
            sqlite3_bind_text(statement, i,
                              value->text.size == 0 ? "" : (const char *)value->text.data,
                              (int)value->text.size, SQLITE_STATIC);
        else
            sqlite3_bind_null(statement, i);
    }
}

static void row_add(sqlite3_stmt *statement, struct json_builder *rows) {
    struct json_builder row = json_build_array(rows->arena);
    for (int i = 0; i < sqlite3_column_count(statement); i++) {
        const int type = sqlite3_column_type(statement, i);
        struct json value = {.kind = JSON_NULL};
        if (type == SQLITE_INTEGER)
            value = (struct json){.kind = JSON_INT, .i = sqlite3_column_int64(statement, i)};
        if (type == SQLITE_FLOAT)
            value = (struct json){.kind = JSON_DOUBLE, .d = sqlite3_column_double(statement, i)};
        if (type == SQLITE_TEXT)
            json_add_slice(&row, NULL, value_bytes(sqlite3_column_value(statement, i)));
        else
            json_add(&row, NULL, &value);
    }
    json_add(rows, NULL, &row.value);
}

/* `rows` may be NULL. */
static void statement_run(struct history_store *history, sqlite3_stmt *statement,
                          const struct json *parameters, struct json_builder *rows) {
    const bool is_list = parameters != NULL && parameters->kind == JSON_ARRAY;
    for (uint32_t i = 0; i < (is_list ? parameters->count : 1) && history->error == NULL; i++) {
        int code;
        statement_bind(statement, is_list ? &parameters->items[i] : parameters);
        while ((code = sqlite3_step(statement)) == SQLITE_ROW)
            if (rows != NULL) row_add(statement, rows);
        history_check(history, code);
        sqlite3_reset(statement);
    }
}

/* `columns` and `rows` may both be NULL. */
static void script_run(struct history_store *history, const char *name,
                       const struct json *parameters, struct json_builder *columns,
                       struct json_builder *rows) {
    char mark[64];
    if (parameters != NULL && parameters->kind == JSON_ARRAY && parameters->count == 0) return;
    snprintf(mark, sizeof mark, SCRIPT_MARK "%s\n", name);
    const char *at = strstr((const char *)embedded_scripts[0].bytes.data, mark);
    CHECK(at != NULL);
    const char *end = strstr(at + 1, SCRIPT_MARK);
    if (end == NULL) end = at + strlen(at);
    while (at < end && history->error == NULL) {
        sqlite3_stmt *statement = NULL;
        history_check(history,
                      sqlite3_prepare_v2(history->database, at, (int)(end - at), &statement, &at));
        for (int i = 0; columns != NULL && i < sqlite3_column_count(statement); i++)
            json_add_text(columns, NULL, sqlite3_column_name(statement, i));
        if (statement != NULL) statement_run(history, statement, parameters, rows);
        sqlite3_finalize(statement);
    }
}

void history_store_run(struct history_store *history, const char *script,
                       const struct json *parameters) {
    script_run(history, script, parameters, NULL, NULL);
}

struct json_builder history_store_query(struct history_store *history, const char *script,
                                        const struct json *parameters, struct arena *arena) {
    struct json_builder columns = json_build_array(arena), rows = json_build_array(arena);
    struct json_builder result = json_build_object(arena);
    script_run(history, script, parameters, &columns, &rows);
    json_add(&result, "columns", &columns.value);
    json_add(&result, "rows", &rows.value);
    return result;
}

uint64_t history_store_number(const struct json_builder *result, uint32_t column) {
    const struct json *rows = json_get(&result->value, "rows");
    return rows->count == 0 ? 0 : json_as_number(&rows->items[0].items[column]);
}

/* ---- thinning (HISTORY-STORE-1) ---- */

static void run_with_time(struct history_store *history, const char *script, const char *key,
                          uint64_t time_s) {
    struct json time = {.kind = JSON_UINT, .key = slice_of_text(key), .u = time_s};
    history_store_run(history, script,
                      &(struct json){.kind = JSON_OBJECT, .count = 1, .items = &time});
}

static void usage_merge(struct history_store *history, uint64_t now_s, struct arena *arena) {
    static const struct {
        uint32_t step_s, to_step_s, age_s, kept_count;
    } merges[] = {{1, 60, 60, 200}, {60, HOUR_S, 2 * HOUR_S, 300}};
    for (size_t i = 0; i < ARRAY_COUNT(merges); i++) {
        struct json_builder json = json_build_object(arena);
        json_add_number(&json, "step", merges[i].step_s);
        json_add_number(&json, "to_step", merges[i].to_step_s);
        json_add_number(&json, "before", now_s - merges[i].age_s);
        json_add_number(&json, "kept", merges[i].kept_count);
        history_store_run(history, "merge_usage", &json.value);
    }
}

/* The deletions come first and commit by themselves, because a merge needs room. */
void history_store_thin(struct history_store *history, uint64_t now_s, struct arena *arena) {
    for (;;) {
        run_with_time(history, "expire", "oldest", now_s - HISTORY_SPAN_S - HOUR_S);
        const struct json_builder size = history_store_query(history, "measure", NULL, arena);
        const uint64_t oldest_s = history_store_number(&size, 1);
        if (history_store_number(&size, 0) == 0 || oldest_s == 0) break;
        run_with_time(history, "shed_statements", "before", oldest_s + 6 * HOUR_S);
    }
    history_store_run(history, "begin", NULL);
    run_with_time(history, "merge_samples", "before", now_s - 48 * HOUR_S);
    usage_merge(history, now_s, arena);
    history_store_run(history, "commit", NULL);
    history_store_run(history, "checkpoint", NULL);
}

/* ---- connections ---- */

static int history_is_overdue(void *context) {
    return clock_monotonic_us() > ((struct history_store *)context)->deadline_us;
}

static void history_connect(struct history_store *history, const struct history_file *file,
                            int flags) {
    static const struct {
        const char *name;
        int argument_count;
        void (*call)(sqlite3_context *context, int count, sqlite3_value **values);
    } functions[] = {
        {"id_of", -1, function_id_of}, {"seal", 1, function_seal}, {"unseal", 1, function_unseal}};
    *history = (struct history_store){.file = *file};
    history_check(history, sqlite3_open_v2(file->path, &history->database, flags, NULL));
    if (history->error != NULL) return;
    sqlite3_busy_timeout(history->database, BUSY_TIMEOUT_MS);
    for (size_t i = 0; i < ARRAY_COUNT(functions); i++)
        history_check(history, sqlite3_create_function(
                                   history->database, functions[i].name,
                                   functions[i].argument_count, SQLITE_UTF8 | SQLITE_DETERMINISTIC,
                                   &history->file, functions[i].call, NULL, NULL));
    /* A temporary file would be outside the data directory, and would have decrypted texts. */
    history_check(history,
                  sqlite3_exec(history->database, "PRAGMA temp_store = MEMORY", NULL, NULL, NULL));
}

void history_store_open_reader(struct history_store *history, const struct history_file *file,
                               uint64_t deadline_us) {
    history_connect(history, file, SQLITE_OPEN_READONLY);
    history->deadline_us = deadline_us;
    if (history->error == NULL)
        sqlite3_progress_handler(history->database, STEPS_BETWEEN_CLOCK_READS, history_is_overdue,
                                 history);
}

static void files_delete(const char *path) {
    static const char *const suffixes[] = {"-wal", "-shm", ""};
    char name[PATH_MAX + sizeof "-wal"];
    for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++) {
        snprintf(name, sizeof name, "%s%s", path, suffixes[i]);
        (void)unlink(name);
    }
}

void history_store_open_writer(struct history_store *history, const struct history_file *file,
                               struct arena *arena) {
    history_connect(history, file, SQLITE_OPEN_READWRITE);
    const struct json_builder version = history_store_query(history, "version", NULL, arena);
    if (history->error != NULL && file_exists(file->path)) return;
    if (history_store_number(&version, 0) == FORMAT_VERSION) {
        history_store_run(history, "configure", NULL);
        return;
    }
    history_store_close(history);
    files_delete(file->path);
    history_connect(history, file, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE);
    history_store_run(history, "configure", NULL);
    history_store_run(history, "create", NULL);
}

void history_store_close(struct history_store *history) {
    sqlite3_close(history->database);
    history->database = NULL;
}
