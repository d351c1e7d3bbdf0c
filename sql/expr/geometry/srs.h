/* sql/expr/geometry/srs.h: the supported spatial reference systems (SRS) and units of length. */
#ifndef SQL_EXPR_GEOMETRY_SRS_H
#define SQL_EXPR_GEOMETRY_SRS_H

#include "base/arena.h"

#define SRID_WGS84 4326

enum srs_kind {
    SRS_CARTESIAN,  /* SRID 0: a plane without a unit */
    SRS_PROJECTED,  /* a plane in metres */
    SRS_GEOGRAPHIC, /* degrees on an ellipsoid; WKT and WKB give the latitude first */
};

struct srs {
    uint32_t srid_first,
        srid_last; /* systems that differ only in their projection share an entry */
    enum srs_kind kind;
    double semi_major_m, flattening; /* the ellipsoid of a geographic system */
    uint32_t base_srid; /* the geographic system that a projected one is derived from */
    char hemisphere;    /* 'N' or 'S' for UTM zones, whose number is the SRID modulo 100 */
};

/* Returns the reference system with this SRID, or NULL if it is unknown. */
const struct srs *srs_find(uint32_t srid);
/* Returns whether the system uses longitudes and latitudes. `srs` may be NULL. */
static inline bool srs_is_geographic(const struct srs *srs) {
    return srs != NULL && srs->kind == SRS_GEOGRAPHIC;
}
/* Returns the entry at an index, in the order of SRIDs, or NULL past the last. */
const struct srs *srs_at(size_t index);
/* These return EPSG's name of a known system, and its definition as well-known text (OGC 01-009).
 * Both are empty for SRID 0. */
const char *srs_name(uint32_t srid, struct arena *arena);
const char *srs_definition(uint32_t srid, struct arena *arena);

struct srs_unit {
    const char *name;
    double metres;
};
/* Returns the unit of length at an index, or NULL past the last. */
const struct srs_unit *srs_unit_at(size_t index);
/* Returns the length of the named unit in metres, or 0 for an unknown name. */
double srs_unit_metres(struct slice name);

#endif
