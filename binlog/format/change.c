/* change.c: encodes and decodes the event with a change of the dictionary (change.h). */
#include "binlog/format/change.h"

#include "base/grow.h"

#define TAG SLICE_LITERAL("TSDC")
/* This bounds the memory for a forged event. No request to the controller has that many parts. */
#define ITEM_COUNT_MAX (1u << 18)

void binlog_change_add(struct binlog_change *change, const struct change_item *item,
                       struct arena *arena) {
    change->items =
        array_grow(arena, change->items, change->count, &change->capacity, sizeof *item);
    change->items[change->count++] = *item;
}

struct slice binlog_change_encode(const struct binlog_change *change, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    buffer_append(&out, TAG);
    for (uint32_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        const struct slice fields[] = {item->entry.database, item->entry.name, item->other.database,
                                       item->other.name,     item->before,     item->after,
                                       item->details};
        buffer_append_byte(&out, (uint8_t)item->kind);
        for (size_t f = 0; f < ARRAY_COUNT(fields); f++) buffer_append_sized(&out, fields[f]);
    }
    return buffer_slice(&out);
}

void binlog_put_change(struct binlog_writer *writer, struct slice body) {
    const size_t start = binlog_event_begin(writer, BINLOG_IGNORABLE, BINLOG_FLAG_IGNORABLE);
    buffer_append(writer->out, body);
    binlog_event_end(writer, start);
}

bool binlog_is_change(const struct binlog_event *event) {
    return event->header.type == BINLOG_IGNORABLE && slice_has_prefix(event->body, TAG);
}

enum status binlog_statement_decode(struct slice events, struct binlog_event *event_out) {
    struct binlog_decoder decoder = {.has_checksums = true};
    struct slice bytes, change = SLICE_EMPTY;
    do {
        if (binlog_next_event(&events, &bytes) != STATUS_OK ||
            binlog_decode(&decoder, bytes, event_out) != STATUS_OK)
            return STATUS_CORRUPT;
        if (binlog_is_change(event_out)) change = event_out->body;
    } while (binlog_is_change(event_out));
    if (event_out->header.type != BINLOG_QUERY || events.size > 0) return STATUS_CORRUPT;
    event_out->query.change = change;
    return STATUS_OK;
}

static bool may_follow(const struct binlog_change *change, enum change_item_kind kind) {
    if (change->count == 0) return true;
    const enum change_item_kind first = change->items[0].kind;
    if (first == CHANGE_ALTER_TABLE) return kind == CHANGE_RENAME && change->count == 1;
    if (first == CHANGE_RENAME || first == CHANGE_DROP_TABLE) return kind == first;
    return change_is_of_object(first) && change_is_of_object(kind);
}

enum status binlog_change_decode(struct slice body, struct arena *arena,
                                 struct binlog_change *change_out) {
    struct reader reader = reader_of(body);
    *change_out = (struct binlog_change){0};
    if (!slice_equal(reader_take(&reader, TAG.size), TAG)) return STATUS_CORRUPT;
    while (reader_left(&reader) > 0) {
        const uint8_t kind = reader_u8(&reader);
        if (kind > CHANGE_FINISH_TABLE || change_out->count == ITEM_COUNT_MAX)
            return STATUS_CORRUPT;
        struct change_item item = {.kind = (enum change_item_kind)kind};
        struct slice *fields[] = {&item.entry.database, &item.entry.name, &item.other.database,
                                  &item.other.name,     &item.before,     &item.after,
                                  &item.details};
        for (size_t f = 0; f < ARRAY_COUNT(fields); f++) *fields[f] = reader_slice(&reader);
        const bool has_other = kind == CHANGE_RENAME || kind == CHANGE_EXCHANGE;
        if (reader.failed || !may_follow(change_out, item.kind) || item.entry.database.size == 0 ||
            (change_is_of_table(item.kind) && item.entry.name.size == 0) ||
            has_other != (item.other.database.size > 0) || has_other != (item.other.name.size > 0))
            return STATUS_CORRUPT;
        binlog_change_add(change_out, &item, arena);
    }
    return STATUS_OK;
}
