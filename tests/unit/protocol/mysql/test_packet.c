#include "protocol/mysql/packet.h"
#include "tests/unit/base/chunks.h"

#include <criterion/criterion.h>

static void write_packet(struct output *output, size_t size, uint8_t *sequence) {
    packet_begin(output);
    uint8_t *to = output_room(output, size);
    for (size_t i = 0; i < size; i++) to[i] = (uint8_t)(i * 7 + i / 251);
    output->size += size;
    packet_end(output, sequence);
}

/* The packet reader must return exactly the payload that the packet writer was given. */
Test(packet, packets_round_trip_at_every_size_around_16_mib) {
    static const size_t sizes[] = {0,
                                   1,
                                   PACKET_PIECE_BYTES_MAX - 1,
                                   PACKET_PIECE_BYTES_MAX,
                                   PACKET_PIECE_BYTES_MAX + 1,
                                   2 * PACKET_PIECE_BYTES_MAX,
                                   3 * PACKET_PIECE_BYTES_MAX + 5};
    for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        struct chunks chunks = chunks_open();
        struct output output;
        struct packet_input input = {0};
        uint8_t sequence = 250, expected = 250;
        output_open(&output, &chunks.source);
        input_open(&input.bytes, &chunks.source);
        write_packet(&output, sizes[i], &sequence);
        struct slice whole = output_whole(&output), payload;
        memcpy(input_room(&input.bytes, whole.size), whole.data, whole.size);
        input_added(&input.bytes, whole.size);
        cr_assert_eq(packet_take(&input, GIB, PACKET_ORDER_CHECKED, &expected, &payload),
                     STATUS_OK);
        cr_assert_eq(payload.size, sizes[i]);
        for (size_t k = 0; k < payload.size; k++) {
            if (payload.data[k] != (uint8_t)(k * 7 + k / 251)) cr_assert_fail("byte %zu", k);
        }
        cr_assert_eq(expected, sequence);
        cr_assert_eq(input_size(&input.bytes), 0);
        input_close(&input.bytes);
        output_close(&output);
        cr_assert_eq(chunks.out_bytes, 0);
    }
}

Test(packet, an_unfinished_packet_is_neither_sent_nor_lost) {
    struct chunks chunks = chunks_open();
    struct output output;
    uint8_t sequence = 0;
    output_open(&output, &chunks.source);
    write_packet(&output, 10, &sequence);
    packet_begin(&output);
    output_u8(&output, 42);
    cr_assert_eq(output_whole(&output).size, 14);
    output_sent(&output, 14);
    /* The buffer grows, and its data moves to the front. */
    for (int i = 0; i < 5000; i++) output_u8(&output, 43);
    packet_end(&output, &sequence);
    struct slice whole = output_whole(&output);
    cr_assert_eq(whole.size, 4 + 5001);
    cr_assert_eq(load_le24(whole.data), 5001);
    cr_assert_eq(whole.data[4], 42);
    cr_assert_eq(whole.data[5004], 43);
    packet_begin(&output);
    output_u8(&output, 44);
    packet_abandon(&output);
    cr_assert_eq(output_whole(&output).size, 4 + 5001);
    output_close(&output);
}

Test(packet, a_size_is_judged_by_its_header) {
    struct chunks chunks = chunks_open();
    struct packet_input input = {0};
    struct slice payload;
    uint8_t sequence = 0;
    input_open(&input.bytes, &chunks.source);
    memcpy(input_room(&input.bytes, 4), "\x65\0\0\0", 4);
    input_added(&input.bytes, 4);
    cr_assert_eq(packet_take(&input, 100, PACKET_ORDER_CHECKED, &sequence, &payload),
                 STATUS_TOO_LARGE);
    cr_assert_eq(packet_take(&input, 101, PACKET_ORDER_CHECKED, &sequence, &payload), STATUS_END);
    sequence = 1;
    cr_assert_eq(packet_take(&input, 101, PACKET_ORDER_CHECKED, &sequence, &payload),
                 STATUS_WRONG_ORDER);
    input_close(&input.bytes);
}

Test(packet, a_held_payload_stays_while_the_buffer_grows_again_and_again) {
    struct chunks chunks = chunks_open();
    struct packet_input input = {0};
    struct slice payload;
    uint8_t sequence = 0;
    input_open(&input.bytes, &chunks.source);
    memcpy(input_room(&input.bytes, 9), "\5\0\0\0hello", 9);
    input_added(&input.bytes, 9);
    cr_assert_eq(packet_take(&input, 100, PACKET_ORDER_CHECKED, &sequence, &payload), STATUS_OK);
    input_pin(&input.bytes);
    for (size_t size = 1; size < 100000; size = size * 2 + 1) {
        memset(input_room(&input.bytes, size), 'x', size);
        input_added(&input.bytes, size);
        input.bytes.start = input.bytes.end; /* Consume the bytes at once. */
        cr_assert_eq(memcmp(payload.data, "hello", 5), 0);
    }
    input_release(&input.bytes);
    cr_assert_eq(chunks.out_bytes, 0);
    input_close(&input.bytes);
}

static void receive_zeros(struct input *input, size_t size) {
    memset(input_room(input, size), 0, size);
    input_added(input, size);
}

static void receive_header(struct input *input, size_t size, uint8_t sequence) {
    uint8_t *header = input_room(input, PACKET_HEADER_BYTES);
    store_le24(header, (uint32_t)size);
    header[3] = sequence;
    input_added(input, PACKET_HEADER_BYTES);
}

Test(packet, a_dropped_packet_keeps_no_memory_and_the_next_one_is_read) {
    struct chunks chunks = chunks_open();
    struct packet_input input = {0};
    struct slice payload;
    uint8_t sequence = 0;
    input_open(&input.bytes, &chunks.source);
    receive_header(&input.bytes, PACKET_PIECE_BYTES_MAX, 0);
    receive_zeros(&input.bytes, PACKET_PIECE_BYTES_MAX);
    receive_header(&input.bytes, PACKET_PIECE_BYTES_MAX, 1);
    cr_assert_eq(packet_take(&input, GIB, PACKET_ORDER_CHECKED, &sequence, &payload), STATUS_END);
    cr_assert_eq(packet_drop(&input, &sequence), STATUS_END);
    cr_assert_eq(chunks.out_bytes, 0);
    receive_zeros(&input.bytes, PACKET_PIECE_BYTES_MAX);
    cr_assert_eq(packet_drop(&input, &sequence), STATUS_END); /* An empty piece must follow. */
    receive_header(&input.bytes, 0, 2);
    receive_header(&input.bytes, 5, 0);
    receive_zeros(&input.bytes, 5);
    cr_assert_eq(packet_drop(&input, &sequence), STATUS_OK);
    cr_assert_eq(sequence, 3);
    sequence = 0;
    cr_assert_eq(packet_take(&input, GIB, PACKET_ORDER_CHECKED, &sequence, &payload), STATUS_OK);
    cr_assert_eq(payload.size, 5);
    input_close(&input.bytes);
}
