/* replay_find.c: finds and locks the rows that the before-images of a segment describe.
 *
 * The choice of the index is that of MySQL's replica. The primary key or a unique index without
 * NULLs identifies a row by itself. Otherwise all columns of the image are compared, and the
 * candidates come from any other index, or from one scan of the whole table for the whole segment
 * (MySQL's HASH_SCAN). When those searches become expensive, a locator replaces them (locator.h).
 *
 *   (REPLAY-FIND-1) Two rows have the same identity exactly if a before-image cannot tell them
 *       apart. Changing either of them then gives the same table.
 *   (REPLAY-FIND-2) All segments belong to one statement, but each must see the writes of the
 *       earlier ones. Otherwise it would take a row that has been changed for one of its equals.
 *   (REPLAY-FIND-3) A VIRTUAL column is neither compared nor searched. It follows from the other
 *       columns, and the load of a dump may have computed it with other settings than the source's
 *       writer.
 *   (REPLAY-FIND-4) A dump loses the sign of -0 and the SQL types inside a document. Both count for
 *       the identity until a row is missing, and are ignored in that table from then on.
 *   (REPLAY-FIND-5) If a row of MySQL is still missing, STORED columns are ignored too. An ALTER
 *       TABLE may have computed them with settings that MySQL does not log, such as
 *       div_precision_increment. A MySQL replica finds such a row as well.
 */
#include <math.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/yielding_sort.h"
#include "cluster/cluster.h"
#include "cluster/statistics.h"
#include "sql/dml/replay_private.h"

/* Searches that have passed over fewer rows are not worth a locator. */
#define PASSED_ROWS_MIN 10000

/* ---- the choice of the index ---- */

/* A minimal image may have nothing but a unique key on a STORED column. */
static bool has_base_columns(const struct finder *finder, const struct row_change *change) {
    for (uint32_t i = 0; i < change->column_count; i++)
        if ((finder->table->definition->columns[i].options & COLUMN_GENERATED) == 0 &&
            change->images.before[i].kind != BINLOG_CELL_VALUE)
            return false;
    return true;
}

static bool has_before(const struct finder *finder, const struct row_change *change,
                       uint32_t column) {
    const struct column_definition *definition = &finder->table->definition->columns[column];
    if (column_is_virtual(definition)) return false; /* REPLAY-FIND-3 */
    if ((definition->options & COLUMN_GENERATED) != 0 && finder->locator != NULL &&
        finder->locator->match == ROW_MATCH_BASE_COLUMNS && has_base_columns(finder, change))
        return false;
    return column < change->column_count && change->images.before[column].kind == BINLOG_CELL_VALUE;
}

static bool is_usable(const struct finder *finder, const struct index_definition *index,
                      const struct row_change *change) {
    if (index->state != INDEX_PUBLIC || index_has_key_list(index)) return false;
    for (uint32_t i = 0; i < index->part_count; i++)
        if (!has_before(finder, change, index->parts[i].column)) return false;
    return true;
}

static bool identifies(const struct table_definition *table, const struct index_definition *index) {
    if (index->kind != INDEX_PRIMARY && index->kind != INDEX_UNIQUE) return false;
    for (uint32_t i = 0; i < index->part_count; i++)
        if (column_type_is_nullable(&table->columns[index->parts[i].column].type)) return false;
    return true;
}

void finder_choose(struct finder *finder, const struct row_change *change) {
    const struct table_definition *table = finder->table->definition;
    finder->index = FINDER_NO_INDEX;
    for (uint32_t i = 0; i < table->index_count && !finder->is_unique; i++) {
        if (!is_usable(finder, &table->indexes[i], change)) continue;
        finder->is_unique = identifies(table, &table->indexes[i]);
        if (finder->is_unique || finder->index == FINDER_NO_INDEX) finder->index = i;
    }
    uint8_t *is_compared = arena_array(finder->arena, uint8_t, table->column_count);
    for (uint32_t i = 0; i < table->column_count; i++)
        is_compared[i] = has_before(finder, change, i);
    finder->is_compared = is_compared;
}

bool finder_suits(const struct finder *finder, const struct row_change *change) {
    const struct table_definition *table = finder->table->definition;
    if (finder->is_unique) return is_usable(finder, &table->indexes[finder->index], change);
    for (uint32_t i = 0; i < table->column_count; i++)
        if (finder->is_compared[i] != has_before(finder, change, i)) return false;
    return true;
}

/* ---- identities ---- */

static bool is_exact(const struct finder *finder) { /* REPLAY-FIND-4 */
    return finder->locator != NULL && finder->locator->match == ROW_MATCH_EXACT;
}

/* Strings are compared as bytes and not by their collation. Otherwise a change of 'a' could hit the
 * row 'A'. */
static void identity_append(const struct finder *finder, uint32_t column, const struct value *value,
                            struct buffer *out) {
    const struct column_type *type = &finder->table->definition->columns[column].type;
    if (value_is_null(value) || (value->kind != VALUE_STRING && value->kind != VALUE_JSON)) {
        const bool is_real = value->kind == VALUE_FLOAT || value->kind == VALUE_DOUBLE;
        buffer_append_byte(out, is_real && is_exact(finder) && signbit(value->d) ? 2 : 0);
        /* A value that does not fit its column is in no row, and neither is this identity. */
        if (key_append_value(type, value, 0, out) != STATUS_OK) buffer_append_byte(out, 0xff);
        return;
    }
    struct slice bytes = value->kind == VALUE_JSON && !is_exact(finder)
                             ? value_text_typed(value, type, out->arena)
                             : value_slice(value);
    uint8_t head[5] = {1};
    store_le32(head + 1, (uint32_t)bytes.size);
    buffer_append(out, slice_of(head, sizeof head));
    buffer_append(out, bytes);
}

static struct slice identity_of_row(const struct finder *finder, struct slice row,
                                    struct arena *arena) {
    const struct table *table = finder->table;
    struct buffer identity = buffer_of(arena);
    if (finder->is_unique) key_of_row(table->index_keys[finder->index], row, &identity);
    for (uint32_t i = 0; !finder->is_unique && i < table->definition->column_count; i++) {
        if (!finder->is_compared[i]) continue;
        const struct value value = row_value(table->layout, row, i, arena);
        identity_append(finder, i, &value, &identity);
    }
    return buffer_slice(&identity);
}

static enum status sought_of(const struct finder *finder, const struct row_change *change,
                             struct sought_row *sought) {
    const struct table_definition *table = finder->table->definition;
    const struct binlog_cell *cells = change->images.before;
    struct buffer key = buffer_of(finder->arena), identity = buffer_of(finder->arena);
    if (finder->index != FINDER_NO_INDEX) {
        const struct index_definition *index = &table->indexes[finder->index];
        struct value values[INDEX_PART_COUNT_MAX];
        for (uint32_t i = 0; i < index->part_count; i++)
            values[i] = cells[index->parts[i].column].value;
        enum status status = key_of_values(finder->table->index_keys[finder->index], values,
                                           index->part_count, &key);
        if (status != STATUS_OK) return status;
    }
    for (uint32_t i = 0; !finder->is_unique && i < table->column_count; i++)
        if (finder->is_compared[i]) identity_append(finder, i, &cells[i].value, &identity);
    sought->key = buffer_slice(&key);
    sought->identity = finder->is_unique ? sought->key : buffer_slice(&identity);
    return STATUS_OK;
}

static struct sought_row *sought_find(const struct finder *finder, struct slice identity) {
    uint32_t low = 0, high = finder->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = slice_compare(identity, finder->sought[middle]->identity);
        if (order == 0) return finder->sought[middle];
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return NULL;
}

static void sought_push(struct finder *finder, struct sought_row *sought,
                        const struct found_row *row) {
    struct found_row *found = arena_new(finder->arena, struct found_row);
    *found = *row;
    *(sought->rows == NULL ? &sought->rows : &sought->last->next) = found;
    sought->last = found;
}

/* ---- the locator ---- */

static bool has_hints(const struct finder *finder) {
    return finder->locator != NULL && finder->locator->is_compared != NULL;
}

static struct slice compared_columns(const struct finder *finder) {
    return slice_of(finder->is_compared, finder->table->definition->column_count);
}

static bool hint_add(struct finder *finder, struct slice identity, struct slice row) {
    const uint32_t column = (uint32_t)table_row_id_column(finder->table->definition);
    return locator_add(finder->locator, hash_bytes(identity),
                       row_value(finder->table->layout, row, column, NULL).u);
}

void finder_offer(struct finder *finder, struct slice row) {
    if (finder->count == 0 && !has_hints(finder)) return;
    if (finder->is_compared == NULL) finder->is_compared = finder->locator->is_compared;
    const struct arena_mark mark = arena_mark(finder->arena);
    const struct slice identity = identity_of_row(finder, row, finder->arena);
    struct sought_row *sought = sought_find(finder, identity);
    if (sought == NULL && has_hints(finder)) hint_add(finder, identity, row);
    arena_release(finder->arena, &mark);
    if (sought != NULL)
        sought_push(finder, sought, &(struct found_row){.bytes = row, .is_written = true});
}

bool finder_widen(struct finder *finder, const struct replay *replay,
                  const struct row_change *change) {
    if (finder->is_unique || finder->locator == NULL) return false;
    if (!finder->has_used_hints) {
        const enum row_match loosest =
            replay->is_from_mysql ? ROW_MATCH_BASE_COLUMNS : ROW_MATCH_AS_DUMPED;
        if (finder->locator->match >= loosest) return false;
        finder->locator->match++;
        finder_choose(finder, change);
    }
    locator_clear(finder->locator);
    return true;
}

void finder_finish(struct finder *finder) {
    for (uint32_t i = 0; i < finder->count && has_hints(finder); i++)
        for (const struct found_row *row = finder->sought[i]->rows; row != NULL; row = row->next)
            hint_add(finder, finder->sought[i]->identity, row->bytes);
}

static int compare_row_ids(const void *a, const void *b) {
    const uint64_t first = *(const uint64_t *)a, second = *(const uint64_t *)b;
    return (first > second) - (first < second);
}

static enum status set_hinted_positions(struct finder *finder, struct scan_spec *spec) {
    uint64_t *row_ids = arena_array(finder->arena, uint64_t, finder->missing_count);
    struct buffer positions = buffer_of(finder->arena), key = positions;
    uint32_t count = 0;
    for (uint32_t i = 0; i < finder->count; i++)
        count += locator_take(finder->locator, hash_bytes(finder->sought[i]->identity),
                              finder->sought[i]->missing_count, row_ids + count);
    qsort(row_ids, count, sizeof *row_ids, compare_row_ids);
    for (uint32_t i = 0; i < count; i++, key.size = 0) {
        if (i > 0 && row_ids[i] == row_ids[i - 1]) continue;
        const struct value row_id = value_of_uint(row_ids[i]);
        const enum status status = key_of_values(finder->table->index_keys[0], &row_id, 1, &key);
        if (status != STATUS_OK) return status;
        scan_add_point(&positions, buffer_slice(&key));
        spec->position_count++;
    }
    spec->positions = buffer_slice(&positions);
    return STATUS_OK;
}

/* Decides whether the segment uses the locator, fills it, or does neither (LOCATOR-2). */
static void locator_prepare(struct finder *finder, struct cluster *cluster) {
    struct locator *locator = finder->locator;
    const struct slice compared = compared_columns(finder);
    if (has_hints(finder) &&
        (finder->is_unique || memcmp(locator->is_compared, compared.data, compared.size) != 0))
        locator_clear(locator);
    finder->has_used_hints = has_hints(finder);
    if (locator == NULL || finder->is_unique || finder->has_used_hints ||
        locator->passed_count < cluster_batch_rows(cluster, PASSED_ROWS_MIN))
        return;
    const struct table_statistics *statistics = cluster_statistics(cluster, finder->table);
    if (statistics != NULL && locator->passed_count < statistics->rows) return;
    locator_begin(locator, compared);
    finder->index = FINDER_NO_INDEX;
}

/* ---- reading ---- */

static int compare_identities(const void *a, const void *b, void *of) {
    (void)of;
    const struct row_change *first = a, *second = b;
    return slice_compare(first->sought->identity, second->sought->identity);
}

static int compare_keys(const void *a, const void *b, void *of) {
    (void)of;
    return slice_compare(((const struct sought_row *)a)->key, ((const struct sought_row *)b)->key);
}

/* Gives the changes with equal before-images one struct sought_row, and lists those in order. */
static enum status collect(struct finder *finder, struct row_change *changes, uint32_t count) {
    struct yielding_sort sort = {.items = arena_array(finder->arena, const void *, count),
                                 .compare = compare_identities,
                                 .arena = finder->arena};
    for (uint32_t i = 0; i < count; i++) {
        if (changes[i].kind == ROW_INSERT) continue;
        changes[i].sought = arena_new(finder->arena, struct sought_row);
        enum status status = sought_of(finder, &changes[i], changes[i].sought);
        if (status != STATUS_OK) return status;
        sort.items[sort.count++] = &changes[i];
    }
    enum status status = yielding_sort(&sort);
    finder->sought = arena_array(finder->arena, struct sought_row *, sort.count);
    finder->count = 0;
    finder->missing_count = sort.count;
    for (uint32_t i = 0; i < sort.count && status == STATUS_OK; i++) {
        struct row_change *change = &changes[(const struct row_change *)sort.items[i] - changes];
        struct sought_row *last = finder->count == 0 ? NULL : finder->sought[finder->count - 1];
        if (last != NULL && slice_equal(last->identity, change->sought->identity))
            change->sought = last;
        else
            finder->sought[finder->count++] = change->sought;
        change->sought->missing_count++;
    }
    return status;
}

static enum status set_positions(const struct finder *finder, struct scan_spec *spec) {
    struct buffer positions = buffer_of(finder->arena);
    struct yielding_sort sort = {.items = arena_array(finder->arena, const void *, finder->count),
                                 .count = finder->index == FINDER_NO_INDEX ? 0 : finder->count,
                                 .compare = compare_keys,
                                 .arena = finder->arena};
    for (uint32_t i = 0; i < sort.count; i++) sort.items[i] = finder->sought[i];
    enum status status = finder->is_unique ? STATUS_OK : yielding_sort(&sort);
    for (uint32_t i = 0; i < sort.count && status == STATUS_OK; i++) {
        if (i > 0 && compare_keys(sort.items[i - 1], sort.items[i], NULL) == 0) continue;
        struct slice key = ((const struct sought_row *)sort.items[i])->key;
        if (finder->is_unique)
            scan_add_point(&positions, key);
        else
            scan_add_range(&positions, &(struct pack_range){RANGE_UPPER_PREFIX, key, key});
        spec->position_count++;
    }
    if (finder->index == FINDER_NO_INDEX) {
        scan_add_range(&positions,
                       &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
        spec->position_count = 1;
    }
    spec->positions = buffer_slice(&positions);
    return status;
}

/* Keeps the row if a change needs it. Returns whether the scan should go on. */
static bool take_row(struct finder *finder, struct slice row) {
    const struct arena_mark mark = arena_mark(finder->arena);
    const struct slice identity = identity_of_row(finder, row, finder->arena);
    struct sought_row *sought = sought_find(finder, identity);
    const bool is_needed = sought != NULL && sought->missing_count > 0;
    const bool is_filling = has_hints(finder) && !finder->has_used_hints;
    const bool is_full = is_filling && !is_needed && !hint_add(finder, identity, row);
    arena_release(finder->arena, &mark);
    /* If only some rows fit, those that follow the present changes are the most useful. */
    if (is_full && finder->missing_count > 0)
        locator_begin(finder->locator, compared_columns(finder));
    if (is_needed) {
        sought->missing_count--;
        finder->missing_count--;
        sought_push(finder, sought, &(struct found_row){.bytes = arena_copy(finder->arena, row)});
    } else if (finder->locator != NULL) {
        finder->locator->passed_count++;
    }
    return finder->missing_count > 0 || finder->is_unique || (has_hints(finder) && !is_full);
}

static enum status read_rows(struct finder *finder, struct execution *execution,
                             struct scan *scan) {
    struct scan_batch batch;
    enum status status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++) {
            if (!take_row(finder, batch.rows[i].bytes)) return STATUS_OK;
            status = exec_yield(execution);
            if (status != STATUS_OK) return status;
        }
    return status == STATUS_END ? STATUS_OK : exec_report_failure(execution, status);
}

enum status finder_fetch(struct finder *finder, struct execution *execution,
                         struct row_change *changes, uint32_t count) {
    if (finder->is_compared == NULL) return STATUS_OK; /* The segment only inserts. */
    locator_prepare(finder, execution->context->cluster);
    const bool has_points = finder->is_unique || finder->has_used_hints;
    const bool has_index = finder->index != FINDER_NO_INDEX && !finder->has_used_hints;
    struct scan_spec spec = {.table = finder->table,
                             .index = has_index ? finder->index : 0,
                             .position_kind = has_points ? POSITION_POINTS : POSITION_RANGES,
                             .lock_mode = LOCK_EXCLUSIVE,
                             /* Equal rows then come by their row ids, as in InnoDB. */
                             .order = finder->is_unique ? SCAN_ANY_ORDER : SCAN_INDEX_ORDER,
                             .counting = has_index ? SCAN_COUNTS_FOR_INDEX : SCAN_COUNTS_FOR_TABLE,
                             .sees_statement = !has_points}; /* REPLAY-FIND-2 */
    struct scan *scan;
    enum status status = collect(finder, changes, count);
    if (status == STATUS_OK)
        status = finder->has_used_hints ? set_hinted_positions(finder, &spec)
                                        : set_positions(finder, &spec);
    if (status == STATUS_OK && spec.position_count == 0) return STATUS_OK;
    if (status == STATUS_OK)
        status = scan_open(execution->context->txn, &spec, execution->eval->arena, &scan);
    if (status != STATUS_OK) return exec_report_failure(execution, status);
    status = read_rows(finder, execution, scan);
    scan_close(scan);
    return status;
}
