/* storage_option.c: prints the storage options of a table. */
#include "sql/catalog/storage_option.h"

struct option_form {
    enum storage_option option;
    const char *before, *after;
};

static void print_forms(const struct table_definition *table, const struct option_form *forms,
                        size_t count, struct buffer *out) {
    for (size_t i = 0; i < count; i++) {
        struct slice value = storage_option_get(table, forms[i].option);
        if (value.size == 0) continue;
        buffer_printf(out, " %s%.*s%s", forms[i].before, (int)value.size, (const char *)value.data,
                      forms[i].after);
    }
}

void storage_option_print_tablespace(const struct table_definition *table, struct buffer *out) {
    static const struct option_form forms[] = {
        {STORAGE_OPTION_TABLESPACE, "/*!50100 TABLESPACE `", "` */"},
        {STORAGE_OPTION_STORAGE, "/*!50100 STORAGE ", " */"},
        {STORAGE_OPTION_AUTOEXTEND_SIZE, "/*!80023 AUTOEXTEND_SIZE=", " */"},
    };
    print_forms(table, forms, ARRAY_COUNT(forms), out);
}

void storage_option_print_tuning(const struct table_definition *table, struct buffer *out) {
    static const struct option_form forms[] = {
        {STORAGE_OPTION_MIN_ROWS, "MIN_ROWS=", ""},
        {STORAGE_OPTION_MAX_ROWS, "MAX_ROWS=", ""},
        {STORAGE_OPTION_AVG_ROW_LENGTH, "AVG_ROW_LENGTH=", ""},
        {STORAGE_OPTION_PACK_KEYS, "PACK_KEYS=", ""},
        {STORAGE_OPTION_STATS_PERSISTENT, "STATS_PERSISTENT=", ""},
        {STORAGE_OPTION_STATS_AUTO_RECALC, "STATS_AUTO_RECALC=", ""},
        {STORAGE_OPTION_STATS_SAMPLE_PAGES, "STATS_SAMPLE_PAGES=", ""},
        {STORAGE_OPTION_CHECKSUM, "CHECKSUM=", ""},
        {STORAGE_OPTION_DELAY_KEY_WRITE, "DELAY_KEY_WRITE=", ""},
        {STORAGE_OPTION_ROW_FORMAT, "ROW_FORMAT=", ""},
        {STORAGE_OPTION_KEY_BLOCK_SIZE, "KEY_BLOCK_SIZE=", ""},
        {STORAGE_OPTION_COMPRESSION, "COMPRESSION='", "'"},
    };
    print_forms(table, forms, ARRAY_COUNT(forms), out);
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
    print_forms(table, forms, ARRAY_COUNT(forms), &text);
    if (table->partitioning != NULL || table->shard_clause != NULL)
        buffer_append(&text, SLICE_LITERAL(" partitioned"));
    return text.size == 0 ? SLICE_EMPTY : slice_of(text.data + 1, text.size - 1);
}
