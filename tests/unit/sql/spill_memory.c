/* spill_memory.c: implements the spill files of base/spill_files.h in memory. */
#include "tests/unit/sql/spill_memory.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"

struct spill_file {
    uint8_t *data;
    size_t size, capacity;
};

static enum status file_open(struct spill_files *files, struct spill_file **file_out) {
    struct spill_memory *memory = CONTAINER_OF(files, struct spill_memory, files);
    memory->open_count++;
    memory->open_count_max = MAX(memory->open_count_max, memory->open_count);
    *file_out = calloc(1, sizeof **file_out);
    CHECK(*file_out != NULL);
    return STATUS_OK;
}

static bool is_cancelled(struct spill_memory *memory) {
    return memory->cancel_period != 0 && ++memory->call_count % memory->cancel_period == 0;
}

static enum status file_write(struct spill_files *files, struct spill_file *file,
                              const struct spill_piece *pieces, uint32_t count) {
    struct spill_memory *memory = CONTAINER_OF(files, struct spill_memory, files);
    const uint64_t size = spill_size_after(file->size, pieces, count);
    size_t bytes = 0;
    for (uint32_t i = 0; i < count; i++) bytes += pieces[i].bytes.size;
    CHECK(bytes > 0 && bytes <= SPILL_PIECE_BYTES_MAX && count <= SPILL_PIECES_MAX);
    if (is_cancelled(memory)) return STATUS_CANCELLED;
    memory->bytes_written += bytes;
    if (size > file->size && memory->bytes_max != 0 && memory->bytes_written > memory->bytes_max)
        return STATUS_FULL;
    if (size > file->capacity) {
        file->capacity = 2 * size;
        file->data = realloc(file->data, file->capacity);
        CHECK(file->data != NULL);
    }
    for (uint32_t i = 0; i < count; i++)
        memcpy(file->data + pieces[i].offset, pieces[i].bytes.data, pieces[i].bytes.size);
    file->size = size;
    return STATUS_OK;
}

static enum status file_read(struct spill_files *files, struct spill_file *file, uint64_t offset,
                             uint8_t *to, size_t size) {
    struct spill_memory *memory = CONTAINER_OF(files, struct spill_memory, files);
    if (is_cancelled(memory)) return STATUS_CANCELLED;
    memory->bytes_read += size;
    CHECK(size <= SPILL_PIECE_BYTES_MAX && offset + size <= file->size);
    memcpy(to, file->data + offset, size);
    return STATUS_OK;
}

static void file_close(struct spill_files *files, struct spill_file *file) {
    struct spill_memory *memory = CONTAINER_OF(files, struct spill_memory, files);
    CHECK(memory->open_count > 0);
    memory->open_count--;
    free(file->data);
    free(file);
}

void spill_memory_open(struct spill_memory *memory) {
    *memory =
        (struct spill_memory){.files = {file_open, file_write, file_read, file_close, NULL, 0}};
}
