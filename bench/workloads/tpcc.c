/* tpcc.c: the five transactions of TPC-C.
 *
 * The inputs and the profiles follow clauses 2.4 to 2.8 of the specification, with one statement
 * for each row as in its sample programs. The clients have no keying or think times, each
 * transaction picks its warehouse at random, and a delivery is not deferred. The result is
 * therefore not comparable with published ones.
 *
 * The transactions run under REPEATABLE READ. They lock each row that they will change when they
 * read it, and an order locks its stock in the order of the items, so deadlocks are rare.
 */
#include "bench/workloads/tpcc.h"

#include <stdlib.h>

#include "bench/workloads/statement.h"

enum transaction_kind { NEW_ORDER, PAYMENT, ORDER_STATUS, DELIVERY, STOCK_LEVEL };
/* The constants C of NURand. That for last names differs from the load's by 66 (clause 2.1.6.1). */
enum { LAST_NAME_CONSTANT = 223, CUSTOMER_CONSTANT = 259, ITEM_CONSTANT = 7911 };

struct district {
    int warehouse, id;
};

static int other_warehouse(struct client *client, int warehouse) {
    const struct tpcc *tpcc = client->bench->state;
    if (tpcc->warehouse_count == 1) return warehouse;
    const int other = client_uniform(client, 1, tpcc->warehouse_count - 1);
    return other < warehouse ? other : other + 1;
}

static int random_customer_id(struct client *client) {
    const struct tpcc *tpcc = client->bench->state;
    return tpcc_nurand(client, 1023, CUSTOMER_CONSTANT, 1, tpcc->customer_count);
}

/* Chooses 60% of the customers by their last name, and then the middle one of that name. */
static int choose_customer(struct client *client, struct district district) {
    const struct tpcc *tpcc = client->bench->state;
    if (client_uniform(client, 1, 100) > 60) return random_customer_id(client);
    const char *name = tpcc_last_name(
        client, tpcc_nurand(client, 255, LAST_NAME_CONSTANT, 0, tpcc->last_name_count - 1));
    const struct reply found = bench_query(client,
                                           "SELECT c_id FROM customer WHERE c_w_id = %d AND "
                                           "c_d_id = %d AND c_last = %s ORDER BY c_first",
                                           district.warehouse, district.id, name);
    client_expect(client, found.row_count > 0, "district (%d, %d) has no customer %s",
                  district.warehouse, district.id, name);
    return (int)reply_number(&found, (found.row_count - 1) / 2, 0);
}

/* ---- New-Order (clause 2.4) ---- */

struct order_line {
    int item, warehouse, quantity;
};

struct order {
    struct district district;
    int id, customer, line_count;
    bool is_all_local;
    struct order_line lines[TPCC_LINES_MAX];
};

static int order_line_compare(const void *first, const void *second) {
    const struct order_line *a = first, *b = second;
    return a->item != b->item ? a->item - b->item : a->warehouse - b->warehouse;
}

static struct order random_order(struct client *client, struct district district) {
    const struct tpcc *tpcc = client->bench->state;
    struct order order = {.district = district, .is_all_local = true};
    order.customer = random_customer_id(client);
    order.line_count = client_uniform(client, TPCC_LINES_MIN, TPCC_LINES_MAX);
    for (int i = 0; i < order.line_count; i++) {
        struct order_line *line = &order.lines[i];
        line->item = tpcc_nurand(client, 8191, ITEM_CONSTANT, 1, tpcc->item_count);
        line->warehouse = client_uniform(client, 1, 100) == 1
                              ? other_warehouse(client, district.warehouse)
                              : district.warehouse;
        line->quantity = client_uniform(client, 1, 10);
        order.is_all_local &= line->warehouse == district.warehouse;
    }
    /* One order in a hundred ends with an item that does not exist, and is rolled back. */
    if (client_uniform(client, 1, 100) == 1)
        order.lines[order.line_count - 1].item = tpcc->item_count + 1;
    qsort(order.lines, (size_t)order.line_count, sizeof *order.lines, order_line_compare);
    return order;
}

/* Returns false if the item does not exist. */
static bool order_add_line(struct client *client, const struct order *order, int number) {
    const struct tpcc *tpcc = client->bench->state;
    const struct order_line *line = &order->lines[number - 1];
    const struct district district = order->district;
    const struct reply item =
        bench_query(client, "SELECT i_price, i_name, i_data FROM item WHERE i_id = %d", line->item);
    client_expect(client, item.row_count == (line->item <= tpcc->item_count), "item %d has %u rows",
                  line->item, item.row_count);
    if (item.row_count == 0) return false;
    const struct reply stock = bench_query_row(
        client,
        "SELECT s_quantity, s_dist_01, s_dist_02, s_dist_03, s_dist_04, s_dist_05, s_dist_06, "
        "s_dist_07, s_dist_08, s_dist_09, s_dist_10, s_data FROM stock "
        "WHERE s_w_id = %d AND s_i_id = %d FOR UPDATE",
        line->warehouse, line->item);
    const int left = (int)reply_number(&stock, 0, 0) - line->quantity;
    bench_change_row(client,
                     "UPDATE stock SET s_quantity = %d, s_ytd = s_ytd + %d, s_order_cnt = "
                     "s_order_cnt + 1, s_remote_cnt = s_remote_cnt + %d "
                     "WHERE s_w_id = %d AND s_i_id = %d",
                     left >= 10 ? left : left + 91, line->quantity,
                     line->warehouse != district.warehouse, line->warehouse, line->item);
    bench_change_row(client,
                     "INSERT INTO order_line VALUES (%d, %d, %d, %d, %d, %d, NULL, %d, %.2f, %s)",
                     district.warehouse, district.id, order->id, number, line->item,
                     line->warehouse, line->quantity, line->quantity * reply_real(&item, 0, 0),
                     reply_text(&stock, 0, (uint32_t)district.id));
    client->deltas[TPCC_STOCK_UPDATES] += line->quantity;
    return true;
}

static void new_order(struct client *client, struct district district) {
    struct order order = random_order(client, district);
    const int w = district.warehouse, d = district.id;
    bench_begin(client);
    bench_query_row(client,
                    "SELECT c_discount, c_last, c_credit, w_tax FROM customer, warehouse "
                    "WHERE w_id = %d AND c_w_id = w_id AND c_d_id = %d AND c_id = %d",
                    w, d, order.customer);
    const struct reply next = bench_query_row(
        client,
        "SELECT d_next_o_id, d_tax FROM district WHERE d_w_id = %d AND d_id = %d FOR UPDATE", w, d);
    order.id = (int)reply_number(&next, 0, 0);
    bench_change_row(client, "UPDATE district SET d_next_o_id = %d WHERE d_w_id = %d AND d_id = %d",
                     order.id + 1, w, d);
    bench_change_row(client, "INSERT INTO orders VALUES (%d, %d, %d, %d, NOW(), NULL, %d, %d)", w,
                     d, order.id, order.customer, order.line_count, order.is_all_local);
    bench_change_row(client, "INSERT INTO new_order VALUES (%d, %d, %d)", w, d, order.id);
    for (int number = 1; number <= order.line_count; number++) {
        if (order_add_line(client, &order, number)) continue;
        client->deltas[TPCC_STOCK_UPDATES] = 0;
        bench_roll_back(client);
        return;
    }
    client->deltas[TPCC_ORDERS] = 1;
    (void)bench_commit(client);
}

/* ---- Payment (clause 2.5) ---- */

/* Returns the customer's count of payments, including this one. */
static int customer_pay(struct client *client, struct district home, int id,
                        struct district receiver, double amount) {
    const struct reply customer = bench_query_row(
        client,
        "SELECT c_credit, c_payment_cnt, c_first, c_middle, c_last, c_street_1, c_street_2, "
        "c_city, c_state, c_zip, c_phone, c_since, c_credit_lim, c_discount, c_balance "
        "FROM customer WHERE c_w_id = %d AND c_d_id = %d AND c_id = %d FOR UPDATE",
        home.warehouse, home.id, id);
    const int payment_count = (int)reply_number(&customer, 0, 1) + 1;
    if (strcmp(reply_text(&customer, 0, 0), "BC") != 0) {
        bench_change_row(client,
                         "UPDATE customer SET c_balance = c_balance - %.2f, c_ytd_payment = "
                         "c_ytd_payment + %.2f, c_payment_cnt = %d "
                         "WHERE c_w_id = %d AND c_d_id = %d AND c_id = %d",
                         amount, amount, payment_count, home.warehouse, home.id, id);
        return payment_count;
    }
    const struct reply old = bench_query_row(
        client,
        "SELECT c_data FROM customer WHERE c_w_id = %d AND c_d_id = %d AND c_id = %d FOR UPDATE",
        home.warehouse, home.id, id);
    char *data = arena_printf(&client->arena, "%d %d %d %d %d %.2f|%s", id, home.id, home.warehouse,
                              receiver.id, receiver.warehouse, amount, reply_text(&old, 0, 0));
    data[strnlen(data, 500)] = '\0';
    bench_change_row(client,
                     "UPDATE customer SET c_balance = c_balance - %.2f, c_ytd_payment = "
                     "c_ytd_payment + %.2f, c_payment_cnt = %d, c_data = %s "
                     "WHERE c_w_id = %d AND c_d_id = %d AND c_id = %d",
                     amount, amount, payment_count, data, home.warehouse, home.id, id);
    return payment_count;
}

static void payment(struct client *client, struct district district) {
    const int w = district.warehouse, d = district.id;
    const int cents = client_uniform(client, 100, 500000);
    const double amount = cents / 100.0;
    struct district home = district;
    if (client_uniform(client, 1, 100) > 85) {
        home.warehouse = other_warehouse(client, w);
        home.id = client_uniform(client, 1, TPCC_DISTRICT_COUNT);
    }
    bench_begin(client);
    bench_change_row(client, "UPDATE warehouse SET w_ytd = w_ytd + %.2f WHERE w_id = %d", amount,
                     w);
    const struct reply warehouse_row = bench_query_row(
        client,
        "SELECT w_name, w_street_1, w_street_2, w_city, w_state, w_zip FROM warehouse "
        "WHERE w_id = %d",
        w);
    bench_change_row(client,
                     "UPDATE district SET d_ytd = d_ytd + %.2f WHERE d_w_id = %d AND d_id = %d",
                     amount, w, d);
    const struct reply district_row =
        bench_query_row(client,
                        "SELECT d_name, d_street_1, d_street_2, d_city, d_state, d_zip "
                        "FROM district WHERE d_w_id = %d AND d_id = %d",
                        w, d);
    const int customer = choose_customer(client, home);
    const int payment_count = customer_pay(client, home, customer, district, amount);
    bench_change_row(client, "INSERT INTO history VALUES (%d, %d, %d, %d, %d, %d, NOW(), %.2f, %s)",
                     home.warehouse, home.id, customer, payment_count, w, d, amount,
                     arena_printf(&client->arena, "%s    %s", reply_text(&warehouse_row, 0, 0),
                                  reply_text(&district_row, 0, 0)));
    client->deltas[TPCC_PAYMENTS] = cents;
    (void)bench_commit(client);
}

/* ---- Order-Status (clause 2.6) ---- */

static void order_status(struct client *client, struct district district) {
    const int w = district.warehouse, d = district.id;
    bench_begin(client);
    const int customer = choose_customer(client, district);
    bench_query_row(client,
                    "SELECT c_balance, c_first, c_middle, c_last FROM customer "
                    "WHERE c_w_id = %d AND c_d_id = %d AND c_id = %d",
                    w, d, customer);
    const struct reply order =
        bench_query_row(client,
                        "SELECT o_id, o_ol_cnt, o_carrier_id, o_entry_d FROM orders WHERE "
                        "o_w_id = %d AND o_d_id = %d AND o_c_id = %d ORDER BY o_id DESC LIMIT 1",
                        w, d, customer);
    const int id = (int)reply_number(&order, 0, 0);
    const struct reply lines =
        bench_query(client,
                    "SELECT ol_delivery_d, ol_i_id, ol_supply_w_id, ol_quantity, ol_amount FROM "
                    "order_line WHERE ol_w_id = %d AND ol_d_id = %d AND ol_o_id = %d",
                    w, d, id);
    client_expect(client, lines.row_count == reply_number(&order, 0, 1),
                  "order (%d, %d, %d) shows %u lines instead of %s", w, d, id, lines.row_count,
                  reply_text(&order, 0, 1));
    const bool has_carrier = reply_bytes(&order, 0, 2).data != NULL;
    for (uint32_t i = 0; i < lines.row_count; i++)
        client_expect(client, (reply_bytes(&lines, i, 0).data != NULL) == has_carrier,
                      "order (%d, %d, %d) shows a part of a delivery", w, d, id);
    (void)bench_commit(client);
}

/* ---- Delivery (clause 2.7) ---- */

/* The oldest new order may be newer than a snapshot, so all reads are locking ones. */
static void deliver_oldest_order(struct client *client, int w, int d, int carrier) {
    const struct reply oldest = bench_query(client,
                                            "SELECT no_o_id FROM new_order WHERE no_w_id = %d AND "
                                            "no_d_id = %d ORDER BY no_o_id LIMIT 1 FOR UPDATE",
                                            w, d);
    if (oldest.row_count == 0) return;
    const int id = (int)reply_number(&oldest, 0, 0);
    bench_change_row(client,
                     "DELETE FROM new_order WHERE no_w_id = %d AND no_d_id = %d AND no_o_id = %d",
                     w, d, id);
    const struct reply order = bench_query_row(client,
                                               "SELECT o_c_id, o_ol_cnt FROM orders WHERE o_w_id = "
                                               "%d AND o_d_id = %d AND o_id = %d FOR UPDATE",
                                               w, d, id);
    bench_change_row(
        client,
        "UPDATE orders SET o_carrier_id = %d WHERE o_w_id = %d AND o_d_id = %d AND o_id = %d",
        carrier, w, d, id);
    const struct reply lines = bench_query(client,
                                           "UPDATE order_line SET ol_delivery_d = NOW() WHERE "
                                           "ol_w_id = %d AND ol_d_id = %d AND ol_o_id = %d",
                                           w, d, id);
    client_expect(client, (int64_t)lines.changed_count == reply_number(&order, 0, 1),
                  "the delivery of order (%d, %d, %d) changed %lu lines instead of %s", w, d, id,
                  lines.changed_count, reply_text(&order, 0, 1));
    const struct reply total =
        bench_query_row(client,
                        "SELECT SUM(ol_amount) FROM order_line WHERE ol_w_id = %d AND ol_d_id = %d "
                        "AND ol_o_id = %d FOR UPDATE",
                        w, d, id);
    bench_change_row(client,
                     "UPDATE customer SET c_balance = c_balance + %.2f, c_delivery_cnt = "
                     "c_delivery_cnt + 1 WHERE c_w_id = %d AND c_d_id = %d AND c_id = %ld",
                     reply_real(&total, 0, 0), w, d, reply_number(&order, 0, 0));
    client->deltas[TPCC_DELIVERIES]++;
}

static void delivery(struct client *client, int warehouse) {
    const int carrier = client_uniform(client, 1, 10);
    bench_begin(client);
    for (int district = 1; district <= TPCC_DISTRICT_COUNT; district++)
        deliver_oldest_order(client, warehouse, district, carrier);
    (void)bench_commit(client);
}

/* ---- Stock-Level (clause 2.8) ---- */

static void stock_level(struct client *client, struct district district) {
    const int w = district.warehouse, d = district.id, threshold = client_uniform(client, 10, 20);
    bench_begin(client);
    const struct reply next = bench_query_row(
        client, "SELECT d_next_o_id FROM district WHERE d_w_id = %d AND d_id = %d", w, d);
    const int64_t id = reply_number(&next, 0, 0);
    bench_query_row(client,
                    "SELECT COUNT(DISTINCT s_i_id) FROM order_line, stock WHERE ol_w_id = %d AND "
                    "ol_d_id = %d AND ol_o_id >= %ld AND ol_o_id < %ld AND s_w_id = %d AND "
                    "s_i_id = ol_i_id AND s_quantity < %d",
                    w, d, id - 20, id, w, threshold);
    (void)bench_commit(client);
}

static void tpcc_run(struct client *client, const struct bench_operation *operation) {
    const struct tpcc *tpcc = client->bench->state;
    struct district district;
    district.warehouse = client_uniform(client, 1, tpcc->warehouse_count);
    district.id = client_uniform(client, 1, TPCC_DISTRICT_COUNT);
    switch ((enum transaction_kind)operation->kind) {
    case NEW_ORDER: new_order(client, district); return;
    case PAYMENT: payment(client, district); return;
    case ORDER_STATUS: order_status(client, district); return;
    case DELIVERY: delivery(client, district.warehouse); return;
    case STOCK_LEVEL: stock_level(client, district); return;
    }
    UNREACHABLE();
}

static const struct mix mixes[] = {{"standard", {45, 43, 4, 4, 4}, APIS_SQL, API_PREPARED}};

const struct workload tpcc_workload = {
    .name = "tpcc",
    .tables = tpcc_tables,
    .table_count = TPCC_TABLE_COUNT,
    .kinds = {"new_order", "payment", "order_status", "delivery", "stock_level"},
    .mixes = mixes,
    .mix_count = ARRAY_COUNT(mixes),
    .default_scale = 2,
    .default_thread_count = 8,
    .session_statement = "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ",
    .minute_rate_name = "tpmC",
    .open = tpcc_open,
    .load = tpcc_load,
    .run = tpcc_run,
    .check = tpcc_check,
};
