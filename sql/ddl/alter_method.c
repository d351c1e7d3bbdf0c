/* alter_method.c: chooses how ALTER TABLE installs a new definition, and checks ALGORITHM and LOCK.
 *
 * We prefer a change in place, and fall back to a copy if the controller answers UNSUPPORTED. See
 * "How ALTER TABLE chooses its method" in sql/ddl/README.md.
 *
 *   (ALTER-METHOD-1) A change in place is atomic, because the controller prepares new indexes and
 *       constraints unseen. It refuses the combinations for which it cannot (meta/alter_step.c).
 *   (ALTER-METHOD-2) AUTO_INCREMENT = n below the counter sets it back to n, or to the value after
 *       the largest one in the table. A counter can never decrease, because statements and caches
 *       in all SQL daemons hold ranges of it. So the rows are copied into a table with a new
 *       counter.
 */
#include "sql/common/primary_key.h"
#include "sql/ddl/alter.h"

/* ---- ALGORITHM and LOCK ---- */

static int32_t word_of(struct slice word, const char *const *words, uint32_t count) {
    if (word.size == 0) return 0;
    for (uint32_t i = 0; i < count; i++)
        if (slice_equal_nocase(word, slice_of_text(words[i]))) return (int32_t)i;
    return -1;
}

enum status alter_clauses_of(struct session *session, struct slice algorithm, struct slice lock,
                             struct alter_clauses *clauses_out) {
    static const char *const algorithms[] = {"DEFAULT", "INSTANT", "INPLACE", "COPY"};
    static const char *const locks[] = {"DEFAULT", "NONE", "SHARED", "EXCLUSIVE"};
    int32_t algorithm_kind = word_of(algorithm, algorithms, ARRAY_COUNT(algorithms));
    int32_t kept = word_of(lock, locks, ARRAY_COUNT(locks));
    const char *text = arena_text(session->frame->arena, algorithm_kind < 0 ? algorithm : lock);
    if (algorithm_kind < 0)
        return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_ALTER_ALGORITHM, text);
    if (kept < 0)
        return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_ALTER_LOCK, text);
    *clauses_out =
        (struct alter_clauses){(enum alter_algorithm)algorithm_kind, kept == 1, kept > 1};
    if (algorithm_kind != ALTER_COPY || kept != 1) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_ALTER_OPERATION_NOT_SUPPORTED_REASON,
                             "LOCK=NONE", "COPY algorithm requires a lock", "LOCK=SHARED");
}

enum status alter_check_copy(const struct ddl_alter *alter, const struct alter_clauses *clauses) {
    struct session *session = alter->table.session;
    /* MySQL accepts ALGORITHM=INPLACE for FULLTEXT keys and AUTO_INCREMENT, so we do too, although
     * we copy the table. */
    bool is_in_place = (alter->changes_full_text || alter->lowers_counter) && !alter->needs_copy &&
                       clauses->algorithm_kind == ALTER_INPLACE;
    bool is_refused = !is_in_place && (clauses->algorithm_kind == ALTER_INSTANT ||
                                       clauses->algorithm_kind == ALTER_INPLACE);
    if (clauses->algorithm_kind == ALTER_INPLACE && alter->adds_foreign_key)
        return diagnostics_error(session->frame->diagnostics,
                                 ER_ALTER_OPERATION_NOT_SUPPORTED_REASON, "ALGORITHM=INPLACE",
                                 "Adding foreign keys needs foreign_key_checks=OFF",
                                 "ALGORITHM=COPY");
    if (is_refused)
        return diagnostics_error(session->frame->diagnostics, ER_ALTER_OPERATION_NOT_SUPPORTED,
                                 clauses->algorithm_kind == ALTER_INSTANT ? "ALGORITHM=INSTANT"
                                                                          : "ALGORITHM=INPLACE",
                                 "ALGORITHM=COPY");
    if (!clauses->is_lock_none) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_ALTER_OPERATION_NOT_SUPPORTED,
                             "LOCK=NONE", "LOCK=SHARED");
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

enum status alter_by_best_method(struct ddl_alter *alter, const struct alter_clauses *clauses,
                                 struct table_definition *definition) {
    enum status status = note_lowered_counter(alter);
    if (status != STATUS_OK) return status;
    decide_order(alter, definition);
    if (alter_is_same(alter, definition) && !alter->lowers_counter && alter->order == NULL)
        return STATUS_OK;
    if (ddl_is_temporary(alter->old)) return alter_temporary(alter, definition);
    const struct table_definition pending = ddl_with_pending_constraints(alter, definition);
    alter->needs_copy |= ddl_virtuals_need_rebuild(alter, &pending);
    bool needs_validation = table_has_constraint(&pending, CONSTRAINT_UNVALIDATED);
    bool is_too_slow =
        clauses->algorithm_kind == ALTER_INSTANT && (needs_validation || alter->adds_foreign_key);
    bool is_copy = alter->needs_copy || alter->changes_full_text ||
                   clauses->algorithm_kind == ALTER_COPY || alter->lowers_counter || is_too_slow;
    if (!is_copy) {
        status = alter_in_place(alter, &pending);
        if (status != STATUS_UNSUPPORTED) return status;
    }
    bool is_in_place = clauses->algorithm_kind != ALTER_INSTANT && !alter->adds_foreign_key &&
                       alter_rebuild_obstacle(alter, definition) == NULL;
    bool is_accepted = is_in_place || clauses->algorithm_kind == ALTER_DEFAULT;
    status = is_accepted ? STATUS_OK : alter_check_copy(alter, clauses);
    return status == STATUS_OK ? alter_by_rebuild(alter, clauses, definition) : status;
}
