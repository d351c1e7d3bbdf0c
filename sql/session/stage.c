/* stage.c: the stage and the progress of a session's schema change. */
#include "sql/session/stage.h"

#include "sql/session/session.h"

static const struct {
    const char *state, *instrument;
} names[STAGE_COUNT] = {
    [STAGE_NONE] = {"executing", "stage/sql/executing"},
    [STAGE_ALTER] = {"altering table", "stage/sql/altering table"},
    [STAGE_BUILD_INDEX] = {"altering table", "stage/innodb/alter table (insert)"},
    [STAGE_VALIDATE] = {"altering table", "stage/innodb/alter table (read PK and internal sort)"},
    [STAGE_COPY] = {"copy to tmp table", "stage/sql/copy to tmp table"},
    [STAGE_COMMIT] = {"committing alter table to storage engine",
                      "stage/sql/committing alter table to storage engine"},
};

const char *stage_state(enum stage_kind kind) { return names[kind].state; }
const char *stage_instrument(enum stage_kind kind) { return names[kind].instrument; }

void session_stage_open(struct session *session) {
    session->stage = arena_new(&session->arena, struct session_stage);
}

void session_stage_begin(struct session *session, enum stage_kind kind,
                         const struct table_definition *table) {
    struct session_stage *stage = session->stage;
    *stage = (struct session_stage){.kind = kind,
                                    .serial = stage->serial + 1,
                                    .since_wall_us = session->server->wall_us,
                                    .table_id = stage->kind == STAGE_NONE ? 0 : stage->table_id,
                                    .report = stage->report};
    if (table == NULL) return;
    stage->table_id = table->id;
    stage->table_version = table->schema_version;
    stage->pass_count = kind != STAGE_ALTER && kind != STAGE_COMMIT;
}

void session_stage_begin_alter(struct session *session, const struct table_definition *wanted) {
    uint32_t pass_count = 0;
    /* The shards backfill every new index. For a UNIQUE or GLOBAL one, this daemon then reads the
     * rows again to fill the index table. */
    for (uint32_t i = 1; i < wanted->index_count; i++)
        if (wanted->indexes[i].id == 0) pass_count += index_has_table(&wanted->indexes[i]) ? 2 : 1;
    session_stage_begin(session, pass_count > 0 ? STAGE_BUILD_INDEX : STAGE_ALTER, wanted);
    session->stage->pass_count = pass_count;
}

void session_stage_add(struct session *session, uint64_t row_count) {
    session->stage->rows_done += row_count;
}

void session_stage_end(struct session *session) { session->stage->kind = STAGE_NONE; }
