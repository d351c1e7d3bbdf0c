/* fuzz_vector.c: fuzzes the text form of vectors, and the distances between the input's halves. */
#include <math.h>

#include "row/type/distance.h"
#include "tests/unit/base/chunks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_distance(struct slice a, struct slice b, struct slice name) {
    const struct value args[] = {value_of_binary(a), value_of_binary(b), value_of_binary(name)};
    struct value distance;
    const enum status status = distance_compute(&args[0], &args[1], &args[2], &distance);
    CHECK((status == STATUS_OK) == (vector_is_valid(a) && vector_is_valid(b))); /* DISTANCE-2 */
    if (status != STATUS_OK) return;
    const double portable = distance_portable(distance_metric_of(name), a.data, b.data, a.size);
    CHECK(value_is_null(&distance) ? isinf(portable) : distance.d == portable); /* DISTANCE-1 */
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 0);
    struct buffer vector = buffer_of(&arena), text = vector, again = vector;
    if (vector_from_text(slice_of(data, size), &vector) == STATUS_OK) {
        CHECK(vector_is_valid(buffer_slice(&vector)));
        vector_to_text(buffer_slice(&vector), &text);
        CHECK(vector_from_text(buffer_slice(&text), &again) == STATUS_OK);
        CHECK(again.size == vector.size);
    }
    const char *const names[] = {"EUCLIDEAN", "COSINE", "DOT"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        check_distance(slice_of(data, size / 2), slice_of(data + size / 2, size / 2),
                       slice_of_text(names[i]));
    arena_close(&arena);
    return 0;
}
