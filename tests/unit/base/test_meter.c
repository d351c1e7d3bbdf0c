#include <criterion/criterion.h>

#include "base/meter.h"
#include "tests/unit/base/chunks.h"

#define LIMIT_BYTES ((size_t)1000000)

struct limited {
    struct meter meter;
    struct meter_owner owner;
    uint32_t change_count;
};

static bool has_room(struct meter_owner *owner, size_t size) {
    return CONTAINER_OF(owner, struct limited, owner)->meter.reported_bytes + size <= LIMIT_BYTES;
}

static void on_change(struct meter_owner *owner, enum meter_change change) {
    struct limited *limited = CONTAINER_OF(owner, struct limited, owner);
    (void)change;
    limited->change_count++;
    limited->meter.is_exhausted = limited->meter.source.is_short = !has_room(owner, 0);
}

static void limited_open(struct limited *limited, struct chunk_source *parent) {
    *limited = (struct limited){.owner = {on_change, has_room, NULL}};
    meter_open(&limited->meter, parent);
    limited->meter.owner = &limited->owner;
}

Test(meter, arenas_share_the_limit_of_their_meter) {
    struct chunks chunks = chunks_open();
    struct limited limited;
    struct arena first, second;
    limited_open(&limited, &chunks.source);
    arena_open(&first, &limited.meter.source, 0);
    arena_open(&second, &limited.meter.source, 0);
    arena_alloc(&first, 600000);
    cr_assert(arena_has_room(&second, 200000) && !arena_over_budget(&second));
    cr_assert(!arena_has_room(&second, 600000) && arena_over_budget(&second));
    arena_close(&second);
    arena_alloc(&second, 600000);
    cr_assert(arena_over_budget(&second) && !arena_over_budget(&first));
    arena_close(&first);
    arena_close(&second);
    arena_alloc(&second, 600000);
    cr_assert(!arena_over_budget(&second));
    arena_close(&second);
    cr_assert_eq(limited.meter.used_bytes, 0);
}

/* A meter reports to its owner only in steps of METER_STEP_BYTES (METER-2). */
Test(meter, short_statements_do_not_reach_the_owner) {
    struct chunks chunks = chunks_open();
    struct limited limited;
    struct arena arena;
    limited_open(&limited, &chunks.source);
    arena_open(&arena, &limited.meter.source, 0);
    for (uint32_t round = 0; round < 100; round++) {
        for (uint32_t i = 0; i < 20; i++) arena_alloc(&arena, 1000);
        arena_close(&arena);
    }
    cr_assert_eq(limited.change_count, 1);
}

Test(meter, a_moved_arena_keeps_its_charge) {
    struct chunks chunks = chunks_open();
    struct limited limited;
    struct arena arena;
    limited_open(&limited, &chunks.source);
    arena_open(&arena, &chunks.source, 0);
    arena_alloc(&arena, 300000);
    meter_move_arena(&arena, &limited.meter.source);
    cr_assert_eq(limited.meter.used_bytes, arena.used_bytes);
    cr_assert_not(meter_has_room(&limited.meter.source, 800000));
    meter_move_arena(&arena, &chunks.source);
    cr_assert(meter_has_room(&limited.meter.source, 800000));
    arena_close(&arena);
    cr_assert_eq(limited.meter.used_bytes, 0);
}
