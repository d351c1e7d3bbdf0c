/* expiry.c: thresholds of expiry, and their comparison with rows and index keys. */
#include "row/table/expiry.h"

#include "row/type/temporal.h"

struct expiry_filter expiry_filter_at(const struct table_definition *table, enum expiry_kind kind,
                                      uint64_t time_us) {
    CHECK((table->options & TABLE_EXPIRES) != 0);
    struct expiry_filter filter = {.kind = (uint8_t)kind, .column = table->expiry_column};
    const int64_t latest_us = (int64_t)time_us - (int64_t)table->expiry_s * US_PER_SECOND;
    if (table->columns[filter.column].type.kind == COLUMN_TIMESTAMP)
        filter.threshold = MIN(MAX(latest_us, (int64_t)0), TIMESTAMP_US_MAX);
    else if (temporal_from_epoch_us(latest_us, &filter.threshold) != STATUS_OK)
        filter.threshold = 0;
    return filter;
}

int64_t expiry_value_of(const struct row_layout *layout, struct slice row, uint16_t column) {
    const struct value time = row_value(layout, row, column, NULL);
    return value_is_null(&time) ? 0 : time.i;
}

int64_t expiry_time_us(const struct table_definition *table, int64_t value) {
    if (value == 0) return 0;
    const bool is_timestamp = table->columns[table->expiry_column].type.kind == COLUMN_TIMESTAMP;
    const int64_t value_us = is_timestamp ? value : temporal_to_epoch_us(value);
    return MAX(value_us + (int64_t)table->expiry_s * US_PER_SECOND, (int64_t)1);
}

bool expiry_filter_fits(const struct expiry_filter *filter, const struct row_layout *layout) {
    if (filter->kind == EXPIRY_ALL_ROWS) return true;
    return filter->kind <= EXPIRY_EXPIRED_ROWS && filter->column < layout->column_count &&
           expiry_type_is_legal(&layout->columns[filter->column].type);
}

bool expiry_has_come(const struct expiry_filter *filter, const struct row_layout *layout,
                     struct slice row) {
    const int64_t value = expiry_value_of(layout, row, filter->column);
    return value != 0 && value <= filter->threshold;
}

int32_t expiry_find_index(const struct table_definition *table) {
    for (int32_t i = 0; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        if (index->state == INDEX_PUBLIC && !index_has_key_list(index) &&
            index->parts[0].column == table->expiry_column)
            return i;
    }
    return -1;
}

/* Returns the latest value of the type that is not after the threshold. */
static int64_t threshold_truncated(int64_t threshold, const struct column_type *type) {
    int64_t unit_us = US_PER_SECOND;
    for (uint32_t i = 0; i < type->scale; i++) unit_us /= 10;
    const int64_t us =
        type->kind == COLUMN_TIMESTAMP ? threshold : temporal_unpack(threshold).microsecond;
    return threshold - us % unit_us;
}

bool expiry_key_range(const struct expiry_filter *filter, const struct key_layout *index,
                      struct arena *arena, struct key_range *range_out) {
    const struct column_type *type = &index->row->columns[filter->column].type;
    const enum value_kind kind = type->kind == COLUMN_TIMESTAMP ? VALUE_TIMESTAMP : VALUE_DATETIME;
    const int64_t latest = threshold_truncated(filter->threshold, type);
    const struct key_bounds bounds = {.low = value_of_temporal(kind, 0, type->scale),
                                      .high = value_of_temporal(kind, latest, type->scale),
                                      .low_kind = KEY_BOUND_EXCLUSIVE,
                                      .high_kind = KEY_BOUND_INCLUSIVE};
    return latest > 0 &&
           key_range_between(index, &(struct key_equal){0}, &bounds, arena, range_out) == STATUS_OK;
}
