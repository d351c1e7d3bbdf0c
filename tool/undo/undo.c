/* undo.c: `tessera undo`, which lists the recent risky changes and takes one back (H4, H5).
 *
 * The server decides what an account may see and undo. Other accounts have chosen the names and
 * statements in its answers, so each is printed by report_line, which escapes control characters.
 *
 *   (TOOL-UNDO-1) The dry run of a transaction's undo is the undo itself, rolled back. It releases
 *       its locks before the question, so a user who walks away blocks no client.
 *   (TOOL-UNDO-2) The real undo has an explicit COMMIT, so an interrupted command changes nothing.
 */
#include <pthread.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/grow.h"
#include "io/log.h"
#include "io/loop.h"
#include "io/memory.h"
#include "row/mysql_error.h"
#include "tool/compare/compare.h"
#include "tool/link/query.h"
#include "tool/tool.h"

#define TRANSACTION_UNDO "FLASHBACK TRANSACTION "
#define CHANGES                                                                                    \
    "SELECT id, LEFT(time, 19), account, tables, row_count, statement, `undo`, time "              \
    "FROM tessera.recent_changes"
#define ROWS_DONE                                                                                  \
    "(SELECT CONCAT(done, ' of ', total, ' ', unit) FROM tessera.operations WHERE connection_id "  \
    "= p.id LIMIT 1)"
enum change_column { ID, TIME, ACCOUNT, TABLES, ROWS, STATEMENT, UNDO, EXACT_TIME, COLUMN_COUNT };
enum { LIMIT_DEFAULT = 10, PROGRESS_EVERY_S = 1 };

static const char usage[] =
    "tessera undo [ID] [options]\n\n"
    "Without an ID, lists the recent schema changes and the transactions that have updated or\n"
    "deleted many rows. With an ID, shows what undoing that change would do, asks, and undoes it.\n"
    "All later changes stay.";

struct undo {
    struct sql_servers servers;
    struct query_link link, watcher; /* The second one asks for the progress of the first. */
    const char *connection_id;
    bool sees_operations; /* The account may read tessera.operations, which counts the rows. */
    char *new_name;       /* The value of --as, or NULL. */
    uint64_t limit;
    bool is_confirmed, is_dry_run, skips_conflicts;
    /* The statement that a thread is running on `link`, and its result. */
    const char *statement;
    enum status status;
};

/* ---- the list ---- */

static void change_print(struct arena *arena, const char *const *change) {
    const bool has_rows = strcmp(change[ROWS], "0") != 0;
    report_line(arena_printf(arena, "%-6s %s  %s", change[ID], change[TIME], change[STATEMENT]));
    report_line(arena_printf(arena, "       by %s%s%s%s%s", change[ACCOUNT],
                             has_rows ? arena_printf(arena, ", %s rows", change[ROWS]) : "",
                             change[TABLES][0] != '\0' ? " in " : "", change[TABLES],
                             change[UNDO][0] == '\0' ? " (no undo)" : ""));
}

static bool changes_list(struct undo *undo) {
    struct query_result rows = {.column_count = COLUMN_COUNT};
    if (!query_fetch(&undo->link, &rows, CHANGES " ORDER BY id DESC LIMIT %lu",
                     (unsigned long)undo->limit))
        return false;
    const char *window;
    if (!query_value(&undo->link, &window, "SELECT @@tessera_history_seconds")) return false;
    if (strcmp(window, "0") == 0) {
        printf("The history is off, because tessera_history_seconds is 0.\n");
        return true;
    }
    if (rows.count == 0) {
        printf("The history has no risky change that this account may see.\n");
    } else {
        printf("ID     TIME                 CHANGE\n");
        for (uint32_t i = rows.count; i-- > 0;)
            change_print(undo->link.arena, &rows.cells[i * COLUMN_COUNT]);
        printf("\n`tessera undo ID` shows what an undo would do, and asks.\n");
    }
    printf("Small changes are not listed. Read their rows with AS OF TIMESTAMP.\n");
    return true;
}

/* ---- running a statement ---- */

static void *statement_main(void *context) {
    struct undo *undo = context;
    undo->status = sql_link_run(&undo->link.link, slice_of_text(undo->statement));
    return NULL;
}

/* The progress is optional, so a second connection that fails ends only the reports. */
static void progress_print(struct undo *undo, uint64_t began_us) {
    struct query_link *watcher = &undo->watcher;
    const char *state = "";
    if (watcher->servers == NULL) return;
    if (!sql_link_is_open(&watcher->link) && query_open(watcher, 0))
        undo->sees_operations =
            sql_link_run(&watcher->link, SLICE_LITERAL("TABLE tessera.operations")) == STATUS_OK;
    if (!sql_link_is_open(&watcher->link) ||
        !query_value(watcher, &state,
                     "SELECT IF(state LIKE '%% rows', state, CONCAT_WS(', ', state, %s)) "
                     "FROM information_schema.processlist AS p WHERE id = %s",
                     undo->sees_operations ? ROWS_DONE : "NULL",
                     query_string(watcher->arena, undo->connection_id)))
        watcher->servers = NULL;
    if (state[0] == '\0') return;
    report_line(arena_printf(watcher->arena, "  %lu s: %s",
                             (unsigned long)((clock_monotonic_us() - began_us) / 1000000), state));
}

/* Runs a statement, and prints its progress. After a failure, the link has the error. */
static bool statement_run(struct undo *undo, const char *statement, uint64_t *row_count_out) {
    const uint64_t began_us = clock_monotonic_us();
    pthread_t thread;
    undo->statement = statement;
    if (pthread_create(&thread, NULL, statement_main, undo) != 0) die_no_thread("a statement");
    for (struct timespec due;; progress_print(undo, began_us)) {
        clock_gettime(CLOCK_REALTIME, &due);
        due.tv_sec += PROGRESS_EVERY_S;
        if (pthread_timedjoin_np(thread, NULL, &due) == 0) break;
    }
    if (undo->status == STATUS_OK) *row_count_out = sql_link_affected_rows(&undo->link.link);
    return undo->status == STATUS_OK;
}

static bool warnings_print(struct undo *undo) {
    struct query_link *link = &undo->link;
    struct query_result warnings = {.column_count = 3};
    if (!query_fetch(link, &warnings, "SHOW WARNINGS")) return false;
    for (uint32_t i = 0; i < warnings.count; i++)
        report_line(arena_printf(link->arena, "%s: %s", query_cell(&warnings, i, 0),
                                 query_cell(&warnings, i, 2)));
    return true;
}

/* An answer from a pipe does not count. */
static bool user_agrees(void) {
    char answer[16] = "";
    if (!isatty(STDIN_FILENO)) {
        printf("Nothing was changed. To go on, run the command again with --yes.\n");
        return false;
    }
    printf("Type yes to go on, or press Enter to stop: ");
    fflush(stdout);
    if (fgets(answer, sizeof answer, stdin) != NULL && strcmp(answer, "yes\n") == 0) return true;
    printf("Nothing was changed.\n");
    return false;
}

/* ---- the two kinds of undo ---- */

/* Runs the undo in a transaction, which `end` commits or rolls back (TOOL-UNDO-1, TOOL-UNDO-2). */
static bool transaction_try(struct undo *undo, const char *statement, const char *end,
                            uint64_t *row_count_out) {
    if (!query_execute(&undo->link, "BEGIN")) return false;
    if (statement_run(undo, statement, row_count_out))
        return warnings_print(undo) && query_execute(&undo->link, "%s", end);
    log_error("%s", undo->link.link.error);
    const bool is_conflict = undo->link.link.error_number == ER_CHECKREAD;
    printf("Nothing was changed.%s\n",
           is_conflict ? " --skip-conflicts leaves those rows, and restores the others." : "");
    return false;
}

static bool transaction_undo(struct undo *undo, const char *const *change) {
    const char *statement = arena_printf(undo->link.arena, "%s%s", change[UNDO],
                                         undo->skips_conflicts ? " SKIP CONFLICTS" : "");
    uint64_t row_count;
    if (undo->new_name != NULL) {
        log_error("--as is only for a dropped or truncated table, or a dropped database.");
        return false;
    }
    if (undo->is_dry_run || !undo->is_confirmed) {
        if (!transaction_try(undo, statement, "ROLLBACK", &row_count)) return false;
        printf("The undo would change %lu rows.\n", (unsigned long)row_count);
        if (undo->is_dry_run) return true;
        if (!user_agrees()) return false;
    }
    if (!transaction_try(undo, statement, "COMMIT", &row_count)) return false;
    printf("Change %s is undone: %lu rows.\n", change[ID], (unsigned long)row_count);
    return true;
}

/* Returns the length of the text before its first `wanted` outside backticks, or before its end. */
static size_t unquoted_span(const char *text, char wanted) {
    size_t size = 0;
    for (bool is_quoted = false; text[size] != '\0' && (is_quoted || text[size] != wanted); size++)
        is_quoted ^= text[size] == '`';
    return size;
}

/* A table keeps its database. */
static const char *statement_rename(struct arena *arena, const char *statement, const char *name) {
    const char *database = statement + strcspn(statement, "`");
    const size_t size = unquoted_span(database, '.');
    return arena_printf(arena, "%s TO %.*s%s", statement, database[size] == '.' ? (int)size + 1 : 0,
                        database, query_name(arena, name));
}

/* Runs the statements in any order that works, because a child table needs its parent first. */
static bool statements_run(struct undo *undo, const char **statements, uint32_t count) {
    const struct sql_link *link = &undo->link.link;
    uint64_t row_count;
    for (uint32_t next = 0; count > 0;) {
        if (statement_run(undo, statements[next], &row_count)) {
            if (!warnings_print(undo)) return false;
            statements[next] = statements[--count];
            next = 0;
        } else if (link->error_number != ER_FK_CANNOT_OPEN_PARENT || ++next == count) {
            log_error("%s", link->error);
            for (uint32_t i = 0; i < count; i++)
                report_line(arena_printf(undo->link.arena, "Not done: %s", statements[i]));
            return false;
        }
    }
    return true;
}

/* The undo of a DROP TABLE has one statement for each of its tables. */
static bool drop_undo(struct undo *undo, const char *const *change) {
    struct arena *arena = undo->link.arena;
    const char **statements = NULL;
    uint32_t count = 0, capacity = 0;
    for (const char *rest = change[UNDO]; *rest != '\0'; rest += strspn(rest, "; ")) {
        const size_t size = unquoted_span(rest, ';');
        statements = array_grow(arena, statements, count, &capacity, sizeof *statements);
        statements[count++] = arena_text(arena, slice_of(rest, size));
        rest += size;
    }
    if (undo->new_name != NULL && count != 1) {
        log_error("--as needs a change of one table. Run FLASHBACK TABLE .. TO for each instead.");
        return false;
    }
    if (undo->new_name != NULL)
        statements[0] = statement_rename(arena, statements[0], undo->new_name);
    for (uint32_t i = 0; i < count; i++)
        report_line(arena_printf(arena, "The undo runs %s", statements[i]));
    if (undo->is_dry_run) return true;
    if (!undo->is_confirmed && !user_agrees()) return false;
    if (statements_run(undo, statements, count)) {
        printf("Change %s is undone.\n", change[ID]);
        return true;
    }
    const uint32_t error = undo->link.link.error_number;
    if (count == 1 && (error == ER_TABLE_EXISTS_ERROR || error == ER_DB_CREATE_EXISTS))
        printf("--as NAME brings it back under another name.\n");
    return false;
}

static bool change_undo(struct undo *undo, const char *id) {
    struct query_link *link = &undo->link;
    struct query_result rows = {.column_count = COLUMN_COUNT};
    if (!query_fetch(link, &rows, CHANGES " WHERE id = %s", id) ||
        !query_value(link, &undo->connection_id, "SELECT CONNECTION_ID()"))
        return false;
    if (rows.count == 0) {
        log_error("the history has no change %s that this account may see. `tessera undo` lists "
                  "the changes.",
                  id);
        return false;
    }
    const char *const *change = rows.cells;
    change_print(link->arena, change);
    if (change[UNDO][0] == '\0') {
        log_error("no statement undoes change %s. Read or clone its tables as they were before it, "
                  "with AS OF TIMESTAMP '%s'.",
                  id, change[EXACT_TIME]);
        return false;
    }
    return strncmp(change[UNDO], TRANSACTION_UNDO, strlen(TRANSACTION_UNDO)) == 0
               ? transaction_undo(undo, change)
               : drop_undo(undo, change);
}

/* ---- the command ---- */

/* `id` is NULL for the list. */
static bool undo_run(struct undo *undo, const struct sql_options *options, const char *id) {
    if (id != NULL && (id[0] == '\0' || id[strspn(id, "0123456789")] != '\0')) {
        log_error("%s is not the ID of a change. `tessera undo` lists the changes.", id);
        return false;
    }
    if (id == NULL && (undo->is_confirmed || undo->is_dry_run || undo->skips_conflicts ||
                       undo->new_name != NULL)) {
        log_error("name the ID of the change to undo. `tessera undo` lists the changes.");
        return false;
    }
    setvbuf(stdout, NULL, _IOLBF, 0); /* The errors on stderr must come in order. */
    /* The user will type the times into AS OF, in a session that has the default time zone. */
    if (!sql_servers_find(options, &undo->servers) || !query_open(&undo->link, 0) ||
        !query_execute(&undo->link, "SET time_zone = DEFAULT"))
        return false;
    return id == NULL ? changes_list(undo) : change_undo(undo, id);
}

static int undo_command(struct undo *undo, int argument_count, char **arguments) {
    struct sql_options options = {0};
    const char *id = NULL;
    struct setting settings[] = {
        [SQL_SETTING_COUNT] =
            tool_flag_setting("dry-run", &undo->is_dry_run, "Only show what the undo would do."),
        tool_flag_setting("yes", &undo->is_confirmed, "Undo at once, without asking."),
        tool_flag_setting("skip-conflicts", &undo->skips_conflicts,
                          "Leave the rows that have changed since, and restore the others."),
        tool_text_setting("as", &undo->new_name, "NAME",
                          "Bring a table or a database back under this name."),
        {.name = "limit",
         .kind = SETTING_NUMBER,
         .value = &undo->limit,
         .least = 1,
         .greatest = 1000,
         .what = "NUMBER",
         .help = "How many of the newest changes to list. The default is 10."}};
    sql_options_settings(&options, settings);
    struct program_options program = {.name = "tessera undo",
                                      .group = "undo",
                                      .usage = usage,
                                      .settings = settings,
                                      .setting_count = ARRAY_COUNT(settings),
                                      .words = &id,
                                      .word_count_max = 1};
    const enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    const bool is_done =
        outcome == SETTING_SHOWN || (outcome == SETTING_RUN && undo_run(undo, &options, id));
    setting_close(&program);
    return is_done ? 0 : 1;
}

int tool_undo(int argument_count, char **arguments) {
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    struct undo *undo = arena_new(&arena, struct undo);
    undo->limit = LIMIT_DEFAULT;
    undo->link = undo->watcher =
        (struct query_link){.servers = &undo->servers, .name = "the cluster", .arena = &arena};
    const int exit_status = undo_command(undo, argument_count, arguments);
    sql_link_close(&undo->link.link);
    sql_link_close(&undo->watcher.link);
    arena_close(&arena);
    heap_close(&heap);
    return exit_status;
}
