/* file_writer.c: cuts a stream of entries into blocks and sections.
 *
 * A block ends only when the next entry arrives, because its separator and the flags of its last
 * entry depend on that entry. Only the root grows with the file.
 */
#include "storage/lsm/file_writer.h"

#include "row/table/expiry.h"
#include "storage/lsm/filter_page.h"
#include "wire/disk_task.h"

/* One write has about this many blocks. */
#define WRITE_BLOCK_COUNT 64
/* A failed compression costs more than all other work on a block. Each failure in a row therefore
 * doubles the number of data blocks that are not tried, up to this many. */
#define UNTRIED_COUNT_MAX 32
/* An entry with a longer key is repeated only if that is small against its value. */
#define REPEATED_KEY_BYTES 128

struct file_writer {
    struct task_disk *disk;
    uint32_t block_bytes;
    struct sorted_file file;
    struct listed_space listed[SORTED_FILE_LISTED_MAX], space;
    struct block_builder data, index, root;
    struct buffer hashes; /* The hashes of the filter prefixes in this section. */
    struct buffer first_key, last_key;
    struct buffer unwritten, scratch;
    uint32_t untried_left, untried_next;
    bool summarizes;
    struct row_summary key_rows, block_rows, section_rows;
    bool is_repeated; /* SORTED-BLOCK-2 applies to the open data block. */
    struct file_entry repeated;
    uint8_t head[LSM_HEAD_BYTES];
};

struct file_writer *file_writer_open(struct task_disk *disk, uint32_t block_bytes,
                                     struct arena *arena) {
    CHECK(block_bytes > 0);
    struct file_writer *writer = arena_new(arena, struct file_writer);
    writer->disk = disk;
    writer->block_bytes = block_bytes;
    writer->data = writer->index = writer->root = block_builder_of(arena);
    writer->hashes = writer->first_key = writer->last_key = buffer_of(arena);
    writer->unwritten = writer->scratch = buffer_of(arena);
    return writer;
}

void file_writer_summarize(struct file_writer *writer) { writer->summarizes = true; }

struct sorted_file *file_writer_begin(struct file_writer *writer, uint64_t number) {
    writer->file = (struct sorted_file){
        .number = number, .timestamp_min = UINT64_MAX, .listed = writer->listed};
    writer->first_key.size = 0;
    return &writer->file;
}

static struct disk_file disk_file_of(const struct file_writer *writer) {
    return (struct disk_file){DISK_SORTED, writer->file.number};
}

static enum status write_out(struct file_writer *writer) {
    const struct slice bytes = buffer_slice(&writer->unwritten);
    struct sorted_file *file = &writer->file;
    file->fingerprint = hash_pair(file->fingerprint, hash_bytes(bytes));
    writer->unwritten.size = 0;
    return writer->disk->write(writer->disk, disk_file_of(writer), file->size - bytes.size, bytes);
}

static struct block_reference put_bytes(struct file_writer *writer, struct slice plain,
                                        uint32_t entry_count, enum block_packing packing) {
    struct block_reference reference =
        sorted_block_pack(plain, entry_count, packing, &writer->unwritten);
    reference.offset = writer->file.size;
    writer->file.size += reference.stored_size;
    return reference;
}

static struct block_reference put_block(struct file_writer *writer, struct block_builder *builder,
                                        enum block_packing packing) {
    const struct block_reference reference =
        put_bytes(writer, buffer_slice(&builder->bytes), builder->count, packing);
    block_builder_clear(builder);
    return reference;
}

static struct block_reference put_data(struct file_writer *writer) {
    if (writer->untried_left > 0) {
        writer->untried_left--;
        return put_block(writer, &writer->data, BLOCK_PLAIN);
    }
    const struct block_reference data = put_block(writer, &writer->data, BLOCK_TRY_LZ4);
    if (data.stored_size < data.plain_size) {
        writer->untried_next = 0;
    } else {
        writer->untried_left = writer->untried_next;
        writer->untried_next = MIN(2 * writer->untried_next + 1, UNTRIED_COUNT_MAX);
    }
    return data;
}

static size_t filter_bytes(const struct file_writer *writer) {
    return filter_page_bytes(writer->hashes.size / sizeof(uint64_t));
}

static struct block_reference put_filter(struct file_writer *writer) {
    const size_t size = filter_bytes(writer);
    writer->scratch.size = 0;
    buffer_reserve(&writer->scratch, size);
    uint8_t *page = memset(writer->scratch.data, 0, size);
    for (size_t at = 0; at < writer->hashes.size; at += sizeof(uint64_t))
        filter_page_add(page, size, load_le64(writer->hashes.data + at));
    writer->hashes.size = 0;
    return put_bytes(writer, slice_of(page, size), 0, BLOCK_PLAIN);
}

static struct row_summary summary_of(const struct lsm_version *version) {
    /* A tombstone with the lowest timestamp erases a history (LSM-ENTRY-2). No log record has it,
     * and it may stand for a deletion of any age. */
    const bool erases = version->is_tombstone && version->timestamp <= 1;
    return (struct row_summary){erases ? 0 : version->position, version->position,
                                version->is_tombstone};
}

static void summary_add(struct row_summary *sum, const struct row_summary *part) {
    if (part->position_max == 0) return; /* These are entries of secondary indexes. */
    if (sum->position_max == 0 || part->position_min < sum->position_min)
        sum->position_min = part->position_min;
    sum->position_max = MAX(sum->position_max, part->position_max);
    sum->has_tombstones |= part->has_tombstones;
}

/* Clears the summary for the next child. */
static void add_child(struct block_builder *parent, struct slice separator,
                      const struct buffer *references, struct row_summary *rows) {
    const struct file_entry entry = {.full_key = separator,
                                     .version = {rows->position_min, rows->position_max,
                                                 buffer_slice(references), rows->has_tombstones}};
    block_builder_add(parent, &entry);
    *rows = (struct row_summary){0};
}

static void end_block(struct file_writer *writer, struct slice separator) {
    const struct block_reference data = put_data(writer);
    writer->scratch.size = 0;
    block_reference_append(&writer->scratch, &data);
    summary_add(&writer->section_rows, &writer->block_rows);
    if (!writer->is_repeated) {
        add_child(&writer->index, separator, &writer->scratch, &writer->block_rows);
        return;
    }
    writer->block_rows = (struct row_summary){0}; /* The entry is its own summary. */
    buffer_append(&writer->scratch, slice_of(writer->head, LSM_HEAD_BYTES));
    writer->repeated.full_key = separator;
    writer->repeated.version.value = buffer_slice(&writer->scratch);
    block_builder_add(&writer->index, &writer->repeated);
}

static void note_repeated(struct file_writer *writer, const struct file_entry *entry) {
    const struct slice value = entry->version.value;
    writer->is_repeated = writer->data.count == 0 && writer->summarizes && !entry->has_newer &&
                          value.size >= LSM_HEAD_BYTES &&
                          entry->full_key.size <= MAX(value.size / 8, (size_t)REPEATED_KEY_BYTES);
    if (!writer->is_repeated) return;
    writer->repeated = *entry;
    memcpy(writer->head, value.data, LSM_HEAD_BYTES);
}

static void end_section(struct file_writer *writer, struct slice separator) {
    const struct block_reference filter = put_filter(writer);
    const struct block_reference index = put_block(writer, &writer->index, BLOCK_TRY_LZ4);
    writer->scratch.size = 0;
    block_reference_append(&writer->scratch, &index);
    block_reference_append(&writer->scratch, &filter);
    summary_add(&writer->file.rows, &writer->section_rows);
    add_child(&writer->root, separator, &writer->scratch, &writer->section_rows);
}

static bool section_is_full(const struct file_writer *writer) {
    /* Without a least fan-out, long separators would make the root as large as the data. */
    const uint32_t count_min = 2 + writer->block_bytes / 512;
    return filter_bytes(writer) > writer->block_bytes ||
           (writer->index.bytes.size >= writer->block_bytes && writer->index.count >= count_min);
}

/* Returns a short key that is at least `last`, and below `next` unless the two are equal. */
static struct slice separator_between(struct slice last, struct slice next) {
    const size_t size = full_key_shared(last, next) + 1;
    const bool is_shorter = size > FULL_KEY_SPACE_BYTES && size < MIN(last.size, next.size);
    return is_shorter ? slice_part(next, 0, size) : last;
}

/* Counts the key space that has ended, and lists it if it is among the largest. */
static void end_space(struct file_writer *writer) {
    struct sorted_file *file = &writer->file;
    file->space_count++;
    if (file->listed_count < SORTED_FILE_LISTED_MAX) {
        writer->listed[file->listed_count++] = writer->space;
    } else {
        struct listed_space *least = &writer->listed[0];
        for (uint32_t i = 1; i < SORTED_FILE_LISTED_MAX; i++)
            if (writer->listed[i].plain_bytes < least->plain_bytes) least = &writer->listed[i];
        if (least->plain_bytes < writer->space.plain_bytes) *least = writer->space;
    }
    writer->space = (struct listed_space){0};
    writer->untried_left = writer->untried_next = 0;
}

static void note_key(struct file_writer *writer, const struct file_entry *entry) {
    const struct slice key = entry->full_key;
    if (writer->file.key_count++ == 0)
        buffer_append(&writer->first_key, key);
    else if (full_key_space(key) != writer->space.space)
        end_space(writer);
    writer->space.space = full_key_space(key);
    if (writer->summarizes) writer->key_rows = summary_of(&entry->version);
    writer->last_key.size = 0;
    buffer_append(&writer->last_key, key);

    struct buffer *hashes = &writer->hashes;
    const uint64_t hash = hash_bytes(slice_part(key, 0, FULL_KEY_SPACE_BYTES + entry->prefix_size));
    if (hashes->size == 0 || load_le64(hashes->data + hashes->size - sizeof hash) != hash)
        buffer_append_le64(hashes, hash);
}

static void note_version(struct file_writer *writer, const struct lsm_version *version,
                         size_t plain_bytes) {
    struct sorted_file *file = &writer->file;
    summary_add(&writer->block_rows, &writer->key_rows); /* in each of its blocks (LSM-HOLE-1) */
    file->entry_count++;
    file->tombstone_count += version->is_tombstone;
    file->timestamp_min = MIN(file->timestamp_min, version->timestamp);
    if (version->timestamp < LSM_TIMESTAMP_PENDING)
        file->timestamp_max = MAX(file->timestamp_max, version->timestamp);
    file->plain_bytes += plain_bytes;
    writer->space.plain_bytes += plain_bytes;
    writer->space.entry_count++;
    writer->space.tombstone_count += version->is_tombstone;
}

enum status file_writer_add(struct file_writer *writer, const struct file_entry *entry) {
    struct block_builder *data = &writer->data;
    if (entry->has_newer) block_builder_mark_older(data);
    /* This also gives a large value a block of its own. */
    if (data->count > 0 && data->bytes.size + entry->version.value.size >= writer->block_bytes) {
        const struct slice last = buffer_slice(&writer->last_key);
        const struct slice separator =
            writer->is_repeated ? last : separator_between(last, entry->full_key);
        end_block(writer, separator);
        if (writer->is_repeated && entry->has_newer) block_builder_mark_older(&writer->index);
        if (section_is_full(writer)) end_section(writer, separator);
    }
    if (!entry->has_newer)
        note_key(writer, entry);
    else if (entry->version.timestamp >= LSM_TIMESTAMP_PENDING)
        writer->file.key_count++; /* The sweep must not take the version for garbage. */
    const size_t size_before = data->bytes.size;
    note_repeated(writer, entry);
    block_builder_add(data, entry);
    note_version(writer, &entry->version, data->bytes.size - size_before);
    const bool is_due = writer->unwritten.size >= (size_t)writer->block_bytes * WRITE_BLOCK_COUNT;
    return is_due ? write_out(writer) : STATUS_OK;
}

void file_writer_note_expiry(struct file_writer *writer, struct lsm_expiry expiry) {
    struct lsm_expiry *earliest = &writer->space.expiry;
    if (!expiry_is_before(earliest->value, expiry.value)) *earliest = expiry;
}

enum status file_writer_finish(struct file_writer *writer, struct buffer *descriptions) {
    struct sorted_file *file = &writer->file;
    file->first_key = buffer_slice(&writer->first_key);
    file->last_key = buffer_slice(&writer->last_key);
    end_space(writer);
    end_block(writer, file->last_key);
    end_section(writer, file->last_key);
    file->root = put_block(writer, &writer->root, BLOCK_TRY_LZ4);
    enum status status = write_out(writer);
    if (status != STATUS_OK) return status;
    writer->scratch.size = 0;
    sorted_file_encode(file, &writer->scratch);
    buffer_append_sized(descriptions, buffer_slice(&writer->scratch));
    return writer->disk->publish(writer->disk, disk_file_of(writer));
}
