/* test_fragment_cache.c: compares a fragment with cold rows, on a real LSM tree, with a model.
 *
 * The model keeps every version of every row. The last index is either ordered or inverted, and is
 * dropped and built again at random. TESSERA_SEEDS sets the number of histories.
 */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "storage/lsm/block_cache.h"
#include "storage/lsm/cursor.h"
#include "storage/lsm/private.h"
#include "storage/rows/fragment_cache.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_private.h"
#include "storage/rows/fragment_repair.h"
#include "storage/rows/fragment_spill.h"
#include "storage/rows/ghost_list.h"
#include "storage/rows/lock.h"
#include "tests/unit/storage/lsm/tree_world.h"
#include "tests/unit/storage/test_table.h"

enum { ROWS_MAX = 600, WORDS = 4, K_COUNT = 12, BATCH_ROWS_MAX = 64, ATTEMPTS_MAX = 10000 };

struct model_version {
    uint64_t timestamp;
    struct slice row; /* It is empty for a deletion. */
    struct model_version *older;
    /* A pending version has a statement, and may replace another one. */
    uint32_t statement, logged_count;
    struct model_version *replaced;
};

struct model {
    struct tree_world *world; /* Its timestamp serves as the GC horizon. */
    struct test_table table;
    struct arena action_arena;
    uint32_t seed, id_count;
    uint64_t now; /* the timestamp of the last commit */
    struct fragment_key keys[ROWS_MAX];
    struct model_version *committed[ROWS_MAX], *pending[ROWS_MAX];
    uint32_t writer; /* the open transaction, or WRITER_NONE */
    uint32_t statement;
    struct lock_table *locks;
    struct ghost_list ghosts;
    uint64_t spilled_count;
    bool is_inverted;
    bool has_blind; /* Statistics cannot tell a blind insert from an update (INTENT-5). */
};

/* Criterion's assertions are too slow for the inner loops. */
#define EXPECT(model, condition)                                                                   \
    do {                                                                                           \
        if (!(condition)) cr_assert_fail("seed %u: %s", (model)->seed, #condition);                \
    } while (0)

static uint32_t draw(struct model *model, uint64_t count) {
    return (uint32_t)random_below(&model->world->random, count);
}

static struct table_definition *definition_of(struct model *model, uint32_t index_count,
                                              enum index_state last_state) {
    struct table_definition *table = test_definition(&model->table.arena, index_count, last_state);
    struct index_definition *index = (void *)(uintptr_t)&table->indexes[TEST_INDEX_NOTE];
    if (!model->is_inverted) return table;
    index->kind = INDEX_INVERTED;
    ((struct index_part *)(uintptr_t)index->parts)->prefix_chars = 0;
    return table;
}

static void table_open(struct model *model) {
    const struct fragments_options options = {.memory = &model->table.region.memory,
                                              .arena = &model->table.arena,
                                              .tree = model->world->tree,
                                              .writer_count = 4,
                                              .fragment_count_max = 4,
                                              .checks_loads = true,
                                              .spills_small = true};
    model->table.fragments = fragments_open(&options);
    test_fragment_open(&model->table, definition_of(model, 3, INDEX_PUBLIC));
}

static struct model *model_open(uint32_t seed, uint32_t id_count, uint64_t cache_bytes) {
    struct model *model = calloc(1, sizeof *model);
    struct tree_world *world = tree_world_open(seed, 8 * KIB);
    *model = (struct model){
        .world = world, .seed = seed, .id_count = id_count, .now = 1, .writer = WRITER_NONE};
    model->is_inverted = draw(model, 2);
    world->options.cache_bytes = cache_bytes;
    lsm_manifest_release(tree_world_restart(world, lsm_manifest_capture(world->tree), NULL, 0));
    world->timestamp = model->now;
    region_open(&model->table.region, 4 * MIB, 5);
    arena_open(&model->table.arena, &world->source, 0);
    arena_open(&model->table.scratch, &world->source, 0);
    arena_open(&model->action_arena, &world->source, 0);
    table_open(model);
    ghost_list_open(&model->ghosts, &model->table.arena, 4 * MIB);
    model->locks = lock_table_open(&model->table.arena, &model->table.region.memory, 4);
    for (uint32_t id = 0; id < id_count; id++)
        model->keys[id] =
            fragment_key_of(arena_copy(&model->table.arena, test_key(&model->table, id).bytes));
    return model;
}

static void model_close(struct model *model) {
    tree_world_run(model->world, 0);
    fragments_close(model->table.fragments);
    lock_table_close(model->locks);
    EXPECT(model, model->table.region.memory.allocation_count == 0);
    arena_close(&model->action_arena);
    arena_close(&model->table.scratch);
    arena_close(&model->table.arena);
    region_close(&model->table.region);
    tree_world_close(model->world);
    free(model);
}

/* Returns whether the caller must try again, which it then does in the step that has the blocks. */
static bool has_waited(struct model *model, enum status status) {
    EXPECT(model, status == STATUS_OK || status == STATUS_END || status == STATUS_NOT_CACHED);
    if (status == STATUS_NOT_CACHED) tree_world_await_blocks(model->world);
    return status == STATUS_NOT_CACHED;
}

static void load(struct model *model, uint32_t id) {
    while (
        has_waited(model, fragment_load(model->table.fragment, &model->keys[id], MEMORY_SHRINK))) {}
}

/* ---- changes ---- */

static struct model_version *version_new(struct model *model, uint32_t id, int32_t k) {
    struct model_version *version = arena_new(&model->table.arena, struct model_version);
    struct buffer words = buffer_of(&model->table.scratch);
    for (uint32_t i = 0; i < WORDS; i++) {
        const uint8_t word[2] = {(uint8_t)('a' + i), 0};
        if (draw(model, 3) == 0)
            key_list_add(&words, &(struct key_list_item){.key = slice_of(word, 2), .number = 1});
    }
    version->row =
        arena_copy(&model->table.arena, test_row(&model->table, id, k, buffer_slice(&words)));
    version->older = model->committed[id];
    return version;
}

static struct model_version *version_draw(struct model *model, uint32_t id) {
    const int32_t k = (int32_t)draw(model, K_COUNT);
    struct model_version *version = version_new(model, id, k == 0 ? TEST_NO_K : k);
    if (version->older != NULL && draw(model, 5) == 0) version->row = version->older->row;
    if (draw(model, 4) == 0) version->row = SLICE_EMPTY;
    return version;
}

static struct slice row_seen(const struct model *model, uint32_t id,
                             const struct version_view *view) {
    const struct model_version *version = model->pending[id];
    const bool is_own = version != NULL && view->writer == model->writer;
    while (is_own && version != NULL && version->statement >= view->statement_below)
        version = version->replaced;
    if (version != NULL && (view->is_dirty || is_own)) return version->row;
    version = model->committed[id];
    while (version != NULL && (is_own || !view->is_dirty) && version->timestamp > view->snapshot)
        version = version->older;
    return version == NULL ? SLICE_EMPTY : version->row;
}

static bool row_exists(const struct model *model, uint32_t id) {
    return row_seen(model, id, &(struct version_view){.writer = WRITER_NONE, .is_dirty = true})
               .size > 0;
}

static void apply(struct model *model, uint32_t id, struct model_version *version) {
    version->timestamp = ++model->now;
    const struct fragment_image image = {.key = model->keys[id],
                                         .row = version->row,
                                         .is_delete = version->row.size == 0,
                                         .timestamp = model->now,
                                         .position = model->now};
    while (has_waited(model, fragment_apply(model->table.fragment, &image))) {}
    model->committed[id] = version;
}

static void act_apply(struct model *model) {
    const uint32_t id = draw(model, model->id_count);
    if (model->pending[id] == NULL) apply(model, id, version_draw(model, id));
}

static void act_write(struct model *model) {
    const uint32_t id = draw(model, model->id_count);
    if (model->writer == WRITER_NONE) model->writer = test_writer(&model->table, 2 * model->now);
    struct model_version *version = version_draw(model, id);
    struct fragment_write write = {
        .key = model->keys[id], .row = version->row, .writer = model->writer};
    model->statement += draw(model, 2);
    write.statement = model->statement + 1;
    write.kind = version->row.size == 0 ? WRITE_DELETE
                 : draw(model, 2)       ? WRITE_INSERT
                                        : WRITE_UPDATE;
    load(model, id);
    const enum status status = fragment_write(model->table.fragment, &write);
    EXPECT(model, (status == STATUS_OK) == (row_exists(model, id) != (write.kind == WRITE_INSERT)));
    if (status != STATUS_OK) return;
    version->statement = write.statement;
    version->replaced = model->pending[id];
    if (version->replaced != NULL && version->replaced->statement == write.statement)
        version->replaced = version->replaced->replaced;
    model->pending[id] = version;
}

static void act_disturb(struct model *model);
static void act_read(struct model *model);

static void act_roll_back(struct model *model) {
    if (model->writer == WRITER_NONE) return;
    const uint32_t writer = model->writer, last = ++model->statement;
    const uint32_t first = last - draw(model, MIN(last, 5u));
    model->writer = WRITER_NONE; /* It must not spill meanwhile. */
    while (!fragment_undo(model->table.fragments, writer, first, 1)) act_disturb(model);
    model->writer = writer;
    for (uint32_t id = 0; id < model->id_count; id++)
        while (model->pending[id] != NULL && model->pending[id]->statement >= first)
            model->pending[id] = model->pending[id]->replaced;
}

static uint32_t id_of(const struct model *model, struct slice key) {
    uint32_t id = 0;
    while (!slice_equal(model->keys[id].bytes, key)) id++;
    return id;
}

/* Checks the versions that a hand-over would carry. */
static void act_carry(struct model *model) {
    if (model->writer == WRITER_NONE) return;
    struct fragments *fragments = model->table.fragments;
    while (!writer_has_copied(fragments, model->writer))
        (void)has_waited(model, writer_copy_spilled(fragments, model->writer));
    struct model_version *next[ROWS_MAX];
    memcpy(next, model->pending, sizeof next);
    uint64_t count;
    const struct fragment_pending *list =
        fragment_pending_of(fragments, model->writer, &model->action_arena, &count);
    while (count-- > 0) {
        struct model_version **version = &next[id_of(model, list[count].key)];
        EXPECT(model, count == 0 || list[count - 1].statement <= list[count].statement);
        EXPECT(model, *version != NULL && (*version)->statement == list[count].statement);
        EXPECT(model, slice_equal((*version)->row, list[count].row));
        *version = (*version)->replaced;
    }
    for (uint32_t id = 0; id < model->id_count; id++) EXPECT(model, next[id] == NULL);
}

static struct slice committed_row(const struct model *model, uint32_t id) {
    return model->committed[id] == NULL ? SLICE_EMPTY : model->committed[id]->row;
}

static enum status written_take(void *context, const struct fragment_written *written) {
    struct model *model = context;
    const uint32_t id = id_of(model, written->key);
    EXPECT(model, slice_equal(written->row, model->pending[id]->row));
    EXPECT(model, slice_equal(fragment_written_before(written), committed_row(model, id)));
    model->pending[id]->logged_count++;
    return STATUS_OK;
}

/* Checks the rows that a commit would log, with the rows that they replace. */
static void written_check(struct model *model) {
    struct fragments *fragments = model->table.fragments;
    const struct written_visitor visitor = {written_take, model, .needs_before = true};
    while (writer_has_spilled(fragments, model->writer) &&
           has_waited(model, writer_log_spilled(fragments, model->writer, &visitor))) {}
    struct fragment_written_cursor cursor = {0};
    for (struct fragment_written row;
         fragment_written_next(fragments, model->writer, &cursor, &row);)
        written_take(model, &row);
    for (uint32_t id = 0; id < model->id_count; id++) {
        const struct model_version *version = model->pending[id];
        if (version == NULL) continue;
        EXPECT(model,
               version->logged_count == (version->row.size + committed_row(model, id).size > 0));
    }
}

static void all_rows_check(struct model *model);

static void statistics_check(struct model *model) {
    struct fragment_statistics statistics;
    fragment_statistics_of(model->table.fragment, &statistics);
    uint64_t count = 0;
    for (uint32_t id = 0; id < model->id_count; id++) count += committed_row(model, id).size > 0;
    EXPECT(model, statistics.row_count == count); /* INTENT-5 */
}

/* Readers must see the outcome at once, however far the cleanup has got. */
static void writer_clean_up(struct model *model, uint32_t writer) {
    struct fragments *fragments = model->table.fragments;
    const bool commits = writer_at(fragments_writers(fragments), writer)->state == WRITER_COMMITTED;
    do {
        act_disturb(model);
        if (writer_has_spilled(fragments, writer)) all_rows_check(model);
        if (commits && !model->has_blind) statistics_check(model);
        if (draw(model, 3) == 0) act_apply(model); /* FRAGMENT-COMMIT-4 */
        while (commits && writer_has_spilled(fragments, writer) &&
               has_waited(model, writer_stamp_spilled(fragments, writer, 1))) {}
        act_read(model);
    } while (!(commits ? fragment_commit(fragments, writer, 3)
                       : fragment_undo(fragments, writer, 0, 3)));
    EXPECT(model, lock_release_all(model->locks, writer, UINT32_MAX));
    writer_close(fragments_writers(fragments), writer);
}

static void writer_decide(struct model *model, uint32_t writer) {
    struct writers *writers = fragments_writers(model->table.fragments);
    const bool commits = draw(model, 4) > 0;
    model->spilled_count += writer_at(writers, writer)->spilled_count;
    model->now++;
    if (commits)
        writer_decide_commit(writers, writer, model->now, model->now);
    else
        writer_decide_abort(writers, writer);
    for (uint32_t id = 0; id < model->id_count && commits; id++) {
        if (model->pending[id] == NULL) continue;
        model->committed[id] = model->pending[id];
        model->committed[id]->timestamp = model->now;
    }
    memset(model->pending, 0, sizeof model->pending);
    model->writer = WRITER_NONE;
}

static void act_end_transaction(struct model *model) {
    const uint32_t writer = model->writer;
    if (writer == WRITER_NONE) return;
    written_check(model);
    writer_decide(model, writer);
    writer_clean_up(model, writer);
}

/* ---- work that changes no answer ---- */

static void flush(struct model *model) {
    lsm_want_flush(model->world->tree);
    tree_world_run(model->world, 0);
}

static void collect(struct model *model) {
    const struct tree_world *world = model->world;
    const struct fragment_horizon horizon = {world->timestamp, &world->snapshot,
                                             world->snapshot != 0};
    fragment_collect(model->table.fragments, &horizon, 1 + draw(model, 50));
}

static void evict_all(struct model *model) {
    struct fragment_eviction all = {
        .resume = buffer_of(&model->action_arena), .budget = UINT32_MAX, .ignores_use = true};
    fragments_evict_garbage(model->table.fragments, &all);
    fragment_evict(model->table.fragment, &all);
}

static void evict_some(struct model *model) {
    struct fragment_eviction some = {.resume = buffer_of(&model->action_arena),
                                     .budget = 1 + draw(model, 30)};
    buffer_append(&some.resume, model->keys[draw(model, model->id_count)].bytes);
    if (draw(model, 2)) fragments_evict_garbage(model->table.fragments, &some);
    fragment_evict(model->table.fragment, &some);
}

static void spill_some(struct model *model) {
    struct fragments *fragments = model->table.fragments;
    if (model->writer == WRITER_NONE || large_writer_next(fragments, WRITER_NONE) == WRITER_NONE)
        return;
    model->statement += draw(model, 2);
    if (writer_spillable_bytes(fragments, model->writer, model->statement) > 0)
        writer_spill_begin(fragments, model->writer, model->statement);
    do {
        struct fragment_spilling some = {.locks = model->locks, .budget = 1 + draw(model, 20)};
        writer_spill_advance(fragments, model->writer, &some);
        if (some.generation != 0 && draw(model, 4) > 0) flush(model);
    } while (draw(model, 3) > 0);
    if (draw(model, 2)) evict_all(model);
}

static void act_disturb(struct model *model) {
    const uint32_t choice = draw(model, 40);
    if (choice == 0)
        evict_all(model);
    else if (choice < 4)
        lsm_want_flush(model->world->tree);
    else if (choice < 12)
        evict_some(model);
    else if (choice < 20)
        collect(model);
    else if (choice < 26)
        spill_some(model);
    else
        tree_world_complete(model->world);
    fragments_free_retired(model->table.fragments);
    tree_world_step(model->world);
}

static uint64_t recent_timestamp(struct model *model) {
    return model->world->timestamp + draw(model, model->now - model->world->timestamp + 1);
}

static void act_advance_horizon(struct model *model) {
    if (draw(model, 8) == 0) model->world->snapshot = draw(model, 3) ? recent_timestamp(model) : 0;
    model->world->timestamp = draw(model, 3) ? recent_timestamp(model) : model->now;
}

/* Ends one step of a pass, and returns whether the pass goes on. */
static bool pass_continues(struct model *model, enum status status) {
    if (!has_waited(model, status) && draw(model, 4) == 0) act_disturb(model);
    return status != STATUS_END;
}

static void act_warm(struct model *model) {
    struct fragment_warm_up pass = {.resume = buffer_of(&model->action_arena)};
    uint32_t budget;
    do budget = 1 + draw(model, 200);
    while (
        pass_continues(model, fragment_warm(model->table.fragment, &pass, MEMORY_GROW, &budget)));
}

static void act_restart(struct model *model) {
    act_end_transaction(model);
    struct buffer saved = buffer_of(&model->action_arena);
    struct lsm_manifest *manifest = lsm_manifest_capture(model->world->tree);
    fragment_save(model->table.fragment, &saved);
    uint64_t spaces[3];
    uint32_t space_count = 0;
    for (uint32_t i = 0; i < ARRAY_COUNT(spaces); i++) {
        spaces[space_count] = fragment_space(model->table.fragment, i);
        space_count += spaces[space_count] != 0;
    }
    tree_world_run(model->world, 0);
    fragments_close(model->table.fragments);
    lsm_manifest_release(tree_world_restart(model->world, manifest, spaces, space_count));
    table_open(model);
    EXPECT(model, fragment_restore(model->table.fragment, buffer_slice(&saved)) == STATUS_OK);
}

/* ---- transactions that a backup restores (L14) ---- */

static void row_restore(struct model *model, uint32_t writer, uint32_t id) {
    struct fragment *fragment = model->table.fragment;
    struct model_version *version = version_draw(model, id);
    const struct fragment_write write = {.key = model->keys[id],
                                         .kind = version->row.size == 0 ? WRITE_DELETE : WRITE_PUT,
                                         .row = version->row,
                                         .writer = writer,
                                         .statement = WRITER_BLIND_STATEMENT + 1};
    if (write.kind == WRITE_DELETE && !row_exists(model, id)) return;
    if (fragment_write_blind(fragment, writer, &write.key, write.row) != STATUS_OK) {
        while (has_waited(model, fragment_load(fragment, &write.key, MEMORY_APPLY))) {}
        EXPECT(model, fragment_write(fragment, &write) == STATUS_OK);
    }
    model->pending[id] = version;
}

/* The second transaction meets the first one's versions before they are stamped. */
static void act_restore(struct model *model) {
    act_end_transaction(model);
    uint32_t writers[2];
    for (uint32_t i = 0; i < ARRAY_COUNT(writers); i++) {
        writers[i] = test_writer(&model->table, 2 * model->now + 1);
        for (uint32_t id = draw(model, 3); id < model->id_count; id += 1 + draw(model, 8))
            row_restore(model, writers[i], id);
        while (writer_await_blind(model->table.fragments, writers[i]) != STATUS_OK) flush(model);
        writer_decide(model, writers[i]);
        for (uint32_t left = draw(model, 8); left > 0; left--) act_disturb(model);
        all_rows_check(model);
    }
    const uint32_t first = draw(model, 2);
    model->has_blind = true;
    writer_clean_up(model, writers[first]);
    writer_clean_up(model, writers[1 - first]);
    model->has_blind = false;
}

/* ---- index builds and purges ---- */

static void change_a_little(struct model *model) {
    static void (*const actions[])(struct model *) = {act_apply, act_write, act_end_transaction,
                                                      act_disturb, act_advance_horizon};
    for (uint32_t left = draw(model, 6); left > 0; left--)
        actions[draw(model, ARRAY_COUNT(actions))](model);
}

static void set_indexes(struct model *model, uint32_t count, enum index_state last_state) {
    struct test_table *table = &model->table;
    table->schema = fragment_schema_make(definition_of(model, count, last_state), &table->arena);
    EXPECT(model, fragment_set_schema(table->fragment, table->schema) == STATUS_OK);
    change_a_little(model);
}

static void act_rebuild_index(struct model *model) {
    set_indexes(model, 2, INDEX_PUBLIC);
    while (!fragments_empty(model->table.fragments, 10)) {}
    set_indexes(model, 3, INDEX_DELETE_ONLY);
    set_indexes(model, 3, INDEX_WRITE_ONLY);
    struct fragment_backfill progress = {.resume = buffer_of(&model->action_arena)};
    fragment_follow_backfill(model->table.fragment, &progress);
    fragment_begin_backfill(model->table.fragment, TEST_INDEX_NOTE);
    for (enum status status = STATUS_OK; status != STATUS_END;) {
        status = fragment_backfill(model->table.fragment, TEST_INDEX_NOTE, 1 + draw(model, 30),
                                   MEMORY_GROW, &progress);
        if (!has_waited(model, status)) change_a_little(model);
    }
    fragment_follow_backfill(model->table.fragment, NULL);
    flush(model);
    set_indexes(model, 3, INDEX_PUBLIC);
}

static void act_purge(struct model *model) {
    act_end_transaction(model);
    struct bucket_set buckets = {0};
    for (uint32_t bucket = draw(model, 5); bucket < BUCKET_COUNT; bucket += 5)
        bucket_set_add(&buckets, bucket);
    struct fragment_walk walk = {.resume = buffer_of(&model->action_arena)};
    do walk.keys_left = 1 + draw(model, 200);
    while (
        pass_continues(model, fragment_purge(model->table.fragment, &buckets, model->now, &walk)));
    for (uint32_t id = 0; id < model->id_count; id++)
        if (bucket_set_has(&buckets,
                           fragment_bucket_of(model->table.schema, model->keys[id].bytes)))
            model->committed[id] = NULL;
}

/* ---- reads ---- */

static struct version_view view_draw(struct model *model) {
    struct version_view view = version_view_snapshot(recent_timestamp(model));
    if (model->world->snapshot != 0 && draw(model, 3) == 0) view.snapshot = model->world->snapshot;
    if (draw(model, 3) == 0) view.writer = model->writer;
    if (draw(model, 3) == 0) view.statement_below = model->statement - draw(model, 4);
    view.is_dirty = draw(model, 6) == 0;
    return view;
}

static void act_read(struct model *model) {
    const uint32_t id = draw(model, model->id_count);
    const struct version_view view = view_draw(model);
    struct version_read read;
    load(model, id);
    const bool is_found =
        fragment_read(model->table.fragment, &model->keys[id], &view, &read) == VERSION_VISIBLE;
    EXPECT(model, slice_equal(is_found ? version_row(read.version) : SLICE_EMPTY,
                              row_seen(model, id, &view)));
}

static bool range_has(const struct fragment_scan *scan, struct slice entry) {
    const uint32_t flags = scan->range_flags;
    const int low = flags & RANGE_LOWER_NONE ? 1 : slice_compare(entry, scan->lower);
    const int high = flags & RANGE_UPPER_NONE ? -1 : slice_compare(entry, scan->upper);
    if (low < 0 || (low == 0 && (flags & RANGE_LOWER_OPEN))) return false;
    if ((flags & RANGE_UPPER_PREFIX) && slice_has_prefix(entry, scan->upper)) return true;
    return high < 0 || (high == 0 && !(flags & RANGE_UPPER_OPEN));
}

static int entry_compare(const void *a, const void *b) {
    return slice_compare(((const struct fragment_row *)a)->entry,
                         ((const struct fragment_row *)b)->entry);
}

/* Lists the rows that a scan must return, in ascending order. */
static uint32_t scan_predict(struct model *model, const struct fragment_scan *scan,
                             struct fragment_row *rows_out) {
    struct buffer entry = buffer_of(&model->action_arena);
    uint32_t count = 0;
    for (uint32_t id = 0; id < model->id_count; id++) {
        struct fragment_entries entries = {.fragment = scan->fragment,
                                           .index = scan->index,
                                           .key = model->keys[id].bytes,
                                           .row = row_seen(model, id, &scan->view)};
        while (entries.row.size > 0 && fragment_entries_next(&entries, &entry))
            if (range_has(scan, buffer_slice(&entry)))
                rows_out[count++] = (struct fragment_row){
                    .key = entries.key,
                    .row = entries.row,
                    .entry = arena_copy(&model->action_arena, buffer_slice(&entry))};
    }
    qsort(rows_out, count, sizeof *rows_out, entry_compare);
    return count;
}

enum scan_manner { CALM, DISTURBED };

static void scan_check(struct model *model, struct fragment_scan scan, enum scan_manner manner) {
    static struct fragment_row wanted[ROWS_MAX * WORDS];
    const uint32_t count = scan_predict(model, &scan, wanted);
    uint32_t done = 0, attempts = 0;
    for (enum scan_result result = SCAN_MORE; result != SCAN_END; attempts++) {
        struct fragment_row rows[BATCH_ROWS_MAX];
        struct fragment_batch batch = {.rows = rows,
                                       .row_capacity = BATCH_ROWS_MAX,
                                       .examine_max = 200,
                                       .arena = &model->action_arena};
        if (manner == DISTURBED) batch.row_capacity >>= draw(model, 7);
        if (manner == DISTURBED) batch.examine_max >>= draw(model, 8);
        result = fragment_scan_next(&scan, &batch);
        EXPECT(model,
               result != SCAN_MUST_WAIT && result != SCAN_DAMAGED && attempts < ATTEMPTS_MAX);
        EXPECT(model, done + batch.row_count <= count);
        for (uint32_t i = 0; i < batch.row_count; i++, done++) {
            const struct fragment_row *row =
                &wanted[scan.direction == SCAN_FORWARD ? done : count - 1 - done];
            EXPECT(model, slice_equal(rows[i].key, row->key));
            EXPECT(model, scan.omits_rows || slice_equal(rows[i].row, row->row));
            EXPECT(model, scan.want == SCAN_VISIBLE || slice_equal(rows[i].entry, row->entry));
        }
        scan.resume = batch.resume;
        if (result == SCAN_MUST_READ) tree_world_await_blocks(model->world);
        /* Only retries within the step of the blocks are sure to finish (LSM-CURSOR-2). */
        /* Without a cache, only an attempt in this step is sure to advance (LSM-CURSOR-2). */
        if (result == SCAN_MUST_READ && model->world->options.cache_bytes == 0) continue;
        if (manner == CALM || attempts > ATTEMPTS_MAX / 10 || draw(model, 3) > 0) continue;
        if (scan.want == SCAN_VISIBLE && !scan.view.is_dirty) act_apply(model);
        act_disturb(model);
    }
    EXPECT(model, done == count);
}

/* Returns the first entry of a row, which is the present one if possible. */
static struct slice entry_of(struct model *model, uint32_t index, uint32_t id) {
    const struct model_version *version = model->committed[id];
    if (version == NULL || version->row.size == 0) version = version_new(model, id, 1);
    struct fragment_entries entries = {.fragment = model->table.fragment,
                                       .index = index,
                                       .key = model->keys[id].bytes,
                                       .row = version->row};
    struct buffer entry = buffer_of(&model->action_arena);
    fragment_entries_next(&entries, &entry);
    return buffer_slice(&entry);
}

/* A range may be empty, or have its bounds reversed. */
static void range_draw(struct model *model, struct fragment_scan *scan) {
    static const uint32_t lower_flags[] = {0, 0, RANGE_LOWER_OPEN, RANGE_LOWER_NONE};
    static const uint32_t upper_flags[] = {0, RANGE_UPPER_PREFIX, RANGE_UPPER_OPEN,
                                           RANGE_UPPER_NONE};
    const uint32_t id = draw(model, model->id_count);
    scan->lower = entry_of(model, scan->index, id);
    scan->upper = entry_of(model, scan->index, (id + draw(model, 10)) % model->id_count);
    scan->range_flags = lower_flags[draw(model, 4)];
    scan->range_flags |= upper_flags[draw(model, 4)];
    if (scan->index == 0 || draw(model, 2)) return;
    scan->lower.size -= model->keys[id].bytes.size;
    scan->range_flags = draw(model, 2) ? RANGE_UPPER_PREFIX : RANGE_UPPER_OPEN;
    scan->upper = scan->range_flags == RANGE_UPPER_PREFIX
                      ? scan->lower
                      : key_successor(scan->lower, &model->action_arena);
}

static void act_scan(struct model *model) {
    struct fragment_scan scan = {.fragment = model->table.fragment, .view = view_draw(model)};
    scan.index = draw(model, 3);
    scan.direction = draw(model, 2) ? SCAN_FORWARD : SCAN_BACKWARD;
    scan.is_long = draw(model, 3) == 0;
    if (draw(model, 2)) scan.ghosts = &model->ghosts;
    scan.omits_rows = draw(model, 8) == 0;
    if (draw(model, 5) == 0) {
        scan.want = SCAN_CANDIDATES;
        scan.view = version_view_newest();
        scan.view.writer = model->writer;
    }
    range_draw(model, &scan);
    do scan_check(model, scan, DISTURBED);
    while (draw(model, 3) == 0);
}

static void all_rows_check(struct model *model) {
    struct fragment_scan scan = {.fragment = model->table.fragment,
                                 .range_flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE,
                                 .is_long = true,
                                 .view = view_draw(model)};
    scan.index = draw(model, 2);
    scan_check(model, scan, CALM);
}

static void act_verify(struct model *model) {
    uint64_t count = 0;
    for (uint32_t id = 0; id < model->id_count; id++) /* FRAGMENT-EVICT-4 */
        count += fragment_is_resident(model->table.fragment, &model->keys[id])
                     ? row_exists(model, id)
                     : committed_row(model, id).size > 0;
    EXPECT(model, fragment_row_count(model->table.fragment) == count);
    inspect_fragment_verify(model->table.fragment, &model->table.scratch);
    const char *difference =
        inspect_tree_difference(model->table.fragment, &model->world->disk, &model->action_arena);
    if (difference != NULL) cr_assert_fail("seed %u: %s", model->seed, difference);
}

/* ---- tests ---- */

static const struct {
    void (*run)(struct model *model);
    uint32_t per_mille;
} actions[] = {
    {act_apply, 150},       {act_write, 150},  {act_end_transaction, 20}, {act_roll_back, 20},
    {act_carry, 20},        {act_restore, 10}, {act_disturb, 320},        {act_advance_horizon, 80},
    {act_read, 80},         {act_scan, 100},   {act_verify, 30},          {act_warm, 8},
    {act_rebuild_index, 5}, {act_purge, 4},    {act_restart, 3}};

Test(fragment_cache, random_histories_agree_with_the_model) {
    const char *asked = getenv("TESSERA_SEEDS");
    const uint32_t seed_count = asked != NULL ? (uint32_t)atoi(asked) : 24;
    uint64_t miss_count = 0, spilled_count = 0;
    for (uint32_t seed = 0; seed < seed_count; seed++) {
        struct model *model = model_open(seed, 3u << seed % 4 * 2, seed % 3 == 0 ? 0 : 64 * KIB);
        for (uint32_t round = 0; round < 1000; round++) {
            uint32_t choice = draw(model, 1000), i = 0;
            while (choice >= actions[i].per_mille) choice -= actions[i++].per_mille;
            actions[i].run(model);
            arena_reset(&model->action_arena);
        }
        act_end_transaction(model);
        miss_count += fragments_cache_totals(model->table.fragments).miss_count;
        spilled_count += model->spilled_count;
        model_close(model);
    }
    cr_assert_gt(miss_count, 20 * seed_count);
    cr_assert_gt(spilled_count, 5 * seed_count);
}

/* Returns a table whose rows have the even ids, and are all cold. */
static struct model *cold_model(void) {
    struct model *model = model_open(1, ROWS_MAX, MIB);
    for (uint32_t id = 0; id < ROWS_MAX; id += 2)
        apply(model, id, version_new(model, id, (int32_t)id / 10));
    model->world->timestamp = model->now;
    flush(model);
    evict_all(model);
    cr_assert_eq(fragment_resident_count(model->table.fragment), 0);
    return model;
}

/* Counts the uses of blocks, including cached ones. */
static uint64_t block_uses(const struct model *model) {
    const struct block_cache_counters *counters = block_cache_counters(model->world->lsm->cache);
    return counters->hit_count + counters->miss_count;
}

Test(fragment_cache, a_hot_key_uses_no_block_and_gets_a_second_chance) {
    struct model *model = cold_model();
    load(model, 100);
    load(model, 200);
    const uint64_t uses = block_uses(model);
    cr_assert_gt(uses, 0);
    for (uint32_t turn = 0; turn < 3; turn++) {
        struct fragment_eviction hand = {.resume = buffer_of(&model->action_arena), .budget = 100};
        cr_assert(fragment_evict(model->table.fragment, &hand));
        load(model, 100);
    }
    cr_assert_eq(block_uses(model), uses);
    cr_assert_eq(fragment_resident_count(model->table.fragment), 1);
    model_close(model);
}

Test(fragment_cache, a_hot_range_uses_no_block) {
    for (uint32_t variant = 0; variant < 4; variant++) {
        struct model *model = cold_model();
        const uint32_t index = variant / 2;
        const struct fragment_scan scan = {.fragment = model->table.fragment,
                                           .index = index,
                                           .direction = variant % 2 ? SCAN_BACKWARD : SCAN_FORWARD,
                                           .lower = entry_of(model, index, 200),
                                           .upper = entry_of(model, index, 240),
                                           .view = version_view_newest()};
        for (uint32_t i = 0; i < 4; i++) {
            scan_check(model, scan, CALM);
            tree_world_run(model->world, 0);
        }
        const uint64_t uses = block_uses(model);
        scan_check(model, scan, CALM);
        if (index == 0) load(model, 201); /* The range proves that this key is absent. */
        cr_assert_eq(block_uses(model), uses, "variant %u", variant);
        cr_assert_eq(fragment_resident_count(model->table.fragment), 21 + 2);
        model_close(model);
    }
}

Test(fragment_cache, a_long_scan_loads_nothing) {
    struct model *model = cold_model();
    struct fragment_scan scan = {.fragment = model->table.fragment,
                                 .range_flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE,
                                 .is_long = true,
                                 .view = version_view_newest()};
    for (; scan.index < 3; scan.index++) scan_check(model, scan, CALM);
    cr_assert_eq(fragment_resident_count(model->table.fragment), 0);
    model_close(model);
}

Test(fragment_cache, a_repeated_long_scan_is_cached_if_it_is_small_enough) {
    for (uint32_t variant = 0; variant < 4; variant++) {
        struct model *model = cold_model();
        const bool fits = variant % 2;
        if (!fits) ghost_list_open(&model->ghosts, &model->table.arena, 32 * KIB);
        const struct fragment_scan scan = {.fragment = model->table.fragment,
                                           .index = variant / 2,
                                           .range_flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE,
                                           .is_long = true,
                                           .ghosts = &model->ghosts,
                                           .view = version_view_newest()};
        scan_check(model, scan, CALM);
        cr_assert_eq(fragment_resident_count(model->table.fragment), 0);
        for (uint32_t i = 0; i < 2; i++) scan_check(model, scan, CALM);
        /* A batch of a few rows may be judged wrongly by chance. */
        const uint64_t percent = fragment_resident_count(model->table.fragment) * 200 / ROWS_MAX;
        cr_assert(fits ? percent >= 95 : percent <= 5, "variant %u: %u", variant,
                  (unsigned)percent);
        model_close(model);
    }
}

Test(fragment_cache, the_first_eviction_waits_for_the_flush_of_freed_tombstones) {
    struct model *model = model_open(1, 2, MIB);
    for (uint32_t id = 0; id < 2; id++) apply(model, id, version_new(model, id, 1));
    flush(model);
    apply(model, 0, &(struct model_version){0});
    model->world->timestamp = model->now;
    collect(model);
    evict_all(model);
    cr_assert_eq(fragment_resident_count(model->table.fragment), 1);
    flush(model);
    evict_all(model);
    cr_assert_eq(fragment_resident_count(model->table.fragment), 0);
    act_verify(model);
    model_close(model);
}

/* Returns how many entries a scan examines to find the first row. */
static uint32_t queue_head_cost(struct model *model) {
    const struct fragment_scan scan = {.fragment = model->table.fragment,
                                       .range_flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE,
                                       .is_long = true,
                                       .view = version_view_newest()};
    struct fragment_row row;
    struct fragment_batch batch = {
        .rows = &row, .row_capacity = 1, .examine_max = ROWS_MAX, .arena = &model->action_arena};
    while (fragment_scan_next(&scan, &batch) == SCAN_MUST_READ)
        tree_world_await_blocks(model->world);
    return batch.examined;
}

Test(fragment_cache, scans_rid_the_head_of_a_queue_of_its_tombstones) {
    enum { TAKEN = 16 };
    struct model *model = cold_model();
    for (uint32_t i = 0; i < TAKEN; i++) apply(model, 2 * i, &(struct model_version){0});
    model->world->timestamp = model->now;
    for (uint32_t i = 0; i < TAKEN; i++) collect(model);
    cr_assert(!lsm_buffer_is_empty(model->world->tree));
    for (uint32_t i = 0; i < 100; i++) cr_assert_eq(queue_head_cost(model), TAKEN + 1);
    tree_world_run(model->world, 0);
    cr_assert(lsm_buffer_is_empty(model->world->tree));
    evict_all(model);
    for (uint32_t i = 0; i < 100; i++) (void)queue_head_cost(model);
    tree_world_run(model->world, 1000000);
    cr_assert_eq(queue_head_cost(model), 1);
    model_close(model);
}

/* A peer that has purged the rows of ceded buckets sends such a patch (R13). */
Test(fragment_cache, a_repair_restores_the_resident_rows_that_its_patch_lacks) {
    struct model *model = model_open(1, 40, MIB);
    struct fragment *fragment = model->table.fragment;
    for (uint32_t id = 0; id < model->id_count; id++) apply(model, id, version_new(model, id, 1));
    model->world->timestamp = model->now;
    lsm_space_drop(model->world->tree, fragment->indexes[0].space); /* The files lose all rows. */
    fragment->indexes[0].space = lsm_space_create(model->world->tree);
    struct fragment_patching patching = {.hole = &(struct lsm_hole){0},
                                         .resume = buffer_of(&model->action_arena),
                                         .position = model->now};
    enum status status = STATUS_OK;
    while (has_waited(model, status) || status == STATUS_OK)
        status = fragment_apply_patch(fragment, &patching, 7, &model->table.scratch);
    flush(model);
    evict_all(model);
    act_verify(model);
    all_rows_check(model);
    model_close(model);
}

/* Applies an empty patch to a table whose files have lost all rows. Returns the first status. */
static enum status repair_one_step(struct model *model, uint32_t budget) {
    struct fragment *fragment = model->table.fragment;
    lsm_space_drop(model->world->tree, fragment->indexes[0].space);
    fragment->indexes[0].space = lsm_space_create(model->world->tree);
    struct fragment_patching patching = {.hole = &(struct lsm_hole){0},
                                         .resume = buffer_of(&model->action_arena),
                                         .position = model->now};
    return fragment_apply_patch(fragment, &patching, budget, &model->table.scratch);
}

Test(fragment_cache, a_restored_row_is_not_evicted_before_its_flush) {
    struct model *model = cold_model();
    load(model, 100);
    cr_assert_eq(repair_one_step(model, 10), STATUS_END);
    evict_all(model);
    cr_assert_eq(fragment_resident_count(model->table.fragment), 1);
    flush(model);
    evict_all(model);
    cr_assert_eq(fragment_resident_count(model->table.fragment), 0);
    model_close(model);
}
