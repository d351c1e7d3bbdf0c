/* system_table.c: the definitions of the server's own tables, and their protection from statements.
 *
 * The checks run in dictionary_change and after binding, which every statement passes. A new kind
 * of statement is therefore covered without a check of its own.
 */
#include "sql/catalog/system_table.h"

#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "row/table/backup_item.h"
#include "row/table/dictionary_table.h"
#include "row/text/collation.h"
#include "sql/catalog/replica_state.h"
#include "sql/catalog/routine.h"

static const struct system_table_info {
    const char *name, *comment;
    uint16_t column_count, key_count; /* The first `key_count` columns are the primary key. */
    const char *columns[RUN_COLUMN_COUNT];
    /* A bit for each DATETIME column, which is in UTC. The others are BIGINT UNSIGNED. */
    uint64_t datetimes;
} infos[SYSTEM_TABLE_COUNT] = {
    [SYSTEM_EVENT_ATTEMPT] = {.name = "event_attempt",
                              .comment =
                                  "Runs of events that are under way, or met a daemon's death",
                              .column_count = ATTEMPT_COLUMN_COUNT,
                              .key_count = 2,
                              .columns = {"event", "token", "daemon", "died"}},
    [SYSTEM_EVENT_RUN] = {.name = "event_run",
                          .comment = "Which moments of events were taken, and by whom",
                          .column_count = RUN_COLUMN_COUNT,
                          .key_count = 1,
                          .columns = {"event", "due", "started", "daemon", "token"},
                          .datetimes = 1u << RUN_DUE | 1u << RUN_STARTED},
};

struct slice system_table_name(enum system_table which) {
    return slice_of_text(infos[which].name);
}

bool system_table_is_named(struct slice database, struct slice name) {
    if (!slice_equal(database, SYSTEM_DATABASE)) return false;
    if (slice_equal(name, DICTIONARY_TABLE_NAME) || slice_equal(name, REPLICA_STATE_TABLE_NAME) ||
        slice_equal(name, DICTIONARY_HISTORY_TABLE_NAME))
        return true;
    for (enum system_table which = 0; which < SYSTEM_TABLE_COUNT; which++)
        if (slice_equal(name, system_table_name(which))) return true;
    return false;
}

/* ---- definitions ---- */

static struct column_type type_of(const struct system_table_info *info, uint32_t column) {
    struct column_type type = column_type_bigint(COLUMN_NOT_NULL | COLUMN_UNSIGNED);
    if ((info->datetimes & BIT(column)) == 0) return type;
    type.kind = COLUMN_DATETIME;
    type.flags = COLUMN_NOT_NULL;
    return type;
}

struct table_definition *system_table_definition(enum system_table which, struct arena *arena) {
    const struct system_table_info *info = &infos[which];
    struct table_definition *definition = arena_new(arena, struct table_definition);
    struct column_definition *columns =
        arena_array(arena, struct column_definition, info->column_count);
    struct index_definition *primary = arena_new(arena, struct index_definition);
    struct index_part *parts = arena_array(arena, struct index_part, info->key_count);
    for (uint32_t i = 0; i < info->column_count; i++)
        columns[i] = (struct column_definition){.name = slice_of_text(info->columns[i]),
                                                .type = type_of(info, i)};
    for (uint16_t i = 0; i < info->key_count; i++) parts[i] = (struct index_part){.column = i};
    *primary = (struct index_definition){.name = SLICE_LITERAL("PRIMARY"),
                                         .kind = INDEX_PRIMARY,
                                         .part_count = info->key_count,
                                         .parts = parts};
    *definition = (struct table_definition){.database = SYSTEM_DATABASE,
                                            .name = system_table_name(which),
                                            .comment = slice_of_text(info->comment),
                                            .collation = COLLATION_DEFAULT,
                                            .collation_weights_version = COLLATION_WEIGHTS_VERSION,
                                            .column_count = info->column_count,
                                            .index_count = 1,
                                            .partition_part_count = 1,
                                            .columns = columns,
                                            .indexes = primary};
    return definition;
}

const struct table *system_table_find(const struct schema *schema, enum system_table which) {
    return schema_table(schema, SYSTEM_DATABASE, system_table_name(which));
}

/* ---- protection ---- */

static enum status check_name(struct session *session, struct slice database, struct slice name) {
    struct arena *arena = session->frame->arena;
    if (!system_table_is_named(database, name)) return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_NO_SYSTEM_TABLE_ACCESS, "system table",
                             arena_text(arena, database), arena_text(arena, name));
}

/* Backups and the binlog leave out the tables whose names are reserved for the server, so a user's
 * table must not get one. The name of a hidden copy ends with a space. */
static enum status check_new_name(struct session *session, struct slice database,
                                  struct slice name) {
    struct arena *arena = session->frame->arena;
    if (name.size == 0 || name.data[name.size - 1] == ' ' ||
        table_name_is_published(database, name))
        return STATUS_OK;
    return diagnostics_error(session->frame->diagnostics, ER_NO_SYSTEM_TABLE_ACCESS, "system table",
                             arena_text(arena, database), arena_text(arena, name));
}

/* Refuses to store a view under the name of a system table, or triggers for one. */
static enum status check_object(struct session *session, const struct pack_change *change) {
    const struct slice prefixes[] = {VIEW_PREFIX,
                                     routine_key(session->frame->arena, AST_TRIGGER, SLICE_EMPTY)};
    struct slice key = change->name;
    for (size_t i = 0; i < ARRAY_COUNT(prefixes); i++) {
        size_t size = prefixes[i].size;
        if (key.size > size && slice_equal(slice_part(key, 0, size), prefixes[i]))
            return check_name(session, change->database, slice_part(key, size, key.size));
    }
    return STATUS_OK;
}

static enum status check_part(struct session *session, const struct pack_change *part) {
    bool is_object = part->kind == DDL_PUT_OBJECT || part->kind == DDL_ADD_OBJECT;
    return is_object ? check_object(session, part)
                     : check_name(session, part->database, part->name);
}

enum status system_table_check_change(struct session *session, const struct ddl_change *change) {
    const struct table_definition *definition = change->definition;
    const struct pack_change whole = {
        .kind = (uint8_t)change->kind, .database = change->database, .name = change->name};
    enum status status = check_part(session, &whole);
    if (status == STATUS_OK && change->kind == DDL_CREATE_TABLE &&
        !slice_has_prefix(change->name, SLICE_LITERAL(RESTORE_TABLE_PREFIX)))
        status = check_new_name(session, change->database, change->name);
    for (uint32_t i = 0; i < change->part_count && status == STATUS_OK; i++)
        status = check_part(session, &change->parts[i]);
    for (uint32_t i = 0; i < change->rename_count && status == STATUS_OK; i++) {
        const struct ddl_rename *rename = &change->renames[i];
        status = check_name(session, rename->database, rename->name);
        if (status == STATUS_OK)
            status = check_new_name(session, rename->new_database, rename->new_name);
    }
    uint32_t foreign_key_count = definition == NULL ? 0 : definition->foreign_key_count;
    for (uint32_t i = 0; i < foreign_key_count && status == STATUS_OK; i++)
        status = check_name(session, definition->foreign_keys[i].database,
                            definition->foreign_keys[i].table);
    return status;
}

enum status system_table_check_writes(struct session *session,
                                      const struct bound_statement *bound) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < bound->access_count && status == STATUS_OK; i++) {
        const struct bound_access *access = &bound->accesses[i];
        if ((access->privileges & (NEED_INSERT | NEED_UPDATE | NEED_DELETE)) != 0)
            status = check_name(session, access->schema, access->table);
    }
    return status;
}
