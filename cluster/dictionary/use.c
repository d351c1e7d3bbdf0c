/* use.c: asks the controller how many bytes each account has in the dictionary
 * (meta/state/owner.h). */
#include "cluster/cluster_private.h"

#define ANSWER_TIMEOUT_MS 1000

enum status cluster_dictionary_use(struct cluster *cluster, struct waiter *waiter,
                                   struct arena *arena, struct dictionary_uses *uses_out) {
    struct rpc rpc = {.owner = RPC_OF_FIBER, .waiter = waiter, .arena = arena};
    rpc_to_controller(cluster, &rpc, MESSAGE_DICTIONARY_USE)->dictionary_use.node =
        cluster->options.node;
    uint64_t until_us = cluster->now_us + (uint64_t)ANSWER_TIMEOUT_MS * 1000;
    enum status status = rpc_wait_until(cluster, &rpc, until_us);
    if (status == STATUS_OK) status = rpc_status(&rpc);
    if (status != STATUS_OK) return status == STATUS_CANCELLED ? status : STATUS_UNAVAILABLE;
    struct buffer uses = buffer_of(arena);
    struct reader reader = reader_of(rpc.answer.dictionary_used.list);
    while (reader_left(&reader) > 0) {
        struct owner_use use = {.bytes = reader_u64(&reader)};
        uint16_t size = reader_u16(&reader);
        use.owner = reader_take(&reader, size);
        if (reader.failed) return STATUS_UNAVAILABLE;
        buffer_append(&uses, slice_of(&use, sizeof use));
    }
    *uses_out = (struct dictionary_uses){(struct owner_use *)uses.data,
                                         (uint32_t)(uses.size / sizeof(struct owner_use))};
    return STATUS_OK;
}
