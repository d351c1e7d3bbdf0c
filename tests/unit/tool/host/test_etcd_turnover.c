/* test_etcd_turnover.c: a seeded simulation of etcd_admission.c against a model of etcd.
 *
 * Voting hosts lose their disks, are replaced, and go down for a time. A replaced host goes on
 * asking for admission with its old list of members. Other events can come between a decision and
 * its execution. A planted fault hides the fact on which one rule depends, and must be noticed.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/random.h"
#include "io/memory.h"
#include "row/json/json_build.h"
#include "tool/host/etcd_admission.h"

enum { SEED_COUNT = 200, FAULTY_STEPS = 300, CALM_STEPS = 3000, LISTED_MAX = 8 };
enum { REPLACED = ETCD_MEMBER_COUNT }; /* The place of the host that was replaced last. */

enum planted { PLANTED_NONE, PLANTED_HIDE_USE, PLANTED_HIDE_STARTS, PLANTED_HIDE_NAMES };

struct listed {
    uint64_t id;
    struct etcd_member member;
    bool has_started;
};

struct voter {
    struct etcd_members view;
    uint16_t controller; /* It is 0 if there is no such host. */
    uint64_t id;         /* The member whose data the host has, or 0. */
    bool is_down;
    uint32_t attempt_count, yield_count;
    struct etcd_admission decided; /* The step that the host has yet to execute. */
};

struct world {
    struct random random;
    struct arena *arena;
    enum planted planted;
    struct voter hosts[ETCD_MEMBER_COUNT + 1];
    struct listed listed[LISTED_MAX];
    uint32_t listed_count, serial;
    uint64_t id_last;
    const char *violation;
};

static const struct etcd_member *member_of(const struct voter *host) {
    return &host->view.members[host->controller - 1];
}

static struct listed *listed_with_id(struct world *world, uint64_t id) {
    for (uint32_t i = 0; i < world->listed_count; i++)
        if (world->listed[i].id == id) return &world->listed[i];
    return NULL;
}

static struct listed *listed_at(struct world *world, const struct etcd_member *member) {
    for (uint32_t i = 0; i < world->listed_count; i++)
        if (strcmp(world->listed[i].member.address, member->address) == 0) return &world->listed[i];
    return NULL;
}

/* Counts the running members of the first `host_count` hosts, except for the member `id`. */
static uint32_t working_count(struct world *world, uint32_t host_count, uint64_t id) {
    uint32_t count = 0;
    for (const struct voter *host = world->hosts; host < world->hosts + host_count; host++)
        count += !host->is_down && host->id != id && listed_with_id(world, host->id) != NULL;
    return count;
}

static struct json list_build(struct world *world) {
    struct arena *arena = world->arena;
    struct json_builder all = json_build_array(arena), list = json_build_object(arena);
    for (const struct listed *listed = world->listed; listed < world->listed + world->listed_count;
         listed++) {
        char url[ETCD_URL_BYTES_MAX];
        struct json_builder entry = json_build_object(arena), urls = json_build_array(arena);
        etcd_member_url(&listed->member, HOST_PORT_ETCD_PEER, url);
        json_add_text(&urls, NULL, arena_printf(arena, "%s", url));
        json_add_text(&entry, "ID", arena_printf(arena, "%u", (uint32_t)listed->id));
        json_add(&entry, "peerURLs", &urls.value);
        if (listed->has_started && world->planted != PLANTED_HIDE_NAMES)
            json_add_text(&entry, "name", etcd_admission_name(listed->member.host_number, arena));
        if (listed->has_started && world->planted != PLANTED_HIDE_STARTS)
            json_add(&entry, "clientURLs", &urls.value);
        json_add(&all, NULL, &entry.value);
    }
    json_add(&list, "members", &all.value);
    return list.value;
}

static void host_decide(struct world *world, struct voter *host) {
    const struct json list = list_build(world);
    const struct etcd_candidate candidate = {&host->view, host->controller, host->attempt_count++,
                                             host->yield_count};
    bool is_answered = working_count(world, REPLACED + 1, 0) > 0;
    host->view.is_in_use = world->planted != PLANTED_HIDE_USE;
    host->decided = etcd_admission_decide(&candidate, is_answered ? &list : NULL, world->arena);
    for (uint32_t i = 0; i < REPLACED && host->decided.step == ETCD_STEP_REMOVE; i++)
        if (world->hosts[i].id == host->decided.removed_id)
            world->violation = "the member of a present host is to be removed";
}

/* etcd changes its members only with a quorum, and refuses a change that would lose it. */
static void host_execute(struct world *world, struct voter *host) {
    uint32_t working = working_count(world, REPLACED + 1, 0), count = world->listed_count;
    struct listed *own = listed_at(world, member_of(host));
    struct listed *removed = listed_with_id(world, host->decided.removed_id);
    switch (host->decided.step) {
    case ETCD_STEP_WAIT: break;
    case ETCD_STEP_YIELD: host->yield_count++; break;
    case ETCD_STEP_FOUND: world->violation = "a second etcd is founded"; break;
    case ETCD_STEP_REMOVE:
        if (removed != NULL && 2 * working > count &&
            2 * working_count(world, REPLACED + 1, removed->id) > count - 1)
            *removed = world->listed[--world->listed_count];
        break;
    case ETCD_STEP_ADD:
        if (own == NULL && working == count)
            world->listed[world->listed_count++] =
                (struct listed){.id = ++world->id_last, .member = *member_of(host)};
        break;
    case ETCD_STEP_JOIN:
        if (own == NULL || working == 0) break;
        if (own->has_started) world->violation = "a member forgets its votes and keeps its id";
        *own = (struct listed){own->id, *member_of(host), true};
        host->id = own->id;
        /* etcd adds no member for five seconds after one has connected. That outlasts a request. */
        for (uint32_t i = 0; i <= REPLACED; i++)
            if (world->hosts[i].decided.step == ETCD_STEP_ADD)
                world->hosts[i].decided.step = ETCD_STEP_WAIT;
        break;
    }
    host->decided = (struct etcd_admission){.step = ETCD_STEP_WAIT};
}

static void host_step(struct world *world, struct voter *host) {
    if (host->controller == 0 || host->is_down) return;
    /* A member that learns of its removal sets its data aside. */
    if (listed_with_id(world, host->id) == NULL) host->id = 0;
    if (host->id != 0) return;
    if (host->decided.step == ETCD_STEP_WAIT)
        host_decide(world, host);
    else
        host_execute(world, host);
}

/* Gives a place to a new host without data, and tells the present hosts. */
static void host_admit(struct world *world, uint32_t place) {
    struct etcd_members view = world->hosts[0].view;
    struct etcd_member *member = &view.members[place];
    member->host_number = ++world->serial;
    member->port = HOST_PORT_DEFAULT;
    snprintf(member->address, sizeof member->address, "h%u", world->serial);
    world->hosts[place] = (struct voter){.controller = (uint16_t)(place + 1)};
    for (uint32_t i = 0; i < REPLACED; i++) world->hosts[i].view = view;
}

/* A member is lost for good only while etcd has three, because it can survive only one loss. */
static void fault_inject(struct world *world) {
    uint32_t place = (uint32_t)random_below(&world->random, REPLACED);
    struct voter *host = &world->hosts[place];
    if (host->is_down || random_chance(&world->random, 0.2)) {
        host->is_down = !host->is_down;
        host->decided = (struct etcd_admission){.step = ETCD_STEP_WAIT};
        return;
    }
    if (working_count(world, REPLACED, 0) < REPLACED || world->listed_count > REPLACED) return;
    /* By the next loss, every member refuses the key of the replaced host (ETCD-MEMBER-5). */
    world->hosts[REPLACED] = (struct voter){0};
    host->id = 0;
    if (random_chance(&world->random, 0.5)) return;
    world->hosts[REPLACED] = *host;
    host_admit(world, place);
}

static const char *seed_run(uint64_t seed, enum planted planted, struct arena *arena) {
    struct world world = {.arena = arena, .planted = planted};
    random_open(&world.random, seed);
    for (uint32_t i = 0; i < REPLACED; i++) {
        host_admit(&world, i);
        world.hosts[i].id = ++world.id_last;
        world.listed[world.listed_count++] =
            (struct listed){world.id_last, *member_of(&world.hosts[i]), true};
    }
    for (uint32_t step = 0; step < FAULTY_STEPS + CALM_STEPS && world.violation == NULL; step++) {
        if (step < FAULTY_STEPS && random_chance(&world.random, 0.3)) fault_inject(&world);
        for (uint32_t i = 0; step == FAULTY_STEPS && i < REPLACED; i++)
            world.hosts[i].is_down = false;
        host_step(&world, &world.hosts[random_below(&world.random, REPLACED + 1)]);
        arena_reset(arena);
        bool is_whole =
            working_count(&world, REPLACED, 0) == REPLACED && world.listed_count == REPLACED;
        if (step >= FAULTY_STEPS && is_whole) return world.violation;
    }
    return world.violation != NULL ? world.violation : "etcd does not get its three members back";
}

/* Returns the first violation in all seeds, or an empty text. */
static const char *seeds_run(enum planted planted) {
    struct heap heap;
    struct arena arena;
    const char *violation = NULL;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    for (uint64_t seed = 1; seed <= SEED_COUNT && violation == NULL; seed++)
        violation = seed_run(seed, planted, &arena);
    arena_close(&arena);
    heap_close(&heap);
    return violation == NULL ? "" : violation;
}

Test(etcd_turnover, etcd_keeps_its_data_and_gets_its_three_members_back) {
    cr_assert_str_eq(seeds_run(PLANTED_NONE), "");
}

Test(etcd_turnover, the_planted_faults_are_found) {
    cr_assert_str_eq(seeds_run(PLANTED_HIDE_USE), "a second etcd is founded");
    cr_assert_str_eq(seeds_run(PLANTED_HIDE_STARTS), "a member forgets its votes and keeps its id");
    cr_assert_str_eq(seeds_run(PLANTED_HIDE_NAMES),
                     "the member of a present host is to be removed");
}
