/* tpcc_data.c: the tables of TPC-C, their first rows, and their consistency conditions.
 *
 * The warehouse is the shard key of every table but `item`. A payment's row in `history` has the
 * customer's count of payments as a part of its key. The specification gives that table no key, but
 * the loader needs one.
 *
 * A scale of 1 or more is the number of warehouses. A smaller one, which is for tests, gives four
 * warehouses that together have that share of the items and customers of one.
 */
#include "bench/workloads/tpcc.h"

#include "bench/workloads/check.h"
#include "bench/workloads/loader.h"

enum { ITEM_COUNT = 100000, CUSTOMER_COUNT = 3000, SMALL_WAREHOUSE_COUNT = 4 };
/* Each warehouse has one job for each district, which also loads a tenth of the stock. */
enum { JOBS_PER_WAREHOUSE = TPCC_DISTRICT_COUNT, LOAD_LAST_NAME_CONSTANT = 157 };

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define DIGITS  "0123456789"

const struct bench_table tpcc_tables[TPCC_TABLE_COUNT] = {
    {"warehouse",
     "w_id INT PRIMARY KEY, w_name VARCHAR(10), w_street_1 VARCHAR(20), w_street_2 VARCHAR(20), "
     "w_city VARCHAR(20), w_state CHAR(2), w_zip CHAR(9), w_tax DECIMAL(4,4), w_ytd DECIMAL(16,2)",
     {NULL},
     "PARTITION BY KEY (w_id)"},
    {"district",
     "d_w_id INT, d_id INT, d_name VARCHAR(10), d_street_1 VARCHAR(20), d_street_2 VARCHAR(20), "
     "d_city VARCHAR(20), d_state CHAR(2), d_zip CHAR(9), d_tax DECIMAL(4,4), d_ytd DECIMAL(16,2), "
     "d_next_o_id INT, PRIMARY KEY (d_w_id, d_id)",
     {NULL},
     "PARTITION BY KEY (d_w_id)"},
    {"customer",
     "c_w_id INT, c_d_id INT, c_id INT, c_first VARCHAR(16), c_middle CHAR(2), c_last VARCHAR(16), "
     "c_street_1 VARCHAR(20), c_street_2 VARCHAR(20), c_city VARCHAR(20), c_state CHAR(2), "
     "c_zip CHAR(9), c_phone CHAR(16), c_since DATETIME, c_credit CHAR(2), "
     "c_credit_lim DECIMAL(12,2), c_discount DECIMAL(4,4), c_balance DECIMAL(16,2), "
     "c_ytd_payment DECIMAL(16,2), c_payment_cnt INT, c_delivery_cnt INT, c_data VARCHAR(500), "
     "PRIMARY KEY (c_w_id, c_d_id, c_id)",
     {"c_w_id, c_d_id, c_last, c_first"},
     "PARTITION BY KEY (c_w_id)"},
    {"history",
     "h_c_w_id INT, h_c_d_id INT, h_c_id INT, h_c_payment_cnt INT, h_w_id INT, h_d_id INT, "
     "h_date DATETIME, h_amount DECIMAL(6,2), h_data VARCHAR(24), "
     "PRIMARY KEY (h_c_w_id, h_c_d_id, h_c_id, h_c_payment_cnt)",
     {NULL},
     "PARTITION BY KEY (h_c_w_id)"},
    {"new_order",
     "no_w_id INT, no_d_id INT, no_o_id INT, PRIMARY KEY (no_w_id, no_d_id, no_o_id)",
     {NULL},
     "PARTITION BY KEY (no_w_id)"},
    {"orders",
     "o_w_id INT, o_d_id INT, o_id INT, o_c_id INT, o_entry_d DATETIME, o_carrier_id INT, "
     "o_ol_cnt INT, o_all_local INT, PRIMARY KEY (o_w_id, o_d_id, o_id)",
     {"o_w_id, o_d_id, o_c_id, o_id"},
     "PARTITION BY KEY (o_w_id)"},
    {"order_line",
     "ol_w_id INT, ol_d_id INT, ol_o_id INT, ol_number INT, ol_i_id INT, ol_supply_w_id INT, "
     "ol_delivery_d DATETIME, ol_quantity INT, ol_amount DECIMAL(6,2), ol_dist_info CHAR(24), "
     "PRIMARY KEY (ol_w_id, ol_d_id, ol_o_id, ol_number)",
     {NULL},
     "PARTITION BY KEY (ol_w_id)"},
    {"item",
     "i_id INT PRIMARY KEY, i_im_id INT, i_name VARCHAR(24), i_price DECIMAL(5,2), "
     "i_data VARCHAR(50)",
     {NULL},
     NULL},
    {"stock",
     "s_w_id INT, s_i_id INT, s_quantity INT, s_dist_01 CHAR(24), s_dist_02 CHAR(24), "
     "s_dist_03 CHAR(24), s_dist_04 CHAR(24), s_dist_05 CHAR(24), s_dist_06 CHAR(24), "
     "s_dist_07 CHAR(24), s_dist_08 CHAR(24), s_dist_09 CHAR(24), s_dist_10 CHAR(24), s_ytd INT, "
     "s_order_cnt INT, s_remote_cnt INT, s_data VARCHAR(50), PRIMARY KEY (s_w_id, s_i_id)",
     {NULL},
     "PARTITION BY KEY (s_w_id)"},
};

uint32_t tpcc_open(struct bench *bench) {
    struct tpcc *tpcc = bench->state = arena_new(bench->arena, struct tpcc);
    *tpcc = (struct tpcc){.warehouse_count = (int)bench_scaled(bench, 1, 1),
                          .item_count = ITEM_COUNT,
                          .customer_count = CUSTOMER_COUNT};
    if (bench->scale < 1) {
        tpcc->warehouse_count = SMALL_WAREHOUSE_COUNT;
        tpcc->item_count = (int)bench_scaled(bench, ITEM_COUNT / SMALL_WAREHOUSE_COUNT, 100);
        tpcc->customer_count = (int)bench_scaled(bench, CUSTOMER_COUNT / SMALL_WAREHOUSE_COUNT, 10);
    }
    tpcc->delivered_count = tpcc->customer_count * 7 / 10;
    tpcc->last_name_count = tpcc->customer_count / 3;
    check_add_ledger(bench, "every acknowledged order is stored", "SELECT COUNT(*) FROM orders");
    check_add_ledger(bench, "every acknowledged payment is stored",
                     "SELECT SUM(w_ytd) * 100 FROM warehouse");
    check_add_ledger(bench, "every acknowledged delivery is stored",
                     "SELECT SUM(c_delivery_cnt) FROM customer");
    check_add_ledger(bench, "every acknowledged change of the stock is stored",
                     "SELECT SUM(s_ytd) FROM stock");
    return (uint32_t)tpcc->warehouse_count * JOBS_PER_WAREHOUSE;
}

/* ---- values (clause 4.3.2) ---- */

int tpcc_nurand(struct client *client, int mask, int constant, int low, int high) {
    const int first = client_uniform(client, 0, mask), second = client_uniform(client, low, high);
    return ((first | second) + constant) % (high - low + 1) + low;
}

const char *tpcc_last_name(struct client *client, int number) {
    static const char *const syllables[] = {"BAR", "OUGHT", "ABLE",  "PRI",   "PRES",
                                            "ESE", "ANTI",  "CALLY", "ATION", "EING"};
    return arena_printf(&client->arena, "%s%s%s", syllables[number / 100],
                        syllables[number / 10 % 10], syllables[number % 10]);
}

static char *random_text(struct client *client, int size_min, int size_max) {
    return client_string(client, LETTERS, client_uniform(client, size_min, size_max));
}

/* Returns the five values from street_1 to zip. */
static const char *random_address(struct client *client) {
    return arena_printf(&client->arena, "'%s','%s','%s','%s','%s11111'",
                        random_text(client, 10, 20), random_text(client, 10, 20),
                        random_text(client, 10, 20), random_text(client, 2, 2),
                        client_string(client, DIGITS, 4));
}

/* Returns I_DATA or S_DATA, of which a tenth contain the word ORIGINAL. */
static const char *random_data(struct client *client) {
    const struct slice word = SLICE_LITERAL("ORIGINAL");
    char *text = random_text(client, 26, 50);
    if (random_chance(&client->random, 0.1))
        memcpy(text + random_below(&client->random, strlen(text) - word.size + 1), word.data,
               word.size);
    return text;
}

/* ---- rows (clause 4.3.3.1) ---- */

static void load_items(struct client *client, int first, int last) {
    struct loader items = loader_open(client, "item");
    for (int id = first; id <= last; id++)
        loader_add(&items, "%d,%d,'%s',%.2f,'%s'", id, client_uniform(client, 1, 10000),
                   random_text(client, 14, 24), client_uniform(client, 100, 10000) / 100.0,
                   random_data(client));
    loader_flush(&items);
}

static void load_stock(struct client *client, int warehouse, int first, int last) {
    struct loader stock = loader_open(client, "stock");
    struct buffer infos = buffer_of(&client->arena);
    for (int id = first; id <= last; id++) {
        infos.size = 0;
        for (int i = 0; i < TPCC_DISTRICT_COUNT; i++)
            buffer_printf(&infos, "'%s',", client_string(client, LETTERS, 24));
        loader_add(&stock, "%d,%d,%d,%.*s0,0,0,'%s'", warehouse, id,
                   client_uniform(client, 10, 100), (int)infos.size, infos.data,
                   random_data(client));
    }
    loader_flush(&stock);
}

static void load_customers(struct client *client, int warehouse, int district) {
    const struct tpcc *tpcc = client->bench->state;
    struct loader customers = loader_open(client, "customer");
    struct loader history = loader_open(client, "history");
    for (int id = 1; id <= tpcc->customer_count; id++) {
        const int name =
            id <= tpcc->last_name_count
                ? id - 1
                : tpcc_nurand(client, 255, LOAD_LAST_NAME_CONSTANT, 0, tpcc->last_name_count - 1);
        loader_add(
            &customers, "%d,%d,%d,'%s','OE','%s',%s,'%s',NOW(),'%s',50000,%.4f,-10,10,1,0,'%s'",
            warehouse, district, id, random_text(client, 8, 16), tpcc_last_name(client, name),
            random_address(client), client_string(client, DIGITS, 16),
            random_chance(&client->random, 0.1) ? "BC" : "GC",
            client_uniform(client, 0, 5000) / 10000.0, random_text(client, 300, 500));
        loader_add(&history, "%d,%d,%d,1,%d,%d,NOW(),10,'%s'", warehouse, district, id, warehouse,
                   district, random_text(client, 12, 24));
    }
    loader_flush(&customers);
    loader_flush(&history);
}

/* Returns the numbers from 1 to `count` in a random order (the inside-out Fisher-Yates shuffle). */
static const int *random_permutation(struct client *client, int count) {
    int *numbers = arena_array(&client->arena, int, (size_t)count);
    for (int i = 0; i < count; i++) {
        const int other = client_uniform(client, 0, i);
        numbers[i] = numbers[other];
        numbers[other] = i + 1;
    }
    return numbers;
}

static void load_orders(struct client *client, int warehouse, int district) {
    const struct tpcc *tpcc = client->bench->state;
    const int *customers = random_permutation(client, tpcc->customer_count);
    struct loader orders = loader_open(client, "orders");
    struct loader new_orders = loader_open(client, "new_order");
    struct loader lines = loader_open(client, "order_line");
    for (int id = 1; id <= tpcc->customer_count; id++) {
        const bool is_delivered = id <= tpcc->delivered_count;
        const int line_count = client_uniform(client, TPCC_LINES_MIN, TPCC_LINES_MAX);
        const char *carrier =
            is_delivered ? arena_printf(&client->arena, "%d", client_uniform(client, 1, 10))
                         : "NULL";
        loader_add(&orders, "%d,%d,%d,%d,NOW(),%s,%d,1", warehouse, district, id, customers[id - 1],
                   carrier, line_count);
        if (!is_delivered) loader_add(&new_orders, "%d,%d,%d", warehouse, district, id);
        for (int number = 1; number <= line_count; number++)
            loader_add(&lines, "%d,%d,%d,%d,%d,%d,%s,5,%.2f,'%s'", warehouse, district, id, number,
                       client_uniform(client, 1, tpcc->item_count), warehouse,
                       is_delivered ? "NOW()" : "NULL",
                       is_delivered ? 0 : client_uniform(client, 1, 999999) / 100.0,
                       client_string(client, LETTERS, 24));
    }
    loader_flush(&orders);
    loader_flush(&new_orders);
    loader_flush(&lines);
}

static void load_district(struct client *client, int warehouse, int district) {
    const struct tpcc *tpcc = client->bench->state;
    const int paid = 10 * tpcc->customer_count;
    struct loader warehouses = loader_open(client, "warehouse");
    struct loader districts = loader_open(client, "district");
    if (district == 1)
        loader_add(&warehouses, "%d,'%s',%s,%.4f,%d", warehouse, random_text(client, 6, 10),
                   random_address(client), client_uniform(client, 0, 2000) / 10000.0,
                   TPCC_DISTRICT_COUNT * paid);
    loader_add(&districts, "%d,%d,'%s',%s,%.4f,%d,%d", warehouse, district,
               random_text(client, 6, 10), random_address(client),
               client_uniform(client, 0, 2000) / 10000.0, paid, tpcc->customer_count + 1);
    loader_flush(&warehouses);
    loader_flush(&districts);
}

void tpcc_load(struct client *client, uint32_t job) {
    const struct tpcc *tpcc = client->bench->state;
    const int warehouse = (int)(job / JOBS_PER_WAREHOUSE) + 1;
    const int district = (int)(job % JOBS_PER_WAREHOUSE) + 1;
    const int first_item = (district - 1) * tpcc->item_count / JOBS_PER_WAREHOUSE + 1;
    const int last_item = district * tpcc->item_count / JOBS_PER_WAREHOUSE;
    if (warehouse == 1) load_items(client, first_item, last_item);
    load_stock(client, warehouse, first_item, last_item);
    load_district(client, warehouse, district);
    load_customers(client, warehouse, district);
    load_orders(client, warehouse, district);
}

/* ---- the consistency conditions (clause 3.3.2) ---- */

static void check_payments(struct client *client) {
    const char *warehouses = "SELECT w_id AS w, w_ytd AS amount FROM warehouse";
    check_sums(client, "condition 1: a warehouse's W_YTD is the sum of its districts'", "w",
               warehouses, "SELECT d_w_id, d_ytd FROM district");
    check_sums(client, "condition 8: a warehouse's W_YTD is the sum of its history", "w",
               warehouses, "SELECT h_w_id, SUM(h_amount) FROM history GROUP BY h_w_id");
    check_sums(client, "condition 9: a district's D_YTD is the sum of its history", "w, d",
               "SELECT d_w_id AS w, d_id AS d, d_ytd AS amount FROM district",
               "SELECT h_w_id, h_d_id, SUM(h_amount) FROM history GROUP BY h_w_id, h_d_id");
}

static void check_districts(struct client *client) {
    const struct tpcc *tpcc = client->bench->state;
    check_no_rows(
        client, "condition 2: D_NEXT_O_ID follows the last order and the last new order",
        "SELECT d_w_id, d_id FROM district WHERE NOT d_next_o_id - 1 <=> (SELECT MAX(o_id) FROM "
        "orders WHERE o_w_id = d_w_id AND o_d_id = d_id) OR d_next_o_id - 1 <> (SELECT "
        "MAX(no_o_id) FROM new_order WHERE no_w_id = d_w_id AND no_d_id = d_id)");
    check_no_rows(client, "condition 3: a district's new orders have no gap",
                  "SELECT no_w_id, no_d_id FROM new_order GROUP BY no_w_id, no_d_id "
                  "HAVING MAX(no_o_id) - MIN(no_o_id) + 1 <> COUNT(*)");
    check_sums(client, "condition 4: a district's O_OL_CNT add up to its order lines", "w, d",
               "SELECT o_w_id AS w, o_d_id AS d, SUM(o_ol_cnt) AS amount FROM orders GROUP BY 1, 2",
               "SELECT ol_w_id, ol_d_id, COUNT(*) FROM order_line GROUP BY 1, 2");
    /* The specification states this for the loaded data only, and so leaves the deliveries out. */
    check_sums(client, "condition 11: the orders that are not new have been delivered", "w, d",
               "SELECT o_w_id AS w, o_d_id AS d, COUNT(*) AS amount FROM orders GROUP BY 1, 2",
               arena_printf(&client->arena,
                            "SELECT no_w_id, no_d_id, COUNT(*) FROM new_order GROUP BY 1, 2 UNION "
                            "ALL SELECT c_w_id, c_d_id, %d + SUM(c_delivery_cnt) FROM customer "
                            "GROUP BY 1, 2",
                            tpcc->delivered_count));
}

static void check_orders(struct client *client) {
    check_sums(client, "condition 5: an order is new exactly if it has no carrier", "w, d, o",
               "SELECT no_w_id AS w, no_d_id AS d, no_o_id AS o, 1 AS amount FROM new_order",
               "SELECT o_w_id, o_d_id, o_id, 1 AS one FROM orders WHERE o_carrier_id IS NULL");
    check_sums(client, "condition 6: an order has O_OL_CNT lines", "w, d, o",
               "SELECT o_w_id AS w, o_d_id AS d, o_id AS o, o_ol_cnt AS amount FROM orders",
               "SELECT ol_w_id, ol_d_id, ol_o_id, COUNT(*) FROM order_line GROUP BY 1, 2, 3");
    check_no_rows(client, "condition 7: a line is delivered exactly if its order has a carrier",
                  "SELECT ol_w_id, ol_d_id, ol_o_id, ol_number FROM orders JOIN order_line ON "
                  "ol_w_id = o_w_id AND ol_d_id = o_d_id AND ol_o_id = o_id "
                  "WHERE (ol_delivery_d IS NULL) <> (o_carrier_id IS NULL)");
}

static void check_customers(struct client *client) {
    const char *delivered =
        "SELECT o_w_id AS w, o_d_id AS d, o_c_id AS c, SUM(ol_amount) AS amount FROM orders JOIN "
        "order_line ON ol_w_id = o_w_id AND ol_d_id = o_d_id AND ol_o_id = o_id "
        "WHERE ol_delivery_d IS NOT NULL GROUP BY 1, 2, 3";
    check_sums(client, "condition 10: C_BALANCE is the deliveries minus the history", "w, d, c",
               delivered,
               "SELECT c_w_id, c_d_id, c_id, c_balance FROM customer UNION ALL "
               "SELECT h_c_w_id, h_c_d_id, h_c_id, h_amount FROM history");
    check_sums(client, "condition 12: C_BALANCE is the deliveries minus C_YTD_PAYMENT", "w, d, c",
               delivered, "SELECT c_w_id, c_d_id, c_id, c_balance + c_ytd_payment FROM customer");
}

void tpcc_check(struct client *client) {
    const struct tpcc *tpcc = client->bench->state;
    check_payments(client);
    check_districts(client);
    check_orders(client);
    check_customers(client);
    /* The conditions do not cover the stock, which is a remote order's part on another shard. */
    check_sums(client, "the stock has supplied exactly the ordered quantities", "w, i",
               "SELECT s_w_id AS w, s_i_id AS i, s_ytd AS amount FROM stock WHERE s_ytd <> 0",
               arena_printf(&client->arena,
                            "SELECT ol_supply_w_id, ol_i_id, ol_quantity FROM order_line "
                            "WHERE ol_o_id > %d",
                            tpcc->customer_count));
    check_no_rows(client, "all warehouses, items and stock exist",
                  "SELECT * FROM (SELECT (SELECT COUNT(*) FROM warehouse) AS w, (SELECT COUNT(*) "
                  "FROM item) AS i, (SELECT COUNT(*) FROM stock) AS s) n "
                  "WHERE w <> %d OR i <> %d OR s <> w * i",
                  tpcc->warehouse_count, tpcc->item_count);
}
