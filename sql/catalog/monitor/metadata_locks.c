/* metadata_locks.c: the tables performance_schema.metadata_locks and tessera.open_tables.
 *
 * Most rows come from the sessions (metadata_lock.h). Two kinds need other sources, which are asked
 * only if some session may be waiting. The controller knows whether a running schema change waits
 * for a transaction, and the shards know the tables of the prepared XA branches.
 */
#include "base/slice_map.h"
#include "sql/catalog/metadata_lock.h"
#include "sql/catalog/monitor/lock_survey.h"
#include "sql/catalog/monitor/threads.h"
#include "sql/catalog/routine.h"

/* Returns MySQL's name for the lock's mode. */
static const char *lock_type(const struct metadata_lock *lock) {
    bool writes = lock->object.mode == TABLE_LOCK_WRITE;
    enum ast_routine_kind unused_kind;
    struct slice unused_name;
    switch (lock->kind) {
    case METADATA_USE:
        if (routine_of_lock_name(lock->object.table, &unused_kind, &unused_name)) return "SHARED";
        if (lock->object.database.size == 0) return "INTENTION_EXCLUSIVE";
        return writes ? "SHARED_WRITE" : "SHARED_READ";
    case METADATA_EXPLICIT:
        if (lock->object.mode == TABLE_LOCK_ALL_READ) return "SHARED";
        return writes ? "SHARED_NO_READ_WRITE" : "SHARED_READ_ONLY";
    case METADATA_CHANGE: return "SHARED_UPGRADABLE";
    case METADATA_NAMED:
    case METADATA_DDL:
    case METADATA_PARENT:
    case METADATA_FUTURE_PARENT:
    case METADATA_OUTDATED:
    case METADATA_LOCK_KIND_COUNT: break;
    }
    return "EXCLUSIVE";
}

static void add_name(struct info_row *row, struct slice name) {
    if (name.size == 0)
        info_null(row);
    else
        info_text(row, name);
}

/* Adds OBJECT_TYPE, OBJECT_SCHEMA and OBJECT_NAME. */
static void add_object(struct info_row *row, const struct metadata_lock *lock) {
    struct slice name = lock->object.table;
    enum ast_routine_kind kind;
    if (lock->kind == METADATA_NAMED)
        info_literal(row, "USER LEVEL LOCK");
    else if (routine_of_lock_name(lock->object.table, &kind, &name))
        info_literal(row, routine_kind_name(kind));
    else if (name.size == 0)
        info_literal(row, lock->object.database.size == 0 ? "GLOBAL" : "SCHEMA");
    else
        info_literal(row, "TABLE");
    add_name(row, lock->object.database);
    add_name(row, name);
}

/* Returns whether a schema change has begun under this lock. The lock then excludes no statement
 * any more, so only the change is shown. */
static bool has_lapsed(const struct session_locks *session, const struct metadata_lock *lock) {
    if (lock->kind != METADATA_DDL || lock->is_pending) return false;
    /* put_session lists the changes last. */
    for (uint32_t i = session->lock_count; i > 0 && session->locks[i - 1].kind == METADATA_CHANGE;
         i--)
        if (table_access_overlaps(&session->locks[i - 1].object, &lock->object)) return true;
    return false;
}

/* `instance` only has to be unique. `owner_id` is 0 for a lock without a session. */
static enum status emit_lock(struct info_row *row, const struct metadata_lock *lock,
                             uint64_t instance, uint64_t owner_id) {
    bool is_explicit = lock->kind == METADATA_NAMED || lock->object.mode == TABLE_LOCK_ALL_READ;
    add_object(row, lock);
    info_null(row); /* COLUMN_NAME */
    info_uint(row, instance);
    info_literal(row, lock_type(lock));
    info_literal(row, is_explicit ? "EXPLICIT" : "TRANSACTION");
    info_literal(row, lock->is_pending ? "PENDING" : "GRANTED");
    info_null(row); /* SOURCE */
    if (owner_id != 0)
        info_uint(row, owner_id);
    else
        info_null(row);
    info_null(row); /* OWNER_EVENT_ID */
    return info_emit(row);
}

#define INSTANCE_BITS 24 /* The low bits of OBJECT_INSTANCE_BEGIN number a session's locks. */

static enum status emit_locks(struct info_row *row, const struct session_locks *session) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < session->lock_count && status == STATUS_OK; i++) {
        const struct metadata_lock *lock = &session->locks[i];
        /* The kinds after METADATA_CHANGE are no locks, and serve only the deadlock detector. */
        if (lock->kind > METADATA_CHANGE || has_lapsed(session, lock)) continue;
        status = emit_lock(row, lock, session->id << INSTANCE_BITS | i, session->id);
    }
    return status;
}

/* ---- schema changes that wait ---- */

struct change_search {
    struct info_row *row;
    struct map changers; /* Maps a connection id to the session, if it awaits a step of a change. */
    bool has_found;
};

/* Shows a waiting schema change as MySQL does, by a pending upgrade of its lock. */
static enum status emit_upgrade(void *context, const struct value *process) {
    struct change_search *search = context;
    const struct session_locks *session = map_find(&search->changers, process[PROCESS_ID].u);
    if (session == NULL ||
        !slice_equal(sql_peer_text(&process[PROCESS_STATE]), SLICE_LITERAL(WAITING_FOR_TABLE)))
        return STATUS_OK;
    for (uint32_t i = 0; i < session->lock_count; i++) {
        if (session->locks[i].kind != METADATA_CHANGE) continue;
        const struct metadata_lock upgrade = {session->locks[i].object, METADATA_DDL, true, false};
        search->has_found = true;
        return emit_lock(search->row, &upgrade, session->id << INSTANCE_BITS | session->lock_count,
                         session->id);
    }
    return STATUS_OK;
}

static enum status emit_upgrades(struct info_row *row, const struct session_locks_list *list,
                                 bool *has_found_out) {
    struct change_search search = {.row = row};
    map_open(&search.changers, session_source(row->session));
    for (uint32_t i = 0; i < list->count; i++)
        if (list->items[i].wait_kind == METADATA_WAIT_CHANGE)
            map_put(&search.changers, list->items[i].id, &list->items[i]);
    enum status status = search.changers.count == 0
                             ? STATUS_OK
                             : processes_visit(row->session, emit_upgrade, &search);
    map_close(&search.changers);
    *has_found_out = search.has_found;
    return status;
}

/* ---- prepared XA branches ---- */

static enum status emit_branches(struct info_row *row) {
    struct lock_survey survey;
    enum status status = lock_survey_take(row->session, &survey);
    for (uint32_t i = 0; i < survey.table_locks.count && status == STATUS_OK; i++) {
        const struct surveyed_lock *held = survey.table_locks.items[i];
        const bool writes = held->reported.mode == LOCK_EXCLUSIVE;
        const struct metadata_lock lock = {{held->place->database, held->place->table,
                                            writes ? TABLE_LOCK_WRITE : TABLE_LOCK_READ},
                                           .kind = METADATA_USE};
        if (held->txn->state == REPORTED_PREPARED_BRANCH && held->place->definition != NULL)
            status = emit_lock(row, &lock, surveyed_lock_instance(held), 0);
    }
    lock_survey_close(&survey);
    return status;
}

enum status info_metadata_locks(struct info_row *row) {
    struct session *self = row->session;
    const struct viewer viewer = viewer_of(self);
    struct session_locks_list list;
    bool has_waiter = false;
    enum status status =
        metadata_locks_collect(self->server, self->waiter, &viewer, row->arena, &list);
    if (status != STATUS_OK) return status;
    sql_peers_warn(self, &list.answers);
    status = emit_upgrades(row, &list, &has_waiter);
    for (uint32_t i = 0; i < list.count && status == STATUS_OK; i++) {
        has_waiter |= list.items[i].wait_kind == METADATA_WAIT_TAKE;
        status = emit_locks(row, &list.items[i]);
    }
    const bool shows_branches = has_waiter && viewer.sees_all;
    return status == STATUS_OK && shows_branches ? emit_branches(row) : status;
}

/* ---- open_tables ---- */

struct table_users {
    uint64_t count, last_session_id;
    bool is_name_locked;
};

static struct slice table_key(struct arena *arena, struct slice database, struct slice table) {
    struct buffer key = buffer_of(arena);
    buffer_append_sized(&key, database);
    buffer_append(&key, table);
    return buffer_slice(&key);
}

static void count_user(struct info_row *row, struct slice_map *tables,
                       const struct session_locks *session) {
    for (uint32_t i = 0; i < session->lock_count; i++) {
        const struct metadata_lock *lock = &session->locks[i];
        if (lock->kind > METADATA_CHANGE || lock->is_pending || has_lapsed(session, lock)) continue;
        const struct slice key = table_key(row->arena, lock->object.database, lock->object.table);
        struct table_users *users = slice_map_find(tables, key);
        if (users == NULL) {
            users = arena_new(row->arena, struct table_users);
            slice_map_put(tables, key, users);
        }
        if (users->last_session_id != session->id) users->count++;
        users->last_session_id = session->id;
        users->is_name_locked |= lock->kind == METADATA_DDL;
        waiter_count(row->session->waiter, key.size);
    }
}

static enum status emit_open_table(struct info_row *row, const struct table_definition *definition,
                                   const struct table *base) {
    if (base == NULL) return STATUS_OK;
    const struct table_users *users =
        slice_map_find(row->context, table_key(row->arena, definition->database, definition->name));
    info_text(row, definition->database);
    info_text(row, definition->name);
    info_uint(row, users != NULL ? users->count : 0);
    info_uint(row, users != NULL && users->is_name_locked);
    return info_emit(row);
}

/* As in MySQL, an account that may see a table also sees its use by all other accounts. */
enum status info_open_tables(struct info_row *row) {
    struct session *self = row->session;
    const struct viewer viewer = {viewer_of(self).account, true};
    struct session_locks_list list;
    struct slice_map tables;
    enum status status =
        metadata_locks_collect(self->server, self->waiter, &viewer, row->arena, &list);
    if (status != STATUS_OK) return status;
    sql_peers_warn(self, &list.answers);
    slice_map_open(&tables, session_source(self), self->server->options.seed);
    for (uint32_t i = 0; i < list.count; i++) count_user(row, &tables, &list.items[i]);
    row->context = &tables;
    status = info_each_table(row, emit_open_table);
    row->context = NULL;
    slice_map_close(&tables);
    return status;
}
