/* test_prepared.c: tests of the ids that COM_STMT_PREPARE assigns. */
#include <criterion/criterion.h>

#include "sql/statement/statement.h"
#include "tests/unit/sql/session_world.h"

/* Reaching the largest id would take hours, so the test sets the counter directly. */
Test(prepared, ids_wrap_around_and_skip_zero_and_open_statements) {
    struct session_world *world = session_world_open();
    struct session *session = session_world_session(world, 0);
    for (uint32_t id = 1; id <= 3; id++)
        cr_assert_eq(session_world_prepare(world, 0, "SELECT 1"), id);
    const struct prepared_statement *first = session_prepared(session, 1);
    session_statement_close(session, 2);
    session->prepared->id_last = UINT32_MAX - 1;
    cr_assert_eq(session_world_prepare(world, 0, "SELECT 2"), UINT32_MAX);
    cr_assert_eq(session_world_prepare(world, 0, "SELECT 3"), 2);
    cr_assert_eq(session_world_prepare(world, 0, "SELECT 4"), 4);
    cr_assert_eq(session_prepared(session, 1), first);
    session_world_close(world);
}
