/* wait_edges.c: encoding and decoding of lock waits and cycles. See wait_edges.h. */
#include "storage/system/wait_edges.h"

#include "storage/state/message.h"
#include "wire/pack.h"

void wait_edges_put_name(struct buffer *list, struct writer_id name) {
    pack_u32(list, name.incarnation);
    pack_u64(list, name.txn_number);
}

struct writer_id wait_edges_take_name(struct reader *list) {
    uint32_t incarnation = reader_u32(list);
    return (struct writer_id){incarnation, reader_u64(list)};
}

void wait_edges_put_wait(struct buffer *list, const struct listed_wait *wait) {
    wait_edges_put_name(list, wait->waiter);
    pack_u64(list, wait->wait_id);
    pack_u64(list, wait->since_us);
    pack_u32(list, wait->weight);
    pack_u32(list, wait->queue);
    pack_u32(list, wait->holder_count);
}

bool wait_edges_take_wait(struct reader *list, struct listed_wait *wait_out) {
    wait_out->waiter = wait_edges_take_name(list);
    wait_out->wait_id = reader_u64(list);
    wait_out->since_us = reader_u64(list);
    wait_out->weight = reader_u32(list);
    wait_out->queue = reader_u32(list);
    wait_out->holder_count = reader_u32(list);
    size_t name_bytes = sizeof(uint32_t) + sizeof(uint64_t);
    return !list->failed && wait_out->holder_count <= reader_left(list) / name_bytes;
}

void wait_edges_put_edge(struct buffer *cycle, const struct cycle_edge *edge) {
    pack_u16(cycle, edge->shard);
    pack_u64(cycle, edge->wait_id);
    wait_edges_put_name(cycle, edge->waiter);
    wait_edges_put_name(cycle, edge->holder);
}

bool wait_edges_take_edge(struct reader *cycle, struct cycle_edge *edge_out) {
    edge_out->shard = reader_u16(cycle);
    edge_out->wait_id = reader_u64(cycle);
    edge_out->waiter = wait_edges_take_name(cycle);
    edge_out->holder = wait_edges_take_name(cycle);
    return !cycle->failed;
}

void wait_edges_send_cycle(struct shard *shard, struct slice cycle, struct effects *out) {
    struct reader reader = reader_of(cycle);
    struct cycle_edge victim, edge;
    if (!wait_edges_take_edge(&reader, &victim)) return;
    uint16_t next = victim.shard;
    while (next == victim.shard && wait_edges_take_edge(&reader, &edge)) next = edge.shard;
    uint16_t node = store_primary_of(shard->store, next);
    if (node != 0) shard_message(shard, MESSAGE_VICTIM, node, next, out)->victim.cycle = cycle;
}
