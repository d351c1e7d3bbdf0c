/* past.c: the encoding of restore points and of risky changes.
 *
 *     point    | u64 timestamp | u64 time | u32 dictionary version | u8 whether a drop follows |
 *     change   | u64 id | u64 before | u64 after | u64 time | u64 rows | u32 series |
 *              | varint size | detail |
 */
#include "wire/past.h"

void past_point_pack(struct buffer *out, const struct past_point *point) {
    buffer_append_le64(out, point->timestamp);
    buffer_append_le64(out, point->time_us);
    buffer_append_le32(out, point->version);
    buffer_append_byte(out, point->precedes_drop);
}

bool past_point_unpack(struct reader *reader, struct past_point *point_out) {
    if (reader_left(reader) == 0) return false;
    point_out->timestamp = reader_u64(reader);
    point_out->time_us = reader_u64(reader);
    point_out->version = reader_u32(reader);
    point_out->precedes_drop = reader_u8(reader) != 0;
    return !reader->failed;
}

void past_change_pack(struct buffer *out, const struct past_change *change) {
    buffer_append_le64(out, change->id);
    buffer_append_le64(out, change->before);
    buffer_append_le64(out, change->after);
    buffer_append_le64(out, change->time_us);
    buffer_append_le64(out, change->row_count);
    buffer_append_le32(out, change->series);
    buffer_append_sized(out, change->detail);
}

bool past_change_unpack(struct reader *reader, struct past_change *change_out) {
    if (reader_left(reader) == 0) return false;
    change_out->id = reader_u64(reader);
    change_out->before = reader_u64(reader);
    change_out->after = reader_u64(reader);
    change_out->time_us = reader_u64(reader);
    change_out->row_count = reader_u64(reader);
    change_out->series = reader_u32(reader);
    change_out->detail = reader_slice(reader);
    return !reader->failed;
}
