/* backup_facts.c: the properties of the dictionary entries in a backup.
 *
 * Ids, versions and counters are left out, because a restored cluster has its own. Only the SQL
 * layer can decode a view or a stored program, so those are compared by the hash of their entries.
 */
#include <inttypes.h>

#include "base/hash.h"
#include "row/table/spatial_key.h"
#include "tool/compare/backup_private.h"

struct description {
    struct facts *facts;
    const struct table_definition *table;
    const char *subject, *title;
    struct buffer text;
};

static const char *text_of(const struct description *description, struct slice bytes) {
    return arena_text(description->facts->arena, bytes);
}

/* Adds the collected text as the definition of a part of the table. */
static void part_end(struct description *description, const char *kind, struct slice name) {
    struct arena *arena = description->facts->arena;
    const char *subject = arena_printf(arena, "%s %s.%s", kind, description->title,
                                       query_name(arena, text_of(description, name)));
    facts_add(description->facts,
              (struct fact){subject, description->subject, "the definition",
                            text_of(description, buffer_slice(&description->text)), FACT_EXACT});
    description->text.size = 0;
}

static void put_column_name(struct description *description, uint16_t place) {
    const struct column_definition *column = &description->table->columns[place];
    buffer_append_byte(&description->text, ' ');
    buffer_append(&description->text,
                  column->options & COLUMN_HIDDEN ? column->default_text : column->name);
}

static void column_add(struct description *description, uint32_t place) {
    static const char *const options[] = {" AUTO_INCREMENT", " ON UPDATE NOW()", "",
                                          " STORED",         " VIRTUAL",         " INVISIBLE"};
    const struct column_definition *column = &description->table->columns[place];
    struct buffer *text = &description->text;
    column_type_print(&column->type, text);
    if (column->type.collation != COLLATION_BINARY)
        buffer_printf(text, " COLLATE %s", collation_find(column->type.collation)->name);
    if (column->type.flags & COLUMN_HAS_SRID) buffer_printf(text, " SRID %u", column->type.srid);
    if (!column_type_is_nullable(&column->type)) buffer_append_text(text, " NOT NULL");
    if (column->default_kind == DEFAULT_NOW) buffer_append_text(text, " DEFAULT NOW()");
    if (column->default_kind == DEFAULT_VALUE)
        buffer_printf(text, " DEFAULT %s",
                      report_value(&column->default_value, &column->type, text->arena));
    if (column->default_text.size > 0)
        buffer_printf(text, " (%s)", text_of(description, column->default_text));
    for (size_t bit = 0; bit < ARRAY_COUNT(options); bit++)
        if (column->options >> bit & 1) buffer_append_text(text, options[bit]);
    buffer_printf(text, " COMMENT '%s' at position %u", text_of(description, column->comment),
                  place + 1);
    part_end(description, "column", column->name);
}

static void index_add(struct description *description, const struct index_definition *index) {
    static const char *const kinds[] = {"PRIMARY KEY", "UNIQUE", "KEY", "FULLTEXT", "SPATIAL"};
    struct buffer *text = &description->text;
    buffer_append_text(text, kinds[spatial_key_declared_kind(description->table, index)]);
    for (uint32_t i = 0; i < index->part_count; i++) {
        put_column_name(description,
                        spatial_key_source(description->table, index->parts[i].column));
        if (index->parts[i].prefix_chars > 0)
            buffer_printf(text, "(%u)", index->parts[i].prefix_chars);
        if (index->parts[i].flags & INDEX_PART_DESCENDING) buffer_append_text(text, " DESC");
    }
    buffer_printf(text, "%s%s COMMENT '%s'", index->is_global ? " GLOBAL" : "",
                  index->is_invisible ? " INVISIBLE" : "", text_of(description, index->comment));
    part_end(description, "index", index->name);
}

static void foreign_key_add(struct description *description,
                            const struct foreign_key_definition *key) {
    static const char *const actions[] = {"NO ACTION", "RESTRICT", "CASCADE", "SET NULL"};
    struct buffer *text = &description->text;
    buffer_printf(text, "REFERENCES %s.%s", text_of(description, key->database),
                  text_of(description, key->table));
    for (uint32_t i = 0; i < key->part_count; i++) {
        put_column_name(description, key->columns[i]);
        buffer_printf(text, " = %s", text_of(description, key->parent_columns[i]));
    }
    buffer_printf(text, " ON DELETE %s ON UPDATE %s", actions[key->on_delete],
                  actions[key->on_update]);
    part_end(description, "foreign key", key->name);
}

static void partition_add(struct description *description,
                          const struct partition_definition *partition) {
    static const char *const methods[] = {"HASH", "KEY", "RANGE", "LIST"};
    struct buffer *text = &description->text;
    buffer_append(text, partition->name);
    for (const struct partitioning *level = description->table->partitioning; level != NULL;
         level = level->sub) {
        buffer_printf(text, " BY %s%s", level->flags & PARTITIONING_LINEAR ? "LINEAR " : "",
                      methods[level->kind]);
        for (uint32_t i = 0; i < level->column_count; i++)
            put_column_name(description, level->columns[i]);
    }
    for (uint32_t i = 0; i < partition->value_count; i++) {
        buffer_append_text(text, i == 0 ? " VALUES " : ", ");
        value_print(&partition->values[i], text);
    }
    part_end(description, "partition",
             partition->sub_name.size > 0 ? partition->sub_name : partition->name);
}

void backup_facts_add_table(struct facts *facts, const struct table_definition *table) {
    struct arena *arena = facts->arena;
    const char *database = arena_text(arena, table->database),
               *name = arena_text(arena, table->name);
    struct description description = {facts, table, facts_subject(arena, "table", database, name),
                                      query_full_name(arena, database, name), buffer_of(arena)};
    facts_add(facts,
              (struct fact){description.subject, facts_subject(arena, "database", database, NULL),
                            "the definition",
                            arena_printf(arena, "COLLATE %s COMMENT '%s'",
                                         collation_find(table->collation)->name,
                                         arena_text(arena, table->comment)),
                            FACT_EXACT});
    for (uint32_t i = 0, count = table_visible_column_count(table); i < count; i++)
        column_add(&description, i);
    for (uint32_t i = table_row_id_column(table) >= 0; i < table->index_count; i++)
        index_add(&description, &table->indexes[i]);
    for (uint32_t i = 0; i < table->spatial_key_count; i++)
        index_add(&description, &table->spatial_keys[i]);
    for (uint32_t i = 0; i < table->foreign_key_count; i++)
        foreign_key_add(&description, &table->foreign_keys[i]);
    for (uint32_t i = 0; i < table->check_count; i++) {
        buffer_append(&description.text, table->checks[i].text);
        if (!table->checks[i].is_enforced) buffer_append_text(&description.text, " NOT ENFORCED");
        part_end(&description, "check", table->checks[i].name);
    }
    for (uint32_t i = 0; table->partitioning != NULL && i < table->partitioning->count; i++)
        partition_add(&description, &table->partitioning->items[i]);
}

void backup_facts_add_object(struct facts *facts, const struct backup_item *item,
                             const struct choice *choice) {
    struct arena *arena = facts->arena;
    const char *database = arena_text(arena, item->database), *name = arena_text(arena, item->name);
    /* The entry of an event changes when it is restored or has run for the last time. */
    const uint64_t hash = item->kind == ITEM_EVENT ? 0 : hash_bytes(item->bytes);
    struct fact fact = {.subject = facts_subject(arena, "database", database, NULL),
                        .property = "the hash of the definition",
                        .value = arena_printf(arena, "%016" PRIx64, hash)};
    if (item->kind != ITEM_DATABASE) {
        const bool is_chosen =
            item->kind == ITEM_TRIGGERS ? choice_has_table(choice, name) : choice->table == NULL;
        if (item->kind < ITEM_VIEW || item->kind > ITEM_EVENT || !is_chosen) return;
        fact.owner = fact.subject;
        fact.subject = facts_subject(arena, backup_item_noun(item->kind), database, name);
    }
    if (choice_has_database(choice, database)) facts_add(facts, fact);
}
