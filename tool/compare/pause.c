/* pause.c: FLUSH TABLES WITH READ LOCK on a server that an application is using.
 *
 *   (PAUSE-1) MySQL is not asked for the lock while a long statement runs. The flush would block
 *       every later user of that statement's tables until it ends, even after the request for the
 *       lock has timed out. A cluster's lock does not wait for readers, and backs off by itself.
 *   (PAUSE-2) The server itself ends the lock of a command that hangs, through wait_timeout.
 *   (PAUSE-3) Repeated attempts take at most a tenth of the application's time.
 */
#include "tool/compare/pause.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "io/log.h"
#include "io/loop.h"
#include "row/mysql_error.h"

enum { POLL_US = 40000, SILENT_POLLS = 75, YOUNG_US = 100000, REST_FACTOR = 9 };

struct setting pause_setting(uint64_t *value) {
    return (struct setting){.name = "max-pause",
                            .kind = SETTING_NUMBER,
                            .value = value,
                            .least = 1,
                            .greatest = 60000,
                            .what = "MS",
                            .help = "Hold back commits this long for a replica to catch up."};
}

/* Returns OK if no table is in use, or if all statements are young, and otherwise BUSY (PAUSE-1).
 * TIME counts the changes of the clock's second, so early in a second, 0 means a young statement.
 * An account without PROCESS sees no statements, and so waits until no table is in use. */
static enum status mysql_check_calm(struct query_link *link) {
    const struct arena_mark mark = arena_mark(link->arena);
    const char *used, *are_young = "1";
    if (!query_value(link, &used, "SHOW OPEN TABLES WHERE In_use > 0") ||
        (used[0] != '\0' &&
         !query_value(link, &are_young,
                      "SELECT MAX(time) <= 0 AND MICROSECOND(NOW(6)) < %d FROM "
                      "information_schema.processlist WHERE info IS NOT NULL AND "
                      "id <> CONNECTION_ID() AND (state <> 'User lock' OR info LIKE '%%FROM%%')",
                      YOUNG_US)))
        return STATUS_INVALID;
    const bool is_calm = are_young[0] == '1';
    arena_release(link->arena, &mark);
    return is_calm ? STATUS_OK : STATUS_BUSY;
}

/* Both timeouts count whole seconds. */
static uint64_t idle_s_max(const struct pause *pause) {
    return (pause->duration_us_max + 1500000 - 1) / 1000000;
}

static enum status pause_try(struct pause *pause) {
    static const char lock[] = "FLUSH NO_WRITE_TO_BINLOG TABLES WITH READ LOCK";
    struct query_link *link = pause->link;
    if (clock_monotonic_us() < pause->rests_until_us) return STATUS_BUSY;
    const enum status status = link->is_tessera ? STATUS_OK : mysql_check_calm(link);
    if (status != STATUS_OK) return status;
    if (!query_execute(link,
                       "SET @idle_s = @@wait_timeout, lock_wait_timeout = %" PRIu64
                       ", wait_timeout = %" PRIu64,
                       idle_s_max(pause), idle_s_max(pause)))
        return STATUS_INVALID;
    pause->began_us = clock_monotonic_us();
    if (sql_link_run(&link->link, SLICE_LITERAL(lock)) == STATUS_OK) return STATUS_OK;
    if (link->link.error_number == ER_LOCK_WAIT_TIMEOUT) return pause_end(pause, STATUS_BUSY);
    (void)query_report(link, lock);
    return pause_end(pause, STATUS_INVALID);
}

bool pause_begin(struct pause *pause) {
    const struct query_link *link = pause->link;
    for (uint64_t poll = 0; clock_monotonic_us() < pause->until_us; poll++) {
        const enum status status = pause_try(pause);
        if (status != STATUS_BUSY) return status == STATUS_OK;
        if (poll == SILENT_POLLS)
            printf("  waiting for a moment without long statements on %s\n", link->name);
        usleep(POLL_US);
    }
    log_error("found no moment for a short pause of the commits on %s%s", link->name,
              link->is_tessera ? "" : ". If no long statement runs, the account needs PROCESS.");
    return false;
}

enum status pause_end(struct pause *pause, enum status outcome) {
    static const char reset[] = "SET lock_wait_timeout = DEFAULT, wait_timeout = @idle_s";
    struct query_link *link = pause->link;
    const bool has_lasted =
        sql_link_is_open(&link->link) &&
        sql_link_run(&link->link, SLICE_LITERAL("UNLOCK TABLES")) == STATUS_OK &&
        sql_link_run(&link->link, SLICE_LITERAL(reset)) == STATUS_OK;
    const uint64_t now_us = clock_monotonic_us();
    /* A command that was suspended has not held the lock for all that time. */
    const uint64_t held_us = MIN(now_us - pause->began_us, 2 * idle_s_max(pause) * 1000000);
    pause->rests_until_us = now_us + REST_FACTOR * held_us; /* PAUSE-3 */
    if (has_lasted) return outcome;
    printf("note: %s has ended the pause of its commits, so it is tried again\n", link->name);
    sql_link_close(&link->link);
    return query_open(link, 0) ? STATUS_BUSY : STATUS_INVALID;
}
