/* tpch_data.c: the tables and rows of the analytic workload.
 *
 * The sizes and distributions follow clause 4.2 of the TPC-H specification. The tables lack the
 * columns that no query reads, and the generator is not the official one. Each random value is
 * drawn in a statement of its own, because C leaves the order of a call's arguments open, and every
 * build must generate the same rows.
 */
#include <time.h>

#include "bench/workloads/tpch.h"

enum {
    SUPPLIER_COUNT = 10000,
    CUSTOMER_COUNT = 150000,
    PART_COUNT = 200000,
    ORDER_COUNT = 1500000
};
enum { JOB_ORDERS = 3000, SUPPLIERS_PER_PART = 4, NATION_COUNT = 25, COLOURS_PER_NAME = 5 };
/* Days since 1970: orders are from 1992-01-01 to 1998-08-02, and today is 1995-06-17. */
enum { FIRST_DAY = 8035, LAST_DAY = 10440, CURRENT_DAY = 9298 };

const struct bench_table tpch_tables[TPCH_TABLE_COUNT] = {
    {"region", "id INT PRIMARY KEY, name VARCHAR(25)", {NULL}, NULL},
    {"nation", "id INT PRIMARY KEY, name VARCHAR(25), region INT", {"region"}, NULL},
    {"supplier",
     "id INT PRIMARY KEY, name VARCHAR(25), nation INT, balance DECIMAL(15,2), note VARCHAR(101)",
     {"nation"},
     NULL},
    {"customer",
     "id INT PRIMARY KEY, name VARCHAR(25), nation INT, phone CHAR(15), balance DECIMAL(15,2), "
     "segment CHAR(10)",
     {"nation"},
     NULL},
    {"part",
     "id INT PRIMARY KEY, name VARCHAR(55), maker CHAR(25), brand CHAR(10), kind VARCHAR(25), "
     "size INT, box CHAR(10), price DECIMAL(15,2)",
     {NULL},
     NULL},
    {"stock",
     "part INT, supplier INT, amount INT, cost DECIMAL(15,2), PRIMARY KEY (part, supplier)",
     {"supplier"},
     "SHARD_KEY = (part)"},
    {"orders",
     "id INT PRIMARY KEY, customer INT, status CHAR(1), total DECIMAL(15,2), day DATE, "
     "priority CHAR(15), note VARCHAR(79)",
     {"customer", "day"},
     NULL},
    {"line",
     "orders INT, number INT, part INT, supplier INT, amount DECIMAL(15,2), price DECIMAL(15,2), "
     "discount DECIMAL(15,2), tax DECIMAL(15,2), returned CHAR(1), status CHAR(1), shipped DATE, "
     "promised DATE, received DATE, way CHAR(10), PRIMARY KEY (orders, number)",
     {"part, supplier", "supplier", "shipped"},
     "SHARD_KEY = (orders)"},
};

/* One job, which generates the same share of each table. */
struct generator {
    struct client *client;
    void (*insert)(struct client *client, struct slice statement);
    uint32_t job, job_count;
    int supplier_count, customer_count, part_count, order_count;
};

static struct loader generator_loader(const struct generator *generator, const char *table) {
    struct loader loader = loader_open(generator->client, table);
    if (generator->insert != NULL) loader.insert = generator->insert;
    return loader;
}

/* These return the first and the last id of the job, in a table of `count` rows. */
static int first_id(const struct generator *generator, int count) {
    return (int)((int64_t)count * generator->job / generator->job_count) + 1;
}

static int last_id(const struct generator *generator, int count) {
    return (int)((int64_t)count * (generator->job + 1) / generator->job_count);
}

/* ---- values ---- */

#define random_word(client, words) ((words)[random_below(&(client)->random, ARRAY_COUNT(words))])

static double random_balance(struct client *client) {
    return client_uniform(client, -99999, 999999) / 100.0;
}

static int price_cents_of(int part) { return 90000 + part / 10 % 20001 + 100 * (part % 1000); }

/* The four suppliers of a part are distinct, because they are a quarter of all apart. */
static int supplier_of(const struct generator *generator, int part, int place) {
    const int count = generator->supplier_count;
    return (part + part / count + place * (count / SUPPLIERS_PER_PART)) % count + 1;
}

static const char *date_of(struct client *client, int day) {
    const time_t seconds = (time_t)day * 86400;
    struct tm date;
    gmtime_r(&seconds, &date);
    return arena_printf(&client->arena, "%d-%02d-%02d", date.tm_year + 1900, date.tm_mon + 1,
                        date.tm_mday);
}

/* ---- rows ---- */

static void generate_nations(const struct generator *generator) {
    static const char *const regions[] = {"AFRICA", "AMERICA", "ASIA", "EUROPE", "MIDDLE EAST"};
    static const struct {
        const char *name;
        int region;
    } nations[NATION_COUNT] = {
        {"ALGERIA", 0},      {"ARGENTINA", 1}, {"BRAZIL", 1}, {"CANADA", 1},
        {"EGYPT", 4},        {"ETHIOPIA", 0},  {"FRANCE", 3}, {"GERMANY", 3},
        {"INDIA", 2},        {"INDONESIA", 2}, {"IRAN", 4},   {"IRAQ", 4},
        {"JAPAN", 2},        {"JORDAN", 4},    {"KENYA", 0},  {"MOROCCO", 0},
        {"MOZAMBIQUE", 0},   {"PERU", 1},      {"CHINA", 2},  {"ROMANIA", 3},
        {"SAUDI ARABIA", 4}, {"VIETNAM", 2},   {"RUSSIA", 3}, {"UNITED KINGDOM", 3},
        {"UNITED STATES", 1}};
    struct loader loader = generator_loader(generator, "region");
    for (size_t i = 0; i < ARRAY_COUNT(regions); i++)
        loader_add(&loader, "%zu,'%s'", i, regions[i]);
    loader_flush(&loader);
    loader.table = "nation";
    for (int i = 0; i < NATION_COUNT; i++)
        loader_add(&loader, "%d,'%s',%d", i, nations[i].name, nations[i].region);
    loader_flush(&loader);
}

static void generate_suppliers(const struct generator *generator) {
    struct client *client = generator->client;
    const int count = generator->supplier_count;
    struct loader loader = generator_loader(generator, "supplier");
    for (int id = first_id(generator, count); id <= last_id(generator, count); id++) {
        const int nation = client_uniform(client, 0, NATION_COUNT - 1);
        const double balance = random_balance(client);
        loader_add(&loader, "%d,'Supplier#%09d',%d,%.2f,'%s'", id, id, nation, balance,
                   random_chance(&client->random, 0.01) ? "Customer complaints"
                                                        : "quick and quiet");
    }
    loader_flush(&loader);
}

static void generate_customers(const struct generator *generator) {
    static const char *const segments[] = {"AUTOMOBILE", "BUILDING", "FURNITURE", "MACHINERY",
                                           "HOUSEHOLD"};
    struct client *client = generator->client;
    const int count = generator->customer_count;
    struct loader loader = generator_loader(generator, "customer");
    for (int id = first_id(generator, count); id <= last_id(generator, count); id++) {
        const int nation = client_uniform(client, 0, NATION_COUNT - 1);
        const int phone = client_uniform(client, 0, 999999999);
        const double balance = random_balance(client);
        loader_add(&loader, "%d,'Customer#%09d',%d,'%d-%09d',%.2f,'%s'", id, id, nation,
                   nation + 10, phone, balance, random_word(client, segments));
    }
    loader_flush(&loader);
}

static void generate_part(struct loader *loader, int id) {
    static const char *const colours[] = {
        "almond", "azure", "beige", "blue", "brown", "coral", "cyan", "forest", "green", "ivory",
        "khaki",  "lace",  "lime",  "navy", "olive", "pink",  "plum", "red",    "rose",  "tan"};
    static const char *const grades[] = {"STANDARD", "SMALL",   "MEDIUM",
                                         "LARGE",    "ECONOMY", "PROMO"};
    static const char *const finishes[] = {"ANODIZED", "BURNISHED", "PLATED", "POLISHED",
                                           "BRUSHED"};
    static const char *const metals[] = {"TIN", "NICKEL", "BRASS", "STEEL", "COPPER"};
    static const char *const box_sizes[] = {"SM", "LG", "MED", "JUMBO", "WRAP"};
    static const char *const boxes[] = {"CASE", "BOX", "BAG", "JAR", "PACK", "CAN", "DRUM"};
    struct client *client = loader->client;
    struct buffer name = buffer_of(&client->arena);
    for (int i = 0; i < COLOURS_PER_NAME; i++)
        buffer_printf(&name, "%s%s", i == 0 ? "" : " ", random_word(client, colours));
    const int maker = client_uniform(client, 1, 5), brand = client_uniform(client, 1, 5);
    const char *grade = random_word(client, grades), *finish = random_word(client, finishes);
    const char *metal = random_word(client, metals), *box_size = random_word(client, box_sizes);
    const int size = client_uniform(client, 1, 50);
    loader_add(loader, "%d,'%.*s','Maker#%d','Brand#%d%d','%s %s %s',%d,'%s %s',%.2f", id,
               (int)name.size, name.data, maker, maker, brand, grade, finish, metal, size, box_size,
               random_word(client, boxes), price_cents_of(id) / 100.0);
}

static void generate_parts(const struct generator *generator) {
    struct client *client = generator->client;
    const int count = generator->part_count;
    struct loader parts = generator_loader(generator, "part");
    struct loader stock = generator_loader(generator, "stock");
    for (int id = first_id(generator, count); id <= last_id(generator, count); id++) {
        generate_part(&parts, id);
        for (int place = 0; place < SUPPLIERS_PER_PART; place++) {
            const int amount = client_uniform(client, 1, 9999);
            loader_add(&stock, "%d,%d,%d,%.2f", id, supplier_of(generator, id, place), amount,
                       client_uniform(client, 100, 100000) / 100.0);
        }
    }
    loader_flush(&parts);
    loader_flush(&stock);
}

struct order {
    int id, day, line_count, shipped_count;
    int64_t total_cents;
};

static void generate_line(const struct generator *generator, struct loader *loader,
                          struct order *order, int number) {
    static const char *const ways[] = {"REG AIR", "AIR", "RAIL", "SHIP", "TRUCK", "MAIL", "FOB"};
    struct client *client = generator->client;
    const int part = client_uniform(client, 1, generator->part_count);
    const int supplier =
        supplier_of(generator, part, client_uniform(client, 0, SUPPLIERS_PER_PART - 1));
    const int amount = client_uniform(client, 1, 50), cents = amount * price_cents_of(part);
    const int discount = client_uniform(client, 0, 10), tax = client_uniform(client, 0, 8);
    const int shipped = order->day + client_uniform(client, 1, 121);
    const int promised = order->day + client_uniform(client, 30, 90);
    const int received = shipped + client_uniform(client, 1, 30);
    const int returned = received > CURRENT_DAY ? 'N' : "RA"[client_uniform(client, 0, 1)];
    loader_add(loader, "%d,%d,%d,%d,%d,%.2f,0.%02d,0.%02d,'%c','%c','%s','%s','%s','%s'", order->id,
               number, part, supplier, amount, cents / 100.0, discount, tax, returned,
               shipped > CURRENT_DAY ? 'O' : 'F', date_of(client, shipped),
               date_of(client, promised), date_of(client, received), random_word(client, ways));
    order->shipped_count += shipped <= CURRENT_DAY;
    order->total_cents += cents;
}

static void generate_orders(const struct generator *generator) {
    static const char *const priorities[] = {"1-URGENT", "2-HIGH", "3-MEDIUM", "4-NOT SPEC",
                                             "5-LOW"};
    struct client *client = generator->client;
    const int count = generator->order_count;
    struct loader orders = generator_loader(generator, "orders");
    struct loader lines = generator_loader(generator, "line");
    for (int id = first_id(generator, count); id <= last_id(generator, count); id++) {
        struct order order = {.id = id, .day = client_uniform(client, FIRST_DAY, LAST_DAY)};
        order.line_count = client_uniform(client, 1, 7);
        for (int number = 1; number <= order.line_count; number++)
            generate_line(generator, &lines, &order, number);
        const int customer = client_uniform(client, 1, generator->customer_count);
        const int status = order.shipped_count == 0                  ? 'O'
                           : order.shipped_count == order.line_count ? 'F'
                                                                     : 'P';
        const char *priority = random_word(client, priorities);
        /* Every third customer has no orders. */
        loader_add(&orders, "%d,%d,'%c',%.2f,'%s','%s','%s'", id, customer - (customer % 3 == 0),
                   status, (double)order.total_cents / 100, date_of(client, order.day), priority,
                   random_chance(&client->random, 0.02) ? "a special kind of requests"
                                                        : "as always");
    }
    loader_flush(&orders);
    loader_flush(&lines);
}

uint32_t tpch_job_count(const struct bench *bench) {
    return (bench_scaled(bench, ORDER_COUNT, 1) + JOB_ORDERS - 1) / JOB_ORDERS;
}

void tpch_generate(struct client *client, uint32_t job,
                   void (*insert)(struct client *client, struct slice statement)) {
    const struct bench *bench = client->bench;
    const struct generator generator = {
        .client = client,
        .insert = insert,
        .job = job,
        .job_count = tpch_job_count(bench),
        .supplier_count = (int)bench_scaled(bench, SUPPLIER_COUNT, SUPPLIERS_PER_PART),
        .customer_count = (int)bench_scaled(bench, CUSTOMER_COUNT, 1),
        .part_count = (int)bench_scaled(bench, PART_COUNT, 1),
        .order_count = (int)bench_scaled(bench, ORDER_COUNT, 1)};
    random_open(&client->random, job);
    if (job == 0) generate_nations(&generator);
    generate_suppliers(&generator);
    generate_customers(&generator);
    generate_parts(&generator);
    generate_orders(&generator);
}
