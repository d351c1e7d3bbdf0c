/* status.c: SHOW REPLICA STATUS, the replication tables of performance_schema and SOURCE_POS_WAIT,
 * which any SQL daemon answers from the stored state.
 *
 * A channel has no relay log, so what it has read is what it has applied. The columns about the
 * relay log are empty, and the two "threads" of MySQL run and stop together.
 */
#include "base/backoff.h"
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/topology.h"
#include "row/type/convert.h"
#include "row/type/temporal.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/function/function.h"
#include "sql/query/answer.h"
#include "sql/statement/replica/channel.h"
#include "sql/statement/replica/replica.h"

#define COLUMN_COUNT 60

struct shown_channel {
    struct session *session;
    struct replica_channel channel;
    struct channel_status status;
    bool is_running, is_connected;
    struct value executed;
};

struct status_cell {
    const char *name;
    struct value value;
};

static struct value text(const char *words) { return value_of_system_text(slice_of_text(words)); }
static struct value yes_or_no(uint64_t flag) { return text(flag != 0 ? "Yes" : "No"); }

static struct value option(const struct shown_channel *shown, enum channel_text which) {
    return value_of_system_text(shown->channel.texts[which]);
}

static struct value rule(const struct shown_channel *shown, enum filter_rule which) {
    struct buffer out = buffer_of(shown->session->frame->arena);
    filter_print(&shown->channel.filter, which, &out);
    return value_of_system_text(buffer_slice(&out));
}

static struct value gtids(const struct shown_channel *shown, const struct gtid_set *set) {
    struct buffer out = buffer_of(shown->session->frame->arena);
    gtid_set_print(set, &out);
    return value_of_system_text(buffer_slice(&out));
}

/* Formats the time as MySQL does, YYMMDD hh:mm:ss, but in UTC. */
static struct value error_time(const struct shown_channel *shown,
                               const struct channel_error *error) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    int64_t packed;
    if (error->number == 0 ||
        temporal_from_epoch_us((int64_t)error->time_s * US_PER_SECOND, &packed) != STATUS_OK)
        return text("");
    const struct value moment = value_of_temporal(VALUE_DATETIME, packed, 0);
    const char *full = arena_text(shown->session->frame->arena, value_text(&moment, memory));
    return text(
        arena_printf(shown->session->frame->arena, "%.2s%.2s%s", full + 2, full + 5, full + 8));
}

static struct value seconds_behind(const struct shown_channel *shown) {
    if (!shown->is_connected) return value_null();
    return value_of_uint(channel_lag_s(&shown->status, shown->session->server->wall_us));
}

static const char *io_state(const struct shown_channel *shown) {
    if (!shown->is_running) return "";
    return shown->is_connected ? "Waiting for source to send event" : "Connecting to source";
}

static const char *sql_state(const struct shown_channel *shown) {
    if (!shown->is_running) return "";
    return shown->is_connected && shown->status.behind_since_s != 0
               ? "Applying batch of row changes"
               : "Replica has read all relay log; waiting for more updates";
}

static const char *const until_names[] = {"None", "SQL_BEFORE_GTIDS", "SQL_AFTER_GTIDS", "Source"};

static void fill_cells(const struct shown_channel *shown, struct status_cell *cells_out) {
    const struct channel_status *status = &shown->status;
    const uint64_t *numbers = shown->channel.numbers;
    const struct status_cell cells[COLUMN_COUNT] = {
        {"Replica_IO_State", text(io_state(shown))},
        {"Source_Host", option(shown, CHANNEL_HOST)},
        {"Source_User", option(shown, CHANNEL_USER)},
        {"Source_Port", value_of_uint(numbers[CHANNEL_PORT])},
        {"Connect_Retry", value_of_uint(numbers[CHANNEL_CONNECT_RETRY_S])},
        {"Source_Log_File", text(status->read.file)},
        {"Read_Source_Log_Pos", value_of_uint(status->read.offset)},
        {"Relay_Log_File", text("")},
        {"Relay_Log_Pos", value_of_uint(0)},
        {"Relay_Source_Log_File", text(status->applied.file)},
        {"Replica_IO_Running", text(!shown->is_running    ? "No"
                                    : shown->is_connected ? "Yes"
                                                          : "Connecting")},
        {"Replica_SQL_Running", yes_or_no(shown->is_running)},
        {"Replicate_Do_DB", rule(shown, FILTER_DO_DB)},
        {"Replicate_Ignore_DB", rule(shown, FILTER_IGNORE_DB)},
        {"Replicate_Do_Table", rule(shown, FILTER_DO_TABLE)},
        {"Replicate_Ignore_Table", rule(shown, FILTER_IGNORE_TABLE)},
        {"Replicate_Wild_Do_Table", rule(shown, FILTER_WILD_DO_TABLE)},
        {"Replicate_Wild_Ignore_Table", rule(shown, FILTER_WILD_IGNORE_TABLE)},
        {"Last_Errno", value_of_uint(status->sql_error.number)},
        {"Last_Error", text(status->sql_error.text)},
        {"Skip_Counter", value_of_uint(status->applied.skip_count)},
        {"Exec_Source_Log_Pos", value_of_uint(status->applied.offset)},
        {"Relay_Log_Space", value_of_uint(0)},
        {"Until_Condition", text(until_names[MIN(numbers[CHANNEL_UNTIL], UNTIL_POSITION)])},
        {"Until_Log_File", option(shown, CHANNEL_UNTIL_FILE)},
        {"Until_Log_Pos", value_of_uint(numbers[CHANNEL_UNTIL_OFFSET])},
        {"Source_SSL_Allowed", yes_or_no(numbers[CHANNEL_SSL] != CHANNEL_SSL_OFF)},
        {"Source_SSL_CA_File", option(shown, CHANNEL_SSL_CA)},
        {"Source_SSL_CA_Path", option(shown, CHANNEL_SSL_CAPATH)},
        {"Source_SSL_Cert", option(shown, CHANNEL_SSL_CERT)},
        {"Source_SSL_Cipher", text("")},
        {"Source_SSL_Key", option(shown, CHANNEL_SSL_KEY)},
        {"Seconds_Behind_Source", seconds_behind(shown)},
        {"Source_SSL_Verify_Server_Cert", yes_or_no(numbers[CHANNEL_SSL_VERIFIES_HOST])},
        {"Last_IO_Errno", value_of_uint(status->io_error.number)},
        {"Last_IO_Error", text(status->io_error.text)},
        {"Last_SQL_Errno", value_of_uint(status->sql_error.number)},
        {"Last_SQL_Error", text(status->sql_error.text)},
        {"Replicate_Ignore_Server_Ids", text("")},
        {"Source_Server_Id", value_of_uint(status->source_id)},
        {"Source_UUID", text(status->source_uuid)},
        {"Source_Info_File", text("")},
        {"SQL_Delay", value_of_uint(0)},
        {"SQL_Remaining_Delay", value_null()},
        {"Replica_SQL_Running_State", text(sql_state(shown))},
        {"Source_Retry_Count", value_of_uint(numbers[CHANNEL_RETRY_COUNT])},
        {"Source_Bind", text("")},
        {"Last_IO_Error_Timestamp", error_time(shown, &status->io_error)},
        {"Last_SQL_Error_Timestamp", error_time(shown, &status->sql_error)},
        {"Source_SSL_Crl", option(shown, CHANNEL_SSL_CRL)},
        {"Source_SSL_Crlpath", text("")},
        {"Retrieved_Gtid_Set", gtids(shown, &status->retrieved)},
        {"Executed_Gtid_Set", shown->executed},
        {"Auto_Position", value_of_uint(!status->is_by_position)},
        {"Replicate_Rewrite_DB", rule(shown, FILTER_REWRITE_DB)},
        {"Channel_Name", value_of_system_text(shown->channel.name)},
        {"Source_TLS_Version", text("")},
        {"Source_public_key_path", option(shown, CHANNEL_PUBLIC_KEY_PATH)},
        {"Get_Source_public_key", value_of_uint(numbers[CHANNEL_GETS_PUBLIC_KEY])},
        {"Network_Namespace", text("")},
    };
    memcpy(cells_out, cells, sizeof cells);
}

/* Returns the name that the column has in SHOW SLAVE STATUS. */
static const char *old_name_of(const char *name, struct arena *arena) {
    static const char *const words[][2] = {
        {"Source_", "Master_"}, {"_Source", "_Master"}, {"Replica_", "Slave_"}};
    if (strcmp(name, "Get_Source_public_key") == 0) return "Get_master_public_key";
    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        const char *at = strstr(name, words[i][0]);
        if (at != NULL)
            return arena_printf(arena, "%.*s%s%s", (int)(at - name), name, words[i][1],
                                at + strlen(words[i][0]));
    }
    return name;
}

static void send_columns(const struct shown_channel *empty, const struct ast_show *show) {
    struct arena *arena = empty->session->frame->arena;
    struct result_column *columns = arena_array(arena, struct result_column, COLUMN_COUNT);
    struct status_cell cells[COLUMN_COUNT];
    fill_cells(empty, cells);
    for (uint32_t i = 0; i < COLUMN_COUNT; i++)
        columns[i] = (struct result_column){
            .name = slice_of_text(show->has_old_names ? old_name_of(cells[i].name, arena)
                                                      : cells[i].name),
            .type = cells[i].value.kind == VALUE_STRING
                        ? column_type_varchar(1024, COLLATION_UTF8MB3_GENERAL_CI)
                        : column_type_bigint(COLUMN_UNSIGNED)};
    answer_columns(empty->session, columns, COLUMN_COUNT);
}

/* Reads the status of shown->channel. Errors are reported. */
static enum status read_status(struct shown_channel *shown) {
    struct session *session = shown->session;
    const struct channel_status *stored = &shown->status;
    const struct replica_state state = replica_state_begin(session, session->frame->arena);
    enum status status =
        replica_state_end(&state, channel_status_read(&state, shown->channel.name, &shown->status));
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    bool is_current = stored->run == shown->channel.numbers[CHANNEL_RUN];
    shown->is_running = channel_is_running(&shown->channel, stored);
    shown->is_connected =
        shown->is_running && is_current && stored->phase == CHANNEL_CONNECTED &&
        !cluster_incarnation_is_over(session_cluster(session), stored->incarnation);
    /* START REPLICA clears the errors, even before the new run has written its status. */
    if (shown->is_running && !is_current)
        shown->status.io_error = shown->status.sql_error = (struct channel_error){0};
    return STATUS_OK;
}

static enum status send_row(struct shown_channel *shown) {
    struct session *session = shown->session;
    enum status status = read_status(shown);
    if (status != STATUS_OK) return status;
    /* The set is read after the status, so that it is final if the channel is shown as stopped. */
    struct binlog_status position;
    status = binlog_position(session, &position);
    if (status != STATUS_OK) return status;
    shown->executed = gtids(shown, &position.executed);
    struct status_cell cells[COLUMN_COUNT];
    struct value values[COLUMN_COUNT];
    fill_cells(shown, cells);
    for (uint32_t i = 0; i < COLUMN_COUNT; i++) values[i] = cells[i].value;
    return answer_row(session, values, COLUMN_COUNT);
}

enum status replica_check_channel(struct session *session, struct slice written) {
    struct arena *arena = session->frame->arena;
    const struct slice name = replica_channel_name(session, written);
    struct replica_channel channel;
    if (name.size == 0 || channel_find(session->schema, name, arena, &channel)) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_REPLICA_CHANNEL_DOES_NOT_EXIST,
                             arena_text(arena, name));
}

enum status show_replica_status(struct session *session, const struct ast_show *show) {
    struct arena *arena = session->frame->arena;
    struct shown_channel *shown = arena_new(arena, struct shown_channel);
    const struct slice name = replica_channel_name(session, show->channel);
    struct schema_cursor cursor = {0};
    enum status status = replica_check_channel(session, name);
    if (status != STATUS_OK) return status;
    *shown = (struct shown_channel){.session = session, .executed = text("")};
    send_columns(shown, show);
    while (status == STATUS_OK && channel_next(session->schema, &cursor, arena, &shown->channel))
        if (name.size == 0 || slice_equal(name, shown->channel.name)) status = send_row(shown);
    return status;
}

/* ---- performance_schema ---- */

/* As in MySQL, a time that is not known is the zero date, because tools cannot read a NULL here. */
static void put_time(struct info_row *row, uint64_t time_s) {
    const struct value zero = value_of_temporal(VALUE_DATETIME, 0, 6);
    if (time_s == 0)
        info_value(row, &zero);
    else
        info_precise_time(row, time_s * US_PER_SECOND);
}

static void put_error(struct info_row *row, const struct channel_error *error) {
    info_int(row, error->number);
    info_copy(row, slice_of_text(error->text));
    put_time(row, error->number == 0 ? 0 : error->time_s);
}

static void put_flag(struct info_row *row, uint64_t flag) {
    info_literal(row, flag != 0 ? "YES" : "NO");
}

static enum status connection_emit(struct info_row *row, const struct shown_channel *shown) {
    const struct channel_status *status = &shown->status;
    const struct value received = gtids(shown, &status->retrieved);
    info_text(row, shown->channel.name);
    info_literal(row, "");
    info_copy(row, slice_of_text(status->source_uuid));
    info_null(row);
    info_literal(row, !shown->is_running ? "OFF" : shown->is_connected ? "ON" : "CONNECTING");
    info_uint(row, status->heartbeat_count);
    put_time(row, status->heartbeat_s);
    info_text(row, value_slice(&received));
    put_error(row, &status->io_error);
    /* No transaction is queued, because there is no relay log. */
    info_literal(row, "");
    for (uint32_t i = 0; i < 4; i++) put_time(row, 0);
    info_literal(row, "");
    for (uint32_t i = 0; i < 3; i++) put_time(row, 0);
    return info_emit(row);
}

static enum status source_emit(struct info_row *row, const struct shown_channel *shown) {
    const struct slice *texts = shown->channel.texts;
    const uint64_t *numbers = shown->channel.numbers;
    info_text(row, shown->channel.name);
    info_text(row, texts[CHANNEL_HOST]);
    info_uint(row, numbers[CHANNEL_PORT]);
    info_text(row, texts[CHANNEL_USER]);
    info_literal(row, "");
    info_literal(row, shown->status.is_by_position ? "0" : "1");
    put_flag(row, numbers[CHANNEL_SSL] != CHANNEL_SSL_OFF);
    info_text(row, texts[CHANNEL_SSL_CA]);
    info_text(row, texts[CHANNEL_SSL_CAPATH]);
    info_text(row, texts[CHANNEL_SSL_CERT]);
    info_literal(row, "");
    info_text(row, texts[CHANNEL_SSL_KEY]);
    put_flag(row, numbers[CHANNEL_SSL_VERIFIES_HOST]);
    info_text(row, texts[CHANNEL_SSL_CRL]);
    info_literal(row, "");
    info_uint(row, numbers[CHANNEL_CONNECT_RETRY_S]);
    info_uint(row, numbers[CHANNEL_RETRY_COUNT]);
    info_double(row, (double)numbers[CHANNEL_HEARTBEAT_MS] / 1000);
    info_literal(row, "");
    info_text(row, texts[CHANNEL_PUBLIC_KEY_PATH]);
    put_flag(row, numbers[CHANNEL_GETS_PUBLIC_KEY]);
    info_literal(row, "");
    info_literal(row, "uncompressed");
    info_uint(row, 3); /* MySQL's default level of zstd. */
    info_null(row);
    info_literal(row, "0");
    info_literal(row, shown->status.is_by_position ? "0" : "1");
    return info_emit(row);
}

static enum status applier_emit(struct info_row *row, const struct shown_channel *shown) {
    info_text(row, shown->channel.name);
    info_literal(row, shown->is_running ? "ON" : "OFF");
    info_null(row);
    info_uint(row, shown->status.retry_count);
    return info_emit(row);
}

static enum status applier_options_emit(struct info_row *row, const struct shown_channel *shown) {
    info_text(row, shown->channel.name);
    info_uint(row, 0);
    info_null(row);
    info_literal(row, "YES");
    info_literal(row, "OFF");
    info_literal(row, "OFF");
    info_null(row);
    return info_emit(row);
}

static enum status worker_emit(struct info_row *row, const struct shown_channel *shown) {
    const struct channel_status *status = &shown->status;
    info_text(row, shown->channel.name);
    info_uint(row, 0); /* MySQL gives this WORKER_ID to an applier that has a single thread. */
    info_null(row);
    info_literal(row, shown->is_running ? "ON" : "OFF");
    put_error(row, &status->sql_error);
    info_null(row); /* LAST_APPLIED_TRANSACTION, which has four times. */
    for (uint32_t i = 0; i < 4; i++) put_time(row, 0);
    info_null(row); /* APPLYING_TRANSACTION, of whose three times only the second is stored. */
    put_time(row, 0);
    put_time(row, shown->is_connected ? status->behind_since_s : 0);
    put_time(row, 0);
    info_nulls(row, row->count - row->at);
    return info_emit(row);
}

static enum status emit(struct info_row *row, const struct shown_channel *shown) {
    const struct slice table = row->definition->name;
    if (slice_is_word(table, "replication_connection_status")) return connection_emit(row, shown);
    if (slice_is_word(table, "replication_connection_configuration"))
        return source_emit(row, shown);
    if (slice_is_word(table, "replication_applier_status")) return applier_emit(row, shown);
    if (slice_is_word(table, "replication_applier_configuration"))
        return applier_options_emit(row, shown);
    return worker_emit(row, shown);
}

enum status replica_channel_rows(struct info_row *row) {
    struct shown_channel *shown = arena_new(row->arena, struct shown_channel);
    struct session *session = shown->session = row->session;
    struct schema_cursor cursor = {0};
    /* An error's text can quote a row, so this needs the privilege of SHOW REPLICA STATUS. */
    enum status status =
        privilege_check_global(session, PRIVILEGE(REPLICATION_CLIENT) | PRIVILEGE(SUPER));
    while (status == STATUS_OK &&
           channel_next(session->schema, &cursor, row->arena, &shown->channel)) {
        status = read_status(shown);
        if (status == STATUS_OK) status = emit(row, shown);
    }
    return status;
}

/* ---- SOURCE_POS_WAIT ---- */

#define POLL_US_MIN 1000
#define POLL_US_MAX 50000

static struct slice argument_text(struct session *session, const struct value *value) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    if (value_is_null(value)) return SLICE_EMPTY;
    return value->kind == VALUE_STRING
               ? value_slice(value)
               : arena_copy(session->frame->arena, value_text(value, memory));
}

static double argument_number(const struct waiting_call *call, uint32_t place) {
    double number = 0;
    if (place < call->arg_count && !value_is_null(&call->args[place]))
        (void)!value_to_double(&call->args[place], &number);
    return number;
}

/* Sets *out to 0 if the channel has reached the goal, to -1 if it still may, and to NULL if it is
 * not running. The statement's own dictionary would not show a later STOP REPLICA. */
static enum status position_test(struct session *session, struct slice name,
                                 const struct source_position *goal, struct value *out) {
    const struct schema *newest = schema_current(session_cluster(session));
    frame_push(session);
    frame_take_arena(session);
    struct arena *arena = session->frame->arena;
    struct shown_channel *shown = arena_new(arena, struct shown_channel);
    shown->session = session;
    enum status status =
        channel_find(newest != NULL ? newest : session->schema, name, arena, &shown->channel)
            ? read_status(shown)
            : STATUS_OK;
    *out = position_has_reached(&shown->status.applied, goal) ? value_of_int(0)
           : shown->is_running                                ? value_of_int(-1)
                                                              : value_null();
    frame_pop(session);
    return status;
}

enum status replica_wait_for_position(struct session *session, const struct waiting_call *call,
                                      struct value *out) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct waiter *waiter = session->waiter;
    const struct slice file = argument_text(session, &call->args[0]);
    const double offset = argument_number(call, 1), seconds = argument_number(call, 2);
    struct replica_channel channel = {0}, other;
    struct schema_cursor cursor = {0};
    *out = value_null();
    if (!position_is_file(file)) return STATUS_OK;
    if (seconds < 0) return diagnostics_error(diagnostics, ER_WRONG_ARGUMENTS, "SOURCE_POS_WAIT.");
    if (call->arg_count == 4)
        channel.name = replica_channel_name(session, argument_text(session, &call->args[3]));
    else if (channel_next(session->schema, &cursor, session->frame->arena, &channel) &&
             channel_next(session->schema, &cursor, session->frame->arena, &other))
        return diagnostics_error(diagnostics, ER_REPLICA_MULTIPLE_CHANNELS_CMD);
    const struct source_position goal =
        position_of(file, offset < 0 ? 0 : (uint64_t)MIN(offset, 1e18));
    const uint64_t until_us =
        seconds > 0 ? waiter->now_us + (uint64_t)(MIN(seconds, 1e9) * 1e6) : UINT64_MAX;
    const enum status noted = session_note_side_effect(session);
    if (noted != STATUS_OK) return noted;
    for (uint64_t poll_us = POLL_US_MIN;;
         poll_us = backoff_next(poll_us, POLL_US_MIN, POLL_US_MAX)) {
        enum status status = position_test(session, channel.name, &goal, out);
        if (status != STATUS_OK || value_is_null(out) || out->i == 0 || waiter->now_us >= until_us)
            return status;
        if (cluster_wait_change(session_cluster(session), waiter, WAIT_BINLOG,
                                MIN(until_us, waiter->now_us + poll_us)) != STATUS_OK)
            return diagnostics_status(diagnostics, STATUS_CANCELLED);
    }
}
