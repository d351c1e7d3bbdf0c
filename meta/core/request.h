/* meta/core/request.h: the requests that wait for a decision of the controller, and their
 * replies. */
#ifndef META_CORE_REQUEST_H
#define META_CORE_REQUEST_H

#include "base/list.h"
#include "meta/meta.h"

enum claim_flag {
    CLAIM_EXCLUSIVE = 1, /* Without this flag, the lock on the name is shared. */
    /* The request is refused if the name has changed since the SQL daemon validated it. */
    CLAIM_CHECKED = 2,
    CLAIM_WIDE = 4, /* The lock covers a whole database, or the whole dictionary. */
};
struct claim {
    uint64_t key;      /* The hash of the claimed (locked) name, such as that of a table. */
    uint64_t database; /* The hash of the name of its database. */
    uint8_t flags;
};
/* The locks on names that a DDL request or job needs, sorted by key (meta/job/claim.c). */
struct claims {
    struct claim *items;
    uint32_t count;
};

struct pending_request {
    struct list_link link;
    struct arena pending_request_arena;
    struct message *message; /* A copy of the request. */
    /* The request's changes are part of the store write that is in flight. */
    bool is_decided;
    enum status status; /* The status for the reply, unless the request is DDL. */
    /* What a node must do if its registration is refused or delayed. `reason` may be NULL. */
    enum node_action action;
    const char *reason;
    struct slice payload; /* The result of a command of the `tessera` tool. */
    struct ddl_done done; /* The reply to a DDL request. */
    uint64_t since_us;    /* When the request arrived. */
    /* Since when a schema change job has been in the way of this DDL request, or 0. */
    uint64_t blocked_since_us;
    /* How long the DDL statement waited for other sessions, for the slow log. */
    uint64_t blocked_us;
    /* For a blocked DDL request, the name lock that it waits for, and its locks on whole databases.
     * They are cached so that each scan of the queue need not compute all of its locks again. */
    struct claim blocked_claim;
    struct claims wide_claims;
};

struct pending_request *pending_request_take(struct controller *controller,
                                             const struct message *message);
void pending_request_give(struct controller *controller, struct pending_request *pending_request);
void ddl_answer(struct controller *controller, const struct message_header *request,
                const struct ddl_done *done);
/* Answers a command of the tool that is not queued. `reason` is copied, and may be NULL. */
struct admin_reply *admin_reply_now(struct controller *controller, const struct message *request,
                                    enum status status, const char *reason);
/* Stores a refusal as the reply to a queued command. The arguments are those of printf. */
void admin_refuse(struct pending_request *pending_request, enum status status, const char *format,
                  ...) PRINTF_LIKE(3, 4);

#endif
