/* import.c: `tessera import`, which moves a live MySQL into Tessera.
 *
 *     not begun --check--> defining --> copying --> following --cut-over--> not begun
 *                             ^            |         (compares at each run)
 *                             '------------' the source's definitions have changed
 *
 * The stage is stored in the cluster (progress.c), so running the command again resumes.
 *
 *   (TOOL-IMPORT-1) Every table that is recorded as copied has exactly the source's transactions in
 *       the progress of the channel. A snapshot does not outlive the command, so a resumed copy
 *       takes a new one, and first brings the copied tables to its position by replication.
 *   (TOOL-IMPORT-2) The command drops only databases that it has recorded before it created them,
 *       and none once the copy is complete.
 *   (TOOL-IMPORT-3) The definitions are read before and after each snapshot is taken. They are
 *       those of the snapshot if both readings agree, so no lock against DDL is needed on the
 *       source.
 */
#include <stdio.h>
#include <stdlib.h>

#include "io/log.h"
#include "io/memory.h"
#include "tool/import/import.h"
#include "tool/link/server_url.h"
#include "tool/tool.h"

static const char usage[] =
    "tessera import mysql://USER[:PASSWORD]@HOST[:PORT][/DATABASE,...] [options]\n\n"
    "Moves a MySQL 8 server into the cluster while it serves. The command lists what Tessera does\n"
    "not support, copies all tables at one position, starts replication, and compares checksums.\n"
    "Without a database it moves all of them, and the accounts. Run it again to resume, or to\n"
    "compare again. MySQL's password may also be given in the environment variable MYSQL_PWD.";

enum { THREADS_DEFAULT = 4, SNAPSHOT_ATTEMPTS_MAX = 3, CATCH_UP_ROUNDS_MAX = 20 };
/* The cut-over begins only when the target has caught up within this time. */
#define CUT_OVER_LAG_US_MAX 2000000

struct import_options {
    struct sql_options target;
    char *source_ca_file;
    uint64_t thread_count, source_tls;
    bool only_checks, cuts_over, omits_accounts;
};

/* ---- the address ---- */

static bool url_parse(struct importer *import, const char *text) {
    struct server_url url;
    if (!server_url_parse(import->arena, text, &url) || strcmp(url.scheme, "mysql") != 0 ||
        url.user == NULL || !server_url_apply(&url, "MYSQL_PWD", &import->source_servers))
        return false;
    for (const char *path = url.path; *path != '\0';) {
        const size_t size = strcspn(path, ",");
        if (size == 0 || import->database_count == IMPORT_DATABASES_MAX) return false;
        import->databases[import->database_count++] =
            server_url_decode(import->arena, slice_of(path, size));
        path += size + (path[size] == ',');
    }
    return true;
}

/* Returns the text by which a resumed import recognizes that it has the same task. */
static bool source_describe(struct importer *import, const char **source_out) {
    struct buffer text = buffer_of(import->arena);
    const char *uuid;
    if (!import_value(&import->source, &uuid, "SELECT @@server_uuid")) return false;
    buffer_printf(&text, "%s of the server %s",
                  import->database_count == 0 ? "all databases" : "the databases", uuid);
    for (uint32_t i = 0; i < import->database_count; i++)
        buffer_printf(&text, "%s %s", i == 0 ? ":" : ",", import->databases[i]);
    if (!import->has_accounts) buffer_printf(&text, ", without accounts");
    *source_out = arena_text(import->arena, buffer_slice(&text));
    return true;
}

/* ---- checking ---- */

static bool is_free_of_obstacles(uint32_t count) {
    if (count > 0)
        log_error("%u obstacle%s to the import; see above", count, count == 1 ? "" : "s");
    return count == 0;
}

/* Creates all definitions but the accounts, and drops them again. No replica sees that. */
static bool import_rehearse(struct importer *import, const char *source, uint32_t *count_io) {
    return progress_begin(import, source) && import_run(&import->target, "SET sql_log_bin = 0") &&
           definitions_create(import, OBJECT_DATABASE, OBJECT_VIEW, count_io) &&
           definitions_create(import, OBJECT_TRIGGER, OBJECT_EVENT, count_io) &&
           progress_drop_databases(import) && progress_remove(import);
}

static bool import_check(struct importer *import, const char *source) {
    const struct import_catalog *catalog = &import->catalog;
    uint32_t count = 0;
    uint64_t bytes = 0;
    bool has_room;
    printf("Checking MySQL and its definitions\n");
    if (!definitions_check_source(import, &count) || !catalog_read(import) ||
        !definitions_check_catalog(import, &count, &has_room) ||
        (has_room && !import_rehearse(import, source, &count)))
        return false;
    for (uint32_t i = 0; i < catalog->table_count; i++) bytes += catalog->tables[i].estimated_bytes;
    printf("  databases: %u, tables: %u, rows: about %llu MiB\n", catalog->database_count,
           catalog->table_count, (unsigned long long)(bytes / MIB));
    return is_free_of_obstacles(count);
}

/* ---- copying ---- */

/* Takes a snapshot of the source, and makes the catalog that of the snapshot (TOOL-IMPORT-3). */
static bool import_snapshot(struct importer *import, struct crew *crew,
                            struct import_position *position_out) {
    if (!catalog_read(import)) return false;
    for (uint32_t attempt = 0; attempt < SNAPSHOT_ATTEMPTS_MAX; attempt++) {
        const uint64_t before = import->catalog.fingerprint;
        if (!crew_snapshot_source(crew, position_out) || !catalog_read(import)) return false;
        if (import->catalog.fingerprint == before) return true;
    }
    log_error(
        "the definitions on MySQL keep changing. Run the command again when its DDL is done.");
    return false;
}

static bool import_define(struct importer *import, const char *source,
                          const struct import_position *position) {
    uint32_t count = 0;
    bool has_room;
    printf("Creating the definitions\n");
    return definitions_check_catalog(import, &count, &has_room) && is_free_of_obstacles(count) &&
           progress_begin(import, source) &&
           definitions_create(import, OBJECT_DATABASE, OBJECT_GRANT, &count) &&
           is_free_of_obstacles(count) && channel_stop(import) &&
           channel_set_position(import, position) && progress_set_stage(import, STAGE_COPYING);
}

/* Brings the copied tables to the new position, and empties the others (TOOL-IMPORT-1). */
static bool import_resume(struct importer *import, const struct import_position *position) {
    const struct import_catalog *catalog = &import->catalog;
    uint32_t copied_count = 0;
    if (!progress_mark_tables(import) || !channel_define(import, CHANNEL_COPIED_TABLES))
        return false;
    for (uint32_t i = 0; i < catalog->table_count; i++) {
        copied_count += catalog->tables[i].is_copied;
        if (!catalog->tables[i].is_copied &&
            !import_run(&import->target, "TRUNCATE TABLE %s", catalog->tables[i].title))
            return false;
    }
    printf("Resuming with %u of %u tables copied\n", copied_count, catalog->table_count);
    return copied_count == 0 ? channel_set_position(import, position)
                             : channel_run_until(import, position);
}

static bool import_copy(struct importer *import, struct crew *crew,
                        const struct import_progress *progress) {
    struct import_position position;
    uint32_t count = 0;
    if (!import_snapshot(import, crew, &position)) return false;
    const bool has_begun = progress->stage == STAGE_COPYING;
    const bool resumes = has_begun && progress->fingerprint == import->catalog.fingerprint;
    if (has_begun && !resumes) {
        printf("The definitions on MySQL have changed, so the copy starts again\n");
        if (!progress_set_stage(import, STAGE_DEFINING) || !channel_stop(import) ||
            !progress_drop_databases(import))
            return false;
    }
    if (resumes ? !import_resume(import, &position)
                : !import_define(import, progress->source, &position))
        return false;
    printf("Copying with %u threads\n", import->thread_count);
    /* The triggers come last, because the copied rows must not fire them. */
    return crew_copy(crew) && definitions_create(import, OBJECT_TRIGGER, OBJECT_EVENT, &count) &&
           is_free_of_obstacles(count) && progress_set_stage(import, STAGE_FOLLOWING);
}

/* ---- following ---- */

/* Compares snapshots of both servers at the same position. The channel stops before the source's
 * snapshot is taken, so that it cannot pass it. */
static bool import_compare(struct importer *import, struct crew *crew) {
    struct import_position position;
    printf("Comparing checksums\n");
    const bool has_snapshots = channel_stop(import) && import_snapshot(import, crew, &position) &&
                               channel_run_until(import, &position) && crew_snapshot_target(crew);
    return channel_stop(import) && channel_start(import) && has_snapshots && crew_compare(crew);
}

static bool import_follow(struct importer *import) {
    uint64_t duration_us;
    printf("Replicating on the channel '" IMPORT_CHANNEL "'\n");
    if (!channel_define(import, CHANNEL_ALL_TABLES) || !channel_start(import) ||
        !channel_catch_up(import, &duration_us))
        return false;
    struct crew *crew = crew_open(import);
    if (crew == NULL) return false;
    const bool is_equal = import_compare(import, crew);
    crew_close(crew);
    if (is_equal)
        printf("All %u tables are equal. Tessera follows MySQL.\n", import->catalog.table_count);
    return is_equal;
}

static bool cut_over_approach(struct importer *import) {
    for (uint32_t round = 0; round < CATCH_UP_ROUNDS_MAX; round++) {
        uint64_t duration_us;
        if (!channel_catch_up(import, &duration_us)) return false;
        if (duration_us <= CUT_OVER_LAG_US_MAX) return true;
    }
    log_error("Tessera stays too far behind for a cut-over. MySQL is unchanged.");
    return false;
}

/* The cluster's own GTIDs up to now repeat what MySQL has, so MySQL must skip them. */
static void cut_over_print(const char *own_gtids, const char *has_binlog) {
    printf("Tessera has every transaction of MySQL, which is read-only now. Move your clients.\n");
    if (strcmp(has_binlog, "1") != 0) return;
    printf("To let MySQL follow Tessera, which needs gtid_mode = ON, run there:\n");
    if (own_gtids[0] != '\0') printf("  SET GLOBAL gtid_purged = '+%s';\n", own_gtids);
    printf("  CHANGE REPLICATION SOURCE TO SOURCE_HOST = .., SOURCE_AUTO_POSITION = 1;\n"
           "  START REPLICA;\n");
}

static bool import_cut_over(struct importer *import) {
    const char *gtids, *own_gtids, *has_binlog;
    uint64_t duration_us;
    printf("Cutting over\n");
    if (!cut_over_approach(import) ||
        !import_run(&import->source, "SET GLOBAL super_read_only = ON"))
        return false;
    const bool is_done =
        channel_catch_up(import, &duration_us) && channel_stop(import) &&
        import_value(&import->source, &gtids, "SELECT @@GLOBAL.gtid_executed") &&
        import_value(&import->target, &own_gtids,
                     "SELECT GTID_SUBTRACT(@@GLOBAL.gtid_executed, %s)",
                     import_string(import->arena, gtids)) &&
        import_value(&import->target, &has_binlog, "SELECT @@log_bin") &&
        import_run(&import->target, "RESET REPLICA ALL FOR CHANNEL '" IMPORT_CHANNEL "'") &&
        definitions_enable_events(import) && progress_remove(import);
    if (is_done)
        cut_over_print(own_gtids, has_binlog);
    else
        log_error("the cut-over is incomplete. Run the command again, or make MySQL writable with "
                  "SET GLOBAL read_only = OFF.");
    return is_done;
}

/* ---- the command ---- */

/* Does the stages before STAGE_FOLLOWING that `progress` has not done. */
static bool import_prepare(struct importer *import, const struct import_progress *progress) {
    struct crew *crew = crew_open(import);
    if (crew == NULL) return false;
    const bool is_copied = import_copy(import, crew, progress);
    crew_close(crew);
    if (!is_copied) log_error("the copy is incomplete. Run the command again to resume it.");
    return is_copied;
}

static bool import_run_stages(struct importer *import, const struct import_options *options) {
    struct import_progress progress;
    const char *source;
    if (!source_describe(import, &source) || !progress_open(import, &progress)) return false;
    if (progress.stage >= STAGE_COPYING &&
        (options->only_checks || strcmp(progress.source, source) != 0)) {
        log_error(
            "an import of %s is under way. Finish it, or abandon it by dropping its databases "
            "and " IMPORT_DATABASE ".",
            progress.source);
        return false;
    }
    progress.source = source;
    if (progress.stage == STAGE_DEFINING &&
        !(progress_drop_databases(import) && progress_remove(import)))
        return false; /* TOOL-IMPORT-2 */
    if (progress.stage < STAGE_COPYING && !import_check(import, source)) return false;
    if (options->only_checks) {
        printf("Nothing stands in the way of the import.\n");
        return true;
    }
    if (progress.stage < STAGE_FOLLOWING && !import_prepare(import, &progress)) return false;
    return import_follow(import) && (!options->cuts_over || import_cut_over(import));
}

static bool import_begin(struct importer *import, const struct import_options *options,
                         const char *url) {
    if (url == NULL || !url_parse(import, url)) {
        log_error(
            "expected an address such as mysql://root@db1:3306. See `tessera import --help`.");
        return false;
    }
    import->thread_count = (uint32_t)options->thread_count;
    import->has_accounts = import->database_count == 0 && !options->omits_accounts;
    import->source_servers.ca_file = options->source_ca_file;
    import->source_servers.tls =
        options->source_ca_file != NULL ? SQL_TLS_REQUIRED : (enum sql_tls)options->source_tls;
    import->source = (struct import_link){.side = SIDE_SOURCE, .arena = import->arena};
    import->target = (struct import_link){.side = SIDE_TARGET, .arena = import->arena};
    return sql_servers_find(&options->target, &import->target_servers) &&
           import_link_open(&import->source, &import->source_servers, 0) &&
           import_link_open(&import->target, &import->target_servers, 0);
}

static bool import_main(const struct import_options *options, const char *url) {
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    struct importer *import = arena_new(&arena, struct importer);
    import->arena = &arena;
    setvbuf(stdout, NULL, _IOLBF, 0);
    const bool is_done = import_begin(import, options, url) && import_run_stages(import, options);
    sql_link_close(&import->source.link);
    sql_link_close(&import->target.link);
    arena_close(&arena);
    heap_close(&heap);
    return is_done;
}

int tool_import(int argument_count, char **arguments) {
    enum { OWN_SETTING_COUNT = 6 };
    struct import_options options = {.thread_count = THREADS_DEFAULT};
    struct setting settings[OWN_SETTING_COUNT + SQL_SETTING_COUNT] = {
        tool_flag_setting("check", &options.only_checks, "Only list the obstacles to the import."),
        tool_flag_setting("cut-over", &options.cuts_over,
                          "After the comparison, make MySQL read-only, apply its last "
                          "transactions, and end the replication."),
        tool_flag_setting("no-accounts", &options.omits_accounts,
                          "Do not move accounts and grants."),
        {.name = "threads",
         .kind = SETTING_NUMBER,
         .value = &options.thread_count,
         .least = 1,
         .greatest = IMPORT_THREADS_MAX,
         .what = "NUMBER",
         .help = "Copy and compare with this many connections."},
        {.name = "source-ssl",
         .kind = SETTING_CHOICE,
         .value = &options.source_tls,
         .choices = "preferred|disabled|required",
         .help = "Whether to encrypt the connections to MySQL."},
        tool_text_setting(
            "source-ssl-ca", &options.source_ca_file, "FILE",
            "Verify MySQL's certificate with this CA. Every SQL daemon must be able to read "
            "the file."),
    };
    sql_options_settings(&options.target, settings + OWN_SETTING_COUNT);
    const char *url = NULL;
    struct program_options program = {.name = "tessera import",
                                      .group = "import",
                                      .usage = usage,
                                      .settings = settings,
                                      .setting_count = ARRAY_COUNT(settings),
                                      .words = &url,
                                      .word_count_max = 1};
    const enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    const bool is_done =
        outcome == SETTING_RUN ? import_main(&options, url) : outcome == SETTING_SHOWN;
    setting_close(&program);
    return is_done ? 0 : 1;
}
