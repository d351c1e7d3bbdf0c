/* fuzz_binlog.c: fuzzes the decoders of binlog events, row images and GTID sets. No input may crash
 * them, and what they accept must mean the same after it is encoded and decoded again. */
#include "binlog/format/rows.h"
#include "tests/unit/base/chunks.h"
#include "tests/unit/binlog/format/gtid_equal.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_set(const struct gtid_set *set, struct arena *arena) {
    struct buffer text = buffer_of(arena), bytes = buffer_of(arena);
    struct gtid_set parsed, decoded;
    gtid_set_print(set, &text);
    gtid_set_encode(set, &bytes);
    CHECK(gtid_set_parse(buffer_slice(&text), arena, &parsed) == STATUS_OK);
    CHECK(gtid_set_decode(buffer_slice(&bytes), arena, &decoded) == STATUS_OK);
    CHECK(gtid_set_equal(set, &parsed) && gtid_set_equal(set, &decoded));
    CHECK(gtid_set_subtract(set, &parsed, arena).count == 0);
}

static void check_value(const struct binlog_column *column, const struct value *value,
                        struct arena *arena) {
    uint8_t texts[2][VALUE_TEXT_BYTES_MAX];
    const struct slice text = value_text(value, texts[0]);
    /* A string may be ill-formed, and then has no defined form in another encoding. */
    if (value->kind == VALUE_NULL || value->kind == VALUE_STRING) return;
    struct buffer bytes = buffer_of(arena);
    struct binlog_column own = *column;
    if (own.type == MYSQL_TYPE_JSON) own.size = 4;
    if (binlog_value_encode(&own, value, arena, &bytes) != STATUS_OK) {
        CHECK(arena_over_budget(arena));
        return;
    }
    struct reader reader = reader_of(buffer_slice(&bytes));
    struct value again;
    const enum status status = binlog_value_decode(&own, &reader, arena, &again);
    CHECK(status == STATUS_FULL || slice_equal(text, value_text(&again, texts[1])));
}

static void check_rows(struct binlog_rows *rows, const struct binlog_table *table,
                       struct arena *arena) {
    const struct arena_mark mark = arena_mark(arena);
    for (struct binlog_row row; binlog_rows_next(rows, table, arena, &row) == STATUS_OK;) {
        for (uint32_t i = 0; i < table->column_count && row.after != NULL; i++) {
            struct value value = row.after[i].value;
            if (row.after[i].kind == BINLOG_CELL_JSON_DIFF &&
                binlog_json_apply(&row.before[i].value, value_slice(&value), arena, &value) !=
                    STATUS_OK)
                continue;
            check_value(&table->columns[i], &value, arena);
        }
        arena_release(arena, &mark);
    }
}

static void check_event(struct binlog_event *event, struct binlog_table *table,
                        struct arena *arena) {
    struct buffer text = buffer_of(arena);
    struct gtid_set set;
    binlog_event_describe(event, &text);
    if (event->header.type == BINLOG_TABLE_MAP &&
        binlog_table_decode(event->body, arena, table) != STATUS_OK)
        table->column_count = 0;
    if (binlog_is_rows(event->header.type)) check_rows(&event->rows, table, arena);
    if (event->header.type == BINLOG_PREVIOUS_GTIDS &&
        gtid_set_decode(event->body, arena, &set) == STATUS_OK)
        check_set(&set, arena);
}

static void check_payload(const struct binlog_payload *payload, struct binlog_table *table,
                          struct arena *arena) {
    struct binlog_decoder decoder = {0};
    struct binlog_event event;
    struct slice events, bytes;
    if (binlog_payload_unpack(payload, arena, &events) != STATUS_OK) return;
    while (binlog_next_event(&events, &bytes) == STATUS_OK) {
        if (binlog_decode(&decoder, bytes, &event) == STATUS_OK) check_event(&event, table, arena);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 64 * MIB);
    struct gtid_set set;
    if (gtid_set_parse(slice_of(data, size), &arena, &set) == STATUS_OK) check_set(&set, &arena);
    struct binlog_decoder decoder = {0};
    struct binlog_table table = {0};
    struct binlog_event event;
    struct slice events = slice_part(slice_of(data, size), MIN(size, BINLOG_MAGIC_BYTES), size);
    for (struct slice bytes; binlog_next_event(&events, &bytes) == STATUS_OK;) {
        /* The fuzzer cannot guess checksums, so each event gets the right one. */
        uint8_t *copy = memcpy(arena_alloc(&arena, bytes.size), bytes.data, bytes.size);
        if (decoder.has_checksums) binlog_event_move(copy, 0);
        if (binlog_decode(&decoder, slice_of(copy, bytes.size), &event) != STATUS_OK) continue;
        check_event(&event, &table, &arena);
        if (event.header.type == BINLOG_TRANSACTION_PAYLOAD)
            check_payload(&event.payload, &table, &arena);
    }
    arena_close(&arena);
    return 0;
}
