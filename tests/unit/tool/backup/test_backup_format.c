/* test_backup_format.c: the manifest and the definitions of a backup, whose bytes are untrusted. */
#include <criterion/criterion.h>

#include "base/format_level.h"
#include "io/memory.h"
#include "tool/backup/definitions.h"
#include "wire/bucket_set.h"

static struct heap heap;
static struct arena arena;

static void set_up(void) {
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
}

static void tear_down(void) {
    arena_close(&arena);
    heap_close(&heap);
}

TestSuite(backup_format, .init = set_up, .fini = tear_down);

static struct slice some_manifest(void) {
    struct backup_file files[] = {{0, 7, {1, 2}, {3, 4, 5}}, {1, 8, {6, 7}, {8, 9, 10}}};
    struct backup_task task = {1, BUCKETS_ALL, SLICE_LITERAL("key")};
    const struct manifest manifest = {.format_level = FORMAT_LEVEL,
                                      .snapshot = 99,
                                      .gtid_set = SLICE_LITERAL("gtids"),
                                      .table_count = 3,
                                      .table_next = 2,
                                      .file_count = 2,
                                      .task_count = 1,
                                      .files = files,
                                      .tasks = &task};
    return manifest_encode(&manifest, &arena);
}

Test(backup_format, a_truncated_manifest_is_refused) {
    const struct slice bytes = some_manifest();
    struct manifest manifest;
    for (size_t size = 0; size < bytes.size; size++)
        cr_assert_neq(manifest_decode(slice_part(bytes, 0, size), &arena, &manifest), STATUS_OK);
    cr_assert_eq(manifest_decode(bytes, &arena, &manifest), STATUS_OK);
    cr_assert(slice_equal(manifest_encode(&manifest, &arena), bytes));
}

Test(backup_format, a_manifest_of_another_format_level_is_refused) {
    for (uint32_t level = FORMAT_LEVEL - 1; level <= FORMAT_LEVEL_ARTIFICIAL; level++) {
        const bool is_read = level >= FORMAT_LEVEL && level < FORMAT_LEVEL_ARTIFICIAL;
        struct manifest manifest = {.format_level = level};
        const struct slice bytes = manifest_encode(&manifest, &arena);
        cr_assert_eq(manifest_decode(bytes, &arena, &manifest),
                     is_read ? STATUS_OK : STATUS_UNSUPPORTED);
    }
}

Test(backup_format, a_forged_manifest_names_no_table_that_it_lacks) {
    const struct slice bytes = some_manifest();
    for (size_t bit = 0; bit < 8 * bytes.size; bit++) {
        uint8_t *forged = memcpy(arena_alloc(&arena, bytes.size), bytes.data, bytes.size);
        forged[bit / 8] ^= (uint8_t)(1 << bit % 8);
        struct manifest manifest;
        if (manifest_decode(slice_of(forged, bytes.size), &arena, &manifest) != STATUS_OK) continue;
        for (uint32_t i = 0; i < manifest.file_count; i++)
            cr_assert_lt(manifest.files[i].table, manifest.table_count);
        for (uint32_t i = 0; i < manifest.task_count; i++)
            cr_assert_lt(manifest.tasks[i].table, manifest.table_count);
    }
}

static void item_add(struct buffer *out, enum backup_item_kind kind, struct slice bytes) {
    buffer_append(out,
                  backup_item_encode(&(struct backup_item){.kind = kind, .bytes = bytes}, &arena));
}

static void buckets_add(struct buffer *out, uint32_t first, uint32_t end) {
    struct bucket_set set = {0};
    for (uint32_t bucket = first; bucket < end; bucket++) bucket_set_add(&set, bucket);
    item_add(out, ITEM_BUCKETS, bucket_set_encode(&arena, &set));
}

static enum status decode_with(uint32_t second_first, enum backup_item_kind kind) {
    struct buffer out = buffer_of(&arena);
    struct definitions definitions;
    buckets_add(&out, 0, 100);
    buckets_add(&out, second_first, BUCKET_COUNT);
    item_add(&out, kind, SLICE_EMPTY);
    return definitions_decode(buffer_slice(&out), &arena, &definitions);
}

Test(backup_format, the_sets_of_buckets_must_have_each_bucket_once) {
    cr_assert_eq(decode_with(100, ITEM_VIEW), STATUS_OK);
    cr_assert_eq(decode_with(99, ITEM_VIEW), STATUS_CORRUPT);
    cr_assert_eq(decode_with(101, ITEM_VIEW), STATUS_CORRUPT);
}

Test(backup_format, an_item_of_an_unknown_kind_is_refused) {
    cr_assert_eq(decode_with(100, ITEM_VARIABLE + 1), STATUS_CORRUPT);
}
