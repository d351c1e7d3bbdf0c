/* election_checker.c: the checks of controller epochs that election_checker.h lists. */
#include "sim/checker/election_checker.h"

#include "base/hash.h"
#include "wire/leader.h"

void election_checker_on_start(struct election_checker *checker, uint16_t node) {
    checker->known[node] = (struct epoch_holder){0};
}

/* ELECTION-CHECKER-1 */
static void check_received(struct election_checker *checker, struct history *history,
                           const struct message_header *header, const struct effects *effects) {
    struct epoch_holder *known = &checker->known[header->to_node];
    if (header->controller_epoch >= known->epoch || header->from_node == known->node) {
        *known =
            (struct epoch_holder){header->from_node, MAX(known->epoch, header->controller_epoch)};
        return;
    }
    for (uint32_t i = 0; i < effects->count; i++) {
        if (effects->list[i].kind != EFFECT_SEND) continue;
        const struct message_header *sent = &effects->list[i].message->header;
        if (sent->to_node == header->from_node && sent->kind != MESSAGE_POLLED)
            history_violation(history, FOUND_EPOCH,
                              "node %u obeys the controller of epoch %u although it knows epoch %u",
                              header->to_node, header->controller_epoch, known->epoch);
    }
}

/* ELECTION-CHECKER-2 */
static void check_sent(struct election_checker *checker, struct history *history,
                       const struct message *sent) {
    const struct message_header *header = &sent->header;
    struct epoch_holder *newest = &checker->newest;
    if (header->controller_epoch == newest->epoch && header->from_node != newest->node)
        history_violation(history, FOUND_EPOCH, "controllers %u and %u both use epoch %u",
                          newest->node, header->from_node, newest->epoch);
    if (header->controller_epoch > newest->epoch) {
        checker->change_count += newest->node != 0 && newest->node != header->from_node;
        *newest = (struct epoch_holder){header->from_node, header->controller_epoch};
    }
    if (header->kind != MESSAGE_CONFIGURATION || sent->configuration.revision < checker->revision)
        return;
    uint64_t hash = hash_bytes(sent->configuration.configuration);
    if (sent->configuration.revision == checker->revision && hash != checker->configuration_hash)
        history_violation(history, FOUND_EPOCH, "two configurations have the revision %lu",
                          (unsigned long)checker->revision);
    checker->revision = sent->configuration.revision;
    checker->configuration_hash = hash;
}

void election_checker_observe(struct election_checker *checker, struct history *history,
                              const struct message *message, const struct effects *effects) {
    if (message != NULL && message->header.kind != MESSAGE_PEER &&
        message->header.controller_epoch != 0 && !node_is_controller(message->header.to_node))
        check_received(checker, history, &message->header, effects);
    for (uint32_t i = 0; i < effects->count; i++)
        if (effects->list[i].kind == EFFECT_SEND &&
            effects->list[i].message->header.controller_epoch != 0)
            check_sent(checker, history, effects->list[i].message);
}
