/* geometry/cell.c: XZ-ordering, which gives each geometry one cell of a quadtree.
 *
 * The method is that of Böhm, Klump and Kriegel, "XZ-Ordering: A Space-Filling Curve for Objects
 * with Spatial Extension", SSD 1999. Coordinates are mapped to a grid of 2^60 steps on each axis,
 * and a cell of level n is 2^n steps wide. A geometry gets the smallest cell that has the low
 * corner of its box, and that holds the whole box if its width and height are enlarged by half.
 * So a small geometry has a small cell even if it lies on the border of a large one.
 *
 *   cell   | the bits of the low corner's y and x in turns, 15 bytes | level, 1 byte |
 *
 * The cells within a larger one are thus a range of keys. A search reads the ranges of a few cells
 * that cover its box, and at each higher level the single cells that may reach into the box.
 *
 *   (CELL-1) Cells are stored (docs/internals/formats.md), so cell_of must never change. It uses no
 *       arithmetic that rounds, and gives the same result on every machine.
 *   (CELL-2) A geometry without a reliable box has the root cell, whose bytes are 0. Every search
 *       reads that cell, so it also meets each row on which its predicate fails.
 */
#include "sql/expr/geometry/cell.h"

#include <math.h>

#include "base/grow.h"
#include "sql/expr/geometry/measure.h"

#define GRID_BITS      60
#define GRID_MIDDLE    (UINT64_C(1) << (GRID_BITS - 1))
#define STEPS_PER_UNIT (1 << 20)
#define LINEAR_MAX     0x1p38 /* Larger coordinates share the outer half of each axis. */
/* The origin lies at two thirds of its cell on each level. Most data is near it by the measure of
 * the high levels, so a search needs only one cell of each. */
#define GRID_ORIGIN (GRID_MIDDLE + UINT64_C(0xaaaaaaaaaaaa))

/* Geometries use only every second level, which halves the ranges of a search. */
#define LEVEL_STEP           2
#define LEVEL_MAX            48
#define GEOGRAPHIC_LEVEL_MAX 28 /* 256 degrees */

#define COVER_CELLS_MAX 25 /* More cells fit a box better, but each costs a seek in every shard. */
#define COVER_LEVEL_MIN 8  /* Lower levels would add more seeks than they save rows. */

/* Longitudes wrap around at the 180th meridian and meet at the poles. A geographic box must stay
 * this many steps away from both. */
#define SEAM_STEPS        1024
#define WIDTH_DEGREES_MAX 120
#define ROUNDING_STEPS    16 /* Covers the rounding errors of predicates on an ellipsoid. */

/* A box on the grid, or in the cells of one level. Both corners belong to it. */
struct grid_box {
    uint64_t low_x, low_y, high_x, high_y;
};

/* ---- boxes ---- */

/* Maps a finite coordinate to the grid. A larger coordinate never gets a smaller result. */
static uint64_t grid_of(double coordinate) {
    const double size = fabs(coordinate);
    if (size < LINEAR_MAX)
        return GRID_ORIGIN + (uint64_t)(int64_t)floor(coordinate * STEPS_PER_UNIT);
    uint64_t bits, first_bits;
    memcpy(&bits, &size, sizeof bits);
    memcpy(&first_bits, &(double){LINEAR_MAX}, sizeof first_bits);
    const uint64_t steps = GRID_MIDDLE / 2 + (bits - first_bits) / 16;
    return coordinate < 0 ? GRID_ORIGIN - steps : GRID_ORIGIN + steps;
}

static struct grid_box box_grown(struct grid_box box, uint64_t x, uint64_t y) {
    return (struct grid_box){box.low_x - x, box.low_y - y, box.high_x + x, box.high_y + y};
}

/* Extends the box of the vertices to the edges, which bulge towards a pole. An edge that spans w
 * degrees of longitude does so by at most asin(tan^2(w / 4)) on a sphere. Up to WIDTH_DEGREES_MAX,
 * w^2 / 512 exceeds that by over 40%, which is ample for the flattening. */
static bool box_take_bulge(const struct srs *srs, struct grid_box *box_io) {
    const struct grid_box near = box_grown(*box_io, SEAM_STEPS, SEAM_STEPS);
    const uint64_t width = box_io->high_x - box_io->low_x;
    if (srs->unit != 1 || width > WIDTH_DEGREES_MAX * STEPS_PER_UNIT ||
        near.low_x < grid_of(-180) || near.high_x > grid_of(180) || near.low_y < grid_of(-90) ||
        near.high_y > grid_of(90))
        return false;
    *box_io = box_grown(*box_io, 0, width * width / 512 / STEPS_PER_UNIT);
    return true;
}

/* Finds a box around a value, and returns its reference system. Returns NULL if the value has no
 * reliable box (CELL-2). */
static const struct srs *box_of_value(struct geometry_work *work, struct slice value,
                                      struct grid_box *box_out) {
    struct geometry geometry;
    uint32_t srid;
    if (!geometry_decode(work, value, &geometry, &srid)) return NULL;
    const struct srs *srs = srs_find(srid);
    const struct geometry_paths paths = geometry_flatten(work, &geometry);
    if (srs == NULL || paths.count == 0 || !geometry_is_well_formed(work, &paths)) return NULL;
    const struct box box = measure_extent(work, &paths);
    if (work->status != STATUS_OK) return NULL;
    *box_out = (struct grid_box){grid_of(box.low.x), grid_of(box.low.y), grid_of(box.high.x),
                                 grid_of(box.high.y)};
    return !srs_is_geographic(srs) || box_take_bulge(srs, box_out) ? srs : NULL;
}

/* ---- cells ---- */

/* Returns how many steps a geometry may reach beyond the high sides of its cell. */
static uint64_t overhang_of(uint32_t level) { return (UINT64_C(1) << level) / 2; }

static struct cell cell_at(uint64_t x, uint64_t y, uint32_t level) {
    static const uint8_t spread[16] = {0, 1, 4, 5, 16, 17, 20, 21, 64, 65, 68, 69, 80, 81, 84, 85};
    static_assert(2 * GRID_BITS == 8 * (CELL_BYTES - 1), "a cell has two coordinates and a level");
    struct cell cell = {.bytes[CELL_BYTES - 1] = (uint8_t)level};
    for (size_t i = CELL_BYTES - 1; i-- > 0; x >>= 4, y >>= 4)
        cell.bytes[i] = (uint8_t)(spread[x % 16] | spread[y % 16] << 1);
    return cell;
}

struct cell cell_of(struct geometry_work *work, struct slice value) {
    struct grid_box box;
    if (box_of_value(work, value, &box) == NULL) return (struct cell){0};
    for (uint32_t level = 0; level <= LEVEL_MAX; level += LEVEL_STEP) {
        const uint64_t x = box.low_x >> level << level, y = box.low_y >> level << level;
        const uint64_t enlarged = (UINT64_C(1) << level) + overhang_of(level);
        if (box.high_x - x < enlarged && box.high_y - y < enlarged) return cell_at(x, y, level);
    }
    return (struct cell){0};
}

/* ---- searches ---- */

/* Adds the cells from `first` to `last`. No cell has the greatest key, which has no successor. */
static void cover_add(struct cell_cover *cover, struct arena *arena, struct cell first,
                      struct cell last) {
    struct cell next = last;
    size_t at = CELL_BYTES;
    while (at > 0 && ++next.bytes[at - 1] == 0) at--;
    cover->ranges =
        array_grow(arena, cover->ranges, cover->count, &cover->capacity, sizeof *cover->ranges);
    cover->ranges[cover->count++] = (struct cell_range){first, at > 0 ? next : last};
}

/* Returns the numbers of the cells of a level whose geometries may touch the box. */
static struct grid_box cells_near(struct grid_box box, uint32_t level,
                                  const struct column_type *column) {
    const uint64_t overhang = column->geometry == GEOMETRY_POINT ? 0 : overhang_of(level);
    return (struct grid_box){(box.low_x - MIN(box.low_x, overhang)) >> level,
                             (box.low_y - MIN(box.low_y, overhang)) >> level, box.high_x >> level,
                             box.high_y >> level};
}

static bool cells_are_few(struct grid_box cells) {
    const uint64_t width = cells.high_x - cells.low_x + 1, height = cells.high_y - cells.low_y + 1;
    return height <= COVER_CELLS_MAX / width;
}

bool cell_cover(struct geometry_work *work, struct slice area, const struct column_type *column,
                struct cell_cover *out) {
    struct grid_box box;
    const struct srs *srs = box_of_value(work, area, &box);
    if (srs == NULL || (column->flags & COLUMN_HAS_SRID) == 0 || srs->srid != column->srid)
        return false;
    if (srs_is_geographic(srs)) box = box_grown(box, ROUNDING_STEPS, ROUNDING_STEPS);
    const uint32_t top = column->geometry == GEOMETRY_POINT ? 0
                         : srs_is_geographic(srs)           ? GEOGRAPHIC_LEVEL_MAX
                                                            : LEVEL_MAX;
    uint32_t first = top == 0 ? 0 : COVER_LEVEL_MIN;
    while (!cells_are_few(cells_near(box, first, column))) first++;
    *out = (struct cell_cover){0};
    cover_add(out, work->arena, (struct cell){0}, (struct cell){0}); /* CELL-2 */
    for (uint32_t level = first; level == first || level <= top; level++) {
        if (level > first && level % LEVEL_STEP != 0) continue;
        const struct grid_box cells = cells_near(box, level, column);
        for (uint64_t y = cells.low_y; y <= cells.high_y; y++) {
            for (uint64_t x = cells.low_x; x <= cells.high_x; x++) {
                const struct cell own = cell_at(x << level, y << level, level > first ? level : 0);
                const uint64_t last_x = ((x + 1) << level) - 1, last_y = ((y + 1) << level) - 1;
                cover_add(out, work->arena, own,
                          level > first ? own : cell_at(last_x, last_y, UINT8_MAX));
            }
        }
    }
    return true;
}
