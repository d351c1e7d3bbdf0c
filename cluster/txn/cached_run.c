/* cached_run.c: runs a pushed-down program on cached rows. */
#include "cluster/txn/cached_run.h"

#include "base/work_budget.h"
#include "cluster/cluster_private.h"
#include "cluster/txn/txn.h"
#include "row/program/program.h"

enum status cached_run_open(struct cached_run *run, struct txn *txn,
                            const struct cached_program *program, struct arena *arena) {
    *run = (struct cached_run){.table = program->table, .expiry = program->expiry};
    if (program->bytes.size == 0) return STATUS_OK;
    if (program->parameters.size > txn->cluster->options.row_bytes_max) return STATUS_TOO_LARGE;
    struct program *opened;
    enum status status = program_open(program->bytes, program->table->layout, arena, &opened);
    if (status != STATUS_OK) return status;
    run->program = opened;
    status = program_start_encoded(opened, program->parameters, arena, &run->run);
    if (status == STATUS_OK) program_work(run->run)->limit = STEP_WORK_MAX;
    return status;
}

enum status cached_run_filter(const struct cached_run *run, struct slice row, bool *accepts_out) {
    *accepts_out = row.size > 0 && !expiry_rejects(&run->expiry, run->table->layout, row);
    if (!*accepts_out || run->program == NULL || !program_has_filter(run->program))
        return STATUS_OK;
    return program_accepts(run->run, row, accepts_out);
}
