/* tests/unit/sql/exec_world.h: a fixture that parses, binds, plans and executes without a session.
 *
 * All tables belong to the database "test". A result is returned as a string. Rows appear one on
 * each line, as "1|abc". Other statements give "ok 3" with the number of affected rows, followed by
 * " id 7" for a generated value and by the info string if there is one. A failure gives "error
 * 1062" and the message.
 */
#ifndef TESTS_UNIT_SQL_EXEC_WORLD_H
#define TESTS_UNIT_SQL_EXEC_WORLD_H

#include "sql/dml/dml.h"
#include "sql/exec/exec.h"
#include "sql/explain/explain.h"
#include "tests/unit/sql/sql_pool.h"

struct exec_world {
    struct sql_pool *pool;
    struct txn *txn;    /* The explicit transaction, or NULL under autocommit. */
    struct arena arena; /* Holds the result strings. */
    uint32_t mode;      /* flags from enum eval_mode */
    uint32_t capabilities;
    uint64_t floor;
    /* May be NULL. This and `keep_bytes` are passed on in struct exec_context. */
    struct spill_files *spill_files;
    uint64_t keep_bytes;
    /* The limit for all arenas of a statement together, or 0 for no limit. */
    uint64_t budget_bytes;
    uint64_t rules_off; /* The disabled planner rules, as in struct plan_input. */
    /* The value classes of the last plan. A cached plan is reused only for values of the same
     * classes. */
    struct slice classes;
    /* If not NULL, it damages each plan, and the result is then the verifier's complaint. */
    void (*damage)(struct plan *plan, struct arena *arena);
};

struct exec_world *exec_world_open(void);
void exec_world_close(struct exec_world *world);
/* Runs a statement and returns its result, which is valid until the fixture is closed. It supports
 * queries, DML, EXPLAIN, BEGIN, COMMIT, ROLLBACK, and CREATE TABLE with columns, keys,
 * AUTO_INCREMENT and literal defaults. */
const char *exec_world_run(struct exec_world *world, const char *text);
/* Like exec_world_run, with values for the statement's ? parameters. */
const char *exec_world_run_with(struct exec_world *world, const char *text,
                                const struct value *values, uint32_t count);

#endif
