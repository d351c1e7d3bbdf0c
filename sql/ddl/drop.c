/* ddl/drop.c: DROP TABLE, TRUNCATE, RENAME TABLE.
 *
 * Each table that is dropped is one change of the dictionary. A DROP of several first looks whether
 * all are there, as MySQL 8 does, so it fails before the first goes; only a failure of meta in
 * between can leave some. A RENAME is one change, whatever it names. A table that has got a child
 * while its request waited for its turn (OLD_SCHEMA) is looked at again.
 */
#include "sql/catalog/privilege.h"
#include "sql/catalog/routine.h"
#include "sql/common/reference.h"
#include "sql/ddl/ddl.h"
#include "sql/query/query.h"

#define ATTEMPTS_MAX     100
#define RENAME_PAIRS_MAX 1024 /* each is compared with all others, in one turn */

static struct ddl_change change_of(struct session *session, enum ddl_kind kind,
                                   struct slice database, struct slice name) {
    return (struct ddl_change){.kind = kind,
                               .database = arena_copy(session->frame->arena, database),
                               .name = arena_copy(session->frame->arena, name)};
}

/* All tables of a statement are locked at once, so that a time-out leaves all of them. */
static struct ddl_lock lock_of(struct session *session, const struct ast_names *names) {
    struct arena *arena = session->frame->arena;
    struct table_access *tables = arena_array(arena, struct table_access, names->count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < names->count; i++) {
        const struct ast_name *name = &names->items[i];
        struct slice database = name->schema.size > 0 ? name->schema : session->frame->database;
        if (temporary_find(session, database, name->object) == NULL)
            tables[count++] = (struct table_access){database, name->object, TABLE_LOCK_WRITE};
    }
    return (struct ddl_lock){DDL_LOCK_WHOLE, tables, count};
}

static void append_name(struct buffer *names, struct slice database, struct slice name) {
    if (names->size > 0) buffer_append_byte(names, ',');
    buffer_append(names, database);
    buffer_append_byte(names, '.');
    buffer_append(names, name);
}

/* 1051 with all that are missing; a note with IF EXISTS. */
static enum status tell_missing(struct session *session, const struct ast_drop *drop,
                                struct buffer *missing) {
    if (missing->size == 0) return STATUS_OK;
    const char *names = arena_text(session->frame->arena, buffer_slice(missing));
    if (!drop->if_exists)
        return diagnostics_error(session->frame->diagnostics, ER_BAD_TABLE_ERROR, names);
    diagnostics_warn(session->frame->diagnostics, CONDITION_NOTE, ER_BAD_TABLE_ERROR, names);
    return STATUS_OK;
}

/* 3730 for a table whose children stay. */
static enum status check_parent(struct session *session, const struct ast_names *names,
                                uint32_t place) {
    const struct ast_name *name = &names->items[place];
    const struct reference_definition *reference;
    struct arena *arena = session->frame->arena;
    struct slice database;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK) return status;
    bool is_shared = temporary_find(session, database, name->object) == NULL &&
                     schema_table(session->schema, database, name->object) != NULL;
    if (!is_shared) return STATUS_OK;
    const struct table *child =
        ddl_referring_table(session, database, name->object, names, &reference);
    if (child == NULL) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_FK_CANNOT_DROP_PARENT,
                             arena_text(arena, name->object), arena_text(arena, reference->name),
                             arena_text(arena, child->definition->name));
}

/* NOT_FOUND, without an error: another session was faster. */
static enum status drop_one(struct session *session, const struct ast_names *names, uint32_t place,
                            struct slice database, const struct ddl_lock *lock) {
    enum status status = STATUS_OLD_SCHEMA;
    for (uint32_t i = 0; i < ATTEMPTS_MAX && status == STATUS_OLD_SCHEMA; i++) {
        status = check_parent(session, names, place);
        if (status != STATUS_OK) return status;
        struct ddl_change change =
            change_of(session, DDL_DROP_TABLE, database, names->items[place].object);
        status = table_lock_change(session, lock, &change);
    }
    return status == STATUS_OK || status == STATUS_NOT_FOUND ? status
                                                             : ddl_refused(session, status);
}

enum status ddl_drop_table_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_drop *drop = statement->drop;
    struct buffer missing = buffer_of(session->frame->arena), gone = missing;
    struct slice database;
    for (uint32_t i = 0; i < drop->names.count; i++) {
        const struct ast_name *name = &drop->names.items[i];
        enum status status = catalog_database(session, name->schema, &database);
        if (status != STATUS_OK) return status;
        const struct table *own = temporary_find(session, database, name->object);
        if (own != NULL && query_is_at(session, own))
            return diagnostics_error(session->frame->diagnostics, ER_CANT_REOPEN_TABLE,
                                     arena_text(session->frame->arena, name->object));
        if (own != NULL) continue;
        if (!drop->is_temporary) status = ddl_name(session, name, PRIVILEGE(DROP), &database);
        if (status != STATUS_OK) return status;
        if (drop->is_temporary || schema_table(session->schema, database, name->object) == NULL)
            append_name(&missing, database, name->object);
    }
    const struct ddl_lock lock = lock_of(session, &drop->names);
    enum status status = tell_missing(session, drop, &missing);
    for (uint32_t i = 0; i < drop->names.count && status == STATUS_OK && !drop->is_temporary; i++)
        status = check_parent(session, &drop->names, i);
    for (uint32_t i = 0; i < drop->names.count && status == STATUS_OK; i++) {
        const struct ast_name *name = &drop->names.items[i];
        status = catalog_database(session, name->schema, &database);
        if (status != STATUS_OK) break;
        const struct table *own = temporary_find(session, database, name->object);
        if (own != NULL) temporary_drop(session, own);
        bool is_over = own != NULL || drop->is_temporary;
        if (is_over || schema_table(session->schema, database, name->object) == NULL) continue;
        status = drop_one(session, &drop->names, i, database, &lock);
        bool is_gone = status == STATUS_NOT_FOUND;
        if (is_gone) append_name(&gone, database, name->object);
        if (status != STATUS_OK && !is_gone) return status;
        status = is_gone ? STATUS_OK : ddl_triggers_drop(session, database, name->object);
    }
    return status == STATUS_OK ? tell_missing(session, drop, &gone) : status;
}

static enum status check_truncate(struct session *session, struct slice database,
                                  struct slice name) {
    const struct reference_definition *reference;
    const struct table *child = ddl_referring_table(session, database, name, NULL, &reference);
    if (child == NULL) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_TRUNCATE_ILLEGAL_FK,
                             reference_text(child->definition, child->definition->name, reference,
                                            session->frame->arena));
}

/* An empty one in its place. */
static enum status truncate_temporary(struct session *session, const struct table *table) {
    const struct table *empty;
    struct buffer bytes = buffer_of(session->frame->arena);
    struct table_definition *definition;
    table_encode(table->definition, &bytes);
    enum status status = table_decode(buffer_slice(&bytes), session->frame->arena, &definition);
    CHECK(status == STATUS_OK);
    definition->auto_increment = 0;
    temporary_drop(session, table);
    return temporary_create(session, definition, &empty);
}

enum status ddl_truncate_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_name *name = &statement->drop->names.items[0];
    const struct table *table;
    struct slice database;
    enum status status = catalog_database(session, name->schema, &database);
    if (status != STATUS_OK) return status;
    const struct table *own = temporary_find(session, database, name->object);
    if (own != NULL) return truncate_temporary(session, own);
    status = ddl_name(session, name, PRIVILEGE(DROP), &database);
    if (status == STATUS_OK) status = catalog_table(session, name, &table);
    if (status != STATUS_OK) return status;
    status = STATUS_OLD_SCHEMA;
    for (uint32_t i = 0; i < ATTEMPTS_MAX && status == STATUS_OLD_SCHEMA; i++) {
        status = check_truncate(session, database, name->object);
        if (status != STATUS_OK) return status;
        struct ddl_change change = change_of(session, DDL_TRUNCATE_TABLE, database, name->object);
        status = ddl_change_locked(session, DDL_LOCK_FIRST_STEP, name->object, &change);
    }
    return status == STATUS_OK ? STATUS_OK : ddl_refused(session, status);
}

/* ---- RENAME ---- */

/* Names, and who may use them. Which are there is the dictionary's to say: an earlier pair may have
 * given or left a name. */
static enum status rename_name(struct session *session, const struct ast_name *from,
                               const struct ast_name *to, struct ddl_rename *rename_out) {
    struct arena *arena = session->frame->arena;
    struct slice database, new_database;
    enum status status = ddl_name(session, from, PRIVILEGE(ALTER) | PRIVILEGE(DROP), &database);
    if (status == STATUS_OK)
        status = ddl_name(session, to, PRIVILEGE(CREATE) | PRIVILEGE(INSERT), &new_database);
    if (status == STATUS_OK) status = ddl_name_fits(session, to->object);
    if (status != STATUS_OK) return status;
    if (!schema_has_database(session->schema, new_database))
        return diagnostics_error(session->frame->diagnostics, ER_BAD_DB_ERROR,
                                 arena_text(arena, new_database));
    bool is_moved = !slice_equal(database, new_database);
    if (is_moved && table_has_triggers(session, database, from->object))
        return diagnostics_error(session->frame->diagnostics, ER_TRG_IN_WRONG_SCHEMA);
    *rename_out = (struct ddl_rename){.database = arena_copy(arena, database),
                                      .name = from->object,
                                      .new_database = arena_copy(arena, new_database),
                                      .new_name = to->object};
    return STATUS_OK;
}

static enum status rename_refused(struct session *session, const struct ddl_rename *rename,
                                  enum status status) {
    struct arena *arena = session->frame->arena;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (status == STATUS_DUPLICATE)
        return diagnostics_error(diagnostics, ER_TABLE_EXISTS_ERROR,
                                 arena_text(arena, rename->new_name));
    if (status == STATUS_NOT_FOUND)
        return diagnostics_error(diagnostics, ER_NO_SUCH_TABLE, arena_text(arena, rename->database),
                                 arena_text(arena, rename->name));
    return ddl_refused(session, status);
}

/* The last name that a table gets, and whether it had its first one before. */
static bool follow_renames(const struct ddl_change *change, uint32_t first, struct slice *last) {
    const struct ddl_rename *renames = change->renames;
    for (uint32_t i = 0; i < first; i++)
        if (slice_equal(renames[i].new_database, renames[first].database) &&
            slice_equal(renames[i].new_name, renames[first].name))
            return false;
    *last = renames[first].new_name;
    for (uint32_t i = first + 1; i < change->rename_count; i++)
        if (slice_equal(renames[i].database, renames[first].database) &&
            slice_equal(renames[i].name, *last))
            *last = renames[i].new_name;
    return true;
}

/* Does a view have the name when the first `count` pairs are done? */
static bool is_view_after(struct session *session, const struct ddl_rename *renames, uint32_t count,
                          struct slice database, struct slice name) {
    for (uint32_t i = count; i > 0; i--) {
        const struct ddl_rename *rename = &renames[i - 1];
        if (slice_equal(rename->new_database, database) && slice_equal(rename->new_name, name)) {
            database = rename->database;
            name = rename->name;
        } else if (slice_equal(rename->database, database) && slice_equal(rename->name, name)) {
            return false;
        }
    }
    struct view view;
    return view_find(session, database, name, &view);
}

/* What moves with pair `place`. To meta a view is just an object: its name is judged here. */
static enum status rename_object(struct session *session, const struct ddl_change *change,
                                 uint32_t place, struct ddl_moved *out) {
    const struct ddl_rename *renames = change->renames, *rename = &renames[place];
    struct arena *arena = session->frame->arena;
    bool is_view = is_view_after(session, renames, place, rename->database, rename->name);
    if (is_view_after(session, renames, place, rename->new_database, rename->new_name))
        return rename_refused(session, rename, STATUS_DUPLICATE);
    if (is_view && !slice_equal(rename->database, rename->new_database))
        return diagnostics_error(session->frame->diagnostics, ER_FORBID_SCHEMA_CHANGE,
                                 arena_text(arena, rename->database),
                                 arena_text(arena, rename->new_database));
    struct slice last;
    if (follow_renames(change, place, &last))
        *out = is_view ? ddl_view_move(session, rename, last)
                       : ddl_triggers_move(session, rename, last);
    out->is_alone = is_view;
    return STATUS_OK;
}

/* One change of the dictionary: others see all of them or none. OLD_SCHEMA, without an error: the
 * triggers are others by now. */
static enum status rename_once(struct session *session, const struct ast_rename *rename) {
    uint32_t count = rename->from.count;
    struct ddl_rename *renames = arena_array(session->frame->arena, struct ddl_rename, count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++)
        status = rename_name(session, &rename->from.items[i], &rename->to.items[i], &renames[i]);
    if (status != STATUS_OK) return status;
    uint32_t refused = 0;
    struct ddl_change change = {.kind = DDL_RENAME_TABLE,
                                .renames = renames,
                                .rename_count = count,
                                .refused_out = &refused};
    struct ddl_moved *moved = arena_array(session->frame->arena, struct ddl_moved, count);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++)
        status = rename_object(session, &change, i, &moved[i]);
    if (status != STATUS_OK) return status;
    change.moved = moved;
    struct table_access *tables = arena_array(session->frame->arena, struct table_access, count);
    for (uint32_t i = 0; i < count; i++)
        tables[i] = (struct table_access){renames[i].database, renames[i].name, TABLE_LOCK_WRITE};
    status = table_lock_change(session, &(struct ddl_lock){DDL_LOCK_WHOLE, tables, count}, &change);
    if (status == STATUS_OK || status == STATUS_OLD_SCHEMA) return status;
    return rename_refused(session, &renames[MIN(MAX(refused, 1u), count) - 1], status);
}

enum status ddl_rename_table_run(struct session *session, const struct ast_statement *statement) {
    if (statement->rename->from.count > RENAME_PAIRS_MAX)
        return diagnostics_unsupported(session->frame->diagnostics, "so many renames at once");
    enum status status;
    do status = rename_once(session, statement->rename);
    while (status == STATUS_OLD_SCHEMA);
    return status;
}
