/* dictionary_link.c: reads and writes the dictionary's table in one shard, in several messages. */
#include "meta/dictionary/dictionary_link.h"

#include "meta/core/context.h"
#include "meta/job/ddl_state.h"
#include "row/table/dictionary_table.h"

#define BUSY_US  2000
#define AGAIN_US 1000000
/* The most rows and bytes in one message of a dictionary write, to bound the shard's work. */
#define PART_PIECES_MAX (STEP_ROWS_MAX / 4)
#define PART_BYTES_MAX  (256 * KIB)

void dictionary_link_write(struct dictionary_link *link, struct link_write write) {
    link->state = LINK_WRITING;
    link->request_id = link->again_us = 0;
    link->write = write;
    link->write.revision = ++link->revision_last;
}

void dictionary_link_claim(struct controller *controller, struct dictionary_link *link) {
    if (link->epoch == 0) link->epoch = controller_epoch(controller);
    link->revision = 0;
    dictionary_link_write(link, (struct link_write){0});
}

void dictionary_link_read(struct dictionary_link *link, struct arena *arena, link_visit *visit) {
    arena_reset(arena);
    link->state = LINK_READING;
    link->request_id = link->again_us = 0;
    link->visit = visit;
    link->resume = link->name = link->value = buffer_of(arena);
}

/* ---- requests ---- */

/* Encodes the next message of a write, from write->sent on, and stores its end in write->next. */
static struct slice write_pack_part(struct link_write *write, struct arena *arena) {
    struct buffer pieces = buffer_of(arena);
    struct write_cursor at = write->sent;
    for (uint32_t count = 0; count < PART_PIECES_MAX; count++) {
        if (at.pair == write->pair_count || pieces.size >= PART_BYTES_MAX) break;
        const struct config_store_pair *pair = &write->pairs[at.pair];
        size_t offset = (size_t)at.piece * DICTIONARY_PIECE_BYTES;
        struct slice bytes = slice_part(pair->value, offset, DICTIONARY_PIECE_BYTES);
        pack_piece(&pieces, &(struct pack_piece){pair->key, at.piece++, bytes});
        if (bytes.size < DICTIONARY_PIECE_BYTES)
            at = (struct write_cursor){at.part, at.pair + 1, 0};
    }
    at.part++;
    write->next = at;
    return buffer_slice(&pieces);
}

static struct dictionary_write write_message(struct controller *controller,
                                             struct dictionary_link *link) {
    struct link_write *write = &link->write;
    struct arena *arena = controller->out->arena;
    struct slice pieces = write_pack_part(write, arena);
    bool has_more = write->next.pair < write->pair_count;
    return (struct dictionary_write){.dictionary_id = controller->state.placement.dictionary_id,
                                     .epoch = link->epoch,
                                     .revision = write->revision,
                                     .based_on = link->revision,
                                     .part = write->sent.part,
                                     .has_more = has_more,
                                     .is_growth = write->is_growth,
                                     .pieces = pieces,
                                     .history = has_more ? SLICE_EMPTY
                                                         : arena_copy(arena, write->history)};
}

/* Returns the link's shard if there is a request and a primary to send it to, or else NULL. */
static const struct configuration_shard *link_receiver(const struct controller *controller,
                                                       const struct dictionary_link *link) {
    if (link->state == LINK_IDLE) return NULL;
    const struct configuration_shard *shard =
        placement_shard(&controller->state.placement, link->shard);
    return shard == NULL || shard->primary == 0 ? NULL : shard;
}

void dictionary_link_work(struct controller *controller, struct dictionary_link *link) {
    const struct configuration_shard *shard = link_receiver(controller, link);
    if (shard == NULL) return;
    if (link->again_us > controller->now_us && link->term == shard->term) return;
    bool is_read = link->state == LINK_READING;
    struct message *message = controller_message_to_shard(
        controller, is_read ? MESSAGE_DICTIONARY_READ : MESSAGE_DICTIONARY_WRITE, shard);
    /* Include our election term, so a reply to an earlier controller is not taken for ours. */
    link->request_id = BIT(63) | (uint64_t)controller_epoch(controller) << 31 |
                       (++controller->ddl_state->request_sequence & INT32_MAX);
    link->term = shard->term;
    link->again_us = controller->now_us + AGAIN_US;
    message->header.request_id = link->request_id;
    if (is_read)
        message->dictionary_read = (struct dictionary_read){
            link->epoch, link->revision,
            arena_copy(controller->out->arena, buffer_slice(&link->resume))};
    else
        message->dictionary_write = write_message(controller, link);
}

void dictionary_link_on_peer(struct controller *controller, struct dictionary_link *link,
                             const struct peer *peer) {
    const struct configuration_shard *shard = link_receiver(controller, link);
    if (peer->peer_state == PEER_OPEN && shard != NULL && shard->primary == peer->node)
        link->again_us = controller->now_us;
}

uint64_t dictionary_link_deadline(const struct controller *controller,
                                  const struct dictionary_link *link) {
    return link_receiver(controller, link) == NULL ? UINT64_MAX : link->again_us;
}

/* ---- replies ---- */

/* Passes on the pair that has been reassembled from the shard's replies, if any. */
static enum status pair_finish(struct controller *controller, struct dictionary_link *link) {
    const struct config_store_pair pair = {buffer_slice(&link->name), buffer_slice(&link->value),
                                           0};
    link->name.size = link->value.size = 0;
    if (pair.value.size == 0) return STATUS_OK;
    if (state_key_is_placement(pair.key)) return STATUS_CORRUPT;
    return link->visit(controller, link, &pair);
}

static enum status on_dictionary_rows(struct controller *controller, struct dictionary_link *link,
                                      const struct dictionary_rows *rows) {
    struct reader pieces = reader_of(rows->pieces);
    enum status status = STATUS_OK;
    for (struct pack_piece piece; status == STATUS_OK && unpack_piece(&pieces, &piece);) {
        if (piece.number == 0) status = pair_finish(controller, link);
        if (piece.number == 0) buffer_append(&link->name, piece.name);
        buffer_append(&link->value, piece.bytes);
    }
    link->resume.size = 0;
    buffer_append(&link->resume, rows->resume);
    if (status == STATUS_OK && !rows->has_more) status = pair_finish(controller, link);
    if (status != STATUS_OK || pieces.failed) return STATUS_CORRUPT;
    return rows->has_more ? STATUS_END : STATUS_OK;
}

static enum status on_done(struct dictionary_link *link, enum status status) {
    /* STATUS_END asks for the write's next message. After any other reply, start from its first. */
    link->write.sent = status == STATUS_END ? link->write.next : (struct write_cursor){0};
    if (status == STATUS_OK) link->revision = link->write.revision;
    const bool is_refusal = status == STATUS_OLD_SCHEMA || status == STATUS_DENIED ||
                            status == STATUS_OUT_OF_RANGE || status == STATUS_FULL ||
                            status == STATUS_TOO_LARGE || status == STATUS_CORRUPT;
    return status == STATUS_OK || status == STATUS_END || is_refusal ? status : STATUS_BUSY;
}

enum status dictionary_link_on_reply(struct controller *controller, struct dictionary_link *link,
                                     const struct message *message) {
    if (link->request_id == 0 || message->header.request_id != link->request_id)
        return STATUS_NOT_FOUND;
    const enum status status = message->header.kind == MESSAGE_DICTIONARY_ROWS
                                   ? on_dictionary_rows(controller, link, &message->dictionary_rows)
                                   : on_done(link, (enum status)message->done.status);
    link->request_id = 0;
    link->again_us = controller->now_us + (status == STATUS_BUSY ? BUSY_US : 0);
    if (status == STATUS_OK) link->state = LINK_IDLE;
    return status;
}
