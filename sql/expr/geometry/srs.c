/* geometry/srs.c: the tables of spatial reference systems and units, from the EPSG registry. */
#include "sql/expr/geometry/srs.h"

#define EARTH_SEMI_MAJOR_M 6378137.0
#define WGS84_FLATTENING   (1 / 298.257223563)
#define GRS80_FLATTENING   (1 / 298.257222101)

static const struct srs systems[] = {
    {0, 0, SRS_CARTESIAN, 0, 0},
    {SRID_WGS84, SRID_WGS84, SRS_GEOGRAPHIC, EARTH_SEMI_MAJOR_M, WGS84_FLATTENING},
    {4258, 4258, SRS_GEOGRAPHIC, EARTH_SEMI_MAJOR_M, GRS80_FLATTENING}, /* ETRS89 */
    {4269, 4269, SRS_GEOGRAPHIC, EARTH_SEMI_MAJOR_M, GRS80_FLATTENING}, /* NAD83 */
    {3857, 3857, SRS_PROJECTED, 0, 0},                                  /* Web Mercator */
    {25828, 25837, SRS_PROJECTED, 0, 0},                                /* UTM zones on ETRS89 */
    {26901, 26923, SRS_PROJECTED, 0, 0},                                /* UTM zones on NAD83 */
    {32601, 32660, SRS_PROJECTED, 0, 0}, /* northern UTM zones on WGS 84 */
    {32701, 32760, SRS_PROJECTED, 0, 0}, /* southern UTM zones on WGS 84 */
};

const struct srs *srs_find(uint32_t srid) {
    for (size_t i = 0; i < ARRAY_COUNT(systems); i++)
        if (srid >= systems[i].srid_first && srid <= systems[i].srid_last) return &systems[i];
    return NULL;
}

double srs_unit_metres(struct slice name) {
    static const struct {
        const char *name;
        double metres;
    } units[] = {
        {"millimetre", 0.001},
        {"centimetre", 0.01},
        {"metre", 1},
        {"kilometre", 1000},
        {"foot", 0.3048},
        {"yard", 0.9144},
        {"fathom", 1.8288},
        {"link", 0.201168},
        {"chain", 20.1168},
        {"Statute mile", 1609.344},
        {"nautical mile", 1852},
        {"US survey foot", 0.30480060960121924},
        {"US survey mile", 1609.3472186944375},
    };
    for (size_t i = 0; i < ARRAY_COUNT(units); i++)
        if (slice_is_word(name, units[i].name)) return units[i].metres;
    return 0;
}
