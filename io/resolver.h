/* io/resolver.h: the process's cache of host names, which background threads fill (N7).
 *
 * Any thread may call these functions. A numeric address resolves to itself at once.
 */
#ifndef IO_RESOLVER_H
#define IO_RESOLVER_H

#include "base/check.h"
#include "base/status.h"

#define RESOLVER_NAME_BYTES_MAX 253
#define RESOLVER_NUMERIC_BYTES  64
#define RESOLVER_ADDRESSES_MAX  8

/* The numeric addresses of a name. IPv4 comes before IPv6, and the order is the same on every host
 * whatever the name server's is, so a client first tries the address that a listener prefers. */
struct resolved {
    uint32_t count;
    char addresses[RESOLVER_ADDRESSES_MAX][RESOLVER_NUMERIC_BYTES];
};

enum resolver_sharing { RESOLVER_READS, RESOLVER_READS_AND_WRITES };
/* Shares the last good addresses with the host's other processes, through files in `folder`. Only
 * the first call has an effect. */
void resolver_share(const char *folder, enum resolver_sharing sharing);

/* Returns the last good addresses of a name without waiting, and starts a lookup if the last one
 * is more than a second old. If the name has never resolved, it returns STATUS_BUSY during the
 * first lookup and STATUS_NOT_FOUND afterwards. */
MUST_USE enum status resolver_peek(const char *name, struct resolved *resolved_out);
/* Works like resolver_peek, but waits for the lookup, so an event loop must not call it. It waits
 * for up to 15 s, or 250 ms if the name has resolved before. */
MUST_USE enum status resolver_wait(const char *name, struct resolved *resolved_out);
bool resolver_is_numeric(const char *name);

#endif
