/* job_begin.c: validates CREATE, TRUNCATE and ALTER TABLE requests, and builds the first step of
 * their schema change job (job.c). */
#include "base/hash.h"
#include "meta/job/job.h"
#include "meta/state/physical_table.h"
#include "row/table/object_name.h"

void job_assign_ids(struct decision *decision, struct table_definition *definition,
                    const struct table_definition *before, uint32_t *next_index_id) {
    struct index_definition *indexes =
        arena_array(decision->arena, struct index_definition, definition->index_count);
    memcpy(indexes, definition->indexes, definition->index_count * sizeof *indexes);
    indexes[0].id = 0;
    indexes[0].state = INDEX_PUBLIC;
    for (uint32_t i = 1; i < definition->index_count; i++) {
        if (indexes[i].id == 0) indexes[i].id = (*next_index_id)++;
        indexes[i].state = INDEX_PUBLIC;
        if (index_has_table(&indexes[i]) && indexes[i].index_table_id == 0)
            indexes[i].index_table_id = decision_next_table_id(decision);
    }
    definition->indexes = indexes;
    physical_assign_ids(decision, definition, before);
}

struct schema_job job_open(const struct decision *decision, const struct message *request) {
    uint16_t slot = 0;
    while (slot < META_JOBS_MAX && decision->state->dictionary.jobs[slot].size > 0) slot++;
    CHECK(slot < META_JOBS_MAX); /* The request has stayed in the queue for a free job slot. */
    return (struct schema_job){.slot = slot,
                               .kind = request->ddl.ddl_kind,
                               .phase = JOB_SHARDS,
                               .nonce = request->ddl.nonce,
                               .holds_lock = request->ddl.holds_lock,
                               .confirms = request->ddl.confirms,
                               .rename = request->ddl.rename,
                               .owner_hash = hash_bytes(request->ddl.owner),
                               .node = request->header.from_node,
                               .incarnation = request->header.from_incarnation};
}

void job_put(struct decision *decision, struct schema_job *job,
             struct table_definition *definition) {
    definition->schema_version = job->version;
    job->current = definition_bytes_of(definition, decision->arena);
    job_store(decision, job);
}

/* Starts a job that creates an empty table with a new id. `old_table_id` is the table that it
 * replaces, or 0. */
static void new_table_begin(struct decision *decision, const struct message *request,
                            struct table_definition *definition, uint32_t old_table_id) {
    physical_clear_ids(definition, decision->arena);
    struct schema_job job = job_open(decision, request);
    job.version = decision_next_version(decision);
    job.table_id = decision_next_table_id(decision);
    job.old_table_id = old_table_id;
    job.next_index_id = 1;
    definition->id = job.table_id;
    job_assign_ids(decision, definition, NULL, &job.next_index_id);
    job_put(decision, &job, definition);
}

static bool view_exists(const struct decision *decision, struct slice database, struct slice name) {
    struct buffer view = buffer_of(decision->arena);
    buffer_append(&view, VIEW_PREFIX);
    buffer_append(&view, name);
    struct slice key = object_key(decision->arena, database, buffer_slice(&view));
    return slice_map_find(&decision->state->dictionary.objects, key) != NULL;
}

static enum status create_begin(struct decision *decision, const struct message *request) {
    const struct ddl *ddl = &request->ddl;
    const struct meta_dictionary *dictionary = &decision->state->dictionary;
    struct table_definition *definition;
    if (slice_map_find(&dictionary->databases, ddl->database) == NULL) return STATUS_NOT_FOUND;
    if (dictionary_table(dictionary, ddl->database, ddl->name) != NULL) return STATUS_DUPLICATE;
    if (view_exists(decision, ddl->database, ddl->name)) return STATUS_DUPLICATE;
    if (table_decode(ddl->definition, decision->arena, &definition) != STATUS_OK)
        return STATUS_INVALID;
    if (!slice_equal(definition->name, ddl->name) ||
        !slice_equal(definition->database, ddl->database))
        return STATUS_INVALID;
    if (!physical_fit(definition, decision->arena)) return STATUS_TOO_LARGE;
    new_table_begin(decision, request, definition, 0);
    return STATUS_OK;
}

static enum status truncate_begin(struct decision *decision, const struct message *request) {
    const struct ddl *ddl = &request->ddl;
    const struct meta_table *table =
        dictionary_table(&decision->state->dictionary, ddl->database, ddl->name);
    if (table == NULL) return STATUS_NOT_FOUND;
    struct table_definition *definition = job_definition(table->definition_bytes, decision->arena);
    /* As in InnoDB, TRUNCATE also resets the AUTO_INCREMENT table option. */
    definition->auto_increment = 0;
    new_table_begin(decision, request, definition, table->id);
    return STATUS_OK;
}

/* Returns whether the ids of the new indexes fit the 16 bits that requests have for them.
 * Rebuilding the table numbers its indexes from 1 again. */
static bool index_ids_suffice(const struct meta_table *table,
                              const struct table_definition *target) {
    uint32_t id = table->next_index_id;
    for (uint32_t i = 1; i < target->index_count; i++)
        if (target->indexes[i].id == 0 && id++ > UINT16_MAX) return false;
    return true;
}

static enum status alter_begin(struct decision *decision, const struct message *request) {
    const struct ddl *ddl = &request->ddl;
    const struct meta_table *table =
        dictionary_table(&decision->state->dictionary, ddl->database, ddl->name);
    struct table_definition *target;
    if (table == NULL) return STATUS_NOT_FOUND;
    const struct table_definition *now = meta_table_definition(table, decision->arena);
    if (ddl->based_on != 0 && table->version > ddl->based_on) return STATUS_OLD_SCHEMA;
    if (table_decode(ddl->definition, decision->arena, &target) != STATUS_OK) return STATUS_INVALID;
    target->id = table->id;
    target->database = now->database;
    target->name = now->name;
    target->creation_version = now->creation_version;
    if (table_option_difference(target, now, TRAIT_REBUILDS) != NULL) return STATUS_UNSUPPORTED;
    target->options = job_options_of(now, target);
    enum status status = alter_check(now, target, decision->arena);
    if (status == STATUS_OK && !physical_may_change(now, target)) status = STATUS_UNSUPPORTED;
    if (status == STATUS_OK && !alter_may_prepare(now, target, decision->arena))
        status = STATUS_UNSUPPORTED;
    if (status != STATUS_OK) return status;
    if (!index_ids_suffice(table, target)) return STATUS_FULL;
    if (!physical_fit(target, decision->arena) ||
        foreign_keys_rename_bytes(decision, now, target) > RENAME_BYTES_MAX)
        return STATUS_TOO_LARGE;
    struct schema_job job = job_open(decision, request);
    job.table_id = table->id;
    job.next_index_id = job.first_index_id = table->next_index_id;
    job_assign_ids(decision, target, now, &job.next_index_id);
    job.target = definition_bytes_of(target, decision->arena);
    job_alter_advance(decision, &job, now);
    return STATUS_OK;
}

enum status job_begin(struct decision *decision, const struct message *request) {
    switch (request->ddl.ddl_kind) {
    case DDL_CREATE_TABLE: return create_begin(decision, request);
    case DDL_TRUNCATE_TABLE: return truncate_begin(decision, request);
    case DDL_ALTER_TABLE: return alter_begin(decision, request);
    case DDL_REBUILD_TABLE: return rebuild_begin(decision, request);
    }
    UNREACHABLE();
}
