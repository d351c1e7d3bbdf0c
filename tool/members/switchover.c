/* switchover.c: `tessera switchover`, which exchanges a primary and its standby (A2).
 *
 *     check --> let the standby catch up --> old: read-only --> wait for its last GTID
 *           --> new: stop following --> old: follow --> new: writable
 *
 * The command keeps no state of its own. It reads where a switch stands from the two servers, so
 * running it again finishes one that was interrupted.
 *
 *   (SWITCHOVER-1) At no time are both writable. The new primary becomes writable last, when it has
 *       every transaction that the old one has committed.
 *   (SWITCHOVER-2) A standby that has only followed has no GTIDs of its own. If it has some, for
 *       example from the load of a dump, the command names them and makes the old primary skip
 *       them. That is sound only while the standby is read-only, so it refuses one that is not.
 */
#include <stdio.h>
#include <unistd.h>

#include "binlog/format/gtid.h"
#include "io/log.h"
#include "io/memory.h"
#include "tool/link/sql_link.h"
#include "tool/tool.h"

#define LOOK_US 50000
enum { TIMEOUT_S_DEFAULT = 30 };
/* The columns of SHOW REPLICA STATUS. */
enum {
    IO_RUNNING = 10,
    SQL_RUNNING = 11,
    IO_ERROR = 35,
    SQL_ERROR = 37,
    SOURCE_UUID = 40,
    CHANNEL_NAME = 55,
    STATUS_COLUMN_COUNT
};

static const char usage[] =
    "tessera switchover PRIMARY STANDBY [options]\n"
    "\n"
    "Makes the standby writable without losing a transaction, and lets the old primary follow it.\n"
    "Each is a cluster or a MySQL server, given as HOST[:PORT],.. at which the other one can "
    "reach\n"
    "it. The standby must follow the primary, be read-only, and have a binlog. Writes fail for a\n"
    "moment, and your clients must then connect to the new primary. If the command is "
    "interrupted,\n"
    "run it again.";

/* The channel through which one side follows the other. */
struct following {
    bool exists, is_running;
    const char *name, *error;
};

struct side {
    const char *hosts;
    struct sql_servers servers;
    struct sql_link link;
    const char *uuid;
    bool is_tessera, has_binlog, is_read_only;
    struct following following;
};

struct switchover {
    struct arena arena;
    struct side old, new;
    struct sql_servers replica; /* Only its account is used. */
    const char *source_ca;
    uint64_t timeout_s;
};

/* ---- statements ---- */

static bool report(const struct side *side) {
    log_error("%s: %s", side->hosts, side->link.error);
    return false;
}

/* Returns the text as a string literal. The links have turned NO_BACKSLASH_ESCAPES off. */
static const char *quoted(struct switchover *work, const char *text) {
    struct buffer out = buffer_of(&work->arena);
    buffer_append_byte(&out, '\'');
    for (; *text != '\0'; text++) {
        if (*text == '\'' || *text == '\\') buffer_append_byte(&out, '\\');
        buffer_append_byte(&out, (uint8_t)*text);
    }
    buffer_append_byte(&out, '\'');
    return arena_text(&work->arena, buffer_slice(&out));
}

static bool run(struct side *side, const char *statement) {
    return sql_link_run(&side->link, slice_of_text(statement)) == STATUS_OK || report(side);
}

/* Runs a query of one row, and copies its fields. */
static bool select_row(struct switchover *work, struct side *side, const char *query,
                       const char **fields_out, uint32_t count) {
    struct slice fields[4];
    CHECK(count <= ARRAY_COUNT(fields));
    if (sql_link_query(&side->link, slice_of_text(query)) != STATUS_OK ||
        sql_link_next(&side->link, fields, count) != STATUS_OK)
        return report(side);
    for (uint32_t i = 0; i < count; i++) fields_out[i] = arena_text(&work->arena, fields[i]);
    return sql_link_next(&side->link, fields, count) == STATUS_END || report(side);
}

static bool side_open(struct switchover *work, struct side *side) {
    const char *fields[4];
    enum status status = STATUS_UNAVAILABLE;
    for (uint32_t i = 0; i < side->servers.count && status == STATUS_UNAVAILABLE; i++)
        status = sql_link_open(&side->link, &side->servers, i, (uint32_t)work->timeout_s + 30);
    if (status != STATUS_OK) return report(side);
    if (!run(side,
             arena_printf(&work->arena, "SET sql_mode = '', autocommit = 1, lock_wait_timeout = %u",
                          (unsigned)work->timeout_s)) ||
        !select_row(work, side, "SELECT @@server_uuid, @@version, @@log_bin, @@read_only", fields,
                    4))
        return false;
    side->uuid = fields[0];
    side->is_tessera = strstr(fields[1], "tessera") != NULL;
    side->has_binlog = strcmp(fields[2], "1") == 0;
    side->is_read_only = strcmp(fields[3], "1") == 0;
    return true;
}

/* Finds the channel that has connected to `source`, or else the one of that name. */
static bool read_following(struct switchover *work, struct side *side, const struct side *source,
                           const char *name) {
    struct slice fields[STATUS_COLUMN_COUNT];
    const struct slice yes = SLICE_LITERAL("Yes");
    enum status status = sql_link_query(&side->link, SLICE_LITERAL("SHOW REPLICA STATUS"));
    side->following = (struct following){.name = name, .error = ""};
    while (status == STATUS_OK &&
           (status = sql_link_next(&side->link, fields, STATUS_COLUMN_COUNT)) == STATUS_OK) {
        bool is_of_source = slice_equal(fields[SOURCE_UUID], slice_of_text(source->uuid));
        bool is_named = name != NULL && slice_equal(fields[CHANNEL_NAME], slice_of_text(name));
        if (!is_of_source && (!is_named || side->following.exists)) continue;
        side->following = (struct following){
            .exists = true,
            .is_running = is_of_source && slice_equal(fields[IO_RUNNING], yes) &&
                          slice_equal(fields[SQL_RUNNING], yes),
            .name = arena_text(&work->arena, fields[CHANNEL_NAME]),
            .error = arena_text(&work->arena,
                                fields[fields[SQL_ERROR].size > 0 ? SQL_ERROR : IO_ERROR])};
    }
    return status == STATUS_END || report(side);
}

static bool run_for_channel(struct switchover *work, struct side *side, const char *statement) {
    return run(side, arena_printf(&work->arena, "%s FOR CHANNEL %s", statement,
                                  quoted(work, side->following.name)));
}

/* ---- GTID sets ---- */

static const char *set_text(struct switchover *work, const struct gtid_set *set) {
    struct buffer text = buffer_of(&work->arena);
    gtid_set_print(set, &text);
    return arena_text(&work->arena, buffer_slice(&text));
}

static bool read_executed(struct switchover *work, struct side *side, struct gtid_set *set_out) {
    const char *text;
    if (!select_row(work, side, "SELECT @@GLOBAL.gtid_executed", &text, 1)) return false;
    if (gtid_set_parse(slice_of_text(text), &work->arena, set_out) == STATUS_OK) return true;
    log_error("%s: gtid_executed is not a GTID set", side->hosts);
    return false;
}

/* Waits until the standby has all that the primary has committed so far. */
static bool catch_up(struct switchover *work) {
    struct gtid_set wanted;
    const char *result;
    if (!read_executed(work, &work->old, &wanted) ||
        !select_row(work, &work->new,
                    arena_printf(&work->arena, "SELECT WAIT_FOR_EXECUTED_GTID_SET('%s', %u)",
                                 set_text(work, &wanted), (unsigned)work->timeout_s),
                    &result, 1))
        return false;
    if (strcmp(result, "0") == 0) return true;
    if (read_following(work, &work->new, &work->old, NULL))
        log_error("the standby has not caught up in %u s. %s", (unsigned)work->timeout_s,
                  work->new.following.is_running         ? "Repeat this with a longer --timeout."
                  : work->new.following.error[0] != '\0' ? work->new.following.error
                                                         : "Its channel is not running.");
    return false;
}

/* ---- the steps ---- */

/* A primary that this run has made read-only becomes writable again if the standby lags. */
static bool drain(struct switchover *work) {
    if (!catch_up(work)) return false;
    printf("the standby is close; making %s read-only\n", work->old.hosts);
    fflush(stdout);
    if (run(&work->old, "SET PERSIST super_read_only = ON") && catch_up(work)) return true;
    if (!work->old.is_read_only && sql_link_is_open(&work->old.link) &&
        run(&work->old, "SET PERSIST super_read_only = OFF, PERSIST read_only = OFF"))
        log_error("nothing was switched, and %s is writable again.", work->old.hosts);
    return false;
}

static bool configure_old(struct switchover *work) {
    const struct sql_address *first = &work->new.servers.addresses[0];
    bool takes_list = work->old.is_tessera && work->new.servers.count > 1;
    if (work->old.following.exists && !run_for_channel(work, &work->old, "STOP REPLICA"))
        return false;
    return run_for_channel(
        work, &work->old,
        arena_printf(
            &work->arena,
            "CHANGE REPLICATION SOURCE TO SOURCE_HOST = %s, SOURCE_PORT = %u, "
            "SOURCE_USER = %s, SOURCE_PASSWORD = %s, SOURCE_AUTO_POSITION = 1, "
            "SOURCE_SSL = 1, SOURCE_SSL_CA = %s, SOURCE_SSL_VERIFY_SERVER_CERT = %d, "
            "SOURCE_HEARTBEAT_PERIOD = 2, SOURCE_CONNECT_RETRY = 5, SOURCE_RETRY_COUNT = 0",
            quoted(work, takes_list ? work->new.hosts : first->name),
            takes_list ? 3306 : first->port, quoted(work, work->replica.user),
            quoted(work, work->replica.password), quoted(work, work->source_ca),
            work->source_ca[0] != '\0'));
}

static bool reverse(struct switchover *work) {
    struct gtid_set logged, executed;
    if (work->new.following.exists && !run_for_channel(work, &work->new, "STOP REPLICA"))
        return false;
    if (!read_executed(work, &work->new, &logged) || !read_executed(work, &work->old, &executed))
        return false;
    const struct gtid_set errant = gtid_set_subtract(&logged, &executed, &work->arena);
    if (errant.count > 0)
        log_warning("the standby has transactions of its own, which the old primary will skip: %s",
                    set_text(work, &errant));
    if (errant.count > 0 && /* SWITCHOVER-2 */
        !run(&work->old,
             arena_printf(&work->arena, "SET GLOBAL gtid_purged = '+%s'", set_text(work, &errant))))
        return false;
    return run_for_channel(work, &work->old, "START REPLICA") &&
           (!work->new.following.exists ||
            run_for_channel(work, &work->new, "RESET REPLICA ALL")) &&
           run(&work->new, "SET PERSIST super_read_only = OFF, PERSIST read_only = OFF");
}

static int await_following(struct switchover *work) {
    struct following *following = &work->old.following;
    const uint64_t until_us = clock_monotonic_us() + work->timeout_s * 1000000;
    while (read_following(work, &work->old, &work->new, following->name) &&
           !following->is_running && following->error[0] == '\0' && clock_monotonic_us() < until_us)
        usleep(LOOK_US);
    if (following->is_running) {
        printf("%s is read-only and follows it\n", work->old.hosts);
        return 0;
    }
    log_error("%s is read-only, but does not follow the new primary yet. See its SHOW REPLICA "
              "STATUS. %s",
              work->old.hosts, following->error);
    return EXIT_DEGRADED;
}

static const char *obstacle(const struct switchover *work) {
    const struct side *old = &work->old, *new = &work->new;
    if (strcmp(old->uuid, new->uuid) == 0) return "the two addresses are of the same server";
    if (!new->has_binlog) return "the standby has no binlog. Run `tessera binlog on` there";
    /* An interrupted switch may have removed the standby's channel already. */
    if (!new->following.exists && !(old->is_read_only && old->following.exists))
        return "the standby does not follow the primary";
    if (new->following.exists && !new->is_read_only)
        return "the standby is writable, so it may have changes of its own. If it has none, "
               "SET GLOBAL super_read_only = ON there";
    return NULL;
}

static int switch_over(struct switchover *work, const char *channel) {
    if (!side_open(work, &work->old) || !side_open(work, &work->new) ||
        !read_following(work, &work->new, &work->old, NULL) ||
        !read_following(work, &work->old, &work->new, channel))
        return 1;
    if (obstacle(work) != NULL) {
        log_error("%s.", obstacle(work));
        return 1;
    }
    if (work->new.is_read_only && !(configure_old(work) && drain(work) && reverse(work))) return 1;
    printf("%s is the primary now, and is writable\n", work->new.hosts);
    return await_following(work);
}

/* ---- options ---- */

static bool find_servers(struct switchover *work, struct sql_options own,
                         struct sql_options replica, const char *const *words) {
    struct side *sides[] = {&work->old, &work->new};
    for (size_t i = 0; i < ARRAY_COUNT(sides); i++) {
        sides[i]->hosts = own.hosts = arena_text(&work->arena, slice_of_text(words[i]));
        if (!sql_servers_find(&own, &sides[i]->servers)) return false;
    }
    replica.hosts = own.hosts;
    return sql_servers_find(replica.user == NULL && replica.password_file == NULL ? &own : &replica,
                            &work->replica);
}

static int run_command(struct switchover *work, int argument_count, char **arguments) {
    struct sql_options own = {0}, replica = {0};
    char *channel = NULL, *source_ca = NULL;
    const char *words[2];
    const struct setting settings[] = {
        tool_text_setting("user", &own.user, "NAME",
                          "An administrator on both. The default is root."),
        tool_text_setting("password-file", &own.password_file, "FILE",
                          "A file whose first line is that account's password."),
        tool_text_setting("ssl-ca", &own.ca_file, "FILE",
                          "Require TLS with a certificate that this CA has signed."),
        tool_text_setting("replica-user", &replica.user, "NAME",
                          "The account with which the old primary follows. The default is --user."),
        tool_text_setting("replica-password-file", &replica.password_file, "FILE",
                          "A file whose first line is that account's password."),
        tool_text_setting("replica-ssl-ca", &source_ca, "PATH",
                          "A file on the old primary's hosts with the CA of the new primary."),
        tool_text_setting(
            "channel", &channel, "NAME",
            "The name of a new channel on the old primary. The default is switchover."),
        {.name = "timeout",
         .kind = SETTING_NUMBER,
         .value = &work->timeout_s,
         .least = 1,
         .greatest = 86400,
         .what = "SECONDS",
         .help = "How long the standby may take to catch up. The default is 30."}};
    struct program_options program = {.name = "tessera switchover",
                                      .group = "switchover",
                                      .usage = usage,
                                      .settings = settings,
                                      .setting_count = ARRAY_COUNT(settings),
                                      .words = words,
                                      .word_count_max = ARRAY_COUNT(words)};
    const enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    int exit_status = outcome == SETTING_SHOWN ? 0 : 1;
    work->source_ca = source_ca != NULL ? source_ca : "";
    if (outcome == SETTING_RUN && program.word_count != ARRAY_COUNT(words))
        log_error("name the primary and the standby. See `tessera switchover --help`.");
    else if (outcome == SETTING_RUN && find_servers(work, own, replica, words))
        exit_status = switch_over(work, channel != NULL ? channel : "switchover");
    setting_close(&program);
    return exit_status;
}

int tool_switchover(int argument_count, char **arguments) {
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    struct switchover *work = arena_new(&arena, struct switchover);
    work->timeout_s = TIMEOUT_S_DEFAULT;
    arena_open(&work->arena, &heap.source, 0);
    const int exit_status = run_command(work, argument_count, arguments);
    sql_link_close(&work->old.link);
    sql_link_close(&work->new.link);
    arena_close(&work->arena);
    arena_close(&arena);
    heap_close(&heap);
    return exit_status;
}
