/* storage_option.c: stores the storage options of a table in its definition. */
#include "sql/common/storage_option.h"

#define POSITIONS(O) (0u STORAGE_OPTIONS(O) O(REPLACED_ENGINE) O(INSTANT_COLUMNS) O(UNFINISHED))

#define XOR_POSITION(NAME, ...) ^(1u << STORAGE_OPTION_##NAME)
static_assert(POSITIONS(XOR_POSITION) == (1u << STORAGE_OPTION_COUNT) - 1,
              "each position below STORAGE_OPTION_COUNT has one option");

struct slice storage_option_get(const struct table_definition *table, enum storage_option option) {
    uint32_t skipped_count = option;
    struct slice text = table->storage_options;
    size_t start = 0;
    for (size_t at = 0; at < text.size; at++) {
        if (text.data[at] != ',') continue;
        if (skipped_count-- == 0) return slice_of(text.data + start, at - start);
        start = at + 1;
    }
    return SLICE_EMPTY;
}

void storage_option_set(struct table_definition *table, enum storage_option option,
                        struct slice value, struct arena *arena) {
    struct buffer text = buffer_of(arena);
    for (uint32_t i = 0; i < STORAGE_OPTION_COUNT; i++) {
        buffer_append(&text, i == option ? value : storage_option_get(table, i));
        buffer_append_byte(&text, ',');
    }
    table->storage_options = text.size > STORAGE_OPTION_COUNT ? buffer_slice(&text) : SLICE_EMPTY;
}
