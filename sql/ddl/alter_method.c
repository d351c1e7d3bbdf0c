/* alter_method.c: chooses how ALTER TABLE installs a new definition, and checks ALGORITHM and LOCK.
 *
 * Each kind of change needs at least a certain method (`rules`), and the statement runs with the
 * most expensive one. Whether stored values are valid for a new type is known only to the
 * controller, so we rebuild the table if it answers UNSUPPORTED to a change in place.
 *
 * A clause is judged by what Tessera does, so it is accepted in more cases than in MySQL:
 *
 *     ALGORITHM=INSTANT   no row is read or written
 *     ALGORITHM=INPLACE   writers can run, or MySQL would not copy the table either. As in
 *                         MySQL, a rebuild that also checks a new foreign key is refused. As in
 *                         NDB, so is one that leaves an NDB table without its primary key.
 *     LOCK=NONE           writers can run
 *
 *   (ALTER-METHOD-1) A change in place is atomic, because the controller prepares new indexes and
 *       constraints unseen. It refuses the combinations for which it cannot
 *       (meta/job/alter_step.c).
 *   (ALTER-METHOD-2) AUTO_INCREMENT = n below the counter sets it back to n, or to the value after
 *       the largest one in the table. A counter can never decrease, because statements and caches
 *       in all SQL daemons hold ranges of it. So the table is rebuilt with a new counter.
 */
#include "base/planted.h"
#include "cluster/counters.h"
#include "cluster/dictionary.h"
#include "cluster/read.h"
#include "row/table/partition.h"
#include "sql/common/primary_key.h"
#include "sql/ddl/alter.h"
#include "sql/ddl/replica.h"
#include "sql/ddl/ring.h"

/* The methods, in the order of their cost. */
enum method {
    METHOD_INSTANT,  /* Only the definition changes. */
    METHOD_IN_PLACE, /* Indexes are built and constraints are validated, while writers run. */
    METHOD_REBUILD,  /* The rows are written to a new table, online if possible (rebuild.c). */
};
enum mysql_method { MYSQL_IN_PLACE, MYSQL_COPY };

static const struct rule {
    enum alter_change change;
    enum method method;
    /* MySQL reports the table's rows as affected if it copies them, and 0 otherwise. */
    enum mysql_method in_mysql;
    const char *reason; /* MySQL's reason for refusing ALGORITHM=INSTANT, or NULL. */
} rules[] = {
    {ALTER_DEMANDS_COPY, METHOD_REBUILD, MYSQL_COPY, NULL},
    {ALTER_ORDERS_ROWS, METHOD_REBUILD, MYSQL_COPY, NULL},
    {ALTER_REPARTITIONS, METHOD_REBUILD, MYSQL_COPY, NULL},
    {ALTER_COMPUTES_COLUMN, METHOD_REBUILD, MYSQL_COPY, NULL},
    {ALTER_ADDS_CHECK, METHOD_IN_PLACE, MYSQL_COPY, NULL},
    {ALTER_CHANGES_EXPRESSION, METHOD_INSTANT, MYSQL_COPY, NULL},
    {ALTER_VALIDATES, METHOD_INSTANT, MYSQL_COPY, NULL},
    {ALTER_CHANGES_TYPE, METHOD_INSTANT, MYSQL_COPY,
     "Need to rebuild the table to change column type"},
    {ALTER_ADDS_FOREIGN_KEY, METHOD_IN_PLACE, MYSQL_COPY,
     "Adding foreign keys needs foreign_key_checks=OFF"},
    {ALTER_DROPS_PRIMARY_KEY, METHOD_REBUILD, MYSQL_COPY,
     "Dropping a primary key is not allowed without also adding a new primary key"},
    {ALTER_ADDS_COUNTER, METHOD_REBUILD, MYSQL_IN_PLACE,
     "Adding an auto-increment column requires a lock"},
    {ALTER_ADDS_FULL_TEXT, METHOD_REBUILD, MYSQL_IN_PLACE,
     "Fulltext index creation requires a lock"},
    {ALTER_INDEXES_NEW_VIRTUAL, METHOD_REBUILD, MYSQL_IN_PLACE,
     "ADD COLUMN col...VIRTUAL, ADD INDEX(col)"},
    {ALTER_ADDS_INDEX, METHOD_IN_PLACE, MYSQL_IN_PLACE, NULL},
    {ALTER_REWRITES_ROWS, METHOD_REBUILD, MYSQL_IN_PLACE, NULL},
};

/* Combines the rules for a statement's changes. It takes the first reason that they give. */
static struct rule rule_of(uint32_t changes) {
    struct rule all = {.method = METHOD_INSTANT, .in_mysql = MYSQL_IN_PLACE};
    for (size_t i = ARRAY_COUNT(rules); i-- > 0;) {
        if ((changes & rules[i].change) == 0) continue;
        all.method = MAX(all.method, rules[i].method);
        all.in_mysql = MAX(all.in_mysql, rules[i].in_mysql);
        if (rules[i].reason != NULL) all.reason = rules[i].reason;
    }
    return all;
}

/* ---- ALGORITHM and LOCK ---- */

static int32_t word_of(struct slice word, const char *const *words, uint32_t count) {
    if (word.size == 0) return 0;
    for (uint32_t i = 0; i < count; i++)
        if (slice_is_word(word, words[i])) return (int32_t)i;
    return -1;
}

/* Refuses a clause, and suggests another. `reason` may be NULL. */
static enum status refuse(struct diagnostics *diagnostics, const char *clause, const char *reason,
                          const char *other) {
    if (reason == NULL)
        return diagnostics_error(diagnostics, ER_ALTER_OPERATION_NOT_SUPPORTED, clause, other);
    return diagnostics_error(diagnostics, ER_ALTER_OPERATION_NOT_SUPPORTED_REASON, clause, reason,
                             other);
}

enum status alter_clauses_of(struct session *session, const struct ast_alter_table *ast,
                             struct alter_clauses *clauses_out) {
    static const char *const algorithms[] = {"DEFAULT", "INSTANT", "INPLACE", "COPY"};
    static const char *const locks[] = {"DEFAULT", "NONE", "SHARED", "EXCLUSIVE"};
    struct diagnostics *diagnostics = session->frame->diagnostics;
    int32_t algorithm = word_of(ast->algorithm, algorithms, ARRAY_COUNT(algorithms));
    int32_t lock = word_of(ast->lock, locks, ARRAY_COUNT(locks));
    const char *text =
        arena_text(session->frame->arena, algorithm < 0 ? ast->algorithm : ast->lock);
    if (algorithm < 0) return diagnostics_error(diagnostics, ER_UNKNOWN_ALTER_ALGORITHM, text);
    if (lock < 0) return diagnostics_error(diagnostics, ER_UNKNOWN_ALTER_LOCK, text);
    if (ast->validation != AST_UNSET && ast->actions.count == 0)
        return diagnostics_error(diagnostics, ER_WRONG_USAGE, "ALTER", "WITH VALIDATION");
    /* As in MySQL, every clause suits TRUNCATE PARTITION, which copies no row. */
    if (ast->actions.count == 1 && ast->actions.items[0].kind == AST_ALTER_TRUNCATE_PARTITIONS)
        algorithm = lock = 0;
    *clauses_out = (struct alter_clauses){(enum alter_algorithm)algorithm, lock == 1, lock > 1};
    if (algorithm == ALTER_INSTANT && lock != 0)
        return diagnostics_error(diagnostics, ER_WRONG_USAGE, "ALGORITHM=INSTANT",
                                 "LOCK=NONE/SHARED/EXCLUSIVE");
    if (algorithm == ALTER_COPY && clauses_out->is_lock_none)
        return refuse(diagnostics, "LOCK=NONE", "COPY algorithm requires a lock", "LOCK=SHARED");
    return STATUS_OK;
}

static enum status refuse_instant(const struct ddl_alter *alter, const char *reason) {
    return refuse(alter->table.diagnostics, "ALGORITHM=INSTANT", reason, "ALGORITHM=COPY/INPLACE");
}

enum status alter_check_exchange(const struct ddl_alter *alter,
                                 const struct alter_clauses *clauses) {
    if (clauses->algorithm_kind == ALTER_INSTANT) return refuse_instant(alter, NULL);
    if (!clauses->is_lock_none) return STATUS_OK;
    return refuse(alter->table.diagnostics, "LOCK=NONE", NULL, "LOCK=SHARED");
}

/* ---- the choice ---- */

/* Applies ORDER BY only to a table that is stored in the order of its hidden row ids. For any other
 * table it is ignored with a warning. */
static void decide_order(struct ddl_alter *alter, const struct table_definition *definition) {
    if (alter->order == NULL) return;
    if (primary_key_presented(definition) == NULL) {
        alter->needs_copy = true;
        return;
    }
    alter->order = NULL;
    diagnostics_warn_text(alter->table.diagnostics, ER_UNKNOWN_ERROR,
                          "ORDER BY ignored as there is a user-defined clustered index in the "
                          "table '%s'",
                          ddl_text(&alter->table, alter->table.definition.name));
}

bool alter_is_same(const struct ddl_alter *alter, const struct table_definition *wanted) {
    struct buffer old = buffer_of(alter->table.arena), made = buffer_of(alter->table.arena);
    table_encode(alter->old, &old);
    table_encode(wanted, &made);
    return slice_equal(buffer_slice(&old), buffer_slice(&made));
}

/* Sets lowers_counter if AUTO_INCREMENT = n is below the table's counter (ALTER-METHOD-2). */
static enum status note_lowered_counter(struct ddl_alter *alter) {
    struct session *session = alter->table.session;
    const struct table_definition *old = alter->old;
    if (!alter->names_counter || table_auto_increment_column(old) < 0) return STATUS_OK;
    const struct table *table = ddl_is_temporary(old)
                                    ? temporary_find(session, old->database, old->name)
                                    : schema_table_by_id(session->schema, old->id);
    if (table == NULL) return STATUS_OLD_SCHEMA;
    uint64_t next;
    enum status status =
        cluster_sequence_peek(session_cluster(session), session->waiter, table, &next);
    if (status != STATUS_OK) return diagnostics_status(alter->table.diagnostics, status);
    alter->lowers_counter = MAX(alter->table.definition.auto_increment, (uint64_t)1) < next;
    return STATUS_OK;
}

/* FORCE makes used row versions available again, and replaces index tables that have lost entries
 * (R15). It gains nothing on other tables, because the shards free space continuously. */
static bool force_rebuilds(const struct ddl_alter *alter) {
    if (!alter->is_forced) return false;
    struct session *session = alter->table.session;
    const struct table *table = catalog_find(session, alter->old->database, alter->old->name);
    return table_row_version(alter->old) > 0 ||
           (table != NULL && cluster_has_lost_entries(session_cluster(session), table));
}

static uint32_t changes_of(const struct ddl_alter *alter, const struct alter_clauses *clauses,
                           const struct table_definition *pending) {
    bool moves_rows =
        (pending->partitioning == NULL) != (alter->old->partitioning == NULL) ||
        partition_hash_changes(alter->old, pending) ||
        pending->partition_part_count != alter->old->partition_part_count ||
        pending->skipped_key_parts != alter->old->skipped_key_parts ||
        (pending->shard_run_bits != alter->old->shard_run_bits && !PLANTED(REHASH_IN_PLACE)) ||
        table_option_difference(pending, alter->old, TRAIT_REBUILDS) != NULL;
    bool rewrites = alter->needs_copy || alter->changes_full_text || alter->lowers_counter ||
                    force_rebuilds(alter) || moves_rows || alter_checks_rings(alter, pending) ||
                    ddl_virtuals_need_rebuild(alter, pending);
    return alter_compare(alter, pending) | (rewrites ? ALTER_REWRITES_ROWS : 0) |
           (clauses->algorithm_kind == ALTER_COPY ? ALTER_DEMANDS_COPY : 0);
}

static enum status by_temporary(struct ddl_alter *alter, const struct alter_clauses *clauses,
                                struct table_definition *definition) {
    enum alter_algorithm algorithm = clauses->algorithm_kind;
    if (algorithm == ALTER_INSTANT || algorithm == ALTER_INPLACE)
        return refuse(alter->table.diagnostics,
                      algorithm == ALTER_INSTANT ? "ALGORITHM=INSTANT" : "ALGORITHM=INPLACE", NULL,
                      "ALGORITHM=COPY");
    bool is_same =
        alter_is_same(alter, definition) && !alter->lowers_counter && alter->order == NULL;
    return is_same ? STATUS_OK : alter_temporary(alter, definition);
}

/* Returns whether the statement makes an existing column NOT NULL. */
static bool forbids_null(const struct ddl_alter *alter, const struct table_definition *definition) {
    for (uint32_t i = 0; i < alter->table.column_count; i++)
        if (alter->sources[i] >= 0 && !column_type_is_nullable(&definition->columns[i].type) &&
            column_type_is_nullable(&alter->old->columns[alter->sources[i]].type))
            return true;
    return false;
}

static enum status by_rebuild(struct ddl_alter *alter, const struct alter_clauses *clauses,
                              const struct rule *rule, struct table_definition *definition) {
    if (clauses->algorithm_kind == ALTER_INSTANT) return refuse_instant(alter, rule->reason);
    const char *obstacle = alter->adds_foreign_key
                               ? "Adding foreign keys needs foreign_key_checks=OFF"
                               : alter_rebuild_obstacle(alter, definition);
    if (clauses->algorithm_kind == ALTER_INPLACE && rule->in_mysql == MYSQL_COPY &&
        obstacle != NULL)
        return refuse(alter->table.diagnostics, "ALGORITHM=INPLACE",
                      rule->reason != NULL ? obstacle : NULL, "ALGORITHM=COPY");
    enum status status = alter_purge(alter);
    if (status == STATUS_OK) status = alter_by_rebuild(alter, clauses, definition);
    /* A change that MySQL makes in place converts no value, so only a NULL in a column that becomes
     * NOT NULL can count as truncated. InnoDB has an error of its own for that. */
    struct diagnostics *diagnostics = alter->table.diagnostics;
    if (rule->in_mysql == MYSQL_COPY || diagnostics->error.number != WARN_DATA_TRUNCATED ||
        !forbids_null(alter, definition))
        return status;
    diagnostics_clear(diagnostics);
    return diagnostics_error(diagnostics, ER_INVALID_USE_OF_NULL);
}

/* Returns UNSUPPORTED, without an error, if the table must be rebuilt instead. */
static enum status without_rebuild(struct ddl_alter *alter, const struct alter_clauses *clauses,
                                   const struct rule *rule,
                                   const struct table_definition *pending) {
    if (clauses->algorithm_kind == ALTER_INSTANT &&
        (rule->method != METHOD_INSTANT || alter->is_forced))
        return refuse_instant(alter, rule->reason);
    const bool changes_expiry = alter_changes_expiry(alter, pending);
    if (clauses->algorithm_kind == ALTER_INSTANT && changes_expiry)
        return refuse_instant(alter, "Changing the TTL must first delete the expired rows");
    if (changes_expiry || alter_may_be_violated(pending)) {
        enum status status = alter_purge(alter);
        if (status != STATUS_OK) return status;
    }
    if (!alter_is_same(alter, pending)) return alter_in_place(alter, pending);
    /* A RENAME TO without other changes runs as RENAME TABLE, which makes new writers wait. */
    if (alter->rename_to == NULL || !clauses->is_lock_none) return STATUS_OK;
    return refuse(alter->table.diagnostics, "LOCK=NONE/SHARED", NULL, "LOCK=EXCLUSIVE");
}

/* The binlog has ALGORITHM=COPY only to number rows in order, or to replace NULL. */
static bool is_copied_by_mysql(const struct ddl_alter *alter, uint32_t changes,
                               const struct table_definition *definition) {
    const struct session *session = alter->table.session;
    if ((changes & ALTER_ADDS_COUNTER) != 0 && !session->frame->repeats_mysql) return true;
    const bool replaces_null = forbids_null(alter, definition);
    if (replaces_null && (session->settings->eval_mode & EVAL_STRICT) == 0) return true;
    if (!replaces_null && !session->frame->repeats_mysql) changes &= ~(uint32_t)ALTER_DEMANDS_COPY;
    return rule_of(changes).in_mysql == MYSQL_COPY;
}

enum status alter_by_best_method(struct ddl_alter *alter, const struct ast_alters *actions,
                                 const struct alter_clauses *clauses,
                                 struct table_definition *definition) {
    enum status status = alter_authorize_expiry(alter, definition);
    if (status == STATUS_OK) status = note_lowered_counter(alter);
    if (status != STATUS_OK) return status;
    decide_order(alter, definition);
    if (ddl_is_temporary(alter->old)) return by_temporary(alter, clauses, definition);
    alter_note_instant_columns(alter, definition);
    const struct table_definition pending = ddl_with_pending_constraints(alter, definition);
    const uint32_t changes = changes_of(alter, clauses, &pending);
    alter->is_copied_by_mysql = is_copied_by_mysql(alter, changes, definition) ||
                                alter_innodb_falls_back(alter, actions, definition, changes);
    if (alter_numbers_rows(alter)) definition->auto_increment = alter_first_number(alter);
    status = alter_compare_with_mysql(alter, definition);
    if (status != STATUS_OK) return status;
    const struct rule rule = rule_of(changes | (alter->table.recomputes ? ALTER_REWRITES_ROWS : 0));
    if (definition->is_ndb && clauses->algorithm_kind == ALTER_INPLACE &&
        primary_key_presented(alter->old) != NULL && primary_key_presented(definition) == NULL)
        return refuse(alter->table.diagnostics, "ALGORITHM=INPLACE",
                      rule_of(ALTER_DROPS_PRIMARY_KEY).reason, "ALGORITHM=COPY");
    alter->is_in_place_in_mysql = rule.in_mysql == MYSQL_IN_PLACE;
    if (alter->table.session->frame->repeats_mysql && alter->converts_charset)
        alter->is_in_place_in_mysql = !alter->is_copied_by_mysql;
    status = rule.method == METHOD_REBUILD ? STATUS_UNSUPPORTED
                                           : without_rebuild(alter, clauses, &rule, &pending);
    if (status == STATUS_UNSUPPORTED && alter->table.diagnostics->error.number == 0)
        status = by_rebuild(alter, clauses, &rule, definition);
    if (rule.in_mysql == MYSQL_IN_PLACE) alter->table.session->frame->answer->affected_rows = 0;
    return status;
}
