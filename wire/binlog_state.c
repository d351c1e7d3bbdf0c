/* binlog_state.c: the encoding of the binlog's state, its identifiers and the names of its files.
 *
 *   | stage u8 | generation u32 | UUID (16 bytes) | limits (4 u64) | first file u32 |
 *   | member count u8 | BINLOG_MEMBERS_MAX times: node u16, has files u8 |
 */
#include "wire/binlog_state.h"

#include <stdio.h>

#include "base/hash.h"
#include "wire/member.h"

#define NAME_PREFIX   "binlog"
#define SERVER_ID_MIN 65536u /* Operators give their own servers small numbers. */

const struct binlog_member *binlog_member_find(const struct binlog_state *state, uint16_t node) {
    for (uint32_t i = 0; i < state->member_count; i++)
        if (state->members[i].node == node) return &state->members[i];
    return NULL;
}

static uint64_t seed_expand(uint64_t seed, const char *purpose) {
    return hash_bytes_seeded(slice_of_text(purpose), seed);
}

uint32_t binlog_server_id(uint64_t cluster_id) {
    return SERVER_ID_MIN + (uint32_t)(seed_expand(cluster_id, "id") % (INT32_MAX - SERVER_ID_MIN));
}

void binlog_uuid_make(uint64_t seed, uint8_t uuid_out[BINLOG_UUID_BYTES]) {
    store_le64(uuid_out, seed_expand(seed, "first half"));
    store_le64(uuid_out + 8, seed_expand(seed, "second half"));
    uuid_out[6] = (uint8_t)((uuid_out[6] & 0x0f) | 0x40); /* The version and variant of RFC 4122. */
    uuid_out[8] = (uint8_t)((uuid_out[8] & 0x3f) | 0x80);
}

void binlog_server_uuid(uint64_t cluster_id, uint8_t uuid_out[BINLOG_UUID_BYTES]) {
    binlog_uuid_make(cluster_id, uuid_out);
}

struct slice binlog_file_name(uint32_t generation, uint32_t file,
                              char name_out[BINLOG_NAME_BYTES]) {
    if (generation == 1)
        snprintf(name_out, BINLOG_NAME_BYTES, NAME_PREFIX ".%06u", file);
    else
        snprintf(name_out, BINLOG_NAME_BYTES, NAME_PREFIX "%u.%06u", generation, file);
    return slice_of_text(name_out);
}

/* Reads digits from *at_io on. The number may wrap around. */
static uint32_t digits_read(struct slice text, size_t *at_io) {
    uint32_t number = 0;
    for (; *at_io < text.size && text.data[*at_io] >= '0' && text.data[*at_io] <= '9'; ++*at_io)
        number = number * 10 + (uint32_t)(text.data[*at_io] - '0');
    return number;
}

bool binlog_file_parse(struct slice name, uint32_t *generation_out, uint32_t *file_out) {
    char canonical[BINLOG_NAME_BYTES];
    size_t at = strlen(NAME_PREFIX);
    uint32_t generation = digits_read(name, &at);
    at++;
    *generation_out = MAX(generation, 1u);
    *file_out = digits_read(name, &at);
    return *file_out != 0 &&
           slice_equal(name, binlog_file_name(*generation_out, *file_out, canonical));
}

void binlog_limits_write(struct writer *writer, const struct binlog_limits *limits) {
    writer_u64(writer, limits->file_bytes);
    writer_u64(writer, limits->keep_s);
    writer_u64(writer, limits->keep_bytes);
    writer_u64(writer, limits->log_bytes);
}

void binlog_limits_read(struct reader *reader, struct binlog_limits *limits_out) {
    limits_out->file_bytes = reader_u64(reader);
    limits_out->keep_s = reader_u64(reader);
    limits_out->keep_bytes = reader_u64(reader);
    limits_out->log_bytes = reader_u64(reader);
}

void binlog_state_write(struct writer *writer, const struct binlog_state *state) {
    writer_u8(writer, state->stage);
    writer_u32(writer, state->generation);
    writer_bytes(writer, slice_of(state->uuid, BINLOG_UUID_BYTES));
    binlog_limits_write(writer, &state->limits);
    writer_u32(writer, state->first_file);
    writer_u8(writer, state->member_count);
    for (uint32_t i = 0; i < BINLOG_MEMBERS_MAX; i++) {
        writer_u16(writer, state->members[i].node);
        writer_u8(writer, state->members[i].has_files);
    }
}

void binlog_state_read(struct reader *reader, struct binlog_state *state_out) {
    state_out->stage = reader_u8(reader);
    state_out->generation = reader_u32(reader);
    for (uint32_t i = 0; i < BINLOG_UUID_BYTES; i++) state_out->uuid[i] = reader_u8(reader);
    binlog_limits_read(reader, &state_out->limits);
    state_out->first_file = reader_u32(reader);
    uint8_t count = reader_u8(reader);
    state_out->member_count = MIN(count, (uint8_t)BINLOG_MEMBERS_MAX);
    for (uint32_t i = 0; i < BINLOG_MEMBERS_MAX; i++) {
        struct binlog_member *member = &state_out->members[i];
        member->node = reader_u16(reader);
        member->has_files = reader_u8(reader);
        if (i < count && !node_is_stream(member->node)) reader_fail(reader);
    }
    if (state_out->stage > BINLOG_RUNNING || count > BINLOG_MEMBERS_MAX) reader_fail(reader);
}
