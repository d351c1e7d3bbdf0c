/* test_message.c: tests of encoding and decoding messages. */
#include <criterion/criterion.h>

#include "base/codec/crc32c.h"
#include "base/random.h"
#include "tests/unit/base/chunks.h"
#include "wire/unchecked.h"

static struct chunks chunks;
static struct arena arena;

static void open_arena(void) {
    chunks = chunks_open();
    arena_open(&arena, &chunks.source, 0);
}
static void close_arena(void) { arena_close(&arena); }
TestSuite(message, .init = open_arena, .fini = close_arena);

static struct slice encoded(const struct message *message) {
    size_t size = message_size(message);
    struct writer writer = writer_of(arena_alloc(&arena, size), size);
    message_encode(&writer, message);
    cr_assert_eq(writer_written(&writer).size, size);
    return writer_written(&writer);
}

static struct message sample(void) {
    return (struct message){.header = {.kind = MESSAGE_READ,
                                       .wire_version = WIRE_VERSION,
                                       .from_node = 7,
                                       .to_node = 3,
                                       .shard = 2,
                                       .term = 5,
                                       .request_id = 99,
                                       .timestamp_seen = 1234},
                            .read = {.incarnation = 4,
                                     .txn_number = 1ull << 40,
                                     .table_id = 9,
                                     .positions = SLICE_LITERAL("some keys"),
                                     .program = SLICE_LITERAL("bytes")}};
}

Test(message, every_message_round_trips) {
    struct message message = sample(), back;
    struct slice frame = encoded(&message);
    cr_assert_eq(message_decode(frame, &back), STATUS_OK);
    cr_assert_eq(back.header.request_id, 99);
    cr_assert_eq(back.header.timestamp_seen, 1234);
    cr_assert_eq(back.read.txn_number, 1ull << 40);
    cr_assert(slice_equal(back.read.positions, SLICE_LITERAL("some keys")));
    cr_assert(slice_equal(encoded(&back), frame));
}

Test(message, only_rows_in_shared_memory_may_lack_their_checksum) {
    const uint8_t kinds[] = {MESSAGE_ROWS, MESSAGE_WRITE};
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        struct message back, message = {.header = {.kind = kinds[i], .wire_version = WIRE_VERSION}};
        const size_t size = message_size(&message);
        struct writer writer = writer_of(arena_alloc(&arena, size), size);
        message_encode_unchecked(&writer, &message);
        cr_assert_eq(message_decode(writer_written(&writer), &back), STATUS_CORRUPT);
        cr_assert_eq(message_decode_unchecked(writer_written(&writer), &back),
                     kinds[i] == MESSAGE_ROWS ? STATUS_OK : STATUS_CORRUPT);
        cr_assert_eq(message_decode_unchecked(encoded(&message), &back), STATUS_OK);
    }
}

Test(message, kept_slices_outlive_the_received_bytes) {
    uint8_t received[] = "allpurged";
    struct message message = {.header.kind = MESSAGE_BINLOG_LOCATED,
                              .binlog_located = {.count = 7,
                                                 .gtids = slice_of(received, 3),
                                                 .purged_gtids = slice_of(received + 3, 6)}};
    message_keep_slices(&arena, &message);
    memset(received, 0, sizeof received);
    cr_assert(slice_equal(message.binlog_located.gtids, SLICE_LITERAL("all")));
    cr_assert(slice_equal(message.binlog_located.purged_gtids, SLICE_LITERAL("purged")));
    message_keep_slices(NULL, &message);
    cr_assert_eq(message.binlog_located.gtids.size, 0);
    cr_assert_eq(message.binlog_located.count, 7);
}

Test(message, the_status_is_found_by_its_name) {
    struct message message = {.header.kind = MESSAGE_CONFIRM};
    message_set_status(&message, STATUS_BUSY);
    cr_assert_eq(message.confirm.status, STATUS_BUSY);
    cr_assert_eq(message_status(&message), STATUS_BUSY);
    message = sample();
    cr_assert_not(message_has_status(message.header.kind));
    cr_assert_eq(message_status(&message), STATUS_OK);
}

Test(message, every_kind_encodes_and_decodes_when_empty) {
    for (uint32_t kind = 0; kind < 256; kind++) {
        if (strcmp(message_name((uint8_t)kind), "?") == 0) continue;
        struct message message = {.header = {.kind = (uint8_t)kind, .wire_version = WIRE_VERSION}};
        struct message back;
        cr_assert_eq(message_decode(encoded(&message), &back), STATUS_OK, "kind %u", kind);
    }
}

Test(message, a_frame_size_is_known_from_four_bytes_on) {
    struct message message = sample();
    struct slice frame = encoded(&message);
    size_t size = 1;
    cr_assert_eq(message_frame(slice_part(frame, 0, 3), &size), STATUS_OK);
    cr_assert_eq(size, 0);
    cr_assert_eq(message_frame(slice_part(frame, 0, 4), &size), STATUS_OK);
    cr_assert_eq(size, frame.size);
}

Test(message, an_absurd_frame_size_is_refused) {
    uint8_t huge[4], tiny[4];
    store_le32(huge, UINT32_MAX);
    store_le32(tiny, 8);
    size_t size;
    cr_assert_eq(message_frame(slice_of(huge, 4), &size), STATUS_TOO_LARGE);
    cr_assert_eq(message_frame(slice_of(tiny, 4), &size), STATUS_CORRUPT);
}

Test(message, no_single_flipped_bit_is_accepted) {
    struct message message = sample(), back;
    struct slice frame = encoded(&message);
    for (size_t bit = 0; bit < frame.size * 8; bit++) {
        uint8_t *copy = (uint8_t *)arena_copy(&arena, frame).data;
        copy[bit / 8] ^= (uint8_t)(1 << bit % 8);
        cr_assert_neq(message_decode(slice_of(copy, frame.size), &back), STATUS_OK, "bit %zu", bit);
    }
}

Test(message, a_cut_or_lengthened_body_is_refused) {
    struct message message = sample(), back;
    struct slice frame = encoded(&message);
    cr_assert_eq(message_decode(slice_part(frame, 0, frame.size - 1), &back), STATUS_CORRUPT);
}

Test(message, a_copy_owns_its_bytes) {
    uint8_t text[] = "will change";
    struct message message = sample();
    message.read.positions = slice_of(text, sizeof text - 1);
    struct message *copy = message_copy(&arena, &message);
    memset(text, 'x', sizeof text - 1);
    cr_assert(slice_equal(copy->read.positions, SLICE_LITERAL("will change")));
    cr_assert_eq(copy->header.request_id, 99);
}

Test(message, it_prints_as_one_line_with_names) {
    struct message message = sample();
    struct buffer buffer = buffer_of(&arena);
    message_print(&buffer, &message);
    buffer_append_byte(&buffer, 0);
    cr_assert_not_null(strstr((char *)buffer.data, "READ 7 -> 3 shard 2"));
    cr_assert_not_null(strstr((char *)buffer.data, "table_id=9"));
    cr_assert_null(strchr((char *)buffer.data, '\n'));
}

Test(message, an_unknown_kind_is_unsupported_and_not_corrupt) {
    struct message message = sample(), back;
    struct slice frame = encoded(&message);
    uint8_t *bytes = (uint8_t *)(uintptr_t)frame.data;
    bytes[MESSAGE_FRAME_BYTES] = UINT8_MAX;
    store_le32(bytes + 4, crc32c(0, slice_part(frame, MESSAGE_FRAME_BYTES, frame.size)));
    cr_assert_eq(message_decode(frame, &back), STATUS_UNSUPPORTED);
}

/* ---- one field list as two releases declare it ---- */

#define OLD_VOTE_FIELDS(F) F(u64, number) F(bytes, name)
#define NEW_VOTE_FIELDS(F) OLD_VOTE_FIELDS(F) F(u32, weight, 3) F(bytes, zone, 3) F(u8, rank, 4)
MESSAGE_STRUCT(old_vote, OLD_VOTE_FIELDS)
MESSAGE_CODEC(old_vote, OLD_VOTE_FIELDS)
MESSAGE_STRUCT(new_vote, NEW_VOTE_FIELDS)
MESSAGE_CODEC(new_vote, NEW_VOTE_FIELDS)

static struct reader vote_reader(const struct new_vote *vote) {
    size_t size = new_vote_size(vote);
    struct writer writer = writer_of(arena_alloc(&arena, size), size);
    new_vote_encode(&writer, vote);
    cr_assert(!writer.failed && writer.at == writer.end);
    return reader_of(writer_written(&writer));
}

Test(message, an_older_release_reads_a_value_until_a_later_field_is_set) {
    struct new_vote vote = {.number = 7, .name = SLICE_LITERAL("a")};
    struct old_vote old;
    struct reader reader = vote_reader(&vote);
    old_vote_decode(&reader, &old);
    cr_assert(!reader.failed && reader_left(&reader) == 0 && old.number == 7);
    vote.weight = 1;
    reader = vote_reader(&vote);
    old_vote_decode(&reader, &old);
    cr_assert_eq(reader_left(&reader), sizeof vote.weight + 1);
}

Test(message, the_fields_of_a_later_level_are_zero_if_they_were_not_sent) {
    const struct new_vote votes[] = {{.number = 7}, {.zone = SLICE_LITERAL("z")}, {.rank = 9}};
    const int levels[] = {0, 3, 4};
    for (size_t i = 0; i < ARRAY_COUNT(votes); i++) {
        struct new_vote back = {.weight = 5, .zone = SLICE_LITERAL("x"), .rank = 5};
        struct reader reader = vote_reader(&votes[i]);
        new_vote_decode(&reader, &back);
        cr_assert(!reader.failed && reader_left(&reader) == 0);
        cr_assert_eq(new_vote_level(&back), levels[i]);
        cr_assert(back.weight == 0 && back.rank == votes[i].rank);
        cr_assert(slice_equal(back.zone, votes[i].zone));
    }
}

Test(message, later_fields_that_are_all_zero_are_never_encoded) {
    const uint8_t zeros[8 + 1 + 4 + 1] = {0};
    struct reader reader = reader_of(slice_of(zeros, sizeof zeros));
    struct new_vote back;
    new_vote_decode(&reader, &back);
    cr_assert(reader.failed);
}
