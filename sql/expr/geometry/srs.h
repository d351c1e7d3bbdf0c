/* sql/expr/geometry/srs.h: EPSG's spatial reference systems (SRS) and units of length. */
#ifndef SQL_EXPR_GEOMETRY_SRS_H
#define SQL_EXPR_GEOMETRY_SRS_H

#include "base/arena.h"

#define SRID_WGS84 4326

enum srs_kind {
    SRS_CARTESIAN,  /* SRID 0: a plane without a unit */
    SRS_PROJECTED,  /* a plane with a unit of length */
    SRS_GEOGRAPHIC, /* longitudes and latitudes on an ellipsoid */
};

struct srs {
    uint32_t srid;
    enum srs_kind kind;
    double unit; /* of a coordinate: in metres if projected, and in degrees if geographic */
    double semi_major_m, flattening; /* the ellipsoid of a geographic system */
    uint32_t base_srid; /* the geographic system that a projected one is derived from */
    uint32_t name_at, body_at, axes_at; /* the offsets of the definition's parts in srs_texts */
    bool
        is_latitude_first; /* WKT and WKB have the axes in the opposite order from stored values. */
    bool reaches_wgs84;    /* The shift from this geographic system to WGS 84 is known. */
};

extern const struct srs srs_table[]; /* in the order of SRIDs */
extern const size_t srs_count;
extern const char srs_texts[];

/* Returns the reference system with this SRID, or NULL if it is unknown. */
const struct srs *srs_find(uint32_t srid);
/* Returns whether the system uses longitudes and latitudes. `srs` may be NULL. */
static inline bool srs_is_geographic(const struct srs *srs) {
    return srs != NULL && srs->kind == SRS_GEOGRAPHIC;
}
/* Returns the geographic system of a projected one, and any other system itself. */
const struct srs *srs_base(const struct srs *srs);
/* These return EPSG's name of a system, and its definition as well-known text (OGC 01-009). Both
 * are empty for SRID 0. */
static inline const char *srs_name(const struct srs *srs) { return srs_texts + srs->name_at; }
const char *srs_definition(const struct srs *srs, struct arena *arena);

struct srs_unit {
    const char *name;
    double metres;
};
extern const struct srs_unit srs_units[];
extern const size_t srs_unit_count;
/* Returns the length of the named unit in metres, or 0 for an unknown name. */
double srs_unit_metres(struct slice name);

#endif
