/* geometry/srs.c: lookups in the tables of reference systems and units that srs_table.py makes. */
#include "sql/expr/geometry/srs.h"

const struct srs *srs_find(uint32_t srid) {
    size_t low = 0, high = srs_count;
    while (srs_table[low].srid != srid && high - low > 1) {
        const size_t middle = (low + high) / 2;
        if (srs_table[middle].srid <= srid)
            low = middle;
        else
            high = middle;
    }
    return srs_table[low].srid == srid ? &srs_table[low] : NULL;
}

const struct srs *srs_base(const struct srs *srs) {
    return srs->kind == SRS_PROJECTED ? srs_find(srs->base_srid) : srs;
}

static const char *element_of(const struct srs *srs, const char *keyword, const char *base,
                              struct arena *arena) {
    return arena_printf(arena, "%s[\"%s\",%s%s%s,%s,AUTHORITY[\"EPSG\",\"%u\"]]", keyword,
                        srs_name(srs), base, base[0] != '\0' ? "," : "", srs_texts + srs->body_at,
                        srs_texts + srs->axes_at, srs->srid);
}

const char *srs_definition(const struct srs *srs, struct arena *arena) {
    if (srs->kind == SRS_CARTESIAN) return "";
    const char *base = element_of(srs_base(srs), "GEOGCS", "", arena);
    return srs->kind == SRS_GEOGRAPHIC ? base : element_of(srs, "PROJCS", base, arena);
}

double srs_unit_metres(struct slice name) {
    for (size_t i = 0; i < srs_unit_count; i++)
        if (slice_is_word(name, srs_units[i].name)) return srs_units[i].metres;
    return 0;
}
