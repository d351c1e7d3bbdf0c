/* test_bucket_set.c: tests for sets of buckets. */
#include <criterion/criterion.h>

#include "wire/bucket_set.h"

static struct bucket_set multiples_of(uint32_t step) {
    struct bucket_set set = {0};
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket += step) bucket_set_add(&set, bucket);
    return set;
}

Test(bucket_set, iteration_visits_each_bucket_once_across_empty_words) {
    struct bucket_set set = multiples_of(349);
    uint32_t expected = 0;
    for (uint32_t b = bucket_set_next(&set, 0); b < BUCKET_COUNT;
         b = bucket_set_next(&set, b + 1)) {
        cr_assert_eq(b, expected);
        expected += 349;
    }
    cr_assert_eq(expected - 349, BUCKET_COUNT - 1);
}

Test(bucket_set, the_operations_agree_with_arithmetic) {
    const struct bucket_set twos = multiples_of(2), threes = multiples_of(3);
    struct bucket_set both = twos, either = twos, only = twos, sixes = multiples_of(6);
    bucket_set_intersect(&both, &threes);
    bucket_set_unite(&either, &threes);
    bucket_set_subtract(&only, &threes);
    cr_assert(bucket_set_equals(&both, &sixes));
    cr_assert_eq(bucket_set_count(&either), BUCKET_COUNT / 6 * 4);
    cr_assert(bucket_set_contains(&twos, &only) && !bucket_set_contains(&only, &twos));
    cr_assert(!bucket_set_overlaps(&only, &threes) && !bucket_set_is_empty(&only));
}

Test(bucket_set, only_a_whole_encoding_is_decoded) {
    struct bucket_set set = multiples_of(7), decoded;
    uint8_t bytes[BUCKET_SET_BYTES + 1] = {0};
    struct writer writer = writer_of(bytes, sizeof bytes);
    bucket_set_write(&writer, &set);
    cr_assert_eq(bytes[0], 0x81);
    cr_assert_eq(bucket_set_decode(slice_of(bytes, BUCKET_SET_BYTES), &decoded), STATUS_OK);
    cr_assert(bucket_set_equals(&set, &decoded));
    cr_assert_eq(bucket_set_decode(slice_of(bytes, sizeof bytes), &decoded), STATUS_CORRUPT);
    cr_assert_eq(bucket_set_decode(SLICE_EMPTY, &decoded), STATUS_CORRUPT);
}
