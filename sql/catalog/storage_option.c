/* storage_option.c: prints the storage options of a table. */
#include "sql/catalog/storage_option.h"

struct option_form {
    enum storage_option option;
    const char *before, *after;
};

static void print_form(const struct table_definition *table, const struct option_form *form,
                       struct buffer *out) {
    struct slice value = storage_option_get(table, form->option);
    if (value.size == 0) return;
    buffer_printf(out, " %s%.*s%s", form->before, (int)value.size, (const char *)value.data,
                  form->after);
}

#define CLAUSE_OF(NAME, traits, apply, position, before, after)                                    \
    {{STORAGE_OPTION_##NAME, before, after}, (OPTION_BEFORE_ENGINE & (traits)) != 0},
static const struct {
    struct option_form form;
    bool is_before_engine;
} clauses[] = {STORAGE_OPTIONS(CLAUSE_OF)};

void storage_option_print_tablespace(const struct table_definition *table, struct buffer *out) {
    for (size_t i = 0; i < ARRAY_COUNT(clauses); i++)
        if (clauses[i].is_before_engine) print_form(table, &clauses[i].form, out);
}

void storage_option_print_tuning(const struct table_definition *table, struct buffer *out) {
    for (size_t i = 0; i < ARRAY_COUNT(clauses); i++)
        if (!clauses[i].is_before_engine) print_form(table, &clauses[i].form, out);
}

const char *storage_option_row_format(const struct table_definition *table) {
    static const char *const names[] = {"Dynamic", "Compact", "Compressed", "Redundant", "Fixed"};
    struct slice format = storage_option_get(table, STORAGE_OPTION_ROW_FORMAT);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (slice_is_word(format, names[i])) return names[i];
    return storage_option_get(table, STORAGE_OPTION_KEY_BLOCK_SIZE).size > 0 ? "Compressed"
                                                                             : "Dynamic";
}

struct slice storage_option_create_options(const struct table_definition *table,
                                           struct arena *arena) {
    /* MySQL has another selection, order and spelling here than in SHOW CREATE TABLE. */
    static const struct option_form forms[] = {
        {STORAGE_OPTION_MAX_ROWS, "max_rows=", ""},
        {STORAGE_OPTION_MIN_ROWS, "min_rows=", ""},
        {STORAGE_OPTION_AVG_ROW_LENGTH, "avg_row_length=", ""},
        {STORAGE_OPTION_ROW_FORMAT, "row_format=", ""},
        {STORAGE_OPTION_STATS_SAMPLE_PAGES, "stats_sample_pages=", ""},
        {STORAGE_OPTION_STATS_AUTO_RECALC, "stats_auto_recalc=", ""},
        {STORAGE_OPTION_KEY_BLOCK_SIZE, "KEY_BLOCK_SIZE=", ""},
        {STORAGE_OPTION_COMPRESSION, "COMPRESSION=\"", "\""},
        {STORAGE_OPTION_STATS_PERSISTENT, "stats_persistent=", ""},
        {STORAGE_OPTION_PACK_KEYS, "pack_keys=", ""},
        {STORAGE_OPTION_CHECKSUM, "checksum=", ""},
        {STORAGE_OPTION_DELAY_KEY_WRITE, "delay_key_write=", ""},
    };
    struct buffer text = buffer_of(arena);
    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) print_form(table, &forms[i], &text);
    if (table->partitioning != NULL || table->shard_clause != NULL)
        buffer_append(&text, SLICE_LITERAL(" partitioned"));
    return text.size == 0 ? SLICE_EMPTY : slice_of(text.data + 1, text.size - 1);
}
