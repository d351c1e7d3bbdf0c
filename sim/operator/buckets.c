/* buckets.c: the orders, the aimed crashes and the final checks of sim/operator/buckets.h. */
#include "sim/operator/buckets.h"

#include "sim/fault/outage.h"
#include "wire/admin_command.h"

#define OPERATOR_NODE (NODE_TOOL_FIRST + 1) /* Its replies must not reach the other operators. */
#define REPEAT_US     100000
#define ORDER_US_MAX  1500000
#define STEP_WAIT_US  700000
#define EVENTS_MAX    48 /* A crash comes up to this many events after its step has begun. */
#define DELAY_US_MAX  100000
#define POLL_US       20000
#define CUT_OVER_US   10000000
#define SETTLE_US     30000000
#define CALM_BEGIN_US 300000

/* Each repetition of an order makes the stores log a configuration. At the usual rate, that can
 * exceed the little log that a seed retains for a full copy, for which the move may be waiting. */
#define FAST_REPEATS_MAX 100
#define SLOW_REPEAT_US   3000000

#define BUFFER_BYTES_MIN 4096u

/* ---- Drawing ---- */

/* Removes all random faults from a seed, and the limits that would delay clients on purpose. */
static void buckets_draw_calm(struct sim_cluster_options *options) {
    options->dictionary_part_bytes = 0;
    options->log_held_bytes = 0;
    options->faults = (struct sim_faults){
        .delay_us_min = 20, .delay_us_max = 300, .disk_us_min = 30, .disk_us_max = 400};
}

void buckets_draw(struct sim_cluster_options *options) {
    if (!options->has[FEATURE_ELASTIC])
        options->shards_per_group = MAX(options->shards_per_group, 2);
    /* A smaller memory has no free page for an import, because each size class keeps one. */
    options->memory_bytes = MAX(options->memory_bytes, (size_t)4 * MIB);
    if (options->bulk_client_count > 0 && options->part_bytes != 0)
        options->part_bytes = MAX(options->part_bytes, (uint32_t)(options->memory_bytes / 1024));
    /* The block cache shrinks with the write buffers. One that is too small for the blocks of all
     * clients serves a single request at a time (LSM-CURSOR-2). That delays the probes of a calm
     * seed. It also lets a join keep its snapshot for minutes, for which a move waits (E4). */
    const bool needs_cache = options->has[FEATURE_CALM] || options->has[FEATURE_JOINS];
    if (needs_cache && options->write_buffer_bytes != 0)
        options->write_buffer_bytes = MAX(options->write_buffer_bytes, BUFFER_BYTES_MIN);
    if (options->has[FEATURE_CALM]) buckets_draw_calm(options);
}

/* ---- Orders ---- */

static const struct bucket_checker *checker_of(const struct buckets *buckets) {
    return sim_cluster_buckets(buckets->sim_cluster);
}

static struct history *history_of(const struct buckets *buckets) {
    return sim_cluster_history(buckets->sim_cluster);
}

static bool order_is_done(const struct buckets *buckets) {
    return bucket_set_contains(&checker_of(buckets)->shards[buckets->target].owned,
                               &buckets->wanted);
}

static void order_send(struct buckets *buckets) {
    uint8_t bytes[BUCKET_SET_BYTES];
    struct writer writer = writer_of(bytes, sizeof bytes);
    bucket_set_write(&writer, &buckets->wanted);
    struct message message = {
        .header = {.kind = MESSAGE_ADMIN, .wire_version = WIRE_VERSION, .from_node = OPERATOR_NODE},
        .admin = {.nonce = buckets->nonce,
                  .command = ADMIN_MOVE_BUCKETS,
                  .number = buckets->target,
                  .payload = writer_written(&writer)}};
    message.header.to_node = sim_cluster_leader(buckets->sim_cluster);
    sim_inject(buckets->sim, &message);
    buckets->repeat_us = sim_now(buckets->sim) +
                         (++buckets->sent_count > FAST_REPEATS_MAX ? SLOW_REPEAT_US : REPEAT_US);
}

/* Returns a random shard other than `except`, or 0 if there is none. */
static uint16_t some_shard(struct buckets *buckets, uint16_t except) {
    uint16_t chosen = 0, count = 0;
    for (uint16_t shard = SHARD_SYSTEM; shard < SIM_SHARDS_MAX; shard++)
        if (shard != except && checker_of(buckets)->shards[shard].is_configured &&
            random_below(&buckets->random, ++count) == 0)
            chosen = shard;
    return chosen;
}

/* Chooses buckets of one shard, or sometimes of all, so that several sources share a target. */
static void order_draw(struct buckets *buckets) {
    static const double shares[] = {0.05, 0.25, 0.5, 0.5, 0.75, 1};
    const struct bucket_checker *checker = checker_of(buckets);
    struct random *random = &buckets->random;
    const uint16_t source = checker->owners[random_below(random, BUCKET_COUNT)];
    const double share = shares[random_below(random, ARRAY_COUNT(shares))];
    const bool has_one_source = share == 1 || random_chance(random, 0.8);
    buckets->target = some_shard(buckets, source);
    buckets->wanted = (struct bucket_set){0};
    for (uint32_t i = 0; i < BUCKET_COUNT && buckets->target != 0; i++)
        if ((checker->owners[i] == source || !has_one_source) && random_chance(random, share))
            bucket_set_add(&buckets->wanted, i);
    buckets->nonce++;
    buckets->sent_count = 0;
    buckets->counts.orders++;
    buckets->replace_us = sim_now(buckets->sim) + (random_below(random, ORDER_US_MAX) >>
                                                   (random_chance(random, 0.2) ? 4 : 0));
}

static void orders_advance(struct buckets *buckets) {
    const uint64_t now_us = sim_now(buckets->sim);
    if (buckets->orders_end_us != 0 && now_us >= buckets->orders_end_us)
        buckets->gives_orders = false;
    if (buckets->gives_orders && (now_us >= buckets->replace_us || order_is_done(buckets))) {
        order_draw(buckets);
        buckets->repeat_us = now_us;
    }
    if (now_us >= buckets->repeat_us && !order_is_done(buckets)) order_send(buckets);
}

/* ---- Steps ---- */

/* Returns the step that a message begins, or MOVE_STEP_COUNT. */
static enum move_step step_of(struct buckets *buckets, const struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_MOVE_BUCKETS: return STEP_ORDERED;
    case MESSAGE_IMPORT:
        if (message->import.step == IMPORT_BEGIN) return STEP_OFFERED;
        if (message->import.step == IMPORT_ROWS) return STEP_COPYING;
        return message->import.step == IMPORT_READY ? STEP_HOLDING : MOVE_STEP_COUNT;
    case MESSAGE_IMPORTED: {
        const uint64_t position = message->imported.ready_position;
        const bool is_new = position != 0 && position != buckets->ready_position;
        buckets->ready_position = position;
        return is_new ? STEP_READY : MOVE_STEP_COUNT;
    }
    case MESSAGE_CESSION: return message->cession.is_ceded ? STEP_CEDED : MOVE_STEP_COUNT;
    case MESSAGE_CESSION_TAKEN: return STEP_OWNED;
    case MESSAGE_OWNERSHIP: {
        const struct bucket_shard *shard =
            &checker_of(buckets)->shards[message->ownership.from_shard];
        return message->ownership.ownership_version != shard->configured_version ? STEP_REPORTED
                                                                                 : MOVE_STEP_COUNT;
    }
    default: return MOVE_STEP_COUNT;
    }
}

static void step_note(struct buckets *buckets, enum move_step step,
                      const struct message_header *header) {
    const bool is_from_target = step == STEP_READY || step == STEP_OWNED;
    if (step == STEP_ORDERED) {
        buckets->source_node = header->to_node;
    } else if (step != STEP_REPORTED) {
        buckets->source_node = is_from_target ? header->to_node : header->from_node;
        buckets->target_node = is_from_target ? header->from_node : header->to_node;
    }
    struct move_sighting *sighting = &buckets->steps[step];
    sighting->count++;
    sighting->nodes[MOVE_SOURCE] = buckets->source_node;
    sighting->nodes[MOVE_TARGET] = buckets->target_node;
}

static void shape_note(struct buckets *buckets, enum move_step step,
                       const struct configuration_shard *shard) {
    struct move_sighting *sighting = &buckets->steps[step];
    sighting->count++;
    sighting->nodes[MOVE_SOURCE] = shard->primary;
    sighting->nodes[MOVE_TARGET] = shard->replicas[MAX(shard->replica_count, 1) - 1].node;
}

static void shape_observe(struct buckets *buckets) {
    const struct cluster_configuration *configuration =
        sim_cluster_configuration(buckets->sim_cluster);
    if (configuration == NULL || configuration->revision == buckets->revision) return;
    buckets->revision = configuration->revision;
    for (uint16_t id = SHARD_SYSTEM; id < SIM_SHARDS_MAX; id++) {
        const struct configuration_shard *shard = configuration_shard_find(configuration, id);
        struct configuration_shard *before = &buckets->shards[id];
        if (shard == NULL && before->shard != 0) shape_note(buckets, STEP_RETIRED, before);
        if (shard != NULL && shard->is_loading && before->shard == 0)
            shape_note(buckets, STEP_CREATED, shard);
        if (shard != NULL && shard->is_retiring && !before->is_retiring)
            shape_note(buckets, STEP_RETIRING, shard);
        *before = shard != NULL ? *shard : (struct configuration_shard){0};
    }
}

static void buckets_observe(void *context, uint16_t node, const struct message *message,
                            const struct effects *effects) {
    struct buckets *buckets = context;
    (void)node, (void)message;
    for (uint32_t i = 0; i < effects->count; i++) {
        if (effects->list[i].kind != EFFECT_SEND) continue;
        const struct message *sent = effects->list[i].message;
        const enum move_step step = step_of(buckets, sent);
        if (step != MOVE_STEP_COUNT) step_note(buckets, step, &sent->header);
        if (sent->header.kind == MESSAGE_IMPORTED && sent->imported.status == STATUS_FULL)
            buckets->is_target_full = true;
        if (sent->header.kind == MESSAGE_MOVE_BUCKETS)
            buckets->steps[STEP_ORDERED].nodes[MOVE_TARGET] =
                checker_of(buckets)->shards[sent->move_buckets.target].primary;
    }
    shape_observe(buckets);
    if (buckets->nonce != 0) orders_advance(buckets);
}

void buckets_open(struct buckets *buckets, struct sim_cluster *sim_cluster) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    *buckets = (struct buckets){.sim_cluster = sim_cluster, .sim = sim_cluster_sim(sim_cluster)};
    buckets->random = seed_stream(options->seed, "buckets actions");
    if (options->has[FEATURE_BUCKETS])
        sim_cluster_observe_too(sim_cluster, buckets_observe, buckets);
}

void buckets_begin(struct buckets *buckets) {
    const struct sim_cluster_options *options = sim_cluster_options(buckets->sim_cluster);
    if (!options->has[FEATURE_BUCKETS] || options->has[FEATURE_ELASTIC] ||
        options->has[FEATURE_UNEQUAL])
        return;
    buckets->gives_orders = true;
    buckets->nonce = 1;
    /* The bulk clients will soon leave no target any room. */
    if (options->bulk_client_count > 0) buckets_await_cut_overs(buckets, 1);
}

/* Runs until a move is at a random step, and returns that step, or MOVE_STEP_COUNT after `end_us`.
 * The steps of a shard's life are rare, so the wait is for one of those as well. */
static enum move_step step_await(struct buckets *buckets, uint64_t end_us) {
    const enum move_step steps[] = {
        (enum move_step)random_below(&buckets->random, STEP_CREATED),
        (enum move_step)random_range(&buckets->random, STEP_CREATED, STEP_RETIRED)};
    const uint64_t counts[] = {buckets->steps[steps[0]].count, buckets->steps[steps[1]].count};
    while (sim_step(buckets->sim, end_us))
        for (uint32_t i = 0; i < ARRAY_COUNT(steps); i++)
            if (buckets->steps[steps[i]].count != counts[i]) return steps[i];
    return MOVE_STEP_COUNT;
}

bool buckets_aim(struct buckets *buckets, uint32_t *process_out) {
    const enum move_party party = (enum move_party)random_below(&buckets->random, MOVE_PARTY_COUNT);
    const uint64_t end_us = sim_now(buckets->sim) + STEP_WAIT_US;
    const enum move_step step = step_await(buckets, end_us);
    if (step == MOVE_STEP_COUNT) return false;
    const uint16_t node = buckets->steps[step].nodes[party];
    uint64_t events = random_below(&buckets->random, EVENTS_MAX);
    for (events >>= random_below(&buckets->random, 4); events > 0; events--)
        (void)sim_step(buckets->sim, end_us);
    if (party != MOVE_CONTROLLER && !node_is_storage(node)) return false;
    *process_out =
        party == MOVE_CONTROLLER
            ? sim_cluster_process_of_leader(buckets->sim_cluster)
            : sim_cluster_process_of_store(buckets->sim_cluster, node_storage_index(node));
    if (sim_state(buckets->sim, *process_out) != SIM_UP) return false;
    buckets->counts.crashes[step][party]++;
    return true;
}

/* ---- Checks ---- */

void buckets_calm_begin(struct buckets *buckets) {
    const struct sim_cluster_options *options = sim_cluster_options(buckets->sim_cluster);
    struct history *history = history_of(buckets);
    outage_wait(buckets->sim_cluster, CALM_BEGIN_US);
    history->interruptions = 0;
    /* The schema changes of these clients delay the probes' own on purpose. */
    history->probes.is_on = !options->has[FEATURE_DDL] && !options->has[FEATURE_MIGRATIONS] &&
                            !options->has[FEATURE_REBUILD] && !options->has[FEATURE_BACKUPS] &&
                            !options->has[FEATURE_VARIANTS];
    history->probes.hold_until_us =
        sim_now(buckets->sim) + random_below(&buckets->random, CALM_BEGIN_US);
}

void buckets_calm_end(struct buckets *buckets) {
    struct history *history = history_of(buckets);
    if (history->interruptions != 0)
        history_violation(history, FOUND_HAND_OVER, "a client noticed a move of buckets: %s",
                          history->interruption);
    if (history->probes.longest_us > DELAY_US_MAX)
        history_violation(history, FOUND_DELAY, "%s took %lu us until %lu, while buckets moved",
                          history->probes.longest, (unsigned long)history->probes.longest_us,
                          (unsigned long)history->probes.longest_end_us);
    history->probes.is_on = false;
}

void buckets_await_cut_overs(struct buckets *buckets, uint32_t count) {
    if (!buckets->gives_orders) return;
    const uint64_t first = checker_of(buckets)->cut_over_count;
    const uint64_t began_us = sim_now(buckets->sim), end_us = began_us + CUT_OVER_US;
    while (checker_of(buckets)->cut_over_count < first + count && sim_now(buckets->sim) < end_us) {
        /* A new order may cancel a slow move, so the present one now stands until it is done. */
        if (sim_now(buckets->sim) > began_us + ORDER_US_MAX)
            buckets->replace_us = sim_now(buckets->sim) + 2 * POLL_US;
        outage_wait(buckets->sim_cluster, POLL_US);
    }
    if (checker_of(buckets)->cut_over_count == 0) /* BUCKETS-1 */
        history_violation(history_of(buckets), FOUND_PROGRESS,
                          "no bucket has moved while the clients worked");
}

/* Orders all buckets to stay where they are, because a target has no room for more. */
static void orders_withdraw(struct buckets *buckets) {
    for (uint16_t shard = SHARD_SYSTEM; shard < SIM_SHARDS_MAX; shard++) {
        const struct bucket_shard *known = &checker_of(buckets)->shards[shard];
        if (!known->is_configured || bucket_set_is_empty(&known->owned)) continue;
        buckets->target = shard;
        buckets->wanted = known->owned;
        buckets->nonce++;
        buckets->sent_count = 0;
        order_send(buckets);
    }
    buckets->is_target_full = false;
}

void buckets_order_until(struct buckets *buckets, uint64_t end_us) {
    buckets->orders_end_us = end_us;
}

void buckets_finish(struct buckets *buckets) {
    const struct bucket_history *clients = sim_cluster_bucket_history(buckets->sim_cluster);
    const uint64_t end_us = sim_now(buckets->sim) + SETTLE_US;
    if (!sim_cluster_options(buckets->sim_cluster)->has[FEATURE_BUCKETS]) return;
    const bool may_fill = sim_cluster_options(buckets->sim_cluster)->bulk_client_count > 0;
    buckets->gives_orders = buckets->is_target_full = false;
    char buffer[128];
    const char *flaw = NULL;
    /* An earlier order may still be waiting for its turn, so the calm has to last. */
    for (uint64_t calm_us = 0; calm_us < 3 * REPEAT_US && sim_now(buckets->sim) < end_us;) {
        outage_wait(buckets->sim_cluster, POLL_US);
        if (buckets->is_target_full && may_fill) orders_withdraw(buckets);
        flaw = bucket_checker_flaw(checker_of(buckets), buffer);
        if (flaw == NULL && !order_is_done(buckets)) flaw = "the last order is not carried out";
        calm_us = flaw == NULL ? calm_us + POLL_US : 0;
    }
    if (flaw != NULL) history_violation(history_of(buckets), FOUND_BUCKETS, "%s", flaw);
    buckets->nonce = 0;
    buckets->counts.cut_overs = checker_of(buckets)->cut_over_count;
    buckets->counts.moved = checker_of(buckets)->moved_count;
    buckets->counts.spanning_scans = clients->scan_count;
    buckets->counts.spanning_transactions = clients->hold_count;
}
