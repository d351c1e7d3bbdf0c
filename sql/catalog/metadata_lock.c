/* metadata_lock.c: collects the metadata locks of all sessions.
 *
 * A SQL daemon lists its sessions as a sequence of entries. Each entry is an enum entry_tag and the
 * fields of that kind of entry, all as encoded values. A session's entry precedes those of its
 * locks and transactions.
 */
#include "sql/catalog/metadata_lock.h"

#include "base/grow.h"
#include "cluster/dictionary.h"
#include "cluster/lock_waits.h"
#include "cluster/table.h"
#include "cluster/topology.h"
#include "row/text/collation.h"
#include "sql/session/stage.h"

#define ANSWER_TIMEOUT_MS 1000
#define LIST_BYTES_MAX    (16 * MIB) /* A daemon lists no further session after this many bytes. */

enum entry_tag { ENTRY_SESSION, ENTRY_LOCK, ENTRY_TXN };

/* ---- the sessions of this daemon ---- */

static void put_numbers(struct buffer *out, const uint64_t *numbers, size_t count) {
    for (size_t i = 0; i < count; i++) {
        const struct value value = value_of_uint(numbers[i]);
        value_encode(&value, out);
    }
}

static void put_lock(struct buffer *out, const struct metadata_lock *lock) {
    const uint64_t numbers[] = {ENTRY_LOCK, lock->kind, lock->object.mode, lock->is_pending,
                                lock->is_outdated};
    const struct value names[] = {value_of_binary(lock->object.database),
                                  value_of_binary(lock->object.table)};
    put_numbers(out, numbers, ARRAY_COUNT(numbers));
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) value_encode(&names[i], out);
}

static bool is_outdated(const struct session *session, const struct schema *newest,
                        const struct table_use *use) {
    if (session->schema == NULL || (use->table_id & TABLE_USE_NAMED) != 0) return false;
    const struct table *held = schema_table_by_id(session->schema, use->table_id);
    const struct table *now = schema_table_by_id(newest, use->table_id);
    return held != NULL && held->definition->schema_version != now->definition->schema_version;
}

static void put_uses(struct buffer *out, const struct session *session,
                     const struct schema *newest) {
    const struct table_uses *uses = &session->table_uses;
    if (uses->incarnation != cluster_incarnation(session_cluster(session))) return; /* V5 */
    for (uint32_t i = 0; i < uses->count; i++) {
        struct metadata_lock lock = {.kind = METADATA_USE};
        if (!table_use_access(newest, uses, &uses->items[i], &lock.object)) continue;
        lock.is_outdated = is_outdated(session, newest, &uses->items[i]);
        put_lock(out, &lock);
    }
}

static void put_named(struct buffer *out, const struct session *session) {
    struct slice *names;
    uint32_t count = named_lock_owner_names(&session->lock_owner, out->arena, &names);
    for (uint32_t i = 0; i < count; i++)
        put_lock(out, &(struct metadata_lock){{.table = names[i], .mode = TABLE_LOCK_WRITE},
                                              .kind = METADATA_NAMED});
}

static void put_table(struct buffer *out, enum metadata_lock_kind kind, struct slice database,
                      struct slice table) {
    put_lock(out, &(struct metadata_lock){{database, table, TABLE_LOCK_WRITE}, .kind = kind});
}

static void put_outdated(struct buffer *out, const struct session *session) {
    for (uint32_t i = 0; i < session->pins.count; i++) {
        const struct schema_pin *pin = &session->pins.items[i];
        const struct table_definition *definition = pin->table->definition;
        if (schema_pin_is_outdated(session_cluster(session), pin))
            put_table(out, METADATA_OUTDATED, definition->database, definition->name);
    }
}

/* Lists the table that the session changes, and then its parents. The validation of a new foreign
 * key also waits for the writers of its parent. */
static void put_change(struct buffer *out, const struct table_definition *definition) {
    put_table(out, METADATA_CHANGE, definition->database, definition->name);
    for (uint32_t i = 0; i < definition->foreign_key_count; i++) {
        const struct foreign_key_definition *key = &definition->foreign_keys[i];
        put_table(out, METADATA_PARENT, key->database, key->table);
        if (key->state == CONSTRAINT_UNVALIDATED)
            put_table(out, METADATA_CHANGE, key->database, key->table);
    }
}

/* Returns whether the parent has a child of this name, which may be a hidden table. */
static bool has_child(const struct schema *schema, const struct table *parent,
                      const struct table_definition *wanted) {
    for (uint32_t i = 0; i < parent->child_key_count; i++) {
        const struct table *child = schema_table_by_id(schema, parent->child_keys[i].table_id);
        if (child != NULL && slice_equal(child->definition->database, wanted->database) &&
            slice_equal(child->definition->name, wanted->name))
            return true;
    }
    return false;
}

/* Lists the parents of the table that the session creates. */
static void put_creation(struct buffer *out, const struct schema *newest,
                         const struct table_definition *created) {
    for (uint32_t i = 0; i < created->foreign_key_count; i++) {
        const struct foreign_key_definition *key = &created->foreign_keys[i];
        const struct table *parent = schema_table(newest, key->database, key->table);
        if (parent == NULL) continue;
        put_table(out,
                  has_child(newest, parent, created) ? METADATA_PARENT : METADATA_FUTURE_PARENT,
                  key->database, key->table);
    }
}

/* Lists the session's table lock and the locks that it waits for. A table lock is stored before it
 * is granted, so it counts as held only after its wait. */
static void put_exclusive(struct buffer *out, const struct session *session) {
    const struct metadata_wait *wait = session->metadata_wait;
    for (uint32_t i = 0; i < wait->held.count && wait->kind != METADATA_WAIT_TAKE; i++)
        put_lock(out, &(struct metadata_lock){wait->held.items[i], .kind = wait->held.kind});
    /* A writer that the global read lock stops does not wait for the users of its table. */
    if (wait->kind == METADATA_WAIT_USE && session->wait_state != NULL &&
        strcmp(session->wait_state, WAITING_FOR_GLOBAL_LOCK) == 0) {
        put_lock(out, &(struct metadata_lock){
                          {.mode = TABLE_LOCK_WRITE}, .kind = METADATA_USE, .is_pending = true});
        return;
    }
    for (uint32_t i = 0; i < wait->wanted.count; i++)
        put_lock(out, &(struct metadata_lock){wait->wanted.items[i], .kind = wait->wanted.kind,
                                              .is_pending = true});
}

/* A transaction of this daemon, in the chain of those that one fiber runs. */
struct fiber_txn {
    struct txn_name name;
    const struct fiber_txn *next;
};

/* Returns whether the session is waiting for the controller to advance its schema change. A session
 * that has a transaction is backfilling instead. */
static bool awaits_step(const struct session *session, const struct fiber_txn *txns) {
    enum stage_kind stage = session->stage->kind;
    return session->metadata_wait->kind == METADATA_WAIT_NONE && txns == NULL &&
           (stage == STAGE_ALTER || stage == STAGE_BUILD_INDEX || stage == STAGE_COMMIT);
}

static void put_session(struct buffer *out, const struct session *session,
                        const struct schema *newest, const struct fiber_txn *txns) {
    const struct metadata_wait *wait = session->metadata_wait;
    const struct session_stage *stage = session->stage;
    bool is_step = awaits_step(session, txns);
    const uint64_t numbers[] = {ENTRY_SESSION,
                                session->id,
                                is_step ? METADATA_WAIT_CHANGE : wait->kind,
                                is_step ? stage->serial : wait->id,
                                wait->since_wall_us,
                                wait->blocker_id,
                                session->table_uses.is_writing,
                                session->table_uses.is_defining};
    put_numbers(out, numbers, ARRAY_COUNT(numbers));
    put_uses(out, session, newest);
    put_outdated(out, session);
    put_named(out, session);
    put_exclusive(out, session);
    const struct table *changed =
        stage->kind == STAGE_NONE ? NULL : schema_table_by_id(newest, stage->table_id);
    if (changed != NULL) put_change(out, changed->definition);
    if (wait->created != NULL) put_creation(out, newest, wait->created);
    for (; txns != NULL; txns = txns->next)
        put_numbers(out, (uint64_t[]){ENTRY_TXN, txns->name.incarnation, txns->name.number}, 3);
}

static void put_sessions(const struct sql_server *server, const struct viewer *viewer,
                         struct buffer *out) {
    const struct schema *newest = schema_current(server->options.cluster);
    if (newest == NULL) return; /* This daemon was declared dead, so it holds nothing (V5). */
    struct locking_txn *txns;
    uint32_t txn_count = cluster_locking_txns(server->options.cluster, out->arena, &txns);
    struct map by_waiter; /* It is never iterated, because its keys are addresses. */
    map_open(&by_waiter, server->source);
    for (uint32_t i = 0; i < txn_count; i++) {
        struct fiber_txn *txn = arena_new(out->arena, struct fiber_txn);
        *txn = (struct fiber_txn){txns[i].name, map_find(&by_waiter, (uintptr_t)txns[i].waiter)};
        map_put(&by_waiter, (uintptr_t)txns[i].waiter, txn);
    }
    LIST_EACH(link, &server->sessions) {
        const struct session *session = CONTAINER_OF(link, struct session, link);
        bool is_listed = viewer != NULL ? viewer_sees(viewer, session)
                                        : session->command->kind != COMMAND_SLEEPS;
        if (is_listed && out->size < LIST_BYTES_MAX)
            put_session(out, session, newest, map_find(&by_waiter, (uintptr_t)session->waiter));
    }
    map_close(&by_waiter);
}

void metadata_locks_answer(const struct sql_server *server, struct reader *question,
                           struct buffer *out) {
    if (reader_left(question) == 0) {
        put_sessions(server, NULL, out);
        return;
    }
    const struct viewer viewer = viewer_decode(question, out->arena);
    if (!question->failed) put_sessions(server, &viewer, out);
}

/* ---- the sessions of all daemons ---- */

struct list_reader {
    struct reader reader;
    struct arena *arena;
    uint32_t lock_capacity, txn_capacity; /* The capacities of the last session's arrays. */
};

static uint64_t take_number(struct list_reader *from) {
    return value_decode(&from->reader, from->arena).u;
}

static uint64_t take_below(struct list_reader *from, uint64_t limit) {
    uint64_t number = take_number(from);
    from->reader.failed |= number >= limit;
    return number < limit ? number : 0;
}

static struct slice take_name(struct list_reader *from) {
    const struct value value = value_decode(&from->reader, from->arena);
    return sql_peer_text(&value);
}

static void take_session(struct list_reader *from, struct session_locks_list *list) {
    list->items =
        array_grow(from->arena, list->items, list->count, &list->capacity, sizeof *list->items);
    struct session_locks *session = &list->items[list->count++];
    *session = (struct session_locks){.id = take_number(from)};
    session->wait_kind = (enum metadata_wait_kind)take_below(from, METADATA_WAIT_KIND_COUNT);
    session->wait_id = take_number(from);
    session->since_wall_us = take_number(from);
    session->blocker_id = take_number(from);
    session->is_writing = take_number(from) != 0;
    session->is_defining = take_number(from) != 0;
    from->lock_capacity = from->txn_capacity = 0;
}

static void take_lock(struct list_reader *from, struct session_locks *session) {
    session->locks = array_grow(from->arena, session->locks, session->lock_count,
                                &from->lock_capacity, sizeof *session->locks);
    struct metadata_lock *lock = &session->locks[session->lock_count++];
    lock->kind = (enum metadata_lock_kind)take_below(from, METADATA_LOCK_KIND_COUNT);
    lock->object.mode = (enum table_lock_mode)take_below(from, TABLE_LOCK_ALL_READ + 1);
    lock->is_pending = take_number(from) != 0;
    lock->is_outdated = take_number(from) != 0;
    lock->object.database = take_name(from);
    lock->object.table = take_name(from);
}

static void take_txn(struct list_reader *from, struct session_locks *session) {
    session->txns = array_grow(from->arena, session->txns, session->txn_count, &from->txn_capacity,
                               sizeof *session->txns);
    struct txn_name *name = &session->txns[session->txn_count++];
    name->incarnation = (uint32_t)take_number(from);
    name->number = take_number(from);
}

static void take_sessions(struct slice text, struct arena *arena, struct session_locks_list *list) {
    struct list_reader from = {.reader = reader_of(text), .arena = arena};
    const uint32_t count_before = list->count;
    while (!from.reader.failed && reader_left(&from.reader) > 0) {
        uint64_t tag = take_number(&from);
        if (tag == ENTRY_SESSION)
            take_session(&from, list);
        else if (list->count == count_before)
            from.reader.failed = true;
        else if (tag == ENTRY_LOCK)
            take_lock(&from, &list->items[list->count - 1]);
        else
            take_txn(&from, &list->items[list->count - 1]);
    }
    if (from.reader.failed) list->count = count_before;
}

enum status metadata_locks_collect(struct sql_server *server, struct waiter *waiter,
                                   const struct viewer *viewer, struct arena *arena,
                                   struct session_locks_list *list_out) {
    struct buffer own = buffer_of(arena), question = buffer_of(arena);
    struct peer_query_answers answers;
    *list_out = (struct session_locks_list){0};
    put_sessions(server, viewer, &own);
    take_sessions(buffer_slice(&own), arena, list_out);
    if (viewer != NULL) viewer_encode(viewer, &question);
    const struct peer_query_spec spec = {.topic = SQL_PEER_METADATA_LOCKS,
                                         .text = buffer_slice(&question),
                                         .timeout_ms = ANSWER_TIMEOUT_MS};
    enum status status =
        cluster_query_peers(server->options.cluster, waiter, &spec, arena, &answers);
    list_out->answers = answers;
    for (uint32_t i = 0; status == STATUS_OK && i < answers.count; i++)
        take_sessions(answers.items[i].text, arena, list_out);
    return status;
}
