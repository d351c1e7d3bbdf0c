/* sql/exec/join_spill.c: the partitions of a Grace hash join. hash_spill.c has the source.
 *
 * A split divides both sides by the same four bits of the hash, so matching rows stay together.
 *
 *   (JOIN-SPILL-1) The deepest partitions are joined first, so at most 32 files for each level are
 *       open. The sides are split one after the other, so at most 16 files have a write buffer.
 *   (JOIN-SPILL-2) An automatic index gets one outer row at a time, so its outer side cannot be
 *       partitioned. Its inner partitions are concatenated into one file instead, and a trie over
 *       the bits of the hash tells where each of them lies.
 */
#include "sql/exec/join_spill.h"

#define WAITING_MAX (PARTITION_COUNT * PARTITION_LEVEL_MAX)
/* A range of a clustered file is split if it exceeds both this size and this fraction of the file.
 * The fraction bounds the memory of the directory. */
#define RANGE_BYTES   (32 * KIB)
#define RANGE_DIVISOR 8192

struct join_directory {
    struct join_directory *children; /* PARTITION_COUNT of them, or NULL in a leaf */
    uint64_t from, to;               /* a leaf's range of the file */
};

/* Moves the rows of `from` to the file `to`, or to spill->writer if `to` is NULL. */
static enum status rows_move(struct join_spill *spill, struct execution *execution,
                             struct spill *from, struct spill *to) {
    struct spill_reader reader;
    struct packed_row *row;
    enum status status;
    arena_reset(spill->read_arena);
    spill_reader_open(&reader, from, spill->read_arena);
    while ((status = spill_read(execution, &reader, &row)) == STATUS_OK) {
        status = to != NULL ? spill_add(execution, to, row)
                            : partitions_add(&spill->writer, execution, row);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    spill_close(execution, from);
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status inner_split(struct join_spill *spill, struct execution *execution,
                               struct join_partition partition, struct spill **parts_out) {
    spill->writer.level = partition.level;
    enum status status = rows_move(spill, execution, partition.inner, NULL);
    return status == STATUS_OK ? partitions_take(&spill->writer, execution, parts_out) : status;
}

static void partition_close(struct join_partition partition, struct execution *execution) {
    if (partition.inner != NULL) spill_close(execution, partition.inner);
    if (partition.outer != NULL) spill_close(execution, partition.outer);
}

enum status join_spill_begin_split(struct join_spill *spill, struct execution *execution) {
    if (spill->waiting == NULL)
        spill->waiting = arena_array(execution->arena, struct join_partition, WAITING_MAX);
    return inner_split(spill, execution, spill->current, spill->inner_parts);
}

bool join_spill_may_match(const struct join_spill *spill, uint64_t hash) {
    return spill->inner_parts[partitions_index(hash, spill->current.level)] != NULL;
}

enum status join_spill_end_split(struct join_spill *spill, struct execution *execution) {
    struct spill *outer_parts[PARTITION_COUNT];
    enum status status = partitions_take(&spill->writer, execution, outer_parts);
    if (status != STATUS_OK) return status;
    CHECK(spill->waiting_count + PARTITION_COUNT <= WAITING_MAX); /* JOIN-SPILL-1 */
    for (uint32_t i = 0; i < PARTITION_COUNT; i++) {
        const struct join_partition part = {spill->inner_parts[i], outer_parts[i],
                                            spill->current.level + 1};
        if (part.outer == NULL)
            partition_close(part, execution);
        else
            spill->waiting[spill->waiting_count++] = part;
    }
    return STATUS_OK;
}

bool join_spill_next(struct join_spill *spill, struct execution *execution) {
    if (spill->waiting_count == 0) return false;
    partition_close(spill->current, execution);
    spill->current = spill->waiting[--spill->waiting_count];
    return true;
}

void join_spill_close(struct join_spill *spill, struct execution *execution) {
    while (join_spill_next(spill, execution)) continue;
    partition_close(spill->current, execution);
    if (spill->writer.write_arena != NULL) arena_close(spill->writer.write_arena);
    arena_close(spill->read_arena);
}

/* ---- the clustered file of an automatic index (JOIN-SPILL-2) ---- */

/* Appends a partition to the clustered file. The recursion ends at PARTITION_LEVEL_MAX. */
static enum status cluster_add(struct join_spill *spill, struct execution *execution,
                               struct join_partition partition, uint64_t range_bytes,
                               struct join_directory *entry_out) {
    struct spill *clustered = spill->current.inner, *parts[PARTITION_COUNT];
    *entry_out = (struct join_directory){0};
    if (partition.inner == NULL) return STATUS_OK;
    if (partition.inner->size <= range_bytes || partition.inner->row_count == 1 ||
        partition.level == PARTITION_LEVEL_MAX) {
        entry_out->from = clustered->size + clustered->used;
        entry_out->to = entry_out->from + partition.inner->size;
        return rows_move(spill, execution, partition.inner, clustered);
    }
    entry_out->children = arena_array(execution->arena, struct join_directory, PARTITION_COUNT);
    enum status status = inner_split(spill, execution, partition, parts);
    for (uint32_t i = 0; i < PARTITION_COUNT && status == STATUS_OK; i++) {
        const struct join_partition part = {.inner = parts[i], .level = partition.level + 1};
        status = cluster_add(spill, execution, part, range_bytes, &entry_out->children[i]);
    }
    return status;
}

enum status join_spill_cluster(struct join_spill *spill, struct execution *execution) {
    const struct join_partition all = spill->current;
    const uint64_t range_bytes = MAX(all.inner->size / RANGE_DIVISOR, RANGE_BYTES);
    spill->directory = arena_new(execution->arena, struct join_directory);
    enum status status = spill_open(execution, execution->arena, &spill->current.inner);
    if (status == STATUS_OK)
        status = cluster_add(spill, execution, all, range_bytes, spill->directory);
    return status == STATUS_OK ? spill_flush(execution, spill->current.inner) : status;
}

void join_spill_seek(const struct join_spill *spill, uint64_t hash, struct spill_reader *reader) {
    const struct join_directory *entry = spill->directory;
    for (uint32_t level = 0; entry->children != NULL; level++)
        entry = &entry->children[partitions_index(hash, level)];
    spill_reader_seek(reader, entry->from, entry->to);
}
