/* etcd_note.c: turns a controller's view of etcd's members into sentences. */
#include "tool/status/etcd_note.h"

#include "row/json/json_build.h"

struct etcd_view {
    uint32_t member_count, healthy_count, failing_count;
    const struct json *leader, *failing; /* One such member each, or NULL. */
};

static struct etcd_view view_of(const struct json *reply) {
    const struct json *members = json_get(json_get(reply, "etcd"), "members");
    struct etcd_view view = {.member_count = json_array_length(members)};
    for (uint32_t i = 0; i < view.member_count; i++) {
        const struct json *member = &members->items[i];
        view.healthy_count += json_get_flag(member, "healthy");
        if (json_get_flag(member, "leader")) view.leader = member;
        /* A member that has not been probed yet is neither healthy nor failing. */
        if (json_is_text(json_get(member, "problem"), "")) continue;
        view.failing = member;
        view.failing_count++;
    }
    return view;
}

bool etcd_note_is_due(const struct json *reply) { return view_of(reply).failing != NULL; }

uint32_t etcd_note_failing_count(const struct json *reply) { return view_of(reply).failing_count; }

bool etcd_note_is_whole(const struct json *reply) {
    struct etcd_view view = view_of(reply);
    return view.member_count > 0 && view.healthy_count == view.member_count;
}

const char *etcd_note_of(const struct json *reply, struct arena *arena) {
    struct etcd_view view = view_of(reply);
    if (view.failing == NULL) return NULL;
    const char *problem = json_get_text(view.failing, "problem", arena);
    bool is_refused = view.healthy_count == 0 && strstr(problem, "bad certificate") != NULL;
    return arena_printf(
        arena, "cannot use etcd at %s: %s.%s%s", json_get_text(view.failing, "url", arena), problem,
        view.healthy_count == 0 ? " No member is healthy." : "",
        is_refused ? " If this host has left the cluster, run `tessera down`." : "");
}

const char *etcd_note_summary(const struct json *reply, struct arena *arena) {
    struct etcd_view view = view_of(reply);
    if (view.member_count == 0) return NULL;
    return arena_printf(arena, "etcd: %u of %u members are healthy%s%s%s", view.healthy_count,
                        view.member_count, view.leader == NULL ? "" : ", and the leader is ",
                        json_get_text(view.leader, "url", arena),
                        json_get_flag(json_get(reply, "etcd"), "has_placement")
                            ? ""
                            : ". The placement has not moved there yet.");
}
