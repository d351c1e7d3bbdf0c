/* row_layout.c: computes where the columns are in the rows of a table or of a computed result.
 *
 * A layout has one shape for each number of slots that a row may store. The shapes of one row
 * version share an array with the place of each column, so a reader finds a column in any version
 * with two array lookups:
 *
 *   the row's count --> shape --> places[column] --> null bit, offset
 *
 * The sizes in a shape and the offsets in a place are prefix sums over the slots of that version.
 */
#include "row/format/row_parts.h"

static_assert(TABLE_COLUMN_COUNT_MAX <= TABLE_SLOT_COUNT_MAX, "every column has a slot");
static_assert(TABLE_SLOT_COUNT_MAX <= ROW_COUNT_MASK, "the header's count has 13 bits");

/* --- columns --- */

static uint8_t integer_width(uint8_t kind) {
    switch (kind) {
    case COLUMN_TINYINT: return 1;
    case COLUMN_SMALLINT: return 2;
    case COLUMN_MEDIUMINT: return 3;
    case COLUMN_INT: return 4;
    default: return 8;
    }
}

static void column_reads(struct row_column *column, enum row_read read, uint32_t width) {
    column->read = (uint8_t)read;
    column->width = (uint8_t)width;
}

void row_column_of_type(struct row_column *column, const struct column_type *type) {
    bool has_fraction = type->scale > 0;
    *column = (struct row_column){.read = READ_NULL};
    column->type = *type;
    column->scale = type->scale;
    column->collation = type->collation;
    column->is_nullable = column_type_is_nullable(type);
    if (column_kind_is_integer(type->kind)) {
        enum row_read read = column_type_is_unsigned(type) ? READ_UINT : READ_INT;
        column_reads(column, read, integer_width(type->kind));
        return;
    }
    switch (type->kind) {
    case COLUMN_FLOAT: column_reads(column, READ_FLOAT, 4); return;
    case COLUMN_DOUBLE: column_reads(column, READ_DOUBLE, 8); return;
    case COLUMN_DECIMAL: {
        uint32_t width = decimal_bytes(type->precision);
        column_reads(column, width <= 8 ? READ_DECIMAL : READ_DECIMAL_LARGE, width);
        return;
    }
    case COLUMN_DATE: column_reads(column, READ_DATE, 3); return;
    case COLUMN_TIME:
        column_reads(column, has_fraction ? READ_TIME_US : READ_TIME_S, has_fraction ? 6 : 3);
        return;
    case COLUMN_DATETIME:
        column_reads(column, has_fraction ? READ_DATETIME_US : READ_DATETIME_S,
                     has_fraction ? 8 : 5);
        return;
    case COLUMN_TIMESTAMP:
        column_reads(column, has_fraction ? READ_TIMESTAMP_US : READ_TIMESTAMP_S,
                     has_fraction ? 8 : 4);
        return;
    case COLUMN_YEAR: column_reads(column, READ_YEAR, 1); return;
    case COLUMN_BIT: column_reads(column, READ_BIT, (type->length + 7) / 8); return;
    case COLUMN_ENUM: column_reads(column, READ_ENUM, type->member_count > 255 ? 2 : 1); return;
    case COLUMN_SET: column_reads(column, READ_SET, (type->member_count + 7u) / 8); return;
    case COLUMN_BINARY: column_reads(column, READ_BINARY, type->length); return;
    case COLUMN_JSON: column_reads(column, READ_JSON, 0); return;
    case COLUMN_NULL:
        column_reads(column, READ_NULL, 0);
        column->is_nullable = true;
        return;
    default: column_reads(column, READ_STRING, 0); return;
    }
}

/* --- shapes --- */

/* A layout under construction, with writable pointers to its arrays. */
struct layout_builder {
    struct row_layout *layout;
    struct row_column *columns;
    struct row_shape *shapes;
    uint16_t *slot_columns;
    struct arena *arena;
};

static struct layout_builder builder_open(uint32_t column_count, uint32_t slot_count,
                                          struct arena *arena) {
    CHECK(column_count <= TABLE_COLUMN_COUNT_MAX);
    const struct layout_builder builder = {arena_new(arena, struct row_layout),
                                           arena_array(arena, struct row_column, column_count),
                                           arena_array(arena, struct row_shape, slot_count + 1),
                                           arena_array(arena, uint16_t, slot_count), arena};
    *builder.layout = (struct row_layout){.column_count = column_count,
                                          .slot_count = (uint16_t)slot_count,
                                          .columns = builder.columns,
                                          .shapes = builder.shapes,
                                          .slot_columns = builder.slot_columns};
    for (uint32_t slot = 0; slot < slot_count; slot++) builder.slot_columns[slot] = ROW_NO_COLUMN;
    return builder;
}

static void builder_place(const struct layout_builder *builder, uint32_t column,
                          const struct column_type *type, uint32_t slot) {
    row_column_of_type(&builder->columns[column], type);
    builder->columns[column].slot = (uint16_t)slot;
    builder->slot_columns[slot] = (uint16_t)column;
}

/* Returns the form of a slot in the newest row version. A slot without a column takes no space. */
static struct former_slot newest_form(const struct layout_builder *builder, uint32_t slot) {
    if (builder->slot_columns[slot] == ROW_NO_COLUMN) return (struct former_slot){0};
    const struct row_column *column = &builder->columns[builder->slot_columns[slot]];
    return (struct former_slot){.is_nullable = column->is_nullable,
                                .is_variable = row_read_is_variable(column->read),
                                .width = column->width};
}

/* Computes the shapes of the counts below `until` for one row version. `former` has an entry for
 * each slot, which is NULL if the slot has its newest form in this version. The array itself is
 * NULL for the newest version. */
static void builder_add_version(const struct layout_builder *builder,
                                const struct former_slot *const *former, uint32_t until) {
    struct row_place *places =
        arena_array(builder->arena, struct row_place, builder->layout->column_count);
    struct row_shape shape = {.places = places};
    for (uint32_t slot = 0; slot + 1 < until; slot++) {
        bool is_former = former != NULL && former[slot] != NULL;
        const struct former_slot form = is_former ? *former[slot] : newest_form(builder, slot);
        if (builder->slot_columns[slot] != ROW_NO_COLUMN)
            places[builder->slot_columns[slot]] =
                (struct row_place){shape.fixed_bytes, shape.variable_count,
                                   form.is_nullable ? shape.null_count : ROW_NO_NULL_BIT};
        builder->shapes[slot] = shape;
        shape.fixed_bytes += form.width;
        shape.null_count += form.is_nullable;
        shape.variable_count += form.is_variable;
    }
    builder->shapes[until - 1] = shape;
}

/* Adds the earlier row versions from the newest to the oldest. Each overwrites the shapes of the
 * counts that are too small for the version after it. */
static void builder_add_former(const struct layout_builder *builder,
                               const struct table_slots *slots) {
    const struct former_slot **former =
        arena_array(builder->arena, const struct former_slot *, slots->count);
    builder->layout->version_count_min = slots->former[slots->former_count - 1].until;
    for (uint32_t i = slots->former_count; i > 0; i--) {
        const struct former_slot *form = &slots->former[i - 1];
        former[form->slot] = form;
        if (i == 1 || form[-1].until != form->until)
            builder_add_version(builder, former, form->until);
    }
}

static struct row_layout *builder_finish(const struct layout_builder *builder) {
    struct row_layout *layout = builder->layout;
    for (uint32_t i = 0; i < layout->column_count; i++) {
        const struct row_column *column = &layout->columns[i];
        /* This column and all slots before it are stored in every row (ROW-2). */
        if (!column->is_nullable && column->absent_value.kind == VALUE_NULL)
            layout->required_count = MAX(layout->required_count, (uint16_t)(column->slot + 1));
    }
    builder_add_version(builder, NULL, layout->slot_count + 1u);
    layout->whole = layout->shapes[layout->slot_count];
    return layout;
}

struct row_layout *row_layout_of_table(const struct table_definition *table, struct arena *arena) {
    const struct layout_builder builder =
        builder_open(table->column_count, table_slot_count(table), arena);
    for (uint32_t i = 0; i < table->column_count; i++) {
        builder_place(&builder, i, &table->columns[i].type, table_slot_of(table, i));
        builder.columns[i].absent_value = value_copy(&table->columns[i].absent_value, arena);
        /* An ALTER TABLE may have changed the column's collation since the value was recorded. */
        if (builder.columns[i].absent_value.kind == VALUE_STRING)
            builder.columns[i].absent_value.collation = builder.columns[i].collation;
    }
    struct row_layout *layout = builder_finish(&builder);
    if (table_row_version(table) > 0) builder_add_former(&builder, table->slots);
    return layout;
}

struct row_layout *row_layout_of_types(const struct column_type *types, uint32_t count,
                                       struct arena *arena) {
    const struct layout_builder builder = builder_open(count, count, arena);
    for (uint32_t i = 0; i < count; i++) builder_place(&builder, i, &types[i], i);
    return builder_finish(&builder);
}

struct row_layout *row_layout_project(const struct row_layout *layout, const uint16_t *columns,
                                      uint32_t count, struct arena *arena) {
    const struct layout_builder builder = builder_open(count, count, arena);
    for (uint32_t i = 0; i < count; i++) {
        CHECK(columns[i] < layout->column_count);
        builder_place(&builder, i, &layout->columns[columns[i]].type, i);
    }
    return builder_finish(&builder);
}
