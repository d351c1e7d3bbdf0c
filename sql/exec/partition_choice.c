/* exec/partition_choice.c: partition pruning at execution time.
 *
 * The planner turns the conditions into key ranges over the partitioning columns
 * (plan/partition.c). If the table is partitioned by a function of a date, such as its year, a
 * range of dates is converted into a range of that function:
 *
 *   2024-03-05 <= d < 2025-01-01   -->   2024 <= YEAR(d) <= 2024
 *
 *   (PARTITION-CHOICE-1) The exclusive upper key of a range may not be a valid date, because the
 *       key after January 31 is "February 0". So day numbers are counted from the first of the
 *       month.
 *   (PARTITION-CHOICE-2) TO_DAYS() is NULL for a date like 2024-00-00, which can lie inside a
 *       range. So the partition that holds NULL is read as well.
 *
 * Partitions and subpartitions are pruned independently, so the same subpartitions are read in each
 * partition.
 */
#include "row/format/shard_key.h"
#include "row/table/partition.h"
#include "row/type/convert.h"
#include "row/type/temporal.h"
#include "sql/exec/execution.h"

#define SECONDS_A_DAY 86400

/* ---- dates as numbers ---- */

struct moment {
    uint32_t year, month, day;
    int64_t second; /* second of the day; for a TIMESTAMP, seconds since 1970 */
    bool is_whole;  /* the fraction of the second is zero */
};

/* Decodes a key as a big-endian number of `width` bytes. A shorter key is padded with zeros. */
static uint64_t number_of_key(const struct column_type *type, struct slice key, uint32_t width) {
    uint64_t number = 0;
    if (column_type_is_nullable(type) && key.size > 0) key = slice_part(key, 1, key.size);
    for (uint32_t i = 0; i < width; i++) number = number << 8 | (i < key.size ? key.data[i] : 0);
    return number;
}

static struct moment moment_of_timestamp(const struct column_type *type, struct slice key) {
    uint64_t ticks = number_of_key(type, key, type->scale == 0 ? 4 : 8);
    uint64_t per_second = type->scale == 0 ? 1 : 1000000;
    return (struct moment){.second = (int64_t)(ticks / per_second),
                           .is_whole = ticks % per_second == 0};
}

static struct moment moment_of_key(const struct column_type *type, struct slice key) {
    if (type->kind == COLUMN_TIMESTAMP) return moment_of_timestamp(type, key);
    uint32_t shift = type->kind == COLUMN_DATE ? 41 : type->scale == 0 ? 24 : 0;
    uint32_t width = type->kind == COLUMN_DATE ? 3 : type->scale == 0 ? 5 : 8;
    uint64_t packed = number_of_key(type, key, width);
    struct date_time t = temporal_unpack((int64_t)(packed << shift));
    return (struct moment){t.year, t.month, t.day,
                           (int64_t)t.hour * 3600 + (int64_t)t.minute * 60 + t.second,
                           t.microsecond == 0};
}

/* Returns the day number of a date. The exclusive upper bound of a key range may be an invalid date
 * such as February 0, which gets the number of January 31 (PARTITION-CHOICE-1). */
static int64_t day_of(const struct moment *moment) {
    uint32_t month = MAX(moment->month, 1u);
    return temporal_day_number(moment->year, month, 1) + (int64_t)moment->day - 1;
}

static int64_t lowest(enum plan_monotone monotone, const struct moment *moment) {
    if (monotone == MONOTONE_EPOCH) return moment->second;
    if (monotone == MONOTONE_YEAR) return moment->year;
    int64_t day = day_of(moment);
    return monotone == MONOTONE_DAYS ? day : day * SECONDS_A_DAY + moment->second;
}

/* Returns the largest value that the partitioning function has for a time before `moment`. */
static int64_t highest(enum plan_monotone monotone, const struct moment *moment) {
    if (monotone == MONOTONE_EPOCH) return moment->second - moment->is_whole;
    bool begins_day = moment->second == 0 && moment->is_whole;
    bool begins_year = begins_day && moment->month <= 1 && moment->day <= 1;
    if (monotone == MONOTONE_YEAR) return (int64_t)moment->year - begins_year;
    /* A date whose day is 0 counts as the first day of its month. */
    int64_t day = day_of(moment) + (moment->day == 0);
    if (monotone == MONOTONE_DAYS) return day - (begins_day || moment->day == 0);
    return day * SECONDS_A_DAY + moment->second - moment->is_whole;
}

/* ---- marking the partitions to read ---- */

/* The state of pruning one level of partitioning. `marks` has a flag for each partition that must
 * be read. */
struct choice {
    const struct partition_rule *rule;
    const struct plan_pruning *plan;
    struct arena *arena;
    uint8_t *marks;
};

static bool key_of_number(const struct choice *choice, struct value number, struct slice *out) {
    const struct column_type *type =
        &choice->rule->key->row->columns[choice->rule->key->parts[0].column].type;
    const struct convert_options options = {0};
    struct value value;
    struct buffer key = buffer_of(choice->arena);
    bool is_key = value_convert(&number, type, &options, choice->arena, &value) == STATUS_OK &&
                  key_of_values(choice->rule->key, &value, 1, &key) == STATUS_OK;
    *out = buffer_slice(&key);
    return is_key;
}

static void mark_range(const struct choice *choice, struct slice lower, const struct slice *upper) {
    partition_mark(choice->rule, lower, upper, choice->marks);
}

/* Converts a range of date keys into a range of the partitioning function, and marks the partitions
 * that it touches. */
static void mark_dates(const struct choice *choice, const struct access_position *position,
                       enum access_kind kind) {
    const struct access_path *path = choice->plan->path;
    const struct table_definition *definition = path->table->definition;
    const struct column_type *type =
        &definition->columns[definition->indexes[0].parts[0].column].type;
    const struct moment from = moment_of_key(type, position->lower);
    const struct moment to = moment_of_key(type, position->upper);
    struct slice lower = SLICE_EMPTY, upper = SLICE_EMPTY, last;
    bool has_lower = position->lower.size > (column_type_is_nullable(type) ? 1u : 0u);
    bool is_known =
        !has_lower ||
        key_of_number(choice, value_of_int(lowest(choice->plan->monotone, &from)), &lower);
    if (is_known && kind == ACCESS_POINT) {
        mark_range(choice, lower, NULL);
        return;
    }
    if (is_known && !position->has_no_upper) {
        is_known = key_of_number(choice, value_of_int(highest(choice->plan->monotone, &to)), &last);
        if (is_known) upper = key_successor(last, choice->arena);
    }
    if (!is_known) lower = upper = SLICE_EMPTY; /* mark all partitions */
    if (upper.size == 0 || slice_compare(lower, upper) < 0) mark_range(choice, lower, &upper);
}

static void mark_positions(const struct choice *choice, const struct access_list *list) {
    struct slice null_key;
    enum plan_monotone monotone = choice->plan->monotone;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct access_position *position = &list->items[i];
        const struct slice upper = position->has_no_upper ? SLICE_EMPTY : position->upper;
        if (monotone != MONOTONE_NOT)
            mark_dates(choice, position, list->kind);
        else
            mark_range(choice, position->lower, list->kind == ACCESS_POINT ? NULL : &upper);
    }
    bool counts_days = monotone == MONOTONE_DAYS || monotone == MONOTONE_SECONDS;
    /* A range of dates may contain invalid ones such as 2024-00-00, for which TO_DAYS() is NULL. So
     * the partition of NULL is read too (PARTITION-CHOICE-2). */
    bool has_null = counts_days && list->count > 0;
    if (has_null && key_of_number(choice, value_null(), &null_key))
        mark_range(choice, null_key, NULL);
}

static void keep_named(const struct partition_set *named, uint32_t count, struct arena *arena,
                       uint8_t *marks) {
    uint8_t *is_named = arena_alloc_zeroed(arena, count);
    for (uint32_t i = 0; i < named->count; i++) is_named[named->places[i]] = 1;
    for (uint32_t i = 0; i < count; i++) marks[i] &= is_named[i];
}

/* Marks the partitions of one level that the conditions can match. */
static enum status mark_level(struct execution *execution, struct choice *choice) {
    struct access_list list;
    uint32_t count = choice->rule->partitioning->count;
    choice->marks = arena_alloc(choice->arena, count);
    memset(choice->marks, choice->plan->path == NULL, count);
    if (choice->plan->path == NULL) return STATUS_OK;
    enum status status = access_find(choice->plan->path, execution->eval, choice->arena, &list);
    if (status == STATUS_OK) mark_positions(choice, &list);
    return status;
}

/* Replaces the mark of each chosen partition by the marks of its subpartitions. */
static enum status mark_subpartitions(struct execution *execution, const struct choice *choice,
                                      const struct plan_pruning *plan) {
    struct choice sub = {.rule = choice->rule->sub, .plan = plan, .arena = choice->arena};
    uint32_t width = sub.rule->partitioning->count;
    enum status status = mark_level(execution, &sub);
    for (uint32_t i = 0; i < choice->rule->partitioning->count; i += width)
        if (choice->marks[i]) memcpy(choice->marks + i, sub.marks, width);
    return status;
}

/* Lists the buckets of the shard keys that the conditions allow. */
static enum status choose_buckets(struct execution *execution, const struct table *table,
                                  const struct access_path *path, struct arena *arena,
                                  const struct partition_set **out) {
    struct access_list list;
    enum status status = access_find(path, execution->eval, arena, &list);
    if (status != STATUS_OK || list.kind != ACCESS_POINT || list.count > BUCKET_COUNT)
        return status;
    uint16_t *buckets = arena_array(arena, uint16_t, list.count);
    for (uint32_t i = 0; i < list.count; i++)
        buckets[i] = (uint16_t)shard_key_bucket(table->partition_key, list.items[i].lower);
    struct partition_set *set = arena_new(arena, struct partition_set);
    *set = (struct partition_set){.count = 1, .bucket_count = list.count, .buckets = buckets};
    *out = set;
    return STATUS_OK;
}

enum status exec_partitions(struct execution *execution, const struct bound_table *table,
                            const struct plan_partitions *plan, struct arena *arena,
                            const struct partition_set **out) {
    *out = table->partitions;
    if (plan == NULL) return STATUS_OK;
    const struct partition_rule *rule = table->base->partitions;
    if (rule == NULL)
        return choose_buckets(execution, table->base, plan->partitions.path, arena, out);
    uint32_t count = rule->partitioning->count;
    struct choice choice = {.rule = rule, .plan = &plan->partitions, .arena = arena};
    enum status status = mark_level(execution, &choice);
    if (status == STATUS_OK && rule->sub != NULL)
        status = mark_subpartitions(execution, &choice, &plan->subpartitions);
    if (status != STATUS_OK) return status;
    if (table->partitions != NULL) keep_named(table->partitions, count, arena, choice.marks);
    struct partition_set *set = arena_new(arena, struct partition_set);
    *set = partition_set_of(rule->partitioning, choice.marks, arena);
    *out = set;
    return STATUS_OK;
}
