/* ddl_list.c: decides the requests that drop tables and write or drop dictionary objects.
 *
 * A DDL_LIST request carries several such changes, for a statement like DROP TABLE a, b or
 * GRANT .. TO u, v. A request with a single change is handled as a list of one.
 *
 *   (DDL-LIST-1) All changes are checked before the first one enters the decision, and all get the
 *       same dictionary version. So no SQL daemon and no restart sees only some of them.
 *   (DDL-LIST-2) Each change is checked against the dictionary from before the request. A list
 *       must therefore name an entry only once, and the requester merges its changes of one entry.
 */
#include "meta/state/state.h"
#include "row/table/object_name.h"

struct ddl_parts ddl_parts_of(const struct ddl *request) {
    bool is_list = request->ddl_kind == DDL_LIST;
    return (struct ddl_parts){.request = request,
                              .reader = reader_of(is_list ? request->definition : SLICE_EMPTY)};
}

bool ddl_parts_next(struct ddl_parts *parts, struct ddl *part_out) {
    struct pack_change change;
    *part_out = *parts->request;
    if (parts->request->ddl_kind != DDL_LIST) return parts->count++ == 0;
    if (!unpack_change(&parts->reader, &change)) return false;
    part_out->ddl_kind = change.kind;
    part_out->based_on = change.based_on;
    part_out->database = change.database;
    part_out->name = change.name;
    part_out->definition = change.object;
    parts->count++;
    return true;
}

/* ---- validating the changes ---- */

static const struct meta_object *object_find(const struct decision *decision, struct slice database,
                                             struct slice name) {
    return slice_map_find(&decision->state->dictionary.objects,
                          object_key(decision->arena, database, name));
}

static enum status check_object(const struct decision *decision, const struct ddl *part) {
    const struct meta_object *object = object_find(decision, part->database, part->name);
    bool is_outdated = part->based_on != 0 && (object == NULL || object->version > part->based_on);
    if (part->ddl_kind == DDL_DROP_OBJECT)
        return is_outdated ? STATUS_OLD_SCHEMA : object == NULL ? STATUS_NOT_FOUND : STATUS_OK;
    const struct meta_database *database =
        slice_map_find(&decision->state->dictionary.databases, part->database);
    if (database == NULL) return STATUS_NOT_FOUND;
    if (part->name.size == 0) /* These are the options of the database. */
        is_outdated = part->based_on != 0 && database->version > part->based_on;
    struct slice view;
    /* A table took the view's name after the SQL daemon checked it, so the daemon must retry. */
    if (object_is_view(part->name, &view) &&
        dictionary_table(&decision->state->dictionary, part->database, view) != NULL)
        return STATUS_OLD_SCHEMA;
    if (part->ddl_kind == DDL_ADD_OBJECT) return object == NULL ? STATUS_OK : STATUS_OLD_SCHEMA;
    return is_outdated ? STATUS_OLD_SCHEMA : STATUS_OK;
}

/* Checks one change. A table cannot be dropped if one of its children has changed since the version
 * `checked_version`, at which the requester has checked the foreign keys. */
static enum status check_part(const struct decision *decision, const struct ddl *part,
                              uint32_t checked_version) {
    const struct meta_table *table =
        dictionary_table(&decision->state->dictionary, part->database, part->name);
    switch (part->ddl_kind) {
    case DDL_ADD_OBJECT:
    case DDL_PUT_OBJECT:
    case DDL_DROP_OBJECT: return check_object(decision, part);
    case DDL_REQUIRE_TABLE:
        return table != NULL && table->version <= part->based_on ? STATUS_OK : STATUS_OLD_SCHEMA;
    case DDL_DROP_TABLE:
        if (table == NULL) return part->based_on != 0 ? STATUS_OLD_SCHEMA : STATUS_NOT_FOUND;
        if (checked_version == 0) return STATUS_OK;
        return child_index_has_newer(&decision->state->dictionary, table->key, checked_version)
                   ? STATUS_OLD_SCHEMA
                   : STATUS_OK;
    }
    return STATUS_INVALID;
}

static enum status check_all(const struct decision *decision, const struct ddl *request) {
    struct ddl_parts parts = ddl_parts_of(request);
    struct ddl part;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && ddl_parts_next(&parts, &part))
        status = check_part(decision, &part, request->based_on);
    return parts.reader.failed || parts.count == 0 ? STATUS_INVALID : status;
}

/* ---- applying the changes ---- */

/* Drops a table and its triggers. part->definition names the object that holds the triggers. */
static void drop_table(struct decision *decision, const struct ddl *part) {
    decision_drop_table(decision,
                        dictionary_table(&decision->state->dictionary, part->database, part->name));
    const struct meta_object *triggers = object_find(decision, part->database, part->definition);
    if (part->definition.size > 0 && triggers != NULL)
        decision_drop_object(decision, triggers->key);
}

/* Adds one change to the decision. An object with an empty name is the database's own definition.
 */
static void apply_part(struct decision *decision, const struct ddl *part) {
    struct slice key = object_key(decision->arena, part->database, part->name);
    if (part->ddl_kind == DDL_REQUIRE_TABLE) return;
    if (part->ddl_kind == DDL_DROP_TABLE)
        drop_table(decision, part);
    else if (part->ddl_kind == DDL_DROP_OBJECT)
        decision_drop_object(decision, key);
    else if (part->name.size == 0)
        decision_put_database(decision, part->database, part->definition);
    else
        decision_put_object(decision, key, part->definition);
}

enum status ddl_list_decide(struct decision *decision, const struct ddl *request) {
    enum status status = check_all(decision, request);
    if (status != STATUS_OK) return status;
    struct ddl_parts parts = ddl_parts_of(request);
    struct ddl part;
    decision_next_version(decision);
    while (ddl_parts_next(&parts, &part)) apply_part(decision, &part);
    return STATUS_OK;
}
