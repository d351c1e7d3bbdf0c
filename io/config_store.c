/* config_store.c: the configuration store, kept in one SQLite database.
 *
 * The table pair(key, value, revision) has each key with the revision of its last change. The table
 * store(revision) counts all changes. A change is one transaction, which compares the expected
 * revisions, writes the values, and increments the store's revision.
 *
 *   (IO-CONFIG-STORE-1) A change is acknowledged only after COMMIT, which SQLite syncs
 *       (synchronous=FULL).
 *   (IO-CONFIG-STORE-2) No other process can open the database while this one has it open
 *       (locking_mode=EXCLUSIVE). This lock keeps a second controller from starting.
 *   (IO-CONFIG-STORE-3) A failed sync ends the process, because a retry could falsely succeed (D3).
 *   (IO-CONFIG-STORE-4) A change that finds the disk full takes space from the directory's reserve,
 *       so that failovers and restarts still work (D6).
 *
 * A removed pair stays as a row with an empty value, and reads skip it. Each dropped object leaves
 * only a few such rows, so they are not collected.
 */
#include "io/config_store.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/distrust.h"
#include "io/file.h"
#include "io/ownership.h"
#include "io/reserve.h"

/* SQLite's write-ahead log grows to about 4 MiB, and is then reused. */
#define RESERVE_BYTES  ((uint64_t)5 << 20)
#define RELEASED_BYTES ((uint64_t)64 << 10)

enum { QUERY_PREFIX, QUERY_REVISION_OF, QUERY_PUT, QUERY_REVISION, QUERY_RAISE, QUERY_COUNT };

static const char *const query_texts[QUERY_COUNT] = {
    [QUERY_PREFIX] =
        "SELECT key, value, revision FROM pair WHERE substr(key, 1, length(?1)) = ?1 AND "
        "length(value) > 0 ORDER BY key",
    [QUERY_REVISION_OF] = "SELECT revision, length(value) FROM pair WHERE key = ?1",
    [QUERY_PUT] = "INSERT INTO pair(key, value, revision) VALUES(?1, ?2, ?3) ON CONFLICT(key) DO "
                  "UPDATE SET value = ?2, revision = ?3",
    [QUERY_REVISION] = "SELECT revision FROM store",
    [QUERY_RAISE] = "UPDATE store SET revision = ?1",
};

struct sqlite_store {
    struct config_store interface;
    struct mailbox requests, finished;
    struct loop_watch watch;
    struct config_job stop;
    pthread_t thread;
    sqlite3 *database;
    char directory[PATH_MAX];
    /* Only the store's thread uses the remaining fields. */
    sqlite3_stmt *queries[QUERY_COUNT];
    uint64_t revision;
};

/* The result of a job on its way to the loop's thread. It owns copies of the pairs that were read.
 */
struct config_answer {
    struct mail mail;
    struct config_job *job;
    enum status status;
    uint64_t revision;
    struct config_pair *pairs;
    uint8_t *bytes;
    uint32_t pair_count, pair_capacity;
    size_t byte_count, byte_capacity;
};

static struct config_answer *answer_open(struct sqlite_store *store, struct config_job *job) {
    struct config_answer *answer = calloc(1, sizeof *answer);
    if (answer == NULL) die_no_memory("the configuration store");
    answer->job = job;
    answer->revision = store->revision;
    return answer;
}

static void answer_free(struct config_answer *answer) {
    free(answer->pairs);
    free(answer->bytes);
    free(answer);
}

static void *grown(void *memory, size_t size) {
    void *larger = realloc(memory, size);
    if (larger == NULL) die_no_memory("the configuration store");
    return larger;
}

static size_t answer_add_bytes(struct config_answer *answer, struct slice bytes) {
    size_t at = answer->byte_count;
    if (answer->byte_capacity - at < bytes.size) {
        answer->byte_capacity = MAX(4096, 2 * (at + bytes.size));
        answer->bytes = grown(answer->bytes, answer->byte_capacity);
    }
    if (bytes.size > 0) memcpy(answer->bytes + at, bytes.data, bytes.size);
    answer->byte_count += bytes.size;
    return at;
}

/* Appends a copy of a pair to the answer. Its slices hold offsets instead of pointers until
 * answer_post, because the buffer may still be reallocated. */
static void answer_add(struct config_answer *answer, const struct config_pair *pair) {
    if (answer->pair_count == answer->pair_capacity) {
        answer->pair_capacity = MAX(8, 2 * answer->pair_capacity);
        answer->pairs = grown(answer->pairs, answer->pair_capacity * sizeof *answer->pairs);
    }
    size_t key_at = answer_add_bytes(answer, pair->key);
    size_t value_at = answer_add_bytes(answer, pair->value);
    answer->pairs[answer->pair_count++] = (struct config_pair){
        .key = {(const uint8_t *)key_at, pair->key.size},
        .value = {(const uint8_t *)value_at, pair->value.size},
        .revision = pair->revision,
    };
}

static void answer_post(struct sqlite_store *store, struct config_answer *answer) {
    for (uint32_t i = 0; i < answer->pair_count; i++) {
        struct config_pair *pair = &answer->pairs[i];
        pair->key.data = bytes_after(answer->bytes, (size_t)(uintptr_t)pair->key.data);
        pair->value.data = bytes_after(answer->bytes, (size_t)(uintptr_t)pair->value.data);
    }
    mailbox_post(&store->finished, &answer->mail);
}

static sqlite3_stmt *query_start(struct sqlite_store *store, int query) {
    sqlite3_reset(store->queries[query]);
    return store->queries[query];
}

static void query_bind(sqlite3_stmt *statement, int at, struct slice bytes) {
    sqlite3_bind_blob64(statement, at, bytes.size == 0 ? (const void *)"" : bytes.data, bytes.size,
                        SQLITE_STATIC);
}

static struct slice query_blob(sqlite3_stmt *statement, int at) {
    const void *bytes = sqlite3_column_blob(statement, at);
    return slice_of(bytes, (size_t)sqlite3_column_bytes(statement, at));
}

/* Adds all pairs whose key starts with the prefix of the job to the answer. */
static enum status config_collect(struct sqlite_store *store, struct config_answer *answer) {
    sqlite3_stmt *statement = query_start(store, QUERY_PREFIX);
    int outcome;
    query_bind(statement, 1, answer->job->prefix);
    while ((outcome = sqlite3_step(statement)) == SQLITE_ROW) {
        struct config_pair pair = {.key = query_blob(statement, 0),
                                   .value = query_blob(statement, 1),
                                   .revision = (uint64_t)sqlite3_column_int64(statement, 2)};
        answer_add(answer, &pair);
    }
    sqlite3_reset(statement);
    return outcome == SQLITE_DONE ? STATUS_OK : STATUS_UNAVAILABLE;
}

/* Looks up the revision of a key's last change, which is 0 if the key is absent. */
static enum status config_revision_of(struct sqlite_store *store, struct slice key,
                                      uint64_t *revision_out) {
    sqlite3_stmt *statement = query_start(store, QUERY_REVISION_OF);
    query_bind(statement, 1, key);
    int outcome = sqlite3_step(statement);
    *revision_out = 0;
    if (outcome == SQLITE_ROW && sqlite3_column_int64(statement, 1) > 0)
        *revision_out = (uint64_t)sqlite3_column_int64(statement, 0);
    sqlite3_reset(statement);
    return outcome == SQLITE_ROW || outcome == SQLITE_DONE ? STATUS_OK : STATUS_UNAVAILABLE;
}

static enum status config_compare(struct sqlite_store *store, const struct config_job *job) {
    for (uint32_t i = 0; i < job->pair_count; i++) {
        uint64_t revision;
        if (job->pairs[i].revision == UINT64_MAX) continue;
        enum status status = config_revision_of(store, job->pairs[i].key, &revision);
        if (status != STATUS_OK) return status;
        if (revision != job->pairs[i].revision) return STATUS_INVALID;
    }
    return STATUS_OK;
}

/* Converts SQLite's last error to a status. STATUS_FULL tells the caller that the disk is full and
 * the change was not made. */
static enum status config_refusal(const struct sqlite_store *store) {
    bool is_full = (sqlite3_extended_errcode(store->database) & 0xff) == SQLITE_FULL;
    return is_full ? STATUS_FULL : STATUS_UNAVAILABLE;
}

static enum status config_run(struct sqlite_store *store, const char *text) {
    if (sqlite3_exec(store->database, text, NULL, NULL, NULL) == SQLITE_OK) return STATUS_OK;
    int error = sqlite3_extended_errcode(store->database);
    /* A failed sync is fatal, because a retry could falsely succeed (IO-CONFIG-STORE-3). */
    if (error == SQLITE_IOERR_FSYNC || error == SQLITE_IOERR_DIR_FSYNC)
        die_unsynced(store->directory, "cannot sync the configuration store");
    return config_refusal(store);
}

static enum status config_put(struct sqlite_store *store, const struct config_pair *pair,
                              uint64_t revision) {
    sqlite3_stmt *statement = query_start(store, QUERY_PUT);
    query_bind(statement, 1, pair->key);
    query_bind(statement, 2, pair->value);
    sqlite3_bind_int64(statement, 3, (sqlite3_int64)revision);
    int outcome = sqlite3_step(statement);
    sqlite3_reset(statement);
    return outcome == SQLITE_DONE ? STATUS_OK : config_refusal(store);
}

static enum status config_raise(struct sqlite_store *store, uint64_t revision) {
    sqlite3_stmt *statement = query_start(store, QUERY_RAISE);
    sqlite3_bind_int64(statement, 1, (sqlite3_int64)revision);
    int outcome = sqlite3_step(statement);
    sqlite3_reset(statement);
    return outcome == SQLITE_DONE ? STATUS_OK : config_refusal(store);
}

static enum status config_change_inside(struct sqlite_store *store, const struct config_job *job) {
    enum status status = config_compare(store, job);
    for (uint32_t i = 0; i < job->pair_count && status == STATUS_OK; i++)
        status = config_put(store, &job->pairs[i], store->revision + 1);
    if (status == STATUS_OK) status = config_raise(store, store->revision + 1);
    return status;
}

static enum status config_commit(struct sqlite_store *store, const struct config_job *job) {
    enum status status = config_run(store, "BEGIN IMMEDIATE");
    if (status == STATUS_OK) {
        status = config_change_inside(store, job);
        /* COMMIT syncs the database, so the change is durable before it is acknowledged
         * (IO-CONFIG-STORE-1). */
        if (status == STATUS_OK) status = config_run(store, "COMMIT");
        if (status != STATUS_OK && !sqlite3_get_autocommit(store->database) &&
            config_run(store, "ROLLBACK") != STATUS_OK)
            die("cannot roll back a transaction of the configuration store: %s. Check its disk, "
                "and start this daemon again.",
                sqlite3_errmsg(store->database));
    }
    return status;
}

static void config_change(struct sqlite_store *store, struct config_job *job) {
    enum status status = config_commit(store, job);
    while (status == STATUS_FULL && reserve_release(store->directory, RELEASED_BYTES, 0))
        status = config_commit(store, job);
    if (status == STATUS_OK) store->revision++;
    (void)reserve_resize(store->directory, RESERVE_BYTES);
    struct config_answer *answer = answer_open(store, job);
    answer->status = status;
    answer_post(store, answer);
}

static void config_do(struct sqlite_store *store, struct config_job *job) {
    struct config_answer *answer;
    switch (job->kind) {
    case CONFIG_CHANGE: config_change(store, job); return;
    case CONFIG_READ:
        answer = answer_open(store, job);
        answer->status = config_collect(store, answer);
        answer_post(store, answer);
        return;
    }
    UNREACHABLE();
}

/* The main function of the store's thread. Shape fixed by pthread. */
static void *config_main(void *argument) {
    struct sqlite_store *store = argument;
    for (;;) {
        struct mail *mail = mailbox_wait(&store->requests);
        while (mail != NULL) {
            struct config_job *job = CONTAINER_OF(mail, struct config_job, mail);
            mail = mail->next;
            if (job == &store->stop) return NULL;
            config_do(store, job);
        }
    }
}

static void config_on_finished(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct sqlite_store *store = CONTAINER_OF(watch, struct sqlite_store, watch);
    struct mail *mail = mailbox_take(&store->finished);
    while (mail != NULL) {
        struct config_answer *answer = CONTAINER_OF(mail, struct config_answer, mail);
        mail = mail->next;
        answer->job->status = answer->status;
        answer->job->revision = answer->revision;
        answer->job->done(answer->job, answer->pairs, answer->pair_count);
        answer_free(answer);
    }
}

static enum status config_status(int outcome) {
    switch (outcome & 0xff) {
    case SQLITE_OK: return STATUS_OK;
    case SQLITE_BUSY:
    case SQLITE_LOCKED: return STATUS_BUSY;
    case SQLITE_CANTOPEN:
    case SQLITE_PERM:
    case SQLITE_READONLY: return STATUS_DENIED;
    case SQLITE_FULL: return STATUS_FULL;
    }
    return STATUS_CORRUPT;
}

static enum status config_prepare(struct sqlite_store *store) {
    /* The table `pair` is not declared WITHOUT ROWID, so its keys are in an index of their own.
     * Otherwise SQLite would read a whole value to compare its key, and large table definitions
     * would slow down every change. */
    int outcome =
        sqlite3_exec(store->database,
                     "PRAGMA locking_mode=EXCLUSIVE; PRAGMA journal_mode=WAL;"
                     "PRAGMA synchronous=FULL; BEGIN EXCLUSIVE;"
                     "CREATE TABLE IF NOT EXISTS pair(key BLOB PRIMARY KEY, value BLOB NOT "
                     "NULL, revision INTEGER NOT NULL);"
                     "CREATE TABLE IF NOT EXISTS store(revision INTEGER NOT NULL);"
                     "INSERT INTO store SELECT 0 WHERE NOT EXISTS (SELECT 1 FROM store);"
                     "COMMIT",
                     NULL, NULL, NULL);
    if (outcome != SQLITE_OK) return config_status(outcome);
    for (int i = 0; i < QUERY_COUNT; i++) {
        outcome = sqlite3_prepare_v3(store->database, query_texts[i], -1, SQLITE_PREPARE_PERSISTENT,
                                     &store->queries[i], NULL);
        if (outcome != SQLITE_OK) return config_status(outcome);
    }
    if (sqlite3_step(store->queries[QUERY_REVISION]) != SQLITE_ROW) return STATUS_CORRUPT;
    store->revision = (uint64_t)sqlite3_column_int64(store->queries[QUERY_REVISION], 0);
    sqlite3_reset(store->queries[QUERY_REVISION]);
    return STATUS_OK;
}

static void config_close_database(struct sqlite_store *store) {
    for (int i = 0; i < QUERY_COUNT; i++) sqlite3_finalize(store->queries[i]);
    sqlite3_close(store->database);
}

/* Makes the database files private to this user. SQLite would create a database that all users can
 * read, and give its write-ahead log the same mode. So the file is created here, and files that
 * were restored from a copy get a new mode. */
static enum status config_make_private(const char *path) {
    char log_path[PATH_MAX];
    snprintf(log_path, sizeof log_path, "%s-wal", path);
    int fd = ownership_open(path, O_RDWR | O_CREAT);
    if (fd < 0) return errno == EPERM ? STATUS_DENIED : config_status(SQLITE_CANTOPEN);
    close(fd);
    if (!ownership_check_entry(log_path)) return STATUS_DENIED;
    (void)chmod(log_path, 0600);
    return chmod(path, 0600) == 0 ? STATUS_OK : STATUS_DENIED;
}

static void config_close(struct config_store *interface) {
    struct sqlite_store *store = CONTAINER_OF(interface, struct sqlite_store, interface);
    mailbox_post(&store->requests, &store->stop.mail);
    pthread_join(store->thread, NULL);
    for (struct mail *mail = mailbox_take(&store->finished), *next; mail != NULL; mail = next) {
        next = mail->next;
        answer_free(CONTAINER_OF(mail, struct config_answer, mail));
    }
    loop_watch_close(&store->watch);
    mailbox_close(&store->requests);
    mailbox_close(&store->finished);
    config_close_database(store);
    free(store);
}

static void config_submit(struct config_store *interface, struct config_job *job) {
    struct sqlite_store *store = CONTAINER_OF(interface, struct sqlite_store, interface);
    mailbox_post(&store->requests, &job->mail);
}

enum status config_store_open(struct loop *loop, const char *path,
                              struct config_store **store_out) {
    struct sqlite_store *store = calloc(1, sizeof *store);
    if (store == NULL) die_no_memory("the configuration store");
    char copy[PATH_MAX];
    snprintf(copy, sizeof copy, "%s", path);
    snprintf(store->directory, sizeof store->directory, "%s", dirname(copy));
    directory_drop_unsynced_pages(store->directory, NULL);
    enum status status = config_make_private(path);
    if (status == STATUS_OK) status = config_status(sqlite3_open(path, &store->database));
    if (status == STATUS_OK) status = config_prepare(store);
    if (status != STATUS_OK) {
        config_close_database(store);
        free(store);
        return status;
    }
    mailbox_open(&store->requests);
    mailbox_open(&store->finished);
    loop_doorbell_open(&store->watch, loop, mailbox_fd(&store->finished), config_on_finished);
    if (pthread_create(&store->thread, NULL, config_main, store) != 0)
        die_no_thread("the configuration store");
    store->interface = (struct config_store){config_submit, config_close};
    *store_out = &store->interface;
    return STATUS_OK;
}
