/* test_claim.c: tests for the controller's record of the names that have changed (CLAIM-2). */
#include <criterion/criterion.h>

#include "meta/core/context.h"
#include "meta/job/ddl_state.h"
#include "meta/job/job.h"
#include "tests/unit/meta/meta_world.h"

static struct meta_world world;

static struct claims claims_of(const char *database, uint32_t number) {
    const struct ddl ddl = {.ddl_kind = DDL_DROP_TABLE,
                            .database = slice_of_text(database),
                            .name = slice_of_text(arena_printf(&world.kept, "t%u", number))};
    return claims_of_request(world.controller, &ddl, &world.kept);
}

static void change(const char *database, uint32_t number, uint32_t version) {
    const struct claims claims = claims_of(database, number);
    claims_note_change(world.controller, &claims, version);
}

static bool has_changed(const char *database, uint32_t number, uint32_t since_version) {
    struct claims claims = claims_of(database, number);
    for (uint32_t i = 0; i < claims.count; i++)
        if ((claims.items[i].flags & CLAIM_EXCLUSIVE) != 0) claims.items[i].flags |= CLAIM_CHECKED;
    return claims_have_changed(world.controller->ddl_state, &claims, since_version);
}

Test(claim, many_changed_names_do_not_outdate_another_database) {
    meta_world_open(&world, 1, 1, DURABILITY_SYNC);
    change("shop", 0, 5);
    for (uint32_t i = 0; i < 4 * NAME_VERSION_COUNT; i++) change("tenant", i, 10);
    cr_assert(has_changed("tenant", 7, 9));
    cr_assert(has_changed("shop", 0, 4));
    for (uint32_t i = 0; i < 20; i++) cr_assert_not(has_changed("shop", i, 5));
    meta_world_close(&world);
}

Test(claim, a_change_is_remembered_when_the_dropped_databases_are_forgotten) {
    meta_world_open(&world, 1, 1, DURABILITY_SYNC);
    change("shop", 0, 5);
    for (uint32_t i = 0; i < 10000; i++) change(arena_printf(&world.kept, "d%u", i), 0, 10);
    cr_assert_lt(world.controller->ddl_state->database_versions.count, 5000);
    cr_assert(has_changed("shop", 0, 4));
    meta_world_close(&world);
}
