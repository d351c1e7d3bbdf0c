/* system/deadlock.c: the central detector of deadlocks that span shards (X10, SYSTEM-SHARD-5).
 *
 * Shards send their lock waits in groups (EDGES), and the detector keeps each group's last list.
 * When a list has come, a pass builds the wait-for graph and searches it depth-first:
 *
 *   idle -> building -> searching -> idle          transaction -> queue -> holding transaction
 *
 *   (DEADLOCK-1) A pass is linear in the number of waits and holders, because a lock's queue is one
 *       node (WAIT-GRAPH-1) and a finished node is never entered again. It takes as many steps as
 *       it needs, each of about STEP_ROWS_MAX items.
 *   (DEADLOCK-2) The lists are from different moments, so a cycle may be a phantom. The detector
 *       therefore sends it through the shards (VICTIM), and each confirms its own edges. An edge
 *       that is reported before the pass and confirmed after it, with the same wait id, existed all
 *       the time in between. So the whole cycle existed when the pass found it. This is the
 *       two-phase detection of Ho and Ramamoorthy (IEEE TSE 8(6), 1982).
 *   (DEADLOCK-3) Shards repeat their lists, so a lost message or a new system primary only delays
 *       the detection. A list that is not repeated is dropped.
 *
 * The victim is chosen as in InnoDB: the lightest transaction of the cycle, and among equally light
 * ones the one that began to wait last. Clocks influence only that choice.
 */
#include "base/hash.h"
#include "storage/system/private.h"
#include "storage/system/wait_edges.h"

#define GROUPS_MAX 65536
/* The limit for the stored lists of lock waits, of all shards together. A deadlock among waits that
 * do not fit is ended by the lock wait timeout. */
#define LIST_BYTES_MAX  ((size_t)16 * MIB)
#define CYCLE_BYTES_MAX MIB /* enough for a cycle of 30,000 transactions */
#define LIST_EXPIRY_US  (5 * WAIT_EDGES_REFRESH_US)
#define PAUSE_US        5000 /* the pause between two searches for cycles */

enum { PASS_IDLE, PASS_BUILDING, PASS_SEARCHING };

static const struct machine_state states[] = {
    [PASS_IDLE] = {"idle", TO(PASS_BUILDING)},
    [PASS_BUILDING] = {"building", TO(PASS_SEARCHING)},
    [PASS_SEARCHING] = {"searching", TO(PASS_IDLE)},
};

struct wait_group {
    struct list_link link;
    uint64_t key;
    uint16_t shard;
    /* When the list was sent, by the sending shard's clock, and when it arrived, by this node's
     * clock. */
    uint64_t sent_us, received_us;
    uint8_t *list;
    size_t list_bytes;
};

enum node_state { NODE_NEW, NODE_ON_PATH, NODE_FINISHED };

struct graph_node {
    struct graph_arc *arcs;    /* the unfinished outgoing arcs; the search follows the first one */
    struct graph_node *parent; /* the node's predecessor on the search path */
    /* Links all nodes that stand for a lock's wait queue. The search starts from these, because
     * every cycle contains one. */
    struct graph_node *next_root;
    struct writer_id name; /* set only for a transaction node */
    enum node_state state;
    bool is_queue;
};

struct graph_arc {
    struct graph_arc *next;
    struct graph_node *to;
    /* The following fields describe a lock wait, so they are set only on an arc that leaves a
     * transaction. */
    uint64_t wait_id;
    int64_t since_us; /* when the wait began, converted to the detector's clock */
    uint32_t weight;
    uint16_t shard;
};

/* ---- the shards' lists of lock waits ---- */

void deadlock_open(struct system_shard *system) {
    struct system_deadlock *deadlock = &system->deadlock;
    *deadlock = (struct system_deadlock){.due_us = UINT64_MAX};
    pool_open(&deadlock->pool, system->source, sizeof(struct wait_group), GROUPS_MAX);
    map_open(&deadlock->by_group, system->source);
    list_open(&deadlock->groups);
    machine_open(&deadlock->pass, states, PASS_IDLE);
    arena_open(&deadlock->graph_arena, system->source, 0);
    map_open(&deadlock->nodes, system->source);
}

static void group_drop_list(struct system_shard *system, struct wait_group *group) {
    system->source->give(system->source, group->list, group->list_bytes);
    system->deadlock.list_bytes -= group->list_bytes;
}

static void group_remove(struct system_shard *system, struct wait_group *group) {
    struct system_deadlock *deadlock = &system->deadlock;
    if (deadlock->next_group == &group->link)
        deadlock->next_group = list_next(&deadlock->groups, &group->link);
    group_drop_list(system, group);
    map_remove(&deadlock->by_group, group->key);
    list_remove(&group->link);
    pool_give(&deadlock->pool, group);
}

void deadlock_close(struct system_shard *system) {
    struct system_deadlock *deadlock = &system->deadlock;
    LIST_EACH(link, &deadlock->groups) {
        group_remove(system, CONTAINER_OF(link, struct wait_group, link));
    }
    map_close(&deadlock->nodes);
    arena_close(&deadlock->graph_arena);
    map_close(&deadlock->by_group);
    pool_close(&deadlock->pool);
}

void deadlock_reset(struct system_shard *system) {
    deadlock_close(system);
    deadlock_open(system);
}

/* Finds or creates the entry for one group of a shard's lock waits, and frees the group's previous
 * list of waits. Returns NULL if there are too many groups. A known group keeps its place in the
 * order, so that one search visits it once however often it changes. */
static struct wait_group *group_take(struct system_shard *system, uint64_t key) {
    struct system_deadlock *deadlock = &system->deadlock;
    struct wait_group *group = map_find(&deadlock->by_group, key);
    if (group != NULL) {
        group_drop_list(system, group);
        return group;
    }
    group = pool_take(&deadlock->pool);
    if (group == NULL) return NULL;
    group->key = key;
    map_put(&deadlock->by_group, key, group);
    list_push_last(&deadlock->groups, &group->link);
    return group;
}

void deadlock_on_edges(struct shard *shard, const struct message *message) {
    struct system_shard *system = shard->system;
    struct system_deadlock *deadlock = &system->deadlock;
    const struct edges *edges = &message->edges;
    uint64_t key = (uint64_t)edges->from_shard << 32 | edges->group;
    deadlock->has_new_waits = true;
    if (deadlock->pass.state == PASS_IDLE)
        deadlock->due_us = MAX(shard->store->now_us, deadlock->pause_until_us);
    if (edges->waits.size == 0 || deadlock->list_bytes + edges->waits.size > LIST_BYTES_MAX) {
        struct wait_group *known = map_find(&deadlock->by_group, key);
        if (known != NULL) group_remove(system, known);
        return;
    }
    struct wait_group *group = group_take(system, key);
    if (group == NULL) return;
    group->shard = edges->from_shard;
    group->sent_us = edges->now_us;
    group->received_us = shard->store->now_us;
    group->list_bytes = edges->waits.size;
    group->list = system->source->take(system->source, group->list_bytes);
    memcpy(group->list, edges->waits.data, group->list_bytes);
    deadlock->list_bytes += group->list_bytes;
}

/* ---- building the graph ---- */

static struct graph_node *node_of(struct system_deadlock *deadlock, uint64_t key) {
    struct graph_node *node = map_find(&deadlock->nodes, key);
    if (node != NULL) return node;
    node = arena_new(&deadlock->graph_arena, struct graph_node);
    map_put(&deadlock->nodes, key, node);
    return node;
}

/* Returns the wait-for graph's node for a transaction, which is looked up by a hash of its id. A
 * hash collision can only create a false cycle, and the shards reject that when they verify its
 * edges (DEADLOCK-2). The map keys of transactions are odd and those of lock queues are even, so
 * the two kinds never collide. */
static struct graph_node *node_of_transaction(struct system_deadlock *deadlock,
                                              struct writer_id name) {
    struct graph_node *node = node_of(deadlock, hash_pair(name.incarnation, name.txn_number) | 1);
    node->name = name;
    return node;
}

static struct graph_node *node_of_queue(struct system_deadlock *deadlock, uint16_t shard,
                                        uint32_t queue) {
    struct graph_node *node = node_of(deadlock, ((uint64_t)shard << 32 | queue) << 1);
    if (node->is_queue) return node;
    node->is_queue = true;
    node->next_root = deadlock->roots;
    deadlock->roots = node;
    return node;
}

static struct graph_arc *arc_add(struct system_deadlock *deadlock, struct graph_node *from,
                                 struct graph_node *to) {
    struct graph_arc *arc = arena_new(&deadlock->graph_arena, struct graph_arc);
    *arc = (struct graph_arc){.next = from->arcs, .to = to};
    from->arcs = arc;
    deadlock->work_count++;
    return arc;
}

static void build_group(struct system_deadlock *deadlock, const struct wait_group *group) {
    struct reader list = reader_of(slice_of(group->list, group->list_bytes));
    struct listed_wait wait;
    while (wait_edges_take_wait(&list, &wait)) {
        struct graph_node *queue = node_of_queue(deadlock, group->shard, wait.queue);
        struct graph_arc *arc =
            arc_add(deadlock, node_of_transaction(deadlock, wait.waiter), queue);
        arc->wait_id = wait.wait_id;
        arc->since_us = (int64_t)(group->received_us - (group->sent_us - wait.since_us));
        arc->weight = wait.weight;
        arc->shard = group->shard;
        for (uint32_t i = 0; i < wait.holder_count; i++)
            arc_add(deadlock, queue, node_of_transaction(deadlock, wait_edges_take_name(&list)));
    }
}

static void build_next(struct shard *shard) {
    struct system_deadlock *deadlock = &shard->system->deadlock;
    if (deadlock->next_group == NULL) {
        machine_move(&deadlock->pass, PASS_SEARCHING);
        return;
    }
    struct wait_group *group = CONTAINER_OF(deadlock->next_group, struct wait_group, link);
    deadlock->next_group = list_next(&deadlock->groups, &group->link);
    /* Drop a list of lock waits that its shard has stopped resending, because the list is probably
     * out of date (DEADLOCK-3). */
    if (shard->store->now_us > group->received_us + LIST_EXPIRY_US)
        group_remove(shard->system, group);
    else
        build_group(deadlock, group);
}

/* ---- depth-first search ---- */

static bool is_better_victim(const struct graph_node *node, const struct graph_node *other) {
    const struct graph_arc *wait = node->arcs, *other_wait = other->arcs;
    if (wait->weight != other_wait->weight) return wait->weight < other_wait->weight;
    if (wait->since_us != other_wait->since_us) return wait->since_us > other_wait->since_us;
    return node->name.txn_number > other->name.txn_number;
}

/* Returns the transaction that this one waits for on the cycle. */
static struct graph_node *cycle_next(const struct graph_node *node) {
    return node->arcs->to->arcs->to;
}

static void cycle_send(struct shard *shard, const struct graph_node *victim, struct effects *out) {
    struct buffer cycle = buffer_of(out->arena);
    const struct graph_node *node = victim;
    do {
        const struct cycle_edge edge = {node->arcs->shard, node->arcs->wait_id, node->name,
                                        cycle_next(node)->name};
        wait_edges_put_edge(&cycle, &edge);
        if (cycle.size > CYCLE_BYTES_MAX) return;
        node = cycle_next(node);
    } while (node != victim);
    wait_edges_send_cycle(shard, buffer_slice(&cycle), out);
}

/* Chooses and reports the victim of the cycle that has closed at `entry`. The search continues as
 * if the victim were gone. The nodes after the victim leave the path unfinished, because they may
 * be on other cycles. */
static void cycle_break(struct shard *shard, struct graph_node *entry, struct effects *out) {
    struct system_deadlock *deadlock = &shard->system->deadlock;
    struct graph_node *first = entry->is_queue ? entry->arcs->to : entry, *victim = first;
    for (struct graph_node *node = cycle_next(first); node != first; node = cycle_next(node)) {
        if (is_better_victim(node, victim)) victim = node;
        deadlock->work_count++;
    }
    cycle_send(shard, victim, out);
    for (; deadlock->path != victim; deadlock->path = deadlock->path->parent)
        deadlock->path->state = NODE_NEW;
    victim->arcs = NULL;
}

static void path_push(struct system_deadlock *deadlock, struct graph_node *node) {
    node->state = NODE_ON_PATH;
    node->parent = deadlock->path;
    deadlock->path = node;
}

static void pass_end(struct system_deadlock *deadlock, uint64_t now_us) {
    machine_move(&deadlock->pass, PASS_IDLE);
    map_close(&deadlock->nodes);
    arena_reset(&deadlock->graph_arena);
    deadlock->pause_until_us = now_us + PAUSE_US;
    deadlock->due_us = deadlock->has_new_waits ? deadlock->pause_until_us : UINT64_MAX;
}

static void search_next(struct shard *shard, struct effects *out) {
    struct system_deadlock *deadlock = &shard->system->deadlock;
    struct graph_node *node = deadlock->path, *root = deadlock->roots;
    if (node == NULL && root == NULL) {
        pass_end(deadlock, shard->store->now_us);
    } else if (node == NULL) {
        deadlock->roots = root->next_root;
        if (root->state == NODE_NEW) path_push(deadlock, root);
    } else if (node->arcs == NULL) {
        node->state = NODE_FINISHED;
        deadlock->path = node->parent;
    } else {
        switch (node->arcs->to->state) {
        case NODE_NEW: path_push(deadlock, node->arcs->to); break;
        case NODE_ON_PATH: cycle_break(shard, node->arcs->to, out); break;
        case NODE_FINISHED: node->arcs = node->arcs->next; break;
        }
    }
}

void deadlock_on_deadline(struct shard *shard, struct effects *out) {
    struct system_deadlock *deadlock = &shard->system->deadlock;
    if (deadlock->pass.state == PASS_IDLE) {
        machine_move(&deadlock->pass, PASS_BUILDING);
        deadlock->has_new_waits = false;
        deadlock->next_group = list_first(&deadlock->groups);
    }
    /* Do a bounded amount of work. If the search is not finished, due_us stays in the past, so this
     * function is called again at once. */
    uint64_t work_end = deadlock->work_count + STEP_ROWS_MAX;
    for (; deadlock->pass.state != PASS_IDLE && deadlock->work_count < work_end;
         deadlock->work_count++) {
        if (deadlock->pass.state == PASS_BUILDING)
            build_next(shard);
        else
            search_next(shard, out);
    }
}
