/* stage.c: the stage and the progress of a session's schema change. */
#include "sql/session/stage.h"

#include "sql/session/session.h"
#include "sql/session/workload_log.h"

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
    [STAGE_UNDO] = {"undoing", "stage/tessera/undoing"},
};

const char *stage_state(enum stage_kind kind) { return names[kind].state; }
const char *stage_instrument(enum stage_kind kind) { return names[kind].instrument; }

void session_stage_open(struct session *session) {
    session->stage = arena_new(&session->arena, struct session_stage);
}

static uint64_t report_began_us(const struct progress_report *report) {
    return report->wall_us - MIN(report->wall_us, report->elapsed_us);
}

/* The step of a client's last report ends with "has finished" or "has failed". */
static bool report_is_last(const struct progress_report *report) {
    return strstr(report->step, " has f") != NULL;
}

static void report_log(struct session *session, const char *change, struct workload_event event) {
    static const char *const kinds[] = {"backup", "restore", "import"};
    const struct progress_report *report = session->stage->report;
    event.kind = "operation";
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        if (strcmp(report->kind, kinds[i]) == 0) event.kind = kinds[i];
    event.account = session->identity->current_user;
    event.text = slice_of_text(arena_printf(&session->arena, "%s of %s: %s%s", report->kind,
                                            report->target, report->step, change));
    workload_log_add_event(session->server->workload, &event);
}

void session_stage_note_report(struct session *session) {
    const struct progress_report *report = session->stage->report;
    if (!report_is_last(report))
        report_log(session, " has begun",
                   (struct workload_event){.wall_us = report_began_us(report)});
}

void session_stage_close(struct session *session) {
    const struct progress_report *report = session->stage->report;
    const uint64_t wall_us = session->server->wall_us;
    if (report == NULL) return;
    const char *change = report->is_cancelled     ? " was cancelled"
                         : report_is_last(report) ? ""
                                                  : " has stopped reporting";
    report_log(
        session, change,
        (struct workload_event){.wall_us = wall_us,
                                .duration_us = wall_us - MIN(wall_us, report_began_us(report)),
                                .has_failed = strstr(report->step, " has finished") == NULL});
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
