/* image.c: computes the images of rows for an online rebuild (image.h).
 *
 *     old row --> converted columns --> defaults --> generated columns --> CHECK --> partition
 *
 * The steps are those of INSERT, and run in an execution of their own. It has the settings of the
 * ALTER's session, whichever statement asks for the image.
 */
#include "sql/dml/image.h"

#include "binlog/format/rows.h"
#include "cluster/counters.h"
#include "cluster/dictionary.h"
#include "row/text/collation.h"
#include "sql/bind/bind.h"
#include "sql/dml/copy.h"
#include "sql/expr/locale.h"
#include "sql/expr/timezone.h"

#define CONVERSION_FIXED_BYTES_MAX 80
/* The largest row id that is derived from a dropped primary key. It leaves room for new rows. */
#define ROW_ID_MAX (UINT64_MAX - (UINT64_C(1) << 48))
/* Nothing draws from the row id counter of a shadow table before the cut-over, so the counter
 * serves as a durable flag. This value marks the shadow table as stale. */
#define STALE_ROW_ID (UINT64_C(1) << 40)

struct image_maker {
    const struct table *old;
    struct bound_table shadow; /* Only `base` is set. */
    struct conversion conversion;
    struct bound_row bound;
    struct execution execution;
    struct exec_context context;
    struct exec_copy copy;
    struct eval_context eval;
    bool is_in_binlog;
    int32_t counter_column, row_id_column; /* These are columns of the shadow table, or -1. */
    struct value *values;                  /* The columns of the image. */
    /* The layout of a key over rows that have only the primary key's columns. It is NULL if one of
     * those columns is computed from others. */
    const struct key_layout *plain_key;
};

/* ---- the stored conversion ---- */

struct slice conversion_encode(const struct conversion *conversion, struct arena *arena) {
    size_t size = CONVERSION_FIXED_BYTES_MAX + conversion->source_count * sizeof(uint16_t) +
                  conversion->locale.size + conversion->zone_offset.size +
                  conversion->zone_rules.size;
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    writer_u64(&writer, (uint64_t)conversion->now_epoch_us);
    writer_u64(&writer, conversion->packet_bytes_max);
    writer_u32(&writer, conversion->sql_mode);
    writer_u32(&writer, conversion->eval_mode);
    writer_u32(&writer, conversion->temporal_flags);
    writer_u8(&writer, conversion->division_scale);
    writer_u8(&writer, conversion->week_format);
    writer_u8(&writer, conversion->cipher_mode);
    writer_u8(&writer, conversion->cipher_key_bytes);
    writer_u8(&writer, conversion->keeps_zero);
    writer_u8(&writer, conversion->trusts_rows);
    writer_slice(&writer, conversion->locale);
    writer_slice(&writer, conversion->zone_offset);
    writer_slice(&writer, conversion->zone_rules);
    for (uint32_t i = 0; i < conversion->source_count; i++)
        writer_u16(&writer, (uint16_t)(conversion->sources[i] + 1));
    CHECK(!writer.failed);
    return writer_written(&writer);
}

static enum status conversion_decode(struct image_maker *maker, struct arena *arena) {
    struct reader reader = reader_of(maker->old->definition->shadow->conversion);
    struct conversion *conversion = &maker->conversion;
    conversion->now_epoch_us = (int64_t)reader_u64(&reader);
    conversion->packet_bytes_max = reader_u64(&reader);
    conversion->sql_mode = reader_u32(&reader);
    conversion->eval_mode = reader_u32(&reader);
    conversion->temporal_flags = reader_u32(&reader);
    conversion->division_scale = reader_u8(&reader);
    conversion->week_format = reader_u8(&reader);
    conversion->cipher_mode = reader_u8(&reader);
    conversion->cipher_key_bytes = reader_u8(&reader);
    conversion->keeps_zero = reader_u8(&reader);
    conversion->trusts_rows = reader_u8(&reader);
    conversion->locale = reader_slice(&reader);
    conversion->zone_offset = reader_slice(&reader);
    conversion->zone_rules = reader_slice(&reader);
    conversion->source_count = maker->shadow.base->definition->column_count;
    int32_t *sources = arena_array(arena, int32_t, conversion->source_count);
    for (uint32_t i = 0; i < conversion->source_count; i++) {
        sources[i] = reader_u16(&reader) - 1;
        if (sources[i] >= maker->old->definition->column_count) reader_fail(&reader);
    }
    conversion->sources = sources;
    return reader.failed || reader_left(&reader) > 0 ? STATUS_CORRUPT : STATUS_OK;
}

/* ---- opening ---- */

static enum status eval_open(struct image_maker *maker, const struct image_options *options) {
    const struct conversion *conversion = &maker->conversion;
    maker->eval = (struct eval_context){.arena = options->scratch,
                                        .mode = conversion->eval_mode,
                                        .temporal_flags = conversion->temporal_flags,
                                        .connection_collation = COLLATION_DEFAULT,
                                        .division_scale_increment = conversion->division_scale,
                                        .now_epoch_us = conversion->now_epoch_us,
                                        .week_format = conversion->week_format,
                                        .cipher_mode = conversion->cipher_mode,
                                        .cipher_key_bytes = conversion->cipher_key_bytes,
                                        .locale = locale_find(conversion->locale),
                                        .diagnostics = options->diagnostics,
                                        .waiter = options->eval->waiter,
                                        .spatial_engine = options->eval->spatial_engine,
                                        .packet_bytes_max = conversion->packet_bytes_max,
                                        .session = options->eval->session,
                                        .find_zone = options->eval->find_zone};
    if (conversion->zone_offset.size > 0)
        return time_zone_of_offset(conversion->zone_offset, options->arena, &maker->eval.zone);
    if (conversion->zone_rules.size > 0)
        return time_zone_open(conversion->zone_rules, options->arena, &maker->eval.zone);
    return STATUS_OK;
}

static enum status expressions_open(struct image_maker *maker,
                                    const struct image_options *options) {
    const struct bind_input input = {
        .arena = options->arena,
        .diagnostics = options->diagnostics,
        .sql_mode = maker->conversion.sql_mode,
        .connection_collation = COLLATION_DEFAULT,
        .quotient_places_more = (int8_t)(maker->conversion.division_scale - DECIMAL_DIV_INCREMENT),
        .waiter = options->eval->waiter};
    enum status status = bind_row_of_table(&input, maker->shadow.base, NULL, &maker->bound);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < maker->conversion.source_count; i++)
        if (maker->conversion.sources[i] >= 0) bind_generated_omit(&maker->bound.generated, i);
    maker->eval.slots =
        arena_alloc_zeroed(options->arena, (maker->bound.slot_count + 1) * sizeof(struct value));
    maker->copy.shown_table = maker->old->definition->name;
    maker->copy.trusts_rows = maker->conversion.trusts_rows;
    maker->copy.generated = &maker->bound.generated;
    maker->context = (struct exec_context){.copy = &maker->copy, .waiter = options->eval->waiter};
    maker->execution = (struct execution){.context = &maker->context,
                                          .eval = &maker->eval,
                                          .arena = options->arena,
                                          .slots = maker->eval.slots};
    return STATUS_OK;
}

static const struct key_layout *plain_key_of(const struct image_maker *maker, struct arena *arena) {
    const struct table *shadow = maker->shadow.base;
    const struct key_layout *key = shadow->index_keys[0];
    uint16_t *columns = arena_array(arena, uint16_t, key->part_count);
    struct key_part *parts = arena_array(arena, struct key_part, key->part_count);
    for (uint32_t i = 0; i < key->part_count; i++) {
        columns[i] = key->parts[i].column;
        if (maker->conversion.sources[columns[i]] < 0 && columns[i] != maker->row_id_column)
            return NULL;
        parts[i] = key->parts[i];
        parts[i].column = (uint16_t)i;
    }
    const struct row_layout *layout =
        row_layout_project(shadow->layout, columns, key->part_count, arena);
    return key_layout_of_parts(layout, parts, key->part_count, arena);
}

enum status image_open(const struct image_options *options, struct image_maker **out) {
    struct image_maker *maker = arena_new(options->arena, struct image_maker);
    const struct table *shadow =
        schema_table_by_id(options->schema, options->table->definition->shadow->table_id);
    if (shadow == NULL) return STATUS_CORRUPT;
    maker->old = options->table;
    maker->is_in_binlog = options->is_in_binlog;
    maker->shadow.base = shadow;
    maker->counter_column = table_auto_increment_column(shadow->definition);
    maker->row_id_column = table_row_id_column(shadow->definition);
    maker->values = arena_array(options->arena, struct value, shadow->definition->column_count);
    enum status status = conversion_decode(maker, options->arena);
    if (status == STATUS_OK) status = eval_open(maker, options);
    if (status == STATUS_OK) status = expressions_open(maker, options);
    if (status != STATUS_OK) return status;
    maker->plain_key = plain_key_of(maker, options->arena);
    *out = maker;
    return STATUS_OK;
}

const struct table *image_shadow(const struct image_maker *maker) { return maker->shadow.base; }

/* ---- columns ---- */

bool image_key_is_number(const struct key_layout *key) {
    return key->fixed_bytes > 0 && key->fixed_bytes <= sizeof(uint64_t);
}

/* Derives a row id from the old primary key. Keys compare as bytes, so the rows keep their order if
 * the key can be read as a number. A longer key is hashed. */
static enum status row_id_of_key(struct image_maker *maker, struct slice row, struct value *out) {
    struct buffer key = buffer_of(maker->eval.arena);
    uint64_t id = 0;
    key_of_row(maker->old->index_keys[0], row, &key);
    if (image_key_is_number(maker->old->index_keys[0]))
        for (size_t i = 0; i < key.size; i++) id = id << 8 | key.data[i];
    else
        id = key_hash(buffer_slice(&key)) >> 1;
    *out = value_of_uint(id);
    return id <= ROW_ID_MAX ? STATUS_OK : STATUS_UNSUPPORTED;
}

static bool is_zero(const struct value *value) {
    double number;
    return value_to_double(value, &number) == STATUS_OK && number == 0;
}

/* Converts the old value for a column that has a source, or computes the new hidden row id. */
static enum status column_convert(struct image_maker *maker, struct slice row, uint32_t column,
                                  struct value *out) {
    int32_t source = maker->conversion.sources[column];
    if (source < 0) return row_id_of_key(maker, row, out);
    const struct column_definition *to = &maker->shadow.base->definition->columns[column];
    const struct column_type *from = &maker->old->definition->columns[source].type;
    bool is_counter = (int32_t)column == maker->counter_column;
    struct value value = row_value(maker->old->layout, row, (uint32_t)source, maker->eval.arena);
    if (is_counter && value_is_null(&value)) return STATUS_UNSUPPORTED;
    if (value.kind == VALUE_TIMESTAMP && to->type.kind != COLUMN_TIMESTAMP)
        value = timezone_to_local(maker->eval.zone, &value);
    enum status status = dml_convert_for_alter(&maker->execution, to, from, &value, out);
    if (status != STATUS_OK) return status;
    return is_counter && !maker->conversion.keeps_zero && is_zero(out) ? STATUS_UNSUPPORTED
                                                                       : STATUS_OK;
}

/* Gives the new columns their defaults. Those without an expression come first, because an
 * expression may read any of them. */
static enum status columns_default(struct image_maker *maker) {
    const struct table_definition *definition = maker->shadow.base->definition;
    const uint32_t count = table_visible_column_count(definition);
    const uint32_t slot = maker->bound.defaults_slot;
    for (int has_expression = 0; has_expression <= 1; has_expression++) {
        for (uint32_t i = 0; i < count; i++) {
            const struct column_definition *column = &definition->columns[i];
            const struct expr *expression = maker->bound.defaults[i];
            bool is_due = maker->conversion.sources[i] < 0 &&
                          (column->options & COLUMN_GENERATED) == 0 &&
                          (expression != NULL) == has_expression;
            enum status status =
                is_due ? dml_default(&maker->execution, column, expression, &maker->values[i])
                       : STATUS_OK;
            if (status != STATUS_OK) return status;
            if (slot != UINT32_MAX) maker->eval.slots[slot + i] = maker->values[i];
        }
    }
    return STATUS_OK;
}

static enum status columns_fill(struct image_maker *maker, struct slice row) {
    const struct table_definition *definition = maker->shadow.base->definition;
    struct execution *execution = &maker->execution;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < definition->column_count && status == STATUS_OK; i++) {
        maker->values[i] = value_null();
        if (maker->conversion.sources[i] >= 0 || (int32_t)i == maker->row_id_column)
            status = column_convert(maker, row, i, &maker->values[i]);
    }
    if (status == STATUS_OK) status = columns_default(maker);
    if (status != STATUS_OK) return status;
    return dml_generate(execution, definition, &maker->bound.generated, dml_null_of(execution, 2),
                        maker->values);
}

/* ---- rows ---- */

/* Classifies the result of a computation, and frees its temporary values. A result is not trusted
 * after a KILL or beyond the memory budget, because another statement could get a different one. */
static enum status outcome_of(struct image_maker *maker, enum status status) {
    bool is_over_budget = arena_over_budget(maker->eval.arena) || status == STATUS_FULL ||
                          maker->eval.diagnostics->error.number == ER_OUT_OF_SORTMEMORY;
    arena_reset(maker->eval.arena);
    if (maker->eval.waiter->cancel != CANCEL_NOT) return STATUS_CANCELLED;
    if (is_over_budget) return STATUS_FULL;
    if (exec_has_deferred_error(&maker->execution)) return STATUS_INVALID;
    if (status == STATUS_OK || status == STATUS_UNSUPPORTED) return status;
    (void)!diagnostics_status(maker->eval.diagnostics, status);
    return STATUS_INVALID;
}

static enum status image_compute(struct image_maker *maker, struct slice row, struct arena *arena,
                                 struct slice *image_out) {
    const struct table *shadow = maker->shadow.base;
    struct execution *execution = &maker->execution;
    enum status status = columns_fill(maker, row);
    if (status == STATUS_OK)
        status = dml_check_row(execution, shadow, &maker->bound.checks, maker->values);
    if (status == STATUS_OK && maker->bound.generated.count > 0)
        status = dml_arrays_complete(shadow, maker->values, maker->eval.arena);
    if (status == STATUS_OK)
        status = dml_encode(execution, shadow->layout, maker->values, arena, image_out);
    if (status == STATUS_OK) status = dml_check_partition(execution, &maker->shadow, *image_out);
    return status;
}

enum status image_make(struct image_maker *maker, struct slice row, struct arena *arena,
                       struct slice *image_out) {
    enum status status = image_compute(maker, row, arena, image_out);
    if (status == STATUS_OK && maker->is_in_binlog && image_out->size > BINLOG_ROW_BYTES_SAFE) {
        const char *refusal =
            binlog_row_refusal(maker->shadow.base->definition, maker->values, maker->eval.waiter);
        if (refusal != NULL)
            status =
                diagnostics_error(maker->eval.diagnostics, ER_BINLOG_LOGGING_IMPOSSIBLE, refusal);
    }
    return outcome_of(maker, status);
}

/* Encodes a row that has only the columns of the image's primary key. */
static enum status key_columns_make(struct image_maker *maker, struct slice row,
                                    struct arena *arena, struct slice *columns_out) {
    const struct key_layout *key = maker->shadow.base->index_keys[0];
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < key->part_count && status == STATUS_OK; i++)
        status = column_convert(maker, row, key->parts[i].column, &maker->values[i]);
    if (status == STATUS_OK)
        status =
            dml_encode(&maker->execution, maker->plain_key->row, maker->values, arena, columns_out);
    return outcome_of(maker, status);
}

enum status image_key(struct image_maker *maker, struct slice row, struct arena *arena,
                      struct slice *key_out) {
    const struct key_layout *layout = maker->plain_key;
    struct buffer key = buffer_of(arena);
    struct slice made;
    /* The binlog's limits do not apply, because the image may precede the binlog (MIRROR-1). */
    enum status status = layout != NULL
                             ? key_columns_make(maker, row, arena, &made)
                             : outcome_of(maker, image_compute(maker, row, arena, &made));
    if (status != STATUS_OK) return status;
    key_of_row(layout != NULL ? layout : maker->shadow.base->index_keys[0], made, &key);
    *key_out = buffer_slice(&key);
    return STATUS_OK;
}

enum status image_report_duplicate(struct image_maker *maker, const struct txn_error *error) {
    if (error->index == 0 && maker->row_id_column >= 0) return STATUS_UNSUPPORTED;
    return dml_duplicate_error(&maker->execution, error, maker->copy.shown_table);
}

/* ---- stale shadow tables ---- */

bool image_is_refusal(const struct txn *txn, enum status status) {
    if (txn_is_over(txn)) return false;
    return status == STATUS_LOCK_NOWAIT || status == STATUS_DUPLICATE || status == STATUS_FULL ||
           status == STATUS_DISK_FULL || status == STATUS_TOO_LARGE || status == STATUS_NOT_FOUND ||
           status == STATUS_OLD_SCHEMA;
}

enum status image_mark_stale(struct cluster *cluster, struct waiter *waiter,
                             const struct table *shadow) {
    uint64_t next = STALE_ROW_ID;
    return cluster_row_ids_raise(cluster, waiter, shadow, &next);
}

enum status image_check_stale(struct cluster *cluster, struct waiter *waiter,
                              const struct table *shadow) {
    uint64_t next = 0;
    enum status status = cluster_row_ids_raise(cluster, waiter, shadow, &next);
    return status == STATUS_OK && next >= STALE_ROW_ID ? STATUS_OLD_SCHEMA : status;
}
