/* tally.c: finds the difference of two multisets of rows, which arrive in any order.
 *
 * The first pass adds the hash of each row of this cluster to a bucket, and subtracts those of the
 * other side (Bellare and Micciancio, "A New Paradigm for Collision-free Hashing", 1997). The hash
 * of the key chooses the bucket. The second pass keeps the rows of some buckets whose sum is not 0.
 * Equal rows cancel there, and the remaining ones are matched by their keys.
 *
 *   (TALLY-1) Nothing is sorted or looked up by key, so no collation takes part, and a table needs
 *       no key. Two keys that differ only in case are a missing and an extra row.
 *   (TALLY-2) The second pass keeps at most KEPT_CELLS_MAX values, or else a single bucket. A kept
 *       value has a fixed size.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "tool/compare/private.h"

#define TALLY_BUCKETS  65536
#define KEPT_CELLS_MAX 500000
/* The two sides take their snapshots one after the other, and their clocks differ a little. */
#define EXPIRY_MARGIN_US 2000000

struct tally_bucket {
    uint64_t sum;
    uint32_t row_count;
    bool is_kept;
};

struct kept_row {
    uint64_t key_hash;
    int64_t surplus; /* The copies of the row here, less those there. */
    struct kept_cell {
        uint64_t hash;
        char text[SHOWN_VALUE_BYTES_MAX];
    } cells[];
};

/* ---- pairs of tables ---- */

/* Adds a column if both sides store it. Returns whether they do. */
static bool pair_add_column(struct table_pair *pair, uint16_t here) {
    const struct column_definition *column = &pair->tables[SIDE_HERE]->columns[here];
    const int32_t there = table_find_column(pair->tables[SIDE_THERE], column->name);
    if (there < 0 || (column->options & (COLUMN_HIDDEN | COLUMN_GENERATED_VIRTUAL)) != 0 ||
        column_is_virtual(&pair->tables[SIDE_THERE]->columns[there]))
        return false;
    pair->columns[SIDE_HERE][pair->column_count] = here;
    pair->columns[SIDE_THERE][pair->column_count++] = (uint16_t)there;
    return true;
}

struct table_pair table_pair_of(const struct table_definition *here,
                                const struct table_definition *there, struct arena *arena) {
    const struct index_definition *primary = table_primary(here);
    struct table_pair pair = {.title = query_full_name(arena, arena_text(arena, here->database),
                                                       arena_text(arena, here->name)),
                              .tables = {here, there}};
    for (enum side side = 0; side < SIDE_COUNT; side++)
        pair.columns[side] = arena_array(arena, uint16_t, here->column_count + primary->part_count);
    bool has_key = true;
    for (uint32_t i = 0; i < primary->part_count; i++)
        has_key &= pair_add_column(&pair, primary->parts[i].column);
    for (uint16_t i = 0; i < here->column_count; i++)
        if (!index_has_column(primary, i)) (void)pair_add_column(&pair, i);
    pair.key_count = has_key ? primary->part_count : pair.column_count;
    return pair;
}

void table_pair_set_time(struct table_pair *pair, uint64_t time_us) {
    const struct table_definition *here = pair->tables[SIDE_HERE],
                                  *there = pair->tables[SIDE_THERE];
    if ((here->options & TABLE_EXPIRES) == 0) return;
    const struct column_definition *column = &here->columns[here->expiry_column];
    const int32_t other = table_find_column(there, column->name);
    if (other < 0 || there->columns[other].type.kind != column->type.kind) return;
    pair->expiry[SIDE_HERE] = pair->expiry[SIDE_THERE] =
        expiry_filter_at(here, EXPIRY_LIVE_ROWS, time_us + EXPIRY_MARGIN_US);
    pair->expiry[SIDE_THERE].column = (uint16_t)other;
}

/* ---- hashes ---- */

static const struct column_definition *column_of(const struct table_pair *pair, enum side side,
                                                 uint32_t place) {
    return &pair->tables[side]->columns[pair->columns[side][place]];
}

static uint64_t members_hash(const struct value *value, const struct column_type *type) {
    if (value->kind == VALUE_ENUM)
        return value->u - 1 < type->member_count ? hash_bytes(type->members[value->u - 1]) : 0;
    uint64_t hash = 0;
    for (uint32_t i = 0; i < type->member_count && i < 64; i++)
        if (value->u >> i & 1) hash = hash_bytes_seeded(type->members[i], hash);
    return hash;
}

/* A value keeps its hash in a wider integer or another character set, so that a column of another
 * type is one difference, and not one for each row. */
static uint64_t cell_hash(const struct table_pair *pair, enum side side, uint32_t place,
                          const struct value *values, struct arena *arena) {
    const struct value *value = &values[pair->columns[side][place]];
    const struct column_type *type = &column_of(pair, side, place)->type;
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    switch ((enum value_kind)value->kind) {
    case VALUE_NULL: return 0;
    case VALUE_INT: return hash_pair(value->i < 0 ? VALUE_INT : VALUE_UINT, value->u);
    case VALUE_FLOAT: return hash_pair(VALUE_DOUBLE, value->u);
    case VALUE_UINT:
    case VALUE_DOUBLE:
    case VALUE_DATE:
    case VALUE_TIME:
    case VALUE_DATETIME:
    case VALUE_TIMESTAMP:
    case VALUE_YEAR:
    case VALUE_BIT: return hash_pair(value->kind, value->u);
    case VALUE_DECIMAL: return hash_bytes(value_text(value, memory));
    case VALUE_ENUM:
    case VALUE_SET: return hash_pair(members_hash(value, type), value->u + 1);
    case VALUE_JSON: return hash_bytes(value_slice(value));
    case VALUE_STRING:
        if (type->collation == column_of(pair, side_opposite(side), place)->type.collation)
            return hash_bytes(value_slice(value));
        return hash_bytes(column_text_to_utf8(type->collation, value_slice(value), arena));
    }
    UNREACHABLE();
}

struct row_hashes {
    uint64_t key, row; /* `row` is 0 only if the row has expired. */
};

static struct row_hashes row_hashes_of(const struct table_pair *pair, enum side side,
                                       const struct value *values, struct arena *arena) {
    const struct expiry_filter *expiry = &pair->expiry[side];
    const struct value *time = &values[expiry->column];
    struct row_hashes hashes = {0};
    if (expiry->kind != EXPIRY_ALL_ROWS && !value_is_null(time) && time->i != 0 &&
        time->i <= expiry->threshold)
        return hashes;
    for (uint32_t i = 0; i < pair->column_count; i++) {
        hashes.row = hash_pair(hashes.row + 1, cell_hash(pair, side, i, values, arena));
        if (i < pair->key_count) hashes.key = hashes.row;
    }
    hashes.row |= 1; /* No number of copies of an odd hash adds up to 0. */
    return hashes;
}

uint64_t table_pair_hash(const struct table_pair *pair, enum side side, const struct value *values,
                         struct arena *arena) {
    return row_hashes_of(pair, side, values, arena).row;
}

/* ---- the passes ---- */

static size_t kept_row_bytes(const struct row_tally *tally) {
    return sizeof(struct kept_row) + tally->pair->column_count * sizeof(struct kept_cell);
}

static struct kept_row *row_keep(struct row_tally *tally, enum side side,
                                 const struct value *values, struct row_hashes hashes) {
    const struct table_pair *pair = tally->pair;
    struct kept_row *row = map_find(&tally->rows, hashes.row);
    if (row != NULL) return row;
    row = tally->arena->source->take(tally->arena->source, kept_row_bytes(tally));
    row->key_hash = hashes.key;
    row->surplus = 0;
    for (uint32_t i = 0; i < pair->column_count; i++) {
        row->cells[i].hash = cell_hash(pair, side, i, values, tally->row_arena);
        snprintf(row->cells[i].text, sizeof row->cells[i].text, "%s",
                 report_value(&values[pair->columns[side][i]], &column_of(pair, side, i)->type,
                              tally->row_arena));
    }
    map_put(&tally->rows, hashes.row, row);
    return row;
}

static void row_free(struct row_tally *tally, struct kept_row *row) {
    tally->arena->source->give(tally->arena->source, row, kept_row_bytes(tally));
}

void tally_add(struct row_tally *tally, enum side side, const struct value *values, int count) {
    const struct row_hashes hashes = row_hashes_of(tally->pair, side, values, tally->row_arena);
    struct tally_bucket *bucket = &tally->buckets[hashes.key % TALLY_BUCKETS];
    const int64_t surplus = side == SIDE_HERE ? count : -count;
    if (hashes.row != 0 && tally->pass == TALLY_SUMMING) {
        tally->sum += hashes.row * (uint64_t)surplus;
        bucket->sum += hashes.row * (uint64_t)surplus;
        bucket->row_count += (uint32_t)count;
    } else if (hashes.row != 0 && bucket->is_kept) {
        struct kept_row *row = row_keep(tally, side, values, hashes);
        row->surplus += surplus;
        if (row->surplus == 0) row_free(tally, map_remove(&tally->rows, hashes.row));
    }
    arena_reset(tally->row_arena);
}

bool tally_sum(struct row_tally *tally) {
    tally->buckets = arena_array(tally->arena, struct tally_bucket, TALLY_BUCKETS);
    tally->sum = 0;
    return tally->read(tally);
}

/* Chooses the buckets for the second pass (TALLY-2), and returns their number. Each other bucket
 * that differs counts as one row. */
static uint32_t buckets_choose(struct row_tally *tally) {
    struct table_pair *pair = tally->pair;
    uint64_t cell_count = 0;
    uint32_t kept_count = 0;
    for (uint32_t i = 0; i < TALLY_BUCKETS; i++) {
        struct tally_bucket *bucket = &tally->buckets[i];
        if (bucket->sum == 0) continue;
        const uint64_t more = (uint64_t)bucket->row_count * pair->column_count;
        bucket->is_kept = pair->named_count + kept_count < tally->named_rows_max &&
                          (kept_count == 0 || cell_count + more <= KEPT_CELLS_MAX);
        if (bucket->is_kept) {
            kept_count++;
            cell_count += more;
        } else {
            pair->different_count++;
            pair->has_more = true;
        }
    }
    return kept_count;
}

/* ---- naming ---- */

static const char *name_of(const struct row_tally *tally, uint32_t place) {
    return arena_text(tally->row_arena, column_of(tally->pair, SIDE_HERE, place)->name);
}

/* `other` is the row with the same key on SIDE_THERE, or NULL. */
static void row_report(const struct row_tally *tally, const struct kept_row *row,
                       const struct kept_row *other) {
    const struct table_pair *pair = tally->pair;
    struct arena *arena = tally->row_arena;
    struct buffer key = buffer_of(arena);
    for (uint32_t i = 0; i < pair->key_count; i++)
        buffer_printf(&key, "%s%s = %s", i > 0 ? ", " : "", name_of(tally, i), row->cells[i].text);
    const char *head =
        arena_printf(arena, "row (%s) of %s", arena_text(arena, buffer_slice(&key)), pair->title);
    const long long copies = llabs(row->surplus);
    if (other == NULL)
        report_line(arena_printf(arena, "%s: %s%s", head,
                                 report_only(row->surplus > 0 ? SIDE_HERE : SIDE_THERE),
                                 copies > 1 ? arena_printf(arena, ", %lld times", copies) : ""));
    for (uint32_t i = pair->key_count; other != NULL && i < pair->column_count; i++)
        if (row->cells[i].hash != other->cells[i].hash)
            report_line(arena_printf(arena, "%s: %s is %s here and %s there", head,
                                     name_of(tally, i), row->cells[i].text, other->cells[i].text));
    arena_reset(arena);
}

static int row_order(const void *left, const void *right) {
    const struct kept_row *a = *(struct kept_row *const *)left,
                          *b = *(struct kept_row *const *)right;
    /* Rows without columns are all equal, so there are never two of them. */
    if (a->key_hash == b->key_hash) return (a->surplus < b->surplus) - (a->surplus > b->surplus);
    const int order = strverscmp(a->cells[0].text, b->cells[0].text);
    return order != 0 ? order : a->key_hash < b->key_hash ? -1 : 1;
}

static void rows_report(struct row_tally *tally, struct kept_row **rows, size_t count) {
    struct table_pair *pair = tally->pair;
    qsort(rows, count, sizeof *rows, row_order);
    for (size_t i = 0; i < count; i++) {
        const struct kept_row *row = rows[i], *other = NULL;
        if (i + 1 < count && rows[i + 1]->key_hash == row->key_hash && row->surplus == 1 &&
            rows[i + 1]->surplus == -1)
            other = rows[++i];
        pair->different_count += (uint64_t)llabs(row->surplus);
        if (pair->named_count == tally->named_rows_max) continue;
        pair->named_count++;
        row_report(tally, row, other);
    }
}

bool tally_name(struct row_tally *tally) {
    if (tally->sum == 0) return true;
    parallel_lock(tally->parallel);
    const uint32_t bucket_count = buckets_choose(tally);
    parallel_unlock(tally->parallel);
    if (bucket_count == 0) return true;
    tally->pass = TALLY_NAMING;
    map_open(&tally->rows, tally->arena->source);
    const bool is_read = tally->read(tally);
    const size_t count = tally->rows.count;
    struct kept_row **rows = arena_array(tally->arena, struct kept_row *, count);
    uint64_t cursor = 0, hash;
    for (size_t i = 0; i < count; i++) rows[i] = map_next(&tally->rows, &cursor, &hash);
    parallel_lock(tally->parallel);
    if (is_read) rows_report(tally, rows, count);
    parallel_unlock(tally->parallel);
    for (size_t i = 0; i < count; i++) row_free(tally, rows[i]);
    map_close(&tally->rows);
    return is_read;
}
