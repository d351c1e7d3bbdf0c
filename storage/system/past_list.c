/* past_list.c: applies PAST records to the list of restore points, and stores it in checkpoints. */
#include "storage/system/past.h"

uint32_t past_place(const struct system_past *past, uint64_t timestamp) {
    uint32_t low = 0, high = past->point_count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (past->points[middle].point.timestamp < timestamp)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool has_point(const struct system_past *past, uint64_t timestamp) {
    const uint32_t at = past_place(past, timestamp);
    return at < past->point_count && past->points[at].point.timestamp == timestamp;
}

static enum status points_add(struct system_past *past, struct slice points) {
    struct reader reader = reader_of(points);
    for (struct past_point point; past_point_unpack(&reader, &point);) {
        const uint32_t at = past_place(past, point.timestamp);
        if (has_point(past, point.timestamp)) continue;
        if (past->point_count == PAST_POINTS_MAX) return STATUS_CORRUPT;
        memmove(&past->points[at + 1], &past->points[at],
                (past->point_count++ - at) * sizeof *past->points);
        past->points[at] = (struct kept_point){.point = point};
    }
    return reader.failed ? STATUS_CORRUPT : STATUS_OK;
}

/* A record leaves the id at 0, because only the order of the log can assign it. */
static enum status changes_add(struct system_past *past, struct slice changes,
                               struct chunk_source *source) {
    struct reader reader = reader_of(changes);
    for (struct past_change change; past_change_unpack(&reader, &change);) {
        if (past->change_count == PAST_CHANGES_MAX || change.detail.size == 0)
            return STATUS_CORRUPT;
        if (change.id == 0) change.id = ++past->next_id;
        change.detail.data = memcpy(source->take(source, change.detail.size), change.detail.data,
                                    change.detail.size);
        past->changes[past->change_count++] = change;
    }
    return reader.failed ? STATUS_CORRUPT : STATUS_OK;
}

/* `removed` ascends. */
static void points_remove(struct system_past *past, struct slice removed) {
    uint32_t kept_count = 0;
    size_t at = 0;
    for (uint32_t i = 0; i < past->point_count; i++) {
        const uint64_t timestamp = past->points[i].point.timestamp;
        while (at < removed.size && load_le64(removed.data + at) < timestamp)
            at += sizeof(uint64_t);
        if (at == removed.size || load_le64(removed.data + at) != timestamp)
            past->points[kept_count++] = past->points[i];
    }
    past->point_count = kept_count;
}

static void changes_remove(struct system_past *past, struct slice forgotten,
                           struct chunk_source *source) {
    uint32_t kept_count = 0;
    for (uint32_t i = 0; i < past->change_count; i++) {
        const struct past_change change = past->changes[i];
        bool stays = has_point(past, change.before) && has_point(past, change.after);
        for (size_t at = 0; at < forgotten.size; at += sizeof(uint64_t))
            stays &= load_le64(forgotten.data + at) != change.id;
        if (stays)
            past->changes[kept_count++] = change;
        else
            source->give(source, (void *)(uintptr_t)change.detail.data, change.detail.size);
    }
    past->change_count = kept_count;
}

enum status past_apply(struct system_past *past, const struct record_past *record,
                       struct chunk_source *source) {
    if ((record->removed.size | record->forgotten.size) % sizeof(uint64_t) != 0)
        return STATUS_CORRUPT;
    enum status status = points_add(past, record->points);
    if (status == STATUS_OK) status = changes_add(past, record->changes, source);
    points_remove(past, record->removed);
    changes_remove(past, record->forgotten, source);
    past->serial = record->serial;
    if (record->erases) past->erased = record->serial;
    return status;
}

void past_forget(struct system_past *past, struct chunk_source *source) {
    past->serial = past->erased = past->next_id = past->point_count = 0;
    changes_remove(past, SLICE_EMPTY, source);
}

struct slice past_pack_points(const struct system_past *past, struct arena *arena) {
    struct buffer points = buffer_of(arena);
    for (uint32_t i = 0; i < past->point_count; i++)
        past_point_pack(&points, &past->points[i].point);
    return buffer_slice(&points);
}

void past_items(const struct system_past *past, struct buffer *items) {
    if (past->serial == 0) return;
    struct item item = {.kind = ITEM_PAST,
                        .past = {.serial = past->serial,
                                 .next_id = past->next_id,
                                 .erased = past->erased,
                                 .points = past_pack_points(past, items->arena)}};
    item_append(items, &item);
    item.past.points = SLICE_EMPTY;
    struct buffer change = buffer_of(items->arena);
    for (uint32_t i = 0; i < past->change_count; i++, change.size = 0) {
        past_change_pack(&change, &past->changes[i]);
        item.past.changes = buffer_slice(&change);
        item_append(items, &item);
    }
}
