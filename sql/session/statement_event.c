/* statement_event.c: the encoding of statement events, and the names of their instruments. */
#include "sql/session/statement_event.h"

#include "sql/session/digest_table.h"

uint32_t statement_instrument_of(const struct statement_record *record) {
    if (record->origin == STATEMENT_QUERY && record->digest != NULL) return record->digest->tally;
    return TALLY_COUNT + (uint32_t)(record->origin - STATEMENT_QUERY);
}

struct slice statement_instrument_name(uint32_t instrument, struct arena *arena) {
    static const char *const others[STATEMENT_ORIGIN_COUNT] = {
        [STATEMENT_QUERY] = "statement/sql/error",
        [STATEMENT_PREPARE] = "statement/com/Prepare",
        [STATEMENT_EXECUTE] = "statement/com/Execute",
        [STATEMENT_KEYS] = "statement/tessera/key_batch",
        [STATEMENT_SCHEDULED] = "statement/scheduler/event"};
    if (instrument >= TALLY_COUNT)
        return slice_of_text(others[instrument - TALLY_COUNT + STATEMENT_QUERY]);
    struct buffer name = buffer_of(arena);
    buffer_append(&name, SLICE_LITERAL("statement/sql/"));
    buffer_append_text(&name, tally_name((enum tally)instrument));
    return buffer_slice(&name);
}

void statement_numbers_encode(const uint64_t *numbers, size_t count, struct buffer *out) {
    buffer_append_varint(out, count);
    for (size_t i = 0; i < count; i++) buffer_append_varint(out, numbers[i]);
}

void statement_numbers_decode(struct reader *reader, uint64_t *numbers_out, size_t count) {
    const uint64_t sent_count = reader_varint(reader);
    memset(numbers_out, 0, count * sizeof *numbers_out);
    for (uint64_t i = 0; i < sent_count && !reader->failed; i++) {
        const uint64_t number = reader_varint(reader);
        if (i < count) numbers_out[i] = number;
    }
}

void statement_event_encode(const struct statement_event *event, struct buffer *out) {
    const struct statement_record *record = &event->record;
    const uint64_t numbers[] = {event->connection_id, event->event_id,      event->is_running,
                                event->is_complete,   record->error_number, record->started_wall_us,
                                record->started_ns,   record->duration_ns,  record->memory_bytes};
    const struct slice texts[] = {
        event->instrument,  event->user,        event->host,     event->database, event->text,
        event->digest_hash, event->digest_text, event->sqlstate, event->message,  event->waits};
    statement_numbers_encode(numbers, ARRAY_COUNT(numbers), out);
    statement_numbers_encode(record->counts, STATEMENT_COUNT_END, out);
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) buffer_append_sized(out, texts[i]);
}

void statement_event_decode(struct reader *reader, struct statement_event *event_out) {
    uint64_t numbers[9];
    statement_numbers_decode(reader, numbers, ARRAY_COUNT(numbers));
    *event_out = (struct statement_event){.connection_id = numbers[0],
                                          .event_id = numbers[1],
                                          .is_running = numbers[2] != 0,
                                          .is_complete = numbers[3] != 0,
                                          .record = {.error_number = (uint16_t)numbers[4],
                                                     .started_wall_us = numbers[5],
                                                     .started_ns = numbers[6],
                                                     .duration_ns = numbers[7],
                                                     .memory_bytes = numbers[8]}};
    statement_numbers_decode(reader, event_out->record.counts, STATEMENT_COUNT_END);
    struct slice *const texts[] = {&event_out->instrument,  &event_out->user,
                                   &event_out->host,        &event_out->database,
                                   &event_out->text,        &event_out->digest_hash,
                                   &event_out->digest_text, &event_out->sqlstate,
                                   &event_out->message,     &event_out->waits};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) *texts[i] = reader_slice(reader);
}
