/* constraint.c: adding a CHECK or FOREIGN KEY constraint while writes continue.
 *
 * A new constraint passes through the states below as part of an ALTER job (job.c). New writes are
 * checked against an unproven constraint (V12), but the existing rows are not validated yet. An
 * unused foreign key is on a new column in which all rows are NULL. A trusted constraint needs no
 * validation. meta/README.md explains why no violating row can remain.
 *
 *     its index   write-only      built                                             public
 *     unproven    absent     -->  unproven --(two waits, then validation)---------> public
 *     unused      absent     -->  unused   ---------------------------------------> public
 *     trusted     absent     -----------------------------------------------------> public
 *
 *   (CONSTRAINT-1) No statement has to search for child rows before their index is complete.
 *   (CONSTRAINT-2) Shards know nothing about constraints. A step that changes only constraints is
 *       not sent to the shards, so it waits for no transaction and blocks no writer.
 *   (CONSTRAINT-3) When no statement uses the previous schema version any more, the controller
 *       waits for the open transactions that have written to the table or its parents. It then
 *       waits a second time in the same way. Only then does the requesting SQL daemon validate the
 *       rows.
 */
#include "meta/core/context.h"
#include "meta/job/job.h"
#include "meta/state/physical_table.h"

/* How many times the controller waits for the open transactions that have written to a table,
 * before the rows are validated against a new constraint (CONSTRAINT-3). */
#define AWAIT_ROUNDS 2

static struct slice bytes_of_rest(const struct table_definition *definition, struct arena *arena) {
    struct table_definition rest = physical_for_shards(definition, arena);
    rest.schema_version = 0;
    rest.check_count = rest.foreign_key_count = 0;
    return definition_bytes_of(&rest, arena);
}

bool constraints_step_alone(const struct table_definition *before,
                            const struct table_definition *after, struct arena *arena) {
    return table_has_pending_constraints(before) != table_has_pending_constraints(after) &&
           slice_equal(bytes_of_rest(before, arena), bytes_of_rest(after, arena));
}

/* ---- waiting for older transactions (CONSTRAINT-3) ---- */

void job_await_writers(struct running_job *running, const struct table_definition *definition,
                       uint16_t round) {
    struct physical_table physical = {0};
    while (table_next_physical(definition, &physical)) {
        const struct schema_item item = {.change = SCHEMA_AWAIT,
                                         .table_id = (uint32_t)physical.id,
                                         .version = running->job.version,
                                         .index_id = round};
        if (physical.index == 0) run_add(&running->run, &item);
    }
}

static void await_begin(struct controller *controller, struct running_job *running,
                        const struct table_definition *current, uint16_t round,
                        struct arena *arena) {
    /* Ask every shard, because a parent table may be stored on other shards than its child. */
    run_begin(controller, &running->run, RUN_TO_ALL);
    job_await_writers(running, current, round);
    for (uint32_t i = 0; i < current->foreign_key_count; i++) {
        const struct foreign_key_definition *foreign_key = &current->foreign_keys[i];
        const struct meta_table *parent = dictionary_table(
            &controller->state.dictionary, foreign_key->database, foreign_key->table);
        if (foreign_key->state == CONSTRAINT_UNVALIDATED && parent != NULL)
            job_await_writers(running, meta_table_definition(parent, arena), round);
    }
}

bool constraints_await(struct controller *controller, struct running_job *running,
                       const struct table_definition *current, struct arena *arena) {
    const struct schema_run *run = &running->run;
    if (run->is_active && !run_is_done(run)) return false;
    uint16_t round = run->is_active ? run->items[0].index_id : 0;
    if (round == AWAIT_ROUNDS) return true;
    await_begin(controller, running, current, round + 1, arena);
    return false;
}
