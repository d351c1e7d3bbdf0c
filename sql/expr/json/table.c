/* table.c: the row cursor of JSON_TABLE.
 *
 * Each COLUMNS level has a cursor over the matches of its path. The next row comes from the
 * innermost level that has one. A level moves to its next match when all its nested levels are
 * exhausted:
 *
 *     document  [{"a": 1, "b": [7, 8]}, {"a": 2, "b": []}]
 *     levels    $[*] with column a, and nested $.b[*] with column b
 *     rows      (1, 7)  (1, 8)  (2, NULL)
 *
 *   (JSON-TABLE-1) A match gives a row with NULLs for all its nested levels only if none of them
 *       produced a row.
 *   (JSON-TABLE-2) The column values of a match are computed once, in the level's own arena. They
 *       stay valid until that level advances, even if the per-row arena is reset.
 */
#include "sql/expr/json/table.h"

#include "sql/expr/json/args.h"

void json_table_open(struct json_table_cursor *cursor, const struct json_table *table,
                     struct arena *arena) {
    cursor->table = table;
    cursor->row = arena_array(arena, struct value, table->column_count);
    for (uint32_t i = 0; i < table->level_count; i++) {
        cursor->levels[i].level = &table->levels[i];
    }
}

/* Returns a new mark for the next path search in the document. The search stamps its matches with
 * it to avoid duplicates. */
static uint32_t next_mark(struct json_table_cursor *cursor) {
    cursor->mark = MAX(cursor->mark + 1, JSON_MARK_FIRST);
    return cursor->mark;
}

static void level_start(struct json_table_cursor *cursor, uint32_t number, struct json *place,
                        struct eval_context *context) {
    struct json_level_cursor *self = &cursor->levels[number];
    arena_reset(self->places_arena);
    self->places = (struct json_places){
        .walk = {.context = context}, .arena = self->places_arena, .mark = next_mark(cursor)};
    self->at = 0;
    self->is_begun = false;
    json_path_find(&self->level->path, 0, place, &self->places);
}

/* ---- values ---- */

static enum status column_value(struct json_table_cursor *cursor,
                                const struct json_level_cursor *level, uint32_t column,
                                struct eval_context *context) {
    const struct json_table_column *own = &level->level->columns[column];
    struct json *place = level->places.items[level->at];
    struct value *out = &cursor->row[own->place];
    switch (own->kind) {
    case JSON_TABLE_ORDINALITY: *out = value_of_uint((uint64_t)level->at + 1); return STATUS_OK;
    case JSON_TABLE_VALUE:
        return json_column_read(&own->read, place, next_mark(cursor), context, out);
    case JSON_TABLE_EXISTS: {
        struct json_places found = {
            .walk = {.context = context}, .arena = context->arena, .mark = next_mark(cursor)};
        json_path_find(&own->read.path, 0, place, &found);
        if (found.walk.status != STATUS_OK) return found.walk.status;
        struct json truth = {.kind = JSON_INT, .i = found.count > 0};
        return json_column_convert(&own->read, &truth, context, out);
    }
    }
    UNREACHABLE();
}

/* Computes the columns of one COLUMNS clause (a level) for the current match of its path. The
 * values go into the level's own arena, so they stay valid until the level advances (JSON-TABLE-2).
 */
static enum status level_values(struct json_table_cursor *cursor, struct json_level_cursor *level,
                                struct eval_context *context) {
    struct arena *temporaries = context->arena;
    enum status status = STATUS_OK;
    arena_reset(level->values_arena);
    context->arena = level->values_arena;
    for (uint32_t i = 0; i < level->level->column_count && status == STATUS_OK; i++) {
        status = column_value(cursor, level, i, context);
    }
    context->arena = temporaries;
    return status;
}

/* Sets the columns of a level and of all its nested levels to NULL. */
static void level_clear(struct json_table_cursor *cursor, uint32_t number) {
    const struct json_table_level *level = &cursor->table->levels[number];
    for (uint32_t i = 0; i < level->column_count; i++) {
        cursor->row[level->columns[i].place] = value_null();
    }
    for (uint32_t i = 0; i < level->nested_count; i++) level_clear(cursor, level->nested[i]);
}

/* ---- rows ---- */

static enum status level_next(struct json_table_cursor *cursor, uint32_t number,
                              struct eval_context *context);

static enum status place_begin(struct json_table_cursor *cursor, struct json_level_cursor *self,
                               struct eval_context *context) {
    struct json *place = self->places.items[self->at];
    self->is_begun = true;
    self->has_given = false;
    self->nested = 0;
    if (self->level->nested_count > 0) level_start(cursor, self->level->nested[0], place, context);
    return level_values(cursor, self, context);
}

/* Produces the next row of the NESTED PATH clauses under the current match of this level's path.
 * Returns STATUS_END if they have no more rows. */
static enum status nested_next(struct json_table_cursor *cursor, struct json_level_cursor *self,
                               struct eval_context *context) {
    const struct json_table_level *level = self->level;
    while (self->nested < level->nested_count) {
        enum status status = level_next(cursor, level->nested[self->nested], context);
        if (status != STATUS_END) return status;
        level_clear(cursor, level->nested[self->nested]);
        if (++self->nested == level->nested_count) break;
        level_start(cursor, level->nested[self->nested], self->places.items[self->at], context);
    }
    return STATUS_END;
}

static enum status level_next(struct json_table_cursor *cursor, uint32_t number,
                              struct eval_context *context) {
    struct json_level_cursor *self = &cursor->levels[number];
    if (self->places.walk.status != STATUS_OK) return self->places.walk.status;
    while (self->at < self->places.count) {
        enum status status = self->is_begun ? STATUS_OK : place_begin(cursor, self, context);
        if (status == STATUS_OK) status = nested_next(cursor, self, context);
        /* A match without nested rows still gives one row (JSON-TABLE-1). */
        bool is_alone = status == STATUS_END && !self->has_given;
        self->has_given = true;
        if (is_alone) return STATUS_OK;
        if (status != STATUS_END) return status;
        self->at++;
        self->is_begun = false;
    }
    return STATUS_END;
}

void json_table_start(struct json_table_cursor *cursor, struct json *document,
                      struct eval_context *context) {
    level_start(cursor, 0, document, context);
    level_clear(cursor, 0);
}

enum status json_table_next(struct json_table_cursor *cursor, struct eval_context *context) {
    return level_next(cursor, 0, context);
}
