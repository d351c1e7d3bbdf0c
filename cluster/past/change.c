/* change.c: lists a change in the history, with a detail that only SQL daemons read (H4).
 *
 *     | u8 kind | user | host | statement | table count | tables | position count | positions |
 *
 * A table is | id | u8 writes | database | name |, and a position is | shard | position |. Numbers
 * are varints, and each text follows its size.
 */
#include "cluster/past/change.h"

#include "base/hash.h"
#include "cluster/cluster_private.h"

#define LISTS_BYTES_MAX (PAST_DETAIL_BYTES_MAX - 4 * KIB) /* The rest is for the label. */

static struct slice lists_encode(const struct past_detail *detail, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    buffer_append_varint(&out, detail->table_count);
    for (uint32_t i = 0; i < detail->table_count; i++) {
        buffer_append_varint(&out, detail->tables[i].id);
        buffer_append_byte(&out, detail->tables[i].writes);
        buffer_append_sized(&out, detail->tables[i].database);
        buffer_append_sized(&out, detail->tables[i].name);
    }
    buffer_append_varint(&out, detail->position_count);
    for (uint32_t i = 0; i < detail->position_count; i++) {
        buffer_append_varint(&out, detail->positions[i].shard);
        buffer_append_varint(&out, detail->positions[i].position);
    }
    return buffer_slice(&out);
}

/* A change whose lists are too long is listed without them, and cannot be undone. */
static struct slice detail_encode(struct past_detail detail, struct arena *arena) {
    struct slice lists = lists_encode(&detail, arena);
    if (lists.size > LISTS_BYTES_MAX) {
        detail.kind = detail.kind < PAST_OF_SCHEMA ? PAST_OF_ROWS_IN_PART : PAST_OF_SCHEMA;
        lists = lists_encode(&(struct past_detail){0}, arena);
    }
    struct buffer out = buffer_of(arena);
    buffer_append_byte(&out, (uint8_t)detail.kind);
    buffer_append_sized(&out, detail.label.user);
    buffer_append_sized(&out, detail.label.host);
    buffer_append_sized(&out, detail.label.statement);
    buffer_append(&out, lists);
    return buffer_slice(&out);
}

static uint32_t count_read(struct reader *reader) {
    const uint64_t count = reader_varint(reader);
    if (count > reader_left(reader)) reader_fail(reader);
    return reader->failed ? 0 : (uint32_t)count;
}

bool past_detail_decode(struct slice bytes, struct arena *arena, struct past_detail *detail_out) {
    struct reader reader = reader_of(bytes);
    struct past_detail detail = {.kind = (enum past_change_kind)reader_u8(&reader)};
    detail.label.user = reader_slice(&reader);
    detail.label.host = reader_slice(&reader);
    detail.label.statement = reader_slice(&reader);
    detail.table_count = count_read(&reader);
    detail.tables = arena_array(arena, struct past_changed_table, detail.table_count);
    for (uint32_t i = 0; i < detail.table_count; i++) {
        detail.tables[i].id = reader_varint(&reader);
        detail.tables[i].writes = reader_u8(&reader);
        detail.tables[i].database = reader_slice(&reader);
        detail.tables[i].name = reader_slice(&reader);
    }
    detail.position_count = count_read(&reader);
    detail.positions = arena_array(arena, struct past_position, detail.position_count);
    for (uint32_t i = 0; i < detail.position_count; i++) {
        detail.positions[i].shard = (uint16_t)reader_varint(&reader);
        detail.positions[i].position = reader_varint(&reader);
    }
    *detail_out = detail;
    return !reader.failed;
}

/* A commit goes on after a KILL, so an earlier one must not keep it out of the list. */
static enum status call_despite_kill(struct cluster *cluster, struct waiter *waiter,
                                     struct past_request request, struct arena *arena,
                                     struct past_reply *reply_out) {
    const enum cancel_cause cause = waiter->cancel;
    if (cause != CANCEL_SHUTDOWN) waiter_clear_cancel(waiter);
    const enum status status = past_call(cluster, waiter, request, arena, reply_out);
    if (cause != CANCEL_NOT && waiter->cancel == CANCEL_NOT) waiter_cancel(waiter, cause);
    return status;
}

struct past_change past_change_begin(struct cluster *cluster, struct waiter *waiter,
                                     enum past_op op) {
    struct past_point point = {0};
    struct past_reply reply;
    struct arena arena;
    arena_open(&arena, cluster->options.source, 0);
    if (call_despite_kill(cluster, waiter, (struct past_request){.op = (uint8_t)op}, &arena,
                          &reply) == STATUS_OK) {
        struct reader reader = reader_of(reply.points);
        if (!past_point_unpack(&reader, &point)) point.timestamp = 0;
    }
    arena_close(&arena);
    return (struct past_change){.before = point.timestamp, .time_us = point.time_us};
}

void past_change_end(struct cluster *cluster, struct waiter *waiter, struct past_change change,
                     const struct past_detail *detail) {
    if (change.before == 0) return;
    struct past_reply reply;
    struct arena arena;
    arena_open(&arena, cluster->options.source, 0);
    struct buffer packed = buffer_of(&arena);
    if (detail != NULL) {
        change.detail = detail_encode(*detail, &arena);
        if (change.series == 0) change.series = (uint32_t)hash_bytes(detail->label.statement);
        past_change_pack(&packed, &change);
    }
    const struct past_request request = {
        .op = PAST_END, .timestamp = change.before, .change = buffer_slice(&packed)};
    const enum status status = call_despite_kill(cluster, waiter, request, &arena, &reply);
    (void)status; /* The change has been made, whether it is listed or not. */
    arena_close(&arena);
}
