/* metadata_deadlock.c: finds the deadlocks that involve a table lock or a schema change (X10).
 *
 * The shards find cycles of row locks, and the system shard those of named locks. Neither knows
 * which transaction uses which table. So a session that waits for a table lock or for its schema
 * change builds the cluster's wait-for graph itself. The nodes are the sessions that run a
 * statement. The SQL daemons supply the edges for metadata locks and named locks, and the shards
 * those for row locks.
 *
 * The parts of the graph are read at different times, so a cycle in it may never have existed. The
 * graph is therefore collected twice, as in the two-phase algorithm of Ho and Ramamoorthy
 * ("Protocols for Deadlock Detection in Distributed Database Systems", IEEE TSE 1982).
 *
 *   (METADATA-DEADLOCK-1) An edge counts only if both graphs have it with the same wait id. Each
 *       wait of a cycle has then lasted from the end of the first collection to the start of the
 *       second. A waiting session releases nothing, so the cycle is a deadlock.
 *   (METADATA-DEADLOCK-2) If a statement in the cycle waits for a table lock that is not granted
 *       yet, that lock backs off and no statement fails. PostgreSQL calls this a soft edge.
 *   (METADATA-DEADLOCK-3) Otherwise the victim is the session with the lowest enum
 *       metadata_wait_kind, and among those the one that began to wait last. The choice depends
 *       only on the graph, so daemons that search at the same time choose the same victim.
 */
#include "cluster/lock_waits.h"
#include "sql/catalog/metadata_lock.h"

#include "base/grow.h"
#include "base/hash.h"
#include "base/planted.h"

#define EDGES_MAX          262144 /* The search omits further edges, so it may miss a cycle. */
#define VERDICT_TIMEOUT_MS 1000
#define EDGE_WORK          16 /* The cost of looking at one lock or edge, for waiter_count. */
/* The pause between the searches of a daemon is at least this many times as long as a search. */
#define PAUSE_FACTOR 4

struct edge {
    uint32_t waiter, holder; /* Indexes into graph->sessions. */
    uint64_t key;            /* A hash of both session ids and the wait id. */
    bool is_soft;            /* METADATA-DEADLOCK-2 */
};

struct graph {
    struct sql_server *server;
    struct waiter *waiter;
    struct arena *arena;
    struct session_locks_list sessions;
    struct map users; /* Maps key_of_object to a chain of struct user, while edges are added. */
    /* For each session, the last one that got an edge to it because of a use. */
    const struct session_locks **waiters;
    struct edge *edges;
    uint32_t edge_count, edge_capacity;
};

/* ---- edges ---- */

static uint64_t hash_numbers(uint64_t a, uint64_t b, uint64_t c) {
    const uint64_t numbers[] = {a, b, c};
    return hash_bytes(slice_of(numbers, sizeof numbers)) | 1;
}

static void edge_add(struct graph *graph, const struct session_locks *waiter,
                     const struct session_locks *holder, uint64_t wait_id) {
    if (waiter == holder || graph->edge_count == EDGES_MAX) return;
    bool is_stopped =
        waiter->wait_kind == METADATA_WAIT_USE || waiter->wait_kind == METADATA_WAIT_COMMIT;
    graph->edges = array_grow(graph->arena, graph->edges, graph->edge_count, &graph->edge_capacity,
                              sizeof *graph->edges);
    graph->edges[graph->edge_count++] = (struct edge){
        .waiter = (uint32_t)(waiter - graph->sessions.items),
        .holder = (uint32_t)(holder - graph->sessions.items),
        .key = hash_numbers(waiter->id, holder->id, hash_numbers(wait_id, waiter->wait_kind, 0)),
        .is_soft = waiter->wait_kind != METADATA_WAIT_BACKUP && is_stopped &&
                   holder->wait_kind == METADATA_WAIT_TAKE};
}

/* Returns the lock on the table that the session changes, which precedes those on its parents. */
static const struct metadata_lock *change_of(const struct session_locks *session) {
    for (uint32_t i = 0; i < session->lock_count; i++)
        if (session->locks[i].kind == METADATA_CHANGE) return &session->locks[i];
    return NULL;
}

/* Returns whether the waiter's lock `wanted` cannot proceed before the use `used` has ended. */
static bool use_blocks(const struct metadata_lock *wanted, const struct session_locks *user,
                       const struct metadata_lock *used) {
    if (!table_accesses_conflict(&wanted->object, &used->object)) return false;
    if (wanted->kind == METADATA_PARENT) return used->kind == METADATA_OUTDATED;
    if (wanted->kind == METADATA_FUTURE_PARENT)
        return used->kind == METADATA_CHANGE && used == change_of(user);
    if (used->kind != METADATA_USE) return false;
    if (wanted->kind == METADATA_CHANGE)
        return used->object.mode == TABLE_LOCK_WRITE || used->is_outdated;
    return wanted->object.mode != TABLE_LOCK_ALL_READ || user->is_writing;
}

/* A session's use of an object, in the chain of the uses that have one key. */
struct user {
    const struct user *next;
    const struct session_locks *session;
    const struct metadata_lock *lock;
};

/* Returns the key of the uses with which a lock on this object can conflict. */
static uint64_t key_of_object(struct slice database, struct slice table) {
    return hash_numbers(3, hash_bytes(database), hash_bytes(table));
}

static void user_add(struct graph *graph, uint64_t key, struct user user) {
    struct user *added = arena_new(graph->arena, struct user);
    *added = user;
    added->next = map_put(&graph->users, key, added);
}

/* Enters each use under its object and its database. A writer is also entered under the empty
 * names of the global read lock. Changes and outdated definitions concern only their object. */
static void users_add(struct graph *graph, const struct session_locks *session) {
    for (uint32_t i = 0; i < session->lock_count; i++) {
        const struct table_access *object = &session->locks[i].object;
        const struct user user = {NULL, session, &session->locks[i]};
        waiter_count(graph->waiter, 3 * EDGE_WORK);
        if (user.lock->kind == METADATA_OUTDATED || user.lock->kind == METADATA_CHANGE)
            user_add(graph, key_of_object(object->database, object->table), user);
        if (user.lock->kind != METADATA_USE || user.lock->is_pending) continue;
        user_add(graph, key_of_object(object->database, object->table), user);
        user_add(graph, key_of_object(object->database, SLICE_EMPTY), user);
        if (session->is_writing) user_add(graph, key_of_object(SLICE_EMPTY, SLICE_EMPTY), user);
    }
}

/* Adds an edge to each session whose use blocks one of the locks that the waiter needs. */
static void add_user_edges(struct graph *graph, const struct session_locks *waiter) {
    bool is_change = waiter->wait_kind == METADATA_WAIT_CHANGE;
    for (uint32_t i = 0; i < waiter->lock_count && graph->edge_count < EDGES_MAX; i++) {
        const struct metadata_lock *wanted = &waiter->locks[i];
        waiter_count(graph->waiter, EDGE_WORK);
        bool is_of_change = wanted->kind == METADATA_CHANGE || wanted->kind == METADATA_PARENT ||
                            wanted->kind == METADATA_FUTURE_PARENT;
        if (is_change ? !is_of_change : !wanted->is_pending) continue;
        uint64_t key = key_of_object(wanted->object.database, wanted->object.table);
        for (const struct user *user = map_find(&graph->users, key); user != NULL;
             user = user->next) {
            const struct session_locks **last =
                &graph->waiters[user->session - graph->sessions.items];
            waiter_count(graph->waiter, EDGE_WORK);
            if (*last == waiter || !use_blocks(wanted, user->session, user->lock)) continue;
            *last = waiter;
            edge_add(graph, waiter, user->session, waiter->wait_id);
        }
    }
}

static uint64_t key_of_session(uint64_t id) { return hash_numbers(0, id, 0); }
static uint64_t key_of_name(struct slice name) { return hash_numbers(1, hash_bytes(name), 0); }
static uint64_t key_of_txn(struct txn_name name) {
    return hash_numbers(2, name.incarnation, name.number);
}

/* Enters a session into `owners` under its id, its named locks and its transactions. */
static void owners_add(struct map *owners, struct session_locks *session) {
    map_put(owners, key_of_session(session->id), session);
    for (uint32_t i = 0; i < session->txn_count; i++)
        map_put(owners, key_of_txn(session->txns[i]), session);
    for (uint32_t i = 0; i < session->lock_count; i++)
        if (session->locks[i].kind == METADATA_NAMED && !session->locks[i].is_pending)
            map_put(owners, key_of_name(session->locks[i].object.table), session);
}

static void add_metadata_edges(struct graph *graph, const struct map *owners,
                               const struct session_locks *waiter) {
    const struct session_locks *holder = NULL;
    if (waiter->wait_kind == METADATA_WAIT_NONE) return;
    if (waiter->wait_kind != METADATA_WAIT_CHANGE)
        holder = map_find(owners, key_of_session(waiter->blocker_id));
    for (uint32_t i = 0; i < waiter->lock_count; i++)
        if (waiter->locks[i].kind == METADATA_NAMED && waiter->locks[i].is_pending)
            holder = map_find(owners, key_of_name(waiter->locks[i].object.table));
    if (holder != NULL) edge_add(graph, waiter, holder, waiter->wait_id);
    if (waiter->wait_kind == METADATA_WAIT_TAKE || waiter->wait_kind == METADATA_WAIT_CHANGE)
        add_user_edges(graph, waiter);
}

static void add_edges(struct graph *graph, const struct row_lock_edges *rows) {
    struct map owners;
    map_open(&owners, graph->server->source);
    map_open(&graph->users, graph->server->source);
    graph->waiters = arena_array(graph->arena, const struct session_locks *, graph->sessions.count);
    for (uint32_t i = 0; i < graph->sessions.count; i++) {
        owners_add(&owners, &graph->sessions.items[i]);
        users_add(graph, &graph->sessions.items[i]);
    }
    for (uint32_t i = 0; i < graph->sessions.count; i++)
        add_metadata_edges(graph, &owners, &graph->sessions.items[i]);
    for (uint32_t i = 0; i < rows->count; i++) {
        const struct row_lock_edge *row = &rows->items[i];
        const struct session_locks *waiter = map_find(&owners, key_of_txn(row->waiter));
        const struct session_locks *holder = map_find(&owners, key_of_txn(row->holder));
        if (waiter != NULL && holder != NULL) edge_add(graph, waiter, holder, row->wait_id);
    }
    map_close(&graph->users);
    map_close(&owners);
}

/* Removes the edges that are on no cycle because their waiter has no incoming edge or their holder
 * no outgoing one. Without a deadlock, that removes all edges. */
static void trim(struct graph *graph) {
    enum { HAS_OUTGOING = 1, HAS_INCOMING = 2 };
    uint8_t *marks = arena_array(graph->arena, uint8_t, graph->sessions.count + 1);
    for (uint32_t before = UINT32_MAX; graph->edge_count < before;) {
        before = graph->edge_count;
        memset(marks, 0, graph->sessions.count);
        for (uint32_t i = 0; i < before; i++) {
            marks[graph->edges[i].waiter] |= HAS_OUTGOING;
            marks[graph->edges[i].holder] |= HAS_INCOMING;
        }
        graph->edge_count = 0;
        for (uint32_t i = 0; i < before; i++) {
            const struct edge edge = graph->edges[i];
            if ((marks[edge.waiter] & HAS_INCOMING) != 0 &&
                (marks[edge.holder] & HAS_OUTGOING) != 0)
                graph->edges[graph->edge_count++] = edge;
        }
        waiter_count(graph->waiter, (size_t)before * EDGE_WORK);
    }
}

static enum status graph_collect(struct graph *graph) {
    struct sql_server *server = graph->server;
    struct row_lock_edges rows = {0};
    enum status status =
        metadata_locks_collect(server, graph->waiter, NULL, graph->arena, &graph->sessions);
    if (status != STATUS_OK || graph->sessions.count < 2) return status;
    if (!PLANTED(OMIT_ROW_WAITS))
        status =
            cluster_row_lock_edges(server->options.cluster, graph->waiter, graph->arena, &rows);
    if (status != STATUS_OK) return status;
    add_edges(graph, &rows);
    trim(graph);
    return STATUS_OK;
}

/* Keeps only the edges that the earlier graph has too (METADATA-DEADLOCK-1). */
static void confirm(struct graph *graph, const struct graph *earlier) {
    struct map keys;
    uint32_t kept_count = 0;
    map_open(&keys, graph->server->source);
    for (uint32_t i = 0; i < earlier->edge_count; i++)
        map_put(&keys, earlier->edges[i].key, &earlier->edges[i]);
    for (uint32_t i = 0; i < graph->edge_count; i++)
        if (map_find(&keys, graph->edges[i].key) != NULL)
            graph->edges[kept_count++] = graph->edges[i];
    graph->edge_count = kept_count;
    map_close(&keys);
    trim(graph);
}

/* ---- victims ---- */

/* Returns whether a path leads from the edge's holder back to its waiter. `is_reached` is scratch
 * space with an element for each session. */
static bool is_on_cycle(const struct graph *graph, const struct edge *edge, bool *is_reached) {
    memset(is_reached, 0, graph->sessions.count * sizeof *is_reached);
    is_reached[edge->holder] = true;
    for (bool has_grown = true; has_grown && !is_reached[edge->waiter];) {
        has_grown = false;
        for (uint32_t i = 0; i < graph->edge_count; i++) {
            const struct edge *next = &graph->edges[i];
            if (!is_reached[next->waiter] || is_reached[next->holder]) continue;
            has_grown = is_reached[next->holder] = true;
        }
        waiter_count(graph->waiter, (size_t)graph->edge_count * EDGE_WORK);
    }
    return is_reached[edge->waiter];
}

/* Returns whether edge `a` should be broken in preference to `b` (METADATA-DEADLOCK-3). */
static bool is_cheaper(const struct graph *graph, const struct edge *a, const struct edge *b) {
    const struct session_locks *first = &graph->sessions.items[a->waiter];
    const struct session_locks *second = &graph->sessions.items[b->waiter];
    if (a->is_soft != b->is_soft) return a->is_soft;
    if (first->wait_kind != second->wait_kind) return first->wait_kind < second->wait_kind;
    if (first->since_wall_us != second->since_wall_us)
        return first->since_wall_us > second->since_wall_us;
    return first->id > second->id;
}

/* Returns the edge at which a cycle should be broken, or NULL. The shards break a cycle that
 * consists of row locks alone. */
static const struct edge *cheapest_edge(const struct graph *graph, bool *is_reached) {
    const struct edge *best = NULL;
    for (uint32_t i = 0; i < graph->edge_count; i++) {
        const struct edge *edge = &graph->edges[i];
        enum metadata_wait_kind kind = graph->sessions.items[edge->waiter].wait_kind;
        if (!edge->is_soft && (kind == METADATA_WAIT_NONE || kind > METADATA_WAIT_TAKE)) continue;
        if (best != NULL && !is_cheaper(graph, edge, best)) continue;
        if (is_on_cycle(graph, edge, is_reached)) best = edge;
    }
    return best;
}

/* A verdict is the u64 connection id, the u64 wait id and a u8 enum metadata_verdict. */
#define VERDICT_BYTES 17

void metadata_deadlock_answer(struct sql_server *server, struct reader *question) {
    struct session *session = map_find(&server->sessions_by_id, reader_u64(question));
    uint64_t wait_id = reader_u64(question);
    bool is_victim = reader_u8(question) == VERDICT_VICTIM;
    if (session != NULL && !question->failed)
        metadata_wait_judge(session, wait_id, is_victim ? VERDICT_VICTIM : VERDICT_BACK_OFF);
}

static enum status verdict_send(struct graph *graph, const struct session_locks *session,
                                enum metadata_verdict verdict) {
    struct writer writer = writer_of(arena_alloc(graph->arena, VERDICT_BYTES), VERDICT_BYTES);
    writer_u64(&writer, session->id);
    writer_u64(&writer, session->wait_id);
    writer_u8(&writer, (uint8_t)verdict);
    if (map_find(&graph->server->sessions_by_id, session->id) != NULL) {
        struct reader reader = reader_of(writer_written(&writer));
        metadata_deadlock_answer(graph->server, &reader);
        return STATUS_OK;
    }
    const struct peer_query_spec spec = {.topic = SQL_PEER_VERDICT,
                                         .text = writer_written(&writer),
                                         .timeout_ms = VERDICT_TIMEOUT_MS};
    struct peer_query_answers answers;
    return cluster_query_peers(graph->server->options.cluster, graph->waiter, &spec, graph->arena,
                               &answers);
}

static void break_cycles(struct graph *graph) {
    bool *is_reached = arena_array(graph->arena, bool, graph->sessions.count);
    for (const struct edge *best; (best = cheapest_edge(graph, is_reached)) != NULL;) {
        const struct edge broken = *best;
        uint32_t judged = broken.is_soft ? broken.holder : broken.waiter, kept_count = 0;
        if (verdict_send(graph, &graph->sessions.items[judged],
                         broken.is_soft ? VERDICT_BACK_OFF : VERDICT_VICTIM) != STATUS_OK)
            return;
        /* A lock that backs off blocks no statement, and a victim waits no longer. */
        for (uint32_t i = 0; i < graph->edge_count; i++) {
            const struct edge edge = graph->edges[i];
            bool is_gone =
                broken.is_soft ? edge.is_soft && edge.holder == judged : edge.waiter == judged;
            if (!is_gone) graph->edges[kept_count++] = edge;
        }
        graph->edge_count = kept_count;
    }
}

void metadata_deadlock_search(void *sql_server, struct waiter *waiter) {
    struct sql_server *server = sql_server;
    const uint64_t since_us = waiter->now_us;
    if (since_us < server->deadlock_search_us) return;
    server->deadlock_search_us = UINT64_MAX;
    struct arena arena;
    arena_open(&arena, server->source, 0);
    struct graph first = {.server = server, .waiter = waiter, .arena = &arena}, second = first;
    if (graph_collect(&first) == STATUS_OK && first.edge_count > 0 &&
        graph_collect(&second) == STATUS_OK) {
        confirm(&second, &first);
        if (second.edge_count > 0) break_cycles(&second);
    }
    arena_close(&arena);
    uint64_t pause_us = PAUSE_FACTOR * (waiter->now_us - since_us);
    server->deadlock_search_us = waiter->now_us + MAX(pause_us, (uint64_t)METADATA_DEADLOCK_US);
}
