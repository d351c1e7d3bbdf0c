/* test_data_file.c: compares encrypted files with a model, also after torn writes. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "io/data_file.h"

enum { FILE_BYTES = 600000, TORN_BYTES = 512 };

static struct data_file file;
static uint8_t model[FILE_BYTES], found[FILE_BYTES];

static size_t below(size_t bound) { return (size_t)random() % bound; }

static void setup(void) {
    uint8_t key[DATA_KEY_BYTES];
    for (size_t i = 0; i < sizeof key; i++) key[i] = (uint8_t)i;
    data_file_set_key(key);
    file = (struct data_file){memfd_create("data", 0), 7, true};
}

TestSuite(data_file, .init = setup);

static void put(size_t at, size_t end) {
    for (size_t i = at; i < end; i++) model[i] = (uint8_t)random();
    for (ssize_t count; at < end; at += (size_t)count) {
        count = data_file_write(file, at, slice_of(model + at, end - at));
        cr_assert_gt(count, 0);
    }
}

static void expect(size_t start, size_t end) {
    for (size_t at = start; at < end;) {
        const ssize_t count = data_file_read(file, at, found + at, end - at);
        cr_assert_gt(count, 0);
        at += (size_t)count;
    }
    cr_assert_eq(memcmp(found + start, model + start, end - start), 0);
}

Test(data_file, any_range_can_be_written_and_read) {
    size_t size = 0;
    for (int round = 0; round < 2000; round++) {
        const size_t at = size - below(MIN(size, (size_t)(round % 2 == 0 ? 20 : 9000)) + 1);
        const size_t end = at + 1 + below(round % 50 == 0 ? 9000 : 40);
        put(at, end);
        size = MAX(size, end);
        expect(at - MIN(at, (size_t)20), MIN(end + 20, size));
        cr_assert_eq(data_file_read(file, size - 1, found, 100), 1);
    }
    put(size, FILE_BYTES);
    expect(0, FILE_BYTES);
}

Test(data_file, a_torn_append_keeps_the_earlier_bytes) {
    static uint8_t old[FILE_BYTES];
    for (size_t size = 0; size < 20000;) {
        const size_t end = size + 1 + below(40);
        const size_t old_size = (size_t)pread(file.fd, old, sizeof old, 0);
        put(size, end);
        const size_t new_size = (size_t)lseek(file.fd, 0, SEEK_END);
        for (size_t at = size - size % TORN_BYTES; at < new_size; at += TORN_BYTES)
            if (below(2) == 0) cr_assert_gt(pwrite(file.fd, old + at, TORN_BYTES, (off_t)at), 0);
        cr_assert_eq(ftruncate(file.fd, (off_t)(old_size + below(new_size - old_size + 1))), 0);
        expect(0, size);
        put(size, end);
        size = end;
    }
}

Test(data_file, equal_bytes_differ_by_place_and_by_file) {
    for (file.id = 0; file.id < 2; file.id++) {
        cr_assert_eq(data_file_write(file, 0, slice_of(model, 8192)), 8192);
        cr_assert_eq(pread(file.fd, found + file.id * 8192, 8192, 0), 8192);
    }
    cr_assert_null(memmem(found + 16, 16384, found, 16));
}
