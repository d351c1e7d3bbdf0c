/* info_server.c: the virtual tables of character sets, engines, keywords and connections. */
#include "row/text/collation.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/sql_peer.h"
#include "sql/common/redact.h"
#include "sql/expr/full_text.h"
#include "sql/parse/keyword.h"

enum status info_character_sets(struct info_row *row) {
    enum status status = STATUS_OK;
    for (uint8_t i = 0; i < CHARSET_COUNT && status == STATUS_OK; i++) {
        const struct charset *charset = charset_find(i);
        info_literal(row, charset->name);
        info_literal(row, collation_find(charset->collation_default)->name);
        info_literal(row, charset->description);
        info_uint(row, charset->bytes_per_char_max);
        status = info_emit(row);
    }
    return status;
}

enum status info_collations(struct info_row *row) {
    const struct collation *collation;
    enum status status = STATUS_OK;
    for (size_t i = 0; status == STATUS_OK && (collation = collation_at(i)) != NULL; i++) {
        info_literal(row, collation->name);
        info_literal(row, collation_charset(collation->id)->name);
        info_uint(row, collation->id);
        info_literal(row, collation->is_default ? "Yes" : "");
        info_literal(row, "Yes");
        info_uint(row, collation->order == COLLATION_ORDER_DUCET && collation->pad_space ? 8
                       : collation->order == COLLATION_ORDER_DUCET                       ? 0
                                                                                         : 1);
        info_literal(row, collation->pad_space ? "PAD SPACE" : "NO PAD");
        status = info_emit(row);
    }
    return status;
}

enum status info_collation_applicability(struct info_row *row) {
    const struct collation *collation;
    enum status status = STATUS_OK;
    for (size_t i = 0; status == STATUS_OK && (collation = collation_at(i)) != NULL; i++) {
        info_literal(row, collation->name);
        info_literal(row, collation_charset(collation->id)->name);
        status = info_emit(row);
    }
    return status;
}

/* Lists one engine under the name InnoDB, because ORMs look for it and Tessera's tables behave like
 * its tables. */
enum status info_engines(struct info_row *row) {
    info_literal(row, "InnoDB");
    info_literal(row, "DEFAULT");
    info_literal(row, "Tessera: sharded, replicated rows in memory, with transactions");
    info_literal(row, "YES"); /* Transactions */
    info_literal(row, "YES"); /* XA */
    info_literal(row, "YES"); /* Savepoints */
    return info_emit(row);
}

enum status info_keywords(struct info_row *row) {
    size_t count;
    const struct keyword *keywords = keyword_list(&count);
    enum status status = STATUS_OK;
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        if (keywords[i].class == KEYWORD_FUNCTION) continue;
        info_text(row, slice_of(keywords[i].text, keywords[i].size));
        info_int(row, keywords[i].class == KEYWORD_RESERVED);
        status = info_emit(row);
    }
    return status;
}

enum status info_stop_words(struct info_row *row) {
    struct slice rest = slice_of_text(full_text_stop_words);
    enum status status = STATUS_OK;
    while (rest.size > 0 && status == STATUS_OK) {
        rest = slice_part(rest, 1, rest.size); /* A space precedes each word. */
        const uint8_t *end = memchr(rest.data, ' ', rest.size);
        size_t size = end == NULL ? rest.size : (size_t)(end - rest.data);
        info_text(row, slice_part(rest, 0, size));
        rest = slice_part(rest, size, rest.size);
        status = info_emit(row);
    }
    return status;
}

/* ---- the process list of all SQL daemons ---- */

/* The length of the process list's column INFO, which shows a connection's statement. Longer
 * statements are cut before they are searched for passwords to hide. */
#define OWN_INFO_BYTES_MAX 65535
#define INFO_BYTES_MAX     (64 * KIB) /* The limit on INFO for the connections of other daemons. */
/* Once the encoded process list of one SQL daemon has this size, its further connections are listed
 * without their statement text (INFO). */
#define TEXTS_BYTES_MAX (16 * MIB)

enum { CONNECTION_VALUES = 8 };

static const char *command_name(const struct session *session) {
    switch (session->command->kind) {
    case COMMAND_SLEEPS: return "Sleep";
    case COMMAND_QUERY: return "Query";
    case COMMAND_PREPARE: return "Prepare";
    case COMMAND_EXECUTE: return "Execute";
    }
    UNREACHABLE();
}

static struct value text_or_null(struct slice text) {
    return text.size == 0 ? value_null() : value_of_string(text, COLLATION_UTF8MB3_GENERAL_CI);
}

static const char *state_name(const struct session *session, const struct lock_waiters *waiters) {
    if (session->command->kind == COMMAND_SLEEPS) return "";
    if (session->wait_state != NULL) return session->wait_state;
    switch (lock_waiters_find(waiters, session->waiter)) {
    case LOCK_WAIT_NONE: return "executing";
    case LOCK_WAIT_RELEASE: return "Waiting for row lock release";
    case LOCK_WAIT_HOLDER: return "Waiting for row lock";
    }
    UNREACHABLE();
}

static void connection_encode(const struct session *session, const char *state,
                              size_t info_bytes_max, struct buffer *out) {
    uint64_t since_us = session->command->since_wall_us;
    struct slice info = session->command->text;
    info = redact_passwords(slice_part(info, 0, info_bytes_max), out->arena);
    const struct value values[CONNECTION_VALUES] = {
        value_of_uint(session->id),
        value_of_string(session->identity->user, COLLATION_UTF8MB3_GENERAL_CI),
        value_of_string(session->identity->host, COLLATION_UTF8MB3_GENERAL_CI),
        text_or_null(session_database(session)),
        text_or_null(slice_of_text(command_name(session))),
        value_of_int((int64_t)(session->server->wall_us - since_us) / 1000000),
        value_of_string(slice_of_text(state), COLLATION_UTF8MB3_GENERAL_CI),
        text_or_null(info)};
    for (size_t i = 0; i < CONNECTION_VALUES; i++) value_encode(&values[i], out);
}

static void connections_encode(const struct sql_server *server, const struct viewer *viewer,
                               struct slice lock_waits, size_t info_bytes_max, struct buffer *out) {
    struct lock_waiters *waiters =
        lock_waiters_open(server->options.cluster, lock_waits, out->arena);
    LIST_EACH(link, &server->sessions) {
        const struct session *session = CONTAINER_OF(link, struct session, link);
        const struct account_name *account = &session->identity->account;
        bool is_own = slice_equal(account->user, viewer->account.user) &&
                      slice_equal(account->host, viewer->account.host);
        if (!viewer->sees_all && !is_own) continue;
        size_t room = buffer_slice(out).size < TEXTS_BYTES_MAX ? info_bytes_max : 0;
        connection_encode(session, state_name(session, waiters), room, out);
    }
    lock_waiters_close(waiters);
}

void viewer_encode(const struct viewer *viewer, struct buffer *out) {
    const struct value values[] = {value_of_string(viewer->account.user, COLLATION_BINARY),
                                   value_of_string(viewer->account.host, COLLATION_BINARY),
                                   value_of_uint(viewer->sees_all)};
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) value_encode(&values[i], out);
}

void connections_answer(const struct sql_server *server, struct reader *question,
                        struct buffer *out) {
    struct value values[3];
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) values[i] = value_decode(question, out->arena);
    if (question->failed) return;
    const struct viewer viewer = {{sql_peer_text(&values[0]), sql_peer_text(&values[1])},
                                  values[2].u != 0};
    struct slice lock_waits = reader_take(question, reader_left(question));
    connections_encode(server, &viewer, lock_waits, INFO_BYTES_MAX, out);
}

static enum status emit_connections(struct info_row *row, struct slice text) {
    struct reader reader = reader_of(text);
    enum status status = STATUS_OK;
    while (reader_left(&reader) > 0 && status == STATUS_OK) {
        for (uint32_t i = 0; i < CONNECTION_VALUES; i++) {
            struct value value = value_decode(&reader, row->arena);
            info_value(row, &value);
        }
        status = info_emit(row);
    }
    return status;
}

/* The list is encoded before any row is sent, because sending may wait, and sessions may end
 * meanwhile. */
enum status info_processlist(struct info_row *row) {
    struct session *self = row->session;
    bool sees_all = (privilege_global(self) & PRIVILEGE(PROCESS)) != 0;
    const struct viewer viewer = {principal_owner(session_principal(self)), sees_all};
    struct buffer own = buffer_of(row->arena), question = buffer_of(row->arena);
    struct peer_query_answers answers;
    struct slice lock_waits;
    enum status status =
        cluster_lock_waits(session_cluster(self), self->waiter, row->arena, &lock_waits);
    if (status != STATUS_OK) return status;
    connections_encode(self->server, &viewer, lock_waits, OWN_INFO_BYTES_MAX, &own);
    viewer_encode(&viewer, &question);
    buffer_append(&question, lock_waits);
    status = sql_peers_query(self, SQL_PEER_CONNECTIONS, buffer_slice(&question), &answers);
    if (status == STATUS_OK) status = emit_connections(row, buffer_slice(&own));
    for (uint32_t i = 0; i < answers.count && status == STATUS_OK; i++)
        status = emit_connections(row, answers.items[i].text);
    return status;
}
