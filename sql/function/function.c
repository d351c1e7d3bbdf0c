/* function.c: looks up a built-in function by name.
 *
 * Each list is sorted by name (FUNCTION-3), and the lookup bisects one list after another. A single
 * hash table would be faster, but names are looked up only during binding.
 */
#include "sql/function/function.h"

#include "sql/expr/full_text.h"

static const struct function_list *const lists[] = {
    &function_aggregates,
    &function_control,
    &function_information,
    &function_numbers,
    &function_windows,
    &function_strings,
    &function_searches,
    &function_encoding,
    &function_clocks,
    &function_times,
    &function_date_arithmetic,
    &function_formats,
    &function_zones,
    &function_digests,
    &function_networks,
    &function_regexps,
    &function_json,
    &function_json_changes,
    &function_json_merges,
    &function_json_schema,
    &function_json_searches,
    &function_json_texts,
    &function_json_value,
    &function_compress,
    &function_monitoring,
    &function_gtids,
    &function_xml,
    &function_vectors,
    &function_full_texts,
    &function_spatial_casts,
    &function_spatial_formats,
    &function_spatial_geohashes,
    &function_spatial_lines,
    &function_spatial_measures,
    &function_spatial_operators,
    &function_spatial_parts,
};

static int name_compare(struct slice name, const char *upper) {
    for (size_t i = 0; i < name.size; i++) {
        if (upper[i] == '\0') return 1; /* A quoted name may have a NUL here too. */
        int letter = name.data[i];
        if (letter >= 'a' && letter <= 'z') letter -= 'a' - 'A';
        if (letter != (unsigned char)upper[i]) return letter - (unsigned char)upper[i];
    }
    return upper[name.size] == '\0' ? 0 : -1;
}

static const struct function *find_in(const struct function_list *list, struct slice name) {
    uint32_t low = 0, high = list->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        int order = name_compare(name, list->functions[middle].name);
        if (order == 0) return &list->functions[middle];
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return NULL;
}

const struct function *function_find(struct slice name) {
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        const struct function *function = find_in(lists[i], name);
        if (function != NULL) return function;
    }
    return NULL;
}

enum builtin function_id_of(struct slice name) {
    const struct function *function = function_find(name);
    return function == NULL ? BUILTIN_OTHER : (enum builtin)function->id;
}

uint8_t function_format_level(struct slice name) {
    const struct function *function = function_find(name);
    return function == NULL ? 0 : function->format_level;
}

const struct function_list *function_list_at(size_t index) {
    return index < ARRAY_COUNT(lists) ? lists[index] : NULL;
}
