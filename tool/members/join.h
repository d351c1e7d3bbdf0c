/* tool/members/join.h: the part of `tessera join` that `tessera run` uses too. */
#ifndef TOOL_MEMBERS_JOIN_H
#define TOOL_MEMBERS_JOIN_H

#include "io/memory.h"
#include "tool/host/host.h"
#include "tool/host/up.h"

/* The options of the command, and its state in `deployment`, `heap` and `arena`. */
struct join_call {
    struct up_call up;
    struct deployment deployment;
    struct deployment_host given;
    const char *contact; /* The argument HOST[:PORT]. */
    char *token_text;
    struct invite_token token;
    const char *key_fingerprint; /* It follows the token of an encrypted cluster, or is NULL. */
    uint64_t storage, sql, memory_bytes;
    bool is_witness, is_not_started;
    bool is_repeated; /* The directory was complete, so no request has carried the zone. */
    struct heap heap;
    struct arena arena;
};

/* Gets the host admitted and writes its files, but starts no daemon. The arena must be open.
 * Returns false after printing a message, and may then be called again. */
bool join_prepare(struct join_call *join);
/* Repeats the request of a host that cannot reach its cluster. Its directory may have a former key,
 * or lack the keys and addresses of the present hosts. If so, this stops the daemons, stores the
 * present records, and returns true. */
bool join_renew(struct join_call *join);

#endif
