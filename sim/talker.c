/* sim/talker.c: how does a client speak SQL, and which answers can never be right? See talker.h.
 *
 * A session that asks to be closed is closed, and the next turn opens another, as a client would
 * connect again.
 */
#include "sim/talker.h"

#include <stdarg.h>
#include <stdio.h>

#include "row/text/collation.h"

#define READY_US 200000
#define TEXT_MAX 512

/* ---- answers ---- */

static void answer_columns(struct result_sink *sink, const struct result_column *columns,
                           uint32_t count) {
    (void)sink, (void)columns;
    CHECK(count <= TALKER_NUMBERS);
}

static enum status answer_row(struct result_sink *sink, const struct value *values,
                              uint32_t count) {
    struct answer *answer = CONTAINER_OF(sink, struct answer, sink);
    for (uint32_t i = 0; i < count; i++) {
        answer->numbers[i] = 0;
        if (value_is_null(&values[i])) continue;
        CHECK(value_to_int(&values[i], &answer->numbers[i]) == STATUS_OK);
    }
    answer->row_count++;
    if (answer->visit != NULL) answer->visit(answer->talker, answer->numbers);
    return STATUS_OK;
}

static void answer_end(struct result_sink *sink, const struct result_end *end) {
    (void)sink, (void)end;
}

static void answer_ok(struct result_sink *sink, const struct result_ok *ok) {
    struct answer *answer = CONTAINER_OF(sink, struct answer, sink);
    answer->affected = ok->affected_rows;
    answer->last_insert_id = ok->last_insert_id;
}

/* TALKER-2 */
static bool asks_for_memory(struct slice text) {
    static const char words[][7] = {"INSERT", "UPDATE", "CREATE", "ALTER "};
    for (uint32_t i = 0; i < ARRAY_COUNT(words); i++)
        if (text.size > 6 && memcmp(text.data, words[i], 6) == 0) return true;
    return false;
}

/* What would be an error of this workload's own, or of the front end, is a violation. 1105 tells,
 * too, that nobody was there to be asked. */
static bool error_is_impossible(const struct answer *answer, uint16_t number,
                                struct slice message) {
    static const char excuse[] = "not reachable";
    if (number == ER_UNKNOWN_ERROR)
        return memmem(message.data, message.size, excuse, sizeof excuse - 1) == NULL;
    if (number == ER_RECORD_FILE_FULL) return !asks_for_memory(answer->text);
    return number == ER_PARSE_ERROR || number == ER_NOT_SUPPORTED_YET ||
           number == ER_ACCESS_DENIED_ERROR || number == ER_TABLEACCESS_DENIED_ERROR;
}

static void answer_error(struct result_sink *sink, uint16_t number, const char *sqlstate,
                         struct slice message) {
    struct answer *answer = CONTAINER_OF(sink, struct answer, sink);
    struct history *history = answer->talker->options.common.history;
    (void)sqlstate;
    answer->error = number;
    history->errors++;
    history->fulls += number == ER_RECORD_FILE_FULL;
    if (!error_is_impossible(answer, number, message)) return;
    history_violation(history, FOUND_REFUSAL, "sql: error %u %.*s: %.*s", number, (int)message.size,
                      (const char *)message.data, (int)MIN(answer->text.size, (size_t)80),
                      (const char *)answer->text.data);
}

static enum status answer_infile_open(struct result_sink *sink, struct slice name) {
    (void)sink, (void)name;
    return STATUS_UNSUPPORTED;
}

static enum status answer_infile_read(struct result_sink *sink, struct slice *piece_out) {
    (void)sink, (void)piece_out;
    return STATUS_UNSUPPORTED;
}

struct answer answer_to(struct talker *talker) {
    return (struct answer){.sink = {answer_columns, answer_row, answer_end, answer_ok, answer_error,
                                    answer_infile_open, answer_infile_read},
                           .talker = talker};
}

bool say_text(struct answer *answer, struct slice text) {
    struct talker *talker = answer->talker;
    answer->text = text;
    answer->error = 0;
    answer->row_count = 0;
    if (talker->session == NULL || session_must_close(talker->session)) {
        answer->error = ER_UNKNOWN_COM_ERROR; /* the connection is gone */
        return false;
    }
    talker->options.common.history->statements++;
    session_query(talker->session, text, &answer->sink);
    return answer->error == 0;
}

bool say(struct answer *answer, const char *format, ...) {
    char text[TEXT_MAX];
    va_list args;
    va_start(args, format);
    int size = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    CHECK(size > 0 && size < TEXT_MAX);
    return say_text(answer,
                    arena_copy(&answer->talker->arena, slice_of((uint8_t *)text, (size_t)size)));
}

enum fate fate_of(const struct answer *answer) {
    const struct session *session = answer->talker->session;
    if (answer->error == 0) return FATE_DONE;
    if (session == NULL || session_must_close(session)) return FATE_UNKNOWN;
    switch (answer->error) {
    case ER_LOCK_DEADLOCK:
    case ER_LOCK_WAIT_TIMEOUT:
    case ER_DUP_ENTRY:
    case ER_NO_SUCH_TABLE:
    case ER_RECORD_FILE_FULL:
    case ER_TOO_BIG_ROWSIZE:
    case ER_TRANS_CACHE_FULL:
    case ER_BAD_DB_ERROR: return FATE_ABSENT;
    default: return FATE_UNKNOWN;
    }
}

void give_up(struct answer *answer) { (void)say(answer, "ROLLBACK"); }

void note(struct talker *talker, enum fate fate) {
    struct history *history = talker->options.common.history;
    history->commits += fate == FATE_DONE;
    history->aborts += fate == FATE_ABSENT;
    history->unknowns += fate == FATE_UNKNOWN;
}

/* ---- the client ---- */

void talker_rest(struct talker *talker, uint64_t us) {
    uint64_t until = talker->waiter.now_us + us;
    while (talker->waiter.now_us < until) {
        talker->waiter.deadline_us = until;
        if (waiter_wait(&talker->waiter, WAIT_DEADLINE) == WAIT_CANCELLED) break;
    }
    talker->waiter.deadline_us = UINT64_MAX;
}

/* A server closes such a connection at once, even if its client is idle. */
static void close_if_asked(struct talker *talker) {
    if (talker->session == NULL || !session_must_close(talker->session)) return;
    waiter_clear_cancel(&talker->waiter);
    session_close(talker->session);
    talker->session = NULL;
    talker->is_at_home = false;
}

/* The daemon's first client reads the accounts for all. */
static bool has_session(struct talker *talker) {
    const struct talker_options *options = &talker->options;
    if (!*options->is_open) {
        *options->is_open = sql_server_bootstrap(options->server, &talker->waiter) == STATUS_OK;
        if (!*options->is_open) return false;
    }
    if (talker->session != NULL) return true;
    struct sql_account account;
    const struct slice user = SLICE_LITERAL("root"), host = SLICE_LITERAL("localhost");
    enum status found = sql_account_find(options->server, &talker->waiter, user, host, &account);
    if (found != STATUS_OK) return false;
    struct session_options session = {.waiter = &talker->waiter,
                                      .connection_id = options->connection_id,
                                      .user = user,
                                      .host = host,
                                      .account_user = account.user,
                                      .account_host = account.host_pattern,
                                      .collation_id = COLLATION_UTF8MB4_0900_AI_CI};
    talker->session = session_open(options->server, &session);
    return true;
}

static void talker_run(struct fiber *fiber, void *argument) {
    (void)fiber;
    struct talker *talker = argument;
    for (;;) {
        close_if_asked(talker);
        enum workload_phase phase = *talker->options.common.phase;
        bool may_talk = phase == WORKLOAD_BUSY || phase == WORKLOAD_AUDIT;
        if (!may_talk) {
            talker_rest(talker, 50000);
        } else if (cluster_wait_ready(talker->options.common.cluster, &talker->waiter, READY_US) ==
                   STATUS_OK) {
            talker->is_busy = true;
            if (has_session(talker)) talker->options.turn(talker);
            talker->is_busy = false;
            arena_reset(&talker->arena);
        }
        talker_rest(talker, 200 + random_below(&talker->random, talker->options.pause_us_max));
    }
}

static void answerer_run(struct fiber *fiber, void *argument) {
    (void)fiber;
    struct talker *talker = argument;
    sql_server_answer_fellows(talker->options.server, &talker->waiter);
}

static void talker_start(struct talker *talker, const struct talker_options *options,
                         void (*run)(struct fiber *fiber, void *argument)) {
    const struct workload_options *common = &options->common;
    *talker = (struct talker){.options = *options};
    random_open(&talker->random, common->seed);
    arena_open(&talker->arena, common->source, 0);
    talker->stack = common->source->take(common->source, FIBER_STACK_BYTES);
    fiber_open(&talker->fiber, talker->stack, FIBER_STACK_BYTES, run, talker);
    waiter_open(&talker->waiter, common->queue, &talker->fiber);
    waiter_wake(&talker->waiter);
}

void talker_open(struct talker *talker, const struct talker_options *options) {
    talker_start(talker, options, talker_run);
}

void talker_open_answerer(struct talker *talker, const struct talker_options *options) {
    talker_start(talker, options, answerer_run);
}

void talker_forget(struct talker *talker) {
    waiter_close(&talker->waiter);
    if (fiber_is_live(&talker->fiber)) fiber_abandon(&talker->fiber);
}
