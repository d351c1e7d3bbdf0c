/* ddl_list.c: decides the requests that drop or revive tables, and write or drop other objects.
 *
 * A DDL_LIST request carries several such changes, for a statement like DROP TABLE a, b or
 * GRANT .. TO u, v. A request with a single change is handled as a list of one.
 *
 *   (DDL-LIST-1) All changes are checked before the first one enters the decision, and all get the
 *       same dictionary version. So no SQL daemon and no restart sees only some of them.
 *   (DDL-LIST-2) Each change is checked against the dictionary from before the request. A list
 *       must therefore name an entry only once, and the requester merges its changes of one entry.
 *       Only a database that it creates first, and a table that it drops just before it revives
 *       another under that name, count as changed.
 */
#include "meta/state/physical_table.h"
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

struct slice ddl_definition_of(const struct ddl *ddl) {
    const size_t start = ddl->ddl_kind == DDL_REVIVE_TABLE ? sizeof(uint32_t) : 0;
    return slice_part(ddl->definition, MIN(start, ddl->definition.size), ddl->definition.size);
}

/* ---- validating the changes ---- */

/* The earlier changes of a list on which a later one may rely (DDL-LIST-2). */
struct list_check {
    struct slice created_database;
    const struct meta_table *dropped; /* The table of the last DDL_DROP_TABLE, or NULL. */
    uint32_t version; /* The version at which the requester has checked the foreign keys. */
};

static bool has_database(const struct decision *decision, const struct list_check *check,
                         struct slice name) {
    return (name.size > 0 && slice_equal(name, check->created_database)) ||
           slice_map_find(&decision->state->dictionary.databases, name) != NULL;
}

static const struct meta_object *object_find(const struct decision *decision, struct slice database,
                                             struct slice name) {
    return slice_map_find(&decision->state->dictionary.objects,
                          object_key(decision->arena, database, name));
}

static enum status check_object(const struct decision *decision, const struct ddl *part,
                                const struct list_check *check) {
    const struct meta_object *object = object_find(decision, part->database, part->name);
    bool is_outdated = part->based_on != 0 && (object == NULL || object->version > part->based_on);
    if (part->ddl_kind == DDL_DROP_OBJECT)
        return is_outdated ? STATUS_OLD_SCHEMA : object == NULL ? STATUS_NOT_FOUND : STATUS_OK;
    const struct meta_database *database =
        slice_map_find(&decision->state->dictionary.databases, part->database);
    if (!has_database(decision, check, part->database)) return STATUS_NOT_FOUND;
    if (part->name.size == 0 && database != NULL) /* These are the options of the database. */
        is_outdated = part->based_on != 0 && database->version > part->based_on;
    struct slice view;
    /* A table took the view's name after the SQL daemon checked it, so the daemon must retry. */
    if (object_is_view(part->name, &view) &&
        dictionary_table(&decision->state->dictionary, part->database, view) != NULL)
        return STATUS_OLD_SCHEMA;
    if (part->ddl_kind == DDL_ADD_OBJECT) return object == NULL ? STATUS_OK : STATUS_OLD_SCHEMA;
    return is_outdated ? STATUS_OLD_SCHEMA : STATUS_OK;
}

/* Checks that the shards still have all physical tables of the definition (RELEASE-1). */
static enum status check_revival(const struct decision *decision, const struct ddl *part) {
    struct table_definition *definition;
    if (table_decode(ddl_definition_of(part), decision->arena, &definition) != STATUS_OK ||
        table_check(definition) != STATUS_OK || !slice_equal(definition->name, part->name) ||
        !slice_equal(definition->database, part->database))
        return STATUS_INVALID;
    struct buffer view = buffer_of(decision->arena);
    buffer_append(&view, VIEW_PREFIX);
    buffer_append(&view, part->name);
    if (object_find(decision, part->database, buffer_slice(&view)) != NULL) return STATUS_DUPLICATE;
    if (part->based_on <= decision->released_version ||
        map_find(&decision->state->dictionary.tables, definition->id) != NULL ||
        decision->proposed.format_level < FORMAT_LEVEL_0_12)
        return STATUS_SNAPSHOT_ENDED;
    for (struct physical_table physical = {0}; table_next_physical(definition, &physical);) {
        const struct meta_drop *drop = map_find(&decision->state->dictionary.drops, physical.id);
        if (physical.index == 0 && (drop == NULL || drop->version != part->based_on ||
                                    drop->is_of_columns || drop->was_hidden))
            return STATUS_SNAPSHOT_ENDED;
    }
    return binlog_is_on(&decision->proposed.binlog) ? STATUS_OLD_SCHEMA : STATUS_OK;
}

/* Checks one change. A table cannot be dropped if one of its children has changed since the
 * requester has checked the foreign keys. */
static enum status check_part(const struct decision *decision, const struct ddl *part,
                              struct list_check *check) {
    const struct meta_table *table =
        dictionary_table(&decision->state->dictionary, part->database, part->name);
    switch (part->ddl_kind) {
    case DDL_ADD_OBJECT:
    case DDL_PUT_OBJECT:
    case DDL_DROP_OBJECT: return check_object(decision, part, check);
    case DDL_CREATE_DATABASE:
        if (has_database(decision, check, part->database)) return STATUS_DUPLICATE;
        check->created_database = part->database;
        return STATUS_OK;
    case DDL_REVIVE_TABLE:
        if (!has_database(decision, check, part->database)) return STATUS_NOT_FOUND;
        return table != NULL && table != check->dropped ? STATUS_DUPLICATE
                                                        : check_revival(decision, part);
    case DDL_REQUIRE_TABLE:
        return table != NULL && table->version <= part->based_on ? STATUS_OK : STATUS_OLD_SCHEMA;
    case DDL_DROP_TABLE:
        if (table == NULL) return part->based_on != 0 ? STATUS_OLD_SCHEMA : STATUS_NOT_FOUND;
        check->dropped = table;
        if (check->version == 0) return STATUS_OK;
        return child_index_has_newer(&decision->state->dictionary, table->key, check->version)
                   ? STATUS_OLD_SCHEMA
                   : STATUS_OK;
    }
    return STATUS_INVALID;
}

static enum status check_all(const struct decision *decision, const struct ddl *request) {
    struct ddl_parts parts = ddl_parts_of(request);
    struct ddl part;
    struct list_check check = {.version = request->based_on};
    enum status status = STATUS_OK;
    while (status == STATUS_OK && ddl_parts_next(&parts, &part))
        status = check_part(decision, &part, &check);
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

/* The drop may have replaced a record that frees dropped columns (PHYSICAL-TABLE-4). */
static void revive_table(struct decision *decision, const struct ddl *part) {
    struct table_definition *definition;
    const enum status status = table_decode(ddl_definition_of(part), decision->arena, &definition);
    CHECK(status == STATUS_OK);
    decision_put_table(decision, (uint32_t)definition->id, load_le32(part->definition.data),
                       ddl_definition_of(part));
    for (struct physical_table physical = {0}; table_next_physical(definition, &physical);) {
        if (physical.index != 0) continue;
        if (table_row_version(definition) > 0)
            decision_put_reclaim(decision, (uint32_t)physical.id);
        else
            decision_end_drop(decision, (uint32_t)physical.id);
    }
}

/* Adds one change to the decision. An object with an empty name is the database's own definition.
 */
static void apply_part(struct decision *decision, const struct ddl *part) {
    struct slice key = object_key(decision->arena, part->database, part->name);
    if (part->ddl_kind == DDL_REQUIRE_TABLE) return;
    if (part->ddl_kind == DDL_DROP_TABLE)
        drop_table(decision, part);
    else if (part->ddl_kind == DDL_REVIVE_TABLE)
        revive_table(decision, part);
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
