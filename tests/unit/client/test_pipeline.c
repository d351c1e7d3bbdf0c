/* test_pipeline.c: tests libtessera against a model server, with faults that a live test cannot
 * place exactly. */
#include <criterion/criterion.h>

#include "base/random.h"
#include "client/tessera.h"
#include "tests/unit/client/scripted_server.h"

/* tests/fuzz/fuzz_client.c runs a script, and checks each outcome against the server's commits. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

Test(pipeline, outcomes_are_true_under_random_faults) {
    struct random random;
    random_open(&random, 1);
    for (int round = 0; round < 3000; round++) {
        uint8_t script[400];
        random_bytes(&random, script, sizeof script);
        LLVMFuzzerTestOneInput(script, sizeof script);
    }
}

static void run_batch(struct tessera_batch *batch, struct tessera_table *table) {
    cr_assert_eq(tessera_batch_reset(batch), TESSERA_OK);
    for (int64_t id = 0; id < 500; id++) {
        const struct tessera_value key = tessera_int(id), value = tessera_int(SCRIPTED_KEY_COUNT);
        if (id < 400) tessera_read(batch, table, &key, TESSERA_LOCK_NONE);
        if (id >= 400) tessera_upsert(batch, table, &key, &value);
    }
    cr_assert_eq(tessera_execute(batch, TESSERA_COMMIT), TESSERA_OK);
    cr_assert_eq(tessera_batch_result(batch, 399)->values[0].as.i64, 399);
}

Test(pipeline, a_batch_that_is_filled_again_allocates_nothing) {
    const struct scripted_server *server = scripted_server_open(SLICE_EMPTY);
    const struct tessera_options options = {.size = sizeof options};
    struct tessera_connection *connection;
    struct tessera_table *table;
    cr_assert_eq(tessera_connect(&options, &connection), TESSERA_OK);
    cr_assert_eq(
        tessera_table_open(connection, &(struct tessera_table_options){.name = "t"}, &table),
        TESSERA_OK);
    struct tessera_batch *batch = tessera_batch_open(connection);
    run_batch(batch, table);
    const size_t allocation_count = server->allocation_count;
    for (int i = 0; i < 20; i++) run_batch(batch, table);
    cr_expect_gt(allocation_count, 0);
    cr_expect_eq(server->allocation_count, allocation_count);
    cr_expect_eq(server->commit_counts[499], 21);
    tessera_close(connection);
}
