/* table_window.c: collects the tables of a listing into windows. */
#include "sql/catalog/monitor/table_window.h"

#include "row/table/table.h"
#include "sql/session/session.h"

/* A window ends when its tables have this many indexes, counted once for each partition. */
#define WINDOW_INDEXES_MAX 2048

struct windowing {
    struct table_window window;
    table_window_handler *handle;
    uint32_t index_count;
};

static enum status window_flush(struct info_row *row, struct windowing *windowing) {
    struct table_window *window = &windowing->window;
    if (window->count == 0) return STATUS_OK;
    const enum status status = windowing->handle(row, window);
    arena_reset(window->arena);
    window->count = windowing->index_count = 0;
    row->context = windowing;
    return status;
}

static enum status window_add(struct info_row *row, const struct table_definition *definition,
                              const struct table *base) {
    struct windowing *windowing = row->context;
    struct table_window *window = &windowing->window;
    const struct partitioning *partitioning = definition->partitioning;
    window->tables[window->count++] = (struct listed_table){definition, base};
    windowing->index_count +=
        definition->index_count * (partitioning == NULL ? 1u : partitioning->count);
    bool is_full =
        window->count == WINDOW_TABLES_MAX || windowing->index_count >= WINDOW_INDEXES_MAX;
    return is_full ? window_flush(row, windowing) : STATUS_OK;
}

enum status table_window_each(struct info_row *row, table_window_handler *handle,
                              info_on_table *visit) {
    struct windowing *windowing = arena_new(row->arena, struct windowing);
    frame_push(row->session);
    windowing->window.arena = frame_add_arena(row->session);
    windowing->window.visit = visit;
    windowing->handle = handle;
    row->context = windowing;
    enum status status = info_each_table(row, window_add);
    if (status == STATUS_OK) status = window_flush(row, windowing);
    frame_pop(row->session);
    return status;
}
