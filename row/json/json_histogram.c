/* json_histogram.c: converts between a histogram of durations and its JSON form. */
#include "row/json/json_histogram.h"

void json_add_histogram(struct json_builder *builder, const char *key,
                        const struct histogram *histogram) {
    struct json_builder object = json_build_object(builder->arena);
    struct json_builder counts = json_build_array(builder->arena);
    uint32_t end = HISTOGRAM_BUCKET_COUNT;
    while (end > 0 && histogram->counts[end - 1] == 0) end--;
    for (uint32_t i = 0; i < end; i++) json_add_number(&counts, NULL, histogram->counts[i]);
    json_add_number(&object, "sum_us", histogram->sum_us);
    json_add(&object, "counts", &counts.value);
    json_add(builder, key, &object.value);
}

void json_merge_histogram(const struct json *value, struct histogram *sum) {
    const struct json *counts = json_get(value, "counts");
    sum->sum_us += json_get_number(value, "sum_us");
    for (uint32_t i = 0; i < json_array_length(counts) && i < HISTOGRAM_BUCKET_COUNT; i++)
        sum->counts[i] += json_as_number(&counts->items[i]);
}
