/* dictionary_table.c: the definitions of the tables that hold the data dictionary. */
#include "row/table/dictionary_table.h"

#include "row/text/collation.h"

struct fixed_column {
    const char *name;
    uint8_t kind; /* enum column_kind */
    uint32_t length;
};

static const struct fixed_column pair_columns[PAIR_COLUMN_COUNT] = {
    [PAIR_NAME] = {"name", COLUMN_VARBINARY, DICTIONARY_NAME_BYTES_MAX},
    [PAIR_PIECE] = {"piece", COLUMN_INT, 0},
    [PAIR_VALUE] = {"value", COLUMN_VARBINARY, DICTIONARY_PIECE_BYTES},
};

static const struct fixed_column history_columns[HISTORY_COLUMN_COUNT] = {
    [HISTORY_ID] = {"id", COLUMN_BIGINT, 0},
    [HISTORY_VERSION] = {"version", COLUMN_INT, 0},
    [HISTORY_TIMESTAMP] = {"commit_timestamp", COLUMN_BIGINT, 0},
    [HISTORY_DATABASE] = {"database_name", COLUMN_VARCHAR, IDENTIFIER_CHARS_MAX},
    [HISTORY_STATEMENT] = {"statement", COLUMN_TEXT, 0},
};

static struct column_definition column_of(const struct fixed_column *fixed) {
    uint8_t sign = column_kind_is_integer(fixed->kind) ? COLUMN_UNSIGNED : 0;
    bool is_text = column_kind_is_text(fixed->kind);
    return (struct column_definition){
        .name = slice_of_text(fixed->name),
        .type = {.kind = fixed->kind,
                 .flags = COLUMN_NOT_NULL | sign,
                 .collation = is_text ? COLLATION_DEFAULT : COLLATION_BINARY,
                 .length = fixed->length}};
}

struct table_definition *dictionary_table_definition(uint32_t table_id, struct arena *arena) {
    static const struct index_part parts[] = {{.column = 0}, {.column = 1}};
    CHECK(table_id == DICTIONARY_TABLE_ID || table_id == DICTIONARY_HISTORY_TABLE_ID);
    bool is_history = table_id == DICTIONARY_HISTORY_TABLE_ID;
    uint16_t count = is_history ? HISTORY_COLUMN_COUNT : PAIR_COLUMN_COUNT;
    struct column_definition *columns = arena_array(arena, struct column_definition, count);
    for (uint32_t i = 0; i < count; i++)
        columns[i] = column_of(is_history ? &history_columns[i] : &pair_columns[i]);
    struct index_definition *primary = arena_new(arena, struct index_definition);
    *primary = (struct index_definition){.name = SLICE_LITERAL("PRIMARY"),
                                         .kind = INDEX_PRIMARY,
                                         .part_count = is_history ? 1 : 2,
                                         .parts = parts};
    struct table_definition *definition = arena_new(arena, struct table_definition);
    *definition = (struct table_definition){
        .id = table_id,
        .schema_version = 1,
        .database = SLICE_LITERAL("mysql"),
        .name = is_history ? DICTIONARY_HISTORY_TABLE_NAME : DICTIONARY_TABLE_NAME,
        .comment = slice_of_text(is_history ? "Recent changes of the data dictionary"
                                            : "The data dictionary"),
        .collation = COLLATION_DEFAULT,
        .collation_weights_version = COLLATION_WEIGHTS_VERSION,
        .column_count = count,
        .index_count = 1,
        .partition_part_count = 1,
        .columns = columns,
        .indexes = primary};
    return definition;
}

struct slice dictionary_table_encoded(uint32_t table_id, struct arena *arena) {
    struct buffer bytes = buffer_of(arena);
    table_encode(dictionary_table_definition(table_id, arena), &bytes);
    return buffer_slice(&bytes);
}

bool table_name_is_published(struct slice database, struct slice name) {
    static const char *const own_names[] = {"event_attempt", "event_run", "replica_state"};
    /* The name of a copy ends with a space, which that of a client's table cannot. */
    if (name.size == 0 || name.data[name.size - 1] == ' ') return false;
    if (!slice_equal(database, SLICE_LITERAL("mysql"))) return true;
    for (size_t i = 0; i < ARRAY_COUNT(own_names); i++)
        if (slice_equal(name, slice_of_text(own_names[i]))) return false;
    return !slice_has_prefix(name, SLICE_LITERAL("tessera_"));
}
