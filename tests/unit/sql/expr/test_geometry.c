/* test_geometry.c: the limits of the geometry readers and the cost of relating large geometries.
 * The answers of the spatial functions are in tests/sql/functions/spatial.test. */
#include <criterion/criterion.h>
#include <math.h>

#include "base/codec/hex.h"
#include "base/random.h"
#include "sql/expr/geometry/cell.h"
#include "sql/expr/geometry/measure.h"
#include "sql/expr/geometry/relate.h"
#include "tests/unit/base/chunks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct chunks chunks;
static struct arena arena;
static struct geometry_work work;

static void set_up(void) {
    chunks = chunks_open();
    arena_open(&arena, &chunks.source, 0);
    work = (struct geometry_work){.arena = &arena};
}

static void tear_down(void) { arena_close(&arena); }

TestSuite(geometry, .init = set_up, .fini = tear_down);

static struct slice nested(uint32_t depth, struct slice open, struct slice core,
                           struct slice close) {
    struct buffer bytes = buffer_of(&arena);
    for (uint32_t i = 1; i < depth; i++) buffer_append(&bytes, open);
    buffer_append(&bytes, core);
    for (uint32_t i = 1; i < depth; i++) buffer_append(&bytes, close);
    return buffer_slice(&bytes);
}

Test(geometry, readers_refuse_nesting_beyond_the_limit) {
    const uint32_t depths[] = {GEOMETRY_DEPTH_MAX, GEOMETRY_DEPTH_MAX + 1, 100000};
    for (size_t i = 0; i < ARRAY_COUNT(depths); i++) {
        struct geometry geometry;
        struct slice text = nested(depths[i], SLICE_LITERAL("GEOMETRYCOLLECTION("),
                                   SLICE_LITERAL("POINT(1 1)"), SLICE_LITERAL(")"));
        struct slice bytes = nested(depths[i], SLICE_LITERAL("\1\7\0\0\0\1\0\0\0"),
                                    SLICE_LITERAL("\1\7\0\0\0\0\0\0\0"), SLICE_EMPTY);
        cr_expect_eq(geometry_read_wkt(&work, text, &geometry), i == 0);
        cr_expect_eq(geometry_read_wkb(&work, bytes, &geometry), i == 0);
    }
}

Test(geometry, a_count_beyond_the_input_takes_no_memory) {
    for (uint8_t type = GEOMETRY_LINESTRING; type <= GEOMETRY_COLLECTION; type++) {
        const uint8_t bytes[] = {1, type, 0, 0, 0, 0xff, 0xff, 0xff, 0};
        struct geometry geometry;
        cr_expect_not(geometry_read_wkb(&work, slice_of(bytes, sizeof bytes), &geometry));
    }
    cr_expect_eq(arena.used_bytes, 0);
}

Test(geometry, a_reader_stops_when_the_memory_budget_is_spent) {
    struct slice text =
        nested(100000, SLICE_EMPTY, SLICE_LITERAL("LINESTRING(0 0"), SLICE_LITERAL(",1 1"));
    struct arena small;
    struct geometry geometry;
    arena_open(&small, &chunks.source, 65536);
    work.arena = &small;
    cr_expect_not(geometry_read_wkt(&work, text, &geometry));
    cr_expect_eq(work.status, STATUS_FULL);
    cr_expect_lt(work.steps, 20000);
    arena_close(&small);
}

/* Runs the fuzzer's checks on every prefix of the input and on changes of each byte. */
static void damage(struct slice input) {
    static const uint8_t replacements[] = {0, 1, 3, 7, 0x7f, 0xff, '(', ')', ',', ' ', '9', 'e'};
    uint8_t *copy = arena_alloc(&arena, input.size);
    for (size_t at = 0; at < input.size; at++) {
        memcpy(copy, input.data, input.size);
        LLVMFuzzerTestOneInput(copy, at + 1);
        for (size_t i = 0; i < ARRAY_COUNT(replacements); i++) {
            copy[at] = replacements[i];
            LLVMFuzzerTestOneInput(copy, input.size);
        }
    }
}

Test(geometry, damaged_input_is_refused_or_survives_a_round_trip) {
    const struct slice text = SLICE_LITERAL(
        "GEOMETRYCOLLECTION(POLYGON((0 0,4 0,4 4,0 0)),MULTIPOINT(1 1),LINESTRING(0 1,3 -2.5))");
    struct geometry geometry;
    cr_assert(geometry_read_wkt(&work, text, &geometry));
    damage(text);
    damage(geometry_encode(&work, &geometry, 0));
}

static struct shape circle(uint32_t edge_count, double x, double y) {
    struct coordinate *points = arena_array(&arena, struct coordinate, edge_count + 1);
    for (uint32_t i = 0; i <= edge_count; i++) {
        double angle = 2 * M_PI * (i % edge_count) / edge_count;
        points[i] = (struct coordinate){x + cos(angle), y + sin(angle)};
    }
    struct geometry ring = {.type = GEOMETRY_LINESTRING, .count = edge_count + 1, .points = points};
    const struct geometry polygon = {.type = GEOMETRY_POLYGON, .count = 1, .parts = &ring};
    const struct geometry_paths paths = geometry_flatten(&work, &polygon);
    struct shape shape;
    cr_assert(shape_build(&work, srs_find(0), &paths, &shape));
    return shape;
}

Test(geometry, relating_large_polygons_does_not_compare_all_pairs_of_edges) {
    const uint32_t edge_count = 20000;
    const struct shape a = circle(edge_count, 0, 0), b = circle(edge_count, 1, 0);
    const struct spatial_relation relation = relate_shapes(&a, &b);
    cr_expect_eq(relation.shared_dimension, 2);
    cr_expect(relation.meets_exterior[0] && relation.meets_exterior[1]);
    cr_expect_lt(work.steps, 500 * (uint64_t)edge_count);
}

Test(geometry, relating_distant_polygons_visits_no_edge) {
    const struct shape a = circle(100, 0, 0), b = circle(100, 5, 0);
    work.steps = 0;
    cr_expect_not(relate_shapes(&a, &b).intersects);
    cr_expect_eq(work.steps, 0);
}

Test(geometry, the_distance_of_large_polygons_does_not_compare_all_pairs_of_edges) {
    const uint32_t edge_count = 20000;
    const struct shape a = circle(edge_count, 3, 4), b = circle(edge_count, 0, 0);
    cr_expect_float_eq(relate_distance(&a, &b), 3, 1e-6);
    cr_expect_lt(work.steps, 500 * (uint64_t)edge_count);
}

/* The values follow from "Spatial cells" in docs/internals/formats.md (CELL-1). */
Test(geometry, cells_keep_their_stored_format) {
    static const struct {
        uint32_t srid;
        const char *text, *cell;
    } cases[] = {
        {0, "POINT(1.5 -0.1)", "c00000ccccccccccccd8864646464400"},
        {0, "POINT(-1e300 1e12)", "a0100c2ef0361efe24a4cccc8d998900"},
        {0, "LINESTRING(-1 -1,2 1)", "c00000ccccccccccccc0000000000016"},
        {4326, "LINESTRING(10 48.1,20 49)", "c00000cccccccccce700000000000018"},
        {4326, "POINT(180 0)", "00000000000000000000000000000000"},
        {0, "LINESTRING(0 0,1e10 0)", "00000000000000000000000000000000"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct geometry geometry;
        char digits[2 * CELL_BYTES + 1] = {0};
        cr_assert(geometry_read_wkt(&work, slice_of_text(cases[i].text), &geometry));
        const struct cell cell = cell_of(&work, geometry_encode(&work, &geometry, cases[i].srid));
        hex_encode(slice_of(cell.bytes, CELL_BYTES), HEX_LOWER, digits);
        cr_assert_str_eq(digits, cases[i].cell);
    }
}

/* The rings are often thin or cross themselves, so their planar area may have the wrong sign. */
Test(geometry, the_direction_of_a_small_ring_is_that_of_its_area) {
    const struct srs *srs = srs_find(SRID_WGS84);
    struct random random;
    random_open(&random, 1);
    for (uint32_t round = 0; round < 20000; round++) {
        struct coordinate points[6];
        const struct geometry_path ring = {points, 4 + round % 3, PATH_SHELL};
        const double south = 80 - 160 * pow(random_unit(&random), 4);
        const double width = pow(0.001, random_unit(&random));
        const double height = width * pow(0.0001, random_unit(&random)), slope = round % 2;
        for (uint32_t i = 0; i < ring.count; i++) {
            const double x = width * random_unit(&random);
            points[i] = (struct coordinate){x, south + slope * x + height * random_unit(&random)};
        }
        points[ring.count - 1] = points[0];
        cr_assert_eq(measure_ring_direction(&work, srs, &ring).area < 0,
                     measure_ring(&work, srs, &ring).area < 0, "round %u", round);
    }
}
