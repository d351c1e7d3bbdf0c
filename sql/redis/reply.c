/* reply.c: builds the replies of a group, and words MySQL's errors for a Redis client. */
#include "sql/redis/private.h"

#define SHOWN_BYTES_MAX 128
/* This many items are allowed at any memory limit, so that errors can always be sent. */
#define FEW_ITEMS_MAX 4096

void redis_grow_replies(struct redis_group *group) {
    const struct redis_item *items = group->items;
    /* The handler may go on. It overwrites its replies, which a failed attempt never sends. */
    if (group->item_capacity > FEW_ITEMS_MAX &&
        !redis_has_room(group, 2 * (size_t)group->item_capacity * sizeof *items)) {
        group->item_count = 0;
        return;
    }
    group->item_capacity = MAX(2 * group->item_capacity, group->call_count + 8);
    group->items = arena_alloc(group->arena, group->item_capacity * sizeof *items);
    if (group->item_count > 0) memcpy(group->items, items, group->item_count * sizeof *items);
}

void redis_reply_text(struct redis_group *group, const char *text) {
    redis_reply_string(group, slice_of_text(text));
}

void redis_reply_status(struct redis_group *group, const char *text) {
    redis_reply(group, (struct redis_item){.kind = REDIS_STATUS, .text = slice_of_text(text)});
}

void redis_reply_error(struct redis_group *group, const char *text) {
    redis_reply(group, (struct redis_item){.kind = REDIS_ERROR, .text = slice_of_text(text)});
}

void redis_reply_arity(struct redis_group *group, const char *name) {
    redis_reply_error(
        group, arena_printf(group->arena, "ERR wrong number of arguments for '%s' command", name));
}

void redis_reply_unknown_subcommand(struct redis_group *group, const struct redis_call *call,
                                    const char *supported) {
    redis_reply_error(group, arena_printf(group->arena,
                                          "ERR unknown subcommand or wrong number of arguments for "
                                          "'%s'. Of '%s', Tessera supports only %s",
                                          redis_shown(group, call->words[1]),
                                          call->definition->name, supported));
}

const char *redis_shown(struct redis_group *group, struct slice word) {
    return arena_text(group->arena, slice_part(word, 0, SHOWN_BYTES_MAX));
}

/* Client libraries choose the class of their exception by this code. */
static const char *error_code(const struct key_error *error) {
    switch (error->number) {
    case ER_DBACCESS_DENIED_ERROR:
    case ER_TABLEACCESS_DENIED_ERROR:
    case ER_SPECIFIC_ACCESS_DENIED_ERROR:
    case ER_COLUMNACCESS_DENIED_ERROR: return "NOPERM";
    case ER_OPTION_PREVENTS_STATEMENT: return "READONLY";
    case ER_RECORD_FILE_FULL: return "OOM";
    }
    return error->is_transient ? "TRYAGAIN" : "ERR";
}

const char *redis_error_text(struct redis_group *group, const struct key_error *error) {
    const char *message = arena_text(group->arena, error->message);
    if (error->number == 0) return message;
    return arena_printf(group->arena, "%s %s (MySQL error %u)", error_code(error), message,
                        error->number);
}
