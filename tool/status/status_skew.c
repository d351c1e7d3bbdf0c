/* status_skew.c: finds the tables whose rows are spread unevenly over the shards.
 *
 * The controller evens out buckets and not rows. A shard key with few or very frequent values
 * therefore fills one shard, and only a change of the table helps. Each primary lists only its
 * largest tables, with a bound for the others. The total of a table is thus an upper bound, and a
 * table is never reported by mistake.
 */
#include "base/limits.h"
#include "base/map.h"
#include "tool/status/status_report.h"

/* A table is skewed if a shard has this many times its share of the rows, and this many rows too
 * many. Chance does not lead to that, even with runs of 256 ids. */
#define SKEW_FACTOR_MIN 1.5
#define EXCESS_ROWS_MIN 10000

struct table_spread {
    const struct json *table;      /* Its entry in the shard with the most rows for each bucket. */
    uint64_t shard, rows, buckets; /* These describe that shard. */
    uint64_t listed_rows;          /* The rows in all shards that list the table. */
    uint64_t listed_bounds;        /* The sum of other_rows_max over those shards. */
};

struct spreads {
    struct map by_table;
    uint64_t buckets, bounds; /* The sums over all primaries. */
};

static void spreads_add_shard(struct spreads *spreads, const struct json *replica,
                              struct arena *arena) {
    const struct json *tables = json_get(replica, "tables"), *largest = json_get(tables, "largest");
    const uint64_t buckets = json_get_number(tables, "buckets");
    const uint64_t bound = json_get_number(tables, "other_rows_max");
    spreads->buckets += buckets;
    spreads->bounds += bound;
    for (uint32_t i = 0; i < json_array_length(largest) && buckets > 0; i++) {
        const struct json *table = &largest->items[i];
        const uint64_t id = json_get_number(table, "id");
        const uint64_t rows = json_get_number(table, "rows");
        struct table_spread *spread = map_find(&spreads->by_table, id);
        if (spread == NULL)
            map_put(&spreads->by_table, id, spread = arena_new(arena, struct table_spread));
        spread->listed_rows += rows;
        spread->listed_bounds += bound;
        if (rows * spread->buckets < spread->rows * buckets) continue;
        spread->table = table;
        spread->shard = json_get_number(replica, "id");
        spread->rows = rows;
        spread->buckets = buckets;
    }
}

static void spread_judge(struct status_report *report, const struct table_spread *spread,
                         uint64_t bounds, struct json_builder *skewed) {
    const uint64_t total = spread->listed_rows + bounds - spread->listed_bounds;
    const double share = (double)total * (double)spread->buckets / BUCKET_COUNT;
    if ((double)spread->rows < MAX(share * SKEW_FACTOR_MIN, share + EXCESS_ROWS_MIN)) return;
    struct json_builder json = json_build_object(skewed->arena);
    json_add_text(&json, "table",
                  arena_printf(skewed->arena, "%s.%s",
                               report_text(report, json_get(spread->table, "database")),
                               report_text(report, json_get(spread->table, "name"))));
    json_add_number(&json, "shard", spread->shard);
    json_add_number(&json, "rows", spread->rows);
    json_add_number(&json, "percent", 100 * spread->rows / total);
    json_add_number(&json, "even_rows", (uint64_t)share);
    json_add(skewed, NULL, &json.value);
}

struct json report_skewed_tables(struct status_report *report) {
    struct json_builder skewed = json_build_array(&report->arena);
    struct spreads spreads = {0};
    map_open(&spreads.by_table, &report->heap.source);
    for (uint32_t i = 0; i < json_array_length(report->shards); i++) {
        const struct json *shard = &report->shards->items[i];
        const struct node_state *primary = report_find(report, json_get_number(shard, "primary"));
        spreads_add_shard(&spreads, node_replica(primary, shard), &report->arena);
    }
    /* Some buckets are missing if a primary has not replied, or takes part in a move. */
    uint64_t cursor = 0;
    const struct table_spread *spread;
    while (spreads.buckets == BUCKET_COUNT &&
           (spread = map_next(&spreads.by_table, &cursor, NULL)) != NULL)
        spread_judge(report, spread, spreads.bounds, &skewed);
    map_close(&spreads.by_table);
    return skewed.value;
}
