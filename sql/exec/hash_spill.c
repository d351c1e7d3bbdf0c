/* sql/exec/hash_spill.c: recursive hash partitioning for grouping, set operations and joins.
 *
 * Keys that arrived while there was memory stay in the operator's hash table. A row with any other
 * key goes to one of 16 files, chosen by four bits of its hash, so all rows of a key are in the
 * same file. When the input ends, each file becomes an input in turn, and the next four bits split
 * it again if necessary.
 *
 *     input --> known keys: in memory
 *           \-> others: file 0 .. 15, by the hash bits of level 0
 *                       --> later, for each file: known keys, or files by the bits of level 1 ..
 *
 * This is the partitioning of the Grace hash join (Kitsuregawa, Tanaka and Moto-oka, "Application
 * of Hash to Data Base Machine and Its Architecture", New Generation Computing 1983), with a part
 * kept in memory as in hybrid hashing (DeWitt et al., "Implementation Techniques for Main Memory
 * Database Systems", SIGMOD 1984).
 *
 *   (HASH-SPILL-1) Only one set of 16 files is written at a time, so their write buffers can be
 *       freed when the current input ends.
 *   (HASH-SPILL-2) The deepest files are processed first, so at most 16 files per level are open.
 *   (HASH-SPILL-3) Once a row has been spilled, no new key of the same input enters memory, even if
 *       other operators free some. Otherwise a key could be both in memory and in a file.
 */
#include "sql/exec/spill.h"

bool partitions_has_room(const struct partitions *parts, const struct execution *execution,
                         const struct arena *arena) {
    /* Once a row has been spilled, all new keys are. Otherwise a key could be both in memory and in
     * a file (HASH-SPILL-3). */
    if (parts->added_count > 0) return false;
    return parts->level == PARTITION_LEVEL_MAX || !exec_is_full(execution, arena);
}

/* The hash is mixed first, because the hashes of values may differ in only a few bits. */
uint32_t partitions_index(uint64_t hash, uint32_t level) {
    uint64_t spread = (hash ^ hash >> 29) * UINT64_C(0x9e3779b97f4a7c15);
    return (uint32_t)(spread >> (60 - 4 * level)) & (PARTITION_COUNT - 1);
}

enum status partitions_add(struct partitions *parts, struct execution *execution,
                           const struct packed_row *row) {
    CHECK(parts->level < PARTITION_LEVEL_MAX);
    parts->added_count++;
    if (parts->write_arena == NULL) {
        parts->write_arena = exec_arena_open(execution);
        parts->read_arena = exec_arena_open(execution);
    }
    struct spill **spill = &parts->open[partitions_index(row->tag, parts->level)];
    if (*spill == NULL) {
        enum status status = spill_open(execution, parts->write_arena, spill);
        if (status != STATUS_OK) return status;
    }
    return spill_add(execution, *spill, row);
}

enum status partitions_add_slots(struct partitions *parts, struct execution *execution,
                                 const struct plan_node *node, uint64_t hash) {
    struct arena *arena = execution->eval->arena;
    const struct arena_mark mark = arena_mark(arena);
    struct value *values = arena_array(arena, struct value, node->slot_count);
    for (uint32_t i = 0; i < node->slot_count; i++) values[i] = execution->slots[node->slots[i]];
    enum status status = partitions_add(parts, execution,
                                        row_pack(execution, arena, values, node->slot_count, hash));
    arena_release(arena, &mark);
    return status;
}

enum status partitions_read_slots(struct partitions *parts, struct execution *execution,
                                  const struct plan_node *node) {
    struct packed_row *row;
    enum status status = partitions_read(parts, execution, &row);
    if (status != STATUS_OK) return status;
    parts->tag = row->tag;
    for (uint32_t i = 0; i < node->slot_count; i++)
        execution->slots[node->slots[i]] = row->values[i];
    return status;
}

/* Pushes a finished file on the stack of files that wait to be read. So the files that were split
 * most often are read first, which bounds the number of open files (HASH-SPILL-2). */
static void part_wait(struct partitions *parts, struct execution *execution, struct spill *spill) {
    struct partition *part = parts->free;
    if (part != NULL)
        parts->free = part->next;
    else
        part = arena_new(execution->arena, struct partition);
    *part = (struct partition){spill, parts->level + 1, parts->waiting};
    parts->waiting = part;
}

enum status partitions_take(struct partitions *parts, struct execution *execution,
                            struct spill **files_out) {
    for (uint32_t i = 0; i < PARTITION_COUNT; i++) {
        files_out[i] = parts->open[i];
        if (parts->open[i] == NULL) continue;
        enum status status = spill_flush(execution, parts->open[i]);
        if (status != STATUS_OK) return status;
        parts->open[i] = NULL;
    }
    parts->added_count = 0;
    if (parts->write_arena != NULL) arena_reset(parts->write_arena); /* HASH-SPILL-1 */
    return STATUS_OK;
}

enum status partitions_next(struct partitions *parts, struct execution *execution) {
    struct spill *files[PARTITION_COUNT];
    if (parts->write_arena == NULL) return STATUS_END;
    enum status status = partitions_take(parts, execution, files);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < PARTITION_COUNT; i++)
        if (files[i] != NULL) part_wait(parts, execution, files[i]);
    if (parts->reading != NULL) spill_close(execution, parts->reading);
    parts->reading = NULL;
    arena_reset(parts->read_arena);
    struct partition *part = parts->waiting;
    if (part == NULL) return STATUS_END;
    parts->waiting = part->next;
    parts->level = part->level;
    parts->reading = part->spill;
    part->next = parts->free;
    parts->free = part;
    spill_reader_open(&parts->reader, parts->reading, parts->read_arena);
    return STATUS_OK;
}

void partitions_reset(struct partitions *parts, struct execution *execution) {
    if (parts->write_arena == NULL) return;
    for (uint32_t i = 0; i < PARTITION_COUNT; i++) {
        if (parts->open[i] != NULL) spill_close(execution, parts->open[i]);
        parts->open[i] = NULL;
    }
    if (parts->reading != NULL) spill_close(execution, parts->reading);
    parts->reading = NULL;
    parts->level = 0;
    parts->added_count = 0;
    for (struct partition *part; (part = parts->waiting) != NULL;) {
        parts->waiting = part->next;
        spill_close(execution, part->spill);
        part->next = parts->free;
        parts->free = part;
    }
}
