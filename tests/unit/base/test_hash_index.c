#include <criterion/criterion.h>

#include "base/hash_index.h"
#include "tests/unit/base/chunks.h"

enum { NAMES = 5000 };

Test(hash_index, it_finds_the_first_equal_name_while_the_list_grows) {
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 0);
    struct slice *names = arena_array(&arena, struct slice, NAMES);
    struct hash_index index = {0};
    struct hashed_list list = {.items = names, .item_bytes = sizeof *names, .arena = &arena};
    for (uint32_t i = 0; i < NAMES; i++) {
        names[i] = slice_of_text(arena_printf(&arena, i < 3000 ? "name%u" : "NAME%u", i % 3000));
        cr_assert_eq(hash_index_find_name(&index, list, names[i]),
                     i < 3000 ? HASH_INDEX_NONE : i - 3000);
        list.count++;
        cr_assert_eq(hash_index_find_name(&index, list, names[i]), i % 3000);
    }
    arena_close(&arena);
}

Test(hash_index, a_search_in_a_long_list_has_few_candidates) {
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 0);
    struct slice *names = arena_array(&arena, struct slice, NAMES);
    for (uint32_t i = 0; i < NAMES; i++) names[i] = slice_of_text(arena_printf(&arena, "c%u", i));
    struct hash_index index = {0};
    const struct hashed_list list = {.items = names,
                                     .item_bytes = sizeof *names,
                                     .count = NAMES,
                                     .hash = hash_of_name,
                                     .arena = &arena};
    uint32_t candidate_count = 0;
    for (uint32_t i = 0; i < NAMES; i++) {
        struct hash_search search = hash_search_open(&index, &list, &names[i]);
        for (uint32_t position; hash_search_next(&search, &position);) candidate_count++;
    }
    cr_assert_geq(candidate_count, NAMES);
    cr_assert_lt(candidate_count, 2 * NAMES);
    arena_close(&arena);
}
