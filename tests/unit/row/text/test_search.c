/* test_search.c: tests of substring search under a collation. */
#include "tests/unit/base/cpu_limit.h"
#include "tests/unit/row/fixture.h"

static const char *const letters[] = {"a", "A",      "b", "B", "\u00e9",
                                      "e", "\u00df", "s", " ", "\u4e2d"};

static struct slice random_text(struct random *random, struct arena *arena, uint32_t chars_max) {
    struct buffer text = buffer_of(arena);
    uint32_t count = (uint32_t)random_below(random, chars_max + 1);
    for (uint32_t i = 0; i < count; i++) {
        buffer_append(&text, slice_of_text(letters[random_below(random, ARRAY_COUNT(letters))]));
    }
    return buffer_slice(&text);
}

/* The reference implementation, which tries a comparison at every character. */
static size_t search_slowly(uint16_t id, struct slice text, struct slice what) {
    uint8_t charset = collation_charset(id)->id;
    for (size_t at = 0; at + what.size <= text.size;) {
        struct slice rest = slice_part(text, at, text.size);
        struct slice part = slice_part(rest, 0, what.size);
        bool is_whole = charset_check(charset, part) == part.size;
        bool is_equal = collation_find(id)->is_binary ? slice_equal(part, what)
                                                      : collation_equal(id, part, what);
        if (is_whole && is_equal) return at;
        at += charset_offset(charset, rest, 1);
    }
    return SIZE_MAX;
}

static size_t search(uint16_t id, struct slice text, struct slice what) {
    struct collation_search search;
    size_t place;
    enum status status;
    collation_search_open(&search, id, text, what);
    while ((status = collation_search_step(&search, &place)) == STATUS_BUSY) {}
    return status == STATUS_OK ? place : SIZE_MAX;
}

Test(search, agrees_with_a_naive_search) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 7);
    static const uint16_t ids[] = {45, 46, 63, 224, 255, 278, 305, 309};
    for (uint32_t i = 0; i < 40000; i++) {
        uint16_t id = ids[i % ARRAY_COUNT(ids)];
        struct slice text = random_text(&random, arena, 12), what = random_text(&random, arena, 3);
        if (what.size == 0) continue;
        size_t expected = search_slowly(id, text, what);
        cr_assert_eq(search(id, text, what), expected, "collation %u: '%.*s' in '%.*s'", id,
                     (int)what.size, (const char *)what.data, (int)text.size,
                     (const char *)text.data);
        if (i % 1000 == 0) arena_reset(arena);
    }
    fixture_close(&fixture);
}

/* The text is 4 MB of "a", and the pattern is 400,000 times "a" and then "b". A quadratic search
 * would take hours. */
Test(search, search_time_is_linear_in_both_lengths) {
    limit_cpu_seconds(20);
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    uint8_t *text = arena_alloc(arena, 4000000), *what = arena_alloc(arena, 400002);
    memset(text, 'a', 4000000);
    memset(what, 'A', 400002);
    what[400000] = 'b';
    static const uint16_t ids[] = {8, 45, 46, 255, 278};
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        cr_assert_eq(search(ids[i], slice_of(text, 4000000), slice_of(what, 400001)), SIZE_MAX);
        what[400001] = '%';
        uint8_t first = what[0];
        what[0] = '%';
        cr_assert(!collation_like(ids[i], slice_of(text, 4000000), slice_of(what, 400002), 0));
        what[0] = first;
    }
    fixture_close(&fixture);
}
