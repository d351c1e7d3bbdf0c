/* vectors.c: exact nearest-neighbour search, checked against a plain loop over an array.
 *
 * An operation finds the ten vectors with the least Euclidean distance from one of a few probes.
 * Before the run, a loop in this process finds the right answers. Its CPU time is the yardstick for
 * that of the server. Each vector follows from its id, and the probes have negative ids.
 */
#include <math.h>

#include "bench/workloads/check.h"
#include "bench/workloads/loader.h"
#include "bench/workloads/server_cpu.h"
#include "bench/workloads/statement.h"

enum { VECTOR_COUNT = 200000, DIMENSIONS = 384, NEAREST_COUNT = 10, PROBE_COUNT = 8 };
enum { JOB_VECTORS = 1000 };
/* A server may add in another order. This bounds the rounding errors of two sums of 384 floats. */
#define RELATIVE_TOLERANCE 3e-5

static const struct bench_table tables[] = {
    {"items", "id INT PRIMARY KEY, embedding VECTOR(384) NOT NULL", {NULL}, NULL},
};

struct embedding {
    float values[DIMENSIONS];
};

/* The workload's state is an array of PROBE_COUNT probes. */
struct probe {
    struct embedding embedding;
    float least[NEAREST_COUNT]; /* The distances of the nearest vectors, in ascending order. */
};

/* ---- the data ---- */

static struct embedding embedding_of(int64_t id) {
    struct random random;
    struct embedding embedding;
    random_open(&random, (uint64_t)id);
    for (uint32_t i = 0; i < DIMENSIONS; i++)
        embedding.values[i] = (float)(2 * random_unit(&random) - 1);
    return embedding;
}

/* A VECTOR consists of little-endian floats, as on every processor that Tessera supports. */
static const char *embedding_hex(struct arena *arena, const struct embedding *embedding) {
    const uint8_t *bytes = (const uint8_t *)embedding;
    char *text = arena_array(arena, char, 2 * sizeof *embedding + 1);
    for (size_t i = 0; i < sizeof *embedding; i++) {
        text[2 * i] = "0123456789abcdef"[bytes[i] >> 4];
        text[2 * i + 1] = "0123456789abcdef"[bytes[i] & 15];
    }
    return text;
}

static uint32_t item_count(const struct bench *bench) {
    return bench_scaled(bench, VECTOR_COUNT, NEAREST_COUNT);
}

static uint32_t vectors_open(struct bench *bench) {
    return (item_count(bench) + JOB_VECTORS - 1) / JOB_VECTORS;
}

static void vectors_load(struct client *client, uint32_t job) {
    const uint32_t end = MIN((job + 1) * JOB_VECTORS, item_count(client->bench));
    struct loader loader = loader_open(client, "items");
    for (uint32_t id = job * JOB_VECTORS; id < end; id++) {
        const struct embedding embedding = embedding_of(id);
        loader_add(&loader, "%u,x'%s'", id, embedding_hex(&client->arena, &embedding));
    }
    loader_flush(&loader);
}

/* ---- the plain loop ---- */

static float probe_distance(const struct probe *probe, const struct embedding *other) {
    float sum = 0;
    for (uint32_t i = 0; i < DIMENSIONS; i++) {
        const float difference = probe->embedding.values[i] - other->values[i];
        sum += difference * difference;
    }
    return sqrtf(sum);
}

static void probe_scan(struct probe *probe, const struct embedding *array, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        const float distance = probe_distance(probe, &array[i]);
        uint32_t rank = NEAREST_COUNT - 1;
        if (distance >= probe->least[rank]) continue;
        for (; rank > 0 && distance < probe->least[rank - 1]; rank--)
            probe->least[rank] = probe->least[rank - 1];
        probe->least[rank] = distance;
    }
}

/* Above scale 1 the array is filled several times, which bounds its memory. */
static void vectors_prepare(struct client *client) {
    struct bench *bench = client->bench;
    struct probe *probes = bench->state = arena_array(bench->arena, struct probe, PROBE_COUNT);
    for (int i = 0; i < PROBE_COUNT; i++) {
        probes[i].embedding = embedding_of(-1 - i);
        for (uint32_t rank = 0; rank < NEAREST_COUNT; rank++) probes[i].least[rank] = INFINITY;
    }
    for (uint32_t first = 0; first < item_count(bench); first += VECTOR_COUNT) {
        const uint32_t count = MIN(item_count(bench) - first, (uint32_t)VECTOR_COUNT);
        struct embedding *array = arena_array(&client->arena, struct embedding, count);
        for (uint32_t i = 0; i < count; i++) array[i] = embedding_of(first + i);
        const uint64_t started_ns = server_cpu_read_ns(0);
        for (uint32_t i = 0; i < PROBE_COUNT; i++) probe_scan(&probes[i], array, count);
        bench->plain_loop_ns += (server_cpu_read_ns(0) - started_ns) / PROBE_COUNT;
        arena_reset(&client->arena);
    }
}

/* ---- the workload ---- */

static bool distances_agree(double found, double right) {
    return fabs(found - right) <= RELATIVE_TOLERANCE * right;
}

/* Compares distances instead of ids, because rounding may swap two vectors that are equally far. */
static void probe_search(struct client *client, const struct probe *probe) {
    const struct reply reply = bench_text(
        client,
        "SELECT id, DISTANCE(embedding, x'%s', 'EUCLIDEAN') d FROM items ORDER BY d LIMIT %d",
        embedding_hex(&client->arena, &probe->embedding), NEAREST_COUNT);
    client_expect(client, reply.row_count == NEAREST_COUNT, "a search has returned %u rows",
                  reply.row_count);
    for (uint32_t rank = 0; rank < NEAREST_COUNT; rank++) {
        const int64_t id = reply_number(&reply, rank, 0);
        const double distance = reply_real(&reply, rank, 1);
        const struct embedding embedding = embedding_of(id);
        client_expect(client, distances_agree(distance, probe_distance(probe, &embedding)),
                      "vector %ld has the wrong distance %g", id, distance);
        client_expect(client, distances_agree(distance, probe->least[rank]),
                      "neighbour %u is at the distance %g instead of %g", rank + 1, distance,
                      probe->least[rank]);
        for (uint32_t earlier = 0; earlier < rank; earlier++)
            client_expect(client, reply_number(&reply, earlier, 0) != id,
                          "a search has returned vector %ld twice", id);
    }
}

static void vectors_run(struct client *client, const struct bench_operation *operation) {
    const struct probe *probes = client->bench->state;
    (void)operation;
    probe_search(client, &probes[random_below(&client->random, PROBE_COUNT)]);
}

static void vectors_check(struct client *client) {
    const struct probe *probes = client->bench->state;
    for (uint32_t i = 0; i < PROBE_COUNT; i++) {
        do probe_search(client, &probes[i]);
        while (client_recover(client));
    }
    check_conclude(client, "every search finds the same neighbours as a plain loop");
    check_no_rows(client, "the table has the right number of vectors",
                  "SELECT COUNT(*) FROM items HAVING COUNT(*) <> %u", item_count(client->bench));
}

static const struct mix mixes[] = {{"nearest", {1}, 1 << API_TEXT, API_TEXT}};

const struct workload vectors_workload = {
    .name = "vectors",
    .tables = tables,
    .table_count = ARRAY_COUNT(tables),
    .kinds = {"nearest"},
    .mixes = mixes,
    .mix_count = ARRAY_COUNT(mixes),
    .default_scale = 1,
    .default_thread_count = 1,
    .open = vectors_open,
    .load = vectors_load,
    .prepare = vectors_prepare,
    .run = vectors_run,
    .check = vectors_check,
};
