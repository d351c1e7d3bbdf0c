/* sysbench.c: the tables and statements of sysbench's OLTP scripts, with checked results.
 *
 * The column `c` has sysbench's form, ten groups of eleven digits. Its second group is the row's id
 * and its last is a checksum of the others, so a client can verify every value that it reads.
 *
 *   (BENCH-SYSBENCH-1) Between operations, each table has all ids from 1 to row_count. Inserted
 *       rows have higher ids. The mix `delete` therefore inserts each deleted row again, and its
 *       clients have disjoint ids.
 */

#include "base/hash.h"
#include "bench/workloads/check.h"
#include "bench/workloads/loader.h"
#include "bench/workloads/statement.h"
#include "io/parallel.h"

enum { TABLE_COUNT = 4, ROW_COUNT = 10000, RANGE_SIZE = 100, POINT_COUNT = 10, JOB_ROWS = 2000 };
enum { GROUP_DIGITS = 11, GROUP_BYTES = 12, C_GROUP_COUNT = 10, PAD_GROUP_COUNT = 5 };
enum { C_BYTES = C_GROUP_COUNT * GROUP_BYTES - 1, CHECKSUM_AT = C_BYTES - GROUP_DIGITS };
enum { RANDOM_RANGE_DELTA = 5 };
enum { LEDGER_INSERTS, LEDGER_INCREMENTS };

enum operation_kind {
    READ_WRITE,
    POINT_SELECT,
    READ_ONLY,
    WRITE_ONLY,
    UPDATE_INDEX,
    UPDATE_NON_INDEX,
    INSERT,
    DELETE,
    RANDOM_POINTS,
    RANDOM_RANGES,
};

enum pattern {
    SELECT_POINT,
    SELECT_RANGE,
    SELECT_SUM,
    SELECT_ORDERED,
    SELECT_DISTINCT,
    SELECT_POINTS,
    SELECT_RANGES,
    UPDATE_K,
    UPDATE_C,
    DELETE_ROW,
    INSERT_ROW,
    APPEND_ROW,
    PATTERN_COUNT,
};

#define RANGE       "k BETWEEN %d AND %d"
#define FIVE_RANGES RANGE " OR " RANGE " OR " RANGE " OR " RANGE " OR " RANGE

/* The text before and after the name of the table. */
static const char *const pattern_parts[PATTERN_COUNT][2] = {
    [SELECT_POINT] = {"SELECT c FROM", "WHERE id = %d"},
    [SELECT_RANGE] = {"SELECT c FROM", "WHERE id BETWEEN %d AND %d"},
    [SELECT_SUM] = {"SELECT SUM(k) FROM", "WHERE id BETWEEN %d AND %d"},
    [SELECT_ORDERED] = {"SELECT c FROM", "WHERE id BETWEEN %d AND %d ORDER BY c"},
    [SELECT_DISTINCT] = {"SELECT DISTINCT c FROM", "WHERE id BETWEEN %d AND %d ORDER BY c"},
    [SELECT_POINTS] = {"SELECT id, k, c, pad FROM",
                       "WHERE k IN (%d, %d, %d, %d, %d, %d, %d, %d, %d, %d)"},
    [SELECT_RANGES] = {"SELECT COUNT(k) FROM", "WHERE " FIVE_RANGES " OR " FIVE_RANGES},
    [UPDATE_K] = {"UPDATE", "SET k = k + 1 WHERE id = %d"},
    [UPDATE_C] = {"UPDATE", "SET c = %s WHERE id = %d"},
    [DELETE_ROW] = {"DELETE FROM", "WHERE id = %d"},
    [INSERT_ROW] = {"INSERT INTO", "(id, k, c, pad) VALUES (%d, %d, %s, %s)"},
    [APPEND_ROW] = {"INSERT INTO", "(k, c, pad) VALUES (%d, %s, %s)"},
};

#define COLUMNS                                                                                    \
    "id INT NOT NULL AUTO_INCREMENT PRIMARY KEY, k INT NOT NULL DEFAULT 0, "                       \
    "c CHAR(120) NOT NULL DEFAULT '', pad CHAR(60) NOT NULL DEFAULT ''"

static const struct bench_table tables[TABLE_COUNT] = {{"sbtest1", COLUMNS, {"k"}, NULL},
                                                       {"sbtest2", COLUMNS, {"k"}, NULL},
                                                       {"sbtest3", COLUMNS, {"k"}, NULL},
                                                       {"sbtest4", COLUMNS, {"k"}, NULL}};

struct sysbench {
    int row_count;
    const char *patterns[TABLE_COUNT][PATTERN_COUNT];
};

/* ---- values ---- */

static void group_print(char *out, uint64_t number) {
    for (int i = GROUP_DIGITS; i-- > 0; number /= 10) out[i] = (char)('0' + number % 10);
}

static char *random_groups(struct client *client, int count) {
    char *text = client_string(client, "0123456789", count * GROUP_BYTES - 1);
    for (int i = 1; i < count; i++) text[i * GROUP_BYTES - 1] = '-';
    return text;
}

/* A row that gets its id from the server has 0 in its place. */
static const char *random_c(struct client *client, int id) {
    char *text = random_groups(client, C_GROUP_COUNT);
    group_print(text + GROUP_BYTES, (uint64_t)id);
    group_print(text + CHECKSUM_AT, hash_bytes(slice_of(text, CHECKSUM_AT)));
    return text;
}

/* Returns the id in a value of `c`, or -1 if the value is damaged. */
static int64_t id_of_c(struct slice c) {
    char checksum[GROUP_DIGITS];
    if (c.size != C_BYTES) return -1;
    group_print(checksum, hash_bytes(slice_part(c, 0, CHECKSUM_AT)));
    if (memcmp(checksum, c.data + CHECKSUM_AT, GROUP_DIGITS) != 0) return -1;
    int64_t id = 0;
    for (int i = 0; i < GROUP_DIGITS; i++) id = 10 * id + (c.data[GROUP_BYTES + i] - '0');
    return id;
}

static void expect_c(struct client *client, uint32_t table, int64_t id, struct slice c) {
    const struct sysbench *sysbench = client->bench->state;
    client_expect(client, id_of_c(c) == (id > sysbench->row_count ? 0 : id),
                  "row %ld of %s has a wrong c", id, tables[table].name);
}

static int random_id(struct client *client) {
    const struct sysbench *sysbench = client->bench->state;
    return client_uniform(client, 1, sysbench->row_count);
}

/* ---- statements ---- */

static const char *pattern_of(const struct client *client, uint32_t table, enum pattern pattern) {
    const struct sysbench *sysbench = client->bench->state;
    return sysbench->patterns[table][pattern];
}

static uint32_t random_table(struct client *client) {
    return (uint32_t)client_uniform(client, 0, TABLE_COUNT - 1);
}

static void select_points(struct client *client, int count) {
    const uint32_t table = random_table(client);
    for (int i = 0; i < count; i++) {
        const int id = random_id(client);
        const struct reply row =
            bench_query_row(client, pattern_of(client, table, SELECT_POINT), id);
        expect_c(client, table, id, reply_bytes(&row, 0, 0));
    }
}

static void select_range(struct client *client, enum pattern pattern) {
    const struct sysbench *sysbench = client->bench->state;
    const uint32_t table = random_table(client);
    const int first = client_uniform(client, 1, sysbench->row_count - RANGE_SIZE + 1);
    const char *text = pattern_of(client, table, pattern);
    const struct reply rows = bench_query(client, text, first, first + RANGE_SIZE - 1);
    if (pattern == SELECT_SUM) {
        client_expect(client, reply_number(&rows, 0, 0) >= RANGE_SIZE,
                      "the sum of k from row %d of %s is too small", first, tables[table].name);
        return;
    }
    bool is_seen[RANGE_SIZE] = {false}, is_right = rows.row_count == RANGE_SIZE;
    for (uint32_t i = 0; is_right && i < RANGE_SIZE; i++) {
        const int64_t place = id_of_c(rows.fields[i]) - first;
        is_right = place >= 0 && place < RANGE_SIZE && !is_seen[place] &&
                   (pattern == SELECT_RANGE || i == 0 ||
                    slice_compare(rows.fields[i - 1], rows.fields[i]) < 0);
        if (is_right) is_seen[place] = true;
    }
    client_expect(client, is_right, "wrong rows, from id %d on, for: %s", first, text);
}

static void select_random_points(struct client *client) {
    struct bench_argument keys[POINT_COUNT];
    for (int i = 0; i < POINT_COUNT; i++)
        keys[i] = (struct bench_argument){.kind = ARGUMENT_NUMBER, .number = random_id(client)};
    const struct reply rows =
        bench_query_with(client, pattern_of(client, 0, SELECT_POINTS), keys, POINT_COUNT);
    for (uint32_t row = 0; row < rows.row_count; row++) {
        const int64_t k = reply_number(&rows, row, 1);
        bool is_wanted = false;
        for (int i = 0; i < POINT_COUNT; i++) is_wanted |= keys[i].number == k;
        client_expect(client, is_wanted, "a search for other values has found k = %ld", k);
        expect_c(client, 0, reply_number(&rows, row, 0), reply_bytes(&rows, row, 2));
    }
}

static void select_random_ranges(struct client *client) {
    struct bench_argument bounds[2 * POINT_COUNT];
    for (int i = 0; i < 2 * POINT_COUNT; i += 2) {
        bounds[i] = (struct bench_argument){.kind = ARGUMENT_NUMBER, .number = random_id(client)};
        bounds[i + 1] = bounds[i];
        bounds[i + 1].number += RANDOM_RANGE_DELTA;
    }
    const struct reply count =
        bench_query_with(client, pattern_of(client, 0, SELECT_RANGES), bounds, 2 * POINT_COUNT);
    client_expect(client, count.row_count == 1, "a count has %u rows", count.row_count);
}

static void update_k(struct client *client) {
    const char *pattern = pattern_of(client, random_table(client), UPDATE_K);
    bench_change_row(client, pattern, random_id(client));
}

static void update_c(struct client *client, const struct bench_operation *operation) {
    const char *pattern = pattern_of(client, random_table(client), UPDATE_C);
    const int id = random_id(client);
    const struct reply reply = bench_query(client, pattern, random_c(client, id), id);
    /* An attempt in doubt may have stored the same value already. */
    client_expect(client, reply.changed_count == 1 || operation->is_in_doubt,
                  "row %d was not changed by: %s", id, pattern);
}

static void insert_row(struct client *client, uint32_t table, int id) {
    const int k = random_id(client);
    const char *c = random_c(client, id), *pad = random_groups(client, PAD_GROUP_COUNT);
    if (id == 0)
        bench_change_row(client, pattern_of(client, table, APPEND_ROW), k, c, pad);
    else
        bench_change_row(client, pattern_of(client, table, INSERT_ROW), id, k, c, pad);
}

/* Each statement commits by itself, so a repeated attempt may find the row deleted. */
static void delete_and_insert(struct client *client) {
    const struct sysbench *sysbench = client->bench->state;
    const int step = (int)client->bench->thread_count;
    const uint32_t table = random_table(client);
    const int id =
        client_uniform(client, 0, sysbench->row_count / step - 1) * step + (int)client->index + 1;
    bench_query(client, pattern_of(client, table, DELETE_ROW), id);
    insert_row(client, table, id); /* BENCH-SYSBENCH-1 */
}

static void transaction(struct client *client, const struct bench_operation *operation) {
    bench_begin(client);
    if (operation->kind != WRITE_ONLY) {
        select_points(client, POINT_COUNT);
        for (enum pattern range = SELECT_RANGE; range <= SELECT_DISTINCT; range++)
            select_range(client, range);
    }
    if (operation->kind != READ_ONLY) {
        update_k(client);
        update_c(client, operation);
        const uint32_t table = random_table(client);
        const int id = random_id(client);
        bench_change_row(client, pattern_of(client, table, DELETE_ROW), id);
        insert_row(client, table, id);
    }
    (void)bench_commit(client);
}

static void sysbench_run(struct client *client, const struct bench_operation *operation) {
    client->deltas[LEDGER_INSERTS] = operation->kind == INSERT;
    client->deltas[LEDGER_INCREMENTS] = operation->kind == UPDATE_INDEX;
    switch ((enum operation_kind)operation->kind) {
    case READ_WRITE:
    case READ_ONLY:
    case WRITE_ONLY: transaction(client, operation); return;
    case POINT_SELECT: select_points(client, 1); return;
    case UPDATE_INDEX: update_k(client); return;
    case UPDATE_NON_INDEX: update_c(client, operation); return;
    case INSERT: insert_row(client, random_table(client), 0); return;
    case DELETE: delete_and_insert(client); return;
    case RANDOM_POINTS: select_random_points(client); return;
    case RANDOM_RANGES: select_random_ranges(client); return;
    }
    UNREACHABLE();
}

/* ---- the data ---- */

static const char *sum_over_tables(struct bench *bench, const char *aggregate) {
    struct buffer text = buffer_of(bench->arena);
    for (uint32_t i = 0; i < TABLE_COUNT; i++)
        buffer_printf(&text, "%s (SELECT %s FROM %s)", i == 0 ? "SELECT" : " +", aggregate,
                      tables[i].name);
    return arena_text(bench->arena, buffer_slice(&text));
}

static uint32_t sysbench_open(struct bench *bench) {
    struct sysbench *sysbench = bench->state = arena_new(bench->arena, struct sysbench);
    sysbench->row_count = (int)bench_scaled(bench, ROW_COUNT, PARALLEL_THREADS_MAX);
    for (uint32_t table = 0; table < TABLE_COUNT; table++)
        for (uint32_t i = 0; i < PATTERN_COUNT; i++)
            sysbench->patterns[table][i] =
                arena_printf(bench->arena, "%s %s %s", pattern_parts[i][0], tables[table].name,
                             pattern_parts[i][1]);
    check_add_ledger(bench, "the tables have grown by the acknowledged inserts",
                     sum_over_tables(bench, "COUNT(*)"));
    /* The other mixes that write give new rows a random k. */
    if (bench->mix->weights[UPDATE_INDEX] > 0)
        check_add_ledger(bench, "the sum of k has grown by the acknowledged updates",
                         sum_over_tables(bench, "SUM(k)"));
    return TABLE_COUNT * (uint32_t)((sysbench->row_count + JOB_ROWS - 1) / JOB_ROWS);
}

static void sysbench_load(struct client *client, uint32_t job) {
    const struct sysbench *sysbench = client->bench->state;
    const int before = (int)(job / TABLE_COUNT) * JOB_ROWS;
    struct loader loader = loader_open(client, tables[job % TABLE_COUNT].name);
    for (int id = before + 1; id <= MIN(before + JOB_ROWS, sysbench->row_count); id++)
        loader_add(&loader, "%d,%d,'%s','%s'", id, random_id(client), random_c(client, id),
                   random_groups(client, PAD_GROUP_COUNT));
    loader_flush(&loader);
}

static void check_rows(struct client *client, uint32_t table) {
    const struct sysbench *sysbench = client->bench->state;
    int64_t last_id = 0;
    struct reply rows;
    do {
        arena_reset(&client->arena);
        do
            rows = bench_text(client, "SELECT id, c FROM %s WHERE id > %ld ORDER BY id LIMIT %d",
                              tables[table].name, last_id, JOB_ROWS);
        while (client_recover(client));
        for (uint32_t i = 0; i < rows.row_count; i++) {
            const int64_t id = reply_number(&rows, i, 0);
            client_expect(client, id == last_id + 1 || last_id >= sysbench->row_count,
                          "%s lacks row %ld", tables[table].name, last_id + 1);
            expect_c(client, table, id, reply_bytes(&rows, i, 1));
            last_id = id;
        }
    } while (rows.row_count > 0);
    client_expect(client, last_id >= sysbench->row_count, "%s lacks row %ld", tables[table].name,
                  last_id + 1);
}

static void sysbench_check(struct client *client) {
    for (uint32_t table = 0; table < TABLE_COUNT; table++) check_rows(client, table);
    check_conclude(client, "all rows exist and have right values");
    for (uint32_t table = 0; table < TABLE_COUNT; table++) {
        struct arena *arena = client->bench->arena;
        const char *name = tables[table].name;
        const char *sums = "SELECT k MOD 1000 AS k, SUM(id) AS amount FROM";
        check_sums(
            client, arena_printf(arena, "the index of %s agrees with the rows", name), "k",
            arena_printf(arena, "%s %s IGNORE INDEX (index1) GROUP BY 1", sums, name),
            arena_printf(arena, "%s %s FORCE INDEX (index1) WHERE k > 0 GROUP BY 1", sums, name));
    }
}

static const struct mix mixes[] = {
    {"read_write", {[READ_WRITE] = 1}, APIS_SQL, API_PREPARED},
    {"point_select", {[POINT_SELECT] = 1}, APIS_SQL, API_PREPARED},
    {"read_only", {[READ_ONLY] = 1}, APIS_SQL, API_PREPARED},
    {"write_only", {[WRITE_ONLY] = 1}, APIS_SQL, API_PREPARED},
    {"update_index", {[UPDATE_INDEX] = 1}, APIS_SQL, API_PREPARED},
    {"update_non_index", {[UPDATE_NON_INDEX] = 1}, APIS_SQL, API_PREPARED},
    {"insert", {[INSERT] = 1}, APIS_SQL, API_PREPARED},
    {"delete", {[DELETE] = 1}, APIS_SQL, API_PREPARED},
    {"random_points", {[RANDOM_POINTS] = 1}, APIS_SQL, API_PREPARED},
    {"random_ranges", {[RANDOM_RANGES] = 1}, APIS_SQL, API_PREPARED},
};

const struct workload sysbench_workload = {
    .name = "sysbench",
    .tables = tables,
    .table_count = TABLE_COUNT,
    .kinds = {"read_write", "point_select", "read_only", "write_only", "update_index",
              "update_non_index", "insert", "delete_insert", "random_points", "random_ranges"},
    .mixes = mixes,
    .mix_count = ARRAY_COUNT(mixes),
    .default_scale = 1,
    .default_thread_count = 8,
    .session_statement = "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ",
    .open = sysbench_open,
    .load = sysbench_load,
    .run = sysbench_run,
    .check = sysbench_check,
};
