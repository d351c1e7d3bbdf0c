/* render.c: the state machine that writes the events of a transaction in bounded steps.
 *
 * The Gtid event comes first but states the size of the whole transaction. So the other events are
 * written and held until they are complete, and get their positions and checksums afterwards. A
 * transaction with too many to hold is written twice, and the first result is only measured.
 *
 *   IDLE --begin--> CLASSIFYING --> HOLDING ------------------------------> IDLE
 *                                      '--> MEASURING --> STREAMING ------> IDLE
 *
 * Writing makes three passes over the changes: for deletes, updates and inserts (RENDER-2). Where
 * an event or a statement ends depends only on the rows, so both results are the same (RENDER-1).
 */
#include "base/planted.h"
#include "binlog/format/session_state.h"
#include "binlog/render/private.h"
#include "row/type/temporal.h"

#define STEP_BYTES (256 * KIB)
#define HELD_BYTES (4 * MIB)
/* A rows event ends after the row that exceeds this, which is binlog_row_event_max_size's default.
 */
#define EVENT_BYTES (8 * KIB)
/* A statement ends in the same way. mysqlbinlog prints each as one BINLOG statement, which must fit
 * into max_allowed_packet. */
#define STATEMENT_BYTES (256 * KIB)
/* The room in front of the other events, into which the Gtid is copied. */
#define GTID_ROOM_BYTES 192
/* The work of a change, besides its bytes. */
#define CHANGE_WORK_BYTES 64

enum render_state {
    RENDER_IDLE,
    RENDER_CLASSIFYING,
    RENDER_HOLDING,
    RENDER_MEASURING,
    RENDER_STREAMING
};
enum pass { PASS_DELETES, PASS_UPDATES, PASS_INSERTS, PASS_END };

struct renderer {
    struct chunk_source *source;
    struct arena txn_arena, row_arena, events_arena;
    enum render_state state;
    struct render_txn txn;
    uint8_t *kinds;         /* an enum rendered_change_kind for each of txn.changes */
    uint32_t present_kinds; /* a bit for each kind that some change may have */
    bool is_visible;
    /* For each table, the kind as which its updates of unique keys are written. */
    struct map unique_updates;
    enum pass pass;
    size_t next;                        /* the index of the next change to read */
    const struct render_change *peeked; /* a change of this pass that is read and not written */
    struct buffer events;
    struct buffer hidden; /* the hidden values of the rows event that is being written */
    struct binlog_writer writer;
    uint64_t measured_bytes; /* of the events that were written and discarded */
    uint64_t position;       /* of the next event that is given out */
};

struct renderer *renderer_open(struct chunk_source *source) {
    struct renderer *renderer = source->take(source, sizeof *renderer);
    *renderer = (struct renderer){.source = source};
    arena_open(&renderer->txn_arena, source, 0);
    arena_open(&renderer->row_arena, source, 0);
    arena_open(&renderer->events_arena, source, 0);
    map_open(&renderer->unique_updates, source);
    renderer->events = buffer_of(&renderer->events_arena);
    return renderer;
}

void renderer_close(struct renderer *renderer) {
    arena_close(&renderer->txn_arena);
    arena_close(&renderer->row_arena);
    arena_close(&renderer->events_arena);
    map_close(&renderer->unique_updates);
    renderer->source->give(renderer->source, renderer, sizeof *renderer);
}

static void changes_rewind(struct renderer *renderer) {
    renderer->next = 0;
    renderer->peeked = NULL;
    if (renderer->txn.source != NULL) renderer->txn.source->rewind(renderer->txn.source);
}

static const struct render_change *changes_next(struct renderer *renderer) {
    const struct render_txn *txn = &renderer->txn;
    if (txn->source != NULL) return txn->source->next(txn->source);
    return renderer->next < txn->change_count ? &txn->changes[renderer->next++] : NULL;
}

void render_begin(struct renderer *renderer, const struct render_txn *txn, uint64_t position) {
    CHECK(txn->statement == NULL || txn->change_count == 0 || txn->origin.precedes_rows);
    arena_reset(&renderer->txn_arena);
    map_close(&renderer->unique_updates);
    if (renderer->events.capacity > HELD_BYTES) {
        arena_reset(&renderer->events_arena);
        renderer->events = buffer_of(&renderer->events_arena);
    }
    renderer->state = RENDER_CLASSIFYING;
    renderer->txn = *txn;
    renderer->kinds = arena_alloc(&renderer->txn_arena, txn->change_count);
    renderer->is_visible = txn->statement != NULL;
    renderer->hidden = buffer_of(&renderer->txn_arena);
    renderer->present_kinds = 0;
    changes_rewind(renderer);
    renderer->measured_bytes = 0;
    renderer->position = position;
    renderer->writer =
        (struct binlog_writer){.out = &renderer->events,
                               .server_id = txn->origin.server_id,
                               .time_s = (uint32_t)(txn->origin.commit_us / US_PER_SECOND),
                               .defers_checksums = true};
}

/* ---- classifying ---- */

static void note_unique_update(struct renderer *renderer, const struct render_table *table) {
    uint8_t *kind = map_find(&renderer->unique_updates, table->definition->id);
    if (kind == NULL) {
        kind = arena_new(&renderer->txn_arena, uint8_t);
        *kind = CHANGE_UNIQUE_UPDATE;
        map_put(&renderer->unique_updates, table->definition->id, kind);
    } else {
        *kind = CHANGE_REPLACE; /* RENDER-2 */
        renderer->present_kinds |= 1u << CHANGE_REPLACE;
    }
}

/* Classifies the changes of one step. Returns BUSY if more may remain. */
static enum status classify_some(struct renderer *renderer) {
    size_t work = 0;
    for (const struct render_change *change; (change = changes_next(renderer)) != NULL;) {
        enum rendered_change_kind kind;
        const enum status status = change_classify(change, &renderer->row_arena, &kind);
        arena_reset(&renderer->row_arena);
        if (status != STATUS_OK) return status;
        if (renderer->txn.source == NULL) renderer->kinds[renderer->next - 1] = (uint8_t)kind;
        renderer->present_kinds |= 1u << kind;
        if (kind == CHANGE_UNIQUE_UPDATE) note_unique_update(renderer, change->table);
        renderer->is_visible = renderer->is_visible || kind != CHANGE_NONE;
        work += CHANGE_WORK_BYTES + change->before.size + change->after.size;
        if (work >= STEP_BYTES) return STATUS_BUSY;
    }
    return renderer->is_visible || renderer->txn.may_be_empty ? STATUS_OK : STATUS_END;
}

/* ---- writing ---- */

/* Returns the kind of the change that was read last. Those of a source are not stored. */
static enum rendered_change_kind kind_of_last(struct renderer *renderer,
                                              const struct render_change *change) {
    enum rendered_change_kind kind;
    if (renderer->txn.source == NULL) {
        kind = renderer->kinds[renderer->next - 1];
    } else {
        const struct arena_mark mark = arena_mark(&renderer->row_arena);
        kind = change_kind(change, &renderer->row_arena);
        arena_release(&renderer->row_arena, &mark);
    }
    if (kind != CHANGE_UNIQUE_UPDATE) return kind;
    return *(const uint8_t *)map_find(&renderer->unique_updates, change->table->definition->id);
}

/* Without reordering, the pass only tells the kind of the next change. An update is not divided,
 * because the server that has first logged it had both images in one event. */
static const struct render_change *next_in_order(struct renderer *renderer) {
    for (const struct render_change *change; (change = changes_next(renderer)) != NULL;) {
        const enum rendered_change_kind kind = kind_of_last(renderer, change);
        renderer->pass = kind == CHANGE_DELETE   ? PASS_DELETES
                         : kind == CHANGE_INSERT ? PASS_INSERTS
                                                 : PASS_UPDATES;
        if (kind != CHANGE_NONE) return change;
    }
    return NULL;
}

static const struct render_change *next_in_passes(struct renderer *renderer) {
    static const uint32_t kinds_of_pass[PASS_END] = {
        [PASS_DELETES] = 1u << CHANGE_DELETE | 1u << CHANGE_REPLACE,
        [PASS_UPDATES] = 1u << CHANGE_UPDATE | 1u << CHANGE_UNIQUE_UPDATE,
        [PASS_INSERTS] = 1u << CHANGE_INSERT | 1u << CHANGE_REPLACE,
    };
    for (; renderer->pass < PASS_END; renderer->pass++, changes_rewind(renderer)) {
        const uint32_t kinds = kinds_of_pass[renderer->pass];
        if ((kinds & renderer->present_kinds) == 0) continue;
        for (const struct render_change *change; (change = changes_next(renderer)) != NULL;)
            if (kinds >> kind_of_last(renderer, change) & 1) return change;
    }
    return NULL;
}

/* Returns the next change to write, without consuming it, or NULL after the last pass. */
static const struct render_change *peek_change(struct renderer *renderer) {
    if (renderer->peeked == NULL)
        renderer->peeked =
            renderer->txn.keeps_order ? next_in_order(renderer) : next_in_passes(renderer);
    return renderer->peeked;
}

/* Returns whether the next change can go into the statement or event that began at `start`. */
static bool goes_on(struct renderer *renderer, const struct render_table *table, size_t start,
                    size_t bytes_max) {
    const struct render_change *change = peek_change(renderer);
    return change != NULL && change->table->definition->id == table->definition->id &&
           renderer->events.size - start + renderer->hidden.size < bytes_max;
}

struct images {
    struct image before, after; /* One is all zero if the pass has no such image. */
};

static struct images images_of_next(struct renderer *renderer) {
    const struct render_change *change = peek_change(renderer);
    struct images images = {0};
    if (renderer->pass != PASS_INSERTS) images.before = image_before(change, &renderer->row_arena);
    if (renderer->pass != PASS_DELETES) images.after = image_after(change, &renderer->row_arena);
    return images;
}

static enum status write_image(struct renderer *renderer, const struct render_table *table,
                               const struct image *image) {
    if (image->values == NULL) return STATUS_OK;
    return binlog_image_encode(&table->map, image->columns, image->values, &renderer->row_arena,
                               &renderer->events);
}

static enum status write_row(struct renderer *renderer, const struct images *images) {
    const struct render_change *change = renderer->peeked;
    renderer->peeked = NULL;
    if (images->after.values != NULL)
        hidden_append_row(&change->table->hidden, images->after.values, &renderer->hidden);
    /* Growing once spares a long row the copies and the doubling of the buffer. */
    buffer_reserve(&renderer->events, change->before.size + change->after.size + EVENT_BYTES);
    const enum status status = write_image(renderer, change->table, &images->before);
    return status == STATUS_OK ? write_image(renderer, change->table, &images->after) : status;
}

/* Writes the rows that follow the first of an event, as long as they have the same columns. */
static enum status write_more_rows(struct renderer *renderer, const struct render_table *table,
                                   const struct binlog_rows *rows, size_t start) {
    const enum pass pass = renderer->pass;
    const struct arena_mark mark = arena_mark(&renderer->row_arena);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && goes_on(renderer, table, start, EVENT_BYTES) &&
           renderer->pass == pass) {
        const struct images images = images_of_next(renderer);
        if (!slice_equal(images.before.columns, rows->before_columns) ||
            !slice_equal(images.after.columns, rows->after_columns))
            break;
        status = write_row(renderer, &images);
        arena_release(&renderer->row_arena, &mark);
    }
    return status;
}

/* Writes a rows event, but does not end it, because its flags depend on what follows. */
static enum status write_rows(struct renderer *renderer, const struct render_table *table,
                              size_t *start_out) {
    static const uint8_t types[PASS_END] = {[PASS_DELETES] = BINLOG_DELETE_ROWS,
                                            [PASS_UPDATES] = BINLOG_UPDATE_ROWS,
                                            [PASS_INSERTS] = BINLOG_WRITE_ROWS};
    const struct images first = images_of_next(renderer);
    const struct binlog_rows rows = {.type = types[renderer->pass],
                                     .table_id = table->map.id,
                                     .column_count = table->map.column_count,
                                     .before_columns = first.before.columns,
                                     .after_columns = first.after.columns};
    *start_out = binlog_rows_begin(&renderer->writer, &rows);
    enum status status = write_row(renderer, &first);
    if (status == STATUS_OK) status = write_more_rows(renderer, table, &rows, *start_out);
    arena_reset(&renderer->row_arena);
    const size_t size = renderer->events.size - *start_out + BINLOG_CHECKSUM_BYTES;
    return status == STATUS_OK && size > BINLOG_EVENT_BYTES_MAX ? STATUS_TOO_LARGE : status;
}

/* Puts the event with the hidden values in front of the rows event that begins at `start`. */
static void insert_hidden(struct renderer *renderer, const struct render_table *table,
                          size_t start) {
    struct buffer event = buffer_of(&renderer->row_arena), *events = &renderer->events;
    struct binlog_writer writer = renderer->writer;
    writer.out = &event;
    hidden_put_event(&writer, &table->hidden, buffer_slice(&renderer->hidden));
    buffer_reserve(events, event.size);
    memmove(events->data + start + event.size, events->data + start, events->size - start);
    memcpy(events->data + start, event.data, event.size);
    events->size += event.size;
    renderer->hidden.size = 0;
}

static enum status write_statement(struct renderer *renderer, const struct render_table *table) {
    struct binlog_writer *writer = &renderer->writer;
    const size_t statement = binlog_event_begin(writer, BINLOG_TABLE_MAP, 0);
    buffer_append(&renderer->events, table->map_body);
    binlog_event_end(writer, statement);
    for (bool is_last = false; !is_last;) {
        size_t start;
        const enum status status = write_rows(renderer, table, &start);
        if (status != STATUS_OK) return status;
        is_last = !goes_on(renderer, table, statement, STATEMENT_BYTES);
        /* The rows include the effects of cascades, and parents may come after their children. */
        binlog_rows_set_flags(
            writer, start,
            (PLANTED(CHECK_FOREIGN_KEYS) ? 0 : BINLOG_ROWS_NO_FOREIGN_KEY_CHECKS) |
                (is_last ? BINLOG_ROWS_STATEMENT_END : 0));
        binlog_event_end(writer, start);
        if (renderer->hidden.size > 0) insert_hidden(renderer, table, start);
    }
    return STATUS_OK;
}

static void clear_events(struct renderer *renderer) {
    renderer->events.size = 0;
    buffer_reserve(&renderer->events, GTID_ROOM_BYTES);
    renderer->events.size = GTID_ROOM_BYTES;
}

static bool is_lone_statement(const struct render_txn *txn) {
    return txn->statement != NULL && !txn->origin.precedes_rows;
}

/* Writes a BEGIN or a COMMIT. */
static void write_word(struct renderer *renderer, struct slice word) {
    const struct session_state state = session_state_decode(renderer->txn.session_state);
    const struct binlog_query query = {.text = word,
                                       .sql_mode = state.sql_mode,
                                       .time_names = state.time_names,
                                       .time_zone = state.time_zone,
                                       .client_collation = COLLATION_DEFAULT,
                                       .connection_collation = COLLATION_DEFAULT,
                                       .server_collation = COLLATION_DEFAULT,
                                       .suppresses_use = true};
    binlog_put_query(&renderer->writer, &query);
}

static void write_ddl(struct renderer *renderer) {
    struct binlog_query query = *renderer->txn.statement;
    struct buffer text = buffer_of(&renderer->txn_arena);
    if (renderer->txn.origin.precedes_rows) {
        buffer_append(&text, query.text);
        buffer_append(&text, SLICE_LITERAL(" START TRANSACTION"));
        query.text = buffer_slice(&text);
    }
    binlog_put_query(&renderer->writer, &query);
}

static void start_writing(struct renderer *renderer) {
    clear_events(renderer);
    renderer->pass = PASS_DELETES;
    changes_rewind(renderer);
    if (!is_lone_statement(&renderer->txn)) write_word(renderer, SLICE_LITERAL("BEGIN"));
    if (renderer->txn.statement != NULL) write_ddl(renderer);
}

/* Writes the statements of one step. Returns BUSY if more remain. */
static enum status write_some(struct renderer *renderer) {
    const size_t start = renderer->events.size;
    for (const struct render_change *change; (change = peek_change(renderer)) != NULL;) {
        if (renderer->events.size - start >= STEP_BYTES) return STATUS_BUSY;
        const enum status status = write_statement(renderer, change->table);
        if (status != STATUS_OK) return status;
    }
    if (!renderer->is_visible)
        write_word(renderer, SLICE_LITERAL("COMMIT"));
    else if (!is_lone_statement(&renderer->txn))
        binlog_put_xid(&renderer->writer, renderer->txn.number);
    return STATUS_OK;
}

/* ---- giving events out ---- */

/* Puts the Gtid in front of the events, and returns its offset. */
static size_t prepend_gtid(struct renderer *renderer, uint64_t rest_bytes) {
    const struct render_txn *txn = &renderer->txn;
    /* Each transaction depends on the one before, so a parallel replica keeps the order. */
    const struct binlog_gtid gtid = {.gtid = txn->origin.gtid,
                                     .may_have_statements = txn->statement != NULL,
                                     .last_committed = txn->number - 1,
                                     .sequence_number = txn->number,
                                     .commit_us = txn->commit_us,
                                     .original_commit_us = txn->origin.commit_us};
    struct buffer event = buffer_of(&renderer->txn_arena);
    struct binlog_writer writer = renderer->writer;
    writer.out = &event;
    binlog_put_gtid(&writer, &gtid, rest_bytes);
    CHECK(event.size <= GTID_ROOM_BYTES);
    memcpy(renderer->events.data + GTID_ROOM_BYTES - event.size, event.data, event.size);
    return GTID_ROOM_BYTES - event.size;
}

/* Gives the events from offset `start` on their positions and checksums. */
static struct slice seal_events(struct renderer *renderer, size_t start) {
    const struct slice events = slice_part(buffer_slice(&renderer->events), start, SIZE_MAX);
    struct slice rest = events, event;
    for (; binlog_next_event(&rest, &event) == STATUS_OK; start += event.size) {
        renderer->position += event.size;
        binlog_event_move(renderer->events.data + start, (uint32_t)renderer->position);
    }
    return events;
}

static size_t written_bytes(const struct renderer *renderer) {
    return renderer->events.size - GTID_ROOM_BYTES;
}

static enum status step_holding(struct renderer *renderer, struct slice *events_out) {
    const enum status status = write_some(renderer);
    if (status == STATUS_OK)
        *events_out = seal_events(renderer, prepend_gtid(renderer, written_bytes(renderer)));
    if (status == STATUS_BUSY && written_bytes(renderer) > HELD_BYTES)
        renderer->state = RENDER_MEASURING;
    return status;
}

static enum status step_classifying(struct renderer *renderer, struct slice *events_out) {
    const enum status status = classify_some(renderer);
    if (status != STATUS_OK) return status;
    renderer->state = RENDER_HOLDING;
    start_writing(renderer);
    return step_holding(renderer, events_out);
}

static enum status step_measuring(struct renderer *renderer, struct slice *events_out) {
    renderer->measured_bytes += written_bytes(renderer);
    clear_events(renderer);
    const enum status status = write_some(renderer);
    if (status != STATUS_OK) return status;
    renderer->measured_bytes += written_bytes(renderer);
    renderer->state = RENDER_STREAMING;
    start_writing(renderer);
    *events_out = seal_events(renderer, prepend_gtid(renderer, renderer->measured_bytes));
    return STATUS_BUSY;
}

static enum status step_streaming(struct renderer *renderer, struct slice *events_out) {
    clear_events(renderer);
    const enum status status = write_some(renderer);
    CHECK(status == STATUS_OK || status == STATUS_BUSY); /* The same rows were measured. */
    *events_out = seal_events(renderer, GTID_ROOM_BYTES);
    return status;
}

enum status render_step(struct renderer *renderer, struct slice *events_out) {
    *events_out = SLICE_EMPTY;
    enum status status = STATUS_OK;
    switch (renderer->state) {
    case RENDER_IDLE: UNREACHABLE();
    case RENDER_CLASSIFYING: status = step_classifying(renderer, events_out); break;
    case RENDER_HOLDING: status = step_holding(renderer, events_out); break;
    case RENDER_MEASURING: status = step_measuring(renderer, events_out); break;
    case RENDER_STREAMING: status = step_streaming(renderer, events_out); break;
    }
    if (status != STATUS_BUSY) renderer->state = RENDER_IDLE;
    return status;
}
