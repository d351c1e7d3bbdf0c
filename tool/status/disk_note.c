/* disk_note.c: turns the status of a store into a note on its disk or its replicas. */
#include "tool/status/disk_note.h"

#include "row/json/json_build.h"

static const char *text_of(const struct json *object, const char *key, struct arena *arena) {
    const struct json *value = json_get(object, key);
    return value != NULL && value->kind == JSON_STRING ? arena_text(arena, value->text) : "?";
}

static const char *difference_note(const struct json *store, struct arena *arena) {
    const struct json *shards = json_get(store, "shards");
    for (uint32_t i = 0; i < json_array_length(shards); i++) {
        const struct json *differences = json_get(&shards->items[i], "differences");
        if (json_array_length(differences) == 0) continue;
        return arena_printf(arena,
                            "differs from its secondary %s in %s of shard %lu. Rebuild the wrong "
                            "replica: see docs/operating/disks.md.",
                            text_of(&differences->items[0], "backup", arena),
                            text_of(&differences->items[0], "table", arena),
                            (unsigned long)json_get_number(&shards->items[i], "id"));
    }
    return NULL;
}

static const char *slow_note(const struct json *store, struct arena *arena) {
    const char *note = "has confirmed commits much more slowly than the other replicas.";
    return arena_printf(arena,
                        "%s It waits %lu ms for a processor on average, and its last sync took %lu "
                        "ms. See docs/operating/disks.md.",
                        note, (unsigned long)json_get_number(store, "cpu_wait_us") / 1000,
                        (unsigned long)json_get_number(store, "last_sync_us") / 1000);
}

bool disk_note_is_full(const struct json *store) {
    const struct json *space = json_get(store, "disk_space");
    return space != NULL && !json_is_text(space, "ample");
}

bool disk_note_is_stalled(const struct json *store) { return json_get_flag(store, "disk_stalled"); }

bool disk_note_is_damaged(const struct json *store) {
    return json_get(store, "damaged_file_name") != NULL || json_get_flag(store, "is_damaged");
}

const char *disk_note_of(const struct json *store, struct arena *arena) {
    if (disk_note_is_stalled(store))
        return "has a stalled disk, which does not complete reads or writes. Check that disk.";
    if (json_get(store, "lost_rows_of") != NULL)
        return arena_printf(arena,
                            "has the damaged file %s, and no running replica can read some rows of "
                            "%s. See docs/operating/disks.md.",
                            text_of(store, "damaged_file_name", arena),
                            text_of(store, "lost_rows_of", arena));
    if (json_get(store, "damaged_file_name") != NULL)
        return arena_printf(arena,
                            "has the damaged file %s, and repairs it if other replicas have the "
                            "rows. See docs/operating/disks.md.",
                            text_of(store, "damaged_file_name", arena));
    if (json_get_flag(store, "is_damaged"))
        return "computes indexes anew after the repair of a damaged file. See "
               "docs/operating/disks.md.";
    if (disk_note_is_full(store))
        return "has a disk that is full, so inserts and updates are refused. Free space on it, or "
               "delete rows or drop tables.";
    if (json_get_flag(store, "disk_slow")) return slow_note(store, arena);
    const char *difference = difference_note(store, arena);
    if (difference != NULL || !json_get_flag(store, "has_lasting_backlog")) return difference;
    return "has slowed writers for minutes, because its disk does not keep up with them. See "
           "docs/operating/disks.md.";
}
