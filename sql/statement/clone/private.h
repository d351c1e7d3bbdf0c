/* private.h: the state of a clone, which the files of this folder share. */
#ifndef SQL_STATEMENT_CLONE_PRIVATE_H
#define SQL_STATEMENT_CLONE_PRIVATE_H

#include "cluster/kept/kept.h"
#include "row/table/backup_item.h"
#include "sql/statement/statement.h"

#define STAGING_PREFIX "#clone"

struct past;

enum clone_purpose {
    CLONE_COPIES,   /* The clone is independent of all other tables (CLONE-2). */
    CLONE_RESTORES, /* A FLASHBACK copies the rows, and keeps all references. */
    CLONE_REVIVES,  /* A FLASHBACK changes only the dictionary. */
};

struct clone_item {
    /* Its references already lead to the clone. With CLONE_REVIVES, the bytes of a table are those
     * of DDL_REVIVE_TABLE. */
    struct backup_item item;
    /* The name under which a table, or the table of triggers, is installed. */
    struct slice table;
    bool is_installed;
};

/* All of it lives in the statement's arena, and none in the dictionary. */
struct clone {
    struct session *session;
    struct arena *arena;
    struct ast_name source, target; /* Those of a database have no `object`. */
    enum clone_purpose purpose;
    const struct past *past;   /* The restore point that is the source, or NULL. */
    struct kept_name snapshot; /* The source if `past` is NULL. */
    bool replaces;             /* The table takes the place of the one that its TRUNCATE created. */
    /* The parents outside the clone that its foreign keys reference. */
    struct table_access *parents;
    uint32_t parent_count, parent_capacity;
    struct slice options; /* Those of the source's database. */
    struct clone_item *items;
    uint32_t count, capacity;
    struct slice *warnings;
    uint32_t warning_count, warning_capacity;
    uint64_t row_count;
};

static inline bool clone_is_of_database(const struct clone *clone) {
    return clone->source.object.size == 0;
}

/* Events of a copy or under another name would do the work of the original's a second time. */
static inline bool clone_disables_events(const struct clone *clone) {
    return clone->purpose == CLONE_COPIES ||
           !slice_equal(clone->source.schema, clone->target.schema);
}

static inline struct slice clone_final_name(const struct clone *clone, struct slice name) {
    return clone_is_of_database(clone) ? name : clone->target.object;
}

/* All functions report their errors. */

/* Gives the source and the target their databases, and refuses those of the system. */
MUST_USE enum status clone_resolve(struct clone *clone);
/* Checks that the target can be created. Returns END, with a note, if it exists and `ast` has IF
 * NOT EXISTS. `ast` may be NULL. */
MUST_USE enum status clone_check_target(const struct clone *clone, const struct ast_clone *ast);
/* Lists what to install, and checks the privileges for that. Unless the source is a restore point,
 * session->schema must be the snapshot's dictionary. */
MUST_USE enum status clone_list(struct clone *clone);
/* Creates and fills all that is listed. */
MUST_USE enum status clone_install(struct clone *clone);
/* Gives the statement the warnings and the count of the copied rows. */
void clone_answer(const struct clone *clone);
/* Copies the rows of a table into its empty staged table. */
MUST_USE enum status clone_fill(struct clone *clone, const struct clone_item *table);

#endif
