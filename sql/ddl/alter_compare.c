/* alter_compare.c: finds the kinds of change that an ALTER TABLE makes.
 *
 * The result decides the method (alter_method.c). Columns and indexes are compared with the old
 * definition, so a MODIFY that repeats a column's type changes nothing.
 */
#include "row/table/spatial_key.h"
#include "row/type/member_bytes.h"
#include "sql/common/primary_key.h"
#include "sql/ddl/alter.h"

static bool is_indexed(const struct table_definition *definition, uint32_t column) {
    for (uint32_t i = 0; i < definition->index_count; i++)
        for (uint32_t p = 0; p < definition->indexes[i].part_count; p++)
            if (definition->indexes[i].parts[p].column == column) return true;
    return false;
}

static bool members_are_appended(const struct column_type *from, const struct column_type *to) {
    if (from->member_count > to->member_count) return false;
    for (uint32_t i = 0; i < from->member_count; i++)
        if (!collation_equal(from->collation, from->members[i], to->members[i])) return false;
    if (from->kind == COLUMN_ENUM) return (from->member_count < 256) == (to->member_count < 256);
    return (from->member_count + 7) / 8 == (to->member_count + 7) / 8;
}

/* Returns whether every string of the first collation has the same bytes in the second. */
static bool bytes_are_kept(uint16_t from, uint16_t to) {
    uint8_t was = collation_charset(from)->id, is = collation_charset(to)->id;
    return was == is || (was == CHARSET_UTF8MB3 && is == CHARSET_UTF8MB4);
}

bool alter_innodb_keeps_type(const struct table_definition *old, uint32_t place,
                             const struct column_type *to) {
    const struct column_type *from = &old->columns[place].type;
    const bool has_srid = (to->flags & COLUMN_HAS_SRID) != 0;
    const uint8_t ignored = COLUMN_NOT_NULL | COLUMN_ZEROFILL | (has_srid ? 0 : COLUMN_HAS_SRID);
    if (from->kind != to->kind || ((from->flags ^ to->flags) & ~ignored) != 0) return false;
    if (column_kind_is_integer(from->kind)) return true;
    if (from->precision != to->precision || from->scale != to->scale ||
        (has_srid && from->srid != to->srid))
        return false;
    bool may_recollate = column_kind_is_text(from->kind) && !is_indexed(old, place) &&
                         bytes_are_kept(from->collation, to->collation);
    if (from->collation != to->collation && !may_recollate) return false;
    if (from->kind == COLUMN_ENUM || from->kind == COLUMN_SET)
        return members_are_appended(from, to);
    if (from->kind != COLUMN_VARCHAR && from->kind != COLUMN_VARBINARY)
        return from->length == to->length;
    /* The length of a value takes one byte up to 255 bytes, and two bytes above. */
    return from->length <= to->length &&
           (column_type_bytes_max(from) < 256) == (column_type_bytes_max(to) < 256);
}

static uint32_t changes_of_new_column(const struct column_definition *column) {
    if (column->options & COLUMN_AUTO_INCREMENT) return ALTER_ADDS_COUNTER;
    bool is_computed = (column->options & COLUMN_GENERATED_STORED) != 0 ||
                       column->default_kind == DEFAULT_EXPRESSION;
    return is_computed ? ALTER_COMPUTES_COLUMN : 0;
}

static uint32_t changes_of_column(const struct ddl_alter *alter, uint32_t source,
                                  const struct column_definition *column) {
    const struct column_definition *was = &alter->old->columns[source];
    const uint8_t compared = COLUMN_AUTO_INCREMENT | COLUMN_GENERATED;
    if (((was->options ^ column->options) & compared) != 0) return ALTER_CHANGES_TYPE;
    if (column->options & COLUMN_GENERATED) return 0; /* See ddl_virtuals_redefine. */
    /* MySQL's CONVERT TO needs no copy for members that keep their bytes. */
    if (alter->table.session->frame->repeats_mysql && alter->converts_charset &&
        was->type.member_count > 0 &&
        members_have_same_bytes(&was->type, &column->type, alter->table.arena))
        return 0;
    return alter_innodb_keeps_type(alter->old, source, &column->type) ? 0 : ALTER_CHANGES_TYPE;
}

static uint32_t changes_of_index(const struct ddl_alter *alter,
                                 const struct table_definition *wanted,
                                 const struct index_definition *index) {
    if (index->id != 0) return 0;
    if (index->kind == INDEX_INVERTED) return ALTER_ADDS_FULL_TEXT;
    if (spatial_key_is(wanted, index)) return ALTER_ADDS_INDEX;
    for (uint32_t p = 0; p < index->part_count; p++) {
        uint32_t column = index->parts[p].column;
        bool is_new = column >= alter->table.column_count || alter->sources[column] < 0;
        if (is_new && (wanted->columns[column].options & COLUMN_GENERATED_VIRTUAL) != 0)
            return ALTER_INDEXES_NEW_VIRTUAL;
    }
    return ALTER_ADDS_INDEX;
}

/* A new NOT NULL unique key counts as a replacement, because InnoDB makes it the primary key. */
static bool drops_primary_key(const struct table_definition *old,
                              const struct table_definition *wanted) {
    const struct index_definition *presented = primary_key_presented(wanted);
    if (table_row_id_column(old) >= 0 || table_row_id_column(wanted) < 0) return false;
    return presented == NULL || presented->id != 0;
}

/* Returns the changes that the actions have recorded, because the definitions do not show them. */
static uint32_t changes_of_actions(const struct ddl_alter *alter) {
    return (alter->order != NULL ? ALTER_ORDERS_ROWS : 0) |
           (alter->repartitions ? ALTER_REPARTITIONS : 0) |
           (alter->redefines_column ? ALTER_CHANGES_EXPRESSION : 0) |
           (alter->validates ? ALTER_VALIDATES : 0) |
           (alter->adds_foreign_key ? ALTER_ADDS_FOREIGN_KEY : 0);
}

uint32_t alter_compare(const struct ddl_alter *alter, const struct table_definition *pending) {
    uint32_t changes = changes_of_actions(alter);
    for (uint32_t i = 0; i < alter->table.column_count; i++) {
        int32_t source = alter->sources[i];
        changes |= source < 0 ? changes_of_new_column(&pending->columns[i])
                              : changes_of_column(alter, (uint32_t)source, &pending->columns[i]);
    }
    for (uint32_t i = 1; i < pending->index_count; i++)
        changes |= changes_of_index(alter, pending, &pending->indexes[i]);
    for (uint32_t i = 0; i < pending->check_count; i++)
        if (pending->checks[i].state == CONSTRAINT_UNVALIDATED) changes |= ALTER_ADDS_CHECK;
    if (drops_primary_key(alter->old, pending)) changes |= ALTER_DROPS_PRIMARY_KEY;
    return changes;
}
