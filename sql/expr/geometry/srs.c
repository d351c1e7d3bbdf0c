/* geometry/srs.c: the tables of spatial reference systems and units, from the EPSG registry. */
#include "sql/expr/geometry/srs.h"

#define SRID_ETRS89        4258
#define SRID_NAD83         4269
#define EARTH_SEMI_MAJOR_M 6378137.0
#define WGS84_FLATTENING   (1 / 298.257223563)
#define GRS80_FLATTENING   (1 / 298.257222101)

static const struct srs systems[] = {
    {0, 0, SRS_CARTESIAN, 0, 0, 0, 0},
    {3857, 3857, SRS_PROJECTED, 0, 0, SRID_WGS84, 0}, /* Web Mercator */
    {SRID_ETRS89, SRID_ETRS89, SRS_GEOGRAPHIC, EARTH_SEMI_MAJOR_M, GRS80_FLATTENING, 0, 0},
    {SRID_NAD83, SRID_NAD83, SRS_GEOGRAPHIC, EARTH_SEMI_MAJOR_M, GRS80_FLATTENING, 0, 0},
    {SRID_WGS84, SRID_WGS84, SRS_GEOGRAPHIC, EARTH_SEMI_MAJOR_M, WGS84_FLATTENING, 0, 0},
    {25828, 25837, SRS_PROJECTED, 0, 0, SRID_ETRS89, 'N'},
    {26901, 26923, SRS_PROJECTED, 0, 0, SRID_NAD83, 'N'},
    {32601, 32660, SRS_PROJECTED, 0, 0, SRID_WGS84, 'N'},
    {32701, 32760, SRS_PROJECTED, 0, 0, SRID_WGS84, 'S'},
};

const struct srs *srs_at(size_t index) {
    return index < ARRAY_COUNT(systems) ? &systems[index] : NULL;
}

const struct srs *srs_find(uint32_t srid) {
    for (size_t i = 0; i < ARRAY_COUNT(systems); i++)
        if (srid >= systems[i].srid_first && srid <= systems[i].srid_last) return &systems[i];
    return NULL;
}

/* ---- names and definitions ---- */

/* The end of an element of well-known text, with its code in the registry. */
#define EPSG(code)                   ",AUTHORITY[\"EPSG\",\"" code "\"]]"
#define PARAMETER(name, value, code) ",PARAMETER[\"" name "\"," value EPSG(code)
#define ORIGIN(longitude)                                                                          \
    PARAMETER("Latitude of natural origin", "0", "8801")                                           \
    PARAMETER("Longitude of natural origin", longitude, "8802")
#define FALSE_ORIGIN(east, north)                                                                  \
    PARAMETER("False easting", east, "8806") PARAMETER("False northing", north, "8807")
#define METRE               ",UNIT[\"metre\",1" EPSG("9001")
#define GRS80               "SPHEROID[\"GRS 1980\",6378137,298.257222101" EPSG("7019")
#define GREENWICH           ",PRIMEM[\"Greenwich\",0" EPSG("8901")
#define DEGREE              ",UNIT[\"degree\",0.017453292519943278" EPSG("9122")
#define AXES(first, second) ",AXIS[" first "],AXIS[" second "]"

/* These are formats for printf. */
#define GEOGRAPHIC                                                                                 \
    "GEOGCS[\"%s\",DATUM[%s" GREENWICH DEGREE AXES("\"Lat\",NORTH", "\"Lon\",EAST") EPSG("%u")
#define PROJECTED "PROJCS[\"%s\",%s,%s" EPSG("%u")
#define PSEUDO_MERCATOR                                                                            \
    "PROJECTION[\"Popular Visualisation Pseudo Mercator\"" EPSG("1024") ORIGIN("0")                \
        FALSE_ORIGIN("0", "0") METRE AXES("\"X\",EAST", "\"Y\",NORTH")
#define UTM                                                                                        \
    "PROJECTION[\"Transverse Mercator\"" EPSG("9807") ORIGIN("%d")                                 \
        PARAMETER("Scale factor at natural origin", "0.9996", "8805") FALSE_ORIGIN("500000", "%d") \
            METRE AXES("\"E\",EAST", "\"N\",NORTH")

static const struct datum {
    uint32_t srid;
    const char *name, *definition;
} datums[] = {
    {SRID_ETRS89, "ETRS89",
     "\"European Terrestrial Reference System 1989\"," GRS80
     ",TOWGS84[0,0,0,0,0,0,0]" EPSG("6258")},
    {SRID_NAD83, "NAD83",
     "\"North American Datum 1983\"," GRS80 ",TOWGS84[1,1,-1,0,0,0,0]" EPSG("6269")},
    {SRID_WGS84, "WGS 84",
     "\"World Geodetic System 1984\",SPHEROID[\"WGS 84\",6378137,298.257223563" EPSG("7030")
         EPSG("6326")},
};

static const struct datum *datum_of(const struct srs *srs) {
    const uint32_t srid = srs_is_geographic(srs) ? srs->srid_first : srs->base_srid;
    for (size_t i = 0; i < ARRAY_COUNT(datums); i++)
        if (datums[i].srid == srid) return &datums[i];
    UNREACHABLE();
}

const char *srs_name(uint32_t srid, struct arena *arena) {
    const struct srs *srs = srs_find(srid);
    if (srs->kind == SRS_CARTESIAN) return "";
    const char *base = datum_of(srs)->name;
    if (srs->kind == SRS_GEOGRAPHIC) return base;
    if (srs->hemisphere == 0) return arena_printf(arena, "%s / Pseudo-Mercator", base);
    return arena_printf(arena, "%s / UTM zone %u%c", base, srid % 100, srs->hemisphere);
}

static const char *projection_of(const struct srs *srs, uint32_t srid, struct arena *arena) {
    if (srs->hemisphere == 0) return PSEUDO_MERCATOR;
    /* The zones are 6 degrees wide, and the first begins at 180 degrees west. */
    const int central_meridian = (int)(srid % 100) * 6 - 183;
    return arena_printf(arena, UTM, central_meridian, srs->hemisphere == 'S' ? 10000000 : 0);
}

const char *srs_definition(uint32_t srid, struct arena *arena) {
    const struct srs *srs = srs_find(srid);
    if (srs->kind == SRS_CARTESIAN) return "";
    const struct datum *datum = datum_of(srs);
    const char *base = arena_printf(arena, GEOGRAPHIC, datum->name, datum->definition, datum->srid);
    if (srs->kind == SRS_GEOGRAPHIC) return base;
    return arena_printf(arena, PROJECTED, srs_name(srid, arena), base,
                        projection_of(srs, srid, arena), srid);
}

/* ---- units ---- */

static const struct srs_unit units[] = {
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

const struct srs_unit *srs_unit_at(size_t index) {
    return index < ARRAY_COUNT(units) ? &units[index] : NULL;
}

double srs_unit_metres(struct slice name) {
    for (size_t i = 0; i < ARRAY_COUNT(units); i++)
        if (slice_is_word(name, units[i].name)) return units[i].metres;
    return 0;
}
