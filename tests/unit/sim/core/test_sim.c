/* test_sim.c: tests of the simulator itself. They use two small state machines: a counter that
 * acknowledges an increment once it is on disk, and a client that retries until it gets a reply. */
#include <criterion/criterion.h>

#include "sim/core/disk.h"
#include "sim/core/sim.h"

#define COUNTER 11
#define CLIENT  201

static const struct sim_faults quiet = {
    .delay_us_min = 20, .delay_us_max = 200, .disk_us_min = 50, .disk_us_max = 500};
static const struct sim_faults faulty = {.delay_us_min = 20,
                                         .delay_us_max = 2000,
                                         .slow_message_rate = 200,
                                         .break_rate = 100,
                                         .repeat_rate = 300,
                                         .reorder_rate = 300,
                                         .disk_us_min = 50,
                                         .disk_us_max = 2000,
                                         .slow_disk_rate = 100,
                                         .torn_rate = 3000};

/* A toy state machine that keeps one number on disk. It borrows two message kinds: LOW_WATERMARK
 * asks it to raise the number, and it replies with DONE and the value that is durable. */

struct counter {
    uint64_t value, writing, durable;
    uint8_t block[8];
    bool is_writing, is_read, skips_sync;
};

static const struct disk_file counter_file = {DISK_LOG, 1};

static void *counter_open(void *context, struct chunk_source *source, uint64_t now_us,
                          struct effects *out) {
    (void)now_us;
    struct counter *counter = source->take(source, sizeof *counter);
    *counter = (struct counter){.skips_sync = context != NULL};
    effects_disk(out,
                 &(struct disk_op){.kind = DISK_READ, .tag = 1, .file = counter_file, .size = 8});
    return counter;
}

static void counter_write(struct counter *counter, struct effects *out) {
    if (counter->is_writing || counter->value == counter->durable) return;
    counter->is_writing = true;
    counter->writing = counter->value;
    store_le64(counter->block, counter->value);
    effects_disk(out, &(struct disk_op){.kind = counter->skips_sync ? DISK_WRITE : DISK_WRITE_SYNC,
                                        .tag = 2,
                                        .file = counter_file,
                                        .bytes = slice_of(counter->block, 8)});
}

static void counter_answer(const struct counter *counter, struct effects *out) {
    struct message *answer = effects_message(out, MESSAGE_DONE);
    answer->header.from_node = COUNTER;
    answer->header.to_node = CLIENT;
    answer->done.timestamp = counter->durable;
}

static void counter_on_disk(struct counter *counter, const struct disk_done *done,
                            struct effects *out) {
    if (done->tag == 1) {
        counter->is_read = true;
        if (done->status == STATUS_OK && done->bytes.size == 8) {
            counter->value = counter->durable = load_le64(done->bytes.data);
        }
        return;
    }
    counter->is_writing = false;
    counter->durable = counter->writing;
    counter_answer(counter, out);
    counter_write(counter, out);
}

static void counter_step(void *machine, const struct event *event, struct effects *out) {
    struct counter *counter = machine;
    if (event->kind == EVENT_DISK_DONE) counter_on_disk(counter, &event->disk_done, out);
    if (event->kind != EVENT_MESSAGE || event->message->header.kind != MESSAGE_LOW_WATERMARK)
        return;
    if (!counter->is_read) return;
    if (event->message->low_watermark.low_watermark <= counter->durable)
        counter_answer(counter, out);
    counter->value = MAX(counter->value, event->message->low_watermark.low_watermark);
    counter_write(counter, out);
}

/* ---- The client ---- */

struct client {
    uint64_t requested, seen;
};

static void *client_open(void *context, struct chunk_source *source, uint64_t now_us,
                         struct effects *out) {
    (void)source;
    effects_deadline(out, now_us + 1000);
    return context;
}

static void client_step(void *machine, const struct event *event, struct effects *out) {
    struct client *client = machine;
    effects_deadline(out, event->now_us + 1000);
    if (event->kind == EVENT_MESSAGE && event->message->header.kind == MESSAGE_DONE) {
        client->seen = MAX(client->seen, event->message->done.timestamp);
        if (client->seen >= client->requested) client->requested++;
    }
    if (client->requested == 0) client->requested = 1;
    struct message *ask = effects_message(out, MESSAGE_LOW_WATERMARK);
    ask->header.from_node = CLIENT;
    ask->header.to_node = COUNTER;
    ask->low_watermark.low_watermark = client->requested;
}

static const struct sim_machine counter_machine = {.open = counter_open, .step = counter_step};
static const struct sim_machine client_machine = {.open = client_open, .step = client_step};

static struct sim *open_sim(uint64_t seed, const struct sim_faults *faults, struct client *client,
                            void *plant) {
    struct sim *sim = sim_open(seed, faults);
    sim_add_node(sim, COUNTER, 0, &counter_machine, plant);
    sim_add_node(sim, CLIENT, 1, &client_machine, client);
    sim_start(sim, 0);
    sim_start(sim, 1);
    return sim;
}

/* Crashes the counter ten times within a second. Returns how often it recovered a lower value than
 * the client had seen acknowledged. */
static uint32_t crash_run(uint64_t seed, void *plant, struct client *client, uint64_t *hash_out) {
    struct sim *sim = open_sim(seed, &faulty, client, plant);
    uint32_t losses = 0;
    for (uint32_t i = 0; i < 10; i++) {
        while (sim_step(sim, (i + 1) * 100000)) {}
        sim_crash(sim, 0);
        while (sim_step(sim, (i + 1) * 100000 + 10000)) {}
        uint64_t seen = client->seen;
        sim_start(sim, 0);
        while (sim_step(sim, (i + 1) * 100000 + 50000)) {}
        const struct counter *counter = sim_machine_of(sim, COUNTER);
        losses += counter->is_read && counter->durable < seen;
    }
    cr_assert_eq(sim_counts(sim)->crashes, 10);
    *hash_out = sim_trace_hash(sim);
    sim_close(sim);
    return losses;
}

Test(sim, a_run_without_faults_answers_every_request) {
    struct client client = {0};
    struct sim *sim = open_sim(1, &quiet, &client, NULL);
    while (sim_step(sim, 1000000)) {}
    cr_assert_gt(client.seen, 300);
    cr_assert_eq(sim_counts(sim)->breaks, 0);
    sim_close(sim);
}

Test(sim, the_same_seed_gives_the_same_trace_and_another_one_does_not) {
    struct client a = {0}, b = {0}, c = {0};
    uint64_t first, second, third;
    crash_run(7, NULL, &a, &first);
    crash_run(7, NULL, &b, &second);
    crash_run(8, NULL, &c, &third);
    cr_assert_eq(first, second);
    cr_assert_neq(first, third);
    cr_assert_eq(a.seen, b.seen);
}

Test(sim, replies_sent_after_a_sync_survive_every_crash) {
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct client client = {0};
        uint64_t hash;
        cr_assert_eq(crash_run(seed, NULL, &client, &hash), 0, "seed %lu", (unsigned long)seed);
        cr_assert_gt(client.seen, 10);
    }
}

Test(sim, a_counter_that_skips_the_sync_is_found) {
    uint32_t losses = 0;
    int plant = 1;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct client client = {0};
        uint64_t hash;
        losses += crash_run(seed, &plant, &client, &hash);
    }
    cr_assert_gt(losses, 0);
}

Test(sim, a_paused_process_gets_everything_when_it_resumes) {
    struct client client = {0};
    struct sim *sim = open_sim(3, &quiet, &client, NULL);
    while (sim_step(sim, 100000)) {}
    sim_pause(sim, 0);
    while (sim_step(sim, 110000)) {}
    uint64_t seen = client.seen;
    while (sim_step(sim, 200000)) {}
    cr_assert_eq(client.seen, seen);
    sim_resume(sim, 0);
    while (sim_step(sim, 300000)) {}
    cr_assert_gt(client.seen, seen);
    sim_close(sim);
}

Test(sim, a_one_way_cut_stops_one_way) {
    struct client client = {0};
    struct sim *sim = open_sim(4, &quiet, &client, NULL);
    while (sim_step(sim, 100000)) {}
    sim_cut(sim, 0, 1, SIM_CUT);
    while (sim_step(sim, 110000)) {}
    uint64_t seen = client.seen;
    while (sim_step(sim, 200000)) {}
    cr_assert_eq(client.seen, seen);
    const struct counter *counter = sim_machine_of(sim, COUNTER);
    cr_assert_eq(counter->durable, client.requested);
    sim_cut(sim, 0, 1, SIM_HEAL);
    while (sim_step(sim, 300000)) {}
    cr_assert_gt(client.seen, seen);
    sim_close(sim);
}

Test(sim, a_write_of_the_log_waits_until_a_full_disk_has_room) {
    struct client client = {0};
    struct sim *sim = open_sim(5, &quiet, &client, NULL);
    sim_inject_disk_fault(sim, 0, SIM_DISK_FILLS);
    while (sim_step(sim, 100000)) {}
    cr_assert_gt(sim_counts(sim)->space_waits, 0);
    cr_assert_eq(client.seen, 0);
    sim_inject_disk_fault(sim, 0, SIM_DISK_HAS_ROOM);
    while (sim_step(sim, 200000)) {}
    cr_assert_eq(sim_state(sim, 0), SIM_UP);
    cr_assert_gt(client.seen, 0);
    sim_close(sim);
}

Test(sim, a_new_disk_remembers_nothing) {
    struct client client = {0};
    struct sim *sim = open_sim(6, &quiet, &client, NULL);
    while (sim_step(sim, 100000)) {}
    sim_crash(sim, 0);
    sim_inject_disk_fault(sim, 0, SIM_DISK_IS_NEW);
    client.requested = 1;
    sim_start(sim, 0);
    const struct counter *counter = sim_machine_of(sim, COUNTER);
    while (!counter->is_read && sim_step(sim, 200000)) {}
    cr_assert(counter->is_read);
    cr_assert_eq(counter->durable, 0);
    sim_close(sim);
}

/* The counter writes 8 bytes at a time, so each synced write takes 10 ms at this rate. */
Test(sim, a_sync_takes_as_long_as_there_are_dirty_bytes) {
    struct sim_faults slow = quiet;
    slow.sync_ns_per_byte = 1250000;
    struct client client = {0};
    struct sim *sim = open_sim(7, &slow, &client, NULL);
    while (sim_step(sim, 1000000)) {}
    cr_assert_gt(client.seen, 50);
    cr_assert_leq(client.seen, 100);
    sim_close(sim);
}

/* ---- A counter that also writes a second file, which takes 10 seconds to sync ---- */

static const uint8_t rows[8000];

static void *archivist_open(void *context, struct chunk_source *source, uint64_t now_us,
                            struct effects *out) {
    effects_disk(out, &(struct disk_op){.kind = DISK_WRITE_SYNC,
                                        .tag = 3,
                                        .file = {DISK_CHECKPOINT, 1},
                                        .bytes = slice_of(rows, sizeof rows)});
    return counter_open(context, source, now_us, out);
}

static void archivist_step(void *machine, const struct event *event, struct effects *out) {
    bool is_rows = event->kind == EVENT_DISK_DONE && event->disk_done.tag == 3;
    if (!is_rows) counter_step(machine, event, out);
}

Test(sim, the_log_does_not_wait_for_another_file) {
    static const struct sim_machine archivist = {.open = archivist_open, .step = archivist_step};
    struct sim_faults slow = quiet;
    slow.sync_ns_per_byte = 1250000;
    struct client client = {0};
    struct sim *sim = sim_open(8, &slow);
    sim_add_node(sim, COUNTER, 0, &archivist, NULL);
    sim_add_node(sim, CLIENT, 1, &client_machine, &client);
    sim_start(sim, 0);
    sim_start(sim, 1);
    while (sim_step(sim, 1000000)) {}
    cr_assert_gt(client.seen, 50);
    sim_close(sim);
}
