/* fuzz_sorted_file.c: fuzzes the decoders of sorted files. The input is tried as a description, and
 * as a block at each depth of a file. The blocks above it are built with the right checksums,
 * because a fuzzer cannot guess them. */
#include "base/codec/crc32c.h"
#include "storage/lsm/sorted_block.h"
#include "tests/unit/storage/lsm/file_world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_description(struct file_world *world, struct slice bytes) {
    struct sorted_file file;
    if (sorted_file_open(bytes, world->disk.source, &file) != STATUS_OK) return;
    struct buffer again = buffer_of(&world->arena);
    sorted_file_encode(&file, &again);
    CHECK(slice_equal(buffer_slice(&again), bytes));
    CHECK(sorted_file_space(&file, full_key_space(file.last_key)).plain_bytes <= file.plain_bytes);
    sorted_file_close(&file, world->disk.source);
}

/* Gives the file a new root, which refers to the old one as its child and as its filter. */
static void add_parent(struct file_world *world, struct sorted_file *file) {
    struct buffer references = buffer_of(&world->arena);
    block_reference_append(&references, &file->root);
    block_reference_append(&references, &file->root);
    struct block_builder parent = block_builder_of(&world->arena);
    block_builder_add(&parent, &(struct file_entry){.full_key = file->last_key,
                                                    .version.value = buffer_slice(&references)});
    file->root =
        sorted_block_pack(buffer_slice(&parent.bytes), 1, BLOCK_TRY_LZ4, &world->contents[0]);
    file->root.offset = file->size;
    file->size += file->root.stored_size;
}

static void try_file(struct file_world *world) {
    const enum status verified = world_verify(world, 0);
    struct lsm_history history;
    enum status status = world_get(world, (struct lsm_key){0, SLICE_LITERAL("a"), 1}, 0, &history);
    if (verified == STATUS_OK) CHECK(status != STATUS_DAMAGED);
    for (int direction = 0; direction < 2; direction++) {
        struct world_scan scan = {.range = {.upper.side = LSM_AFTER_PREFIX,
                                            .is_backward = direction == 1,
                                            .is_long = true}};
        while ((status = world_scan_next(world, &scan, &history)) == STATUS_OK)
            CHECK(history.version_count > 0);
        if (verified == STATUS_OK) CHECK(status == STATUS_END);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size < 3) return 0;
    struct file_world *world = world_open(64, MIB);
    try_description(world, slice_of(data, size));
    const struct slice stored = slice_of(data + 2, size - 2);
    world->contents[0] = buffer_of(&world->arena);
    buffer_append(&world->contents[0], stored);
    struct sorted_file *file = &world->files[0];
    *file = (struct sorted_file){.size = stored.size,
                                 .entry_count = data[0],
                                 .first_key = SLICE_LITERAL("\0\0\0\0\0\0\0\0"),
                                 .last_key = SLICE_LITERAL("\0\0\0\0\0\0\0\1"),
                                 .root = {.stored_size = (uint32_t)stored.size,
                                          .plain_size = (uint32_t)stored.size + data[1],
                                          .entry_count = data[0],
                                          .checksum = crc32c(0, stored)}};
    world->runs[world->view.run_count++] = (struct sorted_run){&file, 1};
    for (int depth = 0; depth < DEPTH_COUNT; depth++) {
        try_file(world);
        add_parent(world, file);
    }
    world_close(world);
    return 0;
}
