/* meta/core/request.h: the requests that wait for a decision of the controller, and their
 * replies. */
#ifndef META_CORE_REQUEST_H
#define META_CORE_REQUEST_H

#include "base/list.h"
#include "meta/meta.h"

enum claim_flag {
    CLAIM_EXCLUSIVE = 1, /* Without this flag, the claim is shared. */
    CLAIM_CHECKED = 2,   /* The requester has checked its definition against the name (CLAIM-2). */
    CLAIM_WIDE = 4,      /* The claim excludes all jobs of a database, or of the dictionary. */
};
struct claim {
    uint64_t key;      /* The hash of a name. */
    uint64_t database; /* The key of the name's database. */
    uint8_t flags;
};
/* The names on which a request or job depends, sorted by key (claim.c). */
struct claims {
    struct claim *items;
    uint32_t count;
};

struct pending_request {
    struct list_link link;
    struct arena pending_request_arena;
    struct message *message; /* A copy of the REGISTER, PROPOSE, ADMIN or DDL message. */
    /* The request's decision is part of the write that is in flight. */
    bool is_decided;
    enum status status; /* The status for the reply to a REGISTER, PROPOSE or ADMIN. */
    /* The reply to a storage node that gets no incarnation. `reason` may be NULL. */
    enum node_action action;
    const char *reason;
    struct slice payload; /* The result of an ADMIN request. */
    struct ddl_done done; /* The reply to a DDL request. */
    uint64_t since_us;    /* When the request arrived. */
    /* Since when a schema change job has been in the way of this DDL request, or 0. */
    uint64_t blocked_since_us;
    uint64_t blocked_us; /* How long its finished job has waited for other sessions. */
    /* The claim of a blocked request that last met a conflict, and its claims with CLAIM_WIDE. They
     * spare the queue the computation of all claims at every decision (DICTIONARY-9). */
    struct claim blocked_claim;
    struct claims wide_claims;
};

struct pending_request *pending_request_take(struct controller *controller,
                                             const struct message *message);
void pending_request_give(struct controller *controller, struct pending_request *pending_request);
void ddl_answer(struct controller *controller, const struct message_header *request,
                const struct ddl_done *done);
/* Answers an ADMIN message that is not queued. `reason` is copied, and may be NULL. */
struct admin_reply *admin_reply_now(struct controller *controller, const struct message *request,
                                    enum status status, const char *reason);
/* Stores a refusal as the reply to a queued command. The arguments are those of printf. */
void admin_refuse(struct pending_request *pending_request, enum status status, const char *format,
                  ...) PRINTF_LIKE(3, 4);

#endif
