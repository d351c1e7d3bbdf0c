/* check.c: consistency conditions and ledgers.
 *
 * A consistency condition holds in every state of the data, so it finds a transaction that has
 * committed only in part. It cannot find one that is lost as a whole. A ledger can: the clients add
 * up how their acknowledged commits have changed a number, such as the count of a table's rows. A
 * commit in doubt may or may not have taken effect, so it widens the range of the right values.
 */
#include "bench/workloads/check.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "bench/workloads/statement.h"
#include "io/log.h"

void check_conclude(struct client *client, const char *name) {
    struct bench *bench = client->bench;
    if (!client_is_ok(client) && client->failure != CLIENT_WRONG) return;
    CHECK(bench->check_count < BENCH_CHECKS_MAX);
    bench->checks[bench->check_count++] = (struct bench_check){
        .name = name,
        .problem =
            client_is_ok(client) ? NULL : arena_text(bench->arena, slice_of_text(client->message))};
    client->failure = CLIENT_OK;
}

static struct reply check_query(struct client *client, const char *query) {
    struct reply reply;
    do reply = bench_text_of(client, slice_of_text(query));
    while (client_recover(client));
    return reply;
}

void check_no_rows(struct client *client, const char *name, const char *format, ...) {
    char *query;
    va_list arguments;
    va_start(arguments, format);
    if (vasprintf(&query, format, arguments) < 0) die_no_memory("a statement");
    va_end(arguments);
    const struct reply reply =
        check_query(client, arena_printf(&client->arena, "%s LIMIT 1", query));
    free(query);
    struct buffer row = buffer_of(&client->arena);
    for (uint32_t i = 0; i < reply.column_count; i++)
        buffer_printf(&row, "%s%s", i == 0 ? "" : ", ", reply_text(&reply, 0, i));
    client_expect(client, reply.row_count == 0, "it does not hold for (%.*s)", (int)row.size,
                  row.data);
    check_conclude(client, name);
}

/* A union needs no join, so the check takes linear time whatever the server's optimizer chooses. */
void check_sums(struct client *client, const char *name, const char *keys, const char *first,
                const char *second) {
    check_no_rows(client, name,
                  "SELECT %s FROM (SELECT 1 AS side, a.* FROM (%s) a UNION ALL "
                  "SELECT -1, b.* FROM (%s) b) u GROUP BY %s HAVING SUM(side * amount) <> 0",
                  keys, first, second, keys);
}

void check_add_ledger(struct bench *bench, const char *name, const char *query) {
    CHECK(bench->ledger_count < BENCH_LEDGERS_MAX);
    bench->ledgers[bench->ledger_count++] = (struct bench_ledger){.name = name, .query = query};
}

static int64_t ledger_read(struct client *client, const struct bench_ledger *ledger) {
    const struct reply reply = check_query(client, ledger->query);
    return reply_number(&reply, 0, 0);
}

void check_open_ledgers(struct client *client) {
    struct bench *bench = client->bench;
    for (uint32_t i = 0; i < bench->ledger_count; i++)
        bench->ledgers[i].before = ledger_read(client, &bench->ledgers[i]);
}

void check_close_ledgers(struct client *client) {
    struct bench *bench = client->bench;
    for (uint32_t i = 0; i < bench->ledger_count; i++) {
        const struct bench_ledger *ledger = &bench->ledgers[i];
        const int64_t change = ledger_read(client, ledger) - ledger->before;
        int64_t least = 0, greatest = 0;
        for (uint32_t k = 0; k < bench->thread_count; k++) {
            least += bench->clients[k].least_changes[i];
            greatest += bench->clients[k].greatest_changes[i];
        }
        client_expect(client, change >= least && change <= greatest,
                      "the change is %ld, but the clients' commits account for %ld to %ld", change,
                      least, greatest);
        check_conclude(client, ledger->name);
    }
}
