/* test_merger.c: tests how the merger assembles, closes and orders the transactions of logs. */
#include <criterion/criterion.h>

#include "base/random.h"
#include "binlog/stream/merger.h"
#include "tests/unit/base/chunks.h"

#define SHARDS      3
#define RECORDS_MAX 32

static struct chunks chunks;
static struct arena arena;
static struct merger *merger;
static struct record logs[SHARDS + 1][RECORDS_MAX];
static uint32_t log_counts[SHARDS + 1];

static void open_merger(void) {
    chunks = chunks_open();
    arena_open(&arena, &chunks.source, 0);
    merger = merger_open(&chunks.source);
    for (uint16_t shard = 1; shard <= SHARDS; shard++) (void)merger_add_shard(merger, shard);
}
static void close_merger(void) {
    merger_close(merger);
    arena_close(&arena);
    CHECK(chunks.out_bytes == 0);
}
TestSuite(merger, .init = open_merger, .fini = close_merger, .timeout = 60);

/* ---- writing logs: each record has one operation, whose row is a letter ---- */

static uint64_t append(uint16_t shard, struct record record) {
    record.shard = shard;
    record.position = ++log_counts[shard];
    logs[shard][record.position - 1] = record;
    return record.position;
}

static struct slice ops_of(enum record_op_kind kind, const char *row) {
    struct buffer ops = buffer_of(&arena);
    record_op_append(&ops, &(struct record_op){kind == RECORD_OP_BRANCH ? 0 : 7, (uint8_t)kind,
                                               SLICE_LITERAL("key"), slice_of_text(row)});
    return buffer_slice(&ops);
}

static void commit(uint16_t shard, uint64_t number, uint64_t timestamp, const char *row) {
    const struct record_commit body = {1, number, timestamp, .op_count = 1,
                                       .ops = ops_of(RECORD_OP_PUT, row)};
    append(shard, (struct record){.kind = RECORD_COMMIT, .commit = body});
}

/* The row "x" makes the transaction an XA branch. */
static void prepare(uint16_t shard, uint64_t number, uint64_t timestamp, const char *row) {
    const struct record_prepare body = {
        1, number, timestamp, .op_count = 1,
        .ops = ops_of(row[0] == 'x' ? RECORD_OP_BRANCH : RECORD_OP_PUT, row)};
    append(shard, (struct record){.kind = RECORD_PREPARE, .prepare = body});
}

static void complete(uint16_t shard, uint64_t number, uint64_t timestamp) {
    append(shard, (struct record){.kind = RECORD_COMPLETE, .complete = {1, number, timestamp}});
}

static uint64_t part(uint16_t shard, uint64_t first, enum part_state state, const char *row) {
    const struct record_part body = {first, (uint8_t)state, 1, ops_of(RECORD_OP_PUT, row)};
    return append(shard, (struct record){.kind = RECORD_PART, .part = body});
}

static void mark(uint16_t shard, enum record_binlog_step step, uint64_t timestamp,
                 uint64_t wall_us) {
    append(shard, (struct record){.kind = RECORD_BINLOG,
                                  .binlog = {1, (uint8_t)step, timestamp, wall_us}});
}

/* ---- merging them ---- */

static enum status take_next(uint16_t id) {
    struct merger_shard *shard = merger_add_shard(merger, id);
    return merger_take(merger, shard, &logs[id][shard->position]);
}

static void take_all(void) {
    for (uint16_t id = 1; id <= SHARDS; id++)
        while (merger_add_shard(merger, id)->position < log_counts[id])
            cr_assert_eq(take_next(id), STATUS_OK);
}

static void cover_all(uint64_t timestamp) {
    for (uint16_t id = 1; id <= SHARDS; id++) merger_cover(merger_add_shard(merger, id), timestamp);
}

/* Appends the closed transactions as their letters, with the wall time if there is one. */
static void drain_into(struct buffer *text) {
    merger_advance(merger);
    for (struct merged_txn *txn; merger_next(merger, &txn) == STATUS_OK; merger_free(merger, txn)) {
        for (const struct merged_share *share = txn->shares; share != NULL; share = share->next)
            for (const struct merged_ops *ops = share->first; ops != NULL; ops = ops->next)
                buffer_append_byte(text, ops->bytes[ops->size - 1]);
        if (txn->wall_us != 0) buffer_printf(text, "@%u", (unsigned)txn->wall_us);
        buffer_append_byte(text, ' ');
    }
}

static const char *drain(void) {
    struct buffer text = buffer_of(&arena);
    drain_into(&text);
    return arena_text(&arena, buffer_slice(&text));
}

static struct slice save(void) {
    struct buffer bytes = buffer_of(&arena);
    merger_save(merger, &bytes);
    return buffer_slice(&bytes);
}

static enum status load(struct slice bytes) {
    struct reader reader = reader_of(bytes);
    merger_close(merger);
    merger = merger_open(&chunks.source);
    return merger_load(merger, &reader);
}

Test(merger, an_undecided_prepare_holds_later_commits_until_any_shard_has_its_outcome) {
    commit(3, 1, 4, "a");
    prepare(1, 2, 3, "b");
    prepare(2, 2, 5, "c");
    commit(3, 3, 6, "d");
    take_all();
    cover_all(9);
    cr_assert_str_eq(drain(), "a ");
    complete(2, 2, 5);
    take_all();
    cr_assert_str_eq(drain(), "bc d ");
    complete(1, 2, 5);
    take_all();
    cr_assert_eq(merger_progress(merger).held_bytes, 0);
}

Test(merger, a_prepared_branch_holds_nothing_and_appears_at_its_commit) {
    prepare(1, 1, 3, "x");
    prepare(2, 1, 3, "x");
    commit(2, 2, 4, "a");
    take_all();
    cover_all(9);
    cr_assert_str_eq(drain(), "a ");
    cr_assert_eq(load(save()), STATUS_OK);
    complete(1, 1, 12);
    take_all();
    cover_all(12);
    cr_assert_str_eq(drain(), "xx ");
}

Test(merger, a_prepare_holds_nothing_back_while_another_shard_is_still_logging) {
    merger_set_policy(merger, &(struct merger_policy){.counts_prepares = true});
    prepare(2, 2, 3, "b");
    prepare(1, 2, 3, "a");
    logs[1][0].prepare.participants = SLICE_LITERAL("\1\0\2\0\3\0");
    commit(2, 3, 4, "d");
    take_all();
    cr_assert_eq(load(save()), STATUS_OK);
    cover_all(4);
    cr_assert_str_eq(drain(), "d ");
    prepare(3, 2, 5, "c");
    commit(2, 4, 6, "e");
    take_all();
    cover_all(9);
    cr_assert_str_eq(drain(), "");
    complete(1, 2, 5);
    take_all();
    cr_assert_str_eq(drain(), "abc e ");
}

Test(merger, a_backlog_is_merged_without_any_cover) {
    for (uint16_t i = 0; i < 6; i++)
        commit(1 + i % SHARDS, i + 1u, 10u + i, (char[]){(char)('a' + i), 0});
    take_all();
    cr_assert_str_eq(drain(), "a b c ");
}

Test(merger, a_commit_at_a_closed_timestamp_is_an_error) {
    cover_all(9);
    merger_advance(merger);
    commit(1, 1, 9, "a");
    cr_assert_eq(take_next(1), STATUS_WRONG_ORDER);
}

Test(merger, a_shard_that_gets_buckets_holds_the_closed_timestamp) {
    append(1, (struct record){.kind = RECORD_MOVE, .move = {.step = MOVE_STEP_CEDE, .peer = 9}});
    commit(1, 1, 5, "a");
    take_all();
    cover_all(9);
    cr_assert_str_eq(drain(), "");
    merger_finish_shard(merger, merger_add_shard(merger, 9));
    cr_assert_str_eq(drain(), "a ");
}

Test(merger, the_stream_may_begin_only_above_every_ready_record) {
    mark(1, BINLOG_STEP_READY, 4, 0);
    mark(2, BINLOG_STEP_READY, 8, 0);
    take_all();
    cover_all(7);
    merger_advance(merger);
    cr_assert_not(merger_progress(merger).may_begin);
    mark(3, BINLOG_STEP_READY, 2, 0);
    take_all();
    cr_assert_not(merger_progress(merger).may_begin);
    cover_all(8);
    merger_advance(merger);
    cr_assert(merger_progress(merger).may_begin);
}

/* At timestamp 5, the logs order 9 before 8 before 7, against their ids. Only 1 and 6 are free. */
static void write_mixed_logs(void) {
    mark(1, BINLOG_STEP_ON, 1, 100);
    prepare(1, 8, 5, "b");
    commit(2, 9, 5, "a");
    prepare(2, 8, 5, "c");
    commit(3, 1, 5, "f");
    complete(1, 8, 5);
    commit(1, 7, 5, "d");
    commit(3, 6, 5, "g");
    complete(2, 8, 5);
    const uint64_t kept = part(2, 0, PART_MORE, "h"), voided = part(2, 0, PART_MORE, "-");
    part(2, voided, PART_VOID, "-");
    part(2, kept, PART_LAST, "i");
    prepare(2, 10, 6, "j");
    part(3, 0, PART_MORE, "-");
    append(3, (struct record){.kind = RECORD_TERM});
    prepare(3, 11, 6, "-");
    prepare(1, 11, 6, "-");
    prepare(3, 10, 7, "k");
    mark(1, BINLOG_STEP_CLOCK, 7, 200);
    complete(3, 11, 0);
    complete(1, 11, 0);
    complete(3, 10, 7);
    complete(2, 10, 7);
}

Test(merger, every_interleaving_and_every_checkpoint_gives_the_same_sequence) {
    write_mixed_logs();
    const struct slice empty = save();
    struct random random;
    random_open(&random, 1);
    for (uint32_t round = 0; round < 200; round++) {
        cr_assert_eq(load(empty), STATUS_OK);
        struct buffer text = buffer_of(&arena);
        while (merger_progress(merger).closed < 9) {
            const uint16_t id = (uint16_t)random_range(&random, 1, SHARDS);
            struct merger_shard *shard = merger_add_shard(merger, id);
            if (shard->position == log_counts[id]) merger_cover(shard, 9);
            if (shard->position < log_counts[id]) cr_assert_eq(take_next(id), STATUS_OK);
            if (random_chance(&random, 0.5)) drain_into(&text);
            if (random_chance(&random, 0.2)) cr_assert_eq(load(save()), STATUS_OK);
        }
        cr_assert_str_eq(arena_text(&arena, buffer_slice(&text)),
                         "f@100 g@100 a@100 bc@100 d@100 hijk@200 ");
        cr_assert_eq(merger_progress(merger).held_bytes, 0);
    }
}

Test(merger, a_truncated_checkpoint_is_refused) {
    write_mixed_logs();
    take_all();
    const struct slice bytes = save();
    for (size_t size = 0; size < bytes.size; size++)
        cr_assert_eq(load(slice_part(bytes, 0, size)), STATUS_CORRUPT, "size %zu", size);
}
