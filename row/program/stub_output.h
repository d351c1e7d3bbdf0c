/* stub_output.h: projects a local stub before its values are filled in (L13).
 *
 * A shard then copies each long value only once, from its parts into the reply.
 */
#ifndef ROW_PROGRAM_STUB_OUTPUT_H
#define ROW_PROGRAM_STUB_OUTPUT_H

#include "row/program/program.h"

/* Works like program_output for a local stub, and returns a local stub of the output layout. Its
 * cuts keep the slots of the table, so it serves only to be filled with LOCAL_CUTS_ALL. Returns an
 * empty slice if the program computes an output, or repeats so many that the cuts do not fit. */
struct slice program_output_stub(const struct program *program, struct slice row,
                                 struct arena *arena);

#endif
