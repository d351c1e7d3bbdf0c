/* io/cgroup.h: reads the CPU and memory limits that Linux control groups (cgroups) put on this
 * process. */
#ifndef IO_CGROUP_H
#define IO_CGROUP_H

#include "base/check.h"

struct cgroup_bounds {
    uint64_t memory_bytes; /* UINT64_MAX means no limit. */
    /* The CPU quota in thousandths of a processor. UINT32_MAX means no limit. */
    uint32_t processors_milli;
};

/* Reads the limits, which takes only microseconds. `root` is put before every path. It is "" for
 * the real system, and tests pass a directory. */
void cgroup_read(const char *root, struct cgroup_bounds *bounds_out);

#endif
