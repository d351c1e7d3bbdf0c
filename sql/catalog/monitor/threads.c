/* threads.c: the tables of performance_schema that describe each session.
 *
 * They are threads, processlist, the connection attributes and the user variables. A session's
 * thread id is its connection id. An account without PROCESS sees only its own sessions.
 */
#include "sql/catalog/monitor/threads.h"

#include "base/text.h"
#include "base/utf8.h"
#include "row/text/collation.h"
#include "sql/catalog/monitor/session_rows.h"
#include "sql/catalog/privilege.h"
#include "sql/common/redact.h"
#include "sql/session/user_variable.h"

#define ATTRIBUTE_NAME_BYTES_MAX  32
#define KNOWN_THREADS_AGE_US_MAX  1000000
#define ATTRIBUTE_VALUE_BYTES_MAX 1024
#define VARIABLE_BYTES_MAX        (64 * KIB) /* A longer value of a user variable is cut. */

static void sessions_list(struct session_list *list,
                          void (*add)(struct session_list *, const struct session *)) {
    LIST_EACH(link, &list->server->sessions) {
        const struct session *session = CONTAINER_OF(link, struct session, link);
        if (!session_list_has_room(list)) return;
        if (viewer_sees(&list->viewer, session)) add(list, session);
    }
}

/* Emits rows that have exactly the table's columns. */
static enum status emit_session_rows(struct info_row *row, enum session_subject subject,
                                     struct viewer viewer) {
    const struct session_rows_query query = {subject, row->count, viewer};
    struct session_rows rows;
    enum status status = session_rows_collect(row->session, &query, &rows);
    for (uint32_t i = 0; i < rows.count && status == STATUS_OK; i++) {
        for (uint32_t at = 0; at < row->count; at++) info_value(row, &rows.items[i][at]);
        status = info_emit(row);
    }
    return status;
}

/* ---- processlist and threads ---- */

enum status processes_visit(struct session *session,
                            enum status (*visit)(void *context, const struct value *),
                            void *context) {
    struct value values[PROCESS_COLUMN_COUNT];
    struct info_row row = {.session = session,
                           .arena = session->frame->arena,
                           .emit = visit,
                           .to = context,
                           .columns = UINT64_MAX,
                           .values = values,
                           .count = PROCESS_COLUMN_COUNT};
    return info_processlist(&row);
}

static enum status emit_process(void *context, const struct value *process) {
    struct info_row *row = context;
    for (uint32_t i = 0; i < PROCESS_COLUMN_COUNT; i++) info_value(row, &process[i]);
    info_literal(row, "PRIMARY");
    return info_emit(row);
}

enum status info_performance_processlist(struct info_row *row) {
    return processes_visit(row->session, emit_process, row);
}

/* The values of a row of SUBJECT_THREADS. */
enum thread_value { THREAD_ID, THREAD_NAME, THREAD_TRANSPORT, THREAD_BYTES, THREAD_VALUE_COUNT };

static const char *thread_name(const struct session *session) {
    if (session->identity->transport != NULL) return "thread/sql/one_connection";
    if (session->is_applier) return "thread/sql/replica_sql";
    return session->identity->host.size > 0 ? "thread/sql/event_worker"
                                            : "thread/tessera/expiry_purge";
}

static void add_thread(struct session_list *list, const struct session *session) {
    const char *transport = session->identity->transport;
    const struct value values[THREAD_VALUE_COUNT] = {
        value_of_uint(session->id), session_row_text(slice_of_text(thread_name(session))),
        session_row_text(transport == NULL ? SLICE_EMPTY : slice_of_text(transport)),
        value_of_uint(session->memory.meter->used_bytes)};
    session_row_encode(values, THREAD_VALUE_COUNT, list->out);
}

void threads_list(struct session_list *list) { sessions_list(list, add_thread); }

static enum status known_threads_renew(struct session *session) {
    const struct session_rows_query query = {SUBJECT_THREADS, THREAD_ID + 1, {.sees_all = true}};
    const struct arena_mark mark = arena_mark(session->frame->arena);
    struct session_rows rows;
    enum status status = session_rows_collect(session, &query, &rows);
    if (status != STATUS_OK) return status;
    if (session->known_threads.source != NULL) map_close(&session->known_threads);
    map_open(&session->known_threads, session_source(session));
    for (uint32_t i = 0; i < rows.count; i++)
        map_put(&session->known_threads, session_row_number(&rows.items[i][THREAD_ID]), session);
    session->known_threads_wall_us = session->server->wall_us;
    arena_release(session->frame->arena, &mark);
    return STATUS_OK;
}

enum status threads_find(struct session *session, uint64_t connection_id, struct value *out) {
    *out = value_of_int((int64_t)connection_id);
    if (map_find(&session->server->sessions_by_id, connection_id) != NULL) return STATUS_OK;
    /* A statement may call the function for each row, so it reuses the list for a while. */
    const bool is_recent =
        session->known_threads_wall_us >= session->command->since_wall_us &&
        session->server->wall_us - session->known_threads_wall_us < KNOWN_THREADS_AGE_US_MAX;
    const enum status status = is_recent ? STATUS_OK : known_threads_renew(session);
    if (status == STATUS_CANCELLED) return diagnostics_status(session->frame->diagnostics, status);
    if (status == STATUS_OK && map_find(&session->known_threads, connection_id) == NULL)
        *out = value_null();
    return status;
}

struct thread_join {
    struct info_row *row;
    struct map by_id; /* Maps a connection id to a pointer to its row of SUBJECT_THREADS. */
};

static enum status emit_thread(void *context, const struct value *process) {
    struct thread_join *join = context;
    struct info_row *row = join->row;
    /* A session that has just begun has no such row. */
    const struct value absent[THREAD_VALUE_COUNT] = {
        value_null(), session_row_text(SLICE_LITERAL("thread/sql/one_connection")), value_null(),
        value_null()};
    const struct value *const *found = map_find(&join->by_id, process[PROCESS_ID].u);
    const struct value *thread = found != NULL ? *found : absent;
    info_value(row, &process[PROCESS_ID]);
    info_text(row, sql_peer_text(&thread[THREAD_NAME]));
    info_literal(row, "FOREGROUND");
    for (uint32_t i = 0; i < PROCESS_COLUMN_COUNT; i++) info_value(row, &process[i]);
    info_nulls(row, 2);       /* PARENT_THREAD_ID and ROLE */
    info_literal(row, "YES"); /* INSTRUMENTED */
    info_literal(row, "YES"); /* HISTORY */
    info_value(row, &thread[THREAD_TRANSPORT]);
    info_nulls(row, 2); /* THREAD_OS_ID and RESOURCE_GROUP */
    info_literal(row, "PRIMARY");
    info_value(row, &thread[THREAD_BYTES]);
    info_null(row); /* MAX_CONTROLLED_MEMORY */
    info_value(row, &thread[THREAD_BYTES]);
    info_null(row); /* MAX_TOTAL_MEMORY */
    info_literal(row, "NO");
    return info_emit(row);
}

enum status info_threads(struct info_row *row) {
    const struct session_rows_query query = {SUBJECT_THREADS, THREAD_VALUE_COUNT,
                                             viewer_of(row->session)};
    struct thread_join join = {.row = row};
    struct session_rows rows;
    enum status status = session_rows_collect(row->session, &query, &rows);
    if (status != STATUS_OK) return status;
    map_open(&join.by_id, session_source(row->session));
    for (uint32_t i = 0; i < rows.count; i++)
        map_put(&join.by_id, session_row_number(&rows.items[i][THREAD_ID]), &rows.items[i]);
    status = processes_visit(row->session, emit_thread, &join);
    map_close(&join.by_id);
    return status;
}

/* ---- connection attributes ---- */

/* Reads a length-encoded string of the MySQL protocol, and returns its valid beginning. */
static struct slice attribute_text(struct reader *reader, size_t bytes_max) {
    uint64_t size = reader_u8(reader);
    if (size == 0xfc)
        size = reader_u16(reader);
    else if (size == 0xfd)
        size = reader_u24(reader);
    else if (size == 0xfe)
        size = reader_u64(reader);
    const struct slice text = slice_part(reader_take(reader, size), 0, bytes_max);
    return slice_part(text, 0, utf8_valid_size(text));
}

static struct slice attribute_find(const struct session *session, struct slice wanted) {
    struct reader reader = reader_of(session->identity->attributes);
    while (reader_left(&reader) > 0 && !reader.failed) {
        const struct slice name = attribute_text(&reader, ATTRIBUTE_NAME_BYTES_MAX);
        const struct slice text = attribute_text(&reader, ATTRIBUTE_VALUE_BYTES_MAX);
        if (slice_equal(name, wanted)) return text;
    }
    return SLICE_EMPTY;
}

bool session_is_dump_program(const struct session *session) {
    static const char *const names[] = {"mysqldump", "mariadb-dump", "mydumper", "mysqlsh"};
    const struct slice program = attribute_find(session, SLICE_LITERAL("program_name"));
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (slice_is_word(program, names[i])) return true;
    return false;
}

/* The protocol has no capability flag for the type, and older drivers fail on its code. Oracle's
 * connectors have it from their version 9 on. Only MariaDB has had a "libmysql" of version 10. */
bool session_knows_vectors(const struct session *session) {
    const enum vector_type chosen = session->settings->vector_type;
    if (chosen != VECTOR_TYPE_AUTO) return chosen == VECTOR_TYPE_VECTOR;
    const struct slice name = attribute_find(session, SLICE_LITERAL("_client_name"));
    if (!slice_is_word(name, "libmysql") &&
        !(text_mentions(name, "mysql") && text_mentions(name, "connector")))
        return false;
    const struct slice version = attribute_find(session, SLICE_LITERAL("_client_version"));
    size_t size = 0;
    uint64_t major;
    while (size < version.size && version.data[size] != '.') size++;
    return text_parse_u64(slice_part(version, 0, size), &major) == STATUS_OK && major >= 9 &&
           major != 10;
}

static void add_attributes(struct session_list *list, const struct session *session) {
    struct reader reader = reader_of(session->identity->attributes);
    for (int64_t position = 0; reader_left(&reader) > 0; position++) {
        const struct slice name = attribute_text(&reader, ATTRIBUTE_NAME_BYTES_MAX);
        const struct slice text = attribute_text(&reader, ATTRIBUTE_VALUE_BYTES_MAX);
        const struct value values[] = {value_of_uint(session->id), value_of_system_text(name),
                                       session_row_text(text), value_of_int(position)};
        if (!reader.failed) session_row_encode(values, ARRAY_COUNT(values), list->out);
    }
}

void connect_attributes_list(struct session_list *list) { sessions_list(list, add_attributes); }

enum status info_connect_attributes(struct info_row *row) {
    return emit_session_rows(row, SUBJECT_ATTRIBUTES, viewer_of(row->session));
}

enum status info_account_connect_attributes(struct info_row *row) {
    const struct viewer viewer = {viewer_of(row->session).account, false};
    return emit_session_rows(row, SUBJECT_ATTRIBUTES, viewer);
}

/* ---- user variables ---- */

static void add_variables(struct session_list *list, const struct session *session) {
    struct slice name;
    struct value value;
    for (uint32_t cursor = 0; user_variable_next(session, &cursor, &name, &value);) {
        if (!session_list_has_room(list)) return;
        uint8_t memory[VALUE_TEXT_BYTES_MAX];
        /* A variable may hold a statement for PREPARE. */
        const struct slice text = redact_passwords(
            slice_part(value_text(&value, memory), 0, VARIABLE_BYTES_MAX), list->out->arena);
        const struct value values[] = {value_of_uint(session->id), value_of_system_text(name),
                                       value_is_null(&value) ? value : value_of_binary(text)};
        session_row_encode(values, ARRAY_COUNT(values), list->out);
    }
}

void user_variables_list(struct session_list *list) { sessions_list(list, add_variables); }

enum status info_user_variables(struct info_row *row) {
    struct viewer viewer = viewer_of(row->session);
    /* The variables of other accounts may hold rows of any table. */
    if ((privilege_global(row->session) & PRIVILEGE(SELECT)) == 0) viewer.sees_all = false;
    return emit_session_rows(row, SUBJECT_VARIABLES, viewer);
}
