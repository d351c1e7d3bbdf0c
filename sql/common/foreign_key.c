/* foreign_key.c: resolves foreign keys to tables and indexes, and prints them as SQL. */
#include "sql/common/foreign_key.h"

#include <stdlib.h>

#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/common/engine.h"
#include "sql/common/primary_key.h"
#include "sql/common/quote.h"

/* ---- resolving names ---- */

static bool part_is_column(const struct index_part *part, uint16_t column) {
    return part->column == column && part->prefix_chars == 0;
}

/* Returns whether `columns` continues, after the parts of `index`, with the columns of the primary
 * key that the index lacks. */
static bool primary_key_follows(const struct table_definition *table,
                                const struct index_definition *index, const uint16_t *columns,
                                uint16_t count) {
    const struct index_definition *primary = primary_key_presented(table);
    uint16_t at = index->part_count;
    for (uint16_t i = 0; primary != NULL && i < primary->part_count && at < count; i++) {
        bool is_in_index = false;
        for (uint16_t p = 0; p < index->part_count; p++)
            is_in_index |= index->parts[p].column == primary->parts[i].column;
        if (!is_in_index && !part_is_column(&primary->parts[i], columns[at++])) return false;
    }
    return at == count;
}

bool index_serves_columns(const struct table_definition *table, uint32_t index,
                          const uint16_t *columns, uint16_t count, enum index_want want) {
    const struct index_definition *key = &table->indexes[index];
    for (uint16_t i = 0; i < MIN(count, key->part_count); i++)
        if (!part_is_column(&key->parts[i], columns[i])) return false;
    bool is_complete = key->state == INDEX_PUBLIC || key->state == INDEX_BUILT;
    if (!is_complete || key->kind > INDEX_ORDERED || index_has_key_list(key)) return false;
    if (want == INDEX_WANT_UNIQUE) return key->kind != INDEX_ORDERED && key->part_count == count;
    return key->part_count >= count ||
           (want == INDEX_WANT_EXTENDED && primary_key_follows(table, key, columns, count));
}

int32_t index_on_columns(const struct table_definition *table, const uint16_t *columns,
                         uint16_t count, enum index_want want) {
    for (uint32_t i = 0; i < table->index_count; i++)
        if (index_serves_columns(table, i, columns, count, want)) return (int32_t)i;
    return -1;
}

/* Returns how many leading columns have the same collation in both tables. */
static uint16_t same_collation_count(const struct resolved_foreign_key *relation) {
    const struct column_definition *own = relation->child->definition->columns;
    const struct column_definition *other = relation->parent->definition->columns;
    for (uint16_t i = 0; i < relation->foreign_key->part_count; i++) {
        const struct column_type *type = &own[relation->foreign_key->columns[i]].type;
        if (column_kind_is_string(type->kind) &&
            type->collation != other[relation->parent_columns[i]].type.collation)
            return i;
    }
    return relation->foreign_key->part_count;
}

bool foreign_key_resolve_tables(const struct schema *schema, const struct table *child,
                                uint32_t foreign_key, struct resolved_foreign_key *relation_out) {
    const struct foreign_key_definition *definition = &child->definition->foreign_keys[foreign_key];
    const struct table *parent = schema_table(schema, definition->database, definition->table);
    /* The table of a CREATE TABLE .. SELECT is hidden while it is filled, but may be its own
     * parent. */
    if (parent == NULL && foreign_key_references(definition, child->definition)) parent = child;
    return foreign_key_resolve_with(parent, child, foreign_key, relation_out);
}

bool foreign_key_resolve_with(const struct table *parent_table, const struct table *child,
                              uint32_t foreign_key, struct resolved_foreign_key *relation_out) {
    const struct foreign_key_definition *definition = &child->definition->foreign_keys[foreign_key];
    if (parent_table != NULL && engine_is_replaced(parent_table->definition))
        parent_table = NULL; /* ENGINE-1 */
    struct resolved_foreign_key relation = {
        .foreign_key = definition, .child = child, .parent = parent_table};
    *relation_out = relation;
    if (relation.parent == NULL) return false;
    const struct table_definition *parent = relation.parent->definition;
    for (uint16_t i = 0; i < definition->part_count; i++) {
        int32_t column = table_find_column(parent, definition->parent_columns[i]);
        if (column < 0) return false;
        relation.parent_columns[i] = (uint16_t)column;
    }
    uint16_t count = definition->part_count;
    int32_t own = index_on_columns(child->definition, definition->columns, count, INDEX_WANT_FIRST);
    int32_t key = index_on_columns(parent, relation.parent_columns, count, INDEX_WANT_UNIQUE);
    relation.is_parent_unique = key >= 0;
    if (key < 0) key = index_on_columns(parent, relation.parent_columns, count, INDEX_WANT_FIRST);
    if (key < 0)
        key = index_on_columns(parent, relation.parent_columns, count, INDEX_WANT_EXTENDED);
    if (own < 0 || key < 0) return false;
    relation.child_part_count = same_collation_count(&relation);
    relation.parent_part_count = MIN(count, parent->indexes[key].part_count);
    relation.child_index = (uint32_t)own;
    relation.parent_index = (uint32_t)key;
    *relation_out = relation;
    return true;
}

/* ---- printing ---- */

static uint8_t upper(uint8_t byte) {
    return byte >= 'a' && byte <= 'z' ? (uint8_t)(byte - 'a' + 'A') : byte;
}

static int name_compare(const void *a, const void *b) {
    struct slice left = (*(const struct foreign_key_definition *const *)a)->name;
    struct slice right = (*(const struct foreign_key_definition *const *)b)->name;
    for (size_t i = 0; i < MIN(left.size, right.size); i++)
        if (upper(left.data[i]) != upper(right.data[i]))
            return upper(left.data[i]) - upper(right.data[i]);
    return (left.size > right.size) - (left.size < right.size);
}

const struct foreign_key_definition **foreign_keys_by_name(const struct table_definition *table,
                                                           struct arena *arena) {
    uint32_t count = table->foreign_key_count;
    const struct foreign_key_definition **sorted =
        arena_array(arena, const struct foreign_key_definition *, count);
    for (uint32_t i = 0; i < count; i++) sorted[i] = &table->foreign_keys[i];
    if (count > 1) qsort(sorted, count, sizeof *sorted, name_compare);
    return sorted;
}

const char *foreign_key_action_text(uint8_t action) {
    static const char *const texts[] = {[FOREIGN_KEY_NO_ACTION] = "NO ACTION",
                                        [FOREIGN_KEY_RESTRICT] = "RESTRICT",
                                        [FOREIGN_KEY_CASCADE] = "CASCADE",
                                        [FOREIGN_KEY_SET_NULL] = "SET NULL"};
    CHECK(action < ARRAY_COUNT(texts));
    return texts[action];
}

static void print_action(struct buffer *out, const char *when, uint8_t action) {
    if (action != FOREIGN_KEY_NO_ACTION)
        buffer_printf(out, " ON %s %s", when, foreign_key_action_text(action));
}

void foreign_key_print(struct buffer *out, const struct table_definition *child,
                       const struct foreign_key_definition *foreign_key, uint8_t quote) {
    buffer_append(out, SLICE_LITERAL("CONSTRAINT "));
    quote_name_with(out, foreign_key->name, quote);
    buffer_append(out, SLICE_LITERAL(" FOREIGN KEY ("));
    for (uint16_t i = 0; i < foreign_key->part_count; i++) {
        if (i > 0) buffer_append(out, SLICE_LITERAL(", "));
        quote_name_with(out, child->columns[foreign_key->columns[i]].name, quote);
    }
    buffer_append(out, SLICE_LITERAL(") REFERENCES "));
    if (!slice_equal(foreign_key->database, child->database)) {
        quote_name_with(out, foreign_key->database, quote);
        buffer_append_byte(out, '.');
    }
    quote_name_with(out, foreign_key->table, quote);
    buffer_append(out, SLICE_LITERAL(" ("));
    for (uint16_t i = 0; i < foreign_key->part_count; i++) {
        if (i > 0) buffer_append(out, SLICE_LITERAL(", "));
        quote_name_with(out, foreign_key->parent_columns[i], quote);
    }
    buffer_append_byte(out, ')');
    print_action(out, "DELETE", foreign_key->on_delete);
    print_action(out, "UPDATE", foreign_key->on_update);
}

const char *foreign_key_text(const struct table_definition *child, struct slice shown,
                             const struct foreign_key_definition *foreign_key,
                             struct arena *arena) {
    struct buffer text = buffer_of(arena);
    quote_name(&text, child->database);
    buffer_append_byte(&text, '.');
    quote_name(&text, shown);
    buffer_append(&text, SLICE_LITERAL(", "));
    /* A generated name contains the table's name, which is a hidden one during a rebuild. */
    struct foreign_key_definition named = *foreign_key;
    if (named.ordinal != 0) named.name = table_foreign_key_name(shown, named.ordinal, arena);
    foreign_key_print(&text, child, &named, '`');
    return arena_text(arena, buffer_slice(&text));
}
