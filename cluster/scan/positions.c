/* positions.c: how does a front end write down the keys and ranges of a scan?
 *
 * The packed form is wire's (wire/pack.h); sql/ knows it by these two calls alone.
 *
 * What a key is compared with may be longer than a message. Its beginning does as well: cut behind
 * the length of any entry, it equals none and lies on the same side of each.
 */
#include "cluster/cluster.h"

#define POSITION_BYTES_MAX (128 * KIB)
static_assert(POSITION_BYTES_MAX > UINT16_MAX, "sizes of entries are 16 bits");

static struct slice cut(struct slice key) { return slice_part(key, 0, POSITION_BYTES_MAX); }

void scan_add_point(struct buffer *positions, struct slice key) { pack_point(positions, cut(key)); }

void scan_add_range(struct buffer *positions, const struct pack_range *range) {
    CHECK((range->flags & RANGE_LOWER_NONE) == 0 || range->lower.size == 0);
    pack_range(positions, &(struct pack_range){range->flags, cut(range->lower), cut(range->upper)});
}
