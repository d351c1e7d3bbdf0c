/* view.c: the stored format of a view, its columns, and its SHOW CREATE output.
 *
 * A view is the dictionary object "view/NAME". It holds the query as SQL text in Tessera's
 * canonical form, and the default database for that text.
 */
#include "base/format_level.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "row/text/collation.h"
#include "sql/catalog/catalog.h"
#include "sql/common/quote.h"
#include "sql/parse/parse.h"

struct slice view_encode(const struct view *view, struct arena *arena) {
    size_t size =
        64 + view->definer.size + view->database.size + view->algorithm.size + view->text.size;
    for (uint32_t i = 0; i < view->columns.count; i++) size += 8 + view->columns.items[i].size;
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    writer_u8(&writer, FORMAT_LEVEL);
    writer_u8(&writer, view->is_invoker);
    writer_slice(&writer, view->definer);
    writer_slice(&writer, view->database);
    writer_slice(&writer, view->algorithm);
    writer_slice(&writer, view->text);
    writer_u8(&writer, (uint8_t)view->check);
    writer_u8(&writer, view->is_updatable);
    writer_u32(&writer, view->columns.count);
    for (uint32_t i = 0; i < view->columns.count; i++)
        writer_slice(&writer, view->columns.items[i]);
    writer_u16(&writer, view->collation);
    CHECK(!writer.failed);
    return writer_written(&writer);
}

static void decode_options(struct reader *reader, struct arena *arena, struct view *view) {
    uint8_t check = reader_u8(reader);
    if (check > VIEW_CHECK_CASCADED) reader_fail(reader);
    view->check = (enum bind_view_check)check;
    view->is_updatable = reader_u8(reader);
    uint32_t count = reader_u32(reader);
    if (count > reader_left(reader)) reader_fail(reader); /* Each name needs at least one byte. */
    if (reader->failed || count == 0) return;
    view->columns.items = arena_array(arena, struct slice, count);
    for (uint32_t i = 0; i < count; i++)
        view->columns.items[view->columns.count++] = reader_slice(reader);
}

bool view_decode(struct slice bytes, struct arena *arena, struct view *view_out) {
    struct reader reader = reader_of(bytes);
    uint8_t format = reader_u8(&reader);
    *view_out = (struct view){.is_invoker = reader_u8(&reader)};
    view_out->definer = reader_slice(&reader);
    view_out->database = reader_slice(&reader);
    view_out->algorithm = reader_slice(&reader);
    view_out->text = reader_slice(&reader);
    decode_options(&reader, arena, view_out);
    view_out->collation = reader_u16(&reader);
    return format == FORMAT_LEVEL && !reader.failed && collation_find(view_out->collation) != NULL;
}

bool view_find(struct session *session, struct slice database, struct slice name,
               struct view *view_out) {
    struct slice bytes;
    return catalog_view(session, database, name, &bytes) &&
           view_decode(bytes, session->frame->arena, view_out);
}

/* Consumes a name in backticks, in which two backticks stand for one. */
static struct slice take_quoted(struct slice text, size_t *at, struct arena *arena) {
    struct buffer name = buffer_of(arena);
    for (size_t i = *at + 1; i < text.size; i++) {
        bool is_quote = text.data[i] == '`';
        bool is_doubled = is_quote && i + 1 < text.size && text.data[i + 1] == '`';
        *at = i + 1;
        if (is_quote && !is_doubled) break;
        buffer_append_byte(&name, text.data[i]);
        i += is_doubled;
    }
    return buffer_slice(&name);
}

void view_definer(const struct view *view, struct arena *arena, struct slice *user_out,
                  struct slice *host_out) {
    size_t at = 0;
    *user_out = take_quoted(view->definer, &at, arena);
    at++; /* Skip the '@'. */
    *host_out = take_quoted(view->definer, &at, arena);
}

struct bind_view view_as_found(struct session *session, const struct view *view) {
    struct bind_view found = {.text = view->text,
                              .columns = view->columns,
                              .database = view->database,
                              .check = view->check,
                              .collation = view->collation,
                              .is_temptable =
                                  slice_equal_nocase(view->algorithm, SLICE_LITERAL("TEMPTABLE"))};
    found.is_merge_forced = slice_equal_nocase(view->algorithm, SLICE_LITERAL("MERGE"));
    if (!view->is_invoker) view_definer(view, session->frame->arena, &found.user, &found.host);
    return found;
}

static void append_columns(struct buffer *out, const struct ast_identifiers *columns) {
    for (uint32_t i = 0; i < columns->count; i++) {
        buffer_append(out, i == 0 ? SLICE_LITERAL(" (") : SLICE_LITERAL(","));
        quote_name(out, columns->items[i]);
    }
    if (columns->count > 0) buffer_append_byte(out, ')');
}

void view_put_head(const struct view *view, struct buffer *out) {
    buffer_append(out, SLICE_LITERAL("CREATE ALGORITHM="));
    /* Release 0.9.0 stored any quoted word, which must not become a part of a dump's SQL. */
    const bool is_chosen =
        slice_is_word(view->algorithm, "MERGE") || slice_is_word(view->algorithm, "TEMPTABLE");
    buffer_append(out, is_chosen ? view->algorithm : SLICE_LITERAL("UNDEFINED"));
    buffer_append(out, SLICE_LITERAL(" DEFINER="));
    buffer_append(out, view->definer);
    buffer_append(out, view->is_invoker ? SLICE_LITERAL(" SQL SECURITY INVOKER VIEW ")
                                        : SLICE_LITERAL(" SQL SECURITY DEFINER VIEW "));
}

void view_put_tail(const struct view *view, struct buffer *out) {
    append_columns(out, &view->columns);
    buffer_append(out, SLICE_LITERAL(" AS "));
    buffer_append(out, view->text);
    if (view->check == VIEW_CHECK_LOCAL)
        buffer_append(out, SLICE_LITERAL(" WITH LOCAL CHECK OPTION"));
    if (view->check == VIEW_CHECK_CASCADED)
        buffer_append(out, SLICE_LITERAL(" WITH CASCADED CHECK OPTION"));
}

struct slice view_show_create(struct session *session, const struct view *view, struct slice name) {
    struct buffer text = buffer_of(session->frame->arena);
    view_put_head(view, &text);
    quote_name(&text, name);
    view_put_tail(view, &text);
    return buffer_slice(&text);
}

/* Binds SELECT * FROM the view. Returns NULL if the view's query is no longer valid. */
static const struct bound_query *bind_all(struct session *session, struct slice database,
                                          struct slice name) {
    struct arena *arena = session->frame->arena;
    struct buffer text = buffer_of(arena);
    struct bound_statement *bound;
    struct parse_result result;
    struct catalog catalog;
    buffer_append(&text, SLICE_LITERAL("select * from "));
    quote_name(&text, database);
    buffer_append_byte(&text, '.');
    quote_name(&text, name);
    const struct parse_input input = {.text = buffer_slice(&text), .waiter = session->waiter};
    if (parse_statement(arena, &input, &result) != STATUS_OK) return NULL;
    catalog_open(&catalog, session);
    catalog.base.find_temporary = NULL; /* A temporary table of the same name must not stand in. */
    const struct bind_input bind = catalog_bind_input(&catalog, arena);
    return bind_statement(&bind, result.statement, &bound) == STATUS_OK ? bound->query : NULL;
}

/* Copies the default and the comment of the table column that a view's column selects. */
static void inherit_from_origin(struct session *session, const struct bound_item *item,
                                struct column_definition *column) {
    struct arena *arena = session->frame->arena;
    const struct table *table =
        item->origin_table.size == 0
            ? NULL
            : schema_table(session->schema, item->origin_schema, item->origin_table);
    int32_t place = table == NULL ? -1 : table_find_column(table->definition, item->origin_column);
    if (place < 0) return;
    const struct column_definition *origin = &table->definition->columns[place];
    column->comment = arena_copy(arena, origin->comment);
    if ((origin->options & COLUMN_GENERATED) != 0) return;
    if ((origin->options & COLUMN_AUTO_INCREMENT) != 0) {
        column->default_value = value_of_int(0);
        return;
    }
    column->options = origin->options & COLUMN_ON_UPDATE_NOW;
    column->default_kind = origin->default_kind;
    column->default_value = value_copy(&origin->default_value, arena);
    column->default_text = arena_copy(arena, origin->default_text);
}

const struct table_definition *view_definition(struct session *session, struct slice database,
                                               struct slice name) {
    struct arena *arena = session->frame->arena;
    struct table_definition *definition = arena_new(arena, struct table_definition);
    struct diagnostics ignored; /* The binder's errors are discarded. */
    diagnostics_open(&ignored, arena, 0);
    frame_push(session)->diagnostics = &ignored;
    const struct bound_query *query = bind_all(session, database, name);
    frame_pop(session);
    uint32_t count = query != NULL ? query->column_count : 0;
    struct column_definition *made = arena_array(arena, struct column_definition, count + 1);
    for (uint32_t i = 0; i < count; i++)
        made[i] = (struct column_definition){.name = query->items[i].name,
                                             .type = query->items[i].type,
                                             .default_kind = DEFAULT_VALUE,
                                             .default_value = value_null(),
                                             .absent_value = value_null()};
    for (uint32_t i = 0; i < count; i++) inherit_from_origin(session, &query->items[i], &made[i]);
    *definition = (struct table_definition){.database = arena_copy(arena, database),
                                            .name = arena_copy(arena, name),
                                            .comment = SLICE_LITERAL("VIEW"),
                                            .options = TABLE_VIEW,
                                            .column_count = (uint16_t)count,
                                            .columns = made};
    return definition;
}

enum status view_check_definition(struct session *session,
                                  const struct table_definition *definition) {
    struct arena *arena = session->frame->arena;
    if (definition->column_count > 0) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_VIEW_INVALID,
                             arena_text(arena, definition->database),
                             arena_text(arena, definition->name));
}
