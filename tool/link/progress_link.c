/* progress_link.c: calls mysql.tessera_report_progress. */
#include "tool/link/progress_link.h"

#include <inttypes.h>

#include "io/log.h"
#include "io/loop.h"
#include "io/memory.h"
#include "row/mysql_error.h"

enum { TIMEOUT_S = 1 };

static struct slice report_statement(const struct progress_link *progress, uint64_t done,
                                     uint64_t total, struct arena *arena) {
    const char *const texts[] = {progress->kind, progress->target, progress->step, progress->unit};
    struct buffer out = buffer_of(arena);
    buffer_printf(&out, "CALL mysql.tessera_report_progress(");
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        sql_put_bytes(&out, slice_of_text(texts[i]));
        buffer_printf(&out, ", ");
    }
    buffer_printf(&out, "%" PRIu64 ", %" PRIu64 ", %" PRIu64 ", %" PRIu64 ")", done, total,
                  done - MIN(done, progress->done_before),
                  clock_monotonic_us() - progress->began_us);
    return buffer_slice(&out);
}

bool progress_link_report(struct progress_link *progress, uint64_t done, uint64_t total,
                          struct arena *arena) {
    struct sql_link *link = &progress->link;
    if (progress->is_refused) return true;
    if (!sql_link_is_open(link) &&
        sql_link_open(link, progress->servers, progress->server++ % progress->servers->count,
                      TIMEOUT_S) != STATUS_OK)
        return true;
    const struct arena_mark mark = arena_mark(arena);
    const enum status status = sql_link_run(link, report_statement(progress, done, total, arena));
    arena_release(arena, &mark);
    if (status != STATUS_ABORTED) return true;
    /* Any other error comes from an older server, or from an account that may not report. */
    const bool is_cancelled = link->error_number == ER_QUERY_INTERRUPTED;
    progress->is_refused = true;
    sql_link_close(link);
    if (is_cancelled) log_error("the %s was cancelled by KILL QUERY.", progress->kind);
    return !is_cancelled;
}

void progress_link_close(struct progress_link *progress, enum status outcome) {
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    progress->step = arena_printf(&arena, "%s has %s", progress->step,
                                  outcome == STATUS_OK ? "finished" : "failed");
    (void)progress_link_report(progress, 0, 0, &arena);
    sql_link_close(&progress->link);
    progress->step = NULL;
    arena_close(&arena);
    heap_close(&heap);
}
