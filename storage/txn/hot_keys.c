/* hot_keys.c: finds a shard's most frequent keys in constant memory.
 *
 * The algorithm is Space-Saving (Metwally, Agrawal and El Abbadi, "Efficient Computation of
 * Frequent and Top-k Elements in Data Streams", ICDT 2005). A sketch has a fixed number of
 * counters. A key without a counter takes over the one with the lowest rank, and inherits that
 * rank. A key with more than 1 / COUNTER_COUNT of all events therefore keeps its counter.
 *
 * One sketch counts every lock wait. The other counts one key from one request in SAMPLE_PERIOD on
 * average, and weights it by the number of keys for which it stands. The distance between samples
 * is random, because a fixed one could fall in step with the requests of a transaction.
 *
 *   (HOT-KEYS-1) A report has only the events since the key took over its counter, and not the
 *       inherited rank. A uniform workload thus shows no hot key.
 *   (HOT-KEYS-2) Counts are kept for the current and the previous epoch, so a key that is no longer
 *       used disappears within two epochs.
 */
#include "storage/txn/hot_keys.h"

#include "base/hash.h"
#include "base/random.h"
#include "storage/state/message.h"
#include "storage/txn/lock_description.h"

#define COUNTER_COUNT  64
#define SAMPLE_PERIOD  128
#define SAMPLES_MIN    4 /* A key with fewer samples may have been drawn by chance. */
#define KEPT_KEY_BYTES 96
#define EPOCH_US       UINT64_C(60000000)

enum key_event { KEY_READ, KEY_WRITE, KEY_LOCK_WAIT, KEY_EVENT_COUNT };

struct key_counts {
    uint64_t of_event[KEY_EVENT_COUNT];
    uint64_t sample_count;
};

struct key_counter {
    uint32_t table_id, index_id;
    uint64_t key_hash;
    bool is_scattered;
    uint8_t key_size;
    uint8_t key[KEPT_KEY_BYTES]; /* the beginning of the key */
    struct key_counts current, previous;
};

struct sketch {
    /* The ids and ranks lie apart from the counters, so that a search reads few cache lines. A free
     * counter has the id 0. */
    uint64_t ids[COUNTER_COUNT], ranks[COUNTER_COUNT];
    struct key_counter counters[COUNTER_COUNT];
};

struct hot_keys {
    struct random random;
    uint64_t previous_since_us, current_since_us; /* when the two counting periods began */
    struct sketch accesses, waits;
};

struct key_use {
    uint32_t table_id, index_id;
    struct slice key;
    bool is_scattered; /* one statement may have sent the key to several shards */
    enum key_event event;
    uint64_t weight;
};

struct hot_keys *hot_keys_open(struct arena *arena, uint16_t shard_id) {
    struct hot_keys *hot_keys = arena_new(arena, struct hot_keys);
    random_open(&hot_keys->random, shard_id);
    return hot_keys;
}

/* ---- the sketches ---- */

static void sketch_begin_epoch(struct sketch *sketch) {
    for (uint32_t i = 0; i < COUNTER_COUNT; i++) {
        struct key_counter *counter = &sketch->counters[i];
        counter->previous = counter->current;
        counter->current = (struct key_counts){0};
        sketch->ranks[i] = 0;
        for (uint32_t event = 0; event < KEY_EVENT_COUNT; event++)
            sketch->ranks[i] += counter->previous.of_event[event];
    }
}

static void epochs_advance(struct hot_keys *hot_keys, uint64_t now_us) {
    const uint64_t passed_us = now_us - hot_keys->current_since_us;
    if (hot_keys->current_since_us == 0 || passed_us >= 2 * EPOCH_US) {
        *hot_keys = (struct hot_keys){hot_keys->random, now_us, .current_since_us = now_us};
    } else if (passed_us >= EPOCH_US) {
        sketch_begin_epoch(&hot_keys->accesses);
        sketch_begin_epoch(&hot_keys->waits);
        hot_keys->previous_since_us = hot_keys->current_since_us;
        hot_keys->current_since_us += EPOCH_US;
    }
}

static void sketch_add(struct sketch *sketch, const struct key_use *use) {
    const uint64_t hash = key_hash(use->key);
    const uint64_t id = hash_pair(hash, (uint64_t)use->table_id << 32 | use->index_id) | 1;
    uint32_t at = 0, lowest = 0;
    for (; at < COUNTER_COUNT && sketch->ids[at] != id; at++)
        if (sketch->ranks[at] < sketch->ranks[lowest]) lowest = at;
    struct key_counter *counter = &sketch->counters[at < COUNTER_COUNT ? at : lowest];
    if (at == COUNTER_COUNT) {
        at = lowest;
        sketch->ids[at] = id;
        *counter = (struct key_counter){.table_id = use->table_id,
                                        .index_id = use->index_id,
                                        .key_hash = hash,
                                        .key_size = (uint8_t)MIN(use->key.size, KEPT_KEY_BYTES)};
        memcpy(counter->key, use->key.data, counter->key_size);
    }
    sketch->ranks[at] += use->weight;
    counter->is_scattered |= use->is_scattered;
    counter->current.of_event[use->event] += use->weight;
    counter->current.sample_count++;
}

void hot_keys_count_wait(struct shard *shard, const struct awaited_key *awaited) {
    struct hot_keys *hot_keys = shard->participants->hot_keys;
    if (awaited->key.size == 0) return;
    epochs_advance(hot_keys, shard->store->now_us);
    sketch_add(&hot_keys->waits, &(struct key_use){awaited->table_id, awaited->index_id,
                                                   awaited->key, false, KEY_LOCK_WAIT, 1});
}

/* ---- samples ---- */

enum key_list { LIST_OF_POINTS, LIST_OF_RANGES, LIST_OF_OPS };

/* Returns whether the range is an equality search, which matches one key or key prefix. */
static bool range_is_equality(const struct pack_range *range) {
    const size_t size = range->lower.size;
    if (size == 0 || range->upper.size != size) return false;
    if (range->flags == RANGE_UPPER_PREFIX) return slice_equal(range->lower, range->upper);
    return range->flags == RANGE_UPPER_OPEN &&
           range->upper.data[size - 1] == range->lower.data[size - 1] + 1 &&
           memcmp(range->lower.data, range->upper.data, size - 1) == 0;
}

/* Reads the next key of a list, which is empty for a range of several keys. */
static bool list_next_key(struct reader *reader, enum key_list list, struct slice *key_out) {
    struct pack_range range;
    struct pack_op op;
    switch (list) {
    case LIST_OF_POINTS: return unpack_point(reader, key_out);
    case LIST_OF_RANGES:
        if (!unpack_range(reader, &range)) return false;
        *key_out = range_is_equality(&range) ? range.lower : SLICE_EMPTY;
        return true;
    case LIST_OF_OPS:
        if (!unpack_op(reader, &op)) return false;
        *key_out = op.key;
        return true;
    }
    UNREACHABLE();
}

/* Picks one key of a request by reservoir sampling, and weights it by the number of keys. */
static struct key_use sample_list(struct hot_keys *hot_keys, struct slice keys, enum key_list list,
                                  struct key_use use) {
    struct reader reader = reader_of(keys);
    struct slice key;
    uint64_t count = 0;
    while (count < STEP_ROWS_MAX && list_next_key(&reader, list, &key))
        if (++count == 1 || random_below(&hot_keys->random, count) == 0) use.key = key;
    use.weight = count * SAMPLE_PERIOD;
    use.is_scattered = use.index_id != 0 || list == LIST_OF_RANGES;
    return use;
}

static enum key_list list_of_positions(uint8_t position_kind) {
    return position_kind == POSITION_POINTS ? LIST_OF_POINTS : LIST_OF_RANGES;
}

static void sample_count(struct shard *shard, const struct key_use *use, struct effects *out) {
    struct hot_keys *hot_keys = shard->participants->hot_keys;
    if (shard_leads(shard)) {
        epochs_advance(hot_keys, shard->store->now_us);
        sketch_add(&hot_keys->accesses, use);
    } else {
        shard_message(shard, MESSAGE_KEY_SAMPLED, shard->configured.primary, shard->id, out)
            ->key_sampled = (struct key_sampled){use->table_id, use->index_id, use->is_scattered,
                                                 use->weight, arena_copy(out->arena, use->key)};
    }
}

void hot_keys_on_sample(struct shard *shard, const struct message *message, struct effects *out) {
    const struct key_sampled *sample = &message->key_sampled;
    if (!shard_leads(shard) || sample->key.size == 0) return;
    sample_count(shard,
                 &(struct key_use){sample->table_id, sample->index_id, sample->key,
                                   sample->is_scattered != 0, KEY_READ, sample->weight},
                 out);
}

uint32_t hot_keys_sample(struct shard *shard, const struct message *message, struct effects *out) {
    struct hot_keys *hot_keys = shard->participants->hot_keys;
    const struct read *read = &message->read;
    const struct change *change = &message->change;
    struct key_use use = {0};
    /* A request that continues a scan repeats the keys of the first one. */
    if (message->header.kind == MESSAGE_READ && read->resume.size == 0 &&
        (read->flags & READ_PART) == 0 && (read->lock_flags & READ_PROBE) == 0)
        use = sample_list(hot_keys, read->positions, list_of_positions(read->position_kind),
                          (struct key_use){read->table_id, read->index_id, .event = KEY_READ});
    if (message->header.kind == MESSAGE_CHANGE && change->resume.size == 0)
        use = sample_list(hot_keys, change->positions, list_of_positions(change->position_kind),
                          (struct key_use){change->table_id, change->index_id, .event = KEY_WRITE});
    if (message->header.kind == MESSAGE_WRITE)
        use = sample_list(hot_keys, message->write.ops, LIST_OF_OPS,
                          (struct key_use){message->write.table_id, .event = KEY_WRITE});
    if (use.key.size > 0) sample_count(shard, &use, out);
    return (uint32_t)random_range(&hot_keys->random, 1, 2 * SAMPLE_PERIOD - 1);
}

/* ---- the report ---- */

static uint64_t count_of(const struct key_counter *counter, enum key_event event) {
    return counter->current.of_event[event] + counter->previous.of_event[event];
}

static void sketch_report(struct shard *shard, const struct sketch *sketch, uint64_t samples_min,
                          struct buffer *items) {
    const struct lock_describer describer = {shard, items->arena};
    for (uint32_t i = 0; i < COUNTER_COUNT; i++) {
        const struct key_counter *counter = &sketch->counters[i];
        if (counter->current.sample_count + counter->previous.sample_count < samples_min) continue;
        const struct shard_table *table = schema_find(&shard->schema, counter->table_id);
        if (table == NULL) continue;
        const struct fragment_key key = {slice_of(counter->key, counter->key_size),
                                         counter->key_hash};
        const struct reported_hot_key hot_key = {
            .key_id = sketch->ids[i],
            .is_scattered = counter->is_scattered,
            .read_count = count_of(counter, KEY_READ),
            .write_count = count_of(counter, KEY_WRITE),
            .lock_wait_count = count_of(counter, KEY_LOCK_WAIT),
            .window_us = shard->store->now_us - shard->participants->hot_keys->previous_since_us,
            .table_id = table->table_id,
            .base_table_id = describe_base_table(shard, table),
            .index_id = counter->index_id,
            .data = describe_key(&describer, table, counter->index_id, key)};
        report_item_append(items, &(struct report_item){REPORT_ITEM_HOT_KEY, .hot_key = hot_key});
    }
}

void hot_keys_report(struct shard *shard, struct buffer *items) {
    struct hot_keys *hot_keys = shard->participants->hot_keys;
    epochs_advance(hot_keys, shard->store->now_us);
    sketch_report(shard, &hot_keys->accesses, SAMPLES_MIN, items);
    sketch_report(shard, &hot_keys->waits, 1, items);
}
