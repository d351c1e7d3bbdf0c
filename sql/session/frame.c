/* frame.c: pushes and pops the frames of nested statements, and collects session tracking data. */
#include "base/grow.h"
#include "sql/session/session.h"

struct frame_arena {
    struct frame_arena *next;
    struct arena arena;
};

struct frame *frame_push(struct session *session) {
    struct frame *below = session->frame, *frame = below->above;
    if (frame == NULL) frame = below->above = arena_new(&session->arena, struct frame);
    struct frame *above = frame->above;
    *frame = *below;
    frame->below = below;
    frame->above = above;
    frame->table = NULL;
    frame->made = NULL;
    frame->filled = NULL;
    frame->copy = NULL;
    frame->fill = NULL;
    frame->entry = NULL;
    frame->run = NULL;
    frame->arenas = NULL;
    frame->triggers = NULL;
    session->frame = frame;
    return frame;
}

struct frame *frame_push_system(struct session *session) {
    struct principal *system = arena_new(session->frame->arena, struct principal);
    *system = (struct principal){.kind = PRINCIPAL_SYSTEM,
                                 .account = session_principal(session)->account};
    struct frame *frame = frame_push(session);
    frame->principal = system;
    frame->stored_code = STORED_CODE_NONE;
    return frame;
}

/* The default statement budget assumes the default max_allowed_packet. A longer value needs extra
 * memory several times over, because a statement may hold copies of it as stored, read, computed,
 * converted and written. */
#define USUAL_PACKET_BYTES (64 * MIB)
#define LONG_VALUE_COPIES  6

uint64_t frame_budget_bytes(const struct session *session) {
    const struct sql_server *server = session->server;
    /* The rows of a source may have any size, whatever the variable is here. */
    const bool applies = session->is_applier || session->binlog_input != NULL;
    uint64_t longer = MAX(applies ? GIB : session->settings->packet_bytes_max, USUAL_PACKET_BYTES) -
                      USUAL_PACKET_BYTES;
    uint64_t wanted = server->statement_bytes_max + LONG_VALUE_COPIES * longer;
    return MAX(MIN(wanted, server->memory_bytes), server->statement_bytes_max);
}

struct arena *frame_add_arena(struct session *session) {
    struct frame_arena *added = session->free_arenas;
    CHECK(session->frame != &session->lowest);
    if (added != NULL)
        session->free_arenas = added->next;
    else
        added = arena_new(&session->arena, struct frame_arena);
    arena_open(&added->arena, session_source(session), frame_budget_bytes(session));
    added->next = session->frame->arenas;
    session->frame->arenas = added;
    return &added->arena;
}

void frame_take_arena(struct session *session) { session->frame->arena = frame_add_arena(session); }

void frame_pop(struct session *session) {
    struct frame *frame = session->frame;
    CHECK(frame != &session->lowest);
    CHECK(frame->entry == NULL);
    while (frame->arenas != NULL) {
        struct frame_arena *gone = frame->arenas;
        frame->arenas = gone->next;
        arena_close(&gone->arena);
        gone->next = session->free_arenas;
        session->free_arenas = gone;
    }
    session->frame = frame->below;
}

void answer_track(struct session *session, uint8_t kind, struct slice name, struct slice value) {
    struct answer *answer = session->frame->answer;
    struct arena *arena = session->frame->arena;
    if ((session->capabilities & CLIENT_SESSION_TRACK) == 0) return;
    answer->tracks = array_grow(arena, answer->tracks, answer->track_count, &answer->track_capacity,
                                sizeof *answer->tracks);
    answer->tracks[answer->track_count++] =
        (struct session_track){kind, arena_copy(arena, name), arena_copy(arena, value)};
    if (kind < 2) answer_track_state(session);
}

void answer_track_state(struct session *session) {
    struct answer *answer = session->frame->answer;
    if (answer->is_state_tracked || !session->settings->tracks_state) return;
    answer->is_state_tracked = 1;
    answer_track(session, 2, SLICE_EMPTY, SLICE_LITERAL("1"));
}
