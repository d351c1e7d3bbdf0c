/* test_events.c: tests of the binlog's encoders and decoders against a file that MySQL 8.4 wrote.
 * mysql84.sql has its statements. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "binlog/format/rows.h"
#include "row/json/json.h"
#include "tests/unit/base/chunks.h"
#include "tests/unit/row/tables.h"

struct sample {
    struct chunks chunks;
    struct arena arena;
    struct slice file;
    struct binlog_event events[128]; /* including those inside a payload */
    struct slice bytes[128];
    uint32_t count;
};

static const struct binlog_event *sample_add(struct sample *s, struct binlog_decoder *decoder,
                                             struct slice bytes) {
    cr_assert_lt(s->count, ARRAY_COUNT(s->events));
    cr_assert_eq(binlog_decode(decoder, bytes, &s->events[s->count]), STATUS_OK);
    s->bytes[s->count] = bytes;
    return &s->events[s->count++];
}

static void sample_open(struct sample *s) {
    *s = (struct sample){.chunks = chunks_open()};
    arena_open(&s->arena, &s->chunks.source, 0);
    FILE *file = fopen(MYSQL_BINLOG_PATH, "rb");
    cr_assert_not_null(file);
    uint8_t *data = arena_alloc(&s->arena, MIB);
    s->file = slice_of(data, fread(data, 1, MIB, file));
    fclose(file);
    cr_assert(slice_equal(slice_of(data, BINLOG_MAGIC_BYTES), SLICE_LITERAL(BINLOG_MAGIC)));
    struct binlog_decoder decoder = {0}, inner_decoder = {0};
    struct slice rest = slice_part(s->file, BINLOG_MAGIC_BYTES, SIZE_MAX), inner, bytes;
    while (binlog_next_event(&rest, &bytes) == STATUS_OK) {
        const struct binlog_event *event = sample_add(s, &decoder, bytes);
        if (event->header.type != BINLOG_TRANSACTION_PAYLOAD) continue;
        cr_assert_eq(binlog_payload_unpack(&event->payload, &s->arena, &inner), STATUS_OK);
        while (binlog_next_event(&inner, &bytes) == STATUS_OK) sample_add(s, &inner_decoder, bytes);
    }
    cr_assert_eq(rest.size, 0);
}

static const struct binlog_event *last_of(const struct sample *s, enum binlog_event_type type) {
    uint32_t i = s->count;
    while (i > 0 && s->events[i - 1].header.type != type) i--;
    cr_assert_gt(i, 0, "no %s", binlog_event_name((uint8_t)type));
    return &s->events[i - 1];
}

static void assert_same(struct slice got, struct slice expected, uint32_t event) {
    size_t at = 0;
    while (at < MIN(got.size, expected.size) && got.data[at] == expected.data[at]) at++;
    cr_assert(slice_equal(got, expected), "event %u differs at byte %zu: '%.*s', not '%.*s'", event,
              at, (int)got.size, got.data, (int)expected.size, expected.data);
}

static void assert_described(struct sample *s, enum binlog_event_type type, const char *expected) {
    struct buffer text = buffer_of(&s->arena);
    binlog_event_describe(last_of(s, type), &text);
    assert_same(buffer_slice(&text), slice_of_text(expected), 0);
}

/* Compares the values of an image with its last one, which is their text according to MySQL. */
static void assert_shown(struct sample *s, const struct binlog_table *table,
                         const struct binlog_cell *cells, uint32_t event) {
    struct buffer shown = buffer_of(&s->arena);
    for (uint32_t i = 0; i + 1 < table->column_count; i++) {
        const struct value *value = &cells[i].value;
        if (value_is_null(value)) continue;
        struct slice text = value_text(value, arena_alloc(&s->arena, VALUE_TEXT_BYTES_MAX));
        if (value->kind == VALUE_STRING)
            cr_assert_eq(charset_convert(collation_charset(value->collation)->id, CHARSET_BINARY,
                                         text, &s->arena, &text),
                         STATUS_OK);
        if (i > 0) buffer_append_byte(&shown, '|');
        buffer_append(&shown, text);
    }
    assert_same(buffer_slice(&shown), value_slice(&cells[table->column_count - 1].value), event);
}

Test(events, rows_have_the_values_that_mysql_shows) {
    struct sample s;
    sample_open(&s);
    struct binlog_table table = {0};
    uint32_t row_count = 0, diff_count = 0;
    for (uint32_t i = 0; i < s.count; i++) {
        struct binlog_event *event = &s.events[i];
        if (event->header.type == BINLOG_TABLE_MAP)
            cr_assert_eq(binlog_table_decode(event->body, &s.arena, &table), STATUS_OK);
        for (; binlog_is_rows(event->header.type) && event->rows.images.size > 0; row_count++) {
            struct binlog_row row;
            cr_assert_eq(binlog_rows_next(&event->rows, &table, &s.arena, &row), STATUS_OK);
            for (uint32_t k = 0; k < table.column_count && row.after != NULL; k++) {
                struct value *value = &row.after[k].value;
                if (row.after[k].kind != BINLOG_CELL_JSON_DIFF) continue;
                cr_assert_eq(
                    binlog_json_apply(&row.before[k].value, value_slice(value), &s.arena, value),
                    STATUS_OK);
                diff_count++;
            }
            if (row.before != NULL) assert_shown(&s, &table, row.before, i);
            if (row.after != NULL) assert_shown(&s, &table, row.after, i);
        }
    }
    cr_assert_eq(row_count, 20);
    cr_assert_eq(diff_count, 2);
    arena_close(&s.arena);
}

static void put_image(struct binlog_writer *writer, const struct binlog_table *table,
                      struct slice columns, const struct binlog_cell *cells) {
    if (cells == NULL) return;
    struct arena *arena = writer->out->arena;
    struct value *values = arena_array(arena, struct value, table->column_count);
    for (uint32_t i = 0; i < table->column_count; i++) values[i] = cells[i].value;
    cr_assert_eq(binlog_image_encode(table, columns, values, arena, writer->out), STATUS_OK);
}

/* Tessera only reads this event. Encoding it again checks the text that was decoded. */
static void put_rows_query(struct binlog_writer *writer, struct slice text) {
    const size_t start = binlog_event_begin(writer, BINLOG_ROWS_QUERY, BINLOG_FLAG_IGNORABLE);
    buffer_append_byte(writer->out, (uint8_t)text.size);
    buffer_append(writer->out, text);
    binlog_event_end(writer, start);
}

static void put_rows(struct binlog_writer *writer, const struct binlog_table *table,
                     struct binlog_rows rows) {
    const size_t start = binlog_rows_begin(writer, &rows);
    struct binlog_row row;
    while (binlog_rows_next(&rows, table, writer->out->arena, &row) == STATUS_OK) {
        put_image(writer, table, rows.before_columns, row.before);
        put_image(writer, table, rows.after_columns, row.after);
    }
    binlog_event_end(writer, start);
}

/* Encodes the event again, unless its type or content is one that Tessera never writes. */
static void put_again(struct binlog_writer *writer, const struct binlog_event *event,
                      struct binlog_table *table) {
    struct gtid_set set;
    switch (event->header.type) {
    case BINLOG_PREVIOUS_GTIDS:
        cr_assert_eq(gtid_set_decode(event->body, writer->out->arena, &set), STATUS_OK);
        binlog_put_previous_gtids(writer, &set);
        return;
    case BINLOG_GTID:
        binlog_put_gtid(writer, &event->gtid, event->gtid.transaction_bytes - event->header.size);
        return;
    case BINLOG_QUERY:
        /* MySQL gives DDL and the BEGIN of an update variables that the decoder skips. */
        if (event[2].header.type == BINLOG_WRITE_ROWS) binlog_put_query(writer, &event->query);
        return;
    case BINLOG_TABLE_MAP:
        cr_assert_eq(binlog_table_decode(event->body, writer->out->arena, table), STATUS_OK);
        binlog_put_table_map(writer, table);
        return;
    case BINLOG_WRITE_ROWS:
    case BINLOG_UPDATE_ROWS:
    case BINLOG_DELETE_ROWS: put_rows(writer, table, event->rows); return;
    case BINLOG_XID: binlog_put_xid(writer, event->xid); return;
    case BINLOG_XA_PREPARE: binlog_put_xa_prepare(writer, &event->xa_prepare); return;
    case BINLOG_ROWS_QUERY: put_rows_query(writer, event->text); return;
    case BINLOG_ROTATE: binlog_put_rotate(writer, &event->place); return;
    default: return;
    }
}

Test(events, decoded_events_are_encoded_to_the_bytes_of_mysql) {
    struct sample s;
    sample_open(&s);
    struct binlog_table table = {0};
    uint32_t compared_count = 0;
    for (uint32_t i = 0; i < s.count; i++) {
        const struct binlog_header *header = &s.events[i].header;
        const bool is_inner = header->size == BINLOG_HEADER_BYTES + s.events[i].body.size;
        struct buffer out = buffer_of(&s.arena);
        struct binlog_writer writer = {.out = &out,
                                       .server_id = header->server_id,
                                       .time_s = header->time_s,
                                       .position =
                                           is_inner ? 0 : header->end_position - header->size,
                                       .omits_checksums = is_inner};
        put_again(&writer, &s.events[i], &table);
        if (out.size > 0) assert_same(buffer_slice(&out), s.bytes[i], i);
        compared_count += out.size > 0;
    }
    cr_assert_gt(compared_count, 50);
    arena_close(&s.arena);
}

Test(events, the_format_description_differs_from_mysqls_only_in_the_version) {
    struct sample s;
    sample_open(&s);
    struct buffer out = buffer_of(&s.arena);
    binlog_put_format(&(struct binlog_writer){.out = &out, .position = BINLOG_MAGIC_BYTES});
    struct binlog_decoder decoder = {0};
    struct binlog_event event;
    cr_assert_eq(binlog_decode(&decoder, buffer_slice(&out), &event), STATUS_OK);
    cr_assert(decoder.has_checksums);
    assert_same(slice_part(event.body, 52, SIZE_MAX), slice_part(s.events[0].body, 52, SIZE_MAX),
                0);
    arena_close(&s.arena);
}

Test(events, tags_branches_and_session_state_are_read) {
    struct sample s;
    sample_open(&s);
    assert_described(&s, BINLOG_TAGGED_GTID,
                     "SET @@SESSION.GTID_NEXT= "
                     "'3e11fa47-71ca-11e1-9e33-c80aa9429562:blue:1234567890123'");
    assert_described(&s, BINLOG_PREVIOUS_GTIDS, "3e11fa47-71ca-11e1-9e33-c80aa9429562:earlier:7");
    assert_described(&s, BINLOG_ROWS_QUERY, "# DELETE FROM documents WHERE id = 2");
    const struct binlog_event *tagged = last_of(&s, BINLOG_TAGGED_GTID), *next = tagged + 1;
    while (!binlog_is_gtid(next->header.type)) next++;
    cr_assert_eq(tagged->gtid.transaction_bytes,
                 next[-1].header.end_position - tagged->header.end_position + tagged->header.size);
    const struct binlog_xa_prepare *prepare = &last_of(&s, BINLOG_XA_PREPARE)->xa_prepare;
    cr_assert(prepare->format_id == 7 && slice_equal(prepare->bqual, SLICE_LITERAL("branch")));
    const struct binlog_query *alter = &last_of(&s, BINLOG_QUERY)->query;
    cr_assert(alter->time_s == 1700000000 && alter->microseconds == 250000);
    cr_assert(alter->sql_mode == 4 && alter->auto_increment_increment == 3 && alter->ddl_xid != 0);
    cr_assert(alter->options & BINLOG_OPTION_NO_FOREIGN_KEY_CHECKS);
    cr_assert(slice_equal(alter->time_zone, SLICE_LITERAL("+05:30")));
    cr_assert_eq(alter->require_primary_key, BINLOG_OFF);
    arena_close(&s.arena);
}

Test(events, any_flipped_byte_is_found) {
    struct sample s;
    sample_open(&s);
    const struct slice good = s.bytes[last_of(&s, BINLOG_TABLE_MAP) - s.events];
    uint8_t *bytes = memcpy(arena_alloc(&s.arena, good.size), good.data, good.size);
    for (size_t i = 0; i < good.size; i++) {
        struct binlog_decoder decoder = {.has_checksums = true};
        struct binlog_event event;
        bytes[i] ^= 4;
        cr_assert_eq(binlog_decode(&decoder, slice_of(bytes, good.size), &event), STATUS_CORRUPT);
        bytes[i] ^= 4;
    }
    arena_close(&s.arena);
}

Test(events, a_heartbeat_of_version_2_carries_a_position_beyond_4_gib) {
    struct sample s;
    sample_open(&s);
    struct buffer out = buffer_of(&s.arena);
    const struct binlog_place place = {SLICE_LITERAL("binlog.000002"), 5 * GIB};
    binlog_put_heartbeat(&(struct binlog_writer){.out = &out}, BINLOG_HEARTBEAT_V2, &place);
    struct binlog_event event;
    cr_assert_eq(binlog_decode(&(struct binlog_decoder){true}, buffer_slice(&out), &event),
                 STATUS_OK);
    cr_assert(event.place.position == place.position && slice_equal(event.place.file, place.file));
    arena_close(&s.arena);
}

Test(events, random_values_of_every_type_round_trip) {
    struct sample s;
    sample_open(&s);
    struct random random;
    random_open(&random, 1);
    static const struct index_definition primary;
    struct column_type types[EVERY_TYPE_COUNT_MAX];
    const uint32_t count = every_type(types, COLUMN_NOT_NULL, &s.arena);
    for (uint32_t i = 0; i < 200 * count; i++) {
        const struct column_definition column = column_named("c", types[i % count]);
        const struct table_definition table = {
            .column_count = 1, .columns = &column, .indexes = &primary};
        const struct binlog_table map = binlog_table_of(&table, 1, &s.arena);
        cr_assert(binlog_column_fits(map.columns, &column.type));
        struct value value = random_value(&random, &column.type, &s.arena), again;
        struct buffer out = buffer_of(&s.arena);
        cr_assert_eq(binlog_value_encode(map.columns, &value, &s.arena, &out), STATUS_OK);
        struct reader reader = reader_of(buffer_slice(&out));
        cr_assert_eq(binlog_value_decode(map.columns, &reader, &s.arena, &again), STATUS_OK);
        cr_assert(reader_left(&reader) == 0 && value_fits(&again, &column.type));
        cr_assert_eq(value_compare_total(&value, &again, COLLATION_BINARY), 0, "%s",
                     column_kind_name(column.type.kind));
    }
    arena_close(&s.arena);
}

Test(events, a_document_whose_values_overlap_is_refused) {
    /* Each of 60 arrays has two entries that both point to the next, which makes 2^60 values. */
    struct sample s;
    sample_open(&s);
    uint8_t bytes[4 + 1 + 60 * 10 + 4] = {[4] = 2, [sizeof bytes - 2] = 4};
    store_le32(bytes, sizeof bytes - 4);
    for (size_t at = 5; at < sizeof bytes - 4; at += 10) {
        memcpy(bytes + at, (const uint8_t[]){2, 0, 0, 0, 2, 10, 0, 2, 10, 0}, 10);
        store_le16(bytes + at + 2, (uint16_t)(sizeof bytes - at));
    }
    const struct binlog_column column = {.type = MYSQL_TYPE_JSON, .size = 4};
    struct reader reader = reader_of(slice_of(bytes, sizeof bytes));
    struct value value;
    cr_assert_eq(binlog_value_decode(&column, &reader, &s.arena, &value), STATUS_CORRUPT);
    arena_close(&s.arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

Test(events, the_fuzzers_checks_hold_for_random_damage) {
    struct sample s;
    sample_open(&s);
    struct random random;
    random_open(&random, 1);
    uint8_t *copy = arena_alloc(&s.arena, s.file.size);
    for (uint32_t round = 0; round < 300; round++) {
        memcpy(copy, s.file.data, s.file.size);
        /* Only bodies are damaged, because a wrong size in a header hides all later events. */
        for (uint32_t i = 1; i < s.count; i++) {
            const struct slice body = s.events[i].body;
            if (s.events[i].header.end_position == 0 || !random_chance(&random, 0.4)) continue;
            const size_t at = (size_t)(body.data - s.file.data) + random_below(&random, body.size);
            copy[at] ^= (uint8_t)(round % 2 ? random_u64(&random) : 1u << random_below(&random, 8));
        }
        LLVMFuzzerTestOneInput(copy, s.file.size);
    }
    arena_close(&s.arena);
}

Test(events, a_row_is_refused_if_its_event_could_exceed_a_gibibyte) {
    enum { UTF32_GENERAL_CI = 60 };
    static const struct index_definition primary;
    struct column_definition column = column_named(
        "c", (struct column_type){.kind = COLUMN_LONGTEXT, .collation = COLLATION_DEFAULT});
    const struct table_definition table = {
        .column_count = 1, .columns = &column, .indexes = &primary};
    struct value value = {.kind = VALUE_STRING, .size = 1020 * MIB};
    cr_assert_null(binlog_row_refusal(&table, &value, NULL));
    value.size = 1024 * MIB;
    cr_assert_not_null(binlog_row_refusal(&table, &value, NULL));
    column.type.collation = UTF32_GENERAL_CI;
    value.size = 256 * MIB;
    cr_assert_not_null(binlog_row_refusal(&table, &value, NULL));
}

Test(events, a_revised_collation_has_the_id_of_mysql) {
    const struct column_type type = column_type_varchar(9, COLLATION_REVISED + 264);
    struct binlog_column column = {0};
    binlog_column_complete(&column, &type);
    cr_assert_eq(column.collation, 264);
}
