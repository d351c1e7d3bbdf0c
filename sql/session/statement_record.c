/* statement_record.c: measures a client's statement, and keeps the session's last statements.
 *
 * Every statement passes through here, so the usual path only copies and adds. Text is redacted and
 * formatted when it becomes a sample or when somebody reads it. The counters of the plan are the
 * change of the session's status counters, which one comparison shows to be nil for a key lookup.
 */
#include "sql/session/statement_record.h"

#include "base/codec/hex.h"
#include "base/prefetch.h"
#include "base/utf8.h"
#include "cluster/txn/work.h"
#include "sql/common/quote.h"
#include "sql/common/redact.h"
#include "sql/parse/grammar.h"
#include "sql/parse/secrets.h"
#include "sql/session/digest_table.h"
#include "sql/session/log/query_log.h"
#include "sql/session/session.h"
#include "sql/session/statement_kind.h"
#include "sql/session/statement_metrics.h"
#include "sql/session/statement_sums.h"
#include "sql/session/workload_log.h"

#define RECENT_COUNT      10 /* performance_schema_events_statements_history_size */
#define MESSAGE_CHARS_MAX 128
#define TRIMMED_BYTES_MAX 256
#define PLAN_BYTES_MAX    320
#define WAITS_SHOWN       4
/* A run counts as slow from this time on, or from long_query_time if that is shorter. */
#define SLOW_RUN_US      100000
#define SHORT_TEXT_BYTES 1024 /* Lexing a text up to this size does not yield. */
/* A schema change that fails is an event only if it has run for this long. */
#define FAILED_CHANGE_US_MIN 1000000
#define CUT_MARK             SLICE_LITERAL("...")

struct recent_statement {
    struct statement_record record; /* It has a use of its digest. */
    uint64_t event_id;
    size_t size; /* The size of this allocation. */
    uint16_t text_size, database_size, message_size;
    char sqlstate[6];
    uint8_t bytes[]; /* The text, the database and the message. */
};

struct statement_history {
    struct statement_record record;
    bool is_running;
    struct slice text;
    const struct value *parameters;
    uint32_t parameter_count;
    uint32_t parse_mode; /* The mode in which `text` was parsed. */
    /* SHOW WARNINGS replaces the frame's diagnostics by those of the statement before it. */
    const struct diagnostics *diagnostics;
    const struct condition *error; /* The error from statement_record_fail, or NULL. */
    struct exec_counts counts_before;
    uint64_t sum_before; /* plan_counts_sum of counts_before. */
    uint64_t session_serial;
    uint64_t finished_count;
    struct statement_sums sums;
    /* For each enum statement_list, the last event that TRUNCATE TABLE has removed. */
    uint64_t forgotten_ids[2];
    uint32_t newest; /* The index of the last finished statement in `recent`. */
    struct recent_statement *recent[RECENT_COUNT];
    bool is_schema_change;
    size_t plan_size;
    uint8_t plan[PLAN_BYTES_MAX]; /* A copy, because the plan is released before the record ends. */
};

static struct statement_history *history_of(const struct session *session) {
    return CONTAINER_OF(session->record, struct statement_history, record);
}

const struct statement_sums *statement_sums_of(const struct session *session) {
    return &history_of(session)->sums;
}

static uint64_t clock_ns(const struct session *session) {
    const struct sql_server *server = session->server;
    return server->options.clock_ns != NULL ? server->options.clock_ns() - server->opened_ns
                                            : session->waiter->now_us * 1000;
}

void statement_record_open(struct session *session) {
    struct statement_history *history = arena_new(&session->arena, struct statement_history);
    history->session_serial = ++session->server->session_serial;
    session->record = &history->record;
    session->work = arena_new(&session->arena, struct txn_work);
}

void statement_record_close(struct session *session) {
    struct statement_history *history = history_of(session);
    struct chunk_source *source = session_source(session);
    if (history->is_running) digest_release(history->record.digest);
    for (uint32_t i = 0; i < RECENT_COUNT; i++) {
        if (history->recent[i] == NULL) continue;
        digest_release(history->recent[i]->record.digest);
        source->give(source, history->recent[i], history->recent[i]->size);
    }
}

/* ---- the running statement ---- */

static uint32_t oldest_of(const struct statement_history *history) {
    return history->newest + 1 < RECENT_COUNT ? history->newest + 1 : 0;
}

void statement_record_prefetch(const struct session *session) {
    const struct statement_history *history = history_of(session);
    prefetch_bytes(history->recent[oldest_of(history)],
                   sizeof(struct recent_statement) + PREFETCH_LINE_BYTES);
}

void statement_record_begin(struct session *session) {
    struct statement_history *history = history_of(session);
    struct statement_record *record = &history->record;
    record->origin = STATEMENT_INTERNAL;
    record->digest = NULL;
    record->started_wall_us = session->server->wall_us;
    record->started_ns = clock_ns(session);
    record->memory_bytes = session->memory.meter->reported_bytes;
    record->counts[STATEMENT_ROWS_SENT] = record->counts[STATEMENT_ROWS_AFFECTED] = 0;
    history->is_running = true;
    history->text = SLICE_EMPTY;
    history->parameter_count = 0;
    history->diagnostics = session->frame->diagnostics;
    history->error = NULL;
    history->is_schema_change = history->record.is_of_tool = false;
    history->plan_size = 0;
    txn_work_clear(session->work);
}

/* Removes the white space around a statement and its semicolon, as MySQL does. The work is bounded,
 * because each statement of a long text passes the rest of that text. */
static struct slice trimmed(struct slice text) {
    for (int i = 0; i < TRIMMED_BYTES_MAX && text.size > 0; i++, text.size--) {
        const uint8_t last = text.data[text.size - 1];
        if (text.data[0] <= ' ')
            text.data++;
        else if (last > ' ' && last != ';')
            break;
    }
    return text;
}

void statement_record_describe(struct session *session, enum statement_origin origin,
                               struct slice text) {
    session->record->origin = origin;
    history_of(session)->text = trimmed(text);
    history_of(session)->parse_mode = session->settings->parse_mode;
}

void statement_record_set_parameters(struct session *session, const struct value *values,
                                     uint32_t count, uint32_t parse_mode) {
    history_of(session)->parse_mode = parse_mode;
    history_of(session)->parameters = values;
    history_of(session)->parameter_count = count;
    if (query_log_is_on(session->server, QUERY_LOG_GENERAL)) general_log_statement(session);
}

struct statement_digest *statement_record_digest_of(struct session *session,
                                                    const struct ast_statement *statement,
                                                    uint32_t mode) {
    struct arena *arena = session->frame->arena;
    struct waiter *waiter = statement->source.size > SHORT_TEXT_BYTES ? session->waiter : NULL;
    const struct arena_mark mark = arena_mark(arena);
    const struct slice text = statement_digest_text(statement, mode, waiter, arena);
    struct statement_digest *digest =
        digest_acquire(session->server->digests, session->frame->database, text, arena);
    arena_release(arena, &mark);
    const bool explains = statement->kind == AST_EXPLAIN && statement->explain->statement != NULL;
    digest->tally = tally_of(explains ? statement->explain->statement : statement);
    return digest;
}

void statement_record_identify(struct session *session, struct statement_digest *digest) {
    if (session->record->digest != NULL) return;
    session->record->digest = digest;
    digest->use_count++;
    /* An execution is logged once its parameters are known. */
    if (query_log_is_on(session->server, QUERY_LOG_GENERAL) &&
        session->record->origin != STATEMENT_EXECUTE)
        general_log_statement(session);
}

void statement_record_identify_parsed(struct session *session,
                                      const struct ast_statement *statement, uint32_t mode) {
    struct statement_digest *digest = statement_record_digest_of(session, statement, mode);
    statement_record_identify(session, digest);
    digest_release(digest);
}

void statement_record_advise(struct session *session, const struct shard_advice_list *advice) {
    struct statement_digest *digest = session->record->digest;
    const struct txn_work *work = session->work;
    if (digest == NULL || (work->shard_count <= 1 && work->extra_commit_shard_count == 0)) return;
    for (uint32_t i = advice->count; i-- > 0;) shard_advice_add(&digest->advice, &advice->items[i]);
}

void statement_record_set_plan(struct session *session, struct slice outline) {
    struct statement_history *history = history_of(session);
    history->plan_size = MIN(outline.size, sizeof history->plan);
    if (outline.size > 0) memcpy(history->plan, outline.data, history->plan_size);
}

void statement_record_schema_change(struct session *session, const struct ast_statement *statement,
                                    uint64_t began_wall_us, enum status status) {
    const uint64_t wall_us = session->server->wall_us;
    const uint64_t duration_us = wall_us - MIN(wall_us, began_wall_us);
    history_of(session)->is_schema_change |= session->run == NULL;
    /* An import or a restore has events of its own. */
    if (session->record->is_of_tool || (status != STATUS_OK && duration_us < FAILED_CHANGE_US_MIN))
        return;
    struct statement_digest *digest =
        statement_record_digest_of(session, statement, statement->parse_mode);
    const struct workload_event event = {
        .kind = "schema",
        .account = session->identity->current_user,
        .database = digest->database,
        .text = digest->text,
        .wall_us = began_wall_us,
        .duration_us = duration_us,
        .has_failed = status != STATUS_OK,
        .error_number = status == STATUS_OK ? 0 : session->frame->diagnostics->error.number};
    workload_log_add_event(session->server->workload, &event);
    digest_release(digest);
}

void statement_record_fail(struct session *session, uint16_t number, const char *sqlstate,
                           struct slice message) {
    struct condition *error = arena_new(session->frame->arena, struct condition);
    *error = (struct condition){.level = CONDITION_ERROR, .number = number, .message = message};
    memcpy(error->sqlstate, sqlstate, sizeof error->sqlstate - 1);
    history_of(session)->error = error;
}

void statement_record_rebase(struct session *session) {
    history_of(session)->counts_before = (struct exec_counts){0};
    history_of(session)->sum_before = 0;
}

static const struct condition *error_of(const struct statement_history *history) {
    return history->error != NULL ? history->error : &history->diagnostics->error;
}

/* The counters only rise, so their sum changes if one of them does. */
static inline uint64_t plan_counts_sum(const struct exec_counts *counts) {
    return counts->scans + counts->ranges + counts->full_joins + counts->range_joins +
           counts->sort_scans + counts->sort_ranges + counts->sort_merges + counts->kept_tables +
           counts->tables_on_disk + counts->table_scans;
}

__attribute__((noinline)) static void measure_rare(const struct session *session,
                                                   struct statement_record *record) {
    const struct statement_history *history = history_of(session);
    const struct diagnostics *diagnostics = history->diagnostics;
    const struct exec_counts *now = &session->counts.executed, *before = &history->counts_before;
    uint64_t *counts = record->counts;
    counts[STATEMENT_LOCK_NS] =
        MIN(wait_times_lock_us(&session->waiter->waits) * 1000, record->duration_ns);
    counts[STATEMENT_ERRORS] = record->error_number != 0;
    counts[STATEMENT_WARNINGS] = diagnostics->warning_count - diagnostics->error_count;
    counts[STATEMENT_TMP_DISK_TABLES] = now->tables_on_disk - before->tables_on_disk;
    counts[STATEMENT_TMP_TABLES] = now->kept_tables - before->kept_tables;
    counts[STATEMENT_FULL_JOINS] = now->full_joins - before->full_joins;
    counts[STATEMENT_FULL_RANGE_JOINS] = now->range_joins - before->range_joins;
    counts[STATEMENT_RANGES] = now->ranges - before->ranges;
    counts[STATEMENT_SCANS] = now->scans - before->scans;
    counts[STATEMENT_SORT_MERGE_PASSES] = now->sort_merges - before->sort_merges;
    counts[STATEMENT_SORT_RANGES] = now->sort_ranges - before->sort_ranges;
    counts[STATEMENT_SORT_ROWS] = now->sort_rows - before->sort_rows;
    counts[STATEMENT_SORT_SCANS] = now->sort_scans - before->sort_scans;
    counts[STATEMENT_NO_INDEX_USED] = now->table_scans != before->table_scans;
    counts[STATEMENT_EXTRA_COMMIT_SHARDS] = session->work->extra_commit_shard_count;
}

/* Fills in what the running statement has done so far. `record` is its record or a copy of it. */
static inline void measure(const struct session *session, struct statement_record *record) {
    const struct statement_history *history = history_of(session);
    const bool had_rare_counts = record->has_rare_counts;
    record->duration_ns = clock_ns(session) - record->started_ns;
    record->counts[STATEMENT_ROWS_EXAMINED] = session->work->examined_count;
    record->counts[STATEMENT_SHARDS] = session->work->shard_count;
    record->counts[STATEMENT_REQUESTS] = session->work->request_count;
    record->has_rare_counts =
        (record->error_number | history->diagnostics->warning_count |
         wait_times_lock_us(&session->waiter->waits) | session->work->extra_commit_shard_count |
         (plan_counts_sum(&session->counts.executed) - history->sum_before)) != 0;
    /* After a statement with rare counts, this sets them to 0 again. */
    if (record->has_rare_counts || had_rare_counts) measure_rare(session, record);
}

/* ---- text ---- */

/* Returns at most `bytes_max` bytes of the text, without splitting a character. */
static struct slice start_of(struct slice text, size_t bytes_max) {
    size_t size = MIN(text.size, bytes_max);
    for (int i = 1; i < UTF8_BYTES_MAX && size > 0 && size < text.size; i++)
        size -= (text.data[size] & 0xC0) == 0x80;
    return slice_of(text.data, size);
}

/* Returns the text as it may be shown (STATEMENT-RECORD-2), and whether that is all of it. */
static struct slice text_shown(struct slice text, size_t bytes_max, struct arena *arena,
                               bool *is_complete_out) {
    const bool is_cut = text.size > bytes_max;
    const struct slice start = is_cut ? start_of(text, bytes_max - CUT_MARK.size) : text;
    const struct slice redacted = redact_passwords(start, arena);
    *is_complete_out = !is_cut && redacted.data == start.data;
    if (!is_cut || redacted.data != start.data) return redacted;
    struct buffer shown = buffer_of(arena);
    buffer_append(&shown, start);
    buffer_append(&shown, CUT_MARK);
    return buffer_slice(&shown);
}

/* Returns whether a finished statement, or the text that it was to prepare, has not been parsed. */
static bool is_unparsed(const struct statement_record *record) {
    return record->error_number == ER_PARSE_ERROR ||
           (record->error_number != 0 && record->digest == NULL &&
            record->origin != STATEMENT_SCHEDULED);
}

/* Appends a parameter as a literal. Of a string it takes at most `bytes_max` bytes. */
static void append_literal(struct buffer *out, const struct value *value, size_t bytes_max) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    if (value_is_null(value)) {
        buffer_append(out, SLICE_LITERAL("NULL"));
        return;
    }
    const struct slice text = start_of(value_text(value, memory), bytes_max);
    if (value->kind < VALUE_STRING) {
        buffer_append(out, text);
    } else if (utf8_is_valid(text)) {
        quote_string(out, text);
    } else {
        buffer_append(out, SLICE_LITERAL("0x"));
        hex_append(text, HEX_UPPER, out);
    }
}

/* Returns the text with its parameters. If that exceeds `bytes_max`, the result is some start of it
 * that exceeds `bytes_max` too. */
static struct slice text_with_parameters(const struct session *session, size_t bytes_max,
                                         struct arena *arena) {
    const struct statement_history *history = history_of(session);
    if (history->parameter_count == 0) return history->text;
    const size_t enough = bytes_max + UTF8_BYTES_MAX;
    const struct slice text = slice_part(history->text, 0, enough);
    struct lexer lexer = lexer_of(text, 0, history->parse_mode);
    struct buffer out = buffer_of(arena);
    const uint8_t *copied = text.data;
    for (uint32_t count = 0; count < history->parameter_count && out.size <= bytes_max;) {
        const struct token token = lexer_next(&lexer);
        if (token.kind == TOKEN_END_OF_INPUT || token.kind == TOKEN_ILLEGAL) break;
        if (token.kind != TOKEN_PARAMETER) continue;
        buffer_append(&out, slice_of(copied, (size_t)(token.data - copied)));
        append_literal(&out, &history->parameters[count++], enough);
        copied = token.data + token.size;
    }
    buffer_append(&out, slice_of(copied, (size_t)(text.data + text.size - copied)));
    return buffer_slice(&out);
}

static struct slice full_text(const struct session *session, size_t bytes_max, struct arena *arena,
                              bool *is_complete_out) {
    const struct slice text = text_shown(text_with_parameters(session, bytes_max, arena), bytes_max,
                                         arena, is_complete_out);
    if (!history_of(session)->is_running && is_unparsed(session->record)) {
        *is_complete_out = false;
        return redact_strings(text, arena);
    }
    /* A table shows '?' for bytes that are not text. */
    *is_complete_out =
        *is_complete_out && session->record->origin != STATEMENT_KEYS && utf8_is_valid(text);
    return text;
}

struct slice statement_record_text(const struct session *session, size_t bytes_max,
                                   struct arena *arena) {
    bool is_complete;
    return full_text(session, bytes_max, arena, &is_complete);
}

struct slice statement_record_logged_text(const struct session *session, size_t bytes_max,
                                          struct arena *arena) {
    const struct statement_history *history = history_of(session);
    const struct slice text = statement_record_text(session, bytes_max, arena);
    const bool is_parsed =
        session->record->origin == STATEMENT_QUERY || session->record->origin == STATEMENT_EXECUTE;
    if (!is_parsed || redact_passwords(text, arena).data == text.data) return text;
    struct buffer tokens = buffer_of(arena);
    const struct slice start = slice_part(history->text, 0, bytes_max);
    secrets_append_without(lexer_of(start, 0, history->parse_mode), bytes_max, &tokens);
    if (start.size == history->text.size && tokens.size < bytes_max) return buffer_slice(&tokens);
    tokens.size = start_of(buffer_slice(&tokens), bytes_max - CUT_MARK.size).size;
    buffer_append(&tokens, CUT_MARK);
    return buffer_slice(&tokens);
}

/* ---- events ---- */

/* Returns the event of a record, without its text and outcome. */
static struct statement_event event_of(const struct session *session,
                                       const struct statement_record *record, struct arena *arena) {
    struct statement_event event = {
        .connection_id = session->id,
        .record = *record,
        .instrument = statement_instrument_name(statement_instrument_of(record), arena),
        .database = session_database(session)};
    if (record->digest == NULL) return event;
    event.database = record->digest->database;
    event.digest_hash = slice_of(record->digest->hash, sizeof record->digest->hash);
    event.digest_text = record->digest->text;
    return event;
}

static void encode_running(const struct session *session, struct buffer *out) {
    const struct statement_history *history = history_of(session);
    struct statement_event event = event_of(session, &history->record, out->arena);
    event.record.error_number = 0;
    measure(session, &event.record);
    event.event_id = history->finished_count + 1;
    event.is_running = true;
    event.text = full_text(session, STATEMENT_TEXT_BYTES_MAX, out->arena, &event.is_complete);
    statement_event_encode(&event, out);
}

static void encode_recent(const struct session *session, const struct recent_statement *recent,
                          struct buffer *out) {
    struct statement_event event = event_of(session, &recent->record, out->arena);
    const uint8_t *database = recent->bytes + recent->text_size;
    event.event_id = recent->event_id;
    event.text = text_shown(slice_of(recent->bytes, recent->text_size), STATEMENT_TEXT_BYTES_MAX,
                            out->arena, &event.is_complete);
    if (recent->record.digest == NULL) event.database = slice_of(database, recent->database_size);
    event.message = redact_passwords(
        slice_of(database + recent->database_size, recent->message_size), out->arena);
    if (is_unparsed(&recent->record)) event.text = redact_strings(event.text, out->arena);
    if (recent->record.error_number == ER_PARSE_ERROR)
        event.message = redact_strings(event.message, out->arena);
    event.sqlstate = slice_of_text(recent->sqlstate);
    statement_event_encode(&event, out);
}

uint64_t statement_record_session_serial(const struct session *session) {
    return history_of(session)->session_serial;
}

void statement_record_encode(const struct session *session, enum statement_list list,
                             struct buffer *out) {
    const struct statement_history *history = history_of(session);
    if (list == STATEMENTS_CURRENT && history->is_running &&
        history->record.origin != STATEMENT_INTERNAL) {
        encode_running(session, out);
        return;
    }
    for (uint32_t i = list == STATEMENTS_CURRENT ? RECENT_COUNT : 1; i <= RECENT_COUNT; i++) {
        const struct recent_statement *recent =
            history->recent[(history->newest + i) % RECENT_COUNT];
        if (recent != NULL && recent->event_id > history->forgotten_ids[list])
            encode_recent(session, recent, out);
    }
}

void statement_record_forget(struct session *session, enum statement_list list) {
    struct statement_history *history = history_of(session);
    history->forgotten_ids[list] = history->finished_count;
}

/* ---- the finished statement ---- */

/* Returns the place of the oldest recent statement, with room for `bytes` of texts. */
static struct recent_statement *recent_reuse(struct session *session, size_t bytes) {
    struct statement_history *history = history_of(session);
    struct chunk_source *source = session_source(session);
    history->newest = oldest_of(history);
    struct recent_statement **place = &history->recent[history->newest];
    if (*place != NULL) {
        digest_release((*place)->record.digest);
        if (sizeof **place + bytes <= (*place)->size) return *place;
        source->give(source, *place, (*place)->size);
    }
    const size_t size = sizeof **place + (bytes | 127);
    *place = source->take(source, size);
    (*place)->size = size;
    return *place;
}

/* Adds the statement to the recent ones, which take over its use of the digest. */
static void keep_recent(struct session *session) {
    struct statement_history *history = history_of(session);
    const struct statement_record *record = &history->record;
    const struct answer *answer = session->lowest.answer;
    const struct condition *error = record->error_number != 0 ? error_of(history) : NULL;
    /* One more byte shows later that the text was cut. */
    const size_t text_size = MIN(history->text.size, (size_t)STATEMENT_TEXT_BYTES_MAX + 1);
    const struct slice database = record->digest == NULL ? session_database(session) : SLICE_EMPTY;
    struct slice message = error != NULL ? error->message : answer->info;
    if (message.size > MESSAGE_CHARS_MAX) message = start_of(message, MESSAGE_CHARS_MAX);
    struct recent_statement *recent =
        recent_reuse(session, text_size + database.size + message.size);
    recent->record = *record;
    recent->event_id = ++history->finished_count;
    recent->text_size = (uint16_t)text_size;
    recent->database_size = (uint16_t)database.size;
    recent->message_size = (uint16_t)message.size;
    /* MySQL shows no SQLSTATE after a result set. */
    memcpy(recent->sqlstate, error != NULL ? error->sqlstate : "00000", sizeof recent->sqlstate);
    if (error == NULL && answer->has_rows) recent->sqlstate[0] = 0;
    if (text_size > 0) memcpy(recent->bytes, history->text.data, text_size);
    if (database.size > 0) memcpy(recent->bytes + text_size, database.data, database.size);
    if (message.size > 0)
        memcpy(recent->bytes + text_size + database.size, message.data, message.size);
}

__attribute__((noinline)) static void keep_sample(struct session *session,
                                                  struct digest_summary *summary) {
    struct digest_sample sample = {.seen_wall_us = session->server->wall_us,
                                   .duration_ns = session->record->duration_ns};
    sample.text =
        full_text(session, STATEMENT_TEXT_BYTES_MAX, session->frame->arena, &sample.is_complete);
    digest_keep_sample(session->server->digests, summary, &sample);
}

/* Returns a text such as "row_lock 1.204 s, log_sync 0.003 s", with the longest wait first. */
static struct slice longest_waits(struct wait_times times, struct arena *arena) {
    struct buffer text = buffer_of(arena);
    for (uint32_t count = 0; count < WAITS_SHOWN; count++) {
        enum wait_reason longest = WAIT_CLUSTER;
        for (enum wait_reason reason = WAIT_CLUSTER; reason < WAIT_REASON_COUNT; reason++)
            if (times.us[reason] > times.us[longest]) longest = reason;
        const unsigned long long ms = (times.us[longest] + 500) / 1000;
        if (ms == 0) break;
        buffer_printf(&text, "%s%s %llu.%03llu s", count > 0 ? ", " : "", wait_reason_name(longest),
                      ms / 1000, ms % 1000);
        times.us[longest] = 0;
    }
    return buffer_slice(&text);
}

__attribute__((noinline)) static void keep_slow_run(struct session *session,
                                                    struct digest_summary *summary) {
    struct arena *arena = session->frame->arena;
    struct statement_event event = event_of(session, session->record, arena);
    struct buffer encoded = buffer_of(arena);
    event.event_id = history_of(session)->finished_count;
    event.user = session->identity->user;
    event.host = session->identity->host;
    event.digest_text = SLICE_EMPTY;
    event.waits = longest_waits(session->waiter->waits, arena);
    event.text = full_text(session, STATEMENT_TEXT_BYTES_MAX, arena, &event.is_complete);
    statement_event_encode(&event, &encoded);
    digest_keep_slow_run(session->server->digests, summary, buffer_slice(&encoded));
}

static void add_to_workload(struct session *session, struct statement_digest *digest) {
    const struct statement_history *history = history_of(session);
    const struct workload_statement statement = {
        .record = &history->record,
        .digest = digest,
        .kind = history->record.is_of_tool  ? WORKLOAD_TOOL
                : history->is_schema_change ? WORKLOAD_DDL
                                            : WORKLOAD_APPLICATION,
        .account = session->identity->current_user,
        .plan = slice_of(history->plan, history->plan_size)};
    workload_log_add(session->server->workload, &statement, session->server->wall_us);
}

/* A run of a scheduled event has no digest, but is a likely cause of load at night. */
__attribute__((noinline)) static void add_event_run_to_workload(struct session *session) {
    struct statement_digest *digest =
        digest_acquire(session->server->digests, session_database(session),
                       SLICE_LITERAL("SCHEDULED EVENT"), session->frame->arena);
    add_to_workload(session, digest);
    digest_release(digest);
}

void statement_record_finish(struct session *session) {
    struct statement_history *history = history_of(session);
    struct statement_record *record = &history->record;
    struct sql_server *server = session->server;
    record->error_number = error_of(history)->number;
    measure(session, record);
    session->counts.rows_examined += record->counts[STATEMENT_ROWS_EXAMINED];
    if (record->has_rare_counts) {
        history->counts_before = session->counts.executed;
        history->sum_before = plan_counts_sum(&history->counts_before);
    }
    if (record->error_number == 0 && !session->lowest.answer->has_rows)
        record->counts[STATEMENT_ROWS_AFFECTED] += session->lowest.answer->affected_rows;
    history->is_running = false;
    if (record->origin == STATEMENT_INTERNAL) {
        digest_release(record->digest);
        record->digest = NULL;
        return;
    }
    statement_metrics_add(server->metrics, record);
    history->sums.count++;
    history->sums.duration_ns += record->duration_ns;
    history->sums.full_scan_count += record->counts[STATEMENT_NO_INDEX_USED];
    keep_recent(session);
    if (record->origin == STATEMENT_SCHEDULED)
        add_event_run_to_workload(session);
    else
        add_to_workload(session, record->digest);
    struct digest_summary *summary =
        digest_table_add(server->digests, &session->quota, record, server->wall_us);
    if (summary == NULL) return;
    if (digest_wants_sample(summary, record->duration_ns, server->wall_us))
        keep_sample(session, summary);
    if (record->duration_ns >= MIN(session->settings->long_query_us, (uint64_t)SLOW_RUN_US) * 1000)
        keep_slow_run(session, summary);
}

static const char *kind_of(const struct statement_record *record) {
    if (record->origin == STATEMENT_KEYS) return "key_batch";
    if (record->origin == STATEMENT_SCHEDULED) return "event";
    if (record->origin == STATEMENT_INTERNAL) return "internal";
    if (record->digest == NULL) return "unparsed";
    return record->digest->tally < TALLY_COUNT ? tally_name(record->digest->tally) : "other";
}

const char *sql_server_running_statement(const struct sql_server *server,
                                         uint64_t *connection_id_out) {
    LIST_EACH(link, &server->sessions) {
        struct session *session = CONTAINER_OF(link, struct session, link);
        if (!history_of(session)->is_running || session->waiter->reason != WAIT_NONE) continue;
        *connection_id_out = session->id;
        return kind_of(session->record);
    }
    return NULL;
}

const char *statement_kind_of(const struct sql_server *server, const struct waiter *waiter) {
    LIST_EACH(link, &server->sessions) {
        const struct session *session = CONTAINER_OF(link, struct session, link);
        /* The digest of a finished statement stays valid, because keep_recent has taken it over. */
        if (session->waiter == waiter) return kind_of(session->record);
    }
    return "internal";
}
