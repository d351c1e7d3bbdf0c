#include "row/text/collation_private.h"
#include "row/text/sort_key.h"
#include "tests/unit/row/fixture.h"

static struct slice key_of(uint16_t id, struct slice text, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    collation_sort_key(id, text, &out);
    return buffer_slice(&out);
}

static void check_code(const struct weight_code *code, uint32_t weight_count) {
    for (uint32_t weight = 0, previous = 1; weight < weight_count; weight++) {
        const uint8_t lead = code->leads[weight];
        CHECK(lead >= previous);
        CHECK(weight - code->firsts[lead] < 1u << 8 * code->trail_bytes[lead]);
        previous = lead;
    }
}

Test(sort_key, every_weight_has_its_own_bytes_in_ascending_order) {
    check_code(ducet_4.code, 0x10000);
    check_code(ducet_5.code, 0x10000);
    check_code(ducet_13.code, 0x10000);
    check_code(ducet_ja.code, 0x10000);
    check_code(ducet_zh.code, 0x10000);
    check_code(&general_code, 0x10000);
    check_code(&byte_code, 256);
    check_code(&folded_byte_code, 256);
    check_code(&minor_level_code, 512);
}

Test(sort_key, an_ascii_character_takes_one_byte_and_can_be_recovered) {
    static const uint16_t ids[] = {8, 11, 33, 45, 46, 47, 65, 83, 192, 224, 246, 255};
    const struct slice text = SLICE_LITERAL(" the quick  brown_fox-0129@example.org/{~}");
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        const struct slice key = key_of(ids[i], text, arena);
        struct buffer guess = buffer_of(arena);
        sort_key_guess_text(ids[i], key, 0, &guess);
        cr_assert_eq(key.size, text.size + 1, "collation %u", ids[i]);
        cr_assert(slice_equal(buffer_slice(&guess), text), "collation %u", ids[i]);
    }
    fixture_close(&fixture);
}

/* KEY_ENCODED_BYTES_MAX leaves two bytes for each weight. */
Test(sort_key, common_scripts_take_at_most_two_bytes_for_each_weight) {
    static const uint16_t ids[] = {45, 224, 246, 255};
    static const char *const letters[] = {"\u00fe", "\u03a9",     "\u0416",    "\u05d0", "\u0628",
                                          "\u0915", "\u0e01",     "\u3042",    "\u4e00", "\u9fa0",
                                          "\uac01", "\U0001F600", "\U00020000"};
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        for (size_t j = 0; j < ARRAY_COUNT(letters); j++) {
            struct weights_reader reader = {.text = slice_of_text(letters[j]), .collation = ids[i]};
            struct buffer weights = buffer_of(arena);
            cr_assert_not(collation_weights(&reader, &weights));
            cr_assert_leq(key_of(ids[i], reader.text, arena).size, weights.size + 1, "%u %s",
                          ids[i], letters[j]);
        }
    }
    fixture_close(&fixture);
}

/* Returns `start` followed by spaces, control characters, ASCII and code points close to `near`. */
static struct slice random_text(struct random *random, struct slice start, uint32_t near,
                                struct arena *arena) {
    struct buffer text = buffer_of(arena);
    buffer_append(&text, start);
    for (uint64_t left = random_below(random, 5); left > 0; left--) {
        const uint64_t any = random_u64(random);
        const uint64_t points[] = {' ', ' ', any % 12, any % 128, near + any % 300};
        uint32_t point = (uint32_t)points[random_below(random, ARRAY_COUNT(points))];
        if (point >= 0xd800 && point <= 0xdfff) point = 0xa0;
        uint8_t bytes[UTF8_BYTES_MAX];
        buffer_append(&text, slice_of(bytes, utf8_encode(point, bytes)));
    }
    return buffer_slice(&text);
}

/* Checks that the end of a key is found in both directions, whatever follows it. */
static void check_size(uint16_t id, struct slice key, struct slice next, struct arena *arena) {
    struct buffer both = buffer_of(arena);
    buffer_append(&both, key);
    buffer_append(&both, next);
    CHECK(collation_sort_key_size(id, slice_part(key, 0, key.size - 1), 0) == 0);
    CHECK(collation_sort_key_size(id, buffer_slice(&both), 0) == key.size);
    for (size_t i = 0; i < key.size; i++) both.data[i] ^= 0xff;
    CHECK(collation_sort_key_size(id, buffer_slice(&both), 0xff) == key.size);
}

Test(sort_key, keys_have_the_order_of_their_strings_in_every_collation) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 1);
    for (size_t i = 0; collation_at(i) != NULL; i++) {
        const uint16_t id = collation_at(i)->id;
        for (uint32_t round = 0; round < 1000; round++) {
            const uint32_t near = (uint32_t)random_below(&random, 0x80u << round % 12);
            const struct slice start =
                random_text(&random, slice_of("Some   ch", round % 10), near, arena);
            const struct slice a = random_text(&random, start, near, arena),
                               b = random_text(&random, start, near, arena);
            const struct slice x = key_of(id, a, arena), y = key_of(id, b, arena);
            if (sign_of(slice_compare(x, y)) != sign_of(collation_compare(id, a, b)))
                cr_assert_fail("collation %u, round %u", id, round);
            check_size(id, x, y, arena);
            arena_reset(arena);
        }
    }
    fixture_close(&fixture);
}
