/* partition.c: prints PARTITION BY exactly as MySQL does, for SHOW CREATE TABLE and
 * information_schema.
 *
 * SHOW CREATE TABLE wraps the clause in a version comment:
 *
 *     PARTITION BY RANGE (year(`d`))
 *     (PARTITION p0 VALUES LESS THAN (2020) ENGINE = InnoDB,
 *      PARTITION p1 VALUES LESS THAN MAXVALUE ENGINE = InnoDB)
 */
#include "sql/catalog/partition.h"

#include "row/text/collation.h"
#include "sql/common/engine.h"
#include "sql/common/quote.h"
#include "sql/parse/keyword.h"

/* ---- names ---- */

static bool is_plain_byte(uint8_t byte) {
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
           (byte >= '0' && byte <= '9') || byte == '_' || byte == '$' || byte >= 0x80;
}

static bool is_digits(struct slice name) {
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] < '0' || name.data[i] > '9') return false;
    return true;
}

static bool is_keyword(struct slice name) {
    uint32_t hash = KEYWORD_HASH_START;
    for (size_t i = 0; i < name.size; i++) hash = keyword_hash_step(hash, name.data[i]);
    const struct keyword *keyword = keyword_find(name.data, name.size, hash);
    return keyword != NULL && keyword->class != KEYWORD_FUNCTION && keyword->class != KEYWORD_OWN;
}

/* Appends a name, with quotes only if it needs them or is a keyword. */
static void put_name(struct buffer *out, struct slice name) {
    bool is_plain = !is_digits(name) && !is_keyword(name);
    for (size_t i = 0; i < name.size; i++) is_plain = is_plain && is_plain_byte(name.data[i]);
    if (is_plain)
        buffer_append(out, name);
    else
        quote_name(out, name);
}

/* ---- values ---- */

static void put_text(struct buffer *out, struct slice text) {
    buffer_append_byte(out, '\'');
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\'' || text.data[i] == '\\') buffer_append_byte(out, text.data[i]);
        buffer_append_byte(out, text.data[i]);
    }
    buffer_append_byte(out, '\'');
}

static void put_value(struct buffer *out, const struct value *value) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    if (value_is_null(value)) {
        buffer_append_text(out, "NULL");
    } else if (value->kind != VALUE_STRING) {
        buffer_append(out, value_text(value, memory));
    } else if (value->collation == COLLATION_BINARY && value->size > 0) {
        buffer_append_text(out, "0x");
        for (uint32_t i = 0; i < value->size; i++) buffer_printf(out, "%02X", value->bytes[i]);
    } else {
        put_text(out, column_text_to_utf8(value->collation, value_slice(value), out->arena));
    }
}

void partition_print_values(struct buffer *out, const struct partitioning *partitioning,
                            uint32_t place) {
    const struct partition_definition *partition = &partitioning->items[place];
    uint32_t width = partitioning->column_count;
    bool is_range = partitioning->kind == PARTITION_BY_RANGE;
    uint32_t count = is_range ? width : partition->value_count;
    for (uint32_t i = 0; i < count; i++) {
        bool is_row = !is_range && width > 1;
        if (i > 0) buffer_append_text(out, ",");
        if (is_row && i % width == 0) buffer_append_text(out, "(");
        if (i < partition->value_count)
            put_value(out, &partition->values[i]);
        else
            buffer_append_text(out, "MAXVALUE");
        if (is_row && i % width == width - 1) buffer_append_text(out, ")");
    }
}

/* ---- pieces ---- */

const char *partition_method_text(const struct partitioning *partitioning) {
    bool is_linear = (partitioning->flags & PARTITIONING_LINEAR) != 0;
    bool has_columns = (partitioning->flags & PARTITIONING_COLUMNS) != 0;
    switch ((enum partition_kind)partitioning->kind) {
    case PARTITION_BY_HASH: return is_linear ? "LINEAR HASH" : "HASH";
    case PARTITION_BY_KEY: return is_linear ? "LINEAR KEY" : "KEY";
    case PARTITION_BY_RANGE: return has_columns ? "RANGE COLUMNS" : "RANGE";
    case PARTITION_BY_LIST: return has_columns ? "LIST COLUMNS" : "LIST";
    }
    UNREACHABLE();
}

void partition_print_expression(struct buffer *out, const struct table_definition *definition,
                                const struct partitioning *partitioning,
                                enum partition_names names) {
    if (partitioning->flags & PARTITIONING_PRIMARY) return;
    for (uint32_t i = 0; i < partitioning->column_count; i++) {
        const struct column_definition *column = &definition->columns[partitioning->columns[i]];
        if (i > 0) buffer_append_text(out, ",");
        if (column->options & COLUMN_HIDDEN)
            buffer_append(out, column->default_text);
        else if (names == PARTITION_NAMES_QUOTED)
            quote_name(out, column->name);
        else
            put_name(out, column->name);
    }
}

/* ---- the clause ---- */

static void put_options(struct buffer *out, const struct table_definition *definition,
                        const struct partition_definition *partition) {
    if (partition->comment.size > 0) {
        buffer_append_text(out, " COMMENT = ");
        put_text(out, partition->comment);
    }
    buffer_printf(out, " ENGINE = %s", engine_name_of(definition));
}

static void put_subpartitions(struct buffer *out, const struct table_definition *definition,
                              const struct partition_definition *items, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        buffer_append_text(out, i == 0 ? "\n (SUBPARTITION " : ",\n  SUBPARTITION ");
        put_name(out, items[i].sub_name);
        put_options(out, definition, &items[i]);
    }
    buffer_append_text(out, ")");
}

static void put_partition(struct buffer *out, const struct table_definition *definition,
                          uint32_t place) {
    const struct partitioning *partitioning = definition->partitioning;
    const struct partition_definition *partition = &partitioning->items[place];
    bool is_range = partitioning->kind == PARTITION_BY_RANGE;
    bool is_bare_max =
        partition->value_count == 0 && (partitioning->flags & PARTITIONING_COLUMNS) == 0;
    buffer_append_text(out, place == 0 ? "\n(PARTITION " : ",\n PARTITION ");
    put_name(out, partition->name);
    if (partitioning->kind >= PARTITION_BY_RANGE) {
        buffer_append_text(out, is_range ? " VALUES LESS THAN " : " VALUES IN ");
        if (!is_bare_max) buffer_append_text(out, "(");
        partition_print_values(out, partitioning, place);
        if (!is_bare_max) buffer_append_text(out, ")");
    }
    if (partitioning->sub != NULL && (partitioning->sub->flags & PARTITIONING_COUNTED) == 0)
        put_subpartitions(out, definition, partition, partitioning->sub->count);
    else
        put_options(out, definition, partition);
}

/* Appends a BY clause. `word` is "PARTITION" or "SUBPARTITION". */
static void put_method(struct buffer *out, const struct table_definition *definition,
                       const struct partitioning *partitioning, const char *word) {
    bool has_columns = (partitioning->flags & PARTITIONING_COLUMNS) != 0;
    bool is_counted = (partitioning->flags & PARTITIONING_COUNTED) != 0;
    bool is_key = partitioning->kind == PARTITION_BY_KEY;
    const char *method = partition_method_text(partitioning);
    buffer_printf(out, "%s BY ", word);
    if (has_columns) /* MySQL prints two spaces here. */
        buffer_printf(out, "%s  COLUMNS(",
                      partitioning->kind == PARTITION_BY_RANGE ? "RANGE" : "LIST");
    else
        buffer_printf(out, "%s (", method);
    partition_print_expression(out, definition, partitioning,
                               has_columns || is_key ? PARTITION_NAMES_PLAIN
                                                     : PARTITION_NAMES_QUOTED);
    buffer_append_text(out, ")");
    if (is_counted && (partitioning->flags & PARTITIONING_COUNT_OMITTED) == 0)
        buffer_printf(out, "\n%sS %u", word, (unsigned)partitioning->count);
}

struct partitioning partition_of_shard_clause(const struct table_definition *definition,
                                              struct arena *arena) {
    const struct shard_clause *clause = definition->shard_clause;
    uint16_t *columns = arena_array(arena, uint16_t, clause->column_count);
    uint16_t count = 0;
    for (uint32_t i = 0; i < clause->column_count; i++) {
        const int32_t column = table_find_column(definition, clause->columns[i]);
        if (column >= 0) columns[count++] = (uint16_t)column;
    }
    return (struct partitioning){.kind = PARTITION_BY_KEY,
                                 .flags = clause->flags | PARTITIONING_COUNTED,
                                 .column_count = count,
                                 .columns = columns,
                                 .count = clause->count};
}

void partition_print_clause(struct buffer *out, const struct table_definition *definition) {
    const struct partitioning *partitioning = definition->partitioning;
    struct partitioning declared;
    if (definition->shard_clause != NULL) {
        declared = partition_of_shard_clause(definition, out->arena);
        partitioning = &declared;
    }
    if (partitioning == NULL) return;
    bool is_counted = (partitioning->flags & PARTITIONING_COUNTED) != 0;
    buffer_append_text(out,
                       partitioning->flags & PARTITIONING_COLUMNS ? "\n/*!50500 " : "\n/*!50100 ");
    put_method(out, definition, partitioning, "PARTITION");
    if (partitioning->sub != NULL) {
        buffer_append_text(out, "\n");
        put_method(out, definition, partitioning->sub, "SUBPARTITION");
    }
    for (uint32_t i = 0; !is_counted && i < partitioning->count;
         i += partitioning_width(partitioning))
        put_partition(out, definition, i);
    buffer_append_text(out, is_counted ? " */" : ") */");
}
