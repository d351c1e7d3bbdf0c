/* test_render.c: tests of the events that a transaction becomes, which are read back as text. */
#include <criterion/criterion.h>

#include "binlog/format/rows.h"
#include "binlog/render/render.h"
#include "tests/unit/base/chunks.h"
#include "tests/unit/row/tables.h"

#define POSITION 1000

/* The table (id BIGINT PRIMARY KEY, u BIGINT UNIQUE, body LONGBLOB) and a hidden column. */
struct scene {
    struct chunks chunks;
    struct arena arena;
    struct column_definition columns[4];
    struct index_definition indexes[2];
    struct table_definition definition;
    struct render_table *table;
    struct renderer *renderer;
    size_t step_bytes_max;
};

static void scene_open(struct scene *s) {
    static const struct index_part parts[] = {{.column = 0}, {.column = 1}};
    *s = (struct scene){.chunks = chunks_open()};
    arena_open(&s->arena, &s->chunks.source, 0);
    s->columns[0] = column_named("id", column_type_bigint(COLUMN_NOT_NULL));
    s->columns[1] = column_named("u", column_type_bigint(0));
    s->columns[2] = column_named(
        "body", (struct column_type){.kind = COLUMN_LONGBLOB, .collation = COLLATION_BINARY});
    s->columns[3] = column_named("!hidden!", column_type_bigint(0));
    s->columns[3].options = COLUMN_HIDDEN | COLUMN_GENERATED_VIRTUAL;
    s->indexes[0] = (struct index_definition){.part_count = 1, .parts = &parts[0]};
    s->indexes[1] =
        (struct index_definition){.kind = INDEX_UNIQUE, .part_count = 1, .parts = &parts[1]};
    s->definition = (struct table_definition){.id = 5,
                                              .database = SLICE_LITERAL("d"),
                                              .name = SLICE_LITERAL("t"),
                                              .column_count = 4,
                                              .index_count = 2,
                                              .columns = s->columns,
                                              .indexes = s->indexes};
    s->table = render_table_open(&s->definition, &s->arena);
    s->renderer = renderer_open(&s->chunks.source);
}

static void scene_close(struct scene *s) {
    renderer_close(s->renderer);
    arena_close(&s->arena);
    cr_assert_eq(s->chunks.out_bytes, 0);
}

static struct slice row_of(struct scene *s, int64_t id, int64_t u, size_t size, int64_t hidden) {
    const struct slice body = slice_of(arena_alloc_zeroed(&s->arena, size), size);
    const struct value values[] = {value_of_int(id), value_of_int(u),
                                   value_of_string(body, COLLATION_BINARY), value_of_int(hidden)};
    struct buffer bytes = buffer_of(&s->arena);
    struct slice row;
    cr_assert_eq(row_encode(render_table_layout(s->table), values, &bytes, &row), STATUS_OK);
    return row;
}

static enum status render_all(struct scene *s, const struct render_change *changes, size_t count,
                              struct buffer *out) {
    const struct render_txn txn = {.origin.gtid = {{.tag = "blue"}, 9},
                                   .number = 3,
                                   .changes = changes,
                                   .change_count = count};
    render_begin(s->renderer, &txn, POSITION);
    enum status status = STATUS_BUSY;
    while (status == STATUS_BUSY) {
        struct slice events;
        status = render_step(s->renderer, &events);
        buffer_append(out, events);
        s->step_bytes_max = MAX(s->step_bytes_max, events.size);
    }
    return status;
}

/* Prints an image as "(id,u,size of body)". */
static void print_image(const struct binlog_cell *cells, struct buffer *text) {
    if (cells == NULL) return;
    for (int i = 0; i < 3; i++) cr_assert_eq(cells[i].kind, BINLOG_CELL_VALUE);
    buffer_printf(text, "(%d,%d,%u)", (int)cells[0].value.i, (int)cells[1].value.i,
                  cells[2].value.size);
}

static void print_rows(struct binlog_rows *rows, const struct binlog_table *table,
                       struct buffer *text) {
    cr_assert(rows->flags & BINLOG_ROWS_NO_FOREIGN_KEY_CHECKS);
    cr_assert_eq(table->column_count, 3);
    while (rows->images.size > 0) {
        struct binlog_row row;
        cr_assert_eq(binlog_rows_next(rows, table, text->arena, &row), STATUS_OK);
        buffer_printf(text, "%c", binlog_event_name(rows->type)[0]);
        print_image(row.before, text);
        print_image(row.after, text);
    }
}

/* Checks the frame of the transaction, and returns its rows. */
static const char *rendered(struct scene *s, const struct render_change *changes, size_t count) {
    struct buffer out = buffer_of(&s->arena), text = buffer_of(&s->arena);
    cr_assert_eq(render_all(s, changes, count, &out), STATUS_OK);
    struct binlog_decoder decoder = {.has_checksums = true};
    struct binlog_table table = {0};
    struct binlog_event event = {0};
    for (struct slice rest = buffer_slice(&out), bytes; rest.size > 0;) {
        cr_assert_eq(binlog_next_event(&rest, &bytes), STATUS_OK);
        cr_assert_eq(binlog_decode(&decoder, bytes, &event), STATUS_OK);
        cr_assert_eq(event.header.end_position, POSITION + out.size - rest.size);
        if (bytes.data == out.data) cr_assert_eq(event.gtid.transaction_bytes, out.size);
        if (event.header.type == BINLOG_TABLE_MAP)
            cr_assert_eq(binlog_table_decode(event.body, &s->arena, &table), STATUS_OK);
        if (!binlog_is_rows(event.header.type)) continue;
        print_rows(&event.rows, &table, &text);
        if (event.rows.flags & BINLOG_ROWS_STATEMENT_END) table.column_count = 0;
    }
    cr_assert(event.header.type == BINLOG_XID && table.column_count == 0);
    return arena_text(&s->arena, buffer_slice(&text));
}

Test(render, deletes_precede_updates_and_inserts) {
    struct scene s;
    scene_open(&s);
    const struct render_change changes[] = {
        {s.table, SLICE_EMPTY, row_of(&s, 1, 20, 0, 0)},
        {s.table, row_of(&s, 2, 20, 0, 0), row_of(&s, 2, 30, 0, 0)},
        {s.table, row_of(&s, 3, 30, 0, 0), SLICE_EMPTY}};
    cr_assert_str_eq(rendered(&s, changes, 3), "D(3,30,0)U(2,20,0)(2,30,0)W(1,20,0)");
    scene_close(&s);
}

Test(render, updates_that_swap_a_unique_value_become_deletes_and_inserts) {
    struct scene s;
    scene_open(&s);
    const struct render_change changes[] = {
        {s.table, row_of(&s, 1, 10, 0, 0), row_of(&s, 1, 20, 0, 0)},
        {s.table, row_of(&s, 3, 30, 0, 0), row_of(&s, 3, 30, 1, 0)},
        {s.table, row_of(&s, 2, 20, 0, 0), row_of(&s, 2, 10, 0, 0)}};
    cr_assert_str_eq(rendered(&s, changes, 3),
                     "D(1,10,0)D(2,20,0)U(3,30,0)(3,30,1)W(1,20,0)W(2,10,0)");
    cr_assert_str_eq(rendered(&s, changes, 1), "U(1,10,0)(1,20,0)");
    scene_close(&s);
}

Test(render, a_transaction_without_a_visible_change_has_no_events) {
    struct scene s;
    scene_open(&s);
    const struct render_change changes[] = {
        {s.table, SLICE_EMPTY, SLICE_EMPTY},
        {s.table, row_of(&s, 1, 10, 0, 0), row_of(&s, 1, 10, 0, 1)},
        {s.table, SLICE_EMPTY, SLICE_LITERAL("no row")}};
    struct buffer out = buffer_of(&s.arena);
    cr_assert_eq(render_all(&s, changes, 2, &out), STATUS_END);
    cr_assert_eq(render_all(&s, changes, 3, &out), STATUS_CORRUPT);
    cr_assert_eq(out.size, 0);
    scene_close(&s);
}

Test(render, a_large_transaction_comes_in_bounded_steps) {
    enum { COUNT = 6000 };
    struct scene s;
    scene_open(&s);
    struct render_change *changes = arena_array(&s.arena, struct render_change, COUNT);
    struct buffer expected = buffer_of(&s.arena);
    for (int i = 0; i < COUNT; i++) {
        changes[i] = (struct render_change){s.table, SLICE_EMPTY, row_of(&s, i, i, 1000, 0)};
        buffer_printf(&expected, "W(%d,%d,1000)", i, i);
    }
    cr_assert(slice_equal(slice_of_text(rendered(&s, changes, COUNT)), buffer_slice(&expected)));
    cr_assert_lt(s.step_bytes_max, MIB);
    scene_close(&s);
}
