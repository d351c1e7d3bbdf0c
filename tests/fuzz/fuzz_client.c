/* fuzz_client.c: fuzzes libtessera. One script chooses the application's batches and the faults of
 * a model server (tests/unit/client/scripted_server.h).
 *
 * No reply may crash the library or make it wait forever. As long as the server has damaged no
 * reply, the library must also tell the truth. Each read has its own row. A write that is reported
 * as done was committed once, a failed one never, and a transaction as a whole or not at all.
 */
#include "base/limits.h"
#include "client/tessera.h"
#include "tests/unit/client/scripted_server.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { BATCH_COUNT = 4, BATCH_OPERATIONS_MAX = 160, SUBMISSIONS_MAX = 64 };
enum verdict { VERDICT_FAILED, VERDICT_COMMITTED, VERDICT_UNKNOWN };
enum operation { READ, QUERY, WRITE };

/* A batch, with what the application has put into it. */
struct slot {
    struct tessera_batch *batch;
    bool is_in_flight;
    enum tessera_mode mode;
    size_t txn_first_key; /* The transaction wrote the keys from this one to before end_key. */
    size_t end_key;
    enum operation operations[BATCH_OPERATIONS_MAX];
    uint64_t keys[BATCH_OPERATIONS_MAX];
};

/* Each write has a new key, so the server can count how often it took effect. */
struct application {
    struct scripted_server *server;
    struct tessera_connection *connection;
    struct tessera_table *table;
    struct tessera_statement *statement;
    struct slot slots[BATCH_COUNT];
    size_t next_key, txn_first_key;
    bool is_in_txn;
    uint8_t verdicts[SCRIPTED_KEY_COUNT];
    uint16_t txn_first_keys[SCRIPTED_KEY_COUNT];
};

static uint8_t choose(struct application *application) {
    return reader_u8(&application->server->script);
}

static enum verdict verdict_of(enum tessera_status status) {
    CHECK(status != TESSERA_PENDING);
    if (status == TESSERA_UNKNOWN_OUTCOME) return VERDICT_UNKNOWN;
    return status == TESSERA_OK ? VERDICT_COMMITTED : VERDICT_FAILED;
}

static void check_read(const struct tessera_result *result, uint64_t key) {
    if (result->error.status > TESSERA_NOT_FOUND) return;
    CHECK(result->row_count == key % 2);
    CHECK(result->error.status == (key % 2 == 1 ? TESSERA_OK : TESSERA_NOT_FOUND));
    if (result->row_count == 1) CHECK(result->values[0].as.u64 == key);
}

/* Reads all memory of a result, so that AddressSanitizer checks it. */
static void check_memory(const struct tessera_result *result) {
    CHECK(strlen(result->error.message) < KIB);
    for (size_t i = 0; i < result->row_count * result->column_count; i++) {
        const struct tessera_value *value = &result->values[i];
        if (value->type >= TESSERA_DECIMAL && value->type <= TESSERA_BYTES)
            CHECK(value->as.bytes.data[value->as.bytes.size] == '\0');
    }
}

static void finish(struct application *application, struct slot *slot) {
    if (!slot->is_in_flight) return;
    slot->is_in_flight = false;
    const enum verdict verdict = verdict_of(tessera_wait(slot->batch));
    for (size_t i = 0; i < tessera_batch_count(slot->batch); i++) {
        const struct tessera_result *result = tessera_batch_result(slot->batch, i);
        const enum verdict own = verdict_of(result->error.status);
        check_memory(result);
        if (application->server->has_lied) continue;
        if (slot->operations[i] == READ) check_read(result, slot->keys[i]);
        if (slot->operations[i] == WRITE && slot->mode == TESSERA_AUTOCOMMIT)
            application->verdicts[slot->keys[i]] = (uint8_t)own;
    }
    if (slot->mode != TESSERA_COMMIT) return;
    for (size_t key = slot->txn_first_key; key < slot->end_key; key++)
        application->verdicts[key] = (uint8_t)verdict;
}

static void add_operation(struct application *application, struct slot *slot, uint8_t choice) {
    const size_t index = tessera_batch_count(slot->batch);
    enum operation operation = choice % 8 < 3 ? READ : choice % 8 == 3 ? QUERY : WRITE;
    if (application->next_key == SCRIPTED_KEY_COUNT) operation = READ;
    slot->operations[index] = operation;
    slot->keys[index] = operation == WRITE ? application->next_key++ : (choice + index) % 150;
    const struct tessera_value key = tessera_uint(slot->keys[index]);
    const struct tessera_value value = tessera_int(SCRIPTED_KEY_COUNT);
    if (operation == WRITE) {
        application->txn_first_keys[key.as.u64] =
            (uint16_t)(application->is_in_txn ? application->txn_first_key : key.as.u64);
    }
    if (operation == READ) {
        tessera_read(slot->batch, application->table, &key,
                     choice % 8 == 2 ? TESSERA_LOCK_EXCLUSIVE : TESSERA_LOCK_NONE);
    } else if (operation == QUERY) {
        tessera_query(slot->batch, application->statement, NULL, 0);
    } else if (choice % 8 == 4) {
        tessera_delete(slot->batch, application->table, &key);
    } else {
        (choice % 8 == 5 ? tessera_update : tessera_upsert)(slot->batch, application->table, &key,
                                                            &value);
    }
}

static void submit(struct application *application, struct slot *slot) {
    slot->mode = (enum tessera_mode)(choose(application) % 4);
    if (application->is_in_txn && slot->mode == TESSERA_AUTOCOMMIT) slot->mode = TESSERA_COMMIT;
    if (!application->is_in_txn) application->txn_first_key = application->next_key;
    application->is_in_txn = slot->mode != TESSERA_AUTOCOMMIT;
    CHECK(tessera_batch_reset(slot->batch) == TESSERA_OK);
    const uint8_t size = choose(application);
    const bool is_long = size >= 250; /* A long batch repeats one operation. */
    const uint8_t repeated = choose(application);
    for (int i = 0; i < (is_long ? BATCH_OPERATIONS_MAX : size % 6); i++)
        add_operation(application, slot, is_long ? repeated : choose(application));
    slot->txn_first_key = application->txn_first_key;
    slot->end_key = application->next_key;
    slot->is_in_flight = tessera_submit(slot->batch, slot->mode) == TESSERA_OK;
    application->is_in_txn = slot->mode == TESSERA_NO_COMMIT;
}

static void check_writes(const struct application *application) {
    const uint8_t *counts = application->server->commit_counts;
    for (size_t key = 0; key < application->next_key; key++) {
        CHECK(counts[key] <= 1);
        CHECK(counts[key] == counts[application->txn_first_keys[key]]);
        if (application->verdicts[key] != VERDICT_UNKNOWN)
            CHECK(counts[key] == (application->verdicts[key] == VERDICT_COMMITTED));
    }
}

static bool open_handles(struct application *application) {
    const struct tessera_options options = {
        .size = sizeof options, .password = "p", .get_server_public_key = 1, .timeout_ms = 3000};
    const struct tessera_table_options table = {.name = "t"};
    if (tessera_connect(&options, &application->connection) != TESSERA_OK) return false;
    struct tessera_connection *connection = application->connection;
    for (size_t i = 0; i < BATCH_COUNT; i++)
        if ((application->slots[i].batch = tessera_batch_open(connection)) == NULL) return false;
    return tessera_table_open(connection, &table, &application->table) == TESSERA_OK &&
           tessera_table_key_count(application->table) == 1 &&
           tessera_table_column_count(application->table) == 1 &&
           tessera_statement_open(connection, "SELECT x", &application->statement) == TESSERA_OK;
}

static void run(struct application *application) {
    for (int i = 0; i < SUBMISSIONS_MAX && reader_left(&application->server->script) > 0; i++) {
        const uint8_t choice = choose(application);
        struct slot *slot = &application->slots[choice % BATCH_COUNT];
        finish(application, slot);
        submit(application, slot);
        if (choice >= 128) tessera_step(application->connection, NULL);
    }
    for (size_t i = 0; i < BATCH_COUNT; i++) finish(application, &application->slots[i]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct application application = {.server = scripted_server_open(slice_of(data, size))};
    application.server->failing_allocation = choose(&application);
    if (open_handles(&application)) run(&application);
    tessera_close(application.connection);
    if (!application.server->has_lied) check_writes(&application);
    return 0;
}
