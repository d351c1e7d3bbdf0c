/* row/format/branch_name.h: the name under which the shards know an XA branch.
 *
 *     | u64 format id | u8 size of the gtrid | gtrid | bqual |
 */
#ifndef ROW_FORMAT_BRANCH_NAME_H
#define ROW_FORMAT_BRANCH_NAME_H

#include "base/arena.h"

/* Returns the XID in the form that XA COMMIT takes. */
struct slice branch_name_text(struct slice name, struct arena *arena);
/* Returns the name with the default format id, 1. Two branches must differ in this form, because
 * MySQL judges the uniqueness of an XID by its gtrid and bqual alone. */
struct slice branch_name_identity(struct slice name, struct arena *arena);

#endif
