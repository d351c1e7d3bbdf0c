/* members_checker.c: the checks of sim/checker/members_checker.h. */
#include "sim/checker/members_checker.h"

#include "base/machine.h"

static void check_release(const struct members_checker *checker, struct history *history,
                          const struct cluster_configuration *configuration, uint16_t node) {
    for (uint32_t i = 0; i < checker->shard_count; i++) {
        const struct configuration_shard *shard =
            configuration_shard_find(configuration, checker->shards[i].shard);
        if (shard == NULL || configuration_replica_find(&checker->shards[i], node) == NULL)
            continue;
        if (shard->replica_count < configuration->replicas_wanted)
            history_violation(history, FOUND_COPIES,
                              "node %u has left shard %u, which now has %u of %u replicas", node,
                              shard->shard, shard->replica_count, configuration->replicas_wanted);
        if (shard->replica_count == 1 && checker->shards[i].durability != DURABILITY_SYNC)
            history_violation(history, FOUND_COPIES,
                              "shard %u has lost its last backup before it was in sync mode",
                              shard->shard);
    }
}

void members_checker_on_configuration(struct members_checker *checker, struct history *history,
                                      const struct cluster_configuration *configuration) {
    /* A controller that dies after a decision may never send that revision. */
    bool is_next = configuration->revision == checker->revision + 1;
    bool is_formed = checker->shard_count > 0 && checker->shards[0].term > 0;
    for (uint16_t i = 0; i < MEMBERS_STORES_MAX; i++) {
        const struct configuration_node *node =
            configuration_node_find(configuration, NODE_STORAGE_FIRST + i);
        struct members_store now = {0}, *before = &checker->stores[i];
        if (node != NULL) now = (struct members_store){true, node->is_live, node->group};
        if (node != NULL) checker->ever_listed |= BIT(i);
        bool is_released = before->group != 0 && now.group == 0;
        if (is_released && is_next && now.is_live)
            check_release(checker, history, configuration, NODE_STORAGE_FIRST + i);
        if (now.group != 0 && (checker->ended_early & BIT(i)) != 0)
            history_violation(history, FOUND_COPIES, "node %u has given up its rows of group %u",
                              NODE_STORAGE_FIRST + i, now.group);
        if (now.group != 0) checker->erased &= ~BIT(i);
        checker->released_count += is_released;
        checker->added_count += is_formed && before->group == 0 && now.group != 0;
        *before = now;
    }
    checker->ended_early = 0;
    checker->revision = configuration->revision;
    checker->replicas_wanted = configuration->replicas_wanted;
    checker->shard_count = MIN(configuration->shard_count, (uint32_t)MEMBERS_SHARDS_MAX);
    for (uint32_t i = 0; i < checker->shard_count; i++)
        checker->shards[i] = configuration->shards[i];
}

void members_checker_observe(struct members_checker *checker, uint16_t node,
                             const struct effects *effects) {
    for (uint32_t i = 0; i < effects->count; i++) {
        const struct effect *effect = &effects->list[i];
        if (effect->kind == EFFECT_SEND && effect->message->header.kind == MESSAGE_ADMIN_REPLY) {
            const struct admin_reply *reply = &effect->message->admin_reply;
            if (effect->message->header.to_node != NODE_TOOL_FIRST) continue;
            if (reply->status == STATUS_WRONG_PRIMARY || reply->status == STATUS_BUSY) continue;
            checker->reply_nonce = reply->nonce;
            checker->reply_status = (enum status)reply->status;
            checker->reply_number = reply->payload.size < 8 ? 0 : load_le64(reply->payload.data);
        }
        uint32_t store = (uint32_t)node - NODE_STORAGE_FIRST;
        if (effect->kind != EFFECT_STOP || store >= MEMBERS_STORES_MAX) continue;
        checker->set_aside_count += effect->stop_kind == STOP_REBUILD;
        if (effect->stop_kind != STOP_ERASE && effect->stop_kind != STOP_REMOVED) continue;
        checker->erased_count += effect->stop_kind == STOP_ERASE;
        if (effect->stop_kind == STOP_ERASE) checker->erased |= BIT(store);
        if (checker->stores[store].group != 0) checker->ended_early |= BIT(store);
    }
}
