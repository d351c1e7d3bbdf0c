/* events.c: features that are computed on demand from the recent events of many keys.
 *
 * Each card has 200 payments from the last four weeks. An operation is one query, which aggregates
 * the payments of a batch of cards over several windows of time. The payments follow from their
 * keys, and each session stops its clock, so the right answers never change.
 */
#include <time.h>

#include "base/hash.h"
#include "bench/workloads/check.h"
#include "bench/workloads/loader.h"
#include "bench/workloads/statement.h"

enum { CARD_COUNT = 5000, EVENT_COUNT = 200, JOB_CARDS = 50 };
enum { MINUTE_S = 60, HOUR_S = 60 * MINUTE_S, DAY_S = 24 * HOUR_S, WEEK_S = 7 * DAY_S };
enum { NOW_S = 1700000000 };
#define STOP_CLOCK "SET time_zone = '+00:00', timestamp = 1700000000"

static const struct bench_table tables[] = {
    {"events",
     "card BIGINT, at DATETIME, cents INT NOT NULL, PRIMARY KEY (card, at)",
     {NULL},
     "SHARD_KEY = (card)"},
};

enum { ALL_COUNT, ALL_MAX, HOUR_SUM, DAY_SUM, WEEK_SUM, FEATURE_COUNT };
static const char *const features[FEATURE_COUNT] = {
    [ALL_COUNT] = "COUNT(*)",
    [ALL_MAX] = "MAX(cents)",
    [HOUR_SUM] = "SUM(IF(at > NOW() - INTERVAL 1 HOUR, cents, 0))",
    [DAY_SUM] = "SUM(IF(at > NOW() - INTERVAL 1 DAY, cents, 0))",
    [WEEK_SUM] = "SUM(IF(at > NOW() - INTERVAL 7 DAY, cents, 0))",
};

/* The workload's state is an array of these right answers, with one for each card. */
struct card_features {
    uint32_t values[FEATURE_COUNT];
};

/* ---- the data ---- */

struct card_event {
    uint32_t age_s, cents;
};

/* The age of event n is between n^2 and (n + 1)^2 minutes, so that every window has some events. */
static struct card_event event_of(uint32_t card, uint32_t n) {
    const uint64_t bits = hash_pair(card, n);
    return (struct card_event){.age_s =
                                   n * n * MINUTE_S + (uint32_t)bits % ((2 * n + 1) * MINUTE_S),
                               .cents = 1 + (uint32_t)(bits >> 32) % 50000};
}

static uint32_t card_count(const struct bench *bench) { return bench_scaled(bench, CARD_COUNT, 1); }

static uint32_t events_open(struct bench *bench) {
    return (card_count(bench) + JOB_CARDS - 1) / JOB_CARDS;
}

static void events_load(struct client *client, uint32_t job) {
    const uint32_t end = MIN((job + 1) * JOB_CARDS, card_count(client->bench));
    struct loader loader = loader_open(client, "events");
    for (uint32_t card = job * JOB_CARDS; card < end; card++)
        for (uint32_t n = EVENT_COUNT; n-- > 0;) {
            const struct card_event event = event_of(card, n);
            const time_t at_s = NOW_S - event.age_s;
            char at[sizeof "2023-11-14 22:13:20"];
            strftime(at, sizeof at, "%F %T", gmtime_r(&at_s, &(struct tm){0}));
            loader_add(&loader, "%u,'%s',%u", card, at, event.cents);
        }
    loader_flush(&loader);
}

static void events_prepare(struct client *client) {
    struct bench *bench = client->bench;
    struct card_features *right =
        arena_array(bench->arena, struct card_features, card_count(bench));
    for (uint32_t card = 0; card < card_count(bench); card++)
        for (uint32_t n = 0; n < EVENT_COUNT; n++) {
            const struct card_event event = event_of(card, n);
            uint32_t *values = right[card].values;
            values[ALL_COUNT]++;
            values[ALL_MAX] = MAX(values[ALL_MAX], event.cents);
            if (event.age_s < HOUR_S) values[HOUR_SUM] += event.cents;
            if (event.age_s < DAY_S) values[DAY_SUM] += event.cents;
            if (event.age_s < WEEK_S) values[WEEK_SUM] += event.cents;
        }
    bench->state = right;
}

/* ---- the query ---- */

struct card_batch {
    uint32_t *cards; /* They are distinct, and in ascending order. */
    uint32_t count;
};

/* Divides the cards from `first` to before `end` into equal ranges, and draws one from each. */
static struct card_batch batch_draw(struct client *client, uint32_t first, uint32_t end) {
    const uint64_t size = end - first;
    const uint32_t count = MIN(client->bench->batch_size, end - first);
    uint32_t *cards = arena_array(&client->arena, uint32_t, count);
    for (uint32_t i = 0; i < count; i++)
        cards[i] = first + (uint32_t)random_range(&client->random, size * i / count,
                                                  size * (i + 1) / count - 1);
    return (struct card_batch){cards, count};
}

static void batch_send(struct client *client, struct card_batch batch) {
    struct buffer text = buffer_of(&client->arena);
    buffer_append_text(&text, "SELECT card");
    for (uint32_t i = 0; i < FEATURE_COUNT; i++) buffer_printf(&text, ", %s", features[i]);
    buffer_append_text(&text, " FROM events WHERE card IN ");
    for (uint32_t i = 0; i < batch.count; i++)
        buffer_printf(&text, "%c%u", i == 0 ? '(' : ',', batch.cards[i]);
    buffer_append_text(&text, ") GROUP BY card ORDER BY card");
    bench_send(client, buffer_slice(&text));
}

static void batch_receive(struct client *client, struct card_batch batch) {
    const struct card_features *right = client->bench->state;
    const struct reply reply = bench_receive(client);
    client_expect(client, reply.row_count == batch.count, "%u cards have returned %u rows",
                  batch.count, reply.row_count);
    for (uint32_t row = 0; row < batch.count; row++) {
        const uint32_t card = batch.cards[row];
        client_expect(client, reply_number(&reply, row, 0) == card, "card %u is missing", card);
        for (uint32_t i = 0; i < FEATURE_COUNT; i++)
            client_expect(client, reply_number(&reply, row, i + 1) == right[card].values[i],
                          "card %u has %s instead of %u as %s", card,
                          reply_text(&reply, row, i + 1), right[card].values[i], features[i]);
    }
    if (client_is_ok(client)) client->row_count += (uint64_t)batch.count * EVENT_COUNT;
}

/* ---- the workload ---- */

static void events_send(struct client *client, const struct bench_operation *operation) {
    (void)operation;
    batch_send(client, batch_draw(client, 0, card_count(client->bench)));
}

static void events_finish(struct client *client, const struct bench_operation *operation) {
    (void)operation;
    batch_receive(client, batch_draw(client, 0, card_count(client->bench)));
}

static void events_check(struct client *client) {
    const uint32_t count = card_count(client->bench), step = client->bench->batch_size;
    random_open(&client->random, 0);
    for (uint32_t first = 0; first < count && client_is_ok(client); first += step) {
        arena_reset(&client->arena);
        const struct card_batch batch = batch_draw(client, first, MIN(first + step, count));
        do {
            batch_send(client, batch);
            batch_receive(client, batch);
        } while (client_recover(client));
    }
    check_conclude(client, "every card has the right features");
}

static const struct mix mixes[] = {{"windows", {1}, 1 << API_TEXT, API_TEXT}};

const struct workload events_workload = {
    .name = "events",
    .tables = tables,
    .table_count = ARRAY_COUNT(tables),
    .kinds = {"windows"},
    .mixes = mixes,
    .mix_count = ARRAY_COUNT(mixes),
    .default_scale = 1,
    .default_thread_count = 4,
    .default_batch_size = 100,
    .default_in_flight = 1,
    .session_statement = STOP_CLOCK,
    .open = events_open,
    .load = events_load,
    .prepare = events_prepare,
    .send = events_send,
    .run = events_finish,
    .check = events_check,
};
