/* stream.c: writes into the dictionary what the stream nodes need from it (S5).
 *
 * A stream node sees nothing of the controller but the dictionary's rows in the system shard's log.
 * A statement reaches it as the pair stream/statement, in the decision that makes the statement's
 * effect visible. Until then the statement waits in the pair logged/NONCE:
 *
 *     | u8 enum logged_state | the field `logged` of the request (wire/meta.h) |
 *
 *   (META-STREAM-1) A statement is published once. The waiting pair is written even while the
 *       binlog is off, because it may be turned on before a job ends.
 *   (META-STREAM-2) After a binlog is turned on, the controller repeats all table definitions in
 *       the pair stream/tables, in the order of their ids. It begins only when the system shard
 *       keeps its log for that binlog, so every change in between is in the log too. The pair
 *       records the progress, and a new controller goes on from there.
 */
#include <stdlib.h>

#include "meta/job/job.h"
#include "row/table/dictionary_table.h"

/* A decision repeats definitions until it has this many bytes of them. */
#define REPEATED_BYTES (256 * KIB)

enum logged_state { LOGGED_WAITING = 1, LOGGED_PUBLISHED = 2 };

struct logged {
    uint8_t state; /* enum logged_state, or 0 if the request has brought nothing */
    struct slice event, undo;
};

/* ---- statements ---- */

static struct slice logged_key(struct decision *decision, uint64_t nonce) {
    struct buffer key = buffer_of(decision->arena);
    buffer_append(&key, SLICE_LITERAL("logged/"));
    pack_u64(&key, nonce);
    return buffer_slice(&key);
}

static void append_sized(struct buffer *out, struct slice bytes) {
    uint8_t size[10];
    buffer_append(out, slice_of(size, (size_t)(varint_write(size, bytes.size) - size)));
    buffer_append(out, bytes);
}

static void logged_put(struct decision *decision, uint64_t nonce, const struct logged *logged) {
    struct buffer value = buffer_of(decision->arena);
    buffer_append_byte(&value, logged->state);
    append_sized(&value, logged->event);
    append_sized(&value, logged->undo);
    decision_put(decision, logged_key(decision, nonce), buffer_slice(&value));
}

static struct logged logged_read(uint8_t state, struct reader *reader) {
    struct logged logged = {.state = state, .event = reader_slice(reader)};
    logged.undo = reader_slice(reader);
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
    logged_put(decision, nonce, &(struct logged){LOGGED_PUBLISHED, SLICE_EMPTY, logged.undo});
}

void stream_on_done(struct decision *decision, const struct meta_done *done) {
    const struct logged logged = logged_find(decision, done->nonce);
    bool has_succeeded = done->status == STATUS_OK;
    if (logged.state == 0) {
        /* The request is older than the cluster's format level, or its text was too long. */
        if (has_succeeded) publish(decision, STREAM_STATEMENT_LOST, SLICE_EMPTY);
        return;
    }
    if (has_succeeded && logged.state == LOGGED_WAITING)
        publish(decision, STREAM_STATEMENT_EVENT, logged.event);
    if (!has_succeeded && logged.state == LOGGED_PUBLISHED)
        publish(decision, STREAM_STATEMENT_EVENT, logged.undo);
    decision_put(decision, logged_key(decision, done->nonce), SLICE_EMPTY);
}

/* ---- the first state (META-STREAM-2) ---- */

static bool repetition_is_due(const struct meta_state *state) {
    return binlog_is_on(&state->placement.binlog) &&
           (state->dictionary.stream_generation != state->placement.binlog.generation ||
            state->dictionary.stream_table_id != STREAM_TABLES_COMPLETE);
}

static bool run_is_current(const struct controller *controller) {
    const struct schema_run *run = &controller->changes.stream_run;
    return run->is_active && run->failed == STATUS_OK &&
           run->items[0].revision == controller->state.placement.binlog.generation;
}

void stream_work(struct controller *controller) {
    struct schema_run *run = &controller->changes.stream_run;
    if (!repetition_is_due(&controller->state)) {
        run->is_active = false;
        return;
    }
    if (!run_is_current(controller)) {
        run_begin(controller, run, RUN_TO_SYSTEM);
        run_add(run,
                &(struct schema_item){.change = SCHEMA_AWAIT_STREAM,
                                      .revision = controller->state.placement.binlog.generation});
    }
    run_work(controller, run);
}

static int id_order(const void *a, const void *b) {
    uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;
    return (left > right) - (left < right);
}

/* Appends the definitions that follow the id `after`, and returns the last id of those. */
static uint32_t definitions_append(const struct meta_dictionary *dictionary, uint32_t after,
                                   struct buffer *out) {
    uint32_t *ids = arena_array(out->arena, uint32_t, dictionary->tables.count), count = 0;
    uint64_t cursor = 0;
    for (const struct meta_table *table;
         (table = map_next(&dictionary->tables, &cursor, NULL)) != NULL;)
        if (table->id > after) ids[count++] = table->id;
    /* The last value of the pair stays in the dictionary, so it has no definitions. */
    if (count == 0) return STREAM_TABLES_COMPLETE;
    qsort(ids, count, sizeof *ids, id_order);
    for (uint32_t i = 0; i < count && out->size < REPEATED_BYTES; i++) {
        const struct meta_table *table = map_find(&dictionary->tables, after = ids[i]);
        pack_u32(out, table->id);
        append_sized(out, table->definition_bytes);
    }
    return after;
}

bool stream_decide(struct controller *controller, struct decision *decision) {
    const struct meta_dictionary *dictionary = &controller->state.dictionary;
    uint32_t generation = controller->state.placement.binlog.generation;
    const struct schema_run *run = &controller->changes.stream_run;
    if (!repetition_is_due(&controller->state) || !run_is_current(controller)) return false;
    if (run->shard_count == 0 || !run_is_done(run)) return false;
    uint32_t after = dictionary->stream_generation == generation ? dictionary->stream_table_id : 0;
    if (controller->options.fault == CONTROLLER_SKIPS_DEFINITIONS) after = STREAM_TABLES_COMPLETE;
    struct buffer definitions = buffer_of(decision->arena), value = buffer_of(decision->arena);
    pack_u32(&value, generation);
    pack_u32(&value, definitions_append(dictionary, after, &definitions));
    buffer_append(&value, buffer_slice(&definitions));
    decision_put(decision, DICTIONARY_KEY_STREAM_TABLES, buffer_slice(&value));
    decision->is_dictionary_changed = true;
    return true;
}
