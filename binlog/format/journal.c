/* journal.c: encodes and decodes the journal of an applied batch. journal.h has the format. */
#include "binlog/format/journal.h"

#include "base/limits.h"

#define WRITES_BYTES_MAX (8 * MIB)
static_assert(2 * WRITES_BYTES_MAX < MESSAGE_BYTES_MAX, "a journal travels in one message");

void binlog_origin_encode(const struct binlog_origin *origin, struct buffer *out) {
    buffer_append(out, slice_of(origin->gtid.source.uuid, GTID_UUID_BYTES));
    buffer_append_sized(out, gtid_tag(&origin->gtid.source));
    buffer_append_varint(out, origin->gtid.number);
    buffer_append_varint(out, origin->server_id);
    buffer_append_varint(out, origin->commit_us);
    buffer_append_byte(out, origin->precedes_rows);
}

struct binlog_origin binlog_origin_decode(struct reader *reader) {
    struct binlog_origin origin = {0};
    const struct slice uuid = reader_take(reader, GTID_UUID_BYTES);
    if (uuid.size > 0) origin.gtid.source = gtid_source_of(uuid.data);
    if (!gtid_set_tag(&origin.gtid.source, reader_slice(reader))) reader_fail(reader);
    origin.gtid.number = reader_varint(reader);
    origin.server_id = (uint32_t)reader_varint(reader);
    origin.commit_us = reader_varint(reader);
    origin.precedes_rows = reader_u8(reader) != 0;
    if (origin.gtid.number > GTID_NUMBER_MAX) reader_fail(reader);
    return origin;
}

/* ---- writing ---- */

void journal_add_step(struct binlog_journal *journal, const struct journal_step *step) {
    binlog_origin_encode(&step->origin, &journal->steps);
    buffer_append_sized(&journal->steps, step->session_state);
    buffer_append_sized(&journal->steps, step->branch);
    journal->step_count++;
}

void journal_add_write(struct binlog_journal *journal, uint32_t table_id, struct slice before,
                       struct slice after) {
    struct buffer *out = &journal->writes;
    if (out->size + before.size + after.size > WRITES_BYTES_MAX) journal->has_all_writes = false;
    if (!journal->has_all_writes) return;
    buffer_append_varint(out, journal->writing_step);
    buffer_append_varint(out, table_id);
    buffer_append_sized(out, before);
    buffer_append_sized(out, after);
}

struct slice journal_encode(const struct binlog_journal *journal) {
    struct buffer out = buffer_of(journal->steps.arena);
    if (journal->step_count == 0) return SLICE_EMPTY;
    buffer_append_varint(&out, journal->step_count);
    buffer_append(&out, buffer_slice(&journal->steps));
    if (journal->has_all_writes && journal->step_count > 1) /* JOURNAL-1 */
        buffer_append(&out, buffer_slice(&journal->writes));
    return buffer_slice(&out);
}

/* ---- reading ---- */

static struct journal_write write_decode(struct reader *reader) {
    struct journal_write write = {.step = (uint32_t)reader_varint(reader)};
    write.table_id = (uint32_t)reader_varint(reader);
    write.before = reader_slice(reader);
    write.after = reader_slice(reader);
    return write;
}

/* The applier writes table by table, so a counting sort restores the order of the steps. */
static enum status writes_decode(struct reader writes, struct arena *arena,
                                 struct decoded_journal *journal) {
    uint32_t *places = arena_array(arena, uint32_t, journal->step_count + 1);
    for (struct reader reader = writes; reader_left(&reader) > 0; journal->write_count++) {
        const struct journal_write write = write_decode(&reader);
        if (reader.failed || write.step >= journal->step_count) return STATUS_CORRUPT;
        places[write.step + 1]++;
    }
    for (uint32_t i = 0; i < journal->step_count; i++) places[i + 1] += places[i];
    journal->writes = arena_array(arena, struct journal_write, journal->write_count);
    while (reader_left(&writes) > 0) {
        const struct journal_write write = write_decode(&writes);
        journal->writes[places[write.step]++] = write;
    }
    return STATUS_OK;
}

enum status journal_decode(struct slice bytes, struct arena *arena,
                           struct decoded_journal *journal_out) {
    struct reader reader = reader_of(bytes);
    const uint64_t count = reader_varint(&reader);
    if (count == 0 || count > bytes.size / GTID_UUID_BYTES) return STATUS_CORRUPT;
    *journal_out = (struct decoded_journal){.steps = arena_array(arena, struct journal_step, count),
                                            .step_count = (uint32_t)count};
    for (uint32_t i = 0; i < count; i++) {
        struct journal_step *step = &journal_out->steps[i];
        step->origin = binlog_origin_decode(&reader);
        step->session_state = reader_slice(&reader);
        step->branch = reader_slice(&reader);
    }
    return reader.failed ? STATUS_CORRUPT : writes_decode(reader, arena, journal_out);
}
