/* distance.c: the SIMD kernel for the distances between vectors.
 *
 *   (DISTANCE-1) The order of all operations is fixed, so every processor gives the same bits.
 *       Element i is added to lane i % 8, and the lanes are then added as a fixed tree. The build
 *       forbids fused multiply-add. Results are stored in generated columns and their indexes, so
 *       this order must never change.
 *   (DISTANCE-2) The arithmetic is in doubles. A sum of squares of floats is 0 or lies between
 *       1e-90 and 1e82, so nothing overflows or underflows. A sum is therefore finite exactly if
 *       all elements are, and they need no check of their own.
 */
#include "row/type/distance.h"

#include <math.h>

#define LANE_COUNT 8
#define BLOCK_SIZE (LANE_COUNT * VECTOR_ELEMENT_SIZE)
/* Each caller gets a copy for its own instruction set and metric. */
#define KERNEL static inline __attribute__((always_inline))

#if defined(__x86_64__)
#define GROUP_LANES 4
#define GROUP_OF(floats)                                                                           \
    { floats[0], floats[1], floats[2], floats[3] }
#define WIDE_TARGET __attribute__((target("avx")))
static bool has_wide_registers(void) { return __builtin_cpu_supports("avx"); }
#else
#define GROUP_LANES 2
#define GROUP_OF(floats)                                                                           \
    { floats[0], floats[1] }
#define WIDE_TARGET
static bool has_wide_registers(void) { return false; }
#endif
#define GROUP_COUNT (LANE_COUNT / GROUP_LANES)

/* The lanes that share a register. */
typedef double double_group __attribute__((vector_size(GROUP_LANES * sizeof(double))));
typedef float float_group __attribute__((vector_size(GROUP_LANES * sizeof(float))));

struct lane_sums {
    double_group terms[GROUP_COUNT]; /* the squared differences, or the products */
    double_group a_squares[GROUP_COUNT], b_squares[GROUP_COUNT];
};

KERNEL void block_add(enum distance_metric metric, const uint8_t *a, const uint8_t *b,
                      struct lane_sums *sums) {
#pragma GCC unroll 4
    for (size_t i = 0; i < GROUP_COUNT; i++) {
        float_group a_floats, b_floats;
        memcpy(&a_floats, a + i * sizeof a_floats, sizeof a_floats);
        memcpy(&b_floats, b + i * sizeof b_floats, sizeof b_floats);
        const double_group x = GROUP_OF(a_floats), y = GROUP_OF(b_floats);
        sums->terms[i] += metric == DISTANCE_EUCLIDEAN ? (x - y) * (x - y) : x * y;
        if (metric != DISTANCE_COSINE) continue;
        sums->a_squares[i] += x * x;
        sums->b_squares[i] += y * y;
    }
}

KERNEL double lanes_total(const double_group *groups) {
    double lane[LANE_COUNT];
#pragma GCC unroll 8
    for (size_t i = 0; i < LANE_COUNT; i++) lane[i] = groups[i / GROUP_LANES][i % GROUP_LANES];
    return ((lane[0] + lane[4]) + (lane[2] + lane[6])) +
           ((lane[1] + lane[5]) + (lane[3] + lane[7]));
}

KERNEL double kernel_run(enum distance_metric metric, const uint8_t *a, const uint8_t *b,
                         size_t size) {
    struct lane_sums sums = {0};
    size_t at = 0;
    for (; at + BLOCK_SIZE <= size; at += BLOCK_SIZE) block_add(metric, a + at, b + at, &sums);
    if (at < size) {
        uint8_t a_rest[BLOCK_SIZE] = {0}, b_rest[BLOCK_SIZE] = {0};
        memcpy(a_rest, a + at, size - at);
        memcpy(b_rest, b + at, size - at);
        block_add(metric, a_rest, b_rest, &sums);
    }
    const double sum = lanes_total(sums.terms);
    if (!isfinite(sum)) return NAN; /* DISTANCE-2 */
    if (metric == DISTANCE_EUCLIDEAN) return sqrt(sum);
    if (metric == DISTANCE_DOT) return sum == 0 ? 0 : -sum;
    const double lengths = sqrt(lanes_total(sums.a_squares) * lanes_total(sums.b_squares));
    if (lengths == 0) return INFINITY;
    const double distance = 1 - sum / lengths;
    return distance < 0 ? 0 : MIN(distance, 2.0); /* Rounding may have left the range. */
}

KERNEL double kernel_choose(enum distance_metric metric, const uint8_t *a, const uint8_t *b,
                            size_t size) {
    switch (metric) {
    case DISTANCE_EUCLIDEAN: return kernel_run(DISTANCE_EUCLIDEAN, a, b, size);
    case DISTANCE_COSINE: return kernel_run(DISTANCE_COSINE, a, b, size);
    case DISTANCE_DOT: return kernel_run(DISTANCE_DOT, a, b, size);
    case DISTANCE_UNKNOWN: break;
    }
    return NAN;
}

double distance_portable(enum distance_metric metric, const uint8_t *a, const uint8_t *b,
                         size_t size) {
    return kernel_choose(metric, a, b, size);
}

WIDE_TARGET static double distance_wide(enum distance_metric metric, const uint8_t *a,
                                        const uint8_t *b, size_t size) {
    return kernel_choose(metric, a, b, size);
}

/* This runs for each row, and the usual spelling takes no call. */
static inline bool is_name(struct slice text, struct slice name) {
    return text.size == name.size && (slice_equal(name, text) || slice_equal_nocase(name, text));
}

enum distance_metric distance_metric_of(struct slice name) {
    if (is_name(name, SLICE_LITERAL("EUCLIDEAN"))) return DISTANCE_EUCLIDEAN;
    if (is_name(name, SLICE_LITERAL("COSINE"))) return DISTANCE_COSINE;
    return is_name(name, SLICE_LITERAL("DOT")) ? DISTANCE_DOT : DISTANCE_UNKNOWN;
}

enum status distance_compute(const struct value *a, const struct value *b,
                             const struct value *metric, struct value *out) {
    double distance = INFINITY;
    if (!value_is_null(a) && !value_is_null(b) && !value_is_null(metric)) {
        if (!vector_may_be(a) || !vector_may_be(b) || a->size != b->size ||
            metric->kind != VALUE_STRING)
            return STATUS_NO_DISTANCE;
        distance = (has_wide_registers() ? distance_wide : distance_portable)(
            distance_metric_of(value_slice(metric)), a->bytes, b->bytes, a->size);
    }
    if (isnan(distance)) return STATUS_NO_DISTANCE;
    *out = isinf(distance) ? value_null() : value_of_double(distance);
    return STATUS_OK;
}
