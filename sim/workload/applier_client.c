/* applier_client.c: the workload of the applier. The invariants are in applier_client.h. */
#include "sim/workload/applier_client.h"

#define PAUSE_US_MAX 20000
#define POLL_US      20000
/* Executed_Gtid_Set fails after waiting this long for a stream node (docs/reference/binlog.md). */
#define STREAM_WAIT_US 10000000

/* ---- the runs ---- */

static void run_channels(struct fiber *fiber, void *argument) {
    (void)fiber;
    struct applier_run *run = CONTAINER_OF((struct sql_client *)argument, struct applier_run, task);
    for (;;) {
        waiter_clear_cancel(&run->task.waiter);
        if (run->channel == NULL) {
            (void)!waiter_wait(&run->task.waiter, WAIT_WORKER);
            continue;
        }
        run->task.is_busy = true;
        sql_channel_run(run->channel, &run->task.waiter, &run->source.link,
                        run->task.options.connection_id);
        sql_channel_close(run->channel);
        run->channel = NULL;
        run->task.is_busy = false;
    }
}

static struct applier_run *free_run(struct applier_client *client) {
    for (size_t i = 0; i < APPLIER_RUN_COUNT; i++)
        if (client->runs[i].channel == NULL) return &client->runs[i];
    return NULL;
}

static void supervise(struct fiber *fiber, void *argument) {
    (void)fiber;
    struct sql_client *task = argument;
    struct applier_client *client = CONTAINER_OF(task, struct applier_client, supervisor);
    for (;;) {
        struct applier_run *run = free_run(client);
        if (run == NULL || !*task->options.is_open) {
            sql_client_sleep(task, POLL_US);
            continue;
        }
        run->channel = sql_channel_next(task->options.server, &task->waiter);
        waiter_wake(&run->task.waiter);
    }
}

/* A DDL statement that CANCEL_SHUTDOWN ends keeps its table lock until its daemon exits. This
 * daemon lives on for the audit, so the statement may finish first. */
void applier_client_follow_phase(struct applier_client *client) {
    if (*client->reader.options.common.phase == WORKLOAD_BUSY) return;
    for (size_t i = 0; i < APPLIER_RUN_COUNT; i++) {
        struct sql_client *task = &client->runs[i].task;
        if (client->runs[i].source.is_applying_ddl) continue;
        if (task->is_busy && task->waiter.cancel != CANCEL_SHUTDOWN)
            waiter_cancel(&task->waiter, CANCEL_SHUTDOWN);
    }
}

/* ---- the reader ---- */

static void ignore_columns(struct result_sink *sink, const struct result_column *columns,
                           uint32_t count) {
    (void)sink, (void)columns, (void)count;
}

static enum status check_status(struct result_sink *sink, const struct value *values,
                                uint32_t count) {
    enum { LAST_ERRNO = 18, LAST_ERROR = 19 };
    struct sql_client_answer *answer = CONTAINER_OF(sink, struct sql_client_answer, sink);
    CHECK(count > LAST_ERROR);
    if (values[LAST_ERRNO].u != 0) /* APPLIER-CLIENT-2 */
        history_violation(answer->sql_client->options.common.history, FOUND_APPLIER,
                          "the channel has ended: %.*s", (int)values[LAST_ERROR].size,
                          (const char *)values[LAST_ERROR].bytes);
    return STATUS_OK;
}

static void show_status(struct sql_client *reader) {
    struct sql_client_answer answer = sql_answer_new(reader);
    answer.sink.columns = ignore_columns;
    answer.sink.row = check_status;
    answer.judged_error = ER_UNKNOWN_ERROR;
    const uint64_t give_up_us = reader->waiter.now_us + STREAM_WAIT_US;
    if (sql_run(&answer, "SHOW REPLICA STATUS") || answer.refusal == NULL) return;
    if (reader->waiter.now_us < give_up_us || strstr(answer.refusal, "no stream daemon") == NULL)
        history_violation(reader->options.common.history, FOUND_REFUSAL, "applier: %s",
                          answer.refusal);
}

/* Returns the number of entries that the journal has after a transaction. The entry that a DDL
 * statement would have deleted stays. */
static int64_t entry_count_after(uint64_t last) {
    int64_t count = 0;
    for (uint64_t number = 1; number <= last; number++) {
        uint64_t deleter = number + SOURCE_MODEL_WINDOW;
        count +=
            source_model_has_rows(number) && (deleter > last || !source_model_has_rows(deleter));
    }
    return count;
}

/* With a binlog, gtid_executed needs a stream node, and a stream that began before the snapshot.
 * The stream may have ended although this daemon has not heard of that from the controller. */
static void check_refusal(struct sql_client *reader, const char *refusal, uint32_t stream_before) {
    struct history *history = reader->options.common.history;
    const bool is_covered = stream_before != 0 && stream_before == history->binlog_generation;
    if (refusal != NULL && strstr(refusal, is_covered ? "no stream daemon" : "binary log") == NULL)
        history_violation(history, FOUND_REFUSAL, "applier: %s", refusal);
}

static void check_snapshot(struct sql_client *reader) {
    struct history *history = reader->options.common.history;
    struct sql_client_answer rows = sql_answer_new(reader), gtids = sql_answer_new(reader);
    const uint32_t stream = sql_running_stream(reader);
    gtids.judged_error = ER_UNKNOWN_ERROR;
    bool is_whole =
        sql_run(&rows, "START TRANSACTION WITH CONSISTENT SNAPSHOT") &&
        sql_run(&rows, "SELECT MAX(n), COUNT(*), (SELECT MAX(n) FROM followed.counters) "
                       "FROM followed.journal");
    const bool has_gtids = !CONTAINER_OF(reader, struct applier_client, reader)->is_by_position;
    const uint64_t last = (uint64_t)rows.numbers[0];
    const uint64_t next = last + (source_model_has_rows(last + 1) ? 1 : 2);
    is_whole =
        is_whole && last > 0 &&
        sql_run(&gtids,
                "SELECT GTID_SUBSET('%s:1-%lu', @@gtid_executed), "
                "GTID_SUBSET('%s:%lu', @@gtid_executed)",
                SOURCE_MODEL_UUID, (unsigned long)last, SOURCE_MODEL_UUID, (unsigned long)next);
    check_refusal(reader, gtids.refusal, stream);
    history->reads += is_whole;
    if (is_whole &&
        (rows.numbers[1] != entry_count_after(last) || rows.numbers[2] != (int64_t)last))
        history_violation(history, FOUND_APPLIER,
                          "after transaction %lu the journal has %ld entries, and a counter %ld",
                          (unsigned long)last, (long)rows.numbers[1], (long)rows.numbers[2]);
    if (is_whole && has_gtids && (gtids.numbers[0] != 1 || gtids.numbers[1] != 0))
        history_violation(history, FOUND_APPLIER,
                          "the rows end with transaction %lu, but gtid_executed is %s",
                          (unsigned long)last, gtids.numbers[0] != 1 ? "before it" : "after it");
    sql_roll_back(&rows);
}

static void reader_turn(struct sql_client *reader) {
    struct sql_client_answer answer = sql_answer_new(reader);
    const uint64_t choice = random_below(&reader->random, 40);
    if (*reader->options.common.phase == WORKLOAD_AUDIT) return;
    if (!reader->has_tables) {
        /* This fails if the other daemon's client has started the channel already. */
        (void)sql_run(&answer, "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'model', "
                               "SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 0");
        reader->has_tables = sql_run(&answer, "START REPLICA");
    } else if (choice < 5) {
        show_status(reader);
        if (choice == 0) (void)sql_run(&answer, "STOP REPLICA");
        (void)sql_run(&answer, "START REPLICA");
    } else if (choice < 8) {
        if (sql_run(&answer, "SELECT id FROM followed.halfway")) /* APPLIER-CLIENT-3 */
            history_violation(sql_history(reader), FOUND_APPLIER,
                              "a client reads a table that the source has never shown");
    } else {
        check_snapshot(reader);
    }
}

void applier_client_open(struct applier_client *client, const struct sql_client_options *options,
                         struct sql_client *tasks_out[APPLIER_TASK_COUNT]) {
    struct sql_client_options own = *options;
    own.pause_us_max = PAUSE_US_MAX;
    own.turn = reader_turn;
    sql_client_open(&client->reader, &own);
    sql_client_open_task(&client->supervisor, &own, supervise);
    tasks_out[0] = &client->reader;
    tasks_out[1] = &client->supervisor;
    for (size_t i = 0; i < APPLIER_RUN_COUNT; i++) {
        struct applier_run *run = &client->runs[i];
        own.connection_id++;
        source_model_open(&run->source, own.common.source, own.common.seed + i);
        run->source.link.is_by_position = client->is_by_position;
        sql_client_open_task(&run->task, &own, run_channels);
        tasks_out[2 + i] = &run->task;
    }
}
