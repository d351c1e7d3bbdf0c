/* positions.c: encodes the keys and key ranges of a scan for sql/ (wire/pack.h).
 *
 * A search value may be longer than a message, so it is truncated to POSITION_BYTES_MAX. That is
 * longer than any index entry, so the truncated value still equals no entry and compares with each
 * in the same way.
 */
#include "base/limits.h"
#include "cluster/read.h"

#define POSITION_BYTES_MAX (128 * KIB)
static_assert(POSITION_BYTES_MAX > UINT16_MAX, "sizes of entries are 16 bits");

static struct slice cut(struct slice key) { return slice_part(key, 0, POSITION_BYTES_MAX); }

void scan_add_point(struct buffer *positions, struct slice key) { pack_point(positions, cut(key)); }

void scan_add_range(struct buffer *positions, const struct pack_range *range) {
    CHECK((range->flags & RANGE_LOWER_NONE) == 0 || range->lower.size == 0);
    pack_range(positions, &(struct pack_range){range->flags, cut(range->lower), cut(range->upper)});
}
