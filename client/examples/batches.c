/* batches.c: an example of libtessera. Batches.java does the same over JDBC.
 *
 * Create the tables of batches.sql, and then:
 *
 *     cc batches.c -o batches $(pkg-config --cflags --libs tessera)
 *     ./batches HOSTS DATABASE [USER]
 *
 * The password comes from the environment variable MYSQL_PWD.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <tessera.h>

struct tables {
    struct tessera_table *users, *scores;
};

static enum tessera_status open_table(struct tessera_connection *connection, const char *name,
                                      const char *columns, struct tessera_table **table_out) {
    struct tessera_table_options options = {NULL, name, NULL, columns};
    return tessera_table_open(connection, &options, table_out);
}

/* Writes six rows of two tables in one transaction. A mistake in an operation would surface in
 * tessera_execute, so the calls that add operations need no checks. */
static enum tessera_status write_users(struct tessera_batch *batch, struct tables tables) {
    const char *names[] = {"Ada", "Grace", "Edsger"};
    tessera_batch_reset(batch);
    for (int64_t id = 1; id <= 3; id++) {
        struct tessera_value key = tessera_int(id), name = tessera_text(names[id - 1]);
        tessera_upsert(batch, tables.users, &key, &name);
    }
    for (int64_t id = 1; id <= 3; id++) {
        struct tessera_value key = tessera_int(id), points = tessera_int(100 * id);
        tessera_upsert(batch, tables.scores, &key, &points);
    }
    return tessera_execute(batch, TESSERA_COMMIT);
}

/* Reads four keys from each of two tables in one round trip. */
static enum tessera_status print_users(struct tessera_batch *batch, struct tables tables) {
    tessera_batch_reset(batch);
    for (int64_t id = 1; id <= 4; id++) {
        struct tessera_value key = tessera_int(id);
        tessera_read(batch, tables.users, &key, TESSERA_LOCK_NONE);
        tessera_read(batch, tables.scores, &key, TESSERA_LOCK_NONE);
    }
    /* Between tessera_submit and tessera_wait, a program could submit more batches. */
    enum tessera_status status = tessera_submit(batch, TESSERA_AUTOCOMMIT);
    if (status == TESSERA_OK) status = tessera_wait(batch);
    for (size_t i = 0; i < 4 && status == TESSERA_OK; i++) {
        const struct tessera_result *user = tessera_batch_result(batch, 2 * i);
        const struct tessera_result *score = tessera_batch_result(batch, 2 * i + 1);
        if (user->row_count == 0 || score->row_count == 0) {
            printf("user %zu: not found\n", i + 1);
        } else {
            printf("user %zu: %s, %" PRId64 " points\n", i + 1, user->values[0].as.bytes.data,
                   score->values[0].as.i64);
        }
    }
    return status;
}

/* Moves 30 points from user 1 to user 2. The first batch locks both rows, and the second writes
 * them and commits. */
static enum tessera_status transfer(struct tessera_batch *batch, struct tessera_table *scores) {
    struct tessera_value from = tessera_int(1), to = tessera_int(2);
    tessera_batch_reset(batch);
    tessera_read(batch, scores, &from, TESSERA_LOCK_EXCLUSIVE);
    tessera_read(batch, scores, &to, TESSERA_LOCK_EXCLUSIVE);
    enum tessera_status status = tessera_execute(batch, TESSERA_NO_COMMIT);
    for (size_t i = 0; i < 2 && status == TESSERA_OK; i++)
        status = tessera_batch_result(batch, i)->error.status; /* This may be TESSERA_NOT_FOUND. */
    if (status != TESSERA_OK) {
        tessera_batch_reset(batch);
        tessera_execute(batch, TESSERA_ROLLBACK);
        return status;
    }
    struct tessera_value less = tessera_int(tessera_batch_result(batch, 0)->values[0].as.i64 - 30);
    struct tessera_value more = tessera_int(tessera_batch_result(batch, 1)->values[0].as.i64 + 30);
    tessera_batch_reset(batch);
    tessera_update(batch, scores, &from, &less);
    tessera_update(batch, scores, &to, &more);
    status = tessera_execute(batch, TESSERA_COMMIT);
    if (status == TESSERA_OK)
        printf("after the transfer: %" PRId64 " and %" PRId64 " points\n", less.as.i64,
               more.as.i64);
    return status;
}

static enum tessera_status run(struct tessera_connection *connection) {
    struct tables tables = {NULL, NULL};
    struct tessera_batch *batch = tessera_batch_open(connection);
    if (batch == NULL) return TESSERA_NO_MEMORY;
    enum tessera_status status = open_table(connection, "users", "name", &tables.users);
    if (status == TESSERA_OK) status = open_table(connection, "scores", "points", &tables.scores);
    if (status == TESSERA_OK) status = write_users(batch, tables);
    if (status == TESSERA_OK) status = print_users(batch, tables);
    if (status != TESSERA_OK) return status;
    /* After these statuses nothing has been written, so another attempt is safe. */
    for (int attempt = 0; attempt < 10; attempt++) {
        status = transfer(batch, tables.scores);
        if (status != TESSERA_CONFLICT && status != TESSERA_UNAVAILABLE &&
            status != TESSERA_ABORTED)
            break;
    }
    return status;
}

int main(int argc, char **argv) {
    if (argc < 3) {
        fprintf(stderr, "usage: batches HOSTS DATABASE [USER]\n");
        return 2;
    }
    struct tessera_options options;
    memset(&options, 0, sizeof options);
    options.size = sizeof options;
    options.hosts = argv[1];
    options.database = argv[2];
    options.user = argc > 3 ? argv[3] : "root";
    options.password = getenv("MYSQL_PWD");

    struct tessera_connection *connection;
    enum tessera_status status = tessera_connect(&options, &connection);
    if (status == TESSERA_OK) status = run(connection);
    if (status != TESSERA_OK)
        fprintf(stderr, "%s: %s\n", tessera_status_name(status),
                tessera_last_error(connection)->message);
    tessera_close(connection);
    return status == TESSERA_OK ? 0 : 1;
}
