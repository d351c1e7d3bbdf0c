/* binlog_statement.c: passes DDL statements to the stream nodes, which write the binlog (S5).
 *
 * A stream node sees nothing of the controller but the dictionary's rows in the system shard's log.
 * A statement reaches it under the key stream/statement, in the decision that makes the statement's
 * effect visible. Until then the statement waits under the key logged/NONCE:
 *
 *     | u8 enum logged_state | the field `logged` of the request (wire/meta.h) |
 *
 *   (BINLOG-STATEMENT-1) A statement is published once. The waiting pair is written even while the
 *       binlog is off, because it may be turned on before a job ends.
 */
#include "meta/state/state.h"
#include "row/table/dictionary_table.h"

enum logged_state { LOGGED_WAITING = 1, LOGGED_PUBLISHED = 2 };

struct logged {
    uint8_t state; /* An enum logged_state, or 0 if the request has no binlog event. */
    struct slice event, undo, finish;
};

static struct slice logged_key(struct decision *decision, uint64_t nonce) {
    struct buffer key = buffer_of(decision->arena);
    buffer_append(&key, SLICE_LITERAL("logged/"));
    pack_u64(&key, nonce);
    return buffer_slice(&key);
}

static void logged_put(struct decision *decision, uint64_t nonce, const struct logged *logged) {
    struct buffer value = buffer_of(decision->arena);
    buffer_append_byte(&value, logged->state);
    buffer_append_sized(&value, logged->event);
    buffer_append_sized(&value, logged->undo);
    buffer_append_sized(&value, logged->finish);
    decision_put(decision, logged_key(decision, nonce), buffer_slice(&value));
}

static struct logged logged_read(uint8_t state, struct reader *reader) {
    struct logged logged = {.state = state, .event = reader_slice(reader)};
    logged.undo = reader_slice(reader);
    if (reader_left(reader) > 0) logged.finish = reader_slice(reader);
    return reader->failed ? (struct logged){0} : logged;
}

static struct logged logged_find(struct decision *decision, uint64_t nonce) {
    const struct config_store_pair *put =
        slice_map_find(&decision->by_key, logged_key(decision, nonce));
    const struct meta_object *stored = map_find(&decision->state->dictionary.logged, nonce);
    if (put == NULL && stored == NULL) return (struct logged){0};
    struct reader value = reader_of(put != NULL ? put->value : stored->bytes);
    uint8_t state = reader_u8(&value);
    return logged_read(state, &value);
}

static void publish(struct decision *decision, enum stream_statement_kind kind,
                    struct slice event) {
    if (!binlog_is_on(&decision->state->placement.binlog)) return;
    if (kind == STREAM_STATEMENT_EVENT && event.size == 0) return;
    struct buffer value = buffer_of(decision->arena);
    buffer_append_byte(&value, (uint8_t)kind);
    buffer_append(&value, event);
    decision_put(decision, DICTIONARY_KEY_STREAM_STATEMENT, buffer_slice(&value));
}

void stream_on_request(struct decision *decision, const struct ddl *ddl) {
    struct reader reader = reader_of(ddl->logged);
    const struct logged logged = logged_read(LOGGED_WAITING, &reader);
    if (logged.state != 0) logged_put(decision, ddl->nonce, &logged);
}

void stream_on_visible(struct decision *decision, uint64_t nonce) {
    const struct logged logged = logged_find(decision, nonce);
    if (logged.state != LOGGED_WAITING) return;
    publish(decision, STREAM_STATEMENT_EVENT, logged.event);
    logged_put(decision, nonce,
               &(struct logged){LOGGED_PUBLISHED, SLICE_EMPTY, logged.undo, logged.finish});
}

void stream_on_done(struct decision *decision, const struct meta_done *done) {
    const struct logged logged = logged_find(decision, done->nonce);
    bool has_succeeded = done->status == STATUS_OK;
    if (logged.state == 0) {
        /* Tell the binlog that it misses a statement, for example one whose text was too long. */
        if (has_succeeded) publish(decision, STREAM_STATEMENT_LOST, SLICE_EMPTY);
        return;
    }
    if (has_succeeded && logged.state == LOGGED_WAITING)
        publish(decision, STREAM_STATEMENT_EVENT, logged.event);
    if (logged.state == LOGGED_PUBLISHED)
        publish(decision, STREAM_STATEMENT_EVENT, has_succeeded ? logged.finish : logged.undo);
    decision_put(decision, logged_key(decision, done->nonce), SLICE_EMPTY);
}
