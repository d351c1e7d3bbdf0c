/* databases.c: the databases that have a quota, and the fibers that use them.
 *
 * The stored form of a quota is a u64 of stored bytes, a u64 of transaction bytes and a u8 of CPU
 * percent.
 */
#include <stdio.h>

#include "cluster/cluster_private.h"
#include "row/json/json_build.h"

/* The first measurements of many databases are this far apart. */
#define STAGGER_US 1000
/* A status report must fit into one message. */
#define DESCRIBED_MAX 1000

/* ---- the stored form ---- */

void database_quota_encode(struct database_quota quota, struct buffer *options) {
    CHECK(options->size == DATABASE_QUOTA_OFFSET);
    if (!database_quota_is_set(quota)) return;
    buffer_append_le64(options, quota.stored_bytes_max);
    buffer_append_le64(options, quota.transaction_bytes_max);
    buffer_append_byte(options, quota.cpu_percent_max);
}

struct database_quota database_quota_decode(struct slice options) {
    if (options.size != DATABASE_QUOTA_OFFSET + DATABASE_QUOTA_BYTES)
        return (struct database_quota){0};
    const uint8_t *bytes = options.data + DATABASE_QUOTA_OFFSET;
    return (struct database_quota){MIN(load_le64(bytes), (uint64_t)INT64_MAX),
                                   MIN(load_le64(bytes + 8), (uint64_t)INT64_MAX),
                                   MIN(bytes[16], (uint8_t)100)};
}

struct database_quota database_quota_of(const struct schema *schema, struct slice database) {
    struct slice options;
    return database_quota_decode(
        schema_object(schema, database, SLICE_EMPTY, &options) ? options : SLICE_EMPTY);
}

/* ---- databases ---- */

void database_quotas_open(struct cluster *cluster) {
    struct database_quotas *quotas = &cluster->quotas;
    slice_map_open(&quotas->by_name, cluster->options.source, cluster->options.seed);
    list_open(&quotas->all);
    map_open(&quotas->fibers, cluster->options.source);
    deadline_open(&quotas->due, cluster->options.source);
}

static void database_free(struct cluster *cluster, struct limited_database *database) {
    struct chunk_source *source = cluster->options.source;
    quota_measure_stop(cluster, database);
    list_remove(&database->link);
    source->give(source, database, sizeof *database + database->name.size);
}

void limited_database_release(struct cluster *cluster, struct limited_database *database) {
    if (database != NULL && --database->ref_count == 0) database_free(cluster, database);
}

/* Fibers that will never run again may still hold references. */
void database_quotas_close(struct cluster *cluster) {
    struct database_quotas *quotas = &cluster->quotas;
    uint64_t cursor = 0;
    for (struct quota_fiber *fiber; (fiber = map_next(&quotas->fibers, &cursor, NULL)) != NULL;)
        cluster->options.source->give(cluster->options.source, fiber, sizeof *fiber);
    LIST_EACH(link, &quotas->all)
    database_free(cluster, CONTAINER_OF(link, struct limited_database, link));
    map_close(&quotas->fibers);
    slice_map_close(&quotas->by_name);
    deadline_close(&quotas->due);
}

static void database_add(struct cluster *cluster, struct slice name) {
    struct database_quotas *quotas = &cluster->quotas;
    struct chunk_source *source = cluster->options.source;
    struct limited_database *database = source->take(source, sizeof *database + name.size);
    *database = (struct limited_database){
        .ref_count = 1,
        .name = slice_of(memcpy(database + 1, name.data, name.size), name.size),
        .interval_us = UINT32_MAX};
    list_push_last(&quotas->all, &database->link);
    list_open(&database->waiters);
    deadline_arm(&quotas->due, &database->due,
                 cluster->now_us + (uint64_t)quotas->by_name.count * STAGGER_US);
    slice_map_put(&quotas->by_name, database->name, database);
}

void database_quotas_renew(struct cluster *cluster) {
    struct database_quotas *quotas = &cluster->quotas;
    const struct schema *schema = cluster->schemas.newest;
    struct cow_map_place place = {0};
    for (const struct schema_entry *entry;
         (entry = cow_map_next(&schema->databases, &place)) != NULL;)
        if (database_quota_is_set(database_quota_decode(entry->bytes)) &&
            slice_map_find(&quotas->by_name, entry->database) == NULL)
            database_add(cluster, entry->database);
    quotas->cpu_count = 0;
    uint32_t cursor = 0;
    for (struct limited_database *database;
         (database = slice_map_next(&quotas->by_name, &cursor, NULL)) != NULL;) {
        database->quota = database_quota_of(schema, database->name);
        database->cpu.percent = database->quota.cpu_percent_max;
        quotas->cpu_count += database->quota.cpu_percent_max != 0;
        if (database_quota_is_set(database->quota)) continue;
        slice_map_remove(&quotas->by_name, database->name);
        quota_measure_stop(cluster, database);
        limited_database_release(cluster, database);
    }
}

struct database_use limited_database_use(const struct limited_database *database) {
    return (struct database_use){.quota = database->quota,
                                 .stored_bytes = database->stored_bytes,
                                 .pending_bytes = database->open_bytes + database->ended_bytes,
                                 .measured_us = database->measured_us,
                                 .size_refusal_count = database->size_refusal_count,
                                 .transaction_refusal_count = database->transaction_refusal_count,
                                 .sql_cpu_us = database->cpu.used_ns / 1000,
                                 .sql_delay_us = database->cpu.delay_us,
                                 .storage_cpu_us = database->storage_cpu_us,
                                 .storage_delay_us = database->storage_delay_us};
}

bool database_quota_use(const struct cluster *cluster, struct slice name,
                        struct database_use *use_out) {
    const struct limited_database *database = slice_map_find(&cluster->quotas.by_name, name);
    if (database != NULL) *use_out = limited_database_use(database);
    return database != NULL;
}

static void database_describe(const struct limited_database *database, struct json_builder *list) {
    const struct database_use use = limited_database_use(database);
    struct json_builder json = json_build_object(list->arena);
    json_add_slice(&json, "database", database->name);
    if (use.measured_us != 0) json_add_number(&json, "stored_bytes", use.stored_bytes);
    json_add_number(&json, "measured_us", use.measured_us);
    json_add_number(&json, "stored_bytes_max", use.quota.stored_bytes_max);
    json_add_number(&json, "cpu_percent_max", use.quota.cpu_percent_max);
    json_add_number(&json, "size_refusals", use.size_refusal_count);
    json_add_number(&json, "transaction_refusals", use.transaction_refusal_count);
    json_add_number(&json, "sql_cpu_us", use.sql_cpu_us);
    json_add_number(&json, "sql_delay_us", use.sql_delay_us);
    json_add_number(&json, "storage_cpu_us", use.storage_cpu_us);
    json_add_number(&json, "storage_delay_us", use.storage_delay_us);
    json_add(list, NULL, &json.value);
}

void database_quota_describe(const struct cluster *cluster, struct json_builder *json) {
    const struct slice_map *by_name = &cluster->quotas.by_name;
    if (by_name->count == 0) return;
    struct json_builder list = json_build_array(json->arena);
    uint32_t cursor = 0;
    for (uint32_t left = MIN(by_name->count, (uint32_t)DESCRIBED_MAX); left > 0; left--)
        database_describe(slice_map_next(by_name, &cursor, NULL), &list);
    json_add(json, "database_quotas", &list.value);
}

/* ---- fibers ---- */

static struct quota_fiber *fiber_find(const struct cluster *cluster, const struct waiter *waiter) {
    return map_find(&cluster->quotas.fibers, (uintptr_t)waiter);
}

struct quota_fiber *quota_fiber_of(struct cluster *cluster, const struct waiter *waiter) {
    struct quota_fiber *fiber = fiber_find(cluster, waiter);
    if (fiber != NULL) return fiber;
    fiber = cluster->options.source->take(cluster->options.source, sizeof *fiber);
    *fiber = (struct quota_fiber){0};
    map_put(&cluster->quotas.fibers, (uintptr_t)waiter, fiber);
    return fiber;
}

void database_quota_forget(struct cluster *cluster, const struct waiter *waiter) {
    if (cluster->quotas.fibers.count == 0) return;
    struct quota_fiber *fiber = map_remove(&cluster->quotas.fibers, (uintptr_t)waiter);
    if (fiber == NULL) return;
    limited_database_release(cluster, fiber->payer);
    limited_database_release(cluster, fiber->refuser);
    cluster->options.source->give(cluster->options.source, fiber, sizeof *fiber);
}

void database_quota_exempt(struct cluster *cluster, const struct waiter *waiter) {
    quota_fiber_of(cluster, waiter)->is_exempt = true;
}

struct limited_database *database_quotas_enter(struct cluster *cluster, const struct waiter *waiter,
                                               const struct table *table) {
    struct limited_database *database =
        slice_map_find(&cluster->quotas.by_name, table->definition->database);
    if (database == NULL || table_is_temporary(table)) return NULL;
    struct quota_fiber *fiber = fiber_find(cluster, waiter);
    if (fiber != NULL && fiber->is_exempt) return NULL;
    if (database->cpu.percent == 0) return database;
    quota_measure_within(cluster, database, QUOTA_BUSY_INTERVAL_US);
    if (fiber == NULL) fiber = quota_fiber_of(cluster, waiter);
    if (fiber->payer != NULL) return database;
    fiber->payer = database;
    database->ref_count++;
    return database;
}

void database_quota_set_payer(struct cluster *cluster, const struct waiter *waiter,
                              struct slice name) {
    struct limited_database *database = slice_map_find(&cluster->quotas.by_name, name);
    if (database == NULL || database->cpu.percent == 0) return;
    struct quota_fiber *fiber = quota_fiber_of(cluster, waiter);
    database->ref_count++;
    limited_database_release(cluster, fiber->payer);
    fiber->payer = database;
}

bool database_quota_divides_cpu(const struct cluster *cluster) {
    return cluster->quotas.cpu_count > 0;
}

struct slice database_quota_cpu_name(const struct cluster *cluster, struct slice name) {
    const struct limited_database *database = slice_map_find(&cluster->quotas.by_name, name);
    return database == NULL || database->cpu.percent == 0 ? SLICE_EMPTY : database->name;
}

struct cpu_quota *database_quota_of_cpu(const struct cluster *cluster, const struct waiter *waiter,
                                        struct slice default_database) {
    const struct quota_fiber *fiber = fiber_find(cluster, waiter);
    if (fiber != NULL && fiber->is_exempt) return NULL;
    struct limited_database *payer =
        fiber != NULL && fiber->payer != NULL
            ? fiber->payer
            : slice_map_find(&cluster->quotas.by_name, default_database);
    return payer == NULL || payer->cpu.percent == 0 ? NULL : &payer->cpu;
}

bool database_quota_has_refused(struct cluster *cluster, const struct waiter *waiter) {
    const struct quota_fiber *fiber = fiber_find(cluster, waiter);
    return fiber != NULL && fiber->refusal != REFUSED_NOTHING;
}

bool database_quota_explain(struct cluster *cluster, const struct waiter *waiter,
                            struct quota_message *message_out) {
    struct quota_fiber *fiber = fiber_find(cluster, waiter);
    if (fiber == NULL || fiber->refusal == REFUSED_NOTHING) return false;
    const struct limited_database *database = fiber->refuser;
    const int name_size = (int)database->name.size;
    if (fiber->refusal == REFUSED_SIZE)
        snprintf(message_out->text, sizeof message_out->text,
                 "The database '%.*s' is full: it stores %llu bytes, and this write would exceed "
                 "its MAX_STORED_BYTES of %llu; delete rows, drop tables, or have the quota raised",
                 name_size, database->name.data, (unsigned long long)database->stored_bytes,
                 (unsigned long long)database->quota.stored_bytes_max);
    else
        snprintf(message_out->text, sizeof message_out->text,
                 "The transaction would write more to the database '%.*s' than its "
                 "MAX_TRANSACTION_BYTES of %llu; split the transaction",
                 name_size, database->name.data,
                 (unsigned long long)database->quota.transaction_bytes_max);
    fiber->refusal = REFUSED_NOTHING;
    return true;
}
