/* fragment_tally.c: keeps the tallies of a fragment up to date, and computes them at a snapshot.
 *
 * The tallies are only in memory. The first request starts a pass over the rows, and from then on
 * each commit adjusts them, as in an incrementally maintained view.
 *
 *   (FRAGMENT-TALLY-1) `groups` covers the newest committed versions of the rows that the pass has
 *       reached. A new table definition or damage discards it.
 *   (FRAGMENT-TALLY-2) `recent` has every change of `groups` with a timestamp above known_from. A
 *       snapshot from there on subtracts the changes that it does not see.
 */
#include "storage/rows/fragment_tally.h"

#include "base/planted.h"
#include "row/format/stub.h"
#include "row/table/expiry.h"
#include "row/type/temporal.h"
#include "storage/rows/fragment_private.h"
#include "storage/rows/fragment_repair.h"
#include "storage/rows/merge_cursor.h"

#define RECENT_COUNT 1024

struct fragment_tally {
    struct arena arena; /* It holds this struct too. */
    bool is_complete;
    struct buffer last_key; /* The pass has counted the rows up to this primary key. */
    struct group_tally groups[TALLY_GROUP_COUNT];
    uint64_t known_from, timestamp_max;
    uint32_t newest; /* The place of the latest entry in the ring `recent`. */
    struct tally_change {
        uint64_t timestamp;
        uint8_t group;
        struct group_tally added;
    } recent[RECENT_COUNT];
};

/* `sign` is 1 or -1. */
static void group_tally_add(struct group_tally *sum, struct group_tally more, int64_t sign) {
    sum->row_count += (uint64_t)sign * more.row_count;
    sum->expiring_count += (uint64_t)sign * more.expiring_count;
    sum->expiry_sum_s += (uint64_t)sign * more.expiry_sum_s;
}

void fragment_tally_row(const struct fragment *fragment, struct slice row, int64_t sign,
                        struct group_tally *tally_io) {
    if (row.size == 0 || row_is_part(row)) return;
    const struct table_definition *table = fragment->schema->definition;
    const int64_t time_us =
        expiry_time_us(table, expiry_value_of(fragment->schema->row, row, table->expiry_column));
    group_tally_add(tally_io,
                    (struct group_tally){1, time_us != 0, (uint64_t)time_us / US_PER_SECOND}, sign);
}

void fragment_tally_forget(struct fragment *fragment) {
    if (fragment->tally == NULL) return;
    struct arena arena = fragment->tally->arena;
    arena_close(&arena);
    fragment->tally = NULL;
}

void fragment_tally_note(struct fragment *fragment, const struct committed_change *change) {
    struct fragment_tally *tally = fragment->tally;
    const uint8_t group = change->key.data[0];
    struct group_tally added = {0};
    if (!tally->is_complete && slice_compare(change->key, buffer_slice(&tally->last_key)) > 0)
        return;
    /* A purge erases the row at all snapshots, so its recent changes must not be subtracted. */
    if (change->timestamp == TIMESTAMP_LOWEST) tally->known_from = tally->timestamp_max;
    fragment_tally_row(fragment, change->after, 1, &added);
    fragment_tally_row(fragment, change->before, -1, &added);
    if ((added.row_count | added.expiring_count | added.expiry_sum_s) == 0) return;
    group_tally_add(&tally->groups[group], added, 1);
    struct tally_change *entry = &tally->recent[tally->newest];
    if (entry->timestamp != change->timestamp || entry->group != group) {
        tally->newest = (tally->newest + 1) % RECENT_COUNT;
        entry = &tally->recent[tally->newest];
        tally->known_from = MAX(tally->known_from, entry->timestamp); /* FRAGMENT-TALLY-2 */
        tally->timestamp_max = MAX(tally->timestamp_max, change->timestamp);
        *entry = (struct tally_change){.timestamp = change->timestamp, .group = group};
    }
    group_tally_add(&entry->added, added, 1);
}

enum status fragment_tally_build(struct fragment *fragment, uint32_t *budget_io) {
    struct arena arena;
    arena_open(&arena, fragment->owner->arena->source, 0);
    if (fragment->tally == NULL) {
        fragment->tally = arena_new(&arena, struct fragment_tally);
        fragment->tally->arena = arena;
        fragment->tally->last_key = buffer_of(&fragment->tally->arena);
        arena_open(&arena, arena.source, 0);
    }
    struct fragment_tally *tally = fragment->tally;
    if (tally->is_complete) return STATUS_END;
    struct merge_cursor cursor;
    merge_cursor_open_pass(&cursor, fragment, buffer_slice(&tally->last_key), &arena);
    merge_cursor_omit_parts(&cursor);
    enum status status = STATUS_OK;
    for (; *budget_io > 0 && (status = merge_cursor_next(&cursor)) == STATUS_OK; --*budget_io) {
        const struct lsm_history history =
            cursor.row == MEMORY_NONE ? cursor.history
                                      : row_committed_history(fragment, cursor.row, &arena);
        buffer_replace(&tally->last_key, buffer_slice(&cursor.key));
        if (history.version_count == 0) continue;
        fragment_tally_row(fragment, history.versions[0].value, 1,
                           &tally->groups[cursor.key.data[0]]);
        tally->known_from = MAX(tally->known_from, history.versions[0].timestamp);
        tally->timestamp_max = MAX(tally->timestamp_max, tally->known_from);
    }
    arena_close(&arena);
    tally->is_complete = status == STATUS_END;
    return status;
}

/* Replaces the snapshot's versions by those that the reader has written, unless they are many. */
static bool add_own_writes(const struct fragment *fragment, const struct version_view *view,
                           struct group_tally *groups_io) {
    const struct writers *writers = &fragment->owner->writers;
    const struct writer_slot *slot = writer_at(writers, view->writer);
    const struct version_view views[] = {version_view_snapshot(view->snapshot), *view};
    const struct writer_entry *entry;
    if (slot->spilled_count > 0 || slot->write_count > STEP_ROWS_MAX) return false;
    for (uint32_t chunk = 0, index = 0;
         (entry = writer_entry_next(writers, view->writer, &chunk, &index)) != NULL;) {
        const struct row_anchor *anchor = row_at(writers->memory, entry->row);
        if (entry->fragment_slot != fragment->slot || /* Each row counts at its last entry. */
            entry->statement != version_statement(version_at(writers->memory, anchor->newest)))
            continue;
        struct version_read read;
        for (uint32_t i = 0; i < ARRAY_COUNT(views); i++)
            if (version_find(writers, anchor->newest, &views[i], &read) == VERSION_VISIBLE)
                fragment_tally_row(fragment, version_row(read.version), i == 0 ? -1 : 1,
                                   &groups_io[anchor->key[0]]);
    }
    return true;
}

bool fragment_tally_at(struct fragment *fragment, const struct version_view *view,
                       struct group_tally groups_out[TALLY_GROUP_COUNT]) {
    const struct fragment_tally *tally = fragment->tally;
    if (view->snapshot < tally->known_from || fragment->residency == RESIDENCY_BULK) return false;
    memcpy(groups_out, tally->groups, sizeof tally->groups);
    for (uint32_t i = 0; i < RECENT_COUNT && tally->timestamp_max > view->snapshot; i++)
        if (tally->recent[i].timestamp > view->snapshot && !PLANTED(TALLY_LATER_COMMITS))
            group_tally_add(&groups_out[tally->recent[i].group], tally->recent[i].added, -1);
    return view->writer == WRITER_NONE || add_own_writes(fragment, view, groups_out);
}
