/* test_reply_row.c: tests of the exact bytes of every value type, in text rows and binary rows. */
#include "row/text/collation.h"
#include "row/type/temporal.h"
#include "tests/unit/protocol/mysql/peer.h"

static void expect_row(enum row_format format, const struct column_type *types,
                       const struct value *values, uint32_t count, struct slice wanted) {
    struct test_peer *peer = peer_open();
    peer_login(peer, 0);
    cr_assert_eq(reply_row(peer->protocol, format, types, values, count), STATUS_OK);
    peer_drain(peer);
    size_t at = 0;
    struct slice got = got_packet(peer, &at);
    cr_assert_eq(got.size, wanted.size, "%zu bytes", got.size);
    cr_assert(slice_equal(got, wanted));
    peer_close(peer);
}
#define EXPECT(format, types, values, literal)                                                     \
    expect_row((format), (types), (values), ARRAY_COUNT(values), SLICE_LITERAL(literal))

static struct column_type type_of(enum column_kind kind) {
    return (struct column_type){.kind = (uint8_t)kind, .scale = SCALE_NOT_FIXED};
}

Test(reply_row, integers_and_texts) {
    const struct column_type types[] = {type_of(COLUMN_TINYINT),   type_of(COLUMN_SMALLINT),
                                        type_of(COLUMN_INT),       type_of(COLUMN_BIGINT),
                                        type_of(COLUMN_VARCHAR),   type_of(COLUMN_INT),
                                        type_of(COLUMN_MEDIUMINT), type_of(COLUMN_YEAR)};
    const struct value values[] = {
        value_of_int(-1),
        value_of_uint(65535),
        value_of_int(INT32_MIN),
        value_of_uint(UINT64_MAX),
        value_of_string(SLICE_LITERAL("text"), COLLATION_DEFAULT),
        value_null(),
        value_of_int(7),
        {.kind = VALUE_YEAR, .u = 2024},
    };
    EXPECT(ROW_TEXT, types, values,
           "\2-1\5"
           "65535\x0B-2147483648\x14"
           "18446744073709551615\4text\xFB\1"
           "7\4"
           "2024");
    EXPECT(ROW_BINARY, types, values,
           "\0\x80\0\xFF\xFF\xFF\0\0\0\x80\xFF\xFF\xFF\xFF\xFF\xFF\xFF\xFF\4text\7\0\0\0\xE8\7");
}

Test(reply_row, fractions_and_decimals) {
    struct column_type types[] = {type_of(COLUMN_DOUBLE), type_of(COLUMN_FLOAT),
                                  type_of(COLUMN_DECIMAL)};
    const struct value values[] = {
        value_of_double(1.5),
        {.kind = VALUE_FLOAT, .scale = SCALE_NOT_FIXED, .d = 0.25},
        {.kind = VALUE_DECIMAL, .scale = 2, .i = -12345},
    };
    EXPECT(ROW_TEXT, types, values,
           "\3"
           "1.5\4"
           "0.25\7-123.45");
    EXPECT(ROW_BINARY, types, values, "\0\0\0\0\0\0\0\0\xF8\x3F\0\0\x80\x3E\7-123.45");
}

Test(reply_row, dates_and_times_are_as_short_as_they_can) {
    struct date_time t = {.year = 2024, .month = 2, .day = 29};
    int64_t day = temporal_pack(&t);
    t.hour = 1, t.minute = 2, t.second = 3;
    int64_t second = temporal_pack(&t);
    t.microsecond = 4;
    int64_t microsecond = temporal_pack(&t);
    const struct column_type types[] = {type_of(COLUMN_DATE),      type_of(COLUMN_DATETIME),
                                        type_of(COLUMN_TIMESTAMP), type_of(COLUMN_DATETIME),
                                        type_of(COLUMN_TIME),      type_of(COLUMN_TIME),
                                        type_of(COLUMN_TIME)};
    const struct value values[] = {
        value_of_temporal(VALUE_DATE, day, 0),
        value_of_temporal(VALUE_DATETIME, second, 0),
        value_of_temporal(VALUE_DATETIME, microsecond, 6),
        value_of_temporal(VALUE_DATETIME, 0, 0),
        value_of_temporal(VALUE_TIME, 0, 0),
        value_of_temporal(VALUE_TIME, -(INT64_C(25) * 3600) * US_PER_SECOND, 0),
        value_of_temporal(VALUE_TIME, 1000001, 6),
    };
    EXPECT(ROW_BINARY, types, values,
           "\0\0\0"
           "\4\xE8\7\2\x1D"
           "\7\xE8\7\2\x1D\1\2\3"
           "\x0B\xE8\7\2\x1D\1\2\3\4\0\0\0"
           "\0"
           "\0"
           "\x08\1\1\0\0\0\1\0\0"
           "\x0C\0\0\0\0\0\0\0\1\1\0\0\0");
    EXPECT(ROW_TEXT, types, values,
           "\x0A"
           "2024-02-29"
           "\x13"
           "2024-02-29 01:02:03"
           "\x1A"
           "2024-02-29 01:02:03.000004"
           "\x13"
           "0000-00-00 00:00:00"
           "\x08"
           "00:00:00"
           "\x09-25:00:00"
           "\x0F"
           "00:00:01.000001");
}

Test(reply_row, members_bits_and_zerofill) {
    static const struct slice members[] = {SLICE_LITERAL("red"), SLICE_LITERAL("green"),
                                           SLICE_LITERAL("blue")};
    struct column_type types[] = {type_of(COLUMN_ENUM), type_of(COLUMN_ENUM), type_of(COLUMN_SET),
                                  type_of(COLUMN_SET),  type_of(COLUMN_BIT),  type_of(COLUMN_INT)};
    for (int i = 0; i < 4; i++) types[i].members = members, types[i].member_count = 3;
    types[4].length = 9;
    types[5].flags = COLUMN_ZEROFILL | COLUMN_UNSIGNED;
    types[5].length = 5;
    const struct value values[] = {
        {.kind = VALUE_ENUM, .u = 2},
        {.kind = VALUE_ENUM, .u = 0},
        {.kind = VALUE_SET, .u = 5},
        {.kind = VALUE_SET, .u = 0},
        {.kind = VALUE_BIT, .size = 2, .u = 0x101},
        value_of_uint(42),
    };
    EXPECT(ROW_TEXT, types, values,
           "\5green\0\x08red,blue\0\2\1\1\5"
           "00042");
}

Test(reply_row, null_maps_grow_with_the_columns) {
    for (uint32_t count = 1; count < 40; count++) {
        struct column_type types[40];
        struct value values[40];
        uint8_t wanted[8] = {0};
        for (uint32_t i = 0; i < count; i++) {
            types[i] = type_of(COLUMN_INT);
            values[i] = value_null();
            wanted[1 + (i + 2) / 8] |= (uint8_t)(1 << ((i + 2) % 8));
        }
        expect_row(ROW_BINARY, types, values, count, slice_of(wanted, 1 + (count + 9) / 8));
    }
}

Test(reply_row, a_row_above_16_mib_is_split) {
    struct test_peer *peer = peer_open();
    peer_login(peer, 0);
    size_t size = 17 * MIB;
    uint8_t *text = malloc(size);
    memset(text, 'z', size);
    const struct column_type type = type_of(COLUMN_LONGTEXT);
    const struct value value = value_of_string(slice_of(text, size), COLLATION_DEFAULT);
    while (reply_row(peer->protocol, ROW_TEXT, &type, &value, 1) == STATUS_BUSY) peer_drain(peer);
    peer_drain(peer);
    size_t at = 0;
    struct slice first = got_packet(peer, &at);
    cr_assert_eq(first.size, PACKET_PIECE_BYTES_MAX);
    cr_assert_eq(first.data[0], 0xFE);
    cr_assert_eq(load_le64(first.data + 1), size);
    cr_assert_eq(got_packet(peer, &at).size, size + 9 - PACKET_PIECE_BYTES_MAX);
    cr_assert_eq(at, peer->got.size);
    free(text);
    peer_close(peer);
}

/* Checks that a large row that is written in parts reaches the client like one that is written at
 * once. */
static void expect_in_parts(enum row_format format, uint32_t parts) {
    enum { COLUMNS = 9, TEXT_BYTES = 6000000 };
    static uint8_t text[TEXT_BYTES];
    struct column_type types[COLUMNS];
    struct value values[COLUMNS];
    memset(text, 'x', sizeof text);
    for (int i = 0; i < COLUMNS; i++) {
        types[i] = type_of(COLUMN_LONGTEXT);
        values[i] = i % 3 == 2 ? value_null()
                               : value_of_string(slice_of(text, sizeof text), COLLATION_DEFAULT);
    }
    struct test_peer *peer = peer_open();
    peer_login(peer, 0);
    uint32_t busy = 0;
    while (reply_row(peer->protocol, format, types, values, COLUMNS) == STATUS_BUSY) {
        busy++;
        peer_drain(peer);
        cr_assert_lt(protocol_unsent_size(peer->protocol), PACKET_PIECE_BYTES_MAX);
    }
    cr_assert_eq(busy, parts);
    peer_drain(peer);
    size_t at = 0, size = 0;
    struct slice first = got_packet(peer, &at), piece = first;
    for (; piece.size == PACKET_PIECE_BYTES_MAX; piece = got_packet(peer, &at)) size += piece.size;
    /* The 3 extra bytes are the NULL markers of a text row, or the header and NULL bitmap of a
     * binary row. */
    cr_assert_eq(size + piece.size, 6 * (TEXT_BYTES + 4) + 3);
    if (format == ROW_BINARY) cr_assert_eq(memcmp(first.data, "\x00\x90\x04", 3), 0);
    peer_close(peer);
}

Test(reply_row, a_long_row_is_sent_in_parts) {
    expect_in_parts(ROW_TEXT, 2);
    expect_in_parts(ROW_BINARY, 2);
}

/* Checks a row with a long value, a NULL and the string 'a'. A binary row has the NULL in the
 * bitmap after its 0x00 header. A text row has it as 0xFB after the long value. */
static void expect_long_value(enum row_format format, size_t size) {
    const struct column_type types[] = {type_of(COLUMN_LONGBLOB), type_of(COLUMN_INT),
                                        type_of(COLUMN_VARCHAR)};
    uint8_t *bytes = malloc(size), *row = malloc(size + 16);
    for (size_t i = 0; i < size; i++) bytes[i] = (uint8_t)(i % 251);
    const struct value values[] = {value_of_string(slice_of(bytes, size), COLLATION_BINARY),
                                   value_null(),
                                   value_of_string(SLICE_LITERAL("a"), COLLATION_DEFAULT)};
    struct test_peer *peer = peer_open();
    peer_login(peer, 0);
    while (reply_row(peer->protocol, format, types, values, 3) == STATUS_BUSY) {
        cr_assert_leq(protocol_unsent_size(peer->protocol), PACKET_PIECE_BYTES_MAX + 4);
        peer_drain(peer);
    }
    peer_drain(peer);
    size_t at = 0, row_size = 0, head = format == ROW_BINARY ? 2 : 0;
    struct slice piece;
    do {
        piece = got_packet(peer, &at);
        cr_assert_leq(row_size + piece.size, size + 16);
        if (piece.size > 0) memcpy(row + row_size, piece.data, piece.size);
        row_size += piece.size;
    } while (piece.size == PACKET_PIECE_BYTES_MAX);
    const struct slice behind = slice_of_text(format == ROW_BINARY ? "\001a" : "\373\001a");
    cr_assert_eq(row_size, head + 9 + size + behind.size);
    cr_assert(format == ROW_TEXT || row[1] == 8);
    cr_assert_eq(load_le64(row + head + 1), size);
    cr_assert_eq(memcmp(row + head + 9, bytes, size), 0);
    cr_assert_eq(memcmp(row + head + 9 + size, behind.data, behind.size), 0);
    free(bytes);
    free(row);
    peer_close(peer);
}

Test(reply_row, a_long_value_is_sent_one_packet_at_a_time) {
    /* The long value ends exactly at a packet boundary. */
    expect_long_value(ROW_TEXT, 2 * PACKET_PIECE_BYTES_MAX - 9);
    expect_long_value(ROW_BINARY, 2 * PACKET_PIECE_BYTES_MAX + 5);
}
