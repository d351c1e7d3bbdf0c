/* consumer.c: the registry behind SHOW REPLICAS, and the end of a consumer's abandoned dumps.
 *
 * A consumer that has lost its connection silently connects again, possibly to another SQL daemon.
 * Its earlier dump would linger until TCP gives up. As in MySQL, a new dump therefore ends those
 * with the same @replica_uuid, or with the same server id if the consumer has no UUID. Unlike in
 * MySQL, it ends only dumps of the same account, so that no account can disconnect another.
 */
#include "sql/catalog/consumer.h"

#include "binlog/format/gtid.h"
#include "cluster/rpc/sql_peer.h"
#include "row/text/collation.h"
#include "sql/catalog/sql_peer.h"
#include "sql/session/user_variable.h"

#define HOST_BYTES_MAX 255

struct consumer {
    uint32_t server_id;
    uint32_t file; /* The binlog file that its dump reads, or 0. */
    uint16_t port;
    uint8_t host_size, uuid_size;
    bool is_registered, is_superseded;
    char host[HOST_BYTES_MAX], uuid[GTID_UUID_TEXT_BYTES];
};

static struct value text_value(const char *text, size_t size) {
    return value_of_system_text(slice_of(text, size));
}

struct value consumer_variable(struct session *session, const char *name, const char *old_name) {
    struct value value;
    if (user_variable_get(session, slice_of_text(name), &value) == STATUS_OK &&
        !value_is_null(&value))
        return value;
    return user_variable_get(session, slice_of_text(old_name), &value) == STATUS_OK ? value
                                                                                    : value_null();
}

static uint8_t copy_cut(char *to, size_t capacity, struct slice text) {
    const size_t size = MIN(text.size, capacity);
    if (size > 0) memcpy(to, text.data, size);
    return (uint8_t)size;
}

static struct consumer *consumer_identify(struct session *session, uint32_t server_id) {
    if (session->consumer == NULL)
        session->consumer = arena_new(&session->state_arena, struct consumer);
    struct consumer *consumer = session->consumer;
    const struct value uuid = consumer_variable(session, "replica_uuid", "slave_uuid");
    consumer->server_id = server_id;
    consumer->uuid_size = copy_cut(consumer->uuid, sizeof consumer->uuid, sql_peer_text(&uuid));
    return consumer;
}

void consumer_register(struct session *session, const struct replica_report *report) {
    struct consumer *consumer = consumer_identify(session, report->server_id);
    consumer->is_registered = true;
    consumer->port = report->port;
    consumer->host_size = copy_cut(consumer->host, sizeof consumer->host, report->host);
}

/* ---- SHOW REPLICAS ---- */

void consumers_answer(const struct sql_server *server, struct buffer *out) {
    LIST_EACH(link, &server->sessions) {
        const struct consumer *consumer = CONTAINER_OF(link, struct session, link)->consumer;
        if (consumer == NULL || !consumer->is_registered || consumer->is_superseded) continue;
        const struct value values[CONSUMER_VALUES] = {
            value_of_uint(consumer->server_id), text_value(consumer->host, consumer->host_size),
            value_of_uint(consumer->port), text_value(consumer->uuid, consumer->uuid_size)};
        for (size_t i = 0; i < CONSUMER_VALUES; i++) value_encode(&values[i], out);
    }
}

enum status consumers_list(struct session *session, struct slice *values_out) {
    struct buffer values = buffer_of(session->frame->arena);
    struct peer_query_answers answers;
    enum status status = sql_peers_query(session, SQL_PEER_REPLICAS, SLICE_EMPTY, &answers);
    if (status != STATUS_OK) return status;
    consumers_answer(session->server, &values);
    for (uint32_t i = 0; i < answers.count; i++) buffer_append(&values, answers.items[i].text);
    *values_out = buffer_slice(&values);
    return STATUS_OK;
}

/* ---- files in use ---- */

void consumer_enter_file(struct session *session, uint32_t file) { session->consumer->file = file; }

static uint32_t oldest_file_here(const struct sql_server *server) {
    uint32_t file = UINT32_MAX;
    LIST_EACH(link, &server->sessions) {
        const struct consumer *consumer = CONTAINER_OF(link, struct session, link)->consumer;
        if (consumer != NULL && consumer->file != 0) file = MIN(file, consumer->file);
    }
    return file;
}

void consumers_file_answer(const struct sql_server *server, struct buffer *out) {
    const struct value file = value_of_uint(oldest_file_here(server));
    value_encode(&file, out);
}

enum status consumers_oldest_file(struct session *session, uint32_t *file_out) {
    struct peer_query_answers answers;
    const enum status status =
        sql_peers_query(session, SQL_PEER_BINLOG_FILE, SLICE_EMPTY, &answers);
    if (status != STATUS_OK) return status;
    (void)sql_peers_warn(session, &answers);
    *file_out = oldest_file_here(session->server);
    for (uint32_t i = 0; i < answers.count; i++) {
        struct reader reader = reader_of(answers.items[i].text);
        const struct value file = value_decode(&reader, session->frame->arena);
        if (!reader.failed && file.u != 0) *file_out = (uint32_t)MIN(file.u, (uint64_t)*file_out);
    }
    return STATUS_OK;
}

/* ---- abandoned dumps ---- */

bool session_is_dumping(const struct session *session) {
    return session->command->kind == COMMAND_DUMPS ||
           session->command->kind == COMMAND_DUMPS_BY_GTID;
}

/* Appends bytes that are equal for two sessions exactly if they belong to the same consumer. */
static void identity_encode(const struct session *session, struct buffer *out) {
    const struct consumer *consumer = session->consumer;
    const struct account_name *account = &session->identity->account;
    const struct value values[] = {value_of_binary(account->user), value_of_binary(account->host),
                                   consumer->uuid_size > 0
                                       ? text_value(consumer->uuid, consumer->uuid_size)
                                       : value_of_uint(consumer->server_id)};
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) value_encode(&values[i], out);
}

/* The question is the connection id of the new dump, and then the consumer's identity. */
void consumers_supersede_answer(struct sql_server *server, struct reader *question,
                                struct arena *arena) {
    const uint64_t new_id = value_decode(question, arena).u;
    const struct slice wanted = reader_take(question, reader_left(question));
    if (question->failed) return;
    LIST_EACH(link, &server->sessions) {
        struct session *session = CONTAINER_OF(link, struct session, link);
        if (session->id == new_id || session->consumer == NULL || !session_is_dumping(session))
            continue;
        struct buffer identity = buffer_of(arena);
        identity_encode(session, &identity);
        if (!slice_equal(buffer_slice(&identity), wanted)) continue;
        session->consumer->is_superseded = true;
        waiter_cancel(session->waiter, CANCEL_QUERY);
    }
}

enum status consumer_begin_dump(struct session *session, uint32_t server_id) {
    const struct consumer *consumer = consumer_identify(session, server_id);
    /* Any number of mysqlbinlog processes may read at once, and all have the server id 0. */
    if (consumer->uuid_size == 0 && server_id == 0) return STATUS_OK;
    struct arena *arena = session->frame->arena;
    struct buffer question = buffer_of(arena);
    const struct value id = value_of_uint(session->id);
    value_encode(&id, &question);
    identity_encode(session, &question);
    struct reader reader = reader_of(buffer_slice(&question));
    consumers_supersede_answer(session->server, &reader, arena);
    struct peer_query_answers answers;
    return sql_peers_query(session, SQL_PEER_SUPERSEDE, buffer_slice(&question), &answers);
}

bool consumer_is_superseded(const struct session *session) {
    return session->consumer != NULL && session->consumer->is_superseded;
}
