/* entries.c: the entries of a group, and the key batches that read and write them.
 *
 *   (REDIS-ENTRIES-1) A group that locks has one entry for each key of the keyspace, so a command
 *       sees the changes of the commands before it. Each key is written once, however often it
 *       changed.
 *   (REDIS-ENTRIES-2) A write that fails makes the attempt fail. A read that fails only marks its
 *       entry, and the commands that name it reply with the error.
 */
#include "base/grow.h"
#include "base/planted.h"
#include "cluster/expiry/expiry.h"
#include "sql/redis/private.h"
#include "sql/statement/statement.h"

/* ---- finding entries ---- */

/* Returns the key of group->by_name. A row is the same in all databases. */
static struct slice map_key(struct redis_group *group, uint8_t database, struct slice name) {
    uint8_t *bytes = arena_alloc(group->arena, 1 + name.size);
    bytes[0] = redis_names_row(name) ? 0 : database;
    if (name.size > 0) memcpy(bytes + 1, name.data, name.size);
    return slice_of(bytes, 1 + name.size);
}

static struct redis_entry *keyspace_entry(struct redis_group *group, uint8_t database,
                                          struct slice name) {
    struct redis_entry *entry = arena_alloc(group->arena, sizeof *entry);
    *entry = (struct redis_entry){.name = name, .database = database, .is_stored = true};
    if (name.size > REDIS_KEY_BYTES_MAX)
        entry->error = redis_own_error(
            group, arena_printf(group->arena, "ERR the key is longer than %u bytes; shorten it",
                                REDIS_KEY_BYTES_MAX));
    return entry;
}

struct redis_entry *redis_entry_for(struct redis_group *group, const struct redis_call *call,
                                    uint8_t database, struct slice name) {
    const bool is_mapped = group->locks || group->has_scripts;
    const struct slice key = is_mapped ? map_key(group, database, name) : SLICE_EMPTY;
    struct redis_entry *earlier = is_mapped ? slice_map_find(&group->by_name, key) : NULL;
    struct redis_entry *entry = earlier; /* REDIS-ENTRIES-1 */
    waiter_count(group->waiter, REDIS_ITEM_WORK + name.size);
    if (redis_names_row(name))
        entry = redis_row_open(group, call, name, earlier);
    else if (earlier == NULL)
        entry = keyspace_entry(group, database, name);
    if (entry == earlier) return entry;
    if (is_mapped) slice_map_put(&group->by_name, key, entry);
    group->entries = array_grow(group->arena, group->entries, group->entry_count,
                                &group->entry_capacity, sizeof(struct redis_entry *));
    return group->entries[group->entry_count++] = entry;
}

static void find_keys_of(struct redis_group *group, struct redis_call *call, uint8_t database) {
    const struct redis_definition *definition = call->definition;
    const uint32_t first = (uint32_t)definition->keys.first, step = (uint32_t)definition->keys.step;
    call->key_count = 0;
    if ((definition->flags & REDIS_RUNS_SCRIPT) != 0) redis_script_prepare(group, call, database);
    if (first == 0 || first >= call->word_count) return;
    const uint32_t last =
        definition->keys.last < 0 ? call->word_count - 1 : (uint32_t)definition->keys.last;
    call->keys = arena_alloc(group->arena, (last - first + 2) * sizeof(struct redis_entry *));
    const bool has_destination = definition->run == redis_move || definition->run == redis_copy;
    for (uint32_t i = first; i <= (has_destination ? first : last); i += step) {
        if (arena_over_budget(group->arena) && !redis_has_room(group, 0)) return;
        call->keys[call->key_count++] = redis_entry_for(group, call, database, call->words[i]);
    }
    if (has_destination)
        call->keys[call->key_count++] = redis_entry_for(
            group, call, redis_destination_database(call, database), call->words[last]);
}

void redis_find_keys(struct redis_group *group) {
    uint8_t database = group->client->database;
    for (uint32_t i = 0; i < group->call_count && group->error == NULL; i++) {
        struct redis_call *call = &group->calls[i];
        if (call->definition->run == redis_select) redis_parse_database(call->words[1], &database);
        find_keys_of(group, call, database);
    }
}

void redis_entry_delete(struct redis_entry *entry) {
    entry->type = REDIS_ABSENT;
    entry->value = SLICE_EMPTY;
    entry->hash = NULL;
    entry->expires_ms = 0;
    entry->is_dirty = true;
}

bool redis_refuses_type(struct redis_group *group, const struct redis_entry *entry,
                        enum redis_type type) {
    if (entry->type == type || entry->type == REDIS_ABSENT) return false;
    redis_reply_error(group, "WRONGTYPE Operation against a key holding the wrong kind of value");
    return true;
}

/* ---- batches ---- */

struct key_operation *redis_add_operation(struct redis_group *group,
                                          struct redis_operations *list) {
    list->items =
        array_grow(group->arena, list->items, list->count, &list->capacity, sizeof *list->items);
    return &list->items[list->count++];
}

/* Runs a batch whose operations and options the caller has set. */
static bool submit(struct redis_group *group, struct key_batch *batch) {
    if (!redis_goes_on(group)) return false;
    batch->description = group->description;
    batch->query_count = group->uncounted;
    batch->is_counted = group->uncounted == 0;
    const bool is_done = session_run_keys(group->session, batch);
    statement_show(group->session, COMMAND_QUERY, group->description); /* REDIS-GROUP-5 */
    /* A batch over the quota has not been admitted, so no later part of the group is either. */
    if (is_done || batch->error->number != ER_USER_LIMIT_REACHED) group->uncounted = 0;
    group->has_transaction = is_done && batch->keeps_transaction;
    group->error = batch->error;
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct key_operation *operation = &batch->operations[i];
        if (operation->error == NULL || !redis_keyspace_is_missing(operation)) continue;
        group->error = is_done ? operation->error : batch->error;
        group->remedy = REDIS_SUPPLY_KEYSPACE;
    }
    return group->error == NULL;
}

bool redis_admit(struct redis_group *group) {
    return submit(group, &(struct key_batch){.arena = group->arena});
}

enum transaction_fate { TRANSACTION_STAYS, TRANSACTION_COMMITS };

static bool send_writes(struct redis_group *group, enum transaction_fate fate) {
    struct key_batch batch = {.operations = group->writes.items,
                              .count = group->writes.count,
                              .arena = group->arena,
                              .is_atomic = true, /* REDIS-ENTRIES-2 */
                              .keeps_transaction = fate == TRANSACTION_STAYS};
    group->writes.count = 0;
    if (batch.count == 0 && (fate == TRANSACTION_STAYS || !group->has_transaction))
        return group->error == NULL;
    if (!submit(group, &batch)) return false;
    for (uint32_t i = 0; i < batch.count && batch.keeps_transaction; i++) /* REDIS-ROW-3 */
        if (batch.operations[i].kind == KEY_UPDATE && batch.operations[i].row_count == 0)
            group->error = redis_own_error(group, "ERR an earlier write has deleted the row");
    return group->error == NULL;
}

/* Adds the writes of the keyspace. Writes of one kind are adjacent, so they share statements. */
static void collect_writes(struct redis_group *group) {
    for (uint32_t deletes = 0; deletes < 2 && group->locks; deletes++)
        for (uint32_t i = 0; i < group->entry_count && group->error == NULL; i++) {
            struct redis_entry *entry = group->entries[i];
            if (entry->is_dirty && (entry->type == REDIS_ABSENT) == (deletes == 1))
                redis_keyspace_write(group, entry);
            waiter_count(group->waiter, 8);
        }
    if (group->locks && group->splits != NULL) redis_split_write_all(group);
}

static bool needs_read(const struct redis_group *group, const struct redis_entry *entry) {
    return entry->error == NULL && (entry->row != NULL || !group->lacks_keyspace);
}

static void take_reads(struct redis_group *group, struct redis_entry *const *entries,
                       uint32_t count, const struct key_operation *read) {
    for (uint32_t i = 0; i < count; i++) {
        struct redis_entry *entry = entries[i];
        if (!needs_read(group, entry)) continue;
        (entry->row != NULL ? redis_row_take : redis_keyspace_take)(group, entry, read++);
        waiter_count(group->waiter, REDIS_ITEM_WORK);
    }
}

int64_t redis_time_ms(const struct sql_server *server) {
    /* A read of the keyspace waits for the cluster time, so only other commands can lack it. */
    const uint64_t time_us = cluster_time_us(server->options.cluster);
    return (int64_t)((time_us != 0 ? time_us : server->wall_us) / 1000);
}

void redis_load(struct redis_group *group, struct redis_entry *const *entries, uint32_t count) {
    if (group->session == NULL || !send_writes(group, TRANSACTION_STAYS)) return;
    const bool locks = group->locks && !PLANTED(UNLOCKED_REDIS);
    struct key_operation *reads = arena_alloc(group->arena, count * sizeof *reads);
    struct key_batch batch = {
        .operations = reads, .arena = group->arena, .keeps_transaction = group->keeps_transaction};
    for (uint32_t i = 0; i < count; i++) {
        const struct redis_entry *entry = entries[i];
        if (!needs_read(group, entry)) continue;
        reads[batch.count] =
            entry->row != NULL ? redis_row_read(entry) : redis_keyspace_read(group, entry);
        reads[batch.count++].kind = locks ? KEY_READ_FOR_UPDATE : KEY_READ;
        waiter_count(group->waiter, REDIS_ITEM_WORK);
    }
    if (batch.count > 0 && !submit(group, &batch)) return;
    /* The time is taken after any wait for locks, and is thus not before that of the shards. */
    if (group->now_ms == 0) group->now_ms = redis_time_ms(group->session->server);
    take_reads(group, entries, count, reads);
}

bool redis_read(struct redis_group *group, const struct redis_operations *reads) {
    struct key_batch batch = {.operations = reads->items,
                              .count = reads->count,
                              .arena = group->arena,
                              .is_atomic = true,
                              .keeps_transaction = group->keeps_transaction};
    return submit(group, &batch);
}

void redis_commit(struct redis_group *group) {
    collect_writes(group);
    /* The outcome of these writes must be checked before the commit (REDIS-ROW-3). */
    if (group->has_written_rows && group->call_count > 1) send_writes(group, TRANSACTION_STAYS);
    send_writes(group, TRANSACTION_COMMITS);
}

const struct key_operation *redis_run_statement(struct redis_group *group,
                                                struct key_statement statement,
                                                const struct value *values, struct arena *arena) {
    struct key_operation *operation = arena_alloc(arena, sizeof *operation);
    *operation =
        (struct key_operation){.kind = KEY_STATEMENT, .statement = &statement, .values = values};
    struct key_batch batch = {.operations = operation,
                              .count = 1,
                              .arena = arena,
                              .is_atomic = true,
                              .keeps_transaction = group->keeps_transaction};
    const bool is_done = submit(group, &batch);
    operation->statement = NULL;
    return is_done ? operation : NULL;
}

const struct key_operation *redis_query(struct redis_group *group, struct key_statement statement,
                                        const struct value *values, struct arena *arena) {
    collect_writes(group);
    if (!send_writes(group, TRANSACTION_STAYS)) return NULL;
    return group->lacks_keyspace ? arena_new(arena, struct key_operation)
                                 : redis_run_statement(group, statement, values, arena);
}
