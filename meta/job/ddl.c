/* ddl.c: translates a DDL request into changes of the data dictionary.
 *
 * Databases, renames, drops and objects such as views and accounts (ddl_list.c) affect only the
 * dictionary, so a single decision completes them. A change in which the shards take part starts a
 * schema change job (job.c). The RENAME TO of such a change is checked here when the job begins,
 * and made in the decision that commits the job. The job's name locks keep it valid in between
 * (CLAIM-1).
 *
 * A request that is refused adds nothing to the decision.
 */
#include "base/grow.h"
#include "meta/job/job.h"
#include "row/table/dictionary_drop.h"
#include "wire/pack.h"
#include "wire/past_level.h"

#define RENAMES_MAX 1024 /* The most tables in one RENAME. */

struct ddl_run {
    struct decision *decision;
    const struct meta_dictionary *dictionary;
    const struct ddl *ddl;
    struct slice renames;  /* The request's list of struct pack_rename. */
    uint32_t *refused_out; /* Tells the requester which rename of a RENAME failed. */
};

static bool database_exists(const struct ddl_run *run, struct slice name) {
    return slice_map_find(&run->dictionary->databases, name) != NULL;
}

static enum status ddl_create_database(const struct ddl_run *run) {
    if (run->ddl->database.size == 0) return STATUS_INVALID;
    if (database_exists(run, run->ddl->database)) return STATUS_DUPLICATE;
    decision_next_version(run->decision);
    decision_put_database(run->decision, run->ddl->database, run->ddl->definition);
    return STATUS_OK;
}

static enum status ddl_drop_database(const struct ddl_run *run) {
    struct slice database = run->ddl->database;
    if (!database_exists(run, database)) return STATUS_NOT_FOUND;
    decision_next_version(run->decision);
    decision_drop_database(run->decision, database);
    struct buffer mark = buffer_of(run->decision->arena);
    pack_u32(&mark, run->decision->dictionary_version);
    buffer_append(&mark, database);
    if (past_level_has_history(run->decision->proposed.format_level))
        decision_put(run->decision, DICTIONARY_KEY_LAST_DROP, buffer_slice(&mark));
    uint64_t cursor = 0;
    for (const struct meta_table *table;
         (table = map_next(&run->dictionary->tables, &cursor, NULL)) != NULL;)
        if (slice_equal(table->database, database)) decision_drop_table(run->decision, table);
    struct slice prefix = object_key(run->decision->arena, database, SLICE_EMPTY);
    uint32_t at = 0;
    struct slice key;
    while (slice_map_next(&run->dictionary->objects, &at, &key) != NULL) {
        bool is_inside = slice_has_prefix(key, prefix);
        if (is_inside) decision_drop_object(run->decision, key);
    }
    return STATUS_OK;
}

/* A table and the name that it has after the renames so far, within one RENAME statement. */
struct renamed {
    const struct meta_table *table;
    struct slice database, name;
};
struct renames {
    struct renamed tables[RENAMES_MAX];
    uint32_t count;
    const struct meta_table **children; /* The tables whose foreign keys reference a renamed one. */
    uint32_t child_count;
};

/* Returns the table that has the wanted name after the renames so far, or NULL. If it got the name
 * from one of those renames, *renamed_out is its entry, and otherwise NULL. */
static const struct meta_table *rename_find(const struct ddl_run *run, struct renames *renames,
                                            const struct renamed *wanted,
                                            struct renamed **renamed_out) {
    const struct meta_table *table =
        dictionary_table(run->dictionary, wanted->database, wanted->name);
    *renamed_out = NULL;
    for (uint32_t i = 0; i < renames->count; i++) {
        struct renamed *renamed = &renames->tables[i];
        if (slice_equal(renamed->database, wanted->database) &&
            slice_equal(renamed->name, wanted->name)) {
            *renamed_out = renamed;
            return renamed->table;
        }
        if (renamed->table == table) table = NULL; /* The table no longer has its original name. */
    }
    return table;
}

static enum status rename_one(const struct ddl_run *run, struct renames *renames,
                              const struct pack_rename *rename) {
    struct renamed from = {NULL, rename->database, rename->name};
    struct renamed to = {NULL, rename->new_database, rename->new_name};
    struct renamed *place, *taken;
    /* As in MySQL, a new name that is taken is reported before an old name that is missing. */
    if (rename_find(run, renames, &to, &taken) != NULL) return STATUS_DUPLICATE;
    if (rename->name.size == 0) return STATUS_OK; /* It renames only an object, such as a view. */
    to.table = rename_find(run, renames, &from, &place);
    if (to.table == NULL || !database_exists(run, to.database)) return STATUS_NOT_FOUND;
    if (place == NULL && renames->count == RENAMES_MAX) return STATUS_TOO_LARGE;
    if (place == NULL) place = &renames->tables[renames->count++];
    *place = to;
    return STATUS_OK;
}

/* Updates the foreign keys of `definition` that reference renamed tables. Returns whether there are
 * any. */
static bool renames_follow(const struct renames *renames, struct table_definition *definition,
                           struct arena *arena) {
    uint32_t count = definition->foreign_key_count, renamed_count = 0;
    struct foreign_key_definition *foreign_keys =
        arena_array(arena, struct foreign_key_definition, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        foreign_keys[i] = definition->foreign_keys[i];
        for (uint32_t j = 0; j < renames->count; j++) {
            const struct renamed *renamed = &renames->tables[j];
            bool is_meant =
                slice_equal(definition->foreign_keys[i].database, renamed->table->database) &&
                slice_equal(definition->foreign_keys[i].table, renamed->table->name);
            if (!is_meant) continue;
            foreign_keys[i].database = renamed->database;
            foreign_keys[i].table = renamed->name;
            renamed_count++;
        }
    }
    definition->foreign_keys = foreign_keys;
    return renamed_count > 0;
}

/* Collects the tables that keep their names but reference a renamed table. */
static void renames_find_children(struct renames *renames, const struct decision *decision) {
    struct map seen;
    uint32_t capacity = 0;
    map_open(&seen, decision->state->source);
    for (uint32_t i = 0; i < renames->count; i++)
        map_put(&seen, renames->tables[i].table->id, renames);
    for (uint32_t i = 0; i < renames->count; i++) {
        struct child_cursor cursor =
            child_index_seek(&decision->state->dictionary, renames->tables[i].table->key);
        for (const struct meta_table *child; (child = child_index_next(&cursor)) != NULL;) {
            if (map_put(&seen, child->id, renames) != NULL) continue;
            renames->children = array_grow(decision->arena, renames->children, renames->child_count,
                                           &capacity, sizeof(const struct meta_table *));
            renames->children[renames->child_count++] = child;
        }
    }
    map_close(&seen);
}

static void rename_in_children(const struct ddl_run *run, const struct renames *renames) {
    struct arena *arena = run->decision->arena;
    for (uint32_t i = 0; i < renames->child_count; i++) {
        const struct meta_table *table = renames->children[i];
        struct table_definition *child = meta_table_definition(table, arena);
        (void)renames_follow(renames, child, arena);
        decision_put_table(run->decision, table->id, table->next_index_id,
                           definition_bytes_of(child, arena));
    }
}

/* Returns how many bytes the RENAME rewrites, counting its tables, their child tables, triggers and
 * views. */
static uint64_t rename_bytes(const struct ddl_run *run, const struct renames *renames) {
    uint64_t bytes = run->renames.size;
    for (uint32_t i = 0; i < renames->count; i++)
        bytes += renames->tables[i].table->definition_bytes.size;
    for (uint32_t i = 0; i < renames->child_count; i++)
        bytes += renames->children[i]->definition_bytes.size;
    return bytes;
}

static enum status rename_encode(const struct ddl_run *run, const struct renames *renames,
                                 uint32_t place, struct slice *bytes_out) {
    struct arena *arena = run->decision->arena;
    const struct renamed *renamed = &renames->tables[place];
    struct table_definition *definition = meta_table_definition(renamed->table, arena);
    definition->database = renamed->database;
    definition->name = renamed->name;
    if (table_check(definition) != STATUS_OK) return STATUS_INVALID;
    (void)renames_follow(renames, definition, arena);
    *bytes_out = definition_bytes_of(definition, arena);
    return STATUS_OK;
}

/* Returns whether another request has changed or dropped the object since the dictionary version on
 * which this request is based. */
static bool object_is_outdated(const struct ddl_run *run, const struct meta_object *object) {
    return run->ddl->based_on != 0 && (object == NULL || object->version > run->ddl->based_on);
}

static const struct meta_object *object_named(const struct ddl_run *run, struct slice database,
                                              struct slice name) {
    return slice_map_find(&run->dictionary->objects,
                          object_key(run->decision->arena, database, name));
}

/* Returns whether a trigger or view of the RENAME was created, dropped or changed after the
 * requester read it. The RENAME would overwrite that change. */
static bool rename_is_outdated(const struct ddl_run *run) {
    struct reader reader = reader_of(run->renames);
    struct pack_rename rename;
    while (unpack_rename(&reader, &rename)) {
        if (rename.object_name.size == 0) continue;
        const struct meta_object *object = object_named(run, rename.database, rename.object_name);
        const struct meta_object *other =
            object_named(run, rename.database, rename.new_object_name);
        if (rename.name.size == 0 && other != NULL && object_is_outdated(run, other)) return true;
        bool was_there = rename.object.size > 0, is_there = object != NULL;
        if (was_there != is_there || (is_there && object_is_outdated(run, object))) return true;
    }
    return false;
}

/* Renames the triggers and views. All old names are dropped before any new name is written, because
 * two tables may swap their names. */
static void rename_objects(const struct ddl_run *run) {
    struct reader reader = reader_of(run->renames);
    struct pack_rename rename;
    struct arena *arena = run->decision->arena;
    while (unpack_rename(&reader, &rename))
        if (rename.object.size > 0)
            decision_drop_object(run->decision,
                                 object_key(arena, rename.database, rename.object_name));
    reader = reader_of(run->renames);
    while (unpack_rename(&reader, &rename)) {
        if (rename.object.size == 0) continue;
        struct slice key = object_key(arena, rename.database, rename.new_object_name);
        decision_put_object(run->decision, key, rename.object);
        owner_rename(run->decision, OWNER_OF_OBJECT,
                     object_key(arena, rename.database, rename.object_name), key);
    }
}

/* Checks the request's renames. Collects the renamed tables in `renames`, and returns their new
 * definitions in *bytes_out. */
static enum status rename_check(const struct ddl_run *run, struct renames *renames,
                                struct slice **bytes_out) {
    struct arena *arena = run->decision->arena;
    struct reader reader = reader_of(run->renames);
    struct pack_rename rename;
    enum status status = STATUS_OK;
    for (; status == STATUS_OK && unpack_rename(&reader, &rename); ++*run->refused_out)
        status = rename_one(run, renames, &rename);
    if (reader.failed) status = STATUS_INVALID;
    if (status == STATUS_OK) renames_find_children(renames, run->decision);
    if (status == STATUS_OK && rename_bytes(run, renames) > RENAME_BYTES_MAX)
        status = STATUS_TOO_LARGE;
    struct slice *bytes = arena_array(arena, struct slice, renames->count + 1);
    for (uint32_t i = 0; i < renames->count && status == STATUS_OK; i++)
        status = rename_encode(run, renames, i, &bytes[i]);
    if (status != STATUS_OK) return status;
    *bytes_out = bytes;
    return rename_is_outdated(run) ? STATUS_OLD_SCHEMA : STATUS_OK;
}

/* Renames tables in the dictionary only. Shards identify tables by id, so they keep their
 * definitions and schema versions. */
static enum status ddl_rename_table(const struct ddl_run *run) {
    struct arena *arena = run->decision->arena;
    struct renames *renames = arena_new(arena, struct renames);
    struct slice *bytes;
    enum status status = rename_check(run, renames, &bytes);
    if (status != STATUS_OK) return status;
    decision_next_version(run->decision);
    for (uint32_t i = 0; i < renames->count; i++) {
        const struct meta_table *table = renames->tables[i].table;
        decision_put_table(run->decision, table->id, table->next_index_id, bytes[i]);
        owner_rename(run->decision, OWNER_OF_TABLE, table->key,
                     object_key(arena, renames->tables[i].database, renames->tables[i].name));
    }
    rename_in_children(run, renames);
    rename_objects(run);
    return STATUS_OK;
}

/* Returns a definition as it is after the one rename in `renames`, or an empty slice if that does
 * not change it. */
static struct slice bytes_after_rename(const struct renames *renames, struct slice bytes,
                                       struct arena *arena) {
    const struct renamed *renamed = &renames->tables[0];
    struct table_head head;
    if (bytes.size == 0 || table_read_head(bytes, &head) != STATUS_OK) return SLICE_EMPTY;
    bool is_own = slice_equal(head.database, renamed->table->database) &&
                  slice_equal(head.name, renamed->table->name);
    if (!is_own && head.foreign_key_count == 0) return SLICE_EMPTY;
    struct table_definition *definition = job_definition(bytes, arena);
    if (!renames_follow(renames, definition, arena) && !is_own) return SLICE_EMPTY;
    if (is_own) {
        definition->database = renamed->database;
        definition->name = renamed->name;
    }
    return definition_bytes_of(definition, arena);
}

/* Applies a rename to one table's definition, on top of this decision's earlier changes to it. */
static void rename_in_table(struct decision *decision, const struct schema_job *job,
                            const struct renames *renames, const struct meta_table *table) {
    struct slice bytes =
        bytes_after_rename(renames, decision_table(decision, table), decision->arena);
    uint32_t next_index_id = table->id == job->table_id ? job->next_index_id : table->next_index_id;
    if (bytes.size > 0) decision_put_table(decision, table->id, next_index_id, bytes);
}

void rename_with_job(struct decision *decision, struct schema_job *job) {
    const struct meta_dictionary *dictionary = &decision->state->dictionary;
    struct arena *arena = decision->arena;
    struct reader reader = reader_of(job->rename);
    struct pack_rename rename;
    if (!unpack_rename(&reader, &rename)) return;
    const struct meta_table *old = dictionary_table(dictionary, rename.database, rename.name);
    CHECK(old != NULL); /* No other DDL can drop or rename the table during this job. */
    struct renames *renames = arena_new(arena, struct renames);
    renames->tables[renames->count++] = (struct renamed){old, rename.new_database, rename.new_name};
    renames_find_children(renames, decision);
    /* A rebuild has dropped `old` by now, and has given its name to the job's new table. */
    const struct meta_table *own = map_find(&dictionary->tables, job->table_id);
    CHECK(own != NULL);
    rename_in_table(decision, job, renames, own);
    for (uint32_t i = 0; i < renames->child_count; i++)
        if (renames->children[i] != own)
            rename_in_table(decision, job, renames, renames->children[i]);
    owner_rename(decision, OWNER_OF_TABLE, old->key,
                 object_key(arena, rename.new_database, rename.new_name));
    rename_objects(
        &(struct ddl_run){.decision = decision, .dictionary = dictionary, .renames = job->rename});
    job->current = bytes_after_rename(renames, job->current, arena);
    job->target = bytes_after_rename(renames, job->target, arena);
    job->rename = SLICE_EMPTY;
}

/* Starts a job after checking its RENAME TO. The SQL daemon has checked the new name too, so a
 * conflict means that its dictionary was outdated, and OLD_SCHEMA makes it retry. */
static enum status ddl_begin_job(const struct ddl_run *run, const struct message *request) {
    struct slice *bytes;
    if (run->renames.size == 0) return job_begin(run->decision, request);
    enum status status = rename_check(run, arena_new(run->decision->arena, struct renames), &bytes);
    if (status == STATUS_DUPLICATE || status == STATUS_NOT_FOUND) return STATUS_OLD_SCHEMA;
    return status == STATUS_OK ? job_begin(run->decision, request) : status;
}

/* Returns whether the foreign keys of child tables can forbid this kind of DDL. */
static bool kind_concerns_children(uint8_t kind) {
    return kind == DDL_TRUNCATE_TABLE || kind == DDL_ALTER_TABLE || kind == DDL_REBUILD_TABLE ||
           kind == DDL_EXCHANGE_PARTITION;
}

static enum status ddl_carry_out(struct decision *decision, const struct message *request,
                                 uint32_t *refused_out) {
    const struct ddl *ddl = &request->ddl;
    const struct ddl_run run = {decision, &decision->state->dictionary, ddl,
                                ddl->ddl_kind == DDL_RENAME_TABLE ? ddl->definition : ddl->rename,
                                refused_out};
    if (kind_concerns_children(run.ddl->ddl_kind) && foreign_keys_are_newer(decision, run.ddl))
        return STATUS_OLD_SCHEMA;
    switch ((enum ddl_kind)request->ddl.ddl_kind) {
    case DDL_CREATE_DATABASE: return ddl_create_database(&run);
    case DDL_DROP_DATABASE: return ddl_drop_database(&run);
    case DDL_CREATE_TABLE:
    case DDL_ALTER_TABLE:
    case DDL_REBUILD_TABLE:
    case DDL_TRUNCATE_TABLE: return ddl_begin_job(&run, request);
    case DDL_EXCHANGE_PARTITION: return exchange_begin(decision, request);
    case DDL_RENAME_TABLE: return ddl_rename_table(&run);
    case DDL_ADD_OBJECT:
    case DDL_PUT_OBJECT:
    case DDL_DROP_OBJECT:
    case DDL_DROP_TABLE:
    case DDL_REQUIRE_TABLE:
    case DDL_REVIVE_TABLE:
    case DDL_LIST: return ddl_list_decide(decision, run.ddl);
    case DDL_FILLED:
    /* This is a SQL daemon's backfill result for a schema change that has already ended. */
    case DDL_UNFILLABLE: return STATUS_ABORTED;
    }
    return STATUS_INVALID;
}

enum status ddl_decide(struct decision *decision, const struct message *request,
                       uint32_t *refused_out) {
    enum ddl_excess excess = owner_check(decision, &request->ddl);
    if (excess != DDL_EXCEEDS_NOTHING) {
        *refused_out = excess;
        return STATUS_DENIED;
    }
    enum status status = ddl_carry_out(decision, request, refused_out);
    if (status == STATUS_OK) owner_charge(decision, &request->ddl);
    return status;
}
