/* test_gtid.c: tests of GTID sets: their text, and their operations against a bitmap. */
#include <criterion/criterion.h>

#include "base/random.h"
#include "binlog/format/gtid.h"
#include "tests/unit/base/chunks.h"
#include "tests/unit/binlog/format/gtid_equal.h"

#define A "3e11fa47-71ca-11e1-9e33-c80aa9429562"
#define B "4d8b564f-71ca-11e1-9e33-c80aa9429562"

Test(gtid, text_is_normalised_as_by_mysql_or_refused) {
    static const char *const cases[][2] = {
        {" ,, ", ""},
        {A, ""},
        {B ":7 , " A " : 5 : 1 - 4:9-8,", A ":1-5,\n" B ":7"},
        {A ":Red:3:blue:1-2," A ":9," A ":red:4", A ":9:blue:1-2:red:3-4"},
        {"3E11FA4771CA11E19E33C80AA9429562:9223372036854775806", A ":9223372036854775806"},
        {A ":9223372036854775807", NULL},
        {A ":99999999999999999999", NULL},
        {A ":0", NULL},
        {A ":", NULL},
        {A ":1-", NULL},
        {A ":1 " B ":1", NULL},
        {A ":a23456789012345678901234567890123:1", NULL},
        {"3e11fa47:1", NULL},
    };
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 0);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct gtid_set set;
        const enum status status = gtid_set_parse(slice_of_text(cases[i][0]), &arena, &set);
        cr_assert_eq(status, cases[i][1] == NULL ? STATUS_INVALID : STATUS_OK, "%s", cases[i][0]);
        if (status != STATUS_OK) continue;
        struct buffer text = buffer_of(&arena);
        gtid_set_print(&set, &text);
        cr_assert_str_eq(arena_text(&arena, buffer_slice(&text)), cases[i][1]);
    }
    arena_close(&arena);
}

/* Bit i of a model stands for number i % 16 + 1 of one of four sources. */
static struct gtid gtid_of_bit(uint32_t bit) {
    return (struct gtid){{.uuid = {(uint8_t)(bit / 32)}, .tag = {bit / 16 % 2 ? 't' : 0}},
                         bit % 16 + 1};
}

static uint64_t model_of(const struct gtid_set *set) {
    uint64_t model = 0;
    for (uint32_t bit = 0; bit < 64; bit++) {
        const struct gtid gtid = gtid_of_bit(bit);
        model |= (uint64_t)gtid_set_contains(set, &gtid) << bit;
    }
    return model;
}

static struct gtid_set set_of(uint64_t model, struct arena *arena) {
    struct gtid_set set = gtid_set_empty(arena);
    for (uint32_t i = 0; i < 64; i++) {
        const uint32_t bit = i * 37 % 64; /* in a scattered order */
        const struct gtid gtid = gtid_of_bit(bit);
        if (model >> bit & 1) gtid_set_add(&set, &gtid);
    }
    return set;
}

static void assert_is(struct gtid_set set, uint64_t model) {
    const struct gtid_set expected = set_of(model, set.arena);
    cr_assert_eq(model_of(&set), model);
    cr_assert(gtid_set_equal(&set, &expected));
}

Test(gtid, operations_agree_with_a_bitmap) {
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 0);
    struct random random;
    random_open(&random, 1);
    for (uint32_t round = 0; round < 600; round++, arena_reset(&arena)) {
        const uint64_t y = random_u64(&random), masks[] = {y, ~y, UINT64_MAX};
        const uint64_t x = random_u64(&random) & masks[round % 3];
        struct gtid_set a = set_of(x, &arena), b = set_of(y, &arena), decoded;
        assert_is(gtid_set_union(&a, &b, &arena), x | y);
        assert_is(gtid_set_subtract(&a, &b, &arena), x & ~y);
        cr_assert_eq(gtid_set_is_subset(&a, &b), (x & ~y) == 0);
        cr_assert_eq(gtid_set_intersects(&a, &b), (x & y) != 0);
        const struct gtid_source first = {0};
        cr_assert_eq(gtid_set_last(&a, &first), 63u - __builtin_clzll((x & 0xffff) << 1 | 1));
        struct buffer bytes = buffer_of(&arena);
        gtid_set_encode(&a, &bytes);
        cr_assert_eq(gtid_set_decode(buffer_slice(&bytes), &arena, &decoded), STATUS_OK);
        assert_is(decoded, x);
        gtid_set_add_range(&a, &(struct gtid_range){first, 3, 10});
        assert_is(a, x | 0x3fc);
    }
    arena_close(&arena);
}
