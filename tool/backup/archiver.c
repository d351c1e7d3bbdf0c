/* archiver.c: `tessera archiver`, the supervised process that carries a backup schedule out.
 *
 * The archiver is an ordinary client of this host's SQL daemons, so nothing in the cluster ever
 * waits for it or for the backup store. Each of its rounds does this:
 *
 *     lock -> upload the binlog -> list the backups -> expire -> back up -> rehearse -> report
 *
 *   (ARCHIVER-1) The archivers of one location share a named lock of the cluster. Its holder is
 *       active, and the others stand by and only report. The lock ends with its holder's session.
 *       It saves work, but safety does not depend on it (SEGMENTS-1).
 *   (ARCHIVER-2) All progress is in the store, and every step is atomic there. So any signal may
 *       end the process at any moment, and another host can continue.
 *   (ARCHIVER-3) If the cluster has purged transactions that were not uploaded, or has a new
 *       stream, the upload begins again at the binlog's end, and a backup follows at once.
 *   (ARCHIVER-4) A backup and a rehearsal each run in a child process, so the upload goes on
 *       meanwhile. The backup that is being rehearsed does not expire, nor does its binlog.
 *   (ARCHIVER-5) The archiver does not create a store's directory that has vanished. It would
 *       otherwise fill the local disk below a mount point, and report no problem.
 *   (ARCHIVER-6) A bucket may keep every version of an object. While no transaction arrives, the
 *       pause between two writes of its head therefore doubles, up to HEAD_PAUSE_S_MAX.
 *   (ARCHIVER-7) A round asks for unlogged commits after it has read the binlog's end, records them
 *       first, and uploads nothing after that end. No segment thus follows an unrecorded one (B5).
 *   (ARCHIVER-8) A schedule of release 0.11 may lack the binlog. The archiver turns it on only from
 *       FORMAT_LEVEL_0_12, because a running channel could otherwise log several transactions under
 *       one GTID.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/format_level.h"
#include "base/hash.h"
#include "base/text.h"
#include "io/crash.h"
#include "io/file.h"
#include "io/log_file.h"
#include "row/mysql_error.h"
#include "row/table/backup_item.h"
#include "server/process/daemon.h"
#include "server/process/program.h"
#include "tool/backup/archive/uploader.h"
#include "tool/backup/backup.h"
#include "tool/backup/schedule.h"
#include "tool/link/admin_request.h"
#include "tool/link/sql_link.h"
#include "tool/tool.h"

#define SECOND_US ((uint64_t)1000000)
/* SQL_TIMEOUT_S outlasts the wait for a stream daemon, which must not cost the session its lock. */
enum { STORE_RETRY_S = 5, SQL_TIMEOUT_S = 60, LOCK_IDLE_S = 120, LIST_EVERY_S = 60 };
enum { RETRY_S_FIRST = 1, RETRY_S_MAX = 900, CHILD_END_MS = 5000, PROBLEM_BYTES_MAX = 1200 };
enum { HEAD_PAUSE_S_FIRST = 15, HEAD_PAUSE_S_MAX = 900 };

struct archiver {
    const struct deployment *deployment;
    struct heap heap;
    struct arena archiver_arena, round_arena;
    struct backup_schedule schedule;
    struct archive *archive;
    struct sql_servers servers;
    uint32_t server_index;
    struct sql_link link; /* Its session holds the lock. */
    enum { ARCHIVER_CUT_OFF, ARCHIVER_STANDBY, ARCHIVER_ACTIVE } role;
    char server_uuid[GTID_UUID_TEXT_BYTES + 1];
    char stream[GTID_UUID_TEXT_BYTES + 1]; /* Empty while the binlog is off. */
    /* The stream had `count` transactions at some time after seen_us, by the cluster's clock. */
    uint64_t count, seen_us;
    uint64_t unlogged_timestamp; /* Of the last commit that the stream has left out, or 0. */
    struct stream_head head;     /* Its `first` is 0 if the store has none of the stream. */
    /* The last seen_us at which the store had all transactions, and the last when it had not. */
    uint64_t caught_up_us, behind_us;
    /* The backups are in one of these arenas, and the next list goes into the other. */
    struct arena backups_arenas[2];
    uint32_t backups_place;
    struct known_backups backups;
    uint64_t list_at_us; /* When to list them again, by the monotonic clock. */
    int backup_pid, rehearsal_pid;
    uint64_t rehearsed_us; /* The time of the backup that rehearsal_pid restores. */
    struct rehearsal_record rehearsals;
    /* The pause after a backup doubles until one has succeeded and joins the uploaded binlog. */
    uint64_t retry_at_us, retry_s;
    bool has_backup_failed;
    char problem[PROBLEM_BYTES_MAX], logged_problem[PROBLEM_BYTES_MAX];
};

static bool PRINTF_LIKE(2, 3) archiver_fail(struct archiver *archiver, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(archiver->problem, sizeof archiver->problem, format, arguments);
    va_end(arguments);
    return false;
}

static bool store_ok(struct archiver *archiver, enum status status) {
    return status == STATUS_OK || archiver_fail(archiver, "%s", archive_error(archiver->archive));
}

/* ---- the cluster ---- */

static bool has_sql_daemon(const struct deployment *deployment) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    for (uint32_t i = deployment_nodes(deployment, nodes); i-- > 0;)
        if (nodes[i].role == ROLE_SQL && deployment_node_serves(deployment, &nodes[i])) return true;
    return false;
}

static bool cluster_connect(struct archiver *archiver) {
    const struct sql_options options = {
        .directory = arena_printf(&archiver->round_arena, "%s", archiver->deployment->directory),
        .user = archiver->schedule.user,
        .password_file = archiver->schedule.password_file};
    if (!has_sql_daemon(archiver->deployment) || !sql_servers_find(&options, &archiver->servers))
        return archiver_fail(archiver, "no SQL daemon of this host serves the archiver.");
    enum status status = STATUS_UNAVAILABLE;
    for (uint32_t i = 0; i < archiver->servers.count && status != STATUS_OK; i++)
        status = sql_link_open(&archiver->link, &archiver->servers, archiver->server_index = i,
                               SQL_TIMEOUT_S);
    /* An archiver that hangs thus loses the lock. */
    const char *limit =
        arena_printf(&archiver->round_arena, "SET time_zone = '+00:00', wait_timeout = %" PRIu64,
                     LOCK_IDLE_S + archiver->schedule.upload_s);
    if (status == STATUS_OK) status = sql_link_run(&archiver->link, slice_of_text(limit));
    return status == STATUS_OK ||
           archiver_fail(archiver, "the archiver cannot log in: %s", archiver->link.error);
}

/* Runs a query of one row, whose fields are then in the round's arena. */
static bool cluster_ask(struct archiver *archiver, const char *query, struct slice *fields_out,
                        uint32_t count) {
    enum status status = sql_link_query(&archiver->link, slice_of_text(query));
    if (status == STATUS_OK) status = sql_link_next(&archiver->link, fields_out, count);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++)
        fields_out[i] = arena_copy(&archiver->round_arena, fields_out[i]);
    if (status == STATUS_OK && sql_link_next(&archiver->link, NULL, 0) == STATUS_END) return true;
    return archiver_fail(archiver, "the archiver cannot query the cluster: %s",
                         archiver->link.error);
}

/* ARCHIVER-1 */
static bool lock_take(struct archiver *archiver) {
    struct arena *arena = &archiver->round_arena;
    /* Hosts may reach one bucket through different endpoints. */
    const char *location = archiver->schedule.location;
    uint64_t hash = hash_bytes(slice_of(location, strcspn(location, "?")));
    const char *name = arena_printf(arena, "'" ARCHIVER_LOCK_PREFIX "%016" PRIx64 "'", hash);
    const char *query = archiver->role == ARCHIVER_ACTIVE
                            ? arena_printf(arena, "SELECT IS_USED_LOCK(%s) = CONNECTION_ID()", name)
                            : arena_printf(arena, "SELECT GET_LOCK(%s, 0)", name);
    struct slice has_it;
    bool was_active = archiver->role == ARCHIVER_ACTIVE;
    if ((!sql_link_is_open(&archiver->link) && !cluster_connect(archiver)) ||
        !cluster_ask(archiver, query, &has_it, 1)) {
        sql_link_close(&archiver->link);
        archiver->role = ARCHIVER_CUT_OFF;
        return false;
    }
    archiver->role = slice_equal(has_it, SLICE_LITERAL("1")) ? ARCHIVER_ACTIVE : ARCHIVER_STANDBY;
    if (was_active == (archiver->role == ARCHIVER_ACTIVE)) return true;
    log_info(was_active ? "has lost the lock, and stands by" : "is the active archiver now");
    archiver->list_at_us = 0;
    return true;
}

/* Reads the time and the stream, which needs no stream daemon. */
static bool identity_read(struct archiver *archiver) {
    struct slice fields[3];
    const char *query = "SELECT CAST(UNIX_TIMESTAMP(NOW(6)) * 1000000 AS UNSIGNED), @@server_uuid, "
                        "@@tessera_binlog_uuid";
    if (!cluster_ask(archiver, query, fields, ARRAY_COUNT(fields))) return false;
    if (text_parse_u64(fields[0], &archiver->seen_us) != STATUS_OK)
        return archiver_fail(archiver, "the archiver does not understand the cluster's time.");
    if (!slice_equal(fields[2], slice_of_text(archiver->stream)))
        archiver->head.first = archiver->list_at_us = 0;
    snprintf(archiver->server_uuid, sizeof archiver->server_uuid, "%s",
             arena_text(&archiver->round_arena, fields[1]));
    snprintf(archiver->stream, sizeof archiver->stream, "%s",
             arena_text(&archiver->round_arena, fields[2]));
    return true;
}

/* The count is read after the time, so it includes all that was committed by then. During a rolling
 * upgrade, the upload goes on while the daemon lacks the variable for unlogged commits. */
static bool position_read(struct archiver *archiver) {
    struct slice fields[2];
    if (!cluster_ask(archiver, "SELECT @@tessera_binlog_count", fields, 1) ||
        text_parse_u64(fields[0], &archiver->count) != STATUS_OK)
        return false;
    if (cluster_ask(archiver, "SELECT @@tessera_binlog_unlogged, @@tessera_binlog_uuid", fields, 2))
        return text_parse_u64(fields[0], &archiver->unlogged_timestamp) == STATUS_OK &&
               slice_equal(fields[1], slice_of_text(archiver->stream));
    if (archiver->link.error_number == ER_UNKNOWN_SYSTEM_VARIABLE) archiver->problem[0] = '\0';
    return archiver->problem[0] == '\0';
}

/* ---- the binlog ---- */

static enum status dump_begin(struct archiver *archiver, struct sql_link *link) {
    const enum status status =
        sql_link_open(link, &archiver->servers, archiver->server_index, SQL_TIMEOUT_S);
    return status == STATUS_OK ? sql_link_dump(link, archiver->stream, archiver->head.last)
                               : status;
}

/* Returns false if the answer is unknown. */
static bool position_is_purged(struct archiver *archiver, bool *is_purged_out) {
    struct slice answer;
    const char *query =
        arena_printf(&archiver->round_arena, "SELECT @@tessera_binlog_purged_count > %" PRIu64,
                     archiver->head.last);
    if (!cluster_ask(archiver, query, &answer, 1)) return false;
    *is_purged_out = slice_equal(answer, SLICE_LITERAL("1"));
    return true;
}

struct dump {
    struct binlog_feed feed;
    struct archiver *archiver;
    struct sql_link link;
    uint64_t number; /* The last transaction that has begun. */
};

static enum status dump_open(struct binlog_feed *feed, const struct stream_head *head) {
    struct dump *dump = CONTAINER_OF(feed, struct dump, feed);
    bool is_purged;
    dump->number = head->last;
    if (!position_is_purged(dump->archiver, &is_purged)) return STATUS_UNAVAILABLE;
    return is_purged ? STATUS_NOT_FOUND : dump_begin(dump->archiver, &dump->link);
}

static enum status dump_next(struct binlog_feed *feed, struct slice *event_out) {
    struct dump *dump = CONTAINER_OF(feed, struct dump, feed);
    struct binlog_header header;
    const enum status status = sql_link_dump_next(&dump->link, event_out);
    if (status == STATUS_OK && binlog_header_decode(*event_out, &header) == STATUS_OK)
        dump->number += binlog_is_gtid(header.type);
    return dump->number > dump->archiver->count ? STATUS_END : status; /* ARCHIVER-7 */
}

static bool backups_list(struct archiver *archiver) {
    struct arena *arena = &archiver->backups_arenas[archiver->backups_place ^ 1];
    struct known_backups listed;
    arena_reset(arena);
    if (!store_ok(archiver, known_backups_read(archiver->archive, archiver->server_uuid,
                                               &archiver->backups, arena, &listed)))
        return false;
    archiver->backups = listed;
    archiver->backups_place ^= 1;
    if (archiver->schedule.rehearse_s != 0)
        rehearsal_record_update(archiver->archive, archiver->server_uuid, &archiver->round_arena,
                                &archiver->rehearsals);
    return true;
}

/* Ends the ranges of the backups that lack a new unlogged commit, at the previous round (B5). */
static bool ranges_end(struct archiver *archiver) {
    struct stream_head *head = &archiver->head;
    uint8_t end[sizeof(uint64_t)];
    store_le64(end, MAX(head->until_us, archiver->caught_up_us));
    bool is_stored = head->first == 0 || backups_list(archiver);
    for (uint32_t i = 0; i < archiver->backups.count && head->first != 0 && is_stored; i++) {
        const struct known_backup *backup = &archiver->backups.items[i];
        const struct object_name name = backup_object_name(backup->name, "end");
        if (strcmp(backup->stream, archiver->stream) == 0 &&
            backup->snapshot >= head->unlogged_timestamp &&
            backup->snapshot < archiver->unlogged_timestamp)
            is_stored = store_ok(
                archiver, archive_put(archiver->archive, name.text, slice_of(end, sizeof end)));
    }
    head->unlogged_timestamp = archiver->unlogged_timestamp;
    return is_stored &&
           (head->first == 0 ||
            store_ok(archiver, stream_head_put(archiver->archive, archiver->stream, head)));
}

/* ARCHIVER-6 */
static bool head_is_due(struct archiver *archiver) {
    const struct stream_head *head = &archiver->head;
    const bool is_caught_up = head->first != 0 && head->last == archiver->count;
    *(is_caught_up ? &archiver->caught_up_us : &archiver->behind_us) = archiver->seen_us;
    if (!is_caught_up || strncmp(archiver->schedule.location, "s3://", 5) != 0) return true;
    const uint64_t idle_us = head->until_us - MIN(head->until_us, archiver->behind_us);
    const uint64_t pause_us = MAX(idle_us, HEAD_PAUSE_S_FIRST * SECOND_US);
    return archiver->seen_us >= head->until_us + MIN(pause_us, HEAD_PAUSE_S_MAX * SECOND_US);
}

static bool binlog_follow(struct archiver *archiver) {
    struct stream_head *head = &archiver->head;
    if (archiver->stream[0] == '\0')
        return archiver_fail(archiver, "the archiver cannot turn the binlog on.");
    if (!position_read(archiver)) return false;
    if (!store_ok(archiver, uploader_read_head(archiver->archive, archiver->stream, head)))
        return false;
    const bool has_gap = archiver->unlogged_timestamp > head->unlogged_timestamp;
    if ((!has_gap && !head_is_due(archiver)) || archiver->role != ARCHIVER_ACTIVE) return true;
    head->round_us = archiver->schedule.upload_s * SECOND_US;
    head->has_ended = false;
    if (has_gap && !ranges_end(archiver)) return false;
    struct dump dump = {.feed = {dump_open, dump_next}, .archiver = archiver};
    const struct stream_end end = {archiver->stream, archiver->count, archiver->seen_us};
    const uint64_t uploaded_us = head->until_us;
    const enum upload_outcome outcome = uploader_advance(archiver->archive, &dump.feed, &end, head);
    sql_link_close(&dump.link);
    switch (outcome) {
    case UPLOAD_CONTINUED: return true;
    case UPLOAD_BEGUN: log_info("uploads the binlog %s from now on", end.stream); return true;
    case UPLOAD_RESTARTED: /* ARCHIVER-3 */
        log_warning("the cluster has purged transactions after %s that were not uploaded. No "
                    "moment between then and the next backup can be restored.",
                    moment_text(uploaded_us, &archiver->round_arena));
        return true;
    case UPLOAD_FEED_FAILED:
        return archiver_fail(archiver, "the archiver cannot read the binlog: %s", dump.link.error);
    case UPLOAD_STORE_FAILED: return store_ok(archiver, STATUS_UNAVAILABLE);
    }
    UNREACHABLE();
}

/* ---- backups ---- */

static struct restorable_span span_of(const struct archiver *archiver) {
    struct stream_head head = archiver->head;
    head.until_us = MAX(head.until_us, archiver->caught_up_us); /* ARCHIVER-6 */
    return retention_span(&archiver->backups, archiver->stream, head.first == 0 ? NULL : &head);
}

/* ARCHIVE-RETENTION-2. The UUIDs of a cluster's streams begin like its server_uuid. */
static enum status stream_expire(struct archiver *archiver, const char *stream,
                                 uint64_t horizon_us) {
    struct archive *archive = archiver->archive;
    struct stream_head head;
    if (strncmp(stream, archiver->server_uuid, GTID_UUID_TEXT_BYTES / 2) != 0) return STATUS_OK;
    const struct known_backup *base = retention_base(&archiver->backups, stream, horizon_us);
    bool is_current = strcmp(stream, archiver->stream) == 0;
    enum status status = uploader_read_head(archive, stream, &head);
    if (status != STATUS_OK || head.first == 0) return status;
    if (base == NULL && !is_current && head.until_us < horizon_us) {
        status = segments_remove_through(archive, stream, UINT64_MAX);
        const char *folder = arena_printf(&archiver->round_arena, SEGMENTS_FOLDER "/%s", stream);
        return status == STATUS_OK ? archive_remove_folder(archive, folder) : status;
    }
    const bool is_ending = !is_current && !head.has_ended;
    head.has_ended = !is_current;
    if (is_ending) status = stream_head_put(archive, stream, &head);
    if (status == STATUS_OK && base != NULL) status = uploader_trim(archive, base, &head);
    if (status == STATUS_OK && is_current) archiver->head = head;
    return status;
}

static bool expire(struct archiver *archiver) {
    struct known_backups *backups = &archiver->backups;
    uint64_t horizon_us =
        retention_horizon_us(backups, archiver->seen_us, archiver->schedule.keep_s * SECOND_US);
    struct archive_listing streams = {0};
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < backups->count && status == STATUS_OK; i++) {
        struct known_backup *backup = &backups->items[i];
        if (!retention_has_expired(backup, horizon_us, archiver->seen_us)) continue;
        if (archiver->rehearsal_pid != 0 && backup->wall_us == archiver->rehearsed_us) continue;
        log_info("removes the %s backup %s", backup->is_complete ? "expired" : "unfinished",
                 backup->name);
        backup->is_complete = false;
        status = backup_remove(archiver->archive, backup->name) ? STATUS_OK : STATUS_UNAVAILABLE;
    }
    if (archiver->rehearsal_pid != 0) horizon_us = MIN(horizon_us, archiver->rehearsed_us);
    if (status == STATUS_OK)
        status = archive_list(archiver->archive, SEGMENTS_FOLDER, &archiver->round_arena, &streams);
    for (uint32_t i = 0; i < streams.count && status == STATUS_OK; i++)
        status = stream_expire(archiver, streams.entries[i].name, horizon_us);
    return store_ok(archiver, status);
}

/* ---- child processes (ARCHIVER-4) ---- */

struct command_line {
    struct arena *arena;
    char *words[12];
    uint32_t count;
};

/* Adds the concatenation of both texts as one word, unless `value` is NULL. */
static void word_add(struct command_line *line, const char *prefix, const char *value) {
    CHECK(line->count + 1 < ARRAY_COUNT(line->words));
    if (value != NULL)
        line->words[line->count++] = arena_printf(line->arena, "%s%s", prefix, value);
}

/* Returns `tessera backup` with the schedule's store. `subcommand` may be NULL. */
static struct command_line command_line_of(struct archiver *archiver, const char *subcommand) {
    struct command_line line = {.arena = &archiver->round_arena};
    char program[PATH_MAX];
    program_path("tessera", program);
    const char *words[] = {program, "backup", subcommand, archiver->schedule.location, "--quiet"};
    for (size_t i = 0; i < ARRAY_COUNT(words); i++) word_add(&line, "", words[i]);
    word_add(&line, "--key-file=", archiver->schedule.key_file);
    word_add(&line, "--master-key=", deployment_master_key(archiver->deployment));
    word_add(&line, "--credentials-file=", archiver->schedule.credentials_file);
    return line;
}

static int child_start(const struct command_line *line) {
    const int parent = getpid(), pid = fork();
    if (pid < 0) die_errno("cannot start a process");
    if (pid > 0) return pid;
    if (prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && getppid() == parent)
        execv(line->words[0], line->words);
    _exit(1);
}

enum child_news { CHILD_NO_NEWS, CHILD_SUCCEEDED, CHILD_FAILED, CHILD_DISMISSED };

/* Reaps a child that has exited, and ends one whose work another archiver has taken over. */
static enum child_news child_review(const struct archiver *archiver, int *pid_io) {
    const int pid = *pid_io;
    int exit_status = 1;
    if (pid == 0 ||
        (archiver->role != ARCHIVER_STANDBY && waitpid(pid, &exit_status, WNOHANG) == 0))
        return CHILD_NO_NEWS;
    *pid_io = 0;
    if (archiver->role != ARCHIVER_STANDBY)
        return exit_status == 0 ? CHILD_SUCCEEDED : CHILD_FAILED;
    if (!process_end(pid, SIGTERM, CHILD_END_MS)) (void)process_end(pid, SIGKILL, CHILD_END_MS);
    return CHILD_DISMISSED;
}

static void backup_begin(struct archiver *archiver) {
    struct command_line line = command_line_of(archiver, NULL);
    word_add(&line, "", "--scheduled");
    word_add(&line, "--data=", archiver->deployment->directory);
    word_add(&line, "--user=", archiver->schedule.user);
    word_add(&line, "--password-file=", archiver->schedule.password_file);
    log_info("begins a backup");
    archiver->backup_pid = child_start(&line);
}

static void backup_review(struct archiver *archiver) {
    const enum child_news news = child_review(archiver, &archiver->backup_pid);
    if (news == CHILD_NO_NEWS) return;
    if (news == CHILD_SUCCEEDED) log_info("has finished the backup");
    archiver->list_at_us = 0;
    archiver->has_backup_failed = news == CHILD_FAILED;
    archiver->retry_s = backoff_next(archiver->retry_s, RETRY_S_FIRST, RETRY_S_MAX);
    archiver->retry_at_us = clock_monotonic_us() + archiver->retry_s * SECOND_US;
}

static void rehearsal_begin(struct archiver *archiver, const struct restorable_span *span) {
    const char *id = span->scheduled_name;
    const uint64_t memory_bytes = archiver->schedule.rehearsal_memory_bytes;
    struct command_line line = command_line_of(archiver, "verify");
    word_add(&line, "", "--restore");
    word_add(&line, "--backup=", id);
    if (memory_bytes != 0)
        word_add(&line, "--memory=", arena_printf(line.arena, "%" PRIu64, memory_bytes));
    log_info("rehearses the restore of backup %s", id);
    archiver->rehearsed_us = span->scheduled_us;
    archiver->rehearsal_pid = child_start(&line);
}

static void rehearsal_review(struct archiver *archiver) {
    const enum child_news news = child_review(archiver, &archiver->rehearsal_pid);
    if (news != CHILD_SUCCEEDED && news != CHILD_FAILED) return;
    log_info("the rehearsal has %s", news == CHILD_SUCCEEDED ? "succeeded" : "failed");
    archiver->list_at_us = 0;
    archiver->rehearsals.ended_us = archiver->seen_us;
    if (news == CHILD_SUCCEEDED) archiver->rehearsals.succeeded_us = archiver->seen_us;
    (void)store_ok(archiver, rehearsal_record_put(archiver->archive, archiver->server_uuid,
                                                  &archiver->rehearsals));
}

/* A rehearsal that is rarer than the backups waits until the next backup is running, because the
 * previous one then has the most binlog to apply. A failed one is repeated with each new backup. */
static bool rehearsal_is_due(const struct archiver *archiver, const struct restorable_span *span) {
    const struct backup_schedule *schedule = &archiver->schedule;
    const struct rehearsal_record *record = &archiver->rehearsals;
    if (schedule->rehearse_s == 0 || span->scheduled_name == NULL) return false;
    const bool is_late = record->ended_us + schedule->rehearse_s * SECOND_US <= archiver->seen_us;
    if (record->succeeded_us == 0 || record->succeeded_us < record->ended_us)
        return is_late || record->ended_us < span->scheduled_us;
    return is_late && (schedule->rehearse_s <= schedule->every_s || archiver->backup_pid != 0);
}

static bool backups_follow(struct archiver *archiver) {
    const struct backup_schedule *schedule = &archiver->schedule;
    uint64_t now_us = clock_monotonic_us();
    bool is_active = archiver->role == ARCHIVER_ACTIVE, has_expired = true;
    if (now_us >= archiver->list_at_us) {
        if (!backups_list(archiver)) return false;
        /* A store that refuses removals must not keep new backups from being taken. */
        if (is_active) has_expired = expire(archiver);
        archiver->list_at_us = now_us + MIN((uint64_t)LIST_EVERY_S, schedule->every_s) * SECOND_US;
        if (!is_active && span_of(archiver).earliest_us == 0) archiver->list_at_us = 0;
    }
    const struct restorable_span span = span_of(archiver);
    bool is_due =
        span.needs_backup || span.scheduled_us + schedule->every_s * SECOND_US <= archiver->seen_us;
    if (!span.needs_backup && !archiver->has_backup_failed)
        archiver->retry_s = archiver->retry_at_us = 0;
    archiver->has_backup_failed = archiver->has_backup_failed && is_due;
    if (is_active && is_due && archiver->backup_pid == 0 && now_us >= archiver->retry_at_us)
        backup_begin(archiver);
    if (is_active && archiver->rehearsal_pid == 0 && rehearsal_is_due(archiver, &span))
        rehearsal_begin(archiver, &span);
    if (is_active && archiver->has_backup_failed)
        return archiver_fail(archiver,
                             "the last backup has failed. `tessera logs archiver` shows why.");
    return has_expired;
}

/* ---- rounds ---- */

static void report_write(struct archiver *archiver) {
    static const char *const roles[] = {"cut off", "standing by", "active"};
    const struct deployment_node node = DEPLOYMENT_ARCHIVER;
    const struct restorable_span span = span_of(archiver);
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    struct json_builder json = json_build_object(&archiver->round_arena);
    json_add_text(&json, "role", roles[archiver->role]);
    json_add_text(&json, "stream", archiver->stream);
    json_add_number(&json, "earliest_us", span.earliest_us);
    json_add_number(&json, "latest_us", span.latest_us);
    json_add_number(&json, "backup_us", span.scheduled_us);
    json_add_number(&json, "rehearsal_ended_us", archiver->rehearsals.ended_us);
    json_add_number(&json, "rehearsal_succeeded_us", archiver->rehearsals.succeeded_us);
    json_add_text(&json, "problem", archiver->problem);
    deployment_path(archiver->deployment, &node, SCHEDULE_REPORT_FILE, path);
    enum status status = file_write(path, json_build_text(&json));
    if (status != STATUS_OK)
        (void)archiver_fail(archiver, "cannot write %s: %s", path, file_status_text(status));
    if (strcmp(archiver->problem, archiver->logged_problem) == 0) return;
    if (archiver->problem[0] == '\0') log_info("works again");
    /* The text of a lasting problem may vary, and must not fill the log. */
    if (archiver->logged_problem[0] == '\0') log_warning("%s", archiver->problem);
    memcpy(archiver->logged_problem, archiver->problem, sizeof archiver->problem);
}

/* ARCHIVER-8 */
static bool binlog_is_wanted(struct archiver *archiver) {
    return archiver->stream[0] != '\0' ||
           json_get_number(admin_describe(archiver->deployment, &archiver->round_arena),
                           "format_level") >= FORMAT_LEVEL_0_12;
}

/* Returns whether the next round should follow at once. */
static bool round_run(struct archiver *archiver) {
    arena_reset(&archiver->round_arena);
    archiver->problem[0] = '\0';
    bool is_known = lock_take(archiver) && identity_read(archiver) &&
                    store_ok(archiver, archive_check_exists(archiver->archive)); /* ARCHIVER-5 */
    backup_review(archiver);
    if (is_known) rehearsal_review(archiver);
    const bool wants_binlog = is_known && binlog_is_wanted(archiver);
    if (wants_binlog && archiver->stream[0] == '\0') {
        schedule_turn_binlog_on(archiver->deployment);
        is_known = identity_read(archiver);
    }
    bool is_uploaded = is_known && wants_binlog && binlog_follow(archiver);
    /* Backups are all the more needed while the binlog cannot be uploaded. */
    if (is_known) (void)backups_follow(archiver);
    report_write(archiver);
    return is_uploaded && archiver->role == ARCHIVER_ACTIVE &&
           archiver->head.last < archiver->count;
}

static void archiver_open(struct archiver *archiver) {
    heap_open(&archiver->heap);
    arena_open(&archiver->archiver_arena, &archiver->heap.source, 0);
    arena_open(&archiver->round_arena, &archiver->heap.source, 0);
    for (size_t i = 0; i < ARRAY_COUNT(archiver->backups_arenas); i++)
        arena_open(&archiver->backups_arenas[i], &archiver->heap.source, 0);
    struct backup_schedule *schedule = &archiver->schedule;
    if (!schedule_read(archiver->deployment, &archiver->archiver_arena, schedule))
        die("this host has no backup schedule. `tessera backup schedule STORE` makes one.");
    schedule_set_environment(schedule);
    const struct archive_options options = {schedule->location,
                                            schedule->key_file,
                                            schedule->credentials_file,
                                            STORE_RETRY_S,
                                            NULL,
                                            deployment_master_key(archiver->deployment)};
    if (archive_open(&options, &archiver->archive) != STATUS_OK)
        die("%s", archive_error(archiver->archive));
}

int tool_archiver(int argument_count, char **arguments) {
    const struct deployment_node node = DEPLOYMENT_ARCHIVER;
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    int lock_fd;
    struct node_call call = {.name = "tessera archiver",
                             .usage =
                                 "tessera archiver [--data DIR]\n\n"
                                 "Carries this host's backup schedule out. `tessera backup "
                                 "schedule` and `tessera up` run\nthis command under a supervisor.",
                             .takes = CALL_WITHOUT_NODE};
    if (!tool_read_call(&call, argument_count, arguments)) return call.exit_status;
    struct archiver *archiver = calloc(1, sizeof *archiver);
    if (archiver == NULL) die_no_memory("the archiver");
    archiver->deployment = &call.deployment;
    log_set_name(node.name);
    crash_catch_signals();
    archiver_open(archiver);
    deployment_path(&call.deployment, &node, "pid", path);
    enum status status = file_lock(path, &lock_fd, NULL);
    if (status != STATUS_OK) die("cannot lock %s: %s", path, file_status_text(status));
    deployment_path(&call.deployment, &node, "", path);
    log_file_rotate_in(path);
    file_lock_set_status(lock_fd, DAEMON_SERVES);
    for (;;) {
        if (deployment_is_removed(&call.deployment)) _exit(EXIT_REMOVED);
        if (archiver->backup_pid == 0 && program_is_replaced()) _exit(EXIT_RESTART);
        if (round_run(archiver)) continue;
        sleep(archiver->role == ARCHIVER_CUT_OFF ? 1 : (unsigned)archiver->schedule.upload_s);
    }
}
