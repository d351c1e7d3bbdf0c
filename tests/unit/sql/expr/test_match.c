/* test_match.c: runs many full-text searches through the checks of tests/fuzz/fuzz_match.c. Every
 * matching text must contain one of the words that the search looks up in the index. The results of
 * searches are tested in tests/sql/queries/full_text.test. */
#include <criterion/criterion.h>

#include "base/random.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const pieces[] = {"+",
                                     "-",
                                     "~",
                                     "<",
                                     ">",
                                     "(",
                                     ")",
                                     "\"",
                                     "*",
                                     "@3",
                                     " ",
                                     " ",
                                     " ",
                                     "the",
                                     "apple",
                                     "pear",
                                     "plums",
                                     "Apple",
                                     "data-b",
                                     "\xc3\xa9t\xc3\xa9",
                                     "\xe6\x95\xb0\xe6\x8d\xae\xe5\xba\x93",
                                     "\xff",
                                     "q"};

static size_t add_pieces(struct random *random, uint8_t *data, size_t size) {
    for (uint64_t left = random_below(random, 14); left > 0; left--) {
        const char *piece = pieces[random_below(random, sizeof pieces / sizeof *pieces)];
        memcpy(data + size, piece, strlen(piece));
        size += strlen(piece);
    }
    return size;
}

Test(match, every_match_contains_a_word_that_the_index_looks_up) {
    struct random random;
    random_open(&random, 7);
    for (uint32_t i = 0; i < 20000; i++) {
        uint8_t data[256];
        random_bytes(&random, data, 2);
        size_t size = add_pieces(&random, data, 2);
        data[size++] = 0;
        size = add_pieces(&random, data, size);
        cr_assert_eq(LLVMFuzzerTestOneInput(data, size), 0);
    }
}

/* The search has deeply nested parentheses, each with a + operator that must be evaluated. */
Test(match, deep_searches_end) {
    uint8_t data[200] = {2, 0};
    size_t size = 2;
    for (uint32_t i = 0; i < 30; i++) data[size++] = '+', data[size++] = '(';
    memcpy(data + size, "+ab +cd", 7);
    size += 7;
    for (uint32_t i = 0; i < 30; i++) data[size++] = ')';
    data[size++] = 0;
    memcpy(data + size, "abc cde", 7);
    cr_assert_eq(LLVMFuzzerTestOneInput(data, size + 7), 0);
}
