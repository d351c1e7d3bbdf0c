/* metadata_wait.c: the metadata locks that a session holds exclusively, and the one it waits for.
 */
#include "sql/session/metadata_wait.h"

#include "sql/session/session.h"

void metadata_wait_open(struct session *session) {
    session->metadata_wait = arena_new(&session->arena, struct metadata_wait);
    arena_open(&session->metadata_wait->held_arena, session_source(session), 0);
    session->table_uses.names = buffer_of(&session->arena);
}

void metadata_wait_close(struct session *session) {
    arena_close(&session->metadata_wait->held_arena);
}

void metadata_wait_begin(struct session *session, enum metadata_wait_kind kind,
                         const struct metadata_objects *wanted) {
    struct metadata_wait *wait = session->metadata_wait;
    wait->kind = kind;
    wait->id++;
    wait->since_wall_us = session->server->wall_us;
    wait->wanted = *wanted;
    wait->blocker_id = 0;
    wait->verdict = VERDICT_NONE;
}

void metadata_wait_set_blocker(struct session *session, uint64_t blocker_id) {
    struct metadata_wait *wait = session->metadata_wait;
    wait->id += wait->blocker_id != blocker_id;
    wait->blocker_id = blocker_id;
}

bool metadata_wait_end(struct session *session) {
    struct metadata_wait *wait = session->metadata_wait;
    bool is_victim = wait->verdict == VERDICT_VICTIM;
    if (is_victim && wait->kind == METADATA_WAIT_NAME && session->waiter->cancel == CANCEL_QUERY)
        waiter_clear_cancel(session->waiter);
    wait->kind = METADATA_WAIT_NONE;
    wait->wanted.count = 0;
    wait->verdict = VERDICT_NONE;
    session->wait_state = NULL;
    return is_victim;
}

void metadata_wait_judge(struct session *session, uint64_t wait_id, enum metadata_verdict verdict) {
    struct metadata_wait *wait = session->metadata_wait;
    if (wait->kind == METADATA_WAIT_NONE || wait->id != wait_id) return;
    if (session->waiter->cancel != CANCEL_NOT) return; /* The wait is about to end anyway. */
    wait->verdict = MAX(wait->verdict, verdict);
    /* GET_LOCK waits for a reply of the system shard, so only a cancellation interrupts it. The
     * waits for table locks poll, and find the verdict on their own. */
    if (wait->kind == METADATA_WAIT_NAME) waiter_cancel(session->waiter, CANCEL_QUERY);
}

void metadata_wait_hold(struct session *session, const struct metadata_objects *held) {
    struct metadata_wait *wait = session->metadata_wait;
    struct arena *arena = &wait->held_arena;
    arena_close(arena);
    arena_open(arena, session_source(session), 0);
    wait->held = (struct metadata_objects){held->kind, NULL, held->count};
    if (held->count == 0) return;
    struct table_access *items = arena_array(arena, struct table_access, held->count);
    for (uint32_t i = 0; i < held->count; i++) items[i] = table_access_copy(&held->items[i], arena);
    wait->held.items = items;
}
