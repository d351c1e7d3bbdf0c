/* fuzz_geometry.c: fuzzes the WKB and WKT readers and the geometry algorithms.
 *
 * A geometry that a reader accepts must survive a round trip through both formats. Measuring it and
 * computing its spatial relations must not crash, even if it intersects itself or its arithmetic
 * overflows.
 */
#include "sql/expr/geometry/measure.h"
#include "sql/expr/geometry/relate.h"
#include "tests/unit/base/chunks.h"

/* Spatial relations take cubic time for a self-intersecting geometry, so their input is limited. */
#define RELATED_BYTES_MAX 2048

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_round_trip(struct geometry_work *work, const struct geometry *geometry) {
    struct geometry again;
    uint32_t srid;
    const struct slice bytes = geometry_encode(work, geometry, SRID_WGS84);
    CHECK(geometry_decode(work, bytes, &again, &srid));
    CHECK(geometry_read_wkt(work, geometry_write_wkt(work, &again), &again));
    CHECK(slice_equal(bytes, geometry_encode(work, &again, srid)));
}

static void measure_and_relate(struct geometry_work *work, const struct srs *srs,
                               const struct geometry_paths *paths) {
    struct geometry_paths first = *paths;
    struct shape whole, part;
    first.count = 1;
    CHECK(shape_build(work, srs, paths, &whole));
    CHECK(shape_build(work, srs, &first, &part));
    (void)relate_shapes(&whole, &part);
    (void)relate_distance(&whole, &part);
    (void)measure_area(work, srs, paths);
    (void)measure_length(work, srs, paths);
    (void)measure_box(work, srs, paths);
    (void)measure_centroid(work, paths);
}

static void use(struct geometry_work *work, const struct geometry *geometry, size_t input_size) {
    const struct geometry_paths paths = geometry_flatten(work, geometry);
    if (geometry_is_well_formed(work, &paths)) check_round_trip(work, geometry);
    if (paths.count == 0 || input_size > RELATED_BYTES_MAX || !geometry_is_finite(work, &paths))
        return;
    measure_and_relate(work, srs_find(0), &paths);
    measure_and_relate(work, srs_find(SRID_WGS84), &paths);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 0);
    struct geometry_work work = {.arena = &arena};
    struct geometry geometry;
    uint32_t srid;
    const struct slice input = slice_of(data, size);
    if (geometry_read_wkt(&work, input, &geometry)) use(&work, &geometry, size);
    if (geometry_read_wkb(&work, input, &geometry)) use(&work, &geometry, size);
    if (geometry_decode(&work, input, &geometry, &srid)) use(&work, &geometry, size);
    arena_close(&arena);
    return 0;
}
