/* sql/expr/geometry/srs.h: the supported spatial reference systems (SRS) and units of length. */
#ifndef SQL_EXPR_GEOMETRY_SRS_H
#define SQL_EXPR_GEOMETRY_SRS_H

#include "base/bytes.h"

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
};

/* Returns the reference system with this SRID, or NULL if it is unknown. */
const struct srs *srs_find(uint32_t srid);
/* Returns whether the system uses longitudes and latitudes. `srs` may be NULL. */
static inline bool srs_is_geographic(const struct srs *srs) {
    return srs != NULL && srs->kind == SRS_GEOGRAPHIC;
}
/* Returns the length of the named unit in metres, or 0 for an unknown name. */
double srs_unit_metres(struct slice name);

#endif
