/* restore_standby.c: the steps of `tessera restore --standby` that no other restore has (B2).
 *
 * A standby has exactly the accounts of its source, so that a password or an account that the
 * source has given up opens neither cluster. The tool's own account changes last, because an
 * interrupted restore must be able to log in again.
 */
#include "tool/backup/restore_private.h"

/* Returns the place of the account user@host among the items, or their count. */
static uint32_t account_find(const struct definitions *definitions, struct slice name) {
    uint32_t place = 0;
    while (place < definitions->item_count && (definitions->items[place].kind != ITEM_ACCOUNT ||
                                               !slice_equal(definitions->items[place].name, name)))
        place++;
    return place;
}

static enum status own_account_read(struct job *job, void *context) {
    struct restore *restore = context;
    struct slice name;
    enum status status = sql_link_query(&job->link, SLICE_LITERAL("SELECT CURRENT_USER()"));
    while (status == STATUS_OK && (status = sql_link_next(&job->link, &name, 1)) == STATUS_OK)
        restore->own_account = arena_copy(&restore->arena, name);
    return status == STATUS_END ? STATUS_OK : status;
}

bool standby_begin(struct restore *restore) {
    struct job *job = &restore->main;
    if (restore->backup.manifest.binlog_uuid.size > 0)
        return job_report(job, job_run(job, own_account_read, restore), "begin the restore");
    log_error("backup %s has no place in a binlog, so a standby could not follow from there. Run "
              "`tessera binlog on` at the source, and take a new backup.",
              restore->backup.id);
    return false;
}

static enum status extra_accounts_drop(struct job *job, void *context) {
    const struct restore *restore = context;
    const struct definitions *definitions = &restore->backup.definitions;
    struct buffer drop = buffer_of(&job->arena);
    struct slice fields[3];
    enum status status = sql_link_query(
        &job->link, SLICE_LITERAL("SELECT CONCAT(user, '@', host), user, host FROM mysql.user"));
    while (status == STATUS_OK && (status = sql_link_next(&job->link, fields, 3)) == STATUS_OK) {
        if (account_find(definitions, fields[0]) < definitions->item_count ||
            slice_equal(fields[0], restore->own_account))
            continue;
        buffer_append_text(&drop, drop.size == 0 ? "DROP USER IF EXISTS " : ", ");
        sql_put_name(&drop, fields[1]);
        buffer_append_byte(&drop, '@');
        sql_put_name(&drop, fields[2]);
    }
    if (status != STATUS_END) return status;
    return drop.size == 0 ? STATUS_OK : sql_link_run(&job->link, buffer_slice(&drop));
}

/* The subtraction lets the statement be repeated. */
bool standby_align(struct restore *restore) {
    struct job *job = &restore->main;
    struct buffer set = buffer_of(&job->arena);
    buffer_printf(&set, "SET GLOBAL gtid_purged = CONCAT('+', GTID_SUBTRACT(_utf8mb4 ");
    sql_put_bytes(&set, restore->backup.manifest.gtid_set);
    buffer_printf(&set, ", @@global.gtid_executed))");
    return job_report(job, job_run(job, extra_accounts_drop, restore), "drop the other accounts") &&
           job_report(job, job_run_statement(job, buffer_slice(&set)), "set the applied GTIDs") &&
           job_report(job, job_run_statement(job, SLICE_LITERAL("SET GLOBAL read_only = ON")),
                      "make the cluster read-only");
}

bool standby_end(struct restore *restore) {
    struct job *job = &restore->main;
    const uint32_t place = account_find(&restore->backup.definitions, restore->own_account);
    const enum status status =
        place < restore->backup.definitions.item_count
            ? restore_install(restore, place, 0)
            : job_run_statement(job, SLICE_LITERAL("DROP USER CURRENT_USER()"));
    return job_report(job, status, "give the command's own account the state of the source");
}
