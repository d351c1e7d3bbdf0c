/* restore_define.c: runs the statements that create the objects of a backup (B2).
 *
 *     tablespaces, databases, tables        before the rows
 *     accounts, routines, views, triggers, grants, events        after them, in this order
 *
 * A view may need functions and other views, and a grant needs its object. Events come last,
 * because they run at once.
 */
#include "row/mysql_error.h"
#include "tool/backup/restore_private.h"

struct definition {
    const struct restore *restore;
    const struct backup_item *item;
    uint32_t attempt_count;
};

/* ---- one statement ---- */

static struct slice statement_of(const struct restore *restore, const struct backup_item *item,
                                 struct arena *arena) {
    const struct restore_options *options = restore->options;
    const bool is_copy = item->kind == ITEM_EVENT
                             ? options->disables_events || restore_renames(restore)
                             : options->table != NULL && restore_renames(restore);
    const struct target target = restore_target_of(restore, item);
    struct buffer out = buffer_of(arena);
    if (item->kind == ITEM_DATABASE) {
        buffer_printf(&out, "CREATE DATABASE IF NOT EXISTS ");
        sql_put_name(&out, target.database);
    } else if (item->kind <= ITEM_INVALID_VIEW) {
        buffer_append(&out, item_is_table(item) ? SLICE_LITERAL("CREATE TABLE ") : item->head);
        target_put(&out, target);
    }
    buffer_append(&out, is_copy && item->copy_text.size > 0 ? item->copy_text : item->text);
    return buffer_slice(&out);
}

static void setting_put(struct buffer *out, const char *name, struct slice value) {
    buffer_printf(out, ", %s = _utf8mb4 ", name);
    sql_put_bytes(out, value);
}

static enum status database_use(struct job *job, struct slice database) {
    struct buffer use = buffer_of(&job->arena);
    buffer_printf(&use, "USE ");
    sql_put_name(&use, database);
    return sql_link_run(&job->link, buffer_slice(&use));
}

/* A view or a stored program takes its settings from the session that creates it. */
static enum status settings_enter(struct job *job, const struct restore *restore,
                                  const struct backup_item *item) {
    struct buffer set = buffer_of(&job->arena);
    buffer_append(&set, job->setup);
    if (item->kind >= ITEM_ROUTINE && item->kind <= ITEM_EVENT)
        setting_put(&set, "sql_mode", item->sql_mode);
    if (item->collation.size > 0) setting_put(&set, "collation_connection", item->collation);
    if (item->zone.size > 0) setting_put(&set, "time_zone", item->zone);
    enum status status = sql_link_run(&job->link, buffer_slice(&set));
    if (status != STATUS_OK || item->current_database.size == 0) return status;
    status = database_use(job, restore_database_of(restore, item->current_database));
    /* A view may have been created from a database that is gone. */
    if (status == STATUS_ABORTED && job->link.error_number == ER_BAD_DB_ERROR)
        status = database_use(job, restore_database_of(restore, item->database));
    return status;
}

static enum status definition_work(struct job *job, void *context) {
    struct definition *definition = context;
    enum status status = settings_enter(job, definition->restore, definition->item);
    if (status != STATUS_OK) return status;
    definition->attempt_count++;
    return sql_link_run(&job->link,
                        statement_of(definition->restore, definition->item, &job->arena));
}

static bool error_means_exists(uint32_t number) {
    return number == ER_TABLE_EXISTS_ERROR || number == ER_SP_ALREADY_EXISTS ||
           number == ER_TRG_ALREADY_EXISTS || number == ER_EVENT_ALREADY_EXISTS ||
           number == ER_CANNOT_USER;
}

/* Claims the name of an object and creates it (RESTORE-1). Returns the statuses of job_run. */
static enum status object_create(struct restore *restore, uint32_t place) {
    struct job *job = &restore->main;
    struct definition definition = {restore, &restore->backup.definitions.items[place], 0};
    const bool was_claimed = restore->is_claimed[place];
    if (!was_claimed && !restore_record(restore, place)) return STATUS_INVALID;
    restore->is_claimed[place] = true;
    const enum status status = job_run(job, definition_work, &definition);
    if (status != STATUS_ABORTED) return status;
    const bool may_be_own = was_claimed || definition.attempt_count > 1;
    if (may_be_own) return error_means_exists(job->link.error_number) ? STATUS_OK : status;
    restore->is_claimed[place] = false;
    /* A statement that succeeds leaves the link's error as it is. */
    return restore_forget(restore, place) ? status : STATUS_INVALID;
}

static const char *action_of(struct restore *restore, const struct backup_item *item) {
    static const char *const verbs[] = {[ITEM_DATABASE] = "create the database",
                                        [ITEM_TABLE] = "create the table",
                                        [ITEM_UNSHARDED_TABLE] = "create the table",
                                        [ITEM_UNFINISHED_TABLE] = "create the table",
                                        [ITEM_VIEW] = "create the view",
                                        [ITEM_INVALID_VIEW] = "create the view",
                                        [ITEM_ROUTINE] = "create the routine",
                                        [ITEM_TRIGGER] = "create a trigger of",
                                        [ITEM_EVENT] = "create the event",
                                        [ITEM_ACCOUNT] = "create the account",
                                        [ITEM_GRANT] = "restore a grant to",
                                        [ITEM_TABLESPACE] =
                                            "create the tablespace or log file group",
                                        [ITEM_VARIABLE] = "persist the variable"};
    return target_action(&restore->main, verbs[item->kind], restore_target_of(restore, item));
}

/* ---- each kind of object ---- */

static enum status statement_run(struct restore *restore, uint32_t place) {
    struct definition definition = {restore, &restore->backup.definitions.items[place], 0};
    return job_run(&restore->main, definition_work, &definition);
}

/* The cluster may have the tablespace or its file already. Both are only names, so they can be
 * shared.
 */
static enum status tablespace_create(struct restore *restore, uint32_t place) {
    const enum status status = statement_run(restore, place);
    const uint32_t number = restore->main.link.error_number;
    const bool exists = number == ER_TABLESPACE_EXISTS || number == ER_TABLESPACE_DUP_FILENAME ||
                        number == ER_CREATE_FILEGROUP_FAILED || number == ER_ALTER_FILEGROUP_FAILED;
    return status == STATUS_ABORTED && exists ? STATUS_OK : status;
}

/* An account that the cluster has already, such as root, keeps its password and its grants. */
static enum status account_create(struct restore *restore, uint32_t place) {
    struct job *job = &restore->main;
    const struct backup_item *item = &restore->backup.definitions.items[place];
    if (restore->is_claimed[place]) return object_create(restore, place);
    struct buffer probe = buffer_of(&job->arena);
    buffer_printf(&probe, "SHOW CREATE USER ");
    buffer_append(&probe, item->name);
    const enum status status = job_run_statement(job, buffer_slice(&probe));
    if (status == STATUS_ABORTED && (job->link.error_number == ER_NONEXISTING_GRANT ||
                                     job->link.error_number == ER_CANNOT_USER))
        return object_create(restore, place);
    if (status == STATUS_OK && !restore->access->is_quiet)
        log_info("the account %s exists, and stays as it is.", arena_text(&job->arena, item->name));
    return status;
}

/* A grant outlives its table, and a default role the grant of that role. */
static bool error_means_missing(uint32_t number) {
    return number == ER_NO_SUCH_TABLE || number == ER_BAD_FIELD_ERROR ||
           number == ER_SP_DOES_NOT_EXIST || number == ER_UNKNOWN_AUTHID ||
           number == ER_ROLE_NOT_GRANTED;
}

static enum status grant_run(struct restore *restore, uint32_t place) {
    const struct backup_item *items = restore->backup.definitions.items;
    uint32_t account = place;
    while (account > 0 && items[account].kind == ITEM_GRANT) account--;
    if (items[account].kind != ITEM_ACCOUNT || !restore->is_claimed[account]) return STATUS_OK;
    const enum status status = statement_run(restore, place);
    if (status != STATUS_ABORTED || !error_means_missing(restore->main.link.error_number))
        return status;
    log_warning("cannot %s, because its object was missing in the backup: %s",
                action_of(restore, &items[place]), restore->main.link.error);
    return STATUS_OK;
}

/* ALTER TABLE may drop a column that a trigger uses, but CREATE TRIGGER refuses such a body. */
static enum status trigger_create(struct restore *restore, uint32_t place) {
    const enum status status = object_create(restore, place);
    if (status != STATUS_ABORTED || restore->main.link.error_number != ER_BAD_FIELD_ERROR)
        return status;
    log_warning("cannot %s, which was invalid in the backup too: %s",
                action_of(restore, &restore->backup.definitions.items[place]),
                restore->main.link.error);
    return STATUS_OK;
}

/* These variables describe the role of the old cluster, and would stop the restore itself. */
static bool variable_forbids_writes(struct slice name) {
    return slice_equal(name, SLICE_LITERAL("read_only")) ||
           slice_equal(name, SLICE_LITERAL("super_read_only")) ||
           slice_equal(name, SLICE_LITERAL("transaction_read_only"));
}

struct variable_probe {
    struct slice name;
    uint64_t count;
};

static enum status variable_probe_work(struct job *job, void *context) {
    struct variable_probe *probe = context;
    struct buffer query = buffer_of(&job->arena);
    buffer_printf(&query, "SELECT COUNT(*) FROM performance_schema.persisted_variables "
                          "WHERE variable_name = ");
    sql_put_bytes(&query, probe->name);
    return job_query_number(job, buffer_slice(&query), &probe->count);
}

/* A value that the cluster has persisted itself stays (RESTORE-1). A refusal is only a warning,
 * because another release may lack the variable, and the data does not depend on it. */
static enum status variable_persist(struct restore *restore, uint32_t place) {
    const struct backup_item *item = &restore->backup.definitions.items[place];
    struct variable_probe probe = {.name = item->name};
    if (variable_forbids_writes(item->name)) return STATUS_OK;
    enum status status = job_run(&restore->main, variable_probe_work, &probe);
    if (status == STATUS_OK && probe.count == 0) status = statement_run(restore, place);
    if (status != STATUS_ABORTED) return status;
    log_warning("cannot %s: %s", action_of(restore, item), restore->main.link.error);
    return STATUS_OK;
}

typedef enum status item_creator(struct restore *restore, uint32_t place);

static bool kind_create(struct restore *restore, enum backup_item_kind kind, item_creator *create) {
    const struct definitions *definitions = &restore->backup.definitions;
    for (uint32_t i = 0; i < definitions->item_count; i++) {
        const struct backup_item *item = &definitions->items[i];
        bool is_of_kind = kind == ITEM_TABLE ? item_is_table(item) : item->kind == kind;
        if (!is_of_kind || !restore_wants(restore, item)) continue;
        arena_reset(&restore->main.arena);
        const enum status status = create(restore, i);
        if (!job_report(&restore->main, status, action_of(restore, item))) return false;
    }
    return true;
}

enum view_pass { PASS_TRIES, PASS_REPORTS };

/* Tries the views that are not done, and counts its successes. Returns false after a failure. */
static bool views_pass(struct restore *restore, bool *is_done, enum view_pass pass,
                       uint32_t *count_out) {
    const struct definitions *definitions = &restore->backup.definitions;
    *count_out = 0;
    for (uint32_t i = 0; i < definitions->item_count; i++) {
        const struct backup_item *item = &definitions->items[i];
        bool is_view = item->kind == ITEM_VIEW || item->kind == ITEM_INVALID_VIEW;
        if (!is_view || is_done[i] || !restore_wants(restore, item)) continue;
        arena_reset(&restore->main.arena);
        const enum status status = object_create(restore, i);
        is_done[i] = status == STATUS_OK;
        *count_out += is_done[i];
        if (status == STATUS_ABORTED && pass == PASS_TRIES) continue;
        if (status == STATUS_ABORTED && item->kind == ITEM_INVALID_VIEW)
            log_warning("cannot %s, which was invalid in the backup too: %s",
                        action_of(restore, item), restore->main.link.error);
        else if (!job_report(&restore->main, status, action_of(restore, item)))
            return false;
    }
    return true;
}

/* Each pass creates at least the views whose own views exist, so there are at most as many passes
 * as views can nest. */
static bool views_create(struct restore *restore) {
    bool *is_done = arena_array(&restore->arena, bool, restore->backup.definitions.item_count);
    for (uint32_t count = 1; count > 0;)
        if (!views_pass(restore, is_done, PASS_TRIES, &count)) return false;
    uint32_t count;
    return views_pass(restore, is_done, PASS_REPORTS, &count);
}

bool restore_create_tables(struct restore *restore) {
    return kind_create(restore, ITEM_TABLESPACE, tablespace_create) &&
           kind_create(restore, ITEM_DATABASE, statement_run) &&
           kind_create(restore, ITEM_TABLE, object_create);
}

bool restore_create_rest(struct restore *restore) {
    return kind_create(restore, ITEM_ACCOUNT, account_create) &&
           kind_create(restore, ITEM_ROUTINE, object_create) && views_create(restore) &&
           kind_create(restore, ITEM_TRIGGER, trigger_create) &&
           kind_create(restore, ITEM_GRANT, grant_run) &&
           kind_create(restore, ITEM_EVENT, object_create) &&
           kind_create(restore, ITEM_VARIABLE, variable_persist);
}
