/* config_store.c: a linearizable key-value store in memory, with injected faults.
 *
 * An operation takes effect at one instant between its submission and its reply. If the reply to a
 * change is lost, the caller gets STATUS_UNKNOWN_OUTCOME, whether or not the change took effect. If
 * the reply to a read is lost, the caller gets STATUS_UNAVAILABLE. An operation on the remote place
 * waits for the end of an interruption, but at most for TIMEOUT_US. A change whose reply was lost
 * there may take effect much later.
 */
#include "sim/core/config_store.h"

#include <stdlib.h>

#define TIMEOUT_US  2000000
#define LATE_US_MAX 300000
/* No node reaches this generation, so an event with it has no receiver. */
#define GENERATION_NONE UINT32_MAX

struct entry {
    uint8_t *key, *value;
    size_t key_size, value_size;
    uint64_t revision;
};

struct entries {
    struct entry *items; /* sorted by key */
    uint32_t count, capacity;
    uint64_t revision;
};

struct sim_config_store {
    struct sim *sim;
    struct entries places[STORE_SHARED + 1];
    enum config_store_place remote;
    uint64_t interrupted_until_us;
    uint16_t cut_node;
    /* The result of the latest read. Its keys and values point into `places`. */
    struct config_store_pair *answer;
};

/* The payload of a SIM_STORE event, which is a deep copy of the operation. */
struct payload {
    struct config_store_op op;
    struct config_store_pair *pairs;
    uint8_t *block;
};

static struct slice entry_key(const struct entry *entry) {
    return slice_of(entry->key, entry->key_size);
}

static uint8_t *bytes_copy(struct slice bytes) {
    uint8_t *copy = malloc(MAX(bytes.size, (size_t)1));
    CHECK(copy != NULL);
    if (bytes.size > 0) memcpy(copy, bytes.data, bytes.size);
    return copy;
}

static void entries_clear(struct entries *entries) {
    for (uint32_t i = 0; i < entries->count; i++) {
        free(entries->items[i].key);
        free(entries->items[i].value);
    }
    free(entries->items);
    *entries = (struct entries){0};
}

struct sim_config_store *sim_config_store_open(struct sim *sim) {
    struct sim_config_store *store = calloc(1, sizeof *store);
    CHECK(store != NULL);
    store->sim = sim;
    store->remote = STORE_SHARED;
    return store;
}

void sim_config_store_close(struct sim_config_store *store) {
    entries_clear(&store->places[STORE_OWN]);
    entries_clear(&store->places[STORE_SHARED]);
    free(store->answer);
    free(store);
}

static uint32_t entries_place(const struct entries *entries, struct slice key) {
    uint32_t place = 0;
    while (place < entries->count && slice_compare(entry_key(&entries->items[place]), key) < 0) {
        place++;
    }
    return place;
}

static struct entry *entries_find(const struct entries *entries, struct slice key) {
    uint32_t place = entries_place(entries, key);
    if (place == entries->count || !slice_equal(entry_key(&entries->items[place]), key))
        return NULL;
    return &entries->items[place];
}

static void entries_remove(struct entries *entries, struct entry *entry) {
    free(entry->key);
    free(entry->value);
    uint32_t place = (uint32_t)(entry - entries->items);
    entries->count--;
    memmove(entry, entry + 1, (entries->count - place) * sizeof *entry);
}

static struct entry *entries_insert(struct entries *entries, struct slice key) {
    uint32_t place = entries_place(entries, key);
    if (entries->count == entries->capacity) {
        entries->capacity = MAX(16u, entries->capacity * 2);
        entries->items = realloc(entries->items, entries->capacity * sizeof *entries->items);
        CHECK(entries->items != NULL);
    }
    memmove(entries->items + place + 1, entries->items + place,
            (entries->count - place) * sizeof *entries->items);
    entries->count++;
    entries->items[place] = (struct entry){.key = bytes_copy(key), .key_size = key.size};
    return &entries->items[place];
}

static void entries_put(struct entries *entries, const struct config_store_pair *pair) {
    struct entry *entry = entries_find(entries, pair->key);
    if (pair->value.size == 0) {
        if (entry != NULL) entries_remove(entries, entry);
        return;
    }
    if (entry == NULL) entry = entries_insert(entries, pair->key);
    free(entry->value);
    entry->value = bytes_copy(pair->value);
    entry->value_size = pair->value.size;
    entry->revision = entries->revision;
}

static void entries_copy(struct entries *to, const struct entries *from) {
    entries_clear(to);
    for (uint32_t i = 0; i < from->count; i++) {
        const struct entry *entry = &from->items[i];
        const struct config_store_pair pair = {entry_key(entry),
                                               slice_of(entry->value, entry->value_size), 0};
        to->revision = entry->revision;
        entries_put(to, &pair);
    }
    to->revision = from->revision;
}

void sim_config_store_copy(struct sim_config_store *to, const struct sim_config_store *from) {
    entries_copy(&to->places[STORE_OWN], &from->places[STORE_OWN]);
    entries_copy(&to->places[STORE_SHARED], &from->places[STORE_SHARED]);
}

void sim_config_store_copy_own(struct sim_config_store *to, const struct sim_config_store *from) {
    entries_copy(&to->places[STORE_OWN], &from->places[STORE_OWN]);
}

void sim_config_store_make_external(struct sim_config_store *store) { store->remote = STORE_OWN; }

void sim_config_store_interrupt(struct sim_config_store *store, uint64_t until_us) {
    store->interrupted_until_us = until_us;
}

void sim_config_store_cut(struct sim_config_store *store, uint16_t node) { store->cut_node = node; }

bool sim_config_store_has_moved(const struct sim_config_store *store) {
    return store->places[STORE_SHARED].count > 0;
}

/* Returns for how much longer an operation of this node cannot be performed. */
static uint64_t unreachable_us(const struct sim_config_store *store, uint16_t node,
                               const struct config_store_op *op) {
    uint64_t now_us = sim_now(store->sim);
    if (op->store != store->remote) return 0;
    if (node == store->cut_node) return UINT64_MAX;
    return MAX(store->interrupted_until_us, now_us) - now_us;
}

/* ---- Operations ---- */

/* Copies an operation into a single allocation, so that the event queue can free it with one call.
 * The struct comes first, then the pairs, and then the bytes of the keys and values. */
static struct payload *payload_make(const struct config_store_op *op, size_t *size_out) {
    size_t size = sizeof(struct payload) + op->pair_count * sizeof(struct config_store_pair) +
                  op->prefix.size;
    for (uint32_t i = 0; i < op->pair_count; i++) {
        size += op->pairs[i].key.size + op->pairs[i].value.size;
    }
    struct payload *payload = calloc(1, size);
    CHECK(payload != NULL);
    payload->op = *op;
    payload->pairs = (struct config_store_pair *)(payload + 1);
    struct writer writer =
        writer_of(payload->pairs + op->pair_count,
                  size - sizeof *payload - op->pair_count * sizeof(struct config_store_pair));
    payload->op.prefix.data = writer.at;
    writer_bytes(&writer, op->prefix);
    for (uint32_t i = 0; i < op->pair_count; i++) {
        payload->pairs[i] = op->pairs[i];
        payload->pairs[i].key.data = writer.at;
        writer_bytes(&writer, op->pairs[i].key);
        payload->pairs[i].value.data = writer.at;
        writer_bytes(&writer, op->pairs[i].value);
    }
    payload->op.pairs = payload->pairs;
    CHECK(!writer.failed);
    *size_out = size;
    return payload;
}

void sim_config_store_submit(struct sim_config_store *store, uint16_t node, uint32_t generation,
                             const struct config_store_op *op) {
    size_t size;
    struct payload *payload = payload_make(op, &size);
    uint64_t takes_us = random_range(sim_random(store->sim), 200, 3000);
    if (sim_with_probability(store->sim, sim_faults(store->sim)->slow_store_rate))
        takes_us += 100000;
    uint64_t wait_us = unreachable_us(store, node, op);
    if (wait_us > TIMEOUT_US) wait_us = random_below(sim_random(store->sim), TIMEOUT_US / 4);
    takes_us += wait_us;
    sim_push(store->sim, (struct sim_event){.at_us = sim_now(store->sim) + takes_us,
                                            .kind = SIM_STORE,
                                            .node = node,
                                            .generation = generation,
                                            .payload = payload,
                                            .payload_size = size});
}

static enum status perform_change(struct sim_config_store *store, const struct payload *payload) {
    const struct config_store_op *op = &payload->op;
    struct entries *entries = &store->places[op->store];
    for (uint32_t i = 0; i < op->pair_count; i++) {
        if (payload->pairs[i].revision == UINT64_MAX) continue;
        const struct entry *entry = entries_find(entries, payload->pairs[i].key);
        if ((entry == NULL ? 0 : entry->revision) != payload->pairs[i].revision)
            return STATUS_INVALID;
    }
    entries->revision++;
    sim_counts_mutable(store->sim)->writes_after_move +=
        op->store == STORE_OWN && sim_config_store_has_moved(store);
    for (uint32_t i = 0; i < op->pair_count; i++) entries_put(entries, &payload->pairs[i]);
    return STATUS_OK;
}

static void perform_read(struct sim_config_store *store, const struct payload *payload,
                         struct config_store_done *done) {
    const struct entries *entries = &store->places[payload->op.store];
    free(store->answer);
    store->answer = calloc(MAX(entries->count, 1u), sizeof *store->answer);
    CHECK(store->answer != NULL);
    for (uint32_t i = 0; i < entries->count; i++) {
        const struct entry *entry = &entries->items[i];
        if (!slice_has_prefix(entry_key(entry), payload->op.prefix)) continue;
        store->answer[done->pair_count++] = (struct config_store_pair){
            entry_key(entry), slice_of(entry->value, entry->value_size), entry->revision};
    }
    done->pairs = store->answer;
}

/* Queues a change again, without a receiver for its reply. */
static void change_delay(struct sim_config_store *store, const struct sim_event *event) {
    const struct payload *payload = event->payload;
    struct sim_event late = *event;
    late.at_us = sim_now(store->sim) + random_below(sim_random(store->sim), LATE_US_MAX);
    late.generation = GENERATION_NONE;
    late.payload = payload_make(&payload->op, &late.payload_size);
    sim_push(store->sim, late);
}

void sim_config_store_perform(struct sim_config_store *store, const struct sim_event *event,
                              struct config_store_done *done_out) {
    struct payload *payload = event->payload;
    const struct config_store_op *op = &payload->op;
    *done_out = (struct config_store_done){.tag = op->tag, .kind = op->kind, .status = STATUS_OK};
    bool is_lost = sim_with_probability(store->sim, sim_faults(store->sim)->lost_reply_rate);
    bool takes_effect = !is_lost || random_chance(sim_random(store->sim), 0.5);
    takes_effect = takes_effect && unreachable_us(store, event->node, op) == 0;
    if (!takes_effect && op->kind == STORE_CHANGE && op->store == store->remote)
        change_delay(store, event);
    if (takes_effect) {
        sim_counts_mutable(store->sim)->shared_operations += op->store == STORE_SHARED;
        if (op->kind == STORE_READ) perform_read(store, payload, done_out);
        if (op->kind == STORE_CHANGE) done_out->status = perform_change(store, payload);
    }
    done_out->revision = store->places[op->store].revision;
    if (takes_effect && !is_lost) return;
    done_out->status = op->kind == STORE_CHANGE ? STATUS_UNKNOWN_OUTCOME : STATUS_UNAVAILABLE;
    done_out->pair_count = 0;
}

void sim_config_store_orphan(struct sim_config_store *store, const struct sim_event *event) {
    const struct payload *payload = event->payload;
    if (payload->op.kind != STORE_CHANGE || unreachable_us(store, event->node, &payload->op) > 0)
        return;
    if (random_chance(sim_random(store->sim), 0.5)) return;
    if (perform_change(store, payload) == STATUS_OK)
        sim_counts_mutable(store->sim)->orphan_changes++;
}
