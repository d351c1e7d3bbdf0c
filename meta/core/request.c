/* request.c: allocates the requests that wait for a decision, and sends replies to them. */
#include <stdarg.h>
#include <stdio.h>

#include "meta/core/context.h"
#include "meta/core/request.h"

enum { REASON_BYTES_MAX = 1024 };

struct pending_request *pending_request_take(struct controller *controller,
                                             const struct message *message) {
    struct list_link *link = list_pop_first(&controller->free_pending_requests);
    struct pending_request *pending_request;
    if (link != NULL) {
        pending_request = CONTAINER_OF(link, struct pending_request, link);
    } else {
        pending_request = arena_new(&controller->controller_arena, struct pending_request);
        arena_open(&pending_request->pending_request_arena, controller->options.source, 0);
    }
    pending_request->message = message_copy(&pending_request->pending_request_arena, message);
    pending_request->is_decided = false;
    pending_request->status = STATUS_OK;
    pending_request->since_us = controller->now_us;
    pending_request->blocked_since_us = pending_request->blocked_us = 0;
    pending_request->blocked_claim = (struct claim){0};
    pending_request->wide_claims = (struct claims){0};
    return pending_request;
}

void pending_request_give(struct controller *controller, struct pending_request *pending_request) {
    if (list_holds(&pending_request->link)) list_remove(&pending_request->link);
    arena_reset(&pending_request->pending_request_arena);
    list_push_first(&controller->free_pending_requests, &pending_request->link);
}

struct admin_reply *admin_reply_now(struct controller *controller, const struct message *request,
                                    enum status status, const char *reason) {
    struct message *reply =
        controller_message(controller, MESSAGE_ADMIN_REPLY, request->header.from_node);
    reply->admin_reply.nonce = request->admin.nonce;
    reply->admin_reply.status = (uint8_t)status;
    if (reason != NULL)
        reply->admin_reply.reason = arena_copy(controller->out->arena, slice_of_text(reason));
    return &reply->admin_reply;
}

void admin_refuse(struct pending_request *pending_request, enum status status, const char *format,
                  ...) {
    char text[REASON_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    pending_request->status = status;
    pending_request->reason =
        arena_text(&pending_request->pending_request_arena, slice_of_text(text));
}

void ddl_answer(struct controller *controller, const struct message_header *request,
                const struct ddl_done *done) {
    struct message *message = controller_message(controller, MESSAGE_DDL_DONE, request->from_node);
    message->header.to_incarnation = request->from_incarnation;
    message->header.request_id = request->request_id;
    message->ddl_done = *done;
    message->ddl_done.revision = controller->state.placement.revision;
}
