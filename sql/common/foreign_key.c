/* foreign_key.c: resolves foreign keys to tables and indexes, and prints them as SQL. */
#include "sql/common/foreign_key.h"

#include "sql/common/quote.h"

/* ---- resolving names ---- */

static bool index_begins_with(const struct index_definition *index, const uint16_t *columns,
                              uint16_t count) {
    if (index->part_count < count || index->state != INDEX_PUBLIC) return false;
    if (index_has_key_list(index)) return false;
    for (uint16_t i = 0; i < count; i++)
        if (index->parts[i].column != columns[i] || index->parts[i].prefix_chars != 0) return false;
    return true;
}

int32_t index_on_columns(const struct table_definition *table, const uint16_t *columns,
                         uint16_t count, enum index_want want) {
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        bool is_key = index->kind != INDEX_ORDERED && index->part_count == count;
        if (want == INDEX_WANT_UNIQUE && !is_key) continue;
        if (index_begins_with(index, columns, count)) return (int32_t)i;
    }
    return -1;
}

bool foreign_key_resolve_tables(const struct schema *schema, const struct table *child,
                                uint32_t foreign_key, struct resolved_foreign_key *relation_out) {
    const struct foreign_key_definition *definition = &child->definition->foreign_keys[foreign_key];
    struct resolved_foreign_key relation = {.foreign_key = definition, .child = child};
    relation.parent = schema_table(schema, definition->database, definition->table);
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
    if (own < 0 || key < 0) return false;
    relation.child_index = (uint32_t)own;
    relation.parent_index = (uint32_t)key;
    *relation_out = relation;
    return true;
}

/* ---- printing ---- */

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
                       const struct foreign_key_definition *foreign_key) {
    buffer_append(out, SLICE_LITERAL("CONSTRAINT "));
    quote_name(out, foreign_key->name);
    buffer_append(out, SLICE_LITERAL(" FOREIGN KEY ("));
    for (uint16_t i = 0; i < foreign_key->part_count; i++) {
        if (i > 0) buffer_append(out, SLICE_LITERAL(", "));
        quote_name(out, child->columns[foreign_key->columns[i]].name);
    }
    buffer_append(out, SLICE_LITERAL(") REFERENCES "));
    if (!slice_equal(foreign_key->database, child->database)) {
        quote_name(out, foreign_key->database);
        buffer_append_byte(out, '.');
    }
    quote_name(out, foreign_key->table);
    buffer_append(out, SLICE_LITERAL(" ("));
    for (uint16_t i = 0; i < foreign_key->part_count; i++) {
        if (i > 0) buffer_append(out, SLICE_LITERAL(", "));
        quote_name(out, foreign_key->parent_columns[i]);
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
    foreign_key_print(&text, child, foreign_key);
    return arena_text(arena, buffer_slice(&text));
}
