/* local_stub.h: the stubs (stub.h) by which a shard keeps values of some KiB apart from their rows.
 *
 * A shard makes such a stub from a row that it is about to store, and fills the values in again
 * before a program or a reply needs them (L13). Both directions only resize values, so a row keeps
 * its row version. A set of cuts has one bit for each place in the stub's list, modulo 64. It may
 * thus include values that nobody has asked for.
 */
#ifndef ROW_FORMAT_LOCAL_STUB_H
#define ROW_FORMAT_LOCAL_STUB_H

#include "row/format/stub.h"

#define LOCAL_INLINE_BYTES_MAX (8 * KIB) /* A longer value is cut. */
/* In a wider row, so is a shorter value. Each snapshot may keep a version of the stub, and all of
 * them are loaded together (L1), whereas a part is loaded only for its readers. */
#define LOCAL_WIDE_ROW_BYTES   (32 * KIB)
#define LOCAL_WIDE_VALUE_BYTES 512
#define LOCAL_CUTS_ALL         UINT64_MAX

static inline uint64_t local_cut_bit(uint32_t place) { return (uint64_t)1 << place % 64; }
/* Returns whether a shard may store values of this type apart from their rows. */
bool local_stub_may_cut(const struct column_type *type);

/* Returns how many characters of a column the stubs keep, which is enough for the table's indexes.
 * An index that needs more cannot be built from the stored rows (STUB-1). */
uint32_t local_stub_kept_chars(const struct table_definition *table, uint32_t column);
/* Cuts the long values of a row or a local stub, which keeps the cuts that it has. Returns `row` if
 * there are none, if the row exceeds LOCAL_ROW_BYTES_MAX, or if its key is too long. */
struct slice local_stub_of_row(const struct stub_options *options, size_t key_size,
                               struct slice row, struct arena *arena);
/* Lets a cut of a stub that is not stored yet refer to other parts. */
void local_stub_set_tag(const struct stub *stub, uint32_t place, uint64_t tag);

bool local_stub_has_cut(const struct stub *stub, const struct row_layout *layout, uint32_t column);
/* Returns the cuts of which a section of the run's program reads any byte. */
uint64_t local_stub_cuts_used(const struct stub *stub, const struct program_run *run,
                              enum program_section section);
/* Returns the bytes that the parts of these cuts hold. */
size_t local_stub_cut_bytes(const struct stub *stub, uint64_t cuts);
/* Works like stub_next_part, for the parts of these cuts. */
bool local_stub_next_part(const struct stub *stub, uint64_t cuts, struct stub_part *part_io);
/* Appends the row with the complete values of `cuts`. It is a stub if other cuts remain. `parts`
 * has their stored parts, which must have the right sizes, in the order of local_stub_next_part. */
struct slice local_stub_fill(const struct stub *stub, const struct row_layout *layout,
                             uint64_t cuts, const struct slice *parts, struct buffer *out);
/* Works like program_output for a local stub, so that a shard can copy each long value straight
 * from its parts into the reply. The result is a local stub of the output layout. Its cuts keep the
 * slots of the table, so it serves only to be filled with LOCAL_CUTS_ALL. Returns an empty slice if
 * the program computes an output, or repeats so many that the cuts do not fit. */
struct slice program_output_stub(const struct program *program, struct slice row,
                                 struct arena *arena);

#endif
