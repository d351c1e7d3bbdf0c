/* io/reserve.h: disk space that a daemon sets aside, so that it can still write when another
 * program has filled the disk (D6).
 *
 * The reserve of a directory is its file `reserve`, whose blocks are allocated but never written.
 * Shortening the file gives them back to the file system. On a file system without fallocate(2),
 * the reserve stays empty. Any thread may call these functions, and all of them may block.
 */
#ifndef IO_RESERVE_H
#define IO_RESERVE_H

#include "base/check.h"

/* A write on a full disk takes space from the reserve in pieces of this size, which leaves little
 * to a program that keeps filling the disk. */
#define RESERVE_PIECE_BYTES ((uint64_t)256 << 10)

struct reserve_state {
    uint64_t free_bytes, reserved_bytes;
};
/* Resizes the reserve to `wanted_bytes`, as far as the free space allows. If the free space cannot
 * be measured, it is reported as ample. */
struct reserve_state reserve_resize(const char *directory, uint64_t wanted_bytes);
/* Gives up to `bytes` back to the file system, but keeps at least `kept_bytes`. Returns false if it
 * could give nothing. */
bool reserve_release(const char *directory, uint64_t bytes, uint64_t kept_bytes);
/* If the disk is full, gives back enough for the small files that a starting daemon writes. */
void reserve_release_for_start(const char *directory);

#endif
