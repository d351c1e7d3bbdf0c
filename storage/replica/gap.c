/* gap.c: how does a peer get what the tail has not any more?
 *
 *   positions:  | .... only in the own log .... | tail, in memory .... appended |
 *                 a reader: pieces of the disk    replica_send
 *
 * A reader (storage/log/redo.h) gives the shard's records, a piece of the disk at a time; they
 * leave as APPENDs like any others. Where the tail begins, reading ends.
 *   (REPLICA-GAP-1) What the tail has not is written in the own log: only that is trimmed from it.
 *   (REPLICA-GAP-2) A copy's reader is opened before the copy and rests until its end. So the log
 *       that has to follow is there, however long it takes, or the copy is given up.
 *   - A place that the disk has lost is not read again: who needs it gets a copy, and checkpoints
 *     are made until recovery does not need it either.
 */
#include "storage/log/redo.h"
#include "storage/replica/private.h"

void gap_close(struct shard *shard, struct replica_peer *peer) {
    if (peer->gap.is_open) redo_reader_close(shard->store->redo, peer->gap.reader);
    peer->gap = (struct replica_gap){.is_open = false};
}

bool gap_open(struct shard *shard, struct replica_peer *peer, uint64_t position) {
    gap_close(shard, peer);
    struct replica_gap *gap = &peer->gap;
    if (redo_reader_open(shard->store->redo, shard->id, position + 1, &gap->reader) != STATUS_OK)
        return false;
    gap->next = position + 1;
    gap->is_open = true;
    return true;
}

uint64_t gap_distance(const struct shard *shard, const struct replica_peer *peer) {
    CHECK(peer->gap.is_open);
    return redo_reader_distance(shard->store->redo, peer->gap.reader);
}

/* The records of a piece, in messages of the usual size. */
static void gap_send(struct shard *shard, struct replica_peer *peer, struct slice records,
                     struct effects *out) {
    CHECK(records.size > 0);
    peer->window = peer->sent;
    while (records.size > 0) {
        size_t size = 0;
        uint32_t count = 0;
        while (size < records.size) {
            size_t next = record_frame(slice_part(records, size, records.size - size));
            CHECK(next > 0);
            if (count > 0 && size + next > REPLICA_APPEND_BYTES) break;
            size += next;
            count++;
        }
        struct append *append = replica_begin_append(shard, peer, out);
        append->records = slice_part(records, 0, size);
        append->record_count = count;
        peer->sent += count;
        records = slice_part(records, size, records.size - size);
    }
    shard->replication->gap_count++;
}

static void gap_on_lost(struct shard *shard, struct replica_peer *peer, enum status status,
                        struct effects *out) {
    if (status == STATUS_CORRUPT) {
        effects_log(
            out, LOG_LEVEL_ERROR,
            SLICE_LITERAL("a part of the redo log cannot be read back, so replicas that need it "
                          "get a full copy of the shard instead. Check this node's disk."));
        store_want_checkpoint(shard->store);
    }
    replica_lose(shard, peer);
}

void gap_take(struct shard *shard, struct replica_peer *peer, struct effects *out) {
    struct replica_gap *gap = &peer->gap;
    struct redo_piece piece;
    if (!gap->is_asked || !redo_reader_take(shard->store->redo, gap->reader, &piece)) return;
    gap->is_asked = false;
    if (piece.status == STATUS_END) return;
    if (piece.status != STATUS_OK) {
        gap_on_lost(shard, peer, piece.status, out);
        return;
    }
    store_want_turn_end(shard->store); /* for the next piece */
    if (piece.record_count == 0) return;
    gap->next = piece.first_position + piece.record_count;
    bool is_next = piece.first_position == peer->sent + 1; /* else it went back meanwhile */
    if (is_next && !peer->is_closed) gap_send(shard, peer, piece.records, out);
}

void gap_read(struct shard *shard, struct replica_peer *peer, struct effects *out) {
    CHECK(peer->machine.state != REPLICA_COPYING && peer->machine.state != REPLICA_GONE);
    if (replica_is_in_tail(shard, peer)) {
        gap_close(shard, peer);
        return;
    }
    if (peer->gap.is_asked || peer->is_closed || !replica_takes_records(peer)) return;
    bool is_there = peer->gap.is_open && peer->gap.next == peer->sent + 1;
    if (!is_there && !gap_open(shard, peer, peer->sent)) {
        replica_lose(shard, peer);
        return;
    }
    peer->gap.is_asked = true;
    redo_reader_next(shard->store->redo, peer->gap.reader, out);
    gap_take(shard, peer, out);
}
