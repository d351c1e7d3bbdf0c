/* table_slots.c: the physical order of a table's columns, which instant ALTER TABLE preserves.
 *
 * struct table_slots in table.h describes slots and row versions. The idea is that of InnoDB's
 * instant ADD and DROP COLUMN (MySQL WL#13899), but a row needs no field for its version.
 *
 *   (TABLE-SLOTS-1) A definition can read the rows of all earlier definitions of its table. The log
 *       may therefore be replayed on a checkpoint that has a later definition.
 *   (TABLE-SLOTS-2) The slots that were added after the newest row version began all belong to
 *       columns, so a row may omit any number of them at its end.
 */
#include "row/format/row_private.h"

int32_t table_same_column(const struct table_definition *from, uint32_t column,
                          const struct table_definition *to) {
    uint32_t slot = table_slot_of(from, column);
    if (column < to->column_count && table_slot_of(to, column) == slot) return (int32_t)column;
    for (uint32_t i = 0; i < to->column_count; i++)
        if (table_slot_of(to, i) == slot) return (int32_t)i;
    return -1;
}

static uint32_t former_count(const struct table_definition *table) {
    return table->slots == NULL ? 0 : table->slots->former_count;
}

uint32_t table_row_version(const struct table_definition *table) {
    uint32_t version = 0;
    for (uint32_t i = 0; i < former_count(table); i++)
        version += i == 0 || table->slots->former[i].until != table->slots->former[i - 1].until;
    return version;
}

/* ---- inheriting slots ---- */

static struct former_slot former_of(const struct table_definition *old, uint32_t place) {
    struct row_column column;
    row_column_of_type(&column, &old->columns[place].type);
    return (struct former_slot){.slot = (uint16_t)table_slot_of(old, place),
                                .until = (uint16_t)(table_slot_count(old) + 1),
                                .is_nullable = column.is_nullable,
                                .is_variable = row_read_is_variable(column.read),
                                .width = column.width};
}

/* Lists the former slots of `old`, followed by those of the columns that `table` drops or lets be
 * NULL. */
static void inherit_former(struct table_slots *slots, const struct table_definition *table,
                           const struct table_definition *old, const int32_t *sources,
                           struct arena *arena) {
    struct former_slot *former =
        arena_array(arena, struct former_slot, former_count(old) + old->column_count);
    uint8_t *is_kept = arena_alloc_zeroed(arena, old->column_count);
    for (uint32_t i = 0; i < table->column_count; i++)
        if (sources[i] >= 0)
            is_kept[sources[i]] = column_type_is_nullable(&old->columns[sources[i]].type) ||
                                  !column_type_is_nullable(&table->columns[i].type);
    for (uint32_t i = 0; i < former_count(old); i++)
        former[slots->former_count++] = old->slots->former[i];
    for (uint32_t i = 0; i < old->column_count; i++)
        if (!is_kept[i]) former[slots->former_count++] = former_of(old, i);
    slots->former = former;
}

enum status table_inherit_slots(struct table_definition *table, const struct table_definition *old,
                                const int32_t *sources, struct arena *arena) {
    struct table_slots *slots = arena_new(arena, struct table_slots);
    uint16_t *of_column = arena_array(arena, uint16_t, table->column_count);
    inherit_former(slots, table, old, sources, arena);
    bool begins_version = slots->former_count > former_count(old);
    if (begins_version && table_row_version(old) == TABLE_ROW_VERSIONS_MAX) return STATUS_FULL;
    uint32_t count = table_slot_count(old) + begins_version;
    bool is_logical = slots->former_count == 0;
    for (uint32_t i = 0; i < table->column_count; i++) {
        of_column[i] =
            (uint16_t)(sources[i] < 0 ? count++ : table_slot_of(old, (uint32_t)sources[i]));
        is_logical &= of_column[i] == i;
    }
    if (count > TABLE_SLOT_COUNT_MAX) return STATUS_FULL;
    slots->count = (uint16_t)count;
    slots->of_column = of_column;
    table->slots = is_logical ? NULL : slots;
    return STATUS_OK;
}

/* ---- comparing ---- */

static bool former_equal(const struct former_slot *a, const struct former_slot *b) {
    return a->slot == b->slot && a->until == b->until && a->is_nullable == b->is_nullable &&
           a->is_variable == b->is_variable && a->width == b->width;
}

bool table_keeps_positions(const struct table_definition *table,
                           const struct table_definition *old) {
    if (table->column_count < old->column_count || former_count(table) != former_count(old))
        return false;
    for (uint32_t i = 0; i < old->column_count; i++)
        if (table_slot_of(table, i) != table_slot_of(old, i)) return false;
    for (uint32_t i = 0; i < former_count(old); i++)
        if (!former_equal(&table->slots->former[i], &old->slots->former[i])) return false;
    return true;
}

bool table_same_slots(const struct table_definition *a, const struct table_definition *b) {
    return a->column_count == b->column_count && table_slot_count(a) == table_slot_count(b) &&
           table_keeps_positions(a, b);
}

/* ---- validation ---- */

static bool former_legal(const struct table_slots *slots, uint32_t place) {
    const struct former_slot *former = &slots->former[place];
    if (place > 0 && former->until < slots->former[place - 1].until) return false;
    if (former->is_nullable > 1 || former->is_variable > 1) return false;
    return former->slot + 1 < former->until && former->until <= slots->count &&
           (!former->is_variable || former->width == 0);
}

/* A column reads its slot in every row version, so only the null bit may have differed. */
static bool former_fits_column(const struct former_slot *former, const struct column_type *type) {
    struct row_column column;
    row_column_of_type(&column, type);
    return former->is_variable == row_read_is_variable(column.read) &&
           former->width == column.width && column.is_nullable;
}

bool table_slots_legal(const struct table_definition *table) {
    const struct table_slots *slots = table->slots;
    if (slots == NULL) return true;
    if (slots->count > TABLE_SLOT_COUNT_MAX || slots->is_provisional > 1) return false;
    uint16_t columns[TABLE_SLOT_COUNT_MAX]; /* the 1-based column of each slot, or 0 */
    memset(columns, 0, slots->count * sizeof *columns);
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (slots->of_column[i] >= slots->count || columns[slots->of_column[i]] != 0) return false;
        columns[slots->of_column[i]] = (uint16_t)(i + 1);
    }
    for (uint32_t i = 0; i < slots->former_count; i++) {
        if (!former_legal(slots, i)) return false;
        uint32_t column = columns[slots->former[i].slot];
        if (column != 0 && !former_fits_column(&slots->former[i], &table->columns[column - 1].type))
            return false;
    }
    uint32_t begin = slots->former_count == 0 ? 0 : slots->former[slots->former_count - 1].until;
    for (uint32_t slot = begin; slot < slots->count; slot++)
        if (columns[slot] == 0) return false; /* TABLE-SLOTS-2 */
    return table_row_version(table) <= TABLE_ROW_VERSIONS_MAX;
}
